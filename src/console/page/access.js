// Who may do what: ACLs, SCRAM users and quotas.
import { commandDialog } from "./dialog.js";
import { badge, button, card, field, h, heading, input, notice, quiet, select, when } from "./dom.js";
import { bytes, count, visible } from "./format.js";
import { localTable } from "./table.js";

const words = (text) => text.toLowerCase().replaceAll("_", " ");
const resourceText = (a) => `${words(a.resource_type)}${a.pattern_type === "PREFIXED" ? " prefix" : ""} "${a.resource_name}"`;
const OPEN_SETTING = "allow.everyone.if.no.acl.found";
const OPERATIONS = [
  "Read",
  "Write",
  "Describe",
  "Create",
  "Delete",
  "Alter",
  "DescribeConfigs",
  "AlterConfigs",
  "ClusterAction",
  "IdempotentWrite",
  "All",
];
const TYPES = { topic: "Topic", group: "Group", "transactional-id": "Transactional ID", cluster: "The cluster" };
const LIMITS = {
  producer_byte_rate: "Bytes written a second",
  consumer_byte_rate: "Bytes read a second",
  request_percentage: "Percent of a thread",
  controller_mutation_rate: "Partitions changed a second",
  connection_creation_rate: "Connections a second (IP only)",
};

/** Resolves to the ACLs, and to whether a resource without any is open to all: true, false, or null if that is unknown. */
async function accessOf(page) {
  const broker = (await page.call("summary")).brokers.find((b) => b.up)?.id;
  const [{ acls }, described] = await Promise.all([page.describe("acls"), page.describe("broker-settings", { broker }).catch(() => null)]);
  const setting = described?.entities[0]?.configs.find((s) => s.name === OPEN_SETTING);
  return { acls, open: !described || setting?.value === null ? null : setting?.value.trim().toLowerCase() === "true" };
}

/** Whether the ACL `a` applies to every name that `b` applies to. */
function covers(a, b) {
  const isPrefix = (acl) => acl.pattern_type === "PREFIXED",
    isAll = (acl) => !isPrefix(acl) && acl.resource_name === "*";
  if (a.resource_type !== b.resource_type || isAll(a)) return a.resource_type === b.resource_type;
  return isPrefix(a) ? b.resource_name.startsWith(a.resource_name) : !isPrefix(b) && a.resource_name === b.resource_name;
}

/** Who gains and who loses access if this ACL is added or removed. */
async function aclPlan(page, acl, adds) {
  const { acls, open } = await accessOf(page);
  const others = acls.filter((a) => covers(a, acl) && (adds || Object.keys(a).some((key) => a[key] !== acl[key])));
  const allows = acl.permission === "ALLOW",
    right = `${words(acl.operation)} on ${resourceText(acl)}`;
  const own = adds
    ? `${acl.principal} ${allows ? `gains ${right}, unless an ACL denies it` : `loses ${right}, whatever other ACLs allow`}.`
    : `${acl.principal} ${allows ? `loses ${right}, unless another ACL allows it` : `gains ${right}, if an ACL allows it`}.`;
  const basis = JSON.stringify([others.length > 0, open]);
  if (others.length || open === false) return { content: notice(own), basis };

  const condition = `${open ? "Because" : "If"} ${OPEN_SETTING} is true,`,
    where = acl.pattern_type === "PREFIXED" || acl.resource_name === "*" ? ", wherever a name has no other ACL" : "";
  const ownLoss = acl.operation.toUpperCase() === "ALL" ? "" : ` ${acl.principal} also loses the operations that this one does not imply.`,
    closed = allows ? `everybody else loses all access${where}.${ownLoss}` : `everybody loses all access${where}.`;
  const text = adds
    ? `${own} This is the first ACL there. ${condition} ${closed} The console's own login is affected too, unless it is a super user.`
    : `This is the last ACL of ${resourceText(acl)}. ${condition} everybody may then do everything there${where}. That includes ${acl.principal}. To keep it closed, first add an ACL for somebody else.`;
  return { content: notice(text, adds ? "warn" : "bad"), basis };
}

