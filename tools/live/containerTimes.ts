import { addAbortSignal, type Readable } from "node:stream";
import { connectDocker } from "../../lib/engine/connect";
import { Lines } from "../../lib/engine/output";

interface ContainerEvent {
  id: string;
  timeNano: number;
}

/**
 * Records from Docker's events when containers start and stop, until the signal aborts or the engine stops.
 *
 * @param times receives the clock time of the last start or stop by container id, ms
 * @param since clock time, ms; Docker replays the events since then
 */
export async function followTimes(
  times: Map<string, number>,
  since: number,
  signal: AbortSignal,
): Promise<void> {
  const filters = { type: ["container" as const], event: ["start", "die", "pause", "unpause"] };
  const events = await connectDocker().getEvents({ since: Math.floor(since / 1000), filters });
  const lines = new Lines((line) => {
    const { id, timeNano } = JSON.parse(line) as ContainerEvent;
    times.set(id, timeNano / 1e6);
  });
  addAbortSignal(signal, events as Readable).setEncoding("utf8");
  for await (const text of events) lines.take(text as string);
}
