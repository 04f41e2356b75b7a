/* The members of a share group: ShareGroupHeartbeat and ShareGroupDescribe. The errors' texts are Kafka's. */
#include "grp/share_group.h"
#include "base/grow.h"
#include "base/hash.h"
#include "conf/conf.h"
#include "grp/share_int.h"
#include "kp/share_group_describe.h"
#include "kp/share_group_heartbeat.h"

#define TEXT(s) (int)(s).n, (const char *)(s).p
#define TOPICS_MAX 2000 /* that a member subscribes to: its records have to fit into one batch */
#define SOON_MS 50      /* the next heartbeat, while partitions are getting their state */

/* ---- the group as data ---- */
struct grp_group *share_group_make(struct grp_ctx *c, struct grp_group *g, struct slice id)
{
    if (!g) g = grp_create(c, id);
    if (g->kind == &share_kind) return g;
    struct share_group *k = xcalloc(1, sizeof *k);
    k->epoch = 1;
    map_init(&k->members);
    grp_become(c->s, g, &share_kind, k);
    return g;
}

struct grp_group *share_group_find(const struct grp_ctx *c, struct slice id, struct slice *why)
{
    struct grp_group *g = grp_find(c->s, id);
    if (g && g->kind == &share_kind) return g;
    id.n = min_size(id.n, 1000);
    *why = slice_cstr(arena_printf(
        c->ev->waiter->arena, g ? "Group %.*s is not a share group." : "Group %.*s not found.", TEXT(id)));
    return NULL;
}

void share_next_epoch(struct share_group *k)
{
    k->epoch = k->epoch > 0 && k->epoch < INT32_MAX ? k->epoch + 1 : 1;
    k->epoch_dirty = true;
}

static bool member_eq(const void *value, const void *key)
{
    return slice_eq(((const struct share_member *)value)->id, *(const struct slice *)key);
}

struct share_member *share_member_find(const struct grp_group *g, struct slice id)
{
    const struct share_group *k = g->of_kind;
    return map_get(&k->members, hash_bytes(g->seed, id.p, id.n), &id, member_eq);
}

struct share_member *share_member_get(struct grp_group *g, struct slice id)
{
    struct share_group *k = g->of_kind;
    struct share_member *m = share_member_find(g, id);
    if (m) return m;
    m = xcalloc(1, sizeof *m);
    m->id = grp_own(id);
    m->client_id = grp_own(KP_EMPTY);
    m->client_host = grp_own(KP_EMPTY);
    m->session = (struct grp_timer){.kind = GRP_TIMER_KIND, .group = g, .owner = m};
    map_put(&k->members, hash_bytes(g->seed, id.p, id.n), m);
    return m;
}

static void member_free(struct grp_shard *s, struct share_member *m)
{
    grp_timer_cancel(s, &m->session);
    grp_disown(&m->id);
    grp_disown(&m->rack_id);
    grp_disown(&m->client_id);
    grp_disown(&m->client_host);
    grp_names_free(&m->topics, &m->topics_n);
    grp_tps_free(&m->assigned);
    free(m);
}

void share_member_remove(struct grp_shard *s, struct grp_group *g, struct share_member *m)
{
    struct share_group *k = g->of_kind;
    map_del(&k->members, hash_bytes(g->seed, m->id.p, m->id.n), &m->id, member_eq);
    member_free(s, m);
}

static void subscriptions_count(struct grp_group *g)
{
    struct share_group *k = g->of_kind;
    grp_names_clear(&g->topics);
    MAP_FOREACH(it, struct share_member, m, &k->members)
    {
        g->topics.stamp++;
        for (size_t i = 0; i < m->topics_n; i++) grp_names_count(&g->topics, m->topics[i]);
    }
    k->version = 0;
}

/* ---- assignment ---- */
static int name_cmp(const void *a, const void *b)
{
    return slice_cmp(*(const struct slice *)a, *(const struct slice *)b);
}

