/** Central logs on a Swarm of three machines. */
import type { SwarmMachine } from "../../../workshop/machines/project";
import { reserveMachines, findTask, portOf, runMachines } from "../../support/machines";
import { eventually, get } from "../../support/observe";
import { SwarmLab } from "../../support/swarmLab";

let swarm: SwarmLab;
reserveMachines();
beforeAll(async () => {
  swarm = await SwarmLab.create("e2e-swarmlogs", { centralLogs: "true" });
  await swarm.startWith(3);
});
afterAll(() => swarm?.remove());

async function findCollector(): Promise<SwarmMachine> {
  for (const machine of swarm.machines) {
    if (await findTask(machine, swarm.service("logs"))) return machine;
  }
  throw new Error("no machine has the log collector");
}

test("the log collector has the lines of all engines, also the last lines of a killed engine", async () => {
  const collecting = await findCollector();
  swarm.useApiOf(collecting);
  const marks = Array.from({ length: 30 }, (_, i) => `/?mark=${i}-`);
  for (const path of marks) await get(portOf(collecting.url), path);
  const killed = swarm.machines.findLast(({ name }) => name !== collecting.name)!;
  await runMachines(swarm.machines, "kill", String(killed.number));
  await eventually(async () => {
    const { output } = await swarm.command("logs", "--central");
    expect(marks.filter((mark) => !output.includes(mark))).toEqual([]);
    for (const name of ["s1", "s2", "s3"]) expect(output).toMatch(new RegExp(` ${name} +app: `));
  });
});
