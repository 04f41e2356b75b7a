/* What is wrong with a cluster: the worst first, one sentence each, which ends with what helps. */
#include "doctor/doctor_int.h"
#include "base/text.h"
#include "output/id_set.h"
#include "kp/kp_api.h"

#include <stdlib.h>

#define TEXT(s) (int)(s).n, (const char *)(s).p
#define NAMES_MAX 3     /* of partitions in a sentence */
#define LAG_MS 10000    /* of a voter */
#define SKEW_MS 5000    /* of clocks; what a request takes comes on top */
#define FULL_PERCENT 90 /* of a disk */
#define INTERNAL_REPLICAS 3
#define HOUR_MS INT64_C(3600000)
#define FULL_SOON_MS (24 * HOUR_MS)
#define EXPIRES_SOON_MS (HOUR_MS * 24 * 14)
#define BY_ADDING                                                                                            \
    "with moldau metadata-quorum add-controller (see \"Changing the controllers\" in CLUSTER.md)"
#define BY_ALTERING "with moldau topics --alter --replication-factor"
#define BY_BALANCING "with moldau balance"

typedef struct kp_metadata_response_partition partition;
typedef struct kp_metadata_response_topic topic;
typedef struct kp_describe_quorum_response_replica_state voter;

static void say(struct findings *f, enum problem problem, const char *fmt, ...) PRINTF_LIKE(3, 4);
static void say(struct findings *f, enum problem problem, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    strbuf_vprintf(&f->text, fmt, ap);
    va_end(ap);
    strbuf_add_char(&f->text, '\n');
    f->counts[problem]++;
}

int findings_count(const struct findings *f)
{
    int n = 0;
    for (int i = 0; i < PROBLEMS_N; i++) n += f->counts[i];
    return n;
}

