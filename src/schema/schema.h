/* Avro, Protobuf and JSON schemas, treated as Confluent's registry and serializers treat them
 * (docs/SCHEMAS.md). A parsed schema is immutable, and several threads may read it. Results and reasons are
 * appended to their buffers; a call that fails leaves its result buffer as it was. */
#ifndef MOLDAU_SCHEMA_H
#define MOLDAU_SCHEMA_H

#include "base/err.h"
#include "base/strbuf.h"

#define SCHEMA_TEXT_BYTES_MAX ((size_t)8 << 20) /* a schema and its references together */
#define SCHEMA_DEPTH_MAX 256                    /* nesting, in schemas and in records */

enum schema_type { SCHEMA_AVRO, SCHEMA_PROTOBUF, SCHEMA_JSON };
/* "AVRO", "PROTOBUF" or "JSON". */
const char *schema_type_name(enum schema_type type);
/* The reverse, in either case. */
bool schema_type_parse(const char *name, enum schema_type *out) MUST_USE;

/* A referenced schema. The name is an Avro type's, the path of an import, or the URL of a $ref. */
struct schema_source {
    const char *name;
    struct slice text;
};

struct schema;
/* refs has all referenced schemas, transitively, dependencies first. Protobuf text may also be a
 * FileDescriptorProto in base64. Returns ERR_FORMAT for an invalid schema. */
int schema_new(enum schema_type type, struct slice text, const struct schema_source *refs, size_t refs_n,
               struct schema **out, struct strbuf *why) MUST_USE;
/* The same for a schema that a registry already holds. It tolerates the flaws that other registries let in,
 * such as an Avro default of the wrong type. */
int schema_new_stored(enum schema_type type, struct slice text, const struct schema_source *refs,
                      size_t refs_n, struct schema **out, struct strbuf *why) MUST_USE;
/* Makes schema_decode print Protobuf's field names as declared, not in camel case. Call it before sharing. */
void schema_keep_field_names(struct schema *s);
/* NULL is allowed. */
void schema_free(struct schema *s);
enum schema_type schema_type_of(const struct schema *s);
/* The name that RecordNameStrategy uses: the record's, the first message's, or the title. May be NULL. */
const char *schema_name(const struct schema *s);

enum schema_form {
    SCHEMA_CANONICAL,  /* as Confluent's registry stores it */
    SCHEMA_NORMALIZED, /* ?normalize=true */
    SCHEMA_SERIALIZED, /* ?format=serialized: a descriptor in base64 for Protobuf, otherwise canonical */
};
void schema_print(const struct schema *s, enum schema_form form, struct strbuf *out);
/* A text that identifies the schema where schema_print's does not. Avro schemas are equal if these texts
 * are. For Protobuf, it is what Confluent's registry stores in this form, even where that changes the
 * schema's meaning. */
void schema_print_identity(const struct schema *s, enum schema_form form, struct strbuf *out);

/* Whether reader is backward compatible with writer. Each reason is one line, ended by a newline. */
bool schema_can_read(const struct schema *reader, const struct schema *writer, struct strbuf *reasons);

enum schema_spelling {
    SCHEMA_AS_STORED, /* Avro's dates and times are numbers, and a fixed UUID is bytes */
    SCHEMA_AS_SHOWN,  /* they are text, as SCHEMA_INPUT_TYPED reads it */
    /* For comparisons in Avro and Protobuf. Every integer is a JSON number. A value that is shown as a
     * string, but is not text, has a tag before that string's content: SCHEMA_TAG, a schema_tag, the number
     * that is stored if that has a meaning, and a blank. No other string is written with that escape. */
    SCHEMA_AS_TYPED,
};
#define SCHEMA_TAG "\\/"
enum schema_tag {
    SCHEMA_TAG_TIME = '@',
    SCHEMA_TAG_DURATION = '+',
    SCHEMA_TAG_CONSTANT = '#',
    SCHEMA_TAG_NOT_FINITE = '!',
};

/* Makes a decoded record fit for people, where the format's own JSON is not. */
struct schema_view {
    /* A field that has this name in the schema, under any of its names, becomes `hidden`. May be NULL. */
    bool (*hides)(const void *arg, const char *name);
    const void *arg;
    const char *hidden; /* JSON */
    struct strbuf *message; /* gets the name of a Protobuf message other than the first; may be NULL */
    enum schema_spelling spelling;
    bool *varies; /* is set if another spelling may give another text; may be NULL */
};

/* payload is what follows the magic byte and the schema ID; for Protobuf it begins with the message indexes,
 * or with the message's name as Apicurio writes it. The JSON is UTF-8 on one line. Both return ERR_FORMAT for
 * data that does not fit the schema. With a view, Avro's decimals are numbers instead of bytes. */
int schema_decode(const struct schema *s, const struct schema_view *view, struct slice payload,
                  struct strbuf *json, struct strbuf *why) MUST_USE;
/* message names a Protobuf message; NULL means the first. */
int schema_encode(const struct schema *s, const char *message, struct slice json, struct strbuf *payload,
                  struct strbuf *why) MUST_USE;

enum schema_input {
    SCHEMA_INPUT_STANDARD, /* the format's own JSON encoding, as schema_encode reads it */
    SCHEMA_INPUT_TYPED,    /* JSON from a person: text is read as the value that it spells, or refused */
    SCHEMA_INPUT_CELLS,    /* the same, but made from CSV, so its numbers were text, too */
};
int schema_encode_input(const struct schema *s, const char *message, enum schema_input input,
                        struct slice json, struct strbuf *payload, struct strbuf *why) MUST_USE;

enum {
    SCHEMA_TAKES_TEXT = 1,
    SCHEMA_TAKES_NULL = 2,
    SCHEMA_TAKES_OTHER = 4,
    SCHEMA_TAKES_BASE64 = 8, /* these two say how its text stands for bytes */
    SCHEMA_TAKES_LATIN1 = 16,
    SCHEMA_TAKES_TIME = 32,          /* a number stands for a date or a time */
    SCHEMA_TAKES_NUMERAL = 64,       /* its text stands for a number */
    SCHEMA_TAKES_NULL_AS_ZERO = 128, /* null is read back as 0, false or the first constant */
    SCHEMA_TAKES_SYMBOL = 256,       /* its text is a constant, or has a fixed form */
};
/* The JSON values that a field of the outermost record takes; 0 if the schema does not say. message is as for
 * schema_encode. */
unsigned schema_field_takes(const struct schema *s, const char *message, const char *name);
/* Adds the full names of a Protobuf schema's outermost messages, each ended by a newline. Returns their
 * number, which is 0 for another format. */
int schema_list_messages(const struct schema *s, struct strbuf *out);

#endif
