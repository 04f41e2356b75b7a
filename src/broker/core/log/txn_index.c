#include "log/txn_index.h"
#include "base/grow.h"
#include "base/hash.h"
#include "base/strbuf.h"
#include "log/log_int.h"

#include <stdio.h>
#include <stdlib.h>

int aborted_txn_read(const uint8_t in[TXN_INDEX_ENTRY_BYTES], struct aborted_txn *t)
{
    *t = (struct aborted_txn){(int64_t)load_be64(in + 2), (int64_t)load_be64(in + 10),
                              (int64_t)load_be64(in + 18), (int64_t)load_be64(in + 26)};
    return load_be16(in) != 0 || t->producer_id < 0 || t->first_offset < 0 || t->last_offset < t->first_offset
               ? ERR_FORMAT
               : 0;
}

void aborted_txn_write(const struct aborted_txn *t, uint8_t out[TXN_INDEX_ENTRY_BYTES])
{
    store_be16(out, 0);
    store_be64(out + 2, (uint64_t)t->producer_id);
    store_be64(out + 10, (uint64_t)t->first_offset);
    store_be64(out + 18, (uint64_t)t->last_offset);
    store_be64(out + 26, (uint64_t)t->stable_offset);
}

void aborted_txns_push(struct aborted_txns *a, const struct aborted_txn *t)
{
    a->v = grown_z(a->v, a->n, &a->cap, sizeof *a->v);
    a->v[a->n++] = *t;
}

int aborted_txns_add(struct aborted_txns *a, struct slice file)
{
    struct aborted_txn t;
    /* The end may be torn, or about to be written. */
    for (size_t at = 0; at + TXN_INDEX_ENTRY_BYTES <= file.n; at += TXN_INDEX_ENTRY_BYTES) {
        int rc = aborted_txn_read(file.p + at, &t);
        if (rc) return rc;
        aborted_txns_push(a, &t);
    }
    return 0;
}

static int by_first(const void *x, const void *y)
{
    const struct aborted_txn *a = x, *b = y;
    return (a->first_offset > b->first_offset) - (a->first_offset < b->first_offset);
}

void aborted_txns_sort(struct aborted_txns *a)
{
    if (a->n) qsort(a->v, a->n, sizeof *a->v, by_first);
}

void aborted_txns_fini(struct aborted_txns *a)
{
    free(a->v);
    *a = (struct aborted_txns){0};
}

/* ---- the file of a segment ---- */
static int open_file(struct log_seg *s, int flags)
{
    char path[LOG_PATH_MAX];
    log_path(s->log, s->base_offset, "txnindex", path, sizeof path);
    return os_open(s->os, path, flags);
}

int txn_index_put(struct log_seg *s, const struct aborted_txn *t)
{
    uint8_t e[TXN_INDEX_ENTRY_BYTES];
    int fd = open_file(s, OS_WRITE | OS_CREATE);
    if (fd < 0) return fd;
    aborted_txn_write(t, e);
    int rc = os_pwrite(s->os, fd, e, sizeof e, (int64_t)s->txn_n * TXN_INDEX_ENTRY_BYTES);
    os_close(s->os, fd);
    if (rc) return rc;
    s->txn_crc = crc32c(s->txn_crc, e, sizeof e);
    if (s->txn_n++ == 0) s->log->names_made++;
    s->log->aborts_made++;
    return 0;
}

#define FILE_BYTES_MAX ((size_t)1 << 30) /* more than the markers of the largest segment */
int txn_index_read(struct os *os, const char *dir, int64_t base_offset, int32_t n, uint32_t crc,
                   struct strbuf *out)
{
    char path[LOG_PATH_MAX];
    size_t bytes = (size_t)n * TXN_INDEX_ENTRY_BYTES;
    if (!n) return 0;
    snprintf(path, sizeof path, "%s/%020lld.txnindex", dir, (long long)base_offset);
    int rc = os_read_file(os, path, FILE_BYTES_MAX, out);
    if (rc) return rc == ERR_NOENT ? ERR_FORMAT : rc;
    if (out->n < bytes || crc32c(0, out->s, bytes) != crc) return ERR_FORMAT;
    out->n = bytes;
    return 0;
}

