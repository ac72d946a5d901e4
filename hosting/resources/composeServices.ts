import { randomUUID } from "node:crypto";
import { connectDocker } from "../../lib/engine/connect";
import { diffParts } from "../../lib/provider/diff";
import type { Changes, Context, ResourceType } from "../../lib/provider/resourceType";
import type { Effects } from "../../summary/effects";
import { countRestarts, listVolumeWarnings } from "../compose/changes";
import { listServiceEffects } from "../compose/effects";
import { countReplicas, imageOf, mapValues, omit } from "../compose/model";
import { listChangedNetworks, listMembers } from "../compose/networks";
import { readLocalImageId } from "../compose/outdated";
import { checkImageVolumes, recordVolumes, returnToCompose, trimRecord } from "./composeVolumes";
import {
  isPrebuilt,
  listNodeServices,
  startsBeforeNodes,
  type ComposeServicesInputs,
} from "./servicesInputs";
import { listCalled } from "../release/requests";
import { removeConflicting } from "./removeConflicting";
import { beginServiceStep } from "./serviceSteps";
import { tagBuiltImages } from "./servingTags";
import { listComposeServices, startServices } from "./startServices";
import { stopSecondCopies } from "./secondCopies";
import { WorkerUpdate } from "./workerUpdate";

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

type State = ComposeServicesInputs & Outputs;

const PARTS = [
  "services",
  "networks",
  "volumes",
  "secrets",
  "configs",
  "images",
  "others",
  "__web",
  "__others",
] as const;

export const composeServices: ResourceType<ComposeServicesInputs, Outputs> = {
  async check(news, olds) {
    const { __others: others, __web: web, services } = news;
    await checkImageVolumes(news);
    const checked = { ...news, __webImage: await findPrebuiltImageId(news, web) };
    if (others) {
      checked.__otherImages = await mapNames(others, (name) => findPrebuiltImageId(news, name));
    }
    const onNodes = [web, ...(others ?? [])].map((name) => services[name]);
    checked.__restarts = countRestarts(onNodes, news, olds);
    return checked;
  },

  diff: diffFile,
  triggers: ["stopped", "crashed", "outdated", "stale", "secondCopies", "__removals", "__isRetry"],
  bookkeeping: { inputs: ["images"], action: "prepare the services for this version" },

  begin(news, { log, preview }, last) {
    const networkWarnings = last ? listNetworkWarnings(last, news) : [];
    for (const message of networkWarnings) log("warning", message);
    const known = listKnownImages(news);
    if (preview) known.__effects = predictEffects(news, last);
    return known;
  },

  async apply(news, context, last) {
    const { __change: change, __folder: folder, __isRetry: isRetry = false } = news;
    const called = change && listCalled(change.next);
    const before = await beginServiceStep(news.__project, context, news.__roles, called);
    const workers =
      change?.previous && new WorkerUpdate(change.previous, change.next, before, folder, isRetry);
    workers?.begin(context);
    if (change) await tagBuiltImages(change.next.model);
    const outputs = news.__selected
      ? await updateUnattended(news, news.__selected, last, context)
      : await update(news, last, context);
    await workers?.stopDependents(context);
    return outputs;
  },

  /** If the state belongs to another server, the networks are missing too, and the services count as new. */
  async read({ networks = {} }) {
    const network = Object.values(networks).find(({ external }) => !external);
    if (network) await connectDocker().getNetwork(network.name).inspect();
    return {};
  },

  /** ComposeProject removes the containers. The nodes are gone by now, so their volumes return to Docker Compose. */
  async delete(last) {
    await recordVolumes(last, listComposeServices(last));
    for (const name of listNodeServices(last)) {
      await trimRecord(last, name);
      await returnToCompose(last, name);
    }
  },
};

async function startAll(
  news: ComposeServicesInputs,
  last: State | undefined,
  context: Context,
): Promise<Outputs> {
  await startServices(news, last, { options: [] }, context);
  return readOutputs(news);
}

async function update(
  news: ComposeServicesInputs,
  last: State | undefined,
  context: Context,
): Promise<Outputs> {
  await stopSecondCopies(news, context);
  await removeConflicting(news, context);
  if (last === undefined) return startAll(news, last, context);
  const warnings = startsBeforeNodes(news) ? listVolumeWarnings(last.volumes, news.volumes) : [];
  for (const message of warnings) context.log("warning", message);

  if (news.__isRollback) return updateInRollback(news, last, context);
  if (startsAll(last, news)) return startAll(news, last, context);
  // Without a list of services, Compose would also rerun the jobs that have completed.
  const names = [...new Set([...(news.stopped ?? []), ...(news.stale ?? [])])];
  await startServices(news, last, { names, options: ["--no-deps"] }, context);
  return { done: randomUUID(), otherImages: last.otherImages, webImage: last.webImage };
}

