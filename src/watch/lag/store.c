#include "lag/store.h"

#include "base/grow.h"
#include "base/hash.h"
#include "base/logline.h"
#include "lag/store_int.h"
#include "lag/window.h"

#include <stdlib.h>

/* ---- names ---- */

static bool name_is(const void *value, const void *key)
{
    return slice_eq(lag_name_slice(value), *(const struct slice *)key);
}

/* Groups and topics begin with their name. */
static bool has_name(const void *value, const void *key)
{
    return name_is(*(struct lag_name *const *)value, key);
}

static uint64_t name_hash(const struct lag_store *s, struct slice text)
{
    return hash_bytes(s->config.seed, text.p, text.n);
}

struct lag_name *lag_name_get(struct lag_store *s, struct slice text)
{
    uint64_t hash = name_hash(s, text);
    struct lag_name *n = map_get(&s->names, hash, &text, name_is);
    if (!n) {
        n = xmalloc(sizeof *n + text.n + 1);
        *n = (struct lag_name){.hash = hash, .n = (uint32_t)text.n};
        if (text.n) memcpy(n->s, text.p, text.n);
        n->s[text.n] = 0;
        map_put(&s->names, hash, n);
    }
    n->refs++;
    return n;
}

void lag_name_drop(struct lag_store *s, struct lag_name *n)
{
    if (!n || --n->refs) return;
    struct slice text = lag_name_slice(n);
    map_del(&s->names, n->hash, &text, name_is);
    free(n);
}

/* ---- clusters ---- */

void lag_store_init(struct lag_store *s, const struct lag_store_config *config)
{
    *s = (struct lag_store){.config = *config};
    if (s->config.intervals <= 0) s->config.intervals = 10;
    if (s->config.patience_ms <= 0) s->config.patience_ms = 60000;
    if (s->config.groups_max <= 0) s->config.groups_max = 100000;
    if (s->config.partitions_max <= 0) s->config.partitions_max = 1000000;
    map_init(&s->names);
}

struct lag_cluster *lag_cluster_at(const struct lag_store *s, int cluster)
{
    ASSERT(cluster >= 0 && cluster < s->clusters_n);
    return &s->clusters[cluster];
}

static enum lag_gap first_gap(const struct lag_store *s, int cluster)
{
    return lag_cluster_at(s, cluster)->watched ? LAG_GAP_PENDING : LAG_GAP_NONE;
}

int lag_store_cluster(const struct lag_store *s, struct slice name)
{
    for (int i = 0; i < s->clusters_n; i++)
        if (slice_eq_cstr(name, s->clusters[i].name)) return i;
    return -1;
}

int lag_store_cluster_like(const struct lag_store *s, struct slice name)
{
    int found = lag_store_cluster(s, name), alike = 0;
    if (found >= 0) return found;
    for (int i = 0; i < s->clusters_n; i++) {
        const char *is = s->clusters[i].name;
        if (strlen(is) != name.n || strncasecmp(is, (const char *)name.p, name.n) != 0) continue;
        found = i;
        alike++;
    }
    return alike == 1 ? found : -1;
}

int lag_store_add_cluster(struct lag_store *s, const char *name)
{
    int i = lag_store_cluster(s, slice_cstr(name));
    if (i >= 0) return i;
    s->clusters = xrealloc(s->clusters, ((size_t)s->clusters_n + 1) * sizeof *s->clusters);
    s->clusters[s->clusters_n] = (struct lag_cluster){.name = xstrdup(name)};
    return s->clusters_n++;
}

/* ---- topics ---- */

struct lag_topic *lag_topic_find(const struct lag_store *s, int cluster, struct slice name)
{
    return map_get(&lag_cluster_at(s, cluster)->topics, name_hash(s, name), &name, has_name);
}

const struct lag_topic *lag_store_topic(const struct lag_store *s, int cluster, struct slice name)
{
    return lag_topic_find(s, cluster, name);
}

