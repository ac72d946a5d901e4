import { spawnSync } from "node:child_process";
import {
  chmodSync,
  cpSync,
  existsSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { dirname, join, relative, sep } from "node:path";
import { buildSync, type BuildOptions } from "esbuild";
import { isInline } from "../lib/checks/isInline";
import { digestFiles, listEntries } from "../lib/engine/buildFiles";
import type { Ignored } from "../lib/engine/dockerignore";
import { isStray } from "../lib/engine/strayFiles";
import { refuse } from "../lib/settings/refuseIfAny";

/** The folder of this program: a checkout or an installed package. */
const program = join(__dirname, "..");

/** Where the build contexts are. Git ignores this folder. */
const contexts = join(__dirname, "dist");

/**
 * The build context of one of the lab's images, as Pulumi records it: relative to the project. An inline program of the
 * Automation API does not run in the folder of its providers, so it gets an absolute path.
 */
export function contextOf(image: string): string {
  return isInline() ? join(contexts, image) : relative(process.cwd(), join(contexts, image));
}

/** The sources of the bundled programs, and their files in the build contexts without `.js`. */
const PROGRAMS = [
  { in: "images/ha/src/main.ts", out: "ha/configurator" },
  { in: "images/webapp/src/server.ts", out: "webapp/server" },
];

/**
 * With these options, the bytes of a program depend on the content of its modules, but not on their names and folders.
 * Otherwise, moving a source file would replace the containers. Short lines and the names of functions keep the messages
 * of unexpected errors readable.
 */
export const BUNDLING = {
  bundle: true,
  platform: "node",
  target: "node20",
  minify: true,
  keepNames: true,
  lineLimit: 200,
  legalComments: "inline",
  tsconfigRaw: {},
  logLevel: "silent",
} satisfies BuildOptions;

/** As in tsconfig.json, but unused names are allowed. */
const TYPE_OPTIONS =
  "--noEmit --strict --skipLibCheck --esModuleInterop --target es2022 --lib es2023 --module node16 --types node";

const IMAGES = ["base", "ha", "webapp"];

/**
 * Writes one folder per image with everything that Docker needs to build it: the Dockerfile, the files of `rootfs` and the
 * bundled program. If no source has changed, nothing is written, because every preview would wait half a second for it.
 *
 * Pulumi replaces the containers of an image if a path, a mode or the content of a file in its build
 * context changes. The folders are therefore the same in every checkout: the modes depend neither on the
 * umask nor on the file system, and the programs contain no path of the checkout.
 *
 * @throws with the file and the line if a program has a syntax error, or in a clone a wrong type
 */
export function prepareBuildContexts(): void {
  const record = join(contexts, "sources");
  const sources = digestSources();
  if (!existsSync(record) || readFileSync(record, "utf8") !== sources) {
    checkTypes(record);
    rmSync(contexts, { recursive: true, force: true });
    buildSync({
      ...BUNDLING,
      absWorkingDir: program,
      entryPoints: PROGRAMS,
      outdir: contexts,
    });
    for (const image of IMAGES) copyFiles(image);
    writeFileSync(record, sources);
  }
  normalize(contexts);
}

const STRAY: Ignored = { has: isStray, hasExceptions: () => false };

/** The programs in the images contain packages with the versions in package.json, so this file counts for each folder. */
const sourcesIn = (folder: string) => ({ folder, dockerfile: join(program, "package.json") });

/** Copies file by file, so that a folder with only a `.DS_Store` does not become a service of s6. */
function copyFiles(image: string): void {
  for (const { path, source } of listEntries(sourcesIn(join(__dirname, image)), "", STRAY)) {
    if (!path.split(sep).includes("src")) cpSync(source, join(contexts, image, path));
  }
}

/** Checks the changed sources of the bundled programs, because esbuild ignores types. Only a clone has the file tsconfig.json. */
function checkTypes(lastBuild: string): void {
  if (!existsSync(lastBuild) || !existsSync(join(program, "tsconfig.json"))) return;
  const built = statSync(lastBuild).mtimeMs;
  const changed = PROGRAMS.map((program) => dirname(program.in))
    .flatMap((folder) => readdirSync(join(program, folder)).map((name) => join(folder, name)))
    .filter((file) => !isStray(file) && statSync(join(program, file)).mtimeMs > built);
  if (changed.length === 0) return;
  const args = [require.resolve("typescript/bin/tsc"), ...TYPE_OPTIONS.split(" "), ...changed];
  const { status, stdout } = spawnSync("node", args, { cwd: program, encoding: "utf8" });
  if (status !== 0) refuse(stdout.trimEnd());
}

/** The programs in the images contain parts of `lib`. */
const digestSources = () =>
  [join(program, "lib"), ...IMAGES.map((image) => join(__dirname, image))]
    .map((folder) => digestFiles(sourcesIn(folder), STRAY))
    .join("\n");

/** Removes what a desktop or an editor has left here. Makes folders and scripts executable, and all other files not. */
function normalize(folder: string): void {
  for (const entry of readdirSync(folder, { recursive: true, withFileTypes: true })) {
    const path = join(entry.parentPath, entry.name);
    if (isStray(relative(folder, path))) {
      rmSync(path, { recursive: true, force: true });
      continue;
    }
    const isScript = entry.isFile() && readFileSync(path).subarray(0, 2).toString() === "#!";
    chmodSync(path, entry.isDirectory() || isScript ? 0o755 : 0o644);
  }
}
