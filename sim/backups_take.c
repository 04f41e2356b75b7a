/* Two processes back up one history into one store, in the order of copies/copy.c. Any request may be lost,
 * duplicated or be the last of its process, and while one process waits for a request, the other may take a
 * whole backup and expire points. */
#include "backups_int.h"
#include "backup/upkeep.h"
#include "backup/writer.h"
#include "base/grow.h"
#include "base/logline.h"
#include "store/store_memory.h"

#include <stdlib.h>

#define RUNS 30

struct process {
    struct backup_writer writer;
    struct arena arena;
    bool open, crashed;
    struct taken state;
};
struct trial {
    const struct history *history;
    struct store *store;
    struct process processes[2], *running; /* running is NULL while restores are checked */
    int64_t now_ms;
    uint32_t lost, duplicated, crash, stall; /* chances in a million for each request */
    bool may_stall, changes;                 /* changes: streams are replaced, and topics omitted */
    int64_t keep_ms;                         /* -1: nothing expires */
    int64_t oldest_step;                     /* earlier points have expired */
    struct taken *points;
    int points_n, points_cap;
    struct strbuf why;
};

/* ---- the source ---- */
static int64_t log_end_at(const struct history_log *log, int64_t at_ms)
{
    int n = log->n;
    while (n && log->v[n - 1].at_ms > at_ms) n--;
    return n ? log->v[n - 1].head.last_offset + 1 : 0;
}

/* As after DeleteRecords, it may lie inside a batch. */
static int64_t log_start_at(const struct history_log *log, int64_t at_ms)
{
    return log->retention_ms ? max_i64(log_end_at(log, at_ms - log->retention_ms) - 1, 0) : 0;
}

static int64_t pause_draw(const struct trial *t)
{
    return 1 + (int64_t)world_below((uint64_t)(t->history->last_ms - t->history->first_ms) * 2 / RUNS + 1);
}

/* ---- one run ---- */
static int state_open(struct process *p, struct strbuf *why)
{
    struct kp_backup_point point;
    int rc = backup_writer_open(&p->writer, &p->arena, &point, why);
    p->state = (struct taken){0};
    for (int32_t i = 0; rc == 0 && i < point.topics_n; i++) {
        size_t topic = (size_t)(point.topics[i].name.p[0] - 'a');
        memcpy(&p->state.logs[topic * HISTORY_TOPIC_LOGS], point.topics[i].partitions,
               HISTORY_TOPIC_LOGS * sizeof *p->state.logs);
    }
    arena_reset(&p->arena);
    return rc;
}

static int state_commit(struct trial *t, struct process *p, bool finished)
{
    struct kp_backup_point_topic topics[HISTORY_TOPICS_MAX];
    struct kp_backup_point point = {
        .cluster_id = KP_EMPTY, .time_ms = p->state.entry.time_ms, .topics = topics, .knows_origins = true};
    for (int i = 0; i < t->history->logs_n; i += HISTORY_TOPIC_LOGS)
        if (p->state.logs[i].stream)
            topics[point.topics_n++] =
                (struct kp_backup_point_topic){.name = history_topic_name(i / HISTORY_TOPIC_LOGS),
                                               .replication_factor = 1,
                                               .partitions = &p->state.logs[i],
                                               .partitions_n = HISTORY_TOPIC_LOGS};
    int at = t->points_n;
    p->state.entry.step = p->writer.step;
    if (finished) {
        t->points = grown(t->points, t->points_n, &t->points_cap, sizeof *t->points);
        t->points[t->points_n++] = p->state;
    }
    int rc = backup_writer_commit(&p->writer, &point, finished, &t->why);
    if (finished) t->points[at].acknowledged = rc == 0;
    return rc;
}

static void streams_prepare(struct trial *t, struct process *p)
{
    bool omitted = false;
    for (int i = 0; i < t->history->logs_n; i++) {
        struct kp_backup_point_partition *x = &p->state.logs[i];
        int64_t start = log_start_at(&t->history->logs[i], t->now_ms);
        if (i && i % HISTORY_TOPIC_LOGS == 0) omitted = t->changes && world_below(12) == 0;
        if (!x->stream || (t->changes && world_below(25) == 0))
            backup_stream_start(&p->writer, x, start, t->now_ms);
        backup_stream_trim(x, start);
        if (omitted) x->stream = 0;
    }
}

