// The clusters of moldau up --msk: creating one, and what a client needs to reach it.
import { commandDialog } from "./dialog.js";
import { badge, button, card, checkbox, copyButton, facts, field, h, heading, input, notice, select, toast } from "./dom.js";
import { count } from "./format.js";
import { localTable } from "./table.js";

/** @type {[string, string, string[], string?][]} */
const WAYS = [
  [
    "SaslIam",
    "IAM",
    [
      "security.protocol=SASL_SSL",
      "sasl.mechanism=AWS_MSK_IAM",
      "sasl.jaas.config=software.amazon.msk.auth.iam.IAMLoginModule required;",
      "sasl.client.callback.handler.class=software.amazon.msk.auth.iam.IAMClientCallbackHandler",
    ],
    "The client takes its keys from the environment: run . ./env in the directory of moldau up.",
  ],
  [
    "SaslScram",
    "SCRAM",
    [
      "security.protocol=SASL_SSL",
      "sasl.mechanism=SCRAM-SHA-512",
      'sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="NAME" password="PASSWORD";',
    ],
    "Fill in a user that aws kafka batch-associate-scram-secret has added.",
  ],
  ["Tls", "TLS", ["security.protocol=SSL"]],
  ["", "Plaintext", ["security.protocol=PLAINTEXT"]],
];
const stateBadge = ({ state }) =>
  badge(state[0] + state.slice(1).toLowerCase().replace("_", " "), { ACTIVE: "good", FAILED: "bad" }[state] ?? "warn");
const zonesOf = (c) => c.provisioned?.brokerNodeGroupInfo.clientSubnets.length;

const createDialog = (page) =>
  commandDialog(page, "create-cluster", {
    call: "msk",
    title: "Create a cluster",
    verb: "Create",
    fields: [
      h(
        ".row.fields",
        field("Name", input("name", { required: true, pattern: "[A-Za-z0-9][A-Za-z0-9\\-]*" }), "grow"),
        field("Brokers", input("brokers", { type: "number", min: 1, value: 3, required: true })),
        field("Zones", select("zones", ["3", "2", "1"])),
      ),
      h(
        "fieldset.row.fields",
        h("legend", "Logins"),
        checkbox("IAM", "iam", { checked: true }),
        checkbox("SCRAM", "scram"),
        checkbox("None, over TLS", "tls"),
        checkbox("None, in plaintext", "plaintext"),
      ),
    ],
    done: ({ name }) => {
      location.hash = page.href("clusters", name);
      return `Creating ${name}.`;
    },
  });

const deleteDialog = (page, { clusterName: name, clusterArn: arn }) =>
  commandDialog(page, "delete-cluster", {
    call: "msk",
    title: `Delete ${name}`,
    verb: "Delete cluster",
    danger: true,
    fields: [
      notice(
        "The cluster and all its records are deleted. This cannot be undone. The console of moldau up ends with the first cluster.",
        "bad",
      ),
      field("Type the cluster's name to confirm", input("confirm", { required: true, pattern: name })),
    ],
    body: () => ({ arn }),
    done: () => {
      history.pushState(null, "", page.cluster.name === name ? "#/" : page.href("clusters"));
      dispatchEvent(new Event("clusters-changed"));
      return `Deleting ${name}.`;
    },
  });

async function browse(page, name) {
  const opened = await page.call("msk-open", { name });
  history.pushState(null, "", `#/${encodeURIComponent(opened.name)}/overview`);
  dispatchEvent(new Event("clusters-changed"));
}

function clusterPage(page, name) {
  let shown;
  const open = button("Browse", () => browse(page, name).catch((error) => toast(error.message)), "primary"),
    remove = button("Delete", () => deleteDialog(page, shown), "danger");
  open.hidden = remove.hidden = true;
  async function load() {
    const cluster = (await page.call("msk", { action: "clusters" })).clusters.find((c) => c.clusterName === name);
    return {
      cluster,
      ...(cluster &&
        !["CREATING", "FAILED", "DELETING"].includes(cluster.state) &&
        (await page.call("msk", { action: "bootstrap", arn: cluster.clusterArn }))),
    };
  }
  const render = ({ cluster: c, strings = {}, trust_store: store }) => {
    shown = c;
    open.hidden = !page.cluster.msk_logins || c?.state !== "ACTIVE";
    remove.hidden = !["ACTIVE", "FAILED"].includes(c?.state);
    if (!c) return notice("This cluster does not exist. It may have been deleted.", "bad");
    const ways = WAYS.map(([suffix, label, lines, hint]) => {
      const servers = strings[`bootstrapBrokerString${suffix}`],
        trust = suffix && store ? [`ssl.truststore.location=${store}`, "ssl.truststore.password=changeit"] : [];
      const text = [`bootstrap.servers=${servers}`, ...lines, ...trust].join("\n");
      return (
        servers &&
        card(
          label,
          [
            ["Bootstrap string", servers],
            ["client.properties", text],
          ].map(([title, content]) =>
            h(".stack.tight", h(".row", h("h3.grow", title), copyButton(content, `the ${title} for ${label}`)), h("pre", content)),
          ),
          hint && h("p.quiet", hint),
        )
      );
    });
    return [
      h(
        ".row.fields",
        stateBadge(c),
        facts({ Brokers: count(c.provisioned?.numberOfBrokerNodes), Zones: count(zonesOf(c)), ARN: c.clusterArn }),
      ),
      c.stateInfo?.message && notice(c.stateInfo.message, "bad"),
      c.state === "CREATING" && notice("The bootstrap strings appear when the brokers have started."),
      ...ways,
    ];
  };
  return [heading(name, open, page.may("administer") && remove), page.live(load, render, 2)];
}

export function clustersPage(page, name) {
  if (name) return clusterPage(page, name);
  const show = localTable(
    "clusters",
    [
      ["Cluster", (c) => page.link("clusters", c.clusterName), "name"],
      ["State", stateBadge],
      ["Brokers", (c) => (c.provisioned ? c.provisioned.numberOfBrokerNodes : "serverless"), "number"],
      ["Zones", (c) => count(zonesOf(c)), "number.minor"],
    ],
    "There are no clusters.",
  );
  return [
    heading("Clusters", page.may("administer") && button("Create cluster", () => createDialog(page), "primary")),
    card(
      null,
      page.live(
        () => page.call("msk", { action: "clusters" }),
        (r) => show(r.clusters),
      ),
    ),
  ];
}
