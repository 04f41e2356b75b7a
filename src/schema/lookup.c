#include "schema/lookup.h"
#include "base/hash.h"

struct entry {
    const void *owner;
    struct slice key;
    void *value;
};

static bool entry_eq(const void *value, const void *key)
{
    const struct entry *a = value, *b = key;
    return a->owner == b->owner && slice_eq(a->key, b->key);
}

/* Addresses are randomized, so the author of a schema cannot choose collisions. The owner is mixed well,
 * or it would cancel out with a key that is a nearby address. */
static uint64_t entry_hash(const struct lookup *t, const struct entry *e)
{
    return hash_bytes(hash_u64(hash_u64((uintptr_t)t) ^ (uintptr_t)e->owner),
                      e->key.n ? e->key.p : (const uint8_t *)"", e->key.n);
}

void lookup_fini(struct lookup *t)
{
    map_fini(&t->map);
    arena_fini(&t->arena);
}

void *lookup_get(const struct lookup *t, const void *owner, struct slice key)
{
    const struct entry wanted = {owner, key, NULL};
    const struct entry *e = map_get(&t->map, entry_hash(t, &wanted), &wanted, entry_eq);
    return e ? e->value : NULL;
}

void *lookup_put(struct lookup *t, const void *owner, struct slice key, const void *value)
{
    const struct entry wanted = {owner, key, NULL};
    uint64_t hash = entry_hash(t, &wanted);
    struct entry *e = map_get(&t->map, hash, &wanted, entry_eq);
    if (!e) {
        e = arena_alloc(&t->arena, sizeof *e);
        *e = (struct entry){owner, arena_slice_dup(&t->arena, key), NULL};
        map_put(&t->map, hash, e);
    }
    void *old = e->value;
    e->value = (void *)(uintptr_t)value;
    return old;
}
