/**
 * An application is no worse off behind the balancer than under Docker Compose: a small version of each situation in
 * test/e2e/rollout/slow/realApps.test.ts.
 */
import { setTimeout as delay } from "node:timers/promises";
import { readLogs } from "../../../lib/engine/logs";
import { writeStackConfig } from "../../../tools/stack/stackConfig";
import { LabCheckout } from "../../support/lab/checkout";
import {
  eventually,
  get,
  identity,
  inContainer,
  runHaproxyCommand,
  runningServers,
} from "../../support/lab/observe";
import { RolloutSite } from "../../support/lab/rolloutSite";
import { openPage, sendLong, whileVisiting } from "../../support/traffic/visitors";
import { pauseNode } from "../../support/lab/cluster";

/** Longer than the balancer holds a request. */
const PATIENT = { timeoutMs: 45_000 };

let site: RolloutSite;
beforeAll(async () => {
  site = await RolloutSite.create(await LabCheckout.create("e2e-ordinary"));
  await site.lab.up();
});
afterAll(() => site.remove());

const send = (path: string, init?: RequestInit) =>
  fetch(`http://127.0.0.1:${site.port}${path}`, init);

const readCookies = (response: Response) =>
  response.headers
    .getSetCookie()
    .map((cookie) => cookie.split(";")[0])
    .join("; ");

/** The sticky cookies of both nodes. */
async function listCookies(): Promise<string[]> {
  const cookies = new Set<string>();
  await eventually(async () => {
    cookies.add(readCookies(await send("/checkout")));
    expect(cookies.size).toBe(2);
  });
  return [...cookies];
}

/** Waits until HAProxy has these states, in any order. */
const awaitStates = (...states: string[]) =>
  eventually(async () =>
    expect(Object.values(await runningServers(site.lab)).sort()).toEqual(states),
  );

/**
 * Deploys new health checks. They apply only to the new worker, so this sends each idle connection its last request,
 * which must succeed too.
 */
async function deployHealthChecks(): Promise<void> {
  await site.lab.up();
  const statuses = new Set<number>();
  await eventually(async () => {
    const pages = Array.from({ length: 50 }, () => openPage(site.port, "/checkout"));
    for (const status of await Promise.all(pages)) statuses.add(status);
    const programs = await inContainer(site.lab, "ha", "sh", "-c", "cat /proc/[0-9]*/comm");
    // The master and one worker.
    expect(programs.match(/^haproxy$/gm)).toHaveLength(2);
  });
  expect(statuses).toEqual(new Set([200]));
}

describe("with the default health check", () => {
  test("a node at rest gets a check every 30 s", async () => {
    const [cookie] = await listCookies();
    const since = Date.now();
    await delay(10_000);
    const times = (await (await send("/checks", { headers: { cookie } })).json()) as number[];
    const count = times.filter((at) => at >= since).length;
    expect(times.length).toBeGreaterThan(0);
    expect(count).toBeLessThanOrEqual(Math.ceil((Date.now() - since) / 30_000));
  });

  test("during an update, a new visitor gets a page and its script from one version", async () => {
    async function loadPage(turn: number) {
      const began = Date.now();
      const headers = { "user-agent": `browser ${turn}` };
      const page = await send("/", { headers });
      const version = await page.text();
      await delay(300);
      const cookie = readCookies(page);
      const { status } = await send(`/${version}.js`, { headers: { ...headers, cookie } });
      return { status, ms: Date.now() - began };
    }
    site.change();
    const { code, output, visits } = await whileVisiting(loadPage, 50, () => site.update());
    expect({ code, output }).toMatchObject({ code: 0 });
    expect(output).toMatch(/canary check: 0\.0 % of \d+ requests/);
    // A rollout gives a page one second to load its assets.
    const inTime = visits.filter(({ ms }) => ms < 1000);
    expect(inTime.length).toBeGreaterThan(20);
    expect(inTime.filter(({ status }) => status !== 200)).toEqual([]);
  });

  test("a version with a slow home page can be deployed", async () => {
    site.change(undefined, 0, 10_000);
    expect(await site.update()).toMatchObject({ code: 0 });
    expect(await site.readVersions()).toEqual({ s1: site.version, s2: site.version });
  });
});

