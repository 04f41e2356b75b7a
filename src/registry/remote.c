/* A record names its schema in front of its payload or in a header:
 *
 *   0x00  ID (4 bytes, at least 0)  [Protobuf's message indexes]
 *   0x01  GUID (16 bytes)           [Protobuf's message indexes]      only in a header
 *
 * Schemas are cached by the path of their request. A full cache is emptied. */
#include "registry/remote.h"
#include "base/uuid_hex.h"
#include "base/grow.h"
#include "base/hash.h"
#include "base/percent.h"
#include "base/topic_name.h"
#include "os/blocking.h"
#include "registry/catalog.h"
#include "registry/remote_http.h"
#include "schema/jsondoc.h"
#include "schema/octets.h"

#include <stdlib.h>
#include <strings.h>

#define ID_PREFIX_BYTES 5
#define GUID_PREFIX_BYTES 17
#define CACHE_ENTRIES_MAX 2000
#define CACHE_TEXT_BYTES_MAX ((size_t)16 << 20)
#define REFERENCES_MAX 1000
#define CONTEXTS_MAX 100
#define TOPIC_BYTES_MAX 249
#define LATEST_MS 1000 /* for how long a subject's latest version is trusted */

/* A guessed subject is the path's query, which is dropped if the registry rejects it. */
enum path_kind { PATH_EXACT, PATH_LATEST, PATH_GUESSED_SUBJECT };

struct cached {
    struct schema *schema;
    int32_t id;
    bool encrypts;
    bool forbidden;
    bool in_subject;   /* the guessed subject has the ID */
    bool not_for_keys; /* the registry forbids it, or has it only under subjects of values */
    int rc;
    struct strbuf why;
    size_t text_bytes;
    uint64_t text_hash; /* includes its references */
    int64_t expires_ms;
    struct cached *next;
};

struct remote {
    struct remote_http *http;
    bool keep_field_names;
    bool has_context; /* the URL names one */
    struct lookup cache;
    struct cached *entries;
    size_t text_bytes;
    struct strbuf path;
};

/* The references of a schema that is being loaded. */
struct sources {
    json_t *responses; /* by name; they own the texts */
    const json_t *preferred; /* references that replace those to older versions; may be NULL */
    struct schema_source *v;
    size_t n, cap, bytes;
    uint64_t hash;
};

int remote_new(struct os *os, const char *url, settings_cb *get, const void *arg, struct remote **out,
               struct strbuf *why)
{
    struct remote_http *http;
    int rc = remote_http_new(os, url, get, arg, &http, why);
    if (rc) return rc;
    *out = xmalloc(sizeof **out);
    **out = (struct remote){
        .http = http,
        .has_context = strstr(url, "/contexts/") != NULL,
        .keep_field_names = get && slice_eq_cstr(slice_cstr(get(arg, "preserve.json.field.name")), "true")};
    return 0;
}

static void cached_clear(struct remote *r, struct cached *e)
{
    r->text_bytes -= e->text_bytes;
    schema_free(e->schema);
    strbuf_fini(&e->why);
    *e = (struct cached){.next = e->next};
}

static void cache_clear(struct remote *r)
{
    for (; r->entries; r->entries = r->entries->next) cached_clear(r, r->entries);
    lookup_fini(&r->cache);
    r->cache = (struct lookup){0};
}

void remote_free(struct remote *r)
{
    if (!r) return;
    cache_clear(r);
    remote_http_free(r->http);
    strbuf_fini(&r->path);
    free(r);
}

int remote_get(struct remote *r, const char *path, struct strbuf *body, struct strbuf *why)
{
    return remote_http_call(r->http, path, NULL, body, why);
}

int remote_send(struct remote *r, const char *method, const char *path, const char *request,
                struct strbuf *body, struct strbuf *why)
{
    return remote_http_send(r->http, method, path, request, body, why);
}

