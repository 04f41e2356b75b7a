/* Copies that are slowed, so that a reassignment leaves room for clients: leader. and
 * follower.replication.throttled.rate for the replicas that a topic's *.replication.throttled.replicas name
 * (KIP-73). Repairs are paced in the same way. Replicas in sync are never slowed. All shards share a broker's
 * rate: shard 0 counts, and tells the others until when it is used up. */
#ifndef MOLDAU_THROTTLE_H
#define MOLDAU_THROTTLE_H

#include "broker/broker.h"

/* A partition has new settings or replicas. */
void throttle_configure(struct broker *b, struct part *p);
/* The rates may be others. */
void throttle_changed(struct broker *b);
/* How many throttled partitions one fetch may ask for while they are behind. */
int64_t throttle_parts_per_fetch(const struct broker *b);
/* Whether its copies wait now; *until_ns: how long. */
bool throttle_holds(const struct broker *b, const struct part *p, enum throttle_side side, int64_t *until_ns);
/* So many bytes of p were sent or came. */
void throttle_count(struct broker *b, const struct part *p, enum throttle_side side, int64_t bytes);

#endif
