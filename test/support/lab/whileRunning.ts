import { spawn } from "node:child_process";
import type { LabCheckout } from "./checkout";
import { eventually } from "./observe";

/**
 * Runs a command of scaling-lab that continues until Ctrl-C.
 *
 * @param work is called with the first match of `wanted` in the output, and a function that returns the output so far
 */
export async function whileRunning(
  lab: LabCheckout,
  args: string[],
  wanted: RegExp,
  work?: (match: RegExpExecArray, readOutput: () => string) => Promise<void>,
): Promise<void> {
  const command = ["tools/pulumi/bin/scaling-lab", ...args, "--stack", lab.stack];
  const child = spawn(process.execPath, command, { cwd: lab.folder, env: lab.buildEnv() });
  let printed = "";
  for (const stream of [child.stdout, child.stderr]) {
    stream.on("data", (text: Buffer) => (printed += text.toString()));
  }
  const exited = new Promise((resolve) => child.on("close", resolve));
  try {
    await eventually(() => Promise.resolve(expect(printed).toMatch(wanted)));
    await work?.(wanted.exec(printed)!, () => printed);
  } finally {
    child.kill("SIGINT");
    await exited;
  }
}

/** Expects that `logs --follow` shows new requests to each of these nodes, and no warning of Node.js. */
export const expectFollowedLogs = (lab: LabCheckout, url: string, nodes: string[]) =>
  whileRunning(lab, ["logs", "--follow"], / s1 /, async (_match, readOutput) => {
    await eventually(async () => {
      await Promise.all(nodes.map(async () => (await fetch(`${url}/followed`)).text()));
      const hasLine = (name: string) =>
        new RegExp(`^\\S+ ${name} .*/followed`, "m").test(readOutput());
      expect(nodes.filter(hasLine)).toEqual(nodes);
    });
    expect(readOutput()).not.toMatch(/^\(node:/m);
  });
