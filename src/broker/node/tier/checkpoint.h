/* The format of a shard's checkpoint of its catalogs (docs/FORMATS.md). */
#ifndef MOLDAU_TIER_CHECKPOINT_H
#define MOLDAU_TIER_CHECKPOINT_H

#include "tier/catalog.h"

/* How far the metadata topic has been read. */
struct tier_positions {
    struct uuid topic_id;
    struct tier_position {
        int64_t offset; /* the next to read */
        int32_t last_epoch;
    } * v; /* of each partition; on the heap */
    int32_t n;
};

/* Writes what precedes the catalogs. The first four bytes are left for the CRC-32C of the rest. */
void tier_checkpoint_begin(struct kp_writer *w, int shards_n, const struct tier_positions *at);
/* Hands each catalog to `take`, which owns it then. After an error `at` is empty, and the catalogs so far are
 * void. ERR_UNSUPPORTED_VERSION also means another number of shards. */
int tier_checkpoint_parse(struct slice file, int shards_n, struct tier_positions *at,
                          void (*take)(void *arg, struct tier_catalog *c), void *arg) MUST_USE;

#endif
