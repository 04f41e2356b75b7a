/* Parses Avro schemas. The schema's table has the named types under no owner, and members under their type.
 */
#include "schema/avro.h"
#include "base/grow.h"
#include "schema/decimal.h"

#include <math.h>
#include <stdlib.h>
#include <strings.h>

static const char *const kinds[] = {"null",   "boolean", "int", "long",  "float",  "double", "bytes",
                                    "string", "array",   "map", "union", "record", "enum",   "fixed"};

struct parser {
    struct schema *schema;
    struct arena *arena;
    struct trail *trail;
    bool imported, strict;
    struct avro_member *defaults; /* checked last, when recursive types are complete */
    size_t defaults_n, defaults_cap;
    json_t *root; /* of the text that is being parsed */
    /* That text's definitions by name, and the types that were parsed ahead by their JSON. */
    struct lookup definitions;
    bool indexed;     /* the definitions have been entered */
    int depth, ahead; /* the nesting of types, and how many of them were used before their definition */
};

/* A named type that the text defines somewhere. */
struct definition {
    json_t *json;
    const char *space; /* around it */
};

static struct avro_type *type_parse(struct parser *p, json_t *json, const char *space);

const char *avro_qualify(struct arena *a, const char *space, const char *name)
{
    if (*name == '.') return name + 1;
    return !*space || strchr(name, '.') ? name : arena_printf(a, "%s.%s", space, name);
}

static int kind_of(const char *name)
{
    for (int i = 0; i < (int)NELEMS(kinds); i++)
        if (i != AVRO_UNION && strcmp(name, kinds[i]) == 0) return i;
    return strcmp(name, "error") == 0 ? AVRO_RECORD : -1;
}

static bool name_check(struct parser *p, struct slice name, bool dots)
{
    if (!name.n) return trail_fail(p->trail, "a name is missing");
    if (name.n > SCHEMA_NAME_BYTES_MAX) return trail_fail(p->trail, "a name is longer than 1024 bytes");
    if (p->strict && !schema_is_identifier(name, dots))
        return trail_fail(p->trail, "\"%s\" is not a valid name", (const char *)name.p);
    return trail_spend_bytes(p->trail, name.n);
}

static bool aliases_check(struct parser *p, const json_t *json, const char *space)
{
    const json_t *aliases = json_object_get(json, "aliases");
    bool ok = !aliases || json_is_array(aliases);
    for (size_t i = 0; ok && i < json_array_size(aliases); i++)
        ok = json_is_string(json_array_get(aliases, i)) && trail_spend(p->trail, strlen(space));
    return ok || trail_fail(p->trail, "\"aliases\" must be an array of strings");
}

/* Java reads the default "1.5" of a float or double as a number. */
static void default_unquote(const struct avro_member *field)
{
    const char *text = jsondoc_text(field->json, "default");
    if (!text || (field->type->kind != AVRO_FLOAT && field->type->kind != AVRO_DOUBLE)) return;
    char *end;
    double value = strtod(text, &end);
    if (end > text && !*end && isfinite(value)) json_object_set_new(field->json, "default", json_real(value));
}

static bool field_parse(struct parser *p, struct avro_member *field, const char *space)
{
    const char *order = jsondoc_text(field->json, "order");
    if (order && strcasecmp(order, "ascending") != 0 && strcasecmp(order, "descending") != 0 &&
        strcasecmp(order, "ignore") != 0)
        return trail_fail(p->trail, "\"order\" must be ascending, descending or ignore");
    field->type = type_parse(p, json_object_get(field->json, "type"), space);
    if (!field->type) return false;
    default_unquote(field);
    if (p->strict && json_object_get(field->json, "default")) {
        p->defaults = grown_z(p->defaults, p->defaults_n, &p->defaults_cap, sizeof *p->defaults);
        p->defaults[p->defaults_n++] = *field;
    }
    return aliases_check(p, field->json, "");
}

static bool member_parse(struct parser *p, enum avro_kind kind, struct avro_member *m, const char *space)
{
    if (kind == AVRO_UNION) {
        if (!(m->type = type_parse(p, m->json, space))) return false;
        m->name = m->type->name;
        return m->type->kind != AVRO_UNION || trail_fail(p->trail, "a union cannot contain a union");
    }
    const json_t *name = kind == AVRO_ENUM ? m->json : json_object_get(m->json, "name");
    m->name = json_string_value(name);
    if (!name_check(p, jsondoc_slice(name), false)) return false;
    return kind == AVRO_ENUM ||
           (trail_enter(p->trail, m->name) && trail_leave(p->trail, field_parse(p, m, space)));
}

