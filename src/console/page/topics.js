// The list of topics, and one topic.
import { sleep } from "./api.js";
import { actionDialog, commandDialog } from "./dialog.js";
import { badge, button, card, checkbox, facts, field, fill, h, heading, input, notice, select, textarea, when } from "./dom.js";
import { bytes, count, exactDuration, plural, rate } from "./format.js";
import { groupList } from "./groups.js";
import { confirmation, deletionPlan, idleRetention, isCounted, logsOf, tally } from "./losses.js";
import { replicasDialog } from "./moving.js";
import { recordBrowser } from "./records.js";
import { topicSchemas } from "./schemas.js";
import { topicSettings } from "./settings.js";
import { localTable, serverTable } from "./table.js";
import { trafficCard } from "./traffic.js";
import { isBarred, mayWrite, produceDialog, uploadDialog } from "./transfer.js";

const topicSize = (t) => (t.remote_bytes === null ? bytes(t.bytes) : `${bytes(t.bytes)} local, ${bytes(t.remote_bytes)} remote`);

function health(t) {
  if (t.offline) return badge(`${count(t.offline)} offline`, "bad");
  return t.under_replicated ? badge(`${count(t.under_replicated)} out of sync`, "warn") : badge("Healthy", "good");
}

function createDialog(page) {
  const number = (name) => input(name, { type: "number", min: 1, placeholder: "default" });
  commandDialog(page, "create-topic", {
    title: "Create a topic",
    fields: [
      h(
        ".row.fields",
        field("Name", input("topic", { required: true }), "grow"),
        field("Partitions", number("partitions")),
        field("Replicas", number("replication-factor")),
        field("Retention", input("retention", { placeholder: "default, or 7d", size: 12 })),
      ),
      field("Settings, one per line", textarea("settings", "", { placeholder: "cleanup.policy=compact" })),
    ],
    verb: "Create",
    check: ({ retention, settings }) => {
      if (!/^([\d.]+ *(ms|s|min|h|d)|-1|)$/i.test(retention.trim()))
        throw new Error("Write the retention with a unit, as in 30min, 12h or 7d, or -1 for no limit.");
      if (retention.trim() && /^\s*retention\.ms\b/m.test(settings))
        throw new Error("The settings also have a retention.ms. Keep one of the two.");
      const policy = settings.match(/^\s*cleanup\.policy[ \t]*[=: ](.*)$/m)?.[1].trim(),
        isLimited = /^\d/.test(retention.trim()) || /^\s*retention\.(ms|bytes)\W+(?<!-)\d/m.test(settings);
      return isLimited && policy !== undefined && !policy.includes("delete") && idleRetention(policy);
    },
    body: ({ retention, ...v }) => ({ ...v, settings: v.settings + (retention.trim() && `\nretention.ms=${retention.trim()}`) }),
    done: async ({ topic }) => {
      // The brokers learn of it a moment after the controller.
      const readable = () =>
        page.call("records", { topics: [topic] }).then(
          (r) => !r.unreadable,
          () => false,
        );
      for (let tries = 0; tries < 20 && !(await readable()); tries++) await sleep(100);
      location.hash = page.href("topics", topic);
      return `Created ${topic}.`;
    },
  });
}

function deleteDialog(page, topic) {
  commandDialog(page, "delete-topic", {
    title: `Delete ${topic}`,
    fields: [
      notice("When you confirm, the topic is deleted with its records and all that arrive until then. This cannot be undone.", "bad"),
      confirmation(topic),
    ],
    verb: "Delete topic",
    danger: true,
    body: () => ({ topic }),
    plan: () => deletionPlan(page, topic),
    done: () => {
      location.hash = page.href("topics");
      return `Deleted ${topic}.`;
    },
  });
}

