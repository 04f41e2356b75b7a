/* The worker: checks all settings, then runs the connectors until a signal arrives or one of them fails. */
#include "connect/connect_int.h"
#include "base/text.h"
#include "cli/tools.h"
#include "options/values.h"
#include "rk/close.h"

#include <stdlib.h>
#include <sys/stat.h>

#define SETTINGS_BYTES_MAX (16 << 20)
#define USE_APACHE "run Apache Kafka's Connect against the broker instead (docs/CONNECT.md)."

void connector_fail(struct connector *c, const char *fmt, ...)
{
    if (c->failed) return;
    struct strbuf why = {0};
    va_list ap;
    va_start(ap, fmt);
    strbuf_vprintf(&why, fmt, ap);
    va_end(ap);
    rk_say("ERROR", "[%s] %s", c->name, strbuf_cstr(&why));
    strbuf_fini(&why);
    c->failed = true;
    *c->stopping = true;
}

/* ---- settings ---- */
static const char *setting(const struct properties *p, const char *name)
{
    const char *value = properties_get(p, name);
    return value && *value ? value : NULL;
}

static const char *setting_required(const struct properties *p, const char *path, const char *name)
{
    const char *value = setting(p, name);
    if (!value) cli_die("%s: the setting %s is required.", path, name);
    return value;
}

/* A connector file may be the body of a request to Connect's REST API: the settings, or a name and a config.
 * Returns false if the file is not a JSON object. */
static bool settings_from_json(struct properties *p, const char *path)
{
    struct strbuf file = {0}, text = {0}, undecoded = {0};
    struct stat st;
    json_error_t error;
    bool object = stat(path, &st) == 0 && S_ISREG(st.st_mode) && /* a pipe can be read only once */
                  os_read_file(NULL, path, SETTINGS_BYTES_MAX, &file) == 0;
    int rc = object ? text_decode_file(strbuf_slice(&file), &text, &undecoded) : 0;
    object = text.n && text.s[strspn(text.s, " \t\r\n")] == '{';
    if (object && rc) cli_die("%s, %s.", path, undecoded.s);
    strbuf_fini(&file);
    strbuf_fini(&undecoded);
    json_t *root = object ? json_loadb(text.s, text.n, 0, &error) : NULL, *value;
    strbuf_fini(&text);
    if (!object) return false;
    if (!root) cli_die("%s:%d: the file is not valid JSON.", path, error.line);
    json_t *config = json_is_object(json_object_get(root, "config")) ? json_object_get(root, "config") : root;
    const char *name, *state = json_string_value(json_object_get(root, "initial_state"));
    if (state && strcasecmp(state, "RUNNING") != 0)
        cli_die("%s: initial_state must be RUNNING, since this worker cannot resume a connector.", path);
    if (config != root && json_object_get(root, "name"))
        json_object_set(config, "name", json_object_get(root, "name"));
    json_object_foreach(config, name, value)
    {
        if (json_is_object(value) || json_is_array(value)) cli_die("%s: %s must be a string.", path, name);
        char *scalar = json_dumps(value, JSON_ENCODE_ANY);
        if (scalar && !json_is_null(value))
            properties_set(p, name, json_is_string(value) ? json_string_value(value) : scalar);
        free(scalar);
    }
    json_decref(root);
    properties_trim(p);
    return true;
}

static void settings_read(struct properties *p, const char *path)
{
    static const char *const unsupported[] = {"transforms", "errors.deadletterqueue.topic.name",
                                              "topic.creation.default.partitions"};
    struct strbuf why = {0};
    if (!settings_from_json(p, path) && properties_file(p, path, &why)) cli_die("%s", strbuf_cstr(&why));
    for (size_t i = 0; i < NELEMS(unsupported); i++)
        if (setting(p, unsupported[i])) cli_die("%s: %s is not supported; " USE_APACHE, path, unsupported[i]);
    strbuf_fini(&why);
}

/* Connect accepts a class with or without its package, and with or without its suffix. */
static bool is_class(const char *text, const char *package, const char *name, const char *suffix)
{
    if (strncmp(text, package, strlen(package)) == 0) text += strlen(package);
    size_t n = strlen(name);
    return strncmp(text, name, n) == 0 && (!text[n] || strcmp(text + n, suffix) == 0);
}

