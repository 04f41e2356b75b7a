/* Running a loop inside a program's own poll. */
#ifndef MOLDAU_NESTED_H
#define MOLDAU_NESTED_H

#include "os/os.h"

/* Readable while a socket of the loop is ready. Messages and jobs do not show: see os_linux_busy. */
int os_linux_fd(const struct os *os);

#endif
