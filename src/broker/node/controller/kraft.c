/* The core of the quorum decides, this carries it out.
 *
 *   events -> raft_step -> quorum-state synced -> log cut and appended to -> answers, requests -> next event
 *
 * Invariants
 * 1. One event at a time: the next one is stepped when the effects of the last are all carried out. What
 * comes meanwhile waits in `events`.
 * 2. No answer and no request leaves before the election that came with it is on the disk. */
#include "controller/kraft_int.h"
#include "controller/reserve.h"
#include "os/allocate.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#define PERSIST_AGAIN_MS 100
#define TELL_AGAIN_MS 60000
#define SILENT_MS 5000
#define FULL_MS 1000
#define STALLED_MS 30000
#define LEADERLESS_MS 15000
#define REDIAL_MS 1000
#define ENDED_MS 5000        /* for so long, a refusal by the last leader counts against its broker */
#define FETCH_HALVINGS_MAX 6 /* 16 KiB by default */
/* Ids under which the client knows controller.quorum.bootstrap.servers, whose own ids nobody has told. */
#define BOOTSTRAP_NODES (INT32_MAX - 1000)

/* ---- events ---- */
struct kraft_event *kraft_post(struct kraft *k, enum raft_event_type type)
{
    struct kraft_event *e = xcalloc(1, sizeof *e);
    e->ev.type = type;
    arena_init(&e->arena);
    list_push_back(&k->events, &e->link);
    return e;
}

static void event_free(struct kraft_event *e)
{
    if (e->call) kraft_call_free(e->call);
    arena_fini(&e->arena);
    free(e);
}

static bool tells(struct kraft *k, const char *what)
{
    int64_t now = os_mono_ms(k->c->zero->shard->os);
    struct kraft_told *t = &k->told[0];
    for (size_t i = 0; i < NELEMS(k->told); i++) { /* its own place, or the oldest */
        if (k->told[i].what == what) {
            t = &k->told[i];
            break;
        }
        if (k->told[i].again_ms < t->again_ms) t = &k->told[i];
    }
    if (t->what == what && now < t->again_ms) return false;
    *t = (struct kraft_told){what, now + TELL_AGAIN_MS};
    return true;
}

static bool is_stalled(const struct kraft *k)
{
    return k->syncing && os_mono_ms(k->c->zero->shard->os) - k->sync.began_ms >= STALLED_MS;
}

/* Clients alone cannot cause this, since their connections get only a share of the descriptors. */
static bool is_starved(struct kraft *k)
{
    struct os *os = k->c->zero->shard->os;
    if (os_has_descriptor(os)) k->starved_ms = 0;
    else if (!k->starved_ms) k->starved_ms = max_i64(os_mono_ms(os), 1);
    if (!k->starved_ms || os_mono_ms(os) - k->starved_ms < FULL_MS) return false;
    if (tells(k, "no descriptors"))
        logline(LOG_ERROR, "server",
                "no file descriptor is left; other nodes take over where they can. Raise `ulimit -n` or "
                "fs.file-max");
    return true;
}

static void tick(struct timer *t, struct shard *s)
{
    (void)s;
    struct kraft *k = CONTAINER_OF(t, struct kraft, tick);
    if (k->c->active && !k->at && is_stalled(k)) (void)kraft_give_way(k, "a sync to disk does not finish");
    else if (k->c->active && !k->at && is_starved(k)) (void)kraft_give_way(k, "no file descriptor is left");
    kraft_post(k, RAFT_TICK);
    kraft_run(k);
}

/* ---- what others do wrong ---- */
int32_t kraft_leader(const struct kraft *k)
{
    struct raft_status st;
    raft_status(k->raft, &st);
    return st.leader_id;
}

void kraft_blame(struct kraft *k, int32_t node, const char *what, const char *detail)
{
    char name[40] = "a controller";
    if (!tells(k, what)) return;
    if (node >= 0 && node < BOOTSTRAP_NODES) snprintf(name, sizeof name, "node %d, a controller,", node);
    logline(LOG_WARN, "controller", "%s %s%s%s; retrying, and using the current metadata in the meantime",
            name, what, detail ? ": " : "", detail ? detail : "");
}

