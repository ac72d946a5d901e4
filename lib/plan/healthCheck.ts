/** The parts of a health check that follow from the site's settings: its timing, its host name and its protocol. */
import { isSet, type LabConfig } from "../settings/labConfig";
import { listSiteNames, listSiteRoutes } from "../settings/routes";
import type { HealthCheck } from "../settings/version";
import { DEFAULT_APP_HEALTH, isExampleApp, type App, type CheckTiming } from "./app";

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

/** Whether a check is that of a user's application without `healthPath`. */
export const isDefaultCheck = ({ path, status }: HealthCheck): boolean =>
  path === DEFAULT_APP_HEALTH.path && status === DEFAULT_APP_HEALTH.status;

/** The `Host` header of a visitor who opens the first of the site's names that leads to the service. */
function findVisitorHost(config: LabConfig): string | undefined {
  const { appService, httpsPort } = config;
  const routes = listSiteRoutes(config.routes);
  const own = routes.filter(({ suffix }) => suffix === `.${appService}`);
  // The web service has no route.
  const isOnAllNames = own.length === 0 || own.some(({ host }) => host === "");
  const isTaken = (name: string) => routes.some(({ host, path }) => host === name && path === "");
  const first = listSiteNames(config.domain, routes).find(
    (name) => own.some(({ host }) => host === name) || (isOnAllNames && !isTaken(name)),
  );
  return first && (httpsPort === 443 ? first : `${first}:${httpsPort}`);
}

/** With `domain`, many applications redirect or refuse other requests than a visitor's before their own code runs. */
function chooseHeaders(config: LabConfig, health: HealthCheck) {
  const { host, protocol = "http" } = health;
  if (config.domain === "" || !isDefaultCheck(health))
    return { host: host ?? "localhost", protocol };
  return {
    host: config.healthHost || host || findVisitorHost(config) || "localhost",
    protocol: isSet(config, "healthProtocol") ? config.healthProtocol : "https",
  };
}

/** The complete health check of a service. What this adds is not part of a version, so it also applies in a rollback. */
export function planHealthCheck(
  config: LabConfig,
  app: Pick<App, "hasAgent" | "health" | "rollout">,
): Required<HealthCheck> {
  const { interval, timeout } = chooseTiming(config, app);
  const intervalMs = Math.ceil(1000 * (config.healthInterval || interval));
  return {
    ...app.health,
    ...chooseHeaders(config, app.health),
    intervalMs,
    timeoutMs: Math.ceil(1000 * (config.healthTimeout || timeout)),
    retryMs: intervalMs < 1000 ? 100 : 1000,
  };
}
