import type * as pulumi from "@pulumi/pulumi";
import type { Images } from "../../components/images";
import type { Site } from "../../components/site";
import { listConstraints } from "../plan";
import { LabResource } from "../../plugins/labResource";
import type { SwarmImagesInputs } from "../resources/images";
import { loginOf } from "./service";

/**
 * The lab's images on the engines of a Swarm, managed by plugins/lab. The services use the outputs of this resource.
 * Therefore, each engine has pulled a new image before a service changes. Swarm would first stop the old task, and then
 * pull the image.
 */
export class SwarmImages extends LabResource implements Images {
  declare readonly base: pulumi.Output<string>;
  declare readonly ha: pulumi.Output<string>;
  declare readonly webapp: pulumi.Output<string>;

  /** @param built the images in the registry */
  constructor(name: string, site: Site, { base, ha, webapp }: Images) {
    const inputs: SwarmImagesInputs = {
      base,
      ha,
      webapp,
      __login: loginOf(site),
      __labId: site.labId,
      __prefix: site.topology.network.name,
      __platform: site.platform,
      __constraints: listConstraints(site.config),
    };
    super("SwarmImages", name, site, inputs);
  }
}
