/* The kernel's interface is told here and not taken from its header, which on many machines is older than the
 * kernel: what a kernel does not know must not be asked of it (Documentation/userspace-api/landlock.rst). */
#include "os/confine.h"
#include "os/mounts.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { CREATE_RULESET = 444, ADD_RULE, RESTRICT_SELF }; /* the same on every architecture */
#define VERSION_ASKED 1u
#define PATH_BENEATH 1

#define WRITE_FILE (1u << 1)
#define READ_FILE (1u << 2)
#define READ_DIR (1u << 3)
#define REMOVE_DIR (1u << 4)
#define REMOVE_FILE (1u << 5)
#define MAKE_DIR (1u << 7)
#define MAKE_REG (1u << 8)
#define TRUNCATE (1u << 14)
#define OF_FILES (WRITE_FILE | READ_FILE | TRUNCATE)
#define READS (READ_FILE | READ_DIR)
#define WRITES (WRITE_FILE | REMOVE_DIR | REMOVE_FILE | MAKE_DIR | MAKE_REG | TRUNCATE)

struct ruleset {
    uint64_t fs, net, scoped;
};
struct __attribute__((packed)) beneath {
    uint64_t access;
    int32_t fd;
};

/* Of the whole process, and set once. */
static atomic_bool confined;
bool os_confined(void)
{
    return atomic_load_explicit(&confined, memory_order_relaxed);
}

bool os_is_link(const char *path)
{
    struct stat st;
    return lstat(path, &st) == 0 && S_ISLNK(st.st_mode);
}

void os_each_link(const char *dir, void (*cb)(void *arg, const char *path), void *arg)
{
    char path[4400];
    DIR *d = opendir(dir);
    if (!d) return;
    for (const struct dirent *e; (e = readdir(d)) != NULL;) {
        if (e->d_type != DT_LNK && e->d_type != DT_UNKNOWN) continue;
        snprintf(path, sizeof path, "%s/%s", dir, e->d_name);
        if (os_is_link(path)) cb(arg, path);
    }
    closedir(d);
}

/* Everything that a version has rights for: what is not named here is refused, too. */
static void handle_all(struct ruleset *r, long version, size_t *bytes)
{
    r->fs = (1u << 13) - 1;
    if (version >= 2) r->fs |= 1u << 13; /* moves between folders */
    if (version >= 3) r->fs |= TRUNCATE;
    if (version >= 5) r->fs |= 1u << 15; /* ioctl of devices */
    if (version >= 6) r->scoped = 3;     /* abstract sockets and signals of others */
    *bytes = version >= 6 ? sizeof *r : version >= 4 ? 16 : 8;
}
static int allow(int ruleset, const struct os_reach *x, uint64_t handled, struct strbuf *mounts)
{
    struct stat st = {0};
    int fd = open(x->path, O_PATH | O_CLOEXEC);
    if (fd < 0) return 0;
    struct beneath b = {READS | (x->write ? WRITES : 0), fd};
    if (fstat(fd, &st) == 0 && !S_ISDIR(st.st_mode)) b.access &= OF_FILES;
    b.access &= handled;
    long rc = syscall(ADD_RULE, ruleset, PATH_BENEATH, &b, 0);
    int why = errno;
    /* A rule holds for an inode, and 9p makes a new one at each lookup unless the path is kept open. */
    if (!x->held && !os_mount_has_type(mounts, st.st_dev, "9p")) close(fd);
    errno = why;
    return rc < 0 && why != EBADFD ? -1 : 0; /* a pipe or a socket takes no rule, and needs none */
}

static bool thread_confine(const struct os_reach *v, int n)
{
    struct ruleset r = {0};
    size_t bytes;
    long version = syscall(CREATE_RULESET, NULL, 0, VERSION_ASKED);
    if (version < 1) return false;
    handle_all(&r, version, &bytes);
    int fd = (int)syscall(CREATE_RULESET, &r, bytes, 0);
    bool well = fd >= 0;
    struct strbuf mounts = {0};
    for (int i = 0; i < n && well; i++) well = allow(fd, &v[i], r.fs, &mounts) == 0;
    well = well && prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 && syscall(RESTRICT_SELF, fd, 0) == 0;
    int why = errno;
    strbuf_fini(&mounts);
    if (fd >= 0) close(fd);
    errno = why;
    return well;
}

bool os_confine(const struct os_reach *v, int n)
{
    bool well = thread_confine(v, n);
    if (well) atomic_store(&confined, true);
    return well;
}

/* A stacked file system may admit a directory and still refuse its files. These are known not to. */
static bool is_ordinary(const char *path)
{
    struct stat st;
    struct strbuf mounts = {0};
    bool known = stat(path, &st) == 0 &&
                 os_mount_has_type(&mounts, st.st_dev, "ext4 xfs btrfs tmpfs devtmpfs overlay nfs nfs4");
    strbuf_fini(&mounts);
    return known;
}
static bool is_denied(const struct os_reach *x)
{
    int fd = open(x->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) return errno == EACCES;
    close(fd);
    if (!x->write || is_ordinary(x->path)) return false;

    char path[PATH_MAX + 32];
    snprintf(path, sizeof path, "%s/.moldau-trial-XXXXXX", x->path);
    fd = mkostemp(path, O_CLOEXEC);
    bool denied = (fd < 0 || write(fd, "", 1) < 0) && errno == EACCES;
    if (fd >= 0) close(fd);
    unlink(path);
    return denied;
}

struct trial {
    const struct os_reach *v;
    int n;
    bool *denied;
};
static void *trial_main(void *arg)
{
    struct trial *t = arg;
    if (thread_confine(t->v, t->n))
        for (int i = 0; i < t->n; i++) t->denied[i] = is_denied(&t->v[i]);
    return NULL;
}
const char *os_confine_try(const struct os_reach *v, int n)
{
    struct trial t = {v, n, xcalloc((size_t)n, sizeof *t.denied)};
    pthread_t thread;
    if (pthread_create(&thread, NULL, trial_main, &t) == 0) pthread_join(thread, NULL);

    const char *lost = NULL;
    for (int i = 0; i < n && !lost; i++)
        if (t.denied[i] && !is_denied(&v[i])) lost = v[i].path;
    free(t.denied);
    return lost;
}
