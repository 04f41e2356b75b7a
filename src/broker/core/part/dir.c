#include "part/dir.h"
#include "base/logline.h"
#include "base/strbuf.h"
#include "os/confine.h"
#include "part/purge.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#define MARK_BYTES_MAX 4096
#define DAMAGED_LETTERS 2 /* ids that differ in so few are one id and a damaged file */

#define NAME_BYTES_MAX 255

char *part_dir_other_name(struct os *os, const char *path, size_t n, const char *suffix)
{
    struct uuid id;
    os_entropy(os, id.b, sizeof id.b);
    return part_dir_name_with(path, n, id, suffix);
}

char *part_dir_name_with(const char *path, size_t n, struct uuid id, const char *suffix)
{
    struct strbuf b;
    char tail[64];
    size_t name = n, dash = n;
    while (name && path[name - 1] != '/') name--;
    while (dash > name && path[dash - 1] != '-') dash--;
    if (dash > name) dash--; /* where "-PARTITION" begins */
    int tail_n = snprintf(tail, sizeof tail, ".%016llx%016llx-%s", (unsigned long long)load_be64(id.b),
                          (unsigned long long)load_be64(id.b + 8), suffix);
    strbuf_init(&b);
    strbuf_add(&b, path, min_size(dash, name + NAME_BYTES_MAX - (size_t)tail_n - (n - dash)));
    strbuf_add(&b, path + dash, n - dash);
    strbuf_add(&b, tail, (size_t)tail_n);
    return b.s;
}

static int name_find(void *wanted, const char *name, bool is_dir)
{
    (void)is_dir;
    return strcmp(name, wanted) == 0 ? ERR_EXISTS : 0;
}

int part_dir_check_case(struct os *os, const char *path)
{
    char other[4200];
    struct os_stat st;
    snprintf(other, sizeof other, "%s", path);
    char *name = strrchr(other, '/') + 1;

    /* Listing is slow, and needless unless another spelling is found too. */
    for (char *c = name; *c; c++) *c ^= isalpha((uint8_t)*c) ? 'a' ^ 'A' : 0;
    if (strcmp(other, path) == 0 || os_stat(os, other, &st) || os_stat(os, path, &st)) return 0;

    snprintf(other, sizeof other, "%s", path);
    name[-1] = 0;
    int rc = os_list_dir(os, other, name_find, name);
    if (rc) return rc == ERR_EXISTS ? 0 : rc;
    logline(LOG_ERROR, path, "this file system ignores case, and the directory belongs to another topic");
    errno = EEXIST;
    return ERR_EXISTS;
}

struct retirement {
    struct os *os;
    const char *from, *to;
};

static int retired_file_copy(void *arg, const char *name, bool is_dir)
{
    const struct retirement *x = arg;
    char path[4400];
    (void)is_dir;
    snprintf(path, sizeof path, "%s/%s", x->from, name);
    int from = os_open(x->os, path, OS_READ);
    if (from < 0) return from;
    snprintf(path, sizeof path, "%s/%s", x->to, name);
    int to = os_open(x->os, path, OS_WRITE | OS_CREATE), rc = to < 0 ? to : 0;

    uint8_t piece[65536];
    for (ssize_t at = 0, n; rc == 0 && (n = os_pread(x->os, from, piece, sizeof piece, at)) != 0; at += n)
        rc = n < 0 ? (int)n : os_pwrite(x->os, to, piece, (size_t)n, at);
    if (rc == 0) rc = os_fdatasync(x->os, to);

    if (to >= 0) os_close(x->os, to);
    os_close(x->os, from);
    return rc;
}

/* partition.metadata goes last, or after a crash a new topic could adopt the remaining segments. */
static int retired_file_remove(void *arg, const char *name, bool is_dir)
{
    const struct retirement *x = arg;
    char path[4400];
    snprintf(path, sizeof path, "%s/%s", x->from, name);
    int rc = is_dir || strcmp(name, "partition.metadata") == 0 ? 0 : os_unlink(x->os, path);
    return rc == ERR_NOENT ? 0 : rc;
}

/* The target of a link may also hold files that are not ours. A segment's begin with its base offset. */
static int linked_file_remove(void *arg, const char *name, bool is_dir)
{
    bool ours = strspn(name, "0123456789") == 20 || strcmp(name, LOG_EPOCHS_FILE) == 0 ||
                strcmp(name, PURGE_FILE) == 0;
    return ours ? retired_file_remove(arg, name, is_dir) : 0;
}

/* A link cannot be renamed in the sandbox, and after a delay it could lead to another log, so it is removed
 * at once. Files within a log directory are never deleted through a link, since they may be in use there. */
static int link_retire(struct os *os, const char *path, bool keep_files)
{
    char file[4400], *target = os_real_path(path);
    struct os_stat st;
    int rc = 0;
    snprintf(file, sizeof file, "%s/../meta.properties", path);
    if (target && (keep_files || os_stat(os, file, &st) != ERR_NOENT)) {
        logline(LOG_WARN, path, "removed the link to %s, which you should inspect", target);
    } else if (target) {
        rc = os_list_dir(os, path, linked_file_remove, &(struct retirement){.os = os, .from = path});
        if (rc == 0) rc = os_fsync_dir(os, path);
        snprintf(file, sizeof file, "%s/partition.metadata", path);
        if (rc == 0) (void)!os_unlink(os, file);
    }
    free(target);
    return rc ? rc : os_unlink(os, path);
}

