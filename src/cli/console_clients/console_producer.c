/* console-producer: a record for every line of standard input.
 *
 * Lines end as Java's BufferedReader ends them: \n, \r or \r\n. A line is
 *     [h1:v1,h2:v2 <headers.delimiter>] [key <key.separator>] value
 * Delivery runs in librdkafka's threads; this one reads, and serves delivery reports while it waits for
 * input. */
#include "connections/rk_tool.h"
#include "connections/input.h"
#include "connections/serde.h"
#include "base/hash.h"
#include "base/i64s.h"
#include "cli/tools.h"
#include "libs/pattern.h"
#include "os/blocking.h"
#include "rk/close.h"
#include "rk/number.h"
#include "rk/topic_setting.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define SERVE_MS 200
#define METADATA_WAIT_MS_MAX 3200
#define RECORD_OVERHEAD_BYTES 7
/* An idempotent librdkafka sends each partition one batch in a round trip, so batches must grow early. */
#define BULK_BYTES (128 << 10)
#define BULK_BATCH_BYTES 1000000
#define BULK_BATCH_RECORDS "100000" /* all of librdkafka's queue; its default is a tenth of that */
#define SPREAD_BYTES (1 << 20) /* so much input is spread over the partitions as if batches had not grown */
#define PROPAGATION_MS_MAX (INT32_MAX / 1000) /* librdkafka converts it to microseconds in an int */

struct reader {
    bool parse_key, parse_headers, ignore_error;
    const char *key_separator, *headers_delimiter, *headers_separator, *headers_key_separator;
    struct pattern *headers_pattern; /* NULL: their separator is plain text */
    const char *null_marker;         /* NULL: nothing stands for null */
    int64_t line;
};

struct console_producer {
    struct reader reader;
    struct remote *registry;
    struct serde_writer keys, values;
    struct properties *props;
    rd_kafka_t *rk;
    rd_kafka_topic_t *handle; /* of the topic, from the first record on */
    const char *topic;
    bool sync, prompt;
    bool may_enlarge; /* the batch size is still the default */
    bool enlarged;
    int64_t lost, max_block_ms, queue_bytes;
    int64_t input_bytes, first_batch_bytes, batch_bytes;
    uintptr_t turn;     /* chooses the partition of records without keys; begins at random */
    int64_t turn_bytes; /* that this turn has had */
    /* librdkafka also calls a partition unavailable that its broker's thread has yet to take over. So the
     * first metadata decides until a delivery is reported. */
    atomic_bool has_delivered;
    struct i64s leaderless;
    bool topic_is_invalid;
    bool connected; /* some broker answered once */
};

static const char *text_of(struct properties *p, const char *name, const char *otherwise)
{
    const char *v = properties_get(p, name);
    return v ? v : otherwise;
}

static void reader_check(const char *a, const char *a_name, const char *b, const char *b_name)
{
    if (!a || strcmp(a, b) != 0) return;
    fprintf(stderr, "org.apache.kafka.common.KafkaException: %s and %s may not be equal\n", a_name, b_name);
    exit(1);
}

static void reader_init(struct reader *r, struct properties *p)
{
    *r = (struct reader){
        .parse_key = properties_flag(p, "parse.key", false),
        .parse_headers = properties_flag(p, "parse.headers", false),
        .ignore_error = properties_flag(p, "ignore.error", false),
        .key_separator = text_of(p, "key.separator", "\t"),
        .headers_delimiter = text_of(p, "headers.delimiter", "\t"),
        .headers_separator = text_of(p, "headers.separator", ","),
        .headers_key_separator = text_of(p, "headers.key.separator", ":"),
        .null_marker = properties_get(p, "null.marker"),
    };
    /* Kafka reads it as a regular expression, in which a lone | or . would be useless. */
    if (strpbrk(r->headers_separator, "\\[") &&
        pattern_compile(slice_cstr(r->headers_separator), PATTERN_JAVA, PATTERN_SEARCH | PATTERN_BYTES,
                        &r->headers_pattern, NULL))
        r->headers_pattern = NULL;
    reader_check(r->headers_delimiter, "headers.delimiter", r->headers_separator, "headers.separator");
    reader_check(r->headers_delimiter, "headers.delimiter", r->headers_key_separator,
                 "headers.key.separator");
    reader_check(r->headers_separator, "headers.separator", r->headers_key_separator,
                 "headers.key.separator");
    reader_check(r->null_marker, "null.marker", r->key_separator, "key.separator");
    reader_check(r->null_marker, "null.marker", r->headers_separator, "headers.separator");
    reader_check(r->null_marker, "null.marker", r->headers_delimiter, "headers.delimiter");
    reader_check(r->null_marker, "null.marker", r->headers_key_separator, "headers.key.separator");
}

