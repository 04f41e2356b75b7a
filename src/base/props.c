#include "base/props.h"
#include "base/err.h"
#include "base/percent.h"
#include "base/text.h"

#include <strings.h>

void props_init(struct props *p, struct slice file)
{
    *p = (struct props){.lines = 1};
    struct strbuf why = {0};
    if (!text_marked_encoding(file)) strbuf_add_slice(&p->text, text_skip_mark(file));
    else if (text_decode(file, NULL, &p->text, &why)) {
        p->lines = text_place(strbuf_slice(&p->text), p->text.n).line;
        p->is_undecoded = true;
        strbuf_reset(&p->text);
    }
    strbuf_fini(&why);
}

void props_fini(struct props *p)
{
    strbuf_fini(&p->text);
    strbuf_fini(&p->name);
    strbuf_fini(&p->value);
}

static int peek(const struct props *p)
{
    return p->at < p->text.n ? (unsigned char)p->text.s[p->at] : -1;
}
static bool at_blank(const struct props *p)
{
    return peek(p) == ' ' || peek(p) == '\t' || peek(p) == '\f';
}
static bool at_line_end(const struct props *p)
{
    return peek(p) < 0 || peek(p) == '\n' || peek(p) == '\r';
}

static bool at_continuation(const struct props *p)
{
    return peek(p) == '\\' && p->at + 1 < p->text.n && memchr("\r\n", p->text.s[p->at + 1], 2);
}

static void skip_blanks(struct props *p)
{
    while (at_blank(p)) p->at++;
}
static void skip_line(struct props *p)
{
    while (!at_line_end(p)) p->at++;
}
static void skip_line_end(struct props *p)
{
    if (peek(p) < 0) return;
    if (p->text.s[p->at++] == '\r' && peek(p) == '\n') p->at++;
    p->lines++;
}

/* Four hexadecimal digits at an offset; -1: they are not. */
static int32_t unit_at(const struct props *p, size_t at)
{
    int32_t unit = 0;
    if (p->text.n - at < 4) return -1;
    for (size_t i = 0; i < 4; i++) {
        int digit = hex_digit((uint8_t)p->text.s[at + i]);
        if (digit < 0) return -1;
        unit = unit << 4 | digit;
    }
    return unit;
}

/* Behind \u. Two escapes may be the halves of one character. */
static int read_unit(struct props *p, struct strbuf *out)
{
    int32_t unit = unit_at(p, p->at);
    if (unit < 0) return ERR_FORMAT;
    p->at += 4;
    uint32_t c = (uint32_t)unit;
    bool pair =
        unit >= 0xd800 && unit < 0xdc00 && p->text.n - p->at >= 6 && memcmp(p->text.s + p->at, "\\u", 2) == 0;
    int32_t low = pair ? unit_at(p, p->at + 2) : -1;
    if (low >= 0xdc00 && low < 0xe000) {
        c = 0x10000 + ((c - 0xd800) << 10) + ((uint32_t)low - 0xdc00);
        p->at += 6;
    }
    utf8_add(out, c >= 0xd800 && c < 0xe000 ? 0xfffd : c);
    return 0;
}

/* Behind a backslash. A continued line goes on at its first character that is not blank. */
static int read_escape(struct props *p, struct strbuf *out)
{
    static const char from[] = "tnrf", to[] = "\t\n\r\f";
    if (at_line_end(p)) {
        skip_line_end(p);
        skip_blanks(p);
        return 0;
    }
    char c = p->text.s[p->at++];
    const char *known = c ? strchr(from, c) : NULL;
    if (c == 'u') return read_unit(p, out);
    strbuf_add_char(out, known ? to[known - from] : c);
    return 0;
}

/* Up to the end of the line, or of the name. */
static int read_part(struct props *p, bool name, struct strbuf *out)
{
    strbuf_reset(out);
    while (!at_line_end(p)) {
        char c = p->text.s[p->at];
        if (name && (c == '=' || c == ':' || at_blank(p))) return 0;
        p->at++;
        if (c != '\\') strbuf_add_char(out, c);
        else if (read_escape(p, out)) return ERR_FORMAT;
    }
    return 0;
}

/* Moves to the next line that has a setting. As in Spring Boot, a separator is a line of exactly "#---" that
 * follows no comment with the same sign, and that no comment follows. */
static bool find_setting(struct props *p)
{
    bool separated = false;
    int last_sign = 0;
    p->follows_dashes = false;
    for (;;) {
        size_t line_at = p->at;
        skip_blanks(p);
        if (peek(p) < 0) return false;
        int sign = peek(p) == '#' || peek(p) == '!' ? peek(p) : 0;
        if (!sign && !at_line_end(p)) break;
        bool dashes = sign && p->text.n - p->at >= 4 && memcmp(p->text.s + p->at + 1, "---", 3) == 0;
        bool may_separate = dashes && p->at == line_at && sign != last_sign;
        if (dashes) p->at += 4;
        skip_blanks(p);
        if (sign) separated = may_separate && at_line_end(p);
        last_sign = separated ? 0 : sign;
        p->follows_dashes |= dashes;
        skip_line(p);
        skip_line_end(p);
    }
    p->document += separated;
    return true;
}

int props_next(struct props *p)
{
    bool is_undecoded = p->is_undecoded;
    p->is_undecoded = false;
    if (!is_undecoded && !find_setting(p)) return 0;
    size_t start = p->at;
    p->line = p->lines;
    int rc = read_part(p, true, &p->name);
    if (rc == 0) {
        for (skip_blanks(p); at_continuation(p); skip_blanks(p)) {
            p->at++;
            skip_line_end(p);
        }
        if (peek(p) == '=' || peek(p) == ':') p->at++;
        skip_blanks(p);
        rc = read_part(p, false, &p->value);
    }
    if (rc) skip_line(p);

    struct slice raw = slice_of(strbuf_cstr(&p->text) + start, p->at - start);
    p->problem = is_undecoded               ? "the file cannot be decoded; save it as UTF-8"
                 : memchr(raw.p, 0, raw.n)  ? "the file has a zero byte, as in UTF-16; save it as UTF-8"
                 : !text_is_utf8(raw, NULL) ? "this line is not UTF-8; write its other characters as \\uXXXX"
                 : rc                       ? "four hexadecimal digits were expected after \\u"
                                            : NULL;
    return p->problem ? ERR_FORMAT : 1;
}

struct slice java_trim(struct slice s)
{
    while (s.n && s.p[0] <= ' ') s = slice_of(s.p + 1, s.n - 1);
    while (s.n && s.p[s.n - 1] <= ' ') s.n--;
    return s;
}

bool java_says(const char *value, const char *word)
{
    struct slice s = java_trim(slice_cstr(value));
    return value && s.n == strlen(word) && strncasecmp((const char *)s.p, word, s.n) == 0;
}
