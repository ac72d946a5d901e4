/** What a site with Docker Compose had, so that visitors find the lab at the same place. */
import { relative } from "node:path";
import { findDatabaseFolder } from "../compose/app";
import type { ComposeModel } from "../compose/model";
import { listShared } from "../compose/sharedData";
import { countCopies } from "../compose/stopped";
import { listTargets, readProxy } from "../frontProxy/detect";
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
import { chooseBehind, findProxyOf } from "./behindProxy";

/** Settings that differ from the defaults. */
export type Settings = Record<string, string | number | boolean>;

export interface Site {
  /** The settings with which the first `up` changes nothing for visitors. */
  settings: Settings;
  /** For the user. */
  notes: string[];
  /** The services among which the user has to choose. */
  candidates?: string[];
  /** The proxy in front of these. An update would take it for the web service, so the choice cannot wait. */
  proxy?: string;
}

/**
 * @param answer the web service that the user has chosen
 * @param defaultAddress where the engine publishes a port without an address
 */
export function describeSite(
  model: ComposeModel,
  answer?: string,
  defaultAddress = ALL_ADDRESSES,
): Site {
  if (answer)
    return describeService(model, findProxyOf(model, answer) ?? answer, answer, defaultAddress);
  const entry = chooseWebService(model, true);
  if ("candidates" in entry) {
    const choices = entry.candidates.map((name) => chooseBehind(model, name));
    const candidates = choices.flatMap((choice) =>
      "service" in choice ? choice.service : choice.candidates,
    );
    return describeChoice(model, [...new Set(candidates)], defaultAddress);
  }
  const chosen = chooseBehind(model, entry.service);
  if ("service" in chosen)
    return describeService(model, entry.service, chosen.service, defaultAddress);
  return { settings: {}, notes: [], candidates: chosen.candidates, proxy: entry.service };
}

/**
 * @param entry the service at whose port visitors arrive
 * @param name the service that the nodes run: the same, or one to which it leads
 */
function describeService(
  model: ComposeModel,
  entry: string,
  name: string,
  defaultAddress: string,
): Site {
  const proxy = readProxy(model, entry);
  const targets = listTargets(model, entry);
  const behind = targets.find(({ service }) => service === name);
  const isReplaced = behind !== undefined && proxy?.more.length === 0 && proxy.service === name;
  const paths = new Map(targets.map(({ path, service }) => [service, path]));
  const service = model.services[name];
  const front = isReplaced ? model.services[entry] : service;
  const open = findPublished(front) ?? front.ports?.find((port) => isTcp(port) && port.published);
  const port = open && !isTls(open) ? open : undefined;
  // A compose file names a port once for each of its addresses.
  const bindings = (front.ports ?? []).filter(
    (it) => isTcp(it) && it.published === port?.published && it.target === port?.target,
  );
  const others = isReplaced
    ? []
    : listOtherPorts(service).filter((it) => !bindings.includes(it) && isTcp(it));
  const { notes: closing, publishAddress } = joinAddresses(bindings, defaultAddress);
  const copies = describeCopies(model, [name]);
  const kept = {
    ...copies.settings,
    ...(port && {
      httpPort: Number(port.published),
      publishAddress,
      // Nobody should pass by the balancer.
      ...(!isLoopback(publishAddress) && { nodePorts: 0 }),
    }),
    ...(others.length > 0 && { keepPorts: true }),
  };
  const list = Object.entries(kept).map(([key, value]) => `${key} ${value}`);
  const own = isReplaced ? findPublished(service) : undefined;
  const appPort = behind?.port ?? port?.target;
  return {
    settings: {
      appService: name,
      ...(appPort && findWebPort(service) !== appPort && { appPort }),
      ...(isReplaced && { replacedProxy: entry }),
      ...(behind && !port && { publishAddress: "127.0.0.1" }),
      ...kept,
    },
    notes: [
      ...(list.length > 0 ? [`As with Docker Compose: ${list.join(", ")}`] : []),
      ...closing,
      ...copies.notes,
      ...(isReplaced
        ? [
            `The balancer takes the place of ${entry}, which only passes requests on to ${name}.`,
            `It neither limits uploads nor waits for their end. If ${name} runs gunicorn, one slow visitor can stop it. This helps:
  npx pulumi config set --path appEnv.GUNICORN_CMD_ARGS -- --threads=8`,
          ]
        : []),
      ...(others.some(isTls)
        ? [`HTTPS stays that of ${name}. For these visitors, ${name} sees the address of ha-relay.`]
        : []),
      ...(own ? [`The port ${own.published} of ${name} closes.`] : []),
      ...(behind && !isReplaced
        ? [
            `${entry} keeps its ports and certificates. Behind it, the balancer serves ${name}: appService ${name}`,
          ]
        : []),
      ...proposeRoutes(model, [entry, name], paths),
    ],
  };
}

/** The user still has to choose one of the candidates. */
function describeChoice(model: ComposeModel, candidates: string[], defaultAddress: string): Site {
  const { notes, settings } = describeCopies(model, candidates);
  const [first] = candidates;
  if (!first) return { notes, settings };
  const commands = Object.entries(describeSite(model, first, defaultAddress).settings).map(
    ([key, value]) => `  npx pulumi config set ${key} ${value}`,
  );
  const choice = `Several services can be the one that visitors open: ${candidates.join(", ")}. To choose ${first}:`;
  return { settings, notes: [choice, ...commands, ...notes], candidates };
}

/**
 * Names the commands that lead visitors to other services.
 *
 * @param known the services that visitors reach without a route
 * @param paths of the services to which a proxy leads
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
    `To update ${names.join(", ")} without interruption too, let the balancer lead visitors there.
Choose a path that the service knows, or a host name such as api.example.com:`,
    ...names.map(
      (name) => `  npx pulumi config set --path routes.${name} ${paths.get(name) || `/${name}`}`,
    ),
  ];
}

/** One node if a service writes to data that several nodes would share, unless the file asks for several. */
function describeCopies(model: ComposeModel, names: string[]): Site {
  const isDatabase = names.some((name) => findDatabaseFolder(model, name));
  const wanted = names.length === 1 && !isDatabase && countCopies(model.services[names[0]]);
  if (wanted) return { settings: { nodeCount: wanted }, notes: [] };
  const [written] = names.flatMap((name) =>
    listShared(model.services[name]).map(({ type, source }) => {
      const place = type === "volume" ? `the volume ${source}` : `./${relative("", source)}`;
      return `${name} writes to ${place}`;
    }),
  );
  if (!written) return { settings: isDatabase ? { nodeCount: 1 } : {}, notes: [] };
  const reason = `One node, because ${written}, and two could damage the data.
During an update, requests wait for the new version, and fail after 6 s.`;
  const commands = `If two containers may write at the same time, run one of these commands:
  npx pulumi config set updateOrder start-first   # two only during an update
  npx pulumi config set nodeCount 2               # always two`;
  return { settings: { nodeCount: 1 }, notes: isDatabase ? [reason] : [reason, commands] };
}
