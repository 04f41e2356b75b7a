// The pages about a whole cluster.
import { post } from "./api.js";
import { attentionCard } from "./attention.js";
import { closeButton, commandDialog, openDialog } from "./dialog.js";
import { badge, button, card, facts, fill, h, heading, notice, quiet, tiles, toast } from "./dom.js";
import { bytes, count, duration, plural, rate, sum, time } from "./format.js";
import { downNotice, healthCard, watchBrokers } from "./health.js";
import { balanceDialog, cordonState, drainDialog, electDialog, progressCard } from "./moving.js";
import { brokerSettings } from "./settings.js";
import { behindOf, lagOf, statusBadge } from "./status.js";
import { localTable, table } from "./table.js";
import { trafficCard } from "./traffic.js";

const MIRRORED_TOPICS_MAX = 50;

export function overviewPage(page) {
  const top = (title, section, sort, columns, empty) => {
    const show = localTable(title, [["Name", (row) => page.link(section, row.name), "name"], ...columns], empty);
    return card(
      [title, h("a", { href: page.href(section) }, `All ${section}`)],
      page.live(
        () => page.call(section, { sort, descending: true, limit: 6, sizes: section === "topics" }),
        (r) => r.age_ms !== null && show(r.rows),
      ),
    );
  };
  const brokers = h("span"),
    health = page.may("see") && healthCard(page);
  const outage = watchBrokers(page, (r) => {
    fill(brokers, r.brokers_up < r.broker_count && `${r.brokers_up} of `, count(r.broker_count));
    if (health) health.outage(r.brokers_up < r.broker_count);
    return downNotice(page, r);
  });
  const figures = h(".stack");
  const summary = (s) =>
    s.age_ms !== null &&
    fill(
      figures,
      tiles({
        Brokers: brokers,
        Topics: count(s.topics),
        Partitions: count(s.partitions),
        Groups: count(s.groups),
        "Records/s": rate(s.rate),
      }),
    );
  return [
    heading("Overview", badge(page.cluster.name)),
    h(".optional", outage),
    page.live(() => page.call("summary"), summary),
    attentionCard(page),
    health,
    h(
      ".pair",
      top(
        "Largest topics",
        "topics",
        "bytes",
        [
          ["Size", (t) => bytes(t.bytes), "number"],
          ["Records", (t) => count(t.records), "number"],
          ["Records/s", (t) => rate(t.rate), "number.minor"],
        ],
        "There are no topics yet.",
      ),
      top(
        "Most lag",
        "groups",
        "lag",
        [
          ["Status", (g) => statusBadge(g.findings)],
          ["Lag", lagOf, "number"],
          ["Behind", behindOf, "number.minor"],
        ],
        "No group has read anything yet.",
      ),
    ),
  ];
}

/** A card with one list of an action's output. */
function listCard(page, title, action, list, columns, empty, seconds = 15) {
  const show = localTable(title, columns, empty);
  return card(
    title,
    page.live(
      () => page.describe(action),
      (r) => show(r[list], Date.now()),
      seconds,
    ),
  );
}

/** The distance from the brokers' mean, unless no whole partition could be moved to reduce it. */
function skew(n, mean) {
  const percent = Math.round((100 * (n - mean)) / mean);
  return (
    Math.abs(n - mean) >= 1 &&
    percent !== 0 &&
    h(
      "span",
      { title: "Compared with the mean" },
      badge(`${percent > 0 ? "+" : "−"}${Math.abs(percent)}%`, Math.abs(percent) > 10 ? "warn" : ""),
    )
  );
}

function withMeans(brokers) {
  const mean = { leaders: sum(brokers, (b) => b.leaders) / brokers.length, replicas: sum(brokers, (b) => b.replicas) / brokers.length };
  return brokers.map((b) => ({ ...b, mean })).sort((a, b) => a.id - b.id);
}

/** element.outage(ids) marks the brokers that are down. It does not wait for a description, which only a working quorum gives. */
function quorumCard(page) {
  let nodes = [],
    down = [];
  const role = (n) => {
    if (n.isDown) return badge("Down", "bad");
    return n.isLost ? badge("Unknown") : badge(n.status, n.status === "Leader" ? "good" : "");
  };
  const show = localTable(
    "Controller quorum",
    [
      ["Node", (n) => n.id],
      ["Role", role],
      ["Log end", (n) => count(n.log_end_offset), "number"],
      ["Lag", (n) => count(n.lag), "number"],
      ["Last caught up", (n) => time(n.last_caught_up_time_ms), "number.minor"],
    ],
    "There is no quorum.",
  );
  const warning = h(".stack");
  function draw() {
    const voters = nodes.filter((n) => n.status !== "Observer"),
      up = voters.filter((n) => !down.includes(n.id)).length;
    const isLost = up < voters.length && 2 * up <= voters.length;
    fill(
      warning,
      isLost && notice(`The quorum is lost: it needs a majority of its ${plural(voters.length, "voter")}, and has ${up}.`, "bad"),
    );
    return show(nodes.map((n) => ({ ...n, isDown: down.includes(n.id), isLost })));
  }
  const described = page.live(
    () => page.describe("quorum"),
    (r) => ((nodes = r.nodes), draw()),
    15,
  );
  const element = card("Controller quorum", warning, described);
  element.outage = (ids) => ((down = ids), draw());
  return element;
}

