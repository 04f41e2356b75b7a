/* moldau producer-perf-test: kafka-producer-perf-test.sh of Apache Kafka 4.4. */
#include "perf/perf.h"
#include "base/grow.h"
#include "base/i64s.h"
#include "base/prng.h"
#include "libs/pattern.h"
#include "os/blocking.h"
#include "rk/number.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#define SAMPLES_MAX 500000
#define PAYLOAD_BYTES_MAX 1000000000
#define LETTERS_BYTES_MIN (4 << 20)
#define POLL_RECORDS 64

struct sent_total {
    int64_t start_ms, records, bytes, latency_ms, latency_ms_max;
};
struct sent_phase {
    struct sent_total total;
    struct i64s samples; /* latencies */
};
struct producer_perf {
    struct perf_client client;
    int64_t records_n, warmup_n, report_ms, transaction_ms; /* transaction_ms 0: no transactions */
    double throughput;
    struct strbuf pool; /* random letters or the payload file; records point into it */
    size_t record_bytes, pool_at;
    struct slice *payloads;
    size_t payloads_n, payloads_cap;
    int64_t keys_n; /* 0: records have no key */
    bool keys_random;
    struct prng prng;
    struct sent_phase all, steady;
    struct sent_total window;
    bool steady_announced;
};

static void sent_add(struct sent_total *t, size_t bytes, int64_t latency_ms)
{
    t->records++;
    t->bytes += (int64_t)bytes;
    t->latency_ms += latency_ms;
    t->latency_ms_max = max_i64(t->latency_ms_max, latency_ms);
}

static void sent_sample(struct sent_phase *s, int64_t expected_n, size_t bytes, int64_t latency_ms)
{
    if (s->total.records % (expected_n / SAMPLES_MAX + 1) == 0) i64s_add(&s->samples, latency_ms);
    sent_add(&s->total, bytes, latency_ms);
}

static void sent_print(const struct sent_total *t, const char *kind, bool summary, int64_t now_ms)
{
    int64_t ms = now_ms - t->start_ms;
    int digits = summary ? 2 : 1;
    printf("%lld%s records sent, %.*f records/sec (%.2f MB/sec), %.*f ms avg latency, %.*f ms max latency",
           (long long)t->records, kind, summary ? 6 : 1, perf_rate((double)t->records, ms),
           perf_rate((double)t->bytes / PERF_MB, ms), digits,
           (double)t->latency_ms / (double)max_i64(t->records, 1), digits, (double)t->latency_ms_max);
}

static void sent_summary(struct sent_phase *s, const char *kind, int64_t now_ms)
{
    static const double percentiles[] = {50, 95, 99, 99.9};
    if (!s->samples.n) i64s_add(&s->samples, 0);
    i64s_sort(&s->samples);
    sent_print(&s->total, kind, true, now_ms);
    for (size_t i = 0; i < NELEMS(percentiles); i++)
        printf(", %lld ms %gth", (long long)s->samples.v[(int)(percentiles[i] * s->samples.n / 100)],
               percentiles[i]);
    printf(".\n");
    i64s_fini(&s->samples);
}

/* A record's opaque pointer holds its send time since the start, and in the lowest bit whether the warmup was
 * over. */
static void producer_perf_delivered_cb(rd_kafka_t *rk, const rd_kafka_message_t *m, void *client)
{
    struct producer_perf *p = CONTAINER_OF(client, struct producer_perf, client);
    intptr_t tag = (intptr_t)m->_private;
    int64_t now_ms = os_now_mono_ms(), latency_ms = now_ms - p->all.total.start_ms - (tag >> 1);
    (void)rk;
    if (m->err) {
        perf_fail(client, rd_kafka_err2str(m->err));
        return;
    }
    sent_sample(&p->all, p->records_n, m->len, latency_ms);
    if (tag & 1) sent_sample(&p->steady, p->records_n - p->warmup_n, m->len, latency_ms);
    sent_add(&p->window, m->len, latency_ms);
    if (now_ms - p->window.start_ms < p->report_ms) return;
    if (tag & 1 && !p->steady_announced) {
        printf("In steady state.\n");
        p->steady_announced = true;
    }
    sent_print(&p->window, "", false, now_ms);
    printf(".\n");
    p->window = (struct sent_total){.start_ms = now_ms};
}

