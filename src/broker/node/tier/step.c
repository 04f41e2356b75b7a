/* What a partition does next. Its leader moves the start offset, deletes what lies below it, and uploads.
 * Every replica deletes its own local segments.
 *
 * Invariants
 * 1. The start offset is raised before objects are deleted (KAFKA-15351).
 * 2. A local segment goes only if it is uploaded, or lies below the start offset. In the first case the files
 *    that stay say durably all that it told: its epochs, and its producers (the anchor).
 * 3. Local segments below the start offset wait until the remote ones before them are being deleted. The
 *    start offset may be forgotten in a crash, and must not come back with a gap behind it.
 * 4. Only retention or a request raises the start offset, also those of a rival leader. A forgotten one is
 *    restored up to the last deletion on record, and never because segments are unknown (loss.c). */
#include "base/i64s.h"
#include "part/snapshot.h"
#include "part/subscription.h"
#include "tier/tier_int.h"

#include <stdio.h>
#include <stdlib.h>

#define SOON_MS 100
/* After tiering is switched on again, deletions that were decided while it was off may still arrive. */
#define REENABLED_HOLD_MS 30000
#define AWAIT_NS_MAX (60 * 1000000000ll)

/* ---- the start offset ---- */
static void raise_start(struct part *p, int64_t offset, const char *why)
{
    offset = min_i64(offset, p->high_watermark);
    if (offset <= log_start_offset(p->log)) return;
    int rc = log_advance_start(p->log, offset, os_wall_ms(p->home->shard->os));
    part_publish(p);
    if (part_failed(p, rc, "retention")) return;
    logline(LOG_INFO, log_directory(p->log), "%s, the log starts at offset %lld", why, (long long)offset);
}

static void lead_start(struct tier_part *tp, struct part *p, bool current)
{
    struct tier_view v = tier_view(tp, p);
    if (current) raise_start(p, tier_recovered_start(&v), "earlier records were deleted");
    v = tier_view(tp, p);
    raise_start(p, tier_retained_start(&v), "retention passed remote segments");
    int64_t start = log_start_offset(p->log);
    if (part_is_remote(p, start)) return;
    /* Also while uploads fail (KAFKA-19952). */
    int n = log_retain(p->log, v.now_ms, p->high_watermark);
    part_publish(p);
    if (n < 0) (void)part_failed(p, n, "retention");
    else if (log_start_offset(p->log) > start)
        logline(LOG_INFO, log_directory(p->log),
                "retention passed local segments, the log starts at offset %lld",
                (long long)log_start_offset(p->log));
}

/* A replica that deleted more than its leader before the topic was tiered would, as the next leader, delete
 * the remote records that it never had. */
static void follow_start(struct tier_part *tp, struct part *p)
{
    const struct tier_view v = tier_view(tp, p);
    int64_t start = p->leader_start_offset, first = log_segment(p->log, 0)->base_offset;
    if (start >= 0 && start < v.start_offset && tier_covered_to(&v, start) >= first)
        log_lower_start(p->log, start);
    part_publish(p);
}

/* ---- local segments ---- */
/* Makes the producers at the second segment durable, and with them the removal of earlier segments. */
struct tier_anchor {
    struct tier_job job;
    struct tier_part *tp;
    struct part *part;    /* pinned while the job is busy */
    int32_t leader_epoch; /* when it ended; a new leader may truncate the files */
    char *dir;
    struct i64s bases;
    int32_t own_epoch;
    bool sync_failed;
    int64_t retry_ns;
};

void tier_anchor_free(struct tier_anchor *a)
{
    if (!a) return;
    a->tp->anchor = NULL;
    if (a->job.busy) part_unpin(a->part);
    tier_job_fini(&a->job);
    i64s_fini(&a->bases);
    free(a->dir);
    free(a);
}

/* A truncation from before the log was tiered has written this file without a sync. */
static int epochs_sync(struct os *os, const char *dir)
{
    char path[4200];
    snprintf(path, sizeof path, "%s/" LOG_EPOCHS_FILE, dir);
    int fd = os_open(os, path, OS_WRITE);
    if (fd < 0) return fd == ERR_NOENT ? 0 : fd; /* its records have no epochs */
    int rc = os_fdatasync(os, fd) ? ERR_IO : 0;
    os_close(os, fd);
    return rc;
}

