/**
 * A project that mounts its source folder often keeps the image's packages visible with an anonymous volume, as at
 * `/app/.venv`. The volume outlives each release, because it could hold data, so the node lacks a new package.
 */
import type Docker from "dockerode";
import { connectDocker } from "../../../lib/engine/connect";
import { hasFilesAt } from "../../../lib/engine/imageFiles";
import { PROJECT_LABEL } from "../../../lib/engine/labels";
import { isAnonymousVolume } from "../../../lib/engine/mounts";
import { formatList } from "../../../lib/text/formatList";

/** @returns a line that names such volumes as a possible cause of a crash; undefined if the node has none */
export async function explainHidingVolumes(container: Docker.Container) {
  const details = await container.inspect();
  const project = details.Config.Labels?.[PROJECT_LABEL];
  if (!project) return undefined;
  const paths: string[] = [];
  for (const { Destination, Name } of listCandidates(details)) {
    const volume = await connectDocker().getVolume(Name!).inspect();
    if (isAnonymousVolume(volume, project) && (await hasFilesAt(details.Image, Destination)))
      paths.push(Destination);
  }
  if (paths.length === 0) return undefined;
  return (
    `A possible cause is the anonymous volume at ${formatList(paths)}: it is filled only once, and then hides the files of newer images. ` +
    'See "A new package is missing" in docs/troubleshooting.md.'
  );
}

/** The volumes below a mounted folder, except those that Docker has just created and filled for this container. */
function listCandidates({ HostConfig, Mounts }: Docker.ContainerInspectInfo) {
  const folders = Mounts.filter(({ Type }) => Type === "bind").map(
    ({ Destination }) => Destination,
  );
  const requested = [
    ...(HostConfig.Binds ?? []).map((bind) => bind.split(":", 1)[0]),
    ...(HostConfig.Mounts ?? []).map(({ Source }) => Source),
  ];
  return Mounts.filter(({ Name }) => Name && requested.includes(Name)).filter(({ Destination }) =>
    folders.some((folder) => Destination.startsWith(`${folder}/`)),
  );
}
