/* Files and directories on Linux. */
#include "os/confine.h"
#include "os/os.h"
#include "os/allocate.h"
#include "os/page_cache.h"
#include "os/mounts.h"
#include "os/shrink.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <signal.h>
#include <stdio.h>
#include <sys/eventfd.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <sys/utsname.h>
#include <unistd.h>

static int err_of(int e)
{
    switch (e) {
    case ENOENT:
        return ERR_NOENT;
    case EEXIST:
        return ERR_EXISTS;
    case ENOSPC:
    case EDQUOT:
        return ERR_NOSPACE;
    case EMFILE:
    case ENFILE:
    case ENOMEM:
        return ERR_NOFILES;
    default:
        return ERR_IO;
    }
}
static int check(long rc)
{
    return rc < 0 ? err_of(errno) : 0;
}
const char *os_why(void)
{
    if (errno == EACCES && os_confined())
        return "permission denied, perhaps by moldau.sandbox: only paths configured at startup are "
               "accessible";
    return strerror(errno);
}

/* The first read after each write would otherwise update the inode, and could wait for the file system's
 * journal. Only a file's owner may ask for this. */
static int open_without_atime(const char *path, int flags)
{
    int fd = open(path, flags | O_NOATIME);
    return fd < 0 && errno == EPERM ? open(path, flags) : fd;
}
int os_open(struct os *os, const char *path, int flags)
{
    (void)os;
    int f = O_CLOEXEC;
    f |= flags & OS_WRITE ? O_RDWR : O_RDONLY;
    if (flags & OS_CREATE) f |= O_CREAT;
    if (flags & OS_EXCL) f |= O_EXCL;
    if (flags & OS_TRUNCATE) f |= O_TRUNC;
    if (flags & OS_APPEND) f |= O_APPEND;
    int fd = flags & OS_CREATE ? open(path, f, 0644) : open_without_atime(path, f);
    if (fd >= 0 && fd <= STDERR_FILENO) { /* a library's host has closed that stream, but may write to it */
        int stream = fd;
        fd = fcntl(stream, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
        close(stream);
    }
    return fd < 0 ? err_of(errno) : fd;
}
void os_close(struct os *os, int fd)
{
    (void)os;
    ASSERT(fd >= 0);
    close(fd);
}
ssize_t os_pread(struct os *os, int fd, void *p, size_t n, int64_t off)
{
    (void)os;
    size_t got = 0;
    while (got < n) {
        ssize_t r = pread(fd, (char *)p + got, n - got, off + (int64_t)got);
        if (r < 0 && errno == ESPIPE) r = read(fd, (char *)p + got, n - got);
        if (r < 0 && errno == EINTR) continue;
        if (r < 0) return err_of(errno);
        if (r == 0) break;
        got += (size_t)r;
    }
    return (ssize_t)got;
}

#define CALL_CACHESTAT 451 /* of Linux 6.5, on every architecture; older headers lack it */

/* cachestat takes a quarter of the time of mincore, but finds no pages on overlayfs. */
bool os_is_cached(struct os *os, int fd, int64_t off, int64_t bytes)
{
    (void)os;
    const size_t page = (size_t)sysconf(_SC_PAGESIZE), before = (size_t)off % page;
    const size_t pages = (before + (size_t)bytes + page - 1) / page;
    uint64_t range[2] = {(uint64_t)off, (uint64_t)bytes}, counts[5] = {0};
    if (syscall(CALL_CACHESTAT, fd, range, counts, 0) == 0 && counts[0] == pages) return true;

    /* Nothing is read, but the mincore of qemu-user refuses pages that cannot be. */
    uint8_t *map = mmap(NULL, pages * page, PROT_READ, MAP_SHARED, fd, off - (int64_t)before), resident[512];
    if (map == MAP_FAILED) return false;
    bool cached = true;
    for (size_t at = 0; cached && at < pages; at += sizeof resident) {
        size_t n = min_size(pages - at, sizeof resident);
        cached = mincore(map + at * page, n * page, resident) == 0;
        for (size_t i = 0; cached && i < n; i++) cached = resident[i] & 1;
    }
    munmap(map, pages * page);
    return cached;
}

ssize_t os_pread_cached(struct os *os, int fd, void *p, size_t n, int64_t off)
{
    struct iovec v = {p, n};
    struct stat st;
    ssize_t r = preadv2(fd, &v, 1, off, RWF_NOWAIT);
    if (r > 0) return r;
    if (r < 0 && errno == EAGAIN) return ERR_BUSY;
    /* Linux 5.9 and 5.10 can return 0 before the end of the file (readv(2), BUGS). Kernels, file systems and
     * containers refuse the flag in many ways. So only a plain read is believed about an error or the end. */
    if (n && fstat(fd, &st) == 0 && off < st.st_size &&
        !os_is_cached(os, fd, off, min_i64((int64_t)n, st.st_size - off)))
        return ERR_BUSY;
    return os_pread(os, fd, p, n, off);
}
/* Sending to the null device copies nothing. Whatever that leaves is read, which also names any error. */
int os_cache_range(struct os *os, int fd, int64_t off, int64_t bytes)
{
    uint8_t scratch[16384];
    off_t at = off, end = off + bytes;
    int null_fd = bytes > (int64_t)sizeof scratch ? open(OS_NULL_DEVICE, O_WRONLY | O_CLOEXEC) : -1;
    if (null_fd >= 0) {
        (void)!sendfile(null_fd, fd, &at, (size_t)bytes);
        close(null_fd);
    }
    for (ssize_t r = 1; r > 0 && at < end; at += r) {
        r = os_pread(os, fd, scratch, min_size(sizeof scratch, (size_t)(end - at)), at);
        if (r < 0) return (int)r;
    }
    return 0;
}
ssize_t os_pread_direct(struct os *os, int fd, void *p, size_t n, int64_t off)
{
    const size_t block = OS_DIRECT_SLACK_BYTES / 3, before = (size_t)off % block;
    uint8_t *aligned = (uint8_t *)p + (block - (uintptr_t)p % block) % block;
    int flags = fcntl(fd, F_GETFL);
    if (flags < 0 || fcntl(fd, F_SETFL, flags | O_DIRECT)) return os_pread(os, fd, p, n, off);
    ssize_t r = pread(fd, aligned, (before + n + block - 1) / block * block, off - (int64_t)before);
    fcntl(fd, F_SETFL, flags);
    if (r < (ssize_t)(before + n)) return os_pread(os, fd, p, n, off);
    memmove(p, aligned + before, n);
    return (ssize_t)n;
}
/* On NFS, a write can report that earlier ones found no space and are lost, and the next sync then succeeds.
 */
static int write_err_of(int fd, int e)
{
    struct statfs fs;
    bool is_late = err_of(e) == ERR_NOSPACE && (fstatfs(fd, &fs) < 0 || fs.f_type == NFS_SUPER_MAGIC);
    errno = e;
    return is_late ? ERR_IO : err_of(e);
}
int os_pwritev(struct os *os, int fd, struct iovec *iov, int iov_n, int64_t off)
{
    (void)os;
    while (iov_n > 0) {
        ssize_t r = pwritev(fd, iov, iov_n > 1024 ? 1024 : iov_n, off);
        if (r < 0 && errno == ESPIPE) r = writev(fd, iov, iov_n > 1024 ? 1024 : iov_n); /* a pipe */
        if (r < 0 && errno == EINTR) continue;
        if (r < 0) return write_err_of(fd, errno);
        off += r;
        size_t left = (size_t)r;
        while (iov_n > 0 && left >= iov->iov_len) {
            left -= iov->iov_len;
            iov++;
            iov_n--;
        }
        if (iov_n > 0) {
            iov->iov_base = (char *)iov->iov_base + left;
            iov->iov_len -= left;
        }
    }
    return 0;
}
#define DIRECT_BYTES ((size_t)1 << 20) /* a multiple of every block and page size */
/* The device reads the source's pages itself, and the copy takes no room in the page cache. */
static ssize_t copy_direct(int from_fd, int to_fd, int64_t off, size_t n)
{
    int flags = fcntl(to_fd, F_GETFL);
    errno = EINVAL;
    if (n == 0 || flags < 0 || fcntl(to_fd, F_SETFL, flags | O_DIRECT)) return -1;
    void *pages = mmap(NULL, n, PROT_READ, MAP_SHARED | MAP_POPULATE, from_fd, off);
    ssize_t r = pages == MAP_FAILED ? -1 : pwrite(to_fd, pages, n, off);
    if (pages != MAP_FAILED) munmap(pages, n);
    fcntl(to_fd, F_SETFL, flags);
    return r;
}
ssize_t os_copy_range(struct os *os, int from_fd, int to_fd, int64_t off, size_t n)
{
    (void)os;
    off_t from = off, to = off;
    ssize_t r = copy_direct(from_fd, to_fd, off, n - n % DIRECT_BYTES);
    if (r < 0 && err_of(errno) != ERR_NOSPACE) r = copy_file_range(from_fd, &from, to_fd, &to, n, 0);
    /* Between two file systems, sendfile still saves one of the two copies. */
    if (r < 0 && err_of(errno) != ERR_NOSPACE && lseek(to_fd, off, SEEK_SET) == off)
        r = sendfile(to_fd, from_fd, &from, n);
    return r < 0 ? err_of(errno) : r;
}
int os_pwrite(struct os *os, int fd, const void *p, size_t n, int64_t off)
{
    struct iovec v = {.iov_len = n};
    memcpy(&v.iov_base, &p, sizeof p); /* iovec has no const */
    return n ? os_pwritev(os, fd, &v, 1, off) : 0;
}
/* Whatever a sync fails with, what it should have written may be gone: never one of those that pass. */
static int synced(int rc)
{
    return rc < 0 ? ERR_IO : 0;
}
int os_fdatasync(struct os *os, int fd)
{
    (void)os;
    return synced(fdatasync(fd));
}
#define WRITE_BACK_STEPS 16
#define WRITE_BACK_BYTES_MIN ((int64_t)256 << 10)
#define WRITE_BACK_BYTES_MAX ((int64_t)2 << 20) /* a distant disk is too slow with smaller steps */
int os_write_back(struct os *os, int fd, int64_t from, int64_t end, int64_t pauses_ns)
{
    (void)os;
    int64_t step = WRITE_BACK_BYTES_MIN;
    while (step < WRITE_BACK_BYTES_MAX && 2 * step * WRITE_BACK_STEPS <= end - from) step *= 2;
    const unsigned how = SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;
    /* Without flags the call does nothing, so only a system that refuses it fails here. */
    if (sync_file_range(fd, 0, 0, 0) < 0) return 0;
    for (int64_t at = from - from % step; at + step <= end; at += step) {
        int64_t began_ns = os_exact_ns(NULL);
        if (sync_file_range(fd, at, step, how) < 0) return ERR_IO;
        int64_t pause_ns = min_i64(2 * (os_exact_ns(NULL) - began_ns), pauses_ns);
        if (pause_ns > 0 && at + step < end) usleep((useconds_t)(pause_ns / 1000));
        pauses_ns -= pause_ns;
    }
    return 0;
}
int os_settle(struct os *os, int fd)
{
    (void)os;
    /* Linux keeps the error of an earlier write-back for whoever asks next. That is the failure which the
     * caller knows of, so this takes it away. It starts no write, and a new error still fails below. */
    (void)!sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WAIT_BEFORE);
    if (fdatasync(fd) < 0) return ERR_IO;
    errno = posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
    return errno ? ERR_IO : 0;
}
void os_uncache(struct os *os, int fd, int64_t off, int64_t bytes)
{
    (void)os;
    (void)posix_fadvise(fd, off, bytes, POSIX_FADV_DONTNEED);
}
int os_flush(struct os *os, int fd)
{
    (void)os;
    int copy = fcntl(fd, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    if (copy >= 0) return check(close(copy));
    return fdatasync(fd) == 0 || errno == EINVAL ? 0 : err_of(errno); /* a pipe has nothing to send */
}
int os_ftruncate(struct os *os, int fd, int64_t size)
{
    (void)os;
    return check(ftruncate(fd, size));
}
#define ROOM_BYTES_MIN ((uint64_t)1 << 30)
static bool is_ext4_with_room(const struct statfs *fs)
{
    return fs->f_type == EXT4_SUPER_MAGIC && (uint64_t)fs->f_bavail * (uint64_t)fs->f_bsize >= ROOM_BYTES_MIN;
}
/* Only on ext4, where an append to unallocated blocks waits for a lock that writeback holds across disk
 * reads. XFS reserves by itself, Btrfs would stop compressing, and tmpfs would use memory. The last of a
 * disk's space is left for records. */
void os_reserve(struct os *os, int fd, int64_t off, int64_t bytes)
{
    (void)os;
    struct statfs fs;
    if (fstatfs(fd, &fs) == 0 && is_ext4_with_room(&fs))
        (void)!fallocate(fd, FALLOC_FL_KEEP_SIZE, off, bytes);
}
bool os_allocate(struct os *os, int fd, int64_t off, int64_t bytes)
{
    (void)os;
    return fallocate(fd, FALLOC_FL_KEEP_SIZE, off, bytes) == 0;
}
int os_exchange(struct os *os, const char *from, const char *to)
{
    return renameat2(AT_FDCWD, from, AT_FDCWD, to, RENAME_EXCHANGE) == 0 ? 0 : os_rename(os, from, to);
}
bool os_has_descriptor(struct os *os)
{
    int fd = eventfd(0, EFD_CLOEXEC);
    if (fd >= 0) os_close(os, fd);
    return fd >= 0 || (errno != EMFILE && errno != ENFILE);
}
void os_unreserve(struct os *os, int fd)
{
    (void)os;
    struct stat st;
    if (fstat(fd, &st) == 0) (void)!ftruncate(fd, st.st_size);
}
static void stat_out(const struct stat *st, struct os_stat *out)
{
    *out = (struct os_stat){.size = st->st_size,
                            .mtime_ms = (int64_t)st->st_mtim.tv_sec * 1000 + st->st_mtim.tv_nsec / 1000000,
                            .is_dir = S_ISDIR(st->st_mode)};
}
int os_fstat(struct os *os, int fd, struct os_stat *out)
{
    (void)os;
    struct stat st;
    if (fstat(fd, &st) < 0) return err_of(errno);
    stat_out(&st, out);
    return 0;
}
int64_t os_file_size(struct os *os, int fd)
{
    (void)os;
    off_t size = lseek(fd, 0, SEEK_END);
    return size < 0 ? err_of(errno) : size;
}
int os_stat(struct os *os, const char *path, struct os_stat *out)
{
    (void)os;
    struct stat st;
    if (stat(path, &st) < 0) return err_of(errno);
    stat_out(&st, out);
    return 0;
}
int os_rename(struct os *os, const char *from, const char *to)
{
    (void)os;
    return check(rename(from, to));
}
int os_unlink(struct os *os, const char *path)
{
    (void)os;
    return check(unlink(path));
}
/* The size of a huge page, which no unit of the page cache exceeds. A cut within a unit would fill its rest
 * with zeros, even if a socket has yet to send those bytes. */
static int64_t shrink_step_bytes(void)
{
    int64_t page = sysconf(_SC_PAGESIZE);
    return page * (page / 8);
}
/* The kernel grants a write lease only to a file's sole descriptor. Without a name, it can
 * get another only through /proc, and the signal for that must be a harmless one. */
static bool is_last_reference(int fd)
{
    struct stat st;
    return fstat(fd, &st) == 0 && st.st_nlink == 0 && fcntl(fd, F_SETSIG, SIGURG) == 0 &&
           fcntl(fd, F_SETLEASE, F_WRLCK) == 0 && fcntl(fd, F_SETLEASE, F_UNLCK) == 0;
}
int os_unlink_held(struct os *os, const char *path, int *fd)
{
    struct stat st;
    struct statfs fs;
    bool is_large = lstat(path, &st) == 0 && S_ISREG(st.st_mode) && st.st_size > shrink_step_bytes();
    bool can_wait =
        is_large && statfs(path, &fs) == 0 && is_ext4_with_room(&fs) && fs.f_bavail >= fs.f_blocks / 10;
    int held = can_wait ? os_open(os, path, OS_WRITE) : -1;
    int rc = os_unlink(os, path), why = errno;
    *fd = held >= 0 && rc == 0 && is_last_reference(held) ? held : -1;
    if (held >= 0 && *fd < 0) close(held);
    errno = why;
    return rc;
}
bool os_shrink(struct os *os, int fd)
{
    (void)os;
    struct stat st;
    int64_t step = shrink_step_bytes(), size = fstat(fd, &st) == 0 ? (st.st_size - 1) / step * step : 0;
    return size > 0 && ftruncate(fd, size) == 0;
}
int os_rmdir(struct os *os, const char *path)
{
    (void)os;
    return check(rmdir(path));
}
int os_mkdir(struct os *os, const char *path)
{
    (void)os;
    return check(mkdir(path, 0755));
}
int os_fsync_dir(struct os *os, const char *path)
{
    (void)os;
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) return err_of(errno);
    /* EINVAL: this file system, such as a shared folder, has no sync for directories. */
    int rc = fsync(fd) < 0 && errno != EINVAL ? ERR_IO : 0;
    close(fd);
    return rc;
}

