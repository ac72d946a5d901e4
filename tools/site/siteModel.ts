/** The model of the running site that `npx scaling-lab status`, the dashboard and the report share. Pure functions. */
import { styleText } from "node:util";
import { commandToStart, STOPPED_STATES } from "../../lib/engine/containerState";
import { RELAY_NAME } from "../../lib/plan/topology";
import type { LabContainer } from "../../lib/status/containers";
import { assessNodes, type Nodes, type ObservedSite } from "../../lib/status/nodes";
import { commandToRepair, isLongStopped } from "../../lib/status/nodeState";
import { listProblems, type Problem } from "../../lib/status/problems";
import { isRunning, type SiteUpdate } from "../../lib/status/update";
import { commandToRetry, formatRefused } from "./imageMarks";
import type { SiteInventory } from "./inventory";

export interface LabModel extends Nodes {
  stack: string;
  /** The other compose services, with Docker's status text. */
  services?: { name: string; state: string; version: string; commit?: string }[];
  problems: Problem[];
  /** The update that runs, or the last one; absent if nothing is known. */
  update?: SiteUpdate;
  /** During an update: the other services that do not run, which the update may be replacing. */
  suspended?: string[];
  /** When the site was closed for visitors: clock time, ms. */
  closedSince?: number;
}

/** Everything that was read about a site. */
export type Observation = SiteInventory & ObservedSite;

/** A command that would fail on the lock of a running update, or compete with it. */
const STARTS_UPDATE = /\bpulumi up\b|\bscaling-lab (start|restart|rollback)\b/;

export function buildSiteModel(site: Observation): LabModel {
  const { cluster, services = [], stack, update } = site;
  const shown = assessNodes(site);
  // After a restart that has not succeeded, any other update would deploy the files that the user has held back.
  const restart = update?.failure && update.restart;
  const preferRestart = (problem: Problem) =>
    restart && STARTS_UPDATE.test(problem.command) ? { ...problem, command: restart } : problem;
  const problems = [
    // The lock would fail the commands of the other problems.
    ...(site.wasInterrupted ? [preferRestart(reportInterruption(stack))] : []),
    ...(shown.balancers.length > 0
      ? listProblems(site, shown).map(preferRestart)
      : [reportNoBalancer(stack)]),
    ...listOtherProblems(site),
    ...listStopped(site),
    ...(isRunning(update) ? [] : listUnfinished(site)),
  ];
  const suspended = isRunning(update) ? listSuspended(site) : [];
  const addCommit = <T extends { version: string }>(item: T): T => {
    const commit = site.commits?.[item.version];
    return commit ? { ...item, commit } : item;
  };
  const model = {
    stack,
    ...shown,
    nodes: shown.nodes.map(addCommit),
    ...(services.length > 0 && {
      services: services.map(({ image = "-", name, status }) =>
        addCommit({ name, state: status, version: image }),
      ),
    }),
    problems,
    ...(update && { update }),
    ...(suspended.length > 0 && { suspended }),
    ...(cluster?.closedSince && { closedSince: cluster.closedSince }),
  };
  return isRunning(update) || site.isLocked ? withoutSecondUpdate(model) : model;
}

/** Replaces the advice to run an update. The one that runs can solve the problem too. */
function withoutSecondUpdate(model: LabModel): LabModel {
  const command = `npx scaling-lab status --stack ${model.stack}`;
  const startsUpdate = (item: { command?: string }) => STARTS_UPDATE.test(item.command ?? "");
  const replace = <T extends { command?: string }>(item: T) =>
    startsUpdate(item) ? { ...item, command } : item;
  const wait = "An update is running, so check again when it has ended.";
  const { update } = model;
  // The error of an update that is still recovering can have such advice too.
  const isEarly = isRunning(update) && STARTS_UPDATE.test(update.failure?.reason ?? "");
  return {
    ...model,
    ...(isEarly && { update: { ...update, failure: { ...update.failure!, reason: undefined } } }),
    balancers: model.balancers.map(replace),
    nodes: model.nodes.map(replace),
    problems: model.problems.map((problem) =>
      startsUpdate(problem) ? { ...problem, text: `${problem.text} ${wait}`, command } : problem,
    ),
  };
}

