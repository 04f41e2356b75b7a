/* Alarms that requests make. Each is kept as DescribeAlarms tells it, and read from there again after a
 * restart; a rule (scale/rule.h) judges it.
 *
 *   PutMetricAlarm -> INSUFFICIENT_DATA --rule--> OK <--> ALARM     each change: history, file, actions
 *
 * An action that is a URL gets each change to its state by POST, as Amazon SNS tells it. evaluate.c runs an
 * action that is a scaling policy's ARN. Other ARNs are only stored.
 *
 * The file is {"alarms": [...], "fileAlarms": {NAME: ...}, "notifications": [...]}. A services file defines
 * the second kind, so only their states are read back. notices.c describes the notifications. */
#include "base/grow.h"
#include "base/logline.h"
#include "base/text.h"
#include "base/url.h"
#include "cloudwatch/cloudwatch_int.h"

#include <math.h>
#include <stdlib.h>

#define ALARMS_MAX 5000
#define ALARM_BYTES_MAX 20000
#define DESCRIPTION_CHARS_MAX 1024
#define REASON_BYTES_MAX 1023
#define REASON_DATA_BYTES_MAX 4000
#define FILE_BYTES_MAX (256 << 20) /* more than all of them take */
#define DAY_S 86400
#define SPAN_S_MAX (7 * DAY_S) /* of all periods together; a day where one is shorter than an hour */
#define RECORDS_MAX 100
#define DEFINED_IN_FILE "The alarm %s is defined in the services file; change it there."

static const char *const actions[] = {"InsufficientDataActions", "OKActions", "AlarmActions"}; /* by state */
static const char *const unsupported[] = {
    "Metrics",          "ExtendedStatistic",  "ThresholdMetricId",   "EvaluationCriteria",
    "EvaluationWindow", "EvaluationInterval", "WarmUpConfiguration", "ActionConfiguration"};

static json_t *seconds(struct cloudwatch *c)
{
    return json_real((double)os_wall_ms(c->shard->os) / 1000);
}
static int choice(const char *const *names, const char *text)
{
    int i = 0;
    while (names[i] && strcmp(names[i], text) != 0) i++;
    return names[i] ? i : -1;
}
static int state_of(const char *text)
{
    int i = ALARM_ALARM;
    while (i >= 0 && (!text || strcmp(alarm_state_name((enum alarm_state)i), text) != 0)) i--;
    return i;
}
/* Where it is, or belongs. */
static int place_of(const struct cloudwatch *c, const char *name, bool *there)
{
    int low = 0, high = c->alarms_n;
    *there = false;
    while (low < high && !*there) {
        int mid = (low + high) / 2, d = strcmp(c->alarms[mid]->conf.name, name);
        *there = d == 0;
        if (d < 0) low = mid + 1;
        else high = mid;
    }
    return high;
}
struct cloud_alarm *cloud_alarm_find(const struct cloudwatch *c, const char *name)
{
    bool there = false;
    int i = name ? place_of(c, name, &there) : 0;
    return there ? c->alarms[i] : NULL;
}

/* ---- actions ---- */
/* Amazon's keys are in lower case. docs/SERVICES.md also promises the capitals of the API. */
static json_t *message_dimensions(const struct cloud_alarm *a)
{
    json_t *all = json_deep_copy(json_object_get(a->told, "Dimensions")), *one;
    size_t i;
    json_array_foreach(all, i, one)
    {
        json_object_set(one, "name", json_object_get(one, "Name"));
        json_object_set(one, "value", json_object_get(one, "Value"));
    }
    return all;
}
static json_t *message_region(const struct cloud_alarm *a)
{
    static const char prefix[] = "arn:aws:cloudwatch:";
    const char *arn = wire_text(a->told, "AlarmArn");
    if (!arn || strncmp(arn, prefix, strlen(prefix)) != 0) return NULL;
    return json_stringn(arn + strlen(prefix), strcspn(arn + strlen(prefix), ":"));
}
static char *message(const struct cloud_alarm *a, const char *was)
{
    static const char *const trigger[] = {
        "MetricName",      "Namespace", "Statistic",         "Dimensions",        "Period",
        "Threshold",       "Unit",      "EvaluationPeriods", "DatapointsToAlarm", "ComparisonOperator",
        "TreatMissingData"};
    static const char *const names[][2] = {{"AlarmName", "AlarmName"},
                                           {"AlarmDescription", "AlarmDescription"},
                                           {"AlarmArn", "AlarmArn"},
                                           {"NewStateValue", "StateValue"},
                                           {"NewStateReason", "StateReason"}};
    json_t *m = json_pack("{s:s, s:s, s:{}}", "AWSAccountId", ACCOUNT, "OldStateValue", was, "Trigger");
    for (size_t i = 0; i < NELEMS(names); i++)
        if (json_object_get(a->told, names[i][1]))
            json_object_set(m, names[i][0], json_object_get(a->told, names[i][1]));
    for (size_t i = 0; i < NELEMS(trigger); i++)
        if (json_object_get(a->told, trigger[i]))
            json_object_set(json_object_get(m, "Trigger"), trigger[i], json_object_get(a->told, trigger[i]));
    json_object_set_new(json_object_get(m, "Trigger"), "Dimensions", message_dimensions(a));
    json_object_set_new(m, "Region", message_region(a));
    struct strbuf when = {0};
    wire_add_time(&when, json_number_value(json_object_get(a->told, "StateUpdatedTimestamp")));
    strbuf_add_cstr(&when, "+0000");
    json_object_set_new(m, "StateChangeTime", json_string(when.s));
    char *text = json_dumps(m, JSON_COMPACT);
    strbuf_fini(&when);
    json_decref(m);
    return text;
}
static void note(struct cloud_alarm *a, const char *kind, enum log_level level, const char *text,
                 json_t *data);
