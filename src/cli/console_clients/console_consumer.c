/* console-consumer and console-share-consumer: the records of topics on standard output.
 *
 *   start --(--partition)--> assigned to one partition
 *         --(no group, ends by itself: --max-messages or --timeout-ms)--> assigned to all partitions of
 *           the topic: nobody can watch such a group, and joining one costs the broker's initial rebalance
 *           delay
 *         --(else, or the topic is not there yet)--> subscribed, in --group or console-consumer-N
 *   each record --> output buffer --(nothing more at hand)--> standard output --> may be committed
 *   signal, enough records, silence for --timeout-ms, output closed --> closed: a group commits and is left
 */
#include "console_clients/coordinator_format.h"
#include "console_clients/record_format.h"
#include "base/grow.h"
#include "cli/commands.h"
#include "connections/admin.h"
#include "connections/brief_wait.h"
#include "connections/share_tool.h"
#include "cli/tools.h"
#include "options/usage.h"
#include "listen/ahead.h"
#include "listen/stranded.h"
#include "listen/subscription.h"
#include "os/blocking.h"
#include "os/whole.h"
#include "rk/close.h"
#include "rk/trouble.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define OUT_BYTES 65536
#define WAIT_MS 100
#define TOPICS_ASK_MS 5000
#define CREATE_WAIT_MS 1000 /* for a topic that the question for it creates */

struct console_consumer {
    struct record_format format;
    const struct coordinator_format *coordinator; /* prints the records instead, if it is not NULL */
    const char *coordinator_end;                  /* behind each of them */
    rd_kafka_t *rk;
    const char *topic, *include;
    int32_t partition; /* -1: not chosen */
    int64_t offset;    /* where to start in it, or RD_KAFKA_OFFSET_* */
    bool has_group, skip_errors, quiet;
    bool resets_itself;               /* auto.offset.reset has a value that is left to librdkafka */
    int64_t messages_max, timeout_ms; /* -1: no bound */
    int64_t seen;
    bool closed, denied; /* nobody reads the output; the broker refused the credentials */
    bool refused;        /* they are good, but give no right to this topic or group */
    const char *group;
    bool assigned; /* by itself: the group has no say */
    struct strbuf out;
    rd_kafka_topic_partition_list_t *begun; /* the partitions of which it has had a record */
    const rd_kafka_topic_partition_t *last; /* among them, that of the last record */
    bool commits, write_failed;
    struct ahead ahead;
    struct stranded stranded;
    struct message_headers headers;
};

static void error_cb(rd_kafka_t *rk, int err, const char *reason, void *opaque)
{
    struct console_consumer *c = opaque;
    (void)rk;
    err = rk_error_code(err, reason);
    c->stranded.alerted = true;
    if (err == RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN) return; /* said before, broker by broker */
    if (err == RD_KAFKA_RESP_ERR__AUTHENTICATION && !c->denied) {
        c->denied = true;
        rk_say("ERROR", "Authentication failed: terminating consumer process: %s", reason);
    } else rk_say("WARN", "%s", reason);
}

static void out_write(struct console_consumer *c)
{
    if (!c->closed && os_write_whole(STDOUT_FILENO, strbuf_slice(&c->out), rk_signalled_twice)) {
        c->write_failed = errno != EPIPE && errno != EINTR; /* a reader such as head may have seen enough */
        if (c->write_failed) rk_say("ERROR", "%s", strerror(errno));
        fprintf(stderr, "Unable to write to standard out, closing consumer.\n");
        c->closed = true;
    }
    strbuf_reset(&c->out);
}

/* Lets the next commit pass all that was polled, except one record, which may be NULL. A partition that has
 * gone to another member refuses that, and its records are repeated. */
