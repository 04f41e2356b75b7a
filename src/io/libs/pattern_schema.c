/* Rewrites JSON Schema's patterns, which are Java's or JavaScript's, where they differ from PCRE2's. A NUL is
 * given as in Java's modified UTF-8. As in JavaScript, [ and && within a class are plain characters.
 *
 * A valid pattern that exceeds PCRE2 is accepted. With a repetition that is too large to compile, it can
 * check texts up to that bound. It can check none if it has many kilobytes, a lookbehind of unbounded length
 * or with several ranges, or an uncommon Unicode block. */
#include "libs/pattern_int.h"
#include "base/percent.h"
#include "base/text.h"

#include <ctype.h>
#include <stdlib.h>
#include <strings.h>

#define NAME_BYTES_MAX 40
#define CODE_POINT_MAX 0x10ffff
#define LOOKBEHIND_BYTES_MAX 100
#define LOOKBEHIND_WAYS_MAX 32

struct translation {
    const char *p; /* the rest of the pattern, which ends with a zero */
    bool in_class;
    size_t repeats_max, exact_characters;
    size_t lookbehind; /* where the body of the last one begins in out, until it ends; otherwise 0 */
    struct strbuf *out;
};

static bool take(struct translation *t, const char *token)
{
    bool found = strncmp(t->p, token, strlen(token)) == 0;
    if (found) t->p += strlen(token);
    return found;
}

static void copy(struct translation *t, size_t n)
{
    strbuf_add(t->out, t->p, n);
    t->p += n;
}

/* ---- \p{NAME} ---- */
static const char *name_without(const char *name, const char *prefix)
{
    return strncmp(name, prefix, strlen(prefix)) == 0 ? name + strlen(prefix) : name;
}

/* PCRE2 itself knows Alpha, Lower, Upper, Space and ASCII. */
static bool posix_class_add(struct translation *t, const char *name, bool negated)
{
    static const char *const names[] = {"Alnum", "Blank", "Cntrl", "Digit",
                                        "Graph", "Print", "Punct", "XDigit"};
    for (size_t i = 0; i < NELEMS(names); i++) {
        if (strcmp(name, names[i]) != 0) continue;
        strbuf_printf(t->out, "%s[:%s", t->in_class ? "" : "[", negated ? "^" : "");
        for (; *name; name++) strbuf_add_char(t->out, (char)tolower((uint8_t)*name));
        strbuf_add_cstr(t->out, t->in_class ? ":]" : ":]]");
        return true;
    }
    return false;
}

/* This spelling is the same with and without PCRE2_ALT_BSUX. */
static void block_range_add(struct strbuf *out, unsigned first, unsigned last)
{
    strbuf_printf(out, "\\o{%o}-\\o{%o}", first, last);
}

static bool block_add(struct translation *t, const char *name, bool negated)
{
    static const struct {
        const char *name;
        unsigned first, last;
    } blocks[] = {{"InBasicLatin", 0, 0x7f},
                  {"InLatin1Supplement", 0x80, 0xff},
                  {"InLatinExtendedA", 0x100, 0x17f},
                  {"InLatinExtendedB", 0x180, 0x24f},
                  {"InCombiningDiacriticalMarks", 0x300, 0x36f},
                  {"InGreek", 0x370, 0x3ff},
                  {"InCyrillic", 0x400, 0x4ff},
                  {"InHebrew", 0x590, 0x5ff},
                  {"InArabic", 0x600, 0x6ff},
                  {"InDevanagari", 0x900, 0x97f},
                  {"InThai", 0xe00, 0xe7f},
                  {"InHiragana", 0x3040, 0x309f},
                  {"InKatakana", 0x30a0, 0x30ff},
                  {"InCJKUnifiedIdeographs", 0x4e00, 0x9fff},
                  {"InHangulSyllables", 0xac00, 0xd7af}};
    for (size_t i = 0; i < NELEMS(blocks); i++) {
        if (strcasecmp(name, blocks[i].name) != 0) continue;
        if (!t->in_class) strbuf_add_char(t->out, '[');
        if (!negated) block_range_add(t->out, blocks[i].first, blocks[i].last);
        if (negated && blocks[i].first) block_range_add(t->out, 0, blocks[i].first - 1);
        if (negated) block_range_add(t->out, blocks[i].last + 1, CODE_POINT_MAX);
        if (!t->in_class) strbuf_add_char(t->out, ']');
        return true;
    }
    return false;
}

