/* A window: the last commits of a group in one partition, by their order in __consumer_offsets. */
#ifndef MOLDAU_LAG_WINDOW_H
#define MOLDAU_LAG_WINDOW_H

#include "lag/store.h"

/* Is it newer than all that the window has? Only then it is known what the log end was when it was made. */
static inline bool lag_window_newest(const struct lag_partition *p, int64_t order)
{
    return !p->commits_n || p->commits[p->commits_n - 1].order < order;
}
/* Puts a commit where its order says; one that follows its forerunner too soon takes that one's place and
 * time. False: the window knows it already, or is full of newer ones. p->commits has room for `intervals`. */
bool lag_window_add(const struct lag_store_config *c, struct lag_partition *p,
                    const struct lag_commit *commit);

#endif
