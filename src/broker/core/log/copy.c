/* Invariants
 * 1. Everything of the copy below segment `base` is whole and synced; of `base` itself the first pos bytes
 * are there.
 * 2. seg is referenced from log_copy_next, which chose it, to the next one. */
#include "log/copy.h"
#include "base/strbuf.h"
#include "log/log_int.h"
#include "log/txn_index.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#define SLICE_BYTES ((int64_t)4 << 20)
#define BLOCK_BYTES ((size_t)256 << 10)

enum { OFFSET_INDEX, TIME_INDEX, TXN_INDEX, INDEXES_N };
static const char *const suffixes[] = {"index", "timeindex", "txnindex", "snapshot"};

struct log_copy {
    struct os *os;
    char *from, *to;
    int64_t base, pos;
    int to_fd; /* the copy of segment base */
    bool made; /* the directory */
    bool beside_done;
    int64_t copied;
    int rc;
    char why[160];
    /* the slice */
    enum { SLICE_RECORDS, SLICE_BESIDE } slice;
    struct log_seg *seg;
    int64_t n;
    bool ends; /* the last one: files of the whole log, and the directory's name */
    struct strbuf epochs;
    /* The last segment's unwritten index entries go only to the copy, as the log's disk may be full. */
    struct pending {
        struct strbuf entries;
        int64_t pos;
    } pending[INDEXES_N];
};

struct log_copy *log_copy_new(struct log *l, char *to_take)
{
    struct log_copy *c = xcalloc(1, sizeof *c);
    c->os = l->os;
    c->from = xstrdup(l->dir);
    c->to = to_take;
    c->base = -1;
    c->to_fd = -1;
    strbuf_init(&c->epochs);
    return c;
}

static void unpin(struct log_copy *c)
{
    if (c->seg) log_seg_put(c->seg);
    c->seg = NULL;
}

void log_copy_free(struct log_copy *c)
{
    if (!c) return;
    unpin(c);
    if (c->to_fd >= 0) os_close(c->os, c->to_fd);
    strbuf_fini(&c->epochs);
    for (int i = 0; i < INDEXES_N; i++) strbuf_fini(&c->pending[i].entries);
    free(c->from);
    free(c->to);
    free(c);
}

int64_t log_copy_done_bytes(const struct log_copy *c)
{
    return c->copied;
}
const char *log_copy_dir(const struct log_copy *c)
{
    return c->to;
}
const char *log_copy_why(const struct log_copy *c)
{
    return c->why;
}

/* The first segment that is not copied whole; it may not be the one that was under way, which retention can
 * take. */
static int place(const struct log_copy *c, const struct log *l)
{
    int i = 0;
    while (i + 1 < l->segs_n && l->segs[i]->base_offset < c->base) i++;
    return i;
}

static int64_t written(const struct log *l, int i)
{
    return l->segs[i]->size - (i + 1 == l->segs_n ? l->pending_bytes : 0);
}

int64_t log_copy_left(const struct log_copy *c, const struct log *l)
{
    int64_t n = 0;
    for (int i = place(c, l); i < l->segs_n; i++)
        n += written(l, i) - (l->segs[i]->base_offset == c->base ? c->pos : 0);
    return n;
}

int64_t log_copy_offset(const struct log_copy *c, const struct log *l)
{
    if (log_copy_left(c, l) == 0) return l->flushed_offset;
    return max_i64(c->base, log_local_start_offset(l));
}

static int fail(struct log_copy *c, int rc, const char *what)
{
    snprintf(c->why, sizeof c->why, "%s: %s", what, os_why());
    return c->rc = rc;
}

static void begin_seg(struct log_copy *c, int64_t base)
{
    if (c->to_fd >= 0) os_close(c->os, c->to_fd);
    c->to_fd = -1;
    c->base = base;
    c->pos = 0;
    c->beside_done = false;
}

/* The copy's own file of them; what the log itself has still to write is not changed by that. */
static void take_epochs(struct log_copy *c, struct log *l)
{
    bool dirty = l->epochs_dirty;
    strbuf_reset(&c->epochs);
    log_epochs_take(l, &c->epochs);
    l->epochs_dirty = dirty;
}

