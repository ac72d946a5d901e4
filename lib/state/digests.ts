/** The digests with which the state records the settings and files of the last update. */
import { createHash } from "node:crypto";
import { asOriginal } from "../pulumi/asOriginal";

/** Short, because the state has one for each file. A collision only leaves a name out of a summary. */
export const digestValue = (value: unknown): string =>
  createHash("sha256")
    .update(JSON.stringify(asOriginal([value])))
    .digest("hex")
    .slice(0, 8);

export const listDifferentKeys = (a: Record<string, string>, b: Record<string, string>): string[] =>
  Object.keys({ ...a, ...b })
    .filter((name) => a[name] !== b[name])
    .sort();
