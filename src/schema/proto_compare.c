/* Protobuf compatibility by Confluent's rules. Messages are matched by name and fields by number. Enums,
 * extensions, groups and services are not compared. */
#include "schema/proto.h"

static compat_cb message_compare;

static const char *local_name(const struct proto_node *type)
{
    size_t n = strlen(type->file->name);
    return type->full + (n ? n + 1 : 0);
}

static bool is_compared(const struct proto_node *field)
{
    return field && field->parent->kind != PROTO_EXTEND && field->type != PT_GROUP;
}

static const struct proto_node *field_in(const struct proto_node *message, int32_t number)
{
    const struct proto_node *field = proto_by_number(message, number);
    return is_compared(field) ? field : NULL;
}

static void field_compare(struct compat *c, const char *name, const struct proto_node *r,
                          const struct proto_node *w, bool labels)
{
    enum proto_type family = proto_types[r->type].family;
    if (proto_is_map(r) != proto_is_map(w) || proto_is_message(r) != proto_is_message(w))
        compat_fault(c, name, "FIELD_KIND_CHANGED", "%s cannot read %s", r->type_name, w->type_name);
    else if (proto_is_map(r))
        for (int i = 0; i < 2; i++) field_compare(c, name, r->target->fields[i], w->target->fields[i], false);
    else if (r->target && w->target && proto_is_message(r)) {
        bool imported = r->target->file != c->reader->proto || w->target->file != c->writer->proto;
        if (strcmp(local_name(r->target), local_name(w->target)) != 0 ||
            (imported && !compat_check(c, name, r->target, w->target, message_compare)))
            compat_fault(c, name, "FIELD_NAMED_TYPE_CHANGED", "%s cannot read %s", r->target->full,
                         w->target->full);
    } else if (family != proto_types[w->type].family)
        compat_fault(c, name, "FIELD_SCALAR_KIND_CHANGED", "%s cannot read %s", r->type_name, w->type_name);
    else if (labels && family != PT_BYTES && r->label && w->label && r->label != w->label)
        compat_fault(c, name, "FIELD_NUMERIC_LABEL_CHANGED",
                     "the number is %s for the reader and %s for the writer", proto_labels[r->label],
                     proto_labels[w->label]);
}

/* Fields that the writer may set together must not exclude each other for the reader. */
static void oneof_compare(struct compat *c, const struct proto_node *oneof, const struct proto_node *w)
{
    size_t moved = 0, kept = 0;
    PROTO_FOREACH (field, oneof, PROTO_FIELD) {
        const struct proto_node *written = field_in(w, field->number);
        if (written) *(written->parent == w ? &moved : &kept) += 1;
    }
    if (moved > 1)
        compat_fault(c, oneof->name, "MULTIPLE_FIELDS_MOVED_TO_ONEOF",
                     "several fields of the writer are in one oneof");
    else if (moved && kept)
        compat_fault(c, oneof->name, "FIELD_MOVED_TO_EXISTING_ONEOF",
                     "a field of the writer has joined an existing oneof");
}

/* A nested message or a oneof of the reader, after messages_compare has listed them. */
static const struct proto_node *counterpart(const struct compat *c, const struct proto_node *r,
                                            const struct proto_node *n)
{
    const struct proto_node *found = lookup_get(&c->memo, &r->child, slice_cstr(n->name));
    return found && found->kind == n->kind ? found : NULL;
}

static void messages_compare(struct compat *c, const struct proto_node *r, const struct proto_node *w)
{
    for (const struct proto_node *n = r->child; n && trail_spend(&c->trail, 1); n = n->next)
        if (n->kind == PROTO_MESSAGE || n->kind == PROTO_ONEOF)
            lookup_put(&c->memo, &r->child, slice_cstr(n->name), n);
    PROTO_FOREACH (n, w, PROTO_MESSAGE) {
        const struct proto_node *same = counterpart(c, r, n);
        if (same) compat_check(c, n->name, same, n, message_compare);
        else if (!n->map_entry) compat_fault(c, n->name, "MESSAGE_REMOVED", "the reader lacks this message");
    }
}

static void written_compare(struct compat *c, const struct proto_node *r, const struct proto_node *written)
{
    const struct proto_node *field = field_in(r, written->number);
    const struct proto_node *home =
        written->parent->kind == PROTO_ONEOF ? counterpart(c, r, written->parent) : r;
    if (field && field->parent == home) field_compare(c, written->name, field, written, true);
    else if (home && home != r)
        compat_fault(c, written->name, "ONEOF_FIELD_REMOVED", "the oneof %s of the reader lacks field %d",
                     home->name, written->number);
    else if (!field && written->label == PL_REQUIRED)
        compat_fault(c, written->name, "REQUIRED_FIELD_REMOVED", "the reader lacks the required field %d",
                     written->number);
}

static void message_compare(struct compat *c, const void *reader, const void *writer)
{
    const struct proto_node *r = reader, *w = writer;
    if (!trail_spend(&c->trail, r->fields_n + w->fields_n)) return;
    messages_compare(c, r, w);
    PROTO_FOREACH (oneof, r, PROTO_ONEOF) {
        oneof_compare(c, oneof, w);
    }
    for (size_t i = 0; i < w->fields_n; i++)
        if (is_compared(w->fields[i])) written_compare(c, r, w->fields[i]);
    PROTO_FOREACH (field, r, PROTO_FIELD) {
        const struct proto_node *written = field_in(w, field->number);
        if (is_compared(field) && field->label == PL_REQUIRED && (!written || written->parent != w))
            compat_fault(c, field->name, "REQUIRED_FIELD_ADDED", "the writer lacks the required field %d",
                         field->number);
    }
}

void proto_compare(struct compat *c)
{
    const struct proto_node *r = c->reader->proto, *w = c->writer->proto;
    if (strcmp(r->name, w->name) != 0)
        compat_fault(c, "", "PACKAGE_CHANGED", "the reader has the package \"%s\" and the writer \"%s\"",
                     r->name, w->name);
    messages_compare(c, r, w);
}
