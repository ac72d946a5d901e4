/** A site that runs with `docker compose up` takes the way of docs/your-app.md to HTTPS, and back. Its data stays. */
import { execFile } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { findFreePorts } from "../../../lib/checks/freePorts";
import { engine } from "../../support/checkout";
import { commandsIn } from "../../support/commandsIn";
import { eventually } from "../../support/observe";
import { Pebble } from "../../support/pebble";

/** The name of the folder. Docker Compose and `init` take it for their names. */
const NAME = "e2e-site-shop";
const checkout = resolve(__dirname, "../../..");
const page = join(checkout, "docs/your-app.md");
const SERVER = `use IO::Socket::INET; my $server = IO::Socket::INET->new(LocalPort => 8000, Listen => 9, ReuseAddr => 1);
while (my $client = $server->accept) { while (<$client>) { last if /^\\r?$/ }
print $client "HTTP/1.0 200 OK\\r\\n\\r\\n$ENV{GREETING}, ", \`cat /data/name\`; close $client }
`;
/** Ends with 0 when it is stopped, as databases do. */
const STORE = "$$SIG{TERM} = sub { exit 0 }; sleep 1 while 1";

let home: string;
let httpPort: number;
let httpsPort: number;
let pebble: Pebble | undefined;
const inspect = (name: string) => engine.getContainer(`${NAME}-${name}`).inspect();
const read = async () => (await fetch(`http://127.0.0.1:${httpPort}`)).text();

/** Runs a command in the folder of the site. The name of the document leads to this machine. */
async function type(command: string): Promise<string> {
  const adapted = command
    .replace("git+URL", join(home, "package.tgz"))
    .replace("shop.example.com", "shop.test")
    .replace("curl -I", `curl --silent --insecure --connect-to ::127.0.0.1:${httpsPort} -I`)
    .replace(/clean$/, "clean --yes");
  const env = {
    ...process.env,
    // `npm test` passes on the setting of .npmrc, which is only for the commands of a clone.
    npm_config_package: undefined,
    PULUMI_SKIP_CONFIRMATIONS: "true",
    XDG_STATE_HOME: join(home, "state"),
  };
  const options = { cwd: join(home, NAME), env, maxBuffer: 2 ** 26 };
  return (await promisify(execFile)("bash", ["-c", adapted], options)).stdout;
}

/** Types the commands below a heading of the page. @returns what the last one prints */
async function typeSection(heading: string): Promise<string> {
  let output = "";
  for (const command of commandsIn(page, heading)) output = await type(command);
  return output;
}

beforeAll(async () => {
  home = mkdtempSync(join(tmpdir(), "site-"));
  const { nodePorts, ...ports } = await findFreePorts(NAME);
  [httpPort, httpsPort] = [ports.httpPort, nodePorts + 19];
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
    "server.pl": SERVER,
    Dockerfile: `FROM ${image}\nCOPY server.pl /\nCMD ["perl", "/server.pl"]\n`,
    "compose.yaml": JSON.stringify({ services, volumes: { data: {} } }),
  })) {
    writeFileSync(join(home, NAME, file), text);
  }
  await type(`cd "${checkout}" && npm pack --silent --pack-destination "${home}"`);
  const archive = readdirSync(home).find((name) => name.endsWith(".tgz"))!;
  await type(`mv ../${archive} ../package.tgz && docker compose up --detach --build`);
  await type("docker compose exec -T store sh -c 'echo Alice >/data/name'");
});
afterAll(async () => {
  await type("npx scaling-lab clean").catch(() => undefined);
  await type("docker compose down --volumes --rmi local");
  // `clean` keeps the certificates.
  await type(`docker volume rm --force ${NAME}-heig-certificates`);
  rmSync(home, { recursive: true });
});

test("the site stays until the nodes run, and its data stays in use", async () => {
  expect(await read()).toBe("Hello, Alice\n");
  const store = await inspect("store-1");
  expect(await typeSection("Start")).toBe("Hello, Alice\n");
  const former = await inspect("web-1");
  const node = await inspect("s1");
  expect(former.State.Running).toBe(false);
  expect(former.State.FinishedAt > node.State.StartedAt).toBe(true);
  expect(await inspect("store-1")).toMatchObject({
    Id: store.Id,
    State: { StartedAt: store.State.StartedAt },
  });
});

test("it gets HTTPS", async () => {
  const container = (name: string) => engine.getContainer(`${NAME}-${name}`);
  pebble = await Pebble.start({ container, config: { namePrefix: `${NAME}-` }, host: { engine } });
  await pebble.resolve((await type("npx pulumi stack output balancerAddress")).trim(), "shop.test");
  await type(`npx pulumi config set acmeServer ${pebble.server}`);
  await type(`npx pulumi config set acmeRoot <<<"${pebble.root}"`);
  await type(`npx pulumi config set httpsPort ${httpsPort}`);
  expect(await typeSection("HTTPS")).toMatch(/^HTTP\S+ 200/);
});

test("a stopped store is a problem, and the next update starts it without a new migration", async () => {
  const before = await inspect("migration-1");
  await type("npx scaling-lab status");
  await type("docker compose stop store");
  await expect(type("npx scaling-lab status")).rejects.toMatchObject({
    stdout: expect.stringContaining("store is not well: Exited (0)") as string,
  });
  await type("npx pulumi up");
  expect((await inspect("store-1")).State.Running).toBe(true);
  expect((await inspect("migration-1")).State.StartedAt).toBe(before.State.StartedAt);
});

test("two commands lead back to Docker Compose", async () => {
  await pebble?.stop();
  await typeSection("Back to Docker Compose");
  await eventually(async () => expect(await read()).toBe("Hello, Alice\n"));
});
