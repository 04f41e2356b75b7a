/* moldau app produce: the producers of the tutorials.
 *
 *   the topic is known --(transactional: begun)--> each record: sent --(unless --callback: waited for)-->
 *     acknowledged: TOPIC-PARTITION@OFFSET, as Java's RecordMetadata prints itself
 *     refused: why, on standard error; the exit code is 1
 *   --> all waited for --(transactional: committed, or aborted if one was refused)--> end
 *
 * A transaction fails after 20 s (max.block.ms) if the cluster has no coordinator. */
#include "app/produce.h"
#include "app/lines.h"
#include "app/options.h"
#include "connections/input.h"
#include "connections/rk_tool.h"
#include "cli/tools.h"
#include "os/blocking.h"
#include "rk/close.h"
#include "rk/number.h"
#include "rk/takeover.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define SERVE_MS 100
#define BLOCK_MS 60000       /* max.block.ms, as Java */
#define BLOCK_MS_TXN 20000   /* for a transaction's coordinator, if the user says nothing */
#define COUNT 10             /* records, if no value is given */
#define TXN_END_MS_MAX 60000 /* for the commit or the abort */

struct produce {
    rd_kafka_t *rk;
    const char *topic;
    int32_t partition; /* RD_KAFKA_PARTITION_UA: by key, or anyone */
    bool keys, callback, transactional, abort;
    int64_t block_ms, txn_block_ms;
    int64_t pending_n;
    int lost;   /* records that were refused */
    bool down;  /* said already that no broker answers */
    bool known; /* a broker told of the topic */
    char *fatal;
    struct lines lines;
};

static void complain(struct produce *p, const char *why)
{
    fprintf(stderr, "%s\n", why);
    p->lost++;
}

static void delivered(rd_kafka_t *rk, const rd_kafka_message_t *m, void *opaque)
{
    struct produce *p = opaque;
    (void)rk;
    p->pending_n--;
    if (m->err) complain(p, rd_kafka_err2str(m->err));
    else if (m->offset < 0) lines_say(&p->lines, "%s-%d", rd_kafka_topic_name(m->rkt), m->partition);
    else lines_say(&p->lines, "%s-%d@%lld", rd_kafka_topic_name(m->rkt), m->partition, (long long)m->offset);
}

static void on_error(rd_kafka_t *rk, int err, const char *reason, void *opaque)
{
    struct produce *p = opaque;
    char why[512];
    err = rk_error_code(err, reason);
    if (err == RD_KAFKA_RESP_ERR__FATAL) rk_fatal_error(rk, why, sizeof why);
    if (err == RD_KAFKA_RESP_ERR__FATAL || err == RD_KAFKA_RESP_ERR__AUTHENTICATION ||
        (err == RD_KAFKA_RESP_ERR__SSL && !p->known)) {
        if (!p->fatal) p->fatal = xstrdup(err == RD_KAFKA_RESP_ERR__FATAL ? why : reason);
    } else if (err == RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN) {
        if (!p->down) rk_say("WARN", "no broker responds; retrying");
        p->down = true;
    } else if (!p->down) rk_say("WARN", "%s", reason);
}

static bool over(const struct produce *p)
{
    return rk_signal || p->fatal || p->lines.closed;
}

/* How many partitions the topic has; 0: it has none, or nobody tells, and why. */
static int partitions(struct produce *p, rd_kafka_topic_t *t, rd_kafka_resp_err_t *err)
{
    const struct rd_kafka_metadata *m;
    int n = 0;
    *err = rd_kafka_metadata(p->rk, 0, t, &m, (int)min_i64(SERVE_MS * 10, p->block_ms));
    if (*err) return 0;
    for (int i = 0; i < m->topic_cnt; i++) {
        *err = m->topics[i].err;
        n = *err ? 0 : m->topics[i].partition_cnt;
    }
    rd_kafka_metadata_destroy(m);
    return n;
}

