/**
 * Carries requests to the configurator in a balancer. A `docker exec` takes a tenth of a second, and an update sends
 * many requests, so one command passes them on one after the other.
 */
import { addAbortListener } from "node:events";
import type { Socket } from "node:net";
import { connectDocker } from "../engine/connect";
import { reportedElsewhere } from "../engine/errors";
import { startInContainer } from "../engine/exec";
import { Lines, readOutputChunks } from "../engine/output";

export const CONFIGURATOR_USER = "haproxy";

const END = "end of the replies";

/** An empty line announces each request, because only `read` notices the end of the input, and it is slow with long lines. */
const LOOP = `while read -r _; do head -n 1 | configurator call 2>&1; printf '\\n${END}\\n'; done`;

/** A connection to another machine can break unnoticed while it is idle. */
const MAX_IDLE_MS = 5000;

const idleChannels = new Set<Channel>();

export class Channel {
  private onLine?: (line: string) => void;
  private idleTimer?: NodeJS.Timeout;
  private readonly closed: Promise<void>;

  private constructor(
    private readonly balancer: string,
    private readonly stream: Socket,
  ) {
    this.closed = this.read().finally(() => this.close());
    // An idle channel has nobody to tell.
    this.closed.catch(reportedElsewhere);
  }

  /**
   * A channel that no other request uses. After the request, call `keep` or `close`.
   *
   * @param balancer name or id of the balancer's container
   * @throws if the container is not running, or if the signal aborts
   */
  static async take(balancer: string, signal?: AbortSignal): Promise<Channel> {
    signal?.throwIfAborted();
    const idle = [...idleChannels].find((channel) => channel.balancer === balancer);
    if (idle) {
      idleChannels.delete(idle);
      clearTimeout(idle.idleTimer);
      return idle;
    }
    const container = connectDocker().getContainer(balancer);
    const options = { user: CONFIGURATOR_USER, signal };
    const { stream } = await startInContainer(container, ["sh", "-c", LOOP], true, options);
    return new Channel(balancer, stream as Socket);
  }

  /** Resolves after the last reply, or when the command exits. */
  async send(request: string, onLine: (line: string) => void, signal?: AbortSignal): Promise<void> {
    const ended = Promise.withResolvers<void>();
    this.onLine = (line) => (line === END ? ended.resolve() : onLine(line));
    const abortListener = signal && addAbortListener(signal, () => this.close());
    this.stream.ref().write(`\n${request}\n`);
    await Promise.race([ended.promise, this.closed]).finally(() =>
      abortListener?.[Symbol.dispose](),
    );
  }

  /** Keeps the channel for the next request. It does not keep this process alive. */
  keep(): void {
    if (this.stream.destroyed) return;
    this.stream.unref();
    this.idleTimer = setTimeout(() => this.close(), MAX_IDLE_MS).unref();
    idleChannels.add(this);
  }

  close(): void {
    idleChannels.delete(this);
    this.stream.destroy();
  }

  private async read(): Promise<void> {
    const lines = new Lines((line) => this.onLine?.(line));
    for await (const { text } of readOutputChunks(this.stream)) lines.take(text);
    lines.end();
  }
}
