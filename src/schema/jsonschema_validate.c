/* Validates a value against a JSON Schema. "format" is an annotation, and dynamic references are static. */
#include "schema/jsonschema.h"
#include "schema/typed.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#define NODE_STEPS 3 /* a node costs some twenty lookups */
#define FILTERED_KEYS_MAX 16

/* One schema node applied to one value. */
struct check {
    const struct schema *schema;
    struct trail *trail;
    const json_t *node;
    json_t *value;
    bool *evaluated; /* for each of the value's items or properties, in order */
    struct encoding *encoding;
    uint64_t keywords; /* has the bit of each of the node's keys, and perhaps more */
};

static bool node_apply(const struct check *outer, const json_t *node, json_t *value, bool *evaluated);

/* A node has few of the keywords that are asked for, so a filter saves most lookups. */
static uint64_t keyword_bit(const char *name)
{
    return UINT64_C(1) << (name[0] ? (uint8_t)name[0] + 5u * (uint8_t)name[1] : 0) % 64;
}

static uint64_t keywords_filter(const json_t *node)
{
    json_t *object = (json_t *)(uintptr_t)node;
    uint64_t bits = 0;
    if (json_object_size(node) > FILTERED_KEYS_MAX) return UINT64_MAX;
    for (void *it = json_object_iter(object); it; it = json_object_iter_next(object, it))
        bits |= keyword_bit(json_object_iter_key(it));
    return bits;
}

static inline json_t *keyword(const struct check *c, const char *name)
{
    return c->keywords & keyword_bit(name) ? jsonschema_get(c->schema, c->node, name) : NULL;
}

static bool node_try(const struct check *c, const json_t *node, json_t *value, bool *evaluated)
{
    c->trail->trials++;
    bool ok = node_apply(c, node, value, evaluated);
    c->trail->trials--;
    return ok;
}

static bool same_apply(const struct check *c, const json_t *node)
{
    return !node || node_apply(c, node, c->value, c->evaluated);
}

/* Applies a node to a property, or to an item if name is NULL. */
static bool part_apply(const struct check *c, const json_t *node, const char *name, size_t index)
{
    if (!node) return true;
    c->evaluated[index] = true;
    return (name ? trail_enter(c->trail, name) : trail_enter_index(c->trail, index)) &&
           trail_leave(c->trail,
                       node_apply(c, node,
                                  name ? json_object_get(c->value, name) : json_array_get(c->value, index),
                                  NULL));
}

static bool violates(const struct check *c, const char *name)
{
    if (c->trail->trials) return false;
    struct strbuf rule = {0};
    jsondoc_print(&c->schema->doc, keyword(c, name), 0, &rule);
    trail_fail(c->trail, "the value does not satisfy \"%s\": %.100s%s", name, rule.s,
               rule.n > 100 ? "..." : "");
    strbuf_fini(&rule);
    return false;
}

static bool type_matches(const json_t *type, const json_t *v)
{
    static const char *const names[] = {
        [JSON_OBJECT] = "object",  [JSON_ARRAY] = "array", [JSON_STRING] = "string",
        [JSON_INTEGER] = "number", [JSON_REAL] = "number", [JSON_TRUE] = "boolean",
        [JSON_FALSE] = "boolean",  [JSON_NULL] = "null"};
    for (size_t i = 0; i < json_array_size(type); i++)
        if (type_matches(json_array_get(type, i), v)) return true;
    if (slice_eq_cstr(jsondoc_slice(type), "integer"))
        return json_is_number(v) && json_number_value(v) == trunc(json_number_value(v));
    return slice_eq_cstr(jsondoc_slice(type), names[json_typeof(v)]);
}

/* As doubles, 9007199254740993.5 and 1e-400 are integers. */
static bool integer_check(const struct check *c, const json_t *type)
{
    struct typed_number number;
    bool fractions = !type || slice_eq_cstr(jsondoc_slice(type), "number");
    for (size_t i = 0; i < json_array_size(type); i++)
        fractions |= slice_eq_cstr(jsondoc_slice(json_array_get(type, i)), "number");
    return fractions || !jsondoc_spelling(c->encoding->doc, c->value) ||
           typed_whole(c->encoding, c->value, &number);
}

static bool set_check(const struct check *c, const char *name)
{
    const json_t *set = keyword(c, name);
    return !set || jsonschema_set_has(&c->schema->names, set, c->value, c->trail) || violates(c, name);
}

static bool count_check(const struct check *c, size_t n, const char *min, const char *max)
{
    const json_t *most = keyword(c, max);
    if ((double)n < json_number_value(keyword(c, min))) return violates(c, min);
    return !most || (double)n <= json_number_value(most) || violates(c, max);
}

static long double exact(const json_t *v)
{
    return json_is_integer(v) ? (long double)json_integer_value(v) : json_real_value(v);
}

