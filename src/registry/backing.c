/*   backing_read --------> [locate, find epoch] ---------------> fetch, until the high watermark -> done
 *   backing_append_take -> [count brokers, create, then as a read] ^
 *                          [describe] -> look for rivals -> produce '
 *
 * Several registries can share the topic without electing a leader, because an append is a compare-and-swap.
 * They all act as the same idempotent producer, and derive its ID and next sequence number from the last
 * batch in the log. The broker appends one batch for each sequence number, and treats any other as a
 * duplicate or as out of order. A decision that was based on an outdated catalog therefore never reaches the
 * log, where compaction would prefer it to the earlier record with its key.
 *
 * The broker acknowledges a duplicate as if it had appended it, so only reading back shows who won.
 *
 * Confluent's registry elects a leader through a group instead, and its writes do not fail after ours. So
 * nothing is appended while that group has members. */
#include "registry/backing.h"
#include "base/logline.h"
#include "client/producer.h"
#include "client/reader.h"
#include "kp/create_topics.h"
#include "kp/describe_cluster.h"
#include "kp/describe_configs.h"
#include "kp/describe_groups.h"
#include "kp/metadata.h"
#include "kp/offset_for_leader_epoch.h"

#include <stdlib.h>

/* Brokers assign producer IDs from 0 upwards. Ours is this plus the offset of its first record. */
#define PRODUCER_ID_BASE ((int64_t)0x4d52 << 48)
#define PRODUCER_ID_OFFSETS (((int64_t)1 << 48) - 1)
#define BROKER_TIMEOUT_MS 4000
#define TIMEOUT_MS (BROKER_TIMEOUT_MS + 1000)
#define REPLICAS_MAX 3
#define SKIPS_LOGGED_MAX 100
#define RESOURCE_TOPIC 2
/* The defaults of Confluent's registry. */
#define RIVAL_TOPIC "_schemas"
#define RIVAL_GROUP "schema-registry"

typedef void step_cb(struct backing *b);

struct backing {
    struct client *client;
    struct catalog *catalog;
    const char *topic;
    backing_done_cb *done;
    void *arg;
    struct strbuf why, cluster_id;

    struct uuid topic_id;
    int32_t leader;                  /* -1: not known, or the topic does not exist */
    int64_t epoch_start;             /* where the log ended when it became the leader */
    int32_t brokers_n, registered_n; /* the live ones, and with those that are down */
    int16_t replicas_n;              /* of the topic that is being created */
    bool compacted;                  /* checked since the leader was found */

    int64_t offset; /* of the next record */
    int64_t producer_id;
    int32_t sequence;
    bool loaded;
    int skips_logged;

    struct changes sent;
    int64_t sent_offset, sent_ms;
    size_t sent_seen; /* how many of its records have been read back */

    struct reader reader;
    struct producer producer;
    struct client_call call; /* for all other requests */
    step_cb *next;
    struct arena arena; /* the requests and responses of this operation */
};

#define NEW(b, type) ((struct type *)arena_zalloc(&(b)->arena, 1, sizeof(struct type)))

static void backing_fetch(struct backing *b);
static void backing_create(struct backing *b, int32_t brokers_n);
static void rivals_fail_hidden(struct backing *b);

/* ---- calls ---- */

static void backing_finish(struct backing *b, enum backing_result result)
{
    client_call_forget(&b->call);
    client_call_forget(&b->reader.call); /* a response can take a megabyte */
    arena_reset(&b->arena);
    if (result == BACKING_CURRENT) b->loaded = true;
    else b->leader = -1;
    b->done(b->arg, result, result == BACKING_CURRENT ? "" : strbuf_cstr(&b->why));
}

static void backing_fail(struct backing *b, enum backing_result result, const char *action,
                         const char *reason)
{
    strbuf_reset(&b->why);
    strbuf_printf(&b->why, "cannot %s topic %s: %s", action, b->topic, reason);
    backing_finish(b, result);
}

