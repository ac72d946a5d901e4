/** Finds the Docker engine to use. */
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";

export const DEFAULT_ENGINE = "unix:///var/run/docker.sock";

/** The address of an engine, and the setting that it comes from. */
export interface Endpoint {
  /** Such as `unix:///var/run/docker.sock`, `tcp://10.0.0.5:2376`, `ssh://user@host`. */
  address: string;
  /** The setting that chose the engine, such as `DOCKER_HOST`. Error messages name it. */
  source: string;
  /** The Docker context with the address. Docker's CLI finds the certificates there. */
  context?: string;
}

/**
 * Chooses the engine as Docker's CLI does: DOCKER_HOST, then DOCKER_CONTEXT or the current context, then the
 * default socket.
 *
 * @throws if the chosen context does not exist
 */
export function chooseEndpoint(env: NodeJS.ProcessEnv): Endpoint {
  if (env.DOCKER_HOST) {
    // `10.0.0.5:2375` is short for `tcp://10.0.0.5:2375`.
    const address = env.DOCKER_HOST.replace(/^(?!.*:\/\/)/, "tcp://");
    return { address, source: "DOCKER_HOST" };
  }
  const config = join(env.DOCKER_CONFIG || join(homedir(), ".docker"), "config.json");
  const hasCurrentContext =
    existsSync(config) && readFileSync(config, "utf8").includes('"currentContext"');
  // Most users have no context, and Docker's CLI is slow to start.
  if (!env.DOCKER_CONTEXT && !hasCurrentContext) {
    return { address: DEFAULT_ENGINE, source: "the default" };
  }
  const inspect = ["context", "inspect", "--format", "{{.Name}}\n{{.Endpoints.docker.Host}}"];
  const { error, status, stdout, stderr } = spawnSync("docker", inspect, { env, encoding: "utf8" });
  if (status !== 0) {
    const reason = error?.message ?? stderr.trim();
    throw new Error(`${reason}; to list the Docker contexts: docker context ls`);
  }
  const [context, address] = stdout.split("\n");
  return { address, source: `Docker context "${context}"`, context };
}
