/* ConsumerGroupHeartbeat and ConsumerGroupDescribe (KIP-848): a member says what changed, and is told what it
 * has now.
 *
 *   checked --> member joined, updated --> group's epoch --> target assignment --> member's step --> logged,
 * answered
 *
 * Errors and their texts are Apache Kafka's. */
#include "base/xxh3.h"
#include "grp/grp_consumer.h"

#include <stdlib.h>

#define REGEX_AGAIN_MS 10000 /* new topics are looked for at most this often */
#define REGEX_SOON_MS 500

/* ---- assignors ---- */
const char *grp_assignor_name(enum grp_assignor a)
{
    static const char *const names[] = {"uniform", "range"};
    return names[a];
}
int grp_assignor_find(const struct grp_config *c, struct slice name)
{
    for (int i = 0; name.p && i < c->assignors_n; i++)
        if (slice_eq_cstr(name, grp_assignor_name(c->assignors[i]))) return (int)c->assignors[i];
    return -1;
}

/* ---- answers ---- */
typedef struct kp_consumer_group_heartbeat_response heartbeat_response;
static heartbeat_response *new_response(struct grp_ctx *c)
{
    heartbeat_response *r = arena_alloc(c->ev->waiter->arena, sizeof *r);
    kp_consumer_group_heartbeat_response_init(r);
    return r;
}
static void refuse(struct grp_ctx *c, int16_t error, const char *why)
{
    heartbeat_response *r = new_response(c);
    r->error_code = error;
    if (why) r->error_message = slice_cstr(why);
    grp_reply(c, c->ev->waiter, r);
}
#define REFUSE(c, error, ...) refuse((c), (error), arena_printf((c)->ev->waiter->arena, __VA_ARGS__))
#define TEXT(s) (int)(s).n, (const char *)(s).p

static void tell_assignment(struct arena *a, const struct grp_reader *m, heartbeat_response *r)
{
    struct kp_consumer_group_heartbeat_response_assignment *as = arena_zalloc(a, 1, sizeof *as);
    int32_t *numbers = arena_zalloc(a, m->assigned.n, sizeof *numbers);
    as->topic_partitions = arena_zalloc(a, m->assigned.n, sizeof *as->topic_partitions);
    for (size_t i = 0; i < m->assigned.n; i++) {
        const struct grp_tp *tp = &m->assigned.v[i];
        if (!i || !uuid_eq(tp->topic, tp[-1].topic)) {
            as->topic_partitions[as->topic_partitions_n].topic_id = tp->topic;
            as->topic_partitions[as->topic_partitions_n++].partitions = numbers + i;
        }
        numbers[i] = tp->partition;
        as->topic_partitions[as->topic_partitions_n - 1].partitions_n++;
    }
    r->assignment = as;
}

/* ---- what is wrong with a request ---- */
bool grp_is_blank(struct slice s)
{
    while (s.n && (s.p[s.n - 1] == ' ' || (s.p[s.n - 1] >= '\t' && s.p[s.n - 1] <= '\r'))) s.n--;
    return s.p && !s.n;
}
static const char *invalid(const struct grp_ctx *c)
{
    const struct kp_consumer_group_heartbeat_request *q = c->ev->consumer;
    if (c->ev->waiter->version >= 1 && grp_is_blank(q->member_id)) return "MemberId can't be empty.";
    if (grp_is_blank(q->group_id)) return "GroupId can't be empty.";
    if (grp_is_blank(q->instance_id)) return "InstanceId can't be empty.";
    if (grp_is_blank(q->rack_id)) return "RackId can't be empty.";
    if (q->member_epoch < GRP_LEFT_STATIC) return "MemberEpoch is invalid.";
    if (q->member_epoch && grp_is_blank(q->member_id)) return "MemberId can't be empty.";
    if (q->member_epoch == GRP_LEFT_STATIC && !q->instance_id.p) return "InstanceId can't be null.";
    if (q->member_epoch) return NULL;
    if (q->rebalance_timeout_ms == -1) return "RebalanceTimeoutMs must be provided in first request.";
    if (q->topic_partitions_n != 0) return "TopicPartitions must be empty when (re-)joining.";
    if (q->subscribed_topic_names_n < 0 && !q->subscribed_topic_regex.p)
        return "Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.";
    return NULL;
}
static bool assignor_unknown(struct grp_ctx *c, struct slice name)
{
    const struct grp_config *f = &c->s->config;
    if (!name.p || grp_assignor_find(f, name) >= 0) return false;
    const char *all = "";
    for (int i = 0; i < f->assignors_n; i++)
        all = arena_printf(&c->e->arena, "%s%s%s", all, i ? ", " : "", grp_assignor_name(f->assignors[i]));
    REFUSE(c, KERR_UNSUPPORTED_ASSIGNOR, "ServerAssignor %.*s is not supported. Supported assignors: %s.",
           TEXT(name), all);
    return true;
}

