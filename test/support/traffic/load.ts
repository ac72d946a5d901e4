/**
 * Sends requests to a lab's published port and records the result of each. Half of them use keep-alive
 * connections, the others use a new connection each. No request is sent twice.
 */
import { randomUUID } from "node:crypto";
import { once, setMaxListeners } from "node:events";
import * as http from "node:http";
import * as https from "node:https";
import { text } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import { ignoreAbort } from "../../../lib/engine/errors";
import { readLogs } from "../../../lib/engine/logs";
import { quantile, repeat, type Exchange as Result } from "../../../tools/live/load";
import type { LabCheckout } from "../lab/checkout";

/** How a client connects: with a connection that it reuses, or with a new one for each request. */
export const SHAPES = ["keep-alive", "fresh"] as const;
export type Shape = (typeof SHAPES)[number];

/** Statuses that the lab's application returns. POST gets 404, which HAProxy itself never sends. */
const LAB_STATUSES = { GET: 200, POST: 404 };
const POLL_MS = 4;
/** Except in a stop-first update, HAProxy holds a request for up to 6 s. The rest is for a retry and a busy machine. */
export const TIMEOUT_MS = 10_000;
const MAX_LOAD_MS = 600_000;
/** Minimum number of keep-alive connections. */
const MIN_CONNECTIONS = 20;
const IDLE_CONNECTIONS = 100;
/** The work starts when each shape has sent this number of GETs. */
const WARM_UP_GETS = 30;
const CLOSING_GETS = 3;

export interface LoadLimits {
  /** A request is lost if its response is not complete this long after the request was due. */
  timeoutMs?: number;
  /** If the work takes longer, the load stops and the test fails. */
  maxLoadMs?: number;
}

export interface LoadOptions extends LoadLimits {
  /** GETs per second for each shape. A higher rate measures gaps more exactly, but needs more CPU time. */
  rate?: number;
  /** POSTs per second for each shape; 0 for none. */
  postRate?: number;
  /** Adds connections that stay idle between two requests, as a browser's do: each for another time, up to this many ms. */
  idleMs?: number;
  /** While this many requests to a port are open, no further one is due. By default, the rate is constant. */
  maxOpen?: number;
  /** After the work, the load continues until each shape has sent this number of GETs. */
  atLeast?: number;
  /** Expected status for each method, if the site does not run the lab's application. */
  expectedStatuses?: Record<Exchange["method"], number>;
  /** Address and host name of the site. By default, it is on 127.0.0.1 and has no name. */
  place?: { host: string; headers: { host: string } };
  /** Port of 127.0.0.1, if it is not the lab's `httpPort`. */
  port?: number;
  /** By default, the home page. */
  path?: string;
  /** Whether the port is for HTTPS. */
  isSecure?: boolean;
}

/** 20 requests per second, for a test whose subject is not the loss of requests. */
export const LIGHT_LOAD: LoadOptions = { rate: 9, postRate: 1 };

export interface Exchange extends Result {
  shape: Shape;
  method: "GET" | "POST";
  /** The id in the URL of a POST. */
  id?: string;
  /** Whether the headers of a response with the expected status arrived, and then the connection broke. */
  isTruncated?: boolean;
}

export interface LoadResult {
  exchanges: Exchange[];
  /** Start of the load as Unix time, ms. */
  began: number;
  /** Longest event loop stall of this process, in ms. Measured times can be too long by this much. */
  stalled: number;
  /** Number of requests that were due, including those that are lost because they could not be sent. */
  sent: number;
  /** One line with the reason for each lost request. */
  lost: string[];
  /** For tests that kill a node: like `lost`, but without the requests that HAProxy cannot retry. */
  lostRetryable: string[];
}

/** Statistics of the requests with one shape and one method. Times are in ms. */
export interface Summary {
  sent: number;
  lost: number;
  /** Number of lost requests for each reason. */
  reasons: Record<string, number>;
  p50: number;
  p99: number;
  slowest: number;
}

/** Something that is sent at a fixed rate; see `repeat`. */
interface Sender {
  perSecond: number;
  send: (signal: AbortSignal) => Promise<void>;
}

/**
 * Runs the senders during the whole work, and then waits for their open requests.
 *
 * @param work gets a signal that aborts when the load has reached its time limit
 * @returns the work's result, and the longest stall of this process in ms
 * @throws if a part of the work ran without load, because a result without losses would then prove nothing
 */
