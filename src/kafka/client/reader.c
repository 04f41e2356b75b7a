/* The client routes and retries the requests. This file builds them, matches the responses to the partitions,
 * and walks their batches. */
#include "client/reader.h"
#include "base/grow.h"
#include "client/client_int.h"
#include "kp/fetch.h"
#include "kp/list_offsets.h"
#include "kp/offset_for_leader_epoch.h"

#include <stdlib.h>

#define DEBUGGING_CONSUMER (-2) /* the replica ID that may read from followers */
#define REMOTE_WAIT_MS 10000
#define BYTES_MAX (50 << 20)
#define PARTITION_BYTES_MAX (1 << 20)

/* ---- responses ---- */
static void results_clear(struct reader *r)
{
    r->error = 0;
    r->throttled = false;
    for (struct reader_partition *p = r->partitions; p < r->partitions + r->partitions_n; p++)
        *p = (struct reader_partition){p->topic,   p->topic_id,     p->index,      p->offset,
                                       p->arg,     p->leader_epoch, p->last_epoch, .diverging_epoch = -1,
                                       .reader = r};
}

/* Finds a partition by its topic's name or else ID, and records its error code; NULL if it was not requested.
 * The search resumes at *at, because brokers usually respond in the order of the request. */
static struct reader_partition *partition_receive(struct reader *r, struct slice topic, struct uuid id,
                                                  int32_t index, int16_t error, int *at)
{
    for (int i = 0; i < r->partitions_n; i++, *at = (*at + 1) % r->partitions_n) {
        struct reader_partition *p = &r->partitions[*at];
        if (p->index != index || !(topic.n ? slice_eq(p->topic, topic) : uuid_eq(p->topic_id, id))) continue;
        p->received = true;
        p->error = error;
        return p;
    }
    return NULL;
}

static int abort_cmp(const void *a, const void *b)
{
    const struct kp_fetch_response_aborted_transaction *x = a, *y = b;
    return (x->first_offset > y->first_offset) - (x->first_offset < y->first_offset);
}

static void partition_fetched(void *arg, const struct kp_fetch_request_partition *asked,
                              const struct kp_fetch_response_partition_data *d)
{
    struct reader_partition *p = arg;
    (void)asked;
    p->received = true;
    p->error = d->error_code;
    p->log_start_offset = d->log_start_offset;
    p->last_stable_offset = d->last_stable_offset;
    p->high_watermark = d->high_watermark;
    p->diverging_epoch = d->diverging_epoch.epoch;
    p->diverging_offset = d->diverging_epoch.end_offset;
    if (!p->error) p->rest = d->records.s;
    p->aborts = d->aborted_transactions;
    p->aborts_n = d->aborted_transactions_n;
    if (p->aborts_n > 1) qsort(p->aborts, (size_t)p->aborts_n, sizeof *p->aborts, abort_cmp);
}

static void fetch_receive(struct reader *r, const struct kp_fetch_response *m)
{
    int at = 0;
    r->error = m->error_code;
    r->throttled = m->throttle_time_ms > 0;
    r->node_knows_ids = r->call.version > READER_VERSION_WITH_NAMES;
    if (r->in_session) {
        session_receive(&r->session, m, partition_fetched);
        return;
    }
    for (int32_t k = 0; k < m->responses_n; k++)
        for (int32_t i = 0; i < m->responses[k].partitions_n; i++) {
            const struct kp_fetch_response_fetchable_topic *t = &m->responses[k];
            const struct kp_fetch_response_partition_data *d = &t->partitions[i];
            struct reader_partition *p =
                partition_receive(r, t->topic, t->topic_id, d->partition_index, d->error_code, &at);
            if (p) partition_fetched(p, NULL, d);
        }
}

static void seek_receive(struct reader *r, const struct kp_list_offsets_response *m)
{
    int at = 0;
    for (int32_t k = 0; k < m->topics_n; k++)
        for (int32_t i = 0; i < m->topics[k].partitions_n; i++) {
            const struct kp_list_offsets_response_partition *d = &m->topics[k].partitions[i];
            struct reader_partition *p = partition_receive(r, m->topics[k].name, (struct uuid){0},
                                                           d->partition_index, d->error_code, &at);
            if (p && !p->error) p->offset = max_i64(d->offset, -1);
        }
}

static void epochs_receive(struct reader *r, const struct kp_offset_for_leader_epoch_response *m)
{
    int at = 0;
    for (int32_t k = 0; k < m->topics_n; k++)
        for (int32_t i = 0; i < m->topics[k].partitions_n; i++) {
            const struct kp_offset_for_leader_epoch_response_epoch_end_offset *d =
                &m->topics[k].partitions[i];
            struct reader_partition *p =
                partition_receive(r, m->topics[k].topic, (struct uuid){0}, d->partition, d->error_code, &at);
            if (!p) continue;
            p->diverging_epoch = d->leader_epoch;
            p->diverging_offset = d->end_offset;
        }
}

