/** Runs commands of docs/recipes.md and docs/operation.md, and two mistakes, on the example site under load. */
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { scenario } from "../../../../support/jest/scenario";
import { eventually } from "../../../../support/lab/observe";
import { commandsIn } from "../../../../support/manual/commandsIn";
import { ExampleSite } from "../../../../support/projects/exampleSite";
import { ROLLBACK, UP } from "../../../../support/projects/releasingTeam";

const GUIDE = readFileSync("docs/recipes.md", "utf8");

let site: ExampleSite;
let databaseStart: string;

beforeEach(async () => {
  site = new ExampleSite("e2e-cookbook");
  await site.prepare();
  await site.type("npx scaling-lab start");
  await site.setDomain();
  await site.type(UP);
  await expectUploadToWork("first.txt");
  databaseStart = await site.startTimeOf("db-1");
});
afterEach(() => site.removeSite());

/** Runs commands in one shell, in the folder of the compose file. */
const inProject = (...commands: string[]) => site.type(`(cd ..\n${commands.join("\n")}\n)`);

async function expectUploadToWork(name: string): Promise<void> {
  expect(await site.upload(name, "content")).toBe("302");
  const checksum = createHash("sha256").update("content").digest("hex");
  await eventually(async () => expect(await site.readPage()).toContain(`${name}: ${checksum}`));
}

async function expectNoInterruption(work: () => Promise<string>): Promise<void> {
  expect((await site.underLoad(work)).lost).toEqual([]);
  expect(await site.startTimeOf("db-1")).toBe(databaseStart);
}

scenario("Rotate a database password", (test) => {
  const commands = commandsIn("docs/recipes.md", "Rotate a database password");
  const createAndDeploy = commands.slice(0, -1);
  const disable = commands.at(-1)!;
  const query = (sql: string) => site.type(`docker exec shop-db-1 psql -U postgres -Atc "${sql}"`);
  /** Only a connection to the container's network address needs a password. */
  const logIn = (user: string, variable: string) =>
    inProject(
      ". ./.env",
      `docker exec -e PGPASSWORD=$${variable} shop-db-1 psql -h db -U ${user} -d postgres -Atc "select 1"`,
    );

  test.step("a second user takes over, and the old login is disabled", async () => {
    const [, lines] = /^```yaml\n(DB_USER[^`]*)```/m.exec(GUIDE)!;
    site.edit("compose.yaml", /^ +DB_PASSWORD: .*\n/m, lines.replace(/^(?=.)/gm, "    "));
    await logIn("postgres", "DB_PASSWORD");
    await expectNoInterruption(() => inProject(...createAndDeploy, disable));
    await expect(logIn("postgres", "DB_PASSWORD")).rejects.toThrow("authentication failed");
    await expectUploadToWork("second.txt");
    await site.type("npx pulumi preview --expect-no-changes");
  });

  test.step("a later release migrates, and the backup has the rows and the user", async () => {
    const migration = `from django.db import migrations
class Migration(migrations.Migration):
    dependencies = [("shop", "0001_initial")]
    operations = [migrations.RunSQL("create table later (id int); alter table shop_upload add note text")]
`;
    site.write({ "shop/migrations/0002_later.py": migration });
    await site.type(UP);
    const owner = await query("select tableowner from pg_tables where tablename = 'later'");
    expect(owner).toBe("postgres\n");
    const [script] = /^#!.*\n# infra\/backup.sh[^]*?(?=^```)/m.exec(
      readFileSync("docs/backups.md", "utf8"),
    )!;
    site.write({ "infra/backup.sh": site.adapt(script).replace(":/files", ":/uploads") });
    await site.type("sh backup.sh > ~/backup.tar.gz");
    const dump = await site.type("tar -xzOf ~/backup.tar.gz ./database.sql");
    expect(dump).toMatch(/CREATE ROLE "app2"[^]*second\.txt/);
  });

  test.step("the next rotation drops that user", async () => {
    const next = createAndDeploy.map((command) => command.replaceAll("app2", "app3"));
    await expectNoInterruption(
      async () => (await inProject(...next)) + (await query("DROP USER app2")),
    );
    await logIn("app3", "APP_DB_PASSWORD");
    await expectUploadToWork("third.txt");
  });
});

scenario("Scheduled tasks", (test) => {
  const [, line] = /^0 3 \* \* \* (.*)/m.exec(GUIDE)!;
  const runTask = (command: string) => site.type(`(${line.replace("COMMAND", () => command)})`);
  const readLog = () => site.type("cat ~/shop-tasks.log");

  test.step("the crontab's command restarts nothing, and its task outlasts a release", async () => {
    const waitForRelease = "echo waiting; until [ -e /uploads/released ]; do sleep 1; done";
    await expectNoInterruption(async () => {
      const task = runTask(`sh -c '${waitForRelease}; python3 -m django showmigrations'`);
      await eventually(async () => expect(await readLog()).toContain("waiting"));
      site.setHeading("Released");
      await site.type(UP, "npx scaling-lab status", "docker exec shop-s1 touch /uploads/released");
      return task;
    });
    expect(await readLog()).toContain("[X] 0001_initial");
    await site.type("npx pulumi preview --expect-no-changes");
  });

  test.step("after a rollback, a task runs the version that serves", async () => {
    const printTemplate = "sh -c 'cat */templates/home.html'";
    await site.type(ROLLBACK);
    await runTask(printTemplate);
    expect(await readLog()).toContain("<h1>Uploads</h1>");
    const inWorker = await inProject(`docker compose exec -T worker ${printTemplate}`);
    expect(inWorker).toContain("<h1>Uploads</h1>");
  });
});

test("Everyday operation: status, logs and one-off tasks print what the page shows", async () => {
  const status = await site.follow("operation", "Status");
  expect(status).toContain("No problems. 1 of 1 node serves.");
  expect(await site.follow("operation", "Logs")).toMatch(/^(\S+ s1 .*\n){4}$/);
  const tasks = await site.follow("operation", "A one-off task");
  expect(tasks).toMatch(/\[X\] 0001_initial[^]*^ +1\n\(1 row\)[^]*\[X\] 0001_initial/m);
  expect(await site.startTimeOf("db-1")).toBe(databaseStart);
});

scenario("mistakes in a running site", (test) => {
  test.step("status reports a second copy, and its hint stops that copy although the order is stop-first", async () => {
    // On a server with `domain`, the compose file's port is free.
    await inProject("WEB_PORT=127.0.0.1: docker compose up -d --no-deps web");
    const [, hint] = /beside the nodes[^]*?(npx pulumi up.*)/.exec(
      await site.fail("npx scaling-lab status"),
    )!;
    await expectNoInterruption(async () => {
      const output = await site.type(`${hint} --yes`);
      expect(output).not.toContain("error");
      return output;
    });
    expect(await site.type("npx scaling-lab status")).toContain("No problems.");
  });

  test.step("after a rejected release with a new port, the worker still reaches the old one", async () => {
    site.edit("compose.yaml", ':8000"', ':8080"');
    site.edit("Dockerfile", /8000/g, "8080");
    site.edit("shop/wsgi.py", /$/, 'raise Exception("broken")\n');
    await expectNoInterruption(() => site.fail(UP));
    const call = `import http.client as h; c = h.HTTPConnection("web", 8000); c.request("GET", "/", headers={"host": "${site.domain}", "x-forwarded-proto": "https"}); print(c.getresponse().status)`;
    expect(await site.run(`docker exec ${site.name}-worker-1 python3 -c '${call}'`)).toMatch(
      /^[23]0/,
    );
    await expectUploadToWork("second.txt");
  });
});
