/* The log of one partition: Kafka's segment, index and checkpoint files, byte for byte.
 *
 * A log belongs to one shard. log_open and log_close may wait for disks (start, pool); appends, flushes and
 * reads stay in the page cache. A failed write or fsync makes the log FAULTED for good: every later call
 * gives ERR_IO. A full disk does not, nor a lack of files: the call gives ERR_NOSPACE or
 * ERR_NOFILES and everything is as it was after the last log_flush that succeeded, so the next call may find
 * room. */
#ifndef MOLDAU_LOG_H
#define MOLDAU_LOG_H

#include "kp/batch_head.h"
#include "log/cache.h"
#include "os/os.h"

struct log_cfg {
    int64_t segment_bytes, segment_ms, segment_index_bytes, index_interval_bytes;
    int64_t segment_jitter_ms; /* each segment rolls up to this much before segment_ms */
    int64_t retention_ms, retention_bytes;
    bool clean_delete, clean_compact;
    int64_t file_delete_delay_ms;
    /* Its first records may be in a remote store only, so the start offset can lie below the first segment.
     * Segments are then removed by log_drop_below alone. */
    bool tiered;
    bool owner_syncs_cuts; /* see log_cut_unsynced; otherwise the log syncs such a cut itself, blocking */
};

/* Open files of one shard, least recently used closed first. */
struct log_files {
    struct list lru;
    int open_n, open_max;
    int pinned_n; /* segments that are referenced: they cannot be closed */
    /* Takes a file that has got its .deleted name and is to be removed after a while. NULL: removed at once.
     */
    void (*dropped)(void *arg, char *path_take, int64_t delay_ms);
    void *dropped_arg;
    struct log_cache cache;
};
void log_files_init(struct log_files *f, int open_max);
/* Readers may hold half of them, and those that acknowledgements wait for another quarter. The rest stays
 * free for appends and syncs. */
static inline bool log_files_scarce(const struct log_files *f, bool awaited)
{
    return f->pinned_n >= f->open_max / 2 + (awaited ? f->open_max / 4 : 0);
}

struct log; /* private: log_int.h */
struct log_index_tail;
struct strbuf;
struct log_seg {
    struct list lru; /* linked while fd >= 0 */
    int64_t base_offset;
    int64_t size;                         /* bytes written */
    int64_t max_time_ms, max_time_offset; /* of the largest timestamp, -1 if empty */
    int64_t first_time_ms;                /* of the first batch, -1 if empty or not known */
    int32_t index_n, time_n, txn_n;       /* entries in the files */
    uint32_t txn_crc;                     /* of those in the transaction index */
    int32_t txn_blocks_n;
    struct txn_block *txn_blocks; /* what reads have learned of that index (txn_index.c) */
    int fd;
    int refs;             /* readers and syncs that use fd */
    int64_t bad_pos;      /* damage: nothing from here on is read. -1: none is known */
    int64_t bad_offset;   /* the first offset behind damage that the start has found; otherwise 0 */
    int64_t loaded_below; /* these bytes may have come from the disk (verify.h) */
    int64_t verified_from, verified_to; /* but these have been checked since */
    struct log_index_tail *tail;        /* only the active segment has one */
    struct log *log;                    /* not to be used when doomed */
    struct os *os;
    struct log_files *files;
    struct log_cached recent; /* its writes in files->cache */
    bool doomed;              /* deleted: freed when refs drop to 0 */
    bool cached;              /* a piece of a remote segment, in a file without a name (part/remote.h) */
};

/* A transaction and how far records are decided once its marker, at last_offset, is there. */
struct aborted_txn {
    int64_t producer_id, first_offset, last_offset, stable_offset;
};
/* Called for every batch that a scan passes; batch bytes are complete and their CRC is good. True: it is a
 * marker that aborts, and *aborted tells what. */
typedef bool log_scan_cb(void *arg, const uint8_t *batch, const struct batch_head *h,
                         struct aborted_txn *aborted);

