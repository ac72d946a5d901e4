import { mkdirSync, renameSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { isOlder, isTooOld, readVersion } from "../../lib/compose/version";
import { BASE_IMAGE } from "../../lib/engine/image";
import { run } from "./programs";
import type { Step } from "./step";

/** The folder in which Docker's CLI looks for the plugins of this user. */
const folder = join(process.env.DOCKER_CONFIG || join(homedir(), ".docker"), "cli-plugins");

type Plugin = "buildx" | "compose";

/** The first version of Docker Compose that refuses to build with a buildx before 0.17, such as Debian's. */
const NEEDS_NEWER_BUILDX = "5";

/** @returns the version of each plugin, and those that are missing or too old */
async function findPlugins() {
  const [buildx, compose] = await Promise.all([readVersion("buildx"), readVersion("compose")]);
  const missing: Plugin[] = [];
  if (!buildx) missing.push("buildx");
  if (isTooOld(compose)) missing.push("compose");
  return { buildx, compose, missing };
}

/** Docker's CLI builds images and runs compose files with them. Many installations of Docker lack them. */
export const cliPlugins: Step = {
  name: "Docker plugins",
  async check() {
    const { buildx, compose, missing } = await findPlugins();
    return missing.length > 0 ? undefined : `buildx ${buildx}, compose ${compose}`;
  },
  async ways() {
    const { compose, missing } = await findPlugins();
    if (!isOlder(compose, NEEDS_NEWER_BUILDX)) return [];
    const does = `copy ${missing.join(" and ")} from Debian's packages into ${folder}`;
    return [{ does, run: () => takeFromDebian(missing) }];
  },
  help:
    "install the newest versions of the plugins buildx (https://docs.docker.com/go/buildx/) and compose " +
    "(https://docs.docker.com/compose/install/linux/), then run the same command again",
};

/**
 * Installs the packages in a container of the base image, because older versions of Debian do not have them, and copies
 * the programs. Each moves into its place as a whole, so an interruption leaves no incomplete one.
 */
async function takeFromDebian(plugins: Plugin[]): Promise<void> {
  const files = plugins.map((name) => `docker-${name}`);
  const container = `docker-plugins-${process.pid}`;
  const script = `apt-get update && apt-get install -y --no-install-recommends ${files.join(" ")}`;
  mkdirSync(folder, { recursive: true });
  try {
    await run(["docker", "run", "--name", container, BASE_IMAGE, "sh", "-c", script]);
    for (const file of files) {
      const unfinished = join(folder, `.${container}`);
      await run([
        "docker",
        "cp",
        `${container}:/usr/libexec/docker/cli-plugins/${file}`,
        unfinished,
      ]);
      renameSync(unfinished, join(folder, file));
    }
  } finally {
    await run(["docker", "rm", "--force", container]).catch(() => undefined);
  }
}
