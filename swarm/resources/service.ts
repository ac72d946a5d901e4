import { createHash } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import type * as pulumi from "@pulumi/pulumi";
import type Docker from "dockerode";
import { connectDocker } from "../../lib/engine/connect";
import { poll } from "../../lib/engine/poll";
import { SERVICE_LABEL } from "../../lib/engine/tasks";
import type { Label } from "../../lib/engine/labels";
import { toLabelMap } from "../../lib/engine/labels";
import { compareInputs, LABELS } from "../../plugins/containers/inputs";
import type { ResourceType } from "../../plugins/resourceType";

/** Time in which a Swarm removes the container of a task that has exited. */
const REMOVAL_MS = 10_000;

/** Plain data in which each part can come from a resource. */
export type Deep<T> = pulumi.Input<T extends object ? { [K in keyof T]: Deep<T[K]> } : T>;

/** What a service runs, in the terms of Docker's API. */
export interface ServiceSpec extends Docker.ServiceSpec {
  TaskTemplate: Docker.ContainerTaskSpec & { ContainerSpec: Docker.ContainerSpec };
}

/** A service of a Swarm, managed by plugins/lab. Docker's plugin cannot give it another login to the registry. */
export interface SwarmServiceInputs {
  name: string;
  labels: Deep<Label[]>;
  spec: Deep<ServiceSpec>;
  /** The login to the registry, which Swarm keeps: an engine can get a task later. */
  login: pulumi.Input<Docker.AuthConfig>;
}

type Inputs = pulumi.Unwrap<SwarmServiceInputs>;

interface Info {
  Version: { Index: number };
  Spec: ServiceSpec;
  UpdateStatus?: { State: string };
}

/** A service of a Swarm. Nothing here waits until its tasks run; the balancers report that. */
export const swarmService: ResourceType<Inputs> = {
  ...compareInputs({ name: {}, labels: LABELS, spec: {}, login: {} }, (property, old, now) => {
    if (property !== "spec") return property === "name" ? "replace" : "update";
    const networksOf = (spec: unknown) => (spec as ServiceSpec).TaskTemplate?.Networks;
    // `now` is not known if Pulumi is about to replace the network. The service must then go first.
    const isSame = !old || isDeepStrictEqual(networksOf(old), networksOf(now));
    return isSame && typeof now === "object" ? "update" : "replace";
  }),

  async apply(inputs, context, last) {
    const id = last ? context.id : await create(inputs);
    if (last) await change(connectDocker().getService(id), inputs);
    return { id, run: describeRun(id, inputs) };
  },

  /** Swarm restores the old image and configs if the new tasks fail. */
  async read({ spec }, { id }) {
    const { Spec, UpdateStatus } = (await connectDocker().getService(id).inspect()) as Info;
    // Docker's plugin created the service.
    if (spec === undefined) return {};
    const { Image, Configs } = Spec.TaskTemplate.ContainerSpec;
    const ContainerSpec = { ...spec.TaskTemplate.ContainerSpec, Image, Configs };
    const TaskTemplate = { ...spec.TaskTemplate, ContainerSpec };
    const seen = { spec: { ...spec, Mode: Spec.Mode, TaskTemplate } };
    // Swarm calls a service rolled back until the next update, also if the restored settings are wanted again. Without a
    // recorded login, there is always an update.
    return UpdateStatus?.State.startsWith("rollback") ? { ...seen, login: undefined } : seen;
  },

  async delete({ spec }, { id }) {
    const docker = connectDocker();
    await docker.getService(id).remove();
    // The tasks keep their ports until they exit, and their image until the Swarm has removed their containers.
    const filters = { label: [`${SERVICE_LABEL}=${id}`] };
    const withinMs = (spec?.TaskTemplate.ContainerSpec.StopGracePeriod ?? 0) / 1e6 + REMOVAL_MS;
    const list = () => docker.listContainers({ all: true, filters });
    await poll(list, (left) => left.length === 0, { everyMs: 100, withinMs });
  },
};

async function create(inputs: Inputs): Promise<string> {
  const docker = connectDocker();
  try {
    return (await docker.createService(inputs.login, describe(inputs))).id;
  } catch (error) {
    // An interrupted update has created it, or the state is older than the service.
    const labels = inputs.labels.map(({ label, value }) => `${label}=${value}`);
    const found = await docker.listServices({ filters: { name: [inputs.name], label: labels } });
    const twin = found.find(({ Spec }) => Spec?.Name === inputs.name);
    if (twin === undefined) throw error;
    await change(docker.getService(twin.ID), inputs);
    return twin.ID;
  }
}

const describe = ({ name, labels, spec }: Inputs) => {
  return { ...spec, Name: name, Labels: toLabelMap(labels) };
};

function describeRun(id: string, { spec }: Inputs): string {
  const text = JSON.stringify(spec.TaskTemplate);
  return `${id} ${createHash("sha256").update(text).digest("hex").slice(0, 12)}`;
}

async function change(service: Docker.Service, inputs: Inputs): Promise<void> {
  const { Version, Spec } = (await service.inspect()) as Info;
  const body = describe(inputs);
  // Another number would start new tasks without a reason.
  const { ForceUpdate } = Spec.TaskTemplate;
  const _body = { ...body, TaskTemplate: { ...body.TaskTemplate, ForceUpdate } };
  try {
    await service.update({ authconfig: inputs.login, _query: { version: Version.Index }, _body });
  } catch (error) {
    // Swarm itself has changed the service since `inspect`, for example the status of its last update.
    if (!(error as Error).message.includes("out of sequence")) throw error;
    await change(service, inputs);
  }
}
