/* survey_begin -> Metadata -> metadata_done -> ListOffsets to each leader -> offsets_done -> the result */
#include "listen/survey.h"
#include "base/grow.h"
#include "base/hash.h"
#include "base/map.h"
#include "base/text.h"
#include "client/connection.h"
#include "client/cursor.h"
#include "client/security.h"
#include "kp/describe_groups.h"
#include "kp/fetch.h"
#include "kp/list_offsets.h"
#include "kp/metadata.h"
#include "os/blocking.h"
#include "shard/alone.h"
#include "rk/implied_login.h"

#include <stdlib.h>

#define FETCH_BYTES (2 << 20)
#define FETCH_VERSION 12   /* the last with topic names */
#define DESCRIBE_VERSION 5 /* the last in which an unknown group is Dead, and no error */

enum bound { BOUND_HIGH, BOUND_LOW, BOUND_STABLE };
struct offsets_call {
    struct offsets_call *next;
    struct client_call call;
    enum bound bound;
    struct kp_list_offsets_request req;
    struct kp_list_offsets_response resp;
};
struct survey {
    struct alone alone;
    struct client_security *security;
    struct client *client; /* NULL: see unusable */
    struct strbuf unusable;
    struct survey_query query;
    struct survey_result result;
    int result_cap, calls_n;
    struct map partitions; /* of the result */
    struct arena arena;
    struct client_call metadata;
    struct kp_metadata_request metadata_req;
    struct kp_metadata_response metadata_resp;
    struct offsets_call *offsets;
};

/* ---- life ---- */
static void servers_add_ports(struct properties *p)
{
    struct strbuf servers = {0};
    for (struct slice list = slice_cstr(properties_get(p, "bootstrap.servers")), server;
         text_take_name(&list, &server);)
        strbuf_printf(&servers, "%.*s%s,", (int)server.n, (const char *)server.p,
                      memchr(server.p, ':', server.n) ? "" : ":9092");
    properties_set(p, "bootstrap.servers", strbuf_cstr(&servers));
    strbuf_fini(&servers);
}

struct survey *survey_new(const struct properties *given, survey_security_cb *security_new)
{
    struct survey *s = xcalloc(1, sizeof *s);
    struct properties p = {0};
    alone_init(&s->alone);
    arena_init(&s->arena);
    client_call_init(&s->metadata);
    for (int i = 0; i < given->n; i++) properties_set(&p, given->names[i], given->values[i]);
    properties_inherit_file(&p, given);
    int rc = properties_resolve(&p, given, &s->unusable);
    servers_add_ports(&p);
    if (rc == 0) rc = implied_login_add(&p, &s->unusable);
    if (rc == 0)
        rc = security_new ? security_new(&p, &s->security, &s->unusable)
                          : client_security_new(NULL, properties_setting, &p, &s->security, &s->unusable);
    const struct client_conf conf = {.bootstrap = properties_get(&p, "bootstrap.servers"),
                                     .client_id = properties_get(&p, "client.id"),
                                     .timeout_ms = SURVEY_CALL_MS,
                                     .impatient = true,
                                     .security = s->security};
    if (rc || client_new(&s->alone.shard, &conf, &s->client, &s->unusable)) s->client = NULL;
    properties_free(&p);
    os_linux_hand_over(s->alone.shard.os);
    return s;
}

bool survey_is_usable(const struct survey *s)
{
    return s->client != NULL;
}

static void survey_clear(struct survey *s)
{
    client_cancel(&s->metadata);
    for (; s->offsets; s->offsets = s->offsets->next) client_call_fini(&s->offsets->call);
    map_fini(&s->partitions);
    map_init(&s->partitions);
    arena_fini(&s->arena);
    arena_init(&s->arena);
    s->calls_n = s->result.n = 0;
    s->result.failure = NULL;
}

void survey_free(struct survey *s)
{
    survey_clear(s);
    client_call_fini(&s->metadata);
    if (s->client) client_free(s->client);
    alone_fini(&s->alone);
    if (s->security) client_security_free(s->security);
    strbuf_fini(&s->unusable);
    free(s->result.v);
    free(s);
}

