/** `npm run chaos`: no fault may send a POST to two nodes, or lose a request other than the POSTs on a killed node. */
import { STACK_LABEL } from "../../../lib/engine/labels";
import { LabCheckout } from "../../support/checkout";
import { FAULTS, settle, slowDown, type Fault } from "../../support/faults";
import { formatLoadResult, longestGap, underLoad } from "../../support/load";
import { names } from "../../support/observe";
import { PostWitness } from "../../support/postWitness";

/** With this rate, a gap of some milliseconds is visible. */
const LOAD = { rate: 110, postRate: 10, atLeast: 2000 };

let lab: LabCheckout;
beforeAll(async () => {
  lab = await LabCheckout.create("e2e-chaos");
});
afterAll(() => lab.remove());

/** Repairs what a failed test left behind, and declares the nodes that the fault needs. */
async function prepare(fault: Fault): Promise<void> {
  const label = [`${STACK_LABEL}=${lab.stack}`];
  const filters = { label, status: ["paused"] };
  for (const { Id } of await lab.host.engine.listContainers({ filters })) {
    await lab.host.engine.getContainer(Id).unpause();
  }
  await lab.configure("nodeCount", fault.nodes);
  await lab.succeed("up", "--refresh", "--yes", "--skip-preview", "--stack", lab.stack);
  await settle(lab);
  await fault.prepare?.(lab);
}

describe.each([1, 100])("response time %i ms", (delayMs) => {
  test.each(FAULTS)("$name", async (fault) => {
    await prepare(fault);
    await slowDown(lab, names(fault.nodes), delayMs);
    const witness = await PostWitness.watch(lab);
    try {
      const work = async () => {
        try {
          await fault.inject(lab);
        } finally {
          await fault.heal?.(lab);
        }
        await settle(lab);
      };
      const load = await underLoad(lab, work, LOAD);
      const repeated = await witness.findRepeated(load.exchanges);
      const gap = longestGap(load);
      console.log(
        `${fault.name}\n${formatLoadResult(load)}\nlongest time without a response: ${gap.toFixed(0)} ms`,
      );
      expect(repeated).toEqual([]);
      if (fault.outageMs === undefined) {
        expect(fault.killsNode ? load.lostRetryable : load.lost).toEqual([]);
      } else {
        expect(gap - load.stalled).toBeLessThan(fault.outageMs);
      }
    } finally {
      witness.stop();
    }
  });
});
