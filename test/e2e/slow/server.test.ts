/** Deploys to a server: runs each command of docs/server.md exactly as it is written there, and the page's workflow. */
import { execFile } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { findFreePorts } from "../../../lib/checks/freePorts";
import { commandsIn } from "../../support/commandsIn";
import { eventually } from "../../support/observe";
import { startServer } from "../../support/remoteServer";
import { listSteps } from "../../support/workflow";

const checkout = resolve(__dirname, "../../..");
/** Replaces the name of the project in the document. */
const NAME = "e2e-server";
const document = join(checkout, "docs/server.md");

/** Responds with the file `page` of the image, the file `note` of a volume, and a name from the database. */
const APP = `use IO::Socket::INET; $SIG{TERM} = sub { exit };
my $server = IO::Socket::INET->new(LocalPort => 8000, Listen => 9, ReuseAddr => 1);
while (my $client = $server->accept) {
  while (<$client>) { last if /^\\r?$/ }
  my $name = \`psql -h db -U postgres -Atc 'select name from customer' 2>&1\`;
  print $client "HTTP/1.0 200 OK\\r\\n\\r\\n", \`cat /page /files/note 2>&1\`, $name; close $client }
`;
const DATABASE = `#!/bin/sh
PATH=$PATH:$(echo /usr/lib/postgresql/*/bin)
[ -e /data/PG_VERSION ] || { initdb -D /data -U postgres && echo "host all all all trust" >>/data/pg_hba.conf; }
exec postgres -D /data -h "*"
`;
const FILES = {
  "app.pl": APP,
  database: DATABASE,
  page: "first\n",
  Dockerfile: `FROM debian:trixie-slim
RUN apt-get update && apt-get install -y --no-install-recommends postgresql && install -d -o postgres /data /files
USER postgres
COPY --chmod=755 database /
COPY app.pl page /
CMD ["perl", "/app.pl"]
`,
  ".dockerignore": ".git\n",
  "compose.yaml": `services:
  web: { build: ., ports: ["8000"], volumes: ["files:/files", ".:/site:ro"], depends_on: [db] }
  db: { build: ., command: /database, volumes: ["data:/data"], restart: unless-stopped }
volumes: { data: {}, files: {} }
`,
};

const adapt = (text: string) => text.replace(/\bshop\b/g, NAME);

let folder: string;
let shop: string;
let removeServer: () => void;

/** The commands of the document that have run. */
const executed = new Set<string>();

/** Starts a command as a user types it, or as the runner of a workflow does. */
function start(command: string, env: NodeJS.ProcessEnv = {}, cwd = shop) {
  executed.add(command);
  const adapted = adapt(command)
    .replace("git+URL", join(folder, "package.tgz"))
    .replace("PROJECT_URL", join(folder, "origin"))
    .replace("BRANCH", "more-nodes");
  const options = {
    cwd,
    env: {
      ...process.env,
      PATH: `${join(folder, "bin")}:${process.env.PATH}`,
      // `npm test` passes on the setting of .npmrc, which is only for the commands of a clone.
      npm_config_package: undefined,
      XDG_STATE_HOME: join(folder, "state"),
      ...env,
    },
    maxBuffer: 2 ** 26,
  };
  return promisify(execFile)("bash", ["-e", "-c", adapted], options);
}

async function runCommand(...command: Parameters<typeof start>): Promise<string> {
  const running = start(...command);
  running.child.stdin!.end();
  const { stdout, stderr } = await running;
  return stdout + stderr;
}

/** Waits until a command has printed a text, or has exited. */
function awaitOutput(running: ReturnType<typeof start>, text: string): Promise<unknown> {
  let printed = "";
  const isPrinted = new Promise((resolve) =>
    running.child.stdout!.on("data", (chunk: string) => {
      printed += chunk;
      if (printed.includes(text)) resolve(true);
    }),
  );
  return Promise.race([isPrinted, running]);
}

/** Runs all commands below a heading of the document. */
async function runSection(heading: string): Promise<string> {
  const outputs: string[] = [];
  for (const command of commandsIn(document, heading)) outputs.push(await runCommand(command));
  return outputs.join("");
}

