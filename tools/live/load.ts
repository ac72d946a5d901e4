/** Sends requests to a site while other work runs. */

/** One request and its result. */
export interface Exchange {
  /** When the request was sent, ms since the load started. */
  at: number;
  /** Time until the response was complete or the request was lost, ms. */
  took: number;
  /** Tag of the node that responded, if it runs the course's application. */
  node?: string;
  /** Why the request was lost; undefined if it succeeded. */
  lost?: string;
}

/** Requests per second, as a function of the seconds since the load started. */
export type Rate = (second: number) => number;

const TICK_MS = 4;
/**
 * Limit for requests in flight. Without it, a busy machine that responds too slowly would get more and more
 * connections, until docker-proxy runs out of file descriptors and crashes.
 */
const MAX_OPEN = 150;
/** If two ticks are further apart, the rest of the time is a stall of this process, and does not count as waiting. */
const MAX_TICK_MS = 100;

/** Time limits of a request, in ms since it was due. */
export interface RequestLimits {
  /** For the complete response. */
  timeoutMs: number;
  /** For the start, while too many requests are in flight. */
  maxWaitMs: number;
}

const LIMITS: RequestLimits = { timeoutMs: 30_000, maxWaitMs: 1000 };

interface DueRequest {
  dueAt: number;
  controller: AbortController;
}

/**
 * Calls `send` once for each request that is due, at a rate that does not depend on the responses.
 *
 * @param send must not reject. Its signal aborts at a time limit. If it already has, nothing may be sent.
 * @returns a function that waits for all requests that were due until its call, and returns the longest stall of this
 *   process in ms
 */
export function repeat(
  rate: Rate,
  send: (signal: AbortSignal) => Promise<void>,
  { timeoutMs, maxWaitMs } = LIMITS,
): () => Promise<number> {
  const startedAt = performance.now();
  const waiting: DueRequest[] = [];
  const open = new Set<DueRequest>();
  let lastTick = startedAt;
  /** Time since the start without the stalls of this process, ms. */
  let clock = 0;
  let longestStall = 0;
  let due = 0;
  let isStopping = false;

  const sendWaiting = () => {
    while (waiting.length > 0) {
      const request = waiting[0];
      if (clock - request.dueAt >= maxWaitMs) {
        request.controller.abort(new Error("too many requests are waiting"));
      } else if (open.size >= MAX_OPEN) {
        return;
      }
      waiting.shift();
      open.add(request);
      void send(request.controller.signal).finally(() => {
        open.delete(request);
        sendWaiting();
      });
    }
  };
  const tick = () => {
    const now = performance.now();
    const elapsed = now - lastTick;
    lastTick = now;
    clock += Math.min(elapsed, MAX_TICK_MS);
    longestStall = Math.max(longestStall, elapsed - TICK_MS);
    // Several requests are due at once after a stall.
    if (!isStopping) due += (rate((now - startedAt) / 1000) * elapsed) / 1000;
    for (; due >= 1; due--) waiting.push({ dueAt: clock, controller: new AbortController() });
    for (const { dueAt, controller } of open) {
      if (clock - dueAt < timeoutMs) continue;
      controller.abort(new Error(`no response within ${timeoutMs / 1000} s`));
    }
    sendWaiting();
  };

  const timer = setInterval(tick, TICK_MS);
  return async () => {
    tick();
    isStopping = true;
    while (open.size > 0) await new Promise((resolve) => setTimeout(resolve, TICK_MS));
    clearInterval(timer);
    return longestStall;
  };
}

/**
 * Sends GET requests until the work has finished.
 *
 * @param exchanges receives each request as soon as it is sent
 */
export async function sendDuring(
  url: string,
  rate: Rate,
  work: () => Promise<unknown>,
  exchanges: Exchange[] = [],
): Promise<Exchange[]> {
  const startedAt = performance.now();
  const send = async (signal: AbortSignal) => {
    const exchange: Exchange = { at: performance.now() - startedAt, took: 0 };
    exchanges.push(exchange);
    try {
      // Each request uses a new connection.
      const options = { headers: { connection: "close" }, redirect: "manual", signal } as const;
      const response = await fetch(url, options);
      exchange.node = /"tag":"(.+?)"/.exec(await response.text())?.[1];
      if (response.status >= 500) exchange.lost = `status ${response.status}`;
    } catch (error) {
      const { message, cause } = error as Error;
      exchange.lost = (cause as Error | undefined)?.message ?? message;
    }
    exchange.took = performance.now() - startedAt - exchange.at;
  };
  const stop = repeat(rate, send);
  try {
    await work();
  } finally {
    await stop();
  }
  return exchanges;
}

/**
 * The smallest value that at least the fraction `q` of the values do not exceed; NaN without values.
 *
 * @param q from 0 to 1; 0.5 is the median
 */
export function quantile(values: number[], q: number): number {
  const sorted = [...values].sort((a, b) => a - b);
  return sorted[Math.max(0, Math.ceil(q * sorted.length) - 1)] ?? NaN;
}
