/** Keeps the services reachable for the previous version while it serves; see hosting/release/oldNames.ts. */
import type Docker from "dockerode";
import { connectDocker, ignoreNotFound } from "../../lib/engine/connect";
import { listNetworksOf } from "../compose/networks";
import { listContainers } from "../compose/stopped";
import { listOldNames } from "../release/oldNames";
import type { ProjectChange } from "../release/project";
import { listReplicas } from "../release/workers";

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

/** An old name in a declared network stays with its container, because removing it would break open connections. */
export async function leaveOldNetworks(change: ProjectChange): Promise<void> {
  for (const { service, network } of listOldNames(change)) {
    if (listNetworksOf(change.next.model, service).includes(network)) continue;
    for (const { Id, NetworkSettings } of await findContainers(change, service)) {
      if (!(network in NetworkSettings.Networks)) continue;
      await connectDocker().getNetwork(network).disconnect({ Container: Id });
    }
  }
}

async function findContainers({ next: { model } }: ProjectChange, service: string) {
  return listReplicas(await listContainers(model.name), model.name, service);
}
