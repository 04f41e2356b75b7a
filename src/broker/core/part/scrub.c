/* The scrub of a shard.
 *
 *                                      +--timer, by the rate--+
 *                                      v                      |
 *   IDLE --timer--> next segment -> slice on the pool -> checked
 *     ^                  |  ^                                 |
 *     |                  |  +---- the segment was read -------+
 *     +-- every partition was read: a pause, then the next round
 *
 * Invariants
 * 1. While slice is set its segment is referenced. Its partition is pinned only while the job is out, since
 *    a pin delays truncations and repairs.
 * 2. The job is out only between run_slice and checked; the timer then is not armed. */
#include "part/scrub.h"
#include "base/logline.h"
#include "log/txn_index.h"
#include "os/page_cache.h"

#include <stdio.h>
#include <stdlib.h>

#define SLICE_BYTES ((int64_t)1 << 20)
#define ROUND_PAUSE_MS 60000
#define PAUSE_MS_MAX 3600000
#define WEEK_MS (7.0 * 86400000)
#define WEEKLY_PAUSE_MS 3600000
#define SUSPECT_AGAIN_NS 10000000000ll
#define TIME_ENTRY_BYTES 12

struct scrub_slice {
    struct os_job job;
    struct scrub *scrub;
    struct uuid topic_id;
    int32_t index;
    struct part *part; /* NULL between jobs */
    bool may_lack_end; /* compaction may have removed it */
    bool cold;         /* the segment was not in the page cache, and is not to stay there */
    struct log_seg *seg;
    int64_t pos, size; /* of the segment; read so far, and whole */
    int64_t next_offset, end_offset;
    int64_t gap_pos;          /* of the last batch, if it followed a gap; otherwise -1 */
    int64_t bytes, bytes_max; /* of this slice */
    struct log_epoch *epochs; /* a copy of the log's, if the partition is replicated */
    int epochs_n, epochs_at;
    int64_t misfit_below;  /* a batch below has another leader epoch; 0: none has */
    char *dir;             /* NULL: the indexes are not checked */
    int32_t txn_n, time_n; /* entries, as in struct log_seg */
    uint32_t txn_crc;
    struct strbuf times; /* the time index */
    size_t times_at;
    int64_t max_time_ms, max_time_offset;
    bool times_wrong;
    uint8_t *buf;
    size_t cap;
    int rc;
    char why[96];
};

/* ---- on the pool ---- */
static int damaged(struct scrub_slice *x, const char *why)
{
    snprintf(x->why, sizeof x->why, "%s", why);
    return ERR_CORRUPT_MESSAGE;
}

static void check_epoch(struct scrub_slice *x, const struct batch_head *h)
{
    while (x->epochs_at < x->epochs_n && x->epochs[x->epochs_at].start_offset <= h->base_offset)
        x->epochs_at++;
    if (x->epochs_at && h->leader_epoch != -1 && h->leader_epoch != x->epochs[x->epochs_at - 1].epoch)
        x->misfit_below = h->last_offset + 1;
}

/* A search by time starts at an entry's offset, so no batch before that may be newer than the entry. */
static void check_times(struct scrub_slice *x, int64_t up_to)
{
    for (; x->times_at < x->times.n; x->times_at += TIME_ENTRY_BYTES) {
        const uint8_t *entry = strbuf_slice(&x->times).p + x->times_at;
        if (x->seg->base_offset + load_be32(entry + 8) > up_to) break;
        x->times_wrong |= (int64_t)load_be64(entry) < x->max_time_ms;
    }
}

static int check_batch(struct scrub_slice *x, const uint8_t *p, const struct batch_head *h)
{
    if (!batch_crc_ok(p, h->bytes)) return damaged(x, "a batch fails its checksum");
    if (h->base_offset < x->next_offset && x->gap_pos >= 0) x->pos = x->gap_pos; /* that one was too high */
    if (h->base_offset < x->next_offset || h->last_offset < h->base_offset || h->last_offset >= x->end_offset)
        return damaged(x, "offsets are out of order");
    check_epoch(x, h);
    check_times(x, h->last_offset);
    if (h->max_time_ms > x->max_time_ms) {
        x->max_time_ms = h->max_time_ms;
        x->max_time_offset = h->last_offset;
    }
    x->gap_pos = h->base_offset > x->next_offset ? x->pos : -1;
    x->next_offset = h->last_offset + 1;
    x->pos += h->bytes;
    return 0;
}

