/* Protobuf's wire format, without a schema. */
#ifndef MOLDAU_SCHEMA_PROTO_WIRE_H
#define MOLDAU_SCHEMA_PROTO_WIRE_H

#include "schema/trail.h"

#define PROTO_NUMBER_MAX 536870911

enum proto_wire { PW_VARINT, PW_FIXED64, PW_BYTES, PW_GROUP, PW_GROUP_END, PW_FIXED32 };

struct proto_item {
    int32_t number;
    enum proto_wire wire;
    const uint8_t *at; /* where the value begins, which also orders items */
    uint64_t value;    /* of bytes and groups, their length */
};
struct proto_items {
    struct proto_item *v;
    size_t n, cap;
};

/* Splits a message and sorts its items by number, stably. The caller frees out->v, also after a failure. */
bool proto_split(struct slice bytes, struct proto_items *out, struct trail *t);
/* A view of the items with this number. */
struct proto_items proto_items_of(const struct proto_items *all, int32_t number);
/* A varint or a fixed number. */
bool proto_take_number(struct slice *in, enum proto_wire wire, uint64_t *out);
static inline struct slice proto_item_bytes(const struct proto_item *item)
{
    return slice_of(item->at, item->value);
}

void proto_add_tag(struct strbuf *out, int32_t number, enum proto_wire wire);
void proto_add_int(struct strbuf *out, int32_t number, int64_t value);
void proto_add_bytes(struct strbuf *out, int32_t number, struct slice bytes);
/* Begins an item whose length proto_close inserts. */
size_t proto_open(struct strbuf *out, int32_t number);
void proto_close(struct strbuf *out, size_t start);

#endif
