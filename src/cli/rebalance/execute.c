/* Carries out moves, a few for each broker at a time, by polling the cluster.
 *
 *   WAITING --tasks_choose--> CHOSEN --tasks_start--> RUNNING --task_review--> DONE
 *                               \--somebody else changed the partition--> SKIPPED
 *
 * 1. A move starts only if enough replicas stay in sync afterwards (task_is_safe). The controller removes the
 *    old replicas only when the new ones are in sync.
 * 2. A poll may fail, or find a move that cannot go on, for the job's patience. Then the run fails. */
#include "rebalance/rebalance_int.h"
#include "base/backoff.h"
#include "kp/describe_cluster.h"
#include "kp/describe_log_dirs.h"
#include "kp/list_partition_reassignments.h"
#include "os/blocking.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define POLL_MS_MIN 20
#define POLL_MS_MAX 500
#define ACTIVE_MAX                                                                                           \
    500 /* keeps a topic's list of throttled replicas within the limit of a setting's value                  \
         */
#define REQUESTS_MAX 5
#define TERMINAL_PROGRESS_MS 500
#define LOG_PROGRESS_MS 5000

/* A replica that is filled on a new broker or in a new directory. */
struct copy {
    struct balance_replica to; /* dir is -1 if any will do */
    bool new_broker;
    int32_t dir, future_dir; /* as last seen; -1: none */
    int64_t bytes;           /* so far */
    int requests;            /* to move it between directories; a broker gives up a copy that fails */
};
struct task {
    struct balance_move move;
    enum { WAITING, CHOSEN, RUNNING, DONE, SKIPPED } state;
    bool reassigns; /* the brokers or their order change, not only directories */
    struct copy *copies;
    int32_t copies_n;
    bool listed;                                       /* as a reassignment, in this poll */
    const struct kp_metadata_response_partition *seen; /* in this poll; NULL: it does not exist */
    bool rests;                                        /* its copies did not grow in the last poll */
    int64_t bytes;
    char fault[60];     /* that its leader or a destination reports in this poll */
    int64_t stalled_ms; /* since when it cannot go on; 0: it can */
};
struct run {
    struct job *job;
    struct survey *survey;
    struct arena arena;
    bool own; /* this run starts the moves, as opposed to waiting for them */
    struct task *tasks, **by_partition;
    int32_t tasks_n, ended_n, skipped_n;
    struct balance_move *batch; /* room for all tasks */
    bool *live;                 /* for each broker */
    int32_t *busy;              /* likewise: the copies to or from it */
    bool fatal;
    int64_t began_ms, shown_ms, bytes, first_bytes;
};

static void run_init(struct run *r, struct job *j, int32_t n, bool own)
{
    const struct balance_cluster *c = &j->survey.cluster;
    *r = (struct run){.job = j,
                      .survey = &j->survey,
                      .own = own,
                      .began_ms = os_now_mono_ms(),
                      .first_bytes = own ? 0 : -1};
    r->shown_ms = r->began_ms;
    arena_init(&r->arena);
    r->tasks = arena_zalloc(&r->arena, (size_t)n, sizeof *r->tasks);
    r->batch = arena_zalloc(&r->arena, (size_t)n, sizeof *r->batch);
    r->by_partition = arena_zalloc(&r->arena, (size_t)c->partitions_n, sizeof(struct task *));
    r->live = arena_zalloc(&r->arena, (size_t)c->brokers_n, sizeof *r->live);
    r->busy = arena_zalloc(&r->arena, (size_t)c->brokers_n, sizeof *r->busy);
}

static struct task *task_add(struct run *r, struct balance_move move)
{
    struct task *t = r->by_partition[move.partition] = &r->tasks[r->tasks_n++];
    *t = (struct task){.move = move, .state = r->own ? WAITING : RUNNING};
    t->copies = arena_zalloc(
        &r->arena, (size_t)move.replicas_n + (size_t)r->survey->partitions[move.partition].arriving_n,
        sizeof *t->copies);
    return t;
}

static const struct balance_partition *task_partition(const struct run *r, const struct task *t)
{
    return &r->survey->cluster.partitions[t->move.partition];
}

