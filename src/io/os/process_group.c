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

static bool process_is_zombie(int pid)
{
    char path[40], line[256] = "";
    snprintf(path, sizeof path, "/proc/%d/stat", pid);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return false;
    /* PID (NAME) STATE */
    const char *rest = read(fd, line, sizeof line - 1) > 0 ? strrchr(line, ')') : NULL;
    close(fd);
    return rest && strncmp(rest, ") Z", 3) == 0;
}

static bool program_is_among(const char *path, const char *const *names)
{
    const char *slash = strrchr(path, '/');
    while (*names && strcmp(slash ? slash + 1 : path, *names) != 0) names++;
    return *names != NULL;
}

bool os_program_is_launcher(const char *path)
{
    static const char *const launchers[] = {"timeout", "tini", "tini-static", "dumb-init", NULL};
    return program_is_among(path, launchers);
}

static bool process_is_shell_or_launcher(int pid)
{
    static const char *const shells[] = {"sh",  "ash",   "bash", "busybox", "dash", "fish",
                                         "ksh", "ksh93", "mksh", "tcsh",    "zsh",  NULL};
    char path[40], program[PATH_MAX] = "";
    snprintf(path, sizeof path, "/proc/%d/exe", pid);
    if (readlink(path, program, sizeof program - 1) <= 0) return false;
    char *deleted = strstr(program, " (deleted)"); /* after an upgrade */
    if (deleted) *deleted = 0;
    return program_is_among(program, shells) || os_program_is_launcher(program);
}

static bool process_reads_pipe(int pid)
{
    char path[40];
    struct stat st;
    snprintf(path, sizeof path, "/proc/%d/fd/0", pid);
    return stat(path, &st) == 0 && S_ISFIFO(st.st_mode);
}

bool os_process_group_signal(int id, enum os_signal_to to)
{
    ASSERT(id > 1);
    if (to == OS_SIGNAL_UNLESS_SHELL && (process_is_shell_or_launcher(id) || process_reads_pipe(id)) &&
        getpgid(id) == id)
        return false;
    if (to == OS_SIGNAL_GROUP) kill(-id, SIGTERM);
    else if (getpgid(id) == id) kill(id, SIGTERM);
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
        zombies += process_is_zombie(pid);
    }
    closedir(proc);
    return zombies && members == zombies;
}
