/* For a program that others on this machine talk to while it runs: a socket in a folder, and signals that can
 * be waited for together with it. Not for shards. */
#ifndef MOLDAU_LOCAL_H
#define MOLDAU_LOCAL_H

#include "base/err.h"

#include <stddef.h>
#include <sys/types.h>

/* The socket `name` in dir, however long its path is; only this user can come in. What was there by that name
 * is replaced, so the caller knows that nobody else listens. A handle that does not wait; ERR_IO, and os_why.
 */
int os_local_listen(const char *dir, const char *name) MUST_USE;
/* A connection or ERR_BUSY. It does not wait, either. */
int os_local_accept(int listener) MUST_USE;
/* ERR_IO: nobody listens. It waits when it is read. */
int os_local_connect(const char *dir, const char *name) MUST_USE;
/* Messages stay whole. Bytes read, 0: it was closed; ERR_BUSY, ERR_IO. */
ssize_t os_local_recv(int fd, void *p, size_t n) MUST_USE;
int os_local_send(int fd, const void *p, size_t n) MUST_USE;

/* From now on SIGTERM, SIGINT and SIGHUP wait in a handle, readable when there is one. */
int os_stop_signals_open(void) MUST_USE;
/* Whether there was one; it is taken. */
bool os_stop_signals_take(int fd);

#endif