/* The partitions of a request, as a set. */
static struct grp_owned owned_of(const struct kp_consumer_group_heartbeat_request *q)
{
    struct grp_owned o = {.told = q->topic_partitions_n >= 0};
    size_t n = 0;
    for (int32_t i = 0; i < q->topic_partitions_n; i++) n += (size_t)q->topic_partitions[i].partitions_n;
    struct grp_tp *v = xcalloc(n + 1, sizeof *v);
    n = 0;
    for (int32_t i = 0; i < q->topic_partitions_n; i++)
        for (int32_t p = 0; p < q->topic_partitions[i].partitions_n; p++)
            v[n++] =
                (struct grp_tp){q->topic_partitions[i].topic_id, q->topic_partitions[i].partitions[p], 0};
    o.tps = grp_tps_of(v, n);
    return o;
}
/* An answer may have been lost: who comes with the epoch before is heard if it has nothing that it should
 * not. */
static bool epoch_wrong(struct grp_ctx *c, const struct grp_reader *m, const struct grp_owned *owned)
{
    int32_t epoch = c->ev->consumer->member_epoch;
    if (epoch > m->epoch) {
        REFUSE(c, KERR_FENCED_MEMBER_EPOCH,
               "The consumer group member has a greater member epoch (%d) than the one known by the group "
               "coordinator (%d). The member must abandon all its partitions and rejoin.",
               epoch, m->epoch);
        return true;
    }
    bool inside = owned->told;
    for (size_t i = 0; i < owned->tps.n; i++) inside &= grp_tps_find(&m->assigned, &owned->tps.v[i]) != NULL;
    if (epoch == m->epoch || (epoch == m->previous_epoch && inside)) return false;
    REFUSE(c, KERR_FENCED_MEMBER_EPOCH,
           "The consumer group member has a smaller member epoch (%d) than the one known by the group "
           "coordinator (%d). The member must abandon all its partitions and rejoin.",
           epoch, m->epoch);
    return true;
}

/* ---- time ---- */
static struct grp_settings settings_of(const struct grp_ctx *c, const struct grp_group *g)
{
    struct grp_settings s = {45000, 5000, 0};
    if (c->ev->world) c->ev->world->settings(c->ev->world->arg, g->id, &s);
    return s;
}
void grp_session_restart(struct grp_ctx *c, struct grp_group *g, struct grp_reader *m)
{
    int32_t ms = m->classic ? m->session_timeout_ms : settings_of(c, g).session_timeout_ms;
    grp_timer_set(c->s, &m->session, c->mono_ms + ms);
}
static void watch_revocation(struct grp_ctx *c, struct grp_reader *m, bool changed)
{
    if (m->place != GRP_PLACE_REVOKING) grp_timer_cancel(c->s, &m->rebalance);
    else if (changed) grp_timer_set(c->s, &m->rebalance, c->mono_ms + m->rebalance_timeout_ms);
}

/* ---- the group's epoch ---- */
static int by_name(const void *a, const void *b)
{
    return slice_cmp((*(struct grp_name *const *)a)->name, (*(struct grp_name *const *)b)->name);
}
/* Kafka's, so that a group need not rebalance when another kind of broker takes it over: XXH3 of the topics'
 * hashes in the order of their names. */
