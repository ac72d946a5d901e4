/** Commands that a sequence ends with a signal. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { setTimeout as delay } from "node:timers/promises";
import type { LabCheckout } from "./checkout";
import { eventually } from "./observe";

/** Interrupts `pulumi up` after some lines of its progress. @returns its output */
export async function interruptUpdate(
  lab: LabCheckout,
  signal: NodeJS.Signals,
  lines: number,
): Promise<string> {
  const update = lab.startUpdate("pipe");
  let output = "";
  let isSent = false;
  update.stdout!.on("data", (text: Buffer) => {
    output += text.toString();
    // Pulumi has its lock for some milliseconds longer than it handles signals.
    const isOver = output.includes("Duration:");
    if (isSent || isOver || output.split("\n").length <= lines) return;
    isSent = true;
    process.kill(-update.pid!, signal);
  });
  await once(update, "exit");
  // The processes of the group can need longer than the one that was started.
  while (isAlive(-update.pid!)) await delay(50);
  return output;
}

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

/** Runs the autoscaler with one possible number of nodes, until it has tried to reach it. @returns its output */
export async function autoscaleTo(lab: LabCheckout, count: number): Promise<string> {
  const command = ["tools/pulumi/bin/scaling-lab", "autoscale", "--stack", lab.stack];
  const options = [`--min=${count}`, `--max=${count}`, "--window=1"];
  const child = spawn(process.execPath, [...command, ...options], { cwd: lab.folder });
  const closed = once(child, "close");
  let output = "";
  for (const stream of [child.stdout, child.stderr]) {
    stream.on("data", (text: Buffer) => (output += text.toString()));
  }
  const hasTried = new RegExp(`begins with ${count} nodes?|→ ${count} nodes?;`);
  try {
    await eventually(async () => {
      if (child.exitCode !== null || hasTried.test(output)) return;
      throw new Error(`the autoscaler does nothing:\n${output}`);
    });
  } finally {
    child.kill("SIGINT");
    await closed;
  }
  return output;
}
