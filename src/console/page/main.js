// The frame: signing in, the menu, and which page an address shows. Addresses are #/CLUSTER/SECTION/NAME/TAB?CHOICES.
import { accessPage } from "./access.js";
import { Page, post } from "./api.js";
import { auditPage, brokersPage, mirrorsPage, overviewPage, transactionsPage } from "./cluster.js";
import { connectPage } from "./connect.js";
import { openDialog } from "./dialog.js";
import { badge, button, card, field, fill, h, heading, input, notice, quiet, select, svg, toast, valuesOf } from "./dom.js";
import { groupsPage } from "./groups.js";
import { clustersPage } from "./msk.js";
import { searchPage } from "./records.js";
import { scalingPage } from "./scaling.js";
import { schemasPage } from "./schemas.js";
import { topicsPage } from "./topics.js";
import { trafficPage } from "./traffic.js";

const always = () => true,
  wholeCluster = (page) => page.may("see");
const SECTIONS = [
  { name: "overview", label: "Overview", group: "", render: overviewPage, offered: always, icon: "M3 12h4l3-8 4 16 3-8h4" },
  { name: "topics", label: "Topics", group: "Data", render: topicsPage, offered: always, icon: "M4 6h16M4 12h12M4 18h15" },
  {
    name: "search",
    label: "Search",
    group: "Data",
    render: searchPage,
    offered: always,
    icon: "M4 10.5a6.5 6.5 0 1 0 13 0 6.5 6.5 0 1 0-13 0M15.5 15.5 21 21",
  },
  {
    name: "schemas",
    label: "Schemas",
    group: "Data",
    render: schemasPage,
    offered: (page) => page.cluster.registry,
    icon: "M9 4C4 4 9 12 3 12c6 0 1 8 6 8M15 4c5 0 0 8 6 8-6 0-1 8-6 8",
  },
  {
    name: "groups",
    label: "Groups",
    group: "Applications",
    render: groupsPage,
    offered: always,
    icon: "M3 12h7m0 0 5-7h6m-11 7h11m-11 0 5 7h6",
  },
  {
    name: "scaling",
    label: "Scaling",
    group: "Applications",
    render: scalingPage,
    offered: (page) => page.cluster.services && page.may("see"),
    icon: "M3 20h5v-6h5V8h5V4h3",
  },
  {
    name: "connect",
    label: "Connect",
    group: "Applications",
    render: connectPage,
    offered: (page) => page.cluster.connect && page.may("see"),
    icon: "M9 3v5M15 3v5M6 8h12v3a6 6 0 0 1-12 0zM12 17v4",
  },
  {
    name: "transactions",
    label: "Transactions",
    group: "Applications",
    render: transactionsPage,
    offered: wholeCluster,
    icon: "M4 8h16l-4-4M20 16H4l4 4",
  },
  {
    name: "brokers",
    label: "Brokers",
    group: "Cluster",
    render: brokersPage,
    offered: wholeCluster,
    icon: "M4 4h16v6H4zM4 14h16v6H4zM8 7h0M8 17h0",
  },
  { name: "traffic", label: "Traffic", group: "Cluster", render: trafficPage, offered: wholeCluster, icon: "M5 20v-7M12 20V4M19 20V9" },
  {
    name: "mirrors",
    label: "Mirrors",
    group: "Cluster",
    render: mirrorsPage,
    offered: wholeCluster,
    icon: "M12 3v18M8 7l-5 5 5 5zM16 7l5 5-5 5z",
  },
  {
    name: "clusters",
    label: "Clusters",
    group: "Cluster",
    render: clustersPage,
    offered: (page) => page.cluster.msk && page.may("see"),
    icon: "M12 3l9 5-9 5-9-5zM3 13l9 5 9-5",
  },
  {
    name: "access",
    label: "Access",
    group: "Security",
    render: accessPage,
    offered: wholeCluster,
    icon: "M5 11h14v9H5zM8 11V8a4 4 0 0 1 8 0v3",
  },
  {
    name: "audit",
    label: "Audit log",
    group: "Security",
    render: auditPage,
    offered: () => session.audit,
    icon: "M6 3h12v18H6zM10 8h4M10 12h4",
  },
];

const main = document.querySelector("main"),
  menu = document.getElementById("menu");
let session, page;

