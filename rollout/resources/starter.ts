/** A rollout starts containers of the new version before Pulumi does, from the same inputs that Pulumi gets. */
import type { ContainerArgs } from "@pulumi/docker";
import type { Unwrap } from "@pulumi/pulumi";
import { SPARE_LABEL } from "../../lib/engine/labels";
import {
  container,
  createContainerFromInputs,
  findInvalidArgument,
} from "../../lib/provider/containers/container";
import type { Context } from "../../lib/provider/resourceType";

export interface NodeStarter {
  /** The image that the inputs name. */
  imageOf(inputs: object): string | undefined;
  /** @returns the id of the container */
  start(inputs: object, context: Context): Promise<string>;
  /** Whether the node may have to wait for a database or a job that this update has started. */
  isServicePending?(inputs: object): Promise<boolean>;
  /** Starts the workers that this update has stopped until the nodes have the new version. */
  startWaitingWorkers?(inputs: object, signal: AbortSignal): Promise<void>;
}

/** Starts nodes from the inputs of a `docker.Container`. ../components/checkNodeArgs.ts names what they do not get. */
export const dockerStarter: NodeStarter = {
  imageOf: ({ image }: Unwrap<ContainerArgs>) => image,

  async start(inputs: Unwrap<ContainerArgs>, { signal }) {
    // A spare node runs beside the node that needs the host port.
    const isSpare = inputs.labels?.some(({ label }) => label === SPARE_LABEL);
    const ports = inputs.ports?.filter(({ external }) => !(isSpare && external));
    const checked = await container.check!({ ...inputs, ports }, undefined);
    const problem = findInvalidArgument(checked);
    if (problem) throw new Error(problem);
    return (await createContainerFromInputs(checked, signal)).id;
  },
};
