// The findings of moldau doctor. Each is a sentence of the form "what is wrong: what to do".
import { backupList } from "./backups.js";
import { commandDialog } from "./dialog.js";
import { badge, button, card, fill, h, notice, quiet } from "./dom.js";
import { plural, sentence, time } from "./format.js";
import { settingPlan } from "./losses.js";
import { balanceDialog, drainDialog, electDialog, replicasDialog } from "./moving.js";

const SHOWN_MAX = 20;
const SETTLING_MS = [0, 12000]; // The cluster takes a session's length to notice.
const PARTITIONS = /\(((?:[\w.-]+-\d+(?:, )?)+)( and \d+ more)?\)/;
const NAMED = /\b([Bb]roker) (\d+)|\b(topic) (?!can)([\w.-]*\w)|^((?:Share|Streams) group) (\S+)/g;

function linked(page, text) {
  const out = [];
  let at = 0;
  for (const match of text.matchAll(NAMED)) {
    const [kind, name] = match.slice(1).filter(Boolean);
    out.push(text.slice(at, match.index), `${kind} `, page.link({ b: "brokers", t: "topics", s: "groups" }[kind[0].toLowerCase()], name));
    at = match.index + match[0].length;
  }
  return [...out, text.slice(at)];
}

const createDialog = (page, topic, settings) =>
  commandDialog(page, "create-topic", {
    title: `Create ${topic}`,
    verb: "Create",
    fields: h("p", "The topic gets the cluster's default partitions and replicas."),
    body: () => ({ topic, settings }),
    done: () => `Created ${topic}.`,
  });
const settingDialog = (page, topic, name, value) =>
  commandDialog(page, "change-setting", {
    title: `Change ${name} of ${topic}`,
    verb: "Save",
    body: () => ({ topic, name, value }),
    plan: (_, shown) => settingPlan(page, { topic }, name, shown.value),
    done: () => `Changed ${name}.`,
  });

/** What the console can do of the advice. */
function remedies(page, advice, topics) {
  const found = (pattern, make) => advice.match(pattern) && make(...advice.match(pattern).slice(1));
  return [
    found(/--election-type preferred/, () => button("Elect preferred leaders", () => electDialog(page))),
    found(/moldau balance/, () => button("Balance", () => balanceDialog(page))),
    found(/moldau drain --broker (\d+)/, (broker) => button(`Drain broker ${broker}`, () => drainDialog(page, broker))),
    found(/--replication-factor ?(\d*)/, (n) =>
      topics.map((topic) => button(`Add replicas to ${topic}`, () => replicasDialog(page, topic, n))),
    ),
    found(/--create --topic ([\w.-]+)(?: --config ([^`]+))?`/, (topic, settings) =>
      button(`Create ${topic}`, () => createDialog(page, topic, settings)),
    ),
    found(/--alter --topic ([\w.-]+) --(?:add|delete)-config ([\w.]+)(?:=([\w.-]+))?`/, (topic, name, value) =>
      button(`Change ${name}`, () => settingDialog(page, topic, name, value)),
    ),
  ];
}

function finding(page, text, isNote) {
  const [, problem, advice] = text.match(/^((?:\([^)]*\)|[^(])*?)(?:: |; (?=if you))(.*)$/s) ?? [null, text.replace(/\.$/, ""), ""];
  const [listed, names, more] = problem.match(PARTITIONS) ?? [],
    partitions = names?.split(", ") ?? [],
    topicOf = (name) => name.replace(/-\d+$/, "");
  const topics = [...new Set([...partitions.map(topicOf), ...(problem.match(/^The internal topic (\S+)/)?.slice(1) ?? [])])];
  return h(
    `li.finding.stack.tight.${isNote ? "note" : ""}`,
    h(
      "p",
      isNote && [badge("Note"), " "],
      h("strong", linked(page, problem.replace(` ${listed}`, ""))),
      listed && ": ",
      partitions.map((name, i) => [i > 0 && ", ", h("a", { href: page.href("topics", topicOf(name), "partitions") }, name)]),
      more,
    ),
    advice &&
      h(
        "details",
        h("summary", "What to do"),
        h(
          "p",
          sentence(advice)
            .split("`")
            .map((piece, i) => (i % 2 ? h("code", piece) : linked(page, piece))),
        ),
      ),
    page.may("administer") && h(".row", remedies(page, advice, topics)),
  );
}

/** A part that shows render(brokers) every second. When one goes or returns, the rest of the page follows. */
export function watchBrokers(page, render) {
  let down;
  const show = (r) => {
    const before = down;
    down = r.broker_count - r.brokers_up;
    if (before !== undefined && before !== down) for (const ms of SETTLING_MS) setTimeout(() => page.signal.aborted || page.refresh(), ms);
    return render(r);
  };
  return page.live(() => page.call("brokers"), show, 1);
}

export function downNotice(page, { brokers, broker_count: all, brokers_up: up }) {
  const lines = (brokers ?? [])
    .filter((b) => !b.up)
    .map((b) => [
      "\nBroker ",
      page.link("brokers", b.id),
      b.silent_since_ms
        ? ` has not responded since ${time(b.silent_since_ms).slice(11)}.`
        : ` has left the cluster, but ${b.replicas ? "still has replicas" : "is still registered"}.`,
    ]);
  return up < all && notice([`${all - up} of ${plural(all, "broker")} ${all - up === 1 ? "is" : "are"} down.`, lines], "bad");
}

/** element.outage(true) hides the good news of an earlier check. */
export function healthCard(page) {
  const list = h("ul.stack.tight"),
    well = notice("", "good"),
    checked = h("span.quiet");
  let shown;
  async function load() {
    const began = Date.now();
    return { ...(await page.describe("doctor")), began };
  }
  const render = ({ problems, notes, backups, began }) => {
    const all = [...problems, ...notes];
    if (shown !== all.join()) list.replaceChildren(...all.slice(0, SHOWN_MAX).map((text, i) => finding(page, text, i >= problems.length)));
    shown = all.join();
    fill(checked, `Checked at ${time(began).slice(11)}`);
    const more = all.length > SHOWN_MAX && quiet(`moldau doctor lists ${all.length - SHOWN_MAX} more.`);
    return [
      !problems.length && fill(well, notes.length ? "No problem was found." : "All is well."),
      all.length > 0 && list,
      more,
      backupList(backups),
    ];
  };
  const element = card(["Health of the cluster", checked], page.live(load, render, 30));
  element.outage = (lasts) => (well.hidden = lasts);
  return element;
}