static void positions_store(struct console_consumer *c, const rd_kafka_message_t *except)
{
    rd_kafka_topic_partition_list_t *list;
    if (!c->commits || c->closed || rd_kafka_assignment(c->rk, &list)) return;
    rd_kafka_position(c->rk, list);
    rd_kafka_topic_partition_t *p =
        except ? rd_kafka_topic_partition_list_find(list, rd_kafka_topic_name(except->rkt), except->partition)
               : NULL;
    if (p) p->offset = except->offset;
    for (int i = list->cnt - 1; i >= 0; i--)
        if (list->elems[i].offset < 0) rd_kafka_topic_partition_list_del_by_idx(list, i);
    if (list->cnt) rd_kafka_offsets_store(c->rk, list);
    rd_kafka_topic_partition_list_destroy(list);
    c->commits = !except;
}

static void flush(struct console_consumer *c)
{
    out_write(c);
    positions_store(c, NULL);
}

/* Otherwise the next owner would print the buffered records again. */
static void rebalance_cb(rd_kafka_t *rk, rd_kafka_resp_err_t err, rd_kafka_topic_partition_list_t *parts,
                         void *opaque)
{
    struct console_consumer *c = opaque;
    if (c->out.n) flush(c);
    rd_kafka_error_t *error = rk_rebalance(rk, err == RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS, parts);
    if (error) rk_say("WARN", "%s", rd_kafka_error_string(error));
    rd_kafka_error_destroy(error);
}

/* All partitions of the topic, from the start or the end; 0 of them if it is not there. */
static rd_kafka_topic_partition_list_t *all_partitions(struct console_consumer *c)
{
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(8);
    rd_kafka_topic_t *t = rd_kafka_topic_new(c->rk, c->topic, NULL);
    const struct rd_kafka_metadata *m;
    if (t && rd_kafka_metadata(c->rk, 0, t, &m, WAIT_MS) == RD_KAFKA_RESP_ERR_NO_ERROR) {
        for (int i = 0; i < m->topic_cnt; i++)
            for (int k = 0; k < m->topics[i].partition_cnt; k++)
                rd_kafka_topic_partition_list_add(list, c->topic, m->topics[i].partitions[k].id)->offset =
                    c->offset;
        rd_kafka_metadata_destroy(m);
    }
    if (t) rd_kafka_topic_destroy(t);
    return list;
}

static int begin(struct console_consumer *c, struct strbuf *why)
{
    rd_kafka_topic_partition_list_t *list = NULL;
    bool bounded = c->messages_max >= 0 || c->timeout_ms >= 0;
    if (c->partition >= 0) {
        list = rd_kafka_topic_partition_list_new(1);
        rd_kafka_topic_partition_list_add(list, c->topic, c->partition)->offset = c->offset;
    } else if (c->topic) { /* a topic that comes later would be read from its end then, past what we were
                              asked for */
        int64_t end = os_now_mono_ms() + CREATE_WAIT_MS;
        while ((list = all_partitions(c))->cnt == 0 && os_now_mono_ms() < end && !rk_signal && !c->denied) {
            rd_kafka_topic_partition_list_destroy(list);
            os_sleep_ms(20);
        }
    }
    c->assigned = list && list->cnt && (c->partition >= 0 || (!c->has_group && !c->resets_itself && bounded));
    rd_kafka_resp_err_t err = c->assigned ? rd_kafka_assign(c->rk, list) : 0;
    if (list) rd_kafka_topic_partition_list_destroy(list);
    if (err) strbuf_add_cstr(why, rd_kafka_err2str(err));
    if (err || (!c->assigned && subscription_set_one(c->rk, c->topic, c->include, why)))
        return ERR_INVALID_CONFIG;

    if (c->include && subscription_is_too_wide(c->rk, TOPICS_ASK_MS, why)) rk_say("ERROR", "%s", why->s);
    strbuf_reset(why);
    return 0;
}

static int record_print(struct console_consumer *c, const struct moldau_record *r, struct strbuf *why)
{
    c->seen++;
    if (c->quiet) return 0;
    return c->coordinator ? coordinator_format_add(c->coordinator, r, c->coordinator_end, &c->out, why)
                          : record_format_add(&c->format, r, &c->out, why);
}