export async function runSenders<T>(
  senders: Sender[],
  work: (expired: AbortSignal) => Promise<T>,
  { timeoutMs = TIMEOUT_MS, maxLoadMs = MAX_LOAD_MS }: LoadLimits = {},
): Promise<{ result: T; stalled: number }> {
  const expired = AbortSignal.timeout(maxLoadMs);
  const stops = senders.map(({ perSecond, send }) =>
    repeat(() => (expired.aborted ? 0 : perSecond), send, { timeoutMs, maxWaitMs: timeoutMs }),
  );
  let result: T;
  let stalled: number;
  try {
    result = await work(expired);
    if (expired.aborted) {
      throw new Error(`the load stopped after ${maxLoadMs} ms, before the work had finished`);
    }
  } finally {
    stalled = Math.max(...(await Promise.all(stops.map((stop) => stop()))));
  }
  if (stalled > timeoutMs) {
    throw new Error(`the test process was blocked for ${stalled.toFixed(0)} ms, and sent no load`);
  }
  return { result, stalled };
}

/** Sends requests to the lab's HTTP port until the work has finished and `atLeast` is reached. */
export async function underLoad(
  lab: LabCheckout,
  work: () => Promise<void>,
  options: LoadOptions = {},
): Promise<LoadResult> {
  const [result] = await underLoads([options.port ?? Number(lab.config.httpPort)], work, options);
  if (result.lost.length > 0) {
    // The balancer's log explains lost requests.
    console.log(await readLogs(lab.container("ha"), { since: result.began / 1000 }));
  }
  return result;
}

/** Like {@link underLoad}, but for several ports of 127.0.0.1, each with the full rate. */
export async function underLoads(
  ports: readonly number[],
  work: () => Promise<void>,
  options: LoadOptions = {},
): Promise<LoadResult[]> {
  const loads = ports.map((port) => new Load(port, options));
  const workBetweenGets = async (expired: AbortSignal) => {
    const waitForGets = async (count: number) => {
      while (loads.some((load) => load.gets < count) && !expired.aborted) await delay(POLL_MS);
    };
    await waitForGets(WARM_UP_GETS);
    await work();
    // These requests show that the site serves after the work.
    const served = Math.max(...loads.map((load) => load.gets)) + CLOSING_GETS;
    await waitForGets(Math.max(served, options.atLeast ?? 0));
  };
  const senders = loads.flatMap((load) => load.listSenders());
  const { stalled } = await runSenders(senders, workBetweenGets, options).finally(() =>
    Promise.all(loads.map((load) => load.close())),
  );
  return loads.map((load) => load.result(stalled));
}

export function summarize(
  { exchanges }: Pick<LoadResult, "exchanges">,
  shape: Shape,
  method: Exchange["method"] = "GET",
): Summary {
  const chosen = exchanges.filter(
    (exchange) => exchange.shape === shape && exchange.method === method,
  );
  const times = chosen.map(({ took }) => took);
  const reasons: Record<string, number> = {};
  for (const { lost } of chosen) {
    if (lost !== undefined) reasons[lost] = (reasons[lost] ?? 0) + 1;
  }
  const lost = Object.values(reasons).reduce((sum, count) => sum + count, 0);
  const [p50, p99, slowest] = [0.5, 0.99, 1].map((q) => quantile(times, q) || 0);
  return { sent: chosen.length, lost, reasons, p50, p99, slowest };
}

/** Formats the results, with one line for each shape. */
export function formatLoadResult(result: LoadResult): string {
  const lines = SHAPES.map((shape) => {
    const { sent, lost, reasons, p50, p99, slowest } = summarize(result, shape);
    const posts = summarize(result, shape, "POST");
    const times = [p50, p99, slowest].map((time) => time.toFixed(0)).join(" / ");
    return (
      `${shape}: ${sent} sent, ${lost} lost ${lost ? JSON.stringify(reasons) : ""}, ` +
      `p50 / p99 / slowest ${times} ms; ${posts.sent} POSTs, ${posts.lost} lost`
    );
  });
  return [...lines, `the client itself stalled for ${result.stalled.toFixed(0)} ms`].join("\n");
}

/** What a client sees if a node closes its connection before the response. A request that reached no node gets 503. */
const CUT_OFF = ["status 502", "ECONNRESET"];

