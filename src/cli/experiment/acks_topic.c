/* A record is sent once, whatever comes of it:
 *
 *   acks_topic_write -> send_next --answer or none--> told -> send_next, with the next beat
 *   acks_topic_end -> send_last, acks=all, until it is there -> read_on, up to that one -> over
 *
 * Each topic has a client of its own: a broker answers the requests of a connection one after the other. */
#include "experiment/acks_topic.h"
#include "kp/batch.h"
#include "kp/fetch.h"
#include "kp/metadata.h"
#include "kp/produce.h"

#include <stdio.h>
#include <stdlib.h>

#define BEAT_MS 20
#define ANSWER_MS 2000 /* so long a broker waits for its followers */
#define BYTES_MAX (1 << 20)

struct sent {
    int32_t at_ms, told_ms;
    int16_t code; /* 0: acknowledged */
    bool there;
};
struct acks_topic {
    struct shard *shard;
    char name[64];
    int16_t acks;
    struct client *client;
    int32_t leader; /* -1: there is none */
    int64_t began_ns, ended_ms;
    struct timer beat;
    struct sent *sent;
    int32_t sent_n, sent_cap;
    struct client_call produce, fetch;
    struct kp_produce_request req;
    struct kp_produce_response resp;
    struct kp_produce_request_topic_produce_data data;
    struct kp_produce_request_partition_produce_data part;
    struct kp_writer batch;
    struct kp_fetch_request fetch_req;
    struct kp_fetch_response fetch_resp;
    struct kp_fetch_request_topic fetch_topic;
    struct kp_fetch_request_partition fetch_part;
    int64_t last; /* offset of the last record */
    bool ending, over;
};

static int32_t now_ms(const struct acks_topic *t)
{
    return (int32_t)((os_mono_ns(t->shard->os) - t->began_ns) / 1000000);
}

/* ---- writing ---- */
static void put_record(struct acks_topic *t, const char *value)
{
    struct batch_builder b;
    batch_builder_init(&b);
    batch_add(&b, os_wall_ms(t->shard->os), (struct slice){0}, slice_cstr(value), NULL, 0);
    kp_writer_reset(&t->batch);
    int rc = batch_finish(&b, &t->batch);
    ASSERT(rc == 0);
    t->part.records.s = kp_writer_slice(&t->batch);
    batch_builder_fini(&b);
}
static void send_next(struct acks_topic *t)
{
    char value[16];
    if ((size_t)t->sent_n == (size_t)t->sent_cap)
        t->sent = xrealloc(t->sent, (size_t)(t->sent_cap = t->sent_cap * 2 + 256) * sizeof *t->sent);
    snprintf(value, sizeof value, "%d", t->sent_n);
    t->sent[t->sent_n++] = (struct sent){.at_ms = now_ms(t)};
    put_record(t, value);
    client_send(t->client, &t->produce);
}
static void beat(struct timer *timer, struct shard *s)
{
    struct acks_topic *t = CONTAINER_OF(timer, struct acks_topic, beat);
    if (t->ending) return;
    timer_set_ms(s, timer, BEAT_MS);
    if (!t->produce.client) send_next(t);
}
static int16_t produce_code(const struct client_call *call)
{
    const struct kp_produce_response *m = call->resp;
    if (!m->responses_n || !m->responses[0].partition_responses_n) return KERR_UNKNOWN_SERVER_ERROR;
    return m->responses[0].partition_responses[0].error_code;
}
static int16_t told_code(const struct acks_topic *t, int rc)
{
    if (rc == 0) return t->produce.silent ? 0 : produce_code(&t->produce);
    if (t->leader < 0) return KERR_LEADER_NOT_AVAILABLE;
    return rc == ERR_REQUEST_TIMED_OUT ? KERR_REQUEST_TIMED_OUT : KERR_NETWORK_EXCEPTION;
}
static void send_last(struct acks_topic *t);
static void told(struct client_call *call, int rc)
{
    struct acks_topic *t = call->arg;
    struct sent *s = &t->sent[t->sent_n - 1];
    s->told_ms = now_ms(t);
    s->code = told_code(t, rc);
    if (t->ending) send_last(t);
}

