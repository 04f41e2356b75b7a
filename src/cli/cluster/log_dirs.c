/* moldau log-dirs: what kafka-log-dirs.sh of Apache Kafka 4.4 does: the log directories of brokers and what
 * lies in them, as one line of JSON, with the fields and entries in the order in which Java's maps give them.
 */
#include "output/id_set.h"
#include "output/report.h"
#include "cli/tools.h"
#include "base/hash.h"
#include "kp/describe_log_dirs.h"

#include <stdio.h>
#include <stdlib.h>

static void parse_brokers(const char *text, struct id_set *out)
{
    char *list = xstrdup(text), *rest = list;
    for (char *item; (item = strsep(&rest, ",")) != NULL;) {
        int64_t id;
        if (!*item) continue;
        if (!parse_i64(item, &id) || id < INT32_MIN || id > INT32_MAX) {
            fprintf(stderr,
                    "For input string: \"%s\"\njava.lang.NumberFormatException: For input string: \"%s\"\n\n",
                    item, item);
            exit(1);
        }
        id_set_add(out, (int32_t)id);
    }
    free(list);
}

static bool is_asked(const char *topics, struct slice topic)
{
    if (!topics[strspn(topics, ",")]) return true; /* nothing is asked for: everything is */
    for (const char *p = topics; *p;) {
        size_t n = strcspn(p, ",");
        if (n && slice_eq(slice_of(p, n), topic)) return true;
        p += n + (p[n] == ',');
    }
    return false;
}

struct replica {
    struct slice topic;
    const struct kp_describe_log_dirs_response_partition *p;
};

/* Into the order of a HashMap<TopicPartition, …>. */
static void sort_replicas(struct replica *v, int32_t n)
{
    struct topic_part *of = xcalloc((size_t)n + 1, sizeof *of);
    struct replica *out = xcalloc((size_t)n + 1, sizeof *out);
    for (int32_t i = 0; i < n; i++) of[i] = (struct topic_part){v[i].topic, v[i].p->partition_index};
    int32_t *order = java_partition_order(of, n);
    for (int32_t i = 0; i < n; i++) out[i] = v[order[i]];
    if (n) memcpy(v, out, (size_t)n * sizeof *v);
    free(of);
    free(order);
    free(out);
}

static void print_dir(struct strbuf *b, const struct kp_describe_log_dirs_response_result *dir,
                      const char *topics)
{
    size_t all = 0;
    int32_t n = 0, kept = 0;
    char exception[128];
    for (int32_t i = 0; i < dir->topics_n; i++) all += (size_t)dir->topics[i].partitions_n;
    struct replica *v = xcalloc(all + 1, sizeof *v);
    for (int32_t i = 0; i < dir->topics_n && !dir->error_code; i++)
        for (int32_t k = 0; k < dir->topics[i].partitions_n; k++)
            v[n++] = (struct replica){dir->topics[i].name, &dir->topics[i].partitions[k]};
    sort_replicas(v, n);
    for (int32_t i = 0; i < n; i++)
        if (is_asked(topics, v[i].topic)) v[kept++] = v[i];
    sort_replicas(v, kept); /* those that are left are put into another map */
    strbuf_add_cstr(b, "{\"partitions\":[");
    for (int32_t i = 0; i < kept; i++) {
        struct strbuf name;
        strbuf_init(&name);
        strbuf_printf(&name, "%.*s-%d", (int)v[i].topic.n, (const char *)v[i].topic.p,
                      v[i].p->partition_index);
        strbuf_add_cstr(b, i ? ",{\"partition\":" : "{\"partition\":");
        strbuf_add_json(b, strbuf_slice(&name));
        strbuf_printf(b, ",\"size\":%lld,\"offsetLag\":%lld,\"isFuture\":%s}",
                      (long long)v[i].p->partition_size, (long long)v[i].p->offset_lag,
                      v[i].p->is_future_key ? "true" : "false");
        strbuf_fini(&name);
    }
    strbuf_add_cstr(b, "],\"error\":");
    exception_of(dir->error_code, exception);
    if (dir->error_code) strbuf_printf(b, "\"%s\"", exception);
    else strbuf_add_cstr(b, "null");
    strbuf_add_cstr(b, ",\"logDir\":");
    strbuf_add_json(b, dir->log_dir);
    strbuf_add_char(b, '}');
    free(v);
}

static void print_broker(struct strbuf *b, int32_t id, const struct kp_describe_log_dirs_response *r,
                         const char *topics)
{
    int32_t n = r->results_n > 0 ? r->results_n : 0;
    uint32_t *hashes = xcalloc((size_t)n + 1, sizeof *hashes);
    int32_t *order = xcalloc((size_t)n + 1, sizeof *order);
    for (int32_t i = 0; i < n; i++) hashes[i] = (uint32_t)java_string_hash(r->results[i].log_dir);
    java_hash_order(hashes, n, java_map_buckets(n, (uint32_t)n), order);
    strbuf_printf(b, "{\"broker\":%d,\"logDirs\":[", id);
    for (int32_t i = 0; i < n; i++) {
        if (i) strbuf_add_char(b, ',');
        print_dir(b, &r->results[order[i]], topics);
    }
    strbuf_add_cstr(b, "]}");
    free(hashes);
    free(order);
}

