/* Imported topics: topics whose batches come from another cluster, at their own offsets. Pure.
 *
 *   (no topic) --begin--> HIDDEN or READABLE --finish--> FINISHED
 *   (a topic that the source had copied from here) --begin, take_over_below--> READABLE
 *
 * The state lies in ConfigRecords of resource type 0, which no API describes or alters, and which Apache
 * Kafka ignores. docs/FORMATS.md lists the keys.
 *
 * Invariants
 * 1. A partition's leader epoch is above that of every batch that was imported into it (part/import.h).
 * 2. Finishing gives all partitions one leader epoch, own_epoch. Batches below it are imported ones.
 * 3. own_epoch is far above the source's epochs, so the two clusters never use one epoch for different
 *    records. That lets the old source find the divergence in the ordinary way (KIP-595).
 * 4. A source's topic id is given out only once, since a broker that was away may still have its files.
 * 5. Importers reserve producer ids before they append, so new ids lie above all imported ones. */
#ifndef MOLDAU_IMPORTS_H
#define MOLDAU_IMPORTS_H

#include "ctl/ctl.h"
#include "kp/alter_imports.h"
#include "kp/import.h"

/* A broker that registers with this feature can host imported topics. It is never finalized. */
#define CTL_IMPORT_FEATURE "moldau.import"
#define CTL_IMPORT_LEVEL 2 /* adds mirrors' ids and memos, the times of copies, and the producers' floor */
#define CTL_RESOURCE_OWN 0 /* ConfigResource.Type.UNKNOWN */

/* The slices belong to the image. */
struct import {
    enum import_state state;
    struct slice owner, source_cluster_id;
    struct slice stopped; /* why nothing more is imported; null if the import goes on */
    struct uuid source_id;
    int32_t own_epoch, partitions_n; /* only when FINISHED; later partitions have nothing imported */
    /* Set for mirrored topics; 0 if not known. */
    int64_t began_ms;
    int32_t shared_below; /* after a take-over: both clusters had the batches of lower epochs */
    bool has_holes;       /* the source has compacted records before they were copied */
};
struct import import_of(const struct image *im, struct uuid topic_id);
/* Returns the topic whose state a resource of type CTL_RESOURCE_OWN holds, or NULL. */
struct image_topic *import_topic(const struct image *im, struct slice resource);
static inline bool import_runs(const struct import *x)
{
    return x->state == IMPORT_HIDDEN || x->state == IMPORT_READABLE;
}
/* Adds what the import means for the topic's partitions to their settings. */
void import_configure(const struct image *im, struct uuid topic_id, struct conf_topic *cfg);
/* Returns a topic that is being imported, or NULL. */
const struct image_topic *imports_running(const struct image *im);
/* Returns ERR_UNSUPPORTED_VERSION with why if a registered broker other than `self` cannot take part. */
int imports_check_brokers(const struct image *im, int32_t self, struct strbuf *why) MUST_USE;
/* Whether controllers have registered, and all of them lack CTL_IMPORT_LEVEL, as Apache Kafka does. */
bool imports_controllers_are_outdated(const struct image *im);
bool imports_some_controller_lacks(const struct image *im, const char *feature);
/* Returns a registered broker or controller that lacks CTL_IMPORT_LEVEL, or -1. */
int32_t imports_outdated_node(const struct image *im);
/* Returns ERR_UNSUPPORTED_VERSION with why if there is such a node. It would not know a mirror's ACLs. */
int imports_check_nodes(const struct image *im, struct strbuf *why);
/* Whether this controller is registered with the features of a moldau before FEATURE_OLDEST_RELEASE. */
bool imports_controller_is_too_old(const struct image *im, int32_t id);
/* Returns the time up to which a log that ends at end_offset has all of its source's records, or 0. */
int64_t import_current_ms(const struct image *im, struct uuid topic_id, int32_t index, int64_t end_offset);
/* Returns how many of the partition's offsets its source has deleted before they were copied. */
int64_t import_missed(const struct image *im, struct uuid topic_id, int32_t index);
/* No producer id below this one may be given out. */
int64_t imports_producer_floor(const struct image *im);
/* Raises that floor above the ids below producers_end. Call it at most once in a decision. */
void ctl_reserve_producers(const struct image *im, int64_t producers_end, struct ctl_records *rs);

/* Decides a whole request. Fills out, with memory from a; a topic with an error adds no records. */
void ctl_alter_imports(const struct image *im, struct ctl_now *now, const struct kp_alter_imports_request *q,
                       struct arena *a, struct ctl_records *rs, struct kp_alter_imports_response *out);
/* Makes a topic writable whose import runs. No imported batch has an epoch above source_epoch or its
 * partition's leader epoch. Returns own_epoch. */
int32_t ctl_finish_import(const struct image *im, const struct image_topic *t, int32_t source_epoch,
                          struct ctl_records *rs);
/* Adds the records that go with the deletion of a topic. */
void ctl_forget_import(const struct image *im, struct uuid topic_id, struct ctl_records *rs);

#endif
