/* The parts of a backup's run: copy.c copies the records, copy_cut.c follows the transactions around the cut,
 * copy_origins.c finds imported batches, and copy_losses.c keeps what can no longer be read. */
#ifndef MOLDAU_COPIES_COPY_INT_H
#define MOLDAU_COPIES_COPY_INT_H

#include "copies/copy.h"
#include "copies/pull.h"
#include "copies/state.h"

/* The arg of each of the pull's partitions. */
struct run_part {
    struct kp_backup_point_topic *topic;
    struct kp_backup_point_partition *stored;  /* its stream is 0 while it has none */
    struct kp_backup_point_partition replaced; /* the last point's stream, if it has been ended */
    int64_t cut;
    int64_t start;   /* just before the cut, if its consumers may purge it; otherwise INT64_MAX */
    int64_t read_ms; /* as in the last point */
    const char *why; /* it was given up, and its cursor closed; NULL: it was not */
    bool may_be_hidden; /* by an unfinished restore, since nothing of its topic has been copied */
    bool hidden;        /* its cursor was closed for that reason */
    bool impatient;     /* it is given up at once if it has no leader */
    bool has_copied;    /* in this run */
    bool doubted;    /* it may have replaced copied records without growing */
    bool is_known;   /* the last point has it */
    bool is_added;   /* to a topic of the last run, so it began at offset 0 since then */
    bool overtaken;  /* compaction may have removed a value in favour of one beyond the cut */
};
/* The arg of each partition of __consumer_offsets. */
struct run_offsets {
    int64_t known; /* the groups were read after all markers below this offset */
    int64_t cut;
};

struct run {
    struct copy *copy; /* its point is the last one */
    struct admin *admin;
    struct arena arena;
    struct kp_backup_point point;
    struct pull pull;
    struct pull offsets; /* without partitions if __consumer_offsets cannot be read */
    int64_t progress_ms;
    int32_t highest_epoch;
    bool transactional;    /* a batch beyond the last point's ends was */
    bool busy;             /* so was one beyond this point's */
    bool commits_unlisted; /* a broker is older than Kafka 3.0 */
    bool commits_unknown;  /* a coordinator did not list its transactions */
    bool recuts;           /* a second cut would be better than this one */
    bool incomplete, store_failed;
    int16_t groups_error; /* why not all groups could be listed, or 0 */
};

/* ---- copy_cut.c, in the order of a run ---- */
void run_offsets_find(struct run *r, const struct kp_metadata_response *m);
int run_groups_read(struct run *r) MUST_USE;
int run_starts_read(struct run *r) MUST_USE;
/* Call it together with listing the partitions' ends. */
void run_offsets_cut(struct run *r);
/* Returns when the commits that were under way at the cut have written all their markers. */
int run_markers_await(struct run *r) MUST_USE;
/* Fills the point's commits, or else marks the groups that have moved as unsettled. */
int run_commits_read(struct run *r) MUST_USE;

/* ---- copy_origins.c ---- */
int run_origins_read(struct run *r) MUST_USE;

/* ---- copy_losses.c ---- */
/* Adds a sentence to the point's warnings. */
void run_warn(struct run *r, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* Returns the topic as the last point has it, or NULL if it is new or was created again. */
const struct kp_backup_point_topic *run_topic_before(const struct run *r,
                                                     const struct kp_backup_point_topic *t);
/* Adds the last point's topics that the cluster has not listed, for which the point has room. */
void run_topics_keep(struct run *r);
/* These read as state.h does, and keep from the last point what the cluster no longer reveals. */
int run_settings_read(struct run *r) MUST_USE;
int run_access_read(struct run *r) MUST_USE;
int run_groups_keep(struct run *r) MUST_USE;

/* ---- copy.c ---- */
bool run_selects(const struct run *r, struct slice topic, bool is_internal);

#endif
