/* Runs in which one node at a time goes bad: a file is damaged, the node is away for long or put back from an
 * old copy, or a move between its directories is interrupted. Meanwhile partitions are emptied, and settings
 * differ and change. Then all nodes crash, and one returns with damaged log ends. Its indexes
 * may be damaged afterwards. After each mishap, and without any command, all replicas must be in
 * sync again and agree with the model of damaged_model.h. */
#include "damaged_model.h"
#include "disk_int.h"
#include "node.h"
#include "sim_int.h"
#include "base/logline.h"
#include "kp/alter_replica_log_dirs.h"
#include "kp/create_topics.h"
#include "kp/delete_records.h"
#include "kp/incremental_alter_configs.h"
#include "kp/offset_commit.h"
#include "kp/offset_fetch.h"
#include "kp/produce.h"
#include "kp/write_txn_markers.h"
#include "part/part.h"

#include <stdio.h>

#define ROUNDS 4
#define COMMON_KEYS 4
#define RARE_KEYS 60
#define GROUPS 8
#define VALUE_BYTES 200
#define WITHIN (180 * SIM_S)
#define DRAW(choices) ((choices)[world_below(NELEMS(choices))])

enum { EVENTS, AGING, STATE, PAIR, SOLO, OFFSETS, TABLES_N };
static struct table tables[TABLES_N] = {
    [EVENTS] = {"events", TABLE_KEPT, 3},    [AGING] = {"aging", TABLE_EXPIRING, 3},
    [STATE] = {"state", TABLE_COMPACTED, 3}, [PAIR] = {"pair", TABLE_COMPACTED, 2},
    [SOLO] = {"solo", TABLE_KEPT, 1},        [OFFSETS] = {"__consumer_offsets", TABLE_COMPACTED, 3}};
#define EACH_TABLE(t) for (struct table * (t) = tables; (t) < tables + TABLES_N; (t)++)
#define EACH_NODE(n) for (struct peer * (n) = cluster.nodes; (n) < cluster.nodes + REPLICAS; (n)++)

static int64_t open_producers[TABLES_N]; /* of each table's open transaction, which has one record */
static int64_t commits[GROUPS];
static struct probe probes[REPLICAS], *calling;
static int error;      /* of the last response */
static int64_t result; /* its offset */
static uint32_t serial;
static const struct peer *unjudged; /* its next start may take damage for a torn write */

void damaged_settings(struct conf *c)
{
    static const char *const rolls_ms[] = {"1000", "1500", "4000"}, *const intervals[] = {"100", "512",
                                                                                          "4096"};
    static const char *const pauses_ms[] = {"300", "1000", "3000"}, *const fetches[] = {"500", "2000"};
    const char *const settings[][2] = {{"log.dirs", "/d1,/d2"},
                                       {"replica.lag.time.max.ms", "4000"},
                                       {"offsets.topic.num.partitions", "1"},
                                       {"log.retention.check.interval.ms", "3000"},
                                       {"log.cleaner.min.cleanable.ratio", "0"},
                                       {"leader.imbalance.check.interval.seconds", "5"},
                                       {"transaction.partition.verification.enable", "false"},
                                       {"moldau.scrub.bytes.per.second", "10000000"},
                                       {"moldau.ack.journal.bytes", "1048576"}, /* disks are copied */
                                       {"metadata.log.max.record.bytes.between.snapshots", "8000"},
                                       {"log.cleaner.delete.retention.ms", "1000"}};
    node_settings(c, settings, NELEMS(settings));

    /* Each node has its own, so that their files differ. */
    const char *own[][2] = {{"log.roll.ms"},
                            {"log.index.interval.bytes"},
                            {"log.cleaner.backoff.ms"},
                            {"replica.fetch.max.bytes"}};
    own[0][1] = DRAW(rolls_ms);
    own[1][1] = DRAW(intervals);
    own[2][1] = DRAW(pauses_ms);
    own[3][1] = DRAW(fetches);
    node_settings(c, (const char *const(*)[2])own, NELEMS(own));
}

