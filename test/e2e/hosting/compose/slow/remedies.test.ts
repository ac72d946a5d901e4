/** Follows each remedy of a refused switch, until the site serves with its data. */
import { readFileSync } from "node:fs";
import { parseCommands } from "../../../../support/manual/commandsIn";
import { IDLE, INIT, ProductionSite, START } from "../../../../support/projects/productionSite";
import { removeByPrefix } from "../../../../support/projects/realSite";

const SECTION = "If the switch is refused";
const section = readFileSync("docs/switching.md", "utf8")
  .split(`## ${SECTION}\n`)[1]
  .split("\n## ")[0];
const DEPLOY_WITH_COMPOSE = parseCommands(section, /^ *```shell\n([^]*?)^ *```/gm).join("\n");

const site = new ProductionSite("e2e-remedy");
beforeAll(async () => {
  await site.create();
  await site.install();
});
beforeEach(async () => {
  await removeByPrefix(site.name);
  await site.writeProject();
  await site.run("rm -f .dockerignore");
});
afterAll(() => site.removeSite());

async function startWithData(command = "docker compose up -d"): Promise<void> {
  await site.run(command);
  await site.type("docker exec shop-db-1 sh -c 'printf 42 >/data/rows'");
}

async function switchSite(): Promise<string> {
  await site.init();
  return site.type(START);
}

test("after a pull with new code, a new value and a new service, the site serves before and after the switch", async () => {
  const writeVersion = (title: string, services = {}) => {
    const build = { dockerfile_inline: "FROM debian:trixie-slim\nCOPY . /app" };
    const entrypoint = ["sh", "/app/deploy/start.sh"];
    const web = { build, image: `${site.name}-web`, entrypoint, depends_on: Object.keys(services) };
    const checks = Object.keys(services).map((name) => `getent hosts ${name} && `);
    site.write({
      ".env": `TITLE=${title}`,
      "compose.override.yaml": JSON.stringify({ services: { web, ...services } }),
      "deploy/start.sh": `[ "$TITLE" = ${title} ] && ${checks.join("")}exec "$@"`,
    });
  };
  writeVersion("first");
  await startWithData("echo infra >.dockerignore; docker compose up -d --build; rm .dockerignore");
  writeVersion("pulled", { cache: IDLE });
  expect(await site.fail(INIT)).toMatch(/Add the line infra to .*\n.*`up -d --build`/);

  await site.run(DEPLOY_WITH_COMPOSE);
  expect(await site.type("docker exec shop-web-1 ls /app")).not.toContain("infra");
  await switchSite();
  expect(await site.readPage()).toBe("none pulled 42");
});

test("a value with a dollar sign survives the switch once it has single quotes", async () => {
  // The container gets the value that docker-compose 1 reads from the line without quotes.
  site.write({ ".env": "TITLE='a8$k2x^q'" });
  await startWithData();
  site.write({ ".env": "TITLE=a8$k2x^q" });
  const before = await site.listContainerStates();
  const refusal = await site.fail(INIT);
  expect(refusal).toMatch(/`\$` in TITLE[^]*single quotes/);
  expect(refusal).not.toMatch(/a8|k2x/);
  expect(await site.listContainerStates()).toEqual(before);

  site.edit(".env", /=(.*)/, "='$1'");
  await switchSite();
  expect(await site.readPage()).toBe("development a8$k2x^q 42");
});

test("a value with a dollar sign that was changed on purpose is deployed", async () => {
  site.write({ ".env": "TITLE='old$key'" });
  await startWithData();
  site.write({ ".env": "TITLE='new$key'" });
  expect(await site.fail(INIT)).toMatch(/on purpose[^]*`up -d --build`/);

  await site.run(DEPLOY_WITH_COMPOSE);
  await switchSite();
  expect(await site.readPage()).toBe("development new$key 42");
});

test("without its development containers, a laptop deploys the default files and keeps its volumes", async () => {
  await site.run("mv compose.override.yaml compose.dev.yaml");
  await startWithData("docker compose -f compose.yaml -f compose.dev.yaml up -d");
  await site.run("docker compose stop");
  const refusal = await site.fail(INIT);
  expect(refusal).toContain(SECTION);

  await site.run(`${/started with:\n(.*)/.exec(refusal)![1]} down`);
  await switchSite();
  expect(await site.readPage()).toBe("none untitled 42");
});

test("a new override file is deployed, and the switch names a service that it replaces", async () => {
  await site.run("mv compose.override.yaml override.txt");
  await startWithData();
  await site.run("mv override.txt compose.override.yaml");
  expect(await site.fail(INIT)).toContain(SECTION);

  await site.run(DEPLOY_WITH_COMPOSE);
  site.edit("compose.yaml", /^( +)PASSWORD:/m, "$1ADDED: a\n$&");
  // In this project, db has the image of the web service.
  expect(await switchSite()).toContain("Done: replaced the worker db.");
  expect(await site.readPage()).toBe("development untitled 42");
});
