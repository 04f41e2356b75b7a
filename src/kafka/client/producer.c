/*   producer_flush -> [id_request_send] -> request_send -> request_settle -> request_done -> flush_end
 *                                             ^   ^-- the client retries --'        |
 *                                             '------- while records are queued ----'
 *
 * Invariants:
 * 1. Only the first batch of a queue is ever encoded or sent, so a retry cannot reorder records.
 * 2. That batch keeps its bytes, and so its sequence number, until it is acknowledged or found too large.
 * 3. A batch is in at most one request. */
#include "client/producer.h"
#include "client/client_int.h"

#include <stdlib.h>

#define VERSION_WITH_NAMES 12    /* later versions identify topics by ID */
#define REQUEST_BYTES (16 << 20) /* a request of this size takes no further batch */

struct producer_entry {
    struct producer_entry *next;
    struct producer_record record;
};
struct producer_queue {
    struct producer_entry *first, *last;
    const struct producer_entry *batch_last;
    struct kp_writer batch;   /* the first `count` records, encoded; empty until they are due */
    int32_t count, count_max; /* count_max is 0 until a batch has been too large */
    int32_t sequence;
    bool oversize;  /* the first record alone was too large */
    bool requested; /* the batch is in a request */
    bool doubtful;  /* the batch may or may not have been written */
};
struct producer_request {
    struct producer *producer;
    struct client_call call;
    int32_t leader; /* of call.partition, when requests_start last checked */
    struct kp_produce_request body;
    struct kp_produce_request_topic_produce_data sent; /* its unacknowledged batches */
    struct kp_produce_response response;
};

/* ---- batches ---- */
static bool batch_takes(const struct producer *p, const struct batch_builder *b,
                        const struct producer_record *r)
{
    size_t bytes = batch_builder_bytes(b) + r->key.n + r->value.n;
    for (int32_t i = 0; i < r->headers_n; i++) bytes += r->headers[i].name.n + r->headers[i].value.n;
    return !p->conf.batch_bytes || bytes < p->conf.batch_bytes;
}

static void batch_encode(const struct producer *p, struct producer_queue *q)
{
    int64_t now_ms = os_wall_ms(p->client->shard->os);
    struct batch_builder b;
    batch_builder_init(&b);
    if (p->conf.delivery == PRODUCER_IDEMPOTENT) {
        b.producer_id = p->id;
        b.producer_epoch = p->epoch;
        b.base_sequence = q->sequence;
    }
    for (const struct producer_entry *e = q->first; e; e = e->next) {
        const struct producer_record *r = &e->record;
        batch_add(&b, r->time_ms < 0 ? now_ms : r->time_ms, r->key, r->value, r->headers, r->headers_n);
        q->batch_last = e;
        if (q->oversize || b.count == q->count_max || (e->next && !batch_takes(p, &b, &e->next->record)))
            break;
    }
    b.codec = q->oversize ? p->conf.oversize_codec : p->conf.codec;
    int rc = batch_finish(&b, &q->batch);
    if (rc) {
        b.codec = 0;
        kp_writer_reset(&q->batch);
        rc = batch_finish(&b, &q->batch);
    }
    ASSERT(rc == 0); /* only compression can fail */
    q->count = b.count;
    batch_builder_fini(&b);
}

static void batch_acknowledge(struct producer *p, int32_t partition, int64_t base_offset)
{
    struct producer_queue *q = &p->queues[partition];
    kp_writer_fini(&q->batch);
    q->oversize = q->doubtful = q->requested = false;
    q->first = q->batch_last->next;
    q->sequence = (int32_t)(((int64_t)q->sequence + q->count) & INT32_MAX);
    /* The limit may have come from one refused record, which is gone. */
    if (p->conf.refused && q->count == q->count_max && q->count_max < INT32_MAX / 2) q->count_max *= 2;
    if (p->conf.acknowledged) p->conf.acknowledged(p, partition, base_offset, q->count);
}

/* ---- responses ---- */
static const struct kp_produce_response_partition_produce *result_of(const struct producer_request *r,
                                                                     int32_t partition)
{
    const struct kp_produce_response_topic_produce *t = r->response.responses;
    for (int32_t i = 0; r->response.responses_n > 0 && i < t->partition_responses_n; i++)
        if (t->partition_responses[i].index == partition) return &t->partition_responses[i];
    return NULL;
}

/* Returns true if the batch leaves the request, because it was written, dropped, or must be split or
 * compressed. */
