/** Finds out whether visitors reach a deployed site through the proxies in front of it. */
import { connectDocker } from "../../lib/engine/connect";
import type { StoredResource } from "../../lib/state/stackExport";
import type { SpareNodesInputs } from "../../rollout/inputs";
import { awaitPath, explainUnconfirmed } from "../../rollout/visitorPath";
import type { Stack } from "../stack/stack";

/** One reason for each path on which no request is known to reach the balancer. */
export async function listUnconfirmedPaths(stack: Stack): Promise<string[]> {
  const { resources } = await stack.readState();
  const reasons = new Set<string>();
  for (const { inputs, type } of resources as StoredResource[]) {
    if (type !== "lab:index:SpareNodes") continue;
    const { __path: path, balancer } = inputs as SpareNodesInputs;
    if (!path) continue;
    const kept = { ...path, proxies: path.proxies.filter(({ isReplaced }) => !isReplaced) };
    const { Image: image } = await connectDocker().getContainer(balancer).inspect();
    const reason = explainUnconfirmed(kept, await awaitPath(kept, { image }));
    if (reason) reasons.add(reason);
  }
  return [...reasons];
}
