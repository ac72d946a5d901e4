/** `restart` and the names of versions, for a compose file and for a Dockerfile. */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { scenario } from "../../../../support/jest/scenario";
import { ROLLBACK, UP } from "../../../../support/projects/releasingTeam";
import { APP, IDLE, SmallServices, WEB } from "../../../../support/projects/smallServices";
import { underFewVisitors } from "../../../../support/traffic/fewVisitors";

const RESTART = "npx scaling-lab restart";
const STATUS = "npx scaling-lab status";

async function expectNoLoss(site: SmallServices, command: () => Promise<string>): Promise<string> {
  const { lost, output } = await underFewVisitors(site.ports.httpPort, command);
  expect(lost).toEqual([]);
  return output;
}

/** The steps and the summary, in a fixed order, and without the ids of containers. */
async function readPreview(site: SmallServices): Promise<string[]> {
  const output = await site.type("npx pulumi preview --diff");
  return output
    .split("\n")
    .filter((line) => !/\[id=|^@ /.test(line))
    .sort();
}

async function commit(site: SmallServices, subject: string): Promise<string> {
  await site.commit(subject);
  return (await site.run("git rev-parse --short HEAD")).trim();
}

describe("a compose file with a route, a worker, a job and a mounted file", () => {
  const site = new SmallServices("e2e-restarted");
  afterAll(() => site.removeSite());

  const STORE = { image: "debian:trixie-slim", init: true, restart: "unless-stopped" };
  const services = {
    web: {
      ...WEB,
      volumes: ["./start.sh:/srv/start.sh:ro"],
      depends_on: { migrate: { condition: "service_completed_successfully" } },
    },
    api: {
      ...APP,
      expose: [8000],
      depends_on: { store: { condition: "service_started", restart: true } },
    },
    worker: { ...APP, command: IDLE },
    migrate: { build: ".", init: true, command: "true" },
    store: { ...STORE, command: IDLE },
    cache: { ...STORE, command: "sh /run.sh", volumes: ["./cache.sh:/run.sh:ro"] },
  };
  const CONTAINERS = "ha ha-relay s1 s2 s3 api.1 worker-1 migrate-1 store-1 cache-1".split(" ");

  /** @returns the containers that have started during the work */
  async function listStarted(work: () => Promise<unknown>): Promise<string> {
    const read = () => Promise.all(CONTAINERS.map((name) => site.startTimeOf(name)));
    const before = await read();
    await work();
    const after = await read();
    return CONTAINERS.filter((_, i) => before[i] !== after[i]).join(" ");
  }

  /** As git does it, so that a running container keeps the old file. */
  function replaceFile(name: string, text: string): void {
    rmSync(join(site.folder, name));
    site.write({ [name]: text });
  }

  let first: string;
  let second: string;

  scenario("restart", (test) => {
    test.step("replaces only the nodes, after the first deployment", async () => {
      await site.prepare(services, { "start.sh": "", "cache.sh": IDLE });
      site.configure({ nodeCount: 3, readyTimeout: 10, routes: '{"api":"/api"}' });
      first = await commit(site, "The first version");
      await site.type(UP);
      const restart = () => expectNoLoss(site, () => site.type(RESTART));
      expect(await listStarted(restart)).toBe("s1 s2 s3 api.1");
      await site.type("npx pulumi preview --expect-no-changes");
      expect(await site.run("git status --short")).toBe("");
    });

    test.step("leaves an unfinished edit, the preview and the history alone", async () => {
      site.write({ "app/version": "2" });
      second = await commit(site, "Show <b>2</b> to \\$USER");
      await site.type(UP);
      site.write({ "app/version": "unfinished" });
      const listImages = () =>
        site.run("docker image ls --format '{{.Tag}} {{.ID}}' 'e2e-restarted*' | sort");
      const before = [await readPreview(site), await listImages()];
      expect(await listStarted(() => site.type(`${RESTART} web`))).toBe("s1 s2 s3");
      expect(await site.readPage()).toBe("2");
      expect([await readPreview(site), await listImages()]).toEqual(before);
      await site.run("git checkout app");
    });

    test.step("uses a mounted file as it is now, and a broken one replaces no node", async () => {
      replaceFile("start.sh", "exit 1");
      const before = await readPreview(site);
      expect(before.join("\n")).toContain("run: npx scaling-lab restart web --stack dev");
      const rejected = () => expectNoLoss(site, () => site.fail(`${RESTART} web`));
      expect(await listStarted(rejected)).toBe("");
      expect(await readPreview(site)).toEqual(before);

      replaceFile("start.sh", "printf ' mounted' >>version");
      await expectNoLoss(site, () => site.type(`${RESTART} web`));
      expect(await site.readPage()).toBe("2 mounted");
      replaceFile("start.sh", "");
    });

    test.step("runs the canary check", async () => {
      replaceFile("start.sh", "printf / >broken");
      let output = "";
      const restart = async () => (output = await site.fail(`${RESTART} web`));
      expect(await listStarted(() => underFewVisitors(site.ports.httpPort, restart))).toBe("");
      expect(output).toMatch(/the canary check failed[^]*try again: npx scaling-lab restart web/);
      // These would deploy the files, or an earlier version.
      expect(output).not.toMatch(/pulumi up|rollback/);
      replaceFile("start.sh", "");
    });

    test.step("refuses changes that are not deployed, and a job", async () => {
      const refusals = async () => {
        site.configure({ nodeCount: 4 });
        expect(await site.fail(RESTART)).toMatch(/not deployed: nodeCount 3 → 4/);
        await site.run("git checkout infra");
        site.setServices({ ...services, store: { ...services.store, command: "sleep 1d" } });
        expect(await site.fail(`${RESTART} store`)).toMatch(/not deployed: store\.command/);
        site.setServices(services);
        expect(await site.fail(`${RESTART} migrate`)).toContain("It is a job");
        expect(await site.fail(`${RESTART} nope`)).toContain("api, cache, store, web, worker");
      };
      expect(await listStarted(refusals)).toBe("");
    });

    test.step("of another service restarts it, and those with `restart: true` for it", async () => {
      expect(await listStarted(() => site.type(`${RESTART} worker`))).toBe("worker-1");
      expect(await listStarted(() => site.type(`${RESTART} store`))).toBe("api.1 store-1");
      replaceFile("cache.sh", "echo unknown directive; exit 1");
      expect(await site.fail(`${RESTART} cache`)).toMatch(/has exited[^]*unknown directive/);
      replaceFile("cache.sh", IDLE);
      await site.type(`${RESTART} cache`, "npx pulumi preview --expect-no-changes");
    });

    test.step("finishes one that was killed", async () => {
      const { Id } = await site.container("s1").inspect();
      await site.interrupt(`${RESTART} web`, "SIGKILL", async () => {
        expect((await site.container("s1").inspect()).Id).not.toBe(Id);
      });
      const status = await site.fail(STATUS);
      expect(status).toMatch(/The restart was interrupted[^]*npx scaling-lab restart web/);
      expect(status).not.toMatch(/scaling-lab start|pulumi up/);
      // The kill can also come between the removal of a node and its creation.
      await site.container("s2").remove({ force: true });
      await site.type(RESTART);
      expect(await site.type(STATUS)).toContain("No problems");
    });

    test.step("keeps the version that serves after a rejected release", async () => {
      site.write({ "app/version": "3", "app/broken": "/?health-check" });
      await site.fail(UP);
      await expectNoLoss(site, () => site.type(RESTART));
      expect([await site.readPage(), (await site.get("/api")).body]).toEqual(["2", "2"]);
      await site.run("git checkout app; git clean --force app");
      await site.type(UP);
    });

    test.step("works after a rollback, which names the commit that it restored", async () => {
      const output = await site.type(ROLLBACK);
      expect(output).toMatch(
        new RegExp(`Rolled back:\n  web from ${second} to ${first} [^]*"The first version"`),
      );
      const before = await readPreview(site);
      expect(await site.type(RESTART)).not.toContain("rollback");
      expect(await site.readPage()).toBe("1");
      expect(await readPreview(site)).toEqual(before);
      expect(await site.type(STATUS)).toMatch(new RegExp(`^s1 +serving +${first} `, "m"));
    });
  });
});

describe("a Dockerfile", () => {
  const site = new SmallServices("e2e-git-names");
  afterAll(() => site.removeSite());

  const readName = async () => /^s1 +serving +(\S+)/m.exec(await site.type(STATUS))![1];

  scenario("a version", (test) => {
    let first: string;

    test.step("has the id of its image before the first commit", async () => {
      await site.create("smallServices");
      site.write({ "app/site": site.name });
      site.edit("Dockerfile", /$/, "EXPOSE 8000\n");
      await site.install();
      await site.init();
      await site.type("npx pulumi stack select --create dev", UP);
      expect(await readName()).toMatch(/^[0-9a-f]{12}$/);
    });

    test.step("has its commit, whatever the settings are, and a commit alone changes nothing", async () => {
      site.write({ "app/version": "2" });
      first = await commit(site, "Version 2");
      site.configure({ readyTimeout: 30 });
      await site.type(UP);
      expect(await readName()).toBe(first);
      await commit(site, "Change a setting");
      await site.type("npx pulumi up --yes --expect-no-changes");
      expect(await readName()).toBe(first);
    });

    test.step("with uncommitted changes is marked, and keeps its name in a restart", async () => {
      site.write({ "app/version": "3" });
      await site.type(UP);
      const name = await readName();
      expect(name).toMatch(/^[0-9a-f]{7,}-dirty-[0-9a-f]{4}$/);
      const startTime = await site.startTimeOf("s1");
      site.write({ Dockerfile: "FROM" });
      await expectNoLoss(site, () => site.type(RESTART));
      expect(await site.startTimeOf("s1")).not.toBe(startTime);
      expect([await site.readPage(), await readName()]).toEqual(["3", name]);
      expect(await site.type(ROLLBACK)).toContain(`the nodes from ${name} to ${first} `);
    });
  });
});
