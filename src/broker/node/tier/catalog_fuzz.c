/* Any bytes as a catalog in a checkpoint, or as events, and the decisions on what results. */
#include "base/hash.h"
#include "tier/checkpoint.h"
#include "tier/plan.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static void decide(void *arg, struct tier_catalog *c)
{
    static const struct tiered_epoch epochs[] = {{1, 5}, {3, 50}};
    const struct tier_view v = {c, epochs, NELEMS(epochs), 2, 100, 200, 1000, 500, 2000, 1000, 20};
    (void)arg;
    int64_t recovered = tier_recovered_start(&v), retained = tier_retained_start(&v);
    ASSERT(recovered >= v.start_offset && recovered <= v.local_start_offset);
    ASSERT(retained >= v.start_offset && retained <= v.local_start_offset);
    ASSERT(tier_covered_to(&v, 0) <= v.end_offset);
    ASSERT(tier_accounted_to(c, v.start_offset) >= v.start_offset);
    for (size_t i = 0; i < c->n; i++) {
        const struct tier_segment *s = &c->v[i];
        ASSERT(!tier_is_due(&v, s, NULL) ||
               tier_usable_end(&v, s) <= max_i64(s->start_offset, v.start_offset));
        (void)tier_is_settled(s, v.now_ms);
        (void)tier_seed_for(c, s->start_offset, s->epoch);
    }
    tier_catalog_clear(c);
}

static void as_checkpoint(struct slice catalogs)
{
    struct tier_position position = {0};
    struct tier_positions at = {.v = &position, .n = 1};
    struct kp_writer w;
    kp_writer_init(&w, 0);
    tier_checkpoint_begin(&w, 1, &at);
    if (catalogs.n % 2) w.n = 4; /* the header comes from the input, too */
    kp_write_raw(&w, catalogs);
    kp_writer_patch_i32(&w, 0, (int32_t)crc32c(0, kp_writer_slice(&w).p + 4, w.n - 4));
    if (tier_checkpoint_parse(kp_writer_slice(&w), 1, &at, decide, NULL) == 0) free(at.v);
    kp_writer_fini(&w);
}

/* Each event follows a byte with its length. */
static void as_events(struct slice in)
{
    struct tier_catalog c;
    struct arena a;
    struct kp_reader r = kp_reader_of(in);
    tier_catalog_init(&c, (struct uuid){{0}}, 0);
    arena_init(&a);
    while (kp_left(&r)) {
        struct tiered_event e;
        size_t n = (uint8_t)kp_read_i8(&r);
        if (tiered_event_read(kp_read_raw(&r, min_size(n, kp_left(&r))), &a, &e) == 0)
            tier_catalog_apply(&c, &e);
    }
    decide(NULL, &c);
    arena_fini(&a);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    if (n) as_checkpoint(slice_of(data, n));
    if (n) as_events(slice_of(data, n));
    return 0;
}
