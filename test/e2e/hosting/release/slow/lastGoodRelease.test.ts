/** What `rollback` and `docker compose run` get after each kind of release, and what happens to an interrupted job. */
import { writeFileSync } from "node:fs";
import { DatabaseSync } from "node:sqlite";
import { join } from "node:path";
import { scenario } from "../../../../support/jest/scenario";
import { ROLLBACK, UP } from "../../../../support/projects/releasingTeam";
import { APP, IDLE, SmallServices, WEB } from "../../../../support/projects/smallServices";
import { underFewVisitors } from "../../../../support/traffic/fewVisitors";

const UNPIN = "npx pulumi config rm rollback";
const depends_on = { migrate: { condition: "service_completed_successfully" } };
const SERVICES = {
  web: { ...WEB, depends_on },
  worker: { ...APP, command: IDLE },
  migrate: { build: ".", init: true, command: "sh migrate.sh" },
};

describe("a site with a worker and a job", () => {
  const site = new SmallServices("e2e-good-release");
  afterAll(() => site.removeSite());

  async function release(version: string): Promise<void> {
    site.write({ "app/version": version });
    await site.type(UP);
  }

  async function expectEverywhere(version: string): Promise<void> {
    const found = [await site.readPage()];
    for (const service of Object.keys(SERVICES)) {
      found.push(await site.run(`docker compose run --rm --no-deps -T ${service} cat version`));
    }
    expect(found).toEqual([version, version, version, version]);
  }

  async function expectNoLoss(command: () => Promise<string>): Promise<string> {
    const { lost, output } = await underFewVisitors(site.ports.httpPort, command);
    expect(lost).toEqual([]);
    return output;
  }

  scenario("after", (test) => {
    test.step("a rejection, tasks run the code that serves, and a repetition builds nothing", async () => {
      await site.prepare(SERVICES, { "app/migrate.sh": "" });
      site.configure({ nodeCount: 1, readyTimeout: 8 });
      await release("1");
      await release("2");
      site.write({ "app/version": "3", "app/broken": "/?health-check" });
      expect(await site.fail(UP)).toContain("ComposeImage");
      await expectEverywhere("2");
      expect(await site.fail(UP)).not.toContain("ComposeImage");
      await expectEverywhere("2");
    });

    test.step("a rejection, rollback leaves the serving version", async () => {
      const startTime = await site.startTimeOf("s1");
      expect(await expectNoLoss(() => site.type(ROLLBACK))).toContain("nothing to undo");
      expect([await site.readPage(), await site.startTimeOf("s1")]).toEqual(["2", startTime]);
    });

    test.step("that, a second one goes further back, although the compose file has a mistake", async () => {
      site.edit("compose.yaml", "ports", "prots");
      const output = await expectNoLoss(() => site.type(ROLLBACK));
      expect(output).toMatch(/prots[^]*as it was last released[^]*Rolled back/);
      site.setServices(SERVICES);
      await expectEverywhere("1");
    });

    test.step("a change of the health check, the rejected images are released without a build", async () => {
      site.configure({ healthPath: "/ready" });
      expect(await site.type(UNPIN, UP)).not.toContain("ComposeImage");
      await expectEverywhere("3");
      expect(await site.run("docker exec e2e-good-release-worker-1 cat version")).toBe("3");
      expect(await site.run("docker image ls 'e2e-good-release-*'")).not.toContain("unreleased");
    });

    test.step("a release of a variable, rollback changes nothing, even after scaling", async () => {
      site.setServices({ ...SERVICES, web: { ...SERVICES.web, environment: { MODE: "b" } } });
      await site.type(UP, "npx pulumi config set nodeCount 2", UP);
      const output = await expectNoLoss(() => site.fail(ROLLBACK));
      expect(output).toMatch(/variables: web\.environment[^]*git revert[^]*Nothing was changed/);
      expect(site.read("infra/Pulumi.dev.yaml")).not.toContain("rollback");
      await site.type("npx pulumi preview --expect-no-changes");
    });

    test.step("a release of code, a restart and scaling, rollback restores the code, also with build files in UTF-16", async () => {
      await release("4");
      await site.type("npx scaling-lab restart");
      await site.type("npx pulumi config set nodeCount 1", UP);
      const texts = {
        Dockerfile: site.read("Dockerfile"),
        ".dockerignore": site.read(".dockerignore"),
      };
      for (const [file, text] of Object.entries(texts)) {
        writeFileSync(join(site.folder, file), `\uFEFF${text}`, "utf16le");
      }
      expect(await site.fail(UP)).toMatch(/nothing was changed[^]*Dockerfile: .*as UTF-8/);
      await expectNoLoss(() => site.type(ROLLBACK));
      site.write(texts);
      await expectEverywhere("3");
      await site.type(UNPIN, UP);
    });

    const inspectJob = () => site.container("migrate-1").inspect();
    let job: string;

    test.step("Ctrl-C, the output and status name the job that still runs", async () => {
      site.write({ "app/migrate.sh": "touch /began; until [ -e /done ]; do sleep 0.2; done" });
      site.write({ "app/version": "5" });
      const output = await site.interrupt(UP, "SIGINT", async () => {
        await site.run("docker exec e2e-good-release-migrate-1 cat /began");
      });
      expect(output).toMatch(
        /The job migrate continues[^]*docker logs -f e2e-good-release-migrate-1/,
      );
      expect(await site.fail("npx scaling-lab status")).toContain("The job migrate still runs");
      job = (await inspectJob()).Id;
    });

    test.step("that, neither up nor rollback touches the job", async () => {
      site.write({ "app/version": "6", "app/migrate.sh": "" });
      expect(await site.fail(UP)).toMatch(
        /nothing was changed[^]*still runs after 8 s[^]*docker logs -f[^]*docker stop/,
      );
      await site.type(ROLLBACK, ROLLBACK);
      expect(await site.readPage()).toBe("3");
      expect(await inspectJob()).toMatchObject({ Id: job, State: { Running: true } });
    });

    test.step("the job has finished, the waiting update continues", async () => {
      site.configure({ readyTimeout: 120 });
      const exit = site.container("migrate-1").wait() as Promise<{ StatusCode: number }>;
      const finishJob = "docker exec e2e-good-release-migrate-1 touch /done";
      const onceWaiting = `grep --max-count=1 'first waits' && ${finishJob} && cat`;
      await site.type(UNPIN, `${UP} 2>&1 | { ${onceWaiting}; }`);
      expect((await exit).StatusCode).toBe(0);
      await expectEverywhere("6");
    });
  });
});