/* A group that gets no commit in a partition would begin at its later end next time. */
static void start_store(struct console_consumer *c, const rd_kafka_message_t *m)
{
    const char *topic = rd_kafka_topic_name(m->rkt);
    rd_kafka_topic_partition_list_t *l = c->begun;
    if (c->last && c->last->partition == m->partition && strcmp(c->last->topic, topic) == 0) return;
    if ((c->last = rd_kafka_topic_partition_list_find(l, topic, m->partition)) != NULL) return;
    c->last = rd_kafka_topic_partition_list_add(l, topic, m->partition);
    rd_kafka_offset_store(m->rkt, m->partition, m->offset - 1);
}

/* Prints a record; ERR_FORMAT if it could not be and that ends the run. */
static int show(struct console_consumer *c, const rd_kafka_message_t *m, struct strbuf *why)
{
    struct moldau_record r;
    message_record(m, rd_kafka_topic_name(m->rkt), &c->headers, &r);
    message_point(&c->headers, &r, 1);
    r.attempt = 0;
    if (c->commits) start_store(c, m);
    int rc = record_print(c, &r, why);
    if (rc == ERR_IO) { /* without its registry, a good record is neither skipped nor committed */
        out_write(c);
        positions_store(c, m);
    } else if (rc && c->skip_errors) {
        rk_say("ERROR", "Error processing message, skipping this message: %s", why->s);
        strbuf_reset(why);
        rc = 0;
    }
    if (c->out.n >= OUT_BYTES) flush(c);
    return rc;
}

/* Waiting will not give it a right. */
static bool ends_it(struct console_consumer *c, const rd_kafka_message_t *m)
{
    if (m->err == RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED && !c->assigned)
        rk_say("ERROR",
               "Error processing message, terminating consumer process: "
               "\norg.apache.kafka.common.errors.GroupAuthorizationException: Not authorized to access "
               "group: %s",
               c->group);
    else if (m->err == RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED)
        rk_say("ERROR",
               "Error processing message, terminating consumer process: "
               "\norg.apache.kafka.common.errors.TopicAuthorizationException: Not authorized to access "
               "topics: [%s]",
               m->rkt     ? rd_kafka_topic_name(m->rkt)
               : c->topic ? c->topic
                          : c->include);
    else if (rk_is_corrupt(m)) {
        rk_say("ERROR",
               "Error processing message, terminating consumer process: "
               "\norg.apache.kafka.common.KafkaException: Record batch for partition %s-%d at offset %lld is "
               "invalid, cause: %s",
               rd_kafka_topic_name(m->rkt), m->partition, (long long)m->offset, rd_kafka_message_errstr(m));
        c->denied = true;
    } else if (m->err == RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET ||
               ((rk_ends_consumer(m->err) || rk_lookup_is_abandoned(m)) && !c->assigned))
        rk_say("ERROR", "Error processing message, terminating consumer process: \n%s",
               rd_kafka_message_errstr(m));
    else return false;
    return true;
}

/* A new client would not know where this one began in a partition that has given no record. */
static bool is_stranded(struct console_consumer *c)
{
    const char *why = stranded_find(&c->stranded, c->rk);
    if (!why) return false;
    rk_say("ERROR", "Terminating consumer process: %s", why);
    c->refused = true;
    return true;
}

