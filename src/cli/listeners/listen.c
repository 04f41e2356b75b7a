/* moldau listen: what happens to each record of a group's topics is a program's to say; in which order, how
 * often, and what is committed is decided by listen.c, runtime.c of src/listen.
 *
 * SIGTERM: what runs comes to its end, what is done is committed, the group is left, "Bye". A second one ends
 * the handlers and the program at once. */
#include "listeners/listen_int.h"
#include "base/text.h"
#include "connections/retry.h"
#include "base/err.h"
#include "base/url.h"
#include "connections/serde.h"
#include "cli/tools.h"
#include "http/http.h"
#include "listeners/lambda_sign.h"
#include "listen/advice.h"
#include "listen/subscription.h"
#include "options/environment.h"
#include "os/blocking.h"
#include "connections/tracking.h"

#include <stdio.h>
#include <stdlib.h>

#define WINDOW_MAX 100000
#define LAMBDA_TIMEOUT_MS 930000 /* beyond Lambda's 15 minutes, so that a retry never overlaps its call */
#define OWN_FDS 3 /* the runtime's, the share consumer's and the decoder's */

static void listener_say(void *arg, const char *level, const char *text)
{
    const struct listener *l = arg;
    if (!l->quiet || strcmp(level, "INFO") != 0) rk_say(level, "%s", text);
}

static void given_up(void *arg, const struct task *t)
{
    const struct listener *l = arg;
    (void)l;
    rk_say("ERROR", "%s-%d at offset %lld failed permanently after %d attempt%s: %s", t->view.topic,
           t->view.partition, (long long)t->view.offset, t->attempt, t->attempt == 1 ? "" : "s",
           t->why.n ? t->why.s : "");
}

/* Waits for handlers, and for fd, unless that is -1. */
static void wait_for(struct listener *l, int fd, int64_t ms)
{
    int64_t left = min_i64(l->handlers->due_ms(l->state), listen_decode_due_ms(l));
    if (l->once_retry_ms) left = min_i64(left, l->once_retry_ms);
    if (left != INT64_MAX) ms = min_i64(ms, max_i64(left - os_now_mono_ms(), 0));
    l->fds[0] = (struct pollfd){.fd = fd, .events = POLLIN};
    l->fds[1] = (struct pollfd){.fd = l->share ? listen_share_fd(l->share, &ms) : -1, .events = POLLIN};
    l->fds[2] = (struct pollfd){.fd = listen_decode_fd(l), .events = POLLIN};
    int n = OWN_FDS + l->handlers->fds(l->state, l->fds + OWN_FDS);
    if (poll(l->fds, (nfds_t)n, (int)ms) < 0) return; /* a signal */
    if (l->fds[0].revents) os_event_clear(fd);
    l->handlers->ready(l->state, l->fds + OWN_FDS);
    listen_decode_step(l);
    listen_once_retry(l);
    listen_stderr_orphans(l, false);
}

static void hurry(struct listener *l)
{
    l->handlers->kill(l->state);
    fprintf(stderr, "stopped immediately; records in progress will be redelivered\n");
    exit(128 + (rk_signal ? rk_signal : SIGTERM));
}

static void signal_take(struct listener *l)
{
    if (!rk_signal) return;
    if (l->signaled) hurry(l);
    rk_signal = 0;
    l->stopping = true;
    l->signaled = true;
    runtime_stop(l->runtime);
}

static void wait_handlers(void *arg, int64_t ms)
{
    signal_take(arg);
    wait_for(arg, -1, ms);
}

static int serve(struct listener *l)
{
    while (!runtime_stopped(l->runtime)) {
        signal_take(l); /* before the step, which may begin with more records */
        runtime_step(l->runtime);
        if ((l->share && !listen_share_step(l)) || runtime_fatal(l->runtime) ||
            (l->records_max >= 0 && runtime_done_n(l->runtime) >= l->records_max)) {
            l->stopping = true;
            runtime_stop(l->runtime);
        }
        if (!runtime_stopped(l->runtime)) wait_for(l, runtime_fd(l->runtime), runtime_wait_ms(l->runtime));
    }
    if (l->share && !listen_share_close(l)) return 1;
    if (runtime_fatal(l->runtime)) {
        rk_say("ERROR", "%s", runtime_fatal(l->runtime));
        return 1;
    }
    if (l->failed) return 1;
    printf("Bye\n");
    return 0;
}