static void files_check(const struct peer *n, bool excused)
{
    EACH_TABLE(t) table_check_files(t, n, excused);
}

void damaged_turned(struct peer *n)
{
    EACH_TABLE(t)
    {
        const struct copy *c = &t->copies[n - cluster.nodes];
        int64_t end = c->end;
        table_observe(t, n);
        if (c->end < end && n != unjudged) table_check_files(t, n, false); /* a repair can be over soon */
    }
    if (n != unjudged || n->machine->run->opened < n->machine->loops_n) return;
    files_check(n, true);
    unjudged = NULL;
}

static void pause_for(int64_t ns)
{
    cluster_run_until(world.now_ns + ns, NULL);
    EACH_NODE(n) if (n != unjudged) files_check(n, false);
}

/* ---- requests ---- */
static int16_t response_read(int16_t key, const void *resp)
{
    const struct kp_produce_response *produced = resp;
    const struct kp_offset_fetch_response *fetched = resp;
    switch (key) {
    case KP_API_PRODUCE:
        result = produced->responses->partition_responses->base_offset;
        return produced->responses->partition_responses->error_code;
    case KP_API_OFFSET_FETCH:
        if (fetched->error_code) return fetched->error_code;
        result = fetched->topics->partitions->committed_offset;
        return fetched->topics->partitions->error_code;
    case KP_API_OFFSET_COMMIT:
        return ((const struct kp_offset_commit_response *)resp)->topics->partitions->error_code;
    case KP_API_CREATE_TOPICS:
        return ((const struct kp_create_topics_response *)resp)->topics->error_code;
    case KP_API_DELETE_RECORDS:
        return ((const struct kp_delete_records_response *)resp)->topics->partitions->error_code;
    case KP_API_WRITE_TXN_MARKERS:
        return ((const struct kp_write_txn_markers_response *)resp)->markers->topics->partitions->error_code;
    default:
        return 0;
    }
}

static void response_note(struct probe *c, const void *resp)
{
    error = resp ? response_read(c->key, resp) : KERR_NETWORK_EXCEPTION;
}

static bool call_is_over(void)
{
    return !calling->busy;
}

static void node_call(const struct peer *n, int16_t key, int16_t version, const void *request)
{
    if (world.failed) return;
    probe_call(calling = &probes[n - cluster.nodes], key, version, request, response_note);
    cluster_run_until(SIM_FOREVER, call_is_over);
}

static void leader_call(const struct table *t, int16_t key, int16_t version, const void *request)
{
    for (int64_t end_ns = world.now_ns + WITHIN; !world.failed; pause_for(200 * SIM_MS)) {
        EACH_NODE(n)
        {
            const struct part *p = table_replica(t, n);
            if (!p || !part_leads(p)) continue;
            node_call(n, key, version, request);
            if (!error) return;
        }
        if (world.now_ns > end_ns)
            world_fail("%s serves no request of type %d: error %d", t->name, key, error);
    }
}