static void backing_fail_code(struct backing *b, const char *action, int16_t code)
{
    enum backing_result result = kafka_error_retriable(code) ? BACKING_UNAVAILABLE : BACKING_REFUSED;
    if (code == KERR_MESSAGE_TOO_LARGE || code == KERR_RECORD_LIST_TOO_LARGE) result = BACKING_TOO_LARGE;
    backing_fail(b, result, action, kafka_error_text(code));
}

/* Ends the operation unless the response has the part that was asked for. */
static bool backing_expect(struct backing *b, bool complete)
{
    if (!complete)
        backing_fail(b, BACKING_UNAVAILABLE, "reach", "the broker's response is incomplete or throttled");
    return complete;
}

static void backing_fail_reach(struct backing *b, int rc, const char *reason)
{
    backing_fail(b, rc == ERR_SASL_AUTHENTICATION_FAILED ? BACKING_REFUSED : BACKING_UNAVAILABLE, "reach",
                 reason);
}

static void backing_call_cb(struct client_call *call, int rc)
{
    struct backing *b = call->arg;
    if (rc == 0) b->next(b);
    else if (rc == ERR_UNSUPPORTED_VERSION && call->key == KP_API_DESCRIBE_CLUSTER)
        backing_create(b, b->brokers_n);
    else if (rc == ERR_GROUP_AUTHORIZATION_FAILED) rivals_fail_hidden(b);
    else backing_fail_reach(b, rc, strbuf_cstr(&call->why));
}

static void backing_call(struct backing *b, enum client_to to, int16_t key, const void *req, void *resp,
                         step_cb *next)
{
    b->call.to = to;
    b->call.node = b->leader;
    b->call.key = key;
    b->call.req = req;
    b->call.resp = resp;
    b->next = next;
    client_send(b->client, &b->call);
}

/* ---- replaying ---- */

static void position_set(struct backing *b, int64_t offset)
{
    b->offset = offset;
    b->producer_id = PRODUCER_ID_BASE | (offset & PRODUCER_ID_OFFSETS);
    b->sequence = 0;
}

static void position_pass(struct backing *b, const struct batch_head *h)
{
    position_set(b, h->last_offset + 1);
    if ((h->producer_id & ~PRODUCER_ID_OFFSETS) != PRODUCER_ID_BASE) return;
    b->producer_id = h->producer_id;
    b->sequence = (int32_t)((h->base_sequence + (b->offset - h->base_offset)) & INT32_MAX);
}

static void backing_start_over(struct backing *b, int64_t offset, const char *reason)
{
    if (b->offset) logline(LOG_WARN, b->topic, "%s; reading it from the beginning", reason);
    catalog_forget(b->catalog);
    position_set(b, offset);
    b->loaded = false;
}

static void replay_record(struct backing *b, const struct record *r)
{
    const char *skipped = changes_apply(b->catalog, r->key, r->value, r->time_ms);
    if (skipped && b->skips_logged < SKIPS_LOGGED_MAX) {
        b->skips_logged++;
        logline(LOG_WARN, b->topic, "skipped the record at offset %lld: %s", (long long)r->offset, skipped);
    }
    if (b->sent_seen == b->sent.n || r->offset - b->sent_offset != (int64_t)b->sent_seen) return;
    const struct batch_pair *ours = &b->sent.records[b->sent_seen];
    b->sent_seen += slice_eq(ours->key, r->key) && slice_eq(ours->value, r->value);
}

/* Returns false at a batch that cannot be read. Skipping it could give its IDs to other schemas. */
static bool replay_batches(struct backing *b, struct reader_partition *p)
{
    for (struct reader_batch batch; reader_next_batch(p, &batch);) {
        const struct batch_head *h = &batch.head;
        if (b->loaded && h->count <= h->last_offset - b->offset) { /* the missing records may be tombstones */
            backing_start_over(b, 0, "the topic was compacted ahead of this registry");
            return true;
        }
        for (struct record r; reader_next_record(&batch, &r);) replay_record(b, &r);
        if (batch.err || (batch.hidden && !batch_crc_ok(batch.bytes.p, h->bytes))) return false;
        position_pass(b, h);
    }
    return !p->malformed;
}

