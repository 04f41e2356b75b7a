/* Parses JSON Schema. Only the nodes that the root reaches are checked. */
#include "schema/jsonschema.h"

#include <float.h>
#include <math.h>

#define TARGET_KEY slice_cstr("target")
#define CHECKED_KEY slice_cstr("checked")

enum syntax {
    SUBSCHEMA,
    SUBSCHEMAS,
    ITEMS,
    BY_NAME,
    BY_PATTERN,
    DEPENDENCIES,
    TYPES,
    COUNT,
    NUMBER,
    BOUND,
    FLAG,
    TEXT,
    NAMES,
    PATTERN,
    VALUES,
    VALUE,
    REFERENCE
};

static const struct keywords {
    enum syntax syntax;
    int since_draft;
    const char *names, *expected;
} keywords[] = {
    {TYPES, 4, "type", "a JSON type, or an array of them"},
    {BY_NAME, 4, "properties", "an object"},
    {BY_NAME, 2019, "dependentSchemas", "an object"},
    {BY_PATTERN, 4, "patternProperties", "an object"},
    {SUBSCHEMA, 4, "additionalProperties additionalItems not", "a schema"},
    {SUBSCHEMA, 6, "contains propertyNames", "a schema"},
    {SUBSCHEMA, 7, "if then else", "a schema"},
    {SUBSCHEMA, 2019, "unevaluatedProperties unevaluatedItems", "a schema"},
    {SUBSCHEMAS, 4, "allOf anyOf oneOf", "an array"},
    {SUBSCHEMAS, 2019, "prefixItems", "an array"},
    {ITEMS, 4, "items", "a schema"},
    {DEPENDENCIES, 4, "dependencies", "an object of schemas or arrays of names"},
    {DEPENDENCIES, 2019, "dependentRequired", "an object of arrays of names"},
    {COUNT, 4, "minLength maxLength minItems maxItems minProperties maxProperties", "an integer"},
    {COUNT, 2019, "minContains maxContains", "an integer"},
    {NUMBER, 4, "minimum maximum multipleOf", "a number"},
    {BOUND, 4, "exclusiveMinimum exclusiveMaximum", "a number, or a boolean in draft 4"},
    {FLAG, 4, "uniqueItems", "a boolean"},
    {TEXT, 4, "title description", "a string"},
    {NAMES, 4, "required", "an array of names"},
    {PATTERN, 4, "pattern", "a string"},
    {VALUES, 4, "enum", "an array"},
    {VALUE, 6, "const", "a value"},
    {REFERENCE, 4, "$ref", "a string"},
    {REFERENCE, 2019, "$dynamicRef $recursiveRef", "a string"},
};

struct parser {
    struct schema *schema;
    struct trail *trail;
    json_t *pending; /* the targets of references */
};

static bool node_check(struct parser *p, json_t *node);

static const struct keywords *keyword_find(const struct schema *s, const char *name)
{
    for (size_t i = 0; i < NELEMS(keywords); i++)
        if (s->json->draft >= keywords[i].since_draft && schema_listed(keywords[i].names, name))
            return &keywords[i];
    return NULL;
}

json_t *jsonschema_get(const struct schema *s, const json_t *node, const char *keyword)
{
    json_t *v = json_object_get(node, keyword);
    return v && keyword_find(s, keyword) ? v : NULL;
}

json_t *jsonschema_target(const struct schema *s, const json_t *node)
{
    return lookup_get(&s->names, node, TARGET_KEY);
}

json_t *jsonschema_tuple(const struct schema *s, const json_t *node)
{
    json_t *items = json_object_get(node, "items");
    return json_is_array(items) ? items : jsonschema_get(s, node, "prefixItems");
}

json_t *jsonschema_rest(const struct schema *s, const json_t *node)
{
    json_t *items = json_object_get(node, "items");
    return json_is_array(items) ? jsonschema_get(s, node, "additionalItems") : items;
}

bool jsonschema_is_multiple(const json_t *value, const json_t *divisor)
{
    json_int_t whole = json_integer_value(divisor);
    if (json_is_integer(value) && whole > 0) return json_integer_value(value) % whole == 0;
    double quotient = json_number_value(value) / json_number_value(divisor);
    return fabs(quotient - round(quotient)) <=
           fabs(quotient) * 2 * DBL_EPSILON; /* 0.3 is a multiple of 0.1 */
}

static struct strbuf set_key(json_t *value, struct trail *t)
{
    struct strbuf key = {0};
    if (!t->exhausted) jsondoc_print(NULL, value, JSONDOC_SORTED | JSONDOC_VALUES, &key);
    trail_spend(t, 1 + key.n / 4);
    return key;
}

bool jsonschema_set_add(struct lookup *sets, const void *owner, json_t *value, struct trail *t)
{
    struct strbuf key = set_key(value, t);
    bool added = !lookup_put(sets, owner, strbuf_slice(&key), value);
    strbuf_fini(&key);
    return added;
}

