#include "monitor/serve.h"
#include "base/logline.h"
#include "base/percent.h"
#include "base/text.h"
#include "base/url.h"
#include "lag/metrics.h"
#include "web/foreign.h"

#include <stdlib.h>

#define BODY_BYTES_MAX 65536
#define PIECE_BYTES 65536
#define PEM_BYTES_MAX (1 << 20)

/* ---- /v1/history: the answer comes when the file has been read ---- */
static void history_told(void *arg, int status, struct strbuf *json)
{
    struct web_request *r = arg;
    r->status = status;
    r->content_type = "application/json";
    strbuf_add_slice(&r->text, strbuf_slice(json));
    web_reply(r);
}
static void history_refuse(struct web_request *r, int status, const char *why)
{
    struct strbuf json = {0};
    strbuf_add_cstr(&json, "{\"error\":");
    strbuf_add_json(&json, slice_cstr(why));
    strbuf_add_char(&json, '}');
    history_told(r, status, &json);
    strbuf_fini(&json);
}
/* A whole number; left alone if it is not sent. False: it is something else. */
static bool number(const struct web_request *r, const char *name, int64_t *out)
{
    const char *text = web_query(r, name);
    return !text || !*text || text_i64(slice_cstr(text), out);
}
/* Unix seconds, or so long ago if it is below 0. */
static int64_t moment(int64_t x, int64_t now_s)
{
    return x < 0 ? max_i64(now_s + x, 0) : x;
}
/* topic NULL: any. */
static bool group_reads(struct monitor *m, int cluster, const char *group, const char *topic)
{
    const struct lag_group *g =
        cluster < 0 ? NULL : lag_store_group(&m->store, cluster, slice_cstr(group), monitor_now_ms(m));
    for (int i = 0; g && i < g->topics_n; i++)
        if (!topic || strcmp(g->topics[i].name->s, topic) == 0) return true;
    return false;
}
static void points_asked(struct serve *s, struct web_request *r, struct history_question *q,
                         const char *names)
{
    const struct lag_store *store = &s->monitor->store;
    const char *slash = strchr(names, '/');
    struct slice cluster = slice_of(names, (size_t)(slash - names));
    int at = lag_store_cluster_like(store, cluster);
    char *name = at < 0 ? xstrndup(names, cluster.n) : xstrdup(store->clusters[at].name);
    q->cluster = name;
    q->group = slash + 1;
    q->must_be =
        !group_reads(s->monitor, at, q->group, q->topic); /* one that has just come has no minute yet */
    history_ask_points(s->history, q, history_told, r);
    free(name);
}
static void history_asked(struct serve *s, struct web_request *r)
{
    const char *groups = "/v1/history/groups/", *p = r->path + strlen(groups);
    int64_t now = monitor_now_ms(s->monitor) / 1000, from = -3600, to = now + 1, step = 0;
    bool sound = number(r, "from", &from) && number(r, "to", &to) && number(r, "step", &step);
    struct history_question q = {.topic = web_query(r, "topic"),
                                 .source = web_query(r, "source"),
                                 .subject = web_query(r, "subject"),
                                 .from_s = moment(from, now),
                                 .to_s = moment(to, now),
                                 .step_s = max_i64(step, 0),
                                 .partitions = web_query(r, "partitions") != NULL};
    const char *slash = strncmp(r->path, groups, strlen(groups)) == 0 ? strchr(p, '/') : NULL;
    bool points = slash && slash[1], decisions = strcmp(r->path, "/v1/history/decisions") == 0;
    if (!s->history) history_refuse(r, 404, "no history is kept: [history] file is not set");
    else if (!points && !decisions) history_refuse(r, 404, "there is no such history");
    else if (!sound)
        history_refuse(r, 400, "from, to and step must be whole numbers of seconds, such as from=-3600");
    else if (points) points_asked(s, r, &q, p);
    else history_ask_decisions(s->history, &q, history_told, r);
}

