/** The model of the running site that `npx scaling-lab status`, the live page and the report share. Pure functions. */
import { styleText } from "node:util";
import { commandToStart, STOPPED_STATES } from "../../lib/engine/containerState";
import { sortNodes } from "../../lib/haproxy/render";
import { isInMaintenance, type ServerStatus } from "../../lib/haproxy/serverStatus";
import { RELAY_NAME, STOP_SECONDS } from "../../lib/plan/topology";
import { DISABLED_DRIFT, type ClusterView } from "../../lib/haproxy/protocol/control";
import { commandToRepair, assessBalancer, assessNode, type NodeAssessment } from "./nodeState";
import { commandToRetry, formatRefused } from "./imageMarks";
import { listRejectedChecks } from "./rejectedChecks";
import type { SiteInventory, LabContainer } from "./inventory";
import { formatSet } from "../../lib/settings/hints";

/** A web node or a balancer. */
export interface LabNode extends NodeAssessment {
  name: string;
  /** Short id of its image. */
  version: string;
  address: string;
  /** What each part of the site reports about a web node, by the part's name. */
  details: Record<string, string>;
}

/** Value of `details.gossip` for a node without a gossip agent. */
const NO_GOSSIP = "none";

/** The line in which images/ha/src/drift.ts reports a node whose health check is off. */
const UNCHECKED_NODE = /^server nodes(\.[^/]+)?\/.*: got health checks off/;

export interface Problem {
  /** One or more sentences. */
  text: string;
  /** The command that fixes the problem or shows its cause. */
  command: string;
}

export interface LabModel {
  stack: string;
  /** A single balancer; on a Swarm, one per engine. */
  balancers: LabNode[];
  nodes: LabNode[];
  /** The other compose services, with Docker's status text. */
  services?: { name: string; state: string; version: string }[];
  problems: Problem[];
  /** When the site was closed for visitors: clock time, ms. */
  closedSince?: number;
}

/**
 * Builds the model from the engine's and the balancer's view of the site.
 *
 * @param cluster the balancer's view; undefined if the balancer does not respond
 * @param lastErrors last error in the log of each failing node, by node name
 */
export function buildSiteModel(
  inventory: SiteInventory,
  cluster?: ClusterView,
  lastErrors: Record<string, string | undefined> = {},
): LabModel {
  const lab = nameAsMembers(inventory, cluster);
  const { containers, stack, services = [] } = lab;
  const balancers = containers
    .filter(({ role }) => role === "balancer")
    .map((container) => {
      const { name, address, engine, image } = container;
      const { state, reason, command } = assessBalancer(container, stack, cluster);
      const details = { ...(engine && { engine }) };
      return { name, address, details, version: image || "-", state, reason, command };
    });
  const nodes = listNames(containers, cluster).map((name) => {
    const { node } = buildNode(name, lab, cluster);
    const logError = lastErrors[name];
    return logError ? { ...node, reason: `${node.reason}; its log says: ${logError}` } : node;
  });
  return {
    stack,
    balancers,
    nodes,
    ...(services.length > 0 && {
      services: services.map(({ image = "-", name, status }) => {
        return { name, state: status, version: image };
      }),
    }),
    problems: listProblems(lab, [...balancers, ...nodes], cluster),
    ...(cluster?.closedSince && { closedSince: cluster.closedSince }),
  };
}

/** The nodes whose problem only their log explains, each with its container. */
export function listUnexplained(inventory: SiteInventory, cluster?: ClusterView) {
  const lab = nameAsMembers(inventory, cluster);
  const unexplained: { node: LabNode; container: LabContainer }[] = [];
  for (const name of listNames(lab.containers, cluster)) {
    const { node, logOf } = buildNode(name, lab, cluster);
    if (logOf) unexplained.push({ node, container: logOf });
  }
  return unexplained;
}

/** Before Docker 25, a container started without `--name` cannot find out its name, so the node joins under its id. */
function nameAsMembers(inventory: SiteInventory, cluster?: ClusterView): SiteInventory {
  const containers = inventory.containers.map((container) => {
    const id = container.id.slice(0, 12);
    return cluster?.members?.some(({ name }) => name === id)
      ? { ...container, name: id }
      : container;
  });
  return { ...inventory, containers };
}

