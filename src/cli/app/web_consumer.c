/* See web_consumer.h.
 *
 *   runtime (listen/runtime.h): a record's turn -> begin -> a value that is no number: retried, then a dead
 * letter
 *                                                    `-> a place with its time -> due: END, done -> committed
 *
 * A record that takes half an hour is a number in the loop, which goes on polling, so its partition stays.
 * What takes partitions away waits for it (runtime.c), and so does a stop. */
#include "app/web_consumer.h"
#include "app/site.h"
#include "app/topic.h"
#include "app/tutorial.h"
#include "app/work.h"
#include "connections/retry.h"
#include "cli/tools.h"
#include "listen/advice.h"
#include "listen/runtime.h"
#include "os/blocking.h"
#include "rk/close.h"
#include "rk/number.h"
#include "connections/tracking.h"

#include <stdio.h>
#include <stdlib.h>

#define PORT 8081
#define IDLE_MS 100 /* how late a signal may be seen */
#define DAY_MS "86400000"
#define POLL_RECORDS 500
#define POLL_RECORDS_MAX 1000000
#define TUTORIAL_SESSION_MS 10000
#define TUTORIAL_WORK_MS 5000 /* of a record, on the average: its value is 0 to 10 seconds */

struct place {
    struct task *task; /* NULL: free */
    struct work work;
};
struct app {
    struct spring_settings settings;
    const char *group, *topic, *dead_suffix;
    int32_t partitions, replication;
    struct place *places;
    int places_n;
    struct listen_config listen;
    rd_kafka_t *admin; /* makes topics, and asks for the page */
    struct runtime *runtime;
    struct skips skips;
    struct look *look;
    struct topic dead_topic; /* made once it looks as if there will be a dead letter */
    char *dead_name;
    bool dead_letters, ending;
    int event; /* for the wait in a rebalance: nothing sets it */
};

/* ---- records ---- */
static void want_dead_topic(struct app *a)
{
    if (!a->dead_letters || a->dead_name) return;
    struct strbuf name;
    strbuf_init(&name);
    strbuf_printf(&name, "%s%s", a->topic, a->dead_suffix);
    a->dead_name = name.s;
    topic_init(&a->dead_topic, a->admin, a->dead_name, a->partitions, a->replication, -1);
    (void)topic_ready(&a->dead_topic);
}

static struct place *free_place(struct app *a)
{
    for (int i = 0; i < a->places_n; i++)
        if (!a->places[i].task) return &a->places[i];
    return NULL;
}

static void begin(void *arg, struct task *t)
{
    struct app *a = arg;
    struct place *p = free_place(a);
    ASSERT(p); /* the core begins no more than there are places */
    if (work_begin(&p->work, t->message, a->places_n > 1, a->look)) {
        p->task = t;
        return;
    }
    want_dead_topic(a);
    t->own_fault = true;
    task_done(t, LISTEN_RETRY, WORK_NO_VALUE);
}

static void given_up(void *arg, const struct task *t)
{
    struct app *a = arg;
    look_dead(a->look);
    rk_say("ERROR", "%s-%d at offset %lld failed permanently after %d attempt%s: %s", a->topic,
           t->message->partition, (long long)t->message->offset, t->attempt, t->attempt == 1 ? "" : "s",
           strbuf_cstr(&t->why));
}

static void finish_due(struct app *a)
{
    int64_t now = os_now_mono_ms();
    for (int i = 0; i < a->places_n; i++) {
        struct task *t = a->places[i].task;
        if (!t || a->places[i].work.due_ms > now) continue;
        work_end(&a->places[i].work, a->look);
        a->places[i].task = NULL;
        task_done(t, LISTEN_OK, NULL);
    }
}

static int64_t next_due(const struct app *a, int64_t wait)
{
    int64_t now = os_now_mono_ms();
    for (int i = 0; i < a->places_n; i++)
        if (a->places[i].task) wait = min_i64(wait, a->places[i].work.due_ms - now);
    return max_i64(wait, 0);
}

/* The first signal lets what runs come to its end, the second does not. */
static void app_signals(struct app *a)
{
    if (!rk_signal) return;
    if (a->ending) {
        fprintf(stderr, "stopped immediately; records in progress will be redelivered\n");
        exit(128 + rk_signal);
    }
    a->ending = true;
    rk_signal = 0;
    look_state(a->look, "Shutting down: finishing the records in progress.");
}

static void client_replaced(void *arg, rd_kafka_t *consumer)
{
    const struct app *a = arg;
    look_consumer(a->look, consumer);
}

/* For a rebalance. */
static void wait_due(void *arg, int64_t ms)
{
    struct app *a = arg;
    os_event_wait(a->event, next_due(a, min_i64(ms, IDLE_MS)));
    finish_due(a);
    app_signals(a);
}

