/* The files that the monitor's configuration asks for, as Burrow writes them: its log, and its process id. */
#include "watchers/lag_int.h"
#include "base/logline.h"
#include "base/text.h"
#include "monitor/monitor.h"

#include <stdio.h>
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#define PID_BYTES_MAX 64

/* ---- the log: a sink has no argument ---- */
static int log_fd = -1;
static void log_write(const char *p, size_t n)
{
    if (os_pwrite(NULL, log_fd, p, n, 0)) os_write_stderr(p, n); /* a full disk, perhaps */
}
static void make_folder_of(const char *path)
{
    const char *slash = strrchr(path, '/');
    if (!slash || slash == path) return;
    char *folder = xstrndup(path, (size_t)(slash - path));
    (void)!os_mkdir_p(NULL, folder); /* if it cannot be made, the file cannot be opened: that is told */
    free(folder);
}
int lag_log_begin(const struct lag_config *c, struct strbuf *why)
{
    const char *path = *c->log_filename ? c->log_filename : c->stdout_logfile;
    if (*path) {
        make_folder_of(path);
        log_fd = os_open(NULL, path, OS_WRITE | OS_CREATE | OS_APPEND);
        if (log_fd < 0) {
            strbuf_printf(why, "the log file %s cannot be written: %s", path, os_why());
            return ERR_IO;
        }
    }
    logline_setup(monitor_level_of(c->log_level), *path ? log_write : os_write_stderr, os_boot_wall_ms);
    return 0;
}

/* ---- the process id ---- */
/* 0: nobody's, or this one's own, as in a container that is started again. */
static int pid_of(const char *path, struct strbuf *why)
{
    struct strbuf text = {0};
    int64_t pid = 0;
    if (os_read_file(NULL, path, PID_BYTES_MAX, &text) == 0 && text.n) {
        const char *end = strbuf_cstr(&text);
        pid = text_take_i64(&end, 0);
        if (pid <= 0 || pid > INT32_MAX || end[strspn(end, "\r\n")]) {
            strbuf_printf(why, "%s does not contain a process id; choose another pidfile", path);
            pid = 0;
        }
    }
    strbuf_fini(&text);
    bool runs = pid && pid != getpid() && (kill((pid_t)pid, 0) == 0 || errno == EPERM);
    return runs ? (int)pid : 0;
}
int lag_pid_begin(const struct lag_config *c, struct strbuf *why)
{
    char text[16];
    if (!c->pidfile_wanted) return 0;
    int pid = pid_of(c->pidfile, why);
    if (pid)
        strbuf_printf(
            why,
            "%s shows that the monitor is already running as process %d; stop it, or choose another pidfile",
            c->pidfile, pid);
    if (why->n) return ERR_EXISTS;
    int n = snprintf(text, sizeof text, "%d\n", (int)getpid());
    if (os_write_file_over(NULL, c->pidfile, text, (size_t)n) == 0) return 0;
    strbuf_printf(why, "the pidfile %s cannot be written: %s", c->pidfile, os_why());
    return ERR_IO;
}
void lag_pid_end(const struct lag_config *c)
{
    if (c->pidfile_wanted) (void)!os_unlink(NULL, c->pidfile);
}
