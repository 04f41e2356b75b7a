// One service: what is wrong, what is waiting, how many consumers run and why, its tasks, its policies, and its output.
import { alarmDialog, alarmFindings, alarmTable, isLevel, limitOf, shortNames, subjectOf } from "./alarms.js";
import { causeOf } from "./causes.js";
import { chart } from "./chart.js";
import { commandDialog } from "./dialog.js";
import { button, card, field, fill, h, heading, input, keep, notice, quiet, tiles } from "./dom.js";
import { highlight } from "./fields.js";
import { compact, count, plural, time } from "./format.js";
import { ask, eventTable, lagCharts, lagSeries, periodSelect, waitingFor } from "./monitor.js";
import { outlookOf, rulesOf, scalingOf, tagOf, topicsOf } from "./policies.js";
import { ruleList } from "./rules.js";
import { behindOf, diagnosis, lagOf } from "./status.js";
import { lastErrors, serviceFindings, taskTable, TROUBLE } from "./tasks.js";

const DECISIONS_MAX = 2000;

/** Each change tells the count before and after it. */
function consumerPoints(service, changes, decisions, now, seconds) {
  const start = Math.max(
    now - seconds * 1000,
    (service.createdAt ?? 0) * 1000,
    decisions.length < DECISIONS_MAX ? 0 : decisions.at(-1).time * 1000,
  );
  const steps = changes.toReversed().flatMap((d) => [
    [d.time * 1000, d.more.from],
    [d.time * 1000, d.more.to],
  ]);
  return [[Math.min(start, steps[0]?.[0] ?? now), steps[0]?.[1] ?? service.desiredCount], ...steps, [now, service.desiredCount]];
}

function countDialog(page, service, scaling) {
  commandDialog(page, "set-count", {
    call: "scaling",
    title: `Consumers of ${service.serviceName}`,
    verb: "Set count",
    fields: [
      field(
        "Consumers",
        input("count", { type: "number", required: true, min: scaling.min, max: scaling.max, value: service.desiredCount }),
      ),
      rulesOf(scaling).length > 0 && notice("The service's policies can change the count again."),
    ],
    body: (values) => ({ service: service.serviceName, ...values }),
    done: (values) => `${service.serviceName} is set to ${plural(Number(values.count), "consumer")}.`,
  });
}

