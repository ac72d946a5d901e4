/** Times the main jobs with plain `pulumi`, for this program and for plainProgram.ts. */
import { randomBytes } from "node:crypto";
import { cpSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { delimiter, dirname, join, resolve } from "node:path";
import { stringify } from "yaml";
import { contextOf } from "../../images/buildContexts";
import { connectDocker, readPlatform } from "../../lib/engine/connect";
import { runInContainer } from "../../lib/engine/exec";
import { spawnAsync } from "../../lib/engine/spawnAsync";
import { removeImage } from "../../lib/engine/removeImage";
import { PUBLIC_SALT } from "../../lib/settings/passphrase";
import { findCli } from "../../tools/launcher/findCli";
import { buildEngineEnv, findOfficialProvider } from "../../tools/setup/officialProvider";
import { cache, programFolder, project, settingsOf } from "../../tools/setup/paths";
import { progress } from "../../tools/setup/progress";
import { writeStackConfig } from "../../tools/stack/stackConfig";

const ROUNDS = 9;
const PREFIX = "bench-plain-";
export const MANY_NODES = 20;

/** Waits until each node in its arguments returns status 200. */
const AWAIT_NODES = String.raw`
responds() (exec 3<>"/dev/tcp/$1/3000" && printf 'GET / HTTP/1.0\r\n\r\n' >&3 && read -r _ status _ <&3 && [ "$status" = 200 ])
for node; do until responds "$node"; do sleep 0.05; done; done`;
const RESPONSE_TIMEOUT_S = 180;

/** Durations in seconds. */
export type JobTimes = Record<"preview" | "oneMore" | "oneLess" | "manyMore" | "manyLess", number>;

/** A Pulumi project with a deployed stack of two nodes. */
interface Program {
  cwd: string;
  env: NodeJS.ProcessEnv;
  /** Name of the balancer's container. */
  balancer: string;
}

/** @param stack a deployed stack of two nodes, in the backend that the environment selects */
export async function timePulumi(stack: string): Promise<Record<"site" | "plain", JobTimes>[]> {
  const cli = findCli()!;
  const env = {
    ...process.env,
    ...buildEngineEnv(),
    PATH: [dirname(cli), process.env.PATH].join(delimiter),
    PULUMI_SKIP_UPDATE_CHECK: "true",
    SCALING_LAB_FOLDER: programFolder,
  };
  const site = { cwd: project, env, balancer: `${stack}-ha` };
  // The folder stays after a kill, so that the next run finds the containers in its state.
  const folder = join(cache, "bench");
  const plain = {
    cwd: folder,
    env: { ...env, PULUMI_BACKEND_URL: `file://${folder}` },
    balancer: `${PREFIX}ha`,
  };

  const time = async (program: Program, command: string, nodeCount: number) => {
    writeStackConfig(stack, "nodeCount", String(nodeCount), program.cwd);
    const began = performance.now();
    await spawnAsync([cli, ...command.split(" "), "--stack", stack], program);
    return (performance.now() - began) / 1000;
  };
  const up = "up --yes --skip-preview";
  const timeUntilResponding = async (program: Program, nodeCount: number) =>
    (await time(program, up, nodeCount)) + (await timeResponses(program, nodeCount));
  const timeJobs = async (program: Program) => ({
    preview: await time(program, "preview --expect-no-changes", 2),
    oneMore: await time(program, up, 3),
    oneLess: await time(program, up, 2),
    manyMore: await timeUntilResponding(program, MANY_NODES),
    manyLess: await timeUntilResponding(program, 2),
  });

  await writePlainProject(folder, stack);
  await spawnAsync([cli, "stack", "select", "--create", stack], plain);
  try {
    await time(plain, up, 2);
    const rounds = [];
    while (rounds.length < ROUNDS) {
      progress.show(`a plain Pulumi program, round ${rounds.length + 1} of ${ROUNDS}`);
      rounds.push({ site: await timeJobs(site), plain: await timeJobs(plain) });
    }
    return rounds;
  } finally {
    await spawnAsync(
      [cli, "destroy", "--yes", "--skip-preview", "--remove", "--stack", stack],
      plain,
    );
    for (const image of ["ha", "webapp", "base"]) await removeImage(PREFIX + image);
    rmSync(folder, { recursive: true });
  }
}

/**
 * Requests each node from the balancer's container, because the plain program publishes no port.
 *
 * @returns the seconds until all have responded
 */
async function timeResponses({ balancer }: Program, nodeCount: number): Promise<number> {
  const nodes = Array.from({ length: nodeCount }, (_, i) => `s${i + 1}`);
  const command = ["timeout", `${RESPONSE_TIMEOUT_S}`, "bash", "-c", AWAIT_NODES, "bash", ...nodes];
  const began = performance.now();
  const { exitCode } = await runInContainer(connectDocker().getContainer(balancer), command);
  if (exitCode !== 0)
    throw new Error(`some nodes of ${balancer} do not respond after ${RESPONSE_TIMEOUT_S} s`);
  return (performance.now() - began) / 1000;
}

async function writePlainProject(folder: string, stack: string): Promise<void> {
  const fallback = { providers: [{ name: "docker", path: join(programFolder, "plugins/docker") }] };
  const plugins = findOfficialProvider() ? undefined : fallback;
  const config = {
    "plain:prefix": PREFIX,
    "plain:contexts": resolve(dirname(contextOf("base"))),
    "plain:platform": await readPlatform(),
    "plain:gossipKey": randomBytes(32).toString("base64"),
  };
  mkdirSync(folder, { recursive: true });
  writeFileSync(
    join(folder, "Pulumi.yaml"),
    stringify({ name: "plain", runtime: "nodejs", plugins }),
  );
  writeFileSync(settingsOf(stack, folder), stringify({ config, encryptionsalt: PUBLIC_SALT }));
  writeFileSync(join(folder, "package.json"), "{}");
  cpSync(join(__dirname, "plainProgram.ts"), join(folder, "index.ts"));
  rmSync(join(folder, "node_modules"), { force: true });
  symlinkSync(join(programFolder, "node_modules"), join(folder, "node_modules"));
}
