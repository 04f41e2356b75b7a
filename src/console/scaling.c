/* Alarms, services and their output, from the lag monitor that runs them (docs/SERVICES.md). The console
 * keeps none of this, so an alarm that it creates is in the monitor's one list. */
#include "console/amazon.h"
#include "base/percent.h"
#include "os/blocking.h"
#include "services/services.h"

#define WHO "the lag monitor"
#define PAGES_MAX 20
#define LINES_MAX 200
#define TASKS_BATCH 100
#define YEAR_S (365 * INT64_C(86400))
#define CHART_POINTS 200

struct api {
    const char *prefix, *service;
};
static const struct api CLOUDWATCH = {"GraniteServiceVersion20100801.", "monitoring"},
                        ECS = {"AmazonEC2ContainerServiceV20141113.", "ecs"},
                        AUTOSCALING = {"AnyScaleFrontendService.", "application-autoscaling"},
                        LOGS = {"Logs_20140328.", "logs"};
static const char *const action_lists[][2] = {{"AlarmActions", "--alarm-actions"},
                                              {"OKActions", "--ok-actions"},
                                              {"InsufficientDataActions", "--insufficient-data-actions"}};

/* ---- requests ---- */
/* Takes the input. */
static json_t *api_call(struct ask *a, const struct api *api, const char *operation, json_t *input)
{
    json_t *response = amazon_call(
        a, &(struct amazon_request){WHO, a->cluster->setup->services, api->service, "/",
                                    arena_printf(&a->arena, "%s%s", api->prefix, operation), input, "POST"});
    json_decref(input);
    return response;
}

/* The elements of all pages. Takes the input. */
static json_t *api_list(struct ask *a, const struct api *api, const char *operation, json_t *input,
                        const char *list, const char *token)
{
    json_t *all = json_array();
    bool more = true;
    for (int pages = 0; more && pages < PAGES_MAX; pages++) {
        json_t *page = api_call(a, api, operation, json_incref(input));
        json_array_extend(all, json_object_get(page, list));
        more = json_is_string(json_object_get(page, token));
        json_object_set(input, token, json_object_get(page, token));
        json_decref(page);
    }
    if (more) ask_fail(a, 500, "%s has too many results; use the command line", operation);
    json_decref(input);
    return all;
}

static json_t *monitor_get(struct ask *a, const char *path, struct http_request *q)
{
    return upstream_call(a, WHO, a->cluster->setup->services, path, q);
}

/* ---- a monitor of several clusters ---- */
/* A role for one cluster must not reach the alarms of another. */
struct scope {
    json_t *clusters; /* the monitor's names that belong to the request's cluster */
    bool partial;     /* it has others */
};

static struct scope scope_get(struct ask *a)
{
    const struct setup *setup = a->console->setup;
    const struct setup_cluster *own = a->cluster->setup;
    json_t *response = monitor_get(a, "/v3/kafka", &(struct http_request){0});
    json_t *all = json_incref(json_object_get(response, "clusters"));
    json_decref(response);
    if (json_array_size(all) < 2 || setup->clusters_n < 2) return (struct scope){all, false};

    for (size_t i = 0; i < json_array_size(all); i++) {
        const char *name = json_string_value(json_array_get(all, i));
        if (!name || strcasecmp(name, own->name) != 0) continue;
        json_t *one = json_pack("[s]", name);
        json_decref(all);
        return (struct scope){one, true};
    }
    for (const struct setup_cluster *c = setup->clusters; c < setup->clusters + setup->clusters_n; c++)
        if (c != own && c->services && strcmp(c->services, own->services) == 0)
            ask_fail(a, 500, WHO " serves several of these clusters, but has none named %s", own->name);
    return (struct scope){all, false};
}

static bool scope_has(const struct scope *s, const char *monitored)
{
    return !s->partial ||
           (monitored && strcmp(monitored, json_string_value(json_array_get(s->clusters, 0))) == 0);
}

static bool scope_has_alarm(const struct scope *s, const json_t *alarm)
{
    const json_t *dimensions = json_object_get(alarm, "Dimensions");
    bool found = !s->partial;
    for (size_t i = 0; i < json_array_size(dimensions); i++) {
        const json_t *d = json_array_get(dimensions, i);
        if (!slice_eq_cstr(slice_cstr(json_string_value(json_object_get(d, "Name"))), "Cluster Name"))
            continue;
        if (!scope_has(s, json_string_value(json_object_get(d, "Value")))) return false;
        found = true;
    }
    return found;
}

