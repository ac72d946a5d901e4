import { addAbortSignal } from "node:stream";
import { once } from "node:events";
import { createServer, type AddressInfo } from "node:net";
import { parseStackState } from "../../../../lib/state/stackState";
import { formatHaproxyErrors } from "../../../../lib/checks/checkTemplate";
import type { Check, DeclaredLab, Host } from "../../../../lib/checks/host";
import { listRunningNodes } from "../../../../rollout/checks/nodes";
import { checkPorts } from "../../../../lib/checks/checkPorts";
import { checkApp } from "../../../../swarm/checks/app";
import * as swarmChecks from "../../../../swarm/checks/swarm";
import { EXAMPLE_APP_HEALTH } from "../../../../lib/plan/app";
import { findProblems as findCommon, preflight } from "../../../../lib/checks/preflight";
import type { LabConfig } from "../../../../lib/settings/labConfig";
import { planTopology } from "../../../../lib/plan/planTopology";
import { inspectEngine } from "../../../../rollout/checks/inspectEngine";
import { LAB, planLab, SWARM_LAB } from "../../../support/data/labConfig";
import { fc } from "../../../support/data/random";

function declared(change: Partial<LabConfig> = {}): DeclaredLab {
  const config = { ...LAB, ...change };
  return { config, topology: planLab(config) };
}

const findProblems: Check = (lab, host) => [...findCommon(lab, host), ...checkPorts(lab, host)];

const lab = { plan: planTopology, inspect: inspectEngine };

const engine = {
  isPodman: false,
  address: "unix:///var/run/docker.sock",
  source: "the default",
  version: "20.10.24",
  api: "1.41",
  kernel: "5.10.0-19-amd64",
};

type Network = Host["networks"][number];

/** The network belongs to the lab if its stack is `test`, unless {@link ofOtherCheckout} reassigns it. */
const network = (name: string, stack?: string, ...subnets: string[]): Network => ({
  name,
  stack,
  own: stack === "test",
  subnets,
});

/** An engine that has only Docker's default networks. */
const bare: Host = {
  engine,
  networks: [network("bridge", undefined, "172.17.0.0/16", "fd00::/80"), network("host")],
  containers: [],
  unrecordedObjects: [],
  refused: {},
  recorded: parseStackState([], "test"),
};

type Container = Host["containers"][number];

const container = (name: string, stack?: string, ...ports: Container["ports"]): Container => ({
  name,
  stack,
  own: stack === "test",
  state: ports.length > 0 ? "running" : "exited",
  ports,
});

/** The same networks and containers, but of another checkout with the same stack name. */
const ofOtherCheckout = ({ networks, containers, ...host }: Host): Host => ({
  ...host,
  networks: networks.map((network) => ({ ...network, own: false })),
  containers: containers.map((container) => ({ ...container, own: false })),
});
const at = (ip: string, port: number) => ({ ip, port });
const portHint = (key: string) => `; to choose another: npx pulumi config set ${key} PORT`;

/** An engine on which the lab of {@link LAB} runs. */
const deployed: Host = {
  ...bare,
  networks: [...bare.networks, network("x-heig", "test", "10.20.30.0/24")],
  containers: [
    container("x-ha", "test", at("127.0.0.1", 8080), at("127.0.0.2", 8081), at("127.0.0.2", 8082)),
    container("x-s1", "test", at("127.0.0.1", 8100)),
    container("x-s2", "test", at("127.0.0.1", 8101)),
  ],
  // The lab uses these ports.
  refused: Object.fromEntries(
    ["127.0.0.1:8080", "127.0.0.2:8081", "127.0.0.2:8082", "127.0.0.1:8100", "127.0.0.1:8101"].map(
      (port) => [port, "EADDRINUSE"],
    ),
  ),
};

/** A manually added node, which has no host port. */
const manualNode = (
  name: string,
  address: string,
  network = "x-heig",
  stack = "test",
): Container => ({
  ...container(`x-${name}`, stack),
  manualNodeName: name,
  addresses: { bridge: "172.17.0.9", [network]: address },
});
const withManualNodes = (...nodes: Container[]): Partial<Host> => ({
  ...deployed,
  containers: [...deployed.containers, ...nodes],
});