struct log_listing;
struct log_open_opts {
    bool clean;             /* stopped cleanly: trust sizes and indexes */
    int64_t recovery_point; /* unclean: everything below is sound */
    int64_t keep_below;     /* if above the recovery point: synced up to here, although it is read again */
    int64_t start_offset;   /* from log-start-offset-checkpoint, or -1; the inventory corrects it */
    bool inventory;         /* compare the files with their inventory, and keep one (inventory.h) */
    bool is_sole;           /* see log_inventory_begin */
    /* The topic is tiered, but there is no store. If records may precede the first segment, log_open gives
     * ERR_INVALID_CONFIG: with a raised start, the next leader would delete them from the store. */
    bool lacks_store;
    /* Whether a gap between the segments of a compacted log also counts as a loss, if it ends above
     * gaps_up_to. Recovery removes what follows a loss. It always counts if the inventory shows that no other
     * program has left it. */
    bool gaps_are_losses;
    int64_t gaps_up_to;
    /* From log_txns_list; NULL: nothing is known. A transaction index that does not begin with those entries
     * is made anew. Borrowed. */
    const struct i64s *txns;
    int64_t replay_from;  /* call scan_cb for batches from this offset on; INT64_MAX: for none */
    log_scan_cb *scan_cb; /* NULL: nobody follows transactions, and their indexes stay as they are */
    void *scan_arg;
    struct log_listing *listing; /* of dir, if the caller has just read it; log_open may read it again */
    char cut[160];               /* out: one sentence if recovery cut something */
};
/* The offset below which log_open removes nothing: damage there is not a torn write. */
int64_t log_open_keeps_below(const struct log_open_opts *o);
/* Opens or creates dir; the names of what it made are for the caller to sync. Blocking. */
int log_open(struct os *os, struct log_files *files, const char *dir, const struct log_cfg *cfg,
             struct log_open_opts *o, struct log **out) MUST_USE;
/* Where a reading ended early, and how many sound batches stand behind that: a torn end has none or few. */
struct log_peek_bad {
    const char *why; /* NULL: it came to the end */
    int64_t base_offset, pos;
    int sound_behind;
    int64_t last_offset; /* of the last sound batch behind it, whatever its offset is; -1: there is none */
    int32_t last_epoch;
};
/* Reads a directory without changing it: cb for every batch that ends at or above from, up to the first that
 * is not sound. Gives the base offset of the first segment and the offset after the last batch; both -1 if
 * there is no segment. cb returns 0 or an error that ends the reading. Blocking. */
typedef int log_peek_cb(void *arg, const uint8_t *batch, const struct batch_head *h);
int log_peek(struct os *os, const char *dir, int64_t from, log_peek_cb *cb, void *arg, int64_t *start_offset,
             int64_t *end_offset, struct log_peek_bad *bad) MUST_USE;
/* After log_wipe: makes log_open find an empty log at offset, whose earlier records had these epochs. */
int log_plant(struct os *os, const char *dir, int64_t offset, struct slice epochs_file) MUST_USE;
/* Removes the segments and epochs of a directory, so that log_open begins at start_offset. Blocking. */
int log_wipe(struct os *os, const char *dir) MUST_USE;
/* Writes the index entries of the active segment, without syncing: a start after a crash begins there. The
 * log goes on if it cannot. */
int log_note_progress(struct log *l) MUST_USE;
/* Adds the epoch checkpoint's bytes to out. If the caller cannot write them, it must call
 * log_note_epochs_unwritten. */
void log_epochs_take(struct log *l, struct strbuf *out);
/* Asserts what must be true between calls. For checked builds. */
void log_check(const struct log *l);
#define LOG_EPOCHS_FILE "leader-epoch-checkpoint"
/* Ends the time index with the newest record. After a clean stop, Apache Kafka relies on that entry. */
int log_note_newest(struct log *l) MUST_USE;
/* Writes what is pending, indexes and the epoch checkpoint; syncs if asked. The changed epochs of a tiered
 * log are always synced. Blocking. */
int log_close(struct log *l, bool sync) MUST_USE;
/* Syncs the index files of a segment that is sealed, so that a start may trust them. Any thread. */
int log_sync_index(struct os *os, const char *dir, int64_t base_offset) MUST_USE;
int log_sync_beside(struct os *os, const char *dir, int64_t base_offset, const char *suffix) MUST_USE;
/* After log_close: the batch that holds offset and all behind it go from the files. The log must be freed and
 * opened anew. Blocking. */
