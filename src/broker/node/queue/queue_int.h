/* Private to src/broker/node/queue. */
#ifndef MOLDAU_QUEUE_INT_H
#define MOLDAU_QUEUE_INT_H

#include "part/remote.h"
#include "coord/share_ask.h"
#include "queue/queue.h"

struct queue {
    struct broker *b;
    struct share_key key;
    enum { QUEUE_IDLE, QUEUE_LOADING, QUEUE_AT_BARRIER, QUEUE_PLACING, QUEUE_STARTING, QUEUE_ACTIVE } state;
    bool doubted; /* a new session came: the group's offsets may have been reset meanwhile */
    int err;      /* why it is idle, for the next fetch */
    const char *why;
    int32_t leader_epoch, state_epoch;
    uint64_t generation; /* counts resets: the outcome of older work is ignored */
    bool committed;
    bool settling, start_stored, passed_barrier; /* only to verify invariants 4, 2 and 6 */
    struct window window;
    int64_t settings_offset; /* of the metadata that the window's rules and `committed` come from */
    struct map holders;      /* by member */
    struct list waiting;     /* holders, the longest waiting first */
    bool waking;             /* a holder is being woken */
    struct list acks;        /* struct queue_ack, by change */
    struct part_watch watch;
    struct timer timer;

    int64_t cut_offset; /* for the next write (invariant 7), or -1 */
    int64_t latest;     /* the high watermark when it was found to have no start offset */
    int64_t placed_ms;  /* the time from which a remote lookup of that offset counts, while it is pending */

    /* The one operation under way, at the coordinator or the barrier. */
    struct barrier *barrier;
    enum { QUEUE_ASK_NONE, QUEUE_ASK_HELD, QUEUE_ASK_SENT } asking;
    struct share_ask ask;
    struct arena ask_arena;
    uint64_t ask_generation, ask_changes;
    int64_t ask_end;               /* the records that a write speaks of are below it */
    int64_t ask_ms;                /* when it was sent */
    int64_t lease_ms, confirms_ms; /* it delivers until, and confirms from (invariant 5) */

    struct dead_letters *letters; /* under way */
    int64_t letters_ms;           /* after a failure: not again before */
    int64_t letters_singly_end;   /* a batch was refused: letters below this offset go one by one */
    struct log_pace pace;
};

/* queue.c: looks at the queue again in this turn or the next. */
void queue_poke(struct queue *q);
void queue_warn(struct queue *q, const char *what, const char *why);
/* NULL unless this node still leads in the queue's epoch. */
struct part *queue_part(const struct queue *q);

/* queue_read.c */
static inline enum part_isolation queue_isolation(const struct queue *q)
{
    return q->committed ? PART_READ_COMMITTED : PART_READ_UNCOMMITTED;
}
static inline int64_t queue_limit(const struct queue *q, const struct part *p)
{
    return part_read_limit(p, queue_isolation(q));
}
/* Acquires records for f. ERR_EOF: there are some, but fewer than f->bytes_min. */
int queue_read(struct queue *q, struct part *p, struct queue_fetch *f) MUST_USE;
/* Moves the group past the records that the log no longer has, and reports them. */
void queue_skip_deleted(struct queue *q, struct part *p);
/* Where share.auto.offset.reset says that the group starts. */
int queue_first_offset(struct queue *q, struct part *p, int64_t *offset) MUST_USE;

/* dead_letters.c */
/* The group's dead-letter topic; empty if it has none. Borrowed from the image. */
struct slice dead_letters_topic(const struct broker *b, struct slice group);
/* Sends some of the records that window_dead names, and pokes the queue afterwards. */
void dead_letters_send(struct queue *q);
void dead_letters_free(struct dead_letters *d);

#endif
