/* A streams group's members, the tasks that they hold, and their way to the target assignment. */
#include "grp/streams_int.h"
#include "base/hash.h"
#include "conf/conf.h"

#include <stdlib.h>

#define MEMBER(l) LIST_ENTRY(l, struct streams_member, in_group)

void streams_conf(const struct grp_ctx *c, struct slice group, struct conf_group *out)
{
    const struct grp_world *w = c->ev->world;
    if (w) w->group_conf(w->arg, group, out);
    else *out = (struct conf_group){.streams_session_timeout_ms = 45000};
}

/* ---- held tasks: all copies of a task have the same hash ---- */

static uint64_t task_hash(const struct grp_group *g, const struct streams_task *t)
{
    return hash_u64(g->seed ^ ((uint64_t)t->sub << 32 | (uint32_t)t->partition));
}
static bool task_is(const void *value, const void *key)
{
    return value == key;
}
static bool task_blocks(const void *value, const void *key)
{
    const struct streams_task *held = value, *wanted = key;
    if (held->sub != wanted->sub || held->partition != wanted->partition || held->holder == wanted->holder)
        return false;
    return (held->role == STREAMS_ACTIVE && wanted->role == STREAMS_ACTIVE) ||
           slice_eq(held->holder->meta.process_id, wanted->holder->meta.process_id);
}

static void held_replace(struct grp_group *g, struct streams_member *m, struct streams_tasks *at,
                         struct streams_tasks with)
{
    struct streams_group *k = g->of_kind;
    for (size_t i = 0; i < at->n; i++) map_del(&k->held, task_hash(g, &at->v[i]), &at->v[i], task_is);
    streams_tasks_clear(at);
    *at = with;
    for (size_t i = 0; i < at->n; i++) {
        at->v[i].holder = m;
        map_put(&k->held, task_hash(g, &at->v[i]), &at->v[i]);
    }
}

void streams_member_hold(struct grp_group *g, struct streams_member *m, struct streams_tasks assigned,
                         struct streams_tasks revoking)
{
    held_replace(g, m, &m->assigned, assigned);
    held_replace(g, m, &m->revoking, revoking);
}

/* ---- members ---- */

static uint64_t id_hash(const struct grp_group *g, struct slice id)
{
    return hash_bytes(g->seed, id.p, id.n);
}
static bool id_eq(const void *value, const void *key)
{
    return slice_eq(((const struct streams_member *)value)->id, *(const struct slice *)key);
}
static bool instance_eq(const void *value, const void *key)
{
    return slice_eq(((const struct streams_member *)value)->meta.instance_id, *(const struct slice *)key);
}

struct streams_member *streams_member_find(const struct grp_group *g, struct slice id)
{
    const struct streams_group *k = streams_of(g);
    return k ? map_get(&k->by_id, id_hash(g, id), &id, id_eq) : NULL;
}

struct streams_member *streams_member_static(const struct grp_group *g, struct slice instance_id)
{
    const struct streams_group *k = streams_of(g);
    return k && instance_id.p ? map_get(&k->by_instance, id_hash(g, instance_id), &instance_id, instance_eq)
                              : NULL;
}

struct streams_member *streams_member_new(struct grp_group *g, struct slice id)
{
    struct streams_group *k = g->of_kind;
    struct streams_member *m = xcalloc(1, sizeof *m);
    m->id = grp_own(id);
    m->meta.topology_epoch = -1;
    m->place = STREAMS_STABLE;
    m->session = m->rebalance = (struct grp_timer){.kind = GRP_TIMER_KIND, .group = g, .owner = m};
    arena_init(&m->meta_arena);
    list_push_back(&k->members, &m->in_group);
    map_put(&k->by_id, id_hash(g, id), m);
    return m;
}

static void member_drop_meta(struct grp_group *g, struct streams_member *m)
{
    struct streams_group *k = g->of_kind;
    struct slice instance = m->meta.instance_id;
    if (streams_member_static(g, instance) == m)
        map_del(&k->by_instance, id_hash(g, instance), &instance, instance_eq);
    grp_disown(&m->meta_bytes);
    arena_fini(&m->meta_arena);
}

