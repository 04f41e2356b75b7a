/* The clients of a cluster and what they know:
 *
 *   writers    idempotent with acks=all: every record is there once, in its order, whoever led meanwhile; and
 *              one with acks=1, whose records may go, so that logs part from each other
 *   readers    what was read once is there for good; a leader's high watermark does not go back
 *   committer  offsets of a group never go back behind what was acknowledged
 *   members    of a group that the coordinator assigns: nobody takes what another has (work_reader.c)
 *   transactions  whole or not at all, as their producer was told (work_txn.c)
 *   founder    makes topics and removes them, so that metadata changes */
#include "cluster_int.h"
#include "cluster.h"
#include "sim_int.h"
#include "work_reader.h"
#include "work_txn.h"
#include "base/i64s.h"
#include "kp/delete_topics.h"
#include "kp/fetch.h"
#include "kp/offset_commit.h"
#include "kp/offset_fetch.h"
#include "kp/init_producer_id.h"
#include "kp/produce.h"
#include "kp/update_features.h"

#include <stdio.h>
#include <stdlib.h>

#define WRITERS 4
#define READERS 3
#define BATCH_MAX 5
#define GROUP "commits"
#define VALUE_MAX 300

/* ---- what is known of LOAD ---- */
struct cell {
    uint32_t writer; /* 0: nothing known */
    uint64_t counter;
};
static struct {
    struct cell *v;
    int64_t n, cap;
} known[LOAD_PARTS];

/* Acknowledged with acks=all, or read: so it stays. */
static void learn(int p, int64_t offset, struct cell c, const char *how)
{
    if (offset >= known[p].cap) {
        int64_t cap = max_i64(offset + 1, known[p].cap * 2 + 1024);
        known[p].v = xrealloc(known[p].v, (size_t)cap * sizeof c);
        memset(known[p].v + known[p].cap, 0, (size_t)(cap - known[p].cap) * sizeof c);
        known[p].cap = cap;
    }
    struct cell *was = &known[p].v[offset];
    known[p].n = max_i64(known[p].n, offset + 1);
    if (was->writer && (was->writer != c.writer || was->counter != c.counter))
        world_fail("partition %d offset %lld: %s record %u/%llu, but it held %u/%llu", p, (long long)offset,
                   how, c.writer, (unsigned long long)c.counter, was->writer,
                   (unsigned long long)was->counter);
    *was = c;
}

/* ---- whom to ask ---- */
static struct machine *brokers[NODES_MAX];
static void call_brokers(struct caller *c, void *arg)
{
    caller_init(c, brokers, cluster.brokers_n, LOAD, arg);
}
static bool may_pass(int code)
{
    return kafka_error_retriable(code);
}

/* ---- writers ---- */
static struct writer {
    struct caller caller;
    uint32_t id;
    bool all; /* acks=all, idempotent */
    int64_t producer_id;
    int16_t epoch;
    int32_t sequence[LOAD_PARTS];
    uint64_t next[LOAD_PARTS];         /* counters */
    struct i64s abandoned[LOAD_PARTS]; /* with acks=1: the counters of requests that got no answer */
    int left;                          /* batches to write in spite of the quiet */
    bool pending;
    int partition, records;
} writers[WRITERS];
static void writer_go(void *arg, uint64_t tag);
static void writer_soon(struct writer *w, int64_t ns)
{
    world_at(world.now_ns + ns, writer_go, w, 0);
}
static int64_t pace(void)
{
    return (int64_t)world_below(world_below(10) ? 200 * SIM_MS : 5 * SIM_S);
}