/* The pool is larger than a batch, so compression finds no repeated records. */
static void payload_make_letters(struct producer_perf *p)
{
    size_t n = max_size(LETTERS_BYTES_MIN, (size_t)rk_number_get(&p->client.props, "batch.size", 0));
    n = (size_t)min_i64((int64_t)(n / p->record_bytes + 1), p->records_n) * p->record_bytes;
    p->pool = (struct strbuf){.s = xcalloc(n + 1, 1), .n = n, .cap = n + 1};
    for (size_t i = 0; i < n; i++) p->pool.s[i] = (char)('A' + prng_below(&p->prng, 26));
}

static void payload_read_file(struct producer_perf *p, const char *path, const char *delimiter)
{
    struct pattern *pattern;
    if (pattern_compile(slice_cstr(delimiter), PATTERN_JAVA, PATTERN_SEARCH | PATTERN_BYTES, &pattern, NULL))
        usage_error("--payload-delimiter is not a valid regular expression.");
    char *absolute = realpath(path, NULL);
    printf("Reading payloads from: %s\n", absolute ? absolute : path);
    free(absolute);
    if (os_read_file(NULL, path, PAYLOAD_BYTES_MAX, &p->pool)) cli_die("cannot read %s: %s", path, os_why());
    struct slice file = strbuf_slice(&p->pool);
    for (size_t at = 0; at < file.n;) {
        struct slice found = slice_of(file.p + file.n, 0);
        if (pattern_find(pattern, file, at, &found) == PATTERN_TOO_COMPLEX)
            cli_die("--payload-delimiter is too complex to match against %s.", path);
        size_t end = (size_t)(found.p - file.p);
        p->payloads = grown_z(p->payloads, p->payloads_n, &p->payloads_cap, sizeof *p->payloads);
        if (end) p->payloads[p->payloads_n++] = slice_of(p->pool.s + at, end - at);
        at = end + found.n;
    }
    pattern_free(pattern);
    if (!p->payloads_n) cli_die("File does not exist or empty file provided.");
    printf("Number of records read: %zu\n", p->payloads_n);
}

static struct slice payload_next(struct producer_perf *p, int64_t i, char digits[24])
{
    if (p->payloads_n) return p->payloads[prng_below(&p->prng, p->payloads_n)];
    if (!p->record_bytes) return slice_of(digits, (size_t)snprintf(digits, 24, "%lld", (long long)i));
    p->pool_at += p->record_bytes;
    if (p->pool_at == p->pool.n) p->pool_at = 0;
    return slice_of(p->pool.s + p->pool_at, p->record_bytes);
}

static struct slice key_next(struct producer_perf *p, int64_t i, char digits[24])
{
    if (!p->keys_n) return (struct slice){0};
    int64_t key = p->keys_random ? (int64_t)prng_below(&p->prng, (uint64_t)p->keys_n) : i % p->keys_n;
    return slice_of(digits, (size_t)snprintf(digits, 24, "%lld", (long long)key));
}

static void producer_perf_send(struct producer_perf *p, rd_kafka_topic_t *topic, int64_t i, int64_t now_ms)
{
    char digits[24], key_digits[24];
    struct slice value = payload_next(p, i, digits), key = key_next(p, i, key_digits);
    intptr_t tag = (intptr_t)(now_ms - p->all.total.start_ms) << 1 | (p->warmup_n && i >= p->warmup_n);
    if (i == p->warmup_n) p->steady.total.start_ms = now_ms;
    while (rd_kafka_produce(topic, RD_KAFKA_PARTITION_UA, p->pool.n ? 0 : RD_KAFKA_MSG_F_COPY,
                            (void *)value.p, value.n, key.p, key.n, (void *)tag)) {
        rd_kafka_resp_err_t err = rd_kafka_last_error();
        if (perf_send_again(&p->client, err, value.n)) continue;
        if (!rk_signal) perf_fail(&p->client, rd_kafka_err2str(err));
        break;
    }
    if (i % POLL_RECORDS == 0) rd_kafka_poll(p->client.rk, 0);
}