static void task_add_copy(struct run *r, struct task *t, struct balance_replica to, bool new_broker)
{
    t->copies[t->copies_n++] = (struct copy){to, new_broker, -1, -1, 0, 0};
    r->bytes += task_partition(r, t)->bytes;
}

static void tasks_of_plan(struct run *r, const struct balance_plan *plan)
{
    for (const struct balance_move *m = plan->moves; m < plan->moves + plan->moves_n; m++) {
        struct task *t = task_add(r, *m);
        const struct balance_partition *p = task_partition(r, t);
        t->reassigns = m->replicas_n != p->replicas_n || m->replicas[0].broker != p->replicas[0].broker;
        for (const struct balance_replica *to = m->replicas; to < m->replicas + m->replicas_n; to++) {
            const struct balance_replica *was = balance_find(p->replicas, p->replicas_n, to->broker);
            t->reassigns |= !was;
            if (!was || was->dir != to->dir) task_add_copy(r, t, *to, !was);
        }
    }
}

/* broker -1: all moves under way. */
static void tasks_of_survey(struct run *r, int32_t broker)
{
    for (int32_t i = 0; i < r->survey->cluster.partitions_n; i++) {
        const struct balance_partition *p = &r->survey->cluster.partitions[i];
        const struct survey_partition *more = &r->survey->partitions[i];
        if (!more->arriving || (broker >= 0 && !balance_find(more->arriving, more->arriving_n, broker)))
            continue;
        struct task *t = task_add(r, (struct balance_move){i, p->replicas, p->replicas_n, 0});
        t->reassigns = true;
        for (int32_t k = 0; k < more->arriving_n; k++)
            task_add_copy(r, t, more->arriving[k], more->arriving[k].dir < 0);
    }
}

static bool task_is_active(const struct task *t)
{
    return t->state == CHOSEN || t->state == RUNNING;
}

static struct task *task_find(const struct run *r, struct slice topic, int32_t index)
{
    int32_t p = survey_partition(r->survey, topic, index);
    return p >= 0 && r->by_partition[p] && task_is_active(r->by_partition[p]) ? r->by_partition[p] : NULL;
}

/* ---- choosing ---- */
/* Adds n to the load of the task's brokers, and returns the highest load among them. */
static int32_t task_occupy(struct run *r, const struct task *t, int32_t n)
{
    int32_t leader = r->survey->partitions[t->move.partition].leader, most = 0;
    for (const struct copy *c = t->copies; c < t->copies + t->copies_n; c++) {
        most = (int32_t)max_i64(most, r->busy[c->to.broker] += n);
        if (c->new_broker && leader >= 0) most = (int32_t)max_i64(most, r->busy[leader] += n);
    }
    return most;
}

static void tasks_choose(struct run *r)
{
    int32_t active = 0;
    memset(r->busy, 0, (size_t)r->survey->cluster.brokers_n * sizeof *r->busy);
    for (const struct task *t = r->tasks; t < r->tasks + r->tasks_n; t++) {
        if (!task_is_active(t)) continue;
        (void)task_occupy(r, t, 1);
        active++;
    }
    for (struct task *t = r->tasks; t < r->tasks + r->tasks_n && active < ACTIVE_MAX; t++) {
        if (t->state != WAITING || task_occupy(r, t, 0) >= BALANCE_MOVES_PER_BROKER) continue;
        (void)task_occupy(r, t, 1);
        t->state = CHOSEN;
        active++;
    }
}

