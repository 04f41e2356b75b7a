#include "lag/measure.h"

#include "base/grow.h"
#include "lag/store_int.h"
#include "lag/window.h"

#include <stdlib.h>

#define SHARE_IDLE_ROUNDS 3 /* without progress, after which a small rise no longer counts as any */

void lag_measure_watch(struct lag_store *s, int cluster)
{
    s->clusters[cluster].watched = true;
    s->clusters[cluster].starting = true;
}

void lag_measure_listed(struct lag_store *s, int cluster, struct slice group)
{
    struct lag_group *g = lag_group_find(s, cluster, group);
    struct lag_expected *e = lag_store_expected(s, cluster, LAG_GROUP, group);
    if (g) g->listed = true;
    if (e) e->listed = true;
}

void lag_measure_begin(struct lag_store *s, int cluster)
{
    struct lag_cluster *c = &s->clusters[cluster];
    c->full = false;
    MAP_FOREACH(it, struct lag_expected, e, &c->expected[LAG_GROUP]) e->reply = LAG_GAP_COORDINATOR;
    MAP_FOREACH(it, struct lag_group, g, &c->groups)
    {
        g->reply = LAG_GAP_COORDINATOR;
        for (int k = 0; k < g->topics_n; k++) {
            struct lag_group_topic *t = &g->topics[k];
            t->has_new_partition = false;
            lag_prefetch_commits(t);
            for (int32_t i = 0; i < t->partitions_n; i++) {
                struct lag_partition *p = &t->partitions[i];
                p->next = max_i64(lag_newest_offset(p), -1);
                p->fetched = p->committed = false;
            }
        }
    }
}

/* ---- responses ---- */

static bool topic_is_adopted(const struct lag_store *s, int cluster, const struct lag_fetched_topic *f)
{
    if (f->adopt == LAG_ADOPT_ALL || lag_store_expected(s, cluster, LAG_GROUP, f->group)) return true;
    return f->adopt != LAG_ADOPT_NONE && !lag_store_is_forgotten(s, cluster, f->group, f->topic);
}

struct lag_group_topic *lag_measure_topic(struct lag_store *s, int cluster, const struct lag_fetched_topic *f)
{
    struct lag_group *g = lag_group_find(s, cluster, f->group);
    if (!(g && lag_group_topic(g, f->topic)) && !topic_is_adopted(s, cluster, f)) return NULL;

    if (!g) g = lag_group_make(s, cluster, f->group);
    struct lag_group_topic *t = g ? lag_group_topic_make(s, cluster, g, f->topic, f->partitions_n) : NULL;
    if (t) {
        g->share = f->share;
    } else {
        s->clusters[cluster].full = true;
        lag_measure_reply(s, cluster, f->group, LAG_GAP_FULL);
    }
    return t;
}

void lag_measure_offset(struct lag_group_topic *t, int32_t partition, int64_t offset, int64_t share_lag)
{
    if (partition < 0 || offset == -1) return;
    if (partition >= t->partitions_n) {
        t->has_new_partition = true;
        return;
    }
    struct lag_partition *p = &t->partitions[partition];
    p->next = offset;
    p->share_lag = share_lag >= 0 && share_lag <= INT32_MAX ? (int32_t)share_lag : -1;
    p->fetched = true;
}

/* Several brokers may reply for a group, and the one that has its offsets wins. */
static void reply_merge(enum lag_gap *reply, enum lag_gap gap)
{
    if (*reply != LAG_GAP_NONE && *reply != LAG_GAP_FULL) *reply = gap;
}

void lag_measure_reply(struct lag_store *s, int cluster, struct slice group, enum lag_gap gap)
{
    struct lag_group *g = lag_group_find(s, cluster, group);
    struct lag_expected *e = lag_store_expected(s, cluster, LAG_GROUP, group);
    if (g) reply_merge(&g->reply, gap);
    if (e) reply_merge(&e->reply, gap);
}

/* ---- the end of a round ---- */

/* A share group's position is the log end less its lag. Records that arrived between the two responses make
 * it too high, so a step back that the log's recent growth can explain is not a rewind. Nor is such a rise
 * progress once the group is idle. Until then it counts, because one slow record can hold the start offset
 * while the group finishes others. */
static int64_t share_position(struct lag_partition *p, struct lag_log_ends ends)
{
    int64_t end = ends.v[ends.n - 1], position = max_i64(p->next, end - p->share_lag);
    int64_t growth = end - ends.v[ends.n > 2 ? ends.n - 3 : 0], rise = position - p->position;
    bool idle = p->share_idle_n == SHARE_IDLE_ROUNDS;
    bool start_moved = (uint16_t)p->next != p->share_start;
    bool advanced = !p->measured || start_moved || rise > (idle ? max_i64(growth, 0) : 0);
    p->share_start = (uint16_t)p->next;
    if (advanced) p->share_idle_n = 0;
    else if (!idle) p->share_idle_n++;

    return !p->measured || (advanced && rise > 0) || -rise > growth ? position : p->position;
}

/* A coordinator leaves out the topics that the login may not describe, and it can learn of a changed right
 * before the leader does. So a known offset counts as deleted only when it is missing for the second time. */
static enum lag_gap partition_lacks_offset(struct lag_store *s, struct lag_partition *p)
{
    if (p->measured && p->gap != LAG_GAP_PENDING) return LAG_GAP_PENDING;
    if (p->committed) p->measured = false;
    else lag_partition_clear(s, p);
    return LAG_GAP_NONE;
}

