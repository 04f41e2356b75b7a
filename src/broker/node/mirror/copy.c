/* The leaders of mirrored partitions fetch from the source, as read_uncommitted consumers.
 *
 *   a copy's cursor --batches--> part_import
 *                   --diverged--> part_import_truncate, or the copy stops
 *                   --deleted--> it goes on at the source's start
 *
 * A copy holds no pointer to its partition, and no position: the log's end is where it goes on.
 *
 * Invariants
 * 1. A response counts only if the log ends as it did when the request was made.
 * 2. Requests carry the source's leader epoch, which is at least the log's last. So a replaced leader or a
 *    follower never decides a truncation.
 * 3. Nothing is fetched from a topic whose id is not the one that the import began with.
 * 4. One epoch and offset never get two different records, or the followers here could not notice. A source
 *    that loses records and goes on in the same epoch stops the copy. The cursor compares the last batch
 *    again after each broken connection to find that out.
 * 5. The log has all that the source had at current.time_ms. A new leader takes that time from the metadata.
 * 6. A batch is appended only after its producer id has been reserved.
 * 7. Records that the source has lost, or has never received, are dropped only after they were saved. */
#include "mirror/mirror_int.h"
#include "base/hash.h"
#include "client/connection.h"
#include "host/checkpoint_write.h"
#include "mirror/copy_state.h"
#include "mirror/dropped.h"
#include "part/import.h"
#include "part/remote.h"
#include "replica/align.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#define WAIT_MS 500
#define FETCH_BYTES (8 << 20)
#define FETCH_BYTES_MIN (16 << 10)
#define PARTITION_BYTES (2 << 20)
#define UNCOMMITTED_BYTES (8 << 20) /* a leader runs about twice this far ahead of its followers */
#define BUSY_MS 10
#define BACKOFF_MS 500
#define RESERVING_MS 100
#define REMOTE_POLL_MS 50
#define LOOKUP_MS 5000 /* a leader that was cut off from its cluster answers every fetch with nothing */
#define FRESH_MS 2000  /* a response that shows no lag is believed for so long */
#define COMMITS_MAX 10000
#define DROPPED_MINUTES_MAX 10 /* of records that a copy drops to follow its source */

struct copy_key {
    struct uuid topic_id;
    int32_t index;
};
/* The source's log ended at or before this offset at this time of the wall clock. Time 0 means not known. */
struct time_mark {
    int64_t offset, time_ms;
};
struct copy {
    struct copy_key key;
    struct copy_state state;
    struct cursor cursor; /* it owns its topic's name and its cluster's id */
    bool kept;            /* by the reconciliation under way */
    int64_t asked_end;    /* of the log, when the request was made */
    int32_t asked_epoch;
    int64_t asked_wall_ms;
    int64_t resume_at; /* the source's start offset, if that lies beyond the log's end; otherwise -1 */
    int64_t rests_until_ms;
    int64_t mark_offset, unmarked_bytes; /* a recent end of the log, and what was appended since */
    int64_t source_end;                  /* its high watermark; -1: not known */
    int64_t heard_ms, caught_up_ms;      /* monotonic; -1: never */
    int64_t source_start;
    int64_t agreed_below; /* the source last accepted the log's end in the epoch before this one */
    struct time_mark current, pending; /* pending becomes current when the high watermark reaches it */
    int64_t missed;                    /* see missed_of */
    char *problem;
    struct dropped *dropped;
};

static int64_t now_ms(const struct link *l)
{
    return os_mono_ms(l->b->shard->os);
}

/* ---- copies ---- */
static uint64_t copy_hash(struct copy_key k)
{
    return hash_bytes((uint64_t)k.index, k.topic_id.b, sizeof k.topic_id.b);
}

static bool copy_eq(const void *value, const void *key)
{
    const struct copy_key *a = &((const struct copy *)value)->key, *b = key;
    return a->index == b->index && uuid_eq(a->topic_id, b->topic_id);
}

static struct copy *copy_find(const struct link *l, struct uuid topic_id, int32_t index)
{
    const struct copy_key k = {topic_id, index};
    return map_get(&l->copies, copy_hash(k), &k, copy_eq);
}

static void copy_stop(struct copy *c)
{
    copy_state_step(&c->state, COPY_ON_STOP);
    cursor_close(&c->cursor);
}

/* Returns NULL if this shard no longer imports into the partition. */
static struct part *copy_part(const struct link *l, const struct copy *c)
{
    struct part *p = parts_find(&l->b->parts, c->key.topic_id, c->key.index);
    return p && part_leads(p) && p->cfg.importing ? p : NULL;
}

