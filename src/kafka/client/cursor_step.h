/* The decisions of one cursor (cursor.h). Pure: it says what to request, and turns the response into a step
 * and perhaps an event.
 *
 *                   +--------- doubt ---------+     +---- out of range ----+
 *                   v                         |     |                      v
 *   cursor_read  CHECKING --- the mark ---> READING <------ DELETED ---- SEEKING
 *                   |        is not lost      |                            |
 *                   +------> DIVERGED <-------+----------------------------+
 *
 *   cursor_compare  COMPARING --> COMPARING_START, if the mark is out of range
 *                             \-> COMPARING_EPOCH, if compaction has removed it
 *
 * Invariants
 * 1. Batches are passed on only from a connection and a leader epoch in which the mark was compared, or could
 *    not be.
 * 2. A leader's epoch of the mark is sent only after a doubt. Some logs have epochs that contradict each
 * other, and must still be readable.
 * 3. A fetch by name shows a divergence only after a lookup has shown that the topic is still the same. */
#ifndef MOLDAU_CLIENT_CURSOR_STEP_H
#define MOLDAU_CLIENT_CURSOR_STEP_H

#include "base/list.h"
#include "state/mark.h"

#define CURSOR_EARLIEST (-2) /* the time that lists a log's start */

enum cursor_step {
    CURSOR_IDLE,
    CURSOR_CHECKING, /* fetches the mark's batch again */
    CURSOR_READING,
    CURSOR_SEEKING, /* lists the log's start */
    CURSOR_LISTING,
    CURSOR_ASKING_EPOCH,
    CURSOR_COMPARING,
    CURSOR_COMPARING_START,
    CURSOR_COMPARING_EPOCH,
};

enum cursor_cause {
    CURSOR_NO_CAUSE,
    /* ---- of CURSOR_DIVERGED ---- */
    CURSOR_NEW_EPOCH, /* the log has other records, or none, from the event's offset on at the latest */
    CURSOR_REWRITTEN, /* it has another batch in the mark's place, and no epoch tells since where */
    CURSOR_REFUSED,   /* it ends before the cursor's offset, or does not know its epoch */
    /* ---- of CURSOR_UNREADABLE ---- */
    CURSOR_PASSING, /* as when the leader has just moved; it is reported only if it is final */
    CURSOR_NO_CLUSTER,
    CURSOR_NO_LEADER,
    CURSOR_UNREACHABLE,   /* the request to the leader has failed as a whole */
    CURSOR_ERROR,         /* a broker's error code for the topic or the partition */
    CURSOR_DAMAGED,       /* the bytes at the offset are no batch */
    CURSOR_TOPIC_DELETED, /* every broker says so */
    CURSOR_TOPIC_REPLACED,
    CURSOR_OTHER_CLUSTER,
};

struct cursor_event {
    enum { CURSOR_BATCHES, CURSOR_END, CURSOR_DELETED, CURSOR_DIVERGED, CURSOR_UNREADABLE } kind;
    enum cursor_cause cause;
    int64_t log_start, high_watermark; /* -1: not known */
    int64_t offset; /* CURSOR_DELETED: the first that was passed over. CURSOR_NEW_EPOCH: where `epoch` ends */
    int32_t epoch;
    /* ---- CURSOR_UNREADABLE ---- */
    int rc;
    const char *why;
    bool final; /* the cursor has stopped; otherwise it tries again */
};