/* A topic's partitions lie side by side, and its subscribers divide that line equally, in the order of their
 * ids. A member gets every partition that its part touches, so all have the same amount of work to reach. */
static struct grp_tps assignment_of(const struct grp_ctx *c, const struct share_group *k,
                                    const struct share_member *m)
{
    struct grp_tp *v = NULL;
    size_t n = 0, cap = 0;
    v = grown_z(v, n, &cap, sizeof *v);
    for (size_t i = 0; i < m->topics_n; i++) {
        struct grp_topic t;
        int64_t subscribers = 1, rank = 0;
        if (!grp_topic_by_name(c->ev->world, m->topics[i], &t)) continue;
        MAP_FOREACH(it, struct share_member, other, &k->members)
        {
            if (other == m || !other->topics_n ||
                !bsearch(&m->topics[i], other->topics, other->topics_n, sizeof *m->topics, name_cmp))
                continue;
            subscribers++;
            rank += slice_cmp(other->id, m->id) < 0;
        }
        for (int64_t p = rank * t.partitions / subscribers; p * subscribers < (rank + 1) * t.partitions;
             p++) {
            const struct grp_tp *tp = grp_tps_find(&k->partitions, &(struct grp_tp){t.id, (int32_t)p, 0});
            if (!tp || tp->epoch != SHARE_READY) continue;
            v = grown_z(v, n, &cap, sizeof *v);
            v[n++] = *tp;
        }
    }
    return grp_tps_of(v, n);
}

/* Returns true if it had partitions of topics that are deleted or no longer subscribed to. */
static bool member_drop_unwanted(const struct grp_ctx *c, struct share_member *m)
{
    size_t n = m->assigned.n;
    struct grp_topic t;
    m->assigned.n = 0;
    for (size_t i = 0; i < n && m->topics_n; i++)
        if (grp_topic_by_id(c->ev->world, m->assigned.v[i].topic, &t) &&
            bsearch(&t.name, m->topics, m->topics_n, sizeof *m->topics, name_cmp))
            m->assigned.v[m->assigned.n++] = m->assigned.v[i];
    m->dirty |= m->assigned.n < n;
    return m->assigned.n < n;
}

/* Brings m to the group's epoch. True if its partitions changed. */
static bool member_advance(const struct grp_ctx *c, const struct share_group *k, struct share_member *m)
{
    if (m->epoch == k->epoch) return false;
    if (k->assignment_epoch != k->epoch) { /* the interval is not over */
        m->dirty |= !m->epoch;
        if (!m->epoch) m->epoch = k->assignment_epoch;
        return member_drop_unwanted(c, m);
    }
    struct grp_tps before = m->assigned;
    m->assigned = assignment_of(c, k, m);
    m->previous_epoch = m->epoch;
    m->epoch = k->epoch;
    m->dirty = true;
    bool changed = !grp_tps_equal(&before, &m->assigned);
    grp_tps_free(&before);
    return changed;
}

/* ---- heartbeats ---- */
static void *heartbeat_refusal(struct arena *a, const void *in, int16_t error)
{
    struct kp_share_group_heartbeat_response *r = arena_zalloc(a, 1, sizeof *r);
    (void)in;
    r->error_code = error;
    return r;
}

static const char *heartbeat_invalid(const struct kp_share_group_heartbeat_request *q)
{
    if (grp_is_blank(q->member_id)) return "MemberId can't be empty.";
    if (grp_is_blank(q->group_id)) return "GroupId can't be empty.";
    if (grp_is_blank(q->rack_id)) return "RackId can't be empty.";
    if (q->member_epoch < GRP_LEFT) return "MemberEpoch is invalid.";
    if (!q->member_epoch && q->subscribed_topic_names_n <= 0)
        return "SubscribedTopicNames must be set in first request.";
    if (q->subscribed_topic_names_n > TOPICS_MAX) return "A member can subscribe to at most 2000 topics.";
    for (int32_t i = 0; i < q->subscribed_topic_names_n; i++)
        if (q->subscribed_topic_names[i].n > 249) return "A topic's name has at most 249 characters.";
    return NULL;
}