/* What stands before the separator, and *rest what stands behind it; ERR_FORMAT if there is none. */
static int cut(struct slice *rest, const char *separator, struct slice *before)
{
    const uint8_t *at = memmem(rest->p, rest->n, separator, strlen(separator));
    if (!at) return ERR_FORMAT;
    *before = slice_of(rest->p, (size_t)(at - rest->p));
    size_t used = before->n + strlen(separator);
    *rest = slice_of(rest->p + used, rest->n - used);
    return 0;
}

static struct slice or_null(const struct reader *r, struct slice s)
{
    return r->null_marker && slice_eq_cstr(s, r->null_marker) ? (struct slice){0} : s;
}

static struct slice header_take(const struct reader *r, struct slice *text)
{
    struct slice pair = *text, found;
    if (r->headers_pattern && pattern_find(r->headers_pattern, *text, 0, &found) == PATTERN_YES) {
        pair.n = (size_t)(found.p - text->p);
        *text = slice_of(found.p + found.n, text->n - pair.n - found.n);
    } else if (cut(text, r->headers_separator, &pair)) text->n = 0;
    return pair;
}

static int parse_headers(const struct reader *r, struct slice text, rd_kafka_headers_t *out,
                         struct strbuf *why)
{
    do {
        struct slice pair = header_take(r, &text), name;
        struct slice value = pair;
        bool lacks = cut(&value, r->headers_key_separator, &name) != 0;
        if (lacks && !r->ignore_error) {
            strbuf_printf(why, "No header key separator found in pair '%.*s' on line number %lld",
                          (int)pair.n, (const char *)pair.p, (long long)r->line);
            return ERR_FORMAT;
        }
        if (lacks) {
            name = pair;
            value = (struct slice){0};
        }
        if (r->null_marker && slice_eq_cstr(name, r->null_marker)) {
            strbuf_printf(why,
                          "Header keys should not be equal to the null marker '%s' as they can't be null",
                          r->null_marker);
            return ERR_FORMAT;
        }
        value = or_null(r, value);
        if (rd_kafka_header_add(out, (const char *)name.p, (ssize_t)name.n, value.p, (ssize_t)value.n))
            return ERR_NOMEM;
    } while (text.n);
    return 0;
}

/* The next field in front of a separator. With ignore.error a line without it is left whole. */
static int parse_field(const struct reader *r, struct slice line, struct slice *rest, const char *separator,
                       const char *what, struct slice *out, struct strbuf *why)
{
    if (cut(rest, separator, out) == 0) return 0;
    *out = (struct slice){0};
    if (r->ignore_error) return 0;
    strbuf_printf(why, "No %s found on line number %lld: '%.*s'", what, (long long)r->line, (int)line.n,
                  (const char *)line.p);
    return ERR_FORMAT;
}

static void report(struct console_producer *p, struct slice key, struct slice value, const char *text)
{
    char k[32] = "null", v[32] = "null";
    if (key.p) snprintf(k, sizeof k, "%zu bytes", key.n);
    if (value.p) snprintf(v, sizeof v, "%zu bytes", value.n);
    rk_say("ERROR", "Error when sending message to topic %s with key: %s, value: %s with error: %s", p->topic,
           k, v, text);
    p->lost++;
}

static void delivered_cb(rd_kafka_t *rk, const rd_kafka_message_t *m, void *opaque)
{
    struct console_producer *p = opaque;
    (void)rk;
    p->has_delivered = true;
    if (m->err)
        report(p, slice_of(m->key, m->key_len), slice_of(m->payload, m->len), rd_kafka_err2str(m->err));
}

static void error_cb(rd_kafka_t *rk, int err, const char *reason, void *opaque)
{
    struct console_producer *p = opaque;
    (void)rk;
    p->lost += err == RD_KAFKA_RESP_ERR__FATAL; /* which may concern a record that was acknowledged */
    if (err == RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN) return; /* said before, broker by broker */
    rk_say(err == RD_KAFKA_RESP_ERR__FATAL ? "ERROR" : "WARN", "%s", reason);
}

