#include "perf/perf.h"
#include "base/topic_name.h"
#include "connections/admin.h"
#include "listen/subscription.h"
#include "os/blocking.h"
#include "rk/close.h"
#include "rk/lost.h"
#include "rk/number.h"
#include "rk/trouble.h"

#include <jansson.h>
#include <stdio.h>
#include <strings.h>

const char *perf_bootstrap(const struct cli_option *o)
{
    return cli_given(o, "broker-list") ? cli_bootstrap(o) : usage_required(o, "bootstrap-server");
}

void perf_load_file(struct perf_client *c, const struct cli_option *o, const char *name)
{
    struct strbuf why = {0};
    if (cli_given(o, name) && properties_file(&c->props, cli_value(o, name), &why)) cli_die("%s", why.s);
}

void perf_load_text(struct perf_client *c, const char *text)
{
    struct strbuf why = {0};
    if (properties_add(&c->props, text, &why)) usage_error("Invalid property: %s", why.s);
}

void perf_load_values(struct perf_client *c, const struct cli_option *o, const char *name)
{
    o = cli_each(o, name);
    for (int i = 0; i < o->n; i++) perf_load_text(c, o->values[i]);
}

void perf_default(struct perf_client *c, const char *name, const char *value)
{
    if (!properties_get(&c->props, name)) properties_set(&c->props, name, value);
}

void perf_fail(struct perf_client *c, const char *why)
{
    if (!c->failed) rk_say("ERROR", "%s", why);
    c->failed = true;
}

void perf_check(struct perf_client *c, rd_kafka_error_t *error)
{
    if (error) perf_fail(c, rd_kafka_error_string(error));
    rd_kafka_error_destroy(error);
}

static void perf_error_cb(rd_kafka_t *rk, int err, const char *reason, void *client)
{
    (void)rk;
    err = rk_error_code(err, reason);
    switch (err) {
    case RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN: /* already reported for each broker */
    case RD_KAFKA_RESP_ERR__PARTITION_EOF:
        break;
    case RD_KAFKA_RESP_ERR__AUTHENTICATION:
    case RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET:
    case RD_KAFKA_RESP_ERR__FATAL:
    case RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED:
    case RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED:
    case RD_KAFKA_RESP_ERR_INVALID_SESSION_TIMEOUT:
    case RD_KAFKA_RESP_ERR_INCONSISTENT_GROUP_PROTOCOL:
        perf_fail(client, reason);
        break;
    default:
        rk_say("WARN", "%s", reason);
        ((struct perf_client *)client)->stranded.alerted = true;
    }
}

static void perf_rebalance_cb(rd_kafka_t *rk, rd_kafka_resp_err_t err, rd_kafka_topic_partition_list_t *list,
                              void *client)
{
    struct perf_client *c = client;
    bool assigned = err == RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS;
    if (!rk_rebalance_begin(rk, err, list, perf_rebalance_cb, c)) return;
    c->rebalanced_cb(c, assigned, list);
    perf_check(c, rk_rebalance(rk, assigned, list));
}

static int perf_stats_cb(rd_kafka_t *rk, char *text, size_t n, void *client)
{
    struct perf_client *c = client;
    (void)rk;
    json_decref(c->stats);
    c->stats = json_loadb(text, n, JSON_DECODE_INT_AS_REAL, NULL);
    if (!c->stats) c->stats = json_object();
    return 0;
}

static rd_kafka_resp_err_t perf_created_cb(rd_kafka_t *rk, const rd_kafka_conf_t *conf, void *client,
                                           char *error, size_t error_n)
{
    (void)conf;
    (void)error;
    (void)error_n;
    return rd_kafka_interceptor_add_on_consume(rk, "perf", ((struct perf_client *)client)->consumed_cb,
                                               client);
}

/* A copy of a configuration has no interceptors of its own accord, and rk_client_new may make one. */
static rd_kafka_resp_err_t perf_intercept(rd_kafka_conf_t *conf, const rd_kafka_conf_t *original,
                                          size_t filters_n, const char **filters, void *client)
{
    (void)original;
    (void)filters_n;
    (void)filters;
    rd_kafka_conf_interceptor_add_on_conf_dup(conf, "perf", perf_intercept, client);
    return rd_kafka_conf_interceptor_add_on_new(conf, "perf", perf_created_cb, client);
}

static void perf_producer_defaults(struct perf_client *c)
{
    const char *acks = properties_get(&c->props, "acks");
    bool idempotent = (!acks || strcmp(acks, "all") == 0 || strcmp(acks, "-1") == 0) &&
                      rk_number_get(&c->props, "retries", 1) > 0 &&
                      rk_number_get(&c->props, "max.in.flight.requests.per.connection", 5) <= 5;
    perf_default(c, "enable.idempotence", idempotent ? "true" : "false");
    perf_default(c, "max.in.flight.requests.per.connection", "5");
    perf_default(c, "buffer.memory", "33554432");
    perf_default(c, "max.request.size", "1048576");
    perf_default(c, "delivery.timeout.ms", "120000");
}

