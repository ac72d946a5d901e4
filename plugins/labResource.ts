/** Base classes for the components and resources whose types begin with `lab:`. */
import * as pulumi from "@pulumi/pulumi";
import { FORMAT_VERSION } from "../lib/plan/format";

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

export interface LabResourceOptions extends pulumi.CustomResourceOptions {
  /** Time limit for the creation of the resource, and for each update. */
  timeoutSeconds?: number;
}

/** A resource that the `lab` provider manages. */
export class LabResource extends pulumi.CustomResource {
  /** @param type one of the types in plugins/lab/main.ts, without `lab:index:` */
  constructor(type: string, name: string, inputs: object, options: LabResourceOptions) {
    const { timeoutSeconds, ...opts } = options;
    const timeout = `${timeoutSeconds}s`;
    super(`lab:index:${type}`, resourceName(name, opts.parent), inputs, {
      version: FORMAT_VERSION,
      customTimeouts: timeoutSeconds ? { create: timeout, update: timeout } : undefined,
      ...opts,
    });
  }
}