/* ---- options ---- */
static enum listen_order order_of(const struct cli_option *o)
{
    static const char *const names[] = {"unordered", "partition", "key"};
    const char *v = cli_value(o, "order");
    for (size_t i = 0; v && i < NELEMS(names); i++)
        if (strcmp(v, names[i]) == 0) return (enum listen_order)i;
    if (v) tool_usage_error("--order must be unordered, partition or key, not '%s'", v);
    return LISTEN_KEY;
}

static rd_kafka_conf_t *client_conf(const struct properties *props, bool producer)
{
    rd_kafka_conf_t *conf;
    struct strbuf why;
    strbuf_init(&why);
    if (rk_tool_conf(props, producer, &conf, &why)) tool_usage_error("%s", strbuf_cstr(&why));
    strbuf_fini(&why);
    return conf;
}

/* --bootstrap-server, else what the settings say, else Spring's default for its file, else the sentence that
 * it is missing. */
static void set_bootstrap(struct properties *p, const struct cli_option *o)
{
    if (!properties_get(p, "bootstrap.servers") && cli_given(o, "config"))
        properties_set(p, "bootstrap.servers",
                       environment_servers_or_local(cli_value(o, "bootstrap-server")));
    if (cli_given(o, "bootstrap-server") || !properties_get(p, "bootstrap.servers"))
        properties_set(p, "bootstrap.servers", cli_bootstrap(o));
}

static rd_kafka_conf_t *consumer_conf(const struct cli_option *o, const struct properties *given,
                                      struct runtime_options *r, struct skips *skips)
{
    struct properties p = {0};
    rk_default_properties(&p, given);
    properties_set(&p, "group.id", r->group);
    properties_set(&p, "enable.auto.commit", "false");
    if (cli_given(o, "from-beginning")) properties_set(&p, "auto.offset.reset", "earliest");
    if (!properties_get(&p, "client.id")) properties_set(&p, "client.id", "moldau-listen");
    properties_set(&p, "log_level", "2");
    subscription_hide_internal(&p, r->topics, (size_t)r->topics_n);
    r->tracker = tracking_new(&p, skips);
    if (cli_given(o, "from-end")) tracker_allow_end(r->tracker);
    rd_kafka_conf_t *conf = client_conf(&p, false);
    properties_free(&p);
    return conf;
}

static rd_kafka_conf_t *producer_conf(const struct cli_option *o, const struct properties *consumer,
                                      const struct spring_settings *s)
{
    struct properties p = {0};
    if (cli_given(o, "bootstrap-server")) properties_set(&p, "bootstrap.servers", cli_bootstrap(o));
    rk_dead_letter_properties(&p, consumer, s);
    if (!properties_get(&p, "client.id")) properties_set(&p, "client.id", "moldau-listen-dlt");
    properties_set(&p, "enable.idempotence", "true");
    properties_set(&p, "linger.ms", "0");
    properties_set(&p, "message.max.bytes", "1000000000"); /* the topic says what is too large */
    properties_set(&p, "log_level", "2");
    rd_kafka_conf_t *conf = client_conf(&p, true);
    properties_free(&p);
    return conf;
}

static int workers_of(const struct cli_option *o, const struct spring_settings *s)
{
    const char *v = cli_value(o, "workers");
    int64_t n = max_i64(spring_use(s, concurrency), 1);
    if (v && strcmp(v, "json") != 0 && (!parse_i64(v, &n) || n < 1 || n > 1000))
        tool_usage_error("--workers must be json, or a whole number from 1 to 1000, not '%s'", v);
    if (v && strcmp(v, "json") != 0 && cli_given(o, "concurrency"))
        cli_ignore(o, "workers", "with --concurrency");
    return (int)tool_number(o, "concurrency", n, 1, 1000);
}

/* Returns the URL of --post or --lambda. It is not printed whole, as it may hold a password. */
static const char *url_of(const struct cli_option *o, const char *name)
{
    const char *url = cli_value(o, name);
    if (!url_is_web(url))
        tool_usage_error("--%s takes an address that begins with http:// or https://, not '%.*s'", name,
                         (int)(strchr(url, '@') ? strcspn(url, ":@") : strlen(url)), url);
    if (http_url_is_malformed(url))
        tool_usage_error("the URL of --%s is malformed: check its host and port, and write a space as %%20",
                         name);
    return url;
}