/* The open file may no longer be the one that has the segment's name. */
static int check_files(struct scrub_slice *x)
{
    struct os *os = x->seg->os;
    struct strbuf txns = {0};
    struct os_stat st;
    char path[4200];
    snprintf(path, sizeof path, "%s/%020lld.log", x->dir, (long long)x->seg->base_offset);
    int rc = os_stat(os, path, &st);
    bool replaced = rc == ERR_NOENT || (rc == 0 && st.size != x->size);
    if (replaced && os_fstat(os, x->seg->fd, &st) == 0 && st.size >= x->size) {
        x->pos = x->size; /* its records can still be read */
        return damaged(x, rc ? "the file is missing" : "the file has changed its size");
    }

    if (rc == 0) rc = txn_index_read(os, x->dir, x->seg->base_offset, x->txn_n, x->txn_crc, &txns);
    strbuf_fini(&txns);
    if (rc == ERR_FORMAT) return damaged(x, TXN_INDEX_DAMAGE);

    size_t bytes = (size_t)x->time_n * TIME_ENTRY_BYTES;
    snprintf(path, sizeof path, "%s/%020lld.timeindex", x->dir, (long long)x->seg->base_offset);
    if (rc == 0 && bytes) rc = os_read_file(os, path, INT32_MAX, &x->times);
    if (rc == ERR_NOENT || rc == ERR_FORMAT) rc = 0;
    x->times_wrong = x->times.n < bytes;
    x->times.n = x->times_wrong ? 0 : bytes;
    if (rc) snprintf(x->why, sizeof x->why, "%s", os_why());
    return rc;
}

/* Reads and checks one buffer's worth of whole batches; a larger batch gets a larger buffer. */
static int check_some(struct scrub_slice *x)
{
    int64_t want = min_i64((int64_t)x->cap, x->size - x->pos);
    poison(x->buf, 0, x->cap);
    unpoison(x->buf, 0, (size_t)want);
    ssize_t n = os_pread(x->seg->os, x->seg->fd, x->buf, (size_t)want, x->pos);
    if (n < 0) {
        snprintf(x->why, sizeof x->why, "%s", os_why());
        return (int)n;
    }
    if (n < want) return damaged(x, "the file is shorter than it was");
    x->bytes += n;
    for (size_t at = 0; at < (size_t)n;) {
        struct batch_head h = {0};
        int rc = batch_head_parse(slice_of(x->buf + at, (size_t)n - at), &h);
        if (rc == ERR_EOF) {
            bool head = (size_t)n - at >= BATCH_HEAD_BYTES;
            if (head ? h.bytes > x->size - x->pos : x->size - x->pos < BATCH_HEAD_BYTES)
                return damaged(x, "a batch is truncated");
            if (head && at == 0) x->buf = xrealloc(x->buf, x->cap = (size_t)h.bytes);
            return 0; /* the rest of it with the next read */
        }
        if (rc) return damaged(x, "bytes that are not a record batch");
        if ((rc = check_batch(x, x->buf + at, &h)) != 0) return rc;
        at += (size_t)h.bytes;
    }
    return 0;
}

static void run(struct os_job *j)
{
    struct scrub_slice *x = CONTAINER_OF(j, struct scrub_slice, job);
    int64_t from = x->pos - x->pos % (2 * SLICE_BYTES); /* the kernel drops only whole folios */
    x->buf = xmalloc(x->cap = (size_t)min_i64(SLICE_BYTES, x->size + 1));
    if (!x->pos) x->cold = !os_is_cached(x->seg->os, x->seg->fd, x->size / 2, 1);
    if (!x->pos && x->dir) x->rc = check_files(x);
    while (x->rc == 0 && x->bytes < x->bytes_max && x->pos < x->size) x->rc = check_some(x);
    if (x->rc == 0 && x->pos == x->size) check_times(x, INT64_MAX);
    if (x->rc == 0 && x->pos == x->size && x->next_offset < x->end_offset && !x->may_lack_end)
        x->rc = damaged(x, "records are missing");
    if (x->cold && x->pos > from) os_uncache(x->seg->os, x->seg->fd, from, x->pos - from);
    free(x->buf);
}

