#include "tiered/ledger.h"
#include "kp/batch.h"

#include <stdlib.h>

#define BODY_BYTES_MAX ((size_t)64 << 20)

static uint64_t segment_hash(struct uuid segment)
{
    return hash_bytes(0, segment.b, sizeof segment.b);
}

static bool segment_eq(const void *value, const void *key)
{
    return uuid_eq(((const struct tiered_event *)value)->id.segment, *(const struct uuid *)key);
}

static void segment_free(struct tiered_event *s)
{
    slice_drop(&s->id.topic);
    slice_drop(&s->custom);
    free(s);
}

void tiered_ledger_fini(struct tiered_ledger *l)
{
    MAP_FOREACH(it, struct tiered_event, s, &l->segments) segment_free(s);
    map_fini(&l->segments);
}

const struct tiered_event *tiered_ledger_find(const struct tiered_ledger *l, struct uuid segment)
{
    return map_get(&l->segments, segment_hash(segment), &segment, segment_eq);
}

static void event_apply(struct tiered_ledger *l, const struct tiered_event *e)
{
    uint64_t hash = segment_hash(e->id.segment);
    struct tiered_event *s = map_get(&l->segments, hash, &e->id.segment, segment_eq);
    if (!s && e->kind == TIERED_EVENT_NEW) {
        s = xmalloc(sizeof *s);
        *s = *e;
        s->id.topic = slice_own(e->id.topic);
        s->custom = slice_own(e->custom);
        s->epochs = NULL;
        s->epochs_n = 0;
        map_put(&l->segments, hash, s);
    }
    if (!s || e->state < s->state) return;
    s->state = e->state;
    s->time_ms = e->time_ms;
    if (e->custom.p) {
        slice_drop(&s->custom);
        s->custom = slice_own(e->custom);
    }
    if (e->state == TIERED_DELETE_FINISHED)
        segment_free(map_del(&l->segments, hash, &e->id.segment, segment_eq));
}

void tiered_ledger_add(struct tiered_ledger *l, struct slice value)
{
    struct arena a = {0};
    struct tiered_event e;
    if (tiered_event_read(value, &a, &e)) l->unreadable++;
    else if (e.kind != TIERED_EVENT_OTHER) event_apply(l, &e);
    arena_fini(&a);
}

size_t tiered_ledger_add_batches(struct tiered_ledger *l, struct slice batches)
{
    struct kp_writer scratch = {0};
    struct batch_head h;
    size_t at = 0;
    for (; at < batches.n && batch_head_parse(slice_of(batches.p + at, batches.n - at), &h) == 0;
         at += (size_t)h.bytes) {
        struct record_iter it;
        struct record r;
        struct slice body;
        kp_writer_reset(&scratch);
        if (h.attributes & BATCH_CONTROL) continue;
        if (!batch_crc_ok(batches.p + at, h.bytes) ||
            batch_body(batches.p + at, &h, BODY_BYTES_MAX, &scratch, &body)) {
            l->unreadable++;
            continue;
        }
        for (record_iter_init(&it, &h, body); record_next(&it, &r);) tiered_ledger_add(l, r.value);
    }
    kp_writer_fini(&scratch);
    return at;
}