struct door { /* of a listener */
    struct serve *serve;
    const struct lag_conf_http *conf;
    char *basic, *bearer; /* what stands behind the scheme's name; NULL: not by this one */
};
static bool is_for_guest(const struct web_request *r)
{
    const char *type = web_header(r, "Content-Type"), *form = "application/x-www-form-urlencoded";
    if (strcmp(r->method, "POST") != 0) return false;
    if (strncmp(r->path, "/service/", strlen("/service/")) == 0) return true;
    return strcmp(r->path, "/") == 0 &&
           (web_header(r, "X-Amz-Target") || (type && strncasecmp(type, form, strlen(form)) == 0));
}

struct question {
    struct os_msg msg;
    const struct door *door;
    struct web_request *request;
};
static void question_run(struct os_msg *m, void *owner)
{
    struct question *q = CONTAINER_OF(m, struct question, msg);
    struct web_request *r = q->request;
    struct serve *s = q->door->serve;
    struct lag_answer a;
    (void)owner;
    if (is_for_guest(r)) {
        s->guest.answer(s->guest.arg, q->door->conf, r);
        free(q);
        return;
    }
    if (strcmp(r->method, "GET") == 0 && strncmp(r->path, "/v1/history/", 12) == 0) {
        history_asked(s, r);
        free(q);
        return;
    }
    /* Names, as groups', may have slashes. */
    char *path = percent_decoded(r->target, strcspn(r->target, "?"), LAG_SLASH);
    monitor_answer(s->monitor, r->method, path, r->body, &a);
    free(path);
    r->status = a.status;
    r->content_type = a.content_type;
    for (int i = 0; i + 1 < a.headers_n; i += 2) web_reply_header(r, a.headers[i], a.headers[i + 1]);
    if (a.location.n) web_reply_header(r, "Location", strbuf_cstr(&a.location));
    strbuf_add_slice(&r->text, strbuf_slice(&a.body));
    lag_answer_fini(&a);
    web_reply(r);
    free(q);
}

/* ---- /metrics: piece by piece, each made on the monitor's loop ---- */
struct page {
    struct os_msg msg;
    struct monitor *monitor;
    struct web_request *request;
    struct metrics_page metrics;
};
static void page_more(struct os_msg *m, void *owner)
{
    struct page *p = CONTAINER_OF(m, struct page, msg);
    (void)owner;
    metrics_more(&p->metrics, PIECE_BYTES, monitor_now_ms(p->monitor), &p->request->text);
    web_reply(p->request);
}
static void page_free(struct os_msg *m, void *owner)
{
    struct page *p = CONTAINER_OF(m, struct page, msg);
    (void)owner;
    metrics_end(&p->metrics);
    free(p);
}
static void page_next(void *arg, struct web_request *r)
{
    struct page *p = arg;
    p->request = r;
    p->msg.run = page_more;
    os_post_any(p->monitor->shard->os, &p->msg);
}
static void page_over(void *arg)
{
    struct page *p = arg;
    p->msg.run = page_free;
    os_post_any(p->monitor->shard->os, &p->msg);
}
static void page_begin(struct monitor *monitor, struct web_request *r)
{
    struct page *p = xcalloc(1, sizeof *p);
    p->monitor = monitor;
    metrics_begin(&p->metrics, &monitor->api, web_header(r, "Accept"));
    r->content_type = metrics_content_type(&p->metrics);
    web_reply_pieces(r, page_next, page_over, p);
    page_next(p, r);
}

static void asked(void *arg, struct web_request *r)
{
    const struct door *d = arg;
    struct serve *s = d->serve;
    if (strcmp(r->path, "/metrics") == 0 && strcmp(r->method, "GET") == 0) {
        page_begin(s->monitor, r);
        return;
    }
    struct question *q = xcalloc(1, sizeof *q);
    *q = (struct question){.msg = {.run = question_run}, .door = d, .request = r};
    os_post_visit(s->monitor->shard->os, &q->msg);
}

