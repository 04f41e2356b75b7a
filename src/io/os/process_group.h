/* Asks the processes of a group to finish, without interrupting the work that they have delegated.
 *
 * SIGTERM goes to each process whose parent is not in the group: the leader, and any that is orphaned. A
 * shell passes no signal on, so its children get the signal with it. No process gets it twice.
 *
 * A process that reads from a pipe is spared, and ends with its input, whose records may be committed
 * already. But it can be the consumer itself, as in `echo | consumer`. So it gets the signal once the stop is
 * overdue, if its writer is gone, the group still has a connection, and no writer that got the signal had
 * one. A spared shell also gets it if it seems to loop.
 *
 * A group that one of the shells has started, as for `timeout`, may hold the consumer or its work. It is
 * awaited, and gets the signal only once the stop is overdue. */
#ifndef MOLDAU_PROCESS_GROUP_H
#define MOLDAU_PROCESS_GROUP_H

#include "base/i64s.h"

/* The caller sets id and zeroes the rest. It must not have given the leader a pipe as its input. */
struct os_process_group {
    int id;
    bool overdue;    /* the caller may set it at any time */
    bool gave_up;    /* out: a spared process has got the signal after all */
    bool has_source; /* a process with a connection that writes to another has got it */
    int moved_on;    /* calls in a row at which a spared shell seemed to loop */
    struct i64s groups, due;             /* due: the processes that are to end, signaled or not */
    struct i64s signaled, spared, pipes; /* pipes: the inputs of those spared */
};
/* Returns true once no process is left. Call it repeatedly, for the orphans. Without /proc, the whole group
 * gets the signal. */
bool os_process_group_stop(struct os_process_group *g);
void os_process_group_fini(struct os_process_group *g);

#endif
