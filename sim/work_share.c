/* A share group whose members accept, release, reject, stall and crash, and what must hold:
 *
 * 1. A record whose acceptance or rejection was confirmed is not delivered again.
 * 2. A confirmed release counts, and no record is delivered more often than the limit allows.
 * 3. Without faults the lag falls to 0, although one member hangs with its connection open.
 * 4. By then every record that was acknowledged to the writer is accepted or in the dead-letter topic.
 *
 * Records are known by a number in their value, since a power failure frees the offsets of unsynced ones. */
#include "work_share.h"
#include "caller.h"
#include "node.h"
#include "base/grow.h"
#include "kp/describe_share_group_offsets.h"
#include "kp/fetch.h"
#include "kp/incremental_alter_configs.h"
#include "kp/produce.h"
#include "kp/share_group_heartbeat.h"
#include "share/window.h"

#include <stdio.h>

#define GROUP "queue"
#define DEAD "dlq.queue"
#define PARTS 3
#define MEMBERS 5
#define HELD_MAX 200
#define DELIVERIES_MAX 5
#define POISON_EVERY 41

struct sharing sharing;

static struct {
    int brokers_n;
    const char *topic;
    bool *made;
    bool assigned; /* a member has partitions, so the internal topics exist */
    const bool *quiet;
    uint64_t recklessness; /* a member fails once in so many steps */
    struct fate {
        bool written, accepted, dead;
        int16_t released; /* the delivery whose release was confirmed */
        int64_t released_ns, settled_ns;
    } * fates;
    size_t n, cap;
} the;

/* Calls cb for each record, with the fate that its value names. */
static void records_each(struct slice s, void *arg, void (*cb)(void *arg, int64_t offset, size_t number))
{
    struct batch_head h;
    struct record_iter it;
    struct record r;
    for (; batch_head_parse(s, &h) == 0; s = slice_of(s.p + h.bytes, s.n - (size_t)h.bytes)) {
        record_iter_init(&it, &h, slice_of(s.p + BATCH_HEAD_BYTES, (size_t)h.bytes - BATCH_HEAD_BYTES));
        while (record_next(&it, &r)) {
            if (r.value.n == 8 && load_be64(r.value.p) < the.n) cb(arg, r.offset, load_be64(r.value.p));
            else world_fail("offset %lld has a record that nobody wrote", (long long)r.offset);
        }
    }
}

/* ---- the writer, which also sets everything up ---- */
static struct {
    struct caller caller;
    enum { MAKE_DEAD, MAKE_TOPIC, WRITE_EARLY, CONFIGURE, WRITE } step;
    size_t first; /* of the batch under way */
    bool all;
} writer;
static void writer_go(void *arg, uint64_t tag);

static void writer_answered(struct probe *c, const void *resp)
{
    int err = KERR_NETWORK_EXCEPTION;
    if (resp && c->key == KP_API_PRODUCE)
        err = ((const struct kp_produce_response *)resp)->responses[0].partition_responses[0].error_code;
    else if (resp && c->key == KP_API_CREATE_TOPICS)
        err = ((const struct kp_create_topics_response *)resp)->topics[0].error_code;
    else if (resp)
        err = ((const struct kp_incremental_alter_configs_response *)resp)->responses[0].error_code;
    if (err && err != KERR_TOPIC_ALREADY_EXISTS) caller_forget(&writer.caller);
    else {
        for (size_t i = writer.first; i < the.n; i++) the.fates[i].written = writer.all;
        if (writer.step < WRITE && (writer.step != WRITE_EARLY || the.assigned))
            *the.made = ++writer.step > MAKE_TOPIC;
    }
    world_at(world.now_ns + (int64_t)world_below(world_below(30) ? 400 * SIM_MS : 20 * SIM_S), writer_go,
             NULL, 0);
}

