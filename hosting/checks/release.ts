/** Compares a Compose project with its last release, for the steps in hosting/release/order.ts. */
import type Docker from "dockerode";
import type { DeclaredLab, EngineFindings } from "../../lib/checks/host";
import type { StackState } from "../../lib/state/stackState";
import { backendsOf, containersOf, type Topology } from "../../lib/plan/topology";
import { readUnattended } from "../../lib/pulumi/unattended";
import { listChanged, type Version } from "../../lib/settings/version";
import { assumeHealthy } from "../../rollout/checks/assumeHealthy";
import { findOrder, findStopFirstReason } from "../../rollout/checks/planSpares";
import { listReplicas } from "../compose/containers";
import { findCrashSince } from "../compose/crashes";
import { omit } from "../compose/model";
import { inspectReplicas, selectReplicas } from "../compose/replicas";
import { findSuccessor, planRemovals, type Removal } from "../release/order";
import {
  nameImages,
  readDeployedProject,
  withRoles,
  type DeployedProject,
} from "../release/record";
import { assignRoles, isSafeToRun, listFollowers } from "../release/roles";
import {
  findReleasedImage,
  isActive,
  listActiveNodes,
  RESTORED_LABEL,
  runsImage,
} from "../release/workers";

type ServiceFindings = Pick<
  EngineFindings,
  "crashed" | "outdated" | "removals" | "restored" | "stopped" | "unrestored"
>;

/**
 * Decides what an update does to the services, besides applying the changes of the compose file.
 *
 * @param containers those of the project and its nodes
 * @param found the services that are stopped, and those with a newer prebuilt image
 */
export async function planServices(
  { config, topology }: DeclaredLab,
  deployed: DeployedProject,
  containers: Docker.ContainerInfo[],
  { outdated, stopped }: Record<"outdated" | "stopped", string[]>,
): Promise<ServiceFindings> {
  if (config.rollback) return planRollback(config.rollback, deployed, containers, stopped);
  return {
    stopped,
    crashed: await listCrashedWorkers(deployed, containers),
    outdated: [...new Set([...outdated, ...listDivergedWorkers(deployed, containers)])],
    removals: findRemovals(topology, deployed, containers),
  };
}

/** The findings of `review`, which has no engine to inspect. */
export function assumeHosted(lab: DeclaredLab, recorded: StackState): EngineFindings {
  const { compose } = lab.topology.app;
  // Without a compose file, the order in the nodes' model is this program's default.
  const findings = assumeHealthy(lab, recorded, compose ? findOrder : () => lab.config.updateOrder);
  const deployed = compose && readDeployedProject(recorded, compose.model.name);
  if (!deployed) return findings;
  const { model, nodeServices } = deployed.released;
  // Docker Compose runs a service until it gets a route.
  const backends = backendsOf(lab.topology).map((backend, i) => {
    const { service } = backend.app.compose!;
    if (!(service in model.services) || nodeServices.includes(service)) return findings.backends[i];
    const original = model.services[service].container_name ?? `${model.name}-${service}-1`;
    const stopsOriginalsFirst = findStopFirstReason(backend, { containers: [] });
    return { ...findings.backends[i], originalContainers: [original], stopsOriginalsFirst };
  });
  const removals = lab.config.rollback ? [] : findRemovals(lab.topology, deployed);
  return { ...findings, backends, deployed, removals };
}

