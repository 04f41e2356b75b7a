/* Brokers that the active controller has not heard of for broker.session.timeout.ms are fenced. A timer waits
 * for the next session to end; there is none while this node's own broker is the only one that lives.
 *
 *   QUIET --controller_sessions_watch--> WAITING --due: ctl_fence_late--> FENCING --fence_done--> one of them
 *
 * Heartbeats only make sessions longer, so a timer that is armed need not be set anew: it may come too early,
 * never too late. A connection that ends makes one shorter. */
#include "controller/sessions.h"
#include "controller/controller_int.h"
#include "controller/controller.h"

/* A full disk refused the change: it is tried again, and not at once. */
#define FENCE_AGAIN_MS 1000

static void fence_build(struct ctl_op *op, struct broker *zero, struct ctl_now *now, struct ctl_records *rs)
{
    (void)op;
    zero->ctl->fenced = ctl_fence_late(&zero->image, now, rs);
}

static void fence_done(struct ctl_op *op, struct shard *s)
{
    struct controller *c = CONTAINER_OF(op, struct controller, fence);
    c->fencing = false;
    if (op->err) {
        timer_set_ms(s, &c->sessions_timer, FENCE_AGAIN_MS);
        return;
    }
    if (c->fenced >= 0)
        logline(LOG_WARN, "controller",
                "broker %d is fenced: it disconnected or sent no heartbeat for %lld ms", c->fenced,
                (long long)c->sessions.timeout_ms);
    controller_sessions_watch(c);
}

static void sessions_due(struct timer *t, struct shard *s)
{
    struct controller *c = CONTAINER_OF(t, struct controller, sessions_timer);
    c->fencing = true;
    c->fence.build = fence_build;
    c->fence.done = fence_done;
    ctl_submit(s->broker, &c->fence);
}

void controller_sessions_watch(struct controller *c)
{
    struct broker *b = c->zero;
    if (c->fencing || timer_armed(&c->sessions_timer)) return;
    int64_t end_ms = sessions_next_ms(&c->sessions, &b->image, b->conf.is_broker ? b->node->id : -1);
    if (end_ms == INT64_MAX) return;
    c->sessions_timer.fire = sessions_due;
    timer_set_ms(b->shard, &c->sessions_timer, max_i64(end_ms - os_mono_ns(b->shard->os) / 1000000, 0));
}

/* ---- connections: a process that ends closes them, long before its session is over ---- */
static void node_gone(struct net *n, int32_t node_id)
{
    struct controller *c = n->shard->broker->ctl;
    if (!controller_decides(c->zero)) return;
    sessions_hung_up(&c->sessions, node_id, os_mono_ms(n->shard->os));
    timer_cancel(n->shard, &c->sessions_timer);
    controller_sessions_watch(c);
}

void controller_node_seen(struct broker *zero, struct conn *c, int32_t node_id)
{
    c->of_node = true;
    c->node_id = node_id;
    c->net->node_gone = node_gone;
    sessions_seen(&zero->ctl->sessions, node_id);
}

void controller_sessions_begin(struct controller *c)
{
    const struct node *node = c->zero->node;
    const struct image_broker *me = image_broker(&c->zero->image, node->id);
    sessions_begin(&c->sessions, &c->zero->image, os_mono_ns(c->zero->shard->os) / 1000000);
    /* This node's own broker is registered from an earlier run: it need not wait for itself. */
    if (me && !uuid_eq(me->incarnation, node->incarnation)) sessions_forget(&c->sessions, node->id);
    controller_sessions_watch(c);
}

void controller_sessions_renew(struct broker *zero)
{
    controller_sessions_begin(zero->ctl);
}

void controller_sessions_end(struct controller *c)
{
    timer_cancel(c->zero->shard, &c->sessions_timer);
}
