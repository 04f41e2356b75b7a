/* From Avro's JSON encoding to its binary encoding. A union's value may also come without its wrapper, and a
 * field with a default may be left out. A decimal may also be a number. In typed input, a string for a
 * number, a decimal or a time is the value that it spells. */
#include "schema/avro.h"
#include "schema/typed.h"

static bool value_encode(struct encoding *e, const struct avro_type *type, json_t *v);

static bool part_encode(struct encoding *e, const char *name, const struct avro_type *type, json_t *v)
{
    return trail_enter(e->trail, name) && trail_leave(e->trail, value_encode(e, type, v));
}

static bool string_encode(struct encoding *e, struct slice s)
{
    octets_add_zigzag(e->out, (int64_t)s.n);
    strbuf_add_slice(e->out, s);
    return trail_spend_bytes(e->trail, s.n);
}

/* Confluent's serializers write a value of the schema "bytes" without its length. */
static void length_encode(struct encoding *e, const struct avro_type *type, size_t n)
{
    if (type->kind == AVRO_BYTES && type != e->schema->avro) octets_add_zigzag(e->out, (int64_t)n);
}

static bool decimal_encode(struct encoding *e, const struct avro_type *type, json_t *v)
{
    struct strbuf text = {0}, bytes = {0};
    struct decimal number;
    if (json_is_string(v)) strbuf_add_slice(&text, jsondoc_slice(v));
    else jsondoc_print(e->doc, v, 0, &text);
    bool ok = decimal_parse(strbuf_slice(&text), &number) &&
              decimal_store(&number, type->precision, type->scale, &bytes) &&
              (type->kind == AVRO_BYTES || bytes.n <= type->fixed_bytes) &&
              trail_spend(e->trail, bytes.n + type->fixed_bytes);
    if (ok) {
        length_encode(e, type, bytes.n);
        for (size_t i = bytes.n; i < type->fixed_bytes; i++)
            strbuf_add(e->out, number.negative ? "\xff" : "", 1);
        strbuf_add_slice(e->out, strbuf_slice(&bytes));
    }
    strbuf_fini(&text);
    strbuf_fini(&bytes);
    return ok || trail_fail(e->trail, "expected a decimal of at most %d digits, %d of them after the point",
                            type->precision, type->scale);
}

/* Refuses a decimal's text if it spells a number, which has two meanings. A schema's default is bytes by the
 * specification, if they fit. */
static bool quoted_decimal_check(struct encoding *e, const struct avro_type *type, struct slice text)
{
    struct strbuf stored = {0};
    struct decimal number;
    if (!type->precision || !decimal_parse(text, &number)) return true;

    bool fits = decimal_print_stored(text, type->precision, type->scale, &stored);
    bool ok = fits && e->in_default;
    if (!ok)
        trail_fail(e->trail, "a string stands for a decimal's bytes; write the number without quotes%s%s",
                   fits ? ", or if you mean those bytes, " : "", strbuf_cstr(&stored));
    strbuf_fini(&stored);
    return ok;
}

static bool bytes_encode(struct encoding *e, const struct avro_type *type, struct slice text)
{
    size_t n = 0;
    if (!trail_spend_bytes(e->trail, text.n)) return false;
    if (!quoted_decimal_check(e, type, text)) return false;
    for (size_t i = 0; i < text.n; i += text.p[i] < 0x80 ? 1 : 2, n++)
        if (text.p[i] > 0xc3)
            return trail_fail(e->trail, "bytes are written as characters from \\u0000 to \\u00ff");
    if (type->kind == AVRO_FIXED && n != type->fixed_bytes)
        return trail_fail(e->trail, "%s has %zu bytes, not %zu", type->name, type->fixed_bytes, n);
    length_encode(e, type, n);
    for (size_t i = 0; i < text.n; i++) {
        uint8_t c = text.p[i];
        strbuf_add_char(e->out, (char)(c < 0x80 ? c : c << 6 | (text.p[++i] & 0x3f)));
    }
    return true;
}

static bool block_encode(struct encoding *e, const struct avro_type *item, json_t *v)
{
    size_t n = json_array_size(v) + json_object_size(v);
    if (n) octets_add_zigzag(e->out, (int64_t)n);
    for (size_t i = 0; i < json_array_size(v); i++)
        if (!trail_enter_index(e->trail, i) ||
            !trail_leave(e->trail, value_encode(e, item, json_array_get(v, i))))
            return false;
    for (void *it = json_object_iter(v); it; it = json_object_iter_next(v, it)) {
        const char *key = json_object_iter_key(it);
        struct strbuf scratch = {0};
        bool ok = string_encode(e, jsondoc_key_text(key, &scratch));
        strbuf_fini(&scratch);
        if (!ok || !part_encode(e, key, item, json_object_iter_value(it))) return false;
    }
    strbuf_add_char(e->out, 0);
    return true;
}

static bool record_encode(struct encoding *e, const struct avro_type *type, json_t *v)
{
    for (void *it = json_object_iter(v); it; it = json_object_iter_next(v, it)) {
        const char *key = json_object_iter_key(it);
        if (!trail_spend_bytes(e->trail, strlen(key)) || !avro_member(e->schema, type, slice_cstr(key)))
            return trail_fail(e->trail, "%s has no field \"%s\"", type->name, key);
    }
    for (size_t i = 0; i < type->members_n; i++) {
        const struct avro_member *field = &type->members[i];
        json_t *given = json_object_get(v, field->name);
        struct encoding part = *e;
        if (!given) {
            given = json_object_get(field->json, "default");
            part.input = SCHEMA_INPUT_STANDARD; /* a decimal's default is its bytes */
            part.in_default = true;
        }
        if (!given)
            return trail_fail(e->trail, "the field \"%s\" is missing and has no default", field->name);
        if (!part_encode(&part, field->name, field->type, given)) return false;
    }
    return true;
}