static void perf_consumer_defaults(struct perf_client *c)
{
    const char *protocol = properties_get(&c->props, "group.protocol");
    if (protocol && strcasecmp(protocol, "classic") != 0)
        usage_error("This tool supports only the classic group protocol, not '%s'.", protocol);
    perf_default(c, "isolation.level", "read_uncommitted");
    perf_default(c, "allow.auto.create.topics", "true");
    perf_default(c, "fetch.error.backoff.ms", "50");
}

static void perf_client_new(struct perf_client *c, rd_kafka_type_t type)
{
    struct strbuf why = {0};
    rd_kafka_conf_t *conf;
    char error[512];
    if (rk_tool_conf(&c->props, type == RD_KAFKA_PRODUCER, &conf, &why)) cli_die("%s", why.s);
    rd_kafka_conf_set_opaque(conf, c);
    rd_kafka_conf_set_error_cb(conf, perf_error_cb);
    rd_kafka_conf_set_stats_cb(conf, perf_stats_cb);
    if (c->delivered_cb) rd_kafka_conf_set_dr_msg_cb(conf, c->delivered_cb);
    if (c->rebalanced_cb) rd_kafka_conf_set_rebalance_cb(conf, perf_rebalance_cb);
    if (c->consumed_cb) perf_intercept(conf, NULL, 0, NULL, c);
    c->rk = rk_client_new(type, conf, error, sizeof error);
    if (!c->rk) cli_die("%s", error);
}

void perf_open(struct perf_client *c, rd_kafka_type_t type)
{
    properties_trim(&c->props);
    rk_plain_values(&c->props);
    if (type == RD_KAFKA_PRODUCER) perf_producer_defaults(c);
    else perf_consumer_defaults(c);
    perf_default(c, "socket.nagle.disable", "true");
    perf_default(c, "topic.metadata.refresh.fast.interval.ms", "50");
    perf_default(c, "batch.size", "1000000");
    perf_default(c, "log_level", "2");
    if (c->keeps_metrics) properties_set(&c->props, "statistics.interval.ms", "500");
    perf_client_new(c, type);
    c->stranded = (struct stranded){.properties = &c->props, .security_new = tool_security_new};
    c->queue_bytes = rk_queue_bytes(c->rk);
    fflush(stdout);
    setvbuf(stdout, NULL, _IOLBF, 0);
    rk_catch_signals();
}

int perf_close(struct perf_client *c)
{
    if (rd_kafka_type(c->rk) != RD_KAFKA_CONSUMER ||
        rk_consumer_close(c->rk, c->close_timeout_ms ? c->close_timeout_ms : RK_CLOSE_MS))
        rk_client_free(c->rk);
    else rk_say("WARN", "The consumer did not leave its group in time.");
    stranded_fini(&c->stranded);
    properties_free(&c->props);
    json_decref(c->stats);
    return c->failed ? 1 : rk_signal ? 128 + rk_signal : 0;
}

rd_kafka_topic_t *perf_topic(struct perf_client *c, const char *name, int *partitions_n)
{
    int64_t limit_ms = rk_number_get(&c->props, "max.block.ms", 60000), start_ms = os_now_mono_ms();
    rd_kafka_topic_t *topic = rd_kafka_topic_new(c->rk, name, NULL);
    if (!topic) usage_error("The topic name is invalid.");
    for (*partitions_n = 0; perf_running(c); rd_kafka_poll(c->rk, 20)) {
        const struct rd_kafka_metadata *m;
        rd_kafka_resp_err_t err =
            rd_kafka_metadata(c->rk, 0, topic, &m, (int)min_i64(max_i64(limit_ms, PERF_POLL_MS), 3000));
        if (!err) {
            err = m->topic_cnt ? m->topics[0].err : RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART;
            if (!err) *partitions_n = m->topics[0].partition_cnt;
            rd_kafka_metadata_destroy(m);
        }
        if (*partitions_n) break;
        int64_t waited_ms = os_now_mono_ms() - start_ms;
        if (waited_ms < limit_ms && err != RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED &&
            err != RD_KAFKA_RESP_ERR_TOPIC_EXCEPTION)
            continue;
        rk_say("ERROR", "Topic %s not present in metadata after %lld ms: %s", name, (long long)waited_ms,
               rd_kafka_err2str(err));
        c->failed = true;
    }
    return topic;
}