static void note_topic(struct console_producer *p, const struct rd_kafka_metadata_topic *t)
{
    p->topic_is_invalid = t->err == RD_KAFKA_RESP_ERR_TOPIC_EXCEPTION;
    for (int i = 0; i < t->partition_cnt; i++)
        if (t->partitions[i].leader < 0) i64s_add(&p->leaderless, t->partitions[i].id);
}

/* Waits for the first answer of any broker, max_block_ms at most. */
static bool connected(struct console_producer *p)
{
    if (p->connected) return true;
    int64_t end = os_now_mono_ms() + p->max_block_ms;
    if (!p->handle) p->handle = rd_kafka_topic_new(p->rk, p->topic, NULL);
    if (!p->handle) return false;
    for (int64_t wait_ms = SERVE_MS; !p->connected && !rk_signal && os_now_mono_ms() < end;) {
        const struct rd_kafka_metadata *m;
        rd_kafka_resp_err_t err =
            rd_kafka_metadata(p->rk, 0, p->handle, &m, (int)min_i64(wait_ms, p->max_block_ms));
        if (!err) {
            if (m->topic_cnt) note_topic(p, m->topics);
            rd_kafka_metadata_destroy(m);
            p->connected = true;
        } else os_sleep_ms(10); /* it may have failed at once */
        /* A late answer is dropped, so a distant broker needs a longer wait. */
        if (err == RD_KAFKA_RESP_ERR__TIMED_OUT) wait_ms = min_i64(2 * wait_ms, METADATA_WAIT_MS_MAX);
        rd_kafka_poll(p->rk, 0);
    }
    return p->connected;
}

/* Sends without lingering, and returns when every record has been reported or a signal has come. */
static void await_deliveries(struct console_producer *p)
{
    while (rd_kafka_outq_len(p->rk) > 0 && !rk_signal) rk_flush(p->rk, SERVE_MS);
}

static uintptr_t turn_take(struct console_producer *p, struct slice value)
{
    if (p->turn_bytes >= (p->input_bytes < SPREAD_BYTES ? p->first_batch_bytes : p->batch_bytes)) {
        p->turn++;
        p->turn_bytes = 0;
    }
    p->turn_bytes += (int64_t)value.n + RECORD_OVERHEAD_BYTES;
    return p->turn;
}

static void send_record(struct console_producer *p, rd_kafka_headers_t *headers, struct slice key,
                        struct slice value)
{
    rd_kafka_resp_err_t err;
    if (!connected(p)) {
        char text[128];
        snprintf(text, sizeof text, "Topic %.60s not present in metadata after %lld ms.", p->topic,
                 (long long)p->max_block_ms);
        if (headers) rd_kafka_headers_destroy(headers);
        report(p, key, value, text);
        return;
    }
    if ((int64_t)value.n > p->queue_bytes) {
        char text[200];
        snprintf(
            text, sizeof text,
            "The message is %zu bytes when serialized which is larger than %lld, which is the total memory "
            "buffer you have configured with the buffer.memory configuration.",
            value.n, (long long)p->queue_bytes);
        if (headers) rd_kafka_headers_destroy(headers);
        report(p, key, value, text);
        return;
    }
    uintptr_t turn = key.p ? 0 : turn_take(p, value);
    for (;;) {
        err = rd_kafka_producev(p->rk, RD_KAFKA_V_RKT(p->handle), RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY),
                                RD_KAFKA_V_KEY(key.p, key.n),
                                RD_KAFKA_V_VALUE((void *)(uintptr_t)value.p, value.n),
                                RD_KAFKA_V_HEADERS(headers), RD_KAFKA_V_OPAQUE((void *)turn), RD_KAFKA_V_END);
        if (err != RD_KAFKA_RESP_ERR__QUEUE_FULL || rk_signal) break;
        /* With many partitions, the queue is full before any large batch is, and they would all linger. */
        if (p->enlarged) rk_flush(p->rk, SERVE_MS);
        else rd_kafka_poll(p->rk, SERVE_MS);
    }
    if (err) {
        if (headers) rd_kafka_headers_destroy(headers);
        report(p, key, value,
               rd_kafka_err2str(p->topic_is_invalid ? RD_KAFKA_RESP_ERR_TOPIC_EXCEPTION : err));
        return;
    }
    if (p->sync) await_deliveries(p);
}