/* ---- polling ---- */
static int poll_partitions(struct run *r)
{
    struct admin *a = r->job->admin;
    struct kp_describe_cluster_response cluster;
    struct kp_list_partition_reassignments_response moves;
    struct kp_metadata_response m;
    struct slice *topics = xcalloc((size_t)r->tasks_n + 1, sizeof *topics);
    int32_t topics_n = 0;
    for (struct task *t = r->tasks; t < r->tasks + r->tasks_n; t++) {
        struct slice topic = task_partition(r, t)->topic;
        t->listed = false;
        t->seen = NULL;
        if (task_is_active(t) && (!topics_n || !slice_eq(topics[topics_n - 1], topic)))
            topics[topics_n++] = topic;
    }
    caller_forget(&a->c);
    int rc = admin_cluster(a, false, &cluster);
    if (rc == 0) rc = admin_reassignments(a, &moves);
    if (rc == 0) rc = caller_metadata(&a->c, topics, topics_n, &m, &a->why);
    free(topics);
    if (rc) return admin_context(a, rc, "cannot follow the moves");
    memset(r->live, 0, (size_t)r->survey->cluster.brokers_n * sizeof *r->live);
    for (int32_t i = 0; i < cluster.brokers_n; i++) {
        int32_t b = survey_broker(r->survey, cluster.brokers[i].broker_id);
        if (b >= 0) r->live[b] = true;
    }
    for (int32_t i = 0; i < moves.topics_n; i++)
        for (int32_t k = 0; k < moves.topics[i].partitions_n; k++) {
            struct task *t =
                task_find(r, moves.topics[i].name, moves.topics[i].partitions[k].partition_index);
            if (t) t->listed = true;
        }
    for (const struct kp_metadata_response_topic *x = m.topics; x < m.topics + m.topics_n; x++) {
        if (x->error_code && x->error_code != KERR_UNKNOWN_TOPIC_OR_PARTITION)
            return admin_context(a, admin_fail_code(a, x->error_code, (struct slice){0}),
                                 "cannot describe topic %.*s", TEXT(x->name));
        for (int32_t k = 0; k < x->partitions_n; k++) {
            struct task *t = task_find(r, x->name, x->partitions[k].partition_index);
            if (t) t->seen = &x->partitions[k];
        }
    }
    return 0;
}

static void copy_see(struct copy *c, int32_t dir, const struct kp_describe_log_dirs_response_partition *in)
{
    *(in->is_future_key ? &c->future_dir : &c->dir) = dir;
    if (c->to.dir < 0 || c->to.dir == dir) c->bytes = max_i64(in->partition_size, 0);
}

static int poll_dirs(struct run *r, int32_t broker)
{
    struct kp_describe_log_dirs_response dirs;
    int32_t id = r->survey->cluster.brokers[broker].id;
    bool needed = false;
    for (const struct task *t = r->tasks; t < r->tasks + r->tasks_n; t++)
        for (struct copy *c = t->copies; t->state == RUNNING && c < t->copies + t->copies_n; c++) {
            needed |= t->rests && t->seen && t->seen->leader_id == id;
            if (c->to.broker != broker) continue;
            c->dir = c->future_dir = -1;
            needed = true;
        }
    if (!needed || !r->live[broker]) return 0;
    int rc = survey_log_dirs(r->job->admin, id, &dirs);
    for (int32_t i = 0; rc == 0 && i < dirs.replica_faults_n; i++) {
        const struct kp_describe_log_dirs_response_replica_fault *x = &dirs.replica_faults[i];
        struct task *t = task_find(r, x->name, x->partition_index);
        if (t && t->seen &&
            (t->seen->leader_id == id || balance_find(t->move.replicas, t->move.replicas_n, broker)))
            snprintf(t->fault, sizeof t->fault, "broker %d reports its replica as \"%.*s\"", id,
                     TEXT(x->reason));
    }
    for (int32_t d = 0; rc == 0 && d < dirs.results_n; d++) {
        const struct kp_describe_log_dirs_response_result *in = &dirs.results[d];
        int32_t dir = survey_dir(r->survey, broker, in->log_dir);
        for (int32_t i = 0; i < in->topics_n; i++)
            for (int32_t k = 0; k < in->topics[i].partitions_n; k++) {
                struct task *t =
                    task_find(r, in->topics[i].name, in->topics[i].partitions[k].partition_index);
                for (int32_t c = 0; t && c < t->copies_n; c++)
                    if (t->copies[c].to.broker == broker)
                        copy_see(&t->copies[c], dir, &in->topics[i].partitions[k]);
            }
    }
    return rc;
}

