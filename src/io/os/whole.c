#include "os/whole.h"
#include "os/blocking.h"
#include "os/claim.h"
#include "os/page_cache.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <unistd.h>

#define CLAIM_WAIT_MS 2000
#define BLOCKED_MS 1000
#define BLOCK_BYTES 4096
#define FULL_BYTES (1 << 20)

/* The bytes stay if another process has written behind them. */
static void bytes_take_back(int fd, off_t start, size_t n)
{
    struct stat st;
    if (start < 0 || fstat(fd, &st) || !S_ISREG(st.st_mode) || st.st_size != start + (off_t)n) return;
    if (ftruncate(fd, start) == 0) lseek(fd, start, SEEK_SET);
}

static int write_all(int fd, struct slice bytes, bool (*gives_up)(void))
{
    off_t start = -1;
    for (size_t done = 0; done < bytes.n;) {
        errno = EINTR;
        bool given_up = gives_up && gives_up();
        ssize_t n = given_up ? -1 : write(fd, bytes.p + done, bytes.n - done);
        if (n < 0 && (given_up || errno != EINTR)) {
            int why = errno;
            bytes_take_back(fd, start, done);
            errno = why;
            return ERR_IO;
        }
        if (n <= 0) continue;
        if (!done && (size_t)n < bytes.n) start = lseek(fd, 0, SEEK_CUR) - n;
        done += (size_t)n;
    }
    return 0;
}

/* Only NFS is asked for its late errors, because a mounted bucket takes a flush for the end of the file. */
int os_write_whole(int fd, struct slice bytes, bool (*gives_up)(void))
{
    struct statfs fs;
    if (write_all(fd, bytes, gives_up)) return ERR_IO;
    return bytes.n && fstatfs(fd, &fs) == 0 && fs.f_type == NFS_SUPER_MAGIC && os_flush(NULL, fd) ? ERR_IO
                                                                                                  : 0;
}

/* A pipe that is ready takes PIPE_BUF bytes without blocking, and whole. */
int os_write_lines(int fd, struct slice lines, bool (*gives_up)(void *arg, bool within_line), void *arg)
{
    struct pollfd p = {.fd = fd, .events = POLLOUT};
    for (size_t done = 0; done < lines.n;) {
        if (poll(&p, 1, BLOCKED_MS) <= 0) {
            if (gives_up(arg, done && lines.p[done - 1] != '\n')) return ERR_BUSY;
            continue;
        }
        struct slice part = slice_of(lines.p + done, min_size(lines.n - done, PIPE_BUF));
        const uint8_t *line_break = memrchr(part.p, '\n', part.n);
        if (line_break) part.n = (size_t)(line_break - part.p) + 1;
        if (write_all(fd, part, NULL)) return ERR_IO;
        done += part.n;
    }
    return 0;
}

int os_write_output(const char *path, struct slice bytes)
{
    struct stat st, stream;
    if (stat(path, &st)) return os_write_file_over(NULL, path, bytes.p, bytes.n);
    for (int fd = STDOUT_FILENO; fd <= STDERR_FILENO; fd++)
        if (fstat(fd, &stream) == 0 && stream.st_dev == st.st_dev && stream.st_ino == st.st_ino)
            return os_write_whole(fd, bytes, NULL);
    if (S_ISREG(st.st_mode)) {
        char *target = os_real_path(path);
        int rc = os_write_file_over(NULL, target ? target : path, bytes.p, bytes.n);
        free(target);
        return rc;
    }
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    if (fd < 0) return ERR_IO;
    int rc = write_all(fd, bytes, NULL);
    close(fd);
    return rc;
}

