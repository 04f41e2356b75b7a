#include "os/process_group.h"
#include "base/grow.h"
#include "base/text.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define HIDDEN (-1) /* the process runs as another user */
#define LOOKS_MIN 4 /* in a row, since one can miss a pipe that a shell is moving to another descriptor */

struct members {
    struct member {
        int pid, parent, group;
        int64_t input, output; /* the inodes of its standard streams; 0: not a pipe; HIDDEN */
        bool has_socket;       /* or it is hidden */
        bool is_shell;
        char name[16];
    } *v;
    int n, cap;
    int zombies; /* not in v: a container's first process may never reap them */
};

static int64_t pipe_of(int pid, int fd)
{
    char path[40];
    struct stat st;
    snprintf(path, sizeof path, "/proc/%d/fd/%d", pid, fd);
    if (stat(path, &st)) return errno == EACCES ? HIDDEN : 0;
    return S_ISFIFO(st.st_mode) ? (int64_t)st.st_ino : 0;
}
static bool process_is_shell(int pid)
{
    static const char *const shells[] = {"sh",  "ash",   "bash", "busybox", "dash", "fish",
                                         "ksh", "ksh93", "mksh", "tcsh",    "zsh"};
    char path[40], program[PATH_MAX] = "";
    snprintf(path, sizeof path, "/proc/%d/exe", pid);
    char *name = readlink(path, program, sizeof program - 1) > 0 ? strrchr(program, '/') : NULL;
    if (!name) return false;
    name[strcspn(name, " ")] = 0; /* after an upgrade, " (deleted)" follows */
    for (size_t i = 0; i < NELEMS(shells); i++)
        if (strcmp(name + 1, shells[i]) == 0) return true;
    return false;
}
/* Returns true if this pipe stands in for the standard input. Either the process has opened it by its name,
 * as after <(consumer), which only open() marks with O_LARGEFILE, or a shell keeps it from descriptor 10 on
 * while it redirects a command's input. Any other brings a child's output. */
static bool pipe_is_input(const struct member *x, int fd)
{
    char path[48], text[80] = "";
    snprintf(path, sizeof path, "/proc/%d/fdinfo/%d", x->pid, fd);
    int info = open(path, O_RDONLY | O_CLOEXEC);
    if (info < 0) return false;
    const char *field = read(info, text, sizeof text - 1) > 0 ? strstr(text, "flags:") : NULL;
    close(info);
    long flags = field ? strtol(field + strlen("flags:"), NULL, 8) : O_WRONLY;
    if ((flags & O_ACCMODE) != O_RDONLY) return false;
    return (flags & ~(long)(O_CLOEXEC | O_NONBLOCK)) || (fd >= 10 && (flags & O_CLOEXEC) && x->is_shell);
}
static void member_inspect(struct member *x)
{
    char path[40];
    struct stat st;
    x->input = pipe_of(x->pid, STDIN_FILENO);
    x->output = pipe_of(x->pid, STDOUT_FILENO);
    x->has_socket = x->input == HIDDEN;
    x->is_shell = process_is_shell(x->pid);
    snprintf(path, sizeof path, "/proc/%d/fd", x->pid);
    DIR *fds = opendir(path);
    if (!fds) return;
    bool settled = x->input && !x->is_shell; /* a shell's outermost input counts */
    for (const struct dirent *e; (e = readdir(fds)) != NULL;) {
        int fd = (int)text_leading_i64(e->d_name, 0);
        if (fd <= STDERR_FILENO || fstatat(dirfd(fds), e->d_name, &st, 0)) continue;
        x->has_socket |= S_ISSOCK(st.st_mode);
        if (settled || !S_ISFIFO(st.st_mode) || !pipe_is_input(x, fd)) continue;
        x->input = (int64_t)st.st_ino;
        settled = true;
    }
    closedir(fds);
}
/* Returns the letter of its state, or 0 if it is gone. */
static char member_read(struct member *x, int pid)
{
    char path[40], line[256] = "";
    snprintf(path, sizeof path, "/proc/%d/stat", pid);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return 0;
    const char *rest =
        read(fd, line, sizeof line - 1) > 0 ? strrchr(line, ')') : NULL; /* PID (NAME) STATE PARENT */
    close(fd);
    if (!rest || strlen(rest) < 5) return 0;
    *x = (struct member){.pid = pid, .group = getpgid(pid), .parent = (int)text_leading_i64(rest + 4, 0)};
    (void)sscanf(line, "%*s (%15[^)]", x->name);
    return rest[2];
}
static void members_add(struct members *m, int pid)
{
    struct member x;
    char state = member_read(&x, pid);
    m->zombies += state == 'Z';
    if (!state || state == 'Z') return;
    member_inspect(&x);
    m->v = grown(m->v, m->n, &m->cap, sizeof *m->v);
    m->v[m->n++] = x;
}
/* Returns true if a shell in one of the groups has started this group's leader, which is not a daemon. */
static bool group_is_job(const struct i64s *groups, int leader)
{
    struct member x;
    return getsid(leader) != leader && member_read(&x, leader) && x.parent > 0 &&
           i64s_has(groups, getpgid(x.parent)) && process_is_shell(x.parent);
}
static void members_list(struct members *m, struct i64s *groups)
{
    DIR *proc = opendir("/proc");
    if (!proc) return;
    for (const struct dirent *e; (e = readdir(proc)) != NULL;) {
        int pid = (int)text_leading_i64(e->d_name, 0), group = pid > 0 ? getpgid(pid) : -1;
        if (group == pid && !i64s_has(groups, pid) && group_is_job(groups, pid)) i64s_add(groups, pid);
        if (i64s_has(groups, group)) members_add(m, pid);
    }
    closedir(proc);
}
static const struct member *members_find(const struct members *m, int pid)
{
    for (int i = 0; i < m->n; i++)
        if (m->v[i].pid == pid) return &m->v[i];
    return NULL;
}
static const struct member *members_find_child(const struct members *m, const struct member *parent)
{
    for (int i = 0; i < m->n; i++)
        if (m->v[i].parent == parent->pid) return &m->v[i];
    return NULL;
}

