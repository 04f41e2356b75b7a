// The settings of a topic or broker, with their defaults and sources.
import { badge, button, card, h, quiet } from "./dom.js";
import { bytes, duration } from "./format.js";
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
  return [h("code", value), unit && value >= 1024 && value < 2 ** 62 && quiet(` (${unit(Number(value))})`)];
}

const isDefault = (setting) => setting.source === "DEFAULT_CONFIG";

/** A default may be another setting's, in another unit. */
function defaultOf(setting) {
  const given = !isDefault(setting) && setting.synonyms?.find(isDefault);
  return given && [valueOf({ ...setting, name: given.name }, given.value), /\.(hours|minutes)$/.test(given.name) && ` ${given.name.split(".").at(-1)}`];
}

export function settingsCard(page, action, body, change) {
  const show = localTable("settings", [
    ["Setting", (s) => s.name, "name"],
    ["Value", (s) => valueOf(s, s.value), "name"],
    ["Source", (s) => (isDefault(s) ? quiet("Default") : badge(SOURCES[s.source] ?? s.source, "good")), "minor"],
    ["Default", defaultOf, "name.minor"],
    change && ["_Actions", (s) => button("Change", () => change(s), "plain", `Change ${s.name}`), "number"],
  ], "There are no settings.");
  const order = (a, b) => isDefault(a) - isDefault(b) || a.name.localeCompare(b.name);
  return card(null, page.live(() => page.describe(action, body), (r) => show((r.entities[0]?.configs ?? []).sort(order)), 30));
}
