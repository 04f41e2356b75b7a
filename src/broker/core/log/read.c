/* Reading a log: offsets and times to ranges of segment files. See index.c for the index files, warm.c for
 * what is not in the page cache.
 *
 * Invariants
 * 1. Nothing at or beyond flushed_offset is read, nor at or beyond a segment's bad_pos.
 * 2. A hint's position is that of a batch, or the end of what is flushed of its segment; a hint goes before
 *    its segment does.
 * 3. An index is only a shorter way: where it leads astray the segment's batches decide. */
#include "log/log_int.h"
#include "log/old_format.h"
#include "log/verify.h"
#include "base/logline.h"

static int seg_index(const struct log *l, const struct log_seg *s)
{
    for (int i = l->segs_n - 1; i >= 0; i--)
        if (l->segs[i] == s) return i;
    return -1;
}

static int64_t flushed_size(const struct log *l, const struct log_seg *s)
{
    return s == log_active(l) ? s->size - l->pending_bytes : s->size;
}

static int damaged(struct log *l, const struct log_seg *s, int64_t pos, const char *why)
{
    l->damage = (struct log_damage){.base_offset = s->base_offset, .pos = pos, .why = why};
    return ERR_CORRUPT_MESSAGE;
}

static bool is_fenced(const struct log_seg *s, int64_t pos)
{
    return s->bad_pos >= 0 && pos >= s->bad_pos;
}

bool log_fence(struct log *l, int64_t base_offset, int64_t pos)
{
    struct log_seg *s = log_seg_of(l, base_offset);
    if (s->base_offset != base_offset || is_fenced(s, pos)) return false;
    s->bad_pos = pos;
    log_forget_places(l, s);
    log_inventory_update(l);
    return true;
}

/* Reads the head at pos; ERR_EOF at the end of the segment. */
static int head_at(struct log *l, struct log_seg *s, int64_t pos, struct batch_head *h)
{
    uint8_t b[BATCH_HEAD_BYTES];
    int64_t size = flushed_size(l, s);
    if (pos >= size) return ERR_EOF;
    if (is_fenced(s, pos)) return damaged(l, s, s->bad_pos, "a batch that was found damaged before");
    ssize_t n = log_pread(s, "log", s->fd, b, sizeof b, pos);
    if (n < 0) return (int)n;
    int rc = batch_head_parse(slice_of(b, (size_t)n), h);
    if (n < BATCH_HEAD_BYTES || (rc == 0 || rc == ERR_EOF ? pos + h->bytes > size : false))
        return damaged(l, s, pos, "a batch that is truncated");
    if ((rc && rc != ERR_EOF) || h->base_offset < s->base_offset)
        return damaged(l, s, pos,
                       old_format_is_at(s->os, s->fd, pos) ? OLD_FORMAT_TEXT
                                                           : "bytes that are not a record batch");
    return 0;
}

/* An index that leads astray is as good as none: it is forgotten, and the next start makes a new one. */
static void distrust_index(struct log *l, struct log_seg *s)
{
    char path[LOG_PATH_MAX];
    logline(LOG_WARN, l->dir, "the index of segment %020lld is damaged and no longer used",
            (long long)s->base_offset);
    log_path(l, s->base_offset, "index", path, sizeof path);
    if (os_unlink(l->os, path)) logline(LOG_WARN, path, "cannot remove it: %s", os_why());
    s->index_n = 0;
    if (s->tail) s->tail->index_n = s->tail->mark.index_n = 0;
}

void log_distrust_times(struct log_seg *s, int64_t max_time_ms, int64_t max_time_offset)
{
    char path[LOG_PATH_MAX];
    logline(LOG_WARN, s->log->dir, "the time index of segment %020lld is damaged and no longer used",
            (long long)s->base_offset);
    log_path(s->log, s->base_offset, "timeindex", path, sizeof path);
    int rc = os_unlink(s->os, path);
    if (rc && rc != ERR_NOENT) logline(LOG_WARN, path, "cannot remove it: %s", os_why());
    s->time_n = 0;
    s->max_time_ms = max_time_ms;
    s->max_time_offset = max_time_offset;
}

