/* From what members read to who shall have what (the target), and each member's way there. */
#include "grp/grp_consumer.h"
#include "base/grow.h"

#include <stdlib.h>

/* ---- a member's next step ---- */
static bool still_owns(const struct grp_owned *owned, const struct grp_tps *revoking)
{
    if (!owned->told) return true;
    for (size_t i = 0; i < owned->tps.n; i++)
        if (grp_tps_find(revoking, &owned->tps.v[i])) return true;
    return false;
}
/* Every partition of the target and of what m has goes to one of: kept, to be given up, new, still another's.
 */
static int next_assignment(struct grp_group *g, struct grp_reader *m, int32_t epoch,
                           const struct grp_owned *owned)
{
    size_t most = m->assigned.n + m->target.n + 1, kept_n = 0, gives_n = 0, new_n = 0;
    struct grp_tp *kept = xcalloc(most, sizeof *kept), *gives = xcalloc(most, sizeof *gives);
    struct grp_tp *more = xcalloc(most, sizeof *more);
    bool waits = false;
    for (size_t i = 0; i < m->assigned.n; i++) {
        const struct grp_tp *tp = &m->assigned.v[i];
        if (grp_tps_find(&m->target, tp)) kept[kept_n++] = *tp;
        else gives[gives_n++] = *tp;
    }
    for (size_t i = 0; i < m->target.n; i++) {
        const struct grp_tp *tp = &m->target.v[i];
        if (grp_tps_find(&m->assigned, tp)) continue;
        if (grp_owner_of(g, tp)) waits = true;
        else more[new_n++] = *tp;
    }
    struct grp_tps revoking = grp_tps_of(gives, gives_n);
    int did = kept_n != m->assigned.n ? GRP_MOVED | GRP_REASSIGNED : 0;
    m->previous_epoch = m->epoch;
    if (revoking.n && still_owns(owned, &revoking)) {
        m->place = GRP_PLACE_REVOKING;
        m->epoch = epoch;
    } else {
        m->place = waits ? GRP_PLACE_WAITING : GRP_PLACE_STABLE;
        m->epoch = g->consumer->assignment_epoch;
        if (new_n) did = GRP_MOVED | GRP_REASSIGNED;
        for (size_t i = 0; i < new_n; i++) {
            more[i].epoch = m->epoch;
            kept[kept_n++] = more[i];
        }
        revoking.n = 0;
    }
    free(more);
    grp_reader_hold(g, m, grp_tps_of(kept, kept_n), revoking);
    return did;
}
int grp_reconcile(struct grp_group *g, struct grp_reader *m, const struct grp_owned *owned)
{
    int32_t target = g->consumer->assignment_epoch, epoch = m->epoch, previous = m->previous_epoch;
    enum grp_place place = m->place;
    size_t revoking = m->revoking.n;
    int did;
    if (m->place == GRP_PLACE_STABLE && m->epoch == target) return 0;
    if (m->place == GRP_PLACE_REVOKING) {
        if (still_owns(owned, &m->revoking)) return 0;
        did = next_assignment(g, m, m->epoch + 1, owned);
    } else did = next_assignment(g, m, m->epoch, owned);
    if (m->epoch != epoch || m->previous_epoch != previous || m->place != place || m->revoking.n != revoking)
        did |= GRP_MOVED;
    return did;
}

/* ---- the target ---- */
/* What is read, in the order of the ids; members name topics by their place in it. */
struct reads {
    struct assign_topic *v;
    size_t n;
};
static int by_id(const void *a, const void *b)
{
    return memcmp(((const struct assign_topic *)a)->id.b, ((const struct assign_topic *)b)->id.b,
                  sizeof(struct uuid));
}
static struct reads read_topics(const struct grp_ctx *c, const struct grp_group *g)
{
    struct reads r = {xcalloc(g->topics.map.n + 1, sizeof *r.v), 0};
    MAP_FOREACH(it, struct grp_name, x, &g->topics.map)
    {
        struct grp_topic t;
        if (grp_topic_by_name(c->ev->world, x->name, &t))
            r.v[r.n++] = (struct assign_topic){t.id, t.partitions};
    }
    qsort(r.v, r.n, sizeof *r.v, by_id);
    return r;
}
static int by_number(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    return (x > y) - (x < y);
}
static size_t add_topics(const struct grp_ctx *c, const struct reads *r, const struct slice *names, size_t n,
                         uint32_t *to)
{
    size_t out = 0;
    for (size_t i = 0; i < n; i++) {
        struct grp_topic t;
        if (!grp_topic_by_name(c->ev->world, names[i], &t)) continue;
        const struct assign_topic key = {.id = t.id},
                                  *at = r->n ? bsearch(&key, r->v, r->n, sizeof *r->v, by_id) : NULL;
        if (at) to[out++] = (uint32_t)(at - r->v);
    }
    return out;
}
/* The numbers of a member's topics, in the step's arena. */
static uint32_t *topics_of(const struct grp_ctx *c, const struct grp_group *g, const struct reads *r,
                           const struct grp_reader *m, size_t *n)
{
    const struct grp_regex *x = m->regex.p ? grp_regex_find(g, m->regex) : NULL;
    uint32_t *v = arena_zalloc(&c->e->arena, m->topics_n + (x ? x->topics_n : 0) + 1, sizeof *v);
    size_t all = add_topics(c, r, m->topics, m->topics_n, v), kept = 0;
    if (x) all += add_topics(c, r, x->topics, x->topics_n, v + all);
    qsort(v, all, sizeof *v, by_number);
    for (size_t i = 0; i < all; i++)
        if (!kept || v[kept - 1] != v[i]) v[kept++] = v[i];
    *n = kept;
    return v;
}

