/** Counts the lost requests and jobs of a project with a worker. The benchmark has the losses of Docker Compose. */
import { scenario } from "../../../../support/jest/scenario";
import { ReleasingTeam, ROLLBACK, UP } from "../../../../support/projects/releasingTeam";

const site = new ReleasingTeam("e2e-loss");
const BAD_RELEASES = [
  { name: "a broken web service", version: "v3", breakRelease: () => site.breakWebService() },
  { name: "a failed migration", version: "v4", breakRelease: () => site.breakMigration() },
];

beforeAll(async () => {
  await site.createProject();
  await site.deploy();
});
afterAll(() => site.removeSite());

async function expectNoLoss(deploy: () => Promise<unknown>, serving: string): Promise<void> {
  const { lost } = await site.underLoad(deploy);
  expect(lost).toMatchObject({ requests: 0, jobs: 0 });
  expect(await site.readVersions()).toEqual({ web: serving, worker: `${serving}hello` });
}

scenario("with the settings from init, which are one node and stop-first", (test) => {
  test.step("a good release loses nothing", async () => {
    await site.merge(() => site.addVersion("v2"));
    await expectNoLoss(() => site.type(UP), "v2");
  });

  for (const { name, version, breakRelease } of BAD_RELEASES) {
    test.step(`${name} loses nothing`, async () => {
      await site.merge(() => {
        site.addVersion(version);
        breakRelease();
      });
      await expectNoLoss(() => site.fail(UP), "v2");
      await site.revert();
    });
  }

  test.step("a rollback loses nothing", () => expectNoLoss(() => site.type(ROLLBACK), "v1"));
});
