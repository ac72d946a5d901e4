/** The data in the `VOLUME` of an application that has no compose file. */
import { imageProjectOf } from "../../../../../hosting/compose/volumeRecord";
import { listProjectVolumes } from "../../../../../hosting/compose/anonymousVolumes";
import { LabCheckout } from "../../../../support/lab/checkout";
import { identity, portOf } from "../../../../support/lab/observe";
import { Ledger } from "../../../../support/ledger/ledger";
import { asReleased } from "../../../../support/releases/release";
import { previewUpdate } from "../../../../support/shop/preview";

/** The last release whose nodes each got a new volume. */
const WITHOUT_RECORDS = "e1695f1b";

let lab: LabCheckout;
let ledger: Ledger;

const listVolumes = () => listProjectVolumes(imageProjectOf(String(lab.config.namePrefix)));
const tryUp = () => lab.pulumi("up", "--yes", "--skip-preview", "--stack", lab.stack);
const clean = async (...flags: string[]) =>
  expect(await lab.run("clean", "--yes", ...flags)).toMatchObject({ code: 0 });

/** @returns the output of `up` */
async function release(version: string): Promise<string> {
  ledger.setVersion(version);
  const output = await ledger.whileWriting(() => lab.up());
  expect((await ledger.read()).version).toBe(version);
  return output;
}

beforeEach(async () => {
  lab = await LabCheckout.create("e2e-image-volumes");
  ledger = new Ledger(`${lab.stack}-ledger`, portOf(lab, "httpPort"));
  await lab.configure("app", ledger.folder);
  await lab.configure("appPort", 8000);
  await lab.configure("compareSeconds", 2);
});

afterEach(async () => {
  await lab.remove();
  ledger.remove();
});

describe.each([
  ["its own base image", false],
  ["the lab's base image", true],
])("one node on %s", (_base, isOnBase) => {
  beforeEach(async () => {
    ledger.writeDockerfile({ isOnBase });
    await lab.configure("nodeCount", 1);
  });

  test("keeps every row through a release and `clean`, until `clean --volumes`", async () => {
    await lab.up();
    expect((await previewUpdate(lab)).changed).toEqual([]);
    const output = await release("2");
    await ledger.expectAllRows();
    expect(output).toContain("because s1 writes to VOLUME /data");

    await clean();
    await lab.up();
    await ledger.expectAllRows();

    await clean("--volumes");
    expect(await listVolumes()).toEqual([]);
  });

  test("leaves the volume alone once the image has no VOLUME, and updates start-first again", async () => {
    await lab.up();
    const [{ Name: volume }] = (await lab.container("s1").inspect()).Mounts;
    ledger.writeDockerfile({ isOnBase, volume: "" });
    await lab.up();
    expect((await lab.container("s1").inspect()).Mounts).toEqual([]);
    expect(await release("2")).not.toContain("requests wait");
    expect(await listVolumes()).toContain(volume);
  });

  test("refuses code that the volume would hide, but not other first content", async () => {
    await ledger.run(
      "printf '\\nCOPY page.html settings.json /data/' >> Dockerfile; touch page.html settings.json",
    );
    await lab.up();
    await ledger.run("echo {} > settings.json");
    await release("2");

    const { Id } = await identity(lab, "s1");
    await ledger.run("echo new > page.html");
    expect((await tryUp()).output).toMatch(/changes \/data\/page\.html, .* VOLUME \/data keeps/);
    expect(await identity(lab, "s1")).toMatchObject({ Id });

    ledger.writeDockerfile({ isOnBase });
    await release("3");
    await ledger.expectAllRows();
  });

  test("keeps every row through an upgrade that replaces the node", async () => {
    await asReleased(lab, WITHOUT_RECORDS).up();
    await release("2");
    await ledger.expectAllRows();
    expect((await previewUpdate(lab)).changed).toEqual([]);
  });

  test("keeps every row if `clean` is the first command after an upgrade", async () => {
    await asReleased(lab, WITHOUT_RECORDS).up();
    await ledger.fill();
    await clean();
    await lab.up();
    await ledger.expectAllRows();
  });
});

test("a rejected release and a rollback keep every row, and another prefix is refused", async () => {
  ledger.writeDockerfile();
  await lab.scale(1);
  await release("2");
  expect(await ledger.whileWriting(() => lab.run("rollback", "--yes"))).toMatchObject({ code: 0 });
  expect((await ledger.read()).version).toBe("1");
  await lab.succeed("config", "rm", "rollback", "--stack", lab.stack);
  ledger.setVersion("broken");
  expect((await ledger.whileWriting(tryUp)).output).toContain("this version is broken");
  await ledger.expectAllRows();

  await lab.configure("namePrefix", "e2e-image-volumes-other-");
  expect((await tryUp()).output).toMatch(/namePrefix: .* the data in \S+ belongs to that prefix/);
});

test("a compose file that is added later continues with every row", async () => {
  ledger.writeDockerfile();
  await lab.scale(1);
  ledger.writeComposeFile();
  await lab.configure("app", ledger.composeFile);
  await release("2");
  await ledger.expectAllRows();
  await clean("--volumes");
});

test("a cache in a VOLUME allows several nodes and start-first, and leaves with its node", async () => {
  ledger.writeDockerfile({ volume: "/var/cache/ledger" });
  await lab.up();
  await lab.scale(1);
  const readMounts = async () => (await lab.container("s1").inspect()).Mounts;
  const [{ Name: cache }] = await readMounts();
  expect(await release("2")).not.toContain("requests wait");
  expect(await readMounts()).not.toMatchObject([{ Name: cache }]);
  await expect(lab.host.engine.getVolume(cache!).inspect()).rejects.toThrow("no such volume");
});

test("a new site refuses to share a VOLUME between nodes that nobody has asked for", async () => {
  ledger.writeDockerfile();
  const { code, output } = await tryUp();
  expect(output).toContain("nodeCount: expected 1, because the image has VOLUME /data");
  expect(code).not.toBe(0);
  await expect(lab.container("s1").inspect()).rejects.toThrow("No such container");

  await lab.scale(2);
  const [first, second] = await Promise.all(
    ["s1", "s2"].map((name) => lab.container(name).inspect()),
  );
  expect(second.Mounts[0].Name).toBe(first.Mounts[0].Name);
});

test("nodes that have separate volumes keep them, through releases, scaling and `clean`", async () => {
  ledger.writeDockerfile();
  await asReleased(lab, WITHOUT_RECORDS).up();
  await ledger.fill();
  expect(await release("2")).toContain("up to 1 of 2 nodes are missing");
  await ledger.expectAllRows(["s1", "s2"]);

  await lab.scale(1);
  await clean();
  await lab.scale(3);
  await release("3");
  await ledger.expectAllRows(["s1", "s2", "s3"]);
});

test("on the lab's base image, separate volumes are refused, and the remedy deletes neither", async () => {
  ledger.writeDockerfile({ isOnBase: true });
  await asReleased(lab, WITHOUT_RECORDS).up();
  await ledger.fill();
  const before = await identity(lab, "s2");
  const [{ Name: second }] = (await lab.container("s2").inspect()).Mounts;
  const { rows } = await ledger.read("s1");
  expect((await tryUp()).output).toContain(`/data of s2 in volume ${second}`);
  expect(await identity(lab, "s2")).toEqual(before);

  await lab.scale(1);
  expect((await ledger.read()).rows).toEqual(rows);
  expect(await listVolumes()).toContain(second);
});