/* Returns true if the writer may be the stage before the reader. If the reader's input is hidden, any older
 * sibling counts whose output is not inherited. */
static bool member_feeds(const struct members *m, const struct member *writer, const struct member *reader)
{
    if (writer == reader || !writer->output) return false;
    if (reader->input > 0 && writer->output != HIDDEN) return writer->output == reader->input;
    if (!reader->input || writer->parent != reader->parent || writer->pid > reader->pid) return false;
    const struct member *shell = members_find(m, writer->parent);
    return writer->output == HIDDEN || (writer->output != pipe_of(getpid(), STDOUT_FILENO) &&
                                        (!shell || shell->output != writer->output));
}
static const struct member *member_writer(const struct members *m, const struct member *reader)
{
    for (const struct member *x = m->v; x < m->v + m->n; x++)
        if (member_feeds(m, x, reader)) return x;
    return NULL;
}
/* Returns true if its writer is gone, or if named pipes lead back to it. */
static bool member_is_first(const struct members *m, const struct member *reader)
{
    const struct member *x = member_writer(m, reader);
    if (!x) return true;
    for (int i = 0; x && x != reader && i < m->n; i++) x = member_writer(m, x);
    return x == reader;
}
/* In `yes | consumer`, the pipe carries no records. */
static bool member_is_fed(const struct members *m, const struct member *reader)
{
    const struct member *x = member_writer(m, reader);
    if (!x) return reader->input > 0;
    return x->input || (strcmp(x->name, "yes") != 0 && strcmp(x->name, "tail") != 0);
}
/* Returns true if it certainly writes to another, and has a connection or wraps a process that has one. */
static bool member_is_source(const struct members *m, const struct member *writer)
{
    bool feeds = false;
    for (const struct member *x = m->v; x < m->v + m->n; x++)
        feeds |= (writer->output > 0 || x->input > 0) && member_feeds(m, writer, x);
    for (const struct member *x = m->v; feeds && x < m->v + m->n; x++)
        if (x->output == writer->output && (x == writer || !member_is_fed(m, x)) && x->has_socket)
            return true;
    return false;
}
static bool members_have_socket(const struct members *m)
{
    for (int i = 0; i < m->n; i++)
        if (m->v[i].has_socket) return true;
    return false;
}

static bool timeout_has_kill_option(int pid)
{
    char path[40], args[128] = "";
    snprintf(path, sizeof path, "/proc/%d/cmdline", pid);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return false;
    ssize_t n = read(fd, args, sizeof args - 1);
    close(fd);
    for (const char *at = args; at < args + n && !isdigit((unsigned char)*at); at += strlen(at) + 1)
        if (strncmp(at, "-k", 2) == 0 || strncmp(at, "--k", 3) == 0) return true;
    return false;
}
static bool member_is_timeout(const struct member *x)
{
    return !x->is_shell && strcmp(x->name, "timeout") == 0;
}
static bool member_runs_pipeline(const struct members *m, const struct member *parent)
{
    if (!parent->is_shell && !member_is_timeout(parent)) return false;
    for (const struct member *x = m->v; x < m->v + m->n; x++)
        if (x->parent == parent->pid && (member_is_fed(m, x) || member_runs_pipeline(m, x))) return true;
    return false;
}
/* timeout would pass a signal on twice, and to all of its descendants. It exits with its child anyway. */
static bool member_is_bypassed(const struct members *m, const struct member *x)
{
    return member_is_timeout(x) && (member_runs_pipeline(m, x) || !timeout_has_kill_option(x->pid));
}
/* Returns true for a spared shell that is done with its pipe, and is overdue, has started the consumer again,
 * or seems to pause before that. */
