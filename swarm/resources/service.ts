import { createHash } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import type Docker from "dockerode";
import { connectDocker, ignoreNotFound } from "../../lib/engine/connect";
import { RUN_LABEL, toLabelMap, type Label } from "../../lib/engine/labels";
import { isReviewDryRun } from "../../lib/engine/pretend";
import { compareInputs, LABELS } from "../../lib/provider/containers/inputs";
import { diffParts } from "../../lib/provider/diff";
import { type ResourceType } from "../../lib/provider/resourceType";
import { findRollback, readServices, type LastUpdate } from "../tasks";
import { removeService } from "./removal";

/** What a service runs, in the terms of Docker's API. */
export interface ServiceSpec extends Docker.ServiceSpec {
  TaskTemplate: Docker.ContainerTaskSpec & { ContainerSpec: Docker.ContainerSpec };
}

/** A Swarm service. The `lab` provider manages it, because the Docker provider cannot update its registry login. */
export interface SwarmServiceInputs {
  name: string;
  labels: Label[];
  spec: ServiceSpec;
  /** The registry login. Swarm stores it, because an engine can get a task at any later time. */
  login: Docker.AuthConfig;
}

interface ServiceInfo extends LastUpdate {
  Version: { Index: number };
  Spec: ServiceSpec;
  PreviousSpec?: ServiceSpec;
}

const compared = compareInputs<SwarmServiceInputs>(
  { name: {}, labels: LABELS, spec: {}, login: {} },
  (property, oldValue, newValue) => {
    if (property !== "spec") return property === "name" ? "replace" : "update";
    const networksOf = (spec: unknown) => (spec as ServiceSpec).TaskTemplate?.Networks;
    // `newValue` is unknown if Pulumi is about to replace the network. The service must then be deleted first.
    const isSame = !oldValue || isDeepStrictEqual(networksOf(oldValue), networksOf(newValue));
    return isSame && typeof newValue === "object" ? "update" : "replace";
  },
);

/**
 * A service of a Swarm. Nothing here waits until its tasks run; the balancers report that.
 *
 * The output `run` changes whenever the tasks are replaced: `ID DIGEST-ATTEMPT`. After a rollback, the state still has
 * the settings that failed. So the part after the id is also a label of the service, which a rollback restores.
 */
export const swarmService: ResourceType<SwarmServiceInputs, { run?: string }> = {
  ...compared,

  async diff(olds, news, id, outputs) {
    const { spec, ...others } = compared.diff(olds, news);
    if (spec === undefined) {
      const info = await inspectService(id);
      return info && isUndone(info, outputs?.run) ? { ...others, spec: "update" } : others;
    }
    // With only the property's name, a preview would print the whole `spec`.
    const parts = spec === "update" ? diffParts(["spec"], olds, news) : {};
    return { ...others, ...(Object.keys(parts).length > 0 ? parts : { spec }) };
  },

  // The summary of a preview reports a replacement unless this output is known.
  async begin(inputs, { id, preview }, last) {
    if (!preview || !last) return {};
    const run = findKeptRun(inputs, await inspectService(id), last);
    return run ? { run: `${id} ${run}` } : {};
  },

  apply: (inputs, { id }, last) => (last ? update(id, inputs, last) : create(inputs)),

  /** Swarm restores the old image and configs if the new tasks fail. */
  async read({ spec }, { id }) {
    const { Spec } = (await connectDocker().getService(id).inspect()) as ServiceInfo;
    // The Docker provider created this service, so the state has no `spec`.
    if (spec === undefined) return {};
    const { Image, Configs } = Spec.TaskTemplate.ContainerSpec;
    const ContainerSpec = { ...spec.TaskTemplate.ContainerSpec, Image, Configs };
    const TaskTemplate = { ...spec.TaskTemplate, ContainerSpec };
    return { spec: { ...spec, Mode: Spec.Mode, TaskTemplate } };
  },

  delete({ spec }, { id, signal }) {
    const graceMs = (spec?.TaskTemplate.ContainerSpec.StopGracePeriod ?? 0) / 1e6;
    return removeService(id, graceMs, signal);
  },
};

async function create(inputs: SwarmServiceInputs) {
  const docker = connectDocker();
  try {
    const run = digestTasks(inputs);
    const { id } = await docker.createService(inputs.login, toServiceSpec(inputs, run));
    return { id, run: `${id} ${run}` };
  } catch (error) {
    // The service can already exist, after an interrupted update or with an older state.
    const labels = inputs.labels.map(({ label, value }) => `${label}=${value}`);
    const candidates = await docker.listServices({
      filters: { name: [inputs.name], label: labels },
    });
    const existing = candidates.find(({ Spec }) => Spec?.Name === inputs.name);
    if (existing === undefined) throw error;
    return update(existing.ID, inputs);
  }
}

