#include "share/share.h"

#include <stdlib.h>

struct batches {
    struct share_batch *v;
    int32_t n;
};

static int batch_rank(const struct share_batch *b)
{
    return (b->delivery_state >= SHARE_ACKNOWLEDGED) << 20 | b->delivery_count << 3 | b->delivery_state;
}

static void batches_add(struct batches *to, struct share_batch b)
{
    struct share_batch *last = to->n ? &to->v[to->n - 1] : NULL;
    if (last && last->last_offset + 1 == b.first_offset && batch_rank(last) == batch_rank(&b))
        last->last_offset = b.last_offset;
    else to->v[to->n++] = b;
}

/* Merges two sorted lists from offset `at` on. Where they overlap, the more advanced state wins. */
static struct batches batches_overlay(struct batches a, struct batches b, int64_t at)
{
    struct batches out = {xcalloc(2 * (size_t)(a.n + b.n) + 1, sizeof *out.v), 0};
    for (;;) {
        while (a.n && a.v->last_offset < at) a.v++, a.n--;
        while (b.n && b.v->last_offset < at) b.v++, b.n--;
        if (!a.n && !b.n) return out;
        const struct share_batch *heads[] = {a.n ? a.v : NULL, b.n ? b.v : NULL}, *best = NULL;
        int64_t end = INT64_MAX;
        for (size_t i = 0; i < NELEMS(heads); i++) {
            const struct share_batch *h = heads[i];
            if (!h) continue;
            bool covers = h->first_offset <= at;
            end = min_i64(end, covers ? h->last_offset + 1 : h->first_offset);
            if (covers && (!best || batch_rank(h) > batch_rank(best))) best = h;
        }
        if (best)
            batches_add(&out, (struct share_batch){at, end - 1, best->delivery_state, best->delivery_count});
        at = end;
    }
}

static struct batches batches_sorted(struct batches in)
{
    int32_t i = 1, half = in.n / 2;
    while (i < in.n && in.v[i - 1].last_offset < in.v[i].first_offset) i++;
    if (i >= in.n) return batches_overlay(in, (struct batches){0}, 0);
    struct batches a = batches_sorted((struct batches){in.v, half});
    struct batches b = batches_sorted((struct batches){in.v + half, in.n - half});
    struct batches out = batches_overlay(a, b, 0);
    free(a.v);
    free(b.v);
    return out;
}

static bool batch_is_valid(const struct share_batch *b)
{
    return b->first_offset >= 0 && b->first_offset <= b->last_offset && b->last_offset < INT64_MAX &&
           b->delivery_count >= 0 && b->delivery_state >= 0 && b->delivery_state <= SHARE_ARCHIVED;
}

int share_merge(struct share_progress *p, const struct share_progress *more)
{
    if (more->state_batches_n > SHARE_BATCHES_MAX) return ERR_INVALID_REQUEST;
    for (int32_t i = 0; i < more->state_batches_n; i++)
        if (!batch_is_valid(&more->state_batches[i])) return ERR_INVALID_REQUEST;
    int64_t start = max_i64(p->start_offset, more->start_offset);
    struct batches added = batches_sorted((struct batches){more->state_batches, more->state_batches_n});
    struct batches all =
        batches_overlay((struct batches){p->state_batches, p->state_batches_n}, added, start);
    free(added.v);
    if (all.n > SHARE_BATCHES_MAX) {
        free(all.v);
        return ERR_INVALID_REQUEST;
    }
    int64_t complete = 0;
    for (int32_t i = 0; i < all.n; i++)
        if (share_is_complete(all.v[i].delivery_state))
            complete += all.v[i].last_offset - all.v[i].first_offset + 1;
    free(p->state_batches);
    p->state_batches = all.v;
    p->state_batches_n = all.n;
    p->start_offset = start;
    p->delivery_complete_count = start < 0 ? -1 : (int32_t)min_i64(complete, INT32_MAX);
    return 0;
}

bool share_cut(struct share_progress *p, int64_t offset)
{
    bool any = p->start_offset > offset;
    int32_t kept = 0;
    p->start_offset = min_i64(p->start_offset, offset);
    for (int32_t i = 0; i < p->state_batches_n; i++) {
        struct share_batch b = p->state_batches[i];
        any |= b.last_offset >= offset;
        b.last_offset = min_i64(b.last_offset, offset - 1);
        if (b.first_offset < offset) p->state_batches[kept++] = b;
    }
    p->state_batches_n = kept;
    return any;
}