/** Starts the stopped services, and those that have lost their route. */
async function updateInRollback(
  news: ComposeServicesInputs,
  last: State,
  context: Context,
): Promise<Outputs> {
  const names = listComposeServices(news).filter(
    (name) => news.stopped?.includes(name) || last.__others?.includes(name),
  );
  // A failed update may have given a database a newer image than the state records.
  await startServices(news, last, { names, options: ["--no-deps", "--no-recreate"] }, context);
  return readOutputs(news);
}

/** Starts only the selected services. A service that is not outdated keeps its nodes' image, even if the tag has moved. */
async function updateUnattended(
  news: ComposeServicesInputs,
  selected: string[],
  last: State | undefined,
  context: Context,
): Promise<Outputs> {
  // The command saw no such change in its preview, but a file may have been edited since.
  if (last === undefined || hasChanged(last, news)) {
    throw new Error("the compose file has changes that are not deployed; run: npx pulumi up");
  }
  const { __others: others = [], __web: web, outdated = [] } = news;
  // With `pull_policy: always`, Compose would pull an image that the nodes have already refused.
  const options = ["--no-deps", "--pull=never"];
  await startServices(news, last, { names: selected, options }, context);

  const outputs = await readOutputs(news);
  if (!outdated.includes(web)) outputs.webImage = last.webImage;
  for (const name of others) {
    const lastId = last.otherImages?.[name];
    if (lastId !== undefined && !outdated.includes(name)) outputs.otherImages![name] = lastId;
  }
  return outputs;
}

/** The outputs after a run of Compose, which may have pulled the images of the nodes. */
async function readOutputs(inputs: ComposeServicesInputs): Promise<Outputs> {
  const readPulled = async (name: string) => {
    if (!isPrebuilt(inputs, name)) return "";
    const image = imageOf({ name: inputs.__project }, name, inputs.services[name]);
    return (await readLocalImageId(image))!;
  };
  const outputs: Outputs = { webImage: await readPulled(inputs.__web), done: randomUUID() };
  if (inputs.__others) outputs.otherImages = await mapNames(inputs.__others, readPulled);
  return outputs;
}

/** The image ids that are known before Compose runs, so that a preview shows whether the nodes change. */
function listKnownImages(inputs: ComposeServicesInputs): Partial<Outputs> {
  const known: Partial<Outputs> = {};
  const webImage = isPrebuilt(inputs, inputs.__web) ? inputs.__webImage : "";
  if (webImage !== undefined) known.webImage = webImage;
  if (!inputs.__others) return known;

  const otherImages: Record<string, string> = {};
  for (const name of inputs.__others) {
    const id = isPrebuilt(inputs, name) ? inputs.__otherImages?.[name] : "";
    if (id === undefined) return known;
    otherImages[name] = id;
  }
  return { ...known, otherImages };
}

/** What has changed in the compose file. The paths of builds and of `develop` differ between clones of a project. */
function diffFile(last: ComposeServicesInputs, news: ComposeServicesInputs): Changes {
  const comparable = (inputs: ComposeServicesInputs) => {
    // A changed build shows in `images`. Compose compares `develop` for the containers that it runs itself.
    const services = mapValues(inputs.services, (service, name) =>
      listNodeServices(inputs).includes(name)
        ? omit(service, "build", "develop")
        : omit(service, "build"),
    );
    return { ...inputs, services };
  };
  return diffParts(PARTS, comparable(last), comparable(news));
}

const hasChanged = (last: ComposeServicesInputs, news: ComposeServicesInputs) =>
  Object.keys(diffFile(last, news)).length > 0;

/** Whether an update starts the whole part, which also runs its jobs. */
const startsAll = (last: ComposeServicesInputs, news: ComposeServicesInputs) =>
  news.outdated !== undefined || hasChanged(last, news);

function predictEffects(next: ComposeServicesInputs, last?: ComposeServicesInputs): Effects {
  const jobs = last && startsAll(last, next) ? next.__staleJobs : undefined;
  return listServiceEffects({
    last,
    next: { ...next, stale: [...(next.stale ?? []), ...(jobs ?? [])] },
    onNodes: { last: last ? listNodeServices(last) : [], next: listNodeServices(next) },
    removed: next.__removals ?? [],
    roles: next.__roles ?? {},
  });
}

/** Warns about the services that a changed network restarts, because the diff shows only the network. */
function listNetworkWarnings(last: ComposeServicesInputs, news: ComposeServicesInputs): string[] {
  const nodeServices = [news.__web, ...(news.__others ?? [])];
  const warnings: string[] = [];
  for (const network of listChangedNetworks(last, news)) {
    const restarted = listMembers(news, [network]).filter(
      (name) => !nodeServices.includes(name) && countReplicas(news.services[name]) !== 0,
    );
    const replaced = `network ${network} has new settings, so this update replaces it`;
    if (restarted.length > 0) warnings.push(`${replaced} and restarts ${restarted.join(", ")}`);
    else if (startsBeforeNodes(news)) warnings.push(replaced);
  }
  return warnings;
}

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
