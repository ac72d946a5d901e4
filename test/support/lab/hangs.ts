/** Runs updates so that a hang fails the test within minutes, and names the resources that Pulumi is waiting for. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import type { LabCheckout, Outcome } from "./checkout";

/** Longer than the default time limit of a step, which is `readyTimeout` plus `drainTimeout`. */
const SILENCE_MS = 180_000;

/** While nothing happens, Pulumi prints dots on such a line. */
const HEARTBEAT = /^@ /;

interface WatchOptions {
  /** The value for `--parallel`, also where a command of scaling-lab starts Pulumi. */
  parallel?: number;
  onLine?: (line: string) => void;
}

/**
 * Runs `pulumi` or `scaling-lab` for the lab's stack.
 *
 * @throws if the command reports no progress for {@link SILENCE_MS}
 */
export async function runUnlessHung(
  lab: LabCheckout,
  [program, ...args]: string[],
  { parallel, onLine }: WatchOptions = {},
): Promise<Outcome> {
  const env = lab.buildEnv();
  if (parallel) env.PULUMI_PARALLEL = String(parallel);
  const child = spawn(`tools/pulumi/bin/${program}`, [...args, "--stack", lab.stack], {
    cwd: lab.folder,
    env,
    detached: true,
    stdio: ["ignore", "pipe", "pipe"],
  });

  const silence = new AbortController();
  const timer = setTimeout(() => silence.abort(), SILENCE_MS);
  let output = "";
  for (const stream of [child.stdout, child.stderr]) {
    createInterface(stream).on("line", (line) => {
      if (HEARTBEAT.test(line)) return;
      timer.refresh();
      output += `${line}\n`;
      onLine?.(line);
    });
  }
  try {
    const [code] = (await once(child, "close", { signal: silence.signal })) as [number | null];
    return { code: code ?? -1, output };
  } catch (cause) {
    if (!silence.signal.aborted) throw cause;
    process.kill(-child.pid!, "SIGKILL");
    const pending = (await listPending(lab)).join(", ") || "no resource";
    throw new Error(`${program} ${args.join(" ")} hangs; pending: ${pending}\n${output}`, {
      cause,
    });
  } finally {
    clearTimeout(timer);
  }
}

async function listPending(lab: LabCheckout): Promise<string[]> {
  const { deployment } = JSON.parse(await lab.succeed("stack", "export", "--stack", lab.stack)) as {
    deployment: { pending_operations?: { type: string; resource: { urn: string } }[] };
  };
  const { pending_operations: operations = [] } = deployment;
  return operations.map(({ resource, type }) => `${type} ${resource.urn.split("::").at(-1)}`);
}

export const UP = ["pulumi", "up", "--yes", "--skip-preview"];

/** Like {@link runUnlessHung}, but returns only the output. @throws if the command fails */
export async function succeedUnlessHung(
  lab: LabCheckout,
  command: string[],
  options?: WatchOptions,
) {
  const { code, output } = await runUnlessHung(lab, command, options);
  if (code !== 0) throw new Error(`${command.join(" ")} exited with ${code}:\n${output}`);
  return output;
}

export const upWithOneWorker = (lab: LabCheckout, ...flags: string[]) =>
  succeedUnlessHung(lab, [...UP, "--parallel", "1", ...flags]);
