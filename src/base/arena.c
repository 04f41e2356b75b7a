#include "base/arena.h"
#include "base/poison.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#define ALIGN 16u
#define CHUNK_MIN 1008u /* with its header, it still comes from malloc's thread cache */
/* Under ASan, at least this many poisoned bytes follow each allocation. */
#define GAP (POISONING ? 16u : 0u)
/* Under ASan, a reset moves a chunk of up to this size, so that old pointers stay invalid when it is refilled. */
#define MOVED_BYTES_MAX (64u << 10)

struct arena_chunk {
    struct arena_chunk *next;
    size_t bytes;
};
_Static_assert(sizeof(struct arena_chunk) == 16, "chunk data must stay aligned");

/* Makes a late reader of the chunk fail in checked builds. */
static void chunk_retire(struct arena_chunk *c)
{
#if defined(MOLDAU_VERIFY) && !POISONING
    memset(c + 1, 0xdb, c->bytes);
#endif
    poison(c, sizeof *c, c->bytes);
}

void arena_init(struct arena *a)
{
    *a = (struct arena){0};
}

void arena_init_with(struct arena *a, void *mem, size_t n)
{
    if (POISONING) n = 0; /* the memory may be on the stack, which must not be poisoned */
    uintptr_t p = ((uintptr_t)mem + ALIGN - 1) & ~(uintptr_t)(ALIGN - 1);
    *a = (struct arena){.cur = (uint8_t *)p, .end = (uint8_t *)mem + n};
    if (a->cur > a->end) a->cur = a->end;
}

void arena_fini(struct arena *a)
{
    for (struct arena_chunk *c = a->head, *next; c; c = next) {
        next = c->next;
        chunk_retire(c);
        free(c);
    }
    *a = (struct arena){0};
}

void arena_reset(struct arena *a)
{
    struct arena_chunk *keep = a->head;
    for (struct arena_chunk *c = a->head; c; c = c->next)
        if (c->bytes > keep->bytes) keep = c;
    for (struct arena_chunk *c = a->head, *next; c; c = next) {
        next = c->next;
        if (c != keep) free(c);
    }
    *a = (struct arena){0};
    if (!keep) return;
    keep->next = NULL;
    if (POISONING && keep->bytes <= MOVED_BYTES_MAX) keep = xrealloc(keep, sizeof *keep + keep->bytes);
    chunk_retire(keep);
    *a = (struct arena){keep, (uint8_t *)(keep + 1), (uint8_t *)(keep + 1) + keep->bytes, keep->bytes};
}

void *arena_alloc(struct arena *a, size_t n)
{
    ASSERT(n < SIZE_MAX / 2);
    size_t step = (max_size(n, 1) + GAP + ALIGN - 1) & ~(size_t)(ALIGN - 1);
    if ((size_t)(a->end - a->cur) < step) {
        size_t want = max_size(step, min_size(max_size(CHUNK_MIN, a->total_bytes), 1u << 20));
        struct arena_chunk *c = xmalloc(sizeof *c + want);
        c->next = a->head;
        c->bytes = want;
        a->head = c;
        a->total_bytes += want;
        a->cur = (uint8_t *)(c + 1);
        a->end = a->cur + want;
        poison(c, sizeof *c, want);
    }
    void *p = a->cur;
    a->cur += step;
    unpoison(p, 0, n);
    return p;
}

void *arena_zalloc(struct arena *a, size_t n, size_t size)
{
    ASSERT(size == 0 || n <= SIZE_MAX / 4 / size);
    void *p = arena_alloc(a, n * size);
    memset(p, 0, n * size);
    return p;
}

void *arena_grown(struct arena *a, void *v, size_t n, size_t size)
{
    if (n & (n - 1)) return v;
    void *larger = arena_zalloc(a, max_size(2 * n, 1), size);
    return n ? memcpy(larger, v, n * size) : larger;
}

char *arena_strndup(struct arena *a, const void *s, size_t n)
{
    char *d = arena_alloc(a, n + 1);
    if (n) memcpy(d, s, n);
    d[n] = 0;
    return d;
}

struct slice arena_slice_dup(struct arena *a, struct slice s)
{
    if (!s.p) return s;
    return slice_of(arena_strndup(a, s.p, s.n), s.n);
}

char *arena_printf(struct arena *a, const char *fmt, ...)
{
    va_list ap, ap2;
    va_start(ap, fmt);
    va_copy(ap2, ap);
    char small[256];
    int n = vsnprintf(small, sizeof small, fmt, ap);
    va_end(ap);
    ASSERT(n >= 0);
    char *s = arena_alloc(a, (size_t)n + 1);
    if ((size_t)n < sizeof small) memcpy(s, small, (size_t)n + 1);
    else vsnprintf(s, (size_t)n + 1, fmt, ap2);
    va_end(ap2);
    return s;
}