static void path_of_subject(struct remote *r, const char *subject)
{
    strbuf_reset(&r->path);
    strbuf_add_cstr(&r->path, "/subjects/");
    percent_add(&r->path, slice_cstr(subject));
}

static size_t context_length(const char *subject)
{
    return subject ? catalog_context_length(subject) : 0;
}

/* Returns the context that a subject names, or else `otherwise`. */
static struct slice context_of(const char *subject, struct slice otherwise)
{
    return context_length(subject) ? slice_of(subject, context_length(subject)) : otherwise;
}

/* A referenced subject without a context lies in that of its referrer. */
static void path_of_reference(struct remote *r, struct slice context, const json_t *reference)
{
    const char *subject = jsondoc_text(reference, "subject");
    path_of_subject(r, "");
    if (!context_length(subject)) percent_add(&r->path, context);
    percent_add(&r->path, slice_cstr(subject));
    strbuf_printf(&r->path, "/versions/%lld?deleted=true",
                  json_integer_value(json_object_get(reference, "version")));
}

static void path_of_id(struct remote *r, int32_t id)
{
    strbuf_reset(&r->path);
    strbuf_add_cstr(&r->path, "/schemas/ids/");
    strbuf_add_i64(&r->path, id);
}

static void path_of_guid(struct remote *r, const uint8_t *guid)
{
    char id[UUID_HEX_BYTES];
    strbuf_reset(&r->path);
    strbuf_printf(&r->path, "/schemas/guids/%s?referenceFormat=qualified", uuid_format_hex(guid, id));
}

static int32_t id_of(const json_t *response)
{
    const json_t *id = json_object_get(response, "id");
    return json_is_integer(id) && (uint64_t)json_integer_value(id) <= INT32_MAX
               ? (int32_t)json_integer_value(id)
               : -1;
}

static int response_refuse(struct strbuf *why)
{
    strbuf_add_cstr(why, "the response is not that of a schema registry");
    return ERR_IO;
}

/* Asks r->path. The answer to a GET must have a schema, and that to a POST an ID. The caller releases *out.
 */
static int json_call(struct remote *r, const char *request, json_t **out, struct strbuf *why)
{
    struct strbuf body = {0};
    int rc = remote_http_call(r->http, r->path.s, request, &body, why);
    *out = rc ? NULL : json_loadb(strbuf_cstr(&body), body.n, JSON_ALLOW_NUL, NULL);
    strbuf_fini(&body);
    return rc || (request ? id_of(*out) >= 0 : jsondoc_text(*out, "schema") != NULL) ? rc
                                                                                     : response_refuse(why);
}

static const json_t *reference_choose(const struct sources *s, const json_t *reference)
{
    for (size_t i = 0; i < min_size(json_array_size(s->preferred), REFERENCES_MAX); i++) {
        const json_t *other = json_array_get(s->preferred, i);
        if (json_equal(json_object_get(other, "name"), json_object_get(reference, "name")) &&
            json_equal(json_object_get(other, "subject"), json_object_get(reference, "subject")) &&
            json_integer_value(json_object_get(other, "version")) >
                json_integer_value(json_object_get(reference, "version")))
            return other;
    }
    return reference;
}

