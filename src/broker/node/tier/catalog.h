/* The remote segments of one partition, as the events in __remote_log_metadata describe them. No I/O.
 *
 *   COPY_STARTED -> COPY_FINISHED -> DELETE_STARTED -> DELETE_FINISHED (forgotten)
 *               \-------------------^
 *
 * Any other transition is ignored, as in Apache Kafka. Segments overlap, because replicas roll at different
 * offsets, and after an unclean election some hold records that the log no longer has (plan.h). */
#ifndef MOLDAU_TIER_CATALOG_H
#define MOLDAU_TIER_CATALOG_H

#include "kp/kp.h"
#include "tiered/event.h"

#define TIER_CATALOG_VERSION 1 /* of a checkpoint */

struct tier_segment {
    struct uuid id;
    int64_t start_offset, end_offset; /* the end is inclusive */
    int64_t max_time_ms;
    int64_t copied_ms;        /* when the copy began, and later when it finished or was given up */
    struct tier_extra *extra; /* NULL if it has one epoch and no custom metadata */
    int32_t bytes;
    int32_t epoch; /* of its last record */
    uint8_t state; /* enum tiered_state */
    bool txn_index_empty;
    /* Not stored: */
    bool swept;    /* its objects were removed */
    bool gone;     /* and no late request can bring them back */
    bool uploaded; /* by this process */
    bool told;     /* a failure to read it has been logged */
};

struct tier_catalog {
    char *topic; /* NULL until it has had a segment */
    struct uuid topic_id;
    int32_t partition;
    struct tier_segment *v; /* by start offset; any change moves them */
    size_t n;
    uint64_t version;      /* grows with every change */
    int64_t span_max;      /* no segment has more offsets */
    int32_t epoch_max;     /* no segment has a higher one */
    int64_t deleted_below; /* the offset after the highest finished segment whose deletion has started */
    struct tier_total {
        int64_t segments, bytes;
    } totals[TIERED_DELETE_FINISHED]; /* of each state */
    /* Private. */
    struct tier_segment *memory;
    size_t cap;
};

void tier_catalog_init(struct tier_catalog *c, struct uuid topic_id, int32_t partition);
/* Forgets all segments. The catalog stays usable. */
void tier_catalog_clear(struct tier_catalog *c);
void tier_catalog_apply(struct tier_catalog *c, const struct tiered_event *e);
/* Fast for the oldest and the newest segments. NULL if there is none with this id. */
struct tier_segment *tier_catalog_find(const struct tier_catalog *c, struct uuid id);
/* Returns how many segments start at or below offset. */
size_t tier_catalog_rank(const struct tier_catalog *c, int64_t offset);
struct tiered_id tier_catalog_id(const struct tier_catalog *c, struct uuid segment);

/* A notice (loss.c) looks like an unfinished copy, and differs from one by its id. */
struct uuid tier_notice_id(struct uuid random);
bool tier_is_notice(struct uuid segment);

int32_t tier_segment_epochs_n(const struct tier_segment *s);
/* The first one begins at the segment's start offset. */
struct tiered_epoch tier_segment_epoch(const struct tier_segment *s, int32_t i);
int32_t tier_segment_epoch_at(const struct tier_segment *s, int64_t offset);
struct slice tier_segment_custom(const struct tier_segment *s);

/* Writes the segments from..to - 1 of a catalog that has had some, for a checkpoint (docs/FORMATS.md). */
void tier_catalog_write(const struct tier_catalog *c, size_t from, size_t to, struct kp_writer *w);
/* Initializes c, which must be cleared after an error, too. */
int tier_catalog_read(struct tier_catalog *c, struct kp_reader *r, int version) MUST_USE;

#endif
