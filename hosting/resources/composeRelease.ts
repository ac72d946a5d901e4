import { connectDocker } from "../../lib/engine/connect";
import { hasImage } from "../../lib/engine/image";
import { diffParts } from "../../lib/provider/diff";
import type { Context, ResourceType } from "../../lib/provider/resourceType";
import { readUnattended } from "../../lib/pulumi/unattended";
import { CANNOT_START } from "../../rollout/resources/failure";
import { inspectReplicas, selectReplicas, type Replica } from "../compose/replicas";
import type { Project } from "../release/project";
import type { ReleaseRecord } from "../stored";
import { listFollowers, shouldRecord } from "../release/roles";
import { summarizeHealth, type Health } from "../release/verdict";
import { beginServiceStep } from "./serviceSteps";
import { listOldNetworkWarnings } from "./oldNames";
import { tagServingImages } from "./servingTags";
import { removeServices } from "./startServices";
import { restoreWorkers } from "./workerContainers";
import { WorkerUpdate } from "./workerUpdate";

/** See hosting/components/services.ts. Pulumi does not show properties that begin with two underscores. */
export interface ComposeReleaseInputs extends ReleaseRecord {
  /** The services that only the previous version needed; absent if there are none. */
  removed?: string[];
  /** In a rollback, the image ids for the workers that do not run them yet; absent if there are none. */
  restored?: Record<string, string>;
  /** In a rollback, the images of the earlier version. */
  __pinned?: string[];
  __folder: string;
  /** The time of the last successful update, which all attempts at the next one share. */
  __checkedAt: number;
}

interface Outputs {
  /** The image ids of the workers that run, for the resource `Release`. */
  workerImages: Record<string, string>;
  /** From before the first attempt, for `ComposeOutcome`, which can store nothing when it fails. */
  __healthBefore?: Health;
}

/**
 * The last change of an update, once the old nodes have stopped serving. Its state is the project to which the workers
 * return if the next update fails.
 */
export const composeRelease: ResourceType<ComposeReleaseInputs, Outputs> = {
  diff: (last, news) => diffParts(["__parts", "__pinned"], last, news),
  triggers: ["removed", "restored"],
  bookkeeping: { inputs: [], action: "record the services of this release" },

  async apply(news, context, last) {
    const { log, signal } = context;
    const { __change: change, __folder: folder } = news;
    const project = change.next.model.name;
    const { replicas: before, stopped } = await beginServiceStep(project, context);
    await WorkerUpdate.finish(project, signal);
    await rollBackWorkers(news.restored ?? {}, news, context);
    if (news.__pinned) await tagServingImages(change.next);
    await removeServices({ project, folder, signal }, news.removed ?? []);
    for (const warning of await listOldNetworkWarnings(change)) log("warning", warning);
    const predecessors = before.filter((replica) => !stopped.includes(replica));
    const isRepeated = last?.__checkedAt === news.__checkedAt;
    return {
      workerImages: await readWorkerImages(change.next, predecessors),
      __healthBefore: { ...summarizeHealth(before), ...(isRepeated && last.__healthBefore) },
    };
  },
};

async function rollBackWorkers(
  images: Record<string, string>,
  inputs: ComposeReleaseInputs,
  context: Context,
): Promise<void> {
  const { next, previous } = inputs.__change;
  const run = { folder: inputs.__folder, signal: context.signal };
  try {
    await restoreWorkers(next, images, run);
  } catch (error) {
    // An image from before a worker was added can lack its program, and no repetition would help.
    const { message } = error as Error;
    if (!CANNOT_START.test(message)) throw error;
    const names = Object.keys(images);
    if (names.length > 1) {
      // Compose does not say which worker that is.
      for (const name of names) await rollBackWorkers({ [name]: images[name] }, inputs, context);
      return;
    }
    const [name] = names;
    context.log("warning", `rollback: ${name} does not start with the earlier image: ${message}`);
    const current = previous?.images[name];
    if (current) await restoreWorkers(next, { [name]: current }, run);
  }
}

/** @param before the project's containers before the update, except those of stopped workers */
async function readWorkerImages({ model, roles }: Project, before: Replica[]) {
  const all = await inspectReplicas(model.name);
  // An unattended update leaves stopped workers on their old image.
  const replicas = readUnattended() ? all.filter(({ State }) => State.Running) : all;
  const images: Outputs["workerImages"] = {};
  for (const name of listFollowers(roles)) {
    const image = selectReplicas(replicas, name).find((replica) =>
      shouldRecord(roles[name], replica, selectReplicas(before, name)),
    )?.Image;
    // The containerd image store can delete the image of a running container.
    if (image && (await hasImage(connectDocker(), image))) images[name] = image;
  }
  return images;
}
