/* Application Auto Scaling's operations. Targets and policies
 * are stored as the API describes them. As at Amazon, a target-tracking policy works through two alarms of
 * its own. scale/capacity.h makes the decisions. */
#include "services/services_int.h"
#include "services/resources.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#define DIMENSION "ecs:service:DesiredCount"
#define RESOURCE "service/" CLUSTER "/"
#define STEP_CONF "StepScalingPolicyConfiguration"
#define TRACKING_CONF "TargetTrackingScalingPolicyConfiguration"
#define PAGE_MAX 50
#define POLICIES_MAX 50
#define NAME_BYTES_MAX 256
#define POLICY_BYTES_MAX 10000
#define ADJUSTMENT_MAX 100000
#define COOLDOWN_S 300

/* ---- reading a policy ---- */
static int64_t read_int(const json_t *o, const char *name, int64_t otherwise, int64_t least, int64_t most,
                        struct strbuf *why)
{
    int64_t x = member_int(o, name, otherwise);
    if (x >= least && x <= most) return x;
    if (!why->n) strbuf_printf(why, "%s must be from %lld to %lld.", name, (long long)least, (long long)most);
    return least;
}
/* Returns the member's place among three names, or 0 if it is absent. */
static int read_choice(const json_t *o, const char *name, const char *const *names, struct strbuf *why)
{
    for (int i = 0; i < 3; i++)
        if (member_allows(o, name, names[i])) return i;
    if (!why->n) strbuf_printf(why, "%s must be %s, %s or %s.", name, names[0], names[1], names[2]);
    return 0;
}
static int step_order(const void *a, const void *b)
{
    double x = ((const struct step *)a)->from, y = ((const struct step *)b)->from;
    return (x > y) - (x < y);
}
static void read_steps(const json_t *c, struct capacity_policy *p, struct strbuf *why)
{
    static const char *const kinds[] = {"ExactCapacity", "ChangeInCapacity", "PercentChangeInCapacity"};
    const json_t *all = json_object_get(c, "StepAdjustments");
    if (!request_check(c,
                       "AdjustmentType:s! StepAdjustments:a! MinAdjustmentMagnitude:i Cooldown:i "
                       "MetricAggregationType:s",
                       why))
        return;
    p->kind = (enum step_kind)read_choice(c, "AdjustmentType", kinds, why);
    p->aggregation =
        (enum alarm_statistic)read_choice(c, "MetricAggregationType", alarm_statistic_names, why);
    p->out_cooldown_s = p->in_cooldown_s = read_int(c, "Cooldown", COOLDOWN_S, 0, INT32_MAX, why);
    p->magnitude_min = read_int(c, "MinAdjustmentMagnitude", 1, 1, ADJUSTMENT_MAX, why);
    if (!why->n && p->kind != STEP_PERCENT && json_object_get(c, "MinAdjustmentMagnitude"))
        strbuf_add_cstr(why, "MinAdjustmentMagnitude requires PercentChangeInCapacity.");
    if (!why->n && (!json_array_size(all) || json_array_size(all) > CAPACITY_STEPS_MAX))
        strbuf_printf(why, "StepAdjustments must have 1 to %d steps.", CAPACITY_STEPS_MAX);
    for (size_t i = 0; i < json_array_size(all) && !why->n; i++) {
        const json_t *one = json_array_get(all, i);
        struct step *x = &p->steps[p->steps_n++];
        *x = (struct step){-INFINITY, INFINITY, 0};
        if (!request_check(one, "MetricIntervalLowerBound:n MetricIntervalUpperBound:n ScalingAdjustment:i!",
                           why))
            return;
        wire_number(one, "MetricIntervalLowerBound", &x->from);
        wire_number(one, "MetricIntervalUpperBound", &x->to);
        x->adjust = (double)read_int(one, "ScalingAdjustment", 0, p->kind == STEP_EXACT ? 0 : -ADJUSTMENT_MAX,
                                     ADJUSTMENT_MAX, why);
        if (!why->n && (x->from >= x->to || (isinf(x->from) && isinf(x->to))))
            strbuf_add_cstr(why, "A step needs a bound, and its lower bound must be below its upper bound.");
    }
    qsort(p->steps, (size_t)p->steps_n, sizeof *p->steps, step_order);
    for (int i = 1; i < p->steps_n && !why->n; i++)
        if (p->steps[i - 1].to != p->steps[i].from)
            strbuf_add_cstr(why, "Steps must not overlap or leave a gap.");
}
static void read_tracking(const struct services *s, const json_t *c, struct capacity_policy *p,
                          struct strbuf *why)
{
    const json_t *spec = json_object_get(c, "CustomizedMetricSpecification");
    struct metric m;
    if (!request_check(c,
                       "TargetValue:n! CustomizedMetricSpecification:o ScaleOutCooldown:i ScaleInCooldown:i "
                       "DisableScaleIn:b",
                       why))
        return;
    if (!spec) strbuf_add_cstr(why, "CustomizedMetricSpecification is required.");
    if (!spec || !request_check(spec, "MetricName:s! Namespace:s! Dimensions:a! Statistic:s! Unit:s", why) ||
        !metric_read(s->cloudwatch, spec, &m, why))
        return;
    p->target = json_number_value(json_object_get(c, "TargetValue"));
    p->scales_in = !wire_flag(c, "DisableScaleIn", false);
    p->out_cooldown_s = read_int(c, "ScaleOutCooldown", COOLDOWN_S, 0, INT32_MAX, why);
    p->in_cooldown_s = read_int(c, "ScaleInCooldown", COOLDOWN_S, 0, INT32_MAX, why);
    if (!why->n && p->target <= 0) strbuf_add_cstr(why, "TargetValue must be above 0.");
}
static bool policy_read(const struct services *s, const json_t *o, struct capacity_policy *p,
                        struct strbuf *why)
{
    *p = (struct capacity_policy){.tracking = !member_allows(o, "PolicyType", "StepScaling")};
    const char *own = p->tracking ? TRACKING_CONF : STEP_CONF,
               *other = p->tracking ? STEP_CONF : TRACKING_CONF;
    if (p->tracking && !member_allows(o, "PolicyType", "TargetTrackingScaling"))
        strbuf_add_cstr(why, "This PolicyType is not supported; use StepScaling or TargetTrackingScaling.");
    else if (!json_object_get(o, own) || json_object_get(o, other))
        strbuf_printf(why, "This PolicyType requires %s, and no other configuration.", own);
    else if (p->tracking) read_tracking(s, json_object_get(o, own), p, why);
    else read_steps(json_object_get(o, own), p, why);
    return !why->n;
}
static json_t *policies_of(const struct service *v)
{
    return json_object_get(v->state, "policies");
}
static bool policies_track_same_metric(const struct services *s, const json_t *one, const json_t *other)
{
    const json_t *x = json_object_get(json_object_get(one, TRACKING_CONF), "CustomizedMetricSpecification"),
                 *y = json_object_get(json_object_get(other, TRACKING_CONF), "CustomizedMetricSpecification");
    struct strbuf why = {0};
    struct metric a, b;
    bool both = x && y && metric_read(s->cloudwatch, x, &a, &why) && metric_read(s->cloudwatch, y, &b, &why);
    strbuf_fini(&why);
    return both && a.cluster == b.cluster && a.which == b.which && strcmp(a.group, b.group) == 0 &&
           strcmp(a.topic, b.topic) == 0 && member_allows(x, "Statistic", wire_text(y, "Statistic"));
}
/* Earlier releases did not check these rules, so a stored policy may break them. */
static bool policy_is_allowed(const struct service *v, const json_t *o, const struct capacity_policy *p,
                              struct strbuf *why)
{
    const char *name;
    json_t *other;
    double lowest = p->steps_n ? p->steps[0].from : 0, highest = p->steps_n ? p->steps[p->steps_n - 1].to : 0;
    if (lowest < 0 && !isinf(lowest))
        strbuf_add_cstr(why, "A negative lower bound requires a step without a lower bound.");
    else if (highest > 0 && !isinf(highest))
        strbuf_add_cstr(why, "A positive upper bound requires a step without an upper bound.");
    else if (p->target > 0x1p360) strbuf_add_cstr(why, "TargetValue must be at most 2^360.");
    json_object_foreach(policies_of(v), name, other)
    {
        if (!why->n && !member_allows(o, "PolicyName", name) && policies_track_same_metric(v->all, o, other))
            strbuf_printf(why, "The policy %s already tracks this metric.", name);
    }
    return !why->n;
}
bool policies_check(const struct service *v, struct strbuf *why)
{
    const char *name;
    json_t *o;
    struct capacity_policy p;
    json_object_foreach(policies_of(v), name, o)
    {
        const char *arn = wire_text(o, "PolicyARN");
        if (!arn || strlen(arn) < 40 || !wire_text(o, "PolicyName") || !policy_read(v->all, o, &p, why))
            return false;
    }
    return true;
}

