/* A tiered topic whose records age. Each batch is one record of a fixed size, so that offsets measure bytes.
 * Records are also deleted by request, tiering is switched off and on, and the topic is replaced by a new
 * one.
 *
 *   - A leader's start offset passes no acknowledged record that retention keeps.
 *   - A fetch is out of range only outside the leader's log, and returns that log's records, without a gap.
 *   - In the end, every record from the start offset on can be read, and retention has done its work.
 *
 * In some runs leaders are elected uncleanly. Only records of the leader's own epoch are then sure to stay.
 */
#include "base/grow.h"
#include "base/i64s.h"
#include "cluster_int.h"
#include "controller/controller_int.h"
#include "kp/delete_records.h"
#include "kp/delete_topics.h"
#include "kp/create_topics.h"
#include "kp/fetch.h"
#include "kp/incremental_alter_configs.h"
#include "kp/produce.h"
#include "sim_int.h"
#include "tier/tier_int.h"
#include "tiers.h"

#include <stdio.h>
#include <stdlib.h>

#define NAME_PREFIX "aging-"
#define PARTS 2
#define VALUE_BYTES 40
#define BATCH_BYTES (BATCH_HEAD_BYTES + VALUE_BYTES + 7)
#define SEGMENT_RECORDS (tiers.alone ? 3 : 18)
#define GAP_NS (30 * SIM_S)
#define FINISH_NS (180 * SIM_S)

struct acked {
    int64_t offset, time_ms;
    uint64_t number;
    int32_t epoch; /* -1: another leader may have written it */
};

static struct {
    char name[24];
    int generation;
    bool made, deleted, unclean; /* deleted: that was requested */
    int16_t replicas;
    int64_t retention_ms, retention_bytes;
    int64_t latest_ms; /* that any clock has shown */
    struct {
        struct acked *v;
        int n, cap;
        int64_t end_offset; /* the highest that a replica has had */
        int64_t released;   /* records below may go, because somebody has asked for it */
        int64_t whole_ns;   /* when its leader last had no gap, or could not know */
    } parts[PARTS];
    bool off;             /* tiering may be switched off */
    bool off_unanswered;  /* a frozen broker may still carry out that request */
    int64_t on_at_offset; /* it has been on again since this offset of the metadata */
    struct i64s seen_at;  /* for each generation, the last offset of the metadata that had it */
} topic;

/* The metadata snapshot from which each broker last started. */
static struct {
    uint64_t life;
    int64_t end_offset;
} started_from[NODES_MAX];

/* ---- checks from inside ---- */
static bool is_kept(const struct part *p, const struct acked *a)
{
    int64_t newer_bytes = (topic.parts[p->index].end_offset - a->offset - 1) * BATCH_BYTES;
    if (a->offset < topic.parts[p->index].released || (topic.unclean && a->epoch != p->leader_epoch))
        return false;
    if (topic.retention_bytes >= 0 && newer_bytes >= topic.retention_bytes) return false;
    return topic.retention_ms < 0 || a->time_ms >= topic.latest_ms - topic.retention_ms;
}

static void check_start_offset(const struct part *p)
{
    for (int i = topic.parts[p->index].n; i-- > 0;) {
        const struct acked *a = &topic.parts[p->index].v[i];
        if (a->offset < log_start_offset(p->log) && is_kept(p, a))
            world_fail("%s starts at offset %lld, but offset %lld is within its retention",
                       log_directory(p->log), (long long)log_start_offset(p->log), (long long)a->offset);
    }
}

static void start_note(const struct machine *m)
{
    const struct controller *c = m->run->brokers[0].ctl;
    int i = m->run->node.id - 1;
    if (started_from[i].life == m->life) return;
    started_from[i].life = m->life;
    started_from[i].end_offset = c->snapshots_n ? c->snapshots[c->snapshots_n - 1].end_offset : 0;
}