static void take_pending(struct log_copy *c, const struct log_seg *s)
{
    uint8_t entries[LOG_PENDING_BYTES];
    for (int i = 0; i < INDEXES_N; i++) strbuf_reset(&c->pending[i].entries);
    c->pending[OFFSET_INDEX].pos = (int64_t)s->index_n * 8;
    c->pending[TIME_INDEX].pos = (int64_t)s->time_n * 12;
    c->pending[TXN_INDEX].pos = (int64_t)s->txn_n * TXN_INDEX_ENTRY_BYTES;
    strbuf_add(&c->pending[OFFSET_INDEX].entries, entries, log_index_pending(s, false, entries));
    strbuf_add(&c->pending[TIME_INDEX].entries, entries, log_index_pending(s, true, entries));
    for (int i = 0; i < s->tail->aborts_n; i++) {
        uint8_t entry[TXN_INDEX_ENTRY_BYTES];
        aborted_txn_write(&s->tail->aborts[i], entry);
        strbuf_add(&c->pending[TXN_INDEX].entries, entry, sizeof entry);
    }
}

int log_copy_next(struct log_copy *c, struct log *l, bool last)
{
    unpin(c);
    if (c->rc) return c->rc;
    if (l->faulted) return ERR_IO;
    for (;;) {
        int i = place(c, l), rc;
        struct log_seg *s = l->segs[i];
        bool sealed = i + 1 < l->segs_n;
        if (s->base_offset != c->base) { /* all that was copied has been deleted since */
            c->made = false;
            begin_seg(c, s->base_offset);
        }
        c->n = min_i64(written(l, i) - c->pos, SLICE_BYTES);
        if (c->n > 0) c->slice = SLICE_RECORDS;
        else if (!c->beside_done && (sealed || last)) {
            c->slice = SLICE_BESIDE;
            c->ends = !sealed;
            if (!sealed) take_epochs(c, l);
            if (!sealed) take_pending(c, s);
        } else if (sealed) {
            begin_seg(c, l->segs[i + 1]->base_offset);
            continue;
        } else return 0;
        if ((rc = log_seg_open(s)) != 0) return fail(c, rc, "cannot open a segment");
        log_seg_get(s);
        c->seg = s;
        return 1;
    }
}

/* ---- on the pool ---- */
static void path_of(const char *dir, int64_t base, const char *suffix, char out[LOG_PATH_MAX])
{
    snprintf(out, LOG_PATH_MAX, "%s/%020lld.%s", dir, (long long)base, suffix);
}

static int copy_bytes(struct os *os, int from, int64_t pos, int to, int64_t to_pos, int64_t n)
{
    uint8_t *b = xmalloc(BLOCK_BYTES);
    int rc = 0;
    while (rc == 0 && n > 0) {
        ssize_t got = os_pread(os, from, b, (size_t)min_i64(n, (int64_t)BLOCK_BYTES), pos);
        rc = got < 0 ? (int)got : got == 0 ? ERR_IO : os_pwrite(os, to, b, (size_t)got, to_pos);
        pos += got;
        to_pos += got;
        n -= got;
    }
    free(b);
    return rc;
}

/* A file that may be missing, with its sync. */
static int copy_file(struct os *os, const char *from, const char *to)
{
    struct os_stat st;
    int in = os_open(os, from, OS_READ);
    if (in == ERR_NOENT) return 0;
    if (in < 0) return in;
    int out = os_open(os, to, OS_WRITE | OS_CREATE | OS_TRUNCATE);
    int rc = out < 0 ? out : os_fstat(os, in, &st);
    if (rc == 0) rc = copy_bytes(os, in, 0, out, 0, st.size);
    if (rc == 0) rc = os_fdatasync(os, out);
    if (out >= 0) os_close(os, out);
    os_close(os, in);
    return rc;
}

static int copy_records(struct log_copy *c)
{
    int rc = 0;
    if (!c->made) {
        rc = os_make_empty_dir(c->os, c->to);
        c->made = rc == 0;
    }
    if (rc == 0 && c->to_fd < 0) {
        char path[LOG_PATH_MAX];
        path_of(c->to, c->base, "log", path);
        c->to_fd = os_open(c->os, path, OS_WRITE | OS_CREATE | OS_TRUNCATE);
        if (c->to_fd < 0) rc = c->to_fd;
    }
    if (rc == 0 && c->n > 0) rc = copy_bytes(c->os, c->seg->fd, c->pos, c->to_fd, c->pos, c->n);
    /* Appends wait for the last sync, so little may be left for it. */
    if (rc == 0 && c->n == SLICE_BYTES) rc = os_fdatasync(c->os, c->to_fd);
    return rc;
}

