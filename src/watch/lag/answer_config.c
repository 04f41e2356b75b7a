/* Answers about the configuration and the log level. Passwords are never in them, nor what may be one: a
 * hook's path, and the values that templates are given. */
#include "lag/answer_int.h"

#include "base/percent.h"
#include "lag/json.h"

#include <jansson.h>
#include <stdlib.h>

enum kind { TEXT, WHOLE, FLAG, TEXTS, NAMES, URL, PROFILE };
struct field {
    const char *name;
    enum kind kind;
    size_t at;
};
#define AT(type, member) offsetof(struct type, member)
#define FIELDS(q, fields, of) add_fields(&(q)->out->body, fields, NELEMS(fields), of)

static void add_fields(struct strbuf *b, const struct field *f, size_t n, const void *of);

static const struct field tls_fields[] = {{"name", TEXT, AT(lag_tls, name)},
                                          {"noverify", FLAG, AT(lag_tls, noverify)},
                                          {"certfile", TEXT, AT(lag_tls, certfile)},
                                          {"keyfile", TEXT, AT(lag_tls, keyfile)},
                                          {"cafile", TEXT, AT(lag_tls, cafile)}};
static const struct field sasl_fields[] = {{"name", TEXT, AT(lag_sasl, name)},
                                           {"handshake-first", FLAG, AT(lag_sasl, handshake_first)},
                                           {"username", TEXT, AT(lag_sasl, username)}};
static const struct field profile_fields[] = {{"name", TEXT, AT(lag_client_profile, name)},
                                              {"client-id", TEXT, AT(lag_client_profile, client_id)},
                                              {"kafka-version", TEXT, AT(lag_client_profile, kafka_version)}};

static void add_profile(struct strbuf *b, const struct lag_client_profile *p)
{
    add_fields(b, profile_fields, NELEMS(profile_fields), p);
    b->n--; /* the } */
    strbuf_add_cstr(b, ",\"tls\":");
    if (p->tls && p->tls->configured) add_fields(b, tls_fields, NELEMS(tls_fields), p->tls);
    else strbuf_add_cstr(b, "null");
    strbuf_add_cstr(b, ",\"sasl\":");
    if (p->sasl) add_fields(b, sasl_fields, NELEMS(sasl_fields), p->sasl);
    else strbuf_add_cstr(b, "null");
    strbuf_add_char(b, '}');
}

static void add_texts(struct strbuf *b, const struct lag_texts *l)
{
    if (!l->n) {
        strbuf_add_cstr(b, "null");
        return;
    }
    for (int i = 0; i < l->n; i++) {
        strbuf_add_char(b, i ? ',' : '[');
        strbuf_add_json(b, slice_cstr(l->v[i]));
    }
    strbuf_add_char(b, ']');
}

/* Of pairs, with nothing said of their values. */
static void add_names(struct strbuf *b, const struct lag_pairs *l)
{
    strbuf_add_char(b, '{');
    for (int i = 0; i < l->n; i += 2) {
        if (i) strbuf_add_char(b, ',');
        strbuf_add_json(b, slice_cstr(l->v[i]));
        strbuf_add_char(b, ':');
        strbuf_add_json(b, slice_cstr(URL_HIDDEN));
    }
    strbuf_add_char(b, '}');
}

/* An object of some of a struct's members. */
static void add_fields(struct strbuf *b, const struct field *f, size_t n, const void *of)
{
    struct strbuf shown = {0};
    for (size_t i = 0; i < n; i++) {
        const char *at = (const char *)of + f[i].at;
        strbuf_printf(b, "%c\"%s\":", i ? ',' : '{', f[i].name);
        switch (f[i].kind) {
        case TEXT:
            strbuf_add_json(b, slice_cstr(*(const char *const *)(const void *)at));
            break;
        case WHOLE:
            lag_json_whole(b, *(const int64_t *)(const void *)at);
            break;
        case FLAG:
            strbuf_add_cstr(b, *(const bool *)at ? "true" : "false");
            break;
        case TEXTS:
            add_texts(b, (const void *)at);
            break;
        case NAMES:
            add_names(b, (const void *)at);
            break;
        case URL:
            strbuf_reset(&shown);
            url_add_shown(&shown, *(const char *const *)(const void *)at);
            strbuf_add_json(b, strbuf_slice(&shown));
            break;
        case PROFILE:
            add_profile(b, (const void *)at);
            break;
        }
    }
    strbuf_add_char(b, '}');
    strbuf_fini(&shown);
}

