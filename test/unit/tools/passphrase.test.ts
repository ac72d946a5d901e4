import { execFileSync, spawnSync } from "node:child_process";
import { chmodSync, cpSync, existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";

const original = join(__dirname, "../../..");
const STACKS = ["first", "second"];
/** Marks a secret in a state. */
const SECRET = { "4dabf18193072939515e22adb298388d": "1b47061264138c4ac30d75fd1eb44270" };

let checkout: string;
beforeAll(() => {
  checkout = mkdtempSync(join(tmpdir(), "passphrase-test-"));
  for (const folder of ["hosting", "lib", "tools"]) {
    const filter = (path: string) => !path.endsWith("node_modules");
    cpSync(join(original, folder), join(checkout, folder), { recursive: true, filter });
  }
  for (const file of ["package.json", "typescript.cjs"]) {
    cpSync(join(original, file), join(checkout, file));
  }
  symlinkSync(join(original, "node_modules"), join(checkout, "node_modules"));
  writeFileSync(join(checkout, "Pulumi.yaml"), "name: dynamic-scaling-lab\nruntime: nodejs\n");
  // In a new project, this creates the stack dev.
  pulumi(["config", "set", "nodeCount", "3"]);
  STACKS.forEach(createStack);
  // A wrapper that kills the command with SIGKILL before or after Pulumi changes the second stack.
  renameSync(join(checkout, "tools/pulumi/bin/pulumi"), join(checkout, "tools/pulumi/bin/real"));
  const script = `#!/bin/sh
stop() { case "$KILL $*" in "$WHEN "*change-secrets-provider*second*) kill -9 $PPID; exit ;; esac; }
WHEN=before stop "$@"
"$(dirname "$0")/real" "$@" || exit
WHEN=after stop "$@"`;
  writeFileSync(join(checkout, "tools/pulumi/bin/pulumi"), script);
  chmodSync(join(checkout, "tools/pulumi/bin/pulumi"), 0o755);
});
afterAll(() => rmSync(checkout, { recursive: true }));

/** Unsets the passphrase, as in a new checkout. */
const env = { ...process.env, DOCKER_HOST: "unix:///none", PULUMI_CONFIG_PASSPHRASE: undefined };

function pulumi(args: string[], input = ""): string {
  const program = join(checkout, "tools/pulumi/bin/pulumi");
  return execFileSync(program, args, {
    cwd: checkout,
    env,
    input,
    encoding: "utf8",
    stdio: "pipe",
  });
}

/** Creates a stack with a secret in its state. */
function createStack(stack: string): void {
  pulumi(["stack", "init", stack]);
  const state = JSON.parse(pulumi(["stack", "export"])) as { deployment: object };
  const type = "pulumi:pulumi:Stack";
  const urn = `urn:pulumi:${stack}::dynamic-scaling-lab::${type}::dynamic-scaling-lab-${stack}`;
  const outputs = { key: { ...SECRET, plaintext: JSON.stringify(`state of ${stack}`) } };
  Object.assign(state.deployment, { resources: [{ urn, type, custom: false, outputs }] });
  pulumi(["stack", "import"], JSON.stringify(state));
}

test("setting a value for one service keeps the values of the others", () => {
  const set = (...words: string[]) => pulumi(["config", "set", "--stack", "dev", ...words]);
  const show = () =>
    JSON.parse(pulumi(["config", "get", "healthPath", "--stack", "dev"])) as object;
  set("healthPath", "/a,b");
  set("--path", "healthPath.api", "/ready");
  expect(show()).toEqual({ "": "/a,b", api: "/ready" });
  set("healthPath", "--", "/x");
  expect(show()).toEqual({ "": "/x", api: "/ready" });
});

const read = (stack: string) =>
  pulumi(["stack", "output", "key", "--show-secrets", "-s", stack]).trim();

function encrypt(variables: NodeJS.ProcessEnv = {}) {
  const options = { cwd: checkout, env: { ...env, ...variables }, encoding: "utf8" } as const;
  return spawnSync(
    "node",
    ["--require", "./typescript.cjs", "tools/cli/main.ts", "passphrase"],
    options,
  );
}

test("no secret is lost if a stack is locked, or if the command is killed and repeated; only then are the old copies deleted", () => {
  const locks = join(
    checkout,
    ".pulumi-state/.pulumi/locks/organization/dynamic-scaling-lab/second",
  );
  mkdirSync(locks, { recursive: true });
  writeFileSync(join(locks, "0.json"), "{}");
  expect(encrypt().stderr).toContain("run: npx scaling-lab repair --stack second");
  expect(STACKS.map(read)).toEqual(["state of first", "state of second"]);
  rmSync(join(locks, "0.json"));

  const kept = ["history/other/first", "backups/dynamic-scaling-lab/first-old"].map(
    (folder) => `${folder}/1.json`,
  );
  kept.push("stacks/dynamic-scaling-lab/first-old.json.bak");
  const copies = STACKS.flatMap((stack) => [
    `history/dynamic-scaling-lab/${stack}/1.json`,
    `backups/dynamic-scaling-lab/${stack}/1.json`,
    `stacks/dynamic-scaling-lab/${stack}.json.bak`,
  ]);
  const inState = (file: string) => join(checkout, ".pulumi-state/.pulumi", file);
  const listExisting = () => [...kept, ...copies].filter((file) => existsSync(inState(file)));
  for (const file of [...kept, ...copies]) {
    mkdirSync(dirname(inState(file)), { recursive: true });
    writeFileSync(inState(file), "{}");
  }

  expect(encrypt({ KILL: "before" }).signal).toBe("SIGKILL");
  expect(read("second")).toBe("state of second");
  expect(encrypt({ KILL: "after" }).signal).toBe("SIGKILL");
  expect(listExisting()).toEqual([...kept, ...copies]);
  expect(encrypt()).toMatchObject({ status: 0, stderr: "" });
  expect(listExisting()).toEqual(kept);
  expect(existsSync(join(checkout, ".pulumi-state/passphrase.new"))).toBe(false);
  expect(STACKS.map(read)).toEqual(["state of first", "state of second"]);
  const set = ["config", "set", "--secret", "password", "a", "--stack", "dev"];
  expect(() => pulumi(set)).not.toThrow();
});
