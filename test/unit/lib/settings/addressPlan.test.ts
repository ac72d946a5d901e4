import { long2ip, Netmask } from "netmask";
import { expectSubnet, planAddresses } from "../../../../lib/settings/addressPlan";
import { isInNetwork, overlaps, parseCidr } from "../../../../lib/settings/subnet";
import { fc } from "../../../support/data/random";

const asNumber = (address: string) =>
  address.split(".").reduce((sum, part) => sum * 256 + Number(part), 0);

test.each([
  ["192.168.42.0/24", "192.168.42.1", "192.168.42.42", "192.168.42.224/27", 212],
  ["10.1.0.0/20", "10.1.0.1", "10.1.0.42", "10.1.14.0/23", 1000],
  ["172.20.0.64/26", "172.20.0.65", "172.20.0.106", "172.20.0.120/29", 44],
])("the address plan of %s", (subnet, gateway, balancer, dockersRange, mostNodes) => {
  const expected = { gateway, balancer, dockersRange, mostNodes };
  expect(planAddresses(subnet)).toMatchObject(expected);
});

test("the addresses of the nodes begin at .11 and skip .42, the balancer's address", () => {
  const addresses = [1, 2, 31, 32, 212].map(planAddresses("192.168.42.0/24").node);
  expect(addresses).toEqual([
    "192.168.42.11",
    "192.168.42.12",
    "192.168.42.41",
    "192.168.42.43",
    "192.168.42.223",
  ]);
});

test("in every subnet, no address is used twice", async () => {
  const subnets = fc
    .record({ prefix: fc.integer({ min: 20, max: 26 }), base: fc.nat(2 ** 32 - 1) })
    .map(({ prefix, base }) => new Netmask(`${long2ip(base)}/${prefix}`));
  await fc.assert(
    fc.property(subnets, (subnet) => {
      const plan = planAddresses(subnet.toString());
      const nodes = Array.from({ length: plan.mostNodes }, (_, i) => plan.node(i + 1));
      const addresses = [plan.gateway, plan.collector, plan.balancer, ...nodes];
      const reservedForDocker = asNumber(plan.dockersRange.split("/")[0]);
      expect(new Set(addresses).size).toBe(addresses.length);
      const numbers = addresses.map(asNumber);
      expect(Math.min(...numbers)).toBeGreaterThan(subnet.netLong);
      expect(Math.max(...numbers)).toBeLessThan(reservedForDocker);
    }),
    { numRuns: 50 },
  );
});

test.each([
  ["", "an IPv4 network such as 192.168.42.0/24, from a /20 to a /26"],
  ["192.168.42.0", "an IPv4 network such as 192.168.42.0/24, from a /20 to a /26"],
  ["192.168.42.0/27", "an IPv4 network such as 192.168.42.0/24, from a /20 to a /26"],
  ["10.0.0.0/8", "an IPv4 network such as 192.168.42.0/24, from a /20 to a /26"],
  ["300.1.1.0/24", "an IPv4 network such as 192.168.42.0/24, from a /20 to a /26"],
  ["fd00::/24", "an IPv4 network such as 192.168.42.0/24, from a /20 to a /26"],
  ["192.168.42.7/24", "its network address, 192.168.42.0/24"],
])("subnet %j is refused", (text, allowed) => {
  expect(expectSubnet(text)).toBe(allowed);
});

test.each([
  ["10.0.0.0/24", "10.0.0.0/8", true],
  ["10.0.0.0/8", "10.0.0.7/24", true],
  ["10.0.0.0/24", "10.0.1.0/24", false],
  ["192.168.42.0/24", "192.168.42.9/32", true],
  ["192.168.42.0/24", "0.0.0.0/0", true],
  ["192.168.42.0/24", "fd00::/8", false],
])("%s overlaps %s: %s", (a, b, expected) => {
  expect(overlaps(a, b)).toBe(expected);
});

test.each([
  ["192.168.42.255", "192.168.42.224/27", true],
  ["192.168.42.223", "192.168.42.224/27", false],
  ["192.168.042.230", "192.168.42.224/27", false],
  ["192.168.42", "192.168.42.0/24", false],
  ["fd00::1", "192.168.42.0/24", false],
  ["192.168.42.1", "192.168.42.0", false],
])("%s is in %s: %s", (address, cidr, expected) => {
  expect(isInNetwork(address, cidr)).toBe(expected);
});

test.each(["10.0.0.0/33", "10.0/8", "fd00::/24", "010.0.0.0/8", "/8", ""])(
  "%j is not in CIDR notation",
  (text) => {
    expect(parseCidr(text)).toBeUndefined();
  },
);
