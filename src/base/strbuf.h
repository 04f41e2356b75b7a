/* A growing text or byte buffer on the heap, always zero-terminated once written to. The room behind the
 * terminator is poisoned. */
#ifndef MOLDAU_STRBUF_H
#define MOLDAU_STRBUF_H

#include "base/base.h"
#include "base/poison.h"
#include <stdarg.h>

struct strbuf {
    char *s; /* NULL until the first write */
    size_t n, cap;
};

void strbuf_init(struct strbuf *b);
void strbuf_fini(struct strbuf *b);
void strbuf_add(struct strbuf *b, const void *p, size_t n);
static inline void strbuf_add_cstr(struct strbuf *b, const char *s)
{
    strbuf_add(b, s, strlen(s));
}
void strbuf_add_char(struct strbuf *b, char c);
static inline void strbuf_add_slice(struct strbuf *b, struct slice s)
{
    if (s.n) strbuf_add(b, s.p, s.n);
}
void strbuf_add_i64(struct strbuf *b, int64_t value);
void strbuf_printf(struct strbuf *b, const char *fmt, ...) PRINTF_LIKE(2, 3);
void strbuf_vprintf(struct strbuf *b, const char *fmt, va_list ap) PRINTF_LIKE(2, 0);
/* Standard base64 with padding, in quotes, for bytes that JSON has no text for. */
void strbuf_add_base64(struct strbuf *b, struct slice s);
/* As Java prints a double, or a float (single): the fewest digits that read back as the same number, at least
 * one behind the point, and an exponent outside 10^-3 .. 10^7. */
void strbuf_add_real(struct strbuf *b, double d, bool single);
/* JSON string with quotes; bytes that are not UTF-8 come out as \ufffd. */
void strbuf_add_json(struct strbuf *b, struct slice s);
/* Text of an HTML page or of an attribute in quotes. Bytes that are not UTF-8 come out as U+FFFD, as do
 * control characters other than blanks. */
void strbuf_add_html(struct strbuf *b, struct slice s);
/* The value of a label in Prometheus' text format, without its quotes. */
void strbuf_add_label(struct strbuf *b, struct slice s);
static inline void strbuf_reset(struct strbuf *b)
{
    poison(b->s, 1, b->n);
    b->n = 0;
    if (b->s) b->s[0] = 0;
}
/* The text, "" when nothing was written. */
static inline const char *strbuf_cstr(const struct strbuf *b)
{
    return b->s ? b->s : "";
}
static inline struct slice strbuf_slice(const struct strbuf *b)
{
    return slice_of(strbuf_cstr(b), b->n);
}

#endif