static void topic_grow(const struct lag_store *s, struct lag_topic *t, int32_t partitions_n)
{
    if (partitions_n <= t->partitions_n) return;
    size_t n = (size_t)partitions_n, had = (size_t)t->partitions_n;
    t->ends = xrealloc(t->ends, n * (size_t)s->config.intervals * sizeof *t->ends);
    t->ends_n = xrealloc(t->ends_n, n * sizeof *t->ends_n);
    memset(t->ends_n + had, 0, (n - had) * sizeof *t->ends_n);
    t->gaps = xrealloc(t->gaps, n);
    memset(t->gaps + had, LAG_GAP_PENDING, n - had);
    free(t->starts); /* they are told again soon */
    t->starts = NULL;
    t->partitions_n = partitions_n;
}

static void topic_free(struct lag_store *s, struct lag_topic *t)
{
    lag_name_drop(s, t->name);
    free(t->ends);
    free(t->ends_n);
    free(t->gaps);
    free(t->starts);
    pace_fini(&t->pace);
    free(t);
}

/* Returns NULL if the topic has no such partition. */
static struct lag_topic *topic_make(struct lag_store *s, int cluster, struct slice topic, int32_t partition,
                                    int32_t partitions_n)
{
    struct lag_cluster *c = lag_cluster_at(s, cluster);
    if (!c->refreshing || !has_name(c->refreshing, &topic)) c->refreshing = lag_topic_find(s, cluster, topic);
    struct lag_topic *t = c->refreshing;
    if (partition < 0 || partition >= (t && t->partitions_n > partitions_n ? t->partitions_n : partitions_n))
        return NULL;
    if (!t) {
        t = xcalloc(1, sizeof *t);
        t->name = lag_name_get(s, topic);
        t->cluster = cluster;
        t->retention_ms = -1;
        map_put(&c->topics, t->name->hash, t);
    }
    topic_grow(s, t, partitions_n);
    return t;
}

void lag_store_log_gap(struct lag_store *s, int cluster, struct slice topic, int32_t partition,
                       int32_t partitions_n, enum lag_gap gap)
{
    ASSERT(gap != LAG_GAP_NONE);
    if (partitions_n > s->config.partitions_max) return;
    struct lag_topic *t = topic_make(s, cluster, topic, partition, partitions_n);
    if (t) t->gaps[partition] = (uint8_t)gap;
}

enum lag_taken lag_store_log_end(struct lag_store *s, int cluster, struct slice topic, int32_t partition,
                                 int32_t partitions_n, int64_t offset)
{
    if (partitions_n > s->config.partitions_max) return LAG_FULL;
    struct lag_topic *t = topic_make(s, cluster, topic, partition, partitions_n);
    if (!t) return LAG_NO_LOG_END;
    t->gaps[partition] = LAG_GAP_NONE;
    int64_t *ends = t->ends + (size_t)partition * (size_t)s->config.intervals;
    if (t->ends_n[partition] == s->config.intervals)
        memmove(ends, ends + 1, (size_t)--t->ends_n[partition] * sizeof *ends);
    ends[t->ends_n[partition]++] = offset;
    return LAG_TAKEN;
}

struct lag_log_ends lag_topic_ends(const struct lag_store *s, const struct lag_topic *t, int32_t partition)
{
    if (!t || partition < 0 || partition >= t->partitions_n) return (struct lag_log_ends){0};
    return (struct lag_log_ends){t->ends + (size_t)partition * (size_t)s->config.intervals,
                                 t->ends_n[partition]};
}

void lag_prefetch_commits(const struct lag_group_topic *t)
{
    for (const struct lag_partition *p = t->partitions; p < t->partitions + t->partitions_n; p++)
        if (p->commits_n) __builtin_prefetch(&p->commits[p->commits_n - 1]);
}

/* ---- groups ---- */

