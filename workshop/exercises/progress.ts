/** What the student has done with each exercise. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { project, STATE } from "../../tools/setup/paths";
import { replaceFile } from "../../tools/stack/replaceFile";

export interface Progress {
  /** Clock times of the first check or the fault, and of the first solution, ms. */
  began?: number;
  solved?: number;
  /** Ids of the lab's containers at the last check before the solution, and the clock time of this check. */
  before?: Record<string, string>;
  beforeAt?: number;
  /** The student's answer to each question, and the right one. */
  predicted?: string[];
  happened?: string[];
}

/** By the exercise's id. */
export type AllProgress = Record<string, Progress | undefined>;

const FILE = join(project, STATE, "exercises.json");

export const readProgress = (): AllProgress =>
  existsSync(FILE) ? (JSON.parse(readFileSync(FILE, "utf8")) as AllProgress) : {};

/** Reads the file again, because the student can have solved another exercise in a second terminal. */
export function updateProgress(id: string, change: Progress): void {
  const all = readProgress();
  replaceFile(FILE, JSON.stringify({ ...all, [id]: { ...all[id], ...change } }));
}
