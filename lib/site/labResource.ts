/** Base classes for the components and resources whose types begin with `lab:`. */
import * as pulumi from "@pulumi/pulumi";
import { FORMAT_VERSION } from "../state/format";

/** The site to which a component belongs. Only sites in your Pulumi program have a name. */
const siteNames = new WeakMap<pulumi.Resource, string>();

/** Marks a component as the root of a named site. */
export function registerSite(component: pulumi.Resource, name: string): void {
  siteNames.set(component, name);
}

export const siteNameOf = (parent?: pulumi.Resource): string | undefined =>
  parent && siteNames.get(parent);

/** Prefixes the name of a resource with the name of its site, because a program can declare several sites. */
export function resourceName(name: string, parent?: pulumi.Resource): string {
  const site = siteNameOf(parent);
  return site ? `${site}-${name}` : name;
}

/** A part of a site. Pulumi shows its resources below it. */
export class LabComponent extends pulumi.ComponentResource {
  constructor(type: string, name: string, opts: pulumi.ComponentResourceOptions) {
    super(`lab:index:${type}`, resourceName(name, opts.parent), {}, opts);
    const site = siteNameOf(opts.parent);
    if (site) siteNames.set(this, site);
  }
}

/** Plain data in which each part can come from a resource. */
export type DeepInput<T> = pulumi.Input<T extends object ? Args<T> : T>;

/** The inputs of a resource as the program writes them. The provider receives the same inputs as plain data. */
export type Args<Inputs> = { [Key in keyof Inputs]: DeepInput<Inputs[Key]> };

export interface LabResourceOptions extends pulumi.CustomResourceOptions {
  /** The outputs that the program reads, other than its inputs. Pulumi creates a property for each. */
  outputs?: string[];
  /** Time limit for the creation of the resource, and for each update. */
  timeoutSeconds?: number;
}

/**
 * A resource that the `lab` provider manages.
 *
 * @typeParam Inputs the input type of the provider's `ResourceType`; without it, no inputs compile
 */
export class LabResource<Inputs extends object = never> extends pulumi.CustomResource {
  /** @param type one of the types in plugins/lab/main.ts, without `lab:index:` */
  constructor(
    type: string,
    name: string,
    args: NoInfer<Args<Inputs>>,
    options: LabResourceOptions,
  ) {
    const { outputs = [], timeoutSeconds, ...opts } = options;
    const properties: pulumi.Inputs = { ...args };
    for (const output of outputs) properties[output] = undefined;
    const timeout = `${timeoutSeconds}s`;
    super(`lab:index:${type}`, resourceName(name, opts.parent), properties, {
      version: FORMAT_VERSION,
      customTimeouts: timeoutSeconds ? { create: timeout, update: timeout } : undefined,
      ...opts,
    });
  }
}
