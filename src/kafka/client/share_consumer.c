/* Membership and routes. Both clients are impatient: each failure comes back here, so that the next attempt
 * looks for the coordinator or leader again. */
#include "client/share_consumer_int.h"
#include "base/backoff.h"
#include "client/client_int.h"

#include <stdlib.h>

#define RETRY_MS 200
#define EAGER_MS 25
#define QUIET_MS 60000
#define LEAVES_MAX 2
#define SESSION_MS 45000 /* the default of group.share.session.timeout.ms, which no response reveals */
#define EPOCH_LEAVE (-1)

static void consumer_fail(struct share_consumer *c, int err, struct slice why)
{
    if (c->failure) return;
    c->failure = err;
    if (err == ERR_GROUP_AUTHORIZATION_FAILED)
        strbuf_printf(&c->why, "not authorized to read group %s", c->conf.group);
    else if (err == ERR_TOPIC_AUTHORIZATION_FAILED && !why.n) {
        strbuf_add_cstr(&c->why, "not authorized to read topic");
        for (int i = 0; i < c->conf.topics_n; i++)
            strbuf_printf(&c->why, "%s %s", i ? " or" : "", c->conf.topics[i]);
    } else strbuf_add_slice(&c->why, why.n ? why : slice_cstr(err_text(err)));
}

bool share_hang_ups_persist(int64_t *until_ms, int err, int64_t now_ms, int64_t timeout_ms)
{
    if (err != ERR_EOF) return false;
    if (!*until_ms) *until_ms = now_ms + timeout_ms;
    return now_ms >= *until_ms;
}

void share_consumer_trouble(struct share_consumer *c, int err, struct slice why)
{
    int64_t now_ms = os_mono_ms(c->shard->os);
    bool shut_out = !c->control->served &&
                    share_hang_ups_persist(&c->hang_ups_until_ms, err, now_ms, c->control->conf.timeout_ms);
    if (shut_out || err == ERR_SASL_AUTHENTICATION_FAILED || err == ERR_GROUP_AUTHORIZATION_FAILED ||
        err == ERR_TOPIC_AUTHORIZATION_FAILED || err == ERR_UNSUPPORTED_VERSION ||
        err == ERR_INVALID_TOPIC_EXCEPTION)
        consumer_fail(c, err, why);
    else if (now_ms >= c->quiet_until_ms) {
        char *text = why.n ? xstrndup(why.p, why.n) : xstrdup(err_text(err));
        c->quiet_until_ms = now_ms + QUIET_MS;
        c->conf.warn_cb(c->conf.arg, text);
        free(text);
    }
}

void share_topic_trouble(struct share_consumer *c, struct slice topic, int16_t code, struct slice message)
{
    struct strbuf why = {0};
    bool denied = code == KERR_TOPIC_AUTHORIZATION_FAILED;
    strbuf_add_cstr(&why, denied ? "not authorized to read topic " : "topic ");
    strbuf_add_slice(&why, topic);
    if (!denied) {
        strbuf_add_cstr(&why, ": ");
        strbuf_add_slice(&why, message.n ? message : slice_cstr(kafka_error_text(code)));
    } else if (c->conf.creates_topics) strbuf_add_cstr(&why, ", or to create it if it is missing");
    share_consumer_trouble(c, err_of_kafka(code), strbuf_slice(&why));
    strbuf_fini(&why);
}

/* ---- partitions ---- */
static uint64_t source_hash(const struct share_source *p)
{
    return hash_bytes((uint64_t)p->index, p->id.b, sizeof p->id.b);
}

static bool source_eq(const void *value, const void *key)
{
    const struct share_source *a = value, *b = key;
    return a->index == b->index && uuid_eq(a->id, b->id);
}

struct share_source *share_source_find(const struct share_consumer *c, struct uuid id, int32_t index)
{
    const struct share_source key = {.id = id, .index = index};
    return map_get(&c->sources, source_hash(&key), &key, source_eq);
}

