/** The problems of the nodes and the balancer. `up`, `status` and the dashboard all report these. Pure functions. */
import { DISABLED_DRIFT } from "../haproxy/protocol/control";
import { formatSet } from "../settings/hints";
import type { LabContainer } from "./containers";
import { commandToRepair, commandToShowLog } from "./nodeState";
import { formatNodeState, NO_GOSSIP, type LabNode, type Nodes, type ObservedSite } from "./nodes";
import { listRejectedChecks } from "./rejectedChecks";
import { isRunning } from "./update";

export interface Problem {
  /** One or more sentences. */
  text: string;
  /** The command that fixes the problem or shows its cause. */
  command: string;
  /** Set for the problems that fail `up` if it has created that container. */
  fault?: { kind: "crashes" | "agent"; node: string };
}

/** The line in which images/ha/src/drift.ts reports a node whose health check is off. */
const UNCHECKED_NODE = /^server nodes(\.[^/]+)?\/.*: got health checks off/;

export function listProblems(site: ObservedSite, { balancers, nodes }: Nodes): Problem[] {
  const ofStates = [...balancers, ...nodes].flatMap((node): Problem[] => {
    if (!node.command) return [];
    const problem = { text: formatNodeState(node), command: node.command };
    return [
      node.keepsCrashing ? { ...problem, fault: { kind: "crashes", node: node.name } } : problem,
    ];
  });
  const ofAgents = listUnresponsiveAgents(site, nodes).map((container) =>
    reportAgent(container, site.agentErrors?.[container.name]),
  );
  return [...ofStates, ...listBalancerProblems(site), ...ofAgents];
}

/** The problems that need no container to be read. */
export function listBalancerProblems({ cluster, stack, update }: ObservedSite): Problem[] {
  if (!cluster) return [];
  const problems: Problem[] = [];
  const report = (text: string, command = commandToRepair(stack)) =>
    problems.push({ text, command });
  // An update replaces the health check, and orders missing certificates.
  if (!isRunning(update) || update.step !== "finishing") {
    problems.push(...listRejectedChecks(cluster, stack));
    for (const text of cluster.certificates ?? []) report(`${text}.`);
  }
  for (const line of cluster.runtime ?? []) {
    // The state of a node already says that it is in maintenance, or has no health check.
    if (UNCHECKED_NODE.test(line)) continue;
    if (Object.values(DISABLED_DRIFT).some((text) => line.endsWith(text))) continue;
    report(`HAProxy was changed manually: ${line}.`);
  }
  if (cluster.alerts) {
    report(cluster.alerts, formatSet("alertUrl", "", { isSecret: true, deploys: true }));
  }
  if (cluster.disk) {
    const text = `${cluster.disk} You can delete the build cache of all projects.`;
    report(text, "docker builder prune");
  }
  return problems;
}

/**
 * Containers whose gossip agent does not respond. A node still serves without its agent, but the balancer then learns
 * too late that the node is leaving.
 */
export function listUnresponsiveAgents(
  { cluster, containers, update }: ObservedSite,
  nodes: LabNode[],
): LabContainer[] {
  // A new container serves before its agent has joined. The update checks the agents at its end.
  if (!cluster || isRunning(update)) return [];
  if (!cluster.members)
    return containers.filter(({ role, isElsewhere }) => role === "balancer" && !isElsewhere);
  const isUnresponsive = ({ state, details: { gossip } }: LabNode) =>
    state === "serving" && !["alive", NO_GOSSIP].includes(gossip);
  const names = nodes.filter(isUnresponsive).map(({ name }) => name);
  return containers.filter(({ name }) => names.includes(name));
}

/** @param error why the agent does not start. s6 already restarts such an agent every second. */
function reportAgent(container: LabContainer, error?: string): Problem {
  const { containerName, name } = container;
  const text = `The gossip agent of ${name} does not respond`;
  return {
    text: error ? `${text}; its log says: ${error}.` : `${text}.`,
    command: error
      ? commandToShowLog(container)
      : `docker exec ${containerName} s6-svc -ru /etc/s6/serf`,
    fault: { kind: "agent", node: name },
  };
}
