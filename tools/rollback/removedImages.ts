/** Versions whose images the engine no longer has, for example after `docker image prune --all`. */
import type { HostingState } from "../../hosting/state";
import { connectDocker } from "../../lib/engine/connect";
import { hasImage } from "../../lib/engine/image";
import { imagesOf, WEB_SERVICE, type Version } from "../../lib/settings/version";
import { formatList } from "../../lib/text/formatList";
import { toShortId } from "../../lib/status/containers";
import type { Choice } from "./choices";

/** A rollback can do without the image of a worker, which then keeps its version. */
const nodeImagesOf = (version: Version) => imagesOf({ ...version, workers: undefined });

/** @returns ids of images that the nodes of these versions need */
export async function findRemovedImages(
  choices: Choice[],
  { release }: HostingState,
): Promise<Set<string>> {
  const removed = new Set<string>();
  // On a Swarm, the registry keeps the versions.
  if (!release?.__imageName) return removed;
  for (const image of choices.flatMap(({ version }) => Object.values(nodeImagesOf(version)))) {
    if (!(await hasImage(connectDocker(), image))) removed.add(image);
  }
  return removed;
}

export const isAvailable = ({ version }: Choice, removed: Set<string>): boolean =>
  !Object.values(nodeImagesOf(version)).some((image) => removed.has(image));

interface Wording {
  /** Name of the web service; undefined without a compose file. */
  web?: string;
  /** Deploys the current files. */
  deployCommand: string;
  /** Lets the user choose a version; undefined if none has its images. */
  chooseCommand?: string;
}

/** @throws Error with the other ways back, if the nodes of this version cannot start */
export function refuseIfRemoved(
  version: Version,
  removed: Set<string>,
  { web = "the nodes", deployCommand, chooseCommand }: Wording,
): void {
  const missing = Object.entries(nodeImagesOf(version))
    .filter(([, image]) => removed.has(image))
    .map(([name, image]) => `${toShortId(image)} of ${name === WEB_SERVICE ? web : name}`);
  if (missing.length === 0) return;
  const lines = [
    `the engine no longer has the ${missing.length > 1 ? "images" : "image"} ${formatList(missing)}, so nothing was changed; ` +
      `to return to that version, undo the later commits with \`git revert\`, and run: ${deployCommand}`,
  ];
  if (chooseCommand) {
    lines.push(
      `To choose another version that the engine still has, run in a terminal: ${chooseCommand}`,
    );
  }
  throw new Error(lines.join("\n"));
}