int log_cut(struct log *l, int64_t offset) MUST_USE;
void log_free(struct log *l);

/* ---- offsets ----
 *
 *   start <= local start <= flushed <= end, and synced <= flushed */
/* Returns the log start offset: the first offset that clients may read. */
int64_t log_start_offset(const struct log *l);
/* Returns the first readable offset that is in this directory's segments. Code that works on the files uses
 * this one. It equals the log start offset as long as all of a log's records are local. */
int64_t log_local_start_offset(const struct log *l);
/* Returns the offset that the next appended record will get. */
int64_t log_end_offset(const struct log *l);
/* Returns the offset below which all records have been written to the files, so that they can be read. */
int64_t log_flushed_offset(const struct log *l);
/* Returns the offset below which all records would survive a power loss. */
int64_t log_synced_offset(const struct log *l);
/* Returns the size of the batches that were appended but not flushed yet. */
int64_t log_pending_bytes(const struct log *l);
/* Returns the newest leader epoch in the log, or -1 if there is none. */
int32_t log_last_epoch(const struct log *l);

/* ---- settings and files ---- */
/* Returns the log's directory, <log.dir>/<topic>-<partition>. The text lives as long as the log. */
const char *log_directory(const struct log *l);
const struct log_cfg *log_config(const struct log *l);
/* Replaces the settings with a copy of cfg. They apply from the next append or retention check. A log that
 * is no longer tiered starts at its first segment. */
void log_configure(struct log *l, const struct log_cfg *cfg);
/* Returns the number of segments, which is at least 1. */
int log_segments_n(const struct log *l);
/* Returns segment i, counted from the oldest. Call log_seg_get to keep it across a change of the log. */
struct log_seg *log_segment(const struct log *l, int i);
/* Returns the newest segment, the only one that is appended to. */
struct log_seg *log_active_segment(const struct log *l);
/* Called for a freshly opened copy of `original`, so that segment.ms goes on counting from the same time. */
void log_continue(struct log *copy, const struct log *original);
/* Returns whether compaction may have removed the record at offset. If not, a missing record means damage. */
bool log_may_lack(const struct log *l, int64_t offset);
/* Returns whether that may include the batch before a segment. Our compaction keeps its header, but Apache
 * Kafka's may not. */
bool log_may_end_early(const struct log *l, int64_t next_base);
/* Records that offsets below this one were compacted, which stays true if compaction is turned off. */
void log_note_compacted(struct log *l, int64_t offset);
/* After log_open: returns the base offset of the first segment whose transaction index could not be rebuilt
 * because replay_from lay beyond it, or -1. The caller must open the log again and replay from earlier. */
int64_t log_txns_missed(const struct log *l);

/* ---- syncing ----
 *
 * The owner syncs a running log's files on the pool, and reports the results here. */
/* Returns how many times files were created. When this has grown, the directory needs a sync. */
int64_t log_names_made(const struct log *l);
/* Returns how many transaction index entries were written. When this has grown, that index needs a sync. */
int64_t log_aborts_made(const struct log *l);
/* Returns whether the remains of a failed write were truncated, and the active segment has not been synced
 * since. Appends fail with ERR_NOSPACE until log_note_cut_synced. */
bool log_cut_unsynced(const struct log *l);
void log_note_cut_synced(struct log *l);
/* Records that everything below offset is on the disk. A lower offset than before has no effect. */
void log_note_synced(struct log *l, int64_t offset);
/* Records that the records from log_synced_offset up to this offset may be durable only in a journal. Replay
 * recreates lost segments, but needs an earlier one to continue from: see log_may_drop_below. */
void log_note_journaled(struct log *l, int64_t offset);
/* Returns false while the segments below offset have to stay, because journaled records follow in a segment
 * whose name may not be on the disk. A sync ends that. */
bool log_may_drop_below(const struct log *l, int64_t offset);
/* Returns false if compaction has rewritten the segment since log_open, so that its batches have moved. */
bool log_seg_is_original(const struct log_seg *s);
/* Returns whether the leader epochs have changed since log_epochs_take. */
bool log_epochs_dirty(const struct log *l);
/* Records that the bytes from log_epochs_take could not be written, so that the epochs are dirty again. */
void log_note_epochs_unwritten(struct log *l);
/* Records that the epoch checkpoint on the disk covers all epochs up to this one. */
void log_note_epochs_synced(struct log *l, int32_t epoch);

