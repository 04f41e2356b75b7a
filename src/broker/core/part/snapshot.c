#include "part/snapshot.h"
#include "base/i64s.h"
#include "base/logline.h"
#include "base/text.h"
#include "log/inventory.h"
#include "log/listing.h"

#include <stdio.h>
#include <stdlib.h>

void part_snapshot_path(const char *dir, int64_t offset, char *out, size_t n)
{
    snprintf(out, n, "%s/%020lld.snapshot", dir, (long long)offset);
}

static bool begins_segment(const struct log *l, int64_t offset)
{
    return log_seg_of(l, offset)->base_offset == offset;
}

/* Returns whether the snapshot at this offset alone knows the producers of remote records. */
static bool is_anchor(const struct part *p, int64_t at)
{
    return log_config(p->log)->tiered && at == log_segment(p->log, 0)->base_offset;
}

/* ---- writing ---- */
int64_t part_obsolete_snapshot(const struct part *p)
{
    return p->older_snapshot && !begins_segment(p->log, p->older_snapshot) ? p->older_snapshot : 0;
}

void part_note_snapshot(struct part *p, int64_t at, int64_t pos)
{
    p->older_snapshot = p->snapshot_offset;
    p->snapshot_offset = at;
    p->snapshot_pos = pos;
}

/* So much is read as fast as a file is opened. Ten thousand partitions with a record a minute each would
 * otherwise have as many files made and removed. */
#define SNAPSHOT_SPARES_BYTES 65536

bool part_wants_snapshot(const struct part *p)
{
    const struct log *l = p->log;
    return p->snapshot_offset < log_flushed_offset(l) &&
           log_active_segment(l)->size - p->snapshot_pos >= SNAPSHOT_SPARES_BYTES;
}

int part_snapshot(struct part *p, int64_t at)
{
    struct os *os = p->home->shard->os;
    int64_t obsolete = part_obsolete_snapshot(p);
    char path[4200];
    struct strbuf b;
    if (at == p->snapshot_offset) return 0;
    strbuf_init(&b);
    (begins_segment(p->log, at) ? producers_save : producers_save_batches)(&p->producers, &b);
    part_snapshot_path(log_directory(p->log), at, path, sizeof path);
    int rc = (is_anchor(p, at) ? os_write_file_atomic : os_write_file_over)(os, path, b.s, b.n);
    strbuf_fini(&b);
    if (rc) return rc;
    part_note_snapshot(p, at, 0);
    if (obsolete == 0) return 0;
    part_snapshot_path(log_directory(p->log), obsolete, path, sizeof path);
    rc = os_unlink(os, path);
    return rc == ERR_NOENT ? 0 : rc;
}

int part_snapshot_new_segment(struct part *p)
{
    int64_t at = log_end_offset(p->log);
    p->snapshot_pos = 0;
    int rc = part_snapshot(p, at);
    if (rc && !err_passes(rc) && is_anchor(p, at)) return part_mark_unsettled(p, ERR_IO);
    if (rc) logline(LOG_WARN, log_directory(p->log), "cannot write a producer snapshot: %s", os_why());
    return 0;
}

int part_roll(struct part *p, int64_t now_ms)
{
    int rc = log_roll(p->log, now_ms);
    if (rc == 0) rc = part_snapshot_new_segment(p);
    return part_failed(p, rc, "rolling a segment");
}

int part_renew_snapshot(struct part *p)
{
    bool is_void = p->snapshot_offset && log_segment(p->log, 0)->base_offset == log_end_offset(p->log);
    return is_void ? part_snapshot_new_segment(p) : 0;
}

/* ---- for tiered storage ---- */
#define SNAPSHOT_BYTES_MAX (256 << 20)

struct rebuild {
    struct producers producers;
    int64_t to;
};
static int rebuild_batch(void *arg, const uint8_t *batch, const struct batch_head *h)
{
    struct rebuild *x = arg;
    struct aborted_txn aborted;
    if (h->base_offset >= x->to) return ERR_EOF;
    (void)!producers_note(&x->producers, batch, h, &aborted);
    producers_committed(&x->producers, INT64_MAX);
    return h->last_offset + 1 >= x->to ? ERR_EOF : 0;
}

