// Alarms and the services that they scale: lag against thresholds, consumers, events and output.
import { alarmDialog, alarmTable, limitOf, METRICS, subjectOf } from "./alarms.js";
import { chart } from "./chart.js";
import { badge, button, card, field, fill, h, heading, input, notice, quiet, select, tiles } from "./dom.js";
import { highlight } from "./fields.js";
import { compact, count, time, zoneName } from "./format.js";
import { localTable } from "./table.js";

const CHARTS_MAX = 8, DECISIONS_MAX = 2000;
const tagOf = (service, key) => service.tags.find((t) => t.key === `moldau:${key}`)?.value ?? "";
const ask = async (page, action, body) => (await page.call("scaling", { action, seconds: page.query.seconds, ...body })).data;

/** The monitor's history has a value for each minute. The console's own view adds finer ones while the page is open. */
function lagChart(page, subject, metric) {
  const element = chart(`${METRICS[metric]}: ${subject.group} in ${subject.topic}`, count, compact, [1]);
  const [stored, current] = { SumOffsetLag: ["lag", (all) => all.reduce((n, p) => n + p.lag, 0)], MaxOffsetLag: ["max_lag", (all) => Math.max(...all.map((p) => p.lag))] }[metric] ??
    ["behind_seconds", (all) => (all.some((p) => p.behind_ms === null && p.lag) ? null : Math.round(Math.max(...all.map((p) => p.behind_ms)) / 1000))];
  let recent = [];
  element.load = async (alarms, isOwnCluster) => {
    const [past, g] = await Promise.all([ask(page, "lag", subject), isOwnCluster && page.call("group", { group: subject.group })]);
    const partitions = g?.partitions?.filter((p) => p.topic === subject.topic && p.lag !== null) ?? [];
    if (partitions.length && !g.trouble) recent = [...recent.filter(([at]) => at > g.now_ms - 600000), [g.now_ms, current(partitions)]];
    const before = (past?.points ?? []).map((p) => [p.time * 1000, p[stored]]).filter(([at]) => !(at >= recent[0]?.[0]));
    element.show([...before, ...recent], (past?.step ?? 60) * 2500, alarms.map(limitOf));
    return element;
  };
  return element;
}

/** Returns a function that loads a chart for each metric that has alarms, and for the lag of more subjects. */
function lagCharts(page) {
  const charts = new Map();
  return (state, alarms, subjects = []) => {
    const wanted = new Map(), want = (subject, metric) => {
      const key = JSON.stringify([subject.monitored?.toLowerCase(), subject.group, subject.topic, metric]);
      if (!charts.has(key)) charts.set(key, lagChart(page, subject, metric));
      return wanted.get(key) ?? wanted.set(key, []).get(key);
    };
    for (const subject of subjects) want(subject, "SumOffsetLag");
    for (const alarm of alarms) want(subjectOf(alarm), alarm.MetricName).push(alarm);
    return Promise.all([...wanted].slice(0, CHARTS_MAX).map(([key, own]) => charts.get(key).load(own, state.clusters.length === 1)));
  };
}

/** Each event tells the count before and after it. */
function consumerPoints(service, decisions, now, seconds) {
  const events = decisions.filter((d) => d.source === "scale" && d.subject === service.serviceName && d.more?.to !== undefined).toReversed();
  const start = Math.max(now - seconds * 1000, (service.createdAt ?? 0) * 1000, decisions.length < DECISIONS_MAX ? 0 : decisions.at(-1).time * 1000);
  const steps = events.flatMap((d) => [[d.time * 1000, d.more.from], [d.time * 1000, d.more.to]]);
  return [[Math.min(start, steps[0]?.[0] ?? now), events[0]?.more.from ?? service.desiredCount], ...steps, [now, service.desiredCount]];
}

const eventTable = () => localTable("events", [
  [`Time (${zoneName()})`, (d) => quiet(time(d.time * 1000)), "stamp"],
  ["About", (d) => [d.subject, " ", badge(d.source === "scale" ? "Service" : "Alarm")], "name.minor"],
  ["What and why", (d) => d.text.replace(" -> ", " → "), "name"],
], "Nothing has happened in this period.");

