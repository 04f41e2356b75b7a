// Browsing, searching and following records.
import { sleep } from "./api.js";
import { closeButton, openDialog } from "./dialog.js";
import { button, checkbox, field, fill, h, heading, input, notice, quiet, reveal, select, toast, valuesOf, when } from "./dom.js";
import { columnsOf, fieldsIn, termsOf } from "./fields.js";
import { count, isoTime, plural, time, zone, zoneName } from "./format.js";
import { failureOf, fieldCell, formatCell, FORMATS, lacks, originLink, partCell, recordDetails } from "./record.js";
import { table, tableRow } from "./table.js";
import { downloadDialog, scan, sendBackDialog } from "./transfer.js";

const STRUCTURED_KEYS = ["__consumer_offsets", "__transaction_state", "__share_group_state"];
const STEP = 50,
  TAIL_STEP = 200,
  SHOWN_MAX = 1000,
  TAIL_SHOWN_MAX = 200;
const DEAD_LETTER_NAME = /(^|[._-])(dlt|dlq|dead.?letters?)([._-]|$)/i;
const STARTS = { newest: "Newest first", oldest: "Oldest first", time: "From a time", offset: "From an offset", end: "Live" };
const EXAMPLES = [
  ["timed out", "this text anywhere, in either case"],
  ["key = customer-7", "exactly this key"],
  ["value.total > 100 and not value.paid = true", "fields of JSON, Avro, Protobuf or MessagePack"],
  ['value.items.name contains "tea"', "any element of a list"],
  ['header.trace-id exists or key ~ "^eu-\\d+"', "headers and regular expressions"],
];

/** Suggests topics for the last name in a list. */
function topicsField(page) {
  const names = h("datalist", { id: "topic-names" });
  const suggest = ({ target }) => {
    const [, before, search] = target.value.match(/^(.*[ ,]|)(.*)$/);
    page.call("topics", { search, limit: 20 }).then(
      (r) =>
        fill(
          names,
          r.rows.map((t) => h("option", { value: before + t.name })),
        ),
      () => fill(names),
    );
  };
  return [
    field(
      "Topics, separated by commas",
      input("topics", { required: true, value: page.query.topics, list: names.id, oninput: suggest, onfocus: suggest }),
    ),
    names,
  ];
}

function queryForm(page, topic) {
  const q = page.query,
    format = (label, name) => field(label, select(name, FORMATS, q[name]));
  const options = ["partition", "key-format", "value-format", "header-format", "uncommitted"];
  return h(
    "form.stack",
    { role: "search" },
    !topic && topicsField(page),
    h(
      ".row.fields",
      field("Search for", input("search", { type: "search", value: q.search, placeholder: "text, or value.total > 100" }), "grow.inline"),
      field("Show", select("from", STARTS, q.from), "inline"),
      when(
        "from=time",
        field(
          "Time",
          input("time", { type: "datetime-local", step: 1, value: time(Date.parse(q.time) || Date.now() - 36e5).replace(" ", "T") }),
        ),
      ),
      when("from=offset", field("Offset", input("offset", { type: "number", min: 0, value: q.offset }))),
      h("button", "Search"),
    ),
    h(
      "details",
      { open: options.some((name) => q[name]) },
      h("summary", "Options and examples"),
      h(
        ".stack",
        h(
          ".row.fields",
          field("Partition", input("partition", { type: "number", min: 0, placeholder: "all", value: q.partition })),
          format("Keys", "key-format"),
          format("Values", "value-format"),
          format("Headers", "header-format"),
          checkbox("Open and aborted transactions", "uncommitted", { checked: Boolean(q.uncommitted) }),
        ),
        table(
          "examples",
          [
            ["Search", ([text]) => h("code", text), "name"],
            ["Finds", ([, meaning]) => meaning, "name"],
          ],
          EXAMPLES,
        ),
      ),
    ),
  );
}

