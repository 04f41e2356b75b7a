/* moldau verifiable-producer and verifiable-consumer: the clients of Apache Kafka 4.4's system tests. They
 * print each event as a line of JSON. */
#include "perf/perf.h"
#include "cli/tools.h"
#include "listen/ahead.h"
#include "os/blocking.h"
#include "rk/number.h"

#include <stdio.h>
#include <stdlib.h>

static void event_begin(const char *name)
{
    printf("{\"timestamp\":%lld,\"name\":\"%s\"", (long long)os_now_wall_ms(), name);
}

static void event_end(struct perf_client *c)
{
    printf("}\n");
    if (ferror(stdout)) perf_fail(c, "Unable to write to standard output.");
}

static void event_plain(struct perf_client *c, const char *name)
{
    event_begin(name);
    event_end(c);
}

static void event_text(const char *before, const char *name, struct slice text)
{
    struct strbuf b = {0};
    if (text.p) strbuf_add_json(&b, text);
    printf("%s\"%s\":%s", before, name, text.p ? b.s : "null");
    strbuf_fini(&b);
}

/* Opens the object of a list's i-th partition. */
static void event_partition(const rd_kafka_topic_partition_list_t *list, int i)
{
    event_text(i ? ",{" : "{", "topic", slice_cstr(list->elems[i].topic));
    printf(",\"partition\":%d", list->elems[i].partition);
}

/* The error of Java's producer that corresponds to librdkafka's. */
static int16_t event_error_code(rd_kafka_resp_err_t err)
{
    if (err == RD_KAFKA_RESP_ERR__MSG_TIMED_OUT || err == RD_KAFKA_RESP_ERR__TIMED_OUT)
        return KERR_REQUEST_TIMED_OUT;
    if (err == RD_KAFKA_RESP_ERR__UNKNOWN_TOPIC || err == RD_KAFKA_RESP_ERR__UNKNOWN_PARTITION)
        return KERR_UNKNOWN_TOPIC_OR_PARTITION;
    return (int16_t)(err > 0 ? err : 0);
}

static void event_record(struct perf_client *c, const char *name, const rd_kafka_message_t *m)
{
    event_begin(name);
    event_text(",", "key", slice_of(m->key, m->key_len));
    event_text(",", "value", slice_of(m->payload, m->len));
    event_text(",", "topic", slice_cstr(rd_kafka_topic_name(m->rkt)));
    if (m->err) {
        char exception[128] = "org.apache.kafka.common.KafkaException";
        if (event_error_code(m->err)) exception_of(event_error_code(m->err), exception);
        printf(",\"exception\":\"class %s\"", exception);
        event_text(",", "message", slice_cstr(rd_kafka_err2str(m->err)));
    } else printf(",\"partition\":%d,\"offset\":%lld", m->partition, (long long)max_i64(m->offset, -1));
    event_end(c);
}

/* ---- the producer ---- */
struct verifiable_producer {
    struct perf_client client;
    int64_t records_max, throughput, create_ms, keys_n; /* negative: not given */
    char prefix[24];
    int64_t start_ms, sent, acked;
};

static void verifiable_delivered_cb(rd_kafka_t *rk, const rd_kafka_message_t *m, void *client)
{
    (void)rk;
    CONTAINER_OF(client, struct verifiable_producer, client)->acked += !m->err;
    event_record(client, m->err ? "producer_send_error" : "producer_send_success", m);
}

static void verifiable_send(struct verifiable_producer *p, rd_kafka_topic_t *topic)
{
    struct perf_client *c = &p->client;
    char key[24], value[48];
    rd_kafka_message_t m = {.rkt = topic, .payload = value, .key = p->keys_n > 0 ? key : NULL};
    int64_t timestamp = p->create_ms < 0 ? 0 : p->create_ms + (p->sent ? os_now_mono_ms() - p->start_ms : 0);
    m.len = (size_t)snprintf(value, sizeof value, "%s%lld", p->prefix, (long long)p->sent);
    if (p->keys_n > 0)
        m.key_len = (size_t)snprintf(key, sizeof key, "%lld", (long long)(p->sent % p->keys_n));
    do {
        m.err = rd_kafka_producev(c->rk, RD_KAFKA_V_RKT(topic), RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY),
                                  RD_KAFKA_V_KEY(m.key, m.key_len), RD_KAFKA_V_VALUE(value, m.len),
                                  RD_KAFKA_V_TIMESTAMP(timestamp), RD_KAFKA_V_END);
    } while (perf_send_again(c, m.err, m.len));
    if (m.err == RD_KAFKA_RESP_ERR__QUEUE_FULL) return; /* interrupted before it was sent */
    p->sent++;
    if (m.err) verifiable_delivered_cb(c->rk, &m, c);
    rd_kafka_poll(c->rk, 0);
}