/* ---- reviewing ---- */
/* Returns how many of the ids are brokers of these replicas. */
static int32_t ids_among(const struct run *r, const int32_t *ids, int32_t n, const struct balance_replica *v,
                         int32_t v_n)
{
    int32_t found = 0;
    for (int32_t i = 0; i < n; i++) found += balance_find(v, v_n, survey_broker(r->survey, ids[i])) != NULL;
    return found;
}

static bool task_sees(const struct run *r, const struct task *t, const struct balance_replica *v, int32_t n)
{
    return t->seen->replica_nodes_n == n && ids_among(r, t->seen->replica_nodes, n, v, n) == n;
}

static bool task_is_safe(const struct run *r, const struct task *t)
{
    int32_t after =
        ids_among(r, t->seen->isr_nodes, t->seen->isr_nodes_n, t->move.replicas, t->move.replicas_n);
    for (int32_t i = 0; i < t->copies_n; i++) after += t->copies[i].new_broker;
    return after >= min_i64(r->survey->partitions[t->move.partition].min_isr, t->seen->isr_nodes_n);
}

/* Returns whether the task cannot go on, with the reason in why. */
static bool task_is_stalled(const struct run *r, const struct task *t, char why[static 120])
{
    for (const struct copy *c = t->copies; c < t->copies + t->copies_n; c++)
        if (!r->live[c->to.broker])
            return snprintf(why, 120, "broker %d is down", r->survey->cluster.brokers[c->to.broker].id);
    if (t->seen->leader_id < 0) return snprintf(why, 120, "it has no leader");
    if (t->state == CHOSEN && !task_is_safe(r, t))
        return snprintf(why, 120, "it would be left with fewer in-sync replicas than min.insync.replicas");
    if (t->state == CHOSEN) return false;
    if (t->rests && *t->fault) return snprintf(why, 120, "%s; see `moldau doctor`", t->fault);
    if (!t->listed && !task_sees(r, t, t->move.replicas, t->move.replicas_n))
        return snprintf(why, 120, "somebody else has cancelled or changed its reassignment");
    for (const struct balance_replica *x = t->move.replicas; x < t->move.replicas + t->move.replicas_n; x++)
        if (t->listed && t->move.replicas_n < task_partition(r, t)->replicas_n && !r->live[x->broker])
            return snprintf(why, 120, "broker %d is down", r->survey->cluster.brokers[x->broker].id);
    for (const struct copy *c = t->copies; c < t->copies + t->copies_n; c++)
        if (c->dir < 0 && r->survey->cluster.brokers[c->to.broker].dirs_n)
            return snprintf(why, 120, "broker %d cannot store it; see its log",
                            r->survey->cluster.brokers[c->to.broker].id);
    for (const struct copy *c = t->copies; c < t->copies + t->copies_n; c++)
        if (c->requests >= REQUESTS_MAX && c->future_dir < 0 && c->dir != c->to.dir)
            return snprintf(why, 120, "broker %d cannot copy it to another directory; see its log",
                            r->survey->cluster.brokers[c->to.broker].id);
    return false;
}

static void task_end(struct run *r, struct task *t, bool done)
{
    t->state = done ? DONE : SKIPPED;
    r->ended_n++;
    r->skipped_n += !done;
    if (!done) r->bytes -= task_partition(r, t)->bytes * t->copies_n;
}

