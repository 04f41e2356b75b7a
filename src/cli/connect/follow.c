#include "connect/follow.h"
#include "base/hash.h"
#include "connect/series.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zlib.h>

#define CHUNK_BYTES (1 << 20)
#define NS_PER_S INT64_C(1000000000)
#define QUIET_MS 2000 /* without a write, after which a rotated file counts as finished */
#define ARCHIVE_MS_MAX 600000
#define EMPTY_GZIP_BYTES_MAX 300 /* with a name in its head */
#define WINDOW_BYTES 4096 /* stored checksums depend on it */
#define HOLE_BYTES_MIN 4  /* fewer can be part of a character in UTF-16 or UTF-32 */
#define FOLLOW_GAP_SETTING "moldau.skip.gap"
#define GAP_ADVICE                                                                                           \
    "To continue with the current file, add " FOLLOW_GAP_SETTING "=%s to the connector's properties"

static int64_t inode_of(const struct stat *st)
{
    return (int64_t)(st->st_ino & INT64_MAX);
}

static bool follow_fail(struct follow *f)
{
    connector_fail(f->c, "Cannot read %s: %s", f->c->file ? f->c->file : "standard input", os_why());
    return false;
}

/* ---- positions ---- */
static struct connect_offset follow_offset(const struct follow *f)
{
    return (struct connect_offset){.position = f->position,
                                   .identified = true,
                                   .inode = f->inode,
                                   .checksum = crc32c(0, strbuf_cstr(&f->text), f->window_bytes)};
}

static void follow_store(struct follow *f)
{
    const struct connect_offset at = follow_offset(f);
    if (f->is_stream || f->c->failed) return;
    if (!f->rotated) connect_offsets_set(f->c, NULL, &at);
    else {
        const struct connect_offset before = follow_offset(f->rotated);
        connect_offsets_set(f->c, &at, &before);
    }
}

static void follow_rewind(struct follow *f)
{
    strbuf_reset(&f->text);
    f->window_bytes = 0;
    f->position = 0;
}

static void fragment_warn(const struct follow *f)
{
    if (follow_unsent(f).n)
        rk_say("WARN",
               "[%s] %s ended in the middle of a line, so the next line may be only the rest of that one",
               f->c->name, f->c->file);
}

static void follow_start_over(struct follow *f)
{
    rk_say(
        "WARN",
        "[%s] %s was truncated or replaced; reading it from the beginning. Any unread lines of its earlier "
        "content are not sent",
        f->c->name, f->c->file);
    fragment_warn(f);
    follow_rewind(f);
}

/* Returns false if the offset does not belong to the open file. */
static bool follow_seek(struct follow *f, struct connect_offset to)
{
    size_t n = (size_t)min_i64(to.position, WINDOW_BYTES);
    follow_rewind(f);
    if (!n) return true;

    ssize_t got = os_pread(NULL, f->fd, f->chunk, n, to.position - (int64_t)n);
    if (got < 0) return follow_fail(f);
    if ((size_t)got < n) return false;
    char last = f->chunk[n - 1];
    if (last != '\n' && last != '\r' && !(to.identified && last == '\0')) return false;
    if (to.identified && crc32c(0, f->chunk, n) != to.checksum) return false;

    strbuf_add(&f->text, f->chunk, n);
    f->window_bytes = n;
    f->position = to.position;
    return true;
}

struct slice follow_unsent(const struct follow *f)
{
    return slice_of(strbuf_cstr(&f->text) + f->window_bytes, f->text.n - f->window_bytes);
}

void follow_advance(struct follow *f, size_t n)
{
    size_t sent = f->window_bytes + n;
    f->window_bytes = min_size(sent, WINDOW_BYTES);
    f->text.n -= sent - f->window_bytes;
    memmove(f->text.s, f->text.s + sent - f->window_bytes, f->text.n + 1);
    f->position += (int64_t)n;
    follow_store(f);
}