/* While this node stood still, it could not hear the leader. */
static void excuse_pause(struct kraft *k, int64_t now_ms)
{
    int64_t paused_ms = now_ms - k->step_due_ms;
    if (paused_ms >= SILENT_MS && k->heard_ms < now_ms)
        k->heard_ms = min_i64(k->heard_ms + paused_ms, now_ms - 1);
}

/* Elections pass without a word; longer silence does not. */
static void listen_to(struct kraft *k, const struct kraft_call *x, int rc, const struct raft_answer *a)
{
    int64_t now = os_mono_ms(k->c->zero->shard->os);
    struct raft_status st;
    char detail[300];
    raft_status(k->raft, &st);
    excuse_pause(k, now);
    if (now - k->heard_ms >= LEADERLESS_MS && (rc || a->error) && st.role != RAFT_LEADER &&
        tells(k, "no quorum"))
        logline(LOG_WARN, "controller",
                "this node has heard no active controller for %lld s. Most voters must be running and "
                "reachable; if they "
                "are lost for good or have all moved, see `moldau storage recover-quorum`",
                (long long)(now - k->heard_ms) / 1000);
    if (x->api != RAFT_FETCH && x->api != RAFT_FETCH_SNAPSHOT) return;
    if (!rc && !a->error && a->epoch == st.epoch && a->leader_id >= 0 && a->leader_id == st.leader_id) {
        k->heard_ms = now;
        k->ended.until_ms = 0; /* that leader has dealt with it */
    }
    if (now - k->heard_ms < SILENT_MS) return;
    if (rc) snprintf(detail, sizeof detail, "%s", strbuf_cstr((struct strbuf *)&x->call.why));
    else if (a->leader_id >= 0 && a->leader_id != x->call.node)
        snprintf(detail, sizeof detail, "it says that node %d leads in epoch %d", a->leader_id, a->epoch);
    else snprintf(detail, sizeof detail, "%s", kafka_error_text(a->error));
    kraft_blame(k, x->call.node, "has not sent metadata for some time", detail);
}

/* ---- endpoints ---- */
static bool is_same_listener(struct slice a, struct slice b)
{
    return a.n && a.n == b.n && strncasecmp((const char *)a.p, (const char *)b.p, a.n) == 0;
}

static const struct raft_endpoint *endpoint_named(const struct raft_endpoint *v, int32_t n, struct slice name)
{
    for (int32_t i = 0; i < n; i++)
        if (is_same_listener(v[i].name, name)) return &v[i];
    return NULL;
}

/* This node connects with that listener's security settings. Endpoints without a name belong to it. */
static struct slice dialed_listener(const struct conf *c)
{
    size_t n;
    const struct slice *names = conf_list(c, CONF_CONTROLLER_LISTENER_NAMES, &n);
    return n ? names[0] : KP_EMPTY;
}

const struct raft_endpoint *kraft_dialed(const struct kraft *k, const struct raft_endpoint *v, int32_t n)
{
    const struct raft_endpoint *e = endpoint_named(v, n, dialed_listener(&k->c->zero->conf));
    return e ? e : &v[0];
}

static void teach(const struct kraft *k, struct client *c, int32_t node, const struct raft_endpoint *v,
                  int32_t n)
{
    const struct raft_endpoint *e = kraft_dialed(k, v, n);
    client_teach(c, node, e->host, e->port);
}

const struct raft_endpoint *kraft_leader_at(const struct broker *zero, int32_t leader_id,
                                            struct slice listener)
{
    struct raft_status st;
    kraft_status(zero, &st);
    if (leader_id < 0 || st.leader_id != leader_id) return NULL;
    if (st.endpoints_n && !st.endpoints[0].name.n && is_same_listener(listener, dialed_listener(&zero->conf)))
        return &st.endpoints[0];
    const struct raft_endpoint *e = endpoint_named(st.endpoints, st.endpoints_n, listener);
    for (int32_t i = 0; !e && i < st.voters.n; i++)
        if (st.voters.v[i].key.id == leader_id)
            e = endpoint_named(st.voters.v[i].endpoints, st.voters.v[i].endpoints_n, listener);
    return e;
}

