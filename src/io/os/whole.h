/* Writes that leave no part of a record in a file. They block, so they are not for shards. */
#ifndef MOLDAU_OS_WHOLE_H
#define MOLDAU_OS_WHOLE_H

#include "base/base.h"
#include "base/err.h"

/* Writes all bytes, or returns ERR_IO with errno and takes them back from the end of a regular file. Before
 * each attempt it asks gives_up, which may be NULL; if that returns true, errno is EINTR. */
int os_write_whole(int fd, struct slice bytes, bool (*gives_up)(void)) MUST_USE;
/* The same for a file that is open for reading and appending, and that other processes may append to. If a
 * crash has left its last line unfinished, that is removed if one of the lines begins with it, and else
 * ended. A regular file is synced. */
int os_append_lines(int fd, struct slice lines) MUST_USE;
/* Writes to a pipe or a device, or returns ERR_IO with errno. Each second that it is blocked, it asks
 * gives_up, and returns ERR_BUSY if that returns true. */
int os_write_lines(int fd, struct slice lines, bool (*gives_up)(void *arg, bool within_line),
                   void *arg) MUST_USE;
/* Replaces a file that the user has named, or the one that it links to. A pipe, a device or a standard stream
 * gets the bytes. */
int os_write_output(const char *path, struct slice bytes) MUST_USE;
/* Returns true if a regular file no longer has this name, so that further lines would soon be deleted. */
bool os_file_was_rotated(int fd, const char *path);
/* Opens a pipe for blocking writes, or returns ERR_IO with errno, which is ENXIO while it has no reader. */
int os_open_pipe(const char *path) MUST_USE;
/* Returns true if writes fail, because a pipe's reader has left or a file has no room to grow. */
bool os_output_is_lost(int fd);

#endif