test("a killed node loses no GET, and the first request that misses it takes it out", async () => {
  // No regular check is due during this test.
  await site.lab.configure("healthInterval", 3600);
  await deployHealthChecks();
  const inFlight = (await listCookies()).map((cookie) =>
    send("/slow?seconds=10", { headers: { cookie } }),
  );
  const awaitDown = async () => {
    await eventually(async () =>
      expect(await runHaproxyCommand(site.lab, "show sess")).toMatch(/ srv=s2 .* age=[1-9]/),
    );
    await site.lab.container("s2").kill();
    await eventually(async () => expect((await runningServers(site.lab)).s2).toMatch(/^DOWN/));
    return {};
  };
  const visit = () => openPage(site.port, "/checkout");
  const { visits } = await whileVisiting(visit, 100, awaitDown);
  expect(new Set(visits)).toEqual(new Set([200]));
  expect((await Promise.all(inFlight)).map(({ status }) => status)).toEqual([200, 200]);
});

describe("with healthPath, and 1 s for healthInterval and healthTimeout", () => {
  const setStatus = (status: number, ...nodes: string[]) =>
    Promise.all(
      nodes.map((name) => inContainer(site.lab, name, "sh", "-c", `echo ${status} >/tmp/status`)),
    );

  beforeAll(async () => {
    await site.lab.configure("healthPath", "/health");
    await site.lab.configure("healthInterval", 1);
    await site.lab.configure("healthTimeout", 1);
    await deployHealthChecks();
  });

  test("a hung node beside a healthy one gets no requests", async () => {
    await pauseNode(site.lab, "s2");
    try {
      await eventually(async () =>
        expect(await runningServers(site.lab)).toEqual({ s1: "UP L7OK", s2: "DOWN L7TOUT" }),
      );
      // A request to s2 would get no response.
      for (let turn = 0; turn < 4; turn++) expect(await openPage(site.port, "/checkout")).toBe(200);
    } finally {
      await site.lab.container("s2").unpause();
    }
    await awaitStates("UP L7OK", "UP L7OK");
  });

  test("if all nodes are busy, requests wait for them, keep their node, and nothing restarts one", async () => {
    const identify = () => Promise.all(["s1", "s2"].map((name) => identity(site.lab, name)));
    const before = await identify();
    const cookies = await listCookies();
    const exports = cookies.map((cookie) => send("/export", { headers: { cookie } }));
    await awaitStates("DOWN L7TOUT", "DOWN L7TOUT");
    const returning = cookies.map((cookie) => send("/checkout", { headers: { cookie } }));
    const newcomer = send("/upload", { method: "POST", body: "order" });
    const finishExports = async () => {
      // The update would restart a failing node within this time.
      await delay(5000);
      for (const name of ["s1", "s2"]) await inContainer(site.lab, name, "touch", "/tmp/exported");
    };
    const outcome = await site.update({ after: /waiting for s1/, act: finishExports });
    expect(outcome).toMatchObject({ code: 0 });
    const responses = await Promise.all([...exports, ...returning]);
    // A visitor who stays on a node gets no new cookie.
    expect(responses.map((response) => [response.status, readCookies(response)])).toEqual(
      responses.map(() => [200, ""]),
    );
    expect(await (await newcomer).text()).toBe("5");
    expect(cookies).toContain(readCookies(await newcomer));
    expect(await identify()).toEqual(before);
  });

  test("if all nodes fail only their health check, the other pages still work; a 429 is healthy", async () => {
    await setStatus(503, "s1", "s2");
    await awaitStates("DOWN L7STS", "DOWN L7STS");
    expect(await get(site.port, "/checkout")).toEqual({ status: 200, body: site.version });
    await setStatus(429, "s1", "s2");
    await awaitStates("UP L7OK", "UP L7OK");
  });

  test("up restarts a node that returns errors", async () => {
    const before = await identity(site.lab, "s1");
    await setStatus(503, "s1");
    await awaitStates("DOWN L7STS", "UP L7OK");
    await site.lab.up();
    const { Id, StartedAt } = await identity(site.lab, "s1");
    expect(Id).toBe(before.Id);
    expect(StartedAt).not.toBe(before.StartedAt);
  });

  test("a version that fails its health check gets no request, even while the old nodes are busy", async () => {
    await site.lab.configure("readyTimeout", 8);
    const previous = site.version;
    const read = async () => (await get(site.port, "/checkout")).body;
    site.change("missing");
    const { code, output, visits } = await whileVisiting(read, 200, () =>
      site.update({
        after: /waiting for spare.*returned 404/,
        act: () => setStatus(503, "s1", "s2"),
      }),
    );
    expect(output).toContain("Serving now: s1, s2 (previous version).");
    expect(code).toBe(1);
    expect(await site.readVersions()).toEqual({ s1: previous, s2: previous });
    expect(new Set(visits)).toEqual(new Set([previous]));
    await setStatus(200, "s1", "s2");
    await site.lab.configure("readyTimeout", 60);
  });
});