static bool members_parse(struct parser *p, struct avro_type *type, const char *key, const char *space)
{
    const json_t *list = *key ? json_object_get(type->json, key) : type->json;
    if (!json_is_array(list)) return trail_fail(p->trail, "%s needs an array \"%s\"", type->name, key);
    type->members = arena_zalloc(p->arena, json_array_size(list), sizeof *type->members);
    for (size_t i = 0; i < json_array_size(list); i++) {
        struct avro_member *m = &type->members[i];
        m->json = json_array_get(list, i);
        if (!member_parse(p, type->kind, m, space)) return false;
        if (lookup_put(&p->schema->names, type, slice_cstr(m->name), m))
            return trail_fail(p->trail, "%s has \"%s\" twice", type->name, m->name);
    }
    type->members_n = json_array_size(list);
    return true;
}

static bool body_parse(struct parser *p, struct avro_type *type)
{
    if (type->kind == AVRO_RECORD) return members_parse(p, type, "fields", type->space);
    if (type->kind == AVRO_ENUM) {
        const char *fallback = jsondoc_text(type->json, "default");
        if (!members_parse(p, type, "symbols", type->space)) return false;
        return !fallback || avro_member(p->schema, type, slice_cstr(fallback)) ||
               trail_fail(p->trail, "the default \"%s\" is not a symbol of %s", fallback, type->name);
    }
    const json_t *size = json_object_get(type->json, "size");
    type->fixed_bytes = (size_t)json_integer_value(size);
    return (json_is_integer(size) && type->fixed_bytes <= INT32_MAX) ||
           trail_fail(p->trail, "%s needs a valid \"size\"", type->name);
}

/* Named types within the two have been compared when they were defined. */
static bool type_same(const struct avro_type *a, const struct avro_type *b, bool outermost)
{
    if (!a || !b) return a == b;
    if (a->kind != b->kind || strcmp(a->name, b->name) != 0) return false;
    if (avro_is_named(a) && !outermost) return true;
    if (a->members_n != b->members_n || a->fixed_bytes != b->fixed_bytes) return false;
    for (size_t i = 0; i < a->members_n; i++)
        if (strcmp(a->members[i].name, b->members[i].name) != 0 ||
            !type_same(a->members[i].type, b->members[i].type, false))
            return false;
    return type_same(a->item, b->item, false);
}

static bool named_parse(struct parser *p, struct avro_type *type, const char *space)
{
    const char *name = jsondoc_text(type->json, "name"), *own = jsondoc_text(type->json, "namespace");
    if (!name) return trail_fail(p->trail, "the %s has no name", type->name);
    type->name = avro_qualify(p->arena, own ? own : space, name);
    if (!name_check(p, slice_cstr(type->name), true)) return false;
    int kind = kind_of(type->name);
    if (kind >= 0 && kind <= AVRO_STRING)
        return trail_fail(p->trail, "\"%s\" is the name of a primitive type", name);
    const char *dot = strrchr(type->name, '.');
    type->simple = dot ? dot + 1 : type->name;
    type->space = arena_strndup(p->arena, type->name, dot ? (size_t)(dot - type->name) : 0);
    const struct avro_type *old = lookup_put(&p->schema->names, NULL, slice_cstr(type->name), type);
    if (p->ahead) lookup_put(&p->definitions, type->json, slice_cstr(""), type);
    type->exported = old && old->exported;
    if (!aliases_check(p, type->json, type->space) || !body_parse(p, type)) return false;
    type->complete = true;
    /* Stored text repeats the types that are nested in a reference. */
    return !old ||
           (old->complete && type_same(old, type, true) &&
            (old->imported || json_equal(old->json, type->json))) ||
           trail_fail(p->trail, "%s is defined twice", type->name);
}

static void definitions_index(struct parser *p, json_t *json, const char *space)
{
    const char *name = jsondoc_text(json, "name"), *own = jsondoc_text(json, "namespace"),
               *kind = jsondoc_text(json, "type");
    for (size_t i = 0; i < json_array_size(json); i++) definitions_index(p, json_array_get(json, i), space);
    if (!kind || !trail_spend_bytes(p->trail, strlen(space))) return;
    if (name && kind_of(kind) >= AVRO_RECORD) {
        struct definition *d = arena_alloc(p->arena, sizeof *d);
        *d = (struct definition){json, space};
        name = avro_qualify(p->arena, own ? own : space, name);
        if (!lookup_get(&p->definitions, NULL, slice_cstr(name)))
            lookup_put(&p->definitions, NULL, slice_cstr(name), d);
        const char *dot = strrchr(name, '.');
        space = arena_strndup(p->arena, name, dot ? (size_t)(dot - name) : 0);
    }
    const json_t *fields = json_object_get(json, "fields");
    for (size_t i = 0; i < json_array_size(fields); i++)
        definitions_index(p, json_object_get(json_array_get(fields, i), "type"), space);
    definitions_index(p, json_object_get(json, "items"), space);
    definitions_index(p, json_object_get(json, "values"), space);
}

