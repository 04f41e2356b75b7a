/* moldau transactions: what kafka-transactions.sh of Apache Kafka 4.4 does: what transactional ids and
 * producers are doing, which transactions hang, that is, are open in a partition of which no coordinator
 * knows, and their end. */
#include "groups/group_state.h"
#include "options/args.h"
#include "output/report.h"
#include "output/table.h"
#include "cli/tools.h"
#include "kp/describe_producers.h"
#include "kp/describe_transactions.h"
#include "kp/init_producer_id.h"
#include "kp/list_transactions.h"
#include "kp/write_txn_markers.h"
#include "os/blocking.h"

#include <stdio.h>
#include <stdlib.h>

#define PROGRAM "kafka-transactions.sh"
#define TEXT(s) (int)(s).n, (const char *)(s).p

/* ---- what is asked of the cluster ---- */
static int64_t number(const struct arg_command *c, const char *name, int64_t otherwise)
{
    int64_t v = otherwise;
    const char *text = args_value(c, name);
    if (text && !parse_i64(text, &v))
        cli_die("%s: error: argument --%s: could not convert '%s' to a number", PROGRAM, name, text);
    return v;
}
static void brokers(struct admin *a, struct kp_metadata_response *meta)
{
    strbuf_reset(&a->why);
    if (caller_metadata(&a->c, NULL, 0, meta, &a->why))
        cli_die("Failed to list brokers: %s", strbuf_cstr(&a->why));
}

typedef struct kp_list_transactions_response_transaction_state listed;
struct all_listed {
    listed *v;
    int32_t *coordinator;
    int32_t n;
};
/* From every broker; each tells those that it coordinates. */
static void list_all(struct admin *a, const struct kp_list_transactions_request *q, int16_t version_min,
                     struct all_listed *out)
{
    struct kp_metadata_response meta;
    *out = (struct all_listed){0};
    brokers(a, &meta);
    for (int32_t i = 0; i < meta.brokers_n; i++) {
        struct kp_list_transactions_response r;
        int32_t node = meta.brokers[i].node_id;
        int rc = group_call(a, node, KP_API_LIST_TRANSACTIONS, -1, q, &r);
        if (rc == 0 && a->c.version < version_min)
            cli_die("Failed to list transactions: broker %d does not support this filter", node);
        if (rc == 0 && r.error_code) rc = admin_fail_code(a, r.error_code, (struct slice){0});
        if (rc) cli_die("Failed to list transactions: %s", strbuf_cstr(&a->why));
        out->v = xrealloc(out->v, (size_t)(out->n + r.transaction_states_n + 1) * sizeof *out->v);
        out->coordinator = xrealloc(out->coordinator,
                                    (size_t)(out->n + r.transaction_states_n + 1) * sizeof *out->coordinator);
        for (int32_t k = 0; k < r.transaction_states_n; k++) {
            out->v[out->n] = r.transaction_states[k];
            out->coordinator[out->n++] = node;
        }
    }
}
static void free_listed(struct all_listed *l)
{
    free(l->v);
    free(l->coordinator);
}

typedef struct kp_describe_transactions_response_transaction_state described;
static int describe_id(struct admin *a, struct slice id, described *out, int32_t *node)
{
    struct kp_describe_transactions_request q = {&id, 1};
    struct kp_describe_transactions_response r;
    strbuf_reset(&a->why);
    int rc = caller_txn_coordinator(&a->c, id, node, &a->why);
    if (rc == 0) rc = group_call(a, *node, KP_API_DESCRIBE_TRANSACTIONS, -1, &q, &r);
    if (rc == 0 && r.transaction_states_n != 1)
        rc = admin_fail(a, "", "the broker's response contains no transaction");
    if (rc) return rc;
    *node = a->node;
    *out = r.transaction_states[0];
    return out->error_code ? admin_fail_code(a, out->error_code, (struct slice){0}) : 0;
}

