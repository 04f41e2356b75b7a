#include "membership/producer_ids.h"
#include "controller/controller.h"
#include "ctl/imports.h"
#include "membership/ask.h"
#include "kp/allocate_producer_ids.h"

#include <stdlib.h>

struct block {
    struct ctl_op op;
    int64_t first;
};

static void build(struct ctl_op *op, struct broker *zero, struct ctl_now *now, struct ctl_records *rs)
{
    ctl_producer_ids(&zero->image, now->node_id, zero->node->broker_epoch, zero->node->incarnation, rs,
                     &CONTAINER_OF(op, struct block, op)->first);
}

/* An import may have brought the ids of a block that was allocated before it. */
static void block_check(struct broker *b)
{
    if (b->pid_next < imports_producer_floor(&b->image)) b->pid_next = b->pid_end;
}

/* n: 0 if there are none. */
static void take_block(struct broker *b, int64_t first, int32_t n)
{
    struct list waiting, *l;
    if (n > 0) {
        b->pid_next = first;
        b->pid_end = first + n;
    }
    block_check(b);
    b->pid_asked = false;
    list_init(&waiting);
    list_splice(&waiting, &b->pid_waiters);
    while ((l = list_pop_front(&waiting)) != NULL) {
        struct pid_waiter *w = LIST_ENTRY(l, struct pid_waiter, link);
        w->got(w, b, b->pid_next < b->pid_end ? b->pid_next++ : -1);
    }
}

static void done(struct ctl_op *op, struct shard *home)
{
    struct block *k = CONTAINER_OF(op, struct block, op);
    int64_t first = k->first;
    int32_t n = op->err ? 0 : CTL_PRODUCER_IDS;
    free(k);
    take_block(home->broker, first, n);
}

/* ---- from another node's controller ---- */
struct asked {
    struct controller_ask ask;
    struct kp_allocate_producer_ids_request req;
    struct kp_allocate_producer_ids_response resp;
};

static int16_t asked_code(const struct client_call *c)
{
    int16_t code = ((const struct kp_allocate_producer_ids_response *)c->resp)->error_code;
    return code == KERR_NOT_CONTROLLER ? code : 0;
}

static void answered(struct controller_ask *a, struct shard *home)
{
    struct asked *x = CONTAINER_OF(a, struct asked, ask);
    const struct kp_allocate_producer_ids_response r = x->resp;
    int rc = a->rc ? a->rc : err_of_kafka(r.error_code);
    if (rc)
        logline(LOG_WARN, "broker", "no producer ids are left, and the controller did not allocate more: %s",
                err_text(rc));
    controller_ask_fini(a);
    free(x);
    take_block(home->broker, r.producer_id_start, rc ? 0 : r.producer_id_len);
}

static void ask_others(struct broker *b)
{
    struct asked *x = xcalloc(1, sizeof *x);
    controller_ask_init(&x->ask);
    x->req.broker_id = b->node->id;
    x->req.broker_epoch = b->node->broker_epoch;
    x->ask.call.key = KP_API_ALLOCATE_PRODUCER_IDS;
    x->ask.call.req = &x->req;
    x->ask.call.resp = &x->resp;
    x->ask.call.code = asked_code;
    x->ask.done = answered;
    controller_ask(b, &x->ask);
}

void producer_id_take(struct broker *b, struct pid_waiter *w)
{
    int waiting = 0;
    block_check(b);
    LIST_FOREACH(l, &b->pid_waiters) waiting++;
    if (b->pid_next < b->pid_end || waiting >= CTL_PRODUCER_IDS) { /* those before it take all of a block */
        w->got(w, b, b->pid_next < b->pid_end ? b->pid_next++ : -1);
        return;
    }
    list_init(&w->link);
    list_push_back(&b->pid_waiters, &w->link);
    if (b->pid_asked) return;
    b->pid_asked = true;
    if (!conf_alone(&b->conf)) {
        ask_others(b);
        return;
    }
    struct block *k = xcalloc(1, sizeof *k);
    k->op.build = build;
    k->op.done = done;
    ctl_submit(b, &k->op);
}
