/* The tables list each object's members in the order in which Confluent's registry stores and digests them.
 * Sets and maps are sorted, and empty members are left out. */
#define OPENSSL_SUPPRESS_DEPRECATED /* EVP needs milliseconds to start, and refuses MD5 in FIPS mode */
#include "registry/content.h"
#include "base/percent.h"

#include <openssl/md5.h>
#include <stdio.h>
#include <stdlib.h>

enum shape { TEXT, NUMBER, FLAG, TEXT_SET, TEXT_MAP, SET_MAP, OBJECT, OBJECT_LIST };
struct member {
    const char *name;
    enum shape shape;
    const struct member *members; /* of OBJECT and OBJECT_LIST */
    const char *otherwise;        /* the default, in JSON */
};

static const struct member reference_members[] = {
    {"name", .shape = TEXT}, {"subject", .shape = TEXT}, {"version", .shape = NUMBER}, {0}};
static const struct member metadata_members[] = {
    {"tags", .shape = SET_MAP}, {"properties", .shape = TEXT_MAP}, {"sensitive", .shape = TEXT_SET}, {0}};
static const struct member rule_members[] = {
    {"name", .shape = TEXT},
    {"doc", .shape = TEXT},
    {"kind", TEXT, .otherwise = "\"TRANSFORM\""},
    {"mode", TEXT, .otherwise = "\"WRITEREAD\""},
    {"type", .shape = TEXT},
    {"tags", .shape = TEXT_SET},
    {"params", .shape = TEXT_MAP},
    {"expr", .shape = TEXT},
    {"onSuccess", .shape = TEXT},
    {"onFailure", .shape = TEXT},
    {"disabled", FLAG, .otherwise = "false"},
    {0},
};
static const struct member rule_set_members[] = {
    {"migrationRules", OBJECT_LIST, .members = rule_members},
    {"domainRules", OBJECT_LIST, .members = rule_members},
    {"encodingRules", OBJECT_LIST, .members = rule_members},
    {"enableAt", .shape = TEXT},
    {"enableOnlyAt", .shape = TEXT}, /* its name in Confluent 8.2 */
    {0},
};
static const struct member content_members[] = {
    {"schemaType", TEXT, .otherwise = "\"AVRO\""},
    {"references", OBJECT_LIST, .members = reference_members},
    {"metadata", OBJECT, .members = metadata_members},
    {"ruleSet", OBJECT, .members = rule_set_members},
    {"schema", .shape = TEXT},
    {0},
};
static const struct member config_members[] = {
    {"alias", .shape = TEXT},
    {"aliasForDeks", .shape = TEXT},
    {"normalize", .shape = FLAG},
    {"validateFields", .shape = FLAG},
    {"validateNewSchemas", .shape = FLAG},
    {"validateRules", .shape = FLAG},
    {"compatibilityLevel", .shape = TEXT},
    {"compatibilityPolicy", .shape = TEXT},
    {"compatibilityGroup", .shape = TEXT},
    {"defaultMetadata", OBJECT, .members = metadata_members},
    {"overrideMetadata", OBJECT, .members = metadata_members},
    {"defaultRuleSet", OBJECT, .members = rule_set_members},
    {"overrideRuleSet", OBJECT, .members = rule_set_members},
    {0},
};

/* ---- reading; each function returns NULL for a value of the wrong shape ---- */

static json_t *read_value(json_t *v, enum shape shape, const struct member *members, const char **invalid);