/* ---- files ---- */
/* A missing file does not fail the connector, and leaves the current one open. */
static bool follow_open(struct follow *f, const char *path)
{
    struct stat st;
    int fd = os_open(NULL, path, OS_READ);
    if (fd < 0 && fd != ERR_NOENT) connector_fail(f->c, "Cannot open %s: %s", path, os_why());
    if (fd < 0) return false;

    if (f->fd >= 0) os_close(NULL, f->fd);
    f->fd = fd;
    if (fstat(fd, &st)) return follow_fail(f);
    f->is_stream = !S_ISREG(st.st_mode);
    f->inode = inode_of(&st);
    return true;
}

/* Returns the file's path without symbolic links, for the caller to free. */
static char *follow_real_path(const struct follow *f)
{
    char *path = realpath(f->c->file, NULL);
    return path ? path : xstrdup(f->c->file);
}

static const char *name_of(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash ? slash + 1 : path;
}

struct folder_walk {
    const char *folder;
    void (*file_cb)(void *arg, const char *path, const struct stat *st);
    void *arg;
};

static int folder_walk_cb(void *arg, const char *name, bool is_dir)
{
    struct folder_walk *w = arg;
    struct strbuf path = {0};
    struct stat st;
    strbuf_printf(&path, "%s/%s", w->folder, name);
    if (!is_dir && stat(path.s, &st) == 0 && S_ISREG(st.st_mode)) w->file_cb(w->arg, path.s, &st);
    strbuf_fini(&path);
    return 0;
}

/* Visits the regular files in the folder of a path. */
static void folder_walk(const struct follow *f, const char *path, struct folder_walk w)
{
    char *copy = xstrdup(path);
    w.folder = dirname(copy);
    int rc = os_list_dir(NULL, w.folder, folder_walk_cb, &w);
    if (rc && rc != ERR_NOENT)
        connector_fail(f->c, "Cannot list %s to look for rotated files: %s", w.folder, os_why());
    free(copy);
}

struct inode_search {
    int64_t inode;
    char *path;
};

static void inode_find_cb(void *arg, const char *path, const struct stat *st)
{
    struct inode_search *s = arg;
    if (!s->path && inode_of(st) == s->inode && access(path, R_OK) == 0) s->path = xstrdup(path);
}

/* Returns a path in the file's folder for the caller to free, or NULL. */
static char *inode_find(const struct follow *f, int64_t inode)
{
    struct inode_search s = {.inode = inode};
    char *file = follow_real_path(f);
    folder_walk(f, file, (struct folder_walk){.file_cb = inode_find_cb, .arg = &s});
    free(file);
    return s.path;
}

/* Opens the offset's file under any name in its folder. Inodes are reused, so there must be a window too. */
static bool follow_find(struct follow *f, struct connect_offset at)
{
    char *path = at.identified && at.position ? inode_find(f, at.inode) : NULL;
    bool found = path && follow_open(f, path) && follow_seek(f, at);
    free(path);
    return found;
}

static void follow_close(struct follow *f)
{
    if (f->c->file && f->fd >= 0) os_close(NULL, f->fd);
    f->fd = -1;
    f->inode = 0;
    f->ended = f->vacated = false;
    follow_rewind(f);
}

static bool follow_may_pass(struct follow *f, const struct stat *held, struct connect_offset from,
                            int64_t current_inode);

void follow_init(struct follow *f, struct connector *c)
{
    *f = (struct follow){.c = c,
                         .rotated = xmalloc(sizeof *f),
                         .fd = c->file ? -1 : STDIN_FILENO,
                         .is_stream = !c->file,
                         .chunk = xmalloc(CHUNK_BYTES)};
    *f->rotated = (struct follow){.c = c, .fd = -1, .chunk = f->chunk};
    if (!c->file) return;
    const struct connect_offset stored = connect_offsets_get(c, false);
    if (!stored.identified || !follow_find(f->rotated, connect_offsets_get(c, true)))
        follow_close(f->rotated);
    if (follow_find(f, stored) || c->failed) return;

    for (bool warned = false; !follow_open(f, c->file); warned = true) {
        if (*c->stopping) return;
        if (!warned) rk_say("WARN", "[%s] Waiting for %s to be created", c->name, c->file);
        os_sleep_ms(CONNECT_POLL_MS);
    }
    bool replaced = stored.identified && !stored.position && stored.inode != f->inode;
    bool is_lost = !f->is_stream && (replaced || !follow_seek(f, stored)) && !c->failed;
    if (is_lost && follow_may_pass(f, NULL, stored, f->inode)) follow_start_over(f);
    if (f->rotated->inode == f->inode) follow_close(f->rotated);
    follow_store(f);
}

