// The subjects of the schema registry: their versions, the differences between them, and changes.
import { actionDialog, commandDialog } from "./dialog.js";
import { button, card, copyButton, facts, field, fill, h, heading, input, notice, quiet, select, textarea, toast } from "./dom.js";
import { json, sentence } from "./format.js";
import { localTable } from "./table.js";

const TYPES = { AVRO: "Avro", PROTOBUF: "Protobuf", JSON: "JSON Schema" };
const LEVELS = ["BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE", "NONE"];
const COMPARED_MAX = 4e6; // pairs of lines
const laidOut = ({ schema, schemaType }) => h("span", schemaType === "PROTOBUF" ? schema : json(schema, true));
const topicOf = (subject) => subject.match(/^([\w.-]+)-(key|value)$/)?.[1];

/** Lines as [sign, text], by their longest common subsequence. */
function differences(old, now) {
  const same = (a, b) => a.replace(/,$/, "") === b.replace(/,$/, ""),
    out = [];
  if (old.length * now.length > COMPARED_MAX) return [...old.map((line) => ["-", line]), ...now.map((line) => ["+", line])];
  const common = Array.from({ length: old.length + 1 }, () => new Uint16Array(now.length + 1));
  for (let i = old.length; i--;)
    for (let k = now.length; k--;)
      common[i][k] = same(old[i], now[k]) ? common[i + 1][k + 1] + 1 : Math.max(common[i + 1][k], common[i][k + 1]);
  for (let i = 0, k = 0; i < old.length || k < now.length;) {
    if (i < old.length && k < now.length && same(old[i], now[k])) out.push([" ", now[(i++, k++)]]);
    else if (k === now.length || (i < old.length && common[i + 1][k] >= common[i][k + 1])) out.push(["-", old[i++]]);
    else out.push(["+", now[k++]]);
  }
  return out;
}

function comparison(old, now) {
  const lines = differences(...[old, now].map((schema) => laidOut(schema).textContent.split("\n")));
  return h(
    "pre.differences",
    lines.map(([sign, text]) => h({ "+": "ins.good", "-": "del.bad", " ": "span" }[sign], `${sign} ${text}`)),
  );
}

