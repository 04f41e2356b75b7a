// Kafka Connect: connectors, their tasks and their settings. The console never sends a secret to this page.
import { commandDialog } from "./dialog.js";
import { badge, button, card, facts, field, fill, h, heading, input, notice, quiet, textarea } from "./dom.js";
import { localTable } from "./table.js";

const stateBadge = ({ state }, before = "") =>
  badge(before + (state[0] ?? "") + state.slice(1).toLowerCase(), { RUNNING: "good", FAILED: "bad" }[state] ?? "warn");

function taskBadges(tasks) {
  const states = [...new Set(tasks.map((t) => t.state))];
  return states.length
    ? h(
        ".row",
        states.map((state) => stateBadge({ state }, `${tasks.filter((t) => t.state === state).length} `)),
      )
    : quiet("none");
}

/** The innermost cause usually says most. */
function failure(who, trace) {
  const cause = [...trace.matchAll(/^Caused by: (.*)$/gm)].at(-1)?.[1] ?? trace.split("\n")[0];
  return h(
    ".stack.tight",
    notice(`${who} failed: ${cause}`, "bad"),
    h("details", h("summary", `Stack trace of ${who.toLowerCase()}`), h("pre", trace)),
  );
}

function connectorPage(page, connector) {
  const order =
    (action, verb, text, more = {}) =>
    () =>
      commandDialog(page, `${action}-connector`, {
        call: "connect",
        title: `${verb} ${more.task === undefined ? "" : `task ${more.task} of `}${connector}`,
        verb,
        fields: h("p", text),
        body: () => ({ connector, ...more }),
        done: () => `The worker has accepted the ${action}.`,
      });
  const change = (s) =>
    commandDialog(page, "change-connector", {
      call: "connect",
      title: s ? `Change ${s.name}` : "Add a setting",
      verb: "Save",
      fields: [
        s?.doc && h("p.quiet", s.doc),
        !s && field("Setting", input("name", { required: true })),
        field(
          s ? "Value, or nothing to remove it" : "Value",
          s?.hidden ? input("value", { type: "password" }) : textarea("value", s?.value, { required: !s }),
        ),
        s?.hidden && notice("The present value is hidden. Saving without a new one removes the setting.", "warn"),
        h("p", "Saving restarts the connector and its tasks."),
      ],
      body: (values) => ({ connector, new: !s, name: s?.name ?? values.name.trim(), value: values.value }),
      done: (values) => `Changed ${s?.name ?? values.name}.`,
    });
  const works = page.may("work"),
    administers = page.may("administer"),
    actions = h(".row"),
    summary = h(".stack");
  const tasks = localTable(
    "tasks",
    [
      ["Task", (t) => t.id],
      ["State", (t) => stateBadge(t)],
      ["Worker", (t) => t.worker, "name.minor"],
      works && [
        "_Actions",
        (t) =>
          button(
            "Restart",
            order("restart", "Restart", "The task stops and starts again.", { task: t.id }),
            "plain",
            `Restart task ${t.id}`,
          ),
        "number",
      ],
    ],
    "The connector has no tasks.",
  );
  const value = (s) =>
    s.hidden
      ? quiet("hidden")
      : /^topics?$/.test(s.name)
        ? h(
            ".row",
            s.value.split(",").map((t) => page.link("topics", t.trim())),
          )
        : h("code", s.value);
  const settings = localTable(
    "settings",
    [
      ["Setting", (s) => s.name.split(/(?<=\.)/).map((piece) => [piece, h("wbr")]), "words"],
      ["Value", value, "name"],
      administers && [
        "_Actions",
        (s) => !["name", "connector.class"].includes(s.name) && button("Change", () => change(s), "plain", `Change ${s.name}`),
        "number",
      ],
    ],
    "There are no settings.",
  );
  const undescribed = notice("The worker does not describe this plugin, so any of its settings may be a secret.");
  const parts = h(
    ".stack",
    summary,
    card("Tasks", tasks([])),
    card(["Settings", administers && button("Add setting", () => change())], undescribed, settings([])),
  );
  let shown;
  const render = ({ status, settings: all, described }) => {
    if (shown !== JSON.stringify(status)) {
      fill(
        summary,
        h(".row.fields", stateBadge(status.connector), facts({ Type: status.type || "unknown", Worker: status.connector.worker })),
        [status.connector, ...status.tasks].map((x) => x.trace && failure(x.id === undefined ? "The connector" : `Task ${x.id}`, x.trace)),
      );
      fill(
        actions,
        works && [
          ["PAUSED", "STOPPED"].includes(status.connector.state)
            ? button("Resume", order("resume", "Resume", "Its tasks go on where they were."))
            : button("Pause", order("pause", "Pause", "Its tasks move no records until it is resumed.")),
          button("Restart", order("restart", "Restart", "The connector and all its tasks stop and start again.")),
        ],
      );
    }
    shown = JSON.stringify(status);
    undescribed.hidden = described;
    tasks(status.tasks);
    settings(all.sort((a, b) => a.name.localeCompare(b.name)));
    return parts;
  };
  return [heading(connector, actions), page.live(() => page.call("connect", { action: "connector", connector }), render, 3)];
}

export function connectPage(page, connector) {
  if (connector) return connectorPage(page, connector);
  const show = localTable(
    "connectors",
    [
      ["Connector", (c) => page.link("connect", c.name), "name"],
      ["Type", (c) => c.type, "minor"],
      ["State", (c) => stateBadge(c.connector)],
      ["Tasks", (c) => taskBadges(c.tasks)],
    ],
    "The worker has no connectors.",
  );
  return [
    heading("Connect"),
    card(
      null,
      page.live(
        () => page.call("connect", { action: "connectors" }),
        (r) => show(r.connectors.sort((a, b) => a.name.localeCompare(b.name))),
      ),
    ),
  ];
}
