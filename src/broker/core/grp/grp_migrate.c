/* Classic members in consumer groups, and groups that change their kind while members are online (KIP-848).
 *
 *   classic group --a consumer-protocol member joins: grp_upgrade--> consumer group
 *   consumer group --the last such member goes: grp_downgrade--> classic group, which rebalances
 *
 * A classic member joins, syncs and beats as ever. Its epoch is its generation; it is told
 * REBALANCE_IN_PROGRESS when there is something to give up or to take. */
#include "grp/grp_consumer.h"
#include "kp/consumer_protocol_assignment.h"
#include "kp/consumer_protocol_subscription.h"

#include <stdlib.h>

/* ---- the consumer protocol inside the classic one ---- */
/* Versions that are newer are read as the newest known one, as consumers do. */
static int read_subscription(struct arena *a, struct slice metadata, int16_t *version,
                             struct kp_consumer_protocol_subscription *out)
{
    struct kp_reader r = kp_reader_of(metadata);
    *version = kp_read_i16(&r);
    if (*version > KP_CONSUMER_PROTOCOL_SUBSCRIPTION_VERSION_MAX)
        *version = KP_CONSUMER_PROTOCOL_SUBSCRIPTION_VERSION_MAX;
    if (r.err || *version < 0) return ERR_FORMAT;
    return kp_consumer_protocol_subscription_read(&r, a, *version, out);
}
static void add_topic(const struct grp_ctx *c, struct slice name, const int32_t *numbers, int32_t n,
                      struct grp_tps *to)
{
    struct grp_topic t;
    if (!grp_topic_by_name(c->ev->world, name, &t)) return;
    to->v = xrealloc(to->v, (to->n + (size_t)n + 1) * sizeof *to->v);
    for (int32_t i = 0; i < n; i++) to->v[to->n++] = (struct grp_tp){t.id, numbers[i], 0};
}
static int read_assignment(const struct grp_ctx *c, struct arena *a, struct slice bytes, struct grp_tps *out)
{
    struct kp_consumer_protocol_assignment as;
    struct kp_reader r = kp_reader_of(bytes);
    struct grp_tps s = {xcalloc(1, sizeof *s.v), 0};
    if (bytes.n) {
        int16_t version = kp_read_i16(&r);
        if (version > KP_CONSUMER_PROTOCOL_ASSIGNMENT_VERSION_MAX)
            version = KP_CONSUMER_PROTOCOL_ASSIGNMENT_VERSION_MAX;
        if (r.err || version < 0 || kp_consumer_protocol_assignment_read(&r, a, version, &as)) {
            free(s.v);
            return ERR_FORMAT;
        }
        for (int32_t i = 0; i < as.assigned_partitions_n; i++)
            add_topic(c, as.assigned_partitions[i].topic, as.assigned_partitions[i].partitions,
                      as.assigned_partitions[i].partitions_n, &s);
    }
    *out = grp_tps_of(s.v, s.n);
    return 0;
}
/* What a member has, as SyncGroup tells it. */
static struct slice write_assignment(const struct grp_ctx *c, struct arena *a, const struct grp_reader *m)
{
    struct kp_consumer_protocol_assignment as;
    struct kp_consumer_protocol_subscription sub;
    struct kp_writer w;
    int16_t version = 0;
    int32_t *numbers = arena_zalloc(a, m->assigned.n, sizeof *numbers);
    if (!m->protocols_n || read_subscription(a, m->protocols[0].metadata, &version, &sub)) version = 0;
    kp_consumer_protocol_assignment_init(&as);
    as.assigned_partitions = arena_zalloc(a, m->assigned.n, sizeof *as.assigned_partitions);
    for (size_t i = 0; i < m->assigned.n; i++) {
        const struct grp_tp *tp = &m->assigned.v[i];
        struct grp_topic t;
        if (!grp_topic_by_id(c->ev->world, tp->topic, &t)) continue;
        if (!i || !uuid_eq(tp->topic, tp[-1].topic)) {
            as.assigned_partitions[as.assigned_partitions_n].topic = arena_slice_dup(a, t.name);
            as.assigned_partitions[as.assigned_partitions_n++].partitions = numbers + i;
        }
        numbers[i] = tp->partition;
        as.assigned_partitions[as.assigned_partitions_n - 1].partitions_n++;
    }
    kp_writer_init(&w, 64);
    kp_write_i16(&w, version);
    kp_consumer_protocol_assignment_write(&w, version, &as);
    struct slice out = arena_slice_dup(a, kp_writer_slice(&w));
    kp_writer_fini(&w);
    return out;
}

