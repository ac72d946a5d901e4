import type * as pulumi from "@pulumi/pulumi";
import { labLabels, type Label } from "../lib/engine/labels";
import { LabResource } from "../lib/site/labResource";
import type { IdentityInputs } from "../resources/identity";

/** The random values of a site. The provider generates them once, and Pulumi's state keeps them. */
export class SiteIdentity extends LabResource<IdentityInputs> {
  /** Distinguishes this site from other sites on the engine, even from one with the same stack name. */
  declare readonly labId: pulumi.Output<string>;
  /** Secret key that encrypts Serf's gossip: 32 bytes in base64. */
  declare readonly gossipKey: pulumi.Output<string>;
  readonly stack: string;
  /** The id and the stack as Docker labels, for everything that the site creates. */
  readonly labels: Label<pulumi.Output<string> | string>[];

  constructor(name: string, { stack }: { stack: string }, opts: pulumi.ResourceOptions) {
    super("Identity", name, {}, { ...opts, outputs: ["labId", "gossipKey"] });
    this.stack = stack;
    this.labels = labLabels(this.labId, stack);
  }
}
