#include "controller/token_expiry.h"
#include "controller/controller.h"
#include "kp/remove_delegation_token_record.h"

#include <stdlib.h>

static void sweep_build(struct ctl_op *op, struct broker *zero, struct ctl_now *now, struct ctl_records *rs)
{
    int64_t now_ms = os_wall_ms(zero->shard->os);
    (void)op, (void)now;
    MAP_FOREACH(it, struct token, k, &zero->tokens.by_id)
    {
        const struct kp_remove_delegation_token_record gone = {.token_id = k->is.token_id};
        if (token_expired(k, now_ms)) ctl_put(rs, &kp_remove_delegation_token_record_message, 0, &gone);
    }
}
static void plan(struct broker *b)
{
    timer_set_ms(b->shard, &b->tokens.sweep,
                 conf_i64(&b->conf, CONF_DELEGATION_TOKEN_EXPIRY_CHECK_INTERVAL_MS));
}
static void sweep_done(struct ctl_op *op, struct shard *home)
{
    free(op);
    plan(home->broker);
}
static void sweep(struct timer *t, struct shard *s)
{
    bool any = false;
    (void)t;
    MAP_FOREACH(it, struct token, k, &s->broker->tokens.by_id) any |= token_expired(k, os_wall_ms(s->os));
    if (!any || s->broker->phase != PHASE_RUNNING || !controller_decides(s->broker)) {
        plan(s->broker);
        return;
    }
    struct ctl_op *op = xcalloc(1, sizeof *op);
    op->build = sweep_build;
    op->done = sweep_done;
    ctl_submit(s->broker, op);
}
void tokens_start(struct broker *b)
{
    if (!b->tokens.on) return;
    b->tokens.sweep.fire = sweep;
    plan(b);
}
