import type { EngineEvent } from "@pulumi/pulumi/automation";

/** @param lines content of the `--event-log` file: one JSON object per line */
export const parseEvents = (lines: string): EngineEvent[] =>
  lines
    .split("\n")
    .filter(Boolean)
    .map((line) => JSON.parse(line) as EngineEvent);
