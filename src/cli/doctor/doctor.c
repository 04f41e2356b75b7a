/* moldau doctor: asks a cluster how it is and says what is wrong, one sentence each, with what helps. Exit
 * code 0: no problem was found. Any Kafka cluster will do; what an older one does not tell is not judged. */
#include "doctor/doctor_int.h"
#include "base/text.h"
#include "output/report.h"
#include "cli/tools.h"
#include "conf/conf.h"
#include "connections/store_tool.h"
#include "os/blocking.h"

#include <stdio.h>
#include <stdlib.h>

#define TEXT(s) (int)(s).n, (const char *)(s).p
/* With one node or the quorum. An election takes a second or two, and a lookup 5 s if a name server is down.
 */
#define PATIENCE_MS 7000
enum { RESOURCE_TOPIC = 2, RESOURCE_BROKER = 4 };

static void *room(struct admin *a, size_t n, size_t size)
{
    return arena_zalloc(&a->c.arena, n, size);
}

static _Noreturn void die(const struct admin *a)
{
    cli_die("The cluster does not respond (%s): check that its brokers are running, and that "
            "--bootstrap-server and --command-config are correct.",
            strbuf_cstr(&a->why));
}

/* Fenced brokers are told since Kafka 4.0. */
static const struct kp_describe_cluster_response *cluster_of(struct admin *a)
{
    struct kp_describe_cluster_response *r = room(a, 1, sizeof *r);
    int rc = admin_cluster(a, true, r);
    if (rc == ERR_UNSUPPORTED_VERSION || (rc == 0 && a->c.version < 2)) rc = admin_cluster(a, false, r);
    if (rc) die(a);
    return r;
}

static const struct kp_metadata_response *topics_of(struct admin *a)
{
    struct kp_metadata_response *r = room(a, 1, sizeof *r);
    strbuf_reset(&a->why);
    if (caller_metadata(&a->c, NULL, -1, r, &a->why)) die(a);
    return r;
}

static int32_t min_isr_in(const struct kp_describe_configs_response_result *r)
{
    int64_t v;
    char text[16];
    for (int32_t i = 0; i < r->configs_n; i++) {
        if (!slice_eq_cstr(r->configs[i].name, "min.insync.replicas") || r->configs[i].value.n >= sizeof text)
            continue;
        snprintf(text, sizeof text, "%.*s", TEXT(r->configs[i].value));
        if (parse_i64(text, &v) && v > 0 && v <= INT32_MAX) return (int32_t)v;
    }
    return 0;
}

/* Asking for all settings of all topics would make a response of several kilobytes a topic. */
static struct slice *topic_keys(struct admin *a, int32_t *n)
{
    static const char *const always[] = {"min.insync.replicas",
                                         "leader.replication.throttled.replicas",
                                         "follower.replication.throttled.replicas",
                                         "remote.storage.enable",
                                         "retention.ms",
                                         "retention.bytes"};
    struct slice *keys = room(a, NELEMS(always), sizeof *keys);
    for (*n = 0; *n < (int32_t)NELEMS(always); ++*n) keys[*n] = slice_cstr(always[*n]);
    return keys;
}

static void ask_topic_settings(struct admin *a, struct exam *x, struct findings *f)
{
    const struct kp_metadata_response *m = x->meta;
    struct kp_describe_configs_request q = {.resources_n = m->topics_n};
    struct kp_describe_configs_response r;
    int32_t keys_n, *min_isr = room(a, (size_t)m->topics_n, sizeof *min_isr);
    struct slice *keys = topic_keys(a, &keys_n);
    x->min_isr = min_isr;
    q.resources = room(a, (size_t)m->topics_n, sizeof *q.resources);
    for (int32_t i = 0; i < m->topics_n; i++)
        q.resources[i] =
            (struct kp_describe_configs_request_resource){RESOURCE_TOPIC, m->topics[i].name, keys, keys_n};
    if (!m->topics_n || findings_described_configs(f, EXAM_TOPIC_SETTINGS,
                                                   admin_call(a, KP_API_DESCRIBE_CONFIGS, -1, &q, &r)))
        return;
    x->topic_settings = r.results, x->topic_settings_n = r.results_n;
    for (int32_t i = 0; i < r.results_n; i++)
        for (int32_t k = 0; k < m->topics_n; k++) {
            int32_t t = (i + k) % m->topics_n; /* results usually come in the order of the request */
            if (!slice_eq(m->topics[t].name, r.results[i].resource_name)) continue;
            findings_described_configs(f, EXAM_TOPIC_SETTINGS, err_of_kafka(r.results[i].error_code));
            min_isr[t] = min_isr_in(&r.results[i]);
            break;
        }
}

