/* States are saved some at a time, so that there is never much of them in memory: topics first, then groups.
 *
 *   first minute: load -> loaded -> each tenth minute, and at the end: save_begin -> save_some -> ... -> over
 */
#include "monitor/record.h"
#include "kp/kp.h"
#include "lag/keep.h"

#include <stdlib.h>

#define SAVE_MINUTES 10
#define SLICE_BYTES (256 << 10)
#define SLICE_STATES 256
#define INCIDENTS_MS 1000           /* between two looks for changed incidents */
#define INCIDENTS_TOPIC "incidents" /* their state has neither a cluster nor a group */

struct record {
    struct shard *shard;
    struct history *history;
    struct monitor *monitor;
    int loading;    /* clusters that are being loaded */
    bool *restored; /* for each cluster; the others keep their saved states */
    int minutes; /* since the last save */
    struct timer incidents;
    /* ---- a save ---- */
    bool saving;
    int64_t save_ms;
    int cluster;
    bool groups;
    struct lag_name **names; /* held */
    int names_n, names_at;
};

struct record *record_new(struct shard *s, const struct lag_config *config)
{
    const struct lag_conf_history *c = &config->history;
    if (!*c->file) return NULL;
    struct record *r = xcalloc(1, sizeof *r);
    r->shard = s;
    r->restored = xcalloc((size_t)config->clusters_n + 1, sizeof *r->restored);
    r->history = history_new(s->os, &(struct history_conf){.path = c->file,
                                                           .minutes_s = c->keep_minutes_s,
                                                           .tens_s = c->keep_ten_minutes_s,
                                                           .hours_s = c->keep_hours_s});
    return r;
}
struct history *record_history(struct record *r)
{
    return r ? r->history : NULL;
}
void record_decided(struct record *r, int64_t now_ms, const char *source, const char *subject,
                    const char *text)
{
    history_decide(r->history, &(struct history_decision){now_ms, source, subject, text, NULL});
}

/* ---- what a restart takes up ---- */
static struct watch *watch_of(const struct monitor *m, int cluster)
{
    int i = 0;
    while (watch_cluster(m->watches[i]) != cluster) i++;
    return m->watches[i];
}
static void loaded_one(void *arg, const struct history_state *s)
{
    struct record *r = arg;
    struct monitor *m = r->monitor;
    int cluster = lag_store_cluster(&m->store, s->cluster);
    const struct watched_topic *t = cluster < 0 ? NULL : watch_topic(watch_of(m, cluster), s->topic);
    if (!t || !slice_eq(s->id, slice_of(t->id.b, sizeof t->id.b))) return; /* gone, or made anew */
    int64_t now = monitor_now_ms(r->monitor);
    if (s->group.n) (void)keep_windows_back(&m->store, cluster, s->group, s->topic, s->bytes);
    else (void)keep_pace_back(&m->store, cluster, s->topic, s->bytes, now);
}
static void loaded(void *arg)
{
    ((struct record *)arg)->loading--;
}
static void load(struct record *r)
{
    for (int i = 0; i < r->monitor->store.clusters_n; i++) {
        if (r->restored[i] || r->saving || !watch_ready(watch_of(r->monitor, i))) continue;
        r->restored[i] = true;
        r->loading++;
        history_load(r->history, slice_cstr(r->monitor->store.clusters[i].name), loaded_one, loaded, r);
    }
}

