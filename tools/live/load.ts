/** Sends requests to a site while other work runs. */

/** One request and its result. */
export interface Exchange {
  /** When it was sent, ms since the load began. */
  at: number;
  /** Time until the answer was complete or the request was lost, ms. */
  took: number;
  /** Tag of the node that answered, if it runs the course's application. */
  node?: string;
  /** Why the request is lost; undefined if it is not. */
  lost?: string;
}

/** Requests per second, by the seconds since the load began. */
export type Rate = (second: number) => number;

const TICK_MS = 4;
/**
 * While more requests are open, no new ones are sent. Otherwise a busy machine that answers too slowly would get more
 * and more connections, until docker-proxy has too many open files and ends.
 */
const MAX_OPEN = 150;
/** A request without an answer within this time is lost. */
export const LOST_AFTER_MS = 30_000;

/**
 * Calls `send` at a rate that does not depend on the answers.
 *
 * @param skip is called instead if too many requests are open
 * @returns a function that ends this, and waits for the open requests
 */
export function repeat(rate: Rate, send: () => Promise<void>, skip = () => {}) {
  const began = performance.now();
  const open = new Set<Promise<void>>();
  let [last, due] = [began, 0];
  let isEnding = false;
  const timer = setInterval(() => {
    if (isEnding) return;
    const now = performance.now();
    // Several are due at once if this process could not run for a while.
    due += (rate((now - began) / 1000) * (now - last)) / 1000;
    last = now;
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
    isEnding = true;
    // Meanwhile the timer keeps the process alive. A `fetch` can wait for nothing but its timeout, which does not.
    await Promise.all(open).finally(() => clearInterval(timer));
  };
}

/** Sends GETs until the work has ended. @param exchanges gets them at once */
export async function sendDuring(
  url: string,
  rate: Rate,
  work: () => Promise<unknown>,
  exchanges: Exchange[] = [],
): Promise<Exchange[]> {
  const began = performance.now();
  const note = (lost?: string) => {
    const exchange: Exchange = { at: performance.now() - began, took: 0, lost };
    exchanges.push(exchange);
    return exchange;
  };
  const send = async () => {
    const exchange = note();
    try {
      // Each request uses a new connection.
      const signal = AbortSignal.timeout(LOST_AFTER_MS);
      const options = { headers: { connection: "close" }, redirect: "manual", signal } as const;
      const answer = await fetch(url, options);
      exchange.node = /"tag":"(.+?)"/.exec(await answer.text())?.[1];
      if (answer.status >= 500) exchange.lost = `status ${answer.status}`;
    } catch (error) {
      const { message, cause } = error as Error;
      exchange.lost = (cause as Error | undefined)?.message ?? message;
    }
    exchange.took = performance.now() - began - exchange.at;
  };
  const stop = repeat(rate, send, () => void note("too many requests are waiting"));
  try {
    await work();
  } finally {
    await stop();
  }
  return exchanges;
}

/**
 * The smallest value that so many of the values do not exceed; NaN without values.
 *
 * @param q from 0 to 1; 0.5 is the median
 */
export function quantile(values: number[], q: number): number {
  const sorted = [...values].sort((a, b) => a - b);
  return sorted[Math.max(0, Math.ceil(q * sorted.length) - 1)] ?? NaN;
}
