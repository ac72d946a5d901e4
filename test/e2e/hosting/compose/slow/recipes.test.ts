/**
 * Runs the recipes of the manual on an ordinary project, and checks the result of each. server.test.ts, backup.test.ts
 * and sharedState.test.ts do the same for their pages.
 */
import { readFileSync } from "node:fs";
import {
  findFreePortRange,
  findFreePorts,
  findFreeSubnet,
} from "../../../../../lib/checks/freePorts";
import { createTestCertificate } from "../../../../support/data/certificate";
import { engine } from "../../../../support/lab/checkout";
import { commandsIn } from "../../../../support/manual/commandsIn";
import { FullStack } from "../../../../support/projects/fullStack";
import { eventually, get } from "../../../../support/lab/observe";
import { Pebble } from "../../../../support/engine/pebble";

const site = new FullStack("e2e-recipes");
const DOMAIN = "e2e-recipes.example.com";
let httpsPort: number;
let originalDatabaseStart: string;
let startOutput: string;
let pebble: Pebble | undefined;

const inNode = (command: string) => site.type(`npx scaling-lab run ${command}`);
const setAndDeploy = (setting: string) =>
  site.type(`npx pulumi config ${setting}`, "npx pulumi up --skip-preview");
const expectData = async () => expect(await site.readPage()).toContain(" orders=2 open=0 ");

/** Runs a command that only Ctrl-C ends, until it has printed a text. */
const runUntil = (command: string, text: string, meanwhile = "true") =>
  site.type(`: > ~/output; ${command.replace("npx ", "node_modules/.bin/")} > ~/output 2>&1 &
    for i in $(seq 240); do ! grep -q '${text}' ~/output || break; ${meanwhile}; sleep 1; done
    kill -INT $!; wait $! || true; cat ~/output`);

beforeAll(async () => {
  await site.createProject();
  httpsPort = await findFreePortRange("e2e-recipes-https", 1);
  await site.type("docker compose up -d --build");
  await eventually(site.readPage);
  await site.order();
  await site.upload(Buffer.from("a photo"));
  // The answers to the commands that ask a question.
  Object.assign(site.placeholders, {
    "--path appSecrets.database": "--path appSecrets.database s3cret",
    "--secret sitePassword": "--secret sitePassword open-sesame",
    "scaling-lab rollback": "scaling-lab rollback --yes",
    "scaling-lab clean": "scaling-lab clean --yes",
    "curl -I": `curl -sk --connect-to ::127.0.0.1:${httpsPort} -I`,
  });
});
beforeAll(async () => {
  originalDatabaseStart = await site.startTimeOf("db-1");
  const [install, , ...start] = commandsIn("docs/your-app.md", "Start");
  await site.type(install);
  await site.init();
  startOutput = await site.type(...start);
  await site.order();
});
afterAll(async () => {
  await pebble?.stop();
  await site.removeSite();
});

test("Start: the data stays, the database does not restart, and the worker works", async () => {
  expect(startOutput).toMatch(/v1 hello orders=1 open=0 worker=v1hello\n$/);
  expect(await inNode("sh -c 'cat /files/photos/*'")).toBe("a photo");
  expect(await site.startTimeOf("db-1")).toBe(originalDatabaseStart);
  const { State: original } = await site.container("web-1").inspect();
  expect(original.Running).toBe(false);
  // Both write to the volume with the photos.
  expect(original.FinishedAt < (await site.startTimeOf("s1"))).toBe(true);
  await expectData();
});

test("logs accepts what Compose users type", async () => {
  expect(await site.type("npx scaling-lab logs migrate")).toContain("Running migrations");
  expect(await site.type("npx scaling-lab logs --tail 2 web")).toMatch(/^(\S+ s1 .*\n){2}$/);
  expect(await site.fail("npx scaling-lab logs wroker")).toMatch(/expected one of: web, .*worker/);
  const write = "docker exec shop-worker-1 sh -c 'echo a new line >/proc/1/fd/1'";
  const followed = await runUntil("npx scaling-lab logs -f -n 0 worker", "a new line", write);
  expect(followed).toMatch(/^(\S+ worker +a new line\n)+$/);
});

test("run reaches every service, or names the command that does", async () => {
  expect(await inNode("python3 -m django showmigrations")).toContain("[X] 0002_note");
  expect(await inNode("--service worker cat /proc/1/cmdline")).toContain("celery");
  expect(await site.fail("npx scaling-lab run worker sh")).toContain(
    "run --service worker COMMAND",
  );
  const [hint] = /run --rm .*/.exec(await site.fail("npx scaling-lab run --service migrate sh"))!;
  const command = hint.replace("COMMAND", "python3 -m django showmigrations");
  expect(await site.type(`(cd .. && docker compose ${command})`)).toContain("[X]");
});

