/** Runs the Pulumi CLI through the launcher. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import type { EngineEvent } from "@pulumi/pulumi/automation";
import { Interruption, spawnAsync, type SpawnAsyncOptions } from "../../lib/engine/spawnAsync";
import { CodedError, parseFailureCode, type FailureCode } from "../../lib/provider/failureCode";
import { project, launcher } from "../setup/paths";
import { BuildOutput } from "./buildOutput";
import { parseEvent } from "./events";

export interface PulumiOptions extends Omit<SpawnAsyncOptions, "env" | "onOutputLine"> {
  /** Additional environment variables. */
  variables?: NodeJS.ProcessEnv;
  /** Receives each event of a preview or an update. A failure then throws the errors of all resources. */
  onEvent?: (event: EngineEvent) => void;
  /** Whether the CLI uses this terminal. Of the other options, only `variables` then has an effect. */
  inTerminal?: boolean;
}

/**
 * Runs the CLI and waits for it to exit, even after Ctrl-C, so that it can stop its update cleanly and unlock the stack.
 *
 * @returns its output; empty if that went to the terminal
 * @throws if the CLI fails; Interruption after Ctrl-C
 */
export async function runPulumi(
  args: string[],
  { variables, onEvent, inTerminal, ...others }: PulumiOptions = {},
): Promise<string> {
  const env = { ...process.env, ...variables };
  if (inTerminal) {
    await runInTerminal(args, env);
    return "";
  }
  const options = { cwd: project, env, ...others };
  if (onEvent) return runWithEvents(args, onEvent, options);
  return spawnAsync([launcher, ...args], options);
}

async function runInTerminal(args: string[], env: NodeJS.ProcessEnv): Promise<void> {
  let isInterrupted = false;
  // The terminal sends Ctrl-C to the CLI too.
  const onInterrupt = () => {
    isInterrupted = true;
  };
  process.on("SIGINT", onInterrupt);
  try {
    const child = spawn(launcher, args, { cwd: project, env, stdio: "inherit" });
    const [code] = (await once(child, "close")) as [number | null];
    if (isInterrupted) throw new Interruption();
    if (code !== 0) {
      throw new Error(`pulumi ${args[0]} did not succeed; its message above says why`);
    }
  } finally {
    process.off("SIGINT", onInterrupt);
  }
}

/** Pulumi prints this general error in addition to the errors of the resources. */
const NOISE = /update failed\s*$/;

/** @throws with the errors of all resources; CodedError if one of them has a code */
async function runWithEvents(
  args: string[],
  onEvent: (event: EngineEvent) => void,
  options: SpawnAsyncOptions,
): Promise<string> {
  const errors = new Set<string>();
  const builds = new BuildOutput();
  let code: FailureCode | undefined;
  const onOutputLine = (line: string) => {
    const event = parseEvent(line);
    if (!event) return;
    onEvent(event);
    code ??= parseFailureCode(event);
    const diagnostic = event.diagnosticEvent;
    if (diagnostic?.severity === "info") builds.record(diagnostic);
    if (diagnostic?.severity === "error" && !NOISE.test(diagnostic.message)) {
      errors.add(builds.formatError(diagnostic));
    }
  };
  // Without this variable, a preview prints one summary instead of streaming events.
  const env = { ...options.env, PULUMI_ENABLE_STREAMING_JSON_PREVIEW: "true" };
  try {
    return await spawnAsync([launcher, ...args, "--json"], { ...options, env, onOutputLine });
  } catch (error) {
    if (error instanceof Interruption) throw error;
    const output = (error as Error).message.replace(/^\{.*\n?/gm, "");
    const message = [...errors].join("\n") || output;
    if (code) throw new CodedError(code, message, { cause: error });
    throw new Error(message, { cause: error });
  }
}
