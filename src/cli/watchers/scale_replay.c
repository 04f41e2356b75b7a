/* moldau scale --replay: the same alarms and scalers, with a clock that runs through a history.
 *
 *   history, a day at a time -> samples: a group's lag in each partition of a topic -> a lag store
 *     -> rules and scalers, each at its own pace */
#include "watchers/scale_int.h"
#include "cli/tools.h"
#include "history/history.h"
#include "lag/outlook.h"
#include "shard/alone.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define DAY_S 86400
#define MINUTE_MS 60000

struct pair { /* a group in a topic, and the offsets that fit its lag */
    const char *group, *topic;
    int64_t *committed, *ends;
    int32_t partitions_n; /* 0 until one of its samples tells them */
};
struct sample {
    int64_t time_ms;
    int pair;
    double consumed; /* records a second, in all partitions */
    int64_t *lag;    /* of each partition, -1: no commit; NULL: only all of it is known any more */
    int32_t n;
    int64_t total;
};
struct usage { /* of a scaler */
    int64_t since_ms, next_ms;
    double consumer_ms;
    int32_t now, most, changes;
};
struct replay {
    const struct scale_conf *conf;
    const char *cluster;
    struct alone loop;
    struct history *history;
    struct pair *pairs;
    int pairs_n, asking;
    struct sample *samples;
    size_t samples_n, samples_cap;
    bool failed;
    struct lag_store store;
    int64_t now_ms, order;
    struct usage *usage;
};

/* ---- what the history has ---- */
static int pair_of(struct replay *r, const char *group, const char *topic)
{
    for (int i = 0; i < r->pairs_n; i++)
        if (strcmp(r->pairs[i].group, group) == 0 && strcmp(r->pairs[i].topic, topic) == 0) return i;
    r->pairs = xrealloc(r->pairs, (size_t)(r->pairs_n + 1) * sizeof *r->pairs);
    r->pairs[r->pairs_n] = (struct pair){.group = group, .topic = topic};
    return r->pairs_n++;
}
static struct sample *sample_add(struct replay *r, const json_t *time, double consumed)
{
    if (r->samples_n == r->samples_cap)
        r->samples = xrealloc(r->samples, (r->samples_cap = r->samples_cap * 2 + 1024) * sizeof *r->samples);
    struct sample *s = &r->samples[r->samples_n++];
    *s = (struct sample){.time_ms = json_integer_value(time) * 1000, .pair = r->asking, .consumed = consumed};
    return s;
}
/* Each partition's lag is known for a day; before that, of some minutes or an hour, the sum. */
static void answered(void *arg, int status, struct strbuf *text)
{
    struct replay *r = arg;
    struct pair *p = &r->pairs[r->asking];
    json_error_t e;
    json_t *all = json_loadb(strbuf_cstr(text), text->n, 0, &e), *row, *lag;
    const json_t *points = json_object_get(all, "points"), *parts = json_object_get(all, "partitions");
    size_t i, k, at = 0;
    r->failed |= status != 200 || !all;
    json_array_foreach(parts, i, row)
    {
        const json_t *time = json_object_get(row, "time"), *lags = json_object_get(row, "lag");
        while (at + 1 < json_array_size(points) &&
               json_integer_value(json_object_get(json_array_get(points, at + 1), "time")) <=
                   json_integer_value(time))
            at++;
        struct sample *s = sample_add(
            r, time, json_number_value(json_object_get(json_array_get(points, at), "consumed_per_second")));
        s->n = (int32_t)json_array_size(lags);
        s->lag = xcalloc((size_t)s->n + 1, sizeof *s->lag);
        json_array_foreach(lags, k, lag) s->lag[k] = json_is_integer(lag) ? json_integer_value(lag) : -1;
        p->partitions_n = s->n > p->partitions_n ? s->n : p->partitions_n;
    }
    const json_t *first = json_object_get(json_array_get(parts, 0), "time");
    json_array_foreach(points, i, row)
    {
        const json_t *time = json_object_get(row, "time");
        if (first && json_integer_value(time) >= json_integer_value(first)) break;
        sample_add(r, time, json_number_value(json_object_get(row, "consumed_per_second")))->total =
            json_integer_value(json_object_get(row, "lag"));
    }
    json_decref(all);
}
static void read_history(struct replay *r, int64_t from_s, int64_t to_s)
{
    for (r->asking = 0; r->asking < r->pairs_n; r->asking++)
        for (int64_t s = from_s; s < to_s && !r->failed; s += DAY_S) {
            const struct history_question q = {.cluster = r->cluster,
                                               .group = r->pairs[r->asking].group,
                                               .topic = r->pairs[r->asking].topic,
                                               .from_s = s,
                                               .to_s = min_i64(s + DAY_S, to_s),
                                               .partitions = true};
            history_ask_points(r->history, &q, answered, r);
            while (history_busy(r->history))
                shard_turn(&r->loop.shard, os_mono_ns(r->loop.shard.os) + 1000000);
        }
}
static int by_time(const void *a, const void *b)
{
    const struct sample *x = a, *y = b;
    return x->time_ms != y->time_ms ? (x->time_ms > y->time_ms) - (x->time_ms < y->time_ms)
                                    : x->pair - y->pair;
}