/* ---- /v3/config ---- */

static const struct field general_fields[] = {
    {"pidfile", TEXT, AT(lag_config, pidfile)},
    {"stdout-logfile", TEXT, AT(lag_config, stdout_logfile)},
    {"access-control-allow-origin", TEXT, AT(lag_config, allow_origin)}};
static const struct field logging_fields[] = {{"filename", TEXT, AT(lag_config, log_filename)},
                                              {"max-size", WHOLE, AT(lag_config, log_mb_max)},
                                              {"max-backups", WHOLE, AT(lag_config, log_backups_max)},
                                              {"max-age", WHOLE, AT(lag_config, log_days_max)},
                                              {"use-local-time", FLAG, AT(lag_config, log_localtime)},
                                              {"use-compression", FLAG, AT(lag_config, log_compression)},
                                              {"level", TEXT, AT(lag_config, log_level)}};
static const struct field zookeeper_fields[] = {{"servers", TEXTS, AT(lag_config, zookeeper_servers)},
                                                {"timeout", WHOLE, AT(lag_config, zookeeper_timeout_s)},
                                                {"root-path", TEXT, AT(lag_config, zookeeper_root)}};
static const struct field http_fields[] = {{"address", TEXT, AT(lag_conf_http, address)},
                                           {"tls", TEXT, AT(lag_conf_http, tls_name)},
                                           {"timeout", WHOLE, AT(lag_conf_http, timeout_s)}};

void answer_config(struct lag_question *q)
{
    const struct lag_config *c = q->api->config;
    struct strbuf *b = &q->out->body;
    answer_begin(q, 200, false, "main config returned");
    strbuf_add_cstr(b, ",\"general\":");
    FIELDS(q, general_fields, c);
    strbuf_add_cstr(b, ",\"logging\":");
    FIELDS(q, logging_fields, c);
    strbuf_add_cstr(b, ",\"zookeeper\":");
    FIELDS(q, zookeeper_fields, c);
    strbuf_add_cstr(b, ",\"httpserver\":{");
    for (int i = 0; i < c->https_n; i++) {
        if (i) strbuf_add_char(b, ',');
        strbuf_add_json(b, slice_cstr(c->https[i].name));
        strbuf_add_char(b, ':');
        FIELDS(q, http_fields, &c->https[i]);
    }
    strbuf_add_char(b, '}');
    answer_end(q);
}

/* ---- modules: structs that begin with their name, in an array ---- */

struct modules {
    const char *kind;
    const void *v;
    int n;
    size_t size;
};

static struct modules modules_of(const struct lag_question *q, const char *kind)
{
    const struct lag_config *c = q->api->config;
    const struct modules all[] = {{"cluster", c->clusters, c->clusters_n, sizeof *c->clusters},
                                  {"consumer", c->consumers, c->consumers_n, sizeof *c->consumers},
                                  {"notifier", c->notifiers, c->notifiers_n, sizeof *c->notifiers},
                                  {"storage", &c->storage, 1, sizeof c->storage},
                                  {"evaluator", &c->evaluator, 1, sizeof c->evaluator}};
    size_t i = 0;
    while (strcmp(all[i].kind, kind) != 0) i++;
    return all[i];
}

static const char *module_name(const struct modules *m, int i, const void **module)
{
    *module = (const char *)m->v + (size_t)i * m->size;
    return *(const char *const *)*module;
}

static void answer_list(struct lag_question *q, const char *kind)
{
    struct modules m = modules_of(q, kind);
    struct strbuf *b = &q->out->body;
    const void *module;
    answer_begin(q, 200, false, "module list returned");
    strbuf_printf(b, ",\"coordinator\":\"%s\",\"modules\":[", kind);
    for (int i = 0; i < m.n; i++) {
        if (i) strbuf_add_char(b, ',');
        strbuf_add_json(b, slice_cstr(module_name(&m, i, &module)));
    }
    strbuf_add_char(b, ']');
    answer_end(q);
}

