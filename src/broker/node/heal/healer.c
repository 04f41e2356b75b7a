/*   IDLE --round_begin--> COLLECTING --round_submit--> PLANNING --plan_done--> MOVING --step_done--> IDLE
 *
 * 1. A round ends early when a broker comes or goes, or this node stops being the active controller. Its
 *    reassignments go on, and the next round plans around them.
 * 2. The cluster is evened out only while no partition is being reassigned and no broker is away that may
 * still come back. A rolling restart therefore moves nothing.
 * 3. The round is neither changed nor freed while the pool or the controller's queue has it (`busy`). */
#include "heal/healer.h"
#include "controller/controller.h"
#include "heal/round.h"
#include "replica/sizes.h"
#include "base/grow.h"
#include "ctl/elect.h"
#include "ctl/placement.h"

#include <stdlib.h>

#define TICK_MS 500
#define STALLED_MS 600000 /* a round in which no move ends for so long is planned again */

enum phase { IDLE, COLLECTING, PLANNING, MOVING };

struct watched {
    int32_t id;
    bool active, away, open; /* open: active, and not cordoned */
    int64_t since_ms;        /* of the last change of `active` */
};
struct healer {
    struct broker *zero;
    struct timer timer;
    enum phase phase;
    bool busy, stopped;
    bool outdated;      /* the brokers have changed since the round began */
    bool level_due;     /* a broker has joined since the last plan that found the cluster even */
    int64_t due_ms;     /* of the next round, or when this phase has taken too long */
    int64_t settled_ms; /* from then on, the disks' usage shows the effect of earlier moves */
    struct watched *brokers;
    int brokers_n, brokers_cap;
    struct round round;
    int32_t moving_n;  /* at the start of the last round */
    int32_t ended_n;   /* of the round, after its last step */
    int32_t unmet_n;   /* in the last warning */
    struct sizes own;  /* of this node's broker, which may send no heartbeats */
    struct os_job job; /* plans */
    struct ctl_op op;  /* steps */
};

static int64_t healer_setting(const struct healer *h, enum conf_id id)
{
    return conf_i64(&h->zero->conf, id);
}

static int64_t healer_now_ms(const struct healer *h)
{
    return os_mono_ms(h->zero->shard->os);
}

/* ---- brokers that come and go ---- */
static struct watched *broker_watch(struct healer *h, int32_t id)
{
    for (int i = 0; i < h->brokers_n; i++)
        if (h->brokers[i].id == id) return &h->brokers[i];
    h->brokers = grown(h->brokers, h->brokers_n, &h->brokers_cap, sizeof *h->brokers);
    h->brokers[h->brokers_n] = (struct watched){.id = id, .since_ms = healer_now_ms(h)};
    return &h->brokers[h->brokers_n++];
}

static void brokers_check(struct healer *h)
{
    const struct image *im = &h->zero->image;
    int64_t now = healer_now_ms(h);
    for (int i = 0; i < im->brokers_n; i++) (void)broker_watch(h, im->brokers[i].id);
    for (struct watched *w = h->brokers; w < h->brokers + h->brokers_n; w++) {
        bool active = elect_active(im, w->id);
        if (active != w->active) w->since_ms = now;
        bool away = !active && now - w->since_ms >= healer_setting(h, CONF_MOLDAU_BALANCE_AWAY_MS);
        bool open = active && placement_has_dir(image_broker(im, w->id));
        h->level_due |= open && !w->open;
        h->outdated |= active != w->active || away != w->away || open != w->open;
        w->open = open;
        w->active = active;
        w->away = away;
    }
}

/* ---- a round ---- */
static void phase_enter(struct healer *h, enum phase next)
{
    ASSERT(!h->busy); /* 3 */
    ASSERT(next == IDLE || next == h->phase + 1);
    h->phase = next;
}

/* Asserts invariants 1 and 2 before the round is planned, and before each of its steps. */
static void round_check(const struct healer *h)
{
    const struct round *r = &h->round;
    ASSERT(!h->outdated);
    ASSERT(!r->goals.level || !r->moving_n);
    for (const struct watched *w = h->brokers; w < h->brokers + h->brokers_n; w++) {
        int32_t at = round_broker(r, w->id);
        ASSERT(w->active == elect_active(&h->zero->image, w->id));
        ASSERT(at >= 0 || !w->active);
        if (at < 0) continue;
        ASSERT(!w->away || r->cluster.brokers[at].state == BALANCE_LEAVING);
        ASSERT(!r->goals.level || w->active || w->away);
    }
}

/* Hands the round to the pool or to the controller's queue. */
static void round_lend(struct healer *h)
{
    ASSERT(controller_decides(h->zero)); /* 1 */
    ASSERT(!h->busy);                    /* 3 */
    h->busy = true;
}

