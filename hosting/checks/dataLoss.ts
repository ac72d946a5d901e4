/** Finds data that an update would leave behind. */
import { existsSync } from "node:fs";
import { basename } from "node:path";
import type { DeclaredLab, Host } from "../../lib/checks/host";
import type { HostingHost } from "../state";
import { formatShortList } from "../../lib/text/formatList";
import { isScratch } from "../compose/sharedData";
import { listProjectVolumes } from "../compose/anonymousVolumes";
import { connectDocker } from "../../lib/engine/connect";
import { isGeneratedName } from "../../lib/engine/mounts";
import { quoteForShell } from "../../lib/text/quoteForShell";

/** Refuses a project whose folder was renamed, because Docker Compose would give it new, empty volumes. */
export async function checkProjectName(
  { config, topology }: DeclaredLab,
  { recorded }: HostingHost,
) {
  const name = topology.app.compose?.model.name;
  const { folder, project } = recorded.services ?? {};
  // If the recorded folder still exists, it was not renamed, and this is a different application.
  const isUnrelated = !name || !folder || config.appProject !== "" || existsSync(folder);
  if (isUnrelated || project === name || (await listProjectVolumes(project!)).length === 0)
    return [];
  return [
    `app: the project is called ${name} now, but its data is in the volumes of ${project}; to keep the data, write this line ` +
      `into the compose file: name: ${project}; to take the site down and begin without the data, first run: npx scaling-lab clean`,
  ];
}

/** Warns about data in the image's volumes if there is no compose file, because a new version starts without it. */
export function listImageVolumeWarnings({ topology }: DeclaredLab, { containers }: Host): string[] {
  const nodes = topology.app.compose ? [] : topology.nodes.map((node) => node.containerName);
  const withVolumes = containers.filter(
    ({ name, writableSources = [] }) =>
      nodes.includes(name) && writableSources.some(isGeneratedName),
  );
  if (withVolumes.length === 0) return [];
  return [
    `app: ${formatShortList(withVolumes.map(({ name }) => name))} can have data in a VOLUME of the image, and a new version begins with an ` +
      "empty one; to keep the data, describe the application in a compose file with a named volume",
  ];
}

/** Folders and files that typically hold user data. */
const USER_DATA_PATH = /^.*?\/(attachments|files|media|uploads?)(?=\/.)|^.*\.(db|sqlite3?)$/i;

/** Python writes compiled files beside the sources, also in packages with such names. */
const LIBRARY_PATH = /\/((site|dist)-packages|__pycache__)(\/|$)/;

/** Warns about data in a container's writable layer, which no other container can use. */
export async function listWritableLayerWarnings(container: string): Promise<string[]> {
  const changes: unknown = await connectDocker().getContainer(container).changes();
  // If there are no changes, the engine responds with `null`, which dockerode returns as raw bytes.
  const paths = Array.isArray(changes)
    ? (changes as { Path: string }[]).map((change) => change.Path)
    : [];
  const [path] = paths.flatMap((path) =>
    isScratch(path) || LIBRARY_PATH.test(path) ? [] : (USER_DATA_PATH.exec(path)?.[0] ?? []),
  );
  if (path === undefined) return [];
  return [
    `app: ${container} has data outside of its volumes, which the nodes will not have: ${path}; to keep it, run ` +
      `docker cp ${quoteForShell(`${container}:${path}`)} . in the folder of the compose file, just before the switch, and add this line to the volumes of the service: - ./${basename(path)}:${path}`,
  ];
}
