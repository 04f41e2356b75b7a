/* Configurations and modes. A subject inherits from its context, and every context from GLOBAL_CONTEXT. */
#include "registry/rest_int.h"

#include <strings.h>

#define GLOBAL_CONTEXT ":.__GLOBAL:"
#define DEFAULT_MODE "READWRITE"
#define FROZEN_MODE "READONLY_OVERRIDE"
#define LEVEL "compatibilityLevel"
#define LEVEL_IN_UPDATES "compatibility"

struct scopes {
    const struct subject *v[3]; /* the most specific first; any may be NULL */
};

static struct scopes scopes_of(const struct rest *q)
{
    return (struct scopes){
        {q->subject, catalog_context(q->catalog, q->name), catalog_subject(q->catalog, GLOBAL_CONTEXT)}};
}

static bool shows_defaults(const struct rest *q)
{
    return !*q->name || strcmp(q->name, GLOBAL_CONTEXT) == 0 || rest_flag(q, "defaultToGlobal");
}

static const char *word_find(const char *const *words, const char *name)
{
    while (*words && !(name && strcasecmp(*words, name) == 0)) words++;
    return *words;
}

/* ---- configurations ---- */

const char *rest_level(const char *name)
{
    static const char *const levels[] = {
        "NONE", "BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE",
        NULL};
    return word_find(levels, name);
}

json_t *rest_config(struct rest *q)
{
    const struct scopes s = scopes_of(q);
    json_t *config = rest_keep(q, json_object());
    for (size_t i = 0; i < NELEMS(s.v); i++)
        if (s.v[i] && s.v[i]->config) json_object_update_missing(config, s.v[i]->config);
    const char *level = rest_level(member_text(config, LEVEL));
    json_object_set_new(config, LEVEL, json_string(level ? level : q->request->default_level));
    return config;
}

/* Returns NULL if there is no configuration to show. */
static json_t *config_shown(struct rest *q)
{
    if (shows_defaults(q)) return json_incref(rest_config(q));
    json_t *own = q->subject ? json_copy(q->subject->config) : NULL;
    if (own) json_object_set(own, LEVEL, json_object_get(rest_config(q), LEVEL));
    return own;
}

json_t *rest_get_config(struct rest *q)
{
    json_t *config = config_shown(q);
    return config ? config
                  : rest_fail(q, REST_NO_CONFIG, "Subject '%s' has no configuration of its own.", q->name);
}

/* Refuses to turn on checks that this registry would not make. */
static void check_supported(struct rest *q, const json_t *update)
{
    const char *policy = member_text(update, "compatibilityPolicy");
    if (policy && strcmp(policy, "STRICT") != 0)
        rest_fail(q, REST_BAD_LEVEL, "Only the compatibilityPolicy STRICT is supported.");
    if (json_is_true(json_object_get(update, "validateFields")))
        rest_fail(q, REST_NOT_PERMITTED, "validateFields is not supported.");
}

/* Members that the request leaves out keep their values, and null removes one. */
json_t *rest_put_config(struct rest *q)
{
    const json_t *given = json_object_get(q->body, LEVEL_IN_UPDATES);
    const char *invalid = NULL, *level = rest_level(json_string_value(given));
    if (given && !json_is_null(given) && !level)
        return rest_fail(q, REST_BAD_LEVEL,
                         "Invalid compatibility level: use NONE, BACKWARD, FORWARD, FULL, "
                         "BACKWARD_TRANSITIVE, FORWARD_TRANSITIVE or FULL_TRANSITIVE.");
    if (!rest_check_name(q, true) || !rest_check_writable(q)) return NULL;
    /* An alias redirects other people's changes, too. */
    const char *alias = member_text(q->body, "alias");
    if (alias && *alias && !rest_check_right(q, RIGHT_WRITE, rest_qualify(q, q->name, alias))) return NULL;
    json_object_del(q->body, LEVEL);
    if (given) json_object_set_new(q->body, LEVEL, level ? json_string(level) : json_null());
    check_supported(q, rest_keep(q, content_config_new(q->body, &invalid)));
    if (invalid) return rest_fail(q, REST_BAD_REQUEST, "The member '%s' has the wrong type.", invalid);
    if (q->subject && q->subject->config) json_object_update_missing(q->body, q->subject->config);
    json_t *config = content_config_new(q->body, &invalid);
    if (rest_check_rules(q, json_object_get(config, "defaultRuleSet")) &&
        rest_check_rules(q, json_object_get(config, "overrideRuleSet")))
        changes_set_config(q->changes, q->name, config);
    json_object_set(config, LEVEL_IN_UPDATES, json_object_get(config, LEVEL));
    json_object_del(config, LEVEL);
    return config;
}

