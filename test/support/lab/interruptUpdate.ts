import { once } from "node:events";
import { setTimeout as delay } from "node:timers/promises";
import type { LabCheckout } from "./checkout";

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
    // Pulumi holds its lock for a few milliseconds after it stops handling signals, so a finished update gets none.
    // Its summary can arrive in several parts.
    const isFinished = /^(Diagnostics|Outputs|Resources):/m.test(output);
    if (isSent || isFinished || output.split("\n").length <= lines) return;
    isSent = true;
    process.kill(-update.pid!, signal);
  });
  await once(update, "exit");
  // Other processes of the group can outlive the one that was started.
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