static int name_cmp(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static json_t *read_set(const json_t *v)
{
    size_t n = json_array_size(v);
    if (!json_is_array(v)) return NULL;
    for (size_t i = 0; i < n; i++)
        if (!json_is_string(json_array_get(v, i))) return NULL;
    const char **names = xcalloc(n + 1, sizeof *names);
    for (size_t i = 0; i < n; i++) names[i] = json_string_value(json_array_get(v, i));
    qsort(names, n, sizeof *names, name_cmp);
    json_t *set = json_array();
    for (size_t i = 0; i < n; i++)
        if (i == 0 || name_cmp(names + i - 1, names + i)) json_array_append_new(set, json_string(names[i]));
    free(names);
    return set;
}

static json_t *read_map(json_t *v, enum shape values)
{
    if (!json_is_object(v)) return NULL;
    const char **names = xcalloc(json_object_size(v) + 1, sizeof *names);
    size_t n = 0;
    for (void *it = json_object_iter(v); it; it = json_object_iter_next(v, it))
        names[n++] = json_object_iter_key(it);
    qsort(names, n, sizeof *names, name_cmp);
    json_t *map = json_object();
    for (size_t i = 0; i < n; i++)
        json_object_set_new(map, names[i], read_value(json_object_get(v, names[i]), values, NULL, NULL));
    free(names);
    if (json_object_size(map) == n) return map;
    json_decref(map);
    return NULL;
}

static bool is_left_out(const json_t *v, enum shape shape)
{
    if (!v || json_is_null(v)) return true;
    if (json_is_string(v)) return json_string_length(v) == 0;
    if (json_is_array(v)) return json_array_size(v) == 0;
    return json_is_object(v) && shape != OBJECT && json_object_size(v) == 0;
}

static json_t *read_object(const json_t *from, const struct member *members, const char **invalid)
{
    json_t *object = json_object();
    for (const struct member *m = members; m->name; m++) {
        json_t *v = json_object_get(from, m->name);
        if (!is_left_out(v, m->shape)) {
            if (json_object_set_new(object, m->name, read_value(v, m->shape, m->members, invalid)) == 0)
                continue;
            *invalid = m->name;
        }
        if (m->otherwise)
            json_object_set_new(object, m->name, json_loads(m->otherwise, JSON_DECODE_ANY, NULL));
    }
    return object;
}

static json_t *read_list(const json_t *v, const struct member *members, const char **invalid)
{
    if (!json_is_array(v)) return NULL;
    json_t *list = json_array();
    for (size_t i = 0; i < json_array_size(v); i++)
        json_array_append_new(list, read_object(json_array_get(v, i), members, invalid));
    return list;
}

/* Like Jackson, this converts between "1" and 1, and between "true" and true. */
static json_t *read_scalar(json_t *v, enum shape shape)
{
    if (shape == TEXT) {
        if (json_is_integer(v)) return json_sprintf("%lld", (long long)json_integer_value(v));
        if (json_is_boolean(v)) return json_string(json_is_true(v) ? "true" : "false");
        return json_is_string(v) ? json_incref(v) : NULL;
    }
    v = json_is_string(v) ? json_loads(json_string_value(v), JSON_DECODE_ANY, NULL) : json_incref(v);
    if (shape == NUMBER ? json_is_integer(v) : json_is_boolean(v)) return v;
    json_decref(v);
    return NULL;
}

static json_t *read_value(json_t *v, enum shape shape, const struct member *members, const char **invalid)
{
    switch (shape) {
    case TEXT_SET:
        return read_set(v);
    case TEXT_MAP:
        return read_map(v, TEXT);
    case SET_MAP:
        return read_map(v, TEXT_SET);
    case OBJECT:
        return json_is_object(v) ? read_object(v, members, invalid) : NULL;
    case OBJECT_LIST:
        return read_list(v, members, invalid);
    default:
        return read_scalar(v, shape);
    }
}

json_t *content_new(const json_t *from, const char **invalid)
{
    return read_object(from, content_members, invalid);
}

json_t *content_config_new(const json_t *from, const char **invalid)
{
    return read_object(from, config_members, invalid);
}

struct slice content_text(const json_t *content)
{
    const json_t *text = json_object_get(content, "schema");
    return slice_of(json_string_value(text), json_string_length(text));
}

const char *content_property(const json_t *content, const char *name)
{
    return member_text(json_object_get(json_object_get(content, "metadata"), "properties"), name);
}

/* ---- rule sets ---- */

static bool is_one_of(const char *text, const char *const *words)
{
    while (*words && strcmp(text, *words) != 0) words++;
    return *words != NULL;
}
#define IS_ONE_OF(text, ...) is_one_of(text, (const char *const[]){__VA_ARGS__, NULL})

static const char *rule_problem(const json_t *rule, bool migration, json_t *names)
{
    const char *name = member_text(rule, "name"), *mode = member_text(rule, "mode");
    if (!name || !member_text(rule, "type")) return "every rule needs a name and a type";
    if (json_object_get(names, name)) return "two rules have the same name";
    json_object_set_new(names, name, json_true());
    if (!IS_ONE_OF(member_text(rule, "kind"), "TRANSFORM", "CONDITION"))
        return "a rule's kind must be TRANSFORM or CONDITION";
    if (migration && !IS_ONE_OF(mode, "UPGRADE", "DOWNGRADE", "UPDOWN"))
        return "a migration rule's mode must be UPGRADE, DOWNGRADE or UPDOWN";
    if (!migration && !IS_ONE_OF(mode, "WRITE", "READ", "WRITEREAD"))
        return "a domain or encoding rule's mode must be WRITE, READ or WRITEREAD";
    return NULL;
}

const char *content_rules_problem(const json_t *rule_set)
{
    const char *problem = NULL, *where = member_text(rule_set, "enableAt");
    if (where && !IS_ONE_OF(where, "ALL", "CLIENT", "GATEWAY", "SERVER", "NONE"))
        return "enableAt must be ALL, CLIENT, GATEWAY, SERVER or NONE";
    json_t *names = json_object();
    for (const struct member *m = rule_set_members; m->members; m++) {
        const json_t *rules = json_object_get(rule_set, m->name);
        for (size_t i = 0; !problem && i < json_array_size(rules); i++)
            problem = rule_problem(json_array_get(rules, i), m == rule_set_members, names);
    }
    json_decref(names);
    return problem;
}

/* ---- merging ---- */

/* Concatenates two lists. A rule in over replaces the rule of the same name in under. */
static json_t *merge_lists(const json_t *under, json_t *over)
{
    json_t *list = json_array(), *names = json_object();
    for (size_t i = 0; i < json_array_size(over); i++)
        json_object_set_new(names, member_text(json_array_get(over, i), "name"), json_true());
    for (size_t i = 0; i < json_array_size(under); i++) {
        json_t *item = json_array_get(under, i);
        if (!json_object_get(names, member_text(item, "name"))) json_array_append(list, item);
    }
    json_array_extend(list, over);
    json_decref(names);
    return list;
}

json_t *content_merge(json_t *under, json_t *over)
{
    if (!under || !over) return json_incref(under ? under : over);
    json_t *merged = json_copy(under), *v;
    const char *name;
    json_object_foreach(over, name, v)
    {
        json_t *old = json_object_get(under, name),
               *both = json_is_array(v) ? merge_lists(old, v) : json_copy(v);
        if (json_is_object(old)) json_object_update_missing(both, old);
        json_object_set_new(merged, name, both);
    }
    return merged;
}

/* ---- GUIDs ---- */

/* Digests all values, and the keys of maps. members is NULL unless v is an OBJECT or an OBJECT_LIST. */
static void digest(MD5_CTX *md, json_t *v, const struct member *members)
{
    const char *key;
    json_t *item;
    if (json_is_string(v)) MD5_Update(md, json_string_value(v), json_string_length(v));
    else if (json_is_true(v)) MD5_Update(md, "\1", 1);
    else if (json_is_integer(v)) {
        uint8_t number[4];
        store_be32(number, (uint32_t)json_integer_value(v));
        MD5_Update(md, number, sizeof number);
    } else if (json_is_array(v)) {
        for (size_t i = 0; i < json_array_size(v); i++) digest(md, json_array_get(v, i), members);
    } else if (members) {
        for (const struct member *m = members; m->name; m++)
            digest(md, json_object_get(v, m->name), m->members);
    } else {
        json_object_foreach(v, key, item)
        {
            MD5_Update(md, key, strlen(key));
            digest(md, item, NULL);
        }
    }
}

struct uuid content_guid(const json_t *content)
{
    MD5_CTX md;
    struct uuid guid;
    MD5_Init(&md);
    digest(&md, json_object_get(content, "schema"), NULL);
    for (const struct member *m = content_members; m->name; m++) {
        json_t *v = json_object_get(content, m->name);
        if (v && m->shape == OBJECT) MD5_Update(&md, "\1", 1);
        if (v && m->members) digest(&md, v, m->members);
    }
    MD5_Final(guid.b, &md);
    return guid;
}

bool content_guid_parse(const char *text, struct uuid *out)
{
    for (size_t i = 0; i < sizeof out->b; i++, text += 2) {
        text += *text == '-';
        int high = hex_digit((uint8_t)text[0]), low = high < 0 ? -1 : hex_digit((uint8_t)text[1]);
        if (low < 0) return false;
        out->b[i] = (uint8_t)(high << 4 | low);
    }
    return !*text;
}
