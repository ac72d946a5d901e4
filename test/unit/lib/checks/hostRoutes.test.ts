import type { Host } from "../../../../lib/checks/host";
import { checkRoutes, listHiddenRoutes, parseRouteTable } from "../../../../lib/checks/hostRoutes";
import { planTopology } from "../../../../lib/plan/planTopology";
import { LAB } from "../../../support/data/labConfig";

/** /proc/net/route of a host at 192.168.77.20 with a router at .1, a VPN and two Docker networks. */
const TABLE = `Iface	Destination	Gateway 	Flags	RefCnt	Use	Metric	Mask		MTU	Window	IRTT
eth0	00000000	014DA8C0	0003	0	0	0	00000000	0	0	0
eth0	004DA8C0	00000000	0001	0	0	0	00FFFFFF	0	0	0
tun0	0000000A	00000000	0001	0	0	0	000000FF	0	0	0
docker0	000011AC	00000000	0001	0	0	0	0000FFFF	0	0	0
br-1	002AA8C0	00000000	0001	0	0	0	00FFFFFF	0	0	0`;

const routes = [
  { network: "192.168.77.20/32", interface: "eth0" },
  { network: "192.168.42.1/32", interface: "br-1" },
  ...parseRouteTable(TABLE),
];
const network = (name: string, own: boolean, subnet: string) => ({ name, own, subnets: [subnet] });
const host = {
  networks: [network("bridge", false, "172.17.0.0/16"), network("heig", true, "192.168.42.0/24")],
  routes,
} as Partial<Host> as Host;

const check = (subnet: string) => {
  const config = { ...LAB, subnet };
  return checkRoutes({ config, topology: planTopology(config) }, host);
};

test("parses the kernel's routing table", () => {
  expect(parseRouteTable(TABLE).slice(0, 3)).toEqual([
    { network: "0.0.0.0/0", interface: "eth0", gateway: "192.168.77.1" },
    { network: "192.168.77.0/24", interface: "eth0" },
    { network: "10.0.0.0/8", interface: "tun0" },
  ]);
});

test("the host's network is refused; the error message has the interface and a free subnet", () => {
  const [problem] = check("192.168.77.0/24");
  expect(problem).toContain("the address 192.168.77.20 on interface eth0");
  expect(problem).toContain("the gateway 192.168.77.1 on interface eth0");
  expect(problem).toContain("a route to 192.168.77.0/24 on interface eth0");
  expect(problem).toMatch(/npx pulumi config set subnet 192\.168\.43\.0\/24$/);
});

test.each([
  ["a part of the host's network that has the host's address", "192.168.77.0/26"],
  ["a larger network that contains the host's network", "192.168.64.0/20"],
])("%s is refused", (_what, subnet) => {
  expect(check(subnet)).toHaveLength(1);
});

test.each([
  ["the network of the lab itself", "192.168.42.0/24"],
  ["a free network", "192.168.99.0/24"],
  ["a part of a VPN", "10.20.30.0/24"],
])("%s is allowed", (_what, subnet) => {
  expect(check(subnet)).toEqual([]);
});

test("a subnet inside a VPN's network causes a warning", () => {
  expect(listHiddenRoutes("10.20.30.0/24", host)).toEqual([
    expect.stringContaining("reaches 10.0.0.0/8 through interface tun0"),
  ]);
  expect(listHiddenRoutes("192.168.42.0/24", host)).toEqual([]);
});
