/* What the nodes of a cluster tell its active controller of themselves, and what they ask of it: decided in
 * ctl/brokers.c. Nobody but them may. */
#include "api/handlers.h"
#include "controller/controller.h"
#include "heal/healer.h"
#include "ctl/brokers.h"
#include "kp/allocate_producer_ids.h"
#include "kp/broker_heartbeat.h"
#include "kp/broker_registration.h"
#include "kp/controller_registration.h"

struct node_call {
    struct ctl_op op;
    struct req *r;
    int16_t error;
    struct slice message;
    int64_t number; /* that the answer brings: the broker's epoch, the first producer id */
    struct ctl_heartbeat heartbeat;
    struct kp_broker_heartbeat_response healing; /* only its extensions */
    union {
        struct kp_broker_registration_request registration;
        struct kp_broker_heartbeat_request heartbeat;
        struct kp_controller_registration_request controller;
        struct kp_allocate_producer_ids_request producer_ids;
    } in;
};

static struct node_call *node_call_new(struct req *r)
{
    struct node_call *x = arena_zalloc(&r->arena, 1, sizeof *x);
    x->r = r;
    return x;
}

/* To the controller; who is no node of the cluster gets the answer of done at once. */
static void node_call_submit(struct node_call *x)
{
    struct broker *b = req_broker(x->r);
    if (api_authorize_cluster(x->r, ACL_CLUSTER_ACTION)) {
        ctl_submit(b, &x->op);
        return;
    }
    x->error = KERR_CLUSTER_AUTHORIZATION_FAILED;
    x->message = slice_cstr(kafka_error_text(x->error));
    x->op.done(&x->op, b->shard);
}

static struct node_call *node_call_done(struct ctl_op *op)
{
    struct node_call *x = CONTAINER_OF(op, struct node_call, op);
    if (op->err) {
        x->error = err_kafka(op->err);
        x->message = ctl_op_why(op);
    }
    return x;
}

/* ---- BrokerRegistration ---- */
static void registration_build(struct ctl_op *op, struct broker *zero, struct ctl_now *now,
                               struct ctl_records *rs)
{
    struct node_call *x = CONTAINER_OF(op, struct node_call, op);
    const struct kp_broker_registration_request *q = &x->in.registration;
    struct strbuf why;
    int rc = ERR_INCONSISTENT_CLUSTER_ID;
    strbuf_init(&why);
    if (slice_eq_cstr(q->cluster_id, zero->node->cluster_id))
        rc = ctl_broker_registration(&zero->image, now, q, rs, &x->number, &why);
    else strbuf_printf(&why, "it does not belong to cluster %s", zero->node->cluster_id);
    x->error = err_kafka(rc);
    if (rc && controller_tells(zero, q->broker_id))
        logline(LOG_WARN, "controller", "broker %d cannot register: %s", q->broker_id,
                why.n ? strbuf_cstr(&why) : err_text(rc));
    strbuf_fini(&why);
}

static void registration_done(struct ctl_op *op, struct shard *home)
{
    struct node_call *x = node_call_done(op);
    struct kp_broker_registration_response out;
    (void)home;
    kp_broker_registration_response_init(&out);
    out.error_code = x->error;
    if (!x->error) out.broker_epoch = x->number;
    API_REPLY(x->r, broker_registration, &out);
}

void api_broker_registration(struct req *r)
{
    struct node_call *x = node_call_new(r);
    if (!API_READ(r, broker_registration, &x->in.registration)) return;
    x->op.build = registration_build;
    x->op.done = registration_done;
    node_call_submit(x);
}

/* ---- BrokerHeartbeat ---- */
static void heartbeat_build(struct ctl_op *op, struct broker *zero, struct ctl_now *now,
                            struct ctl_records *rs)
{
    struct node_call *x = CONTAINER_OF(op, struct node_call, op);
    x->error = err_kafka(ctl_broker_heartbeat(&zero->image, now, &x->in.heartbeat, rs, &x->heartbeat));
    if (!x->error && !x->heartbeat.fenced) controller_knock_first(zero, x->in.heartbeat.broker_id);
    /* The heartbeat counts, but a controller that may have been replaced promises no session. */
    if (!x->error && !controller_is_sure(zero)) x->error = KERR_NOT_CONTROLLER;
    if (!x->error && zero->healer)
        healer_heartbeat(zero->healer, &x->in.heartbeat, &x->r->arena, &x->healing);
}

/* A large change takes seconds, and no broker may seem to be gone meanwhile: a heartbeat that changes nothing
 * does not wait for its turn. */