/** It stays at the newest line unless the reader has scrolled up. element.only(task) narrows it to one task. */
function outputCard(page, service) {
  const box = h("pre.output.lines", { tabindex: 0, role: "group", "aria-label": "Output" });
  const search = input("output", { type: "search", value: page.query.output, placeholder: 'word, "a phrase" or -without' });
  let token, next, shown;
  let following = true,
    bottom = 0; // where the box was last scrolled to by this code
  const turn = (to) => ((token = to), (shown = null), (following = true), lines.refresh());
  const only = (task) => (page.remember({ task }), turn(undefined));
  const older = button("Older", () => turn(next)),
    newest = button("Newest", () => turn(undefined)),
    everyTask = button("All tasks", () => only(""));
  const follow = () => {
    if (!following) return;
    box.scrollTop = box.scrollHeight;
    bottom = box.scrollTop;
  };
  // The first lines may arrive before the box is on the page, where it cannot be scrolled.
  new ResizeObserver(follow).observe(box);
  box.addEventListener("scroll", () => {
    following = box.scrollTop >= Math.min(bottom, box.scrollHeight - box.clientHeight) - 8;
    newest.hidden = following && !token;
  });
  const render = (r) => {
    if (shown && !following) return box;
    const terms = [...(page.query.output ?? "").matchAll(/([-?]?)(?:"([^"]+)"|(\S+))/g)]
      .filter(([, sign]) => sign !== "-")
      .map(([, , phrase, word]) => phrase ?? word);
    const pattern = terms.map((term) => term.replace(/[\\^$.*+?()[\]{}|/]/g, "\\$&")).join("|");
    const events = (r?.events ?? []).toReversed();
    const line = (e) =>
      h(
        "div",
        h("span.quiet.minor", `${time(e.timestamp).slice(5)} ${e.logStreamName.split("/").at(-1).slice(0, 8)}  `),
        highlight(h("span", e.message), pattern && new RegExp(pattern, "gi")),
      );
    older.hidden = !(next = r?.nextToken);
    newest.hidden = !token;
    if (shown !== (shown = JSON.stringify(events))) fill(box, events.length ? events.map(line) : quiet("No line was found."));
    everyTask.hidden = !page.query.task;
    follow();
    return box;
  };
  const lines = page.live(() => ask(page, "output", { service, search: page.query.output, task: page.query.task, token }), render, 2);
  const onsubmit = (event) => {
    event.preventDefault();
    page.remember({ output: search.value.trim() });
    turn(undefined);
  };
  older.hidden = newest.hidden = everyTask.hidden = true;
  const element = card(
    "Output",
    h(
      "form.row.fields",
      { role: "search", onsubmit },
      field("Search the output", search, "grow"),
      h("button", "Search"),
      everyTask,
      newest,
      older,
    ),
    lines,
  );
  element.only = (task) => (only(task), box.focus());
  return element;
}

function summary(page, { state, service, scaling, waiting, changes, alarms, error }) {
  const why = changes.length
    ? [causeOf(changes[0]), " ", h("span.quiet.whole", time(changes[0].time * 1000))]
    : "The count has not changed in this period.";
  return [
    diagnosis([...serviceFindings(service, waiting, state.now_ms, error), ...alarmFindings(page, alarms)]),
    tiles({
      Waiting: lagOf(waiting),
      Behind: behindOf(waiting),
      Running: `${service.runningCount} of ${service.desiredCount}`,
      Limits: `${count(scaling.min)} to ${count(scaling.max)}`,
      Group: page.link("groups", tagOf(service, "group")),
    }),
    waiting.uncommitted > 0 &&
      waiting.lag !== null &&
      notice(
        `The lag is incomplete: the group has no offset in ${plural(waiting.uncommitted, "partition")} with records. Alarms and the chart leave them out.`,
        "warn",
      ),
    card(
      null,
      h(
        ".pair",
        h(".stack.tight", h("h2", `Why ${plural(service.desiredCount, "consumer")}`), h("p", why)),
        h(
          ".stack.tight",
          h("h2", "What happens next"),
          outlookOf(scaling, service, waiting.has_offsets).map((text) => h("p", text)),
        ),
      ),
    ),
  ].filter(Boolean);
}

export function servicePage(page, name) {
  const alarmsOf = alarmTable(page),
    events = eventTable(),
    output = outputCard(page, name),
    tasksOf = taskTable(output.only),
    errorOf = lastErrors(page),
    otherLags = lagCharts(page),
    lag = chart("Lag and consumers", count, compact, [1]);
  const top = h(".stack"),
    rules = h(".stack"),
    alarmBox = h(".stack"),
    eventBox = h(".stack.bounded.tall"),
    graphs = h(".pair");
  const parts = h(
    ".stack",
    top,
    card(null, lag),
    h(".pair", card("Policies", rules), card("Events", eventBox)),
    card("Tasks", h(".bounded.tall", tasksOf([]))),
    output,
    card("Alarms", alarmBox, graphs),
  );
  const actions = [
    button("Set count", () => countDialog(page, last.service, last.scaling), "primary"),
    button("Create alarm", () => alarmDialog(page, last.state, null, last.subject)),
  ];
  let last, series;

  async function load() {
    const [state, history] = await Promise.all([ask(page, "state"), ask(page, "events")]);
    const service = state.services.find((s) => s.serviceName === name);
    if (!service) return { service };
    const scaling = scalingOf(state, service),
      topics = topicsOf(service),
      decisions = history?.decisions ?? [];
    const subject = { monitored: state.clusters[0], group: tagOf(service, "group"), topic: topics[0] };
    const alarms = state.alarms.filter(
      (a) => subjectOf(a).group === subject.group || a.AlarmActions?.some((arn) => arn.includes(`/service/default/${name}:`)),
    );
    // A threshold belongs on the chart only if its alarm watches the same sum.
    const drawn = alarms.filter(
      (a) => a.MetricName === "SumOffsetLag" && isLevel(a) && subjectOf(a).group === subject.group && String(topics) === subjectOf(a).topic,
    );
    series ??= lagSeries(page, subject, topics, "SumOffsetLag");
    const [{ tasks }, error, curve, waiting, charts] = await Promise.all([
      ask(page, "tasks", { service: name }),
      errorOf(service, state.now_ms),
      series(state),
      waitingFor(page, state, subject.group, topics),
      otherLags(
        state,
        alarms.filter((a) => !drawn.includes(a)),
      ),
    ]);
    const changes = decisions.filter((d) => d.source === "scale" && d.subject === name && d.more?.to !== undefined);
    return { state, service, scaling, subject, alarms, drawn, decisions, changes, curve, waiting, charts, tasks, error };
  }
  function render(result) {
    const { state, service, alarms, drawn, decisions, changes, curve, charts } = (last = result);
    for (const action of actions) action.disabled = !service;
    if (!service) return notice("This service does not exist. It may have been removed from the services file.", "bad");
    const own = decisions.filter((d) =>
      d.source === "scale" ? d.subject === name : d.source === "alarm" && alarms.some((a) => a.AlarmName === d.subject),
    );
    const troubles = service.events
      .filter((e) => TROUBLE.test(e.message))
      .map((e) => ({ time: e.createdAt, text: e.message.replace(/(task \w{8})\w+/, "$1").replace(/; its output is .*/, "") }));
    const steps = {
      label: "Consumers wanted",
      points: consumerPoints(service, changes, decisions, state.now_ms, Number(page.query.seconds ?? 3600)),
    };
    lag.show(
      curve.points,
      curve.gap,
      drawn.map(limitOf),
      steps,
      own.map((d) => [d.time * 1000, shortNames(`${d.subject}: ${d.text}`)]),
    );
    keep(top, summary(page, result));
    keep(
      rules,
      ruleList(page, () => last),
    );
    tasksOf(result.tasks);
    keep(eventBox, [events([...own, ...troubles].sort((a, b) => b.time - a.time))]);
    keep(alarmBox, alarmsOf(state, alarms));
    keep(graphs, charts);
    return parts;
  }
  for (const action of actions) action.disabled = true;
  return [heading(name, periodSelect(page), page.may("administer") && actions), page.live(load, render)];
}
