/** The machine of a remote engine. */
import { spawnSync } from "node:child_process";
import { isLoopback } from "./address";
import { chooseEndpoint, type Endpoint } from "./endpoint";

export interface Server {
  /** Host name or address for a browser. */
  host: string;
  /** The `ssh` arguments to log in, such as `-p 2222 me@server`. */
  login: string;
}

/**
 * @param endpoint by default, the endpoint of the engine in use
 * @returns undefined if the engine is on this computer
 */
export function findServer(
  { address }: Pick<Endpoint, "address"> = chooseEndpoint(process.env),
): Server | undefined {
  if (!/^(ssh|tcp):/.test(address)) return undefined;
  const { protocol, username, hostname, port } = new URL(address);
  const isSsh = protocol === "ssh:";
  const host = isSsh ? resolveSshAlias(hostname) : hostname;
  if (isLoopback(host)) return undefined;
  return { host, login: formatSshLogin(hostname, isSsh ? port : "", username) };
}

export const formatSshLogin = (host: string, port: string, user: string) =>
  (port && port !== "22" ? `-p ${port} ` : "") + (user ? `${user}@${host}` : host);

/** Resolves a host alias from the ssh configuration, which a browser would not know. */
function resolveSshAlias(host: string): string {
  const { stdout } = spawnSync("ssh", ["-G", "--", host], { encoding: "utf8" });
  return /^hostname (.*)$/m.exec(stdout ?? "")?.[1] ?? host;
}
