import type { EngineEvent } from "@pulumi/pulumi/automation";

/** @param lines content of the file of `--event-log`: a JSON object in each line */
export const parseEvents = (lines: string): EngineEvent[] =>
  lines
    .split("\n")
    .filter(Boolean)
    .map((line) => JSON.parse(line) as EngineEvent);