/** Registries describe a conflict in something like JSON, and add entries that only repeat the old schema. */
function reasonsOf(messages) {
  const words = (text) => text.match(/description:\s*(['"])(.*?)(?:\1?,\s*additionalInfo.*|['"]\s*\})$/s)?.[2] ?? text;
  return messages
    .filter((text) => !/^\{(oldSchema|validateFields|compatibility)/.test(text))
    .map((text) =>
      sentence(
        words(text)
          .replace(/^At #\/?, /, "")
          .replace(/^At #\/(\S+), /, (_, path) => `Field ${path.replaceAll("/", ".")}: `),
      ),
    );
}

export function registerDialog(page, subject, latest) {
  const body = (values) => ({ action: "register-schema", subject, new: !latest, references: latest?.references, ...values });
  actionDialog(page, {
    title: latest ? `New version of ${subject}` : "Register a schema",
    verb: "Register",
    fields: [
      h(
        ".row.fields",
        !latest && field("Subject", input("subject", { required: true, value: subject, placeholder: "TOPIC-value" }), "grow"),
        field("Format", select("type", TYPES, latest?.schemaType)),
      ),
      field("Schema", textarea("schema", latest && laidOut(latest).textContent, { rows: 12, required: true })),
    ],
    preview: async (values, task) => {
      const { command, check, same, latest: newest } = await page.call("registry", { ...body(values), preview: true }, task.signal),
        blocked = check?.is_compatible === false,
        basis = String([same, newest]);
      if (same) {
        const stays =
          same === newest ? "" : ` Version ${newest} stays the latest, and encodes new records. To go back, delete the later versions.`;
        return { blocked: true, basis, content: notice(`This is version ${same}, so nothing would be registered.${stays}`, "warn") };
      }
      return {
        basis,
        command,
        blocked,
        content: blocked
          ? notice(
              [
                newest ? "This does not fit the subject's earlier versions." : "This schema is not valid.",
                ...reasonsOf(check.messages ?? []).slice(0, 5),
              ]
                .join("\n")
                .slice(0, 1500),
              "bad",
            )
          : check && notice("No earlier version conflicts with this.", "good"),
      };
    },
    act: async (values) => {
      await page.call("registry", body(values), null);
      location.hash = page.href("schemas", body(values).subject);
      return `Registered ${body(values).subject}.`;
    },
  });
}

function subjectPage(page, subject, version) {
  const administers = page.may("administer", subject),
    topic = topicOf(subject);
  let now;
  const remove = (one) =>
    commandDialog(page, "delete-schema", {
      call: "registry",
      title: `Delete ${one ? `version ${one} of ` : ""}${subject}`,
      verb: one ? "Delete version" : "Delete subject",
      danger: true,
      fields: h("p", "Producers can no longer look it up by its subject. Its ID stays, so existing records remain readable."),
      body: () => ({ subject, version: one }),
      done: () => {
        location.hash = one ? page.href("schemas", subject) : page.href("schemas");
        return `Deleted ${one ? `version ${one}` : subject}.`;
      },
    });
  const level = () =>
    commandDialog(page, "set-compatibility", {
      call: "registry",
      title: `Compatibility of ${subject}`,
      verb: "Save",
      fields: field("New versions must be", select("level", LEVELS, now.config.compatibilityLevel)),
      body: (values) => ({ subject, ...values }),
      done: () => "Changed the compatibility.",
    });
  const evolve = () =>
    page.call("subjects", { subject }).then(
      (latest) => registerDialog(page, subject, latest.schema),
      (error) => toast(error.message),
    );
  async function load() {
    const [result, listed] = await Promise.all([
      page.call("subjects", { subject, version }),
      topic && page.may("see", topic) && page.call("topics", { topic }),
    ]);
    const other =
      result.versions.includes(Number(page.query.compare)) && (await page.call("subjects", { subject, version: page.query.compare }));
    return { ...result, other: other?.schema, hasTopic: Boolean(listed?.topic) };
  }
  const render = ({ versions, schema, config, other, hasTopic }) => {
    const tabs = versions
      .toReversed()
      .map((v) => h("a", { href: page.href("schemas", subject, v), "aria-current": v === schema.version && "page" }, `Version ${v}`));
    const references = schema.references?.map((r) => h("a", { href: page.href("schemas", r.subject, r.version) }, r.name));
    const onchange = (event) => (page.remember({ compare: event.target.value }), page.refresh());
    const others = versions
      .filter((v) => v !== schema.version)
      .map((v) => h("option", { value: v, selected: v === other?.version }, `Compare with version ${v}`));
    return [
      facts({
        Format: TYPES[schema.schemaType ?? "AVRO"],
        ID: schema.id,
        Compatibility: [
          config.compatibilityLevel ?? "unknown",
          " ",
          administers && button("Change", level, "plain", "Change the compatibility"),
        ],
        ...(hasTopic && { Topic: page.link("topics", topic) }),
        ...(references?.length && { References: h(".row", references) }),
      }),
      h("nav.tabs", { "aria-label": "Versions" }, tabs),
      card(
        [
          other ? `From version ${other.version} to ${schema.version}` : "Schema",
          versions.length > 1 && [
            h("select", { "aria-label": "Compare", onchange }, h("option", { value: "" }, "Do not compare"), others),
            administers && button("Delete version", () => remove(schema.version), "danger"),
          ],
          copyButton(schema.schema, "the schema"),
        ],
        other ? comparison(other, schema) : h("pre", laidOut(schema)),
      ),
    ];
  };
  return [
    heading(subject, administers && [button("New version", evolve, "primary"), button("Delete", () => remove(), "danger")]),
    page.live(load, (result) => render((now = result)), 30),
  ];
}

/** A topic's tab: the subjects that are named after it. */
export function topicSchemas(page, topic) {
  const show = localTable(
    "schemas",
    [
      ["Part", (s) => s.part],
      ["Subject", (s) => (s.exists ? page.link("schemas", s.name) : quiet("No schema")), "name"],
      [
        "_Actions",
        (s) =>
          !s.exists &&
          page.may("administer", s.name) &&
          button("Register", () => registerDialog(page, s.name), "plain", `Register ${s.name}`),
        "number",
      ],
    ],
    "",
  );
  const rows = ({ subjects }) =>
    ["Key", "Value"]
      .map((part) => ({ part, name: `${topic}-${part.toLowerCase()}` }))
      .map((s) => ({ ...s, exists: subjects.includes(s.name) }));
  return card(
    null,
    page.live(
      () => page.call("subjects"),
      (r) => show(rows(r)),
      15,
    ),
  );
}

export function schemasPage(page, subject, version) {
  if (subject) return subjectPage(page, subject, version);
  // The registry lists only names, so the rows that are shown are looked up one after the other.
  const details = new Map();
  let queue = Promise.resolve(null);
  const detail =
    (of) =>
    ({ name }) => {
      const cell = h("span");
      if (!details.has(name)) details.set(name, (queue = queue.then(() => page.call("subjects", { subject: name }).catch(() => null))));
      details.get(name).then((found) => fill(cell, (found && of(found)) ?? quiet("unknown")));
      return cell;
    };
  const show = localTable(
    "subjects",
    [
      ["Subject", (s) => page.link("schemas", s.name), "name"],
      ["Topic", (s) => s.topic && page.link("topics", s.topic), "name.minor"],
      ["Format", detail((s) => TYPES[s.schema.schemaType ?? "AVRO"])],
      ["Version", detail((s) => s.schema.version), "number"],
      ["Compatibility", detail((s) => s.config.compatibilityLevel), "minor"],
    ],
    "No schema is registered yet.",
  );
  return [
    heading("Schemas", page.may("administer", null) && button("Register schema", () => registerDialog(page), "primary")),
    card(
      null,
      page.live(
        () => page.call("subjects"),
        (r) => show(r.subjects.sort().map((name) => ({ name, topic: r.topics.includes(topicOf(name)) ? topicOf(name) : "" }))),
        15,
      ),
    ),
  ];
}