/* ---- reading ---- */

/* Ends the operation unless the reader's request has a response for the partition. */
static bool backing_received(struct backing *b)
{
    if (b->reader.rc == 0) return backing_expect(b, b->reader.partitions->received);
    backing_fail_reach(b, b->reader.rc, b->reader.why);
    return false;
}

static void backing_rewound(struct reader *r)
{
    struct backing *b = CONTAINER_OF(r, struct backing, reader);
    const struct reader_partition *p = r->partitions;
    if (!backing_received(b)) return;
    if (p->error) backing_fail_code(b, "read", p->error);
    else if (backing_expect(b, p->offset >= 0 && p->offset != b->offset)) {
        backing_start_over(b, p->offset, "the topic has lost records");
        backing_fetch(b);
    }
}

static void backing_fetched(struct reader *r)
{
    struct backing *b = CONTAINER_OF(r, struct backing, reader);
    struct reader_partition *p = r->partitions;
    int64_t offset = b->offset;
    bool loaded = b->loaded;
    if (!backing_received(b)) return;
    if (p->error == KERR_OFFSET_OUT_OF_RANGE) reader_seek(r, READER_EARLIEST, backing_rewound);
    else if (p->error) backing_fail_code(b, "read", p->error);
    else if (!replay_batches(b, p))
        backing_fail(b, BACKING_REFUSED, "read",
                     arena_printf(&b->arena, "the batch at offset %lld is corrupt or too large",
                                  (long long)b->offset));
    else if (p->high_watermark < b->epoch_start) backing_fail_code(b, "read", KERR_OFFSET_NOT_AVAILABLE);
    else if (b->offset >= p->high_watermark) backing_finish(b, BACKING_CURRENT);
    else if (backing_expect(b, b->offset != offset || b->loaded != loaded)) backing_fetch(b);
}

static void backing_fetch(struct backing *b)
{
    b->reader.conf.node = b->leader;
    b->reader.partitions->topic_id = b->topic_id;
    b->reader.partitions->offset = b->offset;
    reader_fetch(&b->reader, backing_fetched);
}

static void backing_epoch_found(struct backing *b)
{
    const struct kp_offset_for_leader_epoch_response *r = b->call.resp;
    if (!backing_expect(b, r->topics_n == 1 && r->topics->partitions_n == 1)) return;
    b->epoch_start = r->topics->partitions->end_offset;
    if (r->topics->partitions->error_code) backing_fail_code(b, "read", r->topics->partitions->error_code);
    else backing_fetch(b);
}

/* Until a new leader's high watermark reaches the start of its epoch, a fetch may lack acknowledged records.
 */
static void backing_find_epoch(struct backing *b, int32_t epoch)
{
    struct kp_offset_for_leader_epoch_request *q = NEW(b, kp_offset_for_leader_epoch_request);
    q->replica_id = -1;
    q->topics = NEW(b, kp_offset_for_leader_epoch_request_topic);
    q->topics_n = 1;
    q->topics->topic = slice_cstr(b->topic);
    q->topics->partitions = NEW(b, kp_offset_for_leader_epoch_request_partition);
    q->topics->partitions_n = 1;
    q->topics->partitions->current_leader_epoch = epoch;
    q->topics->partitions->leader_epoch = epoch - 1;
    backing_call(b, CLIENT_NODE, KP_API_OFFSET_FOR_LEADER_EPOCH, q,
                 NEW(b, kp_offset_for_leader_epoch_response), backing_epoch_found);
}

