#include "registry/remote_http.h"
#include "base/arena.h"
#include "base/backoff.h"
#include "base/percent.h"
#include "base/text.h"
#include "base/url.h"
#include "os/blocking.h"
#include "http/http.h"
#include "tls/tls.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#define URLS_MAX 16
#define BODY_BYTES_MAX ((size_t)32 << 20)
#define CONNECT_MS 3000L /* if there is another address to try */
#define REQUEST_MS 10000L

struct remote_http {
    struct http_client *client;
    struct http_request request; /* with the settings that all calls share */
    struct arena settings;       /* the texts that it points to */
    struct strbuf trusted;
    char *urls[URLS_MAX];
    size_t urls_n, current;
    struct strbuf failure; /* the answer to all calls before retry_ms */
    int64_t retry_ms;
};

struct settings {
    settings_cb *get;
    const void *arg;
};

/* TLS settings need the prefix: without it, they are those of the brokers. */
static const char *setting(struct settings s, const char *name)
{
    char full[100];
    if (!s.get) return NULL;
    snprintf(full, sizeof full, "schema.registry.%s", name);
    const char *value = s.get(s.arg, full);
    return value || strncmp(name, "ssl.", 4) == 0 ? value : s.get(s.arg, name);
}

static const char *setting_keep(struct remote_http *h, struct settings s, const char *name)
{
    const char *value = setting(s, name);
    return value ? arena_printf(&h->settings, "%s", value) : NULL;
}

static int setting_refuse(struct strbuf *why, const char *reason)
{
    strbuf_add_cstr(why, reason);
    return ERR_INVALID_CONFIG;
}

static int urls_parse(struct remote_http *h, struct slice list, struct strbuf *why)
{
    for (struct slice url; text_take_name(&list, &url);) {
        if (h->urls_n == URLS_MAX) return setting_refuse(why, "a schema registry can have at most 16 URLs");
        while (url.n && url.p[url.n - 1] == '/') url.n--;
        const char *s = h->urls[h->urls_n++] = xstrndup(url.p, url.n);
        if (!url_is_web(s))
            return setting_refuse(why, "the schema registry's URL must begin with http:// or https://");
    }
    return h->urls_n ? 0 : setting_refuse(why, "the schema registry's URL is empty");
}

static int login_configure(struct remote_http *h, struct settings s, struct strbuf *why)
{
    static const char *const headers[][2] = {{"bearer.auth.token", "Authorization"},
                                             {"bearer.auth.logical.cluster", "target-sr-cluster"},
                                             {"bearer.auth.identity.pool.id", "Confluent-Identity-Pool-Id"}};
    const char *basic = setting(s, "basic.auth.credentials.source"),
               *bearer = setting(s, "bearer.auth.credentials.source");
    if (basic && strcmp(basic, "USER_INFO") != 0 && strcmp(basic, "URL") != 0)
        return setting_refuse(why, "basic.auth.credentials.source must be USER_INFO or URL");
    if (bearer && strcmp(bearer, "STATIC_TOKEN") != 0)
        return setting_refuse(why, "bearer.auth.credentials.source must be STATIC_TOKEN");
    h->request.user = setting_keep(h, s, "basic.auth.user.info");
    for (size_t i = 0; i < NELEMS(headers); i++) {
        const char *value = setting(s, headers[i][0]);
        if (value && i == 0) value = arena_printf(&h->settings, "Bearer %s", value);
        if (value && *value) http_header_add(&h->request, headers[i][1], slice_cstr(value));
    }
    return 0;
}

static bool has_https(const struct remote_http *h)
{
    for (size_t i = 0; i < h->urls_n; i++)
        if (url_has_scheme(h->urls[i], "https")) return true;
    return false;
}

static int trust_configure(struct remote_http *h, struct os *os, struct settings s, struct strbuf *why)
{
    const char *path = setting(s, "ssl.truststore.location");
    struct strbuf fault = {0};
    if (!path || !*path) return 0;
    int rc = tls_trusted_pem(os, path, setting(s, "ssl.truststore.password"), &h->trusted, &fault);
    if (rc && has_https(h))
        strbuf_printf(why, "schema.registry.ssl.truststore.location: %s", strbuf_cstr(&fault));
    else if (rc) { /* Only a redirect could need the store, and must not fall back to the system's
                      authorities. */
        strbuf_reset(&h->trusted);
        strbuf_add_cstr(&h->trusted, "no certificate\n");
        rc = 0;
    }
    strbuf_fini(&fault);
    return rc;
}

static int tls_configure(struct remote_http *h, struct os *os, struct settings s, struct strbuf *why)
{
    const char *type = setting(s, "ssl.keystore.type");
    const char *identification = setting(s, "ssl.endpoint.identification.algorithm");
    bool pem = type && strcasecmp(type, "PEM") == 0;
    int rc = trust_configure(h, os, s, why);
    h->request.tls = (struct http_tls){
        .trust = strbuf_slice(&h->trusted),
        .any_name = identification && !*identification,
        .key_file = setting_keep(h, s, "ssl.keystore.location"),
        .key_password = setting_keep(h, s, pem ? "ssl.key.password" : "ssl.keystore.password"),
        .key_is_pem = pem};
    return rc;
}