/** Runs the workflow of the document, up to the first step that fails. */
async function runJob(event: "pull_request" | "push", commit: string) {
  const HOME = mkdtempSync(join(folder, "runner-"));
  const GITHUB_STEP_SUMMARY = join(HOME, "summary");
  const runnerEnv = {
    HOME,
    GITHUB_SHA: commit,
    GITHUB_REF: "refs/pull/1/merge",
    GITHUB_STEP_SUMMARY,
  };
  const readSecret = (name: string) => readFileSync(join(folder, "secrets", name), "utf8");
  writeFileSync(GITHUB_STEP_SUMMARY, "");
  let log = "";
  let failure: unknown;
  try {
    for (const { run, env } of listSteps(document, event, readSecret)) {
      log += await runCommand(run, { ...env, PROJECT: adapt(env.PROJECT), ...runnerEnv }, HOME);
    }
  } catch (error) {
    failure = error;
  }
  return { failure, log, summary: readFileSync(GITHUB_STEP_SUMMARY, "utf8") };
}

let url: string;
const read = async () => (await fetch(url)).text();
const onServer = (command: string) => runCommand(`ssh me@server '${command}'`);

/** Commits another page. @returns the commit */
async function commit(page: string): Promise<string> {
  writeFileSync(join(shop, "page"), `${page}\n`);
  await runCommand(`git commit --quiet --all -m "${page}"`);
  return (await runCommand("git rev-parse HEAD")).trim();
}

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), `${NAME}-`));
  shop = join(folder, "laptop", NAME);
  mkdirSync(shop, { recursive: true });
  const { adminPort } = await findFreePorts(`${NAME}-ssh`);
  removeServer = startServer(NAME, folder, adminPort);
  for (const [name, content] of Object.entries(FILES)) writeFileSync(join(shop, name), content);
  await runCommand(`npm pack --silent --pack-destination "${folder}"`, {}, checkout);
  const archive = readdirSync(folder).find((name) => name.endsWith(".tgz"))!;
  await runCommand(
    `mv "${folder}/${archive}" "${folder}/package.tgz"; git init --bare -b main "${folder}/origin"`,
  );
  await runCommand("git init -b main; git config user.name a; git config user.email a@b");
  await runCommand(`npm install --save-dev git+URL && npx scaling-lab init --yes`);
  // The first setting creates the stack `dev`, as the first start on this computer does.
  await runCommand("npx pulumi config set nodeCount 2");
  await runCommand(
    `git add --all; git commit -m first; git remote add origin PROJECT_URL; git push -u origin main`,
  );
});
afterAll(async () => {
  await onServer("cd shop && npx scaling-lab clean --yes --stack server");
  await onServer("cd shop && docker compose down --volumes --rmi local");
  removeServer();
  rmSync(folder, { recursive: true });
});

test("after the first deployment, the site responds", async () => {
  await runSection("The first deployment");
  url = (await onServer("cd shop && npx pulumi stack output url --stack server")).trim();
  expect(await read()).toMatch(/^first\n/);
});

test("the next deployment deploys the newest commit", async () => {
  await runCommand("git push origin main:more-nodes");
  await commit("second");
  await runSection("The next deployments");
  expect(await read()).toMatch(/^second\n/);
});

test("a workflow deploys each merge, and an older commit changes nothing", async () => {
  await runSection("Deploy after each merge");
  const older = await commit("third");
  const newest = await commit("fourth");
  await runCommand("git push");
  expect((await runJob("push", newest)).failure).toBeUndefined();
  expect(await read()).toMatch(/^fourth\n/);
  const again = await runJob("push", older);
  expect(again.failure).toBeUndefined();
  expect(again.log).toContain('"fourth"');
  expect(await read()).toMatch(/^fourth\n/);
  // The workflow's ssh key allows no other command.
  const runner = readdirSync(folder).find((name) => name.startsWith("runner-"))!;
  const other = runCommand("ssh me@server touch shop/file", { HOME: join(folder, runner) });
  await expect(other).rejects.toThrow("This key allows only these commands:");
  expect(await onServer("cd shop && git status --short")).toBe("");
});

test("the workflow shows what a pull request would change, and changes nothing", async () => {
  await runCommand(
    "git switch --create pull-request && npx pulumi config set nodeCount 3 --stack server",
  );
  // Another port needs a new balancer.
  await runCommand("npx pulumi config set adminPort 0 --stack server");
  const head = await commit("fifth");
  await runCommand("git push origin HEAD:refs/pull/1/merge; git switch main");
  const before = await runCommand(`docker ps --quiet --filter name=${NAME}-`);
  const { failure, summary } = await runJob("pull_request", head);
  expect(failure).toBeUndefined();
  expect(summary).toMatch(/^ +\+ +server s3 /m);
  expect(summary).toMatch(/^ +~ .*ComposeImage: \(update\)/m);
  expect(summary).toContain("Interruption: nobody can open the site");
  expect(await runCommand(`docker ps --quiet --filter name=${NAME}-`)).toBe(before);
  expect(await read()).toMatch(/^fourth\n/);
  expect(await onServer("cd shop && git status --short && git worktree list | wc -l")).toBe("1\n");
  // Without a change, previewing from a copy of the project must not show one.
  await runCommand("git push --force origin main:refs/pull/1/merge");
  expect((await runJob("pull_request", head)).summary).toMatch(/Resources:\n +\d+ unchanged\n/);
});