/* ---- reading ---- */
static void read_on(struct acks_topic *t)
{
    client_send(t->client, &t->fetch);
}
static void take_batch(struct acks_topic *t, const uint8_t *p, const struct batch_head *h)
{
    struct kp_writer scratch;
    struct record_iter it;
    struct record r;
    struct slice body;
    kp_writer_init(&scratch, 0);
    if (!(h->attributes & BATCH_CONTROL) && batch_body(p, h, BYTES_MAX, &scratch, &body) == 0)
        for (record_iter_init(&it, h, body); record_next(&it, &r);) {
            char value[16];
            snprintf(value, sizeof value, "%.*s", (int)r.value.n, (const char *)r.value.p);
            long n = strtol(value, NULL, 10);
            if (r.offset < t->last && n >= 0 && n < t->sent_n) t->sent[n].there = true;
        }
    kp_writer_fini(&scratch);
    t->fetch_part.fetch_offset = h->last_offset + 1;
}
static int16_t fetch_code(const struct client_call *call)
{
    const struct kp_fetch_response *m = call->resp;
    if (m->error_code) return m->error_code;
    if (!m->responses_n || !m->responses[0].partitions_n) return KERR_UNKNOWN_SERVER_ERROR;
    return m->responses[0].partitions[0].error_code;
}
static void fetched(struct client_call *call, int rc)
{
    struct acks_topic *t = call->arg;
    struct batch_head h;
    struct slice in = {0};
    if (rc == 0 && !fetch_code(call)) in = t->fetch_resp.responses[0].partitions[0].records.s;
    for (; in.n && batch_head_parse(in, &h) == 0 && (size_t)h.bytes <= in.n;
         in = slice_of(in.p + h.bytes, in.n - (size_t)h.bytes))
        take_batch(t, in.p, &h);
    t->over = t->fetch_part.fetch_offset > t->last;
    if (!t->over) read_on(t);
}

/* One more record that all replicas have, so that who reads knows where the end is. */
static void last_told(struct client_call *call, int rc)
{
    struct acks_topic *t = call->arg;
    if (rc || produce_code(call)) {
        client_send(t->client, call);
        return;
    }
    t->last = t->resp.responses[0].partition_responses[0].base_offset;
    read_on(t);
}
static void send_last(struct acks_topic *t)
{
    t->req.acks = -1;
    t->produce.silent = t->produce.once = false;
    t->produce.code = produce_code;
    t->produce.done = last_told;
    put_record(t, "end");
    client_send(t->client, &t->produce);
}

/* ---- */
void acks_topic_learn(struct acks_topic *t, const struct kp_metadata_response *m, int topic)
{
    struct kp_metadata_response own = *m;
    own.topics = &m->topics[topic];
    own.topics_n = 1;
    client_learn(t->client, &own);
    t->leader = own.topics[0].partitions_n ? own.topics[0].partitions[0].leader_id : -1;
}
void acks_topic_write(struct acks_topic *t)
{
    t->began_ns = os_mono_ns(t->shard->os);
    timer_set_ms(t->shard, &t->beat, 0);
}
void acks_topic_end(struct acks_topic *t)
{
    t->ending = true;
    t->ended_ms = now_ms(t);
    if (!t->produce.client) send_last(t);
}
bool acks_topic_over(const struct acks_topic *t)
{
    return t->over;
}
const char *acks_topic_name(const struct acks_topic *t)
{
    return t->name;
}

