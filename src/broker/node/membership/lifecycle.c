#include "membership/lifecycle.h"
#include "membership/barrier.h"
#include "membership/cordons.h"
#include "controller/kraft.h"
#include "client/client.h"
#include "ctl/brokers.h"
#include "ctl/feature.h"
#include "ctl/imports.h"
#include "kp/broker_heartbeat.h"
#include "kp/broker_registration.h"
#include "kp/register_broker_record.h"

#include <stdlib.h>

#define LOOK_MS 25
#define BEATS_A_SESSION 6 /* if it is a short one */
#define TELL_AGAIN_MS 60000
#define LEADERLESS_MS 1000 /* elections are faster, where there is a majority */
/* A node remembers its leader for as long as no other is elected, so only silence shows that the quorum is
 * gone. This is enough to replace a leader that has crashed, and half of the 10 s that Docker gives a stop.
 */
#define UNHEARD_MS 5000
#define UNANSWERED_MS 9000 /* a leader that has lost its majority is still heard, until it resigns */

enum state { CATCHING_UP, REGISTERING, REGISTERED, OPENING, FENCED, RUNNING, LEAVING, GONE };

struct lifecycle {
    struct broker *b;
    struct lifecycle_host host;
    enum state state;
    int64_t epoch;
    struct client_call call; /* registration or heartbeat, one at a time */
    struct arena arena;      /* of the registration */
    struct kp_broker_registration_request registration;
    struct kp_broker_registration_response registered;
    struct kp_broker_heartbeat_request beat;
    struct kp_broker_heartbeat_response beaten;
    struct kp_broker_heartbeat_request report; /* only its disks and sizes, for the next heartbeat */
    uint64_t cordons_told;                     /* their digest in the last heartbeat */
    struct uuid *cordoned;                     /* in the heartbeat; room for all log directories */
    struct standing {
        struct os_msg msg; /* visits every shard, and shard 0 last */
        int64_t ends_ns;   /* of the session */
        int64_t session_ms;
        bool isolated, under_way;
    } standing;
    int64_t granted_ns; /* the end of the session by the last heartbeat that was accepted; 0: none was */
    int32_t short_ms;   /* the length of that session, if it is a short one; 0: it is not */
    int32_t asked_id;   /* the quorum's leader when the last heartbeat was sent */
    bool lapsed;        /* the broker may have been fenced, and its metadata may not show that yet */
    struct barrier *barrier;
    int64_t beat_ns;    /* when the last heartbeat was sent */
    bool collecting;    /* ends, for the next heartbeat */
    struct timer timer; /* the next attempt or heartbeat */
    struct timer enough;
    bool open, serves; /* its partitions, clients */
    int64_t answered_ms,
        led_ms;   /* while it leaves: when a controller last answered, when there last was one */
    int32_t told; /* the error of the last line about one, and when it may be told again */
    int64_t tell_ms;
};

/* rc, or else Kafka's error code. Whoever is refused asks again and again. */
static bool is_news(struct lifecycle *l, int rc, int16_t code)
{
    int64_t now = os_mono_ms(l->b->shard->os);
    int32_t error = rc ? INT32_MIN : code;
    if (error == l->told && now < l->tell_ms) return false;
    l->told = error;
    l->tell_ms = now + TELL_AGAIN_MS;
    return true;
}

static int64_t interval_ms(const struct lifecycle *l)
{
    return l->short_ms ? l->short_ms / BEATS_A_SESSION
                       : conf_i64(&l->b->conf, CONF_BROKER_HEARTBEAT_INTERVAL_MS);
}

static int64_t session_ms(const struct lifecycle *l)
{
    return conf_i64(&l->b->conf, CONF_BROKER_SESSION_TIMEOUT_MS);
}

static int64_t granted_ms(const struct lifecycle *l)
{
    return l->short_ms ? l->short_ms : session_ms(l);
}

