/** Security updates reach the shared proxy, a refresh repairs it, and nothing else replaces it. */
import { sharedProxyNameOf } from "../../../../../hosting/sharedProxy";
import { removeContainer } from "../../../../../lib/engine/remove";
import { scenario } from "../../../../support/jest/scenario";
import { engine, type LabCheckout } from "../../../../support/lab/checkout";
import { longestGap, underLoads } from "../../../../support/traffic/load";
import { configOf, portOf, visit } from "../../../../support/lab/observe";
import { createSitesOnSamePorts } from "../../../../support/lab/sharingSites";

const WARNING = /this update replaces the shared proxy .*: blog\.test, shop\.test/;
const REBUILD = ["--replace", "**Image::base"];

let shop: LabCheckout;
let blog: LabCheckout;

beforeAll(async () => {
  ({ shop, blog } = await createSitesOnSamePorts("e2e-rebuild", "127.0.0.1"));
  for (const lab of [shop, blog]) await lab.configure("sharePorts", "true");
  // The proxy begins with the blog's image.
  await blog.up();
  await shop.up();
});
afterAll(async () => {
  for (const lab of [blog, shop]) {
    await lab.pulumi("destroy", "--yes", "--skip-preview", "--stack", lab.stack);
  }
  // The proxy runs the image of one site until the last site has left.
  for (const lab of [blog, shop]) await lab.remove();
});

const inspectProxy = () => engine.getContainer(sharedProxyNameOf(configOf(shop, 1))).inspect();

async function expectBothSites(): Promise<void> {
  for (const name of ["shop.test", "blog.test"]) {
    expect(await visit(portOf(shop, "httpsPort"), name)).toMatchObject({ status: 200 });
  }
}

scenario("the proxy gets the newest packages, and keeps them", (test) => {
  test.step("a rebuild in one site replaces the proxy as the preview says, and both sites keep their entries", async () => {
    const before = await inspectProxy();
    const preview = await shop.succeed("preview", "--diff", ...REBUILD, "--stack", shop.stack);
    expect(preview).toContain("replacesProxy");
    expect(preview).toMatch(WARNING);

    const rebuild = async () => {
      await shop.succeed("up", "--yes", "--skip-preview", ...REBUILD, "--stack", shop.stack);
    };
    const place = { host: "127.0.0.1", headers: { host: "blog.test" } };
    const options = { place, isSecure: true, rate: 5, postRate: 0 };
    const [load] = await underLoads([portOf(shop, "httpsPort")], rebuild, options);
    console.log(`the other site had a gap of ${longestGap(load).toFixed(0)} ms`);

    const after = await inspectProxy();
    expect(after.Image).not.toBe(before.Image);
    expect(after.Image).toBe((await shop.container("ha").inspect()).Image);
    await expectBothSites();
  });

  test.step("neither site has a change afterwards", async () => {
    for (const lab of [shop, blog]) {
      await lab.succeed("preview", "--refresh", "--expect-no-changes", "--stack", lab.stack);
    }
  });

  test.step("a later image with the same or older packages does not replace the proxy", async () => {
    const { Id } = await inspectProxy();
    const { Image } = await blog.container("ha").inspect();
    blog.edit("images/ha/Dockerfile", /$/, "LABEL changed=yes\n");
    expect(await blog.up()).not.toMatch(WARNING);
    expect((await blog.container("ha").inspect()).Image).not.toBe(Image);
    expect((await inspectProxy()).Id).toBe(Id);
    await expectBothSites();
  });
});

test("status names the fix if the shared proxy is stopped or removed", async () => {
  const repair = ["up", "--refresh", "--stack", blog.stack];
  const sharedProxy = sharedProxyNameOf(configOf(shop, 1));
  const container = engine.getContainer(sharedProxy);
  await container.stop();
  const { code, output } = await blog.run("status");
  expect(code).toBe(1);
  expect(output).toContain(sharedProxy);
  expect(output).toContain(`npx pulumi ${repair.join(" ")}`);
  for (const prepare of [() => undefined, () => removeContainer(container)]) {
    await prepare();
    await blog.succeed(...repair, "--yes", "--skip-preview");
    await expectBothSites();
  }
});

test("a newer version replaces the proxy, and a rebuild in an older site does not undo that", async () => {
  const { Id } = await inspectProxy();
  blog.edit("hosting/sharedProxy.ts", /SHARED_PROXY_VERSION = \d+/, "SHARED_PROXY_VERSION = 1000");
  expect(await blog.up()).toMatch(WARNING);
  const newer = await inspectProxy();
  expect(newer.Id).not.toBe(Id);

  const rebuild = ["--replace", "**Image::ha", "--stack", shop.stack];
  const output = await shop.succeed("up", "--yes", ...rebuild);
  expect(output).not.toMatch(WARNING);
  expect(output).toContain("from a newer version of scaling-lab");
  expect((await inspectProxy()).Id).toBe(newer.Id);
  await expectBothSites();
});
