#include "base/toml.h"
#include "base/text.h"

#include <errno.h>
#include <stdlib.h>

#define DEPTH_MAX 32
#define KEYS_MAX 100000 /* a table is searched from its beginning, so that many in one would take long */

struct reader {
    struct arena *arena;
    const char *at, *end;
    int line, depth;
    int64_t steps; /* comparisons of keys that are still allowed */
    struct strbuf *why;
    bool failed;
};

/* Names the character at which reading stopped, if an editor hides it or shows it like a valid one. */
static const char *lookalike(const struct reader *r)
{
    struct slice rest = slice_of(r->at, (size_t)(r->end - r->at));
    size_t n = rest.n ? utf8_len(rest.p, rest.n) : 0;
    if (n < 2) return NULL;
    char c[5] = "";
    memcpy(c, rest.p, n);
    if (strstr("\u00a0\u202f", c)) return "this line has a no-break space; replace it with a plain space";
    if (strstr("\u200b\u2060\ufeff", c))
        return "this line has a zero-width space or a byte-order mark; remove it";
    if (text_space_bytes(rest)) return "this line has a typographic space; replace it with a plain space";
    if (strstr("\u2018\u2019\u201a\u201c\u201d\u201e", c))
        return "this line has a typographic quote; replace it with \"";
    if (strstr("\u2010\u2011\u2013\u2014\u2212", c))
        return "this line has a typographic dash; replace it with -";
    return NULL;
}

static void *fail(struct reader *r, const char *sentence)
{
    const char *cause = lookalike(r);
    if (!r->failed) strbuf_printf(r->why, "%d: %s", r->line, cause ? cause : sentence);
    r->failed = true;
    r->at = r->end;
    return NULL;
}

static int peek(const struct reader *r)
{
    return r->at < r->end ? (unsigned char)*r->at : -1;
}

static bool starts(const struct reader *r, const char *with)
{
    size_t n = strlen(with);
    return (size_t)(r->end - r->at) >= n && memcmp(r->at, with, n) == 0;
}

static bool take(struct reader *r, char c)
{
    if (peek(r) != (unsigned char)c) return false;
    if (c == '\n') r->line++;
    r->at++;
    return true;
}

static bool is_control(int c)
{
    return (c < ' ' && c != '\t') || c == 0x7F;
}

static void blanks(struct reader *r)
{
    while (peek(r) == ' ' || peek(r) == '\t') r->at++;
}

/* To the end of the line: nothing but a comment may stand there. */
static void rest_of_line(struct reader *r)
{
    blanks(r);
    if (peek(r) == '#')
        for (; r->at < r->end && *r->at != '\n' && *r->at != '\r'; r->at++)
            if (is_control(peek(r))) {
                fail(r, "a comment contains a control character");
                return;
            }
    bool carriage_return = false;
    while (take(r, '\r')) carriage_return = true;
    if ((r->at < r->end || carriage_return) && !take(r, '\n'))
        fail(r, carriage_return ? "a carriage return (CR) alone ends this line; save the file with LF or CRLF"
                                : "unexpected text after the value; write one setting per line");
}

static void blank_lines(struct reader *r)
{
    for (;;) {
        blanks(r);
        if (peek(r) != '#' && peek(r) != '\r' && peek(r) != '\n') return;
        rest_of_line(r);
    }
}

/* ---- strings ---- */

static void escape(struct reader *r, struct strbuf *b)
{
    static const char from[] = "btnfre\"\\", to[] = "\b\t\n\f\r\033\"\\";
    int c = peek(r);
    const char *known = c > 0 ? strchr(from, c) : NULL;
    if (known) {
        strbuf_add_char(b, to[known - from]);
        r->at++;
        return;
    }
    size_t digits = c == 'x' ? 2 : c == 'u' ? 4 : c == 'U' ? 8 : 0;
    uint32_t u = 0;
    r->at += digits != 0;
    for (size_t i = 0; i < digits; i++) {
        static const char hex[] = "0123456789abcdef";
        int d = peek(r);
        const char *is = d > 0 ? strchr(hex, d | 0x20) : NULL;
        if (!is || d < '0') {
            digits = 0;
            break;
        }
        u = u << 4 | (uint32_t)(is - hex);
        r->at++;
    }
    if (!digits || !u || u > 0x10FFFF || (u >= 0xD800 && u < 0xE000))
        fail(r, "invalid escape sequence; write \\\\ for a backslash, or use '...'");
    else utf8_add(b, u);
}