/* ---- JoinGroup ---- */
static size_t classic_members(const struct grp_group *g)
{
    size_t n = 0;
    LIST_FOREACH(l, &g->consumer->members) n += LIST_ENTRY(l, struct grp_reader, in_group)->classic;
    return n;
}
/* One protocol is known to every classic member. */
static bool supports(const struct grp_group *g, const struct kp_join_group_request *q)
{
    if (!slice_eq_cstr(q->protocol_type, "consumer")) return false;
    for (int32_t i = 0; i < q->protocols_n; i++) {
        bool all = true;
        LIST_FOREACH(l, &g->consumer->members)
        {
            const struct grp_reader *m = LIST_ENTRY(l, struct grp_reader, in_group);
            bool knows = !m->classic;
            for (size_t k = 0; k < m->protocols_n; k++)
                knows |= slice_eq(m->protocols[k].name, q->protocols[i].name);
            all &= knows;
        }
        if (all) return true;
    }
    return false;
}
static bool put(struct slice *at, struct slice s)
{
    if (!s.p || (at->p && slice_eq(*at, s))) return false;
    grp_replace(at, s);
    return true;
}
/* True: it reads something else now. */
static bool update(struct grp_ctx *c, struct grp_group *g, struct grp_reader *m,
                   const struct kp_consumer_protocol_subscription *sub)
{
    const struct kp_join_group_request *q = c->ev->join;
    struct slice *topics = NULL;
    size_t n = 0;
    grp_names_set(&topics, &n, sub->topics, sub->topics_n);
    bool reads = !grp_names_equal(m->topics, m->topics_n, topics, n) || m->regex.p;
    grp_names_free(&m->topics, &m->topics_n);
    m->topics = topics;
    m->topics_n = n;
    grp_disown(&m->regex);
    put(&m->rack_id, sub->rack_id);
    put(&m->client_id, c->ev->client_id);
    put(&m->client_host, c->ev->client_host);
    m->rebalance_timeout_ms = c->ev->waiter->version ? q->rebalance_timeout_ms : q->session_timeout_ms;
    m->session_timeout_ms = q->session_timeout_ms;
    m->classic = true;
    grp_protocols_free(m->protocols, m->protocols_n);
    m->protocols_n = (size_t)q->protocols_n;
    m->protocols = xcalloc(m->protocols_n, sizeof *m->protocols);
    for (int32_t i = 0; i < q->protocols_n; i++)
        m->protocols[i] =
            (struct grp_protocol){grp_own(q->protocols[i].name), grp_own(q->protocols[i].metadata)};
    grp_dirty(g, m, DIRTY_MEMBER);
    return reads;
}
/* The member that joins, made where there is none; NULL: it was refused. */
static struct grp_reader *member_that_joins(struct grp_ctx *c, struct grp_group *g, struct slice id,
                                            bool unknown)
{
    const struct kp_join_group_request *q = c->ev->join;
    struct grp_reader *m =
        q->group_instance_id.p ? grp_reader_static(g, q->group_instance_id) : grp_reader_find(g, id);
    if (m && !slice_eq(m->id, id)) {
        if (!unknown) {
            grp_join_reject(c, c->ev->waiter, q->member_id, KERR_FENCED_INSTANCE_ID);
            return NULL;
        }
        grp_reader_rename(g, m, id);
        m->epoch = m->previous_epoch = 0;
        grp_dirty(g, m, DIRTY_MEMBER | DIRTY_TARGET | DIRTY_CURRENT);
    }
    if (m) return m;
    if (q->group_instance_id.p && !unknown) {
        grp_join_reject(c, c->ev->waiter, q->member_id, KERR_UNKNOWN_MEMBER_ID);
        return NULL;
    }
    m = grp_reader_new(g, id, q->group_instance_id);
    grp_dirty(g, m, DIRTY_MEMBER | DIRTY_CURRENT);
    return m;
}
void grp_classic_join(struct grp_ctx *c, struct grp_group *g)
{
    const struct kp_join_group_request *q = c->ev->join;
    struct grp_waiter *w = c->ev->waiter;
    struct kp_consumer_protocol_subscription sub;
    char text[UUID_TEXT_BYTES];
    int16_t version;
    bool unknown = !q->member_id.n;
    struct slice id = q->member_id;
    if (unknown) {
        uuid_format(c->ev->random, text);
        id = slice_cstr(text);
    }
    int error = 0;
    const struct grp_reader *was =
        q->group_instance_id.p ? grp_reader_static(g, q->group_instance_id) : grp_reader_find(g, id);
    bool admitted = c->s->config.may_upgrade || c->s->config.may_downgrade || (was && was->classic);
    if (grp_consumer_is_full(c->s, g, id, q->group_instance_id)) error = KERR_GROUP_MAX_SIZE_REACHED;
    else if (!admitted || !supports(g, q)) error = KERR_INCONSISTENT_GROUP_PROTOCOL;
    else if (unknown && w->version >= 4 && !q->group_instance_id.p) error = KERR_MEMBER_ID_REQUIRED;
    if (!error && read_subscription(&c->e->arena, q->protocols[0].metadata, &version, &sub))
        error = KERR_INCONSISTENT_GROUP_PROTOCOL;
    if (error) {
        grp_join_reject(c, w, error == KERR_MEMBER_ID_REQUIRED ? id : KP_EMPTY, (int16_t)error);
        return;
    }
    struct grp_reader *m = member_that_joins(c, g, id, unknown);
    if (!m) return;
    struct grp_owned owned = {.told = true};
    for (int32_t i = 0; i < sub.owned_partitions_n; i++)
        add_topic(c, sub.owned_partitions[i].topic, sub.owned_partitions[i].partitions,
                  sub.owned_partitions[i].partitions_n, &owned.tps);
    if (owned.tps.n) owned.tps = grp_tps_of(owned.tps.v, owned.tps.n);
    bool was_classic = m->classic;
    grp_advance(c, g, m, &owned, update(c, g, m, &sub));
    grp_tps_free(&owned.tps);
    grp_session_restart(c, g, m);
    grp_timer_set(c->s, &m->rebalance, c->mono_ms + m->rebalance_timeout_ms); /* until it syncs */

    struct kp_join_group_response *r = arena_alloc(w->arena, sizeof *r);
    kp_join_group_response_init(r);
    r->member_id = arena_slice_dup(w->arena, m->id);
    r->generation_id = m->epoch;
    r->protocol_type = slice_cstr("consumer");
    r->protocol_name = arena_slice_dup(w->arena, m->protocols[0].name);
    r->leader = KP_EMPTY;
    if (!was_classic && q->group_instance_id.p && grp_may_downgrade(c, g)) {
        bool stale = strcmp(grp_consumer_state(g), "Stable") != 0;
        grp_downgrade(c, g);
        if (stale) grp_rebalance(c, g);
    } else grp_consumer_log(c, g);
    grp_answer(c, g, r);
}

