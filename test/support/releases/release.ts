/** Labs that a released version of this program deploys, for the tests of updates. */
import { execFileSync } from "node:child_process";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { dirname, join, resolve } from "node:path";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { STACK_LABEL } from "../../../lib/engine/labels";
import { cache } from "../../../lib/engine/cache";
import type { LabCheckout } from "../lab/checkout";
import {
  formatLoadResult,
  listLostApartFromOutage,
  underLoad,
  type LoadOptions,
} from "../traffic/load";
import { listContainers } from "../lab/observe";
import { previewUpdate } from "../shop/preview";

const original = resolve(__dirname, "../../..");

/** The releases whose labs every later version must be able to update, newest last. Add each new release here. */
export const RELEASES = [
  "0d1d77e",
  "4f30ce2",
  "605d0f1",
  "7727e8d",
  "4566c3a6",
  "4a6a03d8",
  "13d104ec",
  "9a77dd27",
  "ab44be5e",
  "12d61bff",
  "41b39924",
  "723147b1",
  "e1695f1b",
  "9f0a6862",
];

/** The oldest release that runs on this engine. The first one cannot build images with the containerd store. */
export function findOldestRelease(): string {
  const driver = execFileSync("docker", ["info", "--format={{.DriverStatus}}"], {
    encoding: "utf8",
  });
  return RELEASES[driver.includes("io.containerd.snapshotter") ? 1 : 0];
}

/** The launchers of these releases cannot start the current offline CLI. */
const NEED_CURRENT_LAUNCHER = ["0d1d77e", "4f30ce2"];

/**
 * Returns the same lab, operated by a released version with the packages of its own lock file. Both versions share the
 * configuration and the state, as before and after `git pull`.
 *
 * @param version a commit
 * @throws if the clone lacks that commit, with the command that fetches it
 */
export function asReleased(lab: LabCheckout, version: string): LabCheckout {
  const folder = join(lab.folder, "released", version);
  const released = Object.create(lab, { folder: { value: folder } }) as LabCheckout;
  if (existsSync(folder)) return released;
  mkdirSync(folder, { recursive: true });
  extractRelease(version, folder);
  symlinkSync(installPackages(version), join(folder, "node_modules"));
  for (const name of [".pulumi-state", `Pulumi.${lab.stack}.yaml`]) {
    symlinkSync(join(lab.folder, name), join(folder, name));
  }
  if (NEED_CURRENT_LAUNCHER.includes(version)) {
    const launcher = `exec "${join(lab.folder, "tools/pulumi/bin/pulumi")}" "$@"`;
    writeScript(join(folder, "tools/pulumi/pulumi"), launcher);
  } else {
    installFirstCli();
  }
  if (version === RELEASES[0]) addCommands(folder);
  return released;
}

/** The releases up to this one share Pulumi 3.251 in the user's cache, and the older ones take much longer to compile it. */
const LAST_WITH_FIRST_CLI = "9f0a6862";

function installFirstCli(): void {
  const cwd = dirname(installPackages(LAST_WITH_FIRST_CLI));
  const args = ["--require", "./typescript.cjs", "tools/setup/pulumiCli.ts"];
  execFileSync("node", args, { cwd, stdio: "pipe" });
}

function writeScript(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, `#!/bin/sh\n${text}\n`, { mode: 0o755 });
}

/** The first release has only npm scripts, and its launcher has another path. */
function addCommands(folder: string): void {
  const bin = join(folder, "tools/pulumi/bin");
  writeScript(join(bin, "pulumi"), 'exec tools/pulumi/pulumi "$@"');
  writeScript(join(bin, "scaling-lab"), 'name=$1; shift; exec npm run --silent "$name" -- "$@"');
}

/** Writes the files of a release into a folder, without its empty state folder. */
export function extractRelease(version: string, folder: string): void {
  const archive = join(folder, "files.tar");
  try {
    execFileSync("git", ["archive", "--output", archive, version], {
      cwd: original,
      stdio: "pipe",
    });
  } catch (error) {
    const hint = "get the whole history with: git fetch --unshallow";
    throw new Error(`this clone does not have the released version ${version}; ${hint}`, {
      cause: error,
    });
  }
  const excludeState = "--exclude=.pulumi-state";
  execFileSync("tar", ["--extract", "--file", archive, "--directory", folder, excludeState]);
  rmSync(archive);
}

