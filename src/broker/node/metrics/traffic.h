/* Produce and fetch counters for each topic, kept on the shard that handles the request. */
#ifndef MOLDAU_TRAFFIC_H
#define MOLDAU_TRAFFIC_H

#include "ctl/image.h"

/* As in Kafka, a request counts once for each of its partitions. */
enum traffic_kind {
    TRAFFIC_RECORDS_IN,
    TRAFFIC_BYTES_IN,
    TRAFFIC_BYTES_OUT,
    TRAFFIC_PRODUCES,
    TRAFFIC_FAILED_PRODUCES,
    TRAFFIC_FETCHES,
    TRAFFIC_FAILED_FETCHES,
    TRAFFIC_KINDS_N
};
struct partition_traffic {
    int64_t records_in, bytes_in, bytes_out;
};
struct topic_traffic {
    struct uuid id;
    int64_t counts[TRAFFIC_KINDS_N];
    struct partition_traffic *partitions; /* by index; allocated when the first bytes are counted */
    int32_t partitions_n;
};
/* Starts zeroed. */
struct traffic {
    struct map topics;            /* struct topic_traffic */
    struct topic_traffic *last;   /* spares the lookup for consecutive partitions of a topic */
    struct topic_traffic deleted; /* keeps the broker's totals from falling */
    int64_t replication_bytes_out;
};

int64_t *traffic_find(struct traffic *t, const struct image *image, struct uuid topic_id);
/* The topic's counters, indexed by enum traffic_kind. */
static inline int64_t *traffic_of(struct traffic *t, const struct image *image, struct uuid topic_id)
{
    return t->last && uuid_eq(t->last->id, topic_id) ? t->last->counts : traffic_find(t, image, topic_id);
}
/* Counts bytes of clients for the topic and for the partition. */
void traffic_add(struct traffic *t, const struct image *image, struct uuid topic_id, int32_t index,
                 struct partition_traffic more);
void traffic_topic_removed(struct traffic *t, struct uuid topic_id);
void traffic_fini(struct traffic *t);

/* Kafka does not count the errors that clients meet in normal operation as failures. */
static inline bool traffic_is_failure(int err)
{
    return err && err != ERR_UNKNOWN_TOPIC_OR_PARTITION && err != ERR_UNKNOWN_TOPIC_ID &&
           err != ERR_NOT_LEADER_OR_FOLLOWER && err != ERR_FENCED_LEADER_EPOCH &&
           err != ERR_UNKNOWN_LEADER_EPOCH && err != ERR_OFFSET_OUT_OF_RANGE;
}

#endif