static bool topic_known(struct produce *p)
{
    int64_t end = os_now_mono_ms() + p->block_ms;
    rd_kafka_topic_t *t = rd_kafka_topic_new(p->rk, p->topic, NULL);
    rd_kafka_resp_err_t err = t ? RD_KAFKA_RESP_ERR_NO_ERROR : rd_kafka_last_error();
    int n = 0;
    while (t && !over(p) && os_now_mono_ms() < end && (n = partitions(p, t, &err)) == 0 &&
           err != RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED && err != RD_KAFKA_RESP_ERR_TOPIC_EXCEPTION) {
        rd_kafka_poll(p->rk, 0);
        os_sleep_ms(SERVE_MS / 2);
    }
    rd_kafka_poll(p->rk, 0);
    struct strbuf why;
    strbuf_init(&why);
    if (n > 0 && p->partition >= n)
        strbuf_printf(&why, "Partition %d of topic %s with partition count %d is not present in metadata.",
                      p->partition, p->topic, n);
    else if (n == 0 && os_now_mono_ms() >= end)
        strbuf_printf(&why, "Topic %s not present in metadata after %lld ms.", p->topic,
                      (long long)p->block_ms);
    else if (n == 0 && !over(p)) strbuf_add_cstr(&why, rd_kafka_err2str(err));
    if (why.n) complain(p, why.s);
    if (t) rd_kafka_topic_destroy(t);
    strbuf_fini(&why);
    p->known = n > 0;
    return p->known && p->partition < n;
}

static void await(struct produce *p)
{
    while (p->pending_n > 0 && !over(p)) rd_kafka_flush(p->rk, SERVE_MS);
}

static void send_one(struct produce *p, struct slice key, struct slice value)
{
    rd_kafka_resp_err_t err;
    if ((int64_t)value.n > rk_queue_bytes(p->rk)) {
        complain(p, "a value is larger than buffer.memory");
        return;
    }
    for (;;) {
        err = rd_kafka_producev(p->rk, RD_KAFKA_V_TOPIC(p->topic), RD_KAFKA_V_PARTITION(p->partition),
                                RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY), RD_KAFKA_V_KEY(key.p, key.n),
                                RD_KAFKA_V_VALUE((void *)(uintptr_t)value.p, value.n), RD_KAFKA_V_END);
        if (err != RD_KAFKA_RESP_ERR__QUEUE_FULL || over(p)) break;
        rd_kafka_poll(p->rk, SERVE_MS);
    }
    if (err) complain(p, rd_kafka_err2str(err));
    else p->pending_n++;
    if (p->callback) rd_kafka_poll(p->rk, 0);
    else await(p);
}

static void send_text(struct produce *p, struct slice text)
{
    struct slice key = {0};
    if (p->keys) {
        const uint8_t *colon = text.n ? memchr(text.p, ':', text.n) : NULL;
        if (!colon) {
            struct strbuf why;
            strbuf_init(&why);
            strbuf_printf(&why, "with --keys a value must be KEY:VALUE, not '%.*s'",
                          (int)min_size(text.n, 200), (const char *)text.p);
            complain(p, why.s);
            strbuf_fini(&why);
            return;
        }
        key = slice_of(text.p, (size_t)(colon - text.p));
        text = slice_of(colon + 1, text.n - key.n - 1);
    }
    send_one(p, key, text);
}

static void send_lines(struct produce *p)
{
    struct input in = {.producer = p->rk};
    for (struct slice line; !over(p) && input_next(&in, &line);) send_text(p, line);
    p->lost += in.failed;
    input_fini(&in);
}

static void send_all(struct produce *p, char **values, int n, int64_t count)
{
    char text[24];
    for (int i = 0; i < n && !over(p); i++)
        if (strcmp(values[i], "-") == 0) send_lines(p);
        else send_text(p, slice_cstr(values[i]));
    for (int64_t i = 0; n == 0 && i < count && !over(p); i++) {
        snprintf(text, sizeof text, "%lld", (long long)i);
        send_one(p, p->keys ? slice_cstr(text) : (struct slice){0}, slice_cstr(text));
    }
    await(p);
}

/* ---- transactions ---- */
static bool taken(struct produce *p, rd_kafka_error_t *e, const char *what)
{
    if (!e) return true;
    struct strbuf why;
    strbuf_init(&why);
    strbuf_printf(&why, "%s: %s", what, rd_kafka_error_string(e));
    complain(p, why.s);
    strbuf_fini(&why);
    rd_kafka_error_destroy(e);
    return false;
}

