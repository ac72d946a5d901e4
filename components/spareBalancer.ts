import type * as docker from "@pulumi/docker";
import type * as pulumi from "@pulumi/pulumi";
import type { PublishedPort } from "../lib/engine/containerPlan";
import { LabResource, type Args } from "../lib/site/labResource";
import type { UploadedFile } from "../lib/state/stackState";
import type { SpareBalancerInputs, SpareConfig } from "../resources/spareBalancer";

export interface SpareBalancerArgs {
  /** The arguments of the balancer's container. */
  containerArgs: docker.ContainerArgs;
  /** The ports that the settings give the balancer, without those that you have added. */
  plannedPorts: PublishedPort[];
  /** The uploads that Pulumi's state records for the running balancer. */
  uploaded?: UploadedFile[];
}

/**
 * Runs a changed balancer in a second container, which no visitor reaches. It is complete once the nodes that serve are
 * healthy there too, and fails the update otherwise. Only a change of the container's arguments, which include its
 * image, of the template or of `haproxyLines` starts that container.
 */
export class SpareBalancer extends LabResource<SpareBalancerInputs> {
  /** Changes with each check. */
  declare readonly done: pulumi.Output<string>;
  /** The check waits for this call. haproxy.cfg is declared after the container, but both have to be checked together. */
  readonly configure: (config: Args<SpareConfig>) => void;

  constructor(name: string, args: SpareBalancerArgs, opts: pulumi.CustomResourceOptions) {
    let configure!: SpareBalancer["configure"];
    const inputs = {
      __container: args.containerArgs as Args<SpareBalancerInputs>["__container"],
      __plannedPorts: args.plannedPorts,
      __uploaded: args.uploaded,
      __config: new Promise<Args<SpareConfig>>((resolve) => (configure = resolve)),
    };
    super("SpareBalancer", name, inputs, { ...opts, outputs: ["done"] });
    this.configure = configure;
  }
}