/* context is the one in which the response was asked for. The registry does not name the default one. */
static int references_load(struct remote *r, const json_t *response, struct slice context, struct sources *s,
                           struct strbuf *why)
{
    context = context_of(jsondoc_text(response, "subject"), context);
    const json_t *references = json_object_get(response, "references");
    struct slice text = jsondoc_slice(json_object_get(response, "schema"));
    s->bytes += text.n;
    s->hash = hash_bytes(s->hash, text.p, text.n);
    if (s->bytes > SCHEMA_TEXT_BYTES_MAX || json_object_size(s->responses) > REFERENCES_MAX) {
        strbuf_add_cstr(why, "the schema exceeds 1,000 references or 8 MiB");
        return ERR_FORMAT;
    }
    for (size_t i = 0; i < json_array_size(references); i++) {
        const json_t *reference = json_array_get(references, i);
        const char *name = jsondoc_text(reference, "name");
        json_t *referenced;
        if (!name) return response_refuse(why);
        if (json_object_get(s->responses, name)) continue;
        path_of_reference(r, context, reference_choose(s, reference));
        int rc = json_call(r, NULL, &referenced, why);
        json_object_set_new(s->responses, name, referenced);
        if (rc == 0)
            rc = references_load(r, referenced, context_of(jsondoc_text(reference, "subject"), context), s,
                                 why);
        if (rc) return rc == ERR_NOENT ? ERR_FORMAT : rc; /* the schema itself exists */
        s->v = grown_z(s->v, s->n, &s->cap, sizeof *s->v);
        s->v[s->n++] = (struct schema_source){name, jsondoc_slice(json_object_get(referenced, "schema"))};
    }
    return 0;
}

/* preferred: as in struct sources. */
static int cached_parse(struct remote *r, struct cached *e, enum schema_type type, const json_t *response,
                        const json_t *preferred)
{
    struct sources s = {.responses = json_object(), .preferred = preferred};
    int rc = references_load(r, response, slice_cstr(""), &s, &e->why);
    if (rc == 0)
        rc = schema_new_stored(type, jsondoc_slice(json_object_get(response, "schema")), s.v, s.n, &e->schema,
                               &e->why);
    if (rc == 0 && r->keep_field_names) schema_keep_field_names(e->schema);
    if (rc == 0) r->text_bytes += e->text_bytes = s.bytes;
    e->text_hash = s.hash;
    json_decref(s.responses);
    free(s.v);
    return rc;
}

static bool rules_encrypt(const json_t *rules)
{
    for (size_t i = 0; i < json_array_size(rules); i++) {
        const json_t *rule = json_array_get(rules, i);
        const char *type = jsondoc_text(rule, "type");
        if (type && (strcasecmp(type, "ENCRYPT") == 0 || strcasecmp(type, "ENCRYPT_PAYLOAD") == 0) &&
            !json_is_true(json_object_get(rule, "disabled")))
            return true;
    }
    return false;
}

/* Whether the guessed subject of r->path is known to be in no other context than the default one. Otherwise
 * the ID alone may name another schema. */
static bool guess_is_in_default_context(struct remote *r)
{
    struct strbuf body = {0}, why = {0}, path = {0};
    int rc = remote_http_call(r->http, "/contexts", NULL, &body, &why);
    json_t *contexts = rc ? NULL : json_loadb(strbuf_cstr(&body), body.n, 0, NULL);
    bool is = rc == ERR_NOENT || (json_is_array(contexts) && json_array_size(contexts) <= CONTEXTS_MAX);
    for (size_t i = 0; is && i < json_array_size(contexts); i++) {
        struct slice name = jsondoc_slice(json_array_get(contexts, i));
        if (slice_eq_cstr(name, ".")) continue;
        strbuf_reset(&path);
        strbuf_add_cstr(&path, "/subjects/%3A");
        percent_add(&path, name);
        strbuf_printf(&path, "%%3A%s/versions?deleted=true", strchr(r->path.s, '=') + 1);
        is = remote_http_call(r->http, path.s, NULL, &body, &why) == ERR_NOENT;
    }
    json_decref(contexts);
    strbuf_fini(&body);
    strbuf_fini(&why);
    strbuf_fini(&path);
    return is;
}

static bool ends_with(const char *text, const char *end)
{
    return text && strlen(text) >= strlen(end) && strcmp(text + strlen(text) - strlen(end), end) == 0;
}

