/** Finds the changes between the last inputs of a resource and the new ones. */
import { isDeepStrictEqual } from "node:util";
import type { Changes, DiffKind } from "./resourceType";

type Parts = Record<string, unknown>;

/**
 * The changes of some properties, with the path of each changed value. Pulumi itself cannot find them: two secrets are the
 * same for it.
 */
export const diffParts = <K extends string>(
  parts: readonly K[],
  olds: Partial<Record<K, unknown>>,
  news: Partial<Record<K, unknown>>,
): Changes => Object.fromEntries(parts.flatMap((part) => compare(part, olds[part], news[part])));

function compare(path: string, last: unknown, next: unknown): [string, DiffKind][] {
  if (isDeepStrictEqual(last, next)) return [];
  // Previews hide properties that begin with two underscores.
  if (isObject(last) && isObject(next) && !path.startsWith("__")) {
    const keys = Object.keys({ ...last, ...next });
    return keys.flatMap((key) => compare(path + toStep(key), last[key], next[key]));
  }
  return [[path, last === undefined ? "add" : next === undefined ? "delete" : "update"]];
}

const isObject = (value: unknown): value is Parts =>
  typeof value === "object" && value !== null && !Array.isArray(value);

/** Part of a path as Pulumi writes it. */
const toStep = (key: string) => (/[.[\]"]/.test(key) ? `[${JSON.stringify(key)}]` : `.${key}`);

/** A text for each node name that changes when the node is replaced, such as the id of its container. */
type Runs = Record<string, string>;

/** The names of the replaced nodes, without added and removed ones. */
export function listReplaced(olds: Runs, news: Runs): string[] {
  return Object.keys(news).filter((name) => {
    const before = olds[name];
    return before !== undefined && before !== news[name];
  });
}

/** The replaced nodes as changes of the property that contains the runs. */
export const diffRuns = (property: string, olds: Runs, news: Runs): Changes =>
  Object.fromEntries(listReplaced(olds, news).map((name) => [property + toStep(name), "update"]));
