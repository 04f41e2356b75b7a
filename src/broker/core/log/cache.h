/* The small writes that a shard has made last, kept in memory. Consumers, followers and the journal read them
 * back within milliseconds, and a system call costs more than copying them. */
#ifndef MOLDAU_LOG_CACHE_H
#define MOLDAU_LOG_CACHE_H

#include "os/os.h"

#define LOG_CACHE_WRITE_BYTES_MAX ((int64_t)20 << 10) /* more than a full batch of Java's */

/* Starts zeroed, which disables it. */
struct log_cache {
    size_t bytes;     /* a power of two, and at least twice the largest write; set by the owner */
    uint8_t *ring;    /* NULL while it is empty */
    uint64_t head;    /* the place of the next write. Places count bytes, and are never reused */
    uint64_t oldest;  /* earlier places are gone */
    uint64_t trimmed; /* head at the last log_cache_trim */
    bool written;     /* since the last log_cache_trim */
};

/* One file's writes in a cache. Starts zeroed, and must be zeroed when bytes that were added change or go. */
struct log_cached {
    uint64_t newest; /* a place; 0: none */
    int credit;      /* so many more writes are kept, unless a read renews it */
};

/* To be called after these bytes were appended to the file at pos. Keeps them if the file is being read. */
void log_cache_add(struct log_cache *c, struct log_cached *file, const struct iovec *iov, int iov_n,
                   int64_t pos, int64_t bytes);
/* Copies bytes of the file. Returns false if not all of them are here; `to` may then be partly written. */
bool log_cache_read(const struct log_cache *c, struct log_cached *file, void *to, int64_t pos,
                    int64_t bytes) MUST_USE;
/* Forgets what was added before the last call, so that a damaged file does not stay hidden. Frees the memory
 * if nothing was added since. Returns true if it holds none. */
bool log_cache_trim(struct log_cache *c);
void log_cache_fini(struct log_cache *c);

#endif
