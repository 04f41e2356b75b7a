/* Copying a leader's closed segments to the store, one at a time and oldest first.
 *
 *   PREPARING -> READY --COPY_STARTED is in the catalog--> PUTTING -> PUT --COPY_FINISHED is--> the next one
 *                  ^-------------- the store failed ---------/
 *
 * Preparing reads the whole segment, because the copy will be the only one. It verifies every batch, and
 * derives the indexes, epochs and timestamps from them. An upload that is given up stays COPY_STARTED, and a
 * leader deletes it. If that has happened while it ran, it removes its own objects (CLEANING). */
#include "base/grow.h"
#include "base/i64s.h"
#include "part/snapshot.h"
#include "tier/scan.h"
#include "tier/tier_int.h"

#include <stdio.h>
#include <stdlib.h>

#define INDEX_INTERVAL_BYTES 4096
#define SCAN_BYTES (256 << 10) /* stays in the processor's cache */
#define CLEAN_TRIES_MAX 5
#define SOON_MS 50

struct tier_upload {
    struct tier_job job;
    struct tier_part *tp;
    enum { PREPARING, READY, PUTTING, PUT, CLEANING } phase;
    int32_t leader_epoch;
    bool seated;    /* it counts towards tiers.uploads_n */
    bool announced; /* the catalog has had it */
    bool touched;   /* the store may have some of its objects */
    bool given_up;
    int failures;
    int64_t retry_ns;
    struct strbuf why; /* of the last failure */

    struct part *part; /* pinned while it is prepared */
    char *dir;
    struct i64s bases; /* of the local segments up to the one after it */
    int32_t txns_n, own_epoch;
    uint32_t txns_crc;
    int32_t last_epoch; /* of the log at the segment's end offset */
    int fd;
    char *topic;
    struct tiered_event event;
    struct tiered_epoch *epochs;
    int epochs_cap;
    struct strbuf indexes[TIERED_INDEXES_N];

    struct tier_scan scan;
    int64_t indexed_pos, indexed_ms, max_time_offset;
};

/* ---- on the thread ---- */
static void time_entry_add(struct tier_upload *u)
{
    uint8_t entry[12];
    if (u->event.max_time_ms <= u->indexed_ms) return;
    store_be64(entry, (uint64_t)(u->indexed_ms = u->event.max_time_ms));
    store_be32(entry + 8, (uint32_t)min_i64(u->max_time_offset - u->event.start_offset, INT32_MAX));
    strbuf_add(&u->indexes[TIERED_INDEX_TIME], entry, sizeof entry);
}

static void epoch_note(struct tier_upload *u, int32_t epoch, int64_t offset)
{
    struct tiered_event *e = &u->event;
    if (e->epochs_n && epoch <= u->epochs[e->epochs_n - 1].epoch) return;
    u->epochs = grown(u->epochs, e->epochs_n, &u->epochs_cap, sizeof *u->epochs);
    u->epochs[e->epochs_n] =
        (struct tiered_epoch){(int32_t)max_i64(epoch, 0), e->epochs_n ? offset : e->start_offset};
    e->epochs_n++;
}

static int note_batch(struct tier_scan *s, const uint8_t *batch, const struct batch_head *h)
{
    struct tier_upload *u = CONTAINER_OF(s, struct tier_upload, scan);
    struct tiered_event *e = &u->event;
    (void)batch;
    epoch_note(u, h->leader_epoch, h->base_offset);
    if (h->max_time_ms > e->max_time_ms) {
        e->max_time_ms = h->max_time_ms;
        u->max_time_offset = h->last_offset;
    }
    if (s->pos - u->indexed_pos <= INDEX_INTERVAL_BYTES || h->last_offset - e->start_offset > INT32_MAX)
        return 0;
    uint8_t entry[8];
    store_be32(entry, (uint32_t)(h->last_offset - e->start_offset));
    store_be32(entry + 4, (uint32_t)(u->indexed_pos = s->pos));
    strbuf_add(&u->indexes[TIERED_INDEX_OFFSET], entry, sizeof entry);
    time_entry_add(u);
    return 0;
}

