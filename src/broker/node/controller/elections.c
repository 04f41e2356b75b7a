/* Elections that nobody asks for. Every leader.imbalance.check.interval.seconds leaderships go back to the
 * first replicas, every unclean.leader.election.interval.ms topics that may lose records get whatever leader
 * there is. */
#include "controller/controller_int.h"
#include "controller/controller.h"

#define ELECTIONS_MAX 1000 /* in one change; the next one follows at once */

static int64_t every_ms(const struct elections *x, const struct conf *conf)
{
    return x->how == ELECT_UNCLEAN ? conf_ms(conf, CONF_UNCLEAN_LEADER_ELECTION_INTERVAL_MS)
                                   : conf_i64(conf, CONF_LEADER_IMBALANCE_CHECK_INTERVAL_SECONDS) * 1000;
}

/* The last living broker leads wherever it is in sync, but may still be needed where it is not. A node that
 * is a cluster by itself has nothing to choose, and no timer. */
static bool elections_may_help(const struct elections *x, const struct controller *c)
{
    bool in_cluster = !c->zero->conf.solo || c->zero->image.brokers_n > 1;
    return controller_has_others(c) || (x->how == ELECT_UNCLEAN && in_cluster && controller_decides(c->zero));
}

static void elections_build(struct ctl_op *op, struct broker *zero, struct ctl_now *now,
                            struct ctl_records *rs)
{
    struct elections *x = CONTAINER_OF(op, struct elections, op);
    struct arena a;
    struct elect e;
    arena_init(&a);
    elect_init(&e, &zero->image, now, &a);
    x->more = elect_upkeep(&e, x->how, ELECTIONS_MAX, rs);
    arena_fini(&a);
}

static void elections_done(struct ctl_op *op, struct shard *s)
{
    struct elections *x = CONTAINER_OF(op, struct elections, op);
    x->busy = false;
    timer_set_ms(s, &x->timer, x->more && !op->err ? 0 : every_ms(x, &s->broker->conf));
}

static void elections_due(struct timer *t, struct shard *s)
{
    struct elections *x = CONTAINER_OF(t, struct elections, timer);
    if (!elections_may_help(x, s->broker->ctl)) return;
    x->busy = true;
    x->op.build = elections_build;
    x->op.done = elections_done;
    ctl_submit(s->broker, &x->op);
}

void controller_elections_watch(struct controller *c)
{
    struct broker *b = c->zero;
    for (int i = 0; i < (int)NELEMS(c->elections); i++) {
        struct elections *x = &c->elections[i];
        x->how = i ? ELECT_UNCLEAN : ELECT_PREFERRED;
        if (x->busy || timer_armed(&x->timer) || !elections_may_help(x, c)) continue;
        if (!i && !conf_bool(&b->conf, CONF_AUTO_LEADER_REBALANCE_ENABLE)) continue;
        x->timer.fire = elections_due;
        timer_set_ms(b->shard, &x->timer, every_ms(x, &b->conf));
    }
}

void controller_elections_end(struct controller *c)
{
    for (int i = 0; i < (int)NELEMS(c->elections); i++) timer_cancel(c->zero->shard, &c->elections[i].timer);
}
