/** Finds the page that a visitor gets if a node redirects its health check, for example to a login form. */
import type { LastPage } from "../../../lib/haproxy/protocol/control";
import type { ProxyNode } from "../../../lib/haproxy/render";
import type { HealthCheck } from "../../../lib/settings/version";
import { sendCheck } from "./sendCheck";

/** A loop ends at a redirect, which is no error: the application may expect a cookie. */
const MAX_REDIRECTS = 5;
/** A page can take longer than a health check, above all for its first request. */
const TIMEOUT_MS = 10_000;

/**
 * Every request goes to the node's own address. A redirect to a host that is not the site's, such as an external login,
 * is not followed.
 *
 * @param names the site's host names
 */
export async function followRedirects(
  node: ProxyNode,
  health: HealthCheck,
  names: string[],
  signal?: AbortSignal,
): Promise<LastPage> {
  let request = { ...health, timeoutMs: TIMEOUT_MS };
  for (let followed = 0; ; followed++) {
    const { checkStatus, location } = await sendCheck(node, request, signal);
    const isRedirect = location !== undefined && checkStatus?.startsWith("3");
    const next = isRedirect && followed < MAX_REDIRECTS && resolve(location, request, names);
    if (!next) return { path: request.path, status: Number(checkStatus) || undefined };
    request = { ...request, ...next };
  }
}

/** @returns undefined if the target is outside of the site */
function resolve(location: string, request: HealthCheck, names: string[]) {
  const { host = "localhost", path, protocol = "http" } = request;
  const base = `${protocol}://${host}${path}`;
  if (!URL.canParse(location, base)) return undefined;
  const from = new URL(base);
  const to = new URL(location, base);
  const isOwnHost = to.hostname === from.hostname || names.includes(to.hostname);
  if (!isOwnHost || !["http:", "https:"].includes(to.protocol)) return undefined;
  return {
    host: to.host,
    path: to.pathname + to.search,
    protocol: to.protocol === "https:" ? ("https" as const) : ("http" as const),
  };
}
