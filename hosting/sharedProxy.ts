/**
 * Several sites on one engine can share the public ports. The shared proxy, a container that belongs to no site, then
 * publishes these ports, and forwards each visitor to the balancer of the site whose host name is in the request.
 *
 * The proxy joins the network of each site. Docker publishes a container's ports through the network whose name sorts
 * first, so the name of the proxy's own network begins with `0`. Otherwise, adding or removing a site would interrupt
 * the others.
 *
 * IPv6 has a separate proxy, so that sites with and without IPv6 can share ports, and no site exposes another on IPv6.
 */
import { isIPv4 } from "node:net";
import type { LabConfig } from "../lib/settings/labConfig";
import { ALL_IPV4, ALL_IPV6, listAddresses } from "../lib/settings/publishAddress";
import { PROXY_PORTS } from "../lib/haproxy/ports";

/**
 * Raising this number replaces the container, which interrupts all sites. Raise it with each change of the proxy's files
 * or container: within one version, the image of any site can become the proxy's.
 */
export const SHARED_PROXY_VERSION = 2;

/** Folder in the container with one configuration file per site. */
export const SITES_FOLDER = "/var/lib/sites";

/**
 * Name of the shared proxy's container and volume. Each combination of address and ports has a separate proxy.
 *
 * @param address one of the addresses in `publishAddress`; by default, the first
 */
export function sharedProxyNameOf(
  { httpPort, httpsPort, publishAddress }: LabConfig,
  address = listAddresses(publishAddress)[0],
): string {
  return `sites-${formatAddressPart(address)}${httpPort}-${httpsPort}`;
}

function formatAddressPart(address: string): string {
  if (isIPv4(address)) return address === ALL_IPV4 ? "" : `${address}-`;
  // Container names cannot contain colons.
  return address === ALL_IPV6 ? "ipv6-" : `ipv6-${address.replaceAll(":", "-")}-`;
}

export const sharedProxyNetworkOf = (proxyName: string) => `0-${proxyName}`;

/** What the shared proxy needs to route visitors to a site. */
export interface SharedSite {
  /** Identifies the site in the messages of other sites: the balancer's container and the stack. */
  title: string;
  names: string[];
  /** Address of the balancer in the site's network. */
  address: string;
  /** Gateway of the site's network. Replaces the visitor's address if Docker has hidden the real one. */
  gateway: string;
  /** The site's network, and the shared proxy's address in it. */
  network: { name: string; address: string };
}

/** Renders a site's backends for the haproxy.cfg of the shared proxy. */
export const renderSite = ({ title, names, network, ...site }: SharedSite): string =>
  [
    `# ${JSON.stringify({ title, names, network })}`,
    ...names.map((name) => renderBackends(name, site)),
  ].join("\n");

const renderBackends = (
  name: string,
  { address, gateway }: Pick<SharedSite, "address" | "gateway">,
) => `
backend http:${name}
  mode http
  tcp-request content set-src ipv4(${gateway}) if { src "$GATEWAY" }
  option http-server-close
  server balancer ${address}:${PROXY_PORTS.http} send-proxy-v2
backend https:${name}
  mode tcp
  tcp-request content set-src ipv4(${gateway}) if { src "$GATEWAY" }
  server balancer ${address}:${PROXY_PORTS.https} send-proxy-v2
`;

/** The fields of a site that other sites can read. */
export type ListedSite = Pick<SharedSite, "title" | "names" | "network">;

/** Command that prints the first line of each site's file: a comment with the {@link ListedSite} as JSON. */
export const LIST_SITES = ["sh", "-c", `cd ${SITES_FOLDER} && grep -hm 1 "^# " *.cfg`];

/** Parses the output of {@link LIST_SITES}. */
export const parseSites = (output: string) =>
  [...output.matchAll(/^# (.*)$/gm)].map(([, site]) => JSON.parse(site) as ListedSite);
