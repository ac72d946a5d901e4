/** Finds problems that would make the services of a compose file fail, or write to data that is already in use. */
import type Docker from "dockerode";
import { hasProcesses } from "../../lib/engine/containerState";
import type { ComposeApp } from "../compose/app";
import { serviceOf } from "../compose/containers";
import { listWritable } from "../compose/sharedData";
import { nameOf } from "../../lib/engine/containerName";
import { containersOf } from "../../lib/plan/topology";
import { collides, keyOf, type DeclaredLab, type Host, type HostPort } from "../../lib/checks/host";
import { formatWithStack } from "../../lib/checks/messages";
import { formatShortList } from "../../lib/text/formatList";
import { findHolder } from "../../lib/checks/checkPorts";
import { formatSet } from "../../lib/settings/hints";

/** Host names of the site's own containers in the site's network. */
const RESERVED_NAME = /^(ha|logs|members|s\d+)$/;

/** @param nodes names of the containers that `listNodes` finds */
export const findComposeProblems = (lab: DeclaredLab, host: Host, nodes: string[]): string[] => {
  const app = lab.topology.app.compose!;
  return [
    ...checkServiceNames(app),
    ...checkOwner(lab, app, host, nodes),
    ...checkData(lab, app, host),
    ...checkPublished(lab, app, host),
  ];
};

/**
 * The host without the ports and data that a project's containers hold, because the site or the recreated containers
 * take them over. A container of `docker compose run` keeps its ports.
 */
export function withoutProject(
  host: Host,
  project: string,
  containers: Pick<Docker.ContainerInfo, "Id" | "Names" | "Labels">[],
): Host {
  const serviceByContainer = new Map(
    containers.map((container) => [nameOf(container), serviceOf(container, project)]),
  );
  const release = (container: Host["containers"][number]) => {
    if (!serviceByContainer.has(container.name)) return container;
    const isService = Boolean(serviceByContainer.get(container.name));
    return { ...container, own: container.own || isService, writableSources: [] };
  };
  return { ...host, containers: host.containers.map(release) };
}

function checkServiceNames({ model }: ComposeApp): string[] {
  const names = new Set<string>();
  for (const [name, service] of Object.entries(model.services)) {
    names.add(name);
    if (service.container_name) names.add(service.container_name);
    for (const network of Object.values(service.networks ?? {})) {
      for (const alias of network?.aliases ?? []) names.add(alias);
    }
  }
  return [...names]
    .filter((name) => RESERVED_NAME.test(name))
    .map((name) => `app: the site itself uses the name ${name}; give the service another name`);
}

/** Refuses a project that another site already runs. */
function checkOwner(
  { config }: DeclaredLab,
  { model }: ComposeApp,
  { containers }: Host,
  nodes: string[],
): string[] {
  const other = containers.find(({ name, own }) => !own && nodes.includes(name));
  if (other === undefined) return [];
  return [
    `appProject: ${formatWithStack(other, config)} already uses the services of ${model.name}; ` +
      `for a copy with its own data, run: ${formatSet("appProject", "NAME")}`,
  ];
}

/** Refuses data that a running container outside the project also writes to. Two databases would corrupt it. */
function checkData({ config }: DeclaredLab, app: ComposeApp, { containers }: Host): string[] {
  const { model, service: web } = app;
  const outside = containers.filter(({ own, state }) => !own && hasProcesses(state));
  const problems: string[] = [];
  for (const [name, service] of Object.entries(model.services)) {
    if (name === web) continue;
    for (const source of listWritable(service, model)) {
      const writer = outside.find(({ writableSources = [] }) => writableSources.includes(source));
      if (writer === undefined) continue;
      const holder = formatWithStack(writer, config);
      problems.push(
        `app: ${name} would write to ${source} while ${holder} does; if no site needs that container, first run: docker stop ${writer.name}`,
      );
    }
  }
  return problems;
}

/** A host port, and the service that publishes it. */
export interface ServicePort extends HostPort {
  name: string;
}

/** The fixed TCP ports that the services publish; for the web service, only the relay's ports. Ranges are skipped. */
export function listPublished({ relayPorts, model, service: web }: ComposeApp): ServicePort[] {
  const fixed: ServicePort[] = [];
  for (const [name, service] of Object.entries(model.services)) {
    const ports = name === web ? relayPorts : (service.ports ?? []);
    for (const { host_ip: ip = "0.0.0.0", protocol, published = "" } of ports) {
      if (protocol === "udp" || !/^\d+$/.test(published)) continue;
      fixed.push({ name, ip, port: Number(published) });
    }
  }
  return fixed;
}

function checkPublished({ config, topology }: DeclaredLab, app: ComposeApp, host: Host): string[] {
  const sitePorts = containersOf(topology).flatMap(({ name, ports }) =>
    ports.map(({ ip, external }) => ({ name, ip, port: external })),
  );
  return listPublished(app).flatMap(({ name, ...wanted }) => {
    const conflict = sitePorts.find((port) => collides(port, wanted));
    const extras = app.frontProxies?.[name];
    const hint = extras
      ? `it does not replace ${formatShortList(extras)}; remove ${name} from the compose file, or let the nodes run it: ` +
        formatSet("appService", name)
      : "remove this port from the compose file, or set httpPort, statsPort, adminPort or nodePorts to another one";
    const holder = conflict
      ? `the site's ${conflict.name} does too; ${hint}`
      : findHolder(wanted, config, host);
    return holder ? [`app: ${name} publishes ${keyOf(wanted)}, but ${holder}`] : [];
  });
}
