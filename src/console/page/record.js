// One record: its cells in a list, and all of it when it is opened.
import { badge, button, copyButton, facts, h, notice, quiet } from "./dom.js";
import { fieldOf, highlight } from "./fields.js";
import { bytes, exactTime, json, zoneName } from "./format.js";
import { table } from "./table.js";
import { downloadDialog, produceDialog } from "./transfer.js";

export const FORMATS = {
  auto: "Detect",
  json: "JSON",
  avro: "Avro",
  protobuf: "Protobuf",
  msgpack: "MessagePack",
  integer: "Integer",
  float: "Float",
  text: "Text",
  hex: "Hex",
};
const LISTED = 300,
  BEFORE_MATCH = 12;
const REASONS = [
  /(exception|errors)[-.]message$|dead-letter-reason$/,
  /exception[-.](cause-fqcn|fqcn|class\.name|class-name)$|errors\.exception$/,
];

/** holder is a record with the part "key" or "value", or a header. */
function partText(holder, part, opened) {
  const text = opened ? holder[part] : holder[part]?.slice(0, LISTED),
    format = holder[`${part}_format`];
  if (holder[part] === null) return h("i.quiet", "null");
  if (format === "hex") return text.slice(0, 65536).replace(/../g, "$& ") + (text.length > 65536 ? "…" : "");
  return format === "text" ? text || h("i.quiet", "empty") : json(text, opened);
}

const matchIn = (text, pattern) => (pattern && text ? text.search(pattern) : -1);

/** A part begins just before its first match. If only a header matches, the value's cell shows that. */
export function partCell(record, part, pattern, narrow) {
  const before = narrow ? 0 : BEFORE_MATCH,
    snippet = (text, at) => (at > before ? "…" : "") + text.slice(Math.max(at - before, 0), at + LISTED);
  const at = matchIn(record[part], pattern);
  const header =
    part === "value" &&
    at < 0 &&
    matchIn(record.key, pattern) < 0 &&
    record.headers.map((x) => `${x.name}: ${x.value}`).find((x) => matchIn(x, pattern) >= 0);
  const cell = h("code", header ? snippet(header, matchIn(header, pattern)) : at >= 0 ? snippet(record[part], at) : partText(record, part));
  return [header && [badge("Header"), " "], highlight(cell, pattern)];
}

export function formatCell(record) {
  if (record.value === null) return badge("Tombstone");
  return record.value_problem ? badge("Not decoded", "warn") : badge(FORMATS[record.value_format]);
}

export function fieldCell(record, column, searched) {
  const values = fieldOf(record, column);
  if (!values.length) return record.truncated ? quiet("unknown") : null;
  const shown = values
    .slice(0, 20)
    .map(({ text, path }, i) => [i > 0 && ", ", (path && json(text.slice(0, LISTED))) || text.slice(0, LISTED)]);
  return h("code", searched ? h("mark", shown) : shown);
}

/** Whether the list's copy is too short for what is to be shown. */
export const lacks = (record, columns, pattern) =>
  record.truncated &&
  (columns.some((column) => !fieldOf(record, column).length) ||
    (pattern && [record.key, record.value].every((text) => matchIn(text, pattern) < 0)));

/** Where a dead letter came from and why, by its headers; nothing for another record. */
export function failureOf(record, { origin_headers }) {
  // The last failure counts, as in send_back.c: earlier headers may be inherited from another record.
  let name, topic, own;
  record.headers.forEach((x, i) => {
    if (!x.value || !origin_headers.includes(x.name)) return;
    if (topic && ["-retry", "-dlt", ".DLT"].some((suffix) => x.value.startsWith(topic + suffix))) return;
    own = record.headers.slice(name ? i : 0);
    [name, topic] = [x.name, x.value];
  });
  if (!name) return null;
  const header = (wanted) => own.find((x) => x.name === wanted)?.value;
  const [partition, offset] = ["partition", "offset"].map((what) => header(name.replace(/topic$/, what))?.match(/^\d+$/)?.[0]);
  const reason = REASONS.map((pattern) => record.headers.findLast((x) => pattern.test(x.name) && x.value)?.value).find(Boolean);
  // The handler's own words come first, because the list clips a reason. A mask makes the two equal.
  const said = record.headers.findLast((x) => x.name === "moldau_dlt-stderr")?.value;
  return { topic, partition, offset, reason: said && reason && said !== reason ? `${said} (${reason})` : said || reason };
}

export function originLink(page, { topic, partition, offset }) {
  const query = partition && offset ? `?from=offset&partition=${partition}&offset=${offset}` : "";
  return h("a", { href: page.href("topics", topic) + query }, topic, partition && `-${partition}`, offset && ` @ ${offset}`);
}

function partBox(record, part, title, pattern) {
  const of = (fact) => record[`${part}_${fact}`];
  return h(
    ".stack.tight",
    h(
      ".row",
      h("strong", title),
      of("format") && [
        badge(FORMATS[of("format")]),
        of("schema_id") !== undefined && badge(`Schema ${of("schema_id")}`),
        h("span.quiet.grow", bytes(of("size"))),
        copyButton(record[part], `the ${part}`),
      ],
    ),
    of("problem") && notice(`The ${part} was not decoded: ${of("problem")}`, "warn"),
    highlight(h("pre", partText(record, part, true)), pattern),
  );
}

/** A dead letter is corrected in the topic and partition that it came from, without the headers that describe its failure. */
function produceAgain(page, record, last) {
  const origin = failureOf(record, last);
  const headers = record.headers.filter((x) => !origin || !last.failure_prefixes.some((prefix) => x.name.startsWith(prefix)));
  produceDialog(page, origin?.topic ?? record.topic, { ...record, headers }, origin?.partition);
}

/** one is the query for just this record. */
export function recordDetails(page, record, { last, terms: { pattern } }, one) {
  const failure = failureOf(record, last),
    value = (x) => highlight(h("code", partText(x, "value", true)), pattern);
  return h(
    ".stack",
    facts({
      Time: `${exactTime(record.timestamp)} ${zoneName()}`,
      Partition: record.partition,
      ...(failure && { From: originLink(page, failure) }),
    }),
    failure?.reason && notice(failure.reason, "bad"),
    record.masked && notice("A mask applies to this record."),
    record.truncated && notice("Only the beginning of this record is shown. The download has all of it.", "warn"),
    partBox(record, "key", "Key", pattern),
    partBox(record, "value", "Value", pattern),
    record.headers.length > 0 &&
      table(
        "headers",
        [
          ["Header", (x) => x.name, "name"],
          ["Value", value, "name"],
        ],
        record.headers,
      ),
    h(
      ".row",
      page.may("work", null) && !record.masked && !record.truncated && button("Produce again", () => produceAgain(page, record, last)),
      button("Download", () => downloadDialog(page, one), "", "Download this record"),
    ),
  );
}
