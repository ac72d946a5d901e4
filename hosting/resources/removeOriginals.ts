import { connectDocker, ignoreNotFound } from "../../lib/engine/connect";
import { removeContainer } from "../../lib/engine/remove";
import type { Context } from "../../lib/provider/resourceType";
import { formatList } from "../../lib/text/formatList";

/** Removes stopped original containers, but not their volumes, which `ComposeProject` has recorded by now. */
export async function removeOriginals(names: string[], { log }: Context): Promise<void> {
  const removed: string[] = [];
  for (const name of names) {
    const container = connectDocker().getContainer(name);
    const info = await container.inspect().catch(ignoreNotFound);
    if (!info || info.State.Running) continue;
    await removeContainer(container, false);
    removed.push(name);
  }
  if (removed.length === 0) return;
  log(
    "info",
    `removed ${formatList(removed)}, so that the old code cannot start again; all volumes are kept`,
  );
}
