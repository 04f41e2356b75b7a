#ifndef MOLDAU_LISTEN_TRACKER_INT_H
#define MOLDAU_LISTEN_TRACKER_INT_H

#include "base/i64s.h"
#include "base/map.h"
#include "listen/audit.h"
#include "listen/outage.h"
#include "listen/stranded.h"
#include "listen/tracker.h"
#include "listen/first_ends.h"

/* auto.offset.reset. Unset, it means the beginning, except for a new subscription (tracker_start.c). */
enum reset_policy { RESET_UNSET, RESET_EARLIEST, RESET_LATEST, RESET_NONE };

enum tracked_state { TRACKED_RELEASED, TRACKED_ASSIGNED, TRACKED_READING, TRACKED_SUSPECT };
/* What was read of a partition without seeking. Records of a replaced log can be admitted before a survey
 * notices the leader's restart, and then hide the replacement. So the last record also becomes a mark when a
 * survey begins, and after a pause. An offset of -1 means none. */
struct trail {
    struct marks marks;
    struct mark last;
    int64_t last_ms;    /* when that was admitted */
    int64_t asked;      /* its offset when the latest survey began */
    int64_t confirmed;  /* and when the latest one began that has found no change */
    int64_t connection; /* of that survey */
    int64_t anchored_at; /* the position whose preceding batch was fetched, to stand in for `last` */
};
struct tracked {
    char *topic;
    int32_t index;
    enum tracked_state state;
    /* The next offset to admit; -1: unknown. Before the partition is read, it stands in for a missing commit.
     */
    int64_t next;
    struct stamp stamp;   /* the log that `next` belongs to */
    int64_t epoch_end;    /* where the previous leader epoch ends; -1: unknown */
    struct i64s resets;   /* offsets that librdkafka has found out of range, ahead of what is admitted */
    bool fetching;        /* librdkafka has been given the partition */
    bool paused, stopped; /* by the consumer; in librdkafka */
    bool surveyed;        /* the current survey began after it became ASSIGNED or SUSPECT */
    bool sought;          /* `next` is the user's choice */
    bool leaving;         /* its trail is checked once more, in tracker_unassign */
    int seeks_n;
    struct trail trail;
    int64_t stalled_at, stall_due_ms; /* `next` at the last survey, and when to ask why it is still that */
    struct stamp met; /* the first topic ID and the highest epoch that surveys have shown with this client */
    bool heard;       /* librdkafka has delivered something since the last seek */
    /* ---- why it is SUSPECT ---- */
    int64_t rewound_to; /* a lower offset that has arrived; -1: none */
    bool out_of_range;  /* because librdkafka has reset the offset */
    int64_t corrupt_at; /* the batch that librdkafka could not read; -1: none */
    int corrupt_n;      /* how often in a row */
};

struct tracker {
    rd_kafka_t *rk;
    rd_kafka_queue_t *logs;
    int log_level; /* up to which librdkafka's own lines are printed */
    struct tracker_hooks hooks;
    struct skips *skips;
    struct outages outages;
    char *group, *failure;
    char *blacklist; /* topic.blacklist, or an empty string */
    int32_t session_ms;
    enum reset_policy policy;
    bool from_end; /* a new subscription may pass the records that exist */
    rd_kafka_topic_partition_list_t *topics;
    struct strbuf subscription; /* for stamps */
    bool subscribed, unstamped;
    bool stuck;      /* see tracker_client_is_stuck */
    bool started;    /* a partition without a commit is younger than the group's subscription */
    bool has_ends;   /* it has chosen the start, so a later try must not choose again */
    struct first_ends *first_ends;
    int start_tries; /* that found a partition without a leader */
    int doubt_tries; /* that found a group whose subscription is unknown */
    struct map partitions;
    struct tracked *last;

    struct survey *survey;
    mark_compare_cb *compare;
    bool surveying, reached; /* reached: a survey has succeeded */
    int strikes;             /* surveys that failed although librdkafka reached the cluster */
    int64_t began_ms, idle_due_ms, admit_due_ms, stall_due_ms;
    int64_t anchoring_ms; /* spent in trail_anchor since the survey began */
    struct audit audit;
    struct stranded stranded;
    struct properties properties; /* for that */
};

/* ---- tracker.c ---- */
void tracker_log(struct tracker *t, const char *level, const char *fmt, ...) PRINTF_LIKE(3, 4);
/* Logs a lasting fault once a minute. */
void tracker_log_outage(struct tracker *t, const char *level, const char *fmt, ...) PRINTF_LIKE(3, 4);
void tracker_fail(struct tracker *t, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* Logs and counts the offsets from `from` up to `to`, if there are any. */
void tracked_skip(struct tracker *t, const struct tracked *p, enum skip_reason reason, int64_t from,
                  int64_t to, const char *why);
#define TRACKED_DELETED "deleted before the group had read that far"
bool tracker_reads_committed(const struct tracker *t);
/* Notes whether a survey has succeeded, and reports a cluster that only librdkafka can reach. */
void tracker_survey_note(struct tracker *t, const struct survey_result *r);
/* Creates the entry if necessary. */
struct tracked *tracker_entry(struct tracker *t, const char *topic, int32_t index);
int64_t tracked_unfinished(struct tracker *t, const struct tracked *p);
void tracked_suspect(struct tracker *t, struct tracked *p);
/* Makes it READING at this offset. Returns false if that has to be tried again. */
bool tracked_resume(struct tracker *t, struct tracked *p, int64_t offset);

/* ---- tracker_position.c ---- */
void trail_clear(struct trail *trail);
/* Adds the last record to the marks. */
void trail_mark(struct trail *trail);
/* Each takes a survey's result for a partition in one state. They return false if a request has failed. */
bool tracked_place(struct tracker *t, struct tracked *p, const struct survey_partition *now,
                   const rd_kafka_topic_partition_t *committed);
bool tracked_verify(struct tracker *t, struct tracked *p, const struct survey_partition *now);
bool tracked_resolve(struct tracker *t, struct tracked *p, const struct survey_partition *now);
/* For one that is being released. If `next` has to go back, it also adds that offset to `commits`. */
bool tracked_retract(struct tracker *t, struct tracked *p, const struct survey_partition *now,
                     rd_kafka_topic_partition_list_t *commits);

/* ---- tracker_start.c ---- */
/* Stores the ends of the topics that are new to the group. Returns false if it has to be tried again. */
bool tracker_start(struct tracker *t);
/* Creates the group if the coordinator does not know it. */
bool tracker_keep_group(struct tracker *t);

#endif
