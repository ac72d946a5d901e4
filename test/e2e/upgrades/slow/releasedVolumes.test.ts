/** Upgrades from a release that does not record the anonymous volumes of its sites. */
import { execFileSync } from "node:child_process";
import { LabCheckout } from "../../../support/lab/checkout";
import { get, identity, portOf } from "../../../support/lab/observe";
import { asReleased } from "../../../support/releases/release";
import { Shop } from "../../../support/shop/shop";

let lab: LabCheckout;
let shop: Shop;
/** The site's response: the version, and the marker in the web service's volume. */
let data: string;

const docker = (...words: string[]) =>
  execFileSync("docker", words, { cwd: shop.folder, stdio: "pipe" });
const readData = async () => (await get(portOf(lab, "httpPort"))).body;

// The nodes take over the VOLUME of the original container. With the default `nodeCount`, two nodes mount it.
beforeEach(async () => {
  lab = await LabCheckout.create("e2e-release-volumes");
  shop = new Shop(`${lab.stack}-shop`, { data: "image", isBuilt: true });
  await lab.configure("app", shop.compose);
  docker("compose", "up", "--detach");
  await asReleased(lab, "4566c3a6").up();
  data = await readData();
  expect(data).toMatch(/^1 \d+\.$/);
  docker("compose", "rm", "--force", "web");
});

afterEach(async () => {
  await lab.run("clean", "--yes", "--volumes");
  await lab.remove();
  shop.remove();
});

test("an upgrade keeps the nodes, and their data then survives `docker rm`", async () => {
  const { Id } = await identity(lab, "s1");
  await expect(lab.up()).rejects.toThrow(
    "nodeCount: expected 1, because the image of web has VOLUME",
  );
  await lab.scale(2);
  expect(await identity(lab, "s1")).toMatchObject({ Id });
  for (const name of ["s1", "s2"]) await lab.container(name).remove({ force: true });
  await lab.up();
  expect(await readData()).toBe(data);
});

test("the data survives `destroy` as the first command after an upgrade", async () => {
  await lab.succeed("destroy", "--yes", "--stack", lab.stack);
  const { output } = await lab.run("clean", "--yes", "--volumes");
  expect(output).toMatch(
    /Kept the data .*\n.* docker volume rm \S+_s1\.volume-record [\da-f]{64}\n/,
  );
  docker("compose", "down");
  await lab.scale(1);
  expect(await readData()).toBe(data);
});