int64_t grp_topics_hash(const struct grp_ctx *c, const struct grp_group *g)
{
    size_t n = 0;
    struct grp_name **v = xcalloc(g->topics.map.n + 1, sizeof(struct grp_name *));
    uint8_t *bytes = xcalloc(g->topics.map.n + 1, 8);
    MAP_FOREACH(it, struct grp_name, x, &g->topics.map) v[n++] = x;
    qsort(v, n, sizeof(struct grp_name *), by_name);
    size_t known = 0;
    for (size_t i = 0; i < n; i++) {
        int64_t h = c->ev->world ? c->ev->world->hash(c->ev->world->arg, v[i]->name) : 0;
        if (h) store_be64(bytes + 8 * known++, __builtin_bswap64((uint64_t)h));
    }
    int64_t hash = known ? (int64_t)xxh3_64(bytes, 8 * known) : 0;
    free(v);
    free(bytes);
    return hash;
}
/* subscriptions: those of a member changed. */
static void look_at_topics(struct grp_ctx *c, struct grp_group *g, bool subscriptions)
{
    struct grp_consumer *k = g->consumer;
    uint64_t version = c->ev->world ? c->ev->world->version : 0;
    if (subscriptions) grp_consumer_subscriptions(g);
    else if (k->version == version) return;
    k->version = version;
    int64_t hash = grp_topics_hash(c, g);
    if (hash == k->hash && !subscriptions) return;
    k->hash = hash;
    k->epoch++;
    k->dirty |= DIRTY_EPOCH;
}

bool grp_assignment_is_due(const struct grp_ctx *c, int64_t assigned_ms, int32_t interval_ms)
{
    return assigned_ms <= 0 || assigned_ms > c->now_ms || c->now_ms - assigned_ms >= interval_ms;
}

int grp_advance(struct grp_ctx *c, struct grp_group *g, struct grp_reader *m, const struct grp_owned *owned,
                bool reads)
{
    bool due = grp_assignment_is_due(c, g->consumer->assigned_ms, settings_of(c, g).assignment_interval_ms);
    if (!reads || !due || !grp_assign_newcomer(c, g, m)) look_at_topics(c, g, reads);
    if (due && g->consumer->epoch > g->consumer->assignment_epoch) grp_assign_target(c, g);
    int moved = grp_reconcile(g, m, owned);
    if (moved) grp_dirty(g, m, DIRTY_CURRENT);
    return moved;
}

/* ---- joining ---- */
/* A static member's place is its instance's: it comes back under another id and has what it had. */
static bool rejoins(struct grp_ctx *c, const struct grp_group *g, const struct grp_reader *m)
{
    const struct kp_consumer_group_heartbeat_request *q = c->ev->consumer;
    if (m->epoch == GRP_LEFT_STATIC || m->classic || slice_eq(m->id, q->member_id)) {
        const struct grp_reader *named = grp_reader_find(g, q->member_id);
        if (!named || named == m) return true;
        refuse(c, KERR_INVALID_REQUEST, "The member id belongs to another member.");
        return false;
    }
    REFUSE(c, KERR_UNRELEASED_INSTANCE_ID,
           "Static member %.*s with instance id %.*s cannot join the group because the instance id is owned "
           "by %.*s "
           "member.",
           TEXT(q->member_id), TEXT(q->instance_id), TEXT(m->id));
    return false;
}
/* The member that speaks, if it may; else it was answered. NULL and true: a new one. */
static bool member_of(struct grp_ctx *c, const struct grp_group *g, const struct grp_owned *owned,
                      struct grp_reader **out)
{
    const struct kp_consumer_group_heartbeat_request *q = c->ev->consumer;
    struct grp_reader *m = *out = !g                 ? NULL
                                  : q->instance_id.p ? grp_reader_static(g, q->instance_id)
                                                     : grp_reader_find(g, q->member_id);
    if (!m && !q->member_epoch) {
        if (g) *out = grp_reader_find(g, q->member_id); /* a known member may bring a new instance id */
        return true;
    }
    if (!m) {
        if (q->instance_id.p)
            REFUSE(c, KERR_UNKNOWN_MEMBER_ID, "Instance id %.*s is unknown.", TEXT(q->instance_id));
        else
            REFUSE(c, KERR_UNKNOWN_MEMBER_ID, "Member %.*s is not a member of group %.*s.",
                   TEXT(q->member_id), TEXT(g->id));
        return false;
    }
    if (!q->member_epoch && q->instance_id.p) return rejoins(c, g, m);
    if (!slice_eq(m->id, q->member_id)) {
        REFUSE(c, KERR_FENCED_INSTANCE_ID,
               "Static member %.*s with instance id %.*s was fenced by member %.*s.", TEXT(q->member_id),
               TEXT(q->instance_id), TEXT(m->id));
        return false;
    }
    /* A fenced member rejoins under its id with epoch 0, having dropped its partitions. */
    return !q->member_epoch || !epoch_wrong(c, m, owned);
}
/* The group that may be joined or spoken to; else it was answered. NULL and true: a new one. */
static bool group_of(struct grp_ctx *c, struct grp_group **out)
{
    const struct kp_consumer_group_heartbeat_request *q = c->ev->consumer;
    struct grp_group *g = *out = grp_find(c->s, q->group_id);
    if (!g && q->member_epoch)
        REFUSE(c, KERR_GROUP_ID_NOT_FOUND, "Consumer group %.*s not found.", TEXT(q->group_id));
    else if (g && !g->consumer &&
             (g->kind || q->member_epoch || (!grp_is_empty(g) && !grp_may_upgrade(c, g))))
        REFUSE(c, KERR_GROUP_ID_NOT_FOUND, "Group %.*s is not a consumer group.", TEXT(q->group_id));
    else return true;
    return false;
}

