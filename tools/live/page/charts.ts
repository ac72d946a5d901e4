import type { History, Period, Traffic } from "../pageData";
import { byId, element } from "./dom";

const SVG = "http://www.w3.org/2000/svg";
/** In chart coordinates, one second is 1 unit wide, and the highest value is 100 units high. */
const WIDTH = 600;
/** A short outage has to be visible too. */
const MIN_WIDTH = 2;
/** A shorter step gives no meaningful rate. */
const MIN_RATE_MS = 1000;
const LABEL_GAP_PX = 8;

type Step = Period & Traffic;

const secondsOf = ({ from, to }: Period) => (to - from) / 1000;

interface Chart {
  name: string;
  read: (step: Step) => number | undefined;
  /** The summary if there are steps, but none has a value. */
  withoutValues?: string;
  /** @param values one for each step that has one; never empty */
  summarize: (values: number[], history: History) => string;
}

function formatOutages({ outages }: History): string {
  if (outages.length === 0) return "";
  const seconds = Math.ceil(outages.reduce((sum, outage) => sum + secondsOf(outage), 0));
  return `the balancer was down for ${Math.max(seconds, 1)} s`;
}

const CHARTS: Chart[] = [
  {
    name: "Requests",
    read: (step) =>
      step.to - step.from < MIN_RATE_MS ? undefined : step.requests / secondsOf(step),
    summarize: (values) => `peak of ${Math.max(...values).toFixed(0)}/s`,
  },
  {
    name: "Errors",
    read: ({ errors }) => errors,
    summarize(values, history) {
      const count = values.reduce((sum, value) => sum + value, 0);
      const outages = formatOutages(history);
      return outages ? `${outages}; ${count} while it ran` : String(count);
    },
  },
  {
    name: "Response time of the nodes",
    read: ({ p95 }) => p95,
    withoutValues: "no responses",
    summarize: (values) => `in the slowest 5 s, 95 % within ${Math.max(...values)} ms`,
  },
];

const toX = (at: number, until: number) => WIDTH - (until - at) / 1000;

function renderChart(
  { name, read, summarize, withoutValues }: Chart,
  history: History,
): HTMLElement {
  const { outages, steps, until, updates } = history;
  const box = ({ from, to }: Period, height = 100) =>
    `M${toX(to, until)} 100v${-height}h${-Math.max((to - from) / 1000, MIN_WIDTH)}V100z`;
  const points = steps.flatMap((step) => {
    const value = read(step);
    return value === undefined ? [] : { step, value };
  });
  const values = points.map(({ value }) => value);
  const highest = Math.max(...values);
  const layers = {
    measured: steps.map((step) => box(step)),
    updates: updates.map((update) => box(update)),
    outages: outages.map((outage) => box(outage)),
    bars: points.flatMap(({ step, value }) =>
      value > 0 ? box(step, 2 + (88 * value) / highest) : [],
    ),
  };
  const chart = document.createElementNS(SVG, "svg");
  chart.setAttribute("viewBox", `0 0 ${WIDTH} 100`);
  chart.setAttribute("preserveAspectRatio", "none");
  chart.ariaHidden = "true";
  for (const [layer, shapes] of Object.entries(layers)) {
    const path = document.createElementNS(SVG, "path");
    path.classList.add(layer);
    path.setAttribute("d", shapes.join(""));
    chart.append(path);
  }
  const fallback = (steps.length > 0 && withoutValues) || "not measured";
  const summary = values.length > 0 ? summarize(values, history) : fallback;
  return element("li", element("p", element("b", `${name}:`), ` ${summary}`), chart);
}

/** Centres a label above each update. A label is shown whole or not at all, and the newest comes first. */
function drawLabels({ until, updates }: History): void {
  const list = byId("labels");
  list.replaceChildren();
  let freeUntil = list.clientWidth;
  for (const { from, label, to } of updates.toSorted((a, b) => b.from - a.from)) {
    const item = list.appendChild(element("li", label));
    const width = item.offsetWidth;
    const centre = (list.clientWidth * toX((from + to) / 2, until)) / WIDTH;
    const left = Math.max(0, Math.min(centre - width / 2, freeUntil - width));
    // A label may move aside as long as it still touches its update.
    if (left + width > freeUntil || left + width < centre - LABEL_GAP_PX) {
      item.remove();
      continue;
    }
    item.style.left = `${(100 * left) / list.clientWidth}%`;
    freeUntil = left - LABEL_GAP_PX;
  }
}

export function drawCharts(history: History): void {
  drawLabels(history);
  byId("history").replaceChildren(...CHARTS.map((chart) => renderChart(chart, history)));
}
