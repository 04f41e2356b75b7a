/* What is wrong with a cluster: the worst first, one sentence each, which ends with what helps. */
#include "admin/doctor_int.h"
#include "cli/id_set.h"

#include <stdlib.h>

#define TEXT(s) (int)(s).n, (const char *)(s).p
#define NAMES_MAX 3     /* of partitions in a sentence */
#define LAG_MS 10000    /* of a voter */
#define SKEW_MS 5000    /* of clocks; what a request takes comes on top */
#define FULL_PERCENT 90 /* of a disk */
#define INTERNAL_REPLICAS 3

typedef struct kp_metadata_response_partition partition;
typedef struct kp_metadata_response_topic topic;
typedef struct kp_describe_quorum_response_replica_state voter;

static void say(struct findings *f, const char *fmt, ...) PRINTF_LIKE(2, 3);
static void say(struct findings *f, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    strbuf_vprintf(&f->text, fmt, ap);
    va_end(ap);
    strbuf_add_char(&f->text, '\n');
    f->n++;
}

/* ---- names ---- */
/* Partitions with the same trouble, and the brokers that could end it. */
struct group {
    struct strbuf names;
    int n;
    struct id_set brokers;
};
static void group_init(struct group *g)
{
    *g = (struct group){0};
    strbuf_init(&g->names);
}
static void group_fini(struct group *g)
{
    strbuf_fini(&g->names);
    free(g->brokers.v);
}
static void group_add(struct group *g, const topic *t, const partition *p)
{
    if (g->n++ < NAMES_MAX)
        strbuf_printf(&g->names, "%s%.*s-%d", g->names.n ? ", " : "", TEXT(t->name), p->partition_index);
}
/* "a-0, a-1, b-0 and 4 more"; to be asked once. */
static const char *group_names(struct group *g)
{
    if (g->n > NAMES_MAX) strbuf_printf(&g->names, " and %d more", g->n - NAMES_MAX);
    return strbuf_cstr(&g->names);
}
static const char *plural(int n, const char *one, const char *many)
{
    return n == 1 ? one : many;
}

/* "broker 3", "brokers 1 and 3". */
static void add_brokers(struct strbuf *b, struct id_set *s)
{
    id_set_sort(s);
    strbuf_add_cstr(b, plural(s->n, "broker ", "brokers "));
    for (int32_t i = 0; i < s->n; i++)
        strbuf_printf(b, "%s%d", !i ? "" : i + 1 == s->n ? " and " : ", ", s->v[i]);
}

/* ---- partitions ---- */
static bool is_among(const int32_t *v, int32_t n, int32_t id)
{
    for (int32_t i = 0; i < n; i++)
        if (v[i] == id) return true;
    return false;
}

static bool is_live(const struct exam *x, int32_t id)
{
    for (int32_t i = 0; i < x->brokers_n; i++)
        if (x->brokers[i].id == id) return !x->brokers[i].silent;
    return false;
}

/* Its new replicas are on their way: they need not be in sync. */
static bool is_moving(const struct exam *x, const topic *t, const partition *p)
{
    for (int32_t i = 0; x->moves && i < x->moves->topics_n; i++)
        for (int32_t k = 0;
             slice_eq(x->moves->topics[i].name, t->name) && k < x->moves->topics[i].partitions_n; k++)
            if (x->moves->topics[i].partitions[k].partition_index == p->partition_index) return true;
    return false;
}

enum trouble { HEALTHY, OFFLINE, TOO_FEW, UNDER_MIN, LAGGING, NO_SPARE, TROUBLES_N };

static enum trouble trouble_of(const struct exam *x, const topic *t, const partition *p, int32_t min_isr)
{
    if (p->leader_id < 0) return OFFLINE;
    if (p->replica_nodes_n < min_isr) return TOO_FEW;
    if (p->isr_nodes_n < min_isr) return UNDER_MIN;
    if (p->isr_nodes_n < p->replica_nodes_n && !is_moving(x, t, p)) return LAGGING;
    return min_isr > 1 && p->replica_nodes_n == min_isr ? NO_SPARE : HEALTHY;
}

/* Who could help: of an offline partition those that have all records, as far as that is told; else the
 * replicas that are not in sync. */
static void note_helpers(struct group *g, enum trouble trouble, const partition *p)
{
    for (int32_t i = 0; i < p->replica_nodes_n; i++) {
        bool synced = is_among(p->isr_nodes, p->isr_nodes_n, p->replica_nodes[i]);
        if (trouble == OFFLINE ? synced || !p->isr_nodes_n : !synced)
            id_set_add(&g->brokers, p->replica_nodes[i]);
    }
}