void follow_fini(struct follow *f)
{
    follow_close(f->rotated);
    follow_close(f);
    strbuf_fini(&f->rotated->text);
    strbuf_fini(&f->text);
    free(f->rotated);
    free(f->chunk);
}

/* ---- rotations ---- */
/* Returns true once, if the file's last byte is a CR that can now end its line. */
static bool follow_ends_line(struct follow *f)
{
    const struct slice unsent = follow_unsent(f);
    bool ends = unsent.n && unsent.p[unsent.n - 1] == '\r' && !f->ended;
    f->ended |= ends;
    return ends;
}

static bool follow_has_more(const struct follow *f)
{
    struct stat st;
    return f->fd >= 0 && fstat(f->fd, &st) == 0 && st.st_size > f->position + (int64_t)follow_unsent(f).n;
}

static void follow_abandon(struct follow *f)
{
    size_t n = follow_unsent(f).n;
    if (n)
        rk_say("WARN", "[%s] The old file ends with an unfinished line of %zu bytes, which is not sent",
               f->c->name, n);
    follow_close(f);
}

/* A late write to an old file does not change its creation. */
struct age {
    int64_t
        created_ns; /* 0: the file system does not know it, or it is a copy that has kept an earlier time */
    int64_t written_ns;
};

static int64_t ns_of(int64_t s, int64_t ns)
{
    return max_i64(0, min_i64(s, INT64_MAX / NS_PER_S - 1)) * NS_PER_S + ns;
}

static struct age age_of(int fd, const char *path, const struct stat *st)
{
    struct statx x;
    int64_t written_ns = ns_of(st->st_mtim.tv_sec, st->st_mtim.tv_nsec);
    bool known = statx(fd, path, AT_EMPTY_PATH, STATX_BTIME, &x) == 0 && x.stx_mask & STATX_BTIME;
    int64_t created_ns = known ? ns_of(x.stx_btime.tv_sec, x.stx_btime.tv_nsec) : 0;
    return (struct age){created_ns <= written_ns ? created_ns : 0, written_ns};
}

static bool age_precedes(struct age a, struct age b)
{
    return a.written_ns < b.written_ns || (a.created_ns && a.created_ns < b.created_ns);
}

static uint32_t gzip_number(const uint8_t *p)
{
    return p[0] | (uint32_t)p[1] << 8 | (uint32_t)p[2] << 16 | (uint32_t)p[3] << 24;
}

/* Whether a file is the open one, or an empty one, in gzip's format, which ends with the content's CRC and
 * size (RFC 1952). */
static bool follow_is_archived_in(const struct follow *f, const char *path, const struct stat *st)
{
    uint8_t trailer[8];
    int fd = st->st_size < 8 ? -1 : os_open(NULL, path, OS_READ);
    if (fd < 0) return false;
    ssize_t n = os_pread(NULL, fd, trailer, 8, st->st_size - 8);
    os_close(NULL, fd);
    if (n == 8 && st->st_size < EMPTY_GZIP_BYTES_MAX && strstr(name_of(path), ".gz") && !load_be64(trailer))
        return true;
    int64_t size = f->position + (int64_t)follow_unsent(f).n;
    if (n != 8 || gzip_number(trailer + 4) != (uint32_t)size) return false;

    uLong crc = 0;
    for (int64_t at = 0; at < size; at += n) {
        n = os_pread(NULL, f->fd, f->chunk, (size_t)min_i64(size - at, CHUNK_BYTES), at);
        if (n <= 0) return false;
        crc = crc32(crc, (const Bytef *)f->chunk, (uInt)n);
    }
    return crc == gzip_number(trailer);
}

struct missed {
    const struct follow *f;
    struct series series;
    int64_t excluded[3]; /* inodes */
    struct age after;    /* of the file that was read; zeros if that is gone */
    struct strbuf paths;
    int64_t written_ms; /* the latest among them */
};