/* ---- life ---- */
static int serve(struct app *a)
{
    while (!runtime_stopped(a->runtime)) {
        runtime_step(a->runtime);
        finish_due(a);
        app_signals(a);
        if (a->dead_name) (void)topic_ready(&a->dead_topic);
        if (a->ending || runtime_fatal(a->runtime)) runtime_stop(a->runtime);
        if (!runtime_stopped(a->runtime))
            os_event_wait(runtime_fd(a->runtime), next_due(a, min_i64(runtime_wait_ms(a->runtime), IDLE_MS)));
        os_event_clear(runtime_fd(a->runtime));
    }
    if (!runtime_fatal(a->runtime)) return 0;
    rk_say("ERROR", "%s", runtime_fatal(a->runtime));
    return 1;
}

static int run(struct app *a, struct runtime_options *r)
{
    struct strbuf why;
    strbuf_init(&why);
    r->begin = begin;
    r->given_up = given_up;
    r->wait = wait_due;
    r->replaced = client_replaced;
    r->say = tracking_log;
    r->arg = a;
    if (runtime_new(r, &a->runtime, &why)) {
        rk_say("ERROR", "%s", strbuf_cstr(&why));
        exit(1);
    }
    strbuf_fini(&why);
    look_consumer(a->look, runtime_consumer(a->runtime));
    int rc = serve(a);
    look_end(a->look);
    if (a->dead_name) topic_fini(&a->dead_topic);
    free(a->dead_name);
    runtime_free(a->runtime);
    return rc;
}

/* A consumer, because a producer's questions make topics that are missing. */
static rd_kafka_t *admin_new(const struct cli_option *o, const struct spring_settings *s)
{
    struct properties p = {0};
    char error[512];
    site_properties(o, &s->consumer, &p);
    properties_set(&p, "client.id", "msk-consumer-page");
    rd_kafka_t *rk = rk_client_new(RD_KAFKA_CONSUMER, site_conf(&p, false), error, sizeof error);
    if (!rk) tool_usage_error("%s", error);
    properties_free(&p);
    return rk;
}

/* false: a signal came before it was there. */
static bool make_topic(struct app *a)
{
    struct topic t;
    topic_init(&t, a->admin, a->topic, a->partitions, a->replication, a->event);
    look_state(a->look, "Waiting for the cluster.");
    while (!topic_ready(&t) && !rk_signal) {
        os_event_wait(a->event, IDLE_MS);
        os_event_clear(a->event);
    }
    look_state(a->look, "%s", "");
    topic_fini(&t);
    return !rk_signal;
}

/* ---- options ---- */
static rd_kafka_conf_t *consumer_conf(struct app *a, const struct cli_option *o, bool tutorial,
                                      int *poll_records, struct tracker **tracker)
{
    struct properties p = {0};
    char text[24];
    site_properties(o, &a->settings.consumer, &p);
    properties_set(&p, "group.id", a->group);
    properties_set(&p, "enable.auto.commit", "false");
    options_default(&p, "client.id", "msk-consumer");
    options_default(&p, "auto.offset.reset", "earliest");
    /* A rebalance waits so long for a record that runs. */
    options_default(&p, "max.poll.interval.ms", tutorial ? "300000" : DAY_MS);
    int64_t poll_ms = rk_number_get(&p, "max.poll.interval.ms", 0);
    snprintf(text, sizeof text, "%lld", (long long)min_i64(poll_ms, TUTORIAL_SESSION_MS));
    options_default(&p, "session.timeout.ms", text);
    /* Records that take seconds need not lie here by the thousand. */
    options_default(&p, "max.partition.fetch.bytes", "65536");
    options_default(&p, "queued.min.messages", "1000");
    options_default(&p, "queued.max.messages.kbytes", "2048");
    *poll_records = (int)min_i64(rk_number_get(&p, "max.poll.records", POLL_RECORDS), POLL_RECORDS_MAX);
    if (!tutorial) *tracker = tracking_new(&p, &a->skips);
    rd_kafka_conf_t *conf = site_conf(&p, false);
    properties_free(&p);
    return conf;
}

static rd_kafka_conf_t *producer_conf(const struct cli_option *o, const struct spring_settings *s)
{
    struct properties p = {0}, consumer = {0};
    site_properties(o, &s->consumer, &consumer);
    if (cli_given(o, "bootstrap-server"))
        properties_set(&p, "bootstrap.servers", cli_value(o, "bootstrap-server"));
    rk_dead_letter_properties(&p, &consumer, s);
    properties_set(&p, "log_level", "2");
    properties_free(&consumer);
    options_default(&p, "client.id", "msk-consumer-dlt");
    properties_set(&p, "enable.idempotence", "true");
    properties_set(&p, "linger.ms", "0");
    properties_set(&p, "message.max.bytes", "1000000000"); /* the topic says what is too large */
    rd_kafka_conf_t *conf = site_conf(&p, true);
    properties_free(&p);
    return conf;
}

static bool tutorial_of(const struct cli_option *o)
{
    const char *v = cli_value(o, "settings");
    if (!v || strcmp(v, "default") == 0) return false;
    if (strcmp(v, "commit-per-poll") != 0 && strcmp(v, "tutorial") != 0)
        tool_usage_error("--settings must be default or commit-per-poll, not '%s'", v);
    return true;
}