/** Whether HAProxy could not have retried a lost request: a POST that a node had received, or a partly sent response. */
const isUnretryable = ({ isTruncated, lost, method }: Exchange) =>
  isTruncated === true || (method === "POST" && CUT_OFF.includes(lost!));

/** From the start of a fault until the command that caused it has returned. Unix time, ms. */
export interface Period {
  from: number;
  until: number;
}

const endOf = ({ at, took }: Exchange) => at + took;

const wasOpenIn = ({ from, until }: Period, exchange: Exchange, began: number) =>
  began + endOf(exchange) >= from && began + exchange.at <= until;

/** Lists the lost requests, except those that were open at some time in a period and that `mayBeLost` accepts. */
export function listLostOutside(
  { began, exchanges }: Pick<LoadResult, "began" | "exchanges">,
  period: Period,
  mayBeLost: (exchange: Exchange) => boolean = () => true,
): Exchange[] {
  const isExcused = (exchange: Exchange) =>
    mayBeLost(exchange) && wasOpenIn(period, exchange, began);
  return exchanges.filter((exchange) => exchange.lost !== undefined && !isExcused(exchange));
}

/** Lists the lost requests, except the POSTs and the partly sent responses that were in flight when a node was killed. */
export const listLostApartFromKill = (
  load: Pick<LoadResult, "began" | "exchanges">,
  kill: Period,
) => listLostOutside(load, kill, isUnretryable);

/**
 * Lists the lost requests that do not belong to one outage. Only the order of events counts, so the result does not
 * depend on the speed of the machine: the outage is over once a request on a new connection has succeeded.
 *
 * @param causedAt Unix time in ms, before which no request may be lost
 * @param shutdown from the old balancer's signal to its exit. It still serves in that time, so a request succeeds if
 *   the new relay is ready early, but the outage is not over.
 */
export function listLostApartFromOutage(
  { began, exchanges }: Pick<LoadResult, "began" | "exchanges">,
  causedAt: number,
  shutdown?: Period,
): Exchange[] {
  const lost = exchanges.filter((exchange) => exchange.lost !== undefined);
  const firstLoss = Math.min(...lost.map(endOf));
  const recoveries = exchanges
    .filter(({ at, lost, shape }) => lost === undefined && shape === "fresh" && at > firstLoss)
    .filter((exchange) => !shutdown || !wasOpenIn(shutdown, exchange, began));
  if (recoveries.length === 0) return lost;
  const recovery = Math.min(...recoveries.map(endOf));
  return lost.filter((exchange) => began + endOf(exchange) < causedAt || exchange.at > recovery);
}

/** The longest time in ms without a successful GET of either shape, also at the start or the end of the load. */
export function longestGap({ exchanges }: Pick<LoadResult, "exchanges">): number {
  const completionTimes = exchanges
    .filter(({ method, lost }) => method === "GET" && lost === undefined)
    .map(({ at, took }) => at + took);
  const times = [...completionTimes, exchanges.at(-1)?.at ?? 0].sort((a, b) => a - b);
  return times.reduce((gap, at, i) => Math.max(gap, at - (times[i - 1] ?? 0)), 0);
}

const formatLoss = ({ at, isTruncated, lost, method, shape }: Exchange) =>
  `${method} ${shape} at ${at.toFixed(0)} ms: ${lost}${isTruncated ? " in the body" : ""}`;

/** The requests to one port. */
class Load {
  private readonly began = performance.now();
  private readonly beganUnixMs = Date.now();
  private readonly exchanges: Exchange[] = [];
  private readonly sent: Record<Shape, number> = { "keep-alive": 0, fresh: 0 };
  private open = 0;
  /** Uses its connections in turn, so the load also tests connections that the server closes while they are idle. */
  private readonly keepAliveAgent: http.Agent;
  /** The first requests, which are concurrent so that each opens a keep-alive connection; and the idle connections. */
  private readonly connecting: Promise<void>[];
  private readonly closed = new AbortController();

