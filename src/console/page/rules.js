// The forms for a service's limits, policies and schedules.
import { alarmDialog, dimensionsOf, METRICS, nameField, STATISTICS, subjectOf } from "./alarms.js";
import { actionDialog, commandDialog } from "./dialog.js";
import { button, checkbox, field, h, input, notice, quiet, select, when } from "./dom.js";
import { ask } from "./monitor.js";
import { COOLDOWN_S, rulesOf, scalingOf, tagOf } from "./policies.js";

/** @import { Page } from "./api.js" */
/** @typedef {Record<string, any>} Fields a form's values, or an object of AWS's API */
/** @typedef {{state: Fields, service: Fields, scaling: Fields, subject: Fields}} View what the service's page has loaded */

const MAX_DEFAULT = 100; // of a service whose file sets no max
const TYPES = { StepScaling: "Steps, run by an alarm", TargetTrackingScaling: "Target tracking" };
const ADJUSTMENTS = {
  ExactCapacity: "Set the count to",
  ChangeInCapacity: "Change the count by",
  PercentChangeInCapacity: "Change it by a percentage",
};
const SUSPENSIONS = {
  DynamicScalingOutSuspended: "Suspend scaling out",
  DynamicScalingInSuspended: "Suspend scaling in",
  ScheduledScalingSuspended: "Suspend schedules",
};

/** @type {(label: string, name: string, value?: number, more?: Fields) => HTMLElement} */
const numberField = (label, name, value, more) => field(label, input(name, { type: "number", min: 0, value, ...more }));

/** @type {(text: string) => number | undefined} */
const numberOf = (text) => (text === "" ? undefined : Number(text));

/** @type {(values: Fields, ...names: string[]) => Fields} */
const numbersOf = (values, ...names) => Object.fromEntries(names.map((name) => [name, numberOf(values[name])]));

/** @type {(service: Fields, values: Fields, required: boolean) => HTMLElement[]} */
function limitFields(service, values, required) {
  const [min, max] = tagOf(service, "limits").split(" ");
  return [
    h(
      ".row.fields",
      numberField("Minimum", "MinCapacity", values.MinCapacity, { min, max, required }),
      numberField("Maximum", "MaxCapacity", values.MaxCapacity, { min, max, required }),
    ),
    max && quiet(`The services file allows ${min} to ${max} consumers.`),
  ];
}

/** @type {(page: Page, view: View) => void} */
function limitsDialog(page, { service, scaling }) {
  commandDialog(page, "set-limits", {
    call: "scaling",
    title: `Limits of ${service.serviceName}`,
    verb: "Save",
    fields: [
      limitFields(service, { MinCapacity: scaling.min, MaxCapacity: scaling.max }, true),
      h(
        ".row.spaced",
        Object.entries(SUSPENSIONS).map(([name, label]) => checkbox(label, name, { checked: scaling.suspended[name] })),
      ),
    ],
    body: (v) => ({
      service: service.serviceName,
      ...numbersOf(v, "MinCapacity", "MaxCapacity"),
      SuspendedState: Object.fromEntries(Object.keys(SUSPENSIONS).map((name) => [name, v[name]])),
    }),
    done: (v) => `${service.serviceName} runs ${v.MinCapacity} to ${v.MaxCapacity} consumers.`,
  });
}

/**
 * Saves a policy or a schedule. Both need a scalable target, so a service that has none is registered with its present limits,
 * and deregistered if the rule is refused.
 * @param {Page} page
 * @param {View} view
 * @param {{kind: string, name?: string, taken: string[], fields: any[], body: (values: Fields) => Fields,
 *   saved?: (values: Fields, result: Fields) => Promise<void>}} form
 */
function ruleDialog(page, { service, scaling }, { kind, name, taken, fields, body, saved }) {
  const requests = (v) =>
    [
      ...(scaling.registered ? [] : [{ action: "set-limits", MinCapacity: scaling.min, MaxCapacity: scaling.max }]),
      { action: `put-${kind}`, ...body({ name, ...v }) },
    ].map((request) => ({ ...request, service: service.serviceName }));
  actionDialog(page, {
    title: name ? `Change ${name}` : `Add a ${kind} to ${service.serviceName}`,
    verb: "Save",
    quick: true,
    fields: [!name && field("Name", input("name", { required: true })), fields],
    preview: async (v, { signal }) => {
      if (taken.includes(v.name)) throw new Error(`A ${kind} with this name exists.`);
      const shown = await Promise.all(requests(v).map((request) => page.call("scaling", { ...request, preview: true }, signal)));
      return { command: shown.map((r) => r.command).join("\n") };
    },
    act: async (v) => {
      let result;
      // Deregistering deletes every rule, so it must not undo a registration that somebody made since the page loaded.
      const { registered } = scalingOf(await ask(page, "state"), service);
      try {
        for (const request of requests(v)) result = await page.call("scaling", request, null);
      } catch (error) {
        if (error.status !== 422) throw error;
        if (result && !registered) await page.call("scaling", { action: "delete-limits", service: service.serviceName }, null);
        throw new Error(`The ${kind} was not saved. ${error.message}`, { cause: error });
      }
      await saved?.(v, result.data);
      return `Saved ${name ?? v.name}.`;
    },
  });
}