function toServiceSpec({ name, labels, spec }: SwarmServiceInputs, run: string) {
  return { ...spec, Name: name, Labels: { ...toLabelMap(labels), [RUN_LABEL]: run } };
}

/** @returns undefined if the service is gone, and in a review */
async function inspectService(id?: string): Promise<ServiceInfo | undefined> {
  if (!id || isReviewDryRun) return undefined;
  return connectDocker().getService(id).inspect().catch(ignoreNotFound) as Promise<ServiceInfo>;
}

/** A state that the Docker provider has written has no `spec`. */
const digestTasks = ({ spec }: Partial<SwarmServiceInputs>) =>
  createHash("sha256")
    .update(JSON.stringify(spec?.TaskTemplate ?? ""))
    .digest("hex")
    .slice(0, 12);

const digestOf = (run?: string) => run?.split("-")[0];

/** Whether a service has lost the settings that the state records, with this `run`. */
function isUndone(info: ServiceInfo, run?: string): boolean {
  const label = info.Spec.Labels?.[RUN_LABEL];
  return Boolean(findRollback(info) || (label && run && !run.endsWith(` ${label}`)));
}

/**
 * Whether a node's old task runs beside a new one. If the first new task crashes, Swarm pauses the update and keeps the
 * old task, even when a later one runs. The balancers track only a node's latest task, so they would drop the node if
 * Swarm simply returned to the old one. A return therefore has to replace both.
 */
async function hasTwoTasks(id: string, { UpdateStatus }: ServiceInfo): Promise<boolean> {
  if (UpdateStatus?.State !== "paused") return false;
  const [{ tasks }] = await readServices([id]);
  return tasks.filter(({ isWanted, state }) => isWanted && state === "running").length > 1;
}

/** Swarm replaces every task whose `ForceUpdate` differs from that of the service. */
const withCounter = (spec: ServiceSpec, ForceUpdate?: number) => ({
  ...spec,
  TaskTemplate: { ...spec.TaskTemplate, ForceUpdate },
});

/** The current run without the id; undefined if these inputs replace the tasks. */
function findKeptRun(inputs: SwarmServiceInputs, info?: ServiceInfo, last?: SwarmServiceInputs) {
  // The services of older versions have no label.
  const recorded = last && !(info && findRollback(info)) ? digestTasks(last) : undefined;
  const current = info?.Spec.Labels?.[RUN_LABEL] ?? recorded;
  return digestOf(current) === digestTasks(inputs) ? current : undefined;
}

const update = (id: string, inputs: SwarmServiceInputs, last?: SwarmServiceInputs) =>
  changeService(id, async (service, info) => {
    const version = info.Version.Index;
    const kept = findKeptRun(inputs, info, last);
    const run = kept ?? `${digestTasks(inputs)}-${version}`;
    const replacesBoth = !kept && (await hasTwoTasks(id, info));
    const counter = replacesBoth ? version : info.Spec.TaskTemplate.ForceUpdate;
    const _body = withCounter(toServiceSpec(inputs, run), counter);
    await service.update({ authconfig: inputs.login, _query: { version }, _body });
    return { id, run: `${id} ${run}` };
  });

/**
 * Makes Swarm restore the previous settings of a service, unless it already has the released ones.
 *
 * @param released the service's run after the last successful update
 * @returns whether a rollback has begun
 */
export function rollBackService(released: string): Promise<boolean | undefined> {
  const [id, run] = released.split(" ");
  return changeService(id, async (service, info) => {
    const { PreviousSpec, Spec } = info;
    const version = info.Version.Index;
    const current = digestOf(Spec.Labels?.[RUN_LABEL]);
    const previous = digestOf(PreviousSpec?.Labels?.[RUN_LABEL]);
    if (!PreviousSpec || current === digestOf(run) || current === previous) return false;
    if (await hasTwoTasks(id, info)) {
      // Without the label, which older versions did not set, the next update would not notice this undo.
      const Labels = { [RUN_LABEL]: "unknown", ...PreviousSpec.Labels };
      const _body = withCounter({ ...PreviousSpec, Labels }, version);
      await service.update({ _query: { version, registryAuthFrom: "previous-spec" }, _body });
    } else {
      await service.update({ _query: { version, rollback: "previous" }, _body: Spec });
    }
    return true;
  }).catch(ignoreNotFound);
}

async function changeService<T>(
  id: string,
  change: (service: Docker.Service, info: ServiceInfo) => Promise<T>,
): Promise<T> {
  const service = connectDocker().getService(id);
  try {
    return await change(service, (await service.inspect()) as ServiceInfo);
  } catch (error) {
    // Swarm itself has changed the service since `inspect`, for example the status of its last update.
    if (!(error as Error).message.includes("out of sequence")) throw error;
    return changeService(id, change);
  }
}