/* Steps from the batch h at *pos to the first one with last offset >= offset. */
static int step_to(struct log *l, struct log_seg *s, int64_t offset, int64_t *pos, struct batch_head *h)
{
    while (h->last_offset < offset) {
        int64_t passed = h->last_offset;
        *pos += h->bytes;
        int rc = head_at(l, s, *pos, h);
        if (rc) return rc;
        if (h->base_offset <= passed) return damaged(l, s, *pos, "offsets are out of order");
    }
    return 0;
}

/* Position and head of the first batch with last offset >= offset. */
static int locate(struct log *l, struct log_seg *s, int64_t offset, int64_t *pos, struct batch_head *h)
{
    int rc = log_index_find(s, offset, pos);
    if (rc) return rc;
    rc = head_at(l, s, *pos, h);
    /* A batch that an index entry at or before the offset leads to begins at or before it, too. */
    if (*pos > 0 && !is_fenced(s, *pos) && rc != ERR_BUSY && rc != ERR_IO &&
        (rc || h->base_offset > offset)) {
        distrust_index(l, s);
        *pos = 0;
        rc = head_at(l, s, 0, h);
    }
    int64_t from = *pos;
    if (rc == 0) rc = step_to(l, s, offset, pos, h);
    if (rc || h->base_offset <= offset || from == 0) return rc;

    /* A gap, unless the first batch had a wrong offset, which no checksum covers. Only the one before tells.
     */
    struct batch_head earlier;
    int64_t at;
    if ((rc = log_index_floor(s, from - 1, &at)) != 0) return rc;
    rc = head_at(l, s, at, &earlier);
    if (rc) return rc == ERR_BUSY || rc == ERR_IO ? rc : 0; /* that entry of the index is wrong */
    return step_to(l, s, offset, &at, &earlier);
}

static void hint_to_front(struct log *l, size_t i)
{
    struct log_hint k = l->hints[i];
    memmove(l->hints + 1, l->hints, i * sizeof k);
    l->hints[0] = k;
}
static void remember(struct log *l, int64_t offset, struct log_seg *s, int64_t pos)
{
    size_t i = 0;
    while (i + 1 < NELEMS(l->hints) && (l->hints[i].seg != s || l->hints[i].offset != offset)) i++;
    l->hints[i] = (struct log_hint){offset, pos, s};
    hint_to_front(l, i);
}

/* The end of what somebody has read already, as near to the limit as can be: who waits for more asks again
 * and again from the same place. */
static void jump_by_hints(const struct log *l, const struct log_seg *s, int64_t pos, int64_t limit,
                          int64_t max_bytes, int64_t *end, int64_t *next)
{
    for (size_t i = 0; i < NELEMS(l->hints); i++) {
        const struct log_hint *k = &l->hints[i];
        if (k->seg != s || k->offset > limit || k->pos <= *end || k->pos - pos > max_bytes) continue;
        *end = k->pos;
        *next = k->offset;
    }
}

/* How much to load when the search for a range's end meets a cold page `needed` bytes into it: the whole
 * range and in order, so that the kernel reads ahead, and more for a reader that goes on where it stopped. */
#define AHEAD_BYTES_MAX ((int64_t)3 << 20)
static int64_t warm_bytes(int64_t max_bytes, int64_t needed, bool reads_on)
{
    int64_t bytes = max_i64(min_i64(max_bytes, INT32_MAX), needed) + BATCH_HEAD_BYTES;
    return bytes + (reads_on ? min_i64(3 * bytes, AHEAD_BYTES_MAX) : 0);
}

