import { buildOutputs } from "../../../../components/outputs";
import { collides, keyOf, type Host, type HostPort } from "../../../../lib/checks/host";
import { checkIpv6, lacksIpv6, listIpv6Warnings, withoutIpv6 } from "../../../../lib/checks/ipv6";
import { parseMachineFacts } from "../../../../lib/checks/machine";
import { listAddressWarnings } from "../../../../lib/checks/addressWarnings";
import { checkPorts } from "../../../../lib/checks/checkPorts";
import type { Port } from "../../../../hosting/compose/model";
import { sharedProxyNameOf } from "../../../../hosting/sharedProxy";
import { planTopology } from "../../../../lib/plan/planTopology";
import type { Topology } from "../../../../lib/plan/topology";
import { DEFAULTS, type LabConfig } from "../../../../lib/settings/labConfig";
import {
  validateLabConfig,
  listConfigWarnings,
  openToPublic,
} from "../../../../lib/settings/readConfig";
import { deriveSiteSettings } from "../../../../hosting/migration/deriveSettings";
import { renderFor } from "../../../support/data/render";

function plan(change: Partial<LabConfig>) {
  const config = validateLabConfig(openToPublic({ ...DEFAULTS, stack: "dev", ...change }));
  return { config, topology: planTopology(config) };
}

const listPorts = ({ balancer, nodes }: Topology) =>
  [balancer, ...nodes].flatMap(({ ports }) =>
    ports.map(({ ip, external }) => keyOf({ ip, port: external })),
  );

const hostWith = (refused: Host["refused"], ...containers: object[]) =>
  ({ containers, refused, engine: {}, networks: [] }) as unknown as Host;

const ONLY_HOST = ["127.0.0.1:1936", "127.0.0.1:9999", "127.0.0.1:4000"];

test.each<[Partial<LabConfig>, string[], string]>([
  [{}, ["127.0.0.1:80"], "http://127.0.0.1:80"],
  [{ domain: "shop.test" }, ["0.0.0.0:80", "0.0.0.0:443"], "http://shop.test"],
  [{ publishAddress: "::1,127.0.0.1" }, ["127.0.0.1:80", "[::1]:80"], "http://127.0.0.1:80"],
  [{ publishAddress: "::" }, ["[::]:80"], "http://[::1]:80"],
  [{ publishAddress: "[2001:DB8:0::5]" }, ["[2001:db8::5]:80"], "http://[2001:db8::5]:80"],
  [
    { publishAddress: "0.0.0.0, ::", domain: "shop.test" },
    ["0.0.0.0:80", "0.0.0.0:443", "[::]:80", "[::]:443"],
    "http://shop.test",
  ],
])("with %j, visitors have %j, and only the host has the other ports", (change, ports, url) => {
  const { topology } = plan({ nodeCount: 1, ...change });
  expect(listPorts(topology).sort()).toEqual([...ports, ...ONLY_HOST].sort());
  expect(buildOutputs(topology, "127.0.0.1").url).toBe(url);
  // The official Docker provider cannot compare several bindings of one port.
  const internal = topology.balancer.ports.map((port) => port.internal);
  expect(new Set(internal).size).toBe(internal.length);
});

test.each([
  "",
  "::,::1",
  "0.0.0.0,127.0.0.1",
  "0.0.0.0,",
  "fe80::1",
  "::1%lo",
  "::ffff:10.0.0.1",
  "[::1]:80",
])("publishAddress cannot be %j", (publishAddress) => {
  expect(() => plan({ publishAddress })).toThrow(
    `publishAddress: got "${publishAddress}", expected an IPv4 address of this host, an IPv6 address`,
  );
});

test.each([
  ["0.0.0.0", false],
  ["127.0.0.1,::1", false],
  ["0.0.0.0,::", true],
  ["2001:db8::5", true],
])("at %s, the balancer replaces the gateway's address: %s", (publishAddress, expected) => {
  expect(renderFor(plan({ publishAddress }).config).includes("set-src")).toBe(expected);
});

test("warnings about open and closed ports consider both addresses", () => {
  expect(listConfigWarnings(plan({ publishAddress: "::" }).config)).toEqual([]);
  expect(listConfigWarnings(plan({ publishAddress: "::1,0.0.0.0" }).config)).toHaveLength(1);
  const warn = (publishAddress: string) =>
    listAddressWarnings(plan({ publishAddress, domain: "shop.test" }), hostWith({}));
  expect(warn("127.0.0.1,::")).toEqual([]);
  expect(warn("127.0.0.1,::1")).toHaveLength(1);
});

test("a site with IPv6 shares its IPv4 ports with IPv4-only sites", () => {
  const { config } = plan({ publishAddress: "0.0.0.0,::" });
  const names = ["0.0.0.0", "::", "2001:db8::5"].map((address) =>
    sharedProxyNameOf(config, address),
  );
  expect(names).toEqual(["sites-80-443", "sites-ipv6-80-443", "sites-ipv6-2001-db8--5-80-443"]);
});

