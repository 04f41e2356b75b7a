#include "membership/barrier.h"
#include "controller/kraft.h"
#include "kp/describe_quorum.h"

#include <stdlib.h>

#define PATIENCE_MS 5000
#define LOOK_MS 10

struct barrier {
    struct os_msg msg;
    struct shard *zero;
    int home;
    struct client_call call;
    struct kp_describe_quorum_request request;
    struct kp_describe_quorum_request_topic_data topic;
    struct kp_describe_quorum_request_partition_data partition;
    struct kp_describe_quorum_response response;
    struct timer timer;
    int64_t offset, until_ms;
    bool passed;
    void (*done)(void *arg, bool passed);
    void *arg;
};

static void came_home(struct os_msg *m, void *owner)
{
    struct barrier *x = CONTAINER_OF(m, struct barrier, msg);
    (void)owner;
    x->done(x->arg, x->passed);
}

static void look(struct timer *t, struct shard *zero)
{
    struct barrier *x = CONTAINER_OF(t, struct barrier, timer);
    x->passed = x->offset >= 0 && kraft_applied(zero->broker) >= x->offset;
    x->msg.run = came_home;
    if (x->passed || os_mono_ms(zero->os) >= x->until_ms) shard_send(zero, x->home, &x->msg);
    else timer_set_ms(zero, t, LOOK_MS);
}

/* The offset to wait for, or -1 if the node that answered does not know it. */
static int64_t committed(const struct kp_describe_quorum_response *r)
{
    if (r->error_code == KERR_CLUSTER_AUTHORIZATION_FAILED)
        return 0; /* a node may have ClusterAction alone */
    if (r->error_code || r->topics_n != 1 || r->topics[0].partitions_n != 1) return -1;
    return r->topics[0].partitions[0].error_code ? -1 : r->topics[0].partitions[0].high_watermark;
}

static int16_t answer_code(const struct client_call *call)
{
    return committed(call->resp) < 0 ? KERR_NOT_CONTROLLER : KERR_NONE;
}

static void answered(struct client_call *call, int rc)
{
    struct barrier *x = CONTAINER_OF(call, struct barrier, call);
    x->offset = rc ? -1 : committed(&x->response);
    timer_set_ms(x->zero, &x->timer, 0);
}

static void ask(struct os_msg *m, void *owner)
{
    struct barrier *x = CONTAINER_OF(m, struct barrier, msg);
    x->zero = owner;
    x->until_ms = os_mono_ms(x->zero->os) + PATIENCE_MS;
    struct client *client = kraft_client(x->zero->broker);
    if (client) client_send(client, &x->call); /* otherwise the node is stopping */
}

struct barrier *barrier_pass(struct broker *b, void (*done)(void *arg, bool passed), void *arg)
{
    struct barrier *x = xmalloc(sizeof *x);
    *x = (struct barrier){.msg.run = ask,
                          .home = b->shard->id,
                          .request = {&x->topic, 1},
                          .topic = {slice_cstr(METADATA_TOPIC), &x->partition, 1},
                          .timer.fire = look,
                          .done = done,
                          .arg = arg};
    client_call_init(&x->call);
    x->call.to = CLIENT_CONTROLLER;
    x->call.key = KP_API_DESCRIBE_QUORUM;
    x->call.req = &x->request;
    x->call.resp = &x->response;
    x->call.timeout_ms = PATIENCE_MS;
    x->call.code = answer_code;
    x->call.done = answered;
    shard_send(b->shard, 0, &x->msg);
    return x;
}

bool barrier_is_sure(const struct barrier *x)
{
    return x->passed && x->offset > 0;
}

void barrier_free(struct barrier *x)
{
    if (!x) return;
    /* The timer can be armed only at a stop, and shard 0 is freed with its timers before the others. */
    if (x->home == 0 && x->zero) timer_cancel(x->zero, &x->timer);
    client_call_fini(&x->call);
    free(x);
}
