/** The one model of the running lab, which `npx scaling-lab status`, the live page and the report show. Pure functions. */
import { commandToStart, STOPPED_STATES } from "../../lib/engine/containerState";
import { sortNodes } from "../../lib/haproxy/render";
import { RELAY_NAME, STOP_SECONDS } from "../../lib/plan/topology";
import type { ClusterView } from "../../lib/haproxy/protocol/control";
import { commandToRepair, judgeBalancer, judgeNode, type Judgement } from "./judge";
import { commandToRetry, formatRefused } from "./imageMarks";
import type { Lab, LabContainer } from "./inventory";

/** A web node or a balancer. */
export interface LabNode extends Judgement {
  name: string;
  /** Short id of its image. */
  version: string;
  address: string;
  /** What each part of the lab says about a web node, by the part's name. */
  details: Record<string, string>;
}

/** Value of `details.gossip` for a node without a gossip agent. */
export const NO_GOSSIP = "none";

export interface Problem {
  /** One sentence. */
  text: string;
  /** The command that fixes it or shows the cause. */
  command: string;
}

export interface LabModel {
  stack: string;
  /** One; on a Swarm one for each engine. */
  balancers: LabNode[];
  nodes: LabNode[];
  /** What Docker Compose runs beside the nodes, with Docker's description of the state. */
  services?: { name: string; state: string; version: string }[];
  problems: Problem[];
  /** Since when visitors get a page instead of the application: clock time, ms. */
  closedSince?: number;
}

/**
 * Describes the lab.
 *
 * @param cluster what the balancer says; undefined if it does not answer
 * @param lastWords last error in the log of a failing node, by the node's name
 */
