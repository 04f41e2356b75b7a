/* moldau verifiable-producer, verifiable-consumer and verifiable-share-consumer: the clients of Apache
 * Kafka 4.4's system tests. They print each event as a line of JSON. */
#include "perf/perf.h"
#include "base/grow.h"
#include "base/i64s.h"
#include "base/text.h"
#include "connections/share_tool.h"
#include "cli/tools.h"
#include "listen/ahead.h"
#include "os/blocking.h"
#include "rk/number.h"
#include "rk/commit.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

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
    cli_check_used();
    verifiable_produce(&p, topic);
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
    rd_kafka_resp_err_t err = rk_commit(c->rk, list, RK_COMMIT_MS);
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

static void verifiable_consume(struct verifiable_consumer *v, const char *topic)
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
        if (!m && perf_replace_stranded(c)) perf_subscribe(c, topic, NULL);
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
        USAGE_VALUE("close-timeout", "milliseconds allowed for leaving the group (default: 30000)"),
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
    cli_ignore(o, "group-remote-assignor", "with the classic protocol");
    cli_check_used();
    perf_open(&v.client, RD_KAFKA_CONSUMER);
    event_plain(&v.client, "startup_complete");
    perf_subscribe(&v.client, topic, NULL);
    verifiable_consume(&v, topic);
    bool interrupted = rk_signal != 0;
    if (interrupted) event_plain(&v.client, "shutdown_requested");
    int code = perf_close(&v.client);
    event_plain(&v.client, "shutdown_complete");
    /* Java's shutdown hook also runs after a normal exit. */
    if (!interrupted) event_plain(&v.client, "shutdown_requested");
    return code;
}

/* ---- the share consumer ---- */

static const char *const verdict_names[] = {"GAP", "ACCEPT", "RELEASE", "REJECT", "RENEW"};

struct verifiable_share {
    struct share_tool tool;
    struct perf_client client; /* its properties and failure only */
    struct i64s pattern;
    struct share_record **polled;
    size_t polled_cap;
    int64_t acknowledged, pending;
    bool verbose;
};

static void share_event_records(const char *name, struct share_record *const *v, size_t n)
{
    event_begin(name);
    printf(",\"count\":%zu,\"partitions\":[", n);
    for (size_t at = 0, end = 0; at < n; at = end) {
        while (end < n && v[end]->partition == v[at]->partition) end++;
        event_text(at ? ",{" : "{", "topic", slice_cstr(v[at]->topic));
        printf(",\"partition\":%d,\"count\":%zu,\"offsets\":[", v[at]->partition, end - at);
        for (size_t i = at; i < end; i++) printf("%s%lld", i > at ? "," : "", (long long)v[i]->data.offset);
        printf("]}");
    }
    putchar(']');
}

static void verifiable_share_settled_cb(void *tool, struct share_record *const *v, size_t n, int16_t code)
{
    struct verifiable_share *s = CONTAINER_OF(tool, struct verifiable_share, tool);
    size_t counts[NELEMS(verdict_names)] = {0};
    s->pending -= (int64_t)n;
    share_event_records("offsets_acknowledged", v, n);
    printf(",\"success\":%s", code ? "false" : "true");
    if (code) event_text(",", "error", slice_cstr(kafka_error_text(code)));
    else s->acknowledged += (int64_t)n;
    if (!code && s->pattern.n) {
        for (size_t i = 0; i < n; i++) counts[v[i]->verdict]++;
        printf(",\"ackTypeCounts\":{");
        for (size_t i = 0, shown = 0; i < NELEMS(counts); i++)
            if (counts[i]) printf("%s\"%s\":%zu", shown++ ? "," : "", verdict_names[i], counts[i]);
        putchar('}');
    }
    event_end(&s->client);
}

static void verifiable_share_poll(struct verifiable_share *s)
{
    size_t n = 0;
    for (struct share_record *r; (r = share_consumer_next(s->tool.consumer)) != NULL;) {
        s->polled = grown_z(s->polled, n, &s->polled_cap, sizeof(struct share_record *));
        s->polled[n++] = r;
        if (!s->verbose) continue;
        event_begin("record_data");
        event_text(",", "key", r->data.key);
        event_text(",", "value", r->data.value);
        event_text(",", "topic", slice_cstr(r->topic));
        printf(",\"partition\":%d,\"offset\":%lld", r->partition, (long long)r->data.offset);
        event_end(&s->client);
    }
    if (!n) return;
    share_event_records("records_consumed", s->polled, n);
    event_end(&s->client);
    s->pending += (int64_t)n;
    for (size_t i = 0; i < n; i++) {
        struct share_record *r = s->polled[i];
        enum share_verdict verdict = VERDICT_ACCEPT;
        if (s->pattern.n)
            verdict = (enum share_verdict)
                          s->pattern.v[(r->data.offset % s->pattern.n + r->renewals) % s->pattern.n];
        share_consumer_settle(s->tool.consumer, r, s->client.failed ? VERDICT_RELEASE : verdict);
    }
}