static int encode_field(struct console_producer *p, struct serde_writer *w, struct slice *field,
                        struct strbuf *why)
{
    struct strbuf reason = {0};
    *field = or_null(&p->reader, *field);
    int rc = serde_encode(w, field, &reason);
    if (rc)
        strbuf_printf(why, "Cannot encode the %s on line number %lld: %s", w == &p->keys ? "key" : "value",
                      (long long)p->reader.line, reason.s);
    strbuf_fini(&reason);
    return rc;
}

static int send_line(struct console_producer *p, struct slice line)
{
    struct reader *r = &p->reader;
    struct strbuf why;
    struct slice rest = line, head = {0}, key = {0};
    rd_kafka_headers_t *headers = NULL;
    int rc = 0;
    strbuf_init(&why);
    r->line++;
    if (!line.p) rest = line = slice_of("", 0);
    if (r->parse_headers)
        rc = parse_field(r, line, &rest, r->headers_delimiter, "headers delimiter", &head, &why);
    if (rc == 0 && r->parse_key)
        rc = parse_field(r, line, &rest, r->key_separator, "key separator", &key, &why);
    head = or_null(r, head);
    if (rc == 0 && head.p) {
        headers = rd_kafka_headers_new(4);
        rc = parse_headers(r, head, headers, &why);
    }
    if (rc == 0) rc = encode_field(p, &p->keys, &key, &why);
    if (rc == 0) rc = encode_field(p, &p->values, &rest, &why);
    /* A consumer that finds a schema's header expects no ID in front of the payload. */
    if (headers && p->keys.registry) rd_kafka_header_remove(headers, REMOTE_KEY_HEADER);
    if (headers && p->values.registry) rd_kafka_header_remove(headers, REMOTE_VALUE_HEADER);
    if (rc == 0) send_record(p, headers, key, rest);
    else {
        if (headers) rd_kafka_headers_destroy(headers);
        fprintf(stderr, "org.apache.kafka.common.KafkaException: %s\n", strbuf_cstr(&why));
    }
    strbuf_fini(&why);
    return rc;
}

static void prompt(const struct console_producer *p)
{
    if (!p->prompt) return;
    fputc('>', stdout);
    fflush(stdout);
}

/* Options first as the tool's defaults, then the user's file and properties, then the options that were
 * given: what the user said in so many words wins. Returns whether the user has chosen the batch size. */
static bool configure(struct properties *p, const struct cli_option *o)
{
    static const struct {
        const char *option, *property, *value;
    } map[] = {
        {"request-required-acks", "acks", "-1"},
        {"request-timeout-ms", "request.timeout.ms", "1500"},
        {"message-send-max-retries", "retries", "3"},
        {"retry-backoff-ms", "retry.backoff.ms", "100"},
        {"metadata-expiry-ms", "metadata.max.age.ms", "300000"},
        {"max-block-ms", "max.block.ms", "60000"},
        {"max-memory-bytes", "buffer.memory", "33554432"},
        {"batch-size", "batch.size", "16384"},
        {"max-partition-memory-bytes", "batch.size", NULL},
        {"timeout", "linger.ms", "1000"},
        {"socket-buffer-size", "send.buffer.bytes", NULL}, /* a fixed size limits each round trip */
        {"compression-codec", "compression.type", "none"},
    };
    struct properties user = {0};
    if (cli_given(o, "max-partition-memory-bytes"))
        puts("Warning: --max-partition-memory-bytes is deprecated and will be removed in Apache Kafka 5.0. "
             "Use --batch-size instead.");
    rk_client_properties(&user, o, "Warning:", "producer.config", "producer-property");
    for (size_t i = 0; i < NELEMS(map); i++)
        if (map[i].value) properties_set(p, map[i].property, map[i].value);
    properties_set(p, "client.id", "console-producer");
    for (int i = 0; i < user.n; i++) properties_set(p, user.names[i], user.values[i]);
    properties_inherit_file(p, &user);
    for (size_t i = 0; i < NELEMS(map); i++) {
        const char *v = cli_value(o, map[i].option);
        if (cli_given(o, map[i].option)) properties_set(p, map[i].property, v ? v : "gzip");
    }
    bool chosen = properties_get(&user, "batch.size") || cli_given(o, "batch-size") ||
                  cli_given(o, "max-partition-memory-bytes");
    properties_free(&user);
    rk_plain_values(p); /* of the options */
    return chosen;
}

