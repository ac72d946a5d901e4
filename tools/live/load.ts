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
/** A request that gets no response within this time is lost. */
export const LOST_AFTER_MS = 30_000;

/**
 * Calls `send` at a rate that does not depend on the responses.
 *
 * @param skip is called instead of `send` if too many requests are in flight
 * @returns a function that stops sending and waits for the requests in flight
 */
export function repeat(rate: Rate, send: () => Promise<void>, skip = () => {}) {
  const startedAt = performance.now();
  const open = new Set<Promise<void>>();
  let lastTick = startedAt;
  let due = 0;
  let isStopping = false;
  const timer = setInterval(() => {
    if (isStopping) return;
    const now = performance.now();
    // Several requests are due at once if this process was stalled for a while.
    due += (rate((now - startedAt) / 1000) * (now - lastTick)) / 1000;
    lastTick = now;
    for (; due >= 1; due--) {
      if (open.size >= MAX_OPEN) {
        skip();
        continue;
      }
      const sending = send().finally(() => open.delete(sending));
      open.add(sending);
    }
  }, TICK_MS);
  return async () => {
    isStopping = true;
    // The timer keeps the process alive meanwhile. A `fetch` may be waiting only for its timeout, which would not.
    await Promise.all(open).finally(() => clearInterval(timer));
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
  const record = (lost?: string) => {
    const exchange: Exchange = { at: performance.now() - startedAt, took: 0, lost };
    exchanges.push(exchange);
    return exchange;
  };
  const send = async () => {
    const exchange = record();
    try {
      // Each request uses a new connection.
      const signal = AbortSignal.timeout(LOST_AFTER_MS);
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
  const skip = () => {
    record("too many requests are waiting");
  };
  const stop = repeat(rate, send, skip);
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