/* ---- running a policy ---- */
/* The file's limits win, since it may have changed after the target was registered. */
int32_t scalable_clamp(const struct service *v, int64_t count)
{
    const json_t *target = json_object_get(v->state, "target");
    count = min_i64(max_i64(count, member_int(target, "MinCapacity", 0)),
                    member_int(target, "MaxCapacity", INT32_MAX));
    return (int32_t)min_i64(max_i64(count, v->conf->scaler.least), v->conf->scaler.most);
}
static struct capacity capacity_of(const struct service *v)
{
    const json_t *cooldown = json_object_get(v->state, "cooldown"),
                 *suspended = json_object_get(json_object_get(v->state, "target"), "SuspendedState");
    int32_t count = service_desired(v);
    /* Earlier releases stored only the count that a scale-out began from. */
    int64_t added = member_int(cooldown, "added", count - max_i64(member_int(cooldown, "from", count), 0));
    return (struct capacity){.count = count,
                             .least = scalable_clamp(v, 0),
                             .most = scalable_clamp(v, INT32_MAX),
                             .out_suspended = wire_flag(suspended, "DynamicScalingOutSuspended", false),
                             .in_suspended = wire_flag(suspended, "DynamicScalingInSuspended", false),
                             /* Decisions use whole seconds, but 0.1.0 stored fractions. */
                             .cooldown_end_ms = member_int(cooldown, "untilMs", 0) / 1000 * 1000,
                             .added = (int32_t)min_i64(max_i64(added, 0), INT32_MAX)};
}
static void service_decide(struct service *v, const struct cloud_action *actions, int actions_n)
{
    struct capacity_policy *policies = xcalloc(json_object_size(policies_of(v)), sizeof *policies);
    struct capacity_trigger *triggers = xcalloc((size_t)actions_n, sizeof *triggers);
    struct {
        const struct cloud_action *action;
        const char *policy;
    } *causes = xcalloc((size_t)actions_n, sizeof *causes);
    struct capacity c = capacity_of(v);
    struct strbuf text = {0};
    const char *name;
    json_t *o;
    int n = 0;
    c.policies = policies;
    json_object_foreach(policies_of(v), name, o)
    {
        const char *arn = wire_text(o, "PolicyARN");
        bool valid = policy_read(v->all, o, &policies[c.policies_n], &text);
        ASSERT(valid); /* it was checked when it was put or loaded */
        for (int i = 0; i < actions_n && n < actions_n; i++) {
            if (strcmp(actions[i].arn, arn) != 0) continue;
            causes[n].action = &actions[i];
            causes[n].policy = name;
            triggers[n] = actions[i].trigger;
            triggers[n++].policy = c.policies_n;
        }
        c.policies_n++;
    }
    /* In whole seconds, or a cooldown of a minute could outlast the next minute's run by a millisecond. */
    int winner = capacity_decide(&c, triggers, n, services_now_ms(v->all) / 1000 * 1000);
    if (winner >= 0) {
        json_object_set_new(v->state, "cooldown",
                            json_pack("{s:I, s:i, s:i}", "untilMs", (json_int_t)c.cooldown_end_ms, "added",
                                      c.added, "from", c.count - c.added));
        cloud_action_cause(causes[winner].action, causes[winner].policy, &text);
        service_scale(v, c.count, true, text.s);
    }
    strbuf_fini(&text);
    free(causes);
    free(triggers);
    free(policies);
}
void policies_run(void *arg, const struct cloud_action *actions, int n)
{
    struct services *s = arg;
    for (struct service *v = s->v; v < s->v + s->n && !s->stopping; v++) {
        scheduled_run(v); /* limits that are due at the same time come first */
        if (json_object_size(policies_of(v))) service_decide(v, actions, n);
    }
}
bool policy_exists(void *arg, const char *arn)
{
    const struct services *s = arg;
    const char *name;
    json_t *o;
    for (const struct service *v = s->v; v < s->v + s->n; v++) json_object_foreach(policies_of(v), name, o)
        {
            if (member_allows(o, "PolicyARN", arn)) return true;
        }
    return false;
}

