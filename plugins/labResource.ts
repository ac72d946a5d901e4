/** The two kinds of resources that only this program has. */
import * as pulumi from "@pulumi/pulumi";
import { FORMAT_VERSION } from "../lib/plan/format";
import { resourceName, type LabConfig } from "../lib/settings/labConfig";

/** The site of a resource. */
export interface Owner {
  config: Pick<LabConfig, "site">;
  /** The component of the site in a program of the user. The lab's own program has no such component. */
  parent?: pulumi.Resource;
}

/** A part of the site. Pulumi shows its resources below it. */
export class LabComponent extends pulumi.ComponentResource {
  constructor(type: string, name: string, { config, parent }: Owner) {
    super(`lab:index:${type}`, resourceName(config, name), {}, { parent });
  }
}

interface Options extends pulumi.CustomResourceOptions {
  /** Longest time for its creation, and for each update. */
  seconds?: number;
}

/** A resource that plugins/lab manages. */
export class LabResource extends pulumi.CustomResource {
  /** @param type one of the types in plugins/lab/main.ts, without the name of the package */
  constructor(
    type: string,
    name: string,
    { config, parent }: Owner,
    inputs: object,
    { seconds, ...opts }: Options = {},
  ) {
    const timeout = seconds && `${seconds}s`;
    const customTimeouts = timeout ? { create: timeout, update: timeout } : undefined;
    const own = { version: FORMAT_VERSION, customTimeouts, parent };
    super(`lab:index:${type}`, resourceName(config, name), inputs, { ...own, ...opts });
  }
}
