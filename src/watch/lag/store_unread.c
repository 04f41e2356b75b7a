/* Follows the oldest unread record of each partition, to tell whether retention will reach it (unread.h). */
#include "lag/store_int.h"

#include <stdlib.h>

/* Unread records are followed once they are a minute old; where it is not known how old they are, at once,
 * unless that is so everywhere, as after a start. The same goes for the last few before a log end that does
 * not move: they may be nothing but the markers of transactions. */
#define UNREAD_OLD_MS 60000
#define UNREAD_NEW_MAX 2000
#define UNREAD_FEW 10
#define UNREAD_HOLD_MS 300000 /* long enough for the history's minute and for a scrape of the metrics */

int64_t lag_unread_time(const struct lag_topic *t, const struct lag_partition *p, int32_t partition,
                        int64_t offset, int64_t end, int64_t now_ms, bool *at_least)
{
    const struct unread *u = p->unread;
    int64_t from, from_ms, time_ms = pace_time(&t->pace, partition, offset, end, now_ms, at_least);
    if (!u || u->time_ms < 0 || u->looked_at > offset) return time_ms;
    if (u->looked_at == offset) {
        *at_least = false;
        return u->time_ms;
    }
    if (!*at_least || !pace_begin(&t->pace, partition, &from, &from_ms)) return time_ms;
    /* It lies between the record that was looked at and the first log end that is known. */
    *at_least = false;
    double part = (double)(offset - u->looked_at) / (double)(from - u->looked_at);
    return min_i64(u->time_ms + (int64_t)(part * (double)max_i64(from_ms - u->time_ms, 0)), now_ms);
}

/* Returns the offset to forecast for: the log start if only markers have expired since `offset`. If just
 * the log's last offset has expired, and nobody has fetched it, it is presumed to be a marker. */
static int64_t unread_first(const struct lag_store *s, struct unread *u, int64_t offset, int64_t start,
                            int64_t end)
{
    if (u->looked_at != offset && start == end && offset == end - 1 && u->fate == UNREAD_SAFE &&
        !s->config.burrow) {
        u->looked_at = offset;
        u->time_ms = -1;
        u->markers_end = end;
        u->presumed = true;
    }
    return u->looked_at == offset && offset < start && start <= u->markers_end ? start : offset;
}

/* Returns true while a loss that the group has skipped is still to be reported. */
static bool loss_hold(const struct lag_store *s, struct unread *u, int64_t offset, int64_t start,
                      int64_t now_ms)
{
    if (!u->held_ms && unread_has_skipped(u, offset, start, now_ms)) {
        bool seen = u->fate == UNREAD_LOST;
        int64_t notice_ms = s->config.notice_ms;
        u->held_ms = (seen ? u->lost_since_ms : now_ms) + notice_ms +
                     (seen && u->sudden && notice_ms ? notice_ms : UNREAD_HOLD_MS);
    }
    if (now_ms >= u->held_ms) u->held_ms = 0;
    return u->held_ms != 0;
}

static void progress_measure(const struct lag_partition *p, struct unread_now *n)
{
    if (p->commits_n < 2) return;
    const struct lag_commit *first = p->commits, *last = first + p->commits_n - 1;
    double read = (double)lag_behind(last->offset, first->offset);
    double span_ms = (double)last->time_ms - (double)first->time_ms;
    n->stride = read / (p->commits_n - 1);
    n->rate = span_ms > 0 ? read / span_ms : 0;
}