/* ---- the alarms of target tracking ---- */
/* A policy's ARN is arn:aws:autoscaling:REGION:ACCOUNT:scalingPolicy:ID:resource/... */
static void tracking_alarm_name(const struct service *v, const json_t *o, bool high, char out[200])
{
    const char *id = strstr(wire_text(o, "PolicyARN"), "Policy:");
    snprintf(out, 200, "TargetTracking-" RESOURCE "%s-Alarm%s-%.32s", v->name, high ? "High" : "Low",
             id ? id + 7 : "");
}
static bool tracking_alarm_put(struct service *v, const json_t *o, const struct capacity_policy *p, bool high,
                               struct strbuf *why)
{
    const char *arn = wire_text(o, "PolicyARN"), *after = arn + strlen("arn:aws:autoscaling:");
    char name[200], *region = xstrndup(after, strcspn(after, ":"));
    tracking_alarm_name(v, o, high, name);
    json_t *in =
        json_pack("{s:s, s:s, s:i, s:i, s:f, s:s, s:[s]}", "AlarmName", name, "AlarmDescription",
                  "Managed by a target-tracking policy", "Period", 60, "EvaluationPeriods", high ? 3 : 15,
                  "Threshold", high ? p->target : 0.9 * p->target, "ComparisonOperator",
                  high ? "GreaterThanThreshold" : "LessThanThreshold", "AlarmActions", arn);
    json_object_update(in,
                       json_object_get(json_object_get(o, TRACKING_CONF), "CustomizedMetricSpecification"));
    bool done = !cloudwatch_put_alarm(v->all->cloudwatch, in, region, why);
    json_decref(in);
    free(region);
    return done;
}
static void tracking_alarm_delete(struct service *v, const json_t *o, bool high)
{
    char name[200];
    tracking_alarm_name(v, o, high, name);
    cloudwatch_delete_alarm(v->all->cloudwatch, name);
}
/* Creates, changes or deletes the policy's own alarms. */
static bool tracking_alarms_fit(struct service *v, const json_t *o, const struct capacity_policy *p,
                                struct strbuf *why)
{
    if (!p->tracking) tracking_alarm_delete(v, o, true);
    else if (!tracking_alarm_put(v, o, p, true, why)) return false;
    if (p->scales_in) return tracking_alarm_put(v, o, p, false, why);
    tracking_alarm_delete(v, o, false);
    return true;
}
static json_t *policy_alarms(const struct service *v, const json_t *o)
{
    return cloudwatch_alarms_with(v->all->cloudwatch, wire_text(o, "PolicyARN"));
}
void scalable_report_limits(struct service *v)
{
    const struct scaler_conf *c = &v->conf->scaler;
    const json_t *target = json_object_get(v->state, "target");
    long long least = member_int(target, "MinCapacity", c->least),
              most = member_int(target, "MaxCapacity", c->most);
    if (least < c->least || most > c->most)
        service_event(
            v, LOG_WARN,
            "the scalable target cannot use its limits of %lld and %lld: the services file allows %d to %d",
            least, most, c->least, c->most);
}
void policies_restore(struct service *v)
{
    long long stored = member_int(v->state, "desiredCount", 0);
    if (stored != service_desired(v))
        service_event(v, LOG_INFO, "the min and max of the services file make the count %d instead of %lld",
                      service_desired(v), stored);
    scalable_report_limits(v);
    const char *name;
    json_t *o;
    json_object_foreach(policies_of(v), name, o)
    {
        struct strbuf why = {0};
        struct capacity_policy p;
        json_t *alarms = policy_alarms(v, o);
        if (policy_read(v->all, o, &p, &why) && p.tracking && json_array_size(alarms) < 1u + p.scales_in &&
            !tracking_alarms_fit(v, o, &p, &why))
            logline(LOG_WARN, v->name, "the policy %s has no alarms: %s", name, strbuf_cstr(&why));
        else if (!policy_is_allowed(v, o, &p, &why))
            logline(LOG_WARN, v->name, "the policy %s is kept, but AWS would refuse it: %s", name,
                    strbuf_cstr(&why));
        json_decref(alarms);
        strbuf_fini(&why);
    }
}