int txn_index_rewrite(struct log_seg *s)
{
    struct log_index_tail *t = s->tail;
    size_t kept = (size_t)s->txn_n * TXN_INDEX_ENTRY_BYTES;
    char path[LOG_PATH_MAX];
    struct strbuf old, new;
    if (t->aborts_missed) return 0;
    log_path(s->log, s->base_offset, "txnindex", path, sizeof path);
    strbuf_init(&old);
    strbuf_init(&new);
    int rc = os_read_file(s->os, path, FILE_BYTES_MAX, &old);
    bool there = rc != ERR_NOENT;
    if (rc == ERR_NOENT || rc == ERR_FORMAT) rc = 0;
    if (rc == 0 && old.n < kept) rc = ERR_IO; /* it was longer a moment ago */
    if (rc == 0) strbuf_add(&new, old.s, kept);
    for (int i = 0; rc == 0 && i < t->aborts_n; i++) {
        uint8_t e[TXN_INDEX_ENTRY_BYTES];
        aborted_txn_write(&t->aborts[i], e);
        strbuf_add(&new, e, sizeof e);
    }
    if (rc == 0 && !new.n && there) rc = os_unlink(s->os, path);
    else if (rc == 0 && !slice_eq(strbuf_slice(&old), strbuf_slice(&new)))
        rc = os_write_file_atomic(s->os, path, new.s, new.n);
    if (rc == 0) s->txn_crc = crc32c(0, new.s, new.n);
    strbuf_fini(&old);
    strbuf_fini(&new);
    if (rc) return rc;
    s->txn_n += t->aborts_n;
    t->aborts_n = 0;
    return 0;
}

#define BLOCK_ENTRIES 64

/* Calls cb for the entries from..n - 1, in order, until it gives other than 0. *crc covers the entries before
 * them, and is extended by each before its call. */
typedef int each_cb(void *arg, const struct aborted_txn *t, uint32_t crc);
static int each(struct log_seg *s, int fd, int64_t from, int64_t n, uint32_t *crc, each_cb *cb, void *arg)
{
    uint8_t block[BLOCK_ENTRIES * TXN_INDEX_ENTRY_BYTES];
    struct aborted_txn t;
    int rc = 0;
    for (int64_t i = from; rc == 0 && i < n;) {
        size_t want = (size_t)min_i64(n - i, BLOCK_ENTRIES) * TXN_INDEX_ENTRY_BYTES;
        ssize_t got = log_pread(s, "txnindex", fd, block, want, i * TXN_INDEX_ENTRY_BYTES);
        if (got < 0) return (int)got;
        if ((size_t)got < want) return ERR_FORMAT;
        for (size_t at = 0; rc == 0 && at < want; at += TXN_INDEX_ENTRY_BYTES, i++) {
            rc = aborted_txn_read(block + at, &t);
            *crc = crc32c(*crc, block + at, TXN_INDEX_ENTRY_BYTES);
            if (rc == 0) rc = cb(arg, &t, *crc);
        }
    }
    return rc;
}

struct check {
    int64_t last, end;
    int64_t known_n, known_crc; /* what the list says of the first entries; -1: it has no checksum */
    int32_t n;                  /* entries below end */
    uint32_t crc;               /* of those */
};
static int check_entry(void *arg, const struct aborted_txn *t, uint32_t crc)
{
    struct check *x = arg;
    if (t->last_offset <= x->last || t->stable_offset > t->last_offset + 1) return ERR_FORMAT;
    if (--x->known_n == 0 && x->known_crc >= 0 && crc != x->known_crc) return ERR_FORMAT;
    x->last = t->last_offset;
    if (t->last_offset >= x->end) return 0;
    x->n++;
    x->crc = crc;
    return 0;
}

