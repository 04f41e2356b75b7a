/* A partition: opening, upkeep, closing and deletion. See append.c for appends, sync.c for what makes records
 * durable, fault.c for what stands in its way, snapshot.c for the producers' state on the disk.
 *
 * Invariants
 * 1. high_watermark <= log_flushed_offset.
 * 2. wait_flush holds appends of this turn; wait_sync those whose offsets lie at or above part_durable.
 * 3. producers knows exactly the batches below log_end_offset: no room on the disk takes batches out of
 *    both. */
#include "part/part_int.h"
#include "base/logline.h"
#include "log/inventory.h"
#include "part/dir.h"
#include "part/remote.h"
#include "part/snapshot.h"
#include "part/writer.h"

#include <stdio.h>
#include <stdlib.h>

struct part_key {
    struct uuid id;
    int32_t index;
};
static uint64_t hash_part(struct uuid id, int32_t index)
{
    return hash_bytes((uint64_t)index, id.b, 16);
}
static bool eq_part(const void *v, const void *k)
{
    const struct part *p = v;
    const struct part_key *key = k;
    return p->index == key->index && uuid_eq(p->topic_id, key->id);
}

static void segment_dropped(void *arg, char *path_take, int64_t delay_ms)
{
    trash_add(arg, path_take, false, delay_ms);
}

#define CACHE_BYTES ((size_t)256 << 10) /* little enough to stay in the processor's cache */

static void cache_trim_fire(struct timer *t, struct shard *s)
{
    if (!log_cache_trim(&CONTAINER_OF(t, struct parts, cache_trim)->files.cache))
        timer_set_ms(s, t, CACHE_TRIM_MS);
}

void parts_init(struct parts *ps, struct shard *s, enum part_sync sync, int64_t producer_expire_ms,
                int files_max)
{
    *ps = (struct parts){.shard = s, .sync = sync, .producer_expire_ms = producer_expire_ms};
    trash_init(&ps->trash, s);
    trash_init(&ps->segment_trash, s);
    log_files_init(&ps->files, files_max);
    ps->files.dropped = segment_dropped;
    ps->files.dropped_arg = &ps->segment_trash;
    ps->files.cache.bytes = CACHE_BYTES;
    ps->cache_trim.fire = cache_trim_fire;
    map_init(&ps->map);
    list_init(&ps->dirty);
    list_init(&ps->writers);
    parts_init_syncs(ps);
}

struct part *parts_find(const struct parts *ps, struct uuid topic_id, int32_t index)
{
    struct part_key k = {topic_id, index};
    return map_get(&ps->map, hash_part(topic_id, index), &k, eq_part);
}

bool parts_idle(const struct parts *ps)
{
    return list_empty(&ps->dirty);
}

static void log_cfg_of(const struct part *p, struct log_cfg *c)
{
    const struct conf_topic *t = &p->cfg;
    *c = (struct log_cfg){
        .segment_bytes = t->segment_bytes,
        /* What max.compaction.lag.ms makes due must not stay in the active segment. */
        .segment_ms = t->cleanup_compact && t->max_compaction_lag_ms > 0
                          ? min_i64(t->segment_ms, t->max_compaction_lag_ms)
                          : t->segment_ms,
        .segment_jitter_ms = t->segment_jitter_ms,
        .segment_index_bytes = t->segment_index_bytes,
        .index_interval_bytes = t->index_interval_bytes,
        .retention_ms = t->retention_ms,
        .retention_bytes = t->retention_bytes,
        .clean_delete = t->cleanup_delete,
        .clean_compact = t->cleanup_compact,
        .file_delete_delay_ms = t->file_delete_delay_ms,
        .tiered = part_tiered(p),
        .owner_syncs_cuts = true,
    };
}

