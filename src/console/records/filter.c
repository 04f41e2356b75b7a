#include "records/filter_int.h"
#include "base/props.h"
#include "base/text.h"
#include "base/json_text.h"

#include <ctype.h>
#include <stdio.h>
#include <strings.h>

static bool pattern_in(struct filter *s, const struct term *t, struct slice text)
{
    enum pattern_result found = text.p ? pattern_match(t->pattern, text) : PATTERN_NO;
    s->unsure |= found == PATTERN_TOO_COMPLEX;
    return found == PATTERN_YES;
}

/* Many producers escape every letter outside ASCII. */
static bool pattern_in_json(struct filter *s, const struct term *t, struct slice text)
{
    if (pattern_in(s, t, text)) return true;
    if (!text.n || !memchr(text.p, '\\', text.n)) return false;
    strbuf_reset(&s->scratch);
    json_text_unescape(&s->scratch, text);
    return pattern_in(s, t, strbuf_slice(&s->scratch));
}

static bool order_passes(const struct term *t, int64_t order)
{
    if (!order) return t->op == OP_EQ || t->op == OP_LE || t->op == OP_GE;
    return order < 0 ? t->op == OP_LT || t->op == OP_LE : t->op == OP_GT || t->op == OP_GE;
}

static bool is_ordering(const struct term *t)
{
    return t->op == OP_LT || t->op == OP_LE || t->op == OP_GT || t->op == OP_GE;
}

static bool undecided(struct filter *s)
{
    s->unsure = true;
    return false;
}

/* A number has no order with 10k or $5, and may well be what 1,000 means. */
static bool number_passes(struct filter *s, const struct term *t, struct slice text)
{
    struct decimal x;
    return t->numeric && decimal_parse(text, &x) ? order_passes(t, decimal_cmp(&x, &t->number))
                                                 : undecided(s);
}

/* A literal without a zone is in UTC, and a day is ordered as its midnight. */
static bool time_passes(struct filter *s, const struct term *t, const struct date *d)
{
    bool fits = t->time.parts == d->parts || (t->time.parts == DATE_LOCAL && d->parts == DATE_INSTANT) ||
                (t->time.parts == DATE_DAY && d->parts & DATE_DAY && t->op != OP_EQ);
    int64_t order = d->seconds != t->time.seconds ? d->seconds - t->time.seconds : d->nanos - t->time.nanos;
    return fits ? order_passes(t, order) : undecided(s);
}

static bool seconds_parse(struct slice text, struct decimal *out)
{
    return text.n && text.p[text.n - 1] == 's' && decimal_parse(slice_of(text.p, text.n - 1), out);
}

/* Returns -1 or 1 for an infinity, and otherwise 0. */
static int infinity_of(struct slice text)
{
    return slice_eq_cstr(text, "Infinity") - slice_eq_cstr(text, "-Infinity");
}

/* For a string that SCHEMA_AS_TYPED has tagged. Its content is a slash, the tag, a number and the text. */
static bool tagged_passes(struct filter *s, const struct term *t, struct slice content)
{
    const uint8_t *blank = memchr(content.p, ' ', content.n), *end = content.p + content.n;
    ASSERT(blank && blank >= content.p + 2);
    struct slice stored = slice_of(content.p + 2, (size_t)(blank - content.p) - 2);
    struct slice text = slice_of(blank + 1, (size_t)(end - blank) - 1);
    struct decimal x, y;
    struct date d;
    switch ((enum schema_tag)content.p[1]) {
    case SCHEMA_TAG_TIME:
        if (!date_parse(text, &d)) return undecided(s);
        if (!t->numeric) return time_passes(s, t, &d);
        /* 20300131 is meant as a date. */
        if (d.parts == DATE_DAY ? t->number.exponent >= 8 : d.parts & DATE_DAY && t->number.exponent == 8)
            return undecided(s);
        return number_passes(s, t, stored);
    case SCHEMA_TAG_DURATION:
        return seconds_parse(text, &x) && seconds_parse(t->text, &y) ? order_passes(t, decimal_cmp(&x, &y))
                                                                     : undecided(s);
    case SCHEMA_TAG_CONSTANT:
        return t->numeric || t->op != OP_EQ ? number_passes(s, t, stored) : slice_eq(text, t->text);
    case SCHEMA_TAG_NOT_FINITE:
        if (t->op == OP_EQ) return slice_eq(text, t->text);
        return infinity_of(text) && t->numeric ? order_passes(t, infinity_of(text)) : undecided(s);
    }
    return undecided(s);
}

/* A string equals only the same text, so that the id "007" is not 7. It is ordered as a time against a time,
 * and as a number against a number, unless quotes ask for the order of a schema's string. */
static bool string_passes(struct filter *s, const struct term *t, struct slice text, bool is_typed)
{
    struct date d;
    if (t->op == OP_EQ) return slice_eq(text, t->text) || slice_eq_cstr(text, t->literal);
    if (t->time.parts && date_parse(text, &d)) return time_passes(s, t, &d);
    if (t->time.parts && !(is_typed && t->quoted)) return undecided(s);
    if (t->numeric && !(is_typed && t->quoted)) return number_passes(s, t, text);
    return order_passes(t, slice_cmp(text, t->text));
}

