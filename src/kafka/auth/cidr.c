#include "auth/cidr.h"
#include "base/text.h"
#include "base/ip.h"

#define V4_PREFIX_BITS 96 /* of ::ffff:a.b.c.d */

struct cidr {
    struct ip ip;
    int bits;
};

static bool cidr_is_v4(const struct ip *ip)
{
    static const struct ip mapped = {{[10] = 0xff, 0xff}};
    return memcmp(ip->b, mapped.b, V4_PREFIX_BITS / 8) == 0;
}

/* Kafka also accepts [::1] and 010.0.0.1, so a denial that it stored may be written that way. */
static bool cidr_parse_address(struct slice s, struct ip *out)
{
    uint8_t text[16] = {0};
    size_t n = 0;
    if (memchr(s.p, ':', s.n)) {
        bool brackets = s.p[0] == '[' && s.p[s.n - 1] == ']';
        return ip_parse(brackets ? slice_of(s.p + 1, s.n - 2) : s, out) && !cidr_is_v4(out);
    }
    if (s.n > sizeof text || memchr(s.p, '%', s.n)) return false;
    for (size_t i = 0; i < s.n; i++) {
        bool leading = (!n || text[n - 1] == '.') && i + 1 < s.n && s.p[i + 1] != '.';
        if (s.p[i] != '0' || !leading) text[n++] = s.p[i];
    }
    return n && ip_parse(slice_of(text, n), out);
}

static bool cidr_parse(struct slice s, struct cidr *out)
{
    const uint8_t *slash = s.n ? memchr(s.p, '/', s.n) : NULL;
    if (!slash) return false;
    size_t n = (size_t)(slash - s.p);
    if (n + 1 == s.n || !cidr_parse_address(slice_of(s.p, n), &out->ip)) return false;
    int64_t bits;
    if (s.p[n + 1] < '0' || !text_i64(slice_of(slash + 1, s.n - n - 1), &bits) || bits > 128) return false;
    out->bits = (int)bits;
    if (cidr_is_v4(&out->ip)) out->bits += V4_PREFIX_BITS;
    return out->bits <= 128;
}

bool cidr_valid(struct slice range)
{
    struct cidr c;
    return cidr_parse(range, &c);
}

bool cidr_contains(struct slice range, struct slice address)
{
    struct cidr c;
    struct ip ip;
    if (!cidr_parse(range, &c) || !ip_parse(address, &ip) || cidr_is_v4(&ip) != cidr_is_v4(&c.ip))
        return false;
    int whole = c.bits / 8, rest = c.bits % 8;
    return memcmp(ip.b, c.ip.b, (size_t)whole) == 0 &&
           (!rest || (ip.b[whole] ^ c.ip.b[whole]) >> (8 - rest) == 0);
}
