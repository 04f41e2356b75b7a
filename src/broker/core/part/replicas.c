/* A partition among its replicas: leading, following, and how far the high watermark may be.
 *
 *   part_take_duty -> leads:   part_append ... part_followed -> part_advance -> who waits is answered
 *                  -> follows: part_copy, part_truncate
 *
 * Invariants
 * 1. Only part_advance moves the high watermark of a leader, only part_copy that of a follower, and never
 *    back.
 * 2. wait_replicas holds appends at or above the high watermark, in offset order, and only while it leads.
 *
 * A replaced leader does not take old requests of its followers as proof that it still leads, so its
 * coordinators do not answer from outdated state. While fewer than min.insync.replicas are in sync, it
 * redirects clients once no controller has accepted a heartbeat for a whole session. */
#include "part/part_int.h"
#include "base/grow.h"
#include "base/logline.h"
#include "log/inventory.h"
#include "log/txn_index.h"
#include "part/dir.h"
#include "part/purge.h"
#include "part/remote.h"
#include "part/snapshot.h"
#include "tiered/event.h"

#include <stdlib.h>

bool part_alone(const struct part *p)
{
    return !p->isr || p->isr->in_sync_n == 1;
}

static int32_t min_in_sync(const struct part *p)
{
    int32_t replicas = p->isr ? p->isr->n + 1 : 1;
    return p->cfg.min_insync_replicas < replicas ? p->cfg.min_insync_replicas : replicas;
}

bool part_under_min(const struct part *p)
{
    return (p->isr ? p->isr->in_sync_n : 1) < min_in_sync(p);
}

bool part_end_is_unknown(const struct part *p)
{
    return p->isr && p->high_watermark < p->isr->epoch_start;
}

static bool confirmed_within(const struct part *p, int64_t within_ns)
{
    int64_t now = os_mono_ns(p->home->shard->os);
    part_note_presence(p);
    return isr_heard_since(p->isr, now - within_ns) &&
           (now < p->home->session_ends_ns || (!part_under_min(p) && !isr_misses_one(p->isr)));
}

bool part_confirmed(const struct part *p)
{
    return confirmed_within(p, p->home->confirm_ns);
}

void part_shed_silent(struct part *p)
{
    isr_doubt_unheard(p->isr, os_mono_ns(p->home->shard->os) - p->home->lag_max_ns);
    part_look_at_replicas(p);
}

bool part_cut_off(const struct part *p)
{
    const struct parts *ps = p->home;
    bool lapsed = os_mono_ns(ps->shard->os) >= ps->session_ends_ns;
    return part_leads(p) && !confirmed_within(p, lapsed ? ps->lapsed_silent_ns : ps->silent_ns);
}

bool part_isolated(const struct part *p)
{
    return os_mono_ns(p->home->shard->os) >= p->home->session_ends_ns && part_cut_off(p);
}

bool parts_some_isolated(const struct parts *ps)
{
    MAP_FOREACH(it, struct part, p, &ps->map)
    if (part_isolated(p)) return true;
    return false;
}

static bool awaits_leader(const struct part *p)
{
    return p->health == REPLICA_BLANK || p->health == REPLICA_SHORT;
}

bool part_lacks_synced(const struct part *p)
{
    return awaits_leader(p) && log_end_offset(p->log) < p->missing_to;
}

/* ---- who waits for replicas ---- */
#define STALLED_NS 1000000000ll

/* Its client waits until the time is up, unless the leader is isolated. While the broker's session runs, the
 * controller will drop a silent follower, and a retry would only queue behind later writes. */
static void look_again(struct timer *t, struct shard *s)
{
    struct part_append *a = CONTAINER_OF(t, struct part_append, timer);
    int64_t now = os_mono_ns(s->os);
    int64_t next_ns = now + a->part->home->lapsed_silent_ns - (a->stalled ? STALLED_NS : 0);
    if (part_cut_off(a->part)) next_ns = min_i64(next_ns, a->part->home->session_ends_ns);
    if (a->stalled) a->stalled(a, s);
    a->stalled = NULL;
    if (now >= a->until_ns) part_complete(a->part, a, ERR_REQUEST_TIMED_OUT);
    else if (part_isolated(a->part)) part_complete(a->part, a, ERR_NOT_LEADER_OR_FOLLOWER);
    else timer_set(s, t, min_i64(a->until_ns, next_ns));
}

