/** Runs the Pulumi CLI, and reports each step in one line. */
import type { EngineEvent } from "@pulumi/pulumi/automation";
import { Interruption } from "../../lib/engine/spawnAsync";
import { capturePulumi } from "./runPulumi";
import { CodedError, parseFailureCode, type FailureCode } from "../../plugins/failureCode";

/**
 * Runs `pulumi up` without confirmation.
 *
 * @param print receives one line for each finished step
 * @param signal interrupts the update; without a signal, Ctrl-C does
 * @throws with the errors of all resources
 */
export const update = (stack: string, print: (line: string) => void, signal?: AbortSignal) =>
  streamPulumiEvents(
    ["up", "--yes", "--skip-preview", "--stack", stack],
    createStepReporter(print),
    signal,
  );

/**
 * Runs `pulumi destroy` without confirmation.
 *
 * @param print receives one line for each finished step
 * @throws with the errors of all resources
 */
export const destroy = (stack: string, print: (line: string) => void) =>
  streamPulumiEvents(
    ["destroy", "--yes", "--skip-preview", "--stack", stack],
    createStepReporter(print),
  );

/**
 * Runs a command of the CLI, and passes on its events.
 *
 * @param variables additional environment variables
 * @throws with the errors of all resources; CodedError if one of them has a code
 */
export async function streamPulumiEvents(
  command: string[],
  onEvent: (event: EngineEvent) => void,
  signal?: AbortSignal,
  variables: Record<string, string> = {},
): Promise<void> {
  const errors = new Set<string>();
  let code: FailureCode | undefined;
  const onOutputLine = (line: string) => {
    // Skips other output, such as what the Pulumi program prints.
    if (!line.startsWith("{")) return;
    const event = JSON.parse(line) as EngineEvent;
    onEvent(event);
    code ??= parseFailureCode(event);
    const { severity, message = "" } = event.diagnosticEvent ?? {};
    if (severity === "error" && !NOISE.test(message)) errors.add(toPlainText(message));
  };
  // Without this variable, a preview prints one summary instead of streaming events.
  const env = { ...process.env, ...variables, PULUMI_ENABLE_STREAMING_JSON_PREVIEW: "true" };
  try {
    await capturePulumi([...command, "--json"], { env, onOutputLine, signal });
  } catch (error) {
    if (error instanceof Interruption) throw error;
    const output = (error as Error).message.replace(/^\{.*\n?/gm, "");
    const message = [...errors].join("\n") || output;
    if (code) throw new CodedError(code, message, { cause: error });
    throw new Error(message, { cause: error });
  }
}

/** Pulumi prints this general error in addition to the errors of the resources. */
const NOISE = /update failed\s*$/;

/** Removes Pulumi's colour markup, such as `<{%fg 1%}>`. */
export const toPlainText = (message: string) => message.replace(/<\{%.*?%\}>/g, "").trim();

/** The resource types that users recognize. Steps of other types are not reported. */
const REPORTED_TYPES = /(Image|Container|Service|ComposeNode|ComposeRelay|HaproxyConfig)$/;

const PAST_TENSE: Record<string, string> = {
  create: "created",
  "create-replacement": "replaced",
  update: "updated",
  delete: "removed",
};

/** Turns the events of an update into lines, such as `✓ s1 created (0.9 s)`. */
export function createStepReporter(print: (line: string) => void): (event: EngineEvent) => void {
  const started = new Map<string, number>();
  return ({ resourcePreEvent, resOutputsEvent, diagnosticEvent, stdoutEvent }) => {
    // After Ctrl-C, Pulumi explains what it is doing, and what a second Ctrl-C would do.
    if (stdoutEvent) print(toPlainText(stdoutEvent.message));
    const { ephemeral, message = "", severity, urn: source } = diagnosticEvent ?? {};
    if (severity === "warning") print(`warning: ${toPlainText(message)}`);
    // Shows progress such as the names of the spare nodes, but not the build output of Docker's plugin.
    if (severity === "info" && !ephemeral && source?.includes("lab:index:")) {
      print(toPlainText(message));
    }
    const { op = "", type = "", urn = "" } = (resourcePreEvent ?? resOutputsEvent)?.metadata ?? {};
    if (resourcePreEvent) started.set(op + urn, Date.now());
    if (!resOutputsEvent || !REPORTED_TYPES.test(type) || !PAST_TENSE[op]) return;
    const title = (type.endsWith("Image") ? "image " : "") + urn.split("::").at(-1);
    const seconds = (Date.now() - started.get(op + urn)!) / 1000;
    print(`✓ ${title} ${PAST_TENSE[op]} (${seconds.toFixed(1)} s)`);
  };
}
