/** What Pulumi's state records about a site's compose file and its shared proxy. */
import type { Host } from "../lib/checks/host";
import { prefixOf } from "../lib/engine/containerName";
import { NETWORK_NAME } from "../lib/plan/topology";
import { suffixOf } from "../lib/settings/nodeName";
import { findRecordedNetwork } from "../lib/site/renamedNetwork";
import type { StackState } from "../lib/state/stackState";
import type { ImagesByService } from "../lib/settings/version";
import { EMPTY_VALUE } from "../summary/sources";
import { findRecordedSources } from "../summary/state";
import { imageOf } from "./compose/model";
import { LAB_NETWORK } from "./compose/nodeModel";
import { readRecordedServices, type RecordedServices } from "./compose/stopped";
import type { RelayVersion } from "./relayOrder";
import { listStored, listStoredContainers } from "./stored";

export interface HostingState extends StackState {
  /** Addresses of the nodes that Docker Compose runs, by node name. */
  addresses: Map<string, string>;
  /** The port of each service's nodes in the last haproxy.cfg that was applied. The web service has the key "". */
  ports: Map<string, number>;
  /** The relays, by container name. */
  relays: Map<string, RelayVersion>;
  /** Names of the shared proxy's containers that serve this site, one for each address family. */
  sharedProxies: string[];
  /** Images of the last update, even if it failed. */
  deployed: ImagesByService;
  /** The setting `namePrefix` of the deployed site; undefined if there is none. */
  namePrefix?: string;
  /** Name of the Compose project, if the application comes from a compose file. */
  composeProject?: string;
  /** The services of the Compose project. */
  services?: RecordedServices;
  /** Names of the volumes that the compose file declares as external. */
  externalVolumes: string[];
}

/** The inspected host, with the recorded state that hosting's checks need. */
export type HostingHost = Host & { recorded: HostingState };

export function readHostingState(recorded: StackState): HostingState {
  const project = listStored(recorded, "ComposeProject").at(0);
  const config = listStored(recorded, "HaproxyConfig").at(0);
  const services = readRecordedServices(recorded);
  const network = findRecordedNetwork(recorded);
  return {
    ...recorded,
    namePrefix: network && prefixOf(network.name, NETWORK_NAME),
    addresses: new Map(
      listStoredContainers(recorded).flatMap(({ name, service }) => {
        const address = service?.networks?.[LAB_NETWORK]?.ipv4_address;
        return address ? [[name, address]] : [];
      }),
    ),
    ports: new Map(
      config?.__declaration?.nodes.map(({ name, port }) => [suffixOf(name).slice(1), port]),
    ),
    relays: new Map(listStored(recorded, "ComposeRelay").map((relay) => [relay.name, relay])),
    sharedProxies: listStored(recorded, "Entrance").flatMap(({ container, names }) =>
      names?.length ? container : [],
    ),
    deployed: readDeployed(recorded, services),
    composeProject: project?.name,
    services,
    externalVolumes: project?.externalVolumes ?? [],
  };
}

/** Name of the Compose project that the stack has deployed, unless that was a copy with `appProject`. */
export function findDeployedProject(recorded: StackState): string | undefined {
  const { appProject = EMPTY_VALUE } = findRecordedSources(recorded)?.settings.shown ?? {};
  return appProject === EMPTY_VALUE ? readHostingState(recorded).composeProject : undefined;
}

/** The images that the program has built, and the images that Docker Compose has pulled. */
function readDeployed(state: StackState, recorded?: RecordedServices): ImagesByService {
  if (!recorded) return state.webappImage ? { "": state.webappImage } : {};
  const { project, others = [], services, web } = recorded;
  const pulled = listStored(state, "ComposeServices").at(0);
  const findImage = (name: string) =>
    state.imageIds.get(imageOf({ name: project }, name, services[name])) ??
    (name === web ? pulled?.webImage : pulled?.otherImages?.[name]);
  const images = [web, ...others].map(
    (name) => [name === web ? "" : name, findImage(name)] as const,
  );
  return Object.fromEntries(images.filter(([, image]) => image)) as ImagesByService;
}
