// The subjects of the schema registry, and their versions.
import { card, copyButton, facts, h, heading } from "./dom.js";
import { json } from "./format.js";
import { localTable } from "./table.js";

function subjectPage(page, subject, version) {
  const render = ({ versions, schema, config }) => {
    const type = { PROTOBUF: "Protobuf", JSON: "JSON Schema" }[schema.schemaType] ?? "Avro";
    const tabs = versions.toReversed().map((v) => h("a", { href: page.href("schemas", subject, v), "aria-current": v === schema.version && "page" }, `Version ${v}`));
    const references = schema.references?.map((r) => h("a", { href: page.href("schemas", r.subject, r.version) }, r.name));
    return [
      facts({ Format: type, ID: schema.id, Compatibility: config.compatibilityLevel ?? "unknown", ...(references?.length && { References: h(".row", references) }) }),
      h("nav.tabs", { "aria-label": "Versions" }, tabs),
      card(["Schema", copyButton(schema.schema, "the schema")], h("pre", type === "Protobuf" ? schema.schema : json(schema.schema, true))),
    ];
  };
  return [heading(subject), page.live(() => page.call("subjects", { subject, version }), render, 30)];
}

export function schemasPage(page, subject, version) {
  if (subject) return subjectPage(page, subject, version);
  const show = localTable("subjects", [["Subject", (s) => page.link("schemas", s.name), "name"]], "No schema is registered yet.");
  return [heading("Schemas"), card(null, page.live(() => page.call("subjects"), (r) => show(r.subjects.sort().map((name) => ({ name }))), 15))];
}
