/* Reading remote records through the cache: the implementation of part/remote.h.
 *
 * A consumer that reads on causes the next windows to be loaded ahead: three from a directory, and from S3
 * twice as many as there are reader threads. A fetch never waits for a download while it has other records
 * to return. */
#include "tier/cache.h"
#include "base/url.h"
#include "tier/tier_int.h"

#define OUTLINES_AHEAD 2
#define DIRECTORY_WINDOWS_AHEAD 3
#define MISS_AGAIN_MS 5000
#define TELL_AGAIN_MS 600000

/* One usable segment of a partition. Valid until the catalog changes. */
struct source {
    struct tier_part *tp;
    struct part *part;
    struct tier_segment *segment;
    int64_t end; /* after its last usable record */
};

static struct tier_part *tier_of(const struct part *p)
{
    return tier_part_of(p->home->shard->broker->tiers, p->topic_id, p->index);
}

/* ---- segments and their entries ---- */
/* No segment has this offset. Another broker may have uploaded or deleted one, so the catalog is read again
 * before that counts as an error. */
static int missed(struct tier_part *tp, const struct part *p, int64_t offset)
{
    int64_t now = tier_now_ns(tp->tiers);
    if (!tp->missing && (!tp->missed_ns || now - tp->missed_ns >= (int64_t)MISS_AGAIN_MS * 1000000)) {
        tp->missed_ns = now;
        tp->missing = true;
        tier_poke(tp);
    }
    if (tp->missing) return PART_PENDING;
    /* A follower's start offset is only behind that of its leader. */
    if (tp->known && part_leads(p) && now >= tp->tell_missed_ns) {
        tp->tell_missed_ns = now + (int64_t)TELL_AGAIN_MS * 1000000;
        logline(LOG_ERROR, log_directory(p->log),
                "cannot read offset %lld: " TIERED_TOPIC " has no segment for it", (long long)offset);
    }
    return ERR_KAFKA_STORAGE_ERROR;
}

static int source_at(struct source *x, const struct tier_view *v, int64_t offset)
{
    x->segment = tier_segment_at(v, offset, &x->end);
    return x->segment ? 0 : missed(x->tp, x->part, offset);
}

static int failed(const struct source *x, const struct tier_entry *e)
{
    if (tier_is_damage(e->job.rc) && !x->segment->told)
        logline(LOG_ERROR, log_directory(x->part->log), "cannot read remote offsets %lld to %lld: %s",
                (long long)x->segment->start_offset, (long long)x->segment->end_offset,
                strbuf_cstr(&e->job.why));
    x->segment->told |= tier_is_damage(e->job.rc);
    return ERR_KAFKA_STORAGE_ERROR;
}

/* Returns the entry if it has been loaded, well or not. Otherwise its load is started, if possible. */
static struct tier_entry *entry_of(const struct source *x, struct tier_key key, struct tier_entry *outlined,
                                   bool ahead)
{
    struct tier_cache *cache = x->tp->tiers->cache;
    const struct tier_segment *s = x->segment;
    key.segment = s->id;
    struct tier_entry *e = tier_cache_find(cache, &key, ahead);
    if (e) return e->job.busy ? NULL : e;
    const struct tier_span *span =
        outlined && key.kind == TIER_WINDOW ? &outlined->outline.spans[key.which] : NULL;
    (void)tier_cache_load(cache, &(struct tier_entry){.key = key,
                                                      .topic_id = x->part->topic_id,
                                                      .partition = x->part->index,
                                                      .name = tier_key(x->tp, s),
                                                      .start_offset = s->start_offset,
                                                      .end_offset = s->end_offset,
                                                      .bytes = span ? span->end_pos - span->pos : s->bytes,
                                                      .outlined = outlined,
                                                      .ahead = ahead});
    return NULL;
}

static int outline_of(const struct source *x, struct tier_entry **out)
{
    *out = entry_of(x, (struct tier_key){.kind = TIER_OUTLINE}, NULL, false);
    return !*out ? PART_PENDING : (*out)->job.rc ? failed(x, *out) : 0;
}

static size_t span_of(const struct tier_outline *o, int64_t offset)
{
    size_t i = o->spans_n - 1;
    while (i > 0 && o->spans[i].after_offset >= offset) i--;
    return i;
}

static struct tier_entry *window_of(const struct source *x, struct tier_entry *outlined, size_t span,
                                    bool ahead)
{
    return entry_of(x, (struct tier_key){.kind = TIER_WINDOW, .which = (int64_t)span, .to = x->end}, outlined,
                    ahead);
}