static bool member_has_moved_on(const struct os_process_group *g, const struct members *m,
                                const struct member *shell)
{
    if (!shell->is_shell || !i64s_has(&g->spared, shell->pid) || i64s_has(&g->pipes, shell->input))
        return false;
    int children = 0, sleeping = 0;
    for (const struct member *x = m->v; x < m->v + m->n; x++) {
        const struct member *writer = member_feeds(m, x, shell) ? x : NULL;
        for (int i = 0; writer && i < m->n; i++, writer = member_writer(m, writer))
            if (member_is_source(m, writer)) return true;
        children += x->parent == shell->pid;
        sleeping += x->parent == shell->pid && strcmp(x->name, "sleep") == 0;
    }
    return g->overdue || (children == 1 && sleeping == 1);
}
static bool member_stays_spared(struct os_process_group *g, const struct members *m, const struct member *x)
{
    bool gives_up = (g->moved_on >= LOOKS_MIN && member_has_moved_on(g, m, x)) ||
                    (g->overdue && !g->has_source && member_is_first(m, x) && members_have_socket(m));
    g->gave_up |= gives_up;
    return !gives_up;
}
static void member_signal(struct os_process_group *g, const struct members *m, const struct member *to)
{
    if (i64s_has(&g->signaled, to->pid) || i64s_has(&g->signaled, -g->id)) return;
    if (i64s_has(&g->spared, to->pid)) {
        if (member_stays_spared(g, m, to)) return;
    } else if (member_is_fed(m, to)) {
        i64s_add(&g->spared, to->pid);
        i64s_add(&g->pipes, to->input);
        /* The earlier stages can be its own children, as in `worker < <(consumer)`. */
        const struct member *x = member_writer(m, to);
        for (int i = 0; x && x != to && i < m->n; i++, x = member_writer(m, x))
            if (x->parent == to->pid) member_signal(g, m, x);
        return;
    }

    if (!i64s_has(&g->due, to->pid)) i64s_add(&g->due, to->pid);
    if (to->group != g->id && !g->overdue) return;
    g->gave_up |= to->group != g->id;
    bool is_bypassed = member_is_bypassed(m, to);
    if (is_bypassed && !members_find_child(m, to)) return; /* it has only just started */
    g->has_source |= member_is_source(m, to);
    i64s_add(&g->signaled, to->pid);
    if (!is_bypassed) kill(to->pid, SIGTERM);
    for (const struct member *x = m->v; (to->is_shell || is_bypassed) && x < m->v + m->n; x++)
        if (x->parent == to->pid) member_signal(g, m, x);
}

/* Forgets the groups that have ended, since their ids can be used again. */
static void groups_prune(struct i64s *groups)
{
    for (int i = groups->n - 1; i >= 0; i--)
        if (kill(-(int)groups->v[i], 0) < 0 && errno == ESRCH) groups->v[i] = groups->v[--groups->n];
}

bool os_process_group_stop(struct os_process_group *g)
{
    struct members m = {0};
    ASSERT(g->id > 1);
    if (!g->groups.cap) i64s_add(&g->groups, g->id);
    groups_prune(&g->groups);
    if (!g->groups.n) return true;
    members_list(&m, &g->groups);
    if (!m.n && !m.zombies && !g->signaled.n) {
        i64s_add(&g->signaled, -g->id);
        kill(-g->id, SIGTERM);
    }
    bool moved_on = false;
    for (int i = 0; i < m.n; i++)
        moved_on |= !i64s_has(&g->signaled, m.v[i].pid) && member_has_moved_on(g, &m, &m.v[i]);
    g->moved_on = moved_on ? g->moved_on + 1 : 0;
    for (int i = 0; i < m.n; i++)
        if (!members_find(&m, m.v[i].parent) || i64s_has(&g->spared, m.v[i].pid) ||
            i64s_has(&g->due, m.v[i].pid))
            member_signal(g, &m, &m.v[i]);
    free(m.v);
    return !m.n && m.zombies;
}
void os_process_group_fini(struct os_process_group *g)
{
    i64s_fini(&g->groups);
    i64s_fini(&g->due);
    i64s_fini(&g->signaled);
    i64s_fini(&g->spared);
    i64s_fini(&g->pipes);
    *g = (struct os_process_group){0};
}