static json_t *scope_alarms(struct ask *a, const struct scope *s)
{
    json_t *alarms = api_list(a, &CLOUDWATCH, "DescribeAlarms", json_object(), "MetricAlarms", "NextToken");
    for (size_t i = json_array_size(alarms); i-- > 0;)
        if (!scope_has_alarm(s, json_array_get(alarms, i))) json_array_remove(alarms, i);
    return alarms;
}

/* Returns the alarm of this name, or NULL. Fails if it, or its replacement, is another cluster's. */
static json_t *alarm_to_change(struct ask *a, const char *name, const json_t *replacement)
{
    struct scope s = scope_get(a);
    json_t *found = api_call(a, &CLOUDWATCH, "DescribeAlarms", json_pack("{s:[s]}", "AlarmNames", name));
    json_t *old = json_incref(json_array_get(json_object_get(found, "MetricAlarms"), 0));
    if ((old && !scope_has_alarm(&s, old)) || (replacement && !scope_has_alarm(&s, replacement)))
        ask_fail(a, 403, "this alarm belongs to another cluster");
    json_decref(found);
    json_decref(s.clusters);
    return old;
}

/* ---- descriptions ---- */
static bool is_arn(const json_t *action)
{
    return json_is_string(action) && strncmp(json_string_value(action), "arn:", 4) == 0;
}

/* A hook has its token in its URL. */
static void hooks_hide(json_t *alarm)
{
    for (size_t k = 0; k < NELEMS(action_lists); k++) {
        json_t *list = json_object_get(alarm, action_lists[k][0]);
        for (size_t i = 0; i < json_array_size(list); i++) {
            struct strbuf shown = {0};
            if (!json_is_string(json_array_get(list, i)) || is_arn(json_array_get(list, i))) continue;
            url_add_shown(&shown, json_string_value(json_array_get(list, i)));
            json_array_set_new(list, i, json_of_text(slice_cstr(strbuf_cstr(&shown))));
            strbuf_fini(&shown);
        }
    }
}

static void autoscaling_put(struct ask *a, const char *name, const char *list)
{
    ask_put(a, "{s:o}", name,
            api_list(a, &AUTOSCALING, arena_printf(&a->arena, "Describe%s", list),
                     json_pack("{s:s}", "ServiceNamespace", "ecs"), list, "NextToken"));
}

static void services_put(struct ask *a)
{
    json_t *names = api_list(a, &ECS, "ListServices", json_object(), "serviceArns", "nextToken");
    if (a->status && strstr(strbuf_cstr(&a->why), "not supported without --services")) {
        a->status = 0; /* a monitor that has only alarms */
        ask_put(a, "{s:[], s:[], s:[], s:[]}", "services", "policies", "targets", "schedules");
    } else {
        json_t *services = json_array();
        for (size_t i = 0; i < json_array_size(names); i++) {
            json_t *one = api_call(a, &ECS, "DescribeServices",
                                   json_pack("{s:[O]}", "services", json_array_get(names, i)));
            json_array_extend(services, json_object_get(one, "services"));
            json_decref(one);
        }
        ask_put(a, "{s:o}", "services", services);
        autoscaling_put(a, "policies", "ScalingPolicies");
        autoscaling_put(a, "targets", "ScalableTargets");
        bool well = !a->status;
        autoscaling_put(a, "schedules", "ScheduledActions");
        if (well && a->status && strstr(strbuf_cstr(&a->why), "not supported"))
            a->status = 0; /* an older monitor */
        const json_t *schedules = json_object_get(a->result, "schedules");
        for (size_t i = 0; i < json_array_size(schedules); i++)
            json_object_set_new(
                json_array_get(schedules, i), "over",
                json_boolean(scheduled_is_over(json_array_get(schedules, i), os_now_wall_ms() / 1000)));
    }
    json_decref(names);
}

/* As ask_put would round times to six digits, the response goes out as text. */
static void result_as_data(struct ask *a)
{
    ask_put(a, "{s:I}", "now_ms", (json_int_t)os_now_wall_ms());
    strbuf_add_cstr(&a->data, upstream_json(a, a->result));
    json_object_clear(a->result);
}