static int consume(struct console_consumer *c, struct strbuf *why)
{
    int64_t since = os_now_mono_ms();
    char *cluster_id = NULL;
    int rc = 0;
    while (rc == 0 && !rk_signal && !c->closed && !c->denied && !c->refused &&
           (c->messages_max < 0 || c->seen < c->messages_max)) {
        rd_kafka_message_t *m = rd_kafka_consumer_poll(c->rk, 0);
        if (!m) {
            bool writes = c->out.n > 0;
            flush(c);
            if (c->closed) break;
            if (writes) since = os_now_mono_ms(); /* waiting for a slow reader does not count */
            int64_t wait = WAIT_MS;
            if (c->timeout_ms >= 0) wait = min_i64(wait, since + c->timeout_ms - os_now_mono_ms());
            if (wait <= 0) {
                rk_say("ERROR", "Error processing message, terminating consumer process: "
                                "\norg.apache.kafka.common.errors.TimeoutException");
                break;
            }
            if (is_stranded(c)) break;
            m = rd_kafka_consumer_poll(c->rk, (int)wait);
            if (rk_cluster_has_changed(c->rk, &cluster_id)) {
                rk_say("ERROR", "Terminating consumer process: " RK_OTHER_CLUSTER);
                c->refused = true;
                if (m) rd_kafka_message_destroy(m);
                break;
            }
        }
        if (!m) continue;
        if (m->err == 0) {
            rc = show(c, m, why);
            if (c->timeout_ms >= 0) since = os_now_mono_ms();
            ahead_polled(&c->ahead, c->rk, m);
        } else if (ends_it(c, m)) c->refused = true;
        else if (m->err != RD_KAFKA_RESP_ERR__PARTITION_EOF) rk_say("WARN", "%s", rd_kafka_message_errstr(m));
        rd_kafka_message_destroy(m);
    }
    flush(c);
    free(cluster_id);
    stranded_fini(&c->stranded);
    return rc;
}

static int run(struct console_consumer *c, const struct properties *props)
{
    struct strbuf why;
    rd_kafka_conf_t *conf;
    char error[512];
    strbuf_init(&why);
    int rc = rk_tool_conf(props, false, &conf, &why);
    if (rc == 0) {
        rd_kafka_conf_set_opaque(conf, c);
        rd_kafka_conf_set_error_cb(conf, error_cb);
        rd_kafka_conf_set_rebalance_cb(conf, rebalance_cb);
        c->rk = rk_client_new(RD_KAFKA_CONSUMER, conf, error, sizeof error);
        if (!c->rk) {
            rd_kafka_conf_destroy(conf);
            strbuf_add_cstr(&why, error);
            rc = ERR_INVALID_CONFIG;
        }
    }
    if (rc) {
        rk_say("ERROR",
               "Unknown error when running consumer: \norg.apache.kafka.common.config.ConfigException: %s",
               why.s);
        strbuf_fini(&why);
        return 1;
    }
    char commits[8];
    rd_kafka_conf_get(rd_kafka_conf(c->rk), "enable.auto.commit", commits, &(size_t){sizeof commits});
    c->commits = strcmp(commits, "true") == 0;
    rd_kafka_poll_set_consumer(c->rk);
    ahead_init(&c->ahead, rd_kafka_conf(c->rk));
    c->stranded = (struct stranded){.properties = props, .security_new = tool_security_new};
    rk_catch_signals();
    rc = begin(c, &why);
    c->begun = rd_kafka_topic_partition_list_new(1);
    if (rc == 0) rc = consume(c, &why);
    rd_kafka_topic_partition_list_destroy(c->begun);
    int signal_at_end = rk_signal;
    if (!rk_consumer_close(c->rk, RK_CLOSE_MS))
        rk_say("WARN", "The consumer did not leave its group in time.");
    fprintf(stderr, "Processed a total of %lld messages\n", (long long)c->seen);
    if (rc)
        rk_say("ERROR", "Unknown error when running consumer: \n%s: %s",
               c->coordinator ? "java.lang.RuntimeException"
                              : "org.apache.kafka.common.errors.SerializationException",
               why.s);
    rk_client_free(c->rk);
    strbuf_fini(&why);
    return rc || c->denied || c->refused || c->write_failed ? 1 : signal_at_end ? 128 + signal_at_end : 0;
}

static int64_t number(const struct cli_option *o, const char *name, int64_t otherwise)
{
    const char *v = cli_value(o, name);
    int64_t n;
    if (!v) return otherwise;
    if (!parse_i64(v, &n)) tool_usage_error("Cannot parse argument '%s' of option %s", v, name);
    return n;
}

/* The group of --group, --consumer-property and --consumer.config, which must agree; NULL if none names one.
 */
