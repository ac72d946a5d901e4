import { createHash } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import type Docker from "dockerode";
import { connectDocker, ignoreNotFound } from "../../lib/engine/connect";
import { RUN_LABEL, toLabelMap, type Label } from "../../lib/engine/labels";
import { isReviewDryRun } from "../../lib/engine/pretend";
import { compareInputs, LABELS } from "../../lib/provider/containers/inputs";
import { diffParts } from "../../lib/provider/diff";
import { type ResourceType } from "../../lib/provider/resourceType";
import { findRollback, type LastUpdate } from "../tasks";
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

/**
 * Whether a service has lost the settings that the state records, with this `run`. If 0.6.0 has undone a release, the
 * service can lack a rollback status, and only its label tells.
 */
function isUndone(info: ServiceInfo, run?: string): boolean {
  const label = info.Spec.Labels?.[RUN_LABEL];
  return Boolean(findRollback(info) || (label && run && !run.endsWith(` ${label}`)));
}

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
    const run = findKeptRun(inputs, info, last) ?? `${digestTasks(inputs)}-${version}`;
    const body = toServiceSpec(inputs, run);
    // Swarm replaces every task whose counter differs from that of the service.
    const { ForceUpdate } = info.Spec.TaskTemplate;
    const _body = { ...body, TaskTemplate: { ...body.TaskTemplate, ForceUpdate } };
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
  return changeService(id, async (service, { PreviousSpec, Spec, Version }) => {
    const current = digestOf(Spec.Labels?.[RUN_LABEL]);
    const previous = digestOf(PreviousSpec?.Labels?.[RUN_LABEL]);
    if (!PreviousSpec || current === digestOf(run) || current === previous) return false;
    await service.update({ _query: { version: Version.Index, rollback: "previous" }, _body: Spec });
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