static void alarms_put(struct ask *a)
{
    struct scope s = scope_get(a);
    json_t *alarms = scope_alarms(a, &s);
    for (size_t i = 0; i < json_array_size(alarms); i++) hooks_hide(json_array_get(alarms, i));
    ask_put(a, "{s:o, s:o?}", "alarms", alarms, "clusters", s.clusters);
}

static void alarms_read(struct ask *a)
{
    alarms_put(a);
    result_as_data(a);
}

static void state_read(struct ask *a)
{
    alarms_put(a);
    if (!a->status) services_put(a);
    result_as_data(a);
}

/* NULL, without a failure, if nothing has been recorded. */
static json_t *history_get(struct ask *a, const char *path)
{
    struct http_request q = {0};
    json_t *response = monitor_get(a, path, &q);
    if (q.status == 404) a->status = 0;
    return response;
}

static void data_take(struct ask *a, json_t *data)
{
    strbuf_add_cstr(&a->data, upstream_json(a, data));
    json_decref(data);
}

static long long span_s(struct ask *a)
{
    return ask_number(a, "seconds", 3600, 60, YEAR_S);
}

static void events_keep_own(struct ask *a, json_t *events)
{
    struct scope s = scope_get(a);
    json_t *alarms = s.partial ? scope_alarms(a, &s) : NULL;
    for (size_t i = json_array_size(events); s.partial && i-- > 0;) {
        const json_t *subject = json_object_get(json_array_get(events, i), "subject");
        bool own = false;
        for (size_t k = 0; k < json_array_size(alarms); k++)
            own |= json_equal(json_object_get(json_array_get(alarms, k), "AlarmName"), subject);
        if (!own) json_array_remove(events, i);
    }
    json_decref(alarms);
    json_decref(s.clusters);
}

static void events_read(struct ask *a)
{
    json_t *response = history_get(a, arena_printf(&a->arena, "/v1/history/decisions?from=-%lld", span_s(a))),
           *all = json_object_get(response, "decisions");
    events_keep_own(a, all);
    for (size_t i = 0; i < json_array_size(all); i++) /* an alarm's details may list its hooks */
        if (!json_object_get(json_object_get(json_array_get(all, i), "more"), "to"))
            json_object_del(json_array_get(all, i), "more");
    data_take(a, response);
}

static void lag_read(struct ask *a)
{
    const char *topic = ask_text(a, "topic", NULL);
    struct scope s = scope_get(a);
    if (!scope_has(&s, ask_required(a, "monitored")))
        ask_fail(a, 403, "this history belongs to another cluster");
    json_decref(s.clusters);
    data_take(
        a, history_get(
               a, arena_printf(&a->arena, "/v1/history/groups/%s/%s?%sfrom=-%lld&step=%lld",
                               upstream_segment(a, ask_required(a, "monitored")),
                               upstream_segment(a, ask_required(a, "group")),
                               topic ? arena_printf(&a->arena, "topic=%s&", upstream_segment(a, topic)) : "",
                               span_s(a), span_s(a) / CHART_POINTS)));
}

static void output_read(struct ask *a)
{
    if (person_is_masked(&a->person, a->console->setup, a->cluster->setup))
        ask_fail(a, 403, "consumers may print what a mask hides, so their output needs unmasked = true");
    const char *service = ask_required(a, "service"), *task = ask_text(a, "task", NULL);
    json_t *response = api_call(
        a, &LOGS, "FilterLogEvents",
        json_pack("{s:s+, s:s*, s:s*, s:s*, s:i, s:b}", "logGroupName", "/ecs/", service,
                  "logStreamNamePrefix", task ? arena_printf(&a->arena, "ecs/%s/%s", service, task) : NULL,
                  "filterPattern", ask_text(a, "search", NULL), "nextToken", ask_text(a, "token", NULL),
                  "limit", LINES_MAX, "startFromHead", 0));
    if (a->status == 422 && strstr(strbuf_cstr(&a->why), "There is no log group")) a->status = 0;
    data_take(a, response);
}