test("review names a changed file, and the services that it replaces", async () => {
  await site.commit();
  site.setVersion("v2");
  const review = await site.fail("npx scaling-lab review main");
  expect(review).toContain("../shop/__init__.py");
  expect(review).toMatch(/Replaces the services migrate and worker/);
});

test("Roll back: the previous version serves, and then the current one again", async () => {
  site.setVersion("v2");
  await site.type("npx pulumi up");
  const [rollback, forward] = commandsIn("docs/operation.md", "Roll back");
  await site.type(rollback);
  expect(await site.readPage()).toMatch(/^v1 hello orders=2/);
  await site.type(forward);
  expect(await site.readPage()).toMatch(/^v2 hello orders=2/);
});

test("Rebuild the images, and Restart: the worker gets new layers too, and the database keeps running", async () => {
  const [rebuild] = commandsIn("docs/updates.md", "Rebuild the images");
  const [restart] = commandsIn("docs/operation.md", "Restart");
  const readPackageLayer = async (name: string) => {
    const { Image } = await site.container(name).inspect();
    return (await engine.getImage(Image).inspect()).RootFS.Layers![1];
  };
  const database = await site.startTimeOf("db-1");
  const before = await Promise.all(["s1", "worker-1"].map(readPackageLayer));
  await site.type(rebuild);
  for (const name of ["s1", "worker-1"]) expect(before).not.toContain(await readPackageLayer(name));
  const node = await site.startTimeOf("s1");
  await site.type(restart);
  expect(await site.startTimeOf("s1")).not.toBe(node);
  expect(await site.startTimeOf("db-1")).toBe(database);
  await expectData();
});

test("The site is down: status names the stopped services, and start restores them", async () => {
  const [status, , start] = commandsIn("docs/troubleshooting.md", "The site is down");
  await site.type("docker stop shop-s1 shop-worker-1 shop-db-1");
  const report = await site.fail(status.split("#")[0]);
  for (const name of ["db", "worker"]) expect(report).toContain(`${name} is unhealthy`);
  expect(await site.type("npx pulumi refresh", "npx pulumi preview")).toContain(
    "A refresh found s1 stopped",
  );
  await site.type(start, status);
  await expectData();
});

test("an update starts a stopped service without rerunning the migration", async () => {
  const migrationStart = await site.startTimeOf("migrate-1");
  await site.type("docker stop shop-redis-1");
  expect(await site.fail("npx scaling-lab status")).toContain("redis is unhealthy: Exited (0)");
  await site.type("npx pulumi up --skip-preview");
  expect((await site.container("redis-1").inspect()).State.Running).toBe(true);
  expect(await site.startTimeOf("migrate-1")).toBe(migrationStart);
});

test("close shows the owner's page until open", async () => {
  site.write({ "infra/PAGE.html": "<h1>Back soon</h1>" });
  await site.type("npx scaling-lab close PAGE.html");
  expect(await site.get()).toMatchObject({ status: 503, body: "<h1>Back soon</h1>" });
  await site.type("npx scaling-lab open");
  await expectData();
});

test("A second site on the same engine has its own data, and its removal leaves the first", async () => {
  const ports = await findFreePorts("e2e-recipes-second");
  const values: Record<string, string | number> = {
    ...ports,
    namePrefix: "shop-second-",
    appProject: "shop-second",
    subnet: await findFreeSubnet(engine, "e2e-recipes-second"),
  };
  const withFreeValues = (command: string) =>
    command.replace(/set (\w+) .*/, (_, key: string) => `set ${key} ${values[key]}`);
  await site.type(...commandsIn("docs/reference.md", "Settings").map(withFreeValues));
  expect((await get(ports.httpPort)).body).toContain(" orders=0 ");
  await site.type("npx scaling-lab clean --stack second", "npx pulumi stack rm second");
  await expectData();
});

test("Settings: three nodes get the values unchanged, and share the uploads", async () => {
  await site.follow("your-app", "Settings");
  const read = "docker exec shop-s3 sh -c 'echo $JAVA_OPTS $PHONE; cat /files/photos/*'";
  expect(await site.type(read)).toBe("-Xmx256m +41791234567\na photo");
});

test("Scale with the load: an idle site shrinks to the minimum", async () => {
  const [set, up, autoscale] = commandsIn("docs/reference.md", "Scale with the load");
  await site.type("npx pulumi config set nodeCount 3", set, up);
  const watch = "docker inspect shop-s3 >/dev/null 2>&1 || echo removed-s3 >> ~/output";
  await runUntil(`${autoscale} --window 5`, "removed-s3", watch);
  expect(await site.type("docker ps --quiet --filter 'name=shop-s[0-9]' | wc -l")).toBe("2\n");
  await expectData();
});

