// Records on their way in and out: producing, uploading, downloading, and sending dead letters back.
import { actionDialog } from "./dialog.js";
import { badge, checkbox, field, fill, h, input, notice, quiet, select, textarea } from "./dom.js";
import { bytes, count, plural, sum, withoutOptions } from "./format.js";
import { readersOf } from "./losses.js";
import { table } from "./table.js";

const PIECE_BYTES = 2 ** 21,
  FILE_BYTES_MAX = 2 ** 30;
const FILE_FORMATS = {
  auto: "Detect",
  records: "Records, as in a download",
  json: "JSON values",
  csv: "CSV with names in the first row",
  lines: "One value on each line",
  whole: "One value in all",
};
const SEPARATORS = { "": "Detect", ",": "Comma", ";": "Semicolon", tab: "Tab", "|": "Vertical bar" };
const ENCODINGS = {
  "": "UTF-8, or as marked",
  "WINDOWS-1252": "Western (Windows-1252)",
  "WINDOWS-1250": "Central European (Windows-1250)",
  "WINDOWS-1251": "Cyrillic (Windows-1251)",
  "WINDOWS-1253": "Greek (Windows-1253)",
  "WINDOWS-1254": "Turkish (Windows-1254)",
  "WINDOWS-1255": "Hebrew (Windows-1255)",
  "WINDOWS-1256": "Arabic (Windows-1256)",
  "WINDOWS-1257": "Baltic (Windows-1257)",
  "WINDOWS-1258": "Vietnamese (Windows-1258)",
  "WINDOWS-874": "Thai (Windows-874)",
  CP932: "Japanese (Shift JIS)",
  GB18030: "Simplified Chinese (GB 18030)",
  CP950: "Traditional Chinese (Big5)",
  CP949: "Korean (Windows-949)",
  MACINTOSH: "Western (Mac Roman)",
  "UTF-16LE": "UTF-16, little-endian",
  "UTF-16BE": "UTF-16, big-endian",
};

/** What the console says about an upload. */
const remarks = ({ notes, warnings }) => [
  notes && notice(withoutOptions(notes.trim())),
  warnings && notice(withoutOptions(warnings.trim()), "warn"),
];

/** Adds to the error of a write what is known of its outcome. Without a response from the console, that is nothing. */
function writeFailure(error, earlier = 0) {
  const confirmed = earlier + (error.written ?? 0),
    answered = error.written !== undefined || error.status < 500;
  if (answered && !confirmed) return error;
  const outcome = answered
    ? `Confirmed as written: ${count(confirmed)}.`
    : `The records may have been written${confirmed ? `, and ${count(confirmed)} were` : ""}. Look at the topic before you try again.`;
  return new Error(`${error.message} ${outcome}`, { cause: error });
}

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
  function headerOf(line) {
    const typed = line.match(/^(?<name>[^:]+): ?(?<value>.*)$/s)?.groups;
    if (!known.has(line) && !typed) throw new Error(`Write the header "${line}" as name: value.`);
    return known.get(line) ?? { ...typed };
  }
  return [
    field("Headers, one per line", box),
    () =>
      box.value
        .split("\n")
        .filter((line) => line.trim())
        .map(headerOf),
  ];
}

export function produceDialog(page, topic, record, partition = null) {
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
        field("Partition", input("partition", { type: "number", min: 0, placeholder: "by the key", value: partition })),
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
    act: (values, task, { plan }) =>
      page.call("upload", { ...body(values), plan }, null).then(
        (r) => `Wrote offset ${r.offset} of ${values.topic}-${r.partition}.`,
        (error) => Promise.reject(writeFailure(error)),
      ),
  });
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
    throw writeFailure(error, written);
  }
  return result.more
    ? `Stopped after ${plural(written, "record")}.`
    : `Wrote ${plural(written, "record")}${written < total ? ` of the ${count(total)} in the preview` : ""}.`;
}

const base64Of = (blob) =>
  new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => resolve(String(reader.result).split("base64,").at(-1));
    reader.onerror = () => reject(new Error("The file cannot be read. If it has changed, choose it again."));
    reader.readAsDataURL(blob);
  });

/** A file that the console holds for the preview and the upload. */
class StagedFile {
  constructor(page, topic, file) {
    this.file = file;
    this.sent = null;
    this.call = (action, body = {}) => page.call("staging", { topic, action, staged: this.id, ...body }, null);
  }

  /** say(text) reports the progress. */
  send(say) {
    this.say = say;
    return (this.sent ??= this.#sendPieces().catch((error) => {
      this.drop();
      throw error;
    }));
  }

  async #sendPieces() {
    const { size } = this.file;
    if (size > FILE_BYTES_MAX) throw new Error(`A file can have up to ${bytes(FILE_BYTES_MAX)}. Split it.`);
    this.id = (await this.call("begin", { size })).staged;
    for (let at = 0; at < size && !this.dropped; at += PIECE_BYTES) {
      this.say(`Sent ${bytes(at)} of ${bytes(size)}…`);
      await this.call("append", { at, piece: await base64Of(this.file.slice(at, at + PIECE_BYTES)) });
    }
    if (this.dropped) this.drop();
  }

  /** This also stops an upload. A file that is not dropped expires. */
  drop() {
    this.dropped = true;
    if (this.id) this.call("drop").catch(() => null);
  }
}

