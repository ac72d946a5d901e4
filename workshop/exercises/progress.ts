/** Stores the student's progress with each exercise. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { project, STATE } from "../../tools/setup/paths";
import { replaceUserFile } from "../../tools/stack/replaceUserFile";

export interface ExerciseProgress {
  /** Unix time in ms of the first check or, for a repair, of applying the fault. */
  began?: number;
  /** Unix time in ms of the first successful check. */
  solved?: number;
  /** Ids of the lab's containers at the last check before the solution. */
  before?: Record<string, string>;
  /** Unix time in ms at which `before` was recorded. */
  beforeAt?: number;
  /** The student's answer to each question. */
  predicted?: string[];
  /** The correct answer to each question. */
  happened?: string[];
}

/** Progress by exercise id. */
export type AllProgress = Record<string, ExerciseProgress | undefined>;

const FILE = join(project, STATE, "exercises.json");

export const readProgress = (): AllProgress =>
  existsSync(FILE) ? (JSON.parse(readFileSync(FILE, "utf8")) as AllProgress) : {};

/** Reads the file again first, because the student may have solved another exercise in a second terminal. */
export function updateProgress(id: string, change: ExerciseProgress): void {
  const progress = readProgress();
  replaceUserFile(FILE, JSON.stringify({ ...progress, [id]: { ...progress[id], ...change } }));
}
