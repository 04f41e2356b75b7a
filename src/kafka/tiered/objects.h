/* The three objects of a remote segment, as Aiven's plug-in for Apache Kafka stores them: .log, .indexes and
 * .rsm-manifest.
 *
 * Every function that takes a store blocks. It returns 0, or ERR_* with a sentence in why: ERR_NOENT for a
 * missing object, ERR_FORMAT for a damaged, truncated or encrypted one, and another code if the store failed.
 */
#ifndef MOLDAU_TIERED_OBJECTS_H
#define MOLDAU_TIERED_OBJECTS_H

#include "store/store.h"
#include "tiered/event.h"

/* Where and how a cluster stores its segments. Fixed at the start, and shared by all threads. */
struct tiered_place {
    struct store_conf store;
    const char *key_prefix; /* put before each key as it is; never NULL */
    int32_t chunk_bytes;
    bool compress;
};

/* Appends the key of a segment's objects, without a suffix. custom may override the prefix or the key. */
void tiered_key(const struct tiered_place *place, const struct tiered_id *id, int64_t start_offset,
                struct slice custom, struct strbuf *out);

enum tiered_index {
    TIERED_INDEX_OFFSET,
    TIERED_INDEX_TIME,
    TIERED_INDEX_PRODUCERS,
    TIERED_INDEX_EPOCHS,
    TIERED_INDEX_TXNS,
    TIERED_INDEXES_N
};

/* Uploads the objects of a TIERED_EVENT_NEW, the manifest last. fd has the segment's e->bytes. Memory does
 * not grow with the segment. A null indexes[TIERED_INDEX_TXNS] means that there is no such index. */
int tiered_upload(struct store *s, const struct tiered_place *place, const struct tiered_event *e, int fd,
                  const struct slice indexes[TIERED_INDEXES_N], struct strbuf *why) MUST_USE;
/* Removes the objects, the manifest first. Missing ones are no error. */
int tiered_delete(struct store *s, const char *key, struct strbuf *why) MUST_USE;

/* Immutable, so several threads may read one at the same time. */
struct tiered_manifest;
/* One request. Free the result with tiered_manifest_free. */
int tiered_manifest_get(struct store *s, const char *key, struct tiered_manifest **out,
                        struct strbuf *why) MUST_USE;
/* NULL is allowed. */
void tiered_manifest_free(struct tiered_manifest *m);
/* Returns the size of the segment before compression. */
int64_t tiered_manifest_log_bytes(const struct tiered_manifest *m);

struct tiered_indexes {
    struct slice v[TIERED_INDEXES_N]; /* empty if there is none */
    struct strbuf bytes;              /* which they point into; the caller's to free, also after an error */
};
/* One request. Verifies the checksum that tiered_upload appends, if the manifest says that there is one. */
int tiered_indexes_get(struct store *s, const char *key, const struct tiered_manifest *m,
                       struct tiered_indexes *out, struct strbuf *why) MUST_USE;
/* One request. Replaces the contents of out with this range of the segment, decompressed. bytes > 0. */
int tiered_log_get(struct store *s, const char *key, const struct tiered_manifest *m, int64_t from,
                   size_t bytes, struct strbuf *out, struct strbuf *why) MUST_USE;

/* ---- for tools that have only the store ---- */
#define TIERED_SUFFIX_LOG ".log"
#define TIERED_SUFFIX_INDEXES ".indexes"
#define TIERED_SUFFIX_MANIFEST ".rsm-manifest"

/* Returns the TIERED_EVENT_NEW that the manifest repeats, or NULL if it has no valid one. It lives as long as
 * m. */
const struct tiered_event *tiered_manifest_event(const struct tiered_manifest *m);
/* Returns the size that .log must have. */
int64_t tiered_manifest_stored_bytes(const struct tiered_manifest *m);
/* Undoes tiered_key for an object's name without the prefix. The topic borrows from name, and *suffix points
 * into it. Returns false if the name is not that of a segment's object. */
bool tiered_key_parse(const char *name, struct tiered_id *id, int64_t *start_offset,
                      const char **suffix) MUST_USE;

#endif
