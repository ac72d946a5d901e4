/** The switch of a site that Docker Compose runs with options. slow/switchWays.test.ts has the other ways to start one. */
import { scenario } from "../../../support/jest/scenario";
import {
  INIT,
  PASSWORD,
  PRODUCTION,
  ProductionSite,
  START,
} from "../../../support/projects/productionSite";

const site = new ProductionSite("e2e-switch");
afterAll(() => site.removeSite());

scenario("a site with production files", (test) => {
  let refusal: string;

  test.step("is refused by init and by start, with all containers untouched", async () => {
    await site.create();
    await site.writeProject();
    await site.install();
    // As on a laptop, where the site does not run.
    expect(await site.init()).toContain("Reading ../compose.yaml, ../compose.override.yaml\n");
    await site.run(`docker compose ${PRODUCTION} --env-file .env.prod up -d`);
    await site.type("docker exec shop-db-1 sh -c 'printf 42 >/data/rows'");
    const before = await site.listContainerStates();

    refusal = await site.fail(START);
    const ofInit = await site.fail(`cd .. && ${INIT.replace("npx ", "infra/node_modules/.bin/")}`);
    for (const output of [refusal, ofInit]) {
      expect(output).toMatch(/db: restart, environment.PASSWORD, .*the mount at \/data\n/);
      expect(output).toContain(`${PRODUCTION} --env-file .env.prod\n`);
      expect(output).not.toMatch(new RegExp(`${PASSWORD}|\\bdown\\b`));
    }
    expect(await site.listContainerStates()).toEqual(before);
  });

  test.step("after the printed remedy, it keeps its data, its settings and its database", async () => {
    const database = await site.startTimeOf("db-1");
    await site.followRemedy(refusal);
    expect(await site.type(START)).toContain("The site is up");
    expect((await site.container("web-1").inspect()).State.Running).toBe(false);
    expect(await site.readPage()).toBe("production notes 42");
    expect(await site.startTimeOf("db-1")).toBe(database);
  });
});
