/* InitProducerId: an idempotent producer gets an id that nobody has; one with a transactional id asks its
 * coordinator, which fences whoever had it before. */
#include "api/handlers.h"
#include "coord/txns.h"
#include "kp/init_producer_id.h"

struct producer_init {
    struct req *r;
    struct pid_waiter pid;
    struct txn_call call;
    struct kp_init_producer_id_request in;
};

static void answer(struct req *r, int16_t error, int64_t id, int16_t epoch)
{
    struct kp_init_producer_id_response out;
    kp_init_producer_id_response_init(&out);
    out.error_code = error;
    out.producer_id = id;
    out.producer_epoch = epoch;
    API_REPLY(r, init_producer_id, &out);
}

static void got_id(struct pid_waiter *w, struct broker *b, int64_t id)
{
    (void)b;
    /* No id: as Kafka while no block of them comes. */
    answer(CONTAINER_OF(w, struct producer_init, pid)->r, id < 0 ? KERR_COORDINATOR_LOAD_IN_PROGRESS : 0, id,
           id < 0 ? -1 : 0);
}
static void coordinated(struct coord_call *c)
{
    struct producer_init *x = CONTAINER_OF(c, struct producer_init, call.c);
    int16_t error = x->call.w.error;
    if (error == KERR_PRODUCER_FENCED && x->r->version < 4) error = KERR_INVALID_PRODUCER_EPOCH;
    arena_fini(&c->arena);
    answer(x->r, error, x->call.w.producer_id, x->call.w.producer_epoch);
}

void api_init_producer_id(struct req *r)
{
    struct producer_init *x = arena_zalloc(&r->arena, 1, sizeof *x);
    const struct kp_init_producer_id_request *in = &x->in;
    int16_t error = 0;
    x->r = r;
    if (!API_READ(r, init_producer_id, &x->in)) return;
    if (in->transactional_id.p) {
        if (!api_authorize(r, ACL_WRITE, ACL_TRANSACTIONAL_ID, in->transactional_id))
            error = KERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
    } else if (!api_may(r, ACL_IDEMPOTENT_WRITE, ACL_CLUSTER, slice_cstr(ACL_CLUSTER_NAME)) &&
               !api_may_any(r, ACL_WRITE, ACL_TOPIC) && !api_authorize_cluster(r, ACL_IDEMPOTENT_WRITE))
        error = KERR_CLUSTER_AUTHORIZATION_FAILED;
    if (!error && ((in->producer_id == -1) != (in->producer_epoch == -1) ||
                   (in->transactional_id.p && !in->transactional_id.n)))
        error = KERR_INVALID_REQUEST;
    if (error) answer(r, error, -1, -1);
    else if (!in->transactional_id.p) {
        x->pid.got = got_id;
        producer_id_take(req_broker(r), &x->pid);
    } else {
        x->call.c.done = coordinated;
        x->call.ev =
            (struct txn_event){.type = TXN_INIT,
                               .id = in->transactional_id,
                               .init = {in->transaction_timeout_ms, in->producer_id, in->producer_epoch}};
        txn_call_send(req_broker(r), &x->call);
    }
}