static void consider_offer(struct lifecycle *l, int32_t ms)
{
    const struct conf *c = &l->b->conf;
    bool is_free = conf_source(c, CONF_BROKER_SESSION_TIMEOUT_MS) == CONF_SOURCE_DEFAULT &&
                   conf_source(c, CONF_BROKER_HEARTBEAT_INTERVAL_MS) == CONF_SOURCE_DEFAULT;
    l->short_ms = is_free && ms >= BEATS_A_SESSION && ms < session_ms(l) ? ms : 0;
}

static void send(struct lifecycle *l, int16_t key, const void *req, void *resp,
                 int16_t (*code)(const struct client_call *), void (*done)(struct client_call *, int))
{
    l->call.to = CLIENT_CONTROLLER;
    l->call.key = key;
    l->call.req = req;
    l->call.resp = resp;
    l->call.code = code;
    l->call.done = done;
    l->call.arg = l;
    /* If the connection has died, a new one must succeed within the session. */
    l->call.timeout_ms = (l->state == RUNNING ? granted_ms(l) : session_ms(l)) / 2 + 1;
    client_send(kraft_heartbeats(l->b), &l->call);
}

static void beat(struct lifecycle *l);
static void ask_registration(struct lifecycle *l);

/* ---- registration ---- */
static int16_t registered_code(const struct client_call *c)
{
    int16_t code = ((const struct lifecycle *)c->arg)->registered.error_code;
    return code == KERR_NOT_CONTROLLER ? code : 0;
}

static void registered(struct client_call *call, int rc)
{
    struct lifecycle *l = call->arg;
    int16_t code = rc ? 0 : l->registered.error_code;
    if (rc || code) { /* an earlier run of this broker may have to be given up first */
        if (is_news(l, rc, code))
            logline(LOG_WARN, "broker", "the controller has not registered this broker yet: %s; retrying",
                    rc ? strbuf_cstr(&call->why) : kafka_error_text(code));
        timer_set_ms(l->b->shard, &l->timer, min_i64(interval_ms(l), 500));
        return;
    }
    l->epoch = l->registered.broker_epoch;
    l->state = l->open ? FENCED : REGISTERED;
    l->host.registered(l->host.arg, l->epoch);
    client_call_forget(call);
    if (l->open) beat(l);
    else {
        timer_set_ms(l->b->shard, &l->timer, session_ms(l));
        lifecycle_look(l);
    }
}

/* The registration's record is where its epoch says, and the metadata has come further. */
static void registered_in_vain(struct lifecycle *l)
{
    struct raft_status st;
    kraft_status(l->b, &st);
    if (kraft_applied(l->b) < st.high_watermark) {
        timer_set_ms(l->b->shard, &l->timer, session_ms(l));
        return;
    }
    logline(
        LOG_WARN, "broker",
        "the controller registered this broker in epoch %lld, but the metadata does not show it; retrying",
        (long long)l->epoch);
    ask_registration(l);
}

/* What a broker says of itself is what the record of it says. */
static void ask_registration(struct lifecycle *l)
{
    struct broker *b = l->b;
    const struct conf *conf = &b->conf;
    struct kp_broker_registration_request *q = &l->registration;
    arena_fini(&l->arena);
    arena_init(&l->arena);
    kp_broker_registration_request_init(q);
    q->broker_id = b->node->id;
    q->cluster_id = slice_cstr(b->node->cluster_id);
    q->incarnation_id = b->node->incarnation;
    q->listeners = arena_zalloc(&l->arena, conf->advertised_n, sizeof *q->listeners);
    for (size_t i = 0; i < conf->advertised_n; i++) {
        const struct conf_listener *a = &conf->advertised[i];
        if (a->controller) continue;
        q->listeners[q->listeners_n++] = (struct kp_broker_registration_request_listener){
            slice_cstr(a->name), slice_cstr(a->host), (uint16_t)a->port, (int16_t)a->security};
    }
    struct feature f[FEATURES_OFFERED_MAX];
    q->features_n = features_offered(conf, f);
    q->features = arena_zalloc(&l->arena, (size_t)q->features_n, sizeof *q->features);
    for (int32_t i = 0; i < q->features_n; i++)
        q->features[i] =
            (struct kp_broker_registration_request_feature){slice_cstr(f[i].name), f[i].min, f[i].max};
    q->rack = slice_cstr(conf_has(conf, CONF_BROKER_RACK) ? conf_str(conf, CONF_BROKER_RACK) : NULL);
    q->log_dirs = arena_zalloc(&l->arena, (size_t)b->node->dirs_n, sizeof *q->log_dirs);
    for (int i = 0; i < b->node->dirs_n; i++)
        if (b->node->dirs[i].online) q->log_dirs[q->log_dirs_n++] = b->node->dirs[i].id;
    q->all_dirs_online = q->log_dirs_n == b->node->dirs_n;
    q->previous_broker_epoch = b->node->broker_epoch;
    l->state = REGISTERING;
    send(l, KP_API_BROKER_REGISTRATION, q, &l->registered, registered_code, registered);
}

