/** The places of a site at which visitors reach another service: `/api`, `api.example.com` or `example.com/api`. */
export interface Place {
  /** Host name in lower case; empty for all. */
  host: string;
  /** Beginning of the path, without a slash at its end; empty for all. */
  path: string;
  /** What the service gets instead of this beginning; undefined if it gets the whole path. */
  to?: string;
}

/** What is expected of a value in `routes`. */
export const PLACES =
  "a path such as /api, or `/api -> /` for a service that expects paths without it, or a host name such as api.example.com; " +
  "several with commas";

/** A host name that people can register, in lower case. */
export const HOST = /^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\.)+[a-z]([a-z0-9-]*[a-z0-9])?$/;
/** haproxy.cfg can contain these characters unchanged. */
const PATH = /^(\/[\w.~%@:+!;=&*-]+)*$/;

/** @returns undefined if the text is not allowed */
export function readPlaces(text: string): Place[] | undefined {
  const found = [...text.matchAll(/([^\s,]+)(?:\s+->\s+([^\s,]+))?/g)];
  const places = found.map(([, from, to]) => readPlace(from, to));
  const isComplete = places.length > 0 && places.every((it) => it !== undefined);
  return isComplete ? places : undefined;
}

function readPlace(text: string, target?: string): Place | undefined {
  const hasHost = !text.startsWith("/");
  const full = `http://${hasHost ? "" : "all.test"}${text}`;
  if (!URL.canParse(full)) return undefined;
  const url = new URL(full);
  if (url.port || url.username || url.search || url.hash) return undefined;
  const place = { host: hasHost ? url.hostname : "", path: url.pathname.replace(/\/+$/, "") };
  const to = target?.replace(/\/+$/, "");
  const arePaths = [place.path, to ?? ""].every((path) => PATH.test(path));
  const isAllowed = (place.host === "" || HOST.test(place.host)) && arePaths;
  return isAllowed && (place.host || place.path) ? { ...place, to } : undefined;
}

export const printPlace = ({ host, path }: Place) => host + path;

/** Orders the places so that the more exact one comes first: with a host name, then with a longer path. */
export const compareExactness = (a: Place, b: Place): number =>
  Number(!a.host) - Number(!b.host) ||
  b.path.length - a.path.length ||
  (printPlace(a) < printPlace(b) ? -1 : 1);