static int consume(struct app *a, const struct cli_option *o, bool tutorial)
{
    int poll_records;
    struct runtime_options r = {.group = a->group,
                                .topics = &a->topic,
                                .topics_n = 1,
                                .dead_suffix = a->dead_suffix,
                                .listen = a->listen,
                                .commit_ms = 100};
    a->dead_letters = r.listen.dead_letters;
    r.consumer = consumer_conf(a, o, tutorial, &poll_records, &r.tracker);
    r.producer = a->dead_letters ? producer_conf(o, &a->settings) : NULL;
    /* The tutorial's settings work off each poll before the next. */
    static const char *const reads[] = {"max.poll.records", NULL};
    retry_unused(&a->settings, a->dead_letters, tutorial ? reads : NULL);
    if (!make_topic(a)) {
        tracker_free(r.tracker);
        rd_kafka_conf_destroy(r.consumer);
        if (r.producer) rd_kafka_conf_destroy(r.producer);
        look_end(a->look);
        return 0;
    }
    (void)advice_give(&(struct advice){.conf = r.consumer,
                                       .topics = &a->topic,
                                       .topics_n = 1,
                                       .group = a->group,
                                       .group_written = spring_group_written(&a->settings, a->group),
                                       .consumers_n = 1,
                                       .poll_records = tutorial ? poll_records : 0,
                                       .work_ms = TUTORIAL_WORK_MS,
                                       .warn = rk_warn});
    if (!tutorial) return run(a, &r);
    const struct tutorial_options t = {.consumer = r.consumer,
                                       .producer = r.producer,
                                       .topic = a->topic,
                                       .group = a->group,
                                       .dead_suffix = a->dead_suffix,
                                       .poll_records_max = poll_records,
                                       .retry = &r.listen,
                                       .look = a->look};
    return tutorial_run(&t);
}

int consumer_main(int argc, char **argv)
{
    struct cli_option o[] = {
        SITE_OPTIONS("8081"),
        USAGE_VALUE("group", "the consumer group (default: group_id)"),
        USAGE_VALUE("workers", "records to process at once, never two with the same key (default: 1)"),
        USAGE_VALUE("settings",
                    "default, or commit-per-poll (also called tutorial): polls of 500 records, committed "
                    "after the last"),
        RETRY_OPTIONS("3"),
        {0}};
    cli_parse(argc, argv,
              "usage: moldau app consumer [OPTION]...\n"
              "Works on each record for as many seconds as its value says, and serves a page, /msk-consumer.",
              o, NULL, NULL);
    struct spring_settings s;
    rk_settings(&s, o);
    rk_settings_override(&s, o);
    const char *group = cli_value(o, "group");
    if (!group) group = properties_get(&s.consumer, "group.id");
    bool tutorial = tutorial_of(o);
    int64_t workers = tutorial ? 1 : max_i64(spring_use(&s, concurrency), 1);
    struct pages pages;
    struct app a = {.settings = s,
                    .group = group ? group : "group_id",
                    .topic = site_topic(o, &s),
                    .dead_suffix = retry_dead_suffix(o),
                    .partitions = (int32_t)tool_number(o, "partitions", SITE_PARTITIONS, 1, INT32_MAX),
                    .replication = (int32_t)tool_number(o, "replication-factor", -1, -1, INT16_MAX),
                    .places_n = (int)tool_number(o, "workers", workers, 1, 1000),
                    .event = os_event_new()};
    if (!*a.group) tool_usage_error("--group takes a name");
    a.listen =
        (struct listen_config){.order = LISTEN_KEY, .workers_max = a.places_n, .window_max = POLL_RECORDS};
    retry_options(o, &s, 3, &a.listen);
    if (tutorial && a.places_n > 1)
        tool_usage_error("--settings %s supports only one worker", cli_value(o, "settings"));
    pages_init(&pages);
    a.places = xcalloc((size_t)a.places_n, sizeof *a.places);
    rk_catch_signals();
    a.admin = admin_new(o, &s);
    a.look = look_new(a.admin, a.group, a.topic, tutorial ? cli_value(o, "settings") : "default", &pages);
    const struct web_route routes[] = {{"GET", "/msk-consumer-healthCheck", 0, site_healthy, NULL},
                                       {"GET", "/msk-consumer", 0, look_page, a.look},
                                       {"GET", "/msk-consumer-state", 0, look_part, a.look},
                                       {"GET", "/msk-consumer.js", 0, web_page, &pages.consumer_js},
                                       {"GET", "/msk-consumer.css", 0, web_page, &pages.app_css},
                                       {"GET", "/msk-consumer-icon.svg", 0, web_page, &pages.icon_svg},
                                       {"GET", "/metrics", 0, tracking_answer, &a.skips}};
    /* The tutorial's loop counts nothing, so it lacks the last route. */
    struct web *web = site_start(o, &s, PORT, routes, NELEMS(routes) - tutorial);
    int rc = consume(&a, o, tutorial);
    web_stop(web);
    web_free(web);
    look_free(a.look);
    rk_client_free(a.admin);
    free(a.places);
    os_event_free(a.event);
    spring_settings_free(&s);
    if (rc == 0) printf("Bye\n");
    return rc;
}