/* ---- effects ---- */
/* A fetch that is too large to arrive in time would be repeated for ever. It cannot get more time, since
 * fetches also show that the leader is alive. */
static void fetch_size_adapt(struct kraft *k, const struct kraft_call *x, int rc, const struct raft_answer *a)
{
    if (x->api != RAFT_FETCH && x->api != RAFT_FETCH_SNAPSHOT) return;
    int64_t left_ms = x->call.deadline_ns / 1000000 - os_mono_ms(k->c->zero->shard->os);
    bool has_data = !rc && !a->error && (x->api == RAFT_FETCH_SNAPSHOT || a->fetch.has_records);
    if (rc == ERR_REQUEST_TIMED_OUT) k->fetch_halvings += k->fetch_halvings < FETCH_HALVINGS_MAX;
    else if (has_data && left_ms > x->call.timeout_ms * 7 / 8) k->fetch_halvings -= k->fetch_halvings > 0;
}

/* A bootstrap server's name may stand for several controllers, even for this one. */
static void redial_if_leaderless(struct kraft *k, int32_t node, const struct raft_answer *a)
{
    int64_t now = os_mono_ms(k->c->zero->shard->os);
    if (node < BOOTSTRAP_NODES || a->leader_id >= 0 || now < k->redial_ms) return;
    k->redial_ms = now + REDIAL_MS;
    client_redial(k->client, node);
}

static void answered(struct client_call *call, int rc)
{
    struct kraft_call *x = CONTAINER_OF(call, struct kraft_call, call);
    struct kraft *k = x->k;
    struct kraft_event *e = kraft_post(k, RAFT_ANSWERED);
    list_remove(&x->link);
    e->call = x;
    e->ev.answered.id = x->id;
    kraft_answer_read(x, rc, &e->arena, &e->ev.answered.answer);
    kraft_announce_answered(k, x, &e->ev.answered.answer);
    fetch_size_adapt(k, x, rc, &e->ev.answered.answer);
    if (rc == 0) redial_if_leaderless(k, call->node, &e->ev.answered.answer);
    if (e->ev.answered.answer.error != KERR_INCONSISTENT_CLUSTER_ID)
        listen_to(k, x, rc, &e->ev.answered.answer);
    else if (tells(k, "another cluster"))
        logline(LOG_ERROR, "controller",
                "node %d belongs to another cluster (this node's cluster.id is %s): either a node was "
                "formatted with the wrong id, or a configured address is wrong",
                call->node < BOOTSTRAP_NODES ? call->node : -1, k->c->zero->node->cluster_id);
    kraft_run(k);
}

void kraft_send(struct kraft *k, const struct raft_send *s)
{
    struct kraft_call *x = kraft_call_new(k, s);
    x->call.done = answered;
    x->call.once = true;
    x->call.timeout_ms = s->timeout_ms;
    x->call.to = CLIENT_NODE;
    x->call.node = s->endpoints_n ? s->node_id : BOOTSTRAP_NODES + s->bootstrap;
    if (s->endpoints_n) teach(k, k->client, s->node_id, s->endpoints, s->endpoints_n);
    client_send(k->client, &x->call);
}

static void answer_one(struct kraft *k, struct raft_asked *r)
{
    struct kraft_asked *a = CONTAINER_OF(r, struct kraft_asked, asked);
    bool found = r->answer.fetch.diverging.offset < 0 && r->answer.fetch.snapshot.offset < 0;
    if (!r->answer.error && r->request.api == RAFT_FETCH && found) kraft_read_records(k, a);
    if (!r->answer.error && r->request.api == RAFT_FETCH_SNAPSHOT) kraft_read_snapshot(k, a);
    if (r->request.api == RAFT_BEGIN_QUORUM_EPOCH && raft_epoch_leaps(r->answer.epoch, r->request.epoch) &&
        tells(k, "a recovered quorum"))
        logline(LOG_ERROR, "controller",
                "refused to follow node %d, which leads a recovered quorum with this cluster's id. If it "
                "runs on a copy, stop it; otherwise stop this node",
                r->request.from.id);
    a->done(a, k->c->zero->shard);
}