static const char *group_of(const struct cli_option *o, const struct properties *p)
{
    const char *said = cli_value(o, "group"), *set = properties_get(p, "group.id");
    if (said && set && strcmp(said, set) != 0)
        tool_usage_error("The group ids provided in different places (directly using '--group', via "
                         "'--consumer-property', or via '--consumer.config') "
                         "do not match. Detected group ids: '%s', '%s'",
                         said, set);
    return said ? said : set;
}

static int64_t start_of(const struct cli_option *o, bool beginning)
{
    const char *v = cli_value(o, "offset");
    int64_t n;
    if (!v) return beginning ? RD_KAFKA_OFFSET_BEGINNING : RD_KAFKA_OFFSET_END;
    if (strcasecmp(v, "earliest") == 0) return RD_KAFKA_OFFSET_BEGINNING;
    if (strcasecmp(v, "latest") == 0) return RD_KAFKA_OFFSET_END;
    if (!parse_i64(v, &n) || n < 0)
        tool_usage_error("The provided offset value '%s' is incorrect. Valid values are 'earliest', "
                         "'latest', or a non-negative long.",
                         v);
    return n;
}

static void configure(struct console_consumer *c, const struct cli_option *o, struct properties *p)
{
    char name[40];
    const char *group = group_of(o, p), *reset = properties_get(p, "auto.offset.reset"),
               *isolation = cli_value(o, "isolation-level");
    bool beginning = cli_given(o, "from-beginning");
    if (group && c->partition >= 0)
        tool_usage_error("Options group and partition cannot be specified together.");
    if (beginning && reset && strcmp(reset, "earliest") != 0)
        tool_usage_error("Can't simultaneously specify --from-beginning and 'auto.offset.reset=%s', please "
                         "remove one option",
                         reset);
    c->has_group = group != NULL;
    c->offset = start_of(o, beginning || (reset && strcmp(reset, "earliest") == 0));
    c->resets_itself = reset && strcmp(reset, "earliest") != 0 && strcmp(reset, "latest") != 0;
    snprintf(name, sizeof name, "console-consumer-%lld",
             (long long)(((os_now_wall_ms() << 7) ^ getpid()) % 100000));
    properties_set(p, "group.id", group ? group : name);
    c->group = properties_get(p, "group.id");
    if (!group) properties_set(p, "enable.auto.commit", "false");
    properties_set(p, "enable.auto.offset.store", "false");
    if (!reset) properties_set(p, "auto.offset.reset", beginning ? "earliest" : "latest");
    if (!properties_get(p, "client.id")) properties_set(p, "client.id", "console-consumer");
    if (isolation || !properties_get(p, "isolation.level"))
        properties_set(p, "isolation.level", isolation ? isolation : "read_uncommitted");
    if (!properties_get(p, "allow.auto.create.topics"))
        properties_set(p, "allow.auto.create.topics", c->topic ? "true" : "false");
    const char *internal = properties_get(p, "exclude.internal.topics");
    if (c->include && !(internal && strcmp(internal, "false") == 0))
        properties_set(p, "topic.blacklist",
                       "^__consumer_offsets$,^__transaction_state$,^__share_group_state$");
    properties_set(p, "bootstrap.servers", cli_bootstrap(o));
    properties_set(p, "topic.metadata.refresh.fast.interval.ms", "50");
    properties_set(p, "fetch.error.backoff.ms", "50");
    properties_set(p, "log_level", "2");
}

static void formatter(struct console_consumer *c, const struct cli_option *o, struct properties *p,
                      const struct properties *client)
{
    const char *class = cli_value(o, "formatter"), *key = cli_value(o, "key-deserializer"),
               *value = cli_value(o, "value-deserializer");
    struct strbuf why;
    strbuf_init(&why);
    rk_properties(p, o, "Option", "formatter-config", NULL, "formatter-property", "property");
    if (key) properties_set(p, "key.deserializer", key);
    if (value) properties_set(p, "value.deserializer", value);
    c->quiet = class && strstr(class, "NoOpMessageFormatter");
    c->coordinator = class ? coordinator_format_find(class) : NULL;
    c->coordinator_end = properties_get(p, "line.separator");
    if (!c->coordinator_end) c->coordinator_end = isatty(1) ? "\n" : ""; /* the reference has none */
    bool schemas = serde_class(class, "MessageFormatter", NULL);
    if (schemas && !properties_get(p, "value.deserializer"))
        properties_set(p, "value.deserializer", "KafkaAvroDeserializer"); /* reads all three formats */
    if (class && !c->quiet && !schemas && !c->coordinator && !strstr(class, "DefaultMessageFormatter"))
        tool_usage_error("The formatter %s is a Java class that moldau does not support", class);
    if (record_format_init(&c->format, p, serde_registry(o, p, client), &why)) tool_usage_error("%s", why.s);
    strbuf_fini(&why);
}