function aclsCard(page, administers) {
  const add = () =>
    commandDialog(page, "add-acl", {
      title: "Add an ACL",
      verb: "Add",
      done: () => "Added the ACL.",
      fields: [
        h(
          ".row.fields",
          field("Principal", input("principal", { required: true, placeholder: "User:alice" }), "grow"),
          field("Permission", select("permission", { allow: "Allow", deny: "Deny" })),
          field("Operation", select("operation", OPERATIONS)),
        ),
        h(
          ".row.fields",
          field("Resource", select("type", TYPES)),
          when("type!=cluster", field("Name, or * for all", input("resource", { required: true }), "grow")),
          when("type!=cluster", field("Match", select("pattern", { literal: "The whole name", prefixed: "As a prefix" }))),
          field("Host", input("host", { placeholder: "any" })),
        ),
      ],
      plan: (v) =>
        aclPlan(
          page,
          {
            principal: v.principal.trim(),
            permission: v.permission.toUpperCase(),
            operation: v.operation.replace(/\B[A-Z]/g, "_$&"),
            resource_type: v.type.replace("-", "_").toUpperCase(),
            resource_name: v.type === "cluster" ? "kafka-cluster" : v.resource.trim(),
            pattern_type: v.type === "cluster" ? "LITERAL" : v.pattern.toUpperCase(),
          },
          true,
        ),
    });
  const remove = (a) =>
    commandDialog(page, "remove-acl", {
      title: "Remove the ACL",
      verb: "Remove",
      danger: true,
      done: () => "Removed the ACL.",
      plan: () => aclPlan(page, a, false),
      body: () => ({
        principal: a.principal,
        host: a.host,
        permission: words(a.permission),
        operation: a.operation.replaceAll("_", ""),
        resource: a.resource_name,
        type: words(a.resource_type)
          .replace(" ", "-")
          .replace(/^user$/, "user-principal"),
        pattern: words(a.pattern_type),
      }),
    });
  const show = localTable(
    "ACLs",
    [
      ["Principal", (a) => visible(a.principal), "name"],
      ["Permission", (a) => [badge(words(a.permission), /deny/i.test(a.permission) ? "bad" : "good"), " ", words(a.operation)], "words"],
      [
        "Resource",
        (a) => [quiet(words(a.resource_type) + (/prefixed/i.test(a.pattern_type) ? " prefix " : " ")), visible(a.resource_name)],
        "name",
      ],
      ["Host", (a) => a.host, "minor"],
      administers && [
        "_Actions",
        (a) => button("Remove", () => remove(a), "plain", `Remove ${words(a.operation)} on ${a.resource_name} of ${a.principal}`),
        "number",
      ],
    ],
    "There are no ACLs.",
  );
  const load = () => accessOf(page).catch((error) => (/no authorizer/i.test(error.message) ? null : Promise.reject(error))),
    adder = button("Add ACL", add);
  return card(
    ["ACLs", administers && adder],
    page.live(
      load,
      (r) => {
        adder.hidden = !r;
        if (!r) return h("p.empty", "The cluster has no authorizer, so every client may do everything.");
        return [r.open && notice(`Everybody may use a resource that has no ACL, because ${OPEN_SETTING} is true.`, "warn"), show(r.acls)];
      },
      30,
    ),
  );
}

