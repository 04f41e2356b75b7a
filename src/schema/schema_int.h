/* What a format implements. Functions that return false have reported the reason to the trail. */
#ifndef MOLDAU_SCHEMA_INT_H
#define MOLDAU_SCHEMA_INT_H

#include "schema/compat.h"
#include "schema/jsondoc.h"
#include "schema/octets.h"

#define SCHEMA_NAME_BYTES_MAX 1024

struct schema {
    enum schema_type type;
    bool stored; /* flaws are tolerated */
    bool keep_field_names;
    const char *name;
    struct lookup names; /* its arena holds the whole schema */
    struct jsondoc doc;
    union {
        const struct avro_type *avro;
        struct proto_node *proto;
        struct jsonschema *json;
    };
};

/* A record that is being encoded. */
struct encoding {
    const struct schema *schema;
    const struct jsondoc *doc;
    const char *message;
    struct trail *trail;
    struct strbuf *out;
    enum schema_input input;
    bool in_default; /* the value comes from the schema, not from doc */
};
static inline bool encoding_is_typed(const struct encoding *e)
{
    return e->input != SCHEMA_INPUT_STANDARD;
}

/* A record that is being decoded. */
struct decoding {
    const struct schema *schema;
    struct slice in;
    struct trail *trail;
    struct strbuf *out;
    const struct schema_view *view; /* may be NULL */
};
static inline bool decoding_hides(const struct decoding *d, const char *name)
{
    return d->view && d->view->hides && d->view->hides(d->view->arg, name);
}
/* Replaces what has been written since `start`. */
static inline void decoding_hide(struct decoding *d, size_t start)
{
    octets_truncate(d->out, start);
    strbuf_add_cstr(d->out, d->view->hidden);
}
/* Returns the spelling for a value that has several. */
enum schema_spelling decoding_spelling(const struct decoding *d);
/* Tags the value that was written from `start` on, if it is a string and the spelling is SCHEMA_AS_TYPED.
 * stored may be NULL. */
void decoding_tag(struct decoding *d, size_t start, enum schema_tag tag, const int64_t *stored);
void decoding_add_real(struct decoding *d, uint64_t bits, bool single);

typedef bool schema_parse_cb(struct schema *s, struct slice text, const struct schema_source *refs,
                             size_t refs_n, struct trail *t);
typedef void schema_print_cb(const struct schema *s, enum schema_form form, bool identity,
                             struct strbuf *out);
typedef void schema_compare_cb(struct compat *c);
typedef bool schema_decode_cb(struct decoding *d);
typedef bool schema_encode_cb(struct encoding *e, json_t *value);
typedef unsigned schema_field_takes_cb(const struct schema *s, const char *message, const char *name);

schema_parse_cb avro_parse, proto_load, jsonschema_parse;
schema_print_cb avro_print, proto_print, jsonschema_print;
schema_compare_cb avro_compare, proto_compare, jsonschema_compare;
schema_decode_cb avro_decode, proto_decode, jsonschema_decode;
schema_encode_cb avro_encode, proto_encode, jsonschema_encode;
schema_field_takes_cb avro_field_takes, proto_field_takes, jsonschema_field_takes;
void jsonschema_fini(struct jsonschema *j);

/* Whether a list of words, separated by spaces, has this one. */
bool schema_listed(const char *list, const char *word);
/* Whether the text is an identifier, or with dots, several that are separated by dots. */
bool schema_is_identifier(struct slice text, bool dots);

#endif