/* Calls to the active controller go where the quorum's leader is. */
static void tell_leader(struct kraft *k)
{
    struct raft_status st;
    raft_status(k->raft, &st);
    struct client *of[] = {k->asks, k->forwards, k->beats};
    for (size_t i = 0; i < NELEMS(of); i++) {
        if (st.leader_id >= 0 && st.endpoints_n) teach(k, of[i], st.leader_id, st.endpoints, st.endpoints_n);
        client_teach_controller(of[i], st.leader_id);
    }
}

static _Noreturn void yield_to_rival(int32_t id)
{
    char what[120];
    snprintf(what, sizeof what,
             "this node is the only voter, but node %d leads another quorum of this cluster", id);
    controller_die(what,
                   "if this node has lost its disk, move its metadata directory aside, and format it with "
                   "--no-initial-controllers (in a container, set KAFKA_INITIAL_CONTROLLERS=none). If it has "
                   "the cluster's real metadata, stop the other controllers and do that with them instead");
}

static void tick_set(struct kraft *k, int64_t deadline_ms)
{
    struct shard *s = k->c->zero->shard;
    int64_t now_ms = os_mono_ms(s->os);
    k->paused_ms += now_ms - k->at->ev.now_ms; /* the effects have waited for the disk */
    if (deadline_ms == INT64_MAX) {
        k->step_due_ms = INT64_MAX;
        timer_cancel(s, &k->tick);
        return;
    }
    k->step_due_ms = max_i64(now_ms, min_i64(deadline_ms, now_ms + CONTROLLER_PULSE_MS));
    timer_set(s, &k->tick, k->step_due_ms * 1000000);
}

/* The last part of a step. What it calls may post events, and run() goes on with them. */
static void speak(struct kraft *k)
{
    struct raft_effects *fx = &k->effects;
    struct shard *s = k->c->zero->shard;
    struct raft_status st;
    raft_status(k->raft, &st);
    if (fx->rival_id >= 0) yield_to_rival(fx->rival_id);
    if (st.role == RAFT_LEADER) k->heard_ms = os_mono_ms(s->os); /* it listens to nobody */
    for (size_t i = 0; i < fx->answered_n; i++) answer_one(k, fx->answered[i]);
    for (size_t i = 0; i < fx->sends_n; i++) kraft_send(k, &fx->sends[i]);
    tick_set(k, fx->deadline_ms);
    if (fx->ended_id >= 0) k->ended = (struct kraft_ended){fx->ended_id, os_mono_ms(s->os) + ENDED_MS};
    if (fx->disbelief) kraft_blame(k, kraft_leader(k), fx->disbelief, NULL);
    if (fx->awaited_id >= 0 && tells(k, "an empty log"))
        logline(LOG_WARN, "controller",
                "this controller started without metadata, so it does not vote until it has heard from node "
                "%d, which may have the only copy of a change. A new cluster starts once all its voters run. "
                "If that node is lost for good, see `moldau "
                "storage recover-quorum`",
                fx->awaited_id);
    if (fx->changed) {
        tell_leader(k);
        kraft_apply(k);
        controller_role_changed(k->c);
    }
    raft_effects_fini(fx);
    event_free(k->at);
    k->at = NULL;
}

static void carry_out(struct kraft *k)
{
    if (kraft_log_effects(k)) speak(k);
}

void kraft_resume(struct kraft *k)
{
    carry_out(k);
    kraft_run(k);
}

/* ---- the quorum-state file ---- */
static void persist_run(struct os_job *j)
{
    struct kraft *k = CONTAINER_OF(j, struct kraft, persist);
    k->persist_rc = reserve_write_election(k->c->zero->shard->os, k->c->dir, strbuf_slice(&k->state));
    if (k->persist_rc) snprintf(k->persist_why, sizeof k->persist_why, "%s", os_why());
}
static void persist_again(struct timer *t, struct shard *s)
{
    os_submit(s->os, &CONTAINER_OF(t, struct kraft, persist_again)->persist);
}
static void persist_done(struct os_job *j, void *owner)
{
    struct kraft *k = CONTAINER_OF(j, struct kraft, persist);
    (void)owner;
    if (err_passes(k->persist_rc)) { /* the election waits for room; others go on without this node */
        if (tells(k, "no room for the election"))
            logline(LOG_ERROR, k->c->dir,
                    "cannot store an election (%s); this node gets no metadata until space is freed",
                    k->persist_why);
        timer_set_ms(k->c->zero->shard, &k->persist_again, PERSIST_AGAIN_MS);
        return;
    }
    if (k->persist_rc) controller_die("writing the quorum's state failed", k->persist_why);
    kraft_resume(k);
}