static void record_write(const struct table *t, uint32_t key, uint32_t value, int64_t producer_id)
{
    uint8_t key_bytes[4], value_bytes[VALUE_BYTES] = {0};
    const struct slice bytes = value ? slice_of(value_bytes, sizeof value_bytes) : (struct slice){0};
    struct batch_builder b;
    struct kp_writer w;
    store_be32(key_bytes, key);
    store_be32(value_bytes, value);
    batch_builder_init(&b);
    if (producer_id) {
        b.attributes = BATCH_TRANSACTIONAL;
        b.producer_id = producer_id;
        b.base_sequence = b.producer_epoch = 0;
    }
    batch_add(&b, SIM_EPOCH_MS + world.wall_offset_ms + world.now_ns / SIM_MS,
              slice_of(key_bytes, sizeof key_bytes), bytes, NULL, 0);
    kp_writer_init(&w, 0);
    ASSERT(batch_finish(&b, &w) == 0);

    struct kp_produce_request_partition_produce_data part = {.records.s = kp_writer_slice(&w)};
    struct kp_produce_request_topic_produce_data topic = {
        .name = slice_cstr(t->name), .partition_data = &part, .partition_data_n = 1};
    const struct kp_produce_request q = {.transactional_id = slice_cstr("x"),
                                         .acks = -1,
                                         .timeout_ms = 20000,
                                         .topic_data = &topic,
                                         .topic_data_n = 1};
    leader_call(t, KP_API_PRODUCE, 8, &q);
    if (!world.failed && (result >= t->entries_n || t->entries[result].value != table_hash(bytes)))
        world_fail("%s has acknowledged a record at offset %lld, but the model has %s", t->name,
                   (long long)result, result < t->entries_n ? "another" : "none");
    kp_writer_fini(&w);
    batch_builder_fini(&b);
}

static void transaction_end_as(const struct table *t, bool is_commit)
{
    int32_t partition = 0;
    struct kp_write_txn_markers_request_writable_txn_marker_topic topic = {slice_cstr(t->name), &partition,
                                                                           1};
    struct kp_write_txn_markers_request_writable_txn_marker marker = {.producer_id =
                                                                          open_producers[t - tables],
                                                                      .transaction_result = is_commit,
                                                                      .topics = &topic,
                                                                      .topics_n = 1};
    if (!marker.producer_id) return;
    leader_call(t, KP_API_WRITE_TXN_MARKERS, 1, &(struct kp_write_txn_markers_request){&marker, 1});
    open_producers[t - tables] = 0;
}

static void transaction_end(const struct table *t)
{
    transaction_end_as(t, world_below(2));
}

static void records_delete(struct table *t)
{
    int64_t below = world_below(2) ? t->entries_n : (int64_t)world_below((uint64_t)t->entries_n + 1);
    struct kp_delete_records_request_partition part = {0, below};
    struct kp_delete_records_request_topic topic = {slice_cstr(t->name), &part, 1};
    t->released = max_i64(t->released, below);
    leader_call(t, KP_API_DELETE_RECORDS, 2, &(struct kp_delete_records_request){&topic, 1, 10000});
    t->deleted = t->released;
}

/* A group first checks that the coordinator still has its last commit. */
static void offset_commit(void)
{
    char group[] = "g0";
    int i = (int)world_below(GROUPS);
    int32_t partition = 0;
    group[1] = (char)('0' + i);
    struct kp_offset_fetch_request_topic wanted = {slice_cstr("events"), &partition, 1};
    const struct kp_offset_fetch_request fetch = {
        .group_id = slice_cstr(group), .topics = &wanted, .topics_n = 1};
    leader_call(&tables[OFFSETS], KP_API_OFFSET_FETCH, 5, &fetch);
    if (!world.failed && commits[i] && result != commits[i])
        world_fail("group %s has the offset %lld instead of %lld", group, (long long)result,
                   (long long)commits[i]);

    struct kp_offset_commit_request_partition part = {.committed_offset = commits[i] = ++serial,
                                                      .committed_leader_epoch = -1};
    struct kp_offset_commit_request_topic topic = {
        .name = slice_cstr("events"), .partitions = &part, .partitions_n = 1};
    const struct kp_offset_commit_request commit = {.group_id = slice_cstr(group),
                                                    .generation_id_or_member_epoch = -1,
                                                    .member_id = KP_EMPTY,
                                                    .topics = &topic,
                                                    .topics_n = 1};
    leader_call(&tables[OFFSETS], KP_API_OFFSET_COMMIT, 7, &commit);
}

