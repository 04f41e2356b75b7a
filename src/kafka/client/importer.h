/* Copies batches into a moldau cluster byte for byte, at their own offsets. For tools: every call blocks.
 *
 *     importer_begin(&im, topics, n, why);      creates the topics read-only, or finds an earlier run's
 *     importer_append(&im, appends, n, why);    as often as needed
 *     importer_finish(&im, topics, n, why);     makes them ordinary topics
 *
 * Every call can be repeated, also by a later run with the same owner, so an interrupted import can go on.
 * Calls retry through leader changes and restarts until timeout_ms has passed. They return 0, or ERR_* with
 * a sentence in why that names the topic. All need ALTER on the cluster. ERR_UNSUPPORTED_VERSION means that a
 * node runs Apache Kafka; importer_begin has then changed nothing.
 *
 * To abandon an import, delete its topics. docs/FORMATS.md describes the requests and the stored state. */
#ifndef MOLDAU_IMPORTER_H
#define MOLDAU_IMPORTER_H

#include "client/caller.h"
#include "kp/alter_imports.h"

struct importer {
    struct caller *caller; /* open; these calls free its responses, as caller_forget does */
    /* Names the import, such as "restore of 2026-03-01T10:00Z". Only the same owner can continue it. At most
     * 1,000 bytes; names that start with "mirror " belong to mirrors. */
    const char *owner;
    const char *source_cluster_id; /* NULL if it is unknown */
    int64_t timeout_ms;            /* of one call; 0 means 60 s */
    /* Appends do not wait for the disk, so a power loss may give a later one ERR_OFFSET_OUT_OF_RANGE. Clear
     * it for a last append to each partition before importer_finish. */
    bool unsynced;
    int64_t producer_floor; /* private: the cluster gives out no producer id below this one */
};

struct importer_topic {
    struct slice name;
    struct uuid source_id; /* zero if it is unknown; a later run must pass the same */
    /* Asks for source_id as the topic's id; the topic gets a new one if that is taken. Never ask for an id
     * that this cluster once had: a broker that is down may still have files under it. */
    bool keep_id;
    /* Until importer_finish, consumers get the retriable REPLICA_NOT_AVAILABLE. The topic is listed, and
     * offsets can be committed for it. */
    bool hidden;
    int32_t partitions_n;
    int16_t replication_factor;                             /* -1 means the cluster's default */
    struct kp_alter_imports_request_import_config *configs; /* retention waits for importer_finish */
    int32_t configs_n;
    /* ---- set by importer_begin ---- */
    struct uuid id;
    bool finished;        /* an earlier run has finished the topic; nothing can be appended */
    int32_t leader_epoch; /* private */
};

/* Returns ERR_TOPIC_ALREADY_EXISTS if a topic exists that is not this owner's copy of the same source_id,
 * even an empty one. The other topics may have been created. */
int importer_begin(struct importer *im, struct importer_topic *topics, int n, struct strbuf *why) MUST_USE;

struct importer_append {
    struct importer_topic *topic;
    int32_t index;
    /* The log start offset that the partition should have; it never falls. If it lies within a batch, pass it
     * together with that batch. Without batches, it makes an empty partition start there. */
    int64_t start_offset;
    /* Everything below this offset was appended before: the last end_offset, or 0 at first. If the log ends
     * earlier, the result is ERR_OFFSET_OUT_OF_RANGE. */
    int64_t from_offset;
    /* Whole batches of format 2 in the order of their offsets, with any gaps, markers and producer ids.
     * Batches below the log's end are skipped unread. Pass none to learn where to continue. */
    struct slice batches;
    int64_t end_offset; /* out: where the log ends */
};
/* Returns when all batches are as safe as with acks=all. The leaders work in parallel, with one request each,
 * so pass a partition only once, and a few megabytes in all. Damaged batches give ERR_INVALID_RECORD. */
int importer_append(struct importer *im, struct importer_append *appends, int n, struct strbuf *why) MUST_USE;

/* Makes the topics visible and writable, all at once up to about 50,000 partitions. Each leader aborts the
 * transactions that are still open, with one marker each. No producer of this cluster is fenced or
 * deduplicated by an imported one. The leader epochs rise far above the imported ones, so offsets that were
 * committed with the source's epochs stay usable. Waits up to 5 s for all leaders to accept producers. */
int importer_finish(struct importer *im, struct importer_topic *topics, int n, struct strbuf *why) MUST_USE;

#endif
