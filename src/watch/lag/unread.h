/* What is known of the first record that a group has not read in a partition, and what will become of it:
 * read in time, or deleted before. A pure core, kept for partitions that lag (store.h).
 *
 *   a look at the log (its time, whether there are markers only) ---.
 *   position, log start, each refresh ------------------------------+--> unread_step --> safe | at risk |
 * lost
 *
 * Deletion comes by age (retention.ms: the time of the first unread record against the speed at which the
 * group moves through time) or by size, or otherwise, seen by the log start's own steps: whole segments go at
 * a time, so what counts is where the start will be after its next steps. A group that stays as far behind as
 * it is is never at risk, however near the edge. */
#ifndef MOLDAU_LAG_UNREAD_H
#define MOLDAU_LAG_UNREAD_H

#include "base/base.h"

enum unread_fate {
    UNREAD_SAFE,
    UNREAD_AT_RISK, /* deleted before it is read, within the next quarter of an hour or tenth of retention.ms
                     */
    UNREAD_LOST,    /* the log begins behind the group's position, or the group has just skipped to there */
};
const char *unread_fate_name(enum unread_fate f); /* "safe", "at risk", "lost" */

#define UNREAD_PLACES 6
struct unread {
    /* ---- what a look at the log has shown ---- */
    int64_t looked_at;   /* the offset that it was for; -1: there was none yet */
    int64_t time_ms;     /* of the first record there; -1: not known */
    int64_t markers_end; /* from looked_at up to here are only markers of transactions; or 0 */
    int64_t look_ms;     /* when */
    bool presumed;       /* looked_at expired before it was fetched, and may have been a marker */
    /* ---- how the group moves ---- */
    int64_t offset; /* at the last refresh */
    bool stands;    /* and at the one before */
    int64_t offset_ms;   /* the time of the last refresh */
    double stride, rate; /* records per commit and per millisecond, over the window at that time */
    int64_t held_ms;     /* the group has skipped deleted records, and the fate is lost until then; or 0 */
    struct {
        int64_t at_ms, time_ms; /* at that moment, the first unread record was from then */
    } places[UNREAD_PLACES];    /* oldest first */
    int places_n;
    /* ---- how the log start moves ---- */
    int64_t start, start_ms; /* where it is, and since when; -1: not known */
    int64_t step, step_ms;   /* its last step, and the time between the last two; 0: not two yet */
    int64_t step_read;       /* how far the group read between the last two */
    int64_t room;            /* between it and the group after that step */
    enum unread_fate fate;
    bool too_early; /* the record is old enough to be at risk, but the group's speed is not known yet */
    int64_t lost_since_ms; /* when the log start was first seen past the group */
    bool sudden;           /* and it had not been at risk */
    int64_t lost_ms; /* when the first unread record will be gone; INT64_MAX: it will be read before */
};
void unread_init(struct unread *u);

struct unread_now {
    int64_t now_ms;
    int64_t offset;       /* committed */
    int64_t time_ms;      /* of the first unread record, as far as known; -1: it is not */
    int64_t start;        /* log start offset; -1: not known */
    int64_t retention_ms; /* -1: unlimited, or not known */
    bool unlimited;       /* retention is known to delete nothing, by age or by size */
    double stride, rate;  /* as in struct unread */
};
/* Returns true if an endangered group has come to `offset`, past a log start that it cannot have reached by
 * reading. Call it before unread_step. */
bool unread_has_skipped(const struct unread *u, int64_t offset, int64_t start, int64_t now_ms);
/* Returns true if the log start has moved twice, and its next step is not long overdue. */
bool unread_forecasts_steps(const struct unread *u, int64_t now_ms);
/* At each refresh. Gives the new fate. */
enum unread_fate unread_step(struct unread *u, const struct unread_now *n);

#endif
