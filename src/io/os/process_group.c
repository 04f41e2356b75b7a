#include "os/process_group.h"
#include "base/strbuf.h"
#include "base/text.h"
#include "os/os.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#define SCRIPT_BYTES_MAX (1 << 20)

static bool path_is_shell(struct slice path)
{
    static const char *const shells[] = {"sh",  "ash",   "bash", "busybox", "dash", "fish",
                                         "ksh", "ksh93", "mksh", "tcsh",    "zsh"};
    size_t at = path.n;
    while (at && path.p[at - 1] != '/') at--;
    for (size_t i = 0; i < NELEMS(shells); i++)
        if (slice_eq_cstr(slice_of(path.p + at, path.n - at), shells[i])) return true;
    return false;
}

static bool process_is_shell(int pid)
{
    char path[40], program[PATH_MAX] = "";
    snprintf(path, sizeof path, "/proc/%d/exe", pid);
    if (readlink(path, program, sizeof program - 1) <= 0) return false;
    char *deleted = strstr(program, " (deleted)"); /* after an upgrade */
    if (deleted) *deleted = 0;
    return path_is_shell(slice_cstr(program));
}

static bool process_is_zombie(int pid)
{
    char path[40], line[256] = "";
    snprintf(path, sizeof path, "/proc/%d/stat", pid);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return false;
    const char *rest = read(fd, line, sizeof line - 1) > 0 ? strrchr(line, ')') : NULL; /* PID (NAME) STATE */
    close(fd);
    return rest && strncmp(rest, ") Z", 3) == 0;
}

bool os_process_group_signal(int id, enum os_signal_to to)
{
    ASSERT(id > 1);
    bool has_first = getpgid(id) == id && !process_is_zombie(id);
    if (has_first && to == OS_SIGNAL_UNLESS_SHELL && process_is_shell(id)) return false;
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
        zombies += process_is_zombie(pid);
    }
    closedir(proc);
    return zombies && members == zombies;
}

/* As in "#!/bin/sh -e" or "#!/usr/bin/env bash". */
static bool script_is_for_shell(const char *text)
{
    if (strncmp(text, "#!", 2) != 0) return false;
    for (const char *at = text + 2; *(at += strspn(at, " \t")) && *at != '\n'; at += strcspn(at, " \t\n"))
        if (path_is_shell(slice_of(at, strcspn(at, " \t\n")))) return true;
    return false;
}

bool os_command_stays_shell(char *const *argv)
{
    struct strbuf text = {0};
    bool is_shell = path_is_shell(slice_cstr(argv[0])), stays;
    if (is_shell && argv[1] && argv[1][0] == '-') {
        for (int i = 1; argv[i]; i++) strbuf_printf(&text, "%s ", argv[i]);
        stays = strchr(argv[1], 'c') != NULL;
    } else {
        const char *script = is_shell ? argv[1] : strchr(argv[0], '/') ? argv[0] : NULL;
        stays = script && os_read_file(NULL, script, SCRIPT_BYTES_MAX, &text) == 0 &&
                (is_shell || script_is_for_shell(strbuf_cstr(&text)));
    }
    stays = stays && !strstr(strbuf_cstr(&text), "exec");
    strbuf_fini(&text);
    return stays;
}
