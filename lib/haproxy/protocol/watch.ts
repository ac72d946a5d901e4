import type { ClusterView, ServerStatus } from "./control";

/** One line of the stream that a `watch` request starts. */
export type WatchReply = { views: Views } | { event: LabEvent } | { sample: Sample };

/** The nodes as each part of the balancer sees them. HAProxy's view is in each sample instead. */
export type Views = Omit<ClusterView, "servers" | "runtime">;

/** HAProxy's counters at one moment. */
export interface Sample {
  /** Wall-clock time, ms. */
  at: number;
  /** Client requests; absent while HAProxy is not running, and then `servers` is empty. */
  frontend?: Counters;
  servers: (ServerStatus & Counters)[];
  /** Histogram of the response times, in buckets of 5 ms. A reload resets it. */
  times: Record<string, number>;
}

/** All counters except `sessions` only grow. They restart at 0 if HAProxy loses them. */
export interface Counters {
  /** Open requests. */
  sessions: number;
  requests: number;
  /** Responses with a status of 500 or more, and for a server also failed connections. */
  errors: number;
  /** Responses with a status of 500 or more, and requests to which a server did not respond, even if retried. */
  failed: number;
  /** Average time to the first byte of the servers' latest responses. */
  answerMs?: number;
}

export type Count = Pick<Counters, "requests" | "failed">;

/** How a new haproxy.cfg became the running configuration. */
export type ApplyMethod = "Runtime API" | "reload" | "start";

/** An event in the balancer, with a unique id. */
export type LabEvent = { id: string; at: number } & LabEventDetails;

export type LabEventDetails =
  | { what: "apply"; way: ApplyMethod; ms: number; reason: string; change: string; diff: string[] }
  /** A human-readable problem report. */
  | { what: "note"; text: string };
