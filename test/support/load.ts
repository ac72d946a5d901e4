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

/** Expected status from the lab's application. It answers POST with 404, which HAProxy itself never sends. */
const OWN_ANSWERS = { GET: 200, POST: 404 };
const TICK_MS = 4;
/** The load stops then, even if the work continues. */
const MAX_SECONDS = 300;
/** Minimum number of keep-alive connections. */
const KEPT_ALIVE = 20;
/** The work starts when each shape has sent this number of GETs. */
const WARM_UP = 30;

export interface LoadOptions {
  /** GETs per second for each shape. A higher rate measures gaps more exactly, but needs more CPU time. */
  rate?: number;
  /** POSTs per second for each shape; 0 for none. */
  postRate?: number;
  /** After the work, the load continues until each shape has sent this number of GETs. */
  atLeast?: number;
  /** Expected status for each method, if the application is not the lab's own. */
  answers?: Record<Exchange["method"], number>;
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
  /** Longest time in which this process could not run, ms. Measured times can be too long by this value. */
  stalled: number;
  /** Number of requests. */
  sent: number;
  /** One line with the reason for each lost request. */
  lost: string[];
  /** The same without the POSTs. */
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

/** Sends requests to the lab's HTTP port until the work has ended and `atLeast` is reached. */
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
  const reach = (count: number) => Promise.all(loads.map((load) => load.reaches(count)));
  try {
    await reach(WARM_UP);
    await work();
    await reach(options.atLeast ?? 0);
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
  const chosen = exchanges.filter((one) => one.shape === shape && one.method === method);
  const times = chosen.map(({ took }) => took);
  const reasons: Record<string, number> = {};
  for (const { lost } of chosen) if (lost !== undefined) reasons[lost] = (reasons[lost] ?? 0) + 1;
  const lost = Object.values(reasons).reduce((sum, count) => sum + count, 0);
  const [p50, p99, slowest] = [0.5, 0.99, 1].map((q) => quantile(times, q) || 0);
  return { sent: chosen.length, lost, reasons, p50, p99, slowest };
}

/** Describes the results as text, with one line for each shape. */
export function describeLoad(result: LoadResult): string {
  const lines = SHAPES.map((shape) => {
    const { sent, lost, reasons, p50, p99, slowest } = summarize(result, shape);
    const posts = summarize(result, shape, "POST");
    const times = [p50, p99, slowest].map((time) => time.toFixed(0)).join(" / ");
    return (
      `${shape}: ${sent} sent, ${lost} lost ${lost ? JSON.stringify(reasons) : ""}, ` +
      `p50 / p99 / slowest ${times} ms; ${posts.sent} POSTs, ${posts.lost} unanswered`
    );
  });
  return [...lines, `the client itself stood still for ${result.stalled.toFixed(0)} ms`].join("\n");
}

/** Until HAProxy has noticed that a container is dead, it sends requests there. */
const NOTICED_WITHIN_MS = 2500;

/**
 * The lost requests, apart from those that were open when a container was killed, or began just afterwards.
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
  return exchanges.filter((one) => one.lost !== undefined && !isAffected(one));
}

/** The longest time in which no GET of either shape was answered, ms. */
export function longestGap({ exchanges }: Pick<LoadResult, "exchanges">): number {
  const answered = exchanges
    .filter(({ method, lost }) => method === "GET" && lost === undefined)
    .map(({ at, took }) => at + took)
    .sort((a, b) => a - b);
  return answered.reduce((gap, at, i) => Math.max(gap, at - (answered[i - 1] ?? at)), 0);
}

const formatLoss = ({ at, isTruncated, lost, method, shape }: Exchange) =>
  `${method} ${shape} at ${at.toFixed(0)} ms: ${lost}${isTruncated ? " in the body" : ""}`;

/** Sends requests at a fixed rate, from its creation until `stop`. */
class Load {
  private readonly began = performance.now();
  private readonly clock = Date.now();
  private readonly exchanges: Exchange[] = [];
  private readonly pauses = monitorEventLoopDelay({ resolution: TICK_MS });
  private readonly sent: Record<Shape, number> = { "keep-alive": 0, fresh: 0 };
  /** Uses its connections in turn, so the load also tests connections that the server closes while they are idle. */
  private readonly keptAlive: http.Agent;
  private readonly ends: (() => Promise<unknown>)[];