static struct share_source *source_of(struct share_consumer *c, struct uuid id, int32_t index)
{
    struct share_source *p = share_source_find(c, id, index);
    if (p) return p;
    p = arena_alloc(&c->arena, sizeof *p);
    *p = (struct share_source){.id = id, .index = index};
    map_put(&c->sources, source_hash(p), p);
    return p;
}

static void sources_learn(struct share_consumer *c, const struct kp_metadata_response_topic *t)
{
    if (t->error_code && !(c->conf.creates_topics && kafka_error_retriable(t->error_code)))
        share_topic_trouble(c, t->name, t->error_code, KP_EMPTY);
    for (int32_t i = 0; t->name.n && i < t->partitions_n; i++) {
        struct share_source *p = source_of(c, t->topic_id, t->partitions[i].partition_index);
        int32_t node = t->partitions[i].leader_id;
        int port;
        if (!p->topic) p->topic = arena_strndup(&c->arena, t->name.p, t->name.n);
        p->leader = client_node_host(c->data, node, &port) ? share_leader_of(c, node) : NULL;
    }
}

static void metadata_answered(struct client_call *call, int rc)
{
    struct share_consumer *c = call->arg;
    timer_set_ms(c->shard, &c->metadata_timer, RETRY_MS);
    if (rc) {
        share_consumer_trouble(c, rc, strbuf_slice(&call->why));
        return;
    }
    struct slice id = c->metadata_resp.cluster_id;
    if (!c->cluster_id.n) c->cluster_id = arena_slice_dup(&c->arena, id);
    if (id.n && !slice_eq(id, c->cluster_id)) {
        consumer_fail(c, ERR_INCONSISTENT_CLUSTER_ID,
                      slice_cstr("another cluster has taken over the address"));
        return;
    }
    client_learn(c->control, &c->metadata_resp);
    client_learn(c->data, &c->metadata_resp);
    for (int32_t i = 0; i < c->metadata_resp.topics_n; i++) sources_learn(c, &c->metadata_resp.topics[i]);
    share_consumer_wake(c);
}

static void metadata_rested(struct timer *t, struct shard *s)
{
    (void)s;
    share_consumer_wake(CONTAINER_OF(t, struct share_consumer, metadata_timer));
}

static void metadata_pump(struct share_consumer *c)
{
    bool needed = !c->metadata_resp.brokers_n;
    if (c->metadata.client || timer_armed(&c->metadata_timer) || c->closing || c->failure) return;
    MAP_FOREACH(it, struct share_source, p, &c->sources) needed |= p->assigned && !p->leader;
    if (needed) client_send(c->control, &c->metadata);
}

/* ---- heartbeats ---- */
static void beat_assign(struct share_consumer *c,
                        const struct kp_share_group_heartbeat_response_assignment *a)
{
    c->assigned = false;
    MAP_FOREACH(it, struct share_source, p, &c->sources) p->assigned = false;
    for (int32_t i = 0; a && i < a->topic_partitions_n; i++)
        for (int32_t k = 0; k < a->topic_partitions[i].partitions_n; k++) {
            source_of(c, a->topic_partitions[i].topic_id, a->topic_partitions[i].partitions[k])->assigned =
                true;
            c->assigned = true;
        }
}

/* Returns the delay until the next heartbeat. */
static int64_t beat_accept(struct share_consumer *c)
{
    int64_t interval_ms = max_i64(c->beat_resp.heartbeat_interval_ms, EAGER_MS);
    c->beat_req.member_epoch = c->beat_resp.member_epoch;
    c->member_until_ms = os_exact_ns(c->shard->os) / 1000000 + SESSION_MS;
    if (c->beat_resp.assignment) beat_assign(c, c->beat_resp.assignment);
    /* A new group's partitions are assigned a moment after the first heartbeat. */
    c->eager_ms = c->assigned ? EAGER_MS : backoff_next_ms(c->eager_ms, EAGER_MS, interval_ms);
    return c->assigned ? interval_ms : c->eager_ms;
}

