#include "records/filter_int.h"
#include "base/date.h"
#include "base/text.h"
#include "base/json_text.h"

#include <ctype.h>
#include <stdlib.h>
#include <strings.h>

#define DEPTH_MAX 32

static const char *const op_names[] = {"=", "!=", "<=", ">=", "<", ">", "~", "contains", "exists"};
static const char *const wide_op_names[] = {"＝", "≠", "≤", "≥", "＜", "＞"};
/* Word processors and phones replace straight quotes with the others. */
static const char *const quotes[][2] = {{"\"", "\""}, {"'", "'"}, {"“", "”"},
                                        {"‘", "’"},   {"„", "“"}, {"”", "”"}};
static const char *const field_names[] = {"key",       "value",  "header", "topic",
                                          "partition", "offset", "time",   "size"};

struct parser {
    struct filter *filter;
    const char *p;
    const char *problem, *problem_at; /* the first one */
    bool expression;                  /* a term has been recognized, so this is not plain text */
    bool quoted;                      /* the same, if the rest parses: prose has curly quotes, too */
};

bool filter_time(const char *text, int64_t *ms)
{
    struct date d;
    if (text_i64(slice_cstr(text), ms)) return *ms >= 0;
    if (!date_parse(slice_cstr(text), &d) || !(d.parts & DATE_DAY)) return false;
    *ms = date_epoch_ms(&d);
    return *ms >= 0;
}

static void parser_fail(struct parser *x, const char *problem)
{
    if (x->problem) return;
    x->problem = problem;
    x->problem_at = x->p;
    x->p = "";
}

static size_t space_bytes(const char *p)
{
    return text_space_bytes(slice_of(p, strnlen(p, 3)));
}

static bool begins_with(const char *p, const char *token)
{
    return strncmp(p, token, strlen(token)) == 0;
}

static void skip_space(struct parser *x)
{
    while (space_bytes(x->p)) x->p += space_bytes(x->p);
}

static bool take(struct parser *x, const char *token)
{
    size_t n = strlen(token);
    skip_space(x);
    if (strncasecmp(x->p, token, n) != 0 || (isalpha((uint8_t)*token) && isalnum((uint8_t)x->p[n])))
        return false;
    x->p += n;
    return true;
}

/* Returns n if there is none of the tokens. */
static size_t take_one_of(struct parser *x, const char *const *tokens, size_t n)
{
    size_t i = 0;
    while (i < n && !take(x, tokens[i])) i++;
    return i;
}

/* The opening and the closing quote, or NULL. */
static const char *const *at_quote(struct parser *x)
{
    skip_space(x);
    for (size_t i = 0; i < NELEMS(quotes); i++)
        if (begins_with(x->p, quotes[i][0])) return quotes[i];
    return NULL;
}

static bool at_stop(const char *p, const char *stops)
{
    for (size_t i = 0; strchr(stops, '=') && i < NELEMS(wide_op_names); i++)
        if (begins_with(p, wide_op_names[i])) return true;
    return !*p || space_bytes(p) || strchr(stops, *p);
}

/* A backslash escapes only the quote, so that regular expressions are written as usual. */
static const char *take_text(struct parser *x, const char *stops)
{
    char *text = arena_zalloc(&x->filter->arena, strlen(x->p) + 1, 1), *to = text;
    const char *const *quote = at_quote(x);
    if (!quote) {
        while (!at_stop(x->p, stops)) *to++ = *x->p++;
        if (to == text) parser_fail(x, "a name or value is missing");
        return text;
    }
    for (x->p += strlen(quote[0]); *x->p && !begins_with(x->p, quote[1]); *to++ = *x->p++)
        x->p += *x->p == '\\' && begins_with(x->p + 1, quote[1]);
    if (*x->p) x->p += strlen(quote[1]);
    else parser_fail(x, "a closing quote is missing");
    return text;
}

static struct term *term_new(struct parser *x, enum term_op op, struct term *left, struct term *right)
{
    struct term *t = arena_alloc(&x->filter->arena, sizeof *t);
    *t = (struct term){.op = op, .left = left, .right = right, .field = ON_ALL, .older = x->filter->terms};
    return x->filter->terms = t;
}

