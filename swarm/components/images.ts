import type * as pulumi from "@pulumi/pulumi";
import type { ImageIds } from "../../components/images";
import { LabResource, type Args } from "../../lib/site/labResource";
import type { SwarmImagesInputs } from "../resources/images";
import type { SwarmContext } from "./service";

export interface SwarmImagesArgs {
  /** The images in the registry. */
  pushed: ImageIds;
  swarm: Pick<SwarmContext, "constraints" | "identity" | "login" | "network" | "platform">;
}

/**
 * Pulls the images on all engines. The services use the outputs of this resource, so they change only after the pull.
 * Swarm itself would stop the old task first and then pull.
 */
export class SwarmImages extends LabResource<SwarmImagesInputs> implements ImageIds {
  declare readonly base: pulumi.Output<string>;
  declare readonly ha: pulumi.Output<string>;
  declare readonly webapp: pulumi.Output<string>;

  constructor(name: string, { pushed, swarm }: SwarmImagesArgs, opts: pulumi.ResourceOptions) {
    const inputs: Args<SwarmImagesInputs> = {
      base: pushed.base,
      ha: pushed.ha,
      webapp: pushed.webapp,
      __login: swarm.login,
      __labId: swarm.identity.labId,
      __prefix: swarm.network.plannedName,
      __platform: swarm.platform,
      __constraints: swarm.constraints,
    };
    super("SwarmImages", name, inputs, opts);
  }
}