/* ---- a heartbeat ---- */
/* Topics that a regular expression fits are looked for by who asked us, who knows what the client may see.
 * Kafka does that behind the answer, too: what is subscribed to by name comes first. */
static void want_regex(struct grp_ctx *c, const struct grp_group *g, const struct grp_reader *m,
                       heartbeat_response *r)
{
    if (!m->regex.n) return;
    const struct grp_regex *x = grp_regex_find(g, m->regex);
    uint64_t version = c->ev->world ? c->ev->world->version : 0;
    int64_t age_ms = x ? c->mono_ms - x->at_mono_ms : 0;
    if (x && x->version && age_ms < (x->version == version ? c->s->config.regex_refresh_ms : REGEX_AGAIN_MS))
        return;
    c->ev->waiter->wants_regex = arena_slice_dup(c->ev->waiter->arena, m->regex);
    /* It shall not wait for a whole interval to hear of them. */
    if (!x) r->heartbeat_interval_ms = (int32_t)min_i64(r->heartbeat_interval_ms, REGEX_SOON_MS);
}
void grp_on_consumer_regex(struct grp_ctx *c)
{
    struct grp_group *g = grp_find(c->s, c->ev->regex.group);
    struct slice text = c->ev->regex.text, *topics = NULL;
    size_t n = 0;
    grp_reply(c, c->ev->waiter, NULL);
    if (!g || !g->consumer) return;
    const struct grp_regex *before = grp_regex_find(g, text);
    grp_names_set(&topics, &n, c->ev->regex.topics, c->ev->regex.topics_n);
    bool changed = !before || !grp_names_equal(before->topics, before->topics_n, topics, n);
    bool other_topics = before ? changed : n > 0;
    grp_names_free(&topics, &n);
    if (changed) grp_regex_set(g, text, c->ev->regex.topics, c->ev->regex.topics_n);
    struct grp_regex *x = grp_regex_find(g, text);
    x->version = c->ev->world ? c->ev->world->version : 0;
    x->at_ms = c->now_ms;
    x->at_mono_ms = c->mono_ms;
    x->dirty |= changed;
    grp_regex_drop_unused(g); /* its member may have gone */
    if (other_topics) look_at_topics(c, g, true);
    grp_consumer_log(c, g);
}
static bool fits_something(const struct grp_group *g, struct slice regex)
{
    const struct grp_regex *x = regex.n ? grp_regex_find(g, regex) : NULL;
    return x && x->topics_n;
}
static bool put(struct slice *at, struct slice s)
{
    if (!s.p || (at->p && slice_eq(*at, s))) return false;
    grp_replace(at, s);
    return true;
}
/* Returns true if the member's vote gives the group another assignor. */
static bool assignor_update(struct grp_ctx *c, struct grp_group *g, struct grp_reader *m)
{
    struct slice name = c->ev->consumer->server_assignor;
    if (!name.p || slice_eq(m->assignor, name)) return false;
    enum grp_assignor before = grp_assignor_of(c->s, g);
    grp_replace(&m->assignor, name);
    grp_dirty(g, m, DIRTY_MEMBER);
    return grp_assignor_of(c->s, g) != before;
}
/* What the request says anew; true if it reads something else now. */
static bool update(struct grp_ctx *c, struct grp_group *g, struct grp_reader *m)
{
    const struct kp_consumer_group_heartbeat_request *q = c->ev->consumer;
    bool reads = false, other = m->classic;
    other |= put(&m->rack_id, q->rack_id);
    other |= put(&m->client_id, c->ev->client_id);
    other |= put(&m->client_host, c->ev->client_host);
    if (q->rebalance_timeout_ms != -1 && m->rebalance_timeout_ms != q->rebalance_timeout_ms) {
        m->rebalance_timeout_ms = q->rebalance_timeout_ms;
        other = true;
    }
    if (q->subscribed_topic_names_n >= 0) {
        struct slice *topics = NULL;
        size_t n = 0;
        grp_names_set(&topics, &n, q->subscribed_topic_names, q->subscribed_topic_names_n);
        reads = !grp_names_equal(m->topics, m->topics_n, topics, n);
        grp_names_free(&m->topics, &m->topics_n);
        m->topics = topics;
        m->topics_n = n;
    }
    bool fitted = fits_something(g, m->regex);
    if (q->subscribed_topic_regex.p && put(&m->regex, q->subscribed_topic_regex)) {
        reads |= fitted || fits_something(g, m->regex);
        other = true;
    }
    grp_protocols_free(m->protocols, m->protocols_n);
    m->classic = false;
    m->protocols = NULL;
    m->protocols_n = 0;
    if (other || reads) grp_dirty(g, m, DIRTY_MEMBER);
    return reads;
}
static struct grp_reader *join(struct grp_ctx *c, struct grp_group *g, struct grp_reader *m)
{
    const struct kp_consumer_group_heartbeat_request *q = c->ev->consumer;
    char text[UUID_TEXT_BYTES];
    struct slice id = q->member_id;
    if (!id.n) {
        uuid_format(c->ev->random, text);
        id = slice_cstr(text);
    }
    if (!m) {
        m = grp_reader_new(g, id, q->instance_id);
        grp_dirty(g, m, DIRTY_MEMBER | DIRTY_CURRENT);
    } else if (!slice_eq(m->id, id)) {
        grp_reader_rename(g, m, id);
        m->epoch = m->previous_epoch = 0;
        grp_dirty(g, m, DIRTY_MEMBER | DIRTY_TARGET | DIRTY_CURRENT);
    } else if (q->instance_id.p && !slice_eq(m->instance_id, q->instance_id)) {
        grp_reader_instance(g, m, q->instance_id);
        grp_dirty(g, m, DIRTY_MEMBER);
    }
    return m;
}
static void beat(struct grp_ctx *c, struct grp_group *g, struct grp_reader *m, const struct grp_owned *owned)
{
    const struct kp_consumer_group_heartbeat_request *q = c->ev->consumer;
    if (!g) g = grp_create(c, q->group_id);
    if (!g->consumer) {
        struct grp_consumer *k = grp_consumer_new(g);
        k->classic_goes = g->recorded;
        k->epoch = 1; /* 0 is a member's that joins */
        k->dirty |= DIRTY_EPOCH;
        grp_disown(&g->protocol_type);
    }
    if (!q->member_epoch) m = join(c, g, m);
    bool reads = update(c, g, m);
    if (reads) grp_regex_drop_unused(g);
    bool other_assignor = assignor_update(c, g, m);
    int moved = grp_advance(c, g, m, owned, reads || other_assignor);
    watch_revocation(c, m, moved);
    grp_session_restart(c, g, m);

    heartbeat_response *r = new_response(c);
    struct arena *a = c->ev->waiter->arena;
    r->member_id = arena_slice_dup(a, m->id);
    r->member_epoch = m->epoch;
    r->heartbeat_interval_ms = settings_of(c, g).heartbeat_interval_ms;
    want_regex(c, g, m, r);
    bool full = !q->member_epoch || (q->rebalance_timeout_ms != -1 && owned->told &&
                                     (q->subscribed_topic_names_n >= 0 || q->subscribed_topic_regex.p));
    if (full || moved & GRP_REASSIGNED) tell_assignment(a, m, r);
    grp_consumer_log(c, g);
    grp_answer(c, g, r);
}