static size_t make_value(uint8_t *v, struct cell c)
{
    size_t n = 12 + (size_t)(c.counter * 37 % (VALUE_MAX - 12));
    memset(v, (int)(c.counter & 0xff), n);
    store_be32(v, c.writer);
    store_be64(v + 4, c.counter);
    return n;
}
static void written(struct writer *w, int64_t base)
{
    int p = w->partition;
    for (int i = 0; w->all && base >= 0 && i < w->records; i++)
        learn(p, base + i, (struct cell){w->id, w->next[p] + (uint64_t)i}, "acknowledged");
    w->next[p] += (uint64_t)w->records;
    w->sequence[p] += w->records;
    w->pending = false;
    if (w->left > 0) w->left--;
}
static void produced(struct probe *c, const void *resp)
{
    struct writer *w = c->arg;
    const struct kp_produce_response *r = resp;
    int err = r ? r->responses[0].partition_responses[0].error_code : KERR_NETWORK_EXCEPTION;
    if (err) caller_forget(&w->caller);
    if (!err) written(w, r->responses[0].partition_responses[0].base_offset);
    else if (!may_pass(err))
        world_fail("writer %u: partition %d answered error %d to records from %llu", w->id, w->partition, err,
                   (unsigned long long)w->next[w->partition]);
    else if (!w->all) { /* whether they are there nobody knows */
        for (int i = 0; !r && i < w->records; i++)
            i64s_add(&w->abandoned[w->partition], (int64_t)w->next[w->partition] + i);
        w->next[w->partition] += (uint64_t)w->records;
        w->pending = false;
    }
    writer_soon(w, err ? (int64_t)world_below(200 * SIM_MS) : pace());
}
static void got_id(struct probe *c, const void *resp)
{
    struct writer *w = c->arg;
    const struct kp_init_producer_id_response *r = resp;
    if (r && r->error_code == 0) {
        w->producer_id = r->producer_id;
        w->epoch = r->producer_epoch;
    } else if (r && !may_pass(r->error_code)) world_fail("InitProducerId: error %d", r->error_code);
    writer_soon(w, 100 * SIM_MS);
}
static void write_batch(struct writer *w, struct probe *leader)
{
    struct batch_builder b;
    uint8_t v[VALUE_MAX];
    batch_builder_init(&b);
    if (w->all) {
        b.producer_id = w->producer_id;
        b.producer_epoch = w->epoch;
        b.base_sequence = w->sequence[w->partition];
    }
    for (int i = 0; i < w->records; i++) {
        struct cell c = {w->id, w->next[w->partition] + (uint64_t)i};
        batch_add(&b, SIM_EPOCH_MS + world.now_ns / SIM_MS, (struct slice){0}, slice_of(v, make_value(v, c)),
                  NULL, 0);
    }
    /* When all nodes lose power, a record with acks=1 can go although it has been read. */
    ask_produce(leader, LOAD, w->partition, w->all || cluster_defaults ? -1 : 1, &b, produced);
}
static void writer_go(void *arg, uint64_t tag)
{
    struct writer *w = arg;
    (void)tag;
    if (world.failed || caller_busy(&w->caller)) return;
    if (!w->pending && cluster.quiet && !w->left) return;
    if (!cluster.made) writer_soon(w, SIM_S);
    else if (w->all && w->producer_id < 0) ask_producer_id(caller_any(&w->caller), got_id);
    else {
        if (!w->pending) {
            w->pending = true;
            w->partition = (int)world_below(LOAD_PARTS);
            w->records = 1 + (int)world_below(BATCH_MAX);
        }
        struct probe *leader = caller_leader(&w->caller, w->partition, writer_go);
        if (leader) write_batch(w, leader);
    }
}

void load_misdirect(int partition, int32_t node)
{
    for (struct writer *w = writers; w < writers + WRITERS; w++)
        if (!w->pending) w->caller.leader[partition] = node;
}

/* ---- readers ---- */
struct reader {
    struct caller caller;
    int partition;
    int64_t position;
    bool last, done;           /* the last reading, which ends */
    bool stays;                /* it sends no leader epoch, as librdkafka before 2.1 */
    uint64_t due[WRITERS + 1]; /* counters */
    int32_t by, epoch;         /* who answered last */
    int64_t high_watermark;
};
static struct reader readers[READERS], last_readers[LOAD_PARTS], staying[LOAD_PARTS];
static bool txns_read;
static void reader_go(void *arg, uint64_t tag);

