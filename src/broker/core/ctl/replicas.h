/* What is asked of one partition's replicas: a new ISR by its leader (AlterPartition), other brokers by an
 * administrator (KIP-455), a log directory by the broker that has it (KIP-858). A request may name a
 * partition once: the image does not show what was put before. */
#ifndef MOLDAU_REPLICAS_H
#define MOLDAU_REPLICAS_H

#include "ctl/elect.h"

struct kp_alter_partition_request_partition_data;
/* The leader, a registered broker at its epoch, proposes an ISR. 0: out is how the partition stands now.
 * Errors as in Kafka; with ERR_NEW_LEADER_ELECTED the change came about, and somebody else leads. */
int ctl_alter_partition(const struct elect *e, const struct image_topic *t, int32_t broker,
                        const struct kp_alter_partition_request_partition_data *q, struct ctl_records *rs,
                        struct elect_state *out) MUST_USE;

/* The partition moves to these replicas, at once if they are in sync. resize: their number may change. */
int ctl_move_replicas(const struct elect *e, const struct image_topic *t, int32_t index, const int32_t *ids,
                      int32_t n, bool resize, struct ctl_records *rs, struct strbuf *why) MUST_USE;
/* Back to where it was before a move. ERR_NO_REASSIGNMENT_IN_PROGRESS: there is none. */
int ctl_cancel_move(const struct elect *e, const struct image_topic *t, int32_t index, struct ctl_records *rs,
                    struct strbuf *why) MUST_USE;

/* The replica on this broker lies in dir. If the broker has no such directory any more, the replica is lost
 * with it. ERR_NOT_LEADER_OR_FOLLOWER: there is no replica on it. */
int ctl_replica_dir(const struct elect *e, const struct image_topic *t, int32_t index, int32_t broker,
                    struct uuid dir, struct ctl_records *rs) MUST_USE;

#endif