static int local_failure(struct tier_job *j, int rc, const char *path)
{
    if (rc) strbuf_printf(&j->why, "cannot read %s: %s", path, rc == ERR_FORMAT ? "it is damaged" : os_why());
    return rc;
}

static int prepare_run(struct tier_job *j)
{
    struct tier_upload *u = CONTAINER_OF(j, struct tier_upload, job);
    struct strbuf *producers = &u->indexes[TIERED_INDEX_PRODUCERS];
    long long base = u->bases.v[u->bases.n - 2];
    char path[4200];
    bool rebuilt;
    snprintf(path, sizeof path, "%s/%020lld.log", u->dir, base);
    if ((u->fd = os_open(j->os, path, OS_READ)) < 0) return local_failure(j, u->fd, path);
    u->scan = (struct tier_scan){.job = j,
                                 .name = path,
                                 .fd = u->fd,
                                 .end_pos = u->event.bytes,
                                 .piece_bytes = SCAN_BYTES,
                                 .next_offset = base,
                                 .end_offset = u->event.end_offset,
                                 .batch = note_batch};
    int rc = tier_scan(&u->scan);
    if (rc) return rc;
    time_entry_add(u);
    /* An epoch may begin among the offsets that compaction has removed from the end. */
    if (u->scan.next_offset <= u->event.end_offset) epoch_note(u, u->last_epoch, u->scan.next_offset);
    u->event.epochs = u->epochs;
    snprintf(path, sizeof path, "%s/%020lld.txnindex", u->dir, base);
    rc = txn_index_read(u->job.os, u->dir, base, u->txns_n, u->txns_crc, &u->indexes[TIERED_INDEX_TXNS]);
    if (rc) return local_failure(j, rc, path);
    rc = part_snapshot_get(j->os, u->dir, &u->bases, u->own_epoch, producers, &rebuilt);
    part_snapshot_path(u->dir, u->event.end_offset + 1, path, sizeof path);
    /* The next upload would otherwise read all of this again. */
    if (rc == 0 && rebuilt) (void)!os_write_file_over(j->os, path, producers->s, producers->n);
    return local_failure(j, rc, u->dir);
}

static int put_run(struct tier_job *j)
{
    struct tier_upload *u = CONTAINER_OF(j, struct tier_upload, job);
    struct slice indexes[TIERED_INDEXES_N];
    for (int i = 0; i < TIERED_INDEXES_N; i++) indexes[i] = strbuf_slice(&u->indexes[i]);
    if (!u->txns_n) indexes[TIERED_INDEX_TXNS] = (struct slice){0};
    return tiered_upload(j->store, j->place, &u->event, u->fd, indexes, &j->why);
}

static int clean_run(struct tier_job *j)
{
    const struct tiered_event *e = &CONTAINER_OF(j, struct tier_upload, job)->event;
    strbuf_reset(j->buffer);
    tiered_key(j->place, &e->id, e->start_offset, e->custom, j->buffer);
    return tiered_delete(j->store, strbuf_cstr(j->buffer), &j->why);
}

/* ---- life ---- */
/* Passes its place to the partition that has waited longest. */
static void unseat(struct tier_upload *u)
{
    struct tiers *t = u->tp->tiers;
    if (!u->seated) return;
    u->seated = false;
    t->uploads_n--;
    if (!list_empty(&t->uploaders)) tier_poke(LIST_ENTRY(t->uploaders.next, struct tier_part, in_uploaders));
}

void tier_upload_free(struct tier_upload *u)
{
    if (!u) return;
    u->tp->upload = NULL;
    if (u->part) part_unpin(u->part);
    if (u->fd >= 0) os_close(u->tp->tiers->b->shard->os, u->fd);
    tier_job_fini(&u->job);
    for (int i = 0; i < TIERED_INDEXES_N; i++) strbuf_fini(&u->indexes[i]);
    strbuf_fini(&u->why);
    i64s_fini(&u->bases);
    free(u->epochs);
    free(u->topic);
    free(u->dir);
    free(u);
}

