#include "os/process_group.h"
#include "base/text.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#define LISTENER_PROGRAM "moldau-tools"
#define ANCESTORS_MAX 100 /* ids that are reused during a walk could form a cycle */

/* The file name of a process's program. Returns false, with errno, if it cannot be read. */
static bool process_program(int pid, char name[NAME_MAX + 1])
{
    char path[40], program[PATH_MAX] = "";
    snprintf(path, sizeof path, "/proc/%d/exe", pid);
    if (readlink(path, program, sizeof program - 1) <= 0) return false;
    char *deleted = strstr(program, " (deleted)"); /* after an upgrade */
    if (deleted) *deleted = 0;
    const char *slash = strrchr(program, '/');
    snprintf(name, NAME_MAX + 1, "%.*s", NAME_MAX, slash ? slash + 1 : program);
    return true;
}

struct process_status {
    bool is_zombie;
    int parent; /* 0: none, or the process is gone */
};
static struct process_status process_status(int pid)
{
    char path[40], line[256] = "";
    snprintf(path, sizeof path, "/proc/%d/stat", pid);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return (struct process_status){0};
    /* PID (NAME) STATE PARENT */
    const char *rest = read(fd, line, sizeof line - 1) > 0 ? strrchr(line, ')') : NULL;
    close(fd);
    if (!rest || strlen(rest) < 5) return (struct process_status){0};
    return (struct process_status){rest[2] == 'Z', (int)text_leading_i64(rest + 4, 0)};
}

static bool name_is_shell(const char *name)
{
    static const char *const shells[] = {"sh",  "ash",   "bash", "busybox", "dash", "fish",
                                         "ksh", "ksh93", "mksh", "tcsh",    "zsh"};
    for (size_t i = 0; i < NELEMS(shells); i++)
        if (strcmp(name, shells[i]) == 0) return true;
    return false;
}

/* A shell, or a reader of a pipe. A process below the first that may not be inspected could be either. */
static bool process_is_script(int pid, int first)
{
    char name[NAME_MAX + 1], path[40];
    struct stat input;
    if (!process_program(pid, name)) return errno == EACCES && pid != first && !process_status(pid).is_zombie;
    snprintf(path, sizeof path, "/proc/%d/fd/0", pid);
    return name_is_shell(name) || (stat(path, &input) == 0 && S_ISFIFO(input.st_mode));
}

/* A launcher may give its child another group or session, so descendants count as well as members. Handlers
 * do not: moldau keeps the signal from them, and commits only what they have finished. */
static bool process_is_exposed(int pid, int first)
{
    char name[NAME_MAX + 1];
    if (getpgid(pid) == first) return true;
    for (int i = 0; i < ANCESTORS_MAX && (pid = process_status(pid).parent) > 1; i++) {
        if (process_program(pid, name) && strcmp(name, LISTENER_PROGRAM) == 0) return false;
        if (getpgid(pid) == first) return true;
    }
    return false;
}

static bool group_has_script(int id)
{
    if (process_is_script(id, id)) return true;
    DIR *proc = opendir("/proc");
    bool found = false;
    if (!proc) return true;
    for (const struct dirent *e; !found && (e = readdir(proc)) != NULL;) {
        int pid = (int)text_leading_i64(e->d_name, 0);
        found = pid > 0 && process_is_script(pid, id) && process_is_exposed(pid, id);
    }
    closedir(proc);
    return found;
}

bool os_process_group_signal(int id, enum os_signal_to to)
{
    ASSERT(id > 1);
    bool has_first = getpgid(id) == id && !process_status(id).is_zombie;
    if (has_first && to == OS_SIGNAL_UNLESS_SHELL && group_has_script(id)) return false;
    kill(has_first && to != OS_SIGNAL_GROUP ? id : -id, SIGTERM);
    return true;
}

/* Zombies do not count, since a container's first process may never reap them. */
bool os_process_group_is_gone(int id)
{
    if (kill(-id, 0) < 0 && errno == ESRCH) return true;
    DIR *proc = opendir("/proc");
    int members = 0, zombies = 0;
    if (!proc) return false;
    for (const struct dirent *e; members == zombies && (e = readdir(proc)) != NULL;) {
        int pid = (int)text_leading_i64(e->d_name, 0);
        if (pid <= 0 || getpgid(pid) != id) continue;
        members++;
        zombies += process_status(pid).is_zombie;
    }
    closedir(proc);
    return zombies && members == zombies;
}
