import { randomUUID } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { diffLines } from "diff";
import type {
  LabEventDetails,
  LabEvent,
  Sample,
  Views,
  WatchReply,
} from "../../../lib/haproxy/protocol/watch";

/** Time between two samples. */
const SAMPLE_EVERY_MS = 200;
/** How many events are kept for watchers that connect later. */
const MAX_EVENTS = 200;
const MAX_DIFF_LINES = 60;

/** Sends one line to a watcher. */
export type Send = (reply: WatchReply) => void;

/** Sends events, views and HAProxy's counters to watchers, such as the dashboard. Samples only while there is one. */
export class Broadcast {
  private readonly events: LabEvent[] = [];
  private lastNote = "";
  private readonly watchers = new Set<Send>();

  constructor(
    private readonly readViews: () => Promise<Views>,
    private readonly readSample: () => Promise<Sample>,
  ) {}

  /** Sends an event to the current watchers, and keeps it for later ones. */
  publish(details: LabEventDetails): void {
    const event = { id: randomUUID(), at: Date.now(), ...details };
    this.events.push(event);
    if (this.events.length > MAX_EVENTS) this.events.shift();
    for (const send of this.watchers) send({ event });
  }

  /** Logs and publishes a problem, unless it repeats the previous one. */
  reportProblem(text: string): void {
    if (text === this.lastNote) return;
    this.lastNote = text;
    console.error(text);
    this.publish({ what: "note", text });
  }

  /** Sends the stored events, and then everything new until the watcher disconnects. */
  async serve(send: Send, disconnected: Promise<void>): Promise<void> {
    for (const event of this.events) send({ event });
    this.watchers.add(send);
    void disconnected.then(() => this.watchers.delete(send));
    let lastViews = "";
    while (this.watchers.has(send)) {
      const sample = await this.readSample();
      // Nothing is awaited after the views, or they could overwrite a newer event about the update.
      const views = await this.readViews().catch(({ message }: Error) =>
        this.reportProblem(message),
      );
      const text = JSON.stringify(views);
      if (views && text !== lastViews) send({ views });
      lastViews = text;
      send({ sample });
      await delay(SAMPLE_EVERY_MS);
    }
  }
}

/** The removed and the added lines, marked with `-` and `+`. */
export function listDifferences(before: string, after: string): string[] {
  const lines = diffLines(before, after).flatMap(({ added, removed, value }) =>
    added || removed
      ? value
          .split("\n")
          .filter(Boolean)
          .map((line) => `${added ? "+" : "-"} ${line.trim()}`)
      : [],
  );
  const omitted = lines.length - MAX_DIFF_LINES;
  return omitted > 0 ? [...lines.slice(0, MAX_DIFF_LINES), `… and ${omitted} more`] : lines;
}