/* ---- heartbeats ---- */
static int16_t beaten_code(const struct client_call *c)
{
    int16_t code = ((const struct lifecycle *)c->arg)->beaten.error_code;
    return code == KERR_NOT_CONTROLLER ? code : 0;
}

static void gone(struct lifecycle *l, bool handed_over)
{
    if (l->state == GONE) return;
    l->state = GONE;
    timer_cancel(l->b->shard, &l->timer);
    timer_cancel(l->b->shard, &l->enough);
    l->host.left(l->host.arg, handed_over);
}

static void tell_there(struct os_msg *m, void *owner)
{
    struct standing *x = CONTAINER_OF(m, struct standing, msg);
    struct shard *s = owner;
    if (s->id == 0 && x->isolated && !s->broker->isolated)
        logline(LOG_WARN, "broker",
                "this broker hears neither a controller nor some of its followers, so its metadata may be "
                "outdated; clients that keep asking for it are disconnected, to make them try other brokers");
    s->broker->parts.session_ends_ns = x->ends_ns;
    s->broker->parts.lapsed_silent_ns = (x->session_ms + 1000) * 1000000;
    s->broker->isolated = x->isolated;
    if (s->id) shard_send(s, s->id - 1, m);
    else x->under_way = false;
}

/* Tells all shards how long the session lasts that the last heartbeat extended. */
static void renew(struct lifecycle *l)
{
    struct shard *s = l->b->shard;
    if (l->standing.under_way) return;
    l->standing = (struct standing){
        .msg.run = tell_there, .ends_ns = l->granted_ns, .session_ms = granted_ms(l), .under_way = true};
    shard_send(s, s->n - 1, &l->standing.msg);
}

static void caught_up(void *arg, bool passed)
{
    struct lifecycle *l = arg;
    barrier_free(l->barrier);
    l->barrier = NULL;
    l->lapsed = !passed;
    if (passed) renew(l);
}

/* A controller also accepts a broker that has missed the election of its successors. So after a lapse, the
 * session counts only once the metadata is current. */
static void accepted(struct lifecycle *l)
{
    l->lapsed |= l->granted_ns && os_mono_ns(l->b->shard->os) >= l->granted_ns;
    consider_offer(l, l->beaten.short_session_ms);
    l->granted_ns = l->beat_ns + granted_ms(l) * 1000000;
    l->b->session_ends_ns = l->granted_ns;
    if (!l->lapsed) renew(l);
    else if (!l->barrier) l->barrier = barrier_pass(l->b, caught_up, l);
}

static void look_there(struct os_msg *m, void *owner)
{
    struct standing *x = CONTAINER_OF(m, struct standing, msg);
    struct shard *s = owner;
    x->isolated = x->isolated || parts_some_isolated(&s->broker->parts);
    if (s->id + 1 < s->n) shard_send(s, s->id + 1, m);
    else {
        m->run = tell_there;
        tell_there(m, s);
    }
}

