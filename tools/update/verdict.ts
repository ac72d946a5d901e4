/** Decides whether an update has failed because of the new image of the nodes. */
import type { EngineEvent } from "@pulumi/pulumi/automation";
import { parseFailureCode } from "../../lib/provider/failureCode";

/**
 * Only the first group tries a new version, so only its failure counts against the image.
 *
 * @param web name of the web service
 * @returns the service whose nodes have tried a new version and failed; undefined for every other event
 */
export function findFailedService(event: EngineEvent, web: string): string | undefined {
  if (parseFailureCode(event) !== "version-failed") return undefined;
  const step = /RollingStep::group1(?:\.(.+))?$/.exec(event.diagnosticEvent?.urn ?? "");
  if (!step) return undefined;
  return step[1] ?? web;
}
