import { readRolloutHints } from "../../../../hosting/compose/rolloutHints";
import type { Service } from "../../../../hosting/compose/model";
import { planSpares } from "../../../../rollout/checks/planSpares";
import type { LabConfig } from "../../../../lib/settings/labConfig";
import { planTopology } from "../../../../lib/plan/planTopology";
import type { Host } from "../../../../lib/checks/host";
import { LAB } from "../../../support/data/labConfig";

type Container = Host["containers"][number];

const container = (
  name: string,
  address: string,
  overrides: Partial<Container> = {},
): Container => ({
  name,
  own: true,
  state: "running",
  ports: [],
  addresses: { "x-heig": address },
  ...overrides,
});
const s1 = container("x-s1", "10.20.30.11");

function plan(change: Partial<LabConfig>, containers = [s1], neighbours?: number) {
  const config = { ...LAB, ...change };
  const host = { containers, neighbours } as Host;
  const topology = planTopology(config);
  const { nodes, ...rest } = planSpares(topology, topology, host);
  return { ...rest, nodes: nodes.map(({ name, address }) => `${name} ${address}`) };
}

test.each<[what: string, config: Partial<LabConfig>, containers: Container[], nodes: string[]]>([
  ["one node", { nodeCount: 1 }, [s1], ["spare1 10.20.30.223"]],
  [
    "seven nodes in three groups",
    { nodeCount: 7 },
    [s1],
    ["spare1 10.20.30.223", "spare2 10.20.30.222", "spare3 10.20.30.221"],
  ],
  ["a lab without running nodes", { nodeCount: 1 }, [], []],
  [
    "a manually added node with the same name and address",
    { nodeCount: 1 },
    [s1, container("x-spare1", "10.20.30.223")],
    ["spare2 10.20.30.222"],
  ],
])("%s: each group can be replaced by spare nodes", (_what, config, containers, nodes) =>
  expect(plan(config, containers)).toEqual({ nodes, leftovers: [] }),
);

test("a spare node that an interrupted update has left is found, and is reason enough to try the next version", () => {
  const left = container("x-spare1", "10.20.30.223", { manualNodeName: "spare1", spare: true });
  const foreign = { ...left, name: "y-spare1", own: false };
  expect(plan({ nodeCount: 1 }, [left, foreign])).toEqual({
    nodes: ["spare2 10.20.30.222"],
    leftovers: ["spare1"],
  });
});

test.each<[Partial<LabConfig>, neighbours: number | undefined, started: number, warning: RegExp]>([
  [{ nodeCount: 1, updateOrder: "stop-first" }, undefined, 0, /^requests wait .* stop-first$/],
  [{ nodeCount: 30 }, 1024, 1, /^up to 9 of 30 nodes are missing .*sysctl -w/],
  [
    { subnet: "10.20.30.0/26", nodeCount: 42 },
    undefined,
    2,
    /^up to 12 .* too few free addresses$/,
  ],
])(
  "with %j and %s neighbours, a preview says what is missing",
  (config, neighbours, started, warning) => {
    const planned = plan(config, [s1], neighbours);
    expect(planned.nodes).toHaveLength(started);
    expect(planned.warning).toMatch(warning);
  },
);

const data = { volumes: [{ type: "volume", source: "data", target: "/data" }] };
const order = (order: string) => ({ deploy: { update_config: { order } } });

test.each<[what: string, service: Service, written: string[], updateOrder: string, spares: number]>(
  [
    ["no volumes", {}, [], "", 1],
    ["a volume", data, [], "", 0],
    ["a volume of its image", {}, ["0a1b"], "", 0],
    ["a volume, and start-first in the file", { ...data, ...order("start-first") }, [], "", 1],
    ["a volume, and start-first as a setting", data, [], "start-first", 1],
    ["stop-first in the file", order("stop-first"), [], "", 0],
  ],
)(
  "the only node of a compose file with %s",
  (_what, service, writableSources, updateOrder, spares) => {
    const config = { ...LAB, nodeCount: 1, updateOrder };
    const topology = planTopology(config);
    const node = { name: "shop-nodes", service, volumes: { data: { name: "x" } } };
    const app = { ...topology.app, rollout: readRolloutHints(node) };
    const host = { containers: [{ ...s1, writableSources }] } as unknown as Host;
    const site = { ...topology, app };
    const { nodes, warning } = planSpares(site, site, host);
    expect(nodes).toHaveLength(spares);
    if (spares === 0) expect(warning).toMatch(/^requests wait until the new version serves/);
  },
);