/* ---- leaving ---- */
void grp_members_left(struct grp_ctx *c, struct grp_group *g, bool consumers)
{
    struct grp_consumer *k = g->consumer;
    if (consumers && grp_may_downgrade(c, g)) {
        grp_downgrade(c, g);
        grp_rebalance(c, g);
        return;
    }
    grp_regex_drop_unused(g);
    grp_consumer_subscriptions(g);
    k->hash = grp_topics_hash(c, g);
    k->version = c->ev->world ? c->ev->world->version : 0;
    k->epoch++;
    k->dirty |= DIRTY_EPOCH;
    grp_consumer_log(c, g);
}
static void fence(struct grp_ctx *c, struct grp_group *g, struct grp_reader *m)
{
    bool consumer = !m->classic;
    grp_reader_remove(c->s, g, m);
    grp_members_left(c, g, consumer);
}
static void leave(struct grp_ctx *c, struct grp_group *g, struct grp_reader *m)
{
    const struct kp_consumer_group_heartbeat_request *q = c->ev->consumer;
    heartbeat_response *r = new_response(c);
    r->member_id = arena_slice_dup(c->ev->waiter->arena, q->member_id);
    r->member_epoch = q->member_epoch;
    if (q->member_epoch == GRP_LEFT_STATIC) {
        /* It may be back before its session ends, and nobody else has its partitions until then. */
        struct grp_tps assigned = m->assigned;
        m->assigned = (struct grp_tps){0};
        /* Its successor starts at epoch 0, and may commit these partitions with any epoch. */
        for (size_t i = 0; i < assigned.n; i++) assigned.v[i].epoch = 0;
        grp_reader_hold(g, m, assigned, (struct grp_tps){0});
        m->epoch = GRP_LEFT_STATIC;
        grp_dirty(g, m, DIRTY_CURRENT);
        grp_timer_cancel(c->s, &m->rebalance);
        grp_consumer_log(c, g);
    } else fence(c, g, m);
    grp_answer(c, g, r);
}
static void on_leave(struct grp_ctx *c)
{
    const struct kp_consumer_group_heartbeat_request *q = c->ev->consumer;
    struct grp_group *g = grp_find(c->s, q->group_id);
    if (!g) {
        REFUSE(c, KERR_GROUP_ID_NOT_FOUND, "Group %.*s not found.", TEXT(q->group_id));
        return;
    }
    if (!g->consumer) {
        REFUSE(c, KERR_GROUP_ID_NOT_FOUND, "Group %.*s is not a consumer group.", TEXT(q->group_id));
        return;
    }
    struct grp_reader *m =
        q->instance_id.p ? grp_reader_static(g, q->instance_id) : grp_reader_find(g, q->member_id);
    if (!m && q->instance_id.p)
        REFUSE(c, KERR_UNKNOWN_MEMBER_ID, "Instance id %.*s is unknown.", TEXT(q->instance_id));
    else if (!m)
        REFUSE(c, KERR_UNKNOWN_MEMBER_ID, "Member %.*s is not a member of group %.*s.", TEXT(q->member_id),
               TEXT(q->group_id));
    else if (!slice_eq(m->id, q->member_id))
        REFUSE(c, KERR_FENCED_INSTANCE_ID,
               "Static member %.*s with instance id %.*s was fenced by member %.*s.", TEXT(q->member_id),
               TEXT(q->instance_id), TEXT(m->id));
    else leave(c, g, m);
}

