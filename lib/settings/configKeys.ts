/** Which keys a stack sets. */
import { resolve } from "node:path";
import { pathOfPage } from "../text/pathOfPage";
import { PER_SERVICE_KEYS } from "./serviceSettings";
import { readStackFile } from "./pulumiFiles";
import { findSettingOf } from "./siteArguments";
import { quoteForShell } from "../text/quoteForShell";

/** In a clone, Pulumi.yaml has the defaults of all keys. */
export const isClone = () => process.cwd() === resolve(__dirname, "../..");

/**
 * The keys that the user has set. In a clone, Pulumi also passes the defaults in Pulumi.yaml to the program, and only
 * the stack file shows the difference. In a user's project, the user has set every key, wherever Pulumi stores it.
 *
 * @param passed the keys that the program gets from Pulumi
 * @param prefix the project's name and a colon. A key of another namespace can have the name of a setting.
 */
export function listExplicitKeys(
  passed: string[],
  prefix: string,
  stack: string,
  hasDefaults = isClone(),
): Set<string> {
  if (!hasDefaults) return new Set(passed);
  const { config } = readStackFile(stack, process.cwd());
  const stored = Object.keys(config ?? {});
  return new Set(passed.filter((key) => stored.includes(prefix + key) || stored.includes(key)));
}

/**
 * Compares the keys that a stack sets with those that exist. Pulumi accepts every key, so a misspelt one would have no
 * effect and no error.
 */
export const checkKeys = (set: string[], known: string[]): string[] =>
  set.filter((key) => !known.includes(key)).map((key) => formatUnknownKey(key, known));

/** The keys that accept a nested path, such as `routes.api`. */
const NESTED_KEYS: string[] = ["routes", ...PER_SERVICE_KEYS];

function formatUnknownKey(key: string, known: string[]): string {
  const remove = `npx pulumi config rm ${quoteForShell(key)}`;
  const [root, ...subpath] = key.split(".");
  if (subpath.length === 0 || !NESTED_KEYS.includes(root)) {
    return (
      `${key}: unknown key, the closest one is ${findClosest(key, known)}; ` +
      `to remove it: ${remove}\nA key for your own code needs another namespace: ` +
      `npx pulumi config set ${quoteForShell(`my:${key}`)} VALUE, and read it with new pulumi.Config("my").get("${key}").\n` +
      `For all keys, read "Settings" in ${pathOfPage("reference")}`
    );
  }
  const set = `npx pulumi config set ${root === "appSecrets" ? "--secret " : ""}--path ${quoteForShell(key)} VALUE`;
  return `${key}: Pulumi sets a part of ${root} only with --path; to correct it: ${remove} && ${set}`;
}

/** The key behind a component's argument, or else the known key that shares the most bigrams with a misspelt one. */
function findClosest(key: string, known: string[]): string {
  const setting = findSettingOf(key);
  if (setting && known.includes(setting)) return setting;
  const bigramsOf = (text: string) =>
    new Set([...text.toLowerCase()].map((letter, i, letters) => letter + letters[i + 1]));
  const wanted = bigramsOf(key);
  const similarity = (other: string) => {
    const pairs = bigramsOf(other);
    return [...pairs].filter((pair) => wanted.has(pair)).length / (pairs.size + wanted.size);
  };
  return known.reduce((best, other) => (similarity(other) > similarity(best) ? other : best));
}
