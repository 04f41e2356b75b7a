/* Asks a process group to finish. Its *first process* is the one whose id the group has. */
#ifndef MOLDAU_PROCESS_GROUP_H
#define MOLDAU_PROCESS_GROUP_H

#include "base/base.h"

/* Who gets SIGTERM. A shell passes no signal on, and a *launcher* such as timeout may pass it to its whole
 * group, whose pipes may hold work that is committed already. So neither choice is right for all of them. */
enum os_signal_to {
    OS_SIGNAL_UNLESS_SHELL, /* the first process, once it is no shell or launcher, and reads no pipe */
    OS_SIGNAL_FIRST,
    OS_SIGNAL_GROUP,
};
/* Returns false if it withholds the signal. Once the first process is gone, only OS_SIGNAL_GROUP sends one.
 */
bool os_process_group_signal(int id, enum os_signal_to to);
bool os_process_group_is_gone(int id);
bool os_program_is_launcher(const char *path);

#endif
