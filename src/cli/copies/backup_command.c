/* moldau backup: copies a cluster into a store, once or continuously, and lists, verifies and expires the
 * copy. */
#include "copies/copy.h"
#include "backup/upkeep.h"
#include "copies/uploads.h"
#include "base/text.h"
#include "cli/commands.h"
#include "conf/conf.h"
#include "connections/store_tool.h"
#include "kp/import.h"
#include "os/blocking.h"
#include "output/report.h"
#include "output/table.h"
#include "web/web.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

#define INTERVAL_MS 60000
#define EXPIRE_EVERY_MS_MAX 3600000
#define RETRY_MS_MAX 10000

/* Read by the thread of the HTTP listener. */
struct backup_metrics {
    _Atomic int64_t point_ms, runs, failures, bytes, lost, partitions;
    atomic_bool failing;
};

struct backup_tool {
    const struct cli_option *o;
    struct admin admin;
    struct store *store;
    struct uploads uploads;
    struct copy copy;
    struct backup_metrics metrics;
    int64_t expired_ms; /* when the last expiry ran; 0: never */
    bool unpublished;   /* the group could not be written, and that has been said */
};

/* ---- describing ---- */
static void omissions_print(const struct kp_backup_point *p)
{
    struct strbuf line = {0};
    for (int32_t i = 0; i < p->omissions_n; i++) {
        strbuf_add_cstr(&line, i ? "; " : "");
        text_add_printable(&line, p->omissions[i]);
    }
    if (line.n) printf("Not included: %s.\n", line.s);
    strbuf_fini(&line);
}

static void contents_print(const struct kp_backup_point *p, int64_t step)
{
    int64_t partitions = 0;
    for (int32_t i = 0; i < p->topics_n; i++) partitions += p->topics[i].partitions_n;
    printf("Point %lld of %s has %s, %s, %s, %s and %s.", (long long)step, text_of_time(p->time_ms).text,
           text_of_count(p->topics_n, "topic").text, text_of_count(partitions, "partition").text,
           text_of_count(p->groups_n, "group").text, text_of_count(p->acls_n, "ACL").text,
           text_of_count(p->quotas_n, "quota").text);
}

/* Returns a line for each thing that is older than the point, or may be incomplete. */
static struct strbuf warnings_of(const struct kp_backup_point *p)
{
    struct strbuf lines = {0};
    for (int32_t i = 0; i < p->warnings_n; i++) {
        text_add_printable(&lines, p->warnings[i]);
        strbuf_add_char(&lines, '\n');
    }
    for (int32_t i = 0; i < p->topics_n; i++)
        for (int32_t k = 0; k < p->topics[i].partitions_n; k++)
            if (p->topics[i].partitions[k].read_ms)
                strbuf_printf(&lines, "%.*s-%d could not be read\n", SLICE_ARGS(p->topics[i].name), k);
    return lines;
}

static void warnings_print(const struct backup_catalog *c, const struct kp_backup_point *newest,
                           const char *tail)
{
    struct strbuf lines = warnings_of(newest);
    for (struct slice rest = strbuf_slice(&lines); rest.n;) {
        struct slice line = text_take_until(&rest, '\n');
        printf("Warning: at point %lld, %.*s.\n", (long long)c->points[c->points_n - 1].step,
               SLICE_ARGS(line));
    }
    if (*tail) printf("Warning: %s.\n", tail);
    strbuf_fini(&lines);
}

static void list_print(const struct backup_catalog *c, const struct kp_backup_point *newest, const char *tail)
{
    struct table t = TABLE("POINT", "TIME");
    for (size_t i = 0; i < c->points_n; i++) {
        table_cell(&t, "%lld", (long long)c->points[i].step);
        table_cell(&t, "%s", text_of_time(c->points[i].time_ms).text);
    }
    table_print(&t);
    putchar('\n');
    contents_print(newest, c->points[c->points_n - 1].step);
    putchar('\n');
    omissions_print(newest);
    warnings_print(c, newest, tail);
}

