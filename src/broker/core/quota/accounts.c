#include "quota/accounts.h"
#include "base/hash.h"

#include <stdlib.h>

/* What Kafka's metrics look at, if nothing else is configured. */
static const struct quota_window metrics_window = {30000, 2};

void quota_accounts_init(struct quota_accounts *as, uint64_t seed, struct quota_window window,
                         struct quota_window mutations)
{
    *as = (struct quota_accounts){.window = window, .mutations = mutations, .seed = seed};
    map_init(&as->map);
    list_init(&as->by_use);
}
static bool eq_itself(const void *v, const void *k)
{
    return v == k;
}
static void account_free(struct quota_accounts *as, struct quota_account *a)
{
    (void)map_del(&as->map, a->hash, a, eq_itself);
    list_remove(&a->in_use);
    slice_drop(&a->user);
    slice_drop(&a->client);
    quota_rate_fini(&a->rate);
    quota_rate_fini(&a->waits);
    quota_rate_fini(&a->waits_n);
    free(a);
}
void quota_accounts_fini(struct quota_accounts *as)
{
    while (!list_empty(&as->by_use))
        account_free(as, LIST_ENTRY(as->by_use.next, struct quota_account, in_use));
    map_fini(&as->map);
}

static uint64_t hash_account(uint64_t seed, enum quota_kind k, const struct quota_entity *whose)
{
    uint64_t h = hash_bytes(seed + (uint64_t)k, whose->user.p, whose->user.n);
    return hash_bytes(h, whose->client.p, whose->client.n);
}
int quota_account_home(enum quota_kind k, const struct quota_entity *whose, int shards)
{
    /* The controller decides in one go whether a request may change so much: it has these. */
    return k == QUOTA_MUTATION ? 0 : (int)(hash_account(0, k, whose) % (uint64_t)shards);
}

struct account_key {
    enum quota_kind kind;
    const struct quota_entity *whose;
};
static bool eq_account(const void *v, const void *k)
{
    const struct quota_account *a = v;
    const struct account_key *key = k;
    return a->kind == key->kind && slice_eq(a->user, key->whose->user) &&
           slice_eq(a->client, key->whose->client);
}
struct quota_account *quota_account(struct quota_accounts *as, enum quota_kind k,
                                    const struct quota_entity *whose, int64_t now_ms)
{
    const struct account_key key = {k, whose};
    uint64_t h = hash_account(as->seed, k, whose);
    struct quota_account *a = map_get(&as->map, h, &key, eq_account);
    if (!a) {
        while (!list_empty(&as->by_use)) {
            struct quota_account *old = LIST_ENTRY(as->by_use.next, struct quota_account, in_use);
            if (as->map.n < QUOTA_ACCOUNTS_MAX && now_ms - old->used_ms < QUOTA_UNUSED_MS) break;
            account_free(as, old);
        }
        a = xcalloc(1, sizeof *a);
        a->hash = h;
        a->kind = k;
        a->user = slice_own(whose->user);
        a->client = slice_own(whose->client);
        list_init(&a->in_use);
        map_put(&as->map, h, a);
    }
    a->used_ms = now_ms;
    list_remove(&a->in_use);
    list_push_back(&as->by_use, &a->in_use);
    return a;
}

int64_t quota_charge(struct quota_accounts *as, struct quota_account *a, double limit, double n,
                     int64_t now_ms)
{
    quota_rate_add(&a->rate, &as->window, n, now_ms);
    int64_t wait = quota_rate_wait_ms(&a->rate, &as->window, limit, now_ms);
    /* Time that was used comes back with the next window: longer than one, Kafka does not hold for it. */
    return a->kind == QUOTA_REQUEST ? min_i64(wait, as->window.ms) : wait;
}
int64_t quota_charge_answer(struct quota_accounts *as, struct quota_account *a, double limit, double n,
                            int64_t now_ms, bool *held)
{
    bool alone = quota_rate_sum(&a->rate, &as->window, now_ms) < 1;
    int64_t wait = quota_charge(as, a, limit, n, now_ms);
    *held = wait > 0 && !alone;
    if (*held) quota_rate_add(&a->rate, &as->window, -n, now_ms);
    return wait;
}
int64_t quota_charge_mutations(struct quota_accounts *as, struct quota_account *a, double limit, double n,
                               bool strict, int64_t now_ms, bool *refused)
{
    const struct quota_window *w = &as->mutations;
    int64_t wait = strict ? quota_bucket_wait_ms(&a->bucket, w, limit, now_ms) : 0;
    *refused = wait > 0;
    if (*refused) return wait;
    quota_rate_add(&a->rate, w, n, now_ms);
    quota_bucket_take(&a->bucket, w, limit, n, now_ms);
    return strict ? 0 : quota_bucket_wait_ms(&a->bucket, w, limit, now_ms);
}

void quota_note_wait(struct quota_account *a, int64_t ms, int64_t now_ms)
{
    quota_rate_add(&a->waits, &metrics_window, (double)ms, now_ms);
    quota_rate_add(&a->waits_n, &metrics_window, 1, now_ms);
}
double quota_mean_wait(struct quota_account *a, int64_t now_ms)
{
    return quota_rate_sum(&a->waits, &metrics_window, now_ms) /
           quota_rate_sum(&a->waits_n, &metrics_window, now_ms);
}
