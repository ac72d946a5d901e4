import * as pulumi from "@pulumi/pulumi";
import { parseStackState, type StackState, type RecordedResource } from "./stackState";
import { isMocked } from "../pulumi/isMocked";

/** Pulumi's response: each resource by its URN. */
interface StackResources {
  outputs: Record<string, Omit<RecordedResource, "urn">>;
}

/**
 * Reads this stack's state before the program declares anything. The running Pulumi command serves the query, so it
 * takes a few milliseconds and works with every backend.
 *
 * @param site see LabConfig
 * @throws if a newer version of this program wrote the state
 */
export async function readStackState(site?: string): Promise<StackState> {
  // A test with `setMocks` has no state, and usually no organization.
  if (isMocked()) return parseStackState([], pulumi.getStack(), site);
  const stackName = [pulumi.getOrganization(), pulumi.getProject(), pulumi.getStack()].join("/");
  const query = pulumi.runtime.invoke("pulumi:pulumi:readStackResourceOutputs", { stackName });
  const { outputs } = (await query) as StackResources;
  const resources = Object.entries(outputs);
  return parseStackState(
    resources.map(([urn, resource]) => ({ urn, ...resource })),
    pulumi.getStack(),
    site,
  );
}
