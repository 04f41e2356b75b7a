/* moldau consumer-perf-test: kafka-consumer-perf-test.sh of Apache Kafka 4.4. */
#include "perf/perf_plan.h"
#include "output/java_date.h"
#include "connections/brief_wait.h"
#include "listen/ahead.h"
#include "os/blocking.h"

#include <stdio.h>

#define BATCH_RECORDS 1000

/* Totals since the start, at one moment. */
struct consumed {
    int64_t at_ms, records, bytes, join_ms;
};
struct consumer_perf {
    struct perf_client client;
    struct perf_plan plan;
    struct consumed now;
    int64_t joining_since_ms;
    struct ahead ahead;
};

static void consumer_perf_rebalanced_cb(struct perf_client *c, bool assigned,
                                        const rd_kafka_topic_partition_list_t *partitions)
{
    struct consumer_perf *p = CONTAINER_OF(c, struct consumer_perf, client);
    (void)partitions;
    if (assigned && p->joining_since_ms) p->now.join_ms += os_now_mono_ms() - p->joining_since_ms;
    p->joining_since_ms = assigned ? 0 : os_now_mono_ms();
}

/* A rebalance makes librdkafka 2.0 drop the batch that it is collecting, although it commits those records.
 * They are therefore counted as they join the batch, or the counts of a group's members would not add up. */
static rd_kafka_resp_err_t consumer_perf_consumed_cb(rd_kafka_t *rk, rd_kafka_message_t *m, void *client)
{
    struct consumer_perf *p = CONTAINER_OF(client, struct consumer_perf, client);
    (void)rk;
    p->now.records++;
    p->now.bytes += (int64_t)(m->len + m->key_len);
    return RD_KAFKA_RESP_ERR_NO_ERROR;
}

/* Waits for a record, and then takes those that are there. One at a time, each would cost two readings of the
 * clock, and contend for the allocator with the thread that fetches. */
static void consumer_perf_poll(struct consumer_perf *p)
{
    struct perf_client *c = &p->client;
    rd_kafka_message_t *batch[BATCH_RECORDS];
    if (!(batch[0] = perf_poll(c, PERF_POLL_MS))) return;
    size_t wanted = (size_t)min_i64(p->plan.records_n - p->now.records, BATCH_RECORDS - 1);
    rd_kafka_queue_t *queue = rd_kafka_queue_get_consumer(c->rk);
    ssize_t n = 1 + max_i64(rd_kafka_consume_batch_queue(queue, 0, batch + 1, wanted), 0);
    rd_kafka_queue_destroy(queue);

    for (ssize_t i = 0; i < n; i++) {
        if (batch[i]->err) perf_consumer_error(c, batch[i]);
        else ahead_polled(&p->ahead, c->rk, batch[i]);
        rd_kafka_message_destroy(batch[i]);
    }
}

static void consumer_perf_print(const struct consumer_perf *p, const struct consumed *since)
{
    int64_t ms = p->now.at_ms - since->at_ms, join_ms = min_i64(p->now.join_ms - since->join_ms, ms),
            wall_ms = os_now_wall_ms();
    double mb = (double)(p->now.bytes - since->bytes) / PERF_MB,
           records = (double)(p->now.records - since->records);
    java_date_print(p->plan.date_format, p->plan.detailed ? wall_ms : wall_ms - ms);
    printf(", ");
    if (p->plan.detailed) printf("0"); /* the thread id */
    else java_date_print(p->plan.date_format, wall_ms);
    printf(", %.4f, %.4f, %lld, %.4f, %lld, %lld, %.4f, %.4f\n", (double)p->now.bytes / PERF_MB,
           perf_rate(mb, ms), (long long)p->now.records, perf_rate(records, ms), (long long)join_ms,
           (long long)(ms - join_ms), perf_rate(mb, ms - join_ms), perf_rate(records, ms - join_ms));
}