describe("stop-first with one node", () => {
  const upload = async () => {
    const body = "x".repeat(100_000);
    const response = await send("/upload", { method: "POST", body });
    await response.text();
    return response.status;
  };

  beforeAll(async () => {
    site.change();
    // A 404 on the home page passes the default health check.
    writeStackConfig(site.lab.stack, "healthPath", undefined, site.lab.folder);
    await site.lab.configure("healthInterval", 1);
    await site.lab.configure("healthTimeout", 1);
    await site.lab.configure("updateOrder", "stop-first");
    await site.lab.configure("nodeCount", 1);
    await deployHealthChecks();
  });

  test("an export finishes, and locks nobody out", async () => {
    const previous = site.version;
    const expectServing = async () => {
      // A drain would have ended within this time.
      await delay(5000);
      expect(await get(site.port, "/checkout")).toEqual({ status: 200, body: previous });
    };
    site.change();
    const { code, load, lostHeld, output } = await site.updateUnderLoad(
      {
        after: /s1 keeps serving until no slow request is open/,
        hold: "requests",
        act: expectServing,
      },
      { rate: 5, ...PATIENT },
    );
    expect({ code, output }).toMatchObject({ code: 0 });
    expect([...lostHeld, ...load.lost]).toEqual([]);
  });

  test("after Ctrl-C during the wait for an export, the node keeps serving when the export ends", async () => {
    const previous = site.version;
    site.change();
    const interrupt = async (pid: number) => {
      process.kill(-pid, "SIGINT");
      await eventually(async () => expect(() => process.kill(pid, 0)).toThrow());
    };
    const { lostHeld, output } = await site.update({
      after: /s1 keeps serving until/,
      hold: "requests",
      act: interrupt,
    });
    expect(output).toContain("Serving now: s1 (previous version).");
    expect(lostHeld).toEqual([]);
    // A drain that had gone on would remove the node within this time.
    await delay(2000);
    expect(await get(site.port, "/checkout")).toEqual({ status: 200, body: previous });
  });

  test("despite an idle poll, a version that starts in 10 s loses no other request", async () => {
    await site.lab.configure("drainTimeout", 5);
    const poll = sendLong(site.port, "slow POST", 300);
    site.change(undefined, 10_000);
    const { code, output, visits } = await whileVisiting(upload, 200, () => site.update(), PATIENT);
    expect({ code, output }).toMatchObject({ code: 0 });
    expect(new Set(visits)).toEqual(new Set([200]));
    expect(output).toMatch(/warning: slow requests such as long polls .*: 1 on s1/);
    expect(output).not.toContain("the balancer refused");
    expect(await poll).toBeDefined();
    // After a reload, the held requests would wait in the old worker, which never gets the new node.
    expect(await readLogs(site.lab.container("ha"))).not.toContain("reloading, because");
  });

  const whileShopping = <T>(work: () => Promise<T>) =>
    whileVisiting(() => get(site.port, "/checkout").catch(() => undefined), 100, work, PATIENT);

  test("an outage of the database is not blamed on the release", async () => {
    site.change();
    const { code, output } = await whileShopping(() =>
      site.update({ after: /group1 .*waiting for s/, hold: "s1", act: () => site.setOutage(true) }),
    );
    site.setOutage(false);
    expect(output).toMatch(/warning: .* of \d+ requests to the new version failed.* a database/);
    expect(output).toMatch(/Done: .*\n +But the canary check saw errors.* rollback\n/);
    expect(code).toBe(0);
    expect(await site.readVersions()).toEqual({ s1: site.version });
  });

  test("a version that returns 404 for every page is rolled back", async () => {
    site.change("missing");
    const { code, output } = await whileShopping(() => site.update());
    expect(output).toMatch(/GET \/checkout: \d+ of \d+ requests returned 4xx, and 0 of \d+ before/);
    expect(code).toBe(1);
    await site.expectAccurateReport(output);
  });

  test("if the new version starts too late, up says how many requests the balancer has refused", async () => {
    site.change(undefined, 33_000);
    const visit = async () => (await send("/checkout", { method: "HEAD" })).status;
    const { code, output, visits } = await whileVisiting(visit, 200, () => site.update(), PATIENT);
    const refused = visits.filter((status) => status !== 200);
    expect(new Set(refused)).toEqual(new Set([503]));
    expect(output).toContain(`warning: the balancer refused ${refused.length} requests with 503`);
    expect(code).toBe(0);
  });
});