static void writer_configure(struct probe *to)
{
    struct kp_incremental_alter_configs_request_alterable_config v[] = {
        {slice_cstr("share.auto.offset.reset"), 0, slice_cstr("earliest")},
        {slice_cstr("errors.deadletterqueue.topic.name"), 0, slice_cstr(DEAD)},
        {slice_cstr("errors.deadletterqueue.copy.record.enable"), 0, slice_cstr("true")}};
    struct kp_incremental_alter_configs_request_alter_configs_resource group = {32, slice_cstr(GROUP), v,
                                                                                NELEMS(v)};
    const struct kp_incremental_alter_configs_request q = {.resources = &group, .resources_n = 1};
    /* One broker learns of the setting late, and must not skip the records that are already there. */
    struct machine *slow = writer.caller.to[world_below((uint64_t)the.brokers_n)].machine;
    slow->slow_until_ns = max_i64(slow->slow_until_ns, world.now_ns + 5 * SIM_S);
    probe_call(to, KP_API_INCREMENTAL_ALTER_CONFIGS, 1, &q, writer_answered);
}

static void writer_write(void)
{
    int32_t partition = (int32_t)world_below(PARTS);
    struct probe *leader = caller_leader(&writer.caller, partition, writer_go);
    struct batch_builder b;
    uint8_t value[8];
    if (!leader) return;
    batch_builder_init(&b);
    writer.first = the.n;
    writer.all = world_below(3) != 0;
    for (uint64_t left = 1 + world_below(8); left; left--) {
        the.fates = grown_z(the.fates, the.n, &the.cap, sizeof *the.fates);
        the.fates[the.n] = (struct fate){.settled_ns = INT64_MAX};
        store_be64(value, the.n++);
        batch_add(&b, 1, (struct slice){0}, slice_of(value, sizeof value), NULL, 0);
    }
    ask_produce(leader, the.topic, partition, writer.all ? -1 : 1, &b, writer_answered);
}

static void writer_go(void *arg, uint64_t tag)
{
    static const char *const dead[][2] = {{"errors.deadletterqueue.group.enable", "true"}};
    int16_t replicas = the.brokers_n > 1 ? 3 : 1;
    struct probe *any = caller_any(&writer.caller);
    (void)arg, (void)tag;
    if (writer.step == MAKE_DEAD) ask_create_topic(any, DEAD, 1, replicas, dead, 1, writer_answered);
    else if (writer.step == CONFIGURE) writer_configure(any);
    else if (writer.step == MAKE_TOPIC)
        ask_create_topic(any, the.topic, PARTS, replicas, NULL, 0, writer_answered);
    else if (writer.step == WRITE_EARLY || !*the.quiet) writer_write();
}

/* ---- members ---- */
static struct member {
    struct caller caller;
    char id[24];
    int32_t epoch, sessions[CALLER_NODES_MAX];
    int64_t beat_ns, sent_ns;
    struct uuid topic;
    int32_t assigned[PARTS], assigned_n;
    struct probe *from; /* the broker that it has its records from */
    bool reopens;       /* that session has a partition that moved away */
    struct held {
        int64_t offset;
        size_t number;
        int32_t partition;
        int16_t delivery;
        int8_t verdict;
    } held[HELD_MAX];
    int held_n;
    const struct kp_share_fetch_response_partition_data *reading;
} members[MEMBERS];
static void member_go(void *arg, uint64_t tag);

static void member_soon(struct member *m, int64_t within_ns)
{
    world_at(world.now_ns + SIM_MS + (int64_t)world_below((uint64_t)within_ns), member_go, m, 0);
}

static void member_heard(struct probe *c, const void *resp)
{
    struct member *m = c->arg;
    const struct kp_share_group_heartbeat_response *r = resp;
    int err = r ? r->error_code : KERR_NETWORK_EXCEPTION;
    member_soon(m, err ? SIM_S : SIM_MS);
    if (err == KERR_UNKNOWN_MEMBER_ID || err == KERR_FENCED_MEMBER_EPOCH) m->epoch = 0;
    else if (err && !kafka_error_retriable(err)) world_fail("ShareGroupHeartbeat: error %d", err);
    if (err) {
        caller_forget(&m->caller);
        m->beat_ns = world.now_ns + SIM_S;
        return;
    }
    m->epoch = r->member_epoch;
    m->beat_ns = world.now_ns + r->heartbeat_interval_ms * SIM_MS;
    if (!r->assignment) return;
    const struct kp_share_group_heartbeat_response_topic_partitions *t = r->assignment->topic_partitions;
    m->assigned_n = r->assignment->topic_partitions_n ? t->partitions_n : 0;
    for (int32_t i = 0; i < m->assigned_n; i++) m->assigned[i] = t->partitions[i];
    the.assigned |= m->assigned_n > 0;
    if (m->assigned_n) m->topic = t->topic_id;
}