static void tell_offline(const struct exam *x, struct group *g, struct findings *f)
{
    struct strbuf help;
    bool live = g->brokers.n > 0;
    strbuf_init(&help);
    for (int32_t i = 0; i < g->brokers.n; i++) live &= is_live(x, g->brokers.v[i]);
    strbuf_add_cstr(&help, live ? "restore the log directory that the log of " : "start ");
    if (g->brokers.n) add_brokers(&help, &g->brokers);
    else strbuf_add_cstr(&help, "their brokers");
    strbuf_add_cstr(&help, live ? " reports as missing" : " again");
    say(f,
        "%d %s no leader and can neither be read nor written (%s): %s, or, if that is impossible, accept the "
        "possible loss of records and run `moldau leader-election --bootstrap-server %s --election-type "
        "unclean --all-topic-partitions`.",
        g->n, plural(g->n, "partition has", "partitions have"), group_names(g), strbuf_cstr(&help),
        x->bootstrap);
    strbuf_fini(&help);
}

static void tell_out_of_sync(const struct exam *x, enum trouble trouble, struct group *g, struct findings *f)
{
    struct id_set away = {0};
    struct strbuf help;
    strbuf_init(&help);
    for (int32_t i = 0; i < g->brokers.n; i++)
        if (!is_live(x, g->brokers.v[i])) id_set_add(&away, g->brokers.v[i]);
    if (away.n) {
        strbuf_add_cstr(&help, "start ");
        add_brokers(&help, &away);
        strbuf_add_cstr(&help, " again");
    } else {
        add_brokers(&help, &g->brokers);
        strbuf_printf(
            &help,
            " %s not keep up, so check %s disk, network and log, and try a higher num.replica.fetchers",
            plural(g->brokers.n, "does", "do"), plural(g->brokers.n, "its", "their"));
    }
    if (trouble == UNDER_MIN)
        say(f,
            "%d %s writes with acks=all, because fewer than min.insync.replicas replicas are in sync (%s): "
            "%s.",
            g->n, plural(g->n, "partition rejects", "partitions reject"), group_names(g), strbuf_cstr(&help));
    else
        say(f, "%d %s replicas that are not in sync (%s): %s.", g->n,
            plural(g->n, "partition has", "partitions have"), group_names(g), strbuf_cstr(&help));
    strbuf_fini(&help);
    free(away.v);
}

static void judge_partitions(const struct exam *x, struct findings *f)
{
    struct group g[TROUBLES_N];
    for (int i = 0; i < TROUBLES_N; i++) group_init(&g[i]);
    for (int32_t t = 0; t < x->meta->topics_n; t++)
        for (int32_t i = 0; i < x->meta->topics[t].partitions_n; i++) {
            const partition *p = &x->meta->topics[t].partitions[i];
            enum trouble trouble = trouble_of(x, &x->meta->topics[t], p, x->min_isr[t]);
            if (trouble == HEALTHY) continue;
            group_add(&g[trouble], &x->meta->topics[t], p);
            note_helpers(&g[trouble], trouble, p);
        }
    if (g[OFFLINE].n) tell_offline(x, &g[OFFLINE], f);
    if (g[TOO_FEW].n)
        say(f,
            "%d %s fewer replicas than min.insync.replicas and %s writes with acks=all (%s): add replicas "
            "with `moldau reassign-partitions`, or lower the setting with `moldau configs --bootstrap-server "
            "%s --alter --topic TOPIC --add-config min.insync.replicas=1`.",
            g[TOO_FEW].n, plural(g[TOO_FEW].n, "partition has", "partitions have"),
            plural(g[TOO_FEW].n, "rejects", "reject"), group_names(&g[TOO_FEW]), x->bootstrap);
    if (g[UNDER_MIN].n) tell_out_of_sync(x, UNDER_MIN, &g[UNDER_MIN], f);
    if (g[LAGGING].n) tell_out_of_sync(x, LAGGING, &g[LAGGING], f);
    if (g[NO_SPARE].n)
        say(f,
            "%d %s only as many replicas as min.insync.replicas, so %s writes with acks=all while one broker "
            "is down (%s): add replicas with `moldau reassign-partitions`, or lower the setting with `moldau "
            "configs --bootstrap-server %s --alter --topic TOPIC --add-config min.insync.replicas=1`.",
            g[NO_SPARE].n, plural(g[NO_SPARE].n, "partition has", "partitions have"),
            plural(g[NO_SPARE].n, "it rejects", "they reject"), group_names(&g[NO_SPARE]), x->bootstrap);
    for (int i = 0; i < TROUBLES_N; i++) group_fini(&g[i]);
}