int part_snapshot_get(struct os *os, const char *dir, const struct i64s *bases, int32_t own_epoch,
                      struct strbuf *out, bool *rebuilt)
{
    struct rebuild x = {.to = bases->v[bases->n - 1]};
    int i = bases->n, rc = 0;
    bool sound = false;
    producers_init(&x.producers);
    while (rc == 0 && !sound && i > 0) {
        char path[4200];
        part_snapshot_path(dir, bases->v[--i], path, sizeof path);
        strbuf_reset(out);
        rc = os_read_file(os, path, SNAPSHOT_BYTES_MAX, out);
        sound = rc == 0 && producers_load(&x.producers, strbuf_slice(out)) == 0;
        if (rc == ERR_NOENT || rc == ERR_FORMAT) rc = 0;
        if (sound) break;
        producers_fini(&x.producers);
        producers_init(&x.producers);
    }
    *rebuilt = !sound || i < bases->n - 1;
    if (rc == 0 && *rebuilt) {
        struct log_peek_bad bad;
        int64_t start, end;
        producers_set_own_epoch(&x.producers, own_epoch);
        rc = log_peek(os, dir, bases->v[i], rebuild_batch, &x, &start, &end, &bad);
        if (rc == 0 && (bad.why || end < x.to)) rc = ERR_FORMAT;
        if (rc == ERR_EOF) rc = 0;
        strbuf_reset(out);
        producers_save(&x.producers, out);
    }
    producers_fini(&x.producers);
    return rc;
}

/* ---- opening ---- */
static bool replay(void *arg, const uint8_t *batch, const struct batch_head *h, struct aborted_txn *aborted)
{
    struct part *p = arg;
    return producers_note(&p->producers, batch, h, aborted);
}

static int note_file(void *arg, const char *name, bool is_dir)
{
    if (!is_dir && strspn(name, "0123456789") == 20 && strcmp(name + 20, ".snapshot") == 0)
        i64s_add(arg, text_leading_i64(name, INT64_MAX));
    return 0;
}
static int note_segment(void *arg, const char *name, bool is_dir)
{
    int64_t *first = arg;
    if (!is_dir && strspn(name, "0123456789") == 20 && strcmp(name + 20, ".log") == 0)
        *first = min_i64(*first, text_leading_i64(name, INT64_MAX));
    return 0;
}
/* Returns the base offset of the first segment, or 0 if there is none. */
static int64_t first_base_offset(const struct log_listing *listing)
{
    int64_t first = INT64_MAX;
    return log_listing_visit(listing, note_segment, &first) || first == INT64_MAX ? 0 : first;
}
/* The snapshot where a log's files begin describes only records that are gone or remote, and it may be all
 * that knows of a producer or an open transaction. */
static int64_t trusted_to(const struct log_open_opts *o, int64_t first)
{
    return o->clean ? INT64_MAX : max_i64(first, o->recovery_point);
}
static int list_snapshots(struct os *os, const char *dir, struct log_listing *listing, struct i64s *out)
{
    *out = (struct i64s){0};
    int rc = log_listing_read(os, dir, listing);
    if (rc == 0) rc = log_listing_visit(listing, note_file, out);
    i64s_sort(out);
    return rc;
}

static void forget_producers(struct part *p)
{
    producers_fini(&p->producers);
    producers_init(&p->producers);
    p->snapshot_offset = p->older_snapshot = p->snapshot_pos = 0;
}

/* Snapshots let a start read less. One that is not sound gives way to the one before; without any the whole
 * log is read. A segment that is read anew wants one from before it, or its transactions would not be known.
 * One below `first` is void: the deleted records after it may have ended its transactions. */
static int load_producers(struct part *p, const char *dir, const struct i64s *files, int64_t first,
                          int64_t latest, int64_t *replay_from)
{
    int rc = 0;
    *replay_from = 0;
    for (int i = files->n - 1; i >= 0 && rc == 0 && *replay_from == 0; i--) {
        char path[4200];
        struct strbuf b;
        if (files->v[i] < first) break;
        if (files->v[i] > latest) continue;
        strbuf_init(&b);
        part_snapshot_path(dir, files->v[i], path, sizeof path);
        rc = os_read_file(p->home->shard->os, path, SNAPSHOT_BYTES_MAX, &b);
        if (rc == ERR_FORMAT) rc = 0; /* too large to be one */
        else if (rc == 0 && producers_load(&p->producers, strbuf_slice(&b)) == 0) {
            *replay_from = p->snapshot_offset = files->v[i];
            p->older_snapshot = i ? files->v[i - 1] : 0;
        }
        if (*replay_from == 0) forget_producers(p);
        strbuf_fini(&b);
    }
    return rc;
}

