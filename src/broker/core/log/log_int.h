#ifndef MOLDAU_LOG_INT_H
#define MOLDAU_LOG_INT_H

#include "log/inventory.h"
#include "log/log.h"

/* The fields of an inventory's name (inventory.h). */
struct log_inventory {
    int64_t start;   /* the log start offset */
    int64_t clean;   /* the log is compacted below it; -1: not known */
    int64_t suspect; /* the first segment in which damage was found, which a start reads again; or -1 */
    int64_t adopted; /* other programs may have left gaps between the segments that end at or below it */
    /* The segments from `first` up to `end`, as they are and as a compaction is about to leave them. */
    int64_t first, end, segments_sum, swapped_sum;
    int64_t txns_sum; /* of their transaction indexes */
    /* The leader epochs from an offset up to `epoch`; -1: none. */
    int64_t epochs_from, epoch, epochs_sum;
    int64_t purged; /* the purge point */
    /* One more than the last leader epoch, or 0; and the offset at which that last epoch begins. */
    int64_t next_epoch, last_epoch_from;
};

struct log {
    struct os *os;
    struct log_files *files;
    char *dir; /* <log.dir>/<topic>-<partition> */
    struct log_cfg cfg;
    struct log_seg **segs; /* by base offset; the last is active */
    int segs_n, segs_cap;
    int64_t start_offset; /* see log_start_offset */
    int64_t end_offset;
    int64_t flushed_offset; /* everything below is in the files (page cache) */
    int64_t synced_offset;  /* everything below is on the disk: the recovery point */
    int64_t journal_offset; /* see log_note_journaled */
    int64_t replaced_below; /* see log_seg_is_original */
    int64_t roll_time_ms;   /* wall time at which the active segment got its first record */
    struct log_epoch *epochs;
    int epochs_n, epochs_cap;
    bool epochs_dirty;
    bool epochs_fell;   /* a batch was appended with a lower epoch, so the inventory names no last one */
    int32_t epoch_kept; /* up to it the file has their lines, durably */
    bool faulted, lacks_file;
    /* The remains of a failed write were cut off, and a power loss could bring them back behind newer
     * batches. The log counts as full until its owner has synced the active segment and cleared this. */
    bool cut_unsynced;
    /* appends of this turn, written by log_flush */
    struct iovec *iov;
    int iov_n, iov_cap;
    int64_t pending_bytes;
    /* Where the last reads began and ended, the newest first, so that a tailing reader needs no index
     * look-up. */
    struct log_hint {
        int64_t offset, pos;
        struct log_seg *seg;
    } hints[4];
    /* While set, a look-up that would wait for the disk gives ERR_BUSY and leaves the place in `cold`. */
    bool nowait;
    /* Where a read met damage (ERR_CORRUPT_MESSAGE). */
    struct log_damage damage;
    int64_t compacted_below; /* offsets below may be missing although compaction is off */
    int64_t clean_offset;    /* the same, but no record below it was appended after the compaction; or -1 */
    int64_t purge_point;     /* for the inventory */
    struct log_inventory inventory;
    bool keeps_inventory, has_inventory;
    int64_t former_start;   /* see log_inventory_former_start */
    bool is_sole;           /* see log_inventory_begin */
    int64_t touched_offset; /* the log's end at the last log_inventory_touch */
    struct log_findings findings;
    struct log_swap {
        int64_t from, to, size; /* a .swap file of this size stands for these offsets; to is 0 if none does */
    } swap;
    int64_t names_made;  /* files made so far: the directory wants a sync after each */
    int64_t aborts_made; /* entries of transaction indexes written so far: the file wants a sync after each */
    /* The first segment that was read anew while the scan's callback missed transactions in it; -1: none. */
    int64_t txns_missed;
    int64_t epochs_missed; /* while it is opened: the first offset whose epoch the file lacks, or INT64_MAX */
    enum { EPOCHS_UNSURE, EPOCHS_LISTED, EPOCHS_ALL } epochs_sure; /* which of them the inventory confirms */
    bool last_epoch_sure; /* while it is opened: the inventory's last epoch counts */
    int64_t keeps_below;  /* while it is opened: log_open_keeps_below */
    bool txns_kept;       /* while a segment is opened: its transaction index is sound below replay_from */
    bool was_shortened;   /* log_flush found the active segment's file too short */
    struct log_cold {
        int64_t base_offset;
        const char *suffix;
        struct log_seg *seg; /* instead of those two */
        int64_t pos, n;
        bool verifies;
    } cold;
};

