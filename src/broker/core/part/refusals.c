#include "part/refusals.h"

#include <stdlib.h>

#define KEEP_MS 60000 /* longer than clients wait for the batches that they have in flight */
#define REFUSALS_MAX 65536

struct refusal {
    struct list link;
    struct batch_origin origin;
    int64_t at_ms;
    int err;
};

static uint64_t hash_of(const struct batch_origin *o)
{
    uint64_t producer = hash_u64(hash_u64((uint64_t)o->producer_id) + (uint16_t)o->epoch);
    return hash_bytes(producer + (uint32_t)o->index, o->topic_id.b, sizeof o->topic_id.b);
}

static bool has_origin(const void *value, const void *key)
{
    const struct batch_origin *a = &((const struct refusal *)value)->origin, *b = key;
    return a->producer_id == b->producer_id && a->epoch == b->epoch && a->index == b->index &&
           uuid_eq(a->topic_id, b->topic_id);
}

static void forget(struct refusals *r, struct refusal *x)
{
    map_del(&r->map, hash_of(&x->origin), &x->origin, has_origin);
    list_remove(&x->link);
    free(x);
}

static void expire(struct refusals *r, int64_t now_ms)
{
    LIST_FOREACH(l, &r->by_age)
    {
        struct refusal *x = LIST_ENTRY(l, struct refusal, link);
        if (now_ms < x->at_ms + KEEP_MS && r->map.n < REFUSALS_MAX) break;
        forget(r, x);
    }
}

static bool has_batches(const struct producers *known, const struct batch_origin *o)
{
    const struct producer *e = known ? producers_find(known, o->producer_id) : NULL;
    return e && e->batches_n;
}

void refusals_init(struct refusals *r)
{
    map_init(&r->map);
    list_init(&r->by_age);
}

void refusals_fini(struct refusals *r)
{
    expire(r, INT64_MAX);
    map_fini(&r->map);
}

int refusals_check(struct refusals *r, const struct batch_origin *o, const struct producers *known,
                   int64_t now_ms)
{
    expire(r, now_ms);
    struct refusal *x = r->map.n ? map_get(&r->map, hash_of(o), o, has_origin) : NULL;
    if (!x) return 0;
    if (o->sequence > x->origin.sequence && !has_batches(known, o)) return x->err;
    forget(r, x);
    return 0;
}

void refusals_note(struct refusals *r, const struct batch_origin *o, const struct producers *known, int err,
                   int64_t now_ms)
{
    bool passes = err == ERR_NOT_ENOUGH_REPLICAS || err == ERR_NOT_LEADER_OR_FOLLOWER ||
                  err == ERR_UNKNOWN_TOPIC_OR_PARTITION || err == ERR_UNKNOWN_TOPIC_ID ||
                  err == ERR_KAFKA_STORAGE_ERROR;
    if (!passes || o->producer_id < 0 || has_batches(known, o) || refusals_check(r, o, known, now_ms)) return;
    struct refusal *x = xmalloc(sizeof *x);
    *x = (struct refusal){.origin = *o, .at_ms = now_ms, .err = err};
    list_push_back(&r->by_age, &x->link);
    map_put(&r->map, hash_of(o), x);
}
