import { isDefaultCheck } from "../../../lib/plan/healthCheck";
import { formatSet } from "../../../lib/settings/hints";
import { suffixOf } from "../../../lib/settings/nodeName";
import type { HealthCheck } from "../../../lib/settings/version";

/**
 * Lines for a node that has failed the default check of a site with HTTPS. It can still pass a request for localhost.
 *
 * @param reason as the balancer reports it. It names the request only if the application has received it.
 */
export function explainVisitorCheck(node: string, health: HealthCheck, reason: string): string[] {
  const { host = "localhost", path, protocol } = health;
  if (!isDefaultCheck(health) || protocol !== "https" || !reason.includes(`GET ${path}`)) return [];
  return [
    `The health check requests https://${host}/. If only the check is wrong, request http://localhost/ instead:`,
    `  ${formatSet(`healthHost${suffixOf(node)}`, "localhost")}`,
    `  ${formatSet(`healthProtocol${suffixOf(node)}`, "http")}`,
  ];
}