int txn_index_load(struct log_seg *s, bool exists, const struct i64s *list, int64_t end, bool *damaged)
{
    struct os_stat st;
    struct check x = {.last = s->base_offset - 1, .end = end, .known_n = -1, .known_crc = -1};
    for (int i = 0; list && i + 1 < list->n; i += 2) {
        if (list->v[i] != s->base_offset) continue;
        x.known_crc = x.known_n;
        x.known_n = list->v[i + 1];
    }
    *damaged |= !exists && x.known_n > 0;
    if (!exists) return 0;

    int fd = open_file(s, OS_READ | OS_WRITE);
    if (fd < 0) return fd;
    int rc = os_fstat(s->os, fd, &st);
    int64_t n = rc ? 0 : st.size / TXN_INDEX_ENTRY_BYTES;
    if (rc == 0 && (st.size % TXN_INDEX_ENTRY_BYTES || n > INT32_MAX || n < x.known_n)) rc = ERR_FORMAT;
    if (rc == 0) rc = each(s, fd, 0, n, &(uint32_t){0}, check_entry, &x);
    os_close(s->os, fd);
    if (rc == 0) s->txn_n = x.n;
    if (rc == 0) s->txn_crc = x.crc;
    if (rc != ERR_FORMAT) return rc;
    *damaged = true;
    return 0;
}

/* ---- the log ---- */
void log_tail_note_abort(struct log_index_tail *tail, const struct aborted_txn *t)
{
    if (tail->aborts_n == tail->aborts_cap)
        tail->aborts = xrealloc(tail->aborts,
                                (size_t)(tail->aborts_cap = tail->aborts_cap * 2 + 2) * sizeof *tail->aborts);
    tail->aborts[tail->aborts_n++] = *t;
}
void log_note_abort(struct log *l, const struct aborted_txn *t)
{
    log_tail_note_abort(log_active(l)->tail, t);
}

int txn_index_flush(struct log_seg *s)
{
    struct log_index_tail *t = s->tail;
    int rc = 0, n = 0;
    while (n < t->aborts_n && (rc = txn_index_put(s, &t->aborts[n])) == 0) n++;
    if (n) memmove(t->aborts, t->aborts + n, (size_t)(t->aborts_n -= n) * sizeof *t->aborts);
    return rc;
}

bool log_aborts_are_written(struct log *l)
{
    struct log_seg *s = log_active(l);
    return !s->tail || !s->tail->aborts_n || (!l->pending_bytes && txn_index_flush(s) == 0);
}

void log_txns_list(const struct log *l, struct i64s *out)
{
    for (int i = 0; i < l->segs_n; i++) {
        const struct log_seg *s = l->segs[i];
        const int64_t pairs[] = {s->base_offset, s->txn_crc, s->base_offset, s->txn_n};
        for (size_t k = 0; s->txn_n && k < NELEMS(pairs); k++) i64s_add(out, pairs[k]);
    }
}

/* ---- reading ----
 * One wrong entry would pass aborted records off as committed, so every entry is checked whenever it is used.
 * The segment's checksum covers the whole file. The first read therefore checks it all, and keeps a summary
 * and a checksum of each full block. Later ones read only the blocks that concern them. */
struct txn_block {
    int64_t first_offset_min, last_offset, stable_offset_max;
    uint32_t crc; /* of its entries and all before them */
};

/* Calls cb for the entries from a block's first up to n - 1. Returns ERR_FORMAT unless they end in `crc`. */
static int each_checked(struct log_seg *s, int fd, int32_t block, int32_t n, uint32_t crc, each_cb *cb,
                        void *arg)
{
    uint32_t found = block ? s->txn_blocks[block - 1].crc : 0;
    int rc = each(s, fd, (int64_t)block * BLOCK_ENTRIES, n, &found, cb, arg);
    return rc == 0 && found != crc ? ERR_FORMAT : rc;
}

