/* The lists of topics and groups: searched, sorted and cut to the rows that the page shows. */
#include "console/console_int.h"
#include "console/brokers.h"
#include "console/status.h"

#include <stdlib.h>
#include <strings.h>

#define ROWS_MAX 500
#define RATE_MS 60000
#define RATE_MS_MIN 10000

struct row {
    const char *name;
    double rank; /* the sorted column; 0 if that is the name */
    const void *item;
};

static int row_cmp(const void *a, const void *b)
{
    const struct row *x = a, *y = b;
    if (x->rank != y->rank) return x->rank < y->rank ? -1 : 1;
    int order = strcasecmp(x->name, y->name);
    return order ? order : strcmp(x->name, y->name);
}

/* Every word of the search must occur in the name. */
static bool name_found(const char *name, const char *search)
{
    char word[256];
    for (size_t n; *search; search += n + strspn(search + n, " ")) {
        n = min_size(strcspn(search, " "), sizeof word - 1);
        memcpy(word, search, n);
        word[n] = 0;
        if (!strcasestr(name, word)) return false;
    }
    return true;
}

static const char *search_of(struct ask *a)
{
    const char *search = ask_text(a, "search", "");
    return arena_strndup(&a->arena, search, strnlen(search, 500));
}

void lists_freshness(struct ask *a)
{
    const struct cluster *c = a->cluster;
    int64_t age_ms = c->heard_ms ? max_i64(os_wall_ms(a->console->shard.os) - c->heard_ms, 0) : -1;
    ask_put(a, "{s:o, s:o, s:b}", "age_ms", json_of_count(age_ms), "trouble",
            json_of_text(slice_cstr(cluster_trouble(c))), "refreshing", c->refreshing);
}

static void rows_put(struct ask *a, struct row *v, size_t n,
                     json_t *(*describe)(struct ask *a, const void *item))
{
    size_t skip = (size_t)ask_number(a, "skip", 0, 0, INT32_MAX),
           limit = (size_t)ask_number(a, "limit", 50, 1, ROWS_MAX);
    bool descending = ask_flag(a, "descending"),
         reversed = descending && strcmp(ask_text(a, "sort", "name"), "name") == 0;
    json_t *rows = json_array();
    for (size_t i = 0; descending && i < n; i++) v[i].rank = -v[i].rank;
    qsort(v, n, sizeof *v, row_cmp);
    for (size_t i = skip; i < n && i < skip + limit; i++)
        json_array_append_new(rows, describe(a, v[reversed ? n - 1 - i : i].item));
    ask_put(a, "{s:o, s:I}", "rows", rows, "total", (json_int_t)n);
    lists_freshness(a);
}

/* ---- topics ---- */
struct topic_facts {
    int64_t records; /* -1: unknown */
    double rate;
    int offline;
};

static const char *topic_name(const struct watched_topic *t)
{
    return (const char *)t->name.p;
}

static struct topic_facts topic_facts(const struct cluster *c, const struct watched_topic *t)
{
    const struct lag_topic *log = lag_store_topic(&c->console->store, watch_cluster(c->watch), t->name);
    struct topic_facts f = {0};
    bool known = true;
    for (int32_t i = 0; i < t->partitions_n; i++) {
        const struct watched_partition *p = &t->partitions[i];
        double rate = log ? pace_rate(&log->pace, i, RATE_MS) : 0;
        known = known && p->start >= 0 && p->end >= 0 &&
                !__builtin_add_overflow(f.records, max_i64(p->end - p->start, 0), &f.records);
        f.rate += rate > 0 ? rate : 0;
        f.offline += p->leader < 0;
    }
    /* Three records in a topic's first 10 ms are not 300 a second. */
    if (log && log->pace.rows_n)
        f.rate *=
            (double)min_i64(log->pace.times_ms[log->pace.rows_n - 1] - log->pace.times_ms[0], RATE_MS_MIN) /
            RATE_MS_MIN;
    if (!known) f.records = -1;
    return f;
}

static json_t *topic_row(struct ask *a, const void *item)
{
    const struct watched_topic *t = item;
    struct topic_facts f = topic_facts(a->cluster, t);
    return json_pack("{s:o, s:i, s:i, s:o, s:f, s:i, s:i, s:o, s:o}", "name", json_of_text(t->name),
                     "partitions", t->partitions_n, "replicas", t->replicas_n, "records",
                     json_of_count(f.records), "rate", f.rate, "under_replicated", t->under_replicated,
                     "offline", f.offline, "bytes", json_of_count(sizes_of(a->cluster->sizes, topic_name(t))),
                     "remote_bytes", json_of_count(sizes_remote_of(a->cluster->sizes, topic_name(t))));
}

