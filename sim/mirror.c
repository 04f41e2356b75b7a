/* The seed chooses one of three histories. In each, nodes of both clusters crash and links are cut.
 *
 *   PLANNED   transactions across two partitions, then a promotion
 *   DISASTER  the same, but the source dies within a transaction, and the mirror fails over
 *   UNCLEAN   the source elects replicas that lack records, and so truncates its log; then a promotion
 *
 * After some PLANNED ones, a second mirror is paused and its replica moved while a tombstone expires; the
 * copy must stop. After some UNCLEAN ones, a second mirror's source loses a whole partition, which the copy
 * must keep.
 *
 * Checked: every replica of the copy has the source's bytes; transactions are whole after a promotion and
 * none stays open; the group goes on where it stopped; and a producer that has an id of the source's is
 * neither fenced nor deduplicated. A plain reader (mirror_reader.h) also ends up with the source's bytes. The
 * one client waits for each response while the world goes on. */
#include "mirror.h"
#include "ask.h"
#include "mirror_reader.h"
#include "node.h"
#include "broker/broker.h"
#include "ctl/imports.h"
#include "kp/add_partitions_to_txn.h"
#include "kp/alter_mirror.h"
#include "kp/alter_partition_reassignments.h"
#include "kp/create_topics.h"
#include "kp/delete_topics.h"
#include "kp/describe_mirrors.h"
#include "kp/end_txn.h"
#include "kp/find_coordinator.h"
#include "kp/import.h"
#include "kp/init_producer_id.h"
#include "kp/offset_commit.h"
#include "kp/offset_fetch.h"
#include "kp/produce.h"
#include "part/read.h"

#include <stdio.h>
#include <stdlib.h>

#define NODES 3
#define PARTS 2
#define VOTER_PORT 9093
#define TWINS 6        /* producers that write one record to each cluster */
#define TWIN_ID 700000 /* the first one's */
#define PATIENCE (300 * SIM_S)
#define CRAWL 100 /* bytes a second */
#define BRIEFLY (3 * SIM_S)
#define MOVE_EVERY 12 /* seeds; a multiple of HISTORIES_N */

static enum { PLANNED, DISASTER, UNCLEAN, HISTORIES_N } history;
static struct side {
    const char *cluster_id;
    int brokers_n; /* the source's third node is its only controller */
    bool calm;
    struct member {
        struct machine *machine;
        struct conf conf;
        struct probe probe;
        int64_t down_until_ns;
    } nodes[NODES];
    int favourite; /* the node that last answered well */
} source = {.cluster_id = "BBBBBBBBBBBBBBBBBBBBBg", .brokers_n = 2},
  copy = {.cluster_id = "AAAAAAAAAAAAAAAAAAAAAg", .brokers_n = NODES};
static const void *response;
static uint32_t serial;
static const char *topic = "t", *mirror = "old";
static const char *record_key;
static bool record_deletes;

static void pass(int64_t ns)
{
    for (int64_t until_ns = world.now_ns + ns; world.now_ns < until_ns && !world.failed;)
        if (!world_step()) world_fail("nothing is left to happen");
}

