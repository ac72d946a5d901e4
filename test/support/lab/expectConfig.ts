import type { LabCheckout } from "./checkout";
import { configOnDisk, inContainer, names, renderPreviewedConfig, runningServers } from "./observe";

/** Expects these nodes in /nodes and in HAProxy, and the haproxy.cfg of the preview. */
export async function expectConfig(lab: LabCheckout, nodeCount: number): Promise<void> {
  const nodes = names(nodeCount);
  expect(await configOnDisk(lab)).toBe(renderPreviewedConfig(lab, nodeCount));
  expect((await inContainer(lab, "ha", "ls", "/nodes")).trim().split("\n").sort()).toEqual(
    nodes.map((name) => `${name}.yaml`).sort(),
  );
  // HAProxy lists the servers in the order in which they were added.
  expect(Object.keys(await runningServers(lab)).sort()).toEqual(nodes.toSorted());
  expect(await lab.output("nodeNames")).toEqual(nodes);
}

/** Expects that a refresh finds no change, as in a scheduled check for drift. */
export async function expectNoDrift(lab: LabCheckout): Promise<void> {
  await lab.succeed(
    "refresh",
    "--preview-only",
    "--expect-no-changes",
    "--diff",
    "--stack",
    lab.stack,
  );
}
