import { randomUUID } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import { nodeOf, serviceOf } from "../compose/containers";
import { countRestarts, listKept, type Restarts } from "../compose/changes";
import { limitLogs } from "../compose/logLimit";
import { runCompose } from "../compose/run";
import { listNodes } from "../compose/anonymousVolumes";
import { imageOf, mapValues, omit, type ComposeModel } from "../compose/model";
import { listChangedNetworks, listMembers } from "../compose/networks";
import { readId } from "../compose/outdated";
import { withoutContainers } from "../compose/split";
import { listContainers } from "../compose/stopped";
import { endContainer } from "../../lib/engine/remove";
import { RELAY_NAME } from "../../lib/plan/topology";
import { suffixOf } from "../../lib/settings/nodeName";
import { connectDocker } from "../../lib/engine/connect";
import { nameOf } from "../../lib/engine/containerName";
import { readLastLines } from "../../lib/engine/logs";
import type { Context, ResourceType } from "../../plugins/resourceType";
import { awaitServing } from "../../rollout/balancer";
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
  /** Services that have to be started again; absent if there are none. */
  stopped?: string[];
  /** Services for which the engine has a newer image; absent if there are none. */
  outdated?: string[];
  /** In an unattended update, the only services that Compose may start or recreate; see lib/plan/unattended.ts. */
  __selected?: string[];
  /** Other parts of the file that the services use, such as `models`; absent if there are none. */
  others?: object;
  /** Id of the web service's image, if Compose will not pull another one. Added by the plugin. */
  __webImage?: string;
  /** See hosting/compose/changes.ts. Earlier versions did not record it. */
  __restarts?: Restarts;
  __folder: string;
  /** Like `__web`, for the other services that nodes run; absent if there are none. */
  __others?: string[];
  /** Names of all services in the file, also of the other part of the project. Earlier versions did not record them. */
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
}

const PARTS = [
  ...(["services", "networks", "volumes", "secrets", "configs", "images", "others"] as const),
  ...(["__folder", "__web", "__others"] as const),
];