describe("the port checks", () => {
  test.each([
    ["::", "::1", true],
    ["::1", "2001:db8::5", false],
    ["::", "0.0.0.0", false],
    ["::1", "0.0.0.0", false],
  ])("containers at %s and %s collide: %s", (a, b, expected) => {
    expect(collides({ ip: a, port: 80 }, { ip: b, port: 80 })).toBe(expected);
  });

  const HEADER = "  sl  local_address rem_address st\n";
  const listen = (hex: string) => `${HEADER}   0: ${hex}:0050 ${"0".repeat(32)}:0000 0A 0:0\n`;
  const ON_ALL = listen("0".repeat(32));
  const ON_LOOPBACK = listen(`${"0".repeat(24)}01000000`);
  const ADDRESSES = `${"0".repeat(31)}1 01 80 10 80 lo\n20010db8${"0".repeat(23)}5 04 40 00 80 eth0\n`;

  /** The ports that a site cannot bind on a machine with these IPv6 tables. */
  function findRefused({ balancer }: Topology, tcp6: string, addresses = ADDRESSES) {
    const wanted = balancer.ports.map(({ ip, external }) => ({ ip, port: external }));
    const output = ["", "", "", "", "0\n", HEADER, tcp6, addresses, "0\n"].join("\0");
    return parseMachineFacts(output, wanted).refused;
  }

  const onAll = { name: "blog", ports: [{ ip: "::", port: 80 }] };
  test.each<[string, string, string, object[], string | undefined]>([
    ["0.0.0.0,::", "a program on ::1", ON_LOOPBACK, [], "another program on this host has [::]:80"],
    ["0.0.0.0", "a program on ::1", ON_LOOPBACK, [], undefined],
    ["0.0.0.0", "a program on ::", ON_ALL, [], "another program on this host has 0.0.0.0:80"],
    ["0.0.0.0", "a container on ::", ON_ALL, [onAll], undefined],
    ["::1", "a container on ::", ON_ALL, [onAll], "container blog publishes [::1]:80"],
    ["0.0.0.0,::", "itself on ::", ON_ALL, [{ ...onAll, own: true }], undefined],
  ])("a site at %s beside %s", (publishAddress, _, tcp6, containers, holder) => {
    const lab = plan({ publishAddress });
    const problems = checkPorts(lab, hostWith(findRefused(lab.topology, tcp6), ...containers));
    expect(problems).toEqual(holder ? [expect.stringContaining(holder)] : []);
  });

  test.each<[string, string, string, string | undefined]>([
    ["2001:db8::5", HEADER, ADDRESSES, undefined],
    [
      "0.0.0.0,2001:db8::6",
      HEADER,
      ADDRESSES,
      "no address 2001:db8::6; to use only IPv4: npx pulumi config set publishAddress 0.0.0.0 ",
    ],
    ["::1", HEADER, "", "no address ::1"],
    ["::", HEADER, "", undefined],
    ["::", "", "", "no IPv6"],
    ["0.0.0.0,::", "", "", undefined],
  ])(
    "the machine must have the address %s (case %#)",
    (publishAddress, tcp6, addresses, problem) => {
      const { config, topology } = plan({ publishAddress });
      const problems = checkIpv6(config, findRefused(topology, tcp6, addresses));
      expect(problems).toEqual(problem ? [expect.stringContaining(problem)] : []);
    },
  );

  test("on a kernel without IPv6, a site for all addresses falls back to IPv4 with a warning", () => {
    const lab = plan({ publishAddress: "0.0.0.0,::" });
    const refused = findRefused(lab.topology, "", "");
    expect([refused, findRefused(lab.topology, HEADER, "")].map(lacksIpv6)).toEqual([true, false]);
    expect(checkPorts(lab, hostWith(refused))).toEqual([]);
    expect(listPorts(withoutIpv6(lab.topology))).toEqual(
      listPorts(plan({ publishAddress: "0.0.0.0" }).topology),
    );
    expect(listIpv6Warnings(lab, hostWith(refused))).toEqual([
      "publishAddress: this host has no IPv6, so the site is only on 0.0.0.0",
    ]);
  });

  test.each<[Partial<LabConfig>, number, boolean]>([
    [{ publishAddress: "0.0.0.0" }, 80, true],
    [{ domain: "shop.test" }, 443, true],
    [{ publishAddress: "0.0.0.0" }, 443, false],
    [{ publishAddress: "0.0.0.0,::" }, 80, false],
    [{ publishAddress: "127.0.0.1" }, 80, false],
  ])("with %j, a warning says that [::]:%d closes: %s", (change, port, expected) => {
    const ports = ["0.0.0.0", "::"].map((ip): HostPort => ({ ip, port }));
    const warning = expect.stringContaining(
      "config set publishAddress 0.0.0.0,:: --stack dev",
    ) as string;
    expect(listIpv6Warnings(plan(change), hostWith({}, { ports }))).toEqual(
      expected ? [warning] : [],
    );
  });
});

describe("init", () => {
  function migrate(addresses: (string | undefined)[], defaultAddress?: string) {
    const ports = addresses.map((host_ip): Port => ({ host_ip, published: "8080", target: 80 }));
    const services = { web: { image: "shop", ports } };
    return deriveSiteSettings({ name: "shop", services }, undefined, defaultAddress);
  }

  test.each<[(string | undefined)[], string]>([
    [[undefined], "0.0.0.0,::"],
    [["0.0.0.0"], "0.0.0.0"],
    [["127.0.0.1"], "127.0.0.1"],
    [["::"], "::"],
    [["::1"], "::1"],
    [["::1", "127.0.0.1"], "127.0.0.1,::1"],
    [["203.0.113.5", "2001:db8::5"], "203.0.113.5,2001:db8::5"],
  ])("keeps the addresses %j", (addresses, expected) => {
    const { settings } = migrate(addresses);
    expect(settings).toMatchObject({ httpPort: 8080, publishAddress: expected });
    expect(settings).not.toHaveProperty("keepPorts");
  });

  test("adds no IPv6 where the engine publishes none", () => {
    expect(migrate([undefined], "0.0.0.0").settings.publishAddress).toBe("0.0.0.0");
  });

  test("names an address that closes", () => {
    expect(migrate(["2001:db8::5", "::1"]).notes.join()).toContain("[::1]:8080 closes");
  });
});