test.each<[string, Partial<LabConfig>, Partial<Host>]>([
  ["an engine without a lab", {}, {}],
  ["the lab itself", {}, deployed],
  ["the lab itself, with one more node", { nodeCount: 3 }, deployed],
  ["the lab itself, with a port that moves to another container", { nodePorts: 8101 }, deployed],
  ["the lab itself, with two exchanged ports", { httpPort: 8081, statsPort: 8080 }, deployed],
  ["the lab itself, on every address", { publishAddress: "0.0.0.0" }, deployed],
  ["the lab itself, under another prefix", { namePrefix: "y-" }, deployed],
  ["the lab itself, in a part of its subnet", { subnet: "10.20.30.0/26" }, deployed],
  ["a manually added node", { nodeCount: 8 }, withManualNodes(manualNode("s9", "10.20.30.254"))],
  [
    "a manually added node in another stack's lab",
    { nodeCount: 9, namePrefix: "y-", subnet: "10.20.40.0/24", httpPort: 8090, nodePorts: 8200 },
    withManualNodes(manualNode("s9", "10.20.31.254", "z-heig", "other")),
  ],
  [
    "a manually added node in the lab of another checkout with the same stack name",
    { nodeCount: 9 },
    {
      ...deployed,
      networks: [
        ...deployed.networks,
        { ...network("y-heig", "test", "10.20.31.0/24"), own: false },
      ],
      containers: [
        ...deployed.containers,
        { ...manualNode("s9", "10.20.31.254", "y-heig"), name: "y-s9", own: false },
      ],
    },
  ],
  ["a newer engine", {}, { engine: { ...engine, version: "29.0.1", api: "1.152" } }],
  [
    "another lab with other names, subnets and ports",
    {},
    {
      networks: [network("other", "dev", "10.20.31.0/24", "10.20.29.0/24")],
      containers: [
        container("ha", "dev", at("127.0.0.2", 8080), at("::", 8080)),
        container("x-s3", undefined, at("127.0.0.1", 8102)),
      ],
    },
  ],
  ["a used but unneeded port", { nodePorts: 0 }, { refused: { "127.0.0.1:8100": "EADDRINUSE" } }],
])("%s is not a problem", (_, change, host) => {
  expect(findProblems(declared(change), { ...bare, ...host })).toEqual([]);
});

test("a foreign container on the network does not conflict with a relay that has no planned address", () => {
  const lab = declared({});
  const relay = { ...lab.topology.balancer, name: "ha-relay.store", address: "", ports: [] };
  const topology = { ...lab.topology, relay: { ...relay, containerName: "x-ha-relay.store" } };
  const database = { ...container("database", undefined), addresses: { "x-heig": "10.20.30.224" } };
  expect(findProblems({ ...lab, topology }, { ...bare, ...withManualNodes(database) })).toEqual([]);
});

