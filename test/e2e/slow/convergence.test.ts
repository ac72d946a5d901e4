import { STACK_LABEL } from "../../../lib/engine/labels";
import { StartupWatcher } from "../../../rollout/resources/health/watch";
import { engine, LabCheckout } from "../../support/lab/checkout";
import { ensureNodeCount } from "../../support/lab/cluster";
import { controlService } from "../../support/lab/faults";
import {
  runHaproxyCommand,
  CONFIG_PATH,
  configOnDisk,
  countResponsesByNode,
  eventually,
  inContainer,
  listRespondingNodes,
  names,
  renderPreviewedConfig,
  runningServers,
} from "../../support/lab/observe";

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
