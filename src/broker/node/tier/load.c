/* Loading an entry of the cache, on a job's thread. The first record of a segment takes three requests: the
 * manifest, the indexes and a window. */
#include "base/grow.h"
#include "kp/batch.h"
#include "os/page_cache.h"
#include "part/producers.h"
#include "tier/cache.h"
#include "tier/scan.h"

#include <stdio.h>

/* A window overlaps the next by one index entry, so it should span many. */
#define WINDOW_BYTES (4 << 20)
#define WINDOW_ENTRIES 16
#define WINDOW_BYTES_MAX (16 << 20)
#define PIECE_BYTES_MAX (32 << 20)
#define MARK_BYTES 4096
#define SEARCH_BYTES (1 << 20)
#define BODY_BYTES_MAX ((size_t)512 << 20)
#define OFFSET_ENTRY_BYTES 8
#define TIME_ENTRY_BYTES 12

static int damaged(struct tier_entry *e, const char *suffix, const char *what)
{
    strbuf_printf(&e->job.why, "%s.%s is damaged: %s", e->name, suffix, what);
    return ERR_FORMAT;
}

/* ---- the offset index ---- */
struct index_walk {
    struct slice left;
    int64_t offset, pos; /* of the last entry */
};

/* The batch at an entry's position begins at or below its offset. An index is only a shorter way, so the walk
 * ends at the first entry that cannot be right. */
static bool index_next(struct index_walk *w, const struct tier_entry *segment, int64_t bytes)
{
    if (w->left.n < OFFSET_ENTRY_BYTES) return false;
    int64_t delta = load_be32(w->left.p), pos = load_be32(w->left.p + 4);
    if (delta > segment->end_offset - segment->start_offset || pos < w->pos || pos >= bytes) return false;
    if (segment->start_offset + delta <= w->offset) return false;
    *w = (struct index_walk){slice_of(w->left.p + OFFSET_ENTRY_BYTES, w->left.n - OFFSET_ENTRY_BYTES),
                             segment->start_offset + delta, pos};
    return true;
}

/* ---- an outline ---- */
static void span_add(struct tier_outline *o, struct tier_span span)
{
    o->spans = grown_z(o->spans, o->spans_n, &o->spans_cap, sizeof *o->spans);
    o->spans[o->spans_n++] = span;
}

static void spans_make(struct tier_entry *e, struct slice index)
{
    struct tier_outline *o = &e->outline;
    struct index_walk w = {index, e->start_offset - 1, 0};
    span_add(o, (struct tier_span){w.offset, 0, e->bytes});
    for (int entries = 1; index_next(&w, e, e->bytes); entries++) {
        struct tier_span *last = &o->spans[o->spans_n - 1];
        int64_t bytes = w.pos - last->pos;
        struct index_walk after = w;
        if (bytes < (entries < WINDOW_ENTRIES ? WINDOW_BYTES_MAX : WINDOW_BYTES)) continue;
        if (!index_next(&after, e, e->bytes) || after.pos == w.pos) continue;
        last->end_pos = after.pos;
        span_add(o, (struct tier_span){w.offset, w.pos, e->bytes});
        entries = 0;
    }
}

static int64_t open_offset(struct slice snapshot)
{
    struct producers producers;
    producers_init(&producers);
    int64_t offset = producers_load(&producers, snapshot) ? -1 : producers_first_unstable(&producers);
    producers_fini(&producers);
    return offset;
}

static int outline_load(struct tier_entry *e)
{
    struct tier_job *j = &e->job;
    struct tier_outline *o = &e->outline;
    struct tiered_indexes x = {0};
    int rc = tiered_manifest_get(j->store, e->name, &o->manifest, &j->why);
    if (rc == 0 && tiered_manifest_log_bytes(o->manifest) != e->bytes)
        rc = damaged(e, "rsm-manifest", "it gives another size than " TIERED_TOPIC);
    if (rc == 0) rc = tiered_indexes_get(j->store, e->name, o->manifest, &x, &j->why);
    struct slice txns = x.v[TIERED_INDEX_TXNS];
    if (rc == 0 && (txns.n % TXN_INDEX_ENTRY_BYTES || aborted_txns_add(&o->aborted, txns)))
        rc = damaged(e, "indexes", "its transaction index cannot be read");
    if (rc == 0) {
        spans_make(e, x.v[TIERED_INDEX_OFFSET]);
        o->open_offset = open_offset(x.v[TIERED_INDEX_PRODUCERS]);
    }
    strbuf_fini(&x.bytes);
    return rc;
}

