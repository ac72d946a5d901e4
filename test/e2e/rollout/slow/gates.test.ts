/** Releases that pass the balancer's health check, but fail their own `healthcheck` or redirect to a broken page. */
import { scenario } from "../../../support/jest/scenario";
import { eventually } from "../../../support/lab/observe";
import { ROLLBACK, UP } from "../../../support/projects/releasingTeam";
import { APP, IDLE, SmallServices, WEB } from "../../../support/projects/smallServices";
import { underFewVisitors } from "../../../support/traffic/fewVisitors";

const RESTORED = "Serving now: s1 (previous version).";
const TEST = "grep -q good health || { echo no connection to the queue; exit 1; }";

/** Each order also has another source of the test. Docker's own first run would come after an hour. */
const ORDERS = [
  { order: "start-first", web: { ...WEB, healthcheck: { test: TEST, interval: "1h" } }, line: "" },
  { order: "stop-first", web: WEB, line: `HEALTHCHECK --interval=1h CMD ${TEST}\n` },
];

for (const { line, order, web } of ORDERS) {
  const site = new SmallServices(`e2e-gates-${order.split("-")[0]}`);
  const underLoad = (command: () => Promise<string>) =>
    underFewVisitors(site.ports.httpPort, command, { path: "/cart" });
  const readVersion = async () => (await site.get("/cart")).body;
  const release = (version: string, files: Record<string, string>) =>
    site.write({ "app/version": version, ...files });

  describe(order, () => {
    afterAll(() => site.removeSite());

    scenario("a site whose home page leads to a login", (test) => {
      test.step("checks that the serving version fails stop no release", async () => {
        const files = { "app/redirect": "/login", "app/broken": "/login", "app/health": "bad" };
        await site.prepare({ web }, files);
        site.edit("Dockerfile", /$/, line);
        site.configure({ nodeCount: 1, readyTimeout: 8, updateOrder: order });
        await site.type(UP);
        release("2", {});
        await site.type(UP);
        expect(await readVersion()).toBe("2");
      });

      test.step("a release that passes both loses no request", async () => {
        release("3", { "app/broken": "", "app/health": "good" });
        await site.type(UP);
        release("4", {});
        expect((await underLoad(() => site.type(UP))).lost).toEqual([]);
        expect(await readVersion()).toBe("4");
      });

      test.step("a release that fails its healthcheck is rejected", async () => {
        release("5", { "app/health": "bad" });
        const { lost, output } = await underLoad(() => site.fail(UP));
        expect(output).toMatch(
          /fails its healthcheck .* exit code 1\n +no connection to the queue/,
        );
        expect(output).toContain(RESTORED);
        expect([lost, await readVersion()]).toEqual([[], "4"]);
      });

      test.step("a release whose login page returns 500 is rejected, without a visitor of that page", async () => {
        release("6", { "app/broken": "/login", "app/health": "good" });
        const { lost, output } = await underLoad(() => site.fail(UP));
        expect(output).toContain("leads to /login, which returned 500");
        expect(output).toContain(RESTORED);
        expect([lost, await readVersion()]).toEqual([[], "4"]);
      });

      test.step("a release may move its login to another site", async () => {
        release("7", { "app/redirect": "https://id.example.com/login" });
        await site.type(UP);
        expect(await readVersion()).toBe("7");
      });

      test.step("a rollback restores a version that fails both", async () => {
        await site.type(ROLLBACK, ROLLBACK, ROLLBACK);
        expect(await readVersion()).toBe("2");
      });

      test.step("status reports a node that Docker calls unhealthy", async () => {
        site.setServices({ web: { ...WEB, healthcheck: { test: TEST, interval: "1s" } } });
        await site.type(UP);
        await eventually(async () => {
          const output = await site.fail("npx scaling-lab status");
          expect(output).toContain("Docker reports it as unhealthy");
          const [hint] = /docker inspect .*/.exec(output)!;
          expect(await site.type(hint)).toContain("no connection to the queue");
        });
      });
    });
  });
}

describe("a healthcheck that needs a worker which waits for the nodes", () => {
  const site = new SmallServices("e2e-gates-beat");
  afterAll(() => site.removeSite());

  test("passes, and a rejection restores that worker", async () => {
    const volumes = ["data:/data"];
    const healthcheck = { test: "cmp version /data/version && test ! -e bad", interval: "1h" };
    const command = `sh -c 'cp version /data; ${IDLE}'`;
    await site.prepare({
      web: { ...WEB, healthcheck, volumes },
      worker: { ...APP, command, depends_on: ["web"], volumes },
    });
    site.configure({ readyTimeout: 12 });
    await site.type(UP);
    site.write({ "app/version": "2" });
    await site.type(UP);
    site.write({ "app/version": "3", "app/bad": "" });
    expect(await site.fail(UP)).toContain(RESTORED);
    expect(await site.type("docker exec shop-worker-1 cat version")).toBe("2");
  });
});