/* ---- on the loop ---- */
static bool is_wanted(const struct scrub *s, const struct part *p)
{
    return p && !log_faulted(p->log) && s->bytes_per_s;
}

static struct scrub_slice *slice_new(struct scrub *s, const struct part *p, struct log_seg *seg)
{
    struct scrub_slice *x = xmalloc(sizeof *x);
    *x = (struct scrub_slice){.scrub = s,
                              .topic_id = p->topic_id,
                              .index = p->index,
                              .seg = seg,
                              .size = seg->size,
                              .next_offset = seg->base_offset,
                              .gap_pos = -1,
                              .bytes_max = SLICE_BYTES,
                              .max_time_ms = -1,
                              .max_time_offset = seg->base_offset};
    log_seg_get(seg);
    const struct log_epoch *epochs = log_epochs(p->log, &x->epochs_n);
    x->epochs = xcalloc((size_t)x->epochs_n, sizeof *epochs);
    if (x->epochs_n) memcpy(x->epochs, epochs, (size_t)x->epochs_n * sizeof *epochs);
    return x;
}

static void slice_free(struct scrub_slice **slot)
{
    struct scrub_slice *x = *slot;
    if (!x) return;
    log_seg_put(x->seg);
    if (x->part) part_unpin(x->part);
    strbuf_fini(&x->times);
    free(x->epochs);
    free(x->dir);
    free(x);
    *slot = NULL;
}

/* Chooses the next sealed segment of a partition at or above an offset that is not known to be damaged. */
static bool begin(struct scrub *s, struct part *p, int64_t from)
{
    for (int i = 0; is_wanted(s, p) && i + 1 < log_segments_n(p->log); i++) {
        struct log_seg *seg = log_segment(p->log, i);
        int64_t end = log_segment(p->log, i + 1)->base_offset;
        if (seg->base_offset < from || end <= log_start_offset(p->log) || seg->bad_pos >= 0) continue;
        s->skip_bytes = max_i64(s->skip_bytes - seg->size, 0);
        if (s->skip_bytes) continue;
        int rc = log_seg_open(seg);
        if (rc == ERR_NOENT) part_fence(p, seg->base_offset, 0, seg->base_offset, "the file is missing");
        else if (rc && !err_passes(rc)) part_note_read(p, ERR_IO, os_why());
        if (rc) continue;

        struct scrub_slice *x = s->slice = slice_new(s, p, seg);
        x->end_offset = end;
        x->may_lack_end = log_may_lack(p->log, seg->base_offset) && log_may_end_early(p->log, end);
        x->dir = xstrdup(log_directory(p->log));
        x->txn_n = seg->txn_n;
        x->txn_crc = seg->txn_crc;
        x->time_n = seg->time_n;
        return true;
    }
    return false;
}

static void wait_after(struct scrub *s, int64_t bytes)
{
    double ms = s->bytes_per_s > 0 ? (double)bytes * 1000 * s->shard->n / (double)s->bytes_per_s
                                   : (double)bytes * WEEK_MS / (double)max_i64(s->round_bytes, 1);
    timer_set_ms(s->shard, &s->timer, ms > PAUSE_MS_MAX ? PAUSE_MS_MAX : (int64_t)ms + 1);
}

static void findings_report(const struct scrub_slice *x)
{
    struct part *p = x->part;
    if (p->doomed || x->seg->doomed) return; /* compaction or retention took it away meanwhile */
    if (x->rc == ERR_CORRUPT_MESSAGE) part_fence(p, x->seg->base_offset, x->pos, x->next_offset, x->why);
    else if (x->rc && !err_passes(x->rc)) part_note_read(p, ERR_IO, x->why);
    else if (!x->rc) part_note_damage(p, x->misfit_below, "a batch has the wrong leader epoch");

    bool ended = !x->rc && x->dir && x->pos == x->size;
    if (ended && (x->times_wrong || x->max_time_ms != x->seg->max_time_ms))
        log_distrust_times(x->seg, x->max_time_ms, x->max_time_offset);
}

static void checked(struct os_job *j, void *owner)
{
    (void)owner;
    struct scrub_slice *x = CONTAINER_OF(j, struct scrub_slice, job);
    struct scrub *s = x->scrub;
    findings_report(x);
    part_unpin(x->part);
    x->part = NULL;
    if (x == s->urgent) slice_free(&s->urgent);
    else wait_after(s, s->bytes_per_s ? x->bytes : 0);
}

