/* Reads ranges of many partitions side by side, without joining a group. Each round sends one fetch to every
 * leader. Calls wait.
 *
 * A partition is a lane. Forwards, a lane is read straight through. Kafka cannot read backwards, so a
 * backward scan reads growing windows, each of them forwards, from the end of the lane to its start.
 *
 * Invariants:
 * 1. Every record of the scan outside [first, end) of its lane has been visited and was not left. These
 * ranges are therefore all that another scan needs to continue.
 * 2. Within a lane, order_ms never falls as the offset rises, whatever the records' timestamps are. */
#ifndef MOLDAU_SCAN_H
#define MOLDAU_SCAN_H

#include "client/caller.h"
#include "client/cursor.h"

#define SCAN_LANES_MAX 20000

struct scan_topic {
    const char *name;        /* set by the caller */
    const struct mask *mask; /* the caller's */
    struct uuid id;
    struct scan_lane *lanes; /* by partition */
    int32_t lanes_n;
};
struct scan_lane {
    struct scan_topic *topic;
    int32_t partition;
    int64_t first, end;         /* both -1 until the leader has answered */
    int64_t log_start, log_end; /* when the scan was opened */
    const char *problem;        /* why it cannot be read; NULL: it can */
    int64_t order_ms;           /* of the record that is being visited */
    int64_t reached_ms;         /* the time up to which, or back to which, it has been read; -1: none */
    int64_t unsettled; /* undecided records in the unfinished backward window; the visitor counts them */
                       /* ---- private ---- */
    bool closed;
    int64_t at, window_first, window_end, window_bytes, window_ms, ceiling_ms, left_end;
    bool served;
    struct cursor cursor;
};

enum scan_from { SCAN_NEWEST, SCAN_OLDEST, SCAN_OFFSET, SCAN_TIME, SCAN_END };
typedef void scan_visit_cb(void *arg, struct scan_lane *lane, const struct record *r);
struct scan {
    /* ---- set by the caller ---- */
    struct caller *caller;
    struct scan_topic *topics;
    size_t topics_n;
    int32_t partition;    /* -1: all */
    enum scan_from from;  /* only SCAN_NEWEST reads backwards */
    int64_t position;     /* the offset or time */
    bool uncommitted;     /* include open and aborted transactions */
    int64_t round_ms_max; /* the scan ends early if the visits of one round take longer; 0: no limit */
    /* ---- the scan's ---- */
    struct arena arena;
    struct scan_lane *lanes;
    size_t lanes_n;
    int64_t withheld; /* records behind open transactions */
    int64_t batch_bytes;
    int64_t visits, visiting_since_ms; /* in this round */
    bool ending, overdue;
    struct cursors cursors;
    scan_visit_cb *visit; /* during a round */
    void *visit_arg;
};

/* Finds the lanes and their ranges, which the caller may then change. scan_close follows in any case. */
int scan_open(struct scan *s, struct strbuf *why) MUST_USE;
void scan_close(struct scan *s);
/* False: there is nothing more to read. After `ending` is set, only lanes that have not had a turn and
 * windows that have begun are read. */
bool scan_round(struct scan *s, scan_visit_cb *visit, void *arg);
/* Leaves a visited record, and those beyond it in its lane, for a later scan. */
void scan_leave(const struct scan *s, struct scan_lane *lane, int64_t offset);

/* For scan_open.c. */
void scan_cursors_init(struct scan *s);

int64_t scan_remaining(const struct scan *s);
/* The time that all unfinished lanes have reached, or else the furthest of any lane; -1: none. */
int64_t scan_reached_ms(const struct scan *s);

#endif
