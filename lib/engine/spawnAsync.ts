/** Runs child processes asynchronously. */
import { spawn, type SpawnOptions } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { ProgramFailed } from "./errors";

/** Ctrl-C, a termination request from another program, and a closed terminal. */
export const INTERRUPTIONS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

/** Thrown if a program was interrupted. The exit code does not show this: some programs exit with 0 then. */
export class Interruption extends Error {
  override message = "interrupted";
}

export interface SpawnAsyncOptions extends Pick<SpawnOptions, "cwd" | "env" | "detached"> {
  /** Standard input. Unlike the arguments, other users cannot see it. */
  input?: string;
  /** Aborting sends the program SIGINT. Without a signal, each interruption of this process is forwarded as SIGINT. */
  signal?: AbortSignal;
  /** Called with each line of the output as it arrives. */
  onOutputLine?: (line: string) => void;
  /** Whether the program's standard error also appears on that of this process. */
  showsStderr?: boolean;
}

/**
 * Runs a program and waits until it exits, even after an interruption, so that Pulumi can stop its update cleanly.
 *
 * @returns its standard output
 * @throws with the program's output if it fails, the signal's reason, or an {@link Interruption}
 */
export async function spawnAsync(
  [program, ...args]: string[],
  { input, signal, onOutputLine, showsStderr, detached = true, ...options }: SpawnAsyncOptions = {},
): Promise<string> {
  signal?.throwIfAborted();
  const child = spawn(program, args, { ...options, detached, stdio: "pipe" });
  let isInterrupted = false;
  const interrupt = () => {
    isInterrupted = true;
    // Signal the whole process group, as Ctrl-C in a terminal does. Docker's CLI does not always stop its plugins.
    process.kill(-child.pid!, "SIGINT");
  };
  signal?.addEventListener("abort", interrupt);
  const forwardedSignals = detached && !signal ? INTERRUPTIONS : [];
  for (const name of forwardedSignals) process.on(name, interrupt);
  let stdout = "";
  let output = "";
  child.stdout.on("data", (text: string) => {
    stdout += text;
  });
  for (const stream of [child.stdout, child.stderr]) {
    // `setEncoding` also decodes a character whose bytes arrive in two chunks.
    stream.setEncoding("utf8").on("data", (text: string) => {
      output += text;
    });
    if (onOutputLine) createInterface(stream).on("line", onOutputLine);
  }
  if (showsStderr) child.stderr.pipe(process.stderr);
  // The program can exit before it has read all its input. Its exit code then gives the reason.
  child.stdin.on("error", () => undefined).end(input);
  try {
    const [code] = (await once(child, "close")) as [number | null];
    signal?.throwIfAborted();
    if (isInterrupted) throw new Interruption();
    if (code === 0) return stdout;
    throw new ProgramFailed(output.trimEnd() || `${program} exited with ${code}`);
  } finally {
    signal?.removeEventListener("abort", interrupt);
    for (const name of forwardedSignals) process.off(name, interrupt);
  }
}