static int anchor_run(struct tier_job *j)
{
    struct tier_anchor *a = CONTAINER_OF(j, struct tier_anchor, job);
    struct strbuf *producers = j->buffer;
    char path[4200];
    bool rebuilt;
    int rc = part_snapshot_get(j->os, a->dir, &a->bases, a->own_epoch, producers, &rebuilt);
    part_snapshot_path(a->dir, a->bases.v[1], path, sizeof path);
    if (rc == 0 && rebuilt) rc = os_write_file_over(j->os, path, producers->s, producers->n);
    if (rc == 0) {
        rc = log_sync_beside(j->os, a->dir, a->bases.v[1], "snapshot");
        if (rc == 0) rc = epochs_sync(j->os, a->dir);
        if (rc == 0) rc = os_fsync_dir(j->os, a->dir);
        a->sync_failed = rc == ERR_IO;
    }
    if (rc)
        strbuf_printf(&j->why, "cannot keep the producers of segment %020lld: %s", (long long)a->bases.v[0],
                      rc == ERR_FORMAT ? "it is damaged" : os_why());
    return rc;
}

static void anchor_done(struct tier_job *j)
{
    struct tier_anchor *a = CONTAINER_OF(j, struct tier_anchor, job);
    struct part *p = a->part;
    if (a->sync_failed) part_mark_unsettled(p, ERR_IO);
    if (a->sync_failed && !p->doomed && !log_faulted(p->log))
        part_fault(p, "sync_error", "a sync", strbuf_cstr(&j->why));
    a->leader_epoch = p->leader_epoch;
    part_unpin(p);
    if (j->rc) a->retry_ns = tier_back_off(a->tp, INT16_MAX);
    tier_poke(a->tp);
}

static void anchor_begin(struct tier_part *tp, struct part *p)
{
    struct tier_anchor *a = tp->anchor = xcalloc(1, sizeof *a);
    a->job = (struct tier_job){.kind = TIER_WORK_LOCAL, .run = anchor_run, .done = anchor_done};
    a->tp = tp;
    a->part = p;
    a->dir = xstrdup(log_directory(p->log));
    a->own_epoch = part_own_epoch(p);
    for (int i = 0; i < 2; i++) i64s_add(&a->bases, log_segment(p->log, i)->base_offset);
    part_pin(p);
    tier_job_submit(&tp->tiers->workers, &a->job);
}

/* Returns whether the first segment may go now. */
static bool is_anchored(struct tier_part *tp, struct part *p)
{
    struct tier_anchor *a = tp->anchor;
    if (a && a->job.busy) return false;
    bool same = a && a->bases.v[1] == log_segment(p->log, 1)->base_offset &&
                a->leader_epoch == p->leader_epoch && strcmp(a->dir, log_directory(p->log)) == 0;
    if (same && a->job.rc == 0) return true;
    if (same && tier_now_ns(tp->tiers) < a->retry_ns) {
        tp->local_delete = (struct tier_block){"local_error", strbuf_cstr(&a->job.why), true};
        return false;
    }
    tier_anchor_free(a);
    anchor_begin(tp, p);
    return false;
}

static bool is_past_local_retention(const struct part *p, int64_t now_ms)
{
    struct log_seg *s = log_segment(p->log, 0);
    int64_t ms = p->cfg.local_retention_ms, bytes = p->cfg.local_retention_bytes;
    if (s->size == 0) return log_segments_n(p->log) > 1;
    if (bytes >= 0 && log_bytes(p->log) - s->size >= bytes) return true;
    return ms >= 0 && now_ms - log_seg_newest_time(s, now_ms, true) > ms; /* KAFKA-20609 */
}

/* So that an idle partition ends up wholly remote. Records with old timestamps are past their retention on
 * arrival, and without a pause each few would become a segment. */
static void roll(struct tier_part *tp, struct part *p, int64_t now_ms)
{
    int64_t now_ns = tier_now_ns(tp->tiers);
    int64_t pause_ms = conf_ms(&tp->tiers->b->conf, CONF_LOG_RETENTION_CHECK_INTERVAL_MS);
    if (p->cfg.local_retention_ms >= 0) pause_ms = min_i64(pause_ms, p->cfg.local_retention_ms);
    if (p->cfg.remote_log_copy_disable) return;

    int64_t left_ms = tp->rolled_ns && !p->full ? pause_ms - (now_ns - tp->rolled_ns) / 1000000 : 0;
    if (left_ms <= 0 && part_roll(p, now_ms)) return;
    if (left_ms <= 0) tp->rolled_ns = now_ns;
    tier_poke_in(tp, max_i64(left_ms, 0));
}

