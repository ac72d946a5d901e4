/** Sends requests to the configurator in `ha`, for the provider and the tools. */
import type { ControlReply, ControlRequest, RollRequest } from "./protocol/control";
import type { WatchReply } from "./protocol/watch";
import { connectDocker } from "../engine/connect";
import { runInContainer } from "../engine/exec";

const COMMAND = ["configurator", "call"];
const USER = "haproxy";
/** Prints the `drainTimeout` that the balancer has from its last update. All versions have the file in this place. */
const PRINT_DRAIN_TIMEOUT = "require('/var/lib/configurator/declaration.json').drainTimeout";

/** The result of a request to the configurator. */
export type Outcome =
  | Extract<ControlReply, { done: true }>
  /** The configurator has refused the request, for this reason. */
  | { refused: string }
  /** There was no answer. The container or the configurator does not run, or has stopped. */
  | { unavailable: string };

export interface AskOptions {
  /** Called with each progress message, and with the names of the nodes that do not serve yet. */
  onProgress?: (line: string, waitingFor: string[]) => void;
  /** Stops waiting. */
  signal?: AbortSignal;
}

/**
 * Sends a request to the configurator in a running balancer.
 *
 * @param balancer name or id of the balancer's container
 * @throws Error if there is no such container or no engine, or if the signal aborts
 */
export async function askConfigurator(
  balancer: string,
  request: ControlRequest,
  { onProgress, signal }: AskOptions = {},
): Promise<Outcome> {
  let outcome: Outcome | undefined;
  const onReply = (reply: ControlReply) => {
    if ("progress" in reply) onProgress?.(reply.progress, reply.waitingFor);
    else outcome = "error" in reply ? { refused: reply.error } : reply;
  };
  try {
    const sent = request.do === "roll" ? await keepTimeToStart(balancer, request, signal) : request;
    const end = await call(balancer, sent, onReply, signal);
    return outcome ?? { unavailable: end };
  } catch (error) {
    signal?.throwIfAborted();
    const { State } = await connectDocker().getContainer(balancer).inspect();
    return { unavailable: `${(error as Error).message} (the container is ${State.Status})` };
  }
}

/**
 * Receives what the configurator in a running balancer reports, until the signal aborts or the configurator ends.
 *
 * @param balancer name or id of the balancer's container
 * @returns why it ended
 * @throws Error if there is no such container or no engine, or if the signal aborts
 */
export const watchConfigurator = (
  balancer: string,
  onReply: (reply: WatchReply) => void,
  signal: AbortSignal,
): Promise<string> => call(balancer, { do: "watch" }, onReply, signal);

/**
 * The balancer subtracts its present `drainTimeout` from the deadline. In the first step of an update, this is still the
 * previous value, and the rest is the time in which new nodes have to serve.
 */
async function keepTimeToStart(
  balancer: string,
  request: RollRequest,
  signal?: AbortSignal,
): Promise<RollRequest> {
  const { arrived, deadlineMs, drainTimeout } = request;
  if (drainTimeout === undefined || arrived.length === 0) return request;
  const command = ["node", "-p", PRINT_DRAIN_TIMEOUT];
  const container = connectDocker().getContainer(balancer);
  const { exitCode, stdout } = await runInContainer(container, command, { user: USER, signal });
  // Before the first push there is no file, and nothing to wait for.
  const present = exitCode === 0 ? Number(stdout) : drainTimeout;
  return { ...request, deadlineMs: deadlineMs + 1000 * (present - drainTimeout) };
}

/** @returns why the connection ended, if there was no answer */
async function call<Reply>(
  balancer: string,
  request: ControlRequest,
  onReply: (reply: Reply) => void,
  signal?: AbortSignal,
): Promise<string> {
  let said = "";
  const { stderr } = await runInContainer(connectDocker().getContainer(balancer), COMMAND, {
    user: USER,
    // The balancer also ends a line at U+2028 and U+2029.
    stdin: `${JSON.stringify(request).replace(/[\u2028\u2029]/g, (it) => `\\u${it.charCodeAt(0).toString(16)}`)}\n`,
    keepsStdinOpen: request.do === "watch",
    onLine(line) {
      // If the command could not be started, the line is a message of the container runtime.
      if (line.startsWith("{")) onReply(JSON.parse(line) as Reply);
      else said = line;
    },
    signal,
  });
  return stderr.trim() || said || "the configurator went away";
}
