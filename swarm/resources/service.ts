import { createHash } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import type Docker from "dockerode";
import { connectDocker } from "../../lib/engine/connect";
import { toLabelMap, type Label } from "../../lib/engine/labels";
import { compareInputs, LABELS } from "../../lib/provider/containers/inputs";
import { diffParts } from "../../lib/provider/diff";
import { UNKNOWN, type ResourceType } from "../../lib/provider/resourceType";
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

/** A service of a Swarm. Nothing here waits until its tasks run; the balancers report that. */
export const swarmService: ResourceType<SwarmServiceInputs, { run?: string }> = {
  ...compared,

  diff(olds, news) {
    const { spec, ...others } = compared.diff(olds, news);
    if (spec === undefined) return others;
    // With only the property's name, a preview would print the whole `spec`.
    const parts = spec === "update" ? diffParts(["spec"], olds, news) : {};
    return { ...others, ...(Object.keys(parts).length > 0 ? parts : { spec }) };
  },

  // A new login or label replaces no task, which a preview can show only if it knows the output.
  begin: (inputs, { id }, last) =>
    last && !JSON.stringify(inputs.spec).includes(UNKNOWN)
      ? { run: fingerprintOf(id, inputs) }
      : {},

  async apply(inputs, context, last) {
    const id = last ? context.id : await create(inputs);
    if (last) await updateService(connectDocker().getService(id), inputs);
    return { id, run: fingerprintOf(id, inputs) };
  },

  /** Swarm restores the old image and configs if the new tasks fail. */
  async read({ spec }, { id }) {
    const { Spec, ...update } = (await connectDocker().getService(id).inspect()) as ServiceInfo;
    // The Docker provider created this service, so the state has no `spec`.
    if (spec === undefined) return {};
    const { Image, Configs } = Spec.TaskTemplate.ContainerSpec;
    const ContainerSpec = { ...spec.TaskTemplate.ContainerSpec, Image, Configs };
    const TaskTemplate = { ...spec.TaskTemplate, ContainerSpec };
    const actual = { spec: { ...spec, Mode: Spec.Mode, TaskTemplate } };
    // Swarm reports a service as rolled back until its next update, even if the restored settings are declared again.
    // Dropping the recorded login forces that update.
    return findRollback(update) ? { ...actual, login: undefined } : actual;
  },

  delete({ spec }, { id, signal }) {
    const graceMs = (spec?.TaskTemplate.ContainerSpec.StopGracePeriod ?? 0) / 1e6;
    return removeService(id, graceMs, signal);
  },
};

async function create(inputs: SwarmServiceInputs): Promise<string> {
  const docker = connectDocker();
  try {
    return (await docker.createService(inputs.login, toServiceSpec(inputs))).id;
  } catch (error) {
    // The service can already exist, after an interrupted update or with an older state.
    const labels = inputs.labels.map(({ label, value }) => `${label}=${value}`);
    const candidates = await docker.listServices({
      filters: { name: [inputs.name], label: labels },
    });
    const existing = candidates.find(({ Spec }) => Spec?.Name === inputs.name);
    if (existing === undefined) throw error;
    await updateService(docker.getService(existing.ID), inputs);
    return existing.ID;
  }
}

function toServiceSpec({ name, labels, spec }: SwarmServiceInputs) {
  return { ...spec, Name: name, Labels: toLabelMap(labels) };
}

/** The service's id, and a digest that changes whenever Swarm has to replace the tasks. */
function fingerprintOf(id: string, { spec }: SwarmServiceInputs): string {
  const text = JSON.stringify(spec.TaskTemplate);
  return `${id} ${createHash("sha256").update(text).digest("hex").slice(0, 12)}`;
}

async function updateService(service: Docker.Service, inputs: SwarmServiceInputs): Promise<void> {
  const { Version, Spec } = (await service.inspect()) as ServiceInfo;
  const body = toServiceSpec(inputs);
  // Keep the counter, because any change of it would restart the tasks.
  const { ForceUpdate } = Spec.TaskTemplate;
  const _body = { ...body, TaskTemplate: { ...body.TaskTemplate, ForceUpdate } };
  try {
    await service.update({ authconfig: inputs.login, _query: { version: Version.Index }, _body });
  } catch (error) {
    // Swarm itself has changed the service since `inspect`, for example the status of its last update.
    if (!(error as Error).message.includes("out of sequence")) throw error;
    await updateService(service, inputs);
  }
}
