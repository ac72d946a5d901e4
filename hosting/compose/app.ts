/** Turns a compose file into the application that the nodes run. */
import { statSync } from "node:fs";
import { isNamedAfterClone } from "./clones";
import { listReadOnlyFileWarnings, isolateCopy } from "./copy";
import { isSet, type LabConfig } from "../../lib/settings/labConfig";
import { refuse, refuseIfAny } from "../../lib/settings/refuseIfAny";
import { formatSet } from "../../lib/settings/hints";
import { listUsedFiles } from "./copiedFiles";
import type { ComposeModel, Port, Service } from "./model";
import { buildSharedNodeModel, hasCallers, type ComposeNodeModel } from "./nodeModel";
import {
  findFrontProxies,
  findReplaced,
  withoutReplacedProxies,
  type Replaced,
} from "../frontProxy/detect";
import { readCompose, readVariables, type ComposeFile } from "./read";
import { findDatabaseFolder } from "./sharedData";
import { chooseWebService, findWebPort, isTcp, isTls, listOtherPorts } from "./webService";

// The lab's plan passes these fields on without reading them.
declare module "../../lib/plan/app" {
  interface App {
    /** The compose file that describes the application, if there is one. */
    compose?: ComposeApp;
    /** What Docker Compose runs as a node, including secrets. Undefined on a Swarm, and for the lab's base image. */
    node?: ComposeNodeModel;
  }
}

export interface ComposeApp {
  folder: string;
  model: ComposeModel;
  /** The values of the variables that provide the project's secrets and configs; absent if there are none. */
  variables?: Record<string, string>;
  /** Name of the service that the nodes run: the web service or a routed service. */
  service: string;
  port: number;
  /** The ports that the relay publishes. */
  relayPorts: Port[];
  /** Whether the site needs a relay, because other containers can call the web service or it has further ports. */
  needsRelay: boolean;
  /** See {@link findFrontProxies}. A proxy that only forwards requests is not started. */
  frontProxies?: Record<string, string[]>;
  /** The proxy whose place the balancer takes, as long as the compose file has it. */
  replaced?: Replaced;
  /** The services whose replacement restarts this service's nodes. */
  restartsWith: string[];
  /** Whether other services start only when this one is healthy. */
  isAwaited: boolean;
  warnings: string[];
}

/**
 * @param appProject the setting
 * @param deployedProject the name under which the stack has deployed the project, and under which its volumes are
 * @throws pulumi.RunError with Compose's own reason, for example a line that it cannot read
 */
export function openComposeFile(file: ComposeFile, appProject: string, deployedProject?: string) {
  try {
    const opened = readCompose(file, appProject);
    const { name } = opened.model;
    const isRenamed =
      appProject === "" && deployedProject !== undefined && deployedProject !== name;
    if (!isRenamed || !isNamedAfterClone(name, file.folder)) return { file, ...opened };

    const { model, warnings } = readCompose(file, deployedProject);
    warnings.push(
      `app: the site keeps the project ${deployedProject} and its volumes, but \`docker compose\` in this folder would use ${name}; ` +
        `to make them agree, write this line into the compose file: name: ${deployedProject}`,
    );
    return { file, model, warnings };
  } catch (error) {
    return refuse(`app: ${(error as Error).message}`);
  }
}

/**
 * Builds the application and the node model for a service that runs on nodes.
 *
 * @param isRouted whether this is a service in `routes` rather than the web service
 * @throws pulumi.RunError with the reasons why nodes cannot run the service
 */
export function buildComposeApp(
  { file, model: fullModel, warnings: fileWarnings }: ReturnType<typeof openComposeFile>,
  config: LabConfig,
  isRouted: boolean,
): { app: ComposeApp; node: ComposeNodeModel } {
  // Only explicit settings override the compose file; defaults do not.
  const appPort = isSet(config, "appPort") ? config.appPort : undefined;
  const nodeMemory = isSet(config, "nodeMemory") ? config.nodeMemory : undefined;
  const name = findService(fullModel, config.appService);
  const frontProxies = findFrontProxies(fullModel, name, config.httpPort, config.replacedProxy);
  const withoutProxies = withoutReplacedProxies(fullModel, frontProxies);
  const warnings = [...fileWarnings];
  const countKey = isRouted ? `${name}: deploy.replicas` : "nodeCount";
  const model = config.appProject ? isolateCopy(withoutProxies, kindOf) : withoutProxies;
  warnings.push(...listReadOnlyFileWarnings(withoutProxies, model));
  const service = model.services[name];
  warnings.push(...listPreStartWarnings(name, service, config.nodeCount));

  const variables = readSecretVariables(file, model);
  const missing = listMissingFiles(model, service, variables);
  const problems = [
    ...[...checkServiceKeys(service, config), ...missing].map((text) => `${name}: ${text}`),
    ...checkWebServiceSharing(model, name),
  ];
  const database = findDatabaseFolder(model, name);
  if (database && config.nodeCount > 1) {
    problems.push(
      `${countKey}: got ${config.nodeCount}, expected 1, because ${name} writes to a database's folder, ${database}`,
    );
  }
  refuseIfAny(problems.map((text) => `app: ${text}`));
  const port =
    appPort ??
    findWebPort(withoutProxies.services[name]) ??
    config.rollback?.port ??
    refuse(
      `appPort: expected the port on which ${name} listens; ${formatSet(isRouted ? `appPort.${name}` : "appPort", "PORT")}`,
    );

  const isHttpPort = ({ published }: Port) => published === String(config.httpPort);
  const otherPorts = listOtherPorts(withoutProxies.services[name]).filter(
    (candidate) => !isHttpPort(candidate),
  );
  const hasHttps = config.domain + config.tlsCertificate !== "";
  const isKept = (port: Port) =>
    config.keepPorts && otherPorts.includes(port) && !(hasHttps && isTls(port));
  const relayPorts = (service.ports ?? []).filter(
    (port) => isTcp(port) && (isRouted || isKept(port)),
  );
  const closed = otherPorts.filter((candidate) => !relayPorts.includes(candidate));
  if (closed.length > 0) {
    const ports = closed.map(({ published }) => published).join(", ");
    warnings.push(
      `app: the balancer does not publish the other ports of ${name}: ${ports}. ` +
        "Visitors reach only httpPort, and httpsPort if tlsCertificate is set",
    );
  }
  const needs = Object.entries(service.depends_on ?? {});
  const app = {
    folder: file.folder,
    model,
    ...(Object.keys(variables).length > 0 && { variables }),
    service: name,
    port,
    relayPorts,
    frontProxies,
    replaced: isRouted ? undefined : findReplaced(fullModel, frontProxies),
    warnings,
    restartsWith: needs.filter(([, { restart }]) => restart).map(([needed]) => needed),
    isAwaited: Object.values(model.services).some(
      ({ depends_on: needed }) => needed?.[name]?.condition === "service_healthy",
    ),
  };
  return {
    app: { ...app, needsRelay: hasCallers(model, name) || relayPorts.length > 0 },
    node: buildSharedNodeModel(model, name, { ...config, nodeMemory }, variables),
  };
}

