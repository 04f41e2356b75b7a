#include "base/base64.h"

static int digit(uint8_t c)
{
    if (c >= 'A' && c <= 'Z') return c - 'A';
    if (c >= 'a' && c <= 'z') return c - 'a' + 26;
    if (c >= '0' && c <= '9') return c - '0' + 52;
    return c == '+' || c == '-' ? 62 : c == '/' || c == '_' ? 63 : -1;
}
bool base64_read(struct slice in, struct strbuf *out)
{
    uint32_t bits = 0;
    int n = 0;
    while (in.n && in.p[in.n - 1] == '=') in.n--;
    for (size_t i = 0; i < in.n; i++) {
        int d = digit(in.p[i]);
        if (d < 0) return false;
        bits = bits << 6 | (uint32_t)d;
        if ((n += 6) >= 8) strbuf_add_char(out, (char)(bits >> (n -= 8)));
    }
    return in.n % 4 != 1;
}
void base64_add(struct strbuf *b, const void *p, size_t n)
{
    struct strbuf quoted;
    strbuf_init(&quoted);
    strbuf_add_base64(&quoted, slice_of(p, n));
    strbuf_add(b, quoted.s + 1, quoted.n - 2);
    strbuf_fini(&quoted);
}
