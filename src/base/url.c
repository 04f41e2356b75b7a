#include "base/url.h"
#include "base/percent.h"
#include "base/text.h"

#include <strings.h>

struct url url_split(struct slice text)
{
    struct url u = {0};
    const uint8_t *p = text.p ? text.p : (const uint8_t *)"", *end = p + text.n;
    const uint8_t *separator = memmem(p, text.n, "://", 3);
    if (separator) {
        u.scheme = slice_of(p, (size_t)(separator - p));
        p = separator + 3;
    }

    const uint8_t *rest = p;
    while (rest < end && !memchr("/?#", *rest, 3)) rest++;
    const uint8_t *at = memrchr(p, '@', (size_t)(rest - p));
    if (at) {
        u.login = slice_of(p, (size_t)(at - p));
        p = at + 1;
    }
    u.host = u.server = slice_of(p, (size_t)(rest - p));
    u.rest = slice_of(rest, (size_t)(end - rest));

    const uint8_t *colon = u.server.n && rest[-1] != ']' ? memrchr(p, ':', u.server.n) : NULL;
    if (colon) {
        u.host.n = (size_t)(colon - p);
        u.port = slice_of(colon + 1, (size_t)(rest - colon - 1));
    }
    if (u.host.n > 1 && *p == '[' && p[u.host.n - 1] == ']') u.host = slice_of(p + 1, u.host.n - 2);
    return u;
}

int32_t url_port(const struct url *u)
{
    int64_t port;
    return text_i64(u->port, &port) && port >= 0 && port <= UINT16_MAX ? (int32_t)port : -1;
}

bool url_has_scheme(const char *url, const char *scheme)
{
    size_t n = strlen(scheme);
    return strncasecmp(url, scheme, n) == 0 && strncmp(url + n, "://", 3) == 0;
}

bool url_is_web(const char *url)
{
    return url_has_scheme(url, "http") || url_has_scheme(url, "https");
}

char *url_directory(const char *url)
{
    if (strncasecmp(url, "file:", 5) == 0) return percent_file_path(url);
    return url_split(slice_cstr(url)).scheme.p ? NULL : xstrdup(url);
}