static void missed_find_cb(void *arg, const char *path, const struct stat *st)
{
    struct missed *m = arg;
    if (!st->st_size || !series_resembles(&m->series, name_of(path))) return;
    for (size_t i = 0; i < NELEMS(m->excluded); i++)
        if (inode_of(st) == m->excluded[i]) return;

    const struct age age = age_of(AT_FDCWD, path, st);
    if (!age_precedes(m->after, age) || follow_is_archived_in(m->f, path, st)) return;
    strbuf_printf(&m->paths, "%s%s", m->paths.n ? ", " : "", path);
    m->written_ms = max_i64(m->written_ms, age.written_ns / 1000000);
}

/* Returns the open file's path for the caller to free, or NULL. A deleted file has its last one. */
static char *follow_held_path(const struct follow *f, const struct stat *held)
{
    static const char deleted[] = " (deleted)";
    char path[PATH_MAX];
    ssize_t n = os_fd_path(f->fd, path, sizeof path), mark_n = held->st_nlink ? 0 : (ssize_t)strlen(deleted);
    return n > mark_n && n < PATH_MAX ? xstrndup(path, (size_t)(n - mark_n)) : inode_find(f, f->inode);
}

static bool folders_differ(const char *a, const char *b)
{
    return name_of(a) - a != name_of(b) - b || strncmp(a, b, (size_t)(name_of(a) - a)) != 0;
}

/* Looks beside the current file, and wherever the rotation has put the one that was read. */
static void missed_find(struct missed *m, const struct stat *held)
{
    const struct follow *f = m->f;
    const struct folder_walk walk = {.file_cb = missed_find_cb, .arg = m};
    char *own = held ? follow_held_path(f, held) : NULL, *current = follow_real_path(f);
    bool is_renamed = own && held->st_nlink && strcmp(name_of(own), name_of(current)) != 0;
    m->series = series_of(name_of(f->c->file), name_of(current), is_renamed ? name_of(own) : NULL);
    folder_walk(f, current, walk);
    if (own && folders_differ(own, current)) folder_walk(f, own, walk);
    free(current);
    free(own);
}

/* Names the step from an offset to the beginning of a file, so that consent to it covers no other step. */
static uint32_t gap_id(struct connect_offset from, int64_t inode)
{
    const int64_t parts[] = {from.position, from.inode, from.checksum, inode};
    return crc32c(0, parts, sizeof parts);
}

/* Returns true if no line can lie between `from` and the current file, or if the user accepts that gap.
 * Otherwise it fails the connector, but waits while a rotated file is still written, since that may become
 * the archive of `held`. held is NULL if the offset's file was not found. The same inode then does not
 * show a truncation, since a new file often gets that of a deleted one. */
static bool follow_may_pass(struct follow *f, const struct stat *held, struct connect_offset from,
                            int64_t current_inode)
{
    const char *accepted = properties_get(&f->c->settings, FOLLOW_GAP_SETTING);
    char id[9];
    snprintf(id, sizeof id, "%08x", gap_id(from, current_inode));
    if (accepted && strcmp(accepted, id) == 0) return true;

    struct missed m = {.f = f,
                       .excluded = {f->inode, current_inode, f->rotated->inode},
                       .after = held ? age_of(f->fd, "", held) : (struct age){0}};
    missed_find(&m, held);
    bool is_gone = !held && from.identified, none = !m.paths.n && !is_gone;
    if (!none && !f->doubt_ms) f->doubt_ms = os_now_mono_ms();
    bool waits = held && llabs(os_now_wall_ms() - m.written_ms) < QUIET_MS &&
                 os_now_mono_ms() - f->doubt_ms < ARCHIVE_MS_MAX;
    if (m.paths.n && !waits)
        connector_fail(
            f->c, "These files may have been rotated from %s with lines that were not sent: %s. " GAP_ADVICE,
            f->c->file, m.paths.s, id);
    else if (is_gone)
        connector_fail(f->c,
                       "The former %s (inode %lld) was truncated or has left its directory, and any lines "
                       "after byte %lld were not sent. " GAP_ADVICE,
                       f->c->file, (long long)from.inode, (long long)from.position, id);
    strbuf_fini(&m.paths);
    return none && !f->c->failed;
}

