import { connectDocker } from "../../lib/engine/connect";
import { hasImage } from "../../lib/engine/image";
import { diffParts } from "../../lib/provider/diff";
import type { ResourceType } from "../../lib/provider/resourceType";
import { listReplicas } from "../compose/containers";
import { listContainers } from "../compose/stopped";
import type { ReleaseRecord } from "../release/record";
import { isActive } from "../release/workers";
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
 * The last step of an update, once the old nodes have stopped serving. Its state is the project to which the workers
 * return if the next update fails.
 */
export const composeRelease: ResourceType<ComposeReleaseInputs, Outputs> = {
  diff: (last, news) => diffParts(["__parts", "__workers"], last, news),
  triggers: ["removed", "restored"],
  bookkeeping: { inputs: [], action: "record the services of this release" },

  async apply(news, { log, signal }) {
    const { __change: change, __folder: folder, __workers: workers } = news;
    const project = change.next.model.name;
    await WorkerUpdate.finish(project, signal);
    await restoreWorkers(change.next, news.restored ?? {}, { folder, signal });
    await removeServices({ project, folder, signal }, news.removed ?? []);
    for (const warning of await listOldNetworkWarnings(change)) log("warning", warning);

    const containers = await listContainers(project);
    const workerImages: Outputs["workerImages"] = {};
    for (const name of Object.keys(workers)) {
      const image = listReplicas(containers, project, name).find(isActive)?.ImageID;
      // The containerd image store can delete the image of a running container.
      if (image && (await hasImage(connectDocker(), image))) workerImages[name] = image;
    }
    return { workerImages };
  },
};