bool cloud_action_is_policy(const char *s)
{
    return strncmp(s, "arn:aws:autoscaling:", 20) == 0;
}
enum alarm_state cloud_alarm_state(const struct cloud_alarm *a)
{
    return (enum alarm_state)max_i64(state_of(wire_text(a->told, "StateValue")), 0);
}
const json_t *cloud_alarm_actions(const struct cloud_alarm *a)
{
    return wire_flag(a->told, "ActionsEnabled", true)
               ? json_object_get(a->told, actions[cloud_alarm_state(a)])
               : NULL;
}
void cloud_alarm_report_lost_policies(struct cloud_alarm *a)
{
    const struct cloudwatch_partner *p = a->cloudwatch->partner;
    size_t i;
    json_t *one;
    if (!p || a->failure_told) return;
    json_array_foreach(cloud_alarm_actions(a), i, one)
    {
        const char *arn = json_string_value(one);
        if (!cloud_action_is_policy(arn) || p->has_policy(p->arg, arn)) continue;
        struct strbuf text = {0};
        strbuf_printf(&text, "Failed to execute action %s: the scaling policy no longer exists.", arn);
        note(a, "Action", LOG_ERROR, text.s, json_pack("{s:s}", "actionState", "Failed"));
        strbuf_fini(&text);
        a->failure_told = true;
    }
}
static void act(struct cloud_alarm *a, enum alarm_state from, enum alarm_state to, const char *why)
{
    const struct cloudwatch_partner *partner = a->cloudwatch->partner;
    size_t i;
    json_t *one;
    if (!wire_flag(a->told, "ActionsEnabled", true)) return;
    a->failure_told = false;
    if (a->from_file && a->rule) rule_run_command(a->rule);
    if (a->from_file && a->rule && a->conf.url) notices_add(a, a->conf.url, rule_message(a->rule, from, why));
    if (a->from_file && partner) partner->alarm_changed(partner->arg, a->conf.name);
    json_array_foreach(json_object_get(a->told, actions[to]), i, one)
    {
        const char *where = json_string_value(one);
        if (url_is_web(where) &&
            !cloud_target_is_allowed(a->cloudwatch, where)) { /* stored before the limit */
            note(a, "Action", LOG_ERROR,
                 "Failed to execute an action: --alarm-targets does not allow its URL.",
                 json_pack("{s:s}", "actionState", "Failed"));
            continue;
        }
        if (url_is_web(where)) notices_add(a, where, message(a, alarm_state_name(from)));
    }
}

/* ---- changes ---- */
/* data: HistoryData, or NULL; taken. */
static void note(struct cloud_alarm *a, const char *kind, enum log_level level, const char *text,
                 json_t *data)
{
    struct cloudwatch *c = a->cloudwatch;
    json_t *all = json_pack("{s:s, s:o*}", "kind", kind, "data", data);
    char *more = json_dumps(all, JSON_COMPACT);
    json_decref(all);
    logline(level, a->conf.name, "%s", text);
    if (c->history)
        history_decide(c->history, &(struct history_decision){.time_ms = os_wall_ms(c->shard->os),
                                                              .source = "alarm",
                                                              .subject = a->conf.name,
                                                              .text = text,
                                                              .json = more});
    free(more);
}
static void set_state(struct cloud_alarm *a, enum alarm_state to, const char *why)
{
    json_t *now = seconds(a->cloudwatch);
    json_object_set_new(a->told, "StateValue", json_string(alarm_state_name(to)));
    json_object_set_new(a->told, "StateReason", json_string(why));
    json_object_del(a->told, "StateReasonData");
    json_object_set(a->told, "StateTransitionedTimestamp", now);
    json_object_set_new(a->told, "StateUpdatedTimestamp", now);
}
static void changed(void *arg, const char *name, enum alarm_state from, enum alarm_state to, const char *why)
{
    struct cloud_alarm *a = arg;
    struct strbuf text = {0};
    (void)name;
    json_t *data = json_pack("{s:s, s:{s:s, s:O*}, s:{s:s, s:s}}", "version", "1.0", "oldState", "stateValue",
                             alarm_state_name(from), "stateReason", json_object_get(a->told, "StateReason"),
                             "newState", "stateValue", alarm_state_name(to), "stateReason", why);
    notices_resume(a->cloudwatch); /* It saves, and the new state must not be stored without its messages. */
    set_state(a, to, why);
    strbuf_printf(&text, "%s -> %s: %s", alarm_state_name(from), alarm_state_name(to), why);
    note(a, "StateUpdate", to == ALARM_ALARM ? LOG_WARN : LOG_INFO, text.s, data);
    strbuf_fini(&text);
    act(a, from, to, why);
    alarms_save(a->cloudwatch, NULL);
}

