/** Measures HAProxy's CPU time per request: in the balancer, and with minimal.cfg in front of the same nodes. */
import { once } from "node:events";
import { Agent, get, type IncomingMessage } from "node:http";
import { join } from "node:path";
import { findFreePortRange } from "../../lib/checks/freePorts";
import { connectDocker } from "../../lib/engine/connect";
import { ignoreErrors } from "../../lib/engine/errors";
import { runInContainer } from "../../lib/engine/exec";
import { poll } from "../../lib/engine/poll";
import { spawnAsync } from "../../lib/engine/spawnAsync";

/** Many short rounds, so that both proxies meet the same changes in the machine's speed. */
const ROUNDS = 41;
const CLIENTS = 10;
const REQUESTS_PER_CLIENT = 200;

interface Proxy {
  /** Name of the container. */
  container: string;
  url: string;
}

/**
 * @param balancer that of a deployed lab with two nodes
 * @returns for each round, the microseconds per request
 */
export async function measureBalancerCpu(
  balancer: Proxy,
): Promise<[site: number, minimal: number][]> {
  const { Image, NetworkSettings } = await connectDocker()
    .getContainer(balancer.container)
    .inspect();
  const [network] = Object.keys(NetworkSettings.Networks);
  const container = `${balancer.container}-minimal`;
  const port = await findFreePortRange(container, 1);
  const minimal = { container, url: `http://127.0.0.1:${port}/` };
  const options = [
    `--name=${container}`,
    `--network=${network}`,
    `--publish=127.0.0.1:${port}:80`,
    `--volume=${join(__dirname, "minimal.cfg")}:/minimal.cfg:ro`,
    "--entrypoint=timeout",
  ];
  // If this command is killed, the container removes itself, and no longer keeps the site's network in use.
  await spawnAsync([
    "docker",
    "run",
    "--detach",
    "--rm",
    ...options,
    Image,
    "15m",
    "haproxy",
    "-f",
    "/minimal.cfg",
  ]);
  try {
    // `fetch` reports every failed connection as a TypeError.
    const request = () => fetch(minimal.url).catch(ignoreErrors(TypeError));
    await poll(request, Boolean, { everyMs: 100, withinMs: 30_000 });
    const rounds: [number, number][] = [];
    while (rounds.length < ROUNDS) rounds.push([await measure(balancer), await measure(minimal)]);
    return rounds;
  } finally {
    await connectDocker().getContainer(container).remove({ force: true });
  }
}

async function measure({ container, url }: Proxy): Promise<number> {
  const before = await readCpuMicroseconds(container);
  // Half of the clients return the sticky cookie, as browsers do.
  await Promise.all(Array.from({ length: CLIENTS }, (_, i) => sendRequests(url, i % 2 === 0)));
  return ((await readCpuMicroseconds(container)) - before) / (CLIENTS * REQUESTS_PER_CLIENT);
}

/** Uses one connection, because the cost of new ones would hide that of the rules. */
async function sendRequests(url: string, keepsCookie: boolean): Promise<void> {
  const agent = new Agent({ keepAlive: true });
  const headers: Record<string, string> = {};
  for (let i = 0; i < REQUESTS_PER_CLIENT; i++) {
    const [response] = (await once(get(url, { agent, headers }), "response")) as [IncomingMessage];
    await once(response.resume(), "end");
    if (response.statusCode !== 200) throw new Error(`${url} returned ${response.statusCode}`);
    const cookie = response.headers["set-cookie"]?.find((line) => line.startsWith("SERVERID="));
    if (keepsCookie && cookie) headers.cookie = cookie.split(";")[0];
  }
  agent.destroy();
}

/** The CPU time of all threads of HAProxy. The first field of `schedstat` has it in nanoseconds. */
async function readCpuMicroseconds(container: string): Promise<number> {
  const script = "for pid in $(pidof haproxy); do cat /proc/$pid/task/*/schedstat; done";
  const { stdout } = await runInContainer(connectDocker().getContainer(container), [
    "sh",
    "-c",
    script,
  ]);
  if (!stdout) throw new Error(`the kernel reports no CPU time for HAProxy in ${container}`);
  const threads = stdout.trim().split("\n");
  return threads.reduce((sum, line) => sum + parseInt(line), 0) / 1000;
}
