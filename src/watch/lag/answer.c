/* Routes, and what is said to those who miss them, as Burrow's router does it: a path that would fit with
 * another case, or without a slash, is redirected; a method that a path does not know gets the list of those
 * it does. */
#include "lag/answer.h"

#include "lag/answer_int.h"

#include <stdlib.h>

static lag_route_cb alive, ready;

static const struct route {
    const char *method, *path;
    lag_route_cb *answer;
    bool strict; /* with a slash behind it, it is not redirected: Burrow's router misses it there */
} routes[] = {
    {"GET", "/burrow/admin", alive, false},
    {"GET", "/burrow/admin/ready", ready, false},
    {"GET", "/metrics", answer_metrics, false},
    {"GET", "/v3/kafka", answer_clusters, false},
    {"GET", "/v3/kafka/:cluster", answer_module_cluster, true},
    {"GET", "/v3/kafka/:cluster/topic", answer_topics, false},
    {"GET", "/v3/kafka/:cluster/topic/:topic", answer_topic, false},
    {"GET", "/v3/kafka/:cluster/topic/:topic/consumers", answer_readers, false},
    {"GET", "/v3/kafka/:cluster/consumer", answer_groups, false},
    {"GET", "/v3/kafka/:cluster/consumer/:group", answer_group, true},
    {"GET", "/v3/kafka/:cluster/consumer/:group/status", answer_status, false},
    {"GET", "/v3/kafka/:cluster/consumer/:group/lag", answer_lag, false},
    {"DELETE", "/v3/kafka/:cluster/consumer/:group", answer_delete, false},
    {"DELETE", "/v3/kafka/:cluster/consumer/:group/topic/:topic", answer_delete, false},
    {"GET", "/v3/config", answer_config, true},
    {"GET", "/v3/config/storage", answer_list_storage, false},
    {"GET", "/v3/config/storage/:name", answer_module_storage, false},
    {"GET", "/v3/config/evaluator", answer_list_evaluator, false},
    {"GET", "/v3/config/evaluator/:name", answer_module_evaluator, false},
    {"GET", "/v3/config/cluster", answer_list_cluster, false},
    {"GET", "/v3/config/cluster/:name", answer_module_cluster, false},
    {"GET", "/v3/config/consumer", answer_list_consumer, false},
    {"GET", "/v3/config/consumer/:name", answer_module_consumer, false},
    {"GET", "/v3/config/notifier", answer_list_notifier, false},
    {"GET", "/v3/config/notifier/:name", answer_module_notifier, false},
    {"GET", "/v1/groups/:cluster", answer_outlooks, true},
    {"GET", "/v1/groups/:cluster/:group", answer_outlook, true},
    {"GET", "/v3/admin/loglevel", answer_level, false},
    {"POST", "/v3/admin/loglevel", answer_set_level, false},
};

/* ---- answers ---- */

static void add_header(struct lag_answer *out, const char *name, const char *value)
{
    ASSERT(out->headers_n + 2 <= (int)NELEMS(out->headers));
    out->headers[out->headers_n++] = name;
    out->headers[out->headers_n++] = value;
}

void answer_origin(struct lag_question *q)
{
    const char *origin = q->api->config->allow_origin;
    if (*origin) add_header(q->out, "Access-Control-Allow-Origin", origin);
}

static void plain(struct lag_question *q, int status, const char *text)
{
    answer_origin(q);
    q->out->status = status;
    q->out->content_type = "text/plain; charset=utf-8";
    strbuf_add_cstr(&q->out->body, text);
}

static void alive(struct lag_question *q)
{
    plain(q, 200, "GOOD");
}

static void ready(struct lag_question *q)
{
    if (q->api->ready) plain(q, 200, "READY");
    else plain(q, 503, "STARTING");
}

void answer_begin(struct lag_question *q, int status, bool error, const char *message)
{
    answer_origin(q);
    q->out->status = status;
    q->out->content_type = "application/json";
    strbuf_add_cstr(&q->out->body,
                    error ? "{\"error\":true,\"message\":\"" : "{\"error\":false,\"message\":\"");
    strbuf_add_cstr(&q->out->body, message);
    strbuf_add_char(&q->out->body, '"');
}

void answer_end(struct lag_question *q)
{
    struct strbuf *b = &q->out->body;
    strbuf_add_cstr(b, ",\"request\":{\"url\":");
    strbuf_add_json(b, slice_cstr(q->path));
    strbuf_add_cstr(b, ",\"host\":");
    strbuf_add_json(b, slice_cstr(q->api->host));
    strbuf_add_cstr(b, "}}");
}

void answer_error(struct lag_question *q, int status, const char *message)
{
    answer_begin(q, status, true, message);
    answer_end(q);
}

/* ---- routes ---- */

static struct slice segment(const char *s)
{
    return slice_of(s, strcspn(s, "/"));
}

/* Does the path follow the route? Names go to names, the route's own spelling of the path to spelled; either
 * may be NULL. */
static bool follows(const char *path, const char *route, bool any_case, struct slice *names,
                    struct strbuf *spelled)
{
    int n = 0;
    if (names) memset(names, 0, NAMES_MAX * sizeof *names);
    while (*path == '/' && *route == '/') {
        struct slice p = segment(path + 1), r = segment(route + 1);
        bool name = r.n && r.p[0] == ':';
        if (!p.n ||
            (!name && (p.n != r.n || (any_case ? strncasecmp((const char *)p.p, (const char *)r.p, p.n)
                                               : memcmp(p.p, r.p, p.n)) != 0)))
            return false;
        if (name && names) names[n++] = p;
        if (spelled) {
            strbuf_add_char(spelled, '/');
            strbuf_add_slice(spelled, name ? p : r);
        }
        path += 1 + p.n;
        route += 1 + r.n;
    }
    return !*path && !*route;
}

