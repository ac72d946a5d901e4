import * as pulumi from "@pulumi/pulumi";
import { reportedElsewhere } from "../lib/engine/errors";
import { isReviewDryRun } from "../lib/engine/pretend";
import { isMocked } from "../lib/pulumi/internals/runtime";
import { FORMAT_VERSION } from "../lib/state/format";
import { PROGRESS, type ProgressRequest } from "../rollout/inputs";

/**
 * Tells the provider when an update begins, and when haproxy.cfg is in place. No resource could do that, because Pulumi
 * calls none that is unchanged, as after reverting a rejected release.
 *
 * @param config the resource of haproxy.cfg
 */
export function reportProgress(site: ProgressRequest, config: pulumi.CustomResource): void {
  if (pulumi.runtime.isDryRun() || isReviewDryRun || isMocked()) return;
  // If the provider does not start, or the update is cancelled, Pulumi reports that.
  const call = (token: string, request: object) =>
    pulumi.runtime.invoke(token, request, { version: FORMAT_VERSION }).catch(reportedElsewhere);
  const begun = call(PROGRESS.begin, site);
  pulumi
    .all([config.urn, config.id, begun])
    .apply(([urn]) => call(PROGRESS.complete, { ...site, urn }));
}
