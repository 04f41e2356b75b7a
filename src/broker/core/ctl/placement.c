/* Each rack has two rings of brokers, those that live and those that are fenced. A partition takes from rack
 * after rack, and within a rack the next one of its ring; every partition begins one rack and one place in
 * each ring further than the one before. When as many partitions are placed as brokers live, the order has
 * come around, and the rings are shuffled so that the same brokers do not meet in every partition.
 * Unlike in Kafka, they are also shuffled before the first. Otherwise a broker would have the same first
 * follower in all small topics, which would inherit all of its leaders.
 *
 * Source: KIP-36, KIP-631, and what Apache Kafka 4.4 does. */
#include "ctl/placement.h"

#include <stdlib.h>

struct ring {
    int32_t *ids;
    int32_t n;
    int32_t start; /* where this turn began */
    int32_t taken; /* in this turn */
};
struct placement_rack {
    struct slice name;
    struct ring live, fenced;
};

static bool is_cordoned(const struct image_broker *b, struct uuid dir)
{
    for (int k = 0; b && k < b->cordoned_n; k++)
        if (uuid_eq(dir, b->cordoned[k])) return true;
    return false;
}

/* A failing directory is the last choice, a cordoned one the last but one, and otherwise the fullest. */
static int64_t dir_cost(const struct image_broker *b, const struct ctl_dir *d)
{
    return (d->failing ? 2 : is_cordoned(b, d->id)) * ((int64_t)INT32_MAX + 1) + d->parts_n;
}

bool placement_has_dir(const struct image_broker *b)
{
    int left = 0;
    for (int i = 0; i < b->dirs_n; i++) left += !is_cordoned(b, b->dirs[i]);
    return left > 0 || b->dirs_n == 0; /* before directories were told, none could be cordoned */
}

bool placement_usable(const struct image_broker *b)
{
    /* shutting_down stays set until the broker registers again, but its shutdown ends when it is fenced. */
    return (b->fenced || !b->shutting_down) && placement_has_dir(b);
}

static int cmp_id(const void *a, const void *b)
{
    const struct image_broker *const *x = a, *const *y = b;
    return ((*x)->id > (*y)->id) - ((*x)->id < (*y)->id);
}

/* By rack, in it the fenced ones last, then by id. */
static int cmp_broker(const void *a, const void *b)
{
    const struct image_broker *const *x = a, *const *y = b;
    bool named = (*x)->rack.p, other = (*y)->rack.p;
    int rack = named != other ? named - other : slice_cmp((*x)->rack, (*y)->rack);
    if (rack) return rack;
    return (*x)->fenced != (*y)->fenced ? (*x)->fenced - (*y)->fenced : cmp_id(a, b);
}

/* No dice are thrown where there is no choice. */
static int32_t any_below(struct prng *prng, int32_t n)
{
    return n > 1 ? (int32_t)prng_below(prng, (uint64_t)n) : 0;
}

void placement_init(struct placement *p, const struct image *im, struct prng *prng)
{
    const struct image_broker **v = xcalloc((size_t)im->brokers_n, sizeof *v);
    *p = (struct placement){.prng = prng};
    for (int i = 0; i < im->brokers_n; i++)
        if (placement_usable(&im->brokers[i])) v[p->brokers_n++] = &im->brokers[i];
    if (p->brokers_n) qsort(v, (size_t)p->brokers_n, sizeof *v, cmp_broker);
    p->ids = xcalloc((size_t)p->brokers_n, sizeof *p->ids);
    p->racks = xcalloc((size_t)p->brokers_n, sizeof *p->racks);
    for (int32_t i = 0; i < p->brokers_n; i++) {
        struct slice rack = v[i]->rack;
        if (!i || !rack.p != !v[i - 1]->rack.p || !slice_eq(rack, v[i - 1]->rack))
            p->racks[p->racks_n++].name = rack;
        struct placement_rack *r = &p->racks[p->racks_n - 1];
        struct ring *ring = v[i]->fenced ? &r->fenced : &r->live;
        if (!ring->n) ring->ids = p->ids + i;
        p->ids[i] = v[i]->id;
        ring->n++;
        p->unfenced_n += !v[i]->fenced;
    }
    for (int32_t i = 0; i < p->racks_n; i++) {
        p->racks[i].live.start = any_below(prng, p->racks[i].live.n);
        p->racks[i].fenced.start = any_below(prng, p->racks[i].fenced.n);
    }
    p->first = any_below(prng, p->racks_n);
    free(v);
}

