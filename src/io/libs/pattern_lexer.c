#include "libs/pattern_lexer.h"
#include "base/percent.h"
#include "base/text.h"
#include "libs/pattern_int.h"

#define RE2_REPEATS_MAX 1000
#define CLASS_DEPTH_MAX 32
#define CODE_POINT_MAX 0x10ffff
#define DIGITS "0123456789"
#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

/* The bits follow the order of the letters. RE2's U changes what a match covers, but not whether it exists.
 */
#define MODE_LETTERS "imsxuU"
enum { MODE_CASELESS = 1, MODE_MULTILINE = 2, MODE_DOTALL = 4, MODE_COMMENTS = 8, MODE_UNICODE_CASE = 16 };

/* ---- the text ---- */
static void lexer_fail(struct pattern_lexer *x, const char *problem)
{
    if (!x->problem) x->problem = problem;
    x->rest.n = 0;
}

static bool is_one_of(uint32_t c, const char *any_of)
{
    return c && c < 0x80 && strchr(any_of, (int)c);
}

/* Whether the byte that far ahead is one of these, and is not quoted. */
static bool lexer_at(const struct pattern_lexer *x, size_t ahead, const char *any_of)
{
    return !x->quoting && ahead < x->rest.n && is_one_of(x->rest.p[ahead], any_of);
}

/* Returns where a run of such bytes ends. */
static size_t lexer_span(const struct pattern_lexer *x, size_t ahead, const char *any_of)
{
    while (lexer_at(x, ahead, any_of)) ahead++;
    return ahead;
}

static struct slice lexer_advance(struct pattern_lexer *x, size_t n)
{
    struct slice taken = slice_of(x->rest.p, n);
    x->rest = slice_of(x->rest.p + n, x->rest.n - n);
    return taken;
}

static bool lexer_sees(const struct pattern_lexer *x, const char *word)
{
    return x->rest.n >= strlen(word) && memcmp(x->rest.p, word, strlen(word)) == 0;
}

static bool lexer_take(struct pattern_lexer *x, const char *word)
{
    bool found = !x->quoting && lexer_sees(x, word);
    if (found) lexer_advance(x, strlen(word));
    return found;
}

static bool mode_is_on(const struct pattern_lexer *x, unsigned mode)
{
    return x->modes[x->depth] & mode;
}

/* Java ignores the case of ASCII letters only, unless (?u) is given. PCRE2 would take the Kelvin sign for a
 * k, so the lexer spells out both cases instead. */
static bool pcre_folds_case(const struct pattern_lexer *x)
{
    return mode_is_on(x, MODE_CASELESS) && (!x->java || mode_is_on(x, MODE_UNICODE_CASE));
}

static bool lexer_folds_case(const struct pattern_lexer *x)
{
    return mode_is_on(x, MODE_CASELESS) && !pcre_folds_case(x);
}

/* Passes \Q and \E, and the blanks and comments of (?x). */
static void lexer_skip(struct pattern_lexer *x)
{
    for (bool comments = mode_is_on(x, MODE_COMMENTS);;) {
        if (lexer_sees(x, x->quoting ? "\\E" : "\\Q")) {
            lexer_advance(x, 2);
            x->quoting = !x->quoting;
        } else if (comments && lexer_at(x, 0, " \t\n\v\f\r")) lexer_advance(x, 1);
        else if (comments && lexer_at(x, 0, "#"))
            while (x->rest.n && !lexer_at(x, 0, "\r\n")) lexer_advance(x, 1);
        else return;
    }
}

/* ---- single characters ---- */
static uint32_t code_point_take(struct pattern_lexer *x)
{
    size_t n = !x->rest.n ? 0 : x->flags & PATTERN_BYTES ? 1 : utf8_len(x->rest.p, x->rest.n);
    if (!n) {
        lexer_fail(x, x->rest.n ? "it is not UTF-8" : "it ends within a class or an escape sequence");
        return 0;
    }
    const uint8_t *p = lexer_advance(x, n).p;
    uint32_t c = n == 1 ? p[0] : p[0] & (0x7fu >> n);
    for (size_t i = 1; i < n; i++) c = c << 6 | (p[i] & 0x3fu);
    return c;
}

