/* Asks a process group to finish. Its *first process* is the one whose id the group has. */
#ifndef MOLDAU_PROCESS_GROUP_H
#define MOLDAU_PROCESS_GROUP_H

#include "base/base.h"

/* Who gets SIGTERM. A shell passes no signal on, and its children may hold work that is committed already. So
 * neither choice is right for every script. */
enum os_signal_to {
    OS_SIGNAL_UNLESS_SHELL, /* the first process, once that is not a shell */
    OS_SIGNAL_FIRST,
    OS_SIGNAL_GROUP,
};
/* Returns false if it has sent nothing, because of a shell. If the first process is gone, the others get the
 * signal. */
bool os_process_group_signal(int id, enum os_signal_to to);
bool os_process_group_is_gone(int id);

/* Returns whether a command is a shell, or the path of a shell script, without the word exec. This blocks. */
bool os_command_stays_shell(char *const *argv);

#endif
