/* How a log is brought in line with the one that it copies: a follower's with its leader's, and a mirror's
 * with its source's. */
#ifndef MOLDAU_ALIGN_H
#define MOLDAU_ALIGN_H

#include "part/part.h"

enum align_step {
    ALIGN_APPEND,   /* the response continues the log */
    ALIGN_TRUNCATE, /* cut the log at align_shared_end */
    ALIGN_SEEK,     /* ask for the other log's start offset, and call align_restarts */
    ALIGN_RETRY,    /* one side has not heard of the newest leader yet */
    ALIGN_FAIL,
};
/* Classifies one partition of a response. */
enum align_step align_step(int16_t error, int32_t diverging_epoch);
/* Returns the offset above which p shares nothing with a log whose `epoch` ends at `end`. own is set to p's
 * last epoch up to that one, or to -1. */
int64_t align_shared_end(const struct part *p, int32_t epoch, int64_t end, int32_t *own);
/* Truncates a follower to what it shares with a log whose `epoch` ends at `end` (KIP-279, KIP-595). Returns
 * an error of part_truncate. */
int align_truncate(struct part *p, int32_t epoch, int64_t end) MUST_USE;
/* Whether p must begin anew at the other log's start offset. */
bool align_restarts(const struct part *p, int64_t start);
/* Whether p has neither records nor a leader epoch. */
bool align_is_blank(const struct part *p);

#endif
