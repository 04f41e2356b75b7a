/* Further kinds of groups. Each keeps its members in a struct of its own (g->of_kind), while the classic
 * fields of the group say Empty. Offsets, writes and timers are common to all. Private to
 * src/broker/core/grp. */
#ifndef MOLDAU_GRP_KIND_H
#define MOLDAU_GRP_KIND_H

#include "grp/grp_int.h"

struct grp_kind {
    const char *name; /* the group's type and protocol type in ListGroups */
    const char *(*state)(const struct grp_group *g);
    size_t (*members)(const struct grp_group *g);
    /* The log was read to its end: sessions begin. */
    void (*loaded)(struct grp_ctx *c, struct grp_group *g);
    void (*timer)(struct grp_ctx *c, struct grp_timer *t); /* of kind GRP_TIMER_KIND */
    /* Makes every member's session end at mono_ms. */
    void (*expire)(struct grp_shard *s, struct grp_group *g, int64_t mono_ms);
    /* The outcome of a write with records of the group. */
    void (*logged)(struct grp_ctx *c, struct grp_group *g, uint64_t token, int error);
    /* Writes the tombstones of a group without members. */
    void (*tombstones)(struct grp_ctx *c, struct grp_group *g);
    /* Cancels its timers and frees g->of_kind. */
    void (*release)(struct grp_shard *s, struct grp_group *g);
    /* As grp_consumer_commit_error and grp_consumer_had. NULL: the kind has no committed offsets, and its
     * groups never expire. */
    int (*commit_error)(const struct grp_group *g, struct slice member_id, struct slice instance_id,
                        int32_t epoch, bool transactional);
    bool (*had)(const struct grp_group *g, struct slice member_id, int32_t epoch, struct slice topic,
                int32_t partition);
};
/* Makes g a group of this kind, and forgets any members that it had as another. Its offsets stay. */
void grp_become(struct grp_shard *s, struct grp_group *g, const struct grp_kind *kind, void *of_kind);
static inline bool grp_has_offsets(const struct grp_group *g)
{
    return !g->kind || g->kind->commit_error;
}

/* The handler of a GRP_REQUEST. */
struct grp_api {
    void (*handle)(struct grp_ctx *c); /* of c->ev->waiter->in */
    /* The response if the coordinator is not here, or its write fails. */
    void *(*refusal)(struct arena *a, const void *in, int16_t error);
};

#endif