/* librdkafka has several names for the setting. */
static bool acks_are_awaited(const struct properties *p)
{
    static const char *const names[] = {"acks", "request.required.acks", "topic.acks",
                                        "topic.request.required.acks"};
    for (size_t i = 0; i < NELEMS(names); i++) {
        const char *value = properties_get(p, names[i]);
        if (value && strcasecmp(value, "all") != 0 && strtol(value, NULL, 0) == 0) return false;
    }
    return true;
}

/* What the user's settings leave open. */
static void complete(struct properties *p)
{
    const char *acks = properties_get(p, "acks"), *retries = properties_get(p, "retries");
    char propagation[24];
    bool safe = (strcmp(acks, "-1") == 0 || strcmp(acks, "all") == 0) && strcmp(retries, "0") != 0;
    if (!properties_get(p, "enable.idempotence"))
        properties_set(p, "enable.idempotence", safe ? "true" : "false");
    if (!properties_get(p, "delivery.timeout.ms")) properties_set(p, "delivery.timeout.ms", "120000");
    snprintf(propagation, sizeof propagation, "%lld",
             (long long)min_i64(rk_number_get(p, "max.block.ms", 0), PROPAGATION_MS_MAX));
    if (!properties_get(p, "topic.metadata.propagation.max.ms"))
        properties_set(p, "topic.metadata.propagation.max.ms", propagation);
    properties_set(p, "topic.metadata.refresh.fast.interval.ms", "50");
    properties_set(p, "log_level", "2");
}

/* As Java's, it moves records without keys to another partition after a batch's worth of bytes. librdkafka
 * goes by time, in which a whole file may pass. */
static int32_t partition_cb(const rd_kafka_topic_t *topic, const void *key, size_t key_n,
                            int32_t partitions_n, void *topic_arg, void *turn)
{
    const struct console_producer *p = topic_arg;
    for (int32_t i = 0; !key && i < partitions_n; i++) {
        int32_t partition = (int32_t)(((uintptr_t)turn + (uintptr_t)i) % (uintptr_t)partitions_n);
        if (p->has_delivered ? rd_kafka_topic_partition_available(topic, partition)
                             : !i64s_has(&p->leaderless, partition))
            return partition;
    }
    if (!key) return (int32_t)((uintptr_t)turn % (uintptr_t)partitions_n);
    return rd_kafka_msg_partitioner_murmur2_random(topic, key, key_n, partitions_n, topic_arg, turn);
}

static void partitioner_set(struct console_producer *p, const struct properties *props, rd_kafka_conf_t *conf)
{
    p->batch_bytes = max_i64(rk_number_get(props, "batch.size", 1), 1);
    if (!p->enlarged) {
        p->first_batch_bytes = p->batch_bytes;
        p->turn = hash_u64((uint64_t)os_now_wall_ms() + (uint64_t)getpid()) >> 48;
    }
    if (properties_get(props, "partitioner") || properties_get(props, "topic.partitioner") ||
        properties_get(props, "sticky.partitioning.linger.ms") ||
        properties_flag(props, "partitioner.ignore.keys", false))
        return; /* the user has chosen */
    if (rd_kafka_conf_set(conf, "sticky.partitioning.linger.ms", "0", NULL, 0) != RD_KAFKA_CONF_OK) return;
    rd_kafka_topic_conf_t *topic_conf = rd_kafka_conf_get_default_topic_conf(conf);
    rd_kafka_topic_conf_set_opaque(topic_conf, p);
    rd_kafka_topic_conf_set_partitioner_cb(topic_conf, partition_cb);
}

static void unknown_ignore_cb(void *arg, const char *name)
{
    (void)arg;
    (void)name;
}

