/* How one mirrored partition stands to its source. Pure: copy.c reports events. The state of its cursor
 * (client/cursor_step.h) decides the next request to the source.
 *
 *                   +-------------- EMPTY -------------+
 *                   |                                  v
 *   start ----> FOLLOWING <--- CAUGHT_UP, PAUSE --- FILLING
 *
 * STOP sets `stopped`, which nothing clears. */
#ifndef MOLDAU_MIRROR_COPY_STATE_H
#define MOLDAU_MIRROR_COPY_STATE_H

#include <stdbool.h>

enum copy_standing {
    COPY_FOLLOWING,
    COPY_FILLING, /* it began empty, and has neither paused nor caught up since */
};
/* All zeros is the state of a new leader's copy. */
struct copy_state {
    enum copy_standing standing;
    /* ---- findings, which hold in any state ---- */
    bool stopped;     /* going on could destroy records */
    bool interrupted; /* by a pause or a failed request, since the source last accepted the log's end */
    bool has_holes;   /* the source compacted records while the copy was following it */
};

enum copy_event {
    COPY_ON_BROKEN, /* a request has failed, so the source may have restarted */
    COPY_ON_PAUSE,
    COPY_ON_STOP,
    COPY_ON_END_ACCEPTED,
    COPY_ON_CAUGHT_UP,
    COPY_ON_EMPTY, /* none of the log's records stays */
    COPY_ON_HOLE,
};

/* The only function that changes a state. */
void copy_state_step(struct copy_state *s, enum copy_event event);

#endif
