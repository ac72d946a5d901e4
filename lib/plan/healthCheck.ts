/** How often the balancer checks a running node, and how long it waits for the response. */
import type { LabConfig } from "../settings/labConfig";
import type { HealthCheck } from "../settings/version";
import { isExampleApp, type App, type CheckTiming } from "./app";

/**
 * The interval is also the connect timeout of a check, so with 1 s a killed node would be DOWN after 2.6 s instead of
 * 1.4 s. On an idle lab, these checks use most of the CPU time.
 */
const LAB: CheckTiming = { interval: 0.5, timeout: 1 };
/** Real applications count, log and queue the checks. Failed requests of visitors trigger a check at once. */
const HEALTH_PATH: CheckTiming = { interval: 10, timeout: 5 };
const HOME_PAGE: CheckTiming = { interval: 30, timeout: 15 };

function chooseTiming(
  config: LabConfig,
  { hasAgent, rollout }: Pick<App, "hasAgent" | "rollout">,
): CheckTiming {
  // On a Swarm, a node with an agent keeps its server when its task is replaced, and only a check notices that.
  if (hasAgent && config.orchestrator === "swarm") return LAB;
  if (isExampleApp(config, { hasAgent })) return LAB;
  const { interval, timeout } = rollout?.checkTiming ?? {};
  if (config.healthPath !== "") {
    return { interval: interval || HEALTH_PATH.interval, timeout: timeout || HEALTH_PATH.timeout };
  }
  // The compose file's timing is meant for its own test, which usually costs less than the home page.
  return {
    interval: Math.max(interval ?? 0, HOME_PAGE.interval),
    timeout: Math.max(timeout ?? 0, HOME_PAGE.timeout),
  };
}

/** The complete health check of a service. The timing is not part of a version, so a rollback keeps it. */
export function planHealthCheck(
  config: LabConfig,
  app: Pick<App, "hasAgent" | "health" | "rollout">,
): Required<HealthCheck> {
  const { interval, timeout } = chooseTiming(config, app);
  const intervalMs = Math.ceil(1000 * (config.healthInterval || interval));
  return {
    host: "localhost",
    protocol: "http",
    ...app.health,
    intervalMs,
    timeoutMs: Math.ceil(1000 * (config.healthTimeout || timeout)),
    retryMs: intervalMs < 1000 ? 100 : 1000,
  };
}
