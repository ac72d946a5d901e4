import * as pulumi from "@pulumi/pulumi";
import { isMocked, readStackResources } from "../pulumi/internals/runtime";
import { parseStackState, type StackState, type RecordedResource } from "./stackState";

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
  const resources = Object.entries(await readStackResources<Omit<RecordedResource, "urn">>());
  return parseStackState(
    resources.map(([urn, resource]) => ({ urn, ...resource })),
    pulumi.getStack(),
    site,
  );
}