static bool batch_settle(const struct producer_request *r, int32_t partition, int32_t place)
{
    struct producer *p = r->producer;
    const struct kp_produce_response_topic_produce *t = r->response.responses;
    bool in_order = r->response.responses_n > 0 && place < t->partition_responses_n &&
                    t->partition_responses[place].index == partition;
    const struct kp_produce_response_partition_produce *x =
        in_order ? &t->partition_responses[place] : result_of(r, partition);
    struct producer_queue *q = &p->queues[partition];
    if (!x) return false;
    if (!x->error_code || x->error_code == KERR_DUPLICATE_SEQUENCE_NUMBER) {
        batch_acknowledge(p, partition, x->base_offset);
        return true;
    }
    bool too_large = x->error_code == KERR_MESSAGE_TOO_LARGE || x->error_code == KERR_RECORD_LIST_TOO_LARGE;
    bool is_lasting =
        too_large || x->error_code == KERR_INVALID_RECORD || x->error_code == KERR_CORRUPT_MESSAGE;
    if (!(p->conf.refused ? is_lasting : too_large) || !p->conf.batch_bytes) return false;
    if (q->count > 1) q->count_max = q->count / 2;
    else if (too_large && p->conf.oversize_codec && !q->oversize) q->oversize = true;
    else if (p->conf.refused) {
        p->conf.refused(p, &q->first->record, x->error_code);
        q->first = q->first->next;
        q->oversize = false;
    } else return false;
    kp_writer_fini(&q->batch);
    q->requested = false;
    return true;
}

/* Runs for every response, and leaves only the failed batches in the request. The first of them decides
 * whether the client retries, and its leader receives the retry. */
static int16_t request_settle(const struct client_call *call)
{
    struct producer_request *r = call->arg;
    struct kp_produce_request_partition_produce_data *sent = r->sent.partition_data;
    int32_t left = 0;
    for (int32_t i = 0; i < r->sent.partition_data_n; i++)
        if (!batch_settle(r, sent[i].index, i)) sent[left++] = sent[i];
    r->sent.partition_data_n = left;
    if (!left) return 0;
    r->call.partition = sent->index;
    const struct kp_produce_response_partition_produce *x = result_of(r, sent->index);
    return x && call->to == CLIENT_LEADER && !call->once ? x->error_code : 0;
}

/* A leader can give the other errors after it has appended the batch. */
static bool is_refused(const struct kp_produce_response_partition_produce *x)
{
    return x && x->error_code != KERR_REQUEST_TIMED_OUT && x->error_code != KERR_NOT_LEADER_OR_FOLLOWER &&
           x->error_code != KERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND;
}

/* The flush reports its first failure, and starts no further request. */
static void flush_fail(struct producer *p, struct client_call *call, int rc, int16_t error, struct slice why)
{
    if (p->rc) return;
    p->rc = rc ? rc : err_of_kafka(error);
    p->error = error;
    p->why = why.n ? arena_strndup(&call->arena, why.p, why.n) : kafka_error_text(error);
    p->failed_partition = call->partition;
}

static void flush_end(struct producer *p)
{
    p->flushing = false;
    p->doubtful_partitions = 0;
    p->doubtful_records = 0;
    for (int32_t i = 0; p->rc && i < p->conf.partitions_n; i++) {
        if (!p->queues[i].doubtful) continue;
        if (!p->doubtful_partitions++) p->doubtful_first = i;
        p->doubtful_records += p->queues[i].count;
    }
    if (!p->rc) arena_reset(&p->arena);
    if (p->conf.done) p->conf.done(p);
}

static void requests_start(struct producer *p);

static void flush_continue(struct producer *p)
{
    if (!p->rc) requests_start(p);
    for (int32_t i = 0; i < p->requests_n; i++)
        if (p->requests[i].call.client) return;
    flush_end(p);
}

static void request_fail(struct producer_request *r, int rc)
{
    struct producer *p = r->producer;
    struct client_call *call = &r->call;
    const struct kp_produce_response_partition_produce *x = rc ? NULL : result_of(r, call->partition);
    if (rc) flush_fail(p, call, rc, 0, strbuf_slice(&call->why));
    else if (!x)
        flush_fail(p, call, ERR_FORMAT, 0, slice_cstr("the broker's response is incomplete or throttled"));
    else
        flush_fail(p, call, 0, x->error_code,
                   x->record_errors_n > 0 ? x->record_errors->batch_index_error_message : x->error_message);

    p->queues[call->partition].requested = false; /* even if the request was never filled */
    for (int32_t i = 0; i < r->sent.partition_data_n; i++) {
        int32_t partition = r->sent.partition_data[i].index;
        p->queues[partition].requested = false;
        p->queues[partition].doubtful |= rc || !is_refused(result_of(r, partition));
    }
    route_forget(p->client, call); /* the next flush asks who leads now */
}

