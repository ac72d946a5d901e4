/** Runs `docker compose up` for one part of a project. */
import { isDeepStrictEqual } from "node:util";
import { connectDocker } from "../../lib/engine/connect";
import { nameOf } from "../../lib/engine/containerName";
import { readLastLines } from "../../lib/engine/logs";
import { stopAndRemoveContainer } from "../../lib/engine/remove";
import { RELAY_NAME } from "../../lib/plan/topology";
import { suffixOf } from "../../lib/settings/nodeName";
import type { Context } from "../../plugins/resourceType";
import { awaitServing } from "../../rollout/balancer";
import { listNodes } from "../compose/anonymousVolumes";
import { nodeOf, serviceOf } from "../compose/containers";
import { limitLogs } from "../compose/logLimit";
import { imageOf, omit, type ComposeModel } from "../compose/model";
import { listChangedNetworks } from "../compose/networks";
import { runCompose } from "../compose/run";
import { withoutContainers } from "../compose/split";
import { listContainers } from "../compose/stopped";
import { recreateDetached, replaceNetworks } from "./composeNetworks";
import {
  checkImageVolumes,
  recordVolumes,
  restoreVolumes,
  returnToCompose,
} from "./composeVolumes";
import { listNodeServices, startsBeforeNodes, type ComposeServicesInputs } from "./servicesInputs";

/** What one run of `docker compose up` starts. */
export interface Selection {
  /** The services that get containers. */
  services: string[];
  /** The arguments that limit Compose to the selection. */
  args: string[];
}

/** The services of this part that Compose runs itself. */
export const listComposeServices = (inputs: ComposeServicesInputs) =>
  Object.keys(omit(inputs.services, ...listNodeServices(inputs)));

/** A placeholder needs another name than its service, or Compose would stop the containers of the user's `docker compose up`. */
export const placeholderOf = (service: string) => `${service}-nodes`;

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
  await restoreVolumes(inputs, selection.services);

  try {
    const changed = last ? listChangedNetworks(last, inputs) : [];
    const networks = startsBeforeNodes(inputs) ? { changed } : { replaced: changed };
    await replaceNetworks(run, networks, (message) => log("warning", message));
    // Compose itself recreates a service whose networks have changed, and does so only once it has all images.
    const hasSameNetworks = (name: string) =>
      isDeepStrictEqual(services[name].networks, (last?.services[name] ?? services[name]).networks);
    await recreateDetached(run, selection.services.filter(hasSameNetworks));
    await runCompose(run, "up", "--detach", "--no-build", ...selection.args);
  } catch (error) {
    throw new Error(await appendContainerLogs(error as Error, project), { cause: error });
  } finally {
    await recordVolumes(inputs, listComposeServices(inputs));
  }

  // Compose may have just pulled an image of the nodes.
  await checkImageVolumes(inputs);
  if (inputs.__balancer) await awaitServing(inputs.__balancer, context);
}

/** The model for Compose. A service that nodes run is a placeholder without containers. */
async function buildModel(
  inputs: ComposeServicesInputs,
  last?: ComposeServicesInputs,
): Promise<ComposeModel> {
  const { __project: project, networks, volumes, secrets, configs, others } = inputs;
  const nodeServices = listNodeServices(inputs);
  const services = await limitLogs(
    omit(inputs.services, ...nodeServices),
    project,
    last?.services ?? {},
  );
  for (const name of nodeServices) {
    const service = inputs.services[name];
    const image = imageOf({ name: project }, name, service);
    services[placeholderOf(name)] = withoutContainers({ ...service, image });
  }
  return { name: project, services, networks, volumes, secrets, configs, ...others };
}

/** Removes the nodes of a service that returns to Compose, to release the service's host ports and any lock on its data. */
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