static int task_review(struct run *r, struct task *t)
{
    const struct balance_partition *p = task_partition(r, t);
    bool placed = true;
    char why[120];
    if (!t->seen || (t->state == CHOSEN && (t->listed || !task_sees(r, t, p->replicas, p->replicas_n)))) {
        task_end(r, t, false);
        return 0;
    }
    for (struct copy *c = t->copies; t->state == RUNNING && c < t->copies + t->copies_n; c++) {
        if (c->to.dir < 0 || (c->future_dir < 0 && c->dir >= 0 && (c->dir == c->to.dir || !r->own))) continue;
        placed = false;
        bool request =
            r->own && r->live[c->to.broker] && c->future_dir != c->to.dir && c->requests < REQUESTS_MAX;
        int rc = request ? request_dir(r->job, t->move.partition, &c->to) : 0;
        if (rc) return rc;
        c->requests += request && c->dir >= 0;
    }
    if (t->state == RUNNING && placed && !t->listed &&
        (task_sees(r, t, t->move.replicas, t->move.replicas_n) || (!r->own && t->stalled_ms))) {
        task_end(r, t, true);
        return 0;
    }
    int64_t bytes = 0;
    for (int32_t i = 0; i < t->copies_n; i++) bytes += t->copies[i].bytes;
    t->rests = t->state == RUNNING && bytes == t->bytes;
    t->bytes = bytes;
    if (!task_is_stalled(r, t, why)) t->stalled_ms = 0;
    else if (!t->stalled_ms) t->stalled_ms = os_now_mono_ms();
    else if (os_now_mono_ms() - t->stalled_ms >= r->job->patience_ms) {
        r->fatal = true;
        return job_fail(r->job, "%.*s-%d has not been able to move for %lld s: %s", TEXT(p->topic), p->index,
                        (long long)(r->job->patience_ms / 1000), why);
    }
    return 0;
}

/* ---- starting and cancelling ---- */
static bool task_is_ready(const struct task *t)
{
    return t->state == CHOSEN && !t->stalled_ms;
}

/* Throttles the active copies of each topic that has a task about to start, or of every topic. */
static int tasks_throttle(struct run *r, bool all)
{
    int rc = 0;
    for (const struct task *t = r->tasks, *end = t + r->tasks_n; rc == 0 && t < end;) {
        struct slice topic = task_partition(r, t)->topic;
        int32_t n = 0;
        bool changed = all;
        for (; t < end && slice_eq(task_partition(r, t)->topic, topic); t++) {
            if (!t->copies_n || !task_is_active(t)) continue;
            r->batch[n++] = t->move;
            changed |= task_is_ready(t);
        }
        if (n && changed) rc = throttles_set(r->job, r->batch, n);
    }
    return rc;
}

static int tasks_start(struct run *r)
{
    int32_t n = 0;
    int rc = tasks_throttle(r, false);
    if (rc) return rc;
    for (struct task *t = r->tasks; t < r->tasks + r->tasks_n; t++) {
        if (!task_is_ready(t)) continue;
        /* Apache Kafka remembers the directory for a replica that it does not have yet. */
        for (const struct copy *c = t->copies; c < t->copies + t->copies_n; c++)
            if (c->new_broker && c->to.dir >= 0 && (rc = request_dir(r->job, t->move.partition, &c->to)) != 0)
                return rc;
        if (t->reassigns) r->batch[n++] = t->move;
    }
    /* A request that fails may still have started some, so they count as running either way. */
    for (struct task *t = r->tasks; t < r->tasks + r->tasks_n; t++)
        if (task_is_ready(t)) t->state = RUNNING;
    rc = request_moves(r->job, r->batch, n);
    r->fatal = rc != 0;
    return rc;
}

static int tasks_cancel(struct run *r, int32_t *cancelled)
{
    int32_t n = 0;
    *cancelled = 0;
    for (const struct task *t = r->tasks; t < r->tasks + r->tasks_n; t++) {
        if (t->state != RUNNING) continue;
        ++*cancelled;
        if (t->reassigns) r->batch[n++] = (struct balance_move){.partition = t->move.partition};
    }
    return request_moves(r->job, r->batch, n);
}

/* Cancels the copies between the directories of one broker. Those that have finished stay. */
static int broker_copies_cancel(struct run *r, int32_t broker)
{
    bool polled = false;
    for (const struct task *t = r->tasks; t < r->tasks + r->tasks_n; t++) {
        const struct balance_partition *p = task_partition(r, t);
        const struct balance_replica *was = balance_find(p->replicas, p->replicas_n, broker);
        for (const struct copy *c = t->copies; t->state == RUNNING && c < t->copies + t->copies_n; c++) {
            if (c->to.broker != broker || c->new_broker || !was || was->dir < 0) continue;
            r->live[broker] = true;
            int rc = polled ? 0 : poll_dirs(r, broker);
            polled = true;
            if (rc == 0 && c->future_dir >= 0) rc = request_dir(r->job, t->move.partition, was);
            /* Apache Kafka refuses while the old directory is cordoned. */
            if (rc == ERR_INVALID_REPLICA_ASSIGNMENT)
                return job_fail(r->job,
                                "cannot cancel the move of %.*s-%d out of a cordoned directory until "
                                "`moldau drain --broker %d --undo` has lifted the cordon",
                                TEXT(p->topic), p->index, r->survey->cluster.brokers[broker].id);
            if (rc) return rc;
        }
    }
    return 0;
}

