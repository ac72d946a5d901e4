/** Reads what only the containers themselves know: how often they have crashed, and why. */
import { connectDocker } from "../engine/connect";
import { ignoreEngineError } from "../engine/errors";
import { readLastLines, readLastLoggedError } from "../engine/logs";
import type { LabContainer } from "./containers";
import { assessNodes, listUnexplained, type ObservedSite } from "./nodes";
import { isJustStarted } from "./nodeState";
import { listUnresponsiveAgents } from "./problems";

/** How Serf says why its agent does not start. */
const AGENT_ERROR = /^==> (.*(error|fail|invalid).*)/i;

/** Adds the restarts and the logged errors of the containers that look faulty. */
export async function diagnose(site: ObservedSite): Promise<ObservedSite> {
  const { balancers, nodes } = assessNodes(site);
  // Between two crashes, Docker lists a node like one that has only just been started.
  const suspects = [...balancers, ...nodes]
    .filter(({ state }) => state === "starting" || state === "failing")
    .map(({ name }) => name);
  const isSuspect = (container: LabContainer) =>
    suspects.includes(container.name) || (site.healthyAt !== undefined && isJustStarted(container));
  const containers = site.containers.map(async (container) =>
    !container.task && isSuspect(container) ? addRestarts(container) : container,
  );
  const inspected = { ...site, containers: await Promise.all(containers) };
  const [lastErrors, agentErrors] = await Promise.all([
    readLastErrors(inspected),
    readAgentErrors(inspected),
  ]);
  return { ...inspected, lastErrors, agentErrors };
}

async function addRestarts(container: LabContainer): Promise<LabContainer> {
  const info = await connectDocker().getContainer(container.id).inspect().catch(ignoreEngineError);
  if (!info) return container;
  const exitedAt = Date.parse(info.State.FinishedAt);
  return { ...container, restartCount: info.RestartCount, exitedAt };
}

/** A task has no container until it starts. */
const hasLocalLog = ({ id, isElsewhere }: LabContainer) => id !== "" && !isElsewhere;

async function readLastErrors(site: ObservedSite) {
  const local = listUnexplained(site).filter(({ container }) => hasLocalLog(container));
  const errors = local.map(async ({ container, node }) => {
    // If a node with a gossip agent is not in haproxy.cfg, the agent is the reason.
    const process = node.details.cfg === "-" ? "serf" : "app";
    const log = connectDocker().getContainer(container.id);
    const error = await readLastLoggedError(
      log,
      container.role === "balancer" ? "haproxy" : process,
    );
    return [node.name, error] as const;
  });
  return Object.fromEntries(await Promise.all(errors));
}

async function readAgentErrors(site: ObservedSite) {
  const local = listUnresponsiveAgents(site, assessNodes(site).nodes).filter(hasLocalLog);
  const errors = local.map(async ({ id, name }) => {
    const lines = await readLastLines(connectDocker().getContainer(id), "serf");
    return [name, AGENT_ERROR.exec(lines.at(-1) ?? "")?.[1]] as const;
  });
  return Object.fromEntries(await Promise.all(errors));
}