static bool transaction_begin(struct produce *p)
{
    rd_kafka_error_t *e = rd_kafka_init_transactions(p->rk, (int)p->txn_block_ms);
    if (e && rd_kafka_error_code(e) == RD_KAFKA_RESP_ERR__TIMED_OUT) {
        struct strbuf why;
        strbuf_init(&why);
        strbuf_printf(&why,
                      "The cluster has no transaction coordinator, or none that responds within %lld ms: "
                      "transactions cannot be used with it.",
                      (long long)p->txn_block_ms);
        complain(p, why.s);
        strbuf_fini(&why);
        rd_kafka_error_destroy(e);
        return false;
    }
    return taken(p, e, "cannot initialize the transactional producer") &&
           taken(p, rd_kafka_begin_transaction(p->rk), "cannot begin a transaction");
}

static void transaction_end(struct produce *p)
{
    bool aborts = p->abort || p->lost || over(p);
    rd_kafka_error_t *e;
    do {
        e = aborts ? rd_kafka_abort_transaction(p->rk, TXN_END_MS_MAX)
                   : rd_kafka_commit_transaction(p->rk, TXN_END_MS_MAX);
        if (e && rd_kafka_error_is_retriable(e)) {
            rd_kafka_error_destroy(e);
            continue;
        }
        if (e && !aborts && rd_kafka_error_txn_requires_abort(e)) {
            taken(p, e, "the transaction is aborted");
            aborts = true;
            continue;
        }
        taken(p, e, aborts ? "the transaction cannot be aborted" : "the transaction cannot be committed");
        return;
    } while (!rk_signal);
}

/* ---- settings ---- */
static bool is(const char *value, const char *text)
{
    return value && strcmp(value, text) == 0;
}

/* What Java's producer refuses, in its words. */
static void check_acks(struct properties *p, bool transactional)
{
    const char *acks = properties_get(p, "acks"), *idempotence = properties_get(p, "enable.idempotence"),
               *retries = properties_get(p, "retries");
    bool all = is(acks, "all") || is(acks, "-1");
    if (!all && !is(acks, "0") && !is(acks, "1"))
        tool_usage_error("Invalid value %s for configuration acks: String must be one of: all, -1, 0, 1",
                         acks);
    if (transactional && is(idempotence, "false"))
        tool_usage_error("Cannot set a transactional.id without also enabling idempotence.");
    bool asked = transactional || is(idempotence, "true");
    if (asked && !all)
        tool_usage_error("Must set acks to all in order to use the idempotent producer. Otherwise we cannot "
                         "guarantee idempotence.");
    if (asked && is(retries, "0"))
        tool_usage_error("Must set retries to non-zero when using the idempotent producer.");
    options_default(p, "enable.idempotence", all && !is(retries, "0") ? "true" : "false");
}

static void configure(struct produce *p, const struct cli_option *o, const struct spring_settings *s,
                      struct properties *props)
{
    const char *acks = cli_value(o, "acks"), *id = cli_value(o, "transactional-id");
    char name[64];
    rk_client_properties(props, o, "Option", NULL, NULL);
    rk_default_properties(props, &s->producer);
    options_bootstrap(props, o);
    if (acks) properties_set(props, "acks", acks);
    options_default(props, "acks", "all");
    if (id) properties_set(props, "transactional.id", id);
    else if (p->transactional && !properties_get(props, "transactional.id")) {
        const char *prefix = spring_use(s, transaction_id_prefix);
        snprintf(name, sizeof name, "%.40s%lld-%d", prefix ? prefix : "moldau-app-produce-",
                 (long long)os_now_wall_ms(), (int)getpid());
        properties_set(props, "transactional.id", name);
    }
    p->transactional |= properties_get(props, "transactional.id") != NULL;
    if (p->abort && !p->transactional) tool_usage_error("--abort needs --transactional");
    check_acks(props, p->transactional);
    p->block_ms = rk_number_get(props, "max.block.ms", BLOCK_MS);
    p->txn_block_ms = rk_number_get(props, "max.block.ms", BLOCK_MS_TXN);
    options_default(props, "client.id", "producer-1");
    options_default(props, "linger.ms", "0");
    options_default(props, "reconnect.backoff.max.ms", "1000");
    properties_set(props, "topic.metadata.refresh.fast.interval.ms", "50");
    options_default(props, "log_level", "2");
}