/* Tries every broker, and reports the last failure. */
static int copies_cancel(struct run *r)
{
    const char *why = NULL;
    int rc = 0;
    for (int32_t b = 0; b < r->survey->cluster.brokers_n; b++) {
        int failed = broker_copies_cancel(r, b);
        if (!failed) continue;
        rc = failed;
        why = arena_printf(&r->arena, "%s", strbuf_cstr(&r->job->admin->why));
    }
    if (rc) (void)job_fail(r->job, "%s", why);
    return rc;
}

/* ---- the loop ---- */
static void progress_show(struct run *r, bool last)
{
    bool terminal = isatty(STDERR_FILENO);
    int64_t now = os_now_mono_ms(), copied = 0;
    char done[24], all[24], rate[24];
    for (const struct task *t = r->tasks; t < r->tasks + r->tasks_n; t++)
        for (int32_t i = 0; t->state != SKIPPED && i < t->copies_n; i++)
            copied += t->state == DONE ? task_partition(r, t)->bytes
                                       : min_i64(t->copies[i].bytes, task_partition(r, t)->bytes);
    if (r->first_bytes < 0) r->first_bytes = copied;
    if (!last && now - r->shown_ms < (terminal ? TERMINAL_PROGRESS_MS : LOG_PROGRESS_MS)) return;
    r->shown_ms = now;
    double per_s = (double)max_i64(copied - r->first_bytes, 0) * 1000 / (double)max_i64(now - r->began_ms, 1);
    fprintf(stderr, "%s%d of %d partitions done, %s of %s, %s/s", terminal ? "\r\033[K" : "",
            r->ended_n - r->skipped_n, r->tasks_n - r->skipped_n, show_bytes(done, copied),
            show_bytes(all, r->bytes), show_bytes(rate, (int64_t)per_s));
    if (!last && per_s < 1) fprintf(stderr, ", time left unknown");
    else if (!last) {
        long long left_s = (long long)((double)(r->bytes - copied) / per_s) + 1;
        fprintf(stderr, ", %lld:%02lld:%02lld left", left_s / 3600, left_s / 60 % 60, left_s % 60);
    }
    if (last || !terminal) fputc('\n', stderr);
}

static int run_poll(struct run *r)
{
    tasks_choose(r);
    int rc = poll_partitions(r);
    for (struct task *t = r->tasks; t < r->tasks + r->tasks_n; t++) *t->fault = 0;
    for (int32_t b = 0; rc == 0 && b < r->survey->cluster.brokers_n; b++) rc = poll_dirs(r, b);
    for (struct task *t = r->tasks; rc == 0 && t < r->tasks + r->tasks_n; t++)
        if (task_is_active(t)) rc = task_review(r, t);
    if (rc || job_interrupted()) return rc;
    for (int32_t b = 0; r->own && b < r->survey->cluster.brokers_n; b++) {
        if (!r->live[b] || !r->survey->brokers[b].live) continue;
        if (throttles_lost(r->job, b)) rc = tasks_throttle(r, true);
        break;
    }
    return rc ? rc : tasks_start(r);
}

