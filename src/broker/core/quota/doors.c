/* A visitor (an address) is kept while it has connections, a limit of its own, or came so lately that its
 * rate matters. */
#include "quota/doors.h"
#include "base/hash.h"

#include <stdlib.h>

#define IDLE_MAX 100000
#define PROVISIONAL_MAX 256

struct visitor {
    struct ip ip;
    struct list in_idle;
    int64_t n, came_ms;
    double limit; /* of its own; 0: the default */
    struct quota_rate rate;
    /* On any listener, and on those that nodes use: a client's typing errors must not lock out the node on
     * its machine. */
    struct quota_bucket refusals, node_refusals;
};

void doors_init(struct doors *d, struct quota_window w, uint64_t seed)
{
    const struct door_limits any = {DOOR_ANY, DOOR_ANY};
    *d = (struct doors){.window = w, .limits = any, .each_ip = DOOR_ANY, .seed = seed};
    map_init(&d->by_ip);
    list_init(&d->idle);
}
static bool eq_visitor(const void *v, const void *k)
{
    return ip_eq(&((const struct visitor *)v)->ip, k);
}
static uint64_t hash_ip(const struct doors *d, const struct ip *ip)
{
    return hash_bytes(d->seed, ip->b, sizeof ip->b);
}
static void visitor_free(struct visitor *v)
{
    list_remove(&v->in_idle);
    quota_rate_fini(&v->rate);
    free(v);
}
void doors_fini(struct doors *d)
{
    MAP_FOREACH(it, struct visitor, v, &d->by_ip)
    visitor_free(v);
    map_fini(&d->by_ip);
    quota_rate_fini(&d->rate);
    free(d->exceptions);
    free(d->nodes);
}
void door_fini(struct door *o)
{
    quota_rate_fini(&o->rate);
}

static void forget(struct doors *d, struct visitor *v)
{
    (void)map_del(&d->by_ip, hash_ip(d, &v->ip), &v->ip, eq_visitor);
    visitor_free(v);
}
static struct visitor *visitor(struct doors *d, const struct ip *ip)
{
    uint64_t h = hash_ip(d, ip);
    struct visitor *v = map_get(&d->by_ip, h, ip, eq_visitor);
    if (v) return v;
    v = xcalloc(1, sizeof *v);
    v->ip = *ip;
    list_init(&v->in_idle);
    map_put(&d->by_ip, h, v);
    return v;
}
/* It has no connection: it may be forgotten, in its turn. */
static void rest(struct doors *d, struct visitor *v, int64_t now_ms)
{
    if (v->n || v->limit != 0) return;
    list_remove(&v->in_idle);
    list_push_back(&d->idle, &v->in_idle);
    while (!list_empty(&d->idle)) {
        struct visitor *old = LIST_ENTRY(d->idle.next, struct visitor, in_idle);
        bool matters = (d->ip_rate != 0 || old->refusals.used) &&
                       now_ms - old->came_ms < d->window.samples * d->window.ms;
        if (matters && d->by_ip.n <= IDLE_MAX) return;
        forget(d, old);
    }
}

void doors_limit_ip(struct doors *d, const struct ip *ip, double rate)
{
    if (!ip) {
        d->ip_rate = rate;
        return;
    }
    struct visitor *v = visitor(d, ip);
    v->limit = rate;
    list_remove(&v->in_idle);
    rest(d, v, v->came_ms);
}

