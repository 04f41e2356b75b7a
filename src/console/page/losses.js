// What deleting records, or keeping fewer of them, would cost: how many go, and which groups read them.
import { field, input, notice } from "./dom.js";
import { bytes, count, exactDuration, plural, sum } from "./format.js";

/** @import { Page } from "./api.js" */
/** @typedef {{topic: string, partition: number, start: number | null, end: number | null}} Log null is an unknown offset */
/** @typedef {{text: string, basis: any} | false} Loss the basis leaves out figures that change with each record */
/** @typedef {{topic?: string, broker?: string, everywhere?: boolean}} Owner of a setting; everywhere means all brokers */
/** @typedef {Record<string, {before: any, after: any}>} Rules the values of RULES around a change */

const READERS_MAX = 10;
const EARLIEST = -2,
  LATEST = -1,
  EARLIEST_LOCAL = -4;
const UNIT_MS = { hours: 36e5, minutes: 6e4 };
const UNCOUNTED = "The records cannot be counted now, so it is unknown how many this deletes.";
/** A topic's settings that decide which records it keeps, and the brokers' defaults for them. */
const RULES = {
  "cleanup.policy": "log.cleanup.policy",
  "retention.ms": "log.retention.ms",
  "retention.bytes": "log.retention.bytes",
  "min.compaction.lag.ms": "log.cleaner.min.compaction.lag.ms",
  "delete.retention.ms": "log.cleaner.delete.retention.ms",
  "unclean.leader.election.enable": "unclean.leader.election.enable",
  "remote.storage.enable": "remote.log.storage.system.enable",
};
const UNCLAIMED = "moldau.remote.delete.unclaimed";

/** @type {(name: string, what?: string) => HTMLElement} */
export const confirmation = (name, what = "topic") =>
  field(`Type the ${what}'s name to confirm`, input("confirm", { required: true, pattern: name.replaceAll(".", "\\.") }));

/** @type {(page: Page, topic: string | undefined, time: number) => Promise<Map<string, Record<string, any>>>} */
async function offsetsAt(page, topic, time) {
  const none = (error) => (!topic && error.message.startsWith("Could not match any") ? { offsets: [] } : Promise.reject(error));
  const { offsets } = await page.describe(topic ? "offsets" : "all-offsets", { topic, time }).catch(none);
  return new Map(offsets.map((p) => [`${p.topic} ${p.partition}`, p]));
}

/**
 * The partitions of a topic, or of all, as they are now. With a time, each ends at the offset that
 * get-offsets finds for it.
 * @type {(page: Page, topic?: string, time?: number) => Promise<Log[]>}
 */
export async function logsOf(page, topic, time) {
  const [starts, ends, cuts] = await Promise.all([EARLIEST, LATEST, time].map((t) => t !== undefined && offsetsAt(page, topic, t)));
  return [...ends].map(([key, p]) => ({
    topic: p.topic,
    partition: p.partition,
    start: starts.get(key)?.offset ?? null,
    end: (cuts ? cuts.get(key)?.offset : null) ?? p.offset,
  }));
}

/** @type {(log: Log) => boolean} */
export const isCounted = (p) => p.start !== null && p.end !== null;

/**
 * Offsets also count transaction markers and compacted records, so `records` is an upper limit for the
 * counted partitions.
 * @type {(logs: Log[]) => {records: number, unknown: number}}
 */
export function tally(logs) {
  const counted = logs.filter(isCounted);
  return { records: sum(counted, (p) => Math.max(p.end - p.start, 0)), unknown: logs.length - counted.length };
}

/** @type {(amount: string | false, unknown: number) => string} */
const withUnknown = (amount, unknown) =>
  [amount, unknown && `an unknown number of records in ${plural(unknown, "partition")} that cannot be measured now`]
    .filter(Boolean)
    .join(", and ");

/** @type {(page: Page, topic: string) => Promise<{basis: any, text: string}>} */
export async function readersOf(page, topic) {
  const { rows, total, trouble, refreshing } = await page.call("groups", { topic, limit: READERS_MAX, fresh: true });
  const groups = rows.filter((g) => !g.send_back),
    listed = groups.map((g) => (g.lag ? `${g.name} (${count(g.lag)} unread)` : g.name)).join(", ");
  const more = total > rows.length ? ` and ${count(total - rows.length)} more` : "",
    none = trouble ? `It is unknown which groups read ${topic}.` : `No group ${page.may("see") ? "" : "that you may see "}reads ${topic}.`;
  const late = refreshing && !trouble ? " A group that has just begun to read it may be missing." : "";
  return { basis: [groups.map((g) => g.name), more], text: (groups.length ? `Groups that read ${topic}: ${listed}${more}.` : none) + late };
}

/** A topic that cannot be counted can still be deleted. The basis ignores records that keep arriving. */
export async function deletionPlan(page, topic) {
  const [logs, readers] = await Promise.all([logsOf(page, topic).catch(() => null), readersOf(page, topic)]);
  const { records, unknown } = tally(logs ?? []),
    counted =
      logs?.length > unknown &&
      `${records ? `up to ${plural(records, "record")}` : "no records"} in ${plural(logs.length - unknown, "partition")}`;
  const size = logs ? withUnknown(counted, unknown) : "an unknown number of records, which cannot be counted now";
  return {
    logs,
    content: notice(`${topic} has ${size}. ${readers.text}`, !logs || unknown ? "warn" : ""),
    basis: JSON.stringify([logs?.length, records > 0, unknown, readers.basis]),
  };
}