json_t *rest_delete_config(struct rest *q)
{
    json_t *config = config_shown(q);
    if (!config) return rest_fail(q, REST_NO_SUBJECT, "Subject '%s' not found.", q->name);
    if (rest_check_writable(q) && q->subject && q->subject->config)
        changes_set_config(q->changes, q->name, NULL);
    return config;
}

/* ---- modes ---- */

const char *rest_mode(const struct rest *q)
{
    const struct scopes s = scopes_of(q);
    const char *mode = DEFAULT_MODE;
    /* Of the default context's modes, only this one reaches the other contexts. */
    const struct subject *root = catalog_subject(q->catalog, "");
    if (root && root->mode && strcmp(json_string_value(root->mode), FROZEN_MODE) == 0) return FROZEN_MODE;
    for (size_t i = NELEMS(s.v); i-- > 0 && strcmp(mode, FROZEN_MODE) != 0;)
        if (s.v[i] && s.v[i]->mode) mode = json_string_value(s.v[i]->mode);
    return mode;
}

bool rest_check_writable(struct rest *q)
{
    if (strncmp(rest_mode(q), "READONLY", 8) != 0) return true;
    if (*q->name) rest_fail(q, REST_NOT_PERMITTED, "Subject '%s' is in read-only mode.", q->name);
    else rest_fail(q, REST_NOT_PERMITTED, "The registry is in read-only mode.");
    return false;
}

static const char *mode_shown(const struct rest *q)
{
    return shows_defaults(q) || (q->subject && q->subject->mode) ? rest_mode(q) : NULL;
}

json_t *rest_get_mode(struct rest *q)
{
    const char *mode = mode_shown(q);
    return mode ? json_pack("{s:s}", "mode", mode)
                : rest_fail(q, REST_NO_MODE, "Subject '%s' has no mode of its own.", q->name);
}

/* Whether the request's subject or context has versions. GLOBAL_CONTEXT stands for all contexts. */
static bool has_versions(const struct rest *q, bool deleted)
{
    if (strcmp(q->name, GLOBAL_CONTEXT) != 0) return catalog_has_versions(q->catalog, q->subject, deleted);
    for (size_t i = 0; i < q->catalog->subjects_n; i++)
        if (catalog_version(q->catalog->subjects[i], VERSION_LATEST, deleted)) return true;
    return false;
}

json_t *rest_put_mode(struct rest *q)
{
    static const char *const modes[] = {DEFAULT_MODE, "READONLY", FROZEN_MODE, "IMPORT", NULL};
    const char *mode = word_find(modes, member_text(q->body, "mode"));
    if (json_is_null(json_object_get(q->body, "mode"))) {
        if (q->subject && q->subject->mode) changes_set_mode(q->changes, q->name, NULL);
        return json_object();
    }
    if (!mode)
        return rest_fail(q, REST_BAD_MODE,
                         "Invalid mode: use READWRITE, READONLY, READONLY_OVERRIDE or IMPORT.");
    if (!rest_check_name(q, true)) return NULL;
    /* An import chooses IDs, which the whole context shares. */
    if (strcmp(mode, "IMPORT") == 0 && !rest_check_right(q, RIGHT_WRITE, rest_qualify(q, q->name, "")))
        return NULL;
    if (strcmp(mode, "IMPORT") == 0 && strcmp(rest_mode(q), mode) != 0 && !rest_flag(q, "force")) {
        if (has_versions(q, false))
            return rest_fail(q, REST_NOT_PERMITTED,
                             "Schemas exist already; add force=true to import beside them.");
        if (has_versions(q, true))
            return rest_fail(q, REST_NOT_PERMITTED,
                             "Soft-deleted schemas exist, which old records may need; add force=true to "
                             "import beside them, or delete them with permanent=true.");
    }
    changes_set_mode(q->changes, q->name, mode);
    return json_pack("{s:s}", "mode", mode);
}

json_t *rest_delete_mode(struct rest *q)
{
    const char *mode = mode_shown(q);
    bool recursive = rest_flag(q, "recursive");
    if (!mode && !recursive) return rest_fail(q, REST_NO_SUBJECT, "Subject '%s' not found.", q->name);
    for (size_t i = 0; i < q->catalog->subjects_n; i++) {
        const struct subject *s = q->catalog->subjects[i];
        if (s->mode && (recursive ? catalog_covers(q->subject, s) : s == q->subject) && rest_may_delete(q))
            changes_set_mode(q->changes, s->name, NULL);
    }
    return json_pack("{s:s*}", "mode", mode);
}
