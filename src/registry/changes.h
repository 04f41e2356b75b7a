/* The records of the schemas topic, in the format of Confluent's registry (docs/REGISTRY.md). */
#ifndef MOLDAU_CHANGES_H
#define MOLDAU_CHANGES_H

#include "kp/batch.h"
#include "registry/catalog.h"

/* Replays one record. Returns why it was skipped, or NULL. Unknown key types are ignored. */
const char *changes_apply(struct catalog *c, struct slice key, struct slice value, int64_t time_ms);

/* Records to append as one batch. Set catalog and zero the rest. */
struct changes {
    const struct catalog *catalog;
    struct batch_pair *records;
    size_t n, cap;
};
void changes_fini(struct changes *out);

void changes_add_version(struct changes *out, const char *subject, int32_t number, int32_t id,
                         json_t *content);
void changes_delete_version(struct changes *out, const struct version *v, bool permanent);
/* Soft-deletes all versions. */
void changes_delete_subject(struct changes *out, const struct subject *s);
/* A NULL config or mode removes the setting. */
void changes_set_config(struct changes *out, const char *subject, json_t *config);
void changes_set_mode(struct changes *out, const char *subject, const char *mode);
/* Declares or removes the subject's context. */
void changes_set_context(struct changes *out, const char *subject, bool declared);
/* Must accompany permanent deletions: compaction removes every other trace of their IDs. */
void changes_keep_ids(struct changes *out);

#endif
