/* Reads one record from JSON, as record_view_print writes it or as people write it by hand. */
#ifndef MOLDAU_RECORD_LINE_H
#define MOLDAU_RECORD_LINE_H

#include "records/outbox.h"
#include "records/record_view.h"

/* The topic's schema for keys or for values. It encodes text that names neither a schema nor a format. */
struct record_line_schema {
    const char *subject; /* NULL: there is none */
    enum record_view_format wanted; /* with VIEW_TEXT, such text is written as it is */
    const char *message;            /* of Protobuf, unless a record names another; NULL: the first */
    /* The rest starts zeroed. */
    bool looked_up;
    int rc;
    int32_t id;
    int64_t encoded, bare; /* how many were written with it, and with no schema at all */
};

/* What the schemas made of the first records, so that a second pass over the same ones need not encode them.
 */
struct record_line_kept {
    size_t bytes_max;
    bool replaying; /* set it for the second pass */
    struct strbuf results;
    size_t at;
};

struct record_line_rules {
    struct remote *registry; /* may be NULL */
    const char
        *topic; /* whose readers decode the records; with NULL, bytes are not compared with their text */
    bool keep_partitions, keep_timestamps;
    bool cells; /* the JSON is made from the rows of a CSV file */
    struct record_line_schema key, value;
    struct record_line_kept kept; /* its owner frees the results */
    /* Whether a record may name this schema: by its ID or, if that is negative, its subject. May be NULL. */
    bool (*may_use)(void *arg, const char *subject, int32_t id);
    void *arg;
};

/* Whether the topic has the schema. If not, its rc is ERR_NOENT or the lookup's failure. */
bool record_line_has_schema(const struct record_line_rules *rules, struct record_line_schema *s);
/* Whether valid JSON is an object with a value, and with no field that a record cannot have. */
bool record_line_is_record(struct slice json);

enum record_line_kind {
    RECORD_LINE_RECORD, /* valid JSON that should be a record */
    RECORD_LINE_JSON,   /* valid JSON that is the value */
    RECORD_LINE_TEXT,   /* any bytes that are the value */
};
int record_line_read(struct record_line_rules *rules, enum record_line_kind kind, struct slice text,
                     struct arena *a, struct producer_record *out, struct strbuf *why) MUST_USE;

#endif
