/** What Pulumi's state records of the last update, for comparing a preview with it. */
import { parseUrn } from "../lib/provider/protocol";
import type { FileSources } from "../lib/state/fileSources";
import { createLookup, findContainer } from "../lib/state/lookup";
import type { StackState } from "../lib/state/stackState";
import { compareNames } from "../lib/text/compareNames";
import type { ProgramSources } from "./program";
import type { SettingSources } from "./sources";

interface RecordedSources {
  settings: SettingSources;
  files: FileSources;
  /** Older states have none. */
  program?: ProgramSources;
}

const CONTAINER_TYPE = /:(Container|Service|ComposeNode|ComposeRelay|SwarmService)$/;

/** Names of the site's containers, such as `s1` and `ha`. */
export function listRecordedContainers({ resources, site, userResources }: StackState): string[] {
  const prefix = site ? `${site}-` : "";
  return resources
    .filter(({ type, urn }) => CONTAINER_TYPE.test(type) && !userResources.includes(urn))
    .map(({ urn }) => parseUrn(urn).name.slice(prefix.length))
    .sort(compareNames);
}

export function isRecordedAsStopped(recorded: StackState, containerName: string): boolean {
  const { mustRun, state } = findContainer(recorded, containerName);
  return mustRun === false || Boolean(state);
}

const listStored = createLookup<{ Summary: { __sources?: RecordedSources } }>();

/** @returns undefined before the first update, and for older states */
export function findRecordedSources(state: StackState): RecordedSources | undefined {
  const sources = listStored(state, "Summary")[0]?.__sources;
  // After a failure with `--continue-on-error`, Pulumi stores a placeholder instead.
  return sources?.settings && sources;
}