void answer_list_cluster(struct lag_question *q)
{
    answer_list(q, "cluster");
}
void answer_list_consumer(struct lag_question *q)
{
    answer_list(q, "consumer");
}
void answer_list_storage(struct lag_question *q)
{
    answer_list(q, "storage");
}
void answer_list_evaluator(struct lag_question *q)
{
    answer_list(q, "evaluator");
}
void answer_list_notifier(struct lag_question *q)
{
    answer_list(q, "notifier");
}

/* The module that the path names, in any case; NULL, and the question is answered: there is none. */
static const void *module_or_error(struct lag_question *q, const char *kind)
{
    struct modules m = modules_of(q, kind);
    struct slice name = q->names[0];
    for (int i = 0; i < m.n; i++) {
        const void *module;
        const char *is = module_name(&m, i, &module);
        if (strlen(is) == name.n && strncasecmp(is, (const char *)name.p, name.n) == 0) return module;
    }
    char message[40];
    snprintf(message, sizeof message, "%s module not found", kind);
    answer_error(q, 404, message);
    return NULL;
}

static void answer_module(struct lag_question *q, const char *kind, const struct field *fields, size_t n)
{
    const void *module = module_or_error(q, kind);
    if (!module) return;
    char message[40];
    snprintf(message, sizeof message, "%s module detail returned", kind);
    answer_begin(q, 200, false, message);
    strbuf_add_cstr(&q->out->body, ",\"module\":");
    add_fields(&q->out->body, fields, n, module);
    answer_end(q);
}

void answer_module_cluster(struct lag_question *q)
{
    static const struct field fields[] = {{"class-name", TEXT, AT(lag_conf_cluster, class_name)},
                                          {"servers", TEXTS, AT(lag_conf_cluster, servers)},
                                          {"client-profile", PROFILE, AT(lag_conf_cluster, profile)},
                                          {"topic-refresh", WHOLE, AT(lag_conf_cluster, topic_refresh_s)},
                                          {"offset-refresh", WHOLE, AT(lag_conf_cluster, offset_refresh_s)}};
    answer_module(q, "cluster", fields, NELEMS(fields));
}

void answer_module_consumer(struct lag_question *q)
{
    static const struct field fields[] = {
        {"class-name", TEXT, AT(lag_conf_consumer, class_name)},
        {"cluster", TEXT, AT(lag_conf_consumer, cluster_name)},
        {"servers", TEXTS, AT(lag_conf_consumer, servers)},
        {"group-allowlist", TEXT, AT(lag_conf_consumer, allow)},
        {"zookeeper-path", TEXT, AT(lag_conf_consumer, zookeeper_path)},
        {"zookeeper-timeout", WHOLE, AT(lag_conf_consumer, zookeeper_timeout_s)},
        {"client-profile", PROFILE, AT(lag_conf_consumer, profile)},
        {"offsets-topic", TEXT, AT(lag_conf_consumer, offsets_topic)},
        {"start-latest", FLAG, AT(lag_conf_consumer, start_latest)}};
    answer_module(q, "consumer", fields, NELEMS(fields));
}

void answer_module_storage(struct lag_question *q)
{
    static const struct field fields[] = {{"class-name", TEXT, AT(lag_conf_storage, class_name)},
                                          {"intervals", WHOLE, AT(lag_conf_storage, intervals)},
                                          {"min-distance", WHOLE, AT(lag_conf_storage, min_distance_s)},
                                          {"group-allowlist", TEXT, AT(lag_conf_storage, allow)},
                                          {"expire-group", WHOLE, AT(lag_conf_storage, expire_group_s)}};
    answer_module(q, "storage", fields, NELEMS(fields));
}

void answer_module_evaluator(struct lag_question *q)
{
    static const struct field fields[] = {{"class-name", TEXT, AT(lag_conf_evaluator, class_name)},
                                          {"expire-cache", WHOLE, AT(lag_conf_evaluator, expire_cache_s)}};
    answer_module(q, "evaluator", fields, NELEMS(fields));
}

