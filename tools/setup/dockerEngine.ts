import { spawn } from "node:child_process";
import { existsSync, mkdirSync, openSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { connectDocker } from "../../lib/engine/connect";
import { chooseEndpoint } from "../../lib/engine/endpoint";
import { poll } from "../../lib/engine/poll";
import { findSystem, type System } from "../../lib/engine/system";
import { asRoot, findOnPath, installPackages, runAsRoot } from "./programs";
import { cache } from "./paths";
import type { SetupStep } from "./step";

const DEFAULT_ADDRESS = "unix:///var/run/docker.sock";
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
  check: () => readVersion().catch(() => undefined),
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
    if (problem.includes("EACCES")) throw new Error(problem);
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

async function install(): Promise<void> {
  // Since Debian 13, the command `docker` is in a package of its own. apt ignores a pattern without a match.
  const packages = ["docker.io", "?exact-name(docker-cli)", "iptables", "ca-certificates"];
  await installPackages(...packages);
  await start();
}

async function start(): Promise<void> {
  // On a machine with systemd, the package has started the engine.
  if (existsSync("/run/systemd/system")) await runAsRoot(["systemctl", "start", "docker"]);
  else startDetached();
  await poll(() => dockerEngine.check(), Boolean, { everyMs: 250, withinMs: STARTS_WITHIN_MS });
}

/**
 * Starts the engine in its own session, so that it keeps running when the terminal closes.
 *
 * The kernel divides CPU time between sessions and control groups. By default, the containers share one group, and on
 * a busy machine they get too little time for their health checks. `--cgroup-parent=/` gives each container its own
 * share, as systemd does.
 */
function startDetached(): void {
  mkdirSync(cache, { recursive: true });
  const output = openSync(log, "a");
  const [command, ...args] = asRoot([findOnPath("dockerd")!, "--cgroup-parent=/"])!;
  spawn(command, args, { detached: true, stdio: ["ignore", output, output] }).unref();
}
