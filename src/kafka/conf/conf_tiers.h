/* The settings of tiered storage that span several names: moldau.remote.*, or those of Aiven's plug-in in
 * their place, and those of the metadata topic. All come from the file. */
#ifndef MOLDAU_CONF_TIERS_H
#define MOLDAU_CONF_TIERS_H

#include "base/arena.h"
#include "conf/conf.h"

/* NULL means that a text is not set. */
struct conf_store {
    const char *url, *key_prefix;
    const char *endpoint, *region, *key_id, *secret, *storage_class, *sse, *sse_kms_key;
    int path_style; /* 1, 0, or -1 if it is not set */
    int32_t chunk_bytes;
    bool compress;
};
/* Returns true if tiered storage is enabled and has a store. */
bool conf_has_store(const struct conf *c);
/* Returns a sentence if a broker has tiered storage enabled without a store, and otherwise NULL. */
const char *conf_store_lack(const struct conf *c);
/* c has passed conf_finish. The texts live in a. */
void conf_store_init(struct conf_store *out, const struct conf *c, struct arena *a);

struct conf_tiers_topic {
    int32_t partitions_n, min_isr;
    int16_t replication_factor;
    int64_t retention_ms;
};
/* The settings with which __remote_log_metadata is created in a cluster of so many brokers. */
struct conf_tiers_topic conf_tiers_topic(const struct conf *c, int brokers_n);

/* Checks that a change of a topic's overrides switches tiered storage off or on only where that is allowed.
 * Returns 0 or ERR_INVALID_CONFIG. */
int conf_topic_check_switch(const struct conf *c, const struct conf_override *before, size_t before_n,
                            const struct conf_override *after, size_t after_n, struct strbuf *err) MUST_USE;
/* Returns the value of a boolean topic setting that has no default among the broker's. text may be null. */
bool conf_text_is_true(struct slice text);

#endif
