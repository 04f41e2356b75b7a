#include "quota/rate.h"

#include <stdlib.h>

/* Java's Math.round, between 0 and what an answer can say. */
static int64_t rounded(double ms)
{
    if (!(ms > 0)) return 0;
    return ms < INT32_MAX ? (int64_t)(ms + 0.5) : INT32_MAX;
}

/* ---- rate ---- */
void quota_rate_fini(struct quota_rate *r)
{
    free(r->v);
    *r = (struct quota_rate){0};
}
static struct quota_sample *sample_begin(struct quota_rate *r, int at, int64_t now_ms)
{
    if (at >= r->n) {
        r->v = xrealloc(r->v, (size_t)(at + 1) * sizeof *r->v);
        r->n = at + 1;
    }
    r->at = at;
    r->v[at] = (struct quota_sample){now_ms, now_ms, 0};
    return &r->v[at];
}
/* A sample counts as long as something in it is young enough, even if it began before. */
static void drop_old(struct quota_rate *r, const struct quota_window *w, int64_t now_ms)
{
    for (int i = 0; i < r->n; i++)
        if (now_ms - r->v[i].last_ms >= w->samples * w->ms)
            r->v[i] = (struct quota_sample){now_ms, now_ms, 0};
    if (!r->n) sample_begin(r, 0, now_ms);
}
void quota_rate_add(struct quota_rate *r, const struct quota_window *w, double value, int64_t now_ms)
{
    struct quota_sample *s = r->n ? &r->v[r->at] : sample_begin(r, 0, now_ms);
    if (now_ms - s->start_ms >= w->ms) s = sample_begin(r, (r->at + 1) % (w->samples + 1), now_ms);
    s->value += value;
    s->last_ms = now_ms;
}
double quota_rate_sum(struct quota_rate *r, const struct quota_window *w, int64_t now_ms)
{
    double sum = 0;
    drop_old(r, w, now_ms);
    for (int i = 0; i < r->n; i++) sum += r->v[i].value;
    return sum;
}
static int64_t measured_ms(struct quota_rate *r, const struct quota_window *w, int64_t now_ms)
{
    drop_old(r, w, now_ms);
    int64_t oldest = r->v[0].start_ms;
    for (int i = 1; i < r->n; i++) oldest = min_i64(oldest, r->v[i].start_ms);
    int64_t past = now_ms - oldest, whole = past / w->ms;
    if (whole < w->samples - 1) past += (w->samples - 1 - whole) * w->ms;
    return max_i64(past, w->ms);
}
double quota_rate_get(struct quota_rate *r, const struct quota_window *w, int64_t now_ms)
{
    return quota_rate_sum(r, w, now_ms) / ((double)measured_ms(r, w, now_ms) / 1000);
}
int64_t quota_rate_wait_ms(struct quota_rate *r, const struct quota_window *w, double limit, int64_t now_ms)
{
    double rate = quota_rate_get(r, w, now_ms);
    return rate > limit ? rounded((rate - limit) / limit * (double)measured_ms(r, w, now_ms)) : 0;
}

/* ---- bucket ---- */
double quota_bucket_get(struct quota_bucket *b, const struct quota_window *w, double limit, int64_t now_ms)
{
    double most = (double)(w->samples * w->ms) / 1000 * limit;
    double now = b->used ? b->tokens + limit * (double)(now_ms - b->at_ms) / 1000 : most;
    *b = (struct quota_bucket){now < most ? now : most, now_ms, true};
    return b->tokens;
}
void quota_bucket_take(struct quota_bucket *b, const struct quota_window *w, double limit, double n,
                       int64_t now_ms)
{
    (void)quota_bucket_get(b, w, limit, now_ms);
    b->tokens -= n;
}
int64_t quota_bucket_wait_ms(struct quota_bucket *b, const struct quota_window *w, double limit,
                             int64_t now_ms)
{
    return rounded(-quota_bucket_get(b, w, limit, now_ms) / limit * 1000);
}
