/** Follows "Share the state" of docs/pulumi.md with a running site, and deploys from a colleague's clone. */
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { scenario } from "../../../support/jest/scenario";
import { commandsIn } from "../../../support/manual/commandsIn";
import { FullStack } from "../../../support/projects/fullStack";

const site = new FullStack("e2e-team");
const move = commandsIn("docs/pulumi.md", "Share the state");
/** Has another name, and another depth. */
const COLLEAGUE = "../colleague/code/work-copy";
const inClone = (folder: string) => (site.directory = join(folder, "infra"));
const listStartTimes = () => Promise.all(["ha", "db-1", "redis-1"].map(site.startTimeOf));
let startTimes: string[];

async function expectNoChange(): Promise<void> {
  const output = await site.type("npx pulumi preview --diff --expect-no-changes");
  expect(output).not.toMatch(/Changed:|Replaces|Data at risk/);
}

beforeAll(async () => {
  await site.createProject();
  await site.install();
  await site.init();
  await site.type("npx scaling-lab passphrase", "npx scaling-lab start");
  await site.order();
  startTimes = await listStartTimes();
});
afterAll(() => site.removeSite());

scenario("a team moves the state, and deploys from two clones", (test) => {
  test.step("if only Pulumi.yaml has changed, each command says how to finish the move", async () => {
    // The offline CLI has no cloud backend.
    const bucket = join(site.home, "bucket");
    mkdirSync(bucket);
    site.edit("infra/Pulumi.yaml", "file://./.pulumi-state?metadata=skip", `file://${bucket}`);
    // `start` creates an empty stack, which the last command finds.
    for (const command of [
      "pulumi preview",
      "scaling-lab status",
      "scaling-lab start",
      "pulumi up",
    ]) {
      const output = await site.fail(`npx ${command}`);
      expect(output).toContain(move[0]);
      expect(output).toContain(move[1]);
      expect(output).not.toMatch(/No node serves|remove what uses it|appProject/);
    }
  });

  test.step("a colleague who finds the empty stack is told to remove nothing", async () => {
    await site.commit();
    await site.run(`git clone . ${COLLEAGUE} && cp .env ${COLLEAGUE} && cp -a infra/node_modules ${COLLEAGUE}/infra
    mkdir ${COLLEAGUE}/infra/.pulumi-state && cp infra/.pulumi-state/passphrase ${COLLEAGUE}/infra/.pulumi-state`);
    inClone(COLLEAGUE);
    expect(await site.fail("npx pulumi preview")).toContain("remove nothing");
  });

  test.step("the manual's commands move the state, and change no file", async () => {
    inClone("");
    await site.type(...move, "npx scaling-lab status");
    expect(await site.type("git status --short")).toBe("");
    expect(await listStartTimes()).toEqual(startTimes);
  });

  test.step("the other clone previews no change", async () => {
    inClone(COLLEAGUE);
    await expectNoChange();
  });

  test.step("a release from the other clone keeps the database, and the first clone then previews no change", async () => {
    site.setVersion("v2");
    await site.commit();
    const output = await site.type("git pull", "npx pulumi up");
    expect(output).toContain("Changed: ../shop/__init__.py.");
    expect(output).toContain("name: e2e-team");
    expect(await site.readPage()).toMatch(/^v2 hello orders=1 /);
    expect(await listStartTimes()).toEqual(startTimes);
    inClone("");
    await expectNoChange();
  });

  test.step("the other clone cannot take a service away from the data in a bind mount", async () => {
    site.edit("compose.yaml", "  redis:\n", "$&    volumes: [./queue:/data]\n");
    await site.run("mkdir queue");
    await site.commit();
    await site.type("npx pulumi up --skip-preview");
    inClone(COLLEAGUE);
    const output = await site.fail("git pull && npx pulumi up --skip-preview");
    expect(output).toContain(`redis writes to ${site.folder}/queue`);
    expect(output).toContain("nothing was changed");
  });
});