/* ---- incidents, which are saved as soon as they change ---- */
static void incidents_save(struct record *r)
{
    struct kp_writer bytes = {0};
    if (!r->monitor->notify.changed) return;
    lag_notify_save(&r->monitor->notify, &bytes);
    const struct slice none = slice_cstr("");
    const struct history_state state = {none, none, slice_cstr(INCIDENTS_TOPIC), none,
                                        kp_writer_slice(&bytes)};
    history_save(r->history, monitor_now_ms(r->monitor), &state, 1, NULL, NULL);
    kp_writer_fini(&bytes);
}
static void incidents_check(struct timer *t, struct shard *s)
{
    incidents_save(CONTAINER_OF(t, struct record, incidents));
    timer_set_ms(s, t, INCIDENTS_MS);
}
static void incidents_take(void *arg, const struct history_state *s)
{
    struct monitor *m = ((struct record *)arg)->monitor;
    lag_notify_restore(&m->notify, s->bytes, monitor_now_ms(m));
}
static void incidents_loaded(void *arg)
{
    struct record *r = arg;
    r->monitor->restoring = false;
    r->incidents.fire = incidents_check;
    timer_set_ms(r->shard, &r->incidents, INCIDENTS_MS);
}
void record_begin(struct record *r, struct monitor *m)
{
    if (!r || !m->config->notifiers_n) return;
    r->monitor = m;
    m->restoring = true;
    history_load(r->history, slice_cstr(""), incidents_take, incidents_loaded, r);
}

/* ---- saving ---- */
static void names_drop(struct record *r)
{
    for (; r->names_at < r->names_n; r->names_at++) lag_name_drop(&r->monitor->store, r->names[r->names_at]);
    free(r->names);
    r->names = NULL;
}
static void names_take(struct record *r)
{
    const struct lag_cluster *c = &r->monitor->store.clusters[r->cluster];
    const struct map *of = r->groups ? &c->groups : &c->topics;
    size_t it = 0;
    r->names = xmalloc(of->n * sizeof *r->names + 1);
    r->names_n = r->names_at = 0;
    for (struct lag_name **begins; r->restored[r->cluster] && (begins = map_next(of, &it));) {
        /* Both begin with their name. */
        lag_name_hold(*begins);
        r->names[r->names_n++] = *begins;
    }
}

struct slice_of_states {
    struct history_state v[SLICE_STATES];
    size_t from[SLICE_STATES];
    int n;
    struct strbuf bytes;
};
static void state_begin(struct slice_of_states *s, const struct record *r, struct slice group,
                        struct slice topic)
{
    const struct watched_topic *t = watch_topic(watch_of(r->monitor, r->cluster), topic);
    s->from[s->n] = s->bytes.n;
    s->v[s->n++] = (struct history_state){.cluster = slice_cstr(r->monitor->store.clusters[r->cluster].name),
                                          .group = group,
                                          .topic = topic,
                                          .id = t ? slice_of(t->id.b, sizeof t->id.b) : slice_cstr("")};
}
static void save_topic(struct slice_of_states *s, const struct record *r, struct slice name)
{
    const struct lag_topic *t = lag_store_topic(&r->monitor->store, r->cluster, name);
    if (!t) return;
    state_begin(s, r, slice_cstr(""), lag_name_slice(t->name));
    keep_pace(t, &s->bytes);
}
/* False: there was no room for all of its topics. */
static bool save_group(struct slice_of_states *s, const struct record *r, struct slice name)
{
    struct lag_store *store = &r->monitor->store;
    const struct lag_group *g = lag_store_group(store, r->cluster, name, monitor_now_ms(r->monitor));
    if (g && s->n && s->n + g->topics_n > SLICE_STATES) return false;
    for (int i = 0; g && i < g->topics_n && s->n < SLICE_STATES; i++) {
        state_begin(s, r, lag_name_slice(g->name), lag_name_slice(g->topics[i].name));
        keep_windows(&g->topics[i], &s->bytes);
    }
    return true;
}

