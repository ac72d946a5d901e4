/** The visitors of a {@link RealSite}. Unlike the load for the lab, they wait as long as a browser's user would. */
import { once } from "node:events";
import { request, type IncomingMessage } from "node:http";
import { createRequire } from "node:module";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { poll } from "../../../lib/engine/poll";
import { runSenders } from "./load";
import type { RealSite } from "../projects/realSite";

/** Longer than the 30 s for which the balancer holds a request, so that its 503 is seen. */
const PATIENCE_MS = 60_000;
const VISITS_PER_SECOND = 5;

/** What one visitor does. Rejects with the reason if the visit fails. */
export type Visit = (site: RealSite) => Promise<unknown>;

export interface Visits {
  count: number;
  /** The reason for each failed visit. */
  lost: string[];
  slowestMs: number;
}

/** Requests a path on a new connection. @throws unless the status is 200 */
export async function fetchPage(site: RealSite, path = "/"): Promise<string> {
  const { headers } = site;
  const signal = AbortSignal.timeout(PATIENCE_MS);
  const sent = request({ host: "127.0.0.1", port: site.port, path, headers, agent: false, signal });
  sent.on("error", () => undefined).end();
  const [response] = (await once(sent, "response")) as [IncomingMessage];
  const body = await text(response);
  if (response.statusCode !== 200) throw new Error(`status ${response.statusCode}`);
  return body;
}

async function record(visits: Visits, visit: () => Promise<unknown>): Promise<void> {
  const began = performance.now();
  await visit().catch(({ code, message }: NodeJS.ErrnoException) => {
    visits.lost.push(code ?? message);
  });
  visits.count++;
  visits.slowestMs = Math.max(visits.slowestMs, performance.now() - began);
}

/** Visitors arrive at a steady rate until the work has finished. */
export async function visitDuring(
  site: RealSite,
  work: () => Promise<unknown>,
  visit: Visit = fetchPage,
): Promise<Visits> {
  const visits: Visits = { count: 0, lost: [], slowestMs: 0 };
  const send = () => record(visits, () => visit(site));
  await runSenders([{ perSecond: VISITS_PER_SECOND, send }], work, { timeoutMs: PATIENCE_MS });
  return visits;
}

/** Each of 30 concurrent clients makes its visits without a pause. */
export async function visitInBurst(
  site: RealSite,
  visitsPerClient: number,
  visit: Visit = fetchPage,
): Promise<Visits> {
  const visits: Visits = { count: 0, lost: [], slowestMs: 0 };
  const runClient = async () => {
    for (let i = 0; i < visitsPerClient; i++) await record(visits, () => visit(site));
  };
  await Promise.all(Array.from({ length: 30 }, runClient));
  return visits;
}

/** The part of socket.io-client that is used here. The package is a dependency of the fixture. */
interface ChatClient {
  connected: boolean;
  emit(event: "say", text: string): void;
  on(event: "said", listener: (text: string) => void): void;
  close(): void;
}

/** Users of the chat, who stay connected and reconnect by themselves. */
export class ChatUsers {
  private readonly clients: ChatClient[];
  private received = 0;

  /** @param options of Socket.IO's client */
  constructor(site: RealSite, count: number, options: object = {}) {
    const load = createRequire(join(site.appFolder, "package.json"));
    const { io } = load("socket.io-client") as { io: (url: string, options: object) => ChatClient };
    const url = `http://127.0.0.1:${site.port}`;
    this.clients = Array.from({ length: count }, () => io(url, { forceNew: true, ...options }));
    for (const client of this.clients) client.on("said", () => this.received++);
  }

  /** Each user says something. @returns how many of the messages to all users did not arrive */
  async countMissedMessages(): Promise<number> {
    const { clients } = this;
    const limits = { everyMs: 100, withinMs: 20_000 };
    await poll(async () => clients.every(({ connected }) => connected), Boolean, limits);
    this.received = 0;
    for (const client of clients) client.emit("say", "hello");
    const countMissed = async () => clients.length ** 2 - this.received;
    return poll(countMissed, (missed) => missed === 0, limits);
  }

  close(): void {
    for (const client of this.clients) client.close();
  }
}
