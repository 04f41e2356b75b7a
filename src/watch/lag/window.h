/* A window: the last commits of a group in one partition, by their order in __consumer_offsets. */
#ifndef MOLDAU_LAG_WINDOW_H
#define MOLDAU_LAG_WINDOW_H

#include "lag/store.h"

/* Is it newer than all that the window has? Only then it is known what the log end was when it was made. */
static inline bool lag_window_newest(const struct lag_partition *p, int64_t order)
{
    int n = p->commits_n - p->polled_n;
    return !n || p->commits[n - 1].order < order;
}
static inline void lag_window_reserve(const struct lag_store_config *c, struct lag_partition *p)
{
    if (!p->commits) p->commits = xmalloc((size_t)c->intervals * sizeof *p->commits);
}
/* Puts a commit where its order says; one that follows its forerunner too soon takes that one's place and
 * time. False: the window knows it already, or is full of newer ones. p->commits has room for `intervals`. */
bool lag_window_add(const struct lag_store_config *c, struct lag_partition *p,
                    const struct lag_commit *commit);
/* Appends a change of the offset that a round has found. It lasts until the offsets topic delivers again. */
void lag_window_add_polled(const struct lag_store_config *c, struct lag_partition *p,
                           struct lag_commit commit);
static inline void lag_window_drop_polled(struct lag_partition *p)
{
    p->commits_n -= p->polled_n;
    p->polled_n = 0;
}
/* Adds the commits from before a restart, oldest first, to a window that is not empty. They are skipped
 * if the group went on committing during a long downtime, unless it was stalled throughout. */
void lag_window_restore(const struct lag_store_config *c, struct lag_partition *p,
                        const struct lag_commit *saved, int n);

#endif