/* ---- nodes and their faults ---- */
static void configure(struct side *s, int i, const char *voters)
{
    static const char *const all[][2] = {
        {"controller.listener.names", "CONTROLLER"},
        {"log.dirs", "/d1"},
        {"log.index.size.max.bytes", "256"},
        {"log.retention.ms", "-1"},
        {"offsets.topic.num.partitions", "1"},
        {"offsets.topic.replication.factor", "2"},
        {"transaction.state.log.num.partitions", "1"},
        {"transaction.state.log.replication.factor", "2"},
        {"transaction.state.log.min.isr", "1"},
        {"broker.session.timeout.ms", "3000"},
        {"broker.heartbeat.interval.ms", "500"},
        {"replica.lag.time.max.ms", "5000"},
        {"unclean.leader.election.interval.ms", "1000"},
    };
    struct member *n = &s->nodes[i];
    bool broker = i < s->brokers_n, controller = s == &copy || !broker;
    char id[12], listeners[200] = "";
    snprintf(id, sizeof id, "%d", i + 1);
    int at = !broker ? 0
                     : snprintf(listeners, sizeof listeners, "PLAINTEXT://%s:%d%s", n->machine->name,
                                SIM_PORT, controller ? "," : "");
    if (controller)
        snprintf(listeners + at, sizeof listeners - (size_t)at, "CONTROLLER://%s:%d", n->machine->name,
                 VOTER_PORT);
    const char *const own[][2] = {{"node.id", id},
                                  {"process.roles", !controller ? "broker"
                                                    : broker    ? "broker,controller"
                                                                : "controller"},
                                  {"listeners", listeners},
                                  {"controller.quorum.voters", voters},
                                  {"min.insync.replicas", s == &copy ? "2" : "1"}};
    conf_init(&n->conf);
    node_settings(&n->conf, own, NELEMS(own));
    node_settings(&n->conf, all, NELEMS(all));
    node_settings_end(&n->conf);
    node_format_in(n->machine, s->cluster_id, i + 1, "/d1");
    probe_init(&n->probe, n->machine, NULL);
    n->probe.patience_ns = 10 * SIM_S;
}

static void keep_up(void *arg, uint64_t tag)
{
    struct side *s = arg;
    for (struct member *n = s->nodes; n < s->nodes + NODES && !world.failed; n++)
        if (!n->machine->up && world.now_ns >= n->down_until_ns && !machine_start(n->machine, &n->conf))
            world_fail("%s does not start: %s", n->machine->name, n->machine->why);
    world_at(world.now_ns + 300 * SIM_MS, keep_up, s, tag);
}

static void crash(struct member *n, bool power, int64_t for_ns)
{
    if (n->machine->up) machine_kill(n->machine, power);
    n->down_until_ns = world.now_ns + for_ns;
}

static bool all_up(const struct side *s)
{
    return s->nodes[0].machine->up && s->nodes[1].machine->up && s->nodes[2].machine->up;
}

/* The broker that ran alone goes down, and the one that lacks its records returns. */
static void swap_brokers(void *arg, uint64_t away)
{
    (void)arg;
    if (source.calm) return;
    crash(&source.nodes[!away], world_below(2), 8 * SIM_S);
    source.nodes[away].down_until_ns = 0;
}

static void strike(void *arg, uint64_t tag)
{
    struct side *s = arg;
    uint64_t i = world_below(NODES), kind = world_below(5);
    int64_t for_ns = (int64_t)world_below(8 * SIM_S);
    struct member *n = &s->nodes[i];
    world_at(world.now_ns + 3 * SIM_S + (int64_t)world_below(10 * SIM_S), strike, s, tag);
    if (s->calm || !all_up(s)) return;
    if (kind == 0) wires_cut_clients(n->machine);
    else if (kind == 1)
        machines_part(n->machine, copy.nodes[(i + 1 + world_below(2)) % NODES].machine,
                      world.now_ns + for_ns);
    else if (s == &source && history == UNCLEAN && kind < 4) {
        crash(&s->nodes[i % 2], false, 20 * SIM_S);
        world_at(world.now_ns + 5 * SIM_S + for_ns, swap_brokers, NULL, i % 2);
    } else crash(n, (s == &copy || history == UNCLEAN) && world_below(2), for_ns);
}

static void side_start(struct side *s)
{
    char voters[200];
    size_t at = 0;
    for (int i = 0; i < NODES; i++) {
        s->nodes[i].machine = machine_new();
        if (s == &copy || i >= s->brokers_n)
            at += (size_t)snprintf(voters + at, sizeof voters - at, "%s%d@%s:%d", at ? "," : "", i + 1,
                                   s->nodes[i].machine->name, VOTER_PORT);
    }
    for (int i = 0; i < NODES; i++) configure(s, i, voters);
    s->calm = true;
    keep_up(s, 0);
    strike(s, 0);
}

