// Lag alarms, as CloudWatch's API describes them: their list and their dialogs.
import { commandDialog } from "./dialog.js";
import { badge, button, checkbox, field, fill, h, input, notice, quiet, select } from "./dom.js";
import { count, duration, plural, visible } from "./format.js";
import { localTable } from "./table.js";

export const METRICS = {
  SumOffsetLag: "Lag",
  MaxOffsetLag: "Lag of the worst partition",
  EstimatedMaxTimeLag: "Seconds behind",
  RollingEstimatedTimeLagMax: "Seconds behind, rolling",
};
export const STATISTICS = ["Maximum", "Average", "Minimum", "Sum", "SampleCount"];
const MEASURES = { Average: "average ", Minimum: "lowest ", Sum: "sum of the samples of the ", SampleCount: "number of samples of the " };
const SIGNS = { GreaterThanThreshold: ">", GreaterThanOrEqualToThreshold: "≥", LessThanThreshold: "<", LessThanOrEqualToThreshold: "≤" };
const STATES = { ALARM: ["In alarm", "bad"], OK: ["OK", "good"], INSUFFICIENT_DATA: ["No data", ""] };
const MISSING = { missing: "Is unknown", ignore: "Keeps the state", breaching: "Breaches", notBreaching: "Does not breach" };
const DIMENSIONS = { monitored: "Cluster Name", group: "Consumer Group", topic: "Topic" };
const NAMES_MAX = 50;
const LISTS = ["AlarmActions", "OKActions", "InsufficientDataActions"];

export const subjectOf = (alarm) =>
  Object.fromEntries(Object.entries(DIMENSIONS).map(([key, name]) => [key, alarm.Dimensions.find((d) => d.Name === name)?.Value]));
/** @type {(subject: Record<string, string>) => {Name: string, Value: string}[]} */
export const dimensionsOf = (subject) => Object.entries(DIMENSIONS).map(([key, Name]) => ({ Name, Value: subject[key] }));
/** Target tracking names its alarms with a UUID. */
export const shortNames = (text) =>
  text
    .replace(/TargetTracking-\S+?-Alarm(High|Low)-[\da-f-]+/g, (_, side) => (side === "High" ? "above target" : "below target"))
    .replace(" -> ", " → ");
/** Little lag is no trouble, although its alarm fires. */
const stateOf = (a) =>
  a.StateValue === "ALARM" && a.ComparisonOperator.startsWith("Less") && a.Statistic !== "SampleCount" && a.TreatMissingData !== "breaching"
    ? ["Met", ""]
    : STATES[a.StateValue];
export const limitOf = (a) => ({
  value: a.Threshold,
  tone: stateOf(a)[1],
  label: `${shortNames(a.AlarmName)} ${SIGNS[a.ComparisonOperator]} ${count(a.Threshold)}: ${stateOf(a)[0]}`,
});
/** Whether the threshold is a level of the lag, and not a sum or a count of its samples. */
export const isLevel = (a) => !["Sum", "SampleCount"].includes(a.Statistic);
/** @type {(alarm: Record<string, any>) => string} */
const measureOf = (a) => (MEASURES[a.Statistic] ?? "") + (METRICS[a.MetricName] ?? a.MetricName).toLowerCase();

/** How far a step extends into the side of the threshold on which the alarm fires. Its bounds count from the threshold. */
export const reachOf = ({ MetricIntervalLowerBound: from, MetricIntervalUpperBound: to }, { ComparisonOperator: comparison }) =>
  comparison.startsWith("Greater") ? (to ?? Infinity) : -(from ?? -Infinity);

/** The steps of a policy that can apply while the alarm fires. */
export const stepsFor = (policy, alarm) =>
  policy.StepScalingPolicyConfiguration.StepAdjustments.filter(
    (step) => reachOf(step, alarm) > 0 || (reachOf(step, alarm) === 0 && alarm.ComparisonOperator.includes("OrEqual")),
  );

/** Throws if the policy would ignore the alarm, or act only at its threshold. No metric is below 0, so that is enough for "≤ 0". */
function checkSteps(policy, alarm) {
  const steps = stepsFor(policy, alarm),
    isUpper = alarm.ComparisonOperator.startsWith("Greater");
  if (steps.some((step) => reachOf(step, alarm) > 0 || (!isUpper && Number(alarm.Threshold) === 0))) return;
  const acts = steps.length ? `act only at exactly ${alarm.Threshold}` : "never act",
    [side, example] = isUpper ? ["above", "From 0"] : ["below", "Up to 0"];
  throw new Error(`The policy ${policy.PolicyName} would ${acts}: it has no step ${side} the threshold, such as "${example}".`);
}

