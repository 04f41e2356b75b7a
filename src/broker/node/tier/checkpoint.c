#include "tier/checkpoint.h"

#include "base/hash.h"

#include <stdlib.h>

#define POSITION_BYTES 12

void tier_checkpoint_begin(struct kp_writer *w, int shards_n, const struct tier_positions *at)
{
    kp_write_u32(w, 0);
    kp_write_i16(w, TIER_CATALOG_VERSION);
    kp_write_i32(w, shards_n);
    kp_write_uuid(w, at->topic_id);
    kp_write_i32(w, at->n);
    for (int32_t i = 0; i < at->n; i++) {
        kp_write_i64(w, at->v[i].offset);
        kp_write_i32(w, at->v[i].last_epoch);
    }
}

int tier_checkpoint_parse(struct slice file, int shards_n, struct tier_positions *at,
                          void (*take)(void *arg, struct tier_catalog *c), void *arg)
{
    struct kp_reader r = kp_reader_of(file);
    *at = (struct tier_positions){0};
    uint32_t crc = kp_read_u32(&r);
    if (r.err || crc != crc32c(0, r.p, kp_left(&r))) return ERR_FORMAT;
    int version = (uint16_t)kp_read_i16(&r);
    if (version > TIER_CATALOG_VERSION || kp_read_i32(&r) != shards_n) return ERR_UNSUPPORTED_VERSION;
    at->topic_id = kp_read_uuid(&r);
    int32_t n = kp_read_i32(&r);
    if (r.err || n < 1 || (size_t)n > kp_left(&r) / POSITION_BYTES) return ERR_FORMAT;
    at->v = xcalloc((size_t)n, sizeof *at->v);
    int rc = 0;
    for (at->n = 0; at->n < n; at->n++) {
        at->v[at->n].offset = kp_read_i64(&r);
        at->v[at->n].last_epoch = kp_read_i32(&r);
        if (at->v[at->n].offset < 0) rc = ERR_FORMAT;
    }
    while (rc == 0 && kp_left(&r)) {
        struct tier_catalog c;
        if ((rc = tier_catalog_read(&c, &r, version)) == 0) take(arg, &c);
        else tier_catalog_clear(&c);
    }
    if (rc == 0) return 0;
    free(at->v);
    *at = (struct tier_positions){0};
    return rc;
}
