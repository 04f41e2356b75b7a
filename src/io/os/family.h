/* Copies of this process and a temporary directory, neither of which outlives it, even after SIGKILL.
 * For a process that has no other threads. Functions that fail return ERR_IO; os_why gives the reason. */
#ifndef MOLDAU_FAMILY_H
#define MOLDAU_FAMILY_H

#include "base/err.h"

#define OS_FAMILY_MAX 9
#define OS_FAMILY_TEXT_BYTES 300

struct os_family {
    char dir[4096];
    int parent, janitor, members[OS_FAMILY_MAX], members_n; /* process ids; 0 once a member has exited */
    int signal_fd, janitor_fd, report_fds[2];
};
struct os_family_event {
    enum {
        OS_FAMILY_REPORT,   /* a member sent text */
        OS_FAMILY_EXIT,     /* a member exited with code, or 128 + the signal */
        OS_FAMILY_STOP,     /* SIGTERM, SIGINT or SIGHUP */
        OS_FAMILY_ORPHANED, /* the parent of this process exited */
    } kind;
    int member, code;
    char text[OS_FAMILY_TEXT_BYTES];
};

/* /dev/shm if it is writable and has this much space; otherwise $TMPDIR or /tmp. */
const char *os_temp_dir(int64_t memory_bytes_min);
/* Creates a private directory, replacing the XXXXXX at the end of path. */
int os_make_temp_dir(char *path) MUST_USE;
/* Creates f->dir in temp_dir. From now on, stop signals arrive through os_family_wait. */
int os_family_init(struct os_family *f, const char *temp_dir) MUST_USE;
/* Kills the members and waits until the directory is removed. */
void os_family_fini(struct os_family *f);
/* Forks the next member, which exits with the result of run. Members are numbered from 0. */
int os_family_fork(struct os_family *f, int (*run)(void *arg), void *arg) MUST_USE;
/* Called by a member, from any thread. */
void os_family_report(const struct os_family *f, const char *text);
struct os_family_event os_family_wait(struct os_family *f);

#endif