void part_wait_replicas(struct part *p, struct part_append *a)
{
    if (!a->acks_all || !p->isr || a->last_offset < p->high_watermark) {
        part_complete(p, a, 0);
        return;
    }
    list_remove(&a->link);
    part_wait_in_order(&p->wait_replicas, a);
    a->part = p;
    free(a->owned);
    a->owned = NULL;
    if (a->timeout_ms <= 0 && !a->stalled) return;
    int64_t now = os_mono_ns(p->home->shard->os);
    a->timer.fire = look_again;
    a->until_ns = a->timeout_ms > 0 ? now + (int64_t)a->timeout_ms * 1000000 : INT64_MAX;
    int64_t wait_ns = a->stalled ? STALLED_NS : p->home->lapsed_silent_ns;
    timer_set(p->home->shard, &a->timer, min_i64(a->until_ns, now + wait_ns));
}

static void release(struct part *p)
{
    int err = part_under_min(p) ? ERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND : 0;
    while (!list_empty(&p->wait_replicas)) {
        struct part_append *a = LIST_ENTRY(p->wait_replicas.next, struct part_append, link);
        if (a->last_offset >= p->high_watermark) break;
        if (err || a->last_offset < part_durable(p) || !part_wants_sync(p, a)) {
            part_complete(p, a, err);
            continue;
        }
        /* Its followers have left, so this disk has the only copy. */
        list_remove(&a->link);
        part_wait_in_order(&p->wait_sync, a);
        part_make_durable(p);
    }
}

/* ---- leading ---- */
void part_advance(struct part *p)
{
    int64_t end = log_flushed_offset(p->log), to = end;
    if (!part_leads(p) || log_faulted(p->log)) return;
    /* Below the minimum nothing more is committed: a leader that is elected later may not have it (KIP-966).
     */
    if (p->isr && part_under_min(p)) to = p->high_watermark;
    else if (p->isr)
        to = isr_high_watermark(p->isr, p->high_watermark, end, os_mono_ns(p->home->shard->os),
                                p->home->lag_max_ns);
    if (to == p->high_watermark) return;
    ASSERT(to > p->high_watermark || !p->isr);
    p->high_watermark = to;
    producers_committed(&p->producers, to);
    release(p);
    part_fire_watches(p);
}

void part_look_at_replicas(struct part *p)
{
    if (!part_leads(p) || !p->isr || log_faulted(p->log) || !p->home->isr_wanted) return;
    int32_t *ids = xcalloc((size_t)p->isr->n, sizeof *ids);
    int n = isr_wanted(p->isr, p->high_watermark, log_flushed_offset(p->log), os_mono_ns(p->home->shard->os),
                       p->home->lag_max_ns, ids);
    free(ids);
    if (n >= 0) p->home->isr_wanted(p);
}

/* A request that was held up in the network, or while this process was frozen, says nothing about now. */
int64_t parts_heard_ns(const struct parts *ps, int64_t made_after_ns)
{
    int64_t now = os_mono_ns(ps->shard->os);
    return min_i64(now, made_after_ns + ps->confirm_ns);
}

int part_followed(struct part *p, int32_t id, int64_t broker_epoch, int64_t offset, int64_t made_after_ns)
{
    int64_t now = os_mono_ns(p->home->shard->os);
    if (offset > log_end_offset(p->log)) return ERR_OFFSET_OUT_OF_RANGE;
    if (!p->isr || !isr_fetched(p->isr, id, broker_epoch, offset, log_flushed_offset(p->log), now))
        return ERR_UNKNOWN_LEADER_EPOCH; /* it knows of replicas that this node has not heard of */
    isr_heard(p->isr, id, parts_heard_ns(p->home, made_after_ns));
    part_advance(p);
    part_look_at_replicas(p);
    return 0;
}

#define TIER_EVENTS_SKIPPED ((int64_t)1 << 24)
#define UNKNOWN_OFFSETS_SKIPPED 1000000000 /* more than a partition takes between two checkpoints */

/* Returns where new records begin after lost ones, or 0. A broker that has read lost events of tiered storage
 * notices that only if its position lies within a filler, and it may be beyond the recovery point. */
static int64_t skip_target(const struct part *p)
{
    if (p->cfg.importing) return 0; /* an import brings them again */
    if (p->missing_end_unknown) return p->missing_to + UNKNOWN_OFFSETS_SKIPPED;
    return p->missing_to + (strcmp(p->topic, TIERED_TOPIC) == 0 ? TIER_EVENTS_SKIPPED : 0);
}

