#include "web/foreign.h"
#include "base/url.h"

#include <strings.h>

bool foreign_write(const struct web_asked *q)
{
    if (strcmp(q->method, "GET") == 0 || strcmp(q->method, "HEAD") == 0 || strcmp(q->method, "OPTIONS") == 0)
        return false;
    if (q->fetch_site && strcmp(q->fetch_site, "none") != 0 && strcmp(q->fetch_site, "same-origin") != 0)
        return true;
    if (q->fetch_site || !q->origin) return false;
    const struct url from = url_split(slice_cstr(q->origin)); /* "null": a page that hides where it is from */
    return !from.scheme.p || from.login.p || !q->host ||
           strcasecmp((const char *)from.server.p, q->host) != 0;
}

/* What stands before the port, without a dot at its end. */
static struct slice name_of(const char *host)
{
    size_t n = *host == '[' ? strcspn(host, "]") + 1 : strcspn(host, ":");
    if (n > 1 && host[n - 1] == '.') n--;
    return slice_of(host, n);
}
static bool is(struct slice s, const char *name)
{
    return strlen(name) == s.n && strncasecmp((const char *)s.p, name, s.n) == 0;
}
/* No domain under these can be had in public, so no page's name ends with them (RFC 6761, RFC 8375, and those
 * that RFC 6762 finds in private networks, appendix G). The last two are the usual namespaces in
 * Kubernetes' SERVICE.NAMESPACE; not every namespace can be listed, because some are top-level domains. */
static bool is_local(struct slice name)
{
    static const char *const ends[] = {"localhost", "local",   "localdomain", "internal", "svc",
                                       "home.arpa", "lan",     "home",        "corp",     "intranet",
                                       "private",   "default", "kafka"};
    const char *p = (const char *)name.p;
    if (!memchr(p, '.', name.n)) return true;
    for (size_t i = 0; i < NELEMS(ends); i++) {
        size_t n = strlen(ends[i]);
        if (name.n > n && p[name.n - n - 1] == '.' && is(slice_of(p + name.n - n, n), ends[i])) return true;
    }
    return false;
}
bool foreign_host(const char *host, const char *names)
{
    if (!host || !*host) return false; /* HTTP/1.0 */
    const struct slice name = name_of(host);
    size_t digits = 0;
    while (digits < name.n && strchr("0123456789.", name.p[digits])) digits++;
    if (*host == '[' || digits == name.n || is_local(name)) return false;
    for (const char *p = names; *p; p += *p == ',') {
        p += strspn(p, " ");
        struct slice one = slice_of(p, strcspn(p, ", "));
        if (one.n > 1 && p[one.n - 1] == '.' && *p != '*') one.n--;
        if (slice_eq_cstr(one, "*") || (one.n == name.n && strncasecmp(p, (const char *)name.p, one.n) == 0))
            return false;
        p += strcspn(p, ",");
    }
    return true;
}

bool foreign_names_are_valid(const char *names)
{
    for (const char *p = names; *p; p += *p == ',') {
        p += strspn(p, " ");
        size_t n = strcspn(p, ", ");
        const char *colon = memchr(p, ':', n);
        bool is_ipv6 = colon && memchr(colon + 1, ':', n - (size_t)(colon + 1 - p)) && !memchr(p, '/', n);
        if (!is_ipv6 && !is(slice_of(p, n), "*") && (strcspn(p, ":/*@") < n || *p == '.')) return false;
        p += n + strspn(p + n, " ");
        if (*p && *p != ',') return false;
    }
    return true;
}

bool foreign_can_reach(const char *host)
{
    return strcasecmp(host, "localhost") != 0 && strcmp(host, "::1") != 0 &&
           (strncmp(host, "127.", 4) != 0 || host[strspn(host, "0123456789.")]);
}