/* After the session has ended: followers that still fetch show that the controllers are down, rather than
 * this broker cut off. */
static void look_for_followers(struct lifecycle *l)
{
    struct shard *s = l->b->shard;
    if (l->standing.under_way || !l->serves || os_mono_ns(s->os) < l->standing.ends_ns) return;
    l->standing = (struct standing){.msg.run = look_there,
                                    .ends_ns = l->standing.ends_ns,
                                    .session_ms = granted_ms(l),
                                    .under_way = true};
    shard_send(s, 0, &l->standing.msg);
}

static void beaten(struct client_call *call, int rc)
{
    struct lifecycle *l = call->arg;
    const struct kp_broker_heartbeat_response *r = &l->beaten;
    bool bad = rc || r->error_code, soon = false;
    if (bad && is_news(l, rc, r->error_code))
        logline(LOG_WARN, "broker", "a heartbeat was not accepted: %s; retrying",
                rc ? strbuf_cstr(&call->why) : kafka_error_text(r->error_code));
    if (!rc && r->error_code == KERR_STALE_BROKER_EPOCH && l->state != LEAVING) {
        l->state = REGISTERING; /* it was unregistered while it lives */
        timer_set_ms(l->b->shard, &l->timer, interval_ms(l));
        return;
    }
    if (!bad) l->answered_ms = os_mono_ms(l->b->shard->os);
    if (!bad && l->state == LEAVING && r->should_shut_down) {
        gone(l, true);
        return;
    }
    l->lapsed |= !bad && r->is_fenced && l->granted_ns;
    if (!bad && !r->is_fenced) accepted(l);
    else look_for_followers(l);
    if (!bad && l->state == FENCED && !r->is_fenced) {
        l->state = RUNNING;
        if (!l->serves) l->host.serve(l->host.arg);
        l->serves = true;
    } else
        soon = !bad && (l->state == FENCED || l->state == LEAVING || l->cordons_told != cordons_digest(l->b));
    if (!bad && l->state == RUNNING && (r->want_sizes || r->dir_moves_n > 0))
        l->host.heal(l->host.arg, r, r->want_sizes && !l->report.disks_n);
    client_call_forget(call);
    int64_t wait_ms = soon ? min_i64(l->state == LEAVING ? LOOK_MS : 100, interval_ms(l)) : interval_ms(l);
    /* Until the controller is told, a broker that freezes keeps its partitions for the long session. */
    bool is_untold = !bad && l->short_ms && !l->beat.short_session_ms;
    timer_set_ms(l->b->shard, &l->timer, is_untold || rc == ERR_REQUEST_TIMED_OUT ? 0 : wait_ms);
}

/* With outdated metadata, this broker would be given partitions that it never learns of. */
static bool stands_back(const struct broker *b)
{
    if (!kraft_is_stuck(b)) return false;
    for (int i = 0; i < b->image.brokers_n; i++)
        if (b->image.brokers[i].id != b->node->id && !b->image.brokers[i].fenced) return true;
    return false;
}