static void beat_answered(struct client_call *call, int rc)
{
    struct share_consumer *c = call->arg;
    int16_t code = c->beat_resp.error_code;
    int64_t delay_ms = RETRY_MS;
    if (rc || code) route_forget(c->control, call);
    if (c->leaves_n) {
        /* The coordinator may have moved since the last heartbeat. */
        c->closed = !(rc || code) || c->leaves_n++ == LEAVES_MAX;
        if (!c->closed) client_send(c->control, call);
        return;
    }
    if (rc) share_consumer_trouble(c, rc, strbuf_slice(&call->why));
    else if (!code) delay_ms = beat_accept(c);
    else if (code == KERR_UNKNOWN_MEMBER_ID || code == KERR_FENCED_MEMBER_EPOCH ||
             (code == KERR_GROUP_ID_NOT_FOUND && c->beat_req.member_epoch)) {
        c->beat_req.member_epoch = 0;
        beat_assign(c, NULL);
    } else if (code == KERR_TOPIC_AUTHORIZATION_FAILED) consumer_fail(c, err_of_kafka(code), KP_EMPTY);
    else if (!kafka_error_retriable(code)) consumer_fail(c, err_of_kafka(code), c->beat_resp.error_message);
    timer_set_ms(c->shard, &c->beat_timer, delay_ms);
    share_consumer_wake(c);
}

static void beat_send(struct timer *t, struct shard *s)
{
    struct share_consumer *c = CONTAINER_OF(t, struct share_consumer, beat_timer);
    (void)s;
    if (!c->closing && !c->failure) client_send(c->control, &c->beat);
}

/* ---- the consumer ---- */
static void consumer_pump(struct timer *t, struct shard *s)
{
    struct share_consumer *c = CONTAINER_OF(t, struct share_consumer, pump);
    bool busy = c->beat.client != NULL;
    (void)s;
    for (struct share_record *r; c->closing && (r = share_consumer_next(c)) != NULL;) {
        r->topic = NULL; /* the owner never saw it */
        share_consumer_settle(c, r, VERDICT_RELEASE);
    }
    metadata_pump(c);
    LIST_FOREACH(it, &c->leaders)
    {
        struct share_leader *l = LIST_ENTRY(it, struct share_leader, link);
        share_leader_pump(l);
        busy |= l->call.client != NULL;
    }
    if (!c->closing || busy || c->leaves_n) return;
    c->leaves_n = 1;
    c->closed = c->beat_req.member_epoch == 0;
    c->beat_req.member_epoch = EPOCH_LEAVE;
    if (!c->closed) client_send(c->control, &c->beat);
}

void share_consumer_wake(struct share_consumer *c)
{
    if (!timer_armed(&c->pump)) timer_set_ms(c->shard, &c->pump, 0);
}

static void consumer_calls_init(struct share_consumer *c)
{
    int n = c->conf.topics_n;
    struct slice *names = arena_zalloc(&c->arena, (size_t)n, sizeof *names);
    struct kp_metadata_request_topic *topics = arena_zalloc(&c->arena, (size_t)n, sizeof *topics);
    for (int i = 0; i < n; i++) topics[i].name = names[i] = slice_cstr(c->conf.topics[i]);
    c->metadata_req = (struct kp_metadata_request){
        .topics = topics, .topics_n = n, .allow_auto_topic_creation = c->conf.creates_topics};
    c->beat_req = (struct kp_share_group_heartbeat_request){.group_id = slice_cstr(c->conf.group),
                                                            .member_id = slice_cstr(c->member),
                                                            .rack_id = slice_cstr(c->conf.rack),
                                                            .subscribed_topic_names = names,
                                                            .subscribed_topic_names_n = n};
    client_call_init(&c->metadata);
    c->metadata.key = KP_API_METADATA;
    c->metadata.req = &c->metadata_req;
    c->metadata.resp = &c->metadata_resp;
    c->metadata.done = metadata_answered;
    client_call_init(&c->beat);
    c->beat.to = CLIENT_GROUP;
    c->beat.name = c->beat_req.group_id;
    c->beat.key = KP_API_SHARE_GROUP_HEARTBEAT;
    c->beat.req = &c->beat_req;
    c->beat.resp = &c->beat_resp;
    c->beat.done = beat_answered;
    c->beat.arg = c->metadata.arg = c;
}

