import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { OWN_FOLDER_HINT } from "../../lib/engine/dockerCli";
import { parseDockerfile, readDockerfile } from "../../lib/engine/dockerfile";
import type { BuildFiles } from "../../lib/engine/dockerignore";

/** With workspaces, only the lock file at the root of the build context names the package. */
const MANIFESTS = ["package.json", "package-lock.json", "pnpm-lock.yaml"];
const INSTALL = /\b(npm|pnpm|yarn|bun) +(ci|install|i)\b/;
const WITHOUT_DEV_PACKAGES = /--(omit[= ]dev|(only=)?prod(uction)?(?![=\w])|global)| -g\b/;

/** Warns if an image would install this package along with the application's development packages. */
export function listInstallationWarnings(contexts: BuildFiles[]): string[] {
  const affected = contexts.find((files) => installsDevPackages(files) && listsThisPackage(files));
  if (!affected) return [];
  return [
    `app: ${affected.dockerfile} also installs scaling-lab, which enlarges the image and fails without git; ${OWN_FOLDER_HINT}`,
  ];
}

function installsDevPackages({ dockerfile }: BuildFiles): boolean {
  return parseDockerfile(readDockerfile(dockerfile))
    .instructions.filter(({ name }) => name === "RUN")
    .flatMap(({ args }) => args.split(/&&|;/))
    .some((command) => INSTALL.test(command) && !WITHOUT_DEV_PACKAGES.test(command));
}

function listsThisPackage({ folder }: BuildFiles): boolean {
  return MANIFESTS.map((name) => join(folder, name)).some(
    (file) => existsSync(file) && readFileSync(file, "utf8").includes("dynamic-scaling-lab"),
  );
}
