/** A lab on a Swarm: how an update waits for it, and how its state is read. */
import type { BalancerView, ClusterView } from "../../../lib/haproxy/protocol/control";
import type { ServerStatus } from "../../../lib/haproxy/serverStatus";
import { formatBalancerView, parseViews } from "../../../images/ha/src/views";
import type { ServiceTasks, Task } from "../../../swarm/tasks";
import { readServices } from "../../../swarm/tasks";
import { swarmImages, type SwarmImagesInputs } from "../../../swarm/resources/images";
import { swarmService } from "../../../swarm/resources/service";
import { listWaiting, type SwarmSnapshot } from "../../../swarm/resources/waiting";
import { UNKNOWN, type Context } from "../../../lib/provider/resourceType";

let mockDocker: object;
jest.mock("../../../lib/engine/connect", () => ({ connectDocker: () => mockDocker }));

const server = (name: string, address: string, change: Partial<ServerStatus> = {}) => ({
  name,
  address,
  port: 3000,
  status: "UP",
  check: "L7OK",
  checking: false,
  unchangedFor: 0,
  ...change,
});

const task = (engine: string, change: Partial<Task> = {}): Task => ({
  id: "t1",
  state: "running",
  error: "",
  engine,
  isHere: engine === "m1",
  container: `on ${engine}`,
  addresses: { "x-heig": "10.0.0.1" },
  isCurrent: true,
  isWanted: true,
  ...change,
});

const service = (name: string, ...tasks: Task[]): ServiceTasks => ({
  id: `${name}-id`,
  name: `x-${name}`,
  isGlobal: name === "ha",
  tasks,
});

const views: BalancerView[] = ["m1", "m2"].map((engine) => ({
  name: `ha-${engine}`,
  serving: "abc",
  waiting: "",
}));

/** Differences from a lab without problems. */
interface Scenario {
  balancers?: ServiceTasks;
  s1?: ServiceTasks | undefined;
  servers?: ServerStatus[];
  file?: ServerStatus[];
  live?: string;
  views?: BalancerView[];
}

function snapshotOf(scenario: Scenario = {}): SwarmSnapshot {
  const servers = scenario.servers ?? [server("s1", "10.0.0.1"), server("s2", "10.0.0.2")];
  const cluster: ClusterView = {
    declared: [],
    nodes: [],
    members: [],
    file: scenario.file ?? servers,
    servers,
  };
  return {
    balancers: scenario.balancers ?? service("ha", task("m1"), task("m2")),
    nodes: {
      s1: "s1" in scenario ? scenario.s1 : service("s1", task("m1")),
      s2: service("s2", task("m2", { addresses: { "x-heig": "10.0.0.2" } })),
    },
    response: {
      done: true,
      cluster,
      status: { live: scenario.live ?? "as declared", expected: "as declared" },
      balancers: scenario.views ?? views,
    },
  };
}

const noNode = "no suitable node (scheduling constraints not satisfied on 3 nodes)";
const failed = { isWanted: false, state: "failed", error: "task: non-zero exit (1)" };