static void connector_read(struct connector *c, const char *path, const struct properties *worker)
{
    const struct properties *p = &c->settings;
    struct strbuf why = {0};
    settings_read(&c->settings, path);
    if (properties_resolve(&c->settings, worker, &why)) cli_die("%s: %s", path, strbuf_cstr(&why));
    c->name = setting_required(p, path, "name");
    c->file = setting(p, "file");
    const char *class = setting_required(p, path, "connector.class"),
               *tolerance = setting(p, "errors.tolerance");
    c->is_source = is_class(class, "org.apache.kafka.connect.file.", "FileStreamSource", "Connector");
    if (c->is_source) setting_required(p, path, "topic");
    else if (!is_class(class, "org.apache.kafka.connect.file.", "FileStreamSink", "Connector"))
        cli_die("%s: only FileStreamSource and FileStreamSink are built in; for %s, " USE_APACHE, path,
                class);
    else if (!setting(p, "topics") == !setting(p, "topics.regex"))
        cli_die("%s: exactly one of topics and topics.regex is required.", path);
    const char *regex = c->is_source ? NULL : setting(p, "topics.regex");
    if (regex && !(c->pattern = pattern_of_setting(regex, PATTERN_JAVA, 0, &why)))
        cli_die("%s: topics.regex: %s", path, strbuf_cstr(&why));
    c->skips_errors = tolerance && strcmp(tolerance, "all") == 0;
    if (tolerance && !c->skips_errors && strcmp(tolerance, "none") != 0)
        cli_die("%s: errors.tolerance must be none or all.", path);

    if (!setting(p, "value.converter")) p = worker;
    class = setting_required(p, path, "value.converter");
    if (is_class(class, "org.apache.kafka.connect.storage.", "String", "Converter"))
        c->converter = CONVERT_STRING;
    else if (is_class(class, "org.apache.kafka.connect.json.", "Json", "Converter"))
        c->converter =
            properties_flag(p, "value.converter.schemas.enable", true) ? CONVERT_JSON_SCHEMA : CONVERT_JSON;
    else cli_die("%s: only JsonConverter and StringConverter are built in; for %s, " USE_APACHE, path, class);
}

/* ---- clients ---- */
static void copy_prefixed(struct properties *to, const struct properties *from, const char *prefix)
{
    size_t n = strlen(prefix);
    for (int i = 0; i < from->n; i++)
        if (strncmp(from->names[i], prefix, n) == 0) properties_set(to, from->names[i] + n, from->values[i]);
}

static void producer_settings(struct properties *p, const struct connector *c,
                              const struct properties *worker)
{
    properties_set(p, "acks", "all");
    properties_set(p, "max.in.flight.requests.per.connection", "1");
    properties_set(p, "delivery.timeout.ms", "2147483647");
    copy_prefixed(p, worker, "producer.");
    copy_prefixed(p, &c->settings, "producer.override.");
}

static void consumer_settings(struct properties *p, const struct connector *c,
                              const struct properties *worker)
{
    struct strbuf group = {0};
    strbuf_printf(&group, "connect-%s", c->name);
    properties_set(p, "group.id", group.s);
    strbuf_fini(&group);
    properties_set(p, "auto.offset.reset", "earliest");
    properties_set(p, "allow.auto.create.topics",
                   properties_get(&c->settings, "topics.regex") ? "false" : "true");
    properties_set(p, "session.timeout.ms", "10000"); /* a restart after a crash waits this long */
    copy_prefixed(p, worker, "consumer.");
    copy_prefixed(p, &c->settings, "consumer.override.");
    properties_set(p, "enable.auto.commit", "false");
    properties_set(p, "enable.auto.offset.store", "false");
}

static void connector_delivered_cb(rd_kafka_t *rk, const rd_kafka_message_t *m, void *c)
{
    (void)rk;
    if (m->err)
        connector_fail(c, "Cannot send a line to %s: %s", rd_kafka_topic_name(m->rkt),
                       rd_kafka_err2str(m->err));
}

static void connector_error_cb(rd_kafka_t *rk, int err, const char *reason, void *arg)
{
    (void)rk;
    struct connector *c = arg;
    err = rk_error_code(err, reason);
    if (err == RD_KAFKA_RESP_ERR__FATAL || err == RD_KAFKA_RESP_ERR__AUTHENTICATION)
        connector_fail(c, "%s", reason);
    else if (err != RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN) rk_say("WARN", "[%s] %s", c->name, reason);
}