/* ---- what an alarm is ---- */
/* The member's place in names; 0 if it was not sent and need not be. */
static int read_choice(const json_t *o, const char *name, const char *const *names, bool needed,
                       struct strbuf *why)
{
    const char *text = wire_text(o, name);
    int i = text ? choice(names, text) : needed ? -1 : 0;
    if (i >= 0) return i;
    strbuf_printf(why, "%s must be one of", name);
    for (i = 0; names[i]; i++) strbuf_printf(why, "%s %s", i ? "," : "", names[i]);
    strbuf_add_char(why, '.');
    return 0;
}
static int read_count(const json_t *o, const char *name, int otherwise, int most, struct strbuf *why)
{
    double x = otherwise;
    if (!wire_number(o, name, &x) || x < 1 || x > most || x != floor(x)) {
        if (!why->n) strbuf_printf(why, "%s must be a whole number from 1 to %d.", name, most);
        return 1;
    }
    return (int)x;
}
static void read_actions(const json_t *o, struct strbuf *why)
{
    for (size_t i = 0; i < NELEMS(actions) && !why->n; i++) {
        const json_t *all = json_object_get(o, actions[i]);
        bool well = !all || (json_is_array(all) && json_array_size(all) <= 5);
        for (size_t j = 0; well && j < json_array_size(all); j++)
            well = json_is_string(json_array_get(all, j));
        if (!well) strbuf_printf(why, "%s must be a list of up to five strings.", actions[i]);
    }
}
/* a->told is complete but for its state. False, and why: it makes no sense. */
static bool read_alarm(struct cloud_alarm *a, struct strbuf *why)
{
    const json_t *o = a->told;
    const char *name = wire_text(o, "AlarmName");
    struct alarm_conf *c = &a->conf.alarm;
    c->threshold = NAN;
    for (size_t i = 0; i < NELEMS(unsupported) && !why->n; i++)
        if (json_object_get(o, unsupported[i]))
            strbuf_printf(why, "moldau lag supports only alarms on one metric and one statistic, without %s.",
                          unsupported[i]);
    if (!why->n && (!name || !*name || strlen(name) > 255))
        strbuf_add_cstr(why, "AlarmName must be a string of 1 to 255 characters.");
    if (why->n || !metric_read(a->cloudwatch, o, &a->metric, why)) return false;
    c->statistic = (enum alarm_statistic)read_choice(o, "Statistic", alarm_statistic_names, true, why);
    if (!why->n)
        c->comparison =
            (enum alarm_comparison)read_choice(o, "ComparisonOperator", alarm_comparison_names, true, why);
    if (!why->n)
        c->missing = (enum alarm_missing)read_choice(o, "TreatMissingData", alarm_missing_names, false, why);
    if (!why->n && (!wire_number(o, "Threshold", &c->threshold) || isnan(c->threshold)))
        strbuf_add_cstr(why, "Threshold must be a number.");
    c->period_ms = 1000 * (int64_t)read_count(o, "Period", 0, SPAN_S_MAX, why);
    if (!why->n && !metric_is_period(c->period_ms / 1000))
        strbuf_add_cstr(why, "Period must be 10, 20, 30, or a multiple of 60.");
    c->periods = read_count(o, "EvaluationPeriods", 0, ALARM_PERIODS_MAX, why);
    if (!why->n && c->periods * c->period_ms > 1000 * (c->period_ms < 3600000 ? DAY_S : SPAN_S_MAX))
        strbuf_printf(
            why, "Period times EvaluationPeriods must be at most %d seconds, or %d if Period is below 3600.",
            SPAN_S_MAX, DAY_S);
    c->datapoints = read_count(o, "DatapointsToAlarm", c->periods, c->periods, why);
    read_actions(o, why);
    a->conf.name = name;
    a->conf.group = a->metric.group;
    a->conf.topic = a->metric.topic;
    a->conf.metric = a->metric.which;
    return !why->n;
}
/* Earlier releases did not check these, so a stored alarm may fail them. */
static void check_texts(const struct cloud_alarm *a, struct strbuf *why)
{
    const char *description = wire_text(a->told, "AlarmDescription");
    if (wire_has_control(a->conf.name))
        strbuf_add_cstr(why, "AlarmName must not contain control characters.");
    else if (description && wire_chars(description) > DESCRIPTION_CHARS_MAX)
        strbuf_printf(why, "AlarmDescription must have at most %d characters.", DESCRIPTION_CHARS_MAX);
    else if (!*a->metric.group || !*a->metric.topic)
        strbuf_add_cstr(why, "A dimension's Value must not be empty.");
    metric_check_unit(a->told, why);
}
static void alarm_begin(struct cloud_alarm *a)
{
    struct cloudwatch *c = a->cloudwatch;
    if (!c->sampled_s || a->metric.cluster < 0) return;
    a->rule = rule_new(c->shard, &a->conf, &c->monitor->store, a->metric.cluster, os_wall_ms(c->shard->os),
                       changed, a);
    rule_leave_actions(a->rule);
    rule_resume(a->rule, cloud_alarm_state(a));
    evaluation_begin(a);
}
static void alarm_free(struct cloud_alarm *a)
{
    if (a->rule) rule_free(a->rule);
    series_window_put(a->window);
    json_decref(a->told);
    free(a);
}
/* See "Monitor consumer lags" in MSK's developer guide. */
static bool group_has_metrics_on_msk(const char *group)
{
    for (; *group; group++)
        if (*group == ':' || (uint8_t)*group > 127) return false;
    return true;
}
/* In the place of the one of this name. */
static void alarm_put(struct cloudwatch *c, struct cloud_alarm *a)
{
    bool there;
    int at = place_of(c, a->conf.name, &there);
    if (!metric_has_unit(a->metric.which, a->told))
        logline(LOG_WARN, a->conf.name, "the alarm gets no data: the Unit of %s is %s",
                rule_metric_names[a->metric.which], metric_unit(a->metric.which));
    if (!group_has_metrics_on_msk(a->conf.group))
        logline(LOG_WARN, a->conf.name,
                "the alarm works here, but would get no data on AWS: MSK publishes no lag for a group whose "
                "name has a colon or a character outside ASCII");
    alarm_begin(a); /* first, so that it takes over the window */
    if (there) {
        a->run.invoked_s = c->alarms[at]->run.invoked_s;
        alarm_free(c->alarms[at]);
    } else {
        c->alarms = grown(c->alarms, c->alarms_n, &c->alarms_cap, sizeof *c->alarms);
        memmove(c->alarms + at + 1, c->alarms + at, (size_t)(c->alarms_n++ - at) * sizeof *c->alarms);
    }
    c->alarms[at] = a;
}

