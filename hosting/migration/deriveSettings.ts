/** Derives settings from a compose file, so that visitors find the site at the same address after the migration. */
import { quoteForShell } from "../../lib/text/quoteForShell";
import { relative } from "node:path";
import { countReplicas, type ComposeModel, type Port, type Service } from "../compose/model";
import { findDatabaseFolder, isWritable, listSharedMounts } from "../compose/sharedData";
import { readProxy } from "../frontProxy/detect";
import {
  chooseWebService,
  findPublished,
  findWebPort,
  isAuxiliary,
  isLabelled,
  isPublic,
  isTcp,
  isTls,
  listOtherPorts,
} from "../compose/webService";
import { formatSet } from "../../lib/settings/hints";
import { ALL_ADDRESSES } from "../../lib/settings/publishAddress";
import { pathOfPage } from "../../lib/text/pathOfPage";
import { assignRoles } from "../release/roles";
import { joinAddresses } from "./addresses";
import {
  chooseBehindProxy,
  findLabelledPort,
  findProxyOf,
  listCgiServices,
  listTargets,
  type Target,
} from "./behindProxy";

/** Settings that differ from the defaults. */
export type DerivedSettings = Record<string, string | number | boolean>;

export interface DerivedSite {
  /** The settings with which the first `up` changes nothing for visitors. */
  settings: DerivedSettings;
  /** Explanations to show to the user. */
  notes: string[];
  /** The services among which the user has to choose. */
  candidates?: string[];
  /** The proxy in front of the candidates. An update would mistake it for the web service, so the choice is urgent. */
  proxy?: string;
}

/**
 * @param chosenService the web service that the user has chosen
 * @param defaultAddress where the engine publishes a port that has no explicit address
 */
export function deriveSiteSettings(
  model: ComposeModel,
  chosenService?: string,
  defaultAddress = ALL_ADDRESSES,
): DerivedSite {
  if (chosenService) {
    const entry = findProxyOf(model, chosenService) ?? chosenService;
    return deriveServiceSettings(model, entry, chosenService, defaultAddress);
  }

  const entry = chooseWebService(model, true);
  if ("service" in entry) {
    const chosen = chooseBehindProxy(model, entry.service);
    if ("service" in chosen) {
      return deriveServiceSettings(model, entry.service, chosen.service, defaultAddress);
    }
    return { settings: {}, notes: [], candidates: chosen.candidates, proxy: entry.service };
  }

  const candidates = new Set<string>();
  let proxy: string | undefined;
  for (const name of entry.candidates) {
    const choice = chooseBehindProxy(model, name);
    if ("service" in choice) {
      candidates.add(choice.service);
    } else {
      for (const candidate of choice.candidates) candidates.add(candidate);
      proxy ??= name;
    }
  }
  const proposal = proposeChoice(model, [...candidates], defaultAddress);
  if (proxy) proposal.proxy = proxy;
  return proposal;
}

/** How visitors reach a service under Docker Compose. */
interface Access {
  /** The service whose port visitors connect to. */
  entry: string;
  /** The service that the nodes run: `entry` itself, or a service behind it. */
  name: string;
  /** Whether `entry` is a proxy that only passes requests on, so that the balancer takes its place. */
  replacesProxy: boolean;
  /** The HTTP port that the balancer takes over, if there is one. */
  port?: Port;
  /** The mappings of that port. A compose file names a port once for each of its addresses. */
  bindings: Port[];
  /** The other TCP ports that the service keeps. */
  otherPorts: Port[];
  /** The port on which the service listens, if the compose file or the proxy says so. */
  appPort?: number;
  /** Where the proxy forwards requests, the shortest path first. */
  targets: Target[];
}

function findAccess(model: ComposeModel, entry: string, name: string): Access {
  const proxy = readProxy(model, entry);
  const { targets } = listTargets(model, entry);
  const behind = targets.find(({ service }) => service === name);
  const replacesProxy =
    behind !== undefined && proxy?.extras.length === 0 && proxy.service === name;

  const front = model.services[replacesProxy ? entry : name];
  const tcpPorts = (front.ports ?? []).filter(isTcp);
  const published = findPublished(front) ?? tcpPorts.find((mapping) => mapping.published);
  const port = published && !isTls(published) ? published : undefined;
  const bindings = tcpPorts.filter(
    (mapping) => mapping.published === port?.published && mapping.target === port?.target,
  );
  const otherPorts = replacesProxy ? [] : listOtherPorts(front);
  return {
    entry,
    name,
    replacesProxy,
    port,
    bindings,
    otherPorts: otherPorts.filter((mapping) => isTcp(mapping) && !bindings.includes(mapping)),
    appPort: behind?.port ?? port?.target ?? findLabelledPort(model, name),
    targets,
  };
}

