/* Programs that a tool runs beside itself. Not for shards. */
#ifndef MOLDAU_CHILD_H
#define MOLDAU_CHILD_H

#include "base/err.h"
#include "base/strbuf.h"

#include <stddef.h>
#include <sys/types.h>

/* A program with its standard input on a pipe, in a process group of its own: what it starts goes with it. */
struct os_child {
    int pid;
    int pid_fd; /* readable once it has ended */
    int in_fd;  /* -1: closed. Writes do not wait */
    int out_fd; /* its standard output; -1: it is ours */
};
/* argv[0] is looked for in the search path; env is the whole environment. answers: its standard output comes
 * to out_fd. ERR_IO, and os_why. */
int os_child_start(struct os_child *c, char *const argv[], char *const env[], bool answers) MUST_USE;
/* The same with /dev/null as its input, and our output. */
int os_child_start_unfed(struct os_child *c, char *const argv[], char *const env[]) MUST_USE;
/* Like os_child_start, with all three streams on pipes. *errors is the non-blocking end, which the caller
 * closes. */
int os_child_start_piped(struct os_child *c, char *const argv[], char *const env[], int *errors) MUST_USE;
/* Like os_child_start_piped, but its standard output is ours, and its whole input is in place before it
 * starts, so that our death cannot shorten it. */
int os_child_start_fed(struct os_child *c, char *const argv[], char *const env[], struct slice input,
                       int *errors) MUST_USE;
/* One that must not outlive us: when the calling thread ends, however it does, it gets SIGTERM. It has
 * nothing to read, and what it says is appended to the file log, so that it never waits for us. argv[0] is a
 * path; if it cannot be run, log says why and the exit code is 127. */
int os_child_start_bound(struct os_child *c, char *const argv[], const char *log) MUST_USE;
/* Like os_child_start_bound, but argv[0] is looked for in the search path, env is the whole environment, and
 * both output streams go to a pipe. *output is its non-blocking end, which the caller closes. */
int os_child_start_captured(struct os_child *c, char *const argv[], char *const env[], int *output) MUST_USE;
/* Bytes taken; ERR_BUSY: it reads them later; ERR_IO: it reads no more. */
ssize_t os_child_write(struct os_child *c, const void *p, size_t n) MUST_USE;
/* Bytes read, 0: its end; ERR_BUSY: nothing yet; ERR_IO. */
ssize_t os_child_read(struct os_child *c, void *p, size_t n) MUST_USE;
/* The bytes that were written to it and that it has not read; 0 if its input is closed. */
size_t os_child_unread(const struct os_child *c);
void os_child_close_input(struct os_child *c);
/* To all of its group. */
void os_child_signal(const struct os_child *c, int signal);
/* After pid_fd became readable: how it ended, as a shell tells it: its exit code, or 128 and the signal. */
int os_child_ended(struct os_child *c);

struct os_child_run {
    char *const *argv;
    struct slice input;
    size_t bytes_max;           /* of each output */
    bool (*give_up)(void *arg); /* asked ten times a second */
    void *arg;
    int code; /* as os_child_ended */
    struct strbuf out, err;
};
/* Runs a program to its end. ERR_REQUEST_TIMED_OUT: it was given up and killed. ERR_MESSAGE_TOO_LARGE;
 * ERR_IO. */
int os_child_run(struct os_child_run *r) MUST_USE;

#endif
