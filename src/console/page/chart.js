// A line chart over time. The pointer and the arrow keys read out single values.
import { fill, h, svg } from "./dom.js";
import { time } from "./format.js";

const LEFT = 52,
  TOP = 8,
  BOTTOM = 152;
const SPARK_GAP_MS = 150000;

/** An upper end whose half is a round number of one of the units. */
function ceiling(max, units) {
  const unit = units.findLast((u) => 2 * u <= max) ?? units[0],
    half = Math.max(max / unit / 2, 1),
    power = 10 ** Math.floor(Math.log10(half));
  return 2 * unit * power * [1, 2, 3, 4, 5, 10].find((factor) => factor * power >= half);
}

/** Points are not joined if they lie further apart than gap, or have an unknown value between them. */
function runs(points, gap) {
  const all = [];
  points.forEach((point, i) => {
    if (point[1] === null) return;
    if (i && points[i - 1][1] !== null && point[0] - points[i - 1][0] <= gap) all.at(-1).push(point);
    else all.push([point]);
  });
  return all;
}

/**
 * Stored values as steps, since each holds for a whole period, followed by the recent samples.
 * @type {(stored: any[][], period: number, recent: any[][]) => any[][]}
 */
export function stepsThen(stored, period, recent) {
  const end = recent[0]?.[0] ?? Date.now();
  const step = ([at, ...values]) => [at, Math.min(at + period, end)].map((moment) => [moment, ...values]);
  return [...stored.filter(([at]) => at < end).flatMap(step), ...recent];
}

/** @type {(points: [number, number | null][], gap: number, x: (at: number) => number, y: (value: number) => number) => SVGElement[][]} */
const curves = (points, gap, x, y) =>
  runs(points, gap).map((run) => {
    const d = `M${run.map(([at, value]) => `${x(at)},${y(value)}`).join("L")}h0`;
    return [svg("path", { class: "area", d: `${d}V${y(0)}H${x(run[0][0])}z` }), svg("path", { class: "curve", d })];
  });

/**
 * A small line without axes, for a table's cell. An unknown value leaves a gap.
 * @param {[number, number | null][]} points milliseconds and values, at least one
 * @param {number} top the value at the upper edge
 * @param {(value: number) => string} format
 * @returns {SVGElement | null}
 */
export function sparkline(points, top, format) {
  const values = points.map(([, value]) => value).filter((value) => value !== null);
  if (!values.length) return null;
  const end = points.at(-1)[0],
    span = Math.max(end - points[0][0], 1);
  const x = (at) => 120 - (120 * (end - at)) / span,
    y = (value) => 19 - (18 * value) / top;
  const label = `From ${format(values[0])} at ${time(points.find(([, value]) => value !== null)[0]).slice(11, 16)} to ${format(values.at(-1))}, at most ${format(Math.max(...values))}`;
  return svg("svg", { class: "chart spark", viewBox: "0 0 120 20", role: "img" }, svg("title", label), curves(points, SPARK_GAP_MS, x, y));
}

/**
 * element.show(points, gap, limits, steps, events) takes [milliseconds, value] in the order of time. A limit is a line: {value, label, tone}.
 * steps is a second series, {label, points}, with its axis on the right. Events are [milliseconds, text].
 */
