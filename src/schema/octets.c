#include "schema/octets.h"

#include <endian.h>
#include <math.h>

bool octets_varint(struct slice *in, uint64_t *out)
{
    *out = 0;
    for (size_t i = 0; i < in->n && i < 10; i++) {
        *out |= (uint64_t)(in->p[i] & 0x7f) << (7 * i);
        if (in->p[i] & 0x80) continue;
        if (i == 9 && in->p[i] > 1) return false;
        *in = slice_of(in->p + i + 1, in->n - i - 1);
        return true;
    }
    return false;
}

bool octets_zigzag(struct slice *in, int64_t *out)
{
    uint64_t v;
    bool ok = octets_varint(in, &v);
    *out = octets_unzigzag(v);
    return ok;
}

bool octets_fixed(struct slice *in, size_t bytes, uint64_t *out)
{
    struct slice s;
    *out = 0;
    if (!octets_take(in, bytes, &s)) return false;
    while (bytes) *out = *out << 8 | s.p[--bytes];
    return true;
}

void octets_add_varint(struct strbuf *out, uint64_t v)
{
    uint8_t bytes[10], *p = bytes;
    for (; v >= 0x80; v >>= 7) *p++ = (uint8_t)(v | 0x80);
    *p++ = (uint8_t)v;
    strbuf_add(out, bytes, (size_t)(p - bytes));
}

void octets_add_zigzag(struct strbuf *out, int64_t v)
{
    octets_add_varint(out, (uint64_t)v << 1 ^ (v < 0 ? UINT64_MAX : 0));
}

void octets_add_fixed(struct strbuf *out, size_t bytes, uint64_t v)
{
    ASSERT(bytes <= sizeof v);
    strbuf_add(out, &(uint64_t){htole64(v)}, bytes);
}

bool octets_add_real(struct strbuf *out, double v, bool single)
{
    float f = (float)v;
    uint32_t narrow;
    uint64_t wide;
    memcpy(&narrow, &f, sizeof f);
    memcpy(&wide, &v, sizeof v);
    octets_add_fixed(out, single ? 4 : 8, single ? narrow : wide);
    return !single || isfinite(f) || !isfinite(v);
}

void octets_truncate(struct strbuf *out, size_t n)
{
    out->n = n;
    if (out->s) out->s[n] = 0;
}
