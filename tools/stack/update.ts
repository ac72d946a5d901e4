/** Runs the CLI, and describes each step in one line. */
import type { EngineEvent } from "@pulumi/pulumi/automation";
import { Interruption } from "../../lib/engine/spawnAsync";
import { askPulumi } from "./runPulumi";

/**
 * Runs `pulumi up` without a question.
 *
 * @param say gets a line for each step that has ended
 * @param signal interrupts it; without a signal, Ctrl-C does
 * @throws with the errors of all resources
 */
export const update = (stack: string, say: (line: string) => void, signal?: AbortSignal) =>
  readEvents(["up", "--yes", "--skip-preview", "--stack", stack], describeSteps(say), signal);

/**
 * Runs `pulumi destroy` without a question.
 *
 * @param say gets a line for each step that has ended
 * @throws with the errors of all resources
 */
export const destroy = (stack: string, say: (line: string) => void) =>
  readEvents(["destroy", "--yes", "--skip-preview", "--stack", stack], describeSteps(say));

/**
 * Runs a command of the CLI, and passes on its events.
 *
 * @param variables are added to its environment
 * @throws with the errors of all resources
 */
export async function readEvents(
  command: string[],
  look: (event: EngineEvent) => void,
  signal?: AbortSignal,
  variables: Record<string, string> = {},
): Promise<void> {
  const errors = new Set<string>();
  const take = (line: string) => {
    // The program can also print something.
    if (!line.startsWith("{")) return;
    const event = JSON.parse(line) as EngineEvent;
    look(event);
    const { severity, message = "" } = event.diagnosticEvent ?? {};
    if (severity === "error" && !NOISE.test(message)) errors.add(toPlainText(message));
  };
  // Without this variable, a preview has a summary instead of events.
  const env = { ...process.env, ...variables, PULUMI_ENABLE_STREAMING_JSON_PREVIEW: "true" };
  try {
    await askPulumi([...command, "--json"], { env, take, signal });
  } catch (error) {
    if (error instanceof Interruption) throw error;
    const message = (error as Error).message.replace(/^\{.*\n?/gm, "");
    throw new Error([...errors].join("\n") || message, { cause: error });
  }
}

/** Pulumi prints this general error in addition to the errors of the resources. */
const NOISE = /update failed\s*$/;

/** Pulumi marks colours such as `<{%fg 1%}>`. */
export const toPlainText = (message: string) => message.replace(/<\{%.*?%\}>/g, "").trim();

/** Types of resources that users know. Others have no line. */
const SHOWN = /(Image|Container|Service|ComposeNode|ComposeRelay|HaproxyConfig)$/;

const WORDS: Record<string, string> = {
  create: "created",
  "create-replacement": "replaced",
  update: "updated",
  delete: "removed",
};

/** Turns the events of an update into lines, such as `✓ s1 created (0.9 s)`. */
export function describeSteps(say: (line: string) => void): (event: EngineEvent) => void {
  const started = new Map<string, number>();
  return ({ resourcePreEvent, resOutputsEvent, diagnosticEvent, stdoutEvent }) => {
    // After Ctrl-C, Pulumi says what it does, and what a second Ctrl-C does.
    if (stdoutEvent) say(toPlainText(stdoutEvent.message));
    const { ephemeral, message = "", severity, urn: source } = diagnosticEvent ?? {};
    if (severity === "warning") say(`warning: ${toPlainText(message)}`);
    // Such as the names of the spare nodes. Docker's plugin reports the steps of a build in the same way.
    if (severity === "info" && !ephemeral && source?.includes("lab:index:")) {
      say(toPlainText(message));
    }
    const { op = "", type = "", urn = "" } = (resourcePreEvent ?? resOutputsEvent)?.metadata ?? {};
    if (resourcePreEvent) started.set(op + urn, Date.now());
    if (!resOutputsEvent || !SHOWN.test(type) || !WORDS[op]) return;
    const title = (type.endsWith("Image") ? "image " : "") + urn.split("::").at(-1);
    const seconds = (Date.now() - started.get(op + urn)!) / 1000;
    say(`✓ ${title} ${WORDS[op]} (${seconds.toFixed(1)} s)`);
  };
}