/** The problems beyond the nodes and the balancer that no update causes. */
function listOtherProblems(site: Observation): Problem[] {
  const { downEngines = [], refused = [], services = [], stack } = site;
  const problems: Problem[] = [];
  const report = (text: string, command: string) => problems.push({ text, command });
  for (const engine of downEngines) {
    const text = `The machine ${engine} is down, so its address may not serve the site.`;
    report(text, "docker node ls");
  }
  for (const { containerName, crash, name, state, status } of services) {
    const unhealthy = `${name} is unhealthy: ${status}.`;
    const keepsCrashing = state === "restarting" && site.stopped?.includes(name);
    if (state === "paused") report(unhealthy, `docker unpause ${containerName}`);
    else if (keepsCrashing || (state === "running" && status.includes("(unhealthy)"))) {
      report(unhealthy, commandToInspect(containerName, stack));
    }
    if (!crash) continue;
    const text = `${name} has crashed with exit code ${crash.exitCode}, and Docker has restarted it: ${status}.`;
    report(text, `npx scaling-lab logs ${name} --stack ${stack}`);
  }
  for (const image of refused) report(formatRefused(image), commandToRetry(image, stack));
  return problems;
}

const commandToInspect = (containerName: string, stack: string) =>
  `docker logs ${containerName}; ${commandToRepair(stack)}`;

/** The containers of the services that should run, and that Docker does not start again by itself. */
const listStoppedServices = ({ services = [], stopped = [] }: Observation) =>
  services.filter(
    ({ name, state }) =>
      stopped.includes(name) && !["running", "paused", "restarting"].includes(state),
  );

const listMissingServices = ({ services = [], stopped = [] }: Observation) =>
  stopped.filter((name) => !services.some((service) => service.name === name));

const isStopped = ({ state }: LabContainer) => STOPPED_STATES.includes(state);

/** Whether a running update can be the reason why a container beside the nodes does not run. */
const isSuspended = (
  container: Pick<LabContainer, "name" | "state" | "status">,
  { update }: Observation,
) =>
  isRunning(update) &&
  container.state !== "paused" &&
  (!isLongStopped(container) || Boolean(update.suspended?.includes(container.name)));

function listSuspended(site: Observation): string[] {
  const helpers = [site.collector ?? [], site.relays].flat().filter(isStopped);
  const suspended = [...listStoppedServices(site), ...helpers].filter((container) =>
    isSuspended(container, site),
  );
  return [...new Set([...suspended.map(({ name }) => name), ...listMissingServices(site)])];
}

/** The containers beside the nodes that have stopped. */
function listStopped(site: Observation): Problem[] {
  const { collector, relays, stack } = site;
  const problems: Problem[] = [];
  const reportIfStopped = (container: LabContainer, title: string, effect: string) => {
    if (!isStopped(container) || isSuspended(container, site)) return;
    const command = commandToStart(container.containerName, container.state, stack);
    problems.push({ text: `The ${title} is ${container.state}. ${effect}.`, command });
  };
  if (collector)
    reportIfStopped(collector, "log collector", "The other containers keep their lines");
  for (const relay of relays) {
    const service = relay.name.slice(RELAY_NAME.length + 1);
    const effect = `The other services cannot call ${service || "the application"}`;
    reportIfStopped(relay, service ? `relay of ${service}` : "relay", effect);
  }
  for (const service of listStoppedServices(site)) {
    if (isSuspended(service, site)) continue;
    const command = commandToInspect(service.containerName, stack);
    problems.push({ text: `${service.name} is unhealthy: ${service.status}.`, command });
  }
  return problems;
}

/** The problems that are normal while an update runs. */
function listUnfinished(site: Observation): Problem[] {
  const { halfRelease, leftJobs = [], secondCopies = [], stack } = site;
  const problems: Problem[] = [];
  const report = (text: string, command = commandToRepair(stack)) =>
    problems.push({ text, command });
  for (const name of listMissingServices(site)) report(`${name} has no container.`);
  for (const { containerName, name } of secondCopies) {
    // During a switch, this container still serves. The update stops it only once the nodes have taken over.
    const text = `Docker Compose runs ${containerName} beside the nodes of ${name}, without the balancer's rules. The next update stops it.`;
    report(text, `npx pulumi up --stack ${stack}`);
  }
  for (const { container, service } of leftJobs) {
    const text = `The job ${service} still runs, and the next update waits for it.`;
    report(text, `docker logs -f ${container}`);
  }
  if (halfRelease) {
    const text = `${halfRelease} \`npx pulumi up\` deploys the current files, and a rollback restores a complete release.`;
    report(text, `npx scaling-lab rollback --stack ${stack}`);
  }
  return problems;
}

const reportNoBalancer = (stack: string): Problem => ({
  text: "The balancer is missing.",
  command: commandToRepair(stack),
});

export const reportInterruption = (stack: string): Problem => ({
  text: "An update was interrupted, and has left the stack locked.",
  command: `npx scaling-lab start --stack ${stack}`,
});

export const formatProblem = ({ text, command }: Problem): string =>
  `${styleText("red", text)} Run:\n  ${command}`;
