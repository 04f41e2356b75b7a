/* What tiered storage reports to the metrics and to `moldau doctor`. Call these on the partition's shard. */
#ifndef MOLDAU_TIER_STATUS_H
#define MOLDAU_TIER_STATUS_H

#include "broker/broker.h"

/* Why a kind of work does not go on. Both are NULL if nothing is in its way, or there is nothing to do. The
 * texts are valid until the caller returns to the loop. */
struct tier_block {
    const char *code; /* snake_case */
    const char *why;
    bool fault; /* it will not pass in the ordinary course of things */
};

struct tier_status {
    bool known; /* false until the metadata topic has been read once; the numbers mean nothing before */
    int64_t remote_bytes, remote_segments;         /* of finished copies */
    int64_t copy_lag_bytes, copy_lag_segments;     /* closed local segments that are not uploaded */
    int64_t delete_lag_bytes, delete_lag_segments; /* remote ones whose objects should be gone and are not */
    struct tier_block copy;                        /* the next upload; only on a leader */
    struct tier_block local_delete;                /* the deletion of a local segment past local retention */
    struct tier_block remote_delete;               /* only on a leader */
};
/* Returns false if p is not tiered. */
bool tier_status(const struct part *p, struct tier_status *out);

/* Of one shard, since the start. */
struct tier_counts {
    int64_t copies, copy_bytes, copy_errors;
    int64_t fetches, fetch_bytes, fetch_errors; /* downloads, which serve any number of requests */
    int64_t deletes, delete_errors;             /* segments */
    int64_t seeds, seed_errors;                 /* replicas that began after the uploaded records */
    int64_t cache_hits, cache_misses;
    int64_t cache_bytes; /* now */
};
/* Returns NULL if the broker has no store. */
const struct tier_counts *tier_counts(const struct broker *b);

#endif
