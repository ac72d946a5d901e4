/** Faults that the chaos test injects into a lab under load. */
import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import type { LabCheckout } from "./checkout";
import { awaitAgreement, pauseNode } from "./cluster";
import { eventually, get, inContainer, names, portOf, runningServers } from "./observe";

export interface Fault {
  name: string;
  /** Number of declared nodes before the fault. */
  nodes: number;
  /** Called before the load starts. */
  prepare?(lab: LabCheckout): Promise<unknown>;
  /** Causes the fault under load and waits for its effect. */
  inject(lab: LabCheckout): Promise<unknown>;
  /** Repairs the lab under load. */
  heal?(lab: LabCheckout): Promise<unknown>;
  /** Whether the balancer stops, which may cause one outage. Other faults must lose no request. */
  interrupts?: true;
  /** Whether an application is killed. Its open POSTs are then lost, because HAProxy must not repeat them. */
  killsNode?: true;
}

/** How many times an application is killed, once per second. */
const CRASHES = 8;
/** How long a node hangs. Its open requests take as long, because HAProxy waits for slow responses. */
const HANG_MS = 2500;

/** Waits until Serf's members, haproxy.cfg and HAProxy's servers match the running nodes. */
export async function settle(lab: LabCheckout): Promise<void> {
  const { actual, wanted } = await awaitAgreement(lab);
  const { file, ...others } = actual;
  const { file: wantedFile, ...wantedOthers } = wanted;
  assert.deepEqual(others, wantedOthers);
  // Compared separately, because the error would contain both long texts.
  assert.ok(file === wantedFile, "haproxy.cfg is not the renderer's for these nodes");
}

/** Sets the response delay of these nodes. */
export async function slowDown(lab: LabCheckout, nodes: string[], ms: number): Promise<void> {
  const script = `fetch("http://127.0.0.1:3000/delay", { method: "POST",
    headers: { "content-type": "application/json" }, body: '{"delay": ${ms}}' })
    .then(({ status }) => process.exit(status === 200 ? 0 : 1));`;
  // An application that was just restarted may not listen yet.
  const setDelay = (name: string) => eventually(() => inContainer(lab, name, "node", "-e", script));
  await Promise.all(nodes.map(setDelay));
}

/** Runs `s6-svc` with this option on a service of a container. */
export const controlService = (lab: LabCheckout, name: string, option: string, service: string) =>
  inContainer(lab, name, "s6-svc", option, `/etc/s6/${service}`);

/** Kills (`-k`) or terminates (`-r`) a running service, and waits until s6 has started it again. */
const restartService = (lab: LabCheckout, name: string, option: "-k" | "-r", service: string) =>
  inContainer(lab, name, "s6-svc", "-wr", option, `/etc/s6/${service}`);

/** Waits until HAProxy reports a node as UP, or as not UP. */
const waitForHealth = (lab: LabCheckout, name: string, isUp: boolean) =>
  eventually(async () => {
    const state = (await runningServers(lab))[name] ?? "gone";
    assert.equal(state === "UP L7OK", isUp, `${name} is ${state}`);
  });

const startAndSettle = async (lab: LabCheckout, name: string) => {
  await lab.container(name).start();
  await settle(lab);
};

async function changeTemplate(lab: LabCheckout, times: number): Promise<void> {
  const template = "lib/haproxy/haproxy.cfg.hbs";
  const undo = lab.edit(template, /^/, "# Changed\n");
  try {
    for (let i = 1; i < times; i++) {
      await lab.up();
      lab.edit(template, /^/, `# ${i}\n`);
    }
    await lab.up();
  } finally {
    undo();
  }
  await lab.up();
}

/** The patched application fails its health check while this file exists. The script patches its minified bundle. */
const UNHEALTHY_FILE = "/tmp/sick";
const PATCH_HEALTH_CHECK = `
  const fs = require("node:fs"), file = "/opt/webapp/server.js";
  const healthy = '()=>({status:"ok"})';
  const text = fs.readFileSync(file, "utf8");
  if (text.includes("${UNHEALTHY_FILE}")) process.exit(0);
  if (!text.includes(healthy)) process.exit(1);
  fs.writeFileSync(file, text.replace(healthy, (_) => '(_, reply) => require("node:fs")' +
    '.existsSync("${UNHEALTHY_FILE}") ? reply.code(500).send({}) : { status: "ok" }'));`;

/** Waits for all promises, and fails with the first error. */
const together = (...work: Promise<unknown>[]) => Promise.all(work);