int console_consumer_main(int argc, char **argv)
{
    struct cli_option o[] = {
        USAGE_VALUE("bootstrap-server", "REQUIRED: the servers to connect to, HOST1:PORT1,HOST2:PORT2"),
        USAGE_VALUE("topic", "the topic to consume from", .repeat = CLI_ONCE),
        USAGE_VALUE("include", "a regular expression of topics to consume from", .repeat = CLI_ONCE,
                    .not_empty = true),
        USAGE_VALUE("group", "the consumer group; without it nothing is committed"),
        USAGE_FLAG("from-beginning", "start with the earliest record if the group has no offset yet"),
        USAGE_VALUE("partition", "the partition to consume from; starts at its end unless --offset is given",
                    .repeat = CLI_ONCE),
        USAGE_VALUE("offset", "where to start: a number, earliest or latest (default: latest)",
                    .repeat = CLI_ONCE, .excludes = "from-beginning",
                    .refusal = "Options from-beginning and offset cannot be specified together."),
        USAGE_VALUE("max-messages", "exit after this many records"),
        USAGE_VALUE("timeout-ms", "exit if no record arrives for this many milliseconds"),
        USAGE_VALUE("isolation-level", "read_committed or read_uncommitted (the default)"),
        USAGE_FLAG("skip-message-on-error", "skip a record that cannot be shown instead of exiting"),
        USAGE_VALUE("formatter",
                    "DefaultMessageFormatter, NoOpMessageFormatter, or one for the coordinators' topics: "
                    "OffsetsMessageFormatter, GroupMetadataMessageFormatter, TransactionLogMessageFormatter, "
                    "ShareGroupMessageFormatter, ShareGroupStateMessageFormatter"),
        USAGE_VALUE("formatter-property",
                    "print.timestamp, print.key, print.offset, print.partition, print.headers, print.value, "
                    "key.separator, line.separator, headers.separator, null.literal, key.deserializer, "
                    "value.deserializer, schema.registry.url, print.schema.ids",
                    .repeat = CLI_EACH),
        USAGE_VALUE("property", "the older name of --formatter-property", .repeat = CLI_EACH),
        USAGE_VALUE("formatter-config", "a file of formatter properties", .repeat = CLI_EACH),
        USAGE_VALUE("key-deserializer",
                    "String, Integer, Long, Short, Float, Double, UUID, Boolean or ByteArray"),
        USAGE_VALUE("value-deserializer", "like --key-deserializer, for values"),
        SERDE_DECODE_OPTION,
        USAGE_VALUE("command-property", "a consumer property, name=value", .repeat = CLI_EACH),
        USAGE_VALUE("consumer-property", "the older name of --command-property", .repeat = CLI_EACH),
        USAGE_VALUE("command-config", "a file of consumer properties", .repeat = CLI_EACH),
        USAGE_VALUE("consumer.config", "the older name of --command-config", .repeat = CLI_EACH),
        USAGE_FLAG("enable-systest-events", "print shutdown_complete at the end"),
        USAGE_VALUE("zookeeper", "an option of Kafka before 2.0; used as the bootstrap address",
                    .yields_to = "bootstrap-server"),
        {0},
    };
    cli_parse(argc, argv, "This tool helps to read data from Kafka topics and outputs it to standard output.",
              o, NULL, NULL);
    struct console_consumer c = {.topic = cli_value(o, "topic"),
                                 .include = cli_value(o, "include"),
                                 .skip_errors = cli_given(o, "skip-message-on-error")};
    if (!c.topic == !c.include)
        tool_usage_error("Exactly one of the following arguments is required: [topic], [include]");
    c.partition = (int32_t)number(o, "partition", -1);
    c.messages_max = number(o, "max-messages", -1);
    c.timeout_ms = number(o, "timeout-ms", -1);
    if (c.partition >= 0 && !c.topic) tool_usage_error("The topic is required when partition is specified.");
    if (cli_given(o, "offset") && c.partition < 0)
        tool_usage_error("The partition is required when offset is specified.");
    struct properties props = {0}, shape = {0};
    rk_client_properties(&props, o, "Option", "consumer.config", "consumer-property");
    formatter(&c, o, &shape, &props);
    configure(&c, o, &props);
    strbuf_init(&c.out);
    fflush(stdout);
    cli_check_used();
    if (cli_given(o, "max-messages") || cli_given(o, "timeout-ms")) brief_wait_set(&props);
    int rc = run(&c, &props);
    if (cli_given(o, "enable-systest-events")) printf("shutdown_complete\n");
    message_headers_fini(&c.headers);
    strbuf_fini(&c.out);
    properties_free(&props);
    remote_free(c.format.registry);
    properties_free(&shape);
    return rc;
}