/* ---- what a request names ---- */
bool scalable_namespace_found(struct call *k)
{
    if (member_allows(k->wire.in, "ServiceNamespace", "ecs") &&
        member_allows(k->wire.in, "ScalableDimension", DIMENSION))
        return true;
    request_invalid(k, "This namespace or dimension is not supported; use ecs and " DIMENSION ".");
    return false;
}
struct service *scalable_found(struct services *s, struct call *k, bool registered)
{
    const char *id = wire_text(k->wire.in, "ResourceId"),
               *code = registered ? "ObjectNotFoundException" : "ValidationException";
    struct service *v =
        strncmp(id, RESOURCE, strlen(RESOURCE)) == 0 ? service_named(s, id + strlen(RESOURCE)) : NULL;
    if (!scalable_namespace_found(k)) return NULL;
    if (!v)
        cloudwatch_refuse(k, 400, code,
                          "There is no service %s. ResourceId is " RESOURCE
                          "NAME, with a name from the services file.",
                          id);
    else if (registered && !json_object_get(v->state, "target"))
        cloudwatch_refuse(k, 400, code, "%s is not a scalable target; call RegisterScalableTarget first.",
                          id);
    else return v;
    return NULL;
}
bool scalable_is_selected(const struct service *v, const json_t *in)
{
    char id[100];
    snprintf(id, sizeof id, RESOURCE "%s", v->name);
    return member_allows(in, "ResourceId", id) && member_lists(in, "ResourceIds", id);
}

