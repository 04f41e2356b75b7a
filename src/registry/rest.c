/* Takes a request apart and routes it to its handler. */
#include "registry/rest_int.h"
#include "base/percent.h"
#include "base/text.h"

#include <stdlib.h>
#include <strings.h>

#define APICURIO "/apis/registry/v3"
#define SEGMENTS_MAX 11
#define NAME_BYTES_MAX 1024
#define BODY_VALUES_MAX 50000 /* a parsed value takes a hundred times the memory of the shortest text */

/* In a path, $ stands for a subject or an alias, @ for a subject or context itself, and # for the argument.
 * Apicurio's paths have % for a group and & for an artifact. */
static const struct route {
    const char *method, *path;
    rest_handler *handler;
} routes[] = {
    {"GET", "", rest_get_root},
    {"GET", "/v1/metadata/id", rest_get_cluster},
    {"GET", "/v1/metadata/version", rest_get_server_version},
    {"GET", "/contexts", rest_get_contexts},
    {"DELETE", "/contexts/#", rest_delete_context},
    {"GET", "/schemas", rest_get_schemas},
    {"GET", "/schemas/types", rest_get_types},
    {"GET", "/schemas/ids/#", rest_get_id},
    {"GET", "/schemas/ids/#/schema", rest_get_id_text},
    {"GET", "/schemas/ids/#/subjects", rest_get_id_subjects},
    {"GET", "/schemas/ids/#/versions", rest_get_id_versions},
    {"GET", "/schemas/guids/#", rest_get_guid},
    {"GET", "/schemas/guids/#/ids", rest_get_guid_ids},
    {"GET", "/subjects", rest_get_subjects},
    {"POST", "/subjects/$", rest_look_up},
    {"DELETE", "/subjects/$", rest_delete_subject},
    {"GET", "/subjects/$/metadata", rest_get_by_metadata},
    {"GET", "/subjects/$/versions", rest_get_versions},
    {"POST", "/subjects/$/versions", rest_register},
    {"GET", "/subjects/$/versions/#", rest_get_version},
    {"DELETE", "/subjects/$/versions/#", rest_delete_version},
    {"GET", "/subjects/$/versions/#/schema", rest_get_version_text},
    {"GET", "/subjects/$/versions/#/referencedby", rest_get_referrers},
    {"POST", "/compatibility/subjects/$/versions", rest_test},
    {"POST", "/compatibility/subjects/$/versions/#", rest_test},
    {"GET", "/config", rest_get_config},
    {"PUT", "/config", rest_put_config},
    {"DELETE", "/config", rest_delete_config},
    {"GET", "/config/@", rest_get_config},
    {"PUT", "/config/@", rest_put_config},
    {"DELETE", "/config/@", rest_delete_config},
    {"GET", "/mode", rest_get_mode},
    {"PUT", "/mode", rest_put_mode},
    {"DELETE", "/mode", rest_delete_mode},
    {"GET", "/mode/@", rest_get_mode},
    {"PUT", "/mode/@", rest_put_mode},
    {"DELETE", "/mode/@", rest_delete_mode},
    {"POST", APICURIO "/groups/%/artifacts", rest_apicurio_create},
    {"GET", APICURIO "/groups/%/artifacts/&/versions/#", rest_apicurio_get_version},
    {"GET", APICURIO "/groups/%/artifacts/&/versions/#/content", rest_apicurio_get_text},
    {"GET", APICURIO "/groups/%/artifacts/&/versions/#/references", rest_apicurio_get_references},
    {"GET", APICURIO "/ids/contentIds/#", rest_apicurio_get_text},
    {"GET", APICURIO "/ids/contentIds/#/references", rest_apicurio_get_references},
    {"GET", APICURIO "/ids/globalIds/#", rest_apicurio_get_text},
    {"GET", APICURIO "/ids/globalIds/#/references", rest_apicurio_get_references},
    {"POST", APICURIO "/search/versions", rest_apicurio_search},
};

/* ---- for handlers ---- */

void *rest_fail(struct rest *q, enum rest_error code, const char *fmt, ...)
{
    va_list ap;
    if (q->error) return NULL;
    q->error = code;
    va_start(ap, fmt);
    strbuf_vprintf(&q->message, fmt, ap);
    va_end(ap);
    return NULL;
}

