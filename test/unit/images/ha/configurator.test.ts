/** The balancer's side of an update. Every server passes its health checks at once. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buildDeclaration } from "../../../../lib/plan/declaration";
import { renderHaproxyConfig } from "../../../../lib/haproxy/render";
import { planTopology } from "../../../../lib/plan/planTopology";
import { serversOf } from "../../../../lib/plan/topology";
import { NodeFailure, type RollRequest } from "../../../../lib/haproxy/protocol/control";
import { closeSite, reopenSite } from "../../../../images/ha/src/closed";
import { Configurator } from "../../../../images/ha/src/configurator";
import { writeNodes } from "../../../../images/ha/src/nodesFolder";
import { paths } from "../../../../images/ha/src/paths";
import { readPushed, writePushed } from "../../../../images/ha/src/pushed";
import { listRedirects } from "../../../../images/ha/src/redirects";
import { sendCheck } from "../../../../images/ha/src/sendCheck";
import { FakeHaproxy, NOT_PARSED, NOT_STARTED } from "../../../support/mocks/fakeHaproxy";
import { LAB } from "../../../support/data/labConfig";
import { useFakeClock } from "../../../support/mocks/fakeClock";

useFakeClock();

type Mocks = typeof import("../../../support/mocks/configuratorMocks");
jest.mock("node:child_process", () =>
  jest.requireActual<Mocks>("../../../support/mocks/configuratorMocks").childProcess(),
);
jest.mock("../../../../images/ha/src/paths", () =>
  jest.requireActual<Mocks>("../../../support/mocks/configuratorMocks").mockablePaths(),
);
jest.mock("../../../../images/ha/src/sendCheck", () =>
  jest.requireActual<Mocks>("../../../support/mocks/configuratorMocks").passingChecks(),
);

const respondWith = (status: number) =>
  jest.mocked(sendCheck).mockResolvedValue({ check: "L7STS", checkStatus: String(status) });

const PATH = process.env.PATH;
const topology = planTopology({ ...LAB, nodeCount: 2, drainTimeout: 60 });
const declaration = buildDeclaration(topology, serversOf(topology));
const { settings, template, nodes } = declaration;
const spare = { ...nodes[0], name: "spare1", address: "10.20.30.200", hasAgent: false };

let folder: string;
let haproxy: FakeHaproxy;
let configurator: Configurator;
beforeEach(async () => {
  jest.spyOn(console, "log").mockReturnValue();
  folder = mkdtempSync(join(tmpdir(), "configurator-"));
  haproxy = await FakeHaproxy.start(folder, paths);
  writeFileSync(paths.config, renderHaproxyConfig(template, settings, nodes));
  haproxy.startWorker();
  await writeNodes(paths.nodes, nodes);
  await writePushed(declaration);
  configurator = new Configurator();
  respondWith(200);
  haproxy.onCommand = () => {
    for (const server of haproxy.servers?.values() ?? []) {
      server.cookie = `of-${server.name}`;
      if (server.status === "DOWN") Object.assign(server, { status: "UP", check: "L7OK" });
    }
    return undefined;
  };
});
afterEach(async () => {
  await haproxy.stop();
  rmSync(folder, { recursive: true });
  process.env.PATH = PATH;
  jest.restoreAllMocks();
});

const roll = (
  arrived: typeof nodes,
  leaving: string[],
  options: Partial<RollRequest> = {},
  onProgress: (line: string) => void = () => undefined,
) => {
  const request = { do: "roll", arrived, leaving, health: settings.health, ...options } as const;
  return configurator.roll({ readyMs: 60_000, ...request, deadlineMs: 65_000 }, onProgress);
};

test("during an update, the clients of each node go to one that has the new version", async () => {
  const successorsAfter = async (arrived: typeof nodes, leaving: string[]) => {
    haproxy.commands.length = 0;
    await roll(arrived, []);
    await roll([], leaving, { successors: arrived.map(({ name }) => name) });
    return haproxy.commands.filter((command) => /^add map virt@successors .*\/0 /.test(command));
  };
  const [s1, s2] = nodes;
  expect(await successorsAfter([spare], ["s1"])).toEqual([
    "add map virt@successors of-s1/0 spare1",
  ]);
  expect(haproxy.commands).toContain("add map virt@cookies spare1 of-spare1");
  expect(await successorsAfter([s1], ["s2"])).toEqual(["add map virt@successors of-s2/0 s1"]);
  expect(await successorsAfter([s1, s2], ["spare1"])).toEqual([
    "add map virt@successors of-spare1/0 s2",
  ]);
  // In the next update, one spare node does not get the clients of two nodes.
  expect(await successorsAfter([spare], ["s1", "s2"])).toEqual([
    "add map virt@successors of-s1/0 spare1",
  ]);
});

test("a new drainTimeout applies from the first step, which reports the connections that it closes", async () => {
  // The first change is a reload, and the simulated HAProxy keeps no connections then.
  await roll([spare], []);
  const s1 = haproxy.servers!.get("s1")!;
  s1.sessions = 3;
  haproxy.onCommand = (command) => {
    if (command.startsWith("shutdown sessions")) s1.sessions = 0;
    return undefined;
  };
  let isDone = false;
  const { reconciler } = configurator;
  const follow = async () => {
    while (!isDone) await reconciler.reconcile("the test");
  };
  const done = roll([], ["s1"], { drainTimeout: 0 }).finally(() => (isDone = true));
  const [{ warnings }] = await Promise.all([done, follow()]);
  expect(warnings).toEqual([expect.stringContaining("still open after 0 s: 3 on s1; to wait")]);
  expect((await readPushed())!.drainTimeout).toBe(0);
});

test("a drain fails if no watched node passes a new check, although HAProxy has not noticed yet", async () => {
  await roll([spare], []);
  respondWith(500);
  await expect(roll([], ["s1"], { watched: ["spare1"] })).rejects.toThrow(
    "spare1 stopped passing the health check",
  );
  jest.mocked(sendCheck).mockResolvedValue({ check: "L7TOUT" });
  await expect(roll([], ["s2"], { watched: ["spare1"] })).resolves.toBeDefined();
});

test("on a visited site, a leaving node first gets no new visitors, and serves again if the roll is aborted", async () => {
  await roll([spare], []);
  haproxy.idleSeconds = 0;
  const s1 = haproxy.servers!.get("s1")!;
  const aborted = roll([], ["s1"]).catch((error: Error) => error.name);
  await new Promise<void>((resolve) => {
    haproxy.onCommand = (command) => void (command.endsWith("s1 state drain") && resolve());
  });
  await roll([], []);
  expect([await aborted, s1.status]).toEqual(["AbortError", "UP"]);
});

describe("when the last nodes leave", () => {
  test("they keep serving until no slow request is open", async () => {
    let age = "25s";
    haproxy.onCommand = (command) =>
      command === "show sess"
        ? `0x1: proto=tcpv4 src=10.0.0.1:9 fe=localnodes be=nodes srv=s2 ts=00 age=${age} calls=2`
        : undefined;
    await roll([], ["s1", "s2"], {}, (line) => {
      expect(line).toContain("until no slow request is open");
      expect(haproxy.servers!.get("s2")!.status).toBe("UP");
      age = "0s";
    });
    expect(age).toBe("0s");
    expect(haproxy.commands).toContainEqual(expect.stringMatching(/^add map virt@switch until /));
  });

  test("the next arrival reports the requests that were refused since, once", async () => {
    haproxy.refused = 5;
    await roll([], ["s1", "s2"]);
    haproxy.refused = 12;
    expect((await roll([spare], [])).warnings).toEqual([
      expect.stringMatching(/^the balancer refused 7 requests(?!.*start-first)/),
    ]);
    expect((await roll([spare], [])).warnings).toEqual([]);
  });
});

describe("the canary check", () => {
  const canary = (leaving: string[], onProgress?: (line: string) => void, compareSeconds = 2) =>
    roll([spare], [], { compareSeconds, replaces: leaving }, onProgress);
  const listDeclared = async () => (await readPushed())!.nodes.map(({ name }) => name);
  const listMoves = () =>
    haproxy.commands.flatMap(
      (command) => /^add map virt@successors (of-.*)/.exec(command)?.[1] ?? [],
    );

  /**
   * Simulates 20 requests to each version in the current round.
   *
   * @param onPoll called each time the canary check reads the table
   */
  function visit(failures: number, onPoll: () => void = () => undefined) {
    const { onCommand } = haproxy;
    haproxy.idleSeconds = 0;
    let round: string | undefined;
    const row = (node: string, failed: number) =>
      `0x7f: key=nodes\\ ${round}\\ ${node}\\ GET\\ /pay<{%fg%}> use=0 http_req_cnt=20 gpc0=${20 - failed} gpc1=0 gpc2=${failed} gpc3=0`;
    haproxy.onCommand = (command) => {
      if (command.includes("map virt@round")) round = command.split(" ")[4];
      if (command !== "show table rollout-pages" || !round) return onCommand(command);
      onPoll();
      return ["# table: rollout-pages", row("spare1", failures), row("", 0)].join("\n");
    };
  }

  test("a good version stays beside the old nodes", async () => {
    visit(0);
    const notes = [
      "canary check: 0.0 % of 20 requests to the new version failed, and 0.0 % to the previous one",
    ];
    const healthyAt = expect.any(Number) as number;
    expect(await canary(["s1"])).toEqual({ notes, warnings: [], healthyAt });
    expect(await listDeclared()).toEqual(["s1", "s2", "spare1"]);
    expect(haproxy.servers!.get("spare1")!.status).toBe("UP");
  });

  test("a version with more errors is removed, and its clients return to their nodes", async () => {
    visit(15);
    const { worse } = await canary(["s1"]);
    expect(worse).toMatch(
      /\n {2}GET \/pay\?\?%fg%\?\?: 15 of 20 requests returned 5xx, and 0 of 20 on the current version$/,
    );
    expect(await listDeclared()).toEqual(["s1", "s2"]);
    expect(listMoves().at(-1)).toBe("of-spare1/new s1");
  });

  test("an older program, which sends the whole step in one request, gets the same check", async () => {
    visit(15);
    expect(await roll([spare], [], { compareSeconds: 2, replaces: ["s1"] })).toHaveProperty(
      "worse",
    );
    expect(await listDeclared()).toEqual(["s1", "s2"]);
  });

  test("a version that becomes unhealthy fails", async () => {
    visit(0, () => (haproxy.servers!.get("spare1")!.status = "DOWN 1/2"));
    expect((await canary(["s1"], undefined, 20)).worse).toMatch(/stopped passing its health check/);
  });

  test("so does a version that becomes unhealthy between two checks of HAProxy", async () => {
    visit(0, () => respondWith(500));
    expect((await canary(["s1"])).worse).toMatch(/stopped passing its health check/);
  });

  test("a restart of HAProxy lets no version pass unchecked", async () => {
    const { pid } = haproxy;
    visit(15, () => (haproxy.pid = pid + 100));
    expect(await canary(["s1"])).toHaveProperty("worse");
  });

  test("it also runs with a cookie of the user's own, for which there is no map", async () => {
    visit(15);
    const { onCommand } = haproxy;
    haproxy.onCommand = (command) =>
      /virt@(cookies|mark-new)/.test(command) ? "Unknown map identifier." : onCommand(command);
    expect((await canary(["s1"])).worse).toContain("15 of 20 requests returned 5xx");
    expect(haproxy.commands).toContain("add map virt@successors 0 spare1");
  });

  test("an idle site gets no check", async () => {
    const healthyAt = expect.any(Number) as number;
    expect(await canary(["s1"])).toEqual({ notes: [], warnings: [], healthyAt });
  });

  test("the only node keeps half of its sticky clients, as the control group", async () => {
    await roll([], ["s2"]);
    visit(0);
    await canary(["s1"]);
    expect(listMoves().filter((move) => move.startsWith("of-s1"))).toEqual(["of-s1/0 spare1"]);
  });

  test("a running check does not count as drift, and the next request aborts it", async () => {
    await new Promise<void>((resolve) => {
      visit(0, resolve);
      void canary(["s1"], undefined, 600).catch(() => undefined);
    });
    expect(await configurator.cluster()).toMatchObject({
      servers: [{}, {}, { status: "DRAIN" }],
      runtime: [],
    });
    await roll([], ["spare1"]);
    expect(await listDeclared()).toEqual(["s1", "s2"]);
  });
});

