/* The connectors of a Kafka Connect cluster, through a worker's REST API. That API tells secrets to anybody,
 * so settings, errors and commands leave this file only after they have been removed. */
#include "console/secret.h"
#include "console/upstream.h"

#define TRACE_BYTES_MAX 20000

struct connector {
    struct ask *ask;
    const char *name, *path;
    json_t *config;
    json_t *definitions; /* of its plugin's settings; NULL: unknown */
};

static json_t *worker_call(struct ask *a, const char *method, const char *path, const json_t *body)
{
    bool has_body = body || strcmp(method, "GET") != 0;
    struct http_request q = {.method = method,
                             .body = slice_cstr(body       ? upstream_json(a, body)
                                                : has_body ? ""
                                                           : NULL)};
    http_header_add(&q, "Content-Type", slice_cstr("application/json"));
    http_header_add(&q, "Accept", slice_cstr("application/json"));
    return upstream_call(a, "the Connect worker", a->cluster->setup->connect, path, &q);
}

static const char *text_in(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));
    return text ? text : "";
}

static const char *connector_path(struct ask *a)
{
    return arena_printf(&a->arena, "/connectors/%s", upstream_segment(a, ask_required(a, "connector")));
}

/* ---- secrets ---- */
static void connector_open(struct connector *c, struct ask *a)
{
    *c = (struct connector){.ask = a, .name = ask_required(a, "connector"), .path = connector_path(a)};
    c->config = worker_call(a, "GET", arena_printf(&a->arena, "%s/config", c->path), NULL);
    if (!json_is_object(c->config)) ask_fail(a, 502, "the Connect worker did not send the settings");
    if (a->status) return;
    const char *plugin = upstream_segment(a, text_in(c->config, "connector.class"));
    c->definitions =
        worker_call(a, "GET", arena_printf(&a->arena, "/connector-plugins/%s/config", plugin), NULL);
    a->status = 0; /* workers before Kafka 3.2 do not describe plugins */
}

static void connector_close(struct connector *c)
{
    json_decref(c->config);
    json_decref(c->definitions);
}

static const json_t *definition_of(const struct connector *c, const char *name)
{
    for (size_t i = 0; i < json_array_size(c->definitions); i++)
        if (strcmp(text_in(json_array_get(c->definitions, i), "name"), name) == 0)
            return json_array_get(c->definitions, i);
    return NULL;
}

/* Without the plugin's description, any setting but Connect's own may be a secret. */
static bool is_secret(const struct connector *c, const char *name, const char *value)
{
    static const char *const harmless[] = {"name",   "connector.class", "tasks.max",     "topic",
                                           "topics", "topics.regex",    "key.converter", "value.converter"};
    for (size_t i = 0; i < NELEMS(harmless); i++)
        if (strcmp(name, harmless[i]) == 0) return false;
    return !json_is_array(c->definitions) ||
           strcmp(text_in(definition_of(c, name), "type"), "PASSWORD") == 0 || secret_is_likely(name, value);
}

static int longest_first(const void *a, const void *b)
{
    size_t x = strlen(*(const char *const *)a), y = strlen(*(const char *const *)b);
    return (x < y) - (x > y);
}

/* One secret may contain another, and would no longer be found once that is hidden. */
static void secrets_scrub(const struct connector *c, json_t *config, struct strbuf *text)
{
    const char *name, **secrets = xcalloc(json_object_size(config) + 1, sizeof *secrets);
    size_t n = 0;
    json_t *value;
    json_object_foreach(config, name, value)
    {
        if (json_is_string(value) && is_secret(c, name, json_string_value(value)))
            secrets[n++] = json_string_value(value);
    }
    qsort(secrets, n, sizeof *secrets, longest_first);
    for (size_t i = 0; i < n; i++) secret_scrub(text, secrets[i]);
    free(secrets);
}

/* ---- descriptions ---- */
/* c is NULL in the list, which has no errors. */
static json_t *state_json(const struct connector *c, const json_t *from)
{
    json_t *state = json_pack("{s:O*, s:s, s:s}", "id", json_object_get(from, "id"), "state",
                              text_in(from, "state"), "worker", text_in(from, "worker_id"));
    struct strbuf trace = {0};
    if (!c || !*text_in(from, "trace")) return state;
    const struct ask *a = c->ask;
    if (person_is_masked(&a->person, a->console->setup, a->cluster->setup))
        strbuf_add_cstr(&trace, "The error may quote what a mask hides, so it needs unmasked = true.");
    else {
        strbuf_add(&trace, text_in(from, "trace"), json_string_length(json_object_get(from, "trace")));
        for (size_t i = 0; i < trace.n; i++) /* it may quote a record */
            if (!trace.s[i]) trace.s[i] = '?';
        secrets_scrub(c, c->config, &trace);
    }
    json_object_set_new(state, "trace", json_of_text(slice_of(trace.s, min_size(trace.n, TRACE_BYTES_MAX))));
    strbuf_fini(&trace);
    return state;
}

