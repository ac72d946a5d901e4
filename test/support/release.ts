/** Labs that a released version of this program deploys, for the tests of updates. */
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import type { LabCheckout } from "./checkout";
import { longestGap, underLoad, whenClosed, type LoadOptions, type LoadResult } from "./load";
import { LONG } from "./long";
import { listContainers } from "./observe";
import { previewUpdate } from "./shopPreview";

const original = resolve(__dirname, "../..");

/** The released versions whose labs every later version takes over, the newest last. Add each new release here. */
export const RELEASES = ["0d1d77e", "4f30ce2", "605d0f1", "7727e8d", "4566c3a6"];

/** Longest interruption if an update replaces the balancer, ms. */
const REPLACED_MS = 3000;

/**
 * The same lab as a released version sees it. Both versions share the configuration and the state, as before and after
 * `git pull`. The released version runs with the packages and the loader of this checkout.
 *
 * @param version a commit
 * @throws Error with the command that helps, if the clone has not the whole history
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
    const way = "get the whole history with: git fetch --unshallow";
    throw new Error(`this clone does not have the released version ${version}; ${way}`, {
      cause: error,
    });
  }
  // The folder of the state is empty in the archive. The link replaces it.
  const without = "--exclude=.pulumi-state";
  execFileSync("tar", ["--extract", "--file", archive, "--directory", folder, without]);
  const shared = ["node_modules", ".pulumi-state"];
  for (const name of [...shared, `Pulumi.${lab.stack}.yaml`]) {
    symlinkSync(join(lab.folder, name), join(folder, name));
  }
  const edit = (file: string, from: string, to: string) => {
    const path = join(folder, file);
    writeFileSync(path, readFileSync(path, "utf8").replaceAll(from, to));
  };
  // The released launcher does not know a CLI that was compiled without clouds.
  const launcher = join(lab.folder, "tools/pulumi/pulumi");
  writeFileSync(join(folder, "tools/pulumi/pulumi"), `#!/bin/sh\nexec "${launcher}" "$@"\n`);
  // The first release learnt from the language host which settings are encrypted.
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
 * Expects that all lost requests belong to one short interruption. Beside other tests, everything takes longer, so the limit
 * is then a part of the whole update's duration.
 *
 * @param relays number of relays that are replaced before the balancer, if requests depend on calls between services
 */
export function expectOneInterruption(load: LoadResult, relays = 0): void {
  const { from, until } = whenClosed(load);
  const interrupted = Math.round(Math.max(longestGap(load), until - from) - load.stalled);
  const duration = Math.round(load.exchanges.at(-1)!.at);
  console.log(
    `${load.lost.length} of ${load.sent} requests lost in ${interrupted} of ${duration} ms`,
  );
  expect(interrupted).toBeLessThan(LONG ? REPLACED_MS * (1 + relays) : duration / 2);
  if (LONG) expect(longestGap(load) - load.stalled).toBeLessThan(REPLACED_MS);
}

/** Updates a lab under load. No request may be lost, unless the update replaces the balancer. */
export async function expectShortInterruption(
  lab: LabCheckout,
  update: () => Promise<unknown>,
  { relays, ...options }: LoadOptions & { relays?: number } = {},
): Promise<void> {
  const balancer = async () => (await lab.container("ha").inspect()).Id;
  const before = await balancer();
  const load = await underLoad(lab, async () => void (await update()), options);
  if ((await balancer()) === before) expect(load.lost).toEqual([]);
  else expectOneInterruption(load, relays);
}

/**
 * Remembers the containers of a site, and which of them the last release would replace.
 *
 * @param list of all containers
 * @returns a function for the time after the update. It expects that no other container has been replaced, except by one
 * with another image.
 */
export async function rememberContainers(lab: LabCheckout, list = () => listContainers(lab)) {
  const before = await list();
  const { changed } = await previewUpdate(asReleased(lab, RELEASES.at(-1)!));
  return async () => {
    const after = await list();
    const isKept = ({ id, image, name }: (typeof before)[number]) => {
      const now = after.filter((it) => it.name === name);
      return now.some((it) => it.id === id || it.image !== image);
    };
    const replaced = before.filter((it) => !isKept(it)).map(({ name }) => name);
    console.log(`replaced without a new image: ${replaced.join(" ") || "nothing"}`);
    expect(replaced.filter((name) => !changed.includes(name))).toEqual([]);
  };
}
