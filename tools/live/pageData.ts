/** What the dashboard's page gets from `live`. This file imports nothing, because the page has no Node.js types. */

export interface Traffic {
  requests: number;
  errors: number;
  /** 95th percentile of the response time, ms; absent if there were no responses. */
  p95?: number;
}

/** A span of clock time, ms. */
export interface Period {
  from: number;
  to: number;
}

export interface History {
  /** The charts show the ten minutes before this time. */
  until: number;
  /** The totals of each measured period, of up to 5 s. Between them, nothing is known. */
  steps: (Period & Traffic)[];
  /** When the balancer was seen to be down. */
  outages: Period[];
  updates: (Period & { label: string })[];
}

export interface TimelineEvent {
  /** Clock time, ms. */
  at: number;
  text: string;
  /** Changed lines of haproxy.cfg. */
  diff?: string[];
}

export interface PropagationStop {
  part: string;
  /** The part's current view of the node, such as `alive`. */
  says: string;
  /** Time since the first part noticed the change, ms. */
  after: number;
}

export interface ShownNode {
  name: string;
  state: string;
  reason?: string;
  /** Set if the state is a problem. */
  command?: string;
  version: string;
  commit?: string;
  address: string;
  kind?: string;
  age?: "old" | "new";
  /** The colour of the node's own page. */
  hue: number;
  /** Per second; absent if it was not measured. */
  traffic?: Traffic;
  journey: PropagationStop[];
}

export interface ShownStep {
  label: string;
  status: "done" | "current" | "failed" | "skipped" | "pending";
}

export interface UpdateStory {
  state: "running" | "done" | "rejected" | "failed" | "interrupted";
  title: string;
  /** When the update has ended: clock time, ms. */
  at?: number;
  steps: ShownStep[];
  /** What the current step does. */
  explanation?: string;
  /** The error rates of the canary check. */
  rates: { label: string; rate: string }[];
  /** The error, on one or more lines. */
  reason?: string;
  notes: string[];
}

/** Something that the owner should know, and the command that helps. */
export interface Advice {
  text: string;
  command: string;
}

export interface PageData {
  stack: string;
  headline: string;
  /** `busy` is a healthy update. `warning` is a site that works, but not as its files say. */
  tone: "good" | "busy" | "warning" | "bad";
  balancers: { name: string; address: string }[];
  /** The nodes with problems come first. */
  nodes: ShownNode[];
  problems: Advice[];
  closed?: Advice;
  story?: UpdateStory;
  /** Per second; absent if it was not measured. */
  traffic?: Traffic;
  history: History;
  /** The newest first. */
  events: TimelineEvent[];
}

/** The requests of the page's button. */
export interface TestTraffic {
  isSending: boolean;
  sent: number;
  lost: number;
  /** Why the last request was lost, or why none can be sent. */
  why?: string;
}

/** One server-sent event. Instead of a snapshot, it can say why the site cannot be read. */
export type PageMessage = (PageData & { visits: TestTraffic }) | { unreadable: string };
