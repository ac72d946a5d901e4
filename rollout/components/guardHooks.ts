/**
 * The hooks with which Pulumi calls ../resources/guard.ts when it creates a node. The guard removes the old container, so
 * Pulumi finds nothing left when it deletes the old resource. A hook before the deletion would be simpler, but
 * `pulumi destroy` would then fail without `--run-program`.
 */
import { AsyncResource } from "node:async_hooks";
import * as pulumi from "@pulumi/pulumi";
import { changesEngine } from "../../lib/site/changesEngine";
import { FORMAT_VERSION } from "../../lib/state/format";
import { GUARD, type GuardInputs } from "../inputs";

/**
 * @param buildInputs is called only if Pulumi creates the node. The hook awaits the result while it occupies one of
 *   Pulumi's workers, so an output of a resource on which the node does not depend can hang the update.
 * @param timeoutSeconds the time limit of the node's step
 */
export function buildGuardHooks(
  buildInputs: () => GuardInputs,
  timeoutSeconds: number,
): pulumi.ResourceHookBinding | undefined {
  if (!changesEngine()) return undefined;
  // An inline program of the Automation API keeps its connection to Pulumi in the async context, which a hook lacks.
  const callProvider = (token: string) =>
    AsyncResource.bind(async ({ id, urn }: pulumi.ResourceHookArgs) => {
      const request = { ...buildInputs(), id, urn, timeoutSeconds };
      await pulumi.runtime.invoke(token, request, { version: FORMAT_VERSION });
    });
  return {
    beforeCreate: [callProvider(GUARD.beforeCreate)],
    afterCreate: [callProvider(GUARD.afterCreate)],
  };
}