/** Faults that stop or reload the balancer. While it is down, no request is served. */
const balancerFaults: Fault[] = [
  {
    name: "haproxy killed by -9",
    nodes: 3,
    inject: (lab) => restartService(lab, "ha", "-k", "haproxy"),
    interrupts: true,
  },
  {
    name: "docker restart ha",
    nodes: 3,
    inject: (lab) => lab.container("ha").restart({ t: 10 }),
    interrupts: true,
  },
  {
    name: "the template changed twice",
    nodes: 3,
    inject: (lab) => changeTemplate(lab, 2),
  },
];

export const FAULTS: Fault[] = [
  {
    name: "up 2 → 10 → 2",
    nodes: 2,
    inject: (lab) => lab.scale(10),
    heal: (lab) => lab.scale(2),
  },
  {
    name: "docker kill",
    nodes: 3,
    killsNode: true,
    async inject(lab) {
      await lab.container("s2").kill();
      await waitForHealth(lab, "s2", false);
    },
    heal: (lab) => startAndSettle(lab, "s2"),
  },
  {
    name: "docker pause",
    nodes: 3,
    async inject(lab) {
      await together(pauseNode(lab, "s2"), delay(HANG_MS));
      await waitForHealth(lab, "s2", false);
    },
    heal: (lab) => lab.container("s2").unpause(),
  },
  {
    name: "an application hangs",
    nodes: 3,
    async inject(lab) {
      await together(controlService(lab, "s2", "-p", "app"), delay(HANG_MS));
      await waitForHealth(lab, "s2", false);
    },
    heal: (lab) => controlService(lab, "s2", "-c", "app"),
  },
  {
    name: "an application returns 500 to its health check",
    nodes: 3,
    async prepare(lab) {
      await inContainer(lab, "s2", "node", "-e", PATCH_HEALTH_CHECK);
      const pid = () => inContainer(lab, "s2", "s6-svstat", "-o", "pid", "/etc/s6/app");
      const before = await pid();
      await controlService(lab, "s2", "-r", "app");
      await eventually(async () => assert.notEqual(await pid(), before));
      await slowDown(lab, ["s2"], 0);
      await waitForHealth(lab, "s2", true);
    },
    async inject(lab) {
      await inContainer(lab, "s2", "touch", UNHEALTHY_FILE);
      await waitForHealth(lab, "s2", false);
    },
    heal: (lab) => inContainer(lab, "s2", "rm", UNHEALTHY_FILE),
  },
  {
    name: "an application is slow",
    nodes: 3,
    async inject(lab) {
      await slowDown(lab, ["s2"], 700);
      // HAProxy continues to use a slow node, because its health check passes.
      await eventually(async () => {
        const started = Date.now();
        await get(portOf(lab, "httpPort"));
        assert.ok(Date.now() - started > 600);
      });
    },
  },
  {
    name: "an application crashes every second",
    nodes: 3,
    killsNode: true,
    async inject(lab) {
      for (let i = 0; i < CRASHES; i++) {
        await together(controlService(lab, "s2", "-k", "app"), delay(1000));
      }
    },
  },
  {
    name: "an application is restarted",
    nodes: 3,
    inject: (lab) => restartService(lab, "s2", "-r", "app"),
  },
  {
    name: "serf, join, configurator and all logs killed",
    nodes: 3,
    async inject(lab) {
      const kill = (name: string, services: string[]) =>
        together(...services.map((service) => restartService(lab, name, "-k", service)));
      await together(
        kill("ha", ["serf", "serf/log", "configurator", "configurator/log", "haproxy/log"]),
        ...names(3).map((name) => kill(name, ["serf", "serf/log", "join", "app/log"])),
      );
    },
  },
  {
    name: "docker kill during a reload",
    nodes: 3,
    killsNode: true,
    inject: (lab) =>
      together(
        changeTemplate(lab, 1),
        // s2 has to start again, because an update waits for all declared nodes.
        lab
          .container("s2")
          .kill()
          .then(() => waitForHealth(lab, "s2", false))
          .then(() => lab.container("s2").start()),
      ),
  },
  {
    name: "one hangs, another is stopped",
    nodes: 3,
    async inject(lab) {
      const others = [lab.container("s3").stop({ t: 10 }), delay(HANG_MS)];
      await together(controlService(lab, "s2", "-p", "app"), ...others);
      await waitForHealth(lab, "s2", false);
    },
    async heal(lab) {
      await controlService(lab, "s2", "-c", "app");
      await startAndSettle(lab, "s3");
    },
  },
  ...balancerFaults,
];
