/* A partition accepts any sequence from a producer that it does not know. If it refused the first batch for a
 * passing reason and accepted the second, the client would count both as delivered. So a shard remembers such
 * refusals, and repeats each for the later batches until the first one comes again. No I/O. */
#ifndef MOLDAU_REFUSALS_H
#define MOLDAU_REFUSALS_H

#include "part/producers.h"

struct refusals {
    struct map map;
    struct list by_age;
};

struct batch_origin {
    struct uuid topic_id;
    int64_t producer_id; /* negative: the producer is not idempotent */
    int32_t index, sequence;
    int16_t epoch;
};

void refusals_init(struct refusals *r);
void refusals_fini(struct refusals *r);
/* Notes the error of an append, if clients retry it. known is NULL if the partition is not open. */
void refusals_note(struct refusals *r, const struct batch_origin *o, const struct producers *known, int err,
                   int64_t now_ms);
/* Returns the error of an earlier batch that this one would overtake, or 0. */
int refusals_check(struct refusals *r, const struct batch_origin *o, const struct producers *known,
                   int64_t now_ms) MUST_USE;

#endif