void lag_unread_drop(struct lag_store *s, struct lag_partition *p)
{
    s->unread_n -= p->unread != NULL;
    free(p->unread);
    p->unread = NULL;
}

void lag_partition_clear(struct lag_store *s, struct lag_partition *p)
{
    p->commits_n = p->polled_n = 0;
    p->measured = p->fetched = false;
    p->next = -1;
    lag_unread_drop(s, p);
}

static void group_topic_fini(struct lag_store *s, struct lag_group_topic *t)
{
    for (int32_t i = 0; i < t->partitions_n; i++) {
        free(t->partitions[i].commits);
        lag_unread_drop(s, &t->partitions[i]);
        lag_name_drop(s, t->partitions[i].owner);
        lag_name_drop(s, t->partitions[i].client);
    }
    s->partitions_n -= t->partitions_n;
    free(t->partitions);
    lag_name_drop(s, t->name);
}

static void group_free(struct lag_store *s, struct lag_group *g)
{
    for (int i = 0; i < g->topics_n; i++) group_topic_fini(s, &g->topics[i]);
    free(g->topics);
    lag_name_drop(s, g->name);
    free(g);
    s->groups_n--;
}

struct lag_group *lag_group_find(const struct lag_store *s, int cluster, struct slice name)
{
    return map_get(&lag_cluster_at(s, cluster)->groups, name_hash(s, name), &name, has_name);
}

static void group_delete(struct lag_store *s, int cluster, struct lag_group *g)
{
    struct slice name = lag_name_slice(g->name);
    map_del(&lag_cluster_at(s, cluster)->groups, g->name->hash, &name, has_name);
    group_free(s, g);
}

static void group_refused(struct lag_store *s, const char *what, int64_t max)
{
    if (!s->full_told)
        logline(LOG_WARN, "lag", "there are more than %lld %s; additional ones are not monitored",
                (long long)max, what);
    s->full_told = true;
}

struct lag_group *lag_group_make(struct lag_store *s, int cluster, struct slice name)
{
    struct lag_group *g = lag_group_find(s, cluster, name);
    if (g) return g;
    if (s->groups_n >= s->config.groups_max) {
        group_refused(s, "groups", s->config.groups_max);
        return NULL;
    }
    g = xcalloc(1, sizeof *g);
    g->name = lag_name_get(s, name);
    g->source = -1;
    g->loading = lag_cluster_at(s, cluster)->watched;
    g->gap = g->gap_worst = g->reply = first_gap(s, cluster);
    map_put(&lag_cluster_at(s, cluster)->groups, g->name->hash, g);
    s->groups_n++;
    return g;
}

/* Where the topic is in the group's list, or would be. */
static int group_topic_at(const struct lag_group *g, struct slice topic, bool *found)
{
    int lo = 0, hi = g->topics_n;
    *found = false;
    while (lo < hi) {
        int mid = lo + (hi - lo) / 2, c = slice_cmp(lag_name_slice(g->topics[mid].name), topic);
        if (c == 0) {
            *found = true;
            return mid;
        }
        if (c < 0) lo = mid + 1;
        else hi = mid;
    }
    return lo;
}

const struct lag_group_topic *lag_group_topic(const struct lag_group *g, struct slice topic)
{
    bool found;
    int i = group_topic_at(g, topic, &found);
    return found ? &g->topics[i] : NULL;
}

struct lag_group_topic *lag_group_topic_make(struct lag_store *s, int cluster, struct lag_group *g,
                                             struct slice topic, int32_t partitions_n)
{
    bool found;
    int i = group_topic_at(g, topic, &found);
    int32_t had = found ? g->topics[i].partitions_n : 0;
    if (found && partitions_n <= had) return &g->topics[i];
    if (s->partitions_n + partitions_n - had > s->config.partitions_max) {
        group_refused(s, "partitions in all groups", s->config.partitions_max);
        return NULL;
    }

