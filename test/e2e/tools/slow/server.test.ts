/** Deploys an ordinary project to a server: runs each command of docs/server.md as it is written, and the page's workflow. */
import { execFile } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { scenario } from "../../../support/jest/scenario";
import { commandsIn } from "../../../support/manual/commandsIn";
import { FullStack } from "../../../support/projects/fullStack";
import { eventually } from "../../../support/lab/observe";
import { userEnvironment } from "../../../support/projects/userEnvironment";
import { listSteps } from "../../../support/manual/workflow";

const NAME = "e2e-server";
const document = "docs/server.md";
const site = new FullStack(NAME);
const { home: folder, onServer, readPage: read } = site;

/** The commands of the document that have run. */
const executed = new Set<string>();

/** Starts a command as a user types it, or as the runner of a workflow does. */
function start(
  command: string,
  variables: NodeJS.ProcessEnv = {},
  cwd = join(site.folder, "infra"),
) {
  executed.add(command);
  const env = { ...userEnvironment(folder), ...site.env, ...variables };
  // A runner has its own `~`.
  const adapted = variables.HOME ? command : site.adapt(command);
  return promisify(execFile)("bash", ["-e", "-c", adapted], { cwd, env, maxBuffer: 2 ** 26 });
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
async function runJob(commit: string) {
  const HOME = mkdtempSync(join(folder, "runner-"));
  const readSecret = (name: string) => readFileSync(join(folder, "secrets", name), "utf8");
  let log = "";
  let failure: unknown;
  try {
    for (const { run, env } of listSteps(document, readSecret)) {
      const variables = { ...env, PROJECT: site.adapt(env.PROJECT), HOME, GITHUB_SHA: commit };
      log += await runCommand(run, variables, HOME);
    }
  } catch (error) {
    failure = error;
  }
  return { failure, log };
}

const preview = (branch: string) =>
  runCommand(`ssh me@server shop/infra/.scaling-lab/preview ${branch} --stack server`);

/** Expects the site's page with its one order. @returns the version that serves */
async function readVersion(): Promise<string> {
  const page = await read();
  expect(page).toMatch(/^\w+ hello orders=1 /);
  return page.split(" ")[0];
}

/** Commits another version. @returns the commit */
function commit(version: string): Promise<string> {
  site.setVersion(version);
  return site.commit(version);
}

beforeAll(async () => {
  await site.createProject();
  // The server previews a copy of the project, in which this mount has another path.
  site.edit("compose.yaml", "files:/files", '$&, ".:/site"');
  // No registry has these images.
  site.edit("compose.yaml", /( +)image: .*\n/g, "$&$1pull_policy: never\n");
  site.placeholders.BRANCH = "more-nodes";
  await site.prepareDeployment();
});
beforeAll(async () => {
  await runSection("A new server");
  await site.order();
  await runCommand("git push origin main:more-nodes");
  await runSection("Deploy after each merge");
});
afterAll(() => site.removeSite());

test("after the first deployment, the site responds and the worker works", async () => {
  expect(await read()).toMatch(/^v1 hello orders=1 /);
});

scenario("the document's other commands deploy and roll back", (test) => {
  test.step("the next deployment deploys the newest commit", async () => {
    // `init` writes numbers without quotes, and Pulumi adds them when it ends the rollback of the next step.
    site.edit("infra/Pulumi.server.yaml", /"(\d+)"/, "$1");
    await commit("second");
    await runSection("The next deployments");
    expect(await read()).toMatch(/^second /);
  });

  test.step("after a rollback, a new commit fails until the user follows the error's advice", async () => {
    const [rollBack, unpin, deploy] = commandsIn(document, "Roll back");
    for (const command of [rollBack, unpin, deploy]) executed.add(command);
    await onServer(rollBack);
    const restarted = await onServer(deploy);
    expect(restarted).toContain("The site is rolled back");
    expect(restarted).not.toContain("Refreshing");

    await runCommand("npx pulumi config set readyTimeout 200 --stack server");
    await commit("fixed");
    await runCommand("git push");
    expect(await onServer(`${deploy} || echo "exit $?"`)).toContain(`\n  ${unpin}\nexit 1\n`);
    expect(await read()).toMatch(/^v1 /);
    await onServer(`${unpin} && ${deploy}`);
    expect(await read()).toMatch(/^fixed /);
    expect(await onServer("git status --short")).toBe("");
  });

  test.step("each command of the document has run", async () => {
    await runSection("Several people");
    // recipes.test.ts runs these.
    for (const command of commandsIn(document, "Several sites on one server"))
      executed.add(command);
    expect(commandsIn(document).filter((command) => !executed.has(command))).toEqual([]);
  });
});

test("a workflow deploys each merge, and an older commit changes nothing", async () => {
  const older = await commit("third");
  const newest = await commit("fourth");
  await runCommand("git push");
  expect((await runJob(newest)).failure).toBeUndefined();
  expect(await read()).toMatch(/^fourth /);
  const again = await runJob(older);
  expect(again.failure).toBeUndefined();
  expect(again.log).toContain('"fourth"');
  expect(await read()).toMatch(/^fourth /);
  // The workflow's ssh key allows no other command.
  const runner = readdirSync(folder).find((name) => name.startsWith("runner-"))!;
  const other = runCommand("ssh me@server touch shop/file", { HOME: join(folder, runner) });
  await expect(other).rejects.toThrow("This key allows only these commands:");
  expect(await onServer("git status --short")).toBe("");
});

test("the workflow's key runs no code of a pull request", async () => {
  const version = await readVersion();
  await runCommand("git switch --create unreviewed");
  const head = await commit("unreviewed");
  await runCommand("git push origin unreviewed; git switch main");
  const { failure } = await runJob(head);
  expect(failure).toHaveProperty("stdout", expect.stringContaining("only commits of origin/main"));
  const runner = readdirSync(folder).find((name) => name.startsWith("runner-"))!;
  const command = site.adapt("ssh me@server shop/infra/.scaling-lab/preview unreviewed");
  await expect(runCommand(command, { HOME: join(folder, runner) })).rejects.toThrow(
    "This key may not preview",
  );
  expect(await readVersion()).toBe(version);
});

test("a preview shows what a pull request would change, and changes nothing", async () => {
  const version = await readVersion();
  await runCommand(
    "git switch --create pull-request && npx pulumi config set nodeCount 3 --stack server",
  );
  // Another port needs a new balancer.
  await runCommand("npx pulumi config set statsPort 0 --stack server");
  await commit("fifth");
  await runCommand("git push origin HEAD:refs/pull/1/merge; git switch main");
  const before = await runCommand(`docker ps --quiet --filter name=${NAME}-`);
  const summary = await preview("refs/pull/1/merge");
  expect(summary).toMatch(/^ *\+ +server s3 /m);
  expect(summary).toMatch(/^ *~ .*ComposeImage: \(update\)/m);
  expect(summary).toContain("Interruption: nobody can open the site");
  expect(await runCommand(`docker ps --quiet --filter name=${NAME}-`)).toBe(before);
  expect(await readVersion()).toBe(version);
  expect(await onServer("git status --short && git worktree list | wc -l")).toBe("1\n");
  // Without a change, previewing from a copy of the project must not show one.
  await runCommand("git push --force origin main:refs/pull/1/merge");
  expect(await preview("refs/pull/1/merge")).toMatch(/Resources:\n +\d+ unchanged\n/);
});

test("the preview of a broken branch fails with the reason", async () => {
  await runCommand(
    "git switch --create broken && npx pulumi config set nodeCount 0 --stack server",
  );
  await commit("broken");
  await runCommand("git push --force origin HEAD:refs/pull/1/merge; git switch main");
  await expect(preview("refs/pull/1/merge")).rejects.toThrow("nodeCount: got 0");
});

test("a deployment waits for a running Pulumi, and finishes even if its ssh connection closes", async () => {
  const version = await readVersion();
  const manualUpdate = start("ssh -tt me@server 'cd shop/infra && npx pulumi up --stack server'");
  // An earlier Ctrl-C would only cancel the preview, and Pulumi would then wait for the answer.
  await awaitOutput(manualUpdate, "Do you want to perform this update?");
  const locks = await runCommand(
    "ssh me@server find shop/infra/.pulumi-state/.pulumi/locks -type f",
  );
  expect(locks.match(/\.json$/gm)).toHaveLength(1);
  await commit("fifth");
  await runCommand("git push");
  const deployment = start("exec ssh me@server shop/infra/.scaling-lab/deploy --stack server");
  await awaitOutput(deployment, "runs Pulumi here");
  deployment.child.kill();
  await expect(deployment).rejects.toThrow();
  expect(await readVersion()).toBe(version);
  manualUpdate.child.stdin!.end("\x03");
  await manualUpdate.catch(() => undefined);
  await eventually(async () => expect(await read()).toMatch(/^fifth /));
  // The next deployment waits until that one has finished.
  expect(await runCommand("ssh me@server shop/infra/.scaling-lab/deploy --stack server")).toContain(
    '"fifth"',
  );
});

test("the command of the timer runs in its working directory", async () => {
  const unit = readFileSync(document, "utf8");
  const [, directory] = /^WorkingDirectory=\/home\/me\/(.*)/m.exec(unit)!;
  const [, command] = /^ExecStart=(.*)/m.exec(unit)!;
  const database = await site.startTimeOf("db-1");
  expect(await runCommand(`ssh me@server 'cd ${directory} && ${command}'`)).toContain(
    "No newer images",
  );
  expect(await site.startTimeOf("db-1")).toBe(database);
});

test("after a reboot, the deploy command starts the stopped containers", async () => {
  const version = await readVersion();
  await runCommand(`docker stop ${NAME}-ha ${NAME}-s1 ${NAME}-worker-1 ${NAME}-db-1`);
  await runSection("The next deployments");
  expect(await readVersion()).toBe(version);
});

test("an upgrade of scaling-lab reaches the server", async () => {
  const version = await readVersion();
  const change =
    "tar -xzf git+URL && echo // upgraded >>package/index.ts && tar -czf git+URL package";
  await runCommand(change, {}, dirname(site.placeholders["git+URL"]));
  const commands = ["docs/upgrading.md", "CHANGELOG.md"].flatMap((page) => commandsIn(page));
  for (const command of commands) await runCommand(command);
  expect(await onServer("tail -n 1 node_modules/dynamic-scaling-lab/index.ts")).toBe(
    "// upgraded\n",
  );
  expect(await readVersion()).toBe(version);
});
