/* Tells the names that rotations may give a file from those of its neighbors: worker-1.log.2 may come from
 * worker-1.log, and worker-2.log.1 does not. Pure. */
#ifndef MOLDAU_CONNECT_SERIES_H
#define MOLDAU_CONNECT_SERIES_H

#include "base/base.h"

struct series {
    const char *current;
    const char *link;    /* NULL unless a symbolic link of this name may move from file to file */
    const char *rotated; /* one of the series; NULL: none is known */
};

/* `current` differs from `configured` if that is a symbolic link. The series borrows the names. */
struct series series_of(const char *configured, const char *current, const char *rotated);
bool series_resembles(const struct series *s, const char *name);

#endif
