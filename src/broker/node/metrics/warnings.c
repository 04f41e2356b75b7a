#include "metrics/warnings.h"
#include "controller/controller.h"
#include "controller/kraft.h"
#include "membership/standing.h"
#include "metrics/gauges.h"
#include "raft/raft.h"
#include "tls/tls.h"
#include "base/version.h"

#include <stdio.h>
#include <stdlib.h>

#define SAMPLES 30     /* in moldau.disk.forecast.window.ms */
#define SAMPLES_MIN 11 /* a third of the window; one burst says little about the next hours */
#define VOTE_CHECK_MS 10000
#define VOTE_REMINDER_MS 600000
#define VOTER_LAG_MS 10000 /* as for moldau doctor */

struct disk_history {
    struct disk_sample {
        int64_t at_ms, usable_bytes;
    } v[SAMPLES + 1]; /* the oldest first */
    int n;
    int64_t usable_bytes; /* the job's result; -1: the disk did not respond */
};

/* ---- disks ---- */
static int disks_count(const struct node *node)
{
    for (int i = 0; i < node->dirs_n; i++)
        if (strcmp(node->dirs[i].path, node->meta_dir) == 0) return node->dirs_n;
    return node->dirs_n + 1;
}

static const char *disk_path(const struct node *node, int i)
{
    return i < node->dirs_n ? node->dirs[i].path : node->meta_dir;
}

static bool disk_measure(struct os *os, const struct node *node, int i, int64_t *total, int64_t *usable)
{
    return (i == node->dirs_n || node->dirs[i].online) &&
           os_disk_usage(os, disk_path(node, i), total, usable) == 0;
}

static void disks_sample(struct os_job *j)
{
    struct warnings *w = CONTAINER_OF(j, struct warnings, job);
    int64_t total;
    for (int i = 0; i < w->disks_n; i++)
        if (!disk_measure(w->zero->shard->os, w->zero->node, i, &total, &w->disks[i].usable_bytes))
            w->disks[i].usable_bytes = -1;
}

static void sample_later(struct warnings *w)
{
    int64_t window_ms = conf_ms(&w->zero->conf, CONF_MOLDAU_DISK_FORECAST_WINDOW_MS);
    timer_set_ms(w->zero->shard, &w->timer, window_ms / SAMPLES);
}

static void disks_sampled(struct os_job *j, void *owner)
{
    struct warnings *w = CONTAINER_OF(j, struct warnings, job);
    int64_t now_ms = os_mono_ms(w->zero->shard->os);
    (void)owner;
    for (int i = 0; i < w->disks_n; i++) {
        struct disk_history *d = &w->disks[i];
        if (d->n == (int)NELEMS(d->v)) memmove(d->v, d->v + 1, (size_t)--d->n * sizeof *d->v);
        if (d->usable_bytes < 0) d->n = 0;
        else d->v[d->n++] = (struct disk_sample){now_ms, d->usable_bytes};
    }
    sample_later(w);
}

static void disks_due(struct timer *t, struct shard *s)
{
    os_submit(s->os, &CONTAINER_OF(t, struct warnings, timer)->job);
}

/* Retention frees space in steps, so the rate is that between the ends of the window. */
int64_t warnings_full_in_ms(const struct warnings *w, int dir)
{
    if (!w || w->disks[dir].n < SAMPLES_MIN) return -1;
    const struct disk_sample *first = w->disks[dir].v, *last = first + w->disks[dir].n - 1;
    if (last->usable_bytes >= first->usable_bytes) return -1;
    double ms = (double)last->usable_bytes / (double)(first->usable_bytes - last->usable_bytes) *
                (double)(last->at_ms - first->at_ms);
    return ms < 1e15 ? (int64_t)ms : -1;
}

/* ---- the quorum ---- */
/* The voter with this node's id has another directory id. */
static bool vote_is_lost(const struct broker *zero)
{
    struct raft_status st;
    (void)controller_status(zero, &st);
    return zero->conf.is_controller && st.voters.n && !st.is_voter &&
           controller_has_voter(zero, zero->node->id);
}

static void vote_check(struct timer *t, struct shard *s)
{
    const struct broker *zero = s->broker;
    bool lost = vote_is_lost(zero);
    if (lost) logline(LOG_WARN, "quorum", "controller %d " HEALTH_NO_VOTE, zero->node->id);
    timer_set_ms(s, t, lost ? VOTE_REMINDER_MS : VOTE_CHECK_MS);
}

static int32_t voters_lagging(const struct broker *leader)
{
    struct arena a = {0};
    struct raft_replica *v;
    int64_t since_ms = max_i64(os_mono_ms(leader->shard->os) - VOTER_LAG_MS, 0);
    int32_t lagging = 0;
    for (int32_t i = 0, n = kraft_replicas(leader, &a, &v); i < n; i++)
        lagging += v[i].is_voter && v[i].key.id != leader->node->id && v[i].caught_up_ms < since_ms;
    arena_fini(&a);
    return lagging;
}

