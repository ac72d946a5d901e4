import { serviceOf } from "../compose/containers";
import { listContainers } from "../compose/stopped";
import { listData, listUnnamed } from "../compose/anonymousVolumes";
import { runCompose } from "../compose/run";
import { readVolumes, writeRecord, type VolumeRecords } from "../compose/volumeRecord";
import type { ResourceType } from "../../plugins/resourceType";
import { reconnectMembers } from "./composeNetworks";
import { diffParts } from "../../plugins/diff";

/** The inputs, which are also the state; see hosting/components/services.ts. */
export interface ComposeProjectProperties {
  name: string;
  /** Name of the web service. */
  __web: string;
  /** Names of the volumes that `clean` must not remove, whatever their labels say; absent if there are none. */
  externalVolumes?: string[];
  /** The records of anonymous volumes that have to be written; absent if there are none. */
  volumeRecords?: VolumeRecords;
}

/**
 * Represents the Compose project. It is recorded before its first service starts, so its deletion also removes what an
 * interrupted update has started.
 */
export const composeProject: ResourceType<ComposeProjectProperties> = {
  diff: (last, news) => ({
    ...diffParts(["__web", "externalVolumes"], last, news),
    ...(news.volumeRecords && { volumeRecords: "add" }),
    ...(news.name === last.name ? {} : { name: "update-replace" }),
  }),

  async apply({ name, volumeRecords = {} }) {
    for (const [node, volumes] of Object.entries(volumeRecords)) {
      await writeRecord(name, node, volumes);
    }
  },

  /** Removes containers and networks, and no data. */
  async delete({ name, __web: web, externalVolumes }, { log, signal }) {
    await reconnectMembers(name, (message) => log("warning", message));
    const all = await listContainers(name);
    if (all.some((it) => it.State === "running" && serviceOf(it, name) === web)) {
      log("warning", `kept the services of ${name}, because \`docker compose\` runs ${web} too`);
      return;
    }
    // Docker Compose finds some volumes only through their containers.
    const volumes = await readVolumes(name, externalVolumes);
    const isNeeded = all.some((it) => Object.keys(listUnnamed(it, volumes)).length > 0);
    await runCompose({ project: name, folder: "/", signal }, isNeeded ? "stop" : "down");
    const names = await listData(name, externalVolumes);
    const also = isNeeded ? ", and the stopped containers" : "";
    if (names.length > 0) log("info", `kept the data in the volumes ${names.join(", ")}${also}`);
  },
};