    if (!found) {
        g->topics = grown(g->topics, g->topics_n, &g->topics_cap, sizeof *g->topics);
        memmove(g->topics + i + 1, g->topics + i, (size_t)(g->topics_n - i) * sizeof *g->topics);
        g->topics[i] = (struct lag_group_topic){.name = lag_name_get(s, topic), .gap = first_gap(s, cluster)};
        g->topics_n++;
    }
    struct lag_group_topic *t = &g->topics[i];
    t->partitions = xrealloc(t->partitions, (size_t)partitions_n * sizeof *t->partitions + 1);
    for (int32_t k = had; k < partitions_n; k++)
        t->partitions[k] = (struct lag_partition){.next = -1, .gap = (uint8_t)t->gap};
    t->partitions_n = partitions_n;
    s->partitions_n += partitions_n - had;
    return t;
}

/* The group's entry for a partition, with a window. NULL: too many. */
static struct lag_partition *group_partition(struct lag_store *s, struct lag_group *g,
                                             const struct lag_topic *log, int32_t partition)
{
    struct slice topic = lag_name_slice(log->name);
    const struct lag_group_topic *t = lag_group_topic(g, topic);
    if (!t || partition >= t->partitions_n)
        t = lag_group_topic_make(s, log->cluster, g, topic, log->partitions_n);
    if (!t) return NULL;
    lag_window_reserve(&s->config, &t->partitions[partition]);
    return &t->partitions[partition];
}

void lag_group_drop_topic(struct lag_store *s, struct lag_group *g, struct slice topic)
{
    bool found;
    int i = group_topic_at(g, topic, &found);
    if (!found) return;
    group_topic_fini(s, &g->topics[i]);
    g->topics_n--;
    memmove(g->topics + i, g->topics + i + 1, (size_t)(g->topics_n - i) * sizeof *g->topics);
}

/* ---- forgotten groups ---- */

struct forgotten {
    struct lag_name *group, *topic;
};

static bool forgotten_is(const void *value, const void *key)
{
    const struct forgotten *f = value;
    const struct slice *names = key;
    return name_is(f->group, &names[0]) && name_is(f->topic, &names[1]);
}

static uint64_t forgotten_hash(const struct lag_store *s, struct slice group, struct slice topic)
{
    return hash_bytes(name_hash(s, group), topic.p, topic.n);
}

bool lag_store_is_forgotten(const struct lag_store *s, int cluster, struct slice group, struct slice topic)
{
    const struct map *all = &lag_cluster_at(s, cluster)->forgotten;
    const struct slice key[] = {group, topic};
    return all->n && map_get(all, forgotten_hash(s, group, topic), key, forgotten_is);
}

static void forgotten_free(struct lag_store *s, struct forgotten *f)
{
    lag_name_drop(s, f->group);
    lag_name_drop(s, f->topic);
    free(f);
}

static void forgotten_drop(struct lag_store *s, int cluster, struct slice group, struct slice topic)
{
    struct map *all = &lag_cluster_at(s, cluster)->forgotten;
    const struct slice key[] = {group, topic};
    struct forgotten *f = all->n ? map_del(all, forgotten_hash(s, group, topic), key, forgotten_is) : NULL;
    if (f) forgotten_free(s, f);
}

void lag_store_forget(struct lag_store *s, int cluster, struct slice group, struct slice topic)
{
    const struct lag_group *g = lag_group_find(s, cluster, group);
    struct lag_expected *e = lag_store_expected(s, cluster, LAG_GROUP, group);
    for (int i = 0; g && i < g->topics_n; i++) {
        struct slice name = lag_name_slice(g->topics[i].name);
        if ((topic.p && !slice_eq(topic, name)) || lag_store_is_forgotten(s, cluster, group, name)) continue;
        struct forgotten *f = xmalloc(sizeof *f);
        *f = (struct forgotten){lag_name_get(s, group), lag_name_get(s, name)};
        map_put(&lag_cluster_at(s, cluster)->forgotten, forgotten_hash(s, group, name), f);
    }
    if (e) e->gap = e->reply = first_gap(s, cluster);
    lag_store_delete_group(s, cluster, group, topic);
}