/* ---- offsets ---- */
struct partition_key {
    struct slice topic;
    int32_t index;
};

static uint64_t partition_hash(struct partition_key k)
{
    return hash_bytes((uint64_t)k.index, k.topic.p, k.topic.n);
}

static bool partition_eq(const void *value, const void *key)
{
    const struct survey_partition *p = value;
    const struct partition_key *k = key;
    return p->index == k->index && slice_eq_cstr(k->topic, p->topic);
}

static void offset_take(struct survey *s, enum bound bound, struct slice topic,
                        const struct kp_list_offsets_response_partition *from)
{
    struct partition_key key = {topic, from->partition_index};
    struct survey_partition *p = map_get(&s->partitions, partition_hash(key), &key, partition_eq);
    if (!p || from->error_code) return;
    if (bound == BOUND_LOW) p->low = from->offset;
    else if (bound == BOUND_STABLE || !s->query.read_committed) p->end = from->offset;
    if (bound == BOUND_HIGH) {
        p->stamp.high = from->offset;
        p->stamp.epoch = from->leader_epoch;
        p->connection = client_connection_id(s->client, p->leader);
    }
    p->answered = p->stamp.high >= 0 && (!s->query.full || (p->low >= 0 && p->end >= 0));
}

static void offsets_done(struct client_call *call, int rc)
{
    struct survey *s = call->arg;
    const struct offsets_call *c = CONTAINER_OF(call, struct offsets_call, call);
    s->calls_n--;
    for (int32_t i = 0; rc == 0 && i < c->resp.topics_n; i++)
        for (int32_t k = 0; k < c->resp.topics[i].partitions_n; k++)
            offset_take(s, c->bound, c->resp.topics[i].name, &c->resp.topics[i].partitions[k]);
}

static void offsets_send(struct survey *s, int32_t leader, enum bound bound)
{
    size_t n = 0;
    for (int i = 0; i < s->result.n; i++) n += s->result.v[i].leader == leader;
    if (!n) return;
    struct offsets_call *c = arena_zalloc(&s->arena, 1, sizeof *c);
    struct kp_list_offsets_request_partition *next = arena_zalloc(&s->arena, n, sizeof *next);
    struct kp_list_offsets_request_topic *topic = NULL;
    c->req = (struct kp_list_offsets_request){.replica_id = -1,
                                              .isolation_level = (int8_t)(bound == BOUND_STABLE),
                                              .topics = arena_zalloc(&s->arena, n, sizeof *topic),
                                              .timeout_ms = SURVEY_CALL_MS};
    for (int i = 0; i < s->result.n; i++) {
        const struct survey_partition *p = &s->result.v[i];
        if (p->leader != leader) continue;
        if (!topic || (const char *)topic->name.p != p->topic) {
            topic = &c->req.topics[c->req.topics_n++];
            *topic = (struct kp_list_offsets_request_topic){slice_cstr(p->topic), next, 0};
        }
        *next++ = (struct kp_list_offsets_request_partition){p->index, -1, bound == BOUND_LOW ? -2 : -1};
        topic->partitions_n++;
    }
    c->bound = bound;
    c->next = s->offsets;
    s->offsets = c;
    client_call_init(&c->call);
    c->call.to = CLIENT_NODE;
    c->call.node = leader;
    c->call.key = KP_API_LIST_OFFSETS;
    c->call.req = &c->req;
    c->call.resp = &c->resp;
    c->call.done = offsets_done;
    c->call.arg = s;
    s->calls_n++;
    client_send(s->client, &c->call);
}

/* ---- metadata ---- */
static void topic_take(struct survey *s, const struct kp_metadata_response_topic *t)
{
    const char *name = arena_strndup(&s->arena, t->name.p, t->name.n);
    struct stamp stamp = stamp_of(s->metadata_resp.cluster_id, t->name, t->topic_id);
    stamp.high = -1;
    for (int32_t i = 0; i < t->partitions_n; i++) {
        const struct kp_metadata_response_partition *p = &t->partitions[i];
        if (!s->query.wanted(s->query.arg, name, p->partition_index)) continue;
        s->result.v = grown(s->result.v, s->result.n, &s->result_cap, sizeof *s->result.v);
        s->result.v[s->result.n++] = (struct survey_partition){
            name, p->partition_index, p->leader_id, p->replica_nodes_n, p->isr_nodes_n, false, stamp, -1, -1,
            0};
    }
}

