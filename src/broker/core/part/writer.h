/* The writer of a journal file. Several shards share the file, so that one sync serves them all. Each has a
 * seat: a region of the file, which it manages by itself (commit.c). The first of these shards owns the file,
 * and the others reach it by messages.
 *
 *   a seat:      writer_wish ........ called -> writer_answer ............... called, with the result
 *   the writer:        `-> calls all who wish -'      `-> writes all frames, and syncs once -'
 *
 * A seat composes its frame only when it is called, so the frame has all that came during the previous sync.
 * Wishes that are not urgent get a sync only every few milliseconds. A sync may also wait briefly for the
 * senders that the previous one has answered (gather.h).
 *
 * Invariants
 * 1. A call is answered in the turn in which it arrives. Between an answer and the next call, the seat's
 *    message, frame and result belong to the writer.
 * 2. After a failure, nothing is written to the file any more. */
#ifndef MOLDAU_PART_WRITER_H
#define MOLDAU_PART_WRITER_H

#include "part/part.h"

#define WRITER_WHY_BYTES 96

enum writer_takes { WRITER_TAKES_ALL, WRITER_TAKES_URGENT, WRITER_TAKES_NONE };

struct writer;
struct writer_seat {
    struct parts *home;
    int dir;
    const char *root; /* the log directory */
    int64_t bytes;    /* of its region; the same for all seats */
    void (*opened)(struct writer_seat *s);
    void (*called)(struct writer_seat *s);
    /* On the pool: completes the frame. */
    int (*seal)(struct writer_seat *s, struct os *os, struct slice *frame);

    /* The result of opening the journal, or else of writing the last frame. */
    int rc;
    char why[WRITER_WHY_BYTES];
    /* Set by an opening that has succeeded. */
    uint64_t run;
    char *path;              /* borrowed from the writer; also after a failure that will not pass */
    enum writer_takes takes; /* of a call: which records are a reason for a frame */
    int64_t waiters_n;       /* for the next frame (gather.h); the seat adds to it */

    /* Private. */
    struct os_msg msg;
    struct writer *writer;
    int64_t pos;
    bool has_more;
    bool gather_planned;                     /* of a call */
    int64_t framed_waiters_n, new_waiters_n; /* of an answer */
    bool reports;                            /* the seat's own copy of gather_planned */
    int64_t told_waiters_n;
};

/* Makes the file, unless it exists. `opened` follows, and may be called within this call. */
void writer_open(struct writer_seat *s);
/* The seat has records for a frame. `called` follows, and may be called within this call. With `everybody`,
 * the other seats are called too: parts of the same request are on their way there, and should not need a
 * second sync. */
void writer_wish(struct writer_seat *s, bool urgent, bool everybody);
/* Returns true if the seat should wish again, also during its round, because waiters_n has grown. */
bool writer_lacks_count(const struct writer_seat *s);
/* pos: where the frame goes in the seat's region; -1: there is none, and has_more says whether records still
 * wait. */
void writer_answer(struct writer_seat *s, int64_t pos, bool has_more);
/* After all loops have ended. */
void writers_free(struct parts *ps);

#endif