/* ---- console-share-consumer ---- */

/* Prints the waiting records. They get their verdict only once they are written. */
static int share_print(struct console_consumer *c, struct share_consumer *from, enum share_verdict verdict)
{
    struct share_record **shown = NULL, *r;
    struct strbuf why = {0};
    struct arena arena;
    int n = 0, cap = 0, rc = 0;
    arena_init(&arena);
    while (rc == 0 && c->seen < c->messages_max && (r = share_consumer_next(from)) != NULL) {
        const struct moldau_record view = share_tool_view(r, &arena);
        strbuf_reset(&why);
        int printed = record_print(c, &view, &why);
        bool reject = c->skip_errors && printed != ERR_IO;
        if (printed == 0) {
            shown = grown(shown, n, &cap, sizeof(struct share_record *));
            shown[n++] = r;
            continue;
        }
        rk_say("ERROR", "%s: \norg.apache.kafka.common.errors.SerializationException: %s",
               reject ? "Error processing message, rejecting this message"
                      : "Unknown error when running consumer",
               why.s);
        share_consumer_settle(from, r, reject ? VERDICT_REJECT : VERDICT_RELEASE);
        if (!reject) rc = ERR_FORMAT;
    }
    flush(c);
    for (int i = 0; i < n; i++) share_consumer_settle(from, shown[i], c->closed ? VERDICT_RELEASE : verdict);
    free(shown);
    arena_fini(&arena);
    strbuf_fini(&why);
    return rc;
}

static int share_run(struct console_consumer *c, const struct properties *p, enum share_verdict verdict)
{
    struct share_tool t;
    int64_t since_ms = os_now_mono_ms();
    int rc = 0;
    share_tool_init(&t, p, &c->topic, 1);
    /* Records acquired beyond the last one would use up a delivery unseen. */
    if (c->messages_max < 0) c->messages_max = INT64_MAX;
    else t.conf.record_limit |= !properties_get(p, "share.acquire.mode");
    rk_catch_signals();
    share_tool_start(&t);
    while (rc == 0 && !c->closed && c->seen < c->messages_max) {
        share_consumer_limit(t.consumer, c->messages_max - c->seen);
        if (!share_tool_turn(&t, c->messages_max - c->seen, WAIT_MS)) break;
        int64_t before = c->seen;
        rc = share_print(c, t.consumer, verdict);
        if (c->seen > before) since_ms = os_now_mono_ms();
        else if (c->timeout_ms >= 0 && os_now_mono_ms() - since_ms > c->timeout_ms) {
            rk_say("ERROR", "Error processing message, terminating consumer process: "
                            "\norg.apache.kafka.common.errors.TimeoutException");
            break;
        }
    }
    int code = share_tool_fini(&t);
    fprintf(stderr, "Processed a total of %lld messages\n", (long long)c->seen);
    return rc || c->write_failed ? 1 : code;
}

