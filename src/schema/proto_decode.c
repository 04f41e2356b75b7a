/* From Protobuf's wire format to its JSON mapping. Fields come in the order of their numbers. Those without
 * presence are printed even when they are absent, and unknown fields are skipped. */
#include "schema/proto.h"

#include <stdlib.h>

static const struct proto_item absent;

static void scalar_print(struct decoding *d, const struct proto_node *field, uint64_t v, bool quoted)
{
    const struct proto_type_info *type = &proto_types[field->type];
    const char *quote = quoted || (type->bits == 64 && decoding_spelling(d) != SCHEMA_AS_TYPED) ? "\"" : "";
    size_t start = d->out->n;
    if (type->bits == 32) v = (uint32_t)v;
    int64_t n = type->family == PT_SINT64 ? octets_unzigzag(v) : type->bits == 32 ? (int32_t)v : (int64_t)v;
    const struct proto_node *constant = field->target ? proto_by_number(field->target, (int32_t)n) : NULL;
    if (constant && field->target->known == PK_NULL) strbuf_add_cstr(d->out, "null");
    else if (constant) {
        jsondoc_add_string(d->out, slice_cstr(constant->name));
        decoding_tag(d, start, SCHEMA_TAG_CONSTANT, &n);
    } else if (field->type != PT_BOOL && !type->bits) decoding_add_real(d, v, field->type == PT_FLOAT);
    else {
        strbuf_add_cstr(d->out, quote);
        if (field->type == PT_BOOL) strbuf_add_cstr(d->out, v ? "true" : "false");
        else if (type->is_signed) strbuf_add_i64(d->out, n);
        else strbuf_printf(d->out, "%llu", (unsigned long long)v);
        strbuf_add_cstr(d->out, quote);
    }
}

static bool item_decode(struct decoding *d, const struct proto_node *field, const struct proto_item *item,
                        bool key)
{
    if (proto_is_message(field)) return proto_decode_message(d, field->target, proto_item_bytes(item));
    if (field->type == PT_STRING) jsondoc_add_string(d->out, proto_item_bytes(item));
    else if (field->type == PT_BYTES) strbuf_add_base64(d->out, proto_item_bytes(item));
    else scalar_print(d, field, item->value, key);
    return true;
}

static bool wire_fits(const struct proto_node *field, enum proto_wire wire)
{
    if (proto_is_message(field)) return wire == PW_BYTES || wire == PW_GROUP;
    return wire == proto_types[field->type].wire || (wire == PW_BYTES && field->label == PL_REPEATED);
}

/* Drops unknown items, and those of a oneof that a later field of it replaces. */
static void items_filter(const struct proto_node *message, struct proto_items *items)
{
    struct choice {
        int32_t number;
        uintptr_t at, others_at; /* the last items of this number and of any other */
    } *choices = xcalloc(message->oneofs_n + 1, sizeof *choices);
    for (int pass = 0; pass < (message->oneofs_n ? 2 : 1); pass++) {
        size_t kept = 0;
        for (size_t i = 0; i < items->n; i++) {
            const struct proto_item *item = &items->v[i];
            const struct proto_node *field = proto_by_number(message, item->number);
            if (!field || !wire_fits(field, item->wire)) continue;
            if (field->parent->kind == PROTO_ONEOF) {
                struct choice *c = &choices[field->parent->number];
                uintptr_t at = (uintptr_t)item->at;
                if (pass && at <= c->others_at) continue;
                if (c->number != item->number) c->others_at = max_size(c->others_at, min_size(at, c->at));
                if (at > c->at) *c = (struct choice){item->number, at, c->others_at};
            }
            items->v[kept++] = *item;
        }
        items->n = kept;
    }
    free(choices);
}

/* The caller frees items->v, also after a failure. */
static bool message_split(struct decoding *d, const struct proto_node *message, struct slice bytes,
                          struct proto_items *items)
{
    if (!proto_split(bytes, items, d->trail) ||
        !trail_spend(d->trail, (message->fields_n + message->oneofs_n) / 4))
        return false;
    items_filter(message, items);
    return true;
}

static const struct proto_item *item_last(const struct proto_items *all, int32_t number)
{
    struct proto_items items = proto_items_of(all, number);
    return items.n ? &items.v[items.n - 1] : &absent;
}