/* ---- targets ---- */
static json_t *target_json(const struct services *s, const struct call *k)
{
    char id[ID_BYTES];
    services_new_id(s, id);
    return json_pack(
        "{s:o, s:o, s:{s:b, s:b, s:b}}", "ScalableTargetARN",
        json_sprintf("arn:aws:application-autoscaling:%s:" ACCOUNT ":scalable-target/%s", k->region, id),
        "RoleARN", json_string("arn:aws:iam::" ACCOUNT ":role/moldau"), "SuspendedState",
        "DynamicScalingInSuspended", 0, "DynamicScalingOutSuspended", 0, "ScheduledScalingSuspended", 0);
}
bool scalable_check_limits(const struct service *v, int64_t least, int64_t most, struct strbuf *why)
{
    const struct scaler_conf *c = &v->conf->scaler;
    if (least >= c->least && most <= c->most && least <= most) return true;
    strbuf_printf(why,
                  "MinCapacity and MaxCapacity must be in order and from %d to %d, the min and max of %s in "
                  "the services file.",
                  c->least, c->most, v->name);
    return false;
}
static void register_target(struct services *s, struct call *k)
{
    struct service *v = scalable_found(s, k, false);
    if (!v) return;
    struct strbuf why = {0};
    json_t *in = k->wire.in, *target = json_object_get(v->state, "target"),
           *suspended = json_object_get(in, "SuspendedState");
    const char *role = wire_text(in, "RoleARN");
    int64_t least = member_int(in, "MinCapacity", member_int(target, "MinCapacity", -1)),
            most = member_int(in, "MaxCapacity", member_int(target, "MaxCapacity", -1));
    if (v->conf->policy_given)
        strbuf_printf(&why, "The service %s has a policy in the services file; remove that first.", v->name);
    else if (role && strlen(role) > 1600) strbuf_add_cstr(&why, "RoleARN is too long.");
    else if (scalable_check_limits(v, least, most, &why) && suspended)
        request_check(suspended,
                      "DynamicScalingInSuspended:b DynamicScalingOutSuspended:b ScheduledScalingSuspended:b",
                      &why);
    if (!why.n) target_tags_take(v, in, &why);
    if (why.n) {
        request_invalid(k, "%s", why.s);
        strbuf_fini(&why);
        return;
    }
    if (!json_is_object(target)) {
        target = target_json(s, k);
        json_object_set_new(target, "CreationTime", seconds_json(services_now_ms(s)));
        json_object_set_new(v->state, "target", target);
    }
    json_object_update(json_object_get(target, "SuspendedState"), suspended);
    json_object_del(in, "SuspendedState");
    json_object_update(target, in);
    service_scale(v, scalable_clamp(v, service_desired(v)), true,
                  service_desired(v) < least ? "minimum capacity was set" : "maximum capacity was set");
    k->result = json_pack("{s:O*}", "ScalableTargetARN", json_object_get(target, "ScalableTargetARN"));
    cloud_file_save(&s->file, k);
}
static void deregister_target(struct services *s, struct call *k)
{
    struct service *v = scalable_found(s, k, true);
    const char *name;
    json_t *o;
    if (!v) return;
    json_object_foreach(policies_of(v), name, o)
    {
        tracking_alarm_delete(v, o, true);
        tracking_alarm_delete(v, o, false);
    }
    json_object_clear(policies_of(v));
    json_object_del(v->state, "target");
    json_object_del(v->state, "cooldown");
    json_object_del(v->state, "scheduled");
    cloud_file_save(&s->file, k);
}
static void describe_targets(struct services *s, struct call *k)
{
    if (!scalable_namespace_found(k)) return;
    json_t *all = json_array();
    for (const struct service *v = s->v; v < s->v + s->n; v++)
        if (scalable_is_selected(v, k->wire.in)) json_array_append(all, json_object_get(v->state, "target"));
    request_page(k, "ScalableTargets", all, PAGE_MAX);
}