static void tasks_add(struct ask *a, const char *status, json_t *tasks)
{
    json_t *arns =
        api_list(a, &ECS, "ListTasks",
                 json_pack("{s:s, s:s}", "serviceName", ask_required(a, "service"), "desiredStatus", status),
                 "taskArns", "nextToken");
    for (size_t i = 0; i < json_array_size(arns);) {
        json_t *batch = json_array();
        while (i < json_array_size(arns) && json_array_size(batch) < TASKS_BATCH)
            json_array_append(batch, json_array_get(arns, i++));
        json_t *described = api_call(a, &ECS, "DescribeTasks", json_pack("{s:o}", "tasks", batch));
        json_array_extend(tasks, json_object_get(described, "tasks"));
        json_decref(described);
    }
    json_decref(arns);
}

/* The stopped tasks are listed first, so that one which stops meanwhile does not appear twice. */
static void tasks_read(struct ask *a)
{
    json_t *tasks = json_array();
    tasks_add(a, "STOPPED", tasks);
    tasks_add(a, "RUNNING", tasks);
    ask_put(a, "{s:o}", "tasks", tasks);
    result_as_data(a);
}

/* ---- changes ---- */
/* The page chooses among ARNs. An alarm's hooks stay as they are, and the command has variables for them. */
static void actions_add(struct ask *a, json_t *alarm, const json_t *old, struct strbuf *command)
{
    int hooks = 0;
    for (size_t k = 0; k < NELEMS(action_lists); k++) {
        const json_t *given = json_object_get(a->body, action_lists[k][0]),
                     *had = json_object_get(old, action_lists[k][0]);
        json_t *list = json_array();
        struct strbuf words = {0};
        for (size_t i = 0; i < json_array_size(given); i++) {
            json_t *arn = json_array_get(given, i);
            if (is_arn(arn)) strbuf_add_cstr(&words, upstream_word(a, json_string_value(arn)));
            else ask_fail(a, 400, "an action must be an ARN");
            json_array_append(list, arn);
        }
        for (size_t i = 0; i < json_array_size(had); i++) {
            if (is_arn(json_array_get(had, i))) continue;
            strbuf_printf(&words, " \"$HOOK_%d\"", ++hooks);
            json_array_append(list, json_array_get(had, i));
        }
        if (words.n) strbuf_printf(command, " %s%s", action_lists[k][1], words.s);
        json_object_set_new(alarm, action_lists[k][0], list);
        strbuf_fini(&words);
    }
}

static void alarm_put(struct ask *a)
{
    static const char *const members[] = {
        "AlarmName",          "AlarmDescription", "MetricName", "Dimensions",        "Statistic",
        "ComparisonOperator", "Threshold",        "Period",     "EvaluationPeriods", "TreatMissingData",
        "DatapointsToAlarm",  "ActionsEnabled",   "Unit"};
    const char *name = ask_new_name(a, ask_required(a, "AlarmName"));
    const json_t *dimensions = json_object_get(a->body, "Dimensions");
    for (size_t i = 0; i < json_array_size(dimensions); i++) { /* its chart has them in a path */
        const char *value = json_string_value(json_object_get(json_array_get(dimensions, i), "Value"));
        if (value) upstream_segment(a, value);
    }
    json_t *alarm = json_pack("{s:s}", "Namespace", "AWS/Kafka"), *old = alarm_to_change(a, name, a->body);
    struct strbuf command = {0};
    if (old && ask_flag(a, "new")) ask_fail(a, 409, "an alarm with this name exists");
    for (size_t i = 0; i < NELEMS(members); i++)
        json_object_set(alarm, members[i], json_object_get(a->body, members[i]));
    strbuf_add_cstr(&command,
                    amazon_command(a, a->cluster->setup->services, "cloudwatch put-metric-alarm", alarm));
    actions_add(a, alarm, old, &command);
    if (audit_change(a, command.s)) {
        json_decref(api_call(a, &CLOUDWATCH, "PutMetricAlarm", json_incref(alarm)));
        audit_changed(a, name);
    }
    strbuf_fini(&command);
    json_decref(old);
    json_decref(alarm);
}

static void alarm_delete(struct ask *a)
{
    const char *name = ask_required(a, "AlarmName");
    json_t *input = json_pack("{s:[s]}", "AlarmNames", name);
    json_decref(alarm_to_change(a, name, NULL));
    if (audit_change(a, amazon_command(a, a->cluster->setup->services, "cloudwatch delete-alarms", input))) {
        json_decref(api_call(a, &CLOUDWATCH, "DeleteAlarms", json_incref(input)));
        audit_changed(a, name);
    }
    json_decref(input);
}

