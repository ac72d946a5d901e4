/** The canary check: some of the requests go to the new version, and their outcomes are compared with those of the others. */
import { setTimeout as delay } from "node:timers/promises";
import { reportDown, reportPass, reportWorse, type CanaryResult } from "./canaryReport";
import { tallyBefore, tallyPages } from "./canaryRounds";
import { backendOf, readStickTable, readWorker, type Worker } from "./haproxyProcess";
import {
  countErrors,
  judgeCanary,
  NO_REQUESTS,
  ROUNDS,
  totalErrors,
  TRUNCATED,
  type Page,
  type Tally,
} from "./judgeCanary";
import type { Wait } from "./readiness";
import { sendCommands, setState } from "./servers";
import { pairNodes, type Routing, type Successors } from "./successors";

const LOOK_EVERY_MS = 250;
/** If the last visitor came so long ago, there is nothing to compare. */
const IDLE_S = 5;
/** Number of looks at which a node may be down. A program that has just started can be too slow for a moment. */
const MOST_DOWN = 6;
/** If the new version has had no request after this time, the chosen clients are not visiting. */
const WIDEN_AFTER_MS = 2000;
const MOST_ATTEMPTS = 3;
/** Time in which HAProxy starts again and gets requests. */
const RESTART_MS = 2000;

/** The nodes are given by their names. */
interface CanaryCheck {
  /** They have the new version. */
  canaries: string[];
  /** They have the current version. There are none if the only group was stopped first. */
  current: string[];
  /** Those of `current` whose sticky clients can be sent to the canaries. */
  replaced: string[];
  before: ReadonlyMap<string, Tally>;
  /** Longest duration. */
  seconds: number;
}

export const readPagesBefore = async (backend: string) =>
  tallyBefore(await readStickTable("rollout-pages"), backend);

/**
 * Chooses the requests for the new version. The current version keeps some clients, as the control group.
 *
 * @param isWide whether all sticky clients of the replaced nodes go to the new version
 */
function planRouting({ canaries, current, replaced }: CanaryCheck, isWide: boolean): Routing {
  let moves = pairNodes(replaced, canaries);
  if (replaced.length === current.length && !isWide) {
    moves =
      moves.length === 1
        ? [{ ...moves[0], halves: [0] }]
        : moves.slice(0, Math.ceil(moves.length / 2));
  }
  const staying = canaries.map((name) => ({ from: name, to: name }));
  const fraction = canaries.length / (canaries.length + current.length);
  return { moves: [...moves, ...staying], sample: { nodes: canaries, fraction } };
}

const serversOf = ({ servers }: Worker, names: string[]) =>
  servers.filter(({ name }) => names.includes(name));

/** Compares the versions until the result is clear, or the time is over. Afterwards, all nodes get requests as usual. */
export async function runCanary(
  check: CanaryCheck,
  successors: Successors,
  wait: Omit<Wait, "deadline">,
): Promise<CanaryResult> {
  // A new worker has lost the counters and the maps. That must not let a version pass unchecked.
  for (let attempt = 1; attempt <= MOST_ATTEMPTS; attempt++) {
    const result = await compare(check, successors, wait);
    if (result) return result;
    await delay(RESTART_MS, undefined, { signal: wait.signal });
  }
  throw new Error("HAProxy keeps restarting during the canary check");
}

