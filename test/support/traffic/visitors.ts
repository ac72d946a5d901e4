/** Clients of the application in rolloutApp that do more than short requests. */
import { once } from "node:events";
import { request, type IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { addAbortSignal } from "node:stream";
import { buffer } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import { runSenders, TIMEOUT_MS, type LoadLimits } from "./load";

/** Speed of an upload or a download. */
const BYTES_PER_SECOND = 100_000;

export type LongRequest = "slow POST" | "upload" | "download" | "streamed POST";

const LONG_REQUESTS: Record<
  LongRequest,
  { method: string; path: string; isComplete: (body: Buffer, seconds: number) => boolean }
> = {
  "slow POST": { method: "POST", path: "/slow", isComplete: (body) => body.length > 0 },
  upload: {
    method: "POST",
    path: "/upload",
    isComplete: (body, seconds) => Number(body) === seconds * BYTES_PER_SECOND,
  },
  download: {
    method: "GET",
    path: "/download",
    isComplete: (body, seconds) => body.length === seconds * BYTES_PER_SECOND,
  },
  "streamed POST": { method: "POST", path: "/events", isComplete: (body) => body.includes("last") },
};

/** Sends a request that takes this long. @returns why it was lost; undefined if it was not */
export async function sendLong(port: number, kind: LongRequest, seconds: number) {
  const { isComplete, method, path } = LONG_REQUESTS[kind];
  const sent = request({
    host: "127.0.0.1",
    port,
    method,
    path: `${path}?seconds=${seconds}`,
    agent: false,
    signal: AbortSignal.timeout(1000 * seconds + TIMEOUT_MS),
  });
  const responded = once(sent, "response") as Promise<[IncomingMessage]>;
  sent.on("error", () => undefined);
  const upload = async () => {
    for (let second = 0; kind === "upload" && second < seconds; second++) {
      sent.write(Buffer.alloc(BYTES_PER_SECOND));
      await delay(1000);
    }
    sent.end();
  };
  try {
    const [[response]] = await Promise.all([responded, upload()]);
    const body = await buffer(response);
    if (response.statusCode !== 200) return `${kind}: status ${response.statusCode}`;
    return isComplete(body, seconds) ? undefined : `${kind}: incomplete`;
  } catch (error) {
    return `${kind}: ${(error as Error).message}`;
  }
}

/**
 * Repeats a visit at this interval during `work`, then waits for the visits that are still open.
 *
 * @throws if a visit that was due could not be made
 */
export async function whileVisiting<T, Visit>(
  visit: (turn: number) => Promise<Visit>,
  everyMs: number,
  work: () => Promise<T>,
  limits?: LoadLimits,
): Promise<T & { visits: Visit[] }> {
  const visits: Promise<Visit>[] = [];
  const send = async (signal: AbortSignal) => {
    const visiting = signal.aborted ? Promise.reject(signal.reason as Error) : visit(visits.length);
    visits.push(visiting);
    await Promise.allSettled([visiting]);
  };
  const { result } = await runSenders([{ perSecond: 1000 / everyMs, send }], () => work(), limits);
  return { ...result, visits: await Promise.all(visits) };
}

/** Opens a page, and gives up after `TIMEOUT_MS`. @returns the status; 0 without a complete response */
export async function openPage(port: number, path: string, headers: Record<string, string> = {}) {
  try {
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    const response = await fetch(`http://127.0.0.1:${port}${path}`, { headers, signal });
    await response.text();
    const [cookie] = response.headers.getSetCookie();
    // A browser sends the sticky cookie back.
    if (cookie && "user-agent" in headers) headers.cookie = cookie.split(";")[0];
    return response.status;
  } catch {
    return 0;
  }
}

/** Keeps an event stream or a WebSocket open, and reconnects when it closes. @returns the number of connections */
export async function keepStream(port: number, kind: "events" | "websocket", signal: AbortSignal) {
  const headers = kind === "websocket" ? { connection: "upgrade", upgrade: "websocket" } : {};
  let count = 0;
  while (!signal.aborted) {
    const sent = request({
      host: "127.0.0.1",
      port,
      path: "/events",
      headers,
      agent: false,
      signal,
    });
    await new Promise((resolve) => {
      const follow = (stream: IncomingMessage | Socket) => {
        count++;
        addAbortSignal(signal, stream).on("error", resolve).on("close", resolve).resume();
      };
      sent.on("error", resolve).on("response", follow).end();
      sent.on("upgrade", (_response, socket) => follow(socket));
    });
    await delay(100);
  }
  return count;
}