export function conditionOf(a) {
  const span =
    a.DatapointsToAlarm < a.EvaluationPeriods
      ? `in ${a.DatapointsToAlarm} of ${a.EvaluationPeriods} periods of ${duration(a.Period * 1000)}`
      : `for ${duration(a.EvaluationPeriods * a.Period * 1000)}`;
  return `If the ${measureOf(a)} in ${subjectOf(a).topic} is ${SIGNS[a.ComparisonOperator]} ${count(a.Threshold)} ${span}`;
}
/** @type {(page: import("./api.js").Page, alarms: Record<string, any>[]) => import("./status.js").Finding[]} */
export const alarmFindings = (page, alarms) =>
  alarms
    .filter((a) => stateOf(a)[1] === "bad")
    .map((a) => ({
      level: "error",
      title: "In alarm",
      subject: page.link("groups", subjectOf(a).group),
      problem: `The alarm ${shortNames(a.AlarmName)} is firing. Its condition is that ${conditionOf(a).replace("If ", "")}.`,
    }));
const isArn = (action) => action.startsWith("arn:");
const isDeleted = (action, policies) => action.includes(":scalingPolicy:") && !policies.some((p) => p.PolicyARN === action);
const actionName = (action) => action.match(/:policyName\/(.*?)(:createdBy\/.*)?$/)?.[1] ?? action;
const isFromFile = (alarm) => alarm.AlarmDescription === "Defined in the services file";

const namesLike = async (page, kind, search) => (await page.call(`${kind}s`, { search, limit: NAMES_MAX })).rows.map((row) => row.name);

/** A field for a group or a topic that offers the known names. */
export function nameField(page, label, kind, value, required = true) {
  const names = h("datalist", { id: `alarm-${kind}s` });
  const suggest = ({ target }) =>
    namesLike(page, kind, target.value).then(
      (found) =>
        fill(
          names,
          found.map((name) => h("option", { value: name })),
        ),
      () => fill(names),
    );
  return [field(label, input(kind, { required, value, list: names.id, oninput: suggest, onfocus: suggest }), "grow"), names];
}

/** An alarm may be older than its group or topic, so this only warns. */
async function unknownName(page, kind, name) {
  const found = await namesLike(page, kind, name);
  if (found.includes(name) || found.length === NAMES_MAX) return null;
  const alike = await namesLike(page, kind, [...name].slice(0, 3).join("")),
    known = (alike.length ? alike : await namesLike(page, kind, "")).slice(0, 5);
  return notice(
    `No ${kind} "${name}" is known in ${page.cluster.name}. The alarm has no data until it exists.${known.length ? ` Known ${kind}s include: ${known.join(", ")}.` : ""}`,
    "warn",
  );
}

