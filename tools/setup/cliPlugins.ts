import { spawnSync } from "node:child_process";
import { lstatSync, mkdirSync, renameSync, rmSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { isOlder, isTooOld, parseVersion, readVersion } from "../../hosting/compose/version";
import { ignoreInCleanup } from "../../lib/engine/errors";
import { BASE_IMAGE } from "../../lib/engine/image";
import { findSystem, type System } from "../../lib/engine/system";
import { run } from "./programs";
import type { SetupStep } from "./step";
import { quoteForShell } from "../../lib/text/quoteForShell";

/** The folder in which Docker's CLI looks for this user's plugins, which shadow the system's plugins. */
const folder = join(process.env.DOCKER_CONFIG || join(homedir(), ".docker"), "cli-plugins");

const PLUGINS = ["buildx", "compose"] as const;
type Plugin = (typeof PLUGINS)[number];

const fileOf = (plugin: Plugin) => join(folder, `docker-${plugin}`);

/** The first version of Docker Compose that refuses to build with a buildx before 0.17, such as Debian's. */
const NEEDS_NEWER_BUILDX = "2.40.2";

const ON_LINUX =
  "install the newest versions of the plugins buildx (https://docs.docker.com/go/buildx/) and compose " +
  "(https://docs.docker.com/compose/install/linux/), " +
  "on Ubuntu with `sudo apt-get install docker-buildx docker-compose-v2`";

const HELP: Record<System, string> = {
  Linux: ON_LINUX,
  WSL: `update Docker Desktop, which includes buildx and compose; without Docker Desktop, ${ON_LINUX}`,
  macOS:
    "update Docker Desktop or OrbStack, which include buildx and compose; with Homebrew's docker, run " +
    "`brew install docker-buildx docker-compose`, and set cliPluginsExtraDirs as `brew info docker-compose` says",
};

/** Docker's CLI needs these plugins to build images and run compose files. Many installations of Docker lack them. */
export const cliPlugins: SetupStep = {
  name: "Docker plugins",
  async check() {
    const { versions, missing } = await findPlugins();
    if (missing.length > 0) return undefined;
    const summary = PLUGINS.map((plugin) => `${plugin} ${versions[plugin]}`).join(", ");
    return [summary, ...listShadowWarnings(versions)].join("\n  ");
  },
  async methods() {
    const { versions, missing } = await findPlugins();
    const shadowed = listShadowWarnings(versions);
    if (shadowed.length > 0) throw new Error(`${cliPlugins.name}: ${shadowed.join("\n  ")}`);
    if (!isOlder(versions.compose, NEEDS_NEWER_BUILDX) || !canRunDebianPrograms()) return [];
    const description = `copy ${missing.join(" and ")} from Debian's packages into ${folder}`;
    return [{ description, run: () => copyFromDebian(missing) }];
  },
  help: `${HELP[findSystem()]}, then run the same command again`,
};

/** @returns the version of each plugin, and the plugins that are missing or too old */
async function findPlugins() {
  const [buildx, compose] = await Promise.all(PLUGINS.map((plugin) => readVersion(plugin)));
  const missing: Plugin[] = [];
  if (!buildx) missing.push("buildx");
  if (isTooOld(compose)) missing.push("compose");
  return { versions: { buildx, compose }, missing };
}

/** A plugin as `docker info` lists it. */
interface PluginInfo {
  Path: string;
  ShadowedPaths?: string[];
}

/** Warns of each copy in the user's folder that shadows a newer plugin, such as one installed after the setup. */
function listShadowWarnings(versions: Record<Plugin, string>): string[] {
  // Only regular files count, because Docker Desktop keeps symlinks to its plugins in this folder.
  const copies = PLUGINS.filter((plugin) =>
    lstatSync(fileOf(plugin), { throwIfNoEntry: false })?.isFile(),
  );
  if (copies.length === 0) return [];
  const format = "{{json .ClientInfo.Plugins}}";
  const { stdout } = spawnSync("docker", ["info", "--format", format], { encoding: "utf8" });
  const installed = stdout?.startsWith("[") ? (JSON.parse(stdout) as PluginInfo[]) : [];
  return copies.flatMap((plugin) => {
    const shadowed = installed.find(({ Path }) => Path === fileOf(plugin))?.ShadowedPaths?.[0];
    if (shadowed === undefined) return [];
    const { status, stdout } = spawnSync(shadowed, ["version"], { encoding: "utf8" });
    if (status !== 0 || !isOlder(versions[plugin], parseVersion(stdout))) return [];
    return `${shadowed} is newer than the ${plugin} that you use; to use it: rm ${quoteForShell(fileOf(plugin))}`;
  });
}

/** Docker's architecture names by the names of Node.js, where they differ. */
const ARCHITECTURES: Record<string, string> = { x64: "amd64", ia32: "386", ppc64: "ppc64le" };

/** Whether the base image's binaries can run on this computer. The engine can be in a virtual machine, or remote. */
function canRunDebianPrograms(): boolean {
  if (process.platform !== "linux") return false;
  const inspect = ["image", "inspect", "--format", "{{.Architecture}}", BASE_IMAGE];
  const { status, stdout } = spawnSync("docker", inspect, { encoding: "utf8" });
  return status === 0 && stdout.trim() === (ARCHITECTURES[process.arch] ?? process.arch);
}

/**
 * Installs the packages in a container of the base image, because older versions of Debian lack them, and copies the
 * binaries out. Each binary is renamed into place, so an interruption leaves no incomplete file.
 */
async function copyFromDebian(plugins: Plugin[]): Promise<void> {
  const packages = plugins.map((plugin) => `docker-${plugin}`).join(" ");
  const container = `docker-plugins-${process.pid}`;
  const script = `apt-get update && apt-get install -y --no-install-recommends ${packages}`;
  const temporary = join(folder, `.${container}`);
  mkdirSync(folder, { recursive: true });
  try {
    await run(["docker", "run", "--name", container, BASE_IMAGE, "sh", "-c", script]);
    for (const plugin of plugins) {
      const source = `${container}:/usr/libexec/docker/cli-plugins/docker-${plugin}`;
      await run(["docker", "cp", source, temporary]);
      // Check that the binary runs here: it needs Debian's C library, or a newer one.
      await run([temporary, "version"]);
      renameSync(temporary, fileOf(plugin));
    }
  } finally {
    rmSync(temporary, { force: true });
    await run(["docker", "rm", "--force", container]).catch(ignoreInCleanup);
  }
}