static void term_compile(struct parser *x, struct term *t)
{
    bool literal = t->op == OP_CONTAINS, bytewise = literal;
    for (const char *p = t->literal; *p; p++) bytewise &= (uint8_t)*p < 0x80;
    unsigned flags = PATTERN_SEARCH | PATTERN_UNTRUSTED | PATTERN_BULK | (literal ? PATTERN_CASELESS : 0) |
                     (bytewise ? PATTERN_BYTES : 0);
    t->numeric = decimal_parse(slice_cstr(t->literal), &t->number);

    struct strbuf why = {0};
    if (pattern_compile(slice_cstr(t->literal), literal ? PATTERN_LITERAL : PATTERN_PCRE, flags, &t->pattern,
                        &why))
        parser_fail(x, arena_printf(&x->filter->arena, "the regular expression is invalid (%s)", why.s));
    strbuf_fini(&why);
}

static struct term *text_term(struct parser *x, const char *text)
{
    struct term *t = term_new(x, OP_CONTAINS, NULL, NULL);
    t->literal = text;
    term_compile(x, t);
    return t;
}

static void parse_path(struct parser *x, struct term *t)
{
    bool header = t->field == ON_HEADER;
    for (struct path_step **to = &t->path; *x->p == '.' || (*x->p == '[' && !header); to = &(*to)->next) {
        *to = arena_zalloc(&x->filter->arena, 1, sizeof **to);
        if (*x->p++ == '.') (*to)->name = take_text(x, header ? "=!<>~()" : "=!<>~().[");
        else if (!text_i64(slice_cstr(take_text(x, "]")), &(*to)->index) || !take(x, "]"))
            parser_fail(x, "an index such as [0] is expected");
        if (header) break;
    }
}

static bool is_grouped_number(const char *text)
{
    text += *text == '-' || *text == '+';
    return isdigit((uint8_t)*text) && !text[strspn(text, "0123456789.,'")] && strpbrk(text, ",'");
}

/* Whatever the page shows can be pasted: a string with its escapes, an object or a list. */
static void take_literal(struct parser *x, struct term *t)
{
    struct arena *a = &x->filter->arena;
    struct strbuf *scratch = &x->filter->scratch;
    t->quoted = at_quote(x);
    struct slice rest = slice_cstr(x->p), json = {0};
    bool pasted = t->op < OP_MATCHES && *x->p && strchr("\"[{", *x->p) && json_text_take(&rest, &json) &&
                  at_stop((const char *)json.p + json.n, ")&|");
    if (pasted) {
        x->p += json.n;
        t->literal = arena_strndup(a, json.p + t->quoted, json.n - 2 * (size_t)t->quoted);
        t->text = arena_slice_dup(a, json_text_content(json, scratch));
        if (strstr(t->literal, "\\\"")) t->literal = arena_strndup(a, t->text.p, t->text.n);
    } else t->text = slice_cstr(t->literal = take_text(x, "()"));

    if (t->op != OP_EQ && t->op != OP_NE) return;
    if (!json_text_valid(t->text, &json) || !(json_text_is(json, '{') || json_text_is(json, '['))) return;
    strbuf_reset(scratch);
    json_text_compact(scratch, json);
    t->structure = arena_slice_dup(a, strbuf_slice(scratch));
}

static void parse_literal(struct parser *x, struct term *t)
{
    int64_t ms = 0;
    take_literal(x, t);
    if (t->op >= OP_MATCHES) {
        term_compile(x, t);
        return;
    }
    if (!t->quoted && (strstr(t->literal, "&&") || strstr(t->literal, "||")) && strpbrk(t->literal, "=<>~"))
        parser_fail(x, "a space before && or ||, or text in quotes, is expected");
    t->null = !t->quoted && strcmp(t->literal, "null") == 0;
    if (t->field == ON_TIME && !filter_time(t->literal, &ms))
        parser_fail(x, "a time such as 2026-05-01T12:00Z is expected");
    if (t->field == ON_TIME)
        t->text = slice_cstr(t->literal = arena_printf(&x->filter->arena, "%lld", (long long)ms));
    t->numeric = decimal_parse(slice_cstr(t->literal), &t->number);
    if (!date_parse(slice_cstr(t->literal), &t->time)) t->time.parts = 0;
    if (is_grouped_number(t->literal) && !t->quoted && t->op != OP_EQ && t->op != OP_NE)
        parser_fail(x, "a number such as 1000 or 2.5, without separators, is expected");
    if (t->field >= ON_PARTITION && !t->numeric) parser_fail(x, "a number is expected");
}

