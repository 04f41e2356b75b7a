#include "scale/scaler.h"

#include "base/logline.h"

#include <stdio.h>
#include <stdlib.h>

#define AVERAGE_PARTS 64 /* of the time that is averaged over; samples of one part are added up */
#define WHY_MAX 400
#define UNMEASURED_POLL_MS 500

struct scaler {
    struct shard *shard;
    struct scaler_conf conf;
    struct lag_store *store;
    int cluster;
    struct target *target;
    scaler_told_cb *told;
    void *arg;
    struct timer poll;
    struct keda_partition *parts; /* of the last look, in a steady order */
    int32_t parts_n, parts_cap;
    bool share; /* the last look found a share group */
    enum lag_gap gap, gap_logged; /* why it did not find the whole lag */
    bool begun;
    bool guessed;     /* the count is a guess, which is not applied unless the lag asks for as much */
    int64_t waits_ms; /* until then it decides nothing */
    int64_t held_ms;  /* until then steps and target tracking do not scale in */
    struct hpa hpa;
    const struct rule *up, *down;
    int64_t active_ms, changed_ms; /* when it was last active; when the number last changed */
    struct {
        int64_t at_ms, lag, n;
    } past[AVERAGE_PARTS + 2];
    int past_n;
};

/* ---- what is known ---- */
static bool names_topic(const struct scaler_conf *c, struct slice name)
{
    for (int i = 0; i < c->topics_n; i++)
        if (slice_eq_cstr(name, c->topics[i])) return true;
    return false;
}
static bool wants_topic(const struct scaler_conf *c, struct slice name)
{
    if (names_topic(c, name)) return true;
    /* A topic that cannot be matched counts, so that its consumers are not stopped. */
    return c->pattern ? pattern_match(c->pattern, name) != PATTERN_NO : !c->topics_n;
}
/* With "latest", a matching topic without a commit would keep a consumer running for nothing. */
static bool counts_before_commit(const struct scaler_conf *c, struct slice name)
{
    bool internal = name.n >= 2 && memcmp(name.p, "__", 2) == 0;
    return names_topic(c, name) || (c->pattern && c->keda.earliest && !internal);
}
/* An unknown partition counts as one without lag, so that the sum is a lower bound. */
static struct keda_partition partition_of(const struct scaler *s, const struct lag_topic *log,
                                          const struct lag_group_topic *t, int32_t at, int64_t now)
{
    const struct lag_partition *p = t && at < t->partitions_n ? &t->partitions[at] : NULL;
    const struct lag_observation o = lag_observe_partition(s->store, log, p, at, now);
    if (o.gap || (t && t->gap)) return (struct keda_partition){0};

    struct lag_log_ends ends = lag_topic_ends(s->store, log, at);
    struct keda_partition x = {
        .committed = -1, .end = ends.v[ends.n - 1], .start = max_i64(lag_topic_start(log, at), 0)};
    if (!p || o.records < 0) return x;
    x.committed = lag_position(p);
    x.end = x.committed + o.records;
    /* Deleted records are no work. A share group's lag already leaves them out. */
    if (!s->share) x.end -= max_i64(min_i64(x.start, x.end) - x.committed, 0);
    return x;
}
static void gap_add(struct scaler *s, struct slice topic, int64_t now)
{
    const struct lag_observation o = lag_observe(s->store, s->cluster, slice_cstr(s->conf.group), topic, now);
    s->gap = lag_gap_worse(s->gap, o.gap);
}
/* Lists the partitions in a steady order. Returns false if nothing is known of the group's topics. */
static bool look(struct scaler *s, int64_t now)
{
    const struct scaler_conf *c = &s->conf;
    const struct lag_group *g = lag_store_group(s->store, s->cluster, slice_cstr(c->group), now);
    s->gap = lag_group_gap(s->store, s->cluster, slice_cstr(c->group), now);
    if (s->store->clusters[s->cluster].starting) s->gap = LAG_GAP_PENDING;
    if (s->gap) return false;

    for (int i = 0; i < c->topics_n; i++) gap_add(s, slice_cstr(c->topics[i]), now);
    for (int i = 0; g && i < g->topics_n; i++)
        if (wants_topic(c, lag_name_slice(g->topics[i].name)))
            gap_add(s, lag_name_slice(g->topics[i].name), now);

    int32_t n = 0;
    int topics_n;
    struct lag_topic **topics = lag_store_topics(s->store, s->cluster, &topics_n);
    s->share = g && g->share;
    for (int i = 0; i < topics_n; i++) {
        struct slice name = lag_name_slice(topics[i]->name);
        const struct lag_group_topic *t = g ? lag_group_topic(g, name) : NULL;
        if (!wants_topic(c, name) || (!t && !counts_before_commit(c, name))) continue;
        if (!t) gap_add(s, name, now);
        for (int32_t p = 0; p < topics[i]->partitions_n; p++, n++) {
            if (n == s->parts_cap)
                s->parts = xrealloc(s->parts, (size_t)(s->parts_cap = n * 2 + 16) * sizeof *s->parts);
            int64_t before = n < s->parts_n ? s->parts[n].committed : -1;
            s->parts[n] = partition_of(s, topics[i], t, p, now);
            s->parts[n].before = before;
        }
    }
    free(topics);
    s->parts_n = n;
    return n > 0;
}
/* SumOffsetLag; -1: the group has no commit, so there is no such metric. */
static int64_t sum_offset_lag(const struct scaler *s)
{
    int64_t sum = 0;
    bool any = false;
    for (int32_t i = 0; i < s->parts_n; i++) {
        if (s->parts[i].committed < 0) continue;
        any = true;
        sum += s->parts[i].end - s->parts[i].committed;
    }
    return any ? sum : -1;
}
static int64_t averaged(struct scaler *s, int64_t lag, int64_t now)
{
    int64_t sum = 0, n = 0, span = s->conf.average_ms;
    int old = 0;
    if (!span) return lag;
    while (old < s->past_n && now - s->past[old].at_ms > span) old++;
    s->past_n -= old;
    memmove(s->past, s->past + old, (size_t)s->past_n * sizeof s->past[0]);
    for (int i = 0; i < s->past_n; i++) {
        sum += s->past[i].lag;
        n += s->past[i].n;
    }
    if (s->gap && n) lag = max_i64(lag, sum / n); /* a lower bound must not pull the average down */
    if (!s->past_n || now - s->past[s->past_n - 1].at_ms >= span / AVERAGE_PARTS) {
        if (s->past_n == (int)NELEMS(s->past)) s->past_n = 0; /* the clock was set back */
        s->past[s->past_n].at_ms = now;
        s->past[s->past_n].lag = s->past[s->past_n].n = 0;
        s->past_n++;
    }
    s->past[s->past_n - 1].lag += lag;
    s->past[s->past_n - 1].n++;
    return (sum + lag + n) / (n + 1);
}