static void run_slice(struct scrub_slice *x, struct part *p)
{
    x->part = p;
    part_pin(p);
    x->bytes = 0;
    x->job.run = run;
    x->job.done = checked;
    os_submit(x->scrub->shard->os, &x->job);
}

void scrub_suspect(struct scrub *s, struct part *p, int64_t offset, int64_t bytes)
{
    struct log *l = p->log;
    struct log_range r;
    int64_t now_ns = os_mono_ns(p->home->shard->os);
    if (s->urgent || (p->suspected_ns && now_ns - p->suspected_ns < SUSPECT_AGAIN_NS)) return;
    p->suspected_ns = now_ns;

    /* The batch before shows whether the offsets are in order. */
    int64_t from =
        max_i64(max_i64(offset - 1, log_seg_of(l, offset)->base_offset), log_local_start_offset(l));
    int rc = log_read(l, from, INT64_MAX, 1, true, &r);
    if (rc) part_note_read(p, rc, os_why());
    if (!r.seg) return;

    struct scrub_slice *x = s->urgent = slice_new(s, p, r.seg);
    log_seg_put(r.seg);
    x->pos = r.pos;
    x->size -= r.seg == log_active_segment(l) ? log_pending_bytes(l) : 0;
    x->bytes_max = r.bytes + 2 * bytes + SLICE_BYTES; /* with the next batch */
    x->end_offset = log_flushed_offset(l);
    x->may_lack_end = true;
    run_slice(x, p);
}

/* The logs may have grown a lot since the round began. */
static void pace_update(struct scrub *s)
{
    int64_t now_ms = os_mono_ms(s->shard->os);
    if (s->bytes_per_s != SCRUB_WEEKLY || now_ms < s->pace_due_ms) return;
    s->round_bytes = 1;
    MAP_FOREACH(it, const struct part, p, &s->parts->map)
    {
        if (is_wanted(s, p)) s->round_bytes += log_bytes(p->log) - log_active_segment(p->log)->size;
    }
    if (!s->pace_due_ms) {
        uint64_t random;
        os_entropy(s->shard->os, &random, sizeof random);
        s->skip_bytes = (int64_t)(random % (uint64_t)s->round_bytes);
    }
    s->pace_due_ms = now_ms + WEEKLY_PAUSE_MS;
}

static void fire(struct timer *t, struct shard *shard)
{
    struct scrub *s = CONTAINER_OF(t, struct scrub, timer);
    struct scrub_slice *x = s->slice;
    struct part *p = x ? parts_find(s->parts, x->topic_id, x->index) : NULL;
    pace_update(s);
    if (x && is_wanted(s, p) && x->rc == 0 && x->pos < x->size &&
        log_seg_of(p->log, x->seg->base_offset) == x->seg) {
        run_slice(x, p);
        return;
    }

    int64_t from = x ? x->seg->base_offset + 1 : 0;
    slice_free(&s->slice);
    while (!begin(s, p, from) && (p = map_next(&s->parts->map, &s->cursor)) != NULL) from = 0;
    if (p) {
        run_slice(s->slice, p);
        return;
    }

    s->cursor = 0;
    if (s->bytes_per_s) timer_set_ms(shard, t, s->bytes_per_s > 0 ? ROUND_PAUSE_MS : WEEKLY_PAUSE_MS);
}

void scrub_init(struct scrub *s, struct parts *parts)
{
    *s = (struct scrub){.shard = parts->shard, .parts = parts};
    s->timer.fire = fire;
}

void scrub_configure(struct scrub *s, int64_t bytes_per_s)
{
    bool faster = bytes_per_s > max_i64(s->bytes_per_s, 0);
    s->bytes_per_s = bytes_per_s;
    if (s->slice && s->slice->part) return;
    if (faster) timer_set_ms(s->shard, &s->timer, 1);
    else if (bytes_per_s && !timer_armed(&s->timer)) timer_set_ms(s->shard, &s->timer, WEEKLY_PAUSE_MS);
}

void scrub_stop(struct scrub *s)
{
    slice_free(&s->slice);
    slice_free(&s->urgent);
}