static void verifiable_produce(struct verifiable_producer *p, const char *name)
{
    struct perf_client *c = &p->client;
    int partitions_n;
    event_plain(c, "startup_complete");
    rd_kafka_topic_t *topic = perf_topic(c, name, &partitions_n);
    p->start_ms = os_now_mono_ms();
    while (p->sent != p->records_max) {
        perf_throttle(c, p->start_ms, p->sent, (double)p->throughput);
        if (!perf_running(c)) break;
        verifiable_send(p, topic);
    }
    /* Every record gets its event. One more signal fails the outstanding ones at once. */
    int first_signal = rk_signal;
    rk_signal = 0;
    while (rd_kafka_flush(c->rk, PERF_POLL_MS))
        if (!perf_running(c)) rd_kafka_purge(c->rk, RD_KAFKA_PURGE_F_QUEUE | RD_KAFKA_PURGE_F_INFLIGHT);
    if (first_signal) rk_signal = first_signal;
    rd_kafka_topic_destroy(topic);
    event_plain(c, "shutdown_complete");
    event_begin("tool_data");
    printf(",\"sent\":%lld,\"acked\":%lld,\"target_throughput\":%lld,\"avg_throughput\":%f",
           (long long)p->sent, (long long)p->acked, (long long)p->throughput,
           perf_rate((double)p->acked, os_now_mono_ms() - p->start_ms));
    event_end(c);
}

int verifiable_producer_main(int argc, char **argv)
{
    struct cli_option o[] = {
        PERF_BOOTSTRAP_OPTIONS,
        USAGE_VALUE("producer.config", "the older name of --command-config"),
        USAGE_VALUE("topic", "REQUIRED: the topic to produce to"),
        USAGE_VALUE("max-messages", "the number of records (default: -1, no limit)"),
        USAGE_VALUE("throughput", "records per second (default: -1, no limit)"),
        USAGE_VALUE("acks", "0, 1 or -1 (the default)"),
        USAGE_VALUE("message-create-time", "the first record's timestamp, in milliseconds since the epoch"),
        USAGE_VALUE("value-prefix", "put this number and a dot before each value"),
        USAGE_VALUE("repeating-keys", "cycle through this many keys, starting at 0"),
        {0},
    };
    usage_parse(argc, argv,
                "moldau verifiable-producer: send increasing numbers, and print each result as JSON", o, NULL,
                NULL);
    const char *topic = usage_required(o, "topic");
    struct verifiable_producer p = {
        .client.delivered_cb = verifiable_delivered_cb,
        .records_max = usage_number(o, "max-messages", -1, -1, INT64_MAX),
        .throughput = usage_number(o, "throughput", -1, -1, INT32_MAX),
        .create_ms = usage_number(o, "message-create-time", -1, -1, INT64_MAX / 2),
        .keys_n = usage_number(o, "repeating-keys", -1, 1, INT32_MAX),
    };
    if (cli_given(o, "value-prefix"))
        snprintf(p.prefix, sizeof p.prefix, "%d.",
                 (int)usage_number(o, "value-prefix", 0, INT32_MIN, INT32_MAX));
    (void)usage_number(o, "acks", -1, -1, 1);
    perf_load_file(&p.client, o, usage_renamed(o, "producer.config", "command-config"));
    perf_default(&p.client, "bootstrap.servers", perf_bootstrap(o));
    perf_default(&p.client, "acks", usage_value(o, "acks", "-1"));
    perf_default(&p.client, "retries", "0");
    perf_open(&p.client, RD_KAFKA_PRODUCER);
    verifiable_produce(&p, topic);
    cli_options_free(o);
    return perf_close(&p.client);
}

