/** What Pulumi's state records of the last update, for comparing a preview with it. */
import { parseUrn } from "../lib/provider/protocol";
import type { FileSources } from "../lib/state/fileSources";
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

/** A refresh marks a stopped container: the Docker provider in `mustRun`, and `ComposeNode` in `state`. */
export function isRecordedAsStopped({ resources }: StackState, containerName: string): boolean {
  const container = resources.find(({ outputs }) => outputs?.name === containerName);
  const { mustRun, state } = (container?.outputs ?? {}) as { mustRun?: boolean; state?: string };
  return mustRun === false || Boolean(state);
}

export const readRecordedConfig = ({ resources }: StackState): string | undefined =>
  resources.find(({ type }) => type.endsWith("HaproxyConfig"))?.outputs?.text;

/** @returns undefined before the first update, and for older states */
export function findRecordedSources({ resources }: StackState): RecordedSources | undefined {
  const outputs = resources.find(({ type }) => type === "lab:index:Summary")?.outputs;
  return (outputs as { __sources?: RecordedSources } | undefined)?.__sources;
}
