/* From Protobuf's JSON mapping to its wire format, with the fields in the order of their numbers. */
#include "schema/proto.h"
#include "base/base64.h"
#include "base/text.h"
#include "schema/typed.h"

#include <ctype.h>
#include <errno.h>
#include <math.h>
#include <stdlib.h>

#define EXACT_DOUBLE_MAX 0x1p53

static bool message_encode(struct encoding *e, const struct proto_node *message, json_t *v);

/* Numbers may also be written as strings. */
static bool real_of(const struct encoding *e, const json_t *v, double *out)
{
    const char *text = json_string_value(v);
    char *end;
    if (jsondoc_real(v, out)) {
        if (encoding_is_typed(e) && v == e->doc->minus_zero) *out = -0.0;
        return true;
    }
    if (!text || !*text || strspn(text, "0123456789+-.eE") != json_string_length(v)) return false;
    *out = strtod(text, &end);
    return !*end && isfinite(*out);
}

static bool integer_of(const struct encoding *e, const struct proto_type_info *type, const json_t *v,
                       uint64_t *out)
{
    const char *text = json_is_string(v) ? json_string_value(v) : jsondoc_spelling(e->doc, v);
    struct decimal number;
    uint64_t magnitude;
    double real;
    if (!real_of(e, v, &real)) return false;
    bool negative = real < 0;
    errno = 0;
    if (!text) magnitude = negative ? -(uint64_t)json_integer_value(v) : (uint64_t)json_integer_value(v);
    else if (!text[strspn(text, "-0123456789")]) magnitude = strtoull(text + negative, NULL, 10);
    else if (fabs(real) < EXACT_DOUBLE_MAX && decimal_parse(slice_cstr(text), &number) &&
             decimal_is_whole(&number))
        magnitude = (uint64_t)fabs(real);
    else return false;
    *out = negative ? -magnitude : magnitude;
    return !errno && (type->is_signed || !negative) &&
           magnitude - negative <= UINT64_MAX >> (64 - type->bits + type->is_signed);
}

/* Writes the value without a tag or length. */
static bool scalar_write(struct encoding *e, const struct proto_node *field, const json_t *v)
{
    const struct proto_type_info *type = &proto_types[field->type];
    struct slice text = jsondoc_slice(v);
    const struct proto_node *constant = field->target ? proto_by_name(e->schema, field->target, text) : NULL;
    uint64_t n = 0;
    double real;
    if (field->type == PT_BYTES) return text.p && base64_read(text, e->out);
    if (field->type == PT_STRING) {
        strbuf_add_slice(e->out, text);
        return text.p != NULL;
    }
    if (field->type == PT_BOOL) {
        n = json_is_true(v) || slice_eq_cstr(text, "true");
        if (!n && !json_is_false(v) && !slice_eq_cstr(text, "false")) return false;
    } else if (!type->bits)
        return real_of(e, v, &real) && octets_add_real(e->out, real, field->type == PT_FLOAT);
    else if (constant) n = (uint64_t)constant->number;
    else if (!(json_is_null(v) && field->target && field->target->known) && !integer_of(e, type, v, &n))
        return false;
    if (type->family == PT_SINT64) octets_add_zigzag(e->out, (int64_t)n);
    else if (type->wire == PW_VARINT) octets_add_varint(e->out, n);
    else octets_add_fixed(e->out, (size_t)type->bits / 8, n);
    return true;
}

/* Words such as n/a consist of base64's digits, but no encoder leaves bits over. A cell needs its padding,
 * too. */
static bool base64_is_complete(struct slice text, bool padded)
{
    size_t n = text.n;
    while (n && text.p[n - 1] == '=') n--;
    if ((padded || n < text.n) && text.n != (n + 3) / 4 * 4) return false;
    return n % 4 == 0 || strchr(n % 4 == 2 ? "AQgw" : "AEIMQUYcgkosw048", text.p[n - 1]);
}

/* Refuses typed values that scalar_write would turn into something else. */
static bool scalar_check_typed(struct encoding *e, const struct proto_node *field, json_t *v)
{
    struct typed_number number;
    uint64_t n;
    double real;
    switch (field->type) {
    case PT_STRING:
    case PT_BOOL:
        return true;
    case PT_BYTES:
        return base64_is_complete(jsondoc_slice(v), e->input == SCHEMA_INPUT_CELLS) ||
               typed_refuse(e, v, "is not base64");
    case PT_FLOAT:
    case PT_DOUBLE:
        return typed_real(e, v, field->type == PT_FLOAT, &real);
    case PT_ENUM: /* proto2's readers drop a number that they do not know */
        if (!field->target || !integer_of(e, &proto_types[PT_ENUM], v, &n)) return true;
        if (!field->target->file->proto3 && !proto_by_number(field->target, (int32_t)n))
            return typed_refuse(e, v, "is not a constant of the enum");
        return typed_whole(e, v, &number);
    default:
        return typed_whole(e, v, &number);
    }
}

