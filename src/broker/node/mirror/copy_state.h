/* The states of one mirrored partition. Pure: copy.c reports events, and asks the source what `step` says.
 *
 *                  +-- RECHECKED, END_REFUSED --+    +----- END_REFUSED -----+
 *                  |                            v    |                       v
 *   start --> RECHECKING <----- BROKEN ------- COPYING <--- START_FOUND -- SEEKING
 *                  ^                                                         |
 *                  +------------------- BROKEN, EPOCH_REFUSED ---------------+
 *
 * STOP leads from any step to STOPPED, which nothing leaves. */
#ifndef MOLDAU_MIRROR_COPY_STATE_H
#define MOLDAU_MIRROR_COPY_STATE_H

#include <stdbool.h>

/* What the next request asks for. */
enum copy_step {
    COPY_RECHECKING, /* the log's last batch, to see that the source still has it */
    COPY_COPYING,    /* the records after the log's end */
    COPY_SEEKING,    /* the source's start offset */
    COPY_STOPPED,    /* nothing, because going on could destroy records */
};
/* What is known of the source's topic. */
enum copy_topic {
    COPY_TOPIC_PRESUMED,
    COPY_TOPIC_DOUBTED, /* a fetch by name has disagreed with the log, so its id is looked up before the next
                         */
    COPY_TOPIC_GONE,
};
/* How the log stands to the source's. */
enum copy_standing {
    COPY_FOLLOWING,
    COPY_FILLING, /* it began empty, and has neither paused nor caught up since */
};
/* All zeros is the state of a new leader's copy. */
struct copy_state {
    enum copy_step step;
    enum copy_topic topic;
    enum copy_standing standing;
    /* ---- findings, which hold in any state ---- */
    bool interrupted; /* by a pause or a failed request, since the source last accepted the log's end */
    bool epochless;   /* the source does not know the last batch's leader epoch, as before Kafka 0.11 */
    bool has_holes;   /* the source compacted records while the copy was following it */
};

enum copy_event {
    COPY_ON_BROKEN, /* a request has failed, so the source may have restarted */
    COPY_ON_PAUSE,
    COPY_ON_STOP,
    COPY_ON_RECHECKED,     /* the last batch was compared, or there is none to compare */
    COPY_ON_END_REFUSED,   /* the fetched offset is out of the source's range */
    COPY_ON_START_FOUND,   /* the source has told its start offset */
    COPY_ON_EPOCH_REFUSED, /* that start shows that it may have refused the epoch instead */
    COPY_ON_END_ACCEPTED,
    COPY_ON_CAUGHT_UP,
    COPY_ON_EMPTY, /* none of the log's records stays */
    COPY_ON_HOLE,
    COPY_ON_EPOCH_KNOWN,
    COPY_ON_EPOCH_UNKNOWN,
    COPY_ON_TOPIC_DOUBTED,
    COPY_ON_TOPIC_LISTED,
    COPY_ON_TOPIC_DELETED,
};

/* The only function that changes a state. */
void copy_state_step(struct copy_state *s, enum copy_event event);

#endif