/* A rare key keeps a lost or revived value until the next check. */
static void table_change(struct table *t)
{
    bool compacted = t->kind == TABLE_COMPACTED;
    transaction_end(t);
    if (t == &tables[EVENTS] && world_below(40) == 0) records_delete(t);
    uint32_t key = compacted ? (uint32_t)world_below(world_below(2) ? COMMON_KEYS : RARE_KEYS) : ++serial;
    uint32_t value = compacted && world_below(3) == 0 ? 0 : ++serial;
    open_producers[t - tables] = world_below(4) ? 0 : ++serial;
    record_write(t, key, value, open_producers[t - tables]);
}

static const struct peer *solo_node;

/* Without new records, retention empties a table. */
static void tables_change(uint64_t times)
{
    bool aging = world_below(2);
    for (; times && !world.failed; times--) {
        for (int i = EVENTS; i < SOLO; i++)
            if (i != AGING || aging) table_change(&tables[i]);
        if (solo_node->machine->up) table_change(&tables[SOLO]);
        if (world_below(2)) offset_commit();
        pause_for(300 * SIM_MS);
    }
}

static void setting_put(const struct peer *n, const char *const change[3])
{
    char id[12];
    snprintf(id, sizeof id, "%d", n->id);
    struct kp_incremental_alter_configs_request_alterable_config config = {slice_cstr(change[1]), 0,
                                                                           slice_cstr(change[2])};
    struct kp_incremental_alter_configs_request_alter_configs_resource resource = {
        change[0] ? 2 : 4, slice_cstr(change[0] ? change[0] : id), &config, 1};
    node_call(n, KP_API_INCREMENTAL_ALTER_CONFIGS, 1,
              &(struct kp_incremental_alter_configs_request){&resource, 1, false});
}

static void setting_change(const struct peer *n)
{
    static const char *const changes[][3] = {
        {"state", "cleanup.policy", "delete"},    {"state", "cleanup.policy", "compact"},
        {"state", "cleanup.policy", "compact"},   {"events", "segment.ms", "700"},
        {"events", "index.interval.bytes", "50"}, {NULL, "min.insync.replicas", "1"},
        {NULL, "min.insync.replicas", "2"}};
    setting_put(n, DRAW(changes));
}

/* Damage in an active segment is found once that is sealed, so the writing goes on. */
static void agreement_await(void)
{
    char why[200];
    for (int64_t end_ns = world.now_ns + WITHIN, i = 1; !world.failed; i++) {
        if (i % 8 == 0) tables_change(1);
        EACH_TABLE(t) transaction_end(t);
        pause_for(SIM_S);
        bool agreed = check_whole(why);
        EACH_NODE(n) EACH_TABLE(t) agreed = agreed && table_agrees(t, n, why);
        if (agreed) return;
        if (world.now_ns > end_ns) world_fail("%s", why);
    }
}

/* ---- mishaps ---- */
static void node_start(struct peer *n)
{
    if (!world.failed && !n->machine->up && !machine_start(n->machine, &n->conf))
        world_fail("%s", n->machine->why);
}

static void node_stop(struct peer *n)
{
    machine_stop(n->machine);
    while (n->machine->up && !world.failed) pause_for(100 * SIM_MS);
}

static void node_rewind(const struct peer *n)
{
    files_check(n, true);
    EACH_TABLE(t) t->copies[n - cluster.nodes].rewound = true;
}

enum ending { STOPPED, KILLED, POWERLESS, ENDINGS_N };

static enum ending node_end(struct peer *n)
{
    enum ending how = (enum ending)world_below(ENDINGS_N);
    if (how == STOPPED) node_stop(n);
    else machine_kill(n->machine, how == POWERLESS);
    if (how == POWERLESS) node_rewind(unjudged = n);
    return how;
}

static struct disk *older; /* a copy of the disk, from before the last writes */

