/** The most common site: one node, a volume, HTTPS and few visitors. slow/stopFirst.test.ts has more broken releases. */
import { createHash } from "node:crypto";
import { scenario } from "../../support/jest/scenario";
import { eventually } from "../../support/lab/observe";
import { ExampleSite, TEMPLATE } from "../../support/projects/exampleSite";
import { ROLLBACK, UP } from "../../support/projects/releasingTeam";

const START = "npx scaling-lab start";
const STATUS = "npx scaling-lab status";
const RESTORED = "Serving now: s1 (previous version).";

const site = new ExampleSite("e2e-typical");
afterAll(() => site.removeSite());

async function expectVersion(heading: string): Promise<void> {
  expect(await site.readPage()).toContain(`<h1>${heading}</h1>`);
  const inWorker = await site.run(`docker exec ${site.name}-worker-1 cat ${TEMPLATE}`);
  expect(inWorker).toContain(`<h1>${heading}</h1>`);
  const inTask = await site.run(`docker compose run --rm --no-deps -T migrate cat ${TEMPLATE}`);
  expect(inTask).toContain(`<h1>${heading}</h1>`);
}

async function expectUploadToWork(name: string): Promise<void> {
  expect(await site.upload(name, "content")).toBe("302");
  const checksum = createHash("sha256").update("content").digest("hex");
  await eventually(async () => expect(await site.readPage()).toContain(`${name}: ${checksum}`));
}

scenario("the example site, with the settings from init", (test) => {
  test.step("init explains stop-first, and start and status report a check that is only redirected", async () => {
    expect(await site.prepare()).toMatch(/broken\s+release[^]*only\s+uploads/);
    const warning = /only redirected[^]*config set healthProtocol https/;
    const output = await site.type(START);
    expect(output).toMatch(warning);
    expect(output.match(/only redirected/g)).toHaveLength(1);
    expect(output).not.toMatch(/Add a node|could not reload/);
    expect(await site.type(STATUS)).toMatch(warning);
    expect(JSON.parse(await site.type(`${STATUS} --json`))).toMatchObject({ problems: [] });
  });

  test.step("with domain, the site works over HTTPS", async () => {
    await site.setDomain();
    expect(await site.type(START)).not.toMatch(/redirected|could not examine/);
    await expectUploadToWork("first.txt");
  });

  test.step("a release that returns 500 is rejected before a request expires", async () => {
    site.setHeading("{% broken %}");
    const { lost, output } = await site.underLoad(() => site.fail(UP));
    expect(lost).toEqual([]);
    expect(output).toMatch(/returned 500[^]*The log of s1 ends with:[^]*TemplateSyntaxError/);
    expect(output).toContain("set readyTimeout");
    expect(output).not.toMatch(/healthHost|healthProtocol/);
    expect(output).toContain(RESTORED);
    await expectVersion("Uploads");
  });

  test.step("a good release loses no request", async () => {
    site.setHeading("Good");
    const { lost, output } = await site.underLoad(() => site.type(UP));
    expect(lost).toEqual([]);
    expect(output).toMatch(/Done: replaced s1; ran the job migrate; .* The node is healthy/);
    expect(output).not.toContain("scaling-lab rollback");
    await expectVersion("Good");
  });

  test.step("a release that exits after 4 s loses no request", async () => {
    site.setHeading("Crashing");
    site.edit("shop/wsgi.py", /^/, "import time\ntime.sleep(4)\nimport not_installed\n");
    const { lost, output } = await site.underLoad(() => site.fail(UP));
    expect(lost).toEqual([]);
    expect(output).toMatch(/s1 keeps crashing: exitcode \d[^]*No module named 'not_installed'/);
    expect(output).toContain(RESTORED);
    await expectVersion("Good");
  });

  test.step("after that rejection, rollback leaves the good release", async () => {
    expect(await site.type(ROLLBACK)).toContain("nothing to undo");
    await expectVersion("Good");
  });

  test.step("a second rollback goes further back, and loses no request and no upload", async () => {
    const { lost, output } = await site.underLoad(() => site.type(ROLLBACK));
    expect(output).toMatch(/Database migrations .* stay[^]*Updating/);
    expect(lost).toEqual([]);
    await expectVersion("Uploads");
    await expectUploadToWork("second.txt");
    expect(await site.readPage()).toContain("first.txt");
    expect(await site.type("docker exec shop-s1 cat /uploads/first.txt")).toBe("content");
    expect(await site.type(STATUS)).toContain("No problems");
  });
});