int part_open(struct parts *ps, const char *root, int dir, struct uuid topic_id, const char *topic,
              int32_t index, const struct conf_topic *cfg, int32_t leader_epoch, bool leaderless,
              struct log_open_opts *o, struct part **out)
{
    char path[4096];
    struct part *p = xcalloc(1, sizeof *p);
    struct log_cfg lc;
    p->magic = PART_MAGIC;
    p->topic_id = topic_id;
    p->topic = xstrdup(topic);
    p->index = index;
    p->dir = dir;
    p->root = root;
    p->home = ps;
    p->cfg = *cfg;
    p->leader_epoch = leader_epoch;
    p->leader = -1;
    p->role = PART_LEADER;
    p->clean_offset = p->cut_offset = p->reopen_offset = p->leader_start_offset = p->lost_start = -1;
    p->claimed = p->claiming = o->recovery_point;
    p->awaited_below = INT64_MAX;
    producers_init(&p->producers);
    list_init(&p->in_dirty);
    list_init(&p->in_syncs);
    list_init(&p->in_insync);
    list_init(&p->in_commit);
    list_init(&p->in_half[0]);
    list_init(&p->in_half[1]);
    p->durable_seg = -1;
    list_init(&p->wait_flush);
    list_init(&p->wait_sync);
    list_init(&p->wait_replicas);
    list_init(&p->watches);
    list_init(&p->subscriptions);
    list_init(&p->held);
    snprintf(path, sizeof path, "%s/%s-%d", root, topic, index);
    log_cfg_of(p, &lc);
    bool marked, crashed = !o->clean;
    int rc = part_dir_claim(ps->shard->os, path, topic_id, &marked);
    if (rc == 0) rc = part_open_log(p, path, &lc, o);
    /* Another shard may have made the directory in the meantime. */
    if (rc == 0 && !marked) rc = part_dir_check_case(ps->shard->os, path);
    /* A blank directory stays unmarked until there is a leader, so that the next start finds it blank, too.
     */
    bool blank = rc == 0 && leaderless && !marked && log_end_offset(p->log) == 0;
    if (rc == 0 && !marked && !blank) rc = part_dir_mark(ps->shard->os, path, topic_id);
    if (rc) {
        log_free(p->log);
        producers_fini(&p->producers);
        free(p->topic);
        free(p);
        return rc;
    }
    if (o->cut[0]) logline(LOG_WARN, path, "recovery %s", o->cut);
    if (o->recovery_point > log_end_offset(p->log)) {
        p->missing_from = log_end_offset(p->log);
        p->missing_to = o->recovery_point;
        p->missing_end_unknown = crashed;
        logline(LOG_ERROR, path,
                "records are missing: the log ends at offset %lld, but was synced up to %lld",
                (long long)p->missing_from, (long long)p->missing_to);
    }
    if (blank || p->missing_to) part_health_set(p, blank ? REPLICA_BLANK : REPLICA_SHORT);
    p->high_watermark = log_flushed_offset(p->log);
    producers_committed(&p->producers, p->high_watermark);
    part_name_in_root(p);
    p->journal_cut = ps->journal_cut;
    const struct log_seg *active = log_active_segment(p->log);
    if (o->clean && active->size) /* so its next write can go to the journal */
        part_note_synced(p, log_end_offset(p->log), active->base_offset, active->size);
    map_put(&ps->map, hash_part(topic_id, index), p);
    *out = p;
    return 0;
}

void part_configure(struct part *p, const struct conf_topic *cfg)
{
    if (cfg->flush_ms != p->cfg.flush_ms) timer_cancel(p->home->shard, &p->flush_timer);
    p->cfg = *cfg;
    producers_set_own_epoch(&p->producers, part_own_epoch(p));
    struct log_cfg log_cfg = *log_config(p->log);
    log_cfg_of(p, &log_cfg);
    bool was_tiered = log_config(p->log)->tiered;
    log_configure(p->log, &log_cfg);
    if (was_tiered && !log_cfg.tiered && !log_faulted(p->log)) {
        (void)part_failed(p, log_drop_below(p->log, log_start_offset(p->log)), "retention");
        part_remote_arrived(p);
    }
    part_flush_schedule(p);
    part_publish(p);
}

static void part_free(struct part *p)
{
    p->magic = 0;
    timer_cancel(p->home->shard, &p->flush_timer);
    timer_cancel(p->home->shard, &p->gather_timer);
    free(p->isr);
    free(p->old_files);
    log_free(p->log);
    producers_fini(&p->producers);
    free(p->topic);
    free(p);
}

