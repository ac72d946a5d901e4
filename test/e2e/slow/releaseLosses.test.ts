/** Counts the lost requests and jobs of the same commits, with plain Docker Compose and with this program. */
import { setTimeout as delay } from "node:timers/promises";
import { scenario } from "../../support/jest/scenario";
import { eventually } from "../../support/lab/observe";
import { ReleasingTeam, UP, type Losses } from "../../support/projects/releasingTeam";

const site = new ReleasingTeam("e2e-losses");
const COMPOSE_UP = "docker compose up -d --build";
/** How long the owner takes to notice a bad release and to revert it. */
const REACTION_MS = 5000;
const results: Record<string, Record<string, Losses>> = {};
let version = 1;

const RELEASES: Record<string, (() => void) | undefined> = {
  "a good release": undefined,
  "a broken web service": () => site.breakWebService(),
  "a failed migration": () => site.breakMigration(),
};
const awaitServing = () => eventually(async () => expect((await site.get()).status).toBe(200));

async function release(name: string, tool: string, deploy: () => Promise<unknown>) {
  await site.merge(() => {
    site.addVersion(`v${++version}`);
    RELEASES[name]?.();
  });
  const { lost } = await site.underLoad(deploy);
  results[name] = { ...results[name], [tool]: lost };
  return lost;
}

beforeAll(async () => {
  await site.createProject();
  await site.commit();
  await site.type(COMPOSE_UP);
  await awaitServing();
  // The broken migration fails only if there are two completed orders.
  await site.order();
  await site.order();
});
afterAll(async () => {
  console.log(results);
  await site.removeSite();
});

test.each(Object.keys(RELEASES))("Docker Compose loses requests in %s", async (name) => {
  const lost = await release(name, "Docker Compose", async () => {
    await (name === "a failed migration" ? site.fail(COMPOSE_UP) : site.type(COMPOSE_UP));
    if (RELEASES[name]) {
      await delay(REACTION_MS);
      await site.revert();
      await site.type(COMPOSE_UP);
    }
    await awaitServing();
  });
  expect(lost.requests).toBeGreaterThan(0);
});

scenario("with the settings from init, which are one node and stop-first", (test) => {
  let previous: string;
  let released: string;

  test.step("the site migrates", async () => {
    await site.deploy();
    previous = (await site.readVersions()).web;
  });

  for (const name of Object.keys(RELEASES)) {
    test.step(`${name} loses nothing`, async () => {
      const lost = await release(name, "scaling-lab", () =>
        RELEASES[name] ? site.fail(UP) : site.type(UP),
      );
      if (RELEASES[name]) await site.revert();
      else released = `v${version}`;
      expect(lost).toMatchObject({ requests: 0, jobs: 0 });
      expect(await site.readVersions()).toEqual({ web: released, worker: `${released}hello` });
    });
  }

  test.step("a rollback loses nothing", async () => {
    const { lost } = await site.underLoad(() => site.type("npx scaling-lab rollback --yes"));
    results["a rollback"] = { "scaling-lab": lost };
    expect(lost).toMatchObject({ requests: 0, jobs: 0 });
    expect(await site.readVersions()).toEqual({ web: previous, worker: `${previous}hello` });
  });
});