/* Only the first client warns about unknown settings. */
static int client_open(struct console_producer *p, bool first)
{
    struct strbuf why = {0};
    rd_kafka_conf_t *conf;
    char error[512];
    int rc = first ? rk_tool_conf(p->props, true, &conf, &why)
                   : rk_conf_new(p->props, true, unknown_ignore_cb, NULL, &conf, &why);
    if (rc == 0) {
        partitioner_set(p, p->props, conf);
        rd_kafka_conf_set_opaque(conf, p);
        rd_kafka_conf_set_dr_msg_cb(conf, delivered_cb);
        rd_kafka_conf_set_error_cb(conf, error_cb);
        p->rk = rk_client_new(RD_KAFKA_PRODUCER, conf, error, sizeof error);
        if (!p->rk) {
            rd_kafka_conf_destroy(conf);
            strbuf_add_cstr(&why, error);
            rc = ERR_INVALID_CONFIG;
        }
    }
    if (rc) fprintf(stderr, "org.apache.kafka.common.config.ConfigException: %s\n", why.s);
    else p->queue_bytes = rk_queue_bytes(p->rk);
    strbuf_fini(&why);
    return rc;
}

static void client_close(struct console_producer *p)
{
    if (p->handle) rd_kafka_topic_destroy(p->handle);
    rk_client_free(p->rk);
    i64s_fini(&p->leaderless);
    p->rk = NULL;
    p->handle = NULL;
    p->connected = false;
    p->has_delivered = false;
}

/* librdkafka sends one batch in a request, and does not split one that the topic refuses. So batches grow
 * only if the topic's limit can be read. Their size is fixed when a client is made, which takes a new one. */
static int batches_enlarge(struct console_producer *p)
{
    char text[24];
    int64_t limit;
    p->may_enlarge = false;
    if (!p->connected || p->lost || !rk_topic_batch_bytes_max(p->rk, p->topic, METADATA_WAIT_MS_MAX, &limit))
        return 0;
    int64_t bytes = min_i64(limit - limit / 6, BULK_BATCH_BYTES); /* snappy can add a sixth */
    if (bytes <= p->batch_bytes) return 0;
    await_deliveries(p);
    if (rk_signal || p->lost) return 0;

    snprintf(text, sizeof text, "%lld", (long long)bytes);
    properties_set(p->props, "batch.size", text);
    if (!properties_get(p->props, "batch.num.messages"))
        properties_set(p->props, "batch.num.messages", BULK_BATCH_RECORDS);
    p->enlarged = true;
    client_close(p);
    return client_open(p, false);
}

static int send_all(struct console_producer *p)
{
    struct input in = {.producer = p->rk, .cr_ends_line = true};
    int rc = 0;
    prompt(p);
    for (struct slice line; rc == 0 && !(p->sync && p->lost) && input_next(&in, &line);) {
        rc = send_line(p, line);
        if (rc == 0) prompt(p);
        p->input_bytes += (int64_t)line.n + 1;
        if (rc || p->input_bytes < BULK_BYTES || !p->may_enlarge) continue;
        rc = batches_enlarge(p);
        in.producer = p->rk;
    }
    input_fini(&in);
    return in.failed ? ERR_IO : rc;
}

static int run(struct console_producer *p)
{
    if (client_open(p, true)) return 1;
    rk_catch_signals();
    int rc = send_all(p);
    int signal_at_end = rk_signal;
    rk_signal = 0; /* a second one ends the wait below */
    if (p->rk) {
        await_deliveries(p);
        p->lost += rd_kafka_outq_len(p->rk);
        client_close(p);
    }
    pattern_free(p->reader.headers_pattern);
    return rc || p->lost ? 1 : signal_at_end ? 128 + signal_at_end : 0;
}

static bool schemas_choose(struct console_producer *p, const struct cli_option *o, struct properties *reader,
                           const struct properties *client)
{
    struct strbuf why = {0};
    enum schema_type type;
    p->registry = serde_registry(o, reader, client);
    if (serde_class(cli_value(o, "line-reader"), "MessageReader", &type)) {
        if (!p->registry)
            tool_usage_error("This line reader needs --registry or the property schema.registry.url");
        properties_set(reader, "schema.type", schema_type_name(type));
    }
    if (!p->registry) return true;
    int rc = serde_writer_init(&p->values, p->registry, reader, p->topic, "value", &why);
    if (rc == 0 && p->reader.parse_key)
        rc = serde_writer_init(&p->keys, p->registry, reader, p->topic, "key", &why);
    if (rc) fprintf(stderr, "org.apache.kafka.common.errors.SerializationException: %s\n", why.s);
    strbuf_fini(&why);
    return rc == 0;
}