static PRINTF_LIKE(3, 4) void copy_fail(struct link *l, struct copy *c, const char *fmt, ...)
{
    const struct part *p = copy_part(l, c);
    struct strbuf text = {0};
    va_list ap;
    va_start(ap, fmt);
    strbuf_vprintf(&text, fmt, ap);
    va_end(ap);
    if (p && (!c->problem || c->state.stopped))
        logline(LOG_WARN, log_directory(p->log), "mirror %s does not copy it: %s", l->name,
                strbuf_cstr(&text));
    free(c->problem);
    c->problem = text.s;
    c->rests_until_ms = now_ms(l) + BACKOFF_MS;
}

static bool has_records(const struct part *p)
{
    return log_start_offset(p->log) < log_end_offset(p->log);
}

/* The metadata has the losses under earlier leaders, and the coordinator adds this one's. */
static int64_t missed_of(const struct link *l, const struct copy *c)
{
    return max_i64(c->missed, import_missed(&l->b->image, c->key.topic_id, c->key.index));
}

static void copy_new(struct link *l, const struct part *p, const struct import *x)
{
    struct copy *c = xcalloc(1, sizeof *c);
    int64_t end = log_end_offset(p->log);
    *c = (struct copy){
        .key = {p->topic_id, p->index},
        .cursor = {.topic = slice_own(slice_cstr(p->topic)),
                   .topic_id = x->source_id,
                   .cluster_id = slice_own(x->source_cluster_id.p ? x->source_cluster_id : KP_EMPTY),
                   .index = p->index},
        .resume_at = -1,
        .source_end = -1,
        .heard_ms = -1,
        .caught_up_ms = -1,
        .current = {end, import_current_ms(&l->b->image, p->topic_id, p->index, end)}};
    map_put(&l->copies, copy_hash(c->key), c);
    cursors_add(&l->cursors, &c->cursor);
    cursor_doubt(&c->cursor);
    cursor_read(&c->cursor, INT64_MAX);
}

static void copy_free(struct copy *c)
{
    cursors_remove(&c->cursor);
    slice_drop(&c->cursor.topic);
    slice_drop(&c->cursor.cluster_id);
    dropped_free(c->dropped);
    free(c->problem);
    free(c);
}

/* ---- responses ---- */
static bool commit_eq(const void *value, const void *key)
{
    return ((const struct seen_commit *)value)->producer_id == *(const int64_t *)key;
}

static void commits_clear(struct link *l)
{
    MAP_FOREACH(it, struct seen_commit, x, &l->commits) free(x);
    map_fini(&l->commits);
    map_init(&l->commits);
}

/* A failover compares these with the transactions that are open in other partitions. */
static void note_commit(struct link *l, const struct reader_batch *b)
{
    int type;
    int32_t coordinator_epoch;
    int64_t id = b->head.producer_id;
    if (batch_control(b->bytes.p, &b->head, &type, &coordinator_epoch) || type != CONTROL_COMMIT) return;
    uint64_t hash = hash_u64((uint64_t)id ^ l->b->hash_seed);
    struct seen_commit *x = map_get(&l->commits, hash, &id, commit_eq);
    if (!x && l->commits.n >= COMMITS_MAX) commits_clear(l);
    if (!x) map_put(&l->commits, hash, x = xcalloc(1, sizeof *x));
    if (x->time_ms <= b->head.max_time_ms)
        *x = (struct seen_commit){id, b->head.max_time_ms, b->head.producer_epoch};
}

struct fetched {
    struct slice batches;
    int64_t first_offset; /* INT64_MAX without batches */
    int64_t hole;         /* the first offset that compaction has removed, or -1 */
    int64_t producers_end;
};

static struct fetched take_batches(struct link *l, struct cursor *cursor)
{
    struct fetched x = {.first_offset = INT64_MAX, .hole = -1};
    struct reader_batch b;
    for (int64_t next = cursor->offset; cursor_next_batch(cursor, &b); next = cursor->offset) {
        if (!x.batches.p) x.batches.p = b.bytes.p;
        x.first_offset = min_i64(x.first_offset, b.head.base_offset);
        x.batches.n = (size_t)(b.bytes.p - x.batches.p) + b.bytes.n;
        if (x.hole < 0 &&
            (b.head.base_offset > next || b.head.count <= b.head.last_offset - b.head.base_offset))
            x.hole = next;
        x.producers_end = import_producers_end(x.producers_end, b.head.producer_id);
        if (b.head.attributes & BATCH_CONTROL) note_commit(l, &b);
    }
    return x;
}

static void reservation_done(struct change *x)
{
    struct link *l = x->arg;
    if (x->rc)
        logline(LOG_WARN, "mirror", "%s cannot reserve producer ids: %s; retrying", l->name, err_text(x->rc));
    else l->producer_floor = import_producer_floor(x->imports.producers_end);
    change_fini(x);
    free(x);
    l->reserving = NULL;
    if (l->dead) mirrors_changed(l->b);
}

