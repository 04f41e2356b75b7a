/* The decisions of tiered storage, as pure functions of a partition's catalog and of one replica's log.
 *
 * A finished segment is *usable* as far as its leader epochs agree with the log's: two logs that have the
 * same epoch have the same records until it ends in one of them. The rest of the segment is *foreign*, left
 * by a leader whose records an unclean election has dropped. Foreign records are never served or counted.
 * They are kept until retention passes them, because the replica that has them may be elected again. */
#ifndef MOLDAU_TIER_PLAN_H
#define MOLDAU_TIER_PLAN_H

#include "tier/catalog.h"

/* A request may reach the store this long after its sender has given up or died. */
#define TIER_LATE_MS 300000

struct tier_view {
    const struct tier_catalog *catalog;
    /* The log's epochs. If they begin late because their file was lost, any earlier epoch agrees. */
    const struct tiered_epoch *epochs;
    int32_t epochs_n;
    int64_t start_offset, local_start_offset, end_offset;
    int64_t local_bytes;
    int64_t retention_ms, retention_bytes; /* negative: no limit */
    int64_t now_ms;
    int64_t former_start_offset; /* the log's before a crash, as far as that is known */
};

/* Returns the offset after the last usable record of s, which is its start offset if it has none. */
int64_t tier_usable_end(const struct tier_view *v, const struct tier_segment *s);
/* Returns a segment that is usable at offset, and in *end how far; or NULL. */
struct tier_segment *tier_segment_at(const struct tier_view *v, int64_t offset, int64_t *end);
/* Returns the first offset from `from` on that no segment has usable. From the local start offset, that is
 * where the next upload must reach and below which local segments may go. */
int64_t tier_covered_to(const struct tier_view *v, int64_t from);

/* Returns an offset up to the local start offset, below which all records are older than time_ms. */
int64_t tier_time_floor(const struct tier_view *v, int64_t time_ms);
/* Returns the largest timestamp of the usable segments that begin below the local start offset, or -1. */
int64_t tier_max_time(const struct tier_view *v);

/* Returns the first offset from `from` on that is neither in a finished segment, usable or not, nor below one
 * that was deleted. */
int64_t tier_accounted_to(const struct tier_catalog *c, int64_t from);
/* Returns where the log starts if the records at its start offset are neither local nor remote any more, and
 * the catalog or the former start offset shows that they were deleted. Usable records before the deleted ones
 * can be passed too, if their segment reaches beyond the new start. The catalog must be current. */
int64_t tier_recovered_start(const struct tier_view *v);
/* Returns the start offset that retention asks for, up to the local start offset. An outdated catalog can
 * only make it lower. */
int64_t tier_retained_start(const struct tier_view *v);
/* Returns the offset after the last record that was uploaded in this epoch or a later one, or 0. */
int64_t tier_uploaded_since(const struct tier_catalog *c, int32_t epoch);
/* Returns whether a leader should begin to delete s. own is the id of its upload, if it has one under way. */
bool tier_is_due(const struct tier_view *v, const struct tier_segment *s, const struct uuid *own);
/* Asserts that a segment which is about to be deleted serves no record from the start offset on. */
void tier_check_unneeded(const struct tier_view *v, const struct tier_segment *s);
/* Returns whether a finished segment lies wholly below the start offset. */
bool tier_start_pending(const struct tier_view *v);
/* Returns whether no request of the upload of s can reach the store any more. */
bool tier_is_settled(const struct tier_segment *s, int64_t now_ms);

/* What gives an empty replica the state of a log up to an offset: the epochs of `last`, and the producers of
 * `base`, followed by the batches of `last` after it if the two differ. */
struct tier_seed {
    const struct tier_segment *base; /* NULL: no producers are known before `last` */
    const struct tier_segment *last; /* NULL: no segment has the offset in that epoch */
};
struct tier_seed tier_seed_for(const struct tier_catalog *c, int64_t offset, int32_t epoch);

#endif
