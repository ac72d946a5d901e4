/** Runs docs/backups.md as it is written, over ssh, and compares rows and files. */
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { commandsIn } from "../../../support/manual/commandsIn";
import { FullStack } from "../../../support/projects/fullStack";

const site = new FullStack("e2e-backup");
const [backUp, clone, restore, restoreState] = commandsIn("docs/backups.md");

const listArchives = () =>
  readdirSync(site.home)
    .filter((name) => name.endsWith(".tar.gz") && name.startsWith(site.name))
    .map((name) => join(site.home, name))
    .sort();
let archive: string;

/** Both need quotes in SQL, and the name also in a shell. */
const DATABASE = "Web Orders";
const USER = "Web-Owner";

const query = (sql: string, database = DATABASE) =>
  site.type(`docker exec shop-db-1 psql -U ${USER} -d "${database}" -Atc "${sql}"`);

/** Only a connection to the container's network address needs a password. */
const logIn = (user: string, password: string) =>
  site.type(
    `docker exec -e PGPASSWORD=${password} shop-db-1 psql -h db -U ${user} -d postgres -Atc "select user"`,
  );

const readData = async () => ({
  orders: await query("select * from shop_order order by id"),
  reports: await query("select * from report", "reports"),
  templates: await query("select datname from pg_database where datistemplate order by 1"),
  files: await site.type(
    "docker exec shop-s1 find /files -printf '%p %u %m\\n' -type f -exec sha256sum {} ';' | sort",
  ),
  secret: await site.type("docker exec shop-s1 cat /run/secrets/token"),
});
let saved: Awaited<ReturnType<typeof readData>>;

beforeAll(async () => {
  await site.createProject(`DB_NAME="${DATABASE}"\nDB_USER=${USER}\n`);
  await site.prepareDeployment();
  const scripts = readFileSync("docs/backups.md", "utf8").matchAll(/^#!.*\n# (\S+)[^]*?(?=^```)/gm);
  for (const [script, path] of scripts) site.write({ [path]: site.adapt(script) });
  await site.type(
    "npx scaling-lab passphrase",
    "npx pulumi config set --secret --path appSecrets.token t0ken",
  );
  await site.follow("server", "A new server");

  for (let i = 0; i < 3; i++) await site.order();
  await query("update shop_order set note = 'Zoë''s order' where id = 2");
  // The compose file does not name this database.
  await query("create database reports");
  await query("create table report as select 42", "reports");
  await query("create database template_postgis is_template true");
  // The dump drops the users before the database `postgres`, in which this one has a privilege.
  await query(
    "create user analyst password 'old'; grant create on schema public to analyst",
    "postgres",
  );
  await site.upload(Buffer.from([0, 13, 10, 255]));
  await site.upload(Buffer.alloc(1_000_000, "photo"));
  saved = await readData();
});
beforeAll(async () => {
  await site.type(backUp);
  [archive] = listArchives();
  site.placeholders.ARCHIVE = archive;
});
afterAll(() => site.removeSite());

test("only the owner can read the backup", () => {
  expect(statSync(archive).mode & 0o777).toBe(0o600);
});

test("a damaged archive costs neither the state nor the passphrase", async () => {
  await site.fail(restoreState.replace("ARCHIVE", "/dev/null"));
  await site.onServer("mv ~/old-state.*/.pulumi-state .");
  await site.onServer("npx pulumi preview --expect-no-changes --stack server");
});

test("a lost state returns, and no container changes", async () => {
  await site.onServer('rm -r "$(dirname "$(readlink .pulumi-state/.pulumi)")"');
  await expect(site.onServer("npx pulumi stack ls")).rejects.toThrow("the state of this project");
  await site.type(restoreState);
  await site.onServer("npx pulumi preview --expect-no-changes --stack server");
  const modes = 'cd .pulumi-state && stat -Lc %a . passphrase "$(dirname "$(readlink .pulumi)")"';
  expect(await site.onServer(modes)).toBe("700\n600\n700\n");
});

test("damaged data is saved and replaced, but only after the user has stopped the rolled-back site, and changed passwords stay", async () => {
  site.setVersion("v2");
  await site.commit();
  await site.type("git push");
  await site.onServer(".scaling-lab/deploy --stack server");
  await site.onServer("npx scaling-lab rollback --yes --stack server");
  await site.type("git revert --no-edit HEAD && git push");
  await query("delete from shop_order; create table later (id int references shop_order)");
  await site.type("docker exec shop-s1 rm -r /files/photos");
  await query("alter user current_user password 'changed'; alter user analyst password 'new'");
  await site.onServer("sed -i s/example-only/changed/ ../.env");
  expect(await site.fail(restore)).toContain("The site is running");
  const good = readFileSync(archive);
  await site.type(backUp);
  const [, damaged] = listArchives();
  expect(await site.type(`tar -xzOf ${damaged} ./database.sql`)).toContain('"later"');
  expect(readFileSync(archive).equals(good)).toBe(true);
  await site.onServer("npx scaling-lab clean --yes --stack server");
  await site.type(restore);
  expect(await readData()).toEqual(saved);
  expect(await query("select count(*) from pg_tables where tablename = 'later'")).toBe("0\n");
  expect(await site.readPage()).toContain("orders=3");
  expect(await logIn("analyst", "new")).toBe("analyst\n");
  await expect(logIn(USER, "example-only")).rejects.toThrow("password authentication failed");
});

test("a backup without tables or without the database fails, and leaves no archive", async () => {
  const before = listArchives();
  await query("drop schema public cascade");
  await query("drop database reports");
  expect(await site.fail(backUp)).toContain("The dump contains no table.");
  await site.container("db-1").stop();
  expect(await site.fail(backUp)).toContain("is not running");
  expect(listArchives()).toEqual(before);
});

test("after the loss of the server, a new one has the same rows, files and secrets", async () => {
  await site.replaceServer();
  await site.type(clone, "head -c -100 ARCHIVE > ~/cut.tar.gz");
  expect(await site.fail(restore.replace("ARCHIVE", "~/cut.tar.gz"))).toContain(
    "unexpected end of file",
  );
  expect(await site.type("docker volume ls --quiet --filter name=shop")).toBe("");

  await site.type(restore);
  expect(await readData()).toEqual(saved);
  expect(saved.orders).toContain("2|v1hello|Zoë's order");
  expect(saved.files.match(/^\w{64} /gm)).toHaveLength(2);
  expect(await logIn("analyst", "old")).toBe("analyst\n");
  // The sequences and the owners of the folders are right too.
  await site.order();
  await site.upload(Buffer.from("new"));
  expect(await site.readPage()).toContain("orders=4");
});