int part_skip_lost(struct part *p)
{
    int rc = 0;
    if (log_end_offset(p->log) >= p->skip_to || log_faulted(p->log)) return 0;
    while (rc == 0 && log_end_offset(p->log) < p->skip_to) {
        struct kp_writer w;
        struct batch_head h;
        kp_writer_init(&w, 0);
        batch_write_filler(&w, log_end_offset(p->log), p->skip_to, p->leader_epoch);
        rc = batch_head_parse(kp_writer_slice(&w), &h);
        if (rc == 0) rc = part_append_to_log(p, w.p, &h, os_wall_ms(p->home->shard->os));
        if (rc == 0) rc = log_flush(p->log);
        kp_writer_fini(&w);
    }
    if (rc) return part_failed(p, rc, "skipping lost offsets");

    logline(LOG_WARN, log_directory(p->log), "the missing records are lost; new ones begin at offset %lld",
            (long long)p->skip_to);
    part_start_sync(p);
    return 0;
}

void part_remote_compared(struct part *p)
{
    if (log_end_offset(p->log) >= p->skip_to || p->holding) return;
    if (part_skip_lost(p) == 0) part_advance(p);
}

static void mark_blank_directory(struct part *p)
{
    if (log_faulted(p->log)) return;
    int rc = part_dir_mark(p->home->shard->os, log_directory(p->log), p->topic_id);
    (void)part_failed(p, rc, "writing partition.metadata");
}

void part_take_duty(struct part *p, const struct part_duty *d)
{
    bool leads = d->leader == d->self,
         new_epoch = d->leader_epoch != p->leader_epoch || leads != part_leads(p);
    if (d->leader_epoch < p->leader_epoch) return;
    if (!new_epoch && p->isr && d->partition_epoch < p->isr->partition_epoch) return;
    if (new_epoch) p->files_wanted = false;
    /* Who goes on leading still has what it appended, and answers for it. */
    if (new_epoch && !(leads && part_leads(p)) && !log_faulted(p->log)) {
        (void)!part_settle(p); /* the log borrows what they bring */
        part_fail_all(p, ERR_NOT_LEADER_OR_FOLLOWER);
    }
    if (!leads || new_epoch) {
        free(p->isr);
        p->isr = NULL;
    }
    if (new_epoch) p->leader_start_offset = -1;
    if (new_epoch) p->admitted_ns = 0;
    if (leads && part_lacks_synced(p)) {
        p->missing_are_lost = true;
        p->skip_to = skip_target(p);
    }
    if (!leads) p->skip_to = 0;
    bool was_blank = p->health == REPLICA_BLANK;
    if (d->leader >= 0 && awaits_leader(p)) part_health_resume(p);
    bool begins = new_epoch || p->leader < 0; /* a partition is opened with its epoch */
    if (d->leader != p->leader) {
        p->leader_health = LEADER_UNHEARD;
        if (p->health == REPLICA_OUTDATED) part_health_resume(p);
        if (p->health == REPLICA_DAMAGED && p->leader == d->self) part_health_set(p, REPLICA_YIELDED);
    }
    if (begins) p->awaited_below = leads ? log_end_offset(p->log) : INT64_MAX;
    if (leads) purge_clamp(p);
    p->replicated = d->replicas_n > 1;
    log_inventory_begin(p->log, !p->replicated);
    p->leader = d->leader;
    p->leader_epoch = d->leader_epoch;
    p->cut_offset = -1; /* another leader may want another cut, or none */
    p->role = leads ? PART_LEADER : d->leader >= 0 ? PART_FOLLOWER : PART_LEADERLESS;
    if (leads && d->replicas_n > 1) {
        int64_t now = os_mono_ns(p->home->shard->os);
        p->isr = isr_new(p->isr, d->self, d->replicas, d->replicas_n, d->in_sync, d->in_sync_n,
                         d->partition_epoch, log_end_offset(p->log), now);
        /* The followers need time to come. The election may be old news if the session has ended. */
        for (int32_t i = 0; begins && i < d->in_sync_n; i++)
            isr_heard(p->isr, d->in_sync[i], min_i64(now, p->home->session_ends_ns));
    } else if (leads) {
        free(p->isr);
        p->isr = NULL;
    }
    if (was_blank && d->leader >= 0) mark_blank_directory(p);
    if (p->replicated || !part_tiered(p)) (void)!part_skip_lost(p); /* the next append tries again */
    part_advance(p);
    if (new_epoch) part_fire_watches(p);
    else part_publish(p);
    (void)!part_abort_imported(p); /* the next append or tick tries again */
}