/** @type {(steps: Fields[]) => {element: HTMLElement, read: () => Fields[]}} */
function stepEditor(steps) {
  const bound = { min: null, step: "any", placeholder: "no limit" },
    rows = h(".stack.tight");
  const changed = () => rows.dispatchEvent(new Event("input", { bubbles: true }));
  const add = (step) => {
    const row = h(
      ".row.fields",
      numberField("From", "MetricIntervalLowerBound", step.MetricIntervalLowerBound, bound),
      numberField("Up to", "MetricIntervalUpperBound", step.MetricIntervalUpperBound, bound),
      numberField("Amount", "ScalingAdjustment", step.ScalingAdjustment, { min: null }),
      button("Remove", () => (row.remove(), more.focus(), changed())),
    );
    rows.append(row);
  };
  const read = () =>
    [...rows.children].map((row) => Object.fromEntries([...row.querySelectorAll("input")].map((e) => [e.name, numberOf(e.value)])));
  const more = button("Add step", () => (add({ MetricIntervalLowerBound: read().at(-1)?.MetricIntervalUpperBound }), changed()), "plain");
  steps.forEach(add);
  const hint = quiet('Bounds count from the alarm\'s threshold: "From 0" is any lag above it, and "Up to 0" any lag below it.');
  return { element: h(".stack.tight", rows, h(".row", more), hint), read };
}

/** @type {(page: Page, view: View, old?: Fields) => {fields: any[], read: (values: Fields) => Fields}} */
function stepsForm(page, { service, scaling }, old) {
  const count = scaling.max === MAX_DEFAULT ? Math.min(Math.max(service.desiredCount, 1) + 1, scaling.max) : scaling.max;
  const steps = stepEditor(old?.StepAdjustments ?? [{ MetricIntervalLowerBound: 0, ScalingAdjustment: count }]);
  return {
    fields: [
      h(
        ".row.fields",
        field("Action", select("AdjustmentType", ADJUSTMENTS, old?.AdjustmentType)),
        numberField("Cooldown in seconds", "Cooldown", old?.Cooldown ?? COOLDOWN_S),
        when(
          "AdjustmentType=PercentChangeInCapacity",
          numberField("Smallest change", "magnitude", old?.MinAdjustmentMagnitude, { min: 1 }),
        ),
      ),
      steps.element,
      !old && checkbox("Create its alarm next", "alarm", { checked: true }),
    ],
    read: (v) => ({
      ...old,
      AdjustmentType: v.AdjustmentType,
      Cooldown: numberOf(v.Cooldown),
      MinAdjustmentMagnitude: v.AdjustmentType === "PercentChangeInCapacity" ? numberOf(v.magnitude) : undefined,
      StepAdjustments: steps.read(),
    }),
  };
}

/** @type {typeof stepsForm} */
function trackingForm(page, view, old) {
  const metric = old?.CustomizedMetricSpecification,
    subject = metric ? subjectOf(metric) : view.subject;
  return {
    fields: [
      h(
        ".row.fields",
        field("Statistic", select("Statistic", STATISTICS, metric?.Statistic)),
        field("Metric", select("MetricName", METRICS, metric?.MetricName)),
        nameField(page, "Topic", "topic", subject.topic, false),
      ),
      h(
        ".row.fields",
        numberField("Target", "TargetValue", old?.TargetValue ?? 100, { step: "any" }),
        numberField("Scale-out cooldown (s)", "ScaleOutCooldown", old?.ScaleOutCooldown ?? COOLDOWN_S),
        numberField("Scale-in cooldown (s)", "ScaleInCooldown", old?.ScaleInCooldown ?? COOLDOWN_S),
        checkbox("Never scale in", "DisableScaleIn", { checked: old?.DisableScaleIn }),
      ),
    ],
    read: (v) => {
      if (!v.topic) throw new Error("Enter the topic whose lag the policy tracks.");
      return {
        ...numbersOf(v, "TargetValue", "ScaleOutCooldown", "ScaleInCooldown"),
        DisableScaleIn: v.DisableScaleIn,
        CustomizedMetricSpecification: {
          ...metric,
          Namespace: "AWS/Kafka",
          MetricName: v.MetricName,
          Statistic: v.Statistic,
          Dimensions: dimensionsOf({ ...subject, topic: v.topic }),
        },
      };
    },
  };
}