/* ---- requests ---- */
static int error_of(int16_t key, const void *r)
{
    switch (key) {
    case KP_API_PRODUCE:
        return ((const struct kp_produce_response *)r)->responses->partition_responses->error_code;
    case KP_API_CREATE_TOPICS:
        return ((const struct kp_create_topics_response *)r)->topics->error_code;
    case KP_API_DELETE_TOPICS:
        return ((const struct kp_delete_topics_response *)r)->responses->error_code;
    case KP_API_FIND_COORDINATOR:
        return ((const struct kp_find_coordinator_response *)r)->error_code;
    case KP_API_INIT_PRODUCER_ID:
        return ((const struct kp_init_producer_id_response *)r)->error_code;
    case KP_API_ADD_PARTITIONS_TO_TXN:
        return ((const struct kp_add_partitions_to_txn_response *)r)
            ->results_by_topic_v3_and_below->results_by_partition->partition_error_code;
    case KP_API_END_TXN:
        return ((const struct kp_end_txn_response *)r)->error_code;
    case KP_API_OFFSET_COMMIT:
        return ((const struct kp_offset_commit_response *)r)->topics->partitions->error_code;
    case KP_API_OFFSET_FETCH:
        return ((const struct kp_offset_fetch_response *)r)->error_code;
    case KP_API_ALTER_PARTITION_REASSIGNMENTS: {
        const struct kp_alter_partition_reassignments_response *m = r;
        return m->error_code || m->responses->partitions->error_code;
    }
    case KP_API_ALTER_MIRROR: {
        const struct kp_alter_mirror_response *m = r;
        return m->error_code || m->topics_left;
    }
    default: {
        const struct kp_describe_mirrors_response *d = r;
        return d->mirrors_n != 1 || !d->mirrors->behind.p || d->mirrors->behind.n;
    }
    }
}

static void answered(struct probe *c, const void *resp)
{
    static union {
        struct kp_produce_response produce;
        struct kp_init_producer_id_response init;
        struct kp_offset_fetch_response offsets;
    } kept; /* what they point to lasts until the probe's next call */
    int *error = c->arg;
    *error = resp ? error_of(c->key, resp) : KERR_NETWORK_EXCEPTION;
    if (resp && c->key == KP_API_PRODUCE) kept.produce = *(const struct kp_produce_response *)resp;
    if (resp && c->key == KP_API_INIT_PRODUCER_ID)
        kept.init = *(const struct kp_init_producer_id_response *)resp;
    if (resp && c->key == KP_API_OFFSET_FETCH) kept.offsets = *(const struct kp_offset_fetch_response *)resp;
    response = &kept;
}

/* Asks one broker after another until one agrees. Returns the last error. */
static int call(struct side *s, int64_t patience_ns, int16_t key, int16_t version, const void *req)
{
    int error = KERR_NETWORK_EXCEPTION;
    for (int64_t until_ns = world.now_ns + patience_ns; !world.failed; pass(50 * SIM_MS)) {
        struct probe *c = &s->nodes[s->favourite].probe;
        c->arg = &error;
        probe_call(c, key, version, req, answered);
        while (c->busy && !world.failed) pass(1);
        c->arg = NULL;
        if (!error || world.now_ns >= until_ns) break;
        s->favourite = (s->favourite + 1) % s->brokers_n;
    }
    return error;
}

static bool insist(struct side *s, const char *what, int16_t key, int16_t version, const void *req)
{
    int error = call(s, PATIENCE, key, version, req);
    if (error)
        world_fail("%s keeps failing at the %s, with error %d", what, s == &copy ? "copy" : "source", error);
    return !world.failed;
}

struct writer {
    const char *transactional_id;
    int64_t id;
    int16_t epoch;
};

