/** Restarts running nodes that fail their health check. The containers are kept, so Pulumi's state does not change. */
import { readCluster } from "../../lib/checks/readCluster";
import { listServiceDependencies } from "../../hosting/compose/model";
import type { RecordedServices } from "../../hosting/compose/stopped";
import { STOPPED_STATES } from "../../lib/engine/containerState";
import { poll } from "../../lib/engine/poll";
import type { ClusterView } from "../../lib/haproxy/protocol/control";
import { suffixOf } from "../../lib/settings/nodeName";
import { restartFailing } from "../../rollout/resources/health/restart";
import type { LabContainer } from "../../lib/status/containers";
import type { SiteInventory } from "../site/inventory";
import { requireBalancer } from "../site/lab";
import type { Stack } from "../stack/stack";
import { isDown, isUp, mayBeBusy } from "../../lib/haproxy/serverStatus";

const POLL_EVERY_MS = 1000;

/** The compose file of a site, with the services that its owner has stopped. */
interface Services {
  site: RecordedServices;
  stopped: string[];
}

/** A node that depends on a stopped service does not count as hung, because a restart would not help. */
export function listHung(
  containers: LabContainer[],
  cluster: Pick<ClusterView, "declared" | "servers" | "serverTimeoutMs">,
  services?: Services,
): LabContainer[] {
  const { declared, servers = [] } = cluster;
  const failing = servers.filter((server) => isDown(server) && !mayBeBusy(server, cluster));
  const needsStopped = (node: string) => {
    if (!services) return false;
    const { site, stopped } = services;
    const service = suffixOf(node).slice(1) || site.web;
    return listServiceDependencies(site, service).some((dependency) =>
      stopped.includes(dependency),
    );
  };
  return containers.filter(
    ({ name, state }) =>
      declared.some((node) => node.name === name) &&
      failing.some((server) => server.name === name) &&
      !STOPPED_STATES.includes(state) &&
      !needsStopped(name),
  );
}

/** @throws Error if a restarted node does not serve within `readyTimeout` */
export async function restartHung(
  stack: Stack,
  lab: SiteInventory,
  services: Services | undefined,
  signal: AbortSignal,
) {
  const balancer = requireBalancer(lab);
  const hung = listHung(lab.containers, await readCluster(balancer), services);
  if (hung.length === 0) return;
  const ids = Object.fromEntries(hung.map(({ id, name }) => [name, id]));
  const finished = new AbortController();
  const log = (_severity: string, message: string) => console.log(message);
  const restarts = restartFailing(balancer.id, ids, new Set(), finished.signal, { log }).catch(
    (error: Error) => {
      if (!finished.signal.aborted) console.error(error.message);
    },
  );
  const seconds = stack.readSetting("readyTimeout");
  const listFailing = async () => {
    const { servers = [] } = await readCluster(balancer);
    return hung.filter(
      ({ name }) => !servers.some((server) => server.name === name && isUp(server)),
    );
  };
  const options = { everyMs: POLL_EVERY_MS, withinMs: seconds * 1000, signal };
  const failing = await poll(listFailing, (remaining) => remaining.length === 0, options).finally(
    () => {
      finished.abort();
      return restarts;
    },
  );
  if (failing.length === 0) return;
  const names = failing.map(({ name }) => name).join(", ");
  throw new Error(
    `not serving after ${seconds} s: ${names}; see: npx scaling-lab status --stack ${stack.name}`,
  );
}