void grp_on_consumer_heartbeat(struct grp_ctx *c)
{
    const struct kp_consumer_group_heartbeat_request *q = c->ev->consumer;
    const char *why = invalid(c);
    struct grp_group *g;
    struct grp_reader *m;
    if (why) {
        refuse(c, KERR_INVALID_REQUEST, why);
        return;
    }
    if (assignor_unknown(c, q->server_assignor)) return;
    if (q->member_epoch < 0) {
        on_leave(c);
        return;
    }
    if (!group_of(c, &g)) return;
    if (g && !g->consumer && !grp_is_empty(g) && !grp_upgrade(c, g)) {
        REFUSE(c, KERR_GROUP_ID_NOT_FOUND,
               "Cannot upgrade the classic group %.*s to consumer group because the embedded consumer "
               "protocol is "
               "malformed.",
               TEXT(q->group_id));
        return;
    }
    struct grp_group *as = g && g->consumer ? g : NULL;
    if (as && grp_consumer_is_full(c->s, as, q->member_id, q->instance_id)) {
        REFUSE(c, KERR_GROUP_MAX_SIZE_REACHED,
               "The consumer group has reached its maximum capacity of %d members.",
               c->s->config.consumer_size_max);
        return;
    }
    struct grp_owned owned = owned_of(q);
    if (member_of(c, as, &owned, &m)) beat(c, g, m, &owned);
    grp_tps_free(&owned.tps);
}

