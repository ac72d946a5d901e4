/** The ways to start a site with Docker Compose, and what the switch makes of each. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { findFreePorts, findFreeSubnet } from "../../../../../lib/checks/freePorts";
import { writeStackConfig } from "../../../../../tools/stack/stackConfig";
import { scenario } from "../../../../support/jest/scenario";
import { engine } from "../../../../support/lab/checkout";
import {
  IDLE,
  INIT,
  PASSWORD,
  PRODUCTION,
  ProductionSite,
  START,
} from "../../../../support/projects/productionSite";
import { listRemovalCommands } from "../../../../support/manual/lostState";
import { removeByPrefix } from "../../../../support/projects/realSite";

const NAME = "e2e-ways";
const up = (options = "") => `docker compose ${options} up -d`;
const override = (services: object, sections = {}) =>
  `echo '${JSON.stringify({ services, ...sections })}' >compose.override.yaml`;
const IN_FOLDER = "mkdir deploy; cp compose.yaml deploy";
const RENAMED = "mv compose.yaml compose.live.yaml";
const DOCKERFILE = "printf 'FROM debian:trixie-slim\\nEXPOSE 8000' >Dockerfile";

const site = new ProductionSite(NAME);
beforeAll(async () => {
  await site.create();
  await site.install();
});
beforeEach(async () => {
  await removeByPrefix(NAME);
  await site.writeProject();
});
afterAll(() => site.removeSite());

test.each([
  ["-f a -f b", up(PRODUCTION), "COMPOSE_FILE=compose.yaml:compose.prod.yaml"],
  ["-f prod", `cp compose.yaml p.yaml; ${up("-f p.yaml")}`, "COMPOSE_FILE=p.yaml"],
  ["-f compose.yaml", up("-f compose.yaml"), "web: environment.MODE"],
  ["--env-file", up("--env-file .env.prod"), "ln -s .env.prod"],
  ["--env-file beside .env", `echo A=1 >.env; ${up("--env-file .env.prod")}`, "site.yaml"],
  [
    "a required --env-file",
    `sed -i 's/:-untitled/:?/' compose.yaml; ${up("--env-file .env.prod")}`,
    "ln -s",
  ],
  ["-p", up(`-p ${NAME}-live`), `COMPOSE_PROJECT_NAME=${NAME}-live`],
  ["-p, beside leftovers", `docker compose create; ${up(`-p ${NAME}-live`)}`, "with other volumes"],
  [
    "profiles in the env file",
    `sed -i 1iCOMPOSE_PROFILES=jobs .env.prod; ${up(`${PRODUCTION} --env-file .env.prod`)}`,
    "COMPOSE_PROFILES=jobs",
  ],
  ["-p, stopped", `docker compose -p ${NAME}-live create`, "with other volumes"],
  ["-f, stopped", `${up(PRODUCTION)}; docker compose stop`, "the mount at /data"],
  [
    "--project-directory",
    `${IN_FOLDER}; ${up("--project-directory . -f deploy/compose.yaml")}`,
    "site.yaml",
  ],
  [
    "a file in a folder",
    `${IN_FOLDER}; rm *.yaml; ${up(`-p ${NAME} -f deploy/compose.yaml`)}`,
    "project_directory: deploy",
  ],
  ["a space in a name", `cp compose.yaml 'a b.yaml'; ${up("-f 'a b.yaml'")}`, "-f 'a b.yaml'"],
  [
    "no default file",
    `${RENAMED}; ${up("-f compose.live.yaml")}`,
    "COMPOSE_FILE=compose.live.yaml",
  ],
  [
    "a file beside a Dockerfile",
    `${RENAMED}; ${DOCKERFILE}; ${up("-f compose.live.yaml")}`,
    "would not be read",
  ],
  [
    "an additional service",
    `${override({ backup: IDLE })}; mv compose.override.yaml compose.prod.yaml; ${up(PRODUCTION)}`,
    "backup: the service is missing",
  ],
])("a site started with %s is refused until its remedy is applied", async (_, command, text) => {
  await site.run(command);
  const before = await site.listContainerStates();
  const refusal = await site.fail(INIT);
  expect(refusal).toContain(text);
  expect(refusal).not.toMatch(new RegExp(`${PASSWORD}|\\bdown\\b`));
  expect(existsSync(join(site.folder, "infra/Pulumi.yaml"))).toBe(false);
  await site.followRemedy(refusal);
  expect(await site.type(INIT)).not.toMatch(/warning: (?!app: this deploys)/);
  expect(await site.listContainerStates()).toEqual(before);
});

test.each([
  [
    "a shell variable",
    `PASSWORD=${PASSWORD} ${up()}`,
    "db: environment.PASSWORD",
    "cp .env.prod .env; sed -i /TITLE/d .env",
  ],
  [
    "a container from an earlier command",
    `${up()}; ${up(PRODUCTION)} web; echo COMPOSE_FILE=compose.yaml:compose.prod.yaml >.env`,
    "`up -d --build`",
    `${up(PRODUCTION)} --build`,
  ],
  ["an edited value", `${up()}; echo TITLE=new >.env`, "web: environment.TITLE", up()],
  [
    "an edited image",
    `${up()}; sed -i s/trixie/x/ compose.yaml`,
    "db: image",
    "sed -i s/:x-/:trixie-/ compose.yaml",
  ],
  ["deleted files", `${up(PRODUCTION)}; rm compose.prod.yaml`, "db: the mount at /data", up()],
  [
    "another site from the folder",
    up(`-p ${NAME}-test`),
    "with Docker Compose first",
    `docker compose -p ${NAME}-test stop; ${up()}`,
  ],
  [
    "./ in COMPOSE_FILE",
    `${RENAMED}; echo COMPOSE_FILE=./compose.live.yaml:./compose.prod.yaml >.env`,
    "without ./",
    "sed -i 's|\\./||g' .env",
  ],
])("%s is refused, and has a way out", async (_, command, text, wayOut) => {
  await site.run(command);
  const refusal = await site.fail(INIT);
  expect(refusal).toContain(text);
  expect(refusal).not.toContain(PASSWORD);
  await site.run(wayOut);
  await site.type(INIT);
});

test.each([
  ["--profile", up("--profile jobs"), "COMPOSE_PROFILES"],
  ["--scale", `${up()} --scale db=3`, "db runs 3 containers, but will have 1"],
  [
    "an unreadable file",
    `rm *.override.yaml; cp compose.yaml p.yaml; ${up("-f p.yaml")}; rm p.yaml`,
    "were not compared",
  ],
  [
    "a service only for development",
    `${override({ mail: IDLE })}; ${up("-f compose.yaml")}`,
    "mail will be started",
  ],
  [
    "a separate file",
    `${override({ cron: IDLE })}; mv *.override.yaml p.yaml; ${up()}; ${up("-f p.yaml")}`,
    "cron is not among",
  ],
  ["an unused file beside a Dockerfile", `${RENAMED}; ${DOCKERFILE}`, "and not compose.live.yaml"],
])("%s is a warning", async (_, command, text) => {
  await site.run(command);
  expect((await site.type(INIT)).replaceAll("\n  ", " ")).toMatch(new RegExp(`warning: .*${text}`));
});

const UNUSUAL = {
  web: {
    env_file: ".env.prod",
    secrets: ["key"],
    environment: ["UNSET", "PRICE=$$5"],
    volumes: ["./deploy/:/srv/"],
  },
  side: { ...IDLE, volumes_from: ["db"], network_mode: "service:db" },
};

test.each([
  ["no options", up()],
  [
    "additions",
    `${up()}; ${override({ web: { environment: ["A=1"], volumes: ["./deploy:/srv"] } })}`,
  ],
  [
    "secrets and shared namespaces",
    `${override(UNUSUAL, { secrets: { key: { file: ".env.prod" } } })}; ${up()}`,
  ],
  [
    "a linked folder",
    `${override({ db: { volumes: ["./deploy:/srv"] } })}; ln -sfn "$PWD" ../link; cd ../link; ${up(`-p ${NAME}`)}`,
  ],
  [
    "another checkout",
    `${DOCKERFILE}; ${override({ side: { build: "." } })}; mkdir ../other; cp *.yaml Dockerfile ../other; cd ../other; ${up(`-p ${NAME}`)}`,
  ],
  [
    "a Dockerfile, and an unrelated project below it",
    `${IN_FOLDER}; rm *.yaml; ${DOCKERFILE}; cd deploy; ${up(`-p ${NAME}-tools`)}`,
  ],
  ["a copied env file", `${up("--env-file .env.prod")}; cp .env.prod .env`],
  ["a one-off container", `docker compose ${PRODUCTION} run -d db`],
])("a site with %s passes without a warning", async (_, command) => {
  await site.run(command);
  expect(await site.type(INIT)).not.toContain("warning");
});

test("init works without an engine", async () => {
  expect(await site.type(`DOCKER_HOST=unix://${site.home}/none.sock ${INIT}`)).toContain("Reading");
});

test("after a lost state, the stopped original container does not block the new deployment", async () => {
  site.edit("compose.yaml", /.*\/anonymous\n/, "");
  await site.run(up());
  await site.init();
  await site.type(START, "rm -r .pulumi-state");
  site.write({ ".env": "TITLE=edited" });
  await site.type(listRemovalCommands().join("\n"));
  expect(await site.readPage()).toBe("development edited ");
});

scenario("the check does not stand in the way", (test) => {
  test.step("appProject with the name of the running project is refused", async () => {
    await site.run(`${override({ db: { volumes: ["./deploy:/srv"] } })}; ${up()}`);
    await site.init();
    site.configure({ appProject: NAME });
    expect(await site.fail(START)).toMatch(/db: .*the mount at \/srv[^]*config rm appProject/);
    await site.type("npx pulumi config rm appProject");
  });

  test.step("a second stack runs beside the original containers", async () => {
    const copy = `${NAME}-copy`;
    await site.type("npx pulumi stack init copy --copy-config-from dev --no-select");
    const subnet = await findFreeSubnet(engine, copy);
    const settings = {
      ...(await findFreePorts(copy)),
      appProject: copy,
      namePrefix: `${copy}-`,
      subnet,
    };
    for (const [key, value] of Object.entries(settings)) {
      writeStackConfig("copy", key, String(value), join(site.folder, "infra"));
    }
    expect(await site.type(`${START} --stack copy`)).toContain("The site is up");
    await site.type("npx scaling-lab clean --yes --volumes --stack copy");
  });

  test.step("a failed and then an interrupted switch can be repeated", async () => {
    site.configure({ appPort: 9, readyTimeout: 10 });
    expect(await site.fail(START)).toContain("started by Docker Compose");
    site.configure({ appPort: 8000, readyTimeout: 60 });
    site.write({ ".env": "TITLE=repeated" });
    await site.interrupt(START, "SIGKILL", async () => {
      expect((await site.container("s1").inspect()).Config.Env).toContain("TITLE=repeated");
    });
    await site.type(START);
    expect(await site.readPage()).toBe("none repeated ");
  });

  test.step("clean, an edit and start work, although the original containers remain", async () => {
    await site.type("npx scaling-lab clean --yes");
    expect(await site.listContainerStates()).toHaveLength(2);
    site.write({ ".env": "TITLE=edited\nPASSWORD=edited" });
    site.edit("infra/Pulumi.dev.yaml", "config:\n", `config:\n  ${NAME}:appEnv:\n    MODE:\n`);
    await site.type(START);
    expect(await site.readPage()).toBe(" edited ");
  });

  test.step("after a return to Compose with other files, the check applies again", async () => {
    await site.type("npx scaling-lab clean --yes");
    await site.run(`${up(PRODUCTION)}; docker compose stop`);
    await site.followRemedy(await site.fail(START));
  });

  test.step("review reads an include without its env file, and notes that a branch is behind", async () => {
    const include = [{ path: ["compose.yaml", "compose.prod.yaml"], env_file: ".env.server" }];
    site.write({ "site.yaml": JSON.stringify({ name: NAME, include }), ".gitignore": ".env*\n" });
    site.configure({ app: "../site.yaml" });
    await site.commit();
    await site.run("sed -i s/live/other/ compose.prod.yaml");
    await site.commit();
    const ahead = await site.fail("npx scaling-lab review main~ --stack dev");
    expect(ahead).toContain("Data at risk");
    expect(ahead).not.toContain("is behind");
    const behind = await site.fail("npx scaling-lab review main --head main~ --stack dev");
    expect(behind).toContain("This branch is behind `main`");
  });
});
