/**
 * Several sites on one engine can share the ports for visitors. A container, the entrance, then has these ports. It leads each
 * visitor to the balancer of the site whose host name is in the request, and belongs to no site.
 *
 * It joins the network of each site. Docker publishes its ports through the network whose name comes first in the alphabet, so
 * its own one begins with `0`: otherwise, visitors would be interrupted whenever a site comes or goes.
 *
 * IPv6 has an entrance of its own. So sites with and without IPv6 share their ports, and no site opens another one on IPv6.
 */
import { isIPv4 } from "node:net";
import type { LabConfig } from "../lib/settings/labConfig";
import { ALL_IPV4, ALL_IPV6, listAddresses } from "../lib/settings/publishAddress";
import { PROXY_PORTS } from "../lib/haproxy/ports";

/** A higher number replaces the container, which interrupts all sites. */
export const ENTRANCE_VERSION = 2;

/** Folder with a file for each site. */
export const SITES = "/var/lib/sites";

/**
 * Name of the container and of its volume. Sites with other ports have another entrance.
 *
 * @param address one of `publishAddress`; by default, the first
 */
export function entranceOf(
  { httpPort, httpsPort, publishAddress }: LabConfig,
  address = listAddresses(publishAddress)[0],
): string {
  return `sites-${formatPlace(address)}${httpPort}-${httpsPort}`;
}

function formatPlace(address: string): string {
  if (isIPv4(address)) return address === ALL_IPV4 ? "" : `${address}-`;
  // Docker's names have no colons.
  return address === ALL_IPV6 ? "ipv6-" : `ipv6-${address.replaceAll(":", "-")}-`;
}

export const networkOf = (entrance: string) => `0-${entrance}`;

/** What leads to a site. */
export interface SharedSite {
  /** For messages of other sites: the balancer's container and the stack. */
  title: string;
  names: string[];
  /** Address of the balancer in the site's network. */
  address: string;
  /** Address that visitors have there if Docker hides theirs. */
  gateway: string;
  /** The site's network, and the address of the entrance there. */
  network: { name: string; address: string };
}

/** The backends of a site in the haproxy.cfg of the entrance. */
export const renderSite = ({ title, names, network, ...site }: SharedSite): string =>
  [
    `# ${JSON.stringify({ title, names, network })}`,
    ...names.map((name) => renderName(name, site)),
  ].join("\n");

const renderName = (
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

/** What other sites can read. */
export type ListedSite = Pick<SharedSite, "title" | "names" | "network">;

/** Prints the first line of each site's file, which has the name of the site's network. */
export const LIST_SITES = ["sh", "-c", `cd ${SITES} && grep -hm 1 "^# " *.cfg`];

/** The sites of an entrance. @param output of {@link LIST_SITES} */
export const parseSites = (output: string) =>
  [...output.matchAll(/^# (.*)$/gm)].map(([, site]) => JSON.parse(site) as ListedSite);