int share_consumer_new(struct shard *s, const struct share_consumer_conf *conf, struct share_consumer **out,
                       struct strbuf *why)
{
    struct share_consumer *c = xmalloc(sizeof *c);
    struct client_conf client = conf->client;
    struct uuid id;
    *c = (struct share_consumer){.conf = *conf,
                                 .shard = s,
                                 .limit = INT64_MAX,
                                 .eager_ms = EAGER_MS,
                                 .pump.fire = consumer_pump,
                                 .beat_timer.fire = beat_send,
                                 .metadata_timer.fire = metadata_rested};
    arena_init(&c->arena);
    map_init(&c->sources);
    list_init(&c->leaders);
    list_init(&c->ready);
    kp_writer_init(&c->scratch, 0);
    os_entropy(s->os, &id, sizeof id);
    uuid_format(id, c->member);
    consumer_calls_init(c);
    client.impatient = true;
    int rc = client_new(s, &client, &c->control, why);
    if (rc == 0) {
        client.bootstrap = NULL;
        client.timeout_ms = c->control->conf.timeout_ms + conf->wait_ms;
        rc = client_new(s, &client, &c->data, why);
    }
    if (rc) {
        share_consumer_free(c);
        return rc;
    }
    share_consumer_wake(c);
    timer_set_ms(s, &c->beat_timer, 0);
    *out = c;
    return 0;
}

void share_consumer_free(struct share_consumer *c)
{
    LIST_FOREACH(it, &c->leaders) share_leader_free(LIST_ENTRY(it, struct share_leader, link));
    timer_cancel(c->shard, &c->pump);
    timer_cancel(c->shard, &c->beat_timer);
    timer_cancel(c->shard, &c->metadata_timer);
    client_call_fini(&c->beat);
    client_call_fini(&c->metadata);
    if (c->data) client_free(c->data);
    if (c->control) client_free(c->control);
    kp_writer_fini(&c->scratch);
    map_fini(&c->sources);
    arena_fini(&c->arena);
    strbuf_fini(&c->why);
    free(c);
}

void share_consumer_want(struct share_consumer *c, int32_t n)
{
    if (n > c->wanted) share_consumer_wake(c);
    c->wanted = n;
}

void share_consumer_limit(struct share_consumer *c, int64_t n)
{
    if (!c->conf.record_limit) return;
    if (n > c->limit) share_consumer_wake(c);
    c->limit = n;
}

bool share_consumer_is_member(const struct share_consumer *c)
{
    return c->beat_req.member_epoch > 0 && os_exact_ns(c->shard->os) / 1000000 < c->member_until_ms;
}

int64_t share_consumer_round_trip_ms(const struct share_consumer *c)
{
    int64_t least_ms = 0;
    LIST_FOREACH(it, &c->leaders)
    {
        int64_t ms = LIST_ENTRY(it, struct share_leader, link)->round_trip_ms;
        if (ms && (!least_ms || ms < least_ms)) least_ms = ms;
    }
    return least_ms;
}

bool share_consumer_fetching(const struct share_consumer *c)
{
    LIST_FOREACH(it, &c->leaders)
    {
        if (share_leader_asked(LIST_ENTRY(it, struct share_leader, link))) return true;
    }
    return false;
}

struct share_record *share_consumer_next(struct share_consumer *c)
{
    return list_empty(&c->ready) ? NULL
                                 : LIST_ENTRY(list_pop_front(&c->ready), struct share_record, in_ready);
}

void share_consumer_close(struct share_consumer *c)
{
    c->closing = true;
    share_consumer_wake(c);
}

bool share_consumer_closed(const struct share_consumer *c)
{
    return c->closed;
}

int share_consumer_failure(const struct share_consumer *c, const char **why)
{
    if (why) *why = strbuf_cstr(&c->why);
    return c->failure;
}
