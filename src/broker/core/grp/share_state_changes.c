/* Which partitions of a share group have state at a share coordinator.
 *
 *   unknown --state_ops_begin--> pending --initialized--> ready
 *      ^------- deleted --------+  ^----state_ops_begin-----+
 *
 * A pending partition may or may not have state. Either state operation can be repeated. */
#include "conf/conf.h"
#include "grp/share_int.h"

#define HEARTBEAT_STATE_OPS_MAX 1000
#define RETRY_MS 1000
#define FORGOTTEN (-1)

/* Share coordinators drop the state of deleted topics by themselves. */
static void partitions_prune(const struct grp_ctx *c, struct share_group *k)
{
    struct grp_tps *s = &k->partitions;
    struct grp_topic t;
    size_t kept = 0;
    for (size_t i = 0; i < s->n; i++)
        if (s->v[i].epoch != FORGOTTEN && grp_topic_by_id(c->ev->world, s->v[i].topic, &t))
            s->v[kept++] = s->v[i];
    k->partitions_dirty |= kept < s->n;
    s->n = kept;
}

static struct grp_state_ops *state_ops_new(const struct grp_ctx *c, const struct grp_group *g, size_t room)
{
    struct arena *a = c->ev->waiter->arena;
    struct grp_state_ops *x = arena_zalloc(a, 1, sizeof *x);
    x->group = arena_slice_dup(a, g->id);
    x->v = arena_zalloc(a, room, sizeof *x->v);
    return x;
}

static void state_ops_begin(struct grp_ctx *c, struct share_group *k, struct grp_state_ops *x)
{
    size_t n = k->partitions.n;
    k->partitions.v = xrealloc(k->partitions.v, (n + x->n + 1) * sizeof *k->partitions.v);
    for (size_t i = 0; i < x->n; i++) {
        struct grp_tp *tp = grp_tps_find(&k->partitions, &x->v[i].tp);
        if (!tp) tp = &k->partitions.v[n++];
        *tp = (struct grp_tp){x->v[i].tp.topic, x->v[i].tp.partition,
                              x->v[i].tp.epoch == SHARE_ADDED ? SHARE_ADDED : SHARE_PENDING};
    }
    k->partitions = grp_tps_of(k->partitions.v, n);
    k->partitions_dirty = true;
    k->version = 0;
    k->busy_ms = c->mono_ms + conf_i64(c->ev->world->conf, CONF_GROUP_SHARE_INITIALIZE_RETRY_INTERVAL_MS);
    x->state_epoch = k->epoch;
    c->ev->waiter->state_ops = x;
}

void share_state_ops_end(struct grp_ctx *c, struct grp_group *g)
{
    struct share_group *k = g->of_kind;
    const struct grp_state_ops *x = c->ev->waiter->state_ops;
    bool any = false;
    k->busy_ms = k->retry_ms = 0;
    for (size_t i = 0; i < x->n; i++) {
        struct grp_tp *tp = grp_tps_find(&k->partitions, &x->v[i].tp);
        bool failed = x->v[i].error && x->v[i].error != KERR_FENCED_STATE_EPOCH; /* it has newer state */
        if (failed) k->retry_ms = c->mono_ms + RETRY_MS;
        if (failed || !tp) continue;
        tp->epoch = x->deletes ? FORGOTTEN : SHARE_READY;
        any = true;
    }
    partitions_prune(c, k);
    if (!any) return;
    k->partitions_dirty = true;
    k->version = 0;
    /* A heartbeat's partitions can join an epoch that has not been assigned yet. */
    bool waits =
        c->ev->waiter->api == &grp_share_heartbeat && k->assigned_ms && k->assignment_epoch != k->epoch;
    if (!waits) share_next_epoch(k);
}

static int tp_topic_cmp(const void *id, const void *tp)
{
    return memcmp(id, &((const struct grp_tp *)tp)->topic, sizeof(struct uuid));
}

static bool topic_is_known(const struct share_group *k, struct uuid id)
{
    return k->partitions.n &&
           bsearch(&id, k->partitions.v, k->partitions.n, sizeof *k->partitions.v, tp_topic_cmp);
}

/* The partitions that did not fit into the first state operations for a topic must not pass for added ones
 * later. */
static void partitions_note_rest(struct share_group *k, const struct grp_topic *t, int32_t from)
{
    size_t n = k->partitions.n;
    k->partitions.v =
        xrealloc(k->partitions.v, (n + (size_t)(t->partitions - from)) * sizeof *k->partitions.v);
    for (int32_t p = from; p < t->partitions; p++)
        k->partitions.v[n++] = (struct grp_tp){t->id, p, SHARE_PENDING};
    k->partitions = grp_tps_of(k->partitions.v, n);
}

