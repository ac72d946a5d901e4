import { connectDocker, ignoreNotFound } from "../../lib/engine/connect";
import { toWarnOptions, type Context } from "../../lib/provider/resourceType";
import { keepStoppedAfterReboot } from "../../rollout/resources/originals";
import { reloadProxies } from "./reloadProxies";
import type { ComposeServicesInputs } from "./servicesInputs";

/** Stops the containers that `docker compose up` has started beside the nodes. */
export async function stopSecondCopies(
  { __project: project, secondCopies = [] }: ComposeServicesInputs,
  context: Context,
): Promise<void> {
  for (const name of secondCopies) {
    const container = connectDocker().getContainer(name);
    if (!(await container.inspect().catch(ignoreNotFound))?.State.Running) continue;
    await keepStoppedAfterReboot(container);
    await container.stop();
    // A copy has the same host name as the relay, so a proxy can have both addresses.
    await reloadProxies(project, true, toWarnOptions(context));
  }
}
