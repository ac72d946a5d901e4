import type { ProxyNode } from "../../../../lib/haproxy/render";
import type { ServerStatus } from "../../../../lib/haproxy/serverStatus";
import type { ClusterView, Member } from "../../../../lib/haproxy/protocol/control";
import { listUnexplained, nameAsMembers } from "../../../../lib/status/nodes";
import { buildSiteModel, type LabModel } from "../../../../tools/site/siteModel";
import type { LabContainer } from "../../../../lib/status/containers";
import type { SiteInventory } from "../../../../tools/site/inventory";

const addresses: Record<string, string> = { ha: "10.0.0.42", s1: "10.0.0.1", s9: "10.0.0.254" };
const node = (name: string): ProxyNode => ({ name, address: addresses[name], port: 3000 });
const member = (name: string, overrides: Partial<Member> = {}) =>
  ({
    ...node(name),
    status: "alive",
    role: name === "ha" ? "balancer" : "backend",
    origin: name === "s9" ? "hand" : "pulumi",
    ...overrides,
  }) as Member;
const server = (name: string, overrides: Partial<ServerStatus> = {}): ServerStatus => ({
  ...node(name),
  status: "UP",
  check: "L7OK",
  checking: false,
  unchangedFor: 0,
  ...overrides,
});
const container = (name: string, overrides: Partial<LabContainer> = {}): LabContainer => ({
  id: name,
  name,
  containerName: `x-${name}`,
  address: addresses[name],
  image: "abc",
  role: name === "ha" ? "balancer" : "backend",
  origin: name === "s9" ? "hand" : "pulumi",
  state: "running",
  status: "Up 5 minutes",
  ...overrides,
});
const names = ["s1", "s9"];
const cluster: ClusterView = {
  declared: [{ ...node("s1"), hasAgent: true }],
  members: ["ha", ...names].map((name) => member(name)),
  nodes: names.map(node),
  file: names.map(node),
  servers: names.map((name) => server(name)),
};
const containers = ["ha", ...names].map((name) => container(name));
const buildModel = (siteContainers = containers, view?: ClusterView): LabModel =>
  buildSiteModel({
    ...({ stack: "dev", relays: [] as LabContainer[] } as SiteInventory),
    containers: nameAsMembers(siteContainers, view),
    cluster: view,
  });

test("a lab without problems", () => {
  const parts = { gossip: "alive", "/nodes": "yes", cfg: "yes", HAProxy: "UP", check: "L7OK" };
  const details = { ...parts, container: "running" };
  const common = { state: "serving", version: "abc" };
  expect(buildModel(containers, cluster)).toEqual({
    stack: "dev",
    balancers: [{ ...common, name: "ha", address: "10.0.0.42", details: {} }],
    nodes: [
      { ...common, name: "s1", address: "10.0.0.1", details: { declared: "yes", ...details } },
      {
        ...common,
        name: "s9",
        address: "10.0.0.254",
        kind: "manual",
        details: { declared: "by hand", ...details },
      },
    ],
    problems: [],
  });
});

test("a node whose health check a rollout has turned off serves, and nobody has changed HAProxy manually", () => {
  const { nodes, problems } = buildModel(containers, {
    ...cluster,
    servers: [server("s1", { status: "no check" }), server("s9")],
    runtime: ["server nodes/s1: got health checks off, expected on"],
  });
  expect(nodes[0].state).toBe("serving");
  expect(problems).toEqual([
    {
      text: "s1 is serving: its health check is off until an update succeeds.",
      command: "npx pulumi up --stack dev",
    },
  ]);
});

test("a machine of a Swarm that is down is a problem, although all nodes serve", () => {
  const site = { stack: "dev", containers, relays: [], downEngines: ["m2"] };
  const { problems } = buildSiteModel({ ...(site as unknown as SiteInventory), cluster });
  expect(problems).toEqual([
    expect.objectContaining({ text: expect.stringContaining("The machine m2 is down") as string }),
  ]);
});

const repair = "npx pulumi up --refresh --stack dev";
const down = { status: "DOWN", check: "L4CON", checkDetail: "Connection refused" };

