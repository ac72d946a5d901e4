import * as pulumi from "@pulumi/pulumi";
import { reportedElsewhere } from "../lib/engine/errors";
import { changesEngine } from "../lib/site/changesEngine";
import { FORMAT_VERSION } from "../lib/state/format";
import { PROGRESS, type ProgressRequest } from "../rollout/inputs";

/**
 * Tells the provider when an update begins, and when haproxy.cfg is in place. No resource could do that, because Pulumi
 * calls none that is unchanged, as after reverting a rejected release.
 *
 * @param config the resource of haproxy.cfg
 */
export function reportProgress(site: ProgressRequest, config: pulumi.CustomResource): void {
  if (!changesEngine()) return;
  // If the provider does not start, or the update is cancelled, Pulumi reports that.
  const call = (token: string, request: object) =>
    pulumi.runtime.invoke(token, request, { version: FORMAT_VERSION }).catch(reportedElsewhere);
  const begun = call(PROGRESS.begin, site);
  pulumi
    .all([config.urn, config.id, begun])
    .apply(([urn]) => call(PROGRESS.complete, { ...site, urn }));
}