void part_pin(struct part *p)
{
    p->pins++;
}
void part_unpin(struct part *p)
{
    ASSERT(p->magic == PART_MAGIC && p->pins > 0);
    if (--p->pins == 0 && p->doomed) part_free(p);
}

void part_complete(struct part *p, struct part_append *a, int err)
{
    list_remove(&a->link);
    if (timer_armed(&a->timer)) timer_cancel(p->home->shard, &a->timer);
    a->err = err;
    free(a->owned);
    a->owned = NULL;
    a->done(a, p->home->shard);
}

void part_fail_all(struct part *p, int err)
{
    struct list *l;
    while (!list_empty(&p->wait_flush) && (l = p->wait_flush.next))
        part_complete(p, LIST_ENTRY(l, struct part_append, link), err);
    while (!list_empty(&p->wait_sync) && (l = p->wait_sync.next))
        part_complete(p, LIST_ENTRY(l, struct part_append, link), err);
    while (!list_empty(&p->wait_replicas) && (l = p->wait_replicas.next))
        part_complete(p, LIST_ENTRY(l, struct part_append, link), err);
    while (!list_empty(&p->held) && (l = p->held.next))
        part_complete(p, LIST_ENTRY(l, struct part_append, link), err);
}

static bool is_due(const struct part *p, const struct part_watch *w)
{
    if (w->leader_epoch != p->leader_epoch || p->doomed || log_faulted(p->log)) return true;
    if (w->remote && w->arrivals != p->arrivals) return true;
    return w->offset < p->high_watermark;
}

void part_fire_watches(struct part *p)
{
    part_publish(p);
    LIST_FOREACH(l, &p->watches)
    {
        struct part_watch *w = LIST_ENTRY(l, struct part_watch, link);
        if (!is_due(p, w)) continue;
        list_remove(l);
        w->fire(w, p->home->shard);
    }
}

void part_remote_arrived(struct part *p)
{
    p->arrivals++;
    part_fire_watches(p);
}

int part_settle(struct part *p)
{
    return part_failed(p, log_flush(p->log), "a write");
}

/* The invariants of this file's head, and those of commit.c and sync.c, between turns. */
static void part_check(const struct part *p)
{
    const struct log *l = p->log;
    int64_t last = INT64_MIN;
    ASSERT(p->magic == PART_MAGIC);
    log_check(l);
    part_check_subscriptions(p);
    ASSERT(!p->doomed && p->pins >= 0);
    ASSERT(list_empty(&p->wait_flush) && !list_linked(&p->in_dirty));
    ASSERT(p->holding || list_empty(&p->held));
    ASSERT(!p->syncer || !list_linked(&p->in_syncs));
    if (log_faulted(l)) {
        ASSERT(list_empty(&p->wait_sync) && list_empty(&p->wait_replicas) && list_empty(&p->watches));
        return;
    }
    ASSERT(part_leads(p) || (!p->isr && list_empty(&p->wait_sync)));
    ASSERT(p->isr || list_empty(&p->wait_replicas));
    ASSERT(p->high_watermark <= log_flushed_offset(l) && part_last_stable_offset(p) <= log_end_offset(l));
    LIST_FOREACH(n, &p->wait_sync)
    {
        const struct part_append *a = LIST_ENTRY(n, struct part_append, link);
        ASSERT(a->last_offset >= last && a->last_offset >= part_durable(p) &&
               a->last_offset < log_flushed_offset(l));
        last = a->last_offset;
    }
    LIST_FOREACH(n, &p->wait_replicas)
    ASSERT(LIST_ENTRY(n, struct part_append, link)->last_offset >= p->high_watermark);
    LIST_FOREACH(n, &p->watches) ASSERT(!is_due(p, LIST_ENTRY(n, struct part_watch, link)));
    /* Who waits has something to wait for. */
    ASSERT(list_empty(&p->wait_sync) || p->syncer || p->committing || list_linked(&p->in_commit) ||
           list_linked(&p->in_syncs) || timer_armed(&p->gather_timer));
    part_commit_check(p);
}

