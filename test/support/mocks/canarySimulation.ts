/** Simulates the traffic of a canary check and HAProxy's stick table of pages. The balancer's real code judges it. */
import { tallyBefore, tallyPages } from "../../../images/ha/src/canaryRounds";
import type { TableEntry } from "../../../images/ha/src/haproxyProcess";
import { hasUnexplainedErrors, judgeCanary, ROUNDS } from "../../../images/ha/src/judgeCanary";

const SECONDS = 20;
const POLL_INTERVAL_S = 0.25;
const BEFORE_S = 60;
const PAGES = 12;

/** What the application does with a request: a status, or no response. */
export type Result = number | "breaks" | "hangs";

export interface Request {
  page: string;
  /** Seconds since the canary check began; negative before. */
  at: number;
  isNew: boolean;
  random: () => number;
}

export interface Scenario {
  /** By default, 200. */
  respond?: (request: Request) => Result | undefined;
  /** Seconds until the response. By default, 0.05. */
  latency?: (request: Request) => number | undefined;
  /** An extra client with a sticky cookie. It requests a page every second, since a random moment of the last hour. */
  client?: (turn: number) => { page: string; result: Result };
}

export interface Load {
  perSecond: number;
  /** Fraction of the clients that use the new version. With 1, there is no control group. */
  fraction: number;
}

/** Creates a seeded generator of random numbers from 0 to 1 (mulberry32). */
function seeded(seed: number): () => number {
  let state = seed;
  return () => {
    state = (state + 0x6d2b79f5) | 0;
    let bits = Math.imul(state ^ (state >>> 15), 1 | state);
    bits = (bits + Math.imul(bits ^ (bits >>> 7), 61 | bits)) ^ bits;
    return ((bits ^ (bits >>> 14)) >>> 0) / 2 ** 32;
  };
}

const ZERO_COUNTERS: TableEntry["counters"] = {
  http_req_cnt: 0,
  gpc0: 0,
  gpc1: 0,
  gpc2: 0,
  gpc3: 0,
  gpc4: 0,
};

/** An increment of some counters in one entry of HAProxy's stick table. */
interface CounterEvent {
  at: number;
  key: string;
  counters: string[];
}

/** The counters that HAProxy increments when a request completes with this result. */
function listResultCounters(result: number | "breaks"): string[] {
  if (result === "breaks") return ["gpc3"];
  if (result >= 500) return ["gpc2"];
  return result >= 400 ? ["gpc0", "gpc1"] : ["gpc0"];
}

function listCounterEvents(
  { at, isNew, page }: Request,
  result: Result,
  latency: number,
): CounterEvent[] {
  const round = at < 0 ? "" : String(Math.floor((at * ROUNDS) / SECONDS));
  const key = `nodes ${round} ${isNew ? "spare1" : ""} GET ${page}`;
  const begun = { at, key, counters: ["http_req_cnt"] };
  if (result === "hangs") return [begun];
  const counters = listResultCounters(result);
  return [
    begun,
    { at: at + latency, key, counters: latency >= 4 ? [...counters, "gpc4"] : counters },
  ];
}

/** Half of the requests are for `/`, a quarter for `/checkout`, and the rest for ten other pages. */
function choosePage(random: number): string {
  if (random < 0.5) return "/";
  if (random < 0.75) return "/checkout";
  return `/posts/${"abcdefghijkl"[Math.floor((random - 0.75) * 4 * (PAGES - 2))]}`;
}

function generateTraffic(
  scenario: Scenario,
  { fraction, perSecond }: Load,
  random: () => number,
): CounterEvent[] {
  const events: CounterEvent[] = [];
  const pause = () => -Math.log(1 - random()) / perSecond;
  for (let at = -BEFORE_S + pause(); at < SECONDS; at += pause()) {
    const request = {
      at,
      page: choosePage(random()),
      isNew: at >= 0 && random() < fraction,
      random,
    };
    const result = scenario.respond?.(request) ?? 200;
    const latency = scenario.latency?.(request) ?? 0.05;
    events.push(...listCounterEvents(request, result, latency));
  }
  const isClientOnNew = random() < fraction;
  const clientStart = SECONDS - 3600 * random();
  if (scenario.client) {
    for (let turn = Math.ceil(Math.max(clientStart, -BEFORE_S)); turn < SECONDS; turn++) {
      const { page, result } = scenario.client(turn);
      const request = { at: turn, page, isNew: turn >= 0 && isClientOnNew, random };
      events.push(...listCounterEvents(request, result, 0.05));
    }
  }
  // Latest first, so that the caller can pop the events in order.
  return events.sort((a, b) => b.at - a.at);
}

