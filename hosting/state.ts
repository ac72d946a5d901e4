/** What Pulumi's state records about a site's compose file and its shared proxy. */
import type { Host } from "../lib/checks/host";
import { prefixOf } from "../lib/engine/containerName";
import type { Declaration } from "../lib/haproxy/protocol/declaration";
import { NETWORK_NAME } from "../lib/plan/topology";
import { suffixOf } from "../lib/settings/nodeName";
import { findRecordedNetwork } from "../lib/site/renamedNetwork";
import type { StackState, RecordedResource } from "../lib/state/stackState";
import type { ImagesByService } from "../lib/settings/version";
import { EMPTY_VALUE } from "../summary/sources";
import { findRecordedSources } from "../summary/state";
import { imageOf, type Service } from "./compose/model";
import { LAB_NETWORK } from "./compose/nodeModel";
import { listOutputs, readRecordedServices, type RecordedServices } from "./compose/stopped";
import type { RelayVersion } from "./relayOrder";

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

export type HostingResource = RecordedResource & {
  outputs?: {
    service?: Service;
    container?: string;
    names?: string[];
    webImage?: string;
    otherImages?: ImagesByService;
    externalVolumes?: string[];
  };
};

export function readHostingState(recorded: StackState): HostingState {
  const resources: HostingResource[] = recorded.resources;
  const outputsOf = (type: string) => listOutputs<HostingResource["outputs"]>(resources, type);
  const [project] = outputsOf("lab:index:ComposeProject");
  const [config] = listOutputs<{ __declaration?: Declaration } | undefined>(
    resources,
    "lab:index:HaproxyConfig",
  );
  const services = readRecordedServices(resources);
  const network = findRecordedNetwork(recorded);
  return {
    ...recorded,
    namePrefix: network && prefixOf(network.name, NETWORK_NAME),
    addresses: new Map(
      resources.flatMap(({ urn, outputs }) => {
        const address = outputs?.service?.networks?.[LAB_NETWORK]?.ipv4_address;
        return address ? [[urn.replace(/.*::/, ""), address]] : [];
      }),
    ),
    ports: new Map(
      config?.__declaration?.nodes.map(({ name, port }) => [suffixOf(name).slice(1), port]),
    ),
    relays: new Map(
      outputsOf("lab:index:ComposeRelay").map((relay) => [relay!.name!, relay as RelayVersion]),
    ),
    sharedProxies: outputsOf("lab:index:Entrance").flatMap((proxy) =>
      proxy?.names?.length ? proxy.container! : [],
    ),
    deployed: readDeployed(resources, services),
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
function readDeployed(resources: HostingResource[], recorded?: RecordedServices): ImagesByService {
  const built = new Map(resources.map(({ outputs }) => [outputs?.imageName, outputs?.repoDigest]));
  const webapp = resources.find(({ urn }) => urn.endsWith("Image::webapp"))?.outputs;
  if (!recorded) return webapp?.repoDigest ? { "": webapp.repoDigest } : {};
  const { project, others = [], services, web } = recorded;
  const pulled = resources.find(({ type }) => type === "lab:index:ComposeServices")?.outputs;
  const findImage = (name: string) =>
    built.get(imageOf({ name: project }, name, services[name])) ??
    (name === web ? pulled?.webImage : pulled?.otherImages?.[name]);
  const images = [web, ...others].map(
    (name) => [name === web ? "" : name, findImage(name)] as const,
  );
  return Object.fromEntries(images.filter(([, image]) => image)) as ImagesByService;
}
