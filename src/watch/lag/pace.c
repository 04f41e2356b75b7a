#include "lag/pace.h"

#include <stdlib.h>

static uint32_t *steps_of(const struct pace *p, int32_t partition)
{
    return p->steps + (size_t)partition * PACE_ROWS;
}
static int64_t end_at(const struct pace *p, int32_t partition, int row)
{
    return p->base[partition] + steps_of(p, partition)[row];
}

void pace_fini(struct pace *p)
{
    free(p->base);
    free(p->steps);
    *p = (struct pace){0};
}

static void pace_grow(struct pace *p, int32_t n)
{
    p->base = xrealloc(p->base, (size_t)n * sizeof *p->base);
    p->steps = xrealloc(p->steps, (size_t)n * PACE_ROWS * sizeof *p->steps);
    for (int32_t i = p->partitions_n; i < n; i++) p->base[i] = -1;
    p->partitions_n = n;
}

/* The row whose absence is felt least: beside which the gap would be smallest for its age. */
static int least_missed(const struct pace *p, int64_t now_ms)
{
    int least = 1;
    double least_gap = 1e300;
    for (int i = 1; i + 1 < p->rows_n; i++) {
        double gap =
            (double)(p->times_ms[i + 1] - p->times_ms[i - 1]) / (double)(now_ms - p->times_ms[i] + 1);
        if (gap >= least_gap) continue;
        least = i;
        least_gap = gap;
    }
    return least;
}
static void pace_forget_row(struct pace *p, int row)
{
    size_t left = (size_t)(--p->rows_n - row);
    memmove(p->times_ms + row, p->times_ms + row + 1, left * sizeof *p->times_ms);
    for (int32_t i = 0; i < p->partitions_n; i++)
        memmove(steps_of(p, i) + row, steps_of(p, i) + row + 1, left * sizeof *p->steps);
}

/* The partition's newest row. */
static void pace_set(struct pace *p, int32_t partition, int64_t end)
{
    uint32_t *steps = steps_of(p, partition);
    int newest = p->rows_n - 1;
    if (end < 0) end = newest && p->base[partition] >= 0 ? end_at(p, partition, newest - 1) : -1;
    if (end < 0) return;
    if (p->base[partition] < 0 || end < p->base[partition]) {
        p->base[partition] = end;
        memset(steps, 0, PACE_ROWS * sizeof *steps);
    }
    if (end - p->base[partition] > UINT32_MAX) { /* the oldest rows know less from here on */
        int64_t up = end - p->base[partition] - UINT32_MAX / 2;
        for (int i = 0; i < newest; i++) steps[i] = steps[i] > up ? (uint32_t)(steps[i] - up) : 0;
        p->base[partition] += up;
    }
    steps[newest] = (uint32_t)(end - p->base[partition]);
    for (int i = 0; i < newest; i++)
        if (steps[i] > steps[newest]) steps[i] = steps[newest];
}

void pace_take(struct pace *p, int64_t now_ms, const int64_t *ends, int32_t n)
{
    if (n > p->partitions_n) pace_grow(p, n);
    /* The clock was set back: how long ago things were stays what it is, but for the time since. */
    int64_t ahead = p->rows_n ? p->times_ms[p->rows_n - 1] - now_ms + 1 : 0;
    for (int i = 0; ahead > 0 && i < p->rows_n; i++) p->times_ms[i] -= ahead;
    if (p->rows_n == PACE_ROWS) pace_forget_row(p, least_missed(p, now_ms));
    p->times_ms[p->rows_n++] = now_ms;
    for (int32_t i = 0; i < p->partitions_n; i++) pace_set(p, i, i < n ? ends[i] : -1);
}

int64_t pace_time(const struct pace *p, int32_t partition, int64_t offset, int64_t end, int64_t now_ms,
                  bool *before)
{
    *before = false;
    if (offset >= end || partition < 0 || partition >= p->partitions_n || !p->rows_n ||
        p->base[partition] < 0)
        return -1;
    int row = 0;
    while (row < p->rows_n && end_at(p, partition, row) <= offset) row++;
    if (row == 0) {
        *before = true;
        return min_i64(p->times_ms[0], now_ms);
    }
    /* It is one of `new` records of this stretch, which came one after the other. */
    int64_t from = end_at(p, partition, row - 1), from_ms = p->times_ms[row - 1];
    int64_t to = row < p->rows_n ? end_at(p, partition, row) : end;
    int64_t to_ms = row < p->rows_n ? p->times_ms[row] : max_i64(now_ms, from_ms);
    double part = ((double)(offset - from) + 0.5) / (double)(to - from);
    return min_i64(from_ms + (int64_t)(part * (double)(to_ms - from_ms)), now_ms);
}

bool pace_begin(const struct pace *p, int32_t partition, int64_t *offset, int64_t *time_ms)
{
    if (partition < 0 || partition >= p->partitions_n || !p->rows_n || p->base[partition] < 0) return false;
    *offset = end_at(p, partition, 0);
    *time_ms = p->times_ms[0];
    return true;
}

double pace_rate(const struct pace *p, int32_t partition, int64_t span_ms)
{
    int newest = p->rows_n - 1, from = newest;
    if (newest < 1 || partition < 0 || partition >= p->partitions_n || p->base[partition] < 0) return -1;
    while (from && p->times_ms[newest] - p->times_ms[from] < span_ms) from--;
    return (double)(end_at(p, partition, newest) - end_at(p, partition, from)) * 1000 /
           (double)(p->times_ms[newest] - p->times_ms[from]);
}

size_t pace_bytes(const struct pace *p)
{
    return (size_t)p->partitions_n * (sizeof *p->base + PACE_ROWS * sizeof *p->steps);
}

void pace_check(const struct pace *p)
{
    for (int i = 1; i < p->rows_n; i++) ASSERT(p->times_ms[i - 1] < p->times_ms[i]);
    for (int32_t k = 0; k < p->partitions_n; k++)
        for (int i = 1; p->base[k] >= 0 && i < p->rows_n; i++)
            ASSERT(steps_of(p, k)[i - 1] <= steps_of(p, k)[i]);
}