static void metadata_done(struct client_call *call, int rc)
{
    struct survey *s = call->arg;
    const struct kp_metadata_response *m = &s->metadata_resp;
    s->calls_n--;
    if (rc || !m->brokers_n) {
        s->result.failure = rc ? strbuf_cstr(&call->why) : "no broker is ready";
        return;
    }
    client_learn(s->client, m);
    for (int32_t i = 0; i < m->topics_n; i++)
        if (!m->topics[i].error_code && m->topics[i].name.n) topic_take(s, &m->topics[i]);
    for (int i = 0; i < s->result.n; i++) {
        struct partition_key key = {slice_cstr(s->result.v[i].topic), s->result.v[i].index};
        if (!map_get(&s->partitions, partition_hash(key), &key, partition_eq))
            map_put(&s->partitions, partition_hash(key), &s->result.v[i]);
    }
    for (int32_t i = 0; i < m->brokers_n; i++) {
        offsets_send(s, m->brokers[i].node_id, BOUND_HIGH);
        if (s->query.full) offsets_send(s, m->brokers[i].node_id, BOUND_LOW);
        if (s->query.full && s->query.read_committed) offsets_send(s, m->brokers[i].node_id, BOUND_STABLE);
    }
}

static bool name_eq(const void *value, const void *key)
{
    return strcmp(value, key) == 0;
}

static void metadata_prepare(struct survey *s, const rd_kafka_topic_partition_list_t *topics)
{
    struct kp_metadata_request *req = &s->metadata_req;
    struct map seen;
    bool all = false;
    map_init(&seen);
    *req = (struct kp_metadata_request){
        .topics = arena_zalloc(&s->arena, (size_t)topics->cnt + 1, sizeof *req->topics)};
    for (int i = 0; i < topics->cnt; i++) {
        char *name = topics->elems[i].topic;
        uint64_t hash = hash_bytes(0, name, strlen(name));
        if (map_get(&seen, hash, name, name_eq)) continue;
        map_put(&seen, hash, name);
        req->topics[req->topics_n++].name = slice_cstr(arena_strndup(&s->arena, name, strlen(name)));
        all |= name[0] == '^';
    }
    if (all) req->topics_n = -1;
    map_fini(&seen);
}

void survey_begin(struct survey *s, const struct survey_query *q)
{
    survey_clear(s);
    if (!s->client) {
        s->result.failure = strbuf_cstr(&s->unusable);
        return;
    }
    s->query = *q;
    metadata_prepare(s, q->topics);
    s->metadata.key = KP_API_METADATA;
    s->metadata.req = &s->metadata_req;
    s->metadata.resp = &s->metadata_resp;
    s->metadata.done = metadata_done;
    s->metadata.arg = s;
    s->calls_n++;
    shard_turn(&s->alone.shard, 0); /* sets the clock, and notices closed connections */
    client_send(s->client, &s->metadata);
    os_linux_hand_over(s->alone.shard.os);
}

const struct survey_result *survey_wait(struct survey *s, int64_t wait_ms)
{
    struct shard *shard = &s->alone.shard;
    int64_t end_ns = os_exact_ns(shard->os) + wait_ms * 1000000;
    while (s->calls_n) {
        shard_turn(shard, end_ns);
        if (os_exact_ns(shard->os) >= end_ns) break;
    }
    os_linux_hand_over(shard->os);
    return s->calls_n ? NULL : &s->result;
}

/* ---- single requests ---- */
static void survey_call_cb(struct client_call *call, int rc)
{
    *(int *)call->arg = rc;
}

int survey_call(struct survey *s, struct client_call *call)
{
    if (!s->client) return ERR_INVALID_CONFIG;
    int rc = 0;
    call->done = survey_call_cb;
    call->arg = &rc;
    shard_turn(&s->alone.shard, 0);
    client_send(s->client, call);
    while (call->client) shard_turn(&s->alone.shard, INT64_MAX);
    os_linux_hand_over(s->alone.shard.os);
    call->arg = NULL;
    return rc;
}

