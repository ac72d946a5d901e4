/** What Pulumi's state records of the last successful update of a Compose project. */
import type Docker from "dockerode";
import type { StackState } from "../../lib/state/stackState";
import { imagesOf, WEB_SERVICE, type Version } from "../../lib/settings/version";
import { currentVersionOf, listEarlierVersions } from "../../lib/state/versions";
import type { ComposeModel, ComposeProject } from "../compose/model";
import { readRecordedServices } from "../compose/stopped";
import { listStored } from "../stored";
import { explainHalfRelease } from "./halfRelease";
import type { Project, ReleasedProject } from "./project";
import { listProxyTargets } from "./requests";
import { assignRoles, type ServiceRecord } from "./roles";

export interface DeployedProject {
  released: ReleasedProject;
  observed: ServiceRecord;
  /** The definitions of all services that can have a container, also after a failed update. */
  model: ComposeModel;
  /** The same services, and those whose removal is still due. */
  names: string[];
  /** Whether the last update was a rollback, or has changed services and then failed. */
  isUnfinished: boolean;
  /** Whether the state has the part that starts after the nodes. */
  hasDependents: boolean;
  /** Whether the state has an earlier version than the released one. */
  hasHistory: boolean;
  /** See {@link findCheckTime}. */
  checkedAt: number;
}

/** @returns undefined for older states, and before the first successful update */
const findReleaseRecord = (state: StackState) => listStored(state, "ComposeRelease").at(0);

/** Whether an update has worked on the services since the last release, and then failed. Needs no secret of the state. */
export function hasUnfinishedUpdate(state: StackState): boolean {
  const [released] = findReleaseRecord(state)?.__parts ?? [];
  const parts = listStored(state, "ComposeServices");
  // A successful rollback records an empty value, and a failed one has tried no new version.
  if (typeof released !== "string" || released === "") return false;
  return !parts.some(({ __isRollback, done }) => __isRollback || done === released);
}

/** The images of a version, by their services' names in the compose file. */
export function nameImages(version: Version, web: string): Record<string, string> {
  const { [WEB_SERVICE]: image, ...others } = imagesOf(version);
  return { ...others, [web]: image };
}

const readReleasedImages = ({ release }: StackState, web: string) =>
  release ? nameImages(currentVersionOf(release), web) : {};

/** See {@link explainHalfRelease}. Needs no secret of the state. */
export function findHalfRelease(state: StackState, containers: Docker.ContainerInfo[]) {
  const services = readRecordedServices(state);
  if (!services) return undefined;
  const { project: name, web } = services;
  const released = { model: { name }, nodeServices: [web], images: readReleasedImages(state, web) };
  return explainHalfRelease(released, containers);
}

/** Clock time at which an update last accepted the services, ms; see hosting/resources/composeOutcome.ts. */
export const findCheckTime = (state: StackState): number =>
  listStored(state, "ComposeOutcome")[0]?.__checkedAt ?? 0;

export const withRoles = (project: ComposeProject, observed: ServiceRecord = {}): Project => ({
  ...project,
  roles: assignRoles(project, observed, listProxyTargets),
});

/** What the last update, if it was a rollback, has not restored: one sentence for each service. */
export const listUnrestored = (state: StackState): string[] =>
  listStored(state, "Compose")[0]?.__unrestored ?? [];

/** Needs the state's secrets. @returns undefined if the state has no project with this name */
export function readDeployedProject(state: StackState, name: string): DeployedProject | undefined {
  const parts = listStored(state, "ComposeServices").filter(({ __project }) => __project === name);
  const first = parts.find(({ services, __web }) => __web in services);
  if (!first) return undefined;
  const attempted = {
    model: mergeModels(name, parts),
    nodeServices: [first.__web, ...(first.__others ?? [])],
  };
  const record = findReleaseRecord(state);
  // Without a record, the first failed update has noted what it found.
  const candidates = [record?.__change.next, first.__change?.previous, attempted];
  const { model, nodeServices } = candidates.find((project) => project?.model.name === name)!;
  const all = mergeModels(name, [model, attempted.model]);
  const due = (first.__removals ?? []).map((removal) => removal.name);
  const images = readReleasedImages(state, nodeServices[0]);
  const observed = {
    running: Object.keys(images),
    ended: readRecordedServices(state)!.ended,
  };
  const variables = listStored(state, "Compose")[0]?.__variables;
  return {
    released: { ...withRoles({ model, nodeServices }, observed), images, variables },
    observed,
    model: all,
    names: [...new Set([...Object.keys(all.services), ...(first.__all ?? []), ...due])],
    isUnfinished: record ? record.__parts[0] !== (first.done ?? "") : "__change" in first,
    hasDependents: parts.length > 1,
    hasHistory: listEarlierVersions(state.release).length > 0,
    checkedAt: findCheckTime(state),
  };
}

function mergeModels(name: string, models: Omit<ComposeModel, "name">[]): ComposeModel {
  const sections = ["services", "networks", "volumes", "secrets", "configs"] as const;
  const merged = sections.map((key) => {
    return [key, Object.assign({}, ...models.map((model) => model[key])) as object] as const;
  });
  return { name, ...Object.fromEntries(merged) } as ComposeModel;
}
