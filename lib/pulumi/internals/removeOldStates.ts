import { rmSync } from "node:fs";
import { basename, join } from "node:path";

/**
 * Removes the earlier states of one stack from a local backend: its history, its backups and its `.bak` file.
 *
 * @param backend the folder that contains `.pulumi`
 */
export function removeOldStates(backend: string, project: string, stack: string): void {
  const pathIn = (part: string) => join(backend, ".pulumi", part, project, basename(stack));
  rmSync(pathIn("history"), { recursive: true, force: true });
  rmSync(pathIn("backups"), { recursive: true, force: true });
  // Pulumi can compress a state, and without `metadata=skip` it writes a second file for each.
  for (const compression of ["", ".gz", ".zst"]) {
    const file = `${pathIn("stacks")}.json${compression}.bak`;
    rmSync(file, { force: true });
    rmSync(`${file}.attrs`, { force: true });
  }
}
