/* 1. A series holds the samples of the open minute, and lives as long as it has one or a window.
 * 2. They are stored when the minute ends, before a read, and at the exit; with a window, after each sample.
 * 3. A window's datapoints are in order of time. From known_s on, it lacks none that was sampled.
 * 4. One window is loaded at a time, because the history's queue is shorter than the list of alarms. */
#include "cloudwatch/series.h"
#include "base/grow.h"
#include "base/hash.h"
#include "base/logline.h"

#include <math.h>
#include <stdlib.h>

_Static_assert(RULE_ROLLING_ESTIMATED_TIME_LAG_MAX + 1 == HISTORY_METRICS, "a column for each metric");

struct series_key {
    int cluster;
    struct slice group, topic;
};
struct series {
    int cluster;
    bool sampled, unsaved; /* in the open minute */
    bool offline;          /* which has been logged */
    struct lag_name *group, *topic;
    int64_t samples[HISTORY_METRICS][HISTORY_SAMPLES];
    struct series_window *windows[HISTORY_METRICS];
};
struct series_window {
    struct series *series;
    enum rule_metric metric;
    int refs;
    struct series_window *observed; /* held: that of the cluster's own series, which has NULL here */
    struct series_window *floor;    /* owned: the lower bounds of partial observations, or NULL */
    int64_t span_s, known_s;
    int64_t blind_s; /* before this, the lack of a sample may mean that the value was unknown */
    int64_t made_s;  /* before this, only the cluster's series tells of that */
    struct history_datapoint *v;
    int n, cap;
    struct list link; /* in the queue, which holds a reference */
    bool queued;
};
struct sampler {
    struct monitor *monitor;
    struct history *history;
    struct map series;
    int64_t first_s, minute_s; /* of the first sample, and of the open minute */
    int64_t end_s;             /* of the last sample */
    struct list queue;         /* windows to load; the first is under way */
    int64_t load_from_s, load_span_s;
    bool loading;
};

/* ---- summaries ---- */
/* Samples are whole numbers, so times are in milliseconds. */
static double metric_scale(enum rule_metric metric)
{
    return metric <= RULE_MAX_OFFSET_LAG ? 1 : 1000;
}
static int64_t sample_of(enum rule_metric metric, double value)
{
    return llround(fmin(value * metric_scale(metric), 0x1p62));
}
static int datapoints_before(const struct history_datapoint *v, int n, int64_t time_s)
{
    int low = 0;
    while (low < n) {
        int mid = (low + n) / 2;
        if (v[mid].time_s < time_s) low = mid + 1;
        else n = mid;
    }
    return low;
}
/* Moves *part into *all, as at most this many values of the same mean. */
static void summary_take(struct alarm_period *all, struct alarm_period *part, int64_t values_max)
{
    if (part->samples > values_max) {
        part->sum = part->sum / (double)part->samples * (double)values_max;
        part->samples = values_max;
    }
    alarm_period_join(all, part);
    *part = (struct alarm_period){0};
}
struct alarm_period series_summary(const struct history_datapoint *v, int n, enum rule_metric metric,
                                   int64_t from_s, int64_t to_s)
{
    struct alarm_period all = {0}, part = {0};
    int64_t minutes = (to_s - from_s) / 60;
    for (int i = datapoints_before(v, n, from_s / 60 * 60); i < n && v[i].time_s < to_s; i++) {
        const struct history_datapoint *d = &v[i];
        if (d->step_s > 60) {
            if (minutes)
                summary_take(&all, &(struct alarm_period){d->sum, d->least, d->most, d->minutes}, minutes);
            continue;
        }
        for (int64_t k = 0, t = d->time_s; k < HISTORY_SAMPLES; k++, t += HISTORY_SAMPLE_S)
            if (d->samples[k] >= 0 && t >= from_s && t < to_s) alarm_period_add(&part, (double)d->samples[k]);
        if (minutes) summary_take(&all, &part, 1);
    }
    summary_take(&all, &part, 1);
    double scale = metric_scale(metric);
    return (struct alarm_period){all.sum / scale, all.least / scale, all.most / scale, all.samples};
}