bool streams_member_describe(struct grp_group *g, struct streams_member *m,
                             const struct kp_streams_group_member_metadata_value *meta)
{
    struct streams_group *k = g->of_kind;
    struct kp_writer w;
    kp_writer_init(&w, 256);
    kp_streams_group_member_metadata_value_write(&w, 0, meta);
    bool differs = !slice_eq(kp_writer_slice(&w), m->meta_bytes);
    if (differs) {
        member_drop_meta(g, m);
        arena_init(&m->meta_arena);
        m->meta_bytes = grp_own(kp_writer_slice(&w));
        struct kp_reader r = kp_reader_of(m->meta_bytes);
        int rc = kp_streams_group_member_metadata_value_read(&r, &m->meta_arena, 0, &m->meta);
        ASSERT(rc == 0);
        if (m->meta.instance_id.p && !streams_member_static(g, m->meta.instance_id))
            map_put(&k->by_instance, id_hash(g, m->meta.instance_id), m);
    }
    kp_writer_fini(&w);
    return differs;
}

void streams_member_rename(struct grp_ctx *c, struct grp_group *g, struct streams_member *m, struct slice id)
{
    struct streams_group *k = g->of_kind;
    streams_log_gone(c, g, m->id);
    map_del(&k->by_id, id_hash(g, m->id), &m->id, id_eq);
    grp_replace(&m->id, id);
    map_put(&k->by_id, id_hash(g, id), m);
    m->epoch = m->previous_epoch = 0;
    streams_tasks_clear(&m->offsets);
    streams_tasks_clear(&m->end_offsets);
    streams_log_member(c, g, m);
    streams_log_target(c, g, m);
    streams_log_current(c, g, m);
}

void streams_member_free(struct grp_shard *s, struct grp_group *g, struct streams_member *m)
{
    struct streams_group *k = g->of_kind;
    grp_timer_cancel(s, &m->session);
    grp_timer_cancel(s, &m->rebalance);
    streams_member_hold(g, m, (struct streams_tasks){0}, (struct streams_tasks){0});
    streams_tasks_clear(&m->target);
    streams_tasks_clear(&m->offsets);
    streams_tasks_clear(&m->end_offsets);
    member_drop_meta(g, m);
    map_del(&k->by_id, id_hash(g, m->id), &m->id, id_eq);
    list_remove(&m->in_group);
    grp_disown(&m->target_record);
    grp_disown(&m->current_record);
    grp_disown(&m->id);
    free(m);
}

void streams_member_fence(struct grp_ctx *c, struct grp_group *g, struct streams_member *m)
{
    struct streams_group *k = g->of_kind;
    streams_log_gone(c, g, m->id);
    streams_member_free(c->s, g, m);
    k->epoch = streams_next_epoch(k->epoch);
    streams_log_epoch(c, g);
    if (k->by_id.n) return;
    k->assignment_epoch = k->epoch;
    k->assigned_ms = 0;
    streams_log_assignment_epoch(c, g);
    grp_disown(&k->shutdown_by);
    grp_timer_cancel(c->s, &k->delay);
    streams_subscribe(g);
}

/* ---- towards the target ---- */

void streams_retarget(struct grp_ctx *c, struct grp_group *g)
{
    struct streams_group *k = g->of_kind;
    struct streams_seat *seats = xcalloc(k->by_id.n, sizeof *seats), *seat = seats;
    LIST_FOREACH(l, &k->members)
    {
        const struct streams_member *m = MEMBER(l);
        *seat++ = (struct streams_seat){
            .process = m->meta.process_id, .before = &m->target, .offsets = &m->offsets};
    }
    if (k->topology->ready) streams_assign(k->topology, k->standbys, seats, k->by_id.n);
    seat = seats;
    LIST_FOREACH(l, &k->members)
    {
        struct streams_member *m = MEMBER(l);
        bool same = streams_tasks_equal(&m->target, &seat->after);
        streams_tasks_clear(&m->target);
        m->target = seat++->after;
        if (!same) streams_log_target(c, g, m);
    }
    free(seats);
    k->assignment_epoch = k->epoch;
    /* The empty assignment of a group that is not ready must not hold up its first real one. */
    k->assigned_ms = k->topology->ready ? c->now_ms : 0;
    streams_log_assignment_epoch(c, g);
}

/* A standby that is to become active is not revoked, so that the client keeps its stores open. */
static struct streams_tasks member_surplus(const struct streams_member *m)
{
    struct streams_tasks surplus = {0};
    for (size_t i = 0; i < m->assigned.n; i++) {
        const struct streams_task *t = &m->assigned.v[i];
        if (!streams_tasks_find(&m->target, t->role, t) && !streams_tasks_find(&m->target, STREAMS_ACTIVE, t))
            streams_tasks_add(&surplus, *t);
    }
    return surplus;
}