/** @type {(value: string | number | null) => number} */
const limitOf = (value) => (value === null || Number(value) < 0 ? Infinity : Number(value));

/** @type {(value?: string | null) => boolean} */
const isOn = (value) => value?.trim().toLowerCase() === "true";

/** A setting's value, or the one that it falls back to. Either may be another setting's, in another unit. */
function effectiveValue(setting, withoutOwn) {
  const from = (setting.synonyms ?? []).find(
    (s) => s.value !== null && !(withoutOwn && s.source === setting.source && s.name === setting.name),
  );
  if (!withoutOwn && setting.value !== null) return setting.value;
  const unit = UNIT_MS[from?.name.split(".").at(-1)];
  return unit ? String(from.value * unit) : (from?.value ?? null);
}

/** A broker's setting as the other brokers have it. */
function sharedSetting(setting) {
  if (setting.source !== "DYNAMIC_BROKER_CONFIG") return setting;
  const synonyms = (setting.synonyms ?? []).filter((s) => s.source !== setting.source);
  return { ...setting, value: null, source: synonyms[0]?.source, synonyms };
}

/** Brokers name no synonym for a default in minutes or hours. Seven days are assumed if their settings cannot be read. */
async function defaultRetentionMs(page) {
  const broker = (await page.call("summary")).brokers?.find((b) => b.up)?.id;
  const configs = (await page.describe("broker-settings", { broker }).catch(() => null))?.entities[0]?.configs ?? [];
  const [minutes, hours] = ["minutes", "hours"].map((unit) => configs.find((s) => s.name === `log.retention.${unit}`)?.value);
  return minutes ? minutes * UNIT_MS.minutes : (hours ?? 168) * UNIT_MS.hours;
}

/** @type {(logs: Log[], sentence: (amount: string) => string, which?: string) => Loss} */
function lossAmong(logs, sentence, which = "") {
  const { records, unknown } = tally(logs);
  const amount = withUnknown(records > 0 && `up to ${plural(records, "record")}${which}`, unknown);
  return amount !== "" && { text: sentence(amount), basis: [records > 0, unknown] };
}

/** @type {(page: Page, topic: string | undefined, ms: number) => Promise<Loss>} */
async function timeLoss(page, topic, ms) {
  const logs = await logsOf(page, topic, Math.max(Date.now() - ms, 0));
  return lossAmong(logs, (amount) => `Retention will delete ${amount}.`, `, which are older than ${exactDuration(ms)}`);
}

/**
 * The limit also counts remote bytes, which log-dirs does not report.
 * @type {(page: Page, topic: string | undefined, limit: number, isTiered: boolean) => Promise<Loss>}
 */
async function sizeLoss(page, topic, limit, isTiered) {
  const [logs, { log_dirs: dirs }] = await Promise.all([
    logsOf(page, topic, isTiered ? EARLIEST_LOCAL : undefined),
    page.describe(topic ? "partition-sizes" : "log-dirs", { topic }),
  ]);
  const sizes = new Map(),
    keyOf = (p) => `${p.topic} ${p.partition}`;
  for (const p of dirs.flatMap((d) => d.partitions)) sizes.set(keyOf(p), Math.max(sizes.get(keyOf(p)) ?? 0, p.bytes));

  const measured = logs.filter((p) => isCounted(p) && sizes.has(keyOf(p)) && !(isTiered && p.end > p.start)),
    excess = measured.map((p) => sizes.get(keyOf(p)) - limit).filter((n) => n > 0),
    unknown = logs.length - measured.length;
  const amount = withUnknown(
    excess.length > 0 && `up to ${bytes(sum(excess, (n) => n))} from ${plural(excess.length, "partition")}`,
    unknown,
  );
  return amount !== "" && { text: `Retention will delete ${amount}.`, basis: [excess.length > 0, unknown] };
}

/** @type {(page: Page, topic?: string) => Promise<Loss>} */
async function electionLoss(page, topic) {
  const { unknown } = tally(await logsOf(page, topic));
  const text = `In ${plural(unknown, "partition")} without a leader, a replica that lacks an unknown number of records may take over.`;
  return unknown > 0 && { text, basis: unknown };
}

/**
 * Resolves to null if the settings cannot be read. Throws if the broker would refuse the change.
 * @type {(page: Page, owner: Owner, name: string, value?: string) => Promise<Rules | null>}
 */
