/* Writes a file as a FileDescriptorProto. Options that descriptor.proto and Confluent do not define are left
 * out, as are imports that nothing supplies. */
#include "schema/proto.h"

#include <ctype.h>
#include <stdlib.h>

/* Field numbers in descriptor.proto. */
enum { NAME = 1 };
enum {
    FILE_PACKAGE = 2,
    FILE_IMPORT,
    FILE_MESSAGE,
    FILE_ENUM,
    FILE_SERVICE,
    FILE_EXTENSION,
    FILE_OPTIONS,
    FILE_PUBLIC = 10,
    FILE_SYNTAX = 12
};
enum {
    MESSAGE_FIELD = 2,
    MESSAGE_NESTED,
    MESSAGE_ENUM,
    MESSAGE_RANGE,
    MESSAGE_EXTENSION,
    MESSAGE_OPTIONS,
    MESSAGE_ONEOF,
    MESSAGE_RESERVED
};
enum {
    FIELD_EXTENDEE = 2,
    FIELD_NUMBER,
    FIELD_LABEL,
    FIELD_TYPE,
    FIELD_TYPE_NAME,
    FIELD_DEFAULT,
    FIELD_OPTIONS,
    FIELD_ONEOF,
    FIELD_JSON_NAME,
    FIELD_OPTIONAL = 17
};
enum { ENUM_CONSTANT = 2, ENUM_OPTIONS, ENUM_RESERVED };
enum { CONSTANT_NUMBER = 2, CONSTANT_OPTIONS };
enum { SERVICE_RPC = 2, SERVICE_OPTIONS };
enum { RPC_INPUT = 2, RPC_OPTIONS = 4, RPC_INPUT_STREAM };
enum { RANGE_START = 1, RANGE_END };
enum { OPTION_MAP_ENTRY = 7 };

struct writer {
    struct schema *descriptors;
    struct strbuf *out;
    size_t next_oneof; /* each optional field of proto3 gets a oneof of its own */
};
typedef void node_cb(struct writer *w, const struct proto_node *n);

static node_cb message_write;

static void node_write(struct writer *w, int32_t number, const struct proto_node *n, node_cb *cb)
{
    size_t start = proto_open(w->out, number);
    proto_add_bytes(w->out, NAME, slice_cstr(n->name));
    if (cb) cb(w, n);
    proto_close(w->out, start);
}

static void children_write(struct writer *w, int32_t number, const struct proto_node *parent,
                           enum proto_kind kind, node_cb *cb)
{
    PROTO_FOREACH (n, parent, kind) {
        node_write(w, number, n, cb);
    }
}

static void prefixed_write(struct writer *w, int32_t number, char prefix, const char *text)
{
    size_t start = proto_open(w->out, number);
    strbuf_printf(w->out, "%c%s", prefix, text);
    proto_close(w->out, start);
}

static void entries_write(struct writer *w, const struct proto_node *type, const struct proto_node *parent);

static void value_write(struct writer *w, const struct proto_node *field, const struct proto_node *option)
{
    if (option->shape == PS_LIST) {
        for (const struct proto_node *n = option->child; n; n = n->next) value_write(w, field, n);
    } else if (field->type == PT_MESSAGE) {
        size_t start = proto_open(w->out, field->number);
        entries_write(w, field->target, option);
        proto_close(w->out, start);
    } else if (field->type == PT_ENUM) {
        const struct proto_node *constant = proto_by_name(w->descriptors, field->target, option->text);
        if (constant) proto_add_int(w->out, field->number, constant->number);
    } else if (field->type == PT_BOOL)
        proto_add_int(w->out, field->number, slice_eq_cstr(option->text, "true"));
    else proto_add_bytes(w->out, field->number, option->text);
}

static void entries_write(struct writer *w, const struct proto_node *type, const struct proto_node *parent)
{
    PROTO_FOREACH (option, parent, PROTO_OPTION) {
        const char *name = !option->custom ? option->name : option->target ? option->target->json_name : "";
        const struct proto_node *field = proto_by_name(w->descriptors, type, slice_cstr(name));
        if (field) value_write(w, field, option);
    }
}