/* ---- the consumer ---- */
struct verifiable_span {
    int64_t count, first_offset;
};
struct verifiable_consumer {
    struct perf_client client;
    bool verbose, commits;
    int64_t records_max, consumed, batch_n;
    /* The records not yet reported: each partition's next offset, with a verifiable_span as its opaque
     * pointer. */
    rd_kafka_topic_partition_list_t *batch;
};

static void verifiable_commit(struct perf_client *c, rd_kafka_topic_partition_list_t *list)
{
    rd_kafka_resp_err_t err = rd_kafka_commit(c->rk, list, 0);
    event_begin("offsets_committed");
    printf(",\"offsets\":[");
    for (int i = 0; i < list->cnt; i++) {
        event_partition(list, i);
        printf(",\"offset\":%lld}", (long long)list->elems[i].offset);
    }
    printf("]");
    if (err) event_text(",", "error", slice_cstr(rd_kafka_err2str(err)));
    printf(",\"success\":%s", err ? "false" : "true");
    event_end(c);
}

static void verifiable_end_batch(struct verifiable_consumer *v)
{
    rd_kafka_topic_partition_list_t *list = v->batch;
    if (!list) return;
    event_begin("records_consumed");
    printf(",\"count\":%lld,\"partitions\":[", (long long)v->batch_n);
    for (int i = 0; i < list->cnt; i++) {
        struct verifiable_span *s = list->elems[i].opaque;
        event_partition(list, i);
        printf(",\"count\":%lld,\"minOffset\":%lld,\"maxOffset\":%lld}", (long long)s->count,
               (long long)s->first_offset, (long long)list->elems[i].offset - 1);
        free(s);
    }
    printf("]");
    event_end(&v->client);
    v->batch = NULL;
    v->batch_n = 0;
    if (v->commits) verifiable_commit(&v->client, list);
    rd_kafka_topic_partition_list_destroy(list);
}

static void verifiable_rebalanced_cb(struct perf_client *c, bool assigned,
                                     const rd_kafka_topic_partition_list_t *list)
{
    verifiable_end_batch(CONTAINER_OF(c, struct verifiable_consumer, client));
    if (!assigned && !list->cnt) return;
    event_begin(assigned ? "partitions_assigned" : "partitions_revoked");
    printf(",\"partitions\":[");
    for (int i = 0; i < list->cnt; i++) {
        event_partition(list, i);
        printf("}");
    }
    printf("]");
    event_end(c);
}

static void verifiable_receive(struct verifiable_consumer *v, const rd_kafka_message_t *m)
{
    const char *topic = rd_kafka_topic_name(m->rkt);
    if (!v->batch) v->batch = rd_kafka_topic_partition_list_new(1);
    rd_kafka_topic_partition_t *p = rd_kafka_topic_partition_list_find(v->batch, topic, m->partition);
    if (!p) p = rd_kafka_topic_partition_list_add(v->batch, topic, m->partition);
    if (!p->opaque) p->opaque = xcalloc(1, sizeof(struct verifiable_span));
    struct verifiable_span *s = p->opaque;
    if (!s->count++) s->first_offset = m->offset;
    p->offset = m->offset + 1;
    v->batch_n++;
    v->consumed++;
    if (v->verbose) event_record(&v->client, "record_data", m);
}

static void verifiable_consume(struct verifiable_consumer *v)
{
    struct perf_client *c = &v->client;
    int64_t batch_max = rk_number_get(&c->props, "max.poll.records", 500);
    struct ahead ahead;
    ahead_init(&ahead, rd_kafka_conf(c->rk));
    while (perf_running(c) && v->consumed != v->records_max) {
        rd_kafka_message_t *m = perf_poll(c, v->batch ? 0 : PERF_POLL_MS);
        if (m) {
            verifiable_receive(v, m);
            ahead_polled(&ahead, c->rk, m);
            rd_kafka_message_destroy(m);
        }
        if (!m || v->batch_n >= batch_max) verifiable_end_batch(v);
    }
    verifiable_end_batch(v);
}