#define CHECKS 64 /* a turn */

void parts_check(struct parts *ps)
{
    struct part *p;
    for (int i = 0; i < CHECKS && (p = map_next(&ps->map, &ps->check_at)) != NULL; i++) part_check(p);
    if (ps->check_at >= ps->map.cap) ps->check_at = 0;
    parts_commit_check(ps);
}

bool part_watch(struct part *p, struct part_watch *w)
{
    if (is_due(p, w)) return false;
    list_init(&w->link);
    list_push_back(&p->watches, &w->link);
    return true;
}
void part_unwatch(struct part_watch *w)
{
    list_remove(&w->link);
}

/* ---- upkeep ---- */
void part_tick(struct part *p, int64_t now_ms, bool retain)
{
    if (log_faulted(p->log)) return;
    if (part_settle(p) && log_faulted(p->log)) return;
    if (part_abort_imported(p) && log_faulted(p->log)) return;
    p->files_wanted = false; /* a caller that still needs them asks again */
    if (!p->reader) part_drop_below_start(p);
    if (log_faulted(p->log)) return;
    part_look_at_replicas(p);
    producers_expire(&p->producers, now_ms, p->home->producer_expire_ms);
    retain &= !part_tiered(p); /* tier/step.c sees to it */
    p->retention_owed = p->reader && (retain || p->retention_owed);
    int n = retain && !p->reader ? log_retain(p->log, now_ms, p->high_watermark) : 0;
    if (n) part_publish(p);
    if (n > 0) part_renew_snapshot(p);
    if (n > 0 || p->lost_start < 0) part_note_deleted(p, log_local_start_offset(p->log));
    if (n > 0)
        logline(LOG_INFO, log_directory(p->log),
                "retention removed %d segment%s, the log starts at offset %lld", n, n == 1 ? "" : "s",
                (long long)log_start_offset(p->log));
    if (n < 0) {
        (void)part_failed(p, n, "retention");
        if (log_faulted(p->log)) return;
    }
    log_inventory_touch(p->log);
    if (log_synced_offset(p->log) >= log_flushed_offset(p->log) && !part_upkeep_due(p)) return;
    int rc = log_note_progress(p->log);
    if (rc && rc != ERR_NOSPACE) /* the checkpoints report a full disk, once */
        logline(LOG_WARN, log_directory(p->log),
                "cannot write its index: %s; a restart after a crash will read more", os_why());
    p->upkeep = true;
    part_start_sync(p); /* the recovery point follows, so that a restart reads little */
}

void part_reader_left(struct part *p)
{
    p->reader = NULL;
    /* The next cleaning may begin at once, and meet the next check again. */
    if (p->retention_owed && !p->doomed && !p->files_wanted)
        part_tick(p, os_wall_ms(p->home->shard->os), true);
}

void part_end_of_epoch(const struct part *p, int32_t epoch, int32_t *epoch_out, int64_t *end_offset)
{
    const struct log *l = p->log;
    int32_t newest = log_last_epoch(l);
    *epoch_out = -1;
    *end_offset = -1;
    if (epoch == -1 || epoch > p->leader_epoch) return;
    if (newest < 0 ||
        epoch >= newest) { /* the leader's own epoch begins, at the latest, where the log ends now */
        *epoch_out = epoch == p->leader_epoch || newest < 0 ? epoch : newest;
        *end_offset = log_end_offset(l);
    } else log_end_of_epoch(l, epoch, epoch_out, end_offset);
}

int part_delete_records(struct part *p, int64_t before_offset)
{
    if (log_faulted(p->log)) return ERR_KAFKA_STORAGE_ERROR;
    if (before_offset == -1) before_offset = p->high_watermark;
    if (before_offset < 0 || before_offset > p->high_watermark) return ERR_OFFSET_OUT_OF_RANGE;
    int rc = part_settle(p);
    if (rc) return rc;
    rc = part_failed(p, log_advance_start(p->log, before_offset, os_wall_ms(p->home->shard->os)),
                     "deleting records");
    if (rc == 0) rc = part_failed(p, part_renew_snapshot(p), "deleting records");
    if (rc == 0) part_note_deleted(p, before_offset);
    part_publish(p);
    return rc;
}