int log_read(struct log *l, int64_t offset, int64_t limit, int64_t max_bytes, bool at_least_one,
             struct log_range *out)
{
    *out = (struct log_range){0};
    if (offset == l->end_offset) return 0; /* no segment is touched */
    if (offset < log_local_start_offset(l) || offset > l->end_offset) return ERR_OFFSET_OUT_OF_RANGE;
    limit = min_i64(limit, l->flushed_offset);
    if (offset >= limit || (max_bytes <= 0 && !at_least_one)) return 0;
    struct log_seg *s = NULL;
    struct batch_head h;
    int64_t pos = 0, size;
    int rc;
    for (size_t i = 0; i < NELEMS(l->hints) && !s; i++)
        if (l->hints[i].seg && l->hints[i].offset == offset) {
            s = l->hints[i].seg;
            pos = l->hints[i].pos;
            hint_to_front(l, i);
        }
    if (s && is_fenced(s, pos)) s = NULL;
    if (s && s != log_active(l) && pos >= s->size)
        s = NULL; /* compaction left nothing there: look further on */
    bool reads_on = s != NULL;
    if (s) {
        if ((rc = log_seg_open(s)) != 0) return rc;
    } else {
        s = log_seg_of(l, offset);
        for (;;) {
            if ((rc = log_seg_open(s)) != 0) return rc;
            rc = locate(l, s, offset, &pos, &h);
            if (rc == 0) break;
            int i = seg_index(l, s);
            if (rc == ERR_CORRUPT_MESSAGE) l->damage.offset = offset;
            if (rc != ERR_EOF || i + 1 >= l->segs_n) return rc == ERR_EOF ? 0 : rc;
            if (!log_may_lack(l, offset) || !log_may_end_early(l, l->segs[i + 1]->base_offset) ||
                s->bad_pos >= 0) {
                rc = damaged(l, s, s->size, "records are missing");
                l->damage.offset = offset;
                return rc;
            }
            s = l->segs[i + 1]; /* a gap that compaction left at a segment's end */
        }
    }
    size = flushed_size(l, s);
    bool fenced = s->bad_pos >= 0;
    if (fenced) size = min_i64(size, s->bad_pos);
    int64_t end = pos, next = -1;
    bool capped = limit < l->flushed_offset;
    if (!capped && !fenced && size - pos <= max_bytes) {
        end = size; /* everything to the end of the segment: whole batches by construction */
        next = s == log_active(l) ? l->flushed_offset : l->segs[seg_index(l, s) + 1]->base_offset;
    } else {
        /* Cut at a batch's end: jump close by the index, then step over heads. A partial last batch would be
         * legal but wastes the client's bandwidth. */
        int64_t jump = pos;
        bool by_index = max_bytes > 0 && (!capped || (!fenced && size - pos > max_bytes));
        if (by_index && (rc = log_index_floor(s, pos + max_bytes, &jump)) != 0) return rc;
        bool jumped =
            jump > pos && (rc = head_at(l, s, jump, &h)) == 0 && (!capped || h.base_offset <= limit);
        if (jumped) {
            end = jump;
            next = h.base_offset;
        }
        if (capped && !fenced && !jumped) jump_by_hints(l, s, pos, limit, max_bytes, &end, &next);
        while (rc != ERR_BUSY && end < size && (jumped || (rc = head_at(l, s, end, &h)) == 0) &&
               h.base_offset < limit && (end + h.bytes - pos <= max_bytes || (at_least_one && end == pos))) {
            end += h.bytes;
            next = h.last_offset + 1;
            jumped = false;
        }
        if (rc == ERR_BUSY)
            log_warm_instead(l, pos, warm_bytes(max_bytes, l->cold.pos + l->cold.n - pos, reads_on));
        if (rc && rc != ERR_EOF && (rc != ERR_CORRUPT_MESSAGE || end == pos)) return rc;
    }
    if (end == pos) return 0;
    if (next >= 0 && !fenced) {
        struct log_seg *after = end == size && s != log_active(l) ? l->segs[seg_index(l, s) + 1] : NULL;
        if (after && after->base_offset == next) remember(l, next, after, 0); /* never across a gap */
        else remember(l, next, s, end);
    }
    *out = (struct log_range){.seg = s, .pos = pos, .bytes = end - pos, .next_offset = next};
    log_seg_get(s);
    return 0;
}

int log_read_verified(struct log_range *r, uint8_t *out)
{
    struct log_seg *s = r->seg;
    ssize_t n = log_pread(s, "log", s->fd, out, (size_t)r->bytes, r->pos);
    if (n < 0) return (int)n;
    r->bytes = log_sound_bytes(slice_of(out, (size_t)n), &r->next_offset);
    if (r->bytes) return 0;

    int rc = damaged(s->log, s, r->pos, LOG_BAD_BATCH);
    s->log->damage.offset = s->base_offset;
    return rc;
}

