import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { searchOffsetOf } from "../lib/checks/freePorts";
import { readTemplate } from "../lib/haproxy/template";
import { runAutoscaler } from "../tools/autoscale";
import type { LoadSample } from "../tools/autoscale/decide";
import { command } from "../tools/cli/command";
import { parseIntOption } from "../tools/cli/parseIntOption";
import { sendDuring, type Exchange, type Rate } from "../tools/live/load";
import { programFolder } from "../tools/setup/paths";
import { Stack } from "../tools/stack/stack";
import { escapeHtml, toPage } from "./reportPage";
import { withTemporarySite } from "./temporarySite";

const STACK = "blackfriday";
const RULE = join(__dirname, "rule.ts");
const FOLDER = join(programFolder, "report");
const MAX_NODES = 10;
/** A node needs 200 ms for a response and handles 5 requests at a time, so it serves 25 requests per second. */
const RESPONSE_MS = 200;
const CAPACITY = 5;
/** The first node is so slow that all its responses count as late. */
const SLOW_MS = 600;
const LATE_MS = 500;

const PRICES =
  "Each minute of a node costs 2 €, each lost request 10 cents, and each response after more than 0.5 s 1 cent.";

/** One run of the command. */
export interface Attempt {
  /** Seed and duration of the traffic. */
  day: string;
  /** The text of rule.ts. */
  rule: string;
  /** HAProxy's algorithm. */
  balance: string;
  /** For each second: the requests that were sent in it, and the number of nodes that served them. */
  seconds: { sent: number; lost: number; late: number; nodes: number }[];
}

/** Requests per second on a day with a sale every 90 s. The seed decides when each sale begins and how large it is. */
export const planDay =
  (seed: string): Rate =>
  (second) => {
    const random = (name: string) =>
      searchOffsetOf(`${seed} ${name} ${Math.floor(second / 90)}`) / 255;
    const sinceStart = (second % 90) - 45 * random("begin");
    // A sale ramps up for 30 s, stays at its peak for 10 s, and ramps down within 5 s.
    const intensity = Math.max(0, Math.min(1, sinceStart / 30, 9 - sinceStart / 5));
    return 20 + (40 + 120 * random("visitors")) * intensity;
  };

export const countPerSecond = (exchanges: Exchange[], seconds: number): Attempt["seconds"] =>
  Array.from({ length: seconds }, (_, second) => {
    const sent = exchanges.filter(({ at }) => Math.floor(at / 1000) === second);
    const served = sent.filter(({ lost }) => !lost);
    const late = served.filter(({ took }) => took > LATE_MS).length;
    const nodes = new Set(served.map(({ node }) => node)).size;
    return { sent: sent.length, lost: sent.length - served.length, late, nodes };
  });

/** Formats the bill of an attempt, and what it consists of. */
export function formatAttempt({ balance, seconds }: Attempt, index: number): string {
  const total = (key: keyof Attempt["seconds"][number]) =>
    seconds.reduce((sum, second) => sum + second[key], 0);
  const sent = total("sent");
  const lost = total("lost");
  const late = total("late");
  const nodeMinutes = total("nodes") / 60;
  const bill = 2 * nodeMinutes + lost / 10 + late / 100;
  return (
    `Attempt ${index + 1}: ${bill.toFixed(0)} €. ` +
    `Of ${sent} requests, ${lost} were lost and ${late} late, ` +
    `with ${nodeMinutes.toFixed(1)} node-minutes and ${balance}.`
  );
}

/** Plots an attempt as SVG. All plots have the same scale: one request per second is one unit high. */
function plot({ seconds }: Attempt): string {
  const perNode = (1000 * CAPACITY) / RESPONSE_MS;
  const width = 750;
  const height = MAX_NODES * perNode;
  const draw = (read: (second: (typeof seconds)[0]) => number, style: string) => {
    const steps = seconds.map((counts, second) => `L${second} ${height - read(counts)}h1`);
    return `<path ${style} d="M0 ${height}${steps.join("")}V${height}"/>`;
  };
  const labels = [50, 100, 150, 200].map((rate) => [0, height - rate, `${rate}/s`]);
  for (let second = 0; second < seconds.length; second += 30) {
    labels.push([(width * second) / seconds.length, height + 18, `${second} s`]);
  }
  return `<svg viewBox="0 0 ${width} ${height + 20}" fill="currentColor">
    <g transform="scale(${width / seconds.length} 1)">
      ${draw(({ sent }) => sent, 'fill="#c0392b"')}
      ${draw(({ lost, sent }) => sent - lost, 'fill="#e69f00"')}
      ${draw(({ late, lost, sent }) => sent - lost - late, 'fill="#2e9e5b"')}
      ${draw(({ nodes }) => perNode * nodes, 'fill="none" stroke="currentColor" vector-effect="non-scaling-stroke"')}
    </g>
    ${labels.map(([x, y, text]) => `<text x="${x}" y="${y}">${text}</text>`).join("")}
  </svg>`;
}

