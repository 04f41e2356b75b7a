/* The reserve lets a node start, vote and change metadata on a full disk. Freed space would go to the
 * partitions, so nothing here needs a new block. All calls block. */
#ifndef MOLDAU_CONTROLLER_RESERVE_H
#define MOLDAU_CONTROLLER_RESERVE_H

#include "ctl/image.h"
#include "log/log.h"

struct reserve {
    int64_t log_bytes; /* at the last call of reserve_size */
    int64_t bytes;     /* for the sync that is under way */
};
/* Sets r->bytes to what the failovers of all partitions need. This call alone does not block. */
void reserve_size(struct reserve *r, const struct image *im, const struct log *l);
/* Allocates room for more records behind the end of a segment. */
void reserve_records(struct os *os, int fd, int64_t bytes);
/* Creates the spare file of reserve_write_election, if it is missing and there is room. */
void reserve_election(struct os *os, const char *dir);
/* Replaces quorum-state atomically and durably. */
int reserve_write_election(struct os *os, const char *dir, struct slice text) MUST_USE;
/* Like log_close, but does without indexes and epochs that find no room: each opening rebuilds them. */
int reserve_close_log(struct os *os, struct log *l, bool sync) MUST_USE;

#endif