bool jsonschema_set_has(const struct lookup *sets, const void *owner, json_t *value, struct trail *t)
{
    struct strbuf key = set_key(value, t);
    bool found = lookup_get(sets, owner, strbuf_slice(&key)) != NULL;
    strbuf_fini(&key);
    return found;
}

static bool is_type(const json_t *v)
{
    return json_is_string(v) &&
           schema_listed("null boolean integer number string array object", json_string_value(v));
}

static bool elements_check(struct parser *p, enum syntax syntax, json_t *array)
{
    bool ok = json_is_array(array);
    for (size_t i = 0; i < json_array_size(array); i++) {
        json_t *v = json_array_get(array, i);
        if (syntax == VALUES) jsonschema_set_add(&p->schema->names, array, v, p->trail);
        else if (syntax == SUBSCHEMAS)
            ok &= trail_enter_index(p->trail, i) && trail_leave(p->trail, node_check(p, v));
        else ok &= syntax == TYPES ? is_type(v) : json_is_string(v);
    }
    return ok;
}

static bool members_check(struct parser *p, enum syntax syntax, json_t *object)
{
    bool ok = json_is_object(object);
    for (void *it = json_object_iter(object); it; it = json_object_iter_next(object, it)) {
        json_t *v = json_object_iter_value(it);
        if (!trail_enter(p->trail, json_object_iter_key(it))) return false;
        if (syntax == BY_PATTERN)
            ok &= jsonschema_compile(p->schema, slice_cstr(json_object_iter_key(it)), p->trail);
        ok &= trail_leave(p->trail, syntax == DEPENDENCIES && json_is_array(v) ? elements_check(p, NAMES, v)
                                                                               : node_check(p, v));
    }
    return ok;
}

static bool reference_check(struct parser *p, const json_t *node, const char *reference)
{
    json_t *target = jsonschema_resolve(p->schema, node, reference, p->trail);
    if (!target)
        return trail_fail(p->trail, "\"%s\" is neither in the schema nor among its references", reference);
    lookup_put(&p->schema->names, node, TARGET_KEY, target);
    json_array_append(p->pending, target);
    return true;
}

/* This address has meant each draft in its time. */
static bool is_unnumbered(const json_t *root)
{
    const char *uri = jsondoc_text(root, "$schema");
    return uri && strstr(uri, "://json-schema.org/schema");
}

static bool keyword_check(struct parser *p, const json_t *node, enum syntax syntax, json_t *v)
{
    switch (syntax) {
    case SUBSCHEMA:
        return node_check(p, v);
    case ITEMS:
        return json_is_array(v) ? elements_check(p, SUBSCHEMAS, v) : node_check(p, v);
    case BY_NAME:
    case BY_PATTERN:
    case DEPENDENCIES:
        return members_check(p, syntax, v);
    case TYPES:
        return is_type(v) || elements_check(p, syntax, v);
    case COUNT:
        return json_is_number(v) && json_number_value(v) == trunc(json_number_value(v));
    case NUMBER:
        return json_is_number(v);
    case BOUND:
        if (json_is_boolean(v)) return p->schema->json->draft == 4 || is_unnumbered(p->schema->json->root);
        return p->schema->json->draft != 4 && json_is_number(v);
    case FLAG:
        return json_is_boolean(v);
    case TEXT:
        return json_is_string(v);
    case PATTERN:
        return json_is_string(v) && jsonschema_compile(p->schema, jsondoc_slice(v), p->trail);
    case VALUE:
        jsonschema_set_add(&p->schema->names, v, v, p->trail);
        return true;
    case REFERENCE:
        return json_is_string(v) && reference_check(p, node, json_string_value(v));
    default:
        return elements_check(p, syntax, v);
    }
}

/* Goes on after a failure, so that the rest of a stored schema is usable. */
static bool node_check(struct parser *p, json_t *node)
{
    if (!json_is_object(node))
        return json_is_boolean(node) || trail_fail(p->trail, "a schema must be an object or a boolean");
    if (lookup_put(&p->schema->names, node, CHECKED_KEY, node)) return true;
    bool ok = true, only_reference = p->schema->json->draft <= 7 && json_object_get(node, "$ref");
    for (void *it = json_object_iter(node); it; it = json_object_iter_next(node, it)) {
        const struct keywords *k = keyword_find(p->schema, json_object_iter_key(it));
        if (!k || (only_reference && k->syntax != REFERENCE)) continue;
        if (!trail_enter(p->trail, json_object_iter_key(it))) return false;
        ok &= trail_leave(p->trail, keyword_check(p, node, k->syntax, json_object_iter_value(it)) ||
                                        trail_fail(p->trail, "expected %s", k->expected));
    }
    return ok;
}

static int draft_of(const json_t *root)
{
    const char *uri = jsondoc_text(root, "$schema");
    if (!uri) return 7;
    return strstr(uri, "/draft-04/")   ? 4
           : strstr(uri, "/draft-06/") ? 6
           : strstr(uri, "/2019-09/")  ? 2019
           : strstr(uri, "/2020-12/")  ? 2020
                                       : 7;
}