/* Returns whether the ids are reserved, and otherwise asks for that (invariant 6). */
static bool producers_reserve(struct link *l, int64_t producers_end)
{
    if (producers_end > l->producer_floor)
        l->producer_floor = max_i64(l->producer_floor, imports_producer_floor(&l->b->image));
    if (producers_end <= l->producer_floor) return true;
    if (l->reserving) return false;
    l->reserving = xcalloc(1, sizeof *l->reserving);
    *l->reserving = (struct change){.imports = {.owner = slice_cstr(l->name), .producers_end = producers_end},
                                    .done = reservation_done,
                                    .arg = l};
    change_submit(l->b, l->reserving);
    return false;
}

static void marks_settle(struct copy *c, const struct part *p)
{
    if (!c->pending.time_ms || p->high_watermark < c->pending.offset) return;
    c->current = c->pending;
    c->pending.time_ms = 0;
}

/* The source drops a tombstone delete.retention.ms after compacting it. A copy that was away for longer may
 * hold the deleted value for ever. */
static bool misses_tombstones(struct link *l, struct copy *c, const struct part *p, int64_t hole)
{
    int64_t wall_ms = os_wall_ms(l->b->shard->os);
    if (!has_records(p) || c->resume_at >= 0) { /* nothing stays that a tombstone could delete */
        c->current = (struct time_mark){max_i64(log_end_offset(p->log), c->resume_at), wall_ms};
        c->pending.time_ms = 0;
        copy_state_step(&c->state, COPY_ON_EMPTY);
        return false;
    }
    marks_settle(c, p);
    if (hole < 0) return false;
    copy_state_step(&c->state, COPY_ON_HOLE);
    /* Without some grace, a topic with a tiny delete.retention.ms could never be copied. */
    return p->cfg.cleanup_compact &&
           wall_ms - c->current.time_ms - (c->state.standing == COPY_FILLING ? WAIT_MS : 0) >
               p->cfg.delete_retention_ms;
}

static void note_progress(struct link *l, struct copy *c, const struct part *p, int64_t bytes)
{
    if (c->problem) logline(LOG_INFO, log_directory(p->log), "mirror %s copies it again", l->name);
    free(c->problem);
    c->problem = NULL;
    copy_state_step(&c->state, COPY_ON_END_ACCEPTED);
    c->heard_ms = now_ms(l);
    c->unmarked_bytes += bytes;
    l->copied_bytes += bytes;
    bool caught_up = log_end_offset(p->log) >= c->source_end;
    if (caught_up) c->caught_up_ms = c->heard_ms;
    if (caught_up) copy_state_step(&c->state, COPY_ON_CAUGHT_UP);
    c->agreed_below = (int64_t)c->cursor.leader_epoch + 1;
    if (!c->pending.time_ms) c->pending = (struct time_mark){c->source_end, c->asked_wall_ms};
    marks_settle(c, p);
    if (log_end_offset(p->log) >= c->resume_at) c->resume_at = -1;
}

static void note_refusal(struct link *l, struct copy *c, const struct part *p, int rc, const char *why)
{
    if (p->cut_offset >= 0) broker_ask_checkpoints(l->b);
    /* The coordinator is about to raise the leader epoch. */
    if (rc == ERR_BUSY || rc == ERR_UNKNOWN_LEADER_EPOCH) c->rests_until_ms = now_ms(l) + BUSY_MS;
    else if (rc == ERR_KAFKA_STORAGE_ERROR && part_fenced(p))
        copy_fail(l, c, "it cannot be written here (%s)", part_fenced(p));
    else copy_fail(l, c, "%s", *why ? why : err_text(rc));
}

/* The log ended at `end` before a truncation whose result is rc. */
static void note_truncation(struct link *l, struct copy *c, struct part *p, int64_t end, int rc)
{
    if (rc == ERR_FORMAT) copy_fail(l, c, "the source's leader epochs contradict the copy's");
    else if (rc == ERR_OFFSET_MOVED_TO_TIERED_STORAGE)
        copy_fail(
            l, c,
            "the source lacks records that are only in tiered storage here. If you need them, restore "
            "them from the store. Delete the topic here to copy it anew, and then enable tiering again");
    else if (rc) note_refusal(l, c, p, rc == ERR_BUSY ? rc : part_failed(p, rc, "truncating"), "");
    if (rc) return;
    logline(LOG_WARN, log_directory(p->log), "the source of mirror %s does not have offsets %lld to %lld",
            l->name, (long long)log_end_offset(p->log), (long long)end - 1);
    c->mark_offset = c->unmarked_bytes = 0;
    c->current.offset = min_i64(c->current.offset, log_end_offset(p->log));
    c->pending.time_ms = 0;
    c->source_end = -1;
}

