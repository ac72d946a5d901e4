/** Releases a project with a worker, a migration and a database. */
import { scenario } from "../../../support/jest/scenario";
import { ReleasingTeam, ROLLBACK, UP } from "../../../support/projects/releasingTeam";

const site = new ReleasingTeam("e2e-whole");
const NO_LOSS = { requests: 0, jobs: 0 };
const CACHE = `  cache:
    image: e2e-fixture/redis
    command: redis-server --protected-mode no
`;
const USE_CACHE = '    __import__("redis").Redis("cache").incr("orders")\n';
let databaseStart: string;

beforeAll(async () => {
  await site.createProject();
  // Like many files, this one does not say what the worker and the web service need.
  site.edit("compose.yaml", "    depends_on: *after\n", "    environment: {}\n");
  site.edit(
    "compose.yaml",
    "volumes: [files:/files]",
    "deploy: { update_config: { order: start-first } }",
  );
  site.edit(
    "compose.yaml",
    "  redis:\n",
    `${CACHE}  redis:\n    volumes: [./redis.conf:/etc/redis.conf, ./state.txt:/state.txt]\n`,
  );
  site.edit("shop/urls.py", "    finish.delay", `${USE_CACHE}$&`);
  site.write({ "redis.conf": "old", "state.txt": "", ".dockerignore": "redis.conf\nstate.txt\n" });
  await site.deploy();
  databaseStart = await site.startTimeOf("db-1");
});
afterAll(() => site.removeSite());

async function expectServing(version: string): Promise<void> {
  expect(await site.readVersions()).toEqual({ web: version, worker: `${version}hello` });
  expect(await site.startTimeOf("db-1")).toBe(databaseStart);
}

function removeCache(): void {
  site.edit("compose.yaml", CACHE, "");
  site.edit("shop/urls.py", USE_CACHE, "");
}

test("a release with a new task loses no request and no job", async () => {
  await site.merge(() => site.addVersion("v2"));
  const { lost, result } = await site.underLoad(() => site.type(UP));
  expect(lost).toMatchObject(NO_LOSS);
  expect(result).toContain("Done: replaced s1; ran the job migrate; replaced the worker.");
  expect(result).not.toContain("watching");
  await expectServing("v2");
  expect(await site.type("npx pulumi preview --expect-no-changes")).not.toContain("warning");
});

test("a rejected release leaves the worker, its variables and a removed service as they were", async () => {
  const { web: previous } = await site.readVersions();
  await site.merge(() => {
    site.addVersion("v3");
    site.breakWebService();
    site.edit("compose.yaml", "environment: {}", "environment: { GREETING: bye }");
    removeCache();
  });
  const { lost, result } = await site.underLoad(() => site.fail(UP));
  expect(result).toContain("The nodes and worker have the previous version.");
  expect(lost).toMatchObject(NO_LOSS);
  await expectServing(previous);
  expect(await site.type("npx scaling-lab status")).toContain("No problems");
  await site.revert();
});

test("after Ctrl-C, the worker has the version that serves", async () => {
  const { web: previous } = await site.readVersions();
  await site.merge(() => {
    site.addVersion("v4");
    site.edit("shop/wsgi.py", /$/, '__import__("time").sleep(1000)\n');
  });
  const interrupt = () => site.interrupt(UP, "SIGINT", () => site.container("spare1").inspect());
  const { lost, result } = await site.underLoad(interrupt);
  expect(result).toContain("The nodes and worker have the previous version.");
  expect(lost).toMatchObject(NO_LOSS);
  await expectServing(previous);
  await site.revert();
});

scenario("a rollback after a failed migration", (test) => {
  test.step("release a second version, unless another test has", async () => {
    if ((await site.readVersions()).web === "v2") return;
    await site.merge(() => site.addVersion("v2"));
    await site.type(UP);
  });

  test.step("a failed migration does not touch the worker", async () => {
    const workerStart = await site.startTimeOf("worker-1");
    await site.merge(() => {
      site.addVersion("v5");
      site.breakMigration();
    });
    const { lost, result } = await site.underLoad(() => site.fail(UP));
    expect(result).toMatch(/IntegrityError[^]*The nodes and worker have the previous version/);
    expect(lost).toMatchObject(NO_LOSS);
    expect(await site.startTimeOf("worker-1")).toBe(workerStart);
    await expectServing("v2");
  });

  test.step("a rollback restores the nodes and the worker, without a job or a build", async () => {
    const migrationStart = await site.startTimeOf("migrate-1");
    await site.run("rm Dockerfile");
    expect(await site.type(ROLLBACK)).toContain("nothing to undo");
    const { lost, result } = await site.underLoad(() => site.type(ROLLBACK));
    // `status` reports the failed migration.
    const [, name] = /^s1 +serving +(\S+)/m.exec(await site.fail("npx scaling-lab status"))!;
    expect(result).toMatch(
      new RegExp(`Rolled back:\n  web from \\S+ to ${name} .*\n  worker from`),
    );
    expect(lost).toMatchObject(NO_LOSS);
    expect(await site.startTimeOf("migrate-1")).toBe(migrationStart);
    await expectServing("v1");
    await site.type("npx pulumi preview --expect-no-changes");
    await site.run("git checkout Dockerfile");
    await site.type("npx pulumi config rm rollback");
    await site.revert();
  });
});

test("a removed service stays until the old version has stopped serving", async () => {
  await site.merge(() => {
    site.addVersion("v6");
    removeCache();
  });
  const { lost, result } = await site.underLoad(() => site.type("npx pulumi up --yes"));
  expect(result).toContain("cache stays until the new version serves.");
  expect(result).not.toContain("Interruption:");
  expect(lost).toMatchObject(NO_LOSS);
  await expect(site.container("cache-1").inspect()).rejects.toThrow(/no such container/i);
  await expectServing("v6");
});

test("a changed mounted file is reported until its container has it, and a written one never", async () => {
  const readMounted = () => site.type("docker exec shop-redis-1 cat /etc/redis.conf");
  await site.merge(() => site.write({ "redis.conf": "new" }));
  await site.type("docker exec --user root shop-redis-1 sh -c 'echo written >/state.txt'");
  const warning = /redis-1: the old content of redis.conf is still mounted; .*this service: (.*)/;
  expect(await site.type("npx pulumi preview")).toMatch(warning);
  const output = await site.type(UP);
  expect(output).not.toContain("state.txt");
  expect(await readMounted()).toBe("old");
  await site.type(warning.exec(output)![1]);
  expect(await readMounted()).toBe("new");
  expect(await site.type("npx pulumi preview")).not.toContain("warning");
});

test("without .env, review names a mounted file, and a compose file that it has not read", async () => {
  await site.merge(() => {
    site.write({
      "redis.conf": "newer",
      "production.yaml": "services: { db: { image: postgres:17 } }",
    });
  });
  await site.run("rm .env");
  const review = (await site.fail("npx scaling-lab review HEAD^")).replaceAll("`", "");
  expect(review).toContain("Only partly examined.");
  expect(review).toContain("Changed, with an unknown effect: production.yaml");
  expect(review).toContain(
    "old content until you run this, which interrupts the service: npx scaling-lab restart redis --stack",
  );
});