static void upload_end(struct tier_upload *u)
{
    unseat(u);
    tier_upload_free(u);
}

const struct uuid *tier_upload_id(const struct tier_part *tp)
{
    return tp->upload ? &tp->upload->event.id.segment : NULL;
}

static void job_done(struct tier_job *j)
{
    struct tier_upload *u = CONTAINER_OF(j, struct tier_upload, job);
    struct tier_part *tp = u->tp;
    if (u->part && j->rc == ERR_FORMAT && !u->part->doomed)
        part_note_damage(u->part, u->event.end_offset + 1, strbuf_cstr(&j->why));
    if (u->part) part_unpin(u->part);
    u->part = NULL;
    tier_poke(tp);
    if (j->rc == 0) {
        u->failures = 0;
        if (u->phase != CLEANING) u->phase = u->phase == PREPARING ? READY : PUT;
        else u->touched = false;
        return;
    }
    if (u->phase == PUTTING) u->phase = READY;
    if (atomic_load(&j->cancelled)) return;
    tp->tiers->counts.copy_errors++;
    /* A retry would find the same damage, at the price of reading the segment again. */
    u->retry_ns = tier_back_off(tp, u->phase == PREPARING && j->rc == ERR_FORMAT ? INT16_MAX : ++u->failures);
    strbuf_reset(&u->why);
    strbuf_add_slice(&u->why, strbuf_slice(&j->why));
    /* A store that refuses these objects may well take those of other partitions. */
    if (j->rc == ERR_INVALID_CONFIG) unseat(u);
    if (u->phase != PREPARING) return;
    if (j->rc != ERR_NOENT && tp->unreadable_offset != u->event.end_offset + 1)
        logline(LOG_ERROR, u->dir, "cannot upload: %s", strbuf_cstr(&j->why));
    tp->unreadable_offset = u->event.end_offset + 1;
    if (u->fd >= 0) os_close(j->os, u->fd);
    u->fd = -1;
    unseat(u);
}

static void job_submit(struct tier_upload *u, enum tier_work kind, int (*run)(struct tier_job *j))
{
    u->job.kind = kind;
    u->job.charge = kind == TIER_WORK_COPY ? u->event.bytes : 0;
    u->job.run = run;
    u->job.done = job_done;
    tier_job_submit(&u->tp->tiers->workers, &u->job);
}

/* Segment i is the one to upload. Empty ones before it, from `first` on, add only their offsets. */
static void upload_begin(struct tier_part *tp, struct part *p, int first, int i)
{
    struct broker *b = tp->tiers->b;
    const struct log_seg *s = log_segment(p->log, i);
    struct tier_upload *u = tp->upload = xcalloc(1, sizeof *u);
    u->tp = tp;
    u->leader_epoch = p->leader_epoch;
    u->seated = true;
    tp->tiers->uploads_n++;
    u->part = p;
    part_pin(p);
    u->dir = xstrdup(log_directory(p->log));
    for (int k = 0; k <= i + 1; k++) i64s_add(&u->bases, log_segment(p->log, k)->base_offset);
    u->txns_n = s->txn_n;
    u->txns_crc = s->txn_crc;
    u->own_epoch = part_own_epoch(p);
    u->fd = -1;
    u->indexed_ms = -1;
    u->topic = xstrdup(p->topic);
    u->event = (struct tiered_event){.kind = TIERED_EVENT_NEW,
                                     .id = {slice_cstr(u->topic), p->topic_id, p->index, prng_uuid(&b->prng)},
                                     .broker = b->node->id,
                                     .state = TIERED_COPY_STARTED,
                                     .start_offset = log_segment(p->log, first)->base_offset,
                                     .end_offset = log_segment(p->log, i + 1)->base_offset - 1,
                                     .max_time_ms = -1,
                                     .bytes = (int32_t)s->size,
                                     .txn_index_empty = !s->txn_n};
    u->last_epoch = log_epoch_of(p->log, u->event.end_offset);
    log_epochs_below(p->log, u->event.end_offset + 1, &u->indexes[TIERED_INDEX_EPOCHS]);
    job_submit(u, TIER_WORK_LOCAL, prepare_run);
}