static bool file_harm(const struct peer *n, const char *folder, const char *suffix, bool last_too)
{
    static const char *const results[] = {"removed", "shortened", "changed by a bit",
                                          "replaced by an older copy"};
    struct damage d;
    enum harm how = (enum harm)world_below(HARMS_N);
    if (strcmp(suffix, ".txnindex") == 0 && world_below(2)) how = HARM_FLIP; /* the hardest to notice */
    files_check(n, n == unjudged);
    if (!disk_harm(n->machine->disk, older, folder, suffix, last_too, how, &d)) return false;
    logline(LOG_INFO, "sim", "node %d: %s is %s (position %lld)", n->id, d.path, results[how],
            (long long)d.pos);
    files_check(n, true);
    return true;
}

/* One file of each replicated table. While the node runs, the scrubber has to find it. */
static void tables_harm(const struct peer *n, bool crashed)
{
    static const char *const suffixes[] = {".log",
                                           ".log",
                                           ".log",
                                           ".log",
                                           ".index",
                                           ".timeindex",
                                           ".txnindex",
                                           ".txnindex",
                                           ".snapshot",
                                           LOG_EPOCHS_FILE,
                                           LOG_EPOCHS_FILE,
                                           "partition.metadata",
                                           "purge-point-checkpoint",
                                           ".deleted",
                                           ""};
    EACH_TABLE(t)
    {
        struct copy *c = &t->copies[n - cluster.nodes];
        const char *suffix = DRAW(suffixes);
        bool records = !*suffix || strcmp(suffix, ".log") == 0, running = n->machine->up;
        char folder[40];
        snprintf(folder, sizeof folder, "%s-0", t->name);
        if (t->replicas == 1 || (running && !*suffix)) continue;
        if (!file_harm(n, folder, suffix, !running || !records)) continue;
        c->harmed = records || running;
        c->records_harmed = records;
        c->rewound |= strcmp(suffix, ".deleted") == 0;
        if (records && crashed) unjudged = n;
    }
}

static void node_file_harm(const struct peer *n)
{
    static const char *const files[][2] = {{NULL, "recovery-point-offset-checkpoint"},
                                           {NULL, "log-start-offset-checkpoint"},
                                           {NULL, "log-start-offset-checkpoint"},
                                           {NULL, "log-start-offset-checkpoint"},
                                           {NULL, "replication-offset-checkpoint"},
                                           {NULL, "cleaner-offset-checkpoint"},
                                           {NULL, "txn-index-checkpoint"},
                                           {NULL, "topic-id-checkpoint"},
                                           {NULL, ".kafka_cleanshutdown"},
                                           {NULL, "metadata-commit-mark"},
                                           {"__cluster_metadata-0", "quorum-state"},
                                           {"__cluster_metadata-0", LOG_EPOCHS_FILE},
                                           {"__cluster_metadata-0", ".checkpoint"},
                                           {"__cluster_metadata-0", ".index"},
                                           {"__cluster_metadata-0", ".log"},
                                           {"__cluster_metadata-0", ".log"},
                                           {"__cluster_metadata-0", ""}};
    const char *const *file = DRAW(files);
    file_harm(n, file[0], file[1], true);
}

static void move_begin(const struct peer *n, const struct table *t)
{
    int32_t partition = 0;
    const struct part *p = table_replica(t, n);
    struct kp_alter_replica_log_dirs_request_topic topic = {slice_cstr(t->name), &partition, 1};
    struct kp_alter_replica_log_dirs_request_dir dir = {slice_cstr(p && p->dir ? "/d1" : "/d2"), &topic, 1};
    node_call(n, KP_API_ALTER_REPLICA_LOG_DIRS, 2, &(struct kp_alter_replica_log_dirs_request){&dir, 1});
}