static void options_write(struct writer *w, int32_t number, const struct proto_node *n)
{
    size_t before = w->out->n, start = proto_open(w->out, number);
    entries_write(w, proto_options_type(w->descriptors, n->kind), n);
    if (n->map_entry && n->parent->kind == PROTO_FIELD) proto_add_int(w->out, OPTION_MAP_ENTRY, true);
    if (w->out->n == start) octets_truncate(w->out, before);
    else proto_close(w->out, start);
}

/* Descriptors have integers in decimal and bytes with C's escapes. */
static void default_write(struct writer *w, enum proto_type type, struct slice text)
{
    size_t start = proto_open(w->out, FIELD_DEFAULT);
    const char *word = (const char *)text.p;
    if (type == PT_BYTES)
        for (size_t i = 0; i < text.n; i++) {
            uint8_t c = text.p[i];
            if (c == 0xc2 || c == 0xc3) c = (uint8_t)(c << 6 | (text.p[++i] & 0x3f));
            strbuf_printf(w->out, isprint(c) && !strchr("\\'\"", c) ? "%c" : "\\%03o", c);
        }
    else if (!proto_types[type].bits || type == PT_ENUM) strbuf_add_slice(w->out, text);
    else strbuf_printf(w->out, "%s%llu", *word == '-' ? "-" : "", strtoull(word + (*word == '-'), NULL, 0));
    proto_close(w->out, start);
}

static bool is_proto3_optional(const struct proto_node *field)
{
    return field->file->proto3 && field->label == PL_OPTIONAL;
}

static void field_write(struct writer *w, const struct proto_node *n)
{
    const struct proto_node *fallback = proto_option(n, "default"), *json_name = proto_option(n, "json_name");
    if (n->parent->kind == PROTO_EXTEND) prefixed_write(w, FIELD_EXTENDEE, '.', n->parent->target->full);
    proto_add_int(w->out, FIELD_NUMBER, n->number);
    proto_add_int(w->out, FIELD_LABEL, n->label ? n->label : PL_OPTIONAL);
    proto_add_int(w->out, FIELD_TYPE, n->type);
    if (n->target) prefixed_write(w, FIELD_TYPE_NAME, '.', n->target->full);
    if (fallback && !n->file->proto3) default_write(w, n->type, fallback->text);
    options_write(w, FIELD_OPTIONS, n);
    if (n->parent->kind == PROTO_ONEOF) proto_add_int(w->out, FIELD_ONEOF, n->parent->number);
    if (n->parent->kind == PROTO_MESSAGE && is_proto3_optional(n))
        proto_add_int(w->out, FIELD_ONEOF, (int64_t)w->next_oneof++);
    if (json_name) proto_add_bytes(w->out, FIELD_JSON_NAME, json_name->text);
    if (is_proto3_optional(n)) proto_add_int(w->out, FIELD_OPTIONAL, true);
}

static void extensions_write(struct writer *w, int32_t number, const struct proto_node *parent)
{
    PROTO_FOREACH (n, parent, PROTO_EXTEND) {
        children_write(w, number, n, PROTO_FIELD, field_write);
    }
}

/* Reserved names have the field number after that of the ranges. */
static void ranges_write(struct writer *w, int32_t number, const struct proto_node *parent,
                         enum proto_kind kind)
{
    PROTO_FOREACH (n, parent, kind) {
        PROTO_FOREACH (range, n, PROTO_RANGE) {
            if (range->shape == PS_STRING) {
                proto_add_bytes(w->out, number + 1, slice_cstr(range->name));
                continue;
            }
            size_t start = proto_open(w->out, number);
            proto_add_int(w->out, RANGE_START, range->number);
            proto_add_int(w->out, RANGE_END, (int64_t)range->end + (parent->kind == PROTO_MESSAGE));
            proto_close(w->out, start);
        }
    }
}

