#include "tier/channel.h"
#include "kp/fetch.h"
#include "replica/nodes.h"
#include "tiered/event.h"

#include <stdlib.h>

#define CALL_MS 10000
#define FETCH_BYTES (1 << 20)

struct channel_call {
    struct node_call node;
    struct tier_channel *channel;
    struct kp_fetch_request fetch;
    struct kp_fetch_request_topic topic;
    struct kp_fetch_request_partition partition;
    struct kp_fetch_response fetched;
};

static void finish(struct tier_channel *c, int rc)
{
    c->rc = rc ? rc : err_of_kafka(c->response.error_code);
    c->done(c);
}

/* The records lie in the call, which is about to be freed. */
static void keep_records(struct tier_channel *c, struct slice records)
{
    c->local.records = records.n ? memcpy(xmalloc(records.n), records.p, records.n) : NULL;
    c->response.records.s = slice_of(c->local.records, records.n);
}

static struct channel_call *call_new(struct tier_channel *c, int16_t key,
                                     void (*done)(struct node_call *n, int rc))
{
    struct channel_call *x = xcalloc(1, sizeof *x);
    x->channel = c;
    x->node.call.key = key;
    x->node.call.timeout_ms = CALL_MS;
    x->node.done = done;
    return x;
}

/* ---- by Fetch ---- */
static struct slice whole_batches(struct slice in)
{
    struct batch_head h;
    size_t n = 0;
    while (n < in.n && batch_head_parse(slice_of(in.p + n, in.n - n), &h) == 0) n += (size_t)h.bytes;
    return slice_of(in.p, n);
}

static void fetch_answered(struct node_call *n, int rc)
{
    const struct channel_call *x = CONTAINER_OF(n, struct channel_call, node);
    const struct kp_fetch_response *r = &x->fetched;
    struct tier_channel *c = x->channel;
    if (rc == 0) rc = err_of_kafka(r->error_code);
    if (rc == 0 && (r->responses_n != 1 || r->responses[0].partitions_n != 1)) rc = ERR_FORMAT;
    if (rc == 0) {
        const struct kp_fetch_response_partition_data *d = r->responses[0].partitions;
        c->response = (struct kp_exchange_tier_events_response){.error_code = d->error_code,
                                                                .end_offset = d->high_watermark};
        keep_records(c, whole_batches(d->records.s));
    }
    node_call_free(n);
    finish(c, rc);
}

static void fetch_send(struct tier_channel *c, int32_t leader)
{
    struct channel_call *x = call_new(c, KP_API_FETCH, fetch_answered);
    kp_fetch_request_init(&x->fetch);
    kp_fetch_request_partition_init(&x->partition);
    x->partition.partition = c->request.index;
    x->partition.fetch_offset = c->request.offset;
    x->partition.partition_max_bytes = x->fetch.max_bytes = FETCH_BYTES;
    x->topic.topic = slice_cstr(TIERED_TOPIC);
    x->topic.topic_id = c->request.topic_id;
    x->topic.partitions = &x->partition;
    x->fetch.topics = &x->topic;
    x->fetch.topics_n = x->topic.partitions_n = 1;
    x->node.call.req = &x->fetch;
    x->node.call.resp = &x->fetched;
    c->fetched = true;
    node_call(c->b, leader, &x->node);
}

/* ---- by an exchange ---- */
static void answered_there(struct node_call *n, int rc)
{
    struct tier_channel *c = CONTAINER_OF(n, struct channel_call, node)->channel;
    int32_t leader = n->call.node;
    keep_records(c, rc ? (struct slice){0} : c->response.records.s);
    node_call_free(n);
    if (rc == ERR_UNSUPPORTED_VERSION) fetch_send(c, leader);
    else finish(c, rc);
}

static void answered_here(struct tier_exchange *x)
{
    finish(CONTAINER_OF(x, struct tier_channel, local), 0);
}

void tier_channel_send(struct broker *b, struct tier_channel *c)
{
    int32_t leader = broker_leader(b, c->request.topic_id, c->request.index);
    c->b = b;
    c->fetched = false;
    c->local = (struct tier_exchange){.in = &c->request, .out = &c->response, .done = answered_here};
    if (leader < 0) finish(c, ERR_LEADER_NOT_AVAILABLE);
    else if (leader == b->node->id) tier_exchange(b, &c->local);
    else {
        struct channel_call *x = call_new(c, KP_API_EXCHANGE_TIER_EVENTS, answered_there);
        x->node.call.req = &c->request;
        x->node.call.resp = &c->response;
        node_call(b, leader, &x->node);
    }
}

void tier_channel_clear(struct tier_channel *c)
{
    free(c->local.records);
    c->local.records = NULL;
    c->response.records.s = (struct slice){0};
}
