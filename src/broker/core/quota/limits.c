#include "quota/limits.h"
#include "base/hash.h"

#include <stdlib.h>

struct limit_entry {
    struct quota_entity of; /* its names are its own */
    double v[QUOTA_KINDS_N];
};

void quota_limits_init(struct quota_limits *l, uint64_t seed)
{
    *l = (struct quota_limits){.seed = seed};
    map_init(&l->map);
}
static void entry_free(struct limit_entry *x)
{
    slice_drop(&x->of.user);
    slice_drop(&x->of.client);
    free(x);
}
void quota_limits_fini(struct quota_limits *l)
{
    MAP_FOREACH(it, struct limit_entry, x, &l->map)
    entry_free(x);
    map_fini(&l->map);
}

enum quota_kind quota_kind_of(struct slice key)
{
    static const char *const names[] = {"producer_byte_rate", "consumer_byte_rate", "request_percentage",
                                        "controller_mutation_rate"};
    int k = 0;
    while (k < QUOTA_KINDS_N && !slice_eq_cstr(key, names[k])) k++;
    return (enum quota_kind)k;
}

static bool eq_name(bool a_has, struct slice a, bool b_has, struct slice b)
{
    return a_has == b_has && !a.p == !b.p && slice_eq(a, b);
}
static bool eq_entity(const void *v, const void *k)
{
    const struct quota_entity *a = &((const struct limit_entry *)v)->of, *b = k;
    return eq_name(a->by_user, a->user, b->by_user, b->user) &&
           eq_name(a->by_client, a->client, b->by_client, b->client);
}
static uint64_t hash_entity(const struct quota_limits *l, const struct quota_entity *e)
{
    uint64_t parts = (uint64_t)(e->by_user + 2 * e->by_client + 4 * !e->user.p + 8 * !e->client.p);
    uint64_t h = hash_bytes(l->seed + parts, e->user.p, e->user.n);
    return hash_bytes(h, e->client.p, e->client.n);
}

void quota_limits_set(struct quota_limits *l, const struct quota_entity *e, enum quota_kind k, double limit)
{
    uint64_t h = hash_entity(l, e);
    struct limit_entry *x = map_get(&l->map, h, e, eq_entity);
    bool left = false;
    if (!x && limit == 0) return;
    if (!x) {
        x = xcalloc(1, sizeof *x);
        x->of = *e;
        x->of.user = slice_own(e->user);
        x->of.client = slice_own(e->client);
        map_put(&l->map, h, x);
    }
    l->n[k] += (limit != 0) - (x->v[k] != 0);
    x->v[k] = limit;
    for (int i = 0; i < QUOTA_KINDS_N; i++) left |= x->v[i] != 0;
    if (left) return;
    (void)map_del(&l->map, h, e, eq_entity);
    entry_free(x);
}

double quota_limits_find(const struct quota_limits *l, enum quota_kind k, struct slice user,
                         struct slice client, struct quota_entity *whose)
{
    const struct slice any = {0};
    const struct quota_entity order[] = {
        {true, true, user, client}, {true, true, user, any}, {true, false, user, any},
        {true, true, any, client},  {true, true, any, any},  {true, false, any, any},
        {false, true, any, client}, {false, true, any, any},
    };
    for (size_t i = 0; i < NELEMS(order) && l->n[k]; i++) {
        const struct quota_entity *e = &order[i];
        if (e->by_client && !client.n) continue;
        const struct limit_entry *x = map_get(&l->map, hash_entity(l, e), e, eq_entity);
        if (!x || x->v[k] == 0) continue;
        *whose = (struct quota_entity){e->by_user, e->by_client, e->by_user ? user : any,
                                       e->by_client ? client : any};
        return x->v[k];
    }
    return 0;
}