/* ---- series ---- */
static struct series_key key_of_series(const struct series *x)
{
    return (struct series_key){x->cluster, lag_name_slice(x->group), lag_name_slice(x->topic)};
}
static struct series_key key_of_metric(const struct metric *m)
{
    return (struct series_key){m->cluster, slice_cstr(m->group), slice_cstr(m->topic)};
}
static struct series_key key_of_cluster(int cluster)
{
    return (struct series_key){cluster, slice_cstr(""), slice_cstr("")};
}
static uint64_t key_hash(const struct sampler *s, struct series_key k)
{
    uint64_t seed = s->monitor->store.config.seed + (uint64_t)k.cluster;
    return hash_bytes(hash_bytes(seed, k.group.p, k.group.n), k.topic.p, k.topic.n);
}
static bool series_has_key(const void *value, const void *key)
{
    const struct series_key a = key_of_series(value), *b = key;
    return a.cluster == b->cluster && slice_eq(a.group, b->group) && slice_eq(a.topic, b->topic);
}
static struct series *series_find(const struct sampler *s, struct series_key k)
{
    return map_get(&s->series, key_hash(s, k), &k, series_has_key);
}
static struct series *series_find_or_add(struct sampler *s, struct series_key k)
{
    struct series *x = series_find(s, k);
    if (x) return x;
    x = xcalloc(1, sizeof *x);
    x->cluster = k.cluster;
    x->group = lag_name_get(&s->monitor->store, k.group);
    x->topic = lag_name_get(&s->monitor->store, k.topic);
    memset(x->samples, -1, sizeof x->samples);
    map_put(&s->series, key_hash(s, k), x);
    return x;
}
static void series_free(struct sampler *s, struct series *x)
{
    lag_name_drop(&s->monitor->store, x->group);
    lag_name_drop(&s->monitor->store, x->topic);
    free(x);
}
static bool series_has_window(const struct series *x)
{
    for (int i = 0; i < HISTORY_METRICS; i++)
        if (x->windows[i]) return true;
    return false;
}
static struct history_datapoint series_open_minute(const struct sampler *s, const struct series *x,
                                                   enum rule_metric metric)
{
    struct history_datapoint d = {.time_s = s->minute_s, .step_s = 60};
    memcpy(d.samples, x->samples[metric], sizeof d.samples);
    return d;
}

/* ---- the history ---- */
static struct history_minute series_take_unsaved(const struct sampler *s, struct series *x)
{
    struct history_minute m = {.cluster = slice_cstr(s->monitor->store.clusters[x->cluster].name),
                               .group = lag_name_slice(x->group),
                               .topic = lag_name_slice(x->topic),
                               .time_s = s->minute_s};
    memcpy(m.samples, x->samples, sizeof m.samples);
    x->unsaved = false;
    return m;
}
static void sampler_save(struct sampler *s, bool all)
{
    struct history_minute *v = NULL;
    int n = 0, cap = 0;
    if (!s->history) return;
    MAP_FOREACH(it, struct series, x, &s->series)
    {
        if (!x->unsaved || !(all || series_has_window(x))) continue;
        v = grown(v, n, &cap, sizeof *v);
        v[n++] = series_take_unsaved(s, x);
    }
    if (n) history_write_minutes(s->history, v, n);
    free(v);
}
void sampler_read(struct sampler *s, const struct metric *m, int64_t from_s, int64_t to_s,
                  history_datapoints_cb *done, void *arg)
{
    struct series *x = series_find(s, key_of_metric(m));
    if (s->history) {
        const struct history_question q = {.cluster = s->monitor->store.clusters[m->cluster].name,
                                           .group = m->group,
                                           .topic = m->topic,
                                           .from_s = from_s / 60 * 60,
                                           .to_s = to_s};
        if (x && x->unsaved) {
            const struct history_minute minute = series_take_unsaved(s, x);
            history_write_minutes(s->history, &minute, 1);
        }
        history_ask_datapoints(s->history, &q, (int)m->which, done, arg);
    } else if (!x) done(arg, NULL, 0);
    else if (x->windows[m->which]) done(arg, x->windows[m->which]->v, x->windows[m->which]->n);
    else {
        const struct history_datapoint d = series_open_minute(s, x, m->which);
        done(arg, &d, 1);
    }
}