static void backing_located(struct backing *b)
{
    const struct kp_metadata_response *r = b->call.resp;
    const struct kp_metadata_response_topic *t = r->topics;
    if (!backing_expect(b, r->topics_n == 1 && r->brokers_n > 0)) return;
    client_learn(b->client, r);
    b->brokers_n = b->registered_n = r->brokers_n;
    strbuf_reset(&b->cluster_id);
    strbuf_add_slice(&b->cluster_id, r->cluster_id);
    /* If the topic has vanished, the catalog is the last copy of its schemas. */
    if (t->error_code == KERR_UNKNOWN_TOPIC_OR_PARTITION && b->offset)
        backing_fail(b, BACKING_UNAVAILABLE, "read",
                     "it no longer exists; create it or restart the registry");
    else if (t->error_code == KERR_UNKNOWN_TOPIC_OR_PARTITION) backing_finish(b, BACKING_CURRENT);
    else if (t->error_code) backing_fail_code(b, "find", t->error_code);
    else if (t->partitions_n != 1)
        backing_fail(b, BACKING_REFUSED, "use", "it must have exactly one partition");
    else if (t->partitions->leader_id < 0) backing_fail_code(b, "read", KERR_LEADER_NOT_AVAILABLE);
    else {
        if (!uuid_eq(t->topic_id, b->topic_id))
            backing_start_over(b, 0, "the topic was deleted and created again");
        b->topic_id = t->topic_id;
        b->leader = t->partitions->leader_id;
        /* Without it, a former leader would go on serving what it has as a follower. */
        b->reader.partitions->leader_epoch = t->partitions->leader_epoch;
        b->compacted = false;
        b->epoch_start = 0;
        if (t->partitions->leader_epoch > 0) backing_find_epoch(b, t->partitions->leader_epoch);
        else backing_fetch(b);
    }
}

static void backing_ask_topic(struct backing *b, const char *topic, step_cb *next)
{
    struct kp_metadata_request *q = NEW(b, kp_metadata_request);
    *q = (struct kp_metadata_request){.topics = NEW(b, kp_metadata_request_topic), .topics_n = 1};
    q->topics->name = slice_cstr(topic);
    backing_call(b, CLIENT_ANY, KP_API_METADATA, q, NEW(b, kp_metadata_response), next);
}

static void backing_locate(struct backing *b)
{
    backing_ask_topic(b, b->topic, backing_located);
}

void backing_read(struct backing *b)
{
    if (b->leader < 0) backing_locate(b);
    else backing_fetch(b);
}

/* ---- appending ---- */

static void backing_produced(struct producer *p)
{
    struct backing *b = CONTAINER_OF(p, struct backing, producer);
    producer_discard(p);
    if (!p->rc || p->error == KERR_OUT_OF_ORDER_SEQUENCE_NUMBER) backing_fetch(b);
    else if (p->error) backing_fail_code(b, "write to", p->error);
    else backing_fail_reach(b, p->rc, p->why);
}

static void backing_produce(struct backing *b)
{
    struct producer *p = &b->producer;
    p->conf.node = b->leader;
    p->conf.topic_id = b->topic_id;
    producer_resume(p, b->producer_id, 0, b->sequence);
    for (const struct batch_pair *r = b->sent.records; r < b->sent.records + b->sent.n; r++)
        producer_add(p, &(struct producer_record){.time_ms = b->sent_ms, .key = r->key, .value = r->value});
    producer_flush(p);
}

static void rivals_fail_hidden(struct backing *b)
{
    backing_fail(b, BACKING_REFUSED, "write to",
                 "the login needs Describe on group " RIVAL_GROUP
                 ", to see that no registry of Confluent's gives out the same IDs");
}

static int16_t rivals_code(const struct client_call *call)
{
    const struct kp_describe_groups_response *r = call->resp;
    return (int16_t)(call->key == KP_API_DESCRIBE_GROUPS && r->groups_n == 1 ? r->groups->error_code : 0);
}