/* A follower needs a few requests to the store before it fetches again. With a short local retention, its
 * offset would be remote by then every time. One that never succeeds must not fill the disk, so each wait is
 * followed by as long a pause. */
void tier_await_follower(struct part *p)
{
    struct tier_part *tp = tier_part_of(p->home->shard->broker->tiers, p->topic_id, p->index);
    int64_t now = tier_now_ns(tp->tiers), wait_ns = min_i64(p->home->lag_max_ns, AWAIT_NS_MAX);
    if (!tp->await_until_ns || now >= tp->await_until_ns + wait_ns) tp->await_until_ns = now + wait_ns;
}

/* Returns whether the checkpoints have surely recorded the start offset that passed local segments. */
static bool start_is_recorded(const struct tier_part *tp)
{
    return (tier_now_ns(tp->tiers) - tp->below_start_ns) / 2000000 >
           conf_i64(&tp->tiers->b->conf, CONF_LOG_FLUSH_OFFSET_CHECKPOINT_INTERVAL_MS);
}

/* Asserts invariants 2 and 3 before the local segments below `end` are deleted. */
static void drop_check(struct tier_part *tp, const struct part *p, int64_t end)
{
    const struct tier_view v = tier_view(tp, p);
    const struct tier_anchor *a = tp->anchor;
    ASSERT(!a || !a->job.busy);
    if (end <= v.start_offset) {
        ASSERT(p->full || start_is_recorded(tp) || !tier_start_pending(&v));
        return;
    }
    ASSERT(end <= tier_covered_to(&v, v.local_start_offset));
    ASSERT(end <= p->high_watermark);
    ASSERT(end <= log_recovery_point(p->log));
    ASSERT(a && a->bases.v[1] == end);
    ASSERT(a->job.rc == 0);
}

static bool is_in_store(struct tier_part *tp, const struct tier_view *v, int64_t end)
{
    int64_t usable;
    const struct tier_segment *s = tier_segment_at(v, end - 1, &usable);
    return !s || tier_sighting_step(tp, s);
}

static void drop_uploaded(struct tier_part *tp, struct part *p)
{
    const struct tier_view v = tier_view(tp, p);
    if (!p->isr || p->isr->in_sync_n > p->isr->n) tp->await_until_ns = 0;
    if (!is_past_local_retention(p, v.now_ms)) {
        /* No segment goes before its epochs are written, and by then the disk may be full. */
        if (log_epochs_dirty(p->log) && !p->full) part_tick(p, v.now_ms, false);
        return;
    }
    if (log_segments_n(p->log) == 1) {
        roll(tp, p, v.now_ms);
        return;
    }
    int64_t end = log_segment(p->log, 1)->base_offset;
    if (end <= v.start_offset) return; /* drop_below_start sees to it */
    if (tier_covered_to(&v, v.local_start_offset) < end || end > p->high_watermark)
        tp->local_delete =
            (struct tier_block){"not_uploaded", "the oldest local segment is not uploaded yet", false};
    else if (tier_loss_holds(tp)) return;
    else if (tier_now_ns(tp->tiers) < tp->hold_until_ns)
        tp->local_delete =
            (struct tier_block){"reenabled", "tiering was switched on again a moment ago", false};
    else if (tier_now_ns(tp->tiers) < tp->await_until_ns && !p->full) {
        tp->local_delete = (struct tier_block){"follower_joining", "a follower is catching up", false};
        tier_poke_in(tp, 10 * SOON_MS);
    } else if (log_recovery_point(p->log) < end || !log_may_drop_below(p->log, end)) {
        if (p->full)
            tp->local_delete = (struct tier_block){
                "local_error", "the oldest segment stays until there is room to write its leader epochs",
                true};
        part_tick(p, v.now_ms, false);
        tier_poke_in(tp, p->full ? 10 * SOON_MS : SOON_MS);
    } else if (is_in_store(tp, &v, end) && is_anchored(tp, p)) {
        drop_check(tp, p, end);
        tier_anchor_free(tp->anchor);
        if (part_failed(p, log_drop_below(p->log, end), "local retention")) return;
        logline(LOG_INFO, log_directory(p->log),
                "local retention removed a segment, local records start at offset %lld", (long long)end);
        tier_poke_in(tp, 0);
    }
}

