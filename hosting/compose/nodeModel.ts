/** A node as Docker Compose runs it: a copy of the web service with its own name and address. */
import type { LabConfig } from "../../lib/settings/labConfig";
import { suffixOf } from "../../lib/settings/nodeName";
import type { ContainerPlan } from "../../lib/engine/containerPlan";
import type { Hooks } from "../../lib/engine/lifecycle";
import {
  mapValues,
  omit,
  type ComposeModel,
  type FilePart,
  type FileReference,
  type Service,
} from "./model";

/** Compose's label on everything that belongs to a project. */
export const COMPOSE_LABEL = "com.docker.compose.project";

/** The lab's network in the model of a node. */
export const LAB_NETWORK = "dynamic-scaling-lab";
/** Name of all nodes of a service in this network. The relay uses it. @param node name of one of them */
export const aliasOfNodes = (node: string) => `nodes${suffixOf(node)}.${LAB_NETWORK}`;

/** Name of the Compose project with the nodes of a project. */
export const nodesOf = (project: string) => `${project}-nodes`;

/** One service, and the parts of the model that it uses. */
export interface NodeModel extends Omit<ComposeModel, "services"> {
  service: Service;
  /** The volumes that it already has, and that have no name in the compose file, by their paths. */
  __volumes?: Record<string, string>;
}

/** Keys of the web service that do not concern a single container. */
const ELSEWHERE = [
  "attach",
  "build",
  "container_name",
  "depends_on",
  "deploy",
  "develop",
  "links",
  "ports",
  "profiles",
  "pull_policy",
  "scale",
];

/**
 * What all nodes have in common. They run in a project of their own, so no `docker compose` command in the user's folder
 * touches them. There, networks and volumes of the user's project are external.
 *
 * @param config wins over the file
 * @param texts values of the variables that are secrets or configs
 */
export function describeWebService(
  model: ComposeModel,
  web: string,
  { appEnv, appSecrets, nodeMemory }: Partial<LabConfig> & Pick<LabConfig, "appEnv" | "appSecrets">,
  texts: Record<string, string>,
): NodeModel {
  const { secrets = [], configs = [], networks = {}, ...service } = model.services[web];
  const textOf = ({ source }: FileReference) => texts[model.secrets![source].environment ?? ""];
  const files = secrets.filter((secret) => textOf(secret) === undefined);
  // Compose takes the content of a config from the model, but not that of a secret.
  const added = [
    ...secrets
      .filter((secret) => !files.includes(secret))
      .map((secret) => [toConfig(secret), textOf(secret)] as const),
    ...Object.entries(appSecrets).map(
      ([source, text]) => [toConfig({ source: `app-${source}`, target: source }), text] as const,
    ),
  ];
  // Since Docker 25, the host name of a container is also a name in the DNS. The relay has the names of the web service.
  const names = listNames(model, web);
  const isCalled = names.includes(service.hostname as string);
  const hasRelay = hasCallers(model, web);
  const common: NodeModel = {
    name: nodesOf(model.name),
    service: {
      ...omit(service, ...ELSEWHERE, ...(isCalled ? ["hostname"] : [])),
      ...withoutEmpty({
        ...shareWithOthers(model, web),
        ...limit(service, nodeMemory),
        environment: { ...service.environment, ...appEnv },
        networks: mapValues(networks, (settings) => {
          const { aliases, ...others } = settings ?? {};
          return hasRelay ? others : { ...others, aliases: [...names, ...(aliases ?? [])] };
        }),
        secrets: files,
        configs: [...configs, ...added.map(([config]) => config)],
      }),
    },
    networks: choose(model.networks, Object.keys(networks), toExternal),
    volumes: choose(model.volumes, service.volumes?.map(({ source }) => source) ?? [], toExternal),
    models: service.models ? model.models : undefined,
    secrets: choose(model.secrets, listSources(files)),
    configs: {
      ...choose(model.configs, listSources(configs), (config) =>
        config.environment ? { content: texts[config.environment] } : config,
      ),
      ...Object.fromEntries(added.map(([{ source }, content]) => [source, { content }])),
    },
  };
  return withoutEmpty(common);
}

