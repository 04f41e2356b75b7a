// Records on their way in and out: producing, uploading, downloading, and sending dead letters back.
import { actionDialog } from "./dialog.js";
import { badge, checkbox, field, h, input, notice, quiet, select, textarea } from "./dom.js";
import { bytes, count, plural, sum } from "./format.js";
import { table } from "./table.js";

const PIECE_CHARACTERS = 500000,
  FILE_BYTES_MAX = 2 ** 28,
  WHOLE_BYTES_MAX = 2 ** 21;
const FILE_FORMATS = {
  auto: "Detect",
  records: "Records, as in a download",
  json: "JSON values",
  csv: "CSV with names in the first row",
  lines: "One value on each line",
};

/** What the console says about an upload. */
const remarks = ({ notes, warnings }) => [notes && notice(notes.trim()), warnings && notice(warnings.trim(), "warn")];

/** The console leaves the state of the brokers and the registry alone. Only administrators write to other internal topics. */
export const isBarred = (topic) =>
  ["_schemas", "__consumer_offsets", "__transaction_state", "__share_group_state", "__remote_log_metadata"].includes(topic);
export const mayWrite = (page, topic) => !isBarred(topic) && page.may(topic.startsWith("_") ? "administer" : "work", topic);

/** Returns the controls for a key or value, and a function that gives its members of the JSON line. */
function partEditor(page, record, part, label, rows) {
  const original = record?.[`${part}_base64`],
    id = record?.[`${part}_schema_id`];
  const ways = {
    ...(page.cluster.registry && { auto: "The topic's schema, or text" }),
    text: "Text",
    base64: "Base64",
    ...(id !== undefined && { id: `JSON for schema ${id}` }),
    ...(page.cluster.registry && { subject: "JSON for the topic's schema" }),
    null: "Null",
  };
  const first =
    record?.[part] === null && part === "value"
      ? "null"
      : id !== undefined
        ? "id"
        : original
          ? "base64"
          : page.cluster.registry && !record
            ? "auto"
            : "text";
  const box = textarea(part, first === "base64" ? original : record?.[part], { rows }),
    way = select(`${part}-as`, ways, first),
    untouched = box.value;
  const asText = (text) => ({ [part]: text, ...(page.cluster.registry && text !== null && { [`${part}_format`]: "text" }) });
  const members = (topic) => {
    // A text area changes line ends, and encoding again may change bytes.
    if (record && way.value === first && box.value === untouched) return original ? { [`${part}_base64`]: original } : asText(record[part]);
    if (way.value === "null" || (part === "key" && !box.value)) return { [part]: null };
    if (way.value === "base64") return { [`${part}_base64`]: box.value.trim() };
    if (way.value === "text") return asText(box.value);
    const schema = { id: { [`${part}_schema_id`]: id }, subject: { [`${part}_subject`]: `${topic}-${part}` } }[way.value];
    return { [part]: box.value, ...schema, [`${part}_message`]: record?.[`${part}_message`] };
  };
  return [h(".row.fields.top", field(label, box, "grow"), field(`${label} as`, way)), members];
}

/** One "name: value" per line. A line that is left alone keeps its bytes. */
function headersEditor(headers = []) {
  const lineOf = (x) => `${x.name}: ${x.value ?? ""}`.replace(/[\r\n]+/g, " ");
  const known = new Map(
    headers.map((x) => [lineOf(x), x.value_base64 ? { name: x.name, value_base64: x.value_base64 } : { name: x.name, value: x.value }]),
  );
  const box = textarea("headers", headers.map(lineOf).join("\n"), { rows: 2, placeholder: "name: value" });
  const headerOf = (line) => known.get(line) ?? { ...line.match(/^(?<name>[^:]*):? ?(?<value>.*)$/s).groups };
  return [
    field("Headers, one per line", box),
    () =>
      box.value
        .split("\n")
        .filter((line) => line.trim())
        .map(headerOf),
  ];
}

