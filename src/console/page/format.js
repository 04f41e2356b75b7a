// Numbers, times and JSON for people.
import { h } from "./dom.js";

const UNKNOWN = "–";
const known = (format) => (x) => (x === null || x === undefined ? UNKNOWN : format(x));
const pad = (n, width = 2) => String(n).padStart(width, "0");
const round = (x) => String(Number(x.toFixed(x < 10 ? 1 : 0)));

export const count = known((n) => String(n).replace(/^-?\d+/, (whole) => whole.replace(/\B(?=(\d{3})+$)/g, ",")));
export const plural = (n, noun) => `${count(n)} ${noun}${n === 1 ? "" : "s"}`;
export const rate = known((x) => count(round(x)));
export const sentence = (text) => text.replace(/^[a-z]+ /, (word) => word[0].toUpperCase() + word.slice(1)).replace(/[^.?!]$/, "$&.");
/** A command's message names an option in parentheses, where the page has a field. */
export const withoutOptions = (text) => text.replace(/ \(--[a-z][^()]*\)/g, "");
export const sum = (rows, of) => rows.reduce((total, row) => total + of(row), 0);

const scaled = (units) =>
  known((x) => {
    const [size, unit] = units.findLast(([from]) => x >= from) ?? units[0];
    return round(x / size) + unit;
  });
export const compact = scaled([
  [1, ""],
  [1e3, "k"],
  [1e6, "M"],
  [1e9, "G"],
]);
export const bytes = scaled([
  [1, " B"],
  [2 ** 10, " KB"],
  [2 ** 20, " MB"],
  [2 ** 30, " GB"],
  [2 ** 40, " TB"],
]);
/** As balance and drain print sizes, whose output follows their plan on the page. */
export const decimalBytes = known((n) => {
  let size = n / 1000,
    unit = 0;
  for (; size >= 999.95; unit++) size /= 1000;
  return n < 1000 ? `${n} B` : `${size.toFixed(1)} ${"kMGTPE"[unit]}B`;
});
export const duration = scaled([
  [1e3, " s"],
  [6e4, " min"],
  [36e5, " h"],
  [864e5, " d"],
]);

/** For a setting, in which a few milliseconds are a likely mistake. */
export const exactDuration = (ms) => (ms < 1000 ? `${ms} ms` : duration(ms));
/** Quotes a name whose ends would not show. */
export const visible = (name) => (name === name.trim() ? name : JSON.stringify(name));

/** In the browser's time zone. */
export const time = known((ms) => {
  const d = new Date(ms);
  if (ms < 0 || isNaN(d.getTime())) return UNKNOWN;
  return `${d.getFullYear()}-${pad(d.getMonth() + 1)}-${pad(d.getDate())} ${pad(d.getHours())}:${pad(d.getMinutes())}:${pad(d.getSeconds())}`;
});
/** The browser's offset from UTC at this date, such as +09:00. */
export function zone(date) {
  const minutes = -date.getTimezoneOffset();
  return `${minutes < 0 ? "-" : "+"}${pad(Math.trunc(Math.abs(minutes) / 60))}:${pad(Math.abs(minutes) % 60)}`;
}
export const zoneName = () => `UTC${zone(new Date())}`.replace("+00:00", "");
export const exactTime = (ms) => (time(ms) === UNKNOWN ? UNKNOWN : `${time(ms)}.${pad(ms % 1000, 3)}`);
export const isoTime = (local) => (isNaN(new Date(local).getTime()) ? "" : new Date(local).toISOString());

const COLOURED_MAX = 100000;
export const TOKEN = /"(?:[^"\\]|\\.)*"?|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s"{}[\],:]+/g;

function readable(string) {
  try {
    return string.includes("\\u") ? JSON.stringify(JSON.parse(string)) : string;
  } catch {
    return string; // it was cut short
  }
}

/** Lays JSON out token by token: parsing it would round large numbers. */
export function json(text, indented) {
  if (text.length > COLOURED_MAX) return text;
  const tokens = text.match(TOKEN) ?? [],
    out = h("span");
  let depth = 0;
  const line = (otherwise) => (indented ? "\n" + "  ".repeat(Math.max(depth, 0)) : otherwise);
  tokens.forEach((token, i) => {
    if (token === "{" || token === "[") out.append(token + (depth++, line("")));
    else if (token === "}" || token === "]") out.append((depth--, line("")) + token);
    else if (token === "," || token === ":") out.append(token + (token === "," ? line(" ") : " "));
    else if (token[0] === '"') out.append(h(tokens[i + 1] === ":" ? "span.json-name" : "span.json-string", readable(token)));
    else out.append(h("span.json-other", token));
  });
  return out;
}