test.each<[Partial<LabConfig>, Partial<Host>, string[]]>([
  [
    {},
    { engine: { ...engine, version: "1.13.1", api: "1.5" } },
    [
      "the Docker engine at unix:///var/run/docker.sock (the default) is version 1.13.1 with API 1.5; " +
        "this program needs 20.10 with API 1.41 or newer",
    ],
  ],
  [
    { subnet: "10.20.0.0/20" },
    {
      networks: [
        network("a", undefined, "10.20.15.128/25"),
        network("b", "dev", "10.20.16.0/24", "10.20.0.9/32"),
        network("c", undefined, "10.20.1.0/24", "10.20.2.0/24"),
      ],
    },
    [
      'subnet: got "10.20.0.0/20", expected a subnet that no other Docker network overlaps ' +
        "(network a has 10.20.15.128/25, network b of stack dev has 10.20.0.9/32, " +
        "network c has 10.20.1.0/24, 1 more)",
    ],
  ],
  [
    {},
    { networks: [network("x-heig")], containers: [container("x-s2")] },
    [
      'namePrefix: got "x-", expected a prefix that nothing else uses ' +
        "(network x-heig, container x-s2)",
    ],
  ],
  [
    { stack: "second", httpPort: 8090, adminPort: 8092 },
    ofOtherCheckout(deployed),
    [
      'subnet: got "10.20.30.0/24", expected a subnet that no other Docker network overlaps ' +
        "(network x-heig of stack test has 10.20.30.0/24)",
      'namePrefix: got "x-", expected a prefix that nothing else uses ' +
        "(network x-heig of stack test, container x-ha of stack test, container x-s1 of stack test, 1 more)",
      "statsPort: got 8081, expected a free port " +
        "(container x-ha of stack test publishes 127.0.0.2:8081)" +
        portHint("statsPort"),
      "nodePorts: got 8100, expected the first of 2 consecutive free ports " +
        "(container x-s1 of stack test publishes 127.0.0.1:8100, " +
        "container x-s2 of stack test publishes 127.0.0.1:8101)" +
        portHint("nodePorts"),
    ],
  ],
  [
    { httpPort: 8090, statsPort: 8091, nodePorts: 0 },
    ofOtherCheckout(deployed),
    [
      'subnet: got "10.20.30.0/24", expected a subnet that no other Docker network overlaps ' +
        "(network x-heig of another checkout's stack test has 10.20.30.0/24)",
      'namePrefix: got "x-", expected a prefix that nothing else uses ' +
        "(network x-heig of another checkout's stack test, " +
        "container x-ha of another checkout's stack test, " +
        "container x-s1 of another checkout's stack test, 1 more)",
      "adminPort: got 8082, expected a free port " +
        "(container x-ha of another checkout's stack test publishes 127.0.0.2:8082)" +
        portHint("adminPort"),
    ],
  ],
  [
    { nodeCount: 9 },
    withManualNodes(manualNode("s9", "10.20.30.254"), manualNode("s10", "10.20.30.253")),
    [
      "nodeCount: got 9, expected a number that does not need the names and addresses of manually added nodes " +
        "(s9 at 10.20.30.254), or run: npx scaling-lab node remove s9 --stack test",
    ],
  ],
  [
    { nodeCount: 3 },
    withManualNodes(manualNode("extra", "10.20.30.13"), manualNode("other", "10.20.30.42")),
    [
      "nodeCount: got 3, expected a number that does not need the names and addresses of manually added nodes " +
        "(extra at 10.20.30.13, other at 10.20.30.42), or run: " +
        "npx scaling-lab node remove extra other --stack test",
    ],
  ],
  [
    { subnet: "10.20.40.0/24" },
    withManualNodes(manualNode("s9", "10.20.30.254")),
    [
      'subnet: got "10.20.40.0/24", expected the network of the manually added containers ' +
        "(s9 at 10.20.30.254), or run: npx scaling-lab node remove s9 --stack test",
    ],
  ],
  [
    { subnet: "10.20.40.0/24" },
    withManualNodes({
      ...container("mail", undefined, at("127.0.0.1", 25)),
      addresses: { "x-heig": "10.20.30.225" },
    }),
    [
      'subnet: got "10.20.40.0/24", expected the network of the manually added containers ' +
        "(mail at 10.20.30.225), or run: docker network disconnect x-heig mail",
    ],
  ],
  [
    { namePrefix: "y-" },
    withManualNodes(manualNode("s9", "10.20.30.254"), manualNode("s10", "10.20.30.253")),
    [
      'namePrefix: got "y-", expected the prefix of the manually added containers ' +
        "(s9 at 10.20.30.254, s10 at 10.20.30.253), or run: " +
        "npx scaling-lab node remove s9 s10 --stack test",
    ],
  ],
  [
    {},
    { containers: [container("web", undefined, at("0.0.0.0", 8080))] },
    [
      "httpPort: got 8080, expected a free port (container web publishes 127.0.0.1:8080)" +
        portHint("httpPort"),
    ],
  ],
  [
    { adminAddress: "0.0.0.0" },
    { containers: [container("web", "dev", at("192.168.1.4", 8082))] },
    [
      "adminPort: got 8082, expected a free port (container web of stack dev publishes 0.0.0.0:8082)" +
        portHint("adminPort"),
    ],
  ],
  [
    {},
    { refused: { "127.0.0.1:8080": "EADDRINUSE", "127.0.0.1:8101": "EADDRINUSE" } },
    [
      "httpPort: got 8080, expected a free port (another program on this host has 127.0.0.1:8080; to see it: sudo ss -ltnp)" +
        portHint("httpPort"),
      "nodePorts: got 8100, expected the first of 2 consecutive free ports " +
        "(another program on this host has 127.0.0.1:8101; to see it: sudo ss -ltnp)" +
        portHint("nodePorts"),
    ],
  ],
  [
    { publishAddress: "10.9.9.9" },
    { refused: { "10.9.9.9:8080": "EADDRNOTAVAIL", "10.9.9.9:8100": "EADDRNOTAVAIL" } },
    ['publishAddress: got "10.9.9.9", expected an IPv4 address of this host, or 0.0.0.0 for all'],
  ],
])("%j: the error message lists every conflict", (change, host, problems) => {
  expect(findProblems(declared(change), { ...bare, ...host })).toEqual(problems);
});