/* Of the ID in r->path. A schema's description names only one of its subjects. */
static bool id_is_only_for_values(struct remote *r)
{
    struct strbuf body = {0}, why = {0}, path = {0};
    strbuf_printf(&path, "%.*s/subjects", (int)strcspn(r->path.s, "?"), r->path.s);
    int rc = remote_http_call(r->http, path.s, NULL, &body, &why);
    json_t *subjects = rc ? NULL : json_loadb(strbuf_cstr(&body), body.n, 0, NULL);
    bool is = json_array_size(subjects) > 0;
    for (size_t i = 0; is && i < json_array_size(subjects); i++)
        is = ends_with(json_string_value(json_array_get(subjects, i)), "-value");
    json_decref(subjects);
    strbuf_fini(&body);
    strbuf_fini(&why);
    strbuf_fini(&path);
    return is;
}

static int cached_load(struct remote *r, struct cached *e, enum path_kind kind)
{
    enum schema_type type = SCHEMA_AVRO;
    json_t *response;
    bool for_key = kind == PATH_GUESSED_SUBJECT && ends_with(r->path.s, "-key");
    int rc = json_call(r, NULL, &response, &e->why), status = remote_http_status(r->http);
    const char *subject = jsondoc_text(response, "subject"), *colon = subject ? strrchr(subject, ':') : NULL;
    e->in_subject = kind == PATH_GUESSED_SUBJECT && subject &&
                    strcmp(colon ? colon + 1 : subject, strrchr(r->path.s, '=') + 1) == 0;
    if (kind == PATH_GUESSED_SUBJECT &&
        (rc == ERR_NOENT || (status == 403 && (r->has_context || guess_is_in_default_context(r))))) {
        strbuf_reset(&e->why);
        octets_truncate(&r->path, strcspn(r->path.s, "?"));
        rc = json_call(r, NULL, &response, &e->why);
        status = remote_http_status(r->http);
    } else if (kind == PATH_GUESSED_SUBJECT && status == 403)
        strbuf_add_cstr(&e->why,
                        "; if no other context has that subject, end the registry's URL with /contexts/.");
    e->forbidden = status == 403;
    e->not_for_keys = for_key && (status == 403 || (ends_with(jsondoc_text(response, "subject"), "-value") &&
                                                    id_is_only_for_values(r)));
    const char *type_name = jsondoc_text(response, "schemaType");
    if (rc == 0 && type_name && !schema_type_parse(type_name, &type)) {
        strbuf_add_cstr(&e->why, "the schema is not Avro, Protobuf or JSON Schema");
        rc = ERR_FORMAT;
    }

    const json_t *preferred = type == SCHEMA_PROTOBUF ? json_object_get(response, "references") : NULL;
    if (rc == 0) rc = cached_parse(r, e, type, response, preferred);
    if (rc == ERR_FORMAT && preferred) { /* a newer version may lack a type that another file needs */
        strbuf_reset(&e->why);
        rc = cached_parse(r, e, type, response, NULL);
    }

    const json_t *rules = json_object_get(response, "ruleSet");
    e->encrypts = rules_encrypt(json_object_get(rules, "domainRules")) ||
                  rules_encrypt(json_object_get(rules, "encodingRules"));
    e->text_hash += e->encrypts; /* two contexts may give one ID to the same text with different rules */
    e->id = id_of(response);
    json_decref(response);
    return rc;
}

/* The entry for r->path, valid until the next call. */
static const struct cached *cache_get(struct remote *r, enum path_kind kind, struct strbuf *why)
{
    bool latest = kind == PATH_LATEST;
    struct cached *e = lookup_get(&r->cache, NULL, strbuf_slice(&r->path));
    if (!e) {
        if (r->cache.map.n >= CACHE_ENTRIES_MAX || r->text_bytes > CACHE_TEXT_BYTES_MAX) cache_clear(r);
        e = arena_zalloc(&r->cache.arena, 1, sizeof *e);
        e->next = r->entries;
        r->entries = e;
        lookup_put(&r->cache, NULL, strbuf_slice(&r->path), e);
    }
    if (e->expires_ms != INT64_MAX && os_now_mono_ms() >= e->expires_ms) {
        cached_clear(r, e);
        e->rc = cached_load(r, e, kind);
        if (e->rc == 0 && latest && e->id < 0) e->rc = response_refuse(&e->why);
        e->expires_ms =
            latest || e->rc ? os_now_mono_ms() + (latest ? LATEST_MS : REMOTE_RETRY_MS) : INT64_MAX;
    }
    strbuf_add_slice(why, strbuf_slice(&e->why));
    return e;
}

