#include "schema/decimal.h"

#include <ctype.h>
#include <float.h>
#include <stdlib.h>

#define EXPONENT_MAX INT64_C(1000000000000)
#define STORED_BYTES_MAX (DECIMAL_DIGITS_MAX / 2) /* a byte holds more than two digits */

static bool exponent_parse(const uint8_t *p, const uint8_t *end, int64_t *out)
{
    *out = 0;
    if (p == end) return true;
    if ((*p++ | 0x20) != 'e' || p == end) return false;
    bool negative = *p == '-';
    p += negative || *p == '+';
    if (p == end) return false;
    for (; p < end && isdigit(*p); p++) *out = min_i64(*out * 10 + (*p - '0'), EXPONENT_MAX);
    if (negative) *out = -*out;
    return p == end;
}

bool decimal_parse(struct slice text, struct decimal *out)
{
    if (!text.n) return false;
    const uint8_t *end = text.p + text.n, *first = text.p + (*text.p == '-' || *text.p == '+'), *p = first;
    const uint8_t *point = NULL;
    int64_t exponent;
    for (; p < end && (isdigit(*p) || (*p == '.' && !point)); p++)
        if (*p == '.') point = p;
    if (p - first == (point != NULL) || !exponent_parse(p, end, &exponent)) return false;
    if (!point) point = p;
    while (first < p && (*first == '0' || *first == '.')) first++;
    while (first < p && (p[-1] == '0' || p[-1] == '.')) p--;
    *out = (struct decimal){.negative = *text.p == '-' && first < p,
                            .digits = slice_of(first, (size_t)(p - first)),
                            .exponent = first < p ? exponent + (point - first) + (first > point) : 0};
    return true;
}

bool decimal_is_whole(const struct decimal *d)
{
    struct slice digits = d->digits;
    return !digits.n || (int64_t)digits.n - (memchr(digits.p, '.', digits.n) != NULL) <= d->exponent;
}

/* Returns 0 after the last digit. */
static int digit_take(struct slice *digits)
{
    if (!digits->n) return 0;
    size_t point = *digits->p == '.';
    int digit = digits->p[point] - '0';
    *digits = slice_of(digits->p + point + 1, digits->n - point - 1);
    return digit;
}

static int sign_of(const struct decimal *d)
{
    return d->negative ? -1 : d->digits.n > 0;
}

int decimal_cmp(const struct decimal *a, const struct decimal *b)
{
    struct slice x = a->digits, y = b->digits;
    if (sign_of(a) != sign_of(b)) return sign_of(a) - sign_of(b);
    int order = (a->exponent > b->exponent) - (a->exponent < b->exponent);
    while (!order && (x.n || y.n)) order = digit_take(&x) - digit_take(&y);
    return sign_of(a) * order;
}

double decimal_real(const struct decimal *d, const char *text)
{
    static const double powers[] = {1e0,  1e1,  1e2,  1e3,  1e4,  1e5,  1e6,  1e7,  1e8,  1e9,  1e10, 1e11,
                                    1e12, 1e13, 1e14, 1e15, 1e16, 1e17, 1e18, 1e19, 1e20, 1e21, 1e22};
    int64_t whole = 0, exponent = d->exponent;
    if (FLT_EVAL_METHOD != 0 || !d->digits.n || d->digits.n > DBL_DIG) return strtod(text, NULL);
    for (struct slice digits = d->digits; digits.n; exponent--) whole = whole * 10 + digit_take(&digits);
    if (llabs(exponent) >= (int64_t)NELEMS(powers)) return strtod(text, NULL);

    /* Both operands are exact, so the one rounding is the right one (Clinger, "How to Read Floating Point
     * Numbers Accurately", 1990). */
    double real = exponent < 0 ? (double)whole / powers[-exponent] : (double)whole * powers[exponent];
    return d->negative ? -real : real;
}

/* ---- big-endian integers ---- */
static void integer_negate(uint8_t *p, size_t n)
{
    for (unsigned carry = 1; n--; carry >>= 8) {
        carry += (uint8_t)~p[n];
        p[n] = (uint8_t)carry;
    }
}

/* Returns the remainder. */
static unsigned integer_divide_by_ten(uint8_t *p, size_t n)
{
    unsigned rest = 0;
    for (size_t i = 0; i < n; i++, rest %= 10) {
        rest = rest << 8 | p[i];
        p[i] = (uint8_t)(rest / 10);
    }
    return rest;
}

static void integer_append_digit(uint8_t *p, size_t n, unsigned digit)
{
    for (unsigned carry = digit; n--; carry >>= 8) {
        carry += p[n] * 10U;
        p[n] = (uint8_t)carry;
    }
}

bool decimal_print_stored(struct slice bytes, int precision, int scale, struct strbuf *out)
{
    uint8_t integer[STORED_BYTES_MAX];
    char digits[DECIMAL_DIGITS_MAX + 1] = ""; /* the last one first */
    int n = 0;
    if (!bytes.n || bytes.n > sizeof integer) return false;
    memcpy(integer, bytes.p, bytes.n);
    if (*bytes.p & 0x80) integer_negate(integer, bytes.n);
    for (size_t at = 0;; n++) {
        while (at < bytes.n && !integer[at]) at++;
        if (at == bytes.n) break;
        if (n == precision) return false;
        digits[n] = (char)integer_divide_by_ten(integer + at, bytes.n - at);
    }
    if (*bytes.p & 0x80) strbuf_add_char(out, '-');
    for (int i = n > scale ? n - 1 : scale; i >= 0; i--) {
        strbuf_add_char(out, (char)('0' + digits[i]));
        if (i && i == scale) strbuf_add_char(out, '.');
    }
    return true;
}

bool decimal_store(const struct decimal *d, int precision, int scale, struct strbuf *out)
{
    uint8_t integer[STORED_BYTES_MAX] = {0};
    struct slice digits = d->digits;
    int64_t digits_n = digits.n ? d->exponent + scale : 0;
    if (digits_n < 0 || digits_n > precision) return false;
    size_t n = min_size((size_t)digits_n / 2 + 2, sizeof integer), at = 0;
    for (int64_t i = 0; i < digits_n; i++) integer_append_digit(integer, n, (unsigned)digit_take(&digits));
    if (digits.n) return false;
    if (d->negative) integer_negate(integer, n);
    while (at + 1 < n && integer[at] == (integer[at + 1] & 0x80 ? 0xff : 0)) at++;
    strbuf_add(out, integer + at, n - at);
    return true;
}

bool decimal_may_be_thousands(struct slice text)
{
    size_t first = text.n && (text.p[0] == '-' || text.p[0] == '+');
    if (text.n < first + 5 || text.n > first + 7 || text.p[first] == '0') return false;
    for (size_t i = first; i < text.n; i++)
        if (i == text.n - 4 ? text.p[i] != '.' : text.p[i] < '0' || text.p[i] > '9') return false;
    return true;
}
