/** Which keys a stack sets. */
import { resolve } from "node:path";
import { OF_SERVICE } from "./serviceSettings";
import { readStackFile } from "./pulumiFiles";

/** In a clone, Pulumi.yaml has the defaults of all keys. */
const isClone = () => process.cwd() === resolve(__dirname, "../..");

/**
 * The keys that the user has set. In a clone, Pulumi also passes the defaults in Pulumi.yaml to the program, and only the
 * stack's file shows the difference. In a project of the user, all keys are the user's own, wherever Pulumi keeps them.
 *
 * @param passed the keys that the program gets from Pulumi
 */
export function listSet(passed: string[], stack: string, hasDefaults = isClone()): Set<string> {
  if (!hasDefaults) return new Set(passed);
  const { config } = readStackFile(stack, process.cwd());
  const keys = Object.keys(config ?? {}).map((key) => key.slice(key.indexOf(":") + 1));
  return new Set(keys.filter((key) => passed.includes(key)));
}

/** Keys that a released version had, with what replaces them. They have no effect and are no error. */
const REMOVED: Record<string, string> = {
  balancers: "with orchestrator swarm, every engine has a balancer (docs/swarm.md)",
  secondStatsPort: "each balancer has its statistics page at statsPort",
  secondAdminPort: "the admin CLI is at adminPort",
};

/**
 * Compares the keys that a stack sets with those that exist. Pulumi accepts every key, so a misspelt one would have no
 * effect and no error.
 */
export function checkKeys(set: string[], known: string[]) {
  const others = set.filter((key) => !known.includes(key));
  const isRemoved = (key: string) => Object.hasOwn(REMOVED, key);
  return {
    warnings: others
      .filter(isRemoved)
      .map(
        (key) =>
          `${key}: this key no longer has an effect: ${REMOVED[key]}; ` +
          `to remove it: npx pulumi config rm ${key}`,
      ),
    problems: others.filter((key) => !isRemoved(key)).map((key) => describeUnknown(key, known)),
  };
}

/** The keys of which the user can set a part, such as `routes.api`. */
const WITH_PARTS: string[] = ["routes", ...OF_SERVICE];

function describeUnknown(key: string, known: string[]): string {
  const remove = `npx pulumi config rm ${key}`;
  const [whole, ...part] = key.split(".");
  if (part.length === 0 || !WITH_PARTS.includes(whole)) {
    return (
      `${key}: unknown key, the closest one is ${findClosest(key, known)}; ` +
      `to remove it: ${remove}. The keys are ${known.join(", ")}`
    );
  }
  const set = `npx pulumi config set ${whole === "appSecrets" ? "--secret " : ""}--path ${key} VALUE`;
  return `${key}: Pulumi sets a part of ${whole} only with --path; to correct it: ${remove} && ${set}`;
}

/** The key that shares the most pairs of letters. */
function findClosest(key: string, known: string[]): string {
  const pairsOf = (text: string) =>
    new Set([...text.toLowerCase()].map((letter, i, all) => letter + all[i + 1]));
  const wanted = pairsOf(key);
  const likeness = (other: string) => {
    const pairs = pairsOf(other);
    return [...pairs].filter((pair) => wanted.has(pair)).length / (pairs.size + wanted.size);
  };
  return known.reduce((best, other) => (likeness(other) > likeness(best) ? other : best));
}