test("Other services: the route leads to the other service", async () => {
  const [version] = (await site.readPage()).split(" ");
  site.edit(
    "compose.yaml",
    "  worker:",
    "  api: { <<: *app, expose: [8000], environment: { GREETING: api } }\n$&",
  );
  await site.follow("recipes", "Other services");
  await setAndDeploy("set --path routes.api '/api -> /'");
  expect((await site.get("/api/")).body).toMatch(new RegExp(`^${version} api orders=2`));
  expect(await site.readPage()).toMatch(new RegExp(`^${version} hello `));
});

test("Custom rules: the example denies, redirects and adds its header", async () => {
  const [rules] = /^frontend\n[^`]*/m.exec(readFileSync("docs/requests.md", "utf8"))!;
  site.write({ "infra/rules.cfg": rules.replace("192.0.2.7", "127.0.0.1") });
  await setAndDeploy("set haproxyLines rules.cfg");
  expect((await site.get("/internal")).status).toBe(403);
  expect((await site.get("/", { host: "www.shop.example.com" })).status).toBe(302);
  expect(await site.type('curl -si "$(npx pulumi stack output url)"')).toContain(
    "x-frame-options: DENY",
  );
});

test("Secrets and custom certificates: the application's user reads the secret, and start names HTTPS", async () => {
  site.write({ "../certificate.pem": createTestCertificate("own-certificate") });
  await site.type(`npx pulumi config set httpsPort ${httpsPort}`);
  await site.follow("your-app", "Secrets and custom certificates");
  expect(await inNode("cat /run/secrets/database")).toBe("s3cret");
  const url = `https://127.0.0.1:${httpsPort}`;
  expect(await site.type("npx scaling-lab start")).toContain(`With HTTPS: ${url}`);
  expect(await site.type(`curl -skv ${url}`)).toMatch(/own-certificate[^]*orders=2/);
});

test("Alerts: the webhook gets an alert, and visitors the owner's page", async () => {
  const webhook = `require("http").createServer((request, response) => request.on("data", (text) => console.log(String(text))).on("end", () => response.end())).listen(80)`;
  site.write({ "infra/PAGE.html": "<h1>Sorry</h1>" });
  await site.type(
    `docker run -d --name shop-hook --network shop-heig --entrypoint node shop-lab-ha:dev -e '${webhook}'`,
    "npx scaling-lab passphrase",
  );
  await setAndDeploy("set --secret alertUrl http://shop-hook");
  await site.type("npx scaling-lab close --if-down PAGE.html");
  const nodes = "$(docker ps -aqf 'name=shop-s[0-9]')";
  await site.type(`docker stop ${nodes}`);
  await eventually(async () =>
    expect(await site.get()).toEqual({ status: 503, body: "<h1>Sorry</h1>" }),
  );
  await eventually(async () => expect(await site.type("docker logs shop-hook")).toMatch(/No node/));
  await site.type(
    `docker start ${nodes}`,
    "docker rm --force shop-hook",
    "npx pulumi config rm alertUrl",
  );
  await eventually(expectData);
});

test("Central logs: the collector has the balancer's lines", async () => {
  const commands = commandsIn("docs/lab-images.md", "Images with a Serf agent").slice(-3);
  await site.type(...commands);
  await eventually(async () => expect(await site.type(commands[2])).toMatch(/^\S+ ha /m));
  await expectData();
});

test("A test site: only visitors with the password get in", async () => {
  await site.type("npx scaling-lab passphrase");
  await site.follow("recipes", "A test site");
  expect((await site.get()).status).toBe(401);
  const authorization = `Basic ${btoa("visitor:open-sesame")}`;
  expect((await site.get("/", { authorization })).body).toContain("orders=2");
});

test("HTTPS, and then shared ports: the site has a certificate, and a preview has no warning", async () => {
  pebble = await Pebble.start({
    container: site.container,
    config: { namePrefix: "e2e-recipes-" },
    host: { engine },
  });
  await pebble.resolve((await site.type("npx pulumi stack output balancerAddress")).trim(), DOMAIN);
  site.write({ "../root.pem": pebble.root });
  await site.type(
    "npx pulumi config rm-all sitePassword tlsCertificate",
    `npx pulumi config set httpsPort ${httpsPort}`,
    `npx pulumi config set acmeServer ${pebble.server}`,
    "npx pulumi config set acmeRoot < ~/root.pem",
  );
  expect(await site.follow("your-app", "HTTPS")).toMatch(/^HTTP\S+ 200/m);
  await site.follow("server", "Several sites on one server");
  expect(await site.type(`curl -I -v https://${DOMAIN}`)).toMatch(
    /issuer: CN=Pebble[^]*HTTP\S+ 200/,
  );
  expect(await site.type("npx pulumi preview --expect-no-changes")).not.toContain("warning");
});

test("Back to Docker Compose: the rows and the files are there, and the worker works", async () => {
  await pebble?.stop();
  pebble = undefined;
  await site.follow("switching", "Back to Docker Compose");
  await eventually(expectData);
  expect(await site.type("docker compose exec -T web sh -c 'cat /files/photos/*'")).toBe("a photo");
  await site.order();
});
