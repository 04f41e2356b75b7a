#include "base/percent.h"

#include <strings.h>

char *percent_decoded(const char *p, size_t n, char slash)
{
    char *out = xmalloc(n + 1), *to = out;
    for (size_t i = 0; i < n; i++) {
        int high = p[i] == '%' && n - i > 2 ? hex_digit((uint8_t)p[i + 1]) : -1,
            low = high < 0 ? -1 : hex_digit((uint8_t)p[i + 2]), code = low < 0 ? 0 : high * 16 + low;
        *to++ = code == '/' ? slash : code ? (char)code : p[i];
        if (code) i += 2;
    }
    *to = 0;
    return out;
}

char *percent_file_path(const char *url)
{
    if (strncasecmp(url, "file:", 5) != 0) return NULL;
    url += strncmp(url + 5, "//", 2) == 0 ? 7 : 5;
    return percent_decoded(url, strlen(url), '/');
}

void url_add_shown(struct strbuf *out, const char *url)
{
    const char *scheme = strstr(url, "://"), *host = scheme ? scheme + 3 : url;
    size_t n = strncmp(url, "{{", 2) == 0 || !scheme ? 0 : strcspn(host, "/?#{");
    const char *login = memrchr(host, '@', n);
    /* A password may contain a slash, so an apparent host and port may be the login's beginning. */
    if (!login && memchr(host, ':', n) && strchr(host + n, '@')) n = 0;
    if (login) n -= (size_t)(login + 1 - host), host = login + 1;
    if (n) strbuf_printf(out, "%.*s%.*s", (int)(scheme + 3 - url), url, (int)n, host);
    if (*url && (!n || (host[n] && strcmp(host + n, "/") != 0)))
        strbuf_add_cstr(out, n ? "/" URL_HIDDEN : URL_HIDDEN);
}

void percent_add(struct strbuf *out, struct slice s)
{
    for (size_t i = 0; i < s.n; i++) {
        uint8_t c = s.p[i];
        bool plain = (c >= '0' && c <= '9') || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z') || strchr("-._~", c);
        if (plain && c) strbuf_add_char(out, (char)c);
        else strbuf_printf(out, "%%%02X", c);
    }
}
