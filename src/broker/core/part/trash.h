/* Files and directories that are removed after a delay, on the pool. Whatever is still there when the process
 * ends is removed by the next start. */
#ifndef MOLDAU_TRASH_H
#define MOLDAU_TRASH_H

#include "shard/shard.h"

struct trash {
    struct shard *shard;
    struct list items;           /* by due time */
    struct trash_item *removing; /* on the pool or between two steps; NULL: none */
    struct timer timer;
};

void trash_init(struct trash *t, struct shard *s);
/* Schedules the removal of a file, or with tree of a directory and its contents. */
void trash_add(struct trash *t, char *path_take, bool tree, int64_t delay_ms);
void trash_fini(struct trash *t);

#endif
