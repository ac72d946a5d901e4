import type { Declaration, DeclaredNode } from "./declaration";
import type { ProxyNode } from "../render";
import { suffixOf } from "../../settings/nodeName";
import type { HealthCheck } from "../../settings/version";

/**
 * Requests of the lab provider and the tools to the configurator in `ha`, over the standard input and output of
 * `configurator call`. A request is one JSON object. The reply is JSON objects, one per line.
 *
 * The balancer of a running site can be older than the program, and also newer. Therefore, no request and no reply loses
 * a field, and no field gets another meaning. A field that an older balancer must not ignore needs a new request.
 */
export type ControlRequest =
  | { do: "status" }
  | { do: "cluster" }
  /** On a Swarm: the views of all balancers. */
  | { do: "balancers" }
  /** Whether the nodes would pass another health check. */
  | { do: "check"; health: HealthCheck }
  /** An event for the live page. */
  | { do: "note"; text: string }
  /**
   * `close` closes the site for visitors, who get this HTML page. The reply has the owner's key. With `page`, they get it only
   * while no node serves. A plain page does not replace that of the owner.
   */
  | { do: "close" | "page"; page: string; isPlain?: boolean }
  | { do: "open" }
  | PushRequest
  | RollRequest
  /** The reply is a stream of `WatchReply` that ends when the client closes its side. */
  | { do: "watch" };

/** A larger page is only for visitors of a closed site. */
export const MAX_OUTAGE_BYTES = 30_000;

/**
 * One phase of a rollout; see rollout/machine.ts. The balancer waits until the arrived nodes are healthy and sends them
 * requests, makes the canary check, and then drains the leaving nodes. Each of these parts can be empty.
 */
export interface RollRequest {
  do: "roll";
  arrived: DeclaredNode[];
  /** Names of the nodes that get no more requests. */
  leaving: string[];
  /** Health check of the arrived nodes. HAProxy has the previous one until the next push. */
  health: HealthCheck;
  /** Longest time for all of this, ms. The balancer keeps its current `drainTimeout` of it for the open connections. */
  deadlineMs: number;
  /** See Declaration. If they are absent, the balancer keeps its current values. */
  drainTimeout?: number;
  stopAfter?: number;
  /** Present if the arrived nodes are the first with a new version: longest duration of the canary check, s; 0 for none. */
  compareSeconds?: number;
  /** Names of the nodes whose sticky clients take part in the canary check; by default, the leaving ones. */
  replaces?: string[];
  /** Names of the nodes that get the sticky clients of the leaving ones; by default, the arrived ones. */
  successors?: string[];
}

export interface PushRequest {
  do: "push";
  declaration: Declaration;
  /** bcrypt hash of the statistics' password; absent if they have none. */
  statsPasswordHash?: string;
  /** The same for the visitors' password. */
  sitePasswordHash?: string;
  /** Certificate and key for HTTPS, PEM; absent without HTTPS. */
  tlsCertificate?: string;
  /** Where the balancer tells of problems, and the name of the site in these texts. */
  alerts?: { url: string; site: string };
  /** Longest wait until every declared node serves, ms. */
  deadlineMs: number;
}

/**
 * One line of the reply. Progress lines name the nodes that do not serve yet. The last line is one of the other two.
 */
export type ControlReply =
  | { progress: string; waitingFor: string[] }
  | {
      done: true;
      status?: ConfigStatus;
      cluster?: ClusterView;
      balancers?: BalancerView[];
      /** Lines about a push or a roll that a person should also see after its end. */
      notes?: string[];
      /** The same for what visitors have noticed, such as requests that a limit has cut. */
      warnings?: string[];
      /** Why the canary check has failed. The arrived nodes then get no more requests, and the leaving ones stay. */
      worse?: string;
      /** With this key, the owner can open a closed site. */
      key?: string;
    }
  | { error: string };

/** What the balancer runs on, and what it should run on. */
export interface ConfigStatus {
  /** haproxy.cfg with those declared nodes that are in /nodes; absent before the first push. */
  declared?: string;
  /** haproxy.cfg with all nodes in /nodes; absent before the first push. */
  expected?: string;
  /** The file on disk, if there is one. */
  live?: string;
  /** A line for each difference between the running HAProxy and haproxy.cfg. */
  runtime?: string[];
}

