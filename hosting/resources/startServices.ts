/** Runs `docker compose up` for one part of a project. */
import { isDeepStrictEqual } from "node:util";
import { connectDocker } from "../../lib/engine/connect";
import { nameOf } from "../../lib/engine/containerName";
import { tagImage } from "../../lib/engine/image";
import { readLastLines } from "../../lib/engine/logs";
import { stopAndRemoveContainer } from "../../lib/engine/remove";
import { RELAY_NAME } from "../../lib/plan/topology";
import type { Context } from "../../lib/provider/resourceType";
import { suffixOf } from "../../lib/settings/nodeName";
import { awaitServing } from "../../rollout/resources/balancer";
import { listNodes } from "../compose/anonymousVolumes";
import { listRestartCauses } from "../compose/changes";
import { listContainers, listReplicas, nodeOf, serviceOf } from "../compose/containers";
import { limitLogs } from "../compose/logLimit";
import { imageOf, omit, type ComposeModel } from "../compose/model";
import { listChangedNetworks } from "../compose/networks";
import { readLocalImageId } from "../compose/outdated";
import { runCompose, type ComposeRun } from "../compose/run";
import { withoutContainers } from "../compose/split";
import { listAfterJobs } from "../release/order";
import { formatJobCommands, listRunningJobs } from "../release/runningJobs";
import { isActive } from "../release/workers";
import { recreateDetached, replaceNetworks } from "./composeNetworks";
import {
  checkImageVolumes,
  recordVolumes,
  restoreVolumes,
  returnToCompose,
} from "./composeVolumes";
import { addOldNames } from "./oldNames";
import { labelRenewals } from "./renewCopies";
import { listNodeServices, startsBeforeNodes, type ComposeServicesInputs } from "./servicesInputs";

/** What `docker compose up` starts. */
export interface Selection {
  /** By default all services of the part. For a service with nodes, Compose only waits for its dependencies. */
  names?: string[];
  options: string[];
}

/** The services of this part that Compose runs itself. */
export const listComposeServices = (inputs: ComposeServicesInputs) =>
  Object.keys(omit(inputs.services, ...listNodeServices(inputs)));

/** A placeholder needs another name than its service, or Compose would stop the containers of the user's `docker compose up`. */
const placeholderOf = (service: string) => `${service}-nodes`;

/**
 * Starts the selected services and waits until the nodes may start.
 *
 * @param last the inputs of the last update; undefined in the first one
 */
export async function startServices(
  inputs: ComposeServicesInputs,
  last: ComposeServicesInputs | undefined,
  selection: Selection,
  context: Context,
): Promise<void> {
  const { __project: project, __folder: folder, services } = inputs;
  const { names = Object.keys(services), options } = selection;
  if (names.length === 0) return;
  const started = names.filter((name) => listComposeServices(inputs).includes(name));
  const { log, signal } = context;
  const model = await buildModel(inputs, last);
  const onProgress = (line: string) => log("info", line, true);
  const run = { project, folder, model, signal, onProgress };

  // A service that has left `routes` returns from the nodes to Compose.
  for (const name of last?.__others ?? []) {
    if (!listComposeServices(inputs).includes(name)) continue;
    await returnToCompose(inputs, name);
    await removeServiceNodes(project, name);
  }
  await restoreVolumes(inputs, started);
  await tagOwnImages(inputs, last);

  try {
    const changed = last ? listChangedNetworks(last, inputs) : [];
    const networks = startsBeforeNodes(inputs) ? { changed } : { replaced: changed };
    await replaceNetworks(run, networks, (message) => log("warning", message));
    // Compose itself recreates a service whose networks have changed, and does so only once it has all images.
    const hasSameNetworks = (name: string) =>
      isDeepStrictEqual(services[name].networks, (last?.services[name] ?? services[name]).networks);
    await recreateDetached(run, started.filter(hasSameNetworks));
    await startJobsFirst(run, inputs, last, { names, options });
  } catch (error) {
    const message = await appendContainerLogs(error as Error, project);
    const jobs = await listRunningJobs({ name: project, services });
    const notices = jobs.map(
      (job) =>
        `The job ${job.service} continues, and the next update waits for it.\n${formatJobCommands(job)}`,
    );
    throw new Error([message, ...notices].join("\n"), { cause: error });
  } finally {
    await recordVolumes(inputs, listComposeServices(inputs));
    if (inputs.__change) await addOldNames(inputs.__change);
  }

  // Compose may have just pulled an image of the nodes.
  await checkImageVolumes(inputs);
  if (inputs.__balancer) await awaitServing(inputs.__balancer, context);
}

