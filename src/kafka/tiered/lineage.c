#include "tiered/lineage.h"
#include "base/err.h"
#include "base/text.h"

#include <stdlib.h>

/* The text has a line with the version 0, one with the number of epochs, and "EPOCH OFFSET" for each. */
int tiered_history_read(struct slice text, const struct tiered_event *segment, struct arena *a,
                        struct tiered_history *out)
{
    int64_t n, epoch, offset;
    if (!slice_eq_cstr(text_take_until(&text, '\n'), "0") || !text_i64(text_take_until(&text, '\n'), &n) ||
        n < 1 || (uint64_t)n > text.n)
        return ERR_FORMAT;
    struct tiered_epoch *v = arena_zalloc(a, (size_t)n, sizeof *v);
    for (int64_t i = 0; i < n; i++) {
        if (!text_i64(text_take_until(&text, ' '), &epoch) ||
            !text_i64(text_take_until(&text, '\n'), &offset) ||
            epoch < (i ? v[i - 1].epoch + 1ll : INT32_MIN) || epoch > INT32_MAX ||
            offset < (i ? v[i - 1].start_offset : 0))
            return ERR_FORMAT;
        v[i] = (struct tiered_epoch){(int32_t)epoch, offset};
    }
    *out = (struct tiered_history){v, (size_t)n, segment->end_offset + 1};
    return 0;
}

bool tiered_is_newer(const struct tiered_event *a, const struct tiered_event *b)
{
    int32_t of_a = a->epochs[a->epochs_n - 1].epoch, of_b = b->epochs[b->epochs_n - 1].epoch;
    return of_a != of_b ? of_a > of_b : a->end_offset > b->end_offset;
}

static int epoch_order(const void *a, const void *b)
{
    int32_t x = ((const struct tiered_epoch *)a)->epoch, y = ((const struct tiered_epoch *)b)->epoch;
    return (x > y) - (x < y);
}

/* Narrows a piece to the offsets at which its segment agrees with the history. Logs that diverge never meet
 * again. */
static void piece_narrow(const struct tiered_history *h, struct tiered_piece *p)
{
    const struct tiered_event *s = p->segment;
    p->start = p->end = max_i64(s->start_offset, h->v[0].start_offset);
    for (int32_t i = 0; i < s->epochs_n; i++) {
        int64_t end =
            min_i64(i + 1 < s->epochs_n ? s->epochs[i + 1].start_offset : INT64_MAX, s->end_offset + 1);
        if (end <= p->end) continue;
        const struct tiered_epoch *same = bsearch(&s->epochs[i], h->v, h->n, sizeof *h->v, epoch_order);
        if (!same || same->start_offset > max_i64(p->end, s->epochs[i].start_offset)) return;
        int64_t agreed = min_i64(same + 1 < h->v + h->n ? same[1].start_offset : INT64_MAX, h->end);
        p->end = max_i64(p->end, min_i64(end, agreed));
        if (agreed < end) return;
    }
}

int64_t tiered_diverges_at(const struct tiered_history *h, const struct tiered_event *segment)
{
    struct tiered_piece p = {.segment = segment};
    piece_narrow(h, &p);
    return p.end <= segment->end_offset ? p.end : -1;
}

/* By start, and the longest first. */
static int piece_order(const void *a, const void *b)
{
    const struct tiered_piece *x = a, *y = b;
    if (x->start != y->start) return x->start < y->start ? -1 : 1;
    return (x->end < y->end) - (x->end > y->end);
}

size_t tiered_pieces_choose(const struct tiered_history *h, struct tiered_piece *v, size_t n)
{
    size_t chosen = 0;
    for (size_t i = 0; i < n; i++) piece_narrow(h, &v[i]);
    if (n) qsort(v, n, sizeof *v, piece_order);
    for (size_t i = 0; i < n; i++) {
        struct tiered_piece p = v[i];
        if (chosen) p.start = max_i64(p.start, v[chosen - 1].end);
        if (p.start < p.end) v[chosen++] = p;
    }
    return chosen;
}