typedef struct kp_describe_producers_response_producer_state producer;
static int32_t leader_of(struct admin *a, const char *topic, int32_t partition)
{
    struct kp_metadata_response meta;
    struct slice name = slice_cstr(topic);
    strbuf_reset(&a->why);
    if (caller_metadata(&a->c, &name, 1, &meta, &a->why))
        cli_die("Failed to find %s: %s", topic, strbuf_cstr(&a->why));
    for (int32_t i = 0; i < meta.topics_n; i++)
        for (int32_t p = 0; p < meta.topics[i].partitions_n; p++)
            if (meta.topics[i].partitions[p].partition_index == partition)
                return meta.topics[i].partitions[p].leader_id;
    return -1;
}
static int producers_of(struct admin *a, int32_t node, struct slice topic, int32_t partition, producer **out,
                        int32_t *n)
{
    struct kp_describe_producers_request_topic t = {topic, &partition, 1};
    struct kp_describe_producers_request q = {&t, 1};
    struct kp_describe_producers_response r;
    strbuf_reset(&a->why);
    int rc = caller_call(&a->c, node, KP_API_DESCRIBE_PRODUCERS, -1, &q, &r, &a->why);
    if (rc) return rc;
    if (r.topics_n != 1 || r.topics[0].partitions_n != 1)
        return admin_fail(a, "", "the broker's response contains no partition");
    const struct kp_describe_producers_response_partition *p = &r.topics[0].partitions[0];
    if (p->error_code) return admin_fail_code(a, p->error_code, p->error_message);
    *out = p->active_producers;
    *n = p->active_producers_n;
    return 0;
}

/* Like leader_of, but waits while the cluster still names a leader that has died. */
static int32_t leader_await(struct admin *a, const char *topic, int32_t partition)
{
    for (int64_t start_ms = os_now_mono_ms();;) {
        producer *v;
        int32_t n, leader = leader_of(a, topic, partition);
        int rc = leader < 0 ? 0 : producers_of(a, leader, slice_cstr(topic), partition, &v, &n);
        if (!admin_wait_for_leader(a, rc, start_ms)) return leader;
    }
}

/* ---- the commands ---- */
static int list(struct admin *a, const struct arg_command *c)
{
    struct kp_list_transactions_request q;
    struct all_listed all;
    kp_list_transactions_request_init(&q);
    q.duration_filter = number(c, "duration-filter", -1);
    q.transactional_id_pattern = slice_cstr(args_value(c, "transactional-id-pattern"));
    list_all(a, &q, q.transactional_id_pattern.n ? 2 : q.duration_filter >= 0, &all);
    json_t *json = report_begin(args_value(c, "output"), true);
    if (json) {
        for (int32_t i = 0; i < all.n; i++)
            report_add(json, "{s:o, s:i, s:o, s:o}", "transactional_id",
                       report_text(all.v[i].transactional_id), "coordinator", all.coordinator[i],
                       "producer_id", report_number(all.v[i].producer_id), "state",
                       report_text(all.v[i].transaction_state));
        report_end(json, "transactions", 0);
        free_listed(&all);
        return 0;
    }
    struct table t = TABLE("TransactionalId", "Coordinator", "ProducerId", "TransactionState");
    for (int32_t i = 0; i < all.n; i++) {
        table_cell(&t, "%.*s", TEXT(all.v[i].transactional_id));
        table_cell(&t, "%d", all.coordinator[i]);
        table_cell(&t, "%lld", (long long)all.v[i].producer_id);
        table_cell(&t, "%.*s", TEXT(all.v[i].transaction_state));
    }
    table_print(&t);
    free_listed(&all);
    return 0;
}