bool share_state_ops_for_topics(struct grp_ctx *c, struct grp_group *g)
{
    struct share_group *k = g->of_kind;
    if (k->version == c->ev->world->version) return false;
    struct grp_state_ops *x = state_ops_new(c, g, HEARTBEAT_STATE_OPS_MAX);
    struct grp_topic cut = {0};
    int32_t cut_at = 0;
    partitions_prune(c, k);
    MAP_FOREACH(it, struct grp_name, name, &g->topics.map)
    {
        struct grp_topic t;
        if (!grp_topic_by_name(c->ev->world, name->name, &t)) continue;
        bool known = topic_is_known(k, t.id);
        int32_t p = 0;
        for (; p < t.partitions && x->n < HEARTBEAT_STATE_OPS_MAX; p++) {
            struct grp_tp key = {t.id, p, known ? SHARE_ADDED : SHARE_PENDING};
            const struct grp_tp *tp = grp_tps_find(&k->partitions, &key);
            if (tp) key.epoch = tp->epoch;
            if (key.epoch != SHARE_READY)
                x->v[x->n++] = (struct grp_state_op){.tp = key,
                                                     .start_offset = key.epoch == SHARE_ADDED ? 0 : -1,
                                                     .keeps_progress = key.epoch == SHARE_ADDED};
        }
        if (!known && p && p < t.partitions) cut = t, cut_at = p;
    }
    k->version = x->n ? 0 : c->ev->world->version;
    if (!x->n || c->ev->waiter->state_ops || c->mono_ms < max_i64(k->busy_ms, k->retry_ms)) return false;
    state_ops_begin(c, k, x);
    if (cut_at) partitions_note_rest(k, &cut, cut_at);
    return true;
}

/* ---- administrators ---- */
static int topic_cmp(const void *id, const void *state_op)
{
    return memcmp(id, &((const struct grp_state_op *)state_op)->tp.topic, sizeof(struct uuid));
}

/* of: the topics, or NULL for all. */
static struct grp_state_ops *deletions(const struct grp_ctx *c, const struct grp_group *g,
                                       const struct grp_state_ops *of)
{
    const struct share_group *k = g->of_kind;
    struct grp_state_ops *x = state_ops_new(c, g, k->partitions.n);
    x->deletes = true;
    for (size_t i = 0; i < k->partitions.n; i++)
        if (!of || bsearch(&k->partitions.v[i].topic, of->v, of->n, sizeof *of->v, topic_cmp))
            x->v[x->n++].tp = k->partitions.v[i];
    return x;
}

int16_t share_before_delete(struct grp_ctx *c, struct grp_group *g)
{
    struct share_group *k = g->of_kind;
    const struct grp_state_ops *done = c->ev->waiter->state_ops;
    if (done && done->done && slice_eq(done->group, g->id)) share_state_ops_end(c, g);
    if (!grp_is_empty(g)) return KERR_NON_EMPTY_GROUP;
    partitions_prune(c, k);
    if (!k->partitions.n) return KERR_NONE;
    if (!done && c->mono_ms >= k->busy_ms) state_ops_begin(c, k, deletions(c, g, NULL));
    share_log(c, g, NULL);
    return KERR_COORDINATOR_NOT_AVAILABLE;
}

static void *outcome_new(struct arena *a, const void *in, int16_t error)
{
    struct grp_share_outcome *r = arena_zalloc(a, 1, sizeof *r);
    (void)in;
    r->error = error;
    return r;
}

static int16_t offsets_begin(struct grp_ctx *c, struct grp_group *g, const struct grp_state_ops *asked)
{
    struct share_group *k = g->of_kind;
    if (!grp_is_empty(g)) return KERR_NON_EMPTY_GROUP;
    if (c->mono_ms < k->busy_ms) return KERR_COORDINATOR_LOAD_IN_PROGRESS;
    struct grp_state_ops *x = asked->deletes ? deletions(c, g, asked) : state_ops_new(c, g, asked->n);
    for (size_t i = 0; !asked->deletes && i < asked->n; i++) x->v[x->n++] = asked->v[i];
    share_next_epoch(k); /* fences leaders that still have the old state */
    state_ops_begin(c, k, x);
    return KERR_NONE;
}

static void offsets(struct grp_ctx *c)
{
    struct grp_waiter *w = c->ev->waiter;
    const struct grp_state_ops *asked = w->in;
    struct grp_share_outcome *r = outcome_new(w->arena, NULL, KERR_NONE);
    if (!asked->deletes && !w->state_ops && !grp_find(c->s, asked->group))
        share_group_make(c, NULL, asked->group);
    struct grp_group *g = share_group_find(c, asked->group, &r->why);
    if (!g) r->error = KERR_GROUP_ID_NOT_FOUND;
    else if (w->state_ops) share_state_ops_end(c, g);
    else r->error = offsets_begin(c, g, asked);
    if (g) share_log(c, g, NULL);
    grp_write_end(c, w, r);
}
const struct grp_api grp_share_offsets = {.handle = offsets, .refusal = outcome_new};

static void partitions(struct grp_ctx *c)
{
    struct grp_waiter *w = c->ev->waiter;
    struct grp_share_outcome *r = outcome_new(w->arena, NULL, KERR_NONE);
    const struct grp_group *g = grp_find(c->s, *(const struct slice *)w->in);
    if (g && g->kind == &share_kind) {
        const struct grp_tps *all = &((const struct share_group *)g->of_kind)->partitions;
        r->partitions.v = arena_zalloc(w->arena, all->n, sizeof *all->v);
        for (size_t i = 0; i < all->n; i++) r->partitions.v[r->partitions.n++] = all->v[i];
    }
    grp_reply(c, w, r);
}
const struct grp_api grp_share_partitions = {.handle = partitions, .refusal = outcome_new};