static void persist(struct kraft *k)
{
    const struct raft_election *e = &k->effects.election;
    struct quorum_state st = {e->epoch, e->leader_id, e->voted.id, e->voted.dir, e->catching_up};
    struct raft_status now;
    raft_status(k->raft, &now);
    int32_t *ids = xcalloc((size_t)now.voters.n, sizeof *ids);
    for (int32_t i = 0; i < now.voters.n; i++) ids[i] = now.voters.v[i].key.id;
    strbuf_reset(&k->state);
    quorum_state_write(&k->state, now.kraft_version, &st, ids, now.voters.n);
    free(ids);
    k->persist.run = persist_run;
    k->persist.done = persist_done;
    k->persist.durability = k->persist.lengthy = true; /* a vote must not queue behind the logs' syncs */
    os_submit(k->c->zero->shard->os, &k->persist);
}

void kraft_run(struct kraft *k)
{
    struct list *l;
    if (k->running) return;
    k->running = true;
    while (!k->at && (l = list_pop_front(&k->events)) != NULL) {
        k->at = LIST_ENTRY(l, struct kraft_event, link);
        k->at->ev.now_ms = os_mono_ms(k->c->zero->shard->os);
        k->at->ev.paused_ms = k->paused_ms + max_i64(k->at->ev.now_ms - k->step_due_ms, 0);
        k->paused_ms = 0;
        excuse_pause(k, k->at->ev.now_ms);
        if (k->at->ev.type == RAFT_LOG_MOVED) k->at->ev.synced = k->synced; /* it may have been cut since */
        raft_effects_init(&k->effects);
        raft_step(k->raft, &k->at->ev, &k->effects);
        if (k->effects.persists) persist(k);
        else carry_out(k);
    }
    k->running = false;
}

/* ---- requests ---- */
void kraft_ask(struct broker *zero, struct kraft_asked *a)
{
    struct kraft *k = zero->ctl->kraft;
    kraft_post(k, RAFT_ASKED)->ev.asked = &a->asked;
    kraft_run(k);
}

void kraft_note_reload(struct broker *zero, int32_t node, bool fails)
{
    struct kraft *k = zero->ctl->kraft;
    int n = 0;
    for (int i = 0; i < k->failing_reloads_n; i++)
        if (k->failing_reloads[i] != node) k->failing_reloads[n++] = k->failing_reloads[i];
    if (fails && n == (int)NELEMS(k->failing_reloads)) n--;
    if (fails) k->failing_reloads[n++] = node;
    k->failing_reloads_n = n;
}

bool kraft_reload_fails(const struct broker *zero, int32_t node)
{
    const struct kraft *k = zero->ctl->kraft;
    for (int i = 0; i < k->failing_reloads_n; i++)
        if (k->failing_reloads[i] == node) return true;
    return false;
}

void kraft_status(const struct broker *zero, struct raft_status *out)
{
    raft_status(zero->ctl->kraft->raft, out);
}
int64_t kraft_heard_ms(const struct broker *zero)
{
    return zero->ctl->kraft->heard_ms;
}
int32_t kraft_replicas(const struct broker *zero, struct arena *a, struct raft_replica **out)
{
    return raft_replicas(zero->ctl->kraft->raft, os_mono_ms(zero->shard->os), a, out);
}
int64_t kraft_log_start(const struct broker *zero)
{
    return log_start_offset(zero->ctl->log);
}
struct client *kraft_client(const struct broker *zero)
{
    return zero->ctl->kraft->asks;
}
struct client *kraft_forwards(const struct broker *zero)
{
    return zero->ctl->kraft->forwards;
}
struct client *kraft_heartbeats(const struct broker *zero)
{
    return zero->ctl->kraft->beats;
}
int64_t kraft_applied(const struct broker *zero)
{
    return zero->ctl->kraft->applied;
}