bool aging_is_forgotten(const char *name)
{
    if (strncmp(name, NAME_PREFIX, strlen(NAME_PREFIX)) != 0 || strcmp(name, topic.name) == 0) return false;
    int64_t seen_at = topic.seen_at.v[strtol(name + strlen(NAME_PREFIX), NULL, 10) - 1];
    for (int i = 0; i < cluster.brokers_n; i++)
        if (started_from[i].end_offset <= seen_at + 1) return false;
    return true;
}

void aging_turned(struct machine *m)
{
    if (!m->run || m->ended) return;
    start_note(m);
    topic.latest_ms = max_i64(topic.latest_ms, os_wall_ms(m->loops[0]));
    for (int k = 0; k < m->loops_n; k++) {
        struct broker *b = &m->run->brokers[k];
        const struct image_topic *t = image_topic(&b->image, slice_cstr(topic.name));
        bool behind = topic.off || b->image.offset < topic.on_at_offset;
        if (t && b->image.offset > topic.seen_at.v[topic.generation - 1])
            topic.seen_at.v[topic.generation - 1] = b->image.offset;
        for (int32_t i = 0; t && i < PARTS; i++) {
            const struct part *p = parts_find(&b->parts, t->id, i);
            if (!p || !p->log) continue;
            topic.parts[i].end_offset = max_i64(topic.parts[i].end_offset, log_end_offset(p->log));
            if (behind || topic.deleted || (topic.off_unanswered && !part_tiered(p)))
                topic.parts[i].released = topic.parts[i].end_offset;
        }
    }
}

/* A leader that can read the metadata topic soon finds out where its log starts. */
static bool has_gap(const struct part *p)
{
    struct broker *b = p->home->shard->broker;
    struct tier_part *tp = part_tiered(p) ? tier_part_find(b->tiers, p->topic_id, p->index) : NULL;
    if (!tp || !tp->known || tier_feed_why(tp) || topic.unclean ||
        cluster.nodes[b->node->id - 1].struck_until_ns > world.now_ns)
        return false;
    const struct tier_view v = tier_view(tp, p);
    return tier_covered_to(&v, v.start_offset) < v.local_start_offset;
}

/* Clients would rarely notice, because a replica also looks into the store before it deletes a segment. */
static void check_uploads(const struct part *p)
{
    struct broker *b = p->home->shard->broker;
    struct tier_part *tp = part_tiered(p) ? tier_part_find(b->tiers, p->topic_id, p->index) : NULL;
    if (!tp) return;
    const struct tier_view v = tier_view(tp, p);
    const struct tier_segment *s;
    for (int64_t at = v.start_offset; (s = tier_segment_at(&v, at, &at)) != NULL;)
        if (s->state != TIERED_COPY_FINISHED)
            world_fail("%s relies on an unfinished copy of segment %lld", log_directory(p->log),
                       (long long)s->start_offset);
}

static void look(void *arg, uint64_t tag)
{
    (void)arg, (void)tag;
    for (int32_t i = 0; i < PARTS; i++) {
        const struct part *p = tiers_leader(topic.name, i);
        if (p && !log_faulted(p->log)) check_start_offset(p);
        if (p && !log_faulted(p->log)) check_uploads(p);
        if (!p || log_faulted(p->log) || !has_gap(p)) topic.parts[i].whole_ns = world.now_ns;
        if (p && world.now_ns - topic.parts[i].whole_ns > GAP_NS)
            world_fail("%s has records that are neither local nor remote", log_directory(p->log));
    }
    world_at(world.now_ns + SIM_S, look, NULL, 0);
}

/* The replica on a node, if it still leads in this epoch. */
static struct part *still_leading(int32_t index, int32_t node, int32_t epoch)
{
    struct part *p = tiers_leader(topic.name, index);
    return p && p->leader == node && p->leader_epoch == epoch && !log_faulted(p->log) ? p : NULL;
}

/* ---- clients ---- */
struct client_state {
    struct caller caller;
    int generation;
    int32_t partition, node, epoch;
    uint64_t life; /* of that node */
};

