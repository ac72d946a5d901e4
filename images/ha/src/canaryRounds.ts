/**
 * Turns HAProxy's table `rollout-pages` into the numbers that judgeCanary.ts compares. HAProxy counts a request when it
 * begins, under the name of the current round, and again at its response. The round therefore shows how long the
 * requests without a response have been waiting.
 */
import type { TableEntry } from "./haproxyProcess";
import { NO_REQUESTS, type Page, type Tally } from "./judgeCanary";

/** A request hangs if it has no response this long after the end of its round. */
export const HANGS_AFTER_S = 5;

/** An entry of the table; lib/haproxy/parts/rollout.hbs writes its key and its counters. */
interface Row {
  /** Empty outside a canary check. */
  round: string;
  /** The node to which the rollout routed the requests; empty if the load balancing chose the node. */
  node: string;
  page: string;
  counters: TableEntry["counters"];
}

function parseRows(entries: TableEntry[], backend: string): Row[] {
  return entries.flatMap(({ key, counters }) => {
    const [owner, round, node, ...page] = key.split(" ");
    return owner === backend ? [{ round, node, page: page.join(" "), counters }] : [];
  });
}

/** @param countOpenAs the outcome for requests without a response; undefined ignores them because they just began */
function toTally(
  requests: number,
  outcomes: number[],
  countOpenAs?: "ok" | "late" | "hanging",
): Tally {
  const [below500, clientErrors, serverErrors, broken] = outcomes;
  const open = Math.max(0, requests - below500 - serverErrors - broken);
  const ok = Math.max(0, below500 - clientErrors);
  const tally = { ...NO_REQUESTS, ok, clientErrors, serverErrors, broken };
  return countOpenAs ? { ...tally, [countOpenAs]: tally[countOpenAs] + open } : tally;
}

function add(a: Tally, b: Tally): Tally {
  const outcomes = Object.keys(a) as (keyof Tally)[];
  return {
    ...a,
    ...Object.fromEntries(outcomes.map((outcome) => [outcome, a[outcome] + b[outcome]])),
  };
}

const OUTCOMES = ["gpc0", "gpc1", "gpc2", "gpc3"];

/** Tallies the last minute's requests per page, excluding earlier canary checks. `late` counts slow responses. */
export function tallyBefore(entries: TableEntry[], backend: string): Map<string, Tally> {
  const pages = new Map<string, Tally>();
  for (const { counters, page } of parseRows(entries, backend).filter((row) => row.round === "")) {
    const outcomes = OUTCOMES.map((counter) => counters[`${counter}_rate`]);
    const tally = {
      ...toTally(counters.http_req_rate, outcomes, "hanging"),
      late: counters.gpc4_rate,
    };
    pages.set(page, add(pages.get(page) ?? NO_REQUESTS, tally));
  }
  return pages;
}

export interface CanaryRounds {
  backend: string;
  /** Names of the nodes with the new version. */
  canaries: string[];
  before: ReadonlyMap<string, Tally>;
  /** Seconds since the end of each round, by the round's name; negative for the current round. */
  rounds: ReadonlyMap<string, number>;
}

/** A page with this fraction of slow responses is slow by nature, like an export or long polling. */
const SLOW_PAGE_RATE = 0.25;

/**
 * Decides how the requests without a response count.
 *
 * @param age seconds since the end of their round
 */
function classifyOpen(age: number, before: Tally) {
  if (age < 0) return undefined;
  if (before.late > SLOW_PAGE_RATE * before.ok) return "ok";
  return age >= HANGS_AFTER_S ? "hanging" : "late";
}

/** Tallies the requests of a canary check per page. */
export function tallyPages(entries: TableEntry[], trial: CanaryRounds): Page[] {
  const { backend, before, canaries, rounds } = trial;
  const pages = new Map<string, Page>();
  for (const { counters, node, page: name, round } of parseRows(entries, backend)) {
    const age = rounds.get(round);
    if (age === undefined) continue;
    const outcomes = OUTCOMES.map((counter) => counters[counter]);
    const page = pages.get(name) ?? {
      name,
      canary: NO_REQUESTS,
      current: NO_REQUESTS,
      before: before.get(name) ?? NO_REQUESTS,
    };
    const side = canaries.includes(node) ? "canary" : "current";
    const tally = add(
      page[side],
      toTally(counters.http_req_cnt, outcomes, classifyOpen(age, page.before)),
    );
    pages.set(name, { ...page, [side]: tally });
  }
  return [...pages.values()];
}