static void move_by_hand(const struct peer *n, const struct table *t)
{
    struct disk *d = n->machine->disk;
    char name[40];
    snprintf(name, sizeof name, "%s-0", t->name);
    bool in_first = disk_file(d, "/d1", name), in_second = disk_file(d, "/d2", name);
    const char *from = in_first ? "d1" : "d2", *to = in_first ? "d2" : "d1";
    if (in_first == in_second) return;
    disk_put(d, disk_file(d, "", to), name, disk_file(d, from, name));
    disk_forget_name(disk_file(d, "", from), name);
}

enum mishap {
    ABSENCE,
    TABLES,
    TABLES_AGAIN,
    TABLES_RUNNING,
    NODE_FILE,
    NODE_FILE_AGAIN,
    OLD_COPY,
    MOVE,
    MOVE_BY_HAND,
    MISHAPS_N
};

/* Whether some node has min.insync.replicas=1 for the table. */
static bool table_commits_alone(const struct table *t)
{
    EACH_NODE(n)
    {
        const struct part *p = table_replica(t, n);
        if (p && p->cfg.min_insync_replicas == 1) return true;
    }
    return false;
}

static void mishap_strike(struct peer *n, enum mishap what)
{
    if (what == TABLES_RUNNING) {
        tables_harm(n, false);
        agreement_await();
    }
    if (what == NODE_FILE) records_delete(&tables[EVENTS]); /* so that the checkpoint has a start offset */
    if (what == MOVE) {
        if (world_below(2))
            machines_part_one_way(check_controller() ? check_controller()->machine : n->machine, n->machine,
                                  world.now_ns + 3 * SIM_S);
        EACH_TABLE(t) if (world_below(2)) move_begin(n, t);
        pause_for((int64_t)world_below(world_below(2) ? 50 * SIM_MS : 2 * SIM_S));
    }
    if (world.failed) return;

    bool commits_alone = table_commits_alone(&tables[AGING]);
    enum ending ending = node_end(n);
    if (what == TABLES_RUNNING && ending != STOPPED) unjudged = n;
    bool all_stop = what != OLD_COPY && world_below(4) == 0;
    if (all_stop && ending != STOPPED)
        table_change(&tables[PAIR]);                    /* its one eligible replica must be whole */
    if (all_stop && ending != STOPPED && commits_alone) /* then so must that of the others */
        EACH_TABLE(t) if (t->replicas == REPLICAS && t != &tables[OFFSETS]) table_change(t);
    if (all_stop) EACH_NODE(other) node_stop(other);
    if (world.failed) return;
    if (what == TABLES || what == TABLES_AGAIN) tables_harm(n, ending != STOPPED);
    if (what == NODE_FILE || what == NODE_FILE_AGAIN) node_file_harm(n);
    if (what == MOVE_BY_HAND) EACH_TABLE(t) move_by_hand(n, t);
    if (what == OLD_COPY && n != solo_node) {
        n->machine->disk = older;
        node_rewind(n);
    }
    if (!all_stop) tables_change(world_below(2) ? 60 : world_below(10));
}

static void mishap(struct peer *n)
{
    enum mishap what = (enum mishap)world_below(MISHAPS_N);
    older = disk_copy(n->machine->disk);
    if (world_below(2)) setting_change(&cluster.nodes[world_below(REPLICAS)]);
    tables_change(10 + world_below(20));
    logline(LOG_INFO, "sim", "mishap %d strikes node %d", what, n->id);
    mishap_strike(n, what);

    n->machine->link_bytes_per_s = world_below(3) ? 0 : 30000;
    EACH_NODE(other) node_start(other);
    if (world_below(2)) tables_change(world_below(15));
    else pause_for((int64_t)world_below(3 * SIM_S));
    if (world_below(3) == 0 && !world.failed) {
        node_end(n);
        node_start(n);
    }
    agreement_await();
    EACH_TABLE(t) t->copies[n - cluster.nodes].harmed = t->copies[n - cluster.nodes].records_harmed = false;
}