/* Without a current catalog, the wait ends once the checkpoints have surely recorded the start offset. */
static void drop_below_start(struct tier_part *tp, struct part *p, bool current)
{
    const struct tier_view v = tier_view(tp, p);
    int64_t now = tier_now_ns(tp->tiers);
    if (log_segments_n(p->log) == 1 || log_segment(p->log, 1)->base_offset > v.start_offset) {
        tp->below_start_ns = 0;
        return;
    }
    if (!tp->below_start_ns) tp->below_start_ns = now;
    if (!start_is_recorded(tp) && !p->full && (!current || tier_start_pending(&v))) return;
    if (tp->anchor && tp->anchor->job.busy) return;
    drop_check(tp, p, v.start_offset);
    (void)part_failed(p, log_drop_below(p->log, v.start_offset), "retention");
    tp->below_start_ns = 0;
}

/* ---- the step ---- */
/* Returns whether p may act for all replicas. */
static bool may_lead(struct tier_part *tp, const struct part *p)
{
    if (!part_leads(p) || log_faulted(p->log)) return false;
    if (!part_cut_off(p) && tp->catalog.epoch_max <= max_i64(p->leader_epoch, log_last_epoch(p->log)))
        return true;
    tp->copy = tp->remote_delete =
        (struct tier_block){"leader_unconfirmed", "another broker may lead the partition by now", false};
    tier_poke_in(tp, 10 * SOON_MS);
    return false;
}

/* If a lone broker's log has lost uploaded records, it would write others at their offsets. */
void tier_check_end(struct tier_part *tp, struct part *p)
{
    int64_t uploaded = tp->opened_end < 0 ? -1 : tier_uploaded_since(&tp->catalog, tp->opened_epoch);
    char why[200];
    if (uploaded > tp->opened_end) {
        snprintf(why, sizeof why,
                 "the store has offset %lld, but the log ended at %lld; restore --from-tiers can "
                 "rebuild the topic",
                 (long long)uploaded - 1, (long long)tp->opened_end);
        part_fault(p, "damaged", "the comparison with tiered storage", why);
    }
}

static void step_hosted(struct tier_part *tp, struct part *p, bool current)
{
    bool still = !p->reader;
    if (tp->was_off && tp->catalog.totals[TIERED_COPY_FINISHED].segments)
        tp->hold_until_ns = tier_now_ns(tp->tiers) + (int64_t)REENABLED_HOLD_MS * 1000000;
    tp->was_off = false;
    (void)!part_settle(p);
    if (!log_faulted(p->log)) tier_check_end(tp, p);
    if (current) tp->opened_end = -1;
    if (current && !log_faulted(p->log)) part_remote_compared(p);
    if (log_faulted(p->log)) return;
    if (still && part_leads(p)) lead_start(tp, p, current);
    if (still && current && !part_leads(p)) follow_start(tp, p);
    if (still && !log_faulted(p->log)) drop_below_start(tp, p, current);
    if (!current) return;
    if (!log_faulted(p->log)) tier_loss_step(tp, p);
    if (!still)
        tp->local_delete =
            (struct tier_block){"moving", "the partition is moving to another directory", false};
    else if (!log_faulted(p->log)) drop_uploaded(tp, p);
    bool leads = may_lead(tp, p);
    /* An upload outlasts a moment without confirmation. */
    if (leads || !part_leads(p) || log_faulted(p->log)) tier_upload_step(tp, leads ? p : NULL);
    else tier_upload_rest(tp);
    const struct tier_view v = tier_view(tp, p);
    if (leads) tier_removal_step(tp, &v);
    else tier_removal_rest(tp);
}

void tier_step(struct tier_part *tp, bool current)
{
    struct part *p = tier_hosted(tp);
    if (current) tp->copy = tp->local_delete = tp->remote_delete = (struct tier_block){0};
    tp->known |= current;
    tier_seeding_rest(tp);
    if (!current) tier_upload_rest(tp);
    if (p) step_hosted(tp, p, current);
    if (p && tp->missing) part_remote_arrived(p);
    tp->missing = false;
    if (p || !current) return;
    tier_loss_step(tp, NULL);
    if (tp->anchor && !tp->anchor->job.busy) tier_anchor_free(tp->anchor);
    tier_sighting_rest(tp);
    tier_upload_step(tp, NULL);
    tier_purge_step(tp);
    tier_part_release(tp);
}
