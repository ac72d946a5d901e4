/** How the lab's resources send requests to the configurator in the balancer, and how long they wait for it. */
import {
  describeCheck,
  isServing,
  pathOf,
  type ControlRequest,
} from "../lib/haproxy/protocol/control";
import { askConfigurator, type Outcome } from "../lib/haproxy/client";
import { connectDocker, orGone } from "../lib/engine/connect";
import { poll } from "../lib/engine/poll";
import type { Context } from "../plugins/resourceType";
import { Watch, type Awaited } from "./health/watch";

const RETRY_MS = 100;
/** Pause between two looks that need more of the processor. */
export const LOOK_EVERY_MS = 500;

/** Sends one request. The configurator's progress messages appear as progress of the operation. */
export function ask(
  balancer: string,
  request: ControlRequest,
  { log, signal }: Pick<Context, "log" | "signal">,
  onWaiting?: (names: string[]) => void,
): Promise<Outcome> {
  return askConfigurator(balancer, request, {
    onProgress: (line, waitingFor) => {
      log("info", line, true);
      onWaiting?.(waitingFor);
    },
    signal,
  });
}

/**
 * Sends one request, with the remaining time in ms. Returns undefined if there is nothing to wait for, and `unavailable`
 * with what does not serve yet to be called again.
 */
type Attempt = (
  deadlineMs: number,
  ask: (balancer: string, request: ControlRequest) => Promise<Outcome>,
) => Promise<Outcome | undefined>;

/**
 * Repeats a request until the configurator has done it. If the balancer is starting or restarts, the request is sent
 * again.
 *
 * @param seconds longest wait
 * @returns why the canary check has failed, if it has
 * @throws Error if the configurator refuses the request or the time of the operation is over, with the most likely
 *   cause first; earlier if waiting cannot help
 */
export async function askUntilDone(
  context: Context,
  awaited: Awaited,
  attempt: Attempt,
  { everyMs = RETRY_MS, seconds = context.timeoutSeconds } = {},
): Promise<string | undefined> {
  const { log } = context;
  const over = new AbortController();
  const signal = AbortSignal.any([context.signal, over.signal]);
  const watch = new Watch(awaited, context);
  let said = "";
  const look = async (leftMs: number) => {
    const seen = await attempt(leftMs, (balancer, request) =>
      ask(balancer, request, { log, signal }, (names) => (awaited.waitingFor = names)),
    );
    const line = seen && "unavailable" in seen ? `waiting for ${seen.unavailable}` : said;
    if (line !== said) log("info", (said = line), true);
    return seen;
  };
  const asked = poll(look, (seen) => seen === undefined || !("unavailable" in seen), {
    everyMs,
    signal,
    withinMs: seconds * 1000,
  });
  try {
    const outcome = await Promise.race([asked, watch.follow(signal)]);
    if (outcome === undefined || "done" in outcome) {
      for (const note of outcome?.notes ?? []) log("info", note);
      for (const warning of outcome?.warnings ?? []) log("warning", warning);
      return outcome?.worse;
    }
    const late = `not serving after ${seconds} s`;
    const reason = "refused" in outcome ? outcome.refused : `${late}: ${outcome.unavailable}`;
    const cause = watch.explain();
    throw new Error(cause ? `${cause}\n${reason}` : reason);
  } finally {
    over.abort();
  }
}

/**
 * Starts the balancer's container if it has stopped, because no visitor reaches a node without it.
 *
 * @param isAllowed false to only find out whether it runs
 * @returns whether it runs now; false if there is none
 */
export async function startBalancer(
  balancer: string,
  { log }: Pick<Context, "log">,
  isAllowed = true,
): Promise<boolean> {
  const container = connectDocker().getContainer(balancer);
  const found = await container.inspect().catch(orGone);
  if (found?.State.Running) return true;
  if (!found || !isAllowed) return false;
  try {
    await container.start();
    log("info", `started ha, which was ${found.State.Status}`);
  } catch (error) {
    // Another request has just started it.
    if ((error as { statusCode?: number }).statusCode !== 304) throw error;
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
 * @throws Error that names the nodes that do not serve when the time of the operation is over
 */
export const awaitServing = (balancer: string, context: Context): Promise<unknown> =>
  askUntilDone(
    context,
    { names: {}, appPort: 0 },
    async (_, ask) => {
      const outcome = await ask(balancer, { do: "cluster" });
      if (!("done" in outcome)) return outcome;
      const { declared, servers = [] } = outcome.cluster!;
      const waiting = declared.flatMap(({ name }) => {
        const server = servers.find((server) => server.name === name);
        if (isServing(server)) return [];
        const path = pathOf(outcome.cluster!, name);
        return `${name} (${server ? describeCheck(server, path) : "not in haproxy.cfg"})`;
      });
      return waiting.length > 0 ? { unavailable: waiting.join(", ") } : undefined;
    },
    { everyMs: LOOK_EVERY_MS },
  );