int console_share_main(int argc, char **argv)
{
    struct cli_option o[] = {
        USAGE_VALUE("bootstrap-server", "REQUIRED: the servers to connect to, HOST1:PORT1,HOST2:PORT2"),
        USAGE_VALUE("topic", "REQUIRED: the topic to consume from", .repeat = CLI_ONCE),
        USAGE_VALUE("group", "the share group (default: console-share-consumer)"),
        USAGE_VALUE("max-messages", "exit after this many records"),
        USAGE_VALUE("timeout-ms", "exit if no record arrives for this many milliseconds"),
        USAGE_FLAG("release", "release the records instead of accepting them"),
        USAGE_FLAG("reject", "reject the records instead of accepting them", .excludes = "release",
                   .refusal = "At most one of --reject and --release may be specified."),
        USAGE_FLAG("reject-message-on-error", "reject a record that cannot be shown instead of exiting"),
        USAGE_VALUE("formatter", "one of the formatters of console-consumer"),
        USAGE_VALUE("formatter-property", "as in console-consumer; print.delivery shows the delivery count",
                    .repeat = CLI_EACH),
        USAGE_VALUE("property", "the older name of --formatter-property", .repeat = CLI_EACH),
        USAGE_VALUE("formatter-config", "a file of formatter properties", .repeat = CLI_EACH),
        USAGE_VALUE("key-deserializer",
                    "String, Integer, Long, Short, Float, Double, UUID, Boolean or ByteArray"),
        USAGE_VALUE("value-deserializer", "like --key-deserializer, for values"),
        SERDE_DECODE_OPTION,
        USAGE_VALUE("command-property", "a consumer property, name=value", .repeat = CLI_EACH),
        USAGE_VALUE("consumer-property", "the older name of --command-property", .repeat = CLI_EACH),
        USAGE_VALUE("command-config", "a file of consumer properties", .repeat = CLI_EACH),
        USAGE_VALUE("consumer-config", "the older name of --command-config", .repeat = CLI_EACH),
        USAGE_FLAG("enable-systest-events", "print shutdown_complete at the end"),
        {0},
    };
    cli_parse(argc, argv,
              "moldau console-share-consumer: print a topic's records as a member of a share group", o, NULL,
              NULL);
    struct console_consumer c = {.topic = cli_value(o, "topic"),
                                 .skip_errors = cli_given(o, "reject-message-on-error"),
                                 .messages_max = number(o, "max-messages", -1),
                                 .timeout_ms = number(o, "timeout-ms", -1)};
    struct properties props = {0}, shape = {0};
    bool reject = cli_given(o, "reject"), release = cli_given(o, "release");
    if (!c.topic) tool_usage_error("--topic is a required argument");
    rk_client_properties(&props, o, "Option", "consumer-config", "consumer-property");
    formatter(&c, o, &shape, &props);
    if (properties_get(&props, "auto.offset.reset"))
        tool_usage_error("auto.offset.reset does not apply to a share group; set the group's "
                         "share.auto.offset.reset with moldau configs");
    const char *group = group_of(o, &props);
    if (!properties_get(&props, "group.id"))
        properties_set(&props, "group.id", group ? group : "console-share-consumer");
    if (!properties_get(&props, "client.id")) properties_set(&props, "client.id", "console-share-consumer");
    properties_set(&props, "bootstrap.servers", cli_bootstrap(o));
    fflush(stdout);
    cli_check_used();
    int code = share_run(&c, &props, reject ? VERDICT_REJECT : release ? VERDICT_RELEASE : VERDICT_ACCEPT);
    if (cli_given(o, "enable-systest-events")) printf("shutdown_complete\n");
    strbuf_fini(&c.out);
    properties_free(&props);
    properties_free(&shape);
    remote_free(c.format.registry);
    return code;
}