/* ---- what follows ---- */
/* Each policy reckons from what runs; where it has nothing to say, what was wanted before is still wanted. */
static int32_t by_keda(struct scaler *s, int64_t now, char why[WHY_MAX])
{
    int32_t running = target_running(s->target);
    const struct scaler_conf *c = &s->conf;
    struct keda_lag lag;
    struct keda_conf keda = c->keda;
    keda.allow_idle_consumers |= s->share && !c->idle_given;
    keda_lag(&keda, s->parts, s->parts_n, &lag);
    int64_t total = averaged(s, lag.total, now);
    if (lag.active) s->active_ms = now;
    if (lag.wanted >= running) s->guessed = false;
    /* The autoscaler has one consumer at least; from there to none is for those who know no least number. */
    if (!lag.active && !c->least && now - s->active_ms >= c->cooldown_ms) {
        snprintf(why, WHY_MAX, "no lag for %lld s", (long long)(now - s->active_ms) / 1000);
        return 0;
    }
    /* What KEDA reckons with ends at the partitions times the threshold; people want to know the lag. */
    snprintf(why, WHY_MAX, "lag %lld, %lld for each consumer", (long long)max_i64(lag.lag, total),
             (long long)c->keda.lag_threshold);
    if (!running) return lag.active ? (int32_t)max_i64(c->least, 1) : target_wanted(s->target);
    /* The tolerance is for a lag near its target, not for one that was cut to the number of partitions. */
    struct hpa_conf hpa = c->hpa;
    if (lag.capped && total >= lag.total) hpa.tolerance = 0;
    return (int32_t)max_i64(hpa_next(&s->hpa, &hpa, running, total, c->keda.lag_threshold, now), 1);
}
static int32_t by_steps(struct scaler *s, int64_t now, char why[WHY_MAX])
{
    int32_t wanted = target_wanted(s->target);
    const struct scaler_conf *c = &s->conf;
    const struct alarm *up = rule_alarm(s->up), *down = rule_alarm(s->down),
                       *a = up->state == ALARM_ALARM     ? up
                            : down->state == ALARM_ALARM ? down
                                                         : NULL;
    if (!a || now - s->changed_ms < c->cooldown_ms) return wanted;
    if (a == down && (s->gap || rule_is_blind(s->down, now) || now < s->held_ms)) return wanted;
    if (a == up && c->up_to >= wanted) s->guessed = false;
    struct strbuf reason;
    strbuf_init(&reason);
    alarm_reason(a, &reason);
    snprintf(why, WHY_MAX, "%s: %s", rule_metric_names[a == up ? c->up->metric : c->down->metric], reason.s);
    strbuf_fini(&reason);
    return a == up ? (int32_t)max_i64(c->up_to, wanted) : (int32_t)min_i64(c->down_to, wanted);
}
static int32_t by_target(struct scaler *s, int64_t now, char why[WHY_MAX])
{
    int32_t running = target_running(s->target), wanted = target_wanted(s->target);
    int64_t lag = sum_offset_lag(s);
    if (lag < 0) return wanted;
    lag = averaged(s, lag, now);
    snprintf(why, WHY_MAX, "SumOffsetLag %lld, %g for each consumer", (long long)lag, s->conf.target_lag);
    int32_t to = target_next((double)lag, s->conf.target_lag, running);
    if (to >= wanted) s->guessed = false;
    return to < wanted && now < max_i64(s->changed_ms + s->conf.cooldown_ms, s->held_ms) ? wanted : to;
}