/* Chooses the kind of handler, and its limits. */
static void handler_options(struct listener *l, const struct cli_option *o, const struct spring_settings *s,
                            bool has_dashes)
{
    const char *workers = cli_value(o, "workers");
    bool json = workers && strcmp(workers, "json") == 0, lambda = cli_given(o, "lambda");
    const char *web = lambda ? "lambda" : cli_given(o, "post") ? "post" : NULL;
    if (!web && !*l->argv)
        tool_usage_error("a handler is required: put -- and its command after the options, or use --post or "
                         "--lambda");
    if (web && has_dashes) tool_usage_error("--%s and a command cannot be given together", web);
    if (web && json) tool_usage_error("--%s and --workers json cannot be given together", web);
    l->handlers = lambda ? &listen_lambda : web ? &listen_post : json ? &listen_json : &listen_exec;
    l->url = web ? url_of(o, web) : NULL;
    l->wait_on_status = cli_value(o, "wait-on-status");
    l->workers_n = workers_of(o, s);
    l->timeout_ms = tool_number(o, "handler-timeout-ms", lambda ? LAMBDA_TIMEOUT_MS : 60000, -1, INT32_MAX);
    l->in_flight = (int)tool_number(o, "in-flight", 1, 1, 1000);
    if (!json && l->in_flight > 1) tool_usage_error("--in-flight requires --workers json");
    if (lambda) {
        l->in_flight = (int)tool_number(o, "batch-size", 100, 1, 10000);
        listen_lambda_check(l, cli_value(o, "sign-region"));
    } else if (web) listen_post_check(l);
}

/* The window is refilled when it is half empty, and even then it should fill every call of a function. */
static int window_of(const struct listener *l, const struct cli_option *o)
{
    int64_t batches = l->handlers == &listen_lambda ? (int64_t)4 * l->workers_n * l->in_flight : 0;
    return (int)tool_number(o, "max-in-flight", min_i64(max_i64(500, batches), WINDOW_MAX), 1, WINDOW_MAX);
}

/* A handler's end is its acknowledgement, so Spring's manual modes are the ones that commit when acknowledged
 * records are committed with the others, or at once. */
static const char *ack_mode_said(const struct cli_option *o, const struct spring_settings *s)
{
    static const char *const names[] = {
        [SPRING_ACK_NOT_SAID] = NULL,  [SPRING_ACK_RECORD] = "record",
        [SPRING_ACK_BATCH] = "batch",  [SPRING_ACK_TIME] = "time",
        [SPRING_ACK_COUNT] = "count",  [SPRING_ACK_COUNT_TIME] = "count_time",
        [SPRING_ACK_MANUAL] = "batch", [SPRING_ACK_MANUAL_IMMEDIATE] = "record"};
    const char *v = cli_value(o, "ack-mode");
    return v ? v : names[spring_use(s, ack_mode)];
}

/* When what is done is committed: after so many milliseconds, or so many records (0: their number says
 * nothing). */
static void ack_mode_of(const struct cli_option *o, const struct spring_settings *s,
                        struct runtime_options *r)
{
    const char *v = ack_mode_said(o, s);
    int64_t time = tool_number(o, "ack-time-ms", 5000, 0, INT32_MAX),
            count = tool_number(o, "ack-count", 1, 1, INT32_MAX);
    r->commit_ms = tool_number(o, "commit-interval-ms", 500, 0, INT32_MAX);
    if (!v) v = "batch";
    bool times = strcasecmp(v, "time") == 0 || strcasecmp(v, "count_time") == 0,
         counts = strcasecmp(v, "count") == 0 || strcasecmp(v, "count_time") == 0;
    if (!times) cli_ignore(o, "ack-time-ms", "with this --ack-mode");
    if (!counts) cli_ignore(o, "ack-count", "with this --ack-mode");
    if (times || counts) cli_ignore(o, "commit-interval-ms", "with this --ack-mode");
    if (strcasecmp(v, "batch") == 0) return;
    if (times && !cli_given(o, "ack-time-ms") && spring_use(s, ack_time_ms) >= 0) time = s->ack_time_ms;
    if (counts && !cli_given(o, "ack-count") && spring_use(s, ack_count) >= 0) count = s->ack_count;
    if (strcasecmp(v, "record") == 0) r->commit_records = 1;
    else if (times || counts) {
        r->commit_ms = strcasecmp(v, "count") == 0 ? INT32_MAX : time;
        r->commit_records = counts ? count : 0;
    } else if (strncasecmp(v, "manual", 6) == 0)
        tool_usage_error("--ack-mode %s: a handler acknowledges by finishing; choose record, batch, time, "
                         "count or count_time",
                         v);
    else tool_usage_error("--ack-mode must be record, batch, time, count or count_time, not '%s'", v);
}