function kindOf(path: string) {
  const stats = statSync(path, { throwIfNoEntry: false });
  if (stats === undefined || stats.isDirectory()) return "folder";
  return stats.isFile() ? "file" : "other";
}

function findService(model: ComposeModel, wanted: string): string {
  const names = Object.keys(model.services);
  const formatCandidate = (name: string) => {
    const port = findWebPort(model.services[name]);
    return port === undefined ? name : `${name} (port ${port})`;
  };
  const refuseChoice = (text: string, candidates: string[]) =>
    refuse(
      `appService: ${text}, expected one of ${candidates.map(formatCandidate).join(", ")}; ` +
        formatSet("appService", "NAME"),
    );
  if (wanted) return names.includes(wanted) ? wanted : refuseChoice(`got ${wanted}`, names);
  const choice = chooseWebService(model);
  if ("service" in choice) return choice.service;
  if (choice.candidates.length > 0)
    return refuseChoice("several services can be the one that visitors open", choice.candidates);
  return refuse(
    `app: ${names.join(", ")} cannot be opened in a browser; ` +
      "add a service that starts your application, for example with `build: .`",
  );
}

/** Lists the keys of a service that cannot work for replicas behind a balancer. */
export function checkServiceKeys(
  { network_mode, mac_address, networks, read_only }: Service,
  { appSecrets, nodeCount }: Pick<LabConfig, "appSecrets" | "nodeCount">,
): string[] {
  const problems: string[] = [];
  if (network_mode) {
    problems.push("network_mode: the balancer reaches the nodes through the site's network");
  }
  if (read_only && Object.keys(appSecrets).length > 0) {
    problems.push(
      "read_only: Docker cannot add appSecrets to such a container; " +
        "write them into files, and name these in `secrets` of the compose file",
    );
  }
  if (nodeCount <= 1) return problems;

  const reason = "several containers of this service run, and each needs its own";
  if (mac_address) problems.push(`mac_address: ${reason}`);
  for (const [name, network] of Object.entries(networks ?? {})) {
    for (const key of Object.keys(network ?? {})) {
      if (key.endsWith("_address")) problems.push(`networks.${name}.${key}: ${reason}`);
    }
  }
  return problems;
}

/** Compose runs `pre_start` once per service, but each node is a separate service to Compose. */
function listPreStartWarnings(name: string, { pre_start }: Service, nodeCount: number): string[] {
  if (!pre_start || nodeCount === 1) return [];
  return [
    `app: ${name}: pre_start runs before each of the ${nodeCount} nodes, and for several at the same time; to run a command ` +
      `once, such as a migration, move it into a service of its own, and add that to depends_on of ${name} with ` +
      "`condition: service_completed_successfully`",
  ];
}

/** Lists the services that share a namespace or volumes with the web service, which has no single container here. */
export function checkWebServiceSharing({ services }: ComposeModel, web: string): string[] {
  const uses = (value: unknown) =>
    value === `service:${web}` ||
    (Array.isArray(value) && value.some((source) => String(source).split(":", 1)[0] === web));
  return Object.entries(services).flatMap(([name, service]) =>
    ["network_mode", "ipc", "pid", "volumes_from"]
      .filter((key) => uses(service[key]))
      .map((key) => `${name}: ${key}: expected another service than ${web}, which the nodes run`),
  );
}

/** Reads the variables that provide the services' secrets and configs, so that a preview shows when they change. */
function readSecretVariables(file: ComposeFile, model: ComposeModel): Record<string, string> {
  const used = Object.values(model.services).flatMap((service) => listUsedFiles(model, service));
  const names = new Set(used.flatMap(({ environment }) => environment ?? []));
  return names.size > 0 ? readVariables(file, [...names]) : {};
}

/** Lists the secrets and configs of a service for which nodes have no content. */
function listMissingFiles(
  model: ComposeModel,
  service: Service,
  variables: Record<string, string>,
): string[] {
  const missing: string[] = [];
  for (const { source, environment, external } of listUsedFiles(model, service)) {
    if (external) {
      missing.push(`${source}: it is external, and only a Swarm has such files`);
    } else if (environment && !(environment in variables)) {
      missing.push(`${source}: variable ${environment} is not set`);
    }
  }
  return missing;
}