/* One record with sequence 0 and the current serial number. Returns its offset, or minus the error. */
static int64_t produce(struct side *s, int64_t patience_ns, struct writer w, int32_t partition)
{
    struct batch_builder b;
    struct kp_writer bytes;
    uint8_t value[4];
    store_be32(value, serial);
    batch_builder_init(&b);
    b.attributes = w.transactional_id ? BATCH_TRANSACTIONAL : 0;
    b.producer_id = w.id;
    b.producer_epoch = w.epoch;
    b.base_sequence = w.id < 0 ? -1 : 0;
    batch_add(&b, os_boot_wall_ms(), slice_cstr(record_key),
              record_deletes ? (struct slice){0} : slice_of(value, sizeof value), NULL, 0);
    kp_writer_init(&bytes, 0);
    int rc = batch_finish(&b, &bytes);
    ASSERT(rc == 0);
    struct kp_produce_request_partition_produce_data d = {.index = partition,
                                                          .records.s = kp_writer_slice(&bytes)};
    struct kp_produce_request_topic_produce_data t = {
        .name = slice_cstr(topic), .partition_data = &d, .partition_data_n = 1};
    const struct kp_produce_request q = {.transactional_id = slice_cstr(w.transactional_id),
                                         .acks = -1,
                                         .timeout_ms = 8000,
                                         .topic_data = &t,
                                         .topic_data_n = 1};
    rc = call(s, patience_ns, KP_API_PRODUCE, 8, &q);
    kp_writer_fini(&bytes);
    batch_builder_fini(&b);
    if (rc || world.failed) return rc > 0 ? -rc : -1;
    return ((const struct kp_produce_response *)response)->responses->partition_responses->base_offset;
}

/* The same serial number goes to both partitions. Each transaction has an epoch of its own, which aborts
 * whatever the one before has left open. */
static bool transact(struct side *s, int64_t patience_ns, bool ends, bool commits)
{
    int32_t partitions[PARTS] = {0, 1};
    const struct kp_init_producer_id_request init = {.transactional_id = slice_cstr("x"),
                                                     .transaction_timeout_ms = 30000,
                                                     .producer_id = -1,
                                                     .producer_epoch = -1};
    serial++;
    if (call(s, patience_ns, KP_API_INIT_PRODUCER_ID, 4, &init)) return false;
    const struct kp_init_producer_id_response *r = response;
    const struct writer w = {"x", r->producer_id, r->producer_epoch};
    struct kp_add_partitions_to_txn_request_topic t = {slice_cstr("t"), partitions, PARTS};
    const struct kp_add_partitions_to_txn_request add = {.v3_and_below_transactional_id =
                                                             init.transactional_id,
                                                         .v3_and_below_producer_id = w.id,
                                                         .v3_and_below_producer_epoch = w.epoch,
                                                         .v3_and_below_topics = &t,
                                                         .v3_and_below_topics_n = 1};
    const struct kp_end_txn_request end = {.transactional_id = init.transactional_id,
                                           .producer_id = w.id,
                                           .producer_epoch = w.epoch,
                                           .committed = commits};
    return !call(s, patience_ns, KP_API_ADD_PARTITIONS_TO_TXN, 3, &add) &&
           produce(s, patience_ns, w, 0) >= 0 && produce(s, patience_ns, w, 1) >= 0 &&
           (!ends || !call(s, patience_ns, KP_API_END_TXN, 3, &end));
}

static void find_coordinators(struct side *s)
{
    for (int8_t type = 0; type < 2; type++)
        insist(s, "FindCoordinator", KP_API_FIND_COORDINATOR, 3,
               &(struct kp_find_coordinator_request){.key = slice_cstr("x"), .key_type = type});
}

static int commit(int64_t patience_ns, int64_t offset)
{
    struct kp_offset_commit_request_partition p = {
        .committed_offset = offset, .committed_leader_epoch = -1, .committed_metadata = slice_cstr("")};
    struct kp_offset_commit_request_topic t = {.name = slice_cstr("t"), .partitions = &p, .partitions_n = 1};
    return call(&source, patience_ns, KP_API_OFFSET_COMMIT, 7,
                &(struct kp_offset_commit_request){.group_id = slice_cstr("g"),
                                                   .generation_id_or_member_epoch = -1,
                                                   .member_id = slice_cstr(""),
                                                   .topics = &t,
                                                   .topics_n = 1});
}