static void request_done(struct client_call *call, int rc)
{
    struct producer_request *r = call->arg;
    while (rc == 0 && call->silent && r->sent.partition_data_n)
        batch_acknowledge(r->producer, r->sent.partition_data[--r->sent.partition_data_n].index, -1);
    if (rc || r->sent.partition_data_n) request_fail(r, rc);
    flush_continue(r->producer);
}

/* ---- requests ---- */
/* Takes the first batch of call.partition, and of the later partitions that have the same leader. While the
 * leaders are not known, a call that may be repeated takes them all, and request_settle sends on those that
 * the broker refuses. */
static void request_fill(struct producer_request *r)
{
    struct producer *p = r->producer;
    int32_t first = r->call.partition, leader = route_leader(p->client, p->conf.topic, first);
    int32_t end =
        leader < 0 && r->call.once && r->call.to == CLIENT_LEADER ? first + 1 : p->conf.partitions_n;
    size_t bytes = 0;
    for (int32_t i = first; i < end && bytes < REQUEST_BYTES; i++) {
        struct producer_queue *q = &p->queues[i];
        if (i != first && (!q->first || q->requested || route_leader(p->client, p->conf.topic, i) != leader))
            continue;
        if (!q->batch.n) batch_encode(p, q);
        q->requested = true;
        r->sent.partition_data[r->sent.partition_data_n++] =
            (struct kp_produce_request_partition_produce_data){i, {.s = kp_writer_slice(&q->batch)}};
        bytes += q->batch.n;
    }
}

/* A batch that may not be repeated must not go to the wrong broker, so the choice waits for the leaders. */
static void request_complete(struct client_call *call)
{
    request_fill(call->arg);
}

static struct client_call *call_prepare(struct producer_request *r, int32_t partition)
{
    const struct producer_conf *conf = &r->producer->conf;
    r->call.partition = partition;
    r->call.timeout_ms = conf->timeout_ms;
    r->call.once = conf->delivery == PRODUCER_AT_MOST_ONCE || conf->caller_retries;
    r->call.silent = conf->acks == 0;
    r->call.complete = NULL;
    return &r->call;
}

static void request_send(struct producer_request *r, int32_t partition)
{
    struct producer *p = r->producer;
    struct client_call *call = call_prepare(r, partition);
    if (!r->sent.partition_data)
        r->sent.partition_data = xcalloc((size_t)p->conf.partitions_n, sizeof *r->sent.partition_data);
    r->sent.name = p->conf.topic;
    r->sent.topic_id = p->conf.topic_id;
    r->sent.partition_data_n = 0;
    r->body = (struct kp_produce_request){.acks = p->conf.acks,
                                          .timeout_ms = p->conf.broker_timeout_ms,
                                          .topic_data = &r->sent,
                                          .topic_data_n = 1};
    call->to = p->conf.node == PRODUCER_LEADER ? CLIENT_LEADER : CLIENT_NODE;
    call->node = p->conf.node;
    call->name = p->conf.topic;
    call->key = KP_API_PRODUCE;
    call->version_max = uuid_is_zero(p->conf.topic_id) ? VERSION_WITH_NAMES : -1;
    call->req = &r->body;
    call->resp = &r->response;
    call->code = request_settle;
    call->done = request_done;

    p->queues[partition].requested = true;
    if (call->once) call->complete = request_complete;
    else request_fill(r);
    client_send(p->client, call);
}

/* Returns an unused request, or NULL if there is none or the leader has one. */
static struct producer_request *request_for(const struct producer *p, int32_t leader)
{
    struct producer_request *unused = NULL;
    for (struct producer_request *r = p->requests; r < p->requests + p->requests_n; r++) {
        if (r->call.client && r->leader == leader) return NULL;
        if (!r->call.client && !unused) unused = r;
    }
    return unused;
}

static void requests_start(struct producer *p)
{
    int32_t unused_n = 0;
    for (struct producer_request *r = p->requests; r < p->requests + p->requests_n; r++) {
        if (r->call.client) r->leader = route_leader(p->client, p->conf.topic, r->call.partition);
        else unused_n++;
    }
    for (int32_t i = 0; i < p->conf.partitions_n && unused_n; i++) {
        if (!p->queues[i].first || p->queues[i].requested) continue;
        int32_t leader = route_leader(p->client, p->conf.topic, i);
        struct producer_request *r = request_for(p, leader);
        if (!r) continue;
        r->leader = leader;
        unused_n--;
        request_send(r, i);
    }
}

