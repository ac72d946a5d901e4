import { existsSync } from "node:fs";
import type { DeclaredLab } from "../../lib/checks/host";
import type { HostingHost } from "../state";
import { listProjectVolumes } from "../compose/anonymousVolumes";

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