/** Runs Compose twice if services have to wait for a job; see {@link listAfterJobs}. */
async function startJobsFirst(
  run: ComposeRun & { model: ComposeModel },
  inputs: ComposeServicesInputs,
  last: ComposeServicesInputs | undefined,
  { names, options }: Required<Selection>,
): Promise<void> {
  const up = ["up", "--detach", "--no-build", ...options];
  const onNodes = listNodeServices(inputs);
  const toComposeName = (name: string) => (onNodes.includes(name) ? placeholderOf(name) : name);
  const later = await findAfterJobs(inputs, names);
  const first = names.filter((name) => !later.includes(name)).map(toComposeName);
  const second = later.map(toComposeName);
  const model = withPlaceholders(run.model, second);
  await runCompose({ ...run, model }, ...up, ...first, ...second.map(placeholderOf));
  if (later.length === 0) return;

  // Compose would miss `depends_on` with `restart`, because the first run has replaced the dependency.
  const restarted = later.filter(
    (name) =>
      !onNodes.includes(name) && listRestartCauses(inputs.services[name], inputs, last).length > 0,
  );
  if (restarted.length > 0) await runCompose(run, "stop", ...restarted);
  await runCompose(run, ...up, "--no-deps", ...second);
}

async function findAfterJobs(inputs: ComposeServicesInputs, names: string[]): Promise<string[]> {
  const { __project: project, __roles: roles = {} } = inputs;
  const containers = (await listContainers(project)).filter(isActive);
  const running = containers.flatMap((container) => serviceOf(container, project) ?? []);
  return listAfterJobs(inputs, roles, running).filter((name) => names.includes(name));
}

/** Adds a placeholder for each of these services, for which Compose pulls the image and waits for the other services. */
function withPlaceholders(model: ComposeModel, names: string[]): ComposeModel {
  const services = { ...model.services };
  for (const name of names) {
    const service = services[name];
    const image = imageOf(model, name, service);
    const depends_on = omit(service.depends_on ?? {}, ...names);
    services[placeholderOf(name)] = withoutContainers({ ...service, image, depends_on });
  }
  return { ...model, services };
}

/**
 * Compose finds an image by its name. `docker compose build` may have given that of a worker to other code than the
 * nodes have, and a rejected change of `appService` leaves the name of that service on the rejected image.
 */
async function tagOwnImages(inputs: ComposeServicesInputs, last?: ComposeServicesInputs) {
  const { __project: project, __roles: roles = {}, images, services } = inputs;
  const formerWeb = last?.__web === inputs.__web ? undefined : last?.__web;
  for (const [name, id] of Object.entries(images)) {
    if (!roles[name]?.leader && name !== formerWeb) continue;
    const image = imageOf({ name: project }, name, services[name]);
    if ((await readLocalImageId(image)) !== id) await tagImage(id, image);
  }
}

/** The model for Compose. A service that nodes run is a placeholder without containers. */
async function buildModel(
  inputs: ComposeServicesInputs,
  last?: ComposeServicesInputs,
): Promise<ComposeModel> {
  const { __project: project, networks, volumes, secrets, configs, others } = inputs;
  const nodeServices = listNodeServices(inputs);
  const limited = await limitLogs(
    omit(inputs.services, ...nodeServices),
    project,
    last?.services ?? {},
  );
  const services = labelRenewals(
    { name: project, services: limited },
    [...(inputs.stale ?? []), ...(inputs.__staleJobs ?? [])],
    await listContainers(project),
  );
  for (const name of nodeServices) {
    const service = inputs.services[name];
    const image = imageOf({ name: project }, name, service);
    services[placeholderOf(name)] = withoutContainers({ ...service, image });
  }
  return { name: project, services, networks, volumes, secrets, configs, ...others };
}

/** Removes the containers of services that are no longer in the compose file, but no data. */
export async function removeServices(run: ComposeRun, names: string[]): Promise<void> {
  if (names.length === 0) return;
  const containers = await listContainers(run.project);
  const existing = names.filter((name) => listReplicas(containers, run.project, name).length > 0);
  if (existing.length > 0) await runCompose(run, "rm", "--stop", "--force", ...existing);
  for (const name of names) await removeServiceNodes(run.project, name);
}

/** Removes the nodes of a service, to release the service's host ports and any lock on its data. */
async function removeServiceNodes(project: string, service: string): Promise<void> {
  const nodes = (await listNodes(project)).filter((node) => {
    const name = nodeOf(node, project) ?? "";
    return suffixOf(name) === `.${service}` || name === `${RELAY_NAME}.${service}`;
  });
  await Promise.all(
    nodes.map(({ Id }) => stopAndRemoveContainer(connectDocker().getContainer(Id))),
  );
}

/** Adds the last log lines of the container that Compose's message names. */
async function appendContainerLogs({ message }: Error, project: string): Promise<string> {
  const failed = (await listContainers(project)).find(
    (container) =>
      message.includes(`container ${nameOf(container)} `) ||
      message.includes(`service "${serviceOf(container, project)}" didn't complete`),
  );
  if (failed === undefined) return message;
  const lines = await readLastLines(connectDocker().getContainer(failed.Id));
  const log = lines.map((line) => `\n  ${line}`).join("");
  return `${message}${log}\nsee: docker logs ${nameOf(failed)}`;
}