/* ---- following ---- */
/* What was known of the producers of batches that are not surely written yet. */
struct copied {
    struct copied_one {
        int64_t producer_id, offset;
        struct producer_was was;
    } * v;
    size_t n, cap;
    bool begun; /* a batch of this response has been copied */
};
static void remember(struct part *p, struct copied *c, const struct batch_head *h)
{
    c->v = grown_z(c->v, c->n, &c->cap, sizeof *c->v);
    c->v[c->n] = (struct copied_one){.producer_id = h->producer_id, .offset = h->base_offset};
    producers_remember(&p->producers, h->producer_id, &c->v[c->n++].was);
}
/* Of what the log had no room for the producers know nothing, or a repetition would count as written. */
static void forget_unwritten(struct part *p, struct copied *c)
{
    for (; c->n && c->v[c->n - 1].offset >= log_end_offset(p->log); c->n--)
        producers_go_back(&p->producers, c->v[c->n - 1].producer_id, c->v[c->n - 1].offset,
                          &c->v[c->n - 1].was);
    free(c->v);
}

/* No checksum covers a base offset. One that is too high looks like a gap, but the next batch then overlaps
 * it. If the response ends first, the batch waits for the next one. */
static int gap_check(struct slice records, const struct batch_head *h, bool may_wait)
{
    if (records.n < (size_t)h->bytes + sizeof(int64_t)) return may_wait ? ERR_EOF : 0;
    return (int64_t)load_be64(records.p + h->bytes) > h->last_offset ? 0 : ERR_FORMAT;
}

static int copy_batch(struct part *p, struct slice *records, int64_t now_ms, struct copied *c)
{
    struct batch_head h;
    struct aborted_txn aborted;
    int rc = batch_head_parse(*records, &h);
    if (rc) return rc;
    if ((int64_t)records->n < h.bytes) return ERR_EOF;
    if (h.base_offset < log_end_offset(p->log) || !batch_crc_ok(records->p, h.bytes)) return ERR_FORMAT;
    if (!part_leads(p) && h.leader_epoch > p->leader_epoch) return ERR_FORMAT;
    if (h.base_offset > log_end_offset(p->log) && !part_leads(p) &&
        (rc = gap_check(*records, &h, c->begun)) != 0)
        return rc;
    c->begun = true;
    if (h.base_offset > log_end_offset(p->log)) p->gap_end = h.last_offset + 1;
    if ((rc = part_append_to_log(p, records->p, &h, now_ms)) != 0) return rc;
    p->producers.now_ms = now_ms;
    if (h.producer_id >= 0) remember(p, c, &h);
    if (h.producer_id >= 0 && producers_note(&p->producers, records->p, &h, &aborted))
        log_note_abort(p->log, &aborted);
    *records = slice_of(records->p + h.bytes, records->n - (size_t)h.bytes);
    p->home->bytes_in += h.bytes;
    p->home->copied_bytes += h.bytes;
    return 0;
}

/* What comes behind a cut is not synced. If a checkpoint still claimed so, a start after a loss of power
 * would take the torn end for damage. */
static bool is_claimed(struct part *p, int64_t offset)
{
    p->cut_offset = p->claimed > offset ? offset : -1;
    return p->cut_offset >= 0;
}

int part_copy(struct part *p, struct slice records, int64_t leader_high_watermark)
{
    int64_t now = os_wall_ms(p->home->shard->os), before = log_end_offset(p->log);
    struct copied copied = {0};
    int rc = 0;
    ASSERT(!part_leads(p) || part_own_epoch(p));
    if (records.n && is_claimed(p, log_end_offset(p->log))) return ERR_BUSY; /* it was here before */
    if (records.n && p->holding) return ERR_BUSY; /* the copy in another directory would lack them */
    while (rc == 0 && records.n) rc = copy_batch(p, &records, now, &copied);
    if (rc == ERR_EOF) rc = 0; /* the answer had no room for the whole of the last one */
    if (rc == 0 || rc == ERR_FORMAT) {
        int flushed = log_flush(p->log);
        if (flushed) rc = flushed;
    }
    forget_unwritten(p, &copied);
    if (part_leads(p)) p->awaited_below = log_end_offset(p->log); /* an import */
    part_flush_schedule(p);
    if (err_passes(rc)) part_no_room(p, rc, os_why());
    else if (rc == 0 && p->full && log_end_offset(p->log) > before) part_room_again(p);
    if (rc) part_publish(p); /* some batches may have been written */
    if (rc && rc != ERR_FORMAT) return rc;
    int64_t to = min_i64(leader_high_watermark, log_flushed_offset(p->log));
    bool more = to > p->high_watermark;
    if (more) {
        p->high_watermark = to;
        producers_committed(&p->producers, to);
    }
    if (more || log_end_offset(p->log) > before) part_fire_watches(p);
    return rc;
}