struct cursor {
    /* ---- set by the owner, and borrowed ---- */
    struct slice topic;
    struct uuid topic_id;    /* zero: whichever topic has the name */
    struct slice cluster_id; /* null: whichever cluster responds */
    int32_t index;
    int64_t offset;           /* the next one to read; cursor_move changes it */
    mark_compare_cb *compare; /* NULL: marks are those of batches */
    bool compacted;           /* an empty response may mean that the mark's batch is gone */
    void *arg;
    /* ---- results ---- */
    int64_t limit, listed;
    struct mark_epoch_end epoch_end;
    enum cursor_cause missing;                /* why the last lookup did not find the topic */
    int32_t leader, leader_epoch, replicas_n; /* the last that were known, or -1 */
    bool routed, closed;
    /* ---- cursor_step.c ---- */
    enum cursor_step step;
    struct mark mark; /* its offset is -1 if there is none */
    int32_t epoch;    /* of the record before `offset`, if the leader has yet to accept it; otherwise -1 */
    bool doubted, topic_doubted;
    bool epochless;        /* the leader knows no epoch of the last batch, as before Kafka 0.11 */
    int64_t connection;    /* on which the mark was last seen */
    int64_t asked;         /* the time or the epoch of the task */
    struct mark *compared; /* by this task or the last one; otherwise NULL */
    /* ---- cursor.c ---- */
    struct cursors *set;
    struct list in_set, link, *queue;        /* the queue that has the link; NULL: it is idle */
    struct reader_partition *slot, *fetched; /* in the request under way; during an event */
    int failures, starved_n;                 /* in a row */
    bool suspected;                          /* some brokers lack its topic */
};

enum cursor_api { CURSOR_FETCH, CURSOR_LIST_OFFSETS, CURSOR_EPOCH_END };
struct cursor_request {
    int64_t offset; /* or the time to list */
    int32_t epoch;
};
/* What a leader has said of one partition. Unknown numbers are -1. */
struct cursor_response {
    int16_t error;
    int64_t connection;
    bool by_name;
    int64_t log_start, high_watermark;
    int64_t end;                     /* at the cursor's isolation level */
    int64_t listed;                  /* of CURSOR_LIST_OFFSETS */
    struct mark_epoch_end epoch_end; /* of CURSOR_EPOCH_END, or the diverging epoch of a fetch */
    const uint8_t *batch;            /* the first, which is whole; NULL: there is none */
    struct batch_head head;
    bool malformed;
};

enum cursor_outcome {
    CURSOR_STEPPED, /* the cursor has another request to make */
    CURSOR_STARVED, /* it must repeat its request */
    CURSOR_YIELDS,  /* it has an event; after CURSOR_BATCHES without a batch, it is starved too */
    CURSOR_RESUMES, /* the first batch was the mark; step again with the rest of the response */
};

void cursor_step_init(struct cursor *c);
/* Begins a task, or ends it with CURSOR_IDLE. Reading begins with CURSOR_READING. */
void cursor_step_begin(struct cursor *c, enum cursor_step step);
enum cursor_api cursor_step_api(const struct cursor *c);
struct cursor_request cursor_step_request(struct cursor *c);
enum cursor_outcome cursor_step(struct cursor *c, const struct cursor_response *r, struct cursor_event *e);
/* The owner has taken this batch. */
void cursor_step_pass(struct cursor *c, const struct batch_head *h);
/* Returns true, and ends the task, if a read has reached its limit. */
bool cursor_step_finish(struct cursor *c);
/* A request has failed, so the task starts over. */
void cursor_step_retry(struct cursor *c);
/* Whether no retry can cure an event of CURSOR_UNREADABLE, whatever its rc. */
bool cursor_cause_lasts(enum cursor_cause cause);

/* ---- For the owner, while the cursor is idle, in an event or in `prepare`. ---- */
/* Keeps the mark, which still tells whether the log is the same. */
void cursor_move(struct cursor *c, int64_t offset);
/* Continues after a batch that the owner has kept from an earlier read, which is compared first. */
void cursor_resume(struct cursor *c, struct mark mark);
/* For an owner whose own log is the position. Every fetch that this precedes has the leader accept the epoch,
 * unless that is -1. The mark needs more than its offset only while c->doubted. */
void cursor_place(struct cursor *c, int64_t offset, int32_t epoch, struct mark mark);
/* The log may have changed. */
void cursor_doubt(struct cursor *c);

#endif
