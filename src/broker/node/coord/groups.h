/* Group coordinators: the cores of src/broker/core/grp in the shell of coord.h, one for each partition of
 * __consumer_offsets. */
#ifndef MOLDAU_GROUPS_H
#define MOLDAU_GROUPS_H

#include "coord/coord.h"
#include "metrics/tally.h"
#include "grp/grp.h"

#define GROUPS_TOPIC "__consumer_offsets"

extern const struct coord_kind groups_kind;
/* Whether members may speak the protocol of KIP-848: the settings and group.version allow it. */
bool groups_serve_consumers(const struct broker *b);
/* The effective settings of a group. */
void groups_conf(const struct broker *b, struct slice group, struct conf_group *out);
void groups_topic_removed(struct broker *b, struct image_topic *t);
/* Ends the sessions of a group that this shard coordinates. Returns the number of members it had. */
size_t groups_expire(struct broker *b, struct slice group);
/* grp_positions for all groups that this shard coordinates. Returns false if some are still being loaded. */
bool groups_positions(struct broker *b, struct slice topic, grp_position_cb *cb, void *arg);
/* Drops the counters of groups that this shard has not had for offsets.retention.minutes. */
void groups_prune_counters(struct broker *b);
/* Settings changed at run time. */
void groups_configure(struct broker *b);

/* One request to the coordinator of one group; lives in the request's arena. */
struct group_call {
    struct coord_call c;
    struct grp_waiter waiter;
    struct grp_event ev;
    bool adds;       /* of GRP_TXN_OFFSET_COMMIT: its client leaves it to the broker to add the partition */
    int16_t refused; /* likewise: the transaction does not take it (Kafka's code), and c.response is NULL */
};
static inline void group_call_request(struct group_call *c, const struct grp_api *api, const void *in)
{
    c->ev.type = GRP_REQUEST;
    c->waiter.api = api;
    c->waiter.in = in;
}
/* Sends the call to the shard of group; c.done runs at home exactly once. A cancelled join or sync does not
 * wait for others; the member is still there. */
void group_call_send(struct req *r, struct group_call *c, struct slice group);
/* The same without a client's request, in this version of the API. */
void group_call_send_as(struct broker *b, int16_t version, struct group_call *c, int32_t partition);
void group_call_send_to(struct req *r, struct group_call *c, int32_t partition);

#endif