/* Index entries of the active segment not yet in its files. A bounded tail: older entries are read from the
 * files. It grows with its entries and is empty after each flush, because most of many partitions rest. */
#define LOG_TAIL_ENTRIES 128
struct log_tail_entry {
    uint32_t rel, pos; /* relative offset, position */
};
struct log_tail_time {
    int64_t time_ms;
    uint32_t rel;
};
struct log_index_tail {
    struct log_tail_entry *index;
    struct log_tail_time *time;
    struct aborted_txn *aborts; /* of markers not written yet, or whose entries found no room so far */
    int index_n, time_n, index_cap, time_cap, aborts_n, aborts_cap;
    int64_t bytes_since_entry;
    int64_t last_time_ms;                    /* of the newest time entry */
    int64_t step_end, step_ms, reserved_end; /* see reserve_ahead */
    bool time_leftover;                      /* see log_index_clear */
    bool aborts_missed; /* while its segment is read anew: transactions in it were not told */
    /* How things stood before the first batch that is not yet in the file, to go back to if the disk is full.
     */
    struct log_mark {
        int64_t max_time_ms, max_time_offset, first_time_ms, roll_time_ms;
        int64_t bytes_since_entry, last_time_ms;
        int index_n, time_n, epochs_n, aborts_n;
        bool epochs_dirty;
    } mark;
};

/* last_time_ms: of the newest time entry in the file, -1 if there is none. */
struct log_index_tail *log_tail_new(int64_t last_time_ms);
void log_tail_free(struct log_index_tail *t);
void log_path(const struct log *l, int64_t base_offset, const char *suffix, char *out, size_t n);
#define LOG_PATH_MAX 4096
static inline struct log_seg *log_active(const struct log *l)
{
    return l->segs[l->segs_n - 1];
}
/* A segment's struct, in no log yet; and one that is l's last. */
struct log_seg *log_seg_alloc(struct log *l, int64_t base_offset);
struct log_seg *log_seg_new(struct log *l, int64_t base_offset);
void log_seg_free(struct log_seg *s);
/* Syncs an open segment's file. A failure is noted for the next start. */
int log_seg_sync(struct log_seg *s) MUST_USE;
/* Shortens it first. */
int log_seg_truncate(struct log_seg *s, int64_t size) MUST_USE;
/* Gives a file its .deleted name and leaves it to files->dropped; one that is not there is fine. */
int log_drop_file(struct log *l, int64_t base_offset, const char *suffix) MUST_USE;
/* Puts a new segment, whose files have their names already, in the place of n sealed ones. The caller fills
 * it in. */
struct log_seg *log_replace(struct log *l, int at, int n);
/* Drops what reads remember of a segment that goes. */
void log_forget_places(struct log *l, const struct log_seg *s);
/* Before records go for their age: whether the batch that the time index names has the time it tells. If not,
 * the heads of all batches say it; where they cannot be read the segment stays: false. */
bool log_check_max_time(struct log *l, struct log_seg *s);
/* Makes the epochs agree with a batch that recovery has read. */
void log_fit_epochs(struct log *l, const struct batch_head *h);
/* Forgets the epochs that begin at or after offset. */
void log_cut_epochs(struct log *l, int64_t offset);
/* While a log is opened: returns true if the inventory's last epoch rules out that of the batch. */
bool log_epoch_is_unrecorded(const struct log *l, const struct batch_head *h);
/* Epochs that ended below a new log start are forgotten, the one that spans it begins there. */
void log_trim_epochs(struct log *l, int64_t start_offset);
/* Writes the epoch checkpoint by one of the seam's whole-file helpers, if it is dirty. */
int log_write_epochs(struct log *l,
                     int (*write)(struct os *os, const char *path, const void *p, size_t n)) MUST_USE;
