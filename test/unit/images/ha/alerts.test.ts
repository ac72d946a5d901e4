/** When the balancer sends alerts. */
import { once } from "node:events";
import { mkdtempSync, rmSync, type StatsFs } from "node:fs";
import fs from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { Alerts } from "../../../../images/ha/src/alerts";
import { paths } from "../../../../images/ha/src/paths";

type Mocks = typeof import("../../../support/mocks/configuratorMocks");
jest.mock("../../../../images/ha/src/paths", () =>
  jest.requireActual<Mocks>("../../../support/mocks/configuratorMocks").mockablePaths(),
);
let mockServers: object[] = [];
let mockServices = {};
jest.mock("../../../../images/ha/src/haproxyProcess", () => ({
  readWorker: async () =>
    mockServers.length > 0 ? { id: "1", servers: mockServers, services: mockServices } : undefined,
}));
let mockUrl = "";
const mockVersions = {
  nodes: { at: 0, start: { requests: 1000, failed: 900 }, before: { requests: 300, failed: 0 } },
  "nodes.api": { start: { requests: 0, failed: 0 }, before: { requests: 300, failed: 30 } },
};
jest.mock("../../../../images/ha/src/pushed", () => ({
  readPushed: async () => {
    const alerts = mockUrl ? { url: mockUrl, site: "shop.test" } : undefined;
    return { alerts, settings: { health: { path: "/" }, others: [] }, versions: mockVersions };
  },
}));

const folder = mkdtempSync(join(tmpdir(), "alerts-"));
Object.assign(paths, { alerts: join(folder, "alerts.json"), webhook: join(folder, "webhook") });
let status = 200;
const received: string[] = [];
const receiver = createServer((request, response) => {
  void text(request).then((body) => {
    received.push((JSON.parse(body) as { text: string }).text);
    response.writeHead(status).end();
  });
});
beforeAll(() => once(receiver.listen(0, "127.0.0.1"), "listening"));
afterAll(() => {
  receiver.close();
  receiver.closeAllConnections();
  rmSync(folder, { recursive: true });
});

const now = jest.spyOn(Date, "now");
const disk = jest.spyOn(fs, "statfs");
let time = 1e12;
let certificates = [] as string[];
let alerts: Alerts;
const server = (name: string, status: string, unchangedFor = 1000) => {
  return { name, address: "10.0.0.1", port: 80, status, unchangedFor, check: "L4CON" };
};

/** Advances the clock, runs one check with these servers, and returns the alerts that arrive. */
async function after(seconds: number, ...servers: object[]): Promise<string[]> {
  time += 1000 * seconds;
  now.mockReturnValue(time);
  mockServers = servers;
  received.length = 0;
  await alerts.check().catch(() => undefined);
  return [...received];
}

function setDiskGibibytes(free: number, size: number): void {
  disk.mockResolvedValue({ bsize: 2 ** 30, bavail: free, blocks: size } as StatsFs);
}

