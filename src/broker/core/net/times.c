#include "net/net.h"

/* Four steps for each power of two: 1, 1.25, 1.5, 1.75, 2, 2.5, … microseconds. */
static int step_of(int64_t us)
{
    if (us < 1) return 0;
    int log = 63 - __builtin_clzll((unsigned long long)us);
    int part = log >= 2 ? (int)(us >> (log - 2)) & 3 : (int)(us << (2 - log)) & 3;
    return (int)min_i64(1 + log * 4 + part, NET_TIMES - 1);
}
/* Where the step ends, in microseconds. */
static double end_of(int step)
{
    if (!step) return 1;
    int log = (step - 1) / 4, part = (step - 1) % 4;
    return (double)(1ll << log) * (1 + (part + 1) / 4.0);
}

void net_times_note(struct net_times *t, int64_t us)
{
    t->n++;
    t->sum_us += us;
    t->most_us = max_i64(t->most_us, us);
    t->steps[step_of(us)]++;
}
void net_times_add(struct net_times *to, const struct net_times *t)
{
    to->n += t->n;
    to->sum_us += t->sum_us;
    to->most_us = max_i64(to->most_us, t->most_us);
    for (int i = 0; i < NET_TIMES; i++) to->steps[i] += t->steps[i];
}
double net_times_part(const struct net_times *t, double part)
{
    double want = part * (double)t->n, seen = 0;
    for (int i = 0; i < NET_TIMES; i++) {
        seen += t->steps[i];
        if (seen >= want && seen > 0) {
            double end = end_of(i);
            return (end > (double)t->most_us ? (double)t->most_us : end) / 1000;
        }
    }
    return 0;
}
