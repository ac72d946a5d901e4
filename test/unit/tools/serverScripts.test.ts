/** The scripts that `init` writes for a server, with stubs for npm and for this program. */
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { basename, delimiter, join, resolve } from "node:path";
import { poll } from "../../../lib/engine/poll";
import { findOnPath } from "../../../tools/setup/programs";
import { listSteps } from "../../support/manual/workflow";

/** The scripts run on a Linux server, and need its flock, setsid and /proc. */
const onLinux = process.platform === "linux" ? test : test.skip;

let folder: string;
const at = (...path: string[]) => join(folder, ...path);
const git = (repository: string, ...args: string[]) =>
  execFileSync(
    "git",
    ["-C", at(repository), "-c", "user.name=a", "-c", "user.email=a@b", ...args],
    {
      encoding: "utf8",
      stdio: "pipe",
    },
  ).trim();
const commit = (message: string) => {
  git("shop", "add", "--all");
  git("shop", "commit", "--quiet", "--message", message);
};

/** Writes a stub that precedes the host's program on the PATH. */
function install(name: string, script: string) {
  writeFileSync(at("bin", name), `#!/bin/sh\n${script}\n`);
  chmodSync(at("bin", name), 0o755);
}

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "deploy-"));
  for (const name of ["bin", "shop/.scaling-lab"]) mkdirSync(at(name), { recursive: true });
  install(
    "npm",
    `if [ "$1" = root ]; then echo "$PWD/node_modules"; exit; fi
rm -rf node_modules; mkdir node_modules
ln -s "${resolve(".")}" node_modules/dynamic-scaling-lab
touch node_modules/.package-lock.json; echo installed`,
  );
  // The stubbed `start` runs until the file `end` exists or the test has finished.
  const wait = `while [ -e "${at("bin")}" ] && [ ! -e "${at("end")}" ]; do sleep 0.1; done`;
  install("npx", `echo "started $*"; ${wait}; echo ended >>"${at("ended")}"`);
  for (const name of ["deploy", "preview"]) {
    cpSync(`tools/init/${name}`, at("shop/.scaling-lab", name));
  }
  writeFileSync(at("shop/package-lock.json"), "{}");
  writeFileSync(at("shop/.gitignore"), "node_modules\n");
  git("shop", "init", "--quiet");
  commit("first");
  git(".", "clone", "--quiet", at("shop"), at("server"));
  execFileSync(at("bin/npm"), ["ci"], { cwd: at("server") });
});
afterEach(() => rmSync(folder, { recursive: true }));

function start(client: string, script: string, args: string[], variables: NodeJS.ProcessEnv = {}) {
  const PATH = [at("bin"), process.env.PATH].join(delimiter);
  const env = { ...process.env, PATH, HOME: at(), SSH_CLIENT: `${client} 50000 22`, ...variables };
  const child = spawn(at("server/.scaling-lab", script), args, { cwd: "/", env, detached: true });
  const printed = { stdout: "", stderr: "" };
  for (const name of ["stdout", "stderr"] as const) {
    child[name].setEncoding("utf8").on("data", (part: string) => {
      printed[name] += part;
    });
  }
  return { child, printed, exited: once(child, "close") };
}
async function run(...command: Parameters<typeof start>) {
  const { printed, exited } = start(...command);
  await exited;
  return [printed.stdout, printed.stderr];
}
const deploy = (client: string, ...args: string[]) =>
  run(client, "deploy", [...args, "--stack", "server"]);
const push = (name: string) => {
  writeFileSync(at("shop/page"), name);
  commit(name);
};
const until = async (isTrue: () => boolean) =>
  expect(await poll(async () => isTrue(), Boolean, { everyMs: 50, withinMs: 20_000 })).toBe(true);
const deployed = () => git("server", "log", "-1", "--format=%s");