static uint32_t number_take(struct pattern_lexer *x, int base, size_t digits_min, size_t digits_max)
{
    int number = 0;
    size_t n = 0;
    for (; n < digits_max && x->rest.n && number <= CODE_POINT_MAX; n++) {
        int digit = hex_digit(*x->rest.p);
        if (digit < 0 || digit >= base) break;
        number = number * base + digit;
        lexer_advance(x, 1);
    }
    if (n < digits_min || number > CODE_POINT_MAX) lexer_fail(x, "a number is malformed or too large");
    return (uint32_t)number;
}

static uint32_t utf16_take(struct pattern_lexer *x)
{
    uint32_t high = number_take(x, 16, 4, 4);
    if (high >= 0x80 && x->flags & PATTERN_BYTES) lexer_fail(x, "\\u is limited to ASCII here");
    if (high >> 10 != 0xd800 >> 10 || !lexer_at(x, 2, "dD") || !lexer_at(x, 3, "cdefCDEF") ||
        !lexer_take(x, "\\u"))
        return high;
    return 0x10000 + ((high & 0x3ff) << 10 | (number_take(x, 16, 4, 4) & 0x3ff));
}

/* Takes a character or its escape sequence. */
static uint32_t literal_take(struct pattern_lexer *x)
{
    static const char names[] = "afnrtve", controls[] = "\a\f\n\r\t\v\033";
    if (!lexer_take(x, "\\")) return code_point_take(x);
    if (lexer_take(x, "x{")) {
        uint32_t c = number_take(x, 16, 1, SIZE_MAX);
        if (!lexer_take(x, "}")) lexer_fail(x, "a brace is not closed");
        return c;
    }
    if (lexer_take(x, "x")) return number_take(x, 16, 2, 2);
    if (x->java && lexer_take(x, "u")) return utf16_take(x);
    if (x->java && lexer_take(x, "c")) return code_point_take(x) ^ 64;
    if (x->java && lexer_take(x, "0")) return number_take(x, 8, 1, lexer_at(x, 0, "0123") ? 3 : 2);
    if (!x->java && (lexer_at(x, 0, "0") || lexer_span(x, 0, "01234567") >= 2))
        return number_take(x, 8, 1, 3);

    uint32_t c = code_point_take(x);
    if (is_one_of(c, names) && (x->java || c != 'e'))
        return (uint32_t)controls[strchr(names, (int)c) - names];
    if (is_one_of(c, LETTERS DIGITS)) lexer_fail(x, "an escape sequence is not supported");
    return c;
}

static void literal_add(struct strbuf *out, uint32_t c)
{
    if (is_one_of(c, LETTERS DIGITS "_")) strbuf_add_char(out, (char)c);
    else strbuf_printf(out, "\\x{%x}", c);
}

/* ---- Sets of characters. These functions add members of a class, without its brackets. ---- */
static void range_add(const struct pattern_lexer *x, uint32_t first, uint32_t last, struct strbuf *out)
{
    literal_add(out, first);
    if (last > first) {
        strbuf_add_char(out, '-');
        literal_add(out, last);
    }
    for (uint32_t c = first; lexer_folds_case(x) && c <= last && c <= 'z'; c++)
        if (is_one_of(c, LETTERS)) literal_add(out, c ^ 0x20);
}

/* After [:alpha:], PCRE2 forgets that an earlier \W in the class includes all wide characters. So the
 * members are spelled out. */
static bool posix_class_add(const struct pattern_lexer *x, struct slice name, bool negated,
                            struct strbuf *out)
{
    static const char *const classes[][3] = {{"alpha", "Alpha", "A-Za-z"},
                                             {"lower", "Lower", "a-z"},
                                             {"upper", "Upper", "A-Z"},
                                             {"alnum", "Alnum", "0-9A-Za-z"},
                                             {"ascii", "ASCII", "\\x00-\\x7f"},
                                             {"blank", "Blank", " \\t"},
                                             {"cntrl", "Cntrl", "\\x00-\\x1f\\x7f"},
                                             {"digit", "Digit", "0-9"},
                                             {"graph", "Graph", "!-~"},
                                             {"print", "Print", " -~"},
                                             {"punct", "Punct", "!-/:-@\\[-`{-~"},
                                             {"space", "Space", " \\t-\\r"},
                                             {"xdigit", "XDigit", "0-9A-Fa-f"},
                                             {"word", "word", "\\w"}};
    for (size_t i = 0; i < NELEMS(classes); i++) {
        if (!slice_eq_cstr(name, classes[i][0]) && !slice_eq_cstr(name, classes[i][1])) continue;
        const char *const *class = classes[i <= 2 && mode_is_on(x, MODE_CASELESS) ? 0 : i];
        if (negated) strbuf_printf(out, "[:^%s:]", class[0]);
        else strbuf_add_cstr(out, class[2]);
        return true;
    }
    return false;
}

