/** Runs other programs in the background. */
import { spawn, type SpawnOptions } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";

/** Ctrl-C, a signal of another program, and the end of the terminal. */
export const INTERRUPTIONS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

/** What a program has not finished because of an interruption. Some programs end with 0 then. */
export class Interruption extends Error {
  override message = "interrupted";
}

export interface AsideOptions extends Pick<SpawnOptions, "cwd" | "env" | "detached"> {
  /** Standard input. Unlike the arguments, other users cannot see it. */
  input?: string;
  /** When it aborts, the program gets SIGINT. Without it, the program gets each interruption of this process as SIGINT. */
  signal?: AbortSignal;
  /** Gets each line of the output at once. */
  take?: (line: string) => void;
}

/**
 * Runs a program, and waits for its end, also after an interruption. Pulumi then stops its update in order.
 *
 * @returns its standard output
 * @throws with the program's output if it fails, the signal's reason, or an {@link Interruption}
 */
export async function runAside(
  [program, ...args]: string[],
  { input, signal, take, detached = true, ...options }: AsideOptions = {},
): Promise<string> {
  signal?.throwIfAborted();
  const child = spawn(program, args, { ...options, detached, stdio: "pipe" });
  let isInterrupted = false;
  const interrupt = () => {
    isInterrupted = true;
    // All processes of the command get the signal, as with Ctrl-C in a terminal. Docker's CLI does not always stop its plugins.
    process.kill(-child.pid!, "SIGINT");
  };
  signal?.addEventListener("abort", interrupt);
  const passed = detached && !signal ? INTERRUPTIONS : [];
  for (const name of passed) process.on(name, interrupt);
  let stdout = "";
  let printed = "";
  child.stdout.on("data", (text: string) => (stdout += text));
  for (const stream of [child.stdout, child.stderr]) {
    // Decodes also a character whose bytes arrive in two chunks.
    stream.setEncoding("utf8").on("data", (text: string) => (printed += text));
    if (take) createInterface(stream).on("line", take);
  }
  // The program can end before it has read everything. Its exit code then says why.
  child.stdin.on("error", () => undefined).end(input);
  try {
    const [code] = (await once(child, "close")) as [number | null];
    signal?.throwIfAborted();
    if (isInterrupted) throw new Interruption();
    if (code === 0) return stdout;
    throw new Error(printed.trimEnd() || `${program} ended with ${code}`);
  } finally {
    signal?.removeEventListener("abort", interrupt);
    for (const name of passed) process.off(name, interrupt);
  }
}