static int16_t described_code(const struct client_call *call)
{
    const struct kp_describe_groups_response *r = call->resp;
    return (int16_t)(r->groups_n == 1 ? r->groups->error_code : KERR_UNKNOWN_SERVER_ERROR);
}

int survey_describe_group(struct survey *s, const char *group, struct client_call *call,
                          struct kp_describe_groups_response *resp)
{
    client_call_init(call);
    const struct kp_describe_groups_request req = {.groups = &call->name, .groups_n = 1};
    call->to = CLIENT_GROUP;
    call->name = slice_cstr(group);
    call->key = KP_API_DESCRIBE_GROUPS;
    call->version_max = DESCRIBE_VERSION;
    call->req = &req;
    call->resp = resp;
    call->code = described_code;
    int rc = survey_call(s, call);
    call->req = NULL;
    return rc ? rc : err_of_kafka(described_code(call));
}

/* No field of a corrupt batch is trusted alone. Without a second witness, only one offset is given up. */
static int64_t corrupt_end(struct slice bytes, int64_t offset, int64_t high)
{
    enum { LENGTH_AT = 8, BODY_AT = 12, MAGIC_AT = 16, CRC_AT = 17, CHECKED_AT = 21 };
    enum { DELTA_AT = 23, COUNT_AT = 57, HEAD_BYTES = 61 };
    if (bytes.n < HEAD_BYTES || bytes.p[MAGIC_AT] != 2) return offset;
    size_t n = BODY_AT + (size_t)load_be32(bytes.p + LENGTH_AT);
    if (n < HEAD_BYTES || n > bytes.n ||
        crc32c(0, bytes.p + CHECKED_AT, n - CHECKED_AT) == load_be32(bytes.p + CRC_AT))
        return offset;
    uint64_t count = load_be32(bytes.p + COUNT_AT), end = 0;
    if (count == load_be32(bytes.p + DELTA_AT) + 1ull) end = load_be64(bytes.p) + count;
    else if (bytes.n - n >= LENGTH_AT) end = load_be64(bytes.p + n);
    return (int64_t)end > offset && (int64_t)end <= high ? (int64_t)end : offset + (offset < high);
}

/* Fetches at least the batch at this offset. The caller ends the call, also on an error. */
static int batches_fetch(struct survey *s, const struct survey_partition *p, int64_t offset, int32_t bytes,
                         struct client_call *call, struct kp_fetch_response_partition_data *out)
{
    struct kp_fetch_request_partition part;
    struct kp_fetch_request_topic topic = {
        .topic = slice_cstr(p->topic), .partitions = &part, .partitions_n = 1};
    struct kp_fetch_request req;
    struct kp_fetch_response resp = {0};
    kp_fetch_request_partition_init(&part);
    part.partition = p->index;
    part.fetch_offset = offset;
    part.partition_max_bytes = bytes;
    kp_fetch_request_init(&req);
    req.topics = &topic;
    req.topics_n = 1;
    req.min_bytes = 0;
    req.max_wait_ms = SURVEY_CALL_MS / 2; /* for remote storage */
    client_call_init(call);
    call->to = CLIENT_NODE;
    call->node = p->leader;
    call->key = KP_API_FETCH;
    call->req = &req;
    call->resp = &resp;
    call->version_max = FETCH_VERSION;
    int rc = survey_call(s, call);
    call->req = call->resp = NULL;
    if (rc == 0 && (resp.responses_n != 1 || resp.responses->partitions_n != 1)) rc = ERR_BUSY; /* a quota */
    if (rc == 0) *out = *resp.responses->partitions;
    return rc;
}

int survey_corrupt_end(struct survey *s, const struct survey_partition *p, int64_t offset, int64_t *out)
{
    struct kp_fetch_response_partition_data d = {0};
    struct client_call call;
    int rc = batches_fetch(s, p, offset, FETCH_BYTES, &call, &d);
    if (rc == 0) *out = d.error_code ? offset : corrupt_end(d.records.s, offset, d.high_watermark);
    client_call_fini(&call);
    return rc;
}