/* ---- PutMetricAlarm ---- */
static json_t *told_dimensions(const json_t *in)
{
    json_t *all = json_array(), *one;
    size_t i;
    json_array_foreach(json_object_get(in, "Dimensions"), i, one)
    {
        const char *name = wire_text(one, "Name"), *value = wire_text(one, "Value");
        if (name && value) json_array_append_new(all, json_pack("{s:s, s:s}", "Name", name, "Value", value));
    }
    return all;
}
/* Members as DescribeAlarms tells them: of the type that they should have, whatever they were sent as. */
static json_t *told_of(struct cloudwatch *c, const json_t *in)
{
    static const char *const texts[] = {"AlarmName",          "AlarmDescription", "MetricName",
                                        "Namespace",          "Statistic",        "Unit",
                                        "ComparisonOperator", "TreatMissingData", "ExtendedStatistic",
                                        "ThresholdMetricId"},
                             *const wholes[] = {"Period", "EvaluationPeriods", "DatapointsToAlarm"};
    json_t *o = json_object(), *v;
    double x;
    for (size_t i = 0; i < NELEMS(texts); i++)
        if (json_is_string(v = json_object_get(in, texts[i]))) json_object_set(o, texts[i], v);
    for (size_t i = 0; i < NELEMS(wholes); i++)
        if ((v = json_object_get(in, wholes[i])) != NULL)
            json_object_set_new(o, wholes[i],
                                wire_number(in, wholes[i], &x) && x == floor(x) && fabs(x) < 1e9
                                    ? json_integer((json_int_t)x)
                                    : json_incref(v));
    for (size_t i = 0; i < NELEMS(unsupported); i++)
        if ((v = json_object_get(in, unsupported[i])) != NULL) json_object_set(o, unsupported[i], v);
    json_object_set_new(o, "Dimensions", told_dimensions(in));
    if (json_object_get(in, "Threshold") && wire_number(in, "Threshold", &x))
        json_object_set_new(o, "Threshold", json_real(x));
    for (size_t i = 0; i < NELEMS(actions); i++) {
        v = json_object_get(in, actions[i]);
        json_object_set_new(o, actions[i], v ? json_incref(v) : json_array());
    }
    json_object_set_new(o, "ActionsEnabled", json_boolean(wire_flag(in, "ActionsEnabled", true)));
    json_object_set_new(o, "AlarmConfigurationUpdatedTimestamp", seconds(c));
    return o;
}
static void check_actions(const struct cloud_alarm *a, struct strbuf *why)
{
    const struct cloudwatch_partner *p = a->cloudwatch->partner;
    size_t i;
    json_t *one;
    for (size_t k = 0; k < NELEMS(actions); k++)
        json_array_foreach(json_object_get(a->told, actions[k]), i, one)
        {
            const char *arn = json_string_value(one);
            if (!why->n && url_is_web(arn) && !cloud_target_is_allowed(a->cloudwatch, arn))
                strbuf_printf(why, "The monitor's --alarm-targets does not allow %s.", arn);
            if (!why->n && p && cloud_action_is_policy(arn) && !p->has_policy(p->arg, arn))
                strbuf_printf(why, "There is no scaling policy %s.", arn);
        }
}
static void copy_state(json_t *to, const json_t *from)
{
    static const char *const state[] = {"AlarmArn",
                                        "StateValue",
                                        "StateReason",
                                        "StateReasonData",
                                        "StateUpdatedTimestamp",
                                        "StateTransitionedTimestamp",
                                        "Tags"};
    for (size_t i = 0; i < NELEMS(state); i++) json_object_set(to, state[i], json_object_get(from, state[i]));
}
static void first_state(struct cloud_alarm *a, const char *region)
{
    json_object_set_new(a->told, "AlarmArn",
                        json_sprintf("arn:aws:cloudwatch:%s:" ACCOUNT ":alarm:%s", region, a->conf.name));
    set_state(a, ALARM_INSUFFICIENT_DATA, "Unchecked: Initial alarm creation");
}
/* Like cloudwatch_put_alarm, but does not save. */
static const char *alarm_define(struct cloudwatch *c, const json_t *in, const char *region,
                                struct strbuf *why)
{
    struct cloud_alarm *a = xcalloc(1, sizeof *a);
    const char *code = "ValidationError";
    a->cloudwatch = c;
    a->told = told_of(c, in);
    const struct cloud_alarm *was = read_alarm(a, why) ? cloud_alarm_find(c, a->conf.name) : NULL;
    if (!why->n && a->metric.cluster < 0) {
        strbuf_printf(why, "There is no cluster %s. This monitor knows", a->metric.cluster_name);
        for (int i = 0; i < c->monitor->store.clusters_n; i++)
            strbuf_printf(why, "%s %s", i ? "," : "", c->monitor->store.clusters[i].name);
        strbuf_add_char(why, '.');
    }
    if (!why->n && was && was->from_file) strbuf_printf(why, DEFINED_IN_FILE, a->conf.name);
    if (!why->n) check_texts(a, why);
    if (!why->n) check_actions(a, why);
    /* Tags come with a new alarm; later there are calls for them. */
    if (!why->n && !was) tags_add(a->told, json_object_get(in, "Tags"), why);
    if (!why->n && json_dumpb(a->told, NULL, 0, 0) > ALARM_BYTES_MAX)
        strbuf_printf(why, "An alarm is limited to %d characters in total.", ALARM_BYTES_MAX);
    if (!why->n && !was && c->alarms_n >= ALARMS_MAX) {
        strbuf_printf(why, "The limit of %d alarms has been reached.", ALARMS_MAX);
        code = "LimitExceeded";
    }
    if (why->n) {
        alarm_free(a);
        return code;
    }
    if (was) copy_state(a->told, was->told); /* a change leaves the state as it is */
    else first_state(a, region);
    note(a, "ConfigurationUpdate", LOG_INFO, was ? "the alarm was changed" : "the alarm was made",
         json_pack("{s:s, s:s}", "version", "1.0", "type", was ? "Update" : "Create"));
    alarm_put(c, a);
    return NULL;
}
void put_metric_alarm(struct call *k)
{
    struct strbuf why = {0};
    if (!k->cloudwatch->file.path) {
        cloudwatch_refuse(k, 400, "ValidationError",
                          "This monitor cannot store alarms. Start it with --history FILE.");
        return;
    }
    const char *code = alarm_define(k->cloudwatch, k->wire.in, k->region, &why);
    if (code) cloudwatch_refuse(k, 400, code, "%s", strbuf_cstr(&why));
    else alarms_save(k->cloudwatch, k);
    strbuf_fini(&why);
}

