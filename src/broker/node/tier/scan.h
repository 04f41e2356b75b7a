/* Walks the batches of a segment, local or remote, and verifies each. It runs on a job's thread. */
#ifndef MOLDAU_TIER_SCAN_H
#define MOLDAU_TIER_SCAN_H

#include "kp/batch_head.h"
#include "tier/worker.h"

struct tier_scan {
    struct tier_job *job;
    const char *name;                       /* the key of the objects, or the path of the file */
    const struct tiered_manifest *manifest; /* NULL: the segment is in fd */
    int fd;
    int64_t pos, end_pos; /* pos is that of a batch, and ends up after the last one that was accepted */
    int64_t piece_bytes;  /* to read at a time, or more for a larger batch */
    int64_t next_offset;  /* no batch may begin below it; it follows the batches */
    int64_t end_offset;   /* nor end above this */
    /* Called before pos and next_offset pass the batch. Returns 0, an error, or TIER_SCAN_STOP to refuse it.
     */
    int (*batch)(struct tier_scan *s, const uint8_t *batch, const struct batch_head *h);
    /* Called with the accepted batches of each piece, which end at pos. May be NULL. */
    int (*piece)(struct tier_scan *s, struct slice batches);
    /* Out: offsets went astray. No checksum covers them, so the last accepted batch may be the damaged one.
     */
    bool misordered;
};
#define TIER_SCAN_STOP 1

/* Returns ERR_FORMAT for damage, with a sentence in job->why as for any error. */
int tier_scan(struct tier_scan *s) MUST_USE;

#endif