/* ---- windows ---- */
/* d is not older than the window's last datapoint. As in the history, a sample is never replaced. */
static void window_append(struct series_window *w, const struct history_datapoint *d)
{
    struct history_datapoint *last = w->n ? &w->v[w->n - 1] : NULL;
    if (!last || d->time_s >= last->time_s + last->step_s) {
        w->v = grown(w->v, w->n, &w->cap, sizeof *w->v);
        w->v[w->n++] = *d;
    } else if (last->step_s == 60 && d->step_s == 60)
        for (int i = 0; i < HISTORY_SAMPLES; i++)
            if (last->samples[i] < 0) last->samples[i] = d->samples[i];
}
static void window_advance(struct series_window *w, struct history_datapoint d)
{
    w->n = datapoints_before(w->v, w->n, d.time_s + 1); /* the clock may have been set back */
    window_append(w, &d);
    int expired = datapoints_before(w->v, w->n, d.time_s - w->span_s);
    if (!expired) return;
    w->known_s = max_i64(w->known_s, d.time_s - w->span_s);
    w->n -= expired;
    memmove(w->v, w->v + expired, (size_t)w->n * sizeof *w->v);
}
static void window_update(const struct sampler *s, struct series_window *w)
{
    window_advance(w, series_open_minute(s, w->series, w->metric));
}
static void window_merge(struct series_window *w, const struct history_datapoint *stored, int stored_n)
{
    struct history_datapoint *own = w->v;
    int own_n = w->n;
    w->v = NULL;
    w->n = w->cap = 0;
    for (int i = 0, k = 0; i < stored_n || k < own_n;)
        if (k == own_n || (i < stored_n && stored[i].time_s <= own[k].time_s)) window_append(w, &stored[i++]);
        else window_append(w, &own[k++]);
    free(own);
}
static void windows_load(struct sampler *s);
static void windows_load_cb(void *arg, const struct history_datapoint *v, int n)
{
    struct sampler *s = arg;
    struct series_window *w = LIST_ENTRY(s->queue.next, struct series_window, link);
    if (n >= 0) {
        window_merge(w, v, n);
        w->known_s = min_i64(w->known_s, s->load_from_s);
    }
    bool whole = w->span_s == s->load_span_s; /* otherwise another alarm needs more of it */
    if (whole) list_remove(&w->link);
    w->queued = !whole;
    s->loading = false;
    windows_load(s);
    if (whole) series_window_put(w);
}
static void windows_load(struct sampler *s)
{
    if (!s->history || s->loading || list_empty(&s->queue)) return;
    const struct series_window *w = LIST_ENTRY(s->queue.next, struct series_window, link);
    const struct series *x = w->series;
    const struct metric m = {
        .cluster = x->cluster, .group = x->group->s, .topic = x->topic->s, .which = w->metric};
    s->loading = true;
    s->load_span_s = w->span_s;
    s->load_from_s = s->minute_s - w->span_s;
    sampler_read(s, &m, s->load_from_s, s->minute_s + 60, windows_load_cb, s);
}
static void window_add_floor(const struct sampler *s, struct series_window *w, double value)
{
    struct history_datapoint d = {.time_s = s->minute_s, .step_s = 60};
    memset(d.samples, -1, sizeof d.samples);
    d.samples[(s->end_s - HISTORY_SAMPLE_S) % 60 / HISTORY_SAMPLE_S] = sample_of(w->metric, value);
    if (!w->floor) w->floor = xcalloc(1, sizeof *w->floor);
    w->floor->span_s = w->span_s;
    window_advance(w->floor, d);
}
/* A value that exists, but cannot be seen, is not missing data. */
static void series_note_unknown(struct sampler *s, struct series *x)
{
    struct monitor *m = s->monitor;
    const struct series_key k = key_of_series(x);
    if (!k.topic.n) return;
    const struct rule_sample now = rule_sample(&m->store, k.cluster, k.group, k.topic, monitor_now_ms(m));
    bool offline = lag_gap_is_failure(now.lag.gap);
    if (offline && !x->offline)
        logline(LOG_WARN, m->store.clusters[k.cluster].name, "the lag of %s in %s is unknown: %s",
                x->group->s, x->topic->s, lag_gap_text(now.lag.gap));
    x->offline = offline;

    bool partial = now.lag.state == LAG_STATE_PARTIAL;
    bool pending =
        now.lag.gap == LAG_GAP_PENDING && lag_store_group(&m->store, k.cluster, k.group, monitor_now_ms(m));
    for (int i = 0; i < HISTORY_METRICS; i++) {
        struct series_window *w = x->windows[i];
        if (w && (offline || pending || (now.lag.records >= 0 && now.values[i] < 0))) w->blind_s = s->end_s;
        if (w && partial && now.values[i] >= 0) window_add_floor(s, w, now.values[i]);
    }
}
static struct series_window *window_get(struct sampler *s, struct series_key k, enum rule_metric metric,
                                        int64_t span_s)
{
    struct series *x = series_find_or_add(s, k);
    struct series_window *w = x->windows[metric];
    if (!w) {
        w = x->windows[metric] = xmalloc(sizeof *w);
        *w = (struct series_window){
            .series = x, .metric = metric, .known_s = max_i64(s->first_s, s->minute_s), .made_s = s->end_s};
        window_update(s, w);
        series_note_unknown(s, x);
    }
    w->refs++;
    if (span_s > w->span_s && s->history && !w->queued) {
        w->refs++;
        w->queued = true;
        list_push_back(&s->queue, &w->link);
    }
    w->span_s = max_i64(w->span_s, span_s);
    return w;
}
struct series_window *series_window_get(struct sampler *s, const struct metric *m, int64_t span_s)
{
    ASSERT(s->first_s && *m->topic);
    struct series_window *w = window_get(s, key_of_metric(m), m->which, span_s), *was = w->observed;
    w->observed = window_get(s, key_of_cluster(m->cluster), RULE_SUM_OFFSET_LAG, span_s);
    series_window_put(was);
    windows_load(s);
    return w;
}
void series_window_put(struct series_window *w)
{
    if (!w || --w->refs) return;
    series_window_put(w->observed);
    w->series->windows[w->metric] = NULL;
    if (w->floor) free(w->floor->v);
    free(w->floor);
    free(w->v);
    free(w);
}
bool series_window_ready(const struct series_window *w)
{
    return !w->queued && !w->observed->queued;
}
struct alarm_period series_window_summary(const struct series_window *w, int64_t from_s, int64_t to_s,
                                          int64_t *observed)
{
    const struct series_window *o = w->observed;
    const struct alarm_period p = series_summary(w->v, w->n, w->metric, from_s, to_s);
    int64_t seen_s = max_i64(from_s, max_i64(w->known_s, w->blind_s));
    if (seen_s < w->made_s &&
        series_summary(o->v, o->n, o->metric, seen_s, min_i64(to_s, w->made_s)).most > 0)
        seen_s = w->made_s;
    *observed = max_i64(p.samples, series_summary(o->v, o->n, o->metric, seen_s, to_s).samples);
    return p;
}
struct alarm_period series_window_floor(const struct series_window *w, int64_t from_s, int64_t to_s)
{
    if (!w->floor) return (struct alarm_period){0};
    return series_summary(w->floor->v, w->floor->n, w->metric, from_s, to_s);
}

