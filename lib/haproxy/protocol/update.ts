/** What an update tells the configurator about itself, and what `status` and the dashboard read there. */

export type UpdateStep =
  /** Images, services and jobs, and added nodes. */
  | "preparing"
  /** Drains and removes the nodes that are no longer declared. */
  | "removing"
  /** In a stop-first update, the old nodes drain and stop. */
  | "stopping"
  /** The first containers with the new version start. The configurator knows when their canary check begins. */
  | "starting"
  | "replacing"
  /** Removes the spare nodes. */
  | "cleaning"
  /** The nodes take over from the original containers of Docker Compose. */
  | "switching"
  /** A spare balancer checks a change, and Pulumi then replaces the balancer if necessary. */
  | "balancer"
  /** haproxy.cfg, and everything after it. */
  | "finishing"
  /** The recovery after a failure. */
  | "restoring";

/** What an update is doing to a node or to the balancer. */
export type NodeWork = "starting" | "replacing" | "removing" | "restoring";

export interface UpdateFailure {
  /** `rejected`: the new version has failed a check before it replaced a node. */
  kind: "rejected" | "failed" | "interrupted";
  step: UpdateStep;
  /** Absent if the error could contain a secret, or was not that of a `lab:` resource. */
  reason?: string;
}

export interface Count {
  requests: number;
  failed: number;
}

/** The requests of a canary check so far. */
export interface CanaryCounts {
  next: Count;
  current: Count;
  /** Set if the current version is stopped. `current` then counts the minute before the update. */
  isBefore?: boolean;
}

/** Each report is complete. Its timestamps are in ms, on the clock of the computer that runs the update. */
export interface UpdateReport {
  /** Identifies the update. */
  startedAt: number;
  endedAt?: number;
  /** Without a further report, the update counts as interrupted from this time on. */
  deadline: number;
  /** The process that sends the reports. */
  sender: { hostname: string; pid: number };
  /** Set if the update is a restart: the command that repeats it. */
  restart?: string;
  /** The steps so far, with the current one last. */
  steps: UpdateStep[];
  /** The containers that the current step works on, by their names in the site. */
  work: Record<string, NodeWork>;
  /** The services of a compose file that stay stopped until the nodes have the new version. */
  suspended?: string[];
  /** The latest rollout. The service is the suffix of its nodes' names; see nodeName.ts. */
  rollout?: { service: string; order?: "start-first" | "stop-first" };
  /** For each service with a rollout: the ids of the containers that have the old version. */
  outdated: Record<string, string[]>;
  /** Added by the configurator, once the latest rollout has a canary check. */
  canary?: CanaryCounts;
  /** Set from the first error on, also during the recovery. */
  failure?: UpdateFailure;
}