/* Returns whether the records from this offset on are in a -stray directory (invariant 7). */
static bool tail_is_saved(struct link *l, struct copy *c, struct part *p, int64_t offset)
{
    int rc = part_settle(p);
    if (rc == 0 && part_is_remote(p, offset)) rc = ERR_OFFSET_MOVED_TO_TIERED_STORAGE;
    if (rc) {
        note_truncation(l, c, p, log_end_offset(p->log), rc);
        return false;
    }

    rc = dropped_save(&c->dropped, p, offset, &l->b->mirrors->saving);
    if (rc == ERR_IO) copy_stop(c);
    if (rc == ERR_BUSY) c->rests_until_ms = now_ms(l) + BUSY_MS;
    else if (rc)
        copy_fail(l, c, "the records that the source lacks cannot be set aside (%s), so they stay",
                  dropped_why(c->dropped));
    return rc == 0;
}

static void note_saved(struct copy *c, struct part *p, int64_t from, int64_t end)
{
    logline(LOG_WARN, log_directory(p->log), "the records at offsets %lld to %lld are now in %s",
            (long long)from, (long long)end - 1, dropped_directory(c->dropped));
    part_note_dropped(p, from, end);
    dropped_free(c->dropped);
    c->dropped = NULL;
}

/* Truncates the log at this offset, once the records that it has from there on are saved. */
static void tail_drop(struct link *l, struct copy *c, struct part *p, int64_t offset)
{
    int64_t end = log_end_offset(p->log), from = max_i64(offset, log_start_offset(p->log));
    bool saves = offset >= 0 && from < end;
    if (saves && !tail_is_saved(l, c, p, from)) return;
    int rc = part_import_truncate(p, offset);
    note_truncation(l, c, p, end, rc);
    if (rc == 0 && saves) note_saved(c, p, from, end);
}

/* Returns true in a failback, until the source has first agreed with the log. */
static bool fails_back(const struct link *l, const struct copy *c, const struct part *p)
{
    const struct import x = import_of(&l->b->image, p->topic_id);
    return x.shared_below > 0 && log_last_epoch(p->log) < x.shared_below && !c->agreed_below &&
           c->current.time_ms <= x.began_ms;
}

static int64_t take_records(struct link *l, struct copy *c, struct part *p, const struct cursor_event *e)
{
    int64_t from = c->cursor.offset, end = log_end_offset(p->log);
    bool begun = end > 0 || c->caught_up_ms >= 0; /* a new copy may begin at any offset */
    ASSERT(from >= end);                          /* 4 */
    const struct fetched got = take_batches(l, &c->cursor);
    struct part_import x = {.from_offset = from, .batches = got.batches};
    c->source_start = e->log_start;
    c->source_end = e->high_watermark;
    /* A source that has deleted all of these offsets cannot say where the logs diverge. The records here are
     * about to go too, and must neither overlap its first batch nor leave a transaction open. */
    int64_t first = log_start_offset(p->log);
    bool drops_all = e->log_start >= end && fails_back(l, c, p);
    if (drops_all) {
        int64_t cut = min_i64(got.first_offset, producers_first_unstable(&p->producers));
        if (cut < end) {
            tail_drop(l, c, p, cut);
            return 0;
        }
        /* The source may never have received some of them. */
        if (first < end && !tail_is_saved(l, c, p, first)) return 0;
    }
    if (misses_tombstones(l, c, p, got.hole)) {
        copy_stop(c);
        copy_fail(
            l, c,
            "the copy fell behind for longer than delete.retention.ms, and the source has compacted offset "
            "%lld meanwhile, so deletions may be missing. %s the topic here to copy it anew",
            (long long)got.hole,
            c->state.standing == COPY_FILLING
                ? "Raise delete.retention.ms at the source above the time that the whole copy takes, "
                  "and delete"
                : "Delete");
        return 0;
    }
    if (!producers_reserve(l, got.producers_end)) {
        c->rests_until_ms = now_ms(l) + RESERVING_MS;
        return 0;
    }
    /* A start offset beyond the log's end may lie within a batch that has yet to come. */
    bool starts = x.batches.n || e->log_start <= end || e->log_start == e->high_watermark;
    if (starts) x.start_offset = min_i64(e->log_start, from);
    else x.from_offset = 0;
    int rc = x.batches.n || x.start_offset > log_start_offset(p->log) ? part_import(p, &x) : 0;
    if (drops_all && first < end && (rc == 0 || log_start_offset(p->log) > first))
        note_saved(c, p, first, end);
    if (begun && from > end && log_start_offset(p->log) > end) {
        c->missed = min_i64(missed_of(l, c), end) + (from - end);
        logline(LOG_WARN, log_directory(p->log),
                "the source of mirror %s deleted offsets %lld to %lld before they were copied", l->name,
                (long long)end, (long long)from - 1);
    }
    if (rc) note_refusal(l, c, p, rc, x.why);
    else note_progress(l, c, p, (int64_t)x.batches.n);
    return (int64_t)x.batches.n;
}

