/** The way of a user to a server: runs each command of docs/server.md as it is written there, and its workflow. */
import { execFile } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { poll } from "../../../lib/engine/poll";
import { findFreePorts } from "../../../lib/checks/freePorts";
import { commandsIn } from "../../support/commandsIn";
import { startServer } from "../../support/remoteServer";
import { listSteps } from "../../support/workflow";

const checkout = resolve(__dirname, "../../..");
/** Replaces the name of the project in the document. */
const NAME = "e2e-server";
const document = join(checkout, "docs/server.md");

/** Answers with the file `page` of the image, the file `note` of a volume, and a name from the database. */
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
const typed = new Set<string>();

/** Starts a command as a user types it, or as the runner of a workflow does. */
function start(command: string, env: NodeJS.ProcessEnv = {}, cwd = shop) {
  typed.add(command);
  const adapted = adapt(command)
    .replace("git+URL", join(folder, "package.tgz"))
    .replace(/\bURL\b/, join(folder, "origin"))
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

async function type(...command: Parameters<typeof start>): Promise<string> {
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

/** Types all commands below a heading of the document. */
async function typeSection(heading: string): Promise<string> {
  const outputs: string[] = [];
  for (const command of commandsIn(document, heading)) outputs.push(await type(command));
  return outputs.join("");
}

/** Runs the workflow of the document, up to the first step that fails. */
async function runJob(event: "pull_request" | "push", commit: string) {
  const HOME = mkdtempSync(join(folder, "runner-"));
  const GITHUB_STEP_SUMMARY = join(HOME, "summary");
  const given = { HOME, GITHUB_SHA: commit, GITHUB_REF: "refs/pull/1/merge", GITHUB_STEP_SUMMARY };
  const readSecret = (name: string) => readFileSync(join(folder, "secrets", name), "utf8");
  writeFileSync(GITHUB_STEP_SUMMARY, "");
  let log = "";
  let failure: unknown;
  try {
    for (const { run, env } of listSteps(document, event, readSecret)) {
      log += await type(run, { ...env, PROJECT: adapt(env.PROJECT), ...given }, HOME);
    }
  } catch (error) {
    failure = error;
  }
  return { failure, log, summary: readFileSync(GITHUB_STEP_SUMMARY, "utf8") };
}

let url: string;
const read = async () => (await fetch(url)).text();
const onServer = (command: string) => type(`ssh me@server '${command}'`);

/** Commits another page. @returns the commit */
async function commit(page: string): Promise<string> {
  writeFileSync(join(shop, "page"), `${page}\n`);
  await type(`git commit --quiet --all -m "${page}"`);
  return (await type("git rev-parse HEAD")).trim();
}

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), `${NAME}-`));
  shop = join(folder, "laptop", NAME);
  mkdirSync(shop, { recursive: true });
  const { adminPort } = await findFreePorts(`${NAME}-ssh`);
  removeServer = startServer(NAME, folder, adminPort);
  for (const [name, content] of Object.entries(FILES)) writeFileSync(join(shop, name), content);
  await type(`npm pack --silent --pack-destination "${folder}"`, {}, checkout);
  const archive = readdirSync(folder).find((name) => name.endsWith(".tgz"))!;
  await type(
    `mv "${folder}/${archive}" "${folder}/package.tgz"; git init --bare -b main "${folder}/origin"`,
  );
  await type("git init -b main; git config user.name a; git config user.email a@b");
  await type(`npm install --save-dev git+URL && npx scaling-lab init --yes`);
  // The first setting creates the stack `dev`, as the first start on this computer does.
  await type("npx pulumi config set nodeCount 2");
  await type(
    `git add --all; git commit -m first; git remote add origin URL; git push -u origin main`,
  );
});
afterAll(async () => {
  await onServer("cd shop && npx scaling-lab clean --yes --stack server");
  await onServer("cd shop && docker compose down --volumes --rmi local");
  removeServer();
  rmSync(folder, { recursive: true });
});

test("the first deployment ends with an answer", async () => {
  await typeSection("The first deployment");
  url = (await onServer("cd shop && npx pulumi stack output url --stack server")).trim();
  expect(await read()).toMatch(/^first\n/);
});

test("the next deployment brings the newest commit", async () => {
  await type("git push origin main:more-nodes");
  await commit("second");
  await typeSection("The next deployments");
  expect(await read()).toMatch(/^second\n/);
});

test("a workflow deploys each merge, and an older commit changes nothing", async () => {
  await typeSection("Deploy after each merge");
  const older = await commit("third");
  const newest = await commit("fourth");
  await type("git push");
  expect((await runJob("push", newest)).failure).toBeUndefined();
  expect(await read()).toMatch(/^fourth\n/);
  const again = await runJob("push", older);
  expect(again.failure).toBeUndefined();
  expect(again.log).toContain('"fourth"');
  expect(await read()).toMatch(/^fourth\n/);
  // The job of the workflow has a key that allows nothing else.
  const runner = readdirSync(folder).find((name) => name.startsWith("runner-"))!;
  const other = type("ssh me@server touch shop/file", { HOME: join(folder, runner) });
  await expect(other).rejects.toThrow("This key allows only these commands:");
  expect(await onServer("cd shop && git status --short")).toBe("");
});

