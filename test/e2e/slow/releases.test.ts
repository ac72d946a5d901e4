/** Each release deploys the sites that it supports, and this version takes them over with all that a user has added. */
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { COMPOSE_LABEL } from "../../../hosting/compose/nodeModel";
import { MANUAL_NODE_LABEL } from "../../../lib/engine/labels";
import { connectMachine } from "../../../workshop/machines/project";
import { LabCheckout, engine } from "../../support/checkout";
import { formatLoadResult, findOutageWindow, type LoadOptions } from "../../support/load";
import {
  eventually,
  get,
  listRespondingNodes,
  listContainers,
  names,
  portOf,
  visit,
} from "../../support/observe";
import { Pebble } from "../../support/pebble";
import {
  asReleased,
  expectNoLossUnlessBalancerReplaced,
  RELEASES,
  rememberContainers,
} from "../../support/release";
import { Shop } from "../../support/shop";
import { SwarmLab } from "../../support/swarmLab";

const driver = execFileSync("docker", ["info", "--format={{.DriverStatus}}"], { encoding: "utf8" });
/** The first release cannot build images with the containerd store, so its sites never run on such an engine. */
const ON_THIS_ENGINE = driver.includes("io.containerd.snapshotter") ? RELEASES.slice(1) : RELEASES;

/** This version takes over a site under load, and replaces only what the last release would replace too. */
async function takeOver(
  lab: LabCheckout,
  load?: LoadOptions & { hasRelays?: boolean },
): Promise<void> {
  const expectKept = await rememberContainers(lab);
  await expectNoLossUnlessBalancerReplaced(lab, () => lab.up(), load);
  await expectKept();
}

describe.each(ON_THIS_ENGINE)("a lab deployed by %s", (version) => {
  let lab: LabCheckout;
  let released: LabCheckout;
  const deploy = async () => {
    await released.up();
    expect(await released.run("node", "add", "s9")).toMatchObject({ code: 0 });
  };
  beforeAll(async () => {
    lab = await LabCheckout.create("e2e-release");
    released = asReleased(lab, version);
    await lab.configure("centralLogs", "true");
    await lab.configure("statsPassword", "of a test");
  });
  afterAll(() => lab.remove());

  test("repair and clean work without an up before them", async () => {
    await deploy();
    expect(await lab.run("repair")).toMatchObject({ code: 0 });
    expect(await lab.run("clean", "--yes")).toMatchObject({ code: 0 });
    expect(await lab.leftovers()).toEqual([]);
    const filters = { label: [MANUAL_NODE_LABEL], name: [`${lab.stack}-`] };
    expect(await engine.listContainers({ all: true, filters })).toEqual([]);
  });

  test("this version takes it over, including the manually added node", async () => {
    await deploy();
    const url = await lab.output("url");
    await takeOver(lab);
    await expectSame(lab, url);
  });

  // The first release refuses resources that it does not know.
  const isLast = version === RELEASES.at(-1);
  (isLast ? test : test.skip)("a downgrade and another upgrade both work", async () => {
    const url = await lab.output("url");
    for (const next of [released, lab]) {
      await expectNoLossUnlessBalancerReplaced(lab, () => next.up());
      await expectSame(lab, url);
    }
  });
});

async function expectSame(lab: LabCheckout, url: unknown): Promise<void> {
  expect(await lab.output("url")).toBe(url);
  expect(await listRespondingNodes(lab, 3)).toEqual(["s1", "s2", "s9"]);
  expect((await get(portOf(lab, "statsPort"))).status).toBe(401);
}

/** Features, and the first release that supports each. Each site also has the features of the sites before it. */
const SITES = [
  ["a compose file", "4f30ce2"],
  ["a domain", "605d0f1"],
  ["routes", "7727e8d"],
];