/* ---- events ---- */

/* What was last heard of before this moment is over; counted in whole seconds. */
static int64_t expiry(const struct lag_store *s, int64_t now_ms)
{
    return s->config.expire_group_ms ? now_ms / 1000 * 1000 - s->config.expire_group_ms : -1;
}

/* A group with a gap may have committed unseen. */
static bool group_has_expired(const struct lag_store *s, int cluster, const struct lag_group *g,
                              int64_t now_ms)
{
    return g->last_commit_ms < expiry(s, now_ms) && !g->gap_worst &&
           !lag_store_expected(s, cluster, LAG_GROUP, lag_name_slice(g->name));
}

static bool wanted(const struct lag_store *s, struct slice group)
{
    return !s->config.wants || s->config.wants(s->config.wants_arg, group);
}

enum lag_taken lag_store_commit(struct lag_store *s, int cluster, const struct lag_commit_event *e,
                                int64_t now_ms)
{
    if (e->time_ms < expiry(s, now_ms)) return LAG_OLD;
    if (!wanted(s, e->group)) return LAG_UNWANTED;
    const struct lag_topic *t = lag_topic_find(s, cluster, e->topic);
    struct lag_log_ends ends = lag_topic_ends(s, t, e->partition);
    if (!ends.n) return LAG_NO_LOG_END;
    struct lag_group *g = lag_group_make(s, cluster, e->group);
    struct lag_partition *p = g ? group_partition(s, g, t, e->partition) : NULL;
    if (!p) return LAG_FULL;
    if (g->polled && p->polled_n) return LAG_OLD;

    struct lag_commit commit = {.offset = e->offset,
                                .order = e->order,
                                .time_ms = e->time_ms,
                                .observed_s = (uint32_t)(now_ms / 1000),
                                .lag = LAG_UNKNOWN};
    if (lag_window_newest(p, e->order)) {
        lag_window_drop_polled(p);
        p->committed = true;
        g->source = e->source;
        forgotten_drop(s, cluster, e->group, e->topic);
        commit.lag = lag_behind(ends.v[ends.n - 1], e->offset);
        if (s->config.burrow || e->time_ms > g->last_commit_ms) g->last_commit_ms = e->time_ms;
    }
    return lag_window_add(&s->config, p, &commit) ? LAG_TAKEN : LAG_OLD;
}

void lag_store_restore(struct lag_store *s, int cluster, struct slice group, struct slice topic,
                       int32_t partition, const struct lag_commit *commits, int n)
{
    struct lag_log_ends ends = lag_topic_ends(s, lag_topic_find(s, cluster, topic), partition);
    struct lag_group *g = lag_group_find(s, cluster, group);
    const struct lag_group_topic *t = g ? lag_group_topic(g, topic) : NULL;
    if (!n || !ends.n || commits[n - 1].offset > ends.v[ends.n - 1] || !t || partition >= t->partitions_n ||
        !t->partitions[partition].commits_n)
        return;
    lag_window_restore(&s->config, &t->partitions[partition], commits, n);
}

enum lag_taken lag_store_owner(struct lag_store *s, int cluster, struct slice group, struct slice topic,
                               int32_t partition, struct slice host, struct slice client_id, int64_t now_ms)
{
    if (!wanted(s, group)) return LAG_UNWANTED;
    const struct lag_topic *t = lag_topic_find(s, cluster, topic);
    bool known = lag_topic_ends(s, t, partition).n > 0;
    if (!known && !s->config.burrow) return LAG_NO_LOG_END;
    struct lag_group *g = lag_group_make(s, cluster, group);
    if (g && !known) return LAG_NO_LOG_END;
    struct lag_partition *p = g ? group_partition(s, g, t, partition) : NULL;
    if (!p) return LAG_FULL;
    /* A member is a sign of life; Burrow forgets its group unless it has committed. */
    if (!s->config.burrow && now_ms > g->last_commit_ms) g->last_commit_ms = now_ms;
    struct lag_name *had_owner = p->owner, *had_client = p->client;
    p->owner = host.n ? lag_name_get(s, host) : NULL;
    p->client = client_id.n ? lag_name_get(s, client_id) : NULL;
    lag_name_drop(s, had_owner);
    lag_name_drop(s, had_client);
    return LAG_TAKEN;
}

