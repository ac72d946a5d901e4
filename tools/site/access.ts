/** How other computers open what a server shows. */
import { isIPv6 } from "node:net";
import { networkInterfaces, userInfo } from "node:os";
import { describeLogin, type Server } from "../../lib/engine/server";
import { findSystem } from "../../lib/engine/system";
import { isLoopback } from "../../lib/engine/address";
import { ALL_IPV4, parsePublishAddress } from "../../lib/settings/publishAddress";
import { readKernel } from "../../lib/checks/machine";

/** Ports below it need special rights on the user's computer. */
const FIRST_OPEN_PORT = 1024;

/**
 * @param url as the server itself knows it
 * @param publishAddress the address on which the server listens
 * @returns lines for the user; none if everybody can open the URL, or if the user is on the same computer
 */
export function describeAccess(
  url: string,
  publishAddress: string,
  { host, login }: Partial<Server>,
): string[] {
  const { hostname, port: given } = new URL(url);
  if (!isLoopback(hostname)) return [];
  const { ipv4, ipv6 } = parsePublishAddress(publishAddress);
  if (ipv4 === ALL_IPV4) {
    const name = host && isIPv6(host) ? `[${host}]` : host;
    return name ? [`From other computers: ${url.replace(hostname, name)}`] : [];
  }
  if (ipv6 && !isLoopback(ipv6)) return ["Other computers can open it only by IPv6."];
  if (!login) return [];
  const port = Number(given || 80);
  const near = port < FIRST_OPEN_PORT ? port + 8000 : port;
  return [
    "Only the server itself can open this address. To open it on your computer, run there:",
    `  ssh -N -L ${near}:${hostname}:${port} ${login}`,
    `Then its address is http://127.0.0.1:${near}`,
  ];
}

/** This computer, as others see it. @param connection value of SSH_CONNECTION, if the user has logged in with ssh */
export function describeThisComputer(connection = process.env.SSH_CONNECTION): Partial<Server> {
  const [, , host, port] = connection?.split(" ") ?? [];
  if (host) return { host, login: describeLogin(host, port, userInfo().username) };
  if (findSystem() === "macOS") {
    const addresses = Object.values(networkInterfaces()).flatMap((list = []) => list);
    return {
      host: addresses.find(({ family, internal }) => family === "IPv4" && !internal)?.address,
    };
  }
  const { routes = [] } = readKernel();
  const way = routes.find(({ network }) => network === "0.0.0.0/0")?.interface;
  const own = routes.find((route) => route.interface === way && route.network.endsWith("/32"));
  return { host: own?.network.slice(0, -3) };
}
