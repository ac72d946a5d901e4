import { randomUUID } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import { nodeOf, serviceOf } from "../compose/containers";
import { countRestarts, listVolumeWarnings, type Restarts } from "../compose/changes";
import { listServiceEffects } from "../compose/effects";
import { limitLogs } from "../compose/logLimit";
import { runCompose } from "../compose/run";
import { listNodes } from "../compose/anonymousVolumes";
import { imageOf, mapValues, omit, type ComposeModel } from "../compose/model";
import { listChangedNetworks, listMembers } from "../compose/networks";
import { readLocalImageId } from "../compose/outdated";
import { withoutContainers } from "../compose/split";
import { listContainers, listJobs } from "../compose/stopped";
import { stopAndRemoveContainer } from "../../lib/engine/remove";
import { RELAY_NAME } from "../../lib/plan/topology";
import { suffixOf } from "../../lib/settings/nodeName";
import { connectDocker } from "../../lib/engine/connect";
import { nameOf } from "../../lib/engine/containerName";
import { readLastLines } from "../../lib/engine/logs";
import type { Context, ResourceType } from "../../plugins/resourceType";
import { awaitServing } from "../../rollout/balancer";
import type { Effects } from "../../summary/effects";
import { recreateDetached, replaceNetworks } from "./composeNetworks";
import {
  checkImageVolumes,
  recordVolumes,
  restoreVolumes,
  returnToCompose,
  trimRecord,
  type VolumeInputs,
} from "./composeVolumes";
import { diffParts } from "../../plugins/diff";

/** See hosting/components/services.ts. Pulumi does not show properties that begin with two underscores. */
export interface ComposeServicesInputs extends Omit<ComposeModel, "name">, VolumeInputs {
  /** Services that have to be restarted; absent if there are none. */
  stopped?: string[];
  /** Services for which the engine has a newer image; absent if there are none. */
  outdated?: string[];
  /** In an unattended update, the only services that Compose may start or recreate; see lib/plan/unattended.ts. */
  __selected?: string[];
  /** Other parts of the file that the services use, such as `models`; absent if there are none. */
  others?: object;
  /** Id of the web service's image, if Compose will not pull another one. Added by the plugin. */
  __webImage?: string;
  /** See hosting/compose/changes.ts. Older states do not have this field. */
  __restarts?: Restarts;
  __folder: string;
  /** Like `__web`, for the other services that nodes run; absent if there are none. */
  __others?: string[];
  /** Names of all services in the file, including the project's other part. Older states do not have this field. */
  __all?: string[];
  /** Like `__webImage`, by service. */
  __otherImages?: Record<string, string | undefined>;
  /** The balancer's container, if these services start after it. The nodes have to serve after each change. */
  __balancer?: string;
}

interface Outputs {
  /** Id of the web service's image, if Compose has pulled it; otherwise empty. */
  webImage: string;
  /** The same for the other services that nodes run. */
  otherImages?: Record<string, string>;
  /** Changes with each update. */
  done: string;
  /** Only in a preview: what the update would do, for the summary. */
  __effects?: Effects;
}

const PARTS = [
  "services",
  "networks",
  "volumes",
  "secrets",
  "configs",
  "images",
  "others",
  "__folder",
  "__web",
  "__others",
] as const;