test("the workflow shows what a pull request would change, and changes nothing", async () => {
  await type(
    "git switch --create pull-request && npx pulumi config set nodeCount 3 --stack server",
  );
  // Another port needs a new balancer.
  await type("npx pulumi config set adminPort 0 --stack server");
  const head = await commit("fifth");
  await type("git push origin HEAD:refs/pull/1/merge; git switch main");
  const before = await type(`docker ps --quiet --filter name=${NAME}-`);
  const { failure, summary } = await runJob("pull_request", head);
  expect(failure).toBeUndefined();
  expect(summary).toMatch(/^ +\+ +server s3 /m);
  expect(summary).toMatch(/^ +~ .*ComposeImage: \(update\)/m);
  expect(summary).toContain("warning: this update replaces the balancer");
  expect(await type(`docker ps --quiet --filter name=${NAME}-`)).toBe(before);
  expect(await read()).toMatch(/^fourth\n/);
  expect(await onServer("cd shop && git status --short && git worktree list | wc -l")).toBe("1\n");
  // Without a change, the copy for the preview must not look like one.
  await type("git push --force origin main:refs/pull/1/merge");
  expect((await runJob("pull_request", head)).summary).toMatch(/Resources:\n +\d+ unchanged\n/);
});

test("if the preview of a pull request fails, the job fails, and its summary has the reason", async () => {
  await type("git switch --create broken && npx pulumi config set nodeCount 0 --stack server");
  const head = await commit("broken");
  await type("git push --force origin HEAD:refs/pull/1/merge; git switch main");
  const { failure, summary } = await runJob("pull_request", head);
  expect(failure).toBeDefined();
  expect(summary).toContain("nodeCount: got 0");
});

test("a deployment waits for Pulumi, and finishes although its connection has ended", async () => {
  const byHand = start("ssh -tt me@server 'cd shop && npx pulumi up --stack server'");
  // An earlier Ctrl-C would only cancel the preview, and Pulumi would then wait for the answer.
  await awaitOutput(byHand, "Do you want to perform this update?");
  const locks = await type("ssh me@server find shop/.pulumi-state/.pulumi/locks -type f");
  expect(locks.match(/\.json$/gm)).toHaveLength(1);
  await commit("fifth");
  await type("git push");
  const deployment = start("exec ssh me@server shop/.scaling-lab/deploy --stack server");
  await awaitOutput(deployment, "runs Pulumi here");
  deployment.child.kill();
  await expect(deployment).rejects.toThrow();
  expect(await read()).toMatch(/^fourth\n/);
  byHand.child.stdin!.end("\x03");
  await byHand.catch(() => undefined);
  const isNew = async () => (await read()).startsWith("fifth\n");
  expect(await poll(isNew, Boolean, { everyMs: 500, withinMs: 120_000 })).toBe(true);
  // The next one waits for its end.
  expect(await type("ssh me@server shop/.scaling-lab/deploy --stack server")).toContain('"fifth"');
});

test("lost data, and a lost state with its passphrase, come back from the backup", async () => {
  const query = (sql: string) =>
    type(`ssh me@server 'cd shop && docker compose exec -T db psql -U postgres' <<<"${sql}"`);
  await query("create table customer (name text); insert into customer values ('Alice')");
  await type(`docker exec ${NAME}-s1 sh -c 'echo a note >/files/note'`);
  const site = await read();
  expect(site).toBe("fifth\na note\nAlice\n");

  const commands = commandsIn(document, "Back up and restore");
  const isBackup = (command: string) => / > \S+$/.test(command);
  for (const command of commands.filter(isBackup)) await type(command);
  await query("drop table customer");
  await type(`docker exec ${NAME}-s1 rm /files/note`);
  await onServer('rm -r "$(dirname "$(readlink shop/.pulumi-state/.pulumi)")"');
  await expect(onServer("cd shop && npx pulumi stack ls")).rejects.toThrow(
    "the state of this project",
  );
  for (const command of commands.filter((command) => !isBackup(command))) await type(command);
  expect(await read()).toBe(site);
  const preview = "cd shop && npx pulumi preview --stack server";
  expect(await onServer(preview)).toMatch(/Resources:\n +\d+ unchanged\n/);
  // Only the owner can read the state and the passphrase.
  const modes =
    'cd shop/.pulumi-state && stat -Lc %a . passphrase "$(dirname "$(readlink .pulumi)")"';
  expect(await onServer(modes)).toBe("700\n600\n700\n");
});

test("after a restart of the machine, the same command starts what does not run", async () => {
  await type(`docker stop ${NAME}-ha ${NAME}-s1 ${NAME}-s2 ${NAME}-db-1`);
  await typeSection("The next deployments");
  expect(await read()).toBe("fifth\na note\nAlice\n");
});

test("an update of the program reaches the server", async () => {
  await type(
    "tar -xzf package.tgz && echo >>package/index.ts && tar -czf package.tgz package",
    {},
    folder,
  );
  await typeSection("Update scaling-lab");
  expect(await read()).toBe("fifth\na note\nAlice\n");
});

test("each command of the document has run", async () => {
  await typeSection("Several people");
  // test/e2e/sharedPorts.test.ts has the two sites that it needs.
  typed.add("npx pulumi config set sharePorts true && npx pulumi up");
  expect(commandsIn(document).filter((command) => !typed.has(command))).toEqual([]);
});
