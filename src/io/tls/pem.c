#include "tls/pem.h"

#include <ctype.h>

#define BEGIN "-----BEGIN "
#define END "-----END "
#define DASHES "-----"
#define LINE_BYTES 64

/* Where `what` stands; the end: nowhere. */
static const uint8_t *find(const uint8_t *p, const uint8_t *end, const char *what)
{
    const uint8_t *at = p < end ? memmem(p, (size_t)(end - p), what, strlen(what)) : NULL;
    return at ? at : end;
}

/* An encrypted key has lines of its own before the base64 (RFC 1421): "Proc-Type: 4,ENCRYPTED". */
static void add_lines(struct slice body, struct strbuf *out)
{
    for (const uint8_t *p = body.p, *end = p + body.n; p < end;) {
        const uint8_t *next = p;
        while (next < end && *next != '\n' && *next != '\r') next++;
        const uint8_t *last = next;
        while (p < last && isblank(*p)) p++;
        while (last > p && isblank(last[-1])) last--;
        strbuf_add(out, p, (size_t)(last - p));
        strbuf_add_char(out, '\n');
        p = next + (end - next > 1 && next[0] == '\r' && next[1] == '\n') + 1;
    }
}

static void add_base64(struct slice body, struct strbuf *out)
{
    int column = 0;
    for (size_t i = 0; i < body.n; i++) {
        if (isspace(body.p[i])) continue;
        if (column == LINE_BYTES) {
            strbuf_add_char(out, '\n');
            column = 0;
        }
        strbuf_add_char(out, (char)body.p[i]);
        column++;
    }
    strbuf_add_char(out, '\n');
}

int pem_tidy(struct slice text, struct strbuf *out)
{
    const uint8_t *end = text.p + text.n, *p = find(text.p, end, BEGIN);
    int certificates = 0;
    while (p < end) {
        const uint8_t *label = p + strlen(BEGIN), *body = find(label, end, DASHES),
                      *last = find(body, end, END);
        struct slice name = slice_of(label, (size_t)(body - label));
        certificates +=
            memmem(name.p, name.n, "CERTIFICATE", 11) != NULL && !memmem(name.p, name.n, "REQUEST", 7);
        if (last == end || last - body < (ptrdiff_t)strlen(DASHES)) break; /* it was cut off */
        body += strlen(DASHES);
        while (body < last && isspace(*body)) body++;
        struct slice inner = slice_of(body, (size_t)(last - body));
        strbuf_printf(out, BEGIN "%.*s" DASHES "\n", (int)name.n, (const char *)name.p);
        if (find(inner.p, last, ":") < last) add_lines(inner, out);
        else add_base64(inner, out);
        strbuf_printf(out, END "%.*s" DASHES "\n", (int)name.n, (const char *)name.p);
        p = find(last, end, BEGIN);
    }
    return certificates;
}