/* ---- policies ---- */
/* Stores the request as a policy, or leaves the earlier one of that name in place and returns NULL. */
static json_t *policy_store(struct service *v, const struct call *k, const struct capacity_policy *p,
                            struct strbuf *why)
{
    const char *name = wire_text(k->wire.in, "PolicyName");
    json_t *was = json_incref(json_object_get(policies_of(v), name)), *o = json_deep_copy(k->wire.in);
    char id[ID_BYTES];
    services_new_id(v->all, id);
    json_object_set_new(o, "PolicyType", json_string(p->tracking ? "TargetTrackingScaling" : "StepScaling"));
    json_object_set_new(o, "PolicyARN",
                        was ? json_incref(json_object_get(was, "PolicyARN"))
                            : json_sprintf("arn:aws:autoscaling:%s:" ACCOUNT
                                           ":scalingPolicy:%s:resource/ecs/" RESOURCE "%s:policyName/%s",
                                           k->region, id, v->name, name));
    json_object_set_new(o, "CreationTime",
                        was ? json_incref(json_object_get(was, "CreationTime"))
                            : seconds_json(services_now_ms(v->all)));
    json_object_set_new(policies_of(v), name,
                        o); /* first, since an alarm may name only a policy that exists */
    if (!tracking_alarms_fit(v, o, p, why)) {
        if (!json_object_get(was, TRACKING_CONF)) tracking_alarm_delete(v, o, true);
        if (was) json_object_set(policies_of(v), name, was);
        else json_object_del(policies_of(v), name);
        o = NULL;
    }
    json_decref(was);
    return o;
}
static void put_policy(struct services *s, struct call *k)
{
    struct service *v = scalable_found(s, k, true);
    if (!v) return;
    const char *name = wire_text(k->wire.in, "PolicyName");
    const json_t *o;
    struct strbuf why = {0};
    struct capacity_policy p;
    size_t n = 0;
    while (name[n] >= ' ' && name[n] <= '~') n++;
    if (!n || name[n] || n > NAME_BYTES_MAX)
        request_invalid(k, "PolicyName must be 1 to %d printable ASCII characters.", NAME_BYTES_MAX);
    else if (json_dumpb(k->wire.in, NULL, 0, 0) > POLICY_BYTES_MAX)
        request_invalid(k, "A policy is limited to %d characters in total.", POLICY_BYTES_MAX);
    else if (!json_object_get(policies_of(v), name) && json_object_size(policies_of(v)) >= POLICIES_MAX)
        cloudwatch_refuse(k, 400, "LimitExceededException", "A service can have at most %d policies.",
                          POLICIES_MAX);
    else if (!policy_read(s, k->wire.in, &p, &why) || !policy_is_allowed(v, k->wire.in, &p, &why) ||
             !(o = policy_store(v, k, &p, &why)))
        request_invalid(k, "%s", strbuf_cstr(&why));
    else {
        k->result =
            json_pack("{s:s, s:o}", "PolicyARN", wire_text(o, "PolicyARN"), "Alarms", policy_alarms(v, o));
        cloud_file_save(&s->file, k);
    }
    strbuf_fini(&why);
}
static void delete_policy(struct services *s, struct call *k)
{
    struct service *v = scalable_found(s, k, true);
    if (!v) return;
    const char *name = wire_text(k->wire.in, "PolicyName");
    const json_t *o = json_object_get(policies_of(v), name);
    if (!o) {
        cloudwatch_refuse(k, 400, "ObjectNotFoundException", "The service %s has no policy %s.", v->name,
                          name);
        return;
    }
    tracking_alarm_delete(v, o, true);
    tracking_alarm_delete(v, o, false);
    cloudwatch_remove_action(s->cloudwatch, wire_text(o, "PolicyARN"));
    json_object_del(policies_of(v), name);
    cloud_file_save(&s->file, k);
}
static void describe_policies(struct services *s, struct call *k)
{
    if (!scalable_namespace_found(k)) return;
    const char *name;
    json_t *all = json_array(), *o;
    for (const struct service *v = s->v; v < s->v + s->n; v++) json_object_foreach(policies_of(v), name, o)
        {
            if (!scalable_is_selected(v, k->wire.in) || !member_lists(k->wire.in, "PolicyNames", name))
                continue;
            json_t *one = json_copy(o);
            json_object_set_new(one, "Alarms", policy_alarms(v, o));
            json_array_append_new(all, one);
        }
    request_page(k, "ScalingPolicies", all, PAGE_MAX);
}