/* Behind a backslash at the end of a line in a """ text: blanks and line ends do not count. */
static bool line_goes_on(struct reader *r)
{
    const char *p = r->at;
    while (p < r->end && (*p == ' ' || *p == '\t' || *p == '\r')) p++;
    if (p == r->end || *p != '\n') return false;
    while (peek(r) == ' ' || peek(r) == '\t' || peek(r) == '\r' || peek(r) == '\n') take(r, *r->at);
    return true;
}

static bool string_into(struct reader *r, struct strbuf *b)
{
    char quote = *r->at;
    char three[] = {quote, quote, quote, 0};
    bool lines = starts(r, three), escapes = quote == '"';
    r->at += lines ? 3 : 1;
    if (lines && !take(r, '\n') && starts(r, "\r\n")) {
        r->at++;
        take(r, '\n');
    }
    for (;;) {
        int c = peek(r);
        bool ends_line = c == '\n' || starts(r, "\r\n");
        if (c < 0 || (ends_line && !lines)) return fail(r, "unterminated string") != NULL;
        if (c == quote && (!lines || starts(r, three))) break;
        if (is_control(c) && !ends_line) return fail(r, "a string contains a control character") != NULL;
        take(r, (char)c);
        if (c != '\\' || !escapes) strbuf_add_char(b, (char)c);
        else if (!lines || !line_goes_on(r)) escape(r, b);
    }
    r->at += lines ? 3 : 1;
    for (int i = 0; lines && i < 2 && take(r, quote); i++) strbuf_add_char(b, quote); /* """" ends with one */
    return !r->failed;
}

static struct slice string(struct reader *r)
{
    struct strbuf b = {0};
    struct slice s = {0};
    if (string_into(r, &b)) s = slice_of(arena_strndup(r->arena, strbuf_cstr(&b), b.n), b.n);
    strbuf_fini(&b);
    return s;
}

/* ---- keys and tables ---- */

static bool bare(int c)
{
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_' || c == '-';
}

static const char *key(struct reader *r)
{
    blanks(r);
    const char *from = r->at;
    char *k;
    if (starts(r, "\"\"\"") || starts(r, "'''")) {
        k = fail(r, "a name cannot stand in triple quotes");
    } else if (peek(r) == '"' || peek(r) == '\'') {
        k = (char *)(uintptr_t)string(r).p;
    } else {
        while (bare(peek(r))) r->at++;
        k = r->at > from ? arena_strndup(r->arena, from, (size_t)(r->at - from))
                         : fail(r, "a name is expected here");
    }
    for (char *c = k; c && *c; c++)
        if (*c >= 'A' && *c <= 'Z') *c = (char)(*c | 0x20);
    blanks(r);
    return k;
}

static struct toml *node(struct reader *r, enum toml_type type)
{
    struct toml *t = arena_zalloc(r->arena, 1, sizeof *t);
    t->type = type;
    t->line = r->line;
    if (type == TOML_TABLE || type == TOML_ARRAY) t->u.in.end = &t->u.in.first;
    return t;
}

static void append(struct toml *to, struct toml *t)
{
    *to->u.in.end = t;
    to->u.in.end = &t->next;
}

static struct toml *find(struct reader *r, const struct toml *table, const char *name)
{
    for (struct toml *t = table->u.in.first; t; t = t->next) {
        if (strcmp(t->key, name) == 0) return t;
        if (!r->steps-- && !r->failed) return fail(r, "there are too many names");
    }
    return NULL;
}