static void stop_rewritten(struct link *l, struct copy *c, int64_t end)
{
    copy_stop(c);
    copy_fail(l, c,
              "the source has lost the record at offset %lld without a new leader epoch. Delete the topic "
              "here to copy "
              "it anew",
              (long long)end - 1);
}

/* Returns PART_PENDING if the batch must be read from tiered storage first. */
static int head_read(struct part *p, int64_t offset, struct batch_head *h)
{
    const struct part_read read = {.offset = offset, .isolation = PART_READ_REPLICA, .at_least_one = true};
    struct log_range range;
    uint8_t bytes[BATCH_HEAD_BYTES];
    part_read_begin(p, true);
    int rc = part_read(p, &read, &range);
    if (rc == 0 && (!range.seg || log_pread(range.seg, "log", range.seg->fd, bytes, sizeof bytes,
                                            range.pos) != sizeof bytes))
        rc = ERR_IO;
    part_read_end(p, rc);
    if (range.seg) log_seg_put(range.seg);
    if (rc == PART_PENDING) return rc;
    return rc || batch_head_parse(slice_of(bytes, sizeof bytes), h) == ERR_FORMAT ? ERR_IO : 0;
}

static void stop_last_copy(struct link *l, struct copy *c, const char *loss)
{
    copy_stop(c);
    copy_fail(l, c,
              "the source has lost %s, so this may be their last copy. Keep them with --failover, or delete "
              "the topic here to copy it anew",
              loss);
}

/* A source whose disk was put back from a snapshot begins a new leader epoch, as after an unclean election.
 * Returns true if the copy must not be truncated, or not yet. */
static bool keeps_long_loss(struct link *l, struct copy *c, struct part *p, int64_t offset)
{
    struct batch_head first, last;
    char loss[120];
    int rc = part_settle(p);
    if (rc == 0) rc = head_read(p, offset, &first);
    if (rc == 0) rc = head_read(p, log_end_offset(p->log) - 1, &last);
    if (rc == PART_PENDING) c->rests_until_ms = now_ms(l) + BACKOFF_MS;
    else if (rc) copy_fail(l, c, "the records that the source has lost cannot be read here, so they stay");
    if (rc) return true;
    if (first.max_time_ms < 0 || last.max_time_ms <= first.max_time_ms ||
        last.max_time_ms - first.max_time_ms <= DROPPED_MINUTES_MAX * 60000)
        return false;

    snprintf(loss, sizeof loss, "over %d minutes of partition %d, from offset %lld on", DROPPED_MINUTES_MAX,
             p->index, (long long)offset);
    stop_last_copy(l, c, loss);
    return true;
}

/* A source that has none of the copy's records has probably lost a disk. */
static bool erases_copy(const struct part *p, int64_t offset)
{
    return offset >= 0 && offset <= log_start_offset(p->log);
}

static void take_divergence(struct link *l, struct copy *c, struct part *p, const struct cursor_event *e)
{
    char loss[120];
    int32_t own;
    int64_t end = log_end_offset(p->log), shared = align_shared_end(p, e->epoch, e->offset, &own);
    if (e->epoch == c->cursor.leader_epoch) stop_rewritten(l, c, end); /* 4 */
    /* An empty log keeps the epoch of its deleted records, which the source need not have seen. */
    else if (!has_records(p) && e->offset == end) c->cursor.epochless = true;
    /* Nothing would be lost, or a failback is meant to drop what the source never received. */
    else if (!has_records(p) || fails_back(l, c, p)) tail_drop(l, c, p, shared);
    else if (erases_copy(p, e->offset) || erases_copy(p, shared)) {
        snprintf(loss, sizeof loss, "all records of partition %d", p->index);
        stop_last_copy(l, c, loss);
    } else if (shared < 0 || shared >= end) note_truncation(l, c, p, end, ERR_FORMAT);
    else if (!keeps_long_loss(l, c, p, shared)) tail_drop(l, c, p, shared);
}

static void take_start(struct link *l, struct copy *c, const struct part *p, int64_t start)
{
    c->resume_at = align_restarts(p, start) ? start : -1;
    if (c->resume_at < 0)
        copy_fail(l, c, "the source refuses offset %lld, where the copy ends",
                  (long long)log_end_offset(p->log));
}

static void take_failure(struct link *l, struct copy *c, const struct cursor_event *e)
{
    const struct cursor *x = &c->cursor;
    if (e->cause == CURSOR_UNREACHABLE) {
        copy_state_step(&c->state, COPY_ON_BROKEN);
        copy_fail(l, c, "broker %d of the source: %s", x->leader, e->why);
    } else if (e->cause == CURSOR_NO_LEADER) copy_fail(l, c, "it has no leader at the source");
    else if (e->cause == CURSOR_DAMAGED)
        copy_fail(l, c, "the source's data at offset %lld is damaged", (long long)x->offset);
    else if (e->cause == CURSOR_OTHER_CLUSTER)
        copy_fail(l, c, "the source's address leads to another cluster");
    else if (e->cause == CURSOR_TOPIC_DELETED) copy_fail(l, c, "the topic was deleted at the source");
    else if (e->cause == CURSOR_TOPIC_REPLACED) /* 3 */
        copy_fail(l, c, "the topic was deleted at the source and created again");
    else if (e->cause != CURSOR_NO_CLUSTER) /* that is the link's trouble */
        copy_fail(l, c, "the source answers: %s", e->why);
}

