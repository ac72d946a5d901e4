/** After drift, a failure or an interruption, the next update reaches the declared state. */
import { STACK_LABEL } from "../../../../lib/engine/labels";
import { poll } from "../../../../lib/engine/poll";
import { StartupWatcher } from "../../../../rollout/resources/health/watch";
import { engine, LabCheckout } from "../../../support/lab/checkout";
import { ensureNodeCount } from "../../../support/lab/cluster";
import { expectConfig } from "../../../support/lab/expectConfig";
import { controlService } from "../../../support/lab/faults";
import { runUnlessHung, succeedUnlessHung, UP } from "../../../support/lab/hangs";
import {
  CONFIG_PATH,
  configOnDisk,
  countResponsesByNode,
  eventually,
  identity,
  inContainer,
  listRespondingNodes,
  names,
  renderPreviewedConfig,
  runHaproxyCommand,
  runningServers,
} from "../../../support/lab/observe";
import { commandsIn } from "../../../support/manual/commandsIn";

let lab: LabCheckout;
beforeAll(async () => {
  lab = await LabCheckout.create("e2e-conv");
  await lab.scale(3);
});
afterAll(() => lab.remove());

const stackArgs = () => ["--stack", lab.stack];
const refresh = () => lab.succeed("refresh", "--diff", "--yes", "--skip-preview", ...stackArgs());
const repair = () =>
  lab.succeed("up", "--refresh", "--diff", "--yes", "--skip-preview", ...stackArgs());

/** Expects that the lab is as declared and that every node serves. */
async function expectServing(nodeCount: number): Promise<void> {
  const expected = Object.fromEntries(names(nodeCount).map((name) => [name, "UP L7OK"]));
  await eventually(async () => expect(await runningServers(lab)).toEqual(expected));
  expect(await configOnDisk(lab)).toBe(renderPreviewedConfig(lab, nodeCount));
  expect(await listRespondingNodes(lab, nodeCount)).toEqual(names(nodeCount));
}

const expectNothingToDo = () =>
  lab.succeed("preview", "--refresh", "--expect-no-changes", ...stackArgs());

test("a refresh shows all drift, and up --refresh repairs it", async () => {
  await lab.container("s1").remove({ force: true });
  await lab.container("s2").stop({ t: 5 });
  // Wait until the balancer has removed the stopped nodes, because that would overwrite the manual change.
  await eventually(async () => expect(Object.keys(await runningServers(lab))).toEqual(["s3"]));
  const script = `sed -i 's/retries 1/retries 7/' ${CONFIG_PATH}`;
  // Only the owner, haproxy, can write the file. Root in the container lacks the capability.
  await inContainer(lab, "ha", "s6-setuidgid", "haproxy", "sh", "-c", script);
  await runHaproxyCommand(lab, "set weight nodes/s3 0; shutdown frontend localnodes");

  const refreshed = await refresh();
  expect(refreshed).toMatch(/~ lab:index:HaproxyConfig: \(update\)\n[^]*\+ {3}retries 7\n/);
  expect(refreshed).toContain("frontend localnodes: got STOP, expected OPEN");
  expect(refreshed).toContain("server nodes/s3: got weight 0, expected 1");
  expect(refreshed).toMatch(
    /- docker:index\/container:Container: \(delete\)\n.*\n +\[urn=.*::s1\]\n/,
  );
  expect(refreshed).toMatch(
    /~ docker:index\/container:Container: \(update\)\n.*\n +\[urn=.*::s2\]\n.*\n +~ mustRun: true => false\n/,
  );
  const repaired = await repair();
  expect(repaired).toContain("-   retries 7");
  expect(repaired).toContain("+   retries 1");
  await expectServing(3);
  await expectNothingToDo();
});

async function isRunning(name: string): Promise<boolean> {
  return lab
    .container(name)
    .inspect()
    .then(
      ({ State }) => State.Running,
      () => false,
    );
}

test("a failed update names the cause, and the next update completes the change", async () => {
  const inNode = (...args: string[]) => inContainer(lab, "s2", ...args);
  // With this file, the application also stays down when the update restarts the node.
  await inNode("touch", "/etc/s6/app/down");
  await controlService(lab, "s2", "-d", "app");
  await lab.configure("readyTimeout", 6);
  await lab.configure("nodeCount", 2);
  const removed = "s3";
  const args = ["up", "--yes", "--skip-preview", ...stackArgs()];
  for (const attempt of [1, 2]) {
    const { code, output } = await lab.pulumi(...args);
    expect({ attempt, code }).toEqual({ attempt, code: 1 });
    expect(output).toMatch(
      /error: not serving at the deadline: s2 \([\d.]+:3000 refused the connection \[L4CON\]\)/,
    );
    // s1 continues to serve, and the removed node gets no requests.
    expect(Object.keys(await countResponsesByNode(lab, 6))).toEqual(["s1"]);
    expect(Object.keys(await runningServers(lab))).not.toContain(removed);
  }
  // The deadline can pass while Docker is still restarting s2 for the update.
  await eventually(() => inNode("rm", "-f", "/etc/s6/app/down"));
  await lab.configure("readyTimeout", 60);
  await lab.container("ha").stop({ t: 5 });
  await lab.succeed(...args);
  await expectServing(2);
  expect(await isRunning(removed)).toBe(false);
});