static bool posix_class_take(struct pattern_lexer *x, struct strbuf *out)
{
    if (x->quoting || !lexer_sees(x, "[:")) return false;
    bool negated = lexer_at(x, 2, "^");
    size_t first = negated ? 3 : 2, end = lexer_span(x, first, LETTERS);
    if (!lexer_at(x, end, ":") || !lexer_at(x, end + 1, "]")) {
        if (!x->java && memmem(x->rest.p, x->rest.n, ":]", 2)) lexer_fail(x, "a POSIX class is malformed");
        return false;
    }
    if (!posix_class_add(x, slice_of(lexer_advance(x, end + 2).p + first, end - first), negated, out))
        lexer_fail(x, "a POSIX class is unknown");
    return true;
}

static void property_take(struct pattern_lexer *x, bool negated, struct strbuf *out)
{
    bool braced = lexer_take(x, "{");
    if (braced && !x->java && lexer_take(x, "^")) negated = !negated;
    struct slice name =
        lexer_advance(x, braced ? lexer_span(x, 0, LETTERS DIGITS "_-=& ") : lexer_at(x, 0, LETTERS));
    if (!name.n || (braced && !lexer_take(x, "}"))) lexer_fail(x, "the name of a property is malformed");
    if (x->java && posix_class_add(x, name, negated, out)) return;

    struct strbuf members = {0};
    if (x->java) pattern_property_add(&members, name, negated);
    else strbuf_printf(&members, "\\%c{%.*s}", negated ? 'P' : 'p', (int)name.n, (const char *)name.p);
    /* PCRE2's properties ignore (?i). So does Ll in RE2/J. */
    static const char *const cased[] = {"{Ll}", "{Lu}", "{Lt}", "{Lowercase}", "{Uppercase}"};
    const char *text = strbuf_cstr(&members);
    for (size_t i = x->java ? 0 : 1; mode_is_on(x, MODE_CASELESS) && i < NELEMS(cased); i++)
        if (strcasestr(text, cased[i])) text = negated ? "\\P{L&}" : "\\p{L&}";
    strbuf_add_cstr(out, text);
    strbuf_fini(&members);
}

/* Takes an escape sequence such as \d or \p{L}, if one comes next. */
static bool set_take(struct pattern_lexer *x, struct strbuf *out)
{
    if (!lexer_at(x, 0, "\\") || !lexer_at(x, 1, x->java ? "pPdDwWsShHvV" : "pPdDwWsS")) return false;
    uint8_t letter = lexer_advance(x, 2).p[1];
    if (letter == 'p' || letter == 'P') property_take(x, letter == 'P', out);
    else if (!x->java && letter == 's') strbuf_add_cstr(out, "\\t\\n\\f\\r ");
    else if (!x->java && letter == 'S') strbuf_add_cstr(out, "\\S\\x0b");
    else strbuf_printf(out, "\\%c", letter);
    return true;
}

static void range_take(struct pattern_lexer *x, struct strbuf *out)
{
    uint32_t first = literal_take(x), last = first;
    lexer_skip(x);
    if (!lexer_at(x, 1, x->java ? "[]" : "]") && lexer_take(x, "-")) {
        lexer_skip(x);
        last = literal_take(x);
    }
    if (last < first) lexer_fail(x, "a range is out of order");
    range_add(x, first, last, out);
}

/* ---- classes ---- */
static void class_take(struct pattern_lexer *x, int depth, struct strbuf *out);
static void operands_take(struct pattern_lexer *x, int depth, bool negated, struct strbuf *out);

/* Takes members up to the class's end or Java's &&. Each nested class is added to `nested`, with a | after
 * it. */
