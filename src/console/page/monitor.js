// What the pages about scaling read from the lag monitor: lag over time, and events.
import { isLevel, limitOf, METRICS, shortNames, subjectOf } from "./alarms.js";
import { chart, stepsThen } from "./chart.js";
import { fill, h, quiet, select } from "./dom.js";
import { compact, count, sum, time, zoneName } from "./format.js";
import { isUnmeasured } from "./status.js";
import { localTable } from "./table.js";

const CHARTS_MAX = 8;

export const ask = async (page, action, body = {}) => (await page.call("scaling", { action, seconds: page.query.seconds, ...body })).data;

export function periodSelect(page) {
  const onchange = (event) => (page.remember({ seconds: event.target.value }), page.refresh());
  return select("seconds", { 3600: "Last hour", 86400: "Last day", 604800: "Last week" }, page.query.seconds, {
    "aria-label": "Period",
    onchange,
  });
}

/** A group's present lag in these topics, or in all. It is unknown if the monitor may mean another cluster. */
export async function waitingFor(page, state, group, topics) {
  const g = state.clusters.length === 1 ? await page.call("group", { group }) : { lag_reason: "the lag monitor watches several clusters" };
  const all = (g.partitions ?? []).filter((p) => !topics.length || topics.includes(p.topic));
  const known = all.filter((p) => p.lag !== null && g.lag !== null),
    late = known.filter((p) => p.lag);
  const ifKnown = (value) => (known.length ? value : null);
  const behind = late.some((p) => p.behind_ms === null) ? null : ifKnown(Math.max(0, ...late.map((p) => p.behind_ms)));
  const uncommitted = all.filter((p) => p.offset === null && p.end !== null && p.end !== p.start).length;
  const unmeasured = all.some(isUnmeasured);
  const partial = uncommitted > 0 || unmeasured;
  return {
    unmeasured,
    now_ms: g.now_ms,
    findings: g.findings,
    has_offsets: all.some((p) => p.offset !== null) || Boolean(g.trouble) || g.type === undefined,
    absent: g.type === null && g.age_ms !== null && !g.trouble,
    lag_state: ifKnown(partial ? "partial" : "measured") ?? "unknown",
    lag_reason: g.lag_reason ?? g.trouble ?? "the group has no offset in these topics",
    lag: ifKnown(sum(known, (p) => p.lag)),
    max_lag: ifKnown(Math.max(0, ...late.map((p) => p.lag))),
    behind_ms: partial ? behind || null : behind,
    behind_seconds: behind && Math.round(behind / 1000),
    uncommitted,
  };
}

/** Returns a function that loads a metric, added up over the topics. The console adds finer values to the monitor's while the page is open. */
export function lagSeries(page, { monitored, group }, topics, metric) {
  const key = { SumOffsetLag: "lag", MaxOffsetLag: "max_lag" }[metric] ?? "behind_seconds";
  let recent = [];
  return async (state) => {
    const [now, ...pasts] = await Promise.all([
      waitingFor(page, state, group, topics),
      ...(topics.length ? topics : [""]).map((topic) => ask(page, "lag", { monitored, group, topic })),
    ]);
    if (now.now_ms) recent = [...recent.filter(([at]) => at > now.now_ms - 600000), [now.now_ms, now.unmeasured ? null : now[key]]];
    const stored = new Map();
    for (const p of pasts.flatMap((past) => past?.points ?? []))
      if (p[key] !== null) stored.set(p.time * 1000, (stored.get(p.time * 1000) ?? 0) + ((key === "lag" && p.peak_lag) || p[key]));
    const period = Math.max(60, ...pasts.map((past) => past?.step ?? 0)) * 1000;
    return {
      points: stepsThen(
        [...stored].sort(([a], [b]) => a - b),
        period,
        recent,
      ),
      gap: period * 2.5,
      incomplete: now.lag_state !== "measured" && `The lag is ${now.lag === null ? "unknown" : "incomplete"}: ${now.lag_reason}.`,
    };
  };
}

/** Returns a function that loads a chart for each metric that these alarms watch. */
export function lagCharts(page) {
  const charts = new Map();
  const keyOf = (alarm) => JSON.stringify([subjectOf(alarm), alarm.MetricName]);
  async function load(state, alarms) {
    const [first] = alarms,
      subject = subjectOf(first);
    if (!charts.has(keyOf(first))) {
      const element = chart(`${METRICS[first.MetricName]}: ${subject.group} in ${subject.topic}`, count, compact, [1]);
      const warning = element.appendChild(h("p.notice.warn"));
      charts.set(keyOf(first), {
        element,
        warning,
        series: lagSeries(page, { monitored: subject.monitored, group: subject.group }, [subject.topic], first.MetricName),
      });
    }
    const { element, warning, series } = charts.get(keyOf(first)),
      { points, gap, incomplete } = await series(state).catch((error) => ({ points: [], gap: 0, incomplete: error.message }));
    element.show(points, gap, alarms.filter(isLevel).map(limitOf));
    fill(warning, incomplete).hidden = !incomplete;
    return element;
  }
  return (state, alarms) =>
    Promise.all(
      [...new Set(alarms.map(keyOf))].slice(0, CHARTS_MAX).map((key) =>
        load(
          state,
          alarms.filter((a) => keyOf(a) === key),
        ),
      ),
    );
}

export const eventTable = () =>
  localTable(
    "events",
    [
      [`Time (${zoneName()})`, (d) => quiet(time(d.time * 1000).slice(5)), "stamp"],
      ["What and why", (d) => shortNames(d.source === "alarm" ? `${d.subject}: ${d.text}` : d.text), "name"],
    ],
    "Nothing has happened in this period.",
  );