function deriveServiceSettings(
  model: ComposeModel,
  entry: string,
  name: string,
  defaultAddress: string,
): DerivedSite {
  const access = findAccess(model, entry, name);
  const { appPort, replacesProxy, port, targets } = access;
  const settings: DerivedSettings = { appService: name };
  if (appPort && appPort !== findWebPort(model.services[name])) settings.appPort = appPort;
  if (replacesProxy) {
    settings.replacedProxy = entry;
    settings.accessLog = true;
  }
  if (entry !== name && !port) settings.publishAddress = "127.0.0.1";

  const kept = keepComposeSettings(model, access, defaultAddress);
  return {
    settings: { ...settings, ...kept.settings },
    notes: [
      `The nodes run the service ${name}.`,
      ...formatRoles(model, name, replacesProxy ? entry : undefined),
      ...kept.notes,
      ...explainAccess(model, access),
      ...proposeRoutes(model, [entry, name], targets),
      ...listCgiWarnings(model, name),
    ],
  };
}

/** One line, if Docker Compose keeps any service. */
function formatRoles(model: ComposeModel, web: string, replacedProxy?: string): string[] {
  const roles = Object.entries(assignRoles({ model, nodeServices: [web] }, {}))
    .filter(([name]) => name !== web && name !== replacedProxy)
    .map(([name, { kind }]) => `${name} (${kind})`);
  return roles.length > 0 ? [`Roles: ${roles.join(", ")}.`] : [];
}

/** @param name the service that the nodes run */
function listCgiWarnings(model: ComposeModel, name: string): string[] {
  return listCgiServices(model).map(({ proxy, service }) => {
    const effect =
      service === name
        ? `the nodes fail their health check unless ${service} also speaks HTTP`
        : `${service} gets no rolling update, no checks and no rollback`;
    return `warning: ${proxy} calls ${service} over FastCGI or uwsgi, so ${effect}. To change that, read "PHP-FPM and uWSGI" in:
  ${pathOfPage("switching")}`;
  });
}

/** The settings that keep the number of containers and the ports as they are. */
function keepComposeSettings(
  model: ComposeModel,
  { name, port, bindings, otherPorts }: Access,
  defaultAddress: string,
): DerivedSite {
  const addresses = joinAddresses(bindings, defaultAddress);
  const replicas = deriveNodeCount(model, [name]);
  const settings = { ...replicas.settings };
  if (port) {
    settings.httpPort = Number(port.published);
    settings.publishAddress = addresses.publishAddress;
  }
  if (otherPorts.length > 0) settings.keepPorts = true;

  const listed = Object.entries(settings).map(([key, value]) => `${key} ${value}`);
  const summary = `As with Docker Compose: ${listed.join(", ")}`;
  return { settings, notes: [summary, ...addresses.notes, ...replicas.notes] };
}

/** Tells the user what becomes of the proxy and of the service's other ports. */
function explainAccess(
  model: ComposeModel,
  { entry, name, replacesProxy, otherPorts }: Access,
): string[] {
  const notes: string[] = [];
  if (replacesProxy) {
    notes.push(
      `The balancer takes the place of ${entry}, which only passes requests on to ${name}.`,
      "It logs each request, without the query string: npx scaling-lab logs ha",
      `It neither limits nor buffers uploads. If ${name} runs gunicorn, one slow visitor can block it. To prevent that:
  npx pulumi config set --path appEnv.GUNICORN_CMD_ARGS -- --threads=8`,
    );
    const directPort = findPublished(model.services[name]);
    if (directPort) notes.push(`The port ${directPort.published} of ${name} closes.`);
    return notes;
  }
  if (otherPorts.some(isTls)) {
    notes.push(
      `${name} keeps handling HTTPS itself. For these visitors, ${name} sees the address of ha-relay.`,
    );
  }
  if (entry !== name) {
    notes.push(
      `${entry} keeps its ports and certificates. Behind it, the balancer serves ${name}: appService ${name}`,
    );
  }
  return notes;
}