static int sync_names(struct os *os, const char *dir)
{
    char root[LOG_PATH_MAX];
    int rc = os_fsync_dir(os, dir);
    snprintf(root, sizeof root, "%s", dir);
    *strrchr(root, '/') = 0;
    if (rc == 0) rc = os_fsync_dir(os, root);
    if (rc) os_mark_unsettled(os, root); /* names of others may be lost with these */
    return rc;
}

int log_copy_range(struct os *os, const struct log_range *r, const char *dir)
{
    char path[LOG_PATH_MAX];
    uint8_t base[8];
    int64_t total, usable;
    if (os_pread(os, r->seg->fd, base, sizeof base, r->pos) != sizeof base) return ERR_IO;
    int rc = os_mkdir(os, dir);
    if (rc && rc != ERR_EXISTS) return rc;
    if (os_disk_usage(os, dir, &total, &usable) == 0 && r->bytes > usable / 2) {
        errno = ENOSPC; /* the other logs need room too */
        return ERR_NOSPACE;
    }
    path_of(dir, (int64_t)load_be64(base), "log", path);
    int fd = os_open(os, path, OS_WRITE | OS_CREATE | OS_TRUNCATE);
    if (fd < 0) return fd;

    rc = copy_bytes(os, r->seg->fd, r->pos, fd, 0, r->bytes);
    if (rc == 0 && os_fdatasync(os, fd)) rc = ERR_IO;
    os_close(os, fd);
    if (rc) (void)!os_unlink(os, path); /* the disk may be full */
    return rc ? rc : sync_names(os, dir) ? ERR_IO : 0;
}

static int add_pending(struct log_copy *c, int index)
{
    const struct pending *p = &c->pending[index];
    char path[LOG_PATH_MAX];
    if (!p->entries.n) return 0;
    path_of(c->to, c->base, suffixes[index], path);
    int fd = os_open(c->os, path, OS_WRITE | OS_CREATE);
    if (fd < 0) return fd;
    int rc = os_pwrite(c->os, fd, p->entries.s, p->entries.n, p->pos);
    if (rc == 0) rc = os_fdatasync(c->os, fd);
    os_close(c->os, fd);
    return rc;
}

static int copy_beside(struct log_copy *c)
{
    char from[LOG_PATH_MAX], to[LOG_PATH_MAX];
    int rc = copy_records(c); /* an empty segment has a file, too */
    if (rc == 0) rc = os_fdatasync(c->os, c->to_fd);
    for (size_t i = 0; i < NELEMS(suffixes) && rc == 0; i++) {
        path_of(c->from, c->base, suffixes[i], from);
        path_of(c->to, c->base, suffixes[i], to);
        rc = copy_file(c->os, from, to);
    }
    if (rc || !c->ends) return rc;
    for (int i = 0; i < INDEXES_N && rc == 0; i++) rc = add_pending(c, i);
    static const char *const names[] = {"partition.metadata", "purge-point-checkpoint"};
    for (size_t i = 0; i < NELEMS(names) && rc == 0; i++) {
        snprintf(from, sizeof from, "%s/%s", c->from, names[i]);
        snprintf(to, sizeof to, "%s/%s", c->to, names[i]);
        rc = copy_file(c->os, from, to);
    }
    snprintf(to, sizeof to, "%s/" LOG_EPOCHS_FILE, c->to);
    if (rc == 0) rc = os_write_file_atomic(c->os, to, c->epochs.s, c->epochs.n);
    return rc ? rc : sync_names(c->os, c->to);
}

void log_copy_run(struct log_copy *c)
{
    int rc = c->slice == SLICE_RECORDS ? copy_records(c) : copy_beside(c);
    if (rc) {
        (void)!fail(c, rc, "copying failed");
        return;
    }
    if (c->slice == SLICE_BESIDE) c->beside_done = true;
    else {
        c->pos += c->n;
        c->copied += c->n;
    }
}
