/** Finds health checks that end at a redirect to the site's real address. A broken release passes such a check too. */
import { readCluster } from "../../lib/checks/readCluster";
import { connectDocker } from "../../lib/engine/connect";
import { runInContainer } from "../../lib/engine/exec";
import { healthOf, type ProxyNode } from "../../lib/haproxy/render";
import { isUp } from "../../lib/haproxy/serverStatus";
import { isDefaultCheck } from "../../lib/plan/healthCheck";
import { formatSet } from "../../lib/settings/hints";
import { suffixOf } from "../../lib/settings/nodeName";
import { HOST } from "../../lib/settings/routes";
import { nameArguments } from "../../lib/settings/siteArguments";
import type { HealthCheck } from "../../lib/settings/version";
import { pathOfPage } from "../../lib/text/pathOfPage";
import type { Stack } from "../stack/stack";
import { findLab, requireBalancer } from "./lab";

const PRINT_LOCATION = `require("http").get(JSON.parse(process.argv[1]), ({ headers }) => {
  console.log(headers.location ?? "");
  process.exit();
}).setTimeout(5000, process.exit)`;

/** Prints one warning for each such service. */
export async function warnAboutRedirectedChecks(stack: Stack): Promise<void> {
  const warnings = await listRedirectedChecks(stack).catch(({ message }: Error) => [
    `could not examine the health checks: ${message}`,
  ]);
  for (const warning of warnings) console.log(`\nwarning: ${warning}`);
}

async function listRedirectedChecks(stack: Stack): Promise<string[]> {
  const { proxy, site: component } = await stack.readState();
  // The oldest states have no `others`.
  if (!proxy?.others) return [];
  const balancer = requireBalancer(await findLab(stack));
  const { servers = [] } = await readCluster(balancer);
  // HAProxy has no status before its first check of a node, and during each check.
  const candidates = servers.filter(
    (server) => isUp(server) && !/^[124]/.test(server.checkStatus ?? ""),
  );
  const byService = new Map(candidates.map((server) => [suffixOf(server.name), server]));

  const warnings: string[] = [];
  for (const node of byService.values()) {
    const health = healthOf(proxy, node.name);
    if (!isDefaultCheck(health)) continue;
    const location = await readLocation(balancer.id, node, health);
    const site = { names: proxy.names, stack: stack.name };
    const warning = explainRedirect(node.name, health, location, site);
    if (warning) warnings.push(component ? nameArguments(warning) : warning);
  }
  return warnings;
}

/** HAProxy keeps no headers of a check's response, so this repeats the request in the balancer's container. */
async function readLocation(balancer: string, { address, port }: ProxyNode, health: HealthCheck) {
  const { host, path, protocol } = health;
  const headers = { host, "x-forwarded-proto": protocol, "user-agent": "health-check" };
  const request = JSON.stringify({ host: address, port, path, headers });
  const container = connectDocker().getContainer(balancer);
  const command = ["node", "--eval", PRINT_LOCATION, request];
  return (await runInContainer(container, command, { user: "haproxy" })).stdout.trim();
}

/**
 * @param location the header of the check's response; empty if it has none
 * @returns undefined for a redirect to another page, such as a login form, which the application's own code sends
 */
export function explainRedirect(
  node: string,
  { host, path, protocol }: HealthCheck,
  location: string,
  { names, stack }: { names: string[]; stack: string },
): string | undefined {
  const url = `${protocol}://${host}${path}`;
  if (!location || !URL.canParse(location, url)) return undefined;
  const from = new URL(url);
  const to = new URL(location, url);
  if (to.pathname !== from.pathname) return undefined;
  const problem = `The health check of ${node} is only redirected to ${to.origin}/, so a broken release can pass it.`;
  if (protocol === "https" && location === from.href) {
    return `${problem}\nMake the application read X-Forwarded-Proto: see "Behind the balancer" in ${pathOfPage("your-app")}`;
  }

  const needsHttps = protocol === "http" && to.protocol === "https:";
  // Without `domain`, the site's names are not known.
  const isOwnName =
    names.length > 0 ? names.includes(to.hostname) : needsHttps && HOST.test(to.hostname);
  const set = (key: string, value: string) => formatSet(key + suffixOf(node), value, { stack });
  const commands: string[] = [];
  if (needsHttps) commands.push(set("healthProtocol", "https"));
  if (isOwnName && to.host !== from.host) commands.push(set("healthHost", to.host));
  if (commands.length === 0) return undefined;
  commands.push(`npx pulumi up --stack ${stack}`);
  return `${problem}\nTo check the page itself, run:\n  ${commands.join("\n  ")}`;
}