/* Returns the leader's probe, or NULL if `again` will be called later. */
static struct probe *client_begin(struct client_state *c, caller_again *again, void *arg)
{
    if (world.failed || caller_busy(&c->caller)) return NULL;
    if (!topic.made) {
        world_at(world.now_ns + SIM_S, again, arg, 0);
        return NULL;
    }
    if (c->generation != topic.generation) {
        caller_forget(&c->caller);
        memset(c->caller.epoch, 0, sizeof c->caller.epoch);
    }
    c->generation = topic.generation;
    struct probe *leader = caller_leader(&c->caller, c->partition, again);
    if (!leader) return NULL;
    c->node = (int32_t)(leader - c->caller.to) + 1;
    c->epoch = c->caller.epoch[c->partition];
    c->life = leader->machine->life;
    return leader;
}

/* Returns whether the response is a success that counts. */
static bool client_heard(struct client_state *c, int err, const char *what)
{
    if (err) caller_forget(&c->caller);
    if (err && !kafka_error_retriable(err))
        world_fail("%s of %s-%d: error %d", what, topic.name, c->partition, err);
    return !err && c->generation == topic.generation;
}

static struct {
    struct client_state c;
    struct acked record;
    bool rests;
} writer;
static void writer_go(void *arg, uint64_t tag);

static void produced(struct probe *c, const void *resp)
{
    const struct kp_produce_response *r = resp;
    const struct kp_produce_response_partition_produce *o = r ? r->responses[0].partition_responses : NULL;
    int32_t i = writer.c.partition;
    (void)c;
    if (client_heard(&writer.c, o ? o->error_code : KERR_NETWORK_EXCEPTION, "Produce")) {
        writer.record.offset = o->base_offset;
        writer.record.epoch = still_leading(i, writer.c.node, writer.c.epoch) ? writer.c.epoch : -1;
        topic.parts[i].v =
            grown(topic.parts[i].v, topic.parts[i].n, &topic.parts[i].cap, sizeof writer.record);
        topic.parts[i].v[topic.parts[i].n++] = writer.record;
    }
    writer.c.partition = (int32_t)world_below(PARTS);
    world_at(world.now_ns + (int64_t)world_below(world_below(100) ? 80 * SIM_MS : 10 * SIM_S), writer_go,
             NULL, 0);
}

static void writer_go(void *arg, uint64_t tag)
{
    if (writer.rests) return;
    struct probe *leader = cluster.quiet ? NULL : client_begin(&writer.c, writer_go, arg);
    uint8_t value[VALUE_BYTES] = {0};
    struct batch_builder b;
    (void)tag;
    if (!leader) return;
    store_be64(value, ++writer.record.number);
    writer.record.time_ms = SIM_EPOCH_MS + world.wall_offset_ms + world.now_ns / SIM_MS;
    batch_builder_init(&b);
    batch_add(&b, writer.record.time_ms, (struct slice){0}, slice_of(value, sizeof value), NULL, 0);
    ASSERT(batch_builder_bytes(&b) == BATCH_BYTES);
    ask_produce(leader, topic.name, writer.c.partition, -1, &b, produced);
}

void aging_rest(void)
{
    writer.rests = true;
}

bool aging_owns(const struct part *p)
{
    return strcmp(p->topic, topic.name) == 0;
}

struct reader {
    struct client_state c;
    int64_t position;
    int64_t asked_end; /* of the leader's log, when the request left; -1: not known */
    int32_t bytes_max;
    bool last, done;
};
static struct reader readers[1 + PARTS];
static void reader_go(void *arg, uint64_t tag);

