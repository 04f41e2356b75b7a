/* Syncing a partition's files: what makes its records, and the names of their files, durable. See commit.c
 * for what answers acks=all before that.
 *
 * Invariants
 * 1. At most one sync runs for a partition; what comes meanwhile waits for the next one (group commit). A
 *    partition that waits in a lane has none.
 * 2. The job uses part_syncer and the segments that it references, not the partition: what it did becomes the
 *    partition's state in sync_done.
 *
 *   part_start_sync --a place is free--> sync_run, on the pool -> sync_done -> part_release_synced
 *                  \-> waiting in its lane --next_syncs--> part_start_sync */
#include "part/dir.h"
#include "part/part_int.h"
#include "base/logline.h"
#include "part/snapshot.h"

#include <stdio.h>
#include <stdlib.h>

#define SYNC_SEGS_MAX 8
#define PAUSES_NS_MAX 50000000
/* Pauses take this fraction of the time since the previous sync, so they cost a busy partition little. */
#define PAUSES_DIVISOR 16
/* Syncs of a lane at a time: each holds files open, and a thread or a place in the pool's queue. Piles and
 * upkeep get fewer, so that the others find the disk free. The journal paces its own. */
#define SYNCS_MAX 16
#define SYNCS_IDLE_MAX 2
#define BACKLOG_BYTES ((int64_t)512 << 10)
/* Large writes leave the journal only behind a sync without steps. */
#define BACKLOG_BYTES_LARGE ((int64_t)4 << 20)
#define PILE_BYTES ((int64_t)1 << 20) /* see part_write_behind */

struct part_syncer {
    struct os_job job;
    struct part *part;
    enum sync_lane lane;
    bool single; /* see part_sync_is_single */
    struct os *os;
    struct log_seg *segs[SYNC_SEGS_MAX];
    struct backlog {
        int64_t from, end;
    } backlogs[SYNC_SEGS_MAX]; /* these bytes of each are written back in steps first */
    int64_t pauses_ns;         /* the most time between those steps, in all */
    int segs_n;
    int64_t target, pos; /* pos: where it is in the last of segs; -1: not there */
    int sealed_n;        /* so many of segs get no more records: their index files are synced too */
    char *dir;
    const char *root;       /* the log directory; lives as long as the broker */
    bool name_made, parent; /* names in dir, dir's own name */
    bool first;             /* of the names since the log was opened */
    int64_t names, root_names;
    int64_t aborts; /* log_aborts_made; their entries are synced, too */
    bool txns;
    bool cut; /* log_cut_unsynced was set, and the active segment is among segs */
    /* upkeep: a producer snapshot at target, and the epochs, where they are wanted, to be written once
     * everything below is synced */
    struct strbuf producers, epochs;
    int32_t epoch;    /* the newest of them */
    int64_t obsolete; /* the snapshot that goes then; 0: none */
    bool upkeep, kept, epochs_kept;
    int rc;
    char why[96];
};

static void syncs_again(struct timer *t, struct shard *s);

static bool lane_is_urgent(enum sync_lane lane)
{
    return lane == SYNC_FOR_ACK || lane == SYNC_FOR_JOURNAL;
}

void parts_init_syncs(struct parts *ps)
{
    int most = (int)min_i64(SYNCS_MAX, max_i64(SYNCS_IDLE_MAX, ps->files.open_max / 8));
    ps->syncs_again.fire = syncs_again;
    for (enum sync_lane i = 0; i < SYNC_LANES_N; i++) {
        ps->syncs[i].running_max = lane_is_urgent(i) ? most : SYNCS_IDLE_MAX;
        list_init(&ps->syncs[i].waiting);
    }
}

void part_name_in_root(struct part *p)
{
    struct parts *ps = p->home;
    for (; ps->roots_n <= p->dir; ps->roots_n++) {
        ps->roots = xrealloc(ps->roots, (size_t)(ps->roots_n + 1) * sizeof *ps->roots);
        ps->roots[ps->roots_n] = (struct part_root){0};
    }
    p->root_name = ++ps->roots[p->dir].names;
}

static bool root_unsynced(const struct part *p)
{
    return p->root_name > p->home->roots[p->dir].synced;
}

static bool names_synced(const struct part *p)
{
    return p->names_synced >= log_names_made(p->log) && !root_unsynced(p);
}

bool part_is_anchored(const struct part *p)
{
    return names_synced(p) ||
           (!root_unsynced(p) && log_segment(p->log, 0)->base_offset < log_synced_offset(p->log));
}

