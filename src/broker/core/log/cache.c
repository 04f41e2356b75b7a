/* A ring of writes, in which each leads back to an earlier one of its file. New writes overwrite the oldest,
 * so nothing has to be evicted, and nothing in the ring points to a segment.
 *
 * Invariants
 * 1. The writes at places from `oldest` on are intact, and none wraps around the ring's end.
 * 2. Along a file's chain, places and positions fall. Writes that were not kept leave gaps. */
#include "log/cache.h"

#include <stdlib.h>

#define CREDIT 16
#define CHAIN_STEPS_MAX 32 /* a reader that is further behind is better served by the page cache */

struct cached_write {
    uint64_t previous;
    int64_t pos, bytes;
    uint8_t data[];
};

static struct cached_write *write_at(const struct log_cache *c, uint64_t place)
{
    return (void *)(c->ring + (place & (c->bytes - 1)));
}

static uint64_t cache_reserve(struct log_cache *c, size_t bytes)
{
    size_t left = c->bytes - (c->head & (c->bytes - 1));
    uint64_t place = c->ring && bytes <= left ? c->head : c->head + left;
    if (!c->ring) {
        c->ring = xmalloc(c->bytes);
        c->oldest = place;
    }
    c->head = place + (bytes + 7) / 8 * 8;
    if (c->head - c->oldest > c->bytes) c->oldest = c->head - c->bytes;
    c->written = true;
    return place;
}

void log_cache_add(struct log_cache *c, struct log_cached *file, const struct iovec *iov, int iov_n,
                   int64_t pos, int64_t bytes)
{
    if (!c->bytes || !file->credit || bytes > LOG_CACHE_WRITE_BYTES_MAX) return;
    uint64_t place = cache_reserve(c, sizeof(struct cached_write) + (size_t)bytes);
    struct cached_write *w = write_at(c, place);
    *w = (struct cached_write){.previous = file->newest, .pos = pos};
    for (int i = 0; i < iov_n; i++) {
        memcpy(w->data + w->bytes, iov[i].iov_base, iov[i].iov_len);
        w->bytes += (int64_t)iov[i].iov_len;
    }
    if (w->bytes != bytes) return; /* os_pwritev has shortened iov to resume a partial write */
    file->newest = place;
    file->credit--;
}

bool log_cache_read(const struct log_cache *c, struct log_cached *file, void *to, int64_t pos, int64_t bytes)
{
    uint64_t place = file->newest;
    int64_t end = pos + bytes; /* of what is still missing */
    file->credit = CREDIT;
    for (int i = 0; i < CHAIN_STEPS_MAX && end > pos && c->ring && place >= c->oldest; i++) {
        const struct cached_write *w = write_at(c, place);
        if (w->pos + w->bytes < end) return false;
        place = w->previous;
        if (w->pos >= end) continue;
        int64_t from = max_i64(pos, w->pos);
        memcpy((uint8_t *)to + (from - pos), w->data + (from - w->pos), (size_t)(end - from));
        end = from;
    }
    return end == pos;
}

bool log_cache_trim(struct log_cache *c)
{
    if (!c->written) log_cache_fini(c);
    c->written = false;
    if (c->oldest < c->trimmed) c->oldest = c->trimmed;
    c->trimmed = c->head;
    return !c->ring;
}

void log_cache_fini(struct log_cache *c)
{
    free(c->ring);
    c->ring = NULL;
}
