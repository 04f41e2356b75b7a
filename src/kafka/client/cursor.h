/* Reads partitions of any cluster without joining a group, and notices when a log is no longer the one that
 * was being read. A *cursor* is a place in one partition. A *set* of cursors finds their leaders, sends each
 * leader one request at a time, retries, and passes five kinds of events to its owner:
 *
 *   CURSOR_BATCHES     the log goes on at the cursor's offset; the owner takes batches with cursor_next_batch
 *   CURSOR_END         a task has ended, or an open-ended read has caught up
 *   CURSOR_DELETED     the log now starts after the offset; the cursor goes on there
 *   CURSOR_DIVERGED    the log lacks something that the cursor has read; the cursor has stopped
 *   CURSOR_UNREADABLE  the topic was deleted or replaced, or a request has failed
 *
 * A cursor remembers the last batch that it has passed on, as a mark (state/mark.h). It is in *doubt* after a
 * new leader, leader epoch or connection, and then reads on only when the leader has shown that batch again.
 * Requests carry the leader epoch, so no election goes unnoticed.
 *
 * cursor_step.h makes the decisions, cursor.c sends the requests, and cursor_lookup.c finds the leaders. A
 * set belongs to its client's shard. Neither a set nor a cursor may move while it is in use. */
#ifndef MOLDAU_CLIENT_CURSOR_H
#define MOLDAU_CLIENT_CURSOR_H

#include "client/cursor_step.h"
#include "client/reader.h"
#include "kp/metadata.h"

#define CURSORS_ENDLESS (-1)
#define CURSOR_NOT_DUE INT64_MAX

struct cursors;
struct cursors_conf {
    struct client *client;
    struct client *lookups; /* for metadata, if fetches hold the client's connections for long; may be NULL */
    /* reader_convert; or NULL in a program without the codecs, for which old messages are damaged. */
    void (*convert)(struct reader_partition *p);
    bool read_committed, incremental; /* as in reader.h */
    bool waits;                       /* at the end of a log, a fetch waits up to wait_ms for new records */
    int32_t wait_ms;
    int32_t bytes_max;           /* of the fetches from all leaders together; 0: 8 MiB */
    int32_t partition_bytes_max; /* 0: at least 4 MiB */
    int32_t partitions_max;      /* in one fetch; 0: all */
    int64_t timeout_ms;          /* of a request; 0: the client's */
    /* A cursor that fails is given up when no cursor of the set has advanced for this long. With 0 there is
     * no retry, and with CURSORS_ENDLESS none is ever given up. */
    int64_t patience_ms;
    int64_t refresh_ms; /* between lookups while all is well; 0: there are none */

    /* May give any cursor a task, stop it or close it. In cursors_round, an error ends the round. */
    int (*event)(struct cursors *set, struct cursor *c, const struct cursor_event *e);
    /* ---- optional ---- */
    /* Runs before a cursor joins a request, and may move it. Returns the monotonic time in ms before which
     * the cursor must wait, 0, or CURSOR_NOT_DUE. */
    int64_t (*prepare)(struct cursors *set, struct cursor *c);
    /* Runs before a fetch. It may change the reader's limits, and drop all but its first partition. Each
     * partition's arg is its cursor. Those that have waited longest for batches come first. */
    void (*adjust)(struct cursors *set, struct reader *r);
    /* On a loop, these run after the events of a leader's response, and of a lookup, whose `failure` is NULL
     * if the cluster has responded. They may end the set. */
    void (*responded)(struct cursors *set);
    void (*looked_up)(struct cursors *set, const char *failure);
};

struct cursors {
    struct cursors_conf conf; /* the owner may change it at any time */
    bool paused;              /* no request is sent; call cursors_wake after clearing it */
    /* ---- private ---- */
    struct shard *shard; /* NULL: the owner blocks in cursors_round */
    struct list all, unrouted, leaders;
    int busy_n;
    int64_t failing_ms; /* since when no cursor has advanced although one has failed; -1: none has */
    int64_t taken_bytes;
    struct timer timer;
    struct cursors_lookup {
        struct client_call call;
        struct kp_metadata_request request;
        struct kp_metadata_response response;
        struct arena arena;
        int64_t due_ms, sent_ms;
        int rc;
        int32_t *witnesses; /* the brokers that have yet to confirm that a topic is missing */
        int32_t witnesses_n;
        bool confirming;
    } lookup;
};

/* With a shard, the set works on that loop, and never calls back inside a call of this file. With NULL, it
 * works only within cursors_round, on the loop of a client of caller.h. */
void cursors_init(struct cursors *set, struct shard *shard, const struct cursors_conf *conf);
/* Cancels all requests. The cursors keep their results. */
void cursors_fini(struct cursors *set);
/* Adds an idle cursor. Its owner has set the first group of fields, and zeroed the rest. */
void cursors_add(struct cursors *set, struct cursor *c);
/* These two must not be called during an event. The second stops all cursors, and cancels their requests. */
void cursors_remove(struct cursor *c);
void cursors_cancel(struct cursors *set);
/* Takes leaders from metadata that the owner has anyway, which saves a lookup. Sorts the response. */
void cursors_learn(struct cursors *set, struct kp_metadata_response *m);
/* Makes a set on a loop ask `prepare` again. */
void cursors_wake(struct cursors *set);
static inline bool cursors_are_busy(const struct cursors *set)
{
    return set->busy_n > 0;
}
/* Sends each leader one request, waits for all of them, and then passes the events on, so that `event` may
 * block. Returns the first error of `event`, after which the rest of the responses is dropped. */
int cursors_round(struct cursors *set) MUST_USE;
/* Runs rounds until all cursors are idle. */
int cursors_finish(struct cursors *set) MUST_USE;

/* ---- Tasks. A cursor has one at a time, and a new one replaces it. A closed cursor takes none. ---- */
/* Reads from c->offset until that has reached `limit`. With INT64_MAX, it follows the log's end. A cursor in
 * doubt compares its mark even if there is nothing to read. */
void cursor_read(struct cursor *c, int64_t limit);
/* Sets c->listed to the first offset with at least this timestamp, or to INT64_MAX. The time may also be
 * READER_EARLIEST or READER_LATEST. */
void cursor_list(struct cursor *c, int64_t time_ms);
/* Sets c->epoch_end to where the leader's log ends this epoch. */
void cursor_ask_epoch(struct cursor *c, int32_t epoch);
/* Sets m->result. That is MARK_DUE if the mark lies beyond a high watermark which other replicas may be
 * holding back. If the mark is still there and is the cursor's latest, reading continues from it. */
void cursor_compare(struct cursor *c, struct mark *m);
void cursor_stop(struct cursor *c);
/* Stops it for good. It gets no further event. */
void cursor_close(struct cursor *c);

/* During CURSOR_BATCHES: takes the next batch as reader_next_batch does, and moves the cursor past it. It
 * also returns batches beyond the limit. Those that the owner leaves are fetched again. */
bool cursor_next_batch(struct cursor *c, struct reader_batch *b);
/* Names the leader, for an owner that knows it. */
void cursor_route(struct cursor *c, int32_t leader, int32_t leader_epoch, int32_t replicas_n);
/* Rejects the leader, so that it is looked up again. */
void cursor_reroute(struct cursor *c);

#endif
