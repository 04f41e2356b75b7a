// Balancing, draining and changing the number of replicas: the plan first, then the progress.
import { actionDialog, commandDialog } from "./dialog.js";
import { badge, button, card, checkbox, field, h, input, notice, quiet } from "./dom.js";
import { count, decimalBytes, plural, sentence } from "./format.js";
import { table } from "./table.js";

const MOVES_SHOWN = 100;
const throttleField = () => field("Throttle, a second", input("throttle", { placeholder: "none, or 50MB" }));

function started(page) {
  location.hash = page.href("brokers");
  return "The moves have started.";
}

function planOf({ brokers, moves, bytes: total, elections, warnings }) {
  const change = (what, format) => (b) =>
    b.before[what] === b.after[what] ? quiet(format(b.after[what])) : `${format(b.before[what])} → ${format(b.after[what])}`;
  const summary =
    moves.length || elections
      ? `${plural(moves.length, "partition")} will move, copying ${decimalBytes(total)}.${elections ? ` ${plural(elections, "leader")} will change back.` : ""}`
      : "Nothing needs to move.";
  return [
    notice(summary),
    warnings.map((text) => notice(sentence(text), "warn")),
    table(
      "brokers before and after",
      [
        ["Broker", (b) => [b.id, " ", b.state !== "up" && badge(b.state, "warn")]],
        ["Replicas", change("replicas", count), "number"],
        ["Leaders", change("leaders", count), "number"],
        ["Size", change("bytes", decimalBytes), "number.minor"],
      ],
      brokers,
    ),
    moves.length > 0 &&
      h(
        "details",
        h("summary", moves.length > MOVES_SHOWN ? `The first ${MOVES_SHOWN} moves` : "The moves"),
        table(
          "moves",
          [
            ["Partition", (m) => `${m.topic}-${m.partition}`, "name"],
            ["From", (m) => m.from.join(", ")],
            ["To", (m) => m.to.join(", ")],
            ["Size", (m) => decimalBytes(m.bytes), "number"],
          ],
          moves.slice(0, MOVES_SHOWN),
        ),
      ),
  ];
}

function plannedDialog(page, action, body, more) {
  actionDialog(page, {
    ...more,
    preview: async (values, { signal }) => {
      const { command } = await page.call("move", { action, ...body, ...values, preview: true }, signal);
      const { data } = await page.call("run", { action: `plan-${action}`, ...body, ...values }, signal);
      // Sizes keep changing, and with them the choice of the partitions.
      const brokers = data.brokers.map((b) => [b.id, b.state, b.before.replicas]);
      return { command, content: planOf(data), basis: JSON.stringify([data.warnings, brokers, data.moves.length]) };
    },
    act: (values) => page.call("move", { action, ...body, ...values }, null).then(() => started(page)),
  });
}

export const balanceDialog = (page) =>
  plannedDialog(
    page,
    "balance",
    {},
    {
      title: "Balance the cluster",
      verb: "Balance",
      fields: [h("p", "This evens out replicas, bytes and leaders. It plans again when it starts."), h(".row.fields", throttleField())],
    },
  );

export const drainDialog = (page, broker) =>
  plannedDialog(
    page,
    "drain",
    { broker },
    {
      title: `Drain broker ${broker}`,
      verb: "Drain",
      danger: true,
      fields: [
        h("p", "The broker is cordoned, so that new topics avoid it, and all its replicas move to the others."),
        h(".row.fields", throttleField(), checkbox("Accept fewer racks", "allow-fewer-racks")),
      ],
    },
  );

const uncordonDialog = (page, broker) =>
  commandDialog(page, "undo-drain", {
    title: `Lift the cordon of broker ${broker}`,
    verb: "Lift",
    fields: h("p", "The broker takes new replicas again. Balancing then moves some to it."),
    body: () => ({ broker }),
    done: (_, output) => output || "The cordon is lifted.",
  });

/** Shows nothing for a broker that is too old to have cordons. */
export const cordonState = (page, broker) =>
  page.live(
    () => page.describe("broker-settings", { broker }),
    ({ entities }) => {
      const setting = entities[0]?.configs.find((s) => s.name === "cordoned.log.dirs");
      if (!setting?.value) return setting && h(".row", badge("Not cordoned", "good"), quiet("The broker takes new replicas."));
      return h(
        ".row",
        badge("Cordoned", "warn"),
        quiet(`The broker takes no new replicas${setting.value === "*" ? "" : ` in ${setting.value}`}.`),
        page.may("administer") && button("Lift cordon", () => uncordonDialog(page, broker)),
      );
    },
    10,
  );

export const replicasDialog = (page, topic, proposed) =>
  plannedDialog(
    page,
    "change-replicas",
    { topic },
    {
      title: `Change the replicas of ${topic}`,
      verb: "Change",
      fields: h(
        ".row.fields",
        field("Replicas", input("replication-factor", { type: "number", min: 1, required: true, value: proposed })),
        throttleField(),
      ),
    },
  );

export const electDialog = (page) =>
  commandDialog(page, "elect-all", {
    title: "Elect preferred leaders",
    fields: h("p", "The first replica of every partition becomes its leader, if it is in sync."),
    verb: "Elect",
    done: (_, output) => output.slice(0, 300) || "Every partition already has its preferred leader.",
  });

/** The last such command of this console, with what it has printed. */
export function progressCard(page) {
  const stop = () =>
    commandDialog(page, "stop-moving", {
      call: "move",
      title: "Stop moving replicas",
      verb: "Stop",
      danger: true,
      fields: h("p", "Unfinished moves are cancelled, and the throttle is removed. Finished moves stay."),
      done: () => "The moves are being cancelled.",
    });
  let wasRunning;
  const load = async () => ({ ...(await page.call("moving")), ...(await page.call("brokers")) });
  return page.live(
    load,
    ({ command, running, code, output, broker_count: brokers, brokers_up: up }) => {
      if (wasRunning && !running) setTimeout(() => page.refresh());
      wasRunning = running;
      const [, done, all] = [...output.matchAll(/(\d+) of (\d+) partitions done/g)].at(-1) ?? [];
      const state = running
        ? badge(up < brokers ? "A broker is down" : "Running", "warn")
        : code === 0
          ? badge("Finished", "good")
          : badge(code >= 130 ? "Stopped" : "Failed", "bad");
      return (
        command &&
        card(
          ["Moving replicas", state, running && page.may("administer") && button("Stop", stop, "danger")].filter(Boolean),
          running && h("progress", { "aria-label": "Partitions moved", value: done, max: all }),
          running && up < brokers && notice("Moves to a broker that is down wait until it returns, so the estimate may not hold.", "warn"),
          h("p", output.trim().split("\n").at(-1).replaceAll("`", "")),
          h("pre.output", { tabindex: 0 }, `$ ${command}\n${output.replace(/ *\t$/gm, "").replaceAll("\t", "  ")}`.trim()),
        )
      );
    },
    2,
  );
}
