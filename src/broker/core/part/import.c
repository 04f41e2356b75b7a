#include "part/import.h"
#include "part/part_int.h"
#include "part/remote.h"
#include "part/snapshot.h"
#include "base/logline.h"
#include "kp/import.h"

#include <stdio.h>

/* An index stores offsets as 31 bits above its segment's base, so a longer gap is filled with empty batches.
 */
#define GAP_FILLERS_MAX 1024
#define WRITE_BEHIND_BYTES (256 << 10) /* for a larger import, the disk starts at once */
#define OFFSET_MAX (INT64_MAX / 2)

/* ---- importing ---- */
static int refuse_batch(struct part_import *x, int64_t offset, const char *what)
{
    snprintf(x->why, sizeof x->why, "the batch at or after offset %lld %s", (long long)offset, what);
    return ERR_INVALID_RECORD;
}

static const char *batch_flaw(const uint8_t *batch, const struct batch_head *h, int64_t next)
{
    int type;
    int32_t coordinator_epoch;
    if (h->base_offset < next) return "overlaps the one before it";
    if (h->last_offset > OFFSET_MAX || h->leader_epoch > IMPORT_EPOCH_MAX)
        return "has an offset or a leader epoch that is too high";
    if (batch_codec(h) >= KP_CODECS_N) return "has an unknown compression type";
    if (h->count < 0 || h->count - 1 > h->last_offset - h->base_offset)
        return "has more records than offsets";
    if ((h->attributes & BATCH_TRANSACTIONAL) && h->producer_id < 0)
        return "is transactional without a producer";
    if ((h->attributes & BATCH_CONTROL) && batch_control(batch, h, &type, &coordinator_epoch))
        return "has a malformed control record";
    return NULL;
}

/* Checks all but the checksums, which part_copy verifies. Drops from x what the log has already, and returns
 * the base offset of what is left in *first, or -1. */
static int check_batches(const struct part *p, struct part_import *x, int64_t *first)
{
    int64_t end = log_end_offset(p->log), next = 0;
    int32_t epoch = (int32_t)max_i64(log_last_epoch(p->log), 0);
    struct batch_head h;
    *first = -1;
    for (struct slice in = x->batches; in.n; in = slice_of(in.p + h.bytes, in.n - (size_t)h.bytes)) {
        if (batch_head_parse(in, &h)) return refuse_batch(x, next, "is truncated, or not of format 2");
        const char *flaw = batch_flaw(in.p, &h, next);
        if (flaw) return refuse_batch(x, h.base_offset, flaw);
        next = h.last_offset + 1;
        if (next <= end) {
            x->batches = slice_of(in.p + h.bytes, in.n - (size_t)h.bytes);
            continue;
        }
        if (h.base_offset < end) return refuse_batch(x, h.base_offset, "overlaps the end of the log");
        if (*first < 0) *first = h.base_offset;
        /* Replication relies on epochs that never fall. The field lies outside the checksum. */
        if (h.leader_epoch < epoch) batch_set_leader_epoch((uint8_t *)(uintptr_t)in.p, epoch);
        else epoch = h.leader_epoch;
    }
    x->needed_epoch = epoch;
    return *first >= 0 && epoch >= p->leader_epoch ? ERR_UNKNOWN_LEADER_EPOCH : 0; /* 1 */
}

/* The high watermark follows as the replicas do the same. */
static int restart_log(struct part *p, int64_t offset)
{
    int rc = log_skip_to(p->log, offset, os_wall_ms(p->home->shard->os));
    if (log_end_offset(p->log) != offset) return rc;
    producers_fini(&p->producers);
    producers_init(&p->producers);
    producers_set_own_epoch(&p->producers, part_own_epoch(p));
    int snapshot_rc = part_snapshot_new_segment(p);
    return snapshot_rc ? snapshot_rc : rc;
}

static int copy_built(struct part *p, const struct batch_builder *b)
{
    struct kp_writer w;
    kp_writer_init(&w, 0);
    int rc = batch_finish(b, &w);
    ASSERT(rc == 0); /* small, and not compressed */
    rc = part_copy(p, kp_writer_slice(&w), -1);
    kp_writer_fini(&w);
    return rc;
}

static int fill_gap(struct part *p, struct part_import *x, const struct batch_head *h)
{
    int rc = 0;
    if (h->base_offset - log_end_offset(p->log) > GAP_FILLERS_MAX * BATCH_FILLER_OFFSETS_MAX)
        return refuse_batch(x, h->base_offset, "is too far beyond the end of the log");
    while (rc == 0 && log_end_offset(p->log) < h->base_offset) {
        struct kp_writer w;
        kp_writer_init(&w, 0);
        batch_write_filler(&w, log_end_offset(p->log), h->base_offset, h->leader_epoch);
        rc = part_copy(p, kp_writer_slice(&w), -1);
        kp_writer_fini(&w);
    }
    return rc;
}

/* The batches have been checked. They go to the log in as few writes as the gaps allow. */
static int copy_batches(struct part *p, struct part_import *x)
{
    struct slice run = slice_of(x->batches.p, 0);
    const uint8_t *end = x->batches.p + x->batches.n;
    int64_t next = log_end_offset(p->log);
    struct batch_head h;
    int rc = 0;
    for (const uint8_t *at = run.p; at < end; at += h.bytes) {
        rc = batch_head_parse(slice_of(at, (size_t)(end - at)), &h);
        ASSERT(rc == 0);
        if (h.last_offset - next >= BATCH_FILLER_OFFSETS_MAX) {
            if ((rc = part_copy(p, run, -1)) != 0 || (rc = fill_gap(p, x, &h)) != 0) break;
            run = slice_of(at, 0);
        }
        run.n += (size_t)h.bytes;
        next = h.last_offset + 1;
    }
    if (rc == 0) rc = part_copy(p, run, -1);
    return rc == ERR_FORMAT ? refuse_batch(x, log_end_offset(p->log), "fails its checksum") : rc;
}