/* Time without a measurement counts toward neither the cooldown nor the stabilization. */
static void scale_in_postpone(struct scaler *s, int64_t now)
{
    s->active_ms = now;
    if (target_wanted(s->target)) s->held_ms = now + s->conf.cooldown_ms;
    hpa_hold(&s->hpa, &s->conf.hpa, target_running(s->target), now);
}
/* Without a commit there is no lag that could ask for a consumer. A topic that is named may not exist yet. */
static bool lacks_commit(const struct scaler *s)
{
    if (s->gap || s->conf.keda.zero_on_invalid_offset) return false;
    for (int32_t i = 0; i < s->parts_n; i++)
        if (s->parts[i].committed < 0 && s->parts[i].end > s->parts[i].start) return true;
    return s->parts_n ? sum_offset_lag(s) < 0 : !s->conf.topics_n;
}
static void troubles_log(struct scaler *s)
{
    const struct scaler_conf *c = &s->conf;
    if (s->gap == LAG_GAP_COORDINATOR && s->store->clusters[s->cluster].awaits_coordinator) return;
    if (lag_gap_is_failure(s->gap) && s->gap != s->gap_logged)
        logline(LOG_WARN, c->name, "the lag of %s is not known, and does not count as 0: %s", c->group,
                lag_gap_text(s->gap));
    if (!s->gap && s->gap_logged) logline(LOG_INFO, c->name, "the lag of %s is measured again", c->group);
    if (s->gap != LAG_GAP_PENDING) s->gap_logged = s->gap;
}

