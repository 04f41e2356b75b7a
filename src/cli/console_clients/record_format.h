/* Records as text, the way Kafka's DefaultMessageFormatter prints them. */
#ifndef MOLDAU_RECORD_FORMAT_H
#define MOLDAU_RECORD_FORMAT_H

#include "connections/serde.h"

enum record_type {
    TYPE_TEXT,
    TYPE_SHORT,
    TYPE_INTEGER,
    TYPE_LONG,
    TYPE_FLOAT,
    TYPE_DOUBLE,
    TYPE_UUID,
    TYPE_BOOLEAN,
    TYPE_VOID,
    TYPE_SCHEMA,
    TYPE_SCHEMA_OR_TEXT
};
struct record_format {
    bool timestamp, key, offset, delivery, epoch, partition, headers, value;
    const char *separator, *line_separator, *headers_separator, *null_text;
    enum record_type key_type, value_type, headers_type;
    struct remote *registry;
    const char *id_separator; /* NULL: schema IDs are not printed */
};
/* Texts are borrowed from p. registry may be NULL. ERR_INVALID_CONFIG with a sentence in why for a
 * deserializer that is not known.
 */
int record_format_init(struct record_format *f, const struct properties *p, struct remote *registry,
                       struct strbuf *why) MUST_USE;
/* Adds a line. The attempt is shown as the delivery count, unless it is 0. ERR_FORMAT with a sentence in why
 * if the bytes do not fit the deserializer, or an error of remote.h. */
int record_format_add(const struct record_format *f, const struct moldau_record *m, struct strbuf *out,
                      struct strbuf *why) MUST_USE;

#endif