void lifecycle_log_ends(struct lifecycle *l, struct kp_broker_heartbeat_request_log_end *v, int n)
{
    struct kp_broker_heartbeat_request *q = &l->beat;
    l->collecting = false;
    if (l->state == GONE) return;
    bool stood_back = q->want_fence;
    kp_broker_heartbeat_request_init(q);
    struct raft_status quorum;
    kraft_status(l->b, &quorum);
    bool too_old =
        quorum.leader_id != l->b->node->id && imports_controller_is_too_old(&l->b->image, quorum.leader_id);
    q->want_fence = too_old || stands_back(l->b);
    if (too_old && !stood_back)
        logline(LOG_ERROR, "broker",
                "this broker stays fenced, because the active controller, node %d, " FEATURE_TOO_OLD,
                quorum.leader_id);
    else if (q->want_fence && !stood_back)
        logline(LOG_ERROR, "broker",
                "the metadata log's disk is full or stalled, or no file descriptors are left; this broker "
                "asks to be fenced until it recovers");
    q->broker_id = l->b->node->id;
    q->broker_epoch = l->epoch;
    q->current_metadata_offset = kraft_applied(l->b) - 1;
    q->want_shut_down = l->state == LEAVING;
    q->short_session_ms = l->short_ms;
    l->asked_id = quorum.leader_id;
    q->store_id = broker_store_offer(l->b);
    q->log_ends = v;
    q->log_ends_n = n;
    q->disks = l->report.disks;
    q->disks_n = l->report.disks_n;
    q->sizes = l->report.sizes;
    q->sizes_n = l->report.sizes_n;
    l->report.disks_n = l->report.sizes_n = 0;
    const struct image_broker *self = image_broker(&l->b->image, q->broker_id);
    l->cordons_told = cordons_digest(l->b);
    int32_t cordoned_n = cordons_list(l->b, l->cordoned);
    /* Null means no change, and is all that older versions of the request can say. */
    if (image_metadata_version(&l->b->image) >= MV_CORDON && (cordoned_n || (self && self->cordoned_n))) {
        q->cordoned_log_dirs = l->cordoned;
        q->cordoned_log_dirs_n = cordoned_n;
    }
    l->beat_ns = os_mono_ns(l->b->shard->os);
    send(l, KP_API_BROKER_HEARTBEAT, q, &l->beaten, beaten_code, beaten);
}

void lifecycle_sizes(struct lifecycle *l, struct kp_broker_heartbeat_request_disk *disks, int disks_n,
                     struct kp_broker_heartbeat_request_size *sizes, int sizes_n)
{
    l->report = (struct kp_broker_heartbeat_request){
        .disks = disks, .disks_n = disks_n, .sizes = sizes, .sizes_n = sizes_n};
}

static void beat(struct lifecycle *l)
{
    if (l->collecting) return;
    l->collecting = true;
    l->host.collect_log_ends(l->host.arg);
}

/* ---- states ---- */
void lifecycle_look(struct lifecycle *l)
{
    struct raft_status st;
    kraft_status(l->b, &st);
    if (l->state == RUNNING && timer_armed(&l->timer) && l->cordons_told != cordons_digest(l->b))
        timer_set_ms(l->b->shard, &l->timer, 0);
    /* The controller that was asked may be frozen, and a short session cannot wait for its timeout. */
    bool beats = l->state >= FENCED && l->state <= LEAVING;
    if (beats && st.leader_id >= 0 && st.leader_id != l->asked_id) {
        l->asked_id = st.leader_id;
        client_cancel(&l->call);
        timer_set_ms(l->b->shard, &l->timer, 0);
    }
    if (l->call.client || (timer_armed(&l->timer) && l->state != REGISTERED)) return;
    int64_t applied = kraft_applied(l->b);
    switch (l->state) {
    case CATCHING_UP:
        if (st.high_watermark >= 0 && applied >= st.high_watermark && l->b->image.features_n)
            ask_registration(l);
        break;
    case REGISTERING:
        ask_registration(l);
        break;
    case REGISTERED:
        if (applied <= l->epoch) break; /* the image has to know it */
        timer_cancel(l->b->shard, &l->timer);
        l->state = OPENING;
        l->host.open(l->host.arg);
        break;
    case OPENING:
    case GONE:
        break;
    case FENCED:
    case RUNNING:
    case LEAVING:
        break; /* the timer says when */
    }
}

static void due(struct timer *t, struct shard *s)
{
    struct lifecycle *l = CONTAINER_OF(t, struct lifecycle, timer);
    (void)s;
    if (l->call.client) return;
    if (l->state >= FENCED && l->state <= LEAVING) beat(l);
    else if (l->state == REGISTERED) registered_in_vain(l);
    else lifecycle_look(l);
}

void lifecycle_opened(struct lifecycle *l)
{
    if (l->state != OPENING) return;
    l->state = FENCED;
    l->open = true;
    beat(l);
}