export function alarmDialog(page, { policies, clusters }, old, proposed = {}, defaults = {}) {
  const a = old ?? { Threshold: 100, Period: 60, EvaluationPeriods: 1, Statistic: "Maximum", ActionsEnabled: true, ...defaults },
    subject = { monitored: clusters[0], group: undefined, topic: undefined, ...(old ? subjectOf(old) : proposed) };
  const number = (name, more) => input(name, { type: "number", min: 1, value: a[name], required: true, ...more });
  const isPolicy = (action) => policies.some((p) => p.PolicyARN === action);
  const kept = (list) =>
    (a[list] ?? []).filter((action) => isArn(action) && !isDeleted(action, policies) && !(list === LISTS[0] && isPolicy(action)));
  const body = (v) => ({
    new: !old,
    AlarmName: old?.AlarmName ?? v.AlarmName,
    AlarmDescription: a.AlarmDescription,
    Unit: a.Unit,
    ActionsEnabled: v.ActionsEnabled,
    ...Object.fromEntries(["MetricName", "Statistic", "ComparisonOperator", "TreatMissingData"].map((name) => [name, v[name]])),
    ...Object.fromEntries(
      ["Threshold", "Period", "EvaluationPeriods", "DatapointsToAlarm"].filter((name) => v[name]).map((name) => [name, Number(v[name])]),
    ),
    Dimensions: dimensionsOf({ ...subject, ...v }),
    ...Object.fromEntries(LISTS.map((list) => [list, kept(list)])),
    AlarmActions: [...policies.filter((_, i) => v[`policy-${i}`]).map((p) => p.PolicyARN), ...kept(LISTS[0])],
  });
  commandDialog(page, "put-alarm", {
    call: "scaling",
    title: old ? `Change ${old.AlarmName}` : "Create an alarm",
    verb: old ? "Save" : "Create",
    body,
    check: (v) => {
      for (const p of policies.filter((p, i) => v[`policy-${i}`] && p.PolicyType === "StepScaling")) checkSteps(p, v);
      return Promise.all(["group", "topic"].map((kind) => unknownName(page, kind, v[kind])));
    },
    fields: [
      h(
        ".row.fields",
        !old && field("Name", input("AlarmName", { required: true }), "grow"),
        clusters.length > 1 && field("Cluster", select("monitored", [...new Set([subject.monitored, ...clusters])])),
        nameField(page, "Group", "group", subject.group),
        nameField(page, "Topic", "topic", subject.topic),
      ),
      h(
        ".row.fields",
        field("Statistic", select("Statistic", STATISTICS, a.Statistic)),
        field("Metric", select("MetricName", METRICS, a.MetricName)),
        field("Is", select("ComparisonOperator", SIGNS, a.ComparisonOperator)),
        field("Threshold", number("Threshold", { min: null, step: "any" })),
      ),
      h(
        ".row.fields",
        field("Period in seconds", number("Period")),
        field("Periods", number("EvaluationPeriods")),
        field("Of which breach", number("DatapointsToAlarm", { required: false, placeholder: "all" })),
        field("Missing data", select("TreatMissingData", MISSING, a.TreatMissingData)),
      ),
      h(
        ".row.fields",
        policies.map(
          (p, i) =>
            (p.PolicyType === "StepScaling" || a.AlarmActions?.includes(p.PolicyARN)) &&
            checkbox(`Run the policy ${p.PolicyName} (${p.ResourceId.split("/").at(-1)})`, `policy-${i}`, {
              checked: Boolean(a.AlarmActions?.includes(p.PolicyARN)),
            }),
        ),
        checkbox("Actions are enabled", "ActionsEnabled", { checked: a.ActionsEnabled }),
      ),
      LISTS.some((list) => a[list]?.some((action) => isDeleted(action, policies))) &&
        notice("Saving removes the deleted policy from this alarm.", "warn"),
      LISTS.some((list) => a[list]?.some((action) => !isArn(action))) &&
        notice("The alarm keeps its URLs. The command has them as $HOOK_1 and so on."),
    ],
    done: (v) => `Saved ${old?.AlarmName ?? v.AlarmName}.`,
  });
}

/** Returns a function that shows some alarms of a state. */
export function alarmTable(page) {
  let state;
  const remove = ({ AlarmName }) =>
    commandDialog(page, "delete-alarm", {
      call: "scaling",
      title: `Delete ${AlarmName}`,
      fields: h("p", "Its actions no longer run. Its policies stay."),
      verb: "Delete alarm",
      danger: true,
      body: () => ({ AlarmName }),
      done: () => `Deleted ${AlarmName}.`,
    });
  const condition = (a) => [
    h(
      "div",
      `${measureOf(a).replace(/^./, (letter) => letter.toUpperCase())} ${SIGNS[a.ComparisonOperator]} ${count(a.Threshold)}`,
      quiet(
        ` for ${a.DatapointsToAlarm < a.EvaluationPeriods ? `${a.DatapointsToAlarm} of ` : ""}${plural(a.EvaluationPeriods, "period")} of ${duration(a.Period * 1000)}`,
      ),
    ),
    h("div", page.link("groups", subjectOf(a).group), quiet(" in "), page.link("topics", subjectOf(a).topic)),
  ];
  const actions = (a) => [
    isFromFile(a) && quiet("As the services file says"),
    LISTS.flatMap((list) => a[list] ?? []).map((action) => h("div", actionName(action))),
    !a.ActionsEnabled && badge("Disabled", "warn"),
  ];
  const show = localTable(
    "alarms",
    [
      [
        "Alarm",
        (a) => [
          h("div", { title: a.AlarmName }, visible(shortNames(a.AlarmName))),
          h("span", { title: a.StateReason }, badge(stateOf(a)[0], stateOf(a)[1])),
        ],
        "name",
      ],
      ["Condition", condition, "name"],
      ["Runs", actions, "name.minor"],
      page.may("administer") && [
        "_Actions",
        (a) =>
          !isFromFile(a) &&
          h(
            ".row.buttons",
            button("Change", () => alarmDialog(page, state, a), "plain", `Change ${a.AlarmName}`),
            button("Delete", () => remove(a), "plain", `Delete ${a.AlarmName}`),
          ),
        "number",
      ],
    ],
    "There are no alarms.",
  );
  return (now, alarms) => {
    state = now;
    const broken = alarms.flatMap((a) =>
      LISTS.flatMap((list) => a[list] ?? [])
        .filter((action) => isDeleted(action, now.policies))
        .map((action) => notice(`The alarm ${a.AlarmName} cannot scale: its policy ${actionName(action)} was deleted.`, "bad")),
    );
    return [...broken, show(alarms)];
  };
}