export const composeServices: ResourceType<ComposeServicesInputs, Outputs> = {
  async check(news, olds) {
    const { __others: others, __web: web, services } = news;
    await checkImageVolumes(news);
    return {
      ...news,
      __webImage: await findPulled(news, web),
      ...(others && { __otherImages: await mapNames(others, (name) => findPulled(news, name)) }),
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

  // A preview then shows whether the nodes change.
  begin: (news, { log }, last) => {
    const used = Object.values(news.volumes ?? {}).map(({ name }) => name);
    const olds = news.__web in news.services ? Object.values(last?.volumes ?? {}) : [];
    for (const { name } of olds.filter((it) => !used.includes(it.name)))
      log("warning", `volume ${name} keeps its data; to use it, name it in the compose file`);
    for (const message of last ? mentionNetworks(last, news) : []) log("warning", message);
    const { __otherImages: found = {}, __others: others, __web: web } = news;
    const webImage = isPulled(news, web) ? news.__webImage : "";
    const otherImages = (others ?? []).map(
      (name) => [name, isPulled(news, name) ? found[name] : ""] as const,
    );
    const isKnown = otherImages.every(([, id]) => id !== undefined);
    return {
      ...(webImage !== undefined && { webImage }),
      ...(others &&
        isKnown && { otherImages: Object.fromEntries(otherImages) as Record<string, string> }),
    };
  },

  async apply(news, context, last) {
    if (news.__selected) return upSelected(news, last, context);
    if (last === undefined) return up(news, undefined, context);
    for (const name of isMain(news) ? listKept(last.volumes, news.volumes) : []) {
      const way = `save its data, remove it with \`docker volume rm ${name}\`, and update again`;
      context.log("warning", `volume ${name} keeps its old settings; to use the new ones, ${way}`);
    }
    const removed = listRemoved(last, news);
    const run = { project: news.__project, folder: news.__folder, signal: context.signal };
    if (removed.length > 0) await runCompose(run, "rm", "--stop", "--force", ...removed);
    if (news.outdated || Object.keys(diffParts(PARTS, last, news)).length > 0)
      return up(news, last, context);
    const { done, otherImages, webImage } = last;
    if (!news.stopped) return { done, otherImages, webImage };
    // Without names, Compose would also start again what has done its work.
    await up(news, last, context, news.stopped);
    return { done: randomUUID(), otherImages, webImage };
  },

  /** With the state of another server, the networks are missing too. The services then count as new. */
  async read({ networks = {} }) {
    const own = Object.values(networks).find(({ external }) => !external);
    if (own) await connectDocker().getNetwork(own.name).inspect();
    return {};
  },

  /** The containers go with the project. The nodes are gone by now, so their volumes return to Docker Compose. */
  async delete(last) {
    const ofNodes = listOfNodes(last);
    await recordVolumes(last, Object.keys(omit(last.services, ...ofNodes)));
    for (const name of ofNodes) {
      await trimRecord(last, name);
      await returnToCompose(last, name);
    }
  },
};

/** The services of this part that nodes run. */
const listOfNodes = ({ __others = [], __web, services }: ComposeServicesInputs) =>
  [__web, ...__others].filter((name) => name in services);

/** The services that are no longer in the file. The other part of the project cannot remove its last one itself. */
const listRemoved = ({ __all, services }: ComposeServicesInputs, news: ComposeServicesInputs) =>
  (__all ?? Object.keys(services)).filter((name) => !news.__all!.includes(name));

/** Whether this part of the project starts before the nodes. It replaces the networks for both parts. */
const isMain = ({ services, __web: web }: ComposeServicesInputs) => web in services;

/** Says what a changed network interrupts. The diff shows only the network. */
function mentionNetworks(last: ComposeServicesInputs, news: ComposeServicesInputs): string[] {
  return listChangedNetworks(last, news).flatMap((network) => {
    const ofNodes = [news.__web, ...(news.__others ?? [])];
    const restarted = listMembers(news, [network]).filter((name) => !ofNodes.includes(name));
    const replaced = `network ${network} has new settings, so this update replaces it`;
    if (restarted.length > 0) return `${replaced} and restarts ${restarted.join(", ")}`;
    return isMain(news) ? replaced : [];
  });
}

const isPulled = ({ services }: ComposeServicesInputs, name: string) =>
  services[name] !== undefined && services[name].build === undefined;

/** Id of a service's image, if Compose will not pull another one. */
async function findPulled(inputs: ComposeServicesInputs, name: string) {
  const { image, pull_policy: policy = "missing" } = inputs.services[name] ?? {};
  const isKept = ["missing", "if_not_present", "never"].includes(policy);
  return isPulled(inputs, name) && isKept ? readId(image!) : undefined;
}

async function mapNames<T>(names: string[], find: (name: string) => Promise<T>) {
  const found = names.map(async (name) => [name, await find(name)] as const);
  return Object.fromEntries(await Promise.all(found));
}

/**
 * Starts the services and waits until the web service may start.
 *
 * @param only the services to start, without those that they need; by default, all
 */
async function up(
  inputs: ComposeServicesInputs,
  last: ComposeServicesInputs | undefined,
  context: Context,
  only?: string[],
): Promise<Outputs> {
  const { __project: project, __folder: folder, __web: web, services } = inputs;
  const { networks, volumes, secrets, configs, others: more } = inputs;
  const olds = last?.services ?? {};
  const ofNodes = listOfNodes(inputs);
  const ofCompose = Object.keys(omit(services, ...ofNodes));
  const find = (name: string) => imageOf({ name: project }, name, services[name]);
  // With its own name, Compose would stop the containers that the user's `docker compose up` runs.
  const placeholders = ofNodes.map((name) => {
    return [`${name}-nodes`, withoutContainers({ ...services[name], image: find(name) })];
  });
  const model: ComposeModel = {
    name: project,
    services: {
      ...(await limitLogs(omit(services, ...ofNodes), project, olds)),
      ...(Object.fromEntries(placeholders) as object),
    },
    networks,
    volumes,
    secrets,
    configs,
    ...more,
  };
  const { log, signal } = context;
  const onLine = (line: string) => log("info", line, true);
  const run = { project, folder, model, signal, onLine };
  const returned = (last?.__others ?? []).filter((name) => !ofNodes.includes(name));
  for (const name of returned.filter((it) => it in services)) {
    await returnToCompose(inputs, name);
    await endNodes(project, name);
  }
  await restoreVolumes(inputs, only ?? ofCompose);
  try {
    const changed = last ? listChangedNetworks(last, inputs) : [];
    const warn = (message: string) => log("warning", message);
    await replaceNetworks(run, isMain(inputs) ? { changed } : { replaced: changed }, warn);
    // Compose recreates a service with other networks by itself, and only once it has all images.
    const hasSameNetworks = (name: string) =>
      isDeepStrictEqual(services[name].networks, (olds[name] ?? services[name]).networks);
    await recreateDetached(run, (only ?? Object.keys(services)).filter(hasSameNetworks));
    await runCompose(run, "up", "--detach", "--no-build", ...formatSelection(inputs, only));
  } catch (error) {
    throw new Error(await explain(error as Error, project), { cause: error });
  } finally {
    await recordVolumes(inputs, ofCompose);
  }
  // Compose can have pulled an image of the nodes just now.
  await checkImageVolumes(inputs);
  if (inputs.__balancer) await awaitServing(inputs.__balancer, context);
  const readPulled = async (name: string) =>
    isPulled(inputs, name) ? (await readId(find(name)))! : "";
  return {
    webImage: await readPulled(web),
    ...(inputs.__others && { otherImages: await mapNames(inputs.__others, readPulled) }),
    done: randomUUID(),
  };
}

/** An unattended update. The nodes of a service that is not outdated keep their image, also if its name has another one now. */
async function upSelected(
  news: ComposeServicesInputs,
  last: (ComposeServicesInputs & Outputs) | undefined,
  context: Context,
): Promise<Outputs> {
  // The command has seen no such change in its preview, but a file can have been edited since then.
  if (last === undefined || Object.keys(diffParts(PARTS, last, news)).length > 0) {
    throw new Error("the compose file has changes that are not deployed; run: npx pulumi up");
  }
  const { __others: others = [], __selected: selected = [], __web: web, outdated = [] } = news;
  const ofCompose = selected.filter((name) => name !== web && !others.includes(name));
  const found = await up(news, last, context, ofCompose);
  const choose = (id: string, name: string) =>
    outdated.includes(name) ? id : (last.otherImages?.[name] ?? id);
  return {
    done: found.done,
    webImage: outdated.includes(web) ? found.webImage : last.webImage,
    otherImages: found.otherImages && mapValues(found.otherImages, choose),
  };
}

/** The arguments of `docker compose up` that limit it to some services. */
function formatSelection({ __selected: selected }: ComposeServicesInputs, only?: string[]) {
  if (!only) return [];
  if (!selected) return ["--no-deps", ...only];
  const placeholders = selected.filter((name) => !only.includes(name)).map((it) => `${it}-nodes`);
  // With `pull_policy: always`, Compose would get an image that nodes have refused.
  return ["--no-deps", "--pull=never", ...only, ...placeholders];
}

/** Ends the nodes of a service that Compose runs again. They have its host ports, and perhaps a lock on its data. */
async function endNodes(project: string, service: string): Promise<void> {
  const own = (await listNodes(project)).filter((node) => {
    const name = nodeOf(node, project) ?? "";
    return suffixOf(name) === `.${service}` || name === `${RELAY_NAME}.${service}`;
  });
  await Promise.all(own.map(({ Id }) => endContainer(connectDocker().getContainer(Id))));
}

/** Adds the last log lines of the container that Compose's message names. */
async function explain({ message }: Error, project: string): Promise<string> {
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
