#include "schema/jsonschema_facet.h"

static const struct {
    const char *name, *implied_by;
} kinds[] = {
    [FACET_TRUE] = {"any value", ""},
    [FACET_FALSE] = {"no value", ""},
    [FACET_NULL] = {"null", ""},
    [FACET_BOOLEAN] = {"boolean", ""},
    [FACET_NUMBER] = {"number", "minimum maximum exclusiveMinimum exclusiveMaximum multipleOf"},
    [FACET_STRING] = {"string", "minLength maxLength pattern"},
    [FACET_ARRAY] =
        {"array",
         "items prefixItems additionalItems unevaluatedItems minItems maxItems uniqueItems contains"},
    [FACET_OBJECT] =
        {"object",
         "properties required minProperties maxProperties dependencies dependentRequired dependentSchemas "
         "patternProperties additionalProperties unevaluatedProperties propertyNames"},
    [FACET_ENUM] = {"enum", "enum"},
    [FACET_CONST] = {"const", "const"},
    [FACET_NOT] = {"not", "not"},
    [FACET_IF] = {"if", "if then else"},
    [FACET_ALL] = {"allOf", "allOf"},
    [FACET_ANY] = {"anyOf", "anyOf"},
    [FACET_ONE] = {"oneOf", "oneOf"},
    [FACET_REFERENCE] = {"$ref", "$ref $dynamicRef $recursiveRef"},
};

const char *facet_name(const struct facet *f)
{
    return f->integer ? "integer" : kinds[f->kind].name;
}

static struct facet *facet_new(struct compat *c, const struct facet *whole, enum facet_kind kind,
                               size_t parts_max)
{
    struct facet *f = arena_alloc(&c->memo.arena, sizeof *f);
    *f = (struct facet){.kind = kind, .schema = whole->schema, .node = whole->node};
    if (parts_max) f->parts = arena_zalloc(&c->memo.arena, parts_max, sizeof(struct facet *));
    trail_spend(&c->trail, 4 + parts_max);
    return f;
}

/* A bit for each kind that the node's keywords speak of. */
static unsigned kinds_implied(const struct schema *s, json_t *node)
{
    unsigned bits = s->json->draft <= 7 && json_object_get(node, "format") ? 1u << FACET_STRING : 0;
    for (void *it = json_object_iter(node); it; it = json_object_iter_next(node, it)) {
        const char *key = json_object_iter_key(it);
        if (!jsonschema_get(s, node, key)) continue;
        for (size_t i = 0; i < NELEMS(kinds); i++)
            bits |= (unsigned)schema_listed(kinds[i].implied_by, key) << i;
    }
    return bits;
}

/* Clears the bits of the kinds that the type covers. */
static const struct facet *type_facet(struct compat *c, const struct facet *whole, const json_t *type,
                                      unsigned *implied)
{
    const size_t n = json_array_size(type);
    struct facet *f = facet_new(c, whole, FACET_ANY, n);
    for (size_t i = 0; i < n; i++) f->parts[i] = type_facet(c, whole, json_array_get(type, i), implied);
    f->parts_n = n;
    f->integer = slice_eq_cstr(jsondoc_slice(type), "integer");
    for (enum facet_kind kind = FACET_NULL; kind <= FACET_OBJECT; kind++) {
        if (f->integer ? kind != FACET_NUMBER : !slice_eq_cstr(jsondoc_slice(type), kinds[kind].name))
            continue;
        f->kind = kind;
        *implied &= ~(1u << kind);
    }
    return f;
}

static const struct facet *keyword_facet(struct compat *c, const struct facet *whole, enum facet_kind kind)
{
    const json_t *list =
        kind >= FACET_ALL && kind <= FACET_ONE ? json_object_get(whole->node, kinds[kind].name) : NULL;
    size_t n = json_array_size(list);
    struct facet *f = facet_new(c, whole, kind, n);
    for (size_t i = 0; i < n; i++)
        if (jsonschema_set_add(&c->memo, f->parts, json_array_get(list, i), &c->trail))
            f->parts[f->parts_n++] = facet_of(c, whole->schema, json_array_get(list, i));
    return f;
}

static const struct facet *node_facet(struct compat *c, const struct facet *whole)
{
    const json_t *type = json_object_get(whole->node, "type");
    unsigned implied = kinds_implied(whole->schema, whole->node);
    if (implied >> FACET_REFERENCE && whole->schema->json->draft <= 7)
        return facet_new(c, whole, FACET_REFERENCE, 0);
    struct facet *all = facet_new(c, whole, FACET_ALL, (size_t)__builtin_popcount(implied) + 1);
    if (type) all->parts[all->parts_n++] = type_facet(c, whole, type, &implied);
    for (enum facet_kind kind = FACET_NUMBER; kind <= FACET_REFERENCE; kind++)
        if (implied >> kind & 1) all->parts[all->parts_n++] = keyword_facet(c, whole, kind);
    if (!all->parts_n) all->kind = json_is_false(whole->node) ? FACET_FALSE : FACET_TRUE;
    return all->parts_n == 1 ? all->parts[0] : all;
}

const struct facet *facet_of(struct compat *c, const struct schema *s, json_t *node)
{
    const struct facet *f = lookup_get(&c->memo, node, slice_cstr(""));
    if (f || !node) return f;
    f = node_facet(c, &(struct facet){.schema = s, .node = node});
    lookup_put(&c->memo, node, slice_cstr(""), f);
    return f;
}

const struct facet *facet_resolve(struct compat *c, const struct facet *f)
{
    for (int i = 0; i < SCHEMA_DEPTH_MAX && f->kind == FACET_REFERENCE && trail_spend(&c->trail, 1); i++) {
        const struct facet *target = facet_of(c, f->schema, jsonschema_target(f->schema, f->node));
        if (!target) break;
        f = target;
    }
    return f;
}
