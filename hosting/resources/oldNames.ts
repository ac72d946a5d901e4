/** Keeps the services reachable for the previous version while it serves; see hosting/release/oldNames.ts. */
import type Docker from "dockerode";
import { connectDocker, ignoreNotFound } from "../../lib/engine/connect";
import { nameOf } from "../../lib/engine/containerName";
import { listContainers, listReplicas } from "../compose/containers";
import { listNetworksOf } from "../compose/networks";
import { listOldNames } from "../release/oldNames";
import type { ProjectChange } from "../release/project";
import { isActive } from "../release/workers";

/** Gives the containers that Compose has recreated their old names, in their old networks. */
export async function addOldNames(change: ProjectChange): Promise<void> {
  const docker = connectDocker();
  for (const { service, network, names } of listOldNames(change)) {
    for (const { Id } of await findContainers(change, service)) {
      const { Networks } = (await docker.getContainer(Id).inspect()).NetworkSettings;
      const { Aliases, DriverOpts, IPAMConfig, Links } = (Networks[network] ??
        {}) as Docker.EndpointSettings;
      const missing = names.filter((name) => !Aliases?.includes(name));
      if (missing.length === 0) continue;
      // The engine cannot add a name to an existing connection.
      if (network in Networks) await docker.getNetwork(network).disconnect({ Container: Id });
      const all = [...(Aliases ?? []), ...missing];
      const EndpointConfig = { Aliases: all, DriverOpts, IPAMConfig, Links };
      // If the network is gone, no node is in it.
      await docker
        .getNetwork(network)
        .connect({ Container: Id, EndpointConfig })
        .catch(ignoreNotFound);
    }
  }
}

/**
 * The old names and networks stay with their containers. A disconnect would cut open connections without closing them,
 * and a worker would wait on such a connection forever.
 */
export async function listOldNetworkWarnings(change: ProjectChange): Promise<string[]> {
  const members = new Map<string, Set<string>>();
  for (const { service, network } of listOldNames(change)) {
    if (listNetworksOf(change.next.model, service).includes(network)) continue;
    for (const container of await findContainers(change, service)) {
      if (!(network in container.NetworkSettings.Networks)) continue;
      members.set(network, (members.get(network) ?? new Set<string>()).add(nameOf(container)));
    }
  }
  return [...members].map(([network, containers]) => {
    const names = [...containers].join(" ");
    const disconnect = `for c in ${names}; do docker network disconnect ${network} $c; done`;
    return (
      `services stay in the network ${network}, in which the previous version called them, until they are replaced; ` +
      `to take them out now, with an interruption, run: docker stop ${names} && ${disconnect} && npx pulumi up`
    );
  });
}

async function findContainers({ next: { model } }: ProjectChange, service: string) {
  return listReplicas(await listContainers(model.name), model.name, service).filter(isActive);
}
