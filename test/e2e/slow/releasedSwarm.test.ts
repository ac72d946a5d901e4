/** Upgrades a lab on a Swarm from the oldest release. */
import { connectMachine } from "../../../workshop/machines/project";
import { findOutageWindow } from "../../support/load";
import { reserveMachines } from "../../support/machines";
import { listContainers } from "../../support/observe";
import { asReleased, RELEASES, rememberContainers } from "../../support/release";
import { SwarmLab } from "../../support/swarmLab";

let swarm: SwarmLab;
reserveMachines();
beforeAll(async () => {
  swarm = await SwarmLab.create("e2e-earlyswarm", {}, (lab) => asReleased(lab, RELEASES[0]).up());
});
afterAll(() => swarm?.remove());

test("the balancers are replaced one after the other", async () => {
  const { lab, machines } = swarm;
  const expectKept = await rememberContainers(lab, async () => {
    const lists = machines.map((machine) => listContainers(lab, connectMachine(machine)));
    return (await Promise.all(lists)).flat().filter(({ state }) => state === "running");
  });
  const results = await swarm.load(() => lab.up());
  const closed = results.map(findOutageWindow).sort((a, b) => a.from - b.from);
  closed.slice(1).forEach(({ from }, i) => expect(from).toBeGreaterThan(closed[i].until));
  await swarm.awaitAgreement();
  await expectKept();
});
