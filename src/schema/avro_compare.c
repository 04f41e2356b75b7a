/* Schema resolution, as the Avro specification defines it. Logical types play no part. */
#include "schema/avro.h"

static compat_cb type_compare;

static bool is_promotion(enum avro_kind reader, enum avro_kind writer)
{
    if (reader == AVRO_BYTES || reader == AVRO_STRING) return writer == AVRO_BYTES || writer == AVRO_STRING;
    return writer >= AVRO_INT && writer < reader && reader <= AVRO_DOUBLE;
}

static bool names_match(struct compat *c, const struct avro_type *r, const struct avro_type *w)
{
    const json_t *aliases = json_object_get(r->json, "aliases");
    bool match = strcmp(r->simple, w->simple) == 0;
    for (size_t i = 0; !match && i < json_array_size(aliases) && trail_spend(&c->trail, 1); i++) {
        const char *alias = json_string_value(json_array_get(aliases, i));
        match = strchr(alias, '.') ? strcmp(alias + (*alias == '.'), w->name) == 0
                                   : strcmp(alias, w->simple) == 0 && strcmp(r->space, w->space) == 0;
    }
    return match;
}

static void field_compare(struct compat *c, const struct avro_member *field, const struct avro_type *w)
{
    const json_t *aliases = json_object_get(field->json, "aliases");
    const struct avro_member *written = avro_member(c->writer, w, slice_cstr(field->name));
    for (size_t i = 0; i < json_array_size(aliases) && trail_spend(&c->trail, 1); i++) {
        const struct avro_member *other =
            avro_member(c->writer, w, jsondoc_slice(json_array_get(aliases, i)));
        if (other && written && other != written)
            compat_fault(c, field->name, "NAME_MISMATCH", "the field matches both %s and %s of the writer",
                         written->name, other->name);
        if (other) written = other;
    }
    if (written) compat_check(c, field->name, field->type, written->type, type_compare);
    else if (!json_object_get(field->json, "default"))
        compat_fault(c, field->name, "READER_FIELD_MISSING_DEFAULT_VALUE",
                     "the reader has a field without a default that the writer lacks");
}

static void named_compare(struct compat *c, const struct avro_type *r, const struct avro_type *w)
{
    if (!names_match(c, r, w))
        compat_fault(c, "", "NAME_MISMATCH", "the reader has the name %s and no alias for %s", r->name,
                     w->name);
    if (r->fixed_bytes != w->fixed_bytes)
        compat_fault(c, "", "FIXED_SIZE_MISMATCH", "the reader has %zu bytes and the writer %zu",
                     r->fixed_bytes, w->fixed_bytes);
    if (!trail_spend(&c->trail, r->members_n + w->members_n)) return;
    if (r->kind == AVRO_RECORD)
        for (size_t i = 0; i < r->members_n; i++) field_compare(c, &r->members[i], w);
    if (r->kind != AVRO_ENUM || jsondoc_text(r->json, "default")) return;
    for (size_t i = 0; i < w->members_n; i++)
        if (!avro_member(c->reader, r, slice_cstr(w->members[i].name)))
            compat_fault(c, "", "MISSING_ENUM_SYMBOLS", "the reader has neither the symbol %s nor a default",
                         w->members[i].name);
}

static void branch_find(struct compat *c, const struct avro_type *r, const struct avro_type *w)
{
    const struct avro_member *same = avro_member(c->reader, r, slice_cstr(w->name));
    if (same && compat_try(c, same->type, w, type_compare)) return;
    for (size_t i = 0; i < r->members_n && trail_spend(&c->trail, 1); i++) {
        const struct avro_type *branch = r->members[i].type;
        if (avro_is_named(branch) && (branch->kind != w->kind || !names_match(c, branch, w))) continue;
        if (compat_try(c, branch, w, type_compare)) return;
    }
    compat_fault(c, "", "MISSING_UNION_BRANCH", "no branch of the union can read %s", w->name);
    if (same) compat_check(c, "", same->type, w, type_compare); /* tells why not */
}

static void type_compare(struct compat *c, const void *reader, const void *writer)
{
    const struct avro_type *r = reader, *w = writer;
    if (w->kind == AVRO_UNION)
        for (size_t i = 0; i < w->members_n && trail_spend(&c->trail, 1); i++) {
            if (r->kind == AVRO_UNION) branch_find(c, r, w->members[i].type);
            else compat_check(c, "", r, w->members[i].type, type_compare);
        }
    else if (r->kind == AVRO_UNION) branch_find(c, r, w);
    else if (r->kind != w->kind && !is_promotion(r->kind, w->kind))
        compat_fault(c, "", "TYPE_MISMATCH", "%s cannot read %s", r->name, w->name);
    else if (r->item)
        compat_check(c, r->kind == AVRO_ARRAY ? "items" : "values", r->item, w->item, type_compare);
    else if (avro_is_named(r)) named_compare(c, r, w);
}

void avro_compare(struct compat *c)
{
    compat_check(c, "", c->reader->avro, c->writer->avro, type_compare);
}
