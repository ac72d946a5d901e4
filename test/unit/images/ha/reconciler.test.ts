/** When the configurator reconciles: at once after a change, and rarely while nothing happens. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { Member } from "../../../../lib/haproxy/protocol/control";
import { buildDeclaration } from "../../../../lib/plan/declaration";
import { renderHaproxyConfig } from "../../../../lib/haproxy/render";
import { planTopology } from "../../../../lib/plan/planTopology";
import { serversOf } from "../../../../lib/plan/topology";
import { Broadcast } from "../../../../images/ha/src/broadcast";
import { writeNodes } from "../../../../images/ha/src/nodesFolder";
import { paths } from "../../../../images/ha/src/paths";
import { writePushed } from "../../../../images/ha/src/pushed";
import { Reconciler } from "../../../../images/ha/src/reconciler";
import { poll } from "../../../../lib/engine/poll";
import { FakeHaproxy } from "../../../support/mocks/fakeHaproxy";
import { LAB } from "../../../support/data/labConfig";

type Mocks = typeof import("../../../support/mocks/configuratorMocks");
jest.mock("node:child_process", () =>
  jest.requireActual<Mocks>("../../../support/mocks/configuratorMocks").childProcess(),
);
jest.mock("../../../../images/ha/src/sendCheck", () =>
  jest.requireActual<Mocks>("../../../support/mocks/configuratorMocks").passingChecks(),
);
jest.mock("../../../../images/ha/src/paths", () =>
  jest.requireActual<Mocks>("../../../support/mocks/configuratorMocks").mockablePaths(),
);

// The pause of an idle configurator lasts an hour here, so that only an event from Serf can interrupt it.
jest.mock("node:timers/promises", () => {
  const timers = jest.requireActual<typeof import("node:timers/promises")>("node:timers/promises");
  const setTimeout: typeof timers.setTimeout = (ms = 0, ...rest) =>
    timers.setTimeout(ms >= 10_000 ? 3_600_000 : ms, ...rest);
  return { ...timers, setTimeout };
});

/** The simulated Serf agent. */
const agent = { members: [] as Member[], notify: () => undefined as void, hasExited: false };
jest.mock("../../../../images/ha/src/serf", () => ({
  followSerf: (onChange: () => void) => (agent.notify = onChange),
  readMembers: () =>
    agent.hasExited ? new Promise(() => undefined) : Promise.resolve(agent.members),
}));

const PATH = process.env.PATH;
const topology = planTopology({ ...LAB, nodeCount: 2 });
const declaration = buildDeclaration(topology, serversOf(topology));
const { settings, template, nodes } = declaration;
const memberOf = (name: string, address: string): Member => ({
  name,
  address,
  status: "alive",
  role: "backend",
  origin: "hand",
});

test("an idle configurator sends HAProxy no commands, and a new member wakes it", async () => {
  jest.spyOn(console, "log").mockReturnValue();
  const folder = mkdtempSync(join(tmpdir(), "reconciler-"));
  const haproxy = await FakeHaproxy.start(folder, paths);
  try {
    writeFileSync(paths.config, renderHaproxyConfig(template, settings, nodes));
    haproxy.startWorker();
    await writeNodes(paths.nodes, nodes);
    await writePushed(declaration);
    agent.members = nodes.map(({ name, address }) => memberOf(name, address));
    const unused = () => Promise.reject(new Error());
    void new Reconciler(new Broadcast(unused, unused)).follow();

    const isQuiet = async () => {
      const before = haproxy.commands.length;
      await delay(2000);
      return before > 0 && haproxy.commands.length === before;
    };
    const wait = { everyMs: 10, withinMs: 60_000 };
    expect(await poll(isQuiet, Boolean, wait)).toBe(true);

    const [first] = declaration.handMade.range.split("/");
    const address = first.replace(/\d+$/, (last) => String(Number(last) + 1));
    agent.members = [...agent.members, memberOf("s9", address)];
    agent.notify();
    const isAdded = () => Promise.resolve(haproxy.servers!.has("s9"));
    expect(await poll(isAdded, Boolean, wait)).toBe(true);
  } finally {
    agent.hasExited = true;
    agent.notify();
    await delay(100);
    await haproxy.stop();
    rmSync(folder, { recursive: true });
    process.env.PATH = PATH;
  }
});
