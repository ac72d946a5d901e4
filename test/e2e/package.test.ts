/** The package, installed in a user's project. Runs the commands of the manual exactly as they are written there. */
import { execFile, execFileSync } from "node:child_process";
import { appendFileSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { get } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { text } from "node:stream/consumers";
import { promisify } from "node:util";
import { findStateWriter } from "../../lib/plan/dockerProvider";
import type { RecordedResource } from "../../lib/plan/stackState";
import { findOfficialProvider } from "../../tools/setup/officialProvider";
import { commandsIn } from "../support/commandsIn";
import { engine } from "../support/checkout";
import { pathWithCli, userEnvironment } from "../support/userEnvironment";

const checkout = resolve(__dirname, "../..");
const [first, ...others] = ["your-app.md", "updates.md"].flatMap((page) =>
  commandsIn(join(checkout, "docs", page)),
);
const [install, init] = first.split(" && ");

/**
 * The server is in Perl, which Debian's base image includes. `/` comes from the database, all other files from the
 * project's folder. The server takes a second to exit.
 */
const SERVER = `use IO::Socket::INET; $SIG{TERM} = sub { sleep 1; exit }; my $server = IO::Socket::INET->new(LocalPort => 8000, Listen => 9, ReuseAddr => 1);
while (my $client = $server->accept) {
  my (undef, $path) = split " ", <$client>;
  while (<$client>) { last if /^\\r?$/ }
  my $source = $path eq "/" ? IO::Socket::INET->new("db:9000") : -f "/site$path" && IO::File->new("/site$path");
  print $client $source ? ("HTTP/1.0 200 OK\\r\\n\\r\\n", <$source>) : "HTTP/1.0 404 Not Found\\r\\n\\r\\n";
  close $client }
`;
const DATABASE = `use IO::Socket::INET; $SIG{TERM} = sub { exit }; my $server = IO::Socket::INET->new(LocalPort => 9000, Listen => 9, ReuseAddr => 1);
while (my $client = $server->accept) { print $client "data"; close $client }
`;
const FILES = {
  // Pulumi's SDK does not accept this version, so npm installs the SDK below the package.
  "package.json": '{ "devDependencies": { "typescript": "7.1.2" } }',
  "server.pl": SERVER,
  "database.pl": DATABASE,
  Dockerfile: 'FROM debian:trixie-slim\nCOPY *.pl /\nEXPOSE 8000\nCMD ["perl", "/server.pl"]\n',
  "compose.yaml": `services:
  web: { build: ., ports: ["8000"], volumes: [".:/site"], depends_on: [db] }
  db: { build: ., command: perl /database.pl }
`,
};

let home: string;
let folder: string;
let archive: string;
async function run(command: string, cwd = folder): Promise<string> {
  const env = userEnvironment(home);
  const running = promisify(execFile)("sh", ["-ec", command], { cwd, env, maxBuffer: 2 ** 26 });
  running.child.stdin?.end("a secret");
  try {
    return (await running).stdout;
  } catch (error) {
    // Pulumi prints its errors to standard output.
    const { message, stdout } = error as Error & { stdout: string };
    throw new Error(`${message}\n${stdout}`, { cause: error });
  }
}
/** Fills in the manual's placeholder, and skips the confirmation of `rollback`. */
const fill = (command: string) =>
  command.replace("git+URL", `"${archive}"`).replace("scaling-lab rollback", "$& --yes");
const list = async (name = "") => {
  const containers = await engine.listContainers({ filters: { name: [`^/e2e-shop-${name}`] } });
  return containers.map(({ Id }) => Id);
};
const output = async (name: string) => (await run(`npx pulumi stack output ${name}`)).trim();

beforeAll(async () => {
  home = mkdtempSync(join(tmpdir(), "package-"));
  folder = join(home, "e2e-shop");
  mkdirSync(join(folder, "docs"), { recursive: true });
  for (const [name, content] of Object.entries(FILES)) writeFileSync(join(folder, name), content);
  const subject = ["-subj", "/CN=shop", "-keyout", "key.pem", "-out", "certificate.pem"];
  const options = { cwd: home, stdio: "ignore" } as const;
  execFileSync("openssl", ["req", "-x509", "-newkey", "rsa:2048", "-nodes", ...subject], options);
  const parts = ["certificate.pem", "key.pem"].map((file) =>
    readFileSync(join(home, file), "utf8"),
  );
  writeFileSync(join(folder, "certificate.pem"), parts.join(""));
  await run(`npm pack --pack-destination "${home}"`, checkout);
  archive = join(
    home,
    readdirSync(home).find((name) => name.endsWith(".tgz"))!,
  );
});
afterAll(() => rmSync(home, { recursive: true }));

test("before init, each command says what is missing", async () => {
  await run(fill(install));
  await expect(run("npx scaling-lab start")).rejects.toThrow(
    "create a project with: npx scaling-lab init",
  );
});

test("settings can be changed before the first start", async () => {
  const [guide] = /\S+your-app\.md/.exec(await run(fill(init)))!;
  expect(readFileSync(join(folder, guide), "utf8")).toContain("\n## Behind the balancer\n");
  expect(await run("npx pulumi config get nodeCount")).toBe("1\n");
  const server = createServer().listen(0);
  const { port } = server.address() as AddressInfo;
  server.close();
  await run(`npx pulumi config set httpsPort ${port}`);
});

const rebuildAt = others.findIndex((command) => command.includes("--replace"));

test.each(others.slice(0, rebuildAt))("%s", (command) => run(fill(command)));

test("the manual's command rebuilds the images without the cache", async () => {
  // This layer installs Debian's packages.
  const readLayer = async () => {
    const { Image } = await engine.getContainer("e2e-shop-ha").inspect();
    return (await engine.getImage(Image).inspect()).RootFS.Layers![2];
  };
  const before = await readLayer();
  // The rollback below needs a previous version.
  appendFileSync(join(folder, "Dockerfile"), "ENV VERSION=2\n");
  await run(others[rebuildAt]);
  expect(await readLayer()).not.toBe(before);
});

test.each(others.slice(rebuildAt + 1))("%s", (command) => run(fill(command)));

test("the application serves with its database and HTTPS, and cannot read the Pulumi state", async () => {
  const url = await output("url");
  expect(await (await fetch(url)).text()).toBe("data");
  expect((await fetch(`${url}/compose.yaml`)).status).toBe(200);
  const files = readdirSync(join(folder, ".pulumi-state"), { encoding: "utf8", recursive: true });
  expect(files).toContain("passphrase");
  for (const file of files) {
    expect([file, (await fetch(`${url}/.pulumi-state/${file}`)).status]).toEqual([file, 404]);
  }
  const address = await output("httpsUrl");
  const status = await new Promise((resolve, reject) =>
    get(address, { rejectUnauthorized: false }, (response) => {
      response.resume();
      resolve(response.statusCode);
    }).on("error", reject),
  );
  expect(status).toBe(200);
});

test("after `start`, plain `pulumi` has a selected stack, even if the state had none", async () => {
  await run("npx pulumi stack unselect && npx scaling-lab start");
  const variables = `PATH='${pathWithCli()}' PULUMI_CONFIG_PASSPHRASE_FILE=.pulumi-state/passphrase`;
  expect(await run(`${variables} pulumi stack --show-name`)).toBe("dev\n");
});

test("the official Docker provider manages the stack if it is installed", async () => {
  const { deployment } = JSON.parse(await run("npx pulumi stack export")) as {
    deployment: { resources: RecordedResource[] };
  };
  const expected = findOfficialProvider() ? "official" : "fallback";
  expect(findStateWriter(deployment.resources)).toBe(expected);
});

test("clean stops all nodes at the same time, also from a subfolder", async () => {
  const nodes = await list("s[0-9]");
  expect(nodes).toHaveLength(3);
  const since = Date.now() / 1000;
  await run("npx scaling-lab clean --yes", join(folder, "docs"));
  expect(await list()).toEqual([]);
  // Each node gets SIGTERM before the first one exits.
  const filters = { event: ["kill", "die"], container: nodes };
  const events = await engine.getEvents({ since, until: Date.now() / 1000, filters });
  const actions = (await text(events))
    .trim()
    .split("\n")
    .map((line) => (JSON.parse(line) as { Action: string }).Action);
  expect(actions.slice(0, 3)).toEqual(["kill", "kill", "kill"]);
});