static bool boolean_passes(struct filter *s, const struct term *t, bool value)
{
    bool is_true = strcasecmp(t->literal, "true") == 0;
    return t->op == OP_EQ && (is_true || strcasecmp(t->literal, "false") == 0) ? value == is_true
                                                                               : undecided(s);
}

enum scalar_kind { SCALAR_BARE, SCALAR_STRING, SCALAR_TYPED_STRING, SCALAR_TAGGED };

static bool scalar_passes(struct filter *s, const struct term *t, struct slice text, enum scalar_kind kind)
{
    if (t->op == OP_EXISTS) return text.p;
    if (t->pattern) return pattern_in(s, t, text);
    if (!text.p || t->null) return !text.p && t->null && t->op == OP_EQ;
    if (kind == SCALAR_TAGGED) return tagged_passes(s, t, text);
    if (kind != SCALAR_BARE) return string_passes(s, t, text, kind == SCALAR_TYPED_STRING);
    if (t->op == OP_EQ && (t->structure.p || slice_eq(text, t->text))) return !t->structure.p;
    if (slice_eq_cstr(text, "true") || slice_eq_cstr(text, "false")) return boolean_passes(s, t, text.n == 4);
    return number_passes(s, t, text);
}

static bool json_scalar_passes(struct filter *s, const struct term *t, struct slice json,
                               const struct record_view_part *p)
{
    enum scalar_kind kind = !json_text_is(json, '"') ? SCALAR_BARE
                            : p->is_typed            ? SCALAR_TYPED_STRING
                                                     : SCALAR_STRING;
    if (p->is_typed && json.n > 3 && memcmp(json.p, "\"" SCHEMA_TAG, 3) == 0) kind = SCALAR_TAGGED;
    /* The page shows a string with its escapes. */
    if (t->op == OP_CONTAINS && json.n && memchr(json.p, '\\', json.n) && strchr(t->literal, '\\') &&
        pattern_in(s, t, json))
        return true;
    return scalar_passes(
        s, t, slice_eq_cstr(json, "null") ? slice_of(NULL, 0) : json_text_content(json, &s->scratch), kind);
}

static bool structure_is(struct filter *s, struct slice json, struct slice wanted)
{
    strbuf_reset(&s->scratch);
    json_text_compact(&s->scratch, json);
    return slice_eq(strbuf_slice(&s->scratch), wanted);
}

/* Protobuf's "order_id" is "orderId" in JSON. */
static bool name_is(struct slice name, const char *wanted, enum record_view_format format)
{
    if (format != VIEW_PROTOBUF || slice_eq_cstr(name, wanted)) return slice_eq_cstr(name, wanted);
    size_t at = 0;
    for (const char *p = wanted; *p; p++) {
        if (*p == '_') continue;
        int c = p > wanted && p[-1] == '_' ? toupper((uint8_t)*p) : (uint8_t)*p;
        if (at == name.n || name.p[at++] != c) return false;
    }
    return at == name.n;
}

/* An array passes if one of its elements does. In Avro, an object with one member may be a union's wrapper.
 */
static bool json_passes(struct filter *s, const struct term *t, const struct path_step *step,
                        struct slice json, const struct record_view_part *p)
{
    struct slice name, value;
    if (!step && t->op == OP_EXISTS) return true;
    if (!json_text_is(json, '{') && !json_text_is(json, '['))
        return !step && json_scalar_passes(s, t, json, p);
    if (!step && t->structure.p && json_text_valid(json, &value) && structure_is(s, value, t->structure))
        return true;
    if (!step && t->pattern && pattern_in_json(s, t, json)) return true;
    if (!step && is_ordering(t) && json_text_is(json, '{') && p->format != VIEW_AVRO) return undecided(s);
    for (int64_t i = 0; json_text_next(&json, &name, &value); i++) {
        bool indexed = step && !step->name;
        bool named =
            step && step->name && name_is(json_text_content(name, &s->scratch), step->name, p->format);
        if (named || (indexed && !name.p && step->index == i)) return json_passes(s, t, step->next, value, p);
        bool through = name.p ? p->format == VIEW_AVRO && i == 0 && json_text_is(json, '}') : !indexed;
        if (through && json_passes(s, t, step, value, p)) return true;
    }
    return false;
}

/* For bytes that are shown in hex. The page puts a blank between them, and a download does not. */
static bool hex_passes(struct filter *s, const struct term *t, struct slice bytes)
{
    static const char digits[] = "0123456789abcdef";
    if (t->op == OP_EXISTS) return true;
    if (is_ordering(t)) return undecided(s);
    if (t->pattern && pattern_in(s, t, bytes)) return true;
    if (t->op != OP_MATCHES && t->literal[strspn(t->literal, "0123456789abcdefABCDEF ")]) return false;
    if (bytes.n > VIEW_DECODE_BYTES_MAX) return undecided(s);

    bool spaced = strchr(t->literal, ' ');
    strbuf_reset(&s->scratch);
    for (size_t i = 0; i < bytes.n; i++)
        strbuf_add(&s->scratch, (char[]){digits[bytes.p[i] >> 4], digits[bytes.p[i] & 15], ' '},
                   spaced && i + 1 < bytes.n ? 3 : 2);
    return t->pattern ? pattern_in(s, t, strbuf_slice(&s->scratch))
                      : strcasecmp(strbuf_cstr(&s->scratch), t->literal) == 0;
}