bool part_sync_is_single(const struct part *p)
{
    const struct log *l = p->log;
    bool rolled = log_segments_n(l) > 1 && log_active_segment(l)->base_offset >= log_synced_offset(l);
    return (!p->syncer || p->syncer->single) && !rolled && names_synced(p) &&
           p->aborts_synced >= log_aborts_made(l) && !(p->upkeep && log_epochs_dirty(l));
}

int64_t part_unsynced_bytes(const struct part *p, const struct log_seg *s)
{
    return s->size - (s->base_offset == p->synced_seg ? p->synced_pos : 0);
}

void part_note_synced(struct part *p, int64_t offset, int64_t seg, int64_t pos)
{
    log_note_synced(p->log, offset);
    p->synced_seg = seg;
    p->synced_pos = pos;
    part_note_durable(p, offset, seg, pos);
}

/* Makes the names in dir durable, and dir's own. dir is cut up for it. */
static int sync_names(struct os *os, char *dir, bool parent)
{
    int rc = os_fsync_dir(os, dir);
    char *slash = strrchr(dir, '/');
    if (rc || !parent || !slash) return rc;
    *slash = 0;
    return os_fsync_dir(os, dir);
}

/* What spares a start after a crash some reading. */
static void keep_state(struct part_syncer *y)
{
    char path[4200];
    int rc = 0;
    snprintf(path, sizeof path, "%s/" LOG_EPOCHS_FILE, y->dir);
    if (y->epochs.n) rc = os_write_file_atomic(y->os, path, y->epochs.s, y->epochs.n);
    y->epochs_kept = y->epochs.n && rc == 0;
    /* Not synced: one that is spoiled gives way to the one before. */
    if (rc == 0 && y->producers.n) {
        part_snapshot_path(y->dir, y->target, path, sizeof path);
        rc = os_write_file_over(y->os, path, y->producers.s, y->producers.n);
    }
    y->kept = y->producers.n && rc == 0;
    if (y->kept && y->obsolete) {
        part_snapshot_path(y->dir, y->obsolete, path, sizeof path);
        rc = os_unlink(y->os, path);
    }
    /* Its directory may be on its way out. The checkpoints report a full disk, once. */
    if (rc && rc != ERR_NOENT && rc != ERR_NOSPACE)
        logline(LOG_WARN, path, "%s; a restart after a crash will read more", os_why());
}

/* Entries of the active segment: a recovery that begins in the middle of it believes what is there. */
static int sync_txns(const struct part_syncer *y)
{
    return log_sync_beside(y->os, y->dir, y->segs[y->segs_n - 1]->base_offset, "txnindex");
}

static void sync_run(struct os_job *j)
{
    struct part_syncer *y = CONTAINER_OF(j, struct part_syncer, job);
    for (int i = 0; i < y->segs_n && y->rc == 0; i++)
        if (y->backlogs[i].end)
            y->rc = os_write_back(y->os, y->segs[i]->fd, y->backlogs[i].from, y->backlogs[i].end,
                                  y->pauses_ns / y->segs_n);
    for (int i = 0; i < y->segs_n && y->rc == 0; i++) y->rc = os_fdatasync(y->os, y->segs[i]->fd);
    for (int i = 0; i < y->sealed_n && y->rc == 0; i++)
        y->rc = log_sync_index(y->os, y->dir, y->segs[i]->base_offset);
    if (y->rc == 0 && y->txns) y->rc = sync_txns(y);
    if (y->rc == 0 && y->upkeep) keep_state(y);
    /* Without the topic's ID, a later topic of this name would adopt these records. */
    if (y->rc == 0 && y->first) y->rc = part_dir_sync_mark(y->os, y->dir);
    if (y->rc == 0 && (y->name_made || y->parent)) y->rc = sync_names(y->os, y->dir, y->parent);
    if (y->rc) snprintf(y->why, sizeof y->why, "%s", os_why());
    if (y->rc && !err_passes(y->rc)) os_mark_unsettled(y->os, y->root);
}

/* The sync took the epochs to write them. If it has not, they are due again. */
static void sync_return_epochs(const struct part_syncer *y)
{
    if (y->epochs.n && !y->epochs_kept) log_note_epochs_unwritten(y->part->log);
}

void part_abandon_sync(struct part *p)
{
    if (!p->syncer) return;
    if (p->syncer->rc) log_fault(p->log); /* after a failed sync, another one proves nothing */
    sync_return_epochs(p->syncer);
}

