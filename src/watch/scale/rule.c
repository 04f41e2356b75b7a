#include "scale/rule.h"
#include "base/strbuf.h"
#include "lag/outlook.h"
#include "scale/post.h"
#include "scale/target.h"

#include <stdio.h>
#include <stdlib.h>

struct rule {
    struct shard *shard;
    const struct rule_conf *conf;
    struct lag_store *store;
    int cluster;
    rule_told_cb *told;
    char *group, *topic;         /* which the store expects */
    struct lag_observation last; /* at the last evaluation */
    void *arg;
    bool failed, outdated; /* its last sample failed; and had, at the last evaluation or since */
    bool owner_acts;
    struct alarm alarm;
    struct timer timer;
    int64_t due_ms;    /* of the next sample */
    struct post *post; /* NULL: none */
    struct order *last_order;
};

const char *const rule_metric_names[] = {"SumOffsetLag", "MaxOffsetLag", "EstimatedMaxTimeLag",
                                         "RollingEstimatedTimeLagMax", NULL};

struct rule_sample rule_sample_of(struct lag_observation o, const struct lag_group_topic *t)
{
    bool timed = lag_measured(o) >= 0 && t && t->minute.known && !t->minute.untimed;
    return (struct rule_sample){
        o,
        {[RULE_SUM_OFFSET_LAG] = (double)o.records,
         [RULE_MAX_OFFSET_LAG] = (double)o.records_max,
         [RULE_ESTIMATED_MAX_TIME_LAG] = timed ? (double)t->minute.max_s : -1,
         [RULE_ROLLING_ESTIMATED_TIME_LAG_MAX] = timed ? (double)t->minute.rolling_max_s : -1}};
}
struct rule_sample rule_sample(struct lag_store *store, int cluster, struct slice group, struct slice topic,
                               int64_t now_ms)
{
    const struct lag_group *g = lag_store_group(store, cluster, group, now_ms);
    return rule_sample_of(lag_observe(store, cluster, group, topic, now_ms),
                          g ? lag_group_topic(g, topic) : NULL);
}
static struct lag_observation rule_observe(const struct rule *r, int64_t now_ms)
{
    return lag_observe(r->store, r->cluster, slice_cstr(r->group), slice_cstr(r->topic), now_ms);
}
double rule_metric(struct lag_store *store, int cluster, const struct rule_conf *c, int64_t now_ms)
{
    const struct rule_sample x =
        rule_sample(store, cluster, slice_cstr(c->group), slice_cstr(c->topic), now_ms);
    return !x.lag.gap || alarm_is_above(&c->alarm, x.values[c->metric]) ? x.values[c->metric] : -1;
}
bool rule_is_blind(const struct rule *r, int64_t now_ms)
{
    return rule_observe(r, now_ms).gap || r->last.gap || r->outdated;
}