test("an update succeeds if the balancer restarts in the middle", async () => {
  await ensureNodeCount(lab, 2);
  await lab.configure("nodeCount", 3);
  const up = lab.up();
  // When the new container runs, Pulumi is about to send the configuration to the balancer.
  while (!(await isRunning("s3"))) continue;
  const restarts = [0, 1].map(async (turn) => {
    await new Promise((resolve) => setTimeout(resolve, 300 * turn));
    await lab.container("ha").restart({ t: 5 });
  });
  await Promise.all(restarts);
  await up;
  await expectServing(3);
});

test("for a container in a restart loop, the error message has its last log lines", async () => {
  const watching = new AbortController();
  const looping = await engine.createContainer({
    name: "e2e-conv-loop",
    Image: "debian:trixie-slim",
    Cmd: ["sh", "-c", "echo no such thing; exit 4"],
    Labels: { [STACK_LABEL]: lab.stack },
    HostConfig: { RestartPolicy: { Name: "unless-stopped" } },
  });
  try {
    await looping.start();
    const awaited = { names: { [looping.id]: "s1" }, appPort: 3000, waitingFor: ["s1"] };
    const watch = new StartupWatcher(awaited, { urn: "", log: () => undefined });
    watch.follow(watching.signal).catch(() => undefined);
    await eventually(async () =>
      expect(watch.explain()).toMatch(
        /^s1 keeps crashing: exitcode 4; see: docker logs e2e-conv-loop(\n {2}no such thing)+$/,
      ),
    );
  } finally {
    watching.abort();
    await looping.remove({ force: true });
  }
});

/** Starts an update, pauses Pulumi once `isTime` returns true, runs `whilePaused`, and then kills Pulumi. */
async function killUpdate(isTime: () => Promise<boolean>, whilePaused: () => Promise<unknown>) {
  const update = lab.startUpdate();
  const signal = (name: NodeJS.Signals) => process.kill(-update.pid!, name);
  const exited = new Promise((resolve) => update.on("exit", (_code, signal) => resolve(signal)));
  try {
    const options = { everyMs: 5, withinMs: 60_000 };
    expect(await poll(isTime, Boolean, options)).toBe(true);
    // While Pulumi is stopped, it keeps its lock and does not write its state.
    signal("SIGSTOP");
    await whilePaused();
  } finally {
    signal("SIGKILL");
  }
  expect(await exited).toBe("SIGKILL");
}

const exists = (name: string) =>
  lab
    .container(name)
    .inspect()
    .then(
      () => true,
      () => false,
    );

/** Expects that only the declared containers exist, that they are in the state, and that every node responds. */
async function expectNodes(count: number): Promise<void> {
  const filters = { label: [`${STACK_LABEL}=${lab.stack}`] };
  const containers = await engine.listContainers({ all: true, filters });
  const expected = ["ha", ...names(count)].map((name) => `/${lab.config.namePrefix}${name}`);
  expect(containers.flatMap(({ Names }) => Names).sort()).toEqual(expected.sort());
  expect(await listRespondingNodes(lab, count)).toEqual(names(count));
  await expectNothingToDo();
}

test("repair refuses to run during an update, and npm start completes a killed update", async () => {
  const kept = await identity(lab, "s1");
  await lab.configure("nodeCount", 5);
  await killUpdate(
    () => exists("s4"),
    async () => {
      const { code, output } = await lab.run("repair");
      expect({ code, output }).toEqual({
        code: 1,
        output: expect.stringMatching(/process \d+ on \S+ has locked stack e2e-conv/) as string,
      });
    },
  );
  // npm start repairs the lab first.
  expect(await lab.run("start")).toMatchObject({ code: 0 });
  await expectNodes(5);
  expect(await identity(lab, "s1")).toEqual(kept);
});

test("the manual's commands recover from a failed scale-down with --continue-on-error", async () => {
  await lab.configure("nodeCount", 2);
  const undo = lab.edit("images/webapp/Dockerfile", /$/, "ENV NODE_OPTIONS=--mistyped\n");
  expect((await runUnlessHung(lab, [...UP, "--continue-on-error"])).code).toBeGreaterThan(0);
  // Once Pulumi has fixed this, the section of the manual can go.
  const { output } = await lab.pulumi("preview", "--stack", lab.stack);
  expect(output).toContain("snapshot integrity error");

  undo();
  for (const command of commandsIn("docs/troubleshooting.md", "After `--continue-on-error`")) {
    const [, ...words] = command.replace(/ up$/, " up --yes").split(" ");
    await succeedUnlessHung(lab, words);
  }
  await expectConfig(lab, 2);
});