test("the lab's own network, names and ports are never a conflict", async () => {
  const labObjects = fc.record({
    subnet: fc.constantFrom("10.20.30.0/24", "10.20.0.0/16", "172.16.0.0/12"),
    name: fc.constantFrom("x-ha", "x-s1", "x-s2", "other"),
    ports: fc.array(
      fc.record({
        ip: fc.constantFrom("0.0.0.0", "127.0.0.1", "127.0.0.2"),
        port: fc.integer({ min: 8079, max: 8103 }),
      }),
    ),
  });
  await fc.assert(
    fc.property(labObjects, ({ subnet, name, ports }) => {
      const host = {
        ...bare,
        networks: [network("x-heig", "test", subnet)],
        containers: [container(name, "test", ...ports)],
      };
      expect(findProblems(declared(), host)).toEqual([]);
    }),
  );
});

test("the error message has HAProxy's errors, but not its summary", () => {
  const stderr = `[NOTICE]   (69) : haproxy version is 3.0.11-1+deb13u3
[NOTICE]   (69) : path to executable is /usr/sbin/haproxy
[WARNING]  (69) : config : missing timeouts for frontend 'x'.
   | While not properly invalid, you will certainly encounter various problems
[ALERT]    (69) : config : parsing [/dev/stdin:50] : unknown keyword 'balanc' in 'backend' section
[ALERT]    (69) : config : Proxy 'x': unable to find required default_backend: 'nope'.
[ALERT]    (69) : config : Error(s) found in configuration file : /dev/stdin
[ALERT]    (69) : config : Fatal errors found in configuration.
`;
  expect(formatHaproxyErrors(stderr))
    .toBe(`lib/haproxy/haproxy.cfg.hbs: haproxy -c rejects the rendered configuration
  parsing [haproxy.cfg:50] : unknown keyword 'balanc' in 'backend' section
  Proxy 'x': unable to find required default_backend: 'nope'.`);
});

test("if the engine does not respond, the error message shows its address and source", async () => {
  const originalHost = process.env.DOCKER_HOST;
  process.env.DOCKER_HOST = "unix:///nonexistent/docker.sock";
  try {
    await expect(preflight(declared(), bare.recorded, lab)).rejects.toMatchObject({
      message:
        "nothing was changed, because\n" +
        "  the Docker engine at unix:///nonexistent/docker.sock (DOCKER_HOST): " +
        "connect ENOENT /nonexistent/docker.sock",
      __pulumiRunError: true,
    });
  } finally {
    if (originalHost === undefined) delete process.env.DOCKER_HOST;
    else process.env.DOCKER_HOST = originalHost;
  }
});

test("a node runs if its container runs and belongs to the lab", () => {
  const lab = declared();
  const others = [container("x-s1", "other", at("127.0.0.1", 1)), container("y-s1", "test")];
  const listed = (containers: Container[]) => [
    ...listRunningNodes(lab.topology, { ...bare, containers }),
  ];
  expect(listed(deployed.containers)).toEqual(["s1", "s2"]);
  expect(listed(deployed.containers.slice(0, 2))).toEqual(["s1"]);
  expect(listed(others)).toEqual([]);
  expect(listed([container("x-s1", "test")])).toEqual([]);
  expect(listed(ofOtherCheckout(deployed).containers)).toEqual([]);
});

test("if the kernel's neighbour table is too small, the error message shows the solution", () => {
  const problems = (nodeCount: number, neighbours?: number) =>
    findProblems(declared({ nodeCount, nodePorts: 0 }), { ...bare, neighbours });
  expect(problems(31, 1024)).toEqual([]);
  expect(problems(200)).toEqual([]);
  expect(problems(32, 1024)).toEqual([
    "nodeCount: got 32, expected at most 31, because the neighbour table of this host's kernel has 1024 entries. " +
      "For 32 nodes, first run as root: sysctl -w net.ipv4.neigh.default.gc_thresh1=2178 " +
      "net.ipv4.neigh.default.gc_thresh2=2178 net.ipv4.neigh.default.gc_thresh3=2178",
  ]);
});