static void operand_take(struct pattern_lexer *x, int depth, bool first, struct strbuf *members,
                         struct strbuf *nested)
{
    bool follows_and = !first;
    for (lexer_skip(x); !x->problem; lexer_skip(x), first = false) {
        if ((!first && lexer_at(x, 0, "]")) || (x->java && !x->quoting && lexer_sees(x, "&&"))) break;
        /* Java reads [a&&[b]c&&d] as [a&&[b][c&&d]]. */
        if (follows_and && nested->n && !members->n && !lexer_at(x, 0, "[")) {
            operands_take(x, depth + 1, false, nested);
            strbuf_add_char(nested, '|');
            break;
        }
        bool tab_range = lexer_sees(x, "\\v-"); /* here Java's \v is the vertical tab alone */
        if (posix_class_take(x, members) || (!tab_range && set_take(x, members))) continue;
        if (x->java && lexer_take(x, "[")) {
            class_take(x, depth + 1, nested);
            strbuf_add_char(nested, '|');
        } else range_take(x, members);
    }
    if (!members->n && !nested->n) lexer_fail(x, "one side of && is empty");
}

/* PCRE2 10.42 lets wide characters into a class such as [^\S\p{L}]. */
static bool negation_is_misread(const char *members)
{
    return strcasestr(members, "\\p") && (strstr(members, "[:^") || strstr(members, "\\D") ||
                                          strstr(members, "\\S") || strstr(members, "\\W"));
}

/* Takes a class up to its closing bracket. PCRE2 has no operations on classes, so each operand becomes a
 * look-ahead: [a[b]&&c] is (?=[b]|[a])(?=[c]) and then any character. */
static void operands_take(struct pattern_lexer *x, int depth, bool negated, struct strbuf *out)
{
    struct strbuf members = {0}, conditions = {0};
    bool plain = true;
    if (depth > CLASS_DEPTH_MAX) lexer_fail(x, "classes are nested too deeply");
    for (bool first = true; first || lexer_take(x, "&&"); first = false) {
        struct strbuf nested = {0};
        strbuf_reset(&members);
        operand_take(x, depth, first, &members, &nested);
        strbuf_printf(&conditions, "(?=%s[%s])", strbuf_cstr(&nested), members.n ? members.s : "^\\s\\S");
        plain = first && !nested.n;
        strbuf_fini(&nested);
    }

    if (negated && negation_is_misread(strbuf_cstr(&members))) plain = false;
    if (plain) strbuf_printf(out, "[%s%s]", negated ? "^" : "", strbuf_cstr(&members));
    else strbuf_printf(out, "(?:(?%c%s)(?s:.))", negated ? '!' : ':', conditions.s);
    x->backtracks |= !plain;
    strbuf_fini(&members);
    strbuf_fini(&conditions);
}

/* Takes a class after its opening bracket. */
static void class_take(struct pattern_lexer *x, int depth, struct strbuf *out)
{
    operands_take(x, depth, lexer_take(x, "^"), out);
    lexer_take(x, "]");
}

static void character_take(struct pattern_lexer *x, struct strbuf *out)
{
    struct strbuf members = {0};
    if (lexer_take(x, "[")) class_take(x, 0, out);
    else if (lexer_take(x, ".")) {
        bool same = !x->java || mode_is_on(x, MODE_DOTALL) || x->flags & (PATTERN_TOPICS | PATTERN_BYTES);
        strbuf_add_cstr(out, same ? "." : "[^\\n\\r\\x85\\x{2028}\\x{2029}]");
    } else if (set_take(x, &members))
        strbuf_printf(out, members.n == 2 ? "%s" : "[%s]", strbuf_cstr(&members));
    else {
        uint32_t c = literal_take(x);
        if (lexer_folds_case(x) && is_one_of(c, LETTERS)) strbuf_printf(out, "[%c%c]", (int)c, (int)c ^ 0x20);
        else literal_add(out, c);
    }
    strbuf_fini(&members);
}

/* ---- groups ---- */
static void name_take(struct pattern_lexer *x, struct strbuf *out)
{
    strbuf_add_slice(out, lexer_advance(x, lexer_span(x, 0, x->java ? LETTERS DIGITS : LETTERS DIGITS "_")));
    strbuf_add_char(out, '>');
    if (!lexer_take(x, ">")) lexer_fail(x, "the name of a group is malformed");
}

