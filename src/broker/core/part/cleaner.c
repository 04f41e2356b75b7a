/* The cleaner of a shard.
 *
 *   WAITING --timer, something dirty--> ASKED --turn_granted--> CLEANING: step -> slice on the pool
 *      ^                                                           |        ^             |
 *      +------------------------- finish --------------------------+        +- slice_done-+
 *
 * Invariants
 * 1. part and clean are set together, and only while this shard has a turn; part is pinned meanwhile.
 * 2. The job is out only between step and slice_done; the timer then is not armed. */
#include "part/cleaner.h"
#include "part/part_int.h"
#include "part/purge.h"
#include "part/snapshot.h"
#include "base/logline.h"
#include "log/inventory.h"
#include "log/txn_index.h"

#include <stdlib.h>

#define ROLL_PAUSE_MS_MAX 60000
#define IO_BYTES_MAX ((int64_t)8 << 20)
#define MAP_BYTES_MAX ((int64_t)INT32_MAX)
#define PAUSE_NS_MIN 1000000

static void look(struct cleaner *c);

static int turns(const struct cleaner *c)
{
    return (int)min_i64(c->conf.threads, CLEANINGS_MAX);
}

/* ---- turns: on shard 0, where not said otherwise ---- */
static void turn_granted(struct os_msg *m, void *owner); /* on the shard that asked */

static void lend(struct cleaner *zero)
{
    while (zero->lent < turns(zero) && !list_empty(&zero->waiting)) {
        struct cleaner *c = LIST_ENTRY(list_pop_front(&zero->waiting), struct cleaner, waiting_link);
        zero->lent++;
        c->ask.run = turn_granted;
        shard_send(zero->shard, c->shard->id, &c->ask);
    }
}

static void turn_asked(struct os_msg *m, void *owner)
{
    struct cleaner *c = CONTAINER_OF(m, struct cleaner, ask), *zero = c->of(owner);
    list_push_back(&zero->waiting, &c->waiting_link);
    lend(zero);
}

static void turn_returned(struct os_msg *m, void *owner)
{
    struct cleaner *zero = CONTAINER_OF(m, struct cleaner, back)->of(owner);
    zero->lent--;
    lend(zero);
}

static void ask(struct cleaner *c)
{
    if (c->asked) return;
    c->asked = true;
    c->ask.run = turn_asked;
    shard_send(c->shard, 0, &c->ask);
}

static void give_back(struct cleaner *c)
{
    c->has_turn = false;
    c->back.run = turn_returned;
    shard_send(c->shard, 0, &c->back);
}

/* ---- choosing ---- */
struct candidate {
    struct part *part;
    double ratio;
    int64_t first_dirty, upper;
};

/* Nothing from here on may be cleaned: not committed, not decided, too young, or not synced. After a
 * power loss, recovery would take the missing end of a segment for a gap that compaction left. */
static int64_t bound(const struct part *p, int64_t first_dirty, int64_t now_ms)
{
    const struct log *l = p->log;
    int64_t upper = min_i64(part_last_stable_offset(p), log_synced_offset(l)),
            lag = p->cfg.min_compaction_lag_ms;
    for (int i = 0; lag > 0 && i + 1 < log_segments_n(l) && log_segment(l, i)->base_offset < upper; i++) {
        if (log_segment(l, i + 1)->base_offset <= first_dirty ||
            log_seg_newest_time(log_segment(l, i), now_ms, false) <= now_ms - lag)
            continue;
        upper = min_i64(upper, log_segment(l, i)->base_offset);
    }
    return upper;
}

