/* A consumer that polls some partitions of TOPIC with one fetch session (KIP-227), over two connections in
 * turn, and waits long for little. Its connections break while they wait. A session that was answered for is
 * there for the next poll, whichever connection that takes. At times it does without a session.
 *
 * It looks into the broker to check that no response is older than its request, and that no poll goes on
 * waiting while there are records for it. */
#include "work_int.h"
#include "kp/fetch.h"
#include "server/life.h"

#define CONNS 2
#define LONG_WAIT_MS 20000
#define OVERSLEPT_S 8

static struct {
    struct probe clients[CONNS];
    int at; /* the one that polls */
    int32_t id, epoch;
    bool sure;            /* the broker must have it */
    uint64_t life, asked; /* of the machine, when it was made and when the poll was sent */
    int64_t offset[PARTITIONS];
    int64_t told[PARTITIONS]; /* the offset that the session knows; -1: none */
    bool sessionless;
    unsigned paused;             /* a bit for each partition */
    int64_t at_poll[PARTITIONS]; /* the broker's high watermark when the poll was sent */
    int64_t heard[PARTITIONS];   /* and in the last response that named it; INT64_MAX: that had an error */
    uint64_t polls;
    int overslept_s;
} poller;

/* Returns -1 unless the broker that was polled serves the partition, and the poll wants it. */
static int64_t high_watermark_now(int index)
{
    const struct machine *m = run.machine;
    if (!m->run || m->ended || m->life != poller.asked || poller.paused >> index & 1) return -1;
    for (int k = 0; k < m->loops_n; k++) {
        MAP_FOREACH(it, const struct part, p, &m->run->brokers[k].parts.map)
        {
            if (p->index == index && strcmp(p->topic, TOPIC) == 0) return p->high_watermark;
        }
    }
    return -1;
}

static void check_awake(void *arg, uint64_t poll)
{
    const struct probe *c = arg;
    bool records = false;
    if (poll != poller.polls || !c->busy) return;
    for (int p = 0; p < PARTITIONS; p++) records |= !struck(p) && high_watermark_now(p) > poller.offset[p];
    /* A quota mutes the connection, and a probe that backs off has not sent its request yet. */
    bool due = records && !run.machine->run->brokers[0].net.metered && !probe_backoff_ns;
    poller.overslept_s = due ? poller.overslept_s + 1 : 0;
    if (poller.overslept_s > OVERSLEPT_S)
        world_fail("a fetch waits although it has had records for %d s", OVERSLEPT_S);
    world_at(world.now_ns + SIM_S, check_awake, arg, poll);
}

static void check_fresh(void)
{
    for (int p = 0; p < PARTITIONS && run.machine->life == poller.asked; p++)
        if (poller.heard[p] < poller.at_poll[p])
            world_fail(
                "partition %d: a fetch leaves the high watermark at %lld, but it was %lld before the request",
                p, (long long)poller.heard[p], (long long)poller.at_poll[p]);
}

static void poll_go(void *arg, uint64_t tag);
static void poll_soon(int64_t ns)
{
    if (!run.quiet) world_at(world.now_ns + ns * run.pace, poll_go, NULL, 0);
}

static void begin_anew(void)
{
    poller.epoch = 0;
    poller.sure = false;
    for (int p = 0; p < PARTITIONS; p++) poller.told[p] = poller.heard[p] = -1;
}

static void take(const struct kp_fetch_response_partition_data *d)
{
    int p = d->partition_index;
    if (p < 0 || p >= PARTITIONS || poller.paused >> p & 1) {
        world_fail("a session's answer names partition %d", p);
        return;
    }
    poller.heard[p] = d->error_code ? INT64_MAX : d->high_watermark;
    if (d->error_code == KERR_OFFSET_OUT_OF_RANGE) poller.offset[p] = 0;
    else if (d->error_code && !may_retry(d->error_code))
        world_fail("Fetch with a session, partition %d: error %d", p, d->error_code);
    else if (!d->error_code) poller.offset[p] = d->high_watermark;
}