// Each test starts with a healthy site, whose webhook has got its test message.
beforeEach(async () => {
  for (const file of [paths.alerts, paths.webhook]) rmSync(file, { force: true });
  mockUrl = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/`;
  mockServices = {};
  status = 200;
  certificates = [];
  setDiskGibibytes(100, 100);
  alerts = new Alerts(async () => certificates);
  await after(0, server("s1", "UP"));
});

const TEST = "shop.test: This is a test. Alerts about the site will arrive here.";

test("a new URL gets one test message, also across a restart", async () => {
  rmSync(paths.webhook);
  expect(await after(10, server("s1", "UP"))).toEqual([TEST]);
  expect(await after(10, server("s1", "UP"))).toEqual([]);
  await new Alerts(async () => []).check();
  expect(received).toEqual([]);
});

test("a webhook that refuses is reported, and called less and less often until the URL changes", async () => {
  mockUrl += "deleted";
  status = 404;
  const seconds: number[] = [];
  for (let second = 0; second <= 3600; second += 10) {
    if ((await after(10, server("s1", "UP"))).length > 0) seconds.push(second);
  }
  expect(seconds).toEqual([0, 10, 30, 70, 150, 310, 630, 1270, 2170, 3070]);
  expect(alerts.formatFailure()).toBe("Alerts do not reach alertUrl: the webhook returned 404.");

  const url = mockUrl;
  mockUrl = url.replace("//", "//user:secret@");
  await after(10, server("s1", "UP"));
  expect(alerts.formatFailure()).toMatch(/: the request failed with \w+\.$/);

  mockUrl = `${url}-again`;
  status = 200;
  expect(await after(10, server("s1", "UP"))).toEqual([TEST]);
  expect(alerts.formatFailure()).toBeUndefined();
});

test("each problem causes one alert when it appears, and one when it is resolved", async () => {
  const up = server("s1", "UP");
  expect(await after(10, up)).toEqual([]);
  // During an update or a restart, there can be no node for a moment.
  expect(await after(10, server("s1", "DOWN", 5))).toEqual([]);
  expect(await after(40, server("s1", "DOWN", 45))).toEqual(["shop.test: No node serves."]);
  expect(await after(10, server("s1", "DOWN", 55))).toEqual([]);
  expect(await after(10, up)).toEqual(["shop.test: Resolved: No node serves."]);

  certificates = ["shop.test gets no certificate"];
  expect(await after(10, up)).toEqual(["shop.test: shop.test gets no certificate"]);
  certificates = [];
  expect(await after(10, up)).toHaveLength(1);

  const down = server("s2", "DOWN", 400);
  const text = "shop.test: s2 does not serve: no connection to 10.0.0.1:80 [L4CON].";
  expect(await after(10, up, down)).toEqual([text]);
  // A node that was manually taken out of rotation is no problem.
  expect(await after(10, up, server("s2", "MAINT"))).toHaveLength(1);
});

test("a flapping node causes an alert, although it serves in between", async () => {
  const seen: string[] = [];
  for (let i = 0; i < 5; i++) {
    seen.push(...(await after(60, server("s1", "UP"), server("s3", "UP", 7))));
  }
  expect(seen).toEqual(["shop.test: s3 is flapping: it keeps going down and up."]);
  expect(await after(700, server("s1", "UP"), server("s3", "UP"))).toHaveLength(1);
});

test("the problem of a node is not resolved while the whole site or HAProxy is down", async () => {
  const up = server("s1", "UP");
  const down = server("s2", "DOWN", 400);
  expect(await after(10, up, down)).toHaveLength(1);
  expect(await after(10, server("s1", "DOWN", 5), down)).toEqual([]);
  expect(await after(10)).toEqual([]);
  expect(await after(40, server("s1", "DOWN", 55), down)).toEqual(["shop.test: No node serves."]);
  expect(await after(10, up, down)).toEqual(["shop.test: Resolved: No node serves."]);
  expect(await after(10, up, server("s2", "UP"))).toHaveLength(1);
});

test("the alert about a higher error rate recommends a rollback only soon after the release", async () => {
  const count = async (requests: number, failed: number) => {
    const services = { nodes: { requests: 1000 + requests, failed: 900 + failed } };
    mockServices = { ...services, "nodes.api": { requests: 400, failed: 50 } };
    return after(10, server("s1", "UP"));
  };
  expect(await count(400, 1)).toEqual([]);
  mockVersions.nodes.at = Date.now();
  const rates = "5.0 % of the requests have failed since the last release, and 0.0 % before it.";
  const text = `${rates} If the release is the cause, run: npx scaling-lab rollback`;
  expect(await count(800, 40)).toEqual([`shop.test: ${text}`]);
  expect(await count(900, 45)).toEqual([]);
  expect(await count(9000, 45)).toEqual([`shop.test: Resolved: ${text}`]);

  // An hour later, the release is probably not the cause.
  await after(3600, server("s1", "UP"));
  expect(await count(10_000, 500)).toEqual([`shop.test: ${rates}`]);
  expect(await count(90_000, 500)).toHaveLength(1);
});

test("an alert that the webhook refuses is sent again", async () => {
  certificates = ["a.test gets no certificate"];
  status = 500;
  expect(await after(10, server("s1", "UP"))).toHaveLength(1);
  status = 200;
  expect(await after(10, server("s1", "UP"))).toHaveLength(1);
  expect(await after(10, server("s1", "UP"))).toEqual([]);
});

test("a nearly full disk is a problem, whatever its size", async () => {
  const withFree = async (free: number, size: number) => {
    setDiskGibibytes(free, size);
    return after(10, server("s1", "UP"));
  };
  expect(await withFree(20, 1000)).toEqual([]);
  expect(await withFree(2, 25)).toEqual(["shop.test: The disk is nearly full: 2.0 GiB are free."]);
  expect(await withFree(4, 25)).toEqual([expect.stringMatching(/Resolved/)]);
  expect(disk).toHaveBeenLastCalledWith(folder);
});
