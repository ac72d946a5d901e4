/** Restarts the nodes that run, but fail their health check. Pulumi's state stays as it is, because the containers do. */
import { readCluster } from "../../lib/checks/readCluster";
import { listNeeded } from "../../hosting/compose/model";
import type { RecordedServices } from "../../hosting/compose/stopped";
import { STOPPED_STATES } from "../../lib/engine/containerState";
import { poll } from "../../lib/engine/poll";
import type { ClusterView } from "../../lib/haproxy/protocol/control";
import { DEFAULTS } from "../../lib/settings/labConfig";
import { suffixOf } from "../../lib/settings/nodeName";
import { restartFailing } from "../../rollout/health/restart";
import type { Lab, LabContainer } from "../site/inventory";
import { requireBalancer } from "../site/lab";
import { readConfig } from "../stack/stackConfig";

const LOOK_EVERY_MS = 1000;

/** The compose file of a site, with the services that its owner has stopped. */
interface Services {
  site: RecordedServices;
  stopped: string[];
}

/** A node that needs a stopped service does not hang, and a restart would not help it. */
export function listHung(
  containers: LabContainer[],
  { declared, servers = [] }: Pick<ClusterView, "declared" | "servers">,
  services?: Services,
): LabContainer[] {
  const needsStopped = (node: string) => {
    if (!services) return false;
    const { site, stopped } = services;
    return listNeeded(site, suffixOf(node).slice(1) || site.web).some((it) => stopped.includes(it));
  };
  return containers.filter(
    ({ name, state }) =>
      declared.some((node) => node.name === name) &&
      servers.some((server) => server.name === name && server.status.startsWith("DOWN")) &&
      !STOPPED_STATES.includes(state) &&
      !needsStopped(name),
  );
}

/** @throws Error if one of them does not serve again within `readyTimeout` */
export async function restartHung(lab: Lab, services: Services | undefined, signal: AbortSignal) {
  const balancer = requireBalancer(lab);
  const hung = listHung(lab.containers, await readCluster(balancer), services);
  if (hung.length === 0) return;
  const ids = Object.fromEntries(hung.map(({ id, name }) => [name, id]));
  const over = new AbortController();
  const log = (_severity: string, message: string) => console.log(message);
  const restarts = restartFailing(balancer.id, ids, new Set(), over.signal, { log }).catch(
    (error: Error) => {
      if (!over.signal.aborted) console.error(error.message);
    },
  );
  const seconds = Number(readConfig(lab.stack, "readyTimeout") ?? DEFAULTS.readyTimeout);
  const listFailing = async () => {
    const { servers = [] } = await readCluster(balancer);
    return hung.filter(
      ({ name }) =>
        !servers.some((server) => server.name === name && server.status.startsWith("UP")),
    );
  };
  const options = { everyMs: LOOK_EVERY_MS, withinMs: seconds * 1000, signal };
  const failing = await poll(listFailing, (left) => left.length === 0, options).finally(() => {
    over.abort();
    return restarts;
  });
  if (failing.length === 0) return;
  const names = failing.map(({ name }) => name).join(", ");
  throw new Error(
    `not serving after ${seconds} s: ${names}; see: npx scaling-lab status --stack ${lab.stack}`,
  );
}