/* With min.insync.replicas=1, only an operator could tell that another replica has everything. */
static void all_crash(struct peer *n)
{
    EACH_NODE(other) setting_put(other, (const char *const[]){NULL, "min.insync.replicas", "2"});
    tables_change(3);
    if (world_below(2)) pause_for(25 * SIM_S); /* so that the checkpoints cover the last records */
    if (world_below(2) && !world.failed) {     /* it lags behind the others */
        machine_kill(n->machine, false);
        tables_change(1 + world_below(4));
    }
    if (world.failed) return;
    logline(LOG_INFO, "sim", "all nodes crash, and node %d is damaged", n->id);
    EACH_NODE(other) if (other->machine->up) machine_kill(other->machine, false);
    files_check(unjudged = n, false);
    EACH_TABLE(t)
    {
        struct copy *c = &t->copies[n - cluster.nodes];
        struct damage d;
        char folder[40];
        snprintf(folder, sizeof folder, "%s-0", t->name);
        c->harmed = c->records_harmed = t->replicas > 2 && disk_harm_end(n->machine->disk, folder, &d);
        if (c->harmed) logline(LOG_INFO, "sim", "%s is changed at position %lld", d.path, (long long)d.pos);
    }

    EACH_NODE(other) if (other != n) node_start(other);
    pause_for((int64_t)world_below(8 * SIM_S));
    node_start(n);
    agreement_await();
}

/* Index entries that look sound, which chance hardly ever makes. The inventory does not cover the active
 * segment, so only the checkpoint's checksum shows the wrong producer. Only the scrubber finds the time. */
static void indexes_harm(struct peer *n)
{
    struct table *t = &tables[EVENTS];
    struct damage d;
    EACH_TABLE(x) x->copies[n - cluster.nodes].harmed = x->copies[n - cluster.nodes].records_harmed = false;
    open_producers[EVENTS] = ++serial;
    record_write(t, serial, serial, open_producers[EVENTS]);
    transaction_end_as(t, false);
    agreement_await();
    if (world.failed) return;

    node_stop(n);
    if (disk_harm_last_abort(n->machine->disk, "events-0", &d))
        logline(LOG_INFO, "sim", "node %d: %s names another producer", n->id, d.path);
    if (world_below(2) && disk_harm_sealed_time(n->machine->disk, "events-0", &d))
        logline(LOG_INFO, "sim", "node %d: %s has an earlier time", n->id, d.path);
    node_start(n);
    agreement_await();
}

static void table_create(const struct table *t)
{
    char retention_ms[12];
    snprintf(retention_ms, sizeof retention_ms, "%d", t->kind == TABLE_EXPIRING ? TABLE_RETENTION_MS : -1);
    const char *const settings[][2] = {{"cleanup.policy", t->kind == TABLE_COMPACTED ? "compact" : "delete"},
                                       {"retention.ms", retention_ms},
                                       {"min.insync.replicas", "1"}};
    ask_create_topic(calling = probes, t->name, 1, t->replicas, settings, t->replicas > 2 ? 2 : 3,
                     response_note);
    cluster_run_until(SIM_FOREVER, call_is_over);
    if (error) world_fail("CreateTopics: error %d", error);
}

void damaged_run(void)
{
    EACH_NODE(n)
    {
        node_start(n);
        probe_init(&probes[n - cluster.nodes], n->machine, NULL);
    }
    pause_for(15 * SIM_S);
    EACH_TABLE(t) if (!world.failed) table_create(t);
    pause_for(3 * SIM_S);
    EACH_NODE(n) if (table_replica(&tables[SOLO], n)) solo_node = n;
    if (!solo_node) world_fail("no node has the table solo");

    for (int round = 0; round < ROUNDS && !world.failed; round++) {
        tables_change(world_below(10));
        mishap(&cluster.nodes[world_below(REPLICAS)]);
    }
    struct peer *n = &cluster.nodes[world_below(REPLICAS)];
    all_crash(n);
    if (!world.failed && world_below(2)) indexes_harm(n);
}