/* Before Linux 5.8, syncfs reports no errors (sync(2), NOTES). 9p and FUSE may not pass it to the server. */
static bool syncfs_suffices(dev_t device)
{
    struct utsname system;
    struct strbuf mounts = {0};
    bool has_server = os_mount_has_type(&mounts, device, "9p fuse fuseblk virtiofs");
    strbuf_fini(&mounts);
    return !has_server && uname(&system) == 0 && strverscmp(system.release, "5.8") >= 0;
}
struct sync_walk {
    const char *dir;
    dev_t device;
    bool is_root, each_file;
};
static int sync_dir(int fd, const char *path, const struct sync_walk *parent);
/* A partition may be a mount point, or a link to another file system. Nothing deeper is followed. */
static int sync_entry(void *arg, const char *name, bool is_dir)
{
    const struct sync_walk *w = arg;
    char path[PATH_MAX + NAME_MAX + 1];
    struct stat st;
    if (!is_dir && !w->each_file) return 0;
    snprintf(path, sizeof path, "%s/%s", w->dir, name);
    int rc = check(w->is_root && is_dir ? stat(path, &st) : lstat(path, &st));
    if (rc == 0 && (is_dir ? !S_ISDIR(st.st_mode) : !S_ISREG(st.st_mode))) return 0;
    if (rc == 0 && is_dir && (st.st_dev == w->device ? !w->each_file : !w->is_root)) return 0;

    /* This process has written nothing to what it may not open, such as lost+found. */
    int fd = rc ? rc : open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return errno == EACCES || errno == ENOENT ? 0 : err_of(errno);
    rc = is_dir ? sync_dir(fd, path, w) : synced(fdatasync(fd));
    close(fd);
    return rc;
}
static int sync_dir(int fd, const char *path, const struct sync_walk *parent)
{
    struct stat st;
    if (fstat(fd, &st) < 0) return ERR_IO;
    struct sync_walk w = {path, st.st_dev, .is_root = !parent, .each_file = true};
    if (!parent || st.st_dev != parent->device) {
        if (syncfs(fd) < 0) return ERR_IO;
        w.each_file = !syncfs_suffices(st.st_dev);
    }

    int rc = os_list_dir(NULL, path, sync_entry, &w);
    return rc == 0 && w.each_file ? os_fsync_dir(NULL, path) : rc;
}
int os_sync_tree(struct os *os, const char *path)
{
    (void)os;
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) return err_of(errno);
    int rc = sync_dir(fd, path, NULL);
    int e = errno;
    close(fd);
    errno = e;
    return rc;
}
int os_list_dir(struct os *os, const char *path, os_dir_cb *cb, void *arg)
{
    (void)os;
    int fd = open_without_atime(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) return err_of(errno);
    DIR *d = fdopendir(fd);
    if (!d) {
        close(fd);
        return err_of(errno);
    }
    int rc = 0;
    for (struct dirent *e; rc == 0 && (errno = 0, e = readdir(d)) != NULL;) {
        if (strcmp(e->d_name, ".") == 0 || strcmp(e->d_name, "..") == 0) continue;
        bool is_dir = e->d_type == DT_DIR;
        if (e->d_type == DT_UNKNOWN || e->d_type == DT_LNK) {
            struct stat st;
            is_dir = fstatat(dirfd(d), e->d_name, &st, 0) == 0 && S_ISDIR(st.st_mode);
        }
        rc = cb(arg, e->d_name, is_dir);
    }
    int why = errno;
    if (rc == 0 && why) rc = err_of(why); /* a part of the names must not pass for all */
    closedir(d);
    errno = why;
    return rc;
}
/* It conflicts with Java's lock, but unlike that it survives closing another descriptor of the file. */
static int record_lock(int fd)
{
    struct flock all = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    if (fcntl(fd, F_OFD_SETLK, &all) == 0 || (errno == EINVAL && fcntl(fd, F_SETLK, &all) == 0)) return 0;
    return errno == EACCES || errno == EAGAIN ? ERR_BUSY : ERR_IO;
}
/* Apache Kafka holds only a record lock. Releases up to 0.5.0 take both kinds, but can lose that one. */
int os_lock(struct os *os, int fd)
{
    (void)os;
    if (flock(fd, LOCK_EX | LOCK_NB) < 0) return errno == EWOULDBLOCK ? ERR_BUSY : ERR_IO;
    if (record_lock(fd) == 0) return 0;
    /* On a network file system the two are of one kind (flock(2), NOTES), so ours may be in the way. */
    flock(fd, LOCK_UN);
    return record_lock(fd);
}
int os_disk_usage(struct os *os, const char *path, int64_t *total, int64_t *usable)
{
    (void)os;
    struct statvfs v;
    if (statvfs(path, &v) < 0) return err_of(errno);
    *total = (int64_t)v.f_blocks * (int64_t)v.f_frsize;
    *usable = (int64_t)v.f_bavail * (int64_t)v.f_frsize;
    return 0;
}
