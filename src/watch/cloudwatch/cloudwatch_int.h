/* Private to src/watch/cloudwatch. */
#ifndef MOLDAU_CLOUDWATCH_INT_H
#define MOLDAU_CLOUDWATCH_INT_H

#include "base/logline.h"
#include "cloudwatch/series.h"
#include "scale/post.h"

const char *metric_unit(enum rule_metric which);
/* Returns false if o names a Unit in which the metric has no data. */
bool metric_has_unit(enum rule_metric which, const json_t *o);
/* Adds a sentence to an empty why if o names a Unit that CloudWatch does not know. */
void metric_check_unit(const json_t *o, struct strbuf *why);
bool metric_is_period(int64_t seconds);
/* [{"Name", "Value"}, ...] */
json_t *metric_dimensions(const char *cluster, struct slice group, struct slice topic);

struct alarm_run {
    enum { BASIS_NONE, BASIS_DATA, BASIS_HAND } basis; /* of the state; without one, no policy runs */
    struct alarm_evidence evidence;
    int64_t evaluated_s, invoked_s; /* the end of the last evaluation's range; when the policies last ran */
    bool due;
};
struct cloud_alarm {
    struct cloudwatch *cloudwatch;
    json_t *told; /* as DescribeAlarms has it */
    struct rule_conf conf;
    struct metric metric;
    bool from_file;    /* a services file defines it, so requests cannot change or delete it */
    bool failure_told; /* a policy could not be run since the last change of state */
    struct rule *rule; /* NULL: not yet, or there is no such cluster */
    struct series_window *window; /* NULL: there is no rule, or it takes its own samples */
    struct alarm_run run;
};
struct cloudwatch {
    struct monitor *monitor;
    struct shard *shard;
    struct history *history;
    struct sampler *sampler;
    struct timer tick;
    int64_t sampled_s; /* the end of the last sampled interval; 0: nothing is known yet */
    bool closing;
    struct cloud_alarm **alarms; /* sorted by name */
    int alarms_n, alarms_cap;
    struct notice *notices;
    int notices_n, notices_cap;
    json_t *stored_notices;    /* from the file, until notices_resume */
    bool posts;                /* post_setup was there */
    struct log_pace keys_told; /* that the file of keys cannot be read */
    const char *targets;       /* see cloudwatch_limit_targets */
    struct cloud_file file;
    json_t *file_states; /* by name: the stored states of alarms that a services file defined */
    const struct cloudwatch_partner *partner; /* NULL: none */
};

/* targets.c */
bool cloud_target_is_allowed(const struct cloudwatch *c, const char *url);

/* evaluate.c */
/* Connects an alarm's new rule to the series. */
void evaluation_begin(struct cloud_alarm *a);
/* Runs the policies of a state that a request has set. data is its StateReasonData, or NULL. */
void evaluation_override(struct cloud_alarm *a, const json_t *data);
void alarms_evaluate(struct cloudwatch *c);

/* notices.c */
/* Queues a message for the URL, after notices_resume. The caller then saves the alarms. */
void notices_add(const struct cloud_alarm *a, const char *url, char *json_take);
/* Queues the stored messages, once all alarms are defined. Later calls do nothing. */
void notices_resume(struct cloudwatch *c);
/* Returns what the alarms' file must hold, or NULL if nothing waits. */
json_t *notices_document(const struct cloudwatch *c);
void notices_free(struct cloudwatch *c);

/* alarms.c */
struct cloud_alarm *cloud_alarm_find(const struct cloudwatch *c, const char *name);
/* In any state. */
bool cloud_alarm_has_action(const struct cloud_alarm *a, const char *action);
enum alarm_state cloud_alarm_state(const struct cloud_alarm *a);
/* Those of its state; NULL if actions are disabled. */
const json_t *cloud_alarm_actions(const struct cloud_alarm *a);
bool cloud_action_is_policy(const char *s);
/* Once for each change of state. */
void cloud_alarm_report_lost_policies(struct cloud_alarm *a);
int alarms_load(struct cloudwatch *c, struct strbuf *why) MUST_USE;
void alarms_begin(struct cloudwatch *c);
void alarms_free(struct cloudwatch *c);
void put_metric_alarm(struct call *k);
void describe_alarms(struct call *k);
void describe_alarms_for_metric(struct call *k);
void describe_alarm_history(struct call *k);
void delete_alarms(struct call *k);
void set_alarm_state(struct call *k);
void enable_alarm_actions(struct call *k);
void disable_alarm_actions(struct call *k);
/* tags.c */
/* To an alarm's members; false, and why: they are none. */
bool tags_add(json_t *told, const json_t *more, struct strbuf *why);
void tag_resource(struct call *k);
void untag_resource(struct call *k);
void list_tags_for_resource(struct call *k);

/* alarms.c: writes all alarms; k (NULL: nobody) is answered when they are on the disk. */
void alarms_save(struct cloudwatch *c, struct call *k);

/* metrics.c */
void list_metrics(struct call *k);
void get_metric_statistics(struct call *k);
void get_metric_data(struct call *k);

#endif
