import type { DeclaredLab, Host } from "../../lib/checks/host";
import { createOwnershipTest } from "../../lib/checks/inspectHost";
import { FREE_PREFIX, listConflictErrors } from "../../lib/checks/messages";
import { connectDocker } from "../../lib/engine/connect";
import { containersOf } from "../../lib/plan/topology";
import { formatInvalidSetting } from "../../lib/settings/labConfig";
import { formatShortList } from "../../lib/text/formatList";

/** The facts about the Swarm that can conflict with the lab. */
export interface Swarm {
  /** Docker's error message, if the engine cannot manage a Swarm now. */
  error?: string;
  /** Addresses of the managers that the engine knows. */
  managers: string[];
  /** Whether tasks may run on this engine: active, pause or drain. */
  availability?: string;
  /** `own`: the service belongs to this lab, even if an interrupted update has not recorded it. */
  services: { name: string; own: boolean }[];
  /** Error message, if the registry refuses the credentials. */
  registryError?: string;
}

interface EngineInfo {
  Swarm: { NodeID: string; RemoteManagers: { Addr: string }[] | null };
}

/** Reads the Swarm. This needs no timeout, because Swarm itself reports an error if it has no leader. */
export async function inspectSwarm({ topology }: DeclaredLab, { recorded }: Host): Promise<Swarm> {
  const docker = connectDocker();
  const { Swarm } = (await docker.info()) as EngineInfo;
  const isOwn = createOwnershipTest(recorded);
  const { server: serveraddress, username, password } = topology.registry!;
  const messageOf = (error: Error) => error.message;
  const [services, node, registryError] = await Promise.all([
    docker.listServices().catch(messageOf),
    // If this fails, the request for the services fails too, and its error is reported.
    docker.getNode(Swarm.NodeID).inspect().catch(messageOf) as Promise<{
      Spec?: { Availability: string };
    }>,
    docker.checkAuth({ serveraddress, username, password }).then(() => undefined, messageOf),
  ]);
  const common = {
    managers: (Swarm.RemoteManagers ?? []).map(({ Addr }) => Addr),
    availability: node.Spec?.Availability,
    registryError,
  };
  if (typeof services === "string") return { ...common, error: services, services: [] };
  const existing = services.map(({ Spec: { Name = "", Labels } = {} }) => ({
    name: Name,
    own: isOwn(Name, Labels),
  }));
  return { ...common, services: existing };
}

/** Checks that the engine is a manager of a Swarm, the names are free and the registry accepts the images. */
export function checkSwarm(
  { config, topology }: DeclaredLab,
  { engine }: Host,
  { error, managers, availability, services, registryError }: Swarm,
): string[] {
  const where = `the Docker engine at ${engine.address} (${engine.source})`;
  if (error !== undefined) {
    const help =
      managers.length > 0
        ? `Managers: ${formatShortList(managers)}`
        : "Or set orchestrator to docker";
    return [`orchestrator is swarm, but ${where} says: ${error} ${help}`];
  }
  const problems: string[] = [];
  // The update queries the balancer on this engine to learn whether all nodes serve. A drained engine runs no balancer.
  if (availability === "drain") {
    problems.push(
      `orchestrator is swarm, but ${where} is drained, so it runs no balancer. Set DOCKER_HOST to another manager, ` +
        "or run: docker node update --availability active NODE",
    );
  }
  const wanted = new Set(containersOf(topology).map(({ containerName }) => containerName));
  const holders = services
    .filter(({ name, own }) => wanted.has(name) && !own)
    .map(({ name }) => `service ${name}`);
  problems.push(...listConflictErrors(config, "namePrefix", FREE_PREFIX, holders));
  if (registryError !== undefined) {
    const allowed = `a registry that ${where} may push to (it says: ${registryError})`;
    problems.push(formatInvalidSetting(config, "registry", allowed));
  }
  return problems;
}

/** Names of the declared nodes whose services exist. */
export function listRunningSwarmNodes(
  { topology }: DeclaredLab,
  { recorded }: Host,
  { services }: Swarm,
) {
  // Running nodes are replaced before the balancers, which check them. Until one deployment has succeeded, the balancers
  // may not work, so no node counts as running, and the balancers do not wait for the nodes.
  const ownServices = recorded.release
    ? services.filter((service) => service.own).map(({ name }) => name)
    : [];
  const nodes = topology.nodes.filter(({ containerName }) => ownServices.includes(containerName));
  return new Set(nodes.map(({ name }) => name));
}
