/** Recognizes a site that exists on the engine although the stack's state is empty. */
import type Docker from "dockerode";
import { connectDocker, ignoreNotFound } from "../engine/connect";
import { ignoreRefusal } from "../engine/errors";
import { LAB_LABEL, STACK_LABEL } from "../engine/labels";
import { BALANCER_NAME } from "../plan/topology";
import type { LabConfig } from "../settings/labConfig";
import { explainUnmovedState, listFoldersWithSite } from "../state/localStack";
import { pathOfPage } from "../text/pathOfPage";

/**
 * Call it only if the state has no site. Any other advice would take the site for a stranger's, or for a stopped one.
 *
 * @param project the folder of Pulumi.yaml
 * @throws Error with the ways out, if the engine has a balancer with the stack's names
 */
export async function refuseLostState(
  { namePrefix, site, stack }: Pick<LabConfig, "namePrefix" | "site" | "stack">,
  project: string,
): Promise<void> {
  const docker = connectDocker();
  const name = namePrefix + BALANCER_NAME;
  const balancer = await docker.getContainer(name).inspect().catch(ignoreNotFound);
  // An engine without a Swarm refuses this call.
  const service = (await docker.getService(name).inspect().catch(ignoreRefusal)) as
    Docker.Service | undefined;
  const labels = balancer?.Config.Labels ?? service?.Spec?.Labels ?? {};
  if (labels[STACK_LABEL] !== stack || !labels[LAB_LABEL]) return;
  // A program with several sites can have a state that lacks only this one.
  const unmoved = !site && explainUnmovedState(project, stack);
  if (unmoved) throw new Error(unmoved);

  const folders = listFoldersWithSite(project, stack, labels[LAB_LABEL]);
  const lines = [
    `${name} ${balancer?.State.Running ? "is running" : "exists"}, but the state of stack ${stack} does not record it.`,
    "To keep the site, remove nothing, and restore the state.",
    ...(folders.length > 0
      ? ["It is probably still in:", ...folders.map((folder) => `  ${folder}`)]
      : ["It can be in a backup, in another copy of the project, or in another backend."]),
    `Read "Pulumi's state is lost" in ${pathOfPage("troubleshooting")}`,
    `For a second site beside it, choose another ${site ? "name" : "namePrefix"}, subnet and ports.`,
  ];
  throw new Error(lines.join("\n"));
}