static int16_t heartbeat_error(const struct grp_ctx *c, const struct kp_share_group_heartbeat_request *q,
                               struct slice *why)
{
    struct arena *a = c->ev->waiter->arena;
    int32_t epoch = q->member_epoch;
    *why = slice_cstr(heartbeat_invalid(q));
    if (why->p) return KERR_INVALID_REQUEST;
    if (!epoch && !grp_find(c->s, q->group_id)) return KERR_NONE;
    const struct grp_group *g = share_group_find(c, q->group_id, why);
    if (!g) return KERR_GROUP_ID_NOT_FOUND;
    const struct share_member *m = share_member_find(g, q->member_id);
    int size_max = (int)conf_i64(c->ev->world->conf, CONF_GROUP_SHARE_MAX_SIZE);
    if (!m && epoch >= 0 && g->kind->members(g) >= (size_t)size_max) {
        *why = slice_cstr(
            arena_printf(a, "The share group has reached its maximum capacity of %d members.", size_max));
        return KERR_GROUP_MAX_SIZE_REACHED;
    }
    if (!epoch) return KERR_NONE;
    if (!m) {
        *why = slice_cstr(arena_printf(a, "Member %.*s is not a member of the group.", TEXT(q->member_id)));
        return KERR_UNKNOWN_MEMBER_ID;
    }
    if (epoch == GRP_LEFT || epoch == m->epoch || epoch == m->previous_epoch) return KERR_NONE;
    *why = slice_cstr(
        arena_printf(a,
                     "The share group member has a %s member epoch (%d) than the one known by the "
                     "group coordinator (%d). The member must abandon all its partitions and rejoin.",
                     epoch > m->epoch ? "greater" : "smaller", epoch, m->epoch));
    return KERR_FENCED_MEMBER_EPOCH;
}

static void member_put(struct share_member *m, struct slice *at, struct slice s)
{
    if (!s.p || (at->p && slice_eq(*at, s))) return;
    grp_replace(at, s);
    m->dirty = true;
}

/* True if it subscribes to other topics now. */
static bool member_update(const struct grp_ctx *c, struct share_member *m,
                          const struct kp_share_group_heartbeat_request *q)
{
    struct slice *before = m->topics;
    size_t before_n = m->topics_n;
    member_put(m, &m->rack_id, q->rack_id);
    member_put(m, &m->client_id, c->ev->client_id);
    member_put(m, &m->client_host, c->ev->client_host);
    if (q->subscribed_topic_names_n < 0) return false;
    m->topics = NULL;
    m->topics_n = 0;
    grp_names_set(&m->topics, &m->topics_n, q->subscribed_topic_names, q->subscribed_topic_names_n);
    bool changed = !grp_names_equal(before, before_n, m->topics, m->topics_n);
    grp_names_free(&before, &before_n);
    m->dirty |= changed;
    return changed;
}

static void topics_refresh(const struct grp_ctx *c, struct grp_group *g, bool subscriptions_changed)
{
    struct share_group *k = g->of_kind;
    if (subscriptions_changed) subscriptions_count(g);
    else if (k->version == c->ev->world->version) return;
    int64_t hash = grp_topics_hash(c, g);
    if (subscriptions_changed || hash != k->hash) share_next_epoch(k);
    k->hash = hash;
}

static void member_leave(struct grp_ctx *c, struct grp_group *g, struct share_member *m)
{
    g->gone = grown_z(g->gone, g->gone_n, &g->gone_cap, sizeof *g->gone);
    g->gone[g->gone_n++] = (struct grp_gone){.id = grp_own(m->id)};
    share_member_remove(c->s, g, m);
    topics_refresh(c, g, true);
    share_log(c, g, NULL);
}

