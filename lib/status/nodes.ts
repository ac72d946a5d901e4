/** Combines what the engine, the balancer and the update say about each node. Pure functions. */
import { findNameBeforeParking, toShortContainerId } from "../engine/containerName";
import type { ClusterView } from "../haproxy/protocol/control";
import { sortNodes } from "../haproxy/render";
import { isInMaintenance, type ServerStatus } from "../haproxy/serverStatus";
import { BALANCER_NAME, STOP_SECONDS } from "../plan/topology";
import { suffixOf } from "../settings/nodeName";
import type { LabContainer } from "./containers";
import {
  assessBalancer,
  assessNode,
  type Diagnosis,
  type NodeAssessment,
  type SiteFacts,
} from "./nodeState";
import { assessBalancerInUpdate, assessNodeInUpdate } from "./stateInUpdate";
import { isRunning, type SiteUpdate } from "./update";

/** Everything that was read about the nodes and the balancer of a site. */
export interface ObservedSite extends SiteFacts {
  /** The balancers and the nodes. */
  containers: LabContainer[];
  /** By name: the last error in the log of a failing container, and why an agent does not start; see diagnose.ts. */
  lastErrors?: Record<string, string | undefined>;
  agentErrors?: Record<string, string | undefined>;
}

/** A web node or a balancer. */
export interface LabNode extends NodeAssessment {
  name: string;
  /** Short id of its image. */
  version: string;
  /** The git commit from which that image was built; absent until the image is released, and without git. */
  commit?: string;
  address: string;
  /** Absent for a balancer, and for a declared node. `surplus` is no longer declared, `foreign` has never been. */
  kind?: "spare" | "manual" | "parked" | "surplus" | "foreign";
  /** Which version the node has, from the beginning of a rollout until it has succeeded. */
  age?: "old" | "new";
  /** What each part of the site reports about a web node, by the part's name. */
  details: Record<string, string>;
}

export interface Nodes {
  /** A single balancer; on a Swarm, one per engine. */
  balancers: LabNode[];
  nodes: LabNode[];
}

/** A node, with the container whose log shows the cause if nothing else explains its problem. */
interface BuiltNode {
  node: LabNode;
  logOf?: LabContainer;
}

/** Value of `details.gossip` for a node without a gossip agent. */
export const NO_GOSSIP = "none";

const SPARE_NAME = /(^|\.)spare\d+$/;

export function assessNodes(site: ObservedSite): Nodes {
  const withError = ({ node }: BuiltNode) => {
    const error = site.lastErrors?.[node.name];
    return error ? { ...node, reason: `${node.reason}; its log says: ${error}` } : node;
  };
  return { balancers: buildBalancers(site).map(withError), nodes: buildNodes(site).map(withError) };
}

/** The nodes whose problem only their log explains, each with its container. */
export const listUnexplained = (site: ObservedSite) =>
  [...buildBalancers(site).filter(({ node }) => node.keepsCrashing), ...buildNodes(site)].flatMap(
    ({ logOf, node }) => (logOf ? { node, container: logOf } : []),
  );

/** Before Docker 25, a container started without `--name` cannot find out its name, so the node joins under its id. */
export const nameAsMembers = (containers: LabContainer[], cluster?: ClusterView) =>
  containers.map((container) => {
    const id = toShortContainerId(container.id);
    const isMember = cluster?.members?.some(({ name }) => name === id);
    return isMember ? { ...container, name: id } : container;
  });

/** One sentence, such as `s2 is stopped.` */
export function formatNodeState({ name, state, reason }: LabNode): string {
  const word = state === "maintenance" ? "in maintenance" : state;
  return `${name} is ${word}${reason ? `: ${reason}` : ""}.`;
}

function buildBalancers(site: ObservedSite): BuiltNode[] {
  const containers = site.containers.filter(({ role }) => role === "balancer");
  if (containers.length === 0) {
    const expected = assessBalancerInUpdate(undefined, site);
    const node = { name: BALANCER_NAME, address: "-", version: "-", details: {}, isDown: true };
    return expected ? [{ node: { ...node, ...expected } }] : [];
  }
  return containers.map((container) => {
    const { name, address, engine, image } = container;
    const alone = assessBalancer(container, site);
    const expected = alone.command ? assessBalancerInUpdate(container, site) : undefined;
    const { logOf, ...assessment }: Diagnosis = expected ?? alone;
    const details = { ...(engine && { engine }) };
    const node = { name, address, details, version: image || "-", ...assessment };
    const lacksHaproxy = site.cluster && !site.cluster.servers && !container.isElsewhere;
    const isDown = container.state !== "running" || lacksHaproxy;
    return { node: isDown ? { ...node, isDown } : node, logOf };
  });
}

/** HAProxy's servers, without those of removed nodes. On a Swarm, HAProxy keeps these until its next reload. */
function listServers({ file = [], servers = [] }: Partial<ClusterView> = {}): ServerStatus[] {
  const isRemoved = (server: ServerStatus & { sessions?: number }) =>
    isInMaintenance(server) &&
    server.sessions === 0 &&
    !file.some(({ name }) => name === server.name);
  return servers.filter((server) => !isRemoved(server));
}

