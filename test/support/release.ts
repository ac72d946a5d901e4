/** Labs that a released version of this program deploys, for the tests of updates. */
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import type { LabCheckout } from "./checkout";
import { longestGap, underLoad, findOutageWindow, type LoadOptions, type LoadResult } from "./load";
import { LONG } from "./long";
import { listContainers } from "./observe";
import { previewUpdate } from "./shopPreview";

const original = resolve(__dirname, "../..");

/** The releases whose labs every later version must be able to update, newest last. Add each new release here. */
export const RELEASES = ["0d1d77e", "4f30ce2", "605d0f1", "7727e8d", "4566c3a6"];

/** Longest allowed interruption if an update replaces the balancer. */
const MAX_OUTAGE_MS = 3000;

/**
 * Returns the same lab, operated by a released version. Both versions share the configuration and the state, as before
 * and after `git pull`. The released version runs with the packages and the loader of this checkout.
 *
 * @param version a commit
 * @throws if the clone lacks that commit, with the command that fetches it
 */
export function asReleased(lab: LabCheckout, version: string): LabCheckout {
  const folder = join(lab.folder, "released", version);
  const released = Object.create(lab, { folder: { value: folder } }) as LabCheckout;
  if (existsSync(folder)) return released;
  mkdirSync(folder, { recursive: true });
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
  // The archive has an empty state folder. A link to the shared state takes its place.
  const excludeState = "--exclude=.pulumi-state";
  execFileSync("tar", ["--extract", "--file", archive, "--directory", folder, excludeState]);
  const shared = ["node_modules", ".pulumi-state"];
  for (const name of [...shared, `Pulumi.${lab.stack}.yaml`]) {
    symlinkSync(join(lab.folder, name), join(folder, name));
  }
  const edit = (file: string, from: string, to: string) => {
    const path = join(folder, file);
    writeFileSync(path, readFileSync(path, "utf8").replaceAll(from, to));
  };
  // Use the current launcher, because the released one does not find a CLI compiled without cloud backends.
  const launcher = join(lab.folder, "tools/pulumi/pulumi");
  writeFileSync(join(folder, "tools/pulumi/pulumi"), `#!/bin/sh\nexec "${launcher}" "$@"\n`);
  // The first release relies on the language host to tell it which settings are encrypted.
  const secrets = ["registryPassword", "statsPassword"].map((key) => `dynamic-scaling-lab:${key}`);
  process.env.PULUMI_CONFIG_SECRET_KEYS = JSON.stringify(secrets);
  const loader = JSON.stringify(join(original, "typescript.cjs"));
  writeFileSync(join(folder, "typescript.cjs"), `require(${loader});\n`);
  edit("package.json", "ts-node/register", "./typescript.cjs");
  const [runtime] = /^runtime:\n( .*\n)+/m.exec(
    readFileSync(join(original, "Pulumi.yaml"), "utf8"),
  )!;
  edit("Pulumi.yaml", "runtime: nodejs\n", runtime);
  return released;
}

/**
 * Expects that all lost requests belong to one short outage. While other tests run in parallel, everything takes
 * longer, so the limit is then half of the update's duration.
 *
 * @param hasRelays whether requests depend on calls between services, whose relays are replaced with the balancer
 */
export function expectLossesInOneShortOutage(load: LoadResult, hasRelays = false): void {
  const { from, until } = findOutageWindow(load);
  const interrupted = Math.round(Math.max(longestGap(load), until - from) - load.stalled);
  const duration = Math.round(load.exchanges.at(-1)!.at);
  console.log(
    `${load.lost.length} of ${load.sent} requests lost in ${interrupted} of ${duration} ms`,
  );
  const limit = MAX_OUTAGE_MS * (hasRelays ? 1.5 : 1);
  expect(interrupted).toBeLessThan(LONG ? limit : duration / 2);
  if (LONG) expect(longestGap(load) - load.stalled).toBeLessThan(MAX_OUTAGE_MS);
}

/** Updates a lab under load. No request may be lost, unless the update replaces the balancer. */
export async function expectNoLossUnlessBalancerReplaced(
  lab: LabCheckout,
  update: () => Promise<unknown>,
  { hasRelays, ...options }: LoadOptions & { hasRelays?: boolean } = {},
): Promise<void> {
  const readBalancerId = async () => (await lab.container("ha").inspect()).Id;
  const before = await readBalancerId();
  const work = async () => {
    await update();
  };
  const load = await underLoad(lab, work, options);
  if ((await readBalancerId()) === before) expect(load.lost).toEqual([]);
  else expectLossesInOneShortOutage(load, hasRelays);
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
