/** Nodes without a gossip agent on a Swarm. */
import { joinMembers, parseTaskName } from "../../../../images/ha/src/dnsNodes";
import type { Member } from "../../../../lib/haproxy/protocol/control";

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