static const char *property_name(const char *name)
{
    static const char *const names[][2] = {{"Letter", "L"},           {"UppercaseLetter", "Lu"},
                                           {"LowercaseLetter", "Ll"}, {"TitlecaseLetter", "Lt"},
                                           {"CasedLetter", "L&"},     {"ModifierLetter", "Lm"},
                                           {"OtherLetter", "Lo"},     {"Mark", "M"},
                                           {"NonspacingMark", "Mn"},  {"Number", "N"},
                                           {"DecimalNumber", "Nd"},   {"Digit", "Nd"},
                                           {"Punctuation", "P"},      {"DashPunctuation", "Pd"},
                                           {"Symbol", "S"},           {"CurrencySymbol", "Sc"},
                                           {"MathSymbol", "Sm"},      {"Separator", "Z"},
                                           {"SpaceSeparator", "Zs"},  {"Other", "C"},
                                           {"Control", "Cc"},         {"javaLetter", "L"},
                                           {"javaDigit", "Nd"},       {"javaLowerCase", "Ll"},
                                           {"javaUpperCase", "Lu"}};
    name = name_without(name_without(name_without(name, "gc="), "GeneralCategory="), "Is");
    for (size_t i = 0; i < NELEMS(names); i++)
        if (strcasecmp(name, names[i][0]) == 0) return names[i][1];
    return name;
}

static void property_add(struct translation *t, struct slice given, bool negated)
{
    char name[NAME_BYTES_MAX + 1] = "";
    for (size_t i = 0, kept = 0; i < given.n && kept < NAME_BYTES_MAX; i++)
        if (!strchr("_- ", given.p[i])) name[kept++] = (char)given.p[i];
    if (!posix_class_add(t, name, negated) && !block_add(t, name, negated))
        strbuf_printf(t->out, "\\%c{%s}", negated ? 'P' : 'p', property_name(name));
}

void pattern_property_add(struct strbuf *out, struct slice name, bool negated)
{
    property_add(&(struct translation){.in_class = true, .out = out}, name, negated);
}

static void property_translate(struct translation *t)
{
    const char *end = memchr(t->p, '}', strnlen(t->p, NAME_BYTES_MAX));
    if (t->p[2] != '{' || !end) {
        copy(t, isalpha((uint8_t)t->p[2]) ? 3 : 2);
        return;
    }
    property_add(t, slice_of(t->p + 3, (size_t)(end - t->p) - 3), t->p[1] == 'P');
    t->p = end + 1;
}

/* ---- escapes ---- */
/* The UTF-16 unit that is escaped at p; 0 if there is none. */
static uint32_t unit_at(const char *p)
{
    uint32_t unit = 0;
    if (p[0] != '\\' || p[1] != 'u') return 0;
    for (int i = 2; i < 6; i++) {
        if (hex_digit((uint8_t)p[i]) < 0) return 0;
        unit = unit * 16 + (uint32_t)hex_digit((uint8_t)p[i]);
    }
    return unit;
}

static void escape_translate(struct translation *t)
{
    char letter = t->p[1];
    uint32_t high = unit_at(t->p), low = high ? unit_at(t->p + 6) : 0;
    const char *quote_end = letter == 'Q' ? strstr(t->p, "\\E") : NULL;
    /* PCRE2_ALT_BSUX would read Java's \x{...} and JavaScript's \u{...} as letters. */
    size_t digits =
        (letter == 'x' || letter == 'u') && t->p[2] == '{' ? strspn(t->p + 3, "0123456789abcdefABCDEF") : 0;
    if (high >> 10 == 0xd800 >> 10 && low >> 10 == 0xdc00 >> 10) {
        utf8_add(t->out, 0x10000 + ((high & 0x3ff) << 10 | (low & 0x3ff)));
        t->p += 12;
    } else if (digits && digits <= 8 && t->p[3 + digits] == '}') {
        strbuf_printf(t->out, "\\o{%lo}", strtoul(t->p + 3, NULL, 16));
        t->p += 4 + digits;
    } else if (letter == 'Q') copy(t, quote_end ? (size_t)(quote_end - t->p) : strlen(t->p));
    else if (letter == 'p' || letter == 'P') property_translate(t);
    else copy(t, letter ? 2 : 1);
    /* Java and JavaScript read the hyphen in [\w-.] literally. PCRE2 refuses it unless it is escaped. */
    if (letter && strchr("dDsSwWhHvVpP", letter) && *t->p == '-') strbuf_add_char(t->out, '\\');
}

