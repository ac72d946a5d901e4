/** The last check of an update. It reports the problems that `status` would report right afterwards. */
import { readCluster } from "../lib/checks/readCluster";
import { connectDocker, ignoreNotFound } from "../lib/engine/connect";
import { ignoreEngineError } from "../lib/engine/errors";
import { runInContainer } from "../lib/engine/exec";
import { LAB_LABEL, SERVICE_LABEL } from "../lib/engine/labels";
import { poll } from "../lib/engine/poll";
import { formatClosedNotice } from "../lib/haproxy/protocol/control";
import { BALANCER_NAME, NETWORK_NAME } from "../lib/plan/topology";
import { parseUrn } from "../lib/provider/protocol";
import type { Context } from "../lib/provider/resourceType";
import { commandToRepeat } from "../lib/settings/restart";
import { listSiteContainers } from "../lib/status/containers";
import { diagnose } from "../lib/status/diagnose";
import { assessNodes, nameAsMembers, type ObservedSite } from "../lib/status/nodes";
import { isJustStarted } from "../lib/status/nodeState";
import { listBalancerProblems, listProblems, type Problem } from "../lib/status/problems";
import { containerNameOf } from "../rollout/inputs";
import { printsOwnWarnings } from "./ownWarnings";

const POLL_INTERVAL_MS = 250;
/** A new agent needs a moment to join. Docker itself counts a container as recovered after this time. */
const SETTLES_WITHIN_MS = 10_000;
const AGENT_TIMEOUT_MS = 10_000;

export interface SiteCheck {
  /** Names of the containers that this update has created, such as `ha` and `s3`. */
  created: string[];
  /** When all nodes had passed their health check, on the engine's clock. */
  healthyAt?: number;
  onlyWarns: boolean;
}

interface Reading {
  site: ObservedSite;
  problems: Problem[];
}

/**
 * @param balancer name or id of its container
 * @returns whether a warning is about the health of a node
 * @throws Error if a container that the update has created keeps crashing, or its gossip agent does not respond
 */
export async function checkSite(balancer: string, check: SiteCheck, context: Context) {
  const { log, signal } = context;
  const read = () => readSite(balancer, check, context).catch(warnUnexamined(context));
  const options = { everyMs: POLL_INTERVAL_MS, withinMs: SETTLES_WITHIN_MS, signal };
  const reading = await poll(read, (next) => !next || isSettled(next, check), options);
  if (!reading) return false;

  const { problems, site } = reading;
  const faults: Problem[] = [];
  for (const problem of problems) {
    if (await failsUpdate(problem, site, check)) faults.push(problem);
    else if (!printsOwnWarnings()) log("warning", formatProblem(problem));
  }
  const { closedSince } = site.cluster!;
  if (closedSince && !printsOwnWarnings()) log("warning", formatClosedNotice(closedSince));
  if (faults.length > 0) {
    const hint = `Nothing was reverted. Fix the cause, then run: ${commandToRepeat()}`;
    throw new Error([...faults.map(formatProblem), hint].join("\n"));
  }
  return site.containers.length > 0 && assessNodes(site).nodes.some(({ command }) => command);
}

const formatProblem = ({ command, text }: Problem) => `${text} Run:\n  ${command}`;

/** The nodes have passed their health checks, so a busy engine or balancer does not fail the update here. */
const warnUnexamined =
  ({ log, signal }: Context) =>
  ({ message }: Error): undefined => {
    signal.throwIfAborted();
    log("warning", `could not check the site: ${message}; to try again: npx scaling-lab status`);
  };

/** @returns undefined if there is no balancer, as in `pulumi destroy --run-program` */
async function readSite(
  balancer: string,
  { healthyAt }: SiteCheck,
  { urn }: Context,
): Promise<Reading | undefined> {
  const docker = connectDocker();
  const info = await docker.getContainer(balancer).inspect().catch(ignoreNotFound);
  if (!info) return undefined;
  const { Labels } = info.Config;
  const containerName = info.Name.slice(1);
  const { stack } = parseUrn(urn);
  const [cluster, all] = await Promise.all([
    readCluster({ id: info.Id, containerName }),
    docker.listContainers({ all: true }),
  ]);
  if (SERVICE_LABEL in Labels) {
    // An update on a Swarm has already waited for the tasks and the agents on all engines.
    const site = { stack, cluster, containers: [] };
    return { site, problems: listBalancerProblems(site) };
  }
  const network = containerNameOf({ balancer: containerName }, NETWORK_NAME);
  const members = listSiteContainers({ id: Labels[LAB_LABEL], network }, all).filter(
    ({ role }) => role === "balancer" || role === "backend",
  );
  const containers = nameAsMembers(members, cluster);
  const site = await diagnose({ stack, cluster, containers, healthyAt });
  return { site, problems: listProblems(site, assessNodes(site)) };
}

/** An agent that has logged no error may only be slow. */
const isCertain = ({ kind, node }: NonNullable<Problem["fault"]>, site: ObservedSite) =>
  kind === "crashes" || site.agentErrors?.[node] !== undefined;

/** Whether further waiting cannot change the verdict. */
function isSettled({ problems, site }: Reading, { created, onlyWarns }: SiteCheck): boolean {
  const faults = problems.flatMap(({ fault }) => fault ?? []);
  if (faults.some((fault) => created.includes(fault.node) && isCertain(fault, site))) return true;
  // All agents have to join a new balancer.
  const isJoining = faults.some(
    ({ kind, node }) =>
      kind === "agent" && (created.includes(node) || created.includes(BALANCER_NAME)),
  );
  // Many applications crash until their database has started, so only a further crash counts.
  const mayCrashAgain = site.containers.some(
    (container) =>
      created.includes(container.name) &&
      Boolean(container.restartCount) &&
      (container.state === "restarting" || isJustStarted(container)),
  );
  return !isJoining && (onlyWarns || !mayCrashAgain);
}

async function failsUpdate({ fault }: Problem, site: ObservedSite, check: SiteCheck) {
  if (!fault || check.onlyWarns || !check.created.includes(fault.node)) return false;
  if (isCertain(fault, site)) return true;
  const { id } = site.containers.find(({ name }) => name === fault.node)!;
  return !(await isAgentRunning(id));
}

/** On an overloaded machine, gossip reports a busy node as failed, so the agent itself has the last word. */
async function isAgentRunning(id: string): Promise<boolean> {
  const options = { user: "root", signal: AbortSignal.timeout(AGENT_TIMEOUT_MS) };
  const container = connectDocker().getContainer(id);
  const result = await runInContainer(container, ["serf", "info"], options).catch(
    ignoreEngineError,
  );
  return result === undefined || result.exitCode === 0;
}
