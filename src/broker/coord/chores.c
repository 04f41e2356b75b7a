#include "coord/chores.h"
#include "coord/share_ask.h"

#define AT_ONCE 200

struct chores_run {
    struct timer timer;
    struct grp_chores *chores;
    struct share_ask *asks;
    size_t from, next, out; /* the chores under way are from..next - 1 */
    bool away;              /* a coordinator did not answer: the others are not tried */
    void (*done)(struct broker *b, void *arg);
    void *arg;
};

static void chore_done(struct share_ask *ask)
{
    struct chores_run *x = ask->arg;
    x->chores->v[x->from + (size_t)(ask - x->asks)].error = ask->call.op.error;
    x->away |= ask->call.op.error == KERR_COORDINATOR_NOT_AVAILABLE;
    if (--x->out == 0) timer_set_ms(ask->b->shard, &x->timer, 0);
}

static void chores_next(struct timer *t, struct shard *s)
{
    struct chores_run *x = CONTAINER_OF(t, struct chores_run, timer);
    struct grp_chores *all = x->chores;
    while (x->away && x->next < all->n) all->v[x->next++].error = KERR_COORDINATOR_NOT_AVAILABLE;
    for (x->from = x->next; x->next < all->n && x->out < AT_ONCE; x->next++) {
        const struct grp_chore *chore = &all->v[x->next];
        struct share_ask *ask = &x->asks[x->out++];
        *ask = (struct share_ask){.done = chore_done, .arg = x};
        ask->call.op =
            (struct share_op){.type = all->deletes ? SHARE_DELETE : SHARE_INITIALIZE,
                              .key = {all->group, chore->tp.topic, chore->tp.partition},
                              .in = {.state_epoch = all->state_epoch, .start_offset = chore->start_offset}};
        share_ask(s->broker, ask);
    }
    if (x->out) return;
    all->done = true;
    x->done(s->broker, x->arg);
}

void chores_do(struct broker *b, struct grp_chores *chores, struct arena *a, void *arg,
               void (*done_cb)(struct broker *b, void *arg))
{
    struct chores_run *x = arena_alloc(a, sizeof *x);
    *x = (struct chores_run){.timer.fire = chores_next, .chores = chores, .done = done_cb, .arg = arg};
    x->asks = arena_zalloc(a, min_size(chores->n, AT_ONCE), sizeof *x->asks);
    timer_set_ms(b->shard, &x->timer, 0);
}
