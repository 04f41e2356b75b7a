#include "lag/judge_cache.h"

#include "base/hash.h"

#include <stdlib.h>

#define KEPT_MAX 100000 /* questions for groups that nobody has would fill the memory */

struct kept {
    int cluster;
    struct lag_name *group;
    struct judge_group g;
    int64_t made_ms;
};
struct kept_key {
    int cluster;
    struct slice group;
};

static bool kept_is(const void *value, const void *key)
{
    const struct kept *k = value;
    const struct kept_key *w = key;
    return k->cluster == w->cluster && slice_eq(lag_name_slice(k->group), w->group);
}

static uint64_t kept_hash(const struct judge_cache *c, const struct kept_key *k)
{
    return hash_bytes(c->store->config.seed + (uint64_t)k->cluster, k->group.p, k->group.n);
}

static void kept_free(struct judge_cache *c, struct kept *k)
{
    for (int i = 0; i < k->g.partitions_n; i++) {
        lag_name_drop(c->store, k->g.partitions[i].topic);
        lag_name_drop(c->store, k->g.partitions[i].owner);
        lag_name_drop(c->store, k->g.partitions[i].client);
    }
    judge_group_fini(&k->g);
    lag_name_drop(c->store, k->group);
    free(k);
}

void judge_cache_init(struct judge_cache *c, struct lag_store *store, int64_t expire_ms)
{
    *c = (struct judge_cache){.store = store, .expire_ms = expire_ms};
    map_init(&c->kept);
}

void judge_cache_fini(struct judge_cache *c)
{
    MAP_FOREACH(it, struct kept, k, &c->kept)
    kept_free(c, k);
    map_fini(&c->kept);
}

const struct judge_group *judge_cache_get(const struct judge_cache *c, int cluster, struct slice group,
                                          int64_t now_ms, bool *look)
{
    struct kept_key key = {cluster, group};
    const struct kept *k = map_get(&c->kept, kept_hash(c, &key), &key, kept_is);
    bool found = k && k->g.status != JUDGE_NOTFOUND;
    bool old = k && now_ms - k->made_ms > c->expire_ms;
    if (k && !c->expire_ms) old = !found;
    *look = !found || old;
    return k && !old ? &k->g : NULL;
}

const struct judge_group *judge_cache_put(struct judge_cache *c, int cluster, struct slice group,
                                          struct judge_group *g, int64_t now_ms)
{
    struct kept_key key = {cluster, group};
    uint64_t hash = kept_hash(c, &key);
    struct kept *k = xcalloc(1, sizeof *k), *old = map_del(&c->kept, hash, &key, kept_is);
    *k = (struct kept){cluster, lag_name_get(c->store, group), *g, now_ms};
    for (int i = 0; i < g->partitions_n; i++) {
        lag_name_hold(g->partitions[i].topic);
        lag_name_hold(g->partitions[i].owner);
        lag_name_hold(g->partitions[i].client);
    }
    *g = (struct judge_group){0};
    if (old) kept_free(c, old);
    if (c->kept.n >= KEPT_MAX) {
        judge_cache_fini(c);
        map_init(&c->kept);
    }
    map_put(&c->kept, hash, k);
    return &k->g;
}
