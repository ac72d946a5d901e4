import { diffParts } from "../../lib/provider/diff";
import type { ResourceType } from "../../lib/provider/resourceType";
import { formatKept } from "../../resources/keptVolumes";
import { listProjectVolumes, listAnonymousVolumes } from "../compose/anonymousVolumes";
import { listContainers, serviceOf } from "../compose/containers";
import { runCompose } from "../compose/run";
import { readVolumes, writeRecords, type VolumeRecords } from "../compose/volumeRecord";
import { reconnectMembers } from "./composeNetworks";

/** The inputs, which are also the state; see hosting/components/services.ts. */
export interface ComposeProjectInputs {
  name: string;
  /** Name of the web service. */
  __web: string;
  /** Names of the volumes that `clean` must not remove, whatever their labels say; absent if there are none. */
  externalVolumes?: string[];
  /** The records of anonymous volumes that have to be written; absent if there are none. */
  volumeRecords?: VolumeRecords;
}

/**
 * Represents the Compose project. Pulumi records this resource before the first service starts, so deleting it also
 * removes what an interrupted update has started.
 */
export const composeProject: ResourceType<ComposeProjectInputs> = {
  diff: (last, news) => ({
    ...diffParts(["__web", "externalVolumes"], last, news),
    ...(news.name === last.name ? {} : { name: "update-replace" }),
  }),
  triggers: ["volumeRecords"],

  apply: ({ name, volumeRecords = {} }) => writeRecords(name, volumeRecords),

  /** Removes containers and networks, but no data. */
  async delete({ name, __web: web, externalVolumes }, { log, signal }) {
    await reconnectMembers(name, (message) => log("warning", message));
    const containers = await listContainers(name);
    const runsWebService = containers.some(
      (container) => container.State === "running" && serviceOf(container, name) === web,
    );
    if (runsWebService) {
      log("warning", `kept the services of ${name}, because \`docker compose\` runs ${web} too`);
      return;
    }
    // Docker Compose finds anonymous volumes only through their containers, so such containers are only stopped.
    const volumes = await readVolumes(name, externalVolumes);
    const hasAnonymousVolumes = containers.some(
      (container) => Object.keys(listAnonymousVolumes(container, volumes)).length > 0,
    );
    await runCompose({ project: name, folder: "/", signal }, hasAnonymousVolumes ? "stop" : "down");
    const names = await listProjectVolumes(name, externalVolumes);
    const suffix = hasAnonymousVolumes ? ", and the stopped containers" : "";
    if (names.length > 0) {
      log("info", formatKept(`the data in the volumes ${names.join(", ")}${suffix}`));
    }
  },
};