static bool heartbeat_aside(struct ctl_op *op, struct broker *zero, struct ctl_now *now)
{
    const struct kp_broker_heartbeat_request *q = &CONTAINER_OF(op, struct node_call, op)->in.heartbeat;
    const struct image_broker *b = image_broker(&zero->image, q->broker_id);
    struct ctl_records rs;
    if (!b || b->fenced || b->shutting_down || q->want_fence || q->want_shut_down) return false;
    ctl_records_init(&rs);
    heartbeat_build(op, zero, now, &rs);
    bool changes = rs.n > 0;
    ctl_records_fini(&rs);
    return !changes;
}

static void heartbeat_done(struct ctl_op *op, struct shard *home)
{
    struct node_call *x = node_call_done(op);
    struct kp_broker_heartbeat_response out;
    (void)home;
    kp_broker_heartbeat_response_init(&out);
    out.error_code = x->error;
    if (!x->error) {
        out.is_caught_up = x->heartbeat.caught_up;
        out.is_fenced = x->heartbeat.fenced;
        out.should_shut_down = x->heartbeat.may_stop;
        out.short_session_ms = x->heartbeat.short_session_ms;
        out.want_sizes = x->healing.want_sizes;
        out.dir_moves = x->healing.dir_moves;
        out.dir_moves_n = x->healing.dir_moves_n;
    }
    API_REPLY(x->r, broker_heartbeat, &out);
}

void api_broker_heartbeat(struct req *r)
{
    struct node_call *x = node_call_new(r);
    if (!API_READ(r, broker_heartbeat, &x->in.heartbeat)) return;
    if (r->conn->listener->controller)
        controller_node_seen(req_broker(r), r->conn, x->in.heartbeat.broker_id);
    x->op.build = heartbeat_build;
    x->op.aside = heartbeat_aside;
    x->op.done = heartbeat_done;
    node_call_submit(x);
}

/* ---- ControllerRegistration ---- */
static void controller_build(struct ctl_op *op, struct broker *zero, struct ctl_now *now,
                             struct ctl_records *rs)
{
    struct node_call *x = CONTAINER_OF(op, struct node_call, op);
    struct strbuf why;
    (void)now;
    strbuf_init(&why);
    int rc = ctl_controller_registration(&zero->image, &x->in.controller, rs, &why);
    x->error = err_kafka(rc);
    if (rc) x->message = arena_slice_dup(&x->r->arena, strbuf_slice(&why));
    if (rc && controller_tells(zero, x->in.controller.controller_id))
        logline(LOG_WARN, "controller", "controller %d cannot register: %s", x->in.controller.controller_id,
                strbuf_cstr(&why));
    if (!rc && !zero->image.kraft_version && !controller_has_voter(zero, x->in.controller.controller_id))
        logline(LOG_WARN, "controller",
                "node %d is a controller but not a voter here: controller.quorum.voters must be the same on "
                "every node",
                x->in.controller.controller_id);
    strbuf_fini(&why);
}

static void controller_done(struct ctl_op *op, struct shard *home)
{
    struct node_call *x = node_call_done(op);
    struct kp_controller_registration_response out;
    (void)home;
    kp_controller_registration_response_init(&out);
    out.error_code = x->error;
    out.error_message = x->message;
    API_REPLY(x->r, controller_registration, &out);
}

void api_controller_registration(struct req *r)
{
    struct node_call *x = node_call_new(r);
    if (!API_READ(r, controller_registration, &x->in.controller)) return;
    x->op.build = controller_build;
    x->op.done = controller_done;
    node_call_submit(x);
}

/* ---- AllocateProducerIds ---- */
static void producer_ids_build(struct ctl_op *op, struct broker *zero, struct ctl_now *now,
                               struct ctl_records *rs)
{
    struct node_call *x = CONTAINER_OF(op, struct node_call, op);
    const struct kp_allocate_producer_ids_request *q = &x->in.producer_ids;
    (void)now;
    x->error = err_kafka(ctl_broker_epoch_check(&zero->image, q->broker_id, q->broker_epoch));
    if (!x->error)
        ctl_producer_ids(&zero->image, q->broker_id, q->broker_epoch, zero->node->incarnation, rs,
                         &x->number);
}

static void producer_ids_done(struct ctl_op *op, struct shard *home)
{
    struct node_call *x = node_call_done(op);
    struct kp_allocate_producer_ids_response out;
    (void)home;
    kp_allocate_producer_ids_response_init(&out);
    out.error_code = x->error;
    if (!x->error) {
        out.producer_id_start = x->number;
        out.producer_id_len = CTL_PRODUCER_IDS;
    }
    API_REPLY(x->r, allocate_producer_ids, &out);
}

void api_allocate_producer_ids(struct req *r)
{
    struct node_call *x = node_call_new(r);
    if (!API_READ(r, allocate_producer_ids, &x->in.producer_ids)) return;
    x->op.build = producer_ids_build;
    x->op.done = producer_ids_done;
    node_call_submit(x);
}
