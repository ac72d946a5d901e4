/** Checks in the logs of the nodes that no POST was sent twice. */
import { PassThrough, type Readable } from "node:stream";
import { createInterface } from "node:readline";
import type Docker from "dockerode";
import { poll } from "../../../lib/engine/poll";
import { STACK_LABEL, ROLE_LABEL } from "../../../lib/engine/labels";
import type { LabCheckout } from "../lab/checkout";
import type { Exchange } from "./load";

const CATCH_UP = { everyMs: 100, withinMs: 10_000 };

type Labels = Record<string, string>;

/** Manually added nodes have no role. */
const isNode = (labels: Labels) => [undefined, "backend"].includes(labels[ROLE_LABEL]);

/**
 * Follows the logs of all nodes of a lab, including nodes that start later. When a POST arrives, the
 * application writes a line with its URL, which contains the id.
 */
export class PostWitness {
  private readonly seen = new Set<string>();
  private readonly arrivals = new Map<string, number>();
  private readonly streams: Readable[] = [];

  private constructor(private readonly engine: Docker) {}

  static async watch({ host: { engine }, stack }: LabCheckout): Promise<PostWitness> {
    const witness = new PostWitness(engine);
    const label = [`${STACK_LABEL}=${stack}`];
    const events = (await engine.getEvents({
      filters: { label, type: ["container"], event: ["start"] },
    })) as Readable;
    witness.streams.push(events);
    createInterface({ input: events }).on("line", (line) => {
      const { id, Actor } = JSON.parse(line) as { id: string; Actor: { Attributes: Labels } };
      if (isNode(Actor.Attributes)) void witness.follow(id);
    });
    const running = await engine.listContainers({ filters: { label } });
    const nodes = running.filter(({ Labels }) => isNode(Labels));
    await Promise.all(nodes.map(({ Id }) => witness.follow(Id)));
    return witness;
  }

  /**
   * Waits until the logs contain all successful POSTs.
   *
   * @returns ids of the POSTs that reached nodes more than once
   * @throws if the logs contain none of the successful POSTs, because the check would then prove nothing
   */
  async findRepeated(exchanges: readonly Exchange[]): Promise<string[]> {
    const posts = exchanges.flatMap(({ id, lost }) => (id ? [{ id, lost }] : []));
    const successful = posts.filter(({ lost }) => lost === undefined);
    const countUnseen = () => successful.filter(({ id }) => !this.arrivals.has(id)).length;
    const unseen = await poll(
      () => Promise.resolve(countUnseen()),
      (count) => count === 0,
      CATCH_UP,
    );
    if (unseen === successful.length) throw new Error("the nodes have logged no POST");
    return posts.map(({ id }) => id).filter((id) => (this.arrivals.get(id) ?? 0) > 1);
  }

  stop(): void {
    for (const stream of this.streams) stream.destroy();
  }

  /** Reads the whole log of a container. After a restart, the container continues this log. */
  private async follow(id: string): Promise<void> {
    const options = { follow: true, stdout: true, stderr: true, timestamps: true } as const;
    // The container may already have been removed.
    const raw = await this.engine
      .getContainer(id)
      .logs(options)
      .catch(() => undefined);
    if (raw === undefined) return;
    const lines = new PassThrough();
    this.streams.push(raw as Readable);
    this.engine.modem.demuxStream(raw, lines, lines);
    createInterface({ input: lines }).on("line", (line) => {
      const arrival = / app: POST \S*[?&]id=(\S+) received$/.exec(line);
      // A line with the same text and time was read before the container restarted.
      if (arrival === null || this.seen.has(`${id} ${line}`)) return;
      this.seen.add(`${id} ${line}`);
      this.arrivals.set(arrival[1], (this.arrivals.get(arrival[1]) ?? 0) + 1);
    });
  }
}