static void begin(struct reader *r, int partition)
{
    r->partition = partition;
    r->position = 0;
    r->high_watermark = 0;
    memset(r->due, 0, sizeof r->due);
}
/* A paused broker may handle a request of an abandoned connection after those of the next connection. */
static bool is_in_order(const struct reader *r, struct cell c)
{
    const struct writer *w = &writers[c.writer - 1];
    if (w->all) return c.counter == r->due[c.writer];
    return c.counter >= r->due[c.writer] || i64s_has(&w->abandoned[r->partition], (int64_t)c.counter);
}
static void take_record(struct reader *r, const struct record *rec)
{
    uint8_t v[VALUE_MAX];
    struct cell c = {0};
    if (rec->value.n >= 12)
        c = (struct cell){load_be32(rec->value.p), load_be64((const uint8_t *)rec->value.p + 4)};
    if (rec->offset != r->position)
        world_fail("partition %d: offset %lld follows where %lld was due", r->partition,
                   (long long)rec->offset, (long long)r->position);
    else if (c.writer < 1 || c.writer > WRITERS || make_value(v, c) != rec->value.n ||
             memcmp(v, rec->value.p, rec->value.n) != 0)
        world_fail("partition %d offset %lld: a record that nobody wrote", r->partition,
                   (long long)rec->offset);
    else if (!is_in_order(r, c))
        world_fail("partition %d offset %lld: record %u/%llu, where %llu was due", r->partition,
                   (long long)rec->offset, c.writer, (unsigned long long)c.counter,
                   (unsigned long long)r->due[c.writer]);
    else learn(r->partition, rec->offset, c, "read");
    if (c.writer <= WRITERS && c.counter >= r->due[c.writer]) r->due[c.writer] = c.counter + 1;
    r->position = rec->offset + 1;
}
static void take_batches(struct reader *r, struct slice s)
{
    struct batch_head h;
    struct record rec;
    struct record_iter it;
    while (s.n && !world.failed && batch_head_parse(s, &h) == 0 && (int64_t)s.n >= h.bytes) {
        if (!batch_crc_ok(s.p, h.bytes))
            world_fail("partition %d offset %lld: a wrong checksum", r->partition, (long long)h.base_offset);
        record_iter_init(&it, &h, slice_of(s.p + BATCH_HEAD_BYTES, (size_t)h.bytes - BATCH_HEAD_BYTES));
        while (!world.failed && record_next(&it, &rec))
            if (rec.offset >= r->position) take_record(r, &rec);
        s = slice_of(s.p + h.bytes, s.n - (size_t)h.bytes);
    }
}
static void take_answer(struct reader *r, int32_t by, const struct kp_fetch_response_partition_data *d)
{
    int32_t epoch = r->caller.epoch[r->partition];
    if (!r->stays && r->by == by && r->epoch == epoch && d->high_watermark < r->high_watermark)
        world_fail("partition %d: node %d tells a high watermark of %lld in epoch %d, and told %lld before",
                   r->partition, by, (long long)d->high_watermark, epoch, (long long)r->high_watermark);
    r->by = by;
    r->epoch = epoch;
    r->high_watermark = d->high_watermark;
    take_batches(r, d->records.s);
    r->done = r->last && r->position >= d->high_watermark;
    if (!r->last && !r->stays && world_below(50) == 0) begin(r, (int)world_below(LOAD_PARTS));
}
static void reader_soon(struct reader *r, int64_t ns)
{
    if (!r->done && (r->last || r->stays || !cluster.quiet)) world_at(world.now_ns + ns, reader_go, r, 0);
}
static void fetched(struct probe *c, const void *resp)
{
    struct reader *r = c->arg;
    const struct kp_fetch_response *f = resp;
    int err = !f              ? KERR_NETWORK_EXCEPTION
              : f->error_code ? f->error_code
                              : f->responses[0].partitions[0].error_code;
    if (err) caller_forget(&r->caller);
    if (!err) take_answer(r, (int32_t)(c - r->caller.to) + 1, &f->responses[0].partitions[0]);
    else if (!may_pass(err) && !(r->stays && err == KERR_OFFSET_OUT_OF_RANGE)) /* from a lagging follower */
        world_fail("Fetch of partition %d at %lld: error %d", r->partition, (long long)r->position, err);
    reader_soon(r, (int64_t)world_below(err ? 200 * SIM_MS : 100 * SIM_MS));
}
static void reader_go(void *arg, uint64_t tag)
{
    struct reader *r = arg;
    int p = r->partition;
    (void)tag;
    if (world.failed || caller_busy(&r->caller)) return;
    if (!cluster.made) {
        reader_soon(r, SIM_S);
        return;
    }
    struct probe *leader = caller_leader(&r->caller, p, reader_go);
    if (leader)
        ask_fetch(leader, LOAD, p, r->stays ? -1 : r->caller.epoch[p], r->position,
                  (int32_t)world_below(2000), world_below(2) ? 1 << 20 : 1 + (int32_t)world_below(5000),
                  fetched);
}

