/** Inspects the ports, routes and files of the engine's machine, which the Docker API does not report. */
import { existsSync, readFileSync } from "node:fs";
import { isIPv4 } from "node:net";
import { isLoopback } from "../engine/address";
import { withSharedLogin } from "../engine/dockerCli";
import { BASE_IMAGE } from "../engine/image";
import { parseListeners } from "../engine/listeners";
import { findServer } from "../engine/server";
import { spawnAsync } from "../engine/spawnAsync";
import { findSystem } from "../engine/system";
import { ALL_IPV4, ALL_IPV6, parsePublishAddress } from "../settings/publishAddress";
import { isInNetwork } from "../settings/subnet";
import { collides, IN_USE_ON_IPV6, keyOf, type Host, type HostPort } from "./host";
import { parseRouteTable } from "./hostRoutes";
import { findListeners } from "./tryPorts";

export type MachineFacts = Pick<Host, "refused" | "routes" | "neighbours" | "missing">;

/** The kernel tables to read. Only Linux has these files. */
const TABLES = [
  "/proc/net/route",
  "/proc/net/fib_trie",
  "/proc/sys/net/ipv4/neigh/default/gc_thresh3",
  "/proc/sys/net/ipv4/ip_nonlocal_bind",
  "/proc/net/tcp",
  "/proc/net/tcp6",
  "/proc/net/if_inet6",
  "/proc/sys/net/ipv6/ip_nonlocal_bind",
];

/** Prints the paths that do not exist, and then the kernel tables, separated by NUL characters. */
const SCRIPT = `
my @tables = map { local (@ARGV, $/) = $_; -e ? join("", <>) : "" } qw(${TABLES.join(" ")});
chroot "/machine";
print join "\\0", join("\\n", grep { !-e } @ARGV), @tables;`;

/**
 * Inspects the engine's machine. On a remote machine, a container with the host network and a read-only mount does so.
 *
 * @param ports the ports that the site needs
 * @param files paths that containers mount
 * @throws if the engine cannot run the container
 */
export async function inspectMachine(
  ports: HostPort[],
  files: string[] = [],
): Promise<MachineFacts> {
  if (findServer() === undefined) {
    return findSystem() === "macOS" ? { refused: await findListeners(ports) } : readKernel(ports);
  }
  const options = ["--rm", "--network=host", "--userns=host", "--volume=/:/machine:ro"];
  const env = withSharedLogin(process.env);
  const run = ["docker", "run", ...options, BASE_IMAGE, "perl", "-e", SCRIPT, "--", ...files];
  return parseMachineFacts(await spawnAsync(run, { env }), ports);
}

/** Reads the kernel tables of this computer. */
export function readKernel(ports: HostPort[] = []): MachineFacts {
  const tables = TABLES.map((file) => (existsSync(file) ? readFileSync(file, "utf8") : ""));
  return parseMachineFacts(["", ...tables].join("\0"), ports);
}

/** @param output output of {@link SCRIPT} */
export function parseMachineFacts(output: string, ports: HostPort[]): MachineFacts {
  const [missing, routeTable, addresses, neighbours, nonlocalBind, tcp, ...ipv6Tables] =
    output.split("\0");
  const [tcp6 = "", addresses6 = "", nonlocalBind6] = ipv6Tables;
  const routes = parseRouteTable(routeTable);
  const local = [...addresses.matchAll(/\|-- (\S+)\n +\/32 host LOCAL/g)];
  const localAddresses = [...new Set(local.map(([, address]) => address))];
  const localAddresses6 = parseIpv6Addresses(addresses6);
  const listeners = parseListeners(`${tcp}\n${tcp6}`);
  const isUsed = (wanted: HostPort) =>
    listeners.some(({ address, port }) => collides({ ip: address, port }, wanted));
  const canBind = (ip: string) => {
    if (!isIPv4(ip)) {
      return ip === ALL_IPV6 || localAddresses6.includes(ip) || Boolean(Number(nonlocalBind6));
    }
    if (ip === ALL_IPV4 || isLoopback(ip) || Number(nonlocalBind)) return true;
    // An empty list means that the addresses are unknown.
    return localAddresses.length === 0 || localAddresses.includes(ip);
  };
  const predictBindError = ({ ip, port }: HostPort) => {
    if (isUsed({ ip, port })) return "EADDRINUSE";
    // Without the kernel's tables, nothing is known.
    if (!isIPv4(ip) && tcp6 === "") return tcp === "" ? "" : "EAFNOSUPPORT";
    if (!canBind(ip)) return "EADDRNOTAVAIL";
    const isUsedOnIpv6 = listeners.some(
      (listener) => listener.address === ALL_IPV6 && listener.port === port,
    );
    return isUsedOnIpv6 ? IN_USE_ON_IPV6 : "";
  };
  const refused: Host["refused"] = {};
  for (const port of ports) {
    const code = predictBindError(port);
    if (code) refused[keyOf(port)] = code;
  }
  const addressRoutes = localAddresses.map((address) => {
    const direct = routes.find((route) => !route.gateway && isInNetwork(address, route.network));
    return { network: `${address}/32`, interface: direct?.interface ?? "lo" };
  });
  return {
    refused,
    missing: missing.split("\n").filter(Boolean),
    routes: [...addressRoutes, ...routes],
    neighbours: Number(neighbours) || undefined,
  };
}

/** @param table content of /proc/net/if_inet6, whose lines begin with an address without colons */
const parseIpv6Addresses = (table: string): string[] =>
  (table.match(/^[0-9a-f]{32}/gm) ?? []).flatMap(
    (hex) => parsePublishAddress(hex.match(/.{4}/g)!.join(":")).ipv6 ?? [],
  );