static int fetch_add(struct trial *t, struct process *p, int i, int64_t limit)
{
    const struct history_log *log = &t->history->logs[i];
    struct kp_backup_point_partition *x = &p->state.logs[i];
    struct strbuf batches = {0};
    int k = history_find(log, x->copied_offset);
    for (uint64_t n = 1 + world_below(30); n && k < log->n && log->v[k].head.base_offset < limit; n--, k++) {
        strbuf_add_slice(&batches, log->v[k].bytes);
        ASSERT(batches.s);
        batch_set_leader_epoch((uint8_t *)batches.s + batches.n - log->v[k].bytes.n, stream_epoch(x->stream));
    }
    int rc = backup_writer_add(&p->writer, x, strbuf_slice(&batches), &t->why);
    strbuf_fini(&batches);
    if (rc == 0 && world_below(3) == 0) rc = backup_writer_end_pack(&p->writer, &t->why);
    return rc == 0 && world_below(10) == 0 ? state_commit(t, p, false) : rc;
}

/* Copies up to the ends that the partitions have now. Leaders report them at slightly different times.
 * Sets *listed_ms to the last of these. */
static int logs_copy(struct trial *t, struct process *p, int64_t *limits, int64_t *listed_ms)
{
    int n = t->history->logs_n, rc = 0;
    for (int i = 0; i < n; i++)
        limits[i] = log_end_at(&t->history->logs[i], t->now_ms + (int64_t)world_below(3));
    *listed_ms = t->now_ms += 2;
    for (bool more = true; rc == 0 && more;) {
        more = false;
        for (int i = 0; rc == 0 && i < n; i++) {
            if (!p->state.logs[i].stream || p->state.logs[i].copied_offset >= limits[i]) continue;
            rc = fetch_add(t, p, i, limits[i]);
            more = true;
        }
    }
    return rc;
}

static int point_take(struct trial *t, struct process *p)
{
    const struct history *h = t->history;
    int64_t limits[HISTORY_LOGS_MAX] = {0}, listed_ms;
    int rc = p->open ? 0 : state_open(p, &t->why);
    if (rc) return rc;
    p->state.entry.time_ms = t->now_ms;
    streams_prepare(t, p);
    if ((rc = logs_copy(t, p, limits, &listed_ms)) != 0) return rc;
    for (int i = 0; i < h->logs_n; i++) p->state.logs[i].end_offset = limits[i];
    for (const struct history_txn *x = h->txns; x < h->txns + h->txns_n; x++)
        if (x->committed && x->ending_ms <= listed_ms) t->now_ms = max_i64(t->now_ms, x->ended_ms);
    rc = logs_copy(t, p, limits, &listed_ms);
    return rc ? rc : state_commit(t, p, true);
}

/* Gives up the points before the oldest one that is needed from since_ms on. */
static void oldest_advance(struct trial *t, int64_t since_ms)
{
    struct backup_catalog c = {0};
    struct process *running = t->running;
    t->running = NULL;
    ASSERT(backup_catalog_read(t->store, &c, &t->why) == 0);
    t->running = running;
    for (size_t i = 0; i < c.points_n && (!i || c.points[i].time_ms <= since_ms); i++)
        t->oldest_step = max_i64(t->oldest_step, c.points[i].step);
    backup_catalog_fini(&c);
}

static int points_expire(struct trial *t)
{
    struct backup_tally deleted = {0};
    int64_t since_ms = t->now_ms - t->keep_ms;
    oldest_advance(t, since_ms);
    return backup_expire(t->store, since_ms, &deleted, &t->why);
}

static int process_run(struct trial *t, struct process *p)
{
    struct process *waiting = t->running;
    t->running = p;
    t->now_ms += pause_draw(t);
    strbuf_reset(&t->why);
    int rc = point_take(t, p);
    if (rc == 0 && t->keep_ms >= 0) rc = points_expire(t);
    logline(LOG_INFO, "sim", "backup process %d, step %lld: %s", (int)(p - t->processes),
            (long long)p->state.entry.step, rc ? strbuf_cstr(&t->why) : "done");
    p->open = rc == 0 && world_below(3);
    p->crashed = false;
    if (!p->open) backup_writer_close(&p->writer);
    t->running = waiting;
    if (waiting) strbuf_reset(&t->why);
    return rc;
}

