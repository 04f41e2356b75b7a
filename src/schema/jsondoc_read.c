/* Builds the tree of a JSON text. Jansson's own parser passes each byte through three calls, and loses the
 * spelling of numbers. It only words the error for a text that is invalid. */
#include "schema/jsondoc.h"
#include "base/json_text.h"
#include "base/text.h"
#include "schema/decimal.h"

#include <ctype.h>
#include <float.h>
#include <math.h>

#define CONTAINER_STEPS 8 /* Jansson needs some 200 bytes for an empty object */
#define CHECKED_DEPTH_MAX 2048

struct parser {
    struct jsondoc *doc; /* NULL: the text is only checked, and no value is allocated */
    struct trail *trail; /* NULL without doc */
    int depth;           /* only without doc */
    struct slice rest;
    bool comments;
    struct strbuf keys;    /* those of the open objects, each ended by a NUL */
    struct strbuf content; /* of the last string that had an escape */
};

static void parser_skip(struct parser *p, size_t n)
{
    p->rest = slice_of(p->rest.p + n, p->rest.n - n);
}

static size_t comment_bytes(struct slice s)
{
    if (s.n < 2 || s.p[0] != '/' || (s.p[1] != '/' && s.p[1] != '*')) return 0;
    bool line = s.p[1] == '/';
    const uint8_t *end = line ? memchr(s.p, '\n', s.n) : memmem(s.p + 2, s.n - 2, "*/", 2);
    return end ? (size_t)(end - s.p) + (line ? 0 : 2) : s.n;
}

/* Skips white space and comments. Returns the next byte, or -1 at the end. */
static inline int parser_peek(struct parser *p)
{
    for (size_t n; p->rest.n; parser_skip(p, n)) {
        uint8_t c = *p->rest.p;
        n = c == ' ' || c == '\n' || c == '\r' || c == '\t';
        if (c == '/' && p->comments) n = comment_bytes(p->rest);
        if (!n) return c;
    }
    return -1;
}

static inline bool sign_take(struct parser *p, char sign)
{
    if (parser_peek(p) != sign) return false;
    parser_skip(p, 1);
    return true;
}

/* ---- scalars ---- */
/* Returns the string's content, which is valid until the next call, or null if the string is invalid. */
static struct slice string_take(struct parser *p)
{
    const struct slice invalid = {0};
    if (!sign_take(p, '"')) return invalid;
    const uint8_t *first = p->rest.p;
    bool escapes = false;
    for (size_t n; p->rest.n && *p->rest.p != '"'; parser_skip(p, n)) {
        uint8_t c = *p->rest.p;
        escapes |= c == '\\';
        n = c == '\\'   ? min_size(2, p->rest.n)
            : c >= 0x80 ? utf8_len(p->rest.p, p->rest.n)
                        : json_text_plain_bytes(p->rest);
        if (!n) return invalid;
    }
    if (!p->rest.n) return invalid;
    struct slice content = slice_of(first, (size_t)(p->rest.p - first));
    parser_skip(p, 1);
    if (!escapes) return content;

    strbuf_reset(&p->content);
    return json_text_unescape(&p->content, content) ? strbuf_slice(&p->content) : invalid;
}

/* Takes a number, true, false or null; the result is null if there is none. */
static struct slice word_take(struct parser *p)
{
    struct slice word = {0};
    return json_text_take(&p->rest, &word) ? word : (struct slice){0};
}

/* Returns NULL if the word is no number that the document accepts. */
static json_t *number_new(struct jsondoc *d, struct slice word)
{
    size_t first = word.p[0] == '-';
    struct decimal number;
    int64_t integer;
    if (word.n > first + 1 && word.p[first] == '0' && isdigit(word.p[first + 1])) return NULL;
    if (d && text_i64(word, &integer)) {
        if (integer || !first) return json_integer(integer);
        if (!d->minus_zero) d->minus_zero = json_integer(0);
        return json_incref(d->minus_zero);
    }
    if (!decimal_parse(word, &number)) return NULL;
    if (!d) return json_null();

    const char *spelling = arena_strndup(&d->spellings.arena, word.p, word.n);
    double real = decimal_real(&number, spelling);
    if (isinf(real) && !d->huge_numbers) return NULL;
    json_t *v = json_real(isinf(real) ? copysign(DBL_MAX, real) : real);
    lookup_put(&d->spellings, v, slice_cstr(""), spelling);
    return v;
}

static json_t *scalar_parse(struct parser *p, int first)
{
    struct slice text = first == '"' ? string_take(p) : word_take(p);
    if (!text.p) return NULL;
    switch (first) {
    case '"':
        return p->doc ? json_stringn_nocheck((const char *)text.p, text.n) : json_null();
    case 't':
    case 'f':
        return json_boolean(first == 't');
    case 'n':
        return json_null();
    default:
        return number_new(p->doc, text);
    }
}

/* ---- objects and arrays ---- */
static json_t *value_parse(struct parser *p);

static bool member_parse(struct parser *p, json_t *object)
{
    size_t key_at = p->keys.n, members_n = json_object_size(object);
    struct slice key = string_take(p);
    if (!key.p || !sign_take(p, ':')) return false;
    if (!p->doc) return value_parse(p) != NULL;
    jsondoc_key_add(&p->keys, key);
    strbuf_add_char(&p->keys, 0);
    json_t *value = value_parse(p);
    bool ok = value && json_object_set_new_nocheck(object, p->keys.s + key_at, value) == 0;
    p->keys.n = key_at;
    return ok && (!p->doc->unique_keys || json_object_size(object) > members_n);
}