/* Runs for every response, and returns the error code that decides whether the client retries. */
static int16_t request_receive(const struct client_call *call)
{
    struct reader *r = call->arg;
    results_clear(r);
    if (call->key == KP_API_FETCH) fetch_receive(r, call->resp);
    else if (call->key == KP_API_LIST_OFFSETS) seek_receive(r, call->resp);
    else epochs_receive(r, call->resp);
    return call->to != CLIENT_LEADER ? 0 : r->error ? r->error : r->partitions->error;
}

static void request_done(struct client_call *call, int rc)
{
    struct reader *r = call->arg;
    r->rc = rc;
    r->why = strbuf_cstr(&call->why);
    if (rc) {
        results_clear(r);
        session_reset(&r->session);
    }
    if (r->done) r->done(r);
}

/* ---- requests ---- */
static void request_send(struct reader *r, int16_t key, const void *req, void *resp, reader_done_cb *done)
{
    ASSERT(r->partitions_n > 0);
    if (!done) shard_turn(r->client->shard, 0); /* an idle loop has a stale clock and closed connections */
    r->done = done;
    r->call.to = r->conf.node == READER_LEADER ? CLIENT_LEADER : CLIENT_NODE;
    r->call.node = r->conf.node;
    r->call.name = r->partitions->topic;
    r->call.partition = r->partitions->index;
    r->call.timeout_ms = r->conf.timeout_ms;
    r->call.key = key;
    r->call.req = req;
    r->call.resp = resp;
    client_send(r->client, &r->call);
}

/* Before 3.8, Kafka cancels a read from remote storage after the request's wait (KAFKA-15776). Without a
 * minimum of bytes, no broker uses that time for anything else. */
static int32_t fetch_wait_ms(const struct reader *r)
{
    if (r->conf.wait_ms || r->conf.bytes_min) return r->conf.wait_ms;
    int64_t timeout_ms = r->conf.timeout_ms > 0 ? r->conf.timeout_ms : r->client->conf.timeout_ms;
    return (int32_t)min_i64(timeout_ms / 2, REMOTE_WAIT_MS);
}

/* Leaves in q what the broker does not know yet. */
static void fetch_reduce(struct reader *r, struct kp_fetch_request *q)
{
    for (int i = 0; i < r->partitions_n; i++)
        session_want(&r->session, r->partitions[i].topic_id, &q->topics->partitions[i], &r->partitions[i]);
    session_drop_others(&r->session);
    q->topics_n = 0;
    bool any = session_compose(&r->session, &r->arena, q);
    ASSERT(any);
}

void reader_fetch(struct reader *r, reader_done_cb *done)
{
    arena_reset(&r->arena);
    struct kp_fetch_request *q = arena_alloc(&r->arena, sizeof *q);
    struct kp_fetch_request_partition *parts =
        arena_zalloc(&r->arena, (size_t)r->partitions_n, sizeof *parts);
    kp_fetch_request_init(q);
    if (r->conf.any_replica) q->replica_id = DEBUGGING_CONSUMER;
    q->isolation_level = (int8_t)r->conf.read_committed;
    q->max_wait_ms = fetch_wait_ms(r);
    q->min_bytes = r->conf.bytes_min;
    q->max_bytes = r->conf.bytes_max ? r->conf.bytes_max : BYTES_MAX;
    q->topics = arena_zalloc(&r->arena, (size_t)r->partitions_n, sizeof *q->topics);
    r->call.version_max = -1;
    for (int i = 0; i < r->partitions_n; i++) {
        const struct reader_partition *p = &r->partitions[i];
        if (uuid_is_zero(p->topic_id) || r->conf.any_replica) r->call.version_max = READER_VERSION_WITH_NAMES;
        kp_fetch_request_partition_init(&parts[i]);
        parts[i].partition = p->index;
        parts[i].fetch_offset = p->offset;
        parts[i].current_leader_epoch = p->leader_epoch;
        parts[i].last_fetched_epoch = p->last_epoch;
        int32_t bytes_max = p->bytes_max ? p->bytes_max : r->conf.partition_bytes_max;
        parts[i].partition_max_bytes = bytes_max ? bytes_max : PARTITION_BYTES_MAX;
        if (!i || !slice_eq(p->topic, p[-1].topic))
            q->topics[q->topics_n++] = (struct kp_fetch_request_topic){p->topic, p->topic_id, &parts[i], 0};
        q->topics[q->topics_n - 1].partitions_n++;
    }
    r->in_session = r->conf.incremental && r->node_knows_ids && r->call.version_max < 0;
    if (r->in_session) fetch_reduce(r, q);
    request_send(r, KP_API_FETCH, q, arena_alloc(&r->arena, sizeof(struct kp_fetch_response)), done);
}

