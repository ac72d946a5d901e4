/** Scaling beyond the number of Pulumi's workers. test/e2e/lab/slow/largeLab.test.ts has the other kinds of update. */
import { LabCheckout } from "../../support/lab/checkout";
import { expectConfig, expectNoDrift } from "../../support/lab/expectConfig";
import { succeedUnlessHung, UP } from "../../support/lab/hangs";
import {
  eventually,
  identity,
  inContainer,
  listContainers,
  listRespondingNodes,
  names,
} from "../../support/lab/observe";
import { underLoad } from "../../support/traffic/load";

/** Pulumi's default on two cores. */
const WORKERS = 8;

let lab: LabCheckout;
beforeAll(async () => {
  lab = await LabCheckout.create("e2e-twenty");
  await lab.up();
});
afterAll(() => lab.remove());

async function scale(nodeCount: number): Promise<void> {
  await lab.configure("nodeCount", nodeCount);
  await succeedUnlessHung(lab, UP, { parallel: WORKERS });
  await expectConfig(lab, nodeCount);
  await eventually(async () => {
    expect(await listRespondingNodes(lab, nodeCount)).toEqual(names(nodeCount).sort());
  });
}

test("scaling from 2 to 20 nodes and back loses no request, and leaves no drift", async () => {
  const kept = ["ha", "s1", "s2"];
  const identify = () => Promise.all(kept.map((name) => identity(lab, name)));
  const before = await identify();
  const { lost } = await underLoad(lab, async () => {
    await scale(20);
    await scale(2);
  });
  expect(lost).toEqual([]);
  expect(await identify()).toEqual(before);
  // A drained node does not wait after its leave, and must still not look like one that has crashed.
  await eventually(async () => {
    const left = await inContainer(lab, "ha", "serf", "members", "-status", "left");
    expect(left.match(/^s\d+/gm)?.sort()).toEqual(names(20).slice(2).sort());
  });
  expect((await listContainers(lab)).map(({ name }) => name).sort()).toEqual(kept);
  await expectNoDrift(lab);
});
