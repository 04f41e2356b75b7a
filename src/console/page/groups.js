// The list of groups, and one group: its lag, members and offsets.
import { firingAlarms } from "./attention.js";
import { chart, stepsThen } from "./chart.js";
import { actionDialog, commandDialog } from "./dialog.js";
import { badge, button, card, field, fill, h, heading, input, notice, quiet, select, tiles, when } from "./dom.js";
import { compact, count, duration, isoTime, plural, sum, time, zoneName } from "./format.js";
import { ask } from "./monitor.js";
import { partitionTable } from "./partitions.js";
import { tagOf } from "./policies.js";
import { behindOf, diagnosis, isUnmeasured, lagOf, statusBadge } from "./status.js";
import { localTable, serverTable, table } from "./table.js";

/** @type {(g: {state: string, findings: {title: string}[] | null}) => string} */
const stateOf = (g) => (g.findings?.[0]?.title !== "Unknown" && g.state.replace(/\w+Rebalance/, "Rebalancing")) || "Unknown";
const keyOf = (p) => `${p.topic}-${p.partition}`;
const hasOffsets = (type) => ["classic", "consumer", "share", "streams"].includes(type);

export function groupList(page, topic) {
  async function load(request) {
    const list = await page.call("groups", { ...request, topic });
    const groups = list.trouble ? [] : list.rows.filter((g) => g.state !== "Empty");
    const counted = groups.length ? await page.call("member-counts", { groups }).catch(() => null) : null;
    return { ...list, rows: list.rows.map((g) => ({ ...g, members: stateOf(g) === "Empty" ? 0 : counted?.members[groups.indexOf(g)] })) };
  }
  return card(
    null,
    serverTable(
      page,
      load,
      "groups",
      [
        ["Name", (g) => page.link("groups", g.name), "name", "name"],
        ["Status", (g) => statusBadge(g.findings), "", "status"],
        ["State", stateOf, "minor"],
        ["Type", (g) => g.type.toLowerCase(), "minor"],
        ["Members", (g) => count(g.members), "number.minor"],
        ["Topics", (g) => count(g.topics), "number.minor"],
        ["Lag", lagOf, "number", "lag"],
        ["Behind", behindOf, "number.minor", "behind"],
      ],
      topic ? "No group has read this topic." : "There are no groups yet.",
    ),
  );
}

/** The CSV that --export prints, among its warnings. */
function planOf({ output }) {
  const rows = [...output.matchAll(/^"?([\w.-]+)"?,(\d+),(\d+)$/gm)].map(([, topic, partition, offset]) => ({
    topic,
    partition: Number(partition),
    offset: Number(offset),
  }));
  return rows.sort((a, b) => a.topic.localeCompare(b.topic) || a.partition - b.partition);
}

/** @type {(plan: {output: string}) => Map<string, number>} */
const offsetsOf = (plan) => new Map(planOf(plan).map((p) => [keyOf(p), p.offset]));

/** Shows what each new offset does, and returns the sentences for all of them. */
function effectsOf(rows, offsets) {
  for (const p of rows) {
    const offset = offsets.get(keyOf(p)),
      from = Math.max(p.now ?? 0, p.start);
    p.by = offset === undefined ? 0 : offset - from;
    p.waiting = offset === undefined ? 0 : Math.max(p.end - offset, 0);
    const same = offset === undefined ? "not set" : p.now === null ? "new" : "unchanged";
    fill(
      p.effect,
      p.by < 0 ? `${count(-p.by)} again` : p.by ? badge(`${count(p.by)} skipped`, "warn") : quiet(same),
      offset !== undefined && offset !== Number(p.box.value) && quiet(` (limited to ${count(offset)})`),
    );
  }
  const total = (sign) => sum(rows, (p) => Math.max(sign * p.by, 0)),
    waiting = sum(rows, (p) => p.waiting),
    unset = rows.filter((p) => !offsets.has(keyOf(p)));
  const left = sum(unset, (p) => p.end - p.start);
  return [
    notice(`The group will read ${plural(total(-1), "record")} again and skip ${count(total(1))}. That leaves ${count(waiting)} to read.`),
    unset.length > 0 &&
      notice(
        `No offset is set in ${plural(unset.length, "partition")} with ${plural(left, "record")}. There, auto.offset.reset decides where reading starts.`,
        "warn",
      ),
  ];
}

