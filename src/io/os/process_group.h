/* Asks a process group to finish. Its *first process* is the one whose id the group has. */
#ifndef MOLDAU_PROCESS_GROUP_H
#define MOLDAU_PROCESS_GROUP_H

#include "base/base.h"

/* Who gets SIGTERM. A script's shell and pipes may hold work that is committed already, and a launcher above
 * them may pass the signal to all of them. So neither choice is right for every script. */
enum os_signal_to {
    OS_SIGNAL_UNLESS_SHELL, /* the first process, once no shell or reader of a pipe is at or below it */
    OS_SIGNAL_FIRST,
    OS_SIGNAL_GROUP,
};
/* Returns false if it has sent nothing, because of a script. If the first process is gone, the others get the
 * signal. */
bool os_process_group_signal(int id, enum os_signal_to to);
bool os_process_group_is_gone(int id);

#endif