/** The page shows local times, but a search means the same to everybody who opens its address. */
function zoneCaveat(search) {
  const [, , day, clock = "00:00"] =
    search.match(/\btime\s*[<>=!]+\s*(["']?)(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d[:.\d]*))?\1(?=[\s)]|$)(?!\s+[\d+-])/i) ?? [];
  const local = day && zone(new Date(`${day}T${clock}`));
  return local && local !== "+00:00" && `A time without a zone is in UTC. For the time that this page shows, write ${day}T${clock}${local}`;
}

/** Everything that keeps "looked at N of M" from being the whole truth. */
function caveats({ last, undecided, expired, query, found }) {
  return [
    last.unreadable > 0 && `${plural(last.unreadable, "partition")} could not be read.\n${last.problems.join("\n")}`,
    last.withheld > 0 &&
      `An open transaction holds back ${plural(last.withheld, "record")}. To see them, choose "Open and aborted transactions" in the options.`,
    undecided > 0 && `${plural(undecided, "record")} could not be decoded or fully searched.`,
    expired > 0 && `The cluster deleted ${plural(expired, "record")} before the search got there.`,
    zoneCaveat(query.search),
    !found &&
      /^(?!key|value|header|topic|partition|offset|time|size)[\w.]+ *[=<>]/.test(query.search) &&
      `This was searched as text. To compare a field, write value.${query.search}`,
  ]
    .filter(Boolean)
    .map((text) => notice(text, "warn"));
}

function progressText({ last, reached, query, found }) {
  const until = reached === undefined ? "" : `, ${query.from === "newest" ? "back" : "up"} to ${time(reached)}`;
  return `Looked at ${count(last.looked)} of ${plural(last.looked + last.remaining, "record")}${until}.${query.search ? ` Found ${count(found)}.` : ""}`;
}

class Browser {
  status = h("p.grow.quiet", { role: "status" });
  bar = h("progress", { "aria-label": "Records looked at", value: 0 });
  notes = h(".stack", { role: "alert" });
  none = h("p.empty");
  toggle = button("", () => (this.running ? this.stop() : this.go()));
  more = button("Show more", () => this.go());
  counter = button("Count", () => this.countMatches());
  counted = h("p", { role: "status" });
  grid = h(".records");
  completing = Promise.resolve();

  constructor(page, topic) {
    this.page = page;
    this.topic = topic;
    this.grid.addEventListener("change", ({ target }) => this.search.ticked[target.checked ? "add" : "delete"](target.value));
    const rowOf = (event) => event.target.closest("tr.opened")?.previousSibling ?? event.target.closest("tr");
    this.grid.addEventListener(
      "click",
      (event) =>
        getSelection().isCollapsed &&
        !event.target.closest("a") &&
        event.target.closest("td.clipped")?.parentNode.querySelector("button").click(),
    );
    this.grid.addEventListener("keydown", (event) => {
      const opener = event.key === "Escape" && rowOf(event)?.querySelector("[aria-expanded=true]");
      if (opener) (opener.click(), opener.focus());
    });
    this.download = button("Download", () => downloadDialog(page, this.search.query));
    this.sendBack = button("Send back", () => sendBackDialog(page, this.search.query, [...this.search.ticked]));
    const buttons = h(
      ".row",
      this.toggle,
      this.counter,
      button("Columns", () => this.chooseColumns()),
      this.download,
      this.sendBack,
    );
    this.element = h(
      ".stack",
      { hidden: true },
      h(".stack.tight", h(".row", this.status, buttons), this.bar, this.counted),
      this.notes,
      this.grid,
      this.none,
      this.more,
    );
    page.signal.addEventListener("abort", () => this.running?.abort());
  }

  start(query) {
    this.running?.abort();
    this.search = {
      query,
      terms: termsOf(query.search),
      found: 0,
      undecided: 0,
      expired: 0,
      rows: [],
      ticked: new Set(),
      last: undefined,
      reached: undefined,
    };
    this.download.hidden = query.from === "end";
    this.counter.hidden = query.from === "end" || !query.search;
    fill(this.counted);
    this.element.hidden = false;
    this.layOut();
    this.go();
  }

  /** Builds the table anew. The fields that the search names are columns, too. */
  layOut() {
    const { page, topic, search: s } = this,
      failure = (r) => failureOf(r, s.last);
    const sends = topic && page.may("work", topic) && (s.dead || DEAD_LETTER_NAME.test(topic)),
      fields = [...new Set([...s.terms.fields, ...columnsOf(page.query.columns)])];
    const choose = (r) =>
      h("input", {
        type: "checkbox",
        value: `${r.partition}:${r.offset}`,
        checked: s.ticked.has(`${r.partition}:${r.offset}`),
        "aria-label": `Select offset ${r.offset} of partition ${r.partition}`,
      });
    const opener = (r) =>
      h(
        "button.plain",
        {
          type: "button",
          onclick: () => this.open(r),
          "aria-expanded": "false",
          "aria-label": `Open offset ${r.offset} of partition ${r.partition}`,
        },
        r.offset,
      );
    const brief = (r) => h("small.narrow.quiet", time(r.timestamp).slice(5), r.key !== null && [" ", partCell(r, "key", s.terms.pattern)]);
    const crowded = this.grid.classList.toggle("crowded", fields.length > 1 || Boolean(s.dead));
    this.fields = fields;
    this.sendBack.hidden = !sends || s.query.from === "end";
    this.columns = [
      sends && ["_Selected", choose],
      [`Time (${zoneName()})`, (r) => quiet(time(r.timestamp)), "minor"],
      !topic && ["Topic", (r) => r.topic, "clipped"],
      !crowded && ["Partition", (r) => r.partition, "number.minor"],
      ["Offset", opener, "number"],
      ["Key", (r) => partCell(r, "key", s.terms.pattern), STRUCTURED_KEYS.includes(topic) ? "clipped.minor.wrapped" : "clipped.minor"],
      ...fields.map((column) => [column, (r) => fieldCell(r, column, s.terms.fields.includes(column)), "clipped.field-cell"]),
      s.dead && ["Reason", (r) => failure(r)?.reason, "clipped.reason"],
      s.dead && ["Origin", (r) => failure(r) && originLink(page, failure(r)), "clipped.minor"],
      ["Value", (r) => [brief(r), formatCell(r), " ", partCell(r, "value", s.terms.pattern, crowded || innerWidth < 600)], "clipped.wide"],
    ];
    fill(this.grid, table("records", this.columns, []));
    for (const entry of s.rows) entry[1] = tableRow(this.columns, entry[0]);
    fill(
      this.grid.querySelector("tbody"),
      (s.query.from === "end" ? s.rows.toReversed() : s.rows).map(([, row]) => row),
    );
    for (const [r] of s.rows) this.completeLater(r);
  }

  chooseColumns() {
    const chosen = columnsOf(this.page.query.columns),
      offered = [...new Set([...chosen, ...fieldsIn(this.search.rows.map(([r]) => r))])];
    const other = input("other", { placeholder: "value.items[0].name" });
    const apply = () => {
      this.page.remember({ columns: columnsOf([...offered.filter((_, i) => valuesOf(dialog)[i]), other.value].join()).join() });
      this.layOut();
    };
    const dialog = openDialog(
      "Columns",
      h(
        ".choices",
        { onchange: apply },
        offered.map((path, i) => checkbox(path, i, { checked: chosen.includes(path) })),
      ),
      field("Another field, written as in a search", other),
      h(".row.buttons", closeButton("Close")),
    );
    other.addEventListener("input", apply);
  }

  queryFor({ topic, partition, offset }) {
    return { ...this.search.query, topics: [topic], partition, from: "offset", offset, search: "", one: true };
  }

  /** A list has only the beginning of a large record. This replaces it with up to 1 MB. */
  async complete(r) {
    const whole = r.truncated && !r.completed && (await this.page.call("records", this.queryFor(r))).data[0];
    if (whole) Object.assign(r, { truncated: false }, whole, { completed: true });
  }

  completeLater(r) {
    const s = this.search,
      entry = () => s === this.search && s.rows.find(([other]) => other === r);
    if (r.completed || !lacks(r, this.fields, s.terms.pattern)) return;
    this.completing = this.completing
      .then(async () => {
        if (entry()) await this.complete(r);
        const cells = entry() ? [...tableRow(this.columns, r).cells] : [];
        cells.forEach((cell, i) => cell.matches(".clipped") && entry()[1].cells[i].replaceWith(cell));
      })
      .catch(() => null); // its cells go on saying "unknown"
  }

  async open(r) {
    const s = this.search;
    await this.complete(r).catch((error) => toast(error.message));
    const row = s.rows.find(([other]) => other === r)?.[1],
      opened = row?.nextSibling?.matches(".opened");
    if (!row?.isConnected) return;
    row.querySelector("button").ariaExpanded = String(!opened);
    if (opened) row.nextSibling.remove();
    else row.after(h("tr.opened", h("td", { colspan: row.cells.length }, recordDetails(this.page, r, s, this.queryFor(r)))));
  }

  /** Counts the matches in all that the search covers, without fetching them. */
  async countMatches() {
    const s = this.search;
    let found = 0,
      undecided = 0;
    this.counter.disabled = true;
    try {
      for await (const result of scan(this.page, "count", s.query, { signal: this.page.signal, say: (text) => fill(this.counted, text) })) {
        if (s !== this.search) return;
        found += result.found;
        undecided += result.undecided;
      }
      const others = undecided ? ` For ${count(undecided)} more, the search could not be decided.` : "";
      fill(this.counted, `The search finds ${plural(found, "record")} in all.${others}`);
    } catch (error) {
      fill(this.counted, error.message);
    } finally {
      this.counter.disabled = false;
      if (s !== this.search) fill(this.counted);
    }
  }

  stop(error) {
    this.running.abort();
    this.running = null;
    this.update(error);
  }

  /** Reads until it has found another page of records, or for ever if it follows the end. */
  async go() {
    const s = this.search,
      live = s.query.from === "end",
      goal = s.found + STEP,
      { signal } = (this.running = new AbortController());
    try {
      do {
        this.update();
        if (live && s.last) await sleep(s.last.more ? 50 : 500);
        const result = await this.page.call(
          "records",
          { ...s.query, cursor: s.last?.cursor, limit: live ? TAIL_STEP : goal - s.found },
          signal,
        );
        signal.throwIfAborted();
        this.take(result);
      } while (live || (s.last.more && s.found < goal));
      this.stop();
    } catch (error) {
      if (!signal.aborted) this.stop(error);
    }
  }

  take(result) {
    const s = this.search,
      live = s.query.from === "end",
      sign = s.query.from === "newest" ? -1 : 1;
    Object.assign(s, { last: result, reached: result.reached_ms ?? s.reached, found: s.found + result.data.length });
    s.undecided += result.undecided;
    s.expired += result.expired;
    if (!s.dead && (s.dead = result.data.some((r) => failureOf(r, result)))) this.layOut();
    const body = this.grid.querySelector("tbody");
    for (const r of result.data) {
      // Partitions are searched at different speeds, so a record may belong before those of earlier responses.
      const precedes = ([other]) =>
        sign * (r.timestamp - other.timestamp) >= 0 || (other.topic === r.topic && other.partition === r.partition);
      const at = live ? s.rows.length : s.rows.findLastIndex(precedes) + 1,
        row = tableRow(this.columns, r);
      body.insertBefore(row, live ? body.firstChild : (s.rows[at]?.[1] ?? null));
      s.rows.splice(at, 0, [r, row]);
      this.completeLater(r);
    }
    while (s.rows.length > (live ? TAIL_SHOWN_MAX : SHOWN_MAX)) {
      const [, row] = s.rows.shift();
      if (row.nextSibling?.matches(".opened")) row.nextSibling.remove();
      row.remove();
    }
  }

  update(error) {
    const s = this.search,
      { last } = s,
      live = s.query.from === "end",
      finished = last && !live && !last.more && !last.unreadable;
    const text = last
      ? progressText(s) + (s.found > s.rows.length ? ` The last ${count(s.rows.length)} are shown.` : "")
      : this.running
        ? "Reading…"
        : "";
    const notes = h("div", error && notice(error.message, "bad"), last && caveats(s));
    if (this.status.textContent !== text) fill(this.status, text);
    if (this.notes.textContent !== notes.textContent) fill(this.notes, [...notes.children]);
    this.element.ariaBusy = this.running && !live ? "true" : null;
    this.bar.value = last ? last.looked / (last.looked + last.remaining || 1) : 0;
    fill(this.toggle, this.running ? "Stop" : "Continue").hidden = Boolean(finished);
    fill(this.none, live ? "New records will appear here." : s.query.search ? "No record matches." : "There are no records here.").hidden =
      s.found > 0 || !(finished || live);
    this.grid.hidden = !s.found;
    this.more.hidden = live || !s.found || Boolean(finished);
    this.more.disabled = Boolean(this.running);
  }
}

/** Without a topic, the form asks for several. */
export function recordBrowser(page, topic) {
  const form = queryForm(page, topic),
    browser = new Browser(page, topic);
  const start = () => {
    reveal(form);
    if (!form.checkValidity()) return;
    const values = valuesOf(form);
    values.time = values.from === "time" ? isoTime(values.time) : "";
    values.search = values.search.trim();
    page.remember(Object.fromEntries(Object.entries(values).map(([name, value]) => [name, form[name].selectedIndex !== 0 && value])));
    browser.start({ ...values, topics: topic ? [topic] : values.topics.split(/[ ,]+/).filter(Boolean) });
  };
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    start();
  });
  form.addEventListener("change", (event) => event.target.matches("select, [type=checkbox]") && start());
  page.onRefresh(() => browser.search?.query.from === "newest" && !browser.search.query.search && start());
  start();
  return h("section.card.stack.browser", form, browser.element);
}

export const searchPage = (page) => [heading("Search"), recordBrowser(page)];