static void producer_perf_run(struct producer_perf *p, rd_kafka_topic_t *topic)
{
    struct perf_client *c = &p->client;
    int block_ms = (int)rk_number_get(&c->props, "max.block.ms", 60000);
    int64_t begun_ms = -1; /* of the open transaction */
    if (p->transaction_ms) perf_check(c, rd_kafka_init_transactions(c->rk, block_ms));
    if (p->warmup_n)
        printf(
            "Warmup first %lld records. Steady state results will print after the complete test summary.\n",
            (long long)p->warmup_n);
    p->all.total.start_ms = p->window.start_ms = os_now_mono_ms();
    for (int64_t i = 0; i < p->records_n; i++) {
        perf_throttle(c, p->all.total.start_ms, i, p->throughput);
        if (!perf_running(c)) break;
        int64_t now_ms = os_now_mono_ms();
        if (p->transaction_ms && begun_ms < 0) {
            perf_check(c, rd_kafka_begin_transaction(c->rk));
            begun_ms = now_ms;
        }
        producer_perf_send(p, topic, i, now_ms);
        if (begun_ms >= 0 && !c->failed &&
            (now_ms - begun_ms >= p->transaction_ms || i + 1 == p->records_n)) {
            perf_check(c, rd_kafka_commit_transaction(c->rk, block_ms));
            begun_ms = -1;
        }
    }
    while (perf_running(c) && rd_kafka_flush(c->rk, PERF_POLL_MS)) continue;
    if (begun_ms >= 0) perf_check(c, rd_kafka_abort_transaction(c->rk, block_ms));
    int64_t end_ms = os_now_mono_ms();
    sent_summary(&p->all, "", end_ms);
    if (p->warmup_n) sent_summary(&p->steady, " steady state", end_ms);
    if (c->keeps_metrics && perf_running(c)) perf_print_metrics(c, end_ms - p->all.total.start_ms);
}

static void producer_perf_options(struct producer_perf *p, const struct cli_option *o)
{
    const char *throughput = usage_required(o, "throughput");
    char *end;
    p->throughput = strtod(throughput, &end);
    if (end == throughput || *end || !isfinite(p->throughput))
        usage_error("--throughput takes a number, not '%s'", throughput);
    (void)usage_required(o, "num-records");
    (void)USAGE_EXACTLY_ONE(o, "record-size", "payload-file", "payload-monotonic");
    p->records_n = usage_number(o, "num-records", 0, 1, INT64_MAX);
    p->warmup_n = usage_number(o, "warmup-records", 0, 0, p->records_n - 1);
    p->record_bytes = (size_t)usage_number(o, "record-size", 0, 1, PAYLOAD_BYTES_MAX);
    p->report_ms = usage_number(o, "reporting-interval", 5000, 1, INT64_MAX);
    p->transaction_ms = usage_number(o, "transaction-duration-ms", 0, 1, INT64_MAX);
    p->client.keeps_metrics = cli_given(o, "print-metrics");
}

static void producer_perf_key_options(struct producer_perf *p, const struct cli_option *o)
{
    const char *how = usage_value(o, "key-distribution", "none");
    bool none = strcmp(how, "none") == 0;
    p->keys_random = strcmp(how, "random") == 0;
    p->keys_n = usage_number(o, "record-key-range", 0, 1, INT32_MAX);
    if (!none && !p->keys_random && strcmp(how, "range") != 0)
        usage_error("--key-distribution takes none, range or random, not '%s'", how);
    if (!none && !p->keys_n)
        usage_error("--record-key-range is required when --key-distribution is 'range' or 'random'.");
    if (none && p->keys_n)
        usage_error("--key-distribution must be 'range' or 'random' when --record-key-range is specified.");
}

