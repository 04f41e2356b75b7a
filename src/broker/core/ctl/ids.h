/* Lists of broker ids as partitions have them: short, borrowed, never changed in place. */
#ifndef MOLDAU_CTL_IDS_H
#define MOLDAU_CTL_IDS_H

#include "base/arena.h"

#include <stdlib.h>

struct ids {
    const int32_t *v;
    int32_t n;
};
static inline struct ids ids_of(const int32_t *v, int32_t n)
{
    return (struct ids){v, n};
}
static inline bool ids_have(struct ids s, int32_t id)
{
    for (int32_t i = 0; i < s.n; i++)
        if (s.v[i] == id) return true;
    return false;
}
static inline bool ids_same(struct ids a, struct ids b)
{
    return a.n == b.n && (a.n == 0 || memcmp(a.v, b.v, (size_t)a.n * sizeof *a.v) == 0);
}
/* Whether all has everything that some has. */
static inline bool ids_cover(struct ids all, struct ids some)
{
    for (int32_t i = 0; i < some.n; i++)
        if (!ids_have(all, some.v[i])) return false;
    return true;
}
/* New lists lie in a, and their v is never NULL. */
static inline struct ids ids_minus(struct arena *a, struct ids s, struct ids drop)
{
    int32_t *v = arena_alloc(a, (size_t)(s.n + 1) * sizeof *v), n = 0;
    for (int32_t i = 0; i < s.n; i++)
        if (!ids_have(drop, s.v[i])) v[n++] = s.v[i];
    return ids_of(v, n);
}
static inline struct ids ids_plus(struct arena *a, struct ids s, struct ids more)
{
    int32_t *v = arena_alloc(a, (size_t)(s.n + more.n + 1) * sizeof *v);
    if (s.n) memcpy(v, s.v, (size_t)s.n * sizeof *v);
    if (more.n) memcpy(v + s.n, more.v, (size_t)more.n * sizeof *v);
    return ids_of(v, s.n + more.n);
}
static inline struct ids ids_one(struct arena *a, int32_t id)
{
    return ids_plus(a, ids_of(&id, 1), ids_of(NULL, 0));
}
static inline int ids_cmp(const void *a, const void *b)
{
    const int32_t *x = a, *y = b;
    return (*x > *y) - (*x < *y);
}
static inline struct ids ids_sorted(struct arena *a, struct ids s)
{
    int32_t *v = arena_alloc(a, (size_t)(s.n + 1) * sizeof *v);
    if (s.n) memcpy(v, s.v, (size_t)s.n * sizeof *v);
    if (s.n) qsort(v, (size_t)s.n, sizeof *v, ids_cmp);
    return ids_of(v, s.n);
}

#endif