/** @returns undefined if HAProxy has restarted or reloaded meanwhile */
async function compare(
  check: CanaryCheck,
  successors: Successors,
  { onProgress, signal }: Omit<Wait, "deadline">,
): Promise<CanaryResult | undefined> {
  const { before, canaries, current, seconds } = check;
  const backend = backendOf(canaries[0]);
  const start = await readWorker();
  if (!start) return undefined;
  const { idleSeconds } = start.services[backend];
  const isVisited = idleSeconds >= 0 && idleSeconds < IDLE_S;
  // After stop-first, no node has had a request for a while, although visitors are there.
  const wasVisited = current.length === 0 && countErrors([...before.values()]).requests > 0;
  if (!isVisited && !wasVisited) return { notes: [], warnings: [] };
  onProgress(`canary check: comparing both versions for at most ${seconds} s`, []);

  const began = Date.now();
  const roundMs = (1000 * seconds) / ROUNDS;
  /** When each round has ended, by its name. */
  const ends = new Map<string, number>();
  const roundName = () => `${began}-${ends.size}`;
  const route = (isWide: boolean) =>
    successors.route(canaries[0], planRouting(check, isWide), 2000 * seconds);
  // HAProxy's load balancing skips a server in the state `drain`, so the version of each request is known when it begins.
  const setCanaries = (state: "drain" | "ready") =>
    sendCommands(canaries.map((name) => setState(name, state)));
  let isWide = false;
  let down = 0;
  try {
    await route(isWide);
    if (current.length > 0) await setCanaries("drain");
    await successors.beginRound(canaries[0], roundName());
    for (let worker: Worker | undefined = start; ;) {
      const hasControl = serversOf(worker, current).some(({ status }) => status.startsWith("UP"));
      await setCanaries(hasControl ? "drain" : "ready");
      await delay(LOOK_EVERY_MS, undefined, { signal });
      if (Date.now() - began >= roundMs * (ends.size + 1)) {
        ends.set(roundName(), Date.now());
        await successors.beginRound(canaries[0], roundName());
      }
      const ages = [...ends].map(([name, end]) => [name, (Date.now() - end) / 1000] as const);
      const rounds = new Map([...ages, [roundName(), -1]]);
      const table = await readStickTable("rollout-pages");
      worker = await readWorker();
      if (worker?.id !== start.id) return undefined;
      const pages = tallyPages(table, { backend, before, canaries, rounds });
      pages.push(tallyTruncated(check, pages, start, worker));

      const isDown = (names: string[]) =>
        serversOf(worker, names).some(({ status }) => status.startsWith("DOWN"));
      if (hasControl && isDown(canaries) && !isDown(current)) down++;
      if (down > MOST_DOWN) return reportDown();
      const verdict = judgeCanary(pages, before, ends.size);
      if (verdict === "fail") return reportWorse(pages);
      // A node that has been down gets the whole time.
      if (verdict === "pass" && (down === 0 || ends.size >= ROUNDS)) return reportPass(pages);

      const isUnused = totalErrors(pages, "canary").requests === 0;
      if (isUnused && !isWide && Date.now() - began > WIDEN_AFTER_MS) {
        isWide = true;
        await route(isWide);
      }
    }
  } finally {
    await successors.beginRound(canaries[0]).catch(() => undefined);
    await setCanaries("ready").catch(() => undefined);
    await successors.route(canaries[0], { moves: [] }, 0);
  }
}

/**
 * Responses that break off after their headers, as one more page. HAProxy counts them only for each server, together with
 * the connections that break earlier.
 */
function tallyTruncated(check: CanaryCheck, pages: Page[], start: Worker, now: Worker): Page {
  const total = (worker: Worker, names: string[], counter: "aborts" | "requests") =>
    serversOf(worker, names).reduce((all, server) => all + server[counter], 0);
  const tally = (requests: number, aborts: number): Tally => {
    const broken = Math.max(0, Math.min(aborts, requests));
    return { ...NO_REQUESTS, ok: requests - broken, broken };
  };
  const during = (names: string[], side: "canary" | "current") => {
    const { requests, failed } = totalErrors(pages, side);
    return tally(requests, total(now, names, "aborts") - total(start, names, "aborts") - failed);
  };
  const { canaries, current } = check;
  return {
    name: TRUNCATED,
    canary: during(canaries, "canary"),
    current: during(current, "current"),
    before: tally(total(start, current, "requests"), total(start, current, "aborts")),
  };
}