/** @param shown balancers and nodes */
function listProblems(
  { stack, containers, services = [], stopped = [], ...lab }: SiteInventory,
  shown: LabNode[],
  cluster?: ClusterView,
): Problem[] {
  const problems: Problem[] = [];
  const report = (text: string, command = commandToRepair(stack)) =>
    problems.push({ text, command });
  // The lock would fail the commands of the other problems.
  if (lab.wasInterrupted) problems.push(reportInterruption(stack));
  if (containers.some(({ role }) => role === "balancer")) {
    for (const node of shown) {
      if (node.command) report(formatNodeState(node), node.command);
    }
  } else {
    report("The balancer is missing.");
  }
  for (const engine of lab.downEngines ?? []) {
    report(
      `The machine ${engine} is down, so its address may not serve the site.`,
      "docker node ls",
    );
  }
  if (cluster) {
    problems.push(...listRejectedChecks(cluster, stack));
    for (const line of cluster.runtime ?? []) {
      // A node in maintenance or without its health check is reported above.
      if (UNCHECKED_NODE.test(line)) continue;
      if (Object.values(DISABLED_DRIFT).some((text) => line.endsWith(text))) continue;
      report(`HAProxy was changed manually: ${line}.`);
    }
    for (const text of cluster.certificates ?? []) report(`${text}.`);
    if (cluster.alerts) {
      const hint = formatSet("alertUrl", "", { isSecret: true, deploys: true });
      report(cluster.alerts, hint);
    }
    if (cluster.disk) {
      report(
        `${cluster.disk} You can delete the build cache of all projects.`,
        "docker builder prune",
      );
    }
    for (const { name, containerName } of listUnresponsiveAgents(cluster, shown, containers)) {
      const restart = `docker exec ${containerName} s6-svc -ru /etc/s6/serf`;
      report(`The gossip agent of ${name} does not respond.`, restart);
    }
  }
  const reportIfStopped = (container: LabContainer, title: string, effect: string) => {
    if (!STOPPED_STATES.includes(container.state)) return;
    const start = commandToStart(container.containerName, container.state, stack);
    report(`The ${title} is ${container.state}. ${effect}.`, start);
  };
  if (lab.collector) {
    reportIfStopped(lab.collector, "log collector", "The other containers keep their lines");
  }
  for (const relay of lab.relays) {
    const service = relay.name.slice(RELAY_NAME.length + 1);
    const effect = `The other services cannot call ${service || "the application"}`;
    reportIfStopped(relay, service ? `relay of ${service}` : "relay", effect);
  }
  for (const name of stopped) {
    if (!services.some((service) => service.name === name)) report(`${name} has no container.`);
  }
  for (const { name, state, status, containerName } of services) {
    const isHealthy =
      state === "running" ? !status.includes("(unhealthy)") : !stopped.includes(name);
    if (isHealthy && state !== "paused") continue;
    const inspect = `docker logs ${containerName}; ${commandToRepair(stack)}`;
    const command = state === "paused" ? `docker unpause ${containerName}` : inspect;
    report(`${name} is unhealthy: ${status}.`, command);
  }
  for (const { crash, name, status } of services) {
    if (!crash) continue;
    const text = `${name} has crashed with exit code ${crash.exitCode}, and Docker has restarted it: ${status}.`;
    report(text, `npx scaling-lab logs ${name} --stack ${stack}`);
  }
  for (const { containerName, name } of lab.secondCopies ?? []) {
    // During a switch, this container still serves. The update stops it only once the nodes have taken over.
    const text = `Docker Compose runs ${containerName} beside the nodes of ${name}, without the balancer's rules. The next update stops it.`;
    report(text, `npx pulumi up --stack ${stack}`);
  }
  for (const { container, service } of lab.leftJobs ?? []) {
    const text = `The job ${service} still runs, and the next update waits for it.`;
    report(text, `docker logs -f ${container}`);
  }
  if (lab.halfRelease) {
    const text = `${lab.halfRelease} With a shared state, this is normal while an update runs. Otherwise, \`npx pulumi up\` deploys the current files, and a rollback restores a complete release.`;
    report(text, `npx scaling-lab rollback --stack ${stack}`);
  }
  for (const image of lab.refused ?? []) report(formatRefused(image), commandToRetry(image, stack));
  return problems;
}

