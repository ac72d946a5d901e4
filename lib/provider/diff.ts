/** Finds the changes between the previous inputs of a resource and its new inputs. */
import { isDeepStrictEqual } from "node:util";
import type { Changes, DiffKind, ResourceType } from "./resourceType";

type Parts = Record<string, unknown>;

/**
 * Compares the given properties, and returns the path of each changed value. Pulumi cannot do this itself, because
 * it treats any two secrets as equal.
 */
export const diffParts = <K extends string>(
  parts: readonly K[],
  olds: Partial<Record<K, unknown>>,
  news: Partial<Record<K, unknown>>,
): Changes => Object.fromEntries(parts.flatMap((part) => diffValue(part, olds[part], news[part])));

/** Reports the `triggers` of a resource type that the inputs set. */
export function diffTriggers({ triggers = [] }: ResourceType<object>, news: object): Changes {
  const changes: Changes = {};
  for (const name of triggers) {
    const value = (news as Parts)[name];
    if (Array.isArray(value) ? value.length > 0 : value) changes[name] = "add";
  }
  return changes;
}

function diffValue(path: string, last: unknown, next: unknown): [string, DiffKind][] {
  if (isDeepStrictEqual(last, next)) return [];
  // Previews hide properties that begin with two underscores.
  if (isObject(last) && isObject(next) && !path.startsWith("__")) {
    const keys = Object.keys({ ...last, ...next });
    return keys.flatMap((key) => diffValue(path + toPathSegment(key), last[key], next[key]));
  }
  return [[path, classifyChange(last, next)]];
}

/** Whether a value that differs was added, deleted or updated. */
export function classifyChange(last: unknown, next: unknown): "add" | "delete" | "update" {
  if (last === undefined) return "add";
  return next === undefined ? "delete" : "update";
}

const isObject = (value: unknown): value is Parts =>
  typeof value === "object" && value !== null && !Array.isArray(value);

/** One segment of a property path, in Pulumi's syntax. */
const toPathSegment = (key: string) =>
  /[.[\]"]/.test(key) ? `[${JSON.stringify(key)}]` : `.${key}`;

/** By node name: a string that changes when the node is replaced, such as the id of its container. */
type Fingerprints = Record<string, string>;

/** The names of the replaced nodes, without added and removed ones. */
export function listReplaced(olds: Fingerprints, news: Fingerprints): string[] {
  return Object.keys(news).filter((name) => {
    const before = olds[name];
    return before !== undefined && before !== news[name];
  });
}

/** Reports the replaced nodes as changes below `property`, the input that holds the fingerprints. */
export const diffReplacedNodes = (
  property: string,
  olds: Fingerprints,
  news: Fingerprints,
): Changes =>
  Object.fromEntries(
    listReplaced(olds, news).map((name) => [property + toPathSegment(name), "update"]),
  );
