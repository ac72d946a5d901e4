import type { ClusterView } from "../../../../lib/haproxy/protocol/control";
import { findRepairs, hasUnfinishedPush } from "../../../../rollout/checks/repairs";
import { findFailing } from "../../../../swarm/checks";
import { planTopology } from "../../../../lib/plan/planTopology";
import type { Host } from "../../../../lib/checks/host";
import { LAB } from "../../../support/data/labConfig";
import type { ServerStatus } from "../../../../lib/haproxy/serverStatus";

const config = { ...LAB, namePrefix: "x-", nodeCount: 2 };
const lab = { config, topology: planTopology(config) };

type Container = Host["containers"][number];
const container = (name: string, overrides: Partial<Container> = {}): Container => {
  return { name: `x-${name}`, own: true, state: "running", ports: [], ...overrides };
};
const server = (name: string, status = "UP") => ({ name, status }) as ServerStatus;

const declared = ["s1", "s2"].map((name, i) => {
  return { name, address: `10.0.0.${i}`, port: 80, hasAgent: true };
});
const cluster: ClusterView = {
  declared,
  nodes: [],
  file: [],
  servers: [server("s1"), server("s2")],
};
const running = [container("ha"), container("s1"), container("s2")];

function find(
  containers: Container[],
  view: ClusterView | null = cluster,
  unrecordedObjects = [""],
) {
  return findRepairs(lab, { containers, unrecordedObjects }, view ?? undefined);
}
const nothing = { toRestore: {}, surplus: {}, unrecorded: [] };

test.each<[string, ReturnType<typeof find>, Partial<typeof nothing> | object]>([
  ["a site that serves", find(running), {}],
  ["the first update", find([], null, ["x-ha", "x-s1", "x-s2"]), {}],
  [
    "a node that does not pass its health checks",
    find(running, { ...cluster, servers: [server("s1"), server("s2", "DOWN")] }),
    { toRestore: { s2: "x-s2" } },
  ],
  [
    "a node that HAProxy does not have",
    find(running, { ...cluster, servers: [server("s1")] }),
    { toRestore: { s2: "x-s2" } },
  ],
  [
    "a node that an interrupted update has drained",
    find(running, { ...cluster, declared: declared.slice(0, 1), servers: [server("s1")] }),
    { toRestore: { s2: "x-s2" } },
  ],
  [
    "a stopped node",
    find([container("ha"), container("s1"), container("s2", { state: "exited" })]),
    { toRestore: { s2: "x-s2" } },
  ],
  ["a balancer that does not respond", find(running, null), { toRestore: { ha: "x-ha" } }],
  ["a node that is not declared", find([...running, container("s3")]), { surplus: { s3: "x-s3" } }],
  [
    "a parked node that is not declared",
    find([...running, container("s3-previous")], cluster, ["x-s3-previous"]),
    { surplus: { "s3-previous": "x-s3-previous", s3: "x-s3" } },
  ],
  ["a manually added node", find([...running, container("s9", { manualNodeName: "s9" })]), {}],
  ["a container of another site", find([...running, container("s3", { own: false })]), {}],
  [
    "a collector that an interrupted update has created, and that is no longer declared",
    find([...running, container("logs")], cluster, ["x-logs"]),
    { surplus: { logs: "x-logs" } },
  ],
  [
    "a node that serves, and that an older state does not have",
    find(running, cluster, ["x-s2"]),
    { unrecorded: ["s2"] },
  ],
])("%s", (_what, found, expected) => {
  expect(found).toEqual({ ...nothing, ...expected });
});

test.each<[string, ServerStatus[] | undefined, object]>([
  ["serve", [server("s1"), server("s2")], {}],
  ["are in maintenance or do not serve", [server("s1", "MAINT")], { s2: "x-s2" }],
  ["are known only to a balancer that does not respond", undefined, { ha: "x-ha" }],
])("an update of a Swarm waits for the nodes in the state that %s", (_what, servers, toRestore) => {
  const labels = new Map(["x-ha", "x-s1", "x-s2"].map((name) => [name, []]));
  const view = servers && { ...cluster, declared: [], servers };
  expect(findFailing(lab, { labels } as never, view)).toEqual(toRestore);
  expect(findFailing(lab, { labels: new Map() } as never, view)).toEqual({});
});

test("a service with a route has surplus nodes too, unless the route itself is removed", () => {
  const routed = [{ ...lab.topology, service: "api", nodes: [] }];
  const containers = [...running, container("api.2"), container("admin.1")];
  const host = { containers, unrecordedObjects: [] };
  const { surplus } = findRepairs({ config, topology: { ...lab.topology, routed } }, host, cluster);
  expect(surplus).toEqual({ "api.2": "x-api.2" });
});

test("a node without its health check needs haproxy.cfg again, and no repair", () => {
  const view = { ...cluster, servers: [server("s1"), server("s2", "no check")] };
  expect(find(running, view)).toEqual(nothing);
  expect([view, cluster].map(hasUnfinishedPush)).toEqual([true, false]);
});

test("the next update removes a spare balancer that was created but never started", () => {
  const containers = [...running, container("ha-spare", { state: "created" })];
  expect(find(containers, cluster, ["x-ha-spare"]).surplus).toEqual({ "ha-spare": "x-ha-spare" });
});