/* ---- life ---- */
/* The voters of controller.quorum.voters; their endpoints are those of the first controller listener. */
static struct raft_voters static_voters(const struct conf *c, struct arena *a)
{
    struct raft_voter *v = arena_zalloc(a, c->voters_n, sizeof *v);
    for (size_t i = 0; i < c->voters_n; i++) {
        struct raft_endpoint *e = arena_zalloc(a, 1, sizeof *e);
        *e = (struct raft_endpoint){KP_EMPTY, slice_cstr(c->voters[i].host), (uint16_t)c->voters[i].port};
        v[i] = (struct raft_voter){.key = {.id = c->voters[i].node_id}, .endpoints = e, .endpoints_n = 1};
    }
    return (struct raft_voters){v, (int32_t)c->voters_n};
}

static struct raft_voter self(const struct broker *b, struct arena *a)
{
    const struct conf *c = &b->conf;
    struct raft_endpoint *e = arena_zalloc(a, c->listeners_n, sizeof *e);
    struct raft_voter v = {.key = {b->node->id, b->node->meta_dir_id}, .endpoints = e, .version_max = 1};
    for (size_t i = 0; c->is_controller && i < c->listeners_n; i++) {
        const struct conf_listener *l = &c->listeners[i];
        if (!l->controller) continue;
        const struct conf_listener to = conf_controller_endpoint(c, l);
        e[v.endpoints_n++] =
            (struct raft_endpoint){slice_cstr(to.name), slice_cstr(to.host), (uint16_t)to.port};
    }
    return v;
}

int kraft_new(struct controller *c, struct strbuf *why)
{
    struct broker *b = c->zero;
    const struct conf *conf = &b->conf;
    struct kraft *k = c->kraft = xcalloc(1, sizeof *k);
    struct raft_log log;
    struct arena a;
    k->c = c;
    k->tick.fire = tick;
    k->step_due_ms = INT64_MAX;
    k->persist_again.fire = persist_again;
    list_init(&k->events);
    list_init(&k->calls);
    strbuf_init(&k->state);
    kraft_log_init(k, &log);
    arena_init(&a);
    struct raft_conf rc = {
        .self = self(b, &a),
        .voters = static_voters(conf, &a),
        .bootstrap_n = (int32_t)conf->bootstrap_n,
        .auto_join = conf_bool(conf, CONF_CONTROLLER_QUORUM_AUTO_JOIN_ENABLE),
        .election_timeout_ms = (int32_t)conf_i64(conf, CONF_CONTROLLER_QUORUM_ELECTION_TIMEOUT_MS),
        .election_backoff_max_ms = (int32_t)conf_i64(conf, CONF_CONTROLLER_QUORUM_ELECTION_BACKOFF_MAX_MS),
        .fetch_timeout_ms = (int32_t)conf_i64(conf, CONF_CONTROLLER_QUORUM_FETCH_TIMEOUT_MS),
        .request_timeout_ms = (int32_t)conf_i64(conf, CONF_CONTROLLER_QUORUM_REQUEST_TIMEOUT_MS),
        .retry_backoff_ms = (int32_t)conf_i64(conf, CONF_CONTROLLER_QUORUM_RETRY_BACKOFF_MS),
        .commit_mark = k->mark,
        .seed = prng_next(&b->prng)};
    k->raft = raft_new(&rc, &log);
    arena_fini(&a);
    struct client_conf cc = {.client_id = "kraft",
                             .retry_ms = rc.retry_backoff_ms,
                             .reports_refusals = true,
                             .security = b->node->controllers_security,
                             .connect_ms = conf_ms(conf, CONF_SOCKET_CONNECTION_SETUP_TIMEOUT_MS),
                             .connect_ms_max = conf_ms(conf, CONF_SOCKET_CONNECTION_SETUP_TIMEOUT_MAX_MS)};
    int err = client_new(b->shard, &cc, &k->client, why);
    cc.client_id = "broker";
    cc.reports_refusals = false;
    if (err == 0) err = client_new(b->shard, &cc, &k->asks, why);
    if (err == 0) err = client_new(b->shard, &cc, &k->forwards, why);
    if (err == 0) err = client_new(b->shard, &cc, &k->beats, why);
    for (size_t i = 0; err == 0 && i < conf->bootstrap_n; i++)
        client_teach(k->client, BOOTSTRAP_NODES + (int32_t)i, slice_cstr(conf->bootstrap[i].host),
                     (uint16_t)conf->bootstrap[i].port);
    return err;
}