static void rivals_described(struct backing *b)
{
    const struct kp_describe_groups_response *r = b->call.resp;
    if (!backing_expect(b, r->groups_n == 1)) return;
    int16_t code = r->groups->error_code;
    if (code == KERR_GROUP_AUTHORIZATION_FAILED) rivals_fail_hidden(b);
    else if (code && code != KERR_GROUP_ID_NOT_FOUND) backing_fail_code(b, "find other writers of", code);
    else if (r->groups->members_n && slice_eq_cstr(r->groups->protocol_type, "sr"))
        backing_fail(b, BACKING_REFUSED, "write to",
                     "Confluent's registry is running in group " RIVAL_GROUP
                     ", and could give out the same IDs; stop it first");
    else backing_produce(b);
}

static void rivals_located(struct backing *b)
{
    const struct kp_metadata_response *r = b->call.resp;
    if (!backing_expect(b, r->topics_n == 1)) return;
    if (r->topics->error_code == KERR_UNKNOWN_TOPIC_OR_PARTITION) {
        backing_produce(b);
        return;
    }

    struct kp_describe_groups_request *q = NEW(b, kp_describe_groups_request);
    b->call.name = slice_cstr(RIVAL_GROUP);
    *q = (struct kp_describe_groups_request){.groups = &b->call.name, .groups_n = 1};
    backing_call(b, CLIENT_GROUP, KP_API_DESCRIBE_GROUPS, q, NEW(b, kp_describe_groups_response),
                 rivals_described);
}

/* A cluster without the groups' topic has no group, and asking for a coordinator would create it. */
static void rivals_find(struct backing *b)
{
    if (strcmp(b->topic, RIVAL_TOPIC) != 0) backing_produce(b);
    else backing_ask_topic(b, "__consumer_offsets", rivals_located);
}

static void backing_described(struct backing *b)
{
    const struct kp_describe_configs_response *r = b->call.resp;
    if (!backing_expect(b, r->results_n == 1)) return;
    b->compacted = r->results->configs_n == 1 && slice_eq_cstr(r->results->configs->value, "compact");
    if (r->results->error_code) backing_fail_code(b, "read the settings of", r->results->error_code);
    else if (b->compacted) rivals_find(b);
    else
        backing_fail(b, BACKING_REFUSED, "write to",
                     "it needs cleanup.policy=compact, or retention would delete schemas");
}

static void backing_describe(struct backing *b)
{
    struct kp_describe_configs_request *q = NEW(b, kp_describe_configs_request);
    struct slice *key = NEW(b, slice);
    *key = slice_cstr("cleanup.policy");
    q->resources = NEW(b, kp_describe_configs_request_resource);
    q->resources_n = 1;
    *q->resources =
        (struct kp_describe_configs_request_resource){RESOURCE_TOPIC, slice_cstr(b->topic), key, 1};
    backing_call(b, CLIENT_NODE, KP_API_DESCRIBE_CONFIGS, q, NEW(b, kp_describe_configs_response),
                 backing_described);
}

static void backing_created(struct backing *b)
{
    const struct kp_create_topics_response *r = b->call.resp;
    if (!backing_expect(b, r->topics_n == 1)) return;
    int16_t code = r->topics->error_code;
    if (!code)
        logline(b->replicas_n < min_i64(b->registered_n, REPLICAS_MAX) ? LOG_WARN : LOG_INFO, b->topic,
                "created the topic with replication factor %d; the cluster has %d brokers", b->replicas_n,
                b->registered_n);
    if (!code || code == KERR_TOPIC_ALREADY_EXISTS) backing_locate(b);
    else if (code == KERR_INVALID_REPLICATION_FACTOR && b->replicas_n > b->brokers_n)
        backing_create(b, b->brokers_n);
    else backing_fail_code(b, "create", code);
}

