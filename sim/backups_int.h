/* Shared by the files that backups.h lists. */
#ifndef MOLDAU_SIM_BACKUPS_INT_H
#define MOLDAU_SIM_BACKUPS_INT_H

#include "backups.h"
#include "world.h"
#include "backup/format.h"

#define HISTORY_LOGS_MAX 6
#define HISTORY_TOPIC_LOGS 2 /* log i is partition i % 2 of topic i / 2 */
#define HISTORY_TOPICS_MAX (HISTORY_LOGS_MAX / HISTORY_TOPIC_LOGS)

struct history_batch {
    struct slice bytes;
    struct batch_head head;
    int64_t at_ms; /* when it could first be fetched */
    int txn;       /* an index into txns; -1: none */
};
struct history_log {
    struct history_batch *v;
    int n, cap;
    int64_t retention_ms; /* 0: unlimited */
};
struct history_txn {
    int64_t producer_id;
    int16_t epoch;
    bool committed;
    bool ends_epoch; /* its markers have the next one (KIP-890) */
    bool classified;
    bool blurred; /* unequal clocks contradict the order of the transactions in its epoch */
    int64_t records_ms, first_marker_ms, last_marker_ms; /* timestamps; 0: there is none */
    int64_t ending_ms, ended_ms;                         /* at_ms of its first and last marker */
    int64_t markers[HISTORY_LOGS_MAX];                   /* offsets; 0: there is none */
};
struct history {
    struct history_log logs[HISTORY_LOGS_MAX];
    int logs_n;
    struct history_txn *txns; /* those of a producer are in order */
    int txns_n, txns_cap;
    int64_t first_ms, last_ms;
    struct arena arena;
};
/* Returns the position of the first batch that ends at or after the offset. */
int history_find(const struct history_log *log, int64_t offset);
static inline struct slice history_topic_name(int topic)
{
    return slice_of(&"abc"[topic], 1);
}

/* A point that a writer has tried to store. */
struct taken {
    struct backup_entry entry;
    bool acknowledged;
    struct kp_backup_point_partition logs[HISTORY_LOGS_MAX]; /* the stream is 0 if the point omits a log */
};
/* Each stream's batches have a leader epoch of their own, so that a restore cannot mix two streams unseen. */
static inline int32_t stream_epoch(int64_t stream)
{
    return (int32_t)(stream & INT32_MAX);
}

void backups_take(const struct history *h);
/* Restores a moment, and compares the result with the history. time_ms is 0 for the point `before` itself.
 * Otherwise the moment lies between two points, and `before` is NULL if `after` is the oldest. */
void backups_check(const struct history *h, struct store *s, const struct taken *before,
                   const struct taken *after, int64_t time_ms);

#endif
