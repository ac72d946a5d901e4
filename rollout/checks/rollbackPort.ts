import type { DeclaredLab } from "../../lib/checks/host";
import { backendsOf } from "../../lib/plan/topology";
import { imagesOf, listChanged } from "../../lib/settings/version";
import type { StackState } from "../../lib/state/stackState";
import { releasedImagesOf } from "../../lib/state/versions";

/** Warns of each service whose earlier version had another port. It is no refusal, because the image can set the port. */
export function listRollbackPortWarnings(
  { config, topology }: DeclaredLab,
  recorded: StackState,
): string[] {
  if (!config.rollback || config.restarted) return [];
  const changed = listChanged(releasedImagesOf(recorded.release), imagesOf(config.rollback));
  // The nodes have passed their check in this rollback already.
  if (recorded.wasRollback && changed.length === 0) return [];

  return backendsOf(topology).flatMap(({ app, service }) => {
    const { otherPort, source } = app.currentPort ?? {};
    if (otherPort === undefined) return [];
    return (
      `rollback: the earlier version${service && ` of ${service}`} listened on port ${app.port}, and the current one uses ${otherPort}. ` +
      `If the application gets its port from ${source}, restore port ${app.port} there first. ` +
      "Otherwise the rollback fails, which with stop-first is an outage"
    );
  });
}