function offsetsDialog(page, group, type, topics) {
  const editor = h(".stack");
  const run = (action, body, signal) => page.call("run", { action, group, type, ...body }, signal);
  let planned = {},
    rows = [];

  /** The tool's own "all topics" has only the partitions with a commit. Only those can be shifted. */
  function planFor(goal, wanted, commits, signal) {
    const all = type === "streams" || goal === "shift" ? [] : [...new Set(commits.map((p) => p.topic))];
    return run("plan-offsets", { ...wanted, goal, topics: wanted.topic ? [wanted.topic] : all }, signal);
  }

  async function plan(wanted, commits, signal) {
    const goal = JSON.stringify(wanted);
    const edited = new Map(
      goal === planned.goal ? rows.filter((p) => p.box.value !== p.box.defaultValue).map((p) => [keyOf(p), p.box.value]) : [],
    );
    planned = {};
    fill(editor);
    const [target, oldest, newest] = await Promise.all(
      [wanted.goal, "earliest", "latest"].map((to) => planFor(to, wanted, commits, signal)),
    );
    signal.throwIfAborted();
    const now = new Map(commits.map((p) => [keyOf(p), p.offset])),
      [targets, ends] = [target, newest].map(offsetsOf);
    rows = planOf(oldest).map((p) => {
      const committed = now.get(keyOf(p)) ?? null;
      // A partition without a commit stays so while its box is empty.
      const value = committed === null && wanted.goal === "current" ? "" : targets.get(keyOf(p));
      const box = h("input", { type: "number", min: 0, required: committed !== null, value, "aria-label": `New offset of ${keyOf(p)}` });
      box.value = edited.get(keyOf(p)) ?? box.value;
      return { ...p, now: committed, start: p.offset, end: ends.get(keyOf(p)), effect: h("span"), box };
    });
    fill(
      editor,
      table(
        "new offsets",
        [
          ["Partition", keyOf, "name"],
          ["Now", (p) => count(p.now), "number"],
          ["New", (p) => p.box, "number"],
          ["Result", (p) => p.effect, "words"],
        ],
        rows,
      ),
    );
    planned = { goal, commits: JSON.stringify(commits) };
  }

  async function preview(values, { signal, confirming }) {
    const wanted = { ...values, time: isoTime(values.time) };
    const described = (await page.describe("members", { group, type })).groups[0]?.offsets ?? [];
    const commits = described.map((p) => ({ topic: p.topic, partition: p.partition, offset: p.current_offset ?? p.start_offset }));
    signal.throwIfAborted();
    // Only other partitions need a new plan: the end of a busy topic would never be the one that was shown.
    const isOutdated =
      confirming && String(planOf(await planFor("earliest", wanted, commits, signal)).map(keyOf)) !== String(rows.map(keyOf));
    if (isOutdated || planned.goal !== JSON.stringify(wanted) || planned.commits !== JSON.stringify(commits))
      await plan(wanted, commits, signal);

    const typed = rows.filter((p) => p.box.value).map(({ topic, partition, box }) => ({ topic, partition, offset: Number(box.value) }));
    if (rows.length && !typed.length) return { blocked: true, content: notice("Enter an offset for at least one partition.") };
    const checked = await run("check-offsets", { offsets: typed }, signal),
      offsets = planOf(checked);
    const { command } = await run("set-offsets", { offsets, preview: true }, signal);
    return { command, offsets, content: effectsOf(rows, offsetsOf(checked)), basis: JSON.stringify([commits, offsets, rows.map(keyOf)]) };
  }

  actionDialog(page, {
    title: `Set the offsets of ${group}`,
    fields: [
      h(
        ".row.fields",
        field("Topic", select("topic", { "": "All of the group's", ...Object.fromEntries(topics.map((t) => [t, t])) }, ""), "grow"),
        field(
          "Move to",
          select("goal", {
            current: "Offsets that I enter",
            earliest: "The oldest record",
            latest: "The end",
            time: "A time",
            shift: "A distance",
          }),
        ),
        when("goal=time", field(`Time (${zoneName()})`, input("time", { type: "datetime-local", step: 1, required: true }))),
        when("goal=shift", field("Records", input("shift-by", { type: "number", value: -1, required: true }))),
      ),
      editor,
    ],
    verb: "Set offsets",
    preview,
    act: (values, task, { offsets }) => run("set-offsets", { offsets }, null).then(() => `Set the offsets of ${group}.`),
  });
}

function deleteDialog(page, group, type) {
  commandDialog(page, "delete-group", {
    title: `Delete ${group}`,
    fields: notice("The group's offsets are deleted. This cannot be undone.", "bad"),
    verb: "Delete group",
    danger: true,
    body: () => ({ group, type }),
    done: () => {
      location.hash = page.href("groups");
      return `Deleted ${group}.`;
    },
  });
}

