#include "os/child.h"
#include "os/os.h"
#include "os/program.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

static int spawn(int *pid, int in, int out, int err, char *const argv[], char *const env[])
{
    int rc = os_spawn(&(struct os_spawn){.argv = argv, .env = env, .streams = {in, out, err}});
    if (rc > 0) *pid = rc;
    return rc < 0 ? rc : 0;
}

static void close_both(int ends[2])
{
    if (ends[0] >= 0) close(ends[0]);
    if (ends[1] >= 0) close(ends[1]);
}

/* ---- its end ---- */
struct waiter {
    int pid, fd;
};
static void *wait_for_end(void *arg)
{
    struct waiter *w = arg;
    const uint64_t one = 1;
    siginfo_t info;
    while (waitid(P_PID, (id_t)w->pid, &info, WEXITED | WNOWAIT) < 0 && errno == EINTR) {
    }
    (void)!write(w->fd, &one, sizeof one);
    close(w->fd);
    free(w);
    return NULL;
}

/* Where the system has no pidfd_open (Linux before 5.3, older container runtimes) a thread waits for it. */
static int watch_by_thread(struct os_child *c)
{
    sigset_t all, before;
    pthread_t thread;
    struct waiter *w = malloc(sizeof *w);
    c->pid_fd = eventfd(0, EFD_CLOEXEC);
    if (!w || c->pid_fd < 0 || (w->fd = fcntl(c->pid_fd, F_DUPFD_CLOEXEC, 0)) < 0) {
        free(w);
        return ERR_IO;
    }
    w->pid = c->pid;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    int rc = pthread_create(&thread, NULL, wait_for_end, w);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (rc == 0) {
        pthread_detach(thread);
        return 0;
    }
    close(w->fd);
    free(w);
    errno = rc;
    return ERR_IO;
}

/* One that cannot be watched is ended. */
static int watch(struct os_child *c)
{
    c->pid_fd = (int)syscall(SYS_pidfd_open, c->pid, 0);
    if (c->pid_fd >= 0) {
        fcntl(c->pid_fd, F_SETFD, FD_CLOEXEC);
        return 0;
    }
    if (watch_by_thread(c) == 0) return 0;
    int e = errno;
    if (c->pid_fd >= 0) close(c->pid_fd);
    c->pid_fd = -1;
    kill(c->pid, SIGKILL);
    waitpid(c->pid, NULL, 0);
    errno = e;
    return ERR_IO;
}

static int child_start(struct os_child *c, char *const argv[], char *const env[], bool answers, int err)
{
    int in[2], out[2] = {-1, -1}, e;
    if (pipe2(in, O_CLOEXEC) < 0) return ERR_IO;
    int rc = answers && pipe2(out, O_CLOEXEC) < 0 ? ERR_IO : spawn(&c->pid, in[0], out[1], err, argv, env);
    if (rc == 0) rc = watch(c);
    e = errno;
    if (rc) {
        close_both(in);
        close_both(out);
        errno = e;
        return rc;
    }
    close(in[0]);
    if (out[1] >= 0) close(out[1]);
    c->in_fd = in[1];
    c->out_fd = out[0];
    fcntl(c->in_fd, F_SETFL, O_NONBLOCK);
    if (c->out_fd >= 0) fcntl(c->out_fd, F_SETFL, O_NONBLOCK);
    return 0;
}

int os_child_start(struct os_child *c, char *const argv[], char *const env[], bool answers)
{
    return child_start(c, argv, env, answers, -1);
}

int os_child_start_unfed(struct os_child *c, char *const argv[], char *const env[])
{
    int in = open("/dev/null", O_RDONLY | O_CLOEXEC);
    if (in < 0) return ERR_IO;
    c->in_fd = c->out_fd = -1;
    int rc = spawn(&c->pid, in, -1, -1, argv, env);
    if (rc == 0) rc = watch(c);
    int e = errno;
    close(in);
    errno = e;
    return rc;
}

/* Finishes a start whose result is rc. */
static int errors_hand_over(int rc, const int ends[2], int *errors)
{
    int e = errno;
    close(ends[1]);
    if (rc) close(ends[0]);
    else {
        fcntl(ends[0], F_SETFL, O_NONBLOCK);
        *errors = ends[0];
    }
    errno = e;
    return rc;
}

int os_child_start_piped(struct os_child *c, char *const argv[], char *const env[], int *errors)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) < 0) return ERR_IO;
    return errors_hand_over(child_start(c, argv, env, true, ends[1]), ends, errors);
}

/* Returns a descriptor from which all the bytes can be read, or -1. A pipe is preferred, because some event
 * loops refuse a file. */
static int input_open(struct slice bytes)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) < 0) return -1;
    fcntl(ends[1], F_SETFL, O_NONBLOCK);
    if (bytes.n > PIPE_BUF) fcntl(ends[1], F_SETPIPE_SZ, (int)min_size(bytes.n, INT_MAX));
    bool fits = !bytes.n || write(ends[1], bytes.p, bytes.n) == (ssize_t)bytes.n;
    close(ends[1]);
    if (fits) return ends[0];
    close(ends[0]);

    int fd = memfd_create("moldau", MFD_CLOEXEC);
    if (fd < 0 || os_pwrite(NULL, fd, bytes.p, bytes.n, 0) == 0) return fd;
    close(fd);
    return -1;
}

