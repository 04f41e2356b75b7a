// The settings of a topic or broker, with their descriptions, defaults and sources.
import { commandDialog } from "./dialog.js";
import { badge, button, card, checkbox, field, h, input, quiet } from "./dom.js";
import { bytes, duration } from "./format.js";
import { settingPlan } from "./losses.js";
import { localTable } from "./table.js";

const SOURCES = {
  DYNAMIC_TOPIC_CONFIG: "This topic",
  DYNAMIC_BROKER_CONFIG: "Broker",
  DYNAMIC_DEFAULT_BROKER_CONFIG: "All brokers",
  STATIC_BROKER_CONFIG: "Broker's file",
};

function valueOf({ name, sensitive }, value) {
  if (sensitive) return quiet("hidden");
  const unit = name.endsWith(".ms") ? duration : name.endsWith(".bytes") && bytes;
  if (value === "9223372036854775807" || (value === "-1" && /^(log\.)?retention\./.test(name)))
    return h("span", { title: value }, "no limit");
  return [h("code", value), unit && value >= 1024 && value < 2 ** 62 && [" ", h("span.quiet.whole", `(${unit(Number(value))})`)]];
}

const isDefault = (setting) => setting.source === "DEFAULT_CONFIG";

/** A default may be another setting's, in another unit. */
function defaultOf(setting) {
  const given = !isDefault(setting) && setting.synonyms?.find(isDefault);
  return (
    given && [
      valueOf({ ...setting, name: given.name }, given.value),
      /\.(hours|minutes)$/.test(given.name) && ` ${given.name.split(".").at(-1)}`,
    ]
  );
}

function settingsCard(page, action, body, change) {
  const show = localTable(
    "settings",
    [
      [
        "Setting",
        (s) => [
          h(
            "div",
            s.name.split(/(?<=\.)/).map((piece) => [piece, h("wbr")]),
          ),
          s.doc && h("small.quiet.minor", s.doc),
        ],
        "words",
      ],
      ["Value", (s) => valueOf(s, s.value), "name.setting"],
      ["Source", (s) => (isDefault(s) ? quiet("Default") : badge(SOURCES[s.source] ?? s.source, "good")), "minor"],
      ["Default", defaultOf, "name.minor"],
      change && ["_Actions", (s) => !s.fixed && button("Change", () => change(s), "plain", `Change ${s.name}`), "number"],
    ],
    "There are no settings.",
  );
  const order = (a, b) => Number(isDefault(a)) - Number(isDefault(b)) || a.name.localeCompare(b.name);
  let known;
  async function load() {
    known ??= (await page.call("settings", { topic: "topic" in body })).settings;
    return ((await page.describe(action, body)).entities[0]?.configs ?? []).map((s) => ({ ...s, ...known[s.name] }));
  }
  return card(
    null,
    page.live(load, (all) => show(all.sort(order)), 30),
  );
}

function changeDialog(page, action, body, s, more) {
  const units = s.name.endsWith(".ms")
    ? "Units are ms, s, min, h and d, as in 7d."
    : s.name.endsWith(".bytes") && "Units are B, KB, MB, GB and TB, as in 10MB.";
  commandDialog(page, action, {
    title: `Change ${s.name}`,
    fields: [
      (s.doc || units) && h("p", s.doc, " ", units),
      field("Value, or nothing for the default", input("value", { value: s.value, type: s.sensitive ? "password" : "text" })),
      more,
    ],
    verb: "Save",
    body: (values) => ({ ...body, ...values, name: s.name, value: values.value.trim() }),
    plan: ({ all }, { value }) => settingPlan(page, { ...body, everywhere: all }, s.name, value),
    quick: true,
    done: () => `Changed ${s.name}.`,
  });
}

export const topicSettings = (page, topic) =>
  settingsCard(
    page,
    "topic-settings",
    { topic },
    page.may("administer", topic) && ((s) => changeDialog(page, "change-setting", { topic }, s)),
  );

export const brokerSettings = (page, broker) =>
  settingsCard(
    page,
    "broker-settings",
    { broker },
    page.may("administer") &&
      ((s) =>
        changeDialog(
          page,
          "change-broker-setting",
          { broker },
          s,
          s.shared && checkbox("For all brokers", "all", { checked: s.source !== "DYNAMIC_BROKER_CONFIG" }),
        )),
  );
