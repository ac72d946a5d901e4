import type Docker from "dockerode";
import { connectDocker } from "../../lib/engine/connect";
import { hasImage } from "../../lib/engine/image";
import { diffParts } from "../../lib/provider/diff";
import type { Context, ResourceType } from "../../lib/provider/resourceType";
import { readUnattended } from "../../lib/pulumi/unattended";
import { CANNOT_START } from "../../rollout/resources/failure";
import { listReplicas } from "../compose/containers";
import { listContainers } from "../compose/stopped";
import type { ReleaseRecord } from "../release/record";
import { hasSucceeded, type Replica } from "../release/verdict";
import { alwaysRestarts, isActive, isLongRunning } from "../release/workers";
import { beginServiceStep } from "./serviceSteps";
import { listOldNetworkWarnings } from "./oldNames";
import { removeServices } from "./startServices";
import { restoreWorkers } from "./workerContainers";
import { WorkerUpdate } from "./workerUpdate";

/** See hosting/components/services.ts. Pulumi does not show properties that begin with two underscores. */
export interface ComposeReleaseInputs extends ReleaseRecord {
  /** The services that only the previous version needed; absent if there are none. */
  removed?: string[];
  /** In a rollback, the image ids for the workers that do not run them yet; absent if there are none. */
  restored?: Record<string, string>;
  __folder: string;
}

interface Outputs {
  /** The image ids of the workers that run, for the resource `Release`. */
  workerImages: Record<string, string>;
}

/**
 * The last change of an update, once the old nodes have stopped serving. Its state is the project to which the workers
 * return if the next update fails.
 */
export const composeRelease: ResourceType<ComposeReleaseInputs, Outputs> = {
  diff: (last, news) => diffParts(["__parts", "__workers"], last, news),
  triggers: ["removed", "restored"],
  bookkeeping: { inputs: [], action: "record the services of this release" },

  async apply(news, context) {
    const { log, signal } = context;
    const { __change: change, __folder: folder } = news;
    const project = change.next.model.name;
    const before = await beginServiceStep(project, context);
    await WorkerUpdate.finish(project, signal);
    await rollBackWorkers(news, context);
    await removeServices({ project, folder, signal }, news.removed ?? []);
    for (const warning of await listOldNetworkWarnings(change)) log("warning", warning);
    return { workerImages: await readWorkerImages(news, before) };
  },
};

async function rollBackWorkers(inputs: ComposeReleaseInputs, { log, signal }: Context) {
  const { __change: change, __folder: folder, restored = {} } = inputs;
  for (const [name, image] of Object.entries(restored)) {
    try {
      await restoreWorkers(change.next, { [name]: image }, { folder, signal });
    } catch (error) {
      // An image from before the worker was added can lack its program, and no repetition would help.
      const { message } = error as Error;
      if (!CANNOT_START.test(message)) throw error;
      log("warning", `rollback: ${name} does not start with the earlier image: ${message}`);
      const current = change.previous?.images[name];
      if (current) await restoreWorkers(change.next, { [name]: current }, { folder, signal });
    }
  }
}

/** @param before the project's containers before the update */
async function readWorkerImages({ __change, __workers }: ComposeReleaseInputs, before: Replica[]) {
  const known = { ...__change.next, images: __change.previous?.images ?? {} };
  const all = await listContainers(known.model.name);
  // An unattended update leaves stopped workers on their old image.
  const containers = readUnattended() ? all.filter(isActive) : all;

  // A rollback starts what is recorded here, so a slow or failed migration must not count.
  const isWorker = (name: string, { Id, State }: Docker.ContainerInfo) => {
    if (alwaysRestarts(known.model.services[name])) return true;
    const completed = before.filter((old) => old.service === name && hasSucceeded(old));
    // A worker exits with 0 too when the machine shuts down, but the next update starts the same container.
    if (completed.length > 0) return State === "running" && completed.some((old) => old.Id === Id);
    return State === "running" || isLongRunning(name, known, containers);
  };

  const images: Outputs["workerImages"] = {};
  for (const name of Object.keys(__workers)) {
    const replicas = listReplicas(containers, known.model.name, name);
    const image = replicas.find((replica) => isWorker(name, replica))?.ImageID;
    // The containerd image store can delete the image of a running container.
    if (image && (await hasImage(connectDocker(), image))) images[name] = image;
  }
  return images;
}