/* ---- who may ask ---- */
/* Takes as long whatever is sent, but for its length. */
static bool secret_is(const char *secret, const char *sent)
{
    size_t n = strlen(secret), m = strlen(sent);
    unsigned char differs = n != m;
    for (size_t i = 0; i < m; i++) differs |= (unsigned char)(sent[i] ^ secret[i % (n + 1)]);
    return !differs;
}
static bool is_burrow_probe(const struct web_request *r)
{
    return strcmp(r->path, "/burrow/admin") == 0 || strcmp(r->path, "/burrow/admin/ready") == 0;
}
static int door_allow_reading(void *arg, struct web_request *r)
{
    const struct door *d = arg;
    if (is_for_guest(r)) return 0;
    if (!d->conf->no_login && !web_from_loopback(r) && !is_burrow_probe(r)) return 403;
    return strcmp(r->method, "GET") == 0 || strcmp(r->method, "HEAD") == 0 ? 0 : 403;
}

static int door_allow(void *arg, struct web_request *r)
{
    const struct door *d = arg;
    const char *sent = web_header(r, "Authorization");
    if (is_burrow_probe(r)) return 0;
    /* Signatures are about the body, too, which is not there yet. */
    if (*d->conf->credentials && is_for_guest(r)) return 0;
    if (sent && d->basic && strncasecmp(sent, "Basic ", 6) == 0 && secret_is(d->basic, sent + 6)) return 0;
    if (sent && d->bearer && strncasecmp(sent, "Bearer ", 7) == 0 && secret_is(d->bearer, sent + 7)) return 0;
    web_reply_header(r, "WWW-Authenticate",
                     d->basic ? "Basic realm=\"moldau lag\", charset=\"UTF-8\"" : "Bearer");
    return 401;
}
/* False: everybody may come in. */
static bool door_init(struct door *d, const struct lag_conf_http *h)
{
    if (*h->username) {
        struct strbuf plain = {0}, coded = {0};
        strbuf_printf(&plain, "%s:%s", h->username, h->password);
        strbuf_add_base64(&coded, strbuf_slice(&plain));
        d->basic = xstrndup(coded.s + 1, coded.n - 2); /* it comes in quotes */
        strbuf_fini(&plain);
        strbuf_fini(&coded);
    }
    if (*h->token) d->bearer = xstrdup(h->token);
    return d->basic || d->bearer;
}