/* more: the properties after the first in "--command-property a=1 b=2". */
static void producer_perf_properties(struct producer_perf *p, const struct cli_option *o, char **more,
                                     int more_n)
{
    struct perf_client *c = &p->client;
    const char *texts = usage_renamed(o, "producer-props", "command-property");
    if (more_n && !cli_given(o, texts)) usage_error("Unexpected argument %s", more[0]);
    perf_load_file(c, o, usage_renamed(o, "producer.config", "command-config"));
    perf_load_values(c, o, texts);
    for (int i = 0; i < more_n; i++) perf_load_text(c, more[i]);
    if (cli_given(o, "bootstrap-server") || cli_given(o, "broker-list") ||
        !properties_get(&c->props, "bootstrap.servers"))
        properties_set(&c->props, "bootstrap.servers", perf_bootstrap(o));
    perf_default(c, "client.id", "perf-producer-client");
    if (cli_given(o, "transactional-id"))
        properties_set(&c->props, "transactional.id", cli_value(o, "transactional-id"));
    if (p->transaction_ms) {
        char id[64] = "performance-producer-";
        struct uuid unique;
        os_entropy(NULL, &unique, sizeof unique);
        uuid_format(unique, id + strlen(id));
        perf_default(c, "transactional.id", id);
    } else if (properties_get(&c->props, "transactional.id")) p->transaction_ms = 3000;
}

int producer_perf_main(int argc, char **argv)
{
    struct cli_option o[] = {
        PERF_BOOTSTRAP_OPTIONS,
        USAGE_VALUE("topic", "REQUIRED: the topic to produce to"),
        USAGE_VALUE("num-records", "REQUIRED: the number of records"),
        USAGE_VALUE("throughput", "REQUIRED: records per second, or -1 for no limit"),
        USAGE_VALUE("record-size", "send this many random letters in each record"),
        USAGE_VALUE("payload-file", "send lines of this file, chosen at random"),
        USAGE_VALUE("payload-delimiter", "a regular expression that separates the payloads (default: \\n)",
                    .applies_to = "payload-file"),
        USAGE_FLAG("payload-monotonic", "send the numbers 0, 1, 2, ..."),
        USAGE_VALUE("key-distribution", "none (the default), range for keys in turn, or random"),
        USAGE_VALUE("record-key-range", "the number of different keys, which count from 0"),
        USAGE_VALUE("random-seed", "the seed for random keys and payloads (default: 0)"),
        USAGE_VALUE("command-property", "one or more producer properties, as name=value", .repeat = CLI_EACH),
        USAGE_VALUE("producer-props", "the older name of --command-property", .repeat = CLI_EACH),
        USAGE_VALUE("producer.config", "the older name of --command-config"),
        USAGE_VALUE("transactional-id", "send in transactions with this id"),
        USAGE_VALUE("transaction-duration-ms",
                    "send in transactions of this length (default with an id: 3000)"),
        USAGE_VALUE("warmup-records", "print a second summary without this many initial records"),
        USAGE_VALUE("reporting-interval", "milliseconds between progress lines (default: 5000)"),
        USAGE_FLAG("print-metrics", "print the client's metrics at the end"),
        {0},
    };
    struct producer_perf p = {.client.delivered_cb = producer_perf_delivered_cb};
    char **rest;
    int rest_n, partitions_n;
    usage_parse(argc, argv, "moldau producer-perf-test: measure a producer's throughput and latency", o,
                &rest, &rest_n);
    const char *name = usage_required(o, "topic");
    producer_perf_options(&p, o);
    producer_perf_key_options(&p, o);
    prng_init(&p.prng, (uint64_t)usage_number(o, "random-seed", 0, INT64_MIN, INT64_MAX));
    if (cli_given(o, "payload-file"))
        payload_read_file(&p, cli_value(o, "payload-file"), usage_value(o, "payload-delimiter", "\n"));
    producer_perf_properties(&p, o, rest, rest_n);
    perf_open(&p.client, RD_KAFKA_PRODUCER);
    if (p.record_bytes) payload_make_letters(&p);
    rd_kafka_topic_t *topic = perf_topic(&p.client, name, &partitions_n);
    if (partitions_n) producer_perf_run(&p, topic);
    rd_kafka_topic_destroy(topic);
    int code = perf_close(&p.client);
    strbuf_fini(&p.pool);
    free(p.payloads);
    free(rest);
    return code;
}
