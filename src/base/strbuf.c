#include "base/strbuf.h"
#include "base/text.h"

#include <float.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

void strbuf_init(struct strbuf *b)
{
    *b = (struct strbuf){0};
}

void strbuf_fini(struct strbuf *b)
{
    free(b->s);
    *b = (struct strbuf){0};
}

static void reserve(struct strbuf *b, size_t more)
{
    if (b->cap - b->n <= more) {
        size_t cap = max_size(b->cap * 2, b->n + more + 1);
        b->cap = max_size(cap, 64);
        b->s = xrealloc(b->s, b->cap);
        poison(b->s, b->n, b->cap - b->n);
    }
    unpoison(b->s, b->n, more + 1);
}

void strbuf_add(struct strbuf *b, const void *p, size_t n)
{
    reserve(b, n);
    if (n) memcpy(b->s + b->n, p, n);
    b->n += n;
    b->s[b->n] = 0;
}

void strbuf_add_char(struct strbuf *b, char c)
{
    strbuf_add(b, &c, 1);
}

void strbuf_vprintf(struct strbuf *b, const char *fmt, va_list ap)
{
    char small[256];
    va_list ap2;
    va_copy(ap2, ap);
    int n = vsnprintf(small, sizeof small, fmt, ap2);
    va_end(ap2);
    ASSERT(n >= 0);
    if ((size_t)n < sizeof small) {
        strbuf_add(b, small, (size_t)n);
        return;
    }
    reserve(b, (size_t)n);
    vsnprintf(b->s + b->n, (size_t)n + 1, fmt, ap);
    b->n += (size_t)n;
}

void strbuf_printf(struct strbuf *b, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    strbuf_vprintf(b, fmt, ap);
    va_end(ap);
}

void strbuf_add_i64(struct strbuf *b, int64_t value)
{
    char digits[20], *end = digits + sizeof digits, *p = end;
    uint64_t rest = value < 0 ? 0 - (uint64_t)value : (uint64_t)value;
    do *--p = (char)('0' + rest % 10);
    while (rest /= 10);
    if (value < 0) *--p = '-';
    strbuf_add(b, p, (size_t)(end - p));
}

/* Writes the character at s.p[*at], which is no plain ASCII, and passes it. Returns the end of the output. */
static char *json_special_put(char *out, struct slice s, size_t *at)
{
    static const char letters[0x20] = {['\b'] = 'b', ['\t'] = 't', ['\n'] = 'n', ['\f'] = 'f', ['\r'] = 'r'};
    uint8_t c = s.p[(*at)++];
    if (c < 0x20 && !letters[c]) return out + snprintf(out, 7, "\\u%04X", c);
    if (c < 0x20) return mempcpy(out, (char[]){'\\', letters[c]}, 2);
    size_t n = utf8_len(s.p + *at - 1, s.n - *at + 1);
    if (!n) return mempcpy(out, "\\ufffd", 6);
    *at += n - 1;
    return mempcpy(out, s.p + *at - n, n);
}

#define JSON_PIECE_BYTES 512
void strbuf_add_json(struct strbuf *b, struct slice s)
{
    char piece[JSON_PIECE_BYTES * 6 + 8], *out = piece;
    *out++ = '"';
    for (size_t at = 0;; out = piece) {
        for (size_t end = min_size(s.n, at + JSON_PIECE_BYTES); at < end;) {
            uint8_t c = s.p[at];
            if (c < 0x20 || c >= 0x80) {
                out = json_special_put(out, s, &at);
                continue;
            }
            *out = '\\'; /* without a branch, since quotes are frequent in a value that is JSON itself */
            out += c == '"' || c == '\\';
            *out++ = (char)c;
            at++;
        }
        if (at == s.n) *out++ = '"';
        strbuf_add(b, piece, (size_t)(out - piece));
        if (at == s.n) return;
    }
}

void strbuf_add_html(struct strbuf *b, struct slice s)
{
    for (size_t i = 0; i < s.n;) {
        uint8_t c = s.p[i];
        size_t len = utf8_len(s.p + i, s.n - i);
        bool blank = c == '\n' || c == '\t' || c == '\r';
        if (c == '&') strbuf_add_cstr(b, "&amp;");
        else if (c == '<') strbuf_add_cstr(b, "&lt;");
        else if (c == '>') strbuf_add_cstr(b, "&gt;");
        else if (c == '"') strbuf_add_cstr(b, "&quot;");
        else if (c == '\'') strbuf_add_cstr(b, "&#39;");
        else if (len == 0 || (c < 0x20 && !blank) || c == 0x7f) strbuf_add_cstr(b, "\xef\xbf\xbd");
        else strbuf_add(b, s.p + i, len);
        i += len ? len : 1;
    }
}

