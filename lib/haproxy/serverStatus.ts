/**
 * What the status of an HAProxy server means. A status such as `UP 1/3` or `DOWN 1/2` is about to change: the numbers
 * count the health checks on the way to the other state.
 */
import { suffixOf } from "../settings/nodeName";
import type { ProxyNode } from "./render";

/** One server of the backend as the running worker sees it. */
export interface ServerStatus extends ProxyNode {
  /** Status that HAProxy reports: UP, DOWN, `UP 1/2`, MAINT, … */
  status: string;
  /** Time since the status changed, s. */
  unchangedFor: number;
  /** Result of the last health check, L7OK when it passed; INI or empty before the first. */
  check: string;
  /** HTTP status of the last health check; empty or absent if there was no response. */
  checkStatus?: string;
  /** Message of HAProxy or the system about the last health check, such as `Connection refused`. */
  checkDetail?: string;
  /** Whether another check is under way. */
  checking: boolean;
  /** Number of responses with a 2xx or 3xx status. Older balancers do not report it. */
  successes?: number;
  /** Set if a rollout has put the server into the state DRAIN, as opposed to a user of the admin CLI. */
  isDrainedByRollout?: boolean;
}

type HasStatus = Pick<ServerStatus, "status">;

/** Whether the health checks keep the server in rotation, even if the last one has failed. */
export const isUp = ({ status }: HasStatus): boolean => status.startsWith("UP");

/** Whether the health checks keep the server out of rotation, even if the last one has passed. */
export const isDown = ({ status }: HasStatus): boolean => status.startsWith("DOWN");

/**
 * Whether the server is up, and its last health check has passed. An update waits for this, because HAProxy reports a
 * new server as up before its first check.
 */
export function isServing(server: ServerStatus | undefined): boolean {
  // An edited template can check only that the port is open.
  return server?.status === "UP" && ["L4OK", "L7OK"].includes(server.check);
}

/**
 * Whether HAProxy sends new clients to the server. That includes a server whose health check is off, as it is while a
 * rollout changes the check.
 */
export const isInRotation = (server: HasStatus): boolean =>
  isUp(server) || server.status === "no check";

/** Whether the server is in rotation, and not on its way out. This is for callers that know only the status. */
export const isSteady = ({ status }: HasStatus): boolean =>
  status === "UP" || status === "no check";

/** Whether the server gets only the requests that are bound to it: those of sticky clients or of a canary check. */
export const isDraining = ({ status }: HasStatus): boolean => status.startsWith("DRAIN");

/** Whether the server gets neither requests nor health checks, for any reason. */
export const isInMaintenance = ({ status }: HasStatus): boolean => status.startsWith("MAINT");

/** Whether `set server … state maint` has put the server in maintenance. */
export const isSetToMaintenance = ({ status }: HasStatus): boolean => status === "MAINT";

/** Whether the server is in maintenance because its host name has no address. */
export const isUnresolved = ({ status }: HasStatus): boolean => status === "MAINT (resolution)";

/** Whether the server was manually taken out of rotation. */
export const isManuallyDisabled = (server: HasStatus): boolean =>
  isSetToMaintenance(server) || server.status === "DRAIN";

/** Whether an unhealthy server can get requests, because its service has no healthy one; see parts/noHealthyNode.hbs. */
export function isLastResort(server: ServerStatus, servers: readonly ServerStatus[]): boolean {
  const peers = servers.filter(({ name }) => suffixOf(name) === suffixOf(server.name));
  return isDown(server) && ["L7TOUT", "L7STS"].includes(server.check) && !peers.some(isInRotation);
}

/**
 * Whether a server whose health checks time out may only be busy. It counts as hung once it has no open requests, and
 * has failed its checks for longer than any request may take.
 */
export function mayBeBusy(
  server: ServerStatus & { sessions?: number },
  { serverTimeoutMs = Infinity }: { serverTimeoutMs?: number },
): boolean {
  const { check, sessions = 0, unchangedFor } = server;
  return check.endsWith("TOUT") && (sessions > 0 || 1000 * unchangedFor < serverTimeoutMs);
}

/**
 * Explains why a server does not serve: the result of its last health check, with HAProxy's code in brackets.
 *
 * @param path the path that the health check requests
 */
export function formatCheckResult(server: ServerStatus, path: string): string {
  const { address, check, checkDetail, checkStatus, port, status } = server;
  if (isManuallyDisabled(server)) return `HAProxy's admin CLI set it to ${status}`;
  if (isUnresolved(server)) return "Docker's DNS does not know its name";
  const get = `GET ${path}`;
  const endpoint = `${address}:${port}`;
  const isRefused = checkDetail?.startsWith("Connection refused");
  // HAProxy reports the status 0 while the next check is under way.
  const returned = Number(checkStatus) > 0 ? `${get} returned ${checkStatus}` : undefined;
  const reasons: Record<string, string> = {
    SOCKERR: `${endpoint} closed the connection before it responded to ${get}`,
    L4CON: isRefused ? `${endpoint} refused the connection` : `no connection to ${endpoint}`,
    L4TOUT: `no connection to ${endpoint} in time`,
    L6RSP: checkDetail || "SSL handshake failure",
    L6TOUT: "the SSL handshake timed out",
    L7OK: returned ?? `${get} succeeded`,
    L7RSP: `${get} got no valid HTTP response`,
    L7STS: returned ?? `${get} returned an unexpected status`,
    L7TOUT: `${get} timed out`,
  };
  if (["", "INI", "UNK"].includes(check)) return "not checked yet";
  // Custom rules in haproxy.cfg can cause other codes.
  return `${reasons[check] ?? (checkDetail || "last check")} [${check}]`;
}

const TOO_MANY_REQUESTS = 429;

/** @param expected the statuses of a health check, such as `200` or `200-299` */
export function isHealthyStatus(status: number, expected: string): boolean {
  const [lowest, highest = lowest] = expected.split("-").map(Number);
  return (status >= lowest && status <= highest) || status === TOO_MANY_REQUESTS;
}