/* ---- faults ---- */
/* Returns whether the log has failed for good. No file of a faulted log is touched again. */
bool log_faulted(const struct log *l);
/* Returns whether the file of a segment has disappeared while the log was open. */
bool log_lacks_file(const struct log *l);
/* Whether that is because its active segment has been shortened. */
bool log_was_shortened(const struct log *l);
/* Faults the log, because its owner has seen a write or sync of its files fail. */
void log_fault(struct log *l);
/* Faults a log whose files were changed by an unfinished truncation, and sets the start and synced offsets
 * that the next checkpoint records for it. */
void log_abandon(struct log *l, int64_t start_offset, int64_t synced_offset);
/* After log_close and before log_wipe: makes the log report itself as empty at offset. */
void log_reset_offsets(struct log *l, int64_t offset);
struct log_damage {
    int64_t base_offset, pos; /* the segment, and the position in it */
    int64_t offset;           /* the offset that was being read */
    const char *why;          /* static */
};
/* Returns where the last read that failed with ERR_CORRUPT_MESSAGE found the damage. */
const struct log_damage *log_last_damage(const struct log *l);

/* ---- appending and reading ---- */
/* Appends one batch whose base offset is log_end_offset; bytes stay borrowed until log_flush. May roll.
 * ERR_NOSPACE, here and from log_flush and whatever calls it: the batches at or above log_flushed_offset are
 * taken back as if they had never come. */
int log_append(struct log *l, const uint8_t *batch, const struct batch_head *h, int64_t now_ms) MUST_USE;
int log_flush(struct log *l) MUST_USE;

struct log_range {
    struct log_seg *seg; /* referenced; give back with log_seg_put. NULL: nothing there */
    int64_t pos;
    int64_t bytes;
    int64_t next_offset; /* after its last record; log_read only */
};
/* Whole batches from the one that holds `offset`, below `limit`, at most max_bytes (the first one even if
 * larger when at_least_one). offset == end gives an empty range, and so does a max_bytes of 0 without
 * at_least_one, for which no file is opened. ERR_OFFSET_OUT_OF_RANGE outside start..end; ERR_CORRUPT_MESSAGE
 * where the log is damaged: see log_last_damage, log_fence. */
int log_read(struct log *l, int64_t offset, int64_t limit, int64_t max_bytes, bool at_least_one,
             struct log_range *out) MUST_USE;
/* Copies a range that the broker itself will use, and ends it before its first damaged batch. Returns
 * ERR_CORRUPT_MESSAGE, as log_read does, if it begins with one. */
int log_read_verified(struct log_range *r, uint8_t *out) MUST_USE;
/* A place in the last segment: who waits for so many bytes behind what it has read need not read again to see
 * whether they are there. */
struct log_place {
    int64_t segment, pos; /* segment: its base offset; -1: the place is not at hand */
};
/* Where what log_read gave for offset ends. */
struct log_place log_place_after(const struct log *l, int64_t offset, const struct log_range *r);
/* To the end of the log; INT64_MAX when that is not known without a look. */
int64_t log_bytes_after(const struct log *l, struct log_place place);
/* While nowait is set, a read or lookup that would wait for the disk returns ERR_BUSY instead, and the log
 * remembers the place for log_warm. */
void log_set_nowait(struct log *l, bool nowait);
/* After ERR_BUSY: makes the next log_warm read these bytes of the same file instead. */
void log_warm_instead(struct log *l, int64_t pos, int64_t bytes);
/* Brings what a look-up found cold into the page cache, on the pool, then calls again() on the same loop. The
 * log may be gone by then. After LOG_WARM_TRIES the caller should do without nowait: memory is short, and
 * waiting is better than never answering. */
