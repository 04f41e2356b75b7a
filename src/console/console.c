/* Startup, upkeep and shutdown. */
#include "console/console_int.h"
#include "base/logline.h"
#include "base/text.h"
#include "base/url.h"
#include "console/staging.h"
#include "history/history.h"
#include "os/exec.h"
#include "web/foreign.h"

#include <stdio.h>
#include <stdlib.h>

#define UPKEEP_MS 2000
#define PEM_BYTES_MAX (1 << 20)
#define HOUR_S INT64_C(3600)
#define DAY_S (24 * HOUR_S)
#define CONTENT_POLICY                                                                                       \
    "default-src 'self'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'; "                      \
    "require-trusted-types-for 'script'"

static const char *const headers[] = {
    "Content-Security-Policy", CONTENT_POLICY, "X-Content-Type-Options",       "nosniff",
    "Referrer-Policy",         "same-origin",  "Cross-Origin-Resource-Policy", "same-origin",
    "Cache-Control",           "no-store"};

static void upkeep(struct timer *t, struct shard *s)
{
    struct console *c = CONTAINER_OF(t, struct console, upkeep);
    for (size_t i = 0; i < c->clusters_n; i++) cluster_upkeep(&c->clusters[i]);
    lags_record(c);
    staging_expire(c, false);
    os_trim_heap();
    timer_set_ms(s, t, UPKEEP_MS);
}

static int address_read(const struct setup *s, struct arena *a, struct web_config *to, struct strbuf *why)
{
    const char *text = s->listen ? s->listen : "8080";
    const struct url u =
        url_split(slice_cstr(strchr(text, ':') ? text : arena_printf(a, "localhost:%s", text)));
    int32_t port = url_port(&u);
    if (port < 0 || u.scheme.p || u.login.p || u.rest.n) {
        strbuf_printf(why, "--listen must be HOST:PORT or PORT, not %s", text);
        return ERR_INVALID_CONFIG;
    }
    to->port = (uint16_t)port;
    to->host = arena_strndup(a, u.host.p, u.host.n);
    if (!foreign_can_reach(to->host) || s->no_login || setup_has_logins(s)) return 0;
    strbuf_printf(why,
                  "anybody who can reach %s could use the cluster; add users with --config, or accept that "
                  "with --no-login",
                  text);
    return ERR_INVALID_CONFIG;
}

static int url_read(const char *url, struct arena *a, const char **host, struct strbuf *why)
{
    const struct url u = url_split(slice_cstr(url));
    *host = arena_strndup(a, u.host.p, u.host.n);
    if (url_is_web(url)) return 0;
    strbuf_add_cstr(why, "url must begin with https:// or http://");
    return ERR_INVALID_CONFIG;
}

static int pem_read(const char *path, struct arena *a, const char **out, struct strbuf *why)
{
    struct strbuf text = {0};
    int rc = os_read_file(NULL, path, PEM_BYTES_MAX, &text);
    if (rc) strbuf_printf(why, "%s cannot be read: %s", path, os_why());
    *out = arena_strndup(a, text.s, text.n);
    strbuf_fini(&text);
    return rc;
}

static int listener_start(struct console *c, struct arena *a, struct web **out, struct strbuf *why)
{
    const struct setup *s = c->setup;
    struct web_config w = {.setting = "--listen",
                           .connections_max = 256,
                           .head_bytes_max = 32 << 10,
                           .seconds_max = 120,
                           .headers = headers,
                           .headers_n = NELEMS(headers)};
    uint16_t port = 0;
    w.routes = console_routes(c, a, &w.routes_n);
    int rc = address_read(s, a, &w, why);
    if (rc == 0 && s->url) rc = url_read(s->url, a, &w.names, why);
    if (setup_has_logins(s)) w.names = "*"; /* a page under another name has no session */
    if (rc == 0 && s->key) rc = pem_read(s->certificate, a, &w.certificate, why);
    if (rc == 0 && s->key) rc = pem_read(s->key, a, &w.key, why);
    if (rc == 0) rc = web_start(&w, &port, out, why);
    if (rc) return rc;
    const char *host = strchr(w.host, ':') ? arena_printf(a, "[%s]", w.host) : *w.host ? w.host : "localhost";
    snprintf(c->cookie, sizeof c->cookie, "moldau-console-%u", port);
    printf("The console is at http%s://%s:%u\n", s->key ? "s" : "", host, port);
    fflush(stdout);
    return 0;
}

