/** Docker engines that run in containers of another engine. */
import { join } from "node:path";
import type Docker from "dockerode";
import type { Service } from "../../hosting/compose/model";
import { poll } from "../../lib/engine/poll";
import { buildImage } from "../../lib/engine/build";

const IMAGE = "dynamic-scaling-lab-machine";
const folder = join(__dirname, "image");

/** Builds the image of the engines. This is quick if nothing has changed. */
export const buildEngineImage = () =>
  buildImage({ folder, dockerfile: join(folder, "Dockerfile") }, { name: IMAGE });

/**
 * The Compose service settings that all engines share. They grant fewer privileges than `privileged`, which some hosts
 * do not allow.
 */
export const ENGINE = {
  image: IMAGE,
  cap_add: ["DAC_READ_SEARCH", "NET_ADMIN", "SYS_ADMIN", "SYS_NICE", "SYS_PTRACE"],
  security_opt: ["seccomp=unconfined", "apparmor=unconfined", "systempaths=unconfined"],
  cgroup: "host",
  stop_grace_period: "30s",
  volumes: [{ type: "bind", source: "/sys/fs/cgroup", target: "/sys/fs/cgroup" }],
} satisfies Service;

/** An engine restarts its containers before it responds. */
const READY_TIMEOUT_MS = 90_000;

/**
 * Waits until an engine responds and, if it belongs to a Swarm, has reconnected to the manager.
 *
 * @param container name of the engine's container
 * @returns whether the engine belongs to a Swarm
 */
export async function awaitEngine(engine: Docker, container: string): Promise<boolean> {
  const readSwarmState = async () => {
    const { Swarm } = (await engine.info()) as { Swarm: { LocalNodeState: string } };
    return Swarm.LocalNodeState;
  };
  const state = await poll(
    () => readSwarmState().catch((error: Error) => error.message),
    (current) => ["active", "inactive"].includes(current),
    { everyMs: 100, withinMs: READY_TIMEOUT_MS },
  );
  if (state === "active" || state === "inactive") return state === "active";
  throw new Error(`${container} does not become ready (${state}); see: docker logs ${container}`);
}