/* The part of its target that m may have now. While it revokes, it gets nothing new except the standbys of
 * its own active tasks. Returns whether that is all of it. */
static bool member_next(const struct grp_group *g, const struct streams_member *m, bool revokes,
                        struct streams_tasks *next)
{
    const struct streams_group *k = g->of_kind;
    bool all = true;
    for (size_t i = 0; i < m->target.n; i++) {
        struct streams_task t = m->target.v[i];
        t.epoch = k->assignment_epoch;
        t.holder = m;
        const struct streams_task *gets = streams_tasks_find(&m->assigned, t.role, &t);
        if (!gets && (!revokes || streams_tasks_find(&m->assigned, STREAMS_ACTIVE, &t)) &&
            !map_get(&k->held, task_hash(g, &t), &t, task_blocks))
            gets = &t;
        all &= gets != NULL;
        if (!gets && t.role == STREAMS_ACTIVE) gets = streams_tasks_find(&m->assigned, STREAMS_STANDBY, &t);
        if (gets) streams_tasks_add(next, *gets);
    }
    streams_tasks_sort(next);
    return all;
}

/* A member that missed the promotion of a task still runs it as a standby. */
static bool member_released(const struct streams_member *m, const struct streams_tasks *owned,
                            const struct streams_tasks *tasks)
{
    if (!owned || streams_tasks_common(owned, tasks)) return false;
    for (size_t i = 0; i < tasks->n; i++)
        if (streams_tasks_find(owned, STREAMS_STANDBY, &tasks->v[i]) &&
            !streams_tasks_find(&m->assigned, STREAMS_STANDBY, &tasks->v[i]))
            return false;
    return true;
}

static void member_watch_revocation(struct grp_ctx *c, struct streams_member *m)
{
    if (!m->revoking.n) grp_timer_cancel(c->s, &m->rebalance);
    else grp_timer_set(c->s, &m->rebalance, c->mono_ms + max_i64(m->meta.rebalance_timeout_ms, 1));
}

bool streams_reconcile(struct grp_ctx *c, struct grp_group *g, struct streams_member *m,
                       const struct streams_tasks *owned)
{
    const struct streams_group *k = g->of_kind;
    if (m->place == STREAMS_STABLE && m->epoch == k->assignment_epoch) return false;
    if (m->place == STREAMS_REVOKING && !member_released(m, owned, &m->revoking)) return false;
    struct streams_tasks revoking = member_surplus(m), next = {0};
    if (member_released(m, owned, &revoking)) streams_tasks_clear(&revoking);
    bool all = member_next(g, m, revoking.n > 0, &next), changed = !streams_tasks_equal(&next, &m->assigned);
    enum streams_place place = revoking.n ? STREAMS_REVOKING : all ? STREAMS_STABLE : STREAMS_WAITING;
    int32_t epoch = k->assignment_epoch;
    if (revoking.n) epoch = m->place == STREAMS_REVOKING ? streams_next_epoch(m->epoch) : m->epoch;
    streams_member_hold(g, m, next, revoking);
    if (!changed && place == m->place && epoch == m->epoch) return false;
    m->previous_epoch = m->epoch;
    m->epoch = epoch;
    m->place = place;
    member_watch_revocation(c, m);
    streams_log_current(c, g, m);
    return changed;
}

/* ---- the kind ---- */

void streams_subscribe(struct grp_group *g)
{
    const struct streams_group *k = g->of_kind;
    grp_names_clear(&g->topics);
    g->topics_known = true;
    for (size_t i = 0; k->by_id.n && k->topology && i < k->topology->topics_n; i++)
        if (k->topology->topics[i].inputs) grp_names_count(&g->topics, k->topology->topics[i].name);
}

void streams_group_new(struct grp_shard *s, struct grp_group *g)
{
    struct streams_group *k = xcalloc(1, sizeof *k);
    k->epoch = k->assignment_epoch = 1; /* 0 is the epoch of a member that joins */
    k->validated_epoch = k->standbys = -1;
    k->delay = (struct grp_timer){.kind = GRP_TIMER_KIND, .group = g};
    list_init(&k->members);
    map_init(&k->by_id);
    map_init(&k->by_instance);
    map_init(&k->held);
    grp_become(s, g, &streams_kind, k);
    g->recorded = true;
}

