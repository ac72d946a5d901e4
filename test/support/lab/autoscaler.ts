import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import type { LabCheckout } from "./checkout";

/** Runs the autoscaler with `count` as both limits, and stops it after its first decision. @returns its output */
export async function autoscaleTo(lab: LabCheckout, count: number): Promise<string> {
  const options = ["--min", `${count}`, "--max", `${count}`, "--window=1", "--stack", lab.stack];
  const child = spawn(process.execPath, ["tools/pulumi/bin/scaling-lab", "autoscale", ...options], {
    cwd: lab.folder,
    env: lab.buildEnv(),
  });
  const decisionLine = new RegExp(`starts with ${count} nodes| → `);
  let output = "";
  for (const stream of [child.stdout, child.stderr]) {
    createInterface(stream).on("line", (line) => {
      output += `${line}\n`;
      if (decisionLine.test(line)) child.kill("SIGINT");
    });
  }
  await once(child, "close");
  return output;
}
