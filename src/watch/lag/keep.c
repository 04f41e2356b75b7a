/* Numbers are written in sevens of bits, lowest first, signed ones folded (0, -1, 1, -2, …).
 *
 *   windows: 1, partitions; of each: commits; of each: offset, order and time less the one before it, seconds
 * from its time to when it was heard, lag + 1 (0: unknown) pace:    2, moments, their times less the one
 * before; partitions; of each: base, then each moment's steps less the one before
 */
#include "lag/keep.h"

#include <stdlib.h>

enum { WINDOWS = 1, PACE };

static void put(struct strbuf *b, uint64_t x)
{
    for (; x > 0x7F; x >>= 7) strbuf_add_char(b, (char)(x | 0x80));
    strbuf_add_char(b, (char)x);
}
static void put_signed(struct strbuf *b, int64_t x)
{
    put(b, (uint64_t)x << 1 ^ (uint64_t)(x >> 63));
}

struct in { /* sticky: behind the end, and behind nonsense, all is 0 */
    const uint8_t *at, *end;
    bool bad;
};
static uint64_t get(struct in *in)
{
    uint64_t x = 0;
    for (int shift = 0; shift < 64; shift += 7) {
        if (in->at == in->end) break;
        x |= (uint64_t)(*in->at & 0x7F) << shift;
        if (!(*in->at++ & 0x80)) return x;
    }
    in->bad = true;
    in->at = in->end;
    return 0;
}
static int64_t get_signed(struct in *in)
{
    uint64_t x = get(in);
    return (int64_t)(x >> 1 ^ -(x & 1));
}
/* A count of things of which each takes so many bytes at least. */
static int get_count(struct in *in, size_t bytes)
{
    uint64_t n = get(in);
    if (n > INT32_MAX || n * bytes > (uint64_t)(in->end - in->at)) in->bad = true;
    return in->bad ? 0 : (int)n;
}
static int64_t plus(int64_t a, int64_t b)
{
    return (int64_t)((uint64_t)a + (uint64_t)b);
}

void keep_windows(const struct lag_group_topic *t, struct strbuf *out)
{
    put(out, WINDOWS);
    put(out, (uint64_t)t->partitions_n);
    for (int32_t i = 0; i < t->partitions_n; i++) {
        const struct lag_partition *p = &t->partitions[i];
        int64_t offset = 0, order = 0, time_ms = 0;
        put(out, (uint64_t)p->commits_n);
        for (int k = 0; k < p->commits_n; k++) {
            const struct lag_commit *c = &p->commits[k];
            put_signed(out, plus(c->offset, -offset));
            put_signed(out, plus(c->order, -order));
            put_signed(out, plus(c->time_ms, -time_ms));
            put_signed(out, (int64_t)c->observed_s - c->time_ms / 1000);
            put(out, c->lag + 1);
            offset = c->offset;
            order = c->order;
            time_ms = c->time_ms;
        }
    }
}
bool keep_windows_back(struct lag_store *s, int cluster, struct slice group, struct slice topic,
                       struct slice bytes)
{
    struct in in = {bytes.p, bytes.p + bytes.n, false};
    if (get(&in) != WINDOWS) return false;
    int places = s->config.intervals, partitions_n = get_count(&in, 1);
    struct lag_commit *window = xmalloc((size_t)places * sizeof *window);
    for (int i = 0; i < partitions_n && !in.bad; i++) {
        struct lag_commit c = {0};
        int n = get_count(&in, 5), kept = 0;
        for (int k = 0; k < n; k++) {
            int64_t order = c.order;
            c.offset = plus(c.offset, get_signed(&in));
            c.order = plus(c.order, get_signed(&in));
            c.time_ms = plus(c.time_ms, get_signed(&in));
            c.observed_s = (uint32_t)plus(c.time_ms / 1000, get_signed(&in));
            c.lag = get(&in) - 1;
            in.bad |= k && c.order <= order;
            if (n - k <= places) window[kept++] = c; /* there may be fewer places than there were */
        }
        if (!in.bad) lag_store_restore(s, cluster, group, topic, i, window, kept);
    }
    free(window);
    return !in.bad && in.at == in.end;
}

void keep_pace(const struct lag_topic *t, struct strbuf *out)
{
    const struct pace *p = &t->pace;
    int64_t time_ms = 0;
    put(out, PACE);
    put(out, (uint64_t)p->rows_n);
    for (int i = 0; i < p->rows_n; i++) {
        put_signed(out, p->times_ms[i] - time_ms);
        time_ms = p->times_ms[i];
    }
    put(out, (uint64_t)p->partitions_n);
    for (int32_t k = 0; k < p->partitions_n; k++) {
        uint32_t steps = 0;
        put_signed(out, p->base[k]);
        for (int i = 0; i < p->rows_n; i++) {
            uint32_t x = p->base[k] < 0 ? 0 : p->steps[(size_t)k * PACE_ROWS + (size_t)i];
            put(out, x - steps);
            steps = x;
        }
    }
}
static bool pace_read(struct in *in, struct pace *p)
{
    int64_t time_ms = 0;
    if (get(in) != PACE) return false;
    int rows_n = get_count(in, 1);
    if (rows_n > PACE_ROWS) return false;
    for (int i = 0; i < rows_n; i++) {
        int64_t step = get_signed(in);
        if (i && (step <= 0 || step > INT64_MAX / 4)) return false;
        p->times_ms[i] = time_ms = plus(time_ms, step);
        if (time_ms < 0 || time_ms > INT64_MAX / 4) return false;
    }
    p->rows_n = rows_n;
    int n = get_count(in, (size_t)rows_n + 1);
    p->base = xcalloc((size_t)n + 1, sizeof *p->base);
    p->steps = xcalloc((size_t)n + 1, PACE_ROWS * sizeof *p->steps);
    p->partitions_n = n;
    for (int k = 0; k < n && !in->bad; k++) {
        uint64_t steps = 0;
        p->base[k] = get_signed(in);
        if (p->base[k] < -1 || p->base[k] > INT64_MAX / 2) return false;
        for (int i = 0; i < rows_n; i++) {
            uint64_t step = get(in);
            if (step > UINT32_MAX - steps) return false;
            steps += step;
            p->steps[(size_t)k * PACE_ROWS + (size_t)i] = (uint32_t)steps;
        }
    }
    return !in->bad && in->at == in->end;
}
bool keep_pace_back(struct lag_store *s, int cluster, struct slice topic, struct slice bytes, int64_t now_ms)
{
    struct in in = {bytes.p, bytes.p + bytes.n, false};
    struct lag_topic *t = (struct lag_topic *)lag_store_topic(s, cluster, topic);
    struct pace p = {0};
    bool good = pace_read(&in, &p);
    if (!good || !t || p.partitions_n > t->partitions_n || !p.rows_n) {
        pace_fini(&p);
        return good;
    }
    int64_t *newest = xmalloc((size_t)t->partitions_n * sizeof *newest + 1);
    for (int32_t i = 0; i < t->partitions_n; i++) {
        struct lag_log_ends ends = lag_topic_ends(s, t, i);
        newest[i] = ends.n ? ends.v[ends.n - 1] : -1;
    }
    pace_take(&p, now_ms, newest, t->partitions_n);
    free(newest);
    pace_fini(&t->pace);
    t->pace = p;
    return true;
}