/** The model that runs one node. */
export function describeNode(
  { service, ...model }: NodeModel,
  { address, containerName, name, ports, role }: ContainerPlan,
  network: string,
): NodeModel {
  const place = {
    ...(address && { ipv4_address: address }),
    ...(role === "backend" && { aliases: [aliasOfNodes(name)] }),
  };
  return {
    ...model,
    service: {
      // The name of a service can have characters that a host name cannot.
      hostname: name.replace(/_/g, "-"),
      ...service,
      container_name: containerName,
      networks: { ...service.networks, [LAB_NETWORK]: place },
      ...(ports.length > 0 && {
        ports: ports.map(({ internal, external, ip }) => {
          return { target: internal, published: String(external), host_ip: ip, protocol: "tcp" };
        }),
      }),
    },
    networks: { ...model.networks, [LAB_NETWORK]: { name: network, external: true } },
  };
}

/** The hooks that run in the containers of a service; undefined if it has none. */
export const findHooks = ({ post_start, pre_stop }: Service): Hooks | undefined =>
  post_start || pre_stop ? { post_start, pre_stop } : undefined;

/** Whether other containers can call the web service: those of the same networks, also of other projects. */
export function hasCallers({ networks, services }: ComposeModel, web: string): boolean {
  const { [web]: service, ...others } = services;
  return Object.keys(service.networks ?? {}).some(
    (key) =>
      networks![key].external ||
      Object.values(others).some((other) => key in (other.networks ?? {})),
  );
}

/** The names that the container of the web service would have in the networks of the project. */
export function listNames({ services }: ComposeModel, web: string): string[] {
  const { container_name: own } = services[web];
  const links = Object.values(services).flatMap((service) => service.links ?? []);
  const linked = links
    .filter((link) => link.startsWith(`${web}:`))
    .map((link) => link.split(":")[1]);
  return [...new Set([web, ...(own ? [own] : []), ...linked])];
}

/** Names the containers with which a node shares something, because Compose looks for services in the same project only. */
function shareWithOthers({ name: project, services }: ComposeModel, web: string): Partial<Service> {
  const containerOf = (name: string) => services[name]?.container_name ?? `${project}-${name}-1`;
  const replace = (text: string) =>
    text.replace(/^service:([^:]*)/, (_, name: string) => `container:${containerOf(name)}`);
  const { external_links = [], ipc, links = [], pid, volumes_from } = services[web];
  const linked = links.map((link) => {
    const [name, alias = name] = link.split(":");
    return `${containerOf(name)}:${alias}`;
  });
  return {
    ...(linked.length > 0 && { external_links: [...external_links, ...linked] }),
    ...(ipc && { ipc: replace(ipc) }),
    ...(pid && { pid: replace(pid) }),
    ...(volumes_from && {
      volumes_from: volumes_from.map((source) =>
        replace(source.startsWith("container:") ? source : `service:${source}`),
      ),
    }),
  };
}

/** What the configuration decides about memory, and the policy with which a balancer needs its nodes. */
function limit({ deploy = {}, restart = "no" }: Service, memory?: number): Partial<Service> {
  const { resources, restart_policy: policy } = deploy;
  const startsAgain = restart !== "no" || !/^(no|none)?$/.test(policy?.condition ?? "");
  const bytes = memory && `${memory}m`;
  return {
    // A node starts again after a crash, also without a policy in the file.
    restart: startsAgain ? restart : "unless-stopped",
    ...(bytes && { mem_limit: bytes, memswap_limit: bytes }),
    deploy: {
      ...omit(deploy, "replicas"),
      // Compose refuses two different limits.
      ...(bytes && {
        resources: { ...resources, limits: { ...resources?.limits, memory: bytes } },
      }),
    },
  };
}

function toConfig({ source, target = source, ...rest }: FileReference) {
  const path = target.startsWith("/") ? target : `/run/secrets/${target}`;
  return { ...rest, source: `secret-${source}`, target: path };
}

/** A preview shows no keys without content. */
const withoutEmpty = <T extends object>(value: T): T =>
  Object.fromEntries(
    Object.entries(value).filter(
      ([, part]) => typeof part !== "object" || Object.keys((part ?? {}) as object).length > 0,
    ),
  ) as T;

export const toExternal = ({ name }: { name: string }) => ({ name, external: true });

const listSources = (references: FileReference[]) => references.map(({ source }) => source);

const choose = <T extends FilePart>(
  parts: Record<string, T> = {},
  keys: (string | undefined)[],
  change: (part: T) => T = (part) => part,
) =>
  mapValues(
    Object.fromEntries(Object.entries(parts).filter(([key]) => keys.includes(key))),
    change,
  );