/* Takes the rest of (?i-s) or (?i-s: . */
static enum pattern_token_kind modes_take(struct pattern_lexer *x, struct strbuf *out)
{
    unsigned modes = x->modes[x->depth];
    for (bool on = true; lexer_at(x, 0, x->java ? "imsxu" : "imsU") || (on && lexer_at(x, 0, "-"));) {
        const char *letters = MODE_LETTERS, *letter = strchr(letters, *lexer_advance(x, 1).p);
        if (!letter) on = false;
        else if (on) modes |= 1u << (letter - letters);
        else modes &= ~(1u << (letter - letters));
    }

    bool opens = !lexer_take(x, ")");
    if (opens && !lexer_take(x, ":")) lexer_fail(x, "a flag or a kind of group is not supported");
    x->depth -= !opens;
    x->modes[x->depth] = modes;
    strbuf_printf(out, "(?^%s%s%s%s%c", pcre_folds_case(x) ? "i" : "", modes & MODE_MULTILINE ? "m" : "",
                  modes & MODE_DOTALL ? "s" : "", x->java ? "" : "n", opens ? ':' : ')');
    return opens ? TOKEN_GROUP : TOKEN_MODES;
}

/* Takes what follows an opening parenthesis. */
static enum pattern_token_kind group_take(struct pattern_lexer *x, struct strbuf *out)
{
    static const char *const special[] = {"?=", "?!", "?<=", "?<!", "?>"};
    if (x->depth == PATTERN_DEPTH_MAX) {
        lexer_fail(x, "groups are nested too deeply");
        return TOKEN_GROUP;
    }
    x->modes[x->depth + 1] = x->modes[x->depth];
    x->depth++;

    for (size_t i = 0; i < NELEMS(special); i++) {
        if (!lexer_take(x, special[i])) continue;
        if (!x->java) lexer_fail(x, "RE2 has no look-around and no atomic groups");
        strbuf_printf(out, "(%s", special[i]);
        x->backtracks = true;
        return TOKEN_SPECIAL_GROUP;
    }
    bool named = lexer_take(x, "?<") || (!x->java && lexer_take(x, "?P<"));
    if (!named && lexer_take(x, "?")) return modes_take(x, out);
    strbuf_add_cstr(out, named ? "(?<" : "(");
    if (named) name_take(x, out);
    x->captures_n++;
    return TOKEN_CAPTURE;
}

/* A number takes as many digits as still give a group. */
static enum pattern_token_kind reference_take(struct pattern_lexer *x, struct pattern_token *t)
{
    bool caseless = mode_is_on(x, MODE_CASELESS), named = lexer_take(x, "\\k<");
    x->backtracks = true;
    strbuf_printf(&t->pcre, "(?%s:\\%s", caseless ? "i" : "", named ? "k<" : "g");
    if (named) name_take(x, &t->pcre);
    else {
        t->group = lexer_advance(x, 2).p[1] - '0';
        while (lexer_at(x, 0, DIGITS) && t->group * 10 + (*x->rest.p - '0') <= x->captures_n)
            t->group = t->group * 10 + (*lexer_advance(x, 1).p - '0');
        strbuf_printf(&t->pcre, "%d", t->group);
    }
    strbuf_add_char(&t->pcre, ')');
    return named || caseless ? TOKEN_OTHER : TOKEN_REFERENCE;
}

/* ---- repetitions ---- */
/* Whether {1}, {1,} or {1,2} comes next. RE2 reads any other brace literally, and also {01}. */
static bool counts_follow(const struct pattern_lexer *x)
{
    if (!lexer_at(x, 0, "{")) return false;
    size_t comma = lexer_span(x, 1, DIGITS),
           end = lexer_at(x, comma, ",") ? lexer_span(x, comma + 1, DIGITS) : comma;
    bool padded = (comma > 2 && lexer_at(x, 1, "0")) || (end > comma + 2 && lexer_at(x, comma + 1, "0"));
    return comma > 1 && lexer_at(x, end, "}") && (x->java || !padded);
}

