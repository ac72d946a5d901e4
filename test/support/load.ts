/**
 * Sends requests to a lab's published port and records the result of each. Half of them use keep-alive
 * connections, the others use a new connection each. No request is sent twice.
 */
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import * as http from "node:http";
import * as https from "node:https";
import { monitorEventLoopDelay } from "node:perf_hooks";
import { text } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import { readLogs } from "../../lib/engine/logs";
import { LOST_AFTER_MS, quantile, repeat, type Exchange as Result } from "../../tools/live/load";
import type { LabCheckout } from "./checkout";

/** How a client connects: with a connection that it reuses, or with a new one for each request. */
export const SHAPES = ["keep-alive", "fresh"] as const;
export type Shape = (typeof SHAPES)[number];

/** Statuses that the lab's application returns. POST gets 404, which HAProxy itself never sends. */
const LAB_STATUSES = { GET: 200, POST: 404 };
const TICK_MS = 4;
/** The load stops after this time, even if the work continues. */
const MAX_SECONDS = 300;
/** Minimum number of keep-alive connections. */
const MIN_CONNECTIONS = 20;
/** The work starts when each shape has sent this number of GETs. */
const WARM_UP_GETS = 30;

export interface LoadOptions {
  /** GETs per second for each shape. A higher rate measures gaps more exactly, but needs more CPU time. */
  rate?: number;
  /** POSTs per second for each shape; 0 for none. */
  postRate?: number;
  /** After the work, the load continues until each shape has sent this number of GETs. */
  atLeast?: number;
  /** Expected status for each method, if the site does not run the lab's application. */
  expectedStatuses?: Record<Exchange["method"], number>;
  /** Address and host name of the site. By default, it is on 127.0.0.1 and has no name. */
  place?: { host: string; headers: { host: string } };
  /** Port of 127.0.0.1, if it is not the lab's `httpPort`. */
  port?: number;
  /** Whether the port is for HTTPS. */
  isSecure?: boolean;
}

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
  /** Number of requests. */
  sent: number;
  /** One line with the reason for each lost request. */
  lost: string[];
  /** Like `lost`, but without the POSTs. */
  lostGets: string[];
  /** For tests that kill a node: only the GETs whose response had not begun. HAProxy can retry no other request. */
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
  const waitForGets = (count: number) => Promise.all(loads.map((load) => load.waitForGets(count)));
  try {
    await waitForGets(WARM_UP_GETS);
    await work();
    await waitForGets(options.atLeast ?? 0);
  } finally {
    await Promise.all(loads.map((load) => load.stop()));
  }
  return loads.map((load) => load.result());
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

/** How long HAProxy may keep sending requests to a dead container before it notices. */
const NOTICED_WITHIN_MS = 2500;

/**
 * Lists the lost requests, except those that were open when a container was killed or began just afterwards.
 *
 * @param killedAt Unix time, ms
 */
export function listLostApartFromKill(
  { began, exchanges }: LoadResult,
  killedAt: number,
  withinMs = NOTICED_WITHIN_MS,
) {
  const moment = killedAt - began;
  const isAffected = ({ at, took }: Exchange) => at + took >= moment && at <= moment + withinMs;
  return exchanges.filter((exchange) => exchange.lost !== undefined && !isAffected(exchange));
}

/** The longest time in ms without a successful GET of either shape. */
export function longestGap({ exchanges }: Pick<LoadResult, "exchanges">): number {
  const completionTimes = exchanges
    .filter(({ method, lost }) => method === "GET" && lost === undefined)
    .map(({ at, took }) => at + took)
    .sort((a, b) => a - b);
  return completionTimes.reduce(
    (gap, at, i) => Math.max(gap, at - (completionTimes[i - 1] ?? at)),
    0,
  );
}

const formatLoss = ({ at, isTruncated, lost, method, shape }: Exchange) =>
  `${method} ${shape} at ${at.toFixed(0)} ms: ${lost}${isTruncated ? " in the body" : ""}`;