void scaler_at(struct scaler *s, int64_t now)
{
    int32_t wanted = target_wanted(s->target), to = wanted;
    char why[WHY_MAX] = "";
    if (now < s->waits_ms) return;
    bool known = look(s, now);
    if (lag_gap_is_failure(s->gap)) scale_in_postpone(s, now);
    if (s->conf.policy == SCALER_STEPS) {
        if (known || s->gap) to = by_steps(s, now, why);
    } else if (known) {
        to = s->conf.policy == SCALER_KEDA ? by_keda(s, now, why) : by_target(s, now, why);
        if (s->gap && to < wanted) to = wanted;
    }
    if (!to && s->conf.least == 0 && lacks_commit(s)) {
        to = 1;
        snprintf(why, sizeof why, "%s has no commit %s", s->conf.group,
                 s->parts_n ? "in some partitions" : "in any watched topic");
    }
    /* Nothing known changes nothing, but for the least there must be. */
    if (to < s->conf.least || to > s->conf.most) {
        size_t n = strlen(why);
        snprintf(why + n, sizeof why - n, "%s%s %d", n ? "; " : "",
                 to < s->conf.least ? "at least" : "at most",
                 to < s->conf.least ? s->conf.least : s->conf.most);
        to = to < s->conf.least ? s->conf.least : s->conf.most;
    }
    if (s->shard) troubles_log(s);
    if (to != wanted) {
        s->changed_ms = now;
        s->told(s->arg, s->conf.name, wanted, to, why);
    }
    s->guessed &= to == wanted && to > s->conf.least;
    if (!s->guessed) target_set(s->target, to);
}
void scaler_resume(struct scaler *s, int32_t n, int32_t most, int64_t now_ms)
{
    target_assume(s->target, n, most);
    scale_in_postpone(s, now_ms);
}
void scaler_wait(struct scaler *s, int64_t until_ms)
{
    s->waits_ms = until_ms;
}
bool scaler_guess(struct scaler *s, int32_t members_n, int64_t now_ms)
{
    const struct lag_group *g = lag_store_group(s->store, s->cluster, slice_cstr(s->conf.group), now_ms);
    bool reads = false;
    for (int k = 0; g && k < g->topics_n; k++) {
        const struct lag_group_topic *t = &g->topics[k];
        for (int32_t i = 0; !reads && i < t->partitions_n; i++)
            reads = t->partitions[i].owner && wants_topic(&s->conf, lag_name_slice(t->name));
    }

    s->waits_ms = 0;
    s->guessed = reads && members_n > target_wanted(s->target);
    if (s->guessed) scaler_resume(s, members_n, members_n, now_ms);
    return s->guessed;
}

static void polled(struct timer *t, struct shard *shard)
{
    struct scaler *s = CONTAINER_OF(t, struct scaler, poll);
    /* The first decision does not wait for a whole polling interval. */
    scaler_at(s, os_wall_ms(shard->os));
    s->begun |= !s->waits_ms && (!s->gap || (s->parts_n && s->gap != LAG_GAP_PENDING));
    timer_set_ms(shard, t, s->begun ? s->conf.poll_ms : min_i64(s->conf.poll_ms, UNMEASURED_POLL_MS));
}

void scaler_expect(const struct scaler_conf *c, struct lag_store *store, int cluster)
{
    lag_store_expect(store, cluster, LAG_GROUP, slice_cstr(c->group));
    for (int i = 0; i < c->topics_n; i++)
        lag_store_expect(store, cluster, LAG_TOPIC, slice_cstr(c->topics[i]));
}
struct scaler *scaler_new(struct shard *shard, const struct scaler_conf *conf, struct lag_store *store,
                          int cluster, struct target *target, const struct rule *up, const struct rule *down,
                          int64_t now_ms, scaler_told_cb *told, void *arg)
{
    struct scaler *s = xcalloc(1, sizeof *s);
    *s = (struct scaler){.shard = shard,
                         .conf = *conf,
                         .store = store,
                         .cluster = cluster,
                         .target = target,
                         .up = up,
                         .down = down,
                         .told = told,
                         .arg = arg,
                         .active_ms = now_ms};
    scaler_expect(conf, store, cluster);
    scale_in_postpone(s, now_ms); /* a count from before a restart */
    s->poll.fire = polled;
    if (shard) timer_set(shard, &s->poll, 0);
    return s;
}
void scaler_free(struct scaler *s)
{
    if (s->shard) timer_cancel(s->shard, &s->poll);
    free(s->parts);
    free(s);
}