static int copy_event_cb(struct cursors *set, struct cursor *cursor, const struct cursor_event *e)
{
    struct link *l = CONTAINER_OF(set, struct link, cursors);
    struct copy *c = CONTAINER_OF(cursor, struct copy, cursor);
    struct part *p = copy_part(l, c);
    if (e->kind == CURSOR_DIVERGED) cursor_read(cursor, INT64_MAX);
    if (e->kind == CURSOR_UNREADABLE) {
        take_failure(l, c, e);
        return 0;
    }
    if (!p || l->paused || log_faulted(p->log) || log_end_offset(p->log) != c->asked_end ||
        log_last_epoch(p->log) != c->asked_epoch) { /* 1 */
        cursor_doubt(cursor);
        return 0;
    }

    if (e->kind == CURSOR_DELETED || e->cause == CURSOR_REFUSED) take_start(l, c, p, e->log_start);
    else if (e->cause == CURSOR_REWRITTEN) stop_rewritten(l, c, c->asked_end);
    else if (e->cause == CURSOR_NEW_EPOCH) take_divergence(l, c, p, e);
    else l->unpaid_bytes += take_records(l, c, p, e);
    return 0;
}

/* ---- requests ---- */
static bool is_lagging(const struct link *l, const struct copy *c)
{
    const struct part *p = copy_part(l, c);
    return p && c->cursor.routed && log_end_offset(p->log) < c->source_end;
}

/* This shard's part of the throttle, in bytes a second. */
static double throttle_share(const struct link *l)
{
    int64_t here = 0;
    MAP_FOREACH(it, struct copy, c, &l->copies) here += is_lagging(l, c);
    here = max_i64(here, 1);
    return (double)l->throttle * (double)here / (double)max_i64(l->lagging, here);
}

static void throttle_pay_cb(struct cursors *set)
{
    struct link *l = CONTAINER_OF(set, struct link, cursors);
    if (l->throttle && l->unpaid_bytes)
        l->paid_ns = max_i64(l->paid_ns, os_mono_ns(l->b->shard->os)) +
                     (int64_t)((double)l->unpaid_bytes * 1e9 / (throttle_share(l) + 1));
    l->unpaid_bytes = 0;
}

/* The followers must keep up, or they would leave the in-sync replicas. */
static bool runs_ahead(struct copy *c, const struct part *p)
{
    if (c->unmarked_bytes < UNCOMMITTED_BYTES) return false;
    if (p->high_watermark < min_i64(c->mark_offset, log_end_offset(p->log))) return true;
    c->mark_offset = log_end_offset(p->log);
    c->unmarked_bytes = 0;
    return false;
}

/* Without a leader epoch, the source cannot tell where an emptied log has diverged. So a failback copies such
 * a log anew. Returns whether it must try again. */
static bool blank_restart(struct link *l, struct copy *c, struct part *p)
{
    int64_t end = log_end_offset(p->log);
    if (!end || !align_is_blank(p) || !fails_back(l, c, p)) return false;
    int rc = part_import_truncate(p, 0);
    note_truncation(l, c, p, end, rc);
    return rc != 0;
}

/* An empty batch need not cover the same offsets as the source's. */
static enum mark_result empty_compare_cb(const struct mark *m, const uint8_t *batch,
                                         const struct batch_head *h)
{
    (void)m, (void)batch, (void)h;
    return MARK_UNKNOWN;
}

/* Puts the cursor at the log's end. Returns false if it must compare the last batch, which is not at hand. */
static bool copy_place(struct link *l, struct copy *c, struct part *p)
{
    struct cursor *x = &c->cursor;
    c->asked_end = log_end_offset(p->log);
    c->asked_epoch = log_last_epoch(p->log);
    c->asked_wall_ms = os_wall_ms(l->b->shard->os);
    bool resumes = c->resume_at > c->asked_end;
    struct mark last = {.offset = resumes || !has_records(p) ? -1 : c->asked_end - 1,
                        .epoch = c->asked_epoch};

    if (x->doubted && last.offset >= 0) {
        struct batch_head h;
        int rc = head_read(p, last.offset, &h);
        if (rc == PART_PENDING) c->rests_until_ms = now_ms(l) + REMOTE_POLL_MS;
        else if (rc) copy_fail(l, c, "its last batch cannot be read here");
        if (rc) return false;
        last = mark_of_batch(&h);
        last.offset = c->asked_end - 1;
        if (last.cleaned) last.crc = 0;
        x->compare = h.count ? NULL : empty_compare_cb;
        x->compacted = p->cfg.cleanup_compact;
        copy_state_step(&c->state, COPY_ON_BROKEN);
    }
    cursor_place(x, resumes ? c->resume_at : c->asked_end, resumes ? -1 : c->asked_epoch, last);
    return true;
}