static void verifiable_share_pattern(struct verifiable_share *s, const char *list, const char *mode)
{
    bool resolves = false, automatic = strcasecmp(mode, "auto") == 0;
    if (!automatic && strcasecmp(mode, "sync") != 0 && strcasecmp(mode, "async") != 0)
        usage_error("--acknowledgement-mode must be auto, sync or async, not '%s'", mode);
    for (struct slice rest = slice_cstr(list), name; text_take_name(&rest, &name);) {
        int k = VERDICT_RENEW;
        while (k && (strlen(verdict_names[k]) != name.n ||
                     strncasecmp(verdict_names[k], (const char *)name.p, name.n) != 0))
            k--;
        if (!k) usage_error("--ack-pattern takes accept, release, reject and renew, not '%.*s'", SHOWN(name));
        resolves |= k != VERDICT_RENEW;
        i64s_add(&s->pattern, k);
    }
    if (s->pattern.n && automatic)
        usage_error("--ack-pattern requires --acknowledgement-mode to be 'sync' or 'async', not 'auto'");
    if (s->pattern.n && !resolves) usage_error("--ack-pattern must contain at least one non-RENEW type");
}

int verifiable_share_main(int argc, char **argv)
{
    struct cli_option o[] = {
        PERF_BOOTSTRAP_OPTIONS,
        USAGE_VALUE("topic", "REQUIRED: the topic to consume from"),
        USAGE_VALUE("group-id", "REQUIRED: the share group"),
        USAGE_VALUE("max-messages", "exit after this many acknowledgements (default: -1, no limit)"),
        USAGE_VALUE("acknowledgement-mode", "auto (the default), async, or sync to wait for each response"),
        USAGE_VALUE("ack-pattern", "a cycle of accept, release, reject and renew, indexed by offset"),
        USAGE_VALUE("offset-reset-strategy", "first set the group's start to earliest or latest"),
        USAGE_FLAG("verbose", "also print each record"),
        {0},
    };
    usage_parse(argc, argv, "moldau verifiable-share-consumer: print a share consumer's events as JSON", o,
                NULL, NULL);
    struct verifiable_share s = {.verbose = cli_given(o, "verbose")};
    const char *topic = usage_required(o, "topic"), *mode = usage_value(o, "acknowledgement-mode", "auto"),
               *start = usage_value(o, "offset-reset-strategy", "");
    int64_t max = usage_number(o, "max-messages", -1, INT32_MIN, INT32_MAX);
    bool sync = strcasecmp(mode, "sync") == 0;
    if (max < 0) max = INT64_MAX;
    if (strcasecmp(start, "earliest") == 0) start = "earliest";
    else if (strcasecmp(start, "latest") == 0) start = "latest";
    else if (*start) usage_error("--offset-reset-strategy must be earliest or latest, not '%s'", start);
    verifiable_share_pattern(&s, usage_value(o, "ack-pattern", ""), mode);
    perf_load_file(&s.client, o, "command-config");
    properties_set(&s.client.props, "bootstrap.servers", perf_bootstrap(o));
    properties_set(&s.client.props, "group.id", usage_required(o, "group-id"));
    share_tool_init(&s.tool, &s.client.props, &topic, 1);
    s.tool.conf.settled_cb = verifiable_share_settled_cb;
    setvbuf(stdout, NULL, _IOLBF, 0);
    rk_catch_signals();
    event_plain(&s.client, "startup_complete");
    if (*start) share_tool_set_start(&s.tool, start);
    if (*start && !rk_signal) {
        event_begin("offset_reset_strategy_set");
        event_text(",", "offsetResetStrategy", slice_cstr(start));
        event_end(&s.client);
    }
    cli_check_used();
    share_tool_start(&s.tool);
    while (!s.client.failed && s.acknowledged < max) {
        verifiable_share_poll(&s);
        share_consumer_limit(s.tool.consumer, max - s.acknowledged - s.pending);
        if (!share_tool_turn(&s.tool, sync && s.pending ? 0 : max - s.acknowledged - s.pending, PERF_POLL_MS))
            break;
    }
    bool signalled = rk_signal != 0;
    if (signalled) event_plain(&s.client, "shutdown_requested");
    int code = share_tool_fini(&s.tool);
    event_plain(&s.client, "shutdown_complete");
    if (!signalled) event_plain(&s.client, "shutdown_requested"); /* as Java's shutdown hook does */
    free(s.polled);
    i64s_fini(&s.pattern);
    properties_free(&s.client.props);
    return s.client.failed ? 1 : code;
}