static void partition_refreshed(struct lag_store *s, const struct lag_topic *t, struct lag_partition *p,
                                int32_t at, int64_t now_ms)
{
    struct lag_log_ends ends = lag_topic_ends(s, t, at);
    int64_t end = ends.n ? ends.v[ends.n - 1] : 0;
    int64_t offset = p->commits_n ? p->commits[p->commits_n - 1].offset : end;
    bool at_least = false, looked = p->unread && p->unread->looked_at == offset;
    int64_t time_ms = lag_unread_time(t, p, at, offset, end, now_ms, &at_least);
    bool rests = ends.n > 1 && ends.v[ends.n - 2] == end && end - offset <= UNREAD_FEW;
    bool old = now_ms - time_ms > UNREAD_OLD_MS ||
               ((at_least || rests) && (p->unread || s->unread_n < UNREAD_NEW_MAX));
    int64_t start = lag_topic_start(t, at);
    /* Without the leader, the log start is too old to tell whether an endangered group has escaped. */
    if (p->unread && p->unread->fate != UNREAD_SAFE && lag_topic_gap(t, at)) return;
    bool held = p->unread && loss_hold(s, p->unread, offset, start, now_ms);
    if (!held && (offset >= end || (!old && !looked))) {
        lag_unread_drop(s, p);
        return;
    }
    if (!p->unread) {
        p->unread = xmalloc(sizeof *p->unread);
        unread_init(p->unread);
        s->unread_n++;
    }

    struct unread *u = p->unread;
    int64_t first = unread_first(s, u, offset, start, end);
    if (first != offset) time_ms = lag_unread_time(t, p, at, first, end, now_ms, &at_least);
    struct unread_now n = {.now_ms = now_ms,
                           .offset = first,
                           .time_ms = at_least ? -1 : time_ms,
                           .start = start,
                           .retention_ms = t->retention_ms,
                           .unlimited = t->unlimited};
    progress_measure(p, &n);
    unread_step(u, &n);
    bool only_markers = u->looked_at == offset && u->markers_end >= end;
    if (held || only_markers) {
        u->fate = held ? UNREAD_LOST : UNREAD_SAFE;
        u->lost_ms = INT64_MAX;
    }
}

void lag_store_refreshed(struct lag_store *s, int cluster, int64_t now_ms)
{
    struct lag_cluster *c = lag_cluster_at(s, cluster);
    int64_t *newest = NULL;
    MAP_FOREACH(it, struct lag_topic, t, &c->topics)
    {
        newest = xrealloc(newest, (size_t)t->partitions_n * sizeof *newest + 1);
        for (int32_t i = 0; i < t->partitions_n; i++) {
            struct lag_log_ends ends = lag_topic_ends(s, t, i);
            newest[i] = ends.n ? ends.v[ends.n - 1] : -1;
        }
        pace_take(&t->pace, now_ms, newest, t->partitions_n);
    }
    free(newest);
    c->at_risk = false;
    MAP_FOREACH(at, struct lag_group, g, &c->groups)
    for (int i = 0; i < g->topics_n; i++) {
        const struct lag_topic *t = lag_topic_find(s, cluster, lag_name_slice(g->topics[i].name));
        lag_prefetch_commits(&g->topics[i]);
        for (int32_t k = 0; t && k < g->topics[i].partitions_n; k++) {
            struct lag_partition *p = &g->topics[i].partitions[k];
            partition_refreshed(s, t, p, k, now_ms);
            c->at_risk |= p->unread && p->unread->fate == UNREAD_AT_RISK;
        }
    }
}

void lag_store_looked(struct lag_store *s, int cluster, struct slice group, struct slice topic,
                      int32_t partition, int64_t offset, int64_t time_ms, int64_t markers_end, int64_t now_ms)
{
    struct lag_group *g = lag_group_find(s, cluster, group);
    const struct lag_group_topic *t = g ? lag_group_topic(g, topic) : NULL;
    if (!t || partition < 0 || partition >= t->partitions_n) return;
    const struct lag_partition *p = &t->partitions[partition];
    if (!p->unread || !p->commits_n || p->commits[p->commits_n - 1].offset != offset) return;
    p->unread->looked_at = offset;
    p->unread->time_ms = time_ms;
    p->unread->markers_end = markers_end;
    p->unread->look_ms = now_ms;
    p->unread->presumed = false;
}
