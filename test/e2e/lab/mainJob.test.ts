/** What `npm test` runs on the machine's own engine: deploy, preview, scale and release under load, destroy. */
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { formatList } from "../../../lib/text/formatList";
import { LabCheckout } from "../../support/lab/checkout";
import { expectConfig, expectNoDrift } from "../../support/lab/expectConfig";
import { upWithOneWorker } from "../../support/lab/hangs";
import { underLoad } from "../../support/traffic/load";
import {
  runHaproxyCommand,
  CONFIG_PATH,
  configOnDisk,
  countResponsesByNode,
  eventually,
  get,
  identity,
  inContainer,
  names,
  portOf,
  runningServers,
} from "../../support/lab/observe";

let lab: LabCheckout;
beforeAll(async () => {
  lab = await LabCheckout.create("e2e-main");
  await lab.up();
});
afterAll(() => lab.remove());

const port = (key: string) => portOf(lab, key);

/** Expects that all nodes are in rotation, soon after the last change of the servers. */
const expectAllServing = (nodeCount: number) =>
  eventually(async () => {
    const healthy = names(nodeCount).map((name) => [name, "UP L7OK"]);
    expect(Object.entries(await runningServers(lab))).toEqual(healthy);
    const counts = await countResponsesByNode(lab, 10 * nodeCount);
    expect(names(nodeCount)).toEqual(expect.arrayContaining(Object.keys(counts)));
    // Another algorithm in the template may send all requests of one client to the same node.
    if (!/^ *balance roundrobin$/m.test(await configOnDisk(lab))) return;
    expect(Object.keys(counts).sort()).toEqual(names(nodeCount));
    for (const count of Object.values(counts)) expect(Math.abs(count - 10)).toBeLessThanOrEqual(1);
  });

test("after up, both nodes share the requests, have their own ports and are on the stats page", async () => {
  await expectConfig(lab, 2);
  await expectAllServing(2);
  for (const [i, name] of names(2).entries()) {
    const { body } = await get(port("nodePorts") + i);
    expect(JSON.parse(body)).toMatchObject({ tag: name, host: name });
  }
  const { status, body } = await get(port("statsPort"));
  expect(status).toBe(200);
  for (const name of names(2)) expect(body).toContain(`name="nodes/${name}"`);
  const check = ["s6-setuidgid", "haproxy", "sh", "-c", `haproxy -c -f ${CONFIG_PATH} 2>&1`];
  expect(await inContainer(lab, "ha", ...check)).not.toContain("WARN");
});

describe("after a refresh", () => {
  // With the official provider, the first refresh adds outputs, such as a volume's empty options.
  beforeAll(() => lab.succeed("refresh", "--yes", "--skip-preview", "--stack", lab.stack));

  test("the preview from 2 to 3 nodes shows only one container and one line of haproxy.cfg", async () => {
    // The preview must not show changed file modes.
    execFileSync("chmod", ["-R", "g+w", "images"], { cwd: lab.folder });
    await lab.configure("nodeCount", 3);
    const diff = await lab.succeed("preview", "--refresh", "--diff", "--stack", lab.stack);
    // All lines with a marker for a change.
    const resources = diff.replace(/--outputs:--[^]*?(?=Resources:)/, "");
    const operations = resources
      .split("\n")
      .filter((line) => /^ *(\+|-|~|\+-|--|\+\+) *[\w[]/.test(line));
    const subnet = String(lab.config.subnet).replace("0/24", "");
    expect(operations.map((line) => line.trim())).toEqual([
      "~ pulumi:pulumi:Stack: (refresh)",
      "+ docker:index/container:Container: (create)",
      "~ lab:index:HaproxyConfig: (update)",
      "~ text:",
      `+   server s3 ${subnet}13:3000 guid s3`,
      "+ 1 to create",
      "~ 1 to update",
    ]);
    expect(diff).toContain("\n\nAdds s3. No interruption.\nChanged: nodeCount 2 → 3.\n\n");
    await lab.configure("nodeCount", 2);
  });

  test("scaling from 2 to 5 to 3 nodes loses no request and keeps the containers ha and s1", async () => {
    const before = { ha: await identity(lab, "ha"), s1: await identity(lab, "s1") };
    const work = async () => {
      // With one worker, a hook that waits for another node hangs as soon as there are several groups.
      await lab.configure("nodeCount", 5);
      await upWithOneWorker(lab);
      await expectConfig(lab, 5);
      await lab.scale(3);
      await expectConfig(lab, 3);
    };
    const { lost } = await underLoad(lab, work, { atLeast: 250 });
    expect(lost).toEqual([]);
    expect({ ha: await identity(lab, "ha"), s1: await identity(lab, "s1") }).toEqual(before);
    await expectAllServing(3);
    await expectNoDrift(lab);
    // s3 was added through the Runtime API. The sixth column is the timeout for idle connections, in ms.
    const [, ...servers] = (await runHaproxyCommand(lab, "show servers conn nodes"))
      .trim()
      .split("\n");
    expect(servers.map((row) => row.split(" ")[5])).toEqual(["200", "200", "200"]);
  });
});

test("a new version replaces every node, loses no request and keeps the container ha", async () => {
  const nodes = await lab.output<string[]>("nodeNames");
  const before = { ha: await identity(lab, "ha"), objects: (await lab.leftovers()).sort() };
  // Unlike an edit of the greeting, a new file works however the checkout's owner has changed the application.
  writeFileSync(join(lab.folder, "images/webapp/rootfs/e2e-version"), "2");
  let output = "";
  const { lost } = await underLoad(lab, async () => {
    output = await lab.up();
  });
  expect(lost).toEqual([]);
  expect(output).toContain(`Done: replaced ${formatList(nodes)}`);
  for (const name of nodes) expect(await inContainer(lab, name, "cat", "/e2e-version")).toBe("2");
  // No spare node is left.
  expect({ ha: await identity(lab, "ha"), objects: (await lab.leftovers()).sort() }).toEqual(
    before,
  );
  await expectConfig(lab, nodes.length);
});

test("destroy leaves no container, network or volume", async () => {
  await lab.succeed("destroy", "--yes", "--skip-preview", "--stack", lab.stack);
  expect(await lab.leftovers()).toEqual([]);
});