static enum lag_gap partition_measure(struct lag_store *s, struct lag_group *g, struct lag_partition *p,
                                      struct lag_log_ends ends, int64_t now_ms)
{
    if (p->next == LAG_OFFSET_FAILED) return LAG_GAP_COORDINATOR;
    if (g->denied ? p->next < 0 : !p->fetched) return partition_lacks_offset(s, p);

    int64_t end = ends.v[ends.n - 1];
    bool counted = g->share && p->share_lag >= 0;
    p->position = counted ? share_position(p, ends) : p->next;
    p->lag = counted ? p->share_lag : (int64_t)lag_behind(end, p->position);
    p->measured = true;

    /* The offsets topic has not delivered this commit, so the change stands in for it. */
    if ((!p->committed || g->polled) && lag_newest_offset(p) != p->position) {
        if (p->commits_n || !g->last_commit_ms) g->last_commit_ms = max_i64(g->last_commit_ms, now_ms);
        lag_window_add_polled(&s->config, p,
                              (struct lag_commit){.offset = p->position,
                                                  .time_ms = now_ms,
                                                  .observed_s = (uint32_t)(now_ms / 1000),
                                                  .lag = (uint64_t)p->lag});
    }
    /* Some applications commit one too many. */
    return p->position - 1 > end ? LAG_GAP_PAST_END : LAG_GAP_NONE;
}

/* Returns false if the group is known to have nothing in the topic. */
static bool topic_measure(struct lag_store *s, int cluster, struct lag_group *g, struct lag_group_topic *t,
                          int64_t now_ms)
{
    const struct lag_topic *log = lag_store_topic(s, cluster, lag_name_slice(t->name));
    enum lag_gap worst = t->gap = g->gap ? g->gap : t->has_new_partition ? LAG_GAP_PENDING : LAG_GAP_NONE;
    bool used = t->gap != LAG_GAP_NONE;
    for (int32_t i = 0; i < t->partitions_n; i++) {
        struct lag_partition *p = &t->partitions[i];
        enum lag_gap gap = lag_gap_worse(g->gap, lag_topic_gap(log, i));
        if (!gap) gap = partition_measure(s, g, p, lag_topic_ends(s, log, i), now_ms);
        p->gap = (uint8_t)gap;
        worst = lag_gap_worse(worst, gap);
        used |= p->fetched || p->commits_n || ((p->owner || p->client) && !g->unlisted_twice);
    }
    if (!lag_gap_hides_commits(worst)) t->confirmed_ms = now_ms;
    if (used) g->gap_worst = lag_gap_worse(g->gap_worst, worst);
    return used;
}

static enum lag_gap reply_gap(enum lag_gap reply, enum lag_source source)
{
    if (reply != LAG_GAP_GROUP_DENIED || source == LAG_SOURCE_BEHIND) return reply;
    return source == LAG_SOURCE_CURRENT ? LAG_GAP_NONE : LAG_GAP_PENDING;
}

static void group_measure(struct lag_store *s, int cluster, struct lag_group *g, enum lag_source source,
                          int64_t now_ms)
{
    bool unlisted = !g->listed && g->reply == LAG_GAP_NONE;
    g->unlisted_twice = unlisted && g->unlisted;
    g->unlisted = unlisted;
    g->listed = false;

    g->denied = g->reply == LAG_GAP_GROUP_DENIED;
    g->loading = source == LAG_SOURCE_LOADING;
    g->polled = source == LAG_SOURCE_BEHIND && g->source >= 0 && g->reply == LAG_GAP_NONE;
    g->gap = g->gap_worst = reply_gap(g->reply, source);

    for (int i = g->topics_n; i--;)
        if (!topic_measure(s, cluster, g, &g->topics[i], now_ms))
            lag_group_drop_topic(s, g, lag_name_slice(g->topics[i].name));
}

void lag_measure_end(struct lag_store *s, int cluster, const struct lag_round *r)
{
    struct lag_cluster *c = &s->clusters[cluster];
    enum lag_source all = r->source_state(r->arg, -1);
    struct lag_group **gone = NULL;
    int gone_n = 0, gone_cap = 0;
    c->gap = lag_gap_worse(r->gap, c->full ? LAG_GAP_FULL : LAG_GAP_NONE);
    if (c->gap < LAG_GAP_STALE) c->measured_ms = r->now_ms;
    c->expires_ms = r->expires_ms;

    MAP_FOREACH(it, struct lag_expected, e, &c->expected[LAG_GROUP])
    {
        e->gap = reply_gap(e->reply, all);
        e->listed = false;
    }
    MAP_FOREACH(it, struct lag_group, g, &c->groups)
    {
        enum lag_source source = g->share        ? LAG_SOURCE_BEHIND
                                 : g->source < 0 ? all
                                                 : r->source_state(r->arg, g->source);
        group_measure(s, cluster, g, source, r->now_ms);
        if (g->topics_n || (s->config.burrow && g->reply != LAG_GAP_FULL && !g->unlisted)) continue;
        gone = grown(gone, gone_n, &gone_cap, sizeof *gone);
        gone[gone_n++] = g;
    }

    for (int i = 0; i < gone_n; i++)
        lag_store_delete_group(s, cluster, lag_name_slice(gone[i]->name), (struct slice){0});
    free(gone);
}

void lag_measure_rewound(struct lag_store *s, int cluster, int32_t source)
{
    MAP_FOREACH(it, struct lag_group, g, &s->clusters[cluster].groups)
    {
        if (g->source != source) continue;
        g->loading = true;
        g->polled = false;
        for (int k = 0; k < g->topics_n; k++)
            for (int32_t i = 0; i < g->topics[k].partitions_n; i++)
                g->topics[k].partitions[i].polled_n = (uint16_t)g->topics[k].partitions[i].commits_n;
    }
}
