/* The start of a node, alone or among others. life_int.h lists the other parts of its life. */
#include "server/life_int.h"
#include "auth/iam.h"
#include "tier/tier.h"
#include "heal/healer.h"
#include "mirror/mirror.h"
#include "kp/broker_heartbeat.h"
#include "host/checkpoint_write.h"
#include "controller/controller.h"
#include "api/api.h"
#include "fetch/session.h"
#include "api/share_session.h"
#include "auth/names.h"
#include "auth/sasl.h"
#include "client/security.h"
#include "controller/kraft.h"
#include "replica/nodes.h"
#include "access/old_names.h"
#include "server/guarded.h"
#include "server/peers.h"
#include "server/scram_users.h"
#include "server/secure.h"
#include "server/settings.h"
#include "server/token_keys.h"

#include <stdlib.h>

void server_complain(const char *text)
{
    struct strbuf b;
    if (logline_is_json()) {
        logline(LOG_ERROR, "server", "%s", text);
        return;
    }
    strbuf_init(&b);
    strbuf_printf(&b, "moldau: %s\n", text);
    os_write_stderr(b.s, b.n);
    strbuf_fini(&b);
}

static void settings_changed(void *arg)
{
    struct server *sv = arg;
    reload_now(sv->reload, &sv->brokers[0].conf, true);
}

static void key_unknown(void *arg, int listener)
{
    struct server *sv = arg;
    token_keys_ask(sv->token_keys[listener]);
}

/* Before the node is ready, since the quorum's own logins may need the keys. */
static void token_keys_follow(struct server *sv)
{
    struct broker *b = &sv->brokers[0];
    for (int i = 0; i < sv->listeners_n; i++) token_keys_start(sv->token_keys[i], b->shard);
    b->on_key_unknown = key_unknown;
    b->on_key_unknown_arg = sv;
}

static void limits_changed(void *arg)
{
    struct server *sv = arg;
    struct broker *b = &sv->brokers[0];
    limits_apply(&sv->limits, &b->net, &b->conf, sv->listeners, sv->listeners_n);
}

static void dynamic_changed(void *arg)
{
    struct server *sv = arg;
    limits_changed(sv);
    if (sv->stop_asked) return;
    if (sv->reload && sv->conf.is_broker) reload_now(sv->reload, &sv->brokers[0].conf, false);
    if (sv->conf.is_broker && !sv->lifecycle) cordons_record(&sv->cordons, &sv->brokers[0]);
    healer_configure(&sv->brokers[0]);
}

static void ready(struct server *sv)
{
    struct broker *b = &sv->brokers[0];
    if (sv->reload) b->on_settings = settings_changed;
    b->on_limits = dynamic_changed;
    b->on_settings_arg = sv;
    dynamic_changed(sv);
    old_names_tell(&b->access, &b->image);
    settings_log_stored(b);
    if (!sv->stop_asked) b->phase = PHASE_RUNNING;
    logline(LOG_INFO, "server", "node %d of cluster %s is ready: %zu topics, %d shards", sv->node.id,
            sv->node.cluster_id, b->image.by_name.n, sv->shards_n);
    /* The start is told whatever the level: supervisors wait for its last line. */
    enum log_level least = logline_level_of(slice_cstr(conf_str(&sv->conf, CONF_MOLDAU_LOG_LEVEL)));
    if (least != LOG_INFO) logline_set_level(least);
    if (sv->on_ready) sv->on_ready(sv);
}

static void users_applied(void *arg, bool applied)
{
    struct server *sv = arg;
    if (sv->stop_asked) return;
    if (!applied) {
        sv->failed = true;
        server_stop(&sv->stop, &sv->shards[0]);
    } else if (sv->conf.is_broker && listeners_open(sv, false)) ready(sv);
}

/* A password that the file has replaced must not work on this node, not even for a moment. */
static void listen_all(struct server *sv)
{
    if (sv->scram_users) scram_users_apply(sv->scram_users, &sv->brokers[0], users_applied, sv);
    else users_applied(sv, true);
}

static void listen_reloaded(void *arg)
{
    struct server *sv = arg;
    if (!sv->stop_asked) listen_all(sv);
}

bool server_reuses_offsets(const struct server *sv)
{
    for (int i = 0; i < sv->shards_n; i++)
        if (sv->boots[i].reuses_offsets) return true;
    return false;
}

static void raise_epochs_build(struct ctl_op *op, struct broker *zero, struct ctl_now *now,
                               struct ctl_records *rs)
{
    (void)op;
    ctl_raise_epochs(&zero->image, now, rs);
}

