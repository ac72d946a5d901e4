/** Draws the snapshots that /events sends. */
import type { Advice, PageData, PageMessage, TestTraffic, TimelineEvent } from "../pageData";
import { drawCharts } from "./charts";
import { byId, drawList, element, formatErrors, formatRequests, formatTime, setText } from "./dom";
import { drawNodes } from "./nodes";
import { drawUpdate } from "./update";

/** `live` sends several snapshots per second. On a busy machine, reading the site can take a few seconds. */
const SILENT_MS = 5000;
const RECONNECT_AFTER_MS = 1000;

const renderAdvice = ({ command, text }: Advice) =>
  element("li", element("p", text), element("p", "Run: ", element("code", command)));

function renderEvent({ at, text, diff = [] }: TimelineEvent): HTMLElement {
  const item = element("li", element("time", formatTime(at)), ` ${text}`);
  const lines = diff.map((line) => element(line.startsWith("+") ? "ins" : "del", `${line}\n`));
  if (diff.length > 0) item.append(element("pre", ...lines));
  return item;
}

function formatTraffic({ balancers, traffic }: PageData): string {
  const names = balancers.map(({ address, name }) =>
    address === "-" ? name : `${name} (${address})`,
  );
  const prefix = names.length > 0 ? `${names.join(", ")}: ` : "";
  if (!traffic) return `${prefix}traffic is not measured`;
  const { errors, p95, requests } = traffic;
  const speed = p95 === undefined ? "" : ` · 95 % within ${p95} ms`;
  // Each balancer of a Swarm counts only its own requests.
  const scope = balancers.length > 1 ? " on this machine" : "";
  return `${prefix}${formatRequests(requests)}${scope} · ${formatErrors(errors)}${speed}`;
}

function formatVisits({ lost, sent, why }: TestTraffic): string {
  if (sent === 0) return why ? `No requests were sent: ${why}` : "";
  return `${sent} requests sent, ${lost} lost${why ? ` (last cause: ${why})` : ""}`;
}

function drawHeader(tone: string, headline: string, detail: string, title = headline): void {
  document.body.className = tone;
  if (document.title !== title) document.title = title;
  setText("headline", headline);
  setText("traffic", detail);
}

let lastDrawnAt: number | undefined;

function draw(data: PageData & { visits: TestTraffic }): void {
  const { closed, events, headline, history, nodes, problems, stack, story, tone, visits } = data;
  lastDrawnAt = Date.now();
  drawHeader(tone, headline, formatTraffic(data), `${headline}: site of stack ${stack}`);
  // A disabled button would lose the keyboard's focus.
  byId("visit").ariaDisabled = String(visits.isSending);
  setText("visits", formatVisits(visits));
  drawList("closed", closed ? [closed] : [], renderAdvice);
  drawList("problems", problems, renderAdvice);
  drawUpdate(story);
  drawNodes(nodes);
  drawCharts(history);
  drawList("events", events, renderEvent);
}

/** Greys out the page, because nothing on it is known to be true any more. */
function drawStale(reason: string): void {
  const since = lastDrawnAt ? ` Everything below is from ${formatTime(lastDrawnAt)}.` : "";
  drawHeader("stale", "No current data", `${reason}${since}`);
  byId("visit").ariaDisabled = "true";
}

let silence: number | undefined;

function expectMessage(): void {
  clearTimeout(silence);
  silence = setTimeout(() => drawStale("npx scaling-lab live sends no news."), SILENT_MS);
}

function connect(): void {
  const source = new EventSource("events");
  source.addEventListener("message", ({ data }: MessageEvent<string>) => {
    const message = JSON.parse(data) as PageMessage;
    expectMessage();
    if ("unreadable" in message) drawStale(`The site cannot be read: ${message.unreadable}.`);
    else draw(message);
  });
  // Some browsers do not reconnect by themselves after a refused connection.
  source.addEventListener("error", () => {
    source.close();
    clearTimeout(silence);
    drawStale("npx scaling-lab live has stopped.");
    setTimeout(connect, RECONNECT_AFTER_MS);
  });
}

byId("visit").addEventListener("click", () => {
  if (byId("visit").ariaDisabled === "true") return;
  fetch("visits", { method: "POST" }).catch(({ message }: Error) => {
    setText("visits", formatVisits({ isSending: false, sent: 0, lost: 0, why: message }));
  });
});
expectMessage();
connect();
