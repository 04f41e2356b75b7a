/* A record as a person may see it: decoded and masked. Searches and downloads use nothing else, so neither
 * can reveal a masked field. Each part is decoded when it is first needed. */
#ifndef MOLDAU_RECORD_VIEW_H
#define MOLDAU_RECORD_VIEW_H

#include "kp/batch.h"
#include "records/mask.h"
#include "schema/schema.h"

struct remote;

/* Larger keys and values are shown as text or in hex. */
#define VIEW_DECODE_BYTES_MAX (8 << 20)

enum record_view_format {
    VIEW_AUTO,
    VIEW_JSON,
    VIEW_AVRO,
    VIEW_PROTOBUF,
    VIEW_MSGPACK,
    VIEW_INTEGER,
    VIEW_FLOAT,
    VIEW_TEXT,
    VIEW_HEX,
};
#define VIEW_FORMAT_NAMES "auto, json, avro, protobuf, msgpack, integer, float, text, hex"
bool record_view_format_parse(const char *name, enum record_view_format *out);

enum record_view_which { VIEW_KEY, VIEW_VALUE, VIEW_HEADER, VIEW_PARTS };
struct record_view_part {
    enum record_view_format wanted; /* set by the caller */
    enum record_view_format
        format;         /* VIEW_TEXT also stands for plain JSON, which is recognized when it is printed */
    struct slice bytes; /* null if masked */
    struct slice text;  /* null if the part is null; empty for VIEW_HEX unless that is wanted */
    size_t size;
    int32_t schema_id;     /* -1: none */
    struct strbuf problem; /* why it was not decoded */
    bool registry_failed;  /* so another attempt may decode it */
    bool may_have_schema;  /* it is shown as a number, but begins like a schema's ID */
    struct strbuf message; /* its Protobuf message; empty for the schema's first */
    enum schema_spelling spelling;
    bool varies;   /* another spelling may give another text */
    bool is_typed; /* an Avro or Protobuf schema has decoded it */
    bool ready;
    struct strbuf decoded, masked;
};

/* Zero it, then set the registry, the spelling and the wanted formats. */
struct record_view {
    struct remote *registry;       /* may be NULL */
    enum schema_spelling spelling; /* of record_view_print */
    struct record_view_part parts[VIEW_PARTS];
    const char *topic;
    int32_t partition;
    const struct record *record;
    const struct mask *mask; /* may be NULL */
    bool masked;             /* the mask applies to one of the parts that were decoded so far */
};
void record_view_fini(struct record_view *v);
void record_view_set(struct record_view *v, const char *topic, int32_t partition, const struct record *r,
                     const struct mask *mask);
/* The key or the value. It is valid until another spelling is asked for. */
const struct record_view_part *record_view_part(struct record_view *v, enum record_view_which which,
                                                enum schema_spelling spelling);
/* Valid until the next header is decoded. */
const struct record_view_part *record_view_header(struct record_view *v, struct slice name,
                                                  struct slice value);
/* The name as it may be shown. */
struct slice record_view_header_name(struct record_view *v, struct slice name);
/* The value of the first header of this name; null if there is none. */
struct slice record_view_header_bytes(const struct record *r, const char *name);
/* Adds the JSON string, or null, that a download has for this part. */
void record_view_print_text(const struct record_view_part *p, size_t bytes_max, struct strbuf *out);

/* One JSON object, as docs/RECORDS.md describes it. The key, the value and the headers are each cut after
 * about bytes_max. */
void record_view_print(struct record_view *v, size_t bytes_max, struct strbuf *out);

#endif
