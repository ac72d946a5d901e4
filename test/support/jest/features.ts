/** Selects the tests of features. A feature is a folder in test/e2e, such as `rollout` or `hosting/release`. */
import { readdirSync } from "node:fs";
import { dirname } from "node:path";

/** `hosting` for `hosting/release`. */
const topOf = (feature: string) => feature.split("/")[0];

/** The folder of each test file in test/e2e, such as `rollout` or `rollout/slow`. */
const listFolders = () =>
  readdirSync("test/e2e", { encoding: "utf8", recursive: true })
    .filter((path) => /\/[a-z]\w*\.test\.ts$/.test(path))
    .map((path) => dirname(path));

export function listFeatures(): string[] {
  const features = listFolders().map((folder) => folder.replace(/\/slow$/, ""));
  return [...new Set([...features.map(topOf), ...features])].sort();
}

/** Whether any of these features has end-to-end tests besides its long ones. */
export const hasShortTests = (features: string[]): boolean =>
  listFolders().some(
    (folder) =>
      !folder.endsWith("/slow") && features.some((name) => `${folder}/`.startsWith(`${name}/`)),
  );

/**
 * Jest's patterns for the tests of these features. Only the unit tests of other features are left out, because those of
 * shared code, such as the snapshots of all resources, also run a feature's code.
 */
export function buildPatterns(features: string[]): { unit: string; onEngine: string } {
  const selected = features.map(topOf);
  const others = new Set(
    listFeatures()
      .map(topOf)
      .filter((name) => !selected.includes(name)),
  );
  const exceptOthers = [...others].map((name) => `(?!${name}/)`).join("");
  return { unit: `^test/unit/${exceptOthers}`, onEngine: `^test/e2e/(${features.join("|")})/` };
}
