/* What a partition needs of tiered storage (tier/tier.h), which lies above it.
 *
 * No call waits. One that needs the store starts a download and returns PART_PENDING. The caller asks again
 * when part.arrivals has changed, which a watch can wait for, or after a while: a download may have to wait
 * for room. A store that fails, or lacks an object, gives ERR_KAFKA_STORAGE_ERROR, which has been logged. */
#ifndef MOLDAU_PART_REMOTE_H
#define MOLDAU_PART_REMOTE_H

#include "part/read.h"

#define PART_PENDING ERR_OFFSET_NOT_AVAILABLE

struct part_remote {
    /* As part_read, below the local start offset and without the aborted transactions. If compaction has left
     * nothing from r->offset to a segment's end, out->next_offset says where to go on. */
    int (*read)(struct part *p, const struct part_read *r, struct log_range *out);
    /* As log_aborted, for a range that begins below the local start offset. */
    int (*aborted)(struct part *p, int64_t from, int64_t to, struct aborted_txns *out);
    /* The first record at or after a time, if it lies below the local start offset. Otherwise the two results
     * stay unchanged. */
    int (*find_time)(struct part *p, int64_t time_ms, int64_t *offset, int64_t *found_ms);
    /* The largest timestamp of the segments that begin below the local start offset, or -1. */
    int64_t (*max_time)(struct part *p);
    /* The offset after the last uploaded record, or -1 if this node knows of none. */
    int64_t (*copied_end)(struct part *p);
    /* Empties a follower's log and begins it after the leader's last uploaded record, which has this offset
     * and epoch. May also return ERR_BUSY, as part_restart_at does. */
    int (*seed)(struct part *p, int64_t offset, int32_t epoch);
    /* The leader is telling a follower to do that. */
    void (*await_follower)(struct part *p);
};

static inline bool part_tiered(const struct part *p)
{
    return p->home->remote && p->cfg.remote_storage_enable;
}
/* Whether offset is part of the log, but not of its files. */
static inline bool part_is_remote(const struct part *p, int64_t offset)
{
    return part_tiered(p) && offset >= log_start_offset(p->log) && offset < log_local_start_offset(p->log);
}
/* The log has been compared with the remote segments. Only now does a sole replica skip the offsets that it
 * has lost, since a filler would hide the remote records at those offsets. */
void part_remote_compared(struct part *p);
/* A download for p has ended. */
void part_remote_arrived(struct part *p);
/* As part_restart_at, but the log keeps a lower start offset, and gets the state that the files of epochs and
 * producers have. */
int part_restart_tiered(struct part *p, int64_t offset, struct slice epochs, struct slice producers) MUST_USE;

#endif