static void check_batch(const struct reader *r, const struct part *p, const uint8_t *batch,
                        const struct batch_head *h)
{
    int32_t i = r->c.partition;
    uint64_t number = load_be64(batch + BATCH_BYTES - VALUE_BYTES - 1);
    if (h->base_offset != r->position || !batch_crc_ok(batch, h->bytes))
        world_fail("%s-%d: offset %lld was asked for, and %lld came", topic.name, i, (long long)r->position,
                   (long long)h->base_offset);
    int32_t epoch = p ? log_epoch_of(p->log, h->base_offset) : -1;
    if (epoch >= 0 && epoch != h->leader_epoch)
        world_fail("%s-%d: offset %lld came from epoch %d, but the leader has it in epoch %d", topic.name, i,
                   (long long)h->base_offset, h->leader_epoch, epoch);
    for (const struct acked *a = topic.parts[i].v; a < topic.parts[i].v + topic.parts[i].n; a++)
        if (a->offset == h->base_offset && a->number != number &&
            (!topic.unclean || a->epoch == h->leader_epoch))
            world_fail("%s-%d: offset %lld has record %llu, but %llu was acknowledged there", topic.name, i,
                       (long long)a->offset, (unsigned long long)number, (unsigned long long)a->number);
}

static void take_records(struct reader *r, const struct part *p,
                         const struct kp_fetch_response_partition_data *d)
{
    struct batch_head h;
    struct slice s = d->records.s;
    if ((int64_t)s.n > max_i64(r->bytes_max, BATCH_BYTES))
        world_fail("%zu bytes came, and %d were asked for", s.n, r->bytes_max);
    for (; !world.failed && batch_head_parse(s, &h) == 0;
         s = slice_of(s.p + h.bytes, s.n - (size_t)h.bytes), r->position++)
        check_batch(r, p, s.p, &h);
    r->done = r->last && r->position >= d->high_watermark;
}

static void fetched(struct probe *c, const void *resp)
{
    struct reader *r = c->arg;
    const struct kp_fetch_response *f = resp;
    int err = !f              ? KERR_NETWORK_EXCEPTION
              : f->error_code ? f->error_code
                              : f->responses[0].partitions[0].error_code;
    bool same = r->c.generation == topic.generation && r->c.life == c->machine->life;
    const struct part *p = same ? still_leading(r->c.partition, r->c.node, r->c.epoch) : NULL;
    if (err == KERR_OFFSET_OUT_OF_RANGE) {
        if (p && r->position >= log_start_offset(p->log) && r->position <= r->asked_end)
            world_fail("%s: offset %lld is out of range, but the log starts at %lld", log_directory(p->log),
                       (long long)r->position, (long long)log_start_offset(p->log));
        r->position = -1;
    } else if (client_heard(&r->c, err, "Fetch")) take_records(r, p, f->responses[0].partitions);
    if (!r->last && world_below(8) == 0) {
        r->c.partition = (int32_t)world_below(PARTS);
        r->position = -1;
    }
    if (!r->done)
        world_at(world.now_ns + (int64_t)world_below(r->last ? 20 * SIM_MS : 300 * SIM_MS), reader_go, r, 0);
}

static void reader_go(void *arg, uint64_t tag)
{
    struct reader *r = arg;
    struct probe *leader = cluster.quiet && !r->last ? NULL : client_begin(&r->c, reader_go, r);
    (void)tag;
    if (!leader) return;
    const struct part *p = still_leading(r->c.partition, r->c.node, r->c.epoch);
    int64_t start = p ? log_start_offset(p->log) : 0;
    r->asked_end = p ? log_end_offset(p->log) : -1;
    if (r->position < 0)
        r->position =
            start + (r->last || !p ? 0 : (int64_t)world_below((uint64_t)(r->asked_end - start + 1)));
    r->bytes_max = r->last || world_below(2) ? 1 << 20 : 1 + (int32_t)world_below(1000);
    ask_fetch(leader, topic.name, r->c.partition, r->c.epoch, r->position, (int32_t)world_below(500),
              r->bytes_max, fetched);
}

/* ---- administration ---- */
static struct {
    struct client_state c;
    enum { CREATE, IDLE, TRIM, SWITCH_OFF, SWITCH_ON, DELETE } next;
} admin;
static void admin_go(void *arg, uint64_t tag);