/* ---- a window ---- */
struct filling {
    struct tier_scan scan;
    struct tier_entry *entry;
    const struct tier_span *span;
    struct tier_mark last; /* where the last accepted batch begins */
    bool cut;              /* the rest of the segment is foreign */
};

static void mark_add(struct tier_window *w, struct tier_mark mark)
{
    while (w->marks_n && w->marks[w->marks_n - 1].pos >= mark.pos) w->marks_n--;
    w->marks = grown_z(w->marks, w->marks_n, &w->marks_cap, sizeof *w->marks);
    w->marks[w->marks_n++] = mark;
}

static int fill_batch(struct tier_scan *s, const uint8_t *batch, const struct batch_head *h)
{
    struct filling *f = CONTAINER_OF(s, struct filling, scan);
    struct tier_window *w = &f->entry->window;
    int64_t pos = s->pos - f->span->pos;
    (void)batch;
    if (pos == 0 && s->pos > 0 && h->base_offset > f->span->after_offset)
        return damaged(f->entry, "indexes", "its offset index does not fit the records");
    if ((f->cut = h->last_offset >= f->entry->key.to)) return TIER_SCAN_STOP;
    f->last = (struct tier_mark){s->next_offset, pos};
    if (!w->marks_n || pos - w->marks[w->marks_n - 1].pos >= MARK_BYTES) mark_add(w, f->last);
    return 0;
}

static int cache_failure(struct tier_entry *e, int rc)
{
    if (rc == 0) return 0;
    e->dir_failed = true;
    strbuf_reset(&e->job.why);
    strbuf_printf(&e->job.why, "cannot write to the cache of remote reads in %s: %s", e->dir, os_why());
    return ERR_IO;
}

static int fill_piece(struct tier_scan *s, struct slice batches)
{
    struct tier_entry *e = CONTAINER_OF(s, struct filling, scan)->entry;
    struct log_seg *file = &e->window.file;
    int rc = 0;
    for (size_t at = 0; rc == 0 && at < batches.n; at += OS_YIELD_BYTES) {
        if (at) os_yield();
        rc = os_pwrite(file->os, file->fd, batches.p + at, min_size(OS_YIELD_BYTES, batches.n - at),
                       file->size + (int64_t)at);
    }
    if (rc == 0) file->size += (int64_t)batches.n;
    return cache_failure(e, rc);
}

static int file_make(struct tier_entry *e)
{
    struct log_seg *file = &e->window.file;
    char path[4200];
    uint64_t random;
    os_entropy(file->os, &random, sizeof random);
    snprintf(path, sizeof path, "%s/remote-cache-%016llx", e->dir, (unsigned long long)random);
    file->fd = os_open(file->os, path, OS_READ | OS_WRITE | OS_CREATE | OS_EXCL);
    return cache_failure(e, file->fd < 0 ? file->fd : os_unlink(file->os, path));
}

static int window_load(struct tier_entry *e)
{
    const struct tier_outline *o = &e->outlined->outline;
    const struct tier_span *span = &o->spans[e->key.which];
    struct filling f = {.scan = {.job = &e->job,
                                 .name = e->name,
                                 .manifest = o->manifest,
                                 .pos = span->pos,
                                 .end_pos = span->end_pos,
                                 .piece_bytes = PIECE_BYTES_MAX,
                                 .next_offset = e->start_offset,
                                 .end_offset = e->end_offset,
                                 .batch = fill_batch,
                                 .piece = fill_piece},
                        .entry = e,
                        .span = span,
                        .last.offset = e->start_offset};
    int rc = file_make(e);
    if (rc == 0) rc = tier_scan(&f.scan);
    if ((rc == 0 || tier_is_damage(rc)) && cache_failure(e, os_flush(e->window.file.os, e->window.file.fd)))
        rc = ERR_IO;
    if (rc && !tier_is_damage(rc)) {
        e->window.marks_n = 0;
        return rc;
    }
    struct tier_mark end =
        f.scan.misordered ? f.last : (struct tier_mark){f.scan.next_offset, e->window.file.size};
    mark_add(&e->window, end);
    e->window.file.size = end.pos;
    bool is_last = (size_t)e->key.which + 1 == o->spans_n;
    if (rc == 0 && !f.cut && !is_last && end.offset <= span[1].after_offset)
        rc = damaged(e, "indexes", "its offset index does not fit the records");
    return rc;
}