test("new nodes have readyMs to become healthy, whatever the deadline is", async () => {
  respondWith(500);
  const began = Date.now();
  const trial = roll([spare], [], { compareSeconds: 0, readyMs: 0 });
  await expect(trial).rejects.toThrow("not serving at the deadline: spare1");
  await expect(trial).rejects.toBeInstanceOf(NodeFailure);
  // The deadline minus the balancer's drainTimeout is 5 s.
  expect(Date.now() - began).toBeLessThan(5000);
});

test.each([
  ["setting", { settings: { ...settings, serverTimeoutMs: 1 } }],
  ["template", { template: `${template}# edited\n` }],
])(
  "a reload for a new %s waits for the added nodes, but a late one still gets its server",
  async (_, change) => {
    const scaled = {
      ...declaration,
      ...change,
      nodes: [...nodes, { ...spare, name: "s3" }],
    };
    respondWith(503);
    const listServers = () => [...haproxy.servers!.keys()];
    const whileWaiting: string[] = [];
    const request = { do: "push", declaration: scaled, deadlineMs: 0 } as const;
    const pushed = configurator.push(request, () => whileWaiting.push(...listServers()));
    await expect(pushed).rejects.toThrow("not serving at the deadline: s3");
    expect(whileWaiting).toEqual(["s1", "s2"]);
    expect(listServers()).toEqual(["s1", "s2", "s3"]);
  },
);