export function produceDialog(page, topic, record) {
  const [keyFields, key] = partEditor(page, record, "key", "Key", 1),
    [valueFields, value] = partEditor(page, record, "value", "Value", 6);
  const [headerFields, headers] = headersEditor(record?.headers);
  const body = (v) => {
    const line = {
      ...key(v.topic),
      ...value(v.topic),
      ...(headers().length && { headers: headers() }),
      ...(v.partition && { partition: Number(v.partition) }),
    };
    return { topic: v.topic, lines: JSON.stringify(line), "keep-partitions": Boolean(v.partition) };
  };
  valueFields.querySelector("textarea").autofocus = true;
  actionDialog(page, {
    title: "Produce a record",
    fields: [
      h(
        ".row.fields",
        field("Topic", input("topic", { required: true, value: topic }), "grow"),
        field("Partition", input("partition", { type: "number", min: 0, placeholder: "by the key" })),
      ),
      keyFields,
      valueFields,
      headerFields,
    ],
    verb: "Produce",
    quick: true,
    preview: (values, task) =>
      page.call("upload", { ...body(values), preview: true }, task.signal).then(
        (r) => ({ ...r, content: remarks(r) }),
        (error) => {
          throw new Error(error.message.replace(/^Line 1: (.)/, (_, first) => first.toUpperCase()));
        },
      ),
    act: (values) => page.call("upload", body(values), null).then((r) => `Wrote offset ${r.offset} of ${values.topic}-${r.partition}.`),
  });
}

async function textOf(file) {
  if (file.size > FILE_BYTES_MAX) throw new Error(`The console uploads up to ${bytes(FILE_BYTES_MAX)}. Use moldau records --upload.`);
  const data = new Uint8Array(await file.arrayBuffer());
  const encoding = data[0] === 0xfe ? "utf-16be" : data[0] === 0xff ? "utf-16le" : "utf-8";
  const refusal = `The file is not ${encoding.toUpperCase()} text. Save it as UTF-8, or use moldau records --upload with --encoding.`;
  if (encoding === "utf-8" && data.includes(0)) throw new Error(refusal);
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(data);
  } catch {
    throw new Error(refusal);
  }
}

/** Calls step() until it returns nothing more to do, and tells how much was written if that ends early. */
async function writeAll(task, total, step) {
  let written = 0,
    result;
  try {
    do {
      written += (result = await step(result)).written;
      task.say(`Wrote ${count(written)} of ${plural(total, "record")}…`);
      if (result.unreadable) throw new Error(`${result.problems[0]}.`);
    } while (result.more && !task.signal.aborted);
  } catch (error) {
    const confirmed = written + (error.written ?? 0);
    throw new Error(`${error.message} Confirmed as written: ${count(confirmed)}.${confirmed ? " Trying again writes those again." : ""}`, {
      cause: error,
    });
  }
  return result.more
    ? `Stopped after ${plural(written, "record")}.`
    : `Wrote ${plural(written, "record")}${written < total ? ` of the ${count(total)} in the preview` : ""}.`;
}

/** Only a file whose records are lines can be cut at any line. */
function hasLines(text, format) {
  if (format === "lines" || format === "csv") return format === "lines";
  return /^\s*\{.*\}[ \t]*(\r?\n|$)/.test(text);
}

export function uploadDialog(page, topic) {
  const chooser = input("file", { type: "file", required: true });
  async function send(text, { format, ...options }, { at, line } = { at: 0, line: 1 }, signal = null) {
    const end = (hasLines(text, format) && text.indexOf("\n", at + PIECE_CHARACTERS) + 1) || text.length,
      lines = text.slice(at, end);
    const how = format === "lines" ? { values: true } : { "upload-format": format };
    const result = await page.call("upload", { ...options, ...how, topic, file: chooser.files[0].name, lines, "first-line": line }, signal);
    return { ...result, at: end, line: line + lines.split("\n").length - 1, more: end < text.length };
  }
  async function preview(values, task) {
    const text = await textOf(chooser.files[0]);
    if (!hasLines(text, values.format) && chooser.files[0].size > WHOLE_BYTES_MAX) {
      throw new Error(`The console uploads JSON arrays and CSV files up to ${bytes(WHOLE_BYTES_MAX)}. Use moldau records --upload.`);
    }
    let total = 0,
      first,
      result,
      warnings;
    do {
      total += (result = await send(text, { ...values, preview: true }, result, task.signal)).count;
      first ??= result;
      warnings ||= result.warnings;
      task.say(`Checked ${plural(total, "record")}…`);
    } while (result.more);
    const samples = total > 0 && table("first records", [["The first records", (sample) => h("code", sample), "name"]], first.samples);
    return {
      command: first.command,
      content: [notice(`The file has ${plural(total, "record")}.`), remarks({ ...first, warnings }), samples],
      blocked: !total,
      text,
      total,
    };
  }
  actionDialog(page, {
    title: `Upload to ${topic}`,
    fields: [
      field("File", chooser),
      h(
        ".row.fields",
        field("The file has", select("format", FILE_FORMATS)),
        page.cluster.registry &&
          ["Key", "Value"].map((part) =>
            field(`${part}s as`, select(`${part.toLowerCase()}-format`, { auto: "The topic's schema, or text", text: "Text" })),
          ),
      ),
      h(".row.fields", checkbox("Keep partitions", "keep-partitions"), checkbox("Keep timestamps", "keep-timestamps")),
    ],
    verb: "Upload",
    preview,
    act: (values, task, { text, total }) => writeAll(task, total, (last) => send(text, values, last)),
  });
}