/* The names are on the heap. */
static int add_topics(const char *list, const char ***names, int n)
{
    struct slice rest = slice_cstr(list), name;
    while (text_take_name(&rest, &name)) {
        int at = 0;
        while (at < n && !slice_eq_cstr(name, (*names)[at])) at++;
        if (at < n) continue; /* said twice */
        *names = xrealloc(*names, (size_t)(n + 1) * sizeof **names);
        (*names)[n++] = xstrndup(name.p, name.n);
    }
    return n;
}

/* The names of --topic, which may be given often and with commas between. */
static int topics_of(const struct cli_option *o, const struct spring_settings *s, const char ***out)
{
    int n = 0;
    *out = NULL;
    o = cli_each(o, "topic");
    for (int i = 0; i < o->n; i++) n = add_topics(o->values[i], out, n);
    return o->n || !spring_use(s, default_topic) ? n : add_topics(s->default_topic, out, n);
}

/* Takes the clients' configurations in r, whether or not it succeeds. */
static int listener_open(struct listener *l, const struct runtime_options *r, const char *once,
                         const struct spring_settings *s, struct strbuf *why)
{
    if (once) os_make_private(once);
    if (once && !(l->once = once_open(once, why))) {
        if (r->consumer) rd_kafka_conf_destroy(r->consumer);
        if (r->producer) rd_kafka_conf_destroy(r->producer);
        tracker_free(r->tracker);
        return ERR_IO;
    }
    /* Polling continues while handlers run, so their duration does not matter to the group. */
    if (r->consumer)
        (void)advice_give(&(struct advice){.conf = r->consumer,
                                           .topics = r->topics,
                                           .topics_n = r->topics_n,
                                           .group = r->group,
                                           .group_written = spring_group_written(s, r->group),
                                           .consumers_n = 1,
                                           .warn = rk_warn});
    return runtime_new(r, &l->runtime, why);
}

/* Returns the exit code. */
static int listener_run(struct listener *l, const struct runtime_options *r, const struct cli_option *o,
                        const struct spring_settings *s, const struct properties *given)
{
    struct strbuf why = {0};
    struct tracking_page page = {0};
    int code = 1;
    listen_watch_start(l, o, &page);
    if (cli_given(o, "share")) l->share = listen_share_new(o, given, r);
    if (listener_open(l, r, cli_value(o, "once-file"), s, &why) == 0) {
        cli_check_used();
        l->state = l->handlers->open(l);
        code = serve(l);
        runtime_free(l->runtime);
        l->handlers->close(l->state);
        listen_stderr_orphans(l, true);
    } else {
        rk_say("ERROR", "%s", strbuf_cstr(&why));
        if (l->share) listen_share_free(l->share);
    }
    tracking_page_stop(&page);
    strbuf_fini(&why);
    return code;
}

#define NO_COMMITS                                                                                           \
    "Options for commits cannot be used with --share: each record is acknowledged when its handler ends"