/* ---- the hours again ---- */
/* The history knows lags, not offsets: they begin at 0 and rise by what was read. */
static void take(struct replay *r, const struct sample *s, double seconds)
{
    struct pair *p = &r->pairs[s->pair];
    int32_t n = s->lag ? s->n : p->partitions_n;
    if (!p->ends) {
        p->committed = xcalloc((size_t)p->partitions_n, sizeof *p->committed);
        p->ends = xcalloc((size_t)p->partitions_n, sizeof *p->ends);
    }
    for (int32_t i = 0; i < n; i++) {
        int64_t lag = s->lag ? s->lag[i] : s->total / n + (i < s->total % n), unread = max_i64(lag, 0);
        p->committed[i] =
            max_i64(p->committed[i] + (int64_t)(s->consumed * seconds) / n, p->ends[i] - unread);
        p->ends[i] = p->committed[i] + unread;
        (void)!lag_store_log_end(&r->store, 0, slice_cstr(p->topic), i, n, p->ends[i]);
        const struct lag_commit_event e = {.group = slice_cstr(p->group),
                                           .topic = slice_cstr(p->topic),
                                           .partition = i,
                                           .offset = p->committed[i],
                                           .order = r->order++,
                                           .time_ms = s->time_ms};
        if (lag >= 0) (void)!lag_store_commit(&r->store, 0, &e, s->time_ms);
    }
}

static void told(const struct replay *r, const char *name, const char *text)
{
    char when[32];
    struct tm tm;
    time_t t = (time_t)(r->now_ms / 1000);
    strftime(when, sizeof when, "%Y-%m-%dT%H:%M:%SZ", gmtime_r(&t, &tm));
    printf("%s %s: %s\n", when, name, text);
}
static void usage_until(struct usage *u, int64_t now_ms)
{
    u->consumer_ms += (double)u->now * (double)(now_ms - u->since_ms);
    u->since_ms = now_ms;
}
static void scaled(void *arg, const char *name, int32_t from, int32_t to, const char *why)
{
    struct replay *r = arg;
    char text[SCALE_TEXT_MAX];
    for (int i = 0; i < r->conf->scalers_n; i++) {
        struct usage *u = &r->usage[i];
        if (strcmp(r->conf->scalers[i].scaler.name, name) != 0) continue;
        usage_until(u, r->now_ms);
        u->now = to;
        u->most = to > u->most ? to : u->most;
        u->changes++;
    }
    snprintf(text, sizeof text, "%d -> %d consumers: %s", from, to, why);
    told(r, name, text);
}
static void alarmed(void *arg, const char *name, enum alarm_state from, enum alarm_state to, const char *why)
{
    struct replay *r = arg;
    char text[SCALE_TEXT_MAX];
    snprintf(text, sizeof text, "%s -> %s: %s", alarm_state_name(from), alarm_state_name(to), why);
    told(r, name, text);
    for (int i = 0; i < r->conf->scalers_n; i++)
        if (scale_goes_by(&r->conf->scalers[i].scaler, name)) r->usage[i].next_ms = r->now_ms;
}

/* The file's alarms and scalers on the history's clock. */
struct actors {
    struct rule **rules;
    int64_t *rule_due;
    struct scaler **scalers;
    struct target **targets;
};
static void actors_init(struct actors *a, struct replay *r)
{
    static const struct target_conf dry = {.dry = true};
    const struct scale_conf *c = r->conf;
    a->rules = xcalloc((size_t)c->rules_n + 1, sizeof(struct rule *));
    a->rule_due = xcalloc((size_t)c->rules_n + 1, sizeof *a->rule_due);
    a->scalers = xcalloc((size_t)c->scalers_n + 1, sizeof(struct scaler *));
    a->targets = xcalloc((size_t)c->scalers_n + 1, sizeof(struct target *));
    for (int i = 0; i < c->rules_n; i++)
        a->rules[i] = rule_new(NULL, &c->rules[i], &r->store, 0, r->now_ms, alarmed, r);
    for (int i = 0; i < c->scalers_n; i++) {
        const struct scaler_conf *s = &c->scalers[i].scaler;
        a->targets[i] = target_new(NULL, &dry);
        r->usage[i].since_ms = r->now_ms;
        a->scalers[i] =
            scaler_new(NULL, s, &r->store, 0, a->targets[i], s->up ? a->rules[s->up - c->rules] : NULL,
                       s->down ? a->rules[s->down - c->rules] : NULL, r->now_ms, scaled, r);
    }
}
static void actors_fini(struct actors *a, const struct scale_conf *c)
{
    for (int i = 0; i < c->rules_n; i++) rule_free(a->rules[i]);
    for (int i = 0; i < c->scalers_n; i++) {
        scaler_free(a->scalers[i]);
        target_free(a->targets[i]);
    }
    free(a->rules);
    free(a->rule_due);
    free(a->scalers);
    free(a->targets);
}
/* Lets act who is due; when the next one is. */
static int64_t actors_at(struct actors *a, struct replay *r)
{
    const struct scale_conf *c = r->conf;
    int64_t next = INT64_MAX;
    for (int i = 0; i < c->rules_n; i++) {
        if (r->now_ms >= a->rule_due[i]) {
            rule_at(a->rules[i], r->now_ms);
            a->rule_due[i] =
                alarm_sample_due_ms(rule_alarm(a->rules[i]), r->now_ms, rule_every_ms(&c->rules[i]));
        }
        next = min_i64(next, a->rule_due[i]);
    }
    for (int i = 0; i < c->scalers_n; i++) {
        if (r->now_ms >= r->usage[i].next_ms) {
            scaler_at(a->scalers[i], r->now_ms);
            r->usage[i].next_ms = r->now_ms + c->scalers[i].scaler.poll_ms;
        }
        next = min_i64(next, r->usage[i].next_ms);
    }
    return next;
}

