import { basename } from "node:path";
import { buildProjectFilter } from "../compose/containers";
import { connectDocker } from "../../lib/engine/connect";
import { runInContainer } from "../../lib/engine/exec";
import { PROJECT_LABEL, ROLE_LABEL, type Label } from "../../lib/engine/labels";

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

/**
 * Reloads the proxies of a project, so that they resolve the new relay with these labels.
 *
 * @param includesNodes whether to reload the proxies that run in nodes too, such as an nginx that is the web service
 */
export async function reloadProxies(labels: Label[], { includesNodes = false }): Promise<void> {
  const project = labels.find(({ label }) => label === PROJECT_LABEL)!.value;
  const docker = connectDocker();
  const reload = async (id: string) => {
    const container = docker.getContainer(id);
    for (const command of chooseReloads((await container.top()) as Top)) {
      await runInContainer(container, command);
    }
  };
  const containers = await docker.listContainers({ filters: buildProjectFilter(project) });
  if (includesNodes) {
    const label = [`${PROJECT_LABEL}=${project}`, `${ROLE_LABEL}=backend`];
    containers.push(...(await docker.listContainers({ filters: { label } })));
  }
  await Promise.allSettled(containers.map(({ Id }) => reload(Id)));
}