/* Kept are the newest two and those where a segment begins. */
static int drop_stray_snapshots(struct part *p, const struct i64s *files)
{
    int rc = 0;
    for (int i = 0; i < files->n && rc == 0; i++) {
        int64_t at = files->v[i];
        char path[4200];
        bool beyond = at > log_end_offset(p->log); /* it speaks of batches that recovery cut */
        if (!beyond && (i >= files->n - 2 || begins_segment(p->log, at))) continue;
        part_snapshot_path(log_directory(p->log), at, path, sizeof path);
        rc = os_unlink(p->home->shard->os, path);
        if (rc == ERR_NOENT) rc = 0; /* recovery dropped it with its segment */
    }
    return rc;
}

/* Opens the log and brings the producers to its end. A second turn is needed when recovery cut what the
 * snapshot speaks of, or found that a segment must be read anew after all and transactions in it were not
 * told. */
int part_open_log(struct part *p, const char *dir, const struct log_cfg *cfg, struct log_open_opts *o)
{
    struct os *os = p->home->shard->os;
    o->scan_cb = replay;
    o->scan_arg = p;
    char cut[sizeof o->cut] = "";
    int64_t latest = INT64_MAX, recovery_point = o->recovery_point;
    for (;;) {
        struct i64s files;
        struct log_listing listing = {0};
        int rc = list_snapshots(os, dir, &listing, &files);
        int64_t first = rc ? 0 : first_base_offset(&listing);
        if (rc == 0)
            rc =
                load_producers(p, dir, &files, first, min_i64(latest, trusted_to(o, first)), &o->replay_from);
        o->listing = &listing;
        producers_set_own_epoch(&p->producers, part_own_epoch(p));
        if (rc == 0) rc = log_open(os, &p->home->files, dir, cfg, o, &p->log);
        o->listing = NULL;
        log_listing_fini(&listing);
        if (o->cut[0]) memcpy(cut, o->cut, sizeof cut);
        bool beyond = rc == 0 && o->replay_from > log_end_offset(p->log),
             missed = rc == 0 && log_txns_missed(p->log) >= 0;
        /* All segments were lost, and the log begins anew behind the snapshot. */
        bool is_void = rc == 0 && o->replay_from && o->replay_from < log_segment(p->log, 0)->base_offset;
        if (rc == 0) rc = drop_stray_snapshots(p, &files);
        i64s_fini(&files);
        if (rc || !(beyond || missed || is_void)) {
            memcpy(o->cut, cut, sizeof cut);
            o->recovery_point = recovery_point;
            if (rc == 0 && p->snapshot_offset == log_end_offset(p->log))
                p->snapshot_pos = log_active_segment(p->log)->size;
            return rc;
        }
        if (beyond) latest = log_end_offset(p->log);
        if (missed) {
            o->keep_below = log_open_keeps_below(o);
            o->recovery_point =
                o->clean ? log_txns_missed(p->log) : min_i64(o->recovery_point, log_txns_missed(p->log));
            o->clean = false;
        }
        log_free(p->log);
        p->log = NULL;
        forget_producers(p);
    }
}

static int stop_at_producer(void *arg, const uint8_t *batch, const struct batch_head *h)
{
    const struct producer *e = arg;
    (void)batch;
    return h->producer_id == e->id && !(h->attributes & BATCH_CONTROL) ? ERR_EOF : 0;
}

/* Returns true if the log is known to have no batch of e's open transaction. Usually it has the first. */
static bool txn_is_gone(struct part *p, struct producer *e)
{
    struct log_range r = {0};
    struct log_peek_bad bad;
    int64_t first = e->txn_first_offset, start, end;
    if (!log_may_lack(p->log, first) || log_start_offset(p->log) < log_local_start_offset(p->log))
        return false;
    if (first >= log_start_offset(p->log) && log_read(p->log, first, first + 1, 1, true, &r)) return false;
    if (r.seg) {
        log_seg_put(r.seg);
        return false;
    }
    int rc =
        log_peek(p->home->shard->os, log_directory(p->log), first, stop_at_producer, e, &start, &end, &bad);
    return rc == 0 && !bad.why && end == log_end_offset(p->log);
}

void part_end_compacted_txns(struct part *p)
{
    if (log_findings(p->log)->disputed) return;
    LIST_FOREACH(l, &p->producers.open)
    {
        struct producer *e = LIST_ENTRY(l, struct producer, open);
        if (txn_is_gone(p, e)) producers_drop_txn(&p->producers, e);
    }
}