struct warnings *warnings_new(struct broker *zero, const struct net_listener *listeners, int listeners_n)
{
    struct warnings *w = xmalloc(sizeof *w);
    *w = (struct warnings){.zero = zero,
                           .listeners = listeners,
                           .listeners_n = listeners_n,
                           .timer.fire = disks_due,
                           .vote_timer.fire = vote_check,
                           .started_ms = os_wall_ms(zero->shard->os),
                           .job = {.run = disks_sample, .done = disks_sampled},
                           .disks_n = disks_count(zero->node)};
    w->disks = xcalloc((size_t)w->disks_n, sizeof *w->disks);
    sample_later(w);
    if (zero->conf.is_controller && !zero->conf.solo)
        timer_set_ms(zero->shard, &w->vote_timer, VOTE_CHECK_MS);
    return w;
}

void warnings_free(struct warnings *w)
{
    if (!w) return;
    timer_cancel(w->zero->shard, &w->timer);
    timer_cancel(w->zero->shard, &w->vote_timer);
    free(w->disks);
    free(w);
}

/* The causes stay in the log, because they quote files that hold secrets. */
int warnings_reload_failures(const struct warnings *w, char out[WARNINGS_RELOAD_BYTES])
{
    static const char *const parts[RELOADED_N] = {[RELOADED_CERTIFICATES] = "the certificates of listener ",
                                                  [RELOADED_LOGINS] = "the users of listener ",
                                                  [RELOADED_TOKEN_KEYS] =
                                                      "the token signing keys of listener ",
                                                  [RELOADED_IAM] = "IAM keys or policies",
                                                  [RELOADED_PLACEHOLDERS] = "a value from a config provider"};
    struct strbuf text = {0};
    int n = 0;
    for (int kind = 0; w && kind < RELOADED_N; kind++)
        for (int i = 0; i < w->listeners_n; i++)
            if (w->zero->reload_fails[kind][i])
                strbuf_printf(&text, "%s%s%s", n++ ? " and " : "", parts[kind],
                              kind < RELOADED_IAM ? w->listeners[i].name : "");
    snprintf(out, WARNINGS_RELOAD_BYTES, "%s", strbuf_cstr(&text));
    strbuf_fini(&text);
    return n;
}

/* ---- metrics ---- */
static void gauge_write(struct strbuf *out, const char *name, int64_t value, const char *help)
{
    gauges_head(out, name, "gauge", help);
    strbuf_printf(out, "%s %lld\n", name, (long long)value);
}

static void disk_write(struct strbuf *out, const char *name, const char *path, int64_t value)
{
    strbuf_printf(out, "%s{dir=\"", name);
    strbuf_add_label(out, slice_cstr(path));
    strbuf_printf(out, "\",} %lld\n", (long long)value);
}

void warnings_write_disks(struct os *os, const struct node *node, struct strbuf *out)
{
    static const char total_name[] = "moldau_disk_total_bytes", usable_name[] = "moldau_disk_usable_bytes";
    struct strbuf second = {0};
    int64_t total, usable;
    gauges_head(out, total_name, "gauge", "Size of the file system of a directory.");
    gauges_head(&second, usable_name, "gauge", "Free space on the file system of a directory.");
    for (int i = 0, n = disks_count(node); i < n; i++) {
        if (!disk_measure(os, node, i, &total, &usable)) continue;
        disk_write(out, total_name, disk_path(node, i), total);
        disk_write(&second, usable_name, disk_path(node, i), usable);
    }
    strbuf_add_slice(out, strbuf_slice(&second));
    strbuf_fini(&second);
}

static void forecasts_write(const struct warnings *w, struct strbuf *out)
{
    static const char name[] = "moldau_disk_full_in_seconds";
    gauges_head(out, name, "gauge", "Time until a disk that is filling up is full, at its present rate.");
    for (int i = 0; i < w->disks_n; i++) {
        int64_t ms = warnings_full_in_ms(w, i);
        if (ms >= 0) disk_write(out, name, disk_path(w->zero->node, i), ms / 1000);
    }
}

static void certificates_write(const struct warnings *w, struct strbuf *out)
{
    static const char name[] = "moldau_certificate_expiry_timestamp_seconds";
    gauges_head(out, name, "gauge", "When a listener's certificate, or its trusted issuer, expires.");
    for (int i = 0; i < w->listeners_n; i++) {
        const struct net_listener *l = &w->listeners[i];
        for (int issuer = 0; l->tls && issuer < 2; issuer++) {
            int64_t ms = tls_context_expiry_ms(l->tls, issuer);
            if (ms < 0) continue;
            strbuf_printf(out, "%s{listener=\"", name);
            strbuf_add_label(out, slice_cstr(l->name));
            strbuf_printf(out, "\",store=\"%s\",} %lld\n", issuer ? "trust" : "key", (long long)(ms / 1000));
        }
    }
}

