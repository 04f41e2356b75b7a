#include "http/http.h"
#include "base/url.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

/* The headers are kept as lines in libcurl's notation, in which "Name;" is a header without a value. */
void http_header_add(struct http_request *q, const char *name, struct slice value)
{
    size_t n = 0;
    while (n < value.n && value.p[n] && value.p[n] != '\r' && value.p[n] != '\n') n++;
    strbuf_add(&q->headers, name, strcspn(name, "\r\n"));
    strbuf_add_cstr(&q->headers, n ? ": " : ";");
    if (n) strbuf_add(&q->headers, value.p, n);
    strbuf_add_char(&q->headers, '\n');
}

void http_request_fini(struct http_request *q)
{
    ASSERT(!q->transfer);
    strbuf_fini(&q->headers);
    strbuf_fini(&q->response);
    q->headers = q->response = (struct strbuf){0};
}

bool http_is_direct(const struct http_request *q)
{
    const struct slice host = url_split(slice_cstr(q->url)).host;
    const char *name = (const char *)host.p;
    /* A proxy would take these names to mean itself. */
    return q->direct || (host.n == strlen("localhost") && strncasecmp(name, "localhost", host.n) == 0) ||
           slice_eq_cstr(host, "::1") ||
           (strncmp(name, "127.", 4) == 0 && strspn(name, "0123456789.") == host.n);
}

const char *http_proxy_variable(const struct http_request *q)
{
    static const char *const names[] = {"http_proxy", "https_proxy", "HTTPS_PROXY", "all_proxy", "ALL_PROXY"};
    bool tls = url_has_scheme(q->url, "https");
    for (size_t i = 0; i < NELEMS(names) && !http_is_direct(q); i++) {
        const char *value = getenv(names[i]);
        if (value && *value && (i >= 3 || tls == (i > 0))) return names[i];
    }
    return NULL;
}

enum http_result http_fetch(struct http_request *q)
{
    struct http_client *c = NULL;
    struct strbuf why = {0};
    if (http_client_new(NULL, &c, &why) == 0) {
        http_send(c, q);
        http_wait(c, -1);
    } else {
        q->result = HTTP_BROKEN;
        q->status = 0;
        q->cause = "the HTTP client cannot be started";
        snprintf(q->why, sizeof q->why, "%s", strbuf_cstr(&why));
    }
    http_client_free(c);
    strbuf_fini(&why);
    return q->result;
}