static int64_t committed(void)
{
    if (!insist(&copy, "OffsetFetch", KP_API_OFFSET_FETCH, 7,
                &(struct kp_offset_fetch_request){.group_id = slice_cstr("g"), .topics_n = -1}))
        return -1;
    const struct kp_offset_fetch_response *r = response;
    return r->topics_n > 0 ? r->topics->partitions->committed_offset : -1;
}

static const char *source_address(void)
{
    static char address[64];
    snprintf(address, sizeof address, "%s:%d,%s:%d", source.nodes[0].machine->name, SIM_PORT,
             source.nodes[1].machine->name, SIM_PORT);
    return address;
}

static void alter(enum mirror_action action)
{
    struct kp_alter_mirror_request q;
    kp_alter_mirror_request_init(&q);
    q.action = (int8_t)action;
    q.name = slice_cstr(mirror);
    if (action == MIRROR_CREATE) {
        q.source = slice_cstr(source_address());
        q.replication_factor = record_key ? 2 : NODES;
    }
    if (action == MIRROR_ALTER) q.throttle = CRAWL;
    insist(&copy, "AlterMirror", KP_API_ALTER_MIRROR, 0, &q);
}

static void create_topic(void)
{
    struct kp_create_topics_request_creatable_topic_config unclean = {
        .name = slice_cstr("unclean.leader.election.enable"),
        .value = slice_cstr(history == UNCLEAN ? "true" : "false")};
    struct kp_create_topics_request_creatable_topic t = {.name = slice_cstr(topic),
                                                         .num_partitions = PARTS,
                                                         .replication_factor = 2,
                                                         .configs = &unclean,
                                                         .configs_n = 1};
    insist(&source, "CreateTopics", KP_API_CREATE_TOPICS, 4,
           &(struct kp_create_topics_request){.topics = &t, .topics_n = 1, .timeout_ms = 8000});
}

/* ---- logs ---- */
static struct part *part_at(const struct member *n, int32_t index)
{
    for (int i = 0; n->machine->up && i < n->machine->loops_n; i++) {
        struct broker *b = &n->machine->run->brokers[i];
        const struct image_topic *t = image_topic(&b->image, slice_cstr(topic));
        struct part *p = t ? parts_find(&b->parts, t->id, index) : NULL;
        if (p && !log_faulted(p->log)) return p;
    }
    return NULL;
}

static void log_contents(const struct member *n, const struct part *p, struct strbuf *out)
{
    struct log_range range;
    struct batch_head h = {.last_offset = -1};
    int64_t end = log_end_offset(p->log);
    world.machine = n->machine;
    strbuf_reset(out);
    while (h.last_offset + 1 < end && !log_read(p->log, h.last_offset + 1, end, 1, true, &range) &&
           range.seg) {
        uint8_t *bytes = xmalloc((size_t)range.bytes);
        ssize_t got = os_pread(n->machine->loops[0], range.seg->fd, bytes, (size_t)range.bytes, range.pos);
        int rc = batch_head_parse(slice_of(bytes, (size_t)max_i64(got, 0)), &h);
        ASSERT(rc == 0);
        strbuf_add_slice(out, slice_of(bytes, (size_t)h.bytes));
        free(bytes);
        log_seg_put(range.seg);
    }
}

/* Waits until all replicas have committed the same log, and returns it and its end. */
static int64_t settled_log(const struct side *s, int32_t index, struct strbuf *out)
{
    struct strbuf other = {0};
    int64_t end = -1;
    for (int64_t until_ns = world.now_ns + PATIENCE; end < 0 && !world.failed;) {
        int equal = 0;
        for (int i = 0; i < s->brokers_n; i++) {
            const struct part *p = part_at(&s->nodes[i], index);
            if (!p || p->high_watermark < log_end_offset(p->log)) break;
            log_contents(&s->nodes[i], p, i ? &other : out);
            equal += !i || slice_eq(strbuf_slice(out), strbuf_slice(&other));
            if (equal == s->brokers_n) end = p->high_watermark;
        }
        if (end < 0) pass(SIM_S);
        if (end < 0 && world.now_ns > until_ns)
            world_fail("the replicas of partition %d differ at the %s", index,
                       s == &copy ? "copy" : "source");
    }
    strbuf_fini(&other);
    return end;
}