int survey_fetch_error(struct survey *s, const struct survey_partition *p, int64_t offset, int16_t *out)
{
    struct kp_fetch_response_partition_data d = {0};
    struct client_call call;
    /* As much as a consumer asks for. A broker may check a smaller range, find a corrupt batch that the
     * consumer was about to skip, and refuse what follows it. */
    int rc = batches_fetch(s, p, offset, FETCH_BYTES, &call, &d);
    *out = d.error_code;
    client_call_fini(&call);
    return rc;
}

/* ---- the check of a log ---- */
/* One task of a cursor, without a retry. The next survey repeats it if necessary. */
struct check {
    struct cursors set;
    struct cursor cursor;
    struct cursor_event failure; /* its cause is 0 if there was none */
    struct mark taken;
};

static int check_event_cb(struct cursors *set, struct cursor *c, const struct cursor_event *e)
{
    struct check *x = CONTAINER_OF(set, struct check, set);
    struct reader_batch b;
    if (e->kind == CURSOR_UNREADABLE) x->failure = *e;
    if (cursor_next_batch(c, &b)) x->taken = mark_of_copied_batch(&b.head);
    cursor_stop(c);
    return 0;
}

static struct cursor *check_begin(struct check *x, struct survey *s, const struct survey_partition *p)
{
    *x = (struct check){.cursor = {.topic = slice_cstr(p->topic), .index = p->index}, .taken.offset = -1};
    cursors_init(
        &x->set, NULL,
        &(struct cursors_conf){.client = s->client, .partition_bytes_max = 1, .event = check_event_cb});
    cursors_add(&x->set, &x->cursor);
    if (p->leader >= 0) cursor_route(&x->cursor, p->leader, p->stamp.epoch, p->replicas_n);
    return &x->cursor;
}

/* A broker's lasting error leaves the answer unknown, and must not stop a partition that can still be read.
 */
static int check_run(struct check *x, struct survey *s)
{
    int rc = cursors_finish(&x->set);
    cursors_fini(&x->set);
    os_linux_hand_over(s->alone.shard.os);
    bool is_unknown = x->failure.cause == CURSOR_ERROR || x->failure.cause == CURSOR_DAMAGED ||
                      x->failure.rc == ERR_UNSUPPORTED_VERSION;
    return rc || is_unknown ? rc : x->failure.rc;
}

int survey_epoch_end(struct survey *s, const struct survey_partition *p, int32_t epoch, int64_t *out)
{
    struct check x;
    cursor_ask_epoch(check_begin(&x, s, p), epoch);
    int rc = check_run(&x, s);
    if (rc == 0 && client_error_passes(x.failure.rc)) rc = x.failure.rc;
    if (rc == 0) *out = x.cursor.epoch_end.offset;
    return rc;
}

int survey_offset_after(struct survey *s, const struct survey_partition *p, int64_t time_ms, int64_t *out)
{
    struct check x;
    cursor_list(check_begin(&x, s, p), max_i64(time_ms + (time_ms < INT64_MAX), 0));
    int rc = check_run(&x, s);
    *out = x.cursor.listed == INT64_MAX ? -1 : x.cursor.listed;
    return rc;
}

int survey_mark_take(struct survey *s, const struct survey_partition *p, int64_t offset, struct mark *out)
{
    struct check x;
    cursor_move(check_begin(&x, s, p), offset);
    cursor_read(&x.cursor, offset + 1);
    int rc = check_run(&x, s);
    if (rc == 0) *out = x.taken;
    return rc;
}

int survey_mark_check(struct survey *s, const struct survey_partition *p, mark_compare_cb *compare,
                      struct mark *m)
{
    struct check x;
    check_begin(&x, s, p)->compare = compare;
    cursor_compare(&x.cursor, m);
    int rc = check_run(&x, s);
    if (rc == 0 && x.failure.cause) m->result = MARK_UNKNOWN;
    /* The leader has responded without the batch, as under a quota. */
    return x.failure.cause == CURSOR_PASSING && rc == ERR_REQUEST_TIMED_OUT ? 0 : rc;
}