/**
 * Installs the packages of a release in the cache, once. The folder gets its name only when it is complete, so an
 * interrupted installation is never used.
 *
 * @returns the path of its node_modules
 */
function installPackages(version: string): string {
  const releases = join(cache, "releases");
  const installed = join(releases, version);
  const packages = join(installed, "node_modules");
  if (existsSync(packages)) return packages;
  mkdirSync(releases, { recursive: true });
  const unfinished = mkdtempSync(`${installed}-unfinished-`);
  try {
    // The lock file links to packages in the release's own folders.
    extractRelease(version, unfinished);
    const options = ["--omit=dev", "--ignore-scripts", "--no-audit", "--no-fund"];
    execFileSync("npm", ["ci", ...options], { cwd: unfinished, stdio: "pipe" });
    // A test that runs in parallel may have finished first.
    if (!existsSync(packages)) renameSync(unfinished, installed);
  } finally {
    rmSync(unfinished, { recursive: true, force: true });
  }
  return packages;
}

interface ContainerEvent {
  Action: string;
  Actor: { Attributes: { name: string } };
  timeNano: number;
}

/**
 * Runs `work`. The time of an event that did not happen is Infinity.
 *
 * @returns its result, when it first signalled the balancer or a relay, and how long the balancer took to exit
 */
export async function watchBalancer<T>(lab: LabCheckout, work: () => Promise<T>) {
  const filters = { event: ["kill", "die"], label: [`${STACK_LABEL}=${lab.stack}`] };
  const stream = (await lab.host.engine.getEvents({ filters })) as Readable;
  const events: ContainerEvent[] = [];
  createInterface({ input: stream })
    .on("error", () => undefined)
    .on("line", (line) => events.push(JSON.parse(line) as ContainerEvent));
  const result = await work().finally(() => stream.destroy());

  const balancer = `${lab.config.namePrefix}ha`;
  const isBalancerOrRelay = (name: string) =>
    name === balancer || name.startsWith(`${balancer}-relay`);
  const withRelays = events.filter(({ Actor }) => isBalancerOrRelay(Actor.Attributes.name));
  const ofBalancer = events.filter(({ Actor }) => Actor.Attributes.name === balancer);
  const shutdown = { from: findTime("kill", ofBalancer), until: findTime("die", ofBalancer) };
  return { result, stoppedAt: findTime("kill", withRelays), shutdown };
}

function findTime(action: string, events: ContainerEvent[]): number {
  const first = events.find(({ Action }) => Action === action);
  return first ? first.timeNano / 1e6 : Infinity;
}

/** Updates a lab under load. Requests may be lost only in one outage, which begins when the balancer is stopped. */
export async function expectNoLossUnlessBalancerReplaced(
  lab: LabCheckout,
  update: () => Promise<unknown>,
  options?: LoadOptions,
): Promise<void> {
  const work = async () => {
    await update();
  };
  const { result, stoppedAt, shutdown } = await watchBalancer(lab, () =>
    underLoad(lab, work, options),
  );
  console.log(`${expect.getState().currentTestName}\n${formatLoadResult(result)}`);
  expect(listLostApartFromOutage(result, stoppedAt, shutdown)).toEqual([]);
}

/**
 * Records the containers of a site, and which of them the last release would replace.
 *
 * @param list lists all containers
 * @returns a check to run after the update. It expects that any other container was replaced only for a new image.
 */
export async function rememberContainers(lab: LabCheckout, list = () => listContainers(lab)) {
  const before = await list();
  const { changed } = await previewUpdate(asReleased(lab, RELEASES.at(-1)!));
  return async () => {
    const after = await list();
    const isKept = ({ id, image, name }: (typeof before)[number]) => {
      const successors = after.filter((container) => container.name === name);
      return successors.some((container) => container.id === id || container.image !== image);
    };
    const replaced = before.filter((container) => !isKept(container)).map(({ name }) => name);
    console.log(`replaced without a new image: ${replaced.join(" ") || "nothing"}`);
    expect(replaced.filter((name) => !changed.includes(name))).toEqual([]);
  };
}