/** The history has a value for each minute. element.add() appends finer ones while the page is open. */
function lagCard(page, group) {
  const records = chart("Records", count, compact, [1]),
    age = chart("Time behind", duration, duration, [1e3, 6e4, 36e5, 864e5]),
    charts = h(".pair", records, age);
  const span = select("span", { 3600: "Last hour", 86400: "Last day", 604800: "Last week" }, "3600", {
    "aria-label": "Period",
    onchange: () => stored.refresh(),
  });
  let past = { step: 60, points: [] },
    recent = [];
  const draw = () => {
    const before = past.points.map((p) => [p.time * 1000, p.peak_lag ?? p.lag, p.behind_seconds && p.behind_seconds * 1000]);
    const points = stepsThen(before, past.step * 1000, recent);
    records.show(points, past.step * 2500);
    age.show(
      points.map(([at, , behind]) => [at, behind]),
      past.step * 2500,
    );
    return charts;
  };
  const stored = page.live(
    () => page.call("history", { group, seconds: span.value }),
    (r) => {
      past = r.data;
      return draw();
    },
    60,
  );
  const element = card(["Lag", span], stored);
  element.add = (g) => {
    recent = [
      ...recent.filter(([at]) => at > g.now_ms - 600000),
      g.partitions.some(isUnmeasured) ? [g.now_ms, null, null] : [g.now_ms, g.lag, g.behind_ms],
    ];
    draw();
  };
  return element;
}

function workOf(member) {
  if (member.tasks)
    return member.tasks.map((t) =>
      h("div", quiet(`${t.role.toLowerCase()} `), t.partitions.map((p) => `${t.subtopology}_${p}`).join(", ")),
    );
  const topics = [...new Set(member.assignment.map((p) => p.topic))];
  const partitions = (topic) =>
    member.assignment
      .filter((p) => p.topic === topic)
      .map((p) => p.partition)
      .sort((a, b) => a - b);
  return topics.length ? topics.map((topic) => h("div", quiet(`${topic} `), partitions(topic).join(", "))) : badge("Idle", "warn");
}

function membersCard(page, group, type) {
  const show = localTable(
    "members",
    [
      ["Client", (m) => m.client_id, "name"],
      ["Host", (m) => m.host?.replace(/^\//, "")],
      ["Member", (m) => [m.member_id, m.instance_id && h("div", quiet(`Static, as ${m.instance_id}`))], "name.minor"],
      [type === "streams" ? "Tasks" : "Partitions", workOf, "name"],
    ],
    "The group has no members.",
  );
  return card(
    "Members",
    page.live(
      () => page.describe("members", { group, type }),
      (r) => show(r.groups[0]?.members ?? []),
    ),
  );
}

/** The page does without them if the lag monitor is away. */
function serviceLinks(page, group) {
  const element = h(".row");
  const link = (s) =>
    tagOf(s, "group") === group && h("a.button", { href: page.href("scaling", s.serviceName) }, `Service ${s.serviceName}`);
  if (page.cluster.services && page.may("see"))
    ask(page, "state").then(
      (state) => fill(element, state.services.map(link)),
      () => null,
    );
  return element;
}

function groupPage(page, group) {
  const lag = lagCard(page, group),
    alarms = firingAlarms(page, group),
    actions = h(".row"),
    details = h(".stack");
  const offsets = partitionTable(page, group),
    measured = h("span.quiet");
  let type, topics, gone;
  const summary = page.live(
    () => page.call("group", { group }),
    (g) => {
      fill(measured, g.measured_ms && `${g.lag_state === "unknown" ? "Last response" : "Measured"} at ${time(g.measured_ms).slice(11)}`);
      actions.hidden = details.hidden = gone = !g.type && (gone || (page.isCurrent(g) && !g.refreshing));
      if (!g.type) return gone && notice("This group does not exist. It may have been deleted.", "bad");
      const list = offsets(g);
      topics = [...new Set(g.partitions.map((p) => p.topic))];
      if (!g.refreshing || g.trouble) lag.add(g);
      if (type !== g.type.toLowerCase() && hasOffsets((type = g.type.toLowerCase()))) {
        fill(details, card(["Partitions", measured], h(".bounded.tall", list)), lag, membersCard(page, group, type));
        fill(
          actions,
          page.may("work", group) && button("Set offsets", () => offsetsDialog(page, group, type, topics)),
          page.may("administer", group) && button("Delete", () => deleteDialog(page, group, type), "danger"),
        );
      }
      return [
        diagnosis(g.findings),
        alarms,
        tiles({ Lag: lagOf(g), Behind: behindOf(g), State: stateOf(g), Type: type }),
        g.uncommitted > 0 &&
          g.lag !== null &&
          notice(
            `The lag and its charts leave out ${plural(g.uncommitted, "partition")} with records, in which the group has no offset yet.`,
            "warn",
          ),
      ];
    },
  );
  return [heading(group, serviceLinks(page, group), actions), summary, details];
}

export const groupsPage = (page, group) => (group ? groupPage(page, group) : [heading("Groups"), firingAlarms(page), groupList(page)]);
