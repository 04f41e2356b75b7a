#include "metrics/activity.h"
#include "base/hash.h"

#include <stdlib.h>

#define EVICTION_CANDIDATES 8
#define REQUEST_WEIGHT 100 /* in bytes */

struct client_key {
    struct slice user, client_id;
};

static bool client_has_key(const void *value, const void *key)
{
    const struct activity_client *c = value;
    const struct client_key *k = key;
    return slice_eq(c->user, k->user) && slice_eq(c->client_id, k->client_id);
}

/* Frees the slot of the lightest among a few clients. The others lose half of their weight, so that past
 * traffic does not hold a slot forever. */
static uint32_t client_evict(struct activity *a)
{
    struct activity_client *lightest = a->slots[a->hand];
    for (int i = 0; i < EVICTION_CANDIDATES; i++) {
        struct activity_client *c = a->slots[a->hand];
        a->hand = (a->hand + 1) % a->n;
        c->weight /= 2;
        if (c->weight < lightest->weight) lightest = c;
    }
    uint32_t slot = lightest->slot;
    map_del(&a->by_name, lightest->hash, &(struct client_key){lightest->user, lightest->client_id},
            client_has_key);
    free(lightest);
    return slot;
}

static struct activity_client *client_new_in(struct activity *a, const struct client_key *k, uint64_t hash)
{
    struct activity_client *c = xcalloc(1, sizeof *c + k->user.n + k->client_id.n);
    if (!a->slots) a->slots = xcalloc(ACTIVITY_CLIENTS_MAX, sizeof(struct activity_client *));
    c->slot = a->n < ACTIVITY_CLIENTS_MAX ? a->n++ : client_evict(a);
    c->serial = ++a->serial;
    c->hash = hash;
    memcpy(c->names, k->user.p, k->user.n);
    memcpy(c->names + k->user.n, k->client_id.p, k->client_id.n);
    c->user = slice_of(c->names, k->user.n);
    c->client_id = slice_of(c->names + k->user.n, k->client_id.n);
    a->slots[c->slot] = c;
    map_put(&a->by_name, hash, c);
    return c;
}

static struct slice name_cut(struct slice name)
{
    return name.n ? slice_of(name.p, min_size(name.n, ACTIVITY_NAME_BYTES)) : slice_of("", 0);
}

struct activity_ref activity_request(struct activity *a, const char *principal, struct slice client_id)
{
    const char *colon = strchr(principal, ':');
    const struct client_key k = {name_cut(slice_cstr(colon ? colon + 1 : principal)), name_cut(client_id)};
    uint64_t hash = hash_bytes(hash_bytes(a->seed, k.user.p, k.user.n), k.client_id.p, k.client_id.n);
    struct activity_client *c = map_get(&a->by_name, hash, &k, client_has_key);
    if (!c) c = client_new_in(a, &k, hash);
    c->weight += REQUEST_WEIGHT;
    c->counts.requests++;
    a->total.requests++;
    return (struct activity_ref){c->slot, c->serial};
}

static void counts_add(struct activity_counts *to, int64_t records_in, int64_t bytes_in, int64_t bytes_out)
{
    to->records_in += records_in;
    to->bytes_in += bytes_in;
    to->bytes_out += bytes_out;
}

void activity_add(struct activity *a, struct activity_ref ref, int64_t records_in, int64_t bytes_in,
                  int64_t bytes_out)
{
    counts_add(&a->total, records_in, bytes_in, bytes_out);
    if (!ref.serial || a->slots[ref.slot]->serial != ref.serial) return;
    counts_add(&a->slots[ref.slot]->counts, records_in, bytes_in, bytes_out);
    a->slots[ref.slot]->weight += bytes_in + bytes_out;
}

void activity_fini(struct activity *a)
{
    for (uint32_t i = 0; i < a->n; i++) free(a->slots[i]);
    free(a->slots);
    map_fini(&a->by_name);
}