/** It deletes only the records that it has counted. */
function emptyDialog(page, topic) {
  actionDialog(page, {
    title: `Delete all records of ${topic}`,
    fields: [notice("The topic and its settings stay. This cannot be undone.", "bad"), confirmation(topic)],
    verb: "Delete records",
    danger: true,
    preview: async (_, { signal }) => {
      const [described, plan] = await Promise.all([page.describe("topic-settings", { topic }), deletionPlan(page, topic)]);
      const policy = described.entities[0]?.configs.find((s) => s.name === "cleanup.policy")?.value;
      if (policy && !policy.includes("delete"))
        throw new Error(`The topic has cleanup.policy=${policy}. Add "delete" to that setting first.`);
      if (!plan.logs?.every(isCounted))
        return {
          blocked: true,
          basis: null,
          content: [plan.content, notice("Records can be deleted only while every partition has a leader.", "bad")],
        };
      const request = { action: "delete-records", topic, partitions: plan.logs.map(({ partition, end }) => ({ partition, offset: end })) };
      return { ...plan, request, command: (await page.call("run", { ...request, preview: true }, signal)).command };
    },
    act: async (values, task, { request }) => {
      await page.call("run", request, null);
      const newer = await logsOf(page, topic).then(
        (logs) => tally(logs).records,
        () => 0,
      );
      return `Deleted the records of ${topic}${newer ? `, except for ${count(newer)} that arrived after the preview` : ""}.`;
    },
  });
}

function deleteSeveralDialog(page, topics, deleted) {
  const run = (topic, preview, signal) => page.call("run", { action: "delete-topic", topic, preview }, signal);
  const left = [...topics],
    words = `delete ${plural(topics.length, "topic")}`;
  actionDialog(page, {
    title: `Delete ${plural(topics.length, "topic")}`,
    verb: "Delete topics",
    danger: true,
    fields: [
      notice(
        `When you confirm, these topics are deleted with their records and all that arrive until then: ${topics.join(", ")}. This cannot be undone.`,
        "bad",
      ),
      field(`Type "${words}" to confirm`, input("confirm", { required: true, pattern: words })),
    ],
    preview: async (_, { signal }) => {
      const plans = await Promise.all(
        left.map(async (topic) => ({ ...(await run(topic, true, signal)), ...(await deletionPlan(page, topic)) })),
      );
      return {
        command: plans.map((p) => p.command).join("\n"),
        content: plans.map((p) => p.content),
        basis: String(plans.map((p) => p.basis)),
      };
    },
    act: async (_, { signal, say }) => {
      while (left.length && !signal.aborted) {
        say(`Deleting ${left[0]}…`);
        await run(left[0], false, null).catch((error) =>
          Promise.reject(new Error(`${left[0]}: ${error.message} Not deleted: ${left.join(", ")}.`)),
        );
        deleted(left.shift());
      }
      return `Deleted ${count(topics.length - left.length)} of ${plural(topics.length, "topic")}.`;
    },
  });
}

/** Returns a column of checkboxes, and the actions on the chosen topics. */
function selection(page) {
  const chosen = new Set(),
    bar = h(".row");
  function choose(topic, checked) {
    if (checked) chosen.add(topic);
    else chosen.delete(topic);
    const topics = [...chosen].sort();
    fill(
      bar,
      topics.length > 0 && [
        h("a.button", { href: `${page.href("search")}?topics=${topics}` }, `Search ${plural(topics.length, "topic")}`),
        topics.every((t) => page.may("administer", t) && !isBarred(t)) &&
          button("Delete selected", () => deleteSeveralDialog(page, topics, (t) => choose(t, false)), "danger"),
      ],
    );
  }
  const box = ({ name }) =>
    h("input", {
      type: "checkbox",
      checked: chosen.has(name),
      "aria-label": `Select ${name}`,
      onchange: (event) => choose(name, event.target.checked),
    });
  return { column: ["_Selected", box, "choice"], bar };
}

/** Retention applies only if the policy includes deletion. */
function retentionFacts(described) {
  const value = (name) => described?.entities[0]?.configs.find((s) => s.name === name)?.value,
    policy = value("cleanup.policy");
  if (policy === undefined) return {};
  const limit = (name, format) => value(name) >= 0 && value(name) < 2 ** 62 && format(Number(value(name)));
  const limits = [limit("retention.ms", exactDuration), limit("retention.bytes", (n) => `${bytes(n)} per partition`)].filter(Boolean);
  return { Cleanup: policy || "none", Retention: (policy.includes("delete") && limits.join(" or ")) || "no limit" };
}