export function describeLab(
  found: Lab,
  cluster?: ClusterView,
  lastWords: Record<string, string | undefined> = {},
): LabModel {
  // Without `--name`, an engine before Docker 25 does not tell a container its name. The node then has its id.
  const containers = found.containers.map((container) => {
    const id = container.id.slice(0, 12);
    return cluster?.members?.some(({ name }) => name === id)
      ? { ...container, name: id }
      : container;
  });
  const lab = { ...found, containers };
  const { stack, services = [] } = lab;
  const balancers = containers
    .filter(({ role }) => role === "balancer")
    .map((container) => ({
      name: container.name,
      address: container.address,
      details: {},
      version: container.image || "-",
      ...judgeBalancer(container, stack, cluster),
    }));
  const nodes = listNames(containers, cluster).map((name) => {
    const node = describeNode(name, lab, cluster);
    const words = lastWords[name];
    return words ? { ...node, reason: `${node.reason}; its log says: ${words}` } : node;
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

/** @param shown balancers and nodes */
function listProblems(
  { stack, containers, services = [], stopped = [], ...lab }: Lab,
  shown: LabNode[],
  cluster?: ClusterView,
): Problem[] {
  const problems: Problem[] = [];
  const report = (text: string, command = commandToRepair(stack)) =>
    problems.push({ text, command });
  if (!containers.some(({ role }) => role === "balancer")) report("The balancer is missing.");
  else {
    for (const node of shown.filter((it) => it.command)) report(describeState(node), node.command);
  }
  if (cluster) {
    for (const line of cluster.runtime ?? []) {
      // A node in maintenance is a problem already.
      if (!/got (MAINT|DRAIN)/.test(line)) report(`HAProxy was changed by hand: ${line}.`);
    }
    for (const text of cluster.certificates ?? []) report(`${text}.`);
    if (cluster.disk)
      report(cluster.disk, "docker builder prune # all projects share the build cache");
    for (const { name, containerName } of listSilent(cluster, shown, containers)) {
      const restart = `docker exec ${containerName} s6-svc -ru /etc/s6/serf`;
      report(`The gossip agent of ${name} does not answer.`, restart);
    }
  }
  const relays = lab.relays.map((relay) => {
    const service = relay.name.slice(RELAY_NAME.length + 1);
    const effect = `The other services cannot call ${service || "the application"}`;
    return [relay, service ? `relay of ${service}` : "relay", effect] as const;
  });
  const collectors = [lab.collector ?? []].flat().map((collector) => {
    return [collector, "log collector", "The other containers keep their lines"] as const;
  });
  for (const [part, name, effect] of [...collectors, ...relays]) {
    if (!STOPPED_STATES.includes(part.state)) continue;
    const start = commandToStart(part.containerName, part.state, stack);
    report(`The ${name} is ${part.state}. ${effect}.`, start);
  }
  for (const name of stopped) {
    if (!services.some((service) => service.name === name)) report(`${name} has no container.`);
  }
  for (const { name, state, status, containerName } of services) {
    const isWell = state === "running" ? !status.includes("(unhealthy)") : !stopped.includes(name);
    if (isWell && state !== "paused") continue;
    const look = `docker logs ${containerName}; ${commandToRepair(stack)}`;
    const command = state === "paused" ? `docker unpause ${containerName}` : look;
    report(`${name} is not well: ${status}.`, command);
  }
  for (const image of lab.refused ?? []) report(formatRefused(image), commandToRetry(stack));
  return problems;
}

/**
 * Containers whose gossip agent does not answer. A node serves without it, but then the balancer learns too late that the
 * node leaves.
 */
function listSilent({ members }: ClusterView, shown: LabNode[], all: LabContainer[]) {
  if (!members) return all.filter(({ role, isElsewhere }) => role === "balancer" && !isElsewhere);
  const isSilent = ({ state, details: { gossip } }: LabNode) =>
    state === "serving" && gossip !== undefined && !["alive", NO_GOSSIP].includes(gossip);
  const names = shown.filter(isSilent).map(({ name }) => name);
  return all.filter(({ name }) => names.includes(name));
}

/** One sentence, such as `s2 is stopped.` */
export function describeState({ name, state, reason }: LabNode): string {
  const word = state === "maintenance" ? "in maintenance" : state;
  return `${name} is ${word}${reason ? `: ${reason}` : ""}.`;
}

/** The nodes that any part of the lab knows. */
function listNames(containers: LabContainer[], cluster?: ClusterView): string[] {
  const { declared = [], members = [], nodes = [], file = [], servers = [] } = cluster ?? {};
  const own = containers.filter(({ role }) => role !== "balancer");
  const alive = members.filter(({ role, status }) => role !== "balancer" && status === "alive");
  const names = [own, declared, nodes, file, servers, alive].flat().map(({ name }) => name);
  return sortNodes([...new Set(names)].map((name) => ({ name }))).map(({ name }) => name);
}

function describeNode(name: string, { stack, containers }: Lab, cluster?: ClusterView): LabNode {
  const find = <T extends { name: string }>(list?: T[]) => list?.find((it) => it.name === name);
  const container = find(containers.filter(({ role }) => role !== "balancer"));
  const declared = find(cluster?.declared);
  const member = find(cluster?.members);
  const entry = find(cluster?.nodes);
  const line = find(cluster?.file);
  const server = find(cluster?.servers);
  // On a Swarm the balancer does not know which nodes are declared.
  const isOfSwarm = container?.engine !== undefined && container.origin === "pulumi";
  const isDeclared = declared !== undefined || isOfSwarm;
  const isByHand = !isDeclared && (container ?? member)?.origin === "hand";
  const isInConfig = line !== undefined;
  const gossip = member?.status;
  const hasJustLeft =
    ["leaving", "left"].includes(gossip!) &&
    Date.now() < (cluster?.changed?.[name]?.gossip ?? 0) + 1000 * STOP_SECONDS;
  const facts = { container, server, isInConfig, isDeclared, isByHand, gossip, hasJustLeft };
  return {
    ...judgeNode(facts, stack, cluster),
    name: toPlainName(name),
    version: container?.image || "-",
    address: (declared ?? container ?? member ?? entry ?? line ?? server)!.address,
    details: {
      declared: isByHand ? "by hand" : isDeclared ? "yes" : "-",
      gossip: (declared ?? member)?.hasAgent === false ? NO_GOSSIP : (member?.status ?? "-"),
      "/nodes": entry ? "yes" : "-",
      cfg: line ? "yes" : "-",
      HAProxy: server?.status ?? "-",
      check: server?.check || "-",
      container: container?.state ?? "-",
      ...(container?.engine && { engine: container.engine }),
    },
  };
}

/** Members of the gossip cluster choose their names themselves. A name must not control the terminal. */
function toPlainName(name: string): string {
  return /^[\w.-]{1,80}$/.test(name)
    ? name
    : JSON.stringify(name.slice(0, 80)).replace(/[^ -~]/g, "?");
}