/* ---- for the partner ---- */
const char *cloudwatch_put_alarm(struct cloudwatch *c, const json_t *in, const char *region,
                                 struct strbuf *why)
{
    const char *code = alarm_define(c, in, region, why);
    if (!code) alarms_save(c, NULL);
    return code;
}
int cloudwatch_add_file_alarm(struct cloudwatch *c, const struct rule_conf *conf, struct strbuf *why)
{
    const struct alarm_conf *x = &conf->alarm;
    const char *cluster = c->monitor->store.clusters[0].name, *region = getenv("AWS_REGION");
    if (cloud_alarm_find(c, conf->name)) {
        strbuf_printf(
            why, "[alarm.%s] has the name of an alarm that was created through the API; rename the section",
            conf->name);
        return ERR_EXISTS;
    }
    json_t *in =
        json_pack("{s:s, s:s, s:s, s:s, s:o, s:s, s:s, s:s, s:f, s:I, s:i, s:i}", "AlarmName", conf->name,
                  "AlarmDescription", "Defined in the services file", "Namespace", "AWS/Kafka", "MetricName",
                  rule_metric_names[conf->metric], "Dimensions",
                  metric_dimensions(cluster, slice_cstr(conf->group), slice_cstr(conf->topic)), "Statistic",
                  alarm_statistic_names[x->statistic], "ComparisonOperator",
                  alarm_comparison_names[x->comparison], "TreatMissingData", alarm_missing_names[x->missing],
                  "Threshold", x->threshold, "Period", (json_int_t)(x->period_ms / 1000), "EvaluationPeriods",
                  x->periods, "DatapointsToAlarm", x->datapoints);
    if (!in) {
        strbuf_printf(why, "[alarm.%s] contains text that is not UTF-8", conf->name);
        return ERR_INVALID_CONFIG;
    }
    struct cloud_alarm *a = xcalloc(1, sizeof *a);
    *a = (struct cloud_alarm){.cloudwatch = c,
                              .told = told_of(c, in),
                              .conf = *conf,
                              .metric = {0, cluster, conf->group, conf->topic, conf->metric},
                              .from_file = true};
    const json_t *before = json_object_get(c->file_states, conf->name);
    first_state(a, region ? region : "us-east-1");
    if (state_of(wire_text(before, "StateValue")) >= 0) copy_state(a->told, before);
    json_decref(in);
    alarm_put(c, a);
    return 0;
}
static void alarm_delete(struct cloudwatch *c, const char *name)
{
    bool there = false;
    int at = name ? place_of(c, name, &there) : 0;
    if (!there || c->alarms[at]->from_file) return;
    note(c->alarms[at], "ConfigurationUpdate", LOG_INFO, "the alarm was deleted",
         json_pack("{s:s, s:s}", "version", "1.0", "type", "Delete"));
    alarm_free(c->alarms[at]);
    memmove(c->alarms + at, c->alarms + at + 1, (size_t)(--c->alarms_n - at) * sizeof *c->alarms);
}
void cloudwatch_delete_alarm(struct cloudwatch *c, const char *name)
{
    alarm_delete(c, name);
    alarms_save(c, NULL);
}
void cloudwatch_remove_action(struct cloudwatch *c, const char *action)
{
    for (int i = 0; i < c->alarms_n; i++)
        for (size_t k = 0; k < NELEMS(actions); k++) {
            json_t *all = json_object_get(c->alarms[i]->told, actions[k]);
            for (size_t at = json_array_size(all); at--;) {
                if (strcmp(json_string_value(json_array_get(all, at)), action) != 0) continue;
                json_array_remove(all, at);
                note(c->alarms[i], "ConfigurationUpdate", LOG_INFO,
                     "an action was removed with its scaling policy",
                     json_pack("{s:s, s:s}", "version", "1.0", "type", "Update"));
            }
        }
    alarms_save(c, NULL);
}
const struct rule *cloudwatch_rule(const struct cloudwatch *c, const char *name)
{
    const struct cloud_alarm *a = cloud_alarm_find(c, name);
    return a ? a->rule : NULL;
}