/* "key in use" is plain text, but value.n in (1, 2) is meant as a comparison. */
static bool at_operator_of_sql(struct parser x, const struct term *t)
{
    static const char *const words[] = {"in", "between", "like", "ilike", "is null", "is not null"};
    (void)take(&x, "not");
    return take_one_of(&x, words, NELEMS(words)) < NELEMS(words) &&
           (t->path || at_quote(&x) || *x.p == '(' || !*x.p);
}

static struct term *parse_comparison(struct parser *x)
{
    struct term *t = term_new(x, OP_EQ, NULL, NULL);
    t->field = (enum term_field)take_one_of(x, field_names, NELEMS(field_names));
    if (t->field == ON_ALL) parser_fail(x, "a field such as value.name, or text in quotes, is expected");
    if (t->field <= ON_HEADER) parse_path(x, t);
    if (!take(x, "==")) t->op = (enum term_op)take_one_of(x, op_names, NELEMS(op_names));
    if (t->op > OP_EXISTS) {
        size_t wide = take_one_of(x, wide_op_names, NELEMS(wide_op_names));
        if (wide < NELEMS(wide_op_names)) t->op = (enum term_op)wide;
    }
    x->expression |= t->op <= OP_EXISTS || at_operator_of_sql(*x, t);
    if (t->op > OP_EXISTS) parser_fail(x, "one of = != < <= > >= ~ contains exists is expected");
    if (t->op < OP_EXISTS) parse_literal(x, t);
    if (t->op != OP_NE) return t;
    t->op = OP_EQ;
    return term_new(x, OP_NOT, t, NULL);
}

static struct term *parse_any(struct parser *x, int depth);
static struct term *parse_term(struct parser *x, int depth)
{
    if (depth > DEPTH_MAX) parser_fail(x, "the search is nested too deeply");
    if (take(x, "not")) return term_new(x, OP_NOT, parse_term(x, depth + 1), NULL);
    if (at_quote(x)) {
        x->expression |= *x->p == '"' || *x->p == '\'';
        x->quoted = true;
        return text_term(x, take_text(x, ""));
    }
    if (!take(x, "(")) return parse_comparison(x);
    struct term *t = parse_any(x, depth + 1);
    if (!take(x, ")")) parser_fail(x, "a closing parenthesis is missing");
    return t;
}

static struct term *parse_all(struct parser *x, int depth)
{
    struct term *t = parse_term(x, depth);
    while (take(x, "and") || take(x, "&&")) t = term_new(x, OP_AND, t, parse_term(x, depth));
    return t;
}

static struct term *parse_any(struct parser *x, int depth)
{
    struct term *t = parse_all(x, depth);
    while (take(x, "or") || take(x, "||")) t = term_new(x, OP_OR, t, parse_all(x, depth));
    return t;
}

struct filter *filter_new(const char *text, struct strbuf *why)
{
    if (strlen(text) > FILTER_BYTES_MAX || !text_is_utf8(slice_cstr(text), NULL)) {
        strbuf_printf(why, "a search must be UTF-8 text of at most %d bytes", FILTER_BYTES_MAX);
        return NULL;
    }
    struct filter *s = xcalloc(1, sizeof *s);
    struct parser x = {.filter = s, .p = text};
    arena_init(&s->arena);
    if (!*text) return s;
    s->root = parse_any(&x, 0);
    if (*x.p) parser_fail(&x, "\"and\" or \"or\" is expected");
    if (!x.expression && (x.problem || !x.quoted)) {
        x.problem = NULL;
        x.p = text;
        s->root = text_term(&x, arena_strndup(&s->arena, text, strlen(text)));
    }
    if (!x.problem) return s;
    strbuf_printf(why, "%s at character %d of the search; to find it as plain text, put it in single quotes",
                  x.problem, text_place(slice_cstr(text), (size_t)(x.problem_at - text)).column);
    filter_free(s);
    return NULL;
}

void filter_free(struct filter *s)
{
    if (!s) return;
    for (struct term *t = s->terms; t; t = t->older) pattern_free(t->pattern);
    strbuf_fini(&s->scratch);
    arena_fini(&s->arena);
    free(s);
}