/* Whether some controller decides, or could: at the end of a whole cluster the last ones have no majority. */
static bool is_led(const struct lifecycle *l)
{
    struct raft_status st;
    struct raft_replica *v;
    struct arena a;
    int64_t now = os_mono_ms(l->b->shard->os);
    int32_t voters = 0, there = 0;
    kraft_status(l->b, &st);
    if (st.role != RAFT_LEADER) return st.leader_id >= 0;
    arena_init(&a);
    for (int32_t i = 0, n = kraft_replicas(l->b, &a, &v); i < n; i++) {
        voters += v[i].is_voter;
        there += v[i].is_voter && now - v[i].fetch_ms < LEADERLESS_MS;
    }
    arena_fini(&a);
    return 2 * there > voters;
}

static void look_for_controllers(struct timer *t, struct shard *s)
{
    struct lifecycle *l = CONTAINER_OF(t, struct lifecycle, enough);
    int64_t now = os_mono_ms(s->os);
    if (is_led(l)) l->led_ms = now;
    bool silent = now - l->answered_ms >= session_ms(l); /* it is fenced by then, others lead */
    bool unheard = now - max_i64(l->answered_ms, kraft_heard_ms(l->b)) >= UNHEARD_MS;
    silent |= unheard || now - l->answered_ms >= UNANSWERED_MS;
    if (silent) logline(LOG_WARN, "broker", "no controller responds; stopping without a controlled shutdown");
    if (silent || now - l->led_ms >= LEADERLESS_MS || kraft_majority_is_gone(l->b)) {
        gone(l, false);
        return;
    }
    /* The longer nobody answers, the less often it looks. */
    int64_t waited_ms = now - l->answered_ms;
    if (l->call.client) kraft_knock_at_voters(l->b);
    timer_set_ms(s, t, min_i64(max_i64(waited_ms / 4, LOOK_MS), 100));
}

void lifecycle_leave(struct lifecycle *l)
{
    struct shard *s = l->b->shard;
    if (l->state == LEAVING || l->state == GONE) return;
    bool member = l->state == RUNNING && conf_bool(&l->b->conf, CONF_CONTROLLED_SHUTDOWN_ENABLE);
    client_call_fini(&l->call);
    client_call_init(&l->call);
    if (!member) {
        gone(l, false);
        return;
    }
    l->state = LEAVING;
    l->enough.fire = look_for_controllers;
    l->answered_ms = l->led_ms = os_mono_ms(s->os);
    timer_set_ms(s, &l->enough, LOOK_MS);
    beat(l);
}

struct lifecycle *lifecycle_new(struct broker *zero, const struct lifecycle_host *host)
{
    struct lifecycle *l = xcalloc(1, sizeof *l);
    l->b = zero;
    l->host = *host;
    l->cordoned = xcalloc((size_t)zero->node->dirs_n + 1, sizeof *l->cordoned);
    l->timer.fire = due;
    client_call_init(&l->call);
    arena_init(&l->arena);
    return l;
}

struct lifecycle *lifecycle_new_running(struct broker *zero, const struct lifecycle_host *host)
{
    struct lifecycle *l = lifecycle_new(zero, host);
    l->state = RUNNING;
    l->epoch = zero->node->broker_epoch;
    l->open = l->serves = true;
    l->granted_ns = os_mono_ns(zero->shard->os) + session_ms(l) * 1000000;
    renew(l);
    timer_set_ms(zero->shard, &l->timer, 0);
    return l;
}

void lifecycle_end(struct lifecycle *l)
{
    if (!l) return;
    l->state = GONE;
    client_call_fini(&l->call);
    timer_cancel(l->b->shard, &l->timer);
    timer_cancel(l->b->shard, &l->enough);
}

void lifecycle_free(struct lifecycle *l)
{
    if (!l) return;
    barrier_free(l->barrier);
    arena_fini(&l->arena);
    free(l->cordoned);
    free(l);
}