int os_child_start_fed(struct os_child *c, char *const argv[], char *const env[], struct slice input,
                       int *errors)
{
    int ends[2];
    *c = (struct os_child){.pid = -1, .pid_fd = -1, .in_fd = -1, .out_fd = -1};
    if (pipe2(ends, O_CLOEXEC) < 0) return ERR_IO;
    int in = input_open(input), rc = in < 0 ? ERR_IO : spawn(&c->pid, in, -1, ends[1], argv, env);
    if (in >= 0) close(in);
    return errors_hand_over(rc ? rc : watch(c), ends, errors);
}

/* Closes out. */
static int start_bound(struct os_child *c, char *const argv[], char *const env[], int out)
{
    int in = out < 0 ? -1 : open("/dev/null", O_RDONLY | O_CLOEXEC);
    const struct os_spawn s = {.argv = argv, .env = env, .streams = {in, out, out}, .bound = true};
    *c = (struct os_child){.pid = in < 0 ? -1 : os_spawn(&s), .pid_fd = -1, .in_fd = -1, .out_fd = -1};
    int rc = c->pid < 0 ? ERR_IO : 0, e = errno;
    if (in >= 0) close(in);
    if (out >= 0) close(out);
    errno = e;
    return rc ? rc : watch(c);
}

int os_child_start_bound(struct os_child *c, char *const argv[], const char *log)
{
    return start_bound(c, argv, NULL, open(log, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644));
}

int os_child_start_captured(struct os_child *c, char *const argv[], char *const env[], int *output)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) < 0) return ERR_IO;
    fcntl(ends[0], F_SETFL, O_NONBLOCK);
    int rc = start_bound(c, argv, env, ends[1]), e = errno;
    if (rc) close(ends[0]);
    else *output = ends[0];
    errno = e;
    return rc;
}

ssize_t os_child_read(struct os_child *c, void *p, size_t n)
{
    for (;;) {
        ssize_t r = read(c->out_fd, p, n);
        if (r >= 0) return r;
        if (errno != EINTR) return errno == EAGAIN ? ERR_BUSY : ERR_IO;
    }
}

ssize_t os_child_write(struct os_child *c, const void *p, size_t n)
{
    for (;;) {
        ssize_t r = write(c->in_fd, p, n);
        if (r >= 0) return r;
        if (errno != EINTR) return errno == EAGAIN ? ERR_BUSY : ERR_IO;
    }
}

size_t os_child_unread(const struct os_child *c)
{
    int n;
    return c->in_fd >= 0 && ioctl(c->in_fd, FIONREAD, &n) == 0 ? (size_t)n : 0;
}

void os_child_close_input(struct os_child *c)
{
    if (c->in_fd >= 0) close(c->in_fd);
    c->in_fd = -1;
}

void os_child_signal(const struct os_child *c, int signal)
{
    if (c->pid > 0) kill(-c->pid, signal);
}

int os_child_ended(struct os_child *c)
{
    int code = os_spawn_wait(c->pid);
    os_child_close_input(c);
    if (c->out_fd >= 0) close(c->out_fd);
    c->out_fd = -1;
    close(c->pid_fd);
    c->pid_fd = -1;
    return code;
}

static int output_take(int fd, size_t max, struct strbuf *out)
{
    char piece[16384];
    ssize_t n;
    for (off_t at = 0; (n = pread(fd, piece, sizeof piece, at)) > 0; at += n) {
        if ((size_t)(at + n) > max) return ERR_MESSAGE_TOO_LARGE;
        strbuf_add(out, piece, (size_t)n);
    }
    return n ? ERR_IO : 0;
}

/* Its streams are files in memory, so neither side ever waits for the other. */
int os_child_run(struct os_child_run *r)
{
    struct os_child c = {.in_fd = -1, .out_fd = -1};
    int streams[3], rc = 0;
    for (int i = 0; i < 3; i++)
        if ((streams[i] = memfd_create("moldau", MFD_CLOEXEC)) < 0) rc = ERR_IO;
    if (rc == 0 && r->input.n && pwrite(streams[0], r->input.p, r->input.n, 0) != (ssize_t)r->input.n)
        rc = ERR_IO;
    if (rc == 0) rc = spawn(&c.pid, streams[0], streams[1], streams[2], r->argv, environ);
    if (rc == 0) rc = watch(&c);
    if (rc == 0) {
        while (rc == 0 && poll(&(struct pollfd){c.pid_fd, POLLIN, 0}, 1, 100) < 1)
            if (r->give_up(r->arg)) rc = ERR_REQUEST_TIMED_OUT;
        if (rc) os_child_signal(&c, SIGKILL);
        r->code = os_child_ended(&c);
    }
    if (rc == 0) rc = output_take(streams[1], r->bytes_max, &r->out);
    if (rc == 0) rc = output_take(streams[2], r->bytes_max, &r->err);
    for (int i = 0; i < 3; i++)
        if (streams[i] >= 0) close(streams[i]);
    return rc;
}
