/* The records of __remote_log_metadata, in Apache Kafka's format. No I/O. */
#ifndef MOLDAU_TIERED_EVENT_H
#define MOLDAU_TIERED_EVENT_H

#include "base/arena.h"
#include "base/strbuf.h"

#define TIERED_TOPIC "__remote_log_metadata"

enum tiered_state {
    TIERED_COPY_STARTED,
    TIERED_COPY_FINISHED,
    TIERED_DELETE_STARTED,
    TIERED_DELETE_FINISHED
};

/* What names a segment's objects. Each attempt to copy a segment has an id of its own. */
struct tiered_id {
    struct slice topic;
    struct uuid topic_id;
    int32_t partition;
    struct uuid segment;
};

struct tiered_epoch {
    int32_t epoch;
    int64_t start_offset;
};

enum tiered_event_kind {
    TIERED_EVENT_NEW,
    TIERED_EVENT_UPDATE,
    TIERED_EVENT_OTHER, /* a type that Kafka defines but its brokers do not write; no field is set */
};
struct tiered_event {
    enum tiered_event_kind kind;
    struct tiered_id id;
    int32_t broker;
    int64_t time_ms;
    enum tiered_state state;
    struct slice custom; /* the plug-in's own metadata; null if there is none */
    /* ---- TIERED_EVENT_NEW only ---- */
    int64_t start_offset, end_offset; /* 0 <= start <= end < INT64_MAX; the end is inclusive */
    int64_t max_time_ms;
    int32_t bytes;                     /* not negative */
    const struct tiered_epoch *epochs; /* at least one, by rising epoch; the offsets never fall */
    int32_t epochs_n;
    bool txn_index_empty;
};

/* Slices in out borrow from value, and the epochs live in a. Returns ERR_FORMAT for anything but a record
 * that meets the conditions above, with a valid topic name and a partition that is not negative. */
int tiered_event_read(struct slice value, struct arena *a, struct tiered_event *out) MUST_USE;
/* Appends the record's value to out. Its key is null. */
void tiered_event_write(const struct tiered_event *e, struct strbuf *out);
/* Returns the partition of TIERED_TOPIC that holds the events of a user's partition. */
int32_t tiered_event_partition(struct uuid topic_id, int32_t partition, int32_t partitions_n);

#endif
