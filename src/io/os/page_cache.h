/* Requests to the kernel's page cache. */
#ifndef MOLDAU_OS_PAGE_CACHE_H
#define MOLDAU_OS_PAGE_CACHE_H

#include "os/os.h"

/* Returns whether every page of a range within a file is in the page cache; false if the kernel does not say.
 * Unlike a read, it loads nothing. */
bool os_is_cached(struct os *os, int fd, int64_t off, int64_t bytes);
/* Lets the kernel drop a range of a file that was read only to verify it. It may block. */
void os_uncache(struct os *os, int fd, int64_t off, int64_t bytes);
/* Returns the error that closing a file would report. NFS and FUSE send writes late, and only then find a
 * full disk or quota, so with those it blocks. It makes nothing durable, and costs little on a local disk.
 * Some FUSE file systems accept no writes afterwards. */
int os_flush(struct os *os, int fd) MUST_USE;

#endif
