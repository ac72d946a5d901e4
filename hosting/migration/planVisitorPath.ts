/** Chooses the requests with which rollout/visitorPath.ts tries the proxies in front of a service. */
import type { Visit } from "../../lib/haproxy/protocol/visit";
import type { FrontProxy, VisitorPath } from "../../rollout/visitorPath";
import type { ComposeApp } from "../compose/app";
import type { Service } from "../compose/model";
import { isFrontProxy, isLabelled, isTcp } from "../compose/webService";
import { readProxyConfig } from "../frontProxy/config";
import { ALL_REQUESTS, type RequestScope } from "../frontProxy/config/directives";
import { isTunnel } from "../frontProxy/visitorPaths";

/** Pages per proxy. Each is requested on each port, with and without TLS. */
const MAX_PAGES = 4;

/**
 * @param served the services that nodes run, beginning with the web service
 * @returns undefined if visitors come straight to the balancer
 */
export function planVisitorPath(app: ComposeApp, served: string[]): VisitorPath | undefined {
  const { model, replaced, service } = app;
  const { name: project, services } = model;
  const proxies = listProxies(app, served);
  if (replaced?.port) {
    const visits = listVisits(replaced.config.upstreams, [replaced.port]);
    proxies.push({
      service: replaced.service,
      isReplaced: true,
      visits: visits.filter(({ isTls }) => !isTls),
    });
  }
  if (proxies.length > 0) return { project, proxies };

  const tunnel = Object.keys(services).find((name) => isTunnel(services[name]));
  if (tunnel && service === served[0]) return { project, proxies, outside: `the tunnel ${tunnel}` };
  const outside = `the proxy that reads the labels of ${service}`;
  return isLabelled(services[service]) ? { project, proxies, outside } : undefined;
}

/** The proxies that stay in front of a service. Those with a published port are the outermost ones. */
function listProxies({ model, service }: ComposeApp, served: string[]): FrontProxy[] {
  const { services } = model;
  const names = Object.keys(services).filter(
    (name) => !served.includes(name) && isFrontProxy(services[name]),
  );
  const configs = new Map(names.map((name) => [name, readProxyConfig(model, name)]));
  const scopes = new Map<string, RequestScope[]>();
  const targets = new Set([service]);
  for (const target of targets) {
    for (const [name, { upstreams }] of configs) {
      const leading = upstreams.filter((upstream) => upstream.service === target);
      if (leading.length === 0 || scopes.has(name)) continue;
      scopes.set(name, leading);
      targets.add(name);
    }
  }
  if (scopes.size === 0 && service === served[0]) {
    for (const [name, { obstacles }] of configs) {
      if (obstacles.some(({ isUnread }) => isUnread)) scopes.set(name, []);
    }
  }

  const published = [...scopes].filter(([name]) => listPublished(services[name]).length > 0);
  return (published.length > 0 ? published : [...scopes]).map(([name, known]) => {
    const ports = listPublished(services[name]);
    return { service: name, visits: listVisits(known, ports.length > 0 ? ports : [80, 443]) };
  });
}

/** The first few ports, because a proxy can publish a whole range. */
const listPublished = ({ ports = [] }: Service) =>
  [...new Set(ports.filter(isTcp).map(({ target }) => target))].slice(0, 6);

function listVisits(scopes: RequestScope[], ports: number[]): Visit[] {
  const pages = new Map<string, Pick<Visit, "host" | "path">>();
  const lengthOf = ({ path = "" }: RequestScope) => path.length;
  const sorted = [...scopes].sort((a, b) => lengthOf(a) - lengthOf(b));
  for (const { names, path = "" } of sorted.length > 0 ? sorted : [ALL_REQUESTS]) {
    for (const host of names.length > 0 ? names : ["localhost"]) {
      pages.set(host + path, { host, path: `${path}/` });
    }
  }
  const visits: Visit[] = [];
  for (const page of [...pages.values()].slice(0, MAX_PAGES)) {
    for (const port of ports) {
      visits.push({ ...page, port, isTls: false }, { ...page, port, isTls: true });
    }
  }
  return visits;
}
