/** Operations that need root on the engine's host. They run in containers, so any Docker user can run the tests. */
import { execFileSync } from "node:child_process";
import { BASE_IMAGE } from "../../../lib/engine/image";
import { spawnAsync } from "../../../lib/engine/spawnAsync";

const FIREWALL_IMAGE = "dynamic-scaling-lab-iptables";
const FIREWALL_DOCKERFILE = `FROM ${BASE_IMAGE}
RUN apt-get update && apt-get install -y --no-install-recommends iptables
`;

/** Signals a container's process from the host's PID namespace, so that even the container's PID 1 cannot ignore it. */
export async function signalProcess(pid: number, signal: "KILL" | "STOP"): Promise<void> {
  const options = ["--rm", "--pid=host", "--network=none"];
  await spawnAsync([
    "docker",
    "run",
    ...options,
    BASE_IMAGE,
    "sh",
    "-c",
    `kill -s ${signal} ${pid}`,
  ]);
}

/** Builds the image for {@link runIptables}. This is quick after the first time. */
export function buildFirewallImage(): void {
  const build = ["build", "--quiet", "--tag", FIREWALL_IMAGE, "-"];
  execFileSync("docker", build, { input: FIREWALL_DOCKERFILE });
}

/** Runs iptables in a container's network namespace, once for each line of arguments. */
export async function runIptables(container: string, lines: string[]): Promise<void> {
  const options = ["--rm", "--cap-add=NET_ADMIN", `--network=container:${container}`];
  const script = lines.map((line) => `iptables ${line}`).join("\n");
  await spawnAsync(["docker", "run", ...options, FIREWALL_IMAGE, "sh", "-ec", script]);
}