/* Goes on to the next file. Editors and rsync replace a file by a longer copy. */
static bool follow_successor(struct follow *f, const struct stat *held, const struct stat *named)
{
    if (follow_ends_line(f) || follow_has_more(f->rotated)) return true;
    struct follow next = {.c = f->c, .rotated = f->rotated, .fd = -1, .chunk = f->chunk};
    bool opened =
        follow_may_pass(f, held, follow_offset(f), inode_of(named)) && follow_open(&next, f->c->file);
    if (opened && next.inode != inode_of(named)) { /* it was rotated again meanwhile */
        os_close(NULL, next.fd);
        return true;
    }

    if (opened && !held->st_nlink && !f->vacated && follow_seek(&next, follow_offset(f))) {
        rk_say("INFO", "[%s] %s was replaced by a file with the same beginning; continuing at byte %lld",
               f->c->name, f->c->file, (long long)f->position);
        follow_close(f);
        strbuf_fini(&f->text);
    } else if (opened) {
        rk_say("INFO", "[%s] %s was rotated; reading the new file", f->c->name, f->c->file);
        fragment_warn(f);
        follow_abandon(next.rotated);
        strbuf_fini(&next.rotated->text);
        *next.rotated = *f;
        next.rotated->rotated = NULL;
        next.rotated->ended = false;
        if (next.rotated->inode == next.inode) follow_close(next.rotated);
    }
    if (!opened) return false;
    *f = next;
    follow_store(f);
    return true;
}

/* ---- reading ---- */
static bool follow_read_stream(struct follow *f)
{
    if (poll(&(struct pollfd){.fd = f->fd, .events = POLLIN}, 1, 0) <= 0) return false;
    ssize_t n = read(f->fd, f->chunk, CHUNK_BYTES);
    if (n < 0 && errno != EINTR && errno != EAGAIN) return follow_fail(f);
    if (n > 0) strbuf_add(&f->text, f->chunk, (size_t)n);
    return n > 0;
}

/* A writer without O_APPEND keeps its position through a truncation, so the file then begins with a hole. */
static void follow_skip_hole(struct follow *f)
{
    const struct slice unsent = follow_unsent(f);
    size_t n = 0;
    if (f->window_bytes && f->text.s[f->window_bytes - 1] != '\0') return;
    while (n < unsent.n && !unsent.p[n]) n++;
    if (n < (f->position ? 1 : HOLE_BYTES_MIN)) return;

    if (!f->position)
        rk_say("WARN", "[%s] %s begins with NUL bytes, as after a truncation under its writer; skipping them",
               f->c->name, f->c->file);
    follow_advance(f, n);
}

bool follow_read(struct follow *f)
{
    if (f->is_stream) return follow_read_stream(f);
    if (f->fd < 0) return false;

    /* The writer may use the old file until the new one has bytes, so this check precedes the last read. */
    struct stat held, named;
    bool has_bytes =
        f->rotated && stat(f->c->file, &named) == 0 && S_ISREG(named.st_mode) && named.st_size > 0;
    if (fstat(f->fd, &held)) return follow_fail(f);
    bool superseded = has_bytes && (named.st_ino != held.st_ino || named.st_dev != held.st_dev);
    if (!superseded) f->vacated = !has_bytes;

    size_t known = min_size(f->text.n, WINDOW_BYTES);
    int64_t from = f->position + (int64_t)follow_unsent(f).n - (int64_t)known;
    ssize_t n = os_pread(NULL, f->fd, f->chunk, CHUNK_BYTES, from);
    if (n < 0) return follow_fail(f);
    bool changed =
        (size_t)n < known || memcmp(f->chunk, strbuf_cstr(&f->text) + f->text.n - known, known) != 0;
    if (!changed && (size_t)n > known) {
        strbuf_add(&f->text, f->chunk + known, (size_t)n - known);
        follow_skip_hole(f);
        return true;
    }

    if (!f->rotated) { /* holding a deleted file would keep its disk space */
        if (changed || !held.st_nlink) follow_abandon(f);
        return false;
    }
    if (!changed) return superseded && follow_successor(f, &held, &named);
    follow_start_over(f);
    follow_store(f);
    return true;
}
