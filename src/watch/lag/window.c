#include "lag/window.h"

/* How many commits of the window are older; -1: one of them is this one. */
static int window_older(const struct lag_partition *p, int64_t order)
{
    int i = p->commits_n;
    while (i && p->commits[i - 1].order > order) i--;
    return i && p->commits[i - 1].order == order ? -1 : i;
}

static bool follows_too_soon(const struct lag_store_config *c, const struct lag_commit *before,
                             const struct lag_commit *commit)
{
    /* Burrow also merges commits whose times run backwards, whatever min-distance says. */
    return (c->burrow || c->min_distance_ms > 0) && commit->time_ms - before->time_ms < c->min_distance_ms;
}

/* The forerunner's time stays, or a group that always commits too soon would never fill its window. */
static void window_merge(const struct lag_store_config *c, struct lag_commit *into, struct lag_commit commit)
{
    if (!c->burrow && commit.lag == LAG_UNKNOWN && into->lag != LAG_UNKNOWN) {
        /* The log end of that moment still tells what lay behind. */
        uint64_t done = commit.offset > into->offset ? (uint64_t)commit.offset - (uint64_t)into->offset : 0;
        commit.lag = into->lag > done ? into->lag - done : 0;
    }
    commit.time_ms = into->time_ms;
    *into = commit;
}

bool lag_window_add(const struct lag_store_config *c, struct lag_partition *p,
                    const struct lag_commit *commit)
{
    bool full = p->commits_n == c->intervals;
    int at = window_older(p, commit->order);
    if (at < 0 || (full && at == 0)) return false;
    /* Burrow never joins a late commit with the oldest one of a full window: it drives that one out. */
    bool drives_out = c->burrow && full && at == 1 && at < p->commits_n;
    if (at > 0 && !drives_out && follows_too_soon(c, &p->commits[at - 1], commit)) {
        window_merge(c, &p->commits[at - 1], *commit);
        return true;
    }
    if (full) {
        at--;
        memmove(p->commits, p->commits + 1, (size_t)at * sizeof *p->commits);
    } else {
        memmove(p->commits + at + 1, p->commits + at, (size_t)(p->commits_n - at) * sizeof *p->commits);
        p->commits_n++;
    }
    p->commits[at] = *commit;
    return true;
}

void lag_window_add_polled(const struct lag_store_config *c, struct lag_partition *p,
                           struct lag_commit commit)
{
    lag_window_reserve(c, p);
    struct lag_commit *last = p->commits_n ? &p->commits[p->commits_n - 1] : NULL;
    commit.order = last ? last->order + 1 : 0;
    if (last && p->polled_n && follows_too_soon(c, last, &commit)) {
        window_merge(c, last, commit);
        return;
    }
    if (p->commits_n == c->intervals)
        memmove(p->commits, p->commits + 1, (size_t)--p->commits_n * sizeof *p->commits);
    p->commits[p->commits_n++] = commit;
    if (p->polled_n < p->commits_n) p->polled_n++;
}

/* A commit that is read again is measured against today's log end, so the saved lag is the true one. */
static void window_restore_lag(struct lag_partition *p, const struct lag_commit *saved)
{
    for (struct lag_commit *x = p->commits; x < p->commits + p->commits_n - p->polled_n; x++)
        if (x->order == saved->order && x->offset == saved->offset && x->time_ms == saved->time_ms &&
            saved->lag != LAG_UNKNOWN)
            x->lag = saved->lag;
}

/* A group counts as stopped only after a silence longer than its window, so the window must not span the
 * monitor's downtime. The times are doubles because a commit may bear any time. */
static bool window_is_outdated(const struct lag_store_config *c, const struct lag_commit *saved, int n,
                               const struct lag_commit *next)
{
    double last_ms = (double)saved[n - 1].time_ms, gap_ms = (double)next->time_ms - last_ms;
    return gap_ms > last_ms - (double)saved[0].time_ms && gap_ms > (double)c->patience_ms;
}

/* Saved orders may be from another log, or from none, so a saved commit never becomes the newest. */
void lag_window_restore(const struct lag_store_config *c, struct lag_partition *p,
                        const struct lag_commit *saved, int n)
{
    if (p->polled_n < p->commits_n) {
        const struct lag_commit oldest = p->commits[0];
        for (int i = 0; i < n; i++) window_restore_lag(p, &saved[i]);
        bool stalled = saved[0].offset == oldest.offset && saved[0].lag > 0;
        if (!stalled && window_is_outdated(c, saved, n, &oldest)) return;
        for (int i = 0; i < n; i++)
            if (saved[i].order < oldest.order && saved[i].time_ms <= oldest.time_ms)
                (void)lag_window_add(c, p, &saved[i]);
        return;
    }
    const struct lag_commit newest = p->commits[p->commits_n - 1];
    if (saved[n - 1].offset != newest.offset && window_is_outdated(c, saved, n, &newest)) return;
    lag_window_drop_polled(p);
    for (int i = 0; i < n; i++) lag_window_add_polled(c, p, saved[i]);
    if (saved[n - 1].offset != newest.offset) lag_window_add_polled(c, p, newest);
}