/* ---- SyncGroup, Heartbeat ---- */
/* 0: m is who it says it is, in the generation that it says. */
static int check(const struct grp_group *g, struct slice id, struct slice instance_id, int32_t generation,
                 struct grp_reader **m)
{
    *m = instance_id.p ? grp_reader_static(g, instance_id) : grp_reader_find(g, id);
    if (!*m) return KERR_UNKNOWN_MEMBER_ID;
    if (!slice_eq((*m)->id, id)) return KERR_FENCED_INSTANCE_ID;
    if (!(*m)->classic) return KERR_UNKNOWN_MEMBER_ID;
    return generation == (*m)->epoch ? 0 : KERR_ILLEGAL_GENERATION;
}
/* It has until its rebalance timeout to join again. */
static int told_to_join(struct grp_ctx *c, struct grp_reader *m)
{
    if (!heap_has(&m->rebalance.node))
        grp_timer_set(c->s, &m->rebalance, c->mono_ms + m->rebalance_timeout_ms);
    return KERR_REBALANCE_IN_PROGRESS;
}
static bool waits_for_others(const struct grp_group *g, const struct grp_reader *m)
{
    for (size_t i = 0; i < m->target.n; i++)
        if (!grp_tps_find(&m->assigned, &m->target.v[i]) && grp_owner_of(g, &m->target.v[i])) return true;
    return false;
}
void grp_classic_sync(struct grp_ctx *c, struct grp_group *g)
{
    const struct kp_sync_group_request *q = c->ev->sync;
    struct grp_waiter *w = c->ev->waiter;
    struct grp_reader *m;
    int error = check(g, q->member_id, q->group_instance_id, q->generation_id, &m);
    if (!error && ((q->protocol_type.p && !slice_eq_cstr(q->protocol_type, "consumer")) ||
                   (q->protocol_name.p && !slice_eq(q->protocol_name, m->protocols[0].name))))
        error = KERR_INCONSISTENT_GROUP_PROTOCOL;
    if (!error && g->consumer->assignment_epoch > m->epoch && m->place != GRP_PLACE_REVOKING)
        error = told_to_join(c, m);
    if (error) {
        grp_sync_reject(c, w, (int16_t)error);
        return;
    }
    grp_timer_cancel(c->s, &m->rebalance);
    grp_session_restart(c, g, m);
    struct kp_sync_group_response *r = arena_alloc(w->arena, sizeof *r);
    kp_sync_group_response_init(r);
    r->protocol_type = q->protocol_type.p ? arena_slice_dup(w->arena, q->protocol_type) : q->protocol_type;
    r->protocol_name = q->protocol_name.p ? arena_slice_dup(w->arena, q->protocol_name) : q->protocol_name;
    r->assignment = write_assignment(c, w->arena, m);
    grp_answer(c, g, r);
}
int grp_classic_heartbeat(struct grp_ctx *c, struct grp_group *g)
{
    const struct kp_heartbeat_request *q = c->ev->heartbeat;
    struct grp_reader *m;
    int error = check(g, q->member_id, q->group_instance_id, q->generation_id, &m);
    if (error) return error;
    grp_session_restart(c, g, m);
    bool joins = m->epoch < g->consumer->epoch || m->place == GRP_PLACE_REVOKING ||
                 (m->place == GRP_PLACE_WAITING && !waits_for_others(g, m));
    return joins ? told_to_join(c, m) : KERR_NONE;
}

