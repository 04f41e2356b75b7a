#include "os/orphans.h"
#include "base/text.h"
#include "os/os.h"

#include <dirent.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define ENVIRONMENT_BYTES_MAX (4 << 20)

void os_orphans_mark(const char *job, struct strbuf *out)
{
    strbuf_printf(out, "%s:%d:%d", job, getpid(), getsid(0));
}

/* Returns what follows the prefix in the last variable that has it, or NULL. */
static const char *variable_find(const struct strbuf *environment, const char *prefix)
{
    const char *all = strbuf_cstr(environment), *found = NULL;
    for (const char *at = all; at < all + environment->n; at += strlen(at) + 1)
        if (strncmp(at, prefix, strlen(prefix)) == 0) found = at + strlen(prefix);
    return found;
}

/* Returns -1 if the process has exited, even if it has not been reaped. */
static int process_open(long pid)
{
    struct pollfd p = {.fd = (int)syscall(SYS_pidfd_open, pid, 0), .events = POLLIN};
    if (p.fd < 0 || poll(&p, 1, 0) == 0) return p.fd;
    close(p.fd);
    return -1;
}

/* A daemon that a child started has the mark too, but a session of its own. */
static bool is_orphan(int pid, const char *mark)
{
    if (!mark || *mark != ':') return false;
    const char *rest = mark + 1;
    long parent = text_take_i64(&rest, 0);
    if (*rest != ':' || text_leading_i64(rest + 1, 0) != getsid(pid)) return false;
    int fd = process_open(parent);
    if (fd >= 0) close(fd);
    return fd < 0;
}

void os_orphans_find(const char *job, const char *number_prefix, bool leaders, void *arg, os_orphan_cb *found)
{
    DIR *proc = opendir("/proc");
    if (!proc) return;

    struct strbuf environment = {0};
    for (const struct dirent *e; (e = readdir(proc)) != NULL;) {
        int pid = (int)text_leading_i64(e->d_name, 0);
        char path[40];
        struct stat st;
        snprintf(path, sizeof path, "/proc/%d/environ", pid);
        strbuf_reset(&environment);
        if (pid <= 1 || stat(path, &st) || st.st_uid != geteuid()) continue;
        int group = getpgid(pid);
        if (group <= 1 || group == getpgrp() || (leaders && group != pid)) continue;
        if (os_read_file(NULL, path, ENVIRONMENT_BYTES_MAX, &environment)) continue;

        const char *number = variable_find(&environment, number_prefix);
        int fd = number && is_orphan(pid, variable_find(&environment, job)) ? process_open(pid) : -1;
        if (fd >= 0) found(arg, group, fd, text_leading_i64(number, 0));
    }
    strbuf_fini(&environment);
    closedir(proc);
}