/* ---- commits ---- */
static struct {
    struct caller caller;
    int64_t tried, acked;
    bool pending, sure;
} committer;
static void committer_go(void *arg, uint64_t tag);
static void committer_soon(int64_t ns)
{
    world_at(world.now_ns + ns, committer_go, NULL, 0);
}
/* NOT_COORDINATOR and its like. */
static bool committer_refused(int err, const char *what)
{
    if (!err) return false;
    if (!may_pass(err)) world_fail("%s: error %d", what, err);
    caller_forget(&committer.caller);
    committer_soon(200 * SIM_MS);
    return true;
}
static void looked_up(struct probe *c, const void *resp)
{
    const struct kp_offset_fetch_response *r = resp;
    (void)c;
    if (committer_refused(!r ? KERR_NETWORK_EXCEPTION : r->error_code, "OffsetFetch")) return;
    int64_t got = r->topics_n ? r->topics[0].partitions[0].committed_offset : -1;
    if (got < committer.acked || got > committer.tried)
        world_fail("the group's offset is %lld, but %lld was acknowledged and %lld tried", (long long)got,
                   (long long)committer.acked, (long long)committer.tried);
    committer.sure = true;
    committer_soon(pace());
}
static void committed(struct probe *c, const void *resp)
{
    const struct kp_offset_commit_response *r = resp;
    (void)c;
    if (committer_refused(!r ? KERR_NETWORK_EXCEPTION : r->topics[0].partitions[0].error_code,
                          "OffsetCommit"))
        return;
    committer.acked = committer.tried;
    committer.pending = committer.sure = false;
    committer_soon(pace());
}
static void committer_go(void *arg, uint64_t tag)
{
    struct caller *c = &committer.caller;
    (void)arg, (void)tag;
    if (world.failed || caller_busy(c)) return;
    if (cluster.quiet && !committer.pending && committer.sure) return;
    if (!cluster.made) {
        committer_soon(SIM_S);
        return;
    }
    struct probe *coordinator = caller_coordinator(c, GROUP, 0, committer_go);
    if (!coordinator) return;
    if (!committer.pending && committer.tried > 0 && (cluster.quiet || world_below(2)))
        ask_committed(coordinator, GROUP, LOAD, 0, looked_up);
    else {
        static const struct ask_member nobody = {.group = GROUP, .id = "", .generation = -1};
        if (!committer.pending) committer.tried++;
        committer.pending = true;
        ask_commit(coordinator, &nobody, LOAD, 0, committer.tried, committed);
    }
}