/* ---- LeaveGroup ---- */
int grp_classic_leave(struct grp_ctx *c, struct grp_group *g, struct slice id, struct slice instance_id,
                      bool *consumer)
{
    struct grp_reader *m = instance_id.p ? grp_reader_static(g, instance_id) : grp_reader_find(g, id);
    if (!m) return KERR_UNKNOWN_MEMBER_ID;
    if (id.n && !slice_eq(m->id, id)) return KERR_FENCED_INSTANCE_ID;
    *consumer = !m->classic;
    grp_reader_remove(c->s, g, m);
    return KERR_NONE;
}

/* ---- from one kind to the other ---- */
static bool upgrade_member(struct grp_ctx *c, struct grp_group *g, const struct grp_member *from)
{
    struct arena *a = &c->e->arena;
    const struct grp_protocol *p = g->protocol.p ? grp_protocol_find(from, g->protocol) : NULL;
    struct kp_consumer_protocol_subscription sub;
    struct grp_tps assigned;
    int16_t version;
    if (!p && from->protocols_n) p = &from->protocols[0];
    if (!p || read_subscription(a, p->metadata, &version, &sub) ||
        read_assignment(c, a, from->assignment, &assigned))
        return false;
    struct grp_reader *m = grp_reader_new(g, from->id, from->instance_id);
    grp_replace(&m->client_id, from->client_id);
    grp_replace(&m->client_host, from->client_host);
    grp_replace(&m->rack_id, sub.rack_id);
    grp_names_set(&m->topics, &m->topics_n, sub.topics, sub.topics_n);
    m->rebalance_timeout_ms = from->rebalance_timeout_ms;
    m->session_timeout_ms = from->session_timeout_ms;
    m->classic = true;
    grp_protocols_copy(&m->protocols, from->protocols, from->protocols_n);
    m->protocols_n = from->protocols_n;
    m->epoch = m->previous_epoch = g->generation;
    grp_tps_set(&m->target, &assigned);
    for (size_t i = 0; i < assigned.n; i++) assigned.v[i].epoch = m->epoch;
    grp_reader_hold(g, m, assigned, (struct grp_tps){0});
    grp_dirty(g, m, DIRTY_MEMBER | DIRTY_TARGET | DIRTY_CURRENT);
    return true;
}
bool grp_may_upgrade(const struct grp_ctx *c, const struct grp_group *g)
{
    return c->s->config.may_upgrade && grp_uses_consumer_protocol(g) &&
           g->members_n <= (size_t)c->s->config.consumer_size_max;
}
bool grp_upgrade(struct grp_ctx *c, struct grp_group *g)
{
    struct grp_consumer *k = grp_consumer_new(g);
    bool ok = true;
    LIST_FOREACH(l, &g->members) ok = ok && upgrade_member(c, g, LIST_ENTRY(l, struct grp_member, in_group));
    if (!ok) {
        grp_consumer_free(c->s, g);
        grp_subscriptions_update(g);
        return false;
    }
    k->epoch = k->assignment_epoch = g->generation;
    k->classic_goes = true;
    k->dirty |= DIRTY_EPOCH | DIRTY_ASSIGNMENT;
    grp_dismiss_with(c, g, KERR_REBALANCE_IN_PROGRESS);
    grp_clear_members(c->s, g);
    g->state = g->previous = GRP_EMPTY;
    grp_disown(&g->protocol);
    grp_disown(&g->protocol_type);
    grp_consumer_subscriptions(g);
    LIST_FOREACH(l, &k->members) grp_session_restart(c, g, LIST_ENTRY(l, struct grp_reader, in_group));
    return true;
}

