/** Follows the manual for a site that has lost `.env` together with its state. */
import { scenario } from "../../../support/jest/scenario";
import { listRemovalCommands } from "../../../support/manual/lostState";
import { ProductionSite, START } from "../../../support/projects/productionSite";

const NAME = "e2e-lost-env";
const ENV = "TITLE=notes\nPASSWORD=s3cret\nCOMPOSE_PROFILES=jobs\n";

const site = new ProductionSite(NAME);
beforeAll(async () => {
  await site.create();
  await site.install();
  await site.writeProject();
  site.edit("compose.yaml", "${PASSWORD:-development}", "${PASSWORD}");
  site.write({ ".env": ENV });
  // The database stays a container of the user's Compose, and the site creates the container of `jobs`.
  await site.run("docker compose up -d web db");
  await site.type("docker exec shop-db-1 sh -c 'printf 42 >/data/rows'");
  await site.init();
  await site.type(START);
});
afterAll(() => site.removeSite());

scenario("a site without its state and .env", (test) => {
  test.step("start names what is missing, and changes nothing", async () => {
    const before = await site.listContainerStates();
    await site.type('rm -r "$(dirname "$(readlink .pulumi-state/.pulumi)")" .pulumi-state ../.env');
    const refusal = await site.fail(START);
    expect(refusal).toContain('"PASSWORD" variable is not set');
    expect(refusal).toMatch(
      /db: environment.PASSWORD\n +jobs: the service is missing\n +web: environment.TITLE\n/,
    );
    expect(refusal).toContain("does not record it");
    expect(refusal).not.toMatch(/s3cret|up -d/);
    expect(await site.listContainerStates()).toEqual(before);
  });

  test.step("with .env, only the state is missing, and the manual deploys the site with its data", async () => {
    site.write({ ".env": ENV });
    await site.run("docker compose build");
    const refusal = await site.fail(START);
    expect(refusal).toMatch(/because\n +\S+ is running, but .* does not record it/);
    expect(refusal).not.toContain("not set");

    await site.type(listRemovalCommands().join("\n"));
    expect(await site.readPage()).toBe("development notes 42");
  });
});
