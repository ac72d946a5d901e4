/** Requests the site the way visitors do: through the proxies of the compose file. */
import { connectDocker } from "../lib/engine/connect";
import { ignoreStopped } from "../lib/engine/errors";
import { readLogs } from "../lib/engine/logs";
import { poll } from "../lib/engine/poll";
import { removeContainer } from "../lib/engine/remove";
import { PROXY_PORTS } from "../lib/haproxy/ports";
import type { Visit, VisitResult } from "../lib/haproxy/protocol/visit";

export interface FrontProxy {
  /** Name of the proxy's service. */
  service: string;
  /** Set if the balancer takes over the proxy's port. */
  isReplaced?: true;
  visits: Visit[];
}

/** What is in front of one service. */
export interface VisitorPath {
  /** Name of the Compose project. */
  project: string;
  proxies: FrontProxy[];
  /** Names a proxy or a tunnel that cannot be tried, because the project does not have its entry. */
  outside?: string;
}

/** The results of the visits, by proxy. A proxy that does not run has none. */
export type PathResults = Record<string, VisitResult[]>;

export interface Visitor {
  /** The balancer's image, which sends the requests. */
  image: string;
  /** Name of the balancer's container, once it has taken over from a replaced proxy. */
  balancer?: string;
}

/** Traefik needs a few seconds to notice a new container. In a migration that fails, the site is down for this long. */
const CONFIRM_WITHIN_MS = 20_000;
/** With these statuses, an access rule or a rate limit refuses a request that has arrived. */
const REFUSALS = [401, 403, 429];

/** The containers of a proxy, including stopped ones. */
export const listProxyContainers = ({ project }: VisitorPath, { service }: FrontProxy) =>
  connectDocker().listContainers({
    all: true,
    filters: {
      label: [
        `com.docker.compose.project=${project}`,
        `com.docker.compose.service=${service}`,
        "com.docker.compose.oneoff=False",
      ],
    },
  });

/** Sends each request of a path once. */
export async function tryPath(
  path: VisitorPath,
  { balancer, image }: Visitor,
): Promise<PathResults> {
  const results: PathResults = {};
  for (const proxy of path.proxies) {
    const { isReplaced, service, visits } = proxy;
    if (isReplaced && balancer) {
      const direct = visits.map((visit) => ({ ...visit, port: PROXY_PORTS.http }));
      const responses = await sendFrom(balancer, direct, image);
      results[service] = responses.map(({ status }) => ({ status, isViaBalancer: status > 0 }));
    } else {
      const containers = await listProxyContainers(path, proxy);
      const container = containers.find(({ State }) => State === "running");
      results[service] = container ? await sendFrom(container.Id, visits, image) : [];
    }
  }
  return results;
}

/**
 * Tries a path until it leads to the balancer and nothing is broken, or until the time is up.
 *
 * @param before the results before a migration
 */
export function awaitPath(
  path: VisitorPath,
  visitor: Visitor,
  before: PathResults = {},
  signal?: AbortSignal,
): Promise<PathResults> {
  const isSettled = (after: PathResults) =>
    findBroken(path, before, after) === undefined &&
    Object.values(after).every((results) => results.length === 0 || results.some(isViaBalancer));
  const options = { everyMs: 1000, withinMs: CONFIRM_WITHIN_MS, signal };
  return poll(() => tryPath(path, visitor), isSettled, options);
}

const isViaBalancer = (result: VisitResult) => result.isViaBalancer;

/** Describes the first request that worked before and fails now. */
export function findBroken(path: VisitorPath, before: PathResults, after: PathResults) {
  for (const { service, visits } of path.proxies) {
    for (const [i, { status: was }] of (before[service] ?? []).entries()) {
      const status = after[service][i]?.status ?? 0;
      const isRejected = was < 400 && status >= 400 && !REFUSALS.includes(status);
      if (isFailure(was) || !(isFailure(status) || isRejected)) continue;
      const now = status ? `returns ${status}` : "gets no response";
      return `through ${service}, ${formatVisit(visits[i])} returned ${was} before the switch, and now ${now}`;
    }
  }
  return undefined;
}

const isFailure = (status: number) => status === 0 || status >= 500;

const formatVisit = ({ host, isTls, path }: Visit) => `http${isTls ? "s" : ""}://${host}${path}`;

/** Says why it is not known that visitors reach the balancer; undefined if they do. */
export function explainUnconfirmed(path: VisitorPath, after: PathResults): string | undefined {
  if (path.outside) return `${path.outside} cannot be tried from this project`;
  for (const { service, visits } of path.proxies) {
    const results = after[service];
    if (results.length === 0) return `the proxy ${service} does not run`;
    if (results.some(isViaBalancer)) continue;
    // An error of the proxy says more than its redirect to HTTPS.
    const status = Math.max(...results.map((result) => result.status));
    const shown = formatVisit(visits[results.findIndex((result) => result.status === status)]);
    const outcome = status ? `returns ${status}` : "gets no response";
    return `no request through ${service} has reached the balancer; ${shown} ${outcome}`;
  }
  return undefined;
}

/** @returns nothing if the container stops meanwhile */
async function sendFrom(container: string, visits: Visit[], image: string): Promise<VisitResult[]> {
  const sender = await connectDocker().createContainer({
    Image: image,
    Entrypoint: ["node", "/opt/configurator/configurator.js", "visit"],
    Cmd: [JSON.stringify(visits)],
    // The engine's default driver may not let anyone read the log.
    HostConfig: {
      NetworkMode: `container:${container}`,
      LogConfig: { Type: "json-file", Config: {} },
    },
  });
  try {
    await sender.start();
    const { StatusCode } = (await sender.wait()) as { StatusCode: number };
    const output = await readLogs(sender);
    if (StatusCode !== 0) throw new Error(`could not send a request through the proxy: ${output}`);
    return JSON.parse(output) as VisitResult[];
  } catch (error) {
    return ignoreStopped(error) ?? [];
  } finally {
    await removeContainer(sender);
  }
}