/* Takes the round back, which must still be in the phase in which it was lent (invariant 3). */
static void round_reclaim(struct healer *h, enum phase lent_in)
{
    ASSERT(h->busy);
    ASSERT(h->phase == lent_in);
    h->busy = false;
}

static void round_end(struct healer *h, bool soon)
{
    if (h->phase != IDLE) round_fini(&h->round);
    phase_enter(h, IDLE);
    h->due_ms = healer_now_ms(h) + (soon ? 0 : conf_ms(&h->zero->conf, CONF_MOLDAU_BALANCE_INTERVAL_MS));
}

static void own_collected(struct sizes *s)
{
    struct healer *h = CONTAINER_OF(s, struct healer, own);
    const struct kp_broker_heartbeat_request q = {.broker_id = h->zero->node->id,
                                                  .disks = s->disks,
                                                  .disks_n = s->disks_n,
                                                  .sizes = s->v,
                                                  .sizes_n = s->n};
    if (h->phase == COLLECTING) round_report(&h->round, &q);
}

/* A replica that has moved keeps its space for a while, and would otherwise make the next plan shed more. */
static void disks_unsettle(struct healer *h)
{
    h->settled_ms =
        healer_now_ms(h) + conf_ms(&h->zero->conf, CONF_LOG_SEGMENT_DELETE_DELAY_MS) + 2 * (int64_t)TICK_MS;
}

static void round_begin(struct healer *h)
{
    struct round *r = &h->round;
    round_init(r, &h->zero->image);
    if (r->moving_n < h->moving_n) disks_unsettle(h);
    h->moving_n = r->moving_n;
    r->goals = (struct balance_goals){.relieve = healer_now_ms(h) >= h->settled_ms,
                                      .level = h->level_due && !r->moving_n,
                                      .fewer_racks = true,
                                      .spare_disks = true};
    for (struct balance_broker *b = r->cluster.brokers; b < r->cluster.brokers + r->cluster.brokers_n; b++) {
        const struct watched *w = broker_watch(h, b->id);
        if (w->away) b->state = BALANCE_LEAVING;
        r->goals.level &= w->active || w->away;
    }
    phase_enter(h, COLLECTING);
    h->outdated = false;
    h->due_ms = healer_now_ms(h) + healer_setting(h, CONF_BROKER_SESSION_TIMEOUT_MS);
    if (h->zero->serving) sizes_collect(&h->own, h->zero);
}

static bool round_is_reported(const struct round *r)
{
    for (int32_t b = 0; b < r->cluster.brokers_n; b++)
        if (r->cluster.brokers[b].state == BALANCE_OPEN && !r->brokers[b].reported) return false;
    return true;
}

static void plan_run(struct os_job *j)
{
    round_plan(&CONTAINER_OF(j, struct healer, job)->round);
}

static void plan_log(struct healer *h)
{
    struct round *r = &h->round;
    struct strbuf why;
    if (r->plan.unmet_n && r->plan.unmet_n != h->unmet_n)
        logline(LOG_WARN, "balance", "%d partitions keep a replica on a broker that is away: %s",
                r->plan.unmet_n, balance_why(&r->cluster, &r->plan, &r->arena));
    h->unmet_n = r->plan.unmet_n;
    if (!r->plan.moves_n) return;
    int32_t interrupted_n = round_interruptions(r);
    if (interrupted_n)
        logline(LOG_WARN, "balance",
                "%d partitions have fewer replicas than min.insync.replicas, and refuse writes with acks=all "
                "while they move",
                interrupted_n);
    strbuf_init(&why);
    for (const struct balance_broker *b = r->cluster.brokers; b < r->cluster.brokers + r->cluster.brokers_n;
         b++) {
        int percent = -1;
        for (int32_t i = 0; i < b->dirs_n; i++) percent = (int)max_i64(percent, balance_percent(&b->dirs[i]));
        if (b->state == BALANCE_LEAVING) strbuf_printf(&why, "; broker %d is away", b->id);
        else if (percent >= BALANCE_FULL_PERCENT)
            strbuf_printf(&why, "; a disk of broker %d is %d %% full", b->id, percent);
    }
    logline(LOG_INFO, "balance", "moving %d partitions, which copies %lld bytes%s%s", r->plan.moves_n,
            (long long)r->plan.bytes, r->goals.level ? "; the brokers are uneven" : "", strbuf_cstr(&why));
    strbuf_fini(&why);
}

static void plan_done(struct os_job *j, void *owner)
{
    struct healer *h = CONTAINER_OF(j, struct healer, job);
    (void)owner;
    round_reclaim(h, PLANNING);
    if (h->stopped) return;
    plan_log(h);
    if (h->round.goals.level && !h->round.plan.moves_n && !h->outdated) h->level_due = false;
    phase_enter(h, MOVING);
    h->ended_n = 0;
    h->due_ms = healer_now_ms(h) + STALLED_MS;
}