/* ---- reading ahead ---- */
/* Returns how many reads in a row have led up to this one. */
static int trail_extend(struct tier_part *tp, int64_t offset, int64_t next_offset)
{
    size_t i = 0;
    while (i + 1 < TIER_TRAILS && tp->trails[i].next_offset != offset) i++;
    int reads = tp->trails[i].next_offset == offset ? tp->trails[i].reads : 0;
    memmove(tp->trails + 1, tp->trails, i * sizeof *tp->trails);
    tp->trails[0] = (struct tier_trail){next_offset, reads < INT16_MAX ? reads + 1 : reads};
    return reads;
}

/* For S3 there are more windows than threads, so that those do not idle while the reader waits for a slow
 * one. A directory responds at once, and more would only lengthen its disk's queue. */
static int windows_ahead_max(const struct tiers *t)
{
    bool is_s3 = url_has_scheme(t->b->node->tiers->store.url, "s3");
    return is_s3 ? 2 * tier_workers_max(&t->workers, TIER_WORK_READ) : DIRECTORY_WINDOWS_AHEAD;
}

/* An outline takes two requests in a row, so it is loaded well before its windows are due. */
static void outlines_ahead(struct source x, const struct tier_view *v)
{
    for (int i = 0; i < OUTLINES_AHEAD && x.end < v->local_start_offset; i++) {
        if ((x.segment = tier_segment_at(v, x.end, &x.end)) == NULL) return;
        (void)entry_of(&x, (struct tier_key){.kind = TIER_OUTLINE}, NULL, true);
    }
}

/* Loads the windows from this offset on. An outline that is missing counts as one of them. */
static void read_ahead(struct source x, const struct tier_view *v, int64_t offset, int windows)
{
    while (windows > 0 && offset < v->local_start_offset &&
           (x.segment = tier_segment_at(v, offset, &x.end)) != NULL) {
        struct tier_entry *e = entry_of(&x, (struct tier_key){.kind = TIER_OUTLINE}, NULL, true);
        if (e && e->job.rc) return;
        if (!e) windows--;
        for (size_t i = e ? span_of(&e->outline, offset) : 0; e && i < e->outline.spans_n && windows > 0;
             i++, windows--)
            (void)window_of(&x, e, i, true);
        offset = x.end;
    }
}

/* ---- batches in a window ---- */
static int head_at(struct log_seg *file, int64_t pos, struct batch_head *h)
{
    uint8_t bytes[BATCH_HEAD_BYTES];
    ssize_t n = log_pread(file, "log", file->fd, bytes, sizeof bytes, pos);
    if (n == ERR_BUSY) return ERR_BUSY;
    bool sound = n == sizeof bytes && batch_head_parse(slice_of(bytes, sizeof bytes), h) != ERR_FORMAT;
    return sound && h->bytes <= file->size - pos ? 0 : ERR_KAFKA_STORAGE_ERROR;
}

/* Returns the last mark at or below an offset and a position. The first one is at position 0. */
static struct tier_mark mark_below(const struct tier_window *w, int64_t offset, int64_t pos)
{
    size_t low = 0, high = w->marks_n - 1;
    while (low < high) {
        size_t middle = low + (high - low + 1) / 2;
        if (w->marks[middle].offset <= offset && w->marks[middle].pos <= pos) low = middle;
        else high = middle - 1;
    }
    return w->marks[low];
}

/* The window has a batch that ends at or above r->offset. */
static int window_read(struct tier_window *w, const struct part_read *r, int64_t limit, struct log_range *out)
{
    struct tier_mark from = mark_below(w, r->offset, INT64_MAX);
    struct batch_head h;
    int rc;
    while ((rc = head_at(&w->file, from.pos, &h)) == 0 && h.last_offset < r->offset) from.pos += h.bytes;
    if (rc || h.base_offset >= limit || (h.bytes > r->max_bytes && !r->at_least_one)) return rc;
    struct tier_mark to = mark_below(w, limit, from.pos + min_i64(r->max_bytes, INT32_MAX));
    if (to.pos <= from.pos) to = (struct tier_mark){h.last_offset + 1, from.pos + h.bytes};
    *out = (struct log_range){
        .seg = &w->file, .pos = from.pos, .bytes = to.pos - from.pos, .next_offset = to.offset};
    log_seg_get(out->seg);
    return 0;
}