void perf_throttle(struct perf_client *c, int64_t start_ms, int64_t sent, double per_second)
{
    while (per_second >= 0 && sent && perf_running(c)) {
        double wait_ms = per_second > 0
                             ? (double)sent * 1000 / per_second - (double)(os_now_mono_ms() - start_ms)
                             : PERF_POLL_MS;
        if (wait_ms < 1) return;
        rd_kafka_poll(c->rk, wait_ms < PERF_POLL_MS ? (int)wait_ms : PERF_POLL_MS);
    }
}

bool perf_send_again(struct perf_client *c, rd_kafka_resp_err_t err, size_t bytes)
{
    if (err != RD_KAFKA_RESP_ERR__QUEUE_FULL || (int64_t)bytes > c->queue_bytes || !perf_running(c))
        return false;
    rd_kafka_poll(c->rk, PERF_POLL_MS);
    return true;
}

void perf_subscribe(struct perf_client *c, const char *name, const char *pattern)
{
    struct strbuf why = {0};
    strbuf_add_cstr(&why, "The topic, its regular expression or the group id is invalid: ");
    if ((name && *name != '^' && topic_name_check(slice_cstr(name), &why)) ||
        subscription_set_one(c->rk, name, pattern, &why))
        perf_fail(c, why.s);
    strbuf_fini(&why);
}

bool perf_replace_stranded(struct perf_client *c)
{
    const char *why = stranded_find(&c->stranded, c->rk);
    if (!why) return false;
    const char *reset = properties_get(&c->props, "auto.offset.reset");
    if (!reset || rk_reset_is_latest(reset)) { /* a new client would skip a partition without a commit */
        perf_fail(c, why);
        return false;
    }
    rk_say("WARN", "%s; rejoining the group with a new client", why);
    if (!rk_consumer_close(c->rk, RK_CLOSE_MS)) cli_die("The consumer did not leave its group in time.");
    rk_client_free(c->rk);
    perf_client_new(c, RD_KAFKA_CONSUMER);
    return true;
}

void perf_consumer_error(struct perf_client *c, const rd_kafka_message_t *m)
{
    if (rk_is_corrupt(m) || rk_ends_consumer(m->err) || rk_lookup_is_abandoned(m))
        perf_fail(c, rd_kafka_message_errstr(m));
    else perf_error_cb(c->rk, m->err, rd_kafka_message_errstr(m), c);
}

rd_kafka_message_t *perf_poll(struct perf_client *c, int wait_ms)
{
    rd_kafka_message_t *m = rd_kafka_consumer_poll(c->rk, wait_ms);
    if (m && !m->err) return m;
    if (m) {
        perf_consumer_error(c, m);
        rd_kafka_message_destroy(m);
    }
    rd_kafka_poll(c->rk, 0);
    return NULL;
}

void perf_print_metrics(struct perf_client *c, int64_t elapsed_ms)
{
    /* Java's counters, and librdkafka's names for them. */
    static const char *const counters[][2] = {
        {"consumer-fetch-manager-metrics:bytes-consumed", "rxmsg_bytes"},
        {"consumer-fetch-manager-metrics:records-consumed", "rxmsgs"},
        {"consumer-metrics:incoming-byte", "rx_bytes"},
        {"consumer-metrics:outgoing-byte", "tx_bytes"},
        {"consumer-metrics:request", "tx"},
        {"consumer-metrics:response", "rx"},
        {"producer-metrics:incoming-byte", "rx_bytes"},
        {"producer-metrics:outgoing-byte", "tx_bytes"},
        {"producer-metrics:record-send", "txmsgs"},
        {"producer-metrics:request", "tx"},
        {"producer-metrics:response", "rx"},
    };
    const char *id = properties_get(&c->props, "client.id"),
               *kind = rd_kafka_type(c->rk) == RD_KAFKA_PRODUCER ? "producer" : "consumer";
    int width = (int)(strlen(counters[1][0]) + strlen("-total:{client-id=}") + strlen(id));
    /* The next report may have been collected before the run ended, so wait for two. */
    for (int i = 0; i < 2; i++) {
        json_decref(c->stats);
        c->stats = NULL;
        while (!c->stats) rd_kafka_poll(c->rk, PERF_POLL_MS);
    }
    printf("\n%-*s   Value\n", width, "Metric Name");
    for (size_t i = 0; i < NELEMS(counters); i++) {
        double value = json_number_value(json_object_get(c->stats, counters[i][1]));
        for (int total = 0; total < 2 && strncmp(counters[i][0], kind, strlen(kind)) == 0; total++) {
            int n = printf("%s-%s:{client-id=%s}", counters[i][0], total ? "total" : "rate", id);
            printf("%*s : %.3f\n", width - n, "", total ? value : perf_rate(value, elapsed_ms));
        }
    }
}
