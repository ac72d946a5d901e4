/** `npm run chaos`: no fault may send a POST to two nodes, or lose a request other than the POSTs on a killed node. */
import { STACK_LABEL } from "../../../../lib/engine/labels";
import { LabCheckout } from "../../../support/lab/checkout";
import { FAULTS, settle, slowDown, type Fault } from "../../../support/lab/faults";
import {
  listLostApartFromOutage,
  formatLoadResult,
  longestGap,
  underLoad,
} from "../../../support/traffic/load";
import { names } from "../../../support/lab/observe";
import { PostWitness } from "../../../support/traffic/postWitness";

const LOAD = { rate: 50, postRate: 10, atLeast: 200 };
/** With this response time, each node has open requests when the fault happens. */
const RESPONSE_MS = 100;

let lab: LabCheckout;
beforeAll(async () => {
  lab = await LabCheckout.create("e2e-chaos");
});
afterAll(() => lab.remove());

let deployedNodes: number | undefined;

/** Declares the nodes that the fault needs, and repairs what a failed test has left behind. */
async function prepare(fault: Fault): Promise<void> {
  if (deployedNodes !== fault.nodes) {
    const filters = { label: [`${STACK_LABEL}=${lab.stack}`], status: ["paused"] };
    for (const { Id } of await lab.host.engine.listContainers({ filters })) {
      await lab.host.engine.getContainer(Id).unpause();
    }
    await lab.configure("nodeCount", fault.nodes);
    await lab.succeed("up", "--refresh", "--yes", "--skip-preview", "--stack", lab.stack);
  }
  deployedNodes = undefined;
  await settle(lab);
  await fault.prepare?.(lab);
  await slowDown(lab, names(fault.nodes), RESPONSE_MS);
}

test.each(FAULTS)("$name", async (fault) => {
  await prepare(fault);
  const witness = await PostWitness.watch(lab);
  try {
    let injectedAt = 0;
    const work = async () => {
      injectedAt = Date.now();
      try {
        await fault.inject(lab);
      } finally {
        await fault.heal?.(lab);
      }
      await settle(lab);
    };
    const load = await underLoad(lab, work, LOAD);
    const gap = longestGap(load).toFixed(0);
    console.log(
      `${fault.name}\n${formatLoadResult(load)}\nlongest time without a response: ${gap} ms`,
    );
    expect(await witness.findRepeated(load.exchanges)).toEqual([]);
    if (fault.interrupts) expect(listLostApartFromOutage(load, injectedAt)).toEqual([]);
    else expect(fault.killsNode ? load.lostRetryable : load.lost).toEqual([]);
    deployedNodes = fault.nodes;
  } finally {
    witness.stop();
  }
});