/* ---- sampling ---- */
static void sampler_open_minute(struct sampler *s, int64_t minute_s)
{
    struct map kept;
    map_init(&kept);
    sampler_save(s, true);
    MAP_FOREACH(it, struct series, x, &s->series)
    {
        if (!x->sampled && !series_has_window(x)) {
            series_free(s, x);
            continue;
        }
        x->sampled = false;
        memset(x->samples, -1, sizeof x->samples);
        map_put(&kept, key_hash(s, key_of_series(x)), x);
    }
    map_fini(&s->series);
    s->series = kept;
    s->minute_s = minute_s;
}
static void series_add(struct sampler *s, struct series_key k, int64_t slot,
                       const double values[HISTORY_METRICS])
{
    struct series *x = series_find_or_add(s, k);
    x->sampled = x->unsaved = true;
    for (enum rule_metric m = 0; m < HISTORY_METRICS; m++) {
        if (values[m] >= 0) x->samples[m][slot] = sample_of(m, values[m]);
        if (x->windows[m]) window_update(s, x->windows[m]);
    }
}
static void cluster_sample(struct sampler *s, const struct watch *w, int64_t slot)
{
    int cluster = watch_cluster(w);
    const struct lag_store *store = &s->monitor->store;
    int64_t now_ms = monitor_now_ms(s->monitor);
    const struct lag_name *group;
    enum lag_gap gap = lag_cluster_gap(store, cluster, NULL, NULL, now_ms, &group);
    /* The cluster's sample says that it was observed, and is 1 if some lag could not be measured. */
    if (watch_ready(w) && gap < LAG_GAP_STALE)
        series_add(s, key_of_cluster(cluster), slot,
                   (double[HISTORY_METRICS]){[RULE_SUM_OFFSET_LAG] = lag_gap_is_failure(gap)});
    MAP_FOREACH(it, const struct lag_group, g, &store->clusters[cluster].groups)
    for (int i = 0; i < g->topics_n; i++) {
        const struct series_key k = {cluster, lag_name_slice(g->name), lag_name_slice(g->topics[i].name)};
        const struct lag_observation lag = lag_observe_topic(store, cluster, &g->topics[i], now_ms);
        const struct rule_sample x = rule_sample_of(lag, &g->topics[i]);
        if (lag_measured(lag) >= 0) series_add(s, k, slot, x.values);
    }
}
void sampler_sample(struct sampler *s, int64_t end_s)
{
    int64_t time_s = end_s - HISTORY_SAMPLE_S;
    bool first = !s->first_s;
    if (first) s->first_s = time_s;
    if (time_s / 60 * 60 != s->minute_s) sampler_open_minute(s, time_s / 60 * 60);
    for (int i = 0; i < s->monitor->watches_n; i++)
        cluster_sample(s, s->monitor->watches[i], time_s % 60 / HISTORY_SAMPLE_S);
    s->end_s = end_s;
    MAP_FOREACH(it, struct series, x, &s->series)
    {
        if (series_has_window(x)) series_note_unknown(s, x);
    }
    sampler_save(s, first || end_s % 60 == 0);
}

struct sampler *sampler_new(struct monitor *m, struct history *history)
{
    struct sampler *s = xcalloc(1, sizeof *s);
    s->monitor = m;
    s->history = history;
    map_init(&s->series);
    list_init(&s->queue);
    return s;
}
void sampler_free(struct sampler *s)
{
    struct shard *shard = s->monitor->shard;
    sampler_save(s, true);
    while (s->loading) shard_turn(shard, os_mono_ns(shard->os) + 1000000);
    MAP_FOREACH(it, struct series, x, &s->series)
    {
        ASSERT(!series_has_window(x));
        series_free(s, x);
    }
    map_fini(&s->series);
    free(s);
}