/* What all notifiers have, then what http has, then what email has. */
#define NOTIFIER(json, kind, member)                                                                         \
    {                                                                                                        \
        json, kind, AT(lag_conf_notifier, member)                                                            \
    }
#define NOTIFIER_FIELDS                                                                                      \
    NOTIFIER("class-name", TEXT, class_name), NOTIFIER("group-allowlist", TEXT, allow),                      \
        NOTIFIER("interval", WHOLE, interval_s), NOTIFIER("threshold", WHOLE, threshold),                    \
        NOTIFIER("template-open", TEXT, template_open_path),                                                 \
        NOTIFIER("template-close", TEXT, template_close_path), NOTIFIER("extra", NAMES, extras),             \
        NOTIFIER("send-close", FLAG, send_close)

void answer_module_notifier(struct lag_question *q)
{
    static const struct field null_fields[] = {NOTIFIER_FIELDS};
    static const struct field http[] = {NOTIFIER_FIELDS,
                                        NOTIFIER("timeout", WHOLE, timeout_s),
                                        NOTIFIER("keepalive", WHOLE, keepalive_s),
                                        NOTIFIER("url-open", URL, url_open),
                                        NOTIFIER("url-close", URL, url_close),
                                        NOTIFIER("method-open", TEXT, method_open),
                                        NOTIFIER("method-close", TEXT, method_close),
                                        NOTIFIER("extra-ca", TEXT, extra_ca),
                                        NOTIFIER("noverify", TEXT, noverify_text)};
    static const struct field email[] = {NOTIFIER_FIELDS,
                                         NOTIFIER("server", TEXT, server),
                                         NOTIFIER("port", WHOLE, port),
                                         NOTIFIER("auth-type", TEXT, auth_type),
                                         NOTIFIER("username", TEXT, username),
                                         NOTIFIER("from", TEXT, from),
                                         NOTIFIER("to", TEXT, to),
                                         NOTIFIER("extra-ca", TEXT, extra_ca),
                                         NOTIFIER("noverify", TEXT, noverify_text)};
    const struct lag_conf_notifier *n = module_or_error(q, "notifier");
    if (!n) return;
    if (strcmp(n->class_name, "http") == 0) answer_module(q, "notifier", http, NELEMS(http));
    else if (strcmp(n->class_name, "email") == 0) answer_module(q, "notifier", email, NELEMS(email));
    else answer_module(q, "notifier", null_fields, NELEMS(null_fields));
}

/* ---- the log level ---- */

void answer_level(struct lag_question *q)
{
    answer_begin(q, 200, false, "log level returned");
    strbuf_printf(&q->out->body, ",\"level\":\"%s\"", q->api->log_level);
    answer_end(q);
}

static const char *level_named(const char *name)
{
    static const char *const names[][2] = {{"debug", "debug"},  {"trace", "debug"}, {"info", "info"},
                                           {"warning", "warn"}, {"warn", "warn"},   {"error", "error"},
                                           {"fatal", "fatal"}};
    for (size_t i = 0; i < NELEMS(names); i++)
        if (strcasecmp(name, names[i][0]) == 0) return names[i][1];
    return NULL;
}

void answer_set_level(struct lag_question *q)
{
    /* {"level": "..."}; what stands behind it does not matter. */
    json_t *body = json_loadb(q->body.n ? (const char *)q->body.p : "", q->body.n,
                              JSON_DISABLE_EOF_CHECK | JSON_DECODE_ANY, NULL);
    const char *level = "", *key;
    json_t *value;
    bool sound = body && (json_is_object(body) || json_is_null(body));
    json_object_foreach(body, key, value)
    {
        if (strcasecmp(key, "level") != 0) continue;
        if (json_is_string(value)) level = json_string_value(value);
        else sound &= json_is_null(value);
    }
    const char *known = level_named(level);
    if (!sound) {
        answer_error(q, 400, "could not decode message body");
    } else if (!known) {
        answer_error(q, 404, "unknown log level");
    } else {
        q->api->log_level = known;
        answer_begin(q, 200, false, "set log level");
        answer_end(q);
    }
    json_decref(body);
}