void strbuf_add_base64(struct strbuf *b, struct slice s)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    strbuf_add_char(b, '"');
    reserve(b, (s.n + 2) / 3 * 4);
    for (size_t i = 0; i < s.n; i += 3) {
        size_t n = min_size(3, s.n - i);
        uint32_t v = (uint32_t)s.p[i] << 16;
        if (n > 1) v |= (uint32_t)s.p[i + 1] << 8;
        if (n > 2) v |= s.p[i + 2];
        char out[4] = {digits[v >> 18], digits[v >> 12 & 63], n > 1 ? digits[v >> 6 & 63] : '=',
                       n > 2 ? digits[v & 63] : '='};
        memcpy(b->s + b->n, out, 4);
        b->n += 4;
    }
    strbuf_add_char(b, '"');
}

void strbuf_add_label(struct strbuf *b, struct slice s)
{
    for (size_t i = 0, n; i < s.n; i += n ? n : 1) {
        uint8_t c = s.p[i];
        n = utf8_len(s.p + i, s.n - i);
        if (c == '"' || c == '\\') strbuf_add_char(b, '\\');
        if (c == '\n') strbuf_add_cstr(b, "\\n");
        else if (n) strbuf_add(b, s.p + i, n);
        else strbuf_printf(b, "\\\\x%02x", c); /* Prometheus would reject the whole page */
    }
}

#define FIGURES_MAX 24

/* Most numbers were once written with few digits, and arithmetic finds those. Returns 0 for other numbers. */
static int real_figures_short(double d, bool single, char figures[FIGURES_MAX], int *exponent)
{
    /* Within these bounds both operands of the division are exact, so it rounds as strtod or strtof would. */
    const double least = single ? 1e5 : 1e14, scale_max = single ? 1e10 : 1e22;
    int n = single ? FLT_DIG : DBL_DIG;
    double scale = 1;
    for (*exponent = n - 1; d * scale < least && scale < scale_max; --*exponent) scale *= 10;
    double scaled = d * scale + 0.5;
    if (FLT_EVAL_METHOD != 0 || scaled < least || scaled >= 10 * least) return 0;
    int64_t whole = (int64_t)scaled;
    if ((single ? (float)whole / (float)scale : (double)whole / scale) != d) return 0;
    for (int i = n; i--; whole /= 10) figures[i] = (char)('0' + whole % 10);
    return n;
}

/* The fewest digits that read back as the positive number, perhaps followed by zeros. Returns their count. */
static int real_figures(double d, bool single, char figures[FIGURES_MAX], int *exponent)
{
    char s[40];
    int n = real_figures_short(d, single, figures, exponent);
    if (n) return n;

    /* A normal number that needs at most 6 or 15 digits only gains zeros. */
    int first = d < (single ? FLT_MIN : DBL_MIN) ? 0 : single ? FLT_DIG - 1 : DBL_DIG - 1;
    for (int digits = first; digits <= 16; digits++) {
        snprintf(s, sizeof s, "%.*e", digits, d);
        if (single ? strtof(s, NULL) == (float)d : strtod(s, NULL) == d) break;
    }
    *exponent = (int)text_leading_i64(strchr(s, 'e') + 1, 0);
    for (const char *p = s; *p != 'e'; p++)
        if (*p != '.') figures[n++] = *p;
    return n;
}

void strbuf_add_real(struct strbuf *out, double d, bool single)
{
    if (isnan(d) || isinf(d)) {
        strbuf_add_cstr(out, isnan(d) ? "NaN" : d < 0 ? "-Infinity" : "Infinity");
        return;
    }
    if (d == 0) {
        strbuf_add_cstr(out, signbit(d) ? "-0.0" : "0.0");
        return;
    }
    char figures[FIGURES_MAX];
    int e, n = real_figures(fabs(d), single, figures, &e);
    while (n > 1 && figures[n - 1] == '0') n--;
    if (d < 0) strbuf_add_char(out, '-');
    if (e < -3 || e >= 7) {
        strbuf_printf(out, "%c.%.*sE%d", figures[0], n > 1 ? n - 1 : 1, n > 1 ? figures + 1 : "0", e);
        return;
    }
    if (e < 0) {
        strbuf_add_cstr(out, "0.");
        for (int i = -1; i > e; i--) strbuf_add_char(out, '0');
        strbuf_add(out, figures, (size_t)n);
        return;
    }
    for (int i = 0; i <= e; i++) strbuf_add_char(out, i < n ? figures[i] : '0');
    strbuf_add_char(out, '.');
    if (n > e + 1) strbuf_add(out, figures + e + 1, (size_t)(n - e - 1));
    else strbuf_add_char(out, '0');
}
