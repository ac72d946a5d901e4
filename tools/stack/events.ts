/** The events with which the Pulumi CLI reports a preview or an update. */
import type { EngineEvent } from "@pulumi/pulumi/automation";

/**
 * @param line from the output with `--json`, or from the file of `--event-log`
 * @returns undefined for other output, such as what the Pulumi program prints
 */
export const parseEvent = (line: string): EngineEvent | undefined =>
  line.startsWith("{") ? (JSON.parse(line) as EngineEvent) : undefined;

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

const WARNING_PREFIX = "warning: ";

/** Whether a line of {@link createStepReporter} is a warning. */
export const isWarningLine = (line: string) => line.startsWith(WARNING_PREFIX);

/** Turns the events of an update into lines, such as `✓ s1 created (0.9 s)`. */
export function createStepReporter(print: (line: string) => void): (event: EngineEvent) => void {
  const started = new Map<string, number>();
  return ({ resourcePreEvent, resOutputsEvent, diagnosticEvent, stdoutEvent }) => {
    // After Ctrl-C, Pulumi explains what it is doing, and what a second Ctrl-C would do.
    if (stdoutEvent) print(toPlainText(stdoutEvent.message));
    const { ephemeral, message = "", severity, urn: source } = diagnosticEvent ?? {};
    if (severity === "warning") print(WARNING_PREFIX + toPlainText(message));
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