export const composeServices: ResourceType<ComposeServicesInputs, Outputs> = {
  async check(news, olds) {
    const { __others: others, __web: web, services } = news;
    await checkImageVolumes(news);
    return {
      ...news,
      __webImage: await findPrebuiltImageId(news, web),
      ...(others && {
        __otherImages: await mapNames(others, (name) => findPrebuiltImageId(news, name)),
      }),
      __restarts: countRestarts(
        [web, ...(others ?? [])].map((name) => services[name]),
        news,
        olds,
      ),
    };
  },

  diff: (last, news) => ({
    ...diffParts(PARTS, last, news),
    ...(news.stopped ? { stopped: "add" } : {}),
    ...(news.outdated ? { outdated: "add" } : {}),
    ...(listRemoved(last, news).length > 0 ? { services: "update" } : {}),
  }),

  bookkeeping: { inputs: ["images"], action: "use the new images" },

  // Returns the image ids that are already known, so that a preview shows whether the nodes change.
  begin: (news, { log, preview }, last) => {
    const networkWarnings = last ? listNetworkWarnings(last, news) : [];
    for (const message of networkWarnings) log("warning", message);

    const { __otherImages: knownIds = {}, __others: others, __web: web } = news;
    const webImage = isPrebuilt(news, web) ? news.__webImage : "";
    const otherImages = (others ?? []).map(
      (name) => [name, isPrebuilt(news, name) ? knownIds[name] : ""] as const,
    );
    const isKnown = otherImages.every(([, id]) => id !== undefined);
    return {
      ...(preview && { __effects: predictEffects(news, last) }),
      ...(webImage !== undefined && { webImage }),
      ...(others &&
        isKnown && { otherImages: Object.fromEntries(otherImages) as Record<string, string> }),
    };
  },

  async apply(news, context, last) {
    if (news.__selected) return upSelected(news, last, context);
    if (last === undefined) return up(news, undefined, context);
    const warnings = startsBeforeNodes(news) ? listVolumeWarnings(last.volumes, news.volumes) : [];
    for (const message of warnings) context.log("warning", message);
    const removed = listRemoved(last, news);
    const run = { project: news.__project, folder: news.__folder, signal: context.signal };
    if (removed.length > 0) await runCompose(run, "rm", "--stop", "--force", ...removed);
    if (news.outdated || Object.keys(diffParts(PARTS, last, news)).length > 0)
      return up(news, last, context);
    const { done, otherImages, webImage } = last;
    if (!news.stopped) return { done, otherImages, webImage };
    // Without a list of services, Compose would also rerun the jobs that have completed.
    await up(news, last, context, news.stopped);
    return { done: randomUUID(), otherImages, webImage };
  },

  /** If the state belongs to another server, the networks are missing too, and the services count as new. */
  async read({ networks = {} }) {
    const network = Object.values(networks).find(({ external }) => !external);
    if (network) await connectDocker().getNetwork(network.name).inspect();
    return {};
  },

  /** ComposeProject removes the containers. The nodes are gone by now, so their volumes return to Docker Compose. */
  async delete(last) {
    const nodeServices = listNodeServices(last);
    await recordVolumes(last, Object.keys(omit(last.services, ...nodeServices)));
    for (const name of nodeServices) {
      await trimRecord(last, name);
      await returnToCompose(last, name);
    }
  },
};

function predictEffects(next: ComposeServicesInputs, last?: ComposeServicesInputs): Effects {
  return listServiceEffects({
    last,
    next,
    onNodes: { last: last ? listNodeServices(last) : [], next: listNodeServices(next) },
    // Both parts remove the same services, so only one of them reports that.
    removed: last && startsBeforeNodes(next) ? listRemoved(last, next) : [],
    jobs: listJobs(next),
  });
}

/** The services of this part that nodes run. */
const listNodeServices = ({ __others = [], __web, services }: ComposeServicesInputs) =>
  [__web, ...__others].filter((name) => name in services);

/** The services that are no longer in the file, from both parts: the other part cannot remove its own last service. */
const listRemoved = ({ __all, services }: ComposeServicesInputs, news: ComposeServicesInputs) =>
  (__all ?? Object.keys(services)).filter((name) => !news.__all!.includes(name));

/** Whether this is the part of the project that starts before the nodes. That part replaces the networks for both. */
const startsBeforeNodes = ({ services, __web: web }: ComposeServicesInputs) => web in services;

/** Warns about the services that a changed network restarts, because the diff shows only the network. */
function listNetworkWarnings(last: ComposeServicesInputs, news: ComposeServicesInputs): string[] {
  return listChangedNetworks(last, news).flatMap((network) => {
    const nodeServices = [news.__web, ...(news.__others ?? [])];
    const restarted = listMembers(news, [network]).filter((name) => !nodeServices.includes(name));
    const replaced = `network ${network} has new settings, so this update replaces it`;
    if (restarted.length > 0) return `${replaced} and restarts ${restarted.join(", ")}`;
    return startsBeforeNodes(news) ? replaced : [];
  });
}

const isPrebuilt = ({ services }: ComposeServicesInputs, name: string) =>
  services[name] !== undefined && services[name].build === undefined;

/** Id of a service's image, if Compose will not pull another one. */
async function findPrebuiltImageId(inputs: ComposeServicesInputs, name: string) {
  const { image, pull_policy: policy = "missing" } = inputs.services[name] ?? {};
  const isKept = ["missing", "if_not_present", "never"].includes(policy);
  return isPrebuilt(inputs, name) && isKept ? readLocalImageId(image!) : undefined;
}

async function mapNames<T>(names: string[], find: (name: string) => Promise<T>) {
  const found = names.map(async (name) => [name, await find(name)] as const);
  return Object.fromEntries(await Promise.all(found));
}