test.each<[string, Scenario, string[]]>([
  ["no problem", {}, []],
  ["a node without a service", { s1: undefined }, ["s1 has no service"]],
  ["a node without a task", { s1: service("s1") }, ["s1 has no task"]],
  [
    "a node for which no engine is suitable",
    { s1: service("s1", task("", { state: "pending", error: noNode })) },
    [`s1 is pending: ${noNode}`],
  ],
  [
    "a node whose previous task failed",
    { s1: service("s1", task("m2", { state: "starting" }), task("m1", failed)) },
    ["s1 on m1 is failed: task: non-zero exit (1)"],
  ],
  [
    "a node whose task failed before the update",
    {
      s1: service(
        "s1",
        task("m2", { state: "starting" }),
        task("m1", { ...failed, isCurrent: false }),
      ),
    },
    ["s1 on m2 is starting"],
  ],
  [
    "a balancer that starts, after a failure on another engine",
    {
      balancers: {
        ...service("ha", task("m1"), task("m2", { state: "starting" }), task("m1", failed)),
      },
    },
    ["the balancer on m2 is starting"],
  ],
  [
    "a node that still runs the previous version",
    { s1: service("s1", task("m1", { isCurrent: false })) },
    ["s1 on m1 has not been replaced yet"],
  ],
  [
    "a new task that has never been healthy",
    { file: [server("s2", "10.0.0.2")] },
    ["s1 (has not passed the health check GET /)"],
  ],
  [
    "a server at the address of the previous task",
    { servers: [server("s1", "10.0.0.9"), server("s2", "10.0.0.2")] },
    ["s1 (still at 10.0.0.9)"],
  ],
  [
    "a server that is down",
    {
      servers: [
        server("s1", "10.0.0.1", { status: "DOWN", check: "L4TOUT" }),
        server("s2", "10.0.0.2"),
      ],
    },
    ["s1 (no connection to 10.0.0.1:3000 in time [L4TOUT])"],
  ],
  [
    "a node out of rotation",
    { servers: [server("s2", "10.0.0.2")] },
    ["s1 (has not passed the health check GET /)"],
  ],
  ["another haproxy.cfg", { live: "other" }, ["haproxy.cfg is not as declared on this engine"]],
  [
    "balancers that were rolled back",
    { balancers: { ...service("ha", task("m1"), task("m2")), rollback: "ended" } },
    ["the balancer was rolled back, because the new one did not start"],
  ],
  [
    "balancers that were rolled back after a failed task",
    {
      balancers: {
        ...service("ha", task("m1"), task("m2"), task("m2", { ...failed, isCurrent: false })),
        rollback: "ended",
      },
    },
    ["the balancer was rolled back, as the new one on m2 is failed: task: non-zero exit (1)"],
  ],
  [
    "a balancer that does not respond",
    { views: [views[0]] },
    ["the balancer ha-m2 does not respond"],
  ],
  [
    "a balancer that does not use all nodes",
    { views: [views[0], { name: "ha-m2", serving: "def", waiting: "s1 is DOWN" }] },
    ["the balancer ha-m2 (s1 is DOWN)"],
  ],
])("%s", (_what, scenario, lines) => {
  expect(listWaiting(snapshotOf(scenario), true)).toEqual(lines);
});

test("an update waits for a balancer that does not respond", () => {
  expect(listWaiting({ ...snapshotOf(), response: undefined }, true)).toEqual([
    "the balancer on this engine",
  ]);
});

test("between two groups of nodes, an update does not wait for new balancers", () => {
  const changing = { balancers: service("ha", task("m1", { isCurrent: false }), task("m2")) };
  expect(listWaiting(snapshotOf({ ...changing, live: "other" }), false)).toEqual([]);
  expect(listWaiting(snapshotOf(changing), true)).toEqual([
    "the balancer on m1 has not been replaced yet",
  ]);
});

test("the newest tasks of a service come first, and tasks that have exited keep their errors", async () => {
  const TaskTemplate = { ContainerSpec: { Image: "new" } };
  const info = { ServiceID: "1", Spec: TaskTemplate, DesiredState: "running" };
  const old = { ...info, DesiredState: "shutdown", Spec: { ContainerSpec: { Image: "old" } } };
  const UpdateStatus = { State: "rollback_completed" };
  const returning = (value: object) => () => Promise.resolve(value);
  mockDocker = {
    listServices: returning([
      { ID: "1", Spec: { Name: "x-s1", TaskTemplate }, UpdateStatus },
      { ID: "2", Spec: { Name: "other", TaskTemplate } },
    ]),
    listTasks: returning([
      { ...old, CreatedAt: "2026-01-01T00:00:02Z", Status: { State: "failed", Err: "exit 1" } },
      { ...info, CreatedAt: "2026-01-01T00:00:03Z", Status: { State: "running" } },
    ]),
    listNodes: returning([]),
    info: returning({ Swarm: { NodeID: "A" } }),
  };
  expect(await readServices(["x-s1"])).toMatchObject([
    {
      rollback: "ended",
      tasks: [
        { state: "running", isCurrent: true, isWanted: true },
        { state: "failed", isCurrent: false, isWanted: false, error: "exit 1" },
      ],
    },
  ]);
});