static void raise_epochs_done(struct ctl_op *op, struct shard *zero)
{
    struct server *sv = CONTAINER_OF(op, struct server, raise_epochs);
    if (sv->stop_asked) return;
    if (op->err) {
        const struct slice why = ctl_op_why(op);
        logline(LOG_ERROR, "server", "cannot begin new leader epochs: %.*s", (int)why.n, (const char *)why.p);
        sv->failed = true;
        server_stop(&sv->stop, zero);
        return;
    }
    for (int i = 0; i < sv->shards_n; i++) sv->boots[i].reuses_offsets = false;
    broker_write_checkpoints(zero->broker); /* the old ones vouch for offsets that will be written again */
    listen_all(sv);
}

/* Only a new leader epoch tells consumers that their offsets now name other records. */
static void listen_alone(struct server *sv)
{
    sv->raise_epochs = (struct ctl_op){.build = raise_epochs_build, .done = raise_epochs_done};
    if (server_reuses_offsets(sv)) ctl_submit(&sv->brokers[0], &sv->raise_epochs);
    else listen_all(sv);
}

static void end_journals_run(struct os_job *j)
{
    struct server *sv = CONTAINER_OF(j, struct server, end_journals);
    for (int i = 0; i < sv->journal_files.n; i++)
        if (os_unlink(sv->shards[0].os, sv->journal_files.v[i]))
            logline(LOG_WARN, sv->journal_files.v[i], "cannot remove this old journal: %s", os_why());
}

static void end_journals_done(struct os_job *j, void *owner)
{
    (void)owner;
    struct server *sv = CONTAINER_OF(j, struct server, end_journals);
    for (int i = 0; i < sv->journal_files.n; i++) free(sv->journal_files.v[i]);
    sv->journal_files.n = 0;
}

static void shard_paid(struct os_msg *m, void *owner)
{
    (void)owner;
    struct server *sv = CONTAINER_OF(m, struct boot, paid)->server;
    if (++sv->paid < sv->shards_n || sv->failed_parts || sv->journal_files.n == 0) return;
    sv->end_journals.run = end_journals_run;
    sv->end_journals.done = end_journals_done;
    os_submit(sv->shards[0].os, &sv->end_journals);
}

static void parts_paid(void *arg)
{
    struct boot *k = arg;
    k->paid.run = shard_paid;
    shard_send(k->shard, 0, &k->paid);
}

static void note_others(struct os_msg *m, void *owner)
{
    ((struct shard *)owner)->broker->conf.others = true;
    free(m);
}

/* Once the quorum has another voter, this node can lose its office, and its broker has to live by heartbeats
 * and forward requests like any other. */
static void watch_voters(void *arg)
{
    struct server *sv = arg;
    struct raft_status st;
    kraft_status(&sv->brokers[0], &st);
    if (sv->stop_asked || (st.voters.n == 1 && st.voters.v[0].key.id == sv->node.id)) return;
    server_become_member(sv);
    sv->introduction = introduction_new(&sv->brokers[0]);
    for (int i = 0; i < sv->shards_n; i++) {
        struct os_msg *m = xcalloc(1, sizeof *m);
        m->run = note_others;
        shard_send(&sv->shards[0], i, m);
    }
}

/* Nobody else votes, so this node decides as soon as the quorum's core has said so. */
static void decides(void *arg)
{
    struct server *sv = arg;
    struct broker *b = &sv->brokers[0];
    if (!controller_decides(b) || sv->stop_asked) return;
    b->on_metadata = watch_voters;
    listen_alone(sv);
}

static void serve_alone(struct server *sv)
{
    struct broker *b = &sv->brokers[0];
    limits_changed(sv);
    if (sv->conf.solo) {
        listen_alone(sv);
        return;
    }
    (void)listeners_open(sv, true); /* it is said */
    b->on_metadata = decides;
    b->on_metadata_arg = sv;
    kraft_start(b);
}

static void checkpoints_release(struct server *sv)
{
    for (int i = 0; sv->checkpoints && i < sv->node.dirs_n; i++) checkpoints_fini(&sv->checkpoints[i]);
    free(sv->checkpoints);
    sv->checkpoints = NULL;
}

static void shard_opened(struct os_msg *m, void *owner)
{
    (void)owner;
    struct boot *k = CONTAINER_OF(m, struct boot, msg);
    struct server *sv = k->server;
    sv->failed_parts += k->failed;
    if (++sv->opened < sv->shards_n) return;
    atomic_store(&sv->recovering, false);
    checkpoints_release(sv);
    if (sv->failed_parts == 0) journal_fini(&sv->journal);
    for (int i = 0; i < sv->shards_n; i++) sv->failed |= sv->boots[i].needs_store;
    if (sv->failed && !sv->stop_asked) server_stop(&sv->stop, &sv->shards[0]);
    if (sv->stop_asked) return;
    if (sv->lifecycle) lifecycle_opened(sv->lifecycle);
    else serve_alone(sv);
}

