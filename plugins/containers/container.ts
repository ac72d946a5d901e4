import { readFileSync } from "node:fs";
import type Docker from "dockerode";
import { archiveOf } from "../../lib/engine/archive";
import { connectDocker } from "../../lib/engine/connect";
import { readLastWords } from "../../lib/engine/logs";
import { poll } from "../../lib/engine/poll";
import { removeContainer } from "../../lib/engine/remove";
import type { ResourceType } from "../resourceType";
import { describeContainer } from "./outputs";
import { compared, ENDPOINT, LIMITS, MEBIBYTE, PROPERTIES, type Inputs } from "./properties";
import { pullMissing } from "./remoteImage";
import { toApi } from "./inputs";

export const container: ResourceType<Inputs> = {
  ...compared,

  diff(last, news) {
    // A refresh of the official provider records the container's first network in the place of the default mode.
    const isDefault =
      news.networkMode === "bridge" && last.networkMode === last.networksAdvanced?.[0]?.name;
    return compared.diff(isDefault ? { ...last, networkMode: "bridge" } : last, news);
  },

  async apply(inputs, { id, signal }, last) {
    const existing = last ? connectDocker().getContainer(id) : await create(inputs, signal);
    if (last) {
      await existing.update(toApi(inputs, LIMITS).HostConfig as object);
      if (inputs.start && inputs.mustRun) await existing.start();
    }
    return { ...describeOutputs(inputs, await existing.inspect()), id: existing.id };
  },

  async read(inputs, { id }) {
    const { memory, memorySwap, mustRun } = inputs;
    const found = await connectDocker().getContainer(id).inspect();
    const { HostConfig, State } = found;
    return {
      restart: HostConfig.RestartPolicy?.Name,
      memory: readLimit(memory, HostConfig.Memory),
      memorySwap: readLimit(memorySwap, HostConfig.MemorySwap),
      // The next update starts a stopped container.
      mustRun: mustRun && State.Running,
      outputs: describeOutputs(inputs, found),
    };
  },

  async delete({ destroyGraceSeconds = 0, removeVolumes }, { id }) {
    const existing = connectDocker().getContainer(id);
    // A container that cannot be stopped is removed all the same.
    await existing.stop({ t: destroyGraceSeconds }).catch(() => undefined);
    await removeContainer(existing, removeVolumes);
  },
};

function describeOutputs(inputs: Inputs, found: Docker.ContainerInspectInfo): object {
  const ports = inputs.ports?.map((port) => {
    // A stopped container has no ports.
    const chosen = found.NetworkSettings.Ports?.[keyOf(port)]?.[0].HostPort ?? 0;
    return { ...port, external: port.external ?? Number(chosen) };
  });
  return { ...describeContainer(found), ...inputs, ports };
}

/** @param signal ends its wait for an image or a health check */
export async function create(inputs: Inputs, signal?: AbortSignal): Promise<Docker.Container> {
  const docker = connectDocker();
  const { image, name, platform, networksAdvanced = [], uploads = [] } = inputs;
  await pullMissing({ name: image, platform }, signal);
  const options = { _query: { name, platform }, _body: toCreateOptions(inputs) } as object;
  const created = await docker.createContainer(options);
  try {
    // Older engines accept only one network at the creation.
    for (const network of networksAdvanced.slice(1)) {
      const EndpointConfig = toApi(network, ENDPOINT);
      await docker.getNetwork(network.name).connect({ Container: created.id, EndpointConfig });
    }
    for (const { file, executable, permissions = executable ? "0744" : "0644", ...it } of uploads) {
      const base64 = it.contentBase64 && Buffer.from(it.contentBase64, "base64");
      const content = it.content ?? base64 ?? (it.source ? readFileSync(it.source) : "");
      await created.putArchive(archiveOf(file, content, parseInt(permissions, 8)), { path: "/" });
    }
    if (inputs.start) await created.start();
    if (inputs.wait) await waitUntilHealthy(created, inputs.waitTimeout!, signal);
    return created;
  } catch (error) {
    await removeContainer(created);
    throw error;
  }
}

async function waitUntilHealthy(created: Docker.Container, seconds: number, signal?: AbortSignal) {
  const read = async () => (await created.inspect()).State.Health?.Status;
  const isEnough = (status?: string) => !status || status === "healthy";
  const status = await poll(read, isEnough, { everyMs: 200, withinMs: seconds * 1000, signal });
  if (status === "healthy") return;
  if (!status) throw new Error("wait: got true, expected also a healthcheck");
  const last = (await readLastWords(created)) ?? "";
  throw new Error(`waitTimeout: the container is ${status} after ${seconds} seconds. ${last}`);
}

type Port = NonNullable<Inputs["ports"]>[number];
const keyOf = ({ internal, protocol }: Port) => `${internal}/${protocol}`;

const toKeys = (keys: string[]) => Object.fromEntries(keys.map((key) => [key, {}]));

/** Describes a container as Docker's API does. */
export function toCreateOptions(inputs: Inputs): Docker.ContainerCreateOptions {
  const { capabilities, devices = [], ports = [], volumes = [], networksAdvanced = [] } = inputs;
  const [network] = networksAdvanced;
  const places = devices.map((device) => ({ containerPath: device.hostPath, ...device }));
  const options: Docker.ContainerCreateOptions = toApi({ ...inputs, devices: places }, PROPERTIES);
  const PortBindings: Record<string, { HostIp?: string; HostPort: string }[]> = {};
  for (const port of ports) {
    const binding = { HostIp: port.ip, HostPort: String(port.external ?? "") };
    (PortBindings[keyOf(port)] ??= []).push(binding);
  }
  return {
    ...options,
    ExposedPorts: toKeys(Object.keys(PortBindings)),
    // Docker creates a volume without a name for a path that is in no bind.
    Volumes: toKeys(volumes.flatMap(({ containerPath }) => containerPath ?? [])),
    ...(network && {
      NetworkingConfig: { EndpointsConfig: { [network.name]: toApi(network, ENDPOINT) } },
    }),
    HostConfig: {
      ...options.HostConfig,
      // Otherwise, the container would also be in Docker's default network.
      ...(network && { NetworkMode: network.name }),
      PortBindings,
      Binds: volumes.flatMap(({ hostPath, volumeName = hostPath, ...it }) => {
        const mode = [it.readOnly ? "ro" : "rw", it.selinuxRelabel].filter(Boolean).join();
        return volumeName ? `${volumeName}:${it.containerPath}:${mode}` : [];
      }),
      VolumesFrom: volumes.flatMap(({ fromContainer }) => fromContainer ?? []),
      CapAdd: capabilities?.adds,
      CapDrop: capabilities?.drops,
    },
  };
}

/**
 * The limit in MiB. An engine that cannot limit the memory, or not together with the swap, drops the limit and reports 0
 * or -1. It would do so after each update, so this is no change.
 */
function readLimit(wanted: number | undefined, found = 0): number | undefined {
  return wanted && found > 0 ? found / MEBIBYTE : wanted;
}