/**
 * Containers whose gossip agent does not respond. A node still serves without its agent, but the balancer then learns
 * too late that the node is leaving.
 */
function listUnresponsiveAgents(
  { members }: ClusterView,
  shown: LabNode[],
  containers: LabContainer[],
) {
  if (!members)
    return containers.filter(({ role, isElsewhere }) => role === "balancer" && !isElsewhere);
  const isUnresponsive = ({ state, details: { gossip } }: LabNode) =>
    state === "serving" && gossip !== undefined && !["alive", NO_GOSSIP].includes(gossip);
  const names = shown.filter(isUnresponsive).map(({ name }) => name);
  return containers.filter(({ name }) => names.includes(name));
}

export const reportInterruption = (stack: string): Problem => ({
  text: "An update was interrupted, and has left the stack locked.",
  command: `npx scaling-lab start --stack ${stack}`,
});

export const formatProblem = ({ text, command }: Problem): string =>
  `${styleText("red", text)} Run:\n  ${command}`;

/** One sentence, such as `s2 is stopped.` */
export function formatNodeState({ name, state, reason }: LabNode): string {
  const word = state === "maintenance" ? "in maintenance" : state;
  return `${name} is ${word}${reason ? `: ${reason}` : ""}.`;
}

/** HAProxy's servers, without those of removed nodes. On a Swarm, HAProxy keeps these until its next reload. */
function listServers({ file = [], servers = [] }: Partial<ClusterView> = {}): ServerStatus[] {
  const isRemoved = (server: ServerStatus & { sessions?: number }) =>
    isInMaintenance(server) &&
    server.sessions === 0 &&
    !file.some(({ name }) => name === server.name);
  return servers.filter((server) => !isRemoved(server));
}

/** The names of the nodes that any part of the site knows. */
function listNames(containers: LabContainer[], cluster?: ClusterView): string[] {
  const { declared = [], members = [], nodes = [], file = [] } = cluster ?? {};
  const nodeContainers = containers.filter(({ role }) => role !== "balancer");
  const alive = members.filter(({ role, status }) => role !== "balancer" && status === "alive");
  const names = [nodeContainers, declared, nodes, file, listServers(cluster), alive]
    .flat()
    .map(({ name }) => name);
  return sortNodes([...new Set(names)].map((name) => ({ name }))).map(({ name }) => name);
}

/** The value of `details.declared`. */
function formatDeclared(isDeclared: boolean, isManuallyAdded: boolean): string {
  if (isManuallyAdded) return "by hand";
  return isDeclared ? "yes" : "-";
}

function buildNode(
  name: string,
  { stack, containers }: SiteInventory,
  cluster?: ClusterView,
): { node: LabNode; logOf?: LabContainer } {
  const find = <T extends { name: string }>(list?: T[]) => list?.find((item) => item.name === name);
  const container = find(containers.filter(({ role }) => role !== "balancer"));
  const declared = find(cluster?.declared);
  const member = find(cluster?.members);
  const entry = find(cluster?.nodes);
  const line = find(cluster?.file);
  const server = find(listServers(cluster));
  // On a Swarm the balancer does not know which nodes are declared.
  const isSwarmTask = container?.engine !== undefined && container.origin === "pulumi";
  const isDeclared = declared !== undefined || isSwarmTask;
  const isManuallyAdded = !isDeclared && (container ?? member)?.origin === "hand";
  const isInConfig = line !== undefined;
  const gossip = member?.status;
  const hasJustLeft =
    ["leaving", "left"].includes(gossip!) &&
    Date.now() < (cluster?.changed?.[name]?.gossip ?? 0) + 1000 * STOP_SECONDS;
  const facts = { container, server, isInConfig, isDeclared, isManuallyAdded, gossip, hasJustLeft };
  const { logOf, ...assessment } = assessNode(facts, stack, cluster);
  const node = {
    ...assessment,
    name: toPlainName(name),
    version: container?.image || "-",
    address: (declared ?? container ?? member ?? entry ?? line ?? server)!.address,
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

/** Members of the gossip cluster choose their names themselves, so control characters must not reach the terminal. */
function toPlainName(name: string): string {
  return /^[\w.-]{1,80}$/.test(name)
    ? name
    : JSON.stringify(name.slice(0, 80)).replace(/[^ -~]/g, "?");
}
