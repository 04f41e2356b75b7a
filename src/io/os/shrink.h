/* Deleting a large file in steps. ext4 frees all its blocks in one go, and with `discard` it fills the disk's
 * queue with them, so that syncs wait. */
#ifndef MOLDAU_OS_SHRINK_H
#define MOLDAU_OS_SHRINK_H

#include "os/os.h"

/* Like os_unlink. If the file is better freed in steps, and nobody else can read it any more, *fd gets a
 * descriptor for os_shrink. Otherwise it is -1. Closing the descriptor frees whatever is left. */
int os_unlink_held(struct os *os, const char *path, int *fd) MUST_USE;
/* Frees the last few megabytes of that file. Returns false if no more steps are needed. It blocks. */
bool os_shrink(struct os *os, int fd);

#endif