void part_note_compacted(struct part *p, int64_t offset)
{
    p->clean_offset = min_i64(offset, log_end_offset(p->log));
    log_note_compacted(p->log, offset);
}

int part_close(struct part *p)
{
    part_abandon_sync(p);
    if (log_faulted(p->log)) return ERR_IO;
    int rc = log_note_newest(p->log);
    if (rc == 0) rc = log_close(p->log, false);
    if (rc == 0) rc = part_snapshot(p, log_end_offset(p->log));
    if (rc) {
        logline(LOG_ERROR, log_directory(p->log), "closing failed: %s", os_why());
        if (!err_passes(rc)) os_mark_unsettled(p->home->shard->os, p->root);
    }
    return rc;
}

static void discard_dir(struct parts *ps, const char *dir, int64_t delay_ms)
{
    struct shard *s = ps->shard;
    char *name = part_dir_other_name(s->os, dir, strlen(dir), "delete");
    int rc = part_dir_retire(s->os, dir, name, false);
    if (rc && rc != ERR_NOENT)
        logline(LOG_ERROR, dir, "cannot rename a deleted partition's directory: %s", os_why());
    if (rc) free(name);
    else trash_add(&ps->trash, name, true, delay_ms);
}

void part_discard(struct parts *ps, const char *root, const char *topic, int32_t index,
                  int64_t delete_delay_ms)
{
    char path[4096];
    snprintf(path, sizeof path, "%s/%s-%d", root, topic, index);
    if (part_dir_check_case(ps->shard->os, path) == 0) discard_dir(ps, path, delete_delay_ms);
}

void part_take_log(struct part *p, struct log *l, int dir, const char *root)
{
    struct log *old = p->log;
    ASSERT(!p->syncer && !p->committing && list_empty(&p->wait_flush) && log_pending_bytes(old) == 0);
    part_leave_journal(p); /* the new log is synced to its end */
    part_pay(p, true);
    discard_dir(p->home, log_directory(old), p->cfg.file_delete_delay_ms);
    part_reset_subscriptions(p);
    p->log = l;
    part_keep_fences(p, old);
    p->dir = dir;
    p->root = root;
    part_name_in_root(p); /* it was another when it was synced */
    p->names_synced = log_names_made(l);
    p->aborts_synced = log_aborts_made(l);
    p->snapshot_offset = p->older_snapshot = p->snapshot_pos = 0; /* not all of them are in the copy */
    log_free(old);
    part_release_synced(p);
}

void part_remove(struct part *p, int err, int64_t delete_delay_ms)
{
    struct part_key k = {p->topic_id, p->index};
    map_del(&p->home->map, hash_part(p->topic_id, p->index), &k, eq_part);
    list_remove(&p->in_dirty);
    list_remove(&p->in_syncs);
    list_remove(&p->in_insync);
    part_leave_journal(p);
    part_pay(p, true);
    p->home->journal_cut = p->journal_cut;
    p->doomed = true;
    part_fail_all(p, err);
    part_fire_watches(p);
    /* Also after a fault: a new topic of this name must not find these records. */
    if (delete_delay_ms >= 0) discard_dir(p->home, log_directory(p->log), delete_delay_ms);
    if (!p->pins) part_free(p);
}

void parts_fini(struct parts *ps)
{
    MAP_FOREACH(it, struct part, p, &ps->map) part_free(p);
    map_fini(&ps->map);
    for (int i = 0; i < ps->roots_n; i++) commit_free(ps->roots[i].commit);
    free(ps->roots);
    writers_free(ps);
    if (ps->unpack) kp_unpack_free(ps->unpack);
    free(ps->scan);
    timer_cancel(ps->shard, &ps->cache_trim);
    log_cache_fini(&ps->files.cache);
    trash_fini(&ps->trash);
    trash_fini(&ps->segment_trash);
}
