/** Makes room for the services of one part of a project; see `planRemovals`. */
import type { Context } from "../../lib/provider/resourceType";
import { readLocalImageId } from "../compose/outdated";
import { runCompose, type ComposeRun } from "../compose/run";
import { isPrebuilt, type ComposeServicesInputs } from "./servicesInputs";
import { removeServices } from "./startServices";

/** Stops or removes the services that are no longer in the compose file, and cannot run beside those of this part. */
export async function removeConflicting(
  inputs: ComposeServicesInputs,
  { signal }: Context,
): Promise<void> {
  const { __change: change, __lateRemovals: late = [], __removals: all = [] } = inputs;
  const run = { project: inputs.__project, folder: inputs.__folder, signal };
  const removals = [...all.filter(({ isLate }) => !isLate), ...late];
  for (const name of removals.flatMap(({ claimants = [] }) => claimants)) {
    await pullIfMissing(name, inputs, run);
  }
  for (const { conflict, name, successor } of removals) {
    // A stopped worker keeps its anonymous volumes, in case the release is rejected. Only its name can be in the way.
    const holdsName = conflict && change?.previous?.model.services[name]?.container_name;
    if (successor && !holdsName) await runCompose(run, "stop", name);
    else if (conflict) await removeServices(run, [name]);
  }
}

/** A pull takes time and can fail, so the removed service serves until it has succeeded. */
async function pullIfMissing(name: string, inputs: ComposeServicesInputs, run: ComposeRun) {
  if (!isPrebuilt(inputs, name)) return;
  const { image, platform, pull_policy } = inputs.services[name];
  if (await readLocalImageId(image!)) return;
  const model = { name: run.project, services: { [name]: { image, platform, pull_policy } } };
  await runCompose({ ...run, model }, "pull", name);
}