static void member_beat(struct member *m)
{
    struct slice topic = slice_cstr(the.topic);
    const struct kp_share_group_heartbeat_request q = {
        slice_cstr(GROUP), slice_cstr(m->id), m->epoch, {0}, &topic, m->epoch ? -1 : 1};
    struct probe *to = caller_coordinator(&m->caller, GROUP, 0, member_go);
    if (to) probe_call(to, KP_API_SHARE_GROUP_HEARTBEAT, 1, &q, member_heard);
}

static void member_take(void *arg, int64_t offset, size_t number)
{
    struct member *m = arg;
    const struct fate *f = &the.fates[number];
    for (int32_t i = 0; i < m->reading->acquired_records_n; i++) {
        const struct kp_share_fetch_response_acquired_records *a = &m->reading->acquired_records[i];
        int32_t p = m->reading->partition_index;
        if (offset < a->first_offset || offset > a->last_offset) continue;
        if (f->settled_ns <= m->sent_ns)
            world_fail("partition %d offset %lld was settled at %.3f s, and %s delivers it again", p,
                       (long long)offset, (double)f->settled_ns / 1e9, m->from->machine->name);
        if (a->delivery_count > DELIVERIES_MAX ||
            (f->released_ns <= m->sent_ns && a->delivery_count <= f->released))
            world_fail("partition %d offset %lld: delivery %d follows the release of delivery %d", p,
                       (long long)offset, a->delivery_count, f->released);
        ASSERT(m->held_n < HELD_MAX);
        m->held[m->held_n++] = (struct held){offset, number, p, a->delivery_count, 0};
        sharing.deliveries++;
    }
}

static void member_confirmed(const struct member *m, int32_t partition)
{
    for (int i = 0; i < m->held_n; i++) {
        const struct held *h = &m->held[i];
        struct fate *f = &the.fates[h->number];
        if (h->partition != partition) continue;
        if (h->verdict != SHARE_ACK_RELEASE) f->settled_ns = min_i64(f->settled_ns, world.now_ns);
        else f->released = h->delivery, f->released_ns = world.now_ns;
    }
}

static void member_fetched(struct probe *c, const void *resp)
{
    struct member *m = c->arg;
    const struct kp_share_fetch_response *r = resp;
    int32_t *session = &m->sessions[c - m->caller.to],
            n = r && r->responses_n ? r->responses[0].partitions_n : 0;
    bool failed = !r || r->error_code;
    *session = failed || *session < 0 ? 0 : *session + 1;
    for (int32_t i = 0; i < n; i++)
        if (!r->responses[0].partitions[i].acknowledge_error_code)
            member_confirmed(m, r->responses[0].partitions[i].partition_index);
    m->held_n = 0;
    m->reopens = false;
    for (int32_t i = 0; i < n; i++) {
        int err = (m->reading = &r->responses[0].partitions[i])->error_code;
        if (err && !kafka_error_retriable(err)) world_fail("ShareFetch: error %d", err);
        m->reopens |= err != 0;
        records_each(m->reading->records.s, m, member_take);
    }
    if (failed || m->reopens) caller_forget(&m->caller);
    if (m->reopens && !m->held_n) *session = 0;
    member_soon(m, failed || m->reopens ? SIM_S : 100 * SIM_MS);
}

static int8_t verdict_on(size_t number)
{
    if (number % POISON_EVERY == 0 || world_below(8) == 0) return SHARE_ACK_RELEASE;
    if (world_below(20) == 0) return SHARE_ACK_REJECT;
    the.fates[number].accepted = true;
    return SHARE_ACK_ACCEPT;
}

