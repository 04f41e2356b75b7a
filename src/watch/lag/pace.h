/* How log ends moved, so that an offset can be turned into the time at which it was reached: lag in seconds,
 * and how much is produced. A pure core; the log ends of a topic's partitions go in together, with the time.
 *
 * Of each topic up to PACE_ROWS moments are kept, close together of late and ever further apart before that,
 * so that 72 bytes a partition reach from seconds to weeks; in between it is a straight line.
 *
 * Invariants (pace_check): times rise; a partition's log ends never fall from one moment to the next. */
#ifndef MOLDAU_LAG_PACE_H
#define MOLDAU_LAG_PACE_H

#include "base/base.h"

#define PACE_ROWS 16

struct pace {
    int64_t times_ms[PACE_ROWS]; /* oldest first */
    int rows_n;
    int32_t partitions_n;
    int64_t *base;   /* of a partition, the log end that the numbers in steps count from */
    uint32_t *steps; /* [partition][row] */
};
/* All zero is an empty one. */
void pace_fini(struct pace *p);
/* A moment: all log ends as they are known now, of partitions 0 to n - 1; -1: unknown. One that has become
 * smaller (a log that was cut) takes the earlier ones with it. The clock may have been set back. */
void pace_take(struct pace *p, int64_t now_ms, const int64_t *ends, int32_t n);

/* When the record at this offset was appended, at the earliest moment kept if it was before that (*before is
 * set). end: the newest log end known. -1: it is not there yet, or nothing is known. */
int64_t pace_time(const struct pace *p, int32_t partition, int64_t offset, int64_t end, int64_t now_ms,
                  bool *before);
/* The earliest log end that is known of a partition, and when it was. False: none is. */
bool pace_begin(const struct pace *p, int32_t partition, int64_t *offset, int64_t *time_ms);
/* Records a second that were appended over the last span_ms, or over what is known if that is less; below 0:
 * it takes two moments to say. */
double pace_rate(const struct pace *p, int32_t partition, int64_t span_ms);
size_t pace_bytes(const struct pace *p);
void pace_check(const struct pace *p);

#endif