function show(...content) {
  fill(main, content);
  document.title = [main.querySelector("h1").textContent, page?.cluster.name, "moldau"].filter(Boolean).join(" · ");
}

function signInForm(done) {
  const problem = h(".stack", { role: "alert" });
  const onsubmit = (event) => {
    event.preventDefault();
    post("sign-in", valuesOf(event.target)).then(done, (error) => fill(problem, notice(error.message, "bad")));
  };
  return h(
    "form.stack.sign-in",
    { onsubmit },
    session.passwords && [
      field("Name", input("user", { required: true, autocomplete: "username", value: session.user })),
      field("Password", input("password", { required: true, type: "password", autocomplete: "current-password" })),
      problem,
      h("button.primary", "Sign in"),
    ],
    session.oidc &&
      h("a.button", { href: "oidc/start", onclick: () => sessionStorage.setItem("address", location.hash) }, "Use single sign-on"),
  );
}

/** The page and any half-filled form stay, unless somebody else signs in. */
function signInAgain() {
  if (document.querySelector(".sign-in")) return;
  const dialog = openDialog(
    "Your session has ended",
    signInForm(async () => {
      if ((await post("session")).user !== session.user) location.reload();
      dialog.close();
      page.refresh();
    }),
  );
}

function showMenu(current) {
  const links = SECTIONS.filter((s) => s.offered(page)).map(({ name, label, group, icon }, i, all) => [
    i > 0 && group !== all[i - 1].group && h("small", group),
    h(
      "a",
      { href: page.href(name), "aria-current": name === current && "page" },
      svg("svg", { viewBox: "0 0 24 24", "aria-hidden": "true" }, svg("path", { d: icon })),
      label,
    ),
  ]);
  const onchange = (event) => (location.hash = `#/${encodeURIComponent(event.target.value)}/overview`);
  const signOut = () =>
    post("sign-out").then(
      () => location.reload(),
      (error) => toast(error.message),
    );
  fill(
    menu,
    session.clusters.length > 1 &&
      select(
        "cluster",
        session.clusters.map((c) => c.name),
        page.cluster.name,
        { "aria-label": "Cluster", onchange },
      ),
    h("nav", { "aria-label": "Sections" }, links),
    page.cluster.read_only && h("p", badge("Read-only", "warn")),
    session.user && h(".row", quiet(session.user), button("Sign out", signOut, "plain")),
    h("small.version", quiet(session.version)),
  );
  menu.querySelector("[aria-current]")?.scrollIntoView({ block: "nearest", inline: "center" });
}

function pathOf(text) {
  try {
    return text.split("/").slice(1).map(decodeURIComponent);
  } catch {
    return [];
  }
}

function route() {
  if (!session.clusters.length) return show(heading("No clusters"), notice("You have no role in any cluster."));
  const [path, query] = location.hash.split("?"),
    [name, section = "overview", ...rest] = pathOf(path.replace(/\/$/, ""));
  const cluster = name
    ? session.clusters.find((c) => c.name === name)
    : (session.clusters.find((c) => c.name === page?.cluster.name) ?? session.clusters[0]);
  const render = cluster && SECTIONS.find((s) => s.name === section)?.render;
  page?.leave();
  for (const dialog of document.querySelectorAll("dialog")) dialog.close();
  page = new Page(cluster ?? session.clusters[0], Object.fromEntries(new URLSearchParams(query)));
  showMenu(section);
  show(page.banner, render ? render(page, ...rest) : [heading("Not found"), notice("The console has no such cluster or page.")]);
}

async function start() {
  session = await post("session");
  document.body.classList.toggle("signed-out", !session.admitted);
  if (!session.admitted) return show(card(null, heading("Sign in"), signInForm(start)));
  if (sessionStorage.getItem("address")) history.replaceState(null, "", sessionStorage.getItem("address"));
  sessionStorage.removeItem("address");
  route();
}

addEventListener("hashchange", () => {
  if (!session?.admitted) return;
  route();
  main.focus({ preventScroll: true });
  scrollTo(0, 0);
});
addEventListener("clusters-changed", start);
addEventListener("session-ended", signInAgain);
document.getElementById("skip").addEventListener("click", () => main.focus());
start().catch((error) => show(heading("The console cannot start"), notice(error.message, "bad")));
