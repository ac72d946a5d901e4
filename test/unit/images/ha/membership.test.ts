import type { Member } from "../../../../lib/haproxy/protocol/control";
import { decideNodes, listDown, type MembershipState } from "../../../../images/ha/src/membership";
import type { ProxyNode } from "../../../../lib/haproxy/render";
import { fc } from "../../../support/data/random";

const declaration = {
  nodes: [1, 2].map((i) => ({
    name: `s${i}`,
    address: `10.0.0.1${i}`,
    port: 3000,
    hasAgent: true,
  })),
  handMade: { range: "10.0.0.224/27", port: 3000 },
};
const [s1, s2] = declaration.nodes;
const s9: ProxyNode = { name: "s9", address: "10.0.0.234", port: 3000 };

const member = (node: Partial<Member>, status: Member["status"] = "alive"): Member => ({
  name: "s1",
  address: "10.0.0.11",
  role: "backend",
  origin: "hand",
  status,
  ...node,
});

function namesFor(situation: Partial<MembershipState>): string[] {
  const nothing = { declaration, members: [], current: [], down: new Set<string>() };
  return decideNodes({ ...nothing, ...situation }).map(({ name }) => name);
}

/** `isIn` has three cases: in haproxy.cfg and healthy, in haproxy.cfg and unhealthy, not in haproxy.cfg. */
test.each<
  [gossip: Member["status"] | "unknown", node: ProxyNode, isIn: [boolean, boolean, boolean]]
>([
  ["alive", s1, [true, true, true]],
  ["leaving", s1, [true, true, true]],
  ["left", s1, [false, false, false]],
  ["failed", s1, [true, false, false]],
  ["unknown", s1, [true, true, false]],
  ["alive", s9, [true, true, true]],
  ["leaving", s9, [true, true, true]],
  ["left", s9, [false, false, false]],
  ["failed", s9, [true, false, false]],
  ["unknown", s9, [true, false, false]],
])("whether a node is used if its gossip status is %s: $name", (status, node, isIn) => {
  const members = status === "unknown" ? [] : [member(node, status)];
  const situations: Partial<MembershipState>[] = [
    { members, current: [node] },
    { members, current: [node], down: new Set([node.name]) },
    { members },
  ];
  expect(situations.map((situation) => namesFor(situation).includes(node.name))).toEqual(isIn);
});

test.each<[what: string, members: Member[], current: ProxyNode[], names: string[]]>([
  ["an invalid name", [member({ name: "s9\n server evil", address: s9.address })], [], []],
  ["an address outside the range", [member({ name: "s9", address: "10.9.9.9" })], [], []],
  ["the address of a declared node", [member({ name: "s9", address: s1.address })], [s1], ["s1"]],
  ["the name of a declared node", [member({ ...s9, name: "s1" })], [s1], ["s1"]],
  ["the name of a declared node that is not in use", [member({ ...s9, name: "s1" })], [], []],
  ["the role of a balancer", [member({ ...s9, role: "balancer" })], [], []],
  ["the address of a running node", [member({ ...s9, name: "a" }), member(s9)], [s9], ["s9"]],
])("a member with %s is not used as a node", (_what, members, current, names) => {
  expect(namesFor({ members, current })).toEqual(names);
});

test("gossip is ignored for a declared node without a gossip agent", () => {
  const nodes = declaration.nodes.map((node) => ({ ...node, hasAgent: false }));
  const members = [member(s1, "left"), member(s2, "failed")];
  const situation = { declaration: { ...declaration, nodes }, members, down: new Set(["s2"]) };
  expect(namesFor({ ...situation, current: [s1, s2] })).toEqual(["s1", "s2"]);
});

test("a new node can use the address of a failed node", () => {
  const members = [member(s9, "failed"), member({ ...s9, name: "s10" })];
  expect(namesFor({ members, current: [s9] })).toEqual(["s10"]);
});

test("a manually added node gets its new address from gossip", () => {
  const moved = { ...s9, address: "10.0.0.235" };
  const nodes = decideNodes({
    declaration,
    current: [s9],
    down: new Set(),
    members: [member(moved)],
  });
  expect(nodes).toEqual([moved]);
});

test("with any members, declared nodes keep their addresses, and all other nodes are valid", async () => {
  const text = fc.oneof(fc.constantFrom("s1", "s2", "s9", "a b", ""), fc.string());
  const address = fc.constantFrom(s1.address, s2.address, s9.address, "10.0.0.235", "10.9.9.9", "");
  const status = fc.constantFrom<Member["status"]>("alive", "leaving", "left", "failed");
  const anyMember = fc.record({
    name: text,
    address,
    status,
    origin: text,
    role: fc.constantFrom("backend", "balancer", ""),
  });
  await fc.assert(
    fc.property(fc.array(anyMember), fc.subarray([s1, s2, s9]), (members, current) => {
      const nodes = decideNodes({ declaration, members, current, down: new Set() });
      const isDeclared = (node: ProxyNode) =>
        declaration.nodes.some(
          ({ name, address }) => name === node.name && address === node.address,
        );
      const others = nodes.filter((node) => !isDeclared(node));
      for (const node of others) {
        expect(node.name).toMatch(/^(?!s[12]$)[a-z0-9-]+$/);
        expect(node.address).toMatch(/^10\.0\.0\.23[45]$/);
      }
      expect(new Set(nodes.map((node) => node.address)).size).toBe(nodes.length);
    }),
  );
});

const server = (name: string, status: string, unchangedFor: number, check = "L4TOUT") => ({
  name,
  status,
  unchangedFor,
  address: "10.0.0.11",
  port: 3000,
  check,
  checking: false,
});

test("a busy server counts as down only beside a healthy one", () => {
  const servers = [server("s1", "DOWN", 9, "L7TOUT"), server("s2", "DOWN", 9, "L4CON")];
  expect(listDown(servers)).toEqual(new Set(["s2"]));
  expect(listDown([...servers, server("s3", "UP", 9, "L7OK")])).toEqual(new Set(["s1", "s2"]));
});

test("a server counts as down after 3 s of failed health checks or without an address", () => {
  const servers = [
    server("s1", "UP", 9),
    server("s2", "DOWN", 2),
    server("s3", "DOWN 1/2", 3),
    server("s4", "MAINT", 9),
    server("s5", "MAINT (resolution)", 3),
  ];
  expect(listDown(servers)).toEqual(new Set(["s3", "s5"]));
});