static int report_transaction(const described *d, int32_t coordinator)
{
    json_t *parts = json_array();
    for (int32_t i = 0; i < d->topics_n; i++)
        for (int32_t p = 0; p < d->topics[i].partitions_n; p++)
            report_add(parts, "{s:o, s:i}", "topic", report_text(d->topics[i].topic), "partition",
                       d->topics[i].partitions[p]);
    report_print("{s:o, s:i, s:o, s:i, s:o, s:i, s:o, s:o}", "transactional_id",
                 report_text(d->transactional_id), "coordinator", coordinator, "producer_id",
                 report_number(d->producer_id), "producer_epoch", d->producer_epoch, "state",
                 report_text(d->transaction_state), "timeout_ms", d->transaction_timeout_ms, "start_time_ms",
                 report_number(d->transaction_start_time_ms), "partitions", parts);
    return 0;
}

static int describe(struct admin *a, const struct arg_command *c)
{
    const char *id = args_value(c, "transactional-id");
    described d = {0};
    int32_t node;
    int rc = describe_id(a, slice_cstr(id), &d, &node);
    if (rc && d.error_code == KERR_TRANSACTIONAL_ID_NOT_FOUND)
        cli_die("Failed to describe transaction state of transactional-id `%s`: there is no such id", id);
    if (rc)
        cli_die("Failed to describe transaction state of transactional-id `%s`: %s", id,
                strbuf_cstr(&a->why));
    if (report_wanted(args_value(c, "output"), true)) return report_transaction(&d, node);
    struct table t = TABLE("CoordinatorId", "TransactionalId", "ProducerId", "ProducerEpoch",
                           "TransactionState", "TransactionTimeoutMs", "CurrentTransactionStartTimeMs",
                           "TransactionDurationMs", "TopicPartitions");
    struct strbuf parts;
    strbuf_init(&parts);
    for (int32_t i = 0; i < d.topics_n; i++)
        for (int32_t p = 0; p < d.topics[i].partitions_n; p++)
            strbuf_printf(&parts, "%s%.*s-%d", parts.n ? "," : "", TEXT(d.topics[i].topic),
                          d.topics[i].partitions[p]);
    table_cell(&t, "%d", node);
    table_cell(&t, "%s", id);
    table_cell(&t, "%lld", (long long)d.producer_id);
    table_cell(&t, "%d", d.producer_epoch);
    table_cell(&t, "%.*s", TEXT(d.transaction_state));
    table_cell(&t, "%d", d.transaction_timeout_ms);
    if (d.transaction_start_time_ms >= 0) {
        table_cell(&t, "%lld", (long long)d.transaction_start_time_ms);
        table_cell(&t, "%lld", (long long)(os_now_wall_ms() - d.transaction_start_time_ms));
    } else {
        table_cell(&t, "None");
        table_cell(&t, "None");
    }
    table_cell(&t, "%s", strbuf_cstr(&parts));
    table_print(&t);
    strbuf_fini(&parts);
    return 0;
}

static void report_producer(json_t *rows, struct slice topic, int32_t partition, const producer *p)
{
    report_add(rows, "{s:o, s:i, s:o, s:i, s:o, s:o, s:o, s:o}", "topic", report_text(topic), "partition",
               partition, "producer_id", report_number(p->producer_id), "producer_epoch", p->producer_epoch,
               "coordinator_epoch", report_number(p->coordinator_epoch), "last_sequence",
               report_number(p->last_sequence), "last_time_ms", report_number(p->last_timestamp),
               "transaction_start_offset", report_number(p->current_txn_start_offset));
}