struct summary {
    struct txn_block *blocks;
    int32_t entries_n;
};
static int summary_add(void *arg, const struct aborted_txn *t, uint32_t crc)
{
    struct summary *x = arg;
    struct txn_block *b = &x->blocks[x->entries_n / BLOCK_ENTRIES];
    if (x->entries_n++ % BLOCK_ENTRIES == 0) *b = (struct txn_block){.first_offset_min = INT64_MAX};
    *b = (struct txn_block){min_i64(b->first_offset_min, t->first_offset), t->last_offset,
                            max_i64(b->stable_offset_max, t->stable_offset), crc};
    return 0;
}

/* Adds the blocks that have become full. */
static int blocks_update(struct log_seg *s, int fd)
{
    int32_t n = s->txn_n / BLOCK_ENTRIES;
    ASSERT(s->txn_blocks_n <= n);
    if (s->txn_blocks_n == n) return 0;
    s->txn_blocks = xrealloc(s->txn_blocks, (size_t)(n + 1) * sizeof *s->txn_blocks);
    struct summary x = {s->txn_blocks, s->txn_blocks_n * BLOCK_ENTRIES};
    int rc = each_checked(s, fd, s->txn_blocks_n, s->txn_n, s->txn_crc, summary_add, &x);
    if (rc == 0) s->txn_blocks_n = n;
    return rc;
}

/* Returns the first block with a marker at or above the offset, or the number of blocks. */
static int32_t block_find(const struct log_seg *s, int64_t offset)
{
    int32_t lo = 0, hi = s->txn_blocks_n;
    while (lo < hi) {
        int32_t mid = lo + (hi - lo) / 2;
        if (s->txn_blocks[mid].last_offset < offset) lo = mid + 1;
        else hi = mid;
    }
    return lo;
}

struct collect {
    int64_t from, to;
    struct aborted_txns *out;
    bool complete;
};
static int collect_entry(void *arg, const struct aborted_txn *t, uint32_t crc)
{
    struct collect *x = arg;
    (void)crc;
    if (!x->complete && t->last_offset >= x->from && t->first_offset < x->to) aborted_txns_push(x->out, t);
    /* Every transaction that began below this was over by then. */
    x->complete |= t->stable_offset >= x->to;
    return 0;
}

static int collect_blocks(struct log_seg *s, int fd, struct collect *x)
{
    int rc = blocks_update(s, fd);
    for (int32_t i = block_find(s, x->from); rc == 0 && !x->complete && i < s->txn_blocks_n; i++) {
        const struct txn_block *b = &s->txn_blocks[i];
        if (b->first_offset_min >= x->to) x->complete = b->stable_offset_max >= x->to;
        else rc = each_checked(s, fd, i, (i + 1) * BLOCK_ENTRIES, b->crc, collect_entry, x);
    }
    if (rc || x->complete) return rc;
    return each_checked(s, fd, s->txn_blocks_n, s->txn_n, s->txn_crc, collect_entry, x);
}

static int collect_file(struct log_seg *s, struct collect *x)
{
    int fd = open_file(s, OS_READ);
    int rc = fd < 0 ? fd : collect_blocks(s, fd, x);
    if (fd >= 0) os_close(s->os, fd);
    if (rc != ERR_FORMAT && rc != ERR_NOENT) return rc;
    s->log->damage = (struct log_damage){s->base_offset, 0, s->base_offset, TXN_INDEX_DAMAGE};
    return ERR_CORRUPT_MESSAGE;
}

int log_aborted(struct log *l, int64_t from, int64_t to, struct aborted_txns *out)
{
    struct collect x = {.from = from, .to = to, .out = out};
    int rc = 0;
    for (int i = 0; rc == 0 && !x.complete && i < l->segs_n; i++) {
        struct log_seg *s = l->segs[i];
        if (i + 1 < l->segs_n && l->segs[i + 1]->base_offset <= from) continue;
        if (s->txn_n) rc = collect_file(s, &x);
        for (int k = 0; s->tail && !x.complete && k < s->tail->aborts_n; k++)
            (void)!collect_entry(&x, &s->tail->aborts[k], 0);
    }
    return rc;
}