json_t *rest_keep(struct rest *q, json_t *v)
{
    if (v) json_array_append_new(q->kept, v);
    return v;
}

const char *rest_parameter(const struct rest *q, const char *name, const char *otherwise)
{
    const char *value = json_string_value(json_array_get(json_object_get(q->query, name), 0));
    return value ? value : otherwise;
}

bool rest_flag(const struct rest *q, const char *name)
{
    return strcasecmp(rest_parameter(q, name, ""), "true") == 0;
}

const char *rest_qualify(struct rest *q, const char *parent, const char *name)
{
    if (strncmp(name, ":.", 2) != 0) {
        int n = (int)catalog_context_length(parent);
        return n ? arena_printf(&q->arena, "%.*s%s", n, parent, name) : name;
    }
    if (!catalog_context_length(name)) name = arena_printf(&q->arena, "%s:", name);
    while (strncmp(name, ":.:", 3) == 0) name += 3;
    return name;
}

const char *rest_follow_alias(struct rest *q, const char *name)
{
    const struct subject *s = catalog_subject(q->catalog, name);
    const char *alias = s && s != s->context ? member_text(s->config, "alias") : NULL;
    return alias && *alias ? rest_qualify(q, name, alias) : name;
}

int32_t rest_version_number(struct rest *q)
{
    int64_t n;
    if (strcasecmp(q->argument, "latest") == 0) return VERSION_LATEST;
    if (text_i64(slice_cstr(q->argument), &n) && (n == VERSION_LATEST || (n > 0 && n <= INT32_MAX)))
        return (int32_t)n;
    rest_fail(q, REST_BAD_VERSION, "Invalid version '%s': use a number from 1 to %d, or \"latest\".",
              q->argument, INT32_MAX);
    return 0;
}

bool rest_may_delete(struct rest *q)
{
    q->deletes = true;
    q->partial |= q->changes->n >= q->request->deletions_max;
    return !q->partial;
}

bool rest_has_right(const struct rest *q, enum right needed, const char *name)
{
    return !q->request->rights || rights_allow(q->request->rights, needed, name);
}

bool rest_check_right(struct rest *q, enum right needed, const char *name)
{
    const char *verb = needed == RIGHT_WRITE ? "write" : "read";
    if (rest_has_right(q, needed, name)) return true;
    if (*name) rest_fail(q, REST_FORBIDDEN, "The request needs the right to %s '%s'.", verb, name);
    else rest_fail(q, REST_FORBIDDEN, "The request needs the right to %s all subjects.", verb);
    return false;
}

bool rest_check_name(struct rest *q, bool context_allowed)
{
    const char *own = q->name + catalog_context_length(q->name);
    bool reserved = strcmp(own, "__GLOBAL") == 0 || strcmp(own, "__EMPTY") == 0 || strcmp(own, "*") == 0 ||
                    strncmp(own, ":*:", 3) == 0 || strncmp(q->name, ":.__GLOBAL:", 11) == 0;
    if (*own ? reserved : !context_allowed)
        rest_fail(q, REST_BAD_SUBJECT, "The subject name '%s' is reserved.", q->name);
    if (strlen(q->name) > NAME_BYTES_MAX)
        rest_fail(q, REST_BAD_SUBJECT, "A subject name can have at most %d bytes.", NAME_BYTES_MAX);
    for (const char *p = q->name; *p; p++)
        if ((uint8_t)*p < ' ' || *p == 0x7f)
            rest_fail(q, REST_BAD_SUBJECT, "A subject name cannot contain control characters.");
    return !q->error;
}

bool rest_check_subject(struct rest *q, bool deleted)
{
    if (!catalog_version(q->subject, VERSION_LATEST, deleted))
        rest_fail(q, REST_NO_SUBJECT, "Subject '%s' not found.", q->name);
    return !q->error;
}

bool rest_check_rules(struct rest *q, const json_t *rule_set)
{
    const char *problem = content_rules_problem(rule_set);
    if (problem) rest_fail(q, REST_BAD_RULES, "Invalid rule set: %s.", problem);
    return !q->error;
}