static int describe_producers(struct admin *a, const struct arg_command *c)
{
    const char *topic = args_value(c, "topic");
    int32_t partition = (int32_t)number(c, "partition", 0), n = 0;
    bool chosen = args_given(c, "broker-id");
    int32_t node = chosen ? (int32_t)number(c, "broker-id", 0) : leader_await(a, topic, partition);
    char where[32] = "leader";
    producer *v = NULL;
    if (chosen) snprintf(where, sizeof where, "broker %d", node);
    int rc = node < 0 ? admin_fail(a, "", "the cluster has no such partition, or it has no leader")
                      : producers_of(a, node, slice_cstr(topic), partition, &v, &n);
    if (rc)
        cli_die("Failed to describe producers for partition %s-%d on %s: %s", topic, partition, where,
                strbuf_cstr(&a->why));
    json_t *json = report_begin(args_value(c, "output"), true);
    if (json) {
        for (int32_t i = 0; i < n; i++) report_producer(json, slice_cstr(topic), partition, &v[i]);
        report_end(json, "producers", 0);
        return 0;
    }
    struct table t = TABLE("ProducerId", "ProducerEpoch", "LatestCoordinatorEpoch", "LastSequence",
                           "LastTimestamp", "CurrentTransactionStartOffset");
    for (int32_t i = 0; i < n; i++) {
        table_cell(&t, "%lld", (long long)v[i].producer_id);
        table_cell(&t, "%d", v[i].producer_epoch);
        table_cell(&t, "%d", v[i].coordinator_epoch);
        table_cell(&t, "%d", v[i].last_sequence);
        table_cell(&t, "%lld", (long long)v[i].last_timestamp);
        if (v[i].current_txn_start_offset >= 0)
            table_cell(&t, "%lld", (long long)v[i].current_txn_start_offset);
        else table_cell(&t, "None");
    }
    table_print(&t);
    return 0;
}

/* An abort marker to the partition's leader, for a transaction that its coordinator will not end. */
static int abort_one(struct admin *a, const struct arg_command *c)
{
    const char *topic = args_value(c, "topic");
    int32_t partition = (int32_t)number(c, "partition", 0), n = 0, coordinator_epoch;
    int64_t producer_id, start = number(c, "start-offset", -1);
    int16_t epoch;
    bool named =
        args_given(c, "producer-id") && args_given(c, "producer-epoch") && args_given(c, "coordinator-epoch");
    if (!args_given(c, "start-offset") && !named)
        cli_die(
            "The transaction to abort must be identified either with --start-offset (for brokers on 3.0 or "
            "above) or "
            "with --producer-id, --producer-epoch, and --coordinator-epoch (for older brokers)");
    int32_t leader = leader_await(a, topic, partition);
    if (leader < 0) cli_die("The cluster has no partition %s-%d, or it has no leader", topic, partition);
    if (args_given(c, "start-offset")) {
        producer *v = NULL, *found = NULL;
        if (producers_of(a, leader, slice_cstr(topic), partition, &v, &n))
            cli_die("Failed to describe producers for partition %s-%d: %s", topic, partition,
                    strbuf_cstr(&a->why));
        for (int32_t i = 0; i < n; i++)
            if (start >= 0 && v[i].current_txn_start_offset == start) found = &v[i];
        if (!found)
            cli_die("Could not find any open transactions starting at offset %lld on partition %s-%d",
                    (long long)start, topic, partition);
        producer_id = found->producer_id;
        epoch = (int16_t)found->producer_epoch;
        coordinator_epoch = found->coordinator_epoch >= 0 ? found->coordinator_epoch : 0;
    } else {
        producer_id = number(c, "producer-id", 0);
        epoch = (int16_t)number(c, "producer-epoch", 0);
        coordinator_epoch = (int32_t)number(c, "coordinator-epoch", 0);
    }
    struct kp_write_txn_markers_request_writable_txn_marker_topic t = {slice_cstr(topic), &partition, 1};
    struct kp_write_txn_markers_request_writable_txn_marker m = {.producer_id = producer_id,
                                                                 .producer_epoch = epoch,
                                                                 .topics = &t,
                                                                 .topics_n = 1,
                                                                 .coordinator_epoch = coordinator_epoch};
    struct kp_write_txn_markers_request q = {&m, 1};
    struct kp_write_txn_markers_response r;
    strbuf_reset(&a->why);
    int rc = caller_call(&a->c, leader, KP_API_WRITE_TXN_MARKERS, -1, &q, &r, &a->why);
    if (rc == 0 &&
        (r.markers_n != 1 || r.markers[0].topics_n != 1 || r.markers[0].topics[0].partitions_n != 1))
        rc = admin_fail(a, "", "the broker's response contains no partition");
    else if (rc == 0 && r.markers[0].topics[0].partitions[0].error_code)
        rc = admin_fail_code(a, r.markers[0].topics[0].partitions[0].error_code, (struct slice){0});
    if (rc)
        cli_die("Failed to abort the transaction of producer %lld in %s-%d: %s", (long long)producer_id,
                topic, partition, strbuf_cstr(&a->why));
    return 0;
}

