/** Derives settings from a compose file, so that visitors find the site at the same address after the migration. */
import { relative } from "node:path";
import { findDatabaseFolder } from "../compose/app";
import type { ComposeModel } from "../compose/model";
import { listSharedMounts } from "../compose/sharedData";
import { countReplicas } from "../compose/stopped";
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
import { isLoopback } from "../../lib/engine/address";
import { ALL_ADDRESSES } from "../../lib/settings/publishAddress";
import { joinAddresses } from "./addresses";
import { chooseBehindProxy, findLabelledPort, findProxyOf, listTargets } from "./behindProxy";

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
  if (chosenService)
    return deriveServiceSettings(
      model,
      findProxyOf(model, chosenService) ?? chosenService,
      chosenService,
      defaultAddress,
    );
  const entry = chooseWebService(model, true);
  if ("candidates" in entry) {
    const choices = entry.candidates.map((name) => chooseBehindProxy(model, name));
    const candidates = choices.flatMap((choice) =>
      "service" in choice ? choice.service : choice.candidates,
    );
    const proxy = entry.candidates.find((_, i) => "candidates" in choices[i]);
    return {
      ...proposeChoice(model, [...new Set(candidates)], defaultAddress),
      ...(proxy && { proxy }),
    };
  }
  const chosen = chooseBehindProxy(model, entry.service);
  if ("service" in chosen)
    return deriveServiceSettings(model, entry.service, chosen.service, defaultAddress);
  return { settings: {}, notes: [], candidates: chosen.candidates, proxy: entry.service };
}

/**
 * @param entry the service whose port visitors connect to
 * @param name the service that the nodes run: `entry` itself, or a service behind it
 */
function deriveServiceSettings(
  model: ComposeModel,
  entry: string,
  name: string,
  defaultAddress: string,
): DerivedSite {
  const proxy = readProxy(model, entry);
  const { targets } = listTargets(model, entry);
  const behind = targets.find(({ service }) => service === name);
  const isReplaced = behind !== undefined && proxy?.extras.length === 0 && proxy.service === name;
  const paths = new Map(targets.map(({ path = "", service }) => [service, path]));
  const service = model.services[name];
  const front = isReplaced ? model.services[entry] : service;
  const published =
    findPublished(front) ?? front.ports?.find((port) => isTcp(port) && port.published);
  const port = published && !isTls(published) ? published : undefined;
  // A compose file names a port once for each of its addresses.
  const bindings = (front.ports ?? []).filter(
    (mapping) =>
      isTcp(mapping) && mapping.published === port?.published && mapping.target === port?.target,
  );
  const otherPorts = isReplaced
    ? []
    : listOtherPorts(service).filter((mapping) => !bindings.includes(mapping) && isTcp(mapping));
  const { notes: addressNotes, publishAddress } = joinAddresses(bindings, defaultAddress);
  const replicas = deriveNodeCount(model, [name]);
  const kept = {
    ...replicas.settings,
    ...(port && {
      httpPort: Number(port.published),
      publishAddress,
      // Visitors must not be able to bypass the balancer.
      ...(!isLoopback(publishAddress) && { nodePorts: 0 }),
    }),
    ...(otherPorts.length > 0 && { keepPorts: true }),
  };
  const keptSettings = Object.entries(kept).map(([key, value]) => `${key} ${value}`);
  const directPort = isReplaced ? findPublished(service) : undefined;
  const appPort = behind?.port ?? port?.target ?? findLabelledPort(model, name);
  return {
    settings: {
      appService: name,
      ...(appPort && findWebPort(service) !== appPort && { appPort }),
      ...(isReplaced && { replacedProxy: entry }),
      ...(entry !== name && !port && { publishAddress: "127.0.0.1" }),
      ...kept,
    },
    notes: [
      ...(keptSettings.length > 0 ? [`As with Docker Compose: ${keptSettings.join(", ")}`] : []),
      ...addressNotes,
      ...replicas.notes,
      ...(isReplaced
        ? [
            `The balancer takes the place of ${entry}, which only passes requests on to ${name}.`,
            `It neither limits nor buffers uploads. If ${name} runs gunicorn, one slow visitor can block it. To prevent that:
  npx pulumi config set --path appEnv.GUNICORN_CMD_ARGS -- --threads=8`,
          ]
        : []),
      ...(otherPorts.some(isTls)
        ? [
            `${name} keeps handling HTTPS itself. For these visitors, ${name} sees the address of ha-relay.`,
          ]
        : []),
      ...(directPort ? [`The port ${directPort.published} of ${name} closes.`] : []),
      ...(entry !== name && !isReplaced
        ? [
            `${entry} keeps its ports and certificates. Behind it, the balancer serves ${name}: appService ${name}`,
          ]
        : []),
      ...proposeRoutes(model, [entry, name], paths),
    ],
  };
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
 * @param paths the path under which a proxy serves each service
 */
function proposeRoutes(model: ComposeModel, known: string[], paths: Map<string, string>): string[] {
  const { services } = model;
  const names = Object.keys(services).filter(
    (name) =>
      !known.includes(name) &&
      (paths.has(name) || (isPublic(services[name]) && !isLabelled(services[name]))) &&
      !isAuxiliary(name, services[name]) &&
      !findDatabaseFolder(model, name),
  );
  if (names.length === 0) return [];
  return [
    `To update ${names.join(", ")} without interruption too, route visitors there through the balancer.
Choose a path that the service knows, or a host name such as api.example.com:`,
    ...names.map(
      (name) => `  npx pulumi config set --path routes.${name} ${paths.get(name) || `/${name}`}`,
    ),
  ];
}

/** One container becomes one node, because an application that was written for one process can break on two. */
export const ONE_NODE: DerivedSite = {
  settings: { nodeCount: 1 },
  notes: [
    `The application runs on one node. With more, the site survives a crash, but nodes share no memory, such as sessions or chat rooms. To add one:
  npx pulumi config set nodeCount 2`,
  ],
};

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
  if (!written) return isDatabase ? { ...ONE_NODE, notes: [] } : ONE_NODE;
  const reason = `One node, because ${written}, and two could damage the data.
During an update, requests wait for the new version for up to 30 s.`;
  const commands = `If two containers may write at the same time, and need no shared memory, run one of these commands:
  npx pulumi config set updateOrder start-first   # two only during an update
  npx pulumi config set nodeCount 2               # always two`;
  return { ...ONE_NODE, notes: isDatabase ? [reason] : [reason, commands] };
}
