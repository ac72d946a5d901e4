/** `up`, `status` and the dashboard on the most common site: one node, a volume, a job, a worker and HTTPS. */
import { join } from "node:path";
import { scenario } from "../../../../support/jest/scenario";
import {
  Dashboard,
  expectHealthyUpdate,
  expectNoSecondUpdate,
  listEvents,
  listSteps,
} from "../../../../support/lab/dashboard";
import { ExampleSite } from "../../../../support/projects/exampleSite";
import { ROLLBACK, UP } from "../../../../support/projects/releasingTeam";
import { userEnvironment } from "../../../../support/projects/userEnvironment";

const site = new ExampleSite("e2e-watched");
let dashboard: Dashboard;
afterAll(async () => {
  await dashboard?.close();
  await site.removeSite();
});

const record = (update: () => Promise<string>) => dashboard.record(() => site.underLoad(update));

scenario("the dashboard of the example site", (test) => {
  test.step("turning on HTTPS replaces the balancer and orders a certificate, without a problem", async () => {
    await site.prepare();
    await site.type("npx scaling-lab start");
    const cwd = join(site.folder, site.directory);
    const script = "node_modules/.bin/scaling-lab";
    dashboard = await Dashboard.open({
      cwd,
      script,
      stack: "dev",
      env: userEnvironment(site.home),
    });
    await site.setDomain();
    expectHealthyUpdate(await dashboard.record(() => site.type(UP)));
  });

  test.step("a stop-first release shows its steps, and no problem", async () => {
    site.setHeading("Good");
    const recording = await record(() => site.type(UP));
    expectHealthyUpdate(recording);
    const rollout = ["Stop the old version", "Start the new version", "Canary check"];
    expect(listSteps(recording).filter((step) => rollout.includes(step))).toEqual(rollout);
    for (const { headline } of recording.frames)
      expect(headline).toMatch(/^[01] of 1 node serves$/);
    expect(recording.frames.at(-1)!.text).toMatch(/Old version, last minute: 0\.0 % errors/);
    expect(listEvents(recording)).toHaveLength(3);
  });

  test.step("a release that returns 500 is shown as rejected, with the version that serves", async () => {
    const [{ version }] = dashboard.last.snapshot.nodes;
    site.setHeading("{% broken %}");
    const recording = await record(() => site.fail(UP));
    expect(recording.frames.filter(({ tone }) => tone === "good")).toEqual([]);
    expect(recording.frames.flatMap(({ snapshot }) => snapshot.problems)).toEqual([]);
    for (const text of [recording.frames.at(-1)!.text, recording.statuses.at(-1)!.output]) {
      expect(text).toMatch(
        /rejected in the step "Start the new version"[^]*returned 500[^]*The full log of/,
      );
      expect(text).toContain(`Serving now: s1 (previous version, image ${version}).`);
    }
    expectNoSecondUpdate(recording);
  });

  test.step("a failed job is shown", async () => {
    site.setHeading("Next");
    site.edit("compose.yaml", "django migrate", "django emigrate");
    const { frames } = await record(() => site.fail(UP));
    expect(frames.at(-1)!.text).toMatch(
      /migrate is unhealthy[^]*The update failed in the step "Prepare"/,
    );
    site.edit("compose.yaml", "django emigrate", "django migrate");
    // The job stays a problem until the next update has run it again.
    const repair = await record(() => site.type(UP));
    expectNoSecondUpdate(repair);
    expect(repair.frames.at(-1)!.tone).toBe("good");
  });

  test.step("a rollback shows no problem", async () => {
    expectHealthyUpdate(await record(() => site.type(ROLLBACK)));
  });
});