function partitionDialogs(page, topic) {
  return {
    add: (now) =>
      commandDialog(page, "add-partitions", {
        title: `Add partitions to ${topic}`,
        fields: [
          h("p", "New records with a known key may then go to another partition. Partitions cannot be removed."),
          field("New total", input("partitions", { type: "number", required: true, min: now.length + 1, value: now.length + 1 })),
        ],
        verb: "Add",
        body: (values) => ({ topic, ...values }),
        done: (values) => `${topic} now has ${values.partitions} partitions.`,
      }),
    elect: ({ partition }) =>
      commandDialog(page, "elect", {
        title: `Elect the leader of ${topic}-${partition}`,
        fields: [
          field(
            "Election",
            select("type", {
              preferred: "Preferred: the first replica, if it is in sync",
              unclean: "Unclean: any replica, if there is no leader",
            }),
          ),
          when("type=unclean", notice("An unclean election can lose acknowledged records.", "bad")),
        ],
        verb: "Elect",
        body: ({ type }) => ({ topic, type, partitions: [{ partition }] }),
        done: (_, output) => output || "The election is over.",
      }),
    move: ({ partition, replicas }) =>
      commandDialog(page, "move", {
        title: `Move ${topic}-${partition}`,
        fields: field(
          "Brokers, with the preferred leader first",
          input("replicas", { required: true, pattern: " *\\d+([ ,]+\\d+)* *", value: replicas.join(", ") }),
        ),
        verb: "Move",
        body: (values) => ({ topic, partitions: [{ partition, replicas: values.replicas.match(/\d+/g).map(Number) }] }),
        done: () => "The move has started.",
      }),
  };
}

function replicaBadges(p) {
  return h(
    ".row",
    p.replicas.map((id) => {
      if (p.adding_replicas?.includes(id)) return badge(`${id} joining`, "warn");
      if (p.removing_replicas?.includes(id)) return badge(`${id} leaving`);
      return p.isr.includes(id) ? badge(id, "good") : badge(`${id} out of sync`, "bad");
    }),
  );
}

function partitionsTab(page, topic) {
  const open = partitionDialogs(page, topic),
    administers = page.may("administer", topic);
  const show = localTable(
    "partitions",
    [
      ["Partition", (p) => p.partition],
      ["Leader", (p) => (p.leader === null || p.leader < 0 ? badge("None", "bad") : p.leader)],
      ["Replicas", replicaBadges],
      ["Size", (p) => bytes(p.bytes), "number.minor"],
      ["First offset", (p) => count(p.start), "number.minor"],
      ["End offset", (p) => count(p.end), "number.minor"],
      administers && [
        "_Actions",
        (p) => [
          button("Elect", () => open.elect(p), "plain", `Elect the leader of partition ${p.partition}`),
          "\u2003",
          button("Move", () => open.move(p), "plain", `Move partition ${p.partition}`),
        ],
        "number",
      ],
    ],
    "There are no partitions.",
  );
  let now = [];
  const head = h("h2.grow"),
    bar = h(
      ".row",
      head,
      administers && [
        !isBarred(topic) && button("Add partitions", () => open.add(now)),
        page.may("administer") && button("Change replicas", () => replicasDialog(page, topic, now[0]?.replicas.length)),
        !isBarred(topic) && button("Delete all records", () => emptyDialog(page, topic), "danger"),
      ],
    );
  const load = async () => {
    const [described, listed, disks] = await Promise.all([
      page.describe("partitions", { topic }),
      page.call("topics", { topic }),
      page.describe("partition-sizes", { topic }).catch(() => null),
    ]);
    const sizes = new Map(
      disks?.log_dirs.flatMap((d) => d.partitions.filter((p) => !p.future).map((p) => [`${d.broker} ${p.partition}`, p.bytes])),
    );
    return {
      ...listed,
      partitions: (described.topics[0]?.partitions ?? []).map((p) => ({ ...p, bytes: sizes.get(`${p.leader} ${p.partition}`) })),
    };
  };
  return card(
    null,
    page.live(load, ({ partitions, offsets }) => {
      now = partitions.map((p) => ({ ...p, ...offsets[p.partition] })).sort((a, b) => a.partition - b.partition);
      head.textContent = plural(now.length, "partition");
      return [bar, show(now)];
    }),
  );
}