/** Sends requests at a fixed rate, from its creation until `stop`. */
class Load {
  private readonly began = performance.now();
  private readonly beganUnixMs = Date.now();
  private readonly exchanges: Exchange[] = [];
  private readonly eventLoopDelay = monitorEventLoopDelay({ resolution: TICK_MS });
  private readonly sent: Record<Shape, number> = { "keep-alive": 0, fresh: 0 };
  /** Uses its connections in turn, so the load also tests connections that the server closes while they are idle. */
  private readonly keepAliveAgent: http.Agent;
  /** Each function stops one sender and waits for its open requests. */
  private readonly stopSenders: (() => Promise<unknown>)[];

  constructor(
    private readonly port: number,
    private readonly options: LoadOptions,
  ) {
    this.eventLoopDelay.enable();
    const { Agent } = options.isSecure ? https : http;
    this.keepAliveAgent = new Agent({ keepAlive: true, scheduling: "fifo" });
    const { rate = 25, postRate = 3 } = options;
    const startSender = (shape: Shape, method: Exchange["method"], perSecond: number) =>
      repeat(
        () => (this.isExpired() ? 0 : perSecond),
        () => this.send(shape, method),
      );
    // These concurrent requests each open a keep-alive connection.
    const first = Array.from({ length: MIN_CONNECTIONS }, () => this.send("keep-alive", "GET"));
    this.stopSenders = SHAPES.flatMap((shape) => [
      startSender(shape, "GET", rate),
      startSender(shape, "POST", postRate),
    ]);
    this.stopSenders.push(() => Promise.all(first));
  }

  /** Waits until each shape has sent this number of GETs, or the time limit is reached. */
  async waitForGets(count: number): Promise<void> {
    while (Math.min(...Object.values(this.sent)) < count && !this.isExpired()) await delay(TICK_MS);
  }

  /** Stops sending and waits for the open requests. */
  async stop(): Promise<void> {
    await Promise.all(this.stopSenders.map((stop) => stop()));
    this.eventLoopDelay.disable();
    this.keepAliveAgent.destroy();
  }

  result(): LoadResult {
    const exchanges = this.exchanges.sort((a, b) => a.at - b.at);
    const lost = exchanges.filter((exchange) => exchange.lost !== undefined);
    const lostGets = lost.filter(({ method }) => method === "GET");
    return {
      exchanges,
      began: this.beganUnixMs,
      stalled: this.eventLoopDelay.max / 1e6 - TICK_MS,
      sent: exchanges.length,
      lost: lost.map(formatLoss),
      lostGets: lostGets.map(formatLoss),
      lostRetryable: lostGets.filter(({ isTruncated }) => !isTruncated).map(formatLoss),
    };
  }

  private isExpired = () => performance.now() - this.began > 1000 * MAX_SECONDS;

  private async send(shape: Shape, method: Exchange["method"]): Promise<void> {
    const exchange: Exchange = { shape, method, at: performance.now() - this.began, took: 0 };
    if (method === "GET") this.sent[shape]++;
    else exchange.id = randomUUID();
    const { id } = exchange;
    const { expectedStatuses, isSecure, place } = this.options;
    const sent = (isSecure ? https : http).request({
      host: place?.host ?? "127.0.0.1",
      port: this.port,
      method,
      path: id ? `/?id=${id}` : "/",
      servername: place?.headers.host,
      rejectUnauthorized: false,
      agent: shape === "fresh" ? false : this.keepAliveAgent,
      headers: { "content-type": "application/json", ...place?.headers },
      signal: AbortSignal.timeout(LOST_AFTER_MS),
    });
    sent.on("error", () => undefined).end(id && "{}");
    try {
      const [response] = (await once(sent, "response")) as [http.IncomingMessage];
      const { statusCode } = response;
      const isExpected = statusCode === (expectedStatuses ?? LAB_STATUSES)[method];
      const body = await text(response).catch((error: unknown) => {
        exchange.isTruncated = isExpected;
        throw error;
      });
      if (!isExpected) exchange.lost = `status ${statusCode}`;
      else if (id === undefined && !expectedStatuses) {
        exchange.node = (JSON.parse(body) as { tag: string }).tag;
      }
    } catch (error) {
      const { name, code, message } = error as Error & { code?: string };
      exchange.lost = name === "AbortError" ? "no response within 30 s" : (code ?? message);
    }
    exchange.took = performance.now() - this.began - exchange.at;
    this.exchanges.push(exchange);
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