static int16_t moves_code(const void *resp)
{
    return ((const struct kp_list_partition_reassignments_response *)resp)->error_code;
}

/* What only the controller tells. Without a leader the answer does not come; a refusal is no answer either.
 */
static void ask_controller(struct admin *a, struct exam *x, struct findings *f)
{
    struct kp_list_partition_reassignments_request q;
    struct kp_list_partition_reassignments_response *moves = room(a, 1, sizeof *moves);
    struct kp_describe_quorum_response *quorum = room(a, 1, sizeof *quorum);
    x->asked_ms = os_now_wall_ms();
    int rc = findings_described(f, EXAM_QUORUM, admin_quorum(a, quorum));
    x->answered_ms = os_now_wall_ms();
    x->has_quorum = rc == 0 || rc == ERR_REQUEST_TIMED_OUT || rc == -1000 - KERR_NOT_LEADER_OR_FOLLOWER;
    if (rc == 0) x->quorum = quorum;
    kp_list_partition_reassignments_request_init(&q);
    q.topics_n = -1;
    if (rc) return;
    rc = admin_decide(a, KP_API_LIST_PARTITION_REASSIGNMENTS, &q, moves, moves_code);
    if (!findings_described(f, EXAM_REASSIGNMENTS, rc ? rc : err_of_kafka(moves->error_code)))
        x->moves = moves;
}

static void ask_broker(struct admin *a, struct exam_broker *b, struct findings *f)
{
    struct kp_describe_log_dirs_request q;
    struct kp_describe_log_dirs_response *dirs = room(a, 1, sizeof *dirs);
    strbuf_reset(&a->why);
    int rc = caller_api_versions(&a->c, b->id, &b->versions, &a->why);
    kp_describe_log_dirs_request_init(&q);
    q.topics_n = 0; /* only the directories themselves */
    q.with_warnings = q.with_tiers = true;
    bool greets = rc == 0;
    if (greets) rc = caller_call(&a->c, b->id, KP_API_DESCRIBE_LOG_DIRS, -1, &q, dirs, &a->why);
    /* A broker at its connection limit hangs up only when it sees that the caller is no node. */
    if (!greets || rc == ERR_EOF) {
        b->silent = arena_strndup(&a->c.arena, strbuf_cstr(&a->why), a->why.n);
        b->versions = NULL;
        f->failed[EXAM_DISKS] = f->failed[EXAM_BROKER_SETTINGS] = true;
        return;
    }
    /* Before version 3, an empty response stands for a missing right. */
    if (rc == 0 && a->c.version < 3 && !dirs->results_n) rc = ERR_CLUSTER_AUTHORIZATION_FAILED;
    if (findings_described(f, EXAM_DISKS, rc ? rc : err_of_kafka(dirs->error_code)) == 0) b->dirs = dirs;
    struct kp_describe_configs_request_resource self = {
        RESOURCE_BROKER, slice_cstr(arena_printf(&a->c.arena, "%d", b->id)), NULL, -1};
    const struct kp_describe_configs_request all = {
        .resources = &self, .resources_n = 1, .include_synonyms = true};
    struct kp_describe_configs_response settings;
    rc = caller_call(&a->c, b->id, KP_API_DESCRIBE_CONFIGS, -1, &all, &settings, &a->why);
    if (rc == 0 && settings.results_n == 1) b->settings = settings.results;
    findings_described_configs(f, EXAM_BROKER_SETTINGS,
                               b->settings ? err_of_kafka(b->settings->error_code) : rc);
}