/* Parses a type that is used before its definition. The printed text then defines it at its first use. */
static struct avro_type *type_parse_ahead(struct parser *p, const char *name)
{
    if (!p->indexed) definitions_index(p, p->root, "");
    p->indexed = true;
    struct definition *d = lookup_get(&p->definitions, NULL, slice_cstr(name));
    if (!d) return NULL;
    p->ahead++;
    struct avro_type *type = type_parse(p, d->json, d->space);
    p->ahead--;
    return type;
}

static struct avro_type *type_find(struct parser *p, const char *name, const char *space)
{
    const struct lookup *names = &p->schema->names;
    const char *full = avro_qualify(p->arena, space, name);
    struct avro_type *type = lookup_get(names, NULL, slice_cstr(full));
    if (!type) type = lookup_get(names, NULL, slice_cstr(name));
    if (!type) type = type_parse_ahead(p, full);
    if (!type && !p->trail->failed) type = type_parse_ahead(p, name);
    if (!type) trail_fail(p->trail, "the type \"%s\" is not defined", name);
    return trail_spend_bytes(p->trail, strlen(space)) ? type : NULL;
}

/* As the specification demands, an invalid logical type is ignored. */
static void decimal_note(struct avro_type *type)
{
    json_int_t precision = json_integer_value(json_object_get(type->json, "precision")),
               scale = json_integer_value(json_object_get(type->json, "scale"));
    if (!slice_eq_cstr(jsondoc_slice(json_object_get(type->json, "logicalType")), "decimal") || scale < 0 ||
        scale > precision || precision > DECIMAL_DIGITS_MAX)
        return;
    type->precision = (int)precision;
    type->scale = (int)scale;
}

static struct avro_type *type_read(struct parser *p, json_t *json, const char *space)
{
    const char *name = json_is_string(json) ? json_string_value(json) : jsondoc_text(json, "type");
    if (!name && !json_is_array(json)) {
        trail_fail(p->trail, "expected a type: a name, an array, or an object whose \"type\" is a name");
        return NULL;
    }
    int kind = name ? kind_of(name) : AVRO_UNION;
    if (name && (kind < 0 || (json_is_string(json) && kind > AVRO_STRING))) return type_find(p, name, space);
    struct avro_type *type = arena_alloc(p->arena, sizeof *type);
    *type = (struct avro_type){
        .kind = (enum avro_kind)kind, .name = kinds[kind], .json = json, .imported = p->imported};
    if (kind == AVRO_BYTES || kind == AVRO_FIXED) decimal_note(type);
    if (kind <= AVRO_STRING) return type;
    if (kind == AVRO_UNION) return members_parse(p, type, "", space) ? type : NULL;
    if (avro_is_named(type)) return named_parse(p, type, space) ? type : NULL;
    type->item = type_parse(p, json_object_get(json, kind == AVRO_ARRAY ? "items" : "values"), space);
    return type->item ? type : NULL;
}

/* Types that are parsed ahead nest deeper than their JSON does, so they need a limit of their own. */
static struct avro_type *type_parse(struct parser *p, json_t *json, const char *space)
{
    struct avro_type *type = lookup_get(&p->definitions, json, slice_cstr(""));
    if (type) return type;
    if (p->ahead && p->depth >= SCHEMA_DEPTH_MAX / 4) {
        trail_abort(p->trail, "nested too deeply: define the types before they are used");
        return NULL;
    }
    p->depth++;
    type = type_read(p, json, space);
    p->depth--;
    return type;
}