/* Makes the inventory describe the log, if it keeps one. */
void log_inventory_update(struct log *l);
/* The same before records are removed: it lists only the segments that hold the offsets from..to. */
void log_inventory_narrow(struct log *l, int64_t from, int64_t to);
int log_inventory_remove(struct log *l) MUST_USE;
/* Called before batches are written. Fails if an inventory remains that rules out their leader epoch. */
int log_inventory_admit_epoch(struct log *l) MUST_USE;
/* An os_dir_cb that loads the inventory if the file is one. */
int log_inventory_note_file(void *log, const char *name, bool is_dir);
/* Returns whether this file is the inventory that was loaded. */
bool log_inventory_is_named(const struct log *l, const char *name);
/* Returns false if the leader epochs contradict the inventory. */
bool log_inventory_has_epochs(const struct log *l);
/* The same for the transaction indexes, after log_inventory_compare. */
bool log_inventory_has_txns(const struct log *l);
/* Sets the findings of a log that has just been opened, and fences what lacks records. Blocking. */
int log_inventory_compare(struct log *l) MUST_USE;
/* Finishes or drops what an interrupted cleaning left in dir, and keeps its listing current. Blocking. */
int log_finish_swaps(struct os *os, const char *dir, struct log_listing *listing) MUST_USE;
/* Entry for a batch about to be appended at s->size. Writes nothing while the tail has room for an entry. */
int log_index_note(struct log_seg *s, const struct batch_head *h) MUST_USE;
#define LOG_PENDING_BYTES (LOG_TAIL_ENTRIES * 12)
/* Encodes the entries that the offset index or the time index still lacks, and returns their length. */
size_t log_index_pending(const struct log_seg *s, bool time, uint8_t out[LOG_PENDING_BYTES]);
int log_index_flush(struct log_seg *s) MUST_USE;
/* On rolling or closing: the last time entry, then the files. */
int log_index_seal(struct log_seg *s) MUST_USE;
/* Position from which a scan for offset begins. */
int log_index_find(struct log_seg *s, int64_t offset, int64_t *pos) MUST_USE;
int log_time_find(struct log_seg *s, int64_t time_ms, int64_t *offset) MUST_USE;
/* The last entry at or before a position: *pos is a batch boundary, 0 if there is none. */
int log_index_floor(struct log_seg *s, int64_t want, int64_t *pos) MUST_USE;
/* For a start after a crash: the newest entry below `from` that can be believed, with everything that the
 * index files say behind it cut off. *pos: where its batch begins; 0: there is none, begin at the segment's
 * start. The scan that follows notes its batches as an append would. */
int log_index_resume(struct log_seg *s, int64_t from, int64_t *pos) MUST_USE;
/* Empties the index files before a rebuild. A time index with a single entry, which a clean stop gives every
 * quiet partition, is left over: freeing its block would cost more than the rest of the partition's start. */
int log_index_clear(struct log_seg *s) MUST_USE;
/* After the rebuild's scan: confirms that entry, removes it, or notes one that the next flush writes over it.
 */
int log_index_replace_leftover(struct log_seg *s) MUST_USE;
/* Checks sizes of the index files and reads the last time entry. */
int log_index_load(struct log_seg *s, bool *damaged) MUST_USE;
/* Reads batches from pos; stops at the first that is not sound. *end gets the position after the last good
 * one. */
int log_scan(struct log_seg *s, int64_t pos, bool rebuild, int64_t cb_from, log_scan_cb *cb, void *arg,
             int64_t *end, int64_t *next_offset, const char **why) MUST_USE;

#endif
