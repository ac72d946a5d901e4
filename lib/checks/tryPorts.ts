/** Finds ports that cannot be published by trying them, where no table of a Linux kernel tells. */
import { once } from "node:events";
import { connect } from "node:net";
import { networkInterfaces } from "node:os";
import { isLoopback } from "../engine/address";
import { withSharedLogin } from "../engine/dockerCli";
import { BASE_IMAGE } from "../engine/image";
import { runAside } from "../engine/spawnAsync";
import { chooseHost } from "../settings/publishAddress";
import { keyOf, type Host, type HostPort } from "./host";

type Refused = Host["refused"];

/** A program on this computer accepts a connection at once. Only an address that nobody has stays silent. */
const ACCEPTS_WITHIN_MS = 1_000;

/**
 * Finds the ports on which a program of this computer listens. Opening them would not show this: macOS allows
 * `127.0.0.1:PORT` beside `0.0.0.0:PORT`, and refuses low ports although they are free.
 */
export async function findListeners(ports: HostPort[]): Promise<Refused> {
  const own = Object.values(networkInterfaces()).flatMap((addresses = []) => addresses);
  const accepts = async ({ ip, port }: HostPort) => {
    const host = chooseHost(ip);
    if (!isLoopback(host) && !own.some(({ address }) => address === host)) return false;
    const socket = connect(port, host);
    try {
      await once(socket, "connect", { signal: AbortSignal.timeout(ACCEPTS_WITHIN_MS) });
      return true;
    } catch {
      return false;
    } finally {
      socket.destroy();
    }
  };
  const areUsed = await Promise.all(ports.map(accepts));
  const used = ports.filter((_, i) => areUsed[i]);
  return Object.fromEntries(used.map((port) => [keyOf(port), "EADDRINUSE"]));
}

/** What Linux, macOS and Windows say about a port, with its error code. The first match counts. */
const REASONS: [text: RegExp, code: string | undefined][] = [
  // Another container has the port. The engine lists those with their names.
  [/port is already allocated/, undefined],
  [/address already in use|Only one usage of each socket address/, "EADDRINUSE"],
  [/assign requested address|address is not valid in its context/, "EADDRNOTAVAIL"],
  [/address family not supported/i, "EAFNOSUPPORT"],
  // Docker Desktop begins all its refusals with the last words.
  [/permission denied|ports are not available/i, "EACCES"],
];

/**
 * Lets the engine publish the ports for a container that exits at once. Only this shows what an engine in a virtual machine
 * may open: Docker Desktop, for example, needs a permission for ports below 1024.
 *
 * @throws if the container fails for another reason
 */
export async function tryToPublish(ports: HostPort[]): Promise<Refused> {
  if (ports.length === 0) return {};
  const options = ports.map((port) => `--publish=${keyOf(port)}:${port.port}`);
  try {
    await runAside(["docker", "run", "--rm", ...options, BASE_IMAGE, "true"], {
      env: withSharedLogin(process.env),
    });
    return {};
  } catch (error) {
    const { message } = error as Error;
    const named: string[] = message.match(/(\d+(\.\d+){3}|\[[\da-f:]+\]):\d+/g) ?? [];
    const failed = ports.map(keyOf).find((key) => named.includes(key));
    const reason = REASONS.find(([text]) => text.test(message));
    if (failed === undefined || reason === undefined) throw error;
    // The engine stops at the first port that it cannot open.
    const others = await tryToPublish(ports.filter((port) => keyOf(port) !== failed));
    const [, code] = reason;
    return code === undefined ? others : { [failed]: code, ...others };
  }
}