/* ---- reading the request ---- */

static const char *decode(struct rest *q, const char *p, size_t n)
{
    char *text = percent_decoded(p, n, '/');
    const json_t *checked = rest_keep(q, json_string(text));
    free(text);
    if (!checked || memmem(p, n, "%00", 3))
        rest_fail(q, REST_BAD_REQUEST, "The URL is not valid UTF-8 text.");
    return checked ? json_string_value(checked) : "";
}

static void read_query(struct rest *q, const char *query)
{
    char *p = arena_strndup(&q->arena, query, strlen(query));
    for (char *plus = p; (plus = strchr(plus, '+')) != NULL;) *plus = ' ';
    for (size_t n; *p; p += n + (p[n] == '&')) {
        n = strcspn(p, "&");
        size_t name_n = strcspn(p, "=&"), value_at = min_size(name_n + 1, n);
        const char *name = decode(q, p, name_n);
        json_t *values = json_object_get(q->query, name);
        if (!values) json_object_set_new(q->query, name, values = json_array());
        json_array_append_new(values, json_string(decode(q, p + value_at, n - value_at)));
    }
}

/* Splits before decoding, because subjects may contain slashes. Returns the number of segments; a path
 * that fills the array matches no route. */
static size_t read_target(struct rest *q, const char *segments[SEGMENTS_MAX])
{
    const char *p = q->request->target, *query = strchr(p, '?');
    size_t count = 0;
    if (query) read_query(q, query + 1);
    for (size_t n; count < SEGMENTS_MAX && (n = strcspn(p += strspn(p, "/"), "/?")) > 0; p += n)
        segments[count++] = decode(q, p, n);
    return count;
}

static size_t count_values(struct slice json)
{
    size_t count = 0;
    bool quoted = false;
    for (size_t i = 0; i < json.n; i++) {
        uint8_t c = json.p[i];
        if (c == '\\') i++;
        else if (c == '"') quoted = !quoted;
        else count += !quoted && (c == ',' || c == '[' || c == '{');
    }
    return count;
}

static json_t *read_body(struct rest *q)
{
    struct slice text = text_skip_mark(q->request->body);
    json_error_t e;
    if (count_values(text) > BODY_VALUES_MAX)
        return rest_fail(q, REST_BAD_REQUEST, "The request body has more than %d values.", BODY_VALUES_MAX);
    json_t *body = rest_keep(q, json_loadb((const char *)text.p, text.n, 0, &e));
    if (!body)
        return rest_fail(q, REST_BAD_REQUEST, "The request body is not valid JSON: line %d: %s.", e.line,
                         e.text);
    return json_is_object(body) ? body
                                : rest_fail(q, REST_BAD_REQUEST, "The request body must be a JSON object.");
}

/* Accepts "test", ".test" and ":.test:". */
static const char *read_context(struct rest *q, const char *text)
{
    text += *text == ':';
    text += *text == '.';
    size_t n = strcspn(text, ":");
    if (text[n] && text[n + 1]) rest_fail(q, REST_BAD_REQUEST, "A context name cannot contain a colon.");
    return n ? arena_printf(&q->arena, ":.%.*s:", (int)n, text) : "";
}

static bool route_match(struct rest *q, const char *path, const char **segments, size_t n)
{
    q->name = q->context;
    q->argument = q->group = q->artifact = NULL;
    for (size_t i = 0; i < n; i++) {
        if (!*path++) return false;
        struct slice word = slice_of(path, strcspn(path, "/"));
        if (*path == '#') q->argument = segments[i];
        else if (*path == '%') q->group = segments[i];
        else if (*path == '&') q->artifact = segments[i];
        else if (*path == '@') q->name = rest_qualify(q, q->context, segments[i]);
        else if (*path == '$') q->name = rest_follow_alias(q, rest_qualify(q, q->context, segments[i]));
        else if (!slice_eq_cstr(word, segments[i])) return false;
        path += word.n;
    }
    return !*path;
}

static bool is_apicurio(const char *target)
{
    return strncmp(target, "/apis/registry/", 15) == 0;
}

