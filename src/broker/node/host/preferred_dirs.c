#include "host/preferred_dirs.h"
#include "base/hash.h"

#include <stdlib.h>

struct preferred_dir {
    struct slice topic;
    int32_t index;
    int dir;
};

static bool preferred_eq(const void *value, const void *key)
{
    const struct preferred_dir *a = value, *b = key;
    return a->index == b->index && slice_eq(a->topic, b->topic);
}

static uint64_t preferred_hash(const struct broker *b, const struct preferred_dir *x)
{
    return hash_bytes(b->hash_seed + (uint64_t)x->index, x->topic.p, x->topic.n);
}

int preferred_dir_take(struct broker *b, struct slice topic, int32_t index)
{
    const struct preferred_dir key = {topic, index, -1};
    if (!b->preferred_dirs.n) return -1;
    struct preferred_dir *x = map_del(&b->preferred_dirs, preferred_hash(b, &key), &key, preferred_eq);
    int dir = x ? x->dir : -1;
    free(x);
    return dir;
}

void preferred_dir_set(struct broker *b, struct slice topic, int32_t index, int dir)
{
    preferred_dir_take(b, topic, index);
    if (b->preferred_dirs.n >= PREFERRED_DIRS_MAX || !topic.n) return;
    struct preferred_dir *x = xmalloc(sizeof *x + topic.n);
    *x = (struct preferred_dir){slice_of(memcpy(x + 1, topic.p, topic.n), topic.n), index, dir};
    map_put(&b->preferred_dirs, preferred_hash(b, x), x);
}

void preferred_dirs_fini(struct broker *b)
{
    MAP_FOREACH(it, struct preferred_dir, x, &b->preferred_dirs) free(x);
    map_fini(&b->preferred_dirs);
}