static void backing_create(struct backing *b, int32_t brokers_n)
{
    static const char *const settings[][2] = {{"cleanup.policy", "compact"},
                                              {"unclean.leader.election.enable", "false"}};
    struct kp_create_topics_request *q = NEW(b, kp_create_topics_request);
    struct kp_create_topics_request_creatable_topic *t = NEW(b, kp_create_topics_request_creatable_topic);
    t->name = slice_cstr(b->topic);
    t->num_partitions = 1;
    t->replication_factor = b->replicas_n = (int16_t)min_i64(brokers_n, REPLICAS_MAX);
    t->configs = arena_zalloc(&b->arena, NELEMS(settings), sizeof *t->configs);
    t->configs_n = NELEMS(settings);
    for (size_t i = 0; i < NELEMS(settings); i++) {
        t->configs[i].name = slice_cstr(settings[i][0]);
        t->configs[i].value = slice_cstr(settings[i][1]);
    }
    *q = (struct kp_create_topics_request){.topics = t, .topics_n = 1, .timeout_ms = BROKER_TIMEOUT_MS};
    backing_call(b, CLIENT_CONTROLLER, KP_API_CREATE_TOPICS, q, NEW(b, kp_create_topics_response),
                 backing_created);
}

static void backing_counted(struct backing *b)
{
    const struct kp_describe_cluster_response *r = b->call.resp;
    if (!r->error_code && r->brokers_n > b->brokers_n) b->registered_n = r->brokers_n;
    backing_create(b, b->registered_n);
}

/* The topic keeps its replication factor, so brokers that are down at this moment count, too. */
static void backing_count_brokers(struct backing *b)
{
    struct kp_describe_cluster_request *q = NEW(b, kp_describe_cluster_request);
    kp_describe_cluster_request_init(q);
    q->include_fenced_brokers = true;
    backing_call(b, CLIENT_ANY, KP_API_DESCRIBE_CLUSTER, q, NEW(b, kp_describe_cluster_response),
                 backing_counted);
}

void backing_append_take(struct backing *b, struct changes *changes, int64_t time_ms)
{
    ASSERT(changes->n > 0);
    changes_fini(&b->sent);
    b->sent = *changes;
    *changes = (struct changes){0};
    b->sent_offset = b->offset;
    b->sent_ms = time_ms;
    b->sent_seen = 0;
    if (b->leader < 0) backing_count_brokers(b);
    else if (!b->compacted) backing_describe(b);
    else rivals_find(b);
}

/* ---- the object ---- */

struct backing *backing_new(struct client *client, const char *topic, struct catalog *catalog,
                            backing_done_cb *done, void *arg)
{
    struct backing *b = xmalloc(sizeof *b);
    *b = (struct backing){
        .client = client, .catalog = catalog, .topic = topic, .done = done, .arg = arg, .leader = -1};
    position_set(b, 0);
    arena_init(&b->arena);
    client_call_init(&b->call);
    b->call.done = backing_call_cb;
    b->call.code = rivals_code;
    b->call.arg = b;
    b->call.timeout_ms = TIMEOUT_MS;
    reader_init(&b->reader, client, (struct reader_conf){.timeout_ms = TIMEOUT_MS});
    reader_add(&b->reader, slice_cstr(topic), 0, 0);
    struct producer_conf conf = {.topic = slice_cstr(topic),
                                 .partitions_n = 1,
                                 .delivery = PRODUCER_IDEMPOTENT,
                                 .acks = -1,
                                 .broker_timeout_ms = BROKER_TIMEOUT_MS,
                                 .timeout_ms = TIMEOUT_MS,
                                 .batch_bytes = 0, /* the compare-and-swap needs a single batch */
                                 .done = backing_produced};
    producer_init(&b->producer, client, &conf);
    return b;
}

void backing_free(struct backing *b)
{
    client_call_fini(&b->call);
    reader_fini(&b->reader);
    producer_fini(&b->producer);
    arena_fini(&b->arena);
    changes_fini(&b->sent);
    strbuf_fini(&b->why);
    strbuf_fini(&b->cluster_id);
    free(b);
}

bool backing_appended(const struct backing *b)
{
    return b->sent.n && b->sent_seen == b->sent.n;
}

bool backing_loaded(const struct backing *b)
{
    return b->loaded;
}

int64_t backing_offset(const struct backing *b)
{
    return b->offset;
}

const char *backing_cluster_id(const struct backing *b)
{
    return strbuf_cstr(&b->cluster_id);
}
