import { appendFileSync, existsSync, mkdirSync } from "node:fs";
import { userInfo } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { connectDocker } from "../../lib/engine/connect";
import { chooseEndpoint } from "../../lib/engine/endpoint";
import { poll } from "../../lib/engine/poll";
import { findSystem, type System } from "../../lib/engine/system";
import { asRoot, findOnPath, installPackages, runAsRoot } from "./programs";
import { cache } from "./paths";
import { progress } from "./progress";
import type { SetupStep } from "./step";

const SOCKET = "/var/run/docker.sock";
const DEFAULT_ADDRESS = `unix://${SOCKET}`;
const STARTS_WITHIN_MS = 60_000;
const log = join(cache, "dockerd.log");

const HELP: Record<System, string> = {
  Linux:
    "install and start Docker (https://docs.docker.com/engine/install/), then run the same command " +
    `again; if the engine failed to start, the reason is in ${log}`,
  macOS:
    "start Docker Desktop (https://docs.docker.com/desktop/), OrbStack or Colima, then run the same command again",
  WSL:
    "start Docker Desktop in Windows, turn on its WSL integration for this distribution " +
    "(https://docs.docker.com/desktop/features/wsl/), then run the same command again",
};

/** A Docker engine that responds. The setup installs and starts an engine only at the default address. */
export const dockerEngine: SetupStep = {
  name: "Docker engine",
  check: () =>
    readVersion().catch((error: Error) => {
      // Only the administrator decides who may use an engine that was there before. The error names the command.
      if (isDenied(error)) throw error;
      return undefined;
    }),
  async methods() {
    const problem = await readVersion().then(
      () => "",
      (error: Error) => error.message,
    );
    const { address, source } = chooseEndpoint(process.env);
    if (address !== DEFAULT_ADDRESS) {
      const reason = problem.replace(/^.*?\): /, "");
      throw new Error(
        `The Docker engine at ${address} (${source}) does not respond. Start it, or choose another engine.\n  ${reason}`,
      );
    }
    if (asRoot([]) === undefined) return [];
    if (findOnPath("dockerd")) {
      return [{ description: "start it, because no engine responds", run: start }];
    }
    // In WSL, the socket is missing until Docker Desktop runs, and a second engine would conflict with that one.
    if (findSystem() !== "Linux" || !findOnPath("apt-get")) return [];
    return [{ description: "install and start it, because no engine responds", run: install }];
  },
  help: HELP[findSystem()],
};

/** @throws with the reason if no engine responds */
async function readVersion(): Promise<string> {
  const timeout = sleep(5_000, undefined, { ref: false }).then(() => {
    throw new Error("no response within 5 s");
  });
  const { Version } = await Promise.race([connectDocker().version(), timeout]);
  return `${Version}, ${chooseEndpoint(process.env).address}`;
}

const isDenied = ({ message }: Error) => message.includes("EACCES");

const PACKAGES = [
  "docker.io",
  // Since Debian 13, the command `docker` is in a package of its own. apt ignores a pattern without a match, but a name
  // that other packages only mention matches too, as a virtual package.
  "?exact-name(docker-cli)?not(?virtual)",
  // If the kernel has AppArmor, Debian 12's engine starts no container without this package.
  "apparmor",
  "iptables",
  "ca-certificates",
];

async function install(): Promise<void> {
  if (process.getuid!() === 0) {
    await installPackages(...PACKAGES);
    await start();
    return;
  }
  const { username } = userInfo();
  progress.print(
    `With sudo, this installs Docker and adds ${username} to the group docker.\n` +
      "Members of that group can use Docker without sudo, which gives them the rights of root.",
  );
  await installPackages(...PACKAGES);
  await runAsRoot(["usermod", "--append", "--groups", "docker", username]);
  await start();
  // The group applies only from the next login. Owning the socket applies at once, also to later commands in this
  // terminal, and lasts until the socket is created again, as after a reboot.
  await runAsRoot(["chown", username, SOCKET]);
  await waitFor(() => dockerEngine.check());
}

const waitFor = (read: () => Promise<unknown>) =>
  poll(read, Boolean, { everyMs: 250, withinMs: STARTS_WITHIN_MS });

/** Starts the engine and waits until it listens, even if this user may not connect yet. */
async function start(): Promise<void> {
  // On a machine with systemd, the package has started the engine.
  if (existsSync("/run/systemd/system")) await runAsRoot(["systemctl", "start", "docker"]);
  else await startDetached();
  await waitFor(() => readVersion().then(() => true, isDenied));
}

/**
 * Starts the engine in its own session, so that it keeps running when the terminal closes. sudo itself stays in the
 * terminal's session, because it remembers a password only there.
 *
 * The kernel divides CPU time between sessions and control groups. By default, the containers share one group, and on
 * a busy machine they get too little time for their health checks. `--cgroup-parent=/` gives each container its own
 * share, as systemd does.
 */
async function startDetached(): Promise<void> {
  mkdirSync(cache, { recursive: true });
  // The log must belong to the user.
  appendFileSync(log, "");
  const engine = [findOnPath("dockerd")!, "--cgroup-parent=/"];
  // The outer `setsid` leaves sudo's session before sudo exits, which would hang up the engine.
  const script = 'setsid --fork "$@" >>"$0" 2>&1 </dev/null';
  await runAsRoot(["setsid", "--wait", "sh", "-c", script, log, ...engine]);
}