static void member_beat(struct grp_ctx *c, struct grp_group *g, struct share_member *m,
                        struct kp_share_group_heartbeat_response *r)
{
    const struct kp_share_group_heartbeat_request *q = c->ev->waiter->in;
    struct arena *a = c->ev->waiter->arena;
    struct share_group *k = g->of_kind;
    struct conf_group conf;
    c->ev->world->group_conf(c->ev->world->arg, g->id, &conf);
    grp_timer_set(c->s, &m->session, c->mono_ms + conf.share_session_timeout_ms);
    topics_refresh(c, g, member_update(c, m, q));
    if (k->assignment_epoch != k->epoch &&
        grp_assignment_is_due(c, k->assigned_ms, conf.share_assignment_interval_ms)) {
        k->assignment_epoch = k->epoch;
        k->assigned_ms = c->now_ms;
    }
    if (share_state_ops_for_topics(c, g)) return; /* the same response will have these partitions */
    bool missed = q->member_epoch != m->epoch;
    if (member_advance(c, k, m) || missed || q->subscribed_topic_names_n >= 0) {
        r->assignment = arena_zalloc(a, 1, sizeof *r->assignment);
        SHARE_BY_TOPIC(a, &m->assigned, r->assignment->topic_partitions);
    }
    r->member_epoch = m->epoch;
    r->heartbeat_interval_ms = conf.share_heartbeat_interval_ms;
    if (!k->version)
        r->heartbeat_interval_ms = (int32_t)min_i64(r->heartbeat_interval_ms, k->retry_ms ? 1000 : SOON_MS);
}

static void heartbeat(struct grp_ctx *c)
{
    struct grp_waiter *w = c->ev->waiter;
    const struct kp_share_group_heartbeat_request *q = w->in;
    struct kp_share_group_heartbeat_response *r = heartbeat_refusal(w->arena, q, KERR_NONE);
    struct grp_group *g = grp_find(c->s, q->group_id);
    if (w->state_ops && g && g->kind == &share_kind) share_state_ops_end(c, g);
    r->error_code = heartbeat_error(c, q, &r->error_message);
    if (r->error_code) {
        grp_reply(c, w, r);
        return;
    }
    g = share_group_make(c, g, q->group_id);
    struct share_member *m = share_member_get(g, q->member_id);
    r->member_id = q->member_id;
    r->member_epoch = q->member_epoch;
    if (q->member_epoch == GRP_LEFT) member_leave(c, g, m);
    else {
        member_beat(c, g, m, r);
        share_log(c, g, m);
    }
    grp_answer(c, g, r);
}
const struct grp_api grp_share_heartbeat = {.handle = heartbeat, .refusal = heartbeat_refusal};

/* ---- descriptions ---- */
static void *describe_refusal(struct arena *a, const void *in, int16_t error)
{
    struct kp_share_group_describe_response_described_group *r = arena_alloc(a, sizeof *r);
    kp_share_group_describe_response_described_group_init(r);
    r->group_id = *(const struct slice *)in;
    r->error_code = error;
    return r;
}

static void describe_member(const struct grp_ctx *c, const struct share_member *m,
                            struct kp_share_group_describe_response_member *to)
{
    struct arena *a = c->ev->waiter->arena;
    struct kp_share_group_describe_response_assignment *as = &to->assignment;
    int32_t known = 0;
    to->member_id = arena_slice_dup(a, m->id);
    if (m->rack_id.p) to->rack_id = arena_slice_dup(a, m->rack_id);
    to->member_epoch = m->epoch;
    to->client_id = arena_slice_dup(a, m->client_id);
    to->client_host = arena_slice_dup(a, m->client_host);
    to->subscribed_topic_names = arena_zalloc(a, m->topics_n, sizeof *m->topics);
    for (size_t i = 0; i < m->topics_n; i++)
        to->subscribed_topic_names[to->subscribed_topic_names_n++] = arena_slice_dup(a, m->topics[i]);
    SHARE_BY_TOPIC(a, &m->assigned, as->topic_partitions);
    for (int32_t i = 0; i < as->topic_partitions_n; i++) {
        struct grp_topic t;
        if (!grp_topic_by_id(c->ev->world, as->topic_partitions[i].topic_id, &t)) continue;
        as->topic_partitions[i].topic_name = arena_slice_dup(a, t.name);
        as->topic_partitions[known++] = as->topic_partitions[i];
    }
    as->topic_partitions_n = known;
}