  constructor(
    private readonly port: number,
    private readonly options: LoadOptions,
  ) {
    const { Agent } = options.isSecure ? https : http;
    this.keepAliveAgent = new Agent({ keepAlive: true, scheduling: "fifo" });
    this.connecting = Array.from({ length: MIN_CONNECTIONS }, () =>
      this.send("keep-alive", "GET", AbortSignal.timeout(options.timeoutMs ?? TIMEOUT_MS)),
    );
    setMaxListeners(0, this.closed.signal);
    for (let i = 1; options.idleMs && i <= IDLE_CONNECTIONS; i++) {
      const agent = new Agent({ keepAlive: true });
      this.connecting.push(this.browse(agent, (options.idleMs * i) / IDLE_CONNECTIONS));
    }
  }

  /** Uses one connection after each pause, and a last time when the load ends. */
  private async browse(agent: http.Agent, pauseMs: number): Promise<void> {
    const { signal } = this.closed;
    const send = () =>
      this.send(
        "keep-alive",
        "GET",
        AbortSignal.timeout(this.options.timeoutMs ?? TIMEOUT_MS),
        agent,
      );
    await send();
    while (!signal.aborted) {
      await delay(pauseMs, undefined, { signal }).catch(ignoreAbort);
      await send();
    }
    agent.destroy();
  }

  /** Number of GETs that each shape has sent at least. */
  get gets(): number {
    return Math.min(...Object.values(this.sent));
  }

  listSenders(): Sender[] {
    const { rate = 25, postRate = 3 } = this.options;
    return SHAPES.flatMap((shape): Sender[] => [
      { perSecond: rate, send: (signal) => this.send(shape, "GET", signal) },
      { perSecond: postRate, send: (signal) => this.send(shape, "POST", signal) },
    ]);
  }

  async close(): Promise<void> {
    this.closed.abort();
    await Promise.all(this.connecting);
    this.keepAliveAgent.destroy();
  }

  result(stalled: number): LoadResult {
    const exchanges = this.exchanges.sort((a, b) => a.at - b.at);
    const lost = exchanges.filter((exchange) => exchange.lost !== undefined);
    return {
      exchanges,
      began: this.beganUnixMs,
      stalled,
      sent: exchanges.length,
      lost: lost.map(formatLoss),
      lostRetryable: lost.filter((exchange) => !isUnretryable(exchange)).map(formatLoss),
    };
  }

  private async send(
    shape: Shape,
    method: Exchange["method"],
    signal: AbortSignal,
    agent = this.keepAliveAgent,
  ): Promise<void> {
    if (this.open === this.options.maxOpen) return;
    this.open++;
    const exchange: Exchange = { shape, method, at: performance.now() - this.began, took: 0 };
    if (method === "GET") this.sent[shape]++;
    else exchange.id = randomUUID();
    const { id } = exchange;
    const { expectedStatuses, isSecure, path = "/", place } = this.options;
    try {
      signal.throwIfAborted();
      const sent = (isSecure ? https : http).request({
        host: place?.host ?? "127.0.0.1",
        port: this.port,
        method,
        path: id ? `${path}?id=${id}` : path,
        servername: place?.headers.host,
        rejectUnauthorized: false,
        agent: shape === "fresh" ? false : agent,
        headers: { "content-type": "application/json", ...place?.headers },
        signal,
      });
      sent.on("error", () => undefined).end(id && "{}");
      const [response] = (await once(sent, "response")) as [http.IncomingMessage];
      const { statusCode } = response;
      const isExpected = statusCode === (expectedStatuses ?? LAB_STATUSES)[method];
      const body = await text(response).catch((error: unknown) => {
        exchange.isTruncated = isExpected && !signal.aborted;
        throw error;
      });
      if (!isExpected) exchange.lost = `status ${statusCode}`;
      else if (id === undefined && !expectedStatuses) {
        exchange.node = (JSON.parse(body) as { tag: string }).tag;
      }
    } catch (error) {
      const { code, message } = error as Error & { code?: string };
      exchange.lost = signal.aborted ? (signal.reason as Error).message : (code ?? message);
    }
    exchange.took = performance.now() - this.began - exchange.at;
    this.exchanges.push(exchange);
    this.open--;
  }
}

/** Times of the first and the last lost request, in ms since the load began. */
export function findOutageWindow({ exchanges }: Pick<LoadResult, "exchanges">): {
  from: number;
  until: number;
} {
  const lost = exchanges
    .filter((exchange) => exchange.lost !== undefined)
    .map(({ at }) => Math.round(at));
  return { from: Math.min(...lost), until: Math.max(...lost) };
}
