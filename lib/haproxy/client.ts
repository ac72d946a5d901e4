/** Sends requests to the configurator in `ha`, for the provider and the tools. */
import type { ControlReply, ControlRequest, RefusalCode } from "./protocol/control";
import type { WatchReply } from "./protocol/watch";
import { connectDocker } from "../engine/connect";
import { runInContainer } from "../engine/exec";

const COMMAND = ["configurator", "call"];
const USER = "haproxy";
/** Where images/ha/src/pushed.ts stores the balancer's last update. All versions keep the file at this path. */
export const PUSHED_FILE = "/var/lib/configurator/declaration.json";

/** The result of a request to the configurator. */
export type ControlOutcome =
  | Extract<ControlReply, { done: true }>
  /** The configurator has refused the request, for this reason. */
  | { refused: string; code?: RefusalCode }
  /** There was no response, because the container or the configurator is not running or has stopped. */
  | { unavailable: string };

export interface ControlCallOptions {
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
export async function callConfigurator(
  balancer: string,
  request: ControlRequest,
  { onProgress, signal }: ControlCallOptions = {},
): Promise<ControlOutcome> {
  let outcome: ControlOutcome | undefined;
  const onReply = (reply: ControlReply) => {
    if ("progress" in reply) onProgress?.(reply.progress, reply.waitingFor);
    else if ("error" in reply) outcome = { refused: reply.error, code: reply.code };
    else outcome = reply;
  };
  try {
    const reason = await call(balancer, request, onReply, signal);
    return outcome ?? { unavailable: reason };
  } catch (error) {
    signal?.throwIfAborted();
    const { State } = await connectDocker().getContainer(balancer).inspect();
    return { unavailable: `${(error as Error).message} (the container is ${State.Status})` };
  }
}

/**
 * Streams the reports of the configurator in a running balancer, until the signal aborts or the configurator exits.
 *
 * @param balancer name or id of the balancer's container
 * @returns why the stream closed
 * @throws Error if there is no such container or no engine, or if the signal aborts
 */
export const watchConfigurator = (
  balancer: string,
  onReply: (reply: WatchReply) => void,
  signal: AbortSignal,
): Promise<string> => call(balancer, { do: "watch" }, onReply, signal);

/** The balancer also treats U+2028 and U+2029 as line ends, and JSON does not escape them. */
const escapeLineSeparators = (json: string) =>
  json.replace(/[\u2028\u2029]/g, (separator) => `\\u${separator.charCodeAt(0).toString(16)}`);

/** @returns why the connection closed, for use if there was no response */
async function call<Reply>(
  balancer: string,
  request: ControlRequest,
  onReply: (reply: Reply) => void,
  signal?: AbortSignal,
): Promise<string> {
  let runtimeMessage = "";
  const { stderr } = await runInContainer(connectDocker().getContainer(balancer), COMMAND, {
    user: USER,
    stdin: `${escapeLineSeparators(JSON.stringify(request))}\n`,
    keepsStdinOpen: request.do === "watch",
    onLine(line) {
      // If the command could not be started, the line is a message of the container runtime.
      if (line.startsWith("{")) onReply(JSON.parse(line) as Reply);
      else runtimeMessage = line;
    },
    signal,
  });
  return stderr.trim() || runtimeMessage || "the configurator closed the connection";
}