/** @type {(page: Page, view: View, old?: Fields) => void} */
function policyDialog(page, view, old) {
  const forms = {
    StepScaling: stepsForm(page, view, old?.StepScalingPolicyConfiguration),
    TargetTrackingScaling: trackingForm(page, view, old?.TargetTrackingScalingPolicyConfiguration),
  };
  ruleDialog(page, view, {
    kind: "policy",
    name: old?.PolicyName,
    taken: view.scaling.policies.map((p) => p.PolicyName),
    fields: [
      field("Type", select("type", TYPES, old?.PolicyType, { disabled: Boolean(old) })),
      Object.entries(forms).map(([type, form]) => when(`type=${type}`, h(".stack", form.fields))),
    ],
    body: (v) => ({ PolicyName: v.name, PolicyType: v.type, [`${v.type}PolicyConfiguration`]: forms[v.type].read(v) }),
    saved: async (v, { PolicyARN }) => {
      if (v.type !== "StepScaling" || !v.alarm) return;
      const below = forms.StepScaling.read(v).StepAdjustments.every((s) => s.MetricIntervalUpperBound <= 0);
      const defaults = { AlarmActions: [PolicyARN], ...(below && { ComparisonOperator: "LessThanOrEqualToThreshold", Threshold: 0 }) };
      alarmDialog(page, await ask(page, "state"), null, view.subject, defaults);
    },
  });
}

/** @type {typeof policyDialog} */
function scheduleDialog(page, view, old) {
  const zone = old ? (old.Timezone ?? "UTC") : Intl.DateTimeFormat().resolvedOptions().timeZone;
  ruleDialog(page, view, {
    kind: "schedule",
    name: old?.ScheduledActionName,
    taken: view.scaling.schedules.map((x) => x.ScheduledActionName),
    fields: [
      h(
        ".row.fields",
        field("When", input("Schedule", { required: true, value: old?.Schedule ?? "cron(0 6 * * ? *)" }), "grow"),
        field("Time zone", input("Timezone", { required: true, value: zone }), "grow"),
      ),
      quiet("Write cron(MINUTES HOURS DAY MONTH WEEKDAY YEAR), rate(5 minutes) or at(2030-01-31T06:00:00)."),
      limitFields(view.service, old?.ScalableTargetAction ?? {}, false),
    ],
    body: (v) => {
      if (!v.MinCapacity && !v.MaxCapacity) throw new Error("Enter a minimum, a maximum or both.");
      return {
        ScheduledActionName: v.name,
        Schedule: v.Schedule,
        Timezone: v.Timezone,
        StartTime: old?.StartTime,
        EndTime: old?.EndTime,
        ScalableTargetAction: numbersOf(v, "MinCapacity", "MaxCapacity"),
      };
    },
  });
}

/** @type {(page: Page, view: View, rule: Fields) => void} */
function deleteDialog(page, { service }, { PolicyName, ScheduledActionName }) {
  const kind = PolicyName ? "policy" : "schedule",
    name = PolicyName ?? ScheduledActionName;
  commandDialog(page, `delete-${kind}`, {
    call: "scaling",
    title: `Delete ${name}`,
    fields: notice("The service keeps its present count and limits."),
    verb: `Delete ${kind}`,
    danger: true,
    body: () => ({ service: service.serviceName, PolicyName, ScheduledActionName }),
    done: () => `Deleted ${name}.`,
  });
}

/**
 * The content of the card "Policies". A button outlives a refresh that changes no text, so it looks up the latest view when pressed.
 * @param {Page} page
 * @param {() => View} view
 * @returns {HTMLElement[]}
 */
export function ruleList(page, view) {
  const editable = page.may("administer") && !view().scaling.fromFile;
  const rows = rulesOf(view().scaling).map(([name, text, rule], i) => {
    const open = (dialog) => () => dialog(page, view(), rulesOf(view().scaling)[i][2]);
    const kind = rule?.PolicyName ? "policy" : "schedule";
    const buttons = editable && [
      button("Change", open(kind === "policy" ? policyDialog : scheduleDialog), "plain", `Change the ${kind} ${name}`),
      button("Delete", open(deleteDialog), "plain", `Delete the ${kind} ${name}`),
    ];
    return h("div", h("dt.row", h("span.grow", name), buttons), h("dd", text));
  });
  return [
    h("dl.rules", rows.length ? rows : h("div", h("dt", "None"), h("dd", "Only you set the count."))),
    h(
      ".row",
      editable && [
        button("Add policy", () => policyDialog(page, view())),
        button("Add schedule", () => scheduleDialog(page, view())),
        button("Set limits", () => limitsDialog(page, view())),
      ],
    ),
  ];
}
