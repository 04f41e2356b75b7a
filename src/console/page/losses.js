// What deleting records, or keeping fewer of them, would cost: how many go, and which groups read them.
import { field, input, notice } from "./dom.js";
import { bytes, count, exactDuration, plural, sum } from "./format.js";

/** @import { Page } from "./api.js" */
/** @typedef {{topic: string, partition: number, start: number, end: number}} Log */

const READERS_MAX = 10;
const EARLIEST = -2,
  LATEST = -1;
const UNIT_MS = { hours: 36e5, minutes: 6e4 };

/** @type {(name: string, what?: string) => HTMLElement} */
export const confirmation = (name, what = "topic") =>
  field(`Type the ${what}'s name to confirm`, input("confirm", { required: true, pattern: name.replaceAll(".", "\\.") }));

/** @type {(page: Page, topic: string | undefined, time: number) => Promise<Map<string, Record<string, any>>>} */
async function offsetsAt(page, topic, time) {
  const { offsets } = await page.describe(topic ? "offsets" : "all-offsets", { topic, time });
  return new Map(offsets.map((p) => [`${p.topic} ${p.partition}`, p]));
}

/**
 * The partitions of a topic, or of all, as they are now. With a time, each ends before its first newer record.
 * @type {(page: Page, topic?: string, time?: number) => Promise<Log[]>}
 */
export async function logsOf(page, topic, time) {
  const [starts, ends, cuts] = await Promise.all([EARLIEST, LATEST, time].map((t) => t !== undefined && offsetsAt(page, topic, t)));
  return [...ends].map(([key, p]) => ({
    topic: p.topic,
    partition: p.partition,
    start: starts.get(key)?.offset ?? 0,
    end: (cuts ? cuts.get(key)?.offset : null) ?? p.offset,
  }));
}

/** @type {(logs: Log[]) => number} */
export const recordsIn = (logs) => sum(logs, (p) => Math.max(p.end - p.start, 0));

/** @type {(page: Page, topic: string) => Promise<{names: string[], text: string}>} */
export async function readersOf(page, topic) {
  const { rows, total, trouble } = await page.call("groups", { topic, limit: READERS_MAX });
  const groups = rows.filter((g) => !g.send_back),
    listed = groups.map((g) => (g.lag ? `${g.name} (${count(g.lag)} unread)` : g.name)).join(", ");
  const more = total > rows.length ? ` and ${count(total - rows.length)} more` : "",
    none = trouble ? `It is unknown which groups read ${topic}.` : `No group ${page.may("see") ? "" : "that you may see "}reads ${topic}.`;
  return { names: groups.map((g) => g.name), text: groups.length ? `Groups that read ${topic}: ${listed}${more}.` : none };
}

/** A topic that cannot be counted can still be deleted. The basis ignores records that keep arriving. */
export async function deletionPlan(page, topic) {
  const [logs, readers] = await Promise.all([logsOf(page, topic).catch(() => null), readersOf(page, topic)]);
  const size = logs ? `has ${plural(recordsIn(logs), "record")} in ${plural(logs.length, "partition")}` : "cannot be counted now";
  return {
    logs,
    content: notice(`${topic} ${size}. ${readers.text}`),
    basis: JSON.stringify([logs?.length, logs && recordsIn(logs) > 0, readers.names]),
  };
}

/** @type {(value: string | number | null) => number} */
const limitOf = (value) => (value === null || Number(value) < 0 ? Infinity : Number(value));

/** A setting's value, or the one that it falls back to. Either may be another setting's, in another unit. */
function effectiveValue(setting, withoutOwn) {
  const from = (setting.synonyms ?? []).find(
    (s) => s.value !== null && !(withoutOwn && s.source === setting.source && s.name === setting.name),
  );
  if (!withoutOwn && setting.value !== null) return setting.value;
  const unit = UNIT_MS[from?.name.split(".").at(-1)];
  return unit ? String(from.value * unit) : (from?.value ?? null);
}