/* The table of this name in another one, made if it is missing. */
static struct toml *descend(struct reader *r, struct toml *table, const char *name)
{
    struct toml *t = find(r, table, name);
    if (r->failed) return NULL;
    if (!t) {
        t = node(r, TOML_TABLE);
        t->key = name;
        append(table, t);
    }
    if (t->type != TOML_TABLE) return fail(r, "this name already has a value, so it cannot be a table");
    return t;
}

static struct toml *value(struct reader *r);

/* key = value, into a table; the key may be dotted. */
static void pair(struct reader *r, struct toml *table)
{
    const char *k = key(r);
    for (int depth = 0; k && take(r, '.') && table; k = key(r)) {
        table = descend(r, table, k);
        if (table && (table->u.in.origin > TOML_DOTTED || ++depth > DEPTH_MAX))
            fail(r, "nothing can be added to that table here");
        else if (table) table->u.in.origin = TOML_DOTTED;
    }
    if (!k || r->failed) return;
    if (!take(r, '=')) {
        fail(r, "= is missing after the name");
        return;
    }
    if (find(r, table, k)) fail(r, "this is set twice");
    struct toml *v = value(r);
    if (!v) return;
    v->key = k;
    append(table, v);
}

static struct toml *inline_table(struct reader *r)
{
    struct toml *t = node(r, TOML_TABLE);
    r->at++;
    for (blank_lines(r); !take(r, '}'); blank_lines(r)) {
        pair(r, t);
        if (r->failed) return NULL;
        blank_lines(r);
        if (!take(r, ',') && peek(r) != '}') return fail(r, "a comma or } is missing");
    }
    t->u.in.origin = TOML_INLINE;
    return t;
}

static struct toml *array(struct reader *r)
{
    struct toml *t = node(r, TOML_ARRAY);
    r->at++;
    for (;;) {
        blank_lines(r);
        if (take(r, ']')) return t;
        struct toml *v = value(r);
        if (!v) return NULL;
        append(t, v);
        blank_lines(r);
        if (!take(r, ',') && peek(r) != ']') return fail(r, "] is missing at the end of a list");
    }
}

/* ---- numbers ---- */

/* Digits may be parted by single underscores; those go. */
static bool digits_only(const char *s, char *out)
{
    const char *digits = s[0] == '0' && s[1] == 'x' ? "0123456789abcdefABCDEF" : "0123456789";
    for (const char *c = s; *c; c++) {
        if (*c != '_') *out++ = *c;
        else if (c == s || !c[1] || !strchr(digits, c[-1]) || !strchr(digits, c[1])) return false;
    }
    *out = 0;
    return true;
}

static bool whole(const char *s, int64_t *out)
{
    int base = 10;
    if (s[0] == '0' && s[1] && strchr("xob", s[1])) {
        base = s[1] == 'x' ? 16 : s[1] == 'o' ? 8 : 2;
        s += 2;
        if (*s == '-' || *s == '+') return false;
    } else {
        const char *d = s + (*s == '-' || *s == '+');
        if (d[0] == '0' && d[1]) return false;
    }
    char *end;
    errno = 0;
    long long v = strtoll(s, &end, base);
    *out = v;
    return end != s && !*end && !errno;
}

static bool real(const char *s, double *out)
{
    static const char digits[] = "0123456789";
    *out = strtod(s, NULL);
    s += *s == '-' || *s == '+';
    if (strcmp(s, "inf") == 0 || strcmp(s, "nan") == 0) return true;
    size_t n = strspn(s, digits);
    if (!n || (*s == '0' && n > 1)) return false;
    s += n;
    if (*s == '.') {
        n = strspn(++s, digits);
        s += n;
    }
    if (n && (*s == 'e' || *s == 'E')) {
        s++;
        s += *s == '-' || *s == '+';
        n = strspn(s, digits);
        s += n;
    }
    return n && !*s;
}