static int upstreams_check(const struct setup_cluster *c, struct strbuf *why)
{
    const char *const urls[][2] = {{"connect", c->connect}, {"services", c->services}, {"msk", c->msk}};
    for (size_t i = 0; i < NELEMS(urls); i++) {
        const char *url = urls[i][1];
        if (url && (!url_is_web(url) || strchr(url, ','))) {
            strbuf_printf(why, "%s must be one URL that begins with http:// or https://", urls[i][0]);
            return ERR_INVALID_CONFIG;
        }
    }
    return c->connect || c->services || c->msk ? http_load(why) : 0;
}

static size_t clusters_max(const struct setup *s)
{
    return s->clusters_n + (s->msk_logins ? OPENED_MAX : 0);
}

static int console_init(struct console *c, struct strbuf *why)
{
    const struct setup *s = c->setup;
    /* Groups go when the cluster deletes them, however old their commits are. */
    struct lag_store_config store = {0};
    /* Without a name, SQLite makes a temporary file. A named one is kept as long as moldau lag keeps it. */
    struct history_conf history = {"", 3 * HOUR_S, 2 * DAY_S, 8 * DAY_S};
    if (s->history) history = (struct history_conf){s->history, DAY_S, 14 * DAY_S, 365 * DAY_S};
    os_entropy(c->shard.os, &store.seed, sizeof store.seed);
    lag_store_init(&c->store, &store);
    c->history = history_new(c->shard.os, &history);
    c->crew.free = LOGIN_WORKERS;
    list_init(&c->crew.queue);
    list_init(&c->sessions);
    list_init(&c->staged);
    c->clusters = xcalloc(clusters_max(s), sizeof *c->clusters);
    c->upkeep.fire = upkeep;
    int rc = os_self_path(c->program, sizeof c->program);
    if (rc) strbuf_printf(why, "the program cannot find its own file: %s", os_why());
    if (rc == 0) rc = audit_check(s, why);
    if (rc == 0 && s->history) rc = history_check(c->shard.os, s->history, why);
    if (rc == 0 && s->oidc.issuer) rc = http_load(why);
    for (size_t i = 0; rc == 0 && i < s->clusters_n; i++) {
        c->clusters[c->clusters_n++] = (struct cluster){.console = c, .setup = &s->clusters[i]};
        rc = cluster_init(&c->clusters[i], why);
        if (rc == 0) rc = upstreams_check(&s->clusters[i], why);
    }
    return rc;
}

static void stop_signalled(struct os_msg *m, void *owner)
{
    (void)m;
    ((struct shard *)owner)->stopping = true;
}

static void console_serve(struct console *c, struct web *web, struct os_msg *stop)
{
    os_on_stop_signal(c->shard.os, stop);
    timer_set_ms(&c->shard, &c->upkeep, UPKEEP_MS);
    shard_run(&c->shard);
    atomic_store(&c->stopping, true);
    timer_cancel(&c->shard, &c->upkeep);
    web_stop(web);
    while (web_busy(web) || history_busy(c->history) || c->background) {
        for (size_t i = 0; i < c->clusters_n; i++) moving_upkeep(c->clusters[i].moving);
        shard_turn(&c->shard, os_mono_ns(c->shard.os) + 1000000);
    }
    web_free(web);
}

int console_run(const struct setup *setup, struct strbuf *why)
{
    struct console *c = xcalloc(1, sizeof *c);
    struct shard *peers[] = {&c->shard};
    struct os_msg stop = {.run = stop_signalled};
    struct arena arena = {0};
    struct web *web = NULL;
    os_block_stop_signals();
    os_share_heap();
    os_files_private();
    /* The last three are for the history and for name lookups. */
    struct os_pool *pool = os_linux_pool_new(
        (int)clusters_max(setup) * (CLUSTER_WORKERS + CLUSTER_BACKGROUND) + LOGIN_WORKERS + 3);
    c->setup = setup;
    shard_init(&c->shard, 0, 1, peers, os_linux_new(pool));
    int rc = console_init(c, why);
    if (rc == 0) rc = listener_start(c, &arena, &web, why);
    if (rc == 0) console_serve(c, web, &stop);
    for (size_t i = 0; i < c->clusters_n; i++) cluster_fini(&c->clusters[i]);
    os_linux_pool_free(pool);
    os_turn(c->shard.os, 0, &c->shard); /* what the pool brought home */
    sessions_free(c);
    staging_expire(c, true);
    history_free(c->history);
    lag_store_fini(&c->store);
    shard_fini(&c->shard);
    os_linux_free(c->shard.os);
    arena_fini(&arena);
    arena_fini(&c->opened);
    free(c->clusters);
    free(c);
    return rc;
}