static void examine(struct admin *a, struct exam *x, struct findings *f)
{
    x->cluster = cluster_of(a);
    x->lists_fenced = a->c.version >= 2;
    int32_t timeout_ms = a->timeout_ms, patience_ms = timeout_ms < PATIENCE_MS ? timeout_ms : PATIENCE_MS;
    a->c.timeout_ms = a->timeout_ms = patience_ms;
    ask_controller(a, x, f); /* first, or a move that ends meanwhile would look like a lagging replica */
    a->c.timeout_ms = a->timeout_ms = timeout_ms;
    x->meta = topics_of(a);
    ask_topic_settings(a, x, f);
    a->c.timeout_ms = a->timeout_ms = patience_ms;
    struct exam_broker *b = room(a, (size_t)x->cluster->brokers_n, sizeof *b);
    for (int32_t i = 0; i < x->cluster->brokers_n; i++) {
        if (x->cluster->brokers[i].is_fenced) continue;
        b[x->brokers_n].id = x->cluster->brokers[i].broker_id;
        ask_broker(a, &b[x->brokers_n++], f);
    }
    x->brokers = b;
}

/* A pipe or descriptor cannot be read a second time, so it is left out. */
static const char *address_to_type(struct admin *a, const struct cli_option *o)
{
    struct strbuf b = {0};
    const char *file = cli_value(o, "command-config");
    text_add_shell_word(&b, slice_cstr(cli_bootstrap(o)));
    if (file && strncmp(file, "/dev/fd/", 8) != 0 && strcmp(file, "/dev/stdin") != 0) {
        strbuf_add_cstr(&b, " --command-config");
        text_add_shell_word(&b, slice_cstr(file));
    }
    const char *text = arena_strndup(&a->c.arena, b.s + 1, b.n - 1);
    strbuf_fini(&b);
    return text;
}

static void print_notes(const char *notes)
{
    for (size_t n; *notes; notes += n + 1) {
        n = strcspn(notes, "\n");
        printf("Note: %.*s\n", (int)n, notes);
    }
}

static json_t *backups_report(const struct exam_backup *v, int32_t n)
{
    json_t *rows = n < 0 ? json_null() : json_array();
    for (int32_t i = 0; i < n; i++)
        report_add(rows, "{s:o, s:o, s:o, s:o, s:s?}", "group", report_text(v[i].group), "location",
                   report_text(slice_cstr(v[i].location)), "time_ms", report_number(v[i].time_ms), "age_ms",
                   report_number(v[i].age_ms), "state", v[i].state);
    return rows;
}

static void backups_print(const struct exam_backup *v, int32_t n)
{
    for (int32_t i = 0; i < n; i++) {
        struct strbuf age = {0};
        doctor_duration_add(&age, v[i].age_ms);
        printf("The backup in %s is %s%s old.\n", v[i].location, v[i].age_ms < 60000 ? "less than " : "",
               age.s);
        strbuf_fini(&age);
    }
}

static json_t *refusals_report(const struct findings *f)
{
    json_t *rows = json_array();
    for (enum exam_check check = 0; check < EXAM_CHECKS_N; check++)
        for (enum exam_right right = 0; right < EXAM_RIGHTS_N; right++)
            if (f->lacks[check][right])
                report_add(rows, "{s:s, s:s}", "check", doctor_check_name(check), "needs",
                           doctor_right_name(right));
    return rows;
}

/* A login that sees no topics does not know that there are none. */
static json_t *visible_count_report(const struct findings *f, int64_t n)
{
    return !n && findings_incomplete(f, EXAM_PARTITIONS) ? json_null() : report_number(n);
}

/* Returns NULL without --tiers. */
static struct store *store_of(const struct cli_option *o)
{
    const struct store_conf conf = {
        .url = cli_value(o, "tiers"), .dots = true, .endpoint = cli_value(o, "endpoint-url")};
    struct store *store = NULL;
    struct strbuf why = {0};
    if (conf.url && store_open(NULL, &conf, &store, &why)) cli_die("%s", why.s);
    return store;
}