/* The assignor that most members ask for; the first of the settings if none does. */
enum grp_assignor grp_assignor_of(const struct grp_shard *s, const struct grp_group *g)
{
    size_t votes[GRP_ASSIGNORS_N] = {0};
    enum grp_assignor best = s->config.assignors[0];
    LIST_FOREACH(l, &g->consumer->members)
    {
        int a = grp_assignor_find(&s->config, LIST_ENTRY(l, struct grp_reader, in_group)->assignor);
        if (a >= 0) votes[a]++;
    }
    for (int i = 0; i < GRP_ASSIGNORS_N; i++)
        if (votes[i] > votes[best]) best = (enum grp_assignor)i;
    return best;
}

/* Returns whether any member has another target now. */
static bool run_assignor(struct grp_ctx *c, struct grp_group *g)
{
    struct grp_consumer *k = g->consumer;
    struct assign_member *v = xcalloc(k->members_n + 1, sizeof *v);
    struct grp_reader **who = xcalloc(k->members_n + 1, sizeof(struct grp_reader *));
    struct reads r = read_topics(c, g);
    const uint32_t *topics = NULL;
    size_t n = 0, topics_n = 0, subscriptions_n = 0, partitions_n = 0;
    bool changed = false, uniform = grp_assignor_of(c->s, g) == GRP_UNIFORM;
    LIST_FOREACH(l, &k->members)
    {
        struct grp_reader *m = who[n] = LIST_ENTRY(l, struct grp_reader, in_group);
        if (!grp_reads_alike(n ? who[n - 1] : NULL, m)) {
            topics = topics_of(c, g, &r, m, &topics_n);
            subscriptions_n++;
        }
        v[n++] = (struct assign_member){.id = m->id,
                                        .instance_id = m->instance_id,
                                        .topics = topics,
                                        .topics_n = topics_n,
                                        .has = &m->target};
    }
    if (uniform) grp_assign_uniform(&c->e->arena, v, n, r.v, r.n);
    else grp_assign_range(&c->e->arena, v, n, r.v, r.n);
    for (size_t i = 0; i < n; i++) {
        partitions_n += v[i].gets.n;
        if (grp_tps_equal(&who[i]->target, &v[i].gets)) continue;
        grp_tps_set(&who[i]->target, &v[i].gets);
        grp_dirty(g, who[i], DIRTY_TARGET);
        changed = true;
    }
    k->even =
        uniform && subscriptions_n == 1 ? (struct grp_even){k->epoch, n, partitions_n} : (struct grp_even){0};
    free(r.v);
    free(v);
    free(who);
    return changed;
}

static void note_assigned(const struct grp_ctx *c, struct grp_consumer *k)
{
    k->assignment_epoch = k->epoch;
    k->assigned_ms = c->now_ms;
    k->dirty |= DIRTY_ASSIGNMENT;
}

void grp_assign_target(struct grp_ctx *c, struct grp_group *g)
{
    run_assignor(c, g);
    note_assigned(c, g->consumer);
}

static bool is_only_news(const struct grp_ctx *c, const struct grp_consumer *k, const struct grp_reader *m)
{
    if (!k->even.members_n || k->even.epoch != k->epoch || k->members_n != k->even.members_n + 1)
        return false;
    if (!c->ev->world || c->ev->world->version != k->version) return false;
    return k->members.prev == &m->in_group && !m->target.n && !m->assignor.p &&
           grp_reads_alike(LIST_ENTRY(m->in_group.prev, struct grp_reader, in_group), m);
}

bool grp_assign_newcomer(struct grp_ctx *c, struct grp_group *g, struct grp_reader *m)
{
    struct grp_consumer *k = g->consumer;
    if (!is_only_news(c, k, m)) return false;
    size_t share = k->even.partitions_n / k->members_n, larger_n = k->even.partitions_n % k->members_n, n = 0;
    struct grp_tp *taken = xcalloc(share + 1, sizeof *taken);
    /* The oldest members have the larger shares, and each keeps its first partitions. */
    for (struct list *l = k->members.next; n < share && l != &m->in_group; l = l->next) {
        struct grp_reader *old = LIST_ENTRY(l, struct grp_reader, in_group);
        bool larger = larger_n && old->target.n > share;
        larger_n -= larger;
        while (old->target.n > share + larger && n < share) {
            taken[n++] = old->target.v[--old->target.n];
            grp_dirty(g, old, DIRTY_TARGET);
        }
    }
    grp_tps_free(&m->target);
    m->target = grp_tps_of(taken, n);
    if (n) grp_dirty(g, m, DIRTY_TARGET);
    k->even.epoch = ++k->epoch;
    k->even.members_n++;
    k->dirty |= DIRTY_EPOCH;
    note_assigned(c, k);
    VERIFY(!run_assignor(c, g));
    return true;
}
