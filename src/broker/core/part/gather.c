#include "part/gather.h"

#define DISTRUST_MAX 2047
#define DISTRUST_PER_SKIP 4
#define COST_MAX 8
#define MEAN_OF_SYNCS 8
#define LENIENT_WAITS 64

void gather_sync_began(struct gather *g, int64_t now_ns, int64_t waiters_n)
{
    g->until_ns = 0;
    g->began_ns = now_ns;
    g->served_n = waiters_n;
}

void gather_sync_ended(struct gather *g, int64_t now_ns)
{
    /* Only such syncs count. A light load would use up the skips, and each of its backlogs would wait. */
    bool followed_closely = g->began_ns - g->ended_ns < g->usual_ns;
    int64_t took_ns = min_i64(now_ns - g->began_ns, GATHER_NS_MAX);
    g->usual_ns += (took_ns - g->usual_ns) / (g->usual_ns ? MEAN_OF_SYNCS : 1);
    g->missing_n = g->served_n;
    g->delayed = false;
    g->ended_ns = now_ns;
    if (g->skipped_n) g->skipped_n -= followed_closely;
    else if (g->served_n) g->until_ns = now_ns + g->usual_ns;
}

void gather_count(struct gather *g, int64_t now_ns, int64_t new_waiters_n)
{
    if (now_ns < g->until_ns) g->missing_n -= new_waiters_n;
}

bool gather_holds(struct gather *g, int64_t now_ns)
{
    if (!g->until_ns) return false;
    bool has_most = g->missing_n * 4 <= g->served_n;
    bool has_enough = g->lenient_n ? has_most : g->missing_n <= 0;
    if (!has_enough && now_ns < g->until_ns) return g->delayed = true;

    g->until_ns = 0;
    if (!g->delayed) return false;
    if (has_enough) {
        g->distrust = g->distrust * 15 / 16;
        g->lenient_n -= g->lenient_n > 0;
    } else {
        /* Timers have steps of a millisecond, so the wait may have cost several syncs of a fast disk. */
        int64_t cost = min_i64(max_i64((now_ns - g->ended_ns) / max_i64(g->usual_ns, 1), 1), COST_MAX);
        g->distrust = (int)min_i64((g->distrust + cost) * (1 + cost), DISTRUST_MAX);
        g->skipped_n = g->distrust / DISTRUST_PER_SKIP;
        g->lenient_n = has_most ? LENIENT_WAITS : 0; /* a few of the waiters may have been passers-by */
    }
    return false;
}

bool gather_is_planned(const struct gather *g)
{
    return !g->skipped_n;
}