int doctor_main(int argc, char **argv)
{
    struct cli_option o[] = {
        USAGE_VALUE("bootstrap-server", "comma-separated broker addresses, as host:port"),
        USAGE_VALUE("command-config", "a properties file for the client"),
        USAGE_VALUE("tiers", "also look for missing and orphaned objects in this store of tiered storage"),
        STORE_READ_OPTIONS(.needs = "tiers"),
        REPORT_OPTION,
        USAGE_VALUE("bundle", "also write the findings, settings and metrics to this file, for a bug report"),
        USAGE_VALUE("metrics-file", "also write the number of problems to this file, for Prometheus"),
        {0},
    };
    struct admin a;
    struct exam x = {0};
    struct findings f = {0};
    struct exam_backup *backups = NULL;
    int64_t partitions = 0;
    cli_parse(argc, argv, "moldau doctor: diagnose a cluster and suggest fixes", o, NULL, NULL);
    const char *bootstrap = cli_bootstrap(o);
    bool json = report_wanted(cli_value(o, "output"), true);
    struct store *store = store_of(o);
    if (admin_open(&a, o, bootstrap, NULL)) die(&a);
    x.bootstrap = address_to_type(&a, o);
    examine(&a, &x, &f);
    strbuf_init(&f.text);
    doctor_judge(&x, &f);
    doctor_replicas(&x, &f);
    doctor_settings(&x, &f);
    doctor_authorizers(&x, &f);
    doctor_builds(&x, &f);
    doctor_groups(&a, &x, &f);
    doctor_mirrors(&a, &x, &f);
    int32_t locked_n = doctor_restores(&a, &x, &f);
    doctor_tiers(&a, &x, &f);
    if (store) doctor_store(&a, &x, store, &f);
    else f.failed[EXAM_TIER_OBJECTS] = true;
    store_close(store);
    for (int32_t i = 0; i < x.meta->topics_n; i++) partitions += x.meta->topics[i].partitions_n;
    int32_t backups_n = doctor_backups(&a, &x, &f, &backups);
    doctor_rights(&a, &x, &f);
    if (!backups_n && findings_incomplete(&f, EXAM_BACKUPS)) backups_n = -1;
    if (json)
        report_print("{s:o, s:i, s:o, s:o, s:o, s:o, s:o, s:o}", "cluster_id",
                     report_text(x.cluster->cluster_id), "broker_count", x.brokers_n, "topic_count",
                     visible_count_report(&f, x.meta->topics_n), "partition_count",
                     visible_count_report(&f, partitions), "problems", report_lines(strbuf_cstr(&f.text)),
                     "notes", report_lines(strbuf_cstr(&f.notes)), "backups",
                     backups_report(backups, backups_n), "unexamined", refusals_report(&f));
    else if (findings_count(&f)) printf("%s", strbuf_cstr(&f.text));
    else if (findings_refused_count(&f))
        printf(
            "No problem was found in cluster %.*s, but this login lacks the rights for %d of the checks.\n",
            TEXT(x.cluster->cluster_id), findings_refused_count(&f));
    else if (locked_n)
        printf("No problem was found in cluster %.*s, but a restore has not finished.\n",
               TEXT(x.cluster->cluster_id));
    else
        printf("All is well with cluster %.*s: brokers %d, topics %d, partitions %lld.\n",
               TEXT(x.cluster->cluster_id), x.brokers_n, x.meta->topics_n, (long long)partitions);
    if (!json) backups_print(backups, backups_n);
    if (!json) print_notes(strbuf_cstr(&f.notes));
    if (cli_given(o, "metrics-file")) doctor_metrics(&x, &f, cli_value(o, "metrics-file"));
    if (cli_given(o, "bundle")) doctor_bundle(&a, &x, &f, cli_value(o, "bundle"));
    strbuf_fini(&f.notes);
    strbuf_fini(&f.text);
    admin_close(&a);
    return findings_count(&f) > 0;
}