/* ---- activities ---- */
static double activity_time(const json_t *activity)
{
    return json_number_value(json_object_get(activity, "StartTime"));
}
/* Merges the services' lists, each of which has the newest first. */
static void describe_activities(struct services *s, struct call *k)
{
    if (!scalable_namespace_found(k)) return;
    if (wire_flag(k->wire.in, "IncludeNotScaledActivities", false)) {
        request_invalid(k, "IncludeNotScaledActivities is not supported.");
        return;
    }
    json_t *all = json_array(), *one;
    for (const struct service *v = s->v; v < s->v + s->n; v++) {
        size_t i, at = 0;
        if (!scalable_is_selected(v, k->wire.in)) continue;
        json_array_foreach(json_object_get(v->state, "activities"), i, one)
        {
            while (at < json_array_size(all) && activity_time(json_array_get(all, at)) > activity_time(one))
                at++;
            json_array_insert(all, at++, one);
        }
    }
    request_page(k, "ScalingActivities", all, PAGE_MAX);
}

#define ONE_TARGET "ServiceNamespace:s! ResourceId:s! ScalableDimension:s!"
#define ANY_TARGET "ServiceNamespace:s! ScalableDimension:s MaxResults:i NextToken:s"
const struct operation autoscaling_operations[] = {
    {"RegisterScalableTarget", register_target, true,
     ONE_TARGET " MinCapacity:i MaxCapacity:i RoleARN:s SuspendedState:o Tags:o"},
    {"TagResource", target_tags, true, "ResourceARN:s! Tags:o!"},
    {"UntagResource", target_tags, true, "ResourceARN:s! TagKeys:l!"},
    {"ListTagsForResource", target_tags, false, "ResourceARN:s!"},
    {"DeregisterScalableTarget", deregister_target, true, ONE_TARGET},
    {"DescribeScalableTargets", describe_targets, false, ANY_TARGET " ResourceIds:l"},
    {"PutScalingPolicy", put_policy, true,
     ONE_TARGET " PolicyName:s! PolicyType:s " STEP_CONF ":o " TRACKING_CONF ":o"},
    {"DeleteScalingPolicy", delete_policy, true, ONE_TARGET " PolicyName:s!"},
    {"DescribeScalingPolicies", describe_policies, false, ANY_TARGET " ResourceId:s PolicyNames:l"},
    {"PutScheduledAction", scheduled_put, true,
     ONE_TARGET " ScheduledActionName:s! Schedule:s Timezone:s StartTime:n EndTime:n ScalableTargetAction:o"},
    {"DeleteScheduledAction", scheduled_delete, true, ONE_TARGET " ScheduledActionName:s!"},
    {"DescribeScheduledActions", scheduled_describe, false,
     ANY_TARGET " ResourceId:s ScheduledActionNames:l"},
    {"DescribeScalingActivities", describe_activities, false,
     ANY_TARGET " ResourceId:s IncludeNotScaledActivities:b"},
    {0},
};