/* ---- looking ---- */
static bool in_list(const json_t *all, const char *text)
{
    size_t i;
    json_t *one;
    json_array_foreach(all, i, one)
    {
        if (json_is_string(one) && strcmp(json_string_value(one), text) == 0) return true;
    }
    return false;
}
bool cloud_alarm_has_action(const struct cloud_alarm *a, const char *action)
{
    for (size_t k = 0; k < NELEMS(actions); k++)
        if (in_list(json_object_get(a->told, actions[k]), action)) return true;
    return false;
}
static bool acts(const struct cloud_alarm *a, const char *prefix)
{
    size_t i;
    json_t *one;
    for (size_t k = 0; k < NELEMS(actions); k++)
        json_array_foreach(json_object_get(a->told, actions[k]), i, one)
        {
            if (strncmp(json_string_value(one), prefix, strlen(prefix)) == 0) return true;
        }
    return false;
}
json_t *cloudwatch_alarms_with(const struct cloudwatch *c, const char *action)
{
    json_t *all = json_array();
    for (int i = 0; i < c->alarms_n; i++) {
        const struct cloud_alarm *a = c->alarms[i];
        if (acts(a, action))
            json_array_append_new(all, json_pack("{s:s, s:s*}", "AlarmName", a->conf.name, "AlarmARN",
                                                 wire_text(a->told, "AlarmArn")));
    }
    return all;
}
static bool is_asked_for(const struct cloud_alarm *a, const json_t *in)
{
    const json_t *names = json_object_get(in, "AlarmNames"), *types = json_object_get(in, "AlarmTypes");
    const char *prefix = wire_text(in, "AlarmNamePrefix"), *state = wire_text(in, "StateValue"),
               *action = wire_text(in, "ActionPrefix");
    if (json_array_size(names) && !in_list(names, a->conf.name)) return false;
    if (prefix && strncmp(a->conf.name, prefix, strlen(prefix)) != 0) return false;
    if (state && strcmp(state, wire_text(a->told, "StateValue")) != 0) return false;
    /* Composite alarms and what belongs to them there are none. */
    if (json_array_size(types) && !in_list(types, "MetricAlarm")) return false;
    if (wire_text(in, "ChildrenOfAlarmName") || wire_text(in, "ParentsOfAlarmName")) return false;
    return !action || acts(a, action);
}
static json_t *told_alarm(const struct cloud_alarm *a)
{
    json_t *o = json_copy(a->told);
    json_object_del(o, "Tags"); /* there is a call for them */
    return o;
}
/* A page ends with the name of its last alarm, so that others may come and go meanwhile. */
void describe_alarms(struct call *k)
{
    struct cloudwatch *c = k->cloudwatch;
    const char *after = wire_text(k->wire.in, "NextToken");
    struct strbuf why = {0};
    int most = read_count(k->wire.in, "MaxRecords", RECORDS_MAX, RECORDS_MAX, &why), n = 0;
    if (why.n) {
        cloudwatch_refuse(k, INVALID, "%s", strbuf_cstr(&why));
        strbuf_fini(&why);
        return;
    }
    json_t *all = json_array(), *out = json_pack("{s:o, s:[]}", "MetricAlarms", all, "CompositeAlarms");
    for (int i = 0; i < c->alarms_n; i++) {
        const struct cloud_alarm *a = c->alarms[i];
        if ((after && strcmp(a->conf.name, after) <= 0) || !is_asked_for(a, k->wire.in)) continue;
        if (n++ == most) {
            json_object_set(out, "NextToken",
                            json_object_get(json_array_get(all, (size_t)most - 1), "AlarmName"));
            break;
        }
        json_array_append_new(all, told_alarm(a));
    }
    cloudwatch_done(k, out);
}
void describe_alarms_for_metric(struct call *k)
{
    struct cloudwatch *c = k->cloudwatch;
    struct strbuf why = {0};
    struct metric m;
    if (!metric_read(c, k->wire.in, &m, &why)) {
        cloudwatch_refuse(k, INVALID, "%s", strbuf_cstr(&why));
        strbuf_fini(&why);
        return;
    }
    json_t *all = json_array();
    const char *statistic = wire_text(k->wire.in, "Statistic");
    for (int i = 0; i < c->alarms_n; i++) {
        const struct cloud_alarm *a = c->alarms[i];
        double period = (double)a->conf.alarm.period_ms / 1000;
        if (a->metric.which == m.which && strcasecmp(a->metric.cluster_name, m.cluster_name) == 0 &&
            strcmp(a->metric.group, m.group) == 0 && strcmp(a->metric.topic, m.topic) == 0 &&
            (!statistic || strcmp(statistic, wire_text(a->told, "Statistic")) == 0) &&
            wire_number(k->wire.in, "Period", &period) && period * 1000 == (double)a->conf.alarm.period_ms)
            json_array_append_new(all, told_alarm(a));
    }
    cloudwatch_done(k, json_pack("{s:o}", "MetricAlarms", all));
}

/* ---- DescribeAlarmHistory ---- */
/* Where a page ends, as NextToken has it: MILLISECONDS:N, the time of the last decision and how many of that
 * time have been gone through. */
