/** The resource options with which Pulumi asks guard.ts before it replaces a node. */
import { AsyncResource } from "node:async_hooks";
import * as pulumi from "@pulumi/pulumi";
import { isMocked } from "../../lib/pulumi/isMocked";
import { isReviewDryRun } from "../../lib/engine/pretend";
import { FORMAT_VERSION } from "../../lib/state/format";
import { GUARD, type GuardInputs } from "../inputs";

/**
 * @param buildInputs is called only if Pulumi creates the node
 * @param timeoutSeconds the time limit of the node's step
 */
export function buildGuardOptions(
  buildInputs: () => GuardInputs,
  timeoutSeconds: number,
): pulumi.CustomResourceOptions {
  // The guard removes the old container, so Pulumi finds nothing left when it deletes the old resource. A hook before
  // the deletion would be simpler, but `pulumi destroy` would then fail without `--run-program`.
  const options = { deleteBeforeReplace: false };
  // `review` must not change the engine, and under `setMocks` Pulumi would wait for a hook forever.
  if (isReviewDryRun || isMocked()) return options;
  // An inline program of the Automation API keeps its connection to Pulumi in the async context, which a hook lacks.
  const callProvider = (token: string) =>
    AsyncResource.bind(async ({ id, urn }: pulumi.ResourceHookArgs) => {
      const request = { ...buildInputs(), id, urn, timeoutSeconds };
      await pulumi.runtime.invoke(token, request, { version: FORMAT_VERSION });
    });
  const hooks = {
    beforeCreate: [callProvider(GUARD.beforeCreate)],
    afterCreate: [callProvider(GUARD.afterCreate)],
  };
  return { ...options, hooks };
}