const leftOut = (undecided) => `This leaves out ${plural(undecided, "record")} that could not be decoded or fully searched.`;

/** Yields the responses of a whole scan. */
async function* scan(page, call, body, task) {
  /** @type {Record<string, any>} */
  let result;
  do {
    result = await page.call(call, { ...body, cursor: result?.cursor }, task.signal);
    if (result.unreadable) throw new Error(`${result.problems[0]}.`);
    task.say(`Looked at ${count(result.looked)} of ${plural(result.looked + result.remaining, "record")}…`);
    yield result;
  } while (result.more);
}

export function downloadDialog(page, query) {
  async function act(values, task) {
    const pieces = [];
    let total = 0,
      unsure = 0;
    for await (const { data, undecided } of scan(page, "download", query, task)) {
      unsure += undecided;
      pieces.push(new Blob(data.map((record) => JSON.stringify(record) + "\n")));
      total += data.length;
      if (sum(pieces, (piece) => piece.size) > 4 * FILE_BYTES_MAX)
        throw new Error("The console downloads up to 1 GB. Use the command line.");
    }
    const href = URL.createObjectURL(new Blob(pieces, { type: "application/jsonl" }));
    h("a", { href, download: `${query.topics.length > 1 ? "records" : query.topics[0]}.jsonl` }).click();
    setTimeout(() => URL.revokeObjectURL(href), 60000);
    return `Downloaded ${plural(total, "record")}.${unsure ? ` ${leftOut(unsure)}` : ""}`;
  }
  async function preview(values, task) {
    const { command, remaining } = await page.call("download", { ...query, preview: true }, task.signal);
    return {
      command,
      content: h(
        "p",
        `The file will have ${query.search ? "the matches among" : "up to"} ${plural(remaining, "record")}, as one JSON object per line.`,
      ),
    };
  }
  actionDialog(page, { title: "Download records", verb: "Download", preview, act });
}

export function sendBackDialog(page, query, selected) {
  const narrowed = query.search || query.partition || query.from === "time" || query.from === "offset";
  const choices = {
    ...(selected.length && { selected: `The ${count(selected.length)} selected` }),
    ...(narrowed && { found: "All that this search finds" }),
    all: "All in the topic",
  };
  const body = ({ which, to }) => ({
    topics: query.topics,
    to: to.trim(),
    ...{ selected: { records: selected, uncommitted: query.uncommitted }, found: query }[which],
  });
  async function preview(values, task) {
    const targets = new Map();
    let first,
      unsure = 0;
    for await (const result of scan(page, "send-back", { ...body(values), preview: true }, task)) {
      first ??= result;
      unsure += result.undecided;
      for (const t of result.targets)
        targets.set(t.topic || t.problem, { ...t, count: t.count + (targets.get(t.topic || t.problem)?.count ?? 0) });
    }
    const rows = [...targets.values()],
      total = sum(rows, (t) => (t.problem ? 0 : t.count));
    const columns = [
      ["To", (t) => t.topic || quiet("unknown"), "name"],
      ["Records", (t) => count(t.count), "number"],
      ["Result", (t) => (t.problem ? [badge("Skipped", "warn"), ` ${t.problem}`] : badge("Ready", "good")), "name"],
    ];
    const summary = notice(
      `${plural(total, "record")} will be sent back. The dead letters stay in ${query.topics[0]}, so doing this twice sends them twice.`,
    );
    const content = [rows.length > 0 && table("destinations", columns, rows), summary, unsure > 0 && notice(leftOut(unsure), "warn")];
    return { command: first.command, content, blocked: !total, plan: first.plan, total };
  }
  actionDialog(page, {
    title: "Send dead letters back",
    fields: h(
      ".row.fields",
      field("Records", select("which", choices)),
      field("To the topic", input("to", { placeholder: "that they came from" }), "grow"),
    ),
    verb: "Send back",
    preview,
    act: (values, task, { plan, total }) =>
      writeAll(task, total, (last) => page.call("send-back", { ...body(values), cursor: last?.cursor ?? plan }, null)),
  });
}