static bool entry_decode(struct decoding *d, const struct proto_node *entry, struct slice bytes)
{
    struct proto_items items;
    bool ok = message_split(d, entry, bytes, &items) &&
              item_decode(d, entry->fields[0], item_last(&items, 1), true);
    strbuf_add_char(d->out, ':');
    ok = ok && item_decode(d, entry->fields[1], item_last(&items, 2), false);
    free(items.v);
    return ok;
}

static bool packed_decode(struct decoding *d, const struct proto_node *field, struct slice bytes)
{
    for (uint64_t v; bytes.n;) {
        if (!trail_spend(d->trail, 1) || !proto_take_number(&bytes, proto_types[field->type].wire, &v))
            return trail_fail(d->trail, "the packed numbers are truncated");
        jsondoc_separate(d->out);
        scalar_print(d, field, v, false);
    }
    return true;
}

static bool element_decode(struct decoding *d, const struct proto_node *field, const struct proto_item *item)
{
    if (item->wire == PW_BYTES && proto_is_packable(field))
        return packed_decode(d, field, proto_item_bytes(item));
    jsondoc_separate(d->out);
    return proto_is_map(field) ? entry_decode(d, field->target, proto_item_bytes(item))
                               : item_decode(d, field, item, false);
}

static bool repeated_decode(struct decoding *d, const struct proto_node *field, struct proto_items items)
{
    strbuf_add_char(d->out, proto_is_map(field) ? '{' : '[');
    for (size_t i = 0; i < items.n; i++)
        if (!trail_enter_index(d->trail, i) || !trail_leave(d->trail, element_decode(d, field, &items.v[i])))
            return false;
    strbuf_add_char(d->out, proto_is_map(field) ? '}' : ']');
    return true;
}

/* Several occurrences of a single message are parts of it. */
static bool parts_decode(struct decoding *d, const struct proto_node *message, struct proto_items items)
{
    struct strbuf whole = {0};
    for (size_t i = 0; i < items.n; i++) strbuf_add_slice(&whole, proto_item_bytes(&items.v[i]));
    bool ok = trail_spend_bytes(d->trail, whole.n) && proto_decode_message(d, message, strbuf_slice(&whole));
    strbuf_fini(&whole);
    return ok;
}

static bool field_decode(struct decoding *d, const struct proto_node *field, struct proto_items items)
{
    if (!trail_enter(d->trail, field->name)) return false;
    if (field->label == PL_REPEATED) return trail_leave(d->trail, repeated_decode(d, field, items));
    if (items.n > 1 && proto_is_message(field))
        return trail_leave(d->trail, parts_decode(d, field->target, items));
    return trail_leave(d->trail, item_decode(d, field, item_last(&items, field->number), false));
}

static bool fields_decode(struct decoding *d, const struct proto_node *message, const struct proto_items *all)
{
    strbuf_add_char(d->out, '{');
    for (size_t i = 0; i < message->fields_n; i++) {
        const struct proto_node *field = message->fields[i];
        if (i && field->number == message->fields[i - 1]->number) continue; /* a tolerated flaw */
        struct proto_items items = proto_items_of(all, field->number);
        if (!items.n && field->label == PL_REQUIRED)
            return trail_fail(d->trail, "the required field \"%s\" is missing", field->name);
        if (!items.n && proto_has_presence(field)) continue;
        jsondoc_add_key(d->out, d->schema->keep_field_names && field->parent->kind != PROTO_EXTEND
                                    ? field->name
                                    : field->json_name);
        size_t start = d->out->n;
        if (!field_decode(d, field, items)) return false;
        if (decoding_hides(d, field->name) || decoding_hides(d, field->json_name)) decoding_hide(d, start);
    }
    strbuf_add_char(d->out, '}');
    return true;
}

static void mask_print(struct decoding *d, const struct proto_items *paths)
{
    struct strbuf text = {0};
    for (size_t i = 0; i < paths->n; i++) {
        if (i) strbuf_add_char(&text, ',');
        proto_add_camel(&text, proto_item_bytes(&paths->v[i]));
    }
    jsondoc_add_string(d->out, strbuf_slice(&text));
    strbuf_fini(&text);
}

