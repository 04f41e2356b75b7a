/* The state of a log, as far as other rooms may see and change it. The contracts are in log.h. */
#include "log/log_int.h"

int64_t log_start_offset(const struct log *l)
{
    return l->start_offset;
}
int64_t log_local_start_offset(const struct log *l)
{
    return max_i64(l->start_offset, l->segs[0]->base_offset);
}
int64_t log_end_offset(const struct log *l)
{
    return l->end_offset;
}
int64_t log_flushed_offset(const struct log *l)
{
    return l->flushed_offset;
}
int64_t log_synced_offset(const struct log *l)
{
    return l->synced_offset;
}
int64_t log_pending_bytes(const struct log *l)
{
    return l->pending_bytes;
}
int32_t log_last_epoch(const struct log *l)
{
    return l->epochs_n ? l->epochs[l->epochs_n - 1].epoch : -1;
}
const char *log_directory(const struct log *l)
{
    return l->dir;
}
const struct log_cfg *log_config(const struct log *l)
{
    return &l->cfg;
}
void log_configure(struct log *l, const struct log_cfg *cfg)
{
    l->cfg = *cfg;
    if (cfg->tiered || l->start_offset >= l->segs[0]->base_offset) return;
    l->start_offset = l->segs[0]->base_offset;
    log_trim_epochs(l, l->start_offset);
    log_inventory_update(l);
}
int log_segments_n(const struct log *l)
{
    return l->segs_n;
}
struct log_seg *log_segment(const struct log *l, int i)
{
    ASSERT(i >= 0 && i < l->segs_n);
    return l->segs[i];
}
struct log_seg *log_active_segment(const struct log *l)
{
    return log_active(l);
}
void log_continue(struct log *copy, const struct log *original)
{
    copy->roll_time_ms = original->roll_time_ms;
    copy->compacted_below = original->compacted_below;
    for (int i = 0; i < copy->segs_n; i++) { /* damage that was copied stays known */
        struct log_seg *s = copy->segs[i];
        const struct log_seg *was = log_seg_of(original, s->base_offset);
        if (was->base_offset != s->base_offset || (was->tail && was->tail->aborts_n)) continue;
        s->txn_n = was->txn_n;
        s->txn_crc = was->txn_crc;
    }
    copy->clean_offset = original->clean_offset;
    copy->purge_point = original->purge_point;
    copy->findings = original->findings;
    copy->inventory = original->inventory;
    copy->keeps_inventory = original->keeps_inventory;
    copy->is_sole = original->is_sole;
    log_inventory_update(copy);
}
bool log_may_lack(const struct log *l, int64_t offset)
{
    return l->cfg.clean_compact || offset < l->compacted_below;
}
bool log_may_end_early(const struct log *l, int64_t next_base)
{
    return !l->keeps_inventory || next_base <= l->inventory.adopted;
}
void log_note_compacted(struct log *l, int64_t offset)
{
    if (offset >= 0) l->compacted_below = offset;
    l->clean_offset = min_i64(offset, l->end_offset);
    log_inventory_update(l);
}
int64_t log_txns_missed(const struct log *l)
{
    return l->txns_missed;
}
int64_t log_names_made(const struct log *l)
{
    return l->names_made;
}
int64_t log_aborts_made(const struct log *l)
{
    return l->aborts_made;
}
void log_note_journaled(struct log *l, int64_t offset)
{
    l->journal_offset = max_i64(l->journal_offset, offset);
}
bool log_may_drop_below(const struct log *l, int64_t offset)
{
    return offset >= l->journal_offset || log_seg_of(l, offset)->base_offset < l->synced_offset;
}
bool log_seg_is_original(const struct log_seg *s)
{
    return s->base_offset >= s->log->replaced_below;
}
bool log_cut_unsynced(const struct log *l)
{
    return l->cut_unsynced;
}
bool log_epochs_dirty(const struct log *l)
{
    return l->epochs_dirty;
}
bool log_lacks_file(const struct log *l)
{
    return l->lacks_file;
}
bool log_was_shortened(const struct log *l)
{
    return l->was_shortened;
}
bool log_faulted(const struct log *l)
{
    return l->faulted;
}
void log_note_cut_synced(struct log *l)
{
    l->cut_unsynced = false;
}
void log_note_synced(struct log *l, int64_t offset)
{
    /* Most syncs pass no segment's end and no epoch's start. */
    int64_t listed =
        max_i64(log_active(l)->base_offset, l->epochs_n ? l->epochs[l->epochs_n - 1].start_offset : 0);
    bool is_news = l->synced_offset <= listed || !l->has_inventory;
    l->synced_offset = max_i64(l->synced_offset, offset);
    if (is_news) log_inventory_update(l);
}
void log_note_epochs_unwritten(struct log *l)
{
    l->epochs_dirty = true;
}
void log_note_epochs_synced(struct log *l, int32_t epoch)
{
    l->epoch_kept = epoch;
    log_inventory_update(l);
}
void log_fault(struct log *l)
{
    l->faulted = true;
}
void log_abandon(struct log *l, int64_t start_offset, int64_t synced_offset)
{
    l->faulted = true;
    l->start_offset = start_offset;
    l->synced_offset = synced_offset;
}
void log_reset_offsets(struct log *l, int64_t offset)
{
    (void)!log_inventory_remove(l); /* log_wipe reports a failure */
    l->keeps_inventory = false;
    l->synced_offset = 0;
    l->start_offset = l->end_offset = l->flushed_offset = offset;
}
const struct log_damage *log_last_damage(const struct log *l)
{
    return &l->damage;
}