static double topic_rank(const struct cluster *c, const struct watched_topic *t, const char *column)
{
    if (strcmp(column, "name") == 0) return 0;
    if (strcmp(column, "partitions") == 0) return t->partitions_n;
    if (strcmp(column, "replicas") == 0) return t->replicas_n;
    if (strcmp(column, "bytes") == 0) return (double)sizes_of(c->sizes, topic_name(t));
    struct topic_facts f = topic_facts(c, t);
    if (strcmp(column, "records") == 0) return (double)f.records;
    return strcmp(column, "rate") == 0 ? f.rate : f.offline * 1e6 + t->under_replicated;
}

static void topic_put(struct ask *a, const char *name)
{
    const struct watched_topic *t = watch_topic(a->cluster->watch, slice_cstr(ask_topic(a, name, ROLE_SEE)));
    json_t *offsets = json_array();
    for (int32_t i = 0; t && i < t->partitions_n; i++)
        json_array_append_new(offsets, json_pack("{s:o, s:o}", "start", json_of_count(t->partitions[i].start),
                                                 "end", json_of_count(t->partitions[i].end)));
    ask_put(a, "{s:o?, s:o}", "topic", t ? topic_row(a, t) : NULL, "offsets", offsets);
    lists_freshness(a);
}

void lists_topics(struct ask *a)
{
    const char *search = search_of(a), *column = ask_text(a, "sort", "name"),
               *one = ask_text(a, "topic", NULL);
    bool internal = ask_flag(a, "internal") || *search;
    size_t n = 0, it = 0;
    if (ask_flag(a, "sizes")) ask_put(a, "{s:b}", "measuring", sizes_refresh(a->cluster->sizes));
    if (one) {
        topic_put(a, one);
        return;
    }
    while (watch_next_topic(a->cluster->watch, &it)) n++;
    struct row *v = arena_zalloc(&a->arena, n, sizeof *v);
    n = it = 0;
    for (const struct watched_topic *t; (t = watch_next_topic(a->cluster->watch, &it));)
        if ((internal || *topic_name(t) != '_') && name_found(topic_name(t), search) &&
            ask_role(a, topic_name(t)))
            v[n++] = (struct row){topic_name(t), topic_rank(a->cluster, t, column), t};
    rows_put(a, v, n, topic_row);
}

/* ---- groups ---- */
static json_t *group_row(struct ask *a, const void *item)
{
    const struct listed_group *g = item;
    struct lag_total lag = lags_total(a->cluster, g->name, ask_text(a, "topic", NULL));
    json_t *row =
        json_pack("{s:o, s:o, s:o, s:i, s:o}", "name", json_of_text(slice_cstr(g->name)), "type",
                  json_of_text(slice_cstr(g->type)), "state", json_of_text(slice_cstr(g->state)), "topics",
                  lag.group ? lag.group->topics_n : 0, "findings", status_findings(a->cluster, g));
    json_object_set_new(row, "send_back", json_boolean(diagnosis_is_send_back(slice_cstr(g->name))));
    lags_describe(&lag, row);
    return row;
}

static double group_rank(struct cluster *c, const struct listed_group *g, const char *topic,
                         const char *column)
{
    if (strcmp(column, "name") == 0) return 0;
    if (strcmp(column, "status") == 0) return status_level(c, g);
    struct lag_total lag = lags_total(c, g->name, topic);
    return (double)(strcmp(column, "lag") == 0 ? lag.observed.records : lag.behind_ms);
}

void lists_groups(struct ask *a)
{
    const struct group_list *all = &a->cluster->groups;
    const char *search = search_of(a), *column = ask_text(a, "sort", "name"),
               *topic = ask_text(a, "topic", NULL);
    struct row *v = arena_zalloc(&a->arena, all->n, sizeof *v);
    size_t n = 0;
    for (size_t i = 0; i < all->n; i++) {
        const struct listed_group *g = &all->v[i];
        if (!name_found(g->name, search) || !ask_role(a, g->name)) continue;
        if (!topic || lags_total(a->cluster, g->name, topic).reads)
            v[n++] = (struct row){g->name, group_rank(a->cluster, g, topic, column), g};
    }
    rows_put(a, v, n, group_row);
    ask_put(a, "{s:b}", "measuring", group_survey_busy(a->cluster->survey));
}

void lists_summary(struct ask *a)
{
    const struct cluster *c = a->cluster;
    json_int_t topics = 0, partitions = 0, groups = 0;
    double rate = 0;
    size_t it = 0;
    for (const struct watched_topic *t; (t = watch_next_topic(c->watch, &it));) {
        if (*topic_name(t) == '_' || !ask_role(a, topic_name(t))) continue;
        topics++;
        partitions += t->partitions_n;
        rate += topic_facts(c, t).rate;
    }
    for (size_t i = 0; i < c->groups.n; i++) groups += ask_role(a, c->groups.v[i].name) != ROLE_NONE;
    brokers_put(a);
    ask_put(a, "{s:I, s:I, s:I, s:f}", "topics", topics, "partitions", partitions, "groups", groups, "rate",
            rate);
    lists_freshness(a);
}
