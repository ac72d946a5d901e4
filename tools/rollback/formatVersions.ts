/** Names the versions in the output of `rollback`: by their commit, and otherwise by their image. */
import { connectDocker, ignoreNotFound } from "../../lib/engine/connect";
import { nameCommit, type Commits } from "../../lib/state/commits";
import { toShortId } from "../../lib/status/containers";
import { formatTable } from "../cli/table";
import type { Change, Choice } from "./choices";

/** Longer subjects are cut, so that a list of versions fits into a terminal of 80 columns. */
const MAX_SUBJECT_LENGTH = 60;

/** On a Swarm, only the registry may have the image. */
export async function readBuildTime(id: string): Promise<Date | undefined> {
  const image = await connectDocker().getImage(id).inspect().catch(ignoreNotFound);
  return image && new Date(image.Created);
}

/** @param image its id, which may be short */
function findCommit(image: string, commits: Commits) {
  const id = toShortId(image) ?? image;
  return Object.entries(commits).find(([other]) => toShortId(other) === id)?.[1];
}

function nameImage(image: string, commits: Commits): string {
  const commit = findCommit(image, commits);
  return commit ? nameCommit(commit, image) : (toShortId(image) ?? image);
}

/** Such as `4be1f2c (built 1/2/2026, 3:04:05 PM)`. One commit can be built several times. */
async function formatVersion(image: string, commits: Commits): Promise<string> {
  const time = await readBuildTime(image);
  return nameImage(image, commits) + (time ? ` (built ${time.toLocaleString()})` : "");
}

/** The subjects of the commits to which these changes return, each once. */
function listSubjects(changes: Change[], commits: Commits): string[] {
  const subjects = changes.flatMap(({ to }) => findCommit(to, commits)?.subject || []);
  return [...new Set(subjects)].map((subject) => {
    const characters = [...subject];
    const isLong = characters.length > MAX_SUBJECT_LENGTH;
    return `"${isLong ? `${characters.slice(0, MAX_SUBJECT_LENGTH).join("")}…` : subject}"`;
  });
}

/** Indented lines, each after a line break. */
export async function formatChanges(changes: Change[], commits: Commits = {}): Promise<string> {
  const lines: string[] = [];
  for (const { service = "the nodes", from, to } of changes) {
    lines.push(
      `${service} from ${nameImage(from, commits)} to ${await formatVersion(to, commits)}`,
    );
  }
  return [...lines, ...listSubjects(changes, commits)].map((line) => `\n  ${line}`).join("");
}

/**
 * A numbered list.
 *
 * @param removed ids of the images that the engine no longer has
 */
export async function formatChoices(
  choices: Choice[],
  removed: Set<string>,
  commits: Commits = {},
): Promise<string> {
  const rows: string[][] = [];
  for (const [i, { changes }] of choices.entries()) {
    const lines = listSubjects(changes, commits);
    for (const { service = "", to } of changes) {
      const version = await formatVersion(to, commits);
      lines.push(`${service} ${version}${removed.has(to) ? " (removed)" : ""}`.trim());
    }
    rows.push(...lines.map((line, j) => [j === 0 ? String(i + 1) : "", line]));
  }
  return formatTable(["", "version"], rows).join("\n");
}