static void node_write(struct broker *zero, struct strbuf *out)
{
    struct raft_status st;
    struct health h = {.goal = HEALTH_READY};
    struct strbuf why = {0};
    (void)controller_status(zero, &st);
    if (zero->conf.is_controller && st.leader_id < 0) h.quorum.state = HEALTH_QUORUM_LEADERLESS;
    standing_examine(zero, &h);
    gauge_write(out, "moldau_node_ready",
                !standing_why_idle(zero) && !vote_is_lost(zero) && health_verdict(&h, &why),
                "1 if the node is ready, as far as it knows without asking another.");
    strbuf_fini(&why);
    if (zero->conf.is_broker) {
        gauge_write(out, "kafka_server_kafkaserver_brokerstate", zero->phase,
                    "1 starting, 2 recovering, 3 running, 6 shutting down.");
        gauge_write(out, "moldau_node_lagging_replicas", h.blocking_n,
                    "Replicas on this broker that are out of sync with a running leader.");
    }
    if (zero->conf.solo || st.voters.n)
        gauge_write(out, "moldau_quorum_voters", zero->conf.solo ? 1 : st.voters.n,
                    "Voters in the metadata quorum.");
    gauge_write(out, "moldau_quorum_vote_lost", vote_is_lost(zero),
                "1 if this controller's vote belongs to its former metadata directory.");
    if (st.role == RAFT_LEADER)
        gauge_write(out, "moldau_quorum_lagging_voters", st.voters.n ? voters_lagging(zero) : 0,
                    "Voters that have not caught up for 10 s.");
    gauge_write(out, "moldau_metadata_stuck", st.voters.n && kraft_is_stuck(zero),
                "1 if a full or stalled disk keeps the node from following the metadata.");
}

static void listener_write(struct strbuf *out, const char *name, const struct net_listener *l, int64_t value)
{
    strbuf_printf(out, "%s{listener=\"", name);
    strbuf_add_label(out, slice_cstr(l->name));
    strbuf_printf(out, "\",} %lld\n", (long long)value);
}

static void process_write(const struct warnings *w, struct strbuf *out)
{
    static const char full[] = "moldau_listener_full", refused[] = "moldau_connections_refused_total";
    gauges_head(out, "moldau_build_info", "gauge", "Always 1. The labels name the node's build.");
    strbuf_printf(out, "moldau_build_info{version=\"%s\",commit=\"%s\",} 1\n", version_number,
                  version_commit);
    gauge_write(out, "process_start_time_seconds", w->started_ms / 1000, "When the node started.");
    gauge_write(out, "moldau_time_seconds", os_wall_ms(w->zero->shard->os) / 1000, "The node's clock.");
    gauge_write(out, "process_max_fds", w->files_max, "The limit of open files.");
    gauge_write(out, "moldau_connections_max", w->connections_max,
                "Connections for which the limit of open files leaves room.");
    gauges_head(out, full, "gauge",
                "1 if it was at max.connections or the limit of open files in the last minute.");
    for (int i = 0; i < w->listeners_n; i++)
        listener_write(out, full, &w->listeners[i], net_listener_limit(&w->listeners[i]) != NULL);
    gauges_head(out, refused, "counter", "Connections that were closed because of a limit or quota.");
    for (int i = 0; i < w->listeners_n; i++)
        listener_write(out, refused, &w->listeners[i], w->listeners[i].refused);
}

static bool has_throttle(const struct image_configs *c)
{
    static const char *const names[] = {
        "leader.replication.throttled.rate", "follower.replication.throttled.rate",
        "leader.replication.throttled.replicas", "follower.replication.throttled.replicas"};
    for (size_t i = 0; i < NELEMS(names); i++)
        if (image_config(c, slice_cstr(names[i])).n) return true;
    return false;
}

/* As with Kafka's metrics of the whole cluster, the other nodes report 0, so that sums are right. */
static void moves_write(const struct broker *zero, struct strbuf *out)
{
    int64_t moving = 0, throttles = 0;
    if (controller_decides(zero)) {
        MAP_FOREACH(it, const struct image_topic, t, &zero->image.by_id)
        {
            for (int32_t i = 0; i < t->parts_n; i++) moving += t->parts[i].adding_n || t->parts[i].removing_n;
        }
        MAP_FOREACH(it, const struct image_configs, c, &zero->image.configs) throttles += has_throttle(c);
    }
    gauge_write(out, "moldau_reassigning_partitions", moving, "Partitions that are being reassigned.");
    gauge_write(out, "moldau_replication_throttles", throttles,
                "Brokers and topics that have a replication throttle.");
}

void warnings_write(struct broker *zero, struct strbuf *out)
{
    node_write(zero, out);
    moves_write(zero, out);
    if (!zero->warnings) return;
    char parts[WARNINGS_RELOAD_BYTES];
    gauge_write(out, "moldau_failing_reloads", warnings_reload_failures(zero->warnings, parts),
                "Sets of certificates, users, keys or policies whose last reload has failed.");
    process_write(zero->warnings, out);
    certificates_write(zero->warnings, out);
    forecasts_write(zero->warnings, out);
}
