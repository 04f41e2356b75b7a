/* From Avro's binary encoding to its JSON encoding. */
#include "schema/avro.h"
#include "base/text.h"
#include "schema/decimal.h"

static bool value_decode(struct decoding *d, const struct avro_type *type);

static bool malformed(struct decoding *d, const char *what)
{
    return trail_fail(d->trail, "the %s is truncated or malformed", what);
}

/* Each byte becomes the character with its number. */
static void bytes_print(struct strbuf *out, struct slice bytes)
{
    struct strbuf text = {0};
    for (size_t i = 0; i < bytes.n; i++) utf8_add(&text, bytes.p[i]);
    jsondoc_add_string(out, strbuf_slice(&text));
    strbuf_fini(&text);
}

static bool bytes_decode(struct decoding *d, const struct avro_type *type, struct slice bytes)
{
    struct decimal spelled;
    /* The encoder refuses bytes that look like a number in quotes. */
    bool decimal = type->precision && (d->view || decimal_parse(bytes, &spelled));
    if (avro_show_uuid(d, type, bytes)) return true;
    if (!decimal || !decimal_print_stored(bytes, type->precision, type->scale, d->out))
        bytes_print(d->out, bytes);
    return !decimal || trail_spend(d->trail, min_size(bytes.n, DECIMAL_DIGITS_MAX));
}

/* For a map, this decodes a key. */
static bool string_decode(struct decoding *d, const struct avro_type *type)
{
    int64_t n = (int64_t)type->fixed_bytes;
    struct slice s;
    if ((type->kind != AVRO_FIXED && !octets_zigzag(&d->in, &n)) || !octets_take(&d->in, (uint64_t)n, &s))
        return malformed(d, "value");
    if (type->kind == AVRO_BYTES || type->kind == AVRO_FIXED) return bytes_decode(d, type, s);
    jsondoc_add_string(d->out, s);
    return true;
}

static bool item_decode(struct decoding *d, const struct avro_type *type)
{
    jsondoc_separate(d->out);
    if (type->kind == AVRO_MAP) {
        if (!string_decode(d, type)) return false;
        strbuf_add_char(d->out, ':');
    }
    return value_decode(d, type->item);
}

static bool blocks_decode(struct decoding *d, const struct avro_type *type)
{
    strbuf_add_char(d->out, type->kind == AVRO_MAP ? '{' : '[');
    for (size_t index = 0;;) {
        int64_t count, bytes;
        if (!octets_zigzag(&d->in, &count) || (count < 0 && !octets_zigzag(&d->in, &bytes)))
            return malformed(d, type->name);
        if (!count) break;
        for (; count; count += count < 0 ? 1 : -1)
            if (!trail_enter_index(d->trail, index++) || !trail_leave(d->trail, item_decode(d, type)))
                return false;
    }
    strbuf_add_char(d->out, type->kind == AVRO_MAP ? '}' : ']');
    return true;
}

/* A field that was renamed keeps its old name as an alias. */
static bool is_hidden_by_alias(struct decoding *d, const struct avro_member *m)
{
    const json_t *aliases = d->view && d->view->hides ? json_object_get(m->json, "aliases") : NULL;
    for (size_t i = 0; i < json_array_size(aliases) && trail_spend(d->trail, 1); i++) {
        const char *alias = json_string_value(json_array_get(aliases, i));
        if (alias && decoding_hides(d, alias)) return true;
    }
    return false;
}

static bool members_decode(struct decoding *d, const struct avro_member *members, size_t n)
{
    strbuf_add_char(d->out, '{');
    for (const struct avro_member *m = members; m < members + n; m++) {
        jsondoc_add_key(d->out, m->name);
        size_t start = d->out->n;
        if (!trail_enter(d->trail, m->name) || !trail_leave(d->trail, value_decode(d, m->type))) return false;
        if (is_hidden_by_alias(d, m)) decoding_hide(d, start);
    }
    strbuf_add_char(d->out, '}');
    return true;
}

static bool choice_decode(struct decoding *d, const struct avro_type *type)
{
    int64_t index;
    if (!octets_zigzag(&d->in, &index)) return malformed(d, "index");
    if ((uint64_t)index >= type->members_n)
        return trail_fail(d->trail, "%s has no member %lld", type->name, (long long)index);
    const struct avro_member *m = &type->members[index];
    if (type->kind == AVRO_UNION)
        return m->type->kind == AVRO_NULL ? value_decode(d, m->type) : members_decode(d, m, 1);
    size_t start = d->out->n;
    jsondoc_add_string(d->out, slice_cstr(m->name));
    decoding_tag(d, start, SCHEMA_TAG_CONSTANT, NULL);
    return true;
}

static bool value_decode(struct decoding *d, const struct avro_type *type)
{
    uint64_t bits;
    int64_t n;
    switch (type->kind) {
    case AVRO_NULL:
        strbuf_add_cstr(d->out, "null");
        return true;
    case AVRO_BOOLEAN:
        if (!octets_fixed(&d->in, 1, &bits) || bits > 1) return malformed(d, type->name);
        strbuf_add_cstr(d->out, bits ? "true" : "false");
        return true;
    case AVRO_INT:
    case AVRO_LONG:
        if (!octets_zigzag(&d->in, &n) || (type->kind == AVRO_INT && n != (int32_t)n))
            return malformed(d, type->name);
        if (!avro_show_time(d, type, n)) strbuf_add_i64(d->out, n);
        return true;
    case AVRO_FLOAT:
    case AVRO_DOUBLE:
        if (!octets_fixed(&d->in, type->kind == AVRO_FLOAT ? 4 : 8, &bits)) return malformed(d, type->name);
        decoding_add_real(d, bits, type->kind == AVRO_FLOAT);
        return true;
    case AVRO_ARRAY:
    case AVRO_MAP:
        return blocks_decode(d, type);
    case AVRO_UNION:
    case AVRO_ENUM:
        return choice_decode(d, type);
    case AVRO_RECORD:
        return members_decode(d, type->members, type->members_n);
    default:
        return string_decode(d, type);
    }
}

bool avro_decode(struct decoding *d)
{
    /* Confluent's serializers write a value of the schema "bytes" without its length. */
    if (d->schema->avro->kind == AVRO_BYTES) return bytes_decode(d, d->schema->avro, d->in);
    return value_decode(d, d->schema->avro) &&
           (!d->in.n || trail_fail(d->trail, "%zu bytes follow the end of the value", d->in.n));
}