  constructor(
    private readonly port: number,
    private readonly options: LoadOptions,
  ) {
    this.pauses.enable();
    const { Agent } = options.isSecure ? https : http;
    this.keptAlive = new Agent({ keepAlive: true, scheduling: "fifo" });
    const { rate = 25, postRate = 3 } = options;
    const begin = (shape: Shape, method: Exchange["method"], each: number) =>
      repeat(
        () => (this.isOver() ? 0 : each),
        () => this.send(shape, method),
      );
    // Each of them opens a connection.
    const first = Array.from({ length: KEPT_ALIVE }, () => this.send("keep-alive", "GET"));
    this.ends = SHAPES.flatMap((it) => [begin(it, "GET", rate), begin(it, "POST", postRate)]);
    this.ends.push(() => Promise.all(first));
  }

  /** Waits until each shape has sent this number of GETs, or the load is over. */
  async reaches(count: number): Promise<void> {
    while (Math.min(...Object.values(this.sent)) < count && !this.isOver()) await delay(TICK_MS);
  }

  /** Stops sending and waits for the open requests. */
  async stop(): Promise<void> {
    await Promise.all(this.ends.map((end) => end()));
    this.pauses.disable();
    this.keptAlive.destroy();
  }

  result(): LoadResult {
    const exchanges = this.exchanges.sort((a, b) => a.at - b.at);
    const lost = exchanges.filter((one) => one.lost !== undefined);
    const lostGets = lost.filter(({ method }) => method === "GET");
    return {
      exchanges,
      began: this.clock,
      stalled: this.pauses.max / 1e6 - TICK_MS,
      sent: exchanges.length,
      lost: lost.map(formatLoss),
      lostGets: lostGets.map(formatLoss),
      lostRetryable: lostGets.filter(({ isTruncated }) => !isTruncated).map(formatLoss),
    };
  }

  private isOver = () => performance.now() - this.began > 1000 * MAX_SECONDS;

  private async send(shape: Shape, method: Exchange["method"]): Promise<void> {
    const exchange: Exchange = { shape, method, at: performance.now() - this.began, took: 0 };
    if (method === "GET") this.sent[shape]++;
    else exchange.id = randomUUID();
    const { id } = exchange;
    const { answers, isSecure, place } = this.options;
    const sent = (isSecure ? https : http).request({
      ...{ host: "127.0.0.1", port: this.port, method, path: id ? `/?id=${id}` : "/" },
      ...{ ...place, servername: place?.headers.host, rejectUnauthorized: false },
      agent: shape === "fresh" ? false : this.keptAlive,
      headers: { "content-type": "application/json", ...place?.headers },
      signal: AbortSignal.timeout(LOST_AFTER_MS),
    });
    sent.on("error", () => undefined).end(id && "{}");
    try {
      const [response] = (await once(sent, "response")) as [http.IncomingMessage];
      const { statusCode } = response;
      const isExpected = statusCode === (answers ?? OWN_ANSWERS)[method];
      const body = await text(response).catch((error: unknown) => {
        exchange.isTruncated = isExpected;
        throw error;
      });
      if (!isExpected) exchange.lost = `status ${statusCode}`;
      else if (id === undefined && !answers) {
        exchange.node = (JSON.parse(body) as { tag: string }).tag;
      }
    } catch (error) {
      const { name, code, message } = error as Error & { code?: string };
      exchange.lost = name === "AbortError" ? "no answer within 30 s" : (code ?? message);
    }
    exchange.took = performance.now() - this.began - exchange.at;
    this.exchanges.push(exchange);
  }
}

/** Times of the first and the last lost request at the port of a machine, ms since the load began. */
export function whenClosed({ exchanges }: Pick<LoadResult, "exchanges">): {
  from: number;
  until: number;
} {
  const lost = exchanges.filter((one) => one.lost !== undefined).map(({ at }) => Math.round(at));
  return { from: Math.min(...lost), until: Math.max(...lost) };
}
