/**
 * After any sequence of updates, Docker commands and faults, haproxy.cfg has exactly the running nodes. The
 * sequences are random, but the same in every run. The variable SEED selects others. {@link REGRESSIONS} has
 * sequences that have found a bug.
 */
import { LabCheckout } from "../../../support/lab/checkout";
import {
  startManualTestNode,
  expectAgreement,
  listRunningNodes,
  pauseNode,
} from "../../../support/lab/cluster";
import { configOnDisk, names, renderPreviewedConfig } from "../../../support/lab/observe";
import { fc } from "../../../support/data/random";

const SEQUENCES = 4;
const STEPS = { minLength: 8, maxLength: 10 };
const DECLARED = 2;
const MANUAL_NODES = ["s8", "s9"];

type Action =
  | { do: "up"; nodeCount: number }
  | { do: "add"; name: string }
  | { do: "remove" | "stop" | "start" | "kill" | "restart" | "pause" | "unpause"; name: string };

const node = fc.constantFrom(...names(4), ...MANUAL_NODES);
const step: fc.Arbitrary<Action> = fc.oneof(
  {
    weight: 1,
    arbitrary: fc.record({ do: fc.constant("up"), nodeCount: fc.integer({ min: 1, max: 4 }) }),
  },
  {
    weight: 2,
    arbitrary: fc.record({ do: fc.constant("add"), name: fc.constantFrom(...MANUAL_NODES) }),
  },
  {
    weight: 1,
    arbitrary: fc.record({ do: fc.constant("remove"), name: fc.constantFrom(...MANUAL_NODES) }),
  },
  {
    weight: 8,
    arbitrary: fc.record({
      do: fc.constantFrom("stop", "start", "kill", "restart", "pause", "unpause"),
      name: node,
    }),
  },
);

/** Sequences that have found a bug. */
const REGRESSIONS: Action[][] = [
  // s2 restarts faster than a poll every 2 s would notice, and its leave event arrives late.
  [
    { do: "pause", name: "s8" },
    { do: "pause", name: "s3" },
    { do: "add", name: "s8" },
    { do: "restart", name: "s1" },
    { do: "up", nodeCount: 1 },
    { do: "start", name: "s2" },
    { do: "add", name: "s9" },
    { do: "up", nodeCount: 4 },
    { do: "restart", name: "s2" },
    { do: "kill", name: "s8" },
  ],
];

/** Runs the steps of a sequence on a lab. */
class Operator {
  private nodeCount = DECLARED;

  constructor(readonly lab: LabCheckout) {}

  /** Runs a step. Skips it if the state of the container does not allow it. */
  async runStep(step: Action): Promise<void> {
    if (step.do === "up") return this.up(step.nodeCount);
    const state = await this.stateOf(step.name);
    if (step.do === "add") {
      if (state === undefined) await startManualTestNode(this.lab, step.name);
      return;
    }
    const container = this.lab.container(step.name);
    const isRunning = state === "running";
    const steps: Record<typeof step.do, [isPossible: boolean, work: () => Promise<unknown>]> = {
      remove: [state !== undefined, () => container.remove({ force: true })],
      stop: [isRunning, () => container.stop({ t: 10 })],
      start: [state === "exited", () => container.start()],
      kill: [isRunning, () => container.kill()],
      restart: [isRunning || state === "exited", () => container.restart({ t: 10 })],
      pause: [isRunning, () => pauseNode(this.lab, step.name)],
      unpause: [state === "paused", () => container.unpause()],
    };
    const [isPossible, work] = steps[step.do];
    if (isPossible) await work();
  }

  /** Removes the manually added nodes and starts all declared nodes. */
  async reset(): Promise<void> {
    for (const name of MANUAL_NODES) await this.runStep({ do: "remove", name });
    await this.up(DECLARED);
  }

  /** Compares haproxy.cfg with the running nodes, and with the preview if only the declared nodes run. */
  async expectInvariant(): Promise<void> {
    // A paused node looks busy, so it rightly stays in haproxy.cfg while no other node serves.
    if ((await listRunningNodes(this.lab)).length === 0) {
      for (const name of [...names(4), ...MANUAL_NODES])
        await this.runStep({ do: "unpause", name });
    }
    const running = await expectAgreement(this.lab);
    if (running.join() === names(this.nodeCount).join()) {
      expect(await configOnDisk(this.lab)).toBe(renderPreviewedConfig(this.lab, this.nodeCount));
    }
  }

  /** Unpauses all nodes first, because the update waits for them. `--refresh` also starts stopped nodes. */
  private async up(nodeCount: number): Promise<void> {
    for (const name of names(4)) await this.runStep({ do: "unpause", name });
    await this.lab.configure("nodeCount", nodeCount);
    this.nodeCount = nodeCount;
    const args = ["--refresh", "--yes", "--skip-preview", "--stack", this.lab.stack];
    await this.lab.succeed("up", ...args);
  }

  private async stateOf(name: string): Promise<string | undefined> {
    return this.lab
      .container(name)
      .inspect()
      .then(({ State }) => State.Status)
      .catch(() => undefined);
  }
}

let operator: Operator;
beforeAll(async () => {
  operator = new Operator(await LabCheckout.create("e2e-invariant"));
});
beforeEach(() => operator.reset());
afterAll(() => operator.lab.remove());

async function expectInvariantAfter(steps: Action[]): Promise<void> {
  for (const step of steps) await operator.runStep(step);
  await operator.expectInvariant();
}

test.each(REGRESSIONS.map((steps) => [steps]))(
  "haproxy.cfg has exactly the running nodes after %j",
  expectInvariantAfter,
);

test.each([...Array(SEQUENCES).keys()])("and after random sequence %d", async (index) => {
  const sequences = await fc.sample(fc.array(step, STEPS), { numRuns: SEQUENCES });
  console.log(`random sequence ${index}: ${JSON.stringify(sequences[index])}`);
  await expectInvariantAfter(sequences[index]);
});