static void list_report(const struct backup_catalog *c, const struct kp_backup_point *newest,
                        const char *tail)
{
    json_t *points = json_array(), *topics = json_array(), *omissions = json_array();
    for (size_t i = 0; i < c->points_n; i++)
        report_add(points, "{s:I, s:I}", "point", (json_int_t)c->points[i].step, "time_ms",
                   (json_int_t)c->points[i].time_ms);
    for (int32_t i = 0; i < newest->topics_n; i++)
        json_array_append_new(topics, report_text(newest->topics[i].name));
    for (int32_t i = 0; i < newest->omissions_n; i++)
        json_array_append_new(omissions, report_text(newest->omissions[i]));
    json_t *warnings = json_array();
    struct strbuf lines = warnings_of(newest);
    for (struct slice rest = strbuf_slice(&lines); rest.n;)
        json_array_append_new(warnings, report_text(text_take_until(&rest, '\n')));
    if (*tail) json_array_append_new(warnings, report_text(slice_cstr(tail)));
    strbuf_fini(&lines);
    report_print("{s:o, s:o, s:o, s:o, s:o}", "cluster_id", report_text(newest->cluster_id), "points", points,
                 "topics", topics, "omissions", omissions, "warnings", warnings);
}

static int points_list(struct backup_tool *t,
                       void (*print)(const struct backup_catalog *c, const struct kp_backup_point *newest,
                                     const char *tail))
{
    struct backup_catalog c = {0};
    struct kp_backup_point newest;
    struct arena a = {0};
    struct strbuf tail = {0};
    int rc = backup_catalog_require(t->store, &c, &t->admin.why);
    if (rc == 0)
        rc = backup_point_read(t->store, backup_key_of_point(c.points[c.points_n - 1]), &a, &newest,
                               &t->admin.why);
    if (rc == 0) rc = backup_tail_check(t->store, &c, &tail, &t->admin.why);
    if (rc == 0) print(&c, &newest, strbuf_cstr(&tail));
    strbuf_fini(&tail);
    arena_fini(&a);
    backup_catalog_fini(&c);
    return rc;
}

static void finding_print(void *arg, const char *finding)
{
    (void)arg;
    say_as("backup", "%s", finding);
}

static int points_verify(struct backup_tool *t)
{
    struct backup_tally read = {0};
    int rc = backup_verify(t->store, finding_print, NULL, &read, &t->admin.why);
    if (rc == 0)
        printf("The backup is sound: %s, and %s in %s.\n", text_of_count(read.points, "point").text,
               text_of_bytes(read.bytes).text, text_of_count(read.packs, "pack").text);
    if (read.gaps)
        printf("Warning: points are missing between others, in %s; the newest is point %lld. What only they "
               "had cannot be restored unless you put them back.\n",
               text_of_count(read.gaps, "place").text, (long long)read.missing_step);
    return rc ? rc : points_list(t, warnings_print);
}

/* ---- metrics and probes ---- */
static void metric_add(struct strbuf *out, const char *name, const char *type, const char *help,
                       int64_t value)
{
    strbuf_printf(out, "# HELP moldau_backup_%s %s\n# TYPE moldau_backup_%s %s\nmoldau_backup_%s %lld\n",
                  name, help, name, type, name, (long long)value);
}

static void metrics_answer(void *arg, struct web_request *q)
{
    const struct backup_metrics *m = arg;
    q->content_type = "text/plain; version=0.0.4; charset=utf-8";
    metric_add(&q->text, "runs_total", "counter", "Runs that ended with a point.", m->runs);
    metric_add(&q->text, "failures_total", "counter", "Runs that failed.", m->failures);
    metric_add(&q->text, "copied_bytes_total", "counter", "Bytes of record batches in those points.",
               m->bytes);
    metric_add(&q->text, "lost_offsets_total", "counter",
               "Offsets that the source deleted before they were copied.", m->lost);
    if (m->point_ms || m->failures) /* a restart must not silence an alert on the age */
        metric_add(&q->text, "point_timestamp_seconds", "gauge", "The time of the newest point.",
                   m->point_ms / 1000);
    if (m->point_ms)
        metric_add(&q->text, "partitions", "gauge", "Partitions in the newest point.", m->partitions);
    web_reply(q);
}

static void live_answer(void *arg, struct web_request *q)
{
    (void)arg;
    web_probe_reply(q, NULL);
}

static void ready_answer(void *arg, struct web_request *q)
{
    const struct backup_metrics *m = arg;
    web_probe_reply(q, m->failing    ? "the last run failed; see the log"
                       : m->point_ms ? NULL
                                     : "the first run has not finished");
}