struct log_place log_place_after(const struct log *l, int64_t offset, const struct log_range *r)
{
    struct log_seg *s = log_active(l);
    if (r->seg) return (struct log_place){r->seg == s ? s->base_offset : -1, r->pos + r->bytes};
    if (offset == l->end_offset) return (struct log_place){s->base_offset, s->size};
    for (size_t i = 0; i < NELEMS(l->hints); i++)
        if (l->hints[i].seg == s && l->hints[i].offset == offset)
            return (struct log_place){s->base_offset, l->hints[i].pos};
    return (struct log_place){-1, 0};
}
int64_t log_bytes_after(const struct log *l, struct log_place place)
{
    const struct log_seg *s = log_active(l);
    return s->base_offset == place.segment ? s->size - place.pos : INT64_MAX;
}

int log_find_time(struct log *l, int64_t time_ms, int64_t from, struct log_range *out)
{
    *out = (struct log_range){0};
    int rc = 0;
    from = max_i64(from, l->start_offset);
    for (int i = 0; rc == 0 && i < l->segs_n; i++) {
        struct log_seg *s = l->segs[i];
        int64_t seg_end = i + 1 < l->segs_n ? l->segs[i + 1]->base_offset : l->end_offset;
        if (s->max_time_ms < time_ms || seg_end <= from) continue;
        int64_t offset, pos;
        struct batch_head h;
        if ((rc = log_seg_open(s)) != 0 || (rc = log_time_find(s, time_ms - 1, &offset)) != 0) return rc;
        if (offset >= seg_end) offset = s->base_offset; /* a time index that lies */
        offset = max_i64(offset, from);
        for (rc = locate(l, s, offset, &pos, &h); rc == 0; pos += h.bytes, rc = head_at(l, s, pos, &h)) {
            if (h.max_time_ms < time_ms || h.last_offset < from) continue;
            *out =
                (struct log_range){.seg = s, .pos = pos, .bytes = h.bytes, .next_offset = h.last_offset + 1};
            log_seg_get(s);
            return 0;
        }
        if (rc == ERR_EOF) rc = 0;
    }
    return rc;
}

int64_t log_max_time(const struct log *l)
{
    int64_t best = -1;
    for (int i = 0; i < l->segs_n; i++) best = max_i64(best, l->segs[i]->size ? l->segs[i]->max_time_ms : -1);
    return best;
}

int log_find_max_time(struct log *l, int64_t *time_ms, struct log_range *out)
{
    int64_t best = *time_ms = log_max_time(l);
    *out = (struct log_range){0};
    return best < 0 ? 0 : log_find_time(l, best, 0, out);
}

/* A time index that has lost its end still agrees with the batch that it names. */
static bool ends_with_newer(struct log *l, struct log_seg *s)
{
    struct batch_head h;
    int64_t pos;
    if (log_index_find(s, INT64_MAX, &pos)) return false;
    for (; head_at(l, s, pos, &h) == 0; pos += h.bytes)
        if (h.max_time_ms > s->max_time_ms) return true;
    return false;
}

bool log_check_max_time(struct log *l, struct log_seg *s)
{
    struct batch_head h;
    int64_t pos, found = -1, at = s->base_offset;
    if (s->max_time_ms < 0) return true;
    int rc = log_seg_open(s);
    if (rc == 0) rc = locate(l, s, s->max_time_offset, &pos, &h);
    if (rc == 0 && h.max_time_ms == s->max_time_ms && !ends_with_newer(l, s)) return true;
    logline(LOG_WARN, l->dir,
            "the time index of segment %020lld is damaged; using the timestamps in its records",
            (long long)s->base_offset);
    rc = log_seg_open(s);
    for (pos = 0; rc == 0 && (rc = head_at(l, s, pos, &h)) == 0; pos += h.bytes) {
        if (h.max_time_ms <= found) continue;
        found = h.max_time_ms;
        at = h.last_offset;
    }
    struct os_stat st;
    if (rc == ERR_CORRUPT_MESSAGE && os_fstat(s->os, s->fd, &st) == 0) { /* or it would never expire */
        s->max_time_ms = max_i64(max_i64(s->max_time_ms, found), st.mtime_ms);
        return true;
    }
    if (rc != ERR_EOF) return false;
    s->max_time_ms = found;
    s->max_time_offset = at;
    return true;
}