static void polled(struct probe *c, const void *resp)
{
    (void)c;
    const struct kp_fetch_response *f = resp;
    bool there = poller.sure && poller.life == run.machine->life;
    poller.at = (int)world_below(CONNS);
    if (!f) begin_anew();
    else if (f->error_code) {
        if (f->error_code != KERR_FETCH_SESSION_ID_NOT_FOUND &&
            f->error_code != KERR_INVALID_FETCH_SESSION_EPOCH)
            world_fail("Fetch with a session: error %d", f->error_code);
        if (there) world_fail("the broker does not know a session that it answered for: %d", f->error_code);
        begin_anew();
    } else {
        if (poller.epoch == 0) poller.id = f->session_id;
        else if (poller.id != f->session_id) world_fail("session %d answers as %d", poller.id, f->session_id);
        poller.epoch++;
        poller.sure = poller.id != 0;
        poller.life = poller.asked;
        for (int32_t t = 0; t < f->responses_n; t++)
            for (int32_t i = 0; i < f->responses[t].partitions_n; i++) take(&f->responses[t].partitions[i]);
        check_fresh();
        if (!poller.id) begin_anew();
    }
    /* A run of weeks polls as often as one of minutes, and its waits are short beside its pauses. */
    poll_soon((int64_t)world_below(f && !f->error_code && run.pace == 1 ? 2 * SIM_MS : 100 * SIM_MS));
}

static void cut(void *arg, uint64_t tag)
{
    struct probe *c = arg;
    if (c->busy && (uint64_t)c->correlation == tag) probe_drop(c);
}

static void vary(void)
{
    if (world_below(20) == 0)
        poller.paused = world_below(3) ? (unsigned)world_below((1u << PARTITIONS) - 1) : 0;
    if (world_below(poller.sessionless ? 50 : 200) != 0) return;
    poller.sessionless = !poller.sessionless;
    begin_anew();
}

static void poll_go(void *arg, uint64_t tag)
{
    (void)arg;
    (void)tag;
    struct probe *c = &poller.clients[poller.at];
    struct kp_fetch_request q;
    struct kp_fetch_request_topic t = {.topic = slice_cstr(TOPIC)};
    struct kp_fetch_request_partition parts[PARTITIONS];
    int32_t dropped[PARTITIONS];
    struct kp_fetch_request_forgotten_topic forgotten = {.topic = t.topic, .partitions = dropped};
    if (c->busy || world.failed || run.quiet) return;
    poller.asked = run.machine->life;
    if (!run.topic_made) {
        poll_soon(100 * SIM_MS);
        return;
    }
    vary();
    kp_fetch_request_init(&q);
    q.replica_id = -1;
    q.max_wait_ms = (int32_t)world_below(world_below(4) ? 60 : 2000);
    q.min_bytes = world_below(2) ? 1 : 1 << 20;
    if (q.min_bytes == 1 && world_below(2)) q.max_wait_ms = LONG_WAIT_MS;
    q.max_bytes = world_below(4) ? 1 << 20 : 1000;
    q.session_id = poller.epoch ? poller.id : 0;
    q.session_epoch = poller.sessionless ? -1 : poller.epoch;
    for (int i = 0, first = (int)world_below(PARTITIONS); i < PARTITIONS; i++) {
        int p = (first + i) % PARTITIONS;
        poller.at_poll[p] = high_watermark_now(p);
        if (poller.paused >> p & 1) {
            if (poller.told[p] >= 0) dropped[forgotten.partitions_n++] = p;
            poller.told[p] = poller.heard[p] = -1;
            continue;
        }
        if (poller.epoch && poller.told[p] == poller.offset[p]) continue;
        parts[t.partitions_n++] = (struct kp_fetch_request_partition){.partition = p,
                                                                      .current_leader_epoch = -1,
                                                                      .fetch_offset = poller.offset[p],
                                                                      .last_fetched_epoch = -1,
                                                                      .log_start_offset = -1,
                                                                      .partition_max_bytes = 1 << 20};
        poller.told[p] = poller.offset[p];
    }
    t.partitions = parts;
    q.topics = &t;
    q.topics_n = t.partitions_n > 0;
    q.forgotten_topics_data = &forgotten;
    q.forgotten_topics_data_n = forgotten.partitions_n > 0;
    poller.polls++;
    poller.overslept_s = 0;
    probe_call(c, 1, 12, &q, polled);
    if (q.max_wait_ms == LONG_WAIT_MS) world_at(world.now_ns + SIM_S, check_awake, c, poller.polls);
    if (world_below(20) == 0)
        world_at(world.now_ns + (int64_t)world_below((uint64_t)q.max_wait_ms + 1) * SIM_MS, cut, c,
                 (uint64_t)c->correlation);
}

void session_start(void)
{
    for (int i = 0; i < CONNS; i++) probe_init(&poller.clients[i], run.machine, NULL);
    begin_anew();
    poll_soon(2 * SIM_S);
}
