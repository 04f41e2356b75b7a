/* refuse CALL[,CALL...] COMMAND...: runs a program that the system refuses these calls, as older kernels and
 * container runtimes do: "Operation not permitted", or another error as in CALL:ENOSYS. CALL:0 does nothing
 * and returns 0. */
#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

static const struct {
    const char *name;
    long nr;
} calls[] = {{"accept4", SYS_accept4},
             {"cachestat", 451},
             {"fadvise64", SYS_fadvise64},
             {"fsync", SYS_fsync},
             {"getdents64", SYS_getdents64},
             {"getrandom", SYS_getrandom},
             {"landlock_add_rule", SYS_landlock_add_rule},
             {"landlock_create_ruleset", SYS_landlock_create_ruleset},
             {"madvise", SYS_madvise},
             {"mincore", SYS_mincore},
             {"pidfd_open", SYS_pidfd_open},
             {"preadv2", SYS_preadv2},
             {"sched_getaffinity", SYS_sched_getaffinity},
             {"sendfile", SYS_sendfile},
             {"sync_file_range", SYS_sync_file_range}};

static struct sock_filter filter[64] = {
    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr))};
static unsigned short filter_n = 1;

static void refuse(const char *name, int error)
{
    for (size_t i = 0; i < sizeof calls / sizeof *calls; i++) {
        if (strcmp(calls[i].name, name) != 0) continue;
        filter[filter_n++] =
            (struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, (unsigned)calls[i].nr, 0, 1);
        filter[filter_n++] =
            (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | (unsigned)error);
        return;
    }
    fprintf(stderr, "refuse: %s is no call that it knows\n", name);
    exit(2);
}

static int error_named(const char *name)
{
    if (strcmp(name, "0") == 0) return 0;
    for (int e = 1; e <= EHWPOISON; e++)
        if (strerrorname_np(e) && strcmp(strerrorname_np(e), name) == 0) return e;
    fprintf(stderr, "refuse: unknown error %s\n", name);
    exit(2);
}

int main(int argc, char **argv)
{
    if (argc < 3) return 2;
    for (char *name = strtok(argv[1], ","); name; name = strtok(NULL, ",")) {
        char *how = strchr(name, ':');
        if (how) *how = 0;
        refuse(name, how ? error_named(how + 1) : EPERM);
    }
    filter[filter_n++] = (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW);
    struct sock_fprog all = {filter_n, filter};
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) || prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &all)) {
        perror("refuse: seccomp");
        return 2;
    }
    execvp(argv[2], argv + 2);
    perror(argv[2]);
    return 127;
}
