/** The rarer cases of wholeRelease.test.ts that count lost jobs. workerFaults.test.ts has the others. */
import { scenario } from "../../../../support/jest/scenario";
import { ReleasingTeam, ROLLBACK, UP } from "../../../../support/projects/releasingTeam";

const site = new ReleasingTeam("e2e-faulty");
const NO_LOSS = { requests: 0, jobs: 0 };

async function expectServing(version: string): Promise<void> {
  expect(await site.readVersions()).toEqual({ web: version, worker: `${version}hello` });
  expect(await site.type("npx scaling-lab status")).toContain("No problems");
}

/** Releases a change together with a web service that does not start. */
async function reject(change: () => void) {
  await site.merge(() => {
    change();
    site.breakWebService();
  });
  return site.underLoad(() => site.fail("npx pulumi up --yes"));
}

const mendWebService = () => site.merge(() => site.edit("shop/wsgi.py", /raise .*\n/, ""));

const listNetworks = async (name: string) =>
  Object.keys((await site.container(name).inspect()).NetworkSettings.Networks);

// A released version deploys the site, so its state has no record of the worker.
beforeAll(async () => {
  await site.createProject();
  site.edit(
    "compose.yaml",
    "volumes: [files:/files]",
    "deploy: { update_config: { order: start-first } }",
  );
  site.edit("compose.yaml", "    depends_on: *after\n", "$&    networks: [default, other]\n");
  site.edit("compose.yaml", /$/, "networks: { other: {} }\n");
  site.write({ ".dockerignore": ".git\npackage*.json\n", "package.json": "{}" });
  await site.type(`npm install ${site.pack("13d104ec")}`);
  await site.init();
  await site.commit();
  await site.type("npx scaling-lab start");
  await site.merge(() => site.addVersion("v2"));
  await site.type(UP, "npm install git+URL");
});
afterAll(() => site.removeSite());

scenario("rejections and rollbacks right after an upgrade", (test) => {
  test.step("the first release after an upgrade is rejected twice, and the worker returns each time", async () => {
    const { lost } = await reject(() => {
      site.addVersion("v3");
      site.edit("compose.yaml", "  worker:\n", "$&    environment: { GREETING: bye }\n");
    });
    expect(lost).toMatchObject(NO_LOSS);
    await expectServing("v2");
    await site.fail(UP);
    await expectServing("v2");
    expect(await listNetworks("worker-1")).toEqual([`${site.name}_default`, `${site.name}_other`]);
  });

  test.step("a failed rollback changes no setting, and leaves the worker as it is", async () => {
    expect(await site.type(ROLLBACK)).toContain("nothing to undo");
    const settings = site.read("Pulumi.dev.yaml");
    const variables = site.read(".env");
    site.edit(".env", /$/, "GUNICORN_CMD_ARGS=--unknown\n");
    expect(await site.fail(ROLLBACK)).toContain("no setting was changed");
    site.write({ ".env": variables });
    expect(site.read("Pulumi.dev.yaml")).toBe(settings);
    await expectServing("v2");
  });

  test.step("a repeated rollback restores the earlier version, and revives the worker", async () => {
    await site.type("docker kill shop-worker-1", ROLLBACK);
    await expectServing("v1");
    await site.type("npx pulumi config rm rollback");
    await site.revert();
  });
});

describe("once this version has deployed the site", () => {
  beforeAll(async () => {
    await site.type(UP);
    await expectServing("v2");
  });

  test("the old nodes keep a renamed network until they have stopped serving", async () => {
    const { web: version } = await site.readVersions();
    await reject(() =>
      site.edit("compose.yaml", "other: {}", `$&, default: { name: ${site.name}_new }`),
    );
    await expectServing(version);
    await mendWebService();
    const { lost, result } = await site.underLoad(() => site.type(UP));
    expect(lost).toMatchObject(NO_LOSS);
    await site.type(`${/to take them out now.*run: (.*)/.exec(result)![1]} --yes --skip-preview`);
    expect(await listNetworks("db-1")).toEqual([`${site.name}_new`]);
    await expectServing(version);
  });

  test("a worker that depends on the web service never sees a task that it does not know", async () => {
    const { web: version } = await site.readVersions();
    const { lost } = await reject(() => {
      site.addVersion("v7");
      site.edit("compose.yaml", "depends_on: *after", "depends_on: [web]");
    });
    expect(lost).toMatchObject(NO_LOSS);
    await expectServing(version);
    await mendWebService();
    expect((await site.underLoad(() => site.type(UP))).lost).toMatchObject(NO_LOSS);
    await expectServing("v7");
    await site.type("npx pulumi preview --expect-no-changes");
  });
});