static bool spelling_parse(const struct check *c, const struct jsondoc *doc, const json_t *v,
                           struct typed_number *out)
{
    const char *text = json_is_integer(v) ? out->digits : jsondoc_spelling(doc, v);
    if (json_is_integer(v)) snprintf(out->digits, sizeof out->digits, "%lld", json_integer_value(v));
    return text && trail_spend_bytes(c->trail, strlen(text)) && decimal_parse(slice_cstr(text), &out->value);
}

/* Orders the value and a bound. Where they are the same double, their digits decide. */
static int bound_cmp(const struct check *c, const json_t *bound)
{
    struct typed_number a, b;
    if (json_number_value(c->value) == json_number_value(bound) &&
        spelling_parse(c, &c->schema->doc, bound, &b) && spelling_parse(c, c->encoding->doc, c->value, &a))
        return decimal_cmp(&a.value, &b.value);
    return (exact(c->value) > exact(bound)) - (exact(c->value) < exact(bound));
}

/* sign is 1 for upper bounds. In draft 4, the exclusive keyword is a flag on the inclusive one. */
static bool bound_check(const struct check *c, const char *inclusive, const char *exclusive, int sign)
{
    const json_t *closed = keyword(c, inclusive), *open = keyword(c, exclusive);
    if (json_is_true(open)) open = closed;
    if (closed && sign * bound_cmp(c, closed) > 0) return violates(c, inclusive);
    return !json_is_number(open) || sign * bound_cmp(c, open) < 0 || violates(c, exclusive);
}

static bool number_check(const struct check *c)
{
    const json_t *divisor = keyword(c, "multipleOf");
    if (divisor && !jsonschema_is_multiple(c->value, divisor)) return violates(c, "multipleOf");
    return bound_check(c, "minimum", "exclusiveMinimum", -1) &&
           bound_check(c, "maximum", "exclusiveMaximum", 1);
}

static bool string_check(const struct check *c)
{
    struct slice text = jsondoc_slice(c->value);
    struct slice pattern = jsondoc_slice(keyword(c, "pattern"));
    size_t characters = 0;
    for (size_t i = 0; i < text.n; i++) characters += (text.p[i] & 0xc0) != 0x80;
    return trail_spend_bytes(c->trail, text.n) && count_check(c, characters, "minLength", "maxLength") &&
           (!pattern.p || jsonschema_matches(c->schema, pattern, text, c->trail) || violates(c, "pattern"));
}

static bool unique_check(const struct check *c)
{
    struct lookup set = {0};
    bool ok = true;
    for (size_t i = 0; ok && i < json_array_size(c->value); i++)
        ok = jsonschema_set_add(&set, NULL, json_array_get(c->value, i), c->trail);
    lookup_fini(&set);
    return ok || violates(c, "uniqueItems");
}

static bool array_check(const struct check *c)
{
    const json_t *tuple = jsonschema_tuple(c->schema, c->node), *rest = jsonschema_rest(c->schema, c->node);
    const json_t *contains = keyword(c, "contains"), *unevaluated = keyword(c, "unevaluatedItems");
    size_t n = json_array_size(c->value), found = 0;
    for (size_t i = 0; i < n; i++) {
        if (!part_apply(c, i < json_array_size(tuple) ? json_array_get(tuple, i) : rest, NULL, i))
            return false;
        if (contains && node_try(c, contains, json_array_get(c->value, i), NULL)) {
            found++;
            c->evaluated[i] = true;
        }
        if (!c->evaluated[i] && !part_apply(c, unevaluated, NULL, i)) return false;
    }
    if (contains && !found && !keyword(c, "minContains")) return violates(c, "contains");
    return (!contains || count_check(c, found, "minContains", "maxContains")) &&
           count_check(c, n, "minItems", "maxItems") &&
           (!json_is_true(keyword(c, "uniqueItems")) || unique_check(c));
}

static bool required_check(const struct check *c, const json_t *names)
{
    for (size_t i = 0; i < json_array_size(names); i++) {
        struct slice name = jsondoc_slice(json_array_get(names, i));
        if (!trail_spend_bytes(c->trail, name.n) || !jsondoc_member(c->value, name))
            return trail_fail(c->trail, "the required property \"%s\" is missing", (const char *)name.p);
    }
    return true;
}

static bool dependencies_check(const struct check *c, const char *name)
{
    json_t *rules = keyword(c, name);
    for (void *it = json_object_iter(rules); it && trail_spend(c->trail, 1);
         it = json_object_iter_next(rules, it)) {
        const json_t *rule = json_object_iter_value(it);
        if (json_object_get(c->value, json_object_iter_key(it)) &&
            !(json_is_array(rule) ? required_check(c, rule) : same_apply(c, rule)))
            return false;
    }
    return true;
}

static bool name_check(const struct check *c, const char *name)
{
    const json_t *rule = keyword(c, "propertyNames");
    json_t *value = rule ? jsondoc_key_string(name) : NULL;
    bool ok = !rule || node_try(c, rule, value, NULL) ||
              trail_fail(c->trail, "the name \"%s\" does not satisfy \"propertyNames\"", name);
    json_decref(value);
    return ok;
}

