/* The subjects and schemas of a cluster's registry. */
#include "console/upstream.h"
#include "base/percent.h"
#include "registry/remote.h"

static json_t *registry_get(struct ask *a, const char *before, const char *subject, const char *after)
{
    struct strbuf path = {0}, body = {0};
    json_t *answer = NULL;
    strbuf_add_cstr(&path, before);
    percent_add(&path, slice_cstr(subject));
    strbuf_add_cstr(&path, after);
    if (!a->status && ask_ok(a, remote_get(link_registry(a), strbuf_cstr(&path), &body, &a->why)))
        answer = json_loadb(strbuf_cstr(&body), body.n, JSON_ALLOW_NUL, NULL);
    if (!answer) ask_fail(a, 502, "the registry's response is not JSON");
    strbuf_fini(&path);
    strbuf_fini(&body);
    return answer;
}

static void subjects_list(struct ask *a)
{
    json_t *all = registry_get(a, "/subjects", "", ""), *visible = json_array();
    for (size_t i = 0; i < json_array_size(all); i++) {
        json_t *name = json_array_get(all, i);
        if (json_is_string(name) && ask_role(a, json_string_value(name))) json_array_append(visible, name);
    }
    ask_put(a, "{s:o}", "subjects", visible);
    json_decref(all);
}

bool subjects_show_id(struct ask *a, int32_t id)
{
    if (ask_role(a, "")) return true;
    struct strbuf body = {0};
    const char *path = arena_printf(&a->arena, "/schemas/ids/%d/subjects?deleted=true", id);
    json_t *subjects = remote_get(link_registry(a), path, &body, &body)
                           ? NULL
                           : json_loadb(strbuf_cstr(&body), body.n, JSON_ALLOW_NUL, NULL);
    bool shown = false;
    for (size_t i = 0; i < json_array_size(subjects); i++) {
        const char *name = json_string_value(json_array_get(subjects, i));
        shown |= name && ask_role(a, name);
    }
    json_decref(subjects);
    strbuf_fini(&body);
    return shown;
}

void subjects_read(struct ask *a)
{
    const char *subject = ask_text(a, "subject", NULL);
    int version = (int)ask_number(a, "version", 0, 1, INT32_MAX),
        id = (int)ask_number(a, "id", 0, 1, INT32_MAX);
    if (!link_registry(a)) ask_fail(a, 404, "no schema registry is configured for this cluster");
    else if (id && !subjects_show_id(a, id)) ask_fail(a, 404, "there is no such schema");
    else if (id)
        ask_put(a, "{s:o?}", "schema",
                registry_get(a, "/schemas/ids/", "", arena_printf(&a->arena, "%d", id)));
    else if (!subject) subjects_list(a);
    else if (ask_needs(a, ROLE_SEE, subject)) {
        ask_put(a, "{s:o?}", "versions", registry_get(a, "/subjects/", subject, "/versions"));
        ask_put(
            a, "{s:o?}", "schema",
            registry_get(a, "/subjects/", subject,
                         version ? arena_printf(&a->arena, "/versions/%d", version) : "/versions/latest"));
        ask_put(a, "{s:o?}", "config", registry_get(a, "/config/", subject, "?defaultToGlobal=true"));
    }
}

/* ---- changes ---- */
static const char *subject_path(struct ask *a, const char *before, const char *after)
{
    return arena_printf(&a->arena, "%s%s%s", before, upstream_segment(a, ask_required(a, "subject")), after);
}

/* Takes the request, which may be NULL. */
static void registry_change(struct ask *a, const char *method, const char *path, json_t *request)
{
    const char *text = request ? upstream_json(a, request) : NULL;
    struct strbuf body = {0};
    json_decref(request);
    if (!audit_change(a, upstream_curl(a, method, a->cluster->setup->registry, path, text))) return;
    strbuf_reset(&a->why);
    ask_ok(a, remote_send(link_registry(a), method, path, text, &body, &a->why));
    audit_changed(a, ask_required(a, "subject"));
    strbuf_fini(&body);
}

