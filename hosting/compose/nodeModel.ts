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
/**
 * The DNS name that all nodes of a service share in the lab's network. The relay resolves it.
 *
 * @param node name of any of these nodes
 */
export const aliasOfNodes = (node: string) => `nodes${suffixOf(node)}.${LAB_NETWORK}`;

/** Name of the Compose project that holds the nodes of the user's project. */
export const nodesProjectOf = (project: string) => `${project}-nodes`;

/** One service, and the parts of the model that it uses. */
export interface ComposeNodeModel extends Omit<ComposeModel, "services"> {
  service: Service;
  /** Names of the service's existing anonymous volumes, by mount path. */
  __volumes?: Record<string, string>;
}

/** A config whose content is part of the model. */
interface InlineConfig {
  reference: FileReference;
  content: string;
}

/** Keys of the web service that do not apply to a single container. */
const SERVICE_LEVEL_KEYS = [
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
 * Builds the model that all nodes of a service share. Nodes run in a separate project, so that no `docker compose`
 * command in the user's folder touches them. To that project, the user's networks and volumes are external.
 *
 * @param config overrides the compose file
 * @param secretValues values of the variables that provide secrets or configs
 */
export function buildSharedNodeModel(
  model: ComposeModel,
  web: string,
  { appEnv, appSecrets, nodeMemory }: Partial<LabConfig> & Pick<LabConfig, "appEnv" | "appSecrets">,
  secretValues: Record<string, string>,
): ComposeNodeModel {
  const { secrets = [], configs = [], networks = {}, ...service } = model.services[web];
  const textOf = ({ source }: FileReference) =>
    secretValues[model.secrets![source].environment ?? ""];
  const files = secrets.filter((secret) => textOf(secret) === undefined);
  // Compose accepts inline content for configs but not for secrets, so such secrets become configs.
  const added: InlineConfig[] = [];
  for (const secret of secrets) {
    const content = textOf(secret);
    if (content !== undefined) added.push({ reference: toConfig(secret), content });
  }
  for (const [name, content] of Object.entries(appSecrets)) {
    added.push({ reference: toConfig({ source: `app-${name}`, target: name }), content });
  }
  // Since Docker 25, a container's host name is also a DNS name. The names of the web service belong to the relay.
  const names = listNames(model, web);
  const omitted = [...SERVICE_LEVEL_KEYS];
  if (names.includes(service.hostname!)) omitted.push("hostname");
  const hasRelay = hasCallers(model, web);
  const common: ComposeNodeModel = {
    name: nodesProjectOf(model.name),
    service: {
      ...omit(service, ...omitted),
      ...withoutEmpty({
        ...resolveServiceReferences(model, web),
        ...buildMemoryAndRestart(service, nodeMemory),
        environment: { ...service.environment, ...appEnv },
        networks: mapValues(networks, (settings) => {
          const { aliases, ...others } = settings ?? {};
          return hasRelay ? others : { ...others, aliases: [...names, ...(aliases ?? [])] };
        }),
        secrets: files,
        configs: [...configs, ...added.map(({ reference }) => reference)],
      }),
    },
    networks: pickParts(model.networks, Object.keys(networks), toExternal),
    volumes: pickParts(
      model.volumes,
      service.volumes?.map(({ source }) => source) ?? [],
      toExternal,
    ),
    models: service.models ? model.models : undefined,
    secrets: pickParts(model.secrets, listSources(files)),
    configs: {
      ...pickParts(model.configs, listSources(configs), (config) =>
        config.environment ? { content: secretValues[config.environment] } : config,
      ),
      ...Object.fromEntries(added.map(({ reference, content }) => [reference.source, { content }])),
    },
  };
  return withoutEmpty(common);
}

/** Builds the model of one node. */
export function buildSingleNodeModel(
  { service, ...model }: ComposeNodeModel,
  { address, containerName, name, ports, role }: ContainerPlan,
  network: string,
): ComposeNodeModel {
  const endpoint: { ipv4_address?: string; aliases?: string[] } = {};
  if (address) endpoint.ipv4_address = address;
  if (role === "backend") endpoint.aliases = [aliasOfNodes(name)];
  const node: Service = {
    // A service name can contain underscores, but a host name cannot.
    hostname: name.replace(/_/g, "-"),
    ...service,
    container_name: containerName,
    networks: { ...service.networks, [LAB_NETWORK]: endpoint },
  };
  if (ports.length > 0) {
    node.ports = ports.map(({ internal, external, ip }) => {
      return { target: internal, published: String(external), host_ip: ip, protocol: "tcp" };
    });
  }
  const networks = { ...model.networks, [LAB_NETWORK]: { name: network, external: true } };
  return { ...model, service: node, networks };
}

/**
 * Makes a node's host name resolve first to the address that the balancer uses, for applications that listen on that
 * name, such as Next.js. Docker lists the addresses of the node's networks after these entries, in a random order.
 */
export function listExtraHosts({
  extra_hosts: declared = [],
  hostname,
  networks,
}: Service): string[] {
  const address = networks?.[LAB_NETWORK]?.ipv4_address;
  const isDeclared = declared.some((entry) => entry.split(/[=:]/)[0] === hostname);
  return address && hostname && !isDeclared ? [...declared, `${hostname}:${address}`] : declared;
}

/** The hooks that run in the containers of a service; undefined if it has none. */
export const findHooks = ({ post_start, pre_stop }: Service): Hooks | undefined =>
  post_start || pre_stop ? { post_start, pre_stop } : undefined;

/** Whether other containers can call the web service, in a shared network or, from other projects, an external one. */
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
  const { container_name: containerName } = services[web];
  const links = Object.values(services).flatMap((service) => service.links ?? []);
  const linked = links
    .filter((link) => link.startsWith(`${web}:`))
    .map((link) => link.split(":")[1]);
  return [...new Set([web, ...(containerName ? [containerName] : []), ...linked])];
}

