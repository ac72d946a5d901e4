/** Starts workers outside of the ordinary order of an update: after a failure, and in a rollback. */
import { connectDocker } from "../../lib/engine/connect";
import { nameOf, toShortContainerId } from "../../lib/engine/containerName";
import { removeContainer } from "../../lib/engine/remove";
import { listContainers } from "../compose/containers";
import { createLogLimiter } from "../compose/logLimit";
import { mapValues, omit, type ComposeModel } from "../compose/model";
import { toExternal } from "../compose/nodeModel";
import { runCompose, type ComposeRun } from "../compose/run";
import { splitProject } from "../compose/split";
import type { Project } from "../release/project";
import { RESTORED_LABEL } from "../release/workers";

type WorkerRun = Pick<ComposeRun, "folder" | "signal">;

/** Starts workers with earlier images. @param images ids by worker */
export function restoreWorkers(project: Project, images: Record<string, string>, run: WorkerRun) {
  const services = { ...project.model.services };
  for (const [name, image] of Object.entries(images)) {
    const labels = { ...services[name].labels, [RESTORED_LABEL]: "true" };
    // Compose would leave a worker down until another one is healthy.
    const service = omit(services[name], "build", "depends_on");
    services[name] = { ...service, image, labels, pull_policy: "never" };
  }
  const model = { ...project.model, services };
  return startWorkers({ ...project, model }, Object.keys(images), run);
}

/** Starts workers as the project declares them, and touches no other service. */
export async function startWorkers(project: Project, names: string[], run: WorkerRun) {
  if (names.length === 0) return;
  const { before, after } = splitProject(project.model, project.nodeServices);
  const services = omit({ ...before.services, ...after?.services }, ...project.nodeServices);
  const model: ComposeModel = {
    ...project.model,
    services: mapValues(services, await createLogLimiter()),
    // Compose would replace a network whose settings differ from those of this version.
    networks: mapValues(project.model.networks ?? {}, toExternal),
  };
  await removeUnfinishedReplacements(model.name);
  const options = ["--detach", "--no-build", "--no-deps"];
  // `.env` can have other values by now than this version's nodes.
  const { variables } = project;
  await runCompose({ ...run, project: model.name, model, variables }, "up", ...options, ...names);
}

/** Compose names a replacement after the id of the old container. One that Ctrl-C has left would block that name. */
async function removeUnfinishedReplacements(project: string): Promise<void> {
  const containers = await listContainers(project);
  for (const container of containers) {
    const hasOriginal = containers.some(({ Id }) =>
      nameOf(container).startsWith(`${toShortContainerId(Id)}_`),
    );
    if (hasOriginal) await removeContainer(connectDocker().getContainer(container.Id), false);
  }
}