/* ---- steps ---- */
/* remote.copy.lag.ms and remote.copy.lag.bytes: the first limit that is reached lets it go. */
static bool has_lagged(const struct part *p, int i, int64_t now_ms)
{
    int64_t ms = p->cfg.remote_copy_lag_ms, bytes = p->cfg.remote_copy_lag_bytes, newer = 0;
    if (ms == 0 || (ms < 0 && bytes < 0)) return true;
    if (ms > 0 && now_ms - log_seg_newest_time(log_segment(p->log, i), now_ms, true) >= ms) return true;
    while (++i < log_segments_n(p->log)) newer += log_segment(p->log, i)->size;
    return bytes >= 0 && newer >= bytes;
}

/* The object would stand for the missing offsets too, and whole replicas would then delete them. */
static bool is_damaged(const struct part *p, int first, int i)
{
    bool damaged = p->damaged_below > log_segment(p->log, first)->base_offset;
    for (int k = first; k <= i; k++) damaged |= log_segment(p->log, k)->bad_pos >= 0;
    return damaged;
}

static struct tier_block obstacle(struct tier_part *tp, struct part *p, int first, int i, int64_t now_ms)
{
    const struct tiers *t = tp->tiers;
    int64_t end = log_segment(p->log, i + 1)->base_offset;
    if (p->cfg.remote_log_copy_disable)
        return (struct tier_block){"copy_disabled", "remote.log.copy.disable is set", false};
    if (is_damaged(p, first, i))
        return (struct tier_block){"local_error", "the log is damaged at or after the next segment", true};
    if (end > p->high_watermark)
        return (struct tier_block){"not_replicated", "the next segment is not committed yet", false};
    if (end > part_last_stable_offset(p))
        return (struct tier_block){"open_transaction", "the next segment has an open transaction", false};
    if (!has_lagged(p, i, now_ms))
        return (struct tier_block){
            "copy_lag", "remote.copy.lag.ms and remote.copy.lag.bytes delay the next segment", false};
    /* A lone broker keeps its epoch after a crash, so it could write other records at the same offsets. */
    if (!part_durable_to(p, end)) {
        tier_poke_in(tp, SOON_MS);
        return (struct tier_block){"not_synced", "the next segment is being synced", false};
    }
    bool is_next = list_empty(&t->uploaders) || t->uploaders.next == &tp->in_uploaders;
    if (is_next && t->uploads_n < tier_workers_max(&t->workers, TIER_WORK_COPY))
        return (struct tier_block){0};
    if (t->workers.store_away)
        return (struct tier_block){"queued", "the uploads of other partitions are failing", true};
    return (struct tier_block){"queued", "other partitions are uploading", false};
}

/* Returns whether it waits for its turn. */
static bool upload_next(struct tier_part *tp, struct part *p)
{
    const struct tier_view v = tier_view(tp, p);
    int64_t covered = tier_covered_to(&v, v.local_start_offset);
    int first = 0, closed_n = log_segments_n(p->log) - 1;
    while (first < closed_n && log_segment(p->log, first + 1)->base_offset <= covered) first++;
    int i = first;
    while (i < closed_n && log_segment(p->log, i)->size == 0) i++;
    if (i == closed_n) return false;
    tp->copy = obstacle(tp, p, first, i, v.now_ms);
    if (!tp->copy.code) upload_begin(tp, p, first, i);
    return tp->copy.code && strcmp(tp->copy.code, "queued") == 0;
}

static void queue_up(struct tier_part *tp, bool waits)
{
    struct tiers *t = tp->tiers;
    if (waits == list_linked(&tp->in_uploaders)) return;
    if (waits) list_push_back(&t->uploaders, &tp->in_uploaders);
    else list_remove(&tp->in_uploaders);
    if (!waits && !list_empty(&t->uploaders) && t->uploads_n < tier_workers_max(&t->workers, TIER_WORK_COPY))
        tier_poke(LIST_ENTRY(t->uploaders.next, struct tier_part, in_uploaders));
}