/** Replaces references to services with container names, because Compose resolves services only within one project. */
function resolveServiceReferences(
  { name: project, services }: ComposeModel,
  web: string,
): Partial<Service> {
  const containerOf = (name: string) => services[name]?.container_name ?? `${project}-${name}-1`;
  const replace = (text: string) =>
    text.replace(/^service:([^:]*)/, (_, name: string) => `container:${containerOf(name)}`);
  const { external_links = [], ipc, links = [], pid, volumes_from } = services[web];
  const linked = links.map((link) => {
    const [name, alias = name] = link.split(":");
    return `${containerOf(name)}:${alias}`;
  });
  const resolved: Partial<Service> = {};
  if (linked.length > 0) resolved.external_links = [...external_links, ...linked];
  if (ipc) resolved.ipc = replace(ipc);
  if (pid) resolved.pid = replace(pid);
  if (volumes_from) {
    resolved.volumes_from = volumes_from.map((source) =>
      replace(source.startsWith("container:") ? source : `service:${source}`),
    );
  }
  return resolved;
}

/** Applies the memory limit from the settings, and makes sure that the node has a restart policy. */
function buildMemoryAndRestart(
  { deploy = {}, restart = "no" }: Service,
  memory?: number,
): Partial<Service> {
  const { resources, restart_policy: policy } = deploy;
  const hasRestartPolicy = restart !== "no" || !/^(no|none)?$/.test(policy?.condition ?? "");
  // A node restarts after a crash even if the compose file has no restart policy.
  const nodeRestart = hasRestartPolicy ? restart : "unless-stopped";
  const nodeDeploy = omit(deploy, "replicas");
  if (!memory) return { restart: nodeRestart, deploy: nodeDeploy };

  const limit = `${memory}m`;
  // Compose refuses two different limits.
  const limits = { ...resources?.limits, memory: limit };
  return {
    restart: nodeRestart,
    mem_limit: limit,
    memswap_limit: limit,
    deploy: { ...nodeDeploy, resources: { ...resources, limits } },
  };
}

function toConfig({ source, target = source, ...rest }: FileReference) {
  const path = target.startsWith("/") ? target : `/run/secrets/${target}`;
  return { ...rest, source: `secret-${source}`, target: path };
}

/** Drops empty objects and arrays, so that they do not clutter a preview. */
const withoutEmpty = <T extends object>(value: T): T =>
  Object.fromEntries(
    Object.entries(value).filter(
      ([, part]) => typeof part !== "object" || Object.keys((part ?? {}) as object).length > 0,
    ),
  ) as T;

export const toExternal = ({ name }: { name: string }) => ({ name, external: true });

const listSources = (references: FileReference[]) => references.map(({ source }) => source);

const pickParts = <T extends FilePart>(
  parts: Record<string, T> = {},
  keys: (string | undefined)[],
  change: (part: T) => T = (part) => part,
) =>
  mapValues(
    Object.fromEntries(Object.entries(parts).filter(([key]) => keys.includes(key))),
    change,
  );