static int64_t copy_prepare_cb(struct cursors *set, struct cursor *cursor)
{
    struct link *l = CONTAINER_OF(set, struct link, cursors);
    struct copy *c = CONTAINER_OF(cursor, struct copy, cursor);
    if (l->paid_ns > os_mono_ns(l->b->shard->os)) return l->paid_ns / 1000000 + 1;
    struct part *p = l->paused ? NULL : copy_part(l, c);
    int64_t now = now_ms(l);
    if (!p) return CURSOR_NOT_DUE;
    if (c->rests_until_ms > now) return c->rests_until_ms;

    if (cursor->leader_epoch >= 0 && cursor->leader_epoch < log_last_epoch(p->log)) { /* 2 */
        copy_fail(l, c, "the source reports leader epoch %d, but the copy has records of epoch %d",
                  cursor->leader_epoch, log_last_epoch(p->log));
        cursor_reroute(cursor);
    } else if (log_faulted(p->log)) c->rests_until_ms = now + BACKOFF_MS;
    else if (runs_ahead(c, p) || cursor->leader_epoch >= p->leader_epoch || blank_restart(l, c, p))
        c->rests_until_ms = now + BUSY_MS;
    else if (copy_place(l, c, p)) return 0;
    return c->rests_until_ms;
}

static const struct copy *copy_of(const struct reader_partition *p)
{
    return CONTAINER_OF(p->arg, struct copy, cursor);
}

static void fetch_adjust_cb(struct cursors *set, struct reader *r)
{
    struct link *l = CONTAINER_OF(set, struct link, cursors);
    int lagging_n = 0;
    for (const struct reader_partition *p = r->partitions; p < r->partitions + r->partitions_n; p++) {
        lagging_n += p->offset < copy_of(p)->source_end;
        if (copy_of(p)->source_end < 0 && copy_of(p)->cursor.step == CURSOR_READING)
            r->conf.wait_ms = (int32_t)min_i64(r->conf.wait_ms, BUSY_MS); /* a promotion waits for it */
    }
    /* A source that has records answers at once. But before 3.8, it cancels a remote read after this wait. */
    if (lagging_n) r->conf.wait_ms = MIRROR_CALL_MS / 2;

    /* At a distance, a few partitions need the whole response to fill the link. */
    bool widens = lagging_n && client_is_distant(l->fetches, r->conf.node);
    for (struct reader_partition *p = r->partitions; widens && p < r->partitions + r->partitions_n; p++)
        if (p->offset < copy_of(p)->source_end)
            p->bytes_max = (int32_t)max_i64(PARTITION_BYTES, FETCH_BYTES / lagging_n);
    double bytes = l->throttle ? throttle_share(l) / 4 : FETCH_BYTES;
    r->conf.bytes_max = bytes > FETCH_BYTES ? FETCH_BYTES : (int32_t)max_i64((int64_t)bytes, FETCH_BYTES_MIN);
}

static void trouble_note_cb(struct cursors *set, const char *failure)
{
    link_note_trouble(CONTAINER_OF(set, struct link, cursors), failure);
}

/* ---- all copies of a link ---- */
void copies_init(struct link *l)
{
    map_init(&l->copies);
    map_init(&l->commits);
    cursors_init(&l->cursors, l->b->shard,
                 &(struct cursors_conf){.convert = reader_convert,
                                        .incremental = true,
                                        .waits = true,
                                        .wait_ms = WAIT_MS,
                                        .partition_bytes_max = PARTITION_BYTES,
                                        .timeout_ms = 3 * (int64_t)MIRROR_CALL_MS,
                                        .patience_ms = CURSORS_ENDLESS,
                                        .refresh_ms = LOOKUP_MS,
                                        .event = copy_event_cb,
                                        .prepare = copy_prepare_cb,
                                        .adjust = fetch_adjust_cb,
                                        .responded = throttle_pay_cb,
                                        .looked_up = trouble_note_cb});
    l->cursors.paused = true;
}

void copies_wake(struct link *l)
{
    l->cursors.conf.client = l->fetches;
    l->cursors.conf.lookups = l->asks;
    l->cursors.paused = l->paused || !l->fetches;
    cursors_wake(&l->cursors);
}