static bool scalar_encode(struct encoding *e, const struct proto_node *field, json_t *v)
{
    if (encoding_is_typed(e) && !scalar_check_typed(e, field, v)) return false;
    return scalar_write(e, field, v) ||
           trail_fail(e->trail, "expected a value of type %s%s", field->type_name,
                      field->type == PT_BYTES ? ", in base64" : "");
}

static bool item_encode(struct encoding *e, const struct proto_node *field, json_t *v, bool keep_zero)
{
    enum proto_wire wire = proto_is_delimited(field) ? PW_GROUP : proto_types[field->type].wire;
    size_t before = e->out->n;
    proto_add_tag(e->out, field->number, wire);
    size_t start = e->out->n;
    if (!(proto_is_message(field) ? message_encode(e, field->target, v) : scalar_encode(e, field, v)))
        return false;
    if (wire == PW_BYTES) proto_close(e->out, start);
    if (wire == PW_GROUP) proto_add_tag(e->out, field->number, PW_GROUP_END);
    while (start < e->out->n && !e->out->s[start]) start++;
    if (start == e->out->n && !keep_zero) octets_truncate(e->out, before);
    return true;
}

/* "1" and "01" are different keys in JSON, but one in the map, where a reader keeps only the last value. */
static bool key_encode(struct encoding *e, const struct proto_node *field, const char *name,
                       struct lookup *seen)
{
    json_t *key = jsondoc_key_string(name);
    size_t start = e->out->n;
    bool ok = item_encode(e, field, key, true);
    json_decref(key);
    if (!ok || field->type == PT_STRING || !e->doc->unique_keys) return ok;

    const char *earlier = lookup_put(seen, field, slice_of(e->out->s + start, e->out->n - start), name);
    return !earlier || trail_fail(e->trail, "the key repeats the key \"%s\"", earlier);
}

static bool map_encode(struct encoding *e, const struct proto_node *field, json_t *v)
{
    struct lookup seen = {0};
    bool ok = json_is_object(v) || trail_fail(e->trail, "expected an object");
    for (void *it = json_object_iter(v); ok && it; it = json_object_iter_next(v, it)) {
        ok = trail_enter(e->trail, json_object_iter_key(it));
        if (!ok) break;
        size_t start = proto_open(e->out, field->number);
        ok = trail_leave(e->trail,
                         key_encode(e, field->target->fields[0], json_object_iter_key(it), &seen) &&
                             item_encode(e, field->target->fields[1], json_object_iter_value(it), true));
        proto_close(e->out, start);
    }
    lookup_fini(&seen);
    return ok;
}

static bool repeated_encode(struct encoding *e, const struct proto_node *field, const json_t *v)
{
    if (!json_array_size(v)) return json_is_array(v) || trail_fail(e->trail, "expected an array");
    size_t start = field->packed ? proto_open(e->out, field->number) : 0;
    for (size_t i = 0; i < json_array_size(v); i++) {
        json_t *item = json_array_get(v, i);
        if (!trail_enter_index(e->trail, i) ||
            !trail_leave(e->trail,
                         field->packed ? scalar_encode(e, field, item) : item_encode(e, field, item, true)))
            return false;
    }
    if (field->packed) proto_close(e->out, start);
    return true;
}

static bool field_encode(struct encoding *e, const struct proto_node *field, json_t *v)
{
    if (!trail_enter(e->trail, field->name)) return false;
    if (proto_is_map(field)) return trail_leave(e->trail, map_encode(e, field, v));
    if (field->label == PL_REPEATED) return trail_leave(e->trail, repeated_encode(e, field, v));
    return trail_leave(e->trail, item_encode(e, field, v, proto_has_presence(field)));
}

/* NULL if the field is not set. null means that too, except for the types that can hold it. */
static json_t *field_value(const struct encoding *e, const struct proto_node *message,
                           const struct proto_node *field, const json_t *object)
{
    json_t *v = json_object_get(object, field->json_name);
    if (!v && proto_by_name(e->schema, message, slice_cstr(field->name)) == field)
        v = json_object_get(object, field->name);
    bool holds_null = field->target && field->label != PL_REPEATED &&
                      (field->target->known == PK_VALUE || field->target->known == PK_NULL);
    return json_is_null(v) && !holds_null ? NULL : v;
}

