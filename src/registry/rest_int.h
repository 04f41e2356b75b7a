/* Shared by the handlers of the REST API. */
#ifndef MOLDAU_REST_INT_H
#define MOLDAU_REST_INT_H

#include "base/arena.h"
#include "registry/rest.h"
#include "schema/schema.h"

struct rest {
    const struct catalog *catalog;
    const struct rest_request *request;
    const char *context;           /* from a path that begins with /contexts/NAME; otherwise "" */
    bool in_context;               /* the path begins that way, perhaps with the default context */
    const char *name;              /* the path's subject with its context, or else just the context */
    const struct subject *subject; /* NULL if the catalog does not know the name */
    const char *argument;          /* the path's version, ID or GUID, if any */
    const char *group, *artifact;  /* the same for Apicurio's paths */
    json_t *query;                 /* maps each parameter to an array of its values */
    json_t *body;
    struct changes *changes;
    bool deletes, partial; /* as in the response */
    size_t parsed_bytes;
    enum rest_error error; /* 0 until the request fails */
    struct strbuf message;
    struct arena arena;
    json_t *kept;
};

/* Returns a new reference to the response, which is dropped if the request has failed. A string is sent
 * without quotes, and JSON's null as status 204. */
typedef json_t *rest_handler(struct rest *q);
/* rest_read.c */
rest_handler rest_get_root, rest_get_types, rest_get_cluster, rest_get_server_version, rest_get_contexts,
    rest_get_subjects, rest_get_versions, rest_get_version, rest_get_version_text, rest_get_referrers,
    rest_get_by_metadata, rest_get_schemas, rest_get_id, rest_get_id_text, rest_get_id_subjects,
    rest_get_id_versions, rest_get_guid, rest_get_guid_ids;
/* rest_register.c */
rest_handler rest_register, rest_look_up, rest_test;
/* rest_delete.c */
rest_handler rest_delete_version, rest_delete_subject, rest_delete_context;
/* rest_settings.c */
rest_handler rest_get_config, rest_put_config, rest_delete_config, rest_get_mode, rest_put_mode,
    rest_delete_mode;
/* rest_apicurio.c */
rest_handler rest_apicurio_create, rest_apicurio_search, rest_apicurio_get_version, rest_apicurio_get_text,
    rest_apicurio_get_references;

/* ---- rest.c ---- */
/* Fails the request, unless it has failed already. Returns NULL. */
void *rest_fail(struct rest *q, enum rest_error code, const char *fmt, ...) PRINTF_LIKE(3, 4);
/* Takes v, which may be NULL, and frees it when the request ends. */
json_t *rest_keep(struct rest *q, json_t *v);
const char *rest_parameter(const struct rest *q, const char *name, const char *otherwise);
bool rest_flag(const struct rest *q, const char *name);
/* Puts a name without a context into the context of parent. */
const char *rest_qualify(struct rest *q, const char *parent, const char *name);
const char *rest_follow_alias(struct rest *q, const char *name);
/* The path's version. If it is invalid, fails the request and returns 0. */
int32_t rest_version_number(struct rest *q);
/* Whether this evaluation may delete one more thing. If not, the request is partial. */
bool rest_may_delete(struct rest *q);
bool rest_has_right(const struct rest *q, enum right needed, const char *name);
/* Each of these checks fails the request if it returns false. */
bool rest_check_right(struct rest *q, enum right needed, const char *name);
bool rest_check_name(struct rest *q, bool context_allowed);
bool rest_check_subject(struct rest *q, bool deleted);
bool rest_check_rules(struct rest *q, const json_t *rule_set);

/* ---- rest_read.c ---- */
/* A response with the entry's content, formatted as the query asks. */
json_t *rest_describe(struct rest *q, const char *subject, int32_t number, const struct entry *e);
json_t *rest_describe_version(struct rest *q, const struct version *v);
/* A name without a context is searched for in all contexts. Returns the subject that follows previous in that
 * search, the first for NULL, or NULL at the end. */
const struct subject *rest_search(struct rest *q, const char *name, const struct subject *previous);

/* ---- rest_register.c ---- */
/* The newest version of s that has the body's schema, or NULL. Unless invalid is NULL, it receives the reason
 * why the schema cannot be parsed, or NULL. */
const struct version *rest_find_equal(struct rest *q, const struct subject *s, bool deleted,
                                      const char **invalid);

/* ---- rest_references.c ---- */
/* Parses a content of this subject with everything it refers to. On failure, returns NULL and sets *why. */
struct schema *rest_parse(struct rest *q, const char *subject, const json_t *content, const char **why);
/* Why the content cannot be a new version, or NULL. rest_parse tolerates what other registries have stored.
 */
const char *rest_flaw(struct rest *q, const char *subject, const json_t *content);
/* The schema's text as a new JSON string. Returns NULL if that fails the request. */
json_t *rest_print(struct rest *q, const struct schema *schema, enum schema_form form);
/* The version that a reference in this subject names, or NULL. */
const struct version *rest_referenced(struct rest *q, const char *subject, const json_t *reference);
/* Whether any schema refers into scope from outside it or, if scope is NULL, to the version only.
 * Soft-deleted ones count only with deleted. */
bool rest_is_referenced(struct rest *q, const struct subject *scope, const struct version *only,
                        bool deleted);
/* A version of the one with the lowest ID that the request may read, or NULL. */
const struct version *rest_first_referrer(struct rest *q, const struct subject *scope,
                                          const struct version *only, bool deleted);
/* The sorted IDs of those schemas, as far as the request may read them. The request owns the array. */
json_t *rest_referrers(struct rest *q, const struct subject *scope, const struct version *only, bool deleted);

/* ---- rest_settings.c ---- */
/* The configuration and the mode in effect for the request's subject. The request owns them. */
json_t *rest_config(struct rest *q);
const char *rest_mode(const struct rest *q);
bool rest_check_writable(struct rest *q);

#endif