bool part_durable_to(struct part *p, int64_t offset)
{
    if (part_durable(p) >= offset) return true;
    part_make_durable(p);
    return false;
}

int64_t part_copied_due(const struct part *p)
{
    int64_t end = log_flushed_offset(p->log);
    if (p->home->sync == PART_SYNC_ALWAYS || part_flush_due(p, end)) return end;
    return p->home->sync == PART_SYNC_REPLICAS ? min_i64(p->awaited_below, end) : 0;
}

bool part_copied(struct part *p)
{
    if (!part_durable_to(p, part_copied_due(p))) return false;
    part_write_behind(p);
    return true;
}

/* Opens the same files again, which makes producers, epochs, indexes and transactions agree with the records.
 * After a failure the log in memory no longer describes the files, so it is faulted. If only space or
 * descriptors were lacking, part_reopen tries again. */
static int reopen(struct part *p, int64_t end)
{
    struct log *old = p->log;
    char *dir = xstrdup(log_directory(old));
    struct log_cfg cfg = *log_config(old);
    int64_t synced = min_i64(log_synced_offset(old), end), start = min_i64(log_start_offset(old), end);
    struct i64s txns = {0};
    struct log_open_opts o = {.recovery_point = synced,
                              .start_offset = start,
                              .inventory = true,
                              .is_sole = !p->replicated,
                              .txns = &txns};
    log_txns_list(old, &txns);
    part_leave_journal(p);
    part_pay(p, true);
    p->log = NULL;
    producers_fini(&p->producers);
    producers_init(&p->producers);
    p->snapshot_offset = p->older_snapshot = p->snapshot_pos = 0;
    int rc = part_open_log(p, dir, &cfg, &o);
    free(dir);
    i64s_fini(&txns);
    if (p->log) part_keep_fences(p, old);
    if (!p->log) p->log = old;
    else log_free(old);
    p->reopen_offset = err_passes(rc) ? end : -1;
    p->reopen_wipes = false;
    if (rc) {
        log_abandon(p->log, start, synced);
        return part_mark_unsettled(p, rc);
    }
    part_note_findings(p);
    part_note_compacted(p, p->clean_offset);
    part_end_compacted_txns(p);
    purge_clamp(p);
    p->durable_offset = 0;
    p->names_synced = -1;
    p->aborts_synced = 0;
    p->high_watermark = min_i64(p->high_watermark, log_flushed_offset(p->log));
    producers_committed(&p->producers, p->high_watermark);
    return 0;
}

bool part_claim_files(struct part *p)
{
    bool busy = p->syncer || p->committing || p->pins > p->idle_pins ||
                (log_cut_unsynced(p->log) && !log_faulted(p->log));
    p->files_wanted = busy;
    if (p->reader && timer_armed(p->reader)) timer_set_ms(p->home->shard, p->reader, 0);
    return !busy;
}

/* A cut or a wipe has failed, perhaps after changing some files, so the log in memory must not be used. If
 * only space or descriptors were lacking, part_reopen finishes the job. Returns rc. */
static int interrupted(struct part *p, int64_t offset, bool wipes, int rc)
{
    log_abandon(p->log, log_start_offset(p->log), min_i64(log_synced_offset(p->log), offset));
    p->reopen_offset = err_passes(rc) ? offset : -1;
    p->reopen_wipes = wipes;
    return part_mark_unsettled(p, rc);
}

bool part_reopen(struct part *p)
{
    if (p->reopen_offset < 0 || part_leads(p) || !part_claim_files(p)) return false;
    struct os *os = p->home->shard->os;
    int rc = p->reopen_wipes ? log_wipe(os, log_directory(p->log)) : os_fsync_dir(os, log_directory(p->log));
    if (part_mark_unsettled(p, rc) == 0) rc = reopen(p, p->reopen_offset);
    if (rc) (void)part_failed(p, rc, "reopening the log");
    else part_room_again(p);
    return rc == 0;
}