describe("the status that balancers exchange", () => {
  const file = [
    { name: "s1", address: "s1", port: 3000 },
    { name: "s2", address: "s2", port: 3000 },
  ];
  const both = [server("s1", "10.0.0.1"), server("s2", "10.0.0.2")];
  const digest = (servers: ServerStatus[], text = "text") =>
    formatBalancerView({ servers, file }, text);

  test("has a digest that does not depend on the order of the servers", () => {
    expect(digest(both)).toMatch(/^[0-9a-f]{12}$/);
    expect(digest([both[1], both[0]])).toBe(digest(both));
  });

  test.each<[string, string]>([
    ["another address", digest([both[0], server("s2", "10.0.0.3")])],
    ["another text", digest(both, "other")],
    ["one server less", digest([both[0]])],
  ])("has another digest after a change: %s", (_what, other) => {
    expect(other).not.toBe(digest(both));
  });

  test("names the nodes that do not serve, except removed ones", () => {
    const servers = [
      both[0],
      server("s2", "10.0.0.2", { status: "DOWN" }),
      server("s3", "10.0.0.3", { status: "MAINT" }),
    ];
    expect(digest(servers)).toBe(`${digest([both[0]])} s2 is DOWN`);
    expect(parseViews({ "ha-m1": `${digest(servers)}\n`, "ha-m2": digest(both) })).toEqual([
      { name: "ha-m1", serving: digest([both[0]]), waiting: "s2 is DOWN" },
      { name: "ha-m2", serving: digest(both), waiting: "" },
    ]);
  });

  test("fits into a Serf query response", () => {
    const many = Array.from({ length: 200 }, (_, i) =>
      server(`s${i}`, "10.0.0.1", { status: "DOWN" }),
    );
    expect(formatBalancerView({ servers: many, file: many }, "").length).toBeLessThanOrEqual(700);
  });
});

