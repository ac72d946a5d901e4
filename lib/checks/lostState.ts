/** Recognizes a site that exists on the engine although the stack's state is empty. */
import type Docker from "dockerode";
import { connectDocker, ignoreNotFound } from "../engine/connect";
import { nameOf } from "../engine/containerName";
import { ignoreRefusal } from "../engine/errors";
import { LAB_LABEL, STACK_LABEL } from "../engine/labels";
import { BALANCER_NAME, NETWORK_NAME } from "../plan/topology";
import type { LabConfig } from "../settings/labConfig";
import { explainUnmovedState } from "../state/localStack";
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

  const network = namePrefix + NETWORK_NAME;
  const connected = await docker.listContainers({ filters: { network: [network] } });
  // The shared proxy, for example, serves other sites too.
  const guests = connected.filter(({ Labels }) => Labels[LAB_LABEL] !== labels[LAB_LABEL]);
  const onEngine = [
    "  docker ps -aq --filter $site | xargs docker stop | xargs docker rm",
    ...guests.map((guest) => `  docker network disconnect ${network} ${nameOf(guest)}`),
  ];
  const onSwarm = ["service", "secret"].map(
    (kind) => `  docker ${kind} ls -q --filter $site | xargs docker ${kind} rm`,
  );
  const lines = [
    `${name} ${balancer?.State.Running ? "is running" : "exists"}, but the state of stack ${stack} does not record it.`,
    "To keep the site, remove nothing, and restore the state from a backup, or use the folder or backend that has it.",
    `Read "The state" in ${pathOfPage("pulumi")}`,
    `For a second site beside it, choose another ${site ? "name" : "namePrefix"}, subnet and ports.`,
    "Only if the site is yours and its state is lost, remove it with these commands, and deploy it again. " +
      "It is down in between, and loses its rollback versions. Its volumes and certificates stay.",
    `  site=label=${LAB_LABEL}=${labels[LAB_LABEL]}`,
    ...(balancer ? onEngine : onSwarm),
    "  docker network ls -q --filter $site | xargs docker network rm",
  ];
  throw new Error(lines.join("\n"));
}