/** Each row changes the container of s1 and the view of the balancer. */
test.each<[string, Partial<LabContainer> | undefined, Partial<ClusterView>, string, string[]]>([
  ["stopped", { state: "exited" }, {}, "stopped", ["s1 is stopped.", "npx pulumi up --stack dev"]],
  ["paused", { state: "paused" }, {}, "paused", ["s1 is paused.", "docker unpause x-s1"]],
  ["removed", undefined, {}, "missing", ["s1 is missing: its container was removed.", repair]],
  [
    "in a restart loop",
    { state: "restarting" },
    {},
    "failing",
    ["s1 is failing: its container is restarting.", "docker logs x-s1"],
  ],
  [
    "not responding",
    {},
    { servers: [server("s1", down), server("s9")] },
    "failing",
    ["s1 is failing: 10.0.0.1:3000 refused the connection [L4CON].", "docker logs x-s1"],
  ],
  [
    "just started",
    { status: "Up 3 seconds" },
    { servers: [server("s1", down), server("s9")] },
    "starting",
    [],
  ],
  [
    "between two crashes",
    { status: "Up 3 seconds", restartCount: 2 },
    { servers: [server("s1", down), server("s9")] },
    "failing",
    ["s1 is failing: it keeps crashing.", "docker logs x-s1"],
  ],
  [
    "in maintenance",
    {},
    {
      servers: [server("s1", { status: "MAINT" }), server("s9")],
      runtime: ["server nodes/s1: got MAINT, expected ready"],
    },
    "maintenance",
    ["s1 is in maintenance: HAProxy's admin CLI set it to MAINT.", repair],
  ],
  [
    "no longer declared",
    {},
    {
      declared: [],
      file: [node("s9")],
      servers: [server("s1", { status: "MAINT" }), server("s9")],
    },
    "leaving",
    [],
  ],
  [
    "not declared yet",
    {},
    { declared: [], nodes: [node("s9")], file: [node("s9")], servers: [server("s9")] },
    "idle",
    [],
  ],
  [
    "without a gossip agent",
    {},
    { members: [member("ha"), member("s1", { status: "failed" }), member("s9")] },
    "serving",
    ["The gossip agent of s1 does not respond.", "docker exec x-s1 s6-svc -ru /etc/s6/serf"],
  ],
  [
    "changed by the admin CLI",
    {},
    { runtime: ["server nodes/s1: got weight 0, expected 1"] },
    "serving",
    ["HAProxy was changed manually: server nodes/s1: got weight 0, expected 1.", repair],
  ],
])("a node that is %s", (_, change, view, state, problem) => {
  const [ha, , s9] = containers;
  const siteContainers = change ? [ha, container("s1", change), s9] : [ha, s9];
  const { nodes, problems } = buildModel(siteContainers, { ...cluster, ...view });
  expect(nodes[0]).toMatchObject({ name: "s1", state });
  expect(problems.flatMap(({ text, command }) => [text, command])).toEqual(problem);
});

test("a server that HAProxy has kept after its drain is no node, and hides no failure", () => {
  const listStates = (sessions: number) => {
    const servers = names.map((name) => ({ ...server(name), status: "MAINT", sessions }));
    const tasks = ["ha", "s1"].map((name) => container(name, { engine: "machine1" }));
    const view = { declared: [], members: [], nodes: [], file: [], servers };
    return buildModel(tasks, view).nodes.map(({ name, state }) => `${name} ${state}`);
  };
  expect(listStates(1)).toEqual(["s1 leaving", "s9 leaving"]);
  expect(listStates(0)).toEqual(["s1 failing"]);
});

test("a node is leaving right after `docker stop`, and failing if it does not exit", () => {
  const status = (after: number) => {
    const changed = { s1: { gossip: Date.now() - after } };
    const members = [member("ha"), member("s1", { status: "left" }), member("s9")];
    const others = { nodes: [node("s9")], file: [node("s9")], servers: [server("s9")] };
    return buildModel(containers, { ...cluster, changed, members, ...others }).nodes[0].state;
  };
  expect([status(1000), status(11_000)]).toEqual(["leaving", "failing"]);
});

test("a container without --name is matched to the member that is named after its id", () => {
  const id = "04e33141d542";
  const [ha, s1, s9] = containers;
  const siteContainers = [ha, s1, { ...s9, id: `${id}e9ad24`, name: "romantic-curie" }];
  const rename = <T extends { name: string }>(list: T[] = []) =>
    list.map((item) => (item.name === "s9" ? { ...item, name: id } : item));
  const { members, nodes, file, servers } = cluster;
  const others = { nodes: rename(nodes), file: rename(file), servers: rename(servers) };
  const model = buildModel(siteContainers, { ...cluster, ...others, members: rename(members) });
  expect(model.nodes.map(({ name, state }) => `${name} ${state}`)).toEqual([
    `${id} serving`,
    "s1 serving",
  ]);
  expect(model.problems).toEqual([]);
});

test("a manually added node that is stopped is not a problem", () => {
  const [ha, s1] = containers;
  const { nodes, problems } = buildModel([ha, s1, container("s9", { state: "exited" })], {
    ...cluster,
    nodes: [node("s1")],
    file: [node("s1")],
    servers: [server("s1")],
  });
  expect({ state: nodes[1].state, problems }).toEqual({ state: "stopped", problems: [] });
});

test.each<[string, LabContainer[], ClusterView | undefined, string]>([
  ["is missing", containers.slice(1), undefined, "The balancer is missing."],
  ["does not respond", containers, undefined, "ha is failing: it does not respond."],
  [
    "has no HAProxy",
    containers,
    { ...cluster, servers: undefined },
    "ha is failing: HAProxy does not run.",
  ],
  [
    "has no gossip agent",
    containers,
    { ...cluster, members: undefined },
    "The gossip agent of ha does not respond.",
  ],
])("a balancer that %s is a problem", (_, siteContainers, view, text) => {
  expect(buildModel(siteContainers, view).problems.map((problem) => problem.text)).toEqual([text]);
});

