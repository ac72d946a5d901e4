/** The setup installs Docker for an ordinary user whose sudo asks for a password. The machine is a Debian container. */
import { resolve } from "node:path";
import { BASE_IMAGE } from "../../../../lib/engine/image";
import { spawnAsync } from "../../../../lib/engine/spawnAsync";
import { ENGINE } from "../../../../workshop/machines/engine";

const NAME = `e2e-first-install-${process.pid}`;
const checkout = resolve(__dirname, "../../../..");

const PREPARE = `apt-get update
apt-get install -y --no-install-recommends expect libatomic1 sudo
useradd --create-home --groups sudo ada
useradd --create-home --groups sudo bob
echo ada:secret | chpasswd
# Without this variable, the engine creates no networks, because it cannot disable IPv6 in a container.
echo DOCKER_ALLOW_IPV6_ON_IPV4_INTERFACE=1 >>/etc/environment
cat >/step.cjs <<'END'
require("/checkout/typescript.cjs");
const { dockerEngine } = require("/checkout/tools/setup/dockerEngine.ts");
const { completeSetupStep } = require("/checkout/tools/setup/step.ts");
require("/checkout/tools/cli/command.ts").runCommand(() => completeSetupStep(dockerEngine));
END`;

const runAs = (user: string, ...command: string[]) =>
  spawnAsync(["docker", "exec", "--user", user, NAME, ...command]);

/** Runs a shell command in a new login with a terminal, and types the password whenever sudo asks for it. */
function runInTerminal(user: string, command: string): Promise<string> {
  const script = `set timeout -1
spawn sh -c {${command}}
expect "password for" { send "secret\\r"; exp_continue } eof
exit [lindex [wait] 3]`;
  return runAs(user, "expect", "-c", script);
}

let setupOutput: string;
beforeAll(async () => {
  await spawnAsync([
    "docker",
    "run",
    "--detach",
    "--init",
    `--name=${NAME}`,
    ...ENGINE.cap_add.map((capability) => `--cap-add=${capability}`),
    ...ENGINE.security_opt.map((option) => `--security-opt=${option}`),
    "--cgroupns=host",
    "--volume=/sys/fs/cgroup:/sys/fs/cgroup",
    "--volume=/var/lib/docker",
    `--volume=${process.execPath}:/usr/bin/node:ro`,
    `--volume=${checkout}:/checkout:ro`,
    BASE_IMAGE,
    "sleep",
    "infinity",
  ]);
  await runAs("root", "sh", "-ec", PREPARE);
  setupOutput = await runInTerminal("ada", "node /step.cjs && docker ps");
});
afterAll(() => spawnAsync(["docker", "rm", "--force", "--volumes", NAME]));

test("after the setup, Docker works without sudo in the same terminal", () => {
  expect(setupOutput).toMatch(/adds ada to the group docker[^]*password for ada[^]*CONTAINER ID/);
});

test("the engine outlives that terminal, and the next login has access through the group", async () => {
  await runAs("root", "chown", "root", "/var/run/docker.sock");
  expect(await runAs("ada", "docker", "ps")).toContain("CONTAINER ID");
});

test("another user gets the command that gives access, but no access", async () => {
  await expect(runInTerminal("bob", "node /step.cjs")).rejects.toThrow("usermod -aG docker");
  expect(await runAs("root", "id", "bob")).not.toContain("docker");
});