void part_release_synced(struct part *p)
{
    while (!list_empty(&p->wait_sync)) {
        struct part_append *a = LIST_ENTRY(p->wait_sync.next, struct part_append, link);
        if (a->last_offset >= part_durable(p)) break;
        part_wait_replicas(p, a);
    }
    if (p->follow && p->home->copy_synced) p->home->copy_synced(p);
}

/* ---- waiting for the senders that the last sync has answered ---- */
static void gather_timer_fire(struct timer *t, struct shard *s)
{
    struct part *p = CONTAINER_OF(t, struct part, gather_timer);
    (void)s;
    if (!p->doomed && part_durable(p) < log_flushed_offset(p->log)) part_make_durable(p);
}

bool part_sync_gathers(struct part *p)
{
    struct shard *s = p->home->shard;
    if (!gather_holds(&p->gather, os_mono_ns(s->os))) {
        timer_cancel(s, &p->gather_timer);
        return false;
    }
    p->gather_timer.fire = gather_timer_fire;
    timer_set(s, &p->gather_timer, p->gather.until_ns);
    return true;
}

static int waiters_n(const struct part *p)
{
    int n = 0;
    LIST_FOREACH(l, &p->wait_sync) n += !LIST_ENTRY(l, struct part_append, link)->patient;
    return n;
}

/* ---- flush.messages and flush.ms ---- */
#define FLUSH_MS_MAX ((int64_t)365 * 86400000) /* anything longer means never */
#define FLUSH_POLL_MS 10

bool part_flush_due(const struct part *p, int64_t end)
{
    return end - part_durable(p) >= p->cfg.flush_messages;
}

static void flush_timer_fire(struct timer *t, struct shard *s)
{
    struct part *p = CONTAINER_OF(t, struct part, flush_timer);
    if (p->doomed || log_faulted(p->log)) return;
    int64_t end = log_flushed_offset(p->log);
    p->flush_target = p->flush_target ? min_i64(p->flush_target, end) : end;
    if (!part_durable_to(p, p->flush_target)) { /* a sync that is under way may end below the target */
        timer_set_ms(s, t, FLUSH_POLL_MS);
        return;
    }
    p->flush_target = 0;
    part_flush_schedule(p);
}

void part_flush_schedule(struct part *p)
{
    if (p->cfg.flush_ms > FLUSH_MS_MAX || timer_armed(&p->flush_timer)) return;
    if (log_faulted(p->log) || part_durable(p) >= log_flushed_offset(p->log)) return;
    p->flush_timer.fire = flush_timer_fire;
    timer_set_ms(p->home->shard, &p->flush_timer, p->cfg.flush_ms);
}

/* Appends that the journal is taking care of do not wait for a sync of the files. Such a sync must not get
 * ahead of the journal's rounds in the pool. */
static bool sync_is_awaited(const struct part *p)
{
    if (p->committing || list_linked(&p->in_commit)) return false;
    if (part_durable(p) >= log_flushed_offset(p->log)) return false;
    return !list_empty(&p->wait_sync) || part_durable(p) < part_copied_due(p);
}

/* Counts no more segments than one sync takes. */
static int64_t bytes_not_durable(const struct part *p)
{
    int64_t bytes = 0;
    if (part_durable(p) >= log_flushed_offset(p->log)) return 0;
    for (int n = log_segments_n(p->log), i = n - 1; i >= 0 && i >= n - SYNC_SEGS_MAX; i--) {
        const struct log_seg *s = log_segment(p->log, i);
        bytes += s->size - (s->base_offset == p->durable_seg ? p->durable_pos : 0);
        if (s->base_offset <= part_durable(p)) break;
    }
    return bytes;
}

static enum sync_lane sync_lane_of(const struct part *p)
{
    if (sync_is_awaited(p)) return SYNC_FOR_ACK;
    if (log_synced_offset(p->log) < p->sync_due) return SYNC_FOR_JOURNAL;
    return bytes_not_durable(p) >= PILE_BYTES ? SYNC_FOR_PILE : SYNC_FOR_UPKEEP;
}

/* A partition that asks again keeps its place. */
static void sync_enqueue(struct part *p, enum sync_lane lane)
{
    if (list_linked(&p->in_syncs) && p->lane == lane) return;
    list_remove(&p->in_syncs);
    list_push_back(&p->home->syncs[lane].waiting, &p->in_syncs);
    p->lane = lane;
}

/* If a busy partition took back the place that its last sync has just freed, others would wait for ever. */
static void sync_in_turn(struct part *p)
{
    if (p->syncer) return;
    enum sync_lane lane = sync_lane_of(p);
    if (lane_is_urgent(lane) || list_empty(&p->home->syncs[lane].waiting)) part_start_sync(p);
    else sync_enqueue(p, lane);
}

