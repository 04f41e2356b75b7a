/* A blocking client of any registry with Confluent's API, for one thread at a time. It caches schemas, and
 * remembers failures for a few seconds, so that a topic of undecodable records does not flood the registry.
 *
 * Errors: ERR_IO if the registry is unreachable, fails or refuses the login; ERR_NOENT if it has no such
 * schema or subject; ERR_FORMAT if the record or the schema is invalid. Results and reasons are appended. */
#ifndef MOLDAU_REGISTRY_REMOTE_H
#define MOLDAU_REGISTRY_REMOTE_H

#include "client/security.h"
#include "os/os.h"
#include "schema/schema.h"

#define REMOTE_URL_SETTING "schema.registry.url"
#define REMOTE_KEY_HEADER "__key_schema_id"
#define REMOTE_VALUE_HEADER "__value_schema_id"

struct remote;
/* url may list several, separated by commas. get, which may be NULL, supplies the settings that
 * docs/SCHEMAS.md lists, during this call only. Sends no request. */
int remote_new(struct os *os, const char *url, settings_cb *get, const void *arg, struct remote **out,
               struct strbuf *why) MUST_USE;
/* NULL is allowed. */
void remote_free(struct remote *r);

/* A record's key or value. */
struct remote_part {
    const char *topic;
    bool key;
    struct slice data;
    struct slice id_header, origin; /* set by remote_note_header; null if there is no such header */
};
/* Call it for each of the record's headers, in their order. */
void remote_note_header(struct remote_part *p, struct slice name, struct slice value);
/* Whether a header of this name says from which topic a dead letter or a retry came. */
bool remote_header_names_origin(struct slice name);

/* Whether a key or value claims to have a schema. id_header is the value of its header, or null. */
bool remote_is_framed(struct slice framed, struct slice id_header);
/* Whether a key that looks framed is more likely a Long: it has 8 bytes, and the schema that it would name is
 * forbidden or one of values. */
bool remote_key_is_long(struct remote *r, const char *topic, struct slice key);
/* view, type and id may be NULL. The ID is -1 if the record has a GUID and the registry does not tell the ID.
 * Each context has its own IDs, so the subject of the topic's keys or values chooses among them. If that
 * lacks the ID, and the record is a dead letter, the subject of its first topic chooses. */
int remote_decode(struct remote *r, const struct remote_part *p, const struct schema_view *view,
                  enum schema_type *type, int32_t *id, struct strbuf *json, struct strbuf *why) MUST_USE;
/* As schema_encode_input. Uses the subject's latest version if id is negative. Refuses a schema with a rule
 * that encrypts. */
int remote_encode(struct remote *r, const char *subject, int32_t id, const char *message,
                  enum schema_input input, struct slice json, struct strbuf *framed,
                  struct strbuf *why) MUST_USE;
/* Fails if the readers of a topic with this subject would take the ID for another schema. */
int remote_check_context(struct remote *r, const char *subject, int32_t id, struct strbuf *why) MUST_USE;
/* Loads the schema that remote_encode would use, and sets *id to its ID. Fails unless that ID alone names the
 * same schema. */
int remote_resolve(struct remote *r, const char *subject, int32_t *id, struct strbuf *why) MUST_USE;
/* The schema with this ID, valid until the next call; NULL if it cannot be loaded. */
const struct schema *remote_schema(struct remote *r, int32_t id);
/* Registers a schema, or only looks it up unless create is set. request is the JSON that the API takes. */
int remote_register(struct remote *r, const char *subject, const char *request, bool create, bool normalize,
                    int32_t *id, struct strbuf *why) MUST_USE;
/* path is percent-encoded and begins with a slash. The response is not cached. */
int remote_get(struct remote *r, const char *path, struct strbuf *body, struct strbuf *why) MUST_USE;
/* The same with any method. request is JSON, or NULL. */
int remote_send(struct remote *r, const char *method, const char *path, const char *request,
                struct strbuf *body, struct strbuf *why) MUST_USE;

#endif