static int remote_read(struct part *p, const struct part_read *r, struct log_range *out)
{
    struct source x = {.tp = tier_of(p), .part = p};
    struct tiers *t = x.tp->tiers;
    const struct tier_view v = tier_view(x.tp, p);
    struct tier_entry *outlined, *e = NULL;
    *out = (struct log_range){0};
    int rc = source_at(&x, &v, r->offset);
    if (rc == 0) rc = outline_of(&x, &outlined);
    if (rc == 0 && (e = window_of(&x, outlined, span_of(&outlined->outline, r->offset), false)) == NULL)
        rc = PART_PENDING;
    t->counts.cache_misses += rc == PART_PENDING;
    if (rc) return rc;
    t->counts.cache_hits++;
    struct tier_window *w = &e->window;
    if (!w->marks_n || r->offset >= w->marks[w->marks_n - 1].offset) {
        out->next_offset = e->job.rc ? 0 : x.end; /* compaction has left nothing here (KAFKA-15388) */
        return e->job.rc ? failed(&x, e) : 0;
    }
    w->file.log = p->log;
    rc = window_read(w, r, part_read_limit(p, r->isolation), out);
    if (rc == ERR_KAFKA_STORAGE_ERROR) {
        logline(LOG_WARN, e->dir, "a file of the cache cannot be read; it will be downloaded again");
        e->job.rc = ERR_IO;
        w->marks_n = 0;
    }
    if (rc || !out->seg) return rc;
    e->consumed |= out->pos + out->bytes == w->file.size;
    int reads = trail_extend(x.tp, r->offset, out->next_offset);
    if (reads > 1) outlines_ahead(x, &v);
    if (reads) read_ahead(x, &v, r->offset, 1 + (int)min_i64(4 * reads, windows_ahead_max(t)));
    return 0;
}

/* ---- transactions ---- */
/* Adds the transactions that were aborted in x at or after `cursor`. Returns whether all that began below
 * `to` have ended by then. */
static bool collect(const struct source *x, const struct tier_outline *o, int64_t cursor, int64_t to,
                    struct aborted_txns *out)
{
    for (size_t i = 0; i < o->aborted.n && o->aborted.v[i].last_offset < x->end; i++) {
        const struct aborted_txn *t = &o->aborted.v[i];
        if (t->last_offset < cursor) continue;
        if (t->first_offset < to) aborted_txns_push(out, t);
        if (t->stable_offset >= to) return true;
    }
    return x->end == x->segment->end_offset + 1 && to <= min_i64(x->end, o->open_offset);
}

/* A segment without aborted transactions can only say that the search is over, so it is asked less and less
 * often (KAFKA-16780). */
static int remote_aborted(struct part *p, int64_t from, int64_t to, struct aborted_txns *out)
{
    struct source x = {.tp = tier_of(p), .part = p};
    const struct tier_view v = tier_view(x.tp, p);
    for (uint64_t nth = 1; from < v.local_start_offset; from = x.end, nth++) {
        struct tier_entry *e;
        int rc = source_at(&x, &v, from);
        if (rc) return rc;
        bool needed = !x.segment->txn_index_empty;
        if (!needed && (nth & (nth - 1))) continue;
        if ((rc = outline_of(&x, &e)) == 0 && collect(&x, &e->outline, from, to, out)) return 0;
        if (rc == PART_PENDING || (rc && needed)) return rc;
    }
    return log_aborted(p->log, from, to, out);
}

/* ---- times and offsets ---- */
static int remote_find_time(struct part *p, int64_t time_ms, int64_t *offset, int64_t *found_ms)
{
    struct source x = {.tp = tier_of(p), .part = p};
    const struct tier_view v = tier_view(x.tp, p);
    /* A catalog that is still being read would skip the segments that it lacks. */
    int rc = source_at(&x, &v, v.local_start_offset - 1);
    if (rc) return rc;
    for (int64_t from = tier_time_floor(&v, time_ms); from < v.local_start_offset; from = x.end) {
        struct tier_entry *outlined;
        rc = source_at(&x, &v, from);
        if (rc == 0 && x.segment->max_time_ms < time_ms) continue;
        if (rc || (rc = outline_of(&x, &outlined)) != 0) return rc;
        const struct tier_key key = {.kind = TIER_FOUND, .which = time_ms, .from = from, .to = x.end};
        const struct tier_entry *e = entry_of(&x, key, outlined, false);
        if (!e || e->job.rc) return e ? failed(&x, e) : PART_PENDING;
        if (e->found.offset < 0) continue;
        *offset = e->found.offset;
        *found_ms = e->found.time_ms;
        break;
    }
    return 0;
}

static int64_t remote_max_time(struct part *p)
{
    const struct tier_view v = tier_view(tier_of(p), p);
    return tier_max_time(&v);
}

static int64_t remote_copied_end(struct part *p)
{
    const struct tier_view v = tier_view(tier_of(p), p);
    int64_t end = tier_covered_to(&v, v.local_start_offset), usable;
    return end > v.start_offset && tier_segment_at(&v, end - 1, &usable) ? end : -1;
}

const struct part_remote tier_remote = {remote_read,        remote_aborted,    remote_find_time,
                                        remote_max_time,    remote_copied_end, tier_seed,
                                        tier_await_follower};