bool remote_is_framed(struct slice framed, struct slice id_header)
{
    struct slice s = id_header.p ? id_header : framed;
    return framed.p && s.n >= ID_PREFIX_BYTES &&
           ((*s.p == 0 && s.p[1] < 0x80) || (*s.p == 1 && id_header.n >= GUID_PREFIX_BYTES));
}

static bool name_ends_with(struct slice name, const char *end)
{
    return name.n >= strlen(end) && memcmp(name.p + name.n - strlen(end), end, strlen(end)) == 0;
}

/* Confluent's serializers append their header to those that a record has inherited, so the last one counts.
 * Retry topics have their first topic's name in front. */
void remote_note_header(struct remote_part *p, struct slice name, struct slice value)
{
    if (slice_eq_cstr(name, p->key ? REMOTE_KEY_HEADER : REMOTE_VALUE_HEADER)) p->id_header = value;
    if (remote_header_names_origin(name) && value.n && value.n <= TOPIC_BYTES_MAX &&
        !topic_name_is_failure_of(value, p->origin))
        p->origin = value;
}

bool remote_header_names_origin(struct slice name)
{
    return name_ends_with(name, "original-topic") || name_ends_with(name, ".errors.topic") ||
           slice_eq_cstr(name, "dead-letter-topic");
}

static void path_of_topic_id(struct remote *r, struct slice topic, bool key, int32_t id)
{
    path_of_id(r, id);
    strbuf_add_cstr(&r->path, "?subject=");
    percent_add(&r->path, topic);
    strbuf_add_cstr(&r->path, key ? "-key" : "-value");
}

bool remote_key_is_long(struct remote *r, const char *topic, struct slice key)
{
    struct strbuf why = {0};
    if (key.n != sizeof(int64_t)) return false;
    path_of_topic_id(r, slice_cstr(topic), true, (int32_t)load_be32(key.p + 1));
    bool is = cache_get(r, PATH_GUESSED_SUBJECT, &why)->not_for_keys;
    strbuf_fini(&why);
    return is;
}

int remote_decode(struct remote *r, const struct remote_part *p, const struct schema_view *view,
                  enum schema_type *type, int32_t *id, struct strbuf *json, struct strbuf *why)
{
    const struct slice framed = p->data, id_header = p->id_header;
    size_t why_n = why->n;
    struct slice rest = id_header.p ? id_header : framed, prefix;
    if (!remote_is_framed(framed, id_header) ||
        !octets_take(&rest, *rest.p ? GUID_PREFIX_BYTES : ID_PREFIX_BYTES, &prefix)) {
        strbuf_add_cstr(why, "Unknown magic byte: the data was not written with a schema registry");
        return ERR_FORMAT;
    }
    int32_t number = (int32_t)load_be32(prefix.p + 1);
    if (*prefix.p) path_of_guid(r, prefix.p + 1);
    else path_of_topic_id(r, slice_cstr(p->topic), p->key, number);
    const struct cached *e = cache_get(r, *prefix.p ? PATH_EXACT : PATH_GUESSED_SUBJECT, why);
    if (!*prefix.p && p->origin.n && !e->in_subject && (e->rc != ERR_IO || e->forbidden)) {
        octets_truncate(why, why_n);
        path_of_topic_id(r, p->origin, p->key, number);
        e = cache_get(r, PATH_GUESSED_SUBJECT, why);
    }
    if (e->rc) return e->rc;
    struct strbuf joined = {0};
    if (id_header.p) {
        strbuf_add_slice(&joined, rest);
        strbuf_add_slice(&joined, framed);
        rest = strbuf_slice(&joined);
    }
    int rc = schema_decode(e->schema, view, rest, json, why);
    strbuf_fini(&joined);
    if (rc == 0 && type) *type = schema_type_of(e->schema);
    if (rc == 0 && id) *id = *prefix.p ? e->id : number;
    return rc;
}