function outputCard(page, service) {
  const show = localTable("the output", [
    [`Time (${zoneName()})`, (e) => quiet(time(e.timestamp)), "minor"],
    ["Task", (e) => quiet(e.logStreamName.split("/").at(-1).slice(0, 8)), "minor"],
    ["Line", (e) => highlight(h("code", e.message), e.pattern && new RegExp(e.pattern, "gi")), "name.wide"],
  ], "No line was found.", false);
  const search = input("output", { type: "search", value: page.query.output, placeholder: 'word, "a phrase" or -without' });
  let token, next;
  const turn = (to) => ((token = to), lines.refresh());
  const older = button("Older", () => turn(next)), newest = button("Newest", () => turn());
  const lines = page.live(() => ask(page, "output", { service, search: page.query.output, token }), (r) => {
    const terms = [...(page.query.output ?? "").matchAll(/([-?]?)(?:"([^"]+)"|(\S+))/g)].filter(([, sign]) => sign !== "-").map(([, , phrase, word]) => phrase ?? word);
    const pattern = terms.map((term) => term.replace(/[\\^$.*+?()[\]{}|/]/g, "\\$&")).join("|");
    older.hidden = !(next = r?.nextToken);
    newest.hidden = !token;
    return show((r?.events ?? []).map((e) => ({ ...e, pattern })));
  });
  const onsubmit = (event) => {
    event.preventDefault();
    page.remember({ output: search.value.trim() });
    turn();
  };
  older.hidden = newest.hidden = true;
  return card("Output", h("form.row.fields", { role: "search", onsubmit }, field("Search the output", search, "grow"), h("button", "Search"), newest, older), lines);
}

/** Without a name, it shows all services and alarms. */
export function scalingPage(page, name) {
  const alarmsOf = alarmTable(page), events = eventTable(), lags = lagCharts(page), consumers = chart("Consumers wanted", count, compact, [1]);
  const services = localTable("services", [
    ["Service", (s) => page.link("scaling", s.serviceName), "name"],
    ["Group", (s) => page.link("groups", tagOf(s, "group")), "name"],
    ["Consumers", (s) => badge(`${s.runningCount} of ${s.desiredCount} running`, s.runningCount === s.desiredCount ? "good" : "warn"), "number"],
  ], "There are no services. moldau up --services runs some.");
  const notes = localTable("the service's notes", [[`Time (${zoneName()})`, (e) => quiet(time(e.createdAt * 1000)), "stamp"], ["Note", (e) => e.message, "name"]], "");
  const onchange = (event) => (page.remember({ seconds: event.target.value }), page.refresh());
  const span = select("seconds", { 3600: "Last hour", 86400: "Last day", 604800: "Last week" }, page.query.seconds, { "aria-label": "Period", onchange });
  const top = h(".stack"), graphs = h(".pair"), graphCard = card(["Lag and thresholds", span], graphs), alarmBox = h(".stack"), eventBox = h(".stack");
  const parts = h(".stack", top, graphCard, card("Alarms", alarmBox), card("Events", eventBox));
  const create = button("Create alarm", () => alarmDialog(page, last.state, null, last.subjects[0]), "primary");
  let last;

  async function load() {
    const [state, history] = await Promise.all([ask(page, "state"), ask(page, "events")]);
    const service = state.services.find((s) => s.serviceName === name), group = service && tagOf(service, "group");
    const runs = (a) => a.AlarmActions?.some((arn) => arn.includes(`/service/default/${name}:`));
    const alarms = state.alarms.filter((a) => !name || subjectOf(a).group === group || runs(a));
    const subjects = service ? tagOf(service, "topics").split(" ").filter(Boolean).map((topic) => ({ monitored: state.clusters[0], group, topic })) : [];
    return { state, service, alarms, subjects, decisions: history?.decisions ?? [], charts: await lags(state, alarms, subjects) };
  }
  const keep = (box, nodes) => (nodes.length === box.children.length && nodes.every((node, i) => node.isEqualNode(box.children[i]))) || fill(box, nodes);
  function render({ state, service, alarms, decisions, charts }) {
    if (name && !service) return notice("This service does not exist. It may have been removed from the services file.", "bad");
    const about = (d) => (d.source === "scale" ? !name || d.subject === name : d.source === "alarm" && (!name || alarms.some((a) => a.AlarmName === d.subject)));
    const troubles = service?.events.filter((e) => / exited | floods | cannot | dropped/.test(e.message)) ?? [];
    if (service) consumers.show(consumerPoints(service, decisions, state.now_ms, Number(page.query.seconds ?? 3600)), Infinity);
    if (service) keep(top, [tiles({ Running: service.runningCount, Wanted: service.desiredCount, Group: page.link("groups", tagOf(service, "group")) })]);
    else if (services(state.services) && !top.firstChild) fill(top, card("Services", services(state.services)));
    keep(graphs, [...charts, ...(service ? [consumers] : [])]);
    keep(alarmBox, alarmsOf(state, alarms));
    keep(eventBox, [events(decisions.filter(about)), ...(troubles.length ? [notes(troubles)] : [])]);
    graphCard.hidden = !graphs.firstChild;
    create.disabled = false;
    return parts;
  }
  create.disabled = true;
  return [heading(name ?? "Scaling", page.may("administer") && create), page.live(load, (result) => render((last = result))), name && outputCard(page, name)];
}