static void report_dir(json_t *rows, int32_t broker, const struct kp_describe_log_dirs_response_result *dir,
                       const char *topics)
{
    json_t *parts = json_array();
    for (int32_t i = 0; i < dir->topics_n; i++)
        for (int32_t k = 0; k < dir->topics[i].partitions_n && is_asked(topics, dir->topics[i].name); k++) {
            const struct kp_describe_log_dirs_response_partition *p = &dir->topics[i].partitions[k];
            report_add(parts, "{s:o, s:i, s:o, s:o, s:b}", "topic", report_text(dir->topics[i].name),
                       "partition", p->partition_index, "bytes", report_number(p->partition_size), "lag",
                       report_number(p->offset_lag), "future", p->is_future_key);
        }
    report_add(rows, "{s:i, s:o, s:s?, s:o, s:o, s:o}", "broker", broker, "path", report_text(dir->log_dir),
               "error", dir->error_code ? kafka_error_name(dir->error_code) : NULL, "total_bytes",
               report_number(dir->total_bytes), "usable_bytes", report_number(dir->usable_bytes),
               "partitions", parts);
}

static int describe(struct admin *a, struct id_set *asked, const char *topics, json_t *rows)
{
    struct kp_metadata_response meta;
    struct id_set known = {0}, query = {0}, unknown = {0};
    struct strbuf json;
    strbuf_init(&json);
    int code = 1;
    int rc = caller_metadata(&a->c, NULL, 0, &meta, &a->why);
    if (rc) {
        admin_note_failure(a, rc);
        (void)admin_uncaught(a);
        goto out;
    }
    for (int32_t i = 0; i < meta.brokers_n; i++) id_set_add(&known, meta.brokers[i].node_id);
    for (int32_t i = 0; i < asked->n; i++)
        id_set_add(id_set_has(&known, asked->v[i]) ? &query : &unknown, asked->v[i]);
    for (int32_t i = 0; i < known.n && !asked->n; i++) id_set_add(&query, known.v[i]);
    id_set_sort(&known);
    id_set_sort(&query);
    id_set_sort(&unknown);
    if (unknown.n) {
        fprintf(stderr, "ERROR: The given brokers do not exist from --broker-list: ");
        id_set_print(stderr, &unknown);
        fprintf(stderr, ". Current existent brokers: ");
        id_set_print(stderr, &known);
        fprintf(stderr, "\n");
        goto out;
    }
    if (!rows) printf("Querying brokers for log directories information\n");
    strbuf_add_cstr(&json, "{\"brokers\":[");
    for (int32_t i = 0; i < query.n; i++) {
        struct kp_describe_log_dirs_request req;
        struct kp_describe_log_dirs_response resp;
        kp_describe_log_dirs_request_init(&req);
        req.topics_n = -1;
        strbuf_reset(&a->why);
        rc = caller_call(&a->c, query.v[i], KP_API_DESCRIBE_LOG_DIRS, -1, &req, &resp, &a->why);
        if (rc) admin_note_failure(a, rc);
        else if (resp.error_code) rc = admin_fail_code(a, resp.error_code, (struct slice){0});
        if (rc) {
            (void)admin_uncaught(a);
            goto out;
        }
        for (int32_t k = 0; rows && k < resp.results_n; k++)
            report_dir(rows, query.v[i], &resp.results[k], topics);
        if (rows) continue;
        if (i) strbuf_add_char(&json, ',');
        print_broker(&json, query.v[i], &resp, topics);
    }
    code = 0;
    if (rows) goto out;
    printf("Received log directory information from brokers ");
    id_set_print(stdout, &query);
    printf("\n%s],\"version\":1}\n", strbuf_cstr(&json));
out:
    strbuf_fini(&json);
    free(known.v);
    free(query.v);
    free(unknown.v);
    return code;
}

int log_dirs_main(int argc, char **argv)
{
    struct cli_option o[] = {
        USAGE_VALUE("bootstrap-server", "host:port of a broker"),
        USAGE_VALUE("command-config", "a properties file for the client"),
        USAGE_FLAG("describe", "describe the log directories"),
        USAGE_VALUE("topic-list", "comma-separated topics (default: all)"),
        USAGE_VALUE("broker-list", "comma-separated broker ids (default: all)"),
        REPORT_OPTION,
        {0},
    };
    struct admin a;
    struct id_set asked = {0};
    cli_parse_leniently(argc, argv, "moldau log-dirs: show the contents of the brokers' log directories", o);
    const char *bootstrap = cli_value(o, "bootstrap-server"), *topics = cli_value(o, "topic-list");
    if (!bootstrap) tool_usage_error("Missing required argument \"[bootstrap-server]\"");
    if (!cli_given(o, "describe")) tool_usage_error("Missing required argument \"[describe]\"");
    if (cli_value(o, "broker-list")) parse_brokers(cli_value(o, "broker-list"), &asked);
    json_t *rows = report_begin(cli_value(o, "output"), true);
    int code = admin_open(&a, o, bootstrap, NULL) ? admin_uncaught(&a)
                                                  : describe(&a, &asked, topics ? topics : "", rows);
    report_end(rows, "log_dirs", code);
    admin_close(&a);
    free(asked.v);
    return code;
}
