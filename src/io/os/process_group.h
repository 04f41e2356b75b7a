/* Asks the processes of a group to finish, without interrupting the work that they have delegated.
 *
 * SIGTERM goes to each process whose parent is not in the group: the leader, and any that is orphaned. A
 * shell passes no signal on, so its children get the signal with it. No process gets it twice.
 * The later stages of a pipeline get none, and end with their input, whose records may be committed already.
 */
#ifndef MOLDAU_PROCESS_GROUP_H
#define MOLDAU_PROCESS_GROUP_H

#include "base/i64s.h"

/* The caller sets id and zeroes the rest. It must not have given the leader a pipe as its input. */
struct os_process_group {
    int id;
    bool awaits_stage; /* out: some process got no signal because it reads from a pipe */
    struct i64s signaled, idle_pipes;
};
/* Returns true once no process is left. Call it repeatedly, for the orphans. Without /proc, the whole group
 * gets the signal. */
bool os_process_group_stop(struct os_process_group *g);
void os_process_group_fini(struct os_process_group *g);

#endif