static void wind_up(struct tier_upload *u, const struct tier_segment *s)
{
    tier_job_cancel(&u->job);
    if (u->job.busy) return;
    unseat(u);
    bool orphaned = u->touched && (!s || s->state == TIERED_DELETE_STARTED);
    if (u->phase != CLEANING) u->failures = 0;
    if (!orphaned || u->failures >= CLEAN_TRIES_MAX) upload_end(u);
    else if (u->phase != CLEANING || tier_now_ns(u->tp->tiers) >= u->retry_ns) {
        u->phase = CLEANING;
        job_submit(u, TIER_WORK_DELETE, clean_run);
    }
}

static bool is_usable(struct tier_part *tp, const struct part *p, const struct tier_segment *s)
{
    const struct tier_view v = tier_view(tp, p);
    return tier_usable_end(&v, s) > s->end_offset;
}

static void advance(struct tier_upload *u, struct part *p, const struct tier_segment *s)
{
    struct tier_part *tp = u->tp;
    struct tiers *t = tp->tiers;
    if (u->why.n && (u->failures || u->phase == PREPARING))
        tp->copy = (struct tier_block){u->phase == PREPARING ? "local_error" : "store_error",
                                       strbuf_cstr(&u->why), true};
    else if (tier_job_throttled(&u->job))
        tp->copy =
            (struct tier_block){"quota", "remote.log.manager.copy.max.bytes.per.second is used up", false};
    if (u->job.busy || tier_now_ns(t) < u->retry_ns) return;
    if (u->phase == PREPARING) {
        tp->copy = (struct tier_block){0};
        upload_end(u);
    } else if (!s) {
        u->event.time_ms = os_wall_ms(t->b->shard->os);
        tier_emit(tp, &u->event);
    } else if (u->phase == READY) {
        u->phase = PUTTING;
        u->touched = true;
        job_submit(u, TIER_WORK_COPY, put_run);
    } else if (s->state == TIERED_COPY_STARTED) {
        tier_catalog_find(&tp->catalog, s->id)->uploaded = true;
        tier_emit_state(tp, s->id, TIERED_COPY_FINISHED);
    } else if (!is_usable(tp, p, s)) {
        unseat(u); /* another copy would be no better */
        tp->copy = (struct tier_block){"local_error",
                                       "the leader epochs of a segment contradict " LOG_EPOCHS_FILE, true};
    } else {
        t->counts.copies++;
        t->counts.copy_bytes += s->bytes;
        logline(LOG_INFO, log_directory(p->log), "uploaded offsets %lld to %lld", (long long)s->start_offset,
                (long long)s->end_offset);
        upload_end(u);
    }
}

/* The leader of a mirrored partition may truncate it without a new epoch. */
static bool is_wanted(const struct tier_upload *u, const struct part *p)
{
    const struct tiered_event *e = &u->event;
    if (!p || p->leader_epoch != u->leader_epoch || p->cfg.remote_log_copy_disable) return false;
    if (e->end_offset < log_start_offset(p->log) || e->end_offset >= log_end_offset(p->log)) return false;
    return u->phase == PREPARING || !p->cfg.importing ||
           log_epoch_of(p->log, e->end_offset) == e->epochs[e->epochs_n - 1].epoch;
}

void tier_upload_rest(struct tier_part *tp)
{
    queue_up(tp, false);
    if (tp->upload && !tp->upload->job.busy) unseat(tp->upload);
}

void tier_upload_step(struct tier_part *tp, struct part *p)
{
    struct tier_upload *u = tp->upload;
    if (u) {
        const struct tier_segment *s =
            u->phase == PREPARING ? NULL : tier_catalog_find(&tp->catalog, u->event.id.segment);
        u->announced |= s != NULL;
        u->given_up |= !is_wanted(u, p) || (u->announced && (!s || s->state == TIERED_DELETE_STARTED));
        if (!u->given_up) advance(u, p, s);
        else if (u->phase != CLEANING || !u->job.busy) wind_up(u, s);
    }
    queue_up(tp, p && !tp->upload && upload_next(tp, p));
}