/* ---- a lookup by time ---- */
struct search {
    struct tier_scan scan;
    struct tier_entry *entry;
};

static int search_batch(struct tier_scan *s, const uint8_t *batch, const struct batch_head *h)
{
    struct tier_entry *e = CONTAINER_OF(s, struct search, scan)->entry;
    struct kp_writer scratch;
    struct record_iter it = {0};
    struct record r;
    struct slice body;
    if (h->base_offset >= e->key.to) return TIER_SCAN_STOP;
    if (h->max_time_ms < e->key.which || h->last_offset < e->key.from) return 0;
    kp_writer_init(&scratch, 0);
    int rc = batch_body(batch, h, BODY_BYTES_MAX, &scratch, &body);
    if (rc == 0) record_iter_init(&it, h, body);
    while (rc == 0 && e->found.offset < 0 && record_next(&it, &r))
        if (r.time_ms >= e->key.which && r.offset >= e->key.from)
            e->found = (struct tier_found){r.offset, r.time_ms};
    kp_writer_fini(&scratch);
    if (rc || it.err) return damaged(e, "log", "the records of a batch cannot be read");
    return e->found.offset < 0 ? 0 : TIER_SCAN_STOP;
}

/* Returns the position before which every record is older, or below the first offset that counts. */
static int64_t search_start(const struct tier_entry *e, const struct tiered_indexes *x, int64_t bytes)
{
    struct slice times = x->v[TIERED_INDEX_TIME];
    int64_t delta = 0, older_ms = -1, pos = 0;
    for (size_t at = 0; at + TIME_ENTRY_BYTES <= times.n; at += TIME_ENTRY_BYTES) {
        int64_t ms = (int64_t)load_be64(times.p + at), to = load_be32(times.p + at + 8);
        if (ms >= e->key.which || ms <= older_ms || to > e->end_offset - e->start_offset) break;
        older_ms = ms;
        delta = to;
    }
    int64_t offset = max_i64(e->start_offset + delta, e->key.from);
    for (struct index_walk w = {x->v[TIERED_INDEX_OFFSET], e->start_offset - 1, 0};
         index_next(&w, e, bytes) && w.offset <= offset;)
        pos = w.pos;
    return pos;
}

static int found_load(struct tier_entry *e)
{
    struct tier_job *j = &e->job;
    const struct tiered_manifest *m = e->outlined->outline.manifest;
    struct tiered_indexes x = {0};
    struct search s = {.scan = {.job = j,
                                .name = e->name,
                                .manifest = m,
                                .end_pos = tiered_manifest_log_bytes(m),
                                .piece_bytes = SEARCH_BYTES,
                                .next_offset = e->start_offset,
                                .end_offset = e->end_offset,
                                .batch = search_batch},
                       .entry = e};
    e->found = (struct tier_found){-1, -1};
    int rc = tiered_indexes_get(j->store, e->name, m, &x, &j->why);
    if (rc == 0) s.scan.pos = search_start(e, &x, s.scan.end_pos);
    strbuf_fini(&x.bytes);
    return rc ? rc : tier_scan(&s.scan);
}

int tier_entry_run(struct tier_job *j)
{
    struct tier_entry *e = CONTAINER_OF(j, struct tier_entry, job);
    return e->key.kind == TIER_OUTLINE  ? outline_load(e)
           : e->key.kind == TIER_WINDOW ? window_load(e)
                                        : found_load(e);
}
