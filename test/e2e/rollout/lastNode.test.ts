/** A site with one node, as `init` creates it, has no other node to hide a fault. */
import { once } from "node:events";
import { Agent, request, type IncomingMessage } from "node:http";
import { text } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import { readLogs } from "../../../lib/engine/logs";
import { autoscaleTo } from "../../support/lab/autoscaler";
import { LabCheckout } from "../../support/lab/checkout";
import { ensureNodeCount } from "../../support/lab/cluster";
import { underLoad } from "../../support/traffic/load";
import {
  eventually,
  get,
  identity,
  inContainer,
  names,
  runningServers,
} from "../../support/lab/observe";
import { RolloutSite } from "../../support/lab/rolloutSite";
import { openPage, sendLong, whileVisiting } from "../../support/traffic/visitors";

const expectedStatuses = { GET: 200, POST: 200 };
const WAITS_FOR_IDLE = "for idle connections from before its last reload";
const RESTART_WAIT_MS = 6000;

let site: RolloutSite;
beforeAll(async () => {
  site = await RolloutSite.create(await LabCheckout.create("e2e-last"));
  await site.lab.configure("healthPath", "/health");
  await site.lab.configure("healthInterval", 3600);
  await site.lab.configure("nodeCapacity", 1000);
  await site.lab.up();
});
afterAll(() => site.remove());

/** Sends one GET that makes the application exit. @returns how often it has run */
async function countCrashes(nodeCount: number): Promise<number> {
  const path = `/crash?nodes=${nodeCount}`;
  expect((await get(site.port, path)).status).toBeGreaterThan(500);
  const logs = await Promise.all(
    names(nodeCount).map((name) => readLogs(site.lab.container(name))),
  );
  return logs.join().split(path).length - 1;
}

/** When the application began to accept connections, as Unix time in ms. */
async function readListeningSince(): Promise<number> {
  const { status, body } = await get(site.port, "/listening-since");
  expect(status).toBe(200);
  return Number(body);
}

/** Sends a GET on the agent's connection, or on a new one if that is closed. */
async function getWith(agent: Agent) {
  const sent = request({ host: "127.0.0.1", port: site.port, agent }).end();
  const [response] = (await once(sent, "response")) as [IncomingMessage];
  await text(response);
  return { status: response.statusCode, isReused: sent.reusedSocket };
}

test("after a reload, scaling down and a rollout lose no request on connections that are idle for up to a minute", async () => {
  // The load's connections leave the old worker within a minute, which can be before a slow machine begins to drain.
  // This one stays idle until the rollout waits for it, so its worker needs longer timeouts.
  const idle = new Agent({ keepAlive: true });
  const restoreTimeouts = site.lab.edit(
    "lib/haproxy/parts/defaults.hbs",
    /(timeout (?:client|http-keep-alive)) \w+$/gm,
    "$1 1h",
  );
  const useIdleConnection = async () => {
    // A rollout that did not wait would stop the node within this time.
    await delay(5000);
    expect(await getWith(idle)).toEqual({ status: 200, isReused: true });
  };
  const work = async () => {
    await site.lab.configure("serverTimeout", 500_000);
    await site.lab.up();
    // This update reloads too, while the node that it removes has slow requests.
    await site.lab.configure("serverTimeout", 450_000);
    await site.lab.configure("nodeCount", 1);
    const sendSlow = () => sendLong(site.port, "slow POST", 12);
    const scaling = await whileVisiting(sendSlow, 500, () => site.update());
    expect({ ...scaling, lost: scaling.visits.filter(Boolean) }).toMatchObject({
      code: 0,
      lost: [],
    });
    await getWith(idle);
    restoreTimeouts();
    await site.lab.configure("serverTimeout", 400_000);
    await site.lab.up();
    site.change(undefined, 8000);
    const { code, output } = await site.update({
      after: new RegExp(WAITS_FOR_IDLE),
      act: useIdleConnection,
    });
    expect({ code, output }).toMatchObject({ code: 0 });
  };
  try {
    const options = { expectedStatuses, rate: 5, idleMs: 60_000, maxLoadMs: 900_000 };
    expect((await underLoad(site.lab, work, options)).lost).toEqual([]);
  } finally {
    idle.destroy();
    restoreTimeouts();
  }
});