void reader_seek(struct reader *r, int64_t time_ms, reader_done_cb *done)
{
    arena_reset(&r->arena);
    struct kp_list_offsets_request *q = arena_alloc(&r->arena, sizeof *q);
    struct kp_list_offsets_request_partition *parts =
        arena_zalloc(&r->arena, (size_t)r->partitions_n, sizeof *parts);
    *q = (struct kp_list_offsets_request){
        .replica_id = -1, .isolation_level = (int8_t)r->conf.read_committed, .timeout_ms = r->conf.wait_ms};
    q->topics = arena_zalloc(&r->arena, (size_t)r->partitions_n, sizeof *q->topics);
    r->call.version_max = -1;
    for (int i = 0; i < r->partitions_n; i++) {
        const struct reader_partition *p = &r->partitions[i];
        parts[i] = (struct kp_list_offsets_request_partition){p->index, p->leader_epoch, time_ms};
        if (!i || !slice_eq(p->topic, p[-1].topic))
            q->topics[q->topics_n++] = (struct kp_list_offsets_request_topic){p->topic, &parts[i], 0};
        q->topics[q->topics_n - 1].partitions_n++;
    }
    request_send(r, KP_API_LIST_OFFSETS, q, arena_alloc(&r->arena, sizeof(struct kp_list_offsets_response)),
                 done);
}

void reader_ask_epochs(struct reader *r, reader_done_cb *done)
{
    arena_reset(&r->arena);
    struct kp_offset_for_leader_epoch_request *q = arena_alloc(&r->arena, sizeof *q);
    struct kp_offset_for_leader_epoch_request_partition *parts =
        arena_zalloc(&r->arena, (size_t)r->partitions_n, sizeof *parts);
    *q = (struct kp_offset_for_leader_epoch_request){
        .replica_id = -1, .topics = arena_zalloc(&r->arena, (size_t)r->partitions_n, sizeof *q->topics)};
    r->call.version_max = -1;
    for (int i = 0; i < r->partitions_n; i++) {
        const struct reader_partition *p = &r->partitions[i];
        parts[i] =
            (struct kp_offset_for_leader_epoch_request_partition){p->index, p->leader_epoch, p->last_epoch};
        if (!i || !slice_eq(p->topic, p[-1].topic))
            q->topics[q->topics_n++] =
                (struct kp_offset_for_leader_epoch_request_topic){p->topic, &parts[i], 0};
        q->topics[q->topics_n - 1].partitions_n++;
    }
    request_send(r, KP_API_OFFSET_FOR_LEADER_EPOCH, q,
                 arena_alloc(&r->arena, sizeof(struct kp_offset_for_leader_epoch_response)), done);
}

int reader_wait(struct reader *r)
{
    while (reader_busy(r)) shard_turn(r->client->shard, INT64_MAX);
    return r->rc;
}

struct reader_partition *reader_add(struct reader *r, struct slice topic, int32_t index, int64_t offset)
{
    ASSERT(!reader_busy(r));
    r->partitions = grown(r->partitions, r->partitions_n, &r->partitions_cap, sizeof *r->partitions);
    r->partitions[r->partitions_n] = (struct reader_partition){
        .topic = topic, .index = index, .offset = offset, .leader_epoch = -1, .last_epoch = -1};
    return &r->partitions[r->partitions_n++];
}

void reader_init(struct reader *r, struct client *client, struct reader_conf conf)
{
    *r = (struct reader){.conf = conf, .client = client};
    arena_init(&r->arena);
    session_init(&r->session);
    client_call_init(&r->call);
    r->call.code = request_receive;
    r->call.done = request_done;
    r->call.arg = r;
}

void reader_forget(struct reader *r)
{
    client_call_forget(&r->call);
    kp_writer_fini(&r->scratch);
}

void reader_fini(struct reader *r)
{
    client_call_fini(&r->call);
    session_fini(&r->session);
    arena_fini(&r->arena);
    kp_writer_fini(&r->scratch);
    free(r->partitions);
}

/* ---- batches ---- */
/* An aborted transaction lasts from its first offset to its producer's next marker. */
static bool batch_is_hidden(struct reader_partition *p, const struct batch_head *h)
{
    bool marker = h->attributes & BATCH_CONTROL;
    while (p->aborts_begun < p->aborts_n && p->aborts[p->aborts_begun].first_offset <= h->last_offset)
        p->aborts_begun++;
    for (int32_t i = p->aborts_ended; i < p->aborts_begun && h->attributes & BATCH_TRANSACTIONAL; i++) {
        if (p->aborts[i].producer_id != h->producer_id) continue;
        if (marker) p->aborts[i] = p->aborts[p->aborts_ended++];
        return true;
    }
    return marker;
}

static void batch_pass(struct reader_partition *p, struct reader_batch *b)
{
    b->hidden = batch_is_hidden(p, &b->head);
    p->rest = slice_of(p->rest.p + b->bytes.n, p->rest.n - b->bytes.n);
}

bool reader_peek_batch(struct reader_partition *p, struct reader_batch *b)
{
    for (;; batch_pass(p, b)) {
        *b = (struct reader_batch){.reader = p->reader, .first_offset = p->offset};
        int rc = batch_head_parse(p->rest, &b->head);
        p->malformed = rc && (rc != ERR_EOF || p->inconvertible);
        if (rc) return false;
        b->bytes = slice_of(p->rest.p, (size_t)b->head.bytes);
        if (b->head.last_offset >= p->offset) return true;
    }
}

bool reader_take_batch(struct reader_partition *p, struct reader_batch *b)
{
    if (!reader_peek_batch(p, b)) return false;
    batch_pass(p, b);
    p->offset = b->head.last_offset + 1;
    return true;
}
