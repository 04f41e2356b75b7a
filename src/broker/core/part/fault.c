/* What stands in a partition's way: failed writes, a full disk, damage, failed reads. docs/FAULTS.md says
 * what a user sees of each.
 *
 * When a disk is full, the log is truncated to its last flush and the producers' state is rolled back, so
 * the next append can try again. Any other failed write or sync takes the partition offline until a
 * restart.
 *
 * What part_fault says is for good. A full disk and failed reads are not: part_room_again and part_note_read
 * take back what was said of them. */
#include "part/part_int.h"
#include "base/logline.h"
#include "log/inventory.h"

#include <errno.h>

void part_fault(struct part *p, const char *reason, const char *what, const char *why)
{
    if (log_was_shortened(p->log)) why = "its active segment is shorter than it was";
    bool repairable = p->replicated && log_lacks_file(p->log);
    logline(LOG_ERROR, log_directory(p->log), "%s failed (%s); the partition is offline until %s", what, why,
            repairable ? "it has been copied again" : "the broker restarts with a working disk");
    if (repairable) p->damaged_below = INT64_MAX;
    part_health_update(p);
    log_fault(p->log);
    p->reopen_offset = -1;
    part_stop_journal(p);
    p->fenced = reason;
    part_fail_all(p, ERR_KAFKA_STORAGE_ERROR);
    part_fire_watches(p);
    if (p->home->writable_changed) p->home->writable_changed(p);
}

int part_mark_unsettled(const struct part *p, int rc)
{
    int saved = errno; /* for os_why */
    if (rc == ERR_IO) os_mark_unsettled(p->home->shard->os, p->root);
    errno = saved;
    return rc;
}

/* Moves those at or beyond the end of what is written. */
static void take_unwritten(struct part *p, struct list *from, struct list *to)
{
    LIST_FOREACH(n, from)
    {
        struct part_append *a = LIST_ENTRY(n, struct part_append, link);
        if (a->last_offset < log_flushed_offset(p->log)) continue;
        list_remove(n);
        list_push_back(to, n);
    }
}

#define TOLD_NS (60ll * 1000000000)

/* What comes and goes, like the room on a disk that is almost full, is told once a minute. */
static bool may_tell(const struct part *p, int64_t *told_ns)
{
    int64_t now = os_mono_ns(p->home->shard->os);
    if (*told_ns && now - *told_ns < TOLD_NS) return false;
    *told_ns = now;
    return true;
}

void part_no_room(struct part *p, int rc, const char *why)
{
    struct list refused;
    if (!p->full && may_tell(p, &p->full_told_ns)) {
        logline(LOG_ERROR, log_directory(p->log),
                "no space to write (%s); appends are refused until space is freed, but reads continue", why);
        p->full_told = true;
    }
    p->full = rc == ERR_NOFILES ? "no_files" : "disk_full";
    list_init(&refused);
    take_unwritten(p, &p->wait_flush, &refused);
    for (struct list *l = refused.prev; l != &refused; l = l->prev) {
        const struct part_append *a = LIST_ENTRY(l, struct part_append, link);
        if (a->producer_id >= 0)
            producers_go_back(&p->producers, a->producer_id, a->base_offset, &a->producer_was);
    }
    take_unwritten(p, &p->wait_sync, &refused); /* repetitions of those */
    while (!list_empty(&refused))
        part_complete(p, LIST_ENTRY(refused.next, struct part_append, link), ERR_KAFKA_STORAGE_ERROR);
    if (log_cut_unsynced(p->log)) part_start_sync(p);
    if (p->home->writable_changed) p->home->writable_changed(p);
}

void part_room_again(struct part *p)
{
    p->full = NULL;
    if (p->full_told) logline(LOG_INFO, log_directory(p->log), "space is available again; appends resume");
    p->full_told = false;
    if (p->home->writable_changed) p->home->writable_changed(p);
}

int part_failed(struct part *p, int rc, const char *what)
{
    if (rc == 0) return 0;
    if (err_passes(rc)) part_no_room(p, rc, os_why());
    else part_fault(p, "write_error", what, os_why());
    return ERR_KAFKA_STORAGE_ERROR;
}

static void damage_set(struct part *p, int64_t below)
{
    p->damaged_below = below;
    part_health_update(p);
    part_reset_subscriptions(p); /* followers have to hear of it */
    if (p->home->writable_changed) p->home->writable_changed(p);
}

static void damage_add(struct part *p, int64_t from, int64_t below)
{
    p->damaged_from = p->damaged_below ? min_i64(p->damaged_from, from) : from;
    damage_set(p, max_i64(p->damaged_below, below));
}

static void fence_report(struct part *p, int64_t base_offset, int64_t pos, int64_t offset, const char *what)
{
    int64_t end = log_end_offset(p->log);
    for (int i = log_segments_n(p->log) - 1; log_segment(p->log, i)->base_offset > base_offset; i--)
        end = log_segment(p->log, i)->base_offset;
    if (end <= part_decided_start(p)) return;
    logline(LOG_ERROR, log_directory(p->log),
            "damage at position %lld of segment %020lld, offset %lld: %s; reads are refused from there up "
            "to offset %lld, and the rest of the partition is available",
            (long long)pos, (long long)base_offset, (long long)offset, what, (long long)end - 1);
    damage_add(p, offset, end);
}