struct tally {
    uint64_t committed, open; /* sums of serial numbers */
    size_t shared_bytes;      /* the length of the beginning that both logs have */
    int64_t shared_end, foreign;
};

/* foreign counts the batches after the shared beginning that are no abort markers. */
static struct tally tally(struct slice log, struct slice original)
{
    struct tally t = {0};
    struct batch_head h;
    for (size_t at = 0; at < log.n && batch_head_parse(slice_of(log.p + at, log.n - at), &h) == 0;
         at += (size_t)h.bytes) {
        size_t next = at + (size_t)h.bytes;
        int type = -1;
        int32_t coordinator_epoch;
        if ((h.attributes & BATCH_CONTROL) && batch_control(log.p + at, &h, &type, &coordinator_epoch)) break;
        if (at == t.shared_bytes && next <= original.n &&
            memcmp(log.p + at, original.p + at, next - at) == 0) {
            t.shared_bytes = next;
            t.shared_end = h.last_offset + 1;
        } else t.foreign += type != CONTROL_ABORT;
        if (type == CONTROL_COMMIT) t.committed += t.open;
        if (type >= 0) t.open = 0;
        else if (h.attributes & BATCH_TRANSACTIONAL)
            t.open += load_be32(log.p + next - 5); /* before the headers */
    }
    return t;
}

/* Returns the ends of the copy in ends. */
static void compare(const struct strbuf *originals, int64_t position, int64_t *ends)
{
    struct strbuf log = {0};
    struct tally t[PARTS] = {0};
    pass(10 * SIM_S);
    for (int32_t i = 0; i < PARTS && !world.failed; i++) {
        ends[i] = settled_log(&copy, i, &log);
        t[i] = tally(strbuf_slice(&log), strbuf_slice(&originals[i]));
        if (t[i].foreign ||
            (history != DISASTER && (t[i].shared_bytes != originals[i].n || log.n != originals[i].n)))
            world_fail("partition %d differs from the source at offset %lld", i, (long long)t[i].shared_end);
        if (t[i].open) world_fail("partition %d has an open transaction", i);
    }
    if (history == PLANNED && t[0].committed != t[1].committed) world_fail("a transaction is not whole");
    int64_t here = committed();
    if (history == DISASTER ? here > min_i64(position, t[0].shared_end) : here != position)
        world_fail("the group goes on at offset %lld, but had stopped at %lld", (long long)here,
                   (long long)position);
    strbuf_fini(&log);
}

static void reader_compare(struct mirror_reader *r, const struct strbuf *originals)
{
    for (int32_t i = 0; i < PARTS; i++) {
        int64_t until_ns = world.now_ns + PATIENCE;
        while (!world.failed && !slice_eq(mirror_reader_log(r, i), strbuf_slice(&originals[i]))) {
            if (world.now_ns > until_ns) world_fail("a cursor has read another log of partition %d", i);
            pass(SIM_S);
        }
    }
    mirror_reader_stop(r);
}

/* ---- the history ---- */
static void write_for(int64_t ns)
{
    for (int64_t until_ns = world.now_ns + ns; world.now_ns < until_ns && !world.failed;
         pass((int64_t)world_below(SIM_S))) {
        if (history != UNCLEAN) (void)transact(&source, BRIEFLY, true, world_below(4));
        serial++;
        int32_t partition = (int32_t)world_below(PARTS);
        int64_t offset = produce(&source, BRIEFLY, (struct writer){NULL, -1, -1}, partition);
        if (partition == 0 && offset >= 0) (void)commit(BRIEFLY, offset + 1);
    }
}

static void cut_off_source(int64_t for_ns)
{
    for (int i = 0; i < NODES * NODES; i++)
        machines_part(source.nodes[i / NODES].machine, copy.nodes[i % NODES].machine, world.now_ns + for_ns);
}