static enum store_fault fault_draw(void *arg, const char *key)
{
    struct trial *t = arg;
    struct process *p = t->running;
    (void)key;
    if (!p) return STORE_FAULT_NONE;
    if (t->may_stall && world_chance(t->stall)) {
        t->may_stall = false;
        process_run(t, &t->processes[p == t->processes]);
    }
    if (p->crashed) return STORE_FAULT_REFUSED;
    p->crashed = world_chance(t->crash);
    if (p->crashed || world_chance(t->lost))
        return world_below(2) ? STORE_FAULT_REQUEST_LOST : STORE_FAULT_RESPONSE_LOST;
    return world_chance(t->duplicated) ? STORE_FAULT_DUPLICATED : STORE_FAULT_NONE;
}

/* ---- checks ---- */
static const struct taken *point_find(const struct trial *t, struct backup_entry e)
{
    for (const struct taken *x = t->points; x < t->points + t->points_n; x++)
        if (x->entry.step == e.step && x->entry.time_ms == e.time_ms) return x;
    ASSERT(false);
}

static void finding_fail(void *arg, const char *finding)
{
    (void)arg;
    world_fail("verifying a backup: %s", finding);
}

static void points_check_listed(const struct trial *t, const struct backup_catalog *c)
{
    for (const struct taken *x = t->points; x < t->points + t->points_n; x++) {
        size_t i = 0;
        while (i < c->points_n && c->points[i].step != x->entry.step) i++;
        if (x->acknowledged && x->entry.step >= t->oldest_step &&
            (i == c->points_n || c->points[i].time_ms != x->entry.time_ms))
            world_fail("point %lld of a backup is gone", (long long)x->entry.step);
    }
}

/* Checks the newest point, and one in `sparseness` of the others. A process that stalls before it stores its
 * point may store one that has expired by then. */
static void store_check(struct trial *t, uint64_t sparseness)
{
    struct backup_catalog c = {0};
    struct backup_tally read = {0};
    const struct taken *before = NULL;
    ASSERT(backup_catalog_read(t->store, &c, &t->why) == 0);
    points_check_listed(t, &c);
    for (size_t i = 0; i < c.points_n && !world.failed; i++) {
        if (c.points[i].step < t->oldest_step) continue;
        const struct taken *x = point_find(t, c.points[i]);
        int64_t from_ms = before ? before->entry.time_ms : t->history->first_ms,
                between_ms = x->entry.time_ms - from_ms - 1;
        if (i + 1 == c.points_n || world_below(sparseness) == 0) {
            backups_check(t->history, t->store, x, NULL, 0);
            for (int n = 0; n < 2 && between_ms > 0 && (before || !i); n++)
                backups_check(t->history, t->store, before, x,
                              from_ms + 1 + (int64_t)world_below((uint64_t)between_ms));
        }
        before = x;
    }
    strbuf_reset(&t->why);
    if (c.points_n && c.points[0].step >= t->oldest_step && world_below(sparseness) == 0 &&
        backup_verify(t->store, finding_fail, NULL, &read, &t->why))
        finding_fail(NULL, strbuf_cstr(&t->why));
    backup_catalog_fini(&c);
}

static uint32_t chance_draw(uint32_t most)
{
    return world_below(3) ? (uint32_t)world_below(most) : 0;
}

void backups_take(const struct history *h)
{
    struct trial t = {.history = h, .now_ms = h->first_ms};
    t.store = store_memory_open(fault_draw, &t);
    t.lost = chance_draw(300000);
    t.duplicated = chance_draw(200000);
    t.crash = chance_draw(40000);
    t.stall = chance_draw(50000);
    t.changes = world_below(2);
    t.keep_ms = world_below(3) ? pause_draw(&t) * (int64_t)world_below(6) : -1;
    for (int i = 0; i < 2; i++)
        t.processes[i].writer =
            (struct backup_writer){.store = t.store, .pack_bytes = 200 + world_below(8000)};
    for (int i = 0, who = 0; i < RUNS && !world.failed; i++) {
        /* A process keeps its turn for a while, so that the points that the other one knows can expire. */
        if (t.stall && world_below(3) == 0) who = !who;
        t.may_stall = true;
        process_run(&t, &t.processes[who]);
        store_check(&t, 10);
    }
    /* Without faults, a new process must succeed. */
    t.lost = t.duplicated = t.crash = t.stall = 0;
    backup_writer_close(&t.processes[0].writer);
    t.processes[0].open = false;
    if (process_run(&t, t.processes)) world_fail("a backup fails without faults: %s", strbuf_cstr(&t.why));
    store_check(&t, 1);
    for (int i = 0; i < 2; i++) {
        backup_writer_close(&t.processes[i].writer);
        arena_fini(&t.processes[i].arena);
    }
    store_close(t.store);
    strbuf_fini(&t.why);
    free(t.points);
}
