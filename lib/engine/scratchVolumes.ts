/** Volumes that hold no data of the application. */
import { posix } from "node:path";
import type Docker from "dockerode";
import { isGeneratedName } from "./mounts";

/** Whether a path holds disposable data, such as a cache. */
export const isScratch = (path: string): boolean =>
  /^\/(run|var\/(log|run))(\/|$)|(^|\/)(\.?cache|te?mp|node_modules)(\/|$)/.test(path);

/**
 * Node.js projects that mount their source folder keep the image's packages visible with an anonymous volume at
 * `node_modules`. Docker fills it only once, so it has to come and go with its container, or a release gets old packages.
 * If the image has no packages there, the next container takes the volume over; see hosting/resources/nodeVolumes.ts.
 */
export const isPackagesFolder = (path: string): boolean => posix.basename(path) === "node_modules";

/** Names of the volumes that Docker has created for a container's disposable data. */
export const listScratchVolumes = ({ Mounts }: Pick<Docker.ContainerInspectInfo, "Mounts">) =>
  Mounts.filter(({ Destination }) => isScratch(Destination))
    .map(({ Name = "" }) => Name)
    .filter(isGeneratedName);