int remote_http_new(struct os *os, const char *urls, settings_cb *get, const void *arg,
                    struct remote_http **out, struct strbuf *why)
{
    struct remote_http *h = xcalloc(1, sizeof *h);
    const struct settings s = {get, arg};
    arena_init(&h->settings);
    int rc = urls_parse(h, slice_cstr(urls), why);
    h->request = (struct http_request){.connect_ms = h->urls_n > 1 ? CONNECT_MS : REQUEST_MS,
                                       .timeout_ms = REQUEST_MS,
                                       .response_bytes_max = BODY_BYTES_MAX,
                                       .redirects = HTTP_REDIRECTS_STRICT,
                                       .path_as_is = true};
    http_header_add(&h->request, "Content-Type", slice_cstr("application/vnd.schemaregistry.v1+json"));
    if (rc == 0) rc = http_client_new(NULL, &h->client, why);
    if (rc == 0) rc = login_configure(h, s, why);
    if (rc == 0) rc = tls_configure(h, os, s, why);
    if (rc == 0) *out = h;
    else remote_http_free(h);
    return rc;
}

void remote_http_free(struct remote_http *h)
{
    http_client_free(h->client);
    http_request_fini(&h->request);
    arena_fini(&h->settings);
    for (size_t i = 0; i < h->urls_n; i++) free(h->urls[i]);
    strbuf_fini(&h->trusted);
    strbuf_fini(&h->failure);
    free(h);
}

/* Only an answer with one of the registry's own five-digit codes proves that something does not exist. A
 * plain 404 comes from a proxy or a wrong URL. */
static int status_explain(struct remote_http *h, int status)
{
    json_t *error = json_loadb(strbuf_cstr(&h->request.response), h->request.response.n, 0, NULL);
    const char *message = json_string_value(json_object_get(error, "message"));
    bool specific = json_integer_value(json_object_get(error, "error_code")) >= 10000;
    strbuf_printf(&h->failure, " returned status %d%s", status, message ? ": " : "");
    if (message) text_add_printable(&h->failure, slice_of(message, strnlen(message, 1000)));
    json_decref(error);
    return status == 404 && specific                         ? ERR_NOENT
           : status == 409 || status == 413 || status == 422 ? ERR_FORMAT
                                                             : ERR_IO;
}

int remote_http_status(const struct remote_http *h)
{
    return h->request.result == HTTP_ANSWERED ? h->request.status : 0;
}

static int request_send(struct remote_http *h, const char *path, const char *request, int *status)
{
    struct http_request *q = &h->request;
    struct strbuf url = {0};
    strbuf_printf(&url, "%s%s", h->urls[h->current], path);
    q->url = url.s;
    q->body = request ? slice_cstr(request) : (struct slice){0};
    http_send(h->client, q);
    http_wait(h->client, -1);
    const char *proxy = http_proxy_variable(q);
    strbuf_fini(&url);
    *status = remote_http_status(h);
    if (*status == 200) return 0;
    strbuf_reset(&h->failure);
    strbuf_add_cstr(&h->failure, "the schema registry at ");
    url_add_shown(&h->failure, h->urls[h->current]);
    if (proxy && (!*status || *status >= 500)) strbuf_printf(&h->failure, " (or the proxy in %s)", proxy);
    if (q->result == HTTP_ANSWERED) return status_explain(h, *status);
    if (q->result == HTTP_TOO_LARGE) strbuf_add_cstr(&h->failure, " sent more than 32 MiB");
    else strbuf_printf(&h->failure, " cannot be reached: %s", q->cause);
    return ERR_IO;
}

int remote_http_call(struct remote_http *h, const char *path, const char *request, struct strbuf *body,
                     struct strbuf *why)
{
    int rc = ERR_IO;
    for (size_t tried = 0; os_now_mono_ms() >= h->retry_ms;) {
        int status;
        rc = request_send(h, path, request, &status);
        bool unrouted = status == 404 && rc != ERR_NOENT; /* or the registry lacks this call */
        if (status && !unrouted && !backoff_status_is_transient(status)) break;
        h->current = (h->current + 1) % h->urls_n;
        if (++tried < h->urls_n) continue;
        if (!unrouted) h->retry_ms = os_now_mono_ms() + REMOTE_RETRY_MS;
        break;
    }
    strbuf_add_slice(rc ? why : body, strbuf_slice(rc ? &h->failure : &h->request.response));
    return rc;
}

int remote_http_send(struct remote_http *h, const char *method, const char *path, const char *request,
                     struct strbuf *body, struct strbuf *why)
{
    h->request.method = method;
    int rc = remote_http_call(h, path, request, body, why);
    h->request.method = NULL;
    return rc;
}