static void describe(struct grp_ctx *c)
{
    struct grp_waiter *w = c->ev->waiter;
    struct kp_share_group_describe_response_described_group *r =
        describe_refusal(w->arena, w->in, KERR_GROUP_ID_NOT_FOUND);
    const struct grp_group *g = share_group_find(c, r->group_id, &r->error_message);
    if (g) {
        const struct share_group *k = g->of_kind;
        r->error_code = KERR_NONE;
        r->group_state = slice_cstr(g->kind->state(g));
        r->group_epoch = r->assignment_epoch = k->epoch;
        r->assignor_name = slice_cstr("simple");
        r->members = arena_zalloc(w->arena, k->members.n, sizeof *r->members);
        MAP_FOREACH(it, struct share_member, m, &k->members)
        describe_member(c, m, &r->members[r->members_n++]);
    }
    grp_reply(c, w, r);
}
const struct grp_api grp_share_describe = {.handle = describe, .refusal = describe_refusal};

/* ---- the kind ---- */
static size_t share_members(const struct grp_group *g)
{
    return ((const struct share_group *)g->of_kind)->members.n;
}

static const char *share_state(const struct grp_group *g)
{
    return share_members(g) ? "Stable" : "Empty";
}

static void share_expire(struct grp_shard *s, struct grp_group *g, int64_t mono_ms)
{
    struct share_group *k = g->of_kind;
    MAP_FOREACH(it, struct share_member, m, &k->members) grp_timer_set(s, &m->session, mono_ms);
}

static void share_loaded(struct grp_ctx *c, struct grp_group *g)
{
    struct conf_group conf = {.share_session_timeout_ms = 45000};
    if (c->ev->world) c->ev->world->group_conf(c->ev->world->arg, g->id, &conf);
    share_expire(c->s, g, c->mono_ms + conf.share_session_timeout_ms);
    subscriptions_count(g);
    /* Kafka's assignor may have served some members of this epoch, and its partitions would not fit ours. */
    struct share_group *k = g->of_kind;
    bool ours = true;
    MAP_FOREACH(it, struct share_member, m, &k->members)
    {
        struct grp_tps wanted = assignment_of(c, k, m);
        ours = m->epoch == k->epoch && grp_tps_equal(&wanted, &m->assigned);
        grp_tps_free(&wanted);
        if (!ours) break;
    }
    if (!ours) share_next_epoch(k);
}

static void share_timer(struct grp_ctx *c, struct grp_timer *t)
{
    struct share_member *m = t->owner;
    const struct grp_member as = {.client_id = m->client_id, .client_host = m->client_host};
    grp_note(c, GRP_MEMBER_SILENT, t->group->id, &as, 0, 1);
    member_leave(c, t->group, m);
}

static void share_logged(struct grp_ctx *c, struct grp_group *g, uint64_t token, int error)
{
    struct share_group *k = g->of_kind;
    (void)c, (void)token;
    if (!error) return;
    k->epoch_dirty = k->partitions_dirty = true;
    k->busy_ms = 0;
    MAP_FOREACH(it, struct share_member, m, &k->members) m->dirty = true;
}

static void share_release(struct grp_shard *s, struct grp_group *g)
{
    struct share_group *k = g->of_kind;
    MAP_FOREACH(it, struct share_member, m, &k->members) member_free(s, m);
    map_fini(&k->members);
    grp_tps_free(&k->partitions);
    free(k);
}

const struct grp_kind share_kind = {
    .name = "share",
    .state = share_state,
    .members = share_members,
    .loaded = share_loaded,
    .timer = share_timer,
    .expire = share_expire,
    .logged = share_logged,
    .tombstones = share_log_tombstones,
    .release = share_release,
};