void kraft_start(struct broker *zero)
{
    struct controller *c = zero->ctl;
    struct kraft *k = c->kraft;
    const struct quorum_state *st = &c->election;
    k->started = true;
    kraft_tell_records(k);
    k->heard_ms = os_mono_ms(zero->shard->os);
    struct kraft_event *e = kraft_post(k, RAFT_START);
    e->ev.start.election =
        (struct raft_election){st->epoch, st->leader_id, {st->voted_id, st->voted_dir}, st->catching_up};
    e->ev.start.synced = k->synced;
    kraft_run(k);
}

void kraft_resign(struct broker *zero)
{
    struct kraft *k = zero->ctl->kraft;
    if (!k->started) return; /* the stop came while the logs were being opened */
    struct kraft_event *e = kraft_post(k, RAFT_RESIGN);
    e->ev.resign.epoch = -1;
    e->ev.resign.stopping = true;
    kraft_run(k);
}

static bool resign_soon(struct kraft *k)
{
    struct raft_status st;
    raft_status(k->raft, &st);
    if (st.voters.n < 2) return false;
    kraft_post(k, RAFT_RESIGN)->ev.resign.epoch = st.epoch;
    timer_set_ms(k->c->zero->shard, &k->tick, 0); /* the caller is in the middle of a change */
    return true;
}

bool kraft_give_way(struct kraft *k, const char *why)
{
    if (!resign_soon(k)) return false;
    if (tells(k, "no room"))
        logline(LOG_ERROR, k->c->dir, "cannot write (%s); the active controller resigns", why);
    return true;
}

/* The pause leaves time for decisions if this node is elected again, because no other has the records. */
void kraft_note_damage(struct kraft *k, const char *file, int64_t offset)
{
    int64_t now_ms = os_mono_ms(k->c->zero->shard->os);
    if (now_ms < k->damage_due_ms) return;
    k->damage_due_ms = now_ms + KRAFT_DAMAGE_AGAIN_MS;
    bool resigns = resign_soon(k);
    if (tells(k, "damage"))
        logline(LOG_ERROR, k->c->dir, "the %s is damaged at offset %lld, so other nodes cannot copy it%s",
                file, (long long)offset, resigns ? "; the active controller resigns. Restart this node" : "");
}

bool kraft_is_stuck(const struct broker *zero)
{
    struct kraft *k = zero->ctl->kraft;
    int64_t now_ms = os_mono_ms(zero->shard->os);
    return !k->c->active &&
           ((k->full_ms && now_ms - k->full_ms >= FULL_MS) || is_stalled(k) || is_starved(k));
}

void kraft_skip_time(struct broker *zero, int64_t ms)
{
    if (zero->ctl->kraft) zero->ctl->kraft->sync.began_ms += ms;
}

void kraft_hang_up(struct kraft *k)
{
    timer_cancel(k->c->zero->shard, &k->announce);
    while (!list_empty(&k->calls)) kraft_call_free(LIST_ENTRY(k->calls.next, struct kraft_call, link));
    if (k->client) client_free(k->client);
    if (k->asks) client_free(k->asks);
    if (k->forwards) client_free(k->forwards);
    if (k->beats) client_free(k->beats);
    k->client = k->asks = k->forwards = k->beats = NULL;
}

void kraft_free(struct kraft *k)
{
    struct list *l;
    if (!k) return;
    kraft_hang_up(k);
    if (k->at) {
        raft_effects_fini(&k->effects);
        event_free(k->at);
    }
    while ((l = list_pop_front(&k->events)) != NULL) event_free(LIST_ENTRY(l, struct kraft_event, link));
    raft_free(k->raft);
    kraft_log_fini(k);
    strbuf_fini(&k->state);
    free(k);
}