static bool examine(struct part *p, int64_t now_ms, struct candidate *x)
{
    struct log *l = p->log;
    int64_t clean_bytes, dirty_bytes, lag = p->cfg.max_compaction_lag_ms;
    bool due = false;
    if (!p->cfg.cleanup_compact || p->uncleanable || p->move || p->reader || p->files_wanted ||
        log_faulted(l))
        return false;
    if (log_findings(p->log)->disputed || p->health == REPLICA_OUTDATED)
        return false;                             /* new segments would hide what is missing */
    if (!log_aborts_are_written(l)) return false; /* a cleaning reads only the files */
    if (log_synced_offset(l) < log_active_segment(l)->base_offset) part_start_sync(p);
    bool known = p->clean_offset >= log_local_start_offset(l) && p->clean_offset <= log_end_offset(l);
    x->part = p;
    x->first_dirty = known ? p->clean_offset : log_local_start_offset(l);
    x->upper =
        log_clean_extent(l, x->first_dirty, bound(p, x->first_dirty, now_ms), &clean_bytes, &dirty_bytes);
    if (x->upper <= x->first_dirty || dirty_bytes == 0) return false;
    for (int i = 0;
         lag < INT64_MAX && !due && i + 1 < log_segments_n(l) && log_segment(l, i)->base_offset < x->upper;
         i++) {
        if (log_segment(l, i + 1)->base_offset <= x->first_dirty) continue;
        int64_t first = log_seg_first_time(log_segment(l, i));
        due = first > 0 && first < now_ms - lag;
    }
    x->ratio = (double)dirty_bytes / (double)(clean_bytes + dirty_bytes);
    return due || x->ratio > p->cfg.min_cleanable_dirty_ratio;
}

/* max.compaction.lag.ms also holds for records that no append ever moves out of the active segment. */
static void roll_if_due(struct part *p, int64_t now_ms)
{
    int64_t lag = p->cfg.max_compaction_lag_ms;
    struct log *l = p->log;
    if (!p->cfg.cleanup_compact || lag == INT64_MAX || p->uncleanable || log_faulted(l)) return;
    struct log_seg *s = log_active_segment(l);
    if (s->size == 0 || s->first_time_ms <= 0 || s->first_time_ms >= now_ms - lag) return;
    if (part_settle(p) == 0) (void)!part_roll(p, now_ms);
}

/* A log without room for its cleaning stays the dirtiest, and must not keep the others waiting. */
static bool comes_before(const struct candidate *a, const struct candidate *b)
{
    if (a->part->no_room_to_clean != b->part->no_room_to_clean) return b->part->no_room_to_clean;
    return a->ratio > b->ratio;
}

static bool choose(struct cleaner *c, int64_t now_ms, struct candidate *best)
{
    /* Records with old timestamps are due at once, and would keep the cleaner busy without a pause. */
    int64_t mono_ms = os_mono_ms(c->shard->os);
    bool rolls = mono_ms >= c->rolls_ms;
    if (rolls) c->rolls_ms = mono_ms + min_i64(c->conf.backoff_ms, ROLL_PAUSE_MS_MAX);
    best->part = NULL;
    c->dirtiest = 0;
    MAP_FOREACH(it, struct part, p, &c->parts->map)
    {
        struct candidate x = {0};
        if (rolls) roll_if_due(p, now_ms);
        if (examine(p, now_ms, &x) && (!best->part || comes_before(&x, best))) *best = x;
        if (x.ratio > c->dirtiest) c->dirtiest = x.ratio;
    }
    return best->part;
}

/* ---- one cleaning ---- */
static int by_id(const void *a, const void *b)
{
    const struct clean_producer *x = a, *y = b;
    return (x->id > y->id) - (x->id < y->id);
}

static struct clean_producer *producers_of(const struct part *p, size_t *n)
{
    struct clean_producer *v = xcalloc(p->producers.map.n, sizeof *v);
    *n = 0;
    MAP_FOREACH(it, struct producer, e, &p->producers.map)
    {
        int64_t last = -1;
        for (int i = 0; i < e->batches_n; i++) last = max_i64(last, e->batches[i].last_offset);
        v[(*n)++] = (struct clean_producer){e->id, last, e->epoch};
    }
    if (*n) qsort(v, *n, sizeof *v, by_id);
    return v;
}