struct history_place {
    int64_t time_ms;
    int n;
};
static bool read_place(const json_t *in, struct history_place *out)
{
    const char *token = wire_text(in, "NextToken");
    if (!token) return true;
    out->time_ms = text_take_i64(&token, -1);
    out->n = *token == ':' ? (int)min_i64(max_i64(text_i64_or(token + 1, 0), 0), INT32_MAX) : 0;
    return out->n > 0 && out->time_ms >= 0;
}
static bool is_rising(const json_t *in)
{
    const char *order = wire_text(in, "ScanBy");
    return order && strcmp(order, "TimestampAscending") == 0;
}
static json_t *history_item(const json_t *one, const char *kind)
{
    const json_t *data = json_object_get(json_object_get(one, "more"), "data");
    char *text = data ? json_dumps(data, JSON_COMPACT) : NULL;
    json_t *item = json_pack("{s:O, s:s, s:O, s:s, s:O}", "AlarmName", json_object_get(one, "subject"),
                             "AlarmType", "MetricAlarm", "Timestamp", json_object_get(one, "time"),
                             "HistoryItemType", kind, "HistorySummary", json_object_get(one, "text"));
    if (text) json_object_set_new(item, "HistoryData", json_string(text));
    free(text);
    return item;
}
static void history_told(void *arg, int status, struct strbuf *json)
{
    struct call *k = arg;
    const json_t *in = k->wire.in;
    const char *wanted = wire_text(in, "HistoryItemType");
    json_t *read = json_loadb(strbuf_cstr(json), json->n, 0, NULL), *all = json_array(), *one;
    const json_t *decisions = json_object_get(read, "decisions");
    struct strbuf why = {0}; /* these have been looked at before */
    struct history_place from = {0}, at;
    size_t i, most = (size_t)read_count(in, "MaxRecords", RECORDS_MAX, RECORDS_MAX, &why);
    (void)read_place(in, &from);
    at = from;
    if (status != 200 || !read) {
        json_decref(read);
        json_decref(all);
        cloudwatch_refuse(k, 500, "InternalServiceError", "The history cannot be read.");
        return;
    }
    int told = 0; /* of those that an earlier page has gone through */
    json_array_foreach(decisions, i, one)
    {
        int64_t time = llround(json_number_value(json_object_get(one, "time")) * 1000);
        const char *kind = wire_text(json_object_get(one, "more"), "kind");
        if (from.n && (is_rising(in) ? time < from.time_ms : time > from.time_ms)) continue;
        if (time == from.time_ms && told++ < from.n) continue;
        /* moldau scale may keep its own alarms in the same file. */
        bool fits = kind && (!wanted || strcmp(wanted, kind) == 0);
        if (fits && json_array_size(all) == most) break;
        at = (struct history_place){time, time == at.time_ms ? at.n + 1 : 1};
        if (fits) json_array_append_new(all, history_item(one, kind));
    }
    json_t *out = json_pack("{s:o}", "AlarmHistoryItems", all);
    char next[48];
    snprintf(next, sizeof next, "%lld:%d", (long long)at.time_ms, at.n);
    if (i < json_array_size(decisions) || i == HISTORY_DECISIONS_MAX)
        json_object_set_new(out, "NextToken", json_string(next));
    json_decref(read);
    cloudwatch_done(k, out);
}
void describe_alarm_history(struct call *k)
{
    const json_t *in = k->wire.in;
    int64_t from = max_i64(wire_time_s(in, "StartDate"), 0), to = wire_time_s(in, "EndDate");
    struct history_place last = {0};
    struct strbuf why = {0};
    read_count(in, "MaxRecords", RECORDS_MAX, RECORDS_MAX, &why);
    if (!k->cloudwatch->history && !why.n)
        strbuf_add_cstr(&why, "No history is kept: start moldau lag with --history FILE.");
    if (why.n || !read_place(in, &last)) {
        if (why.n) cloudwatch_refuse(k, INVALID, "%s", why.s);
        else cloudwatch_refuse(k, 400, "InvalidNextToken", "NextToken must come from an earlier response.");
        strbuf_fini(&why);
        return;
    }
    if (to < 0) to = INT64_MAX / 1000;
    if (last.n && is_rising(in)) from = max_i64(from, last.time_ms / 1000);
    else if (last.n) to = min_i64(to, last.time_ms / 1000 + 1);
    history_ask_decisions(k->cloudwatch->history,
                          &(struct history_question){.source = "alarm",
                                                     .subject = wire_text(in, "AlarmName"),
                                                     .from_s = from,
                                                     .to_s = to,
                                                     .rising = is_rising(in)},
                          history_told, k);
}