/* If the schema lacks the type, the value is shown in base64. */
static bool any_decode(struct decoding *d, struct slice url, struct slice bytes)
{
    const struct proto_node *type = proto_message(d->schema, url);
    bool wrapped = !type || type->known;
    strbuf_add_cstr(d->out, "{\"@type\":");
    jsondoc_add_string(d->out, url);
    if (wrapped) jsondoc_add_key(d->out, "value");
    size_t start = d->out->n;
    if (!type) strbuf_add_base64(d->out, bytes);
    else if (!trail_enter(d->trail, "") || !trail_leave(d->trail, proto_decode_message(d, type, bytes)))
        return false;
    if (!wrapped) { /* the message's fields join the object that is open */
        d->out->s[start] = ',';
        octets_truncate(d->out, d->out->n == start + 2 ? start : d->out->n - 1);
    }
    strbuf_add_char(d->out, '}');
    return true;
}

static bool known_decode(struct decoding *d, const struct proto_node *message,
                         const struct proto_items *items)
{
    const struct proto_item *first = item_last(items, 1), *second = item_last(items, 2);
    size_t start = d->out->n;
    switch (message->known) {
    case PK_WRAPPER:
    case PK_VALUE:
        return field_decode(d, proto_by_number(message, items->n ? items->v->number : 1), *items);
    case PK_MASK:
        mask_print(d, items);
        return true;
    case PK_ANY:
        if (items->n) return any_decode(d, proto_item_bytes(first), proto_item_bytes(second));
        strbuf_add_cstr(d->out, "{}");
        return true;
    default: /* a time that is out of range is shown as its fields */
        if (!proto_time_print(message->known, (int64_t)first->value, (int32_t)second->value, d->out))
            return fields_decode(d, message, items);
        decoding_tag(d, start, message->known == PK_TIMESTAMP ? SCHEMA_TAG_TIME : SCHEMA_TAG_DURATION, NULL);
        return true;
    }
}

bool proto_decode_message(struct decoding *d, const struct proto_node *message, struct slice bytes)
{
    struct proto_items items;
    bool ok = message_split(d, message, bytes, &items) &&
              (message->known ? known_decode : fields_decode)(d, message, &items);
    free(items.v);
    return ok;
}

/* The payload begins with a count and that many indexes of nested messages. A count of 0 stands for [0]. */
static const struct proto_node *message_by_indexes(const struct proto_node *n, struct slice *in)
{
    int64_t count;
    if (!octets_zigzag(in, &count) || count < 0) n = NULL;
    for (int64_t i = 0; n && i < max_i64(count, 1); i++) {
        int64_t index = 0;
        n = !count || (octets_zigzag(in, &index) && index >= 0) ? proto_skip_to(n->child, PROTO_MESSAGE)
                                                                : NULL;
        for (; n && index; index--) n = proto_skip_to(n->next, PROTO_MESSAGE);
    }
    return n;
}

/* Apicurio's serializer begins with a length and a message whose first field is the name of the type. */
static const struct proto_node *message_by_name(const struct proto_node *file, struct slice *in)
{
    struct slice header, name;
    uint64_t bytes, tag;
    if (!file || !octets_varint(in, &bytes) || !octets_take(in, bytes, &header) ||
        !octets_varint(&header, &tag) || tag != (1 << 3 | PW_BYTES) || !octets_varint(&header, &bytes) ||
        !octets_take(&header, bytes, &name))
        return NULL;
    PROTO_FOREACH (n, file, PROTO_MESSAGE) {
        if (slice_eq_cstr(name, n->name)) return n;
    }
    return NULL;
}

bool proto_decode(struct decoding *d)
{
    const struct proto_node *file = proto_main_file(d->schema);
    struct slice payload = d->in;
    const struct proto_node *n = message_by_indexes(file, &d->in);
    if (!n) {
        d->in = payload;
        n = message_by_name(file, &d->in);
    }
    if (n && d->view && d->view->message && n != proto_skip_to(file->child, PROTO_MESSAGE))
        strbuf_add_cstr(d->view->message, n->full);
    return n ? proto_decode_message(d, n, d->in)
             : trail_fail(d->trail, "the message indexes name no message of the schema");
}
