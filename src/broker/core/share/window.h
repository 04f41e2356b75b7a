/* The records of one partition that a share group has in flight, as a pure core on the partition's leader.
 *
 *                 window_take               accept
 *     AVAILABLE --------------> ACQUIRED -----------> ACKNOWLEDGED
 *       |   ^                    |    | reject, or released after the last delivery
 *       |   +--------------------+    +-------------> ARCHIVING (with a dead-letter topic only)
 *       |    release, window_release                      | window_archive
 *       +-- window_skip --------------------------> ARCHIVED
 *
 * Invariants
 * 1. The runs cover start..end - 1 in order, without gaps. Offsets from end on were never delivered.
 * 2. After window_tidy the first run is not complete.
 * 3. Every change but an acquisition gets a number. A run is delivered again or sent to the dead-letter topic
 *    only once its change is saved, so that its deliveries stay counted through a crash. */
#ifndef MOLDAU_WINDOW_H
#define MOLDAU_WINDOW_H

#include "kp/share_fetch.h"
#include "share/share.h"

enum { SHARE_ACK_GAP, SHARE_ACK_ACCEPT, SHARE_ACK_RELEASE, SHARE_ACK_REJECT, SHARE_ACK_RENEW };

struct window_rules {
    int32_t lock_ms, deliveries_max, locks_max;
    bool renews, dead_letters;
};
struct window_run {
    int64_t first, last;
    uint64_t member;  /* while acquired; never 0 */
    int64_t until_ms; /* likewise: when its lock expires */
    uint64_t change;
    int32_t company; /* how many records its last delivery had; 0: not known */
    int16_t deliveries;
    int8_t state;
};
struct window {
    struct window_rules rules; /* the caller's to set, at any time */
    int64_t start, end;
    struct window_run *runs;
    size_t n, cap;
    uint64_t changes, saved; /* the caller sets saved to an earlier value of changes */
};

/* Forgets all records. A zeroed window is empty, too. */
void window_clear(struct window *w);
/* Continues from stored progress. ERR_INVALID_REQUEST if that is malformed. */
int window_load(struct window *w, const struct share_progress *p) MUST_USE;
/* The start offset and the runs that changed since `saved`, in a. */
void window_unsaved(const struct window *w, struct arena *a, struct share_progress *out);
/* The log no longer has records below offset. */
void window_start_at(struct window *w, int64_t offset);

/* The first offset from `from` on that may be acquired; INT64_MAX if there is none. */
int64_t window_next(const struct window *w, int64_t from);
/* One member's acquisition: window_skip or window_take for each batch of the log in order, then
 * window_taken. */
struct window_taking {
    uint64_t member;
    int64_t now_ms;
    int64_t records_max;
    int32_t batch_size; /* a range ends at the first end of a batch after this many records */
    bool exact;         /* records_max also cuts batches */
    bool crowded;       /* the response has records of other partitions */
    /* The outcome; zero it. */
    int64_t records;
    bool full;
    bool suspect; /* it has records that failed repeatedly, which get no further company */
    struct kp_share_fetch_response_acquired_records *ranges; /* on the heap */
    size_t ranges_n, ranges_cap;
};
void window_take(struct window *w, struct window_taking *t, int64_t first, int64_t last);
/* These offsets have nothing to deliver: markers, aborted transactions, or gaps that compaction left. */
void window_skip(struct window *w, int64_t first, int64_t last);
void window_taken(struct window *w, const struct window_taking *t);

struct window_acks {
    const struct kp_share_fetch_request_acknowledgement_batch *v;
    int32_t n;
};
/* Whether the batches ascend and have a known type for each offset. */
bool window_acks_valid(struct window_acks acks, bool may_renew);
/* Applies all of these valid acknowledgements, or none: then it returns the error, with a static *why. */
int window_acknowledge(struct window *w, uint64_t member, struct window_acks acks, int64_t now_ms,
                       const char **why) MUST_USE;
/* Releases expired locks, and all locks of member unless that is 0. The delivery counts. */
void window_release(struct window *w, uint64_t member, int64_t now_ms);
/* When the next lock expires; INT64_MAX if there is none. */
int64_t window_deadline(const struct window *w);

/* The first run with an offset from `from` on that is due for the dead-letter topic, or NULL. */
const struct window_run *window_dead(const struct window *w, int64_t from);
/* The dead letters below end are written, as far as they were due when w->saved had this value. */
void window_archive(struct window *w, int64_t end, uint64_t saved);

#endif