test.each(SITES)(
  "this version takes over a site with %s, deployed by %s",
  async (feature, version) => {
    const lab = await LabCheckout.create("e2e-release-site");
    const released = asReleased(lab, version);
    const traits = { nodeCount: 2, store: "started", worker: "after" } as const;
    const shop = new Shop(`${lab.stack}-shop`, { ...traits, data: "volume", isBuilt: true });
    const httpsPort = portOf(lab, "nodePorts") + 19;
    let pebble: Pebble | undefined;
    try {
      await lab.configure("app", shop.compose);
      await released.up();
      const load: LoadOptions = { expectedStatuses: { GET: 200, POST: 200 } };
      let readPages = async () => (await get(portOf(lab, "httpPort"))).body;
      if (feature !== "a compose file") {
        pebble = await Pebble.start(lab);
        await pebble.resolve(await lab.output<string>("balancerAddress"), "shop.test");
        const { root, server } = pebble;
        const settings = { acmeRoot: root, acmeServer: server, domain: "shop.test", httpsPort };
        for (const [key, value] of Object.entries(settings)) await lab.configure(key, value);
        if (feature === "routes") {
          await lab.succeed(
            "config",
            "set",
            "--path",
            "routes.store",
            "/store",
            "--stack",
            lab.stack,
          );
        }
        await released.up();
        const place = { host: "127.0.0.1", headers: { host: "shop.test" } };
        Object.assign(load, { place, port: httpsPort, isSecure: true });
        readPages = async () => {
          const pages = ["/", "/store"].map((path) => visit(httpsPort, "shop.test", path));
          return JSON.stringify(await Promise.all(pages));
        };
      }
      // Both services write a marker into their data when they start with an empty volume.
      const before = await readPages();
      // takeOver runs the last release's preview, which refuses a site with routes if Pebble is in its network.
      await pebble?.stop();
      pebble = undefined;
      // With a route, the web service reaches the store through a relay; see docs/reference.md.
      await takeOver(lab, { ...load, hasRelays: feature === "routes" });
      expect(await readPages()).toBe(before);
    } finally {
      await pebble?.stop();
      await lab.remove(shop.name);
      shop.remove();
    }
  },
);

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

test.each(ON_THIS_ENGINE)("this version takes over a Dockerfile app of %s", async (version) => {
  const lab = await LabCheckout.create("e2e-release-folder");
  try {
    const install = "apt-get update && apt-get install -y --no-install-recommends python3";
    const command = `STOPSIGNAL SIGINT\nCMD ["python3", "-m", "http.server", "3000"]`;
    mkdirSync(join(lab.folder, "shop"));
    const dockerfile = `FROM debian:trixie-slim\nRUN ${install}\n${command}\n`;
    writeFileSync(join(lab.folder, "shop/Dockerfile"), dockerfile);
    await lab.configure("app", join(lab.folder, "shop"));
    await asReleased(lab, version).up();
    await takeOver(lab, { expectedStatuses: { GET: 200, POST: 501 } });
    expect((await lab.container("s1").inspect()).Config.Labels).toHaveProperty([COMPOSE_LABEL]);
  } finally {
    await lab.remove();
  }
});

describe("on a Swarm", () => {
  let swarm: SwarmLab;
  beforeAll(async () => {
    swarm = await SwarmLab.create("e2e-release", {}, () => Promise.resolve());
  });
  afterEach(() =>
    swarm.lab.succeed("destroy", "--yes", "--skip-preview", "--stack", swarm.lab.stack),
  );
  afterAll(() => swarm.remove());

  test.each(RELEASES)("the balancers of %s are replaced one after the other", async (version) => {
    const { lab, machines } = swarm;
    await asReleased(lab, version).up();
    const expectKept = await rememberContainers(lab, async () => {
      const lists = machines.map((machine) => listContainers(lab, connectMachine(machine)));
      return (await Promise.all(lists)).flat().filter(({ state }) => state === "running");
    });
    const results = await swarm.load(() => lab.up());
    console.log(results.map(formatLoadResult).join("\n"));
    const closed = results.map(findOutageWindow).sort((a, b) => a.from - b.from);
    closed.slice(1).forEach(({ from }, i) => expect(from).toBeGreaterThan(closed[i].until));
    await swarm.awaitAgreement();
    await expectKept();
  });
});