/* Acknowledges what it holds. wanted: a partition for the session, or -1. */
static void member_fetch(struct member *m, int32_t wanted)
{
    struct kp_share_fetch_request_acknowledgement_batch acks[HELD_MAX];
    struct kp_share_fetch_request_fetch_partition parts[PARTS] = {{.partition_index = wanted}};
    struct kp_share_fetch_request_fetch_topic topic = {m->topic, parts, wanted >= 0};
    int32_t *session = &m->sessions[m->from - m->caller.to];
    for (int i = 0; i < m->held_n; i++) {
        struct held *h = &m->held[i];
        h->verdict = verdict_on(h->number);
        acks[i] = (struct kp_share_fetch_request_acknowledgement_batch){h->offset, h->offset, &h->verdict, 1};
        if (!i || h->partition != h[-1].partition)
            parts[topic.partitions_n++] =
                (struct kp_share_fetch_request_fetch_partition){h->partition, &acks[i], 0};
        parts[topic.partitions_n - 1].acknowledgement_batches_n++;
    }
    if (m->held_n && (m->reopens || world_below(20) == 0)) *session = -1;
    struct kp_share_fetch_request q = {.group_id = slice_cstr(GROUP),
                                       .member_id = slice_cstr(m->id),
                                       .share_session_epoch = *session,
                                       .min_bytes = 1,
                                       .batch_size = 10,
                                       .topics = &topic,
                                       .topics_n = 1};
    q.max_wait_ms = (int32_t)world_below(m->held_n ? 100 : 4000);
    q.max_bytes = world_below(4) ? 1 << 20 : (int32_t)world_below(400);
    q.max_records = 1 + (int32_t)world_below(world_below(2) ? 3 : 20);
    q.share_acquire_mode = (int8_t)world_below(2);
    m->sent_ns = world.now_ns;
    probe_call(m->from, KP_API_SHARE_FETCH, 2, &q, member_fetched);
}

/* With records in its hands it stalls, loses its connections, or crashes and comes back under a new id. */
static void member_fail(struct member *m)
{
    uint64_t how = world_below(100);
    sharing.member_faults++;
    member_soon(m, how < 2 ? 10 * SIM_S : 100 * SIM_MS);
    if (how < 2) return;
    for (int i = 0; i < the.brokers_n; i++) {
        probe_drop(&m->caller.to[i]);
        m->sessions[i] = 0;
    }
    m->held_n = 0;
    if (how > 2) return;
    snprintf(m->id, sizeof m->id, "%llu", sharing.member_faults);
    m->beat_ns = m->epoch = m->assigned_n = 0;
}

static void member_go(void *arg, uint64_t tag)
{
    struct member *m = arg;
    (void)tag;
    if (*the.quiet && m == members && m->held_n) return; /* it hangs */
    if (*the.made && world.now_ns >= m->beat_ns) member_beat(m);
    else if (m->held_n && !*the.quiet && world_below(the.recklessness) == 0) member_fail(m);
    else if (m->held_n) member_fetch(m, -1);
    else if (!m->assigned_n || writer.step < WRITE) member_soon(m, SIM_S);
    else if (m == &members[MEMBERS - 1] && world_below(4) == 0)
        member_soon(m, 20 * SIM_S); /* it misses changes of leader */
    else {
        int32_t p = m->assigned[world_below((uint64_t)m->assigned_n)];
        m->from = caller_leader(&m->caller, p, member_go);
        if (m->from) member_fetch(m, p);
    }
}

/* ---- the auditor ---- */
static struct {
    struct caller caller;
    bool drained, done;
    int64_t lag, position;
} auditor;
static void auditor_go(void *arg, uint64_t tag);

static void auditor_again(void)
{
    caller_forget(&auditor.caller);
    world_at(world.now_ns + 2 * SIM_S, auditor_go, NULL, 0);
}