static void open_shard(struct boot *k)
{
    struct server *sv = k->server;
    if (!sv->lifecycle) k->shard->broker->parts.session_ends_ns = INT64_MAX; /* it is the only controller */
    k->failed = broker_open_partitions(k->shard->broker, sv->checkpoints);
    static const struct journal empty;
    if (!k->failed) k->shard->broker->journal = &empty; /* shard 0 may free the real one from now on */
    k->open = true;
    k->needs_store = k->shard->broker->needs_store;
    struct parts *ps = &k->shard->broker->parts;
    MAP_FOREACH(it, const struct part, p, &ps->map)
    k->reuses_offsets |= p->missing_are_lost && !sv->lifecycle;
    k->msg.run = shard_opened;
    shard_send(k->shard, 0, &k->msg);
    ps->paid = parts_paid;
    ps->paid_arg = k;
    parts_pay(ps);
}

/* ---- among other nodes ---- */
static void registered(void *arg, int64_t broker_epoch)
{
    ((struct server *)arg)->node.broker_epoch = broker_epoch; /* other shards look at it from `open` on */
}
static void open_here(struct os_msg *m, void *owner)
{
    (void)owner;
    open_shard(CONTAINER_OF(m, struct boot, msg));
}
static void open_all(void *arg)
{
    struct server *sv = arg;
    atomic_store(&sv->recovering, true);
    sv->brokers[0].phase = PHASE_RECOVERING;
    for (int i = sv->shards_n - 1; i >= 0; i--) {
        sv->boots[i].msg.run = open_here;
        shard_send(&sv->shards[0], i, &sv->boots[i].msg);
    }
}
static void serve(void *arg)
{
    struct server *sv = arg;
    if (!sv->stop_asked)
        reload_catch_up(sv->reload, &sv->brokers[0].conf, &sv->secure_conf, listen_reloaded, sv);
}
static void metadata_came(void *arg)
{
    struct server *sv = arg;
    if (sv->awaits_guard) return;
    if (sv->lifecycle) lifecycle_look(sv->lifecycle);
    if (sv->introduction) introduction_look(sv->introduction);
}

static void log_ends_collected(struct log_ends *e)
{
    lifecycle_log_ends(CONTAINER_OF(e, struct server, log_ends)->lifecycle, e->v, e->n);
}
static void collect_log_ends(void *arg)
{
    struct server *sv = arg;
    sv->log_ends.done = log_ends_collected;
    log_ends_collect(&sv->log_ends, &sv->brokers[0]);
}

static void sizes_collected(struct sizes *s)
{
    lifecycle_sizes(CONTAINER_OF(s, struct server, sizes)->lifecycle, s->disks, s->disks_n, s->v, s->n);
}
static void heal_asked(void *arg, const struct kp_broker_heartbeat_response *r, bool collect)
{
    struct server *sv = arg;
    sv->sizes.done = sizes_collected;
    if (collect) sizes_collect(&sv->sizes, &sv->brokers[0]);
    sizes_move(&sv->brokers[0], r->dir_moves, r->dir_moves_n);
}

static struct lifecycle_host lifecycle_host_of(struct server *sv)
{
    return (struct lifecycle_host){registered,       open_all,   serve, server_left,
                                   collect_log_ends, heal_asked, sv};
}

void server_become_member(struct server *sv)
{
    const struct lifecycle_host host = lifecycle_host_of(sv);
    sv->lifecycle = lifecycle_new_running(&sv->brokers[0], &host);
    sv->brokers[0].on_metadata = metadata_came;
    sv->brokers[0].on_metadata_arg = sv;
}

static void join(struct server *sv)
{
    struct broker *b = &sv->brokers[0];
    const struct lifecycle_host host = lifecycle_host_of(sv);
    limits_changed(sv);
    if (sv->conf.is_controller && !listeners_open(sv, true)) return;
    if (sv->conf.is_broker) sv->lifecycle = lifecycle_new(b, &host);
    if (sv->conf.is_controller) sv->introduction = introduction_new(b);
    sv->awaits_guard = !b->access.on;
    b->on_metadata = metadata_came;
    b->on_metadata_arg = sv;
    kraft_start(b);
    if (sv->conf.is_broker) return;
    ready(sv);
    if (sv->scram_users) scram_users_apply(sv->scram_users, b, users_applied, sv);
}

