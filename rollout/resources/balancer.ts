/** How the lab's resources send requests to the configurator in the balancer, and how long they wait for it. */
import { connectDocker, ignoreNotFound } from "../../lib/engine/connect";
import { ignoreRefusal } from "../../lib/engine/errors";
import { poll } from "../../lib/engine/poll";
import { callConfigurator, type ControlOutcome } from "../../lib/haproxy/client";
import { NodeFailure, pathOf, type ControlRequest } from "../../lib/haproxy/protocol/control";
import { formatCheckResult, isServing } from "../../lib/haproxy/serverStatus";
import type { Context } from "../../lib/provider/resourceType";
import { formatStarted } from "./health/restartLines";
import { StartupWatcher, type WatchTargets } from "./health/watch";

const RETRY_MS = 100;
/** Interval for polls that cost more CPU time. */
export const SLOW_POLL_INTERVAL_MS = 500;

/** Sends one request. The configurator's progress messages appear as progress of the operation. */
export function sendToBalancer(
  balancer: string,
  request: ControlRequest,
  { log, signal }: Pick<Context, "log" | "signal">,
  onWaiting?: (names: string[]) => void,
): Promise<ControlOutcome> {
  return callConfigurator(balancer, request, {
    onProgress: (line, waitingFor) => {
      log("info", line, true);
      onWaiting?.(waitingFor);
    },
    signal,
  });
}

/**
 * Sends one request, given the remaining time in ms. Returns undefined if there is nothing to wait for. To be called
 * again, returns `unavailable` with the names of what does not serve yet.
 */
type Attempt = (
  deadlineMs: number,
  send: (balancer: string, request: ControlRequest) => Promise<ControlOutcome>,
) => Promise<ControlOutcome | undefined>;

/**
 * Retries a request until the configurator has completed it, for example while the balancer starts or restarts.
 * Meanwhile, a {@link StartupWatcher} checks the containers in `awaited` for crashes.
 *
 * @param seconds the timeout
 * @returns the reply, whose notes and warnings are shown already
 * @throws Error if the configurator refuses the request or on a timeout, with the most likely cause first; before the
 *   timeout if waiting cannot help
 */
export async function retryUntilDone(
  context: Context,
  awaited: WatchTargets,
  attempt: Attempt,
  { everyMs = RETRY_MS, seconds = context.timeoutSeconds } = {},
): Promise<Partial<Extract<ControlOutcome, { done: true }>>> {
  const { log } = context;
  const finished = new AbortController();
  const signal = AbortSignal.any([context.signal, finished.signal]);
  const watch = new StartupWatcher(awaited, context);
  const send = (balancer: string, request: ControlRequest) =>
    sendToBalancer(balancer, request, { log, signal }, (names) => {
      awaited.waitingFor = names;
    });
  let lastLine = "";
  const tryOnce = async (leftMs: number) => {
    const outcome = await attempt(leftMs, send);
    const line =
      outcome && "unavailable" in outcome ? `waiting for ${outcome.unavailable}` : lastLine;
    if (line !== lastLine) {
      lastLine = line;
      log("info", line, true);
    }
    return outcome;
  };
  const isFinal = (outcome?: ControlOutcome) =>
    outcome === undefined || !("unavailable" in outcome);
  const polling = poll(tryOnce, isFinal, {
    everyMs,
    signal,
    withinMs: seconds * 1000,
  });
  try {
    const outcome = await Promise.race([polling, watch.follow(signal)]);
    if (outcome === undefined || "done" in outcome) {
      for (const note of outcome?.notes ?? []) log("info", note);
      for (const warning of outcome?.warnings ?? []) log("warning", warning);
      return outcome ?? {};
    }
    const timedOut = `not serving after ${seconds} s`;
    const reason = "refused" in outcome ? outcome.refused : `${timedOut}: ${outcome.unavailable}`;
    const cause = watch.explain();
    if (cause) throw new NodeFailure(`${cause}\n${reason}`);
    // Every released balancer reports its deadline with these words.
    const hints = reason.startsWith("not serving ") ? await watch.explainTimeout(reason) : [];
    const message = [reason, ...hints].join("\n");
    if ("refused" in outcome && outcome.code === "node-failed") throw new NodeFailure(message);
    throw new Error(message);
  } finally {
    finished.abort();
  }
}

/** The engine refuses to start the stopped balancer, so the site is down. */
export class BalancerCannotStart extends Error {}

/**
 * Starts the balancer's container if it has stopped, because no visitor reaches a node without it.
 *
 * @param mayStart false to only check whether the balancer is running
 * @returns whether the balancer is running now; false if it has no container
 */
export async function startBalancer(
  balancer: string,
  { log }: Pick<Context, "log">,
  mayStart = true,
): Promise<boolean> {
  const container = connectDocker().getContainer(balancer);
  const info = await container.inspect().catch(ignoreNotFound);
  if (info?.State.Running) return true;
  if (!info || !mayStart) return false;
  try {
    await container.start();
    log("info", formatStarted("ha", info.State.Status));
  } catch (error) {
    ignoreRefusal(error);
    throw new BalancerCannotStart((error as Error).message, { cause: error });
  }
  return true;
}

/** Turns container ids by node name into node names by container id. */
export function nameById(containers: Record<string, string>): Record<string, string> {
  return Object.fromEntries(Object.entries(containers).map(([name, id]) => [id, name]));
}

/**
 * Waits until HAProxy has passed a health check of each declared node.
 *
 * @throws Error on a timeout, with the names of the nodes that do not serve
 */
export const awaitServing = (balancer: string, context: Context): Promise<unknown> =>
  retryUntilDone(
    context,
    { names: {}, appPort: 0 },
    async (_, send) => {
      const outcome = await send(balancer, { do: "cluster" });
      if (!("done" in outcome)) return outcome;
      const { declared, servers = [] } = outcome.cluster!;
      const waiting = declared.flatMap(({ name }) => {
        const server = servers.find((server) => server.name === name);
        if (isServing(server)) return [];
        const path = pathOf(outcome.cluster!, name);
        return `${name} (${server ? formatCheckResult(server, path) : "not in haproxy.cfg"})`;
      });
      return waiting.length > 0 ? { unavailable: waiting.join(", ") } : undefined;
    },
    { everyMs: SLOW_POLL_INTERVAL_MS },
  );