static void verifiable_consumer_properties(struct perf_client *c, const struct cli_option *o)
{
    static const char *const settings[][2] = {{"group-instance-id", "group.instance.id"},
                                              {"group-protocol", "group.protocol"},
                                              {"session-timeout", "session.timeout.ms"}};
    const char *reset = usage_value(o, "reset-policy", "earliest"),
               *strategy = usage_value(o, "assignment-strategy", "RangeAssignor");
    if (strcmp(reset, "none") == 0) reset = "error";
    else if (strcmp(reset, "earliest") != 0 && strcmp(reset, "latest") != 0)
        usage_error("--reset-policy takes earliest, latest or none, not '%s'", reset);
    if (!strstr(strategy, "RangeAssignor") && !strstr(strategy, "RoundRobinAssignor") &&
        !strstr(strategy, "CooperativeStickyAssignor"))
        usage_error("The assignment strategy %s is not supported.", strategy);
    (void)usage_number(o, "session-timeout", 0, 1, INT32_MAX);
    perf_load_file(c, o, usage_renamed(o, "consumer.config", "command-config"));
    for (size_t i = 0; i < NELEMS(settings); i++)
        if (cli_given(o, settings[i][0]))
            properties_set(&c->props, settings[i][1], cli_value(o, settings[i][0]));
    properties_set(&c->props, "bootstrap.servers", perf_bootstrap(o));
    properties_set(&c->props, "group.id", usage_required(o, "group-id"));
    properties_set(&c->props, "enable.auto.commit", cli_given(o, "enable-autocommit") ? "true" : "false");
    properties_set(&c->props, "auto.offset.reset", reset);
    properties_set(&c->props, "partition.assignment.strategy", strategy);
    perf_default(c, "check.crcs", "true");
}

int verifiable_consumer_main(int argc, char **argv)
{
    struct cli_option o[] = {
        PERF_BOOTSTRAP_OPTIONS,
        USAGE_VALUE("consumer.config", "the older name of --command-config"),
        USAGE_VALUE("topic", "REQUIRED: the topic to consume from"),
        USAGE_VALUE("group-id", "REQUIRED: the consumer group"),
        USAGE_VALUE("group-instance-id", "join as a static member with this id"),
        USAGE_VALUE("group-protocol", "only classic is supported"),
        USAGE_VALUE("group-remote-assignor", "ignored by the classic protocol"),
        USAGE_VALUE("assignment-strategy",
                    "RangeAssignor (the default), RoundRobinAssignor or CooperativeStickyAssignor"),
        USAGE_VALUE("max-messages", "the number of records (default: -1, no limit)"),
        USAGE_VALUE("session-timeout", "the session timeout in milliseconds"),
        USAGE_VALUE("close-timeout", "milliseconds allowed for leaving the group (default: no limit)"),
        USAGE_VALUE("reset-policy", "earliest (the default), latest or none"),
        USAGE_FLAG("enable-autocommit", "commit periodically instead of after each batch"),
        USAGE_FLAG("verbose", "print each record"),
        {0},
    };
    usage_parse(argc, argv, "moldau verifiable-consumer: print a group member's events as JSON", o, NULL,
                NULL);
    const char *topic = usage_required(o, "topic");
    struct verifiable_consumer v = {
        .client.rebalanced_cb = verifiable_rebalanced_cb,
        .verbose = cli_given(o, "verbose"),
        .commits = !cli_given(o, "enable-autocommit"),
        .records_max = usage_number(o, "max-messages", -1, -1, INT64_MAX),
    };
    if (cli_given(o, "close-timeout"))
        v.client.close_timeout_ms = max_i64(1, usage_number(o, "close-timeout", 0, 0, INT32_MAX));
    verifiable_consumer_properties(&v.client, o);
    perf_open(&v.client, RD_KAFKA_CONSUMER);
    event_plain(&v.client, "startup_complete");
    perf_subscribe(&v.client, topic);
    verifiable_consume(&v);
    bool interrupted = rk_signal != 0;
    if (interrupted) event_plain(&v.client, "shutdown_requested");
    int code = perf_close(&v.client);
    event_plain(&v.client, "shutdown_complete");
    /* Java's shutdown hook also runs after a normal exit. */
    if (!interrupted) event_plain(&v.client, "shutdown_requested");
    cli_options_free(o);
    return code;
}