bool grp_may_downgrade(const struct grp_ctx *c, const struct grp_group *g)
{
    size_t n = g->consumer->members_n;
    return c->s->config.may_downgrade && n && classic_members(g) == n && n <= (size_t)c->s->config.size_max;
}
void grp_downgrade(struct grp_ctx *c, struct grp_group *g)
{
    struct grp_consumer *k = g->consumer;
    int32_t generation = k->epoch;
    struct list members;
    list_init(&members);
    LIST_FOREACH(l, &k->members)
    {
        struct grp_reader *from = LIST_ENTRY(l, struct grp_reader, in_group);
        struct grp_member *m = grp_member_new(g, from->id, from->instance_id);
        m->client_id = grp_own(from->client_id);
        m->client_host = grp_own(from->client_host);
        m->rebalance_timeout_ms = from->rebalance_timeout_ms;
        m->session_timeout_ms = from->session_timeout_ms;
        if (from->epoch > 0 && from->epoch < generation) m->epochs_behind = generation - from->epoch;
        grp_replace(&m->assignment, write_assignment(c, &c->e->arena, from));
        grp_member_protocols(g, m, from->protocols, from->protocols_n);
        list_push_back(&members, &m->in_group);
        grp_reader_remove(c->s, g, from);
    }
    grp_consumer_log_tombstones(c, g);
    grp_consumer_free(c->s, g);
    while (!list_empty(&members)) {
        struct grp_member *m = LIST_ENTRY(list_pop_front(&members), struct grp_member, in_group);
        grp_member_add(g, m);
        grp_heartbeat_restart(c, m);
    }
    g->generation = generation;
    g->state = g->previous = GRP_STABLE;
    g->state_ms = c->now_ms;
    grp_replace(&g->protocol_type, slice_cstr("consumer"));
    grp_replace(&g->leader, grp_member_first(g)->id);
    grp_replace(&g->protocol, grp_select_protocol(g));
    grp_subscriptions_update(g);
    grp_record_group(c, g, NULL, 0);
}