onLinux("waits for another deployment, then deploys the newest commit", async () => {
  push("second");
  const first = deploy("192.0.2.1");
  await until(() => deployed() === "second");
  push("third");
  const { printed, exited } = start("192.0.2.2", "deploy", ["--stack", "server"]);
  await until(() => printed.stdout.includes("since"));
  expect(printed.stdout).toMatch(
    /^Waiting for another update:\n {2}\S+ updates this site from 192.0.2.1 since .*\d\n$/,
  );
  expect(deployed()).toBe("second");
  push("fourth");
  writeFileSync(at("end"), "");
  expect((await first)[0]).toMatch(
    /^Deploying \w+, "second"\nstarted --no scaling-lab start --stack server\n$/,
  );
  await exited;
  expect(printed.stdout).toMatch(/\nDeploying \w+, "fourth"\nstarted .*\n$/);
});

onLinux("installs changed packages, and exits with the code of start", async () => {
  install("npx", "echo failed >&2; exit 3");
  writeFileSync(at("shop/package-lock.json"), "{ }");
  push("second");
  const { printed, exited } = start("192.0.2.1", "deploy", []);
  expect(await exited).toEqual([3, null]);
  expect(printed.stdout).toMatch(/"second"\ninstalled\nfailed\n$/);
});

onLinux(
  "prints the last lines also with Ubuntu's tail, which exits without a last read",
  async () => {
    install("npx", "echo failed >&2; exit 3");
    install("tail", "exit 0");
    const { printed, exited } = start("192.0.2.1", "deploy", []);
    expect(await exited).toEqual([3, null]);
    expect(printed.stdout).toMatch(/^Deploying \w+, "first"\n[^]*failed\n$/);
  },
);

onLinux("continues after Ctrl-C, and says so", async () => {
  const { child, printed, exited } = start("192.0.2.1", "deploy", []);
  await until(() => printed.stdout.includes("started"));
  process.kill(-child.pid!, "SIGINT");
  expect(await exited).toEqual([130, null]);
  expect(printed.stdout).toContain("The deployment continues.");
  writeFileSync(at("end"), "");
  await until(() => existsSync(at("ended")));
});

onLinux("finishes even if the connection drops", async () => {
  push("second");
  const { child } = start("192.0.2.1", "deploy", []);
  await until(() => deployed() === "second");
  // With a terminal, a dropped connection also sends SIGHUP.
  child.stdout.destroy();
  child.stderr.destroy();
  process.kill(-child.pid!, "SIGHUP");
  writeFileSync(at("end"), "");
  await until(() => existsSync(at("ended")));
  expect(readFileSync(at("server/.git/deploy.log"), "utf8")).toMatch(/"second"\nstarted .*\n$/);
});

onLinux("an older commit does not downgrade the site", async () => {
  writeFileSync(at("end"), "");
  const first = git("shop", "rev-parse", "HEAD");
  push("second");
  const second = git("shop", "rev-parse", "HEAD");
  push("third");
  expect((await deploy("192.0.2.1", second))[0]).toMatch(/^Deploying \w+, "second"\nstarted/);
  const [output] = await deploy("192.0.2.1", first);
  expect(output).toMatch(
    /^\w+ is older than .*, so it changes nothing\.\nDeploying \w+, "second"\nstarted .*server\n$/,
  );
});

