/** What the program uses of Pulumi's SDK and engine beyond their public API. docs/architecture.md gives the reasons. */
import * as pulumi from "@pulumi/pulumi";
import { TESTED_CLI, TESTED_SDK } from "../versions";
import { explainChangedInternal } from "./changed";

const INSTALL_SDK = `install the tested SDK: npm install @pulumi/pulumi@${TESTED_SDK}`;
const USE_CLI = `use the tested CLI ${TESTED_CLI}, which npx pulumi runs in a clone or after init`;

const READ_STACK = "pulumi:pulumi:readStackResourceOutputs";

/** The type and the outputs of each resource in the state of the current stack, by URN. */
export async function readStackResources<Resource>(): Promise<Record<string, Resource>> {
  const stackName = [pulumi.getOrganization(), pulumi.getProject(), pulumi.getStack()].join("/");
  const query = pulumi.runtime.invoke(READ_STACK, { stackName }) as Promise<{
    outputs?: Record<string, Resource>;
  }>;
  const response = await query.catch((error: Error) => {
    if (!/unrecognized function/.test(error.message)) throw error;
    return undefined;
  });
  // An unreadable response must not count as an empty stack.
  if (!response?.outputs) throw explainChangedInternal(`the function ${READ_STACK}`, USE_CLI);
  return response.outputs;
}

/** A resource that the program has constructed. */
export interface Declared {
  resource: pulumi.Resource;
  /** Unlike `resource.urn`, it is known before Pulumi has registered the resource. */
  urn: string;
  /** Its earlier URNs, from the option `aliases`. */
  aliases: pulumi.Input<string>[];
  /** Whether it is a component that a provider implements. */
  isRemote: boolean;
}

interface ResourceInternals {
  __childResources?: Set<pulumi.Resource>;
  __aliases?: pulumi.Input<string>[];
  __remote?: boolean;
}

/** The resources that the program has constructed so far. */
export function listDeclared(): Declared[] {
  const listBelow = (parent: object | undefined, prefix: string): Declared[] => {
    const { __childResources = [] } = (parent ?? {}) as ResourceInternals;
    return [...__childResources].flatMap((resource) => {
      const { __aliases: aliases = [], __remote: isRemote = false } = resource as ResourceInternals;
      const withType = prefix + pulumi.resourceType(resource);
      const urn = `${withType}::${pulumi.resourceName(resource)}`;
      return [{ resource, urn, aliases, isRemote }, ...listBelow(resource, `${withType}$`)];
    });
  };
  const prefix = `urn:pulumi:${pulumi.getStack()}::${pulumi.getProject()}::`;
  const declared = listBelow(pulumi.runtime.getStackResource(), prefix);
  if (declared.length === 0) throw explainChangedInternal("Resource.__childResources", INSTALL_SDK);
  return declared;
}

/** False if a preview does not know the value. `apply` would then never call its function. */
export function isKnown(output: pulumi.Output<unknown>): Promise<boolean> {
  // For any property that it lacks, an output returns another output.
  if (!("isKnown" in output)) throw explainChangedInternal("Output.isKnown", INSTALL_SDK);
  return output.isKnown as Promise<boolean>;
}

/** Whether the stack file has a key in encrypted form. `Config.getSecret` makes a secret of every value. */
export function isConfigSecret(key: string): boolean {
  const runtime = pulumi.runtime as { isConfigSecret?: (key: string) => boolean };
  if (!runtime.isConfigSecret) throw explainChangedInternal("runtime.isConfigSecret", INSTALL_SDK);
  return runtime.isConfigSecret(key);
}

/** Whether a test has replaced Pulumi's engine with `setMocks`. Such a test needs no Docker engine either. */
export const isMocked = () => "mocks" in (pulumi.runtime.getMonitor() ?? {});

/** Whether the Automation API runs the program in the caller's process. Pulumi's own runner sets this variable. */
export function isInline(): boolean {
  if (process.env.PULUMI_NODEJS_MONITOR !== undefined) return false;
  // Build contexts would get other paths, and Pulumi would replace all containers.
  if (process.argv.includes("--monitor"))
    throw explainChangedInternal("the variable PULUMI_NODEJS_MONITOR", INSTALL_SDK);
  return true;
}