static const struct route *route_of(const char *method, const char *path, struct slice *names)
{
    for (size_t i = 0; i < NELEMS(routes); i++)
        if (strcmp(routes[i].method, method) == 0 && follows(path, routes[i].path, false, names, NULL))
            return &routes[i];
    return NULL;
}

/* Without what does not count: //, /./, and /../ with what stands before it. */
static void clean(const char *path, struct strbuf *out)
{
    while (*path) {
        path += *path == '/';
        struct slice s = segment(path);
        path = (const char *)s.p + s.n;
        if (slice_eq_cstr(s, "..")) {
            while (out->n && out->s[--out->n] != '/') {
            }
        } else if (s.n && !slice_eq_cstr(s, ".")) {
            strbuf_add_char(out, '/');
            strbuf_add_slice(out, s);
        }
    }
    strbuf_add_cstr(out, "");
}

static void add_url(struct strbuf *b, struct slice path)
{
    for (size_t i = 0; i < path.n; i++) {
        uint8_t c = path.p[i];
        bool safe =
            (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || strchr("/-_.~", c);
        if (safe && c) strbuf_add_char(b, (char)c);
        else strbuf_printf(b, "%%%02X", c);
    }
}

static bool redirect(struct lag_question *q, const char *method)
{
    struct strbuf cleaned = {0}, spelled = {0};
    const struct route *to = NULL;
    size_t n = strlen(q->path);
    bool slash = n > 1 && q->path[n - 1] == '/';
    clean(q->path, &cleaned);
    for (size_t i = 0; i < NELEMS(routes) && !to; i++) {
        strbuf_reset(&spelled);
        if (strcmp(routes[i].method, method) == 0 && !(slash && routes[i].strict) &&
            follows(strbuf_cstr(&cleaned), routes[i].path, true, NULL, &spelled))
            to = &routes[i];
    }
    if (to) {
        bool get = strcmp(method, "GET") == 0;
        add_url(&q->out->location, strbuf_slice(&spelled));
        q->out->status = get ? 301 : 307;
        add_header(q->out, "Location", strbuf_cstr(&q->out->location));
        if (get) {
            q->out->content_type = "text/html; charset=utf-8";
            strbuf_printf(&q->out->body, "<a href=\"%s\">Moved Permanently</a>.\n\n", q->out->location.s);
        }
    }
    strbuf_fini(&cleaned);
    strbuf_fini(&spelled);
    return to;
}

/* No path has more than two methods. */
static const char *allowed(const char *path)
{
    bool get = route_of("GET", path, NULL), post = route_of("POST", path, NULL),
         del = route_of("DELETE", path, NULL);
    if (del) return get ? "DELETE, GET, OPTIONS" : "DELETE, OPTIONS";
    if (post) return "GET, OPTIONS, POST";
    return get ? "GET, OPTIONS" : NULL;
}

static void missed(struct lag_question *q, const char *method)
{
    const char *methods = allowed(q->path);
    bool options = methods && strcmp(method, "OPTIONS") == 0;
    if (methods) add_header(q->out, "Allow", methods);
    q->out->status = options ? 200 : methods ? 405 : 404;
    if (options) return;
    q->out->content_type = "text/plain; charset=utf-8";
    add_header(q->out, "X-Content-Type-Options", "nosniff");
    if (strcmp(method, "HEAD") == 0) return;
    strbuf_add_cstr(&q->out->body,
                    methods ? "Method Not Allowed\n"
                            : "{\"error\":true,\"message\":\"invalid request type\",\"result\":{}}\n");
}

void lag_answer(struct lag_api *a, const char *method, const char *path, struct slice body, int64_t now_ms,
                struct lag_answer *out)
{
    *out = (struct lag_answer){0};
    char *own = xstrdup(path);
    struct lag_question q = {.api = a, .path = own, .body = body, .now_ms = now_ms, .out = out};
    const struct route *r = route_of(method, own, q.names);
    for (char *p = own; r && (p = strchr(p, LAG_SLASH)) != NULL;) *p = '/'; /* the names lie in there */
    if (r) r->answer(&q);
    else if (!redirect(&q, method)) missed(&q, method);
    free(own);
}

void lag_answer_fini(struct lag_answer *out)
{
    strbuf_fini(&out->body);
    strbuf_fini(&out->location);
}

void lag_api_init(struct lag_api *a, struct lag_store *store, const struct lag_config *config,
                  const char *host)
{
    static const char *const levels[] = {"debug", "warn", "error", "panic", "fatal"};
    const struct lag_conf_evaluator *e = &config->evaluator;
    *a = (struct lag_api){.store = store, .config = config, .host = host, .log_level = "info"};
    a->judge = (struct judge_config){.minimum_complete = (float)e->minimum_complete,
                                     .allowed_lag = (uint64_t)e->allowed_lag,
                                     .patience_ms = e->patience_s * 1000,
                                     .burrow = strcmp(e->judge, "burrow") == 0};
    judge_cache_init(&a->cache, store, e->expire_cache_s * 1000);
    for (size_t i = 0; i < NELEMS(levels); i++)
        if (strcasecmp(config->log_level, levels[i]) == 0) a->log_level = levels[i];
}

void lag_api_fini(struct lag_api *a)
{
    judge_group_fini(&a->group);
    if (a->store) judge_cache_fini(&a->cache);
}