describe("if the remote branch does not continue the server's commits", () => {
  const IDENTITY = { GIT_COMMITTER_NAME: "a", GIT_COMMITTER_EMAIL: "a@b" };

  function runOnServer(...args: string[]) {
    const PATH = [at("bin"), process.env.PATH].join(delimiter);
    const env = { ...process.env, ...IDENTITY, PATH, HOME: at() };
    const options = { cwd: at("server"), env, encoding: "utf8" } as const;
    const { status, stdout, stderr } = spawnSync("sh", args, options);
    return { status, output: stdout + stderr };
  }
  const runDeploy = (...args: string[]) => runOnServer(".scaling-lab/deploy", ...args);

  function commitOnServer() {
    writeFileSync(at("server/settings"), "");
    git("server", "add", "settings");
    git("server", "commit", "--quiet", "--message", "local");
  }
  function cloneAgain(...options: string[]) {
    rmSync(at("server"), { recursive: true });
    git(".", "clone", "--quiet", ...options, `file://${at("shop")}`, at("server"));
    execFileSync(at("bin/npm"), ["ci"], { cwd: at("server") });
  }
  function rename() {
    git("shop", "branch", "--move", "production");
    push("third");
  }
  const withdraw = () => git("shop", "reset", "--quiet", "--hard", "HEAD~");
  const amend = () => git("shop", "commit", "--quiet", "--amend", "--message", "amended");

  beforeEach(() => {
    install("npx", "echo started");
    git("shop", "branch", "--move", "main");
    push("second");
    cloneAgain();
  });

  const GONE = /follows origin\/main, but that branch no longer exists/;
  const WITHDRAWN = /force push has removed .*\n {2}\w+, "second"\nIf that was a mistake/;
  const CASES = [
    { name: "a renamed branch", steps: [rename], problem: GONE, log: "third second first" },
    {
      name: "a renamed branch, in a shallow clone",
      steps: [() => cloneAgain("--depth=1"), rename],
      problem: GONE,
      log: "third second",
    },
    {
      name: "a renamed branch that the server has pruned",
      steps: [rename, () => git("server", "fetch", "--prune")],
      problem: GONE,
      log: "third second first",
    },
    {
      name: "a detached HEAD",
      steps: [() => git("server", "switch", "--detach"), rename],
      problem: /follows no remote branch/,
      log: "third second first",
    },
    { name: "a withdrawn commit", steps: [withdraw], problem: WITHDRAWN, log: "first" },
    { name: "an amended commit", steps: [amend], problem: WITHDRAWN, log: "amended first" },
    {
      name: "a withdrawn commit that never was the tip of a fetch",
      steps: [
        withdraw,
        cloneAgain,
        () => push("second"),
        () => push("third"),
        () => runDeploy(git("shop", "rev-parse", "HEAD~")),
        withdraw,
        withdraw,
      ],
      problem: WITHDRAWN,
      log: "first",
    },
    {
      name: "a withdrawn commit below one that was never pushed",
      steps: [commitOnServer, withdraw],
      problem: WITHDRAWN,
      log: "local first",
    },
    {
      name: "new commits on both sides",
      steps: [commitOnServer, () => push("third")],
      problem: /^origin\/main has new commits, but .*\n {2}\w+, "local"\nTo combine/,
      log: "local third second first",
    },
  ];

  onLinux.each(CASES)("$name: fails until its remedy has run", ({ steps, problem, log }) => {
    for (const step of steps) step();
    const head = git("server", "rev-parse", "HEAD");
    const refusal = runDeploy();
    expect(refusal.output).toMatch(problem);
    expect(refusal.output).toMatch(/\nNothing was deployed\.\n$/);
    expect(refusal.status).toBe(1);
    expect(runDeploy()).toEqual(refusal);
    expect(git("server", "rev-parse", "HEAD")).toBe(head);

    const [remedy] = /^ {2}git .*/m.exec(refusal.output)!;
    expect(runOnServer("-c", remedy.replaceAll("BRANCH", "production")).status).toBe(0);
    expect(runDeploy().output).toMatch(/started\n$/);
    const subjects = git("server", "log", "--format=%s").replaceAll("\n", " ");
    expect(subjects).toBe(log);
  });

  onLinux.each(CASES)("$name: restore.sh finishes, with a warning", ({ steps, problem }) => {
    for (const step of steps) step();
    const head = git("server", "rev-parse", "HEAD");
    // The end of the manual's script, from the deployment on.
    const [end] = /(?<=^infra\/)\.scaling-lab\/deploy "\$@"\n[^`]*/m.exec(
      readFileSync("docs/backups.md", "utf8"),
    )!;
    writeFileSync(at("restore.sh"), `set -eu\nbackup=${at()}\n${end}`);
    writeFileSync(at("files.tar"), "");
    install("docker", "true");
    const { output } = runOnServer(at("restore.sh"), "--stack", "server");
    expect(output).toMatch(problem);
    expect(output).toMatch(/warning: to finish the restore[^]*started\nRestored the database/);
    expect(git("server", "rev-parse", "HEAD")).toBe(head);
  });

  onLinux("commits that were never pushed deploy each time, without advice to reset", () => {
    commitOnServer();
    const deployment = runDeploy();
    expect(deployment.output).toMatch(
      /^warning: .* not on origin\/main.*\n {2}\w+, "local"\nDeploying \w+, "local"\nstarted\n$/,
    );
    expect(deployment.output).not.toContain("reset");
    expect(runDeploy()).toEqual(deployment);
    git("shop", "pull", "--quiet", at("server"));
    expect(runDeploy().output).toMatch(/^Deploying/);
  });

  onLinux("a withdrawn commit deploys once it is pushed again", () => {
    withdraw();
    expect(runDeploy().status).toBe(1);
    git("shop", "pull", "--quiet", at("server"));
    expect(runDeploy().output).toMatch(/^Deploying \w+, "second"/);
  });

  onLinux("a force push of commits that the server has only fetched is no problem", () => {
    push("third");
    git("server", "fetch");
    amend();
    expect(runDeploy().output).toMatch(/^Deploying \w+, "amended"/);
  });

  onLinux("a named commit deploys from a renamed branch", () => {
    rename();
    expect(runDeploy(git("shop", "rev-parse", "HEAD")).output).toMatch(/^Deploying \w+, "third"/);
  });

  const readRemoteTip = () => git("shop", "rev-parse", "HEAD");

  onLinux.each(CASES.filter(({ problem }) => problem === WITHDRAWN))(
    "$name: a named commit fails too, until the remedy has run",
    ({ steps, log }) => {
      for (const step of steps) step();
      const refusal = runDeploy(readRemoteTip());
      expect(refusal.output).toMatch(WITHDRAWN);
      expect(refusal.output).toMatch(/\nNothing was deployed\.\n$/);
      expect(refusal.status).toBe(1);

      const [remedy] = /^ {2}git .*/m.exec(refusal.output)!;
      expect(runOnServer("-c", remedy).status).toBe(0);
      expect(runDeploy(readRemoteTip()).output).toMatch(/started\n$/);
      expect(git("server", "log", "--format=%s").replaceAll("\n", " ")).toBe(log);
    },
  );

  onLinux("an old job does not bring a withdrawn commit back", () => {
    const second = readRemoteTip();
    withdraw();
    git("server", "fetch");
    git("server", "reset", "--keep", "@{upstream}");
    const { output, status } = runDeploy(second);
    expect(output).toContain(`A force push has removed ${second} from origin/main`);
    expect([status, deployed()]).toEqual([1, "first"]);
  });

  onLinux.each([
    ["a commit that was never pushed", [commitOnServer]],
    ["a detached HEAD", [() => git("server", "switch", "--detach"), () => push("third")]],
    ["a branch that it has pruned", [rename, () => git("server", "fetch", "--prune")]],
    ["a shallow history", [() => cloneAgain("--depth=1"), () => push("third")]],
  ])("a named commit deploys if the server's clone has %s", (_what, steps) => {
    for (const step of steps) step();
    const { output, status } = runDeploy(readRemoteTip());
    expect(output).toMatch(/started\n$/);
    expect(status).toBe(0);
  });

  onLinux("an unreachable remote is not taken for a deleted branch", () => {
    rmSync(at("shop"), { recursive: true });
    const { status, output } = runDeploy();
    expect(status).toBe(1);
    expect(output).not.toMatch(/no longer exists|started/);
  });
});

describe("after a rollback", () => {
  const FILE = "Pulumi.server.yaml";
  const SETTINGS = "config:\n  shop:httpPort: 80\n";
  const PINNED = `${SETTINGS}  shop:rollback: '{"image":"1"}'\n`;
  /** What `pulumi config rm rollback` leaves. */
  const REFORMATTED = 'config:\n  shop:httpPort: "80"\n';
  const REFUSAL = /^\nNothing was deployed.*\n.*on the server[^]*rm rollback --stack server\n$/;
  const editOnServer = (text: string) => writeFileSync(at("server", FILE), text);
  const pushSettings = (text: string) => {
    writeFileSync(at("shop", FILE), text);
    commit("settings");
  };
  const readDeployment = async () => (await deploy("192.0.2.1"))[0];

  beforeEach(() => {
    writeFileSync(at("end"), "");
    pushSettings(SETTINGS);
    git("server", "pull", "--quiet");
  });

  onLinux("the same commit starts the site, and a new one fails each time", async () => {
    editOnServer(PINNED);
    expect(await readDeployment()).toContain("started");
    push("fix");
    expect(await readDeployment()).toMatch(REFUSAL);
    const SSH_ORIGINAL_COMMAND = "server/.scaling-lab/deploy --stack server";
    const { printed, exited } = start("192.0.2.1", "deploy", [], { SSH_ORIGINAL_COMMAND });
    expect(await exited).toEqual([1, null]);
    expect(printed.stdout).toMatch(REFUSAL);
    expect(deployed()).toBe("settings");
    expect(readFileSync(at("server", FILE), "utf8")).toBe(PINNED);
  });

  onLinux("another stack gets the commit, which is still new for this one", async () => {
    editOnServer(PINNED);
    push("fix");
    // Git records the time of a merge in seconds.
    const GIT_COMMITTER_DATE = new Date(Date.now() + 2000).toUTCString();
    await run("192.0.2.1", "deploy", ["--stack=staging"], { GIT_COMMITTER_DATE });
    expect(deployed()).toBe("fix");
    expect(await readDeployment()).toMatch(REFUSAL);
  });

  onLinux("commits can add and remove the pin, and change settings, but not the code", async () => {
    pushSettings(PINNED);
    expect(await readDeployment()).toContain("started");
    pushSettings(`${PINNED}  shop:nodeCount: 3\n`);
    expect(await readDeployment()).toContain("started");
    push("fix");
    expect(await readDeployment()).toMatch(/Nothing was deployed[^]*on your computer/);
    pushSettings(SETTINGS);
    expect(await readDeployment()).toContain("started");
  });

  onLinux("once the pin is removed, a changed setting arrives in a clean clone", async () => {
    editOnServer(REFORMATTED);
    pushSettings(`${SETTINGS}  shop:nodeCount: 3\n`);
    expect(await readDeployment()).toContain("started");
    expect(git("server", "status", "--short")).toBe("");
  });

  onLinux.each(["  shop:nodeCount: 3", "# A note", "encryptionsalt: a"])(
    "another edit on the server stays: %s",
    async (line) => {
      editOnServer(REFORMATTED + line);
      push("fix");
      expect(await readDeployment()).toContain("started");
      expect(readFileSync(at("server", FILE), "utf8")).toBe(REFORMATTED + line);
    },
  );
});

onLinux("waits while somebody runs Pulumi on the server", async () => {
  writeFileSync(at("end"), "");
  // A script's process has the script's name. This one waits for input that never comes.
  install("pulumi", "read -r _");
  const pulumi = spawn(at("bin/pulumi"));
  const locks = at("server/.pulumi-state/.pulumi/locks/organization/shop/server");
  mkdirSync(locks, { recursive: true });
  const holder = { pid: pulumi.pid, username: "alice", hostname: "server" };
  writeFileSync(join(locks, "1.json"), JSON.stringify(holder));
  push("second");
  const { printed, exited } = start("192.0.2.1", "deploy", []);
  await until(() => printed.stdout.includes("alice"));
  expect(printed.stdout).toBe(
    `Waiting for process ${pulumi.pid} to exit:\n  alice runs Pulumi here\n`,
  );
  expect(deployed()).toBe("first");
  pulumi.kill();
  await exited;
  expect(deployed()).toBe("second");
});

onLinux("installs the packages in a new clone, with the Node.js of nvm", async () => {
  writeFileSync(at("end"), "");
  rmSync(at("server/node_modules"), { recursive: true });
  // A folder with the programs that a server has without Node.js.
  const programs = "basename cat date dirname find flock git grep hostname id mktemp mv rm sed";
  mkdirSync(at("system"));
  for (const name of [...programs.split(" "), "setsid", "sh", "sleep", "tail", "touch"]) {
    symlinkSync(findOnPath(name)!, at("system", name));
  }
  const env = { PATH: at("system") };
  const [, error] = await run("192.0.2.1", "deploy", [], env);
  expect(error).toMatch(/^Node\.js was not found\./);
  mkdirSync(at(".nvm"));
  // Like the real nvm.sh, the stub contains commands that fail.
  writeFileSync(at(".nvm/nvm.sh"), `false\nPATH=${at("bin")}:$PATH:/bin`);
  const [output, installed] = await run("192.0.2.1", "deploy", [], env);
  expect(installed).toBe("installed\n");
  expect(output).toMatch(/^Deploying \w+, "first"\nstarted/);
  rmSync(at("server/node_modules"), { recursive: true });
  const preview = await run("192.0.2.1", "preview", ["HEAD"], env);
  expect(preview).toEqual([expect.stringContaining("pulumi preview"), "installed\n"]);
});

onLinux.each([
  ["server/.scaling-lab/deploy --stack server", "start --stack server"],
  ["~/server/.scaling-lab/deploy", "start"],
  ["server/.scaling-lab/deploy HEAD --stack server", "start --stack server"],
  ["server/.scaling-lab/preview topic", "preview --diff --non-interactive"],
  ["server/.scaling-lab/preview topic --stack a", "preview --diff --non-interactive --stack a"],
  ["server/.scaling-lab/preview topic --stack a --save-plan b", undefined],
  ["server/.scaling-lab/preview --upload-pack=page", undefined],
  ["server/.scaling-lab/preview topic:other", undefined],
  ["server/.scaling-lab/deploy --stack a; touch page", undefined],
  ["shop/.scaling-lab/deploy", undefined],
  ["touch page", undefined],
  [" ", undefined],
])("a key that allows only deploy and preview: %s", async (SSH_ORIGINAL_COMMAND, started) => {
  writeFileSync(at("end"), "");
  git("shop", "branch", "topic");
  const env = { SSH_ORIGINAL_COMMAND };
  const [output, error] = await run("192.0.2.1", "deploy", ["--allow-preview"], env);
  if (started === undefined) {
    expect([output, error]).toEqual(["", expect.stringMatching(/^This key allows only/)]);
  } else {
    expect(output).toMatch(new RegExp(`^started --no (scaling-lab|pulumi) ${started}$`, "m"));
  }
});

describe("a restricted key", () => {
  const SERVER = "server/.scaling-lab";
  /** Runs the command of the key's line in authorized_keys, as sshd does. */
  async function request(SSH_ORIGINAL_COMMAND: string, ...lineOptions: string[]) {
    const { printed, exited } = start("192.0.2.1", "deploy", lineOptions, { SSH_ORIGINAL_COMMAND });
    const [status] = (await exited) as [number];
    return { status, output: printed.stdout + printed.stderr };
  }
  const requestDeployment = (revision: string) => request(`${SERVER}/deploy ${revision}`);
  const readTip = (revision = "HEAD") => git("shop", "rev-parse", revision);

  beforeEach(() => {
    install("npx", 'echo "started $*"');
    git("shop", "branch", "--move", "main");
    git("server", "fetch", "--quiet");
    git("server", "branch", "--set-upstream-to", "origin/main");
    git("shop", "switch", "--quiet", "--create", "topic");
    push("unreviewed");
    git("shop", "tag", "v2");
    git("shop", "switch", "--quiet", "main");
  });

  onLinux("previews only if its line allows that", async () => {
    for (const command of ["preview topic", "preview topic --allow-preview"]) {
      const { output, status } = await request(`${SERVER}/${command}`);
      expect(output).toMatch(/^This key may not preview[^]*deploy --allow-preview"/);
      expect(output).not.toContain("started");
      expect(status).toBe(1);
    }
    for (const command of ["deploy --preview topic", "deploy --allow-preview"]) {
      expect((await request(`${SERVER}/${command}`)).output).toMatch(/^This key allows only/);
    }
    const { output } = await request(`${SERVER}/preview topic`, "--allow-preview");
    expect(output).toContain("started --no pulumi preview");
  });

  onLinux("deploys a commit of another branch only after its merge", async () => {
    for (const revision of [readTip("topic"), "origin/topic", "v2", "unknown"]) {
      const { output, status } = await requestDeployment(revision);
      expect(output).toContain(`only commits of origin/main, and ${revision} is not one`);
      expect(output).not.toContain("started");
      expect([status, deployed()]).toEqual([1, "first"]);
    }
    const withPreview = await request(`${SERVER}/deploy origin/topic`, "--allow-preview");
    expect([withPreview.status, deployed()]).toEqual([1, "first"]);
    git("shop", "merge", "--quiet", "topic");
    push("later");
    expect((await requestDeployment(readTip("topic"))).status).toBe(0);
    expect(deployed()).toBe("unreviewed");
  });

  onLinux("does not deploy a branch that has moved since the last fetch", async () => {
    git("server", "update-ref", "refs/remotes/origin/topic", "HEAD");
    expect((await requestDeployment("origin/topic")).status).toBe(1);
    expect(deployed()).toBe("first");
  });

  onLinux("repeats an old job, unless a force push has removed what serves", async () => {
    push("second");
    const second = readTip();
    push("third");
    await requestDeployment(readTip());
    expect((await requestDeployment(second)).status).toBe(0);
    git("shop", "reset", "--quiet", "--hard", "HEAD~2");
    for (const revision of [second, readTip()]) {
      const { output, status } = await requestDeployment(revision);
      expect(output).toContain("git reset --keep '@{upstream}'");
      expect([status, deployed()]).toEqual([1, "third"]);
    }
  });

  onLinux.each([
    ["follows no remote branch", () => git("server", "switch", "--quiet", "--detach"), "topic"],
    ["that branch no longer exists", () => git("shop", "branch", "--move", "trunk"), "trunk"],
  ])("names the remedy if the clone says: %s", async (problem, disturb, branch) => {
    disturb();
    git("shop", "switch", "--quiet", branch);
    push("second");
    const { output, status } = await requestDeployment(readTip());
    expect(output).toContain(problem);
    expect([status, deployed()]).toEqual([1, "first"]);
    const [remedy] = /^ {2}git .*/m.exec(output)!;
    execFileSync("sh", ["-c", remedy.replaceAll("BRANCH", branch)], {
      cwd: at("server"),
      stdio: "pipe",
    });
    expect((await requestDeployment(readTip())).status).toBe(0);
  });

  onLinux("does not limit other keys, which deploy any commit without an upstream", async () => {
    git("server", "branch", "--unset-upstream");
    expect((await deploy("192.0.2.1", readTip("topic")))[0]).toContain("started");
    expect(deployed()).toBe("unreviewed");
  });
});

onLinux(
  "previews a branch in a copy with the packages and the files that git ignores",
  async () => {
    const show = 'pwd; cat page .env node_modules/package; echo "$*"';
    writeFileSync(at("bin/npx"), `#!/bin/sh\n${show}\n`);
    writeFileSync(at("server/node_modules/package"), "installed\n");
    writeFileSync(at("server/.env"), "PASSWORD=a\n");
    git("shop", "switch", "--quiet", "--create", "branch");
    writeFileSync(at("shop/page"), "new\n");
    commit("second");
    const [output, error] = await run("192.0.2.1", "preview", ["branch", "--stack", "server"]);
    const [cwd, ...lines] = output.trim().split("\n");
    expect([basename(cwd), ...lines, error]).toEqual([
      "server",
      "new",
      "PASSWORD=a",
      "installed",
      "--no pulumi preview --diff --non-interactive --stack server",
      "",
    ]);
    expect(existsSync(cwd)).toBe(false);
    expect(git("server", "status", "--short")).toBe("?? .env");
  },
);

onLinux("deploys and previews the commit of a submodule", async () => {
  git(".", "clone", "--quiet", at("shop"), at("theme"));
  const change = (text: string) => {
    writeFileSync(at("theme/page"), text);
    git("theme", "add", "page");
    git("theme", "commit", "--quiet", "--message", text);
  };
  const allow = ["-c", "protocol.file.allow=always"];
  change("old");
  git("shop", ...allow, "submodule", "--quiet", "add", at("theme"), "theme");
  commit("second");
  install("npx", "cat theme/page");
  // By default, git refuses submodules from local folders.
  const env = {
    GIT_CONFIG_COUNT: "1",
    GIT_CONFIG_KEY_0: "protocol.file.allow",
    GIT_CONFIG_VALUE_0: "always",
  };
  expect((await run("192.0.2.1", "deploy", [], env))[0]).toMatch(/"second"\nold$/);
  change("new");
  git("shop/theme", "pull", "--quiet");
  commit("third");
  expect(await run("192.0.2.1", "preview", ["HEAD"], env)).toEqual(["new", ""]);
  expect((await run("192.0.2.1", "deploy", [], env))[0]).toMatch(/"third"\nnew$/);
});

onLinux("previews with uploaded files, even if the branch removes their folder", async () => {
  writeFileSync(at("bin/npx"), "#!/bin/sh\ncat uploads/*\n");
  mkdirSync(at("shop/uploads"));
  writeFileSync(at("shop/uploads/.gitkeep"), "");
  commit("second");
  git("server", "pull", "--quiet");
  const files = ["Müller.pdf", ' "a" b '];
  for (const name of files) writeFileSync(at("server/uploads", name), `${name}\n`);
  git("shop", "rm", "--quiet", "uploads/.gitkeep");
  commit("third");
  const [output, error] = await run("192.0.2.1", "preview", ["HEAD"]);
  expect([output, error]).toEqual(["Müller.pdf\n", ""]);
});

onLinux("a preview waits for a running deployment", async () => {
  push("second");
  const first = deploy("192.0.2.1");
  await until(() => deployed() === "second");
  const { printed, exited } = start("192.0.2.2", "preview", ["HEAD"]);
  await until(() => printed.stderr.includes("since"));
  writeFileSync(at("end"), "");
  await first;
  await exited;
  expect(printed.stdout).toContain("started --no pulumi preview");
});

onLinux("two previews at the same time show their own branches", async () => {
  writeFileSync(at("bin/npx"), "#!/bin/sh\ncat page\n");
  const branches = ["one", "two", "three", "four"];
  for (const name of branches) {
    git("shop", "switch", "--quiet", "--create", name);
    writeFileSync(at("shop/page"), name);
    commit(name);
  }
  // Each preview fetches its branch while the others are between their fetch and their checkout.
  const outputs = await Promise.all(branches.map((name) => run("192.0.2.1", "preview", [name])));
  expect(outputs).toEqual(branches.map((name) => [name, ""]));
});

onLinux("the documented workflow deploys a merge", async () => {
  writeFileSync(at("end"), "");
  // The ssh stub does what sshd does for the manual's key, in the folder that contains the server's copy.
  const [, forced] = /command="shop\/infra\/(.*?)"/.exec(readFileSync("docs/server.md", "utf8"))!;
  install("ssh", `shift; cd "${at()}" && SSH_ORIGINAL_COMMAND="$*" server/${forced}`);
  push("new");
  const variables = {
    HOME: at(),
    PATH: [at("bin"), process.env.PATH].join(delimiter),
    PROJECT: "server",
    GITHUB_SHA: git("shop", "rev-parse", "HEAD"),
  };
  const runStep = (script: string, env = {}) =>
    execFileSync("bash", ["-e", "-c", script], {
      cwd: at(),
      env: { ...process.env, ...env, ...variables },
      stdio: "pipe",
    });
  for (const { run, env } of listSteps("docs/server.md", (name) => `the ${name}`)) {
    runStep(run, env);
  }
  expect(readFileSync(at("server/page"), "utf8")).toBe("new");
  expect(readFileSync(at(".ssh/id_ed25519"), "utf8")).toBe("the DEPLOY_KEY\n");
  expect(readFileSync(at(".ssh/known_hosts"), "utf8")).toBe("the KNOWN_HOSTS\n");
  expect(() => runStep("ssh me@server server/.scaling-lab/preview HEAD")).toThrow(
    "may not preview",
  );
});