/** Offers the messages of a Protobuf schema, once the console has named several. */
function messageChooser(part, label) {
  const control = select(`${part}-message`, []),
    element = field(label, control);
  element.hidden = true;
  const offer = (names = "") => {
    const [first, ...others] = names.split("\n").filter(Boolean);
    if (!others.length || !element.hidden) return;
    fill(control, [...select("", { "": first, ...Object.fromEntries(others.map((name) => [name, name])) }).children]);
    element.hidden = false;
  };
  return { element, offer };
}

export function uploadDialog(page, topic) {
  const chooser = input("file", { type: "file", required: true }),
    messages = { key: messageChooser("key", "Message of the keys"), value: messageChooser("value", "Message of the values") };
  let staged;
  const body = ({ format, ...options }) => ({ ...options, "upload-format": format, topic, file: staged.file.name, staged: staged.id });
  const offerMessages = (result) => Object.entries(messages).forEach(([part, m]) => m.offer(result.messages?.[part]));

  async function preview(values, task) {
    if (staged?.file !== chooser.files[0] || staged.dropped) {
      staged?.drop();
      staged = new StagedFile(page, topic, chooser.files[0]);
    }
    await staged.send(task.say);
    task.say("Checking the file…");
    const result = await page.call("upload", { ...body(values), preview: true }, task.signal).catch((error) => {
      offerMessages(error);
      if (error.status === 410) staged.drop();
      throw error;
    });
    offerMessages(result);
    const samples =
      result.count > 0 && table("first records", [["The first records", (sample) => h("code", sample), "name"]], result.samples);
    return {
      ...result,
      content: [notice(`The file has ${plural(result.count, "record")}.`), remarks(result), samples],
      blocked: !result.count,
    };
  }

  async function act(values, task, { plan, count: total }) {
    const say = ({ written }) => timer && task.say(`Wrote ${count(written)} of ${plural(total, "record")}…`);
    let timer = setInterval(() => staged.call("watch").then(say, () => null), 1000);
    try {
      return `Wrote ${plural((await page.call("upload", { ...body(values), plan }, null)).written, "record")}.`;
    } catch (error) {
      throw writeFailure(error);
    } finally {
      clearInterval(timer);
      timer = null;
    }
  }

  const formats = ["Key", "Value"].map((part) =>
    field(`${part}s as`, select(`${part.toLowerCase()}-format`, { auto: "The topic's schema, or text", text: "Text" })),
  );
  actionDialog(page, {
    title: `Upload to ${topic}`,
    fields: [
      field("File", chooser),
      h(
        ".row.fields",
        field("The file has", select("format", FILE_FORMATS)),
        field("Separator", select("separator", SEPARATORS)),
        field("Encoding", select("encoding", ENCODINGS)),
      ),
      page.cluster.registry && h(".row.fields", formats, messages.key.element, messages.value.element),
      h(".row.fields", checkbox("Keep partitions", "keep-partitions"), checkbox("Keep timestamps", "keep-timestamps")),
    ],
    verb: "Upload",
    preview,
    act,
  });
  chooser.closest("dialog").addEventListener("close", () => staged?.drop());
}

const leftOut = (undecided) => `This leaves out ${plural(undecided, "record")} that could not be decoded or fully searched.`;

/** Yields the responses of a whole scan. */
export async function* scan(page, call, body, task) {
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
      if (sum(pieces, (piece) => piece.size) > FILE_BYTES_MAX) throw new Error("The console downloads up to 1 GB. Use the command line.");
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

const FROM_THE_START = { from: "offset", offset: 0 };

export function sendBackDialog(page, query, selected) {
  const narrowed = query.search || query.partition || query.from === "time" || query.from === "offset";
  const choices = {
    ...(selected.length && { selected: `The ${count(selected.length)} selected` }),
    ...(narrowed && { found: "All that this search finds" }),
    new: "All that were not sent back yet",
    all: "All in the topic",
  };
  const body = ({ which, to }) => ({
    topics: query.topics,
    to: to.trim(),
    ...{
      selected: { records: selected, uncommitted: query.uncommitted },
      found: { ...query, ...(!["time", "offset"].includes(query.from) && FROM_THE_START) },
      all: FROM_THE_START,
    }[which],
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
      ["Result", (t) => (t.problem ? [badge("Skipped", "warn"), ` ${withoutOptions(t.problem)}`] : badge("Ready", "good")), "name"],
    ];
    const earlier = first.progress || "Some may have been sent back before, and this run is not remembered.";
    const summary = notice(`${plural(total, "record")} will be sent back. ${earlier}`);
    const readers = await Promise.all(rows.filter((t) => !t.problem).map(async (t) => notice((await readersOf(page, t.topic)).text)));
    const content = [
      rows.length > 0 && table("destinations", columns, rows),
      summary,
      readers,
      unsure > 0 && notice(leftOut(unsure), "warn"),
    ];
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
