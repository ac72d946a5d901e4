import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { placeOf } from "../lib/checks/freePorts";
import { readTemplate } from "../lib/haproxy/template";
import { follow } from "../tools/autoscale";
import type { Moment } from "../tools/autoscale/decide";
import { command } from "../tools/cli/command";
import { readWhole } from "../tools/cli/parseIntOption";
import { sendDuring, type Exchange, type Rate } from "../tools/live/load";
import { program } from "../tools/setup/paths";
import { escapeHtml, toPage } from "./reportPage";
import { withSite } from "./temporarySite";

const STACK = "blackfriday";
const RULE = join(__dirname, "rule.ts");
const FOLDER = join(program, "report");
const MOST_NODES = 10;
/** Each answer takes so long, and each node handles so many requests at the same time: 25 per second. */
const ANSWER_MS = 200;
const CAPACITY = 5;
/** The answers of the first node take longer, and so long that they are late. */
const SLOW_MS = 600;
const LATE_MS = 500;

const BILL =
  "Each minute of a node costs 2 €, each lost request 10 cents, and each answer after more than 0.5 s 1 cent.";

/** One run of the command. */
export interface Attempt {
  /** Seed and duration of the traffic. */
  day: string;
  /** The text of rule.ts. */
  rule: string;
  /** HAProxy's algorithm. */
  balance: string;
  /** The requests that were sent in each second, and how many nodes have answered them. */
  seconds: { sent: number; lost: number; late: number; nodes: number }[];
}

/** Requests per second of a day with a sale every 90 s. The seed decides when a sale begins and how many visitors come. */
export const planDay =
  (seed: string): Rate =>
  (second) => {
    const chance = (what: string) => placeOf(`${seed} ${what} ${Math.floor(second / 90)}`) / 255;
    const since = (second % 90) - 45 * chance("begin");
    // It grows for 30 s, lasts for 10 s, and ends within 5 s.
    const share = Math.max(0, Math.min(1, since / 30, 9 - since / 5));
    return 20 + (40 + 120 * chance("visitors")) * share;
  };

export const count = (exchanges: Exchange[], seconds: number): Attempt["seconds"] =>
  Array.from({ length: seconds }, (_, second) => {
    const sent = exchanges.filter(({ at }) => Math.floor(at / 1000) === second);
    const answered = sent.filter(({ lost }) => !lost);
    const late = answered.filter(({ took }) => took > LATE_MS).length;
    const nodes = new Set(answered.map(({ node }) => node)).size;
    return { sent: sent.length, lost: sent.length - answered.length, late, nodes };
  });

export function describe({ balance, seconds }: Attempt, i: number): string {
  const [sent, lost, late, nodes] = (["sent", "lost", "late", "nodes"] as const).map((what) =>
    seconds.reduce((sum, second) => sum + second[what], 0),
  );
  const bill = (2 * nodes) / 60 + lost / 10 + late / 100;
  const work = `${(nodes / 60).toFixed(1)} minutes of nodes and ${balance}`;
  return `Attempt ${i + 1}: ${bill.toFixed(0)} €. Of ${sent} requests, ${lost} were lost and ${late} late, with ${work}.`;
}

/** Draws what happened in each second. All plots have the same scales: one request per second is 1 high. */
function plot({ seconds }: Attempt): string {
  const perNode = (1000 * CAPACITY) / ANSWER_MS;
  const width = 750;
  const height = MOST_NODES * perNode;
  const draw = (read: (second: (typeof seconds)[0]) => number, style: string) => {
    const steps = seconds.map((it, second) => `L${second} ${height - read(it)}h1`);
    return `<path ${style} d="M0 ${height}${steps.join("")}V${height}"/>`;
  };
  const texts = [
    ...[50, 100, 150, 200].map((rate) => [0, height - rate, `${rate}/s`]),
    ...seconds.flatMap((_, i) =>
      i % 30 ? [] : [[(width * i) / seconds.length, height + 18, `${i} s`]],
    ),
  ];
  return `<svg viewBox="0 0 ${width} ${height + 20}" fill="currentColor">
    <g transform="scale(${width / seconds.length} 1)">
      ${draw(({ sent }) => sent, 'fill="#c0392b"')}
      ${draw(({ lost, sent }) => sent - lost, 'fill="#e69f00"')}
      ${draw(({ late, lost, sent }) => sent - lost - late, 'fill="#2e9e5b"')}
      ${draw(({ nodes }) => perNode * nodes, 'fill="none" stroke="currentColor" vector-effect="non-scaling-stroke"')}
    </g>
    ${texts.map(([x, y, text]) => `<text x="${x}" y="${y}">${text}</text>`).join("")}
  </svg>`;
}