/* ---- topics that come and go ---- */
static struct {
    struct caller caller;
    int at; /* number of the topic; 0: LOAD itself */
    bool there, pending;
    int upgrades_at; /* when there are so many, the log is to name the voters; 0: the settings go on doing it
                      */
} founder;
static void founder_go(void *arg, uint64_t tag);
static void founder_soon(int64_t ns)
{
    world_at(world.now_ns + ns, founder_go, NULL, 0);
}
static void made(struct probe *c, const void *resp)
{
    const struct kp_create_topics_response *r = resp;
    int err = r ? r->topics[0].error_code : KERR_NETWORK_EXCEPTION;
    (void)c;
    if (!err || err == KERR_TOPIC_ALREADY_EXISTS) {
        if (!founder.at++) cluster.made = true;
        else founder.at--, founder.there = true;
        founder.pending = false;
    } else if (!may_pass(err) && err != KERR_INVALID_REPLICATION_FACTOR) /* too few brokers are there yet */
        world_fail("CreateTopics: error %d", err);
    founder_soon(err ? SIM_S : 10 * pace());
}
static void removed(struct probe *c, const void *resp)
{
    const struct kp_delete_topics_response *r = resp;
    int err = r ? r->responses[0].error_code : KERR_NETWORK_EXCEPTION;
    (void)c;
    if (!err || err == KERR_UNKNOWN_TOPIC_OR_PARTITION) {
        founder.there = founder.pending = false;
        founder.at++;
    } else if (!may_pass(err)) world_fail("DeleteTopics: error %d", err);
    founder_soon(err ? SIM_S : 10 * pace());
}
static void upgraded(struct probe *c, const void *resp)
{
    const struct kp_update_features_response *r = resp;
    (void)c;
    /* A controller may be away, or a change of the voters of an earlier answer be under way. */
    if (r && !r->error_code) founder.upgrades_at = 0;
    else if (r && r->error_code != KERR_INVALID_UPDATE_VERSION && !may_pass(r->error_code))
        world_fail("UpdateFeatures: error %d", r->error_code);
    founder_soon(SIM_S);
}
static void upgrade(void)
{
    struct kp_update_features_request q;
    struct kp_update_features_request_feature_update_key k;
    kp_update_features_request_init(&q);
    kp_update_features_request_feature_update_key_init(&k);
    k.feature = slice_cstr("kraft.version");
    k.max_version_level = 1;
    k.upgrade_type = 1;
    q.feature_updates = &k;
    q.feature_updates_n = 1;
    q.timeout_ms = 10000;
    probe_call(caller_any(&founder.caller), KP_API_UPDATE_FEATURES, 1, &q, upgraded);
}
static void founder_go(void *arg, uint64_t tag)
{
    char name[32];
    (void)arg, (void)tag;
    if (world.failed || caller_busy(&founder.caller) || (cluster.quiet && !founder.pending && cluster.made))
        return;
    if (founder.upgrades_at && founder.at >= founder.upgrades_at && !founder.pending) {
        upgrade();
        return;
    }
    founder.pending = true;
    snprintf(name, sizeof name, founder.at ? "side-%d" : LOAD, founder.at);
    if (founder.there) {
        struct kp_delete_topics_request q;
        struct slice names = slice_cstr(name);
        kp_delete_topics_request_init(&q);
        q.topic_names = &names;
        q.topic_names_n = 1;
        q.timeout_ms = 10000;
        probe_call(caller_any(&founder.caller), 20, 5, &q, removed);
    } else
        ask_create_topic(caller_any(&founder.caller), name, founder.at ? 1 + founder.at % 4 : LOAD_PARTS,
                         (int16_t)(founder.at         ? 1 + founder.at % REPLICAS
                                   : cluster_defaults ? -1
                                                      : REPLICAS),
                         NULL, 0, made);
}

