/* The monitor estimates ages from 16 samples of the log end offset, spaced seconds apart for the recent
 * past and more widely before that. If the first unread record is older than a minute, or than all
 * samples, the monitor fetches it to read its timestamp, up to 2,000 records per refresh. */
#include "lag/outlook.h"

#define RATE_MS 60000
#define PATIENCE_MS 10000
#define NOT_YET_MS 60000
#define ROLLING_MINUTES 5

/* By the commits since then, or the last two. A group that has said nothing for longer than it uses to gets
 * slower. */
static double consumed(const struct lag_partition *p, int64_t since_ms, int64_t now_ms)
{
    if (p->commits_n < 2) return -1;
    const struct lag_commit *last = &p->commits[p->commits_n - 1], *first = last - 1;
    while (first > p->commits && first->time_ms > since_ms) first--;
    int64_t span = last->time_ms - first->time_ms, silent = now_ms - last->time_ms;
    if (silent > 2 * span / (last - first) + PATIENCE_MS) span = now_ms - first->time_ms;
    if (span <= 0) return -1;
    return last->offset > first->offset ? (double)(last->offset - first->offset) * 1000 / (double)span : 0;
}

void outlook_of(const struct lag_store *s, const struct lag_topic *t, const struct lag_partition *p,
                int32_t partition, int64_t now_ms, struct outlook *out)
{
    struct lag_log_ends ends = lag_topic_ends(s, t, partition);
    const struct unread *u = p->unread;
    *out = (struct outlook){.committed = lag_position(p),
                            .log_start = lag_topic_start(t, partition),
                            .log_end = ends.n ? ends.v[ends.n - 1] : -1,
                            .lag = lag_observe_partition(s, t, p, partition, now_ms),
                            .behind_ms = -1,
                            .least_ms = -1,
                            .produced = t ? pace_rate(&t->pace, partition, RATE_MS) : -1,
                            .consumed = consumed(p, now_ms - RATE_MS, now_ms),
                            .drain_s = -1,
                            .rolling_s = -1,
                            .gone_s = -1,
                            .lost_ms = INT64_MAX};
    double lag = (double)out->lag.records;
    if (out->lag.gap) out->produced = out->consumed = -1;
    if (u && (out->lag.gap || u->held_ms)) out->fate = u->fate;
    if (lag < 0) return;
    out->fate_unknown = u && u->presumed && u->looked_at == out->committed;
    if (lag == 0) {
        out->behind_ms = 0;
        out->drain_s = out->rolling_s = out->gone_s = 0;
        out->how = OUTLOOK_MEASURED;
        return;
    }
    bool at_least, looked = u && u->looked_at == out->committed && u->time_ms >= 0;
    int64_t time_ms = lag_unread_time(t, p, partition, out->committed, out->log_end, now_ms, &at_least);
    if (time_ms >= 0) out->least_ms = max_i64(now_ms - time_ms, 0);
    /* Who has only begun to watch would say a small number of a group that may be days behind. */
    if (time_ms >= 0 && !(at_least && out->least_ms < NOT_YET_MS)) {
        out->how = looked ? OUTLOOK_MEASURED : at_least ? OUTLOOK_AT_LEAST : OUTLOOK_ESTIMATED;
        out->behind_ms = out->least_ms;
    }
    if (out->consumed > 0) out->drain_s = lag / out->consumed;
    double rolling = consumed(p, INT64_MIN, now_ms);
    if (rolling > 0) out->rolling_s = lag / rolling;
    double closer = out->consumed - (out->produced > 0 ? out->produced : 0);
    if (out->consumed > 0 && closer > 0) out->gone_s = lag / closer;
    out->fate_unknown |=
        t && (t->retention_ms == LAG_RETENTION_REFUSED || (t->retention_ms >= 0 && at_least));
    if (u) {
        out->fate_unknown |= u->too_early || (t && t->sized && !unread_forecasts_steps(u, now_ms));
        out->fate = u->fate;
        out->lost_ms = u->lost_ms;
    }
}