const LEGEND =
  "Green requests were served in time, orange ones were late, and red ones were lost. The line is the capacity of the nodes.";

export function renderAttempt(attempt: Attempt, index: number): string {
  const rule = escapeHtml(attempt.rule);
  const details = `<details><summary>The rule</summary><pre>${rule}</pre></details>`;
  const [title, text] = formatAttempt(attempt, index).split(/\. (.*)/);
  return `<h2>${title}</h2><p>${text}</p>${plot(attempt)}${details}`;
}

export default command({
  about: "Tests your autoscaling rule with the traffic of a sale, and shows its bill.",
  details: "The rule is in workshop/rule.ts. report/blackfriday.html compares your attempts.",
  supports: "independent",
  touches: ["temporary", "files", "machine"],
  options: {
    seconds: { value: "SECONDS", about: "duration of the traffic, from 60; default 180" },
    seed: { value: "TEXT", about: "a different seed gives different traffic; default 1" },
  },
  async run({ seconds: secondsOption = "180", seed = "1" }, _operands, context) {
    const seconds = parseIntOption("seconds", secondsOption, 60, 3600);
    const { chooseNodes } = (await import(RULE)) as typeof import("./rule");
    const choose = (moments: LoadSample[]) => {
      const nodes = Math.ceil(chooseNodes(moments));
      if (nodes >= 1 && nodes <= MAX_NODES) return nodes;
      throw new Error(`workshop/rule.ts: got ${nodes}, expected 1 to ${MAX_NODES} nodes`);
    };
    const settings = {
      // Students who share a machine have different clones, and so get different container names.
      namePrefix: `${STACK}-${createHash("sha256").update(programFolder).digest("hex").slice(0, 6)}-`,
      nodeCapacity: CAPACITY,
      stickySessions: "false",
      appEnv: JSON.stringify({ DELAY_MS: String(RESPONSE_MS) }),
    };
    const stack = new Stack(STACK);
    const exchanges = await withTemporarySite(
      context,
      stack,
      settings,
      async ({ url, nodeUrls }, signal) => {
        const headers = { "content-type": "application/json" };
        const body = JSON.stringify({ delay: SLOW_MS });
        await fetch(`${nodeUrls[0]}/delay`, { method: "POST", headers, body });
        console.log(`${seconds} s of traffic`);
        const scalingController = new AbortController();
        const scaling = runAutoscaler(stack, "nodeCount", choose, false, scalingController.signal);
        const day = delay(1000 * seconds, undefined, { signal });
        return sendDuring(url, planDay(seed), () => Promise.race([day, scaling])).finally(() => {
          scalingController.abort();
          return scaling;
        });
      },
    );
    const attempt = {
      day: `${seed}, ${seconds} s`,
      rule: readFileSync(RULE, "utf8"),
      balance: /^ {2}balance (.+)$/m.exec(readTemplate())![1],
      seconds: countPerSecond(exchanges, seconds),
    };
    const file = join(FOLDER, "blackfriday.json");
    const earlier = existsSync(file) ? (JSON.parse(readFileSync(file, "utf8")) as Attempt[]) : [];
    mkdirSync(FOLDER, { recursive: true });
    writeFileSync(file, JSON.stringify([...earlier, attempt]));
    const comparable = [...earlier, attempt].filter(({ day }) => day === attempt.day);
    const content = [`<p>${PRICES}</p><p>${LEGEND}</p>`, ...comparable.map(renderAttempt)].join(
      "\n",
    );
    writeFileSync(join(FOLDER, "blackfriday.html"), toPage("Black Friday", content));
    console.log(`\n${comparable.map(formatAttempt).join("\n")}\n\n${PRICES}`);
    console.log("The plots are in report/blackfriday.html.");
  },
});
