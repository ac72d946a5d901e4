import type { ProxySettings } from "../../../lib/haproxy/proxySettings";
import { healthOf } from "../../../lib/haproxy/render";
import { isDefaultCheck } from "../../../lib/plan/healthCheck";
import { formatSet } from "../../../lib/settings/hints";
import { suffixOf } from "../../../lib/settings/nodeName";
import type { HealthCheck } from "../../../lib/settings/version";

/** @returns undefined if the site has passed the same request before, so that the application is to blame */
export function selectIfNew(health: HealthCheck, passed?: HealthCheck): HealthCheck | undefined {
  const keys = ["host", "path", "protocol"] as const;
  return keys.every((key) => health[key] === passed?.[key]) ? undefined : health;
}

/** The node's check, unless the settings that the site has passed make the same request. */
export function findChangedCheck(node: string, settings: ProxySettings, passed?: ProxySettings) {
  // The oldest states have no `others`.
  return selectIfNew(healthOf(settings, node), passed?.others && healthOf(passed, node));
}

/**
 * Lines for a node that has failed the default check of a site with HTTPS. It can still pass a request for localhost.
 *
 * @param reason as the balancer reports it. It names the request only if the application has received it.
 */
export function explainVisitorCheck(node: string, health: HealthCheck, reason: string): string[] {
  const { host = "localhost", path, protocol } = health;
  if (!isDefaultCheck(health) || protocol !== "https" || !reason.includes(`GET ${path}`)) return [];
  return [
    `The health check now requests https://${host}/, without a visitor's address. If that page works for visitors, set healthPath.`,
    "Or request http://localhost/ instead. If the application redirects that request, broken releases then pass the check:",
    `  ${formatSet(`healthHost${suffixOf(node)}`, "localhost")}`,
    `  ${formatSet(`healthProtocol${suffixOf(node)}`, "http")}`,
  ];
}