test("a node with a new health check is spared the old one after a reload too, until it returns with the old one", async () => {
  await writePushed({ ...declaration, template: `${template}# {{nodes.length}} nodes` });
  const listAfterReload = () => haproxy.commands.slice(haproxy.commands.lastIndexOf("reload"));
  await roll([spare], [], { health: { ...settings.health, path: "/new" } });
  await roll([], ["s1"]);
  expect(listAfterReload()).toContain("disable health nodes/spare1");
  await roll([], ["spare1"]);
  await roll([spare], []);
  expect(listAfterReload()).not.toContain("disable health nodes/spare1");
});

test("the edit of a failed push is reported until a push succeeds", async () => {
  const push = async (text: string) => {
    const request = {
      do: "push",
      declaration: { ...declaration, template: text },
      deadlineMs: 0,
    } as const;
    const [{ status }] = await Promise.allSettled([configurator.push(request, () => undefined)]);
    return [status, Boolean((await configurator.cluster()).hasUnfinishedPush)];
  };
  const { onCommand } = haproxy;
  haproxy.onCommand = () => void (haproxy.servers!.get("s2")!.check = "L4CON");
  expect(await push(`${template}# edited`)).toEqual(["rejected", true]);
  expect(await push(`${template}# edited`)).toEqual(["rejected", true]);
  haproxy.onCommand = onCommand;
  expect(await push(template)).toEqual(["fulfilled", false]);
});

