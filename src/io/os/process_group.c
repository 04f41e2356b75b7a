#include "os/process_group.h"
#include "base/grow.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <unistd.h>

#define STAGES_MAX 16 /* of a pipeline */
#define TARGET_BYTES 40

struct members {
    struct member {
        int pid, parent;
        bool is_fed; /* see member_is_fed */
    } *v;
    int n, cap;
    int zombies; /* not in v: a container's first process may never reap them */
};

static void members_add(struct members *m, int pid)
{
    char path[40], line[256] = "";
    snprintf(path, sizeof path, "/proc/%d/stat", pid);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return;
    const char *rest =
        read(fd, line, sizeof line - 1) > 0 ? strrchr(line, ')') : NULL; /* PID (NAME) STATE PARENT */
    close(fd);
    if (!rest || strlen(rest) < 5) return;
    m->zombies += rest[2] == 'Z';
    if (rest[2] == 'Z') return;
    m->v = grown(m->v, m->n, &m->cap, sizeof *m->v);
    m->v[m->n++] = (struct member){pid, (int)strtol(rest + 4, NULL, 10), false};
}
static void members_list(struct members *m, int group)
{
    DIR *proc = opendir("/proc");
    if (!proc) return;
    for (const struct dirent *e; (e = readdir(proc)) != NULL;) {
        int pid = (int)strtol(e->d_name, NULL, 10);
        if (pid > 0 && getpgid(pid) == group) members_add(m, pid);
    }
    closedir(proc);
}
static bool members_have(const struct members *m, int pid)
{
    for (int i = 0; i < m->n; i++)
        if (m->v[i].pid == pid) return true;
    return false;
}

/* Returns whether the descriptor is of that kind, such as "pipe:". Equal targets mean the same pipe. */
static bool descriptor_is(int pid, long fd, const char *kind, char target[static TARGET_BYTES])
{
    char path[64];
    snprintf(path, sizeof path, "/proc/%d/fd/%ld", pid, fd);
    ssize_t n = readlink(path, target, TARGET_BYTES - 1);
    target[n > 0 ? n : 0] = 0;
    return strncmp(target, kind, strlen(kind)) == 0;
}
static bool process_has_socket(int pid)
{
    char path[40], target[TARGET_BYTES];
    bool has = false;
    snprintf(path, sizeof path, "/proc/%d/fd", pid);
    DIR *fds = opendir(path);
    if (!fds) return false;
    for (const struct dirent *e; !has && (e = readdir(fds)) != NULL;) {
        long fd = strtol(e->d_name, NULL, 10);
        has = fd > STDERR_FILENO && descriptor_is(pid, fd, "socket:", target);
    }
    closedir(fds);
    return has;
}
static bool members_have_socket(const struct members *m)
{
    for (int i = 0; i < m->n; i++)
        if (process_has_socket(m->v[i].pid)) return true;
    return false;
}
static bool process_feeds(int writer, int reader)
{
    char input[TARGET_BYTES], output[TARGET_BYTES];
    return writer != reader && descriptor_is(reader, STDIN_FILENO, "pipe:", input) &&
           descriptor_is(writer, STDOUT_FILENO, input, output);
}
static bool pipe_has_input(int pid)
{
    char path[40];
    int bytes = 0;
    snprintf(path, sizeof path, "/proc/%d/fd/0", pid);
    int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0) return false;
    bool has = ioctl(fd, FIONREAD, &bytes) == 0 && bytes > 0;
    close(fd);
    return has;
}
/* Returns whether the process is a later stage of a pipeline whose records may be committed already: a
 * network client writes them, or did so and has ended. Behind `yes` or `echo`, it is the consumer itself. */
static bool member_is_fed(const struct members *m, const struct member *reader, int stages)
{
    char input[TARGET_BYTES];
    bool has_writer = false;
    if (stages == STAGES_MAX || !descriptor_is(reader->pid, STDIN_FILENO, "pipe:", input)) return false;
    for (const struct member *x = m->v; x < m->v + m->n; x++) {
        if (!process_feeds(x->pid, reader->pid)) continue;
        if (process_has_socket(x->pid) || member_is_fed(m, x, stages + 1)) return true;
        has_writer = true;
    }
    return !has_writer && members_have(m, reader->parent) && pipe_has_input(reader->pid) &&
           !members_have_socket(m);
}
static bool members_spare(const struct members *m, int pid)
{
    for (int i = 0; i < m->n; i++)
        if (m->v[i].pid == pid) return m->v[i].is_fed;
    return false;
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
static void process_signal(struct os_process_group *g, const struct members *m, int pid)
{
    for (int i = 0; i < g->signaled_n; i++)
        if (g->signaled[i] == pid || g->signaled[i] == -g->id) return;
    g->signaled = grown(g->signaled, g->signaled_n, &g->signaled_cap, sizeof *g->signaled);
    g->signaled[g->signaled_n++] = pid;
    if (members_spare(m, pid)) { /* its writer can be its own child, as in `worker < <(consumer)` */
        for (const struct member *x = m->v; x < m->v + m->n; x++)
            if (process_feeds(x->pid, pid) && !process_feeds(x->parent, pid)) process_signal(g, m, x->pid);
        return;
    }
    bool shell = process_is_shell(pid);
    kill(pid, SIGTERM);
    for (int i = 0; shell && i < m->n; i++)
        if (m->v[i].parent == pid) process_signal(g, m, m->v[i].pid);
}

bool os_process_group_stop(struct os_process_group *g)
{
    struct members m = {0};
    ASSERT(g->id > 1);
    if (kill(-g->id, 0) < 0 && errno == ESRCH) return true;
    members_list(&m, g->id);
    for (int i = 0; i < m.n; i++) m.v[i].is_fed = member_is_fed(&m, &m.v[i], 0); /* before a writer ends */
    if (!m.n && !m.zombies && !g->signaled_n) process_signal(g, &m, -g->id);
    for (int i = 0; i < m.n; i++)
        if (!members_have(&m, m.v[i].parent)) process_signal(g, &m, m.v[i].pid);
    free(m.v);
    return !m.n && m.zombies;
}
void os_process_group_fini(struct os_process_group *g)
{
    free(g->signaled);
    *g = (struct os_process_group){0};
}
