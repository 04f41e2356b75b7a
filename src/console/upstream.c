#include "console/upstream.h"
#include "base/percent.h"
#include "base/text.h"
#include "base/url.h"

#include <stdlib.h>

#define TIMEOUT_MS 20000
#define CONNECT_MS 3000
#define RESPONSE_BYTES_MAX (4 << 20)

static const char *text_keep(struct ask *a, struct strbuf *b)
{
    const char *text = arena_strndup(&a->arena, strbuf_cstr(b), b->n);
    strbuf_fini(b);
    return text;
}

static int without_end_slash(const char *url, size_t n)
{
    while (n && url[n - 1] == '/') n--;
    return (int)n;
}

const char *upstream_base(struct ask *a, const char *url)
{
    const struct url u = url_split(slice_cstr(url));
    /* A password may contain a slash. */
    const char *host = (const char *)(u.login.p ? u.login.p : u.server.p), *at = strrchr(host, '@'),
               *rest = at ? at + 1 : host;
    return arena_printf(&a->arena, "%.*s%.*s", (int)(host - url), url,
                        without_end_slash(rest, strcspn(rest, ",")), rest);
}

const char *upstream_segment(struct ask *a, const char *name)
{
    struct strbuf b = {0};
    if (strcmp(name, ".") == 0 || strcmp(name, "..") == 0) ask_fail(a, 400, "a name cannot be %s", name);
    percent_add(&b, slice_cstr(name));
    return text_keep(a, &b);
}

const char *upstream_json(struct ask *a, const json_t *value)
{
    char *text = json_dumps(value, JSON_COMPACT | JSON_ENCODE_ANY | JSON_REAL_PRECISION(15));
    const char *kept = arena_printf(&a->arena, "%s", text ? text : "null");
    free(text);
    return kept;
}

const char *upstream_word(struct ask *a, const char *word)
{
    struct strbuf b = {0};
    strbuf_add_char(&b, 'x'); /* so that the word gets its space */
    text_add_shell_word(&b, slice_cstr(word));
    return text_keep(a, &b) + 1;
}

const char *upstream_curl(struct ask *a, const char *method, const char *url, const char *path,
                          const char *body)
{
    struct strbuf b = {0};
    strbuf_printf(&b, "curl -fsS%s", strchr(url, '@') ? " --user \"$LOGIN\"" : "");
    if (strcmp(method, "GET") != 0) strbuf_printf(&b, " -X %s", method);
    text_add_shell_word(&b, slice_cstr(arena_printf(&a->arena, "%s%s", upstream_base(a, url), path)));
    if (body)
        strbuf_printf(&b, " -H 'Content-Type: application/json' --data-binary%s", upstream_word(a, body));
    return text_keep(a, &b);
}

static const char *complaint_in(const json_t *response)
{
    static const char *const names[] = {"message", "Message", "error"};
    for (size_t i = 0; i < NELEMS(names); i++)
        if (json_is_string(json_object_get(response, names[i])))
            return json_string_value(json_object_get(response, names[i]));
    return NULL;
}

json_t *upstream_call(struct ask *a, const char *who, const char *base, const char *path,
                      struct http_request *q)
{
    json_t *response = NULL;
    q->url = arena_printf(&a->arena, "%.*s%s", without_end_slash(base, strlen(base)), base, path);
    q->timeout_ms = TIMEOUT_MS;
    q->connect_ms = CONNECT_MS;
    q->response_bytes_max = RESPONSE_BYTES_MAX;
    if (!a->status && http_fetch(q) != HTTP_ANSWERED)
        ask_fail(a, 502, "%s at %s %s: %s", who, upstream_base(a, base),
                 q->sent ? "did not respond in full" : "cannot be reached", q->cause);
    if (!a->status) {
        response =
            q->response.n ? json_loadb(q->response.s, q->response.n, JSON_ALLOW_NUL, NULL) : json_null();
        const char *complaint = complaint_in(response);
        /* The service's 401 and 403 are about the console's login, not about the person's. */
        if (q->status / 100 != 2)
            ask_fail(a, q->status >= 500 ? 502 : 422, "%s returned status %d%s%s", who, q->status,
                     complaint ? ": " : "", complaint ? complaint : "");
        else if (!response) ask_fail(a, 502, "the response of %s is not JSON", who);
    }
    http_request_fini(q);
    if (!a->status) return response;
    json_decref(response);
    return NULL;
}