void part_write_behind(struct part *p)
{
    if (p->doomed || p->files_wanted || !part_syncs_acks_all(p)) return;
    if (p->committing || list_linked(&p->in_commit) || !list_empty(&p->wait_sync)) return;
    if (bytes_not_durable(p) >= PILE_BYTES) sync_in_turn(p);
}

static bool sync_may_start(const struct parts *ps, enum sync_lane lane)
{
    return ps->syncs[lane].running_n < ps->syncs[lane].running_max && !timer_armed(&ps->syncs_again);
}

#define SYNCS_AGAIN_MS 100

/* No file is left for it: it waits in its place, and is tried again. */
static void sync_later(struct part *p)
{
    struct parts *ps = p->home;
    sync_enqueue(p, sync_lane_of(p));
    if (!timer_armed(&ps->syncs_again)) timer_set_ms(ps->shard, &ps->syncs_again, SYNCS_AGAIN_MS);
}

static void next_syncs(struct parts *ps)
{
    struct list *l;
    for (enum sync_lane lane = 0; lane < SYNC_LANES_N; lane++)
        while (sync_may_start(ps, lane) && (l = list_pop_front(&ps->syncs[lane].waiting)) != NULL) {
            struct part *p = LIST_ENTRY(l, struct part, in_syncs);
            if (sync_is_awaited(p)) part_make_durable(p); /* the journal may take it by now */
            part_start_sync(p);
        }
}

static void syncs_again(struct timer *t, struct shard *s)
{
    (void)s;
    next_syncs(CONTAINER_OF(t, struct parts, syncs_again));
}

void part_drop_below_start(struct part *p)
{
    if (p->doomed || log_faulted(p->log) || log_config(p->log)->tiered) return;
    (void)part_failed(p, log_drop_below(p->log, log_start_offset(p->log)), "retention");
}

static void sync_done(struct os_job *j, void *owner)
{
    (void)owner;
    struct part_syncer *y = CONTAINER_OF(j, struct part_syncer, job);
    struct part *p = y->part;
    ASSERT(p->magic == PART_MAGIC && p->syncer == y);
    struct parts *ps = p->home;
    ps->syncs[y->lane].running_n--;
    int64_t seg = y->pos < 0 ? -1 : y->segs[y->segs_n - 1]->base_offset;
    for (int i = 0; i < y->segs_n; i++) log_seg_put(y->segs[i]);
    p->syncer = NULL;
    sync_return_epochs(y);
    if (p->doomed) {
        /* nobody waits any more */
    } else if (err_passes(y->rc)) {
        p->upkeep |= y->upkeep;
        sync_later(p);
    } else if (y->rc) {
        part_fault(p, "sync_error", "a sync to disk", y->why);
    } else if (log_faulted(p->log) && p->reopen_offset < 0) {
        /* A failed write may have taken this sync's error, so the journal keeps the records. */
    } else {
        if (y->name_made) p->names_synced = y->names;
        if (y->cut) log_note_cut_synced(p->log);
        struct part_root *root = &ps->roots[p->dir];
        if (y->parent) root->synced = max_i64(root->synced, y->root_names);
        bool drop_waited = !log_may_drop_below(p->log, log_start_offset(p->log));
        part_note_synced(p, y->target, seg, y->pos);
        part_release_halves(p);
        p->aborts_synced = max_i64(p->aborts_synced, y->aborts);
        bool active = seg == log_active_segment(p->log)->base_offset;
        if (y->kept) part_note_snapshot(p, y->target, active ? y->pos : 0);
        if (y->epochs_kept) log_note_epochs_synced(p->log, y->epoch);
        part_pay(p, false);
        if (y->lane == SYNC_FOR_ACK) gather_sync_ended(&p->gather, os_mono_ns(y->os));
        part_release_synced(p);
        if (!list_empty(&p->wait_sync)) part_make_durable(p);
        if (drop_waited) part_drop_below_start(p);
        if (y->pos < 0 || part_journal_wants_sync(p) || log_cut_unsynced(p->log)) sync_in_turn(p);
        part_write_behind(p);
    }
    part_unpin(p);
    strbuf_fini(&y->producers);
    strbuf_fini(&y->epochs);
    free(y->dir);
    free(y);
    next_syncs(ps);
}

bool part_upkeep_due(const struct part *p)
{
    return log_epochs_dirty(p->log) || part_wants_snapshot(p);
}