static void copies_sweep(struct link *l)
{
    struct copy **gone = xcalloc(l->copies.n, sizeof(struct copy *));
    size_t n = 0;
    MAP_FOREACH(it, struct copy, c, &l->copies)
    {
        if (!c->kept) gone[n++] = c;
        c->kept = false;
    }
    while (n--) copy_free(map_del(&l->copies, copy_hash(gone[n]->key), &gone[n]->key, copy_eq));
    free(gone);
}

void copies_reconcile(struct mirrors *ms)
{
    struct broker *b = ms->b;
    MAP_FOREACH(it, struct part, p, &b->parts.map)
    {
        if (!p->cfg.importing || !part_leads(p)) continue;
        const struct import x = import_of(&b->image, p->topic_id);
        struct link *l = link_find(b, mirror_of(&x));
        if (!l) continue;
        if (!copy_find(l, p->topic_id, p->index)) copy_new(l, p, &x);
        struct copy *c = copy_find(l, p->topic_id, p->index);
        c->kept = true;
        if (l->paused) copy_state_step(&c->state, COPY_ON_PAUSE);
        if (!x.stopped.p || c->state.stopped) continue;
        copy_stop(c);
        copy_fail(l, c, "%s", (const char *)x.stopped.p);
    }
    LIST_FOREACH(it, &ms->links)
    {
        struct link *l = LIST_ENTRY(it, struct link, in_mirrors);
        if (l->dead) continue;
        copies_sweep(l);
        if (!l->lagging)
            l->lagging =
                (int32_t)min_i64((int64_t)b->image.brokers_n * b->shard->n * (int64_t)l->copies.n, INT32_MAX);
        copies_wake(l);
    }
}

void copies_fini(struct link *l)
{
    MAP_FOREACH(it, struct copy, c, &l->copies) copy_free(c);
    map_fini(&l->copies);
    cursors_fini(&l->cursors);
    commits_clear(l);
}

/* How long ago the copy last had everything; before that has happened, the age of its newest record. */
static int64_t lag_ms_of(const struct link *l, const struct copy *c, const struct part *p)
{
    int64_t newest_ms = log_active_segment(p->log)->max_time_ms;
    if (c->caught_up_ms < 0) return newest_ms < 0 ? -1 : max_i64(os_wall_ms(l->b->shard->os) - newest_ms, 1);
    int64_t ago_ms = now_ms(l) - c->caught_up_ms;
    return c->caught_up_ms == c->heard_ms && ago_ms < FRESH_MS && !c->problem && !l->paused ? 0 : ago_ms;
}

static int64_t shared_end_of(const struct link *l, const struct copy *c, const struct part *p)
{
    int32_t epoch, below = import_of(&l->b->image, p->topic_id).shared_below;
    int64_t end = log_end_offset(p->log);
    if (!below || c->source_end < 0) return -1;
    if (log_last_epoch(p->log) < below) return end >= c->source_end ? end : -1;
    log_end_of_epoch(p->log, below - 1, &epoch, &end);
    return end;
}

bool copy_progress(struct link *l, struct part *p, struct kp_mirror_status_response_progress *out)
{
    const struct copy *c = copy_find(l, p->topic_id, p->index);
    if (!c || !copy_part(l, c)) return false;
    const char *problem = log_faulted(p->log)                 ? "it is offline here"
                          : c->state.stopped                  ? c->problem
                          : !c->cursor.routed && l->trouble.n ? l->trouble.s
                                                              : c->problem;
    *out = (struct kp_mirror_status_response_progress){
        .topic_id = p->topic_id,
        .index = p->index,
        .leader_epoch = p->leader_epoch,
        .start_offset = log_start_offset(p->log),
        .high_watermark = max_i64(p->high_watermark, log_start_offset(p->log)),
        .end_offset = log_end_offset(p->log),
        .stable_offset = part_last_stable_offset(p),
        .source_end_offset = c->source_end,
        .silent_ms = c->heard_ms < 0 ? -1 : now_ms(l) - c->heard_ms,
        .lag_ms = lag_ms_of(l, c, p),
        .missed = missed_of(l, c),
        .gone = c->cursor.missing == CURSOR_TOPIC_DELETED,
        .fatal = c->state.stopped,
        .problem = slice_cstr(problem),
        .unconfirmed = c->source_end < 0 || c->heard_ms < 0 || c->state.interrupted,
        .agreed_below = c->agreed_below,
        .current_ms = c->current.time_ms,
        .current_offset = c->current.offset,
        .has_holes = c->state.has_holes,
        .lacks_first = c->source_end < 0 || c->source_start < 0
                           ? 0
                           : max_i64(log_start_offset(p->log) - c->source_start, 0),
        .shared_end = shared_end_of(l, c, p),
        .damaged = (p->fenced || p->damaged_below) && !log_faulted(p->log),
        .throttled = l->paid_ns && now_ms(l) - l->paid_ns / 1000000 <= MIRROR_SILENT_MS,
    };
    return true;
}