/* The last records and the last commit are made while the copy cannot see them, and perhaps is throttled. */
static int64_t stop_writing(void)
{
    source.calm = true;
    pass(40 * SIM_S);
    if (world_below(2)) {
        alter(MIRROR_ALTER);
        write_for(5 * SIM_S);
    }
    bool open_first = world_below(2);
    if (history != UNCLEAN && open_first) (void)transact(&source, PATIENCE, false, false);
    if (world_below(2)) pass(SIM_S);
    cut_off_source(history == DISASTER ? 10 * PATIENCE : (int64_t)world_below(10 * SIM_S));
    if (history != UNCLEAN && !open_first) (void)transact(&source, PATIENCE, world_below(2), true);
    int64_t position = produce(&source, PATIENCE, (struct writer){NULL, -1, -1}, 0) + 1;
    if (position <= 0 || commit(PATIENCE, position)) world_fail("the source does not recover");
    return position;
}

/* Returns a replica of the first partition if the copy has stopped rather than drop all of a partition. */
static const struct part *last_copy(void)
{
    static const char words[] = "has lost all records";
    for (int i = 0; i < NODES; i++) {
        const struct part *p = part_at(&copy.nodes[i], 0);
        if (!p) continue;
        struct slice why = import_of(&copy.nodes[i].machine->run->brokers->image, p->topic_id).stopped;
        if (why.p && memmem(why.p, why.n, words, strlen(words))) return p;
    }
    return NULL;
}

static void take_over(void)
{
    const struct kp_describe_mirrors_request compared = {.name = slice_cstr("old"), .sync = true};
    struct slice name = slice_cstr(topic);
    if (history == UNCLEAN && call(&copy, PATIENCE / 2, KP_API_DESCRIBE_MIRRORS, 0, &compared)) {
        copy.calm = true;
        pass(30 * SIM_S);
        if (last_copy())
            insist(&copy, "DeleteTopics", KP_API_DELETE_TOPICS, 4,
                   &(struct kp_delete_topics_request){
                       .topic_names = &name, .topic_names_n = 1, .timeout_ms = 8000});
        pass(10 * SIM_S);
    }
    if (history != DISASTER) insist(&copy, "catching up", KP_API_DESCRIBE_MIRRORS, 0, &compared);
    alter(history == DISASTER ? MIRROR_FAIL_OVER : MIRROR_PROMOTE);
    copy.calm = true;
}

static void write_as_twins(const int64_t *ends)
{
    copy.calm = false;
    for (int i = 0; i < TWINS && !world.failed; i++) {
        int64_t offset =
            produce(&copy, PATIENCE, (struct writer){NULL, TWIN_ID + i, (int16_t)(i / PARTS % 2)}, i % PARTS);
        if (offset < 0) world_fail("a new producer is refused with error %d", (int)-offset);
        else if (offset < ends[i % PARTS]) world_fail("a new producer's record is taken for a mirrored one");
        pass((int64_t)world_below(10 * SIM_S));
    }
    copy.calm = true;
    find_coordinators(&copy);
    if (!transact(&copy, PATIENCE, true, true)) world_fail("a new transaction fails");
}

/* ---- a replica that moves while its mirror is paused ---- */
static void write_key(const char *key, bool deletes, int times)
{
    record_key = key;
    record_deletes = deletes;
    for (; times > 0; times--, pass(10 * SIM_S))
        if (produce(&source, PATIENCE, (struct writer){NULL, -1, -1}, 0) < 0)
            world_fail("the compacted topic takes no record");
}

static void move_replica(int32_t to)
{
    struct kp_alter_partition_reassignments_request_reassignable_partition p = {0, &to, 1};
    struct kp_alter_partition_reassignments_request_reassignable_topic t = {slice_cstr(topic), &p, 1};
    insist(&copy, "AlterPartitionReassignments", KP_API_ALTER_PARTITION_REASSIGNMENTS, 0,
           &(struct kp_alter_partition_reassignments_request){
               .timeout_ms = 8000, .allow_replication_factor_change = true, .topics = &t, .topics_n = 1});
    pass(3 * SIM_S);
}