describe("with one node", () => {
  beforeAll(() => ensureNodeCount(site.lab, 1));

  test("the canary check rejects a version that drops connections, although no request is retried", async () => {
    site.change("resets");
    const visit = () => openPage(site.port, "/checkout");
    const { code, output } = await whileVisiting(visit, 100, () => site.update());
    expect(output).toContain("the canary check failed");
    expect(code).toBe(1);
  });

  test("without a recent reload, a rollout does not wait for idle connections", async () => {
    site.change(undefined, 2000);
    const { code, load, output } = await site.updateUnderLoad(undefined, {
      rate: 5,
      idleMs: 60_000,
    });
    expect({ code, lost: load.lost }).toEqual({ code: 0, lost: [] });
    expect(output).not.toContain(WAITS_FOR_IDLE);
    // Only the stack's row has room for the progress in a narrow terminal.
    expect(output).toMatch(/:Stack .* checking spare1\n[^]*:Stack .* draining s1\n/);
  });

  test("scaling from and to one node loses no request, and does not wait for idle connections", async () => {
    let output = "";
    const work = async () => {
      for (const nodeCount of [3, 1]) output += await site.lab.scale(nodeCount);
      for (const nodeCount of [2, 1]) {
        expect(await autoscaleTo(site.lab, nodeCount)).toContain("done in");
      }
    };
    const { lost } = await underLoad(site.lab, work, { expectedStatuses, idleMs: 20_000 });
    expect(lost).toEqual([]);
    expect(output).not.toContain(WAITS_FOR_IDLE);
  });

  test.each(["GET", "POST"])(
    "the %s that discovers the crash of the only node waits up to 6 s for its restart",
    async (method) => {
      await eventually(async () =>
        expect(await runningServers(site.lab)).toEqual({ s1: "UP L7OK" }),
      );
      const before = await identity(site.lab, "s1");
      // This request bypasses the balancer, which must not learn of the crash from it.
      await inContainer(
        site.lab,
        "ha",
        "node",
        "-e",
        `require("http").get("http://${site.lab.config.namePrefix}s1:8000/crash").on("error", () => 0)`,
      );
      const deadline = Date.now() + RESTART_WAIT_MS;
      const { status } = await fetch(`http://127.0.0.1:${site.port}/checkout`, { method });
      const hasWaited = Date.now() >= deadline;
      // On a busy machine, Docker needs longer for the restart than a request waits.
      const isRestartLate = (await eventually(readListeningSince)) >= deadline;
      expect(hasWaited && isRestartLate ? [200, 503] : [200]).toContain(status);
      expect(await identity(site.lab, "s1")).not.toEqual(before);
    },
  );

  test("a GET that crashes the only node runs once", async () => {
    expect(await countCrashes(1)).toBe(1);
    await eventually(async () => expect((await get(site.port)).status).toBe(200));
  });

  test("an application that listens on its host name is reachable after each restart, with several networks", async () => {
    site.variables = { LISTEN_ON: "hostname" };
    site.service = { networks: ["default", "a", "b"] };
    site.change();
    await site.lab.up();
    for (let restarts = 0; restarts < 8; restarts++) {
      await site.lab.container("s1").restart();
      await eventually(async () => expect((await get(site.port)).status).toBe(200));
    }
  });

  test("with stop-first, a backlog is not reported as a failure, and right afterwards a node that fails only its health check gets requests", async () => {
    await site.lab.configure("updateOrder", "stop-first");
    await get(site.port, "/queue");
    site.change();
    const visit = async () =>
      (await fetch(`http://127.0.0.1:${site.port}/queue?seconds=25`)).status;
    const { code, output, visits } = await whileVisiting(visit, 200, () => site.update(), {
      timeoutMs: 90_000,
    });
    expect({ code, statuses: new Set(visits) }).toEqual({ code: 0, statuses: new Set([200]) });
    expect(output).toMatch(/canary check: 0\.0 % of \d+ requests to the new version failed/);
    expect(output).not.toContain("scaling-lab rollback");

    await inContainer(site.lab, "s1", "sh", "-c", "echo 503 >/tmp/status");
    // A 5xx triggers a health check.
    await get(site.port, "/always-broken");
    await eventually(async () =>
      expect(await runningServers(site.lab)).toEqual({ s1: "DOWN L7STS" }),
    );
    expect(await get(site.port, "/checkout")).toEqual({ status: 200, body: site.version });
  });
});

test("up returns only when the last of several nodes is healthy", async () => {
  await inContainer(site.lab, "s1", "rm", "-f", "/tmp/status");
  // From one node, HAProxy would get all new nodes together.
  await site.lab.scale(2);
  await site.lab.configure("nodeCount", 3);
  const expectWaiting = async (pid: number) => {
    await eventually(async () =>
      expect(await runningServers(site.lab)).toMatchObject({ s1: "UP L7OK", s2: "UP L7OK" }),
    );
    await delay(5000);
    expect(process.kill(pid, 0)).toBe(true);
  };
  const { code } = await site.update({ after: /waiting for .*s3/, hold: "s3", act: expectWaiting });
  expect(code).toBe(0);
  expect(Object.values(await runningServers(site.lab))).toEqual(Array(3).fill("UP L7OK"));
});

test("a GET that crashes the application runs on two of several nodes", async () => {
  await ensureNodeCount(site.lab, 3);
  expect(await countCrashes(3)).toBe(2);
});