static void count_error(struct acks_count *out, int16_t code)
{
    int i = 0;
    while (i < ACKS_ERRORS - 1 && out->errors[i].code && out->errors[i].code != code) i++;
    out->errors[i].code = code;
    out->errors[i].n++;
}
void acks_topic_count(const struct acks_topic *t, struct acks_count *out)
{
    int64_t last_ms = 0;
    *out = (struct acks_count){.sent = t->sent_n};
    for (int32_t i = 0; i < t->sent_n; i++) {
        const struct sent *s = &t->sent[i];
        int slot = (int)min_i64(s->at_ms / ACKS_SLOT_MS, ACKS_SLOTS - 1);
        if (s->code) {
            out->refused++;
            out->there += s->there;
            out->slots[slot].refused++;
            count_error(out, s->code);
            continue;
        }
        out->acknowledged++;
        out->lost += !s->there;
        if (s->there) out->slots[slot].kept++;
        else out->slots[slot].lost++;
        out->still_ms = max_i64(out->still_ms, s->told_ms - last_ms);
        last_ms = s->told_ms;
    }
    out->still_ms = max_i64(out->still_ms, t->ended_ms - last_ms);
}

static void call_init(struct acks_topic *t, struct client_call *call, int16_t key, const void *req,
                      void *resp, void (*done)(struct client_call *call, int rc))
{
    client_call_init(call);
    call->to = CLIENT_LEADER;
    call->name = slice_cstr(t->name);
    call->key = key;
    call->version_max = 12; /* topics by name */
    call->req = req;
    call->resp = resp;
    call->done = done;
    call->arg = t;
}
struct acks_topic *acks_topic_new(struct shard *s, const char *bootstrap, const char *name, int16_t acks)
{
    struct acks_topic *t = xcalloc(1, sizeof *t);
    struct client_conf conf = {.bootstrap = bootstrap, .client_id = "acks"};
    struct strbuf why;
    strbuf_init(&why);
    int rc = client_new(s, &conf, &t->client, &why);
    ASSERT(rc == 0);
    strbuf_fini(&why);
    t->shard = s;
    t->acks = acks;
    t->leader = -1;
    t->beat.fire = beat;
    snprintf(t->name, sizeof t->name, "%s", name);
    kp_writer_init(&t->batch, 128);

    kp_produce_request_init(&t->req);
    t->req.transactional_id = (struct slice){0};
    t->req.acks = acks;
    t->req.timeout_ms = ANSWER_MS;
    t->req.topic_data = &t->data;
    t->req.topic_data_n = 1;
    t->data.name = slice_cstr(t->name);
    t->data.partition_data = &t->part;
    t->data.partition_data_n = 1;
    call_init(t, &t->produce, KP_API_PRODUCE, &t->req, &t->resp, told);
    t->produce.once = true;
    t->produce.silent = acks == 0;
    t->produce.timeout_ms = ANSWER_MS + 500;

    kp_fetch_request_init(&t->fetch_req);
    kp_fetch_request_topic_init(&t->fetch_topic);
    kp_fetch_request_partition_init(&t->fetch_part);
    t->fetch_req.replica_id = -1;
    t->fetch_req.max_wait_ms = 100;
    t->fetch_req.min_bytes = 1;
    t->fetch_req.max_bytes = BYTES_MAX;
    t->fetch_req.session_epoch = -1;
    t->fetch_req.topics = &t->fetch_topic;
    t->fetch_req.topics_n = 1;
    t->fetch_topic.topic = slice_cstr(t->name);
    t->fetch_topic.partitions = &t->fetch_part;
    t->fetch_topic.partitions_n = 1;
    t->fetch_part.partition_max_bytes = BYTES_MAX;
    call_init(t, &t->fetch, KP_API_FETCH, &t->fetch_req, &t->fetch_resp, fetched);
    t->fetch.code = fetch_code;
    return t;
}
void acks_topic_free(struct acks_topic *t)
{
    timer_cancel(t->shard, &t->beat);
    client_call_fini(&t->produce);
    client_call_fini(&t->fetch);
    client_free(t->client);
    kp_writer_fini(&t->batch);
    free(t->sent);
    free(t);
}