static void metadata_caught_up(void *arg)
{
    struct server *sv = arg;
    struct strbuf why = {0};
    if (sv->stop_asked) return;
    if (guarded_check(&sv->brokers[0].access, &why) == 0) {
        sv->awaits_guard = false;
        return;
    }
    logline(LOG_ERROR, "server", "%s", why.s);
    strbuf_fini(&why);
    sv->failed = true;
    server_stop(&sv->stop, &sv->shards[0]);
}

void server_open_shard(struct server *sv, int i)
{
    if (i == 0) {
        sv->brokers[0].on_caught_up = metadata_caught_up;
        sv->brokers[0].on_caught_up_arg = sv;
    }
    if (i == 0)
        sv->reload = reload_new(&sv->shards[0], &sv->secure_conf, sv->damage.file != NULL, &sv->node,
                                sv->listeners, sv->tls_stamps, sv->listeners_n);
    if (i == 0) token_keys_follow(sv);
    if (conf_alone(&sv->conf)) open_shard(&sv->boots[i]);
    else if (i == 0) join(sv);
}

void server_end_shard(struct server *sv, int i)
{
    struct broker *b = &sv->brokers[i];
    if (i == 0) {
        b->on_metadata = b->on_caught_up = NULL;
        lifecycle_end(sv->lifecycle);
        healer_stop(b->healer);
        introduction_free(sv->introduction);
        sv->introduction = NULL;
        if (b->ctl) controller_leave(b->ctl);
    }
    mirrors_stop(b);
    tiering_stop(b);
    nodes_free(b);
}

static int start_brokers(struct server *sv, struct os **loops, struct storage *st, struct prng *prng,
                         struct strbuf *why)
{
    struct image **images = xcalloc((size_t)sv->shards_n, sizeof(struct image *));
    for (int i = 0; i < sv->shards_n; i++) {
        sv->peers[i] = &sv->shards[i];
        shard_init(&sv->shards[i], i, sv->shards_n, sv->peers, loops[i]);
    }
    for (int i = 0; i < sv->shards_n; i++) {
        broker_init(&sv->brokers[i], &sv->shards[i], &sv->node, &sv->conf, sv->log_files_max / sv->shards_n,
                    api_dispatch);
        images[i] = &sv->brokers[i].image;
        net_set_iam(&sv->brokers[i].net, iam_get(sv->iam));
        for (int k = 0; k < sv->listeners_n; k++) {
            net_set_sasl(&sv->brokers[i].net, k, sasl_rules_hold(sv->logins[k]));
            net_set_token_keys(&sv->brokers[i].net, k, token_keys_now(sv->token_keys[k]));
        }
    }
    for (int k = 0; k < sv->listeners_n; k++) {
        sasl_rules_put(sv->logins[k]);
        sv->logins[k] = NULL;
    }
    iam_put(sv->iam);
    sv->iam = NULL;
    last_run_note_stop(sv, loops[0]);
    int rc = controller_open(&sv->brokers[0], images, sv->shards_n, sv->node.meta_dir, why);
    if (rc == 0) rc = guarded_check(&sv->brokers[0].access, why);
    /* The image of a node that joins has only the snapshot so far. */
    if (rc == 0) rc = guarded_check_stored(loops[0], &sv->conf, &sv->node, why);
    if (rc) {
        storage_undo(sv->shards[0].os, st);
        free(images);
        return rc;
    }
    sv->conf.others = controller_joins(&sv->brokers[0]);
    for (int i = 0; i < sv->shards_n; i++) sv->brokers[i].conf.others = sv->conf.others;
    rc = storage_format(sv->shards[0].os, st, &sv->node, prng, why);
    if (rc == 0) last_run_note_leftovers(sv);
    if (rc == 0) mirrors_remove_leftovers(&sv->brokers[0]);
    if (rc == 0 && sv->conf.others) rc = controller_join(&sv->brokers[0], &sv->node, why);
    else if (rc == 0) rc = controller_start(&sv->brokers[0], images, sv->shards_n, &sv->node, why);
    if (rc == 0 && !sv->conf.others && !sv->conf.solo) rc = kraft_new(sv->brokers[0].ctl, why);
    for (int i = 0; i < sv->shards_n && rc == 0; i++) broker_apply_dynamic(&sv->brokers[i], slice_cstr(""));
    free(images);
    return rc;
}

void server_prepare(struct server *sv, struct os *os)
{
    if (sv->prepared) return;
    sv->prepared = true;
    settings_log_file(&sv->conf);
    settings_for_start(os, &sv->conf, &sv->secure_conf, &sv->damage);
}