static int import_allowed(struct part *p)
{
    if (log_faulted(p->log)) return ERR_KAFKA_STORAGE_ERROR;
    if (!part_leads(p)) return ERR_NOT_LEADER_OR_FOLLOWER;
    if (!p->cfg.importing) return ERR_POLICY_VIOLATION;
    if (part_under_min(p)) return ERR_NOT_ENOUGH_REPLICAS;
    return p->holding ? ERR_BUSY : part_settle(p);
}

int part_import(struct part *p, struct part_import *x)
{
    int64_t first;
    x->why[0] = 0;
    int rc = import_allowed(p);
    if (rc) return rc;
    if (x->start_offset > OFFSET_MAX) return refuse_batch(x, x->start_offset, "is too high");
    if (x->from_offset > max_i64(log_end_offset(p->log), x->start_offset)) {
        snprintf(x->why, sizeof x->why,
                 "the log ends at offset %lld, so records before offset %lld are missing",
                 (long long)log_end_offset(p->log), (long long)x->from_offset);
        return ERR_OFFSET_OUT_OF_RANGE;
    }
    if ((rc = check_batches(p, x, &first)) != 0) return rc;
    /* The start offset may lie within the first batch. */
    int64_t restart = first >= 0 ? min_i64(first, x->start_offset) : x->start_offset;
    bool restarts = restart > log_end_offset(p->log);
    if (restarts && p->reader && !part_claim_files(p)) return ERR_BUSY;
    if (restarts) p->files_wanted = false;
    if (restarts) rc = restart_log(p, restart);
    if (rc == 0 && first >= 0) rc = copy_batches(p, x);
    int64_t start = min_i64(x->start_offset, log_end_offset(p->log));
    if (rc == 0 && start > log_start_offset(p->log))
        rc = log_advance_start(p->log, start, os_wall_ms(p->home->shard->os));
    if (rc != ERR_BUSY && rc != ERR_INVALID_RECORD) rc = part_failed(p, rc, "importing records");
    if (log_faulted(p->log)) return rc;
    part_advance(p);
    part_fire_watches(p);
    if (!x->unsynced || p->home->sync != PART_SYNC_REPLICAS)
        (void)part_copied(p); /* starts the sync that flush.messages or moldau.ack.sync asks for */
    if (x->unsynced && x->batches.n >= WRITE_BEHIND_BYTES) part_start_sync(p);
    return rc;
}

bool part_import_safe(struct part *p)
{
    int64_t end = log_end_offset(p->log);
    return part_copied(p) && (!part_syncs_acks_all(p) || part_durable_to(p, end)) && p->high_watermark >= end;
}

int part_import_truncate(struct part *p, int64_t offset)
{
    ASSERT(part_leads(p) && p->cfg.importing);
    int rc = part_settle(p);
    if (rc) return rc;
    if (offset < 0 || offset >= log_end_offset(p->log)) return ERR_FORMAT;
    if (part_is_remote(p, offset)) return ERR_OFFSET_MOVED_TO_TIERED_STORAGE;
    part_fail_all(p, ERR_NOT_LEADER_OR_FOLLOWER);
    if ((rc = part_truncate(p, offset)) != 0) return rc;
    if (p->isr) isr_truncated(p->isr, log_end_offset(p->log));
    part_advance(p);
    return 0;
}

/* ---- afterwards ---- */
int part_abort_imported(struct part *p)
{
    const struct producer *e;
    int rc = 0;
    if (!part_leads(p) || log_faulted(p->log) || p->leader_epoch < part_own_epoch(p)) return 0;
    while (rc == 0 && (e = producers_first_imported(&p->producers)) != NULL) {
        struct batch_builder b;
        int64_t id = e->id, first_offset = e->txn_first_offset;
        batch_builder_init(&b);
        b.base_offset = log_end_offset(p->log);
        b.leader_epoch = p->leader_epoch;
        batch_add_marker(&b, os_wall_ms(p->home->shard->os), id, e->epoch, false, 0);
        rc = copy_built(p, &b);
        batch_builder_fini(&b);
        if (rc) break;
        logline(LOG_INFO, log_directory(p->log),
                "aborted the transaction of producer %lld at offset %lld, which the import left open",
                (long long)id, (long long)first_offset);
        part_advance(p);
    }
    return rc == ERR_BUSY ? ERR_NOT_LEADER_OR_FOLLOWER : part_failed(p, rc, "aborting a transaction");
}

int part_admit_own(struct part *p, struct part_append *a)
{
    if (p->cfg.importing) {
        /* A transaction may have added the partition in vain. Its coordinator must be able to end it. */
        if (a->internal && a->records.n >= BATCH_HEAD_BYTES &&
            (load_be16(a->records.p + BATCH_AT_ATTRIBUTES) & BATCH_CONTROL))
            return 1;
        a->why = "The topic is read-only while it is mirrored or restored.";
        return ERR_POLICY_VIOLATION;
    }
    /* A partition learns of its new settings a moment before its new epoch. */
    return p->leader_epoch < part_own_epoch(p) ? ERR_NOT_LEADER_OR_FOLLOWER : part_abort_imported(p);
}