function simulateUpdate(scenario: Scenario, load: Load, random: () => number) {
  const pending = generateTraffic(scenario, load, random);
  const table = new Map<string, TableEntry>();
  const readTable = (now: number) => {
    while (pending.length > 0 && pending.at(-1)!.at < now) {
      const { counters: names, key } = pending.pop()!;
      const counters = table.get(key)?.counters ?? { ...ZERO_COUNTERS };
      for (const name of names) counters[name]++;
      table.set(key, { key, counters });
    }
    return [...table.values()];
  };
  const asRates = readTable(0).map(({ counters, key }) => {
    const rates = Object.entries(counters).map(
      ([name, value]) => [`${name.replace("_cnt", "")}_rate`, value] as const,
    );
    return { key, counters: Object.fromEntries(rates) };
  });
  const before = tallyBefore(asRates, "nodes");
  const roundSeconds = SECONDS / ROUNDS;
  for (let now = POLL_INTERVAL_S; ; now += POLL_INTERVAL_S) {
    const completedRounds = Math.floor(now / roundSeconds);
    const ages = Array.from(
      { length: completedRounds + 1 },
      (_, i) => [String(i), now - (i + 1) * roundSeconds] as const,
    );
    const pages = tallyPages(readTable(now), {
      backend: "nodes",
      before,
      canaries: ["spare1"],
      rounds: new Map(ages),
    });
    const verdict = judgeCanary(pages, before, completedRounds);
    if (verdict === "continue") continue;
    return {
      isFailed: verdict === "fail",
      isWarned: verdict === "pass" && hasUnexplainedErrors(pages),
      seconds: now,
    };
  }
}

/** @returns the fractions of the updates that fail and that get a warning, and their mean duration */
export function simulate(scenario: Scenario, load: Load, updates: number) {
  const random = seeded(1);
  const results = Array.from({ length: updates }, () => simulateUpdate(scenario, load, random));
  const mean = (key: keyof (typeof results)[number]) =>
    results.reduce((sum, result) => sum + Number(result[key]), 0) / updates;
  return { failed: mean("isFailed"), warned: mean("isWarned"), seconds: mean("seconds") };
}

const sometimes =
  (rate: number, result: Result): Scenario["respond"] =>
  ({ random }) =>
    random() < rate ? result : undefined;

const onNewCheckout = (result: Result, rate = 1): Scenario => ({
  respond: ({ isNew, page, random }) =>
    isNew && page === "/checkout" && random() < rate ? result : undefined,
});

/** Scenarios in which the release is not at fault. */
export const GOOD: Record<string, Scenario> = {
  "nothing fails": {},
  "0.5 % of the requests always fail": { respond: sometimes(0.005, 500) },
  "10 % always fail": { respond: sometimes(0.1, 500) },
  "half always fail": { respond: sometimes(0.5, 500) },
  "5 % always return 404": { respond: sometimes(0.05, 404) },
  "2 % of the visitors always give up": { respond: sometimes(0.02, "hangs") },
  "the checkout was already broken": {
    respond: ({ page }) => (page === "/checkout" ? 500 : undefined),
  },
  "the checkout always takes 8 s": {
    latency: ({ page }) => (page === "/checkout" ? 8 : undefined),
  },
  "the new version needs 3 s to warm up": {
    latency: ({ at, isNew }) => (isNew && at < 3 ? 3 - at : undefined),
  },
  "the database fails during the check": {
    respond: ({ at, page }) => (at > 1 && page !== "/" ? 500 : undefined),
  },
  "the database hangs during the check": {
    respond: ({ at, page }) => (at > 1 && page !== "/" ? "hangs" : undefined),
  },
  "the database fails for 2 s": { respond: ({ at }) => (at > 1 && at < 3 ? 500 : undefined) },
  "the release repairs the checkout": {
    respond: ({ isNew, page }) => (!isNew && page === "/checkout" ? 500 : undefined),
  },
  "a bot probes for missing pages": {
    client: (turn) => ({ page: `/${"x".repeat(turn + 61)}.php`, result: 404 }),
  },
  "one client polls a broken page": { client: () => ({ page: "/posts/broken", result: 500 }) },
  "one client polls a page that hangs": {
    client: () => ({ page: "/posts/broken", result: "hangs" }),
  },
  "the checkout fails for one client": { client: () => ({ page: "/checkout", result: 500 }) },
};

/** Faulty releases, which the canary check has to detect. */
export const BAD: Record<string, Scenario> = {
  "every page returns 404": { respond: ({ isNew }) => (isNew ? 404 : undefined) },
  "the checkout returns 404": onNewCheckout(404),
  "the checkout returns 500": onNewCheckout(500),
  "the checkout hangs": onNewCheckout("hangs"),
  "the checkout breaks the connection": onNewCheckout("breaks"),
  "a fifth of all requests return 500": {
    respond: ({ isNew, random }) => (isNew && random() < 0.2 ? 500 : undefined),
  },
};
