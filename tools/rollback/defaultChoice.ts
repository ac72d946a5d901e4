/** Decides what `rollback` does unless the user chooses a version. Pure functions. */
import { hasUnfinishedUpdate } from "../../hosting/release/record";
import type { HostingState } from "../../hosting/state";
import { imagesOf, listChanged } from "../../lib/settings/version";
import { releasedImagesOf, type OutsideImage } from "../../lib/state/versions";
import { formatShortList } from "../../lib/text/formatList";
import { toShortId } from "../../lib/status/containers";
import type { Choice } from "./choices";

export type DefaultChoice =
  /** The first of the choices. */
  | { kind: "restore" }
  /** A newer version was rejected, so the one that serves is the last good release. */
  | { kind: "stay" }
  /** No earlier image would undo the last release. */
  | { kind: "refuse"; changes: OutsideImage };

export interface Circumstances {
  /** Whether the stack has the setting `rollback`. */
  isPinned: boolean;
  appEnv: Record<string, string>;
  /** A node's variables, each as `NAME=value`; undefined if there is no node. */
  nodeEnv?: string[];
}

/** The state has no trace of a rejected change of `appEnv`. Routed services and secrets have objects as their values. */
const hasUnreleasedVariable = ({ appEnv, nodeEnv }: Circumstances) =>
  nodeEnv !== undefined &&
  Object.entries(appEnv)
    .filter(([, value]) => !value.startsWith("{"))
    .some(([name, value]) => !nodeEnv.includes(`${name}=${value}`));

export function decideDefault(
  state: HostingState,
  choices: Choice[],
  circumstances: Circumstances,
): DefaultChoice {
  const released = releasedImagesOf(state.release);
  const isReleased = ({ version }: Choice) => listChanged(released, imagesOf(version)).length === 0;
  // The last release is a choice only if something else runs, as after half a release or half a rollback.
  if (!state.release || choices.some(isReleased)) return { kind: "restore" };
  // The user has rolled back before, and wants to go further.
  if (circumstances.isPinned) return { kind: "restore" };
  const hasNewerImage = Object.entries(state.deployed).some(
    ([service, image]) => service in released && toShortId(image) !== toShortId(released[service]),
  );
  if (hasNewerImage || hasUnfinishedUpdate(state) || hasUnreleasedVariable(circumstances))
    return { kind: "stay" };
  const changes = state.release.__outsideImage;
  return changes ? { kind: "refuse", changes } : { kind: "restore" };
}

export function explainRefusal({ kind, names }: OutsideImage, stack: string): string {
  const up = `npx pulumi up --stack ${stack}`;
  const problem = `An earlier image would not undo the last release, which changed only\n${kind}: ${formatShortList(names)}.`;
  return `${problem}\nUndo that change, for example with \`git revert\`, and run:\n\n  ${up}\n`;
}