static bool property_check(const struct check *c, const char *name, size_t index)
{
    json_t *patterns = keyword(c, "patternProperties"),
           *node = json_object_get(keyword(c, "properties"), name);
    if (!trail_spend_bytes(c->trail, strlen(name)) || !name_check(c, name) ||
        !part_apply(c, node, name, index))
        return false;
    for (void *it = json_object_iter(patterns); it; it = json_object_iter_next(patterns, it)) {
        if (!jsonschema_key_matches(c->schema, json_object_iter_key(it), name, c->trail)) continue;
        node = json_object_iter_value(it);
        if (!part_apply(c, node, name, index)) return false;
    }
    if (!node && !part_apply(c, keyword(c, "additionalProperties"), name, index)) return false;
    return c->evaluated[index] || part_apply(c, keyword(c, "unevaluatedProperties"), name, index);
}

static bool object_check(const struct check *c)
{
    size_t n = 0;
    bool ok = required_check(c, keyword(c, "required")) && dependencies_check(c, "dependencies") &&
              dependencies_check(c, "dependentRequired") && dependencies_check(c, "dependentSchemas");
    for (void *it = json_object_iter(c->value); ok && it; it = json_object_iter_next(c->value, it))
        ok = property_check(c, json_object_iter_key(it), n++);
    return ok && count_check(c, n, "minProperties", "maxProperties");
}

static bool choice_check(const struct check *c, const char *name, size_t matches_max)
{
    const json_t *choices = keyword(c, name);
    size_t matches = 0;
    for (size_t i = 0; i < json_array_size(choices); i++)
        matches += node_try(c, json_array_get(choices, i), c->value, c->evaluated);
    return !choices || (matches && matches <= matches_max) || violates(c, name);
}

static bool logic_check(const struct check *c)
{
    const json_t *all = keyword(c, "allOf"), *excluded = keyword(c, "not"), *condition = keyword(c, "if");
    for (size_t i = 0; i < json_array_size(all); i++)
        if (!same_apply(c, json_array_get(all, i))) return false;
    if (excluded && node_try(c, excluded, c->value, NULL)) return violates(c, "not");
    if (condition &&
        !same_apply(c, keyword(c, node_try(c, condition, c->value, c->evaluated) ? "then" : "else")))
        return false;
    return choice_check(c, "anyOf", SIZE_MAX) && choice_check(c, "oneOf", 1);
}

static bool keywords_check(const struct check *c)
{
    const json_t *target = jsonschema_target(c->schema, c->node), *type = keyword(c, "type");
    if (!same_apply(c, target) || !trail_spend(c->trail, json_array_size(type))) return false;
    if (target && c->schema->json->draft <= 7) return true;
    if (type && !type_matches(type, c->value)) return violates(c, "type");
    if (!integer_check(c, type)) return false;
    if (!set_check(c, "enum") || !set_check(c, "const") || !logic_check(c)) return false;
    if (json_is_object(c->value)) return object_check(c);
    if (json_is_array(c->value)) return array_check(c);
    return json_is_string(c->value) ? string_check(c) : !json_is_number(c->value) || number_check(c);
}

/* If the value is valid, its evaluated parts are added to `evaluated`, which may be NULL. */
static bool node_apply(const struct check *outer, const json_t *node, json_t *value, bool *evaluated)
{
    struct trail *t = outer->trail;
    size_t n = json_array_size(value) + json_object_size(value);
    if (!trail_spend(t, NODE_STEPS + n / 8)) return false;
    if (json_is_boolean(node)) return json_is_true(node) || trail_fail(t, "the schema allows no value here");
    bool few[16] = {0}, *own = n < NELEMS(few) ? few : xcalloc(n, sizeof *own);
    const struct check c = {outer->schema, t, node, value, own, outer->encoding, keywords_filter(node)};
    bool ok = trail_enter(t, "") && trail_leave(t, keywords_check(&c));
    for (size_t i = 0; ok && evaluated && i < n; i++) evaluated[i] |= c.evaluated[i];
    if (own != few) free(own);
    return ok;
}

bool jsonschema_encode(struct encoding *e, json_t *value)
{
    const struct check c = {.schema = e->schema, .trail = e->trail, .encoding = e};
    if (e->schema->json->flawed)
        return trail_fail(e->trail, "the schema is invalid, or refers to a document outside the registry");
    if (!node_apply(&c, e->schema->json->root, value, NULL)) return false;
    /* Otherwise a typed object that does not fit would pass as one long string. */
    if (encoding_is_typed(e) && json_is_string(value) && jsonschema_is_structured(e->schema, e->trail))
        return typed_refuse(e, value, "is text, which the schema does not describe");
    jsondoc_print(e->doc, value, 0, e->out);
    return true;
}