static bool keys_check(struct encoding *e, const struct proto_node *message, json_t *v)
{
    if (!json_is_object(v)) return trail_fail(e->trail, "expected an object for %s", message->full);
    for (void *it = json_object_iter(v); it; it = json_object_iter_next(v, it)) {
        const char *key = json_object_iter_key(it);
        const struct proto_node *field = proto_by_name(e->schema, message, slice_cstr(key));
        if (!field) return trail_fail(e->trail, "%s has no field \"%s\"", message->full, key);
        if (strcmp(key, field->json_name) != 0 && json_object_get(v, field->json_name))
            return trail_fail(e->trail, "the field \"%s\" is given twice", key);
    }
    return trail_spend(e->trail, message->fields_n + message->oneofs_n);
}

static bool fields_encode(struct encoding *e, const struct proto_node *message, json_t *object)
{
    int *chosen = xcalloc(message->oneofs_n + 1, sizeof *chosen);
    bool ok = keys_check(e, message, object);
    for (size_t i = 0; ok && i < message->fields_n; i++) {
        const struct proto_node *field = message->fields[i];
        json_t *v = field_value(e, message, field, object);
        if (!v)
            ok = field->label != PL_REQUIRED ||
                 trail_fail(e->trail, "the required field \"%s\" is missing", field->name);
        else if (field->parent->kind == PROTO_ONEOF && chosen[field->parent->number]++)
            ok = trail_fail(e->trail, "only one field of the oneof \"%s\" may be set", field->parent->name);
        else ok = field_encode(e, field, v);
    }
    free(chosen);
    return ok;
}

static bool time_encode(struct encoding *e, enum proto_known kind, json_t *v)
{
    const char *text = json_string_value(v);
    int64_t seconds;
    int32_t nanos;
    if (encoding_is_typed(e) && kind == PK_TIMESTAMP) {
        if (!typed_time(e, v, DATE_INSTANT, &seconds, &nanos)) return false;
        if (!proto_time_is_valid(kind, seconds, nanos))
            return typed_refuse(e, v, "is out of its type's range");
    } else if (!text || !proto_time_parse(kind, text, &seconds, &nanos))
        return trail_fail(e->trail, "expected a time such as \"%s\"",
                          kind == PK_TIMESTAMP ? "2030-01-31T12:00:00Z" : "1.5s");
    if (seconds) proto_add_int(e->out, 1, seconds);
    if (nanos) proto_add_int(e->out, 2, nanos);
    return true;
}

static bool mask_encode(struct encoding *e, json_t *v)
{
    const char *p = json_string_value(v);
    for (struct slice rest = jsondoc_slice(v); encoding_is_typed(e) && rest.n;) {
        struct slice path = text_take_until(&rest, ',');
        if (!slice_eq_cstr(path, "*") && !schema_is_identifier(path, true))
            return typed_refuse(e, v, "is not a list of paths such as user.displayName,photo");
    }
    if (!p) return trail_fail(e->trail, "expected a string of paths");
    for (; *p; p += *p == ',') {
        size_t start = proto_open(e->out, 1);
        for (; *p && *p != ','; p++) {
            if (isupper((uint8_t)*p)) strbuf_add_char(e->out, '_');
            strbuf_add_char(e->out, (char)tolower((uint8_t)*p));
        }
        proto_close(e->out, start);
    }
    return true;
}

static bool any_encode(struct encoding *e, const struct proto_node *any, json_t *v)
{
    struct slice url = jsondoc_slice(json_object_get(v, "@type"));
    const struct proto_node *type = proto_message(e->schema, url);
    json_t *value = json_object_size(v) == 2 ? json_object_get(v, "value") : NULL;
    if (!url.p)
        return (json_is_object(v) && !json_object_size(v)) ||
               trail_fail(e->trail, "expected an object with \"@type\"");
    proto_add_bytes(e->out, 1, url);
    if (!type)
        return value ? field_encode(e, any->fields[1], value)
                     : trail_fail(e->trail, "the schema has no type %s", (const char *)url.p);
    if (type->known && !value) return trail_fail(e->trail, "expected only \"@type\" and \"value\"");
    json_t *fields = json_copy(v);
    json_object_del(fields, "@type");
    size_t before = e->out->n, start = proto_open(e->out, 2);
    bool ok = message_encode(e, type, type->known ? value : fields);
    if (e->out->n == start) octets_truncate(e->out, before);
    else proto_close(e->out, start);
    json_decref(fields);
    return ok;
}