void part_fence(struct part *p, int64_t base_offset, int64_t pos, int64_t offset, const char *what)
{
    if (log_fence(p->log, base_offset, pos)) fence_report(p, base_offset, pos, offset, what);
}

void part_note_damage(struct part *p, int64_t below, const char *what)
{
    if (below <= part_decided_start(p) || (p->damage_unfenced && below <= p->damaged_below)) return;
    logline(LOG_ERROR, log_directory(p->log), "damage below offset %lld: %s", (long long)below, what);
    p->damage_unfenced = true;
    damage_add(p, 0, below);
}

void part_note_findings(struct part *p)
{
    const struct log_findings *found = log_findings(p->log);
    if (found->lost_start >= 0 && p->lost_start < 0) {
        p->lost_start = found->lost_start;
        logline(LOG_ERROR, log_directory(p->log),
                "the segments with offsets %lld to %lld are missing; reads of them are refused",
                (long long)p->lost_start, (long long)log_start_offset(p->log) - 1);
        damage_add(p, p->lost_start, log_start_offset(p->log));
    }
    for (int i = 0; i < log_segments_n(p->log); i++) {
        const struct log_seg *s = log_segment(p->log, i);
        if (s->bad_pos >= 0 && s->base_offset >= p->damaged_below)
            fence_report(p, s->base_offset, s->bad_pos, max_i64(s->base_offset, s->bad_offset),
                         s->bad_pos < s->size ? "a batch is damaged" : "records are missing");
    }

    if (found->disputed && !p->damaged_below)
        part_note_damage(p, log_end_offset(p->log), "its files have changed since the broker last ran");
    if (found->disputed && !p->damaged_below) log_inventory_accept(p->log); /* no record is left to doubt */
    part_note_damage(p, found->misfit_below, "a batch has the wrong leader epoch");
    if (p->replicated && log_last_epoch(p->log) > p->leader_epoch)
        part_note_damage(p, log_end_offset(p->log), "a batch has a leader epoch that never existed");
}

void part_keep_fences(struct part *p, const struct log *old)
{
    bool remains = p->lost_start >= 0 || p->damage_unfenced || log_findings(p->log)->disputed;
    for (int i = 0; i < log_segments_n(old); i++) {
        const struct log_seg *was = log_segment(old, i), *now = log_seg_of(p->log, was->base_offset);
        bool cut_off = now == log_active_segment(p->log) && was->bad_pos >= now->size;
        if (was->bad_pos >= 0 && !cut_off) (void)log_fence(p->log, was->base_offset, was->bad_pos);
        remains |= now->bad_pos >= 0;
    }
    if (!remains) part_forget_damage(p);
}

void part_forget_damage(struct part *p)
{
    p->damaged_below = 0;
    p->damage_unfenced = false;
    p->lost_start = -1;
    part_health_update(p);
    log_inventory_accept(p->log);
}

void part_note_deleted(struct part *p, int64_t offset)
{
    if (p->lost_start >= 0 && offset > p->lost_start) {
        p->lost_start = offset < log_start_offset(p->log) ? offset : -1;
        part_reset_subscriptions(p);
    }
    /* Remote records need their epochs, although they have left the disk. */
    if (log_findings(p->log)->lacks_epochs) offset = min_i64(offset, log_start_offset(p->log));
    if (!p->damaged_below || offset < p->damaged_below) return;
    /* The marker of a transaction that seems to be open may have been among the missing records. */
    if (log_findings(p->log)->disputed && producers_first_unstable(&p->producers) < p->damaged_below) return;
    logline(LOG_INFO, log_directory(p->log), "its damaged or missing records have been deleted");
    part_forget_damage(p);
    damage_set(p, 0);
}

const char *part_fenced(const struct part *p)
{
    if (p->fenced) return p->fenced;
    if (p->damaged_below) return "damaged";
    return p->full ? p->full : p->read_failed ? "read_error" : NULL;
}

/* A bad sector or a removed file does not recover, while reads elsewhere in the log go on succeeding. */
static void read_failure_count(struct part *p)
{
    int64_t now = os_mono_ns(p->home->shard->os), limit = p->home->lag_max_ns;
    if (!p->failed_reads.last_ns || now - p->failed_reads.last_ns > limit) p->failed_reads.first_ns = now;
    p->failed_reads.last_ns = now;
    if (!p->damaged_below && now - p->failed_reads.first_ns > limit)
        part_note_damage(p, log_end_offset(p->log), "reads keep failing");
}

void part_note_read(struct part *p, int rc, const char *why)
{
    if (rc == ERR_CORRUPT_MESSAGE) {
        const struct log_damage *d = log_last_damage(p->log);
        part_fence(p, d->base_offset, d->pos, d->offset, d->why);
    } else if (rc == ERR_IO || rc == ERR_NOENT) {
        if (!p->read_failed && may_tell(p, &p->read_told_ns)) {
            logline(LOG_ERROR, log_directory(p->log),
                    "a read failed (%s); the consumer gets an error and the partition stays online", why);
            p->read_told = true;
        }
        p->read_failed = true;
        read_failure_count(p);
    } else if (rc == 0 && p->read_failed) {
        if (p->read_told) logline(LOG_INFO, log_directory(p->log), "reads work again");
        p->read_failed = p->read_told = false;
    }
}