/** @type {[string, string, Function][]} */
const TABS = [
  ["records", "Records", recordBrowser],
  ["partitions", "Partitions", partitionsTab],
  ["groups", "Groups", groupList],
  ["traffic", "Traffic", (page, topic) => trafficCard(page, { topic })],
  ["schemas", "Schemas", topicSchemas],
  ["settings", "Settings", topicSettings],
];

function topicPage(page, topic, tab) {
  const tabs = TABS.filter(([name]) => name !== "schemas" || page.cluster.registry),
    current = tabs.find(([name]) => name === tab) ?? tabs[0];
  const retention = h(".row");
  const describe = () =>
    page.describe("topic-settings", { topic }).then(
      (r) => fill(retention, facts(retentionFacts(r))),
      () => fill(retention),
    );
  page.onRefresh(describe);
  describe();
  const actions = h(
    ".row",
    mayWrite(page, topic) && [
      button("Produce", () => produceDialog(page, topic), "primary"),
      button("Upload", () => uploadDialog(page, topic)),
    ],
    page.may("administer", topic) && !isBarred(topic) && button("Delete", () => deleteDialog(page, topic), "danger"),
  );
  const content = h(".stack", current[2](page, topic));
  async function load() {
    const list = await page.call("topics", { topic, sizes: true });
    return { ...list, measuring: list.measuring || (!list.topic && !page.isCurrent(list)), gone: !list.topic && page.isCurrent(list) };
  }
  const summary = ({ topic: t, gone }) => {
    actions.hidden = retention.hidden = gone;
    content.hidden = gone && current[0] !== "records"; // Those that were read may be the last copies.
    return t
      ? h(
          ".row.fields",
          health(t),
          facts({
            Records: count(t.records),
            Size: topicSize(t),
            "Records/s": rate(t.rate),
            Partitions: count(t.partitions),
            Replicas: t.replicas,
          }),
        )
      : gone && notice("This topic does not exist. It may have been deleted.", "bad");
  };
  return [
    h(
      ".stack.tight",
      heading(topic, actions),
      h(".row.spaced", page.live(load, summary), retention),
      h(
        "nav.tabs",
        { "aria-label": "Topic" },
        tabs.map(([name, label]) =>
          h("a", { href: page.href("topics", topic, name), "aria-current": name === current[0] && "page" }, label),
        ),
      ),
    ),
    content,
  ];
}

export function topicsPage(page, topic, tab) {
  if (topic) return topicPage(page, topic, tab);
  const { column, bar } = selection(page),
    load = (request) => page.call("topics", { ...request, sizes: true, internal: Boolean(page.query.internal) });
  const onchange = (event) => {
    page.remember({ internal: event.target.checked });
    page.refresh();
  };
  return [
    heading("Topics", bar, page.may("administer", null) && button("Create topic", () => createDialog(page), "primary")),
    card(
      null,
      serverTable(
        page,
        load,
        "topics",
        [
          column,
          ["Name", (t) => page.link("topics", t.name), "name", "name"],
          ["Records", (t) => count(t.records), "number.minor", "records"],
          ["Size", topicSize, "number", "bytes"],
          ["Records/s", (t) => rate(t.rate), "number.minor", "rate"],
          ["Partitions", (t) => count(t.partitions), "number.minor", "partitions"],
          ["Replicas", (t) => t.replicas, "number.minor", "replicas"],
          ["Health", health, "number", "health"],
        ],
        "There are no topics yet.",
        checkbox("Internal topics", "internal", { checked: Boolean(page.query.internal), onchange }),
      ),
    ),
  ];
}