/* Adds the version that the registry names, if it knows one. request may be NULL. */
static void version_put(struct ask *a, const char *name, const char *after, const json_t *request)
{
    struct strbuf body = {0}, why = {0};
    if (!a->status &&
        remote_send(link_registry(a), request ? "POST" : "GET", subject_path(a, "/subjects/", after),
                    request ? upstream_json(a, request) : NULL, &body, &why) == 0) {
        json_t *found = json_loadb(strbuf_cstr(&body), body.n, JSON_ALLOW_NUL, NULL);
        ask_put(a, "{s:O?}", name, json_object_get(found, "version"));
        json_decref(found);
    }
    strbuf_fini(&body);
    strbuf_fini(&why);
}

/* A preview asks the registry whether the schema fits the subject's other versions. */
static void schema_check(struct ask *a, const json_t *request)
{
    struct strbuf body = {0};
    int rc = remote_send(link_registry(a), "POST",
                         subject_path(a, "/compatibility/subjects/", "/versions?verbose=true"),
                         upstream_json(a, request), &body, &a->why);
    if (rc != ERR_NOENT && ask_ok(a, rc))
        ask_put(a, "{s:o?}", "check", json_loadb(strbuf_cstr(&body), body.n, JSON_ALLOW_NUL, NULL));
    strbuf_fini(&body);
    version_put(a, "latest", "/versions/latest", NULL);
    version_put(a, "same", "", request);
}

static void schema_register(struct ask *a)
{
    json_t *references = json_object_get(a->body, "references"),
           *request = json_pack("{s:s, s:s, s:O*}", "schemaType", ask_text(a, "type", "AVRO"), "schema",
                                ask_required(a, "schema"), "references", references);
    for (size_t i = 0; i < json_array_size(references); i++) {
        const char *subject = json_string_value(json_object_get(json_array_get(references, i), "subject"));
        ask_needs(a, ROLE_SEE, subject ? subject : "");
    }
    ask_new_name(a, ask_required(a, "subject"));
    if (!a->status && ask_flag(a, "preview")) schema_check(a, request);
    registry_change(a, "POST", subject_path(a, "/subjects/", "/versions"), request);
}

static void schema_delete(struct ask *a)
{
    long long version = ask_number(a, "version", 0, 1, INT32_MAX);
    registry_change(
        a, "DELETE",
        subject_path(a, "/subjects/", version ? arena_printf(&a->arena, "/versions/%lld", version) : ""),
        NULL);
}

static void compatibility_set(struct ask *a)
{
    registry_change(a, "PUT", subject_path(a, "/config/", ""),
                    json_pack("{s:s}", "compatibility", ask_required(a, "level")));
}

void subjects_change(struct ask *a)
{
    static const struct ask_action actions[] = {{"register-schema", ROLE_ADMINISTER, schema_register},
                                                {"delete-schema", ROLE_ADMINISTER, schema_delete},
                                                {"set-compatibility", ROLE_ADMINISTER, compatibility_set},
                                                {0}};
    const char *subject = ask_required(a, "subject");
    /* A name such as :.: or __GLOBAL stands for the settings of many subjects. */
    if (link_registry(a)) ask_dispatch(a, actions, *subject == ':' || *subject == '_' ? "" : subject);
    else ask_fail(a, 404, "no schema registry is configured for this cluster");
}

/* On the loop: the topics that exist and have a subject of their name. */
void subjects_add_topics(struct ask *a)
{
    const json_t *subjects = json_object_get(a->result, "subjects");
    json_t *topics = json_array();
    for (size_t i = 0; i < json_array_size(subjects); i++) {
        const char *name = json_string_value(json_array_get(subjects, i)), *dash = strrchr(name, '-');
        const struct watched_topic *t =
            dash ? watch_topic(a->cluster->watch, slice_of(name, (size_t)(dash - name))) : NULL;
        if (t && ask_role(a, (const char *)t->name.p)) json_array_append_new(topics, json_of_text(t->name));
    }
    ask_put(a, "{s:o}", "topics", topics);
}
