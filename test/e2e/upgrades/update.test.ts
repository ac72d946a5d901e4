/** Upgrades from the latest and the oldest release, each with its own packages. */
import { createTestCertificate } from "../../support/data/certificate";
import { engine, LabCheckout } from "../../support/lab/checkout";
import { compareInterface, listPaths } from "../../support/releases/interface";
import { identity, get, listRespondingNodes, portOf } from "../../support/lab/observe";
import {
  findOldestRelease,
  asReleased,
  expectNoLossUnlessBalancerReplaced,
  RELEASES,
} from "../../support/releases/release";
import { Shop } from "../../support/shop/shop";

let lab: LabCheckout;
beforeAll(async () => {
  lab = await LabCheckout.create("e2e-update");
  // The last of the free ports that the lab has for its nodes.
  await lab.configure("httpsPort", portOf(lab, "nodePorts") + 19);
  await lab.configureSecret("tlsCertificate", createTestCertificate());
  await asReleased(lab, RELEASES.at(-1)!).up();
});
afterAll(() => lab.remove());

test("this version takes over a site of the last release, and rolls out a new version through its balancer", async () => {
  lab.edit("images/webapp/src/app.ts", /hello: "\w+"/, 'hello: "updated"');
  const preview = await lab.succeed("preview", "--stack", lab.stack);
  const { Id } = await identity(lab, "ha");
  await expectNoLossUnlessBalancerReplaced(lab, () => lab.up());
  // The preview warns exactly if the update replaces the balancer.
  expect(preview.includes("Interruption:")).toBe((await identity(lab, "ha")).Id !== Id);
  expect(await listRespondingNodes(lab, 2)).toEqual(["s1", "s2"]);
  expect((await get(portOf(lab, "httpPort"))).body).toContain("updated");
});

describe("after an update with this version", () => {
  beforeAll(async () => {
    await lab.configure("httpsRedirect", "true");
    await lab.up();
  });

  test("with httpsRedirect, HTTP requests are redirected, also with a long URL", async () => {
    // OpenID Connect and SAML logins have URLs of this length.
    const path = `/a?b=${"c".repeat(3000)}`;
    const response = await fetch(`http://127.0.0.1:${portOf(lab, "httpPort")}${path}`, {
      redirect: "manual",
    });
    expect(response.status).toBe(308);
    const location = `https://127.0.0.1:${portOf(lab, "nodePorts") + 19}${path}`;
    expect(response.headers.get("location")).toBe(location);
  });

  test("the stack outputs and `status --json` keep their released fields", async () => {
    // The fields that describe a problem appear only if there is one.
    await lab.container("s2").remove({ force: true });
    const outputs = await lab.succeed("stack", "output", "--json", "--stack", lab.stack);
    const { code, output } = await lab.run("status", "--json");
    expect(code).toBe(1);
    const list = (kind: string, text: string) =>
      listPaths(JSON.parse(text)).map((path) => `${kind} ${path}`);
    compareInterface(["output", "status"], [...list("output", outputs), ...list("status", output)]);
  });
});

test("this version takes over a lab of the oldest release, including a manually added node", async () => {
  const old = await LabCheckout.create("e2e-oldest");
  try {
    const released = asReleased(old, findOldestRelease());
    await old.configure("centralLogs", "true");
    await old.configure("statsPassword", "of a test");
    await released.up();
    expect(await released.run("node", "add", "s9")).toMatchObject({ code: 0 });
    const url = await old.output("url");
    await expectNoLossUnlessBalancerReplaced(old, () => old.up());
    expect(await old.output("url")).toBe(url);
    expect(await listRespondingNodes(old, 3)).toEqual(["s1", "s2", "s9"]);
    expect((await get(portOf(old, "statsPort"))).status).toBe(401);
  } finally {
    await old.remove();
  }
});

test("an upgrade interrupts a compose site with a relay once, and restarts no other service", async () => {
  const site = await LabCheckout.create("e2e-upgraded");
  const shop = new Shop(`${site.stack}-shop`, {
    nodeCount: 2,
    isBuilt: true,
    store: "started",
    worker: "after",
  });
  const readStart = async () =>
    (await engine.getContainer(shop.containerOf("worker")).inspect()).State.StartedAt;
  try {
    await site.configure("app", shop.compose);
    // Each page calls the store through its relay.
    await site.succeed("config", "set", "--path", "routes.store", "/store", "--stack", site.stack);
    await asReleased(site, RELEASES.at(-1)!).up();
    const started = await readStart();
    const relay = await identity(site, "ha-relay.store");
    site.edit("images/ha/Dockerfile", /$/, "LABEL upgraded=1\n");
    expect(await site.succeed("preview", "--stack", site.stack)).toContain("Interruption:");
    await expectNoLossUnlessBalancerReplaced(site, () => site.up(), {
      expectedStatuses: { GET: 200, POST: 200 },
      rate: 5,
      postRate: 1,
    });
    expect((await identity(site, "ha-relay.store")).Id).not.toBe(relay.Id);
    expect(await readStart()).toBe(started);
  } finally {
    await site.remove(shop.name);
    shop.remove();
  }
});
