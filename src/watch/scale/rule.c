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
    int32_t uncommitted; /* partitions, at the last evaluation */
    void *arg;
    bool owner_acts;
    struct alarm alarm;
    struct timer timer;
    struct post *post; /* NULL: none */
};

const char *const rule_metric_names[] = {"SumOffsetLag", "MaxOffsetLag", "EstimatedMaxTimeLag",
                                         "RollingEstimatedTimeLagMax", NULL};

bool rule_metrics(const struct lag_store *store, int cluster, const struct lag_group_topic *t, double *values)
{
    const struct lag_topic *ends = lag_store_topic(store, cluster, lag_name_slice(t->name));
    double sum = 0, most = 0;
    bool committed = false;
    lag_prefetch_commits(t);
    for (int32_t i = 0; ends && i < t->partitions_n; i++) {
        double lag = (double)lag_current(&t->partitions[i], lag_topic_ends(store, ends, i));
        committed |= t->partitions[i].commits_n > 0;
        sum += lag;
        if (lag > most) most = lag;
    }
    values[RULE_SUM_OFFSET_LAG] = sum;
    values[RULE_MAX_OFFSET_LAG] = most;
    bool timed = t->minute.known && !t->minute.untimed;
    values[RULE_ESTIMATED_MAX_TIME_LAG] = timed ? (double)t->minute.max_s : -1;
    values[RULE_ROLLING_ESTIMATED_TIME_LAG_MAX] = timed ? (double)t->minute.rolling_max_s : -1;
    return committed;
}
static const struct lag_group_topic *rule_topic(struct lag_store *store, int cluster,
                                                const struct rule_conf *c, int64_t now_ms)
{
    const struct lag_group *g = lag_store_group(store, cluster, slice_cstr(c->group), now_ms);
    return g ? lag_group_topic(g, slice_cstr(c->topic)) : NULL;
}
double rule_metric(struct lag_store *store, int cluster, const struct rule_conf *c, int64_t now_ms)
{
    const struct lag_group_topic *t = rule_topic(store, cluster, c, now_ms);
    double values[NELEMS(rule_metric_names) - 1];
    return t && rule_metrics(store, cluster, t, values) ? values[c->metric] : -1;
}

static char *variable(const char *name, const char *value)
{
    struct strbuf b;
    strbuf_init(&b);
    strbuf_printf(&b, "%s=%s", name, value);
    return b.s;
}
void rule_act(struct rule *r, enum alarm_state was, const char *why)
{
    const struct rule_conf *c = r->conf;
    const char *command = c->on[r->alarm.state];
    if (!r->shard) return;
    if (command)
        target_order(r->shard, command, variable("MOLDAU_ALARM", c->name),
                     variable("MOLDAU_STATE", alarm_state_name(r->alarm.state)));
    if (!r->post) return;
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
    post_add(r->post, b.s);
}
void rule_reason(const struct rule *r, struct strbuf *out)
{
    const struct rule_conf *c = r->conf;
    strbuf_printf(out, "%s of %s in %s: ", rule_metric_names[c->metric], c->group, c->topic);
    alarm_reason(&r->alarm, out);
    if (r->uncommitted)
        strbuf_printf(out, RULE_INCOMPLETE "%d assigned %s no commit", r->uncommitted,
                      r->uncommitted == 1 ? "partition has" : "partitions have");
}
int32_t rule_uncommitted(const struct rule *r)
{
    return r->uncommitted;
}
static void rule_report(struct rule *r, enum alarm_state was, int64_t now_ms)
{
    const struct lag_group_topic *t = rule_topic(r->store, r->cluster, r->conf, now_ms);
    struct strbuf why = {0};
    r->uncommitted = t ? outlook_uncommitted(t) : 0;
    if (r->alarm.state == was) return;
    rule_reason(r, &why);
    r->told(r->arg, r->conf->name, was, r->alarm.state, why.s);
    if (!r->owner_acts) rule_act(r, was, why.s);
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
    if (alarm_tick(&r->alarm, now)) rule_report(r, was, now);
    double value = rule_metric(r->store, r->cluster, r->conf, now);
    if (value >= 0) alarm_sample(&r->alarm, value);
}
/* Twice a minute, or a shorter period, so that none goes by without a sample. */
int64_t rule_every_ms(const struct rule_conf *c)
{
    return max_i64(min_i64(c->alarm.period_ms, 60000) / 2, 1);
}
static void due(struct timer *t, struct shard *s)
{
    struct rule *r = CONTAINER_OF(t, struct rule, timer);
    timer_set_ms(s, t, rule_every_ms(r->conf));
    rule_at(r, os_wall_ms(s->os));
}

struct rule *rule_new(struct shard *s, const struct rule_conf *conf, struct lag_store *store, int cluster,
                      int64_t now_ms, rule_told_cb *told, void *arg)
{
    struct rule *r = xcalloc(1, sizeof *r);
    *r =
        (struct rule){.shard = s, .conf = conf, .store = store, .cluster = cluster, .told = told, .arg = arg};
    alarm_init(&r->alarm, &conf->alarm, now_ms);
    r->timer.fire = due;
    if (s && conf->url) r->post = post_new(s, conf->url);
    if (s) timer_set(s, &r->timer, 0);
    return r;
}
void rule_resume(struct rule *r, enum alarm_state state)
{
    r->alarm.state = state;
    r->alarm.resumed = true;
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
    alarm_fini(&r->alarm);
    free(r);
}
