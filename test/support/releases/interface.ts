/**
 * Compares what users rely on with the recorded list in test/interface.txt. An entry that is missing or different
 * fails, so removing one is a decision, which needs a step in the changelog. To record new entries, run the test with RECORD=1.
 */
import { readFileSync, writeFileSync } from "node:fs";

const FILE = "test/interface.txt";

/**
 * @param kinds first words of the entries to compare
 * @param current the entries as the program has them now, such as `config nodeCount integer 2`
 * @throws Error with the missing entries, and with the command that records new ones
 */
export function compareInterface(kinds: string[], current: string[]): void {
  const entries = readFileSync(FILE, "utf8").split("\n").filter(Boolean);
  const recorded = entries.filter((entry) => kinds.includes(entry.split(" ")[0]));
  const missing = recorded.filter((entry) => !current.includes(entry));
  if (missing.length > 0) {
    const rule = "Users rely on these entries, so they must stay as they are";
    throw new Error(`${rule}:\n  ${missing.join("\n  ")}`);
  }
  const added = current.filter((entry) => !recorded.includes(entry));
  if (added.length === 0) return;
  if (process.env.RECORD) {
    writeFileSync(FILE, [...entries, ...added].sort().join("\n") + "\n");
    return;
  }
  const hint = `run this test with RECORD=1, and commit ${FILE}`;
  throw new Error(`new entries are not recorded; ${hint}:\n  ${added.join("\n  ")}`);
}

/** Lists the paths of all values in JSON, such as `nodes[].name`. The keys of `details` and `nodeAddresses` vary. */
export function listPaths(value: unknown, path = ""): string[] {
  if (Array.isArray(value)) {
    const paths = value.flatMap((item) => listPaths(item, `${path}[]`));
    return [...new Set([`${path}[]`, ...paths])];
  }
  if (typeof value !== "object" || value === null || /(details|Addresses)$/.test(path)) {
    return [path];
  }
  const pathOf = (key: string) => (path ? `${path}.${key}` : key);
  return Object.entries(value).flatMap(([key, item]) => listPaths(item, pathOf(key)));
}