static void count_set(struct ask *a)
{
    const char *name = ask_required(a, "service");
    ask_required(a, "count");
    json_t *input = json_pack("{s:s, s:I}", "service", name, "desiredCount",
                              (json_int_t)ask_number(a, "count", 0, 0, INT32_MAX));
    if (audit_change(a, amazon_command(a, a->cluster->setup->services, "ecs update-service", input))) {
        json_decref(api_call(a, &ECS, "UpdateService", json_incref(input)));
        audit_changed(a, name);
    }
    json_decref(input);
}

/* Runs an operation on the service's scalable target, with the named members of the request. The monitor
 * validates them. */
static void target_change(struct ask *a, const char *operation, const char *verb, const char *const *members)
{
    const char *name = ask_required(a, "service"),
               *words = arena_printf(&a->arena, "application-autoscaling %s", verb);
    json_t *input = json_pack("{s:s, s:s+, s:s}", "ServiceNamespace", "ecs", "ResourceId", "service/default/",
                              name, "ScalableDimension", "ecs:service:DesiredCount");
    for (; *members; members++) json_object_set(input, *members, json_object_get(a->body, *members));
    if (audit_change(a, amazon_command(a, a->cluster->setup->services, words, input))) {
        json_t *response = api_call(a, &AUTOSCALING, operation, json_incref(input));
        audit_changed(a, name);
        data_take(a, response);
    }
    json_decref(input);
}

static void limits_set(struct ask *a)
{
    static const char *const members[] = {"MinCapacity", "MaxCapacity", "SuspendedState", NULL};
    target_change(a, "RegisterScalableTarget", "register-scalable-target", members);
}

static void limits_delete(struct ask *a)
{
    static const char *const members[] = {NULL};
    target_change(a, "DeregisterScalableTarget", "deregister-scalable-target", members);
}

static void policy_put(struct ask *a)
{
    static const char *const members[] = {"PolicyName", "PolicyType", "StepScalingPolicyConfiguration",
                                          "TargetTrackingScalingPolicyConfiguration", NULL};
    target_change(a, "PutScalingPolicy", "put-scaling-policy", members);
}

static void policy_delete(struct ask *a)
{
    static const char *const members[] = {"PolicyName", NULL};
    target_change(a, "DeleteScalingPolicy", "delete-scaling-policy", members);
}

static void schedule_put(struct ask *a)
{
    static const char *const members[] = {
        "ScheduledActionName", "Schedule", "Timezone", "StartTime", "EndTime", "ScalableTargetAction", NULL};
    if (scheduled_is_over(a->body, os_now_wall_ms() / 1000))
        ask_fail(a, 400, "this schedule would never run: it has no time in the future");
    target_change(a, "PutScheduledAction", "put-scheduled-action", members);
}

static void schedule_delete(struct ask *a)
{
    static const char *const members[] = {"ScheduledActionName", NULL};
    target_change(a, "DeleteScheduledAction", "delete-scheduled-action", members);
}

void scaling_run(struct ask *a)
{
    static const struct ask_action actions[] = {{"state", ROLE_SEE, state_read},
                                                {"events", ROLE_SEE, events_read},
                                                {"lag", ROLE_SEE, lag_read},
                                                {"output", ROLE_SEE, output_read},
                                                {"alarms", ROLE_SEE, alarms_read},
                                                {"tasks", ROLE_SEE, tasks_read},
                                                {"set-limits", ROLE_ADMINISTER, limits_set},
                                                {"delete-limits", ROLE_ADMINISTER, limits_delete},
                                                {"put-policy", ROLE_ADMINISTER, policy_put},
                                                {"delete-policy", ROLE_ADMINISTER, policy_delete},
                                                {"put-schedule", ROLE_ADMINISTER, schedule_put},
                                                {"delete-schedule", ROLE_ADMINISTER, schedule_delete},
                                                {"set-count", ROLE_ADMINISTER, count_set},
                                                {"put-alarm", ROLE_ADMINISTER, alarm_put},
                                                {"delete-alarm", ROLE_ADMINISTER, alarm_delete},
                                                {0}};
    if (a->cluster->setup->services) ask_dispatch(a, actions, "");
    else ask_fail(a, 404, "no lag monitor is configured for this cluster");
}