/* ---- time ---- */
void grp_consumer_on_timer(struct grp_ctx *c, struct grp_timer *t)
{
    struct grp_group *g = t->group;
    struct grp_reader *m = t->owner;
    const struct grp_member as = {.client_id = m->client_id, .client_host = m->client_host};
    grp_note(c, t->kind == GRP_TIMER_SESSION ? GRP_MEMBER_SILENT : GRP_MEMBER_ABSENT, g->id, &as, 0, 1);
    fence(c, g, m);
}
void grp_consumer_loaded(struct grp_ctx *c, struct grp_group *g)
{
    LIST_FOREACH(l, &g->consumer->members)
    {
        struct grp_reader *m = LIST_ENTRY(l, struct grp_reader, in_group);
        if (!m->described) { /* a damaged log, or one that ends in the middle of a batch */
            grp_reader_remove(c->s, g, m);
            continue;
        }
        grp_session_restart(c, g, m);
        watch_revocation(c, m, true);
    }
    grp_regex_drop_unused(g);
    grp_consumer_own_all(g);
    grp_consumer_subscriptions(g);
}

/* ---- the log ---- */
void grp_consumer_logged(struct grp_group *g, uint64_t token, int error)
{
    size_t kept = 0;
    if (g->consumer && error) g->consumer->all_dirty = true;
    for (size_t i = 0; i < g->gone_n; i++) {
        if (g->gone[i].token == token && !error) {
            grp_disown(&g->gone[i].id);
            continue;
        }
        if (g->gone[i].token == token) g->gone[i].token = 0;
        g->gone[kept++] = g->gone[i];
    }
    g->gone_n = kept;
}

int16_t grp_consumer_overtaken(const struct grp_group *g, const void *response)
{
    const heartbeat_response *r = response;
    if (r->member_epoch <= 0 || (g->consumer && grp_reader_find(g, r->member_id))) return KERR_NONE;
    return KERR_UNKNOWN_MEMBER_ID;
}

/* ---- offsets ---- */
int grp_consumer_commit_error(const struct grp_group *g, struct slice member_id, struct slice instance_id,
                              int32_t epoch, bool transactional)
{
    if (epoch < 0 && !g->consumer->members_n) return KERR_NONE;
    if (transactional && epoch < 0 && !member_id.n && !instance_id.p) return KERR_NONE;
    const struct grp_reader *m = grp_reader_find(g, member_id);
    if (!m) return KERR_UNKNOWN_MEMBER_ID;
    if (epoch == m->epoch) return KERR_NONE;
    return m->classic ? KERR_ILLEGAL_GENERATION : KERR_STALE_MEMBER_EPOCH;
}
bool grp_consumer_had(const struct grp_ctx *c, const struct grp_group *g, struct slice member_id,
                      int32_t epoch, struct slice topic, int32_t partition)
{
    const struct grp_reader *m = grp_reader_find(g, member_id);
    struct grp_topic t;
    if (!m || epoch > m->epoch || !grp_topic_by_name(c->ev->world, topic, &t)) return false;
    const struct grp_tp key = {t.id, partition, 0}, *has = grp_tps_find(&m->assigned, &key);
    if (!has) has = grp_tps_find(&m->revoking, &key);
    return has && epoch >= has->epoch;
}

