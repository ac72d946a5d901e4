/** A route by which visitors reach another service: `/api`, `api.example.com` or `example.com/api`. */
export interface Route {
  /** Host name in lower case; empty for all. */
  host: string;
  /** Path prefix, without a trailing slash; empty for all. */
  path: string;
  /** What replaces the prefix; undefined if the service receives the path unchanged. */
  to?: string;
}

/** What is expected of a value in `routes`. */
export const EXPECTED_ROUTES =
  "a path such as /api, or `/api -> /` for a service that expects paths without it, or a host name such as api.example.com; " +
  "several with commas";

/** A fully qualified domain name, in lower case. */
export const HOST = /^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\.)+[a-z]([a-z0-9-]*[a-z0-9])?$/;
/** These characters need no escaping in haproxy.cfg. */
const PATH = /^(\/[\w.~%@:+!;=&*-]+)*$/;

/** @returns undefined if the text is invalid */
export function parseRoutes(text: string): Route[] | undefined {
  const matches = [...text.matchAll(/([^\s,]+)(?:\s+->\s+([^\s,]+))?/g)];
  const routes = matches.map(([, from, to]) => parseRoute(from, to));
  const isComplete = routes.length > 0 && routes.every((route) => route !== undefined);
  return isComplete ? routes : undefined;
}

function parseRoute(text: string, target?: string): Route | undefined {
  const hasHost = !text.startsWith("/");
  const full = `http://${hasHost ? "" : "all.test"}${text}`;
  if (!URL.canParse(full)) return undefined;
  const url = new URL(full);
  if (url.port || url.username || url.search || url.hash) return undefined;
  const route = { host: hasHost ? url.hostname : "", path: url.pathname.replace(/\/+$/, "") };
  const to = target?.replace(/\/+$/, "");
  const arePaths = [route.path, to ?? ""].every((path) => PATH.test(path));
  const isAllowed = (route.host === "" || HOST.test(route.host)) && arePaths;
  return isAllowed && (route.host || route.path) ? { ...route, to } : undefined;
}

/** The routes in the setting `routes`, each with the suffix of its service; see nodeName.ts. */
export const listSiteRoutes = (routes: Record<string, string>) =>
  Object.entries(routes).flatMap(([service, text]) =>
    parseRoutes(text)!.map((route) => ({ ...route, suffix: `.${service}` })),
  );

/** The host names of a public site: those in `domain`, and then those in its routes. */
export const listSiteNames = (domain: string, routes: Route[]): string[] =>
  domain ? [...new Set([...domain.split(","), ...routes.flatMap(({ host }) => host || [])])] : [];

export const formatRoute = ({ host, path }: Route) => host + path;

/** Sorts the more specific route first: one with a host name, then the one with the longer path. */
export const compareSpecificity = (a: Route, b: Route): number =>
  Number(!a.host) - Number(!b.host) ||
  b.path.length - a.path.length ||
  (formatRoute(a) < formatRoute(b) ? -1 : 1);
