/* References between schemas, followed in both directions. */
#include "registry/rest_int.h"
#include "base/grow.h"

#include <stdlib.h>

#define SOURCES_MAX 1000
#define PARSE_BYTES_MIN 100 /* the work for the shortest schema, in bytes of a long one */

struct sources {
    struct schema_source *v;
    size_t n, cap;
    json_t *seen; /* the set of names, which also ends cycles */
    struct strbuf why;
};

const struct version *rest_referenced(struct rest *q, const char *subject, const json_t *reference)
{
    const char *name = member_text(reference, "subject");
    int32_t number = member_int(reference, "version", 0);
    if (!name) return NULL;
    return catalog_version(catalog_subject(q->catalog, rest_qualify(q, subject, name)), number,
                           number != VERSION_LATEST);
}

static bool sources_collect(struct rest *q, struct sources *s, const char *subject, const json_t *content)
{
    const json_t *references = json_object_get(content, "references");
    for (size_t i = 0; i < json_array_size(references); i++) {
        const json_t *r = json_array_get(references, i);
        const char *name = member_text(r, "name"), *target = member_text(r, "subject");
        const struct version *v = rest_referenced(q, subject, r);
        if (!name || !target) strbuf_add_cstr(&s->why, "a reference needs a name, a subject and a version");
        else if (!rest_check_right(q, RIGHT_READ, rest_qualify(q, subject, target)))
            strbuf_add_cstr(&s->why, "a referenced subject may not be read");
        else if (!v)
            strbuf_printf(&s->why, "the referenced version %d of subject '%s' does not exist",
                          member_int(r, "version", 0), target);
        else if (json_object_get(s->seen, name)) continue;
        else if (json_object_size(s->seen) == SOURCES_MAX)
            strbuf_printf(&s->why, "it refers to more than %d schemas", SOURCES_MAX);
        if (!v || s->why.n) return false;
        json_object_set_new(s->seen, name, json_true());
        if (!sources_collect(q, s, v->subject->name, v->entry->content)) return false;
        s->v = grown_z(s->v, s->n, &s->cap, sizeof *s->v);
        s->v[s->n++] = (struct schema_source){name, content_text(v->entry->content)};
    }
    return true;
}

static struct schema *content_parse(struct rest *q, const char *subject, const json_t *content, bool strict,
                                    const char **why)
{
    struct sources s = {.seen = json_object()};
    struct schema *schema = NULL;
    enum schema_type type;
    if (!schema_type_parse(member_text(content, "schemaType"), &type))
        *why = "schemaType must be AVRO, PROTOBUF or JSON";
    else if (!content_text(content).n) *why = "the schema is empty";
    else if (!sources_collect(q, &s, subject, content) ||
             (strict ? schema_new : schema_new_stored)(type, content_text(content), s.v, s.n, &schema,
                                                       &s.why))
        *why = arena_strndup(&q->arena, strbuf_cstr(&s.why), s.why.n);
    q->parsed_bytes += content_text(content).n + PARSE_BYTES_MIN;
    for (size_t i = 0; i < s.n; i++) q->parsed_bytes += s.v[i].text.n;
    free(s.v);
    json_decref(s.seen);
    strbuf_fini(&s.why);
    return schema;
}

struct schema *rest_parse(struct rest *q, const char *subject, const json_t *content, const char **why)
{
    return content_parse(q, subject, content, false, why);
}

const char *rest_flaw(struct rest *q, const char *subject, const json_t *content)
{
    const char *why = NULL;
    schema_free(content_parse(q, subject, content, true, &why));
    return why ? arena_printf(&q->arena, "Invalid schema: %s", why) : NULL;
}

json_t *rest_print(struct rest *q, const struct schema *schema, enum schema_form form)
{
    struct strbuf text = {0};
    schema_print(schema, form, &text);
    json_t *printed = text.n ? json_stringn(text.s, text.n) : NULL;
    strbuf_fini(&text);
    if (!printed) rest_fail(q, REST_BAD_SCHEMA, "Invalid schema: its text is empty or not UTF-8");
    return printed;
}

static bool refers_to(struct rest *q, const struct entry *e, const struct subject *scope,
                      const struct version *only)
{
    const json_t *references = json_object_get(e->content, "references");
    for (size_t i = 0; i < json_array_size(references); i++) {
        const struct version *v = rest_referenced(q, e->context->name, json_array_get(references, i));
        if (v && (only ? v == only : catalog_covers(scope, v->subject))) return true;
    }
    return false;
}

/* One of the entry's versions outside scope, or NULL. */
static const struct version *use_outside(const struct rest *q, const struct entry *e,
                                         const struct subject *scope, bool deleted, bool readable)
{
    LIST_FOREACH(it, &e->versions)
    {
        const struct version *v = LIST_ENTRY(it, struct version, in_entry);
        if (readable && !rest_has_right(q, RIGHT_READ, v->subject->name)) continue;
        if ((deleted || !v->deleted) && !catalog_covers(scope, v->subject)) return v;
    }
    return NULL;
}

static int id_cmp(const void *a, const void *b)
{
    return *(const int32_t *)a - *(const int32_t *)b; /* IDs are not negative */
}

bool rest_is_referenced(struct rest *q, const struct subject *scope, const struct version *only, bool deleted)
{
    MAP_FOREACH(it, const struct entry, e, &q->catalog->by_id)
    {
        if (refers_to(q, e, scope, only) && use_outside(q, e, scope, deleted, false)) return true;
    }
    return false;
}

const struct version *rest_first_referrer(struct rest *q, const struct subject *scope,
                                          const struct version *only, bool deleted)
{
    const struct version *first = NULL;
    MAP_FOREACH(it, const struct entry, e, &q->catalog->by_id)
    {
        const struct version *v =
            refers_to(q, e, scope, only) ? use_outside(q, e, scope, deleted, true) : NULL;
        if (v && (!first || e->id < first->entry->id)) first = v;
    }
    return first;
}

json_t *rest_referrers(struct rest *q, const struct subject *scope, const struct version *only, bool deleted)
{
    int32_t *ids = xcalloc(q->catalog->by_id.n + 1, sizeof *ids);
    size_t n = 0;
    MAP_FOREACH(it, const struct entry, e, &q->catalog->by_id)
    {
        if (refers_to(q, e, scope, only) && use_outside(q, e, scope, deleted, true)) ids[n++] = e->id;
    }
    qsort(ids, n, sizeof *ids, id_cmp);
    json_t *list = rest_keep(q, json_array());
    for (size_t i = 0; i < n; i++) json_array_append_new(list, json_integer(ids[i]));
    free(ids);
    return list;
}