/* Whether a sync of this segment would fill the disk's queue. The journal's syncs would wait behind it, and
 * so would a loop whose append needs the disk, if only to read a block bitmap. */
static bool is_backlog(const struct part *p, const struct log_seg *s)
{
    int64_t bytes_max = p->large_rounds > 1 ? BACKLOG_BYTES_LARGE : BACKLOG_BYTES;
    return part_unsynced_bytes(p, s) > min_i64(bytes_max, p->cfg.segment_bytes / 2);
}

void part_start_sync(struct part *p)
{
    struct log *l = p->log;
    struct parts *ps = p->home;
    enum sync_lane lane = sync_lane_of(p);
    bool behind = log_synced_offset(l) < log_flushed_offset(l) || log_cut_unsynced(l) ||
                  (p->upkeep && part_upkeep_due(p));
    if (p->syncer || log_faulted(l) || !behind) return;
    if (!sync_may_start(ps, lane)) {
        sync_enqueue(p, lane);
        return;
    }
    list_remove(&p->in_syncs);
    struct part_syncer *y = xcalloc(1, sizeof *y);
    y->part = p;
    y->lane = lane;
    y->single = part_sync_is_single(p);
    y->os = p->home->shard->os;
    y->root = p->root;
    y->pauses_ns = min_i64(max_i64(os_mono_ns(y->os) - p->sync_began_ns, 0) / PAUSES_DIVISOR, PAUSES_NS_MAX);
    if (part_journal_is_full(p)) y->pauses_ns = 0;
    p->sync_began_ns = os_mono_ns(y->os);
    if (lane == SYNC_FOR_ACK) gather_sync_began(&p->gather, p->sync_began_ns, waiters_n(p));
    y->target = log_flushed_offset(l);
    y->pos = log_active_segment(l)->size - log_pending_bytes(l);
    strbuf_init(&y->producers);
    strbuf_init(&y->epochs);
    /* Oldest unsynced segments first; with more than fit, the target is where the last of them ends. */
    int i = log_segments_n(l) - 1;
    while (i > 0 && log_segment(l, i)->base_offset >= log_synced_offset(l))
        i--; /* a roll right there left its indexes to be synced */
    int rc = 0;
    for (; i < log_segments_n(l) && rc == 0; i++) {
        if (y->segs_n == SYNC_SEGS_MAX) {
            y->target = log_segment(l, i)->base_offset;
            y->pos = -1;
            break;
        }
        struct log_seg *s = log_segment(l, i);
        if ((rc = log_seg_open(s)) != 0) break;
        log_seg_get(s);
        if (lane != SYNC_FOR_ACK && is_backlog(p, s)) {
            y->backlogs[y->segs_n] = (struct backlog){s->size - part_unsynced_bytes(p, s), s->size};
            y->single = false;
            y->job.lengthy = true;
        }
        y->segs[y->segs_n++] = s;
        if (i < log_segments_n(l) - 1) y->sealed_n++;
    }
    if (rc) {
        for (i = 0; i < y->segs_n; i++) log_seg_put(y->segs[i]);
        free(y);
        if (err_passes(rc)) sync_later(p);
        else part_fault(p, "open_error", "opening a segment", os_why());
        return;
    }
    y->cut = log_cut_unsynced(l) && y->pos >= 0;
    y->parent = root_unsynced(p);
    y->root_names = ps->roots[p->dir].names;
    y->name_made = p->names_synced < log_names_made(l);
    y->first = p->names_synced <= 0;
    y->aborts = log_aborts_made(l);
    y->txns = p->aborts_synced < y->aborts;
    /* The producers' state is that of the log's end, so it must be what this sync makes durable. */
    y->upkeep = p->upkeep && y->target == log_end_offset(l);
    if (y->upkeep) {
        if (part_wants_snapshot(p)) producers_save_batches(&p->producers, &y->producers);
        y->epoch = log_last_epoch(l);
        if (log_epochs_dirty(l)) log_epochs_take(l, &y->epochs);
        y->obsolete = part_obsolete_snapshot(p);
        p->upkeep = false;
    }
    if (y->name_made || y->sealed_n || y->parent || y->upkeep || y->txns) y->dir = xstrdup(log_directory(l));
    y->names = log_names_made(l);
    y->job.run = sync_run;
    y->job.durability = lane_is_urgent(lane);
    y->job.lengthy |= lane == SYNC_FOR_JOURNAL; /* on threads of their own, they delay no round and no read */
    y->job.done = sync_done;
    p->syncer = y;
    ps->syncs[lane].running_n++;
    part_pin(p);
    os_submit(y->os, &y->job);
}
