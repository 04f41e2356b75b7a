/* Reading a partition's records for a client, without making the shard wait for a disk.
 *
 * A read is bracketed, so that it may take several steps:
 *
 *   part_read_begin -> part_read, log_pread, lookups by time ... -> part_read_end --ERR_BUSY--> log_warm
 *
 * A step that needs bytes which are not in the page cache fails with ERR_BUSY. The caller then ends the read,
 * lets log_warm load those bytes on the pool, and starts over. Everything runs on the partition's shard, and
 * a read must end before its caller returns to the loop. */
#ifndef MOLDAU_PART_READ_H
#define MOLDAU_PART_READ_H

#include "log/txn_index.h"
#include "part/part.h"

/* How far a reader may see. */
enum part_isolation {
    PART_READ_REPLICA,     /* everything that is written, as followers need it */
    PART_READ_UNCOMMITTED, /* up to the high watermark */
    PART_READ_COMMITTED,   /* up to the last stable offset */
};
/* Returns the first offset that such a reader must not see yet. */
int64_t part_read_limit(const struct part *p, enum part_isolation isolation);

/* Begins a read. With may_block, its steps wait for the disk instead of failing with ERR_BUSY. Callers pass
 * true after LOG_WARM_TRIES attempts, because memory is then too short to keep the bytes cached. */
void part_read_begin(struct part *p, bool may_block);

struct part_read {
    int64_t offset; /* the first batch returned contains it, or follows the gap that it is in */
    enum part_isolation isolation;
    int64_t max_bytes;
    bool at_least_one; /* return the first batch even if it exceeds max_bytes */
    /* If not NULL, receives the aborted transactions that overlap the batches returned. */
    struct aborted_txns *aborted;
    bool awaited; /* the reader is an in-sync follower, so it has a larger share of the file descriptors */
};
/* Finds consecutive whole batches within one segment. On success the caller must release out->seg with
 * log_seg_put; it is NULL if there is nothing to read, and after an error. While the shard is short of file
 * descriptors, only a read with at_least_one returns batches.
 *
 * Returns ERR_OFFSET_OUT_OF_RANGE, ERR_CORRUPT_MESSAGE for damaged data, ERR_BUSY, an I/O error, or one of
 * part/remote.h. */
int part_read(struct part *p, const struct part_read *r, struct log_range *out) MUST_USE;
/* As log_aborted, for local and remote records. */
int part_aborted(struct part *p, int64_t from, int64_t to, struct aborted_txns *out) MUST_USE;

/* Ends a read whose result is rc. Fences any damage that it met, and logs the first failure of a series and
 * the recovery from it. */
void part_read_end(struct part *p, int rc);

#endif
