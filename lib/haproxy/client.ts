/** Sends requests to the configurator in `ha`, for the provider and the tools. */
import type { ControlReply, ControlRequest, RefusalCode } from "./protocol/control";
import type { WatchReply } from "./protocol/watch";
import { connectDocker } from "../engine/connect";
import { runInContainer } from "../engine/exec";
import { Channel, CONFIGURATOR_USER } from "./channel";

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
    const channel = await Channel.take(balancer, signal);
    const replies = new Replies(onReply);
    await channel.send(formatRequest(request), replies.take, signal);
    // Without a response, a part of the request may be left in the channel.
    if (outcome) channel.keep();
    else channel.close();
    return outcome ?? { unavailable: replies.reason };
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
export async function watchConfigurator(
  balancer: string,
  onReply: (reply: WatchReply) => void,
  signal: AbortSignal,
): Promise<string> {
  const replies = new Replies(onReply);
  const container = connectDocker().getContainer(balancer);
  const { stderr } = await runInContainer(container, ["configurator", "call"], {
    user: CONFIGURATOR_USER,
    stdin: `${formatRequest({ do: "watch" })}\n`,
    keepsStdinOpen: true,
    onLine: replies.take,
    signal,
  });
  return stderr.trim() || replies.reason;
}

/** The balancer also treats U+2028 and U+2029 as line ends, and JSON does not escape them. */
const formatRequest = (request: ControlRequest) =>
  JSON.stringify(request).replace(
    /[\u2028\u2029]/g,
    (separator) => `\\u${separator.charCodeAt(0).toString(16)}`,
  );

/** Separates the configurator's replies from the errors of the command that carries them. */
class Replies<Reply> {
  /** Why the connection closed, for use if there was no response. */
  reason = "the configurator closed the connection";

  constructor(private readonly onReply: (reply: Reply) => void) {}

  readonly take = (line: string): void => {
    if (line.startsWith("{")) this.onReply(JSON.parse(line) as Reply);
    else if (line !== "") this.reason = line;
  };
}
