/* The numbered invariants of grp.c, grp_group.c and grp_consumer.h, checked after each step under VERIFY. */
#include "grp/grp_consumer.h"

#ifdef MOLDAU_VERIFY
#define ENTRIES_PER_STEP 32 /* on average: a large shard is checked less often */

static void check_members(const struct grp_shard *s, const struct grp_group *g)
{
    size_t members = 0, joins = 0, syncs = 0, pending = 0;
    LIST_FOREACH(l, &g->members)
    {
        const struct grp_member *m = LIST_ENTRY(l, struct grp_member, in_group);
        members++;
        joins += m->join != NULL;
        syncs += m->pending_sync;
        ASSERT(grp_member_find(g, m->id) == m); /* grp_group.c 2, 5 */
        ASSERT(!m->instance_id.p || grp_static_find(g, m->instance_id) == m);
        ASSERT(!grp_pending_find(g, m->id));
        for (size_t i = 0; i < m->protocols_n; i++) ASSERT(grp_offers(g, m->protocols[i].name) > 0);
        ASSERT(!m->join || m->join != m->sync || m->join == &s->nobody); /* grp.c 2 */
    }
    LIST_FOREACH(l, &g->pending)
    {
        const struct grp_pending *p = LIST_ENTRY(l, struct grp_pending, in_group);
        pending++;
        ASSERT(grp_pending_find(g, p->id) == p);
    }
    ASSERT(joins == g->joins); /* grp_group.c 1 */
    ASSERT(syncs == g->syncs_pending);
    ASSERT(members == g->members_n);
    ASSERT(members == g->by_id.n);
    ASSERT(pending == g->pending_n);
}

/* grp_consumer.h 1 */
static void check_owners(const struct grp_group *g)
{
    ASSERT(g->consumer->members_n == g->consumer->by_id.n);
    MAP_FOREACH(it, struct grp_owner, o, &g->consumer->owners)
    {
        ASSERT(grp_reader_find(g, o->member->id) == o->member);
        ASSERT(grp_tps_find(&o->member->assigned, &o->tp) || grp_tps_find(&o->member->revoking, &o->tp));
    }
}

static void check_op(const struct grp_shard *s, const struct grp_op *op)
{
    ASSERT(op->token <= s->token_next); /* grp.c 1 */
    for (size_t i = 0; i < op->groups_n; i++) ASSERT(op->groups[i]->refs > 0);
    LIST_FOREACH(l, &op->changes) /* grp.c 3 */
    ASSERT(list_linked(&LIST_ENTRY(l, struct grp_change, of_op)->of_offset));
}

void grp_check(struct grp_shard *s)
{
    if (s->state != GRP_ACTIVE || s->check_in-- > 0) return;
    uint64_t before = steps_walked;
    LIST_FOREACH(l, &s->ops) check_op(s, LIST_ENTRY(l, struct grp_op, link));
    MAP_FOREACH(it, struct grp_group, g, &s->groups)
    {
        check_members(s, g);
        if (g->consumer) check_owners(g);
    }
    s->check_in = (steps_walked - before) / ENTRIES_PER_STEP;
    steps_walked = before; /* tests count the steps of the work, not of its checks */
}
#endif