static bool open_producer(struct produce *p, const struct properties *props)
{
    rd_kafka_conf_t *conf;
    struct strbuf why;
    char error[512];
    strbuf_init(&why);
    if (rk_tool_conf(props, true, &conf, &why)) tool_usage_error("%s", strbuf_cstr(&why));
    strbuf_fini(&why);
    rd_kafka_conf_set_opaque(conf, p);
    rd_kafka_conf_set_dr_msg_cb(conf, delivered);
    rd_kafka_conf_set_error_cb(conf, on_error);
    p->rk = rk_client_new(RD_KAFKA_PRODUCER, conf, error, sizeof error);
    if (!p->rk) {
        rd_kafka_conf_destroy(conf);
        complain(p, error);
    }
    return p->rk != NULL;
}

static int run(struct produce *p, char **values, int n, int64_t count)
{
    rk_catch_signals();
    if (topic_known(p) && (!p->transactional || transaction_begin(p))) {
        send_all(p, values, n, count);
        if (p->transactional) transaction_end(p);
        if (rk_signal) rd_kafka_flush(p->rk, SERVE_MS * 10); /* what is on its way */
    }
    if (p->fatal) complain(p, p->fatal);
    if (p->pending_n > 0) rd_kafka_purge(p->rk, RD_KAFKA_PURGE_F_QUEUE | RD_KAFKA_PURGE_F_INFLIGHT);
    int caught = rk_signal;
    return caught ? 128 + caught : p->lost || p->lines.closed ? 1 : 0;
}

static const char *const settings_read[] = {"max.block.ms", NULL};

int produce_main(int argc, char **argv)
{
    struct cli_option o[] = {
        USAGE_VALUE("bootstrap-server",
                    "the servers to connect to, HOST1:PORT1,HOST2:PORT2 (default: localhost:9092)"),
        USAGE_VALUE("topic", "the topic to produce to (default: test)", .repeat = CLI_ONCE),
        USAGE_VALUE("count", "how many records to send if no value is given: 0, 1, 2, ... (default: 10)"),
        USAGE_FLAG("keys", "values are written KEY:VALUE; the key chooses the partition"),
        USAGE_VALUE("partition", "the partition to produce to", .repeat = CLI_ONCE),
        USAGE_FLAG("callback", "send without waiting; a callback prints each result"),
        USAGE_FLAG("transactional", "all records in one transaction"),
        USAGE_VALUE("transactional-id", "like --transactional, with this transactional id"),
        USAGE_FLAG("abort", "with --transactional: abort it at the end"),
        USAGE_VALUE("acks", "0, 1 or all (the default); 0 returns no offset"),
        USAGE_VALUE("command-property", "a producer property, name=value", .repeat = CLI_EACH),
        USAGE_VALUE("command-config", "a file of producer properties", .repeat = CLI_EACH),
        RK_CONFIG_OPTION,
        {0},
    };
    char **values;
    int n;
    cli_parse(
        argc, argv,
        "usage: moldau app produce [OPTION]... [VALUE]...\n"
        "Sends the values (-: the lines of standard input) and prints the partition and offset of each.",
        o, &values, &n);
    const char *topic = cli_value(o, "topic");
    struct spring_settings s;
    rk_settings(&s, o);
    if (!topic) topic = spring_use(&s, default_topic);
    struct properties props = {0};
    struct produce p = {.topic = topic ? topic : "test",
                        .keys = cli_given(o, "keys"),
                        .callback = cli_given(o, "callback"),
                        .transactional = cli_given(o, "transactional"),
                        .abort = cli_given(o, "abort")};
    p.partition = (int32_t)tool_number(o, "partition", RD_KAFKA_PARTITION_UA, 0, INT32_MAX);
    int64_t count = tool_number(o, "count", COUNT, 0, INT64_MAX);
    if (n) cli_ignore(o, "count", "if values are given");
    configure(&p, o, &s, &props);
    rk_settings_unused(&s, &(struct spring_program){SPRING_PRODUCER, settings_read, NULL});
    lines_init(&p.lines);
    int rc = open_producer(&p, &props) ? run(&p, values, n, count) : 1;
    properties_free(&props);
    if (p.rk) rk_client_free(p.rk);
    lines_fini(&p.lines);
    free(p.fatal);
    free(values);
    spring_settings_free(&s);
    return rc;
}