test("if the preview of a pull request fails, the job fails, and its summary has the reason", async () => {
  await runCommand(
    "git switch --create broken && npx pulumi config set nodeCount 0 --stack server",
  );
  const head = await commit("broken");
  await runCommand("git push --force origin HEAD:refs/pull/1/merge; git switch main");
  const { failure, summary } = await runJob("pull_request", head);
  expect(failure).toBeDefined();
  expect(summary).toContain("nodeCount: got 0");
});

test("a deployment waits for a running Pulumi, and finishes even if its ssh connection closes", async () => {
  const manualUpdate = start("ssh -tt me@server 'cd shop && npx pulumi up --stack server'");
  // An earlier Ctrl-C would only cancel the preview, and Pulumi would then wait for the answer.
  await awaitOutput(manualUpdate, "Do you want to perform this update?");
  const locks = await runCommand("ssh me@server find shop/.pulumi-state/.pulumi/locks -type f");
  expect(locks.match(/\.json$/gm)).toHaveLength(1);
  await commit("fifth");
  await runCommand("git push");
  const deployment = start("exec ssh me@server shop/.scaling-lab/deploy --stack server");
  await awaitOutput(deployment, "runs Pulumi here");
  deployment.child.kill();
  await expect(deployment).rejects.toThrow();
  expect(await read()).toMatch(/^fourth\n/);
  manualUpdate.child.stdin!.end("\x03");
  await manualUpdate.catch(() => undefined);
  await eventually(async () => expect(await read()).toMatch(/^fifth\n/));
  // The next deployment waits until that one has finished.
  expect(await runCommand("ssh me@server shop/.scaling-lab/deploy --stack server")).toContain(
    '"fifth"',
  );
});

test("the backup restores lost data, and a lost state with its passphrase", async () => {
  const query = (sql: string) =>
    runCommand(`ssh me@server 'cd shop && docker compose exec -T db psql -U postgres' <<<"${sql}"`);
  await query("create table customer (name text); insert into customer values ('Alice')");
  await runCommand(`docker exec ${NAME}-s1 sh -c 'echo a note >/files/note'`);
  const site = await read();
  expect(site).toBe("fifth\na note\nAlice\n");

  const commands = commandsIn(document, "Back up and restore");
  const isBackup = (command: string) => / > \S+$/.test(command);
  for (const command of commands.filter(isBackup)) await runCommand(command);
  await query("drop table customer");
  await runCommand(`docker exec ${NAME}-s1 rm /files/note`);
  await onServer('rm -r "$(dirname "$(readlink shop/.pulumi-state/.pulumi)")"');
  await expect(onServer("cd shop && npx pulumi stack ls")).rejects.toThrow(
    "the state of this project",
  );
  for (const command of commands.filter((command) => !isBackup(command))) await runCommand(command);
  expect(await read()).toBe(site);
  const preview = "cd shop && npx pulumi preview --stack server";
  expect(await onServer(preview)).toMatch(/Resources:\n +\d+ unchanged\n/);
  // Only the owner can read the state and the passphrase.
  const modes =
    'cd shop/.pulumi-state && stat -Lc %a . passphrase "$(dirname "$(readlink .pulumi)")"';
  expect(await onServer(modes)).toBe("700\n600\n700\n");
});

test("after a reboot, the deploy command starts the stopped containers", async () => {
  await runCommand(`docker stop ${NAME}-ha ${NAME}-s1 ${NAME}-s2 ${NAME}-db-1`);
  await runSection("The next deployments");
  expect(await read()).toBe("fifth\na note\nAlice\n");
});

test("an upgrade of scaling-lab reaches the server", async () => {
  await runCommand(
    "tar -xzf package.tgz && echo >>package/index.ts && tar -czf package.tgz package",
    {},
    folder,
  );
  for (const command of commandsIn(join(checkout, "docs/upgrading.md"))) await runCommand(command);
  expect(await read()).toBe("fifth\na note\nAlice\n");
});

test("each command of the document has run", async () => {
  await runSection("Several people");
  // This command needs two sites, so test/e2e/sharedPorts.test.ts covers it.
  executed.add("npx pulumi config set sharePorts true && npx pulumi up");
  expect(commandsIn(document).filter((command) => !executed.has(command))).toEqual([]);
});