/**
 * Starts the services and waits until the web service may start.
 *
 * @param only the services to start, without their dependencies; by default, all
 */
async function up(
  inputs: ComposeServicesInputs,
  last: ComposeServicesInputs | undefined,
  context: Context,
  only?: string[],
): Promise<Outputs> {
  const { __project: project, __folder: folder, __web: web, services } = inputs;
  const { networks, volumes, secrets, configs, others: otherSections } = inputs;
  const olds = last?.services ?? {};
  const nodeServices = listNodeServices(inputs);
  const composeRunServices = Object.keys(omit(services, ...nodeServices));
  const imageNameOf = (name: string) => imageOf({ name: project }, name, services[name]);
  // Placeholders need a different name, or Compose would stop the containers of the user's `docker compose up`.
  const placeholders = nodeServices.map((name) => {
    return [`${name}-nodes`, withoutContainers({ ...services[name], image: imageNameOf(name) })];
  });
  const model: ComposeModel = {
    name: project,
    services: {
      ...(await limitLogs(omit(services, ...nodeServices), project, olds)),
      ...(Object.fromEntries(placeholders) as object),
    },
    networks,
    volumes,
    secrets,
    configs,
    ...otherSections,
  };
  const { log, signal } = context;
  const onLine = (line: string) => log("info", line, true);
  const run = { project, folder, model, signal, onLine };
  const returned = (last?.__others ?? []).filter((name) => !nodeServices.includes(name));
  for (const name of returned.filter((service) => service in services)) {
    await returnToCompose(inputs, name);
    await removeServiceNodes(project, name);
  }
  await restoreVolumes(inputs, only ?? composeRunServices);
  try {
    const changed = last ? listChangedNetworks(last, inputs) : [];
    const warn = (message: string) => log("warning", message);
    await replaceNetworks(
      run,
      startsBeforeNodes(inputs) ? { changed } : { replaced: changed },
      warn,
    );
    // Compose itself recreates a service whose networks have changed, and does so only once it has all images.
    const hasSameNetworks = (name: string) =>
      isDeepStrictEqual(services[name].networks, (olds[name] ?? services[name]).networks);
    await recreateDetached(run, (only ?? Object.keys(services)).filter(hasSameNetworks));
    await runCompose(run, "up", "--detach", "--no-build", ...formatSelection(inputs, only));
  } catch (error) {
    throw new Error(await appendContainerLogs(error as Error, project), { cause: error });
  } finally {
    await recordVolumes(inputs, composeRunServices);
  }
  // Compose may have just pulled an image of the nodes.
  await checkImageVolumes(inputs);
  if (inputs.__balancer) await awaitServing(inputs.__balancer, context);
  const readPulled = async (name: string) =>
    isPrebuilt(inputs, name) ? (await readLocalImageId(imageNameOf(name)))! : "";
  return {
    webImage: await readPulled(web),
    ...(inputs.__others && { otherImages: await mapNames(inputs.__others, readPulled) }),
    done: randomUUID(),
  };
}

/** Runs an unattended update. A service that is not outdated keeps its nodes' image, even if the tag has moved. */
async function upSelected(
  news: ComposeServicesInputs,
  last: (ComposeServicesInputs & Outputs) | undefined,
  context: Context,
): Promise<Outputs> {
  // The command saw no such change in its preview, but a file may have been edited since.
  if (last === undefined || Object.keys(diffParts(PARTS, last, news)).length > 0) {
    throw new Error("the compose file has changes that are not deployed; run: npx pulumi up");
  }
  const { __others: others = [], __selected: selected = [], __web: web, outdated = [] } = news;
  const composeRunServices = selected.filter((name) => name !== web && !others.includes(name));
  const result = await up(news, last, context, composeRunServices);
  const chooseImageId = (id: string, name: string) =>
    outdated.includes(name) ? id : (last.otherImages?.[name] ?? id);
  return {
    done: result.done,
    webImage: outdated.includes(web) ? result.webImage : last.webImage,
    otherImages: result.otherImages && mapValues(result.otherImages, chooseImageId),
  };
}

/** The arguments of `docker compose up` that limit it to some services. */
function formatSelection({ __selected: selected }: ComposeServicesInputs, only?: string[]) {
  if (!only) return [];
  if (!selected) return ["--no-deps", ...only];
  const placeholders = selected
    .filter((name) => !only.includes(name))
    .map((name) => `${name}-nodes`);
  // With `pull_policy: always`, Compose would pull an image that the nodes have already refused.
  return ["--no-deps", "--pull=never", ...only, ...placeholders];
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
