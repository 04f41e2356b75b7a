/* Follows the file of a source through truncations, rotations and restarts.
 *
 * A position is valid only in a file that has the same bytes before it. Those bytes, the window, are compared
 * at each read, and by their checksum after a restart. A renamed file is found by its inode, and is read to
 * its end before its successor. Some writers go on using it, so a second follower then takes it over until
 * the next rotation. No other rotated file is read: if one may have been missed, or the stored one is gone,
 * the connector fails until the user accepts that gap. */
#ifndef MOLDAU_CONNECT_FOLLOW_H
#define MOLDAU_CONNECT_FOLLOW_H

#include "connect/connect_int.h"

struct follow {
    struct connector *c;
    struct follow *rotated; /* the second follower; NULL in that one itself */
    int fd;                 /* -1: none */
    bool is_stream;         /* standard input, a pipe or a device, which have no position */
    bool ended;             /* no byte will follow, so a final CR ends its line */
    bool vacated;           /* its name was seen missing or empty, so the next file there is no copy */
    int64_t inode;
    int64_t doubt_ms;   /* when it first saw a file that it may have missed; 0: never */
    int64_t position;   /* of the first unsent byte */
    struct strbuf text; /* the window, and then the unsent bytes */
    size_t window_bytes;
    char *chunk;
};

/* Waits for the file, unless the worker stops. These functions report errors through connector_fail. */
void follow_init(struct follow *f, struct connector *c);
void follow_fini(struct follow *f);
/* Returns false if there is nothing new. Call it for f->rotated too. */
bool follow_read(struct follow *f);
struct slice follow_unsent(const struct follow *f);
/* Stores that the broker has acknowledged the first n unsent bytes. */
void follow_advance(struct follow *f, size_t n);

#endif
