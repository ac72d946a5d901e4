/** A rollout starts containers of the new version before Pulumi does, from the same inputs that Pulumi gets. */
import type { ContainerArgs } from "@pulumi/docker";
import type { Unwrap } from "@pulumi/pulumi";
import { container, createContainerFromInputs } from "../../lib/provider/containers/container";
import type { Context } from "../../lib/provider/resourceType";

export interface NodeStarter {
  /** The image that the inputs name. */
  imageOf(inputs: object): string | undefined;
  /** @returns the id of the container */
  start(inputs: object, context: Context): Promise<string>;
}

/** Starts nodes from the inputs of a `docker.Container`. */
export const dockerStarter: NodeStarter = {
  imageOf: ({ image }: Unwrap<ContainerArgs>) => image,

  async start(inputs: Unwrap<ContainerArgs>, { signal }) {
    const checked = await container.check!(inputs, undefined);
    return (await createContainerFromInputs(checked, signal)).id;
  },
};