/** The same nodes as each part of the balancer sees them. */
export interface ClusterView {
  declared: DeclaredNode[];
  /** Path of the health check; absent before the first push. */
  healthPath?: string;
  /** The same for the other services that nodes run, by the end of the nodes' names; see nodeName.ts. */
  healthPaths?: Record<string, string>;
  /** A line for each host name of `domain` that has no valid certificate, or soon has none. */
  certificates?: string[];
  /** Present if the engine's disk is nearly full. */
  disk?: string;
  /** Since when visitors get a page instead of the application: clock time, ms. */
  closedSince?: number;
  /** Members of the gossip cluster; absent if the agent does not answer. */
  members?: Member[];
  /** The folder /nodes. */
  nodes: ProxyNode[];
  /** The server lines of haproxy.cfg on disk. */
  file: ProxyNode[];
  /** HAProxy's own list; absent when it does not run. */
  servers?: ServerStatus[];
  /** As in {@link ConfigStatus}. */
  runtime?: string[];
  /** The changes of the last ten minutes, by the node's name. */
  changed?: Record<string, ChangedParts>;
}

/** When the parts of the balancer noticed the last change of a node: clock times, ms. */
export type ChangedParts = Partial<Record<"gossip" | "/nodes" | "cfg", number>>;

/** Path of a node's health check. */
export const pathOf = ({ healthPath = "/", healthPaths }: Partial<ClusterView>, node: string) =>
  healthPaths?.[suffixOf(node)] ?? healthPath;

/** What a balancer of a Swarm runs on. */
export interface BalancerView {
  /** Name of its Serf agent. */
  name: string;
  /** Digest of haproxy.cfg and of the servers that serve, with their addresses. */
  serving: string;
  /** The servers that do not serve, as a text for people. */
  waiting: string;
}

/** A member of the gossip cluster. The member itself chooses all texts except the status. */
export interface Member {
  name: string;
  address: string;
  status: "alive" | "leaving" | "left" | "failed";
  /** `balancer` or `backend` */
  role: string;
  /** `pulumi` or `hand` */
  origin: string;
  /** False for a node of a Swarm without a Serf agent. Docker's DNS then says whether it is alive. */
  hasAgent?: boolean;
}

/** One server of the backend as the running worker sees it. */
export interface ServerStatus extends ProxyNode {
  /** Status that HAProxy reports: UP, DOWN, `UP 1/2`, MAINT, … */
  status: string;
  /** Time since the status changed, s. */
  unchangedFor: number;
  /** Result of the last health check, L7OK when it passed; INI or empty before the first. */
  check: string;
  /** HTTP status of the answer to the last health check; empty or absent if there was none. */
  checkStatus?: string;
  /** Message of HAProxy or the system about the last health check, such as `Connection refused`. */
  checkDetail?: string;
  /** Whether another check is under way. */
  checking: boolean;
}

/** Whether HAProxy's last check has passed and the server gets requests. */
export function isServing(server: ServerStatus | undefined): boolean {
  return server?.check === "L7OK" && server.status === "UP";
}

/** Status of a server whose host name has no address. */
export const UNRESOLVED = "MAINT (resolution)";

/** Whether a person has taken the server out of rotation. */
export const isHeld = ({ status }: Pick<ServerStatus, "status">) => /^(MAINT|DRAIN)$/.test(status);

/**
 * Why a server does not serve: its last health check in words, with HAProxy's code for it in brackets.
 *
 * @param path what the check asks for
 */
export function describeCheck(
  { address, check, checkDetail, checkStatus, port, status }: ServerStatus,
  path: string,
): string {
  if (isHeld({ status })) return `HAProxy's admin CLI set it to ${status}`;
  if (status === UNRESOLVED) return "Docker's DNS does not know its name";
  const get = `GET ${path}`;
  const place = `${address}:${port}`;
  const isRefused = checkDetail?.startsWith("Connection refused");
  const words: Record<string, string> = {
    SOCKERR: `${place} closed the connection before it had answered ${get}`,
    L4CON: isRefused ? `${place} refused the connection` : `no connection to ${place}`,
    L4TOUT: `no connection to ${place} in time`,
    L7OK: `${get} answered ${checkStatus}`,
    L7RSP: `${get} got no HTTP answer`,
    L7STS: `${get} answered ${checkStatus}`,
    L7TOUT: `${get} not answered in time`,
  };
  if (["", "INI", "UNK"].includes(check)) return "not checked yet";
  // The user's own lines for haproxy.cfg can lead to other codes.
  return `${words[check] ?? (checkDetail || "last check")} [${check}]`;
}

/** @param since clock time, ms */
export const describeClosed = (since: number): string =>
  `The site has been closed for visitors since ${new Date(since).toLocaleString()}. To open it, run: npx scaling-lab open`;