test("if the engine accepts a connection but does not respond, the check fails after 30 s", async () => {
  const shutdown = new AbortController();
  const silent = createServer((socket) => {
    addAbortSignal(shutdown.signal, socket).on("error", () => undefined);
  });
  silent.listen(0, "127.0.0.1");
  await once(silent, "listening");
  const address = `tcp://127.0.0.1:${(silent.address() as AddressInfo).port}`;
  const originalHost = process.env.DOCKER_HOST;
  process.env.DOCKER_HOST = address;
  const mockDelay = jest.fn(() => once(silent, "connection").then(() => undefined));
  jest.doMock("node:timers/promises", () => ({ setTimeout: mockDelay }));
  try {
    // The program reuses its connection to the engine. Isolated modules open a new one.
    await jest.isolateModulesAsync(async () => {
      const fresh = jest.requireActual<{ preflight: typeof preflight }>(
        "../../../../lib/checks/preflight",
      );
      await expect(fresh.preflight(declared(), bare.recorded, lab)).rejects.toThrow(
        "nothing was changed, because\n" +
          `  the Docker engine at ${address} (DOCKER_HOST): no response within 30 s`,
      );
      expect(mockDelay).toHaveBeenCalledWith(30_000, undefined, { ref: false });
    });
  } finally {
    jest.dontMock("node:timers/promises");
    if (originalHost === undefined) delete process.env.DOCKER_HOST;
    else process.env.DOCKER_HOST = originalHost;
    silent.close();
    shutdown.abort();
  }
});

describe("on a Swarm", () => {
  const swarm: swarmChecks.Swarm = {
    availability: "active",
    managers: ["10.0.0.11:2377"],
    services: [{ name: "x-s1", own: true }],
  };
  const served = { port: 8000, hasAgent: true, health: EXAMPLE_APP_HEALTH };
  const where = "the Docker engine at unix:///var/run/docker.sock (the default)";
  const but = "orchestrator is swarm, but";

  test.each<[string, Partial<swarmChecks.Swarm>, string[]]>([
    ["a manager with free names and a working registry", {}, []],
    [
      "an engine that is not part of a Swarm",
      { error: "This node is not a swarm manager.", managers: [] },
      [`${but} ${where} says: This node is not a swarm manager. Or set orchestrator to docker`],
    ],
    [
      "a worker",
      { error: "This node is not a swarm manager." },
      [`${but} ${where} says: This node is not a swarm manager. Managers: 10.0.0.11:2377`],
    ],
    [
      "a drained manager",
      { availability: "drain" },
      [
        `${but} ${where} is drained, so it runs no balancer. Set DOCKER_HOST to another manager, or run: docker node update --availability active NODE`,
      ],
    ],
    [
      "another stack's service",
      { services: [{ name: "x-ha", own: false }] },
      ['namePrefix: got "x-", expected a prefix that nothing else uses (service x-ha)'],
    ],
    [
      "a registry that refuses the images",
      { registryError: "unauthorized" },
      [
        `registry: got "registry.test:5000", expected a registry that ${where} may push to (it says: unauthorized)`,
      ],
    ],
  ])("%s", (_what, change, problems) => {
    expect(swarmChecks.checkSwarm(declared(SWARM_LAB), bare, { ...swarm, ...change })).toEqual(
      problems,
    );
  });

  const hostAfterRelease = (recorded: Partial<typeof served>): Host => ({
    ...bare,
    recorded: { ...bare.recorded, release: { image: "", __settings: { ...served, ...recorded } } },
  });

  test("a node runs if its service exists", () => {
    const listed = swarmChecks.listRunningSwarmNodes(
      declared(SWARM_LAB),
      hostAfterRelease({}),
      swarm,
    );
    expect(listed).toEqual(new Set(["s1"]));
  });

  test("hostAfterRelease a failed first update, no node counts as running", () => {
    expect(swarmChecks.listRunningSwarmNodes(declared(SWARM_LAB), bare, swarm)).toEqual(new Set());
  });

  test.each<[what: string, host: Host, running: string[], problem: string | undefined]>([
    ["the same port and health check", hostAfterRelease({}), ["s1"], undefined],
    [
      "another port",
      hostAfterRelease({ port: 3000 }),
      ["s1"],
      "appPort: got 8000, expected port 3000",
    ],
    ["another port before the first successful update", bare, ["s1"], undefined],
    ["another port, but no nodes", hostAfterRelease({ port: 3000 }), [], undefined],
  ])("new settings for a running lab: %s", async (_what, host, running, problem) => {
    const problems = await checkApp(declared(SWARM_LAB), host, new Set(running));
    expect(problems.map((text) => text.split(",").slice(0, 2).join(","))).toEqual(
      problem ? [problem] : [],
    );
  });
});