export function chart(title, format, axisFormat, units) {
  const plot = svg("svg", { role: "img", tabindex: 0 }),
    readout = h("span.quiet", "No values yet"),
    dot = svg("circle", { r: 4 }),
    legend = h(".row");
  const element = h("figure.chart.stack.tight", h("figcaption.row", h("h3.grow", title), readout), plot, legend);
  let samples = [],
    points = [],
    limits = [],
    events = [],
    steps,
    gap,
    chosen,
    x,
    y;

  function choose(index) {
    if (!points.length || !x) return;
    const [at, value] = points[(chosen = Math.min(Math.max(index, 0), points.length - 1))];
    dot.setAttribute("cx", x(at));
    dot.setAttribute("cy", y(value));
    const step = steps?.points.findLast(([from]) => from <= at);
    fill(readout, `${format(value)} at ${time(at).slice(11)}`, step && `; ${steps.label.toLowerCase()}: ${step[1]}`);
  }

  function drawSteps(right) {
    const top = ceiling(Math.max(...steps.points.map(([, value]) => value)), [1]),
      level = (value) => BOTTOM - (value / top) * (BOTTOM - TOP);
    return [
      [0, top / 2, top].map((value) => svg("text", { class: "steps", x: right + 8, y: level(value) + 4 }, value)),
      svg("path", { class: "steps", d: `M${steps.points.map(([at, value]) => `${x(at)},${level(value)}`).join("L")}` }),
    ];
  }

  function draw() {
    const right = plot.clientWidth - (steps ? 28 : 6),
      max = Math.max(0, ...points.map(([, value]) => value)),
      top = ceiling(Math.max(max, ...limits.map((limit) => limit.value)), units);
    const moments = [...samples, ...(steps?.points ?? [])].map(([at]) => at);
    const end = moments.length ? Math.max(...moments) : Date.now(),
      start = Math.min(...moments, end - 120000);
    plot.ariaLabel = points.length
      ? `${title}: from ${format(points[0][1])} to ${format(points.at(-1)[1])}, at most ${format(max)}`
      : `${title}: no values yet`;
    if (steps) plot.ariaLabel += `. ${steps.label}: from ${steps.points[0][1]} to ${steps.points.at(-1)[1]}`;
    if (right <= LEFT) return;
    x = (at) => LEFT + ((at - start) / (end - start)) * (right - LEFT);
    y = (value) => BOTTOM - (value / top) * (BOTTOM - TOP);
    const levels = [0, top / 2, top].map((value) => [
      svg("line", { x1: LEFT, x2: right, y1: y(value), y2: y(value) }),
      svg("text", { x: LEFT - 8, y: y(value) + 4, "text-anchor": "end" }, axisFormat(value)),
    ]);
    const times = Object.entries({ start, middle: (start + end) / 2, end }).map(([anchor, at]) =>
      svg("text", { x: x(at), y: BOTTOM + 20, "text-anchor": anchor }, time(at).slice(end - start > 8e7 ? 5 : 11, 16)),
    );
    const lines = curves(samples, gap, x, y);
    const level = (limit) => y(Math.max(limit.value, 0));
    const marks = limits.map((limit) =>
      svg("line", { class: `limit ${limit.tone}`, x1: LEFT, x2: right, y1: level(limit), y2: level(limit) }),
    );
    const flags = events
      .filter(([at]) => at >= start && at <= end)
      .map(([at, text]) => svg("path", { class: "event", d: `M${x(at)},${BOTTOM}l4,7h-8z` }, svg("title", `${time(at)} ${text}`)));
    fill(plot, levels, times, lines, marks, steps && drawSteps(right), flags, points.length > 0 && dot);
    choose(plot.matches(":hover, :focus") ? (chosen ?? Infinity) : Infinity);
  }

  plot.addEventListener("pointermove", (event) => choose(points.findLastIndex(([at]) => x(at) <= event.offsetX + 4)));
  plot.addEventListener("keydown", (event) => choose(chosen + Number(event.key === "ArrowRight") - Number(event.key === "ArrowLeft")));
  plot.addEventListener("focus", () => (readout.ariaLive = "polite"));
  plot.addEventListener("blur", () => (readout.ariaLive = null));
  new ResizeObserver(() => requestAnimationFrame(draw)).observe(element);
  element.show = (values, longestStep, lines = [], second = null, moments = []) => {
    [limits, steps, events] = [lines, second, moments];
    const series = steps && [
      h("span.legend.curve", "Lag"),
      h("span.legend.steps", steps.label),
      events.length > 0 && h("small.quiet", "▲ Event"),
    ];
    fill(
      legend,
      series,
      limits.map((limit) => h(`span.legend.${limit.tone}`, limit.label)),
    );
    samples = values;
    points = values.filter(([, value]) => value !== null);
    gap = longestStep;
    draw();
  };
  return element;
}