/* ---- coming and going ---- */
static bool door_is_full(const struct doors *d, const struct door *o)
{
    return o->n >= o->limits.most || (!o->guarded && d->n >= d->limits.most);
}
bool doors_room(const struct doors *d, const struct door *o)
{
    return o->users != DOOR_CLIENTS || !door_is_full(d, o);
}
bool doors_may_be_node(const struct doors *d, const struct door *o, const struct ip *ip)
{
    for (int i = 0; i < d->nodes_n && o->users == DOOR_BROKERS; i++)
        if (ip_eq(&d->nodes[i].ip, ip)) return true;
    return o->users == DOOR_ANY_NODE;
}
/* Counts one more; the wait is never longer than a window. */
static int64_t count(struct doors *d, struct quota_rate *r, double limit, int64_t now_ms)
{
    if (limit >= DOOR_ANY) return 0;
    quota_rate_add(r, &d->window, 1, now_ms);
    return min_i64(quota_rate_wait_ms(r, &d->window, limit, now_ms), d->window.ms);
}
static void uncount(struct doors *d, struct quota_rate *r, double limit, int64_t now_ms)
{
    if (limit < DOOR_ANY) quota_rate_add(r, &d->window, -1, now_ms);
}
static int64_t most_of(const struct doors *d, const struct ip *ip)
{
    for (int i = 0; i < d->exceptions_n; i++)
        if (ip_eq(&d->exceptions[i].ip, ip)) return d->exceptions[i].n;
    return d->each_ip;
}

enum door_answer doors_enter(struct doors *d, struct door *o, const struct ip *ip, int64_t now_ms,
                             int64_t *wait_ms, int64_t *pause_ms)
{
    struct visitor *v = visitor(d, ip);
    double rate = v->limit != 0 ? v->limit : d->ip_rate;
    *pause_ms = 0;
    struct quota_bucket *refusals = doors_may_be_node(d, o, ip) ? &v->node_refusals : &v->refusals;
    *wait_ms = d->refused_rate != 0 && refusals->used
                   ? quota_bucket_wait_ms(refusals, &d->window, d->refused_rate, now_ms)
                   : 0;
    if (*wait_ms) {
        rest(d, v, now_ms);
        return DOOR_SUSPECT;
    }
    *pause_ms = count(d, &o->rate, o->limits.rate, now_ms);
    if (!o->guarded) *pause_ms = max_i64(*pause_ms, count(d, &d->rate, d->limits.rate, now_ms));
    *wait_ms = rate != 0 ? count(d, &v->rate, rate, now_ms) : 0;
    v->came_ms = now_ms;
    enum door_answer a = *wait_ms ? DOOR_HASTY : v->n >= most_of(d, ip) ? DOOR_CROWDED : DOOR_IN;
    if (o->users != DOOR_CLIENTS) {
        if (a == DOOR_IN && (*pause_ms || d->nodes_only || door_is_full(d, o))) {
            a = *pause_ms ? DOOR_BUSY : DOOR_FULL;
            *wait_ms = *pause_ms ? *pause_ms : d->window.ms;
        }
        *pause_ms = 0;
    }
    if (a != DOOR_IN) {
        if (*wait_ms) { /* it was not let in, and does not count as that */
            if (rate != 0) uncount(d, &v->rate, rate, now_ms);
            uncount(d, &o->rate, o->limits.rate, now_ms);
            if (!o->guarded) uncount(d, &d->rate, d->limits.rate, now_ms);
        }
        rest(d, v, now_ms);
        if (d->provisional_n >= PROVISIONAL_MAX || !doors_may_be_node(d, o, ip)) return a;
        d->provisional_n++;
        return DOOR_PROVISIONAL;
    }
    list_remove(&v->in_idle);
    v->n++;
    o->n++;
    d->n++;
    return DOOR_IN;
}
void doors_refused(struct doors *d, const struct door *o, const struct ip *ip, int64_t now_ms)
{
    if (d->refused_rate == 0) return;
    struct visitor *v = visitor(d, ip);
    quota_bucket_take(&v->refusals, &d->window, d->refused_rate, 1, now_ms);
    if (o->users != DOOR_CLIENTS)
        quota_bucket_take(&v->node_refusals, &d->window, d->refused_rate, 1, now_ms);
    v->came_ms = now_ms;
    rest(d, v, now_ms);
}
void doors_leave(struct doors *d, struct door *o, const struct ip *ip, int64_t now_ms)
{
    struct visitor *v = visitor(d, ip);
    ASSERT(v->n > 0 && o->n > 0 && d->n > 0);
    v->n--;
    o->n--;
    d->n--;
    rest(d, v, now_ms);
}
