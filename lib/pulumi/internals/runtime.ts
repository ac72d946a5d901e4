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

/** The resources that the program has constructed so far. */
export function listDeclaredResources(): pulumi.Resource[] {
  const listBelow = (parent?: object): pulumi.Resource[] => {
    const { __childResources = [] } = (parent ?? {}) as { __childResources?: Set<pulumi.Resource> };
    return [...__childResources].flatMap((child) => [child, ...listBelow(child)]);
  };
  const resources = listBelow(pulumi.runtime.getStackResource());
  if (resources.length === 0)
    throw explainChangedInternal("Resource.__childResources", INSTALL_SDK);
  return resources;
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
