/**
 * The first release with each kind of site deploys it, and this version takes it over with all that a user has added.
 * The unit tests open a stored state of every release.
 */
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { COMPOSE_LABEL } from "../../../../hosting/compose/nodeModel";
import { MANUAL_NODE_LABEL } from "../../../../lib/engine/labels";
import { FIXTURE_BASE } from "../../../support/engine/buildCache";
import { LabCheckout, engine } from "../../../support/lab/checkout";
import type { LoadOptions } from "../../../support/traffic/load";
import { eventually, get, names, portOf, visit } from "../../../support/lab/observe";
import { Pebble } from "../../../support/engine/pebble";
import {
  findOldestRelease,
  asReleased,
  expectNoLossUnlessBalancerReplaced,
  rememberContainers,
} from "../../../support/releases/release";
import { Shop } from "../../../support/shop/shop";

const OLDEST = findOldestRelease();

/** This version takes over a site under load, and replaces only what the last release would replace too. */
async function takeOver(lab: LabCheckout, load?: LoadOptions): Promise<void> {
  const expectKept = await rememberContainers(lab);
  await expectNoLossUnlessBalancerReplaced(lab, () => lab.up(), load);
  await expectKept();
}

test("repair and clean work on a lab of the oldest release without an up before them", async () => {
  const lab = await LabCheckout.create("e2e-release-lab");
  try {
    const released = asReleased(lab, OLDEST);
    await released.up();
    expect(await released.run("node", "add", "s9")).toMatchObject({ code: 0 });
    expect(await lab.run("repair")).toMatchObject({ code: 0 });
    expect(await lab.run("clean", "--yes")).toMatchObject({ code: 0 });
    expect(await lab.leftovers()).toEqual([]);
    const filters = { label: [MANUAL_NODE_LABEL], name: [`${lab.stack}-`] };
    expect(await engine.listContainers({ all: true, filters })).toEqual([]);
  } finally {
    await lab.remove();
  }
});

test("this version takes over a site with a domain and routes, and keeps its certificate and data", async () => {
  const lab = await LabCheckout.create("e2e-release-site");
  // The first release with routes.
  const released = asReleased(lab, "7727e8d");
  const traits = { nodeCount: 2, store: "started", worker: "after" } as const;
  const shop = new Shop(`${lab.stack}-shop`, { ...traits, data: "volume", isBuilt: true });
  const httpsPort = portOf(lab, "nodePorts") + 19;
  let pebble: Pebble | undefined;
  try {
    await lab.configure("app", shop.compose);
    await released.up();
    pebble = await Pebble.start(lab);
    await pebble.resolve(await lab.output<string>("balancerAddress"), "shop.test");
    const { root, server } = pebble;
    const settings = { acmeRoot: root, acmeServer: server, domain: "shop.test", httpsPort };
    for (const [key, value] of Object.entries(settings)) await lab.configure(key, value);
    await lab.succeed("config", "set", "--path", "routes.store", "/store", "--stack", lab.stack);
    await released.up();
    // Both services write a marker into their data when they start with an empty volume.
    const readPages = () =>
      Promise.all(["/", "/store"].map((path) => visit(httpsPort, "shop.test", path)));
    const before = await readPages();
    // takeOver runs the last release's preview, which refuses a site with routes if Pebble is in its network.
    await pebble.stop();
    pebble = undefined;
    await takeOver(lab, {
      expectedStatuses: { GET: 200, POST: 200 },
      place: { host: "127.0.0.1", headers: { host: "shop.test" } },
      port: httpsPort,
      isSecure: true,
    });
    expect(await readPages()).toEqual(before);
  } finally {
    await pebble?.stop();
    await lab.remove(shop.name);
    shop.remove();
  }
});

test("the nodes of a compose file are taken over under load, also after Ctrl-C, and keep their data", async () => {
  const lab = await LabCheckout.create("e2e-release-compose");
  const project = `${lab.stack}-notes`;
  const inspect = (name: string) => lab.container(name).inspect();
  const listVolumes = async () =>
    (await Promise.all(names(3).map(inspect)))
      .flatMap(({ Mounts }) => Mounts.map(({ Name, Destination }) => `${Destination} ${Name}`))
      .sort();
  const isNew = async (name: string) =>
    expect((await inspect(name)).Config.Labels[COMPOSE_LABEL]).toBe(`${project}-nodes`);
  try {
    await lab.configure("app", join(lab.folder, "test/support/notes/compose.yaml"));
    await lab.configure("appProject", project);
    await lab.configure("nodeCount", 3);
    // The first version with compose files.
    await asReleased(lab, "4f30ce2").up();
    const volumes = await listVolumes();
    const store = (await engine.getContainer("e2e-release-compose-notes-store-1").inspect()).Id;
    const expectedStatuses = { GET: 200, POST: 200 };
    const takeOver = async () => {
      const update = lab.startUpdate();
      await eventually(() => isNew("s1"));
      process.kill(-update.pid!, "SIGINT");
      await once(update, "exit");
      await lab.up();
    };
    await expectNoLossUnlessBalancerReplaced(lab, takeOver, { expectedStatuses });
    await Promise.all(names(3).map(isNew));
    expect(await listVolumes()).toEqual(volumes);
    expect((await engine.getContainer(store).inspect()).State.Running).toBe(true);
    expect(await lab.run("rollback", "--yes")).toMatchObject({ code: 0 });
    // The migration ran once for each version. The other lines are the POSTs of the load.
    const { body } = await get(portOf(lab, "httpPort"), "/lines");
    expect(body).toMatch(/^migration\n(\{\}\n)+migration\n(\{\}\n)*$/);
  } finally {
    await lab.remove(project);
  }
});

test("this version takes over a Dockerfile app of the oldest release", async () => {
  const lab = await LabCheckout.create("e2e-release-folder");
  try {
    const command = `STOPSIGNAL SIGINT\nCMD ["python3", "-m", "http.server", "3000"]`;
    mkdirSync(join(lab.folder, "shop"));
    const dockerfile = `${FIXTURE_BASE}${command}\n`;
    writeFileSync(join(lab.folder, "shop/Dockerfile"), dockerfile);
    await lab.configure("app", join(lab.folder, "shop"));
    await asReleased(lab, OLDEST).up();
    await takeOver(lab, { expectedStatuses: { GET: 200, POST: 501 } });
    expect((await lab.container("s1").inspect()).Config.Labels).toHaveProperty([COMPOSE_LABEL]);
  } finally {
    await lab.remove();
  }
});
