/** Decides what a change of the networks in a compose file means for its services. */
import { isDeepStrictEqual } from "node:util";
import type Docker from "dockerode";
import { listReplicas } from "./containers";
import type { ComposeModel, NamedPart } from "./model";

type Networks = Pick<ComposeModel, "networks">;
type Project = Pick<ComposeModel, "networks" | "services">;

/** The networks that Compose creates, by their keys. */
export const listOwnNetworks = ({ networks = {} }: Networks): Record<string, NamedPart> =>
  Object.fromEntries(Object.entries(networks).filter(([, { external }]) => !external));

/** Names of the networks whose settings have changed while their name stays the same. */
export function listChangedNetworks(last: Networks, next: Networks): string[] {
  const olds = Object.values(listOwnNetworks(last));
  const isChanged = (network: NamedPart) =>
    olds.some(
      (old) =>
        old.name === network.name && !isDeepStrictEqual(readSettings(old), readSettings(network)),
    );
  return Object.values(listOwnNetworks(next))
    .filter(isChanged)
    .map(({ name }) => name);
}

/** Drops default values, which versions of Compose print differently, and extensions, which have no effect. */
const readSettings = (network: NamedPart) =>
  Object.fromEntries(
    Object.entries(network).filter(([key, value]) => {
      const isDefault = isDeepStrictEqual(value, {}) || (key === "external" && !value);
      return !isDefault && !key.startsWith("x-");
    }),
  );

/** Names of a service's networks on the engine. */
export const listNetworksOf = ({ networks = {}, services }: Project, service: string): string[] =>
  Object.keys(services[service]?.networks ?? {}).flatMap((key) => networks[key]?.name ?? []);

/** The services in the given networks, including those that share the network stack of such a service. */
export function listMembers(project: Project, networks: string[]): string[] {
  const isMember = (service: string): boolean => {
    const [, host] = /^service:(.*)/.exec(project.services[service]?.network_mode ?? "") ?? [];
    if (host !== undefined) return isMember(host);
    return listNetworksOf(project, service).some((name) => networks.includes(name));
  };
  return Object.keys(project.services).filter(isMember);
}

/** The services with a container that is not connected to all their networks. */
export function listDetached(
  model: ComposeModel,
  containers: Pick<Docker.ContainerInfo, "Labels" | "NetworkSettings">[],
): string[] {
  // External networks are skipped, because the model can refer to them by id instead of by name.
  const withOwnNetworks = { ...model, networks: listOwnNetworks(model) };
  return Object.keys(model.services).filter((service) =>
    listReplicas(containers, model.name, service).some(({ NetworkSettings }) =>
      listNetworksOf(withOwnNetworks, service).some((name) => !NetworkSettings.Networks?.[name]),
    ),
  );
}