/* The id is taken from its producer, which ends what it had open. */
static int force_terminate(struct admin *a, const struct arg_command *c)
{
    struct slice id = slice_cstr(args_value(c, "transactionalId"));
    struct kp_init_producer_id_request q;
    struct kp_init_producer_id_response r;
    int32_t node;
    kp_init_producer_id_request_init(&q);
    q.transactional_id = id;
    q.transaction_timeout_ms = a->timeout_ms; /* Apache Kafka gives the write to its log only this long */
    strbuf_reset(&a->why);
    int rc = caller_txn_coordinator(&a->c, id, &node, &a->why);
    if (rc == 0) rc = group_call(a, node, KP_API_INIT_PRODUCER_ID, -1, &q, &r);
    while (rc == 0 && r.error_code == KERR_INVALID_TRANSACTION_TIMEOUT && (q.transaction_timeout_ms /= 2) > 0)
        rc = group_call(a, node, KP_API_INIT_PRODUCER_ID, -1, &q, &r);
    if (rc == 0 && r.error_code) rc = admin_fail_code(a, r.error_code, (struct slice){0});
    if (rc) cli_die("Failed to end the transaction of `%.*s`: %s", TEXT(id), strbuf_cstr(&a->why));
    return 0;
}

/* ---- find-hanging ---- */
struct open_txn {
    struct slice topic;
    int32_t partition;
    producer p;
};
struct open_txns {
    struct open_txn *v;
    int n;
};
static void add_open(struct admin *a, int32_t node, struct slice topic, int32_t partition,
                     int64_t older_than_ms, struct open_txns *out)
{
    producer *v = NULL;
    int32_t n = 0;
    if (producers_of(a, node, topic, partition, &v, &n))
        cli_die("Failed to describe producers for partition %.*s-%d on broker %d: %s", TEXT(topic), partition,
                node, strbuf_cstr(&a->why));
    int64_t now = os_now_wall_ms();
    for (int32_t i = 0; i < n; i++) {
        if (v[i].current_txn_start_offset < 0 || now - v[i].last_timestamp <= older_than_ms) continue;
        out->v = xrealloc(out->v, (size_t)(out->n + 1) * sizeof *out->v);
        out->v[out->n++] = (struct open_txn){topic, partition, v[i]};
    }
}
/* Those that are open for longer than any may be. */
static void collect(struct admin *a, const struct arg_command *c, int64_t older_than_ms,
                    struct open_txns *out)
{
    struct kp_metadata_response meta;
    const char *topic = args_value(c, "topic");
    struct slice name = slice_cstr(topic);
    int32_t only = (int32_t)number(c, "partition", -1), broker = (int32_t)number(c, "broker-id", -1);
    strbuf_reset(&a->why);
    if (caller_metadata(&a->c, topic ? &name : NULL, topic ? 1 : -1, &meta, &a->why))
        cli_die("Failed to describe topics: %s", strbuf_cstr(&a->why));
    for (int32_t i = 0; i < meta.topics_n; i++) {
        if (topic && meta.topics[i].error_code)
            cli_die("Failed to describe topic %s: %s", topic, kafka_error_text(meta.topics[i].error_code));
        if (topic && only >= meta.topics[i].partitions_n)
            cli_die("Topic %s has no partition %d", topic, only);
        for (int32_t p = 0; p < meta.topics[i].partitions_n; p++) {
            const struct kp_metadata_response_partition *x = &meta.topics[i].partitions[p];
            bool there = broker < 0;
            for (int32_t r = 0; r < x->replica_nodes_n; r++) there |= x->replica_nodes[r] == broker;
            if (!there || (only >= 0 && x->partition_index != only)) continue;
            add_open(a, broker >= 0 ? broker : x->leader_id, meta.topics[i].name, x->partition_index,
                     older_than_ms, out);
        }
    }
}
/* Its coordinator has the producer, and the partition in its transaction. */
static bool coordinated(struct admin *a, const struct all_listed *all, const struct open_txn *x)
{
    for (int32_t i = 0; i < all->n; i++) {
        described d = {0};
        int32_t node;
        if (all->v[i].producer_id != x->p.producer_id) continue;
        if (describe_id(a, all->v[i].transactional_id, &d, &node) &&
            d.error_code != KERR_TRANSACTIONAL_ID_NOT_FOUND)
            cli_die("Failed to describe the transaction of producer %lld: %s", (long long)x->p.producer_id,
                    strbuf_cstr(&a->why));
        for (int32_t t = 0; t < d.topics_n; t++)
            for (int32_t p = 0; p < d.topics[t].partitions_n && slice_eq(d.topics[t].topic, x->topic); p++)
                if (d.topics[t].partitions[p] == x->partition) return true;
    }
    return false;
}
static int find_hanging(struct admin *a, const struct arg_command *c)
{
    struct open_txns open = {0};
    struct all_listed all = {0};
    int64_t minutes = number(c, "max-transaction-timeout", 15);
    if (!args_given(c, "topic") && !args_given(c, "broker-id"))
        cli_die("The `find-hanging` command requires either --topic or --broker-id to limit the scope of the "
                "search");
    if (!args_given(c, "topic") && args_given(c, "partition"))
        cli_die("The --partition argument requires --topic to be provided");
    collect(a, c, minutes * 60000, &open);
    if (open.n) {
        struct kp_list_transactions_request q;
        kp_list_transactions_request_init(&q);
        q.producer_id_filters = xcalloc((size_t)open.n, sizeof *q.producer_id_filters);
        for (int i = 0; i < open.n; i++)
            q.producer_id_filters[q.producer_id_filters_n++] = open.v[i].p.producer_id;
        list_all(a, &q, 0, &all);
        free(q.producer_id_filters);
    }
    json_t *json = report_begin(args_value(c, "output"), true);
    struct table t = {0};
    if (!json)
        t = TABLE("Topic", "Partition", "ProducerId", "ProducerEpoch", "CoordinatorEpoch", "StartOffset",
                  "LastTimestamp", "Duration(min)");
    for (int i = 0; i < open.n; i++) {
        const struct open_txn *x = &open.v[i];
        if (coordinated(a, &all, x)) continue;
        if (json) {
            report_producer(json, x->topic, x->partition, &x->p);
            continue;
        }
        table_cell(&t, "%.*s", TEXT(x->topic));
        table_cell(&t, "%d", x->partition);
        table_cell(&t, "%lld", (long long)x->p.producer_id);
        table_cell(&t, "%d", x->p.producer_epoch);
        table_cell(&t, "%d", x->p.coordinator_epoch);
        table_cell(&t, "%lld", (long long)x->p.current_txn_start_offset);
        table_cell(&t, "%lld", (long long)x->p.last_timestamp);
        table_cell(&t, "%lld", (long long)((os_now_wall_ms() - x->p.last_timestamp) / 60000));
    }
    table_print(&t);
    free_listed(&all);
    free(open.v);
    report_end(json, "producers", 0);
    return 0;
}

