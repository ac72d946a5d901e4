/** Sorts the containers that the user's `docker compose up` has created for a service that runs on nodes. */
import type Docker from "dockerode";
import { hasProcesses } from "../../lib/engine/containerState";
import { isUp } from "../../lib/haproxy/serverStatus";
import type { Backend } from "../../lib/plan/topology";
import { serviceOf } from "../compose/containers";
import type { ComposeProject } from "../compose/model";
import type { DeployedProject } from "../release/record";
import type { HostingHost } from "../state";

export interface ReplacedContainers {
  /** They serve, and this update takes over from them. */
  originals: Docker.ContainerInfo[];
  /** They were started beside nodes that serve, and this update stops them. */
  secondCopies: Docker.ContainerInfo[];
  /** An earlier update has taken over from them, so a release may remove them. Includes the second copies. */
  superseded: Docker.ContainerInfo[];
}

/** @param containers all containers of the project */
export async function findReplacedContainers(
  backend: Backend,
  containers: Docker.ContainerInfo[],
  host: HostingHost,
  deployed?: DeployedProject,
): Promise<ReplacedContainers> {
  const { name: project } = backend.app.compose!.model;
  const isRunning = ({ State }: Docker.ContainerInfo) => hasProcesses(State);
  const all = containers.filter((container) => isReplaced(serviceOf(container, project), backend));
  const switched = all.filter(
    (container) => deployed && !isRunByCompose(serviceOf(container, project)!, deployed.released),
  );
  const started = switched.filter(isRunning);
  const secondCopies = started.length > 0 && (await isServing(backend, host)) ? started : [];
  const originals = all.filter(isRunning).filter((container) => !secondCopies.includes(container));
  // The update that completes a switch keeps them, as Compose would keep their files until the next release.
  const isSwitchComplete = originals.length === 0 && Boolean(deployed?.checkedAt);
  return { originals, secondCopies, superseded: isSwitchComplete ? switched : [] };
}

/** Whether the nodes of a backend replace this service of the user's `docker compose up`. */
function isReplaced(name = "", { app }: Backend): boolean {
  const { frontProxies = {}, service } = app.compose!;
  return name === service || frontProxies[name]?.length === 0;
}

/** Whether visitors and other containers reach a healthy node of a service, so that nobody depends on a second copy. */
async function isServing({ nodes, relay, service }: Backend, host: HostingHost): Promise<boolean> {
  const { servers = [] } = (await host.cluster) ?? {};
  const isHealthy = servers.some(
    (server) => isUp(server) && nodes.some(({ name }) => name === server.name),
  );
  const { state } = host.containers.find(({ name }) => name === relay?.containerName) ?? {};
  return host.recorded.ports.has(service) && isHealthy && (!relay || state === "running");
}

/** Such a service gets nodes only with this update, or is a proxy that the balancer replaces only now. */
const isRunByCompose = (service: string, { model, nodeServices }: ComposeProject) =>
  service in model.services && !nodeServices.includes(service);
