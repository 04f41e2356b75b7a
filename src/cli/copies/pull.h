/* Reads a cluster with cursors for backup, restore and archive, which so have the same timeouts and
 * messages. Calls block, and leave the reason of a failure in the admin's `why`. The cursors of a topic that
 * was deleted are closed. */
#ifndef MOLDAU_COPIES_PULL_H
#define MOLDAU_COPIES_PULL_H

#include "copies/shared.h"
#include "client/cursor.h"

struct pull;
/* Handles the events that concern its caller, and passes the others to pull_event. */
typedef int pull_cb(struct pull *p, struct cursor *part, const struct cursor_event *e);

struct pull {
    struct admin *admin;
    struct cursor *parts; /* those of a topic lie together, in order */
    size_t parts_n;
    pull_cb *event; /* NULL: pull_event */
    void *arg;
    struct cursors set; /* after pull_open */
};

/* Call it once the fields above are filled in. It frees the admin's responses. */
void pull_open(struct pull *p);
/* The pull need not be open. */
void pull_close(struct pull *p);
/* Fails at a partition that has diverged or cannot be read. */
pull_cb pull_event;
/* Fetches a few megabytes from all leaders at once. The partitions take turns. */
static inline int pull_round(struct pull *p)
{
    return cursors_round(&p->set);
}
/* Sets `listed` in all partitions, to READER_EARLIEST or READER_LATEST. */
int pull_list(struct pull *p, int64_t time_ms) MUST_USE;
/* Sets `listed` in all partitions to their first offset with at least this timestamp, or INT64_MAX. It asks
 * once, and leaves -1 after a failure. */
void pull_list_since(struct pull *p, int64_t time_ms);
/* Reads a partition from one offset up to another, if the second lies beyond the first. */
void pull_range(struct cursor *part, int64_t from, int64_t to);

#endif
