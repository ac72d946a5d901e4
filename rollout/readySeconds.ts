/** How long an update waits until the nodes serve. */
import type { App } from "../lib/plan/app";
import { isRollback, isSet, type LabConfig } from "../lib/settings/labConfig";

/**
 * The seconds that an update waits until new nodes serve. `readyTimeout` decides if the user has set it. Otherwise, the
 * nodes get at least as much time as the health check in the compose file gives the web service.
 */
export function readySeconds(config: LabConfig, { rollout }: Pick<App, "rollout">): number {
  if (isSet(config, "readyTimeout")) return config.readyTimeout;
  return Math.max(config.readyTimeout, rollout?.startSeconds ?? 0);
}

/**
 * Some servers return 404 or 500 until they have loaded, so a new version gets at least twice the time of the released
 * one. A user who has set `readyTimeout` has asked for the whole wait, and the version of a rollback can be slower.
 *
 * @param startMs how long the released version took to start, if that is recorded
 */
export const choosePatience = (config: LabConfig, startMs?: number): number | undefined =>
  startMs === undefined || isRollback(config) || isSet(config, "readyTimeout")
    ? undefined
    : 2 * startMs;