/* Handlers check the subjects that the path does not name. */
static bool route_check_right(struct rest *q, const struct route *r)
{
    if (strcmp(r->method, "PUT") == 0 || strcmp(r->method, "DELETE") == 0 || r->handler == rest_register)
        return rest_check_right(q, RIGHT_WRITE, q->name);
    return !strpbrk(r->path, "$@") || rest_check_right(q, RIGHT_READ, q->name);
}

static json_t *dispatch(struct rest *q)
{
    const char *segments[SEGMENTS_MAX], *method = q->request->method;
    size_t n = read_target(q, segments), skipped = 0;
    bool known = false;
    if (strcmp(method, "HEAD") == 0) method = "GET";
    if (n >= 2 && strcmp(segments[0], "contexts") == 0) {
        q->context = read_context(q, segments[1]);
        q->in_context = true;
        skipped = n > 2 ? 2 : 0;
    }
    for (const struct route *r = routes; r < routes + NELEMS(routes); r++) {
        if (skipped && is_apicurio(r->path)) continue;
        if (!route_match(q, r->path, segments + skipped, n - skipped)) continue;
        known = true;
        if (strcmp(r->method, method) != 0) continue;
        if (!route_check_right(q, r)) return NULL;
        q->subject = catalog_subject(q->catalog, q->name);
        bool has_body = strcmp(method, "POST") == 0 || strcmp(method, "PUT") == 0;
        if (has_body && r->handler != rest_apicurio_search) q->body = read_body(q);
        return q->error ? NULL : r->handler(q);
    }
    if (!known && is_apicurio(q->request->target))
        return rest_fail(q, REST_NO_RESOURCE,
                         "The registry serves only the calls that Apicurio's serializers make to " APICURIO
                         ".");
    return known ? rest_fail(q, REST_BAD_METHOD, "HTTP 405 Method Not Allowed")
                 : rest_fail(q, REST_NO_RESOURCE, "HTTP 404 Not Found");
}

/* ---- responding ---- */

static int dump_cb(const char *p, size_t n, void *out)
{
    strbuf_add(out, p, n);
    return 0;
}

void rest_response_fini(struct rest_response *r)
{
    strbuf_fini(&r->text);
    changes_fini(&r->changes);
    *r = (struct rest_response){0};
}

static void response_begin(struct rest_response *out, const char *target, int status)
{
    rest_response_fini(out);
    out->status = status;
    out->content_type = is_apicurio(target) ? "application/json" : "application/vnd.schemaregistry.v1+json";
}

void rest_refuse(struct rest_response *out, const char *target, enum rest_error code, const char *message)
{
    response_begin(out, target, (int)(code < 1000 ? code : code / 100));
    out->error = code;
    if (is_apicurio(target)) {
        if (out->status == 422) out->status = 400; /* its clients drop the message of a 422 */
        strbuf_printf(&out->text, "{\"status\":%d,\"title\":", out->status);
    } else {
        strbuf_printf(&out->text, "{\"error_code\":%d,\"message\":", (int)code);
    }
    strbuf_add_json(&out->text, slice_cstr(message));
    strbuf_add_char(&out->text, '}');
}

void rest_answer(const struct catalog *c, const struct rest_request *request, struct rest_response *out)
{
    struct rest q = {
        .catalog = c, .request = request, .context = "", .changes = &out->changes, .kept = json_array()};
    response_begin(out, request->target, 200);
    out->changes.catalog = c;
    arena_init(&q.arena);
    q.query = rest_keep(&q, json_object());
    const json_t *result = rest_keep(&q, dispatch(&q));
    ASSERT(result || q.error);
    out->deletes = q.deletes;
    out->partial = q.partial;
    if (q.error) rest_refuse(out, request->target, q.error, strbuf_cstr(&q.message));
    else if (json_is_null(result)) out->status = 204;
    else if (json_is_string(result))
        strbuf_add(&out->text, json_string_value(result), json_string_length(result));
    else json_dump_callback(result, dump_cb, &out->text, JSON_COMPACT | JSON_ENCODE_ANY);
    json_decref(q.kept);
    strbuf_fini(&q.message);
    arena_fini(&q.arena);
}