/* ---- their part of a run ---- */
void load_start(void)
{
    for (int i = 0; i < cluster.brokers_n; i++) brokers[i] = cluster.nodes[i].machine;
    move_start(brokers);
    txn_start(brokers, cluster.brokers_n);
    readers_start(brokers, cluster.brokers_n, LOAD, &cluster.made, &cluster.quiet);
    for (int i = 0; i < WRITERS; i++) {
        struct writer *w = &writers[i];
        *w = (struct writer){.id = (uint32_t)i + 1, .all = i < WRITERS - 1, .producer_id = -1};
        call_brokers(&w->caller, w);
        writer_soon(w, 5 * SIM_S);
    }
    for (int i = 0; i < READERS; i++) {
        call_brokers(&readers[i].caller, &readers[i]);
        begin(&readers[i], i % LOAD_PARTS);
        reader_soon(&readers[i], 5 * SIM_S);
    }
    call_brokers(&committer.caller, NULL);
    committer_soon(5 * SIM_S);
    call_brokers(&founder.caller, NULL);
    founder.upgrades_at = world_below(2) ? 1 + (int)world_below(3) : 0;
    founder_soon(5 * SIM_S);
}
void load_quiet(void)
{
    txn_quiet();
}
void load_again(void)
{
    txn_more();
    for (int i = 0; i < WRITERS; i++) {
        writers[i].left = 4;
        writer_soon(&writers[i], SIM_MS);
    }
    committer.sure = false;
    committer_soon(SIM_MS);
}
void load_administer(void)
{
    founder.pending = true;
    founder_soon(SIM_MS);
    committer.tried++;
    committer.pending = true;
}
void load_follow(void)
{
    for (int p = 0; p < LOAD_PARTS; p++) {
        staying[p].stays = true;
        call_brokers(&staying[p].caller, &staying[p]);
        begin(&staying[p], p);
        reader_go(&staying[p], 0);
    }
}
bool load_settled(void)
{
    char who[200];
    load_tell(who, sizeof who);
    return !*who;
}
void load_tell(char *to, size_t n)
{
    size_t at = 0;
    *to = 0;
    if (!cluster.made) at += (size_t)snprintf(to, n, "the topic is not made; ");
    for (int i = 0; i < WRITERS && at < n; i++)
        if (writers[i].pending || writers[i].left)
            at +=
                (size_t)snprintf(to + at, n - at, "writer %d (partition %d); ", i + 1, writers[i].partition);
    for (int p = 0; p < LOAD_PARTS && at < n; p++)
        if (staying[p].stays && staying[p].position < known[p].n)
            at += (size_t)snprintf(to + at, n - at, "the consumer of partition %d; ", p);
    if (at < n && (committer.pending || !committer.sure))
        at += (size_t)snprintf(to + at, n - at, "committer; ");
    if (at < n && founder.pending) at += (size_t)snprintf(to + at, n - at, "topic %d; ", founder.at);
    if (at < n && !move_settled()) at += (size_t)snprintf(to + at, n - at, "a move; ");
    if (at < n && !txn_settled()) at += (size_t)snprintf(to + at, n - at, "transactions; ");
    if (at < n && !readers_settled()) {
        at += (size_t)snprintf(to + at, n - at, "a group's members ");
        if (at < n) readers_tell(to + at, n - at);
    }
}
void load_read(void)
{
    txns_read = txn_read();
    for (int p = 0; p < LOAD_PARTS; p++) {
        struct reader *r = &last_readers[p];
        r->last = true;
        call_brokers(&r->caller, r);
        begin(r, p);
        reader_go(r, 0);
    }
}
bool load_all_read(void)
{
    for (int p = 0; p < LOAD_PARTS; p++)
        if (!last_readers[p].done) return false;
    return !txns_read || txn_all_read();
}
void load_check(void)
{
    if (txns_read) txn_check();
    for (int p = 0; p < LOAD_PARTS; p++)
        for (int i = 0; i < WRITERS; i++)
            if (writers[i].all && last_readers[p].due[i + 1] != writers[i].next[p])
                world_fail("partition %d: writer %d has written %llu records, but %llu are there", p, i + 1,
                           (unsigned long long)writers[i].next[p],
                           (unsigned long long)last_readers[p].due[i + 1]);
}