bool part_dir_links_to(const char *path, const char *other)
{
    if (!os_is_link(path)) return false;
    char *a = os_real_path(path), *b = os_real_path(other);
    bool same = a && b && strcmp(a, b) == 0;
    free(a);
    free(b);
    return same;
}

int part_dir_retire(struct os *os, const char *path, const char *name, bool keep_files)
{
    if (os_is_link(path)) return link_retire(os, path, keep_files);
    struct retirement x = {os, path, name};
    int rc = os_rename(os, path, name);
    /* A longer name can need another block of the parent directory. */
    bool in_place = (rc == ERR_IO && errno == EXDEV) || (rc == ERR_NOSPACE && !keep_files);
    if (!in_place) return rc;

    if (keep_files) {
        rc = os_mkdir_p(os, name);
        if (rc == 0) rc = os_list_dir(os, path, retired_file_copy, &x);
        if (rc == 0) rc = os_fsync_dir(os, name);
        if (rc) {
            int why = errno;
            (void)!os_remove_tree(os, name);
            errno = why;
            return rc;
        }
    }

    rc = os_list_dir(os, path, retired_file_remove, &x);
    if (rc == 0) rc = os_fsync_dir(os, path);
    return rc ? rc : os_remove_tree(os, path);
}

int part_dir_set_aside(struct os *os, const char *path, const char *why)
{
    struct os_stat st;
    bool is_link = os_is_link(path);
    if (!is_link && os_stat(os, path, &st) == ERR_NOENT) return 0;
    char *name = part_dir_other_name(os, path, strlen(path), "stray");
    int rc = part_dir_check_case(os, path);
    if (rc == 0) rc = part_dir_retire(os, path, name, true);
    if (rc == 0 && is_link) logline(LOG_WARN, path, "%s", why);
    else if (rc == 0)
        logline(LOG_WARN, path, "%s; renamed to %s, which you should inspect and remove", why, name);
    free(name);
    return rc;
}

static void text_of(struct uuid topic_id, char out[64])
{
    char id[UUID_TEXT_BYTES];
    uuid_format(topic_id, id);
    snprintf(out, 64, "version: 0\ntopic_id: %s", id);
}

/* The file is first synced with the log's records. Until then, a power loss can leave it short or zeroed. */
static bool is_unwritten(struct slice file, const char *want)
{
    size_t n = file.n;
    while (n && !file.p[n - 1]) n--;
    return file.n <= strlen(want) && (!n || memcmp(file.p, want, n) == 0);
}

int part_dir_claim(struct os *os, const char *path, struct uuid topic_id, bool *marked)
{
    char file[4200], want[64];
    struct strbuf b;
    snprintf(file, sizeof file, "%s/partition.metadata", path);
    strbuf_init(&b);
    int rc = os_read_file(os, file, MARK_BYTES_MAX, &b);
    *marked = false;
    if (rc == ERR_NOENT) {
        strbuf_fini(&b);
        if (os_is_link(path) && os_stat(os, path, &(struct os_stat){0}) == ERR_NOENT)
            logline(LOG_ERROR, path, "this link leads nowhere; mount its disk, or remove it");
        return part_dir_check_case(os, path);
    }
    text_of(topic_id, want);
    size_t n = strlen(want), id_at = n - (UUID_TEXT_BYTES - 1), other = 0;
    for (size_t i = id_at; rc == 0 && i < n && b.n == n; i++) other += b.s[i] != want[i];
    bool whole = rc == 0 && b.n == n && memcmp(b.s, want, id_at) == 0;
    bool unwritten = rc == 0 && is_unwritten(strbuf_slice(&b), want);
    strbuf_fini(&b);
    *marked = whole && other == 0;
    if (*marked) return 0;
    if (whole && other > DAMAGED_LETTERS) return part_dir_set_aside(os, path, PART_DIR_IN_THE_WAY);
    if (rc && rc != ERR_FORMAT) return rc;
    if ((rc = part_dir_check_case(os, path)) != 0) return rc;
    if (!unwritten) logline(LOG_WARN, path, "partition.metadata is damaged; rewriting it");
    return os_unlink(os, file);
}

int part_dir_mark(struct os *os, const char *path, struct uuid topic_id)
{
    char file[4200], text[64];
    struct os_stat st;
    snprintf(file, sizeof file, "%s/partition.metadata", path);
    if (os_stat(os, file, &st) == 0) return 0;
    text_of(topic_id, text);
    int fd = os_open(os, file, OS_WRITE | OS_CREATE | OS_TRUNCATE);
    if (fd < 0) return fd;
    int rc = os_pwrite(os, fd, text, strlen(text), 0);
    os_close(os, fd);
    if (err_passes(rc) && os_unlink(os, file)) rc = ERR_IO; /* not a half one */
    return rc;
}

int part_dir_sync_mark(struct os *os, const char *path)
{
    char file[4200];
    snprintf(file, sizeof file, "%s/partition.metadata", path);
    int fd = os_open(os, file, OS_WRITE);
    if (fd < 0) return fd == ERR_NOENT ? 0 : fd;
    int rc = os_fdatasync(os, fd) ? ERR_IO : 0; /* whatever the reason, it must not be retried */
    os_close(os, fd);
    return rc;
}