static bool element_parse(struct parser *p, json_t *array)
{
    json_t *value = value_parse(p);
    return value && (!p->doc || json_array_append_new(array, value) == 0);
}

/* The text begins with the opening sign. */
static bool contents_parse(struct parser *p, bool object, json_t *v)
{
    char close = object ? '}' : ']';
    parser_skip(p, 1);
    if (sign_take(p, close)) return true;
    while (object ? member_parse(p, v) : element_parse(p, v)) {
        if (!sign_take(p, ',')) return sign_take(p, close);
        if (p->doc && !trail_spend(p->trail, 1)) break;
    }
    return false;
}

static json_t *value_parse(struct parser *p)
{
    int first = parser_peek(p);
    bool object = first == '{';
    if (!object && first != '[') return scalar_parse(p, first);
    if (!p->doc) {
        bool valid = p->depth++ < CHECKED_DEPTH_MAX && contents_parse(p, object, NULL);
        p->depth--;
        return valid ? json_null() : NULL;
    }
    if (!trail_spend(p->trail, CONTAINER_STEPS) || !trail_enter(p->trail, "")) return NULL;
    json_t *v = object ? json_object() : json_array();
    if (trail_leave(p->trail, contents_parse(p, object, v))) return v;
    json_decref(v);
    return NULL;
}

bool jsondoc_is_valid(struct slice text)
{
    struct parser p = {.rest = text};
    bool valid = value_parse(&p) && parser_peek(&p) < 0;
    strbuf_fini(&p.content);
    return valid;
}

/* ---- errors ---- */
/* Copies the next token, or a byte. Jansson must not stumble over what only this parser accepts, so a comment
 * becomes blanks, a real becomes 0.0, and a NUL in a key becomes another character. */
static bool token_copy(struct parser *p, struct strbuf *out)
{
    struct slice token = slice_of(p->rest.p, 1);
    uint8_t c = *token.p;
    size_t comment_n = p->comments ? comment_bytes(p->rest) : 0;
    if (comment_n) {
        for (size_t i = 0; i < comment_n; i++) strbuf_add_char(out, token.p[i] == '\n' ? '\n' : ' ');
        parser_skip(p, comment_n);
    } else if (c == '-' || isdigit(c)) {
        while (token.n < p->rest.n && token.p[token.n] && strchr("0123456789+-.eE", token.p[token.n]))
            token.n++;
        struct slice word;
        json_t *number = json_text_valid(token, &word) ? number_new(p->doc, token) : NULL;
        strbuf_add_slice(out, json_is_real(number) ? slice_cstr("0.0") : token);
        json_decref(number);
        parser_skip(p, token.n);
    } else if (c == '"') {
        size_t start = out->n;
        while (token.n < p->rest.n && token.p[token.n] != '"') token.n += token.p[token.n] == '\\' ? 2 : 1;
        token.n = min_size(token.n + 1, p->rest.n);
        strbuf_add_slice(out, token);
        parser_skip(p, token.n);
        struct parser ahead = {.rest = p->rest, .comments = p->comments};
        for (size_t i = start; i < out->n && (i > start || sign_take(&ahead, ':'));
             i += out->s[i] == '\\' ? 2 : 1)
            if (strncmp(out->s + i, "\\u0000", 6) == 0) out->s[i + 5] = '1';
    } else {
        strbuf_add_char(out, (char)c);
        parser_skip(p, 1);
    }
    return (c != '{' && c != '[' && c != ',') || trail_spend(p->trail, c == ',' ? 1 : CONTAINER_STEPS);
}

/* p->rest is the whole text again. */
static void fault_report(struct parser *p, int line)
{
    struct strbuf text = {0};
    json_error_t error;
    while (p->rest.n && token_copy(p, &text)) continue;
    size_t flags = JSON_DECODE_ANY | JSON_ALLOW_NUL | (p->doc->unique_keys ? JSON_REJECT_DUPLICATES : 0);
    json_t *root = p->trail->exhausted ? NULL : json_loadb(strbuf_cstr(&text), text.n, flags, &error);
    if (root) /* Jansson overlooks a zero byte after a number or a word. */
        trail_fail(p->trail, "invalid JSON in line %d: invalid token", line);
    else if (!p->trail->exhausted) {
        char *near = strstr(error.text, " near '");
        if (near && isdigit((uint8_t)near[7])) *near = 0; /* possibly a replaced number */
        trail_fail(p->trail, "invalid JSON in line %d: %s", error.line, error.text);
    }
    json_decref(root);
    strbuf_fini(&text);
}

json_t *jsondoc_read(struct jsondoc *d, struct slice text, bool comments, struct trail *t)
{
    if (text.n > JSONDOC_BYTES_MAX) {
        trail_fail(t, "the JSON text is larger than 16 MiB");
        return NULL;
    }
    text = text_skip_mark(text);
    struct parser p = {.doc = d, .trail = t, .rest = text, .comments = comments};
    size_t steps = t->steps;
    json_t *value = value_parse(&p);
    if (value && parser_peek(&p) < 0) {
        struct jsondoc_root *root = arena_alloc(&d->spellings.arena, sizeof *root);
        *root = (struct jsondoc_root){d->roots, value};
        d->roots = root;
    } else {
        int line = text_place(text, text.n - p.rest.n).line;
        json_decref(value);
        value = NULL;
        p.rest = text;
        t->steps = steps;
        if (!t->exhausted) fault_report(&p, line);
    }
    strbuf_fini(&p.keys);
    strbuf_fini(&p.content);
    return value;
}