/** The declared nodes that an update has taken out of the balancer. For a moment, such a node has no container either. */
function listAwaited(update?: SiteUpdate): string[] {
  if (!update || update.state === "done") return [];
  return Object.entries(update.work ?? {})
    .filter(([name, work]) => work !== "removing" && name !== BALANCER_NAME)
    .map(([name]) => name)
    .filter((name) => !SPARE_NAME.test(name));
}

/** The nodes that any part of the site knows. */
function buildNodes(site: ObservedSite): BuiltNode[] {
  const { declared = [], members = [], nodes = [], file = [] } = site.cluster ?? {};
  const containers = site.containers.filter(({ role }) => role !== "balancer");
  // The agent of a removed container is alive until gossip has noticed.
  const alive = members.filter(
    ({ role, status }) => role !== "balancer" && status === "alive" && !isRunning(site.update),
  );
  const names = [containers, declared, nodes, file, listServers(site.cluster), alive]
    .flat()
    .map(({ name }) => name);
  const unique = [...new Set([...names, ...listAwaited(site.update)])];
  return sortNodes(unique.map((name) => ({ name }))).map(({ name }) => buildNode(name, site));
}

/** The value of `details.declared`. */
function formatDeclared(isDeclared: boolean, isManuallyAdded: boolean): string {
  if (isManuallyAdded) return "by hand";
  return isDeclared ? "yes" : "-";
}

function buildNode(name: string, site: ObservedSite): BuiltNode {
  const { cluster, containers, update } = site;
  const find = <T extends { name: string }>(list?: T[]) => list?.find((item) => item.name === name);
  const container = find(containers.filter(({ role }) => role !== "balancer"));
  const declared = find(cluster?.declared);
  const member = find(cluster?.members);
  const entry = find(cluster?.nodes);
  const line = find(cluster?.file);
  const server = find(listServers(cluster));
  // On a Swarm the balancer does not know which nodes are declared.
  const isSwarmTask = container?.engine !== undefined && container.origin === "pulumi";
  // After an interruption, nobody creates the container of an awaited node.
  const isDeclared =
    declared !== undefined || isSwarmTask || (!container && listAwaited(update).includes(name));
  const isManuallyAdded = !isDeclared && (container ?? member)?.origin === "hand";
  const isInConfig = line !== undefined;
  const gossip = member?.status;
  const hasJustLeft =
    ["leaving", "left"].includes(gossip!) &&
    Date.now() < (cluster?.changed?.[name]?.gossip ?? 0) + 1000 * STOP_SECONDS;
  const facts = { container, server, isInConfig, isDeclared, isManuallyAdded, gossip, hasJustLeft };
  const age = findAge(name, container, update);
  const { logOf, ...assessment }: Diagnosis =
    assessNodeInUpdate({ ...facts, name, isOutdated: age === "old" }, site) ??
    assessNode(facts, site);
  const kind = findKind(name, container, isDeclared, isManuallyAdded, update);
  const node = {
    ...assessment,
    name: toPlainName(name),
    version: container?.image || "-",
    address: (declared ?? container ?? member ?? entry ?? line ?? server)?.address ?? "-",
    ...(kind && { kind }),
    ...(age && { age }),
    details: {
      declared: formatDeclared(isDeclared, isManuallyAdded),
      gossip: (declared ?? member)?.hasAgent === false ? NO_GOSSIP : (member?.status ?? "-"),
      "/nodes": entry ? "yes" : "-",
      cfg: line ? "yes" : "-",
      HAProxy: server?.status ?? "-",
      check: server?.check || "-",
      container: container?.state ?? "-",
      ...(container?.engine && { engine: container.engine }),
    },
  };
  return { node, logOf };
}

function findKind(
  name: string,
  container: LabContainer | undefined,
  isDeclared: boolean,
  isManuallyAdded: boolean,
  update?: SiteUpdate,
): LabNode["kind"] {
  if (container ? container.isSpare : SPARE_NAME.test(name)) return "spare";
  if (isManuallyAdded) return "manual";
  if (findNameBeforeParking(name)) return "parked";
  const isRemoved = isRunning(update) && update.work?.[name] === "removing";
  // A recovery also removes the successors of a stop-first update, which have the names of declared nodes.
  if (isRemoved && update.step !== "restoring") return "surplus";
  return isDeclared || container ? undefined : "foreign";
}

function findAge(name: string, container?: LabContainer, update?: SiteUpdate): LabNode["age"] {
  const outdated = update?.state === "done" ? undefined : update?.outdated?.[suffixOf(name)];
  if (!outdated || !container) return undefined;
  if (outdated.includes(toShortContainerId(container.id))) return "old";
  // A node that somebody adds meanwhile can have either version.
  return container.origin === "pulumi" || container.isSpare ? "new" : undefined;
}

/** Members of the gossip cluster choose their names themselves, so control characters must not reach the terminal. */
function toPlainName(name: string): string {
  return /^[\w.-]{1,80}$/.test(name)
    ? name
    : JSON.stringify(name.slice(0, 80)).replace(/[^ -~]/g, "?");
}