bool jsonschema_parse(struct schema *s, struct slice text, const struct schema_source *refs, size_t refs_n,
                      struct trail *t)
{
    json_t *root = jsondoc_read(&s->doc, text, false, t);
    s->json = arena_alloc(&s->names.arena, sizeof *s->json);
    *s->json = (struct jsonschema){.root = root, .draft = draft_of(root)};
    s->name = jsondoc_text(root, "title");
    if (!root || !jsonschema_index(s, "", root, t)) return false;
    for (size_t i = 0; i < refs_n; i++) {
        json_t *document = jsondoc_read(&s->doc, refs[i].text, false, t);
        if (!document || !jsonschema_index(s, refs[i].name, document, t)) return false;
    }
    struct parser p = {s, t, json_pack("[O]", root)};
    bool tolerant = s->stored && json_is_object(root);
    t->trials += tolerant;
    for (size_t i = 0; i < json_array_size(p.pending); i++)
        s->json->flawed |= !node_check(&p, json_array_get(p.pending, i));
    t->trials -= tolerant;
    json_decref(p.pending);
    return !t->failed;
}

void jsonschema_print(const struct schema *s, enum schema_form form, bool identity, struct strbuf *out)
{
    (void)identity;
    jsondoc_print(&s->doc, s->json->root, JSONDOC_DECIMALS | (form == SCHEMA_NORMALIZED ? JSONDOC_SORTED : 0),
                  out);
}

static unsigned type_takes(const json_t *type)
{
    unsigned takes = 0;
    for (size_t i = 0; i < json_array_size(type); i++) takes |= type_takes(json_array_get(type, i));
    if (!json_is_string(type)) return takes;
    if (slice_eq_cstr(jsondoc_slice(type), "null")) return SCHEMA_TAKES_NULL;
    return slice_eq_cstr(jsondoc_slice(type), "string") ? SCHEMA_TAKES_TEXT : SCHEMA_TAKES_OTHER;
}

static unsigned constant_takes(const json_t *v)
{
    return !v                  ? 0
           : json_is_string(v) ? SCHEMA_TAKES_TEXT | SCHEMA_TAKES_SYMBOL
           : json_is_null(v)   ? SCHEMA_TAKES_NULL
                               : SCHEMA_TAKES_OTHER;
}

/* Returns the kinds of value that a node accepts, or that its property `name` accepts. */
static unsigned node_takes(const struct schema *s, const json_t *node, const char *name, struct trail *t)
{
    static const char *const lists[] = {"allOf", "anyOf", "oneOf"};
    unsigned takes = name ? 0 : type_takes(json_object_get(node, "type"));
    if (takes && (json_object_get(node, "enum") || json_object_get(node, "format")))
        takes |= SCHEMA_TAKES_SYMBOL;
    if (takes || !node || !trail_enter(t, "")) return takes;
    const json_t *constants = name ? NULL : json_object_get(node, "enum");
    takes = name ? node_takes(s, json_object_get(json_object_get(node, "properties"), name), NULL, t)
                 : constant_takes(json_object_get(node, "const"));
    for (size_t i = 0; i < json_array_size(constants) && trail_spend(t, 1); i++)
        takes |= constant_takes(json_array_get(constants, i));
    if (!name && (json_object_get(node, "properties") || json_object_get(node, "required") ||
                  json_object_get(node, "items")))
        takes |= SCHEMA_TAKES_OTHER;
    takes |= node_takes(s, jsonschema_target(s, node), name, t);
    for (size_t k = 0; k < NELEMS(lists); k++) {
        const json_t *list = json_object_get(node, lists[k]);
        for (size_t i = 0; i < json_array_size(list) && trail_spend(t, 1); i++)
            takes |= node_takes(s, json_array_get(list, i), name, t);
    }
    trail_leave(t, true);
    return takes;
}

bool jsonschema_is_structured(const struct schema *s, struct trail *t)
{
    return (node_takes(s, s->json->root, NULL, t) & (SCHEMA_TAKES_TEXT | SCHEMA_TAKES_OTHER)) ==
           SCHEMA_TAKES_OTHER;
}

unsigned jsonschema_field_takes(const struct schema *s, const char *message, const char *name)
{
    struct trail t;
    (void)message;
    trail_init(&t, NULL);
    t.steps = TRAIL_STEPS_MAX - TRAIL_STEPS_MAX / 1000; /* a file may have thousands of columns */
    return node_takes(s, s->json->root, name, &t);
}

/* Like Confluent's deserializer, this does not validate. */
bool jsonschema_decode(struct decoding *d)
{
    struct jsondoc doc = {.huge_numbers = true};
    json_t *value = jsondoc_read(&doc, d->in, false, d->trail);
    if (value) jsondoc_print(&doc, value, 0, d->out);
    jsondoc_fini(&doc);
    return value != NULL;
}