/** Brokers name no synonym for a default in minutes or hours. Seven days are assumed if their settings cannot be read. */
async function defaultRetentionMs(page) {
  const broker = (await page.call("summary")).brokers?.find((b) => b.up)?.id;
  const configs = (await page.describe("broker-settings", { broker }).catch(() => null))?.entities[0]?.configs ?? [];
  const [minutes, hours] = ["minutes", "hours"].map((unit) => configs.find((s) => s.name === `log.retention.${unit}`)?.value);
  return minutes ? minutes * UNIT_MS.minutes : (hours ?? 168) * UNIT_MS.hours;
}

async function timeLoss(page, topic, ms) {
  const n = recordsIn(await logsOf(page, topic, Math.max(Date.now() - ms, 0)));
  return n > 0 && `Retention will delete up to ${plural(n, "record")}, which are older than ${exactDuration(ms)}.`;
}

async function sizeLoss(page, topic, limit) {
  const { log_dirs: dirs } = await page.describe(topic ? "partition-sizes" : "log-dirs", { topic });
  const large = dirs.flatMap((d) => d.partitions).filter((p) => p.bytes > limit),
    excess = [...new Map(large.map((p) => [`${p.topic} ${p.partition}`, p.bytes - limit])).values()];
  return excess.length > 0 && `Retention will delete up to ${bytes(sum(excess, (n) => n))} from ${plural(excess.length, "partition")}.`;
}

/** @type {(page: Page, topic?: string) => Promise<string | false>} */
async function compactionLoss(page, topic) {
  const n = recordsIn(await logsOf(page, topic));
  return n > 0 && `Compaction will keep only the newest record of each key, among ${plural(n, "record")}.`;
}

/**
 * What a topic's setting, or a broker's default for it, would delete. If that is anything, the content asks for a confirmation.
 * @param {Page} page
 * @param {{topic?: string, broker?: string}} owner
 * @param {string} name
 * @param {string} [value] in plain units; none restores the default
 */
export async function settingPlan(page, { topic, broker }, name, value) {
  if (!/^(log\.)?(retention\.(ms|bytes)|cleanup\.policy)$/.test(name)) return {};
  const all = (await page.describe(topic ? "topic-settings" : "broker-settings", { topic, broker })).entities[0]?.configs ?? [];
  const [policy, ms, size] = ["cleanup.policy", "retention.ms", "retention.bytes"].map((own) => {
    const setting = all.find((s) => s.name === (topic ? own : `log.${own}`)) ?? { value: null },
      before = effectiveValue(setting, false);
    const isDynamic = (topic ? /^DYNAMIC_TOPIC/ : /^DYNAMIC/).test(setting.source);
    return { before, after: setting.name === name ? (value ?? effectiveValue(setting, isDynamic)) : before };
  });
  for (const side of ["before", "after"]) ms[side] ??= await defaultRetentionMs(page);
  const gains = (word) => policy.after?.includes(word) && !policy.before?.includes(word),
    deletes = !topic || policy.after?.includes("delete");
  const tightens = (limit) => deletes && limitOf(limit.after) < (gains("delete") ? Infinity : limitOf(limit.before));
  const losses = (
    await Promise.all([
      tightens(ms) && timeLoss(page, topic, limitOf(ms.after)),
      tightens(size) && sizeLoss(page, topic, limitOf(size.after)),
      gains("compact") && compactionLoss(page, topic),
    ])
  ).filter(Boolean);

  const kept =
    name.endsWith(".ms") && deletes && limitOf(ms.after) < 2 ** 62 && notice(`Records are kept for ${exactDuration(Number(ms.after))}.`);
  if (!losses.length) return { content: kept, basis: false };
  const whose = topic ? (await readersOf(page, topic)).text : "This counts all topics, but those with a setting of their own keep it.";
  return {
    content: [
      kept,
      notice(`${losses.join(" ")} This cannot be undone. ${whose}`, "bad"),
      confirmation(topic ?? name, topic ? "topic" : "setting"),
    ],
    basis: true,
  };
}