void lag_store_clear_owners(struct lag_store *s, int cluster, struct slice group)
{
    struct lag_group *g = lag_group_find(s, cluster, group);
    for (int i = 0; g && i < g->topics_n; i++)
        for (int32_t j = 0; j < g->topics[i].partitions_n; j++) {
            struct lag_partition *p = &g->topics[i].partitions[j];
            lag_name_drop(s, p->owner);
            lag_name_drop(s, p->client);
            p->owner = p->client = NULL;
        }
}

void lag_store_clear_member(struct lag_store *s, int cluster, struct slice group, struct slice host,
                            struct slice client_id)
{
    struct lag_group *g = lag_group_find(s, cluster, group);
    for (int i = 0; g && i < g->topics_n; i++)
        for (int32_t j = 0; j < g->topics[i].partitions_n; j++) {
            struct lag_partition *p = &g->topics[i].partitions[j];
            if (!slice_eq(lag_name_slice(p->owner), host) || !slice_eq(lag_name_slice(p->client), client_id))
                continue;
            lag_name_drop(s, p->owner);
            lag_name_drop(s, p->client);
            p->owner = p->client = NULL;
        }
}

void lag_store_delete_partition(struct lag_store *s, int cluster, struct slice group, struct slice topic,
                                int32_t partition, bool old)
{
    struct lag_group *g = lag_group_find(s, cluster, group);
    bool found = false, left = false;
    int at = g ? group_topic_at(g, topic, &found) : 0;
    if (!found || partition < 0 || partition >= g->topics[at].partitions_n) return;
    struct lag_partition *p = &g->topics[at].partitions[partition];
    if (old && (p->measured || p->fetched)) p->polled_n = (uint16_t)p->commits_n;
    else lag_partition_clear(s, p);
    for (int32_t i = 0; i < g->topics[at].partitions_n; i++)
        left |= g->topics[at].partitions[i].commits_n > 0 || g->topics[at].partitions[i].fetched;
    if (!left) lag_store_delete_group(s, cluster, group, topic);
}

void lag_store_delete_topic(struct lag_store *s, int cluster, struct slice topic)
{
    struct lag_cluster *c = lag_cluster_at(s, cluster);
    MAP_FOREACH(it, struct lag_group, g, &c->groups)
    lag_group_drop_topic(s, g, topic);
    struct lag_topic *t = map_del(&c->topics, name_hash(s, topic), &topic, has_name);
    c->refreshing = NULL;
    if (t) topic_free(s, t);
}

void lag_store_log_start(struct lag_store *s, int cluster, struct slice topic, int32_t partition,
                         int64_t offset)
{
    struct lag_topic *t = lag_topic_find(s, cluster, topic);
    if (!t || partition < 0 || partition >= t->partitions_n) return;
    if (!t->starts) {
        t->starts = xmalloc((size_t)t->partitions_n * sizeof *t->starts);
        for (int32_t i = 0; i < t->partitions_n; i++) t->starts[i] = -1;
    }
    t->starts[partition] = offset;
}

void lag_store_retention(struct lag_store *s, int cluster, struct slice topic, int64_t retention_ms,
                         bool unlimited, bool sized)
{
    struct lag_topic *t = lag_topic_find(s, cluster, topic);
    if (!t) return;
    t->retention_ms = retention_ms;
    t->unlimited = unlimited;
    t->sized = sized;
}