/* ---- changes by name ---- */
/* Those that are there are deleted, whatever else is named. */
void delete_alarms(struct call *k)
{
    struct cloudwatch *c = k->cloudwatch;
    const json_t *names = json_object_get(k->wire.in, "AlarmNames");
    const char *missing = NULL;
    size_t i;
    json_t *one;
    json_array_foreach(names, i, one)
    {
        const struct cloud_alarm *a = cloud_alarm_find(c, json_string_value(one));
        if (!a) missing = json_is_string(one) ? json_string_value(one) : "without a name";
        else if (a->from_file) {
            cloudwatch_refuse(k, INVALID, DEFINED_IN_FILE, a->conf.name);
            return;
        }
    }
    json_array_foreach(names, i, one) alarm_delete(c, json_string_value(one));
    alarms_save(c, missing ? NULL : k);
    if (missing) cloudwatch_refuse(k, 404, "ResourceNotFound", "There is no alarm %s.", missing);
}
static void set_actions(struct call *k, bool enabled)
{
    size_t i;
    json_t *one;
    json_array_foreach(json_object_get(k->wire.in, "AlarmNames"), i, one)
    {
        const struct cloud_alarm *a = cloud_alarm_find(k->cloudwatch, json_string_value(one));
        if (enabled || !a || !a->from_file) continue;
        cloudwatch_refuse(k, INVALID, DEFINED_IN_FILE, a->conf.name);
        return;
    }
    json_array_foreach(json_object_get(k->wire.in, "AlarmNames"), i, one)
    {
        struct cloud_alarm *a = cloud_alarm_find(k->cloudwatch, json_string_value(one));
        if (a) json_object_set_new(a->told, "ActionsEnabled", json_boolean(enabled));
    }
    alarms_save(k->cloudwatch, k);
}
void enable_alarm_actions(struct call *k)
{
    set_actions(k, true);
}
void disable_alarm_actions(struct call *k)
{
    set_actions(k, false);
}
void set_alarm_state(struct call *k)
{
    const char *name = wire_text(k->wire.in, "AlarmName"), *why = wire_text(k->wire.in, "StateReason"),
               *data = wire_text(k->wire.in, "StateReasonData");
    json_t *read = data ? json_loads(data, JSON_DECODE_ANY, NULL) : NULL;
    struct cloud_alarm *a = cloud_alarm_find(k->cloudwatch, name);
    int to = state_of(wire_text(k->wire.in, "StateValue"));
    if (!a)
        cloudwatch_refuse(k, 404, "ResourceNotFound", "There is no alarm %s.",
                          name ? name : "without a name");
    else if (a->from_file) cloudwatch_refuse(k, INVALID, DEFINED_IN_FILE, a->conf.name);
    else if (to < 0 || !why || strlen(why) > REASON_BYTES_MAX)
        cloudwatch_refuse(
            k, INVALID,
            "StateValue must be OK, ALARM or INSUFFICIENT_DATA, with a StateReason of at most %d characters.",
            REASON_BYTES_MAX);
    else if (data && (!read || strlen(data) > REASON_DATA_BYTES_MAX))
        cloudwatch_refuse(k, 400, "InvalidFormat", "StateReasonData must be JSON of at most %d characters.",
                          REASON_DATA_BYTES_MAX);
    else {
        int from = state_of(wire_text(a->told, "StateValue"));
        if (a->rule) rule_resume(a->rule, (enum alarm_state)to);
        if (from != to) changed(a, name, (enum alarm_state)from, (enum alarm_state)to, why);
        if (from != to && data) json_object_set_new(a->told, "StateReasonData", json_string(data));
        if (from != to) evaluation_override(a, read);
        alarms_save(k->cloudwatch, k);
    }
    json_decref(read);
}

/* ---- begin and end ---- */
static int load_one(struct cloudwatch *c, json_t *told, struct strbuf *why)
{
    struct cloud_alarm *a = xcalloc(1, sizeof *a);
    a->cloudwatch = c;
    a->told = json_incref(told);
    if (!read_alarm(a, why) || state_of(wire_text(told, "StateValue")) < 0) {
        alarm_free(a);
        return ERR_INVALID_CONFIG;
    }
    check_texts(a, why);
    if (why->n) logline(LOG_WARN, a->conf.name, "the alarm is kept, but AWS would refuse it: %s", why->s);
    strbuf_reset(why);
    if (a->metric.cluster < 0)
        logline(LOG_WARN, a->conf.name, "the alarm is inactive: there is no cluster %s",
                a->metric.cluster_name);
    alarm_put(c, a);
    return 0;
}
static json_t *alarms_document(struct cloud_file *f)
{
    struct cloudwatch *c = CONTAINER_OF(f, struct cloudwatch, file);
    json_t *all = json_array(), *states = json_object(),
           *root = json_pack("{s:o, s:o*}", "alarms", all, "notifications", notices_document(c));
    for (int i = 0; i < c->alarms_n; i++)
        if (c->alarms[i]->from_file) json_object_set(states, c->alarms[i]->conf.name, c->alarms[i]->told);
        else json_array_append(all, c->alarms[i]->told);
    if (json_object_size(states)) json_object_set(root, "fileAlarms", states);
    json_decref(states);
    return root;
}
void alarms_save(struct cloudwatch *c, struct call *k)
{
    cloud_file_save(&c->file, k);
}
int alarms_load(struct cloudwatch *c, struct strbuf *why)
{
    struct strbuf text = {0}, what = {0};
    json_t *root = NULL, *one;
    size_t i;
    const char *path = c->file.path;
    c->file.document = alarms_document;
    int rc = path ? os_read_file(c->shard->os, path, FILE_BYTES_MAX, &text) : ERR_NOENT;
    if (rc == ERR_NOENT) return 0;
    if (rc) strbuf_printf(why, "%s cannot be read: %s", path, os_why());
    else {
        root = json_loadb(strbuf_cstr(&text), text.n, 0, NULL);
        c->file_states = json_incref(json_object_get(root, "fileAlarms"));
        c->stored_notices = json_incref(json_object_get(root, "notifications"));
        if (!json_is_array(json_object_get(root, "alarms"))) rc = ERR_INVALID_CONFIG;
        json_array_foreach(json_object_get(root, "alarms"), i, one)
        {
            if (rc == 0) rc = load_one(c, one, &what);
        }
        if (rc)
            strbuf_printf(why, "%s is not an alarms file; move it aside to start without alarms. %s", path,
                          strbuf_cstr(&what));
    }
    json_decref(root);
    strbuf_fini(&text);
    strbuf_fini(&what);
    return rc;
}
void alarms_begin(struct cloudwatch *c)
{
    notices_resume(c);
    for (int i = 0; i < c->alarms_n; i++) alarm_begin(c->alarms[i]);
}
void alarms_free(struct cloudwatch *c)
{
    cloud_file_flush(&c->file);
    for (; c->alarms_n; c->alarms_n--) alarm_free(c->alarms[c->alarms_n - 1]);
    notices_free(c);
    free(c->alarms);
    json_decref(c->file_states);
    cloud_file_fini(&c->file);
}