static json_t *status_json(const struct connector *c, const char *name, const json_t *status)
{
    const json_t *given = json_object_get(status, "tasks");
    json_t *tasks = json_array();
    for (size_t i = 0; i < json_array_size(given); i++)
        json_array_append_new(tasks, state_json(c, json_array_get(given, i)));
    return json_pack("{s:s, s:s, s:o, s:o}", "name", name, "type", text_in(status, "type"), "connector",
                     state_json(c, json_object_get(status, "connector")), "tasks", tasks);
}

static void connectors_read(struct ask *a)
{
    json_t *all = worker_call(a, "GET", "/connectors?expand=status", NULL), *rows = json_array(), *one;
    const char *name;
    if (!json_is_object(all)) ask_fail(a, 502, "the Connect worker did not send its connectors' states");
    json_object_foreach(all, name, one)
    {
        json_array_append_new(rows, status_json(NULL, name, json_object_get(one, "status")));
    }
    ask_put(a, "{s:o}", "connectors", rows);
    json_decref(all);
}

static void connector_read(struct ask *a)
{
    struct connector c;
    connector_open(&c, a);
    json_t *status = worker_call(a, "GET", arena_printf(&a->arena, "%s/status", c.path), NULL),
           *settings = json_array(), *value;
    const char *name;
    json_object_foreach(c.config, name, value)
    {
        bool hidden = is_secret(&c, name, text_in(c.config, name));
        json_array_append_new(settings, json_pack("{s:s, s:s?, s:b, s:s}", "name", name, "value",
                                                  hidden ? NULL : json_string_value(value), "hidden", hidden,
                                                  "doc", text_in(definition_of(&c, name), "documentation")));
    }
    ask_put(a, "{s:o, s:o, s:b}", "status", status_json(&c, c.name, status), "settings", settings,
            "described", json_is_array(c.definitions));
    json_decref(status);
    connector_close(&c);
}

/* ---- changes ---- */
static void connector_order(struct ask *a, const char *method, const char *ending)
{
    const char *path = arena_printf(&a->arena, "%s%s", connector_path(a), ending);
    if (!audit_change(a, upstream_curl(a, method, a->cluster->setup->connect, path, NULL))) return;
    struct connector c;
    connector_open(&c, a);
    json_decref(worker_call(a, method, path, NULL));
    if (a->status && c.config) secrets_scrub(&c, c.config, &a->why);
    audit_changed(a, c.name);
    connector_close(&c);
}

static void connector_pause(struct ask *a)
{
    connector_order(a, "PUT", "/pause");
}

static void connector_resume(struct ask *a)
{
    connector_order(a, "PUT", "/resume");
}

static void connector_restart(struct ask *a)
{
    long long task = ask_number(a, "task", -1, 0, INT32_MAX);
    connector_order(a, "POST",
                    task < 0 ? "/restart?includeTasks=true"
                             : arena_printf(&a->arena, "/tasks/%lld/restart", task));
}

/* The API takes only whole configurations, so the command changes one member of the present one. */
static const char *setting_command(const struct connector *c, const char *name, const char *value)
{
    struct ask *a = c->ask;
    const char *url = a->cluster->setup->connect, *path = arena_printf(&a->arena, "%s/config", c->path),
               *change = !value ? " 'del(.[$name])'"
                         : is_secret(c, name, value)
                             ? " '.[$name] = env.SECRET'"
                             : arena_printf(&a->arena, " --arg value%s '.[$name] = $value'",
                                            upstream_word(a, value));
    return arena_printf(&a->arena, "%s | jq --arg name%s%s | %s", upstream_curl(a, "GET", url, path, NULL),
                        upstream_word(a, name), change, upstream_curl(a, "PUT", url, path, "@-"));
}

static void connector_set(struct ask *a)
{
    const char *name = ask_required(a, "name"), *value = ask_text(a, "value", NULL);
    struct connector c;
    connector_open(&c, a);
    /* Another plugin would not know which of the settings are secrets. */
    if (strcmp(name, "name") == 0 || strcmp(name, "connector.class") == 0)
        ask_fail(a, 400, "the console does not change a connector's %s", name);
    if (ask_flag(a, "new") && json_object_get(c.config, name))
        ask_fail(a, 409, "the connector has this setting already; change it in the list");
    if (audit_change(a, setting_command(&c, name, value))) {
        json_t *changed = json_copy(c.config);
        if (value) json_object_set_new(changed, name, json_string(value));
        else json_object_del(changed, name);
        json_decref(worker_call(a, "PUT", arena_printf(&a->arena, "%s/config", c.path), changed));
        secrets_scrub(&c, changed, &a->why);
        secrets_scrub(&c, c.config, &a->why);
        json_decref(changed);
        audit_changed(a, c.name);
    }
    connector_close(&c);
}

void connectors_run(struct ask *a)
{
    static const struct ask_action actions[] = {{"connectors", ROLE_SEE, connectors_read},
                                                {"connector", ROLE_SEE, connector_read},
                                                {"pause-connector", ROLE_WORK, connector_pause},
                                                {"resume-connector", ROLE_WORK, connector_resume},
                                                {"restart-connector", ROLE_WORK, connector_restart},
                                                {"change-connector", ROLE_ADMINISTER, connector_set},
                                                {0}};
    if (a->cluster->setup->connect) ask_dispatch(a, actions, "");
    else ask_fail(a, 404, "no Connect worker is configured for this cluster");
}