export function brokersPage(page, broker) {
  if (broker) {
    const drain = page.may("administer") && button("Drain", () => drainDialog(page, broker), "danger");
    return [heading(`Broker ${broker}`, drain), cordonState(page, broker), trafficCard(page, { broker }), brokerSettings(page, broker)];
  }
  const brokers = localTable(
    "brokers",
    [
      [
        "Broker",
        (b) => [page.link("brokers", b.id), " ", !b.up && badge("Down", "bad"), " ", b.cordoned && badge("Cordoned", "warn")],
        "words",
      ],
      ["Address", (b) => (b.host ? [b.host, h("span.whole", `:${b.port}`)] : quiet("unknown")), "name"],
      ["Rack", (b) => b.rack ?? quiet("none"), "minor"],
      ["Leaders", (b) => [count(b.leaders), " ", skew(b.leaders, b.mean.leaders)], "number"],
      ["Replicas", (b) => [count(b.replicas), " ", skew(b.replicas, b.mean.replicas)], "number.minor"],
      [
        "_Settings",
        (b) => h("a", { href: page.href("brokers", b.id), "aria-label": `Settings of broker ${b.id}` }, "Settings"),
        "number.minor",
      ],
    ],
    "No broker is known.",
  );
  const quorum = quorumCard(page);
  let cordoned = [];
  const cordons = page.live(
    () => page.describe("changed-settings").catch(() => null),
    (r) => {
      if (r) cordoned = r.entities.filter((e) => e.configs.some((s) => s.name === "cordoned.log.dirs" && s.value)).map((e) => e.name);
    },
    30,
  );
  const identity = page.live(
    () => page.call("summary"),
    (s) => facts({ "Cluster ID": s.id ?? "unknown" }),
  );
  const render = (r) => {
    const rows = withMeans(r.brokers ?? []).map((b) => ({ ...b, cordoned: cordoned.includes(String(b.id)) }));
    quorum.outage(rows.filter((b) => !b.up).map((b) => b.id));
    return [downNotice(page, r), brokers(rows)];
  };
  return [
    heading(
      "Brokers",
      page.may("administer") && [button("Balance", () => balanceDialog(page)), button("Elect preferred leaders", () => electDialog(page))],
    ),
    progressCard(page),
    card(null, identity, watchBrokers(page, render)),
    h(".optional", cordons),
    quorum,
    listCard(
      page,
      "Log directories",
      "log-dirs",
      "log_dirs",
      [
        ["Broker", (d) => d.broker],
        ["Path", (d) => [h("code", d.path), " ", d.error && badge("Offline", "bad")], "name"],
        ["Replicas", (d) => count(d.partitions.length), "number.minor"],
        ["Size", (d) => bytes(d.error ? null : sum(d.partitions, (p) => p.bytes)), "number"],
        ["Free", (d) => bytes(d.usable_bytes), "number"],
        ["Disk", (d) => bytes(d.total_bytes), "number.minor"],
      ],
      "There are no log directories.",
      60,
    ),
    listCard(
      page,
      "Moving partitions",
      "moves",
      "reassignments",
      [
        ["Topic", (m) => page.link("topics", m.topic), "name"],
        ["Partition", (m) => m.partition],
        ["To", (m) => m.adding_replicas.join(", ")],
        ["From", (m) => m.removing_replicas.join(", ")],
      ],
      "No partition is moving.",
    ),
  ];
}

export function mirrorsPage(page) {
  const topicsOf = ({ name, topics }) =>
    topics.length > 0 &&
    table(
      `topics of ${name}`,
      [
        ["Topic", (t) => page.link("topics", t.name), "name"],
        ["Partitions", (t) => count(t.partitions.length), "number.minor"],
        ["Lag", (t) => count(t.lag), "number"],
        ["Behind", (t) => duration(t.lag_ms), "number"],
      ],
      topics.sort((a, b) => (b.lag ?? 1e18) - (a.lag ?? 1e18) || a.name.localeCompare(b.name)).slice(0, MIRRORED_TOPICS_MAX),
    );
  const mirror = (m) =>
    card(
      [m.name, badge(m.state, { active: m.problems.length ? "bad" : "good", paused: "warn" }[m.state])],
      facts({ Source: m.source, Lag: count(m.lag), Behind: duration(m.lag_ms) }),
      m.problems.map((text) => notice(text, "bad")),
      m.notes.map((text) => notice(text)),
      topicsOf(m),
      m.topics.length > MIRRORED_TOPICS_MAX &&
        quiet(`moldau mirror --describe lists ${count(m.topics.length - MIRRORED_TOPICS_MAX)} more, with less lag.`),
    );
  return [
    heading("Mirrors"),
    page.live(
      () => page.describe("mirrors"),
      (r) =>
        r.mirrors.length
          ? r.mirrors.map(mirror)
          : card(
              null,
              h("p.empty", "There are no mirrors. ", h("code", "moldau mirror --create"), " copies another cluster into this one."),
            ),
      5,
    ),
  ];
}

