/** A new version of the lab replaces the nodes group by group. */
import { setTimeout as delay } from "node:timers/promises";
import { engine, LabCheckout } from "../../support/lab/checkout";
import { expectAgreement } from "../../support/lab/cluster";
import { expectConfig } from "../../support/lab/expectConfig";
import { underLoad } from "../../support/traffic/load";
import { identity, names, portOf } from "../../support/lab/observe";
import { readGreetings, setGreeting } from "../../support/lab/greeting";

const RUN = "images/webapp/rootfs/etc/s6/app/run";

let lab: LabCheckout;
beforeAll(async () => {
  lab = await LabCheckout.create("e2e-groups");
  await lab.configure("rollingSteps", 3);
  await lab.scale(4);
});
afterAll(() => lab.remove());

const upArgs = () => ["up", "--yes", "--skip-preview", "--stack", lab.stack];

/** Visits the site with a cookie, as a browser does. Returns the nodes that served it, in order. */
async function browse(isOver: () => boolean): Promise<string[]> {
  const seen: string[] = [];
  let cookie = "";
  while (!isOver()) {
    const response = await fetch(`http://127.0.0.1:${portOf(lab, "httpPort")}`, {
      headers: { cookie },
    });
    cookie =
      response.headers.getSetCookie().find((header) => header.startsWith("SERVERID=")) ?? cookie;
    const { tag } = (await response.json()) as { tag: string };
    if (tag !== seen.at(-1)) seen.push(tag);
    await delay(300);
  }
  return seen;
}

/** Layers of the lab's images, by the name of the image. */
async function readLayers(): Promise<Record<string, string[]>> {
  const images = ["base", "ha", "webapp"].map(async (image) => {
    const name = `${lab.config.namePrefix}lab-${image}:${lab.stack}`;
    return [image, (await engine.getImage(name).inspect()).RootFS.Layers as string[]];
  });
  return Object.fromEntries(await Promise.all(images)) as Record<string, string[]>;
}

test("a broken version stops the update, a good one replaces all nodes, and no request is lost", async () => {
  const before = { layers: await readLayers(), ha: await identity(lab, "ha") };
  const identities = () => Promise.all(names(4).map((name) => identity(lab, name)));
  const untouched = await identities();
  // The broken version exits immediately, so that its restarts use little CPU time.
  const broken = "echo 'Error: never starts'; exit 1\n";
  lab.edit(RUN, "exec at-once", `${broken}exec at-once`);
  const first = await underLoad(lab, async () => {
    const { code, output } = await lab.pulumi(...upArgs());
    expect(code).toBe(1);
    expect(output).toMatch(
      /group1 .*\n.*error: spare[12]'s application keeps crashing: exitcode 1\n[^]*Error: never starts\n[^]*No node was replaced\./,
    );
    // The cause is in the application, so Pulumi must not quote the program's source.
    expect(output).not.toMatch(/\.ts:\d+/);
  });
  expect(first.lost).toEqual([]);
  expect(await identities()).toEqual(untouched);
  expect(await expectAgreement(lab)).toEqual(names(4));

  lab.edit(RUN, broken, "");
  setGreeting(lab, "healed");
  const preview = await lab.succeed("preview", "--diff", "--stack", lab.stack);
  expect(preview).toContain("Replaces s1, s2, s3 and s4 in a rolling update. No interruption.");
  expect(preview).toContain("Changed: images/webapp/src/app.ts.");
  let output = "";
  let isOver = false;
  const visitors = Array.from({ length: 20 }, () => browse(() => isOver));
  const second = await underLoad(lab, async () => {
    output = await lab.up();
  });
  isOver = true;
  // A visitor moves at most twice: to a spare node, and from there to a node with the new version.
  const changes = (await Promise.all(visitors)).map(({ length }) => length - 1);
  expect(Math.max(...changes)).toBeLessThanOrEqual(2);
  expect(output.match(/starts spare1|removed spare1/g)).toHaveLength(2);
  expect(output).toMatch(
    /^Diagnostics:$[^]*^ +Done: replaced s1, s2, s3 and s4\. All nodes are healthy/m,
  );
  await expectConfig(lab, 4);
  expect(second.lost).toEqual([]);
  console.log(`4 nodes in 3 steps: ${second.sent} requests sent, ${second.lost.length} lost`);
  expect(await expectAgreement(lab)).toEqual(names(4));
  expect(await readGreetings(lab, names(4))).toEqual(Array(4).fill("healed"));

  // A changed line of the application changes only the last layer of its image.
  const { webapp, ...shared } = await readLayers();
  expect({ ...shared, webapp: webapp.slice(0, -1) }).toEqual({
    ...before.layers,
    webapp: before.layers.webapp.slice(0, -1),
  });
  expect(webapp.at(-1)).not.toBe(before.layers.webapp.at(-1));
  expect(await identity(lab, "ha")).toEqual(before.ha);
});
