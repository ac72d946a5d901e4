/** The verdict of `up`, with an engine and a balancer in memory. */
import { LAB_LABEL, ROLE_LABEL } from "../../../lib/engine/labels";
import type { ClusterView } from "../../../lib/haproxy/protocol/control";
import type { Context } from "../../../lib/provider/resourceType";
import { checkSite, type SiteCheck } from "../../../resources/checkSite";
import { useFakeClock } from "../../support/mocks/fakeClock";

useFakeClock();

const HEALTHY_AT = Date.parse("2027-01-01T12:00:00Z");

/** How the site differs from a healthy one with the node s1. */
interface Site {
  s1?: { State?: string; Status?: string; restarts?: number; exitedAt?: number };
  cluster?: Partial<ClusterView>;
  log?: string;
  isAgentRunning?: boolean;
}
/** The site at each reading. The last one stays. */
let mockSites: Site[];
let mockSite: Site;
let mockReadings: number;

jest.mock("../../../lib/checks/readCluster", () => ({
  async readCluster(): Promise<ClusterView> {
    mockSite = mockSites[Math.min(mockReadings++, mockSites.length - 1)];
    const node = { name: "s1", address: "10.0.0.1", port: 80 };
    return {
      declared: [{ ...node, hasAgent: true }],
      members: [{ ...node, status: "alive", role: "backend", origin: "pulumi" }],
      nodes: [node],
      file: [node],
      servers: [{ ...node, status: "UP", check: "L7OK", checking: false, unchangedFor: 0 }],
      ...mockSite.cluster,
    };
  },
}));
jest.mock("../../../lib/engine/logs", () => ({
  readLastLines: async () => [mockSite.log ?? ""],
  readLastLoggedError: async () => mockSite.log,
}));
jest.mock("../../../lib/engine/exec", () => ({
  runInContainer: async () => ({ exitCode: mockSite.isAgentRunning ? 0 : 1 }),
}));
jest.mock("../../../lib/engine/connect", () => ({ connectDocker: () => mockDocker }));

const mockDocker = {
  listContainers: async () =>
    ["ha", "s1"].map((name) => ({
      Id: name,
      Names: [`/x-${name}`],
      Labels: { [LAB_LABEL]: "1f", [ROLE_LABEL]: name === "ha" ? "balancer" : "backend" },
      NetworkSettings: { Networks: { "x-heig": { IPAddress: "10.0.0.1" } } },
      State: "running",
      Status: "Up 1 minute",
      ...(name === "s1" && mockSite.s1),
    })),
  getContainer: (id: string) => ({
    async inspect() {
      const { exitedAt = 0, restarts = 0 } = (id === "s1" && mockSite.s1) || {};
      const State = { FinishedAt: new Date(exitedAt).toISOString() };
      return {
        Id: id,
        Name: `/x-${id}`,
        Config: { Labels: { [LAB_LABEL]: "1f" } },
        RestartCount: restarts,
        State,
      };
    },
  }),
};

/** @returns the error, or else the warnings */
async function judge(sites: Site[], check: Partial<SiteCheck> = {}): Promise<string> {
  mockSites = sites;
  mockReadings = 0;
  const lines: string[] = [];
  const context = {
    urn: "urn:pulumi:dev::lab::lab:index:HaproxyConfig::haproxy.cfg",
    signal: new AbortController().signal,
    log: (severity: string, message: string) => lines.push(`${severity}: ${message}`),
  } as unknown as Context;
  const defaults = { created: ["ha", "s1"], healthyAt: HEALTHY_AT, onlyWarns: false };
  return checkSite("ha", { ...defaults, ...check }, context).then(
    () => lines.join("\n"),
    ({ message }: Error) => `error: ${message}`,
  );
}

const JUST_STARTED = "Up 2 seconds";
const recovered: Site = { s1: { Status: JUST_STARTED, restarts: 3, exitedAt: HEALTHY_AT - 2000 } };
const crashedAgain: Site = {
  s1: { Status: JUST_STARTED, restarts: 4, exitedAt: HEALTHY_AT + 1 },
  log: "Error: boom",
};
const notJoined: Site = { cluster: { members: [] } };
const brokenAgent: Site = {
  cluster: { members: undefined },
  log: "==> Error decoding 'extra.json'",
};
const busy = {
  name: "s1",
  address: "10.0.0.1",
  port: 80,
  status: "DOWN",
  check: "L7TOUT",
  checking: false,
  unchangedFor: 1,
};

test("a healthy site is read once", async () => {
  expect([await judge([{}]), mockReadings]).toEqual(["", 1]);
});

const FAULTS: [string, Site[], RegExp][] = [
  [
    "crashes again after its health check",
    [recovered, crashedAgain],
    /s1 is failing: it keeps crashing; its log says: Error: boom\. Run:\n {2}docker logs x-s1/,
  ],
  [
    "is between two crashes",
    [{ s1: { State: "restarting", restarts: 2 } }],
    /s1 is failing: it keeps crashing/,
  ],
  [
    "has an agent that does not start",
    [brokenAgent],
    /agent of ha does not respond; its log says: Error decoding 'extra\.json'\. Run:\n {2}docker logs x-ha/,
  ],
  ["has an agent that never responds", [notJoined], /agent of s1 does not respond\./],
];

test.each(FAULTS)(
  "a container that %s fails the update that has created it",
  async (_, sites, text) => {
    expect(await judge(sites)).toMatch(new RegExp(`^error: .*${text.source}`));
  },
);

test.each(FAULTS)("a container that %s is a warning in a rollback", async (_, sites, text) => {
  const output = await judge(sites.slice(-1), { onlyWarns: true });
  expect(output).toMatch(new RegExp(`^warning: .*${text.source}`));
});

test("the fault of an older container is a warning, without any wait", async () => {
  expect(await judge([notJoined], { created: [] })).toMatch(/^warning: The gossip agent of s1/);
  expect(mockReadings).toBe(1);
});

test.each<[string, Site[]]>([
  ["an agent that joins a moment later", [notJoined, notJoined, {}]],
  ["a node that has crashed only until its database had started", [recovered]],
])("%s is no problem", async (_, sites) => {
  expect(await judge(sites)).toBe("");
});

test.each<[string, Site, RegExp]>([
  ["a busy node", { cluster: { servers: [busy] } }, /s1 is busy/],
  [
    "Docker's unhealthy",
    { s1: { Status: "Up 1 minute (unhealthy)" } },
    /Docker reports it as unhealthy/,
  ],
  [
    "a certificate",
    { cluster: { certificates: ["a.test has no certificate yet"] } },
    /no certificate yet/,
  ],
  ["the disk", { cluster: { disk: "The disk is nearly full." } }, /disk is nearly full/],
  [
    "an agent that runs, although gossip has lost it",
    { ...notJoined, isAgentRunning: true },
    /agent of s1/,
  ],
])("%s is only a warning", async (_, site, text) => {
  expect(await judge([site])).toMatch(new RegExp(`^warning: .*${text.source}`));
});