void lag_store_delete_group(struct lag_store *s, int cluster, struct slice group, struct slice topic)
{
    struct lag_group *g = lag_group_find(s, cluster, group);
    if (!g) return;
    if (topic.p) lag_group_drop_topic(s, g, topic);
    if (!topic.p || !g->topics_n) group_delete(s, cluster, g);
}

void lag_store_expire(struct lag_store *s, int64_t now_ms)
{
    for (int i = 0; i < s->clusters_n; i++) {
        int n;
        struct lag_group **groups = lag_store_groups(s, i, &n);
        for (int j = 0; j < n; j++)
            if (group_has_expired(s, i, groups[j], now_ms)) group_delete(s, i, groups[j]);
        free(groups);
    }
}

const struct lag_group *lag_store_group(struct lag_store *s, int cluster, struct slice name, int64_t now_ms)
{
    struct lag_group *g = lag_group_find(s, cluster, name);
    if (!g || !group_has_expired(s, cluster, g, now_ms)) return g;
    group_delete(s, cluster, g);
    return NULL;
}

/* ---- expected groups and topics ---- */

struct lag_expected *lag_store_expected(const struct lag_store *s, int cluster, enum lag_kind kind,
                                        struct slice name)
{
    const struct map *all = &lag_cluster_at(s, cluster)->expected[kind];
    return all->n ? map_get(all, name_hash(s, name), &name, has_name) : NULL;
}

void lag_store_expect(struct lag_store *s, int cluster, enum lag_kind kind, struct slice name)
{
    struct lag_expected *e = lag_store_expected(s, cluster, kind, name);
    if (!e) {
        e = xcalloc(1, sizeof *e);
        e->name = lag_name_get(s, name);
        e->gap = e->reply = first_gap(s, cluster);
        map_put(&lag_cluster_at(s, cluster)->expected[kind], e->name->hash, e);
    }
    e->refs++;
}

static void expected_free(struct lag_store *s, struct lag_expected *e)
{
    lag_name_drop(s, e->name);
    free(e);
}

void lag_store_unexpect(struct lag_store *s, int cluster, enum lag_kind kind, struct slice name)
{
    struct lag_expected *e = lag_store_expected(s, cluster, kind, name);
    if (--e->refs) return;
    map_del(&lag_cluster_at(s, cluster)->expected[kind], e->name->hash, &name, has_name);
    expected_free(s, e);
}

/* ---- lists ---- */

static int by_name(const void *a, const void *b)
{
    const struct lag_name *const *const *x = a, *const *const *y = b;
    return slice_cmp(lag_name_slice(**x), lag_name_slice(**y));
}

/* All values of a map, or those that wanted says; each begins with its name. */
static void *sorted(const struct map *m, const struct slice *topic, int *n)
{
    void **v = xmalloc((m->n + 1) * sizeof *v);
    *n = 0;
    size_t it = 0;
    for (void *value; (value = map_next(m, &it));)
        if (!topic || lag_group_topic(value, *topic)) v[(*n)++] = value;
    qsort(v, (size_t)*n, sizeof *v, by_name);
    return v;
}

struct lag_topic **lag_store_topics(const struct lag_store *s, int cluster, int *n)
{
    return sorted(&lag_cluster_at(s, cluster)->topics, NULL, n);
}

struct lag_group **lag_store_groups(const struct lag_store *s, int cluster, int *n)
{
    return sorted(&lag_cluster_at(s, cluster)->groups, NULL, n);
}

struct lag_group **lag_store_readers(const struct lag_store *s, int cluster, struct slice topic, int *n)
{
    return sorted(&lag_cluster_at(s, cluster)->groups, &topic, n);
}

/* ---- all of it ---- */

