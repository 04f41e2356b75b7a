// Calls to the console, and parts of a page that keep themselves up to date.
import { fill, h, notice } from "./dom.js";
import { duration, sentence, visible, withoutOptions } from "./format.js";

const ROLES = ["none", "see", "work", "administer"];

export async function post(name, body = {}, signal = null) {
  let response, text;
  try {
    response = await fetch(`api/${name}`, {
      method: "POST",
      headers: { "Content-Type": "application/json" },
      body: JSON.stringify(body),
      signal,
    });
    text = await response.text();
  } catch (cause) {
    throw signal?.aborted ? cause : new Error("The console cannot be reached.", { cause });
  }
  const result = response.headers.get("Content-Type") === "application/json" ? JSON.parse(text) : null;
  if (response.ok && result) return result;
  if (response.status === 401 && name !== "sign-in") dispatchEvent(new Event("session-ended"));
  const message =
    result?.error ??
    (response.status === 413 ? "the console accepts up to 4 MB at once" : `the console responded with status ${response.status}`);
  throw Object.assign(new Error(sentence(withoutOptions(message.replace(/^.*? returned status 4(00|09|22)(, \w+)?: /, "")))), result, {
    status: response.status,
  });
}

export const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

/** One visit to one address. Leaving it cancels its calls and timers. */
export class Page {
  #left = new AbortController();
  #parts = [];
  #openedAt = performance.now();
  banner = h(".stack", { role: "alert" });

  constructor(cluster, query) {
    this.cluster = cluster;
    this.query = query;
    this.signal = this.#left.signal;
  }

  leave() {
    this.#left.abort();
  }

  href(...path) {
    return `#/${[this.cluster.name, ...path].map(encodeURIComponent).join("/")}`;
  }

  link(section, name) {
    return h("a", { href: this.href(section, name) }, visible(String(name)) || '""');
  }

  /** Keeps choices in the address, so that it can be shared and reloaded. */
  remember(values) {
    const query = String(new URLSearchParams(Object.entries(Object.assign(this.query, values)).filter(([, value]) => value)));
    history.replaceState(null, "", location.hash.split("?")[0] + (query && `?${query}`));
  }

  /** name: a topic or group, "" for the whole cluster, or null for anything in it. */
  may(role, name = "") {
    return Object.entries(this.cluster.roles).some(
      ([prefix, has]) => (name === null || name.startsWith(prefix)) && ROLES.indexOf(has) >= ROLES.indexOf(role),
    );
  }

  async call(name, body, signal = this.signal) {
    const result = await post(name, { cluster: this.cluster.name, ...body }, signal);
    if ("trouble" in result) {
      const age = result.age_ms === null ? "Nothing is known about it yet." : `This is what was known ${duration(result.age_ms)} ago.`;
      fill(this.banner, result.trouble && notice(`The cluster is not responding fully: ${result.trouble}. ${age}`, "warn"));
    }
    return result;
  }

  /** Whether a list was made during this visit. An older one may lack what has just been created. */
  isCurrent({ age_ms: age }) {
    return age !== null && age < performance.now() - this.#openedAt;
  }

  async describe(action, body) {
    return (await this.call("run", { action, ...body })).data;
  }

  /** Shows render(load()) again and again. If loading fails, the last result stays, with its age. */
  live(load, render, seconds = 5) {
    const problem = h(".stack", { role: "alert" }),
      content = h(".stack", h("p.quiet", "Loading…"));
    const element = h(".stack", { "aria-busy": "true" }, problem, content);
    let loadedAt,
      timer,
      turn = 0;
    const show = (result) => {
      const nodes = [render(result)].flat().filter(Boolean),
        old = content.childNodes;
      if (nodes.length !== old.length || nodes.some((node, i) => !node.isEqualNode(old[i]))) fill(content, nodes);
      loadedAt = Date.now();
    };
    const later = (ms) => (timer = setTimeout(() => (document.hidden && !this.signal.aborted ? later(1000) : element.refresh()), ms));
    element.refresh = async () => {
      const mine = ++turn;
      clearTimeout(timer);
      const [result, error] = await load().then(
        (r) => [r],
        (e) => [null, e],
      );
      if (mine !== turn || this.signal.aborted) return;
      if (!error) show(result);
      else if (!loadedAt) fill(content);
      fill(
        problem,
        error && notice(error.message + (loadedAt ? ` This is what was known ${duration(Date.now() - loadedAt)} ago.` : ""), "warn"),
      );
      content.classList.toggle("outdated", Boolean(error));
      element.removeAttribute("aria-busy");
      later((result?.refreshing || result?.measuring) && !result.trouble ? 400 : 1000 * (error ? 5 : seconds));
    };
    this.#parts.push(element.refresh);
    element.refresh();
    return element;
  }

  onRefresh(refresh) {
    this.#parts.push(refresh);
  }

  refresh() {
    for (const refresh of this.#parts) refresh();
  }
}
