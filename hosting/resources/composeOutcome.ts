import type Docker from "dockerode";
import { connectDocker, ignoreNotFound } from "../../lib/engine/connect";
import { readLastLines } from "../../lib/engine/logs";
import { diffParts } from "../../lib/provider/diff";
import type { Context, ResourceType } from "../../lib/provider/resourceType";
import { formatList } from "../../lib/text/formatList";
import { deferOutcome, takeDeferredOutcome } from "../../resources/outcome";
import { serviceOf } from "../compose/containers";
import { listContainers } from "../compose/stopped";
import {
  chooseSeverity,
  listServiceChanges,
  type Replica,
  type ServiceTraits,
  type Severity,
} from "../release/verdict";
import { confirmFault, findFault, WATCH_SECONDS } from "./watchService";

/** See hosting/components/services.ts. Pulumi does not show properties that begin with two underscores. */
export interface ComposeOutcomeInputs {
  __project: string;
  /** The services that Compose runs. */
  __services: Record<string, ServiceTraits>;
  /** Changes with each step that has worked on the services. */
  __steps: unknown[];
  /** Set for a rollback and for the autoscaler, which have to succeed on a site that is in trouble. */
  __onlyWarns: boolean;
  __canRollBack: boolean;
}

interface Outputs {
  /** Ids of the containers at the last success. A repeated update judges the replaced ones again. */
  __accepted: string[];
}

interface Fault {
  /** Of the container. */
  id: string;
  service: string;
  severity: Severity;
  text: string;
}

/** A worker that is younger than this has hardly had the time to crash. */
const JUST_STARTED_MS = 5000;

/** By project: its containers before this update. */
const beginnings = new Map<string, Replica[]>();

/** Each step calls this before it changes a service, so that `ComposeOutcome` gives the verdict for the whole site. */
export async function beginServiceStep(project: string, context: Context): Promise<void> {
  if (beginnings.has(project)) return;
  beginnings.set(project, await inspectReplicas(project));
  deferOutcome(context);
}

/** Checks the services once the release is recorded, so that `rollback` can undo it. Reverts nothing itself. */
export const composeOutcome: ResourceType<ComposeOutcomeInputs, Outputs> = {
  diff: (last, news) => diffParts(["__steps"], last, news),
  bookkeeping: { inputs: [], action: "check that the services keep running" },

  async apply(news, context, last) {
    const { __project: project, __services: services } = news;
    const now = await inspectReplicas(project);
    const before = beginnings.get(project) ?? now;
    const accepted = last?.__accepted ?? before.map(({ Id }) => Id);

    const checks = now
      .filter(({ service }) => service in services)
      .map(async (replica) => {
        const severity = chooseSeverity(replica, services[replica.service], before, accepted);
        return severity && checkReplica(replica, news.__onlyWarns ? "warning" : severity, context);
      });
    const faults = (await Promise.all(checks)).flatMap((fault) => fault ?? []);
    for (const report of await reportFaults(faults, "warning")) context.log("warning", report);
    const errors = await reportFaults(faults, "error");
    if (errors.length > 0) throw new Error([...errors, ...listHints(news, faults)].join("\n"));

    const workers = Object.keys(services).filter((name) => services[name].isWorker);
    const verdict = takeDeferredOutcome(context, listServiceChanges(before, now, workers));
    if (verdict) context.log("info", [verdict, ...listCaveats(faults, now, workers)].join("\n"));
    return { __accepted: now.map(({ Id }) => Id) };
  },
};

async function inspectReplicas(project: string): Promise<Replica[]> {
  const inspect = async (container: Docker.ContainerInfo) => {
    const service = serviceOf(container, project);
    if (!service) return [];
    const info = await connectDocker().getContainer(container.Id).inspect().catch(ignoreNotFound);
    return info ? [{ ...info, service }] : [];
  };
  return (await Promise.all((await listContainers(project)).map(inspect))).flat();
}

/** Only a fault that would fail the update is worth a wait. */
async function checkReplica(
  replica: Replica,
  severity: Severity,
  { log, signal }: Context,
): Promise<Fault | undefined> {
  const { Id: id, service } = replica;
  const text = await findFault(replica);
  if (!text) return undefined;
  if (severity === "warning") return { id, service, severity, text };
  log("info", `watching ${service}`, true);
  const confirmed = await confirmFault(replica, signal);
  if (confirmed) return { id, service, severity, text: confirmed };
  log("info", `${service} failed at first, but not in the last ${WATCH_SECONDS} s.`);
  return undefined;
}

/** One report for each service, with the log of one of its containers. */
function reportFaults(faults: Fault[], severity: Severity): Promise<string[]> {
  const chosen = faults.filter((fault) => fault.severity === severity);
  const byService = new Map(chosen.map((fault) => [fault.service, fault]));
  const reports = [...byService.values()].map(async ({ id, service, text }) => {
    const log = await readLastLines(connectDocker().getContainer(id));
    return [
      `the service ${service} ${text}`,
      ...log.map((line) => `  ${line}`),
      `Its full log: npx scaling-lab logs ${service}`,
    ].join("\n");
  });
  return Promise.all(reports);
}

function listHints({ __canRollBack, __services }: ComposeOutcomeInputs, faults: Fault[]) {
  const hints = [
    "The nodes serve this release, and nothing was reverted.",
    "Fix the cause, then run: npx pulumi up",
  ];
  if (__canRollBack && faults.some(({ service }) => __services[service].isWorker)) {
    hints.push("If the new code is the cause: npx scaling-lab rollback");
  }
  return hints;
}

/** What a successful update does not vouch for. */
function listCaveats(faults: Fault[], replicas: Replica[], workers: string[]): string[] {
  const name = (items: { service: string }[]) =>
    formatList([...new Set(items.map(({ service }) => service))]);
  if (faults.length > 0) return [`But see the warning about ${name(faults)}.`];
  const starting = replicas.filter(
    ({ RestartCount, service, State }) =>
      workers.includes(service) &&
      State.Running &&
      RestartCount === 0 &&
      Date.now() < Date.parse(State.StartedAt) + JUST_STARTED_MS,
  );
  if (starting.length === 0) return [];
  return [`${name(starting)} only just started. To check later: npx scaling-lab status`];
}