static int16_t id_request_code(const struct client_call *call)
{
    const struct producer *p = ((const struct producer_request *)call->arg)->producer;
    return call->once ? 0 : p->id_response.error_code;
}

static void id_request_done(struct client_call *call, int rc)
{
    struct producer *p = ((const struct producer_request *)call->arg)->producer;
    if (rc) flush_fail(p, call, rc, 0, strbuf_slice(&call->why));
    else if (p->id_response.error_code) flush_fail(p, call, 0, p->id_response.error_code, KP_EMPTY);
    else {
        p->id = p->id_response.producer_id;
        p->epoch = p->id_response.producer_epoch;
        for (int32_t i = 0; i < p->conf.partitions_n; i++) p->queues[i].sequence = 0;
    }
    flush_continue(p);
}

static void id_request_send(struct producer *p, int32_t partition)
{
    struct client_call *call = call_prepare(p->requests, partition);
    p->id_request = (struct kp_init_producer_id_request){.producer_id = -1, .producer_epoch = -1};
    call->to = CLIENT_ANY;
    call->key = KP_API_INIT_PRODUCER_ID;
    call->version_max = -1;
    call->req = &p->id_request;
    call->resp = &p->id_response;
    call->code = id_request_code;
    call->done = id_request_done;
    client_send(p->client, call);
}

bool producer_flush(struct producer *p)
{
    int32_t first = 0;
    ASSERT(!producer_busy(p));
    while (first < p->conf.partitions_n && !p->queues[first].first) first++;
    if (first == p->conf.partitions_n) return false;
    p->flushing = true;
    p->rc = p->error = 0;
    p->why = kafka_error_text(0);
    if (producer_lacks_id(p)) id_request_send(p, first);
    else requests_start(p);
    return true;
}

void producer_poll(struct producer *p)
{
    shard_turn(p->client->shard, 0);
}

int producer_wait(struct producer *p)
{
    while (producer_busy(p)) shard_turn(p->client->shard, INT64_MAX);
    return p->rc;
}

int producer_flush_wait(struct producer *p)
{
    producer_poll(p); /* an idle loop has a stale clock and closed connections */
    return producer_flush(p) ? producer_wait(p) : 0;
}

/* ---- queues ---- */
void producer_add(struct producer *p, const struct producer_record *record)
{
    uint64_t hash = record->key.p ? murmur2(record->key.p, record->key.n) & INT32_MAX : p->sticky;
    int32_t partition =
        record->partition < 0 ? (int32_t)(hash % (uint64_t)p->conf.partitions_n) : record->partition;
    ASSERT(partition < p->conf.partitions_n);
    struct producer_queue *q = &p->queues[partition];
    struct producer_entry *e = arena_alloc(&p->arena, sizeof *e);
    *e = (struct producer_entry){.record = *record};
    if (q->first) q->last->next = e;
    else q->first = e;
    q->last = e;
}

void producer_discard(struct producer *p)
{
    ASSERT(!producer_busy(p));
    for (int32_t i = 0; i < p->conf.partitions_n; i++) {
        kp_writer_fini(&p->queues[i].batch);
        p->queues[i] = (struct producer_queue){0};
    }
    arena_reset(&p->arena);
    p->id = -1;
}

void producer_resume(struct producer *p, int64_t id, int32_t partition, int32_t sequence)
{
    p->id = id;
    p->epoch = 0;
    p->queues[partition].sequence = sequence;
}

void producer_init(struct producer *p, struct client *client, const struct producer_conf *conf)
{
    *p = (struct producer){.conf = *conf, .client = client, .id = -1};
    p->queues = xcalloc((size_t)conf->partitions_n, sizeof *p->queues);
    p->requests_n = conf->requests_max > 1 ? conf->requests_max : 1;
    p->requests = xcalloc((size_t)p->requests_n, sizeof *p->requests);
    for (struct producer_request *r = p->requests; r < p->requests + p->requests_n; r++) {
        r->producer = p;
        client_call_init(&r->call);
        r->call.arg = r;
    }
    arena_init(&p->arena);
}

void producer_fini(struct producer *p)
{
    for (int32_t i = 0; i < p->requests_n; i++) {
        client_call_fini(&p->requests[i].call);
        free(p->requests[i].sent.partition_data);
    }
    p->flushing = false;
    producer_discard(p);
    arena_fini(&p->arena);
    free(p->requests);
    free(p->queues);
}
