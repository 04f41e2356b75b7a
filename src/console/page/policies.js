// A service's limits, policies and schedules in words.
import { conditionOf, METRICS, reachOf, stepsFor, subjectOf } from "./alarms.js";
import { count, duration, plural } from "./format.js";

export const COOLDOWN_S = 300;
const FILE_POLICIES = {
  keda: "Follows the lag as KEDA does.",
  steps: "Switches between two counts by the file's alarms.",
  "target-tracking": "Keeps the lag per consumer at the file's target.",
};

export const tagOf = (service, key) => service.tags.find((t) => t.key === `moldau:${key}`)?.value ?? "";
export const topicsOf = (service) => tagOf(service, "topics").split(" ").filter(Boolean);
const runs = (alarm, policy) => alarm.AlarmActions?.includes(policy.PolicyARN);
const seconds = (s = COOLDOWN_S) => duration(s * 1000);

/** Everything that decides about one service. */
export function scalingOf(state, service) {
  const own = (x) => x.ResourceId === `service/default/${service.serviceName}`;
  const target = state.targets.find(own);
  const policies = state.policies.filter(own);
  const [min, max] = target ? [target.MinCapacity, target.MaxCapacity] : tagOf(service, "limits").split(" ").map(Number);
  const alarms = state.alarms.filter((a) => policies.some((p) => runs(a, p)));
  return {
    min,
    max,
    registered: Boolean(target),
    policies,
    alarms,
    schedules: state.schedules.filter(own),
    suspended: target?.SuspendedState ?? {},
    fromFile: tagOf(service, "policy"),
  };
}

function stepText(type, by) {
  if (type === "ExactCapacity") return `run ${plural(by, "consumer")}`;
  if (!by) return "change nothing";
  return `${by > 0 ? "add" : "remove"} ${type === "PercentChangeInCapacity" ? `${Math.abs(by)}% of the consumers` : plural(Math.abs(by), "consumer")}`;
}

/** The bound that only repeats the alarm's condition is left out. */
function stepsText(policy, alarm) {
  const [side, repeated] = alarm.ComparisonOperator.startsWith("Greater") ? ["above", "from"] : ["below", "up to"];
  const bound = (word, by) => (by || (by === 0 && word !== repeated) ? ` ${word} ${count(alarm.Threshold + by)}` : "");
  const texts = stepsFor(policy, alarm).map(
    (s) =>
      stepText(policy.StepScalingPolicyConfiguration.AdjustmentType, s.ScalingAdjustment) +
      (reachOf(s, alarm)
        ? bound("from", s.MetricIntervalLowerBound) + bound("up to", s.MetricIntervalUpperBound)
        : ` at exactly ${count(alarm.Threshold)}`),
  );
  return texts.join(", or ") || `nothing happens, because ${policy.PolicyName} has no step ${side} the threshold`;
}

/** What an alarm makes its policy do. */
function effectOf(policy, alarm) {
  if (policy.PolicyType === "StepScaling") return stepsText(policy, alarm);
  return alarm.ComparisonOperator.startsWith("Greater") ? "add consumers" : "remove consumers";
}

function policyText(policy, alarms) {
  const tracking = policy.TargetTrackingScalingPolicyConfiguration;
  if (tracking) {
    const metric = tracking.CustomizedMetricSpecification;
    const pauses = `Waits ${seconds(tracking.ScaleOutCooldown)} after scaling out, and ${tracking.DisableScaleIn ? "never scales in" : `${seconds(tracking.ScaleInCooldown)} after scaling in`}.`;
    return `Keeps the ${(METRICS[metric.MetricName] ?? metric.MetricName).toLowerCase()} in ${subjectOf(metric).topic} near ${count(tracking.TargetValue)}. ${pauses}`;
  }
  const rules = alarms.filter((a) => runs(a, policy)).map((a) => `${conditionOf(a)}: ${effectOf(policy, a)}.`);
  return rules.length
    ? `${rules.join(" ")} Then waits ${seconds(policy.StepScalingPolicyConfiguration.Cooldown)}.`
    : "No alarm runs this policy.";
}

function scheduleText({ Schedule, Timezone, over, ScalableTargetAction: { MinCapacity: min, MaxCapacity: max } }) {
  const [, kind, text] = Schedule.match(/^(\w+)\((.*)\)$/);
  const [, minute, hour] = text.match(/^(\d+) (\d+) [*?] \* [*?] \*$/) ?? [];
  const daily = hour && `Every day at ${hour}:${minute.padStart(2, "0")}`;
  const when =
    kind === "rate"
      ? `Every ${text}`
      : `${kind === "at" ? `At ${text.replace("T", " ")}` : daily || `At ${Schedule}`} ${Timezone ?? "UTC"}`;
  return `${when}: run ${[min >= 0 && `at least ${min}`, max >= 0 && `at most ${max}`].filter(Boolean).join(" and ")}.${over ? " It has no time in the future, so it will not run." : ""}`;
}

/** Returns [name, sentences, the policy or schedule] for each rule. */
export function rulesOf(s) {
  return [
    ...(s.fromFile ? [["Services file", FILE_POLICIES[s.fromFile]]] : []),
    ...s.policies.map((p) => [p.PolicyName, policyText(p, s.alarms), p]),
    ...s.schedules.map((x) => [x.ScheduledActionName, scheduleText(x), x]),
  ];
}

/** The directions in which an alarm's policy can move the count from here. */
function movesOf(policy, alarm, wanted) {
  const steps = policy.StepScalingPolicyConfiguration;
  if (!steps) return [alarm.ComparisonOperator.startsWith("Greater") ? 1 : -1];
  return stepsFor(policy, alarm).map((x) => Math.sign(x.ScalingAdjustment - (steps.AdjustmentType === "ExactCapacity" ? wanted : 0)));
}

/** Returns a sentence for each thing that can change the count next. */
export function outlookOf(s, { desiredCount: wanted, runningCount: running }, hasOffsets) {
  const { DynamicScalingOutSuspended: noOut, DynamicScalingInSuspended: noIn, ScheduledScalingSuspended: noSchedule } = s.suspended;
  const allowed = (move) => (move > 0 && wanted < s.max && !noOut) || (move < 0 && wanted > s.min && !noIn);
  const triggers = s.policies.flatMap((p) =>
    s.alarms
      .filter((a) => runs(a, p) && a.ActionsEnabled && movesOf(p, a, wanted).some(allowed))
      .map((a) => {
        const state =
          { ALARM: " That is so now; a cooldown or another policy can hold it back.", INSUFFICIENT_DATA: " The alarm has no data yet." }[
            a.StateValue
          ] ?? "";
        return `${conditionOf(a)}: ${effectOf(p, a)}.${state}`;
      }),
  );
  const changes = [
    s.fromFile && FILE_POLICIES[s.fromFile],
    ...triggers,
    ...(noSchedule ? [] : s.schedules.filter((x) => !x.over).map(scheduleText)),
  ].filter(Boolean);
  return [
    running < wanted && `Waiting for ${plural(wanted - running, "consumer")} to start.`,
    !wanted &&
      !hasOffsets &&
      triggers.length > 0 &&
      "The group has no offsets, so it has no lag, and no alarm on the lag can start a consumer. Set the count to 1 until it has committed.",
    ...(changes.length ? changes : ["No policy can change the count from here."]),
    noOut && "Scaling out is suspended.",
    noIn && "Scaling in is suspended.",
    noSchedule && "Schedules are suspended.",
  ].filter(Boolean);
}
