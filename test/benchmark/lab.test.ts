/** Compares two waits of the lab with the same command without them. `npx scaling-lab bench` compares it with other tools. */
import { quantile } from "../../tools/live/load";
import { timed } from "../../workshop/bench";
import { LabCheckout } from "../support/lab/checkout";
import { awaitAgreement } from "../support/lab/cluster";

const ROUNDS = 7;

let lab: LabCheckout;
beforeAll(async () => {
  lab = await LabCheckout.create("e2e-times");
  await lab.up();
});
afterAll(() => lab.remove());

/** Takes turns, and prints the median durations. @returns the median ratio of the first to the second */
async function compare(first: () => Promise<number>, second: () => Promise<number>) {
  const rounds: number[][] = [];
  while (rounds.length < ROUNDS) rounds.push([await first(), await second()]);
  const median = (select: (round: number[]) => number) => quantile(rounds.map(select), 0.5);
  const durations = [0, 1].map((i) => `${median((round) => round[i]).toFixed(2)} s`);
  process.stderr.write(`${expect.getState().currentTestName}: ${durations.join(" against ")}\n`);
  return median(([a, b]) => a / b);
}

test("a drained node stops in half the time of one that may still get requests", async () => {
  const node = lab.container("s2");
  const stop = async (isDrained: boolean) => {
    if (isDrained) await node.kill({ signal: "SIGUSR1" });
    const seconds = await timed(() => node.stop());
    await node.start();
    await awaitAgreement(lab);
    return seconds;
  };
  const ratio = await compare(
    () => stop(true),
    () => stop(false),
  );
  expect(ratio).toBeLessThan(0.5);
});

test("an edit of app.ts makes the next preview at most half as long again", async () => {
  const preview = () => timed(() => lab.succeed("preview", "--stack", lab.stack));
  let edits = 0;
  const previewEdit = () => {
    lab.edit("images/webapp/src/app.ts", /hello: "\w+"/, `hello: "edit${++edits}"`);
    return preview();
  };
  expect(await compare(previewEdit, preview)).toBeLessThan(1.5);
});
