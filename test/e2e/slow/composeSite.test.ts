/** Follows docs/your-app.md: migrates from Docker Compose, adds HTTPS, and migrates back. The data must survive. */
import { execFile } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { promisify } from "node:util";
import { findFreePorts } from "../../../lib/checks/freePorts";
import { engine } from "../../support/lab/checkout";
import { commandsIn } from "../../support/manual/commandsIn";
import { buildSubnetCommand } from "../../support/projects/freeSubnet";
import { eventually } from "../../support/lab/observe";
import { Pebble } from "../../support/engine/pebble";
import { readScript } from "../../support/servers/perl";

/** The name of the project's folder, from which Docker Compose and `init` derive their names. */
const NAME = "e2e-site-shop";
const checkout = resolve(__dirname, "../../..");
const page = join(checkout, "docs/your-app.md");
const WEB = ["perl", "/server.pl", "--no-term-handler", "--append=/data/name", "{GREETING}, "];
/** Exits with 0 when it is stopped, as databases do. */
const STORE = "$$SIG{TERM} = sub { exit 0 }; sleep 1 while 1";

let home: string;
let httpPort: number;
let httpsPort: number;
let subnetCommand: string;
let pebble: Pebble | undefined;
const inspect = (name: string) => engine.getContainer(`${NAME}-${name}`).inspect();
const read = async () => (await fetch(`http://127.0.0.1:${httpPort}`)).text();

/** Runs a command in the site's folder. The domain of the manual is redirected to this machine. */
async function run(command: string): Promise<string> {
  const adapted = command
    .replace("git+URL", join(home, "package.tgz"))
    .replace("shop.example.com", "shop.test")
    .replace("curl -I", `curl --silent --insecure --connect-to ::127.0.0.1:${httpsPort} -I`)
    .replace("npx scaling-lab start", `${subnetCommand} && $&`)
    .replace(/clean$/, "clean --yes");
  const env = {
    ...process.env,
    // `npm test` passes on the setting of .npmrc, which is only for the commands of a clone.
    npm_config_package: undefined,
    PULUMI_SKIP_CONFIRMATIONS: "true",
    XDG_STATE_HOME: join(home, "state"),
  };
  // The first command of the page creates this folder.
  const infra = join(home, NAME, "infra");
  const options = { cwd: existsSync(infra) ? infra : dirname(infra), env, maxBuffer: 2 ** 26 };
  return (await promisify(execFile)("bash", ["-ec", adapted], options)).stdout;
}

/** Runs the commands below a heading of the page. @returns the output of the last one */
async function runSection(heading: string): Promise<string> {
  let output = "";
  for (const command of commandsIn(page, heading)) output = await run(command);
  return output;
}

beforeAll(async () => {
  home = mkdtempSync(join(tmpdir(), "site-"));
  const ports = await findFreePorts(NAME);
  subnetCommand = await buildSubnetCommand(NAME);
  httpPort = ports.httpPort;
  httpsPort = ports.nodePorts + 19;
  const image = "debian:trixie-slim";
  const services = {
    web: {
      build: ".",
      environment: ["GREETING"],
      ports: [`127.0.0.1:${httpPort}:8000`],
      volumes: ["data:/data:ro"],
      depends_on: { migration: { condition: "service_completed_successfully" } },
    },
    migration: { image, command: "true" },
    store: { image, command: ["perl", "-e", STORE], volumes: ["data:/data"] },
  };
  mkdirSync(join(home, NAME));
  for (const [file, text] of Object.entries({
    ".env": "GREETING=Hello\n",
    "server.pl": readScript("http.pl"),
    Dockerfile: `FROM ${image}\nCOPY server.pl /\nCMD ${JSON.stringify(WEB)}\n`,
    "compose.yaml": JSON.stringify({ services, volumes: { data: {} } }),
  })) {
    writeFileSync(join(home, NAME, file), text);
  }
  await run(`cd "${checkout}" && npm pack --silent --pack-destination "${home}"`);
  const archive = readdirSync(home).find((name) => name.endsWith(".tgz"))!;
  await run(`mv ../${archive} ../package.tgz && docker compose up --detach --build`);
  await run("docker compose exec -T store sh -c 'echo Alice >/data/name'");
});
afterAll(() => pebble?.stop());
afterAll(async () => {
  await run("npx scaling-lab clean").catch(() => undefined);
  await run("docker compose down --volumes --rmi local");
  // `clean` keeps the certificates.
  await run(`docker volume rm --force ${NAME}-heig-certificates`);
  rmSync(home, { recursive: true });
});

let originalStore: Awaited<ReturnType<typeof inspect>>;
let startOutput: string;
beforeAll(async () => {
  expect(await read()).toBe("Hello, Alice\n");
  originalStore = await inspect("store-1");
  startOutput = await runSection("Start");
});

test("the original container serves until the nodes run, and the store is not restarted", async () => {
  expect(startOutput).toBe("Hello, Alice\n");
  const original = await inspect("web-1");
  const node = await inspect("s1");
  expect(original.State.Running).toBe(false);
  expect(original.State.FinishedAt > node.State.StartedAt).toBe(true);
  expect(await inspect("store-1")).toMatchObject({
    Id: originalStore.Id,
    State: { StartedAt: originalStore.State.StartedAt },
  });
});

test("the manual's commands enable HTTPS", async () => {
  const container = (name: string) => engine.getContainer(`${NAME}-${name}`);
  pebble = await Pebble.start({ container, config: { namePrefix: `${NAME}-` }, host: { engine } });
  await pebble.resolve((await run("npx pulumi stack output balancerAddress")).trim(), "shop.test");
  await run(`npx pulumi config set acmeServer ${pebble.server}`);
  await run(`npx pulumi config set acmeRoot <<<"${pebble.root}"`);
  await run(`npx pulumi config set httpsPort ${httpsPort}`);
  expect(await runSection("HTTPS")).toMatch(/^HTTP\S+ 200/);
});

test("status reports a stopped store, and the next update starts it without rerunning the migration", async () => {
  const before = await inspect("migration-1");
  await run("npx scaling-lab status");
  await run("docker compose stop store");
  await expect(run("npx scaling-lab status")).rejects.toMatchObject({
    stdout: expect.stringContaining("store is unhealthy: Exited (0)") as string,
  });
  await run("npx pulumi up");
  expect((await inspect("store-1")).State.Running).toBe(true);
  expect((await inspect("migration-1")).State.StartedAt).toBe(before.State.StartedAt);
});

test("the manual's commands migrate back to Docker Compose", async () => {
  await pebble?.stop();
  pebble = undefined;
  await runSection("Back to Docker Compose");
  await eventually(async () => expect(await read()).toBe("Hello, Alice\n"));
});
