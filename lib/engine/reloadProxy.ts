/** Makes a proxy in a container resolve the names of its upstreams again. */
import { basename } from "node:path";
import type Docker from "dockerode";
import { connectDocker } from "./connect";
import { ignoreRefusal, ignoreStopped } from "./errors";
import { runInContainer } from "./exec";

/** Reload commands for proxies that resolve host names only when they load their configuration. */
const RELOADS = new Map([
  ["nginx", ["nginx", "-s", "reload"]],
  ["httpd", ["httpd", "-k", "graceful"]],
  ["apache2", ["apache2ctl", "graceful"]],
  // SIGHUP would kill a script or a supervisor that started HAProxy, so process 1 is checked first.
  ["haproxy", ["sh", "-c", "grep -qx -e haproxy -e docker-init /proc/1/comm && kill -HUP 1"]],
]);

/** The engine's list of a container's processes. The last column is the command line. */
interface Top {
  Processes: string[][] | null;
}

/**
 * The commands that reload the proxies among these processes. A proxy that is only installed gets none, because
 * `apache2ctl graceful` would start it.
 */
export function chooseReloads({ Processes }: Top): string[][] {
  // nginx changes its command line to `nginx: master process …`.
  const programs = (Processes ?? []).map((row) => basename(row.at(-1)!.split(/[ :]/)[0]));
  return [...RELOADS].filter(([name]) => programs.includes(name)).map(([, command]) => command);
}

/** A failure is only a warning, because the proxy may work without the reload. A stopped one needs none. */
export async function reloadProxy(name: string, { warn }: { warn: (message: string) => void }) {
  await runReloads(name)
    .catch(ignoreStopped)
    .catch(({ message }: Error) => {
      warn(
        `could not reload the proxy in ${name}: ${message}; if it returns 502, run: docker restart ${name}`,
      );
    });
}

async function runReloads(name: string): Promise<void> {
  const container = connectDocker().getContainer(name);
  for (const command of chooseReloads(await listProcesses(container))) {
    const { exitCode, stderr } = await runInContainer(container, command);
    if (exitCode !== 0) throw new Error(stderr.trim() || `exit code ${exitCode}`);
  }
}

/** The engine needs `ps` to list the processes. Without it, each word of the container's command counts as a program. */
async function listProcesses(container: Docker.Container): Promise<Top> {
  const top = (await container.top().catch(ignoreRefusal)) as Top | undefined;
  if (top) return top;
  const { Args, Path } = await container.inspect();
  const words = [Path, ...Args].join(" ").split(/\s+/);
  // The official images of Apache start it with a script, such as `httpd-foreground`.
  return { Processes: words.map((word) => [word.replace(/-foreground$/, "")]) };
}
