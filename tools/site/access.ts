/** Hints on how to reach a URL of a server from other computers. */
import { isIPv6 } from "node:net";
import { networkInterfaces, userInfo } from "node:os";
import { formatSshLogin, type Server } from "../../lib/engine/server";
import { findSystem } from "../../lib/engine/system";
import { isLoopback } from "../../lib/engine/address";
import { ALL_IPV4, parsePublishAddress } from "../../lib/settings/publishAddress";
import { readKernel } from "../../lib/checks/machine";
import { quoteForShell } from "../../lib/text/quoteForShell";

/** Binding a lower port on the user's computer needs root. */
const FIRST_UNPRIVILEGED_PORT = 1024;

/**
 * @param url the URL as seen from the server
 * @param publishAddress the address on which the server listens
 * @returns lines for the user; none if everybody can open the URL, or if the user is on the same computer
 */
export function listAccessHints(
  url: string,
  publishAddress: string,
  { host, login }: Partial<Server>,
): string[] {
  const { hostname, port: urlPort, protocol } = new URL(url);
  if (!isLoopback(hostname)) return [];
  const { ipv4, ipv6 } = parsePublishAddress(publishAddress);
  if (ipv4 === ALL_IPV4) {
    const name = host && isIPv6(host) ? `[${host}]` : host;
    return name ? [`From other computers: ${url.replace(hostname, name)}`] : [];
  }
  if (ipv6 && !isLoopback(ipv6)) return ["Other computers can open it only by IPv6."];
  if (!login) return [];
  const port = Number(urlPort || (protocol === "https:" ? 443 : 80));
  const localPort = port < FIRST_UNPRIVILEGED_PORT ? port + 8000 : port;
  return [
    "Only the server itself can open this address. To open it on your computer, run there:",
    `  ssh -N -L ${quoteForShell(`${localPort}:${hostname}:${port}`)} ${login}`,
    `Then its address is ${protocol}//127.0.0.1:${localPort}`,
  ];
}

/**
 * The address and ssh login under which other computers reach this one.
 *
 * @param connection value of SSH_CONNECTION, if the user has logged in with ssh
 */
export function detectThisComputer(connection = process.env.SSH_CONNECTION): Partial<Server> {
  const [, , host, port] = connection?.split(" ") ?? [];
  if (host) return { host, login: formatSshLogin(host, port, userInfo().username) };
  if (findSystem() === "macOS") {
    const addresses = Object.values(networkInterfaces()).flatMap((list = []) => list);
    return {
      host: addresses.find(({ family, internal }) => family === "IPv4" && !internal)?.address,
    };
  }
  const { routes = [] } = readKernel();
  const defaultInterface = routes.find(({ network }) => network === "0.0.0.0/0")?.interface;
  const localRoute = routes.find(
    (route) => route.interface === defaultInterface && route.network.endsWith("/32"),
  );
  return { host: localRoute?.network.slice(0, -3) };
}