static void consumer_perf_run(struct consumer_perf *p)
{
    struct perf_client *c = &p->client;
    struct consumed start = {.at_ms = os_now_mono_ms()}, reported = start;
    int64_t received_ms = start.at_ms;
    ahead_init(&p->ahead, rd_kafka_conf(c->rk));
    p->now = start;
    p->joining_since_ms = start.at_ms;
    while (perf_running(c) && p->now.records < p->plan.records_n &&
           p->now.at_ms - received_ms <= p->plan.timeout_ms) {
        int64_t records = p->now.records;
        consumer_perf_poll(p);
        p->now.at_ms = os_now_mono_rough_ms();
        if (p->now.records == records) continue;
        received_ms = p->now.at_ms;
        if (p->now.at_ms - reported.at_ms < p->plan.report_ms) continue;
        if (p->plan.detailed) consumer_perf_print(p, &reported);
        reported = p->now;
        rd_kafka_poll(c->rk, 0);
    }
    p->now.at_ms = os_now_mono_ms();
    if (perf_running(c) && p->now.records < p->plan.records_n) perf_plan_timed_out(&p->plan);
    if (!p->plan.detailed) consumer_perf_print(p, &start);
    if (c->keeps_metrics) perf_print_metrics(c, p->now.at_ms - start.at_ms);
}

static void consumer_perf_options(struct consumer_perf *p, const struct cli_option *o)
{
    (void)USAGE_EXACTLY_ONE(o, "topic", "include");
    (void)usage_number(o, "socket-buffer-size", 0, -1, INT32_MAX);
    p->client.keeps_metrics = cli_given(o, "print-metrics");
    perf_plan_read(&p->plan, &p->client, o);
}

static void consumer_perf_properties(struct perf_client *c, const struct cli_option *o)
{
    char group[32];
    uint32_t unique;
    os_entropy(NULL, &unique, sizeof unique);
    snprintf(group, sizeof group, "perf-consumer-%u", unique);
    properties_set(&c->props, "group.id", usage_value(o, "group", group));
    properties_set(&c->props, "receive.buffer.bytes", usage_value(o, "socket-buffer-size", "2097152"));
    properties_set(&c->props, "max.partition.fetch.bytes", usage_value(o, "fetch-size", "1048576"));
    perf_default(c, "check.crcs", "false"); /* as Kafka's tool */
    properties_set(&c->props, "auto.offset.reset", cli_given(o, "from-latest") ? "latest" : "earliest");
    perf_default(c, "client.id", "perf-consumer-client");
    brief_wait_set(&c->props);
    if (cli_given(o, "include") && properties_flag(&c->props, "exclude.internal.topics", true))
        perf_default(c, "topic.blacklist",
                     "^__consumer_offsets$,^__transaction_state$,^__share_group_state$");
}

int consumer_perf_main(int argc, char **argv)
{
    struct cli_option o[] = {
        PERF_BOOTSTRAP_OPTIONS,
        USAGE_VALUE("topic", "the topic to consume from"),
        USAGE_VALUE("include", "a regular expression of topics to consume from"),
        PERF_PLAN_OPTIONS,
        USAGE_VALUE("group", "the consumer group (default: a new one)"),
        USAGE_FLAG("from-latest", "start at the end if the group has no offset yet"),
        USAGE_VALUE("fetch-size", "maximum bytes per partition and request (default: 1048576)"),
        USAGE_VALUE("socket-buffer-size", "the socket's receive buffer (default: 2097152)"),
        USAGE_FLAG("show-detailed-stats", "print a line for each interval instead of a summary"),
        USAGE_FLAG("print-metrics", "print the client's metrics at the end"),
        USAGE_VALUE("threads", "accepted but ignored, as in Kafka 3"),
        USAGE_VALUE("num-fetch-threads", "accepted but ignored, as in Kafka 3"),
        {0},
    };
    struct consumer_perf p = {
        .client = {.rebalanced_cb = consumer_perf_rebalanced_cb, .consumed_cb = consumer_perf_consumed_cb}};
    usage_parse(argc, argv, "moldau consumer-perf-test: measure a consumer's throughput", o, NULL, NULL);
    cli_ignore(o, "threads", "since Kafka 3");
    cli_ignore(o, "num-fetch-threads", "since Kafka 3");
    consumer_perf_options(&p, o);
    consumer_perf_properties(&p.client, o);
    perf_open(&p.client, RD_KAFKA_CONSUMER);
    if (!cli_given(o, "hide-header"))
        printf("%s, data.consumed.in.MB, MB.sec, data.consumed.in.nMsg, nMsg.sec, rebalance.time.ms, "
               "fetch.time.ms, fetch.MB.sec, fetch.nMsg.sec\n",
               p.plan.detailed ? "time, threadId" : "start.time, end.time");
    perf_subscribe(&p.client, usage_value(o, "topic", NULL), usage_value(o, "include", ""));
    consumer_perf_run(&p);
    return perf_close(&p.client);
}