static void auditor_told(struct probe *c, const void *resp)
{
    const struct kp_describe_share_group_offsets_response *r = resp;
    int drained = 0;
    (void)c;
    for (int32_t i = 0; r && r->groups[0].topics_n && i < r->groups[0].topics[0].partitions_n; i++) {
        int64_t lag = r->groups[0].topics[0].partitions[i].lag;
        if (lag) auditor.lag = lag;
        else drained++;
    }
    auditor.drained = drained == PARTS;
    auditor_again();
}

static void auditor_note(void *arg, int64_t offset, size_t number)
{
    (void)arg;
    the.fates[number].dead = true;
    auditor.position = offset + 1;
}

static void auditor_fetched(struct probe *c, const void *resp)
{
    const struct kp_fetch_response *r = resp;
    int64_t before = auditor.position;
    (void)c;
    if (r && !r->error_code && !r->responses[0].partitions[0].error_code) {
        records_each(r->responses[0].partitions[0].records.s, NULL, auditor_note);
        auditor.done = auditor.position >= r->responses[0].partitions[0].high_watermark;
    }
    /* A response has one segment, and a tiered topic may have hundreds. */
    if (auditor.position > before && !auditor.done)
        world_at(world.now_ns + 100 * SIM_MS, auditor_go, NULL, 0);
    else auditor_again();
}

static void auditor_go(void *arg, uint64_t tag)
{
    struct kp_describe_share_group_offsets_request_group group = {slice_cstr(GROUP), NULL, -1};
    const struct kp_describe_share_group_offsets_request q = {&group, 1};
    (void)arg, (void)tag;
    if (caller_busy(&writer.caller) || writer.step < WRITE) {
        auditor_again();
        return;
    }
    struct probe *to = auditor.drained ? caller_leader(&auditor.caller, 0, auditor_go)
                                       : caller_coordinator(&auditor.caller, GROUP, 0, auditor_go);
    if (to && auditor.drained) ask_fetch(to, DEAD, 0, -1, auditor.position, 0, 1 << 20, auditor_fetched);
    else if (to) probe_call(to, KP_API_DESCRIBE_SHARE_GROUP_OFFSETS, 1, &q, auditor_told);
}

/* ---- its part of a run ---- */
void share_settings(struct conf *c)
{
    static const char *const settings[][2] = {
        {"share.coordinator.state.topic.num.partitions", "2"},
        {"share.coordinator.snapshot.update.records.per.snapshot", "20"},
        {"share.coordinator.state.topic.prune.interval.ms", "2000"},
        {"share.coordinator.cold.partition.snapshot.interval.ms", "30000"},
        {"group.share.min.record.lock.duration.ms", "1000"},
        {"group.share.record.lock.duration.ms", "3000"},
        {"group.share.partition.max.record.locks", "100"},
    };
    node_settings(c, settings, NELEMS(settings));
}

void share_start(struct machine *const *brokers, int n, const char *topic, bool *made, const bool *quiet)
{
    the.brokers_n = n;
    the.topic = topic;
    the.made = made;
    the.quiet = quiet;
    the.recklessness = 2 + world_below(3);
    caller_init(&writer.caller, brokers, n, topic, NULL);
    caller_init(&auditor.caller, brokers, n, DEAD, NULL);
    world_at(world.now_ns + SIM_S, writer_go, NULL, 0);
    for (int i = 0; i < MEMBERS; i++) {
        caller_init(&members[i].caller, brokers, n, topic, &members[i]);
        snprintf(members[i].id, sizeof members[i].id, "first-%d", i);
        member_soon(&members[i], 5 * SIM_S);
    }
}

void share_finish(void)
{
    auditor_again();
    for (int64_t end_ns = world.now_ns + 400 * SIM_S; !world.failed && !auditor.done;)
        if (!world_step() || world.now_ns > end_ns)
            world_fail("the share group is stuck with a lag of %lld", (long long)auditor.lag);
    for (size_t i = 0; i < the.n; i++)
        if (the.fates[i].written && !the.fates[i].accepted && !the.fates[i].dead)
            world_fail("record %zu was neither accepted nor sent to the dead-letter topic", i);
}