static int listener_start(struct backup_tool *t)
{
    const struct web_route routes[] = {{"GET", "/metrics", 0, metrics_answer, &t->metrics},
                                       {"GET", WEB_LIVE, 0, live_answer, NULL},
                                       {"GET", WEB_READY, 0, ready_answer, &t->metrics}};
    static struct web *web; /* it serves until the process ends */
    struct slice host;
    int32_t port;
    uint16_t bound;
    if (conf_host_port_parse(slice_cstr(cli_value(t->o, "listen")), &host, &port))
        usage_error("--listen takes HOST:PORT or :PORT");
    char *name = xstrndup(host.p, host.n);
    const struct web_config config = {.setting = "--listen",
                                      .host = name,
                                      .port = (uint16_t)port,
                                      .routes = routes,
                                      .routes_n = NELEMS(routes),
                                      .metrics = "/metrics"};
    int rc = web_start(&config, &bound, &web, &t->admin.why);
    if (rc == 0) printf("Metrics are at http://%s:%u/metrics\n", *name ? name : "*", bound);
    free(name);
    return rc;
}

/* ---- copying ---- */
static int expire(struct backup_tool *t)
{
    struct backup_tally deleted = {0};
    int64_t keep_ms = t->copy.keep_ms, now = os_now_wall_ms();
    /* It reads every old index, so not after each run. */
    if (keep_ms < 0 || (t->expired_ms && now - t->expired_ms < min_i64(keep_ms / 10, EXPIRE_EVERY_MS_MAX)))
        return 0;
    int rc = backup_expire(t->store, now - keep_ms, &deleted, &t->admin.why);
    if (rc == 0) t->expired_ms = now;
    if (rc == 0 && (deleted.points || deleted.packs))
        printf("Expired %s and %s.\n", text_of_count(deleted.points, "point").text,
               text_of_bytes(deleted.bytes).text);
    return rc;
}

static void publish(struct backup_tool *t)
{
    char group[64];
    if (cli_given(t->o, "no-group")) return;
    snprintf(group, sizeof group, BACKUP_GROUP_PREFIX "%08x", load_be32(t->copy.point.backup_id.b));
    bool failed = copy_publish(&t->copy, group) != 0;
    if (failed && !t->unpublished)
        say_as("backup",
               "the backup is complete, but the cluster's tools will not see it (see --no-group): %s",
               strbuf_cstr(&t->admin.why));
    t->unpublished = failed;
    strbuf_reset(&t->admin.why);
}

/* Returns why a run that has added a point has not succeeded, as the rest of a sentence about it, or NULL. */
static const char *point_problem(const struct copy *c)
{
    if (c->incomplete)
        return "is incomplete, so nothing has expired. To go on without a topic, use --exclude";
    if (c->unchecked) return "may not be restorable, so nothing has expired";
    if (c->recopied)
        return "is complete, but earlier points have lost records, so nothing has expired. Stop whatever "
               "removes or changes the backup's objects, such as a lifecycle rule, and use --keep instead. "
               "--verify names the damaged points";
    return NULL;
}

static int run_once(struct backup_tool *t)
{
    struct backup_metrics *m = &t->metrics;
    const struct copy *c = &t->copy;
    int rc = copy_run(&t->copy);
    if (rc == 0) {
        if (!point_problem(c)) publish(t);
        contents_print(&c->point, c->step);
        printf(" Copied %s.\n", text_of_bytes(c->bytes).text);
        if (!m->runs) omissions_print(&c->point);
        m->runs++;
        m->bytes += c->bytes;
        m->lost += c->lost;
        m->partitions = c->partitions;
    }
    /* Alerts on the age must fire, and the last complete point must not expire. */
    if (rc == 0 && point_problem(c)) {
        strbuf_printf(&t->admin.why, "point %lld %s", (long long)c->step, point_problem(c));
        rc = ERR_IO;
    } else if (rc == 0) {
        m->point_ms = c->point.time_ms;
        rc = expire(t);
    }
    m->failures += rc != 0;
    m->failing = rc != 0;
    fflush(stdout);
    return rc;
}

/* Returns only if waiting cannot help. */
static int follow(struct backup_tool *t, int64_t interval_ms)
{
    exit_on_signals();
    for (;;) {
        int64_t began_ms = os_now_mono_ms();
        int rc = run_once(t);
        if (rc == ERR_EXISTS || rc == ERR_INCONSISTENT_CLUSTER_ID ||
            (rc == ERR_INVALID_CONFIG && !t->metrics.runs))
            return rc;
        if (rc) say_as("backup", "%s; trying again", strbuf_cstr(&t->admin.why));
        os_trim_heap();
        os_sleep_ms(rc && !point_problem(&t->copy) ? min_i64(max_i64(interval_ms, 1000), RETRY_MS_MAX)
                                                   : max_i64(began_ms + interval_ms - os_now_mono_ms(), 0));
    }
}

