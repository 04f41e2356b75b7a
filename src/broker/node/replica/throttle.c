#include "replica/throttle.h"
#include "ctl/ids.h"

#include <stdio.h>
#include <stdlib.h>

#define FOLLOWER_CREDIT_NS 50e6        /* unused time that a follower may make up for */
#define FETCHES_PER_S 50               /* over which a throttled rate is spread, at least */
#define REPAIR_BYTES_PER_S (100 << 20) /* unless a rate is set */
#define DEBT_NS_LIMIT 1e15             /* against overflow */

/* Whether "PARTITION:BROKER,..." or "*" names this node's replica. */
static bool names(struct slice list, int32_t partition, int32_t node)
{
    char pair[32];
    int n = snprintf(pair, sizeof pair, "%d:%d", partition, node);
    if (slice_eq_cstr(list, "*")) return true;
    for (size_t at = 0; at < list.n;) {
        const uint8_t *end = memchr(list.p + at, ',', list.n - at);
        size_t to = end ? (size_t)(end - list.p) : list.n;
        while (at < to && list.p[at] == ' ') at++;
        if (slice_eq(slice_of(list.p + at, to - at), slice_of(pair, (size_t)n))) return true;
        at = to + 1;
    }
    return false;
}

/* Returns whether moldau.reassignment.rate applies to p. */
static bool is_reassigned(const struct broker *b, const struct part *p)
{
    if (!conf_i64(&b->conf, CONF_MOLDAU_REASSIGNMENT_RATE)) return false;
    const struct image_topic *t = image_topic_by_id(&b->image, p->topic_id);
    return t && p->index < t->parts_n &&
           ids_have(ids_of(t->parts[p->index].adding, t->parts[p->index].adding_n), b->node->id);
}

/* Only what the leader had when the repair began is paced, so that the copy can catch up with any producer.
 */
static bool is_repaired(const struct part *p)
{
    return p->old_files && !p->caught_up && (!p->repair_end || log_end_offset(p->log) < p->repair_end);
}

void throttle_configure(struct broker *b, struct part *p)
{
    p->throttled[THROTTLE_LEADER] = names(p->cfg.leader_throttled_replicas, p->index, b->node->id);
    p->throttled[THROTTLE_FOLLOWER] = names(p->cfg.follower_throttled_replicas, p->index, b->node->id) ||
                                      is_reassigned(b, p) || is_repaired(p);
}

bool throttle_holds(const struct broker *b, const struct part *p, enum throttle_side side, int64_t *until_ns)
{
    *until_ns = b->throttles[side].until_ns;
    return p->throttled[side] && *until_ns > os_mono_ns(b->shard->os);
}

static int64_t rate_of(const struct broker *b, enum throttle_side side, bool repairs)
{
    int64_t rate = conf_i64(&b->conf, side == THROTTLE_LEADER ? CONF_LEADER_REPLICATION_THROTTLED_RATE
                                                              : CONF_FOLLOWER_REPLICATION_THROTTLED_RATE);
    int64_t own = conf_i64(&b->conf, CONF_MOLDAU_REASSIGNMENT_RATE);
    if (!own && repairs) own = REPAIR_BYTES_PER_S;
    return side == THROTTLE_FOLLOWER && rate == INT64_MAX && own ? own : max_i64(rate, 1);
}

int64_t throttle_parts_per_fetch(const struct broker *b)
{
    int64_t part_bytes = max_i64(conf_i64(&b->conf, CONF_REPLICA_FETCH_MAX_BYTES), 1);
    return max_i64(rate_of(b, THROTTLE_FOLLOWER, true) / FETCHES_PER_S / part_bytes, 1);
}

void throttle_changed(struct broker *b)
{
    for (int i = 0; i < THROTTLE_SIDES_N; i++) b->throttles[i].until_ns = b->throttles[i].paid_ns = 0;
}

/* ---- counting ---- */
struct message {
    struct os_msg msg;
    enum throttle_side side;
    bool repairs;
    int64_t bytes, until_ns;
};

static void used_up(struct os_msg *m, void *owner)
{
    struct message *x = CONTAINER_OF(m, struct message, msg);
    struct shard *s = owner;
    s->broker->throttles[x->side].until_ns = x->until_ns;
    free(x);
}

static void tell_all(struct broker *zero, enum throttle_side side, int64_t until_ns)
{
    for (int i = 0; i < zero->shard->n; i++) {
        struct message *x = xcalloc(1, sizeof *x);
        x->side = side;
        x->until_ns = until_ns;
        x->msg.run = used_up;
        shard_send(zero->shard, i, &x->msg);
    }
}

/* Paces the copies: each byte pays for its time, so that no burst delays the records of producers. */
static void count(struct os_msg *m, void *owner)
{
    struct message *x = CONTAINER_OF(m, struct message, msg);
    struct broker *b = ((struct shard *)owner)->broker;
    struct throttle *t = &b->throttles[x->side];
    int64_t now_ns = os_mono_ns(b->shard->os);
    double window_ns = (double)conf_i64(&b->conf, CONF_REPLICATION_QUOTA_WINDOW_SIZE_SECONDS) * 1e9;
    double debt_ns_max = window_ns * (double)conf_i64(&b->conf, CONF_REPLICATION_QUOTA_WINDOW_NUM);
    /* A fetch that the leader holds back waits for its whole time, so the leader saves up more. */
    double credit_ns = x->side == THROTTLE_LEADER ? window_ns : FOLLOWER_CREDIT_NS;
    double debt_ns = (double)(t->paid_ns - now_ns);
    if (debt_ns < -credit_ns) debt_ns = -credit_ns;
    debt_ns += (double)x->bytes * 1e9 / (double)rate_of(b, x->side, x->repairs);
    if (debt_ns > debt_ns_max) debt_ns = debt_ns_max;
    t->paid_ns = now_ns + (int64_t)(debt_ns < DEBT_NS_LIMIT ? debt_ns : DEBT_NS_LIMIT);
    if (t->paid_ns > now_ns) tell_all(b, x->side, t->paid_ns);
    free(x);
}

void throttle_count(struct broker *b, const struct part *p, enum throttle_side side, int64_t bytes)
{
    if (!p->throttled[side] || !bytes) return;
    struct message *x = xcalloc(1, sizeof *x);
    x->side = side;
    x->repairs = is_repaired(p);
    x->bytes = bytes;
    x->msg.run = count;
    /* The next fetch leaves before shard 0 has counted this one, and has named the real end of the pause. */
    if (side == THROTTLE_FOLLOWER &&
        (double)bytes * 1e9 / (double)rate_of(b, side, x->repairs) > 2 * FOLLOWER_CREDIT_NS)
        b->throttles[side].until_ns =
            max_i64(b->throttles[side].until_ns, os_mono_ns(b->shard->os) + (int64_t)FOLLOWER_CREDIT_NS);
    shard_send(b->shard, 0, &x->msg);
}
