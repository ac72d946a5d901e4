import { isDeepStrictEqual } from "node:util";
import type { DeclaredLab, Host } from "../../lib/checks/host";
import { callConfigurator } from "../../lib/haproxy/client";
import { EXAMPLE_APP_HEALTH } from "../../lib/plan/app";
import { formatInvalidSetting } from "../../lib/settings/labConfig";
import { findLocalTaskContainer } from "../tasks";

const RECREATE_HINT = "interrupt the service: npx pulumi destroy && npx pulumi up";

/**
 * Refuses a port or a health check to which a running lab cannot change. The balancers of a Swarm use one port and one
 * health check for all nodes. The balancers get the new values only after the last node was replaced, so each replaced
 * node must still pass the previous check.
 *
 * @param running names of the running nodes
 */
export async function checkApp(
  { config, topology }: DeclaredLab,
  { recorded }: Host,
  running: ReadonlySet<string>,
): Promise<string[]> {
  const { app, balancer } = topology;
  const deployed = recorded.release?.__settings;
  if (!deployed || running.size === 0) return [];
  if (deployed.port !== app.port) {
    const allowed =
      `port ${deployed.port}, because the balancers of a Swarm use one port for all nodes; ` +
      `let the application listen on the port in its variable PORT, or ${RECREATE_HINT}`;
    return [formatInvalidSetting(config, config.rollback ? "rollback" : "appPort", allowed)];
  }
  if (isDeepStrictEqual(deployed.health, app.health)) return [];
  if (isDeepStrictEqual(deployed.health, EXAMPLE_APP_HEALTH) && app.folder !== undefined) {
    const allowed = `"", because a Swarm cannot replace the example application group by group`;
    return [formatInvalidSetting(config, "app", `${allowed}; to replace it, ${RECREATE_HINT}`)];
  }
  const problem = await tryHealth(balancer.containerName, app.health);
  if (problem === undefined) return [];
  const allowed = `a path at which the running nodes are healthy (${problem})`;
  const hint = "first deploy a version that has the path, then set healthPath";
  return [formatInvalidSetting(config, "healthPath", `${allowed}; ${hint}`)];
}

/** Why the running nodes do not pass a health check, if the balancer on this engine says so. */
async function tryHealth(
  balancer: string,
  health: typeof EXAMPLE_APP_HEALTH,
): Promise<string | undefined> {
  const container = await findLocalTaskContainer(balancer);
  const outcome = container && (await callConfigurator(container, { do: "check", health }));
  return outcome && "refused" in outcome ? outcome.refused : undefined;
}
