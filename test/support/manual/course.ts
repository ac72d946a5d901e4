import { execFileSync } from "node:child_process";
import { join } from "node:path";

/** Applies the stored solution of a step to a copy of the checkout, in which the earlier steps are solved. */
export function solveStep(folder: string, id: string): void {
  execFileSync("git", ["apply", join(__dirname, "../../course", `${id}.diff`)], { cwd: folder });
}
