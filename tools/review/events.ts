/** Reads the events of a preview. */
import { existsSync, readFileSync } from "node:fs";
import type { EngineEvent } from "@pulumi/pulumi/automation";
import { parseEvent, toPlainText } from "../stack/events";
import { parseStep, type PreviewStep } from "../stack/limitedUpdate";

/** @param file written by `--event-log`: one JSON object per line */
export function readEvents(file: string): EngineEvent[] {
  if (!existsSync(file)) return [];
  const lines = readFileSync(file, "utf8").split("\n");
  return lines.map(parseEvent).filter((event) => event !== undefined);
}

/** What the events say about an update. */
export interface PreviewFacts {
  /** The lines of the program's summary; see summary/format.ts. Older versions have none. */
  summary: string[];
  /** Whether the summary names an interruption or data at risk. */
  isRisky: boolean;
  /** The other warnings. */
  warnings: string[];
  /** The text of haproxy.cfg before and after the update. */
  config: { before: string; after: string };
  steps: PreviewStep[];
}

export function readPreviewFacts(events: EngineEvent[]): PreviewFacts {
  const messages = events.flatMap(({ diagnosticEvent }) => diagnosticEvent ?? []);
  const summary = messages.find(({ urn }) => urn?.includes("lab:index:Summary::"));
  const warnings = messages
    .filter((message) => message.severity === "warning" && message !== summary)
    .map(({ message }) => toPlainText(message));
  const config = events
    .map(({ resourcePreEvent }) => resourcePreEvent?.metadata)
    .find((step) => step?.type.endsWith("HaproxyConfig"));
  return {
    summary: summary ? toPlainText(summary.message).split("\n") : [],
    isRisky: summary?.severity === "warning",
    warnings: [...new Set(warnings)],
    config: {
      before: String(config?.old?.inputs.text ?? ""),
      after: String(config?.new?.inputs.text ?? ""),
    },
    // Providers are not part of the site.
    steps: events
      .flatMap((event) => parseStep(event) ?? [])
      .filter(({ urn }) => !urn.includes("pulumi:providers:")),
  };
}
