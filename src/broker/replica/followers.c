/* The source of the fetchers that copy from leaders in this cluster, and which fetcher has which partition.
 *
 * Each leader has two fetchers: one for partitions that came or changed in the last seconds, and one for all
 * others, which waits longer at the leader while nothing is written. A fetch passes over all its partitions
 * there and here, so that thousands of idle ones would cost a good part of a core.
 *
 *   followers_changed -> fresh --CALM_AFTER_MS--> settled --followers_changed--> fresh
 *
 * Invariants
 * 1. A partition is followed exactly while its role is PART_FOLLOWER, and by a fetcher for its leader. */
#include "replica/followers.h"
#include "replica/fetcher.h"
#include "replica/nodes.h"
#include "replica/throttle.h"
#include "tiered/event.h"

#include <stdlib.h>

#define CALM_AFTER_MS 5000

/* A node that leads, or has led, partitions of this shard. */
struct leader {
    struct list link; /* followers.leaders */
    struct fetcher fresh, settled;
};
struct followers {
    struct list leaders;
};

/* Partitions of coordinators and of tiered storage's events stay: their leaders must hear of their followers
 * every second, or decide nothing. */
static bool is_settled(const struct follow *x)
{
    return os_mono_ns(x->fetcher->b->shard->os) - x->changed_ns >= (int64_t)CALM_AFTER_MS * 1000000 &&
           fetcher_caught_up(x) && !topic_is_internal(slice_cstr(x->part->topic)) &&
           strcmp(x->part->topic, TIERED_TOPIC) != 0;
}

static void request_begin(const struct fetcher *f, struct kp_fetch_request *q)
{
    const struct broker *b = f->b;
#ifdef MOLDAU_VERIFY
    LIST_FOREACH(l, &f->parts)
    {
        const struct part *p = LIST_ENTRY(l, struct follow, link)->part;
        VERIFY(p->role == PART_FOLLOWER && p->leader == f->node); /* 1 */
    }
#endif
    q->replica_id = b->node->id;
    q->replica_state.replica_id = b->node->id;
    q->replica_state.replica_epoch = b->node->broker_epoch;
    q->max_wait_ms = (int32_t)conf_i64(&b->conf, CONF_REPLICA_FETCH_WAIT_MAX_MS);
    q->min_bytes = (int32_t)conf_i64(&b->conf, CONF_REPLICA_FETCH_MIN_BYTES);
    q->max_bytes = (int32_t)conf_i64(&b->conf, CONF_REPLICA_FETCH_RESPONSE_MAX_BYTES);
}

static bool replica_throttled(const struct fetcher *f, const struct part *p, int64_t *until_ns)
{
    return throttle_holds(f->b, p, THROTTLE_FOLLOWER, until_ns);
}

static int64_t replica_throttled_max(const struct fetcher *f)
{
    return throttle_parts_per_fetch(f->b);
}

static void replica_received(const struct fetcher *f, const struct part *p, int64_t bytes)
{
    throttle_count(f->b, p, THROTTLE_FOLLOWER, bytes);
}

/* ---- partitions that changed lately, on a connection of their own ---- */
static struct client *fresh_client(const struct fetcher *f)
{
    return nodes_fresh_client(f->b);
}

/* The first settled partition starts the other fetcher, which from then on takes them over by itself. */
static void fresh_begin(struct fetcher *f, struct kp_fetch_request *q)
{
    LIST_FOREACH(l, &f->parts)
    {
        if (!is_settled(LIST_ENTRY(l, struct follow, link))) continue;
        fetcher_wake(&CONTAINER_OF(f, struct leader, fresh)->settled);
        break;
    }
    request_begin(f, q);
}

static int64_t fresh_wait_ms(const struct fetcher *f)
{
    return conf_i64(&f->b->conf, CONF_REPLICA_FETCH_WAIT_MAX_MS);
}

static const struct fetch_source fresh_source = {fresh_client,      fresh_begin,           fresh_wait_ms,
                                                 replica_throttled, replica_throttled_max, replica_received};

/* ---- all others ---- */
static struct client *settled_client(const struct fetcher *f)
{
    return nodes_client(f->b);
}

/* Partitions move only now: during this fetcher's long wait, nobody would fetch them. */
static void settled_begin(struct fetcher *f, struct kp_fetch_request *q)
{
    LIST_FOREACH(l, &CONTAINER_OF(f, struct leader, settled)->fresh.parts)
    {
        struct follow *x = LIST_ENTRY(l, struct follow, link);
        if (is_settled(x)) fetcher_adopt(f, x);
    }
    request_begin(f, q);
}

static int64_t settled_wait_ms(const struct fetcher *f)
{
    const struct conf *c = &f->b->conf;
    int64_t wait = conf_i64(c, CONF_REPLICA_FETCH_WAIT_MAX_MS);
    if (conf_source(c, CONF_REPLICA_FETCH_WAIT_MAX_MS) != CONF_SOURCE_DEFAULT) return wait;
    return max_i64(
        wait,
        min_i64(conf_i64(c, CONF_BROKER_SESSION_TIMEOUT_MS), conf_ms(c, CONF_REPLICA_LAG_TIME_MAX_MS)) / 4);
}

static const struct fetch_source settled_source = {settled_client,        settled_begin,
                                                   settled_wait_ms,       replica_throttled,
                                                   replica_throttled_max, replica_received};

/* ---- which partitions are followed ---- */
static struct leader *leader_of(struct broker *b, int32_t node)
{
    if (!b->followers) {
        b->followers = xcalloc(1, sizeof *b->followers);
        list_init(&b->followers->leaders);
    }
    LIST_FOREACH(l, &b->followers->leaders)
    {
        struct leader *known = LIST_ENTRY(l, struct leader, link);
        if (known->fresh.node == node) return known;
    }
    struct leader *leader = xcalloc(1, sizeof *leader);
    fetcher_init(&leader->fresh, b, node, &fresh_source);
    fetcher_init(&leader->settled, b, node, &settled_source);
    list_push_back(&b->followers->leaders, &leader->link);
    return leader;
}

void followers_gone(struct part *p)
{
    fetcher_unfollow(p);
}

void followers_changed(struct broker *b, struct part *p)
{
    bool follows = p->role == PART_FOLLOWER;
    if (p->follow && (!follows || p->follow->fetcher->node != p->leader)) fetcher_unfollow(p);
    if (follows) fetcher_follow(&leader_of(b, p->leader)->fresh, p);
}

void followers_free(struct broker *b)
{
    struct list *l;
    if (!b->followers) return;
    while ((l = list_pop_front(&b->followers->leaders)) != NULL) {
        struct leader *leader = LIST_ENTRY(l, struct leader, link);
        fetcher_fini(&leader->fresh);
        fetcher_fini(&leader->settled);
        free(leader);
    }
    free(b->followers);
    b->followers = NULL;
}