describe("a site that mounts its source and a SQLite file", () => {
  const site = new SmallServices("e2e-mounted-code");
  afterAll(() => site.removeSite());

  function addRow(): void {
    const database = new DatabaseSync(join(site.folder, "app/db.sqlite3"));
    database.exec("CREATE TABLE IF NOT EXISTS t (n); INSERT INTO t VALUES (1)");
    database.close();
  }

  scenario("after", (test) => {
    test.step("a row, up names the lines with which the next row is no release", async () => {
      await site.prepare({ web: { ...WEB, volumes: ["./app:/srv"] } });
      await site.commit();
      addRow();
      const [, file, lines] = /two lines to (\S+): (.*)/.exec(await site.type(UP))!;
      await site.type(`printf '%s\\n' '${lines.replace(" and ", "' '")}' >>${file}`, UP);
      addRow();
      await site.type("npx pulumi preview --expect-no-changes");
    });

    test.step("a release of mounted source, rollback changes nothing", async () => {
      site.edit("app/server.py", /$/, "# A newer version.\n");
      await site.type(UP);
      const startTime = await site.startTimeOf("s1");
      const output = await site.fail(ROLLBACK);
      expect(output).toMatch(/mounted source: \S*app\/server\.py[^]*git revert/);
      expect(await site.startTimeOf("s1")).toBe(startTime);
    });

    test.step("such a release without git, rollback changes nothing either", async () => {
      await site.run("mv .git ../git");
      site.edit("app/server.py", /$/, "# A third version.\n");
      await site.type(UP);
      expect(await site.fail(ROLLBACK)).toMatch(/mounted source: \S*app\/server\.py/);
      await site.run("mv ../git .git");
    });

    test.step("a release of packages, rollback restores the image", async () => {
      site.write({ "app/requirements.txt": "django" });
      expect(await site.type(UP, ROLLBACK)).toContain("Rolled back");
    });
  });
});
