/** Nodes without a gossip agent on a Swarm. */
import { joinMembers, parseTaskName } from "../../../../images/ha/src/dnsNodes";
import type { Member } from "../../../../lib/haproxy/protocol/control";
import { fc } from "../../../support/data/random";
import { FakeSwarmDns } from "../../../support/mocks/fakeSwarmDns";

jest.mock("../../../../images/ha/src/checkHealth");
afterEach(() => jest.restoreAllMocks());

test.each([
  ["s1.1.wn53ovl7p0kf.heig", "s1"],
  ["x-s12.1.wn53ovl7p0kf.x-heig", "s12"],
  ["my.lab_s2.1.wn53ovl7p0kf.my.lab_heig", "s2"],
  ["x-ha.vcyajqfroc40.yu6pe2eg0x9x.x-heig", undefined],
  ["x-s1.1.wn53ovl7p0kf.other-heig", undefined],
  ["ha-machine1", undefined],
])("the DNS name %s belongs to the node %s", (name, node) => {
  expect(parseTaskName(name)).toBe(node);
});

const member = (address: string, status: Member["status"]): Member => ({
  name: "s1",
  address,
  status,
  role: "backend",
  origin: "pulumi",
});

test.each<[what: string, gossip: Member[], dns: Member, isUsed: boolean]>([
  ["gossip does not know the node", [], member("10.0.0.1", "alive"), true],
  ["the agent is alive", [member("10.0.0.1", "alive")], member("10.0.0.1", "left"), false],
  ["the agent has left", [member("10.0.0.1", "left")], member("10.0.0.1", "alive"), false],
  ["the old task had an agent", [member("10.0.0.1", "left")], member("10.0.0.2", "alive"), true],
  ["the new task has an agent", [member("10.0.0.2", "alive")], member("10.0.0.1", "left"), false],
])("%s: whether the status from DNS is used", (_what, gossip, dns, isUsed) => {
  expect(joinMembers(gossip, [dns])).toEqual(isUsed ? [...gossip, dns] : gossip);
});

// "+a" lists a task of s1 at the address a, "-a" removes it, and "a" lets its health check pass.
test.each([
  ["a release", "+old start old +new new -old", "alive at new"],
  ["a new task that passes and then crashes", "+old start old +new new -new", "alive at old"],
  ["a machine that returns", "+old start old -old +new new +old old -old", "alive at new"],
  ["a balancer that starts between two tasks", "+old +new start new old -old", "alive at new"],
  ["a slow check of the old task", "+old start -old +new new old", "alive at new"],
  ["a new task that has not passed", "+old start old +new -old", "left at old"],
  ["the departure of all tasks", "+old start old +new new -new -old", "left at old"],
])("after %s (%s), the node is %s", async (_what, events, result) => {
  const swarm = new FakeSwarmDns();
  for (const event of events.split(" ")) {
    if (event === "start") await swarm.startBalancer();
    else if (event.startsWith("+")) await swarm.add("s1", event.slice(1));
    else if (event.startsWith("-")) await swarm.remove(event.slice(1));
    else await swarm.endCheck(swarm.checks.find(({ task }) => task.address === event)!);
  }
  expect(swarm.reported.map(({ status, address }) => `${status} at ${address}`)).toEqual([result]);
});

test("in any order of events, a node is alive exactly while DNS lists one of its checked tasks", async () => {
  const NAMES = ["s1", "s2"];
  // With so few addresses, one node often gets the former address of the other.
  const task = { name: fc.constantFrom(...NAMES), address: fc.constantFrom("a", "b", "c") };
  const check = { index: fc.nat(), passes: fc.boolean() };
  const events = fc.array(fc.oneof(fc.record(task), fc.record(check)), { size: "+1" });

  const property = fc.property(events, fc.nat(5), async (events, startsAt) => {
    const swarm = new FakeSwarmDns();
    const known = new Set<string>();
    for (const [i, event] of events.entries()) {
      if (i === startsAt) await swarm.startBalancer();
      if ("index" in event) {
        const open = swarm.checks.at(event.index % swarm.checks.length);
        if (open) await swarm.endCheck(open, event.passes);
        await swarm.poll();
      } else if (swarm.listed.has(event.address)) await swarm.remove(event.address);
      else await swarm.add(event.name, event.address);

      const tasks = [...swarm.listed.values()];
      const checked = tasks.filter(({ hasPassed }) => hasPassed);
      for (const { name } of checked) known.add(name);
      const statusOf = (node: string) =>
        checked.some(({ name }) => name === node) ? "alive" : "left";
      expect(swarm.reported.map(({ name, status }) => `${name} ${status}`).sort()).toEqual(
        [...known].sort().map((name) => `${name} ${statusOf(name)}`),
      );
      for (const { name, address } of swarm.reported.filter(({ status }) => status === "alive")) {
        expect(checked).toContainEqual({ name, address, hasPassed: true });
      }
      // Each task that has not passed yet has exactly one running check.
      const inCheck = swarm.checks.map(({ task }) => task).filter((task) => tasks.includes(task));
      if (i >= startsAt) expect(inCheck).toHaveLength(tasks.length - checked.length);
    }
  });
  await fc.assert(property, { numRuns: 200 });
});
