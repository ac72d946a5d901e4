/**
 * Node.js projects that mount their source folder keep the image's packages visible with an anonymous volume at
 * `node_modules`. Docker fills it only once, so it has to come and go with its container, or a release gets old packages.
 * If the image has no packages there, the next container takes the volume over; see hosting/resources/nodeVolumes.ts.
 */
import { posix } from "node:path";
import type Docker from "dockerode";
import { isGeneratedName } from "./mounts";

export const isPackagesFolder = (path: string): boolean => posix.basename(path) === "node_modules";

export const listPackagesVolumes = ({ Mounts }: Pick<Docker.ContainerInspectInfo, "Mounts">) =>
  Mounts.filter(({ Destination }) => isPackagesFolder(Destination))
    .map(({ Name = "" }) => Name)
    .filter(isGeneratedName);