static void wake_after(struct cleaner *c, int64_t ms)
{
    timer_set_ms(c->shard, &c->timer, ms);
}

static void tell(const struct part *p, const struct log_clean *clean)
{
    const struct log_clean_stats *s = log_clean_stats(clean);
    if (!s->segments_before) return;
    logline(LOG_INFO, log_directory(p->log),
            "compacted %d segments of %lld bytes into %d of %lld, up to offset %lld", s->segments_before,
            (long long)s->before, s->segments_after, (long long)s->after, (long long)p->clean_offset);
}

static void finish(struct cleaner *c, int rc)
{
    struct part *p = c->part;
    const char *why = c->purge_rc ? "cannot write " PURGE_FILE : log_clean_why(c->clean);
    const struct log_damage *damage = log_clean_damage(c->clean);
    int64_t before = p->clean_offset;
    if (p->doomed || rc == ERR_BUSY) {
        /* it changed under our hands; another time */
    } else if (rc == 0) {
        part_note_compacted(p, log_clean_end_offset(c->clean));
        tell(p, c->clean);
        if (p->no_room_to_clean)
            logline(LOG_INFO, log_directory(p->log), "space is available again; compaction resumes");
        p->no_room_to_clean = false;
    } else if (log_faulted(p->log)) part_fault(p, "write_error", "compaction", why);
    else if (err_passes(rc)) {
        if (!p->no_room_to_clean)
            logline(LOG_WARN, log_directory(p->log), "no space to compact (%s); retrying later", why);
        p->no_room_to_clean = true;
    } else {
        p->uncleanable = true;
        logline(damage ? LOG_WARN : LOG_ERROR, log_directory(p->log), /* part_fence logs the error */
                "compaction stops for this partition until the next start: %s", why);
        if (damage) part_fence(p, damage->base_offset, damage->pos, damage->offset, damage->why);
    }
    log_clean_free(c->clean, p->doomed ? NULL : p->log);
    c->clean = NULL;
    free(c->dir);
    c->part = NULL;
    bool moved = p->clean_offset > before;
    p->cleaning = false;
    part_reader_left(p);
    part_unpin(p);
    give_back(c);
    wake_after(c, moved ? 0 : c->conf.backoff_ms);
}

static int64_t bytes_so_far(const struct cleaner *c)
{
    const struct log_clean_stats *s = log_clean_stats(c->clean);
    return s->bytes_read + s->bytes_written;
}

static void slice_run(struct os_job *j)
{
    struct cleaner *c = CONTAINER_OF(j, struct cleaner, job);
    log_clean_run(c->clean);
    int64_t offset = log_clean_stats(c->clean)->purge_point;
    if (offset <= c->purge_point) return;
    c->purge_point = offset;
    if (c->dir) c->purge_rc = purge_store(c->shard->os, c->dir, c->topic_id, offset);
}

static void slice_done(struct os_job *j, void *owner);

static void step(struct cleaner *c)
{
    struct part *p = c->part;
    bool wanted = !p->doomed && !p->files_wanted && p->cfg.cleanup_compact && c->conf.enable;
    int rc = !wanted ? ERR_BUSY : c->purge_rc ? c->purge_rc : log_clean_next(c->clean, p->log);
    if (rc != 1) {
        finish(c, rc);
        return;
    }
    c->slice_ns = os_mono_ns(c->shard->os);
    c->slice_bytes = bytes_so_far(c);
    c->purge_point = p->purge_point;
    c->job.run = slice_run;
    c->job.done = slice_done;
    os_submit(c->shard->os, &c->job);
}

