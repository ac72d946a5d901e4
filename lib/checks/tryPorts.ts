/** Probes which ports cannot be published, on systems where no Linux kernel table has that information. */
import { once } from "node:events";
import { connect } from "node:net";
import { networkInterfaces } from "node:os";
import { isLoopback } from "../engine/address";
import { withSharedLogin } from "../engine/dockerCli";
import { ignoreNoConnection } from "../engine/errors";
import { BASE_IMAGE } from "../engine/image";
import { spawnAsync } from "../engine/spawnAsync";
import { chooseHost } from "../settings/publishAddress";
import { keyOf, type Host, type HostPort } from "./host";

type Refused = Host["refused"];

/** A local program accepts a connection immediately. Only a connection to an unassigned address times out. */
const CONNECT_TIMEOUT_MS = 1_000;

/**
 * Finds the ports on which a local program listens, by connecting to them. Binding them would not work: macOS allows
 * `127.0.0.1:PORT` next to `0.0.0.0:PORT`, and refuses low ports even if they are free.
 */
export async function findListeners(ports: HostPort[]): Promise<Refused> {
  const localAddresses = Object.values(networkInterfaces()).flatMap((addresses = []) => addresses);
  const accepts = async ({ ip, port }: HostPort) => {
    const host = chooseHost(ip);
    if (!isLoopback(host) && !localAddresses.some(({ address }) => address === host)) return false;
    const socket = connect(port, host);
    try {
      await once(socket, "connect", { signal: AbortSignal.timeout(CONNECT_TIMEOUT_MS) });
      return true;
    } catch (error) {
      return ignoreNoConnection(error) ?? false;
    } finally {
      socket.destroy();
    }
  };
  const areUsed = await Promise.all(ports.map(accepts));
  const used = ports.filter((_, i) => areUsed[i]);
  return Object.fromEntries(used.map((port) => [keyOf(port), "EADDRINUSE"]));
}

/** The error messages of Linux, macOS and Windows about a port, with their error codes. The first match wins. */
const REASONS: [text: RegExp, code: string | undefined][] = [
  // Another container publishes the port. The container list already reports that conflict, with a name.
  [/port is already allocated/, undefined],
  [/address already in use|Only one usage of each socket address/, "EADDRINUSE"],
  [/assign requested address|address is not valid in its context/, "EADDRNOTAVAIL"],
  [/address family not supported/i, "EAFNOSUPPORT"],
  // Docker Desktop starts every port error with "ports are not available", so this pattern comes last.
  [/permission denied|ports are not available/i, "EACCES"],
];

/** Whether the engine's error for a container that does not start is about a host port. */
export const isPortError = (message: string): boolean =>
  /\bport|\bbind:/i.test(message) && REASONS.some(([text]) => text.test(message));

/**
 * Publishes the ports for a container that exits immediately. Nothing else shows which ports an engine in a virtual
 * machine may bind: Docker Desktop, for example, needs a permission for ports below 1024.
 *
 * @throws if the container fails for another reason
 */
export async function tryToPublish(ports: HostPort[]): Promise<Refused> {
  if (ports.length === 0) return {};
  const options = ports.map((port) => `--publish=${keyOf(port)}:${port.port}`);
  try {
    await spawnAsync(["docker", "run", "--rm", ...options, BASE_IMAGE, "true"], {
      env: withSharedLogin(process.env),
    });
    return {};
  } catch (error) {
    const { message } = error as Error;
    const portsInMessage: string[] = message.match(/(\d+(\.\d+){3}|\[[\da-f:]+\]):\d+/g) ?? [];
    const failed = ports.map(keyOf).find((key) => portsInMessage.includes(key));
    const reason = REASONS.find(([text]) => text.test(message));
    if (failed === undefined || reason === undefined) throw error;
    // The engine stops at the first port that it cannot open.
    const others = await tryToPublish(ports.filter((port) => keyOf(port) !== failed));
    const [, code] = reason;
    return code === undefined ? others : { [failed]: code, ...others };
  }
}
