/** Times previews without changes, of this program and of an empty TypeScript program. */
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { spawnAsync } from "../../lib/engine/spawnAsync";
import { findCli } from "../../tools/launcher/findCli";
import { launcher, programFolder, project } from "../../tools/setup/paths";

const ROUNDS = 5;

const EMPTY_PROGRAM = {
  "Pulumi.yaml": "name: empty\nruntime: nodejs\n",
  "package.json": "{}",
  "index.ts": 'import * as pulumi from "@pulumi/pulumi";\nexport const name = pulumi.getStack();\n',
};

/** Durations in seconds. The launcher runs without `npx`, whose startup time is the same for every program. */
export type PreviewTimes = Record<"empty" | "plain" | "launcher", number>;

/** @param stack a deployed stack, in the backend that the environment selects */
export async function timePreviews(stack: string): Promise<PreviewTimes[]> {
  const cli = findCli()!;
  const empty = mkdtempSync(join(tmpdir(), "empty-program-"));
  const env = {
    ...process.env,
    PATH: [dirname(cli), process.env.PATH].join(delimiter),
    PULUMI_SKIP_UPDATE_CHECK: "true",
    SCALING_LAB_FOLDER: programFolder,
  };
  const emptyOptions = { cwd: empty, env: { ...env, PULUMI_BACKEND_URL: `file://${empty}` } };
  const time = async (command: string, options: typeof emptyOptions | { cwd: string }) => {
    const began = performance.now();
    await spawnAsync([command, "preview", "--expect-no-changes", "--stack", stack], {
      env,
      ...options,
    });
    return (performance.now() - began) / 1000;
  };
  try {
    for (const [name, text] of Object.entries(EMPTY_PROGRAM)) {
      writeFileSync(join(empty, name), text);
    }
    symlinkSync(join(programFolder, "node_modules"), join(empty, "node_modules"));
    await spawnAsync([cli, "stack", "init", stack, "--no-select"], emptyOptions);
    await spawnAsync([cli, "up", "--yes", "--skip-preview", "--stack", stack], emptyOptions);
    const rounds: PreviewTimes[] = [];
    while (rounds.length < ROUNDS) {
      rounds.push({
        empty: await time(cli, emptyOptions),
        plain: await time(cli, { cwd: project }),
        launcher: await time(launcher, { cwd: project }),
      });
    }
    return rounds;
  } finally {
    rmSync(empty, { recursive: true });
  }
}