describe("after a change of the registry's password", () => {
  const login = { serveraddress: "registry.test", username: "someone", password: "new" };
  const images: SwarmImagesInputs = {
    base: "base@1",
    ha: "ha@1",
    webapp: "webapp@1",
    __login: login,
    __labId: "1f",
    __prefix: "x-heig",
    __platform: "linux/amd64",
    __constraints: ["node.role==worker"],
  };
  const log = jest.fn();
  const context = { name: "pulled", preview: false, log } as unknown as Context;
  beforeEach(() => log.mockClear());

  interface Service {
    Name: string;
    Mode: object;
    TaskTemplate: { ContainerSpec: { Image: string }; Placement: { Constraints: string[] } };
  }

  /** @param refusals reason by image and engine, such as `ha@2 m1` */
  function fakeSwarm(refusals: Record<string, string> = {}) {
    const services = new Map<string, { Spec: Service }>();
    const created: [auth: object, image: string, constraints: string[]][] = [];
    mockDocker = {
      createService: (auth: object, Spec: Service) => {
        const { ContainerSpec, Placement } = Spec.TaskTemplate;
        created.push([auth, ContainerSpec.Image, Placement.Constraints]);
        services.set(Spec.Name, { Spec });
        return Promise.resolve({ id: Spec.Name });
      },
      listServices: () => Promise.resolve([...services].map(([ID, rest]) => ({ ID, ...rest }))),
      getService: (id: string) => ({ remove: () => Promise.resolve(services.delete(id)) }),
      info: () => Promise.resolve({ Swarm: { NodeID: "m1" } }),
      listTasks: () => {
        const tasks = [...services].flatMap(([ServiceID, { Spec }]) => {
          const image = Spec.TaskTemplate.ContainerSpec.Image;
          const states = ["m1", "m2"].flatMap((NodeID) => {
            const Err = refusals[`${image} ${NodeID}`];
            // Swarm replaces a rejected task at once.
            const again = { NodeID, Status: { State: "preparing" } };
            return Err
              ? [again, { NodeID, Status: { State: "rejected", Err } }]
              : [{ NodeID, Status: { State: "complete" } }];
          });
          const other = { State: "pending", Err: "no suitable node (unsupported platform)" };
          const down = { NodeID: "down", Status: { State: "preparing" } };
          return [...states, { NodeID: "arm", Status: other }, down].map((task) => {
            return { ServiceID, CreatedAt: "", Spec: {}, ...task };
          });
        });
        return Promise.resolve(tasks);
      },
      listNodes: () =>
        Promise.resolve(
          ["m1", "m2", "arm", "down"].map((ID) => ({
            ID,
            Description: { Hostname: ID },
            Status: { State: ID === "down" ? "down" : "ready" },
          })),
        ),
    };
    return { services, created };
  }
  const update = (change: Partial<SwarmImagesInputs>) =>
    swarmImages.apply!({ ...images, ...change }, context, images);

  test.each<[string, Partial<SwarmImagesInputs>, string[], [string, string[]][]]>([
    ["a new login", { __login: { ...login, password: "newer" } }, [], []],
    ["a new balancer", { ha: "ha@2" }, ["ha"], [["ha@2", []]]],
    ["new nodes", { webapp: "webapp@2" }, ["webapp"], [["webapp@2", ["node.role==worker"]]]],
    ["nodes on other engines", { __constraints: ["a==b"] }, [], [["webapp@1", ["a==b"]]]],
  ])("engines pull only what they need: %s", async (_what, change, shown, pulled) => {
    const { services, created } = fakeSwarm();
    const diff = Object.keys(swarmImages.diff!(images, { ...images, ...change }));
    expect(diff.length > 0).toBe(pulled.length > 0);
    expect(diff.filter((path) => !path.startsWith("__"))).toEqual(shown);
    await update({ __login: login, ...change });
    expect(created).toEqual(pulled.map((pull) => [change.__login ?? login, ...pull]));
    expect([...services]).toEqual([]);
  });

  test("an engine that cannot pull the balancer stops the update, with its reason", async () => {
    const { services } = fakeSwarm({ "ha@2 m2": "No such image" });
    await expect(update({ ha: "ha@2", webapp: "webapp@2" })).rejects.toThrow(
      /^registry: got "registry\.test", expected .* someone can pull [^]* ha on m2: No such image$/,
    );
    expect([...services]).toEqual([]);
  });

  test("nodes can run on the other engines if one cannot pull their image", async () => {
    fakeSwarm({ "webapp@2 m2": "No such image" });
    await update({ webapp: "webapp@2" });
    expect(log).toHaveBeenCalledWith("warning", expect.stringContaining("webapp on m2: No such"));
    fakeSwarm({ "webapp@2 m1": "No such image", "webapp@2 m2": "No such image" });
    await expect(update({ webapp: "webapp@2" })).rejects.toThrow(/^registry: /);
  });

  const spec = (Image: string) => ({
    Mode: { Replicated: { Replicas: 1 } },
    TaskTemplate: { ContainerSpec: { Image, StopGracePeriod: 1e9 } },
  });
  const inputs = { name: "x-s1", labels: [], login, spec: spec("a") };

  test("the services keep the new login, and their tasks continue to run", async () => {
    const updates: object[] = [];
    let index = 1;
    const Spec = { Name: "x-s1", Labels: {}, ...spec("a") };
    const TaskTemplate = { ...Spec.TaskTemplate, ForceUpdate: 7 };
    mockDocker = {
      getService: () => ({
        inspect: () =>
          Promise.resolve({ Version: { Index: index }, Spec: { ...Spec, TaskTemplate } }),
        update: (options: { _query: { version: number } }) => {
          // Swarm changes the service between the two calls.
          if (index++ === 1) return Promise.reject(new Error("rpc error: update out of sequence"));
          updates.push(options);
          return Promise.resolve();
        },
      }),
    };
    const olds = { ...inputs, login: { ...login, password: "old" } };
    expect(await swarmService.diff!(olds, inputs)).toEqual({ login: "update" });
    const before = await swarmService.apply!(olds, context, olds);
    updates.length = 0;
    const after = await swarmService.apply!(inputs, context, olds);
    const Labels = { "dynamic-scaling-lab.run": before!.run!.split(" ")[1] };
    expect(updates).toEqual([
      { authconfig: login, _query: { version: 3 }, _body: { ...Spec, Labels, TaskTemplate } },
    ]);
    // Nothing waits for new tasks.
    expect(after).toEqual(before);
  });

  test.each([
    { name: "a rollback", State: "rollback_completed", isRolledBack: true },
    { name: "a rollback that Swarm has completed twice", State: "completed", isRolledBack: true },
    { name: "an update", State: "completed", PreviousSpec: {}, isRolledBack: false },
    { name: "a new service", isRolledBack: false },
  ])(
    "only a service that Swarm rolled back needs an update: $name",
    async ({ State, PreviousSpec, isRolledBack }) => {
      const inspect = () =>
        Promise.resolve({ Spec: spec("a"), PreviousSpec, UpdateStatus: State && { State } });
      mockDocker = { getService: () => ({ inspect }) };
      expect(await swarmService.diff!(inputs, inputs, "id")).toEqual(
        isRolledBack ? { spec: "update" } : {},
      );
    },
  );

  test("the preview of another version shows only the image", async () => {
    expect(await swarmService.diff!(inputs, { ...inputs, spec: spec("b") })).toEqual({
      "spec.TaskTemplate.ContainerSpec.Image": "update",
    });
  });

  test.each<[string, object, object, string]>([
    ["a network that will be replaced", inputs, { spec: UNKNOWN }, "update-replace"],
    [
      "a service that the Docker provider created",
      { name: "x-s1", labels: [], taskSpec: {} },
      {},
      "add",
    ],
  ])("the change that a service needs: %s", async (_what, olds, change, kind) => {
    const news = { ...inputs, ...change };
    expect(await swarmService.diff!(olds as never, news)).toMatchObject({ spec: kind });
  });
});
