import { explainUnexamined, listRedirectedChecks } from "../lib/checks/redirectedChecks";
import type { ProxySettings } from "../lib/haproxy/proxySettings";
import { parseUrn } from "../lib/provider/protocol";
import type { Context } from "../lib/provider/resourceType";
import { readUnattended } from "../lib/pulumi/unattended";
import { printsOwnWarnings } from "./ownWarnings";

/** Warns about the health checks that end at a redirect, unless a timer or the autoscaler runs the update. */
export async function reportRedirectedChecks(
  balancer: string,
  settings: ProxySettings,
  { log, urn }: Context,
): Promise<void> {
  if (printsOwnWarnings() || readUnattended()) return;
  const { stack } = parseUrn(urn);
  const warnings = await listRedirectedChecks(balancer, settings, stack).catch(explainUnexamined);
  for (const warning of warnings) log("warning", warning);
}
