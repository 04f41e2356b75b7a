/* An alarm on the lag of a group in a topic, and what it does when its state changes: a command, or an HTTP
 * request. */
#ifndef MOLDAU_SCALE_RULE_H
#define MOLDAU_SCALE_RULE_H

#include "lag/observe.h"
#include "scale/alarm.h"
#include "shard/shard.h"

/* Amazon MSK's metrics of a group in a topic. Those in seconds say how long it takes to read what is unread;
 * they are made anew each minute (lag/outlook.h). */
enum rule_metric {
    RULE_SUM_OFFSET_LAG,
    RULE_MAX_OFFSET_LAG,
    RULE_ESTIMATED_MAX_TIME_LAG,
    RULE_ROLLING_ESTIMATED_TIME_LAG_MAX,
};
struct rule_conf {
    const char *name, *group, *topic;
    enum rule_metric metric;
    struct alarm_conf alarm;
    const char *on[3]; /* by enum alarm_state: a shell's command; NULL: none */
    const char *url;   /* each change is POSTed there as JSON; NULL: it is not */
};
struct rule;
typedef void rule_told_cb(void *arg, const char *name, enum alarm_state from, enum alarm_state to,
                          const char *why);
/* conf and store must outlive it.
 * Commands get MOLDAU_ALARM=name and MOLDAU_STATE=ALARM. s NULL: there is nothing but
 * rule_at, and no action. */
struct rule *rule_new(struct shard *s, const struct rule_conf *conf, struct lag_store *store, int cluster,
                      int64_t now_ms, rule_told_cb *told, void *arg);
void rule_free(struct rule *r);
/* The state that it had before a restart, or that somebody says it has; nobody is told, and the next period's
 * end judges. */
void rule_resume(struct rule *r, enum alarm_state state);
/* From now on, the rule takes no samples, and the owner calls rule_evaluate. */
void rule_leave_sampling(struct rule *r);
/* As alarm_evaluate, and reports a change. */
bool rule_evaluate(struct rule *r, const struct alarm_period *range, int unobserved, int64_t now_ms);
/* The metric, the last evaluation's datapoints, and whether they leave partitions out. */
#define RULE_INCOMPLETE "; incomplete: "
void rule_reason(const struct rule *r, struct strbuf *out);
/* Returns a number that changes with that last part of the reason, and is 0 without it. */
int32_t rule_omission(const struct rule *r);
/* Returns true if its state may be due to a failed observation, so that it must not cause a scale-in. */
bool rule_is_blind(const struct rule *r, int64_t now_ms);
/* From now on, the owner runs the command and notifies the URL. */
void rule_leave_actions(struct rule *r);
/* Runs the command of the present state, if there is one. */
void rule_run_command(struct rule *r);
/* Returns the JSON that reports the present state to the URL. The caller frees it. */
char *rule_message(const struct rule *r, enum alarm_state was, const char *why);
/* Judges what is over, then takes a sample. To be called each rule_every_ms. */
void rule_at(struct rule *r, int64_t now_ms);
int64_t rule_every_ms(const struct rule_conf *c);

/* Its alarm, to look at. */
const struct alarm *rule_alarm(const struct rule *r);

/* The metric now. It is below 0 if there is none, or only a lower bound that decides nothing. */
double rule_metric(struct lag_store *store, int cluster, const struct rule_conf *c, int64_t now_ms);
struct rule_sample {
    struct lag_observation lag;
    double values[RULE_ROLLING_ESTIMATED_TIME_LAG_MAX + 1]; /* below 0: none */
};
struct rule_sample rule_sample(struct lag_store *store, int cluster, struct slice group, struct slice topic,
                               int64_t now_ms);
struct rule_sample rule_sample_of(struct lag_observation o, const struct lag_group_topic *t);
extern const char *const rule_metric_names[]; /* in the enum's order; NULL is behind the last one */

#endif
