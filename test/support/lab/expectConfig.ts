import type { LabCheckout } from "./checkout";
import { configOnDisk, inContainer, names, renderPreviewedConfig, runningServers } from "./observe";

/** Expects these nodes in /nodes and in HAProxy, and the haproxy.cfg of the preview. */
export async function expectConfig(lab: LabCheckout, nodeCount: number): Promise<void> {
  const nodes = names(nodeCount);
  expect(await configOnDisk(lab)).toBe(renderPreviewedConfig(lab, nodeCount));
  expect((await inContainer(lab, "ha", "ls", "/nodes")).trim().split("\n")).toEqual(
    nodes.map((name) => `${name}.yaml`),
  );
  expect(Object.keys(await runningServers(lab))).toEqual(nodes);
  expect(await lab.output("nodeNames")).toEqual(nodes);
}
