/* How a group moves from sample to sample: its rates, its stalls, and the members that leave without a
 * commit. A pure core. Times are milliseconds of a monotonic clock. */
#ifndef MOLDAU_PROGRESS_H
#define MOLDAU_PROGRESS_H

#include "diagnosis/diagnosis.h"

/* All zero before the first sample. */
struct progress {
    struct progress_partition *partitions; /* by key */
    struct progress_member *members;       /* by key */
    int32_t partitions_n, members_n, epoch;
    int32_t advances;    /* samples in which an offset advanced, since the group became empty */
    int64_t advanced_ms; /* the last of them */
    bool joined;         /* a member has been seen */
    int64_t marks_ms[2]; /* rates count from the first mark, which the second will replace */
    /* The records that have arrived and were done since the first sample: now, at the last commit, at the
     * last commit that saw the lag rise, and at two older ones that take turns like marks_ms. */
    struct progress_total {
        int64_t ms;
        double arrived, done;
    } total, commit, peak, bases[2];
};
void progress_fini(struct progress *p);
/* Takes a sample. Rates cover one to two windows. A group that is unknown starts over. */
void progress_step(struct progress *p, const struct diagnosis_group *g, int64_t window_ms, int64_t now_ms);
/* Completes the facts, which may be newer than the last sample. */
void progress_fill(const struct progress *p, struct diagnosis_group *g, int64_t now_ms);

#endif
