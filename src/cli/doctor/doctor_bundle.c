/* moldau doctor --bundle: one JSON file with the findings, and the responses, settings and metrics behind
 * them. It has no records and no secrets. */
#include "doctor/doctor_int.h"
#include "cli/tools.h"
#include "conf/conf.h"
#include "console/secret.h"
#include "copies/state.h"
#include "http/http.h"
#include "os/whole.h"
#include "output/report.h"
#include "base/version.h"

#include <stdio.h>
#include <stdlib.h>

#define METRICS_BYTES_MAX ((size_t)256 << 20)
#define METRICS_WAIT_MS 10000

/* In Kafka's own JSON form. */
static json_t *response_json(const struct kp_message *m, const void *response)
{
    struct strbuf text = {0};
    if (response) kp_print(&text, m->version_max_stable, m->shape, response);
    json_t *out = json_loads(strbuf_cstr(&text), JSON_ALLOW_NUL, NULL);
    strbuf_fini(&text);
    return out ? out : json_null();
}

/* Brokers hide their passwords themselves, but not one within a URL. */
static void setting_add(struct admin *a, json_t *to, struct slice name, struct slice value)
{
    struct arena *arena = &a->c.arena;
    bool secret = !value.p || secret_is_likely(arena_strndup(arena, name.p, name.n),
                                               arena_strndup(arena, value.p, value.n));
    report_set(to, name, report_text(secret ? slice_cstr(SECRET_HIDDEN) : value));
}

static json_t *missing(int32_t broker, const char *why)
{
    fprintf(stderr, "The bundle lacks the metrics of broker %d: %s.\n", broker, why);
    return json_null();
}

static json_t *metrics_fetch(struct admin *a, int32_t broker, struct slice listener)
{
    struct slice bound;
    int32_t port;
    const char *host = caller_node_host(&a->c, broker, &(int){0});
    if (!host || !listener.n || conf_host_port_parse(listener, &bound, &port) || !port)
        return missing(broker, "it names no port in moldau.metrics.listener");
    bool v6 = strchr(host, ':') != NULL;
    struct http_request q = {.url = arena_printf(&a->c.arena, "http://%s%s%s:%d/metrics", v6 ? "[" : "", host,
                                                 v6 ? "]" : "", port),
                             .timeout_ms = METRICS_WAIT_MS,
                             .response_bytes_max = METRICS_BYTES_MAX,
                             .direct = true};
    (void)!http_fetch(&q);
    json_t *out = q.result != HTTP_ANSWERED ? missing(broker, q.why)
                  : q.status != 200 ? missing(broker, arena_printf(&a->c.arena, "status %d", q.status))
                                    : report_lines(strbuf_cstr(&q.response));
    http_request_fini(&q);
    return out;
}

static void broker_add(struct admin *a, const struct exam_broker *b, json_t *brokers)
{
    json_t *settings = b->settings && !b->settings->error_code ? json_object() : json_null();
    struct slice listener = {0};
    for (int32_t i = 0; b->settings && i < b->settings->configs_n; i++) {
        const struct kp_describe_configs_response_resource_result *e = &b->settings->configs[i];
        if (e->config_source != CONF_SOURCE_DEFAULT) setting_add(a, settings, e->name, e->value);
        if (slice_eq_cstr(e->name, "moldau.metrics.listener")) listener = e->value;
    }
    report_add(brokers, "{s:i, s:o, s:o, s:o}", "id", b->id, "settings", settings, "log_dirs",
               response_json(&kp_describe_log_dirs_response_message, b->dirs), "metrics",
               json_is_null(settings) ? missing(b->id, "its settings could not be read")
                                      : metrics_fetch(a, b->id, listener));
}

/* Frees the admin's responses. A topic whose settings cannot be read gets null. */
static json_t *topics_json(struct admin *a, const struct kp_metadata_response *m)
{
    struct arena arena = {0};
    struct kp_backup_point s = {.topics = arena_zalloc(&arena, (size_t)m->topics_n, sizeof *s.topics),
                                .topics_n = m->topics_n};
    json_t *out = json_object();
    for (int32_t i = 0; i < s.topics_n; i++) s.topics[i].name = arena_slice_dup(&arena, m->topics[i].name);
    qsort(s.topics, (size_t)s.topics_n, sizeof *s.topics, state_topic_order);
    if (state_read_settings(a, &s, &arena))
        fprintf(stderr, "The bundle lacks some settings: %s.\n", strbuf_cstr(&a->why));
    for (const struct kp_backup_point_topic *t = s.topics; t < s.topics + s.topics_n; t++) {
        json_t *settings = t->settings_n ? json_object() : json_null();
        for (int32_t i = 0; i < t->settings_n; i++)
            if (!t->settings[i].inherited)
                setting_add(a, settings, t->settings[i].name, t->settings[i].value);
        report_set(out, t->name, settings);
    }
    arena_fini(&arena);
    return out;
}

void doctor_bundle(struct admin *a, const struct exam *x, const struct findings *f, const char *path)
{
    json_t *brokers = json_array();
    for (int32_t i = 0; i < x->brokers_n; i++) broker_add(a, &x->brokers[i], brokers);
    json_t *bundle =
        json_pack("{s:s, s:I, s:o, s:o, s:o, s:o, s:o, s:o}", "tool_version", version_number, "time_ms",
                  (json_int_t)x->asked_ms, "problems", report_lines(strbuf_cstr(&f->text)), "notes",
                  report_lines(strbuf_cstr(&f->notes)), "cluster",
                  response_json(&kp_describe_cluster_response_message, x->cluster), "quorum",
                  response_json(&kp_describe_quorum_response_message, x->quorum), "metadata",
                  response_json(&kp_metadata_response_message, x->meta), "brokers", brokers);
    json_object_set_new(bundle, "topic_settings", topics_json(a, x->meta));
    char *text = json_dumps(bundle, JSON_INDENT(1));
    os_files_private();
    if (!text || os_write_output(path, slice_cstr(text))) cli_die("cannot write %s: %s", path, os_why());
    fprintf(stderr, "Wrote %s. It names hosts, topics, groups and users, but has no records or secrets.\n",
            path);
    free(text);
    json_decref(bundle);
}
