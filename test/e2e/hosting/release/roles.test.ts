/** One node with a volume, beside a service of each role whose compose file leaves room for doubt. */
import { scenario } from "../../../support/jest/scenario";
import { ROLLBACK, UP } from "../../../support/projects/releasingTeam";
import { APP, IDLE, SmallServices, WEB } from "../../../support/projects/smallServices";

const site = new SmallServices("e2e-roles");
const OTHER = { image: "debian:trixie-slim", init: true };
const EXITS_CLEANLY = `sh -c 'trap "exit 0" TERM; ${IDLE} & wait'`;
/** Ignores SIGTERM, and so uses its grace period. */
const BUSY = { ...APP, init: false, command: IDLE, stop_grace_period: "3s" };
const SERVICES = {
  web: { ...WEB, volumes: ["data:/data"] },
  busy: BUSY,
  inheriting: {
    ...BUSY,
    healthcheck: { test: "echo no web server; false", interval: "5s", retries: 1 },
  },
  stopped: { ...APP, command: EXITS_CLEANLY, restart: "on-failure" },
  migrate: { ...APP, command: "sh -c 'until test -e done; do sleep 1; done'", restart: "no" },
  cache: { ...OTHER, command: EXITS_CLEANLY },
  buckets: { ...OTHER, command: "echo 1" },
};

const readVersion = (name: string) => site.type(`docker exec shop-${name}-1 cat version`);

beforeAll(async () => {
  await site.prepare(SERVICES);
  await site.type(UP);
});
afterAll(() => site.removeSite());

scenario("a release and its rollback", (test) => {
  test.step("a replaced job is no interruption, and a check that has never passed only warns", async () => {
    await site.type("docker exec --detach shop-migrate-1 touch done", "docker wait shop-migrate-1");
    await site.type("docker stop shop-stopped-1", "docker rm --force shop-inheriting-1");
    site.setServices({ ...SERVICES, buckets: { ...OTHER, command: "echo 2" } });
    site.write({ "app/version": "2", "app/start.sh": "sleep 6" });
    const output = await site.type("npx pulumi up --yes");
    expect(output).toMatch(/Replaces the services buckets[^]*ran the job buckets/);
    expect(output).not.toContain("requests that need");
    expect(output).toMatch(
      /warning: the service inheriting is unhealthy\n.*code 1:\n +no web server\n/,
    );
  });

  test.step("the rollback restores the workers together, also one that was stopped, but no running migration", async () => {
    await site.type("docker stop shop-cache-1");
    const migrationStart = await site.startTimeOf("migrate-1");
    const output = await site.type(ROLLBACK);
    expect(output).toMatch(
      /\nNot rolled back:\n {2}migrate keeps its version.*\n {2}cache stays stopped.*\nThe site/,
    );
    expect(await site.startTimeOf("migrate-1")).toBe(migrationStart);
    const workers = ["busy", "inheriting", "stopped"];
    for (const name of workers) expect(await readVersion(name)).toBe("1");

    const restored = await Promise.all(
      workers.map((name) => site.container(`${name}-1`).inspect()),
    );
    const lastCreation = Math.max(...restored.map(({ Created }) => Date.parse(Created)));
    for (const { State } of restored)
      expect(Date.parse(State.StartedAt)).toBeGreaterThan(lastCreation);
  });

  test.step("`status` still reports the stopped service, and not the job", async () => {
    const report = await site.fail("npx scaling-lab status");
    expect(report).toContain("cache is unhealthy: Exited (0)");
    expect(report).not.toContain("buckets is");
  });
});