static void round_submit(struct healer *h)
{
    round_check(h);
    phase_enter(h, PLANNING);
    round_lend(h);
    os_submit(h->zero->shard->os, &h->job);
}

static void step_build(struct ctl_op *op, struct broker *zero, struct ctl_now *now, struct ctl_records *rs)
{
    struct healer *h = CONTAINER_OF(op, struct healer, op);
    brokers_check(h);
    if (h->outdated) return;
    round_check(h);
    round_step(&h->round, &zero->image, now, rs);
}

static void step_done(struct ctl_op *op, struct shard *home)
{
    struct healer *h = CONTAINER_OF(op, struct healer, op);
    const struct round *r = &h->round;
    (void)home;
    round_reclaim(h, MOVING);
    if (r->ended_n > h->ended_n) h->due_ms = healer_now_ms(h) + STALLED_MS;
    h->ended_n = r->ended_n;
    if (r->plan.bytes) disks_unsettle(h);
    if (!op->err && r->ended_n < r->plan.moves_n) return;
    if (!op->err && r->plan.moves_n)
        logline(LOG_INFO, "balance", "the moves of %d partitions have ended", r->plan.moves_n);
    /* Reassignments that were under way have held back a part of the plan. */
    round_end(h, !op->err && r->plan.moves_n > 0 && r->goals.level);
    if (h->level_due || h->unmet_n) h->due_ms = min_i64(h->due_ms, healer_now_ms(h) + 20 * (int64_t)TICK_MS);
}

static void round_continue(struct healer *h)
{
    if (h->zero->serving) {
        struct kp_broker_heartbeat_response own = {0};
        struct arena a;
        arena_init(&a);
        round_dir_moves(&h->round, &h->zero->image, h->zero->node->id, &a, &own);
        sizes_move(h->zero, own.dir_moves, own.dir_moves_n);
        arena_fini(&a);
    }
    round_lend(h);
    ctl_submit(h->zero, &h->op);
}

static void healer_tick(struct timer *t, struct shard *s)
{
    struct healer *h = CONTAINER_OF(t, struct healer, timer);
    bool enabled = conf_bool(&h->zero->conf, CONF_MOLDAU_BALANCE_ENABLE);
    if (enabled || h->busy) timer_set_ms(s, t, TICK_MS);
    if (h->busy) return;
    if (!enabled || !controller_decides(h->zero)) {
        round_end(h, true);
        h->brokers_n = 0; /* so that every broker counts as joined, or as just gone */
        return;
    }
    brokers_check(h);
    bool due = healer_now_ms(h) >= h->due_ms;
    if (h->outdated || (due && h->phase != COLLECTING)) {
        round_end(h, true);
        round_begin(h);
    } else if (h->phase == COLLECTING && (due || round_is_reported(&h->round))) round_submit(h);
    else if (h->phase == MOVING) round_continue(h);
}

void healer_heartbeat(struct healer *h, const struct kp_broker_heartbeat_request *q, struct arena *a,
                      struct kp_broker_heartbeat_response *out)
{
    if (q->broker_id == h->zero->node->id && h->zero->serving) return;
    if (h->phase == MOVING) round_dir_moves(&h->round, &h->zero->image, q->broker_id, a, out);
    if (h->phase != COLLECTING) return;
    if (q->disks_n > 0) round_report(&h->round, q);
    int32_t broker = round_broker(&h->round, q->broker_id);
    out->want_sizes = broker >= 0 && !h->round.brokers[broker].reported;
}

void healer_configure(struct broker *zero)
{
    if (!zero->conf.is_controller || !conf_bool(&zero->conf, CONF_MOLDAU_BALANCE_ENABLE)) return;
    if (!zero->healer) {
        zero->healer = xcalloc(1, sizeof *zero->healer);
        *zero->healer = (struct healer){.zero = zero,
                                        .timer.fire = healer_tick,
                                        .own.done = own_collected,
                                        .job = {.run = plan_run, .done = plan_done},
                                        .op = {.build = step_build, .done = step_done}};
    }
    if (!timer_armed(&zero->healer->timer)) timer_set_ms(zero->shard, &zero->healer->timer, TICK_MS);
}

void healer_stop(struct healer *h)
{
    if (!h) return;
    h->stopped = true;
    timer_cancel(h->zero->shard, &h->timer);
}

void healer_free(struct healer *h)
{
    if (!h) return;
    if (h->phase != IDLE) round_fini(&h->round);
    sizes_fini(&h->own);
    free(h->brokers);
    free(h);
}