int listen_main(int argc, char **argv)
{
    struct cli_option o[] = {
        USAGE_VALUE("bootstrap-server", "REQUIRED: the servers to connect to, HOST1:PORT1,HOST2:PORT2"),
        USAGE_VALUE("topic",
                    "REQUIRED: comma-separated topics; a name starting with ^ is a regular expression",
                    .repeat = CLI_EACH),
        USAGE_VALUE("group", "REQUIRED, unless a property names it: the group"),
        USAGE_FLAG("share", "join a share group, whose members all work on the same partitions"),
        USAGE_VALUE("post",
                    "POST each record to this URL instead of running a command; the response status is the "
                    "acknowledgement"),
        USAGE_VALUE("wait-on-status",
                    "with --post: comma-separated statuses at which a record waits without losing an attempt "
                    "(default: redirects, 401, 403, 404, 405, 407, 429, 502, 503, 504)",
                    .needs = "post"),
        USAGE_VALUE("lambda",
                    "send batches to the Lambda function at this Invoke URL, as Lambda's event source for "
                    "Amazon MSK does",
                    .excludes = "post"),
        USAGE_VALUE("batch-size", "with --lambda: the most records in a call (default: 100)",
                    .needs = "lambda"),
        USAGE_VALUE("sign-region",
                    "with --lambda: sign calls for this region with your AWS credentials, although the URL "
                    "is not AWS's own",
                    .needs = "lambda"),
        USAGE_VALUE("concurrency", "the number of handlers to run at once (default: 1)"),
        USAGE_VALUE(
            "workers",
            "json: long-lived workers that read a line of JSON for each record and reply with a line; "
            "or a number, like --concurrency"),
        USAGE_VALUE("in-flight", "with --workers json: outstanding records per worker (default: 1)"),
        USAGE_VALUE("ack-mode",
                    "when to commit: record (immediately), batch (every --commit-interval-ms, the default), "
                    "time (every --ack-time-ms), count (after --ack-count records), count_time",
                    .excludes = "share", .refusal = NO_COMMITS),
        USAGE_VALUE("ack-time-ms", "the commit interval for --ack-mode time and count_time (default: 5000)",
                    .excludes = "share", .refusal = NO_COMMITS),
        USAGE_VALUE("ack-count", "records per commit for --ack-mode count and count_time (default: 1)",
                    .excludes = "share", .refusal = NO_COMMITS),
        USAGE_VALUE("order", "the ordering guarantee: key (default), partition or unordered"),
        RETRY_OPTIONS("10"),
        USAGE_VALUE("dlt", "a single dead-letter topic for all topics; none is the same as --no-dlt",
                    .yields_to = "no-dlt"),
        USAGE_VALUE("handler-timeout-ms",
                    "how long a handler may take; -1 for no limit (default: 60000; with --lambda, 930000)"),
        USAGE_VALUE("commit-interval-ms", "how often to commit finished records (default: 500)",
                    .excludes = "share", .refusal = NO_COMMITS),
        USAGE_VALUE("max-in-flight",
                    "maximum records held per partition (default: 500; more for large batches)"),
        USAGE_VALUE("once-file", "an SQLite file of finished records, used to skip duplicates; see --once-by",
                    .needs = "once-by", .refusal = "--once-file and --once-by must be used together"),
        USAGE_VALUE("once-by", "how to identify duplicates: key, or the name of a header",
                    .needs = "once-file", .refusal = "--once-file and --once-by must be used together"),
        USAGE_VALUE("max-records", "exit after this many records"),
        USAGE_FLAG("from-beginning", "start with the earliest record if the group has no offset"),
        USAGE_FLAG("from-end", "skip the existing records of a topic in which the group has no offset",
                   .excludes = "from-beginning"),
        USAGE_VALUE("metrics-port", "serve /metrics and the probe /health/ready on this port; 0 picks one"),
        USAGE_VALUE("metrics-host",
                    "the address for --metrics-port, which has no login; 0.0.0.0 admits other machines and "
                    "containers (default: 127.0.0.1)",
                    .needs = "metrics-port"),
        USAGE_FLAG("quiet", "do not log partition assignments"),
        USAGE_VALUE("command-property", "a consumer property, name=value", .repeat = CLI_EACH),
        USAGE_VALUE("command-config", "a file of consumer properties", .repeat = CLI_EACH),
        SERDE_DECODE_OPTION,
        USAGE_FLAG("decimals-as-numbers", "has no effect: Avro's decimals are always numbers"),
        RK_CONFIG_OPTION,
        {0},
    };
    int at = 1;
    while (at < argc && strcmp(argv[at], "--") != 0) at++;
    cli_parse(
        at, argv,
        "usage: moldau listen --bootstrap-server B --topic T --group G [OPTION]... -- HANDLER [ARG]...\n"
        "Runs HANDLER for each record: its value on standard input; MOLDAU_TOPIC, _PARTITION, _OFFSET, "
        "_KEY,\n"
        "_TIMESTAMP, _ATTEMPT, _HEADER_name and _TOMBSTONE in the environment. Exit code 0: done; 65: "
        "permanent\n"
        "failure; 75: an outage, so wait; any other: retry. With --workers json, HANDLER keeps running and "
        "reads\n"
        "one line per record; with --post URL, each record is sent to an HTTP server instead, and\n"
        "with --lambda URL, batches are sent to a Lambda function.\nSee "
        "docs/LISTEN.md.",
        o, NULL, NULL);
    struct spring_settings s;
    rk_settings(&s, o);
    const char **topics, *group = cli_value(o, "group"), *dlt = cli_value(o, "dlt");
    struct properties given = {0};
    rk_client_properties(&given, o, "Option", NULL, NULL);
    rk_default_properties(&given, &s.consumer);
    if (!group) group = properties_get(&given, "group.id");
    struct runtime_options r = {.group = group, .dead_suffix = retry_dead_suffix(o)};
    r.topics_n = topics_of(o, &s, &topics);
    r.topics = topics;
    if (!r.topics_n) tool_usage_error("--topic is required");
    if (!group || !*group) tool_usage_error("--group is required");
    struct listener l = {.argv = argv + min_i64(at + 1, argc), .quiet = cli_given(o, "quiet")};
    handler_options(&l, o, &s, at < argc);
    l.records_max = tool_number(o, "max-records", -1, 1, INT64_MAX);
    l.fds = xcalloc((size_t)(OWN_FDS + LISTEN_FDS_OF_WORKER * l.workers_n), sizeof *l.fds);
    r.listen = (struct listen_config){.order = order_of(o),
                                      .workers_max = l.workers_n * l.in_flight,
                                      .window_max = window_of(&l, o),
                                      .records_max = max_i64(l.records_max, 0)};
    retry_options(o, &s, listen_defaults.attempts_max, &r.listen);
    r.listen.dead_letters &= !(dlt && strcmp(dlt, "none") == 0);
    if (r.listen.dead_letters) r.dead_topic = dlt;
    for (int i = 0; r.dead_topic && i < r.topics_n; i++)
        if (strcmp(topics[i], r.dead_topic) == 0)
            tool_usage_error("--dlt %s is also a --topic, so a failed record would return endlessly",
                             r.dead_topic);
    if (dlt) cli_ignore(o, "dlt-suffix", "with --dlt");
    bool share = cli_given(o, "share");
    if (share) listen_share_check(o, &r);
    else ack_mode_of(o, &s, &r);
    set_bootstrap(&given, o);
    l.servers = properties_get(&given, "bootstrap.servers");
    if (cli_given(o, "from-end") && properties_get(&given, "auto.offset.reset"))
        tool_usage_error("--from-end cannot be used with auto.offset.reset; remove one of them");
    l.decoder.registry = serde_registry_of_client(o, &given);
    (void)cli_given(o, "decimals-as-numbers"); /* it only states the default */
    r.consumer = share ? NULL : consumer_conf(o, &given, &r, &l.skips);
    r.producer = r.listen.dead_letters ? producer_conf(o, &given, &s) : NULL;
    retry_unused(&s, r.listen.dead_letters, NULL);
    r.begin = listen_once_begin;
    r.ended = listen_once_ended;
    r.given_up = given_up;
    r.wait = wait_handlers;
    r.returned = listen_share_returned;
    r.say = listener_say;
    r.event = listen_watch_event;
    r.counts = cli_given(o, "metrics-port") ? &l.counts : NULL;
    r.arg = &l;
    l.once_by = cli_value(o, "once-by");
    rk_catch_signals();
    int rc = listener_run(&l, &r, o, &s, &given);
    properties_free(&given);
    free(l.fds);
    if (l.signer) lambda_signer_fini(l.signer);
    free(l.signer);
    once_close(l.once);
    listen_decode_fini(&l);
    for (int i = 0; i < r.topics_n; i++) free((void *)(uintptr_t)topics[i]);
    free(topics);
    spring_settings_free(&s);
    return rc;
}