static void run(struct replay *r)
{
    int64_t from = r->samples[0].time_ms, to = r->samples[r->samples_n - 1].time_ms, minute = from,
            last = from, before = from;
    struct actors a;
    r->now_ms = from;
    r->usage = xcalloc((size_t)r->conf->scalers_n + 1, sizeof *r->usage);
    actors_init(&a, r);
    for (size_t at = 0; r->now_ms <= to;) {
        for (; at < r->samples_n && r->samples[at].time_ms <= r->now_ms; at++) {
            if (r->samples[at].time_ms != last) before = last, last = r->samples[at].time_ms;
            take(r, &r->samples[at], (double)(last - before) / 1000);
        }
        lag_store_refreshed(&r->store, 0, r->now_ms);
        if (r->now_ms >= minute) {
            outlook_minute(&r->store, r->now_ms);
            minute = r->now_ms + MINUTE_MS;
        }
        int64_t next = actors_at(&a, r);
        if (at < r->samples_n) next = min_i64(next, r->samples[at].time_ms);
        r->now_ms = max_i64(next, r->now_ms + 1);
    }
    for (int i = 0; i < r->conf->scalers_n; i++) {
        struct usage *u = &r->usage[i];
        usage_until(u, to);
        printf("%s: %d changes in %.1f hours; %.1f consumers on average, %d at most\n",
               r->conf->scalers[i].scaler.name, u->changes, (double)(to - from) / 3600000,
               to > from ? u->consumer_ms / (double)(to - from) : u->now, u->most);
    }
    actors_fini(&a, r->conf);
}

static void replay_free(struct replay *r)
{
    for (size_t i = 0; i < r->samples_n; i++) free(r->samples[i].lag);
    for (int i = 0; i < r->pairs_n; i++) {
        free(r->pairs[i].committed);
        free(r->pairs[i].ends);
    }
    free(r->samples);
    free(r->pairs);
    free(r->usage);
    lag_store_fini(&r->store);
    alone_fini(&r->loop);
}
int scale_replay(const struct scale_conf *conf, const char *path, const char *cluster, int64_t hours)
{
    static struct replay r; /* the loop's messages lead here */
    struct os_stat is;
    r.conf = conf;
    r.cluster = cluster;
    for (int i = 0; i < conf->rules_n; i++) pair_of(&r, conf->rules[i].group, conf->rules[i].topic);
    for (int i = 0; i < conf->scalers_n; i++) {
        const struct scaler_conf *s = &conf->scalers[i].scaler;
        if (!s->topics_n && s->policy != SCALER_STEPS)
            tool_usage_error("--replay needs explicit topic names for %s.", s->name);
        for (int k = 0; k < s->topics_n; k++) pair_of(&r, s->group, s->topics[k]);
    }
    alone_init(&r.loop);
    lag_store_init(&r.store, &(struct lag_store_config){.intervals = 10});
    lag_store_add_cluster(&r.store, cluster);
    if (os_stat(r.loop.shard.os, path, &is)) tool_usage_error("%s cannot be read: %s", path, os_why());
    int64_t to_s = os_wall_ms(r.loop.shard.os) / 1000 + 1;
    r.history = history_new(
        r.loop.shard.os, &(struct history_conf){
                             .path = path, .minutes_s = DAY_S, .tens_s = 14 * DAY_S, .hours_s = 366 * DAY_S});
    read_history(&r, to_s - hours * 3600, to_s);
    history_free(r.history);
    for (int i = 0; i < r.pairs_n; i++)
        r.pairs[i].partitions_n = r.pairs[i].partitions_n ? r.pairs[i].partitions_n : 1;
    if (r.samples_n) {
        qsort(r.samples, r.samples_n, sizeof *r.samples, by_time);
        run(&r);
    } else
        fprintf(
            stderr,
            "moldau scale: %s has no data for these groups and topics in cluster %s in the last %lld hours\n",
            path, cluster, (long long)hours);
    bool well = r.samples_n && !r.failed;
    replay_free(&r);
    return well ? 0 : 1;
}