#define LOG_WARM_TRIES 16
struct log_warm {
    struct os_job job;
    struct os *os;
    char *path;
    struct log_seg *seg; /* instead of a path; referenced */
    int64_t pos, n;
    bool verifies; /* it checks the batches there, and leaves the length of the sound ones in n */
    int tries;
    void (*again)(struct log_warm *w, void *owner);
};
void log_warm(struct log *l, struct log_warm *w);
/* Copies bytes that were written lately from memory. Returns false if the file has to be read. */
static inline bool log_read_recent(struct log_seg *s, void *to, int64_t pos, int64_t bytes)
{
    return log_cache_read(&s->files->cache, &s->recent, to, pos, bytes);
}
/* Reads as os_pread does, under the rule of nowait. Suffix: which of the segment's files fd is. */
ssize_t log_pread(struct log_seg *s, const char *suffix, int fd, void *p, size_t n, int64_t pos) MUST_USE;

/* The segment in which an offset lies or would lie: the first one, if it is below that. */
struct log_seg *log_seg_of(const struct log *l, int64_t offset);
int log_seg_open(struct log_seg *s) MUST_USE; /* makes s->fd usable; hold a reference while using it */
/* Lets no read pass a position in a segment any more. False: it was so before, or the segment is gone. */
bool log_fence(struct log *l, int64_t base_offset, int64_t pos);
/* Stops using a sealed segment's time index, which its batches contradict. The next start rebuilds it. */
void log_distrust_times(struct log_seg *s, int64_t max_time_ms, int64_t max_time_offset);
/* The timestamp of its first batch, read when it is not known; -1 if there is none. */
int64_t log_seg_first_time(struct log_seg *s);
void log_seg_get(struct log_seg *s);
void log_seg_put(struct log_seg *s);
/* Finds the first batch from that offset on whose header has this time or a later one. Compaction may have
 * removed the record that had it. *out is empty if there is none. What is not flushed is not looked at. */
int log_find_time(struct log *l, int64_t time_ms, int64_t from, struct log_range *out) MUST_USE;
/* Returns the largest timestamp, or -1. */
int64_t log_max_time(const struct log *l);
/* The same with the batch that holds it. */
int log_find_max_time(struct log *l, int64_t *time_ms, struct log_range *out) MUST_USE;

/* New log start; whole segments below it are removed (the active one rolls if all of it is below). */
int log_advance_start(struct log *l, int64_t offset, int64_t now_ms) MUST_USE;
/* Removes the sealed segments that end at or below offset. The start offset stays. Unless log_may_drop_below,
 * neither this nor log_advance_start removes any, and the owner calls this again after a sync. */
int log_drop_below(struct log *l, int64_t offset) MUST_USE;
/* Of a tiered log: makes earlier records, which the remote store has, part of it again. */
void log_lower_start(struct log *l, int64_t offset);
/* Returns the time of a segment's newest record. It is the file's own if the records have none, or with
 * `past`, if theirs lies in the future. */
int64_t log_seg_newest_time(struct log_seg *s, int64_t now_ms, bool past);
/* Empties the log, and restarts it at an offset beyond its end. That is durable after the next sync. After an
 * error, log_end_offset tells whether it has happened. */
int log_skip_to(struct log *l, int64_t offset, int64_t now_ms) MUST_USE;
/* Applies retention.ms and retention.bytes; gives the number of segments dropped. */
int log_retain(struct log *l, int64_t now_ms, int64_t high_watermark) MUST_USE;
int log_roll(struct log *l, int64_t now_ms) MUST_USE;
int64_t log_bytes(const struct log *l);
/* Epoch of a new batch: remembered when it grows. */
void log_note_epoch(struct log *l, int32_t epoch, int64_t start_offset);
/* What may be remembered as the recovery point: below it everything is on the disk, the lines of epochs, too.
 */
int64_t log_recovery_point(const struct log *l);
/* End offset of an epoch (KIP-101/279): *epoch_out is the largest known epoch <= epoch, -1/-1 if unknown. */
void log_end_of_epoch(const struct log *l, int32_t epoch, int32_t *epoch_out, int64_t *end_offset);
int32_t log_epoch_of(const struct log *l, int64_t offset);
struct log_epoch {
    int32_t epoch;
    int64_t start_offset;
};
/* Returns the epochs, oldest first. They are valid until the log changes. */
const struct log_epoch *log_epochs(const struct log *l, int *n);
/* Adds the text of an epoch checkpoint with the epochs that begin below offset. */
void log_epochs_below(const struct log *l, int64_t offset, struct strbuf *out);

#endif