function hangingCard(page) {
  const abort = (p) =>
    commandDialog(page, "abort-transaction", {
      title: `Abort the transaction in ${p.topic}-${p.partition}`,
      fields: h("p", "Consumers that read committed records will skip its records and continue."),
      verb: "Abort",
      danger: true,
      body: () => ({ topic: p.topic, partition: p.partition, "start-offset": p.transaction_start_offset }),
      done: () => (find(), "The transaction was aborted."),
    });
  const show = localTable(
    "hanging transactions",
    [
      ["Topic", (p) => page.link("topics", p.topic), "name"],
      ["Partition", (p) => p.partition],
      ["Last write", (p) => time(p.last_time_ms)],
      ["_Actions", (p) => page.may("administer", p.topic) && button("Abort", () => abort(p), "plain"), "number"],
    ],
    "No transaction hangs.",
  );
  const result = h(".stack", { role: "status" }, quiet("A hanging transaction is open in a partition, but unknown to its coordinator."));
  const ask = ({ id, listed }) =>
    listed
      ? page.describe("hanging", { "broker-id": id }).catch((error) => ({ id, problem: error.message }))
      : { id, problem: "It is down." };
  async function find() {
    fill(result, quiet("Looking…"));
    try {
      const { brokers } = await page.call("summary", { fresh: true });
      const answers = await Promise.all(brokers.sort((a, b) => a.id - b.id).map(ask)),
        missed = answers.filter((r) => r.problem);
      const found = new Map(answers.flatMap((r) => r.producers ?? []).map((p) => [`${p.topic} ${p.partition} ${p.producer_id}`, p]));
      fill(
        result,
        missed.map((r) => notice(`Broker ${r.id} could not be asked, so a transaction may hang there. ${r.problem}`, "warn")),
        found.size || (answers.length && !missed.length)
          ? show([...found.values()])
          : quiet(missed.length < answers.length ? "None hangs on the other brokers." : "No broker was asked."),
      );
    } catch (error) {
      fill(result, notice(error.message, "bad"));
    }
  }
  return card(["Hanging transactions", button("Find", find)], result);
}

export function transactionsPage(page) {
  const open = (id) =>
    page.describe("transaction", { id }).then(
      (t) =>
        openDialog(
          id,
          facts({
            State: t.state,
            Began: time(t.start_time_ms),
            Timeout: duration(t.timeout_ms),
            Producer: t.producer_id,
            Epoch: t.producer_epoch,
          }),
          t.partitions.length > 0 &&
            table(
              "partitions",
              [
                ["Topic", (p) => page.link("topics", p.topic), "name"],
                ["Partition", (p) => p.partition],
              ],
              t.partitions,
            ),
          h(".row.buttons", closeButton("Close")),
        ),
      (error) => toast(error.message),
    );
  const end = (id) =>
    commandDialog(page, "end-transaction", {
      title: `End the transaction of ${id}`,
      fields: h("p", "The transaction is aborted, and its producer is fenced and has to start again."),
      verb: "End transaction",
      danger: true,
      body: () => ({ id }),
      done: () => "The transaction was ended.",
    });
  return [
    heading("Transactions"),
    listCard(
      page,
      "Producers",
      "transactions",
      "transactions",
      [
        ["Transactional ID", (t) => button(t.transactional_id, () => open(t.transactional_id), "plain"), "name"],
        ["State", (t) => badge(t.state, t.state === "Ongoing" ? "warn" : "")],
        ["Producer", (t) => t.producer_id, "number.minor"],
        ["Coordinator", (t) => t.coordinator, "number.minor"],
        page.may("administer") && [
          "_Actions",
          (t) => t.state === "Ongoing" && button("End", () => end(t.transactional_id), "plain", `End ${t.transactional_id}`),
          "number",
        ],
      ],
      "No producer uses transactions.",
      5,
    ),
    hangingCard(page),
  ];
}

export function auditPage(page) {
  const show = localTable(
    "the audit log",
    [
      ["Time", (e) => time(e.time_ms), "stamp"],
      ["Cluster", (e) => e.cluster, "minor"],
      ["Action", (e) => [e.action, h(".narrow.quiet", e.user)], "name"],
      ["User", (e) => e.user, "name.minor"],
      ["Outcome", (e) => badge(e.outcome, { done: "good", refused: "warn", failed: "bad" }[e.outcome])],
      ["Detail", (e) => h("code", e.detail.replace(/ --bootstrap-server \S+/, "")), "name.minor"],
    ],
    "Nothing has been recorded yet.",
  );
  return [
    heading("Audit log"),
    card(
      null,
      page.live(
        () => post("audit", {}, page.signal),
        (r) => show(r.entries.reverse()),
      ),
    ),
  ];
}
