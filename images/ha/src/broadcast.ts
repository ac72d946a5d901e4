import { randomUUID } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { diffLines } from "diff";
import type {
  LabEventDetails,
  LabEvent,
  Views,
  WatchReply,
} from "../../../lib/haproxy/protocol/watch";
import { readTraffic } from "./haproxyProcess";

/** Time between two samples. */
const SAMPLE_EVERY_MS = 200;
/** How many events are kept for watchers that connect later. */
const MAX_EVENTS = 100;
const MAX_DIFF_LINES = 60;

/** Sends one line to a watcher. */
export type Send = (reply: WatchReply) => void;

/**
 * Sends events, views and HAProxy's counters to the programs that watch the lab. It reads the counters only if there
 * are such programs.
 */
export class Broadcast {
  private readonly events: LabEvent[] = [];
  private lastNote = "";
  private readonly watchers = new Set<Send>();

  constructor(private readonly readViews: () => Promise<Views>) {}

  /** Keeps an event and sends it. */
  tell(happening: LabEventDetails): void {
    const event = { id: randomUUID(), at: Date.now(), ...happening };
    this.events.push(event);
    if (this.events.length > MAX_EVENTS) this.events.shift();
    for (const send of this.watchers) send({ event });
  }

  /** Logs a problem and sends it, once if it repeats. */
  complain(text: string): void {
    if (text === this.lastNote) return;
    this.lastNote = text;
    console.error(text);
    this.tell({ what: "note", text });
  }

  /** Sends the events so far, and then everything new until the watcher has ended. */
  async serve(send: Send, ended: Promise<void>): Promise<void> {
    for (const event of this.events) send({ event });
    this.watchers.add(send);
    void ended.then(() => this.watchers.delete(send));
    for (let last = ""; this.watchers.has(send); await delay(SAMPLE_EVERY_MS)) {
      const [views, sample] = await Promise.all([
        this.readViews().catch(() => undefined),
        readTraffic(),
      ]);
      const text = JSON.stringify(views);
      if (views && text !== last) send({ views });
      last = text;
      send({ sample });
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
  const more = lines.length - MAX_DIFF_LINES;
  return more > 0 ? [...lines.slice(0, MAX_DIFF_LINES), `… and ${more} more`] : lines;
}