static int back_up(struct backup_tool *t, const struct store_conf *conf)
{
    const struct cli_option *o = t->o;
    int64_t interval_ms = usage_duration_ms(o, "interval", INTERVAL_MS);
    t->copy = (struct copy){.admin = &t->admin,
                            .selection = selection_of(o),
                            .keep_ms = usage_duration_ms(o, "keep", -1),
                            .writer = {.store = t->store, .uploader = &t->uploads.uploader}};
    os_files_private();
    os_share_heap();
    int rc = admin_open(&t->admin, o, usage_required(o, "bootstrap-server"), NULL);
    if (rc == 0) rc = uploads_open(&t->uploads, conf, &t->admin.why);
    if (rc == 0 && cli_given(o, "listen")) rc = listener_start(t);
    if (rc == 0) cli_check_used();
    if (rc == 0) rc = cli_given(o, "follow") ? follow(t, interval_ms) : run_once(t);
    if (rc == 0 && t->copy.overtaken) {
        strbuf_reset(&t->admin.why);
        strbuf_printf(&t->admin.why, "point %lld can be restored, but the backup lacks those records",
                      (long long)t->copy.step);
        rc = ERR_OFFSET_OUT_OF_RANGE;
    }
    if (t->uploads.uploader.finish) copy_fini(&t->copy);
    uploads_close(&t->uploads);
    selection_fini(&t->copy.selection);
    return rc;
}

#define NOT_INSPECTING                                                                                       \
    "verify bootstrap-server command-config topic exclude keep follow no-group sse storage-class"

int backup_main(int argc, char **argv)
{
    struct cli_option o[] = {
        USAGE_VALUE("bootstrap-server", "the cluster to copy: host:port,host:port"),
        USAGE_VALUE("command-config", "a file of client properties"),
        USAGE_VALUE("to", "REQUIRED: the backup: a directory, or s3://BUCKET/PREFIX"),
        USAGE_VALUE("topic", "only the topics that match this regular expression, and _schemas",
                    .repeat = CLI_EACH),
        USAGE_VALUE("exclude", "not the topics that match this regular expression", .repeat = CLI_EACH),
        USAGE_VALUE("keep", "delete what is not needed to restore this much of the past, such as 30d"),
        USAGE_FLAG("follow", "keep running, and add a point at each interval"),
        USAGE_VALUE("interval", "with --follow: the time between points (default: 60s)", .needs = "follow"),
        USAGE_VALUE("listen", "with --follow: serve metrics and probes at HOST:PORT", .needs = "follow"),
        USAGE_FLAG("no-group", "do not commit the copied offsets for a consumer group"),
        USAGE_FLAG("list", "show the points that can be restored", .excludes = NOT_INSPECTING),
        USAGE_FLAG("verify", "read the whole backup against its checksums", .excludes = NOT_INSPECTING),
        REPORT_OPTION,
        STORE_WRITE_OPTIONS,
        {0},
    };
    struct backup_tool t = {.o = o};
    usage_parse(argc, argv,
                "usage: moldau backup --bootstrap-server HOST:PORT --to DIR|s3://BUCKET/PREFIX [OPTION]...\n"
                "       moldau backup --to DIR|s3://BUCKET/PREFIX --list|--verify\n"
                "Copies any Kafka cluster's records, settings, group offsets, ACLs and quotas. A later run "
                "copies only what is new.",
                o, NULL, NULL);
    const struct store_conf conf = store_tool_conf(o, "to", true);
    if (!cli_given(o, "list") && !cli_given(o, "verify")) usage_required(o, "bootstrap-server");
    bool json = report_wanted(cli_value(o, "output"), cli_given(o, "list"));
    int rc = store_open(NULL, &conf, &t.store, &t.admin.why);
    if (rc == 0)
        rc = cli_given(o, "list")     ? points_list(&t, json ? list_report : list_print)
             : cli_given(o, "verify") ? points_verify(&t)
                                      : back_up(&t, &conf);
    if (rc) say_as("backup", "%s", strbuf_cstr(&t.admin.why));
    store_close(t.store);
    admin_close(&t.admin);
    return rc != 0;
}