/* ---- nodes ---- */
static void judge_brokers(const struct exam *x, struct findings *f)
{
    for (int32_t i = 0; i < x->cluster->brokers_n; i++) {
        int32_t id = x->cluster->brokers[i].broker_id;
        if (x->cluster->brokers[i].is_fenced)
            say(f,
                "Broker %d is fenced because the controller gets no heartbeats from it: start it again, or, "
                "if it is gone for good, move its partitions with `moldau reassign-partitions` and then "
                "unregister it with `moldau cluster unregister --bootstrap-server %s --id %d`.",
                id, x->bootstrap, id);
    }
    for (int32_t i = 0; i < x->brokers_n; i++)
        if (x->brokers[i].silent)
            say(f,
                "Broker %d does not respond (%s): check that its address is reachable from here, and read "
                "its log.",
                x->brokers[i].id, x->brokers[i].silent);
}

static void judge_voter(const struct exam *x, const voter *leader, const voter *v, struct findings *f)
{
    int64_t behind_ms = leader->last_caught_up_timestamp - v->last_caught_up_timestamp;
    if (v == leader || (v->last_caught_up_timestamp >= 0 && behind_ms <= LAG_MS)) return;
    if (v->last_caught_up_timestamp < 0)
        say(f,
            "Controller %d has not fetched since controller %d became leader: check that it is running, and "
            "read its log; `moldau metadata-quorum --bootstrap-server %s describe --replication` shows when "
            "it is back.",
            v->replica_id, leader->replica_id, x->bootstrap);
    else
        say(f,
            "Controller %d is %lld s behind on the metadata log: check that it is running, and read its log; "
            "`moldau metadata-quorum --bootstrap-server %s describe --replication` shows when it is back.",
            v->replica_id, (long long)(behind_ms / 1000), x->bootstrap);
}

/* The leader has always caught up with itself: that time is its clock's. */
static void judge_clock(const struct exam *x, const voter *leader, struct findings *f)
{
    int64_t at = leader->last_caught_up_timestamp;
    int64_t ahead_ms = at > x->answered_ms ? at - x->answered_ms : at < x->asked_ms ? at - x->asked_ms : 0;
    if (at <= 0 || (ahead_ms <= SKEW_MS && ahead_ms >= -SKEW_MS)) return;
    say(f,
        "The clock of controller %d is %lld s %s that of this machine: synchronize both with chrony or "
        "another NTP client, since timestamps, retention and logins depend on them.",
        leader->replica_id, (long long)(llabs(ahead_ms) / 1000), ahead_ms > 0 ? "ahead of" : "behind");
}

static void judge_quorum(const struct exam *x, struct findings *f)
{
    if (!x->has_quorum) return;
    if (!x->quorum) {
        say(f, "The controllers have no leader, so nothing can be created, changed or elected: start those "
               "that are down until more than half of controller.quorum.voters run and reach each other.");
        return;
    }
    const struct kp_describe_quorum_response_partition_data *p = x->quorum->topics[0].partitions;
    const voter *leader = NULL;
    for (int32_t i = 0; i < p->current_voters_n; i++)
        if (p->current_voters[i].replica_id == p->leader_id) leader = &p->current_voters[i];
    for (int32_t i = 0; leader && i < p->current_voters_n; i++)
        judge_voter(x, leader, &p->current_voters[i], f);
    if (leader) judge_clock(x, leader, f);
}

static void judge_disks(const struct exam *x, struct findings *f)
{
    for (int32_t i = 0; i < x->brokers_n; i++)
        for (int32_t d = 0; x->brokers[i].dirs && d < x->brokers[i].dirs->results_n; d++) {
            const struct kp_describe_log_dirs_response_result *r = &x->brokers[i].dirs->results[d];
            if (r->error_code == KERR_KAFKA_STORAGE_ERROR)
                say(f,
                    "The log directory %.*s of broker %d is offline: repair or replace its disk and restart "
                    "the broker.",
                    TEXT(r->log_dir), x->brokers[i].id);
            if (r->error_code || r->total_bytes <= 0 || r->usable_bytes < 0) continue;
            int64_t used = 100 - r->usable_bytes * 100 / r->total_bytes;
            if (used >= FULL_PERCENT)
                say(f,
                    "The disk of %.*s at broker %d is %lld %% full: free some space, lower retention.ms and "
                    "retention.bytes (`moldau configs`), or move partitions with `moldau "
                    "reassign-partitions`.",
                    TEXT(r->log_dir), x->brokers[i].id, (long long)used);
        }
}