int console_producer_main(int argc, char **argv)
{
    struct cli_option o[] = {
        USAGE_VALUE("bootstrap-server", "REQUIRED: the servers to connect to, HOST1:PORT1,HOST2:PORT2"),
        USAGE_VALUE("broker-list", "the older name of --bootstrap-server", .yields_to = "bootstrap-server"),
        USAGE_VALUE("topic", "REQUIRED: the topic to produce to", .repeat = CLI_ONCE),
        USAGE_FLAG("sync", "wait for each record's acknowledgement before the next is sent"),
        USAGE_VALUE("compression-codec", "none, gzip, snappy, lz4 or zstd; gzip if no value is given",
                    .if_bare = "gzip"),
        USAGE_VALUE("batch-size", "batch size in bytes (default: 16384, and more for a long input)",
                    .yields_to = "max-partition-memory-bytes"),
        USAGE_VALUE("message-send-max-retries", "retries before a record fails (default: 3)"),
        USAGE_VALUE("retry-backoff-ms", "delay before a retry (default: 100)"),
        USAGE_VALUE("timeout", "how long to wait for a batch to fill (default: 1000)"),
        USAGE_VALUE("request-required-acks", "0, 1, -1 or all (default: -1)"),
        USAGE_VALUE("request-timeout-ms", "how long a broker may take to acknowledge (default: 1500)"),
        USAGE_VALUE("metadata-expiry-ms", "maximum age of cached metadata (default: 300000)"),
        USAGE_VALUE("max-block-ms", "how long to wait for a topic's metadata (default: 60000)"),
        USAGE_VALUE("max-memory-bytes", "buffer memory for unsent records (default: 33554432)"),
        USAGE_VALUE("max-partition-memory-bytes", "deprecated: use --batch-size"),
        USAGE_VALUE("socket-buffer-size", "the socket's send buffer (default: the kernel sizes it)"),
        USAGE_VALUE("line-reader",
                    "LineMessageReader, AvroMessageReader, ProtobufMessageReader or JsonSchemaMessageReader"),
        USAGE_VALUE("registry",
                    "the URL of a schema registry; lines are JSON, to be encoded with the topic's schema"),
        USAGE_VALUE(
            "reader-property",
            "parse.key, parse.headers, ignore.error, key.separator, headers.delimiter, "
            "headers.separator, headers.key.separator, null.marker, schema.registry.url, value.schema, "
            "value.schema.file, value.schema.id, and the same for keys",
            .repeat = CLI_EACH),
        USAGE_VALUE("property", "the older name of --reader-property", .repeat = CLI_EACH),
        USAGE_VALUE("reader-config", "a file of reader properties", .repeat = CLI_EACH),
        USAGE_VALUE("command-property", "a producer property, name=value", .repeat = CLI_EACH),
        USAGE_VALUE("producer-property", "the older name of --command-property", .repeat = CLI_EACH),
        USAGE_VALUE("command-config", "a file of producer properties", .repeat = CLI_EACH),
        USAGE_VALUE("producer.config", "the older name of --command-config", .repeat = CLI_EACH),
        {0},
    };
    cli_parse(argc, argv, "This tool helps to read data from standard input and publish it to Kafka.", o,
              NULL, NULL);
    struct console_producer p = {
        .topic = cli_value(o, "topic"), .sync = cli_given(o, "sync"), .prompt = isatty(0)};
    if (!p.topic) tool_usage_error("Missing required argument \"[topic]\"");
    const char *reader_class = cli_value(o, "line-reader");
    if (reader_class && !strstr(reader_class, "LineMessageReader") &&
        !serde_class(reader_class, "MessageReader", NULL))
        tool_usage_error("The line reader %s is a Java class; moldau reads lines only", reader_class);
    struct properties props = {0}, reader = {0};
    p.props = &props;
    /* Without acknowledgements, the second client's records could overtake the first's. */
    p.may_enlarge = !configure(&props, o) && !p.sync && acks_are_awaited(&props);
    properties_set(&props, "bootstrap.servers", cli_bootstrap(o));
    complete(&props);
    p.max_block_ms = rk_number_get(&props, "max.block.ms", 0);
    rk_properties(&reader, o, "Warning:", "reader-config", NULL, "reader-property", "property");
    reader_init(&p.reader, &reader);
    int rc = schemas_choose(&p, o, &reader, &props) ? run(&p) : 1;
    serde_writer_fini(&p.keys);
    serde_writer_fini(&p.values);
    remote_free(p.registry);
    properties_free(&props);
    properties_free(&reader);
    return rc;
}