/* Returns whether the copy has stopped. Either way, the source compacts records that were never copied. */
static bool pause_and_move(bool deletes, int writes)
{
    int32_t to = 0;
    alter(MIRROR_PAUSE);
    pass(SIM_S);
    if (deletes) write_key("gone", true, 1);
    write_key("other", false, writes);
    while (to < NODES - 1 && part_at(&copy.nodes[to], 0)) to++;
    move_replica(to + 1);
    alter(MIRROR_RESUME);
    pass(15 * SIM_S);
    const struct part *p = part_at(&copy.nodes[to], 0);
    if (!p || !part_leads(p)) world_fail("the replica has not moved");
    return p && import_of(&copy.nodes[to].machine->run->brokers->image, p->topic_id).stopped.p;
}

static void miss_a_tombstone(void)
{
    struct kp_create_topics_request_creatable_topic_config configs[] = {
        {slice_cstr("cleanup.policy"), slice_cstr("compact")},
        {slice_cstr("delete.retention.ms"), slice_cstr("80000")},
        {slice_cstr("min.cleanable.dirty.ratio"), slice_cstr("0")},
        {slice_cstr("segment.ms"), slice_cstr("1000")}};
    topic = mirror = "compacted";
    struct kp_create_topics_request_creatable_topic t = {.name = slice_cstr(topic),
                                                         .num_partitions = 1,
                                                         .replication_factor = 2,
                                                         .configs = configs,
                                                         .configs_n = NELEMS(configs)};
    insist(&source, "CreateTopics", KP_API_CREATE_TOPICS, 4,
           &(struct kp_create_topics_request){.topics = &t, .topics_n = 1, .timeout_ms = 8000});
    write_key("gone", false, 1);
    alter(MIRROR_CREATE);
    pass(50 * SIM_S);
    if (pause_and_move(false, 4)) world_fail("a moved copy stops after a short pause");
    if (!pause_and_move(true, 14)) world_fail("a moved copy goes on although it has missed a tombstone");
}

static void lose_a_partition(void)
{
    topic = mirror = "lost";
    create_topic();
    crash(&source.nodes[0], false, PATIENCE);
    write_key("only", false, 2);
    alter(MIRROR_CREATE);
    pass(30 * SIM_S);
    crash(&source.nodes[1], false, PATIENCE);
    source.nodes[0].down_until_ns = 0;
    pass(60 * SIM_S);
    const struct part *p = last_copy();
    if (!p || !log_end_offset(p->log)) world_fail("the last copy of a partition is not kept");
}

void mirror_run(int64_t seconds)
{
    struct strbuf originals[PARTS] = {0};
    int64_t ends[PARTS] = {0};
    history = world.seed % HISTORIES_N;
    side_start(&source);
    side_start(&copy);
    pass(10 * SIM_S);
    create_topic();
    find_coordinators(&source);
    struct mirror_reader *reader = mirror_reader_start(source_address(), topic, PARTS);
    for (int i = 0; i < TWINS; i++)
        (void)produce(&source, PATIENCE, (struct writer){NULL, TWIN_ID + i, 1}, i % PARTS);
    write_for((int64_t)world_below(10 * SIM_S));
    alter(MIRROR_CREATE);
    pass(10 * SIM_S);
    source.calm = copy.calm = false;
    write_for(seconds * SIM_S);
    int64_t position = stop_writing();
    take_over();
    for (int32_t i = 0; i < PARTS; i++) (void)settled_log(&source, i, &originals[i]);
    reader_compare(reader, originals);
    if (!world.failed) compare(originals, position, ends);
    if (!world.failed) write_as_twins(ends);
    for (int32_t i = 0; i < PARTS; i++) {
        (void)settled_log(&copy, i, &originals[i]);
        strbuf_fini(&originals[i]);
    }
    if (world.seed % MOVE_EVERY == HISTORIES_N && !world.failed) miss_a_tombstone();
    if (world.seed % MOVE_EVERY == UNCLEAN && !world.failed) lose_a_partition();
}