void part_note_dropped(struct part *p, int64_t from, int64_t to)
{
    p->dropped_from = p->dropped_to ? min_i64(p->dropped_from, from) : from;
    p->dropped_to = max_i64(p->dropped_to, to);
    p->dropped_are_saved = p->cfg.importing;
}

void part_note_divergence(struct part *p, int64_t offset)
{
    int64_t from = max_i64(offset, log_start_offset(p->log)), to = p->high_watermark;
    if (p->cfg.importing || from >= to || (from >= p->dropped_from && to <= p->dropped_to)) return;
    part_note_dropped(p, from, to);
    logline(LOG_WARN, log_directory(p->log),
            "discarding the committed records at offsets %lld to %lld, which the leader lacks",
            (long long)from, (long long)to - 1);
}

int part_truncate(struct part *p, int64_t offset)
{
    struct log *l = p->log;
    ASSERT(!part_leads(p) || part_own_epoch(p));
    if (is_claimed(p, offset) || !part_claim_files(p)) return ERR_BUSY;
    if (part_journal_wants_sync(p)) { /* or log_cut would sync on the loop */
        part_start_sync(p);
        return ERR_BUSY;
    }
    int64_t from = log_end_offset(l);
    /* An empty log at a remote offset would have lost its start, its epochs and its producers. */
    if (offset < log_local_start_offset(l)) return part_restart_at(p, min_i64(offset, log_start_offset(l)));
    /* Only an import cuts committed records, and a replica may learn of it after the import has ended.
     * Compaction may have dropped older values in their favor. */
    if ((p->cfg.importing || part_own_epoch(p)) && offset < p->clean_offset)
        return part_restart_at(p, log_local_start_offset(l));
    /* The place of the cut may lie behind damage. A repair ends that, but a failed cut would be for good. */
    struct log_range cut;
    int rc = log_read(l, offset, INT64_MAX, 1, true, &cut);
    if (cut.seg) log_seg_put(cut.seg);
    if (rc == ERR_CORRUPT_MESSAGE) {
        part_note_read(p, rc, NULL);
        return ERR_FORMAT;
    }

    part_reset_subscriptions(p);
    rc = part_mark_unsettled(p, log_close(l, false));
    if (rc == 0 && (rc = log_cut(l, offset)) != 0) return interrupted(p, offset, false, rc);
    if (rc == 0) rc = reopen(p, offset);
    if (rc == 0)
        logline(LOG_INFO, log_directory(p->log),
                "truncated from offset %lld to %lld, where the leader's log diverges", (long long)from,
                (long long)log_end_offset(p->log));
    return rc;
}

static int wipe(struct part *p, int64_t offset)
{
    ASSERT(!part_leads(p) || part_own_epoch(p));
    if (is_claimed(p, offset) || !part_claim_files(p)) return ERR_BUSY;
    part_reset_subscriptions(p);
    int rc = part_mark_unsettled(p, log_close(p->log, false));
    if (rc) return rc;
    log_reset_offsets(p->log, offset);
    if (part_own_epoch(p)) p->clean_offset = -1;
    p->high_watermark = offset;
    part_forget_damage(p);
    rc = log_wipe(p->home->shard->os, log_directory(p->log));
    return rc ? interrupted(p, offset, true, rc) : 0;
}

int part_restart_at(struct part *p, int64_t offset)
{
    int rc = wipe(p, offset);
    if (rc || (rc = reopen(p, offset)) != 0) return rc;
    p->high_watermark = offset;
    logline(LOG_INFO, log_directory(p->log),
            "restarting the log at offset %lld, the leader's log start offset", (long long)offset);
    return 0;
}

int part_restart_tiered(struct part *p, int64_t offset, struct slice epochs, struct slice producers)
{
    struct os *os = p->home->shard->os;
    int64_t start = log_start_offset(p->log);
    char path[4200];
    ASSERT(offset > log_end_offset(p->log));
    int rc = wipe(p, start);
    if (rc) return rc;
    part_snapshot_path(log_directory(p->log), offset, path, sizeof path);
    rc = os_write_file_atomic(os, path, producers.p, producers.n);
    if (rc == 0) rc = log_plant(os, log_directory(p->log), offset, epochs);
    if (rc) return interrupted(p, start, true, rc);
    if ((rc = reopen(p, offset)) != 0) return rc;
    p->high_watermark = offset;
    logline(LOG_INFO, log_directory(p->log), "restarting the log at offset %lld; earlier records are remote",
            (long long)offset);
    return 0;
}