static void slice_done(struct os_job *j, void *owner)
{
    (void)owner;
    struct cleaner *c = CONTAINER_OF(j, struct cleaner, job);
    if (!c->purge_rc && c->purge_point > c->part->purge_point) purge_note(c->part, c->purge_point);
    double bytes = (double)(bytes_so_far(c) - c->slice_bytes) * turns(c);
    double ns = bytes / c->conf.bytes_per_s * 1e9 - (double)(os_mono_ns(c->shard->os) - c->slice_ns);
    if (ns < PAUSE_NS_MIN || c->part->files_wanted) step(c);
    else wake_after(c, ns > 1e15 ? 1000000000 : (int64_t)(ns / 1e6));
}

static void begin(struct cleaner *c, const struct candidate *x, int64_t now_ms)
{
    struct part *p = x->part;
    struct log_clean_opts o = {
        .now_ms = now_ms,
        .first_dirty_offset = x->first_dirty,
        .upper_offset = x->upper,
        .delete_retention_ms = p->cfg.delete_retention_ms,
        .awaited_n = x->upper - min_i64(x->upper, purge_limit(p)),
        .record_bytes_max = p->cfg.max_decompressed_message_bytes,
        .map_slots = (size_t)(min_i64(c->conf.dedupe_bytes / turns(c), MAP_BYTES_MAX) /
                              (int64_t)sizeof(struct clean_slot)),
        .map_load = c->conf.load,
        .io_bytes = (size_t)min_i64(c->conf.io_bytes / turns(c) / 2, IO_BYTES_MAX),
    };
    os_entropy(c->shard->os, o.seed, sizeof o.seed);
    o.producers_take = producers_of(p, &o.producers_n);
    c->part = p;
    c->dir = p->home->isr_wanted ? xstrdup(log_directory(p->log)) : NULL;
    c->topic_id = p->topic_id;
    c->purge_rc = 0;
    c->clean = log_clean_new(p->log, &o);
    p->cleaning = true;
    p->reader = &c->timer;
    part_pin(p);
    step(c);
}

static void look(struct cleaner *c)
{
    struct candidate x = {0};
    int64_t now = os_wall_ms(c->shard->os);
    bool found = c->conf.enable && turns(c) > 0 && choose(c, now, &x);
    if (found && !c->has_turn) {
        ask(c);
        return;
    }
    if (found) {
        begin(c, &x, now);
        return;
    }
    if (c->has_turn) give_back(c);
    wake_after(c, c->conf.backoff_ms);
}

static void turn_granted(struct os_msg *m, void *owner)
{
    (void)owner;
    struct cleaner *c = CONTAINER_OF(m, struct cleaner, ask);
    c->asked = false;
    c->has_turn = true;
    look(c); /* what was dirty may be gone by now */
}

static void fire(struct timer *t, struct shard *s)
{
    (void)s;
    struct cleaner *c = CONTAINER_OF(t, struct cleaner, timer);
    if (c->clean) step(c);
    else look(c);
}

void cleaner_init(struct cleaner *c, struct parts *parts, struct cleaner *(*of)(struct shard *s))
{
    *c = (struct cleaner){.shard = parts->shard, .parts = parts, .of = of};
    c->timer.fire = fire;
    list_init(&c->waiting);
    list_init(&c->waiting_link);
}

void cleaner_configure(struct cleaner *c, const struct cleaner_conf *conf)
{
    if (timer_armed(&c->timer) && c->clean && conf->bytes_per_s > c->conf.bytes_per_s) wake_after(c, 0);
    c->conf = *conf;
    if (c->shard->id == 0) lend(c);
    /* A shorter pause counts at once. */
    if (timer_armed(&c->timer) && !c->clean) wake_after(c, conf->backoff_ms);
}

void cleaner_start(struct cleaner *c)
{
    wake_after(c, c->conf.backoff_ms);
}

void cleaner_stop(struct cleaner *c)
{
    if (!c->clean) return;
    log_clean_free(c->clean, c->part->doomed ? NULL : c->part->log);
    c->clean = NULL;
    free(c->dir);
    c->part->cleaning = false;
    c->part->reader = NULL;
}
