/** Previews one version of the project on top of another. */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { FIRST_STACK } from "../setup/paths";
import { capturePulumi } from "../stack/runPulumi";
import { toPlainText } from "../stack/update";
import { parseEvents } from "./events";
import type { ReviewResult } from "./markdown";
import { simulateDeployment, type PulumiRunner } from "./simulate";
import { resolveRevision, checkOutRevision, type GitRevision } from "./version";

/**
 * Creates a temporary state in which the base is deployed, and previews the head on it. The plugins run in dry-run mode
 * and create nothing, so a running site may use the same names and ports.
 *
 * @param head a git reference; by default the working tree
 * @throws Error if there is no such commit; if the base has resources without a dry-run mode; with Pulumi's output if a
 * version has an error
 */
export async function previewOnBase(
  base: string,
  head: string | undefined,
  log: (line: string) => void,
): Promise<ReviewResult> {
  const before = resolveRevision(base);
  const after = resolveRevision(head);
  const folder = mkdtempSync(join(tmpdir(), "lab-review-"));
  const events = join(folder, "events");
  const env = {
    ...process.env,
    SCALING_LAB_PRETEND: "true",
    PULUMI_BACKEND_URL: `file://${folder}`,
    // An empty passphrase is enough, because the state is removed afterwards.
    PULUMI_CONFIG_PASSPHRASE: "",
    PULUMI_CONFIG_PASSPHRASE_FILE: undefined,
    // Enables the CLI's `--event-log` option.
    PULUMI_DEBUG_COMMANDS: "true",
  };
  const open = async (version: GitRevision): Promise<PulumiRunner> => {
    log(`reading ${version.name}`);
    const { cwd, settings } = checkOutRevision(version, folder, log);
    const pulumi = async (...words: string[]) => {
      const options = ["--stack", FIRST_STACK, "--non-interactive", "--color", "never"];
      const output = await capturePulumi([...words, ...options], { cwd, env });
      return output.replaceAll(cwd, ".");
    };
    if (version === before) await pulumi("stack", "init", "--no-select");
    await pulumi("config", "set-all", "--json", settings);
    return pulumi;
  };
  try {
    await simulateDeployment(before, await open(before), join(folder, "base-events"));
    const pulumi = await open(after);
    const text = await pulumi("preview", "--diff", "--suppress-progress", "--event-log", events);
    return { base: before, head: after, text, ...parsePreviewEvents(readFileSync(events, "utf8")) };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** @param lines one JSON object per line */
export function parsePreviewEvents(lines: string): Omit<ReviewResult, "base" | "head" | "text"> {
  const events = parseEvents(lines);
  const steps = events.flatMap(({ resourcePreEvent }) => resourcePreEvent?.metadata ?? []);
  const config = steps.find(({ type }) => type.endsWith("HaproxyConfig"));
  const before = String(config?.old?.inputs.text ?? "");
  const after = String(config?.new?.inputs.text ?? "");
  const warnings = events
    .flatMap(({ diagnosticEvent }) => diagnosticEvent ?? [])
    .filter(({ severity }) => severity === "warning")
    .map(({ message }) => toPlainText(message));
  return {
    config: { before, after },
    warnings: [...new Set(warnings)],
    // Pulumi lists a replacement three times: as a whole and as its two parts. Providers are not part of the site.
    steps: steps
      .filter(({ type }) => !type.startsWith("pulumi:providers:"))
      .filter(({ op }) => !/^(same|create-replacement|delete-replaced)$/.test(op)),
    unchanged: events.find((event) => event.summaryEvent)?.summaryEvent?.resourceChanges.same ?? 0,
  };
}
