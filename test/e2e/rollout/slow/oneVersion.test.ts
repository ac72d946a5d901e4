/** Stop-first with more nodes than a start-first update replaces in one group. */
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { STACK_LABEL } from "../../../../lib/engine/labels";
import { scenario } from "../../../support/jest/scenario";
import { LabCheckout } from "../../../support/lab/checkout";
import { previewEdit, readIds } from "../../../support/lab/editedLab";
import { setGreeting } from "../../../support/lab/greeting";
import { LIGHT_LOAD, underLoad } from "../../../support/traffic/load";

const STACK = "e2e-one-version";

let lab: LabCheckout;
beforeAll(async () => {
  lab = await LabCheckout.create(STACK);
  await lab.configure("updateOrder", "stop-first");
  await lab.configure("nodeCount", 5);
  await lab.configure("rollingSteps", 4);
  await lab.up();
});
afterAll(() => lab.remove());

/** Runs `work`. @returns whether a container of the lab has started or exited, for each such event in order */
async function listNodeEvents(work: () => Promise<unknown>): Promise<string[]> {
  const since = Date.now() / 1000;
  const label = [`${STACK_LABEL}=${STACK}`];
  const filters = { type: ["container" as const], event: ["start", "die"], label };
  const stream = (await lab.host.engine.getEvents({ since, filters })) as Readable;
  const actions: string[] = [];
  createInterface({ input: stream })
    .on("error", () => undefined)
    .on("line", (line) => actions.push((JSON.parse(line) as { Action: string }).Action));
  await work().finally(() => stream.destroy());
  return actions;
}

scenario("a lab with five nodes in four groups, as 0.7.0 had them by default", (test) => {
  test.step("the default regroups the nodes without touching one", async () => {
    await lab.succeed("config", "rm", "rollingSteps", "--stack", STACK);
    const before = await readIds(STACK);
    const upgrade = async () => expect(await listNodeEvents(() => lab.up())).toEqual([]);
    const { lost } = await underLoad(lab, upgrade, LIGHT_LOAD);
    expect(lost).toEqual([]);
    expect(await readIds(STACK)).toEqual(before);
  });

  test.step("a release stops every old node before the first new one starts", async () => {
    setGreeting(lab, "again");
    const { summary } = await previewEdit(lab);
    const events = await listNodeEvents(() => lab.up());
    expect(events.slice(0, 6)).toEqual(["die", "die", "die", "die", "die", "start"]);
    expect(summary[0]).toContain("Stops s1, s2, s3, s4 and s5, and then starts the new version.");
  });
});