static char *variable(const char *name, const char *value)
{
    struct strbuf b;
    strbuf_init(&b);
    strbuf_printf(&b, "%s=%s", name, value);
    return b.s;
}
void rule_run_command(struct rule *r)
{
    const struct rule_conf *c = r->conf;
    const char *command = c->on[r->alarm.state];
    if (r->shard && command)
        target_order(r->shard, &r->last_order, command, variable("MOLDAU_ALARM", c->name),
                     variable("MOLDAU_STATE", alarm_state_name(r->alarm.state)));
}
char *rule_message(const struct rule *r, enum alarm_state was, const char *why)
{
    const struct rule_conf *c = r->conf;
    struct strbuf b;
    strbuf_init(&b);
    strbuf_add_cstr(&b, "{\"alarm\":");
    strbuf_add_json(&b, slice_cstr(c->name));
    strbuf_printf(&b, ",\"state\":\"%s\",\"was\":\"%s\",\"group\":", alarm_state_name(r->alarm.state),
                  alarm_state_name(was));
    strbuf_add_json(&b, slice_cstr(c->group));
    strbuf_add_cstr(&b, ",\"topic\":");
    strbuf_add_json(&b, slice_cstr(c->topic));
    strbuf_add_cstr(&b, ",\"why\":");
    strbuf_add_json(&b, slice_cstr(why));
    strbuf_add_char(&b, '}');
    return b.s;
}
void rule_reason(const struct rule *r, struct strbuf *out)
{
    const struct rule_conf *c = r->conf;
    strbuf_printf(out, "%s of %s in %s: ", rule_metric_names[c->metric], c->group, c->topic);
    alarm_reason(&r->alarm, out);
    if (lag_gap_is_failure(r->last.gap)) strbuf_printf(out, RULE_INCOMPLETE "%s", lag_gap_text(r->last.gap));
    else if (r->last.uncommitted)
        strbuf_printf(out, RULE_INCOMPLETE "%d %s%s no commit", r->last.uncommitted,
                      r->last.unassigned ? "" : "assigned ",
                      r->last.uncommitted == 1 ? "partition has" : "partitions have");
}
int32_t rule_omission(const struct rule *r)
{
    return lag_gap_is_failure(r->last.gap) ? -(int32_t)r->last.gap : r->last.uncommitted;
}
static void rule_report(struct rule *r, enum alarm_state was, int64_t now_ms)
{
    struct strbuf why = {0};
    r->last = rule_observe(r, now_ms);
    if (r->alarm.state == was) return;
    rule_reason(r, &why);
    r->told(r->arg, r->conf->name, was, r->alarm.state, why.s);
    if (!r->owner_acts) rule_run_command(r);
    if (!r->owner_acts && r->post) post_add(r->post, rule_message(r, was, why.s));
    strbuf_fini(&why);
}
bool rule_evaluate(struct rule *r, const struct alarm_period *range, int unobserved, int64_t now_ms)
{
    enum alarm_state was = r->alarm.state;
    bool decided = alarm_evaluate(&r->alarm, range, unobserved);
    rule_report(r, was, now_ms);
    return decided;
}
void rule_at(struct rule *r, int64_t now)
{
    enum alarm_state was = r->alarm.state;
    bool evaluates = now >= alarm_due_ms(&r->alarm);
    if (evaluates) r->outdated = r->failed;
    if (alarm_tick(&r->alarm, now) || evaluates) rule_report(r, was, now);
    double value = rule_metric(r->store, r->cluster, r->conf, now);
    if (value >= 0) alarm_sample(&r->alarm, value);

    r->failed = lag_gap_is_failure(rule_observe(r, now).gap);
    r->outdated |= r->failed;
    if (r->failed) alarm_sample_failed(&r->alarm);
}
/* Twice a minute, or a shorter period, so that none goes by without a sample. */
int64_t rule_every_ms(const struct rule_conf *c)
{
    return max_i64(min_i64(c->alarm.period_ms, 60000) / 2, 1);
}
static void due(struct timer *t, struct shard *s)
{
    struct rule *r = CONTAINER_OF(t, struct rule, timer);
    int64_t now_ms = os_wall_ms(s->os), was_due_ms = r->due_ms;
    r->due_ms = alarm_sample_due_ms(&r->alarm, now_ms, rule_every_ms(r->conf));
    timer_set_ms(s, t, r->due_ms - now_ms);
    if (r->due_ms != was_due_ms) rule_at(r, now_ms); /* else the timer was ahead of the wall clock */
}

struct rule *rule_new(struct shard *s, const struct rule_conf *conf, struct lag_store *store, int cluster,
                      int64_t now_ms, rule_told_cb *told, void *arg)
{
    struct rule *r = xcalloc(1, sizeof *r);
    *r =
        (struct rule){.shard = s, .conf = conf, .store = store, .cluster = cluster, .told = told, .arg = arg};
    r->group = xstrdup(conf->group);
    r->topic = xstrdup(conf->topic);
    lag_store_expect(store, cluster, LAG_GROUP, slice_cstr(r->group));
    lag_store_expect(store, cluster, LAG_TOPIC, slice_cstr(r->topic));
    alarm_init(&r->alarm, &conf->alarm, now_ms);
    r->timer.fire = due;
    if (s && conf->url) r->post = post_new(s, conf->url);
    if (s) timer_set(s, &r->timer, 0);
    return r;
}
void rule_resume(struct rule *r, enum alarm_state state)
{
    r->alarm.state = state;
}
void rule_leave_sampling(struct rule *r)
{
    timer_cancel(r->shard, &r->timer);
}
void rule_leave_actions(struct rule *r)
{
    r->owner_acts = true;
}
const struct alarm *rule_alarm(const struct rule *r)
{
    return &r->alarm;
}
void rule_free(struct rule *r)
{
    if (r->shard) timer_cancel(r->shard, &r->timer);
    if (r->post) post_free(r->post);
    lag_store_unexpect(r->store, r->cluster, LAG_GROUP, slice_cstr(r->group));
    lag_store_unexpect(r->store, r->cluster, LAG_TOPIC, slice_cstr(r->topic));
    free(r->group);
    free(r->topic);
    alarm_fini(&r->alarm);
    target_forget_order(r->last_order);
    free(r);
}
