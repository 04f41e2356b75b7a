/* A parsed Avro schema: a graph of types, each with the JSON that defined it. */
#ifndef MOLDAU_SCHEMA_AVRO_H
#define MOLDAU_SCHEMA_AVRO_H

#include "schema/schema_int.h"

enum avro_kind {
    AVRO_NULL,
    AVRO_BOOLEAN,
    AVRO_INT,
    AVRO_LONG,
    AVRO_FLOAT,
    AVRO_DOUBLE,
    AVRO_BYTES,
    AVRO_STRING,
    AVRO_ARRAY,
    AVRO_MAP,
    AVRO_UNION,
    AVRO_RECORD,
    AVRO_ENUM,
    AVRO_FIXED
};

/* A record's field, an enum's symbol or a union's branch. */
struct avro_member {
    const char *name;
    const struct avro_type *type;
    json_t *json;
};

struct avro_type {
    enum avro_kind kind;
    const char *name;           /* the full name, or that of the kind */
    const char *simple, *space; /* the parts of a full name */
    json_t *json;
    const struct avro_type *item; /* of an array or map */
    struct avro_member *members;
    size_t members_n, fixed_bytes;
    int precision, scale; /* of a decimal; otherwise 0 */
    bool complete;        /* its definition has been read to the end */
    bool imported;        /* a referenced schema defines it */
    bool exported;        /* it is a referenced schema */
};

static inline bool avro_is_named(const struct avro_type *type)
{
    return type->kind >= AVRO_RECORD;
}
static inline const struct avro_member *avro_member(const struct schema *s, const struct avro_type *type,
                                                    struct slice name)
{
    return lookup_get(&s->names, type, name);
}
/* The full name that a name has within a namespace. */
const char *avro_qualify(struct arena *a, const char *space, const char *name);
/* Whether the JSON value is of the right sort, without a look at its contents. */
bool avro_kind_fits(enum avro_kind kind, const json_t *v);

bool avro_is_time(const struct avro_type *type);
/* These write the value, and return true, if the view wants it as text. */
bool avro_show_time(struct decoding *d, const struct avro_type *type, int64_t n);
bool avro_show_uuid(struct decoding *d, const struct avro_type *type, struct slice bytes);
/* Reads a typed int or long, which may be a date or a time. */
bool avro_typed_integer(struct encoding *e, const struct avro_type *type, json_t *v, int64_t *out) MUST_USE;
/* Checks a typed string against the logical type of a string, bytes or fixed. It encodes the value, and sets
 * *written, only if the text is not the value's JSON encoding. */
bool avro_typed_text(struct encoding *e, const struct avro_type *type, json_t *v, bool *written) MUST_USE;

#endif