describe("the first push", () => {
  const push = (line = "") => {
    const edited = { ...declaration, template: template + line };
    return configurator.push({ do: "push", declaration: edited, deadlineMs: 0 }, () => undefined);
  };
  beforeEach(() => {
    rmSync(paths.config);
    rmSync(paths.declaration);
    haproxy.servers = undefined;
  });

  test.each([NOT_PARSED, NOT_STARTED])(
    "with the line `%s` blocks no later update",
    async (line) => {
      await expect(push(line)).rejects.toThrow(/haproxy -c refused|HAProxy does not run/);
      // A rollout waits for HAProxy only if the balancer has declared nodes.
      expect((await configurator.cluster()).declared).toEqual([]);
      await roll([spare], []);
      await push();
      expect([...haproxy.servers!.keys()]).toEqual(["s1", "s2"]);
    },
  );

  test("stays if only a node is late", async () => {
    haproxy.onCommand = () => void haproxy.servers?.delete("s2");
    await expect(push()).rejects.toThrow("not serving at the deadline: s2");
    expect(await readPushed()).toMatchObject({ nodes });
  });
});

describe("maintenance", () => {
  const close = () => closeSite({ do: "close", page: "", isPlain: true });
  const change = (work: () => Promise<unknown>) => configurator.reconciler.changeMaintenance(work);

  test.each([
    ["close", close],
    ["open", reopenSite],
  ])("%s during a reload reaches the new worker", async (_, work) => {
    await Promise.all([configurator.reconciler.reconcile("the test"), change(work)]);
    const clear = `clear map ${paths.closed}`;
    const order = haproxy.commands.filter((command) => ["reload", clear].includes(command));
    expect(order).toEqual(["reload", clear]);
  });

  test("a second close sends the same key again, and never opens the site", async () => {
    const key = await close();
    haproxy.commands.length = 0;
    await close();
    expect(haproxy.commands.filter((command) => command.includes(" map "))).toEqual([
      `add map ${paths.closed} key ${key}`,
    ]);
  });

  test("the reload for a new outage page is over when the request ends", async () => {
    await configurator.reconciler.reconcile("the test");
    const { pid } = haproxy;
    await change(() => closeSite({ do: "page", page: "Back soon" }));
    expect(haproxy.pid).toBe(pid + 1);
  });
});

test("a redirected health check is reported once for its service", async () => {
  expect(await listRedirects()).toEqual([]);
  const location = "https://localhost/";
  jest.mocked(sendCheck).mockResolvedValue({ check: "L7STS", checkStatus: "301", location });
  expect(await listRedirects()).toEqual([{ node: "s2", location }]);
});

test.each([
  { where: "one engine", last: ["200", "200"], now: "301", reported: [] },
  { where: "a Swarm", last: ["200", "200"], now: "301", reported: ["s2"] },
  { where: "a Swarm", last: ["301", "200"], now: "301", reported: ["s1"] },
  { where: "a Swarm", last: ["200", "200"], now: "200", reported: [] },
])(
  "on $where, with HAProxy's statuses $last, $now with a location is reported for $reported",
  async ({ where, last, now, reported }) => {
    await writePushed({ ...declaration, settings: { ...settings, byName: where === "a Swarm" } });
    for (const [i, server] of [...haproxy.servers!.values()].entries())
      server.checkStatus = last[i];
    jest.mocked(sendCheck).mockResolvedValue({ check: "L7STS", checkStatus: now, location: "/a" });
    expect((await listRedirects()).map(({ node }) => node)).toEqual(reported);
  },
);
