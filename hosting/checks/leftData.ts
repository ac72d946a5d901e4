/** Finds data that would stay behind. */
import { existsSync } from "node:fs";
import { basename } from "node:path";
import type { DeclaredLab, Host } from "../../lib/checks/host";
import type { HostingHost } from "../state";
import { list } from "../../lib/checks/messages";
import { isScratch } from "../compose/sharedData";
import { listData } from "../compose/anonymousVolumes";
import { connectDocker } from "../../lib/engine/connect";

/** Refuses a project whose folder got another name, because Docker Compose would give it new volumes. */
export async function checkName({ config, topology }: DeclaredLab, { recorded }: HostingHost) {
  const name = topology.app.compose?.model.name;
  const { folder, project } = recorded.services ?? {};
  // A folder that is still there has another application.
  const isOther = !name || !folder || config.appProject !== "" || existsSync(folder);
  if (isOther || project === name || (await listData(project!)).length === 0) return [];
  return [
    `app: the project is called ${name} now, but its data is in the volumes of ${project}; to keep the data, write this line ` +
      `into the compose file: name: ${project}; to begin without it, first run: npx scaling-lab clean`,
  ];
}

/** Warns about data that belongs to the containers of a `Dockerfile`, because those of the next version begin without it. */
export function mentionVolumes({ topology }: DeclaredLab, { containers }: Host): string[] {
  const nodes = topology.app.compose ? [] : topology.nodes.map((node) => node.containerName);
  const found = containers.filter(({ name, written = [] }) => nodes.includes(name) && written[0]);
  if (found.length === 0) return [];
  return [
    `app: ${list(found.map(({ name }) => name))} can have data in a VOLUME of the image, and a new version begins with an ` +
      "empty one; to keep the data, describe the application in a compose file with a named volume",
  ];
}

/** Folders and files in which people's data usually is. */
const STORED = /^.*?\/(attachments|files|media|uploads?)(?=\/.)|^.*\.(db|sqlite3?)$/i;

/** Says what a container has stored in its own file system, where no other container finds it. */
export async function mentionStored(container: string): Promise<string[]> {
  const changes: unknown = await connectDocker().getContainer(container).changes();
  // Without a change, the engine answers `null`, and dockerode returns these bytes.
  const paths = Array.isArray(changes) ? (changes as { Path: string }[]).map((it) => it.Path) : [];
  const [path] = paths.flatMap((path) => (isScratch(path) ? [] : (STORED.exec(path)?.[0] ?? [])));
  if (path === undefined) return [];
  return [
    `app: ${container} has data outside of its volumes, which the nodes will not have: ${path}; to keep it, run ` +
      `docker cp ${container}:${path} . and add this line to the volumes of the service: - ./${basename(path)}:${path}`,
  ];
}