static int read_pem(const struct lag_conf_http *h, const char *path, struct strbuf *out, struct strbuf *why)
{
    int rc = os_read_file(NULL, path, PEM_BYTES_MAX, out);
    if (rc) strbuf_printf(why, "httpserver %s: %s cannot be read: %s", h->name, path, os_why());
    return rc;
}
static int open_door(struct serve *s, const struct lag_conf_http *h, struct web_config *c, struct strbuf *why)
{
    struct strbuf certificate = {0}, key = {0};
    int rc = h->tls ? read_pem(h, h->tls->certfile, &certificate, why) : 0;
    if (rc == 0 && h->tls) rc = read_pem(h, h->tls->keyfile, &key, why);
    if (h->tls) {
        c->certificate = strbuf_cstr(&certificate);
        c->key = strbuf_cstr(&key);
    }
    if (rc == 0) rc = web_start(c, &s->ports[s->webs_n], &s->webs[s->webs_n], why);
    if (rc == 0) s->webs_n++;
    if (key.n) explicit_bzero(key.s, key.n);
    strbuf_fini(&certificate);
    strbuf_fini(&key);
    return rc;
}
static int listen_one(struct serve *s, const struct lag_conf_http *h, struct strbuf *why)
{
    const struct web_route routes[] = {
        {"GET", WEB_LIVE, 0, web_probe, &s->live},
        {"GET", WEB_READY, 0, web_probe, &s->ready},
        {.body_bytes_max = BODY_BYTES_MAX, .answer = asked, .arg = &s->doors[s->webs_n]}};
    const struct url address = url_split(slice_cstr(h->address));
    char *host = xstrndup(address.host.p, address.host.n);
    int32_t port = url_port(&address);
    int rc = ERR_INVALID_CONFIG;
    s->doors[s->webs_n] = (struct door){.serve = s, .conf = h};
    if (port < 0 || address.server.n != strlen(h->address))
        strbuf_printf(why, "httpserver %s: address must be host:port, such as 127.0.0.1:8000, not %s",
                      h->name, h->address);
    else {
        struct door *d = &s->doors[s->webs_n];
        struct strbuf names = {0};
        strbuf_add_cstr(&names, s->monitor->host);
        for (int i = 0; i < h->names.n; i++) strbuf_printf(&names, ",%s", h->names.v[i]);
        struct web_config c = {.setting = "httpserver address",
                               .host = host,
                               .port = (uint16_t)port,
                               .routes = routes,
                               .routes_n = NELEMS(routes),
                               .allow = door_init(d, h)         ? door_allow
                                        : s->guest.guards_store ? door_allow_reading
                                                                : NULL,
                               .allow_arg = d,
                               .names = strbuf_cstr(&names),
                               .metrics = "/metrics",
                               .connections_max = 256,
                               .seconds_max = (unsigned)h->timeout_s};
        /* door_allow_reading then gives other machines only the calls that need a signature. */
        bool signed_only = s->guest.guards_store && *h->credentials;
        if (!foreign_names_are_valid(c.names + strlen(s->monitor->host)))
            strbuf_printf(why, "httpserver %s: allowed-hosts " FOREIGN_NAMES_RULE, h->name);
        else if (d->basic || d->bearer || signed_only || h->no_login || !foreign_can_reach(host))
            rc = open_door(s, h, &c, why);
        else
            strbuf_printf(why,
                          "anybody who can reach %s could use the monitor; set a token, or a username and a "
                          "password, in [httpserver.%s], or accept that with --no-login",
                          h->address, h->name);
        strbuf_fini(&names);
    }
    free(host);
    return rc;
}

/* A monitor stays ready when a cluster fails later, since that is when its reports are needed. */
static const char *serve_why_unready(void *arg)
{
    struct monitor *m = arg;
    if (!m->api.ready) m->api.ready = monitor_ready(m);
    return m->api.ready ? NULL : "the offsets of some cluster have not been read yet";
}

int serve_start(struct serve *s, struct monitor *m, struct history *history, const struct serve_guest *guest,
                struct strbuf *why)
{
    const struct lag_config *c = m->config;
    int rc = 0;
    *s = (struct serve){.monitor = m, .history = history, .guest = *guest};
    s->live = (struct web_probe){.loop = m->shard->os};
    s->ready = (struct web_probe){m->shard->os, serve_why_unready, m};
    s->webs = xcalloc((size_t)c->https_n, sizeof *s->webs);
    s->ports = xcalloc((size_t)c->https_n, sizeof *s->ports);
    s->doors = xcalloc((size_t)c->https_n, sizeof *s->doors);
    for (int i = 0; i < c->https_n && rc == 0; i++) rc = listen_one(s, &c->https[i], why);
    if (rc) serve_stop(s);
    return rc;
}

void serve_stop(struct serve *s)
{
    struct shard *shard = s->monitor->shard;
    for (int i = 0; i < s->webs_n; i++) {
        web_stop(s->webs[i]);
        while (web_busy(s->webs[i])) shard_turn(shard, os_mono_ns(shard->os) + 1000000);
        web_free(s->webs[i]);
    }
    shard_turn(shard, 0); /* pages that were given up come home */
    for (int i = 0; s->doors && i < s->monitor->config->https_n; i++) {
        free(s->doors[i].basic);
        free(s->doors[i].bearer);
    }
    free(s->doors);
    free(s->webs);
    free(s->ports);
    *s = (struct serve){0};
}