void placement_fini(struct placement *p)
{
    free(p->racks);
    free(p->ids);
}

int placement_check(const struct placement *p, int32_t replicas_n, struct strbuf *why)
{
    if (replicas_n <= 0)
        strbuf_printf(why, "Invalid replication factor %d: the replication factor must be positive.",
                      replicas_n);
    else if (!p->unfenced_n)
        strbuf_add_cstr(why, "All brokers are currently fenced, or have all their log directories cordoned.");
    else if (replicas_n > p->brokers_n)
        strbuf_printf(why,
                      "The target replication factor of %d cannot be reached because only %d broker(s) are "
                      "registered or some brokers have all their log directories cordoned.",
                      replicas_n, p->brokers_n);
    else return 0;
    return ERR_INVALID_REPLICATION_FACTOR;
}

/* -1: all of them have a replica of this partition. */
static int32_t ring_next(struct ring *r)
{
    return r->taken < r->n ? r->ids[(r->start + r->taken++) % r->n] : -1;
}

static void ring_turn(struct ring *r)
{
    if (!r->taken) return;
    r->start = (r->start + 1) % r->n;
    r->taken = 0;
}

static void ring_shuffle(struct ring *r, struct prng *prng)
{
    for (int32_t i = r->n; i > 1; i--) {
        int32_t k = any_below(prng, i), id = r->ids[k];
        r->ids[k] = r->ids[i - 1];
        r->ids[i - 1] = id;
    }
}

static void shuffle(struct placement *p)
{
    for (int32_t i = p->racks_n; i > 1; i--) {
        int32_t k = any_below(p->prng, i);
        struct placement_rack r = p->racks[k];
        p->racks[k] = p->racks[i - 1];
        p->racks[i - 1] = r;
    }
    for (int32_t i = 0; i < p->racks_n; i++) {
        ring_shuffle(&p->racks[i].live, p->prng);
        ring_shuffle(&p->racks[i].fenced, p->prng);
    }
    p->turn = 0;
}

void placement_next(struct placement *p, int32_t replicas_n, int32_t *out)
{
    ASSERT(p->unfenced_n > 0 && replicas_n <= p->brokers_n);
    if (p->turn % p->unfenced_n == 0 && p->unfenced_n > 1) shuffle(p);
    int32_t leads = p->first, at = p->first, n = 0;
    while ((out[0] = ring_next(&p->racks[leads].live)) < 0) leads = (leads + 1) % p->racks_n;
    for (bool skip = true; ++n < replicas_n;) {
        for (out[n] = -1; out[n] < 0; at = (at + 1) % p->racks_n) {
            if (at == leads && skip) { /* the leader's rack has had its turn in the first round */
                skip = false;
                continue;
            }
            out[n] = ring_next(&p->racks[at].live);
            if (out[n] < 0) out[n] = ring_next(&p->racks[at].fenced);
        }
    }
    for (int32_t i = 0; i < p->racks_n; i++) {
        ring_turn(&p->racks[i].live);
        ring_turn(&p->racks[i].fenced);
    }
    p->first = (p->first + 1) % p->racks_n;
    p->turn++;
}

struct uuid placement_dir(const struct image *im, struct ctl_now *now, int32_t broker)
{
    const struct image_broker *b = image_broker(im, broker);
    if (broker == ctl_own_broker(now) && now->dirs_n) {
        struct ctl_dir *dir = now->dirs;
        for (struct ctl_dir *d = now->dirs + 1; d < now->dirs + now->dirs_n; d++)
            if (dir_cost(b, d) < dir_cost(b, dir)) dir = d;
        dir->parts_n++;
        return dir->id;
    }
    if (!b) return DIR_UNASSIGNED;
    return b->dirs_n == 0 ? DIR_MIGRATING : b->dirs_n == 1 ? b->dirs[0] : DIR_UNASSIGNED;
}
