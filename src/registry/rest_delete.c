/* Deletion has two steps. A soft-deleted version leaves the lists, but consumers still find its schema by ID.
 * Only such a version can be deleted permanently. */
#include "registry/rest_int.h"

static void check_unreferenced(struct rest *q, const struct version *only, bool permanent)
{
    const struct subject *scope = only ? NULL : q->subject;
    if (!rest_is_referenced(q, scope, only, permanent)) return;
    const struct version *v = rest_first_referrer(q, scope, only, permanent);
    if (v)
        rest_fail(
            q, REST_REFERENCED,
            "Schema %d, version %d of subject '%s', has a reference to '%s' and must be %sdeleted first.",
            v->entry->id, v->number, v->subject->name, q->name, v->deleted ? "permanently " : "");
    else
        rest_fail(q, REST_REFERENCED,
                  "A schema that you may not read has a reference to '%s' and must be deleted first.",
                  q->name);
}

static void delete_settings(struct rest *q)
{
    if (q->subject->mode) changes_set_mode(q->changes, q->name, NULL);
    if (q->subject->config) changes_set_config(q->changes, q->name, NULL);
}

json_t *rest_delete_version(struct rest *q)
{
    bool permanent = rest_flag(q, "permanent");
    int32_t number = rest_version_number(q);
    if (!rest_check_subject(q, true) || !rest_check_writable(q)) return NULL;
    const struct version *v = catalog_version(q->subject, number, number != VERSION_LATEST);
    if (!v) return rest_fail(q, REST_NO_VERSION, "Version %d not found.", number);
    if (v->deleted && !permanent)
        return rest_fail(
            q, REST_VERSION_DELETED,
            "Version %d of subject '%s' is already soft-deleted; add permanent=true to remove it.", v->number,
            q->name);
    check_unreferenced(q, v, permanent);
    if (!v->deleted && permanent)
        return rest_fail(q, REST_VERSION_NOT_DELETED,
                         "Version %d of subject '%s' must be soft-deleted first.", v->number, q->name);
    changes_delete_version(q->changes, v, permanent);
    if (permanent) changes_keep_ids(q->changes);
    if (permanent && q->subject->versions_n == 1) delete_settings(q);
    return json_integer(v->number);
}

/* Permanently deletes all versions of the request's subject, or as many as it may. */
static void purge(struct rest *q)
{
    check_unreferenced(q, NULL, true);
    for (size_t i = 0; i < q->catalog->subjects_n; i++) {
        const struct subject *s = q->catalog->subjects[i];
        for (size_t k = 0; k < s->versions_n && catalog_covers(q->subject, s) && rest_may_delete(q); k++)
            changes_delete_version(q->changes, s->versions[k], true);
    }
    if (q->changes->n) changes_keep_ids(q->changes);
}

json_t *rest_delete_subject(struct rest *q)
{
    bool permanent = rest_flag(q, "permanent"), live = catalog_version(q->subject, VERSION_LATEST, false);
    if (!rest_check_subject(q, true) || !rest_check_writable(q)) return NULL;
    if (q->subject == q->subject->context)
        return rest_fail(q, REST_BAD_SUBJECT, "'%s' is a context, not a subject.", q->name);
    if (!live && !permanent)
        return rest_fail(q, REST_SUBJECT_DELETED,
                         "Subject '%s' is already soft-deleted; add permanent=true to remove it.", q->name);
    if (live && permanent)
        return rest_fail(q, REST_SUBJECT_NOT_DELETED, "Subject '%s' must be soft-deleted first.", q->name);
    if (permanent) {
        purge(q);
        if (!q->partial) delete_settings(q);
    } else {
        check_unreferenced(q, NULL, false);
        changes_delete_subject(q->changes, q->subject);
    }
    json_t *numbers = json_array();
    for (size_t i = 0; i < q->subject->versions_n; i++) {
        const struct version *v = q->subject->versions[i];
        if (permanent || !v->deleted) json_array_append_new(numbers, json_integer(v->number));
    }
    return numbers;
}

json_t *rest_delete_context(struct rest *q)
{
    if (!*q->name) return rest_fail(q, REST_NOT_PERMITTED, "The default context cannot be deleted.");
    if (catalog_has_versions(q->catalog, q->subject, true))
        return rest_fail(q, REST_CONTEXT_NOT_EMPTY, "Context '%s' still has subjects.", q->name);
    if (q->subject && q->subject->declared) changes_set_context(q->changes, q->name, false);
    return json_null();
}