static int64_t newest_metadata(void)
{
    int64_t offset = 0;
    for (const struct peer *n = cluster.nodes; n < cluster.nodes + cluster.n; n++)
        if (n->machine->run && !n->machine->ended)
            offset = max_i64(offset, n->machine->run->brokers[0].image.offset);
    return offset;
}

static void topic_replace(void)
{
    snprintf(topic.name, sizeof topic.name, NAME_PREFIX "%d", ++topic.generation);
    i64s_add(&topic.seen_at, 0);
    topic.made = topic.deleted = topic.off_unanswered = false;
    for (int i = 0; i < PARTS; i++)
        topic.parts[i].n = 0, topic.parts[i].end_offset = topic.parts[i].released = 0;
}

static void admin_done(int err, const char *what)
{
    int64_t pause = (int64_t)world_below(tiers.alone ? 60 * SIM_S : 200 * SIM_S);
    if (err && !kafka_error_retriable(err) && err != KERR_INVALID_REPLICATION_FACTOR)
        world_fail("%s of %s: error %d", what, topic.name, err);
    logline(LOG_INFO, "sim", "%.3f s: %s of %s: error %d", (double)world.now_ns / 1e9, what, topic.name, err);
    topic.off_unanswered |= err && admin.next == SWITCH_OFF;
    if (err) pause = SIM_S;
    else if (admin.next == SWITCH_OFF) {
        admin.next = SWITCH_ON;
        pause = (int64_t)world_below(world_below(2) ? SIM_S : 30 * SIM_S);
    } else if (admin.next == DELETE) {
        topic_replace();
        admin.next = CREATE;
        pause = 0;
    } else {
        if (admin.next == SWITCH_ON) topic.on_at_offset = newest_metadata();
        topic.off = false;
        topic.made = true;
        admin.next = IDLE;
    }
    world_at(world.now_ns + pause, admin_go, NULL, 0);
}

static void created(struct probe *c, const void *resp)
{
    int err = resp ? ((const struct kp_create_topics_response *)resp)->topics[0].error_code
                   : KERR_NETWORK_EXCEPTION;
    (void)c;
    admin_done(err == KERR_TOPIC_ALREADY_EXISTS ? 0 : err, "CreateTopics");
}

static void create(struct probe *to)
{
    char ms[24], bytes[24], segment[24];
    snprintf(ms, sizeof ms, "%lld", (long long)topic.retention_ms);
    snprintf(bytes, sizeof bytes, "%lld", (long long)topic.retention_bytes);
    snprintf(segment, sizeof segment, "%d", SEGMENT_RECORDS * BATCH_BYTES);
    const char *const settings[][2] = {{"retention.ms", ms},
                                       {"retention.bytes", bytes},
                                       {"internal.segment.bytes", segment},
                                       {"local.retention.ms", world_below(2) ? "5000" : "-2"},
                                       {"remote.log.delete.on.disable", "true"},
                                       {"min.insync.replicas", topic.unclean ? "1" : "2"},
                                       {"unclean.leader.election.enable", topic.unclean ? "true" : "false"}};
    ask_create_topic(to, topic.name, PARTS, topic.replicas, settings, NELEMS(settings), created);
}

static void deleted(struct probe *c, const void *resp)
{
    int err = resp ? ((const struct kp_delete_topics_response *)resp)->responses[0].error_code
                   : KERR_NETWORK_EXCEPTION;
    (void)c;
    admin_done(err == KERR_UNKNOWN_TOPIC_OR_PARTITION ? 0 : err, "DeleteTopics");
}

static void switched(struct probe *c, const void *resp)
{
    const struct kp_incremental_alter_configs_response *r = resp;
    (void)c;
    admin_done(r ? r->responses[0].error_code : KERR_NETWORK_EXCEPTION, "IncrementalAlterConfigs");
}

