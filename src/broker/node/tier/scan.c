#include "tier/scan.h"

static int damaged(struct tier_scan *s, const char *what)
{
    strbuf_printf(&s->job->why, "%s%s is damaged at position %lld: %s", s->name, s->manifest ? ".log" : "",
                  (long long)s->pos, what);
    return ERR_FORMAT;
}

static int piece_read(struct tier_scan *s, size_t bytes)
{
    struct tier_job *j = s->job;
    struct strbuf *b = j->buffer;
    if (atomic_load(&j->cancelled)) {
        strbuf_add_cstr(&j->why, "cancelled");
        return ERR_IO;
    }
    if (s->manifest) return tiered_log_get(j->store, s->name, s->manifest, s->pos, bytes, b, &j->why);
    if (b->cap <= bytes) b->s = xrealloc(b->s, b->cap = bytes + 1);
    unpoison(b->s, 0, bytes + 1);
    ssize_t got = os_pread(j->os, s->fd, b->s, bytes, s->pos);
    b->n = got > 0 ? (size_t)got : 0;
    if (got < 0) strbuf_printf(&j->why, "cannot read %s: %s", s->name, os_why());
    return got < 0 ? (int)got : b->n < bytes ? damaged(s, "it is truncated") : 0;
}

/* Accepts the whole batches at the front of a piece. *needed gets the size of the one that follows, if known.
 */
static int piece_walk(struct tier_scan *s, struct slice in, int64_t *needed)
{
    struct batch_head h;
    for (*needed = 0; s->pos < s->end_pos; in = slice_of(in.p + h.bytes, in.n - (size_t)h.bytes)) {
        if (s->end_pos - s->pos < BATCH_HEAD_BYTES) return damaged(s, "a batch is truncated");
        if (in.n < BATCH_HEAD_BYTES) return 0;
        int rc = batch_head_parse(in, &h);
        if (rc == ERR_FORMAT) return damaged(s, "there is no record batch");
        if (h.bytes > s->end_pos - s->pos) return damaged(s, "a batch is truncated");
        if (rc) {
            *needed = h.bytes;
            return 0;
        }
        if (!batch_crc_ok(in.p, h.bytes)) return damaged(s, "a batch fails its checksum");
        s->misordered = h.base_offset < s->next_offset || h.last_offset > s->end_offset;
        if (s->misordered) return damaged(s, "its offsets are out of order");
        if ((rc = s->batch(s, in.p, &h)) != 0) return rc;
        if (s->pos / OS_YIELD_BYTES != (s->pos + h.bytes) / OS_YIELD_BYTES) os_yield();
        s->pos += h.bytes;
        s->next_offset = h.last_offset + 1;
    }
    return 0;
}

int tier_scan(struct tier_scan *s)
{
    int64_t needed = 0;
    int rc = 0;
    while (rc == 0 && s->pos < s->end_pos) {
        int64_t from = s->pos;
        if ((rc = piece_read(s, (size_t)min_i64(max_i64(needed, s->piece_bytes), s->end_pos - from))) != 0)
            break;
        rc = piece_walk(s, strbuf_slice(s->job->buffer), &needed);
        int kept =
            s->piece && s->pos > from ? s->piece(s, slice_of(s->job->buffer->s, (size_t)(s->pos - from))) : 0;
        if (kept) rc = kept;
    }
    return rc == TIER_SCAN_STOP ? 0 : rc;
}
