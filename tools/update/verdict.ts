/** Decides whether an update has failed because of the new image of the nodes. */
import type { EngineEvent } from "@pulumi/pulumi/automation";
import { ROLLOUT_STOPPED } from "../../rollout/run";
import { toPlainText } from "../stack/update";

/** The errors of the engine and of the hooks for a container that cannot start with its image. */
const CANNOT_START = /exec: "|exec format error|unable to find (user|group)|(pre|post)_start\b/;

/**
 * Only the first group tries a new version. Its failure counts against the image if the previous version serves
 * afterwards. Otherwise, the cause may be elsewhere, such as in a database.
 *
 * @param web name of the web service
 * @returns the service whose nodes have tried a new version and failed; undefined for every other event
 */
export function findFailedService({ diagnosticEvent }: EngineEvent, web: string) {
  const { message = "", severity, urn = "" } = diagnosticEvent ?? {};
  const step = /RollingStep::group1(?:\.(.+))?$/.exec(urn);
  if (severity !== "error" || !step) return undefined;
  const [cause, report = ""] = toPlainText(message).split(ROLLOUT_STOPPED);
  const [, phase] = /^ "(.+?)"\. Serving now: .*\(previous version\)/.exec(report) ?? [];
  return isFaultOfImage(phase, cause) ? (step[1] ?? web) : undefined;
}

function isFaultOfImage(phase: string | undefined, cause: string): boolean {
  switch (phase) {
    case "surge":
      // A busy engine or a full disk fails here too.
      return CANNOT_START.test(cause);
    case "canary":
    case "verify":
      return true;
    case "drain":
      // In this phase, the spare nodes receive all requests.
      return /\bspare\d/.test(cause);
    default:
      return false;
  }
}