/* Finds where the file's last line begins. The search gives up with -1 beyond this many bytes. */
static int last_line_find(int fd, off_t size, size_t bytes_max, off_t *out)
{
    char block[BLOCK_BYTES];
    for (off_t end = size; end > 0 && (size_t)(size - end) <= bytes_max;) {
        size_t n = min_size(sizeof block, (size_t)end);
        end -= (off_t)n;
        if (pread(fd, block, n, end) != (ssize_t)n) return ERR_IO;
        const char *line_break = memrchr(block, '\n', n);
        if (!line_break && end) continue;
        *out = line_break ? end + (line_break - block) + 1 : 0;
        return 0;
    }
    *out = size ? -1 : 0;
    return 0;
}

/* Returns true if one of the lines begins with these bytes of the file. */
static bool lines_repeat(struct slice lines, int fd, off_t from, size_t n)
{
    uint8_t *cut = xmalloc(n + 1);
    cut[0] = '\n';
    bool found = n < lines.n && pread(fd, cut + 1, n, from) == (ssize_t)n &&
                 (memcmp(lines.p, cut + 1, n) == 0 || memmem(lines.p, lines.n, cut, n + 1));
    free(cut);
    return found;
}

/* The rest of a line that a crash has cut would pass for a record. It is removed if the lines repeat it,
 * which needs the claim: otherwise another writer may still be at work. */
static int last_line_end(int fd, struct slice lines, bool claimed)
{
    struct stat st;
    char last = '\n';
    off_t from;
    if (fstat(fd, &st) || (st.st_size && pread(fd, &last, 1, st.st_size - 1) < 0)) return ERR_IO;
    if (last == '\n') return 0;

    if (claimed && last_line_find(fd, st.st_size, lines.n, &from) == 0 && from >= 0 &&
        lines_repeat(lines, fd, from, (size_t)(st.st_size - from)) && ftruncate(fd, from) == 0)
        return 0;
    return write_all(fd, slice_cstr("\n"), NULL);
}

int os_append_lines(int fd, struct slice lines)
{
    struct stat st;
    if (fstat(fd, &st)) return ERR_IO;
    if (!S_ISREG(st.st_mode)) return write_all(fd, lines, NULL);

    /* Without the claim, another writer's append could look like an unfinished line, and cause an empty one.
     * That is better than waiting for a process that is suspended. */
    int64_t end_ms = os_now_mono_ms() + CLAIM_WAIT_MS;
    bool busy;
    while ((busy = os_claim(fd, 0) == ERR_BUSY) && os_now_mono_ms() < end_ms) os_sleep_ms(1);
    int rc = last_line_end(fd, lines, !busy);
    if (rc == 0) rc = write_all(fd, lines, NULL);
    os_claim_end(fd, 0);
    return rc ? rc : os_fdatasync(NULL, fd);
}

bool os_file_was_rotated(int fd, const char *path)
{
    struct stat held, named;
    if (fstat(fd, &held)) return true;
    return S_ISREG(held.st_mode) &&
           (stat(path, &named) || held.st_dev != named.st_dev || held.st_ino != named.st_ino);
}

int os_open_pipe(const char *path)
{
    int fd = open(path, O_WRONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0) return ERR_IO;
    if (fcntl(fd, F_SETFL, 0) == 0) return fd;
    close(fd);
    return ERR_IO;
}

/* A disk refuses a large write while a little is left, and some file systems report no sizes at all. */
static bool file_is_full(int fd, off_t size)
{
    struct statfs fs;
    struct rlimit limit;
    if (getrlimit(RLIMIT_FSIZE, &limit) == 0 && (rlim_t)size >= limit.rlim_cur) return true;
    return fstatfs(fd, &fs) == 0 && fs.f_blocks && fs.f_bavail * (uint64_t)fs.f_bsize < FULL_BYTES;
}

bool os_output_is_lost(int fd)
{
    struct pollfd p = {.fd = fd};
    struct stat st;
    if (poll(&p, 1, 0) > 0) return true;
    if (fstat(fd, &st)) return false;
    if (S_ISREG(st.st_mode)) return file_is_full(fd, st.st_size);
    /* A closed standard output has become a device that cannot be written; see os_program_init. */
    return S_ISCHR(st.st_mode) && !isatty(fd) && write(fd, "", 0) < 0;
}