/** The result if the user still has to choose among the candidates. */
function proposeChoice(
  model: ComposeModel,
  candidates: string[],
  defaultAddress: string,
): DerivedSite {
  const { notes, settings } = deriveNodeCount(model, candidates);
  const [first] = candidates;
  if (!first) return { notes, settings };
  const commands = Object.entries(deriveSiteSettings(model, first, defaultAddress).settings).map(
    ([key, value]) => `  npx pulumi config set ${key} ${value}`,
  );
  const choice = `Several services can be the one that visitors open: ${candidates.join(", ")}. To choose ${first}:`;
  return { settings, notes: [choice, ...commands, ...notes], candidates };
}

/**
 * Suggests the commands that add routes to other services.
 *
 * @param known the services that visitors reach without a route
 */
function proposeRoutes(model: ComposeModel, known: string[], targets: Target[]): string[] {
  const { services } = model;
  const names = Object.keys(services).filter(
    (name) =>
      !known.includes(name) &&
      (targets.some(({ service }) => service === name) ||
        (isPublic(services[name]) && !isLabelled(services[name]))) &&
      !isAuxiliary(name, services[name]) &&
      !findDatabaseFolder(model, name),
  );
  if (names.length === 0) return [];
  return [
    `To update ${names.join(", ")} without interruption too, route visitors there through the balancer.
Choose a path that the service knows, or a host name such as api.example.com:`,
    ...names.flatMap((name) => listRouteCommands(name, services[name], targets)),
  ];
}

/** A proxy can use several ports of a service, so the path and the port come from the same rule. */
function listRouteCommands(name: string, service: Service, targets: Target[]): string[] {
  const own = targets.filter((target) => target.service === name);
  const { path, port } = own.find((target) => target.path) ?? own[0] ?? {};
  const commands = [formatSet(`routes.${name}`, quoteForShell(path || `/${name}`))];
  const declared = findWebPort(service);
  if (port ? port !== declared : declared === undefined) {
    commands.push(formatSet(`appPort.${name}`, port ?? "PORT"));
  }
  return commands.map((command) => `  ${command}`);
}

/** One container becomes one node, because an application that was written for one process can break on two. */
export const ONE_NODE: DerivedSite = {
  settings: { nodeCount: 1 },
  notes: [
    `The application runs on one node. With more, the site survives a crash, but nodes share no memory, such as sessions or chat rooms. To add one:
  npx pulumi config set nodeCount 2`,
  ],
};

const STOP_FIRST_COST =
  "Updates are stop-first: requests wait up to 30 s for the new version, and a broken release can take the site down for a minute or more, or stay deployed if only some pages fail.";
const START_FIRST_HINT = `If its volumes hold only uploads, and two versions may run at once, start-first checks a release while the old one still serves:
  npx pulumi config set updateOrder start-first`;
const SECOND_NODE_HINT = `Only if two containers may always write there, which rules out SQLite, and need no shared memory:
  npx pulumi config set nodeCount 2`;

/** Keeps the number of containers that Docker Compose runs. A database always gets one node. */
function deriveNodeCount(model: ComposeModel, names: string[]): DerivedSite {
  const isDatabase = names.some((name) => findDatabaseFolder(model, name));
  const replicas = (names.length === 1 && countReplicas(model.services[names[0]])) || 1;
  if (replicas > 1 && !isDatabase) return { settings: { nodeCount: replicas }, notes: [] };
  const [written] = names.flatMap((name) =>
    listSharedMounts(model.services[name]).map(({ type, source }) => {
      const location = type === "volume" ? `the volume ${source}` : `./${relative("", source)}`;
      return `${name} writes to ${location}`;
    }),
  );
  const services = names.map((name) => model.services[name]);
  const order = services.some(stopsFirst) ? [STOP_FIRST_COST] : [];
  if (order.length > 0 && !isDatabase) order.push(START_FIRST_HINT);
  if (!written) return { ...ONE_NODE, notes: isDatabase ? order : [...ONE_NODE.notes, ...order] };
  const notes = [`One node, because ${written}, and two could damage the data.`, ...order];
  if (!isDatabase) notes.push(SECOND_NODE_HINT);
  return { ...ONE_NODE, notes };
}

/** Predicts what rollout/checks/planSpares.ts decides for a single node. */
function stopsFirst({ allVolumes, deploy, volumes = [] }: Service): boolean {
  const order = deploy?.update_config?.order;
  if (order) return order === "stop-first";
  return (allVolumes ?? volumes).some(isWritable);
}