static double or_age_s(double seconds, const struct outlook *o)
{
    return seconds >= 0 ? seconds : o->least_ms > 0 ? (double)o->least_ms / 1000 : 0;
}
double outlook_drain_s(const struct outlook *o)
{
    return or_age_s(o->drain_s, o);
}
double outlook_rolling_drain_s(const struct outlook *o)
{
    return or_age_s(o->rolling_s, o);
}

static void topic_minute(const struct lag_store *s, int cluster, struct lag_group_topic *t, int64_t now_ms)
{
    const struct lag_topic *log = lag_store_topic(s, cluster, lag_name_slice(t->name));
    const struct lag_observation whole = lag_observe_topic(s, cluster, t, now_ms);
    enum unread_fate held = UNREAD_SAFE; /* counts even where the lag is 0 or unknown */
    for (int32_t i = 0; i < t->partitions_n; i++)
        if (t->partitions[i].unread && t->partitions[i].unread->held_ms) held = UNREAD_LOST;
    if (lag_measured(whole) < 0) {
        t->minute = (struct lag_minute){.fate = held == UNREAD_LOST ? held : t->minute.fate,
                                        .fate_before = t->minute.fate,
                                        .failed = lag_gap_is_failure(whole.gap)};
        return;
    }

    bool unknown = false;
    struct lag_minute m = {
        .time_ms = now_ms, .known = true, .fate = held, .fate_before = t->minute.fate, .lost_ms = INT64_MAX};
    const struct lag_minute *last = &t->minute;
    for (int32_t i = 0; i < t->partitions_n; i++) {
        const struct lag_partition *p = &t->partitions[i];
        struct lag_log_ends ends = lag_topic_ends(s, log, i);
        struct outlook o;
        int64_t lag = lag_observe_partition(s, log, p, i, now_ms).records;
        if (lag < 0) continue;
        m.partitions_n++;
        m.ends += ends.v[ends.n - 1];
        m.offsets += lag_position(p);
        if (!lag) continue;
        outlook_of(s, log, p, i, now_ms, &o);
        m.sum += (uint64_t)lag;
        if ((uint64_t)lag > m.max) m.max = (uint64_t)lag;
        m.behind_ms = max_i64(m.behind_ms, o.behind_ms);
        unknown |= o.behind_ms < 0;
        m.untimed |= o.behind_ms < 0 && o.drain_s < 0;
        if (o.fate > m.fate) m.fate = o.fate;
        m.lost_ms = min_i64(m.lost_ms, o.lost_ms);
        if (outlook_drain_s(&o) > (double)m.max_s) m.max_s = (float)outlook_drain_s(&o);
    }
    if (unknown) m.behind_ms = -1;
    if (last->known && last->partitions_n == m.partitions_n) {
        m.produced = max_i64(m.ends - last->ends, 0);
        m.consumed = max_i64(m.offsets - last->offsets, 0);
    }
    m.rolling_max_s = t->minute.known && !t->minute.untimed
                          ? t->minute.rolling_max_s + (m.max_s - t->minute.rolling_max_s) / ROLLING_MINUTES
                          : m.max_s;
    t->minute = m;
}

void outlook_minute(struct lag_store *s, int64_t now_ms)
{
    for (int c = 0; c < s->clusters_n; c++) MAP_FOREACH(it, struct lag_group, g, &s->clusters[c].groups)
    for (int i = 0; i < g->topics_n; i++) topic_minute(s, c, &g->topics[i], now_ms);
}

void outlook_retime(struct lag_store *s, int cluster, int64_t now_ms)
{
    MAP_FOREACH(it, struct lag_group, g, &s->clusters[cluster].groups)
    for (int i = 0; i < g->topics_n; i++) {
        struct lag_minute *m = &g->topics[i].minute;
        if (!m->untimed) continue;
        struct lag_group_topic copy = g->topics[i];
        topic_minute(s, cluster, &copy, now_ms);
        if (!copy.minute.known) continue;
        m->max_s = copy.minute.max_s;
        m->rolling_max_s = copy.minute.rolling_max_s;
        m->untimed = copy.minute.untimed;
    }
}
