/* Confluent judges a JSON Schema node by what it says about one kind of value. A node that says several
 * things, such as {"type": "string", "enum": ["a"]}, is the conjunction of these facets. */
#ifndef MOLDAU_SCHEMA_JSONSCHEMA_FACET_H
#define MOLDAU_SCHEMA_JSONSCHEMA_FACET_H

#include "schema/jsonschema.h"

enum facet_kind {
    FACET_TRUE,
    FACET_FALSE,
    FACET_NULL,
    FACET_BOOLEAN,
    FACET_NUMBER,
    FACET_STRING,
    FACET_ARRAY,
    FACET_OBJECT,
    FACET_ENUM,
    FACET_CONST,
    FACET_NOT,
    FACET_IF,
    FACET_ALL,
    FACET_ANY,
    FACET_ONE,
    FACET_REFERENCE
};

struct facet {
    enum facet_kind kind;
    bool integer;
    const struct schema *schema;
    json_t *node;
    const struct facet **parts; /* of allOf, anyOf and oneOf, without duplicates */
    size_t parts_n;
};

/* The type or keyword. */
const char *facet_name(const struct facet *f);
/* NULL if the node is. A node yields the same facet throughout a comparison. */
const struct facet *facet_of(struct compat *c, const struct schema *s, json_t *node);
/* Follows references, as far as they lead somewhere. */
const struct facet *facet_resolve(struct compat *c, const struct facet *f);

#endif