static void repetition_take(struct pattern_lexer *x, struct pattern_token *t)
{
    bool any = x->java || x->flags & PATTERN_LENIENT;
    lexer_skip(x);
    t->repeated = lexer_at(x, 0, "*+?") || counts_follow(x);
    if (!t->repeated) return;

    uint8_t sign = *lexer_advance(x, 1).p;
    t->least = sign == '+';
    t->most = sign == '?' ? 1 : -1;
    if (sign == '{') {
        t->least = t->most = (int)number_take(x, 10, 1, SIZE_MAX);
        if (lexer_take(x, ",")) t->most = lexer_at(x, 0, "}") ? -1 : (int)number_take(x, 10, 1, SIZE_MAX);
        lexer_take(x, "}");
    }
    if (!any && t->least > RE2_REPEATS_MAX) lexer_fail(x, "RE2 allows at most 1000 repetitions");

    lexer_skip(x);
    if (lexer_at(x, 0, any ? "?+" : "?")) t->greed = (char)*lexer_advance(x, 1).p;
    x->backtracks |= t->greed == '+';
}

void pattern_token_add_counts(const struct pattern_token *t, struct strbuf *out)
{
    if (!t->repeated) return;
    if (t->most < 0 && t->least <= 1) strbuf_add_char(out, t->least ? '+' : '*');
    else if (t->most < 0) strbuf_printf(out, "{%d,}", t->least);
    else if (t->most == 1 && !t->least) strbuf_add_char(out, '?');
    else strbuf_printf(out, "{%d,%d}", t->least, t->most);
}

/* ---- tokens ---- */
static enum pattern_token_kind token_copy(struct pattern_lexer *x, size_t n, enum pattern_token_kind kind)
{
    strbuf_add_slice(&x->token.pcre, lexer_advance(x, n));
    x->backtracks |= kind == TOKEN_OTHER;
    return kind;
}

static enum pattern_token_kind token_take(struct pattern_lexer *x, struct pattern_token *t)
{
    if (lexer_take(x, "(")) return group_take(x, &t->pcre);
    if (x->depth && lexer_at(x, 0, ")")) {
        x->depth--;
        return token_copy(x, 1, TOKEN_CLOSE);
    }
    if (lexer_at(x, 0, "|")) return token_copy(x, 1, TOKEN_OR);
    if (lexer_at(x, 0, "^$")) return token_copy(x, 1, TOKEN_ANCHOR);

    if (lexer_at(x, 0, "\\")) {
        if (lexer_at(x, 1, x->java ? "bBAzZG" : "bBAz")) return token_copy(x, 2, TOKEN_ANCHOR);
        if (x->java && lexer_at(x, 1, "RX")) return token_copy(x, 2, TOKEN_OTHER);
        if (x->java && (lexer_at(x, 1, "123456789") || lexer_sees(x, "\\k<"))) return reference_take(x, t);
        /* They would match no name, so that an exclusion would silently exclude nothing. */
        if (x->flags & PATTERN_TOPICS && lexer_at(x, 1, "<>"))
            lexer_fail(x, "no topic has < or >; for the edge of a word, write \\b");
    }

    if (lexer_at(x, 0, ")")) lexer_fail(x, "a parenthesis closes no group");
    else if (lexer_at(x, 0, "*+?") || counts_follow(x)) lexer_fail(x, "a repetition has nothing to repeat");
    else if (x->java && lexer_at(x, 0, "{")) lexer_fail(x, "a repetition is malformed");
    else character_take(x, &t->pcre);
    return TOKEN_CHARACTER;
}

bool pattern_lexer_next(struct pattern_lexer *x)
{
    struct pattern_token *t = &x->token;
    lexer_skip(x);
    if (!x->rest.n && x->depth) lexer_fail(x, "a group is not closed");
    if (!x->rest.n || x->problem) return false;

    strbuf_reset(&t->pcre);
    *t = (struct pattern_token){.pcre = t->pcre, .caseless = pcre_folds_case(x)};
    t->kind = token_take(x, t);
    if (t->kind <= TOKEN_CLOSE) repetition_take(x, t);
    return !x->problem;
}

void pattern_lexer_init(struct pattern_lexer *x, struct slice text, enum pattern_dialect dialect,
                        unsigned flags)
{
    *x = (struct pattern_lexer){.rest = text, .java = dialect == PATTERN_JAVA, .flags = flags};
}

void pattern_lexer_fini(struct pattern_lexer *x)
{
    strbuf_fini(&x->token.pcre);
}