function usersCard(page, administers) {
  const set = (u) =>
    commandDialog(page, "set-password", {
      title: u ? `Change the password of ${u.user}` : "Add a user",
      verb: "Save",
      fields: [
        !u &&
          h(
            ".row.fields",
            field("Name", input("user", { required: true }), "grow"),
            field("Mechanism", select("mechanism", ["SCRAM-SHA-512", "SCRAM-SHA-256"])),
          ),
        field("Password", input("password", { type: "password", required: true, autocomplete: "new-password" })),
        !u && h("p.quiet", "If the user exists, this replaces the password."),
      ],
      body: (values) => ({ ...u, ...values, new: !u }),
      done: (values) => `Saved ${u?.user ?? values.user}.`,
    });
  const remove = (u) =>
    commandDialog(page, "delete-user", {
      title: `Delete ${u.user}`,
      verb: "Delete user",
      danger: true,
      fields: h("p", `The user can no longer log in with ${u.mechanism}. Its ACLs, quotas and open connections stay.`),
      body: () => u,
      done: () => `Deleted ${u.user}.`,
    });
  const show = localTable(
    "users",
    [
      ["User", (u) => visible(u.user), "name"],
      ["Mechanism", (u) => u.mechanism],
      ["Iterations", (u) => count(u.iterations), "number.minor"],
      administers && [
        "_Actions",
        (u) =>
          h(
            ".row.buttons",
            button("Password", () => set(u), "plain", `Change the password of ${u.user}`),
            button("Delete", () => remove(u), "plain", `Delete ${u.user}`),
          ),
        "number",
      ],
    ],
    "There are no SCRAM users.",
  );
  return card(
    ["Users", administers && button("Add user", () => set())],
    page.live(
      () => page.describe("users"),
      (r) => show(r.credentials),
      30,
    ),
  );
}

function quotasCard(page, administers) {
  const entityOf = (values) =>
    Object.fromEntries(
      ["user", "client-id", "ip"].filter((kind) => values[kind]).map((kind) => [kind, values[kind] === "*" ? null : values[kind]]),
    );
  const set = (q) =>
    commandDialog(page, "change-quota", {
      title: q ? `Change ${words(q.name)}` : "Add a quota",
      verb: "Save",
      fields: q
        ? field("Limit, or nothing to remove it", input("value", { value: q.value }))
        : [
            h(
              ".row.fields",
              field("User", input("user"), "grow"),
              field("Client ID", input("client-id"), "grow"),
              field("IP address", input("ip"), "grow"),
            ),
            h("p.quiet", "Name a user, a client ID, both, or an address. * stands for the default of each."),
            h(
              ".row.fields",
              field("Quota", select("name", LIMITS)),
              field("Limit", input("value", { required: true, placeholder: "10MB" }), "grow"),
            ),
          ],
      body: (values) => ({ new: !q, entity: q?.entity ?? entityOf(values), name: q?.name ?? values.name, value: values.value.trim() }),
      done: (values) => `${values.value.trim() ? "Saved" : "Removed"} the quota.`,
    });
  const show = localTable(
    "quotas",
    [
      [
        "Applies to",
        (q) =>
          Object.entries(q.entity).map(([kind, name]) => h("div", quiet(`${kind} `), name === null ? badge("default") : visible(name))),
        "name",
      ],
      ["Limit", (q) => [quiet(`${words(q.name)} `), /byte/.test(q.name) ? `${bytes(q.value)}/s` : q.value], "words"],
      administers && [
        "_Actions",
        (q) =>
          button(
            "Change",
            () => set(q),
            "plain",
            `Change ${words(q.name)} of ${Object.values(q.entity)
              .map((name) => name ?? "default")
              .join(", ")}`,
          ),
        "number",
      ],
    ],
    "There are no quotas.",
  );
  const load = () => Promise.all(["users", "clients", "user-clients", "ips"].map((action) => page.describe(action)));
  const rows = (all) =>
    all.flatMap((r) => r.quotas).flatMap(({ entity, values }) => Object.entries(values).map(([name, value]) => ({ entity, name, value })));
  return card(
    ["Quotas", administers && button("Add quota", () => set())],
    page.live(load, (all) => show(rows(all)), 30),
  );
}

export function accessPage(page) {
  const administers = page.may("administer");
  return [heading("Access"), aclsCard(page, administers), h(".pair", usersCard(page, administers), quotasCard(page, administers))];
}