/* ---- options ---- */
#define TOPIC                                                                                                \
    USAGE_VALUE("topic", "topic name", .required = true),                                                    \
        USAGE_VALUE("partition", "partition number", .required = true)

int transactions_main(int argc, char **argv)
{
    struct cli_option globals[] = {
        USAGE_VALUE("bootstrap-server", "comma-separated broker addresses, as host:port", .required = true),
        USAGE_VALUE("command-config", "properties file for the client"),
        {0}};
    struct cli_option list_args[] = {
        USAGE_VALUE("duration-filter", "only transactions running longer than this many milliseconds"),
        USAGE_VALUE("transactional-id-pattern", "regular expression that the ids must match"),
        REPORT_OPTION,
        {0}};
    struct cli_option describe_args[] = {
        USAGE_VALUE("transactional-id", "transactional id", .required = true), REPORT_OPTION, {0}};
    struct cli_option producers_args[] = {
        USAGE_VALUE("broker-id", "ask this replica instead of the leader"), TOPIC, REPORT_OPTION, {0}};
    struct cli_option abort_args[] = {
        TOPIC,
        USAGE_VALUE("start-offset", "the transaction's first offset; sufficient for brokers since 3.0"),
        USAGE_VALUE("producer-id", "for older brokers", .yields_to = "start-offset"),
        USAGE_VALUE("producer-epoch", "for older brokers", .yields_to = "start-offset"),
        USAGE_VALUE("coordinator-epoch", "for older brokers", .yields_to = "start-offset"),
        {0}};
    struct cli_option hanging_args[] = {
        USAGE_VALUE("broker-id", "broker to search"),
        USAGE_VALUE("max-transaction-timeout", "maximum transaction timeout in minutes (default: 15)"),
        USAGE_VALUE("topic", "topic to search"),
        USAGE_VALUE("partition", "partition of that topic"),
        REPORT_OPTION,
        {0}};
    struct cli_option force_args[] = {USAGE_VALUE("transactionalId", "transactional id", .required = true),
                                      {0}};
#define USAGE "usage: kafka-transactions.sh --bootstrap-server host:port "
    const struct arg_command commands[] = {
        {"list",
         USAGE "list [-h]\n                             [--duration-filter DURATION_FILTER]\n                "
               "             [--transactional-id-pattern TRANSACTIONAL_ID_PATTERN]",
         "list transactions", list_args},
        {"describe", USAGE "describe [-h]\n                             --transactional-id TRANSACTIONAL_ID",
         "describe the state of an active transactional-id", describe_args},
        {"describe-producers",
         USAGE "describe-producers\n                             [-h] [--broker-id BROKER_ID] --topic TOPIC "
               "--partition PARTITION",
         "describe the states of active producers for a topic partition", producers_args},
        {"abort",
         USAGE "abort [-h]\n                             --topic TOPIC --partition PARTITION [--start-offset "
               "START_OFFSET]\n                             [--producer-id PRODUCER_ID] [--producer-epoch "
               "PRODUCER_EPOCH]\n                             [--coordinator-epoch COORDINATOR_EPOCH]",
         "abort a hanging transaction", abort_args},
        {"find-hanging",
         USAGE "find-hanging [-h]\n                             [--broker-id BROKER_ID]\n                    "
               "         [--max-transaction-timeout MAX_TRANSACTION_TIMEOUT]\n                             "
               "[--topic TOPIC] [--partition PARTITION]",
         "find hanging transactions", hanging_args},
        {"forceTerminateTransaction",
         USAGE
         "forceTerminateTransaction\n                             [-h] --transactionalId TRANSACTIONALID",
         "end the open transaction of a transactional id", force_args},
        {NULL, NULL, NULL, NULL}};
    static int (*const run[])(struct admin *, const struct arg_command *) = {
        list, describe, describe_producers, abort_one, find_hanging, force_terminate};
    const struct arg_command tool = {
        NULL,
        "usage: kafka-transactions.sh [-h] [-v] [--command-config FILE]\n                             "
        "--bootstrap-server host:port COMMAND ...",
        "Inspects a cluster's transactions and producers, and finds and aborts hanging transactions.",
        globals};
    struct admin a;
    int n = args_globals(PROGRAM, &tool, commands, argc, argv);
    const struct arg_command *c = args_command(PROGRAM, tool.usage, commands, argc - n, argv + n);
    args_parse(PROGRAM, c, argc - n - 1, argv + n + 1);
    if (admin_open_args(&a, &tool)) cli_die("%s", strbuf_cstr(&a.why));
    int rc = run[c - commands](&a, c);
    admin_close(&a);
    return rc;
}
