/* The five requests by which brokers use a share coordinator: Initialize-, Read-, Write- and
 * DeleteShareGroupState, and ReadShareGroupStateSummary. */
#include "api/handlers.h"
#include "api/turns.h"
#include "coord/share_wire.h"
#include "coord/shares.h"

#define OPS_MAX 20000
#define OPS_TURN 100
#define BATCHES_MAX 1000000 /* in one response */

struct state_request {
    struct turns turns;
    const struct share_wire *wire;
    struct share_call *calls;
    struct share_op **ops;
    int32_t n, sent, out;
    int64_t batches;
    int16_t refusal;
};

static void state_call_done(struct coord_call *c)
{
    struct state_request *x = c->arg;
    x->batches += CONTAINER_OF(c, struct share_call, c)->op.out.state_batches_n;
    if (x->batches > BATCHES_MAX)
        x->refusal = KERR_REQUEST_TIMED_OUT; /* the sender asks again for the rest */
    if (--x->out == 0) turns_go_on(&x->turns);
}

static bool state_step(struct turns *t)
{
    struct state_request *x = CONTAINER_OF(t, struct state_request, turns);
    struct req *r = t->r;
    while (x->refusal && x->sent < x->n) x->ops[x->sent++]->error = x->refusal;
    if (x->sent == x->n) {
        req_begin(r);
        kp_api_find(r->key)->response->write(&r->out, r->version, x->wire->response(&r->arena, x->ops, x->n));
        for (int32_t i = 0; i < x->n; i++) arena_fini(&x->calls[i].c.arena);
        req_reply(r);
        return false;
    }
    x->out = (int32_t)min_i64(x->n - x->sent, OPS_TURN);
    for (int32_t left = x->out; left > 0; left--) {
        struct share_call *call = &x->calls[x->sent++];
        call->c.done = state_call_done;
        call->c.arg = x;
        share_call_send(req_broker(r), call, shares_partition(req_broker(r), &call->op.key));
    }
    return false;
}

void api_share_state(struct req *r)
{
    struct state_request *x = arena_zalloc(&r->arena, 1, sizeof *x);
    x->wire = &share_wires[r->key - KP_API_INITIALIZE_SHARE_GROUP_STATE];
    void *in = arena_zalloc(&r->arena, 1, x->wire->request_bytes);
    if (!api_read_done(r, kp_api_find(r->key)->request->read(api_reader(r), &r->arena, r->version, in)))
        return;
    if (!api_authorize_cluster(r, ACL_CLUSTER_ACTION)) x->refusal = KERR_CLUSTER_AUTHORIZATION_FAILED;
    /* A request beyond the limit gets an empty response, as one without a group does in Kafka. */
    x->n = x->wire->operations(&r->arena, in, NULL);
    if (x->n > OPS_MAX) x->n = 0;
    x->calls = arena_zalloc(&r->arena, (size_t)x->n, sizeof *x->calls);
    x->ops = arena_zalloc(&r->arena, (size_t)x->n, sizeof(struct share_op *));
    for (int32_t i = 0; i < x->n; i++) x->ops[i] = &x->calls[i].op;
    if (x->n) x->wire->operations(&r->arena, in, x->ops);
    if (x->n && !x->refusal && !x->ops[0]->key.group.n) x->n = 0;
    turns_begin(&x->turns, r, state_step);
}