/** @param containers those of the project and its nodes; undefined in a review, where every service has one */
function findRemovals(
  topology: Topology,
  deployed: DeployedProject,
  containers?: Docker.ContainerInfo[],
): Removal[] {
  const { model } = topology.app.compose!;
  const { released } = deployed;
  const exists = (name: string) =>
    containers === undefined ||
    listReplicas(containers, model.name, name).length > 0 ||
    listActiveNodes(containers, released, name).length > 0;
  // The nodes of a renamed web service are replaced in the rollout.
  const names = deployed.names.filter(
    (name) => !(name in model.services) && name !== released.nodeServices[0] && exists(name),
  );
  if (names.length === 0) return [];
  const ports = containersOf(topology).flatMap((container) => container.ports);
  const sitePorts = ports.map(({ external }) => external);
  // What a failed update has added is still new to the previous version.
  const services = { ...pick(deployed.model.services, names), ...released.model.services };
  const nodeServices = backendsOf(topology).map(({ app }) => app.compose!.service);
  const next = withRoles({ model, nodeServices });
  return planRemovals(names, { ...deployed.model, services }, next, sitePorts).map((removal) => {
    const successor = findSuccessor(removal.name, released.roles, next.roles);
    // A renamed worker always stops before the rollout.
    return successor ? { ...omit(removal, "isLate"), successor } : removal;
  });
}

const pick = <T>(values: Record<string, T>, keys: string[]) =>
  Object.fromEntries(Object.entries(values).filter(([key]) => keys.includes(key)));

/** A worker in a crash loop is not among the stopped services while it boots. */
async function listCrashedWorkers(
  { checkedAt, released }: DeployedProject,
  containers: Docker.ContainerInfo[],
) {
  const crashed = new Set<string>();
  for (const name of listFollowers(released.roles)) {
    for (const { Id, Status } of listReplicas(containers, released.model.name, name)) {
      if (await findCrashSince(Id, Status, checkedAt)) crashed.add(name);
    }
  }
  return [...crashed];
}

/** The workers that a failed update, a rollback or `docker compose` has left in a state that Pulumi does not record. */
function listDivergedWorkers({ released }: DeployedProject, containers: Docker.ContainerInfo[]) {
  const { images, model } = released;
  return listFollowers(released.roles).filter((name) =>
    listReplicas(containers, model.name, name)
      .filter(isActive)
      .some(
        ({ ImageID, Labels }) => RESTORED_LABEL in Labels || ImageID !== (images[name] ?? ImageID),
      ),
  );
}

/**
 * What a rollback does besides replacing the nodes. It ignores the compose file, which can be the cause of the trouble.
 *
 * @param stopped the services that an ordinary update would start
 */
async function planRollback(
  version: Version,
  { released }: DeployedProject,
  containers: Docker.ContainerInfo[],
  stopped: string[],
) {
  const pinned = nameImages(version, released.nodeServices[0]);
  // Once the rollback is recorded, that record also has the workers that the version lacks.
  const isRecorded = listChanged(released.images, pinned).length === 0;
  const target = { ...released, images: isRecorded ? { ...released.images, ...pinned } : pinned };
  const { model, roles } = released;
  const targetRoles = assignRoles(target, { running: Object.keys(target.images) });
  const replicas = await inspectReplicas(model.name, containers);
  const restored: Record<string, string> = {};
  const unrestored: string[] = [];
  for (const name of readUnattended() ? [] : listFollowers(roles)) {
    if (!(roles[name].leader! in target.images)) continue;
    const image = await findReleasedImage(name, target);
    if (runsImage(listReplicas(containers, model.name, name), image)) continue;
    // A job can have been running at one release, but the next one has seen it complete.
    const own = selectReplicas(replicas, name);
    if (!isSafeToRun(targetRoles[name], own) || !isSafeToRun(roles[name], own)) {
      unrestored.push(
        `${name} keeps its version, because it may be a job, such as a migration; ` +
          "a worker needs `restart: unless-stopped`",
      );
    } else if (!image) {
      unrestored.push(
        `${name} keeps its version, because the engine has no image of it from that release; ` +
          "to restore it too, check out that release's commit, and deploy it",
      );
    } else {
      restored[name] = image;
    }
  }

  for (const { Name, service } of replicas) {
    if (!stopped.includes(service) || roles[service]?.kind !== "service or job") continue;
    unrestored.push(
      `${service} stays stopped, because it may be a job; if it is none, run: docker start ${Name.slice(1)}`,
    );
  }
  const started = stopped.filter((name) => roles[name]?.kind === "service");
  return { restored, stopped: started, unrestored };
}