/* ---- repetitions ---- */
/* Reads {LEAST,MOST}, and returns its length or 0. */
static size_t range_read(const char *p, size_t *least, size_t *most)
{
    const char *end = p + 1;
    if (p[0] != '{' || !isdigit((uint8_t)p[1])) return 0;
    *least = (size_t)text_take_i64(&end, 0);
    if (end[0] != ',' || !isdigit((uint8_t)end[1])) return 0;
    *most = (size_t)text_leading_i64(++end, INT64_MAX);
    end += strspn(end, "0123456789");
    return *end == '}' && *least <= *most ? (size_t)(end - p) + 1 : 0;
}

static void range_translate(struct translation *t)
{
    size_t least, most, n = range_read(t->p, &least, &most);
    if (!n || most <= t->repeats_max) copy(t, n ? n : 1);
    else {
        strbuf_printf(t->out, "{%zu,}", least);
        t->exact_characters = min_size(t->exact_characters, most);
        t->p += n;
    }
}

/* Before version 10.43, PCRE2 wants each alternative of a lookbehind to have one length. In a body with one
 * range and no group, a{1,2}b becomes a{1}b|a{2}b. */
static void lookbehind_expand(struct translation *t)
{
    char body[LOOKBEHIND_BYTES_MAX + 1] = "";
    size_t n = t->out->n - t->lookbehind, least = 0, most = 1, at = 0, range_n = 0;
    bool in_class = false;
    if (n > LOOKBEHIND_BYTES_MAX) return;
    memcpy(body, t->out->s + t->lookbehind, n);
    if (strpbrk(body, "(|")) return;
    for (; at < n; at += body[at] == '\\' ? 2 : 1) {
        in_class = body[at] == '[' || (in_class && body[at] != ']');
        if (!in_class && (range_n = body[at] == '?' ? 1 : range_read(body + at, &least, &most)) > 0) break;
    }
    if (range_n == 1) {
        least = 0;
        most = 1;
    }
    if (!range_n || most - least >= LOOKBEHIND_WAYS_MAX || most > UINT16_MAX) return;
    t->out->n = t->lookbehind;
    for (size_t count = least; count <= most; count++)
        strbuf_printf(t->out, "%s%.*s{%zu}%s", count > least ? "|" : "", (int)at, body, count,
                      body + at + range_n);
}

/* ---- the whole ---- */
static void class_open(struct translation *t)
{
    /* JavaScript's class of all characters. In Java's [^]a], the bracket is a member. */
    if (strncmp(t->p, "[^]", 3) == 0 && strchr("*+?{$)", t->p[3])) {
        strbuf_add_cstr(t->out, "[\\s\\S]");
        t->p += 3;
        return;
    }
    copy(t, t->p[1] == '^' ? 2 : 1);
    if (*t->p == ']') copy(t, 1);
    t->in_class = true;
}

static void item_translate(struct translation *t)
{
    if (take(t, "\xc0\x80")) strbuf_add_cstr(t->out, "\\x00");
    else if (*t->p == '\\') escape_translate(t);
    else if (t->in_class) {
        size_t posix_n =
            t->p[0] == '[' && t->p[1] == ':' ? 2 + strspn(t->p + 2, "^abcdefghijklmnopqrstuvwxyz") : 0;
        t->in_class = *t->p != ']';
        copy(t, posix_n && strncmp(t->p + posix_n, ":]", 2) == 0 ? posix_n + 2 : 1);
    } else if (*t->p == '[') class_open(t);
    else if (*t->p == '{') range_translate(t);
    else if (strncmp(t->p, "(?<=", 4) == 0 || strncmp(t->p, "(?<!", 4) == 0) {
        copy(t, 4);
        t->lookbehind = t->out->n;
    } else {
        if (*t->p == ')' && t->lookbehind) lookbehind_expand(t);
        if (*t->p == ')') t->lookbehind = 0;
        copy(t, 1);
    }
}

size_t pattern_schema_translate(const char *pattern, size_t repeats_max, struct strbuf *out)
{
    struct translation t = {
        .p = pattern, .repeats_max = repeats_max, .exact_characters = SIZE_MAX, .out = out};
    while (*t.p) item_translate(&t);
    return t.exact_characters;
}