static void streams_release(struct grp_shard *s, struct grp_group *g)
{
    struct streams_group *k = g->of_kind;
    LIST_FOREACH(l, &k->members) streams_member_free(s, g, MEMBER(l));
    ASSERT(k->held.n == 0);
    grp_timer_cancel(s, &k->delay);
    streams_topology_free(k->topology);
    map_fini(&k->by_id);
    map_fini(&k->by_instance);
    map_fini(&k->held);
    grp_disown(&k->rack_tags);
    grp_disown(&k->shutdown_by);
    free(k);
}

static size_t streams_members(const struct grp_group *g)
{
    return ((const struct streams_group *)g->of_kind)->by_id.n;
}

static const char *streams_state(const struct grp_group *g)
{
    const struct streams_group *k = g->of_kind;
    if (!k->by_id.n) return "Empty";
    if (k->validated_epoch != k->topology->spec.epoch) return "NotReady";
    if (k->epoch > k->assignment_epoch) return "Assigning";
    LIST_FOREACH(l, &k->members)
    {
        if (MEMBER(l)->place != STREAMS_STABLE || MEMBER(l)->epoch != k->assignment_epoch)
            return "Reconciling";
    }
    return "Stable";
}

static void streams_loaded(struct grp_ctx *c, struct grp_group *g)
{
    struct streams_group *k = g->of_kind;
    struct conf_group conf;
    streams_conf(c, g->id, &conf);
    LIST_FOREACH(l, &k->members)
    {
        struct streams_member *m = MEMBER(l);
        if (!streams_member_restore(g, m)) { /* an append failed, or the log is damaged */
            streams_member_fence(c, g, m);
            continue;
        }
        grp_timer_set(c->s, &m->session, c->mono_ms + conf.streams_session_timeout_ms);
        member_watch_revocation(c, m);
    }
    streams_subscribe(g);
    streams_log_end(c, g);
}

static void streams_timer(struct grp_ctx *c, struct grp_timer *t)
{
    struct grp_group *g = t->group;
    struct streams_member *m = t->owner;
    if (m) {
        const struct grp_member as = {.client_id = m->meta.client_id, .client_host = m->meta.client_host};
        grp_note(c, t == &m->session ? GRP_MEMBER_SILENT : GRP_MEMBER_ABSENT, g->id, &as, 0, 1);
        streams_member_fence(c, g, m);
    } else streams_retarget(c, g); /* the initial delay is over */
    streams_log_end(c, g);
}

static void streams_expire(struct grp_shard *s, struct grp_group *g, int64_t mono_ms)
{
    struct streams_group *k = g->of_kind;
    LIST_FOREACH(l, &k->members) grp_timer_set(s, &MEMBER(l)->session, mono_ms);
}

static void streams_logged(struct grp_ctx *c, struct grp_group *g, uint64_t token, int error)
{
    struct streams_group *k = g->of_kind;
    (void)c, (void)token;
    if (error) k->rewrite = true;
}

static int streams_commit_error(const struct grp_group *g, struct slice member_id, struct slice instance_id,
                                int32_t epoch, bool transactional)
{
    if (epoch < 0 && !streams_members(g)) return KERR_NONE;
    if (transactional && epoch == -1 && !member_id.n && !instance_id.p) return KERR_NONE;
    const struct streams_member *m = streams_member_find(g, member_id);
    if (!m) return KERR_UNKNOWN_MEMBER_ID;
    return epoch == m->epoch ? KERR_NONE : KERR_STALE_MEMBER_EPOCH;
}

static bool streams_had(const struct grp_group *g, struct slice member_id, int32_t epoch, struct slice topic,
                        int32_t partition)
{
    const struct streams_group *k = g->of_kind;
    const struct streams_member *m = streams_member_find(g, member_id);
    const struct streams_topic *t = m && epoch <= m->epoch ? streams_topic_find(k->topology, topic) : NULL;
    if (!t || !t->inputs) return false;
    const struct streams_task key = {.sub = (int32_t)(t->inputs->sub - k->topology->subs),
                                     .partition = partition};
    const struct streams_task *has = streams_tasks_find(&m->assigned, STREAMS_ACTIVE, &key);
    if (!has) has = streams_tasks_find(&m->revoking, STREAMS_ACTIVE, &key);
    return has && epoch >= has->epoch;
}

const struct grp_kind streams_kind = {
    .name = "streams",
    .state = streams_state,
    .members = streams_members,
    .loaded = streams_loaded,
    .timer = streams_timer,
    .expire = streams_expire,
    .logged = streams_logged,
    .tombstones = streams_log_tombstones,
    .release = streams_release,
    .commit_error = streams_commit_error,
    .had = streams_had,
};