int server_open(struct server *sv, struct os **loops, int n, struct strbuf *why)
{
    struct prng prng;
    uint64_t seed;
    struct storage *st = NULL;
    sv->shards_n = n;
    server_prepare(sv, loops[0]);
    os_entropy(loops[0], &seed, sizeof seed);
    prng_init(&prng, seed);
    int rc = access_check(&sv->conf, why);
    if (rc == 0) rc = tokens_check(&sv->conf, why);
    if (rc == 0) rc = listeners_make(sv, loops[0], why);
    if (rc == 0) rc = listeners_advertise(sv, loops[0], why);
    if (rc) return rc;
    rc = storage_check(loops[0], &sv->conf, &sv->node, &st, why);
    if (rc == 0) rc = scram_users_open(loops[0], &sv->conf, sv->node.meta_dir, &sv->scram_users, why);
    if (rc == 0) rc = tiers_open(&sv->tiers, loops[0], &sv->conf, &sv->node, why);
    if (rc) {
        storage_undo(loops[0], st);
        return rc;
    }
    sv->node.incarnation = prng_uuid(&prng);
    struct client_security *brokers, *controllers;
    rc = sv->damage.unresolved.n ? ERR_INVALID_CONFIG
                                 : peers_security(loops[0], &sv->secure_conf, PEERS_FAILS_FIRST_START,
                                                  &brokers, &controllers, why);
    /* The node has to reach its controller, or it would never learn of a correction. */
    if (rc && sv->damage.file) {
        strbuf_reset(why);
        rc = peers_security(loops[0], sv->damage.file, PEERS_FAILS_FIRST_START, &brokers, &controllers, why);
    }
    if (rc) {
        storage_undo(loops[0], st);
        return rc;
    }
    sv->node.peers_security = brokers;
    sv->node.controllers_security = controllers;
    sv->shards = xcalloc((size_t)n, sizeof *sv->shards);
    sv->peers = xcalloc((size_t)n, sizeof(struct shard *));
    sv->brokers = xcalloc((size_t)n, sizeof *sv->brokers);
    sv->boots = xcalloc((size_t)n, sizeof *sv->boots);
    sv->stop.run = server_stop;
    rc = start_brokers(sv, loops, st, &prng, why);
    if (rc == 0) rc = last_run_read_checkpoints(sv, why);
    if (rc == 0) rc = last_run_read_journals(sv, why);
    atomic_store(&sv->recovering, conf_alone(&sv->conf));
    for (int i = 0; i < n; i++) sv->boots[i] = (struct boot){.server = sv, .shard = &sv->shards[i]};
    return rc;
}

void server_fini(struct server *sv, struct os *os)
{
    server_disarm_timers(sv);
    lifecycle_free(sv->lifecycle); /* before the timers of shard 0 */
    scram_users_free(sv->scram_users);
    log_ends_fini(&sv->log_ends);
    sizes_fini(&sv->sizes);
    for (int i = 0; sv->shards && i < sv->shards_n; i++) {
        struct broker *b = &sv->brokers[i];
        if (b->ctl) (void)controller_close(b->ctl); /* the start failed, and said why */
        healer_free(b->healer);
        fetch_sessions_free(b->sessions);
        share_sessions_free(b);
        broker_fini(b);
        shard_fini(&sv->shards[i]);
    }
    for (int i = 0; i < sv->listeners_n; i++) {
        if (sv->listeners[i].tls) tls_context_put(sv->listeners[i].tls);
        name_rules_free(sv->listeners[i].names);
        door_fini(&sv->listeners[i].door);
    }
    for (int i = 0; i < NET_LISTENERS_MAX; i++) {
        sasl_rules_put(sv->logins[i]);
        token_keys_free(sv->token_keys[i]);
    }
    iam_put(sv->iam);
    reload_free(sv->reload);
    limits_fini(&sv->limits);
    conf_fini(&sv->secure_conf);
    strbuf_fini(&sv->damage.unresolved);
    checkpoints_release(sv);
    journal_fini(&sv->journal);
    for (int i = 0; i < sv->journal_files.n; i++) free(sv->journal_files.v[i]);
    free(sv->journal_files.v);
    client_security_free(sv->node.peers_security);
    client_security_free(sv->node.controllers_security);
    tiers_fini(&sv->tiers);
    storage_unlock(os, &sv->node);
    free(sv->listeners);
    free(sv->shards);
    free(sv->peers);
    free(sv->brokers);
    free(sv->boots);
    free(sv->stop_shards);
}
