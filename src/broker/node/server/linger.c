#include "server/linger.h"
#include "broker/broker.h"

#define QUIET_NS 200000000 /* twice the clients' default retry.backoff.ms */
#define LINGER_NS_MAX 1000000000

static void decide(struct os_msg *m, void *owner)
{
    struct linger *l = CONTAINER_OF(m, struct linger, round);
    struct shard *s = owner;
    int64_t wait_ns = min_i64(l->produced_ns + QUIET_NS, l->deadline_ns) - os_mono_ns(s->os);
    if (l->produced_ns && wait_ns > 0) timer_set_ms(s, &l->timer, wait_ns / 1000000 + 1);
    else l->done(l);
}

static void collect(struct os_msg *m, void *owner)
{
    struct linger *l = CONTAINER_OF(m, struct linger, round);
    struct shard *s = owner;
    const struct broker *b = s->broker;
    l->produced_ns = max_i64(l->produced_ns, b->producing ? os_mono_ns(s->os) : b->produced_ns);
    int next = (s->id + 1) % s->n;
    if (next == 0) m->run = decide;
    shard_send(s, next, m);
}

static void begin_round(struct timer *t, struct shard *s)
{
    struct linger *l = CONTAINER_OF(t, struct linger, timer);
    l->round.run = collect;
    shard_send(s, 0, &l->round);
}

void linger_begin(struct linger *l, struct shard *s, void (*done)(struct linger *l))
{
    l->timer.fire = begin_round;
    l->deadline_ns = os_mono_ns(s->os) + LINGER_NS_MAX;
    l->done = done;
    begin_round(&l->timer, s);
}
