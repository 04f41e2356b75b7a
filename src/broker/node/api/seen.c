#include "api/seen.h"
#include "base/hash.h"

struct seen_slot {
    struct slice key;
    uint64_t hash;
    int64_t index;
    int32_t value;
    bool used;
};

void seen_init(struct seen *s, struct arena *a, size_t n, uint64_t seed)
{
    *s = (struct seen){.arena = a, .seed = seed, .cap = 2};
    while (s->cap < n * 2) s->cap *= 2;
    s->slots = arena_zalloc(a, s->cap, sizeof *s->slots);
}

/* Where the entry is, or would be. */
static struct seen_slot *seen_slot(const struct seen *s, struct slice key, int64_t index, uint64_t *hash)
{
    *hash = hash_bytes(s->seed ^ hash_u64((uint64_t)index), key.p, key.n);
    size_t at = *hash & (s->cap - 1);
    for (; s->slots[at].used; at = (at + 1) & (s->cap - 1)) {
        const struct seen_slot *x = &s->slots[at];
        if (x->hash == *hash && x->index == index && slice_eq(x->key, key)) break;
    }
    return &s->slots[at];
}

/* Half of the slots stay free, so that a search always ends. */
static void seen_grow(struct seen *s)
{
    struct seen old = *s;
    s->cap *= 2;
    s->slots = arena_zalloc(s->arena, s->cap, sizeof *s->slots);
    for (size_t i = 0; i < old.cap; i++) {
        size_t at = old.slots[i].hash & (s->cap - 1);
        if (!old.slots[i].used) continue;
        while (s->slots[at].used) at = (at + 1) & (s->cap - 1);
        s->slots[at] = old.slots[i];
    }
}

int32_t seen_note(struct seen *s, struct slice key, int64_t index, int32_t value)
{
    uint64_t hash;
    struct seen_slot *x = seen_slot(s, key, index, &hash);
    if (x->used) return x->value;
    if (s->n == s->cap / 2) {
        seen_grow(s);
        x = seen_slot(s, key, index, &hash);
    }
    *x = (struct seen_slot){key, hash, index, value, true};
    s->n++;
    return -1;
}

int32_t seen_find(const struct seen *s, struct slice key, int64_t index)
{
    uint64_t hash;
    const struct seen_slot *x = seen_slot(s, key, index, &hash);
    return x->used ? x->value : -1;
}

void asked_init(struct asked *q, struct arena *a, size_t topics, size_t parts, uint64_t seed)
{
    *q = (struct asked){.slots_n = 2, .last_named = -1};
    seen_init(&q->seen, a, topics, seed);
    while (q->slots_n < parts * 2) q->slots_n *= 2;
    q->slots = arena_zalloc(a, q->slots_n, sizeof *q->slots);
    q->parts = arena_zalloc(a, parts, sizeof *q->parts);
    q->topics = arena_zalloc(a, topics, sizeof *q->topics);
}

void asked_add(struct asked *q, struct slice key, int32_t topic, int32_t index, const void *in)
{
    int32_t t = topic == q->last_named ? q->last_topic : seen_note(&q->seen, key, 0, q->topics_n);
    if (t < 0) q->topics[t = q->topics_n++].first = topic;
    q->last_named = topic;
    q->last_topic = t;
    size_t mask = q->slots_n - 1, at = hash_u64(q->seen.seed ^ ((uint64_t)t << 32 | (uint32_t)index)) & mask;
    for (; q->slots[at]; at = (at + 1) & mask) {
        struct asked_part *p = &q->parts[q->slots[at] - 1];
        if (p->topic != t || p->index != index) continue;
        p->in = in;
        p->twice = true;
        return;
    }
    q->parts[q->parts_n++] = (struct asked_part){in, index, t, false};
    q->slots[at] = q->parts_n;
    q->topics[t].parts_n++;
}
