/* For a process that ends while its loops still have mail. */
#ifndef MOLDAU_OS_ABANDON_H
#define MOLDAU_OS_ABANDON_H

#include "os/os.h"

/* Tells the leak checker that the undelivered messages of a stopped loop are no leaks. They are linked through
 * each other, so freeing the owner of one would hide the rest from it. No other thread may be running. */
void os_linux_abandon_mail(struct os *os);

#endif