static void save_some(void *arg)
{
    struct record *r = arg;
    struct lag_store *store = &r->monitor->store;
    struct slice_of_states *s = xcalloc(1, sizeof *s);
    while (r->cluster < store->clusters_n && s->bytes.n < SLICE_BYTES && s->n < SLICE_STATES) {
        if (!r->names) names_take(r);
        if (r->names_at < r->names_n) {
            struct lag_name *name = r->names[r->names_at];
            if (!r->groups) save_topic(s, r, lag_name_slice(name));
            else if (!save_group(s, r, lag_name_slice(name))) break;
            lag_name_drop(store, name);
            r->names_at++;
            continue;
        }
        names_drop(r);
        if (s->n) { /* the next ones may be another cluster's */
            r->cluster += r->groups;
            r->groups = !r->groups;
            break;
        }
        if (r->groups) r->cluster++;
        r->groups = !r->groups;
    }
    for (int i = 0; i < s->n; i++)
        s->v[i].bytes =
            slice_of(s->bytes.s + s->from[i], (i + 1 < s->n ? s->from[i + 1] : s->bytes.n) - s->from[i]);
    r->saving = s->n > 0;
    if (s->n) history_save(r->history, r->save_ms, s->v, s->n, save_some, r);
    else
        for (int i = 0; i < store->clusters_n; i++)
            if (r->restored[i]) history_save_end(r->history, slice_cstr(store->clusters[i].name), r->save_ms);
    strbuf_fini(&s->bytes);
    free(s);
}
static void save_begin(struct record *r)
{
    if (r->saving || r->loading) return;
    r->minutes = 0;
    r->save_ms = monitor_now_ms(r->monitor);
    r->cluster = 0;
    r->groups = false;
    save_some(r);
}

/* ---- each minute ---- */
static void add_point(struct history_batch *b, const struct lag_store *s, int cluster,
                      const struct lag_group *g, const struct lag_group_topic *t, struct strbuf *lags)
{
    const struct lag_minute *m = &t->minute;
    const struct lag_topic *log = lag_store_topic(s, cluster, lag_name_slice(t->name));
    strbuf_reset(lags);
    for (int32_t i = 0; i < t->partitions_n; i++)
        history_pack(lags, lag_observe_partition(s, log, &t->partitions[i], i, m->time_ms).records);
    history_batch_add(b, &(struct history_point){.cluster = slice_cstr(s->clusters[cluster].name),
                                                 .group = lag_name_slice(g->name),
                                                 .topic = lag_name_slice(t->name),
                                                 .lag = (int64_t)(m->sum & INT64_MAX),
                                                 .lag_max = (int64_t)(m->max & INT64_MAX),
                                                 .behind_ms = m->behind_ms,
                                                 .produced = m->produced,
                                                 .consumed = m->consumed,
                                                 .partitions = strbuf_slice(lags)});
}
/* Without this, the group's other topics would add up to its whole lag. */
static void add_gap(struct history_batch *b, const struct lag_cluster *c, const struct lag_group *g,
                    const struct lag_group_topic *t)
{
    history_batch_add(b,
                      &(struct history_point){slice_cstr(c->name), lag_name_slice(g->name),
                                              lag_name_slice(t->name), -1, -1, -1, -1, -1, slice_cstr("")});
}
void record_points(struct history_batch *b, const struct lag_store *s, int cluster)
{
    struct strbuf lags = {0};
    MAP_FOREACH(it, const struct lag_group, g, &s->clusters[cluster].groups)
    for (const struct lag_group_topic *t = g->topics; t && t < g->topics + g->topics_n; t++) {
        if (t->minute.known) add_point(b, s, cluster, g, t, &lags);
        else if (t->minute.failed && g->topics_n > 1) add_gap(b, &s->clusters[cluster], g, t);
    }
    strbuf_fini(&lags);
}
void record_minute(struct record *r, struct monitor *m, int64_t now_ms)
{
    struct history_batch *b = history_batch_new(now_ms);
    r->monitor = m;
    load(r);
    for (int i = 0; i < m->store.clusters_n; i++) record_points(b, &m->store, i);
    history_write(r->history, b);
    if (++r->minutes >= SAVE_MINUTES) save_begin(r);
}

static void turn_until_done(struct record *r)
{
    struct shard *s = r->shard;
    while (history_busy(r->history)) shard_turn(s, os_mono_ns(s->os) + 1000000);
}
void record_end(struct record *r, struct monitor *m)
{
    if (!r) return;
    turn_until_done(r);
    r->monitor = m;
    save_begin(r);
    turn_until_done(r);
    timer_cancel(r->shard, &r->incidents);
    incidents_save(r);
    turn_until_done(r);
}
void record_free(struct record *r)
{
    if (!r) return;
    turn_until_done(r);
    history_free(r->history);
    free(r->restored);
    free(r);
}