static void constant_write(struct writer *w, const struct proto_node *n)
{
    proto_add_int(w->out, CONSTANT_NUMBER, n->number);
    options_write(w, CONSTANT_OPTIONS, n);
}

static void enum_write(struct writer *w, const struct proto_node *n)
{
    children_write(w, ENUM_CONSTANT, n, PROTO_CONSTANT, constant_write);
    options_write(w, ENUM_OPTIONS, n);
    ranges_write(w, ENUM_RESERVED, n, PROTO_RESERVED);
}

/* The messages of maps and groups come last, so that message indexes mean the same as in the text. */
static void messages_write(struct writer *w, int32_t number, const struct proto_node *parent)
{
    children_write(w, number, parent, PROTO_MESSAGE, message_write);
    for (const struct proto_node *n = parent->child; n; n = n->next)
        if (n->kind == PROTO_FIELD || n->kind == PROTO_ONEOF || n->kind == PROTO_EXTEND)
            messages_write(w, number, n);
}

static void message_write(struct writer *w, const struct proto_node *n)
{
    w->next_oneof = n->oneofs_n;
    for (const struct proto_node *part = n->child; part; part = part->next) {
        if (part->kind == PROTO_FIELD) node_write(w, MESSAGE_FIELD, part, field_write);
        if (part->kind == PROTO_ONEOF) children_write(w, MESSAGE_FIELD, part, PROTO_FIELD, field_write);
    }
    messages_write(w, MESSAGE_NESTED, n);
    children_write(w, MESSAGE_ENUM, n, PROTO_ENUM, enum_write);
    ranges_write(w, MESSAGE_RANGE, n, PROTO_EXTENSIONS);
    extensions_write(w, MESSAGE_EXTENSION, n);
    options_write(w, MESSAGE_OPTIONS, n);
    children_write(w, MESSAGE_ONEOF, n, PROTO_ONEOF, NULL);
    PROTO_FOREACH (field, n, PROTO_FIELD) {
        if (!is_proto3_optional(field)) continue;
        size_t start = proto_open(w->out, MESSAGE_ONEOF);
        prefixed_write(w, NAME, '_', field->name);
        proto_close(w->out, start);
    }
    ranges_write(w, MESSAGE_RESERVED, n, PROTO_RESERVED);
}

static void rpc_write(struct writer *w, const struct proto_node *n)
{
    PROTO_FOREACH (argument, n, PROTO_ARGUMENT) {
        bool output = argument != n->child;
        prefixed_write(w, RPC_INPUT + output, '.', argument->target->full);
        if (argument->label) proto_add_int(w->out, RPC_INPUT_STREAM + output, true);
    }
    options_write(w, RPC_OPTIONS, n);
}

static void service_write(struct writer *w, const struct proto_node *n)
{
    children_write(w, SERVICE_RPC, n, PROTO_RPC, rpc_write);
    options_write(w, SERVICE_OPTIONS, n);
}

void proto_to_descriptor(const struct proto_node *file, struct strbuf *out)
{
    struct writer w = {.descriptors = proto_descriptor_schema(), .out = out};
    int64_t index = 0;
    proto_add_bytes(out, NAME, slice_cstr("default")); /* Confluent's deserializers look it up by this name */
    if (*file->name) proto_add_bytes(out, FILE_PACKAGE, slice_cstr(file->name));
    PROTO_FOREACH (n, file, PROTO_IMPORT) {
        if (!n->target) continue;
        proto_add_bytes(out, FILE_IMPORT, slice_cstr(n->name));
        if (n->label == PL_PUBLIC) proto_add_int(out, FILE_PUBLIC, index);
        index++;
    }
    messages_write(&w, FILE_MESSAGE, file);
    children_write(&w, FILE_ENUM, file, PROTO_ENUM, enum_write);
    children_write(&w, FILE_SERVICE, file, PROTO_SERVICE, service_write);
    extensions_write(&w, FILE_EXTENSION, file);
    options_write(&w, FILE_OPTIONS, file);
    if (file->text.p) proto_add_bytes(out, FILE_SYNTAX, file->text);
    schema_free(w.descriptors);
}