/* The newest metadata.version that a broker knows; -1: it did not tell. */
static int32_t version_of(const struct exam_broker *b)
{
    for (int32_t i = 0; b->versions && i < b->versions->supported_features_n; i++)
        if (slice_eq_cstr(b->versions->supported_features[i].name, "metadata.version"))
            return b->versions->supported_features[i].max_version;
    return -1;
}

static void judge_versions(const struct exam *x, struct findings *f)
{
    struct id_set old = {0};
    struct strbuf who;
    int32_t newest = -1;
    for (int32_t i = 0; i < x->brokers_n; i++)
        if (version_of(&x->brokers[i]) > newest) newest = version_of(&x->brokers[i]);
    for (int32_t i = 0; i < x->brokers_n; i++) {
        int32_t v = version_of(&x->brokers[i]);
        if (v >= 0 && v < newest) id_set_add(&old, x->brokers[i].id);
    }
    strbuf_init(&who);
    add_brokers(&who, &old);
    if (old.n)
        say(f,
            "The version on %s is older than on the other nodes: finish the upgrade there, and then raise "
            "the features with `moldau features --bootstrap-server %s upgrade --release-version VERSION`.",
            strbuf_cstr(&who), x->bootstrap);
    strbuf_fini(&who);
    free(old.v);
}

/* ---- how partitions are spread ---- */
static void judge_internal(const struct exam *x, struct findings *f)
{
    int32_t wanted = x->cluster->brokers_n < INTERNAL_REPLICAS ? x->cluster->brokers_n : INTERNAL_REPLICAS;
    for (int32_t t = 0; t < x->meta->topics_n; t++) {
        const topic *m = &x->meta->topics[t];
        int32_t least = INT32_MAX;
        for (int32_t i = 0; i < m->partitions_n; i++)
            if (m->partitions[i].replica_nodes_n < least) least = m->partitions[i].replica_nodes_n;
        if (m->is_internal && least < wanted)
            say(f,
                "The internal topic %.*s has partitions with %d %s, so its data would be lost with %s: "
                "increase the replicas to %d with `moldau reassign-partitions`.",
                TEXT(m->name), least, plural(least, "replica", "replicas"),
                plural(least, "its broker", "their brokers"), wanted);
    }
}

/* Uneven: one broker leads twice its share, or one leads nothing. Where a few are led by another one than the
 * first replica, auto.leader.rebalance.enable looks after it. */
static bool is_uneven(const int *leads, int32_t n, int all, int32_t *most)
{
    int least = all;
    *most = 0;
    for (int32_t i = 0; i < n; i++) {
        if (leads[i] > leads[*most]) *most = i;
        if (leads[i] < least) least = leads[i];
    }
    return n > 1 && all >= 3 * n && (leads[*most] * n > 2 * all || !least);
}

static void judge_leaders(const struct exam *x, struct findings *f)
{
    int *leads = xcalloc((size_t)x->brokers_n + 1, sizeof *leads);
    int all = 0, elsewhere = 0;
    int32_t most;
    for (int32_t t = 0; t < x->meta->topics_n; t++)
        for (int32_t i = 0; i < x->meta->topics[t].partitions_n; i++) {
            const partition *p = &x->meta->topics[t].partitions[i];
            if (p->leader_id < 0 || !p->replica_nodes_n) continue;
            int32_t first = p->replica_nodes[0];
            all++;
            elsewhere +=
                first != p->leader_id && is_among(p->isr_nodes, p->isr_nodes_n, first) && is_live(x, first);
            for (int32_t k = 0; k < x->brokers_n; k++) leads[k] += x->brokers[k].id == p->leader_id;
        }
    bool uneven = is_uneven(leads, x->brokers_n, all, &most);
    if (uneven && elsewhere)
        say(f,
            "Broker %d leads %d of %d partitions, and %d are not led by their preferred replica, though it "
            "is in sync: restore the preferred leaders with `moldau leader-election --bootstrap-server %s "
            "--election-type preferred --all-topic-partitions`.",
            x->brokers[most].id, leads[most], all, elsewhere, x->bootstrap);
    else if (uneven)
        say(f,
            "Broker %d leads %d of %d partitions, and they are unevenly spread: run `moldau "
            "reassign-partitions --bootstrap-server %s --generate` for a better assignment.",
            x->brokers[most].id, leads[most], all, x->bootstrap);
    free(leads);
}

void doctor_judge(const struct exam *x, struct findings *out)
{
    judge_quorum(x, out);
    judge_partitions(x, out);
    judge_brokers(x, out);
    judge_disks(x, out);
    judge_versions(x, out);
    judge_internal(x, out);
    judge_leaders(x, out);
}