/* ---- names ---- */
/* Partitions with the same trouble, and the brokers that could end it. */
struct group {
    struct strbuf names;
    int n;
    struct id_set brokers;
    bool electable;        /* one of them has a running replica that is not in sync */
    bool unlisted;         /* one of them has a leader, which lacks this listener */
    struct strbuf lowered; /* commands that lower min.insync.replicas of the first topics */
    const topic *last;
    int topics_n;
};
static void group_init(struct group *g)
{
    *g = (struct group){0};
    strbuf_init(&g->names);
}
static void group_fini(struct group *g)
{
    strbuf_fini(&g->names);
    strbuf_fini(&g->lowered);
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

static bool is_unregistered(const struct exam *x, int32_t id)
{
    for (int32_t i = 0; i < x->cluster->brokers_n; i++)
        if (x->cluster->brokers[i].broker_id == id) return false;
    return x->lists_fenced;
}

bool doctor_has_api(const struct exam *x, int16_t key)
{
    for (int32_t i = 0; i < x->brokers_n; i++)
        for (int32_t k = 0; x->brokers[i].versions && k < x->brokers[i].versions->api_keys_n; k++)
            if (x->brokers[i].versions->api_keys[k].api_key == key) return true;
    return false;
}

/* Since 3.8, which also brought DescribeTopicPartitions, Kafka requires no more in-sync replicas than a
 * partition has. So does moldau. */
static bool caps_min_isr(const struct exam *x)
{
    return doctor_has_api(x, KP_API_DESCRIBE_TOPIC_PARTITIONS);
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

enum trouble { HEALTHY, OFFLINE, TOO_FEW, CAPPED, UNDER_MIN, LAGGING, NO_SPARE, BELOW_DEFAULT, TROUBLES_N };

static enum trouble trouble_of(const struct exam *x, const topic *t, const partition *p, int32_t min_isr,
                               bool capped)
{
    if (p->leader_id < 0) return OFFLINE;
    if (p->replica_nodes_n < min_isr && !capped) return TOO_FEW;
    if (p->replica_nodes_n < min_isr && p->isr_nodes_n == p->replica_nodes_n) return CAPPED;
    if (p->isr_nodes_n < min_isr) return UNDER_MIN;
    if (p->isr_nodes_n < p->replica_nodes_n && !is_moving(x, t, p)) return LAGGING;
    return min_isr > 1 && p->replica_nodes_n == min_isr ? NO_SPARE : HEALTHY;
}

/* Who could help: of an offline partition those that have all records, as far as that is told; else the
 * replicas that are not in sync. */
static void note_helpers(const struct exam *x, struct group *g, enum trouble trouble, const partition *p)
{
    for (int32_t i = 0; i < p->replica_nodes_n; i++) {
        bool synced = is_among(p->isr_nodes, p->isr_nodes_n, p->replica_nodes[i]);
        g->unlisted |= p->error_code == KERR_LISTENER_NOT_FOUND;
        g->electable |= is_live(x, p->replica_nodes[i]);
        if (trouble == OFFLINE ? synced || !p->isr_nodes_n : !synced)
            id_set_add(&g->brokers, p->replica_nodes[i]);
    }
}

/* Lowers the setting far enough that one replica may fail. */
static void note_lowering(const struct exam *x, struct group *g, const topic *t)
{
    int32_t least = INT32_MAX;
    if (g->last == t) return;
    g->last = t;
    if (g->topics_n++ >= NAMES_MAX) return;
    for (int32_t i = 0; i < t->partitions_n; i++)
        if (t->partitions[i].replica_nodes_n < least) least = t->partitions[i].replica_nodes_n;
    strbuf_printf(&g->lowered, "%s`moldau configs --bootstrap-server %s --alter --topic",
                  g->lowered.n ? ", " : "", x->bootstrap);
    text_add_shell_word(&g->lowered, t->name);
    strbuf_printf(&g->lowered, " --add-config min.insync.replicas=%d`", least > 2 ? least - 1 : 1);
}

/* To be asked once. */
static const char *group_remedy(struct group *g)
{
    if (g->topics_n > NAMES_MAX)
        strbuf_printf(&g->lowered, ", and likewise for %d more", g->topics_n - NAMES_MAX);
    return strbuf_cstr(&g->lowered);
}

static void tell_offline(const struct exam *x, struct group *g, struct findings *f)
{
    struct strbuf help;
    struct id_set down = {0};
    if (g->unlisted) {
        say(f, PROBLEM_OFFLINE,
            "%d %s no leader on the listener of %s (%s): add that listener to every broker, or use one that "
            "all have.",
            g->n, plural(g->n, "partition has", "partitions have"), x->bootstrap, group_names(g));
        return;
    }
    strbuf_init(&help);
    for (int32_t i = 0; i < g->brokers.n; i++)
        if (!is_live(x, g->brokers.v[i])) id_set_add(&down, g->brokers.v[i]);
    bool live = g->brokers.n && !down.n;
    strbuf_add_cstr(&help, live ? "an election may be under way, so check again in a few seconds. If this "
                                  "lasts, restore the files that the log of "
                                : "start ");
    if (g->brokers.n) add_brokers(&help, live ? &g->brokers : &down);
    else strbuf_add_cstr(&help, "their brokers");
    free(down.v);
    strbuf_add_cstr(&help, live ? " reports as missing or damaged" : " again");
    if (g->electable)
        strbuf_printf(&help,
                      ", or, if that is impossible, accept the possible loss of records and run `moldau "
                      "leader-election --bootstrap-server %s --election-type unclean --all-topic-partitions`",
                      x->bootstrap);
    say(f, PROBLEM_OFFLINE, "%d %s no leader and can neither be read nor written (%s): %s.", g->n,
        plural(g->n, "partition has", "partitions have"), group_names(g), strbuf_cstr(&help));
    strbuf_fini(&help);
}

static void tell_out_of_sync(const struct exam *x, enum trouble trouble, struct group *g, struct findings *f)
{
    struct id_set away = {0}, gone = {0};
    struct strbuf help;
    strbuf_init(&help);
    for (int32_t i = 0; i < g->brokers.n; i++)
        if (!is_live(x, g->brokers.v[i]))
            id_set_add(is_unregistered(x, g->brokers.v[i]) ? &gone : &away, g->brokers.v[i]);
    if (away.n) {
        strbuf_add_cstr(&help, "start ");
        add_brokers(&help, &away);
        strbuf_add_cstr(&help, gone.n ? " again; " : " again");
    }
    if (gone.n) {
        add_brokers(&help, &gone);
        strbuf_printf(&help, " %s no longer registered, so move %s replicas with moldau drain --broker %d%s",
                      plural(gone.n, "is", "are"), plural(gone.n, "its", "their"), gone.v[0],
                      plural(gone.n, "", ", and so on"));
    } else if (!away.n) {
        add_brokers(&help, &g->brokers);
        strbuf_printf(&help,
                      " %s not keep up, so check %s disk, network and log, and any replication throttle",
                      plural(g->brokers.n, "does", "do"), plural(g->brokers.n, "its", "their"));
    }
    if (trouble == UNDER_MIN)
        say(f, PROBLEM_BELOW_MINIMUM,
            "%d %s writes with acks=all, because fewer than min.insync.replicas replicas are in sync (%s): "
            "%s.",
            g->n, plural(g->n, "partition rejects", "partitions reject"), group_names(g), strbuf_cstr(&help));
    else
        say(f, PROBLEM_OUT_OF_SYNC, "%d %s replicas that are not in sync (%s): %s.", g->n,
            plural(g->n, "partition has", "partitions have"), group_names(g), strbuf_cstr(&help));
    strbuf_fini(&help);
    free(away.v);
    free(gone.v);
}

static void judge_partitions(const struct exam *x, struct findings *f)
{
    struct group g[TROUBLES_N];
    bool capped = caps_min_isr(x);
    int32_t usual = doctor_default_replicas(x);
    for (int i = 0; i < TROUBLES_N; i++) group_init(&g[i]);
    for (int32_t t = 0; t < x->meta->topics_n; t++)
        for (int32_t i = 0; i < x->meta->topics[t].partitions_n; i++) {
            const partition *p = &x->meta->topics[t].partitions[i];
            enum trouble trouble = trouble_of(x, &x->meta->topics[t], p, x->min_isr[t], capped);
            if (trouble == HEALTHY && p->replica_nodes_n < usual) trouble = BELOW_DEFAULT;
            if (trouble == HEALTHY) continue;
            group_add(&g[trouble], &x->meta->topics[t], p);
            note_helpers(x, &g[trouble], trouble, p);
            note_lowering(x, &g[trouble], &x->meta->topics[t]);
        }
    if (g[OFFLINE].n) tell_offline(x, &g[OFFLINE], f);
    if (g[TOO_FEW].n)
        say(f, PROBLEM_FEW_REPLICAS,
            "%d %s fewer replicas than min.insync.replicas and %s writes with acks=all (%s): add "
            "replicas " BY_ALTERING ", or lower the setting with %s.",
            g[TOO_FEW].n, plural(g[TOO_FEW].n, "partition has", "partitions have"),
            plural(g[TOO_FEW].n, "rejects", "reject"), group_names(&g[TOO_FEW]), group_remedy(&g[TOO_FEW]));
    if (g[CAPPED].n)
        strbuf_printf(
            &f->notes,
            "%d %s fewer replicas than min.insync.replicas, so writes with acks=all are acknowledged "
            "with fewer copies than that (%s): add replicas " BY_ALTERING ", or lower the setting with %s.\n",
            g[CAPPED].n, plural(g[CAPPED].n, "partition has", "partitions have"), group_names(&g[CAPPED]),
            group_remedy(&g[CAPPED]));
    if (g[BELOW_DEFAULT].n)
        strbuf_printf(&f->notes,
                      "%d %s fewer replicas than the %d that a new topic gets (%s): add replicas " BY_ALTERING
                      " %d.\n",
                      g[BELOW_DEFAULT].n, plural(g[BELOW_DEFAULT].n, "partition has", "partitions have"),
                      usual, group_names(&g[BELOW_DEFAULT]), usual);
    if (g[UNDER_MIN].n) tell_out_of_sync(x, UNDER_MIN, &g[UNDER_MIN], f);
    if (g[LAGGING].n) tell_out_of_sync(x, LAGGING, &g[LAGGING], f);
    if (g[NO_SPARE].n)
        say(f, PROBLEM_FEW_REPLICAS,
            "%d %s only as many replicas as min.insync.replicas, so %s writes with acks=all while one broker "
            "is down (%s): add replicas " BY_ALTERING ", or lower the setting with %s.",
            g[NO_SPARE].n, plural(g[NO_SPARE].n, "partition has", "partitions have"),
            plural(g[NO_SPARE].n, "it rejects", "they reject"), group_names(&g[NO_SPARE]),
            group_remedy(&g[NO_SPARE]));
    for (int i = 0; i < TROUBLES_N; i++) group_fini(&g[i]);
}

/* ---- nodes ---- */
static void judge_brokers(const struct exam *x, struct findings *f)
{
    for (int32_t i = 0; i < x->cluster->brokers_n; i++) {
        int32_t id = x->cluster->brokers[i].broker_id;
        if (x->cluster->brokers[i].is_fenced)
            say(f, PROBLEM_FENCED,
                "Broker %d is fenced because the controller gets no heartbeats from it: start it again, or, "
                "if it is gone for good, move its partitions with moldau drain --broker %d and then "
                "unregister it with `moldau cluster unregister --bootstrap-server %s --id %d`.",
                id, id, x->bootstrap, id);
    }
    for (int32_t i = 0; i < x->brokers_n; i++)
        if (x->brokers[i].silent)
            say(f, PROBLEM_UNREACHABLE,
                "Broker %d does not respond (%s): check that its address is reachable from here, and read "
                "its log.",
                x->brokers[i].id, x->brokers[i].silent);
}

/* A controller with a new disk has a new directory id, and follows the quorum without a vote. */
static bool has_new_disk(const struct exam *x, const voter *v)
{
    const struct kp_describe_quorum_response_partition_data *p = x->quorum->topics[0].partitions;
    for (int32_t i = 0; i < p->observers_n && !uuid_is_zero(v->replica_directory_id); i++)
        if (p->observers[i].replica_id == v->replica_id &&
            !uuid_eq(p->observers[i].replica_directory_id, v->replica_directory_id) &&
            p->observers[i].last_fetch_timestamp > v->last_fetch_timestamp)
            return true;
    return false;
}

static void judge_voter(const struct exam *x, const voter *leader, const voter *v, struct findings *f)
{
    if (v != leader && has_new_disk(x, v)) {
        char old[UUID_TEXT_BYTES];
        uuid_format(v->replica_directory_id, old);
        say(f, PROBLEM_NO_VOTE,
            "Controller %d runs with a new metadata directory and has no vote: run moldau metadata-quorum "
            "--bootstrap-server %s replace-controller --node-config with its properties file, or remove the "
            "old voter with "
            "`moldau metadata-quorum --bootstrap-server %s remove-controller --controller-id %d "
            "--controller-directory-id=%s`, and then add the new one " BY_ADDING ".",
            v->replica_id, x->bootstrap, x->bootstrap, v->replica_id, old);
        return;
    }
    int64_t behind_ms = leader->last_caught_up_timestamp - v->last_caught_up_timestamp;
    if (v == leader || (v->last_caught_up_timestamp >= 0 && behind_ms <= LAG_MS)) return;
    if (v->last_caught_up_timestamp < 0)
        say(f, PROBLEM_VOTER_BEHIND,
            "Controller %d has not fetched since controller %d became leader: check that it is running, and "
            "read its log.",
            v->replica_id, leader->replica_id);
    else
        say(f, PROBLEM_VOTER_BEHIND,
            "Controller %d is %lld s behind on the metadata log: check that it is running, and read its log.",
            v->replica_id, (long long)(behind_ms / 1000));
}

/* The leader has always caught up with itself: that time is its clock's. */
static void judge_clock(const struct exam *x, const voter *leader, struct findings *f)
{
    int64_t at = leader->last_caught_up_timestamp;
    int64_t ahead_ms = at > x->answered_ms ? at - x->answered_ms : at < x->asked_ms ? at - x->asked_ms : 0;
    if (at <= 0 || (ahead_ms <= SKEW_MS && ahead_ms >= -SKEW_MS)) return;
    say(f, PROBLEM_CLOCK,
        "The clock of controller %d is %lld s %s that of this machine: synchronize both with chrony or "
        "another NTP client, since timestamps, retention and logins depend on them.",
        leader->replica_id, (long long)(llabs(ahead_ms) / 1000), ahead_ms > 0 ? "ahead of" : "behind");
}

static void judge_quorum(const struct exam *x, struct findings *f)
{
    if (!x->has_quorum) return;
    if (!x->quorum) {
        say(f, PROBLEM_NO_CONTROLLER,
            "The controllers have no leader, so nothing can be created, changed or elected: start those "
            "that are down until more than half of the voters run and reach each other. If they are lost "
            "for good or have all moved, use moldau storage recover-quorum.");
        return;
    }
    const struct kp_describe_quorum_response_partition_data *p = x->quorum->topics[0].partitions;
    const voter *leader = NULL;
    for (int32_t i = 0; i < p->current_voters_n; i++)
        if (p->current_voters[i].replica_id == p->leader_id) leader = &p->current_voters[i];
    for (int32_t i = 0; leader && i < p->current_voters_n; i++)
        judge_voter(x, leader, &p->current_voters[i], f);
    if (leader) judge_clock(x, leader, f);
    for (int32_t i = 0; i < p->observers_n && p->current_voters_n == 1; i++)
        if (p->observers[i].lacks_vote)
            say(f, PROBLEM_NO_VOTE,
                "Controller %d has no vote, so the quorum depends on a single node: add it " BY_ADDING ".",
                p->observers[i].replica_id);
    if (p->current_voters_n == 2)
        strbuf_add_cstr(&f->notes,
                        "The quorum has two voters, so it stops if either fails: add a third " BY_ADDING
                        ".\n");
}

static void judge_disks(const struct exam *x, struct findings *f)
{
    for (int32_t i = 0; i < x->brokers_n; i++)
        for (int32_t d = 0; x->brokers[i].dirs && d < x->brokers[i].dirs->results_n; d++) {
            const struct kp_describe_log_dirs_response_result *r = &x->brokers[i].dirs->results[d];
            if (r->error_code == KERR_KAFKA_STORAGE_ERROR)
                say(f, PROBLEM_DISK_OFFLINE,
                    "The log directory %.*s of broker %d is offline: repair or replace its disk and restart "
                    "the broker.",
                    TEXT(r->log_dir), x->brokers[i].id);
            if (r->error_code || r->total_bytes <= 0 || r->usable_bytes < 0) continue;
            int64_t used = 100 - (int64_t)((double)min_i64(r->usable_bytes, r->total_bytes) * 100 /
                                           (double)r->total_bytes);
            if (used >= FULL_PERCENT)
                say(f, PROBLEM_DISK_FULL,
                    "The disk of %.*s at broker %d is %lld %% full: free some space, lower retention.ms and "
                    "retention.bytes of large topics, or move partitions " BY_BALANCING ".",
                    TEXT(r->log_dir), x->brokers[i].id, (long long)used);
        }
}

static void judge_connections(const struct exam *x, struct findings *f)
{
    for (int32_t i = 0; i < x->brokers_n; i++)
        for (int32_t k = 0; x->brokers[i].dirs && k < x->brokers[i].dirs->full_listeners_n; k++) {
            struct strbuf listener = {0}, limit = {0};
            text_add_printable(&listener, x->brokers[i].dirs->full_listeners[k].listener);
            text_add_printable(&limit, x->brokers[i].dirs->full_listeners[k].limit);
            say(f, PROBLEM_CONNECTIONS,
                "Listener %s of broker %d had no room for new connections in the last minute: raise %s, or "
                "stop the clients that hold too many.",
                strbuf_cstr(&listener), x->brokers[i].id, strbuf_cstr(&limit));
            strbuf_fini(&listener);
            strbuf_fini(&limit);
        }
}

/* ---- early warnings, which only moldau's brokers give ---- */
void doctor_duration_add(struct strbuf *b, int64_t ms)
{
    int64_t minutes = max_i64(ms / 60000, 1), n = minutes >= 2880  ? minutes / 1440
                                                  : minutes >= 120 ? minutes / 60
                                                                   : minutes;
    strbuf_printf(b, "%lld %s", (long long)n,
                  minutes >= 2880  ? "days"
                  : minutes >= 120 ? "hours"
                  : n > 1          ? "minutes"
                                   : "minute");
}

static void warn_of_certificate(const struct exam *x, int32_t broker,
                                const struct kp_describe_log_dirs_response_certificate *c,
                                struct strbuf *notes)
{
    if (c->expiry_ms < 0 || c->expiry_ms > x->answered_ms + EXPIRES_SOON_MS) return;
    strbuf_printf(notes, "The %s of listener ",
                  c->is_issuer ? "trusted certificate authority" : "certificate");
    text_add_printable(notes, c->listener);
    strbuf_printf(notes, " at broker %d %s", broker,
                  c->expiry_ms > x->answered_ms ? "expires in " : "has expired");
    if (c->expiry_ms > x->answered_ms) doctor_duration_add(notes, c->expiry_ms - x->answered_ms);
    strbuf_printf(notes, ": replace it in the %s store, which the broker reloads by itself.\n",
                  c->is_issuer ? "trust" : "key");
}

static void warn_early(const struct exam *x, const struct exam_broker *b, struct strbuf *notes)
{
    if (b->dirs->unready.n) {
        strbuf_printf(notes, "Broker %d responds, but reports that it is not ready (", b->id);
        text_add_printable(notes, b->dirs->unready);
        strbuf_add_cstr(notes, "): read its log.\n");
    }
    for (int32_t i = 0; i < b->dirs->certificates_n; i++)
        warn_of_certificate(x, b->id, &b->dirs->certificates[i], notes);
    for (int32_t i = 0; i < b->dirs->results_n; i++) {
        const struct kp_describe_log_dirs_response_result *r = &b->dirs->results[i];
        if (r->full_in_ms < 0 || r->full_in_ms > FULL_SOON_MS) continue;
        strbuf_printf(notes, "The disk of %.*s at broker %d will be full in about ", TEXT(r->log_dir), b->id);
        doctor_duration_add(notes, r->full_in_ms);
        strbuf_add_cstr(notes, " at the present rate: find the writers with moldau top, lower retention.ms "
                               "and retention.bytes of large topics, or move partitions " BY_BALANCING ".\n");
    }
}

/* The broker that has run longest has seen the most. */
static void warn_of_restarts(const struct exam *x, int32_t id, struct strbuf *notes)
{
    int64_t most = 0;
    for (int32_t i = 0; i < x->brokers_n; i++)
        for (int32_t k = 0; x->brokers[i].dirs && k < x->brokers[i].dirs->restarts_n; k++)
            if (x->brokers[i].dirs->restarts[k].broker_id == id)
                most = max_i64(most, x->brokers[i].dirs->restarts[k].count);
    if (most)
        strbuf_printf(notes,
                      "Broker %d has restarted %lld times in half an hour: if that was not intended, search "
                      "its log for \"crash\", and report it with moldau doctor --bundle.\n",
                      id, (long long)most);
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
        say(f, PROBLEM_VERSIONS,
            "The version on %s is older than on the other nodes: finish the upgrade there, and then raise "
            "the features with moldau features upgrade.",
            strbuf_cstr(&who));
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
            say(f, PROBLEM_FEW_REPLICAS,
                "The internal topic %.*s has partitions with %d %s, so its data would be lost with %s: "
                "add replicas " BY_ALTERING " %d.",
                TEXT(m->name), least, plural(least, "replica", "replicas"),
                plural(least, "its broker", "their brokers"), wanted);
    }
}

/* Uneven: one broker leads twice its share, or one leads nothing. Where a few are led by another one than the
 * first replica, auto.leader.rebalance.enable looks after it. */
static bool is_uneven(const struct exam *x, const int *leads, int all, int32_t *most)
{
    int least = all, n = 0;
    *most = 0;
    for (int32_t i = 0; i < x->brokers_n; i++) {
        const struct kp_describe_log_dirs_response *dirs = x->brokers[i].dirs;
        bool drained = !leads[i] && dirs && dirs->results_n;
        for (int32_t k = 0; drained && k < dirs->results_n; k++) drained = dirs->results[k].is_cordoned;
        if (drained) continue;
        n++;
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
    bool uneven = is_uneven(x, leads, all, &most);
    if (uneven && elsewhere)
        say(f, PROBLEM_UNEVEN,
            "Broker %d leads %d of %d partitions, and %d are not led by their preferred replica, though it "
            "is in sync: restore the preferred leaders with `moldau leader-election --bootstrap-server %s "
            "--election-type preferred --all-topic-partitions`.",
            x->brokers[most].id, leads[most], all, elsewhere, x->bootstrap);
    else if (uneven)
        say(f, PROBLEM_UNEVEN,
            "Broker %d leads %d of %d partitions, and they are unevenly spread: move some " BY_BALANCING ".",
            x->brokers[most].id, leads[most], all);
    free(leads);
}

void doctor_judge(const struct exam *x, struct findings *out)
{
    judge_quorum(x, out);
    judge_partitions(x, out);
    judge_brokers(x, out);
    judge_disks(x, out);
    judge_connections(x, out);
    judge_versions(x, out);
    judge_internal(x, out);
    judge_leaders(x, out);
    for (int32_t i = 0; i < x->brokers_n; i++)
        if (x->brokers[i].dirs) warn_early(x, &x->brokers[i], &out->notes);
    for (int32_t i = 0; i < x->cluster->brokers_n; i++)
        warn_of_restarts(x, x->cluster->brokers[i].broker_id, &out->notes);
}