static void switch_tiering(struct probe *to, bool on)
{
    struct kp_incremental_alter_configs_request_alterable_config config = {
        slice_cstr("remote.storage.enable"), 0, slice_cstr(on ? "true" : "false")};
    struct kp_incremental_alter_configs_request_alter_configs_resource resource = {2, slice_cstr(topic.name),
                                                                                   &config, 1};
    topic.off = true;
    /* The remote records go even while no replica is running, which aging_turned would miss. */
    for (int i = 0; i < PARTS; i++) topic.parts[i].released = topic.parts[i].end_offset;
    probe_call(to, KP_API_INCREMENTAL_ALTER_CONFIGS, 1,
               &(struct kp_incremental_alter_configs_request){&resource, 1, false}, switched);
}

void aging_delete_unclaimed(void)
{
    struct kp_incremental_alter_configs_request_alterable_config config = {
        slice_cstr("moldau.remote.delete.unclaimed"), 0, slice_cstr("true")};
    struct kp_incremental_alter_configs_request_alter_configs_resource brokers = {4, slice_cstr(""), &config,
                                                                                  1};
    probe_call(caller_any(&admin.c.caller), KP_API_INCREMENTAL_ALTER_CONFIGS, 1,
               &(struct kp_incremental_alter_configs_request){&brokers, 1, false}, switched);
}

/* The last DeleteRecords, and the partition when it was sent. */
static struct {
    int64_t offset; /* -1: it deletes nothing new */
    int32_t partition_epoch;
    uint64_t starts;
} trimming;

static uint64_t starts_count(void)
{
    uint64_t n = 0;
    for (int i = 0; i < cluster.n; i++) n += cluster.nodes[i].machine->life;
    return n;
}

static void check_trimmed(const struct part *leader)
{
    if (!leader || !leader->isr || leader->isr->partition_epoch != trimming.partition_epoch ||
        starts_count() != trimming.starts)
        return;
    for (const struct peer *n = cluster.nodes; n < cluster.nodes + cluster.n; n++)
        for (int k = 0;
             isr_has(leader->isr, n->id) && n->machine->run && !n->machine->ended && k < n->machine->loops_n;
             k++) {
            const struct part *p =
                parts_find(&n->machine->run->brokers[k].parts, leader->topic_id, leader->index);
            if (p && p->log && log_start_offset(p->log) < trimming.offset)
                world_fail("node %d is in sync, and has records whose deletion was acknowledged", n->id);
        }
}

static void trimmed(struct probe *c, const void *resp)
{
    const struct kp_delete_records_response *r = resp;
    (void)c;
    if (r && !r->topics[0].partitions[0].error_code)
        check_trimmed(tiers_leader(topic.name, admin.c.partition));
    caller_forget(&admin.c.caller);
    admin_done(0, "DeleteRecords");
}

static void trim(struct probe *leader)
{
    int32_t i = admin.c.partition;
    int64_t end = topic.parts[i].end_offset;
    struct kp_delete_records_request_partition part = {
        i, end - (int64_t)world_below((uint64_t)min_i64(end, 200) + 1)};
    struct kp_delete_records_request_topic t = {slice_cstr(topic.name), &part, 1};
    topic.parts[i].released = max_i64(topic.parts[i].released, part.offset);
    const struct part *p = tiers_leader(topic.name, i);
    trimming.offset = p && log_start_offset(p->log) < part.offset ? part.offset : -1;
    trimming.partition_epoch = p && p->isr ? p->isr->partition_epoch : -1;
    trimming.starts = starts_count();
    probe_call(leader, KP_API_DELETE_RECORDS, 2, &(struct kp_delete_records_request){&t, 1, 10000}, trimmed);
}

static void admin_go(void *arg, uint64_t tag)
{
    static const int choices[] = {TRIM, TRIM, TRIM, TRIM, SWITCH_OFF, DELETE};
    (void)tag;
    if (world.failed || ((cluster.quiet || writer.rests) && admin.next == IDLE)) return;
    if (admin.next == IDLE) admin.next = choices[world_below(NELEMS(choices))];
    struct slice name = slice_cstr(topic.name);
    struct probe *to =
        admin.next == TRIM ? client_begin(&admin.c, admin_go, arg) : caller_any(&admin.c.caller);
    if (!to) return;
    topic.deleted |= admin.next == DELETE;
    if (admin.next == CREATE) create(to);
    else if (admin.next == TRIM) trim(to);
    else if (admin.next != DELETE) switch_tiering(to, admin.next == SWITCH_ON);
    else
        probe_call(
            to, KP_API_DELETE_TOPICS, 5,
            &(struct kp_delete_topics_request){.topic_names = &name, .topic_names_n = 1, .timeout_ms = 10000},
            deleted);
}