static bool branch_encode(struct encoding *e, const struct avro_type *type, const struct avro_member *branch,
                          json_t *v)
{
    octets_add_zigzag(e->out, branch - type->members);
    return part_encode(e, "", branch->type, v);
}

static bool branch_try(struct encoding *e, const struct avro_type *type, const struct avro_member *branch,
                       json_t *v)
{
    size_t start = e->out->n;
    e->trail->trials++;
    bool ok = branch_encode(e, type, branch, v);
    e->trail->trials--;
    if (!ok) octets_truncate(e->out, start);
    return ok;
}

/* A value without a wrapper goes to the first branch of the best rank that takes it. */
enum branch_rank { BRANCH_AS_IT_IS, BRANCH_CONVERTED, BRANCH_ROUNDED, BRANCH_ROUNDED_MORE, BRANCH_RANKS };
static enum branch_rank branch_rank(const struct encoding *e, const struct avro_type *type, const json_t *v)
{
    bool single = type->kind == AVRO_FLOAT;
    /* The specification gives a default to the first branch that matches. */
    if ((single || type->kind == AVRO_DOUBLE) && !e->in_default && typed_is_rounded(e, v, single))
        return single ? BRANCH_ROUNDED_MORE : BRANCH_ROUNDED;
    if (!encoding_is_typed(e))
        return type->precision && json_is_number(v) ? BRANCH_CONVERTED : BRANCH_AS_IT_IS;
    return type->precision || !avro_kind_fits(type->kind, v) ? BRANCH_CONVERTED : BRANCH_AS_IT_IS;
}

static bool union_encode(struct encoding *e, const struct avro_type *type, json_t *v)
{
    void *only = json_object_size(v) == 1 ? json_object_iter(v) : NULL;
    const struct avro_member *m = type->members;
    const struct avro_member *named =
        only ? avro_member(e->schema, type, slice_cstr(json_object_iter_key(only))) : NULL;
    if (named) return branch_encode(e, type, named, json_object_iter_value(only));
    /* An optional value has one candidate, whose own error says most. */
    for (size_t i = 0; type->members_n == 2 && !json_is_null(v) && i < 2; i++)
        if (m[i].type->kind == AVRO_NULL) return branch_encode(e, type, &m[1 - i], v);
    for (enum branch_rank rank = BRANCH_AS_IT_IS; rank < BRANCH_RANKS; rank++)
        for (size_t i = 0; i < type->members_n && !e->trail->exhausted; i++)
            if (branch_rank(e, m[i].type, v) == rank && branch_try(e, type, &m[i], v)) return true;
    return trail_fail(e->trail, "the value fits no branch of the union");
}

static bool symbol_encode(struct encoding *e, const struct avro_type *type, const json_t *v)
{
    const struct avro_member *symbol = avro_member(e->schema, type, jsondoc_slice(v));
    if (!trail_spend_bytes(e->trail, json_string_length(v)) || !symbol)
        return trail_fail(e->trail, "%s has no symbol \"%s\"", type->name, json_string_value(v));
    octets_add_zigzag(e->out, symbol - type->members);
    return true;
}

static bool standard_encode(struct encoding *e, const struct avro_type *type, json_t *v)
{
    double real;
    if (type->precision && json_is_number(v)) return decimal_encode(e, type, v);
    if (!avro_kind_fits(type->kind, v))
        return trail_fail(e->trail, "expected a value of type %s", type->name);
    switch (type->kind) {
    case AVRO_NULL:
        return true;
    case AVRO_BOOLEAN:
        strbuf_add_char(e->out, json_is_true(v));
        return true;
    case AVRO_INT:
    case AVRO_LONG:
        octets_add_zigzag(e->out, json_integer_value(v));
        return true;
    case AVRO_FLOAT:
    case AVRO_DOUBLE:
        return (jsondoc_real(v, &real) && octets_add_real(e->out, real, type->kind == AVRO_FLOAT)) ||
               trail_fail(e->trail, "the number is too large for a float");
    case AVRO_STRING:
        return string_encode(e, jsondoc_slice(v));
    case AVRO_ARRAY:
    case AVRO_MAP:
        return block_encode(e, type->item, v);
    case AVRO_UNION:
        return union_encode(e, type, v);
    case AVRO_RECORD:
        return record_encode(e, type, v);
    case AVRO_ENUM:
        return symbol_encode(e, type, v);
    default:
        return bytes_encode(e, type, jsondoc_slice(v));
    }
}

static bool value_encode(struct encoding *e, const struct avro_type *type, json_t *v)
{
    struct typed_number number;
    int64_t integer;
    double real;
    bool written, single = type->kind == AVRO_FLOAT;
    if (!encoding_is_typed(e)) return standard_encode(e, type, v);
    if (type->precision) return typed_number(e, v, type->scale, &number) && decimal_encode(e, type, v);
    switch (type->kind) {
    case AVRO_INT:
    case AVRO_LONG:
        if (!avro_typed_integer(e, type, v, &integer)) return false;
        octets_add_zigzag(e->out, integer);
        return true;
    case AVRO_FLOAT:
    case AVRO_DOUBLE:
        return typed_real(e, v, single, &real) && octets_add_real(e->out, real, single);
    case AVRO_STRING:
    case AVRO_BYTES:
    case AVRO_FIXED:
        return avro_typed_text(e, type, v, &written) && (written || standard_encode(e, type, v));
    default:
        return standard_encode(e, type, v);
    }
}

bool avro_encode(struct encoding *e, json_t *value)
{
    return value_encode(e, e->schema->avro, value);
}