/* ---- descriptions ---- */
const char *grp_consumer_state(const struct grp_group *g)
{
    const struct grp_consumer *k = g->consumer;
    if (!k->members_n) return "Empty";
    if (k->epoch > k->assignment_epoch) return "Assigning";
    LIST_FOREACH(l, &k->members)
    {
        const struct grp_reader *m = LIST_ENTRY(l, struct grp_reader, in_group);
        if (m->place != GRP_PLACE_STABLE || m->epoch != k->assignment_epoch) return "Reconciling";
    }
    return "Stable";
}
typedef struct kp_consumer_group_describe_response_described_group described_group;
typedef struct kp_consumer_group_describe_response_member described_member;
typedef struct kp_consumer_group_describe_response_assignment described_assignment;
static void describe_partitions(const struct grp_ctx *c, const struct grp_tps *s, described_assignment *to)
{
    struct arena *a = c->ev->waiter->arena;
    int32_t *numbers = arena_zalloc(a, s->n, sizeof *numbers);
    struct grp_topic t;
    bool known = false;
    to->topic_partitions = arena_zalloc(a, s->n, sizeof *to->topic_partitions);
    for (size_t i = 0; i < s->n; i++) {
        const struct grp_tp *tp = &s->v[i];
        if (!i || !uuid_eq(tp->topic, tp[-1].topic)) {
            known = grp_topic_by_id(c->ev->world, tp->topic, &t);
            if (known) {
                to->topic_partitions[to->topic_partitions_n].topic_id = tp->topic;
                to->topic_partitions[to->topic_partitions_n].topic_name = arena_slice_dup(a, t.name);
                to->topic_partitions[to->topic_partitions_n++].partitions = numbers + i;
            }
        }
        numbers[i] = tp->partition;
        if (known) to->topic_partitions[to->topic_partitions_n - 1].partitions_n++;
    }
}
static struct slice dup_nullable(struct arena *a, struct slice s)
{
    return s.p ? arena_slice_dup(a, s) : s;
}
static void describe_member(const struct grp_ctx *c, const struct grp_reader *m, described_member *to)
{
    struct arena *a = c->ev->waiter->arena;
    kp_consumer_group_describe_response_member_init(to);
    to->member_id = arena_slice_dup(a, m->id);
    to->instance_id = dup_nullable(a, m->instance_id);
    to->rack_id = dup_nullable(a, m->rack_id);
    to->member_epoch = m->epoch;
    to->client_id = arena_slice_dup(a, m->client_id);
    to->client_host = arena_slice_dup(a, m->client_host);
    to->subscribed_topic_names = arena_zalloc(a, m->topics_n, sizeof *to->subscribed_topic_names);
    for (size_t i = 0; i < m->topics_n; i++)
        to->subscribed_topic_names[to->subscribed_topic_names_n++] = arena_slice_dup(a, m->topics[i]);
    to->subscribed_topic_regex = m->regex.p ? arena_slice_dup(a, m->regex) : KP_EMPTY;
    struct grp_tps held = {xcalloc(m->assigned.n + m->revoking.n + 1, sizeof *held.v), 0};
    for (size_t i = 0; i < m->assigned.n; i++) held.v[held.n++] = m->assigned.v[i];
    for (size_t i = 0; i < m->revoking.n; i++) held.v[held.n++] = m->revoking.v[i];
    held = grp_tps_of(held.v, held.n);
    describe_partitions(c, &held, &to->assignment);
    grp_tps_free(&held);
    describe_partitions(c, &m->target, &to->target_assignment);
    to->member_type = !m->classic;
}
void grp_on_consumer_describe(struct grp_ctx *c)
{
    const struct kp_consumer_group_describe_request *q = c->ev->consumer_describe;
    struct arena *a = c->ev->waiter->arena;
    struct kp_consumer_group_describe_response *r = arena_alloc(a, sizeof *r);
    kp_consumer_group_describe_response_init(r);
    r->groups = arena_zalloc(a, (size_t)q->group_ids_n, sizeof *r->groups);
    for (int32_t i = 0; i < q->group_ids_n; i++) {
        const struct grp_group *g = grp_find(c->s, q->group_ids[i]);
        described_group *to = &r->groups[r->groups_n++];
        kp_consumer_group_describe_response_described_group_init(to);
        to->group_id = arena_slice_dup(a, q->group_ids[i]);
        if (!g || !g->consumer) {
            to->error_code = KERR_GROUP_ID_NOT_FOUND;
            to->error_message = slice_cstr(
                arena_printf(a, g ? "Group %.*s is not a consumer group." : "Group %.*s not found.",
                             TEXT(q->group_ids[i])));
            continue;
        }
        to->group_state = slice_cstr(grp_consumer_state(g));
        to->group_epoch = g->consumer->epoch;
        to->assignment_epoch = g->consumer->assignment_epoch;
        to->assignor_name = slice_cstr(grp_assignor_name(grp_assignor_of(c->s, g)));
        to->members = arena_zalloc(a, g->consumer->members_n, sizeof *to->members);
        LIST_FOREACH(l, &g->consumer->members)
        describe_member(c, LIST_ENTRY(l, struct grp_reader, in_group), &to->members[to->members_n++]);
    }
    grp_reply(c, c->ev->waiter, r);
}