static int run_loop(struct run *r)
{
    int64_t worked_ms = os_now_mono_ms(), pause_ms = POLL_MS_MIN;
    int rc = 0;
    while (r->ended_n < r->tasks_n) {
        int32_t ended = r->ended_n;
        rc = run_poll(r);
        if (job_interrupted()) rc = job_fail(r->job, "interrupted");
        if (rc == 0) worked_ms = os_now_mono_ms();
        else if (r->fatal || job_interrupted() || rc == ERR_CLUSTER_AUTHORIZATION_FAILED ||
                 rc == ERR_TOPIC_AUTHORIZATION_FAILED || os_now_mono_ms() - worked_ms >= r->job->patience_ms)
            break;
        progress_show(r, false);
        pause_ms = ended < r->ended_n ? POLL_MS_MIN : backoff_next_ms(pause_ms, POLL_MS_MIN, POLL_MS_MAX);
        if (r->ended_n < r->tasks_n) os_sleep_ms(pause_ms);
    }
    if (r->tasks_n) progress_show(r, true);
    return r->ended_n < r->tasks_n ? rc : 0;
}

int execute_wait(struct job *j)
{
    struct run r;
    run_init(&r, j, j->survey.moving_n, false);
    tasks_of_survey(&r, -1);
    /* Somebody else's throttle stays as it is. */
    int rc = j->survey.throttled_n && !j->survey.own_throttle ? 0 : tasks_throttle(&r, true);
    if (rc == 0) rc = run_loop(&r);
    arena_fini(&r.arena);
    return rc;
}

int execute_plan(struct job *j, int32_t *skipped)
{
    struct run r;
    run_init(&r, j, j->plan.moves_n, true);
    tasks_of_plan(&r, &j->plan);
    int rc = run_loop(&r);
    if (rc) {
        const char *why = arena_printf(&r.arena, "%s", strbuf_cstr(&j->admin->why));
        int32_t n;
        /* Moves that cannot be cancelled keep their throttle. Without the permission, none was started. */
        int failed = tasks_cancel(&r, &n);
        if (!failed) failed = copies_cancel(&r);
        if (failed == ERR_CLUSTER_AUTHORIZATION_FAILED && rc == failed) failed = n = 0;
        if (failed || throttles_remove(j))
            job_say(j, "Warning: %s. `moldau balance --cancel` cleans up.", strbuf_cstr(&j->admin->why));
        else if (n)
            job_say(j, "Cancelled %d unfinished move%s. Run the command again to go on.", n,
                    n == 1 ? "" : "s");
        (void)job_fail(j, "%s", why);
    }
    *skipped = r.skipped_n;
    arena_fini(&r.arena);
    return rc;
}

static bool tasks_show_arrivals(const struct run *r)
{
    for (const struct task *t = r->tasks; t < r->tasks + r->tasks_n; t++) {
        const struct survey_partition *more = &r->survey->partitions[t->move.partition];
        /* A move that finished just before its cancellation has lost the departing replicas instead. */
        for (const struct copy *c = t->copies; t->seen && c < t->copies + t->copies_n; c++)
            if (c->new_broker && more->departing_n &&
                ids_among(r, t->seen->replica_nodes, t->seen->replica_nodes_n, &c->to, 1) &&
                ids_among(r, t->seen->replica_nodes, t->seen->replica_nodes_n, more->departing,
                          more->departing_n))
                return true;
    }
    return false;
}

int execute_cancel(struct job *j, int32_t broker, int32_t *cancelled)
{
    struct run r;
    run_init(&r, j, j->survey.moving_n, false);
    tasks_of_survey(&r, broker);
    int rc = tasks_cancel(&r, cancelled);
    /* The drain of a broker goes on regardless, and waits for such a copy. */
    if (rc == 0 && (rc = copies_cancel(&r)) != 0 && broker >= 0) {
        job_say(j, "Warning: %s.", strbuf_cstr(&j->admin->why));
        rc = *cancelled = 0;
    }
    /* A plan from older metadata would take the old and the new replicas together for the replication factor.
     */
    for (int64_t until = os_now_mono_ms() + j->patience_ms; rc == 0 && r.tasks_n; os_sleep_ms(POLL_MS_MIN)) {
        if ((rc = poll_partitions(&r)) != 0 || !tasks_show_arrivals(&r)) break;
        if (os_now_mono_ms() >= until) rc = job_fail(j, "the brokers still show the cancelled moves");
    }
    arena_fini(&r.arena);
    return rc;
}
