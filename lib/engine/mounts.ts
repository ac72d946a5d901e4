/** A container's mounts, with the host paths as the user knows them. */
import { existsSync } from "node:fs";
import type Docker from "dockerode";

type Container = Pick<Docker.ContainerInfo, "Labels" | "Mounts">;

/** Docker Desktop records each bind mount in labels. The matching label that ends in `Source` has the user's path. */
const DESKTOP_TARGET = /^(desktop\.docker\.io\/(?:binds|mounts)\/\d+\/)Target$/;

/** Whether a volume's name is one that Docker generates for an anonymous volume. */
export const isGeneratedName = (name: string): boolean => /^[0-9a-f]{64}$/.test(name);

export type VolumeSummary = Pick<Docker.VolumeInspectInfo, "Name"> & {
  Labels: Record<string, string> | null;
};

/** Compose's labels with the project of a volume, and with its key in the compose file. */
const VOLUME_PROJECT_LABEL = "com.docker.compose.project";
const VOLUME_KEY_LABEL = "com.docker.compose.volume";
/** Docker's label on the volumes that it creates for a container. */
const ANONYMOUS_LABEL = "com.docker.volume.anonymous";

/** Whether Docker created a volume for a container, or this program created it for a node of the project. */
export function isAnonymousVolume({ Labels, Name }: VolumeSummary, project: string): boolean {
  const labels = Labels ?? {};
  if (VOLUME_PROJECT_LABEL in labels)
    return labels[VOLUME_PROJECT_LABEL] === project && !(VOLUME_KEY_LABEL in labels);
  // Before version 23, Docker gives such a volume no label, only a random id.
  const isUnlabelled = Object.keys(labels).length === 0;
  return ANONYMOUS_LABEL in labels || (isUnlabelled && isGeneratedName(Name));
}

/** The volume names and host paths to which a container can write. Sockets are left out: they hold no data. */
export const listWritableMounts = ({ Labels, Mounts }: Container): string[] =>
  Mounts.filter(({ RW }) => RW)
    .map(
      ({ Destination, Name, Source }) =>
        Name ?? findDesktopSource(Destination, Labels) ?? toHostPath(Source),
    )
    .filter((source) => !source.endsWith(".sock"));

export const listBindMounts = ({ Labels, Mounts }: Container) =>
  Mounts.filter(({ Type }) => Type === "bind").map(({ Destination, Source }) => ({
    source: findDesktopSource(Destination, Labels) ?? toHostPath(Source),
    target: Destination,
  }));

/**
 * Finds a path that a container mounts from its project folder, if that folder was moved or removed. Docker would start
 * the container with an empty folder in its place.
 */
export function findLostMount(container: Container): string | undefined {
  const folder = container.Labels["com.docker.compose.project.working_dir"];
  if (!folder || existsSync(folder)) return undefined;
  return listBindMounts(container)
    .map(({ source }) => source)
    .find((path) => `${path}/`.startsWith(`${folder}/`));
}

/** The path that the user gave to Docker Desktop. For a WSL folder, the engine itself only knows a digest. */
function findDesktopSource(target: string, labels: Container["Labels"]): string | undefined {
  const sources = Object.entries(labels).flatMap(([key, value]) => {
    const prefix = DESKTOP_TARGET.exec(key)?.[1];
    return prefix && value === target ? (labels[`${prefix}Source`] ?? []) : [];
  });
  // A Windows program passes a path such as C:\shop, which WSL cannot use.
  return sources.find((source) => source.startsWith("/"));
}

/** Translates a path in Docker Desktop's virtual machine to a macOS or Linux folder, or to a Windows drive in WSL. */
const toHostPath = (source: string) =>
  source.replace(/^\/host_mnt\//, "/").replace(/^\/run\/desktop\/mnt\/host\/(?=[a-z]\/)/, "/mnt/");