static void connector_connect(struct connector *c, const struct properties *worker, const char *servers,
                              struct skips *skips)
{
    struct properties p = {0};
    struct strbuf why = {0};
    rd_kafka_conf_t *conf;
    char error[512];
    properties_set(&p, "bootstrap.servers", servers);
    properties_set(&p, "log_level", "2");
    if (c->is_source) producer_settings(&p, c, worker);
    else consumer_settings(&p, c, worker);
    properties_inherit_file(&p, &c->settings);
    properties_inherit_file(&p, worker);
    rk_plain_values(&p);
    if (!c->is_source) c->tracker = tracking_new(&p, skips);
    if (rk_tool_conf(&p, c->is_source, &conf, &why)) cli_die("%s: %s", c->name, strbuf_cstr(&why));
    rd_kafka_conf_set_opaque(conf, c);
    rd_kafka_conf_set_error_cb(conf, connector_error_cb);
    if (c->is_source) rd_kafka_conf_set_dr_msg_cb(conf, connector_delivered_cb);
    else rd_kafka_conf_set_rebalance_cb(conf, file_sink_rebalance_cb);
    if (!c->is_source) c->conf = rd_kafka_conf_dup(conf);
    c->rk = rk_client_new(c->is_source ? RD_KAFKA_PRODUCER : RD_KAFKA_CONSUMER, conf, error, sizeof error);
    if (!c->rk) cli_die("%s: %s", c->name, error);
    properties_free(&p);
    strbuf_fini(&why);
}

static int connectors_run(struct connector *all, int n)
{
    atomic_bool stopping = false;
    bool failed = false;
    rk_catch_signals();
    for (struct connector *c = all; c < all + n; c++) {
        rk_say("INFO", "Created connector %s", c->name);
        c->stopping = &stopping;
        c->thread = os_thread_start(c->is_source ? file_source_run : file_sink_run, c);
    }
    rk_say("INFO", "Kafka Connect started");
    while (!rk_signal && !stopping) os_sleep_ms(CONNECT_POLL_MS);
    stopping = true;
    for (struct connector *c = all; c < all + n; c++) {
        os_thread_join(c->thread);
        failed |= c->failed;
        tracker_free(c->tracker);
        rk_client_free(c->rk);
        if (c->conf) rd_kafka_conf_destroy(c->conf);
        pattern_free(c->pattern);
        properties_free(&c->settings);
        c->stopping = NULL;
    }
    rk_say("INFO", "Kafka Connect stopped");
    return failed ? 1 : 0;
}

static void metrics_start(struct tracking_page *page, const struct properties *worker, struct skips *skips)
{
    const char *name = "moldau.metrics.port", *text = setting(worker, name);
    int64_t port;
    if (!text) return;
    if (!parse_i64(text, &port) || port < 0 || port > UINT16_MAX)
        cli_die("%s must be a whole number from 0 to 65535, not '%s'", name, text);
    tracking_page_start(page, name, (uint16_t)port, tracking_answer, skips);
}

/* The archive's script names the directory for its sample, so that the place of the start does not matter. */
static const char *offsets_path(const struct properties *worker, const char *file, struct strbuf *path)
{
    const char *name = setting_required(worker, file, "offset.storage.file.filename");
    const char *dir = getenv("MOLDAU_CONNECT_OFFSETS_DIR");
    if (!dir || !*dir || *name == '/') return name;
    strbuf_printf(path, "%s/%s", dir, name);
    return path->s;
}

int connect_standalone_main(int argc, char **argv)
{
    struct cli_option options[] = {{0}};
    struct properties worker = {0};
    struct connect_offsets offsets = {0};
    struct skips skips = {0};
    struct tracking_page page = {0};
    struct strbuf path = {0};
    char **files;
    int files_n;
    cli_parse(argc, argv,
              "moldau connect-standalone WORKER.properties CONNECTOR.properties...\n"
              "Copies lines from files to topics and back, as Kafka Connect's file connectors do.",
              options, &files, &files_n);
    if (files_n < 2) tool_usage_error("A worker file and at least one connector file are required");
    settings_read(&worker, files[0]);
    const char *servers = setting_required(&worker, files[0], "bootstrap.servers");
    if (setting(&worker, "listeners")) rk_say("WARN", "listeners is ignored: this worker has no REST API");
    int n = files_n - 1;
    struct connector *all = xcalloc((size_t)n, sizeof *all);
    for (int i = 0; i < n; i++) {
        connector_read(&all[i], files[i + 1], &worker);
        for (int k = 0; k < i; k++)
            if (strcmp(all[k].name, all[i].name) == 0) cli_die("Two connectors are named %s.", all[i].name);
        if (all[i].is_source && all[i].file && !offsets.path)
            connect_offsets_init(&offsets, offsets_path(&worker, files[0], &path));
        all[i].offsets = &offsets;
    }
    metrics_start(&page, &worker, &skips);
    for (int i = 0; i < n; i++) connector_connect(&all[i], &worker, servers, &skips);
    int code = connectors_run(all, n);
    tracking_page_stop(&page);
    if (offsets.path) connect_offsets_fini(&offsets);
    strbuf_fini(&path);
    properties_free(&worker);
    free(all);
    free(files);
    return code;
}