/* Whether Avro for Java accepts the value as a default. */
static bool default_fits(const struct avro_type *type, json_t *v, struct trail *t)
{
    if (!trail_enter(t, "")) return false;
    bool ok = type->kind != AVRO_UNION && avro_kind_fits(type->kind, v);
    if (type->kind == AVRO_UNION)
        for (size_t i = 0; !ok && i < type->members_n; i++) ok = default_fits(type->members[i].type, v, t);
    else if (type->kind == AVRO_ARRAY)
        for (size_t i = 0; ok && i < json_array_size(v); i++)
            ok = default_fits(type->item, json_array_get(v, i), t);
    else if (type->kind == AVRO_MAP)
        for (void *it = json_object_iter(v); ok && it; it = json_object_iter_next(v, it))
            ok = default_fits(type->item, json_object_iter_value(it), t);
    else if (type->kind == AVRO_RECORD)
        for (size_t i = 0; ok && i < type->members_n; i++) {
            const struct avro_member *field = &type->members[i];
            json_t *given = json_object_get(v, field->name);
            ok = default_fits(field->type, given ? given : json_object_get(field->json, "default"), t);
        }
    return trail_leave(t, ok);
}

bool avro_kind_fits(enum avro_kind kind, const json_t *v)
{
    double real;
    switch (kind) {
    case AVRO_NULL:
        return json_is_null(v);
    case AVRO_BOOLEAN:
        return json_is_boolean(v);
    case AVRO_INT:
        return json_is_integer(v) && json_integer_value(v) == (int32_t)json_integer_value(v);
    case AVRO_LONG:
        return json_is_integer(v);
    case AVRO_FLOAT:
    case AVRO_DOUBLE:
        return jsondoc_real(v, &real);
    case AVRO_ARRAY:
        return json_is_array(v);
    case AVRO_MAP:
    case AVRO_RECORD:
        return json_is_object(v);
    case AVRO_UNION:
        return true;
    default:
        return json_is_string(v);
    }
}

static unsigned type_takes(const struct avro_type *type)
{
    unsigned takes = 0;
    for (size_t i = 0; type->kind == AVRO_UNION && i < type->members_n; i++)
        takes |= type_takes(type->members[i].type);
    if (type->kind == AVRO_UNION) return takes;
    if (type->kind == AVRO_NULL) return SCHEMA_TAKES_NULL;
    if (avro_is_time(type)) return SCHEMA_TAKES_OTHER | SCHEMA_TAKES_TIME;
    if ((type->kind == AVRO_BYTES || type->kind == AVRO_FIXED) && !jsondoc_text(type->json, "logicalType"))
        return SCHEMA_TAKES_TEXT | SCHEMA_TAKES_LATIN1;
    bool text = type->kind == AVRO_STRING || type->kind == AVRO_BYTES || type->kind >= AVRO_ENUM;
    bool symbol = type->kind == AVRO_ENUM || jsondoc_text(type->json, "logicalType");
    return text && !type->precision ? SCHEMA_TAKES_TEXT | (symbol ? SCHEMA_TAKES_SYMBOL : 0)
                                    : SCHEMA_TAKES_OTHER;
}

unsigned avro_field_takes(const struct schema *s, const char *message, const char *name)
{
    (void)message;
    const struct avro_member *field =
        s->avro->kind == AVRO_RECORD ? avro_member(s, s->avro, slice_cstr(name)) : NULL;
    return field ? type_takes(field->type) : 0;
}

static struct avro_type *text_parse(struct parser *p, struct slice text)
{
    p->root = jsondoc_read(&p->schema->doc, text, true, p->trail);
    struct avro_type *type = p->root ? type_parse(p, p->root, "") : NULL;
    lookup_fini(&p->definitions);
    p->definitions = (struct lookup){0};
    p->indexed = false;
    if (type) type->exported |= p->imported;
    return type;
}

bool avro_parse(struct schema *s, struct slice text, const struct schema_source *refs, size_t refs_n,
                struct trail *t)
{
    struct parser p = {.schema = s, .arena = &s->names.arena, .trail = t, .imported = true};
    for (size_t i = 0; i < refs_n; i++)
        if (!trail_enter(t, refs[i].name) || !trail_leave(t, text_parse(&p, refs[i].text) != NULL))
            return false;
    p.imported = false;
    p.strict = !s->stored;
    s->avro = text_parse(&p, text);
    bool ok = s->avro != NULL;
    for (size_t i = 0; ok && i < p.defaults_n; i++) {
        const struct avro_member *field = &p.defaults[i];
        ok = default_fits(field->type, json_object_get(field->json, "default"), t) ||
             trail_fail(t, "the default of the field \"%s\" does not fit its type, %s", field->name,
                        field->type->name);
    }
    if (s->avro && s->avro->kind == AVRO_RECORD) s->name = s->avro->name;
    free(p.defaults);
    return ok;
}