static const struct cached *writer_get(struct remote *r, const char *subject, int32_t *id, struct strbuf *why)
{
    if (*id >= 0) path_of_id(r, *id);
    else {
        path_of_subject(r, subject);
        strbuf_add_cstr(&r->path, "/versions/latest");
    }
    if (*id >= 0 && context_length(subject)) {
        strbuf_add_cstr(&r->path, "?subject=");
        percent_add(&r->path, slice_cstr(subject));
    }
    const struct cached *e = cache_get(r, *id < 0 ? PATH_LATEST : PATH_EXACT, why);
    if (e->rc == 0 && *id < 0) *id = e->id;
    return e;
}

#define OTHER_CONTEXT "the subject %s is in another context; add /contexts/NAME to the registry's URL"

int remote_resolve(struct remote *r, const char *subject, int32_t *id, struct strbuf *why)
{
    const struct cached *e = writer_get(r, subject, id, why);
    if (e->rc) return e->rc;
    /* Each context has its own IDs. */
    uint64_t wanted = e->text_hash;
    size_t start = why->n;
    e = writer_get(r, NULL, id, why);
    if (e->rc == ERR_IO || (e->rc == 0 && e->text_hash == wanted)) return e->rc;
    octets_truncate(why, start);
    strbuf_printf(why, OTHER_CONTEXT, subject);
    return ERR_FORMAT;
}

const struct schema *remote_schema(struct remote *r, int32_t id)
{
    struct strbuf ignored = {0};
    const struct cached *e = writer_get(r, NULL, &id, &ignored);
    strbuf_fini(&ignored);
    return e->rc ? NULL : e->schema;
}

int remote_check_context(struct remote *r, const char *subject, int32_t id, struct strbuf *why)
{
    const struct cached *e = writer_get(r, NULL, &id, why);
    if (e->rc) return e->rc;
    uint64_t written = e->text_hash;
    path_of_id(r, id);
    strbuf_add_cstr(&r->path, "?subject=");
    percent_add(&r->path, slice_cstr(subject));
    e = cache_get(r, PATH_GUESSED_SUBJECT, why);
    if (e->rc || e->text_hash == written) return e->rc;
    strbuf_printf(why, OTHER_CONTEXT, subject);
    return ERR_FORMAT;
}

int remote_encode(struct remote *r, const char *subject, int32_t id, const char *message,
                  enum schema_input input, struct slice json, struct strbuf *framed, struct strbuf *why)
{
    const struct cached *e = writer_get(r, subject, &id, why);
    uint8_t prefix[ID_PREFIX_BYTES] = {0};
    size_t start = framed->n;
    if (e->rc) return e->rc;
    if (e->encrypts) {
        strbuf_printf(
            why,
            "schema %d has an encryption rule, which moldau cannot run; produce with Confluent's serializers",
            id);
        return ERR_FORMAT;
    }
    store_be32(prefix + 1, (uint32_t)id);
    strbuf_add(framed, prefix, sizeof prefix);
    int rc = schema_encode_input(e->schema, message, input, json, framed, why);
    if (rc) octets_truncate(framed, start);
    return rc;
}

int remote_register(struct remote *r, const char *subject, const char *request, bool create, bool normalize,
                    int32_t *id, struct strbuf *why)
{
    json_t *response;
    path_of_subject(r, subject);
    strbuf_printf(&r->path, "%s%s", create ? "/versions" : "", normalize ? "?normalize=true" : "");
    int rc = json_call(r, request, &response, why);
    if (rc == 0) *id = id_of(response);
    json_decref(response);
    return rc;
}
