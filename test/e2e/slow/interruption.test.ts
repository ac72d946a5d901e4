import { poll } from "../../../lib/engine/poll";
import { STACK_LABEL } from "../../../lib/engine/labels";
import { LabCheckout, engine } from "../../support/lab/checkout";
import { identity, listRespondingNodes, names } from "../../support/lab/observe";

let lab: LabCheckout;
beforeAll(async () => {
  lab = await LabCheckout.create("e2e-killed");
  await lab.up();
});
afterAll(() => lab.remove());

/** Starts an update, pauses Pulumi once `isTime` returns true, runs `whilePaused`, and then kills Pulumi. */
async function killUpdate(isTime: () => Promise<boolean>, whilePaused: () => Promise<unknown>) {
  const update = lab.startUpdate();
  const signal = (name: NodeJS.Signals) => process.kill(-update.pid!, name);
  const exited = new Promise((resolve) => update.on("exit", (_code, signal) => resolve(signal)));
  try {
    const options = { everyMs: 5, withinMs: 60_000 };
    expect(await poll(isTime, Boolean, options)).toBe(true);
    // While Pulumi is stopped, it keeps its lock and does not write its state.
    signal("SIGSTOP");
    await whilePaused();
  } finally {
    signal("SIGKILL");
  }
  expect(await exited).toBe("SIGKILL");
}

const exists = (name: string) =>
  lab
    .container(name)
    .inspect()
    .then(
      () => true,
      () => false,
    );

/** Expects that only the declared containers exist, that they are in the state, and that every node responds. */
async function expectNodes(count: number): Promise<void> {
  const filters = { label: [`${STACK_LABEL}=${lab.stack}`] };
  const containers = await engine.listContainers({ all: true, filters });
  const expected = ["ha", ...names(count)].map((name) => `/${lab.config.namePrefix}${name}`);
  expect(containers.flatMap(({ Names }) => Names).sort()).toEqual(expected.sort());
  expect(await listRespondingNodes(lab, count)).toEqual(names(count));
  await lab.succeed("preview", "--refresh", "--expect-no-changes", "--stack", lab.stack);
}

test("repair refuses to run during an update, and npm start completes a killed update", async () => {
  const kept = await identity(lab, "s1");
  await lab.configure("nodeCount", 5);
  await killUpdate(
    () => exists("s3"),
    async () => {
      const { code, output } = await lab.run("repair");
      expect({ code, output }).toEqual({
        code: 1,
        output: expect.stringMatching(/process \d+ on \S+ has locked stack e2e-killed/) as string,
      });
    },
  );
  // npm start repairs the lab first.
  expect(await lab.run("start")).toMatchObject({ code: 0 });
  await expectNodes(5);
  expect(await identity(lab, "s1")).toEqual(kept);
});