/* ---- its part of a run ---- */
void aging_start(struct machine *const *brokers)
{
    topic.unclean = world_below(3) == 0;
    topic.replicas = topic.unclean ? 2 : world_below(5) ? REPLICAS : 1;
    topic.retention_ms = world_below(2) ? -1 : 30000 + (int64_t)world_below(120000);
    topic.retention_bytes = world_below(2) ? -1 : (100 + (int64_t)world_below(400)) * BATCH_BYTES;
    topic_replace();
    caller_init(&admin.c.caller, brokers, cluster.brokers_n, topic.name, NULL);
    caller_init(&writer.c.caller, brokers, cluster.brokers_n, topic.name, NULL);
    for (size_t i = 0; i < NELEMS(readers); i++) {
        readers[i] = (struct reader){.c.partition = i ? (int32_t)i - 1 : 0, .position = -1, .last = i > 0};
        caller_init(&readers[i].c.caller, brokers, cluster.brokers_n, topic.name, &readers[i]);
    }
    world_at(world.now_ns + 3 * SIM_S, admin_go, NULL, 0);
    world_at(world.now_ns, writer_go, NULL, 0);
    world_at(world.now_ns, reader_go, &readers[0], 0);
    look(NULL, 0);
}

static void check_end(const struct reader *r)
{
    int32_t i = r->c.partition;
    const struct part *p = tiers_leader(topic.name, i);
    if (!p || !r->done) {
        world_fail("%s-%d cannot be read beyond offset %lld", topic.name, i, (long long)r->position);
        return;
    }
    int64_t end = log_end_offset(p->log);
    for (const struct acked *a = topic.parts[i].v; a < topic.parts[i].v + topic.parts[i].n; a++)
        if (a->offset >= end && is_kept(p, a))
            world_fail("%s ends at offset %lld, but %lld was acknowledged", log_directory(p->log),
                       (long long)end, (long long)a->offset);
}

static bool run_until(bool (*enough)(void))
{
    for (int64_t until = world.now_ns + FINISH_NS; world.now_ns < until && !world.failed && !enough();)
        if (!world_step()) world_fail("nothing is left to happen");
    return enough();
}

static bool admin_rests(void)
{
    return admin.next == IDLE;
}

/* Segments that share records count as empty, so a few more may stay than retention.bytes asks for. */
static bool sizes_kept(void)
{
    for (int32_t i = 0; i < PARTS && topic.retention_bytes >= 0; i++) {
        const struct part *p = tiers_leader(topic.name, i);
        if (!p) return false;
        int64_t spare = (int64_t)(2 * p->leader_epoch + 3) * SEGMENT_RECORDS;
        if ((log_end_offset(p->log) - log_start_offset(p->log) - spare) * BATCH_BYTES > topic.retention_bytes)
            return false;
    }
    return true;
}

/* The last fault may still stop a leader after it has been read, and check_end needs the next one. */
static bool all_read(void)
{
    for (int32_t i = 0; i < PARTS; i++)
        if (!readers[i + 1].done || !tiers_leader(topic.name, i)) return false;
    return true;
}

void aging_finish(void)
{
    if (!run_until(admin_rests)) world_fail("a change of %s does not end", topic.name);
    for (int i = 1; i <= PARTS; i++) reader_go(&readers[i], 0);
    (void)run_until(all_read);
    for (int i = 1; i <= PARTS && !world.failed; i++) check_end(&readers[i]);
    if (!run_until(sizes_kept)) world_fail("%s keeps far more than retention.bytes", topic.name);
}