static bool part_passes(struct filter *s, const struct term *t, const struct path_step *path,
                        const struct record_view_part *p)
{
    struct slice text = p->text;
    if (path) {
        text = text_skip_mark(p->format == VIEW_HEX ? p->bytes : text); /* JSON in Latin-1, for example */
        while (text.n && text.p[0] <= ' ') text = slice_of(text.p + 1, text.n - 1);
        return json_passes(s, t, path, text, p);
    }
    bool is_json = text.p && p->format != VIEW_TEXT && p->format != VIEW_HEX;
    if (t->null) return !text.p && t->op == OP_EQ;
    if (p->format == VIEW_HEX && p->bytes.p) return hex_passes(s, t, p->bytes);
    if (is_json && (!t->pattern || json_text_is(text, '"')))
        return json_passes(s, t, NULL, java_trim(text), p);
    if (!t->pattern) return scalar_passes(s, t, text, SCALAR_STRING);
    bool guessed = p->schema_id < 0 && p->bytes.p != text.p;
    return pattern_in_json(s, t, text) || (guessed && pattern_in(s, t, p->bytes));
}

static bool content_passes(struct filter *s, const struct term *t, struct record_view *v,
                           enum record_view_which which)
{
    const struct record_view_part *p =
        record_view_part(v, which, t->pattern || t->structure.p ? SCHEMA_AS_SHOWN : SCHEMA_AS_TYPED);
    s->unsure |= p->problem.n && (t->path || !t->null);
    s->unsure |= p->may_have_schema && t->path;
    if (part_passes(s, t, t->path, p)) return true;
    /* A download has Avro's times as numbers. */
    return t->pattern && t->numeric && p->varies && p->format == VIEW_AVRO &&
           part_passes(s, t, t->path, record_view_part(v, which, SCHEMA_AS_STORED));
}

static bool headers_pass(struct filter *s, const struct term *t, struct record_view *v)
{
    struct slice rest = v->record->headers, name, value;
    while (v->record->headers_n && record_header_next(&rest, &name, &value)) {
        struct slice shown = record_view_header_name(v, name);
        if (t->path && !slice_eq_cstr(shown, t->path->name)) continue;
        if (t->op == OP_EXISTS || (t->field == ON_ALL && pattern_in(s, t, shown))) return true;
        if (part_passes(s, t, NULL, record_view_header(v, name, value))) return true;
    }
    return false;
}

static bool whole_passes(struct filter *s, const struct term *t, int64_t x)
{
    char text[24];
    snprintf(text, sizeof text, "%lld", (long long)x);
    return scalar_passes(s, t, slice_cstr(text), SCALAR_BARE);
}

static bool comparison_passes(struct filter *s, const struct term *t, struct record_view *v)
{
    switch (t->field) {
    case ON_KEY:
        return content_passes(s, t, v, VIEW_KEY);
    case ON_VALUE:
        return content_passes(s, t, v, VIEW_VALUE);
    case ON_HEADER:
        return headers_pass(s, t, v);
    case ON_TOPIC:
        return scalar_passes(s, t, slice_cstr(v->topic), SCALAR_STRING);
    case ON_PARTITION:
        return whole_passes(s, t, v->partition);
    case ON_OFFSET:
        return whole_passes(s, t, v->record->offset);
    case ON_TIME:
        return whole_passes(s, t, v->record->time_ms);
    case ON_SIZE:
        return whole_passes(s, t, (int64_t)v->record->value.n);
    case ON_ALL:
        break;
    }
    return content_passes(s, t, v, VIEW_VALUE) || content_passes(s, t, v, VIEW_KEY) || headers_pass(s, t, v);
}

/* As in SQL, the negation of an unknown result is unknown. */
enum verdict { NO, UNKNOWN, YES };

static enum verdict term_judge(struct filter *s, const struct term *t, struct record_view *v)
{
    if (t->op < OP_NOT) {
        s->unsure = false;
        if (comparison_passes(s, t, v)) return YES;
        return s->unsure ? UNKNOWN : NO;
    }
    enum verdict left = term_judge(s, t->left, v), decisive = t->op == OP_OR ? YES : NO;
    if (t->op == OP_NOT) return (enum verdict)(YES - left);
    if (left == decisive) return left;
    enum verdict right = term_judge(s, t->right, v);
    return left == UNKNOWN && right != decisive ? UNKNOWN : right;
}

bool filter_passes(struct filter *s, struct record_view *v)
{
    enum verdict verdict = s->root ? term_judge(s, s->root, v) : YES;
    s->undecided += verdict == UNKNOWN;
    return verdict == YES;
}

int64_t filter_undecided(const struct filter *s)
{
    return s->undecided;
}
