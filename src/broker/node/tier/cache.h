/* What a shard has downloaded, least recently used first. It is bounded in bytes on the disk and in entries.
 *
 * A segment is read in *windows*: runs of whole, verified batches between two entries of its offset index.
 * Each is a file without a name, so a crash leaves nothing behind. Its *outline* says where the windows lie.
 */
#ifndef MOLDAU_TIER_CACHE_H
#define MOLDAU_TIER_CACHE_H

#include "log/txn_index.h"
#include "tier/worker.h"

struct tier_outline {
    struct tiered_manifest *manifest;
    struct tier_span {
        int64_t after_offset; /* the window serves the offsets above this, up to that of the next one */
        int64_t pos, end_pos; /* it overlaps the next by the batches of one index entry */
    } * spans;
    size_t spans_n, spans_cap;
    struct aborted_txns aborted;
    int64_t
        open_offset; /* of the first transaction that is open at its end; INT64_MAX: none is; -1: unknown */
};

struct tier_window {
    struct log_seg file; /* for log_range */
    struct tier_mark {
        int64_t offset; /* after the batch before pos */
        int64_t pos;
    } * marks; /* one every few kilobytes; the last is the end of the file */
    size_t marks_n, marks_cap;
};

struct tier_found {
    int64_t offset, time_ms; /* -1: the segment has no such record */
};

struct tier_key {
    struct uuid segment;
    enum { TIER_OUTLINE, TIER_WINDOW, TIER_FOUND } kind;
    int64_t which;    /* the number of a window, or a time */
    int64_t from, to; /* of those two: the offsets that count, without `to` */
};

struct tier_entry {
    struct tier_job job; /* busy while it loads; then rc says how that went */
    struct tier_key key;
    struct uuid topic_id;
    int32_t partition;
    char *name;                       /* the key of the segment's objects */
    int64_t start_offset, end_offset; /* of the segment */
    int64_t bytes;                    /* of an outline: the segment's; of a window: its own */
    const char *dir;                  /* for a window's file */
    bool dir_failed;                  /* that file could not be written */
    struct tier_entry *outlined;      /* the outline of the other kinds, while they load */
    struct tier_outline outline;
    struct tier_window window; /* after damage, it has the batches before that */
    struct tier_found found;
    bool ahead;    /* nobody has asked for it yet */
    bool consumed; /* a reader has come to its end */
    /* Private. */
    struct tier_cache *cache;
    struct list lru;
    struct os_job close;
    int users;
    bool read; /* since it was loaded */
    int64_t used_ns, loaded_ns;
};

struct tiers;
struct tier_cache *tier_cache_new(struct tiers *t);
/* Drops what has not been used for a while. */
void tier_cache_trim(struct tier_cache *c);
void tier_cache_free(struct tier_cache *c);
/* Returns the entry, loading or not. One that failed is dropped after a moment, so that it is tried again. A
 * look `ahead` does not count as a use. */
struct tier_entry *tier_cache_find(struct tier_cache *c, const struct tier_key *key, bool ahead);
/* Starts to load an entry like `model`, which has the fields from key to outlined, and ahead. It takes the
 * name. Returns false if there is no room now. */
bool tier_cache_load(struct tier_cache *c, const struct tier_entry *model);

/* load.c: the job of an entry. */
int tier_entry_run(struct tier_job *j);

#endif