test("on a Swarm, each balancer that does not run is a problem", () => {
  const onSwarm = (name: string, engine: string, state = "running") =>
    container("ha", { name, engine, state, isElsewhere: engine !== "m1" });
  const s1 = container("s1", { engine: "m2", isElsewhere: true });
  const siteContainers = [
    onSwarm("ha-m1", "m1"),
    onSwarm("ha-m2", "m2"),
    onSwarm("ha-m3", "m3", "failed"),
    s1,
  ];
  const view = { ...cluster, declared: [], file: [{ ...node("s1"), address: "s1" }] };
  const { nodes, problems } = buildModel(siteContainers, {
    ...view,
    nodes: [node("s1")],
    servers: [server("s1")],
    members: [member("ha", { name: "ha-m1" }), member("s1")],
  });
  expect(nodes).toMatchObject([{ name: "s1", state: "serving" }]);
  expect(problems).toEqual([
    { text: "ha-m3 is failing: its container is failed.", command: "docker service logs x-ha" },
  ]);
});

test("each service of a compose file shows its version, as the nodes do", () => {
  const service = { name: "worker", state: "running", status: "Up 1 hour", containerName: "x" };
  const services = [
    { ...service, image: "0123456789ab" },
    { ...service, name: "db" },
  ];
  const lab = { stack: "dev", containers, relays: [], services };
  expect(buildSiteModel({ ...(lab as unknown as SiteInventory), cluster }).services).toEqual([
    { name: "worker", state: "Up 1 hour", version: "0123456789ab" },
    { name: "db", state: "Up 1 hour", version: "-" },
  ]);
});

test("an unknown member is listed, and control characters in its name are escaped", () => {
  const { nodes: apiNodes } = buildModel([container("ha"), container("api.1")]);
  expect(apiNodes).toMatchObject([{ name: "api.1" }]);
  const name = "s3\n\x1b[2J\x9b2J";
  const rogue = member("s1", { name, address: "10.0.0.77" });
  const { nodes, problems } = buildModel(containers, {
    ...cluster,
    members: [...cluster.members!, rogue],
  });
  const shown = nodes.find(({ state }) => state === "unknown");
  expect(shown).toMatchObject({ name: '"s3\\n\\u001b[2J?2J"', address: "10.0.0.77" });
  expect(problems.map(({ text }) => text)).toEqual([
    `${shown!.name} is unknown: it has no container of the site.`,
  ]);
});

test.each([
  ["logs", "The log collector is paused. The other containers keep their lines."],
  ["ha-relay", "The relay is paused. The other services cannot call the application."],
  ["ha-relay.api", "The relay of api is paused. The other services cannot call api."],
])(
  "a container %s that does not run is a problem, but it is not listed as a node",
  (name, text) => {
    const container = { name, containerName: `x-${name}`, state: "paused" } as LabContainer;
    const parts = name === "logs" ? { collector: container, relays: [] } : { relays: [container] };
    const lab = { stack: "dev", containers: [], ...parts };
    const { nodes, problems } = buildSiteModel(lab as unknown as SiteInventory);
    expect(nodes).toEqual([]);
    expect(problems).toContainEqual({
      text,
      command: `docker unpause x-${name}`,
    });
  },
);

test("a node from docker run is a problem if it gets no requests, with the reason", () => {
  const origin = "hand";
  const others = [container("s7", { origin }), container("s8", { origin })];
  const members = [...cluster.members!, member("s7")];
  const { problems } = buildModel([...containers, ...others], { ...cluster, members });
  expect(problems.map(({ text, command }) => [text, command])).toEqual([
    [
      "s7 is failing: its address is outside the range for manually added nodes.",
      "docker rm -f x-s7 && npx scaling-lab node add s7 --stack dev",
    ],
    [
      "s8 is failing: it was started without the site's gossip key.",
      "docker rm -f x-s8 && npx scaling-lab node add s8 --stack dev",
    ],
  ]);
});

test("a webhook that refuses alerts is a problem", () => {
  const alerts = "Alerts do not reach alertUrl: the webhook returned 404.";
  expect(buildModel(containers, { ...cluster, alerts }).problems).toMatchObject([{ text: alerts }]);
});

test("the log explains a node that fails its health check, but not one that is stopped", () => {
  const view = { ...cluster, servers: names.map((name) => server(name, down)) };
  const siteContainers = [container("ha"), container("s1"), container("s9", { state: "exited" })];
  expect(
    listUnexplained({ stack: "dev", containers: siteContainers, cluster: view }),
  ).toMatchObject([{ node: { name: "s1" }, container: siteContainers[1] }]);
  expect(JSON.stringify(buildModel(siteContainers, view))).not.toContain("logOf");
});

test("an interrupted update is the first problem, and names start", () => {
  const lab = { stack: "dev", containers: [], relays: [], wasInterrupted: true };
  const [first] = buildSiteModel(lab as unknown as SiteInventory).problems;
  expect(first.command).toBe("npx scaling-lab start --stack dev");
});
