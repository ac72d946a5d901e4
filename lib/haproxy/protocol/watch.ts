import type { ClusterView } from "./control";
import type { UpdateReport } from "./update";
import type { ServerStatus } from "../serverStatus";

/** One line of the stream that a `watch` request starts. */
export type WatchReply = { views: Views } | { event: LabEvent } | { sample: Sample };

/** The nodes as each part of the balancer sees them. HAProxy's view is in each sample instead. */
export type Views = Omit<ClusterView, "servers">;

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
}

/** How a new haproxy.cfg became the running configuration. */
export type ApplyMethod = "Runtime API" | "reload" | "start";

/**
 * Why the configurator reconciles; `members` includes the periodic runs. After a `roll` or a `push`, all declared nodes
 * start out in the configuration. Only a `push` undoes manual changes to haproxy.cfg or through HAProxy's admin CLI.
 */
export type ApplyCause = "members" | "certificate" | "roll" | "push";

/** A new haproxy.cfg has become the running configuration. */
export interface ApplyEvent {
  what: "apply";
  way: ApplyMethod;
  ms: number;
  /** The cause, in the words of the log. */
  reason: string;
  cause: ApplyCause;
  /** The added and removed servers, such as `+s3 -s1`. */
  change: string;
  diff: string[];
}

/** An event in the balancer, with a unique id. */
export type LabEvent = { id: string; at: number } & LabEventDetails;

export type LabEventDetails =
  | ApplyEvent
  | { what: "update"; report: UpdateReport }
  /** A human-readable problem report. */
  | { what: "note"; text: string };
