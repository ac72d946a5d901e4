/** Decides which stacks a review covers. Pure functions. */
import { UsageError } from "../cli/usageError";
import { FIRST_STACK } from "../setup/paths";

export interface PlannedStack {
  name: string;
  /**
   * `untouched`: nothing differs except the files of other stacks, so the stack needs no preview. `new` and `removed`:
   * only the head, or only the base, has the stack's file.
   */
  kind: "existing" | "new" | "removed" | "untouched";
}

export interface StackFacts {
  /** The stacks that have a file in each version. */
  base: string[];
  head: string[];
  /** The values of `--stack`. */
  requested?: string[];
  /** The changed files, relative to the project. */
  changed: string[];
}

/** @throws UsageError for a stack that neither version has */
export function planStacks({ base, head, requested, changed }: StackFacts): PlannedStack[] {
  const withFile = [...new Set([...base, ...head])].sort();
  // A stack without settings needs no file.
  const known = withFile.length > 0 ? withFile : [FIRST_STACK];
  // A stack's full name begins with its organization and project.
  const names = requested?.map((name) => name.split("/").at(-1)!) ?? known;
  const fileOf = (stack: string) => `Pulumi.${stack}.yaml`;

  return [...new Set(names)].map((name) => {
    if (!known.includes(name)) {
      throw new UsageError(
        `--stack: got ${JSON.stringify(name)}, expected a stack whose file is in git: ${known.join(", ")}`,
      );
    }
    if (base.includes(name) !== head.includes(name)) {
      return { name, kind: head.includes(name) ? "new" : "removed" };
    }
    const otherFiles = withFile.filter((other) => other !== name).map(fileOf);
    const isTouched = changed.some((path) => !otherFiles.includes(path));
    return { name, kind: isTouched ? "existing" : "untouched" };
  });
}
