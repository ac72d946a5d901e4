/** What a container has mounted, with the paths that its user knows. */
import { existsSync } from "node:fs";
import type Docker from "dockerode";

type Container = Pick<Docker.ContainerInfo, "Labels" | "Mounts">;

/** Docker Desktop records each mounted folder in labels. Another one, which ends with `Source`, has the user's path. */
const DESKTOP_TARGET = /^(desktop\.docker\.io\/(?:binds|mounts)\/\d+\/)Target$/;

/** Names of the volumes and paths of the host to which a container can write. Sockets contain no data. */
export const listWritten = ({ Labels, Mounts }: Container): string[] =>
  Mounts.filter(({ RW }) => RW)
    .map(
      ({ Destination, Name, Source }) =>
        Name ?? findGiven(Destination, Labels) ?? toHostPath(Source),
    )
    .filter((source) => !source.endsWith(".sock"));

/**
 * A path that a container mounts from its project's folder, if that folder was moved or removed. Docker would start the container
 * with an empty folder in its place.
 */
export function findLostMount({ Labels, Mounts }: Container): string | undefined {
  const folder = Labels["com.docker.compose.project.working_dir"];
  if (!folder || existsSync(folder)) return undefined;
  return Mounts.filter(({ Type }) => Type === "bind")
    .map(({ Destination, Source }) => findGiven(Destination, Labels) ?? toHostPath(Source))
    .find((path) => `${path}/`.startsWith(`${folder}/`));
}

/** The path that the user gave to Docker Desktop. For a folder of WSL, the engine itself only knows a digest. */
function findGiven(target: string, labels: Container["Labels"]): string | undefined {
  const sources = Object.entries(labels).flatMap(([key, value]) => {
    const prefix = DESKTOP_TARGET.exec(key)?.[1];
    return prefix && value === target ? (labels[`${prefix}Source`] ?? []) : [];
  });
  // A program of Windows gives a path such as C:\shop, which WSL does not know.
  return sources.find((source) => source.startsWith("/"));
}

/** Translates a path in Docker Desktop's virtual machine: a folder of macOS or Linux, or a drive of Windows as WSL sees it. */
const toHostPath = (source: string) =>
  source.replace(/^\/host_mnt\//, "/").replace(/^\/run\/desktop\/mnt\/host\/(?=[a-z]\/)/, "/mnt/");
