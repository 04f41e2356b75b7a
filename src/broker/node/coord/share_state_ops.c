#include "coord/share_state_ops.h"
#include "coord/share_ask.h"

#define AT_ONCE 200

struct state_ops_run {
    struct timer timer;
    struct grp_state_ops *state_ops;
    struct share_ask *asks;
    size_t from, next, out; /* the state operations under way are from..next - 1 */
    bool reads_old;
    bool away; /* a coordinator did not answer: the others are not tried */
    void (*done)(struct broker *b, void *arg);
    void *arg;
};

static void state_op_done(struct share_ask *ask)
{
    struct state_ops_run *x = ask->arg;
    x->state_ops->v[x->from + (size_t)(ask - x->asks)].error = ask->call.op.error;
    x->away |= ask->call.op.error == KERR_COORDINATOR_NOT_AVAILABLE;
    if (--x->out == 0) timer_set_ms(ask->b->shard, &x->timer, 0);
}

static void old_offset_read(struct share_ask *ask)
{
    struct state_ops_run *x = ask->arg;
    struct grp_state_op *state_op = &x->state_ops->v[x->from + (size_t)(ask - x->asks)];
    struct share_op op = ask->call.op;
    struct broker *b = ask->b;
    if (op.error && (!x->state_ops->deletes || op.error == KERR_COORDINATOR_NOT_AVAILABLE)) {
        state_op_done(ask);
        return;
    }
    state_op->old_offset = op.error ? -1 : op.out.start_offset;
    if (state_op->keeps_progress && state_op->old_offset >= 0) op.in.start_offset = -1;
    *ask = (struct share_ask){.done = state_op_done, .arg = x};
    ask->call.op = (struct share_op){
        .type = x->state_ops->deletes ? SHARE_DELETE : SHARE_INITIALIZE, .key = op.key, .in = op.in};
    share_ask(b, ask);
}

static void state_ops_next(struct timer *t, struct shard *s)
{
    struct state_ops_run *x = CONTAINER_OF(t, struct state_ops_run, timer);
    struct grp_state_ops *all = x->state_ops;
    while (x->away && x->next < all->n) all->v[x->next++].error = KERR_COORDINATOR_NOT_AVAILABLE;
    for (x->from = x->next; x->next < all->n && x->out < AT_ONCE; x->next++) {
        const struct grp_state_op *state_op = &all->v[x->next];
        struct share_ask *ask = &x->asks[x->out++];
        bool reads_old = x->reads_old || state_op->keeps_progress;
        *ask = (struct share_ask){.done = reads_old ? old_offset_read : state_op_done, .arg = x};
        ask->call.op = (struct share_op){
            .type = reads_old      ? SHARE_SUMMARIZE
                    : all->deletes ? SHARE_DELETE
                                   : SHARE_INITIALIZE,
            .key = {all->group, state_op->tp.topic, state_op->tp.partition},
            .in = {.state_epoch = all->state_epoch, .start_offset = state_op->start_offset}};
        share_ask(s->broker, ask);
    }
    if (x->out) return;
    all->done = true;
    x->done(s->broker, x->arg);
}

void share_state_ops_run(struct broker *b, struct grp_state_ops *state_ops, bool reads_old, struct arena *a,
                         void *arg, void (*done_cb)(struct broker *b, void *arg))
{
    struct state_ops_run *x = arena_alloc(a, sizeof *x);
    *x = (struct state_ops_run){.timer.fire = state_ops_next,
                                .state_ops = state_ops,
                                .reads_old = reads_old,
                                .done = done_cb,
                                .arg = arg};
    x->asks = arena_zalloc(a, min_size(state_ops->n, AT_ONCE), sizeof *x->asks);
    timer_set_ms(b->shard, &x->timer, 0);
}