void lag_store_fini(struct lag_store *s)
{
    for (int i = 0; i < s->clusters_n; i++) {
        struct lag_cluster *c = &s->clusters[i];
        MAP_FOREACH(it, struct lag_group, g, &c->groups)
        group_free(s, g);
        MAP_FOREACH(it, struct lag_topic, t, &c->topics)
        topic_free(s, t);
        MAP_FOREACH(it, struct forgotten, f, &c->forgotten) forgotten_free(s, f);
        map_fini(&c->forgotten);
        for (size_t kind = 0; kind < NELEMS(c->expected); kind++) {
            MAP_FOREACH(it, struct lag_expected, e, &c->expected[kind]) expected_free(s, e);
            map_fini(&c->expected[kind]);
        }
        map_fini(&c->groups);
        map_fini(&c->topics);
        free(c->name);
    }
    ASSERT(s->names.n == 0);
    map_fini(&s->names);
    free(s->clusters);
    *s = (struct lag_store){0};
}

/* What the heap needs for a block beside the block. */
#define HEAP_BYTES 16

size_t lag_store_bytes(const struct lag_store *s)
{
    size_t places = (size_t)s->config.intervals, bytes = s->names.cap * sizeof *s->names.slots;
    MAP_FOREACH(it, const struct lag_name, n, &s->names)
    bytes += sizeof *n + n->n + HEAP_BYTES;
    for (int i = 0; i < s->clusters_n; i++) {
        const struct lag_cluster *c = &s->clusters[i];
        bytes += (c->groups.cap + c->topics.cap) * sizeof *c->groups.slots;
        MAP_FOREACH(it, const struct lag_topic, t, &c->topics)
        bytes += sizeof *t + 4 * HEAP_BYTES +
                 (size_t)t->partitions_n * (places * sizeof *t->ends + sizeof *t->ends_n + 1 +
                                            (t->starts ? sizeof *t->starts : 0)) +
                 pace_bytes(&t->pace);
        MAP_FOREACH(it, const struct lag_group, g, &c->groups)
        {
            bytes += sizeof *g + 2 * HEAP_BYTES + (size_t)g->topics_cap * sizeof *g->topics;
            for (int j = 0; j < g->topics_n; j++)
                for (int32_t k = 0; k < g->topics[j].partitions_n; k++) {
                    const struct lag_partition *p = &g->topics[j].partitions[k];
                    bytes += sizeof *p + (p->commits ? places * sizeof *p->commits + HEAP_BYTES : 0) +
                             (p->unread ? sizeof *p->unread + HEAP_BYTES : 0);
                }
        }
    }
    return bytes;
}

static void check_group(const struct lag_store *s, const struct lag_group *g, int64_t *partitions_n)
{
    for (int i = 0; i < g->topics_n; i++) {
        const struct lag_group_topic *t = &g->topics[i];
        ASSERT(i == 0 || slice_cmp(lag_name_slice(t[-1].name), lag_name_slice(t->name)) < 0);
        *partitions_n += t->partitions_n;
        for (int32_t j = 0; j < t->partitions_n; j++) {
            const struct lag_partition *p = &t->partitions[j];
            ASSERT(p->commits_n <= (p->commits ? s->config.intervals : 0));
            ASSERT(p->polled_n <= p->commits_n);
            for (int k = 1; k < p->commits_n; k++) ASSERT(p->commits[k - 1].order < p->commits[k].order);
        }
    }
}

void lag_store_check(const struct lag_store *s)
{
    int64_t groups_n = 0, partitions_n = 0;
    for (int i = 0; i < s->clusters_n; i++) {
        groups_n += (int64_t)s->clusters[i].groups.n;
        MAP_FOREACH(it, const struct lag_group, g, &s->clusters[i].groups)
        check_group(s, g, &partitions_n);
    }
    ASSERT(groups_n == s->groups_n);
    ASSERT(partitions_n == s->partitions_n);
    MAP_FOREACH(it, const struct lag_name, n, &s->names)
    ASSERT(n->refs > 0);
}