async function rulesOf(page, { topic, broker, everywhere }, name, value) {
  const described = await page.describe(topic ? "topic-settings" : "broker-settings", { topic, broker }).catch(() => null),
    all = described?.entities[0]?.configs.map((s) => (everywhere ? sharedSetting(s) : s));
  if (!all?.length) return null;
  /** @type {Rules} */
  const rules = {};
  for (const [own, shared] of Object.entries(RULES)) {
    const setting = all.find((s) => s.name === (topic ? own : shared)) ?? { value: null },
      before = effectiveValue(setting, false);
    const isDynamic = (topic ? /^DYNAMIC_TOPIC/ : /^DYNAMIC/).test(setting.source);
    rules[own] = { before, after: setting.name === name ? (value ?? effectiveValue(setting, isDynamic)) : before };
  }
  for (const side of ["before", "after"]) rules["retention.ms"][side] ??= await defaultRetentionMs(page);

  const valueOf = (other) => all.find((s) => s.name === other)?.value,
    tiering = rules["remote.storage.enable"];
  if (
    topic &&
    isOn(tiering.before) &&
    !isOn(tiering.after) &&
    valueOf("remote.log.delete.on.disable") === "false" &&
    !valueOf("remote.log.msk.disable.policy")
  )
    throw new Error(
      "This deletes the remote records, so set remote.log.delete.on.disable=true first. To keep them, set remote.log.copy.disable=true instead.",
    );
  return rules;
}

/** @type {(page: Page, topic: string | undefined, rules: Rules) => Promise<Loss[]>} */
function lossesOf(page, topic, rules) {
  const { "cleanup.policy": policy, "retention.ms": ms, "retention.bytes": size, "remote.storage.enable": tiering } = rules,
    unclean = rules["unclean.leader.election.enable"];
  // Any topic may have a policy of its own, and the brokers' limits.
  const does = (word) => !topic || policy.after?.includes(word),
    gains = (word) => policy.after?.includes(word) && !policy.before?.includes(word);
  const tightens = (limit) => does("delete") && limitOf(limit.after) < (gains("delete") ? Infinity : limitOf(limit.before)),
    hastens = (name) => does("compact") && Number(rules[name].after) < Number(rules[name].before);
  const among = (sentence, time) => logsOf(page, topic, time).then((logs) => lossAmong(logs, sentence));
  const losses = [
    tightens(ms) && timeLoss(page, topic, limitOf(ms.after)),
    tightens(size) && sizeLoss(page, topic, limitOf(size.after), isOn(tiering.before)),
    (gains("compact") || hastens("min.compaction.lag.ms")) &&
      among((amount) => `Compaction will keep only the newest record of each key, among ${amount}.`),
    hastens("delete.retention.ms") && among((amount) => `Compaction will delete the tombstones sooner, among ${amount}.`),
    topic &&
      isOn(tiering.before) &&
      !isOn(tiering.after) &&
      among((amount) => `The remote store is emptied, and it has the only copy of ${amount}.`, EARLIEST_LOCAL),
    !isOn(unclean.before) && isOn(unclean.after) && electionLoss(page, topic),
  ];
  return Promise.all(losses.map((loss) => loss && loss.catch(() => ({ text: UNCOUNTED, basis: null }))));
}

/** @type {(rules: Rules, topic?: string) => HTMLElement | false} */
function retentionRemark({ "cleanup.policy": policy, "retention.ms": ms }, topic) {
  if (topic && !policy.after?.includes("delete")) return idleRetention(policy.after);
  return limitOf(ms.after) < 2 ** 62 && notice(`Records are kept for ${exactDuration(Number(ms.after))}.`);
}

/** @type {(policy: string) => HTMLElement} */
export const idleRetention = (policy) =>
  notice(`The retention has no effect with cleanup.policy=${policy}. It applies only if that includes "delete".`, "warn");

/**
 * What a topic's setting, or a broker's default for it, would delete. If that is anything or unknown, the
 * content asks for a confirmation.
 * @param {Page} page
 * @param {Owner} owner
 * @param {string} name
 * @param {string} [value] in plain units; none restores the default
 */
export async function settingPlan(page, owner, name, value) {
  const { topic } = owner,
    typedName = () => confirmation(topic ?? name, topic ? "topic" : "setting");
  if (name === UNCLAIMED && isOn(value)) {
    const text =
      "The remote records of every topic that is unknown or not tiered will be deleted. They cannot be counted. This cannot be undone.";
    return { content: [notice(text, "bad"), typedName()] };
  }
  if (!(topic ? Object.keys(RULES) : Object.values(RULES)).includes(name)) return {};

  const rules = await rulesOf(page, owner, name, value);
  const losses = rules ? (await lossesOf(page, topic, rules)).flatMap((loss) => loss || []) : [{ text: UNCOUNTED, basis: null }],
    remark = rules && /^(log\.)?retention\.ms$/.test(name) && retentionRemark(rules, topic);
  if (!losses.length) return { content: remark, basis: false };

  const readers = topic
    ? await readersOf(page, topic)
    : { basis: null, text: "This counts all topics, but those with a setting of their own keep it." };
  const texts = [...new Set(losses.map((loss) => loss.text))].join(" ");
  return {
    content: [
      remark,
      notice(
        `${texts} When you save, the setting applies to these records and all that arrive until then. This cannot be undone. ${readers.text}`,
        "bad",
      ),
      typedName(),
    ],
    basis: JSON.stringify([rules, losses.map((loss) => loss.basis), readers.basis]),
  };
}