static bool message_encode(struct encoding *e, const struct proto_node *message, json_t *v)
{
    static const int32_t value_fields[] = {
        [JSON_NULL] = 1, [JSON_INTEGER] = 2, [JSON_REAL] = 2,   [JSON_STRING] = 3,
        [JSON_TRUE] = 4, [JSON_FALSE] = 4,   [JSON_OBJECT] = 5, [JSON_ARRAY] = 6};
    /* These have no other meaning for an object, so it may also list their fields. */
    if (json_is_object(v) && !message->file->builtin &&
        (message->known == PK_MASK ||
         (message->known == PK_WRAPPER && !proto_is_message(message->fields[0]))))
        return fields_encode(e, message, v);
    switch (message->known) {
    case PK_WRAPPER:
        return field_encode(e, message->fields[0], v);
    case PK_VALUE:
        return field_encode(e, proto_by_number(message, value_fields[json_typeof(v)]), v);
    case PK_MASK:
        return mask_encode(e, v);
    case PK_ANY:
        return any_encode(e, message, v);
    case PK_TIMESTAMP:
    case PK_DURATION:
        return json_is_object(v) ? fields_encode(e, message, v) : time_encode(e, message->known, v);
    default:
        return fields_encode(e, message, v);
    }
}

/* Returns false for a message that is declared by a map or within a group, which has no index. */
static bool indexes_encode(struct strbuf *out, const struct proto_node *n, int64_t below)
{
    int64_t index = 0;
    if (n->kind != PROTO_MESSAGE) {
        octets_add_zigzag(out, below);
        return n->kind == PROTO_FILE;
    }
    for (const struct proto_node *other = n->parent->child; other != n; other = other->next)
        index += other->kind == PROTO_MESSAGE;
    bool first = !below && !index && n->parent->kind == PROTO_FILE;
    if (!first && !indexes_encode(out, n->parent, below + 1)) return false;
    octets_add_zigzag(out, index);
    return true;
}

/* The name may lack its package. NULL names the first message. */
static const struct proto_node *message_named(const struct schema *s, const char *name)
{
    if (!name) return proto_message(s, slice_cstr(s->name));
    const struct proto_node *message = proto_message(s, slice_cstr(name + (*name == '.')));
    if (message) return message;

    struct strbuf full = {0};
    strbuf_printf(&full, "%s.%s", proto_main_file(s)->name, name);
    message = proto_message(s, strbuf_slice(&full));
    strbuf_fini(&full);
    return message;
}

int schema_list_messages(const struct schema *s, struct strbuf *out)
{
    int n = 0;
    if (s->type != SCHEMA_PROTOBUF) return 0;
    PROTO_FOREACH (message, proto_main_file(s), PROTO_MESSAGE) {
        strbuf_printf(out, "%s\n", message->full);
        n++;
    }
    return n;
}

/* Numbers may be written as strings, and null leaves a field out. */
unsigned proto_field_takes(const struct schema *s, const char *message_name, const char *name)
{
    const struct proto_node *message = message_named(s, message_name),
                            *field = message ? proto_by_name(s, message, slice_cstr(name)) : NULL;
    if (!field) return 0;
    enum proto_known known = field->target ? field->target->known : PK_NONE;
    bool implicit = !proto_has_presence(field) && field->label != PL_REPEATED;
    if (known == PK_WRAPPER) field = field->target->fields[0];
    bool scalar = field->type != PT_STRING && field->type != PT_BYTES && !proto_is_message(field);

    unsigned takes = SCHEMA_TAKES_NULL | (implicit && scalar ? SCHEMA_TAKES_NULL_AS_ZERO : 0);
    if (field->type == PT_BOOL) return takes | SCHEMA_TAKES_OTHER;
    if (proto_is_message(field) && known != PK_VALUE) takes |= SCHEMA_TAKES_SYMBOL;
    return takes | SCHEMA_TAKES_TEXT | (scalar ? SCHEMA_TAKES_NUMERAL : 0) |
           (known == PK_VALUE ? SCHEMA_TAKES_OTHER : 0) | (field->type == PT_BYTES ? SCHEMA_TAKES_BASE64 : 0);
}

bool proto_encode(struct encoding *e, json_t *value)
{
    const struct proto_node *file = proto_main_file(e->schema);
    const char *name = e->message ? e->message : e->schema->name;
    if (!name) return trail_fail(e->trail, "the schema has no message");
    const struct proto_node *message = message_named(e->schema, name);
    if (!message || message->file != file || !indexes_encode(e->out, message, 0))
        return trail_fail(e->trail, "the schema has no message %s", name);
    return message_encode(e, message, value);
}