const COLOURS =
  "Green requests were answered in time, orange ones late, and red ones not at all. The line is what the nodes can answer.";

export function toHtml(attempt: Attempt, i: number): string {
  const rule = escapeHtml(attempt.rule);
  const details = `<details><summary>The rule</summary><pre>${rule}</pre></details>`;
  const [title, text] = describe(attempt, i).split(/\. (.*)/);
  return `<h2>${title}</h2><p>${text}</p>${plot(attempt)}${details}`;
}

export default command({
  about: "Sends the traffic of sales to your rule of the autoscaler, and shows its bill.",
  details: "The rule is in workshop/rule.ts. report/blackfriday.html compares your attempts.",
  supports: "independent",
  touches: ["temporary", "files", "machine"],
  options: {
    seconds: { value: "SECONDS", about: "duration of the traffic, from 60; default 180" },
    seed: { value: "TEXT", about: "another text means other traffic; default 1" },
  },
  async run({ seconds: asked = "180", seed = "1" }) {
    const seconds = readWhole("seconds", asked, 60, 3600);
    const { chooseNodes } = (await import(RULE)) as typeof import("./rule");
    const choose = (moments: Moment[]) => {
      const nodes = Math.ceil(chooseNodes(moments));
      if (nodes >= 1 && nodes <= MOST_NODES) return nodes;
      throw new Error(`workshop/rule.ts: got ${nodes}, expected 1 to ${MOST_NODES} nodes`);
    };
    const settings = {
      // Each student on a machine has another clone.
      namePrefix: `${STACK}-${createHash("sha256").update(program).digest("hex").slice(0, 6)}-`,
      nodeCapacity: CAPACITY,
      stickySessions: "false",
      appEnv: JSON.stringify({ DELAY_MS: String(ANSWER_MS) }),
    };
    const exchanges = await withSite(STACK, settings, async ({ url, nodeUrls }, signal) => {
      const headers = { "content-type": "application/json" };
      const body = JSON.stringify({ delay: SLOW_MS });
      await fetch(`${nodeUrls[0]}/delay`, { method: "POST", headers, body });
      console.log(`${seconds} s of traffic`);
      const end = new AbortController();
      const scaling = follow(STACK, "nodeCount", choose, false, end.signal);
      const day = delay(1000 * seconds, undefined, { signal });
      return sendDuring(url, planDay(seed), () => Promise.race([day, scaling])).finally(() => {
        end.abort();
        return scaling;
      });
    });
    const attempt = {
      day: `${seed}, ${seconds} s`,
      rule: readFileSync(RULE, "utf8"),
      balance: /^ {2}balance (.+)$/m.exec(readTemplate())![1],
      seconds: count(exchanges, seconds),
    };
    const file = join(FOLDER, "blackfriday.json");
    const before = existsSync(file) ? (JSON.parse(readFileSync(file, "utf8")) as Attempt[]) : [];
    mkdirSync(FOLDER, { recursive: true });
    writeFileSync(file, JSON.stringify([...before, attempt]));
    const same = [...before, attempt].filter(({ day }) => day === attempt.day);
    const content = [`<p>${BILL}</p><p>${COLOURS}</p>`, ...same.map(toHtml)].join("\n");
    writeFileSync(join(FOLDER, "blackfriday.html"), toPage("Black Friday", content));
    console.log(`\n${same.map(describe).join("\n")}\n\n${BILL}`);
    console.log("The plots are in report/blackfriday.html.");
  },
});