static struct toml *number(struct reader *r)
{
    char raw[64], s[64];
    size_t n = 0;
    while (n < sizeof raw - 1 && (bare(peek(r)) || peek(r) == '.' || peek(r) == '+' || peek(r) == ':'))
        raw[n++] = *r->at++;
    raw[n] = 0;
    struct toml *t = node(r, TOML_WHOLE);
    if (n && raw[0] != '_' && digits_only(raw, s)) {
        if (whole(s, &t->u.whole)) return t;
        t->type = TOML_REAL;
        if (real(s, &t->u.real)) return t;
        if (n >= 5 && (raw[4] == '-' || raw[2] == ':')) return fail(r, "dates and times are not supported");
    }
    return fail(r, "invalid value; strings must be quoted");
}

static struct toml *value(struct reader *r)
{
    blanks(r);
    if (++r->depth > DEPTH_MAX) return fail(r, "lists and tables are nested too deeply");
    struct toml *t;
    int c = peek(r);
    if (c == '"' || c == '\'') {
        t = node(r, TOML_TEXT);
        t->u.text = string(r);
    } else if (c == '[') {
        t = array(r);
    } else if (c == '{') {
        t = inline_table(r);
    } else if ((starts(r, "true") && !bare(r->end - r->at > 4 ? r->at[4] : 0)) ||
               (starts(r, "false") && !bare(r->end - r->at > 5 ? r->at[5] : 0))) {
        t = node(r, TOML_FLAG);
        t->u.flag = c == 't';
        r->at += t->u.flag ? 4 : 5;
    } else {
        t = number(r);
    }
    r->depth--;
    return r->failed ? NULL : t;
}

/* [a.b]: what follows belongs there. */
static struct toml *header(struct reader *r, struct toml *top)
{
    r->at++;
    if (peek(r) == '[') return fail(r, "arrays of tables ([[...]]) are not supported; use [...]");
    struct toml *t = top;
    int depth = 0;
    do {
        const char *k = key(r);
        t = k && t ? descend(r, t, k) : NULL;
        if (t && t->u.in.origin == TOML_INLINE) return fail(r, "nothing can be added to a table in { }");
        if (++depth > DEPTH_MAX) return fail(r, "a dotted name has too many parts");
    } while (!r->failed && take(r, '.'));
    if (r->failed) return NULL;
    if (!take(r, ']')) return fail(r, "] is missing at the end of a section's name");
    if (t->u.in.origin == TOML_DOTTED) return fail(r, "this section was begun above, by a name with a dot");
    if (t->u.in.origin == TOML_HEADER) return fail(r, "this section appears twice");
    t->u.in.origin = TOML_HEADER;
    t->line = r->line;
    rest_of_line(r);
    return t;
}

static struct toml *document(struct arena *a, struct slice text, struct strbuf *why)
{
    const char *p = (const char *)text.p;
    struct reader r = {.arena = a, .at = p, .end = p + text.n, .line = 1, .why = why};
    r.steps = (int64_t)KEYS_MAX * 100;
    struct toml *top = node(&r, TOML_TABLE), *table = top;
    for (blank_lines(&r); r.at < r.end; blank_lines(&r)) {
        if (peek(&r) == '[') {
            table = header(&r, top);
        } else {
            pair(&r, table);
            rest_of_line(&r);
        }
        if (r.failed) break;
    }
    return r.failed ? NULL : top;
}

struct toml *toml_parse(struct arena *a, struct slice file, struct strbuf *why)
{
    struct strbuf text = {0};
    struct toml *top = text_decode(file, NULL, &text, why) ? NULL : document(a, strbuf_slice(&text), why);
    strbuf_fini(&text);
    return top;
}

const struct toml *toml_get(const struct toml *table, const char *key)
{
    if (!table || table->type != TOML_TABLE) return NULL;
    for (const struct toml *t = table->u.in.first; t; t = t->next)
        if (strcmp(t->key, key) == 0) return t;
    return NULL;
}
